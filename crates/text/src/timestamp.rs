//! The timestamp type used in documents, with its JSON form and all of its display formats.

use std::borrow::Cow;
use std::fmt;

use chrono::{NaiveDate, NaiveDateTime, Timelike};
use galera_rca_log::parse::timestamp::Timestamp;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A time as printed in a log, or a cluster time (adjusted for clock skew, without a zone). Values are ordered by
/// wall-clock time, not by instant.
///
/// Serialized as ISO 8601, with the fraction and zone if known: `2026-11-24T07:43:17.120+02:00`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReportTimestamp(Timestamp);

impl ReportTimestamp {
    /// Parses the ISO 8601 form that `Display` writes. Returns `None` for any other text.
    pub fn parse(text: &str) -> Option<Self> {
        let (_, clock) = text.split_once('T')?;
        let zone = clock.trim_start_matches(|letter| !matches!(letter, 'Z' | '+' | '-'));
        // The offset is parsed by hand because a corrupt log can yield one that is out of range for date libraries.
        let parse_offset = |span: &str| {
            let (hours, minutes) = span.split_once(':')?;
            Some(i32::from(hours.parse::<u8>().ok()?) * 3600 + i32::from(minutes.parse::<u8>().ok()?) * 60)
        };
        let offset = match zone.split_at_checked(1) {
            None => None,
            Some(("Z", "")) => Some(0),
            Some(("+", span)) => Some(parse_offset(span)?),
            Some(("-", span)) => Some(-parse_offset(span)?),
            Some(_) => return None,
        };
        Some(Self(Timestamp { time: text.strip_suffix(zone)?.parse().ok()?, offset }))
    }

    /// Returns the time in UTC if the zone is known, and the wall-clock time otherwise.
    pub fn instant(self) -> NaiveDateTime {
        self.0.utc_or_local()
    }

    /// Returns the offset in seconds east of UTC, or `None` if the zone is unknown.
    pub fn offset(self) -> Option<i32> {
        self.0.offset
    }

    /// Returns the wall-clock time without the fraction of a second and the zone.
    pub fn truncated_to_second(self) -> NaiveDateTime {
        self.0.time.with_nanosecond(0).unwrap_or(self.0.time)
    }

    /// Returns the date in the timestamp's own zone.
    pub fn date(self) -> NaiveDate {
        self.0.time.date()
    }

    /// Formats the time of day, as in `07:43:17`.
    pub fn format_time(self) -> String {
        self.0.time.format("%H:%M:%S").to_string()
    }

    /// Formats the date and time for people, as in `2026-11-24 07:43:17`.
    pub fn format_date_time(self) -> String {
        format!("{} {}", self.date(), self.format_time())
    }

    /// Formats the date and the time without its seconds, as in `2026-11-24 07:52`.
    pub fn format_date_minute(self) -> String {
        let text = self.format_date_time();
        text.rsplit_once(':').map_or(&*text, |(minute, _)| minute).to_owned()
    }

    /// Formats the timestamp as the end of a range that starts at `first`, omitting the date if it is the same.
    pub fn format_relative_to(self, first: Self) -> String {
        if self.date() == first.date() { self.format_time() } else { self.format_date_time() }
    }

    /// Formats the range from this timestamp to `last` without repeating the date. Formats a single time if `last` is
    /// `None` or falls in the same second.
    pub fn format_range(self, last: Option<Self>) -> String {
        match last.filter(|last| last.truncated_to_second() != self.truncated_to_second()) {
            Some(last) => format!("{} to {}", self.format_date_time(), last.format_relative_to(self)),
            None => self.format_date_time(),
        }
    }

    /// Formats `timestamp` as ISO 8601, or returns `fallback` if it is `None`.
    pub fn format_or(timestamp: Option<Self>, fallback: &str) -> String {
        timestamp.map_or_else(|| fallback.to_owned(), |timestamp| timestamp.to_string())
    }
}

impl From<Timestamp> for ReportTimestamp {
    fn from(timestamp: Timestamp) -> Self {
        Self(timestamp)
    }
}

impl From<NaiveDateTime> for ReportTimestamp {
    fn from(time: NaiveDateTime) -> Self {
        Self(Timestamp::local(time))
    }
}

impl fmt::Display for ReportTimestamp {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}T{}", self.date(), self.0.time.time())?;
        self.0.write_zone(out)
    }
}

impl Serialize for ReportTimestamp {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for ReportTimestamp {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        Self::parse(&text).ok_or_else(|| serde::de::Error::custom(format_args!("'{text}' is no time")))
    }
}

impl JsonSchema for ReportTimestamp {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Moment".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        String::json_schema(generator)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_round_trip_preserves_timestamp() {
        for time in ["2026-11-24T07:43:17", "0000-01-01T00:00:00.120", "+56789-01-01T23:59:60.000000001"] {
            for zone in ["", "Z", "+02:00", "-00:30", "+100:39"] {
                let json = format!("\"{time}{zone}\"");
                let timestamp: ReportTimestamp = serde_json::from_str(&json).expect("a time");
                assert_eq!(serde_json::to_string(&timestamp).expect("JSON"), json);
            }
        }
    }

    #[test]
    fn malformed_timestamp_is_rejected() {
        for text in ["", "T", "SST-é", "2026-11-24T07:43:17Z node1", "2026-11-24T07:43:17+02:00 node1"] {
            assert_eq!(ReportTimestamp::parse(text), None, "{text}");
        }
    }
}
