//! Renders the result of the `bootstrap` command for a terminal.

use std::io::{self, Write};

use anstyle::AnsiColor;
use galera_rca_document::printable::printable;
use galera_rca_plan::Plan;
use galera_rca_plan::bootstrap::answer::BootstrapAnswer;
use galera_rca_plan::bootstrap::excluded::ExcludedNode;
use galera_rca_plan::bootstrap::{BootstrapCandidate, NO_NODE_TO_BOOTSTRAP};
use galera_rca_text::prose::format_name_list;

use super::text::{TextOptions, TextWriter};

/// Writes the node to bootstrap from, or the evidence that is missing to choose one, followed by each node's position
/// and the recovery plan.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write(out: &mut dyn Write, answer: &BootstrapAnswer, options: TextOptions) -> io::Result<()> {
    let decision = &answer.decision;
    let mut page = TextWriter { out, options };
    match &decision.bootstrap {
        Some(node) => page.write_headline(AnsiColor::Green.on_default().bold(), "BOOTSTRAP", node.name())?,
        None => write_refusals(&mut page, answer)?,
    }

    for (index, node) in decision.excluded.iter().enumerate() {
        page.write_field(if index == 0 { "EXCLUDED" } else { "" }, &escape(&describe_excluded(node)))?;
    }
    for (index, node) in decision.nodes.iter().enumerate() {
        page.write_field(if index == 0 { "EVIDENCE" } else { "" }, &escape(&describe_node(node)))?;
    }

    let Some(plan) = &answer.plan else { return Ok(()) };
    // The lines above have the positions and the refusals already.
    let mut plan = Plan { positions: Vec::new(), ..plan.clone() };
    plan.obstacles.retain(|obstacle| !obstacle.starts_with(NO_NODE_TO_BOOTSTRAP));
    writeln!(out)?;
    super::runbook::write_text(out, Some(&plan), options)
}

/// Writes that no node may be bootstrapped yet, and which evidence is missing to choose one.
fn write_refusals(page: &mut TextWriter<'_>, answer: &BootstrapAnswer) -> io::Result<()> {
    let appears_running = !answer.appear_running.is_empty();
    let headline = match answer.plan.as_ref().and_then(Plan::bootstrapped_node) {
        _ if appears_running => "The cluster appears to be running, so do not bootstrap any node".to_owned(),
        Some(name) => format!("Do not bootstrap {name} before the earlier steps of the runbook below"),
        None => "Do not bootstrap any node based on these files".to_owned(),
    };

    // Scripts match the first word of the output, which is `BOOTSTRAP` or `NONE`.
    page.write_headline(AnsiColor::Red.on_default().bold(), "NONE YET", &headline)?;
    if appears_running {
        page.write_field("STATUS", &describe_running(&answer.appear_running))?;
    }

    for refusal in &answer.decision.refusals {
        page.write_field("MISSING", &escape(&refusal.doubt))?;
        page.write_field("", &format!("  Provide {}", escape(&refusal.ask)))?;
        // Commands are never wrapped, so that they can be copied and run unchanged.
        if let Some(command) = &refusal.run {
            let command = page.paint(AnsiColor::Cyan.on_default(), &escape(command));
            page.write_labeled_line("", &format!("     {command}"))?;
        }
    }
    Ok(())
}

fn describe_running(nodes: &[String]) -> String {
    let names = format_name_list(nodes);
    let verb = if nodes.len() == 1 { "was" } else { "were" };
    format!(
        "{names} {verb} in service at the end of the logs. While any node is in service, start the others normally. Continue below \
         only if all servers have stopped since, as after a power loss."
    )
}

/// Formats a node's last known position (`uuid:seqno`), its source, and the evidence that the node has stopped.
fn describe_node(node: &BootstrapCandidate) -> String {
    let position = match &node.position {
        Some(position) => format!("{}:{} ({})", position.uuid, position.seqno, position.proof),
        None => "position unknown".to_owned(),
    };
    let stopped = node.stopped.as_deref().unwrap_or("no evidence that it has stopped");
    format!("{}: {position}; {stopped}", node.name)
}

fn describe_excluded(node: &ExcludedNode) -> String {
    let position = match (&node.position, node.at_least) {
        (Some(position), _) => format!("{}:{} ({})", position.uuid, position.seqno, position.proof),
        (None, Some(seqno)) => format!("position unknown, but it reached seqno {seqno}"),
        (None, None) => "position unknown".to_owned(),
    };
    format!("{}: {position}; {}", node.name, node.describe_loss())
}

/// Escapes control and invisible characters in untrusted text.
fn escape(text: &str) -> String {
    printable(text.as_bytes())
}
