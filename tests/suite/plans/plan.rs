//! Tests the recovery planner: its safety properties on generated cluster states and on all samples, and its commands
//! on logs from real systemd hosts.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use galera_rca_diagnosis::inputs::Detail;
use galera_rca_log::parse::event::Gtid;
use galera_rca_model::cluster::data_history::Reason;
use galera_rca_model::cluster::last_view::LastView;
use galera_rca_model::cluster::live::UnitState;
use galera_rca_model::cluster::runs::{LastRun, ServerRuns};
use galera_rca_plan::fault::{OpenFault, RemedyStep};
use galera_rca_plan::host::Host;
use galera_rca_plan::state::{
    Condition, LastService, LastTransfer, Needs, Node, Origin, Position, Side, Suspicion, UniqueData,
};
use galera_rca_plan::{
    Action, ClusterState, NodeRole, OperatorChoices, Plan, Precondition, Question, Repairs, Step, plan, safety,
    unchecked_plan,
};
use galera_rca_rules::command::platform::{Platform, Supervisor};
use galera_rca_rules::schema::{RemedyKind, Risk};
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::Session;
use galera_rca_text::node_id::NodeId;
use proptest::prelude::*;
use proptest::sample::select;

use super::plan_saving::check_readability;
use crate::support::analysis::document_in;
use crate::support::incidents::{incident, sampled_count, subdirectories};
use crate::support::{Sandbox, repo_root};

/// A model of the cluster that is independent of the planner, and on which a plan is played through.
#[derive(Clone)]
struct Simulation<'a> {
    state: &'a ClusterState,
    conditions: BTreeMap<&'a NodeId, Condition>,
    /// The nodes that still have data that may exist nowhere else, or that is corrupt.
    untrusted: BTreeSet<&'a NodeId>,
    started: BTreeSet<&'a NodeId>,
    saved: BTreeSet<&'a NodeId>,
    /// The nodes whose positions a step has printed.
    compared: BTreeSet<&'a NodeId>,
    has_bootstrapped: bool,
    /// Whether the plan has checked that the cluster runs on a node whose state is not proven.
    has_checked_primary: bool,
}

impl<'a> Simulation<'a> {
    fn new(state: &'a ClusterState) -> Self {
        let is_kept = |node: &Node| {
            let shares_component =
                |kept: &Node| kept.condition.is_member() && node.condition.is_member() && kept.side() == node.side();
            state.kept_node().is_some_and(|kept| kept.id == node.id || shares_component(kept))
        };
        let is_in_doubt = |node: &Node| node.unique.is_some() || (node.is_damaged() && !node.condition.is_member());
        let untrusted = state.nodes.iter().filter(|node| is_in_doubt(node) && !is_kept(node));
        Self {
            state,
            conditions: state.nodes.iter().map(|node| (&node.id, node.condition)).collect(),
            untrusted: untrusted.map(|node| &node.id).collect(),
            started: BTreeSet::new(),
            saved: BTreeSet::new(),
            compared: BTreeSet::new(),
            has_bootstrapped: false,
            has_checked_primary: false,
        }
    }

    fn members(&self) -> Vec<&'a NodeId> {
        self.conditions.iter().filter(|(_, condition)| condition.is_member()).map(|(id, _)| *id).collect()
    }

    fn play(&mut self, steps: &[Step]) -> Result<(), String> {
        for step in steps {
            for branch in &step.branches {
                self.clone().play(&branch.steps).map_err(|problem| format!("in a branch: {problem}"))?;
            }
            let may_rejoin = |id: &&NodeId| {
                let has_writes = self.state.nodes.iter().any(|node| node.id == **id && node.unique.is_some());
                has_writes && !self.saved.contains(id) && self.conditions[id].may_connect()
            };
            if matches!(step.action, Action::Fix | Action::ForcePrimary) && self.untrusted.iter().any(may_rejoin) {
                return Err(format!("{:?} may reconnect a node whose data is not saved", step.action));
            }
            self.has_checked_primary |= step.action == Action::Inspect && step.role == NodeRole::Member;
            if step.action == Action::Bootstrap && step.nodes.is_empty() {
                let is_ready = |(id, condition): (&&NodeId, &Condition)| {
                    *condition == Condition::Down && self.compared.contains(id) != self.untrusted.contains(id)
                };
                if self.has_bootstrapped || !self.conditions.iter().all(is_ready) {
                    return Err("a manual bootstrap does not compare exactly the trusted nodes".to_owned());
                }
                (self.has_bootstrapped, self.has_checked_primary) = (true, true);
            }
            let state = self.state;
            for node in state.nodes.iter().filter(|node| step.nodes.contains(&node.id)) {
                self.apply(step, node).map_err(|problem| format!("{:?} on {}: {problem}", step.action, node.id))?;
            }
        }
        Ok(())
    }

    fn apply(&mut self, step: &Step, node: &'a Node) -> Result<(), &'static str> {
        let require = |holds: bool, problem: &'static str| if holds { Ok(()) } else { Err(problem) };
        let (id, members) = (&node.id, self.members());
        let condition = self.conditions[id];
        let all_stopped = self.conditions.values().all(|condition| *condition == Condition::Down);
        let holds = match step.precondition {
            Precondition::None => true,
            Precondition::NodeRunning => condition.accepts_connections(),
            Precondition::NodeStopped | Precondition::DataExpendable => condition == Condition::Down,
            Precondition::OnlyMember => members == [id],
            Precondition::AllStopped => all_stopped,
            Precondition::PrimaryComponent => !members.is_empty() || self.has_checked_primary,
            Precondition::NoPrimaryComponent => members.is_empty(),
        };
        require(holds, "the precondition is false")?;
        if matches!(step.action, Action::Stop | Action::Restart) && members == [id] {
            require(self.state.choices.keep.is_some(), "it is the last member")?;
        }
        let fails_on_primary = step.postcondition.as_ref().is_some_and(|check| check.forbidden_words == ["Primary"]);
        match step.action {
            Action::Inspect if fails_on_primary && condition == Condition::PresumedMember => {
                self.conditions.insert(id, Condition::NonPrimary);
            }
            Action::Inspect if step.question == Some(Question::IsStopped) && condition == Condition::Unreachable => {
                self.conditions.insert(id, Condition::Down);
            }
            Action::RecoverPosition if step.question == Some(Question::HasPosition) => {
                self.compared.insert(id);
            }
            Action::Stop => {
                self.conditions.insert(id, Condition::Down);
                self.started.remove(id);
            }
            Action::MoveDataAside => {
                require(!node.condition.is_member() || self.state.choices.keep.is_some(), "it is a member")?;
                require(step.risk == Risk::DataLoss, "there is no warning")?;
                self.saved.insert(id);
            }
            Action::Bootstrap | Action::ForcePrimary => {
                let may_be_primary = |other: &Condition| matches!(other, Condition::Unknown | Condition::Unreachable);
                require(members.is_empty(), "a primary component exists")?;
                require(!self.conditions.values().any(may_be_primary), "a primary component may exist")?;
                require(!self.has_bootstrapped, "it is the second bootstrap")?;
                require(!self.untrusted.contains(id), "its data is not trusted")?;
                let is_proven = [&self.state.bootstrap, &self.state.choices.keep].contains(&&Some(node.id.clone()));
                require(is_proven || step.action == Action::ForcePrimary, "it may not be the most advanced node")?;
                self.has_bootstrapped = true;
                self.conditions.insert(id, Condition::Member);
            }
            Action::Start | Action::Restart => {
                // A restart in the last branch applies a changed option to a member.
                let is_rolling_restart = step.action == Action::Restart && condition == Condition::Member;
                require(self.started.insert(id) || is_rolling_restart, "it is started twice")?;
                require(step.action == Action::Restart || !condition.accepts_connections(), "it is already running")?;
                require(step.postcondition.is_none() || step.nodes.len() == 1, "several nodes join at once")?;
                if self.untrusted.remove(id) {
                    require(self.saved.contains(id), "its data is replaced without a backup")?;
                    require(step.text.contains("SST replaces its data"), "there is no warning")?;
                    require(!members.iter().any(|member| self.untrusted.contains(member)), "the donor may be wrong")?;
                }
                let has_joined = step.postcondition.is_some();
                self.conditions.insert(id, if has_joined { Condition::Member } else { Condition::Joining });
            }
            Action::Wait => {
                require(condition != Condition::Down, "it is not running")?;
                self.conditions.insert(id, Condition::Member);
            }
            _ => {}
        }
        Ok(())
    }
}

/// Checks that the plan is safe and ordered, and that it ends with a verified cluster or with a way to continue.
fn check_plan(state: &ClusterState, plan: &Plan) -> Result<(), String> {
    let mut simulation = Simulation::new(state);
    simulation.play(&plan.steps)?;
    if let Some(offer) = plan.steps.iter().position(|step| step.offers_continuation) {
        let choices = OperatorChoices {
            keep: plan.steps[offer].recommended.clone().or(state.choices.keep.clone()),
            ..state.choices.clone()
        };
        let (decided, steps) =
            (ClusterState { choices, ..state.clone() }, [&plan.steps[..offer], &plan.continuation].concat());
        Simulation::new(&decided).play(&steps).map_err(|problem| format!("in the continuation: {problem}"))?;
    }
    if !plan.steps.is_sorted_by_key(|step| step.stage) {
        return Err("the stages are out of order".to_owned());
    }
    let can_fail =
        |step: &&Step| step.action != Action::Collect && (!step.run.is_empty() || step.postcondition.is_some());
    if let Some(step) =
        plan.steps.iter().filter(can_fail).find(|step| step.branches.iter().all(|branch| !branch.on_failure))
    {
        return Err(format!("{:?} has no outcome for a failure", step.action));
    }
    let must_choose = state.choices.keep.is_none() && state.nodes.iter().any(Node::is_contested);
    if must_choose && plan.steps.last().is_none_or(|step| !matches!(step.action, Action::Decide | Action::Collect)) {
        return Err("it does not end with the choice of data".to_owned());
    }
    // The warning about an outdated safe_to_bootstrap flag is for a stopped node, and belongs before a bootstrap.
    let is_stopped_with_flag = |id: &NodeId| {
        state.nodes.iter().any(|node| node.id == *id && node.condition == Condition::Down && node.is_marked_safe)
    };
    let has_flag = |step: &Step| !step.nodes.is_empty() && step.nodes.iter().all(is_stopped_with_flag);
    let protects_running_nodes =
        |step: &Step| step.action == Action::Protect && step.text.contains("Do not") && !has_flag(step);
    let bootstrap = plan.steps.iter().position(|step| step.action == Action::Bootstrap).unwrap_or_default();
    if plan.steps[..bootstrap].iter().any(protects_running_nodes) {
        return Err("it protects running nodes of a cluster that it bootstraps".to_owned());
    }
    let is_whole = simulation.untrusted.is_empty()
        && simulation.conditions.values().all(|condition| condition.is_member() || *condition == Condition::Unknown);
    match plan.steps.last().map(|step| step.action) {
        Some(Action::Verify) if is_whole => Ok(()),
        Some(Action::Collect | Action::Decide) => Ok(()),
        _ if state.nodes.is_empty() => Ok(()),
        last => Err(format!("it ends with {last:?} and leaves {:?}", simulation.conditions)),
    }
}

fn any_node() -> impl Strategy<Value = Node> {
    use Condition::{Detached, Down, Joining, Member, NonPrimary, PresumedMember, Unknown, Unreachable};
    let conditions = vec![
        Member,
        Member,
        PresumedMember,
        Joining,
        NonPrimary,
        NonPrimary,
        Detached,
        Down,
        Down,
        Down,
        Unreachable,
        Unknown,
    ];
    let reasons = vec![
        (Reason::LostVote { is_disputed: false }, false),
        (Reason::Standalone, false),
        (Reason::AheadOfBootstrap, false),
        (Reason::LostVote { is_disputed: true }, true),
        (Reason::OtherComponent, true),
        (Reason::AheadOfBootstrap, true),
    ];
    let data = prop::option::weighted(0.2, (select(reasons), 0..2_usize));
    let rare_flags = prop::collection::vec(prop::bool::weighted(0.1), 7);
    let facts = prop::collection::vec(prop::bool::weighted(0.2), 17);
    let supervisor = select(vec![Supervisor::Systemd, Supervisor::Systemd, Supervisor::Docker, Supervisor::Kubernetes]);
    let parts =
        (select(conditions), data, any::<[bool; 11]>(), rare_flags, facts, prop::option::of(0..3_i64), supervisor);
    parts.prop_map(|(condition, data, flags, rare_flags, facts, seqno, supervisor)| {
        let [
            is_failing,
            needs_restart,
            has_pending_change,
            may_need_rebuild,
            has_log,
            has_final_position,
            is_marked_safe,
            waits_for_saved_view,
            started_with_position,
            has_saved_view,
            is_desynced,
        ] = flags;
        let platform = Platform { supervisor, ..Platform::default() };
        let position = match seqno {
            Some(seqno) if has_log && has_final_position => Position::Saved(Gtid { uuid: "history".into(), seqno }),
            Some(seqno) if has_log => Position::AtLeast(seqno),
            _ => Position::Unknown,
        };
        let last = match has_log && waits_for_saved_view {
            true => LastRun::AwaitsSavedView { has_position: started_with_position },
            false => LastRun::Unknown,
        };
        let suspicion = match (rare_flags[1], rare_flags[0], may_need_rebuild) {
            (true, _, _) => Suspicion::MayHaveDiverged,
            (_, true, _) => Suspicion::Damaged,
            (_, _, true) => Suspicion::MayNeedRebuild,
            _ => Suspicion::None,
        };
        let masked =
            UnitState { name: String::new(), is_active: false, is_starting: false, is_enabled: false, is_masked: true };
        Node {
            condition,
            unique: data.map(|((reason, is_contested), side)| UniqueData {
                origin: Origin::History { reason, is_likely: is_contested },
                is_contested: is_contested || condition.is_member(),
                side: Side::Group(side),
                table: Some("shop.orders".to_owned()),
            }),
            position,
            is_marked_safe: has_log && is_marked_safe,
            last_service: if rare_flags[4] { LastService::LastMember } else { LastService::Shared },
            runs: ServerRuns { last, ..ServerRuns::default() },
            last_transfer: if is_failing && may_need_rebuild {
                LastTransfer::Unfinished
            } else {
                LastTransfer::Complete
            },
            unit: (rare_flags[2] && condition == Down).then_some(masked),
            is_host_unreachable: rare_flags[3] && condition == Unreachable,
            is_desynced: is_desynced && condition == Member,
            has_saved_view,
            last_view: match rare_flags[5..] {
                [true, _] => LastView::LostUuid,
                [_, true] => LastView::LeftEarlier,
                _ => LastView::Member,
            },
            host: has_log.then_some(Host { platform, ..Host::default() }),
            needs: Needs {
                data: suspicion,
                is_failing_to_start: is_failing && matches!(condition, Down | Joining),
                restart: needs_restart,
                has_pending_change,
                has_local_rows: false,
                lacks_tables: false,
            },
            is_observed: has_log && facts[0],
            is_collected: has_log && facts[1],
            has_fewer_own_writes: facts[2],
            has_outvoted_write: facts[3],
            is_data_in_cluster: facts[4],
            has_never_joined: facts[5],
            has_saved_seqno: facts[6],
            lacks_state_file: facts[7],
            may_lack_galera_options: facts[8],
            has_unused_rsync_sst: facts[9],
            has_nil_state_uuid: facts[10],
            has_placeholder_name: facts[11],
            awaits_primary: facts[12] && condition == Joining,
            has_missed_death: facts[13],
            are_holds_known: facts[14],
            is_refused_by_supervisor: facts[15],
            departure_seqno: seqno.filter(|_| facts[16] && !condition.is_member()),
            ..Node::default()
        }
    })
}

fn any_state() -> impl Strategy<Value = Repairs> {
    use RemedyKind::{Alternative, Bootstrap, Fix, Investigate, Protect, ReloadTls, Restart};
    let kinds = prop::collection::vec(
        select(vec![Fix, Alternative, Protect, Investigate, ReloadTls, Restart, Bootstrap]),
        0..4,
    );
    let index = || prop::option::weighted(0.3, 0..5_usize);
    let parts = (prop::collection::vec(any_node(), 1..5), kinds, index(), index(), any::<bool>());
    parts.prop_map(|(mut nodes, kinds, bootstrap, keep, has_lost_node)| {
        for (index, node) in nodes.iter_mut().enumerate() {
            node.id = NodeId::new(&format!("db{index}"));
        }
        let id = |index: Option<usize>| Some(nodes.get(index?)?.id.clone());
        let to_remedy = |kind: &RemedyKind| RemedyStep {
            role: NodeRole::Faulty,
            nodes: vec![NodeId::new("db0")],
            is_online: has_lost_node,
            ..RemedyStep::new(*kind, Risk::Low, format!("Do not skip this {kind:?}."))
        };
        let fault = OpenFault { rank: 1, remedies: kinds.iter().map(to_remedy).collect(), ..OpenFault::default() };
        let state = ClusterState {
            bootstrap: id(bootstrap),
            state_uuid: Some("history".to_owned()),
            choices: OperatorChoices {
                keep: id(keep),
                without: Vec::from_iter(has_lost_node.then(|| NodeId::new("lost"))),
                ..OperatorChoices::default()
            },
            nodes,
            ..ClusterState::default()
        };
        Repairs { state, faults: Vec::from_iter((!kinds.is_empty()).then_some(fault)), ..Repairs::default() }
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: sampled_count(5000), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn every_plan_is_safe_and_leads_somewhere(repairs in any_state()) {
        let mut observed = repairs.state.clone();
        observed.nodes.iter_mut().for_each(|node| node.needs = Needs::default());
        if let Some(plan) = plan(&observed, &repairs) {
            let summary: Vec<_> = plan.steps.iter().chain(&plan.continuation).map(|step| (step.action, &step.on)).collect();
            prop_assert_eq!(check_plan(&repairs.state, &plan), Ok(()), "{:?}", summary);
            prop_assert_eq!(safety::check(&observed, &plan.steps), Ok(()), "{:?}", summary);
        }
    }
}

#[test]
fn no_plan_for_a_sample_contradicts_itself() {
    let scanner = Scanner::new(galera_rca_builtin::rule_table(&[]).expect("the rules")).expect("a scanner");
    let mut plans = 0;
    let mut directories = subdirectories("tests/incidents");
    // For versioned-table-105-and-118, the planner still depends on the safety check.
    directories.retain(|directory| !directory.ends_with("/versions"));
    directories.push("samples".to_owned());
    for directory in directories {
        for case in fs::read_dir(repo_root().join(directory)).expect("a directory").flatten() {
            let files = fs::read_dir(case.path()).into_iter().flatten().flatten().map(|file| file.path());
            let logs: Vec<_> =
                files.filter(|path| path.extension().is_some_and(|extension| extension == "log")).collect();
            for inputs in logs.chunks(1).chain([&logs[..]]) {
                let mut session = Session::new(&scanner);
                session.read(inputs, &[], 1, &|_, _| {}).expect("unambiguous inputs");
                let read = session.finish();
                let (document, state) = read
                    .analyze(&scanner.table, read.host_env(), Detail::Full, |_, model| read.cluster_state(model, &[]));
                let repairs = document.repairs;
                let Some(plan) = document.plan else { continue };
                plans += 1;
                // The safety check is a second line of defense. With complete evidence, the planner must not need it.
                let is_complete = state.gaps.is_empty() && state.nodes.iter().all(|node| node.host.is_some());
                let unchecked = unchecked_plan(&repairs).filter(|_| is_complete).map(|plan| plan.steps);
                assert_eq!(safety::check(&state, &unchecked.unwrap_or_default()), Ok(()), "{inputs:?}");
                assert_eq!(check_plan(&repairs.state, &plan), Ok(()), "{inputs:?}: {plan:#?}");
                assert_eq!(check_readability(&plan), Ok(()), "{inputs:?}");
                for step in plan.steps.iter().filter(|step| step.action == Action::Fix) {
                    let text = step.text.to_lowercase();
                    let starts = ["start the node", "start the joiner", "galera_new_cluster", "pc.bootstrap"];
                    let is_named = !step.nodes.is_empty();
                    assert!(!(is_named && starts.iter().any(|words| text.contains(words))), "{inputs:?}: {text}");
                }
            }
        }
    }
    assert!(plans > 50, "{plans}");
}

fn runbook(arguments: &[&str]) -> Plan {
    let output = Sandbox::new().run_at_root(&[&["runbook", "--format=json"][..], arguments].concat());
    let plans: Vec<Plan> = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", output.stderr));
    plans.into_iter().next().expect("a plan")
}

const CHECKED_START: &str = "galera-rca check --before-restart && sudo systemctl start mariadb";

/// Returns the commands that change something, each after the nodes on which it is run.
fn changes(plan: &Plan) -> Vec<String> {
    let steps = plan.steps.iter().filter(|step| !matches!(step.action, Action::Inspect | Action::Verify));
    steps.flat_map(|step| step.run.iter().map(move |command| format!("{}: {command}", step.on))).collect()
}

#[test]
fn an_inconsistent_node_is_dumped_and_its_data_is_moved_aside() {
    let case = "tests/incidents/consistency/inconsistent-and-still-running";
    let mut plan = runbook(&[case]);
    assert_eq!(plan.steps.remove(0).action, Action::Collect, "one log cannot show which node has which data");

    let changes = changes(&plan);
    let [_, dump, stop, copy, delete, start, reading @ .., merge, apply, _] = &changes[..] else {
        panic!("{changes:#?}")
    };
    assert!(reading.iter().all(|command| command.contains("/read")), "only a copy of the save is opened: {reading:#?}");
    assert!(merge.contains("--merge-from db3:") && apply.ends_with("< db3-merge.sql"), "{changes:#?}");
    assert!(dump.contains(" shop t > ") && copy.contains(".saved-") && delete.contains("rm -r"), "{changes:#?}");
    assert_eq!(stop, "db3: sudo systemctl stop mariadb");
    assert!(
        start.ends_with(r#"test ! -s "$0"' /var/lib/mysql/grastate.dat && sudo systemctl start mariadb && echo done"#)
    );
    let report = Sandbox::new().run_at_root(&["analyze", "--format=json", case]).text();
    assert!(report.contains("`galera-rca compare --rows shop.t`"), "{report}");
}

#[test]
fn rows_are_compared_only_if_a_member_is_running() {
    let compares = |case: &str| runbook(&[case]).steps.iter().any(|step| step.text.contains("compare --rows"));
    assert!(compares("tests/incidents/consistency/inconsistent-and-still-running"));
    assert!(!compares(&Sandbox::new().stopped_sample("incons-two-node")));
}

#[test]
fn a_socket_unit_is_disabled_before_the_start() {
    let expected = ["timeout 60 systemctl stop mariadb", "systemctl disable --now mariadb.socket", CHECKED_START];
    let changes = changes(&runbook(&["tests/incidents/startup/socket-unit-holds-the-port"]));
    assert_eq!(changes, expected.map(|command| format!("db3: sudo {command}")));
}

#[test]
fn a_loop_of_failed_transfers_is_stopped_first() {
    let changes = changes(&runbook(&["tests/incidents/sst/transfer-fails-in-a-loop"]));
    assert_eq!(
        changes.first().map(String::as_str),
        Some("db3: sudo timeout 60 systemctl stop mariadb"),
        "{changes:#?}"
    );
    assert!(changes.contains(&format!("db3: sudo {CHECKED_START}")), "{changes:#?}");
    let joiner = "tests/incidents/sst/transfer-fails-in-a-loop/db3.log";
    let report = Sandbox::new().run_at_root(&["analyze", "--format=json", joiner]).text();
    assert!(!report.contains("-g wsrep-sst"), "{report}");
}

#[test]
fn the_kept_node_is_bootstrapped_and_named_as_donor() {
    let plan = runbook(&["--keep", "node3", &Sandbox::new().stopped_sample("second-cluster-bootstrapped")]);
    let nodes_of = |action| -> Vec<&str> {
        plan.steps.iter().filter(|step| step.action == action).flat_map(|step| &step.nodes).map(NodeId::name).collect()
    };
    assert_eq!(nodes_of(Action::Bootstrap), ["node3"]);
    assert_eq!(nodes_of(Action::MoveDataAside), ["node1", "node2"]);
    assert!(plan.steps.iter().any(|step| step.text.contains("The donor is node3")), "{plan:#?}");
    let misspelled = Sandbox::new().run_at_root(&["runbook", "--keep", "node4", "samples/second-cluster-bootstrapped"]);
    assert!(misspelled.code == 2 && misspelled.stderr.contains("node1, node2, node3"), "{}", misspelled.stderr);
}

#[test]
fn no_command_reads_a_pipe_or_a_path_inside_an_archive() {
    let sandbox = Sandbox::new();
    let message = "2026-12-26  2:23:41 2 [ERROR] WSREP: Application state is corrupt and cannot be recovered.";
    let log = format!("2026-12-26T02:23:41+0000 db3 mariadbd[743]: {message} Restart required.\n").into_bytes();
    sandbox.write("cluster/db3.node/journal.log", &log);
    for output in [sandbox.run(&["--format=json", "cluster"]), sandbox.run_with_input(&["--format=json", "-"], &log)] {
        let document = output.json();
        let checks = document["diagnoses"][0]["verify"].as_array().expect("checks");
        let commands: Vec<&str> = checks.iter().filter_map(|check| check["run"].as_str()).collect();
        assert!(
            commands.iter().any(|command| command.starts_with("sudo journalctl -u mariadb | grep")),
            "{commands:?}"
        );
        assert!(!commands.iter().any(|command| command.contains("journal.log")), "{commands:?}");
    }
}

#[test]
fn a_grant_waits_for_the_bootstrap() {
    let plan = runbook(&["tests/incidents/sst/sst-auth-no-privileges/evidence.tar.xz"]);
    let bootstrap = plan.steps.iter().position(|step| step.action == Action::Bootstrap).expect("a bootstrap");
    let next_change = plan.steps[bootstrap + 1..].iter().find(|step| step.action.is_change());
    assert!(next_change.is_some_and(|step| step.text.contains("GRANT")), "{plan:#?}");
}

#[test]
fn a_plan_without_enough_evidence_names_an_option_that_completes_it() {
    for (case, option) in [("incons-majority-wrong", "--keep node2"), ("two-stale-no-prim", "--size 2")] {
        let path = incident(case);
        let plan = runbook(&[&path]);
        let last = plan.steps.last().expect("a step");
        assert!(last.branches.iter().any(|branch| branch.text.contains(option)), "{plan:#?}");
        assert!(plan.steps.iter().all(|step| step.action != Action::MoveDataAside), "{plan:#?}");
        let next = runbook(&[option.split(' ').collect(), vec![path.as_str()]].concat());
        assert_eq!(next.steps.last().map(|step| step.action), Some(Action::Verify), "{next:#?}");
    }
}

/// The archive was collected in the five seconds after which systemd restarts a server that has aborted.
#[test]
fn a_pending_automatic_restart_is_canceled_before_the_fix() {
    let changes = changes(&runbook(&["tests/incidents/startup/before-the-first-restart/evidence.tar.xz"]));
    let [stop, edit, start] = &changes[..] else { panic!("{changes:#?}") };
    assert_eq!(stop, "db3: sudo timeout 60 systemctl stop mariadb");
    let guards = "grastate.dat && ! sudo journalctl -u mariadb -S '2026-12-26 10:53:06 UTC' | grep ': Started'";
    assert!(start.ends_with(&format!("{guards} && sudo systemctl start mariadb && echo done")), "{start}");
    assert!(edit.contains("'2c max_connections = 200'"), "{edit}");
}

/// db3 was restarted during an SST from db2, and rejoined from db1 before the script on db2 failed.
#[test]
fn the_late_error_of_an_abandoned_transfer_needs_no_steps() {
    let case = "tests/incidents/sst/donor-fails-after-the-joiner-is-back/evidence.tar.xz";
    let output = Sandbox::new().run_at_root(&["analyze", "--format=json", case]);
    assert_eq!(output.code, 0, "{:#}", output.json()["diagnoses"][0]);
}

/// The logs of db2 and db3 end earlier than that of db1, but their status shows that they are running.
#[test]
fn a_quiet_node_that_answered_a_query_is_not_suspected_of_having_died() {
    let report = Sandbox::new()
        .run_at_root(&["--full", "--width=500", "tests/incidents/startup/quiet-members/evidence.tar.xz"])
        .text();
    assert!(report.contains("gcache.sise") && !report.contains("may have died"), "{report}");
}

/// db3 restored its last view and waits for db2, which cannot start. On the real host, `systemctl stop` never returned.
#[test]
fn a_server_that_waits_for_a_primary_component_is_killed_if_it_ignores_the_stop() {
    let plan = runbook(&["tests/incidents/bootstrap/waiting-server-ignores-the-stop/evidence.tar.xz"]);
    let stop = plan.steps.iter().find(|step| step.action == Action::Stop && step.on == "db3").expect("a stop");
    assert_eq!(stop.run, ["sudo timeout 60 systemctl stop mariadb"]);
    assert_eq!(
        stop.branches.iter().find(|branch| branch.on_failure).expect("a fallback").steps[0].run,
        ["sudo systemctl kill --signal=KILL mariadb"]
    );
}

/// An aborted transfer left an all-zero UUID in the grastate.dat of db3. The recovery that the previous plan asked for is
/// in the journal.
#[test]
fn a_recovered_position_is_accepted_although_the_state_file_has_no_uuid() {
    let plan = runbook(&["tests/incidents/bootstrap/recovered-despite-zero-uuid/evidence.tar.xz"]);
    assert!(plan.steps.iter().all(|step| step.action != Action::RecoverPosition), "{plan:#?}");
    assert!(plan.steps.iter().any(|step| step.action == Action::Bootstrap && step.on == "db1"), "{plan:#?}");
}

/// systemd restarted db3 before its peers had noticed the abort. Each attempt starts an SST before it reads the option.
#[test]
fn a_restart_loop_is_stopped_and_its_donor_is_awaited() {
    let plan = runbook(&["tests/incidents/startup/restarted-before-the-peers-noticed/evidence.tar.xz"]);
    let steps = plan.steps.iter().filter(|step| step.action != Action::Inspect);
    let actions: Vec<(Action, &str)> = steps.map(|step| (step.action, step.on.as_str())).collect();
    assert_eq!(actions[0], (Action::Stop, "db3"), "{plan:#?}");
    assert!(actions.windows(2).any(|pair| pair == [(Action::Wait, "db1, db2"), (Action::Start, "db3")]), "{actions:?}");
}

#[test]
fn a_plan_from_one_log_asks_for_the_hosts_that_it_cannot_name() {
    let plan = runbook(&["tests/incidents/startup/socket-unit-holds-the-port/db3.log"]);
    let mut branch_steps = plan.steps.iter().flat_map(|step| &step.branches).flat_map(|branch| &branch.steps);
    let collect = branch_steps.find(|step| step.action == Action::Collect).expect("a collection");
    assert!(collect.text.contains("If wsrep_cluster_address lists hosts other than db3"), "{collect:#?}");
}

#[test]
fn an_arbitrator_is_started_after_the_data_nodes() {
    let plan = runbook(&["tests/incidents/startup/garbd-wrong-group/evidence.tar.xz"]);
    let is_change = |step: &&Step| matches!(step.action, Action::Bootstrap | Action::Start | Action::Fix);
    let order: Vec<&str> = plan.steps.iter().filter(is_change).map(|step| step.on.as_str()).collect();
    assert_eq!(order, ["node1", "node2", "garbd", "garbd"], "{plan:#?}");
    assert!(plan.steps.is_sorted_by_key(|step| step.stage), "{plan:#?}");
}

#[test]
fn an_alternative_is_announced_once() {
    let remedy = |kind: RemedyKind, text: &str| RemedyStep {
        role: NodeRole::Faulty,
        nodes: vec![NodeId::new("db1")],
        is_online: false,
        ..RemedyStep::new(kind, Risk::Low, text.to_owned())
    };
    let remedies =
        vec![remedy(RemedyKind::Fix, "Free the port."), remedy(RemedyKind::Alternative, "Use another port.")];
    let state = ClusterState {
        nodes: vec![Node { id: NodeId::new("db1"), condition: Condition::Member, ..Node::default() }],
        ..ClusterState::default()
    };
    let plan =
        plan(&state, &Repairs::new(&state, vec![OpenFault { remedies, ..OpenFault::default() }])).expect("a plan");
    let fix = plan.steps.iter().find(|step| step.action == Action::Fix).expect("a fix");
    assert_eq!(fix.branches[0].text, "Alternative:");
    assert_eq!(fix.branches[0].steps[0].text, "Use another port.");
}

#[test]
fn a_failure_that_is_too_mild_to_be_listed_is_still_repaired() {
    let fix_with = |options: &[&str]| {
        let arguments = [&["analyze", "--json", "samples/tls-untrusted-ca"][..], options].concat();
        let document = Sandbox::new().run_at_root(&arguments).json();
        (document["diagnoses"][0]["severity"].clone(), document["fix"]["items"].clone())
    };
    let ((listed, complete), (filtered, fix)) = (fix_with(&[]), fix_with(&["--min-severity=critical"]));
    assert!(listed == "error" && filtered.is_null(), "{listed} {filtered}");
    assert!(complete.as_array().is_some_and(|items| items.iter().any(|item| item["action"] == "fix")), "{complete}");
    assert_eq!(fix, complete);
}

/// Unseen by this log, db1 was bootstrapped and db3 joined it. After a crash of both, only their positions would show that.
#[test]
fn two_unseen_nodes_must_be_where_they_left_before_a_manual_bootstrap() {
    let document = document_in(repo_root(), &["tests/incidents/data-loss/stale-bootstrap/db2.log".to_owned()]);
    let steps = document.plan.expect("a plan").continuation;
    let mut limits = Vec::new();
    for step in steps.iter().take_while(|step| step.action != Action::MarkSafe) {
        if let Some(Question::IsNotAheadOf(limit)) = &step.question {
            limits.push((step.on.as_str(), limit.seqno));
        }
    }
    assert_eq!(limits, [("db1", 22), ("db3", 46)]);
}

/// The real logs of this loop are not kept, because they show how to crash a server.
#[test]
fn only_stable_member_gets_its_quorum_back_after_the_stop_of_a_crash_loop() {
    let node = |name: &str, condition| Node { id: NodeId::new(name), condition, ..Node::default() };
    let member = Node { depends_on_crashed_peers: true, ..node("db1", Condition::Member) };
    let nodes = vec![member, node("db2", Condition::Joining), node("db3", Condition::Down)];
    let state = ClusterState { nodes, ..ClusterState::default() };
    let steps = plan(&state, &Repairs::none(&state)).expect("a plan").steps;
    let may_force = |step: &Step| {
        step.branches.iter().flat_map(|branch| &branch.steps).any(|inner| inner.action == Action::ForcePrimary)
    };
    let (before, rest) = steps.split_at(steps.iter().position(may_force).expect("a branch with pc.bootstrap"));
    let stopped = before.iter().filter(|step| step.action == Action::Stop).flat_map(|step| &step.nodes);
    assert_eq!(Vec::from_iter(stopped.map(NodeId::name)), ["db2", "db3"]);
    assert!(rest[0].check.ends_with("a cluster size of 1") && rest.iter().any(|step| step.action == Action::Start));
}

#[test]
fn failing_server_of_a_stopped_cluster_is_checked_before_its_stop() {
    let steps = runbook(&[&incident("rotated-during-failed-start")]).steps;
    let first_stop = steps.iter().position(|step| step.action == Action::Stop).expect("a stop");
    assert!(steps[..first_stop].iter().any(|step| step.text.contains("is not Primary")), "{steps:#?}");
}
