//! Turns a matched stall rule into a diagnosis: the node and connection at fault, the start time, the impact and the
//! remedy.

use std::collections::{BTreeMap, BTreeSet};

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_document::history::{LogPosition, QuotedLine};
use galera_rca_document::node_id::{NodeId, NodeList};
use galera_rca_document::node_status::NodeStatus;
use galera_rca_document::printable::printable;
use galera_rca_document::stall::{BlockingConnection, StallDetails};
use galera_rca_document::{AlternativeCause, Effect, Evidence, EvidenceRole, RemedyStep, Source};
use galera_rca_model::identity::id::host_of;
use galera_rca_model::state::OperationalState;
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::schema::{CaptureType, RemedyKind, Risk, Severity};
use galera_rca_rules::tables::stall::{COMMITS_BLOCKED_INDICATOR, IndicatorTarget, StallRule, StallScope};
use galera_rca_rules::tables::stall_condition::NodeMeasure;
use galera_rca_rules::tag::Tag;

use super::evaluator::{StallEvaluator, StallMatch};
use super::metric::{StallCitation, flow_control_paused_percent, node_metric};
use super::sample::{NodeSample, SampledConnection, WaitKind};
use crate::check::CheckFinding;
use crate::description::{Description, MAX_EVIDENCE_LINES};
use crate::finding::{Finding, FindingText, ObservedFault, Scope};
use crate::write::commands::checks::Placeholders;
use crate::write::template::Template;
use crate::write::title::DiagnosisNodes;
use galera_rca_text::fill;
use galera_rca_text::prose::format_name_list;
use galera_rca_text::sudo::with_sudo;

/// Caps the confidence of a diagnosis whose command targets a connection that is only suspected.
const MAX_SUSPECT_CONFIDENCE: f64 = 0.7;

/// Limits the further suspected connections that are listed as alternatives.
const MAX_OTHER_SUSPECTS: usize = 3;

/// Builds the diagnosis of one matched stall rule.
pub(crate) struct StallDiagnosisBuilder<'a> {
    matched: &'a StallMatch<'a>,
    evaluator: &'a StallEvaluator<'a>,
    /// The platform of each node, if any node is a container or pod.
    containers: &'a BTreeMap<NodeId, Platform>,
    /// The first of the matched nodes.
    node: &'a NodeSample,
    /// The nodes whose commits are held up, including `node`. Empty if the rule affects only some clients.
    affected: Vec<&'a NodeSample>,
    /// The affected nodes that are not at fault in any match.
    victims: Vec<&'a str>,
}

impl<'a> StallDiagnosisBuilder<'a> {
    /// Determines the affected nodes. `blamed_nodes` lists the nodes at fault in any match. Returns `None` if the match
    /// has no node.
    pub(crate) fn new(
        matched: &'a StallMatch<'a>,
        evaluator: &'a StallEvaluator<'a>,
        containers: &'a BTreeMap<NodeId, Platform>,
        blamed_nodes: &BTreeSet<&str>,
    ) -> Option<Self> {
        let node = *matched.nodes.first()?;
        let hangs = |sample| evaluator.evaluate_indicator(COMMITS_BLOCKED_INDICATOR, sample).is_some();
        // Peers keep committing until the receive queue of a hanging node is full and triggers flow control.
        let waits = |peer: &&'a NodeSample| {
            peer.has_counters() && (hangs(peer) || !hangs(node) || flow_control_paused_percent(peer) > Some(0.0))
        };
        let affected: Vec<&NodeSample> = match matched.rule.holds_up {
            StallScope::Cluster => [node].into_iter().chain(node.peers(evaluator.nodes).filter(waits)).collect(),
            StallScope::Node => matched.nodes.clone(),
            StallScope::Clients => Vec::new(),
        };
        // Victims are listed only if some node is blamed. Otherwise any of them could be the cause.
        let names = affected.iter().map(|node| node.name.as_str()).filter(|_| matched.blames_nodes());
        let victims = names.filter(|name| !blamed_nodes.contains(name)).collect();
        Some(Self { matched, evaluator, containers, node, affected, victims })
    }

    /// Returns the finding, whose text this builder writes later.
    pub(crate) fn into_finding(self) -> Finding<'a> {
        let rule = self.matched.rule;
        let (began, now) = (self.start_time(), self.node.sampled_at());
        let confidence =
            if self.is_aimed_at_suspect() { rule.confidence.min(MAX_SUSPECT_CONFIDENCE) } else { rule.confidence };
        let observed_by = Vec::from_iter(self.matched.nodes.iter().map(|node| NodeId::new(&node.name)));
        let observed = ObservedFault {
            confidence,
            node: self.matched.blames_nodes().then(|| observed_by.iter().collect()),
            observed_by,
            first_seen: began.or(now).map(Into::into),
            last_seen: now.map(Into::into),
            began,
            count: 1,
            evidence: self.citations().iter().take(MAX_EVIDENCE_LINES).map(to_evidence).collect(),
            ..ObservedFault::default()
        };
        let severity = if self.is_hanging() { rule.severity.max(Severity::Error) } else { rule.severity };
        let effect = (severity >= Severity::Error).then_some(Effect::ClientsFailing);
        let scope = Scope { effect, explains: &rule.explains, tags: rule.tags.clone(), ..Scope::default() };
        let (source, role, precedence) = (Source::Stall, Some(rule.role), confidence);
        Finding { source, rule: &rule.id, role, severity, precedence, observed, scope, text: Box::new(self) }
    }

    /// Changes the state of the serving nodes that the stall affects to blocking, stalled or waiting. Such nodes still
    /// report `Synced`.
    pub(crate) fn mark_stalled_nodes(&self, statuses: &mut [NodeStatus]) {
        let origin_state = match self.matched.rule.holds_up {
            StallScope::Cluster if self.matched.blames_nodes() => OperationalState::Blocking,
            StallScope::Cluster | StallScope::Node if self.is_hanging() => OperationalState::Stalled,
            _ => return,
        };
        let lines = Vec::from_iter(self.citations().iter().map(to_evidence));
        for status in statuses.iter_mut().filter(|status| status.state.is_available()) {
            let is_victim = self.victims.iter().any(|victim| NodeId::new(victim) == status.node);
            if !is_victim && self.matched.nodes.iter().all(|node| NodeId::new(&node.name) != status.node) {
                continue;
            }
            let line = lines.iter().find(|line| line.node.is_only(&status.node)).or(lines.first());
            status.proof = line.map(|line| QuotedLine {
                node: line.node.single().unwrap_or(&status.node).clone(),
                place: LogPosition { input: line.input.clone(), line: line.line, time: None, at: None },
                text: line.text.clone(),
            });
            status.state = if is_victim { OperationalState::Waiting } else { origin_state };
            status.since = self.start_time().map(Into::into);
        }
    }

    fn is_aimed_at_suspect(&self) -> bool {
        self.is_culprit_unproven() && !self.matched.rule.command.is_empty()
    }
}

impl FindingText for StallDiagnosisBuilder<'_> {
    fn describe(&self, observed: &ObservedFault) -> Description {
        let rule = self.matched.rule;
        let connection = self.blocking_connection();
        let values = self.placeholder_values(&self.citations(), connection.as_ref());
        let lookup = |name: &str| values.values.get(name).cloned();
        let adapted = if rule.command.is_empty() {
            String::new()
        } else {
            values.platform_of(&NodeId::new(&self.node.name)).adapt(&rule.command).run
        };
        let command = fill::fill_command(&adapted, &lookup);

        let mut result = template(rule, &rule.known_tags()).fill(observed, &values);
        let nodes = observed.node.iter().flat_map(NodeList::iter).collect();
        let observers = observed.observed_by.iter().collect();
        let subject = DiagnosisNodes { nodes, observers, also_on: Vec::new() };
        let render = |text: &str| values.render_text(text);
        result.title = subject.title(&rule.title, render);
        result.cause = subject.cause(&rule.cause, render).into();

        result.tags.extend((rule.holds_up == StallScope::Cluster).then_some(Tag::SlowCommits));
        let stall = self.stall_details(&fill::fill_text(&rule.avoid, &lookup));
        result.impact = self.impact_text(&stall.victims);
        result.alternatives.extend(self.other_suspects());

        // The checks of a rule with a command only serve to find the connection, so they are dropped once the command
        // is complete.
        let is_command_complete = command.missing.is_empty();
        if !rule.command.is_empty() && is_command_complete {
            result.verify.clear();
        }

        if let Some(first) = result.remedy.first_mut() {
            if is_command_complete {
                first.paste = escape(&with_sudo(&command.text));
            }
            if self.is_aimed_at_suspect() {
                first.step =
                    format!("This connection is only a suspect, so check with its owner first. {}", first.step);
            }
        }
        if !stall.avoid.is_empty() {
            result.remedy.push(RemedyStep::new(RemedyKind::Protect, Risk::None, stall.avoid.clone()));
        }
        Description { connection, stall: Some(stall), ..result }
    }
}

impl<'a> StallDiagnosisBuilder<'a> {
    /// Returns whether commits hang on any affected node.
    fn is_hanging(&self) -> bool {
        self.affected.iter().any(|node| self.evaluator.evaluate_indicator(COMMITS_BLOCKED_INDICATOR, node).is_some())
    }

    /// Returns when the longest wait began. Returns `None` if that is unknown, or if the affected nodes are slow but
    /// not hanging.
    fn start_time(&self) -> Option<NaiveDateTime> {
        let waited = self.longest_wait_secs().filter(|_| self.is_hanging() || self.affected.is_empty())?;
        self.node.sampled_at()?.checked_sub_signed(TimeDelta::try_seconds(waited as i64)?)
    }

    /// Returns the longest wait on the affected nodes, if it is at least two seconds.
    fn longest_wait_secs(&self) -> Option<f64> {
        let waits = self.affected.iter().chain([&self.node]).filter_map(|node| node.longest_wait_secs);
        waits.max_by(f64::total_cmp).filter(|seconds| *seconds >= 2.0)
    }

    fn is_culprit_unproven(&self) -> bool {
        self.matched.culprit.as_ref().is_some_and(|(indicator, _)| indicator.is_suspicion)
    }

    fn culprit(&self) -> Option<&'a SampledConnection> {
        self.matched.culprit.as_ref()?.1.connections.first().copied()
    }

    /// Returns the connection that executes the offending statement. If the statement has finished on its origin node,
    /// this is an applier thread on a peer.
    fn executing_connection(&self) -> Option<&'a SampledConnection> {
        let appliers =
            self.matched.evidence.connections.iter().copied().filter(|connection| connection.process.is_applier());
        let busy = appliers.filter(|connection| connection.waits_for() == WaitKind::Nothing);
        self.culprit().into_iter().chain(busy).find(|connection| !connection.statement().is_empty())
    }

    fn blocking_connection(&self) -> Option<BlockingConnection> {
        let text = |text: &str| Some(escape(text)).filter(|text| !text.is_empty());
        let statement = self.executing_connection().and_then(|connection| text(connection.statement()));
        let Some(((indicator, _), culprit)) = self.matched.culprit.as_ref().zip(self.culprit()) else {
            return statement.is_some().then(|| BlockingConnection {
                statement,
                proven: true,
                ..BlockingConnection::default()
            });
        };
        let (id, process) =
            ((indicator.of == IndicatorTarget::Connection).then_some(culprit.process.id), &culprit.process);
        Some(BlockingConnection {
            id,
            user: text(&process.user),
            host: text(host_of(&process.host)),
            statement,
            proven: !indicator.is_suspicion,
        })
    }

    /// Returns the distinct lines to cite. The line that proves the culprit comes first, while lines that only support
    /// a suspicion follow the certain evidence.
    fn citations(&self) -> Vec<StallCitation> {
        let culprit = self.matched.culprit.as_ref().map_or(&[][..], |(_, evidence)| &evidence.lines);
        let (first, rest) = culprit.split_at(culprit.len().min(usize::from(!self.is_culprit_unproven())));
        let in_use = self
            .node
            .activity
            .tables_in_use
            .last()
            .into_iter()
            .flatten()
            .filter(|lock| self.node.is_lock_awaited(lock));
        let mut lines = [first, &self.matched.evidence.lines, rest].concat();
        lines.extend(in_use.map(|lock| StallCitation::for_lock(self.node, lock)));
        let mut cited = BTreeSet::new();
        lines.retain(|line| cited.insert((line.position.input.clone(), line.text.clone())));
        lines
    }

    /// Returns a finding that only carries the values of the placeholders in the rule text.
    fn placeholder_values(&self, lines: &[StallCitation], connection: Option<&BlockingConnection>) -> CheckFinding {
        let names: NodeList = self.matched.nodes.iter().map(|node| NodeId::new(&node.name)).collect();
        let BlockingConnection { id, user, statement, .. } = connection.cloned().unwrap_or_default();
        let measured = |kind| node_metric(kind, self.node, self.evaluator.nodes).map(|value| value.text);
        let worked_on =
            self.executing_connection().into_iter().flat_map(|executing| &executing.locks).map(|lock| &lock.table);
        let qualifier = if self.is_culprit_unproven() { "probably " } else { "" };
        let texts = [
            ("node", Some(names.to_string())),
            ("effect", Some(self.effect_text())),
            ("who", self.culprit().map(|culprit| format!("{qualifier}{}", describe_connection(culprit)))),
            ("connection", id.map(|id| id.to_string())),
            ("user", user),
            ("statement", statement),
            ("table", lines.iter().map(|line| &line.table).chain(worked_on).find(|name| !name.is_empty()).cloned()),
            ("loss", self.culprit().and_then(|culprit| rollback_cost(culprit, self.node))),
            ("remaining", self.executing_connection().and_then(progress_text)),
            ("others", Some(format_name_list(&unsampled_hosts(self.node, self.evaluator.nodes)))),
            ("disk", measured(NodeMeasure::FullDisk)),
            ("silence", measured(NodeMeasure::Silence)),
            ("server_version", self.node.text("version").map(str::to_owned)),
        ];
        let values = texts.into_iter().filter_map(|(name, text)| Some((name, (text?, CaptureType::Text)))).collect();
        CheckFinding { node: names, values, containers: self.containers.clone(), ..CheckFinding::default() }
    }

    /// Describes what is blocked, as the start of the headline, such as "All commits hang".
    fn effect_text(&self) -> String {
        let peers_unaffected =
            self.affected.len() == 1 && self.node.peers(self.evaluator.nodes).any(NodeSample::has_counters);
        let is_local = self.matched.rule.holds_up != StallScope::Cluster || peers_unaffected;
        let is_committing = self.longest_wait_secs().is_none() && self.node.rate("wsrep_last_committed") > Some(0.0);
        match (is_local, self.is_hanging()) {
            (true, true) => format!("Writes on {} are blocked", self.node.name),
            (true, false) => format!("Writes on {} are delayed", self.node.name),
            (false, true) if is_committing => "All commits are slow".to_owned(),
            (false, true) => "All commits are blocked".to_owned(),
            (false, false) => "All commits are delayed".to_owned(),
        }
    }

    fn impact_text(&self, victims: &[String]) -> String {
        let nodes = if self.affected.is_empty() { &self.matched.nodes } else { &self.affected };
        let connections = nodes.iter().flat_map(|node| &node.connections);
        let count = connections
            .filter(|connection| !connection.process.is_system() && connection.waits_for() != WaitKind::Nothing)
            .count();
        let sentences = [
            self.longest_wait_secs()
                .filter(|_| count > 0)
                .map(|time| format!("Waiting clients: {count}, for up to {}.", format_seconds(time))),
            self.node
                .rate("wsrep_last_committed")
                .map(|rate| format!("Throughput is {rate:.0} commits per second on {}.", self.node.name)),
            flow_control_paused_percent(self.node)
                .filter(|share| *share >= 1.0)
                .map(|share| format!("Flow control pauses the cluster {share:.0}% of the time.")),
            (!victims.is_empty()).then(|| format!("Affected, but not the cause: {}.", victims.join(", "))),
        ];
        escape(&sentences.into_iter().flatten().collect::<Vec<_>>().join(" "))
    }

    fn stall_details(&self, avoid: &str) -> StallDetails {
        let victims = self.victims.clone();
        let warning = match victims[..] {
            [] => String::new(),
            [victim] => format!("Do not restart {victim}: it is not the cause."),
            _ => format!("Do not restart {}: they are not the cause.", format_name_list(&victims)),
        };
        StallDetails {
            victims: victims.into_iter().map(escape).collect(),
            avoid: escape(format!("{warning} {avoid}").trim()),
        }
    }

    fn other_suspects(&self) -> impl Iterator<Item = AlternativeCause> {
        let suspects = self
            .matched
            .culprit
            .iter()
            .filter(|(indicator, _)| indicator.is_suspicion && indicator.of == IndicatorTarget::Connection);
        suspects.flat_map(|(_, evidence)| evidence.connections.iter().skip(1).take(MAX_OTHER_SUSPECTS)).map(
            |connection| AlternativeCause {
                cause: escape(&format!(
                    "The cause may instead be {}, which is a slightly weaker match.",
                    describe_connection(connection)
                )),
                on: escape(&self.node.name),
                ..AlternativeCause::default()
            },
        )
    }
}

fn template<'a>(rule: &'a StallRule, tags: &'a [Tag]) -> Template<'a> {
    let StallRule { title, category, cause, why, verify, remedy, alternative: alternatives, source: sources, .. } =
        rule;
    Template { title, category, tags, cause, why, impact: "", alternatives, verify, remedy, sources }
}

fn to_evidence(line: &StallCitation) -> Evidence {
    Evidence {
        input: escape(&line.position.input),
        line: line.position.line,
        node: NodeId::new(&line.node).into(),
        time: None,
        text: escape(&line.text),
        role: EvidenceRole::Decisive,
        note: line.note.clone(),
        deciding: String::new(),
    }
}

fn describe_connection(connection: &SampledConnection) -> String {
    let idle = if connection.process.is_idle() { ", idle" } else { "" };
    format!("connection {} (user {}{idle})", connection.process.id, connection.process.user)
}

/// Describes what killing the connection would roll back. Returns `None` if the inputs have no transaction data.
fn rollback_cost(connection: &SampledConnection, node: &NodeSample) -> Option<String> {
    match connection.transaction.as_ref().map(|transaction| transaction.rows_modified) {
        Some(rows) if rows > 0.0 => Some(format!("its {rows} changed row(s)")),
        _ => (node.activity.transactions.len() + node.activity.monitors.len() > 0).then(|| "nothing".to_owned()),
    }
}

/// Estimates the remaining time of a statement from its reported progress. Returns `None` if it reports none.
fn progress_text(connection: &SampledConnection) -> Option<String> {
    let (done, time) = (connection.process.progress, connection.process.time);
    let describe = || {
        format!(
            "{:.0}% done after {}, about {} remaining",
            done * 100.0,
            format_seconds(time),
            format_seconds(time / done - time)
        )
    };
    (0.001..1.0).contains(&done).then(describe)
}

/// Returns the hosts of the cluster members for which there is no status snapshot.
pub(crate) fn unsampled_hosts<'a>(node: &'a NodeSample, all_nodes: &[NodeSample]) -> Vec<&'a str> {
    node.members()
        .filter(|member| !all_nodes.iter().any(|sample| sample.has_counters() && sample.has_address(member)))
        .map(host_of)
        .collect()
}

/// Formats seconds as a human-readable duration.
pub(crate) fn format_seconds(seconds: f64) -> String {
    galera_rca_rules::duration::format_seconds(seconds as i64)
}

/// Escapes untrusted text for display.
pub(crate) fn escape(text: &str) -> String {
    printable(text.as_bytes())
}
