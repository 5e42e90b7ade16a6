//! Infers the year of syslog timestamps that have none, such as `Nov 24 07:43:17`.
//!
//! Once the year of one line of a file is known, its other lines follow from that line. It is known if the user gave
//! it, or if the line encloses a server line with a full date. Otherwise, each line gets the latest date that the
//! [`Calendar`] allows.

use std::cell::LazyCell;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use chrono::{Datelike, NaiveDate, TimeDelta};

use super::month::Months;
use super::syslog;
use crate::parse::line_prefix::parse_line_prefix;
use crate::parse::timestamp::{self, Timestamp};

/// A host in another time zone may already have the next date.
const TIME_ZONE_DAYS: i64 = 1;

const HALF_YEAR_DAYS: i64 = 183;

/// How far the date of a line may precede that of the line above it across New Year, as in a newest-first log. Also how
/// far the date of a syslog header may differ from that of the server line in it.
const MAX_DISORDER_DAYS: i64 = 31;

/// What is known about the dates of a set of inputs. Clones share the dates that they have observed.
#[derive(Clone)]
pub struct Calendar(DateSource);

#[derive(Clone)]
enum DateSource {
    /// The year of the first line of each file.
    FirstYear(i32),
    /// The day on which the files were collected.
    CollectedOn(NaiveDate),
    Clock {
        today: Arc<dyn Fn() -> NaiveDate + Send + Sync>,
        /// The age in days of the latest observed date, or `i64::MAX` if there is none. An age, unlike a date, stays
        /// valid while a quiet log is followed for months.
        age_days: Arc<AtomicI64>,
    },
}

impl Calendar {
    /// Creates a calendar that gives `year` to the first line of each file, unless a server line has another year.
    pub fn with_year(year: i32) -> Self {
        Self(DateSource::FirstYear(year))
    }

    /// Creates a calendar that chooses the year nearest to the latest [observed](Self::observe) date, but no date in
    /// the future. `today` returns the current date in UTC.
    pub fn with_clock(today: impl Fn() -> NaiveDate + Send + Sync + 'static) -> Self {
        Self(DateSource::Clock { today: Arc::new(today), age_days: Arc::new(AtomicI64::new(i64::MAX)) })
    }

    /// Returns the calendar for files that were collected on `day`. A year that the user gave still applies.
    #[must_use]
    pub fn collected_on(&self, day: NaiveDate) -> Self {
        if self.uses_other_inputs() { Self(DateSource::CollectedOn(day)) } else { self.clone() }
    }

    /// Returns whether [`Self::observe`] has any effect.
    pub fn uses_other_inputs(&self) -> bool {
        matches!(self.0, DateSource::Clock { .. })
    }

    /// Records a date that an input states with its year.
    pub fn observe(&self, date: NaiveDate) {
        if let DateSource::Clock { today, age_days } = &self.0 {
            age_days.fetch_min((today() - date).num_days(), Ordering::Relaxed);
        }
    }

    /// Returns the last date that is not in the future, or `None` if the user gave the year. The inputs may show that
    /// the clock of this host is behind.
    fn last_possible_day(&self) -> Option<NaiveDate> {
        let present = match &self.0 {
            DateSource::FirstYear(_) => return None,
            DateSource::CollectedOn(day) => *day,
            DateSource::Clock { today, age_days } => add_days(today(), -age_days.load(Ordering::Relaxed).min(0)),
        };
        Some(add_days(present, TIME_ZONE_DAYS))
    }

    /// Returns the year for the month and day of `date`, when no line of its file has a known year.
    fn year_of(&self, date: NaiveDate) -> i32 {
        let mut last_day = self.last_possible_day().unwrap_or(date);
        match &self.0 {
            DateSource::FirstYear(year) => return *year,
            DateSource::CollectedOn(_) => {}
            DateSource::Clock { today, age_days } => match age_days.load(Ordering::Relaxed) {
                i64::MAX => {}
                age => last_day = last_day.min(add_days(today(), HALF_YEAR_DAYS - age)),
            },
        }
        // Leap years are at most eight years apart.
        let mut years = (last_day.year() - 8..=last_day.year()).rev();
        years.find(|year| date.with_year(*year).is_some_and(|date| date <= last_day)).unwrap_or(last_day.year())
    }
}

impl fmt::Debug for Calendar {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Calendar").finish_non_exhaustive()
    }
}

/// Gives a year to the timestamps of one file. They arrive with a leap year as a placeholder.
#[derive(Clone, Debug)]
pub(super) struct YearTracker {
    calendar: Calendar,
    /// The date of the previous line with the placeholder year, and its real year.
    previous: Option<(NaiveDate, i32)>,
    /// Whether the year of a line follows from that of the previous line, instead of from the calendar.
    is_year_known: bool,
}

impl YearTracker {
    pub(super) fn new(calendar: Calendar) -> Self {
        Self { is_year_known: matches!(calendar.0, DateSource::FirstYear(_)), calendar, previous: None }
    }

    /// Returns whether no timestamp has been seen yet.
    pub(super) const fn is_at_start(&self) -> bool {
        self.previous.is_none()
    }

    /// Searches the first raw lines of a file for one whose year is known, so that the lines above it (from systemd or
    /// an SST script) do not end up in another year.
    pub(super) fn look_ahead(&mut self, text: &[u8]) {
        let (mut first, mut last, mut new_years, mut leap_day) = (None, None, 0, None);
        let lines = || text.split(|byte| *byte == b'\n');
        let first_stated = LazyCell::new(|| lines().find_map(|line| stated_date(syslog::parse_yearless_line(line)?.2)));
        for line in lines() {
            let Some((envelope_time, months, message)) = syslog::parse_yearless_line(line) else {
                // Several logs may have been concatenated.
                if let Some(timestamp) = parse_line_prefix(line).and_then(|prefix| prefix.timestamp) {
                    self.calendar.observe(timestamp.time.date());
                }
                continue;
            };
            let date = months.nearest(envelope_time.time.date(), || first_stated.or(self.calendar.last_possible_day()));
            let first = *first.get_or_insert(date);
            new_years += last.replace(date).map_or(0, |last| year_step(last, date));
            if let Some(year) = server_year(message, date) {
                (self.previous, self.is_year_known) = (Some((first, year - new_years)), true);
                return;
            }
            if is_leap_day(date) {
                leap_day = Some((first, date, new_years));
            }
        }
        // The days around February 29 belong to the same leap year, even if later years have such days too.
        if let Some((first, date, new_years)) = leap_day.filter(|_| !self.is_year_known) {
            (self.previous, self.is_year_known) = (Some((first, self.calendar.year_of(date) - new_years)), true);
        }
    }

    /// Returns `envelope_time` with its year, and with the most likely of the `months`. `text` is the message in the envelope.
    pub(super) fn apply_year(&mut self, envelope_time: Timestamp, months: Months, text: &[u8]) -> Timestamp {
        let previous = self.previous.map(|(date, _)| date);
        let reference = || stated_date(text).or(previous).or(self.calendar.last_possible_day());
        let date = months.nearest(envelope_time.time.date(), reference);
        let stated_year = server_year(text, date);
        let year = stated_year.unwrap_or_else(|| self.infer_year(date));
        self.is_year_known |= stated_year.is_some();
        self.previous = Some((date, year));
        // In a year without February 29, the day after February 28 is March 1.
        let date = date.with_year(year).or_else(|| NaiveDate::from_ymd_opt(year, 3, 1)).unwrap_or(date);
        Timestamp { time: date.and_time(envelope_time.time.time()), ..envelope_time }
    }

    fn infer_year(&self, date: NaiveDate) -> i32 {
        let Some((previous, previous_year)) = self.previous else { return self.calendar.year_of(date) };
        let days = (date - previous).num_days();
        if days == 0 {
            return previous_year;
        }
        if !self.is_year_known {
            // It is too late to move the earlier lines to a leap year, and the log must stay in order.
            return self.calendar.year_of(if is_leap_day(date) { add_days(date, -1) } else { date });
        }
        let year = previous_year + year_step(previous, date);
        // A jump into the future is really a step back, as at the start of the next of several concatenated logs.
        let is_future = || self.calendar.last_possible_day().is_some_and(|last| date.with_year(year) > Some(last));
        year - i32::from(year == previous_year && days > HALF_YEAR_DAYS && is_future())
    }
}

/// Returns whether the first raw lines of a file have timestamps without a year, and no server line that states it.
pub fn lacks_year(head: &[u8]) -> bool {
    let mut lines = head.split(|byte| *byte == b'\n').filter_map(syslog::parse_yearless_line).peekable();
    lines.peek().is_some()
        && lines.all(|(timestamp, months, message)| {
            server_year(message, months.nearest(timestamp.time.date(), || stated_date(message))).is_none()
        })
}

/// Returns by how much the year changes between two consecutive lines, whose dates have the same placeholder year.
fn year_step(previous: NaiveDate, next: NaiveDate) -> i32 {
    match (next - previous).num_days() {
        days if days < -HALF_YEAR_DAYS => 1,
        days if days >= 366 - MAX_DISORDER_DAYS => -1,
        _ => 0,
    }
}

/// Returns the year of an envelope's `date` if the enclosed `text` starts with a full date that is close to it. The two
/// can be in different years if the server logs UTC and syslog does not.
fn server_year(text: &[u8], date: NaiveDate) -> Option<i32> {
    let stated = stated_date(text)?;
    let is_close =
        |year: &i32| date.with_year(*year).is_some_and(|date| (date - stated).num_days().abs() <= MAX_DISORDER_DAYS);
    [stated.year(), stated.year() - 1, stated.year() + 1].into_iter().find(is_close)
}

/// Returns the full date with which `text` starts, if any.
fn stated_date(text: &[u8]) -> Option<NaiveDate> {
    let (_, timestamp) = timestamp::parse_iso(text).or_else(|_| timestamp::parse_compact(text)).ok()?;
    Some(timestamp.time.date())
}

fn is_leap_day(date: NaiveDate) -> bool {
    (date.month(), date.day()) == (2, 29)
}

fn add_days(date: NaiveDate, days: i64) -> NaiveDate {
    TimeDelta::try_days(days).and_then(|days| date.checked_add_signed(days)).unwrap_or(date)
}

#[cfg(test)]
mod tests;
