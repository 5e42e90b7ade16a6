//! Tests what `follow` reports and when, on a simulated clock.

use std::collections::BTreeMap;

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_diagnosis::follow::event::{FollowEvent, Impact, Resolution};
use galera_rca_document::incident::EventKind;
use galera_rca_session::{JOURNAL, LiveMerger, Session};

use super::follow::synced_member_log;
use crate::support::analysis::scanner;
use crate::support::chaos::{Checkpoint, Recording, TrueState};
use crate::support::replay::{Replay, time_of};
use crate::support::{Sandbox, assert_snapshot, read_sample_with_shutdown, repo_root};

const NODES: [&str; 3] = ["node1", "node2", "node3"];

/// Replays the logs of `nodes` in a sample, without the shutdown of the whole cluster that ends every recording.
fn replay_sample(sample: &str, nodes: &[&str]) -> Replay {
    let read =
        |node: &str| String::from_utf8(read_sample_with_shutdown(&format!("{sample}/{node}.log"))).expect("UTF-8");
    let last_shutdown =
        |node: &str| read(node).lines().rfind(|line| line.contains("Normal shutdown")).and_then(time_of);
    let end = NODES.into_iter().filter_map(last_shutdown).min();
    let before_end = |node: &&str| -> String {
        read(node).split_inclusive('\n').take_while(|line| time_of(line).is_none_or(|time| Some(time) < end)).collect()
    };
    let texts = Vec::from_iter(nodes.iter().map(before_end));
    let mut replay =
        Replay::of(scanner(), &Vec::from_iter(nodes.iter().copied().zip(texts.iter().map(String::as_str))));
    replay.wait(10);
    replay
}

/// Replays the log of a synced member of three, followed by `lines`, which begin with their time of day.
fn replay_member(lines: &[&str]) -> Replay {
    Replay::of(scanner(), &[("node1", &member_log(1, lines))])
}

fn member_log(number: usize, lines: &[&str]) -> String {
    let later: String = lines.iter().map(|line| format!("2026-11-24 {line}\n")).collect();
    synced_member_log(number) + &later
}

fn resolutions(replay: &Replay) -> Vec<Resolution> {
    replay.events.iter().filter_map(|(_, event)| event.as_incident()?.resolution).collect()
}

#[test]
fn a_kill_is_one_block_some_lines_and_one_row() {
    let replay = replay_sample("kill9-one-restart", &NODES);
    assert_eq!((replay.page_count(), resolutions(&replay)), (1, vec![Resolution::Over]), "{}", replay.text());
    assert_snapshot("follow_kill", &replay.text());
}

#[test]
fn a_start_with_a_known_outcome_has_an_event_but_no_line() {
    let replay = replay_sample("kill9-one-restart", &NODES);
    let mut starts = Vec::new();
    for (_, event) in &replay.events {
        match event {
            FollowEvent::Event(notice) if notice.kind == Some(EventKind::Start) => starts.push(&notice.text),
            _ => {}
        }
    }
    assert!(matches!(starts[..], [start] if !replay.text().contains(start)), "{starts:?}\n{}", replay.text());
}

#[test]
fn a_rolling_restart_gets_one_line_for_each_node() {
    for nodes in [&NODES[..], &NODES[..1], &NODES[1..2], &NODES[2..]] {
        let replay = replay_sample("healthy/ctl-rolling-restart", nodes);
        let text = replay.text();
        assert!(text.lines().all(|line| line.contains("PLANNED")) && (1..=3).contains(&text.lines().count()), "{text}");
    }
}

#[test]
fn a_chaotic_hour_has_its_outages_announced_and_each_incident_resolved_once() {
    let recording = Recording::load(&repo_root().join("tests/incidents/random/chaos"));
    let logs = Vec::from_iter(recording.logs.iter().map(|(node, log)| (node.as_str(), log.as_str())));
    let mut replay = Replay::of(scanner(), &logs);
    replay.wait(10);
    let text = replay.text();
    assert!(text.lines().count() <= 20 * recording.episode_starts.len(), "{text}");

    let mut is_open = BTreeMap::new();
    for (_, event) in &replay.events {
        let Some(incident) = event.as_incident() else { continue };
        let was_open = is_open.insert(incident.status.number, incident.resolution.is_none());
        assert_eq!(was_open, (!matches!(event, FollowEvent::Opened(_))).then_some(true), "{text}");
    }
    assert!(replay.page_count() < recording.episode_starts.len() + 2, "{text}");

    let is_down_at = |time: NaiveDateTime| {
        let earlier = replay.events.iter().filter(|(at, _)| *at <= time).filter_map(|(_, event)| event.as_incident());
        let effects = BTreeMap::from_iter(earlier.map(|event| (event.status.number, event.status.effect)));
        effects.values().any(|effect| *effect == Impact::ClusterDown)
    };
    let last_line_at = |checkpoint: &Checkpoint| {
        let lines = recording.logs.iter().flat_map(|(node, log)| log.lines().take(checkpoint.log_lengths[node]));
        lines.filter_map(time_of).max().expect("a line")
    };
    for checkpoint in &recording.checkpoints {
        let (time, states) = (last_line_at(checkpoint), || checkpoint.states.values());
        // The next fault can follow in the same second.
        let verdicts = [-1, 0, 1, 5].map(|seconds| is_down_at(time + TimeDelta::seconds(seconds)));
        if states().any(|state| *state == TrueState::Synced) {
            assert!(verdicts[..2].contains(&false), "a node serves at {time}: {text}");
        } else if states().all(|state| *state != TrueState::Killed) {
            assert!(verdicts.contains(&true), "no node serves at {time}: {text}");
        }
    }
}

/// Replays three synced members, each followed by its own lines, which begin with their time of day.
fn replay_members(lines: [&[&str]; 3]) -> Replay {
    let logs = [0, 1, 2].map(|index| member_log(index + 1, lines[index]));
    Replay::of(scanner(), &Vec::from_iter(NODES.into_iter().zip(logs.iter().map(String::as_str))))
}

const CRASH: &str = "10:05:00 0 [ERROR] mariadbd got signal 11 ;";
const SHUTDOWN: &str = "10:05:06 0 [Note] mariadbd (initiated by: unknown): Normal shutdown";

#[test]
fn a_line_from_before_a_failure_does_not_prove_that_its_node_has_survived() {
    let earlier = "10:04:57 0 [Note] WSREP: Service thread queue flushed.";
    let text = replay_members([&[], &[earlier], &[CRASH]]).text();
    assert!(text.contains("node1 and node2 were serving. Check node1 and node2: no line"), "{text}");
}

#[test]
fn an_outage_that_only_the_restart_shows_is_announced_once() {
    let view = "10:05:06 0 [Note] WSREP: view(view_id(PRIM,11111111-aaaa,4) memb {\n\t11111111-aaaa,0\n} joined {\n} left {\n\
                \t22222222-aaaa,0\n} partitioned {\n\t33333333-aaaa,0\n})";
    let mut replay = replay_members([
        &[
            view,
            "10:05:30 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 0 as process 9",
            "10:05:30 0 [Note] WSREP: Connecting with bootstrap option: 1",
            "10:05:30 0 [Note] WSREP: Shifting JOINED -> SYNCED (TO: 9)",
        ],
        &[SHUTDOWN, "10:05:06 0 [Note] mariadbd: Shutdown complete"],
        &[CRASH],
    ]);
    replay.wait(30);
    let text = replay.text();
    assert_eq!(text.matches("The cluster was down. Service is restored on node1.").count(), 1, "{text}");
}

#[test]
fn a_shutdown_does_not_get_the_seqno_of_an_earlier_partition() {
    let lines = [
        "10:05:01 0 [Note] WSREP: Shifting SYNCED -> OPEN (TO: 8)",
        "10:05:03 0 [Note] WSREP: Shifting JOINED -> SYNCED (TO: 20)",
        SHUTDOWN,
    ];
    let text = replay_members([&[], &lines, &[CRASH]]).text();
    assert!(text.contains("node2 was shut down\n"), "{text}");
}

#[test]
fn a_node_without_quorum_does_not_speak_for_the_others() {
    let replay = replay_member(&[
        "10:05:00 0 [Note] WSREP: view(view_id(NON_PRIM,11111111-aaaa,4) memb {\n\t11111111-aaaa,0\n} joined {\n} left {\n} \
         partitioned {\n\t22222222-aaaa,0\n\t33333333-aaaa,0\n})",
        "10:05:00 0 [Note] WSREP: Shifting SYNCED -> OPEN (TO: 7)",
    ]);
    let text = replay.text();
    assert!(text.starts_with("10:05:00  FAILURE  #1  node1 is out of service. No followed log shows"), "{text}");
    assert!(!text.contains("cluster is down"), "{text}");
}

#[test]
fn a_backup_lock_is_a_warning_only_if_it_lasts() {
    let pause = "10:05:00 9 [Note] WSREP: Desyncing and pausing the provider";
    let resume = |time: &str| format!("{time} 9 [Note] WSREP: Provider resumed.");
    for (end, labels) in [("10:05:01", ""), ("10:05:40", "PLANNED"), ("10:15:00", "PLANNED WARNING RESOLVED")] {
        let mut replay = replay_member(&[pause, &resume(end)]);
        replay.wait(10);
        let text = replay.text();
        let headings =
            text.lines().filter(|line| line.starts_with("10:")).filter_map(|line| line.split_whitespace().nth(1));
        assert_eq!((Vec::from_iter(headings).join(" "), replay.page_count()), (labels.to_owned(), 0), "{text}");
    }
}

#[test]
fn a_node_that_stays_shut_down_is_a_warning() {
    let mut replay = replay_member(&[
        "10:05:00 0 [Note] /usr/sbin/mariadbd (initiated by: unknown): Normal shutdown",
        "10:05:01 0 [Note] /usr/sbin/mariadbd: Shutdown complete",
    ]);
    replay.wait(290);
    assert_eq!(replay.text(), "10:05:00  PLANNED  Planned shutdown of node1\n");
    replay.wait(20);
    assert!(replay.text().contains("WARNING  #1") && replay.page_count() == 0, "{}", replay.text());
}

/// Returns a start at `time` that a misspelled option ends.
fn failed_start(time: &str) -> [String; 3] {
    [
        format!("{time} 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 0 as process 9"),
        format!("{time} 0 [ERROR] /usr/sbin/mariadbd: unknown variable 'innodb_bufer_pool_size=1G'"),
        format!("{time} 0 [ERROR] Aborting"),
    ]
}

#[test]
fn a_loop_of_failed_starts_is_announced_once_and_counted_each_minute() {
    let mut lines = vec![CRASH.to_owned()];
    for second in (30..270).step_by(6) {
        lines.extend(failed_start(&format!("10:{:02}:{:02}", 5 + second / 60, second % 60)));
    }
    let text = replay_member(&Vec::from_iter(lines.iter().map(String::as_str))).text();

    let causes = Vec::from_iter(text.lines().filter(|line| line.contains("Cause: ")));
    assert!(matches!(causes[..], [only] if only.starts_with("10:05:") && only.contains("Unknown variable")), "{text}");
    assert_eq!(text.matches("node1 has failed to start").count(), 3, "{text}");
}

#[test]
fn a_member_that_runs_without_galera_keeps_its_incident_open() {
    let standalone = [
        SHUTDOWN,
        "10:05:07 0 [Note] mariadbd: Shutdown complete",
        "10:05:20 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 0 as process 9",
        "10:05:21 0 [Note] /usr/sbin/mariadbd: ready for connections.",
    ];
    let load =
        "2026-11-24 10:00:00 0 [Note] WSREP: wsrep_load(): loading provider library '/usr/lib/libgalera_smm.so'\n";
    let logs = [member_log(1, &standalone), member_log(2, &[]), member_log(3, &[])].map(|log| format!("{load}{log}"));
    let mut replay = Replay::of(scanner(), &Vec::from_iter(NODES.into_iter().zip(logs.iter().map(String::as_str))));
    replay.wait(1000);
    assert_eq!((replay.tracker.open_incidents().len(), resolutions(&replay)), (1, Vec::new()), "{}", replay.text());
}

/// Returns the journal of one host in `tests/follow`.
fn read_journal(scenario: &str, node: &str) -> String {
    let file =
        std::fs::File::open(repo_root().join(format!("tests/follow/{scenario}.{node}.log.zst"))).expect("a file");
    String::from_utf8(zstd::decode_all(file).expect("zstd")).expect("UTF-8")
}

#[test]
fn the_repair_of_a_standalone_server_does_not_withdraw_its_incident() {
    let mut replay = Replay::of(scanner(), &[("db3", &read_journal("option-file-replaced", "db3"))]);
    replay.wait(10);
    let text = replay.text();
    assert_eq!(resolutions(&replay), [Resolution::Over], "{text}");
    assert!(text.contains("data: may be lost. db3 ran without Galera"), "{text}");
}

#[test]
fn a_bootstrap_without_the_last_known_members_is_a_warning() {
    let text = Replay::of(scanner(), &[("db3", &read_journal("bootstrap-beside-members", "db3"))]).text();
    assert!(text.contains("WARNING  #1  The cluster was bootstrapped without db1 and db2"), "{text}");
}

#[test]
fn members_that_a_bootstrap_has_passed_over_are_not_called_restarted() {
    let mut replay = Replay::of(scanner(), &[("db2", &read_journal("bootstrap-beside-members-and-rejoin", "db2"))]);
    replay.wait(10);
    let text = replay.text();
    let last = text.lines().rfind(|line| line.contains("RESOLVED")).expect("an end");
    assert!(last.contains("s. The cluster was bootstrapped without db1 and db3."), "{text}");
}

#[test]
fn an_outage_whose_end_no_followed_log_shows_has_only_an_upper_bound() {
    let mut replay = Replay::of(scanner(), &[("db3", &read_journal("bootstrap-while-stopped", "db3"))]);
    replay.wait(10);
    assert!(replay.text().contains("no node in service for up to 3min 28s"), "{}", replay.text());

    let listed =
        Sandbox::new().run_with_input(&["incidents"], read_journal("bootstrap-while-stopped", "db3").as_bytes());
    assert!(listed.text().contains("up to 3min 28s"), "{}", listed.text());
}

#[test]
fn a_restart_resolves_the_old_failures_and_keeps_the_present_one() {
    let mut later = String::new();
    for hour in 11..15 {
        later += &format!(
            "2026-11-24 {hour}:00:00 0 [ERROR] mariadbd got signal 11 ;\n\
             2026-11-24 {hour}:00:10 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 0 as process 9\n\
             2026-11-24 {hour}:00:12 0 [Note] WSREP: Shifting JOINED -> SYNCED (TO: 9)\n"
        );
    }
    let mut replay = replay_member(&[]);
    replay.restart_after("node1", &(later + "2026-11-24 16:00:00 0 [ERROR] mariadbd got signal 11 ;\n"));
    replay.wait(10);

    let text = replay.text();
    assert_eq!((replay.tracker.open_incidents().len(), resolutions(&replay)), (1, vec![Resolution::Over; 4]), "{text}");
    assert_eq!((text.matches("is already over").count(), text.matches("CAUSE").count()), (4, 1), "{text}");
}

#[test]
fn a_removed_node_does_not_keep_a_later_failure_open() {
    let view = |number: u32, members: &str, left: &str, lost: &str| {
        format!(
            "0 [Note] WSREP: view(view_id(PRIM,11111111-aaaa,{number}) memb {{\n{members}}} joined {{\n}} left {{\n{left}}} partitioned {{\n{lost}}})"
        )
    };
    let id = |number: usize| format!("\t{}-aaaa,0\n", number.to_string().repeat(8));
    let stop = [
        "10:05:00 0 [Note] mariadbd: (initiated by: unknown): Normal shutdown",
        "10:05:00 0 [Note] mariadbd: Shutdown complete",
    ];
    let departure = format!("10:05:00 {}", view(4, &(id(1) + &id(2)), &id(3), ""));
    let crash = [
        departure.as_str(),
        "10:06:00 0 [ERROR] mariadbd got signal 11 ;",
        "10:06:10 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 0 as process 9",
        "10:06:12 0 [Note] WSREP: Shifting JOINED -> SYNCED (TO: 9)",
    ];
    let mut replay = replay_members([&[&departure], &crash, &stop]);
    replay.wait(10);
    assert_eq!((replay.page_count(), resolutions(&replay)), (1, vec![Resolution::Over]), "{}", replay.text());
}

#[test]
fn a_skipped_statement_in_one_log_does_not_page() {
    for query in ["ALTER TABLE t ADD note INT", "INSERT INTO t VALUES (1)"] {
        let error = format!("'Some error' on query. Default database: 'shop'. Query: '{query}', Error_code: 1060");
        let mut replay = replay_member(&[&format!("10:05:00 2 [Warning] WSREP: Ignoring error {error}")]);
        assert_eq!(replay.text(), "", "a warning waits");
        replay.wait(15);
        assert!(replay.text().contains("WARNING  #1") && replay.page_count() == 0, "{}", replay.text());
    }
}

const DISK_FULL: &str = "9 [Warning] mariadbd: Disk is full writing '/srv/binlog/bin.000004' (Errcode: 28 \"No space left on device\"). \
                Waiting for someone to free space... (Expect up to 60 secs delay for server to continue after freeing disk space)";

#[test]
fn a_full_disk_is_resolved_when_its_server_commits_again() {
    let snapshot = |uptime: u32, seqno: u32| {
        format!(
            "Variable_name\tValue\nUptime\t{uptime}\nwsrep_cluster_size\t3\nwsrep_cluster_status\tPrimary\n\
             wsrep_last_committed\t{seqno}\nwsrep_local_state_comment\tSynced\nwsrep_ready\tON\n"
        )
    };
    let mut replay = replay_member(&[&format!("10:05:00 {DISK_FULL}")]);
    replay.poll("node1", snapshot(300, 50) + &snapshot(305, 50));
    replay.wait(60);
    assert_eq!((replay.page_count(), resolutions(&replay)), (1, Vec::new()), "{}", replay.text());
    replay.poll("node1", snapshot(360, 50) + &snapshot(365, 90));
    replay.wait(60);
    assert_eq!((replay.page_count(), resolutions(&replay)), (1, vec![Resolution::Over]), "{}", replay.text());
}

#[test]
fn a_refused_login_of_this_program_is_no_incident() {
    let refusal = "Access denied for user 'root'@'localhost' (using password: NO)";
    let mut replay = replay_member(&[&format!("10:05:00 9 [Warning] {refusal}")]);
    replay.poll("node1", format!("ERROR 1045 (28000): {refusal}\n"));
    replay.wait(120);
    assert!(replay.events.iter().all(|(_, event)| event.as_incident().is_none()), "{}", replay.text());
}

#[test]
fn a_full_disk_is_closed_when_its_lines_stop_and_opens_again_with_the_next() {
    let mut replay = replay_member(&[&format!("10:05:00 {DISK_FULL}"), &format!("10:15:00 {DISK_FULL}")]);
    replay.wait(600);
    let text = replay.text();
    assert!(
        text.contains("Commits are blocked.") && text.contains("cannot be seen") && resolutions(&replay).is_empty(),
        "{text}"
    );
    replay.wait(600);
    assert_eq!((replay.page_count(), resolutions(&replay)), (1, vec![Resolution::Unobserved]), "{}", replay.text());
    replay.append(&[("node1", &format!("2026-11-24 11:00:00 {DISK_FULL}\n"))]);
    replay.wait(10);
    assert_eq!(replay.page_count(), 2, "{}", replay.text());
}

#[test]
fn flood_of_refused_connections_is_only_a_warning() {
    let line = "2026-11-24 10:00:00 0 [Warning] Aborted connection 0 to db: 'unconnected' user: 'unauthenticated' \
                host: 'connecting host' (Too many connections)\n";
    assert_eq!(repeatable_rules(&line.repeat(3)), Some(vec!["connections-exhausted"]));
}

const OLD_TABLE: &str = "0 [ERROR] Incorrect definition of table mysql.column_stats: expected column 'histogram' at \
                         position 10 to have type longblob, found type varbinary(255).";
const LOCK_WAIT: &str = "2 [Note] InnoDB: WSREP: BF lock wait long for trx:0x53e3e query: UPDATE visits SET n = 1";
const RECORD_LOCK: &str = "RECORD LOCKS space id 58 page no 306 n bits 320 index PRIMARY of table `shop`.`orders` \
                           trx id 205608508 lock_mode X locks rec but not gap waiting\n";

/// Returns a record with a date and a time before `message`.
fn record(message: &str) -> String {
    format!("2026-11-24 10:06:00 {message}\n")
}

fn deadlock_dump() -> String {
    let mut dump = record("9 [Note] InnoDB: Transactions deadlock detected, dumping detailed information.");
    for number in [1, 2] {
        dump += &record(&format!("9 [Note] InnoDB: \n*** ({number}) TRANSACTION:\n"));
        dump += "TRANSACTION 205608508, ACTIVE 0 sec starting index read\nmysql tables in use 1, locked 1\n";
        dump += "MariaDB thread id 9, OS thread handle 21, query id 85 10.1.0.8 app Updating\n";
        for heading in ["WAITING FOR THIS LOCK TO BE GRANTED", "CONFLICTING WITH"] {
            dump += &record(&format!("9 [Note] InnoDB: *** {heading}:\n"));
            dump += &format!("{RECORD_LOCK} 0: len 4; hex 809d08b6; asc     ;;\n\n");
        }
    }
    dump + &record("9 [Note] InnoDB: *** WE ROLL BACK TRANSACTION (1)\n")
}

/// Returns the sorted ids of the rules of the repeatable messages in `lines`.
fn repeatable_rules(lines: &str) -> Option<Vec<&'static str>> {
    let kinds = Session::new(scanner()).repeatable_messages(lines.as_bytes(), false)?.kinds;
    let id_of = |rule| scanner().table.rule(rule).expect("a rule").rule.id.as_str();
    let mut ids = Vec::from_iter(kinds.iter().map(|kind| id_of(kind.rule)));
    ids.sort_unstable();
    Some(ids)
}

#[test]
fn known_errors_lock_waits_and_deadlock_dumps_are_repeatable() {
    for (lines, rules) in [
        (record(OLD_TABLE), vec!["system-table-structure-old"]),
        (record(LOCK_WAIT), vec!["applier-hangs-on-lock", "bf-lock-wait-long"]),
        (deadlock_dump(), vec!["conflict-on-indexed-row", "innodb-deadlock-printed"]),
    ] {
        assert_eq!(repeatable_rules(&lines), Some(rules), "{lines}");
    }
}

#[test]
fn views_state_changes_crashes_and_unknown_errors_are_not_repeatable() {
    for message in [
        "0 [Note] WSREP: view(view_id(PRIM,11111111-aaaa,4) memb {\n\t11111111-aaaa,0\n} joined {\n} left {\n} partitioned {\n})",
        "0 [Note] WSREP: Shifting SYNCED -> OPEN (TO: 7)",
        "0 [ERROR] mysqld got signal 11 ;",
        "9 [Note] InnoDB: A note\nInnoDB: Assertion failure in file ./storage/innobase/lock/lock0lock.cc line 655",
        "0 [ERROR] A message that no rule knows",
        &format!("{OLD_TABLE} Aborting"),
        &format!("{OLD_TABLE}\n\tand its second line"),
    ] {
        assert_eq!(repeatable_rules(&(deadlock_dump() + &record(message))), None, "{message}");
    }
}

#[test]
fn only_a_note_of_innodb_may_be_continued_by_the_next_lines() {
    let session = Session::new(scanner());
    for (message, may_continue) in [
        ("9 [Note] InnoDB: *** CONFLICTING WITH:", true),
        ("0 [Note] WSREP: A message that no rule knows", false),
        ("9 [Warning] InnoDB: A message that no rule knows", false),
    ] {
        let first = session.repeatable_messages(record(message).as_bytes(), false).expect("harmless");
        let rest = session.repeatable_messages(RECORD_LOCK.as_bytes(), first.ends_in_innodb_note);
        assert_eq!(rest.is_some(), may_continue, "{message}");
    }
}

#[test]
fn message_that_names_another_node_is_of_another_kind() {
    let kinds = |host: &str| {
        let line = record(&format!("0 [Warning] gethostname failed, using '{host}' as hostname"));
        Session::new(scanner()).repeatable_messages(line.as_bytes(), false).expect("a warning").kinds
    };
    assert_eq!(kinds("db2"), kinds("db2"));
    assert_ne!(kinds("db2"), kinds("db3"));
}

#[test]
fn error_is_deferred_only_on_the_node_for_which_it_is_reported_and_until_it_is_closed() {
    let line = record(OLD_TABLE);
    let mut replay = Replay::of(scanner(), &[("node1", &member_log(1, &[])), ("node2", &member_log(2, &[]))]);
    assert!(!replay.can_defer("node1", &line));

    replay.append(&[("node1", &line)]);
    assert!(!replay.can_defer("node1", &line), "{}", replay.text());

    replay.wait(10);
    assert!(replay.can_defer("node1", &line) && !replay.can_defer("node2", &line), "{}", replay.text());

    replay.wait(700);
    assert!(!replay.can_defer("node1", &line), "{}", replay.text());
}

#[test]
fn lock_wait_is_deferred_only_after_it_has_reached_the_threshold_of_the_error() {
    let line_at = |time: &str| format!("2026-11-24 {time} {LOCK_WAIT}\n");
    let mut replay = replay_member(&[]);
    for (time, is_deferred) in [("10:05:00", false), ("10:05:20", false), ("10:05:40", true)] {
        replay.append(&[("node1", &line_at(time))]);
        replay.wait(10);
        assert_eq!(replay.can_defer("node1", &line_at(time)), is_deferred, "{time}: {}", replay.text());
    }
}

#[test]
fn deadlock_dump_is_deferred_unless_appliers_have_collided() {
    let mut replay = replay_member(&[]);
    replay.append(&[("node1", &deadlock_dump())]);
    assert!(replay.can_defer("node1", &deadlock_dump()), "{}", replay.text());

    replay.append(&[("node1", "2026-11-24 10:07:00 2 [Note] InnoDB: BF-BF X lock conflict,mode: 1027 supremum: 0\n")]);
    assert!(!replay.can_defer("node1", &deadlock_dump()), "{}", replay.text());
}

#[test]
fn nothing_is_deferred_while_a_followed_node_is_joining() {
    let mut replay = replay_member(&["10:05:00 0 [Note] WSREP: Shifting PRIMARY -> JOINER (TO: 7)"]);
    assert!(!replay.can_defer("node1", &deadlock_dump()), "{}", replay.text());
}

#[test]
fn reported_warning_is_not_deferred_if_another_rule_counts_its_lines() {
    let message = "0 [Warning] WSREP: checksum failed, hdr: len=5 has_crc32=0 has_crc32c=1 crc32=7";
    let mut replay = replay_member(&[&format!("10:05:00 {message}")]);
    replay.wait(10);
    assert_eq!(repeatable_rules(&record(message)), Some(vec!["foreign-traffic-on-group-port"]));
    assert_eq!(replay.tracker.open_incidents().len(), 1, "{}", replay.text());
    assert!(!replay.can_defer("node1", &record(message)));
}

#[test]
fn only_lines_that_no_incident_depends_on_are_harmless() {
    let session = Session::new(scanner());
    let is_ignored =
        |line: &str| session.repeatable_messages(line.as_bytes(), false).is_some_and(|found| found.kinds.is_empty());
    let aborted = "[Warning] Aborted connection 9 to db: 'unconnected' user: 'unauthenticated' host: 'lb1'";
    for (message, is_harmless) in [
        (&*format!("{aborted} (Got an error reading communication packets)"), true),
        (&format!("{aborted} (This connection closed normally without authentication)"), true),
        ("[Warning] Access denied for user 'app'@'10.0.0.9' (using password: YES)", true),
        ("[Note] A message that no rule knows", true),
        (&format!("{aborted} (Out of memory.)"), false),
        ("[ERROR] A message that no rule knows", false),
        ("[Note] WSREP: Shifting SYNCED -> OPEN (TO: 7)", false),
        ("[Note] A record\n\tand its second line", true),
        ("[Warning] A record\n\tand its second line", false),
    ] {
        let line = format!("2026-11-24 10:00:00 9 {message}\n");
        assert_eq!(is_ignored(&line), is_harmless, "{message}");
        if !message.contains('\n') {
            let entry = format!("2026-11-24T10:00:00.000001+01:00 db1 mariadbd[7]: {line}");
            assert_eq!(is_ignored(&entry), is_harmless, "{entry}");
        }
    }
}

/// What the journal has when `galera_recovery` fails (MariaDB 11.8.9 on Debian 13). The error log gets no line.
const FAILED_RECOVERY: [&str; 8] = [
    "systemd[1]: Starting mariadb.service - MariaDB 11.8.9 database server...",
    "mariadbd[7706]: WSREP: Failed to start mysqld for wsrep recovery: '2026-11-24 10:06:00 0 [Warning] Could not increase \
     number of max_open_files to more than 20000 (request: 32184)",
    "mariadbd[7706]: 2026-11-24 10:06:00 0 [Note] Starting MariaDB 11.8.9-MariaDB-0+deb13u1 from Debian-log source revision \
     bf9193a939f515e95dd8def1a5468088c91cede6 server_uid Xm05BJyuVD1wmklHPIS as process 7700",
    "mariadbd[7706]: 2026-11-24 10:06:00 0 [ERROR] InnoDB: redo log file './ib_logfile0' exists. Creating system tablespace \
     with existing redo log file is not recommended. Please delete redo log file before creating new system tablespace.",
    "mariadbd[7706]: 2026-11-24 10:06:00 0 [ERROR] Unknown/unsupported storage engine: InnoDB",
    "mariadbd[7706]: 2026-11-24 10:06:00 0 [ERROR] Aborting'",
    "systemd[1]: mariadb.service: Main process exited, code=exited, status=1/FAILURE",
    "systemd[1]: mariadb.service: Failed with result 'exit-code'.",
];

#[test]
fn the_error_log_and_the_journal_are_one_log_without_duplicates() {
    let entry = |time: &str, text: &str| format!("2026-11-24T{time}.000001+01:00 node1 {text}\n");
    let shutdown = "2026-11-24 10:05:00 0 [Note] /usr/sbin/mariadbd (initiated by: unknown): Normal shutdown\n\
                    2026-11-24 10:05:00 0 [Note] /usr/sbin/mariadbd: Shutdown complete\n";
    let copy: String = shutdown.lines().map(|line| entry("10:05:00", &format!("mariadbd[7]: {line}"))).collect();
    for flushes_each_line in [false, true] {
        let mut session = Session::new(scanner());
        let mut merger = LiveMerger::new(&mut session, "localhost");
        merger.push_error_log(&mut session, "error.log", Some(1), (synced_member_log(1) + shutdown).as_bytes());
        for text in [copy.clone()].into_iter().chain(FAILED_RECOVERY.map(|line| entry("10:06:00", line))) {
            if flushes_each_line {
                merger.flush(&mut session);
            }
            merger.push_journal(text.as_bytes());
        }
        merger.flush(&mut session);
        let inputs = session.snapshot();
        let analysis = inputs.follow_analysis(&scanner().table, NaiveDateTime::MAX);
        let [incident] = &analysis.incidents[..] else { panic!("{:#?}", analysis.incidents) };
        assert_eq!((incident.status.effect, &*incident.details.evidence[0].input), (Impact::NodeOut, JOURNAL));
        assert!(incident.details.evidence[0].text.contains("Creating system tablespace"), "{incident:#?}");
        let lines =
            inputs.logs[0].recent.lines().filter(|(.., text)| text.trim_ascii_end().ends_with(b"Shutdown complete"));
        assert_eq!((inputs.logs.len(), lines.count()), (1, 1));
    }
}

/// The journals were recorded by `live::recovery::follow`, and begin with the last start before the fault.
#[test]
fn real_repairs_read_as_progress() {
    // A server that has died silently is missing until the given time.
    for (scenario, node, death) in [
        ("power-cut", "db1", Some("2027-01-04T21:58:41")),
        ("refused-bootstrap", "db3", None),
        ("redo-log-deleted", "db3", None),
    ] {
        let journal = read_journal(scenario, node);
        let (before, after) =
            journal.split_at(death.map_or(journal.len(), |time| journal.find(time).expect("a line of that time")));

        let mut replay = Replay::of(scanner(), &[(node, before)]);
        if death.is_some() {
            replay.set_exited_nodes(vec![node.to_owned()]);
            replay.wait((time_of(after).expect("a time") - replay.now).num_seconds());
            replay.set_exited_nodes(Vec::new());
        }
        replay.append(&[(node, after)]);
        replay.wait(10);
        assert_eq!((replay.page_count(), replay.tracker.open_incidents().len()), (1, 0), "{}", replay.text());
        assert_snapshot(&format!("follow_{scenario}"), &replay.text());
    }
}

#[test]
fn a_long_start_and_a_long_transfer_get_one_line_each() {
    let mut replay = replay_member(&[
        SHUTDOWN,
        "10:05:07 0 [Note] mariadbd: Shutdown complete",
        "10:06:00 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 0 as process 9",
        "10:06:00 0 [Note] WSREP: gcomm: connecting to group 'shop', peer 'node2:,node3:'",
        "10:07:30 0 [Note] WSREP: Shifting OPEN -> PRIMARY (TO: 9)",
        "10:07:30 0 [Note] WSREP: Member 0.0 (node1) requested state transfer from '*any*'. Selected 1.0 (node2)(SYNCED) as donor.",
        "10:07:30 0 [Note] WSREP: Shifting PRIMARY -> JOINER (TO: 9)",
    ]);
    replay.wait(200);
    let text = replay.text();
    let waits = Vec::from_iter(text.lines().filter(|line| line.contains("WAITING")));
    let expected = [
        "10:07:00  WAITING  node1 has been joining since 10:06:00. The followed logs do not show what it waits for.",
        "10:08:30  WAITING  The state transfer from node2 to node1 has been running since 10:07:30.",
    ];
    assert_eq!((waits, replay.page_count()), (expected.into(), 0), "{text}");
}
