//! Draws the elements of the timeline picture as SVG. A label is drawn only if there is space for it, so every shape
//! also has a tooltip.

use galera_rca_document::Document;
use galera_rca_document::history::LogPosition;
use galera_rca_log::parse::vocabulary::{ProcessEnding, TransferOutcome};
use maud::{Markup, html};

use super::axis::TimeAxis;
use super::lanes::{ExitMarker, NodeLane, StateBand, band_class, ending_label, exit_markers, state_bands};
use super::layout::{BoundingBox, CLUSTER_LANE_TOP, LEFT, LabelLayout, NAMES_WIDTH, RIGHT, text_width, truncate_start};
use super::markers::{
    ClusterEventKind, TransferArrow, cluster_events, describe_transfer, diagnosis_markers, tooltip_text,
    transfer_arrows, transfer_kind_label,
};
use super::time::{ClockOffsets, format_duration, from_millis, to_millis};
use crate::html::anchors::Anchors;
use crate::labels::severity_name;

/// Font size of labels in pixels.
const LABEL_FONT_SIZE: f64 = 10.0;
/// Font size of lane names in pixels.
const NAME_FONT_SIZE: f64 = 12.0;

/// Height in pixels of a band that shows a node's state.
const BAND_HEIGHT: f64 = 16.0;
/// Half the height in pixels of a diagnosis marker.
const MARKER_RADIUS: f64 = 8.0;

/// The state that is shared while the timeline picture is drawn.
pub(crate) struct TimelineDrawing<'a> {
    pub document: &'a Document,
    pub anchors: &'a Anchors<'a>,
    pub axis: &'a TimeAxis,
    pub lanes: &'a [NodeLane<'a>],
    /// The areas that labels and markers already occupy. Whatever is drawn first gets the space.
    pub labels: LabelLayout,
    pub height: f64,
}

/// A labeled tick on the time axis.
struct AxisTick {
    x: f64,
    clock: String,
    day: Option<String>,
}

impl TimelineDrawing<'_> {
    /// Draws the dates, times of day, grid lines and the markers of skipped periods.
    pub(crate) fn draw_axis(&mut self) -> Markup {
        let bottom = self.height - 16.0;
        let ticks = self.visible_ticks();
        html! {
            g.axis {
                @for tick in &ticks {
                    line x1=(px(tick.x)) x2=(px(tick.x)) y1="28" y2=(px(bottom)) {}
                    text x=(px(tick.x)) y="24" { (tick.clock) }
                    @if let Some(day) = &tick.day { text.day x=(px(tick.x)) y="11" { (day) } }
                }
                @for gap in self.axis.gaps() {
                    @let text = format_duration(gap.milliseconds);
                    @let left = (gap.left + gap.right - text_width(&text, LABEL_FONT_SIZE)) / 2.0;
                    rect.cut x=(px(gap.left)) y="28" width=(px(gap.right - gap.left)) height=(px(bottom - 28.0)) {
                        title { (text) " without events omitted" }
                    }
                    @if self.try_place_label(&text, left, self.height - 4.0, LABEL_FONT_SIZE) {
                        text.cut-length x=(px(left)) y=(px(self.height - 4.0)) { (text) }
                    }
                }
            }
        }
    }

    /// Returns the ticks whose labels fit. Only the first tick of each day carries the date.
    fn visible_ticks(&mut self) -> Vec<AxisTick> {
        let mut current_day = String::new();
        let mut ticks = Vec::new();
        for at in self.axis.ticks() {
            let (x, time) = (self.axis.x(at), from_millis(at));
            let (date, clock) = (time.date().to_string(), time.format_time());
            if !self.try_place_label(&clock, x, 24.0, LABEL_FONT_SIZE) {
                continue;
            }
            let day = (date != current_day && self.try_place_label(&date, x, 11.0, LABEL_FONT_SIZE)).then_some(date);
            if let Some(day) = &day {
                current_day.clone_from(day);
            }
            ticks.push(AxisTick { x, clock, day });
        }
        ticks
    }

    /// Draws numbered markers that link to the diagnoses.
    pub(crate) fn draw_diagnoses(&mut self, clocks: &ClockOffsets) -> Markup {
        html! {
            @for (index, lane) in self.lanes.iter().enumerate() {
                @for group in diagnosis_markers(self.document, self.lanes, index, self.axis, clocks) {
                    @let first = group.items.iter().min_by_key(|diagnosis| diagnosis.rank).map_or(group.items[0], |diagnosis| *diagnosis);
                    @let more = group.items.len() - 1;
                    @let label = if more == 0 { first.rank.to_string() } else { format!("{}+{more}", first.rank) };
                    @let half_width = (text_width(&label, 11.0) / 2.0 + 3.0).max(MARKER_RADIUS);
                    @let (x, y) = (group.x.min(RIGHT - half_width), lane.top + 11.0);
                    @let area = BoundingBox { left: x - half_width, right: x + half_width, top: y - MARKER_RADIUS, bottom: y + MARKER_RADIUS };
                    @let _ = self.labels.try_reserve(area);
                    a.marker.(severity_name(first.severity)) href=(self.anchors.diagnosis_link(first.rank)) {
                        title { (tooltip_text(group.items.iter().map(|diagnosis| format!("{}. {}", diagnosis.rank, diagnosis.title)))) }
                        line x1=(px(x)) x2=(px(x)) y1=(px(y)) y2=(px(lane.band_top())) {}
                        rect x=(px(area.left)) y=(px(area.top)) width=(px(half_width * 2.0)) height="16" rx="8" {}
                        text x=(px(x)) y=(px(y + 4.0)) { (label) }
                    }
                }
            }
        }
    }

    /// Draws the cluster lane: views with their member counts, inconsistency votes and quorum losses.
    pub(crate) fn draw_cluster_lane(&mut self) -> Markup {
        let groups = cluster_events(self.document, self.axis);
        let y = CLUSTER_LANE_TOP + 12.0;
        html! {
            line.rail x1=(px(LEFT)) x2=(px(RIGHT)) y1=(px(y)) y2=(px(y)) {}
            @for group in &groups {
                @let worst = group.items.iter().rev().max_by_key(|event| event.kind);
                @let last_view = group.items.iter().rev().find(|event| event.kind <= ClusterEventKind::NonPrimary);
                @if let Some(worst) = worst {
                    @let label = if worst.kind > ClusterEventKind::NonPrimary { worst } else { last_view.unwrap_or(worst) };
                    @let class = match worst.kind {
                        ClusterEventKind::View => "view",
                        ClusterEventKind::NonPrimary => "view non-primary",
                        ClusterEventKind::Vote => "vote",
                        ClusterEventKind::NoQuorum => "no-quorum",
                    };
                    @let title = tooltip_text(group.items.iter().map(|event| event.tooltip.clone()));
                    (link_or_group(self.anchors, worst.position, class, html! {
                        title { (title) }
                        circle cx=(px(group.x)) cy=(px(y)) r="4" {}
                        @if self.try_place_label(&label.label, group.x + 6.0, y - 3.0, LABEL_FONT_SIZE) {
                            text x=(px(group.x + 6.0)) y=(px(y - 3.0)) { (label.label) }
                        }
                    }))
                }
            }
        }
    }

    /// Draws the name of each lane.
    pub(crate) fn draw_lane_names(&self) -> Markup {
        let max_columns = (NAMES_WIDTH / text_width("n", NAME_FONT_SIZE)) as usize;
        html! {
            text x="0" y=(px(CLUSTER_LANE_TOP + 16.0)) { "members" }
            @for lane in self.lanes {
                text x="0" y=(px(lane.band_top() + 12.0)) { title { (lane.name) } (truncate_start(lane.name, max_columns)) }
            }
        }
    }

    /// Draws the state bands and server exits of all nodes. A larger `shrink` merges more of the narrow bands.
    pub(crate) fn draw_node_lanes(&mut self, shrink: usize) -> Markup {
        let min_band_width = (self.lanes.len() as f64 / 5.0).max(2.0) * shrink as f64;
        let lanes = self.lanes;
        html! {
            @for lane in lanes {
                g.lane data-node=(lane.name) {
                    line.rail x1=(px(LEFT)) x2=(px(RIGHT)) y1=(px(lane.band_top() + BAND_HEIGHT / 2.0))
                        y2=(px(lane.band_top() + BAND_HEIGHT / 2.0)) {}
                    @match lane.history {
                        Some(history) => {
                            @for band in state_bands(history, self.axis, min_band_width) { (self.draw_band(lane, &band)) }
                            @for end in exit_markers(history, self.axis) { (self.draw_exit(lane, &end)) }
                        }
                        None => text.note x=(px(LEFT + 4.0)) y=(px(lane.band_top() - 2.0)) {
                            @if self.try_place_label("no log", LEFT + 4.0, lane.band_top() - 2.0, LABEL_FONT_SIZE) { "no log" }
                        }
                    }
                }
            }
        }
    }

    fn draw_band(&mut self, lane: &NodeLane<'_>, band: &StateBand<'_>) -> Markup {
        let (top, width) = (lane.band_top(), (band.right - band.left).max(1.0));
        let (left, baseline) = (band.left + 4.0, top + 12.0);
        let label = band.state.as_str();
        let fits = text_width(label, LABEL_FONT_SIZE) + 8.0 <= width
            && self.try_place_label(label, left, baseline, LABEL_FONT_SIZE);
        let from = band.from.place.at.map_or_else(String::new, |at| format!(" from {}", at.format_date_time()));
        let source =
            if band.from.node == lane.name { String::new() } else { format!(", according to {}", band.from.node) };
        let states =
            if band.merged_states > 1 { format!(", the last of {} states", band.merged_states) } else { String::new() };
        html! {
            g class=[band_class(band.state)] data-at=[to_millis(band.from.place.at)] {
                title { (lane.name) ": " (band.state) (from) (source) (states) }
                rect x=(px(band.left)) y=(px(top)) width=(px(width)) height=(px(BAND_HEIGHT)) {}
                @if fits { text x=(px(left)) y=(px(baseline)) { (label) } }
            }
        }
    }

    /// Draws a server exit: a bar for a clean shutdown and a cross otherwise.
    fn draw_exit(&mut self, lane: &NodeLane<'_>, end: &ExitMarker<'_>) -> Markup {
        let word = ending_label(end.run.ending);
        let word = if end.count > 1 { format!("{word} ×{}", end.count) } else { word.to_owned() };
        let (left, baseline) = (end.x + 8.0, lane.band_top() + 12.0);
        let fits = left + text_width(&word, LABEL_FONT_SIZE) < end.until
            && self.try_place_label(&word, left, baseline, LABEL_FONT_SIZE);
        let is_clean_shutdown = end.run.ending == ProcessEnding::Shutdown;
        let (top, middle) = (lane.band_top(), lane.band_top() + BAND_HEIGHT / 2.0);
        let cross = format!("M{0} {1}l6 6m0 -6l-6 6", px(end.x - 3.0), px(middle - 3.0));
        let bar = format!("M{} {}v{BAND_HEIGHT}", px(end.x), px(top));
        let detail = end.run.detail.as_deref().map_or_else(String::new, |detail| format!(" ({detail})"));
        link_or_group(
            self.anchors,
            end.run.ended.as_ref(),
            if is_clean_shutdown { "end" } else { "end bad" },
            html! {
                title { (lane.name) ": " (word) (detail) }
                path d=(if is_clean_shutdown { bar } else { cross }) {}
                @if fits { text x=(px(left)) y=(px(baseline)) { (word) } }
            },
        )
    }

    /// Draws each state transfer as an arrow from the donor to the joiner.
    pub(crate) fn draw_transfers(&mut self) -> Markup {
        let arrows = transfer_arrows(self.document, self.lanes, self.axis);
        html! { @for arrow in &arrows { (self.draw_arrow(arrow)) } }
    }

    fn draw_arrow(&mut self, arrow: &TransferArrow<'_>) -> Markup {
        let joiner = &self.lanes[arrow.joiner_lane];
        let Some(last) = arrow.transfers.last() else { return Markup::default() };
        let failed = arrow
            .transfers
            .iter()
            .any(|transfer| matches!(transfer.outcome, TransferOutcome::Failed | TransferOutcome::NoDonor));
        let count = arrow.transfers.len();
        let kind = transfer_kind_label(last);
        let label = if count > 1 { format!("{kind} ×{count}") } else { kind.to_owned() };
        let donor = arrow.donor_lane.filter(|from| *from != arrow.joiner_lane).map(|from| &self.lanes[from]);
        let points_down = donor.is_none_or(|donor| donor.top < joiner.top);
        let (tip, back) = if points_down { (joiner.band_top(), -6.0) } else { (joiner.band_top() + BAND_HEIGHT, 6.0) };
        let start = match donor {
            Some(donor) if points_down => donor.band_top() + BAND_HEIGHT,
            Some(donor) => donor.band_top(),
            None => tip - 14.0,
        };
        let x = arrow.x;
        let line = format!("M{} {}V{}", px(x), px(start), px(tip + back));
        let head = format!("M{} {}l-4 {}h8z", px(x), px(tip), px(back * 1.2));
        let baseline = if points_down { joiner.band_top() - 5.0 } else { joiner.band_top() + BAND_HEIGHT + 11.0 };
        let fits = self.try_place_label(&label, x + 6.0, baseline, LABEL_FONT_SIZE);
        let positions = arrow.transfers.iter().flat_map(|transfer| {
            let failure = transfer.first_failure.iter().map(|failure| &failure.line.place);
            failure
                .chain(transfer.steps.iter().map(|step| &step.place))
                .chain(transfer.confirmed_by.iter().map(|confirmation| &confirmation.place))
        });
        let position = positions.into_iter().find(|position| self.anchors.position_link(position).is_some());
        link_or_group(
            self.anchors,
            position,
            if failed { "transfer failed" } else { "transfer" },
            html! {
                title { (tooltip_text(arrow.transfers.iter().map(|transfer| describe_transfer(transfer)))) }
                path.line d=(line) {}
                path.head d=(head) {}
                @if fits { text x=(px(x + 6.0)) y=(px(baseline)) { (label) } }
            },
        )
    }

    /// Reserves the space for a label. Returns `false` if it would overlap another label or cross the right edge.
    fn try_place_label(&mut self, text: &str, left: f64, baseline: f64, size: f64) -> bool {
        let area = BoundingBox::of_text(text, left, baseline, size);
        area.right <= RIGHT && self.labels.try_reserve(area)
    }
}

/// Wraps `content` in a link to the log line at `position` if an excerpt on the page contains it, and in a plain SVG
/// group otherwise.
fn link_or_group(anchors: &Anchors<'_>, position: Option<&LogPosition>, class: &str, content: Markup) -> Markup {
    let (input, line) = position.map(|position| (&position.input, position.line)).unzip();
    match position.and_then(|position| anchors.position_link(position)) {
        Some(link) => html! { a class=(class) data-input=[input] data-line=[line] href=(link) { (content) } },
        None => html! { g class=(class) data-input=[input] data-line=[line] { (content) } },
    }
}

/// Formats a length in pixels with at most one decimal.
fn px(value: f64) -> String {
    let rounded = (value * 10.0).round() / 10.0;
    format!("{rounded}")
}
