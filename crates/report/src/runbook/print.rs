//! Renders runbook steps and the list of built-in procedures for a terminal.

use std::io::{self, Write};

use anstyle::AnsiColor;
use galera_rca_document::printable::printable;
use galera_rca_rules::tables::Procedure;
use galera_rca_rules::tables::RunbookStep;

use crate::text::{TextOptions, TextWriter, risk_suffix};

/// Writes a runbook: its title, when to use it (unless `when` is empty) and its steps.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write(
    out: &mut dyn Write,
    title: &str,
    when: &str,
    runbook_steps: &[RunbookStep],
    options: TextOptions,
) -> io::Result<()> {
    let mut page = TextWriter { out, options };
    page.write_headline(AnsiColor::Green.on_default().bold(), "RUNBOOK", &escape(title))?;
    if !when.is_empty() {
        page.write_field("WHEN", when)?;
    }
    write_steps(&mut page, "STEPS", runbook_steps)
}

/// Writes the id, title and purpose of each procedure.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write_list(out: &mut dyn Write, procedures: &[Procedure], options: TextOptions) -> io::Result<()> {
    let mut page = TextWriter { out, options };
    for procedure in procedures {
        page.write_headline(AnsiColor::Cyan.on_default(), &procedure.id, &procedure.title)?;
        page.write_field("", &procedure.when)?;
    }
    Ok(())
}

/// Writes numbered steps, each with its commands and the check that must pass before the next step.
fn write_steps(page: &mut TextWriter<'_>, label: &str, steps: &[RunbookStep]) -> io::Result<()> {
    for (index, step) in steps.iter().enumerate() {
        let on =
            if step.on.is_empty() { String::new() } else { format!("On {}: ", escape(&describe_location(&step.on))) };
        let text = format!("{}. {on}{}{}", index + 1, escape(&step.text), risk_suffix(step.risk));
        page.write_field(if index == 0 { label } else { "" }, &text)?;
        for command in &step.run {
            let command = page.paint(AnsiColor::Cyan.on_default(), command);
            page.write_labeled_line("", &format!("   {command}"))?;
        }
        if !step.check.is_empty() {
            page.write_field("", &format!("   Continue when {}", escape(&step.check)))?;
        }
    }
    Ok(())
}

/// Describes where to run a step, such as "the donor" for `donor`. Node names are returned unchanged.
pub(crate) fn describe_location(on: &str) -> String {
    match on {
        "donor" | "joiner" | "peer" => format!("the {on}"),
        "every" => "every node".to_owned(),
        "client" => "any client".to_owned(),
        _ => on.to_owned(),
    }
}

fn escape(text: &str) -> String {
    printable(text.as_bytes())
}
