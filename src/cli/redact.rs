//! `galera-rca redact`: logs in, the same logs without secrets out.

use std::io::{self, BufWriter, IsTerminal, Write};
use std::path::{Path, PathBuf};

use anyhow::{Result, bail};
use clap::Args;

use super::output::{Output, Readers, make_folder};
use super::secrets::{Log, learn, write, write_map};
use super::terminal::{self, EXIT_QUIET, EXIT_TROUBLE};
use crate::input::STDIN;
use crate::report::redact::Secrets;

/// The options of `redact`.
#[derive(Debug, Args)]
pub struct Redact {
    /// Log files, or - for standard input; what they say is written to standard output.
    #[arg(value_name = "FILE|-")]
    pub inputs: Vec<PathBuf>,
    /// Write each log to a file of its own in this folder, instead of all to standard output.
    #[arg(long, value_name = "DIR")]
    pub into: Option<PathBuf>,
    /// Write what each pseudonym stands for to FILE, readable only by you.
    #[arg(long = "map", value_name = "FILE", value_parser = super::output::no_log)]
    pub map: Option<PathBuf>,
    /// Replace UUIDs, too.
    #[arg(long)]
    pub uuids: bool,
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
        write_map(path, Some(&secrets))?;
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
