//! `galera-rca redact`: logs in, the same logs without secrets out.
//!
//! Each log is read twice: what is learned at its end is also replaced at its beginning.

mod twice;

use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, IsTerminal, Read, Seek, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};

use super::analyze::Analysis;
use super::arguments::{Redact, Redaction};
use super::output::{Output, Readers, make_folder};
use super::report::files;
use super::{EXIT_QUIET, EXIT_TROUBLE, terminal};
use crate::document::Document;
use crate::document::printable::printable;
use crate::input::{InputProblem, STDIN, open};
use crate::report::redact::{OpenStatement, Secrets};
use twice::Known;

/// A longer line is read in pieces, cut between words.
const LONGEST_LINE: usize = 16 << 20;

/// One log that was learned from: what is appended or changed meanwhile is not written.
pub struct Log {
    known: Known,
    is_piped: bool,
}

impl Log {
    pub fn path(&self) -> &Path {
        &self.known.path
    }
}

/// For a report, logs of so many bytes together are read once more for names.
const SMALL: u64 = 32 << 20;

/// Stops a command that can't take secrets out of what it shows, before it shows anything.
pub fn refuse(redaction: &Redaction, command: &str) -> Result<()> {
    if redaction.is_asked_for() {
        bail!(
            "{command} can't replace names and addresses, so nothing is shown; give it logs that `galera-rca redact` has \
             written"
        );
    }
    Ok(())
}

/// All that is secret in what an analysis may show, and its key, where it is asked for.
pub fn secrets_of(analysis: &Analysis, redaction: &Redaction) -> Secrets {
    let mut secrets = Secrets::of_logs(&analysis.logs, redaction.redact_uuids);
    read_logs(&mut secrets, &analysis.document, false);
    secrets
}

/// What the logs behind a document say beside the lines that an analysis keeps. Large ones are left unless they are to
/// be shown whole: that takes longer than the analysis.
pub fn read_logs(secrets: &mut Secrets, document: &Document, whole: bool) -> Vec<Log> {
    let all: u64 = document.inputs.iter().map(|input| input.bytes).sum();
    let files = document.inputs.iter().map(|input| PathBuf::from(&input.name));
    let mut logs = Vec::new();
    for path in files.filter(|path| (whole || all <= SMALL) && !is_once_only(path)) {
        // A file that has gone was told of by the analysis, and nothing more of it is shown.
        logs.extend(learn(&path, secrets, logs.len()).ok().map(|(log, _)| log));
    }
    logs
}

/// So many bytes of a log as they are, in a temporary file.
pub fn copy(path: &Path, bytes: u64) -> Result<File> {
    let mut out = tempfile::tempfile().context("cannot make a temporary file for a log")?;
    io::copy(&mut open(path)?.reader.take(bytes), &mut out)?;
    out.rewind()?;
    Ok(out)
}

/// So many bytes of a log without the secrets that were learned from it and the others, in a temporary file.
pub fn redacted_copy(log: Log, bytes: u64, secrets: &Secrets) -> Result<File> {
    let mut out = tempfile::tempfile().context("cannot make a temporary file for a log")?;
    let mut buffered = BufWriter::new(&mut out);
    write(log, bytes, secrets, false, &mut buffered)?;
    buffered.flush()?;
    drop(buffered);
    out.rewind()?;
    Ok(out)
}

/// Runs the command and gives the exit status: 2 when an input could not be read to its end.
pub fn run(options: &Redact) -> Result<u8> {
    let piped = options.inputs.is_empty() && !io::stdin().is_terminal();
    let inputs = if piped { &[PathBuf::from(STDIN)][..] } else { &options.inputs };
    if inputs.is_empty() {
        bail!("give log files, or pipe a log in: galera-rca redact error.log > shareable.log");
    }
    let mut secrets = Secrets::new(options.uuids);
    let (mut logs, mut status) = (Vec::new(), EXIT_QUIET);
    for path in inputs {
        match learn(path, &mut secrets, logs.len()) {
            Ok((log, problem)) => {
                logs.push(log);
                if let Some(problem) = problem {
                    terminal::complain(&problem.to_string());
                    status = EXIT_TROUBLE;
                }
            }
            Err(problem) => {
                terminal::complain(&format!("{problem:#}"));
                status = EXIT_TROUBLE;
            }
        }
    }
    // Without its key nobody could tell later what a log that is out means.
    if let Some(path) = &options.map {
        files::write_map(path, &Some(secrets.clone()))?;
    }
    if let Some(folder) = &options.into {
        write_into(folder, logs, &secrets)?;
        return Ok(status);
    }
    let out = io::stdout();
    let shown = out.is_terminal();
    let mut out = BufWriter::new(out.lock());
    for log in logs {
        write(log, u64::MAX, &secrets, shown, &mut out)?;
    }
    out.flush()?;
    Ok(status)
}

/// Each log as a file of its own, whose name tells no secret either: `2-node-1.log`.
fn write_into(folder: &Path, logs: Vec<Log>, secrets: &Secrets) -> Result<()> {
    make_folder(folder)?;
    for (number, log) in (1..).zip(logs) {
        let name = log.path().file_name().map_or_else(String::new, |name| secrets.redact(&name.to_string_lossy()));
        // What is written is plain, whatever was read.
        let stem =
            [".gz", ".zst", ".xz"].iter().fold(name.as_str(), |name, end| name.strip_suffix(end).unwrap_or(name));
        let path = folder.join(format!("{number}-{}", if log.is_piped { "stdin.log" } else { stem }));
        if path.symlink_metadata().is_ok() {
            bail!("{} is there already, and was left as it is; give a new folder", path.display());
        }
        let mut out = BufWriter::new(Output::new(&path, Readers::All)?);
        write(log, u64::MAX, secrets, false, &mut out)?;
        out.into_inner().map_err(|error| error.into_error())?.finish()?;
    }
    Ok(())
}

/// Reads a log to learn from it. A problem that comes after good lines is given beside them.
fn learn(path: &Path, secrets: &mut Secrets, number: usize) -> Result<(Log, Option<InputProblem>)> {
    secrets.add_path(&path.to_string_lossy());
    let is_piped = is_once_only(path);
    let mut problem = None;
    let copy = if is_piped {
        let mut copy = tempfile::tempfile().context("cannot make a temporary file for standard input")?;
        let mut from = open(path)?.reader;
        problem = io::copy(&mut from, &mut copy).err().map(|error| InputProblem::from_io(path, &error));
        copy.rewind()?;
        Some(copy)
    } else {
        None
    };
    // A copy has no name to be opened by once more.
    let (mut known, first) = Known::open(path, copy, if is_piped { 0 } else { number })?;
    let mut lines = Lines::new(first);
    let mut line = Vec::new();
    loop {
        match lines.next(&mut line) {
            Ok(false) => break,
            Ok(true) => secrets.read_lines(without_end(&line)),
            Err(error) => {
                problem = Some(InputProblem::from_io(path, &error));
                break;
            }
        }
    }
    secrets.end_log();
    known.close(lines.reader.into_inner());
    Ok((Log { known, is_piped }, problem))
}

/// Standard input and named pipes.
pub fn is_once_only(path: &Path) -> bool {
    path == Path::new(STDIN) || path.metadata().is_ok_and(|metadata| !metadata.is_file() && !metadata.is_dir())
}

fn write(log: Log, bytes: u64, secrets: &Secrets, shown: bool, out: &mut impl Write) -> Result<()> {
    let path = log.path().to_path_buf();
    let mut lines = Lines::new(log.known.again()?.take(bytes));
    let mut line = Vec::new();
    let mut place = OpenStatement::default();
    while lines.next(&mut line).with_context(|| format!("the rest of {} is not written", path.display()))? {
        let text = without_end(&line);
        let redacted = secrets.redact_line(text, &mut place);
        if shown {
            // What a log holds must not steer the terminal.
            writeln!(out, "{}", printable(&redacted))?;
        } else {
            out.write_all(&redacted)?;
            out.write_all(&line[text.len()..])?;
        }
    }
    Ok(())
}

fn without_end(line: &[u8]) -> &[u8] {
    let line = line.strip_suffix(b"\n").unwrap_or(line);
    line.strip_suffix(b"\r").unwrap_or(line)
}

/// Lines with their ends, in bounded memory.
struct Lines<R: Read> {
    reader: BufReader<R>,
    /// The rest of a line that was cut.
    rest: Vec<u8>,
}

impl<R: Read> Lines<R> {
    fn new(reader: R) -> Self {
        Self { reader: BufReader::with_capacity(1 << 18, reader), rest: Vec::new() }
    }

    /// Puts the next line, or a piece of a very long one, into `line`; false at the end.
    fn next(&mut self, line: &mut Vec<u8>) -> io::Result<bool> {
        line.clear();
        line.append(&mut self.rest);
        let room = LONGEST_LINE.saturating_sub(line.len()) as u64;
        (&mut self.reader).take(room).read_until(b'\n', line)?;
        if line.len() >= LONGEST_LINE && !line.ends_with(b"\n") {
            let cut = line.iter().rposition(|byte| byte.is_ascii_whitespace()).filter(|at| *at > LONGEST_LINE / 2);
            self.rest = cut.map(|at| line.split_off(at)).unwrap_or_default();
        }
        Ok(!line.is_empty())
    }
}
