//! Tests the cluster history in the JSON document (its `history` field): server runs, views, quorum losses, state
//! transfers and inconsistency votes. Also tests incidents and requests for missing logs.

use serde_json::{Value, json};

use crate::support::{Sandbox, analyze, analyze_logs};

/// Returns the array `name` of the document's history, such as `transfers` or `views`.
fn history_list<'a>(document: &'a Value, name: &str) -> &'a Vec<Value> {
    document["history"][name].as_array().expect("an array")
}

/// Returns the string value of `field` in each entry, or `-` where there is none.
fn field_values<'a>(list: &'a [Value], field: &str) -> Vec<&'a str> {
    list.iter().map(|entry| entry[field].as_str().unwrap_or("-")).collect()
}

/// Builds an error log from pairs of second and message, all within the minute 08:10.
fn build_log(lines: &[(u32, &str)]) -> String {
    lines.iter().map(|(second, line)| format!("2026-11-24  8:10:{second:02} 0 {line}\n")).collect()
}

const CLUSTER_UUID: &str = "ab4561a0-e7d9-11f1-b1f2-4f1a549f113b";

#[test]
fn donor_and_joiner_logs_merge_into_one_transfer() {
    let document = analyze(&["samples/gcache-too-small"]);
    let transfers = history_list(&document, "transfers");
    assert_eq!(field_values(transfers, "joiner"), ["node2", "node3", "node3"]);
    assert_eq!(field_values(transfers, "donor"), ["node1", "node1", "node1"]);
    assert_eq!(field_values(transfers, "kind"), ["SST", "SST", "SST"]);
    assert_eq!(field_values(transfers, "method"), ["rsync", "rsync", "rsync"]);
    assert_eq!(field_values(transfers, "outcome"), ["complete", "complete", "complete"]);
    assert!(transfers[2]["why"].as_str().is_some_and(|why| why.contains("gcache no longer has write-set 21")));
    let confirmed: Vec<&str> = field_values(transfers[2]["confirmed_by"].as_array().expect("an array"), "node");
    assert_eq!(confirmed, ["node1", "node2", "node3"]);
    let nodes = field_values(transfers[2]["steps"].as_array().expect("an array"), "node");
    assert!(nodes.contains(&"node1") && nodes.contains(&"node3"), "{nodes:?}");
}

#[test]
fn failed_transfer_cites_the_first_error() {
    let document = analyze(&["samples/sst-tls-donor-expired-cert"]);
    let failed: Vec<&Value> =
        history_list(&document, "transfers").iter().filter(|transfer| transfer["outcome"] == "failed").collect();
    let first = &failed.first().expect("a failed transfer")["first_failure"];
    assert!(first["text"].as_str().is_some_and(|text| text.contains("ERROR")), "{first}");
    assert!(first["input"].as_str().is_some_and(|input| input.starts_with("samples/")), "{first}");
    let requested_logs = failed[0]["ask_for"].as_array().expect("an array");
    assert!(
        requested_logs.iter().any(|log| log.as_str().is_some_and(|log| log.starts_with("mariabackup."))),
        "{requested_logs:?}"
    );
}

#[test]
fn concurrent_transfers_keep_their_own_donors() {
    let request = |joiner: u32, donor: u32| {
        format!(
            "[Note] WSREP: Member {joiner}.0 (db{joiner}) requested state transfer from '*any*'. Selected {donor}.0 (db{donor})(SYNCED) as donor."
        )
    };
    let requests = [(1, request(3, 1)), (1, request(4, 2))];
    let ends = [
        (8, "[Note] WSREP: 2.0 (db2): State transfer to 4.0 (db4) complete.".to_owned()),
        (9, "[Warning] WSREP: 1.0 (db1): State transfer to 3.0 (db3) failed: Broken pipe".to_owned()),
        (9, "[Note] WSREP: 4.0 (db4): State transfer from 2.0 (db2) complete.".to_owned()),
    ];
    let lines: Vec<(u32, &str)> = requests.iter().chain(&ends).map(|(second, line)| (*second, line.as_str())).collect();
    let document = analyze_logs(&[("db1", build_log(&lines)), ("db2", build_log(&lines))]);
    let summaries: Vec<Value> = history_list(&document, "transfers")
        .iter()
        .map(|transfer| json!([transfer["joiner"], transfer["donor"], transfer["outcome"], transfer["seconds"]]))
        .collect();
    assert_eq!(summaries, [json!(["db3", "db1", "failed", 8]), json!(["db4", "db2", "complete", 8])]);
    let code = history_list(&document, "transfers")[0]["exit_code"].as_str().expect("a text");
    assert!(code.starts_with("32 from the donor's SST script"), "{code}");
}

#[test]
fn repeated_requests_without_a_donor_are_reported_once() {
    let transfer_required = format!(
        "[Note] WSREP: State transfer required: \n\tGroup state: {CLUSTER_UUID}:20\n\tLocal state: 00000000-0000-0000-0000-000000000000:-1"
    );
    let no_donor = "[Warning] WSREP: Member 1.0 (db2) requested state transfer from '*any*', but it is impossible to select State Transfer donor: Resource temporarily unavailable";
    let donor_selected =
        "[Note] WSREP: Member 1.0 (db2) requested state transfer from '*any*'. Selected 0.0 (db1)(SYNCED) as donor.";
    let document = analyze_logs(&[(
        "db2",
        build_log(&[(1, &transfer_required), (2, no_donor), (3, no_donor), (4, no_donor), (5, donor_selected)]),
    )]);
    let transfers = history_list(&document, "transfers");
    assert_eq!(field_values(transfers, "outcome"), ["no donor", "unknown"]);
    assert!(field_values(transfers, "why").iter().all(|why| why.starts_with("the joiner has no valid state")));
}

#[test]
fn vote_lists_failed_succeeded_and_expelled_nodes() {
    let document = analyze(&["samples/incons-two-node"]);
    let votes = history_list(&document, "votes");
    assert_eq!(votes.len(), 1);
    let vote = &votes[0];
    assert_eq!(vote["seqno"], 20);
    assert_eq!(vote["table"], "shop.stock");
    assert_eq!(vote["failed"], json!(["node2"]));
    assert_eq!(vote["succeeded"], json!(["node1"]));
    assert_eq!(vote["winner"], "success");
    assert_eq!(vote["expelled"], json!(["node2"]));
    // One against one does not show whose data is right.
    assert_eq!(vote["majority_may_be_wrong"], true);
    assert!(vote["write_set_file"].as_str().is_some_and(|file| file.contains("GRA_*_20")));
}

#[test]
fn majority_that_votes_for_an_error_is_flagged() {
    let vote_line = |name: &str, step: &str, hash: &str| {
        format!(
            "[Note] WSREP: Member 0({name}) {step} vote on {CLUSTER_UUID}:7,{hash}:  Can't find record in 'a', Error_code: 1032;"
        )
    };
    let votes = [
        (1, vote_line("db2", "initiates", "9fd7a4111189019b")),
        (1, vote_line("db3", "responds to", "9fd7a4111189019b")),
        (1, format!("[Note] WSREP: Member 0(db1) responds to vote on {CLUSTER_UUID}:7,0000000000000000: Success")),
        (
            1,
            format!(
                "[Note] WSREP: Votes over {CLUSTER_UUID}:7:\n   0000000000000000:   1/3\n   9fd7a4111189019b:   2/3\nWinner: 9fd7a4111189019b"
            ),
        ),
        (1, format!("[ERROR] WSREP: Inconsistency detected: Inconsistent by consensus on {CLUSTER_UUID}:7")),
    ];
    let lines: Vec<(u32, &str)> = votes.iter().map(|(second, line)| (*second, line.as_str())).collect();
    let document = analyze_logs(&[("db1", build_log(&lines))]);
    let vote = &history_list(&document, "votes")[0];
    assert_eq!((&vote["winner"], &vote["majority_may_be_wrong"]), (&json!("error"), &json!(true)));
    assert_eq!(vote["failed"], json!(["db2", "db3"]));
    assert_eq!(vote["expelled"], json!(["db1"]));
}

const START: &str = "[Note] Starting MariaDB 10.11.19-MariaDB source revision 9d3c as process 377";

#[test]
fn donor_line_ends_the_transfer_if_the_joiner_has_left() {
    let request =
        "[Note] WSREP: Member 1.0 (garb) requested state transfer from 'db1'. Selected 0.0 (db1)(SYNCED) as donor.";
    let completion = "[Note] WSREP: 0.0 (db1): State transfer to -1.-1 (left the group) complete.";
    let document = analyze_logs(&[("db1", build_log(&[(1, request), (42, completion)]))]);
    let transfer = &history_list(&document, "transfers")[0];
    assert_eq!((&transfer["outcome"], &transfer["seconds"]), (&json!("joiner left"), &json!(41)));
}

#[test]
fn each_server_run_records_how_it_ended() {
    let runs = build_log(&[
        (1, START),
        (2, "[Note] WSREP: Synchronized with group, ready for connections"),
        (3, "[Note] /usr/sbin/mariadbd (initiated by: root[root] @ localhost []): Normal shutdown"),
        (4, "[Note] /usr/sbin/mariadbd: Shutdown complete"),
        (5, START),
        (6, "[ERROR] WSREP: wsrep_load(): dlopen(): /x.so: cannot open shared object file: No such file or directory"),
        (7, "[ERROR] Aborting"),
        (8, START),
        (9, "[Note] WSREP: Synchronized with group, ready for connections"),
        (10, START),
        (11, "[ERROR] mysqld got signal 11 ;\nQuery (0x7f2a3c010c38): UPDATE t SET a = 1"),
    ]);
    let document = analyze_logs(&[("db1", runs)]);
    let node = &history_list(&document, "nodes")[0];
    let lifetimes = node["lifetimes"].as_array().expect("an array");
    assert_eq!(field_values(lifetimes, "ending"), ["shutdown", "abort", "killed", "crash"]);
    assert_eq!(lifetimes[0]["detail"], "requested by root[root] @ localhost []");
    assert_eq!(lifetimes[0]["synced"]["line"], 2);
    assert!(lifetimes[1]["first_error"]["text"].as_str().is_some_and(|text| text.contains("dlopen")));
    assert_eq!(lifetimes[3]["detail"], "signal 11, while running: UPDATE t SET a = 1");
    assert_eq!(node["failed_starts"], 1);
}

#[test]
fn restart_loop_counts_failed_starts() {
    let failed_start = |second: u32| [(second, START), (second, "[ERROR] Aborting")];
    let lines: Vec<(u32, &str)> = (0..6).flat_map(failed_start).collect();
    let sandbox = Sandbox::new();
    let document = sandbox.analyze(&[sandbox.write("db1.log", build_log(&lines))]);
    assert_eq!(history_list(&document, "nodes")[0]["failed_starts"], 6);
    let text = sandbox.run(&["db1.log"]).text();
    assert!(text.contains("db1 failed to start (6 times)"), "{text}");
}

/// Formats a view with the status `PRIM` or `NON_PRIM`. `lost` lists the partitioned nodes.
fn view(status: &str, number: u32, members: &[&str], lost: &[&str]) -> String {
    let rows = |ids: &[&str]| ids.iter().map(|id| format!("\t{id},0\n")).collect::<String>();
    format!(
        "[Note] WSREP: view(view_id({status},{},{number}) memb {{\n{}}} joined {{\n}} left {{\n}} partitioned {{\n{}}})",
        members[0],
        rows(members),
        rows(lost)
    )
}

#[test]
fn quorum_loss_has_its_time_and_reason() {
    let ids = ["aaaaaaaa-1111", "bbbbbbbb-2222", "cccccccc-3333"];
    let full_view = view("PRIM", 3, &ids, &[]);
    let minority_view = view("NON_PRIM", 3, &ids[..1], &ids[1..]);
    let majority_view = view("PRIM", 4, &ids[1..], &ids[..1]);
    let (minority_log, majority_log) =
        (build_log(&[(1, &full_view), (9, &minority_view)]), build_log(&[(1, &full_view), (10, &majority_view)]));
    let document = analyze_logs(&[("db1", minority_log), ("db2", majority_log)]);
    let losses = history_list(&document, "quorum_losses");
    assert_eq!(losses.len(), 1);
    assert_eq!(losses[0]["at"], "2026-11-24T08:10:09");
    let arithmetic = format!(
        "{} was 1 of 3 members, too few for quorum. \
         {} and {} stayed Primary",
        ids[0], ids[1], ids[2]
    );
    assert_eq!(losses[0]["reason"], format!("{arithmetic}."));
    let views = history_list(&document, "views");
    assert_eq!(field_values(views, "id"), ["aaaaaaaa-1111,3", "aaaaaaaa-1111,3", "bbbbbbbb-2222,4"]);
    assert_eq!(field_values(views[0]["confirmed_by"].as_array().expect("an array"), "node"), ["db1", "db2"]);
}

#[test]
fn graceful_leave_is_not_a_quorum_loss() {
    let ids = ["aaaaaaaa-1111", "bbbbbbbb-2222"];
    let leaving_log = build_log(&[
        (1, &view("PRIM", 3, &ids, &[])),
        (9, &view("NON_PRIM", 3, &ids[..1], &ids[1..])),
        (9, "[Note] WSREP: view((empty))"),
    ]);
    let document = analyze_logs(&[("db1", leaving_log)]);
    assert!(history_list(&document, "quorum_losses").is_empty());
    assert_eq!(history_list(&document, "views").len(), 1);
}

#[test]
fn incident_lasts_until_the_node_is_back() {
    let failed_start = |day: u32| {
        format!(
            "2026-11-{day:02}  8:10:01 0 {START}\n\
             2026-11-{day:02}  8:10:02 0 [ERROR] WSREP: wsrep_load(): dlopen(): /x.so: cannot open shared object file: No such file or directory\n\
             2026-11-{day:02}  8:10:03 0 [ERROR] Aborting\n"
        )
    };
    let sandbox = Sandbox::new();
    let document = sandbox.analyze(&[sandbox.write("db1.log", format!("{}{}", failed_start(3), failed_start(21)))]);
    assert_eq!(field_values(document["incidents"].as_array().expect("an array"), "from"), ["2026-11-03T08:10:01"]);

    let recovery = format!(
        "2026-11-04  8:10:01 0 {START}\n\
         2026-11-04  8:10:05 0 [Note] WSREP: Shifting JOINED -> SYNCED (TO: 15)\n\
         2026-11-21  8:10:00 0 [Note] mariadbd (initiated by: unknown): Normal shutdown\n\
         2026-11-21  8:10:00 0 [Note] mariadbd: Shutdown complete\n"
    );
    let document =
        sandbox.analyze(&[sandbox.write("db1.log", format!("{}{recovery}{}", failed_start(3), failed_start(21)))]);
    let incidents = document["incidents"].as_array().expect("an array");
    assert_eq!(field_values(incidents, "from"), ["2026-11-03T08:10:01", "2026-11-21T08:10:00"]);
    assert!(incidents[0]["root"] == 2 && incidents[1]["root"] == 1, "each incident has a diagnosis of its own");
    assert!(sandbox.run(&["db1.log"]).text().contains("2 incidents"));
}

#[test]
fn cause_logged_by_several_nodes_is_one_incident() {
    let document = analyze(&["samples/addr-cluster-name-mismatch"]);
    assert_eq!(document["incidents"].as_array().map(Vec::len), Some(1));
}

#[test]
fn history_does_not_depend_on_argument_order() {
    let run = |order: [u32; 3]| {
        let paths: Vec<String> = order.iter().map(|node| format!("samples/gcache-too-small/node{node}.log")).collect();
        let mut arguments = vec!["--format", "json"];
        arguments.extend(paths.iter().map(String::as_str));
        Sandbox::new().run_at_root(&arguments).stdout
    };
    assert_eq!(run([1, 2, 3]), run([3, 1, 2]));
}

/// Returns the description of each piece of evidence that the document asks the user for.
fn missing_evidence(document: &Value) -> Vec<&str> {
    field_values(document["missing_evidence"].as_array().expect("an array"), "what")
}

#[test]
fn missing_rotated_file_is_requested() {
    let sandbox = Sandbox::new();
    let synced_line = |minute: u32| {
        format!("2026-11-24  8:{minute:02}:00 0 [Note] WSREP: Synchronized with group, ready for connections\n")
    };
    sandbox.write("db1.log.3", synced_line(1));
    sandbox.write("db1.log.1", synced_line(2));
    sandbox.write("db1.log", synced_line(3));
    let output = sandbox.run(&["--format", "json", "db1.log.3", "db1.log.1", "db1.log"]);
    let document: Value = serde_json::from_slice(&output.stdout).expect("a JSON document");
    assert_eq!(missing_evidence(&document), ["the rotated log of db1 (number 2)"]);
}

#[test]
fn earlier_log_is_requested_if_it_begins_after_the_fault() {
    let failing = build_log(&[
        (1, START),
        (2, "[ERROR] WSREP: wsrep_load(): dlopen(): /x.so: cannot open shared object file: No such file or directory"),
        (3, "[ERROR] Aborting"),
    ]);
    let late = build_log(&[(40, "[Note] WSREP: Synchronized with group, ready for connections")]);
    let document = analyze_logs(&[("db1", failing), ("db2", late)]);
    assert_eq!(missing_evidence(&document), ["the log of db2 before 2026-11-24 08:10:40"]);
}

#[test]
fn later_log_is_requested_if_it_ends_before_its_peers() {
    let synced = (2, "[Note] WSREP: Synchronized with group, ready for connections");
    let longer_log = build_log(&[
        (40, START),
        (50, "[ERROR] WSREP: wsrep_load(): dlopen(): /x.so: cannot open shared object file: No such file or directory"),
        (51, "[ERROR] Aborting"),
    ]);
    let document = analyze_logs(&[("db1", build_log(&[(1, START), synced])), ("db2", longer_log)]);
    assert!(
        missing_evidence(&document)
            .iter()
            .any(|request| request.starts_with("the log of db1 after 2026-11-24 08:10:02"))
    );
    assert_eq!(history_list(&document, "nodes")[0]["lifetimes"][0]["ending"], "silent");
}

#[test]
fn missing_peer_log_lowers_confidence() {
    let run = |nodes: &[u32]| -> Value {
        let paths: Vec<String> = nodes.iter().map(|node| format!("samples/tls-untrusted-ca/node{node}.log")).collect();
        let mut arguments = vec!["--format", "json"];
        arguments.extend(paths.iter().map(String::as_str));
        serde_json::from_slice(&Sandbox::new().run_at_root(&arguments).stdout).expect("a JSON document")
    };
    let (complete, partial) = (run(&[1, 2, 3]), run(&[1, 3]));
    let confidence = |document: &Value| document["diagnoses"][0]["confidence"].as_f64().expect("a number");
    assert!(missing_evidence(&partial).iter().any(|request| request.starts_with("the error log of node2")));
    assert!(confidence(&partial) < confidence(&complete), "{} {}", confidence(&partial), confidence(&complete));
}
