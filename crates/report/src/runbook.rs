//! Writes a recovery plan or a built-in procedure as a page of its own. The content comes from `sections`.

use std::io::{self, Write};

use anstyle::AnsiColor;
use galera_rca_plan::Plan;
use galera_rca_rules::tables::Procedure;

use crate::markdown::{escape_untrusted, write_blocks};
use crate::sections::runbook::{plan_blocks, plan_page, procedure_page};
use crate::text::{TextOptions, TextWriter, write_sections};

/// What to print if there is no plan.
pub const NOTHING_TO_REPAIR: &str = "These logs show nothing that needs to be repaired.";

/// Writes the plan for a terminal, or a sentence that says that none is needed.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write_text(out: &mut dyn Write, plan: Option<&Plan>, options: TextOptions) -> io::Result<()> {
    match plan {
        Some(plan) => write_sections(out, &[plan_page(plan)], options),
        None => TextWriter { out, options }.write_runbook_title(NOTHING_TO_REPAIR),
    }
}

/// Writes the plan as Markdown, or a sentence that says that none is needed.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write_markdown(out: &mut dyn Write, plan: Option<&Plan>) -> io::Result<()> {
    let Some(plan) = plan else { return writeln!(out, "{NOTHING_TO_REPAIR}") };
    writeln!(out, "# Runbook: {}\n", escape_untrusted(&plan.title))?;
    write_blocks(out, &plan_blocks(plan))
}

/// Writes a procedure for a terminal.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write_procedure(out: &mut dyn Write, procedure: &Procedure, options: TextOptions) -> io::Result<()> {
    write_sections(out, &[procedure_page(procedure)], options)
}

/// Writes the id, title and purpose of each procedure.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write_procedure_list(out: &mut dyn Write, procedures: &[Procedure], options: TextOptions) -> io::Result<()> {
    let mut page = TextWriter { out, options };
    for procedure in procedures {
        page.write_headline(AnsiColor::Cyan.on_default(), &procedure.id, &procedure.title)?;
        page.write_field("", &procedure.when)?;
    }
    Ok(())
}
