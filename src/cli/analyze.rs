//! `galera-rca analyze`: logs in, diagnosis out.

use std::io::{self, Write};

use anyhow::{Context, Result};
use clap::Args;

use super::logs::Judging;
use super::options::{Failing, Printing};
use super::secrets::{self, Redaction};

/// The options of `analyze`.
#[derive(Debug, Args)]
pub struct Analyze {
    #[command(flatten)]
    pub judging: Judging,
    #[command(flatten)]
    pub failing: Failing,
    #[command(flatten)]
    pub printing: Printing,
    #[command(flatten)]
    pub redaction: Redaction,
}

/// Runs the analysis and gives the exit status.
pub fn run(options: &Analyze) -> Result<u8> {
    let analysis = options.judging.analysis()?;
    if options.redaction.is_asked_for() {
        let mut secrets = secrets::secrets_of(&analysis, &options.redaction);
        let document = secrets.redact_all(&analysis.document).context("the report can't be redacted")?;
        let mut page = Vec::new();
        options.printing.print(&document, &mut page)?;
        options.redaction.release(&page, &secrets)?;
        io::stdout().lock().write_all(&page)?;
    } else {
        options.printing.print(&analysis.document, io::stdout().lock())?;
    }
    let status = options.failing.status(&analysis.document);
    // The process ends now; giving back thousands of small texts takes longer than a small log.
    std::mem::forget(analysis);
    Ok(status)
}
