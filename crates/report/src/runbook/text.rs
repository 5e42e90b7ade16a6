//! Renders a recovery plan for a terminal.

use std::io::{self, Write};

use anstyle::AnsiColor;
use galera_rca_diagnosis::plan::{Plan, Step, default_branch};
use galera_rca_document::printable::printable;
use galera_rca_rules::schema::Risk;

use super::NOTHING_TO_REPAIR;
use crate::text::{LABEL_WIDTH, TextOptions, TextWriter, risk_suffix, wrap};

/// Writes the plan, or a sentence that says that none is needed.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write_plan(out: &mut dyn Write, plan: Option<&Plan>, options: TextOptions) -> io::Result<()> {
    let mut page = TextWriter { out, options };
    let style = AnsiColor::Green.on_default().bold();
    let Some(plan) = plan else { return page.write_headline(style, "RUNBOOK", NOTHING_TO_REPAIR) };
    page.write_headline(style, "RUNBOOK", &printable(plan.title.as_bytes()))?;
    write_text(&mut page, "STATUS", &plan.situation)?;
    if let Some(assumption) = &plan.assumption {
        write_text(&mut page, "NOTE", assumption)?;
    }
    for (index, obstacle) in plan.obstacles.iter().enumerate() {
        write_text(&mut page, if index == 0 { "MISSING" } else { "" }, obstacle)?;
    }
    write_steps(&mut page, "STEPS", &plan.steps)?;
    for (index, advice) in plan.prevention.iter().enumerate() {
        if index == 0 {
            page.write_blank_line()?;
        }
        write_text(&mut page, if index == 0 { "PREVENT" } else { "" }, advice)?;
    }
    Ok(())
}

/// Writes numbered steps under `label`, and then what to do if one of them fails.
pub(crate) fn write_steps(page: &mut TextWriter<'_>, label: &str, steps: &[Step]) -> io::Result<()> {
    for (index, step) in steps.iter().enumerate() {
        page.write_blank_line()?;
        write_step(page, if index == 0 { label } else { "" }, &format!("{}. ", index + 1), step)?;
    }
    let Some(branch) = default_branch(steps) else { return Ok(()) };
    page.write_blank_line()?;
    write_text(page, "FAILED", &branch.text)?;
    branch.steps.iter().try_for_each(|step| write_step(page, "", "- ", step))
}

/// Writes a step after `marker`, and its commands, check and branches indented by the width of the marker.
fn write_step(page: &mut TextWriter<'_>, label: &str, marker: &str, step: &Step) -> io::Result<()> {
    let margin = " ".repeat(marker.len());
    let on = if step.on.is_empty() { String::new() } else { format!("On {}: ", step.on) };
    // Routine risks would hide the one that matters.
    let risk = if step.risk == Risk::DataLoss { risk_suffix(step.risk) } else { String::new() };
    let width = page.options.width.saturating_sub(LABEL_WIDTH + marker.len());
    for (index, line) in wrap(&format!("{on}{}{risk}", step.text), width).iter().enumerate() {
        let (label, prefix) = if index == 0 { (label, marker) } else { ("", margin.as_str()) };
        page.write_labeled_line(label, &format!("{prefix}{line}"))?;
    }
    for command in step.run.iter().map(String::as_str).chain(step.paste.lines()) {
        write_command(page, &margin, command)?;
    }
    if !step.check.is_empty() {
        let end = if step.postcondition.is_some() { ':' } else { '.' };
        write_text(page, "", &format!("{margin}{} {}{end}", step.check_lead_in(), step.check))?;
    }
    if let Some(postcondition) = &step.postcondition {
        write_command(page, &margin, &postcondition.run)?;
    }
    for branch in step.own_branches() {
        write_text(page, "", &format!("{margin}{}", branch.text))?;
        for step in &branch.steps {
            write_step(page, "", &format!("{margin}- "), step)?;
        }
    }
    Ok(())
}

fn write_text(page: &mut TextWriter<'_>, label: &str, text: &str) -> io::Result<()> {
    page.write_field(label, &printable(text.as_bytes()))
}

/// Writes a command on one line, so that it can be copied and run unchanged.
fn write_command(page: &mut TextWriter<'_>, margin: &str, command: &str) -> io::Result<()> {
    let command = page.paint(AnsiColor::Cyan.on_default(), command);
    page.write_labeled_line("", &format!("{margin}  {command}"))
}
