//! Reads the input files again to get what a ticket needs beyond the analysis: checksums, excerpts and the values to
//! redact.

mod crash;
mod excerpt;
pub(crate) mod settings;

use std::io::{BufRead, BufReader, Read};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use galera_rca_document::printable::printable;
use galera_rca_document::{Document, PEM_FORMAT};
use galera_rca_input::{NumberedLine, checksum, is_stream, open, read_line_ranges};
use galera_rca_log::decode::decode_all;
use galera_rca_log::format::HardWrap;
use galera_rca_log::format::aggregator::EXPORT_SAMPLE_BYTES;
use galera_rca_log::parse::sensitive::PasswordMask;
use galera_rca_report::screen;
use galera_rca_report::ticket::excerpt::Excerpt;
use galera_rca_report::ticket::{RedactionSummary, StoredFile, Ticket};
use galera_rca_session::{ScannedInputs, SessionSettings};

use self::excerpt::{build_excerpts, required_line_ranges};
use crate::redact::Redactor;
use crate::redact::programs::{ProgramFilter, remove_from_checks};

/// Longer lines are truncated in an excerpt. An SQL statement can be megabytes long.
const MAX_EXCERPT_LINE_BYTES: usize = 2_000;

/// The number of lines before an excerpt in which a statement with a password may begin.
const MAX_STATEMENT_LINES: u64 = 200;

/// Logs up to this total size can be read a second time without a noticeable delay.
const MAX_REREAD_BYTES: u64 = 32 << 20;

/// Returns the name of each input file once. A file that several servers share appears in the document as one input per
/// server. TLS files are left out, because the checksum of one is a fingerprint of its certificate or key.
pub fn file_names(document: &Document) -> Vec<&str> {
    let inputs = document.inputs.iter().filter(|input| input.format != PEM_FORMAT);
    let mut names: Vec<&str> = inputs.map(|input| input.name.as_str()).collect();
    names.dedup();
    names
}

/// Returns the size and checksum of a file, or `None` if it cannot be read again, as with a deleted file or a pipe.
pub fn describe_file(name: &str) -> Option<StoredFile> {
    checksum(Path::new(name)).ok().map(|sum| StoredFile { name: name.to_owned(), bytes: sum.bytes, sha256: sum.sha256 })
}

/// Reads the lines around the evidence in one file. Returns no excerpts if the file is not a log or cannot be read
/// again.
pub fn read_excerpts(document: &Document, inputs: &ScannedInputs, name: &str) -> Vec<Excerpt> {
    let path = Path::new(name);
    // In a log that needs normalizing, adjacent raw lines are not the lines that the server wrote next to each other.
    let ranges =
        required_line_ranges(document).remove(name).filter(|_| inputs.is_log(name) && !needs_normalizing(path));
    let lines = ranges.and_then(|ranges| read_shared_lines(path, &ranges, MAX_EXCERPT_LINE_BYTES)).unwrap_or_default();
    build_excerpts(document, name, lines.into_iter().map(|line| (line.number, printable(&line.text))).collect())
}

/// Reads the lines in the sorted `ranges`, without their passwords and the lines of unrelated programs. Returns `None` if
/// the file cannot be read.
fn read_shared_lines(path: &Path, ranges: &[RangeInclusive<u64>], max_line_bytes: usize) -> Option<Vec<NumberedLine>> {
    let with_lead_in = |range: &RangeInclusive<u64>| range.start().saturating_sub(MAX_STATEMENT_LINES)..=*range.end();
    let mut lines = read_line_ranges(path, &Vec::from_iter(ranges.iter().map(with_lead_in)), max_line_bytes).ok()?;
    let text = Vec::from_iter(lines.iter().map(|line| &line.text[..])).join(&b'\n');
    if let Some(masked) = PasswordMask::default().apply_to_lines(&text) {
        for (line, text) in lines.iter_mut().zip(masked.split(|byte| *byte == b'\n')) {
            line.text = text.to_vec();
        }
    }
    lines.retain(|line| ranges.iter().any(|range| range.contains(&line.number)));

    let filter = ProgramFilter::new(open(path).ok()?.reader);
    if filter.is_system_log() {
        // The program of a line can depend on any earlier line.
        let mut filtered = (1..).zip(BufReader::new(filter).split(b'\n').map_while(Result::ok));
        lines.retain(|line| {
            filtered.find(|(number, _)| *number == line.number).is_some_and(|(_, text)| !text.is_empty())
        });
    }
    Some(lines)
}

/// Returns the unredacted ticket of an analysis, with the versions, settings and crash reports of the nodes, and without
/// the records of unrelated programs.
pub fn ticket(
    mut document: Document,
    inputs: &ScannedInputs,
    files: Vec<StoredFile>,
    excerpts: Vec<Excerpt>,
) -> Ticket {
    remove_from_checks(&mut document);
    let (settings, crashes) = (settings::gather(&document, inputs), crash::gather(&inputs.logs));
    Ticket { settings, crashes, ..Ticket::new(document, files, excerpts) }
}

/// Returns whether the logs are small enough to be read a second time without a noticeable delay.
pub fn is_small_enough_to_reread(document: &Document) -> bool {
    document.inputs.iter().map(|input| input.bytes).sum::<u64>() <= MAX_REREAD_BYTES
}

/// Returns the files whose lines `redactor` still has to learn from, and teaches it the paths in input errors.
///
/// Logs of any size are returned, because any line may be the only one that shows a value to be a secret.
pub fn files_to_learn_from(redactor: &mut Redactor, document: &Document) -> Vec<PathBuf> {
    // Unreadable files and rejected archive entries are still named in the report, so their paths must be redacted.
    for input in document.inputs.iter().filter(|input| !input.problems.is_empty()) {
        let paths = input.problems.iter().flat_map(|text| text.split([' ', ':'])).filter(|word| word.contains('/'));
        paths.chain([input.name.as_str()]).for_each(|path| redactor.add_path(path));
    }
    for input in &document.left_out {
        input.other.iter().chain([&input.name]).for_each(|path| redactor.add_path(path));
    }
    // Certificates and pod descriptions have no log lines to learn from.
    let with_lines = document.inputs.iter().filter(|input| input.has_lines());
    let mut files: Vec<PathBuf> = with_lines.map(|input| PathBuf::from(&input.name)).collect();
    // A file that several servers share appears once per server.
    files.dedup();
    files.retain(|path| !is_stream(path));
    files
}

/// Returns the redacted ticket, after `redactor` has also learned from the ticket's excerpts.
///
/// # Errors
/// Returns an error if the redacted JSON can no longer be deserialized.
pub fn redact_ticket(mut ticket: Ticket, redactor: &mut Redactor) -> serde_json::Result<Ticket> {
    // A name that is split across hard-wrapped rows would not be recognized, so such excerpts are dropped. The evidence
    // lines themselves are already joined.
    ticket.excerpts.retain(|excerpt| !is_hard_wrapped(&excerpt.input));
    ticket.crashes.retain(|crash| !is_hard_wrapped(&crash.input));
    for excerpt in &ticket.excerpts {
        excerpt.lines.iter().for_each(|line| redactor.learn_from_text(&line.text));
        redactor.end_log();
    }

    let (json, selection) = (ticket.to_json()?, screen::selection(&ticket.document));
    // The JSON and the two tickets would otherwise be in memory at the same time.
    drop(ticket);
    let mut redacted = Ticket::from_json(redactor.redact_value(json))?;
    redacted.document.original_screen = Some(selection);
    Ok(Ticket { redaction: RedactionSummary { done: true, replaced: redactor.replacement_counts() }, ..redacted })
}

/// Returns whether the raw lines of a file cannot be interpreted in file order, as in an export or a reversed log.
pub fn needs_normalizing(path: &Path) -> bool {
    let mut sample = Vec::new();
    let is_read = !is_stream(path)
        && open(path).map(|log| log.reader.take(EXPORT_SAMPLE_BYTES as u64).read_to_end(&mut sample)).is_ok();
    is_read && decode_all(&sample, &SessionSettings::default().decode_options).needs_context()
}

/// Returns whether the lines of a file were hard-wrapped at the width of a terminal.
fn is_hard_wrapped(input: &str) -> bool {
    let mut sample = Vec::new();
    let read =
        open(Path::new(input)).map(|opened| opened.reader.take(HardWrap::SAMPLE_BYTES as u64).read_to_end(&mut sample));
    read.is_ok() && HardWrap::detect(&sample).is_some()
}
