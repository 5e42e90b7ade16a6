//! Parses and formats durations such as `90s`, `5m`, `3h` and `2d`.

/// A duration that is malformed, negative or too large.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{text}' is not a duration; use a value such as 90s, 5m, 3h or 2d")]
pub struct ParseDurationError {
    /// The rejected text, without surrounding whitespace.
    pub text: String,
}

/// Parses a duration such as `90s`, `5m`, `1h30m` or `2 days` into seconds. A number without a unit is in seconds.
///
/// # Errors
/// The text is malformed, negative, too large or no whole number of seconds. The message lists the accepted forms.
pub fn parse_seconds(text: &str) -> Result<i64, ParseDurationError> {
    let text = text.trim();
    let with_units = || humantime::parse_duration(text).ok().filter(|duration| duration.subsec_nanos() == 0);
    let seconds = text.parse().ok().or_else(|| Some(with_units()?.as_secs()));
    seconds.and_then(|seconds| i64::try_from(seconds).ok()).ok_or_else(|| ParseDurationError { text: text.to_owned() })
}

/// Formats seconds as `14 s`, `3 min` or `5 h`, rounding down. Negative values become `0 s`.
pub fn format_seconds(seconds: i64) -> String {
    match seconds {
        ..120 => format!("{} s", seconds.max(0)),
        120..7_200 => format!("{} min", seconds / 60),
        _ => format!("{} h", seconds / 3_600),
    }
}

#[cfg(test)]
mod tests {
    use super::parse_seconds;

    #[test]
    fn units_are_converted_to_seconds() {
        assert_eq!(parse_seconds("90s"), Ok(90));
        assert_eq!(parse_seconds("5m"), Ok(300));
        assert_eq!(parse_seconds("3h"), Ok(10_800));
        assert_eq!(parse_seconds("2d"), Ok(172_800));
        assert_eq!(parse_seconds("1h30m"), Ok(5_400));
        assert_eq!(parse_seconds("7"), Ok(7));
        assert_eq!(parse_seconds("2 hours"), Ok(7_200));
    }

    #[test]
    fn invalid_durations_are_rejected() {
        assert!(parse_seconds("soon").is_err());
        assert!(parse_seconds("500ms").is_err());
        assert!(parse_seconds("-3h").is_err());
        assert!(parse_seconds("9999999999999999d").is_err());
    }
}
