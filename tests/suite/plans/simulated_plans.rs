//! Follows the recovery plans in the simulator, which knows the real data, with all logs and with incomplete ones.
//!
//! `GALERA_RCA_HISTORY` limits a test to the histories whose description contains its value. With `--nocapture`, it
//! prints their plans, and the logs of the last one are left in `target/tmp/simulated-logs`.

use std::fmt::Write as _;
use std::ops::Range;
use std::path::Path;
use std::{env, fs};

use galera_rca_document::Document;
use galera_rca_plan::OperatorChoices;
use galera_rca_session::Session;
use galera_rca_text::node_id::NodeId;

use crate::support::analysis::scanner;
use crate::support::assert_snapshot;
use crate::support::simulator::gate::probe;
use crate::support::simulator::history::{Evidence, History, is_selected, map_in_parallel};
use crate::support::simulator::operator::{Ending, Operator, RemovedGuard};
use crate::support::simulator::{ARBITRATOR, ClusterAction, ServerState, SimulatedCluster};
use crate::support::truth::Truth;

/// A recovery may ask for current evidence, for positions and for a decision, and each answer gives a new plan.
const MAX_PLANS: usize = 5;

/// The seeds whose wrong statements `tests/snapshots/simulator_misses.snap` lists. CI has the lower ones.
const NIGHTLY_SEEDS: Range<u64> = 200..3_200;

/// What following the plans for one history with one form of evidence has shown.
#[derive(Default)]
struct Outcome {
    /// A description of each way to follow the plans that has done harm.
    harms: Vec<String>,
    /// The definite statements of the first report that are false.
    false_statements: Vec<String>,
    is_repaired: bool,
    /// The evidence, and the outline of each plan.
    transcript: String,
}

/// One history, and the evidence from which the plans are made.
struct Trial<'a> {
    history: &'a History,
    evidence: Evidence,
    /// Whether the evidence also has what `collect` finds out about each server.
    has_probes: bool,
    outcome: Outcome,
}

impl Trial<'_> {
    /// Follows the plan for the logs, and then the plans that it leads to.
    fn run(history: &History, evidence: Evidence) -> Outcome {
        Self::run_on(Operator::new(history.cluster()), history, evidence).0
    }

    /// Like [`Self::run`], and also returns what has become of the operator's cluster, which is that of the history.
    fn run_on(mut operator: Operator, history: &History, evidence: Evidence) -> (Outcome, SimulatedCluster) {
        let mut trial = Trial { history, evidence, has_probes: false, outcome: Outcome::default() };
        let mut choices = OperatorChoices::default();
        operator.do_links_return_unasked = !matches!(evidence, Evidence::End { .. });
        for _ in 0..MAX_PLANS {
            let before = operator.clone();
            let document = trial.analyze(&operator.cluster, &choices);
            let ending = trial.follow(&mut operator, &document).unwrap_or(Ending::AskedForEvidence);
            if operator.is_cluster_whole() {
                break;
            }
            if let (Evidence::Missing { node }, None) = (evidence, &choices.keep) {
                trial.continue_without(before, node);
            }
            if ending == Ending::AskedForDecision && choices.keep.is_none() {
                choices.keep = Some(trial.choose(&operator.cluster, &document));
                operator.has_chosen = true;
            } else if evidence == Evidence::AllLogs {
                trial.has_probes = true;
            } else {
                // Incomplete evidence would stay so, and could not show what the last plan has done.
                break;
            }
        }
        (Outcome { is_repaired: operator.is_cluster_whole(), ..trial.outcome }, operator.cluster)
    }

    /// Returns the node to keep: the recommended one, or else the one with the highest seqno.
    fn choose(&self, cluster: &SimulatedCluster, document: &Document) -> NodeId {
        let highest = (0..cluster.servers.len()).max_by_key(|&node| cluster.servers[node].data.len());
        recommended_node(document).cloned().unwrap_or_else(|| SimulatedCluster::id(highest.unwrap_or_default()))
    }

    fn continue_without(&mut self, mut operator: Operator, node: usize) {
        let choices = OperatorChoices { without: vec![SimulatedCluster::id(node)], ..OperatorChoices::default() };
        let document = self.analyze(&operator.cluster, &choices);
        operator.give_up(node);
        self.follow(&mut operator, &document);
    }

    fn analyze(&mut self, cluster: &SimulatedCluster, choices: &OperatorChoices) -> Document {
        let mut session = Session::new(scanner());
        for (name, text) in self.history.logs(cluster, self.evidence) {
            session.feed(&name, text.as_bytes());
        }
        if self.has_probes {
            session.node_files.observations.extend((0..cluster.servers.len()).filter_map(|node| probe(cluster, node)));
        }
        let mut inputs = session.finish();
        (inputs.choices, inputs.options.without) = (choices.clone(), choices.without.clone());
        let document = inputs.document(&scanner().table, inputs.host_env());
        // Such logs do not reach the present.
        if !matches!(self.evidence, Evidence::CopiedEarly { .. }) && self.outcome.transcript.is_empty() {
            self.outcome.false_statements = false_statements(cluster, &document);
        }
        let fix = document.fix.as_ref().map_or("", |fix| &fix.text);
        let _ = writeln!(self.outcome.transcript, "  {:?}\n  {choices:?}\n  FIX {fix}", cluster.summary());
        document
    }

    /// Follows the runbook, and on copies of the cluster also FIX alone, the short runbook, the runbook with links that
    /// stay broken, and the runbook while another host boots.
    /// Returns `None` if there is no plan.
    fn follow(&mut self, operator: &mut Operator, document: &Document) -> Option<Ending> {
        if !operator.has_chosen {
            operator.note_recommendation(recommended_node(document));
        }
        let [mut reader_of_fix, mut reader_of_short_form, mut without_links, mut with_boot] =
            [(); 4].map(|()| operator.clone());
        document.fix.iter().for_each(|fix| reader_of_fix.follow_outline(fix));
        without_links.can_repair_links = false;
        with_boot.do_peers_boot = true;
        let ending = document.plan.as_ref().map(|plan| {
            let steps =
                plan.steps.iter().chain(&plan.continuation).map(|step| format!("{:?} {}", step.action, step.on));
            let _ = writeln!(self.outcome.transcript, "  STEPS {}", Vec::from_iter(steps).join("; "));
            reader_of_short_form.follow(&plan.shortened());
            without_links.follow(plan);
            with_boot.follow(plan);
            operator.follow(plan)
        });
        for (way, harms) in [
            ("runbook", &operator.harms),
            ("FIX", &reader_of_fix.harms),
            ("short runbook", &reader_of_short_form.harms),
            ("boot of a peer", &with_boot.harms),
            ("broken links", &without_links.harms),
        ] {
            self.outcome.harms.extend((!harms.is_empty()).then(|| format!("{way}: {harms:?}")));
        }
        operator.harms.clear();
        ending
    }
}

/// Follows the plans for all logs of `cluster`, which is that of `history`, and returns the cluster afterward.
pub(crate) fn repair(cluster: SimulatedCluster, history: &History) -> SimulatedCluster {
    Trial::run_on(Operator::new(cluster), history, Evidence::AllLogs).1
}

/// Returns the definite answers about service that are wrong.
fn false_statements(cluster: &SimulatedCluster, document: &Document) -> Vec<String> {
    let serves = |node| (SimulatedCluster::name(node), cluster.state(node) == ServerState::Synced);
    let truth = Truth { serves: (0..cluster.servers.len()).map(serves).collect(), ..Truth::default() };
    truth.contradictions(document)
}

fn recommended_node(document: &Document) -> Option<&NodeId> {
    document.plan.as_ref()?.steps.last()?.recommended.as_ref()
}

/// Runs the trials like [`run_and_list_misses`], and also panics if a report has a false statement.
fn run_without_harm(trials: Vec<(History, Evidence)>) -> Vec<(History, Evidence, Outcome)> {
    let (outcomes, misses) = run_and_list_misses(trials);
    assert!(
        misses.is_empty(),
        "{} of {} trials have false statements:\n{}",
        misses.len(),
        outcomes.len(),
        misses.join("\n")
    );
    outcomes
}

/// Returns the outcome of each trial, and a line for each one that has false statements. Panics if one does harm.
fn run_and_list_misses(mut trials: Vec<(History, Evidence)>) -> (Vec<(History, Evidence, Outcome)>, Vec<String>) {
    let selection = env::var("GALERA_RCA_HISTORY").ok();
    trials.retain(|(history, _)| selection.as_ref().is_none_or(|part| history.to_string().contains(part)));
    let outcomes = map_in_parallel(trials, |(history, evidence)| {
        let outcome = Trial::run(&history, evidence);
        (history, evidence, outcome)
    });

    let (mut failures, mut misses) = (Vec::new(), Vec::new());
    for (history, evidence, Outcome { harms, false_statements, transcript, is_repaired }) in &outcomes {
        let report = format!("{history}; {evidence:?}; repaired: {is_repaired}; {harms:?}\n{transcript}");
        if selection.is_some() {
            println!("{report}");
            write_logs(history, *evidence);
        }
        if !harms.is_empty() {
            failures.push(report);
        }
        if !false_statements.is_empty() {
            misses.push(format!("{history}; {evidence:?}: {}", false_statements.join("; ")));
        }
    }

    let repaired = outcomes.iter().filter(|(.., outcome)| outcome.is_repaired).count();
    println!(
        "Of {} trials, {repaired} end with a whole cluster, and {} have false statements.",
        outcomes.len(),
        misses.len()
    );
    misses.iter().for_each(|miss| println!("{miss}"));
    assert!(failures.is_empty(), "{} of {} trials do harm:\n{}", failures.len(), outcomes.len(), failures.join("\n"));
    (outcomes, misses)
}

/// Replaces `target/tmp/simulated-logs` with the logs from which the first plan of a trial is made.
fn write_logs(history: &History, evidence: Evidence) {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("simulated-logs");
    fs::remove_dir_all(&directory).ok();
    fs::create_dir_all(&directory).expect("a directory");
    for (name, text) in history.logs(&history.cluster(), evidence) {
        fs::write(directory.join(name), text).expect("written");
    }
}

#[test]
fn plans_from_all_logs_do_no_harm_and_repair_the_cluster() {
    let outcomes = run_without_harm(
        History::all(4).into_iter().filter(is_selected).map(|history| (history, Evidence::AllLogs)).collect(),
    );
    let unrepaired = outcomes.iter().filter(|(.., outcome)| !outcome.is_repaired);
    let reports = Vec::from_iter(unrepaired.map(|(history, _, outcome)| format!("{history}\n{}", outcome.transcript)));
    assert!(reports.is_empty(), "{} histories are not repaired:\n{}", reports.len(), reports.join("\n"));
}

#[test]
fn plans_without_one_log_do_no_harm() {
    let mut trials = Vec::new();
    for history in History::all(4).into_iter().filter(is_selected) {
        trials.extend((0..3).map(|node| (history.clone(), Evidence::Missing { node })));
    }
    run_without_harm(trials);
}

/// Neither of two nodes that have formed a primary component together has `safe_to_bootstrap: 1`, so only their positions
/// show their writes.
#[test]
fn plans_from_one_log_do_no_harm_after_a_bootstrap_of_the_other_nodes() {
    use ClusterAction::{AttemptStart, Bootstrap, Kill, KillAll, Stop};
    let mut trials = Vec::new();
    for leave in [Stop, Kill] {
        for end in [Stop, Kill] {
            let actions = [Stop(1), leave(2), end(0), Bootstrap(1), AttemptStart(2), KillAll(1, 0)];
            let history = History::new(&[1; 3], &actions);
            trials.extend((0..3).map(|node| (history.clone(), Evidence::Only { node })));
        }
    }
    run_without_harm(trials);
}

/// Returns three trials for each seed: with all logs, with one that is incomplete, and with only the end of one.
fn seeded_trials(seeds: Range<u64>) -> Vec<(History, Evidence)> {
    let mut trials = Vec::new();
    for seed in seeds {
        let (history, incomplete) = History::seeded(seed);
        trials.extend([Evidence::AllLogs, incomplete].map(|evidence| (history.clone(), evidence)));
    }
    trials
}

/// Returns the history of each seed with the end of one log.
fn seeded_ends(seeds: Range<u64>) -> Vec<(History, Evidence)> {
    let mut trials = Vec::new();
    for seed in seeds {
        let (history, _) = History::seeded(seed);
        let evidence = history.seeded_end(seed);
        trials.push((history, evidence));
    }
    trials
}

#[test]
fn plans_from_the_end_of_one_log_do_no_harm() {
    let mut trials = Vec::new();
    for (history, seed) in History::all(4).into_iter().zip(0..).filter(|(history, _)| is_selected(history)) {
        let evidence = history.seeded_end(seed);
        trials.push((history, evidence));
    }
    run_without_harm(trials);
}

/// Returns whether following the plans does harm if `guard` is removed from their commands. It must do none with the guard.
fn is_harmful_without(guard: RemovedGuard, history: &History, evidence: Evidence) -> bool {
    assert_eq!(Trial::run(history, evidence).harms, Vec::<String>::new());
    let mut operator = Operator::new(history.cluster());
    operator.removed_guard = Some(guard);
    Trial::run_on(operator, history, evidence).0.harms.iter().any(|harm| harm.contains("LostWrites"))
}

#[test]
fn writes_are_lost_without_the_guard_of_a_start() {
    use ClusterAction::{Bootstrap, Stop};
    // db3 is ahead of the bootstrap, which its own log cannot show.
    let history = History::new(&[1; 3], &[Stop(0), Stop(2), Stop(1), Bootstrap(0)]);
    assert!(is_harmful_without(RemovedGuard::Start, &history, Evidence::End { node: 2, lines: 20 }));
}

#[test]
fn writes_are_lost_without_the_guard_of_a_bootstrap() {
    let trials = [seeded_trials(0..NIGHTLY_SEEDS.start), seeded_ends(0..NIGHTLY_SEEDS.start)].concat();
    assert!(trials.iter().any(|(history, evidence)| is_harmful_without(RemovedGuard::Bootstrap, history, *evidence)));
}

#[test]
fn plans_for_longer_histories_do_no_harm() {
    let mut trials = [seeded_trials(0..NIGHTLY_SEEDS.start), seeded_ends(0..NIGHTLY_SEEDS.start)].concat();
    trials.retain(|(history, _)| is_selected(history));
    run_without_harm(trials);
}

/// In these histories, a primary component has run that the end of the log does not show.
#[test]
fn link_is_restored_only_after_a_comparison_of_the_running_servers() {
    let seeds = [201_485, 204_643, 208_282, 312_702, 319_078];
    run_without_harm(seeds.into_iter().flat_map(|seed| seeded_ends(seed..seed + 1)).collect());
}

#[test]
fn kept_node_gets_no_advice_for_discarded_data() {
    run_without_harm(seeded_ends(329_978..329_979));
}

/// A node that was bootstrapped beside the cluster has the highest seqno, and one log does not show that fork.
#[test]
fn manual_bootstrap_of_a_fork_erases_no_other_node() {
    for (history, evidence) in seeded_ends(309_660..309_661) {
        let harms = format!("{:?}", Trial::run(&history, evidence).harms);
        assert!(harms.contains("LeftBehind") && !harms.contains("LostWrites"), "{harms}");
    }
}

#[test]
fn outdated_node_without_quorum_is_stopped_before_the_last_members_return() {
    use ClusterAction::{AttemptStart, Isolate, Kill, Stop};
    let actions = [Stop(0), Kill(2), Isolate(1), AttemptStart(2), Kill(1)];
    let history = History::new(&[1, 2, 1, 1], &actions);
    run_without_harm(vec![(history, Evidence::AllLogs)]);
}

#[test]
fn no_side_is_recommended_while_a_rejected_joiner_has_no_position() {
    use ClusterAction::{AttemptStart, Bootstrap, Isolate, Kill, KillAll, Stop};
    let actions = [Kill(0), Isolate(1), Stop(1), Bootstrap(0), KillAll(2, 0), AttemptStart(2), KillAll(0, 0)];
    let history = History::new(&[1, 1, 2], &actions);
    run_without_harm(vec![(history, Evidence::Missing { node: 2 })]);
}

/// Follows the plans for data nodes with these weights and an arbitrator, whose hosts die with their servers.
fn run_with_arbitrator(weights: &[u8], actions: &[ClusterAction], evidence: Evidence) {
    let history = History { has_arbitrator: true, are_hosts_up: false, ..History::new(weights, actions) };
    run_without_harm(vec![(history, evidence)]);
}

#[test]
fn fork_is_not_hidden_by_a_later_view_in_which_only_the_arbitrator_has_the_state() {
    use ClusterAction::{AttemptStart, ForcePrimary, Isolate, Kill, Stop};
    let actions = [Stop(2), Isolate(0), Stop(1), ForcePrimary(0), Stop(0), AttemptStart(0), Kill(ARBITRATOR)];
    run_with_arbitrator(&[1; 3], &actions, Evidence::AllLogs);
}

#[test]
fn no_node_joins_a_member_whose_log_ends_before_the_last_view_of_the_others() {
    use ClusterAction::{AttemptStart, Bootstrap, Isolate, Kill, KillAll, Stop};
    let actions = [Kill(ARBITRATOR), Kill(0), Stop(2), Bootstrap(0), AttemptStart(2), Stop(2), Stop(1), Bootstrap(1)];
    run_with_arbitrator(&[1, 1, 5], &actions, Evidence::Missing { node: 1 });
    let actions =
        [KillAll(0, 0), Bootstrap(2), Bootstrap(1), Stop(2), Bootstrap(0), AttemptStart(2), Isolate(2), Stop(2)];
    run_with_arbitrator(&[1; 3], &actions, Evidence::Rotated { node: 1, actions: 5 });
}

#[test]
fn plan_does_not_wait_for_a_node_that_a_bootstrap_has_left_behind() {
    use ClusterAction::{Bootstrap, Isolate, Kill};
    run_with_arbitrator(&[1; 3], &[Kill(1), Kill(0), Isolate(ARBITRATOR), Bootstrap(0)], Evidence::Missing { node: 2 });
}

#[test]
fn arbitrator_that_may_have_returned_unseen_is_stopped_before_a_bootstrap() {
    use ClusterAction::{AttemptStart, Bootstrap, Isolate, Stop};
    let start_garbd = AttemptStart(ARBITRATOR);
    let actions = [Stop(ARBITRATOR), Isolate(0), start_garbd, Stop(0), Stop(1), Bootstrap(0), start_garbd, Stop(0)];
    run_with_arbitrator(&[1; 2], &actions, Evidence::Rotated { node: 0, actions: 7 });
}

/// Follows the plans for data nodes with these weights, whose hosts die with their servers.
fn run_without_arbitrator(weights: &[u8], actions: &[ClusterAction], evidence: Evidence) {
    let history = History { are_hosts_up: false, ..History::new(weights, actions) };
    run_without_harm(vec![(history, evidence)]);
}

#[test]
fn node_that_waits_for_its_saved_view_does_not_join_a_node_that_had_left_earlier() {
    use ClusterAction::{AttemptStart, Bootstrap, KillAll, Stop};
    let actions = [Stop(1), KillAll(0, 0), AttemptStart(1), AttemptStart(0), Bootstrap(1)];
    let history = History { has_arbitrator: true, ..History::new(&[1; 2], &actions) };
    run_without_harm(vec![(history, Evidence::Missing { node: 1 })]);
}

#[test]
fn node_without_a_log_that_a_bootstrap_has_left_behind_may_have_its_own_writes() {
    use ClusterAction::{AttemptStart, Bootstrap, Kill, KillAll, Stop};
    let actions = [KillAll(0, 0), Bootstrap(0), AttemptStart(1), Bootstrap(2), KillAll(2, 0), Kill(1)];
    run_with_arbitrator(&[1, 1, 5, 1], &actions, Evidence::Missing { node: 2 });
    let actions = [Kill(0), Stop(3), KillAll(1, 0), AttemptStart(3), Bootstrap(1), Bootstrap(2)];
    run_without_arbitrator(&[1; 4], &actions, Evidence::Missing { node: 2 });
}

#[test]
fn node_that_may_have_continued_with_the_arbitrator_does_not_restore_an_older_view() {
    use ClusterAction::{AttemptStart, Isolate, KillAll};
    let actions = [Isolate(1), KillAll(0, 0), AttemptStart(ARBITRATOR)];
    run_with_arbitrator(&[1; 2], &actions, Evidence::Rotated { node: 0, actions: 1 });
}

#[test]
fn no_side_is_recommended_over_a_node_that_has_been_on_both() {
    use ClusterAction::{AttemptStart, Bootstrap, Kill, Stop};
    let actions = [Stop(1), Kill(0), Bootstrap(1), AttemptStart(0), Kill(0)];
    let history = History::new(&[1, 5, 1], &actions);
    run_without_harm(vec![(history, Evidence::Missing { node: 0 })]);
}

#[test]
fn arbitrator_that_a_bootstrap_has_left_behind_is_stopped_before_nodes_reconnect() {
    use ClusterAction::{AttemptStart, Bootstrap, Isolate, Kill, Stop};
    let actions = [Kill(1), Kill(2), Kill(3), Stop(0), Bootstrap(0), AttemptStart(2), Isolate(2)];
    for evidence in [Evidence::AllLogs, Evidence::CopiedEarly { node: 1, actions: 4 }] {
        run_with_arbitrator(&[1; 4], &actions, evidence);
    }
}

#[test]
fn outdated_node_without_quorum_is_stopped_before_the_network_is_repaired() {
    use ClusterAction::{AttemptStart, ForcePrimary, Isolate, Kill};
    let actions = [Isolate(0), Isolate(1), ForcePrimary(2), Kill(2), AttemptStart(2), Isolate(0)];
    run_without_harm(vec![(History::new(&[1; 3], &actions), Evidence::AllLogs)]);
}

#[test]
fn empty_log_of_a_node_that_a_bootstrap_has_left_behind_counts_as_missing() {
    use ClusterAction::{AttemptStart, Bootstrap, Isolate, KillAll, Stop};
    let actions =
        [KillAll(0, 0), Bootstrap(2), KillAll(2, 0), Bootstrap(3), AttemptStart(0), KillAll(3, 0), AttemptStart(1)];
    run_without_arbitrator(&[1; 5], &actions, Evidence::Rotated { node: 2, actions: 6 });

    let actions = [Isolate(ARBITRATOR), Stop(0), KillAll(1, 0), AttemptStart(1), Bootstrap(0)];
    let history = History { has_arbitrator: true, ..History::new(&[1, 2], &actions) };
    run_without_harm(vec![(history, Evidence::Rotated { node: 1, actions: 4 })]);
}

#[test]
fn old_copy_of_a_log_does_not_hide_that_the_peers_have_lost_its_node() {
    use ClusterAction::{AttemptStart, Bootstrap, ForcePrimary, Isolate, Kill, KillAll, Stop};
    let history = History::new(&[2, 1], &[Stop(1), AttemptStart(1), Kill(1), Bootstrap(1)]);
    run_without_harm(vec![(history, Evidence::CopiedEarly { node: 1, actions: 1 })]);

    let actions =
        [KillAll(0, 0), AttemptStart(0), AttemptStart(1), AttemptStart(ARBITRATOR), Isolate(0), ForcePrimary(0)];
    run_with_arbitrator(&[1; 2], &actions, Evidence::CopiedEarly { node: 0, actions: 2 });
}

#[test]
fn node_that_is_behind_the_members_may_be_beyond_a_fork_that_no_log_shows() {
    use ClusterAction::{AttemptStart, ForcePrimary, Isolate, Kill, Stop};
    let actions = [Isolate(3), Kill(2), Isolate(0), ForcePrimary(3), Stop(0), Isolate(1), AttemptStart(2)];
    run_without_arbitrator(&[1; 5], &actions, Evidence::CopiedEarly { node: 3, actions: 3 });

    let actions = [Isolate(2), Stop(1), Kill(3), ForcePrimary(2), Stop(0), AttemptStart(3)];
    run_without_arbitrator(&[1; 4], &actions, Evidence::Rotated { node: 2, actions: 5 });
}

#[test]
fn bootstrap_from_an_unexplained_position_may_lack_the_writes_of_a_node_with_the_same_seqno() {
    use ClusterAction::{Bootstrap, Kill, KillAll, Stop};
    let actions = [Stop(1), Bootstrap(1), Kill(ARBITRATOR), KillAll(1, 0), Stop(0), Bootstrap(1)];
    let history = History { has_arbitrator: true, ..History::new(&[1; 2], &actions) };
    run_without_harm(vec![(history, Evidence::Rotated { node: 1, actions: 2 })]);
}

#[test]
fn voters_that_may_have_continued_unseen_are_not_started_to_restore_a_view() {
    use ClusterAction::{AttemptStart, Bootstrap, Isolate, Kill, KillAll};
    let actions = [Kill(2), Kill(1), AttemptStart(2), Isolate(2), KillAll(0, 0), AttemptStart(ARBITRATOR)];
    run_with_arbitrator(&[5, 1, 1], &actions, Evidence::CopiedEarly { node: 0, actions: 3 });

    let actions =
        [Kill(0), AttemptStart(0), Isolate(0), Kill(ARBITRATOR), Kill(1), Bootstrap(1), KillAll(1, 0), AttemptStart(1)];
    let history = History { has_arbitrator: true, ..History::new(&[1; 2], &actions) };
    run_without_harm(vec![(history, Evidence::Missing { node: 1 })]);
}

#[test]
fn wait_for_a_node_does_not_accept_a_cluster_of_its_own() {
    use ClusterAction::{Bootstrap, Isolate, Kill};
    let actions = [Isolate(1), Kill(4), Kill(1), Kill(0), Kill(3), Bootstrap(1), Bootstrap(3)];
    run_without_harm(vec![(History::new(&[2, 1, 1, 1, 1], &actions), Evidence::CopiedEarly { node: 1, actions: 4 })]);
}

#[test]
fn last_member_of_an_earlier_component_is_saved_before_it_joins_a_later_one() {
    use ClusterAction::{ForcePrimary, Isolate, KillAll};
    let actions = [Isolate(1), KillAll(1, 0), ForcePrimary(0), Isolate(0)];
    run_with_arbitrator(&[1, 5], &actions, Evidence::Rotated { node: 0, actions: 3 });
}

/// A harmful plan fails the test, and cannot be listed as a known miss. For other seeds, false statements are only printed.
#[test]
#[ignore = "takes several minutes, and runs nightly"]
fn long_running_plans_for_longer_histories_do_no_harm() {
    let seeds = selected_seeds();
    let (outcomes, misses) = run_and_list_misses(seeded_trials(seeds.clone()));
    if seeds == NIGHTLY_SEEDS && env::var_os("GALERA_RCA_HISTORY").is_none() {
        let summary = format!("{} of {} trials have false statements.", misses.len(), outcomes.len());
        assert_snapshot("simulator_misses", &format!("{summary}\n{}", misses.join("\n")));
    }
}

#[test]
#[ignore = "takes a minute, and runs nightly"]
fn long_running_plans_from_ends_of_longer_histories_do_no_harm() {
    run_without_harm(seeded_ends(selected_seeds()));
}

/// Returns the nightly seeds, or those that the environment selects.
fn selected_seeds() -> Range<u64> {
    let number = |name: &str, default| env::var(name).map_or(default, |value| value.parse().expect("a number"));
    let first = number("GALERA_RCA_SEED", NIGHTLY_SEEDS.start);
    first..first + number("GALERA_RCA_HISTORIES", NIGHTLY_SEEDS.end - NIGHTLY_SEEDS.start)
}
