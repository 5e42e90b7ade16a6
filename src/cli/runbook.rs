//! `galera-rca runbook`: the way out of the first diagnosis, or a planned procedure.

use std::io::{self, BufWriter, Write};

use anyhow::{Context, Result, bail};

use super::arguments::{Format, Runbook};
use super::report::files;
use super::{EXIT_QUIET, EXIT_TROUBLE, analyze, redact, terminal};
use crate::engine::cluster::track;
use crate::report::json;
use crate::report::runbook::print as page;
use crate::report::runbook::runbooks;
use crate::rules::tables::{Procedure, procedures};

/// Runs the command and gives the exit status.
pub fn run(options: &Runbook) -> Result<u8> {
    let given = &options.analyze;
    if !matches!(given.format, Format::Text | Format::Json) {
        bail!("a runbook is written as text or json; galera-rca report puts it into a page");
    }
    if given.inputs.is_empty() && given.nodes.is_empty() {
        write(given.format, procedures(), |mut out| {
            page::list(&mut out, procedures(), terminal::options(&given.terminal))
        })?;
        return Ok(EXIT_QUIET);
    }
    match named(options) {
        Some(procedure) => {
            let text = terminal::options(&given.terminal);
            let (title, when, steps) = (&procedure.title, &procedure.when, &procedure.steps);
            write(given.format, procedure, |mut out| page::write(&mut out, title, when, steps, text))?;
            Ok(EXIT_QUIET)
        }
        None => of_logs(options),
    }
}

/// A file of the same name is the user's to choose with `./name`.
fn named(options: &Runbook) -> Option<&'static Procedure> {
    let [only] = options.analyze.inputs.as_slice() else { return None };
    procedures().iter().find(|procedure| only.as_os_str() == procedure.id.as_str())
}

fn of_logs(options: &Runbook) -> Result<u8> {
    let given = &options.analyze;
    if let Some(missing) = given.inputs.iter().find(|path| looks_like_a_name(path) && !path.exists()) {
        let known: Vec<&str> = procedures().iter().map(|procedure| procedure.id.as_str()).collect();
        bail!("there is no procedure and no file '{}'; procedures are {}", missing.display(), known.join(", "));
    }
    let Some(mut analysis) = analyze::analysis(given, track::FOR_DIAGNOSIS)? else { return analyze::usage() };
    analysis.document.hide_below(given.min_severity.into());
    let status = if analysis.status == EXIT_TROUBLE { EXIT_TROUBLE } else { EXIT_QUIET };
    let mut all = runbooks(&analysis.document);
    if given.redaction.is_asked_for() {
        let mut secrets = redact::secrets_of(&analysis, &given.redaction);
        all = secrets.redact_all(&all).context("the runbook can't be redacted")?;
        if let Some(path) = &given.redaction.redact_map {
            files::write_map(path, &Some(secrets))?;
        }
    }
    let Some(first) = all.first() else {
        terminal::complain("nothing was found in these logs that needs a way out");
        return Ok(status);
    };
    write(given.format, &all, |mut out| {
        page::write(&mut out, &first.title, "", &first.steps, terminal::options(&given.terminal))
    })?;
    Ok(status)
}

fn looks_like_a_name(path: &std::path::Path) -> bool {
    path.to_string_lossy().bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-')
}

fn write<T: serde::Serialize + ?Sized>(
    format: Format,
    data: &T,
    text: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> Result<()> {
    let mut out = BufWriter::new(io::stdout().lock());
    match format {
        Format::Json => json::write(&mut out, &data)?,
        _ => text(&mut out)?,
    }
    Ok(out.flush()?)
}
