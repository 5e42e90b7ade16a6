//! Pastes the commands of FIX alone on systemd hosts, as an ordinary user with `sudo`.
//!
//! Each failure is repaired once from the journals and once from an archive. In a second run, the cluster changes after the
//! evidence was taken, and FIX must stop before it operates a server.

use galera_rca_plan::{Action, FixOutline, OutlineItem, WayOut};
use regex::Regex;
use serde_json::Value;

use super::lab::{Lab, Site, as_printed};
use crate::support::prerequisites::require_root;
use crate::support::repo_root;

/// The functions of `conditions.sh` that print the report for each kind of evidence.
const JOURNALS: &str = "analyze_logs";
const ARCHIVE: &str = "collect_and_analyze";

/// Each of these leaves a row that the last stopped node lacks.
const FAILED_START: &str = "stop db3; write db1; configure db3 wsrep_nod_name=db3; start_once";
const FULL_OUTAGE: &str = "stop db3; write db1; stop db2; write db1; stop db1";
const LOST_QUORUM: &str = "write db1; on db2 'systemctl kill --signal=KILL mariadb; systemctl stop mariadb' &
    on db3 'systemctl kill --signal=KILL mariadb; systemctl stop mariadb'; wait
    retry 120 has_status db1 wsrep_cluster_status non-Primary";

/// What a person does for an item that has no command.
const EDIT_OPTIONS: &str = "configure db3";

struct Operator(Lab);

impl Operator {
    fn new() -> Self {
        require_root();
        let prelude = format!("source {}", repo_root().join("tests/live/recovery/conditions.sh").display());
        let lab = Lab::customized(Site::Hosts("bookworm"), env!("CARGO_BIN_EXE_galera-rca"), prelude);
        Self(lab.unwrap_or_else(|output| panic!("the cluster did not start: {output}")))
    }

    fn run(&self, script: &str) -> String {
        self.0.run(script, &[]).unwrap_or_else(|output| panic!("{script}: {output}"))
    }

    /// Injects a `failure`, and returns FIX for the `evidence` that is taken then.
    fn fix_for(&self, failure: &str, evidence: &str) -> FixOutline {
        self.run(failure);
        let mut report: Value = serde_json::from_str(&self.run(evidence)).expect("a report");
        let fix: FixOutline = serde_json::from_value(report["fix"].take()).expect("a FIX");
        assert!(matches!(fix.way_out, Some(WayOut::Collect { .. })), "FIX is only an outline: {}", fix.text);
        fix
    }

    fn repair(&self, failure: &str, evidence: &str) {
        let fix = self.fix_for(failure, evidence);
        follow_fix(&self.0, &fix).unwrap_or_else(|(_, output)| panic!("{evidence}: {output}"));
        self.run("check_cluster");
    }

    /// Expects that FIX stops at an item with this action.
    fn expect_refusal(&self, fix: &FixOutline, action: Action) {
        assert_eq!(follow_fix(&self.0, fix).map_err(|(refused, _)| refused), Err(action), "{}", fix.text);
    }

    /// Expects that the command for `action` does nothing if it is pasted without the earlier steps.
    fn expect_own_refusal(&self, fix: &FixOutline, action: Action) {
        let items = Vec::from_iter(fix.items.iter().filter(|item| item.action == action).cloned());
        self.expect_refusal(&FixOutline { items, ..fix.clone() }, action);
    }

    /// Fails if a server has crashed. The signals that this test sends are not counted.
    fn expect_no_crash(&self) {
        self.run("for host in $nodes; do server_log $host; done | { ! grep -q 'got signal'; }");
    }
}

/// Follows FIX, and returns the first item whose result differs, with its output.
pub(super) fn follow_fix(lab: &Lab, fix: &FixOutline) -> Result<(), (Action, String)> {
    let run = |script: &str| lab.run(script, &[]).unwrap_or_else(|output| panic!("{script}: {output}"));
    for item in &fix.items {
        if item.action == Action::Fix {
            run(EDIT_OPTIONS);
        } else if item.action == Action::Wait {
            run(&format!("retry 120 has_status {} wsrep_cluster_status Primary", item.nodes[0]));
        }

        // A check without a node is for another member.
        let is_for_member = item.nodes.is_empty() && item.action == Action::Inspect;
        let nodes = item.nodes.iter().map(|node| node.name()).chain(is_for_member.then_some("db1"));
        for node in nodes.filter(|_| item.action != Action::Fix) {
            for command in &item.lines[..item.command_count] {
                let result = lab.run_as_admin(node, &as_printed(command));
                if !is_as_expected(item, node, &result) {
                    return Err((item.action, format!("{} on {node}: {result:?}\n{}", item.text, fix.text)));
                }
            }
        }
    }
    Ok(())
}

/// Compares the output of a command with what the text of its item expects, as a person would.
fn is_as_expected(item: &OutlineItem, node: &str, result: &Result<String, String>) -> bool {
    let (Ok(output) | Err(output)) = result;
    let words = Vec::from_iter(output.split(|c: char| c.is_whitespace() || c == ':'));
    let expects = |phrase: &str| item.text.contains(phrase);
    if item.action != Action::Inspect {
        return result.is_ok() && (!expects("Expect 'done'") || words.contains(&"done"));
    }

    let seqno = Regex::new(&format!(r"(\d+) on {node}")).expect("a regex").captures(&item.text);
    let seqno = seqno.map(|found| found[1].parse::<i64>().expect("a number"));
    let printed = words.iter().rev().find_map(|word| word.parse::<i64>().ok());
    let has_seqno = match seqno {
        Some(limit) if expects("at most") => printed.is_some_and(|printed| (0..=limit).contains(&printed)),
        Some(_) => printed == seqno || (expects("or -1") && printed == Some(-1)),
        None => true,
    };

    let has_state = match () {
        () if expects("inactive or failed") => words.contains(&"inactive") || words.contains(&"failed"),
        () if expects("non-Primary or no answer") => !words.contains(&"Primary"),
        () if expects("non-Primary") => words.contains(&"non-Primary"),
        () if expects("safe_to_bootstrap: 0") => output.contains("safe_to_bootstrap: 0"),
        () if expects("expect Primary") => words.contains(&"Primary"),
        () => seqno.is_some(),
    };
    has_seqno && has_state
}

#[test]
#[ignore = "needs root and systemd-nspawn"]
fn commands_of_fix_repair_the_cluster() {
    let operator = Operator::new();
    for failure in [FAILED_START, FULL_OUTAGE, LOST_QUORUM] {
        for evidence in [JOURNALS, ARCHIVE] {
            operator.repair(failure, evidence);
        }
    }
    operator.expect_no_crash();
}

#[test]
#[ignore = "needs root and systemd-nspawn"]
fn guards_of_fix_refuse_after_a_change() {
    let operator = Operator::new();

    // The peers stop after the journals were saved, and the failed node then runs alone.
    let fix = operator.fix_for(FAILED_START, JOURNALS);
    operator.run("stop db2; stop db1");
    operator.expect_refusal(&fix, Action::Inspect);
    operator.run("configure db3; force_bootstrap db3; stop db3");
    operator.expect_own_refusal(&fix, Action::Start);
    operator.run("force_bootstrap db1; rejoin_as_second db2; need_sst db3; rejoin db3");

    // Somebody runs the stopped node without Galera, which its state file does not show.
    let fix = operator.fix_for(FAILED_START, JOURNALS);
    operator.run("stop db3; configure db3 wsrep_on=OFF; on db3 'systemctl start mariadb'; stop db3; configure db3");
    operator.expect_own_refusal(&fix, Action::Start);
    operator.run("need_sst db3; rejoin db3");

    // A peer waits in its start, behind a firewall that refuses in its place.
    let fix = operator.fix_for(FULL_OUTAGE, ARCHIVE);
    operator.run(
        "firewall db2 'tcp dport 4567 reject with tcp reset'; on db2 'systemctl start --no-block mariadb'
        retry 60 on db2 'ss -ltn | grep -q :4567'",
    );
    operator.expect_own_refusal(&fix, Action::Bootstrap);
    operator.run("kill_server db2; open_firewall db2; on db1 galera_new_cluster; rejoin_as_second db2; rejoin db3");

    // Somebody else restores the cluster, and it later stops with newer data on another node.
    for evidence in [JOURNALS, ARCHIVE] {
        let fix = operator.fix_for(FULL_OUTAGE, evidence);
        operator.run("on db1 galera_new_cluster; rejoin_as_second db2");
        operator.expect_refusal(&fix, Action::Inspect);
        operator.expect_own_refusal(&fix, Action::Bootstrap);
        operator.run("write db1; stop db1; write db2; stop db2");
        operator.expect_refusal(&fix, Action::Inspect);
        operator.expect_own_refusal(&fix, Action::Bootstrap);
        operator.run("on db2 galera_new_cluster; rejoin_as_second db1; rejoin db3");
    }

    // The quorum returns by itself.
    let fix = operator.fix_for(LOST_QUORUM, ARCHIVE);
    operator.run("for host in db2 db3; do try_start $host & done; wait; check_cluster");
    if fix.items.iter().any(|item| item.action == Action::ForcePrimary) {
        operator.expect_refusal(&fix, Action::Inspect);
        operator.expect_own_refusal(&fix, Action::ForcePrimary);
    }

    operator.run("check_cluster");
    operator.expect_no_crash();
}
