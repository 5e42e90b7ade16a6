//! Renders the plan of the `verify` command, so that the user can approve it before anything runs.

use std::io::{self, Write};
use std::path::Path;

use anstyle::{AnsiColor, Style};
use galera_rca_diagnosis::verify::{CheckMethod, PlannedCheck};
use galera_rca_document::printable::printable;
use galera_rca_document::{DiagnosisCheck, Document};
use galera_rca_readiness::conditions::{Argument, BoundCondition};

use super::text::{TextOptions, TextWriter};

/// What is gathered for a node that is not collected, whatever its diagnoses are.
const COMMON_FACTS: &str = "The unit, the addresses, the firewall and the data directory are examined as by \
                            'galera-rca collect'.";

/// Writes the checks grouped by diagnosis: which conditions will be decided, what cannot be checked from this machine, and
/// the commands that will run for each, which are given as shell text. `archive` is where the evidence of this host
/// will be saved, if it is collected.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write_plan(
    out: &mut dyn Write,
    document: &Document,
    checks: &[(&PlannedCheck, Vec<String>)],
    archive: Option<&Path>,
    options: TextOptions,
) -> io::Result<()> {
    let mut page = TextWriter { out, options };
    if checks.is_empty() && archive.is_none() {
        return page.write_headline(Style::new().bold(), "NOTHING", "to verify: no diagnosis has a check");
    }

    let runnable = checks.iter().filter(|(planned, _)| !matches!(planned.method, CheckMethod::Skip(_))).count();
    let headline = match runnable {
        0 if archive.is_some() => "a read-only collection".to_owned(),
        0 => "no checks can run on this host".to_owned(),
        1 => "1 read-only check".to_owned(),
        _ => format!("{runnable} read-only checks"),
    };
    page.write_headline(Style::new().bold(), "PLAN", &headline)?;
    if let Some(archive) = archive {
        let path = printable(archive.to_string_lossy().as_bytes());
        let text = format!(
            "The commands of 'galera-rca collect' run on this host, and their result is saved as {path}. The paths, \
             programs, names and group ports that its diagnoses name are examined too."
        );
        page.write_field("", &text)?;
    } else if runnable > 0 {
        page.write_field("", COMMON_FACTS)?;
    }

    for diagnosis_checks in checks.chunk_by(|(left, _), (right, _)| left.diagnosis_index == right.diagnosis_index) {
        let Some((first, _)) = diagnosis_checks.first() else { continue };
        let Some(diagnosis) = document.diagnoses.get(first.diagnosis_index) else { continue };

        page.write_section_title(&format!("{}. {}", diagnosis.rank, diagnosis.title))?;
        for (planned, commands) in diagnosis_checks {
            if let Some(check) = diagnosis.verify.get(planned.check_index) {
                write_check(&mut page, check, &planned.method, commands)?;
            }
        }
    }
    Ok(())
}

/// Writes what one check decides or why it must be run by hand, followed by the `commands` that will run for it.
fn write_check(
    page: &mut TextWriter<'_>,
    check: &DiagnosisCheck,
    method: &CheckMethod,
    commands: &[String],
) -> io::Result<()> {
    match (method, &check.spec.condition) {
        (CheckMethod::Skip(reason), _) => {
            write_command(page, "MANUAL", &check.run)?;
            page.write_field("", &format!("  {}", printable(reason.as_bytes())))?;
        }
        (_, Some(condition)) => page.write_field("CHECK", &describe_condition(condition, &check.on))?,
        // Its commands are listed below and need no heading.
        (_, None) => {}
    }

    for (index, command) in commands.iter().enumerate() {
        let label = match method {
            CheckMethod::Run { .. } if index == 0 => "CHECK",
            CheckMethod::Run { .. } => "FALLBACK",
            _ => "",
        };
        write_command(page, label, command)?;
    }
    Ok(())
}

/// Writes an escaped command on one line.
fn write_command(page: &mut TextWriter<'_>, label: &str, command: &str) -> io::Result<()> {
    let command = page.paint(AnsiColor::Cyan.on_default(), &printable(command.as_bytes()));
    page.write_labeled_line(label, &command)
}

/// Formats a condition with its nodes and arguments, as in `Is this true on db1 (/srv/cert.pem)? The file exists.`
fn describe_condition(condition: &BoundCondition, on: &str) -> String {
    // The data directory is not shown by path, because the configured one may differ from the one in the log.
    let describe_argument = |argument: &Argument| match (argument.name.as_str(), &argument.value) {
        ("datadir", _) | ("write_directory", None) => "its data directory".to_owned(),
        (name, None) => format!("its {name}"),
        (_, Some(value)) => value.clone(),
    };
    let arguments = Vec::from_iter(condition.arguments.iter().map(describe_argument)).join(", ");
    let arguments = if arguments.is_empty() { arguments } else { format!(" ({arguments})") };
    printable(format!("Is this true on {on}{arguments}? {}", condition.definition().requirement).as_bytes())
}
