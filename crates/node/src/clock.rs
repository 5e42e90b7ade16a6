//! Parses the output of `date` that `collect` saves for each node.

use chrono::{DateTime, FixedOffset};

/// Returns the host's time in the text of the clock file, or `None` if it has none.
pub fn parse_collection_time(clock: &str) -> Option<DateTime<FixedOffset>> {
    clock.lines().find_map(|line| DateTime::parse_from_str(line, "%Y-%m-%dT%H:%M:%S%z").ok())
}
