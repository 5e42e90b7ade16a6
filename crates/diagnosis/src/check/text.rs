//! Converts the result of a check into a [`Finding`], and writes its text.

use galera_rca_document::printable::printable;
use galera_rca_document::{Effect, Evidence, EvidenceRole, Source, run_on_label};
use galera_rca_log::parse::version::Version;
use galera_rca_model::ids::LogId;
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::schema::{CaptureType, RemedyKind, Role, RunOn, Severity};
use galera_rca_rules::tables::{ConfigCheck, StartupOutcome, config_check};
use galera_rca_rules::tag::Tag;

use super::CheckFinding;
use crate::description::{Description, MAX_EVIDENCE_LINES};
use crate::finding::{Finding, FindingText, ObservedFault, Scope};
use crate::write::commands::checks::{CommandTarget, Placeholders, TargetNode};
use crate::write::template::Template;
use galera_rca_readiness::CitedFileLine;
use galera_rca_readiness::finding::fix_text;
use galera_rca_text::node_id::NodeId;

/// Returns the finding for the pipeline, or `None` if the check ID is unknown. A test ensures that none is.
pub(crate) fn to_finding(values: CheckFinding, source: Source) -> Option<Finding<'static>> {
    let check = config_check(values.check_id)?;
    let lines = values.first_error.iter().map(|(line, _)| line).chain(&values.evidence);
    let observed = ObservedFault {
        confidence: check.confidence,
        node: Some(values.node.clone()),
        observed_by: values.command_target(RunOn::This).nodes,
        count: 1,
        evidence: lines.take(MAX_EVIDENCE_LINES).map(|line| to_evidence(&values, line)).collect(),
        ..ObservedFault::default()
    };

    let is_out_of_service = check.is_symptom && check.severity >= Severity::Error;
    let scope = Scope {
        nodes_out: if is_out_of_service { observed.observed_by.clone() } else { Vec::new() },
        effect: values.endangers_data.then_some(Effect::DataAtRisk),
        obstacle: values.obstacle.clone(),
        explains: &check.explains,
        is_state: check.is_symptom,
        is_advice: source == Source::Check && is_advice(check, &values),
        has_repair: check.kind == RemedyKind::Restart || check.then.is_some(),
        tags: check.known_tags(),
        prevents_start: values.prevents_start,
        ..Scope::default()
    };

    Some(Finding {
        source,
        rule: &check.id,
        role: is_cause(check, &values).then_some(Role::Cause),
        severity: check.severity,
        precedence: check.confidence,
        observed,
        scope,
        text: Box::new(CheckText { check, values }),
    })
}

/// Returns whether the result of a check has the role of a cause.
fn is_cause(check: &ConfigCheck, values: &CheckFinding) -> bool {
    // Members that would refuse each other threaten the service, which is more than advice on the configuration.
    let refuses_peers = check.severity >= Severity::Error
        && values.obstacle.as_ref().is_some_and(|obstacle| obstacle.fails.condition().handshake.is_some());
    let is_inconsistency = check.known_tags().contains(&Tag::Inconsistency);
    values.prevents_start || refuses_peers || is_inconsistency || check.tags.contains(&Tag::NetworkFault)
}

/// Returns whether the result of a check is only advice, as opposed to a fault that is present or coming.
fn is_advice(check: &ConfigCheck, values: &CheckFinding) -> bool {
    let threatens_start = check.startup.is_some_and(|outcome| outcome != StartupOutcome::Joins);
    let is_coming = threatens_start || values.obstacle.is_some() || check.tags.contains(&Tag::ComingFault);
    match check.severity {
        Severity::Info => !check.tags.contains(&Tag::UnfinishedChange),
        Severity::Warning => !is_coming && !is_cause(check, values),
        Severity::Error | Severity::Critical => false,
    }
}

/// A check and the values for its text.
struct CheckText {
    check: &'static ConfigCheck,
    values: CheckFinding,
}

impl FindingText for CheckText {
    fn describe(&self, observed: &ObservedFault) -> Description {
        let ConfigCheck { title, category, cause, why, impact, verify, sources, .. } = self.check;
        let (alternatives, remedy) = (&[], &[self.check.remedy()]);
        let tags = &self.check.known_tags();
        let template = Template { title, category, tags, cause, why, impact, alternatives, verify, remedy, sources };
        let mut text = template.fill(observed, &self.values);

        if let Some(fix) = text.remedy.first_mut() {
            fix.paste = fix_text(self.check, &self.values);
            fix.example.extend(self.values.example.map(str::to_owned));
            if let Some(obstacle) = &self.values.obstacle {
                fix.set_repair(obstacle.repair.clone());
            }
        }

        for (index, repair) in self.values.preparations.iter().enumerate() {
            let Some(mut step) = text.remedy.last().cloned() else { break };
            step.set_repair(repair.clone());
            text.remedy.insert(index, step);
        }
        text
    }
}

impl Placeholders for CheckFinding {
    fn get(&self, name: &str, _: Option<LogId>) -> Option<(String, CaptureType)> {
        self.value(name)
    }

    fn render_text(&self, text: &str) -> String {
        self.render(text)
    }

    fn server_versions(&self) -> Vec<Version> {
        Vec::from_iter(self.values.get("server_version").and_then(|(version, _)| Version::parse(version)))
    }

    fn command_target(&self, on: RunOn) -> CommandTarget {
        // Only one end of a path can test it.
        if let Some((observer, _)) = self.value("observer").filter(|_| on == RunOn::Peer) {
            let on_observer = CheckFinding { node: [NodeId::new(&observer)].into_iter().collect(), ..self.clone() };
            return on_observer.command_target(RunOn::This);
        }
        let words = if on == RunOn::This { self.node.to_string() } else { run_on_label(on).to_owned() };
        let described_node = self.node.single().filter(|_| on == RunOn::This).cloned();
        let nodes = self.node.iter().filter(|_| on == RunOn::This).cloned().collect();
        let mut targets = Vec::from_iter(self.node.iter().filter(|_| on != RunOn::Peer));
        if !matches!(on, RunOn::This | RunOn::Client) {
            targets.extend(self.containers.keys().filter(|node| !self.node.contains(node)));
        }
        let target = |id: &NodeId| TargetNode { id: id.clone(), log: None, platform: self.platform_of(id) };
        let primary = target(targets.first().copied().unwrap_or(&NodeId::default()));
        let others = targets.into_iter().skip(1).filter(|_| !self.containers.is_empty() && on != RunOn::Client);
        let others = others.map(target).collect();
        CommandTarget { description: words, described_node, nodes, primary, others, has_all_logs: false }
    }

    fn platform(&self) -> Platform {
        if self.containers.is_empty() {
            return Platform::default();
        }
        self.platform_of(self.node.iter().next().unwrap_or(&NodeId::default()))
    }
}

fn to_evidence(finding: &CheckFinding, cited: &CitedFileLine) -> Evidence {
    Evidence {
        input: escape(&cited.input),
        line: cited.line,
        node: finding.node.clone(),
        time: None,
        text: escape(&cited.text),
        role: EvidenceRole::Decisive,
        note: String::new(),
        deciding: String::new(),
    }
}

fn escape(text: &str) -> String {
    printable(text.as_bytes())
}
