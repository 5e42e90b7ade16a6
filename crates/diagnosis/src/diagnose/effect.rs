//! Determines what each open fault does to the cluster at the end of the evidence.
//!
//! A rule knows one line, so its severity is only a proposal. A fault is a failure if it has an [`Effect`], and at most
//! a warning otherwise. After this step, "open and at least an error" therefore means "failure" everywhere.

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;
use galera_rca_document::{CheckResult, Effect, Source};
use galera_rca_model::cluster::incidents::Incidents;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::ids::ClusterId;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::{INCIDENT_GAP, SAME_EVENT_WINDOW};
use galera_rca_readiness::{NodeConfig, Obstacle, Stage};
use galera_rca_rules::schema::{ResolvedBy, Role, Severity};
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;

use crate::finding::Finding;
use crate::group::faults::Fault;
use crate::inputs::{AnalysisInputs, Detail, ReadSummary};

/// What is wrong with the cluster at the end of the evidence, according to the model.
pub(crate) struct ClusterEffects<'a> {
    pub model: &'a ClusterModel<'a>,
    pub incidents: &'a Incidents<'a>,
    pub read: ReadSummary,
    /// The user asks whether the configuration is right. Unless the cluster has a failure, an error in it is then one even
    /// on a serving node.
    pub is_configuration_check: bool,
    /// The user asks that before the first bootstrap, when it is normal that no node is in service.
    pub is_preflight: bool,
    pub detail: Detail,
    /// The option files of the nodes, against which repairs are tested.
    pub configurations: &'a [NodeConfig],
    /// All nodes.
    pub nodes: BTreeMap<NodeId, &'a NodeHistory<'a>>,
    /// The members whose absence is a failure.
    pub failing: BTreeMap<NodeId, &'a NodeHistory<'a>>,
    /// The node that left service last, if it is failing and no node of the main cluster is in service.
    pub last_of_down_cluster: Option<&'a NodeHistory<'a>>,
    /// The members that were removed on purpose, according to the user or the evidence.
    pub without: Vec<NodeId>,
}

impl<'a> ClusterEffects<'a> {
    /// Queries the model. `without` names the members that were removed on purpose.
    pub(crate) fn new(
        model: &'a ClusterModel<'a>,
        incidents: &'a Incidents<'a>,
        read: ReadSummary,
        without: &'a [NodeId],
    ) -> Self {
        let nodes: BTreeMap<NodeId, &NodeHistory<'_>> = model.nodes().map(|node| (node.id(), node)).collect();
        let removed = nodes.iter().filter(|(_, node)| model.was_removed(node)).map(|(id, _)| id);
        let without = Vec::from_iter(without.iter().chain(removed).cloned());

        let mut failing = nodes.clone();
        failing
            .retain(|id, node| model.is_failing(node) && !has_changed_after_range(node, read) && !without.contains(id));

        let has_peers = model.nodes_of(ClusterId::MAIN).nth(1).is_some();
        // In logs alone, a cluster whose last member was shut down cleanly is stopped, whatever has failed before.
        let last_of_down_cluster = model
            .last_node_of_down_cluster(ClusterId::MAIN)
            .filter(|last| has_peers && failing.contains_key(&last.id()));

        Self {
            model,
            incidents,
            read,
            is_configuration_check: false,
            is_preflight: false,
            detail: Detail::Full,
            configurations: &[],
            nodes,
            failing,
            last_of_down_cluster,
            without,
        }
    }

    /// Queries the model for an analysis of `inputs`.
    pub(crate) fn of_inputs(
        model: &'a ClusterModel<'a>,
        incidents: &'a Incidents<'a>,
        inputs: &AnalysisInputs<'a>,
    ) -> Self {
        let is_configuration_check = inputs.nodes.files.options.forecasts_startup;
        let effects = Self {
            detail: inputs.detail,
            configurations: &inputs.nodes.configurations,
            is_configuration_check,
            ..Self::new(model, incidents, inputs.read, &inputs.options.without)
        };
        if is_configuration_check && model.is_before_first_bootstrap() {
            return Self { is_preflight: true, last_of_down_cluster: None, failing: BTreeMap::new(), ..effects };
        }
        effects
    }

    /// Sets the effect of each open fault, and adjusts its severity to match. Returns whether the cluster has a failure,
    /// as opposed to files that only `check` reports as one.
    pub(super) fn assess(&self, faults: &mut [Fault<'_>]) -> bool {
        let mut errors_in_files = Vec::new();
        for (index, fault) in faults.iter().enumerate() {
            if self.is_configuration_check && fault.root.source == Source::Check && fault.root.is_open_error() {
                errors_in_files.push((index, fault.root.severity));
            }
        }

        self.assess_by_state(faults);
        let has_failure = !self.failing.is_empty() || faults.iter().any(|fault| fault.effect.is_some());
        let is_cluster_failure = has_failure && !self.nodes.is_empty() && !self.is_preflight;

        for (index, severity) in errors_in_files.into_iter().filter(|_| !is_cluster_failure) {
            let fault = &mut faults[index];
            // An error on a node that was removed on purpose has become a note.
            if fault.effect.is_none() && fault.root.severity == Severity::Warning {
                (fault.effect, fault.root.severity) = (Some(Effect::ClientsFailing), severity);
            }
        }

        for fault in faults {
            // A change that some nodes lack will make a later restart or reload fail.
            let is_unfinished = fault.root.has_tag(Tag::UnfinishedChange) && fault.root.severity == Severity::Info;
            if self.is_only_suggestion(fault) {
                fault.root.severity = Severity::Info;
            } else if is_unfinished && !has_failure && !self.is_configuration_check {
                fault.root.severity = Severity::Warning;
            }
        }
        is_cluster_failure
    }

    /// Returns whether a fault is advice on the configuration for which the user has not asked. It sets no verdict.
    pub(crate) fn is_only_suggestion(&self, fault: &Fault<'_>) -> bool {
        fault.root.scope.is_advice && !self.is_configuration_check
    }

    /// Sets the effect and the severity of each open fault from the state of the nodes.
    fn assess_by_state(&self, faults: &mut [Fault<'_>]) {
        let mut explained = BTreeSet::new();
        for fault in faults.iter_mut().filter(|fault| fault.root.is_open_error()) {
            self.assess_error(fault);
            if fault.effect.is_some() && fault.root.role == Some(Role::Cause) {
                explained.extend(fault.root.scope.nodes_out.iter().cloned());
            }
        }

        let is_outage = |fault: &&Fault<'_>| fault.effect > Some(Effect::ClientsFailing);
        let last_onset = faults.iter().filter(is_outage).filter_map(|fault| Some(fault.root.observed.latest?.0)).max();
        for fault in faults.iter_mut().filter(|fault| self.has_survived(fault, last_onset)) {
            (fault.effect, fault.root.severity) = (None, Severity::Warning);
        }

        for fault in faults.iter_mut().filter(|fault| fault.root.is_open() && fault.root.severity == Severity::Warning)
        {
            // The missing files of a member in service must not hide what has happened to the cluster.
            fault.root.scope.is_standing |= fault.root.has_tag(Tag::NotCollected) && self.are_in_service(&fault.root);

            if self.is_warning_a_failure(&fault.root, &explained) {
                fault.effect = Some(self.outage_effect(&fault.root));
                fault.root.severity = Severity::Error;
            }
        }
    }

    /// Returns whether an open warning keeps a node out of service. `explained` has the nodes whose absence already has
    /// an error as its cause.
    fn is_warning_a_failure(&self, warning: &Finding<'_>, explained: &BTreeSet<NodeId>) -> bool {
        let Finding { source, scope, observed, .. } = warning;
        let is_at_fault = |node: &NodeId| observed.node.as_ref().is_some_and(|nodes| nodes.contains(node));

        // A wrong setting that only a state transfer needs is in the way of a node that another fault keeps out.
        let hinders_return = *source == Source::Log
            && scope.fails.is_some()
            && scope.resolved_by == Some(ResolvedBy::Setting)
            && explained.iter().any(is_at_fault);

        // The only report of a member's loss, or of a joiner's endless wait, may be a warning.
        let needs_cause = |node: &NodeId| self.failing.contains_key(node) && !explained.contains(node);
        let is_about_membership = matches!(scope.resolved_by, Some(ResolvedBy::Rejoin | ResolvedBy::Reconnect));
        let is_only_report =
            is_about_membership && scope.nodes_out.iter().any(|node| is_at_fault(node) && needs_cause(node));

        hinders_return || (is_only_report && !self.blames_synced_donors(warning))
    }

    /// Returns whether a finding says that the candidates for a donor are busy, although their status shows them Synced.
    fn blames_synced_donors(&self, finding: &Finding<'_>) -> bool {
        if !finding.has_tag(Tag::NoDonor) {
            return false;
        }
        let Some(wait) = self.model.donor_waits().pop().filter(|wait| !wait.candidates.is_empty()) else {
            return false;
        };
        wait.candidates.iter().all(|(name, activity)| {
            let status = self.model.node(wait.cluster, name).and_then(|candidate| candidate.live.status());
            activity.is_none() && status.is_some_and(|status| status.state == OperationalState::Synced)
        })
    }

    /// Sets the effect of an open error. One without an effect becomes a warning, and one that is only about removed
    /// members becomes a note, unless it puts data at risk.
    fn assess_error(&self, fault: &mut Fault<'_>) {
        let is_confirmed = fault.has_check_result(CheckResult::Confirmed)
            || fault.confirmations.iter().any(|check| check.severity >= Severity::Error);
        // The line of a peer may not name the node that a fault of the network keeps out.
        let of_network = fault.confirmations.iter().filter(|check| check.has_tag(Tag::NetworkFault));
        let cut_off = Vec::from_iter(of_network.flat_map(|check| self.nodes_kept_out_by(check)));
        let root = &mut fault.root;
        root.scope.nodes_out.extend(cut_off);

        // The catalogs are those of members, and do not explain why one is out of service.
        if !matches!(root.source, Source::Log | Source::Compare) {
            let kept_out = self.nodes_kept_out_by(root);
            root.scope.nodes_out.extend(kept_out);
        }

        let nodes_out = &mut root.scope.nodes_out;
        let is_only_about_removed = !nodes_out.is_empty() && nodes_out.iter().all(|node| self.without.contains(node));
        nodes_out.retain(|node| !self.without.contains(node));
        nodes_out.sort();
        nodes_out.dedup();

        fault.effect = self.effect(root, is_confirmed);
        if is_only_about_removed && fault.effect != Some(Effect::DataAtRisk) {
            fault.effect = None;
            root.severity = Severity::Info;
        } else if fault.effect.is_none() {
            root.severity = Severity::Warning;
        }
    }

    /// Returns the nodes that a finding about the present keeps out of service, among its own and those of its
    /// obstacle.
    fn nodes_kept_out_by(&self, finding: &Finding<'_>) -> Vec<NodeId> {
        let obstacle = finding.scope.obstacle.as_ref();

        // A transfer in progress is no failure, unless it is known that it cannot complete.
        let stops_transfer = obstacle.is_some_and(|obstacle| obstacle.is_certain && obstacle.blocks == Stage::Transfer);
        let is_joining = |id: &NodeId| {
            self.nodes.get(id).is_some_and(|node| node.present_state() == Some(OperationalState::Joining))
        };
        let is_out = |id: &&NodeId| self.failing.contains_key(*id) || (stops_transfer && is_joining(id));
        let mut nodes = Vec::from_iter(finding.nodes().filter(is_out).cloned());

        if let Some(obstacle) = obstacle {
            nodes.extend(obstacle.keeps_out.iter().filter(|node| self.failing.contains_key(*node)).cloned());
        }
        nodes
    }

    /// Returns the effect of an open error. `is_confirmed` means that a check has shown its cause to be present.
    fn effect(&self, finding: &Finding<'_>, is_confirmed: bool) -> Option<Effect> {
        let scope = &finding.scope;
        let keeps_out_failing = scope.nodes_out.iter().any(|node| self.failing.contains_key(node));
        if scope.is_retried && !keeps_out_failing {
            return None;
        }

        // The agent stops each server that it has bootstrapped, even if one is Synced at this moment.
        if self.is_bootstrap_loop(finding) {
            return Some(Effect::ClusterDown);
        }

        // Diverged data on a node that has left the cluster can do no further harm.
        let has_diverged = match scope.resolved_by {
            Some(ResolvedBy::SharedHistory | ResolvedBy::Resync | ResolvedBy::History) => true,
            Some(ResolvedBy::Sst) => scope.nodes_out.is_empty(),
            _ => false,
        };
        let observed = if has_diverged { Some(Effect::DataAtRisk) } else { scope.effect };
        let outage = (!scope.nodes_out.is_empty()).then(|| self.outage_effect(finding));
        if let Some(effect) = observed.max(outage) {
            return Some(effect);
        }

        // An arbitrator that keeps the cluster down is not out of service itself.
        if scope.prevents_bootstrap && self.model.last_node_of_down_cluster(ClusterId::MAIN).is_some() {
            return Some(Effect::ClusterDown);
        }

        let is_harmless = match finding.source {
            // The other members relay the messages of two that refuse each other.
            Source::Log if self.has_rejoined_despite_refusal(finding) => true,
            Source::Log => !is_confirmed && (self.has_stopped_recurring(finding) || self.is_contradicted(finding)),
            Source::Check => self.are_in_service(finding) && !self.keeps_sides_apart(finding),
            Source::Status | Source::Stall | Source::Compare | Source::Model => false,
        };
        (!is_harmless).then_some(Effect::ClientsFailing)
    }

    /// Returns whether Pacemaker rejects the only servers that are in service, and so never starts the others.
    pub(super) fn is_bootstrap_loop(&self, finding: &Finding<'_>) -> bool {
        let mut serving = self.nodes.iter().filter(|(_, node)| node.is_serving()).peekable();
        finding.scope.prevents_bootstrap
            && finding.scope.tags.contains(&Tag::PacemakerAgent)
            && serving.peek().is_some()
            && serving.all(|(id, _)| finding.involves(id))
    }

    /// Returns whether a finding that keeps nodes out of service is a cause of the cluster's outage or only of theirs.
    fn outage_effect(&self, finding: &Finding<'_>) -> Effect {
        let Some(last) = self.last_of_down_cluster else { return Effect::MemberOut };
        let Some(outage) = last.open_outage() else { return Effect::MemberOut };

        let nodes_out = &finding.scope.nodes_out;
        let began = finding.observed.latest.map(|(from, _)| from);
        let began_in_time = began.zip(outage.start.at).is_some_and(|(began, down)| began - down <= SAME_EVENT_WINDOW);
        // After a clean shutdown, the last node is the one to bootstrap, so its failed start keeps the cluster down.
        let stops_last_node = nodes_out.contains(&last.id()) && (began_in_time || outage.is_planned);
        let failing_count = nodes_out.iter().filter(|node| self.failing.contains_key(*node)).count();
        if stops_last_node || failing_count > 1 || finding.scope.prevents_bootstrap {
            Effect::ClusterDown
        } else {
            Effect::MemberOut
        }
    }

    /// Returns whether the nodes of an error in the logs are in service, and had stopped logging it before a worse failure
    /// began at `onset`. It does not explain that failure, unless its rule says that it lasts.
    fn has_survived(&self, fault: &Fault<'_>, onset: Option<NaiveDateTime>) -> bool {
        let Finding { source, scope, observed, .. } = &fault.root;
        let is_lasting = matches!(scope.resolved_by, Some(ResolvedBy::Restart | ResolvedBy::Replication));
        let is_earlier = observed.latest.zip(onset).is_some_and(|((_, last_line), onset)| last_line < onset);
        fault.effect == Some(Effect::ClientsFailing)
            && *source == Source::Log
            && fault.confirmations.is_empty()
            && is_earlier
            && !is_lasting
            && self.are_in_service(&fault.root)
    }

    /// Returns whether the nodes of an error in the logs have stayed in service and have stopped logging it.
    fn has_stopped_recurring(&self, finding: &Finding<'_>) -> bool {
        // These last until somebody acts, although they are logged only once.
        if matches!(finding.scope.resolved_by, Some(ResolvedBy::Restart | ResolvedBy::Replication)) {
            return false;
        }
        let observed_until = finding.scope.observed_until;
        let end = self.read.until.or(observed_until).min(observed_until);
        let Some((end, (_, last_line))) = end.zip(finding.observed.latest) else { return false };
        end - last_line > INCIDENT_GAP && self.are_in_service(finding)
    }

    /// Returns whether one end of a refused TLS connection has returned to service all the same, and no node is failing.
    fn has_rejoined_despite_refusal(&self, finding: &Finding<'_>) -> bool {
        let has_rejoined = |id: &NodeId| {
            let last_return = self.nodes.get(id).and_then(|node| node.outages.last()?.end?.at);
            last_return.is_some() && last_return >= finding.observed.began
        };
        let mut ends = finding.nodes().chain(&finding.observed.observed_by);
        let is_known = finding.observed.node.is_some() && self.are_in_service(finding);
        finding.scope.tags.contains(&Tag::Tls) && is_known && self.failing.is_empty() && ends.any(has_rejoined)
    }

    /// Returns whether an unproven rule reports a failure of nodes that are seen serving after its first line.
    fn is_contradicted(&self, finding: &Finding<'_>) -> bool {
        let Some((began, _)) = finding.observed.latest.filter(|_| finding.scope.is_unproven) else { return false };
        finding.nodes().all(|id| self.nodes.get(id).is_some_and(|node| self.model.is_seen_serving_after(node, began)))
    }

    /// Returns whether a finding blocks the network of a node while the cluster has several primary components.
    fn keeps_sides_apart(&self, finding: &Finding<'_>) -> bool {
        let blocks_group =
            |obstacle: &Obstacle| obstacle.blocks == Stage::Join && obstacle.fails.condition().needs_network;
        finding.scope.obstacle.as_ref().is_some_and(blocks_group)
            && self.model.data_histories().iter().any(|(_, history)| !history.sides.is_empty())
    }

    /// Returns whether all nodes of a finding are known to be in service.
    fn are_in_service(&self, finding: &Finding<'_>) -> bool {
        let state = |id: &NodeId| self.nodes.get(id)?.present_state();
        finding.nodes().all(|id| state(id).is_some_and(OperationalState::is_available))
    }
}

/// Returns whether a node has entered its current state only after the end of the requested time range.
fn has_changed_after_range(node: &NodeHistory<'_>, read: ReadSummary) -> bool {
    let since = node.current().and_then(|current| current.start.position.time);
    since.zip(read.until).is_some_and(|(since, until)| since.time > until)
}
