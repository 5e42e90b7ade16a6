//! Converts the result of a check into a [`Finding`], and writes its text.

use galera_rca_document::printable::printable;
use galera_rca_document::{Diagnosis, Evidence, EvidenceRole, Source, run_on_label};
use galera_rca_log::parse::version::Version;
use galera_rca_model::ids::LogId;
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::placeholder::{TemplateSegment, parse_template};
use galera_rca_rules::schema::{CaptureType, Role, RunOn, Severity};
use galera_rca_rules::tables::{ConfigCheck, config_check};

use super::finding::CheckFinding;
use crate::diagnose::commands::checks::{CommandTarget, Placeholders, TargetNode};
use crate::diagnose::matching::finding::{Finding, FindingText, ObservedFault, Scope};
use crate::diagnose::text::diagnosis::{DiagnosisTemplate, MAX_EVIDENCE_LINES, build_diagnosis};
use crate::node_config::CitedFileLine;
use galera_rca_text::fill::{self, PlaceholderLookup};

impl CheckFinding {
    /// Returns the finding for the pipeline, or `None` if the check ID is unknown. A test ensures that none is.
    pub(crate) fn into_finding(self, source: Source) -> Option<Finding<'static>> {
        let check = config_check(self.check_id)?;
        let observed = ObservedFault {
            confidence: check.confidence,
            node: Some(self.node.escaped()),
            observed_by: self.command_target(RunOn::This).nodes,
            count: 1,
            evidence: self.evidence.iter().take(MAX_EVIDENCE_LINES).map(|line| to_evidence(&self, line)).collect(),
            ..ObservedFault::default()
        };
        let is_out_of_service = check.is_symptom && check.severity >= Severity::Error;
        let nodes_out = if is_out_of_service { observed.observed_by.clone() } else { Vec::new() };
        Some(Finding {
            source,
            rule: &check.id,
            role: (self.prevents_start || check.category == "consistency").then_some(Role::Cause),
            severity: check.severity,
            precedence: check.confidence,
            observed,
            scope: Scope {
                nodes_out,
                effect: self.effect,
                explains: &check.explains,
                is_root_cause: check.is_root_cause,
                is_state: check.is_symptom,
                prevents_start: self.prevents_start,
                ..Scope::default()
            },
            text: Box::new(CheckText { check, values: self }),
        })
    }
}

/// A check and the values for its text.
struct CheckText {
    check: &'static ConfigCheck,
    values: CheckFinding,
}

impl FindingText for CheckText {
    fn write(&self, observed: ObservedFault) -> Diagnosis {
        let ConfigCheck { id, title, category, cause, why, impact, verify, sources, .. } = self.check;
        let (alternatives, remedy) = (&[], &[self.check.remedy()]);
        let template =
            DiagnosisTemplate { id, title, category, cause, why, impact, alternatives, verify, remedy, sources };
        let mut diagnosis = build_diagnosis(&template, observed, &self.values);
        if let Some(fix) = diagnosis.remedy.first_mut() {
            fix.paste = fix_text(self.check, &self.values);
        }
        diagnosis
    }
}

impl Placeholders for CheckFinding {
    fn get(&self, name: &str, _: Option<LogId>) -> Option<(String, CaptureType)> {
        let node = || (name == "node").then(|| (self.node.to_string(), CaptureType::Node));
        let cited = self.evidence.first().filter(|_| name == "option_file");
        let file = || cited.map(|line| (line.path_on_node().to_owned(), CaptureType::Path));
        self.values.get(name).cloned().or_else(node).or_else(file)
    }

    fn render_text(&self, text: &str) -> String {
        let sentence = escape(&fill::fill_text(text, &|name| self.get(name, None)));
        // An unnamed node is called "this node", which needs a capital letter at the start of a sentence.
        match sentence.strip_prefix("this ").filter(|_| text.starts_with('{')) {
            Some(rest) => format!("This {rest}"),
            None => sentence,
        }
    }

    fn server_versions(&self) -> Vec<Version> {
        Vec::from_iter(self.values.get("server_version").and_then(|(version, _)| Version::parse(version)))
    }

    fn command_target(&self, on: RunOn) -> CommandTarget {
        let words = if on == RunOn::This { self.node.escaped().to_string() } else { run_on_label(on).to_owned() };
        let nodes = self.node.iter().filter(|_| on == RunOn::This).map(escape).collect();
        let mut names = Vec::from_iter(self.node.iter().filter(|_| on != RunOn::Peer));
        if !matches!(on, RunOn::This | RunOn::Client) {
            let all = self.containers.keys().map(String::as_str);
            names.extend(all.filter(|name| self.node.iter().all(|own| own != *name)));
        }
        let target = |name: &str| TargetNode { name: escape(name), log: None, platform: self.platform_of(name) };
        let primary = target(names.first().copied().unwrap_or_default());
        let others = names.into_iter().skip(1).filter(|_| !self.containers.is_empty() && on != RunOn::Client);
        CommandTarget { description: words, nodes, primary, others: others.map(target).collect(), has_all_logs: false }
    }

    fn platform(&self) -> Platform {
        if self.containers.is_empty() {
            return Platform::default();
        }
        self.platform_of(self.node.iter().next().unwrap_or_default())
    }
}

impl CheckFinding {
    /// Returns the platform of a node. One of which nothing is known is assumed to run like the others.
    pub(crate) fn platform_of(&self, node: &str) -> Platform {
        match (self.containers.get(node), self.containers.values().next()) {
            (Some(own), _) => own.clone(),
            (None, Some(other)) => other.without_target(),
            (None, None) => self.platform.clone(),
        }
    }
}

fn to_evidence(finding: &CheckFinding, cited: &CitedFileLine) -> Evidence {
    Evidence {
        input: escape(&cited.input),
        line: cited.line,
        node: finding.node.escaped().to_string(),
        time: None,
        text: escape(&cited.text),
        role: EvidenceRole::Decisive,
        note: String::new(),
        deciding: String::new(),
    }
}

/// Returns the shell command or the option file lines that fix `finding`. Each line is escaped, so that a newline in a
/// value cannot start another option.
pub(super) fn fix_text(check: &ConfigCheck, finding: &CheckFinding) -> String {
    let lookup: &PlaceholderLookup<'_> = &|name| finding.get(name, None);
    if !check.command.is_empty() {
        return escape(&fill::fill_command(&check.command, lookup).text);
    }
    let default_lines = || check.fix.lines().map(|line| fill_option_line(line, lookup)).collect();
    let lines: Vec<String> = if finding.fix.is_empty() { default_lines() } else { finding.fix.clone() };
    lines.iter().map(|line| escape(line)).collect::<Vec<_>>().join("\n")
}

/// Fills the placeholders of an option file line. Values are inserted verbatim, without quoting or truncation.
fn fill_option_line(template: &str, lookup: &PlaceholderLookup<'_>) -> String {
    let filled = parse_template(template).into_iter().map(|segment| match segment {
        TemplateSegment::Text(text) => text.to_owned(),
        TemplateSegment::Placeholder { name, fallback: otherwise, .. } => match lookup(name) {
            Some((value, _)) => value,
            None => otherwise.map_or_else(|| format!("<{name}>"), str::to_owned),
        },
    });
    filled.collect()
}

fn escape(text: &str) -> String {
    printable(text.as_bytes())
}
