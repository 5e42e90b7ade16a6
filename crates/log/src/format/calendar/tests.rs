use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use chrono::{NaiveDate, TimeDelta};

use super::{Calendar, lacks_year};
use crate::format::{DecodedLines, EnvelopeDecoder, LogFormat};

fn date(text: &str) -> NaiveDate {
    text.parse().expect("a date")
}

fn on(today: &str) -> Calendar {
    let today = date(today);
    Calendar::with_clock(move || today)
}

/// Returns one syslog line for each entry, which is a day and optionally `=` and the date of an enclosed server line.
fn syslog(days: &str) -> String {
    let line = |entry: &str| match entry.split_once('=') {
        Some((day, stated)) => format!("{day} 12:00:00 db1 mariadbd[812]: {stated} 12:00:00 0 [Note] x\n"),
        None => format!("{entry} 12:00:00 db1 kernel: x\n"),
    };
    days.split(", ").map(line).collect()
}

/// Decodes the next chunk of a file, and returns the dates of its lines.
fn decode(decoder: &mut EnvelopeDecoder, days: &str) -> String {
    let mut out = DecodedLines::default();
    decoder.decode(syslog(days).as_bytes(), 1, LogFormat::Syslog, &mut out);
    Vec::from_iter(out.origins.iter().filter_map(|line| Some(line.envelope_time?.time.date().to_string()))).join(" ")
}

fn dates(calendar: &Calendar, days: &str) -> String {
    decode(&mut EnvelopeDecoder::new(calendar.clone()), days)
}

#[test]
fn a_date_is_the_latest_that_is_not_in_the_future() {
    let calendar = on("2027-01-02");
    assert_eq!(dates(&calendar, "Mar  5, Dec 31, Jan  1"), "2026-03-05 2026-12-31 2027-01-01");
    assert_eq!(dates(&calendar, "Jan  1, Dec 31, Mar  5"), "2027-01-01 2026-12-31 2026-03-05");
    assert_eq!(dates(&on("2027-06-01"), "Nov 24, Feb  3"), "2026-11-24 2027-02-03");
}

#[test]
fn a_host_in_another_time_zone_may_have_the_next_date() {
    assert_eq!(dates(&on("2026-12-31"), "Dec 31, Jan  1"), "2026-12-31 2027-01-01");
    assert_eq!(dates(&on("2026-12-31"), "Jan  2"), "2026-01-02");
}

#[test]
fn the_year_is_the_nearest_to_the_other_inputs() {
    for (today, observed, days, expected) in [
        ("2031-07-01", "2026-11-24", "Nov 24, Dec  8", "2026-11-24 2026-12-08"),
        ("2031-07-01", "2026-12-31", "Dec 30, Jan  1", "2026-12-30 2027-01-01"),
        ("2031-07-01", "2027-01-01", "Dec 30, Jan  1", "2026-12-30 2027-01-01"),
        // The nearest date would be in the future.
        ("2027-01-02", "2027-01-01", "May  3", "2026-05-03"),
        // The clock of this host is behind.
        ("2020-05-05", "2026-11-24", "Nov 24", "2026-11-24"),
    ] {
        let calendar = on(today);
        calendar.observe(date(observed));
        calendar.observe(date("2019-04-01"));
        assert_eq!(dates(&calendar, days), expected, "on {today}");
    }
}

#[test]
fn no_line_is_later_than_the_collection() {
    let calendar = on("2031-07-01").collected_on(date("2027-01-02"));
    assert_eq!(dates(&calendar, "Mar  5, Dec 31, Jan  3"), "2026-03-05 2026-12-31 2027-01-03");
}

#[test]
fn a_given_year_is_that_of_the_first_line() {
    let calendar = Calendar::with_year(2019).collected_on(date("2027-01-02"));
    calendar.observe(date("2027-01-01"));
    assert_eq!(dates(&calendar, "Mar  5, Nov 24, Feb  3"), "2019-03-05 2019-11-24 2020-02-03");
    assert_eq!(dates(&calendar, "Dec 31, Jan  1, Dec 31, Jan  1"), "2019-12-31 2020-01-01 2019-12-31 2020-01-01");
}

#[test]
fn a_server_line_gives_its_year_to_the_lines_around_it() {
    for calendar in [on("2031-07-01"), Calendar::with_year(2026)] {
        assert_eq!(dates(&calendar, "Mar  5=2019-03-05, Nov 24"), "2019-03-05 2019-11-24");
        assert_eq!(dates(&calendar, "Dec 31, Jan  1, Jan  1=2019-01-01"), "2018-12-31 2019-01-01 2019-01-01");
        // The server logs UTC, and syslog the local time.
        assert_eq!(dates(&calendar, "Jan  1=2018-12-31, Jan  1"), "2019-01-01 2019-01-01");
    }
    // The logs of two hosts were concatenated.
    assert_eq!(dates(&on("2027-03-01"), "Feb 20=2027-02-20, Dec  1"), "2027-02-20 2026-12-01");
}

#[test]
fn february_29_is_in_a_leap_year_with_the_days_around_it() {
    let days = "Dec 31, Feb 28, Feb 29, Mar  1";
    assert_eq!(dates(&on("2027-07-01"), days), "2023-12-31 2024-02-28 2024-02-29 2024-03-01");
    assert_eq!(dates(&on("2028-02-27"), days), "2023-12-31 2024-02-28 2024-02-29 2024-03-01");
    assert_eq!(dates(&on("2028-03-01"), days), "2027-12-31 2028-02-28 2028-02-29 2028-03-01");
    assert_eq!(dates(&Calendar::with_year(2023), days), "2023-12-31 2024-02-28 2024-02-29 2024-03-01");
}

#[test]
fn february_29_keeps_its_place_if_the_earlier_lines_are_in_a_common_year() {
    let mut decoder = EnvelopeDecoder::new(on("2027-07-01"));
    assert_eq!(decode(&mut decoder, "Feb 28"), "2027-02-28");
    assert_eq!(decode(&mut decoder, "Feb 29, Feb 29, Mar  2"), "2027-03-01 2027-03-01 2027-03-02");
}

#[test]
fn a_growing_log_follows_the_clock_while_the_other_inputs_are_quiet() {
    let (started, elapsed_days) = (date("2026-12-30"), Arc::new(AtomicI64::new(0)));
    let clock_days = Arc::clone(&elapsed_days);
    let calendar = Calendar::with_clock(move || started + TimeDelta::days(clock_days.load(Ordering::Relaxed)));
    calendar.observe(started);
    let mut decoder = EnvelopeDecoder::new(calendar);
    for today in ["2026-12-30", "2027-01-01", "2027-11-24", "2028-02-28", "2028-02-29", "2028-03-01"] {
        elapsed_days.store((date(today) - started).num_days(), Ordering::Relaxed);
        assert_eq!(decode(&mut decoder, &date(today).format("%b %e").to_string()), today);
    }
}

#[test]
fn only_a_syslog_without_a_dated_server_line_lacks_its_year() {
    assert!(lacks_year(syslog("Dec 31, Jan  1").as_bytes()));
    assert!(!lacks_year(syslog("Dec 31, Jan  1=2027-01-01").as_bytes()));
    assert!(!lacks_year(b"2026-11-24  7:43:17 0 [Note] x\n"));
}
