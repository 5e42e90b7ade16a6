//! Tells the calendar what the inputs show about the date before they are decoded, so that the year of a syslog
//! timestamp does not depend on the order in which they are read.

use std::path::Path;

use chrono::NaiveDate;
use galera_rca_input::{LogSource, NodeDir, is_stream, read_head_and_tail, read_small_file};
use galera_rca_log::decode::{DecodeOptions, latest_date};
use galera_rca_node::clock::parse_collection_time;
use galera_rca_node::kind::SNIFF_BYTES;
use galera_rca_node::layout::FileKind;

/// Returns the decoding options for each of the `sources`. `has_yearless_file` says whether the start of a file has
/// shown that it depends on the other inputs for its year.
pub(crate) fn options_by_source(
    sources: &[LogSource],
    directories: &[NodeDir],
    options: &DecodeOptions,
    has_yearless_file: bool,
) -> Vec<DecodeOptions> {
    let mut by_source = vec![options.clone(); sources.len()];
    let files = || sources.iter().flat_map(|source| &source.files);
    // A pipe cannot be examined in advance, so it may lack the year too.
    if !options.calendar.uses_other_inputs() || !(has_yearless_file || files().any(|path| is_stream(path))) {
        return by_source;
    }
    for directory in directories {
        let Some(day) = collection_day(directory) else { continue };
        options.calendar.observe(day);
        for (source, own) in sources.iter().zip(&mut by_source) {
            if directory.files.iter().any(|(path, _)| source.files.contains(path)) {
                own.calendar = options.calendar.collected_on(day);
            }
        }
    }
    if by_source.iter().any(|own| own.calendar.uses_other_inputs()) {
        for date in sources.iter().flat_map(LogSource::newest_files).filter_map(|path| last_date_in_file(path)) {
            options.calendar.observe(date);
        }
    }
    by_source
}

/// Returns the latest date that a log file states with its year, at its end or, if it is newest first, at its start.
/// Returns `None` for a pipe, and for a file that cannot be read.
pub fn last_date_in_file(path: &Path) -> Option<NaiveDate> {
    if is_stream(path) {
        return None;
    }
    let (head, tail) = read_head_and_tail(path, SNIFF_BYTES).ok()?;
    latest_date(&head).max(latest_date(&tail))
}

/// Returns the day on which `collect` or `sos report` saved a node's directory.
fn collection_day(directory: &NodeDir) -> Option<NaiveDate> {
    directory.date_in_name().or_else(|| {
        let (path, _) = directory.files.iter().find(|(_, kind)| *kind == FileKind::Clock)?;
        let clock = read_small_file(path).ok()?;
        Some(parse_collection_time(&String::from_utf8_lossy(&clock))?.date_naive())
    })
}
