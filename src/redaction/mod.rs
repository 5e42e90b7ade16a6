//! Code shared by all commands that redact: the options, scanning logs for secrets, writing redacted logs, and reading
//! and writing the pseudonym map.
//!
//! Each log is read twice, so that a secret that is first recognized at the end of a log is also replaced at its
//! beginning.

pub(crate) mod collection;
mod map;
mod parallel;
mod two_pass;

use std::io::{self, Read, Seek, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use clap::{Args, ValueEnum};
use galera_rca_bundle::gather;
use galera_rca_bundle::redact::lines::{LineBlock, RawLineReader};
use galera_rca_bundle::redact::normalize::NormalizingReader;
use galera_rca_bundle::redact::programs::ProgramFilter;
use galera_rca_bundle::redact::scan::ScanState;
use galera_rca_bundle::redact::{OpenStatement, Redactor};
use galera_rca_document::Document;
use galera_rca_input::{InputProblem, is_stream, open};
use galera_rca_log::decode::DecodeOptions;
use galera_rca_report::screen;
use galera_rca_session::SessionProblem;
pub(crate) use map::{LockedMap, read_pseudonym_map};
use serde_json::Value;
use two_pass::TwoPassLog;

use super::logs::Analysis;
use super::options::ExportSplitArgs;
use super::progress::Progress;
use super::threads;

/// The name of the first pass in a progress bar.
const SCAN_ACTIVITY: &str = "finding secrets";

/// The options for replacing names, addresses and other secrets.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct RedactionArgs {
    /// Replace names and secrets with pseudonyms.
    ///
    /// Covers host names, addresses, user names, SQL statements and other sensitive data. Redaction is on by default
    /// for 'galera-rca report' and 'galera-rca mcp', and off for the other commands.
    #[arg(long, value_enum, value_name = "on|off", num_args = 0..=1, require_equals = true, default_missing_value = "on")]
    #[arg(hide_possible_values = true, help_heading = crate::help::REDACTION)]
    pub redact: Option<OnOff>,
    /// Keep the pseudonyms and original values in FILE.
    ///
    /// An existing file is read and extended, so that each value keeps its pseudonym. The file is readable only by its
    /// owner. Implies --redact.
    #[arg(long, value_name = "FILE", value_parser = super::output::parse_output_path)]
    #[arg(help_heading = crate::help::REDACTION)]
    pub redact_map: Option<PathBuf>,
    /// Also replace UUIDs.
    ///
    /// UUIDs are kept by default, because they identify clusters and server processes but contain no personal data.
    /// Implies --redact.
    #[arg(long, help_heading = crate::help::REDACTION)]
    pub redact_uuids: bool,
}

impl RedactionArgs {
    /// Returns whether to redact in a command where redaction is off by default. `--redact-map` and `--redact-uuids`
    /// imply it, unless `--redact=off` is set.
    pub(crate) fn is_requested(&self) -> bool {
        let implied = || self.redact_map.is_some() || self.redact_uuids;
        self.redact.map_or_else(implied, |switch| switch == OnOff::On)
    }

    /// Returns whether `--redact=off` is set, for a command where redaction is on by default.
    pub(crate) fn is_disabled(&self) -> bool {
        self.redact == Some(OnOff::Off)
    }

    /// Makes `redactor` continue the map of `--redact-map`. Call this between learning and redacting.
    pub(crate) fn continue_map(&self, mut redactor: Redactor) -> Result<Redaction> {
        let map = LockedMap::continue_with(self.redact_map.as_deref(), &mut redactor)?;
        Ok(Redaction { redactor, map })
    }
}

/// A redactor with the map that it continues.
pub(crate) struct Redaction {
    pub redactor: Redactor,
    map: LockedMap,
}

impl Redaction {
    /// Saves the map. The redactor must learn nothing more.
    pub(crate) fn save_map(self) -> Result<Redactor> {
        self.map.save_from(&self.redactor)?;
        Ok(self.redactor)
    }

    /// Verifies that redacted output contains no known secret, and saves the map. Call this before printing the output.
    pub(crate) fn finish(self, output: &[u8]) -> Result<()> {
        verify_output(output, &self.redactor)?;
        self.save_map().map(drop)
    }
}

/// Fails if redacted output still contains a known secret.
pub(crate) fn verify_output(output: &[u8], redactor: &Redactor) -> Result<()> {
    let leaks = redactor.find_leaks(&String::from_utf8_lossy(output));
    if !leaks.is_empty() {
        bail!(
            "output withheld because redaction missed the original value of {}; please report this bug",
            leaks.join(", ")
        );
    }
    Ok(())
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum OnOff {
    On,
    Off,
}

/// A log that has been scanned for secrets. Lines that are appended or changed after the scan are never written.
pub(crate) struct RedactableLog {
    source: TwoPassLog,
    decode_options: DecodeOptions,
    pub is_piped: bool,
}

impl RedactableLog {
    /// Returns the path from which the log was read.
    pub(crate) fn path(&self) -> &Path {
        &self.source.path
    }

    /// Returns the lines that were scanned.
    fn read_again(self, progress: Progress) -> Result<impl Read> {
        let total_bytes = self.source.bytes;
        Ok(NormalizingReader::new(progress.track(self.source.second_pass()?, Some(total_bytes)), &self.decode_options))
    }
}

/// Returns a redacted copy of a document, from which every report can be rendered.
///
/// # Errors
/// The document cannot be converted for redaction.
pub(crate) fn redact_document(redactor: &mut Redactor, original: &Document) -> Result<Document> {
    let redacted = redactor.redact_serializable(original).context("cannot redact the report")?;
    Ok(Document { original_screen: Some(screen::selection(original)), ..redacted })
}

/// Builds a redactor that knows the secrets in the inputs of these analyses. `output` has all the data that will be
/// redacted, if that is known; see [`Redactor::restrict_to`].
pub(crate) fn build_redactor(
    analyses: &[Analysis],
    redaction: &RedactionArgs,
    output: Option<Value>,
) -> Result<Redaction> {
    let mut redactor =
        Redactor::from_logs(analyses.iter().flat_map(|analysis| &analysis.scanned.logs), redaction.redact_uuids);
    if let Some(output) = output {
        redactor.restrict_to(output);
    }

    analyses.iter().for_each(|analysis| redactor.add_discovered_files(&analysis.scanned));
    for analysis in analyses {
        scan_document_logs(&mut redactor, &analysis.document, &[])?;
    }
    redaction.continue_map(redactor)
}

/// Scans the logs behind a document for secrets in the lines that the analysis did not keep. Of the logs that
/// are `already_scanned`, only the paths are learned.
///
/// # Errors
/// Fails if the logs contain more secrets than the redactor can hold.
pub(crate) fn scan_document_logs(
    redactor: &mut Redactor,
    document: &Document,
    already_scanned: &[&Path],
) -> Result<()> {
    let paths = gather::files_to_learn_from(redactor, document);
    for (index, path) in paths.iter().enumerate() {
        redactor.add_path(&path.to_string_lossy());
        if !already_scanned.contains(&path.as_path()) {
            let progress = Progress::of_file(SCAN_ACTIVITY, index, paths.len());
            // Read errors are ignored: nothing more is shown from a file that has disappeared.
            let _ = scan_log_lines(path, &ExportSplitArgs::default(), redactor, 0, progress);
        }
        redactor.check_capacity()?;
    }
    Ok(())
}

/// Adds the secrets in a log and in its path to `redactor`. `open_count` is the number of logs that are already held
/// open. Also returns messages about read errors that still left some lines usable.
pub(crate) fn scan_log(
    path: &Path,
    split: &ExportSplitArgs,
    redactor: &mut Redactor,
    open_count: usize,
) -> Result<(RedactableLog, Vec<String>)> {
    redactor.add_path(&path.to_string_lossy());
    scan_log_lines(path, split, redactor, open_count, Progress::new(SCAN_ACTIVITY))
}

/// Like [`scan_log`], but does not scan the path. Piped input is first copied to a temporary file, so that it can be
/// read again.
fn scan_log_lines(
    path: &Path,
    split: &ExportSplitArgs,
    redactor: &mut Redactor,
    open_count: usize,
    progress: Progress,
) -> Result<(RedactableLog, Vec<String>)> {
    let is_piped = is_stream(path);
    let mut problem = None;
    let copy = if is_piped {
        let cannot_copy = || {
            let directory = std::env::temp_dir();
            format!(
                "cannot copy the input to a temporary file in {}; set TMPDIR to a directory with room for it",
                directory.display()
            )
        };
        let mut copy = tempfile::tempfile().with_context(cannot_copy)?;
        match io::copy(&mut open(path)?.reader, &mut copy) {
            Err(error) if crate::output::is_out_of_space(&error) => return Err(error).with_context(cannot_copy),
            result => problem = result.err().map(|error| InputProblem::from_io(path, &error)),
        }
        copy.rewind()?;
        Some(copy)
    } else {
        None
    };
    // The temporary copy has no name to reopen it by, so its descriptor must be kept regardless of the limit.
    let (mut source, first_pass) = TwoPassLog::open(path, copy, if is_piped { 0 } else { open_count })?;
    let decode_options = split.decode_options(None);
    let total_bytes = first_pass.expected_bytes;
    let first_pass = progress.track(first_pass, total_bytes);
    let mut lines = RawLineReader::new(NormalizingReader::new(first_pass, &decode_options));
    learn_secrets(&mut lines, redactor)?;
    let problem = lines.take_error().map(|error| InputProblem::from_io(path, &error)).or(problem);
    let reader = lines.reader.into_inner();
    let decode_problems =
        reader.problems().into_iter().map(|reason| SessionProblem::unreadable(&path.to_string_lossy(), &reason).text);
    let problems = problem.iter().map(ToString::to_string).chain(decode_problems).collect();
    source.finish_first_pass(reader.inner.inner);
    Ok((RedactableLog { source, decode_options, is_piped }, problems))
}

/// Passes the secrets in all lines to `redactor`. A read error remains in `lines`.
fn learn_secrets(lines: &mut RawLineReader<impl Read>, redactor: &mut Redactor) -> io::Result<()> {
    let (mut state, include_uuids) = (std::mem::take(&mut redactor.scan_state), redactor.redacts_uuids());
    let scan = |block: &LineBlock, state: &mut ScanState| block.find_secrets(state, include_uuids);
    parallel::process_blocks(std::iter::from_fn(|| lines.read_block()), threads::count(), &mut state, scan, |found| {
        redactor.learn(&found);
        redactor.check_capacity()
    })?;
    redactor.scan_state = state;
    redactor.end_log();
    Ok(())
}

/// Redacts a log into `out`, without the records of unrelated programs. With `is_terminal`, control characters are escaped.
///
/// # Errors
/// The log has changed since it was scanned, or reading or writing fails.
pub(crate) fn write_redacted_log(
    log: RedactableLog,
    redactor: &Redactor,
    is_terminal: bool,
    out: &mut impl Write,
) -> Result<()> {
    let path = log.path().to_path_buf();
    let progress = Progress::new("redacting").hidden_if(is_terminal);
    write_redacted_lines(ProgramFilter::new(log.read_again(progress)?), &path, redactor, is_terminal, out)
}

/// Redacts the scanned lines of the log at `path` into `out`.
fn write_redacted_lines(
    lines: impl Read,
    path: &Path,
    redactor: &Redactor,
    is_terminal: bool,
    out: &mut dyn Write,
) -> Result<()> {
    let mut lines = RawLineReader::new(lines);
    parallel::process_blocks(
        std::iter::from_fn(|| lines.read_block()),
        threads::count(),
        &mut OpenStatement::default(),
        |block, statement| block.redact(redactor, statement, is_terminal),
        |redacted| out.write_all(&redacted),
    )?;
    lines.take_error().map_or(Ok(()), Err).with_context(|| format!("cannot redact the rest of {}", path.display()))
}
