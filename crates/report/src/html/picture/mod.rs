//! Draws the chart of the HTML report as SVG: a lane for each node and one for the cluster, on a linear time axis.

mod axis;
mod bands;
mod layout;
mod markers;
pub(crate) mod time;

use axis::TimeAxis;
use bands::Band;
use galera_rca_document::Document;
use galera_rca_document::history::NodeHistory;
use layout::{
    BAND_HEIGHT, BAND_OFFSET, FIRST_LANE_TOP, INCIDENT_ROW_TOP, LANE_HEIGHT, LEFT, LabelLayout, NAMES_WIDTH, RIGHT,
    WIDTH, px, text_width, truncate_start,
};
use maud::{Html, html};

use super::blocks::HtmlWriter;

/// Maximum number of lanes, since more cannot be compared by eye.
const MAX_LANES: usize = 40;

/// Font size of lane names in pixels.
const NAME_FONT_SIZE: f64 = 12.0;

/// Renders the chart with its legend, or returns `None` if no state has a timestamp.
pub(super) fn render(writer: &HtmlWriter<'_>) -> Option<Html> {
    let document = &writer.ticket.document;
    let axis = TimeAxis::of(document)?;

    // A node has one entry for each of its logs, all with the same states.
    let mut nodes = document.history.nodes.clone();
    nodes.dedup_by(|later, earlier| later.node == earlier.node && later.intervals.len() == earlier.intervals.len());
    let node_count = nodes.len();
    nodes.truncate(MAX_LANES);

    let cluster_top = FIRST_LANE_TOP + LANE_HEIGHT * nodes.len() as f64 + BAND_HEIGHT;
    let height = cluster_top + BAND_HEIGHT + 4.0;
    // The size of the page grows with the number of columns in all lanes.
    let column_width = (nodes.len() as f64 / 2.0).max(2.0).floor();
    let mut labels = LabelLayout::default();

    Some(html! {
        div.scroll tabindex="0" role="region" aria-label="Timeline" {
            (draw_names(document, &nodes, cluster_top, height))
            svg.picture data-axis=(axis.to_json()) width=(WIDTH - NAMES_WIDTH) height=(height)
                viewBox=(format!("{NAMES_WIDTH} 0 {} {height}", WIDTH - NAMES_WIDTH))
                role="group" aria-labelledby="picture-title" {
                title #picture-title {
                    "Timeline from " (time::format_millis(axis.from)) " to " (time::format_millis(axis.to))
                    ", one lane per node"
                }
                (axis.draw(&mut labels, height))
                (markers::draw_incidents(writer, axis, &mut labels))
                @for (lane, (node, bands)) in nodes.iter().zip(bands::bands_of(&nodes, axis)).enumerate() {
                    (draw_node(document, node, &bands, axis, band_top(lane), column_width))
                }
                (bands::draw_cluster_outages(document, axis, cluster_top))
            }
        }
        (render_legend())
        @if node_count > MAX_LANES { p.hint { "The chart shows " (MAX_LANES) " of " (node_count) " nodes." } }
    })
}

/// Returns the upper edge of the bands in the lane with this index.
fn band_top(lane: usize) -> f64 {
    FIRST_LANE_TOP + LANE_HEIGHT * lane as f64 + BAND_OFFSET
}

/// Draws the column with the names of the lanes. `cluster_top` is the upper edge of the cluster's lane.
fn draw_names(document: &Document, nodes: &[NodeHistory], cluster_top: f64, height: f64) -> Html {
    let max_columns = (NAMES_WIDTH / text_width("n", NAME_FONT_SIZE)) as usize;
    let view_box = format!("0 0 {NAMES_WIDTH} {height}");

    html! {
        svg.names width=(NAMES_WIDTH) height=(height) viewBox=(view_box) aria-hidden="true" {
            @if !document.incidents.is_empty() { text x="0" y=(INCIDENT_ROW_TOP + 12.0) { "incidents" } }
            @for (lane, node) in nodes.iter().enumerate() {
                text x="0" y=(px(band_top(lane) + 13.0)) {
                    title { (node.node) }
                    (truncate_start(node.node.name(), max_columns))
                }
            }
            text x="0" y=(px(cluster_top + 13.0)) { "cluster" }
        }
    }
}

/// Draws the lane of one node, whose bands have their upper edge at `top`.
fn draw_node(
    document: &Document,
    node: &NodeHistory,
    bands: &[Band],
    axis: TimeAxis,
    top: f64,
    column_width: f64,
) -> Html {
    let mut labels = LabelLayout::default();
    let middle = px(top + BAND_HEIGHT / 2.0);
    html! {
        g.lane data-node=(node.node) {
            line.rail x1=(LEFT) x2=(RIGHT) y1=(middle) y2=(middle) {}
            (bands::draw(node.node.name(), bands, axis, top, column_width, &mut labels))
            (markers::draw_lane(document, &node.node, axis, top, &mut labels))
        }
    }
}

/// Renders the meaning of the colors.
fn render_legend() -> Html {
    html! {
        ul.legend {
            li { i.synced {} "in the primary component" }
            li { i.second {} "in a second one (split brain)" }
            li { i.donor {} "donor" }
            li { i.joiner {} "joining" }
            li { i.lost {} "non-Primary or unreachable" }
            li { i.out {} "down" }
            li { i.outage {} "no node serves" }
            li { "line: unknown" }
        }
    }
}
