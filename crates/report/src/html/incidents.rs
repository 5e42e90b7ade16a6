//! Renders the incidents of the HTML report: the totals, a chart of the outages, the table and each write-up.

use std::collections::BTreeMap;

use galera_rca_document::incident::{Incident, IncidentKind};
use galera_rca_document::timestamp::ReportTimestamp;
use maud::{Markup, html};

use super::blocks::HtmlWriter;
use super::limits::{MAX_INCIDENT_ROWS, effective_limit, limit_text};
use super::picture::MAX_LANES;
use crate::sections::{Block, Section, incidents};

/// The number of positions in a lane. Outages at the same position are drawn once.
const LANE_POSITIONS: i64 = 1_000;

/// An outage is drawn at least this wide, because most are too short to be seen in a long period.
const MIN_BAR_POSITIONS: i64 = 3;

/// The name of the lane for the whole cluster.
const CLUSTER_LANE: &str = "cluster";

/// The bars of one lane by their first position, each with its width and whether the outage was planned.
type Bars = BTreeMap<i64, (i64, bool)>;

/// Returns the incidents whose write-up is on the page. These are the latest ones.
pub(super) fn with_write_up<'a>(writer: &HtmlWriter<'a>) -> &'a [Incident] {
    let document = &writer.ticket.document;
    let incidents = &document.incidents;
    if document.count_incidents(IncidentKind::Planned) == incidents.len() && document.selected_incident.is_none() {
        return &[];
    }
    &incidents[incidents.len().saturating_sub(effective_limit(writer.max_write_ups, writer.shrink))..]
}

/// Renders `list`, which is the section with the totals and the table, and the write-ups that its rows link to. A report
/// on one incident has no list.
pub(super) fn render(writer: &HtmlWriter<'_>, list: Option<&Section<'_>>) -> Markup {
    let document = &writer.ticket.document;
    let shown = with_write_up(writer);
    let shows_cluster = document.totals.as_ref().is_some_and(|totals| totals.cluster.is_some());
    html! {
        @if let Some(list) = list {
            @let (totals, table) = list.blocks.split_at(list.blocks.len() - 1);
            h2 #incidents { (list.title) }
            (writer.blocks(totals))
            @if let Some(totals) = &document.totals { (chart(&document.incidents, totals.from, totals.to, shows_cluster)) }
            @if let [Block::Table(table)] = table { (writer.table(table, MAX_INCIDENT_ROWS.max(writer.max_write_ups))) }
        } @else if !shown.is_empty() {
            h2 #incidents { "Post-mortem" }
        }
        @if list.is_some() && shown.len() < document.incidents.len() {
            p.hint { "Only the latest " (shown.len()) " incidents have a write-up here. For any other, use galera-rca report --incident NUMBER." }
        }
        div.write-ups.single[list.is_none()] {
            @for incident in shown {
                @let section = incidents::write_up(document, incident);
                @let end = if incident.is_open { document.end_time().map(|end| end.instant().into()) } else { incident.to };
                section.write-up #(format!("incident-{}", incident.number)) {
                    h3 { (limit_text(&section.title, writer.shrink)) }
                    @if let Some((from, to)) = incident.from.zip(end) {
                        (chart(std::slice::from_ref(incident), from, to, shows_cluster))
                    }
                    (writer.blocks(&section.blocks))
                    @if let Some(rank) = incident.root {
                        p { a href=(writer.anchors.diagnosis_link(rank)) { "Evidence and checks for the root cause" } }
                    }
                }
            }
        }
    }
}

/// Draws one lane for each node that was out of service between `from` and `to`. The cluster has a lane if it had an
/// outage, or if the evidence would have shown one (`shows_cluster`).
fn chart(incidents: &[Incident], from: ReportTimestamp, to: ReportTimestamp, shows_cluster: bool) -> Markup {
    let length = (to.instant() - from.instant()).num_seconds().max(1);
    let position = |time: ReportTimestamp| {
        (time.instant() - from.instant()).num_seconds().clamp(0, length) * LANE_POSITIONS / length
    };
    let add_bar = |bars: &mut Bars, start: ReportTimestamp, end: Option<ReportTimestamp>, is_planned: bool| {
        let left = position(start).min(LANE_POSITIONS - MIN_BAR_POSITIONS);
        let width = (position(end.unwrap_or(to)) - left).max(MIN_BAR_POSITIONS);
        let bar = bars.entry(left).or_insert((width, is_planned));
        *bar = (bar.0.max(width), bar.1 && is_planned);
    };
    let (mut cluster, mut nodes) = (Bars::new(), BTreeMap::<&str, Bars>::new());
    for incident in incidents {
        let is_planned = incident.kind == IncidentKind::Planned;
        for outage in &incident.cluster_outages {
            add_bar(&mut cluster, outage.from, outage.to, is_planned);
        }
        for outage in &incident.outages {
            let Some(start) = outage.from else { continue };
            add_bar(nodes.entry(&outage.node).or_default(), start, outage.to, is_planned);
        }
    }
    let cluster_lane = (shows_cluster || !cluster.is_empty()).then_some((CLUSTER_LANE, cluster));
    html! {
        @if !nodes.is_empty() {
            figure.outages {
                @for (name, bars) in cluster_lane.into_iter().chain(nodes.into_iter().take(MAX_LANES)) {
                    span { (name) }
                    svg viewBox=(format!("0 0 {LANE_POSITIONS} 1")) preserveAspectRatio="none" aria-hidden="true" {
                        @for (class, planned) in [("planned", true), ("failed", false)] {
                            @let shown = bars.iter().filter(|(_, (_, is_planned))| *is_planned == planned);
                            @let path = String::from_iter(shown.map(|(left, (width, _))| format!("M{left} 0h{width}v1h-{width}z")));
                            @if !path.is_empty() { path class=(class) d=(path) {} }
                        }
                    }
                }
                figcaption {
                    span { (from.format_date_time()) }
                    span { "Red: out of service. Gray: planned." }
                    span { (to.format_relative_to(from)) }
                }
            }
        }
    }
}
