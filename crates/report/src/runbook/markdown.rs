//! Renders a recovery plan as Markdown.

use std::io::{self, Write};

use galera_rca_diagnosis::plan::{Plan, Step, default_branch};
use galera_rca_rules::tables::RunbookStage;

use super::NOTHING_TO_REPAIR;
use crate::markdown::{code_block, escape_untrusted, risk_suffix};

/// Writes the plan as a page with a title, or a sentence that says that none is needed.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write_page(out: &mut dyn Write, plan: Option<&Plan>) -> io::Result<()> {
    let Some(plan) = plan else { return writeln!(out, "{NOTHING_TO_REPAIR}") };
    writeln!(out, "# Runbook: {}\n", escape_untrusted(&plan.title))?;
    write_plan(out, plan)
}

/// Writes the plan without its title.
pub(crate) fn write_plan(out: &mut dyn Write, plan: &Plan) -> io::Result<()> {
    writeln!(out, "{}", escape_untrusted(&plan.situation))?;
    for obstacle in plan.assumption.iter().chain(&plan.obstacles) {
        writeln!(out, "\n{}", escape_untrusted(obstacle))?;
    }
    let mut stage = None;
    for (index, step) in plan.steps.iter().enumerate() {
        if stage.replace(step.stage) != Some(step.stage) {
            writeln!(out, "\n**{}**\n", stage_name(step.stage))?;
        }
        write_step(out, &format!("{}. ", index + 1), step)?;
    }
    if let Some(branch) = default_branch(&plan.steps) {
        writeln!(out, "\n{}\n", escape_untrusted(&branch.text))?;
        branch.steps.iter().try_for_each(|step| write_step(out, "- ", step))?;
    }
    if !plan.prevention.is_empty() {
        writeln!(out, "\n**Prevent**\n")?;
    }
    for advice in &plan.prevention {
        writeln!(out, "- {}", escape_untrusted(advice))?;
    }
    writeln!(out)
}

/// Writes a list item. Its content is indented by the width of `marker`, which makes it part of the item.
fn write_step(out: &mut dyn Write, marker: &str, step: &Step) -> io::Result<()> {
    let margin = " ".repeat(marker.len());
    let on = if step.on.is_empty() { String::new() } else { format!("On {}: ", escape_untrusted(&step.on)) };
    writeln!(out, "{marker}{on}{}{}", escape_untrusted(&step.text), risk_suffix(step.risk))?;
    write_code(out, &margin, &step.run.join("\n"))?;
    write_code(out, &margin, &step.paste)?;
    if !step.check.is_empty() {
        writeln!(out, "{margin}- {} {}.", step.check_lead_in(), escape_untrusted(&step.check))?;
    }
    if let Some(postcondition) = &step.postcondition {
        write_code(out, &format!("{margin}  "), &postcondition.run)?;
    }
    for branch in step.own_branches() {
        writeln!(out, "{margin}- {}", escape_untrusted(&branch.text))?;
        for step in &branch.steps {
            write_step(out, &format!("{margin}  - "), step)?;
        }
    }
    Ok(())
}

fn write_code(out: &mut dyn Write, margin: &str, code: &str) -> io::Result<()> {
    if code.is_empty() {
        return Ok(());
    }
    code_block(code).lines().try_for_each(|line| writeln!(out, "{margin}{line}"))
}

fn stage_name(stage: RunbookStage) -> &'static str {
    match stage {
        RunbookStage::Isolate => "Isolate",
        RunbookStage::Confirm => "Confirm",
        RunbookStage::Fix => "Fix",
        RunbookStage::Rejoin => "Rejoin",
        RunbookStage::Verify => "Verify",
    }
}
