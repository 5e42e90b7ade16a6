//! `galera-rca redact`: copies logs to standard output or to a directory, with names, addresses and other secrets
//! replaced by pseudonyms. With `--reverse`, it puts the original values back into a text.
//!
//! All inputs are scanned for secrets before anything is written.

use std::io::{self, BufRead, BufReader, BufWriter, IsTerminal, Read, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use clap::Args;
use galera_rca_bundle::redact::Redactor;
use galera_rca_bundle::redact::map_file::Restorer;
use galera_rca_document::printable::printable;
use galera_rca_input::{STDIN, is_archive, is_stream, open};
use galera_rca_node::activity::Activity;
use galera_rca_node::kind::{InputKind, detect_kind};

use super::options::ExportSplitArgs;
use super::output::{FileVisibility, OutputFile, create_directory};
use super::redaction::{LockedMap, RedactableLog, collection, read_pseudonym_map, scan_log, write_redacted_log};
use super::terminal::{self, EXIT_ERROR, EXIT_OK};

const AFTER_HELP: &str = "\
Exit status:
  0  All inputs were redacted
  2  Usage error, an input could not be read, or a name was not restored

Examples:
  galera-rca redact error.log > shareable.log
  galera-rca redact -o shareable --redact-map names.tsv *.log
  galera-rca redact --reverse --redact-map names.tsv reply.txt";

/// The options of `redact`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
pub(crate) struct RedactArgs {
    /// Log files, directories or archives; - for standard input.
    #[arg(value_name = "FILE|DIR|-")]
    pub inputs: Vec<PathBuf>,
    /// Write one file per log to the directory DIR.
    ///
    /// If the input is a directory or archive, each node's option files, state files, status output and process lists
    /// are also redacted and copied. By default, the logs are written to standard output.
    #[arg(short, long, value_name = "DIR")]
    pub output: Option<PathBuf>,
    /// Keep the pseudonyms and original values in FILE.
    ///
    /// An existing file is read and extended, so that each value keeps its pseudonym. The file is readable only by its
    /// owner.
    #[arg(long, value_name = "FILE", value_parser = super::output::parse_output_path)]
    pub redact_map: Option<PathBuf>,
    /// Replace pseudonyms with the original values from --redact-map.
    ///
    /// The inputs can be any text, such as a reply from support. The result is written to standard output. A value
    /// that a shell would interpret is never inserted.
    #[arg(long, requires = "redact_map", conflicts_with = "output")]
    pub reverse: bool,
    /// Also replace UUIDs.
    #[arg(long)]
    pub redact_uuids: bool,
    #[command(flatten)]
    pub export_split: ExportSplitArgs,
    /// Number of threads for scanning logs.
    ///
    /// The default is one per CPU, up to 4.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=64), help_heading = crate::help::INPUT)]
    pub threads: Option<u8>,
}

/// Runs the command. Returns exit status 2 if an input could not be read completely, and 0 otherwise.
pub(crate) fn run(options: &RedactArgs) -> Result<u8> {
    let use_stdin = options.inputs.is_empty() && !io::stdin().is_terminal();
    let inputs = if use_stdin { &[PathBuf::from(STDIN)][..] } else { &options.inputs };
    if inputs.is_empty() {
        bail!("no input; pass log files or pipe a log, for example: galera-rca redact error.log > shareable.log");
    }
    let earlier_pseudonyms = read_pseudonym_map(options.redact_map.as_deref())?;
    if let Some(path) = options.redact_map.as_ref().filter(|_| options.reverse) {
        if !path.is_file() {
            bail!("there is no pseudonym map at {}; pass the file that --redact-map has written", path.display());
        }
        return restore(inputs, Restorer::new(&earlier_pseudonyms));
    }
    super::threads::request(options.threads);
    let mut redactor = Redactor::new(options.redact_uuids);
    let (mut logs, mut status) = (Vec::new(), EXIT_OK);
    let (collections, files): (Vec<_>, Vec<_>) =
        inputs.iter().cloned().partition(|path| path.is_dir() || is_archive(path));
    let (collected, problems) = collection::scan_collections(&collections, &options.export_split, &mut redactor)?;
    for problem in problems {
        terminal::print_message(&problem);
        status = EXIT_ERROR;
    }
    if let Some(path) = files.iter().find(|path| is_process_list(path)) {
        bail!(
            "{} is a process list and cannot be redacted as a log; pass its directory and use --output DIR",
            path.display()
        );
    }
    for path in &files {
        match scan_log(path, &options.export_split, &mut redactor, logs.len()) {
            Ok((log, problems)) => {
                logs.push(log);
                for problem in problems {
                    terminal::print_message(&problem);
                    status = EXIT_ERROR;
                }
            }
            Err(problem) => {
                terminal::print_message(&format!("{problem:#}"));
                status = EXIT_ERROR;
            }
        }
    }
    if let Some((directory, map)) = options.output.as_ref().zip(options.redact_map.as_ref()) {
        create_directory(directory)?;
        warn_if_map_is_shared(map, directory);
    }
    LockedMap::continue_with(options.redact_map.as_deref(), &mut redactor)?.save_from(&redactor)?;
    if let Some(directory) = &options.output {
        write_logs_to_directory(directory, logs, &redactor)?;
        for (name, file) in collection::assign_output_paths(collected, Some(&redactor)) {
            write_new_file(&directory.join(name), |out| file.write_redacted(&redactor, false, out))?;
        }
        return Ok(status);
    }
    if collected.iter().any(collection::NodeFile::is_snapshot) {
        terminal::print_message("only logs are printed; use --output DIR to include the server snapshots");
    }
    let is_terminal = io::stdout().is_terminal();
    let mut out = BufWriter::new(terminal::stdout());
    for log in logs {
        write_redacted_log(log, &redactor, is_terminal, &mut out)?;
    }
    write_with_headings(collected, &redactor, is_terminal, &mut out)?;
    out.flush()?;
    Ok(status)
}

/// Prints the inputs with the original values in place of their pseudonyms, and returns the exit status.
fn restore(inputs: &[PathBuf], mut restorer: Restorer<'_>) -> Result<u8> {
    let (mut out, mut status) = (terminal::stdout(), EXIT_OK);
    for path in inputs {
        let reader = match open(path) {
            Ok(opened) => BufReader::new(opened.reader),
            Err(problem) => {
                terminal::print_message(&problem.to_string());
                status = EXIT_ERROR;
                continue;
            }
        };
        for line in reader.split(b'\n') {
            let line = restorer.restore(&line.with_context(|| format!("cannot read {}", path.display()))?);
            if io::stdout().is_terminal() {
                out.write_all(printable(line.trim_ascii_end()).as_bytes())?;
            } else {
                out.write_all(&line)?;
            }
            writeln!(out)?;
        }
    }
    for (pseudonyms, reason) in [
        (restorer.unknown, "not in the map, and therefore unchanged"),
        (restorer.withheld, "not restored, because the original value is not safe in a command; look it up in the map"),
    ] {
        if !pseudonyms.is_empty() {
            terminal::print_message(&format!("{reason}: {}", Vec::from_iter(pseudonyms).join(", ")));
            status = EXIT_ERROR;
        }
    }
    Ok(status)
}

/// Warns if the map is written into the existing `directory`, which the user is going to share.
fn warn_if_map_is_shared(map: &Path, directory: &Path) {
    let map_in_cwd = Path::new(".").join(map);
    let place = map_in_cwd.ancestors().find_map(|path| path.canonicalize().ok());
    if place.zip(directory.canonicalize().ok()).is_some_and(|(place, shared)| place.starts_with(shared)) {
        terminal::print_message(&format!(
            "warning: the private map {} is in the output directory, and has the original names; move it before you share {}",
            map.display(),
            directory.display()
        ));
    }
}

/// Returns whether a file is a saved process list. Streams are not examined, because they can be read only once.
fn is_process_list(path: &Path) -> bool {
    let mut head = Vec::new();
    if !is_stream(path)
        && let Ok(opened) = open(path)
    {
        let _ = opened.reader.take(64 << 10).read_to_end(&mut head);
    }
    let has_processes = !Activity::parse("", &String::from_utf8_lossy(&head)).processes.is_empty();
    has_processes && detect_kind(&head) == InputKind::Status
}

/// Writes the logs of several servers to one stream. Each server gets an Ansible-style heading, by which a later
/// analysis separates them.
fn write_with_headings(
    files: Vec<collection::NodeFile>,
    redactor: &Redactor,
    is_terminal: bool,
    out: &mut impl Write,
) -> Result<()> {
    let (mut current_server, mut number) = (None, 0);
    for file in files.into_iter().filter(|file| file.server.is_some()) {
        if file.server != current_server {
            (current_server, number) = (file.server.clone(), number + 1);
            writeln!(out, "\nserver-{number} | SUCCESS | rc=0 >>")?;
        }
        file.write_redacted(redactor, is_terminal, out)?;
    }
    Ok(())
}

/// Writes each log to its own numbered file with a redacted name, such as `2-node-1.log`.
fn write_logs_to_directory(directory: &Path, logs: Vec<RedactableLog>, redactor: &Redactor) -> Result<()> {
    create_directory(directory)?;
    for (number, log) in (1..).zip(logs) {
        let name = log.path().file_name().map_or_else(String::new, |name| redactor.redact(&name.to_string_lossy()));
        // The output is never compressed, so remove a compression suffix.
        let stem = [".gz", ".zst", ".xz"].iter().fold(name.as_str(), |name, suffix| name.trim_suffix(suffix));
        let path = directory.join(format!("{number}-{}", if log.is_piped { "stdin.log" } else { stem }));
        write_new_file(&path, |out| write_redacted_log(log, redactor, false, out))?;
    }
    Ok(())
}

/// Creates a file and its parent directories, and calls `fill` to write it. Fails if the path already exists.
fn write_new_file(path: &Path, fill: impl FnOnce(&mut BufWriter<OutputFile>) -> Result<()>) -> Result<()> {
    if path.symlink_metadata().is_ok() {
        bail!("{} already exists and was not overwritten; use a new directory", path.display());
    }
    path.parent().map_or(Ok(()), create_directory)?;
    let mut out = BufWriter::new(OutputFile::new(path, FileVisibility::All)?);
    fill(&mut out)?;
    out.into_inner().map_err(|error| error.into_error())?.finish()
}
