//! Parses log file names into base name, rotation number and date, and recognizes the names of backup logs.
//!
//! This module never reads a file. Callers rely on names only where the content is inconclusive.

use std::cmp::Reverse;

/// The argument that selects standard input.
pub const STDIN: &str = "-";

/// Extensions of compressed files. Unsupported formats are included so that they get a clear error message.
const COMPRESSION_EXTENSIONS: &[&str] = &[".gz", ".zst", ".zstd", ".xz", ".bz2", ".lz4"];

/// Extensions of text logs.
const LOG_EXTENSIONS: &[&str] = &[".log", ".err", ".txt", ".out", ".json"];

/// Names that describe the kind of log but do not identify a node.
const GENERIC_NAMES: &[&str] =
    &["error", "mysqld", "mariadbd", "mariadb", "mysql", "syslog", "messages", "err", "galera", "current"];

/// Additional directory names that do not identify a node.
const GENERIC_DIR_NAMES: &[&str] =
    &["log", "logs", "var", "lib", "tmp", "data", "datadir", "opt", "srv", "home", "root"];

/// The physical backup tools whose logs the SST scripts keep, as in `mariabackup.prepare.log`.
const BACKUP_TOOLS: &[&str] = &["mariabackup", "innobackup", "xtrabackup"];
const BACKUP_PHASES: &[&str] = &["backup", "prepare", "move", "decompress"];

/// Returns whether a name such as `error` or `mysql` is too generic to identify a node. Case is ignored.
pub fn is_generic(word: &str) -> bool {
    let word = word.to_ascii_lowercase();
    GENERIC_NAMES.contains(&word.as_str())
}

/// Like [`is_generic`], but also accepts common directory names such as `log` and `var`.
pub fn is_generic_dir(word: &str) -> bool {
    is_generic(word) || GENERIC_DIR_NAMES.contains(&word.to_ascii_lowercase().as_str())
}

/// The components of a log file's name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct LogName {
    /// The name without rotation and compression suffixes, such as `error.log`. All rotated files of a log share it.
    pub base: String,
    /// The rotation number, or 0 if there is none. A higher number means an older file.
    pub number: u32,
    /// The digits of the date suffix. A smaller value means an older file.
    pub date: Option<String>,
}

impl LogName {
    /// Parses a file name. For example, `error.log-20241124.gz` has the base `error.log` and the date `20241124`.
    ///
    /// A trailing number is a rotation number only after a log's name, so `192.168.1.11` has none.
    pub fn parse(file_name: &str) -> Self {
        let mut base = without_compression(file_name);
        if let Some(base) = current_name_for_previous(base) {
            return Self { base, number: 1, date: None };
        }
        let (mut number, mut date) = (0, None);
        loop {
            if let Some((rest, digits)) = split_date(base).filter(|_| date.is_none()) {
                (base, date) = (rest, Some(digits));
            } else if let Some((rest, rotation)) = split_number(base).filter(|_| number == 0) {
                (base, number) = (rest, rotation);
            } else {
                break;
            }
        }
        let base = match split_infix_date(base).filter(|_| date.is_none()) {
            Some((rest, digits)) => {
                date = Some(digits);
                rest
            }
            None => base.to_owned(),
        };
        Self { base, number, date }
    }

    /// Reinterprets `error.1.log` as rotation 1 of `error.log`. The caller must check that `error.log` exists, because
    /// `node.1.log` and `node.2.log` on their own are logs of two nodes.
    pub fn as_infix_rotation(&self) -> Option<Self> {
        let (stem, extension) = split_log_extension(&self.base)?;
        let (rest, digits) = stem.rsplit_once('.')?;
        let number = parse_rotation_number(digits).filter(|number| *number > 0)?;
        let base = format!("{rest}{extension}");
        (self.number == 0 && !rest.is_empty()).then(|| Self { base, number, date: self.date.clone() })
    }

    /// Returns a key that sorts oldest first: by descending rotation number, then by date, with the unrotated file
    /// last.
    pub fn age_key(&self) -> (Reverse<u32>, bool, Option<&str>) {
        (Reverse(self.number), self.date.is_none(), self.date.as_deref())
    }

    /// Returns the base name without its log extension, such as `node1` for `node1.log`.
    pub fn stem(&self) -> &str {
        split_log_extension(&self.base).map_or(&self.base, |(stem, _)| stem)
    }

    /// Splits the name of a backup tool's log into the node (`node3`, possibly empty) and the tool with its phase
    /// (`mariabackup.backup`). Returns `None` for other names.
    pub fn split_backup_name(&self) -> Option<(&str, &str)> {
        let stem = self.stem();
        let (rest, phase) = stem.rsplit_once('.')?;
        let (node, tool) = rest.rsplit_once('.').unwrap_or(("", rest));
        let is_backup_log = BACKUP_TOOLS.contains(&tool) && BACKUP_PHASES.contains(&phase);
        is_backup_log.then(|| (node, &stem[stem.len() - tool.len() - 1 - phase.len()..]))
    }
}

/// Returns whether a file name, such as `previous.log`, is that of the log of a container's previous run.
pub fn is_of_previous_container(file_name: &str) -> bool {
    current_name_for_previous(without_compression(file_name)).is_some()
}

/// Maps the log of a container's previous run to the name of its current log: `previous.log` to `current.log`, and
/// `db-previous.log` to `db.log`. Returns `None` for other names.
fn current_name_for_previous(name: &str) -> Option<String> {
    let (stem, extension) = split_log_extension(name)?;
    let rest = stem.strip_suffix("previous")?;
    Some(format!("{}{extension}", if rest.is_empty() { "current" } else { rest.strip_suffix(['-', '_', '.'])? }))
}

/// Removes a compression extension, turning `error.log.1.gz` into `error.log.1`.
pub fn without_compression(name: &str) -> &str {
    without_extension(name, COMPRESSION_EXTENSIONS)
}

fn without_extension<'a>(name: &'a str, extensions: &[&str]) -> &'a str {
    extensions.iter().find_map(|ending| strip_suffix_ignore_case(name, ending)).unwrap_or(name)
}

/// Removes `suffix`, ignoring ASCII case. Returns `None` if it does not match or if nothing would remain.
pub fn strip_suffix_ignore_case<'a>(name: &'a str, suffix: &str) -> Option<&'a str> {
    let (rest, tail) = name.split_at_checked(name.len().checked_sub(suffix.len())?)?;
    (!rest.is_empty() && tail.eq_ignore_ascii_case(suffix)).then_some(rest)
}

fn split_log_extension(name: &str) -> Option<(&str, &str)> {
    let stem = LOG_EXTENSIONS.iter().find_map(|ending| strip_suffix_ignore_case(name, ending))?;
    Some((stem, &name[stem.len()..]))
}

fn is_log_name(name: &str) -> bool {
    is_generic(name) || split_log_extension(name).is_some()
}

fn parse_rotation_number(digits: &str) -> Option<u32> {
    let is_short_number = (1..=4).contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit());
    if is_short_number { digits.parse().ok() } else { None }
}

/// Splits `error.log.2` into `error.log` and 2. `error.log.old` and `error.log-old` count as rotation 1.
fn split_number(name: &str) -> Option<(&str, u32)> {
    let old = strip_suffix_ignore_case(name, ".old").or_else(|| strip_suffix_ignore_case(name, "-old"));
    let parts = if let Some(rest) = old {
        (rest, 1)
    } else {
        let (rest, digits) = name.rsplit_once('.')?;
        (rest, parse_rotation_number(digits)?)
    };
    // A date may precede the number, as in `error.log-20241124.1`.
    let is_log = is_log_name(parts.0) || split_date(parts.0).is_some_and(|(rest, _)| is_log_name(rest));
    is_log.then_some(parts)
}

/// Splits `error.log-20241124` into `error.log` and the digits of the date. The longest valid date suffix wins.
fn split_date(name: &str) -> Option<(&str, String)> {
    let tail_length = name.bytes().rev().take_while(|byte| byte.is_ascii_digit() || b"-_.:T".contains(byte)).count();
    let tail_start = name.len() - tail_length;
    name.char_indices()
        .filter(|(at, character)| *at >= tail_start.max(1) && "-_.".contains(*character))
        .find_map(|(at, _)| Some((&name[..at], date_digits(&name[at + 1..])?)))
}

/// Splits `error-20241124.log` into `error.log` and the digits of the date.
fn split_infix_date(name: &str) -> Option<(String, String)> {
    let (stem, extension) = split_log_extension(name)?;
    let (rest, digits) = split_date(stem)?;
    Some((format!("{rest}{extension}"), digits))
}

/// Returns the digits of `text` if it is a calendar date, with or without a time, or a Unix timestamp in seconds.
fn date_digits(text: &str) -> Option<String> {
    if !text.starts_with(|first: char| first.is_ascii_digit()) {
        return None;
    }
    let digits: String = text.chars().filter(char::is_ascii_digit).collect();
    let number = |range: std::ops::Range<usize>| digits.get(range)?.parse::<u32>().ok();
    let is_valid_date = number(0..4).is_some_and(|year| (1990..2100).contains(&year))
        && number(4..6).is_some_and(|month| (1..=12).contains(&month))
        && number(6..8).is_some_and(|day| (1..=31).contains(&day));
    let is_calendar_date = is_valid_date && matches!(digits.len(), 8 | 10 | 12 | 14 | 17 | 18 | 20 | 23);
    let is_unix_time = digits.len() == 10 && digits.starts_with('1') && digits.len() == text.len();
    (is_calendar_date || is_unix_time).then_some(digits)
}

/// Returns the rotation number in a file's name, such as 2 for `error.log.2.gz`, or 0 if there is none.
#[must_use]
pub fn rotation_number(path: &std::path::Path) -> u32 {
    path.file_name().map_or(0, |name| LogName::parse(&name.to_string_lossy()).number)
}

#[cfg(test)]
mod tests;
