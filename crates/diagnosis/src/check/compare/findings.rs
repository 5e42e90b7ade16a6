//! Turns the result of a comparison into findings of the pipeline, and describes what was compared.

use std::collections::BTreeMap;

use crate::description::InconsistencyOrigin;
use galera_rca_document::comparison::{ComparisonScope, Difference, DifferingObject};
use galera_rca_document::data::{DataAnswer, DataScope, DataStatement};
use galera_rca_document::node_id::{NodeId, NodeList};
use galera_rca_document::node_status::{Liveness, NodeStatus};
use galera_rca_document::{Effect, Evidence, EvidenceRole, InputSummary, MissingEvidence, RemedyStep, Source};
use galera_rca_model::ids::LogId;
use galera_rca_model::state::OperationalState;
use galera_rca_plan::ClusterState;
use galera_rca_plan::fault::DataDifference;
use galera_rca_plan::host::Host;
use galera_rca_plan::layout::DataLayout;
use galera_rca_plan::state::Node as PlannedNode;
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::schema::{CaptureType, RemedyKind, Risk, Role, RunOn, Severity, StepTarget};
use galera_rca_rules::tables::{CompareRule, compare_rules};
use galera_rca_rules::tag::Tag;

use super::accounts::EMPTIED_RULE;
use super::observation::{Blame, Citation, Node, Observation};
use super::sql::in_container;
use super::{CompareOptions, Comparison, Disclosure, distinct_nodes};
use crate::description::{Description, MAX_EVIDENCE_LINES};
use crate::finding::{Finding, FindingText, ObservedFault, Scope};
use crate::situation::Situation;
use crate::write::commands::checks::{CommandTarget, Placeholders};
use crate::write::template::Template;
use galera_rca_text::fill::fill_text;
use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_name_list;

/// Limits the commands of one diagnosis. The next comparison lists those for the remaining objects.
const MAX_COMMANDS: usize = 20;

/// Caps the confidence in a difference that only one reading shows, because a schema change may have been under way.
const MAX_UNCONFIRMED_CONFIDENCE: f64 = 0.85;

impl Comparison {
    /// Returns what was compared, and the nodes for the planner.
    /// `platforms` has the platform of each node that runs in a container or pod.
    pub(crate) fn describe(&self, platforms: &BTreeMap<NodeId, Platform>) -> (Situation, ClusterState) {
        let nodes = distinct_nodes(&self.catalogs);
        let situation = self.describe_scope(&nodes);
        let state = self.cluster_state(&nodes, &situation.now, platforms.clone());
        (situation, state)
    }

    /// Returns the states of the nodes and the scope of the comparison.
    fn describe_scope(&self, nodes: &[Node<'_>]) -> Situation {
        let mut situation = Situation { rule_count: compare_rules().len(), ..Situation::default() };
        for node in nodes {
            add_node(&mut situation, node);
        }

        // The plan must know the nodes that are at fault because they refused the login.
        for id in self.observations.iter().flat_map(|observation| to_ids(&observation.blame.nodes)) {
            if situation.now.iter().all(|status| status.node != id) {
                let status = NodeStatus::new(id, OperationalState::Running, None);
                situation.now.push(NodeStatus { alive: Some(Liveness::Status), ..status });
            }
        }
        situation.now.sort_by(|left, right| left.node.cmp(&right.node));

        for gap in &self.gaps {
            let what = sanitize(&format!("what is needed to compare {}", gap.what));
            situation.requests.push(MissingEvidence { what, why: sanitize(&gap.why) });
        }

        situation.cluster.name = nodes.first().map(|node| sanitize(node.catalog.value("wsrep_cluster_name")));
        situation.coverage.has_server_data = !nodes.is_empty();
        situation.coverage.is_inconclusive = self.gaps.iter().any(|gap| gap.is_essential);
        situation.comparison = Some(self.scope(nodes));
        situation
    }

    /// Returns what was compared on `nodes`, what was not, and what differs.
    fn scope(&self, nodes: &[Node<'_>]) -> ComparisonScope {
        ComparisonScope {
            nodes: nodes.iter().map(|node| sanitize(&node.name)).collect(),
            compared: self.topics.iter().map(|topic| (*topic).to_owned()).collect(),
            tables: self.table_count,
            rows: self.row_count,
            not_compared: self.gaps.iter().map(|gap| sanitize(&gap.what)).collect(),
            differences: list_differences(&self.observations),
        }
    }

    /// Returns one finding of the pipeline for each rule and each assignment of roles to the nodes. `platforms` has the
    /// platform of each node that runs in a container or pod.
    pub(crate) fn to_findings<'a>(&'a self, platforms: &'a BTreeMap<NodeId, Platform>) -> Vec<Finding<'a>> {
        let mut groups: BTreeMap<(&str, &Blame), Vec<&Observation>> = BTreeMap::new();
        for observation in &self.observations {
            groups.entry((observation.rule, &observation.blame)).or_default().push(observation);
        }

        let nodes = to_ids(&self.node_names());
        let is_collected = self.catalogs.iter().any(|catalog| self.options.collection.has(catalog));
        let is_unconfirmed = self.reading_count == 1 && self.row_count == 0 && !is_collected;
        let mut results = Vec::new();
        for ((id, blame), observations) in groups {
            let Some(rule) = compare_rules().iter().find(|rule| rule.id == id) else { continue };
            let confidence =
                if is_unconfirmed { rule.confidence.min(MAX_UNCONFIRMED_CONFIDENCE) } else { rule.confidence };
            let group = ObservationGroup { rule, blame, observations, platforms, options: &self.options };
            results.push(group.into_finding(confidence, &nodes));
        }
        results
    }

    /// Describes the nodes for the planner. A comparison reads no log, so only `platforms` shows where they run.
    fn cluster_state(
        &self,
        compared: &[Node<'_>],
        statuses: &[NodeStatus],
        platforms: BTreeMap<NodeId, Platform>,
    ) -> ClusterState {
        let mut nodes = Vec::new();
        for status in statuses {
            let platform = platforms.get(&status.node);
            let host = compared.iter().find(|node| NodeId::new(&node.name) == status.node).map(|node| Host {
                platform: platform.cloned().unwrap_or_default(),
                layout: DataLayout::from_catalog(node.catalog),
                ..Host::default()
            });
            let supervisor = platform.map(|platform| platform.supervisor);
            nodes.push(PlannedNode { supervisor, ..PlannedNode::from_status(status.node.clone(), status.state, host) });
        }
        let mut state = ClusterState { nodes, platforms, is_comparison: true, ..ClusterState::default() };
        state.choices.keep.clone_from(&self.options.keep);
        state
    }
}

/// Groups all observations by rule and object.
fn list_differences(observations: &[Observation]) -> Vec<DifferingObject> {
    let mut groups: BTreeMap<(&str, &str), Vec<Difference>> = BTreeMap::new();
    for observation in observations {
        let difference =
            Difference { key: observation.key.as_deref().map(sanitize), detail: sanitize(&observation.detail) };
        groups.entry((observation.rule, &observation.object)).or_default().push(difference);
    }
    let mut objects = Vec::new();
    for ((rule, object), items) in groups {
        objects.push(DifferingObject {
            rule: rule.to_owned(),
            object: sanitize(object),
            count: items.len() as u64,
            items,
        });
    }
    objects
}

/// Adds a node's input and state.
fn add_node(situation: &mut Situation, node: &Node<'_>) {
    let (catalog, id) = (node.catalog, NodeId::new(&node.name));
    let state = OperationalState::from_status(|name| Some(catalog.value(name)).filter(|value| !value.is_empty()));
    situation.now.push(NodeStatus { alive: Some(Liveness::Status), ..NodeStatus::new(id.clone(), state, None) });
    situation.inputs.push(InputSummary {
        name: sanitize(&catalog.input),
        node: id.to_string(),
        format: "catalog".to_owned(),
        lines: catalog.facts.last().map_or(0, |fact| fact.line),
        ..InputSummary::default()
    });
}

fn to_ids(names: &[String]) -> Vec<NodeId> {
    names.iter().map(|name| NodeId::new(name)).collect()
}

fn to_evidence(citation: &Citation) -> Evidence {
    Evidence {
        input: sanitize(&citation.input),
        line: citation.line,
        node: NodeId::new(&citation.node).into(),
        time: None,
        text: sanitize(&citation.text),
        role: EvidenceRole::Decisive,
        note: String::new(),
        deciding: String::new(),
    }
}

/// The observations of one rule in which the nodes have the same roles. They become one diagnosis.
struct ObservationGroup<'a> {
    rule: &'a CompareRule,
    blame: &'a Blame,
    observations: Vec<&'a Observation>,
    /// The platform of each node that runs in a container or pod.
    platforms: &'a BTreeMap<NodeId, Platform>,
    options: &'a CompareOptions,
}

impl<'a> ObservationGroup<'a> {
    /// Returns the finding for the pipeline. `nodes` are all compared nodes.
    fn into_finding(self, confidence: f64, nodes: &[NodeId]) -> Finding<'a> {
        let observed = ObservedFault {
            confidence,
            node: (!self.blame.nodes.is_empty()).then(|| NodeList::from_iter(to_ids(&self.blame.nodes))),
            observed_by: nodes.to_vec(),
            count: self.observations.len() as u64,
            evidence: self.evidence(),
            ..ObservedFault::default()
        };

        let severity = self.rule.severity;
        let scope = Scope {
            effect: (severity >= Severity::Error).then_some(Effect::DataAtRisk),
            is_standing: true,
            tags: self
                .rule
                .tags
                .iter()
                .copied()
                .chain(self.rule.is_result_of_ddl.then_some(Tag::Inconsistency))
                .collect(),
            explains: &self.rule.explains,
            difference: self.known_difference(),
            ..Scope::default()
        };

        Finding {
            source: Source::Compare,
            rule: &self.rule.id,
            role: Some(Role::Cause),
            severity,
            precedence: confidence,
            observed,
            scope,
            text: Box::new(self),
        }
    }

    /// Returns the first lines of evidence. Within each observation, those of the blamed nodes come first.
    fn evidence(&self) -> Vec<Evidence> {
        let mut evidence = Vec::new();
        for observation in &self.observations {
            let mut lines: Vec<_> = observation.evidence.iter().collect();
            lines.sort_by_key(|line| !self.blame.nodes.contains(&line.node));
            evidence.extend(lines.into_iter().map(to_evidence));
        }
        evidence.truncate(MAX_EVIDENCE_LINES);
        evidence
    }

    /// Returns the distinct commands of the observations, wrapped for each container or pod in which `fix` is applied.
    fn commands(&self, fix: &RemedyStep) -> Vec<String> {
        let mut commands: Vec<String> = Vec::new();
        for command in self.observations.iter().filter_map(|observation| observation.command.clone()) {
            if commands.len() < MAX_COMMANDS && !commands.contains(&command) {
                commands.push(command);
            }
        }

        let mut nodes = fix.nodes.clone();
        if fix.targets.contains(&StepTarget::Node) {
            nodes.extend(self.command_target(RunOn::This).nodes);
        }

        let mut in_containers = Vec::new();
        for platform in nodes.iter().filter_map(|node| self.platforms.get(node)) {
            in_containers.extend(commands.iter().map(|command| in_container(command, platform)));
        }
        if in_containers.is_empty() { commands } else { in_containers }
    }

    /// Returns which node has the complete data, if the kind of the difference shows that.
    fn known_difference(&self) -> Option<DataDifference> {
        let complete = vec![NodeId::new(&self.blame.source)];
        (self.rule.id == EMPTIED_RULE).then(|| DataDifference { complete, ..DataDifference::default() })
    }

    /// Returns the answer about the data if the nodes differ, which their equal positions do not show.
    fn data_statement(&self) -> Option<DataStatement> {
        let is_difference = self.observations.iter().any(|observation| observation.is_difference);
        let text = "Data differs between Synced nodes, and an SST would discard the joiner's version.";
        let statement = DataStatement::current(DataAnswer::MayDiffer, to_ids(&self.blame.nodes), text.to_owned());
        (is_difference && self.rule.severity >= Severity::Error)
            .then_some(DataStatement { scope: DataScope::LocalChanges, ..statement })
    }

    /// Returns whether the nodes differ, and neither a majority nor the user has chosen a version.
    fn needs_choice(&self) -> bool {
        self.blame.nodes.is_empty() && !self.blame.others.is_empty()
    }

    fn decision(&self) -> &'static str {
        match (self.options.keep.is_some(), self.blame.nodes.is_empty()) {
            (true, _) => "The node specified with --keep is treated as authoritative.",
            (false, true) => "There is no majority, so the comparison cannot determine which node is correct.",
            (false, false) => "The other nodes agree, but the majority is not necessarily correct.",
        }
    }
}

impl FindingText for ObservationGroup<'_> {
    fn describe(&self, observed: &ObservedFault) -> Description {
        let CompareRule { title, cause, why, impact, remedy, .. } = self.rule;
        let template = Template {
            title,
            category: "consistency",
            tags: &[Tag::Inconsistency],
            cause,
            why,
            impact,
            alternatives: &[],
            verify: &[],
            remedy,
            sources: &[],
        };

        let mut text = template.fill(observed, self);
        text.origin = self.data_statement().map(|data| InconsistencyOrigin { data: Some(data), events: Vec::new() });

        if self.needs_choice() {
            let step = "No version of {objects} has a majority. Decide which one is right, and add --keep NODE to \
                        `galera-rca runbook` or `galera-rca compare`.";
            text.remedy = vec![RemedyStep::new(RemedyKind::Fix, Risk::None, self.render_text(step))];
        } else if let Some(fix) = text.remedy.iter_mut().find(|step| step.kind == RemedyKind::Fix) {
            let commands = self.commands(fix);
            // The names in the commands have been checked for invisible characters.
            fix.paste = commands.join("\n");
        }
        text
    }
}

impl Placeholders for ObservationGroup<'_> {
    fn get(&self, name: &str, _: Option<LogId>) -> Option<(String, CaptureType)> {
        let text = match name {
            "node" => format_name_list(&self.blame.nodes),
            "source" => self.blame.source.clone(),
            "others" => format_name_list(&self.blame.others),
            "joiner" => format_name_list(self.blame.to_rebuild()),
            "donor" => self.blame.donor.clone(),
            "where" => format_name_list(&self.blame.run_on),
            "objects" => {
                let mut objects: Vec<String> =
                    self.observations.iter().map(|observation| observation.object.clone()).collect();
                objects.dedup();
                format_name_list(&objects)
            }
            "detail" => self.observations.first()?.detail.clone(),
            "count" => self.observations.len().to_string(),
            "statements" if self.options.disclosure == Disclosure::Names => {
                "`galera-rca compare` prints the definitions.".to_owned()
            }
            "decision" => self.decision().to_owned(),
            _ => return None,
        };
        Some((text, CaptureType::Text))
    }

    fn render_text(&self, text: &str) -> String {
        sanitize(&fill_text(text, &|name| self.get(name, None)))
    }

    fn command_target(&self, on: RunOn) -> CommandTarget {
        let nodes = match on {
            RunOn::Peer => &self.blame.run_on[..],
            RunOn::Joiner => self.blame.to_rebuild(),
            _ => &self.blame.nodes[..],
        };
        let nodes = to_ids(nodes);
        let list = NodeList::from_iter(&nodes);
        let described_node = list.single().cloned();
        CommandTarget { description: list.to_string(), described_node, nodes, ..CommandTarget::default() }
    }
}
