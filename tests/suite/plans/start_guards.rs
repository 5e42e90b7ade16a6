//! Tests the guards of starts and bootstraps: which one a plan prints, and what its command does with real files and ports.

use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt as _;
use std::{fs, io};

use assert_cmd::Command;
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_model::cluster::data_history::Reason;
use galera_rca_plan::host::Host;
use galera_rca_plan::state::{Condition, LastTransfer, Node, Origin, Side, UniqueData};
use galera_rca_plan::{Action, ClusterState, Question, Repairs, Step, plan};
use galera_rca_text::node_id::NodeId;

use crate::support::analysis::document_in;
use crate::support::incidents::{incident, unpack};
use crate::support::prerequisites::require_programs;
use crate::support::{Sandbox, assert_phrases, repo_root, run_command};

const UUID: &str = "ab4561a0-e7d9-11f1-b1f2-4f1a549f113b";
const FOREIGN_UUID: &str = "132ed0ce-094f-11f2-b51c-ffe26f061e74";
const ZERO_UUID: &str = "00000000-0000-0000-0000-000000000000";

#[test]
fn end_of_a_log_gets_a_start_only_behind_the_check() {
    for case in [
        "log-of-a-peer-starts-the-node",
        "node-ahead-of-a-bootstrap-is-started",
        "standalone-writes-are-started",
        "voted-out-node-is-restarted",
        "voted-out-node-is-started",
    ] {
        let document = document_in(repo_root(), &[incident(case)]);
        let items = document.fix.expect("a FIX").items;
        let starts = Vec::from_iter(items.iter().filter(|item| matches!(item.action, Action::Start | Action::Restart)));
        assert!(!starts.is_empty(), "{case}");
        for start in starts {
            assert_eq!(
                start.lines,
                ["sudo galera-rca check --before-restart && sudo systemctl start mariadb"],
                "{case}"
            );
        }

        let screen = Sandbox::new().run_at_root(&["--brief", &incident(case)]).text();
        assert_phrases(&screen, &["DATA Not known from this log."], &["No sign of a loss"]);
    }
}

#[test]
fn forced_primary_is_named_from_the_end_of_its_log() {
    let log = fs::read_to_string(repo_root().join("tests/incidents/data-loss/forced-primary-on-the-minority/db1.log"));
    let lines = Vec::from_iter(log.as_deref().expect("a log").split_inclusive('\n'));
    // The shorter ends do not have the names of all peers.
    for count in [150, 200, 300, lines.len()] {
        let sandbox = Sandbox::new();
        let path = sandbox.write("db1.log", lines[lines.len() - count..].concat());
        let document = document_in(repo_root(), &[path.display().to_string()]);
        assert!(document.headline.text.contains("Possible split brain"), "{count}: {}", document.headline.text);

        let steps = document.plan.expect("a plan").steps;
        let is_change = |step: &&Step| matches!(step.action, Action::Stop | Action::Start | Action::MoveDataAside);
        assert_eq!(steps.iter().filter(is_change).count(), 0, "{count}");
    }
}

#[test]
fn rows_from_a_run_without_galera_are_saved_even_after_an_ist() {
    let archive = "tests/incidents/data-loss/standalone-writes-survive-an-ist/evidence.tar.xz";
    let steps = document_in(repo_root(), &[archive.to_owned()]).plan.expect("a plan").steps;
    let position = |wanted: &[Action]| steps.iter().position(|step| wanted.contains(&step.action));
    let save = position(&[Action::CopyData, Action::MoveDataAside]).expect("a save");
    assert!(position(&[Action::Start]).is_some_and(|start| save < start));

    let check = Sandbox::new().run_at_root(&["check", archive, "--before-restart", "db3"]).text();
    assert_phrases(&check, &["refused: db3 may have data that the others lack"], &["can be restarted."]);
}

#[test]
fn short_command_looks_for_starts_since_the_last_shutdown_of_the_server() {
    let sandbox = unpack(&repo_root().join(incident("run-with-another-error-log")));
    let journals = ["db1", "db2", "db3"].map(|node| format!("case/{node}.node/journal.log"));
    let steps = document_in(&sandbox.path(""), &journals).plan.expect("a plan").steps;
    let start = steps.iter().find(|step| step.action == Action::Start).expect("a start");
    // The journal ends at 03:48:50, when systemd stopped the run without Galera.
    assert!(start.run[0].contains("journalctl -u mariadb -S '2027-01-10 03:48:38"), "{}", start.run[0]);
}

#[test]
fn unlogged_run_is_noticed_after_an_abort_too() {
    let sandbox = unpack(&repo_root().join(incident("run-with-another-error-log")));
    let journal = sandbox.path("case/db3.node/journal.log");
    let text = fs::read_to_string(&journal).expect("a log");
    fs::write(&journal, text.replace("[Note] /usr/sbin/mariadbd: Shutdown complete", "[ERROR] Aborting"))
        .expect("written");

    let steps = document_in(&sandbox.path(""), &["case".to_owned()]).plan.expect("a plan").steps;
    let mut before_start = steps.iter().take_while(|step| step.action != Action::Start);
    assert!(before_start.any(|step| step.question == Some(Question::JoinsByIst)));
}

#[test]
fn nodes_without_a_log_beside_a_forced_primary_get_no_manual_bootstrap() {
    let archive = incident("forced-primary-beside-erased-journals");
    let runbook = Sandbox::new().run_at_root(&["runbook", &archive]).text();
    assert_phrases(&runbook, &["galera-rca collect db1 db2 db3"], &["galera_new_cluster", "systemctl start"]);
}

#[test]
fn rows_behind_a_filter_from_an_import_or_from_an_unlogged_run_allow_only_a_start_by_ist() {
    for incident in ["filtered-rows-on-a-stopped-node", "imported-rows-on-a-stopped-node", "run-with-another-error-log"]
    {
        let archive = format!("tests/incidents/data-loss/{incident}/evidence.tar.xz");
        let steps = document_in(repo_root(), std::slice::from_ref(&archive)).plan.expect("a plan").steps;
        let mut before_start = steps.iter().take_while(|step| step.action != Action::Start);
        assert!(before_start.any(|step| step.question == Some(Question::JoinsByIst)), "{incident}");

        let check = Sandbox::new().run_at_root(&["check", &archive, "--before-restart", "db3"]);
        assert_ne!(check.code, 0, "{incident}");
        assert_phrases(&check.text(), &["rows of db3 that were never replicated"], &[]);
    }
}

/// A host whose server programs are scripts. `sudo` runs its arguments, and the unit is stopped.
struct FakeHost(Sandbox);

impl FakeHost {
    fn new() -> Self {
        let sandbox = Sandbox::new();
        let programs = [
            ("sudo", r#"case $1 in */mariadbd) exec cat recovery.txt ;; *) exec "$@" ;; esac"#),
            ("systemctl", r#"if [ "$1" = is-active ]; then echo inactive; else echo STARTED; fi"#),
            ("galera_new_cluster", "echo STARTED"),
            ("my_print_defaults", "cat options.txt"),
            ("journalctl", r#"echo "$@" >journalctl.arguments; cat journal.txt"#),
        ];
        for (name, script) in programs {
            sandbox.write(&format!("bin/{name}"), format!("#!/bin/sh\n{script}\n"));
            fs::set_permissions(sandbox.path(&format!("bin/{name}")), fs::Permissions::from_mode(0o755))
                .expect("a file");
        }
        fs::create_dir(sandbox.path("data")).expect("a directory");
        Self(sandbox)
    }

    fn node(&self, name: &str, condition: Condition) -> Node {
        let mut host = Host::default();
        host.layout.datadir = Some(self.0.path("data").to_string_lossy().into_owned());
        let state_uuid = Some(UUID.to_owned());
        Node { id: NodeId::new(name), condition, host: Some(host), state_uuid, ..Node::default() }
    }

    fn write_state(&self, uuid: &str, seqno: i64, flag: u8) {
        let text = format!(
            "# GALERA saved state\nversion: 2.1\nuuid:    {uuid}\nseqno:   {seqno}\nsafe_to_bootstrap: {flag}\n"
        );
        self.0.write("data/grastate.dat", text);
    }

    fn prints(&self, command: &str, word: &str) -> bool {
        let mut shell = Command::new("/bin/sh");
        shell.env("PATH", format!("{}/bin:/usr/bin:/bin", self.0.path("").display()));
        run_command(shell.args(["-c", command]).current_dir(self.0.path(""))).text().lines().any(|line| line == word)
    }

    /// Returns the steps for a cluster of one member and `joiner`.
    fn steps(&self, joiner: Node) -> Vec<Step> {
        let state =
            ClusterState { nodes: vec![self.node("db1", Condition::Member), joiner], ..ClusterState::default() };
        plan(&state, &Repairs::none(&state)).expect("a plan").steps
    }

    fn start_of(&self, joiner: Node) -> Step {
        self.steps(joiner).into_iter().find(|step| step.action == Action::Start).expect("a start")
    }

    /// Returns whether the start of `joiner` happens with: no state file, that of a member, that of a last member, a
    /// foreign UUID, the zero UUID, and no data directory.
    fn try_start(&self, joiner: Node) -> [bool; 6] {
        let command = self.start_of(joiner).run.concat();
        let without_file = self.prints(&command, "STARTED");
        let [member, alone, foreign, zero] =
            [(UUID, 0), (UUID, 1), (FOREIGN_UUID, 0), (ZERO_UUID, 0)].map(|(uuid, flag)| {
                self.write_state(uuid, -1, flag);
                self.prints(&command, "STARTED")
            });

        fs::remove_dir_all(self.0.path("data")).expect("a directory");
        [without_file, member, alone, foreign, zero, self.prints(&command, "STARTED")]
    }
}

fn voted_out() -> Option<UniqueData> {
    let origin = Origin::History { reason: Reason::LostVote { is_disputed: false }, is_likely: false };
    Some(UniqueData { origin, is_contested: false, side: Side::Group(0), table: None })
}

#[test]
fn short_command_accepts_only_the_state_that_the_evidence_explains() {
    let try_start = |change: fn(&mut Node)| {
        let host = FakeHost::new();
        let mut joiner = Node { is_data_proven: true, ..host.node("db2", Condition::Down) };
        change(&mut joiner);
        host.try_start(joiner)
    };

    assert_eq!(try_start(|_| {}), [false, true, false, false, false, false]);
    assert_eq!(try_start(|node| node.is_marked_safe = true), [false, true, true, false, false, false]);
    assert_eq!(
        try_start(|node| node.last_transfer = LastTransfer::Unfinished),
        [true, true, false, false, true, false]
    );
    assert_eq!(
        try_start(|node| node.unique = voted_out()),
        [true, false, false, false, false, false],
        "it was cleared"
    );
}

#[test]
fn short_command_refuses_after_a_start_that_the_evidence_does_not_show() {
    let time = "2027-01-05T22:03:11".parse().expect("a time");
    for (offset, since) in [(None, "2027-01-05 22:03:11"), (Some(3600), "2027-01-05 21:03:11 UTC")] {
        let host = FakeHost::new();
        let evidence_end = Some(Timestamp { time, offset });
        let start = host.start_of(Node { is_data_proven: true, evidence_end, ..host.node("db2", Condition::Down) });
        host.write_state(UUID, 7, 0);

        let starts_after = |line: &str| {
            host.0.write("journal.txt", format!("Jan 05 22:10:00 db2 systemd[1]: {line} mariadb.service\n"));
            host.prints(&start.run.concat(), "STARTED")
        };
        assert_eq!(["Starting", "Failed to start", "Started"].map(starts_after), [true, true, false]);
        let arguments = fs::read_to_string(host.0.path("journalctl.arguments")).expect("a file");
        assert_eq!(arguments.trim_end(), format!("-u mariadb -S {since}"));
    }
}

#[test]
fn short_command_refuses_a_table_that_is_not_replicated() {
    let starts_with = |file: &str| {
        let host = FakeHost::new();
        let start = host.start_of(Node { is_data_proven: true, ..host.node("db2", Condition::Down) });
        host.write_state(UUID, 7, 0);
        host.0.write(&format!("data/{file}"), "");
        host.prints(&start.run.concat(), "STARTED")
    };

    for file in ["shop/orders.ibd", "shop/orders.TRG", "mysql/db.MAD", "mysql/slow_log.CSV", "sys/sys_config.MAD"] {
        assert!(starts_with(file), "{file}");
    }
    for file in ["shop/visits.MYD", "shop/visits.MAD", "shop/visits.ARZ", "shop/visits.CSV"] {
        assert!(!starts_with(file), "{file}");
    }
}

#[test]
fn short_command_refuses_a_filter_of_the_binary_log() {
    let host = FakeHost::new();
    let start = host.start_of(Node { is_data_proven: true, ..host.node("db2", Condition::Down) });
    host.write_state(UUID, 7, 0);
    let starts_with = |option: &str| {
        host.0.write("options.txt", format!("--wsrep_on=ON\n{option}\n"));
        host.prints(&start.run.concat(), "STARTED")
    };
    assert_eq!(
        ["--binlog_format=ROW", "--binlog_ignore_db=shop", "--binlog-do-db=shop"].map(starts_with),
        [true, false, false]
    );
}

#[test]
fn unreplicated_rows_allow_only_a_start_by_ist() {
    let host = FakeHost::new();
    let joiner = Node { has_own_history: true, has_unreplicated_rows: true, ..host.node("db2", Condition::Down) };
    let steps = host.steps(joiner);

    let test = steps.iter().find(|step| step.question == Some(Question::JoinsByIst)).expect("the test for an IST");
    let mut after_failure = test.branches.iter().filter(|branch| branch.on_failure).flat_map(|branch| &branch.steps);
    assert!(after_failure.any(|step| step.action == Action::MoveDataAside));
}

#[test]
fn test_for_an_ist_needs_a_margin_in_the_gcache() {
    let host = FakeHost::new();
    let start = host.start_of(host.node("db2", Condition::Down));
    let test = start.branches[0].steps[1].postcondition.as_ref().expect("the test").run.to_string();
    let passes = |uuid: &str, flag, seqno: i64, oldest: &str| {
        host.write_state(uuid, -1, flag);
        host.0.write("recovery.txt", format!("[Note] WSREP: Recovered position: {UUID}:{seqno},0-1-5\n"));
        let values = [("cluster_state_uuid", UUID), ("local_cached_downto", oldest), ("last_committed", "2000")];
        let command =
            values.iter().fold(test.clone(), |text, (name, value)| text.replace(&format!("<wsrep_{name}>"), value));
        host.prints(&command, "IST")
    };

    for (seqno, is_ist) in [(-1, false), (500, false), (1050, false), (1099, true), (2000, true), (2001, false)] {
        assert_eq!(passes(UUID, 0, seqno, "1000"), is_ist, "seqno {seqno}");
    }
    for (uuid, flag) in [(ZERO_UUID, 0), (FOREIGN_UUID, 0), (UUID, 1)] {
        assert!(!passes(uuid, flag, 1500, "1000"), "{uuid}, {flag}");
    }
    for oldest in ["18446744073709551615", "0", "-1", "", "<wsrep_local_cached_downto>"] {
        assert!(!passes(UUID, 0, 1500, oldest), "'{oldest}' is no seqno in a gcache");
    }
}

#[test]
fn a_join_that_is_under_way_is_not_cleared() {
    let host = FakeHost::new();
    let clears = |condition| {
        let steps = host.steps(Node { unique: voted_out(), ..host.node("db2", condition) });
        steps.iter().any(|step| step.action == Action::MoveDataAside)
    };
    assert_eq!([Condition::Down, Condition::Joining].map(clears), [true, false]);
}

#[test]
#[ignore = "needs socat"]
fn bootstrap_refuses_while_a_peer_listens() -> io::Result<()> {
    require_programs(&["socat"]);
    let (host, listener) = (FakeHost::new(), TcpListener::bind("127.0.0.1:0")?);
    let (address, group_port) = (Some("127.0.0.1".to_owned()), Some(listener.local_addr()?.port()));
    let stopped = |name| Node { is_observed: true, ..host.node(name, Condition::Down) };
    let own_port = TcpListener::bind("127.0.0.1:0")?.local_addr()?.port();
    let nodes =
        vec![Node { group_port: Some(own_port), ..stopped("db1") }, Node { address, group_port, ..stopped("db2") }];
    let state = ClusterState { nodes, bootstrap: Some(NodeId::new("db1")), ..ClusterState::default() };

    let steps = plan(&state, &Repairs::none(&state)).expect("a plan").steps;
    let command = steps.iter().find(|step| step.action == Action::Bootstrap).expect("a bootstrap").run.concat();
    assert!(host.prints(&command, "Not done: each other node must refuse a connection to its group port."));
    drop(listener);
    assert!(host.prints(&command, "STARTED"));
    Ok(())
}
