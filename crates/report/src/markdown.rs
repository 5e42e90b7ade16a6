//! Renders a `Document` as Markdown for an issue tracker, in the same order as the text report and with all evidence.

use std::io::{self, Write};

use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{CheckOutcome, ConfidenceLevel, Diagnosis, Document, EvidenceRole, Verdict};
use galera_rca_rules::schema::{Risk, Severity};

use super::runbook::print::describe_location;
use super::summary;

/// Writes the complete Markdown report.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write(out: &mut dyn Write, document: &Document) -> io::Result<()> {
    write_header(out, document)?;
    if let Some(mixture) = document.cluster.mixed_versions_note() {
        writeln!(out, "{}\n", escape_untrusted(&mixture))?;
    }
    if document.diagnoses.is_empty() && document.startup_headlines().is_empty() {
        writeln!(out, "{}\n", empty_report_text(document))?;
    }
    for diagnosis in &document.diagnoses {
        if diagnosis.is_historical(&document.diagnoses[0]) {
            writeln!(
                out,
                "**{}. Resolved.** {}\n",
                diagnosis.rank,
                escape_untrusted(&summary::summarize_resolved(diagnosis))
            )?;
        } else {
            write_diagnosis(out, diagnosis)?;
        }
    }
    write_corrections(out, document)?;
    write_bootstrap(out, document)?;
    write_incidents(out, document)?;
    write_history(out, document)?;
    write_unexplained(out, document)?;
    write_missing_evidence(out, document)?;
    write_inputs(out, document)
}

/// Writes the verdict and the current state of each node.
pub(super) fn write_header(out: &mut dyn Write, document: &Document) -> io::Result<()> {
    let recovered = if document.recovered { " (recovered)" } else { "" };
    writeln!(out, "# Galera diagnosis: {}{recovered}\n", verdict_name(document.verdict))?;
    for forecast in document.startup_headlines() {
        writeln!(out, "**{}.** {}\n", escape_untrusted(&forecast.summary), escape_untrusted(&forecast.scope))?;
    }
    if document.now.is_empty() {
        return Ok(());
    }
    writeln!(out, "**Status**\n")?;
    summary::describe_each_node(document).try_for_each(|node| writeln!(out, "- {}", escape_untrusted(&node)))?;
    writeln!(out)?;
    summary::describe_outage(document).iter().try_for_each(|outage| writeln!(out, "{outage}\n"))
}

fn verdict_name(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Failure => "failure",
        Verdict::Warning => "warning",
        Verdict::Healthy => "healthy",
        Verdict::Unknown => "unknown",
    }
}

pub(super) fn write_bootstrap(out: &mut dyn Write, document: &Document) -> io::Result<()> {
    document
        .bootstrap
        .iter()
        .try_for_each(|advice| writeln!(out, "## Bootstrap\n\n{}\n", escape_untrusted(&advice.summary())))
}

/// Writes the table of incidents, or nothing if there are fewer than two.
pub(super) fn write_incidents(out: &mut dyn Write, document: &Document) -> io::Result<()> {
    if document.incidents.len() < 2 {
        return Ok(());
    }
    writeln!(
        out,
        "## Incidents{}\n\n| | from | to | nodes | root cause | diagnoses |\n|---|---|---|---|---|---|",
        document.time_zone_suffix()
    )?;
    for incident in &document.incidents {
        let time = |time| ReportTimestamp::format_or(time, "unknown");
        let ranks: Vec<String> = incident.diagnoses.iter().map(ToString::to_string).collect();
        let (nodes, title) = (escape_untrusted(&incident.nodes.join(", ")), escape_untrusted(&incident.title));
        let (from, to) = (time(incident.from), time(incident.to));
        writeln!(out, "| {} | {from} | {to} | {nodes} | {title} | {} |", incident.number, ranks.join(", "))?;
    }
    writeln!(out)
}

pub(super) fn write_history(out: &mut dyn Write, document: &Document) -> io::Result<()> {
    let highlights = document.history.highlights();
    if highlights.is_empty() {
        return Ok(());
    }
    writeln!(out, "## Timeline{}\n", document.time_zone_suffix())?;
    for highlight in &highlights {
        writeln!(
            out,
            "- {}: {}",
            ReportTimestamp::format_or(highlight.at, "time unknown"),
            escape_untrusted(&highlight.text)
        )?;
    }
    writeln!(out)
}

/// Returns the text that explains why a report has no diagnoses.
pub(super) fn empty_report_text(document: &Document) -> String {
    let mut sentences = vec![format!("{}.", summary::empty_report_headline(document))];
    sentences.extend(summary::liveness_note(document));
    sentences.extend(summary::short_log_note(document).map(str::to_owned));
    escape_untrusted(&sentences.join(" "))
}

pub(super) fn write_diagnosis(out: &mut dyn Write, diagnosis: &Diagnosis) -> io::Result<()> {
    writeln!(out, "## {}. {}\n", diagnosis.rank, escape_untrusted(&diagnosis.title))?;
    writeln!(
        out,
        "| severity | confidence | node | first seen | last seen | lines | rule |\n|---|---|---|---|---|---|---|"
    )?;
    let time = |time| ReportTimestamp::format_or(time, "unknown");
    let node = if diagnosis.node_known {
        escape_untrusted(&diagnosis.node.to_string())
    } else {
        format!("an unidentified peer of {}", escape_untrusted(&diagnosis.observed_by.join(", ")))
    };
    writeln!(
        out,
        "| {} | {}{} | {node} | {} | {} | {} | `{}` |\n",
        severity_name(diagnosis.severity),
        ConfidenceLevel::from_confidence(diagnosis.confidence),
        summary::maturity_note(diagnosis),
        time(diagnosis.first_seen),
        time(diagnosis.last_seen),
        diagnosis.count,
        diagnosis.rule,
    )?;
    if let Some(recovery) = diagnosis.recovery_note() {
        writeln!(out, "{}\n", escape_untrusted(&recovery))?;
    }
    for (label, text) in [("Cause", &diagnosis.cause), ("Why", &diagnosis.why), ("Impact", &diagnosis.impact)] {
        if !text.is_empty() {
            writeln!(out, "**{label}.** {}\n", escape_untrusted(text))?;
        }
    }
    if let Some(answer) = &diagnosis.verified {
        writeln!(out, "**Result.** {}\n", escape_untrusted(&answer.summary()))?;
    }
    write_evidence(out, diagnosis)?;
    write_checks(out, diagnosis)?;
    write_remedy(out, diagnosis)?;
    write_symptoms(out, diagnosis)?;
    if !diagnosis.references.is_empty() {
        let references: Vec<String> =
            diagnosis.references.iter().map(|reference| escape_keeping_links(reference)).collect();
        writeln!(out, "Sources: {}\n", references.join("; "))?;
    }
    Ok(())
}

fn write_symptoms(out: &mut dyn Write, diagnosis: &Diagnosis) -> io::Result<()> {
    if diagnosis.explains.is_empty() {
        return Ok(());
    }
    writeln!(out, "**Symptoms**\n")?;
    for symptom in &diagnosis.explains {
        let (node, title) = (escape_untrusted(&symptom.node), escape_untrusted(&symptom.title));
        let times = if symptom.count > 1 { format!(", {} times", symptom.count) } else { String::new() };
        writeln!(out, "- {title} ({node}{times}, `{}`)", symptom.rule)?;
    }
    writeln!(out)
}

fn write_evidence(out: &mut dyn Write, diagnosis: &Diagnosis) -> io::Result<()> {
    writeln!(out, "**Evidence**\n")?;
    for line in &diagnosis.evidence {
        let role = match line.role {
            EvidenceRole::Decisive => "decisive",
            EvidenceRole::Supports => "supports",
            EvidenceRole::Contradicts => "contradicts",
        };
        let note = if line.note.is_empty() { String::new() } else { format!(", {}", escape_untrusted(&line.note)) };
        writeln!(
            out,
            "- {role}, {}, {}:{}{note}",
            escape_untrusted(&line.node),
            escape_untrusted(&line.input),
            line.line
        )?;
        writeln!(out, "{}", indent(&code_block(&line.text)))?;
    }
    writeln!(out)
}

fn write_checks(out: &mut dyn Write, diagnosis: &Diagnosis) -> io::Result<()> {
    for verify in &diagnosis.verify {
        let label = if verify.safe { "**Check**" } else { "**Test** (not read-only)" };
        writeln!(
            out,
            "{label} on {}:\n\n{}\n",
            escape_untrusted(&describe_location(&verify.on)),
            code_block(&verify.run)
        )?;
        for other in verify.node_variants.iter().filter(|_| verify.answer.is_none()) {
            writeln!(out, "On {}:\n\n{}\n", escape_untrusted(&other.on), code_block(&other.run))?;
        }
        for sentence in [verify.confirmation(), verify.refutation(), verify.missing_values_note()] {
            if !sentence.is_empty() {
                writeln!(out, "- {}", escape_untrusted(&sentence))?;
            }
        }
        if !verify.lookup_command.is_empty() {
            writeln!(out, "\n{}", indent(&code_block(&verify.lookup_command)))?;
        }
        write_check_result(out, verify.answer.as_ref())?;
        writeln!(out)?;
    }
    for settled in &diagnosis.settled {
        writeln!(out, "{}\n", escape_untrusted(&settled.summary()))?;
    }
    for alternative in &diagnosis.alternatives {
        writeln!(out, "**Other possible cause:** {}", escape_untrusted(&alternative.cause))?;
        if !alternative.check.is_empty() {
            writeln!(
                out,
                "\nTo check this, run on {}:\n\n{}",
                escape_untrusted(&describe_location(&alternative.on)),
                code_block(&alternative.check)
            )?;
        }
        write_check_result(out, alternative.answer.as_ref())?;
        writeln!(out)?;
    }
    Ok(())
}

fn write_check_result(out: &mut dyn Write, answer: Option<&CheckOutcome>) -> io::Result<()> {
    let Some(answer) = answer else { return Ok(()) };
    writeln!(out, "- **Result.** {}", escape_untrusted(&answer.summary()))?;
    if !answer.output.is_empty() {
        writeln!(out, "\n{}", indent(&code_block(&answer.output.join("\n"))))?;
    }
    Ok(())
}

fn write_remedy(out: &mut dyn Write, diagnosis: &Diagnosis) -> io::Result<()> {
    if diagnosis.remedy.is_empty() {
        return Ok(());
    }
    writeln!(out, "**Fix**\n")?;
    for (index, remedy) in diagnosis.remedy.iter().enumerate() {
        writeln!(out, "{}. {}{}", index + 1, escape_untrusted(&remedy.step), risk_suffix(remedy.risk))?;
        if !remedy.paste.is_empty() {
            // The block is indented twice so that it is part of the numbered list item.
            writeln!(out, "\n{}\n", indent(&indent(&code_block(&remedy.paste))))?;
        }
    }
    writeln!(out)
}

/// Writes the combined configuration changes for each node as a diff.
fn write_corrections(out: &mut dyn Write, document: &Document) -> io::Result<()> {
    for correction in &document.corrections {
        writeln!(
            out,
            "## Configuration changes for {}\n\n{}\n",
            escape_untrusted(&correction.node),
            code_block(&correction.diff.join("\n"))
        )?;
        correction
            .decisions_note()
            .into_iter()
            .try_for_each(|caution| writeln!(out, "{}\n", escape_untrusted(&caution)))?;
    }
    Ok(())
}

pub(super) fn write_unexplained(out: &mut dyn Write, document: &Document) -> io::Result<()> {
    if document.unexplained.is_empty() {
        return Ok(());
    }
    writeln!(out, "## Unrecognized errors and warnings\n\n| count | level | first at | message |\n|---|---|---|---|")?;
    for message in &document.unexplained {
        let position = format!("{}:{}", escape_untrusted(&message.input), message.line);
        let guess =
            message.best_guess_note().map_or_else(String::new, |guess| format!(" *{}*", escape_untrusted(&guess)));
        writeln!(
            out,
            "| {} | {} | {position} | {}{guess} |",
            message.count,
            message.level,
            escape_untrusted(&message.template)
        )?;
    }
    writeln!(out)
}

pub(super) fn write_missing_evidence(out: &mut dyn Write, document: &Document) -> io::Result<()> {
    if document.missing_evidence.is_empty() {
        return Ok(());
    }
    writeln!(out, "## Missing input\n")?;
    for evidence in &document.missing_evidence {
        writeln!(out, "- {}", escape_untrusted(&evidence.summary()))?;
    }
    writeln!(out)
}

fn write_inputs(out: &mut dyn Write, document: &Document) -> io::Result<()> {
    writeln!(out, "## Inputs\n\n| node | log | format | lines | from | to | notes |\n|---|---|---|---|---|---|---|")?;
    for input in &document.inputs {
        let time = |time| ReportTimestamp::format_or(time, "-");
        writeln!(
            out,
            "| {} | {} | {} | {} | {} | {} | {} |",
            escape_untrusted(&input.node),
            escape_untrusted(&input.name),
            input.format,
            input.lines,
            time(input.first_time),
            time(input.last_time),
            escape_untrusted(&input.problems.join("; ")),
        )?;
    }
    writeln!(out, "\nGenerated by galera-rca {} with {} rules.", document.tool.version, document.tool.rules)
}

/// Returns the warning to append to a risky step, or an empty string for a safe one.
pub(super) fn risk_suffix(risk: Risk) -> &'static str {
    match risk {
        Risk::None => "",
        Risk::Low => " *(low risk)*",
        Risk::Restart => " *(requires a restart)*",
        Risk::DataLoss => " **(can lose data)**",
    }
}

pub(super) fn severity_name(severity: Severity) -> &'static str {
    match severity {
        Severity::Critical => "critical",
        Severity::Error => "error",
        Severity::Warning => "warning",
        Severity::Info => "info",
    }
}

/// Wraps `text` in a code block whose fence is longer than any run of backticks in it.
pub(super) fn code_block(text: &str) -> String {
    let longest = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest.max(2) + 1);
    format!("{fence}\n{text}\n{fence}")
}

fn indent(block: &str) -> String {
    block.lines().map(|line| format!("  {line}")).collect::<Vec<_>>().join("\n")
}

/// Escapes log text so that it cannot start a tag, link, table cell or emphasis. Words that issue trackers would turn
/// into a link or mention are formatted as inline code.
pub fn escape_untrusted(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for piece in text.split_inclusive(is_word_boundary) {
        let word = piece.trim_end_matches(is_word_boundary);
        if is_autolinked(word) {
            out.extend(["`", word, "`"]);
        } else {
            push_escaped(&mut out, word);
        }
        push_escaped(&mut out, &piece[word.len()..]);
    }
    out
}

/// Escapes rule text. Unlike [`escape_untrusted`], it leaves URLs clickable.
fn escape_keeping_links(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    push_escaped(&mut out, text);
    out
}

fn push_escaped(out: &mut String, text: &str) {
    for c in text.chars() {
        match c {
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '&' => out.push_str("&amp;"),
            '\\' | '`' | '*' | '_' | '[' | ']' | '|' | '#' | '~' => {
                out.push('\\');
                out.push(c);
            }
            '@' => out.push_str("&#64;"),
            c => out.push(c),
        }
    }
}

/// Returns whether `c` ends a word. A word without these characters is safe as inline code, even in a table cell.
fn is_word_boundary(c: char) -> bool {
    c.is_whitespace() || "`|<>()[]{}'\",;".contains(c)
}

/// Returns whether an issue tracker would turn `word` into a link or mention. Trackers do not link Galera's own address
/// schemes.
fn is_autolinked(word: &str) -> bool {
    const GALERA_SCHEMES: [&str; 4] = ["tcp", "ssl", "udp", "gcomm"];
    let word = word.to_ascii_lowercase();
    for (scheme_end, _) in word.match_indices("://") {
        if !GALERA_SCHEMES.iter().any(|scheme| word[..scheme_end].ends_with(scheme)) {
            return true;
        }
    }
    let has_link_prefix = ["www.", "mailto:", "xmpp:"].iter().any(|prefix| word.contains(prefix));
    let has_mention = word.split('@').skip(1).any(|name| name.starts_with(char::is_alphanumeric));
    has_link_prefix || has_mention
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_and_mentions_are_not_autolinked() {
        for (text, expected) in [
            ("by https://link.invalid/x_y.", "by `https://link.invalid/x_y.`"),
            ("(HTTP://link.invalid|x", "(`HTTP://link.invalid`\\|x"),
            ("'www.link.invalid'", "'`www.link.invalid`'"),
            ("ask @nobody, a@link.invalid", "ask `@nobody`, `a@link.invalid`"),
            ("tcp://10.0.0.1:4567", "tcp://10.0.0.1:4567"),
            ("'app'@'%' _x_", "'app'&#64;'%' \\_x\\_"),
        ] {
            assert_eq!(escape_untrusted(text), expected);
        }
    }
}
