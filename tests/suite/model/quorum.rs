//! Tests the explanations of lost quorum, waiting nodes, arbitrators, tied votes, time zones and the layout of a cluster.
//!
//! Its incidents have the logs of real clusters with five members, two sites or an arbitrator.

use serde_json::Value;

use crate::support::incidents::incident;
use crate::support::{Sandbox, analyze, analyze_logs, assert_phrases};

fn remedies(document: &Value) -> String {
    let diagnoses = document["diagnoses"].as_array().expect("an array");
    diagnoses.iter().map(|diagnosis| diagnosis["remedy"].to_string()).collect()
}

fn last_loss(document: &Value) -> &Value {
    document["history"]["quorum_losses"].as_array().and_then(|losses| losses.last()).expect("a loss")
}

#[test]
fn weight_of_a_killed_node_explains_the_loss_of_quorum() {
    assert_eq!(last_loss(&analyze(&[incident("heavy-node-killed")]))["kind"], "decisive-weight");
}

#[test]
fn cluster_is_down_while_it_waits_for_the_arbitrator_or_has_only_the_arbitrator() {
    for case in ["recovery-waits-for-the-arbitrator", "only-the-arbitrator-is-left"] {
        let outage = &analyze(&[incident(case)])["cluster_outage"];
        assert!(outage.is_object() && outage["to"].is_null(), "{case}: {outage}");
    }
}

#[test]
fn death_does_not_explain_an_earlier_partition() {
    let document = analyze(&[incident("node-killed-after-another-was-isolated")]);
    let cause = document["diagnoses"][0]["cause"].as_str().expect("a text");
    let losses = document["history"]["quorum_losses"].as_array().expect("a list");
    let mut reasons = losses.iter().map(|loss| loss["reason"].as_str().expect("a text"));
    assert!(!losses.is_empty() && !reasons.any(|reason| cause.contains(reason)), "{cause}");
}

#[test]
fn split_brain_of_running_servers_begins_with_the_partition() {
    let document = analyze(&[incident("split-brain-repaired-by-an-sst")]);
    let diagnoses = document["diagnoses"].as_array().expect("an array");
    let split = diagnoses.iter().find(|diagnosis| diagnosis["rule"] == "two-primary-components");
    assert_eq!(split.expect("a split brain")["first_seen"], "2026-12-26T19:53:26");
}

#[test]
fn primary_quorum_result_after_recovery_shows_a_member() {
    let result = "Quorum results:\n\tversion    = 6,\n\tcomponent  = PRIMARY,\n\tconf_id    = CONF,\n\tmembers    = 2/2 \
                  (joined/total),\n\tact_id     = 182,\n\tlast_appl. = -1,\n\tprotocols  = 5/11/4 (gcs/repl/appl),\n\t\
                  vote policy= 0,\n\tgroup UUID = dbd5b705-015d-11f2-a065-2f345006c8ae";
    let now = |conf_id| analyze_logs(&[("db1", line(1, &result.replace("CONF", conf_id)))])["now"][0]["state"].clone();
    assert!(now("-1").is_string() && now("-1") == now("4"), "{}", now("-1"));
}

#[test]
fn all_zero_state_uuid_in_a_snapshot_puts_data_at_risk() {
    let sandbox = Sandbox::new();
    let status = "wsrep_cluster_size\t3\nwsrep_cluster_state_uuid\t00000000-0000-0000-0000-000000000000\n\
                  wsrep_cluster_status\tPrimary\nwsrep_local_state_comment\tSynced\nwsrep_ready\tON\n";
    let path = sandbox.write("db1.status", status).display().to_string();
    let document = sandbox.run(&["analyze", "--format=json", &path]).json();
    let first = &document["diagnoses"][0];
    assert_eq!(
        [&document["verdict"], &first["rule"], &first["effect"]],
        ["failure", "status-cluster-without-history", "data-at-risk"]
    );
}

/// Returns the short ID of the node with this number.
fn id(node: u32) -> String {
    format!("{node}{node}{node}{node}{node}{node}{node}{node}-aaaa")
}

fn line(second: u32, message: &str) -> String {
    format!("2026-11-24  8:10:{second:02} 0 [Note] WSREP: {message}\n")
}

/// Formats a view and, if it is primary, the state exchange that names its members. Nodes 1 and 2 are in segment 1, and
/// the others in segment 2.
fn view(second: u32, (status, sequence): (&str, u32), members: &[u32], left: &[u32], partitioned: &[u32]) -> String {
    let rows = |nodes: &[u32]| -> String {
        nodes.iter().map(|&node| format!("\t{},{}\n", id(node), if node <= 2 { 1 } else { 2 })).collect()
    };
    let lists = format!(
        "memb {{\n{}}} joined {{\n}} left {{\n{}}} partitioned {{\n{}}}",
        rows(members),
        rows(left),
        rows(partitioned)
    );
    let mut text = line(second, &format!("view(view_id({status},{},{sequence}) {lists})", id(members[0])));
    for (index, node) in members.iter().enumerate().filter(|_| status == "PRIM") {
        let exchange = format!("0000000{sequence}-0000-1111-2222-333333333333 from {index} (db{node})");
        text += &line(second, &format!("STATE EXCHANGE: got state msg: {exchange}"));
    }
    text
}

fn suspect(second: u32, node: u32) -> String {
    line(second, &format!("evs::proto({0}, GATHER, view_id(REG,{0},3)) suspecting node: {1}", id(1), id(node)))
}

/// Analyzes the log of db1, in which `events` follow a primary view of `size` members.
fn after_view_of(size: u32, events: &[String]) -> Value {
    let members: Vec<u32> = (1..=size).collect();
    analyze_logs(&[("db1", view(1, ("PRIM", 3), &members, &[], &[]) + &events.concat())])
}

fn assert_loss(document: &Value, kind: &str, phrase: &str) {
    let loss = last_loss(document);
    assert_eq!(loss["kind"], kind, "{loss}");
    assert_phrases(loss["reason"].as_str().expect("a text"), &[phrase], &[]);
    assert_phrases(&document["diagnoses"].to_string(), &[phrase], &[]);
}

#[test]
fn losses_are_successive_only_if_they_are_apart() {
    let lost = view(30, ("NON_PRIM", 3), &[1, 2], &[], &[3, 4, 5]);
    let together = after_view_of(5, &[suspect(15, 4), suspect(15, 5), suspect(16, 3), lost.clone()]);
    assert_loss(&together, "minority", "were 2 of 5 members");
    let apart = after_view_of(5, &[suspect(15, 4), suspect(15, 5), suspect(25, 3), lost]);
    assert_loss(&apart, "successive-losses", "db3 was lost before a view without db4 and db5");
}

#[test]
fn equal_sites_are_named_under_prevention() {
    let document = after_view_of(4, &[view(9, ("NON_PRIM", 3), &[1, 2], &[], &[3, 4])]);
    assert_loss(&document, "even-split", "were 2 of 4 members, but quorum requires more than half");
    assert_phrases(&remedies(&document), &["If segments 1 and 2 have the same weight"], &[]);
}

#[test]
fn graceful_leave_lowers_the_total() {
    let document = after_view_of(5, &[view(9, ("NON_PRIM", 3), &[1, 2], &[5], &[3, 4])]);
    assert_loss(&document, "even-split", "db5 was leaving gracefully, which gives up its vote");
    assert_eq!(last_loss(&document)["total_weight"], 4);
}

#[test]
fn weight_that_no_log_shows_is_not_invented() {
    let document = after_view_of(3, &[view(9, ("NON_PRIM", 3), &[1, 2], &[], &[3])]);
    assert_loss(&document, "decisive-weight", "Of the 3 members, db1 and db2 in segment 1 remained");
    assert_eq!(last_loss(&document)["members"][2]["weight"], Value::Null);
}

#[test]
fn weight_that_is_set_during_the_view_change_does_not_count() {
    let change = |stage: &str| line(8, &format!("{0} changing node {0} weight ({stage}) 1 -> 2", id(1)));
    let lost = view(9, ("NON_PRIM", 3), &[1, 2], &[], &[3, 4, 5]);
    assert_loss(&after_view_of(5, &[change("trans"), lost.clone()]), "minority", "were 2 of 5 members");
    assert_loss(&after_view_of(5, &[change("reg"), lost]), "even-split", "had a weight of 3 out of 6");
    let ended = line(8, "Weight changing trans install leads to non-prim");
    let document = after_view_of(5, &[ended, view(9, ("NON_PRIM", 3), &[1, 2, 3], &[], &[4, 5])]);
    assert_loss(&document, "disagreement", "pc.weight was changed during the view change");
}

#[test]
fn arbitrator_that_aborted_is_back_after_its_next_start() {
    let run = |minute: u32| {
        format!(
            "2026-11-24 08:{minute}:00.100  INFO: Read config: \n\tname:    garb\n\toptions: gcs.stateless=yes;\n\n\
             2026-11-24 08:{minute}:01.100  INFO: Shifting JOINED -> SYNCED (TO: 5)\n"
        )
    };
    let aborted = run(10) + "2026-11-24 08:10:30.100  INFO: garbd: Terminated.\n";
    let state = |log: String| analyze_logs(&[("garb", log)])["now"][0]["state"].clone();
    assert_eq!(state(aborted.clone()), "aborted");
    assert_eq!(state(aborted + &run(11)), state(run(11)));
}

/// Runs `check` on one option file per entry of `provider_options`, for a cluster of `size` members.
fn check(size: usize, provider_options: &[&str]) -> Vec<String> {
    let sandbox = Sandbox::new();
    let addresses: Vec<String> = (1..=size).map(|node| format!("10.0.0.{node}")).collect();
    let mut arguments = vec!["check".to_owned(), "--format=json".to_owned()];
    for (options, node) in provider_options.iter().zip(1..) {
        let text = format!(
            "[mysqld]\nwsrep_on=ON\nwsrep_provider=/usr/lib/galera/libgalera_smm.so\nbinlog_format=ROW\n\
             wsrep_node_name=db{node}\nwsrep_cluster_address=gcomm://{}\nwsrep_provider_options=\"{options}\"\n",
            addresses.join(",")
        );
        arguments.push(sandbox.write_config(&format!("db{node}.cnf"), &text).display().to_string());
    }
    let document = sandbox.run(&arguments.iter().map(String::as_str).collect::<Vec<_>>()).json();
    let diagnoses = document["diagnoses"].as_array().expect("an array").iter();
    let about_layout = diagnoses.filter(|diagnosis| diagnosis["rule"].to_string().contains("decides-quorum"));
    about_layout.map(|diagnosis| diagnosis["cause"].to_string()).collect()
}

#[test]
fn check_names_a_node_whose_loss_stops_the_cluster() {
    assert_phrases(&check(3, &["pc.weight=2", "", ""]).concat(), &["db1 has weight 2 of 4", "garbd"], &[]);
    assert_phrases(&check(3, &["pc.weight=3"]).concat(), &["weights of 2 listed members are unknown"], &[]);
    assert!(check(4, &["pc.weight=2", "", "", ""]).is_empty());
}

#[test]
fn check_names_a_segment_only_if_there_are_several() {
    let (first, second, third) = ("gmcast.segment=1", "gmcast.segment=2", "gmcast.segment=3");
    let equal = check(4, &[first, first, second, second]).concat();
    assert_phrases(&equal, &["segment 1 (db1 and db2, weight 2) or segment 2 (db3 and db4, weight 2)", "garbd"], &[]);
    assert!(check(5, &[first, first, second, second, third]).is_empty());
    assert!(check(3, &[first, first, first]).is_empty());
}
