//! Draws the incident numbers, and the bootstraps, losses of data and state transfers of each node.
//!
//! A marker is drawn only if there is room, and the most important ones get their room first.

use std::cmp::Reverse;
use std::fmt::Write as _;

use galera_rca_document::Document;
use galera_rca_document::history::Transfer;
use galera_rca_document::incident::{EventKind, Incident, IncidentKind, KeyEvent};
use galera_rca_document::node_id::NodeId;
use galera_rca_log::parse::vocabulary::{TransferKind, TransferOutcome};
use maud::{Html, html};

use super::axis::TimeAxis;
use super::layout::{BoundingBox, INCIDENT_ROW_TOP, LABEL_FONT_SIZE, LabelLayout, RIGHT, px, text_width};
use super::time::to_millis;
use crate::html::blocks::HtmlWriter;

/// The baselines of the two rows of labels, in pixels above the band.
const LABEL_ROWS: [f64; 2] = [3.0, 16.0];

/// Draws a bar for the duration of each incident, and its number as a link to its write-up.
pub(super) fn draw_incidents(writer: &HtmlWriter<'_>, axis: TimeAxis, labels: &mut LabelLayout) -> Html {
    let incidents = &writer.ticket.document.incidents;
    let bars = duration_bars(incidents, axis);

    let mut worst_first = Vec::from_iter(incidents);
    worst_first.sort_by_key(|incident| Reverse(incident.gravity()));

    html! {
        @if !bars.is_empty() { path.durations d=(bars) {} }
        @for incident in worst_first {
            @if let Some((left, _)) = span_of(incident, axis) { (draw_incident_number(writer, incident, left, labels)) }
        }
    }
}

/// Returns the left and the right edge of an incident, or `None` if its start has no time.
fn span_of(incident: &Incident, axis: TimeAxis) -> Option<(f64, f64)> {
    let from = to_millis(incident.from)?;
    let to = to_millis(incident.to).filter(|_| !incident.is_open).unwrap_or(axis.to);
    Some((axis.x(from), axis.x(to)))
}

/// Returns the SVG path with a bar for each incident that ends to the right of the bars before it.
fn duration_bars(incidents: &[Incident], axis: TimeAxis) -> String {
    let mut bars = String::new();
    let mut drawn_until = 0.0;
    for (left, right) in incidents.iter().filter_map(|incident| span_of(incident, axis)) {
        if right > drawn_until {
            drawn_until = right.max(left + 1.0);
            let _ = write!(bars, "M{} {}H{}", px(left), INCIDENT_ROW_TOP + 21.0, px(drawn_until));
        }
    }
    bars
}

/// Draws the number of an incident that begins at `left`, or nothing if there is no room.
fn draw_incident_number(writer: &HtmlWriter<'_>, incident: &Incident, left: f64, labels: &mut LabelLayout) -> Html {
    let width = (text_width(&incident.number.to_string(), 11.0) + 6.0).max(16.0);
    let left = left.min(RIGHT - width);
    let area = BoundingBox { left, right: left + width, top: INCIDENT_ROW_TOP, bottom: INCIDENT_ROW_TOP + 16.0 };
    if !labels.try_reserve(area) {
        return Html::default();
    }

    let class = match incident.kind {
        IncidentKind::Failure => "error",
        IncidentKind::Warning => "warning",
        IncidentKind::Planned => "info",
    };
    let content = html! {
        title { "Incident " (incident.number) ": " (incident.title) }
        rect x=(px(left)) y=(INCIDENT_ROW_TOP) width=(px(width)) height="16" rx="8" {}
        text x=(px(left + width / 2.0)) y=(INCIDENT_ROW_TOP + 12.0) { (incident.number) }
    };

    html! {
        @match writer.incident_link(incident.number) {
            Some(link) => a.marker.(class) href=(link) { (content) },
            None => g.marker.(class) { (content) },
        }
    }
}

/// A labeled line at a point in a lane.
struct Marker<'a> {
    at: i64,
    label: String,
    class: &'static str,
    /// The event, if the marker stands for one. Such a marker is drawn even if its label does not fit.
    event: Option<&'a KeyEvent>,
}

/// Draws the markers of `node` above its band, whose upper edge is at `top`.
pub(super) fn draw_lane(
    document: &Document,
    node: &NodeId,
    axis: TimeAxis,
    top: f64,
    labels: &mut LabelLayout,
) -> Html {
    let events = document.incidents.iter().flat_map(|incident| &incident.events);
    let mut markers = Vec::from_iter(events.filter(|event| event.nodes.contains(node)).filter_map(event_marker));
    markers.sort_by_key(|marker| marker.class != "danger");
    let transfers = document.history.transfers.iter().filter(|transfer| transfer.joiner == *node);
    markers.extend(transfers.filter_map(transfer_marker));

    let mut columns: Vec<f64> = Vec::new();
    html! {
        @for marker in markers.iter().filter(|marker| axis.contains(marker.at)) {
            @let x = axis.x(marker.at);
            @let place = place_label(&marker.label, x, top, labels);
            @if place.is_some() || (marker.event.is_some() && columns.iter().all(|other| (other - x).abs() > 6.0)) {
                @let () = columns.push(x);
                @let tip = place.map_or(top, |(_, baseline)| baseline - LABEL_FONT_SIZE + 2.0);
                g.event.(marker.class) data-input=[marker.event.map(|event| &event.input)] data-line=[marker.event.map(|event| event.line)] {
                    @if let Some(event) = marker.event { title { (event.sentence(None)) } }
                    path d=(format!("M{} {}V{}", px(x), px(tip), px(top + 7.0))) {}
                    @if let Some((left, baseline)) = place { text x=(px(left)) y=(px(baseline)) { (marker.label) } }
                }
            }
        }
    }
}

/// Returns the left edge and the baseline of a label beside the line at `x`, or `None` if it fits nowhere.
fn place_label(label: &str, x: f64, top: f64, labels: &mut LabelLayout) -> Option<(f64, f64)> {
    let before = x - 3.0 - text_width(label, LABEL_FONT_SIZE);
    let places = [x + 3.0, before].into_iter().flat_map(|left| LABEL_ROWS.map(|row| (left, top - row)));
    // The line must not cross another label, and a later label must not cross the line.
    let line = BoundingBox { left: x, right: x, top: top - LABEL_ROWS[1], bottom: top };
    if !labels.is_free(line) {
        return None;
    }
    let place = places.into_iter().find(|(left, baseline)| labels.try_place(label, *left, *baseline))?;
    labels.reserve(BoundingBox { top: place.1, ..line });
    Some(place)
}

fn event_marker(event: &KeyEvent) -> Option<Marker<'_>> {
    let label = match (event.kind, event.lost_seqnos) {
        (EventKind::Bootstrap, _) => "bootstrap".to_owned(),
        (EventKind::ForcedPrimary, _) => "pc.bootstrap".to_owned(),
        (EventKind::Vote, _) => "lost a vote".to_owned(),
        (EventKind::DataLoss, Some((first, last))) if first == last => format!("lost seqno {first}"),
        (EventKind::DataLoss, Some((first, last))) => format!("lost seqnos {first}–{last}"),
        (EventKind::DataLoss, None) => "data may be lost".to_owned(),
        _ => return None,
    };
    let class = if event.endangers_data { "danger" } else { "action" };
    Some(Marker { at: to_millis(event.at)?, label, class, event: Some(event) })
}

fn transfer_marker(transfer: &Transfer) -> Option<Marker<'_>> {
    let kind = if transfer.kind == TransferKind::Unknown { "transfer" } else { transfer.kind.as_str() };
    let (label, class) = match (&transfer.outcome, &transfer.donor) {
        (TransferOutcome::Complete | TransferOutcome::Unknown, Some(donor)) => {
            (format!("{kind} from {donor}"), "transfer")
        }
        (TransferOutcome::NoDonor, _) => ("no donor".to_owned(), "danger"),
        _ => (format!("{kind} failed"), "danger"),
    };
    Some(Marker { at: to_millis(transfer.requested)?, label, class, event: None })
}
