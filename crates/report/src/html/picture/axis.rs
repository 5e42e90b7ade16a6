//! The time axis of the chart. It is linear, so every length is proportional to its duration.

use galera_rca_document::Document;
use maud::{Html, html};

use super::layout::{LEFT, LabelLayout, RIGHT, px};
use super::time::{from_millis, to_millis};

/// The distances between ticks that a reader finds natural, in seconds.
const TICK_STEPS: [i64; 19] =
    [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 21_600, 43_200, 86_400, 172_800, 604_800];

/// The most ticks whose labels fit.
const MAX_TICKS: i64 = 11;

/// The period is extended by this fraction at both ends, to show the states before and after the incidents.
const MARGIN_DIVISOR: i64 = 20;

/// The shortest margin in milliseconds.
const MIN_MARGIN: i64 = 1_000;

/// The period that the chart shows, in milliseconds of cluster time.
#[derive(Clone, Copy)]
pub(super) struct TimeAxis {
    pub from: i64,
    pub to: i64,
}

impl TimeAxis {
    /// Returns the period from the first incident to the last, or that of all known states if there is no incident.
    /// Returns `None` without timestamps.
    pub(super) fn of(document: &Document) -> Option<Self> {
        let periods = document.history.nodes.iter().flat_map(|node| &node.intervals);
        let states = Vec::from_iter(periods.filter_map(|period| to_millis(period.proof.place.at)));
        let logs_end = to_millis(document.totals.as_ref().map(|totals| totals.to).or(document.end_time()));
        let end = states.iter().copied().max().max(logs_end)?;
        let mut times = Vec::new();
        for incident in &document.incidents {
            times.extend([to_millis(incident.from), if incident.is_open { Some(end) } else { to_millis(incident.to) }]);
        }
        let times = Vec::from_iter(times.into_iter().flatten());
        let from = *times.iter().min().or(states.iter().min())?;
        let to = times.iter().copied().max().unwrap_or(end);
        let margin = ((to - from) / MARGIN_DIVISOR).max(MIN_MARGIN);
        Some(Self { from: from - margin, to: to + margin })
    }

    /// Returns the x coordinate of a time. Times outside the period are at its edges.
    pub(super) fn x(self, at: i64) -> f64 {
        LEFT + (at.clamp(self.from, self.to) - self.from) as f64 / (self.to - self.from) as f64 * (RIGHT - LEFT)
    }

    /// Returns whether a time is in the period.
    pub(super) fn contains(self, at: i64) -> bool {
        (self.from..=self.to).contains(&at)
    }

    /// Returns the axis as the analyzer in the browser reads it: a list of `[from, to, left, right]`.
    pub(super) fn to_json(self) -> String {
        format!("[[{},{},{LEFT},{RIGHT}]]", self.from, self.to)
    }

    /// Draws the ticks down to `bottom`. The first tick of each day has the date.
    pub(super) fn draw(self, labels: &mut LabelLayout, bottom: f64) -> Html {
        let seconds = (self.to - self.from) / 1000;
        let fitting = TICK_STEPS.into_iter().find(|step| seconds / step < MAX_TICKS);
        let step = 1000 * fitting.unwrap_or((seconds / MAX_TICKS / 86_400 + 1) * 86_400);
        let first = (self.from.div_euclid(step) + 1) * step;
        let mut day = None;
        html! {
            g.axis {
                @for at in (0..=MAX_TICKS).map(|index| first + index * step).take_while(|at| *at < self.to) {
                    @let (x, time) = (self.x(at), from_millis(at));
                    line x1=(px(x)) x2=(px(x)) y1="14" y2=(px(bottom)) {}
                    @if labels.try_place(&time.format_time(), x + 3.0, 24.0) {
                        text x=(px(x + 3.0)) y="24" { (time.format_time()) }
                    }
                    @if day.replace(time.date()) != Some(time.date()) && labels.try_place(&time.date().to_string(), x + 3.0, 11.0) {
                        text.day x=(px(x + 3.0)) y="11" { (time.date()) }
                    }
                }
            }
        }
    }
}
