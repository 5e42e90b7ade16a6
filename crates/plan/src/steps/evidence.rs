//! Builds the steps that ask for further evidence, and for a new plan from it.

use galera_rca_model::log::UNNAMED_NODE;
use galera_rca_rules::schema::{RemedyKind, Risk};
use galera_rca_rules::tables::RunbookStage::{self, Isolate, Rejoin};
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;

use super::{Steps, rerun_without};
use crate::bootstrap::decision::RECOVERY_FILE_SUFFIX;
use crate::fault::RemedyStep;
use crate::planner::OpenQuestion;
use crate::shell::paths;
use crate::state::{ClusterState, EvidenceGap, LastService, Node};
use crate::{Action, Command, NodeRole, Outline, Postcondition, Precondition, Step, Subject};
use galera_rca_text::quote::node_argument;

impl Steps<'_> {
    /// Replaces the restart or rebuild of a node whose name or state the evidence does not show. Only a plan for that
    /// node checks for a primary component and saves the data first.
    pub(crate) fn defer_to_complete_plan(remedy: &RemedyStep) -> Step {
        let need = match remedy.kind {
            RemedyKind::Restart => "The server needs a restart, but these logs do not show whether that is safe.",
            RemedyKind::Rebuild | RemedyKind::Discard => {
                "The node needs a full SST, which replaces its data. Do not empty a data directory by hand."
            }
            _ => "These logs do not show which server can safely be started or stopped.",
        };
        let text = format!(
            "{need} A runbook from the logs of all nodes checks that another node is Primary and saves the \
             data first."
        );
        Step::new(RunbookStage::Fix, Action::Decide, text).on(remedy.role, &remedy.nodes)
    }

    /// Ends a plan whose nodes would otherwise join a cluster of which nothing is known.
    pub(crate) fn collect_before_joining(self) -> Step {
        let collect = self.collect();
        let text = format!("Do not start or restart any server yet. {}", collect.text);

        let mut summary = "Do not start any server yet. Get a new plan from the logs of all nodes.".to_owned();
        if let Some(node) = self.state.nodes.iter().find(|node| node.last_service == LastService::Standalone) {
            summary = format!("{summary} Save the data on {} before it joins a cluster.", node.id);
        }
        let last_members = self.state.nodes.iter().filter(|node| node.last_service == LastService::LastMember);
        // In its own log, a node is also the last member of a second cluster that it has bootstrapped beside its peers.
        if let [last] = Vec::from_iter(last_members)[..]
            && self.state.only_log.is_none()
            && last.seqno_before_restore.is_none()
            && self.state.nodes.len() > 1
        {
            summary = format!("{summary} {} was the last member, so it is probably the one to bootstrap.", last.id);
        }

        self.offer_single_node(Step { text, ..collect }.summarized(summary))
    }

    /// Adds the way to continue if the evidence shows a single node, which may be the whole cluster.
    pub(super) fn offer_single_node(self, step: Step) -> Step {
        let [only] = &self.state.nodes[..] else { return step };
        let (id, argument) = (&only.id, node_argument(only.id.name()));
        if *id == UNNAMED_NODE {
            return step
                .unless("If there is no other node, run `galera-rca runbook` again with `--size 1`.", Vec::new());
        }
        step.unless(
            format!("If {id} is the only node, run `galera-rca runbook` again with `--keep {argument}`."),
            Vec::new(),
        )
    }

    /// Asks why a node is out of the cluster, because no input is from it.
    pub(crate) fn examine_unseen(node: &Node) -> Step {
        let text = "Find out what keeps this node out. Check that the host is up and that no firewall \
                    blocks TCP ports 4567, 4568 and 4444. Run `galera-rca` on its error log, and repair what that reports.";
        Step::new(Rejoin, Action::Inspect, text)
            .about(Subject::Absence)
            .outlined("Check the host, firewall and log of {nodes}, and repair them.")
            .on_node(NodeRole::Joiner, node)
    }

    /// Asks why the last start of a node has failed, because nothing in the plan would change the next one.
    pub(crate) fn examine_failed_start(self, node: &Node) -> Step {
        let shell = self.shell(&node.id);
        let read_log =
            if shell.supports(Operation::LastLogLines) { Operation::LastLogLines } else { Operation::ReadLog };
        let text = "Find the first error of the last start in the log, and repair its cause. Otherwise the next start \
                    fails in the same way.";

        let step = Step::new(Rejoin, Action::Inspect, text).performing(&shell, read_log, Risk::None);
        Step { outline: Outline::Text, ..step.about(Subject::Absence).on_node(NodeRole::Joiner, node) }
    }

    /// Checks that a server that had no database of a user at the collection still has none.
    pub(crate) fn check_still_empty(self, node: &Node) -> Step {
        let text = "Check that no client has created a table on this server, because an SST would delete it.";
        let query = "SELECT COUNT(*) FROM information_schema.tables WHERE table_schema NOT IN \
                     ('mysql','sys','performance_schema','information_schema')";
        let (run, expected_words) = (self.shell(&node.id).sql(query), vec!["0".to_owned()]);
        let postcondition = Some(Postcondition { run, expected_words, forbidden_words: Vec::new() });
        let step = Step::new(Rejoin, Action::Inspect, text).on_node(NodeRole::Joiner, node);
        Step { check: "it prints 0".to_owned(), postcondition, ..step.into_safeguard("no user table is on {nodes}") }
    }

    /// Ends a plan that depends on hosts that could not be reached.
    pub(crate) fn await_hosts(self, hosts: &[NodeId], recovered: &[Node]) -> Step {
        let (names, lost) = (
            format_name_list(hosts),
            format!("If {} cannot be brought back, {}", format_name_list(hosts), rerun_without(hosts)),
        );
        let nodes = &self.state.nodes;
        let has_other_last_member = self.state.last_member.as_ref().is_some_and(|last| !hosts.contains(last));
        let text = if has_other_last_member || nodes.iter().all(|node| node.was_dropped() || !hosts.contains(&node.id))
        {
            format!("Restore access to {names}, whose files were not collected.")
        } else {
            format!(
                "Bring back {names}, which could not be reached and may have the newest data. Leave the other servers as \
                 they are until then."
            )
        };

        let when_back = match nodes.iter().any(Node::is_waiting) {
            true => "When the host is back, start its server:",
            false => "Otherwise, wait until the host is back:",
        };
        let step = Step::new(Rejoin, Action::Decide, text.clone()).summarized(format!("{text} {lost}"));
        step.unless(lost, Vec::new()).unless(when_back, vec![self.collect_with(recovered)])
    }

    /// Ends a plan that cannot choose a node to bootstrap, because there may be nodes that the inputs do not show.
    pub(crate) fn count_nodes(self) -> Step {
        let ids = Vec::from_iter(self.state.nodes.iter().map(|node| &node.id));
        let text = format!(
            "Do not bootstrap any node yet. Check whether wsrep_cluster_address lists nodes other than {}.",
            format_name_list(&ids)
        );
        let more = "If it does, run `galera-rca runbook` again with the logs and grastate.dat of those nodes as well.";
        let same = format!("If it does not, run `galera-rca runbook` again with `--size {}`.", ids.len());
        Step::new(Rejoin, Action::Decide, text).unless(more, Vec::new()).unless(same, Vec::new())
    }

    /// Describes a restart that cannot be planned, because no other member is known to run.
    pub(crate) fn restart_later(node: &Node) -> Step {
        let text = "The fix takes effect at the next restart. Restart the server only while another node is Synced, \
                    because the last member cannot start again without a bootstrap.";
        Step::new(Rejoin, Action::Decide, text).on_node(NodeRole::Member, node)
    }

    pub(crate) fn recover_position(self, node: &Node) -> Step {
        let shell = self.shell(&node.id);
        let step = Step::new(Rejoin, Action::RecoverPosition, "Recover the position of the data.");
        let file = paths([("file", &shell.file_name(RECOVERY_FILE_SUFFIX))]);
        let step = step.on_node(NodeRole::Joiner, node).running(None, Risk::Low);
        let outcome = "If recovery fails because the data is corrupt, add `--without NODE` to the next `galera-rca \
                       runbook` command.";
        step.then(&shell, Operation::RecoverPosition, file)
            .requiring(Precondition::NodeStopped)
            .or_else(outcome, Vec::new())
    }

    /// Returns the check that keeps a new node from coming up as a standalone server.
    pub(crate) fn check_galera_options(node: &Node) -> Step {
        let text = "Make sure that `sudo my_print_defaults --mysqld` lists wsrep_on=ON, and wsrep_provider, \
                    wsrep_cluster_name and wsrep_cluster_address as on a member. No logged start has loaded \
                    Galera. If somebody has stored data on this node, save it first, because the SST deletes it.";
        let step = Step::new(Rejoin, Action::Inspect, text).on_node(NodeRole::Joiner, node);
        step.outlined("Make sure that wsrep_on=ON and the other wsrep options are set on {nodes}.")
    }

    /// Returns the step that ends a plan whose next step is not safe.
    pub(crate) fn close_gap(self) -> Step {
        match self.state.gaps.first() {
            Some(EvidenceGap::SeveralClusters { recommended: Some(id), .. }) => Self::recommend_cluster(id),
            Some(EvidenceGap::SeveralClusters { clusters, may_be_one, .. }) => {
                let text = "Collect the logs of one cluster at a time, and run `galera-rca runbook` on them.";
                let step = Step::new(Rejoin, Action::Collect, text);
                if *may_be_one { self.offer_to_merge_clusters(step, clusters) } else { step }
            }
            Some(EvidenceGap::TimeWindow) => {
                Step::new(Rejoin, Action::Collect, "Get the runbook for the remaining steps.")
            }
            _ => self.collect(),
        }
    }

    /// Ends a plan with the choice among several clusters, of which that of the node `id` was in service first.
    fn recommend_cluster(id: &NodeId) -> Step {
        let text = format!(
            "If these nodes are meant to be one cluster, find out which side has your data (SHOW DATABASES). If it is \
             on no other side, keep the data of {id}, whose side was in service first. Otherwise, name another \
             node with `--keep`."
        );
        let step = Step::new(Rejoin, Action::Decide, text.clone()).summarized(text);
        Step { recommended: Some(id.clone()), ..step }
    }

    /// Adds the way to continue if the nodes of `clusters` are meant to be one cluster.
    fn offer_to_merge_clusters(self, step: Step, clusters: &[Vec<NodeId>]) -> Step {
        // A node that has left one cluster and founded another is listed in both.
        let is_unique = |id: &NodeId| clusters.iter().filter(|nodes| nodes.contains(id)).count() == 1;
        // A node that is out of service may be a joiner that has never received the data of its cluster.
        let is_member = |id: &NodeId| self.state.nodes.iter().any(|node| node.id == *id && node.condition.is_member());

        let mut options = Vec::new();
        for nodes in clusters {
            if let Some(id) = nodes.iter().min_by_key(|&id| (!is_unique(id), !is_member(id))) {
                options.push(format!("`--keep {}`", node_argument(id.name())));
            }
        }

        let merge = "If these nodes are meant to be one cluster, run the command with `--keep NODE` for the \
                     node with the correct data. That plan backs up the data of the other clusters before \
                     replacing it.";
        let summary = format!(
            "If these nodes are meant to be one cluster, send all clients to the side with the right data, and get \
             the runbook with {}, which saves the other data. Otherwise, analyze one cluster at a time.",
            options.join(" or ")
        );
        step.unless(merge, Vec::new()).summarized(summary)
    }

    pub(crate) fn collect(self) -> Step {
        self.collect_with(&[])
    }

    /// Collects new evidence. The next plan also reads the files into which the positions of `recovered` were written.
    pub(crate) fn collect_with(self, recovered: &[Node]) -> Step {
        if self.state.is_comparison {
            return Step::new(Rejoin, Action::Collect, "Run `galera-rca compare` again for the remaining steps.");
        }

        let selection = self.collect_arguments();
        let mut text = self.describe_collection(selection.as_deref());

        let mut files = String::new();
        let mut downloads = Vec::new();
        for node in recovered {
            let file = self.shell(&node.id).file_name(RECOVERY_FILE_SUFFIX);
            files += &format!(" --node {}={file}", node_argument(node.id.name()));
            if let Some(login) = self.ssh_login(node) {
                downloads
                    .push(Command::complete(format!("ssh {login} cat {file} > {file}.new && mv {file}.new {file}")));
            }
        }

        let mut commands = Vec::new();
        if let Some(selection) = selection {
            // Without `--output`, the archive gets a new name. An earlier one may have the only copy of some logs.
            let archive = r#""$(ls -t galera-*.tar.gz | head -1)""#;
            let options = self.options_for_next_plan(recovered);
            commands.extend(downloads);
            commands.push(selection.between("galera-rca collect ", ""));
            commands.push(Command::complete(format!("galera-rca runbook{options} {archive}{files}")));
        } else if !files.is_empty() {
            text = format!("{text} Add these options for the recovered positions: `{}`.", files.trim_start());
        }

        let mut step = Step::new(Rejoin, Action::Collect, text).running(commands, Risk::None);
        if let Some(read_log) =
            self.cluster_shell().commands(Operation::ReadLog).pop().filter(|_| self.state.only_log.is_some())
        {
            step.text += &format!(
                " Without SSH, save the output of `{read_log}` or the error log on each other node, and pass all logs to \
                 `galera-rca runbook`."
            );
        }
        step.outlined("Get a new plan from current logs of all nodes.")
    }

    /// Says what to collect, and where. `selection` has the arguments that select the nodes, if they are known.
    fn describe_collection(self, selection: Option<&str>) -> String {
        let mut text = "Collect the logs and grastate.dat of all nodes, and run `galera-rca runbook` on them for the \
                        remaining steps."
            .to_owned();

        let nodes = data_nodes(self.state);
        let has_placeholder_name = self.state.nodes.iter().any(|node| node.has_placeholder_name);
        if has_placeholder_name && self.platform().is_host() && selection.is_none() {
            text = format!("{text} For hosts, the command is `galera-rca collect HOST1 HOST2 HOST3`.");
        } else if !has_placeholder_name && !nodes.is_empty() && self.may_have_more_nodes_than(nodes.len()) {
            text = format!(
                "{text} If wsrep_cluster_address lists hosts other than {}, include them too.",
                format_name_list(&nodes)
            );
        }

        if self.platform().is_remote {
            text.push_str(" Run these commands on your workstation.");
        }
        text
    }

    /// Returns whether the cluster may have more nodes than the `known_count` that have a name. A log need not name
    /// every member, and collecting only from the known nodes could lead to this plan again.
    fn may_have_more_nodes_than(self, known_count: usize) -> bool {
        match self.state.choices.size {
            Some(size) => known_count < size,
            None if !self.state.platforms.is_empty() => known_count == 1 && !self.has_stateful_set(),
            None => {
                let lacks_log = self.state.nodes.iter().any(|node| node.host.is_none() && !node.is_host_unreachable);
                known_count == 1 || self.state.has_unseen_members || lacks_log
            }
        }
    }

    /// Returns the options that pass the operator's choices and the cluster size to the next plan, each after a space.
    fn options_for_next_plan(self, recovered: &[Node]) -> String {
        let choices = &self.state.choices;
        let mut options = String::new();
        if let Some(id) = &choices.keep
            && self.state.is_keep_chosen()
        {
            options += &format!(" --keep {}", node_argument(id.name()));
        }
        for id in &choices.without {
            options += &format!(" --without {}", node_argument(id.name()));
        }

        // The logs that show the size of the cluster are deleted with their pods.
        let loses_size = !recovered.is_empty() && self.has_stateful_set() && !self.state.may_lack_nodes;
        let known_size = data_nodes(self.state).len() + self.state.arbitrators.len();
        if let Some(size) = choices.size.or(loses_size.then_some(known_size)) {
            options += &format!(" --size {size}");
        }

        if let Some(directory) = &choices.save_to {
            options += &format!(" --save-to {}", node_argument(directory));
        }
        options
    }

    /// Collects the evidence of all nodes, because the only log leaves `question` open.
    pub(crate) fn request_evidence(self, question: OpenQuestion) -> Step {
        let (gap, summary) = match question {
            OpenQuestion::Cause => ("the cause", "Collect all nodes to find the cause, and follow that new plan."),
            OpenQuestion::PrimaryComponent => (
                "whether a node is Primary, or which one has the highest seqno and must be bootstrapped",
                "Collect all nodes. The new plan bootstraps only if none is Primary.",
            ),
            OpenQuestion::Data => (
                "which node has which transactions",
                "Collect all nodes to compare their data, and follow that new plan.",
            ),
        };

        let collect = self.collect();
        let source = if self.state.only_log.is_some() { "One log" } else { "These logs" };
        let text = format!("{source} cannot show {gap}. {} Continue with this plan only if you cannot.", collect.text);
        Step { text, ..collect }.about(Subject::Evidence).outlined(summary)
    }

    /// Collects the positions from which the next plan chooses the node to bootstrap; see [`Self::collect_with`].
    pub(crate) fn collect_positions(self, recovered: &[Node]) -> Step {
        let (step, next) = (self.collect_with(recovered), self.describe_next_plan());
        let step = Step { text: format!("{} {next}", step.text), ..step };

        let is_unseen = |node: &&Node| node.host.is_none() && !self.state.platforms.contains_key(&node.id);
        let unseen = Vec::from_iter(self.state.nodes.iter().filter(is_unseen).map(|node| node.id.clone()));
        if unseen.is_empty() {
            return step.summarized(format!("Get a new plan from the positions. {next}"));
        }

        let names = format_name_list(&unseen);
        let lost = format!("If the files of {names} are lost, {}", rerun_without(&unseen));
        let summary = format!("Add the files of {names}, and get a new plan. {next} {lost}");
        step.summarized(summary).unless(lost, Vec::new())
    }

    /// Describes the next plan, which will have the positions of all nodes, and names the node that it will probably choose.
    fn describe_next_plan(self) -> String {
        let nodes = &self.state.nodes;
        let likely_node = self.describe_likely_bootstrap_node();
        let damaged = Vec::from_iter(nodes.iter().filter(|node| node.is_damaged()).map(|node| &node.id));
        let rebuild = if damaged.is_empty() {
            String::new()
        } else {
            format!(", with an SST for {}", format_name_list(&damaged))
        };
        format!("That plan bootstraps the one with the highest seqno.{likely_node} It then starts the others{rebuild}.")
    }

    /// Warns of a stopped node that `galera_new_cluster` would accept, although another node has newer data.
    pub(crate) fn distrust_safe_flag(node: &Node) -> Step {
        let text = "Do not bootstrap this node. It is behind, although it has safe_to_bootstrap: 1.";
        let step = Step::new(Isolate, Action::Protect, text).on_node(NodeRole::Joiner, node);
        step.outlined("Do not bootstrap {nodes}: it is behind, although it has safe_to_bootstrap: 1.")
    }
}

/// Returns the data nodes, and then those that the operator gave up.
fn data_nodes(state: &ClusterState) -> Vec<&NodeId> {
    state.nodes.iter().map(|node| &node.id).chain(&state.choices.without).collect()
}
