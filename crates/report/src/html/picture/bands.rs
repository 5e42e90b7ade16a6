//! Draws the states of one node as bands. A node in service has the color of its primary component.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use galera_rca_document::Document;
use galera_rca_document::history::{ComponentEntry, NodeHistory};
use galera_rca_model::state::OperationalState;
use maud::{Html, html};

use super::axis::TimeAxis;
use super::layout::{BAND_HEIGHT, LABEL_FONT_SIZE, LabelLayout, RIGHT, px, text_width};
use super::time::{format_millis, to_millis};

/// A band that is narrower than this many columns has no label or tooltip, and is drawn column by column.
const MIN_BAND_COLUMNS: f64 = 5.0;

/// The lowest part of a column, in pixels. A short outage in a long period would otherwise be invisible.
const MIN_PART_HEIGHT: f64 = 2.0;

/// The least width of an outage of the cluster, in pixels.
const MIN_OUTAGE_WIDTH: f64 = 2.0;

/// A period in which a node had one state and one color.
pub(super) struct Band {
    from: i64,
    to: i64,
    state: OperationalState,
    /// The CSS class of its color.
    class: &'static str,
}

/// Returns the bands of each node in the period of `axis`. A node has none while its state is unknown.
pub(super) fn bands_of(nodes: &[NodeHistory], axis: TimeAxis) -> Vec<Vec<Band>> {
    let mut times = BTreeSet::from([axis.from, axis.to]);
    for node in nodes {
        let changes = node.intervals.iter().map(|period| period.proof.place.at);
        let changes = changes.chain(node.components.iter().map(|entry| entry.at));
        times.extend(changes.filter_map(to_millis).filter(|at| axis.contains(*at)));
    }

    let mut lanes: Vec<Vec<Band>> = nodes.iter().map(|_| Vec::new()).collect();
    for (&from, &to) in times.iter().zip(times.iter().skip(1)) {
        let states = Vec::from_iter(nodes.iter().map(|node| state_at(node, from)));
        let serving = states.iter().flatten().filter(|(state, _)| state.is_available());
        let running: BTreeMap<usize, bool> =
            serving.filter_map(|(_, entry)| entry.map(|entry| (entry.component, entry.is_second))).collect();

        for (bands, known) in lanes.iter_mut().zip(&states) {
            let Some((state, entry)) = *known else { continue };
            let is_separate = |entry: &&ComponentEntry| entry.is_second;
            let older = entry.filter(is_separate).map_or(0, |entry| running.range(..entry.component).count());
            let Some(class) = class_of(state, older) else { continue };
            match bands.last_mut() {
                Some(last) if (last.to, last.state, last.class) == (from, state, class) => last.to = to,
                _ => bands.push(Band { from, to, state, class }),
            }
        }
    }
    lanes
}

/// Returns the state of a node at a time in milliseconds, and its latest primary component.
fn state_at(node: &NodeHistory, at: i64) -> Option<(OperationalState, Option<&ComponentEntry>)> {
    let periods = node.intervals.partition_point(|period| to_millis(period.proof.place.at) <= Some(at));
    let entries = node.components.partition_point(|entry| to_millis(entry.at) <= Some(at));
    Some((node.intervals[..periods].last()?.state, node.components[..entries].last()))
}

/// Returns the CSS class of a state. `older` is the number of older primary components that run beside the node's own.
fn class_of(state: OperationalState, older: usize) -> Option<&'static str> {
    use OperationalState::{Blocking, Donor, Joining, NonPrimary, Stalled, Unknown, Unreachable, Waiting};
    Some(match state {
        _ if state.is_available() && older > 1 => "third",
        _ if state.is_available() && older == 1 => "second",
        Donor => "donor",
        _ if state.is_available() => "synced",
        Joining => "joiner",
        NonPrimary | Unreachable | Blocking | Stalled | Waiting => "lost",
        Unknown => return None,
        _ => "out",
    })
}

/// Draws the bands of the node `name`, whose upper edge is at `top`. `column_width` is the resolution in pixels.
pub(super) fn draw(
    name: &str,
    bands: &[Band],
    axis: TimeAxis,
    top: f64,
    column_width: f64,
    labels: &mut LabelLayout,
) -> Html {
    let lane = Lane { axis, top, column_width };
    let background = lane.background_path(bands);
    let paths = lane.column_paths(bands);

    html! {
        @for band in bands.iter().filter(|band| !lane.is_narrow(band)) { (lane.draw_wide_band(name, band, labels)) }
        @if !background.is_empty() { path.synced d=(background) {} }
        @for (class, path) in paths { path class=(class) d=(path) {} }
    }
}

/// The position and the resolution of the bands of one node.
#[derive(Clone, Copy)]
struct Lane {
    axis: TimeAxis,
    top: f64,
    column_width: f64,
}

impl Lane {
    /// Returns whether a band is drawn column by column.
    fn is_narrow(self, band: &Band) -> bool {
        self.axis.x(band.to) - self.axis.x(band.from) < MIN_BAND_COLUMNS * self.column_width
    }

    /// Draws a band of the node `name` as a rectangle with a tooltip, and with a label if there is room.
    fn draw_wide_band(self, name: &str, band: &Band, labels: &mut LabelLayout) -> Html {
        let Self { axis, top, .. } = self;
        let left = axis.x(band.from);
        let width = axis.x(band.to) - left;

        let label = label_of(band);
        let fits_band = text_width(label, LABEL_FONT_SIZE) + 8.0 < width;
        let has_label = fits_band && labels.try_place(label, left + 4.0, top + 13.0);

        html! {
            g class=(band.class) data-at=(band.from) {
                title { (name) ": " (label) " from " (format_millis(band.from)) }
                rect x=(px(left)) y=(px(top)) width=(px(width)) height=(px(BAND_HEIGHT)) {}
                @if has_label { text x=(px(left + 4.0)) y=(px(top + 13.0)) { (label) } }
            }
        }
    }

    /// Returns, for each column, the share of its time that the narrow bands of each class cover.
    fn column_shares(self, bands: &[Band]) -> BTreeMap<i64, BTreeMap<&'static str, f64>> {
        let Self { axis, column_width, .. } = self;
        let mut columns: BTreeMap<i64, BTreeMap<&'static str, f64>> = BTreeMap::new();

        for band in bands.iter().filter(|band| self.is_narrow(band)) {
            let (left, right) = (axis.x(band.from), axis.x(band.to));
            for column in (left / column_width) as i64..=(right / column_width) as i64 {
                let start = column as f64 * column_width;
                let covered = right.min(start + column_width) - left.max(start);
                *columns.entry(column).or_default().entry(band.class).or_default() += covered / column_width;
            }
        }
        columns
    }

    /// Returns the SVG path of the narrow bands of each class.
    ///
    /// Each class takes the share of a column's height that it has of its time. Synced is the background.
    fn column_paths(self, bands: &[Band]) -> BTreeMap<&'static str, String> {
        let Self { top, column_width, .. } = self;
        let mut paths: BTreeMap<&'static str, String> = BTreeMap::new();

        for (column, shares) in self.column_shares(bands) {
            let mut bottom = top + BAND_HEIGHT;
            for (class, share) in shares.into_iter().filter(|(class, share)| *class != "synced" && *share > 0.0) {
                let height = (share * BAND_HEIGHT).max(MIN_PART_HEIGHT).min(bottom - top);
                let (left, width) = (px(column as f64 * column_width), px(column_width));
                let path = paths.entry(class).or_default();
                let _ = write!(path, "M{left} {}h{width}v-{}h-{width}z", px(bottom), px(height));
                bottom -= height;
            }
        }
        paths
    }

    /// Returns the SVG path behind each run of adjacent narrow bands in which the node was Synced at some time.
    fn background_path(self, bands: &[Band]) -> String {
        let Self { axis, top, .. } = self;
        let mut path = String::new();

        for run in bands.chunk_by(|left, right| self.is_narrow(left) && self.is_narrow(right) && left.to == right.from)
        {
            let (Some(first), Some(last)) = (run.first(), run.last()) else { continue };
            if self.is_narrow(first) && run.iter().any(|band| band.class == "synced") {
                let width = px(axis.x(last.to) - axis.x(first.from));
                let _ = write!(path, "M{} {top}h{width}v{BAND_HEIGHT}h-{width}z", px(axis.x(first.from)));
            }
        }
        path
    }
}

/// Draws the lane of the cluster, which has a band for each period in which no node served clients.
pub(super) fn draw_cluster_outages(document: &Document, axis: TimeAxis, top: f64) -> Html {
    let mut periods = Vec::new();
    for outage in document.incidents.iter().flat_map(|incident| &incident.cluster_outages) {
        let from = to_millis(Some(outage.from)).unwrap_or(axis.from).max(axis.from);
        let to = to_millis(outage.to).unwrap_or(axis.to).min(axis.to);
        if from <= to {
            periods.push((from, to));
        }
    }
    html! {
        @for (from, to) in periods {
            @let width = (axis.x(to) - axis.x(from)).max(MIN_OUTAGE_WIDTH);
            g.outage {
                title { "No node served clients from " (format_millis(from)) }
                rect x=(px(axis.x(from).min(RIGHT - width))) y=(px(top)) width=(px(width)) height=(px(BAND_HEIGHT)) {}
            }
        }
    }
}

fn label_of(band: &Band) -> &'static str {
    match band.class {
        "second" => "second primary component",
        "third" => "another primary component",
        _ => band.state.as_str(),
    }
}
