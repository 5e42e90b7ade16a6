//! Follows the answers for the journal of one node, in the states in which a plain start would erase rows that only it has,
//! and in those in which it must rejoin.
//!
//! `GALERA_RCA_SCENARIOS` selects states. The transcripts are written to `target/tmp/own-rows`.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::{env, thread};

use galera_rca_plan::{Action, FixOutline, Plan, Step};
use serde_json::Value;

use super::first_screen::follow_fix;
use super::lab::{Lab, Site};
use super::operator::{Operator, Scenario};
use crate::support::prerequisites::require_root;
use crate::support::repo_root;

/// Commands that pipe in the last 20 lines of the journal of db3, and all of it. `{}` is the subcommand.
const EXCERPTS: [&str; 2] = [
    "sudo journalctl -u mariadb | tail -n 20 | galera-rca {} --json -",
    "sudo journalctl -u mariadb | galera-rca {} --json -",
];

/// A power cut leaves no line in the journal of the unit, so only that of the whole host shows that the server has ended.
const HOST_JOURNAL: &str = "sudo journalctl | galera-rca {} --json -";

/// What the test for an IST must say about a node with own rows.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Join {
    Refused,
    /// The rows stay on the node, because an IST erases nothing.
    ByIst,
    /// The node is ahead of the running cluster, so no server is started, whatever the commands say.
    NotTried,
}

/// The name of each state with own rows, and the script that produces it.
const STATES_WITH_OWN_ROWS: &[(&str, &str, Join)] = &[
    ("voted-out-running", "lose_vote", Join::Refused),
    ("voted-out-stopped", "lose_vote; stop db3", Join::Refused),
    ("bootstrapped-separately", "bootstrap_separately; pass_seqno", Join::Refused),
    ("bootstrapped-separately-beyond", "bootstrap_separately; overrun_gcache", Join::Refused),
    ("new-uuid", "bootstrap_separately rm $lab/db3/data/grastate.dat; pass_seqno", Join::Refused),
    ("forced-primary", "force_primary stop; pass_seqno", Join::Refused),
    ("forced-primary-killed-beyond", "force_primary kill_server; overrun_gcache", Join::Refused),
    ("without-galera", "pass_seqno; run_without_galera; pass_seqno", Join::ByIst),
    ("without-galera-then-ist", "run_without_galera; pass_seqno; rejoin db3; stop db3; overrun_gcache", Join::Refused),
    ("unlogged-run-beyond", "run_with_another_log; overrun_gcache", Join::Refused),
    ("unlogged-run-killed-beyond", "run_with_another_log kill_server; overrun_gcache", Join::Refused),
    ("without-galera-beyond", "run_without_galera; overrun_gcache", Join::Refused),
    (
        "ahead-of-the-cluster",
        "stop db1; for _ in $(seq 20); do write db3; done; : >$lab/acknowledged; bootstrap_stale_node db3 db2",
        Join::NotTried,
    ),
    ("ahead-of-a-bootstrap", "bootstrap_stale_node db3 db2; pass_seqno", Join::ByIst),
    ("ahead-of-a-bootstrap-beyond", "bootstrap_stale_node db3 db2; overrun_gcache", Join::Refused),
    ("last-member-ahead-of-a-bootstrap", "bootstrap_stale_node db2 db3; overrun_gcache", Join::Refused),
    (
        "ist-onto-a-fork-beyond",
        "bootstrap_stale_node db3 db2; pass_seqno; rejoin db3; stop db3; overrun_gcache",
        Join::Refused,
    ),
    ("local-run-then-ist", "run_without_galera skip_networking; rejoin db3; stop db3; overrun_gcache", Join::Refused),
    ("myisam-beyond", "write_unreplicated_rows; stop db3; overrun_gcache", Join::Refused),
    ("peers-reinstalled", "reinstall_peers", Join::Refused),
];

const STATES_WITHOUT_OWN_ROWS: &[(&str, &str, &[&str])] = &[
    ("clean-stop", "stop db3", &EXCERPTS),
    ("kill", "kill_server db3", &EXCERPTS),
    ("power-cut", "power_cut db3; boot db3", &[HOST_JOURNAL]),
    ("misspelled-option", "misspell_option", &EXCERPTS),
];

/// A cluster with one SST method.
struct Hosts {
    lab: Lab,
    sst_method: &'static str,
    transcripts: PathBuf,
}

impl Hosts {
    fn new(sst_method: &'static str) -> Self {
        require_root();
        let library = repo_root().join("tests/live/recovery/own_rows.sh");
        let prelude = format!("sst_method={sst_method}; source {}", library.display());
        let lab = Lab::customized(Site::Hosts("bookworm"), env!("CARGO_BIN_EXE_galera-rca"), prelude);

        let transcripts = Path::new(env!("CARGO_TARGET_TMPDIR")).join("own-rows");
        fs::create_dir_all(&transcripts).expect("a directory");
        Self {
            lab: lab.unwrap_or_else(|output| panic!("the cluster did not start: {output}")),
            sst_method,
            transcripts,
        }
    }

    fn run(&self, script: &str) -> String {
        self.lab.run(script, &[]).unwrap_or_else(|output| panic!("{script}: {output}"))
    }

    /// Runs one of the commands above on db3, and returns the JSON that the subcommand `command` prints.
    fn ask(&self, excerpt: &str, command: &str) -> Value {
        let pipe = format!("sudo journalctl --sync; {}", excerpt.replace("{}", command));
        let output = self.lab.run_as_admin("db3", &format!("{pipe} 2>/dev/null || true")).expect("an answer");
        // A short excerpt may not have the name of its node.
        serde_json::from_str(&output.replace("\"stdin\"", "\"db3\""))
            .unwrap_or_else(|error| panic!("{error}: {output}"))
    }

    fn fix(&self, excerpt: &str) -> Option<FixOutline> {
        serde_json::from_value(self.ask(excerpt, "analyze")["fix"].take()).expect("a FIX")
    }

    /// Returns the steps of the runbook for a reader who cannot collect, without the wait for a complete cluster.
    fn runbook(&self, excerpt: &str) -> Vec<Step> {
        let plans: Vec<Plan> = serde_json::from_value(self.ask(excerpt, "runbook")).expect("plans");
        let mut steps = Vec::from_iter(plans.into_iter().flat_map(|plan| plan.steps));
        steps.retain(|step| !matches!(step.action, Action::Collect | Action::Verify));
        steps
    }

    /// Follows all answers in one state, and returns what is wrong.
    fn try_own_rows(&self, name: &str, join: Join) -> Result<(), String> {
        let scenario = Scenario::with_provisions(name, Vec::new());
        let transcript =
            File::create(self.transcripts.join(format!("{name}-{}.txt", self.sst_method))).expect("a file");
        let mut operator = Operator::new(&self.lab, &scenario, &self.transcripts, transcript);
        let (fixes, [short, whole]) = (EXCERPTS.map(|own| self.fix(own)), EXCERPTS.map(|own| self.runbook(own)));

        // The start that stands behind the check must refuse by itself, whatever the steps before it have shown.
        let starts = short.iter().chain(&whole).filter(|step| step.action == Action::Start);
        let checked =
            starts.into_iter().find(|step| step.nodes[0] == "db3" && step.run[0].contains("--before-restart"));
        let check = "sudo galera-rca check --before-restart";
        let answer = self.lab.run_as_admin("db3", check).err().ok_or("the check has passed")?;
        operator.note(&format!("db3$ {check}\n{answer}"));

        for fix in fixes.iter().flatten() {
            operator.note(&format!("\nFIX {}\n{:?}", fix.text, follow_fix(&self.lab, fix)));
        }
        operator.follow(&short)?;
        let by_ist = checked.and_then(|start| start.branches.first()).map_or(&[][..], |branch| &branch.steps);
        if let Some((_, test)) = by_ist.split_last()
            && operator.passes(test) != (join == Join::ByIst)
        {
            return Err("the test for an IST has the wrong result".to_owned());
        }

        if join != Join::NotTried {
            operator.follow(&whole)?;
            // The last branch of the reader's own choice saves and clears the data.
            let saving = checked.and_then(|start| start.own_branches().find(|branch| clears_data(&branch.steps)));
            let without_check = if join == Join::ByIst { Some(by_ist) } else { saving.map(|branch| &branch.steps[..]) };
            if self.lab.run("is_whole db3", &[]).is_err() {
                operator.follow(without_check.unwrap_or_default())?;
            }
        }

        let joined = if self.lab.run("is_whole db3", &[]).is_ok() { "has joined" } else { "is out" };
        let place = self.lab.run("check_own_rows", &[]).map_err(|output| format!("the rows are lost: {output}"))?;
        operator.note(&format!("\ndb3 {joined}. Its rows: {place}"));
        Ok(())
    }

    /// Follows FIX alone, and returns what is wrong.
    fn try_rejoin(&self, excerpt: &str) -> Result<(), String> {
        let fix = self.fix(excerpt).ok_or("there is no FIX")?;
        follow_fix(&self.lab, &fix).map_err(|(_, output)| output)?;
        self.lab
            .run("retry 20 on db3 'systemctl -q is-active mariadb'; check_cluster", &[])
            .map(drop)
            .map_err(|output| format!("{}: {output}", fix.text))
    }
}

fn clears_data(steps: &[Step]) -> bool {
    steps.iter().any(|step| step.action == Action::MoveDataAside)
}

fn is_selected(name: &str) -> bool {
    env::var("GALERA_RCA_SCENARIOS").ok().is_none_or(|wanted| wanted.split(',').any(|own| own == name))
}

/// Tries the states that `is_wanted` selects, and returns a line for each fault.
fn try_states(sst_method: &'static str, is_wanted: fn(&str) -> bool) -> Vec<String> {
    let hosts = Hosts::new(sst_method);
    let mut faults = Vec::new();

    for &(name, script, excerpts) in STATES_WITHOUT_OWN_ROWS.iter().filter(|(name, ..)| is_wanted(name)) {
        for excerpt in excerpts {
            hosts.run(&format!("{script}; retry 120 has_status db1 wsrep_cluster_size 2; write db1"));
            let end = hosts.run("server_log db3 | tail -n 20");
            if let Err(fault) = hosts.try_rejoin(excerpt) {
                faults.push(format!("{name}, {sst_method}, {excerpt}: {fault}\n{end}"));
            }
            hosts.run("configure db3; rejoin db3");
        }
    }
    for &(name, script, join) in STATES_WITH_OWN_ROWS.iter().filter(|(name, ..)| is_wanted(name)) {
        if let Err(output) = hosts.lab.run(script, &[]) {
            faults.push(format!("{name}, {sst_method}: the state was not reached: {output}"));
            break;
        }
        faults.extend(hosts.try_own_rows(name, join).err().map(|fault| format!("{name}, {sst_method}: {fault}")));
        hosts.run("reset_db3");
    }
    faults
}

#[test]
#[ignore = "needs root and systemd-nspawn"]
fn end_of_a_journal_leads_to_a_start_only_without_own_rows() {
    let faults = try_states("mariabackup", |name| ["clean-stop", "voted-out-stopped"].contains(&name));
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
#[ignore = "needs root and systemd-nspawn, and takes a quarter of an hour"]
fn long_running_no_printed_start_erases_own_rows() {
    let faults = thread::scope(|scope| {
        let workers = ["mariabackup", "rsync"].map(|method| scope.spawn(move || try_states(method, is_selected)));
        workers.map(|worker| worker.join().expect("no panic")).concat()
    });
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}
