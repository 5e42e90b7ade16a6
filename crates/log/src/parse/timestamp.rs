//! Parses the timestamps at the start (or end) of log lines into [`Timestamp`] values.
//!
//! Like nom parsers, these functions take the bytes at the timestamp and return the remaining input with the value.
//! They fail on another format or an invalid date. Dates are built directly from the digits instead of through a format
//! string, because a timestamp is parsed for every matched line. The rest of a line prefix is parsed by `line_prefix`.

use std::fmt;

use chrono::{NaiveDate, NaiveDateTime, NaiveTime, TimeDelta, Timelike};
use nom::Err::Error;
use nom::IResult;
use nom::bytes::complete::{tag, take_while1};

/// The result of a timestamp or line prefix parser: the remaining input and the value, or an error without details.
pub type PrefixResult<'a, O> = IResult<&'a [u8], O, ()>;

/// A point in time as one line prints it.
///
/// `2026-11-24  7:43:17` is server-local time without a zone; `2019-10-24T10:01:18.498862Z` is UTC (MySQL 5.7, `sql/log.cc`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Timestamp {
    /// Date and time exactly as printed.
    pub time: NaiveDateTime,
    /// The UTC offset in seconds, positive to the east. `None` if the line has no time zone (MariaDB, garbd,
    /// `mysqld_safe`, SST scripts).
    pub offset: Option<i32>,
}

impl Timestamp {
    /// Creates a timestamp without a time zone.
    #[must_use]
    pub const fn local(time: NaiveDateTime) -> Self {
        Self { time, offset: None }
    }

    /// Creates a UTC timestamp, as written by container runtimes and with `log_timestamps=UTC`.
    #[must_use]
    pub(crate) const fn utc(time: NaiveDateTime) -> Self {
        Self { time, offset: Some(0) }
    }

    /// Returns the time in UTC if the offset is known, otherwise the time as printed.
    ///
    /// `2023-03-12T21:35:05.8+02:00` yields 19:35:05.8; `2026-11-24 7:43:17` yields 07:43:17.
    #[must_use]
    #[inline(always)]
    pub fn utc_or_local(&self) -> NaiveDateTime {
        let Some(offset) = self.offset.filter(|offset| *offset != 0) else { return self.time };
        self.time.checked_sub_signed(TimeDelta::seconds(offset.into())).unwrap_or(self.time)
    }

    /// Writes the UTC offset as `Z` or `+02:00`, or nothing if it is unknown.
    pub fn write_zone(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.offset {
            None => Ok(()),
            Some(0) => f.write_str("Z"),
            Some(east) => {
                let sign = if east < 0 { '-' } else { '+' };
                let minutes = east.unsigned_abs() / 60;
                write!(f, "{sign}{:02}:{:02}", minutes / 60, minutes % 60)
            }
        }
    }

    /// Creates a UTC timestamp from Unix time, as journald and fluent-bit store it. Returns `None` if the value is out
    /// of range.
    #[must_use]
    pub(crate) fn from_unix(seconds: i64, nanos: u32) -> Option<Self> {
        let instant = chrono::DateTime::from_timestamp(seconds, nanos)?;
        Some(Self::utc(instant.naive_utc()))
    }
}

impl fmt::Display for Timestamp {
    /// Formats as `2026-11-24 07:43:17`, followed by the fraction and the UTC offset if the line has them.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.time)?;
        self.write_zone(f)
    }
}

/// Returns the whole seconds from `from` to `to`, negative if `to` is earlier. Times on the same day, the common case
/// for adjacent lines, skip the calendar arithmetic.
#[inline]
pub fn seconds_between(from: NaiveDateTime, to: NaiveDateTime) -> i64 {
    if from.date() == to.date() && from.nanosecond() == to.nanosecond() {
        i64::from(to.time().num_seconds_from_midnight()) - i64::from(from.time().num_seconds_from_midnight())
    } else {
        (to - from).num_seconds()
    }
}

/// Hour, minute, second and nanosecond, not yet validated.
type TimeOfDayParts = (u32, u32, u32, u32);

/// Parses an ISO 8601 timestamp: `2026-11-24 7:43:17`, `2019-10-24T10:01:18.498862Z`,
/// `2023-03-12T19:35:05.838493+02:00` or `2026-11-24 07:43:33.097`.
///
/// MariaDB pads the hour with a space (`%2d` in `sql/log.cc`) and other programs with a zero. Both are accepted, as is
/// an unpadded hour.
#[inline]
pub fn parse_iso(input: &[u8]) -> PrefixResult<'_, Timestamp> {
    let (rest, date) = dashed_date(input)?;
    let rest = match rest {
        [b'T', rest @ ..] => rest,
        [b' ', ..] => rest,
        _ => return Err(Error(())),
    };
    let (rest, time) = time_parts(skip_spaces(rest))?;
    let (rest, offset) = utc_offset(rest);
    build_timestamp(rest, date, time, offset)
}

/// Parses `261124 07:43:17` or `140514 9:12:13`, as printed by servers up to MariaDB 10.0, by `mysqld_safe`, and by the
/// crash handler of every version.
pub(crate) fn parse_compact(input: &[u8]) -> PrefixResult<'_, Timestamp> {
    let (rest, year) = two_digits(input)?;
    let (rest, month) = two_digits(rest)?;
    let (rest, day) = two_digits(rest)?;
    let (rest, _) = tag(&b" "[..])(rest)?;
    let (rest, time) = time_parts(skip_spaces(rest))?;
    build_timestamp(rest, (2000 + to_signed(year), month, day), time, None)
}

/// Parses `20261124 07:41:08.123`, which ends the lines of SST scripts (`wsrep_log` in `wsrep_sst_common.sh`).
pub(crate) fn parse_sst(input: &[u8]) -> PrefixResult<'_, Timestamp> {
    let (rest, year) = four_digits(input)?;
    let (rest, month) = two_digits(rest)?;
    let (rest, day) = two_digits(rest)?;
    let (rest, _) = tag(&b" "[..])(rest)?;
    let (rest, time) = time_parts(skip_spaces(rest))?;
    build_timestamp(rest, (to_signed(year), month, day), time, None)
}

/// Parses a timestamp whose date fields are divided by `separator`: `2023/04/16 13:39:37` (socat, rsync daemon) or
/// `2026.11.24 08:13:06` (stunnel).
pub(crate) fn parse_separated(input: &[u8], separator: u8) -> PrefixResult<'_, Timestamp> {
    let (rest, year) = four_digits(input)?;
    let (rest, month) = two_digits(expect_byte(rest, separator)?)?;
    let (rest, day) = two_digits(expect_byte(rest, separator)?)?;
    let (rest, time) = time_parts(skip_spaces(expect_byte(rest, b' ')?))?;
    build_timestamp(rest, (to_signed(year), month, day), time, None)
}

/// Parses `Nov 24 07:43:17` or `Nov 4 07:43:17.123456`, as printed by classic syslog and journalctl's short format.
/// These have no year, so the caller supplies it.
pub(crate) fn parse_syslog(input: &[u8], year: i32) -> PrefixResult<'_, Timestamp> {
    let (rest, month) = month_name(input)?;
    parse_after_month(rest, year, month)
}

/// Parses what follows the month in such a timestamp, beginning with a space.
pub(crate) fn parse_after_month(input: &[u8], year: i32, month: u32) -> PrefixResult<'_, Timestamp> {
    let (rest, day) = one_or_two_digits(skip_spaces(expect_byte(input, b' ')?))?;
    let (rest, time) = time_parts(skip_spaces(expect_byte(rest, b' ')?))?;
    build_timestamp(rest, (year, month, day), time, None)
}

/// Parses a time without a date, such as `07:43:17` or `06:15:22.73`.
pub(crate) fn parse_time_of_day(input: &[u8]) -> PrefixResult<'_, NaiveTime> {
    let (rest, (hour, minute, second, nano)) = time_parts(input)?;
    NaiveTime::from_hms_nano_opt(hour, minute, second, nano).map_or(Err(Error(())), |time| Ok((rest, time)))
}

#[inline(always)]
fn build_timestamp(
    rest: &[u8],
    (year, month, day): (i32, u32, u32),
    time: TimeOfDayParts,
    offset: Option<i32>,
) -> PrefixResult<'_, Timestamp> {
    let (hour, minute, second, nano) = time;
    // Clamp a leap second to second 59. chrono would represent it with more than 10^9 nanoseconds, but only the order
    // of log lines matters.
    let second = if second == 60 { 59 } else { second };
    NaiveDate::from_ymd_opt(year, month, day)
        .and_then(|date| date.and_hms_nano_opt(hour, minute, second, nano))
        .map_or(Err(Error(())), |time| Ok((rest, Timestamp { time, offset })))
}

#[inline(always)]
fn dashed_date(input: &[u8]) -> PrefixResult<'_, (i32, u32, u32)> {
    let (rest, year) = four_digits(input)?;
    let (rest, month) = two_digits(expect_byte(rest, b'-')?)?;
    let (rest, day) = two_digits(expect_byte(rest, b'-')?)?;
    Ok((rest, (to_signed(year), month, day)))
}

#[inline(always)]
fn time_parts(input: &[u8]) -> PrefixResult<'_, TimeOfDayParts> {
    let (rest, hour) = one_or_two_digits(input)?;
    let (rest, minute) = two_digits(expect_byte(rest, b':')?)?;
    let (rest, second) = two_digits(expect_byte(rest, b':')?)?;
    match rest {
        [b'.' | b',', digits @ ..] => {
            let (rest, nano) = fraction_nanos(digits)?;
            Ok((rest, (hour, minute, second, nano)))
        }
        _ => Ok((rest, (hour, minute, second, 0))),
    }
}

/// Parses the digits after the decimal point as nanoseconds. Digits past the ninth are dropped.
fn fraction_nanos(input: &[u8]) -> PrefixResult<'_, u32> {
    let (rest, digits) = take_while1(|byte: u8| byte.is_ascii_digit())(input)?;
    let nano = digits.iter().map(|byte| u32::from(byte - b'0')).chain(std::iter::repeat(0)).take(9);
    Ok((rest, nano.fold(0, |sum, digit| sum * 10 + digit)))
}

/// Parses an optional UTC offset (`Z`, `+02:00`, `-0600`, `+00`) in seconds. Without one, returns the input unchanged
/// and `None`.
#[inline(always)]
fn utc_offset(input: &[u8]) -> (&[u8], Option<i32>) {
    let (sign, rest) = match input {
        [b'Z', rest @ ..] => return (rest, Some(0)),
        [b'+', rest @ ..] => (1, rest),
        [b'-', rest @ ..] => (-1, rest),
        _ => return (input, None),
    };
    let Ok((rest, hours)) = two_digits(rest) else {
        return (input, None);
    };
    let (rest, minutes) = match rest {
        [b':', more @ ..] => two_digits(more).unwrap_or((rest, 0)),
        _ => two_digits(rest).unwrap_or((rest, 0)),
    };
    (rest, Some(sign * (to_signed(hours) * 3600 + to_signed(minutes) * 60)))
}

fn month_name(input: &[u8]) -> PrefixResult<'_, u32> {
    const NAMES: [&[u8; 3]; 12] =
        [b"Jan", b"Feb", b"Mar", b"Apr", b"May", b"Jun", b"Jul", b"Aug", b"Sep", b"Oct", b"Nov", b"Dec"];
    let Some((name, rest)) = input.split_first_chunk::<3>() else {
        return Err(Error(()));
    };
    (1..)
        .zip(NAMES)
        .find(|(_, abbreviation)| *abbreviation == name)
        .map_or(Err(Error(())), |(month, _)| Ok((rest, month)))
}

#[inline(always)]
fn skip_spaces(mut input: &[u8]) -> &[u8] {
    while let [b' ', rest @ ..] = input {
        input = rest;
    }
    input
}

#[inline(always)]
fn expect_byte(input: &[u8], expected: u8) -> Result<&[u8], nom::Err<()>> {
    match input {
        [first, rest @ ..] if *first == expected => Ok(rest),
        _ => Err(Error(())),
    }
}

#[inline(always)]
const fn digit(byte: u8) -> Option<u32> {
    let value = byte.wrapping_sub(b'0');
    if value < 10 { Some(value as u32) } else { None }
}

#[inline(always)]
fn two_digits(input: &[u8]) -> PrefixResult<'_, u32> {
    let [tens, ones, rest @ ..] = input else {
        return Err(Error(()));
    };
    let (Some(tens), Some(ones)) = (digit(*tens), digit(*ones)) else {
        return Err(Error(()));
    };
    Ok((rest, tens * 10 + ones))
}

#[inline(always)]
fn four_digits(input: &[u8]) -> PrefixResult<'_, u32> {
    let (rest, century) = two_digits(input)?;
    let (rest, year) = two_digits(rest)?;
    Ok((rest, century * 100 + year))
}

#[inline(always)]
fn one_or_two_digits(input: &[u8]) -> PrefixResult<'_, u32> {
    match input {
        [_, second, ..] if second.is_ascii_digit() => two_digits(input),
        [first, rest @ ..] => digit(*first).map_or(Err(Error(())), |value| Ok((rest, value))),
        [] => Err(Error(())),
    }
}

/// Converts a number of at most four digits, which always fits.
#[inline(always)]
const fn to_signed(value: u32) -> i32 {
    value.cast_signed()
}

/// The digits of a date and of a time of day, which compare like the times that they show.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SortableTime(u64, u64);

impl SortableTime {
    /// Reads the `2026-11-24  7:43:17` at the start of a line. This runs for every line, so it does not validate the digits.
    #[inline]
    pub(crate) fn of_line(line: &[u8]) -> Option<Self> {
        /// Maps each digit to its value, and the space before a one-digit hour to 0.
        const DIGIT_VALUES: u64 = 0x0f0f_0f0f_0f0f_0f0f;
        let [b'0'..=b'9', _, _, _, b'-', _, _, b'-', _, _, _, _, _, b':', _, _, b':', ..] = line else { return None };
        let digits = |offset: usize| Some(u64::from_be_bytes(*line[offset..].first_chunk()?) & DIGIT_VALUES);
        Some(Self(digits(2)?, digits(11)?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn format_result(parsed: PrefixResult<'_, Timestamp>) -> String {
        parsed.map_or_else(|_| "none".into(), |(_, timestamp)| timestamp.to_string())
    }

    #[test]
    fn iso_formats_of_all_servers_are_parsed() {
        for (line, expected) in [
            ("2026-11-24  7:43:17 0 [Note]", "2026-11-24 07:43:17"),
            ("2026-11-24 7:43:17 0 [Note]", "2026-11-24 07:43:17"),
            ("2019-10-24T10:01:18.498862Z 0", "2019-10-24 10:01:18.498862Z"),
            ("2023-03-12T19:35:05.838493+02:00 0", "2023-03-12 19:35:05.838493+02:00"),
            ("2023-05-29T07:16:33.687981-06:30 2", "2023-05-29 07:16:33.687981-06:30"),
            ("2026-11-24T07:43:17+0100 host", "2026-11-24 07:43:17+01:00"),
            ("2023-05-01 09:12:13+00:00 [Note]", "2023-05-01 09:12:13Z"),
            ("2023-05-01T09:12:13.1Z stderr", "2023-05-01 09:12:13.100Z"),
            ("2023-05-01T09:12:13.123456789123Z", "2023-05-01 09:12:13.123456789Z"),
            ("2016-12-31T23:59:60Z", "2016-12-31 23:59:59Z"),
            ("2026-02-30 07:43:17", "none"),
            ("2026-11-24 25:43:17", "none"),
            ("2026-11-24_07:43:17", "none"),
            ("2026-11-24", "none"),
            ("", "none"),
        ] {
            assert_eq!(format_result(parse_iso(line.as_bytes())), expected, "{line}");
        }
    }

    #[test]
    fn non_iso_formats_are_parsed() {
        assert_eq!(format_result(parse_compact(b"140514  9:12:13 [Note]")), "2014-05-14 09:12:13");
        assert_eq!(format_result(parse_compact(b"261124 07:43:17 mysqld_safe")), "2026-11-24 07:43:17");
        assert_eq!(format_result(parse_compact(b"261324 07:43:17 mysqld_safe")), "none");
        assert_eq!(format_result(parse_sst(b"20261124 07:41:08.123)")), "2026-11-24 07:41:08.123");
        assert_eq!(format_result(parse_separated(b"2023/04/16 13:39:37 socat", b'/')), "2023-04-16 13:39:37");
        assert_eq!(format_result(parse_separated(b"2026.11.24 08:13:06 LOG4", b'.')), "2026-11-24 08:13:06");
        assert_eq!(format_result(parse_syslog(b"Feb 29 07:43:17 host", 2024)), "2024-02-29 07:43:17");
        assert_eq!(format_result(parse_syslog(b"Sep  3 06:52:49 host", 2020)), "2020-09-03 06:52:49");
        assert_eq!(format_result(parse_syslog(b"Foo  3 06:52:49 host", 2020)), "none");
    }

    #[test]
    fn time_with_offset_is_converted_to_utc() {
        let converted =
            |line: &'static [u8]| parse_iso(line).map(|(_, timestamp)| timestamp.utc_or_local().to_string());
        assert_eq!(converted(b"2023-03-12T21:35:05+02:00").as_deref(), Ok("2023-03-12 19:35:05"));
        assert_eq!(converted(b"2023-03-12 21:35:05").as_deref(), Ok("2023-03-12 21:35:05"));
    }
}
