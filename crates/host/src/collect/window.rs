//! Fetches only the recent part of a large log from a node, together with the context that its analysis needs.
//!
//! `grep` on the node finds the first line of the window and the markers of [`galera_rca_log::context`]. Each omitted
//! line becomes an empty line, which costs almost nothing once compressed, so that cited line numbers are also valid in
//! the node's own file.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Seek, Write};

use chrono::{DateTime, NaiveDate, TimeDelta, Utc};
use galera_rca_log::context::ContextSearch;

use super::shell::read_text;

/// A log is fetched completely unless at least this much of it precedes the window.
pub(super) const MIN_OMITTED_BYTES: u64 = 4 << 20;

/// The time zone of a log is unknown. No zone is further behind UTC than this.
const MAX_ZONE_OFFSET: TimeDelta = TimeDelta::hours(12);

/// The length of `2026-11-24 07:43:17`.
const TIMESTAMP_BYTES: usize = 19;

/// Number of the latest lines that are fetched from a journal or a container whose server has logged less than that since
/// `--since`. They cover about twenty starts.
pub(super) const LAST_RUN_LINES: usize = 5_000;

/// Returns whether `recent`, the output of a server since `--since`, may lack the end of its last run as a member, and
/// the latest [`LAST_RUN_LINES`] lines would show more.
pub(super) fn lacks_last_run(mut recent: &File) -> io::Result<bool> {
    recent.rewind()?;
    let (mut count, mut has_served) = (0, false);
    for line in BufReader::new(recent).split(b'\n').take(LAST_RUN_LINES) {
        has_served |= String::from_utf8_lossy(&line?).contains(" -> SYNCED (");
        count += 1;
    }
    recent.rewind()?;
    Ok(count < LAST_RUN_LINES && !has_served)
}

/// Runs commands on the node in one batch, and returns the output of each that succeeds.
pub(super) type RunCommands<'a> = dyn FnMut(&[Vec<&str>]) -> io::Result<Vec<Option<File>>> + 'a;

/// A copy of a log in which most lines before the window are empty.
pub(super) struct PartialLog {
    pub(super) file: File,
    /// The number of the line from which on the copy is complete.
    pub(super) first_line: u64,
}

/// Fetches the log at `path`, which has `size` bytes, from the day of `since` on.
///
/// Returns `None` if that saves little or takes more than `max_bytes`, if no line starts with a date in the window, as
/// in a compressed log, or if a command fails.
pub(super) fn fetch_since(
    run: &mut RunCommands<'_>,
    path: &str,
    size: u64,
    since: DateTime<Utc>,
    max_bytes: u64,
) -> io::Result<Option<PartialLog>> {
    let pattern = dates_from((since - MAX_ZONE_OFFSET).date_naive());
    let Some(found) =
        run(&[vec!["grep", "-a", "-n", "-b", "-o", "-m", "1", "-E", "-e", &pattern, path]])?.pop().flatten()
    else {
        return Ok(None);
    };
    let found = read_text(&found);
    let mut numbers = found.split(':').map(|number| number.parse::<u64>().ok());
    let (Some(Some(first_line)), Some(Some(offset))) = (numbers.next(), numbers.next()) else { return Ok(None) };
    // The numbers come from the node, and determine how much is written here.
    if !(MIN_OMITTED_BYTES..size).contains(&offset) || size - offset > max_bytes || first_line > offset.min(max_bytes) {
        return Ok(None);
    }
    let Some(context) = fetch_context(run, path, &pattern, first_line)? else { return Ok(None) };
    let Some(mut window) = run(&[vec!["tail", "-c", &format!("+{}", offset + 1), path]])?.pop().flatten() else {
        return Ok(None);
    };
    let mut out = BufWriter::new(tempfile::tempfile()?);
    for number in 1..first_line {
        out.write_all(context.get(&number).map_or(&[][..], Vec::as_slice))?;
        out.write_all(b"\n")?;
    }
    window.rewind()?;
    io::copy(&mut window, &mut out)?;
    Ok(Some(PartialLog { file: out.into_inner()?, first_line }))
}

/// Returns the lines before `first_line` that are at the start of the log, around the last occurrence of a marker or
/// directly before the first match of `window_pattern`, by line number. Returns `None` if a command fails.
fn fetch_context(
    run: &mut RunCommands<'_>,
    path: &str,
    window_pattern: &str,
    first_line: u64,
) -> io::Result<Option<BTreeMap<u64, Vec<u8>>>> {
    let mut search = ContextSearch::default();
    // With `-o`, the output ends at the marker. The rest of an SST command line may contain a password.
    let patterns: Vec<String> = search.missing_markers().iter().map(|marker| format!("^[0-9].*{marker}")).collect();
    let mut argv = vec!["grep", "-a", "-n", "-o"];
    argv.extend(patterns.iter().flat_map(|pattern| ["-e", pattern.as_str()]));
    argv.push(path);
    let mut markers = BTreeMap::new();
    // `grep` also fails if the log has no marker.
    if let Some(output) = run(&[argv])?.pop().flatten() {
        add_numbered_lines(output, first_line, &mut markers)?;
    }
    let mut anchors = vec!["^".to_owned(), window_pattern.to_owned()];
    for line in markers.values().rev().filter(|line| search.search(line)) {
        let timestamp = line.get(..TIMESTAMP_BYTES).unwrap_or_default();
        if timestamp.iter().all(|byte| byte.is_ascii_digit() || b"-:T ".contains(byte)) {
            anchors.push(format!("^{}", String::from_utf8_lossy(timestamp)));
        }
    }
    anchors.dedup();
    let mut lines = BTreeMap::new();
    let around = |anchor| vec!["grep", "-a", "-n", "-m", "1", "-B", "500", "-A", "1500", "-E", "-e", anchor, path];
    for output in run(&Vec::from_iter(anchors.iter().map(String::as_str).map(around)))? {
        let Some(output) = output else { return Ok(None) };
        add_numbered_lines(output, first_line, &mut lines)?;
    }
    Ok(Some(lines))
}

/// Adds the lines before line number `end` in the output of `grep -n` to `lines`.
fn add_numbered_lines(mut output: File, end: u64, lines: &mut BTreeMap<u64, Vec<u8>>) -> io::Result<()> {
    /// Limits the memory that the output of a node can take.
    const MAX_BYTES: u64 = 8 << 20;
    // The latest lines matter most.
    let length = output.metadata()?.len();
    output.seek(io::SeekFrom::Start(length.saturating_sub(MAX_BYTES)))?;
    let incomplete_lines = usize::from(length > MAX_BYTES);
    for line in BufReader::new(output.take(MAX_BYTES)).split(b'\n').skip(incomplete_lines) {
        let line = line?;
        let digits = line.iter().take_while(|byte| byte.is_ascii_digit()).count();
        if let Ok(number) = String::from_utf8_lossy(&line[..digits]).parse::<u64>()
            && number < end
        {
            lines.insert(number, line.get(digits + 1..).unwrap_or_default().to_vec());
        }
    }
    Ok(())
}

/// Returns an extended regular expression for the lines that start with `first` or a later date of the same century.
fn dates_from(first: NaiveDate) -> String {
    let date = first.format("%Y-%m-%d").to_string();
    let mut alternatives = vec![date.clone()];
    for (offset, character) in date.char_indices().skip(2) {
        if let Some(digit) = character.to_digit(10).filter(|digit| *digit < 9) {
            let any_rest = date[offset + 1..].replace(|character: char| character.is_ascii_digit(), ".");
            alternatives.push(format!("{}[{}-9]{any_rest}", &date[..offset], digit + 1));
        }
    }
    format!("^({})", alternatives.join("|"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pattern_matches_exactly_the_later_dates() {
        let days = || NaiveDate::from_ymd_opt(2028, 12, 1).expect("a date").iter_days();
        for first in days().step_by(19).take(40) {
            let pattern = regex::Regex::new(&dates_from(first)).expect("a valid regex");
            for day in days().take(800) {
                assert_eq!(pattern.is_match(&format!("{day}  7:00:00")), day >= first, "{day} from {first}");
            }
        }
    }
}
