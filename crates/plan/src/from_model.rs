//! Reads the state of a cluster from the cluster model. No fault has any influence on it.

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;
use galera_rca_log::parse::vocabulary::TransferOutcome;
use galera_rca_model::cluster::data_history::{DataHistory, NodeData, Reason};
use galera_rca_model::cluster::last_view::LastView;
use galera_rca_model::cluster::present::PresentState;
use galera_rca_model::cluster::runs::LastRun;
use galera_rca_model::cluster::separate::RelatedNodes;
use galera_rca_model::cluster::transfers::{StateTransfer, TransferFacts};
use galera_rca_model::cluster::{Basis, ClusterModel, NodeHistory};
use galera_rca_model::facts::LogFact;
use galera_rca_model::ids::ClusterId;
use galera_rca_model::log::Log;
use galera_rca_model::platform::{detect_platform, platform_of_container};
use galera_rca_model::signs::is_beside_cluster;
use galera_rca_model::state::OperationalState;
use galera_rca_node::configuration::address::HostAndPort;
use galera_rca_node::container::DEFAULT_DATADIRS;
use galera_rca_node::state_file::NIL_STATE_UUID;
use galera_rca_node::storage::Storage;
use galera_rca_node::supervision::Hold;
use galera_rca_readiness::NodeConfig;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::sanitize;
use galera_rca_text::timestamp::ReportTimestamp;

use crate::GeneratedOptions;
use crate::bootstrap::BootstrapCandidate;
use crate::bootstrap::decision::BootstrapDecision;
use crate::host::{Host, ServerOptions};
use crate::state::{
    ClusterState, Condition, EvidenceGap, KeepBasis, LastService, LastTransfer, Node, OnlyLog, OperatorChoices, Origin,
    Position, Side, UniqueData,
};

/// What the state depends on besides the model. Node names are not escaped.
#[derive(Debug, Default)]
pub struct Sources<'a> {
    /// The option files of the nodes that have any.
    pub configurations: &'a [NodeConfig],
    /// The nodes that `collect` could not reach.
    pub unreachable_hosts: Vec<&'a str>,
    /// The nodes on which `collect` could not fetch everything. That it tried shows that their logs are no old copies.
    pub attempted_hosts: Vec<&'a str>,
    /// Needed only if no node is serving.
    pub decision: Option<&'a BootstrapDecision>,
    /// Whether `--since` or `--until` has excluded lines.
    pub has_time_window: bool,
}

impl ClusterState {
    /// Reads the state of all nodes from `model`. A kept node that is not a data node is ignored.
    pub fn from_model(model: &ClusterModel<'_>, sources: &Sources<'_>, choices: &OperatorChoices) -> Self {
        let mut state = Self { choices: choices.clone(), ..Self::default() };
        let is_excluded = |name: &str| choices.without.contains(&NodeId::new(name));
        let groups = model.related_nodes(is_excluded);

        let mut unique = unique_data(model, &groups);
        if groups.len() > 1 {
            state.add_other_clusters(model, &groups, &unique);
        }
        contest_first_data(model, &mut unique);
        rule_out_empty_nodes(model, &mut unique);
        if groups.len() <= 1
            && choices.keep.is_none()
            && let Some(kept) = member_beside_empty_cluster(model, &unique)
        {
            (state.choices.keep, state.keep_basis) = (Some(kept), KeepBasis::Inferred);
        }

        state.add_platforms(model);
        state.add_nodes(model, sources, &unique);
        if let Some(decision) = sources.decision {
            state.add_state_files(model, decision);
            state.keep_only_remaining_side(model, decision);
        }
        state.add_crash_loops(model);

        state.recovery_blockers = recovery_blockers(model);
        let position = model.data_histories().first().and_then(|(_, history)| history.position.as_ref());
        state.state_uuid = position.map(|gtid| gtid.uuid.to_string());
        state.parted_at = parting_time(model, &unique);
        if let Some(kept) = state.kept_node().map(|node| node.id.clone()) {
            state.keep(&kept, state.keep_basis);
        }

        state.add_gaps(model, sources);
        state.add_bootstrap_node(model, sources);
        if state.kept_node().is_none() {
            state.choices.keep = None;
        }
        state.add_only_log(model);
        state
    }

    /// Records which node is safe to bootstrap, or why none is known to be. The gaps must have been added.
    fn add_bootstrap_node(&mut self, model: &ClusterModel<'_>, sources: &Sources<'_>) {
        if let Some(decision) = sources.decision {
            self.positions = decision.describe_positions();
            self.has_unseen_members |= decision.may_lack_nodes && model.nodes().next().is_none();
            self.may_lack_nodes = decision.may_lack_nodes;
            self.may_have_split = decision.may_have_split;
            self.last_member = model.last_member(ClusterId::MAIN).map(NodeHistory::id);

            let advice = decision.summary();
            self.bootstrap_doubts = if advice.node.is_none() { advice.reasons } else { Vec::new() };
            self.bootstrap = advice.node;
        }

        if sources.unreachable_hosts.is_empty()
            && let Some(first) = model.first_node_of_installation()
        {
            self.bootstrap = Some(NodeId::new(first));
            self.bootstrap_doubts = Vec::new();
        }
    }

    /// Records what the log of one member says about the others, if there is no other evidence. `only_log` stays empty for
    /// messages without a time, and if the user has settled what a collection would.
    fn add_only_log(&mut self, model: &ClusterModel<'_>) {
        let has_evidence = |node: &&Node| node.host.is_some() || node.is_observed || node.is_host_unreachable;
        let [own] = Vec::from_iter(self.nodes.iter().chain(&self.arbitrators).filter(has_evidence))[..] else { return };
        let is_collection = own.is_collected || !self.platforms.is_empty();
        let Some(log) = model.nodes().find_map(|node| model.log_of(node)).filter(|_| !is_collection) else { return };

        let addresses = log.facts.get(LogFact::ClusterAddress).unwrap_or_default().split(',');
        let hosts = addresses.filter_map(|address| HostAndPort::parse(address.trim_end_matches(':')));
        let listed_hosts = Vec::from_iter(hosts.map(|address| sanitize(&address.host)));

        let size = self.choices.size.or((!listed_hosts.is_empty()).then_some(listed_hosts.len()));
        self.may_have_unnamed_peers = size.is_none_or(|size| size > self.nodes.len() + self.choices.without.len());

        let is_bare_message = self.evidence_end.is_none();
        let is_bootstrap_proven = self.bootstrap.is_some() && !self.may_have_unnamed_peers;
        let is_settled = self.choices.keep.is_some() || self.choices.size == Some(1) || is_bootstrap_proven;
        if !is_bare_message && !is_settled && !self.gaps.contains(&EvidenceGap::TimeWindow) {
            self.only_log = Some(OnlyLog { listed_hosts });
        }
    }

    /// Adds what only the state files show: the nodes that no log mentions, the positions of those without a log, and
    /// that all servers have stopped since their logs ended. The nodes of the model must have been added.
    fn add_state_files(&mut self, model: &ClusterModel<'_>, decision: &BootstrapDecision) {
        let have_all_stopped = decision.nodes.iter().all(|candidate| candidate.stopped.is_some());

        for candidate in &decision.nodes {
            let id = candidate.id();
            let Some(saved) = model.saved_positions().iter().find(|saved| NodeId::new(&saved.node) == id) else {
                continue;
            };

            let is_in_model = model.present_states().any(|(node, _)| node.id() == id);
            if !is_in_model && self.nodes.iter().all(|node| node.id != id) {
                self.nodes.push(Node { id: id.clone(), condition: Condition::Unreachable, ..Node::default() });
            }
            let Some(node) = self.nodes.iter_mut().find(|node| node.id == id) else { continue };

            // Beside a server that may still run, the file may be an old copy.
            let is_stop_proven = candidate.has_final_position() && (have_all_stopped || !is_in_model);
            if is_stop_proven && !node.is_observed && !node.awaits_primary {
                node.condition = Condition::Down;
            }
            if node.host.is_none() && (is_stop_proven || !is_in_model) {
                node.host = Some(candidate.host());
                node.position = candidate.stopped_position().unwrap_or_default();
                node.is_marked_safe = saved.is_marked_safe;
                node.has_saved_seqno = saved.gtid.seqno >= 0;
                node.has_nil_state_uuid = candidate.has_nil_state_uuid;
            }
        }

        self.nodes.sort_by(|left, right| left.id.cmp(&right.id));
    }

    /// Keeps the data of the node to bootstrap if the operator has given up the other side of a split brain. That is the
    /// same choice as `--keep`.
    fn keep_only_remaining_side(&mut self, model: &ClusterModel<'_>, decision: &BootstrapDecision) {
        let chosen = self.nodes.iter().find(|node| Some(&node.id) == decision.bootstrap.as_ref());
        let Some(chosen) = chosen.filter(|_| self.choices.keep.is_none()) else { return };
        let [(_, history)] = model.data_histories() else { return };

        let is_on_other_side = |data: &&NodeData| data.divergence().is_some() != chosen.unique.is_some();
        let other_side = Vec::from_iter(history.nodes.iter().filter(is_on_other_side));
        let is_given_up = !other_side.is_empty()
            && other_side.iter().all(|data| self.choices.without.contains(&NodeId::new(&data.name)));

        // Among several nodes of the main side, a fault may still call for a decision.
        if is_given_up && (chosen.unique.is_some() || self.nodes.len() == 1) {
            (self.choices.keep, self.keep_basis) = (Some(chosen.id.clone()), KeepBasis::Chosen);
        }
    }

    /// Records what the evidence does not cover. The nodes must have been added.
    fn add_gaps(&mut self, model: &ClusterModel<'_>, sources: &Sources<'_>) {
        let stale = self.nodes_with_stale_logs(model, sources);
        self.add_stale_logs(&stale);

        if sources.has_time_window {
            self.gaps.push(EvidenceGap::TimeWindow);
        }
        let left_out = model.unseen_side_of_forced_primary(ClusterId::MAIN).map(|(_, nodes)| nodes).unwrap_or_default();
        let split_sides = model.unseen_split_sides(ClusterId::MAIN).into_iter().map(NodeHistory::id);
        let mut unseen = split_sides.chain(left_out.iter().map(|name| NodeId::new(name)));
        if let Some(node) = unseen.find(|id| !self.choices.without.contains(id)) {
            self.gaps.push(EvidenceGap::OtherSideMissing { node });
        }

        self.has_unseen_members = self.may_have_unseen_members(model);
        self.evidence_end = model.evidence_end().map(ReportTimestamp::from);
    }

    /// Returns the nodes whose logs end before their last known membership.
    fn nodes_with_stale_logs(&self, model: &ClusterModel<'_>, sources: &Sources<'_>) -> BTreeSet<NodeId> {
        let outdated = model.coverage().iter().filter(|coverage| coverage.is_outdated);
        let names = outdated.map(|coverage| model.logs()[coverage.log].name());
        let names = names.chain(model.nodes().filter(|node| self.has_joined_unlogged(node)).map(|node| node.name));

        let is_planned = |name: &str| !self.choices.without.contains(&NodeId::new(name));
        names.filter(|name| is_planned(name) && !sources.attempted_hosts.contains(name)).map(NodeId::new).collect()
    }

    /// Returns whether only its peers show that a node with contested data has joined. A log that ends during a join
    /// lacks the transfer that has replaced the data, however little later that was.
    fn has_joined_unlogged(&self, history: &NodeHistory<'_>) -> bool {
        let is_joined = history.current().is_some_and(|last| last.basis == Basis::PeerLog && last.state.is_available());
        is_joined
            && history.log.is_some()
            && self.nodes.iter().any(|node| node.id == history.id() && node.is_contested())
    }

    /// Records the `stale` logs as gaps if the plan depends on them, and forgets what they say about nodes out of
    /// service.
    fn add_stale_logs(&mut self, stale: &BTreeSet<NodeId>) {
        // Beside a member with a current log, an old log is no worse than none, unless it suggests other data.
        let is_current_member =
            |node: &Node| node.condition.is_member() && node.host.is_some() && !stale.contains(&node.id);
        let has_current_member = self.nodes.iter().any(is_current_member);
        let may_differ = |node: &Node| node.is_contested() || (node.unique.is_some() && stale.contains(&node.id));
        if !has_current_member || self.nodes.iter().any(may_differ) || self.choices.keep.is_some() {
            self.gaps.extend(stale.iter().map(|node| EvidenceGap::StaleLog { node: node.clone() }));
        }

        for node in self.nodes.iter_mut().filter(|node| stale.contains(&node.id) && !node.condition.is_member()) {
            node.host = None;
            (node.has_own_history, node.is_data_proven) = (false, false);
            node.departure_seqno = None;
            // The peers have seen it leave, which does not show whether its server still runs.
            if node.condition == Condition::Detached {
                node.condition = Condition::Unreachable;
            }
        }
    }

    /// Returns whether the cluster may have members that are neither known nor given up.
    fn may_have_unseen_members(&self, model: &ClusterModel<'_>) -> bool {
        let without = &self.choices.without;
        let known_count = self.nodes.len() + self.arbitrators.len();
        let given_up_unnamed = without.iter().filter(|id| model.nodes().all(|node| node.id() != **id));
        let mut statuses = model.nodes().map(|node| node.live.status());

        match (self.choices.size, model.unnamed_members(ClusterId::MAIN)) {
            (Some(size), _) => known_count + without.len() < size,
            (None, Some(unnamed)) => unnamed > given_up_unnamed.count(),
            // Without any view, only the choice of several servers to query says which nodes the cluster has.
            (None, None) => without.is_empty() && (known_count == 1 || statuses.any(|status| status.is_none())),
        }
    }

    /// Records that the logs are from several clusters. If they may be meant to be one, `--keep`
    /// says which of them the others must join.
    fn add_other_clusters(
        &mut self,
        model: &ClusterModel<'_>,
        groups: &[RelatedNodes<'_>],
        unique: &BTreeMap<NodeId, UniqueData>,
    ) {
        let mut clusters: Vec<Vec<NodeId>> = Vec::new();
        for group in groups {
            let nodes = model.nodes_of(group.id).filter(|node| group.members.contains(node.name));
            clusters.push(nodes.map(NodeHistory::id).collect());
        }

        let may_be_one = model.may_be_one_cluster(groups);
        if may_be_one && self.choices.keep.is_none() {
            self.choices.keep = model.only_side_with_data(groups).map(NodeHistory::id);
            self.keep_basis = KeepBasis::Inferred;
        }

        let members = Vec::from_iter(model.members_of_original_cluster(groups).into_iter().map(NodeHistory::id));
        let is_intact = may_be_one && members.iter().all(|id| !unique.contains_key(id));
        let recommended = members.into_iter().next().filter(|_| is_intact);
        self.gaps.push(EvidenceGap::SeveralClusters { clusters, may_be_one, recommended });
    }

    /// Records whose quorum depends on servers that keep crashing. Such a server is no member to rely on.
    fn add_crash_loops(&mut self, model: &ClusterModel<'_>) {
        let Some(crash_loop) = model.crash_loop() else { return };
        if self.nodes.iter().any(|node| node.unique.is_some()) {
            return;
        }
        for node in &mut self.nodes {
            node.depends_on_crashed_peers = crash_loop.members.iter().any(|name| NodeId::new(name) == node.id);
            if node.condition.is_member() && crash_loop.looping.iter().any(|name| NodeId::new(name) == node.id) {
                (node.condition, node.is_desynced) = (Condition::Joining, false);
            }
        }
    }

    fn add_platforms(&mut self, model: &ClusterModel<'_>) {
        let first_log = model.nodes().find_map(|node| model.log_of(node));
        let inferred = first_log.map(|log| detect_platform(log).without_target()).unwrap_or_default();
        self.operator_platform = model.logs().iter().find(|log| is_beside_cluster(log)).map(detect_platform);
        let containers = Vec::from_iter(model.nodes().filter_map(|node| Some((node.id(), node.live.container?))));
        for (id, container) in &containers {
            let platform = platform_of_container(container, containers.iter().map(|(_, other)| *other), &inferred);
            self.platforms.insert(id.clone(), platform);
        }
    }

    fn add_nodes(&mut self, model: &ClusterModel<'_>, sources: &Sources<'_>, unique: &BTreeMap<NodeId, UniqueData>) {
        let mut states = Vec::from_iter(model.present_states());
        states.sort_by_key(|(node, _)| node.name);

        let is_synced = |node: &NodeHistory<'_>| node.present_state() == Some(OperationalState::Synced);
        let transfers = if model.nodes().all(is_synced) { Vec::new() } else { model.transfers(ClusterId::MAIN) };
        let has_serving_node = states.iter().any(|(_, present)| present.state.is_available());
        let was_last_seen_serving =
            states.iter().any(|(_, present)| present.last_state.unwrap_or(present.state).is_available());
        let reader = NodeReader { model, sources, transfers: &transfers, has_serving_node };

        for &(history, present) in &states {
            let id = history.id();
            let is_member = history.is_arbitrator || model.log_of(history).is_none_or(Log::is_member);
            let is_removed = model.was_removed(history) && !unique.contains_key(&id);
            if !is_member || is_removed || self.choices.without.contains(&id) {
                continue;
            }

            let supervisor = self.platforms.get(&id).map(|platform| platform.supervisor);
            let node = Node { supervisor, ..reader.read(history, present, unique.get(&id).cloned()) };
            if !history.is_arbitrator {
                self.nodes.push(node);
            } else if present.has_own_evidence || present.state != OperationalState::Disconnected {
                self.arbitrators.push(node);
            } else if !was_last_seen_serving {
                // It may have been stopped for good, but no member is left that would have logged its return.
                self.arbitrators.push(Node { condition: Condition::Unknown, ..node });
            }
        }

        self.discard_outdated_conditions();
        if !self.nodes.iter().any(|node| node.condition.is_member()) {
            self.add_unmentioned_hosts(&sources.unreachable_hosts, &states);
        }
    }

    /// Marks the nodes in an unproven state as unreachable if they have left earlier, and no later member is running.
    fn discard_outdated_conditions(&mut self) {
        // The last known state of a node is outdated once its peers have been in a primary component without it.
        let is_outdated = |node: &Node| node.last_view == LastView::LeftEarlier && node.unique.is_none();
        if self.nodes.iter().any(|node| node.condition.is_member() && !is_outdated(node)) {
            return;
        }

        let is_unproven = |node: &Node| matches!(node.condition, Condition::Unknown | Condition::PresumedMember);
        for (index, node) in
            self.nodes.iter_mut().enumerate().filter(|(_, node)| is_outdated(node) && is_unproven(node))
        {
            node.condition = Condition::Unreachable;
            // A primary component ends with its last member, so the later one has not continued it.
            if node.last_service == LastService::LastMember {
                let origin = Origin::History { reason: Reason::OtherComponent, is_likely: false };
                node.unique =
                    Some(UniqueData { origin, is_contested: false, side: Side::Suspected(index), table: None });
            }
        }
    }

    /// Adds the unreachable hosts that are not among `states`. While the cluster is down, a host that no log mentions
    /// may have the newest data.
    fn add_unmentioned_hosts(&mut self, unreachable_hosts: &[&str], states: &[(&NodeHistory<'_>, PresentState)]) {
        for &host in unreachable_hosts {
            let id = NodeId::new(host);
            if !self.choices.without.contains(&id) && states.iter().all(|(node, _)| node.name != host) {
                let condition = Condition::Unreachable;
                self.nodes.push(Node { id, condition, is_host_unreachable: true, ..Node::default() });
            }
        }
    }
}

/// Returns the value of [`ClusterState::recovery_blockers`].
fn recovery_blockers(model: &ClusterModel<'_>) -> Option<Vec<NodeId>> {
    let blocked = model.blocked_recovery()?;
    if blocked.are_outsiders_behind {
        Some(blocked.outsiders.iter().copied().map(NodeId::new).collect())
    } else {
        Some(Vec::new())
    }
}

/// Leaves it to a person with whose data a new cluster begins, if several servers have databases before the first
/// bootstrap, or if an empty node was bootstrapped beside a standalone server that has some.
fn contest_first_data(model: &ClusterModel<'_>, unique: &mut BTreeMap<NodeId, UniqueData>) {
    let with_data = Vec::from_iter(model.nodes().filter(|node| node.has_user_databases() == Some(true)));
    let is_cluster_empty =
        model.nodes().any(|node| node.is_serving() && !node.is_arbitrator && node.has_user_databases() == Some(false))
            && !with_data.iter().any(|node| node.is_serving());
    let has_rivals = with_data.len() > 1 && model.is_before_first_bootstrap();

    let origin = Origin::History { reason: Reason::Standalone, is_likely: true };
    for (index, id) in with_data.iter().map(|node| node.id()).enumerate() {
        if has_rivals || (is_cluster_empty && unique.contains_key(&id)) {
            unique.entry(id).or_insert(UniqueData::contested(origin, Side::Group(index))).is_contested = true;
        }
    }
}

/// Keeps a plan from offering `--keep` for an empty node outside the cluster, if a member has a user database. That choice
/// would replace the only data. The files of the empty node are still saved.
fn rule_out_empty_nodes(model: &ClusterModel<'_>, unique: &mut BTreeMap<NodeId, UniqueData>) {
    let mut members = model.nodes().filter(|node| node.is_serving() && !unique.contains_key(&node.id()));
    if !members.any(|member| member.has_user_databases() == Some(true)) {
        return;
    }
    for node in model.nodes().filter(|node| !node.is_serving() && node.has_user_databases() == Some(false)) {
        unique.entry(node.id()).and_modify(|data| data.is_contested = false);
    }
}

/// Returns a member with a user database, if the only other data is a new history without any, as after the bootstrap of
/// a reinstalled host. There is then nothing to choose.
fn member_beside_empty_cluster(model: &ClusterModel<'_>, unique: &BTreeMap<NodeId, UniqueData>) -> Option<NodeId> {
    if !unique.values().any(|data| data.is_contested) {
        return None;
    }
    let kept = model.nodes().find(|node| node.is_serving() && node.has_user_databases() == Some(true))?;
    let uuid_of = |node: &NodeHistory<'_>| model.log_of(node)?.facts.get(LogFact::StateUuid).map(str::to_owned);
    for id in unique.keys() {
        let node = model.nodes().find(|node| node.id() == *id)?;
        // Within one history, somebody may have dropped the databases on purpose.
        if node.has_user_databases()? || uuid_of(node)? == uuid_of(kept)? {
            return None;
        }
    }
    Some(kept.id())
}

/// Returns the nodes that may have writes that their main primary component lacks.
fn unique_data(model: &ClusterModel<'_>, groups: &[RelatedNodes<'_>]) -> BTreeMap<NodeId, UniqueData> {
    let mut unique = BTreeMap::new();
    for (cluster, history) in model.data_histories() {
        // A node that has moved on to another cluster is judged there.
        if !groups.is_empty() && groups.iter().all(|group| group.id != *cluster) {
            continue;
        }
        for (name, data) in history.unique_data() {
            let (reason, is_likely) = (data.divergence.reason, data.divergence.is_likely);
            // A server that was never part of a cluster has not diverged from one.
            if groups.is_empty() && reason == Reason::Standalone {
                continue;
            }
            let (origin, side) = (Origin::History { reason, is_likely }, Side::History(data.side));
            let id = NodeId::new(name);
            tracing::debug!("plan: {id} may have unique data ({reason:?}, {side:?})");
            let table = data.table.as_deref().map(sanitize);
            unique.insert(id, UniqueData { origin, is_contested: data.is_contested, side, table });
        }
    }
    unique
}

/// Converts the nodes of one model.
struct NodeReader<'r> {
    model: &'r ClusterModel<'r>,
    sources: &'r Sources<'r>,
    transfers: &'r [StateTransfer<'r>],
    has_serving_node: bool,
}

impl NodeReader<'_> {
    fn read(&self, history: &NodeHistory<'_>, present: PresentState, unique: Option<UniqueData>) -> Node {
        let last_transfer = self.transfers.iter().rfind(|transfer| transfer.joiner == history.name);
        let mut node = Node {
            id: history.id(),
            unique,
            storage: storage_of(history),
            transfer: self.model.transfer_sizes(history),
            last_transfer: self.last_transfer(history),
            donor: last_transfer.and_then(|transfer| transfer.donor).map(NodeId::new),
            last_view: if self.has_serving_node { LastView::default() } else { self.model.last_view_of(history) },
            is_in_bootstrap_loop: self.model.is_in_bootstrap_loop(history),
            is_host_unreachable: self.sources.unreachable_hosts.contains(&history.name),
            ..Node::default()
        };
        self.read_saved_positions(&mut node, history);
        self.read_own_writes(&mut node, history);

        // The files of a collected host describe its server, even if that has logged nothing.
        let is_collected_host = history.live.unit.is_some() && history.live.cluster_address.is_some();
        let empty_log = is_collected_host.then(|| Log { is_collected: true, ..Log::default() });
        let mut live_state = None;
        if let Some(log) = self.model.log_of(history).or(empty_log.as_ref()) {
            live_state = observed_state(history);
            node.is_observed = live_state.is_some();
            self.read_host(&mut node, history, log);
            read_supervision(&mut node, history);
            self.read_runs(&mut node, history, log, present);
            self.read_data(&mut node, history, log);
        } else if let Some((_, Hold::Banned)) = self.model.hold_in_peer_records(history) {
            node.holds.push(Hold::Banned);
        }

        node.last_service = self.last_service(&node, history);
        self.read_condition(&mut node, history, PresentState { state: live_state.unwrap_or(present.state), ..present });
        self.read_proof(&mut node, history);
        self.read_address(&mut node, history);

        let is_desync_on = history.live.status().and_then(|status| status.is_desync_on);
        let is_idle_donor = || present.state == OperationalState::Donor && !self.is_donating(history.name);
        node.is_desynced = node.condition.is_member() && is_desync_on.unwrap_or_else(is_idle_donor);
        node.has_saved_view = node.runs.failed_starts == 0
            && node.runs.last != LastRun::Stopped
            && !matches!(present.state, OperationalState::Aborted | OperationalState::Disconnected);
        node
    }

    /// Records what the `grastate.dat` of a node shows.
    fn read_saved_positions(&self, node: &mut Node, history: &NodeHistory<'_>) {
        let mut saved = self.model.saved_positions().iter().filter(|saved| saved.node == history.name);
        node.has_saved_seqno = saved.clone().any(|saved| saved.gtid.seqno >= 0);
        node.was_member = node.has_saved_seqno || !history.primary_entries.is_empty();
        node.has_nil_state_uuid = saved.any(|saved| &*saved.gtid.uuid == NIL_STATE_UUID);
    }

    /// Records what the history of the data shows about the writes that only this node may have.
    fn read_own_writes(&self, node: &mut Node, history: &NodeHistory<'_>) {
        let data = self.data_history(history).and_then(|data| data.node(history.name));
        node.has_outvoted_write = data.is_none_or(|data| data.outvoted_at.is_some()) || history.log.is_none();

        let divergence = data.and_then(|data| data.divergence());
        node.has_fewer_own_writes =
            divergence.is_some_and(|divergence| self.model.has_written_more_than(history.cluster, divergence));
    }

    /// Records what the evidence proves about the data of a node. Its condition must have been read.
    fn read_proof(&self, node: &mut Node, history: &NodeHistory<'_>) {
        node.has_own_history = self.model.has_own_history(history);
        node.has_unreplicated_rows = self.model.may_have_unreplicated_rows(history);
        node.are_engines_known = history.live.collection.is_some_and(|found| found.has_other_engines.is_some());
        node.evidence_end = self.model.end_of_own_evidence(history);
        let is_seen_as_member = node.condition.is_member() && node.host.is_some() && !node.has_unreplicated_rows;
        node.is_data_proven = is_seen_as_member || self.model.is_data_proven(history);

        let position = self.data_history(history).and_then(|data| data.node(history.name)?.position.as_ref());
        node.state_uuid = position.map(|gtid| gtid.uuid.to_string()).filter(|uuid| uuid != NIL_STATE_UUID);
    }

    /// Records where a node listens for group communication. The address that it advertises can be the fault.
    fn read_address(&self, node: &mut Node, history: &NodeHistory<'_>) {
        let fact = |fact| self.model.log_of(history)?.facts.get(fact);
        let address = self.model.address_seen_by_peers(history).or_else(|| fact(LogFact::NodeAddress));
        node.address = address.map(sanitize);
        node.group_port = fact(LogFact::ListenAddress).and_then(|own| own.rsplit(':').next()?.parse().ok());
    }

    /// Records what the commands for a node depend on. Its storage must have been read.
    fn read_host(&self, node: &mut Node, history: &NodeHistory<'_>, log: &Log) {
        let settings = self.sources.configurations.iter().find(|config| config.name == history.name);
        // Somebody may have kept only the logs of a collection.
        node.is_collected = log.is_collected
            && (history.live.collection.is_some() || history.live.container.is_some() || settings.is_some());
        node.has_placeholder_name = !log.is_named_after_host();
        node.may_lack_galera_options = settings.is_none()
            && log.processes.iter().any(|process| process.is_unused)
            && log.facts.get(LogFact::Provider).is_none();

        let options = ServerOptions {
            settings: settings.map(|config| &config.server),
            container: history.live.container,
            facts: settings.map(|config| &*config.host),
            catalog: None,
        };
        let mut host = Host::from_log(log, options, node.storage.datadir.as_deref());

        // The pods of a StatefulSet share their option files, which `collect` reads only in those that are running.
        if settings.is_none()
            && let Some((set, _)) = host.platform.stateful_set()
        {
            let is_in_set = |config: &&NodeConfig| config.name.rsplit_once('-').is_some_and(|(name, _)| name == set);
            let sibling = self.sources.configurations.iter().find(is_in_set);
            let options = ServerOptions { settings: sibling.map(|config| &config.server), ..options };
            host.layout = Host::from_log(log, options, node.storage.datadir.as_deref()).layout;
        }

        node.has_bootstrap_container = host.platform.is_bootstrap_container();
        node.host = Some(Host { generated: GeneratedOptions::new(&host.platform, log, settings), ..host });
    }

    /// Records how the starts of a server went, and what the last one waits for. `is_observed` must have been set.
    fn read_runs(&self, node: &mut Node, history: &NodeHistory<'_>, log: &Log, present: PresentState) {
        node.runs = history.log.map(|id| self.model.server_runs(id)).unwrap_or_default();

        // A start that no log shows can have found no primary component either, if no node is serving.
        let is_unlogged_start = !node.is_observed
            && history
                .current()
                .is_some_and(|current| (current.state, current.basis) == (OperationalState::Joining, Basis::Live));
        node.awaits_primary = self.model.awaits_primary(history) || (is_unlogged_start && !self.has_serving_node);
        node.has_met_all = self.model.has_met_all_without_primary(history);

        node.has_missed_death = self.model.has_missed_death(log)
            || (present.needs_check && self.model.awaited_members_that_refuse_connections().contains(&history.name));
    }

    /// Records where the data of a node ends, and where it came from. Its saved positions and runs must have been read.
    fn read_data(&self, node: &mut Node, history: &NodeHistory<'_>, log: &Log) {
        let candidates = self.sources.decision.map_or(&[][..], |decision| &decision.nodes);
        let candidate = candidates.iter().find(|candidate| candidate.id() == node.id);
        node.position = self.position(history, log, candidate);
        node.seqno_before_restore = self.model.older_data(history).map(|older| older.shutdown.gtid.seqno);
        node.is_data_in_cluster = self.data_history(history).is_some_and(|data| data.is_contained(history.name));

        node.is_marked_safe = match candidate {
            Some(candidate) => candidate.marked_safe == Some(true),
            None => self.model.saved_positions().iter().any(|saved| saved.node == history.name && saved.is_marked_safe),
        };
        node.lacks_state_file = self.model.has_lost_state_file(history)
            || (self.model.is_before_first_bootstrap() && !node.has_nil_state_uuid);

        node.has_never_joined = self.model.has_never_joined(history);
        node.is_new = self.model.is_new(history);
        node.was_emptied_by_sst = node.runs.has_interrupted_sst_script && history.has_user_databases() == Some(false);
        node.has_unused_rsync_sst = self.model.has_unused_rsync_sst(history);
    }

    /// Returns with which other nodes the server of `node` last accepted writes.
    fn last_service(&self, node: &Node, history: &NodeHistory<'_>) -> LastService {
        let is_standalone = history.present_state() == Some(OperationalState::Standalone);
        if (!is_standalone || node.unique.is_some()) && history.log.is_some() && self.model.was_last_member(history) {
            LastService::LastMember
        } else if is_standalone {
            LastService::Standalone
        } else {
            LastService::Shared
        }
    }

    /// Records the relation of a node in the state `present` to the primary component, and when it has left that. All
    /// of its own evidence must have been read.
    fn read_condition(&self, node: &mut Node, history: &NodeHistory<'_>, present: PresentState) {
        node.condition = node.condition_in(present);
        let outage = history.open_outage().map_or(&[][..], |outage| history.intervals_of(outage));
        node.has_lost_quorum = outage.iter().any(|interval| interval.state == OperationalState::NonPrimary);
        let is_unproven = matches!(node.condition, Condition::Unknown | Condition::PresumedMember);

        // Nothing is known about a host that does not answer, unless a peer would have noticed its loss.
        let has_observer = self.has_serving_node || self.model.has_serving_arbitrator();
        if is_unproven && node.is_host_unreachable && !has_observer {
            node.condition = Condition::Unreachable;
        }

        // Nobody logs the departure of a member that a bootstrap has left behind.
        if is_unproven && node.host.is_none() {
            node.last_view = self.model.last_view_of(history);
        }
        if !node.condition.is_member() && !node.has_current_evidence() {
            node.departure_seqno = self.model.departure_seqno(history);
        }
    }

    fn data_history(&self, node: &NodeHistory<'_>) -> Option<&DataHistory> {
        self.model.data_history_of(node.cluster)
    }

    /// Returns the position from the newest evidence: a status query, the stopped server, its state file or its log.
    fn position(&self, node: &NodeHistory<'_>, log: &Log, candidate: Option<&BootstrapCandidate>) -> Position {
        if let Some(seqno) = node.live.status().and_then(|status| status.seqno) {
            return Position::Current(seqno);
        }
        if let Some(position) = candidate.and_then(BootstrapCandidate::stopped_position) {
            return position;
        }
        if self.model.has_lost_state_file(node) {
            return Position::Unknown;
        }

        let saved = self.model.saved_positions().iter().find(|saved| saved.node == node.name);
        // While a node is serving, the stopped ones are no candidates for a bootstrap.
        let data = self.data_history(node).and_then(|data| data.node(node.name));
        let has_ended = candidate.is_none() && node.present_state().is_some_and(OperationalState::has_ended);
        let exact = data.and_then(|data| data.exact_seqno()).filter(|_| has_ended);
        match saved.map(|saved| saved.gtid.seqno).filter(|seqno| *seqno >= 0).or(exact) {
            Some(seqno @ 0..) => Position::Current(seqno),
            _ => {
                let logged = log.facts.get(LogFact::Seqno).and_then(|seqno| seqno.parse().ok());
                // A server that waits for its peers logs seqno 0, whatever position it has recovered.
                let recovered = candidate.and_then(|candidate| Some(candidate.position.as_ref()?.seqno));
                let reached = candidate.filter(|_| self.model.awaits_primary(node)).and_then(|known| known.at_least);
                let seen = data.and_then(|data| Some(data.position.as_ref()?.seqno));
                logged
                    .max(recovered.or(reached))
                    .max(seen.filter(|_| node.live.is_not_running()))
                    .map_or(Position::Unknown, Position::AtLeast)
            }
        }
    }

    fn last_transfer(&self, joiner: &NodeHistory<'_>) -> LastTransfer {
        match self.transfers.iter().rfind(|transfer| transfer.joiner == joiner.name) {
            Some(transfer) if transfer.donor.is_none() => LastTransfer::WithoutDonor,
            Some(transfer) if self.model.is_running_transfer(joiner, transfer) => LastTransfer::Running {
                requested_at: transfer.requested_at,
                has_outlasted_failures: self.model.has_outlasted_failed_starts(joiner),
            },
            Some(transfer) if !is_complete(transfer) => LastTransfer::Unfinished,
            _ => LastTransfer::Complete,
        }
    }

    fn is_donating(&self, donor: &str) -> bool {
        self.transfers.iter().rfind(|transfer| transfer.donor == Some(donor)).is_some_and(|last| !is_complete(last))
    }
}

/// Records what systemd and Pacemaker say about the server of a node. Its host must have been read.
fn read_supervision(node: &mut Node, history: &NodeHistory<'_>) {
    // Where a manager is in charge, an inactive unit says nothing about the server.
    let is_managed = node.host.as_ref().is_some_and(|host| host.platform.manager.is_some());
    node.unit = history.live.unit.map(|(unit, _)| unit.clone()).filter(|unit| unit.is_active || !is_managed);

    let resource = history.live.supervision.and_then(|supervision| supervision.pacemaker.as_ref());
    if is_managed && let Some(resource) = resource {
        node.holds.clone_from(&resource.holds);
    }
    node.are_holds_known = resource.is_some();
    node.is_refused_by_supervisor = history.live.is_refused_by_supervisor();
}

/// Returns the sizes on a node. If it was not measured, the mounts of its container may still show its data directory.
fn storage_of(node: &NodeHistory<'_>) -> Storage {
    let mut storage = node.storage().cloned().unwrap_or_default();
    // The volume of a Kolla container is measured on its host, where it has another path.
    if let Some(container) = node.live.container.filter(|own| storage.datadir.is_none() || own.is_of_kolla()) {
        let is_mounted = |directory: &&str| container.data_mount(Some(directory)).is_some();
        let datadir = container.option("datadir").or_else(|| DEFAULT_DATADIRS.into_iter().find(is_mounted));
        storage.datadir = datadir.map(str::to_owned);
    }
    storage
}

/// Returns when the outages began during which the nodes with `unique` data parted from the others.
fn parting_time(model: &ClusterModel<'_>, unique: &BTreeMap<NodeId, UniqueData>) -> Option<NaiveDateTime> {
    // After a restore, or with data of unknown origin, the difference is older than any outage.
    let is_older = |data: &UniqueData| {
        matches!(
            data.origin,
            Origin::History { reason: Reason::OtherUuid | Reason::UnexplainedPosition | Reason::DiscardedHistory, .. }
        )
    };
    if unique.values().any(is_older) {
        return None;
    }

    let divergences = model.data_histories().iter().flat_map(|(_, history)| history.unique_data());
    let split_at = divergences.map(|(_, data)| data.divergence.point.as_ref()?.line.at).min().flatten();
    // A node can have been restarted or stopped since it diverged, so its last outage may be too late.
    let departure = |node: &NodeHistory<'_>| {
        let before_split = node.outages.iter().rfind(|outage| outage.start.at <= split_at);
        before_split.or(node.outages.first())?.start.at.into_iter().chain(split_at).min()
    };
    let diverged = model.nodes().filter(|node| unique.contains_key(&node.id()));
    let mut since = diverged.map(departure).min()??;

    // A stale node that was bootstrapped had left before the nodes that are ahead of it.
    for outage in model.nodes().filter(|node| !node.is_arbitrator).flat_map(|node| node.outages.iter().rev()) {
        if outage.end.is_none_or(|end| end.at >= Some(since)) {
            since = since.min(outage.not_before.filter(|_| !outage.is_planned).or(outage.start.at)?);
        }
    }
    Some(since)
}

fn is_complete(transfer: &StateTransfer<'_>) -> bool {
    TransferFacts::new(transfer).outcome(transfer) == TransferOutcome::Complete
}

/// Returns the state according to a status query or the process list.
fn observed_state(node: &NodeHistory<'_>) -> Option<OperationalState> {
    match node.live.status().map(|status| status.state) {
        _ if node.live.is_not_running() => Some(OperationalState::Down),
        // The answer to a query proves the membership that `Running` in a log only suggests.
        Some(OperationalState::Running) => Some(OperationalState::Synced),
        state => state,
    }
}

impl Node {
    /// Describes a server of which only the answer to a status query is known.
    pub fn from_status(id: NodeId, state: OperationalState, host: Option<Host>) -> Self {
        let is_standalone = state == OperationalState::Standalone;
        let last_service = if is_standalone { LastService::Standalone } else { LastService::Shared };
        let node = Self { id, host, last_service, is_desynced: state == OperationalState::Donor, ..Self::default() };
        let condition = node.condition_in(PresentState::new(state));
        Self { condition, is_data_proven: condition.is_member(), ..node }
    }

    /// Returns the node's relation to the primary component in this state.
    fn condition_in(&self, present: PresentState) -> Condition {
        use OperationalState::{
            Disconnected, Joining, NonPrimary, Running, Standalone, Stopping, Synced, Unknown, Unreachable,
        };
        let has_run_standalone = self.reason() == Some(Reason::Standalone) && !self.is_contested();
        // A server that waits for a primary component during startup has no state and accepts no connections.
        let is_starting = self.runs.last.is_starting() || (self.runs.failed_starts > 0 && !self.is_observed);
        match present.state {
            Synced | Running | Unknown if has_run_standalone => Condition::Detached,
            NonPrimary if is_starting => Condition::Joining,
            NonPrimary => Condition::NonPrimary,
            Joining => Condition::Joining,
            Disconnected | Standalone if present.has_own_evidence => Condition::Detached,
            Disconnected | Unreachable | Stopping => Condition::Unreachable,
            Running => Condition::PresumedMember,
            Unknown if present.last_state.is_some_and(OperationalState::is_available) => Condition::PresumedMember,
            Unknown | Standalone => Condition::Unknown,
            state if state.has_ended() => Condition::Down,
            _ => Condition::Member,
        }
    }
}
