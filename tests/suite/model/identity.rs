//! Tests how names, UUIDs, addresses and clusters are attributed to nodes over time, and the `whois` command that
//! reports them.

use serde_json::Value;

use crate::support::{RunOutput, Sandbox, read_sample};

const NODES: [&str; 3] = ["node1.log", "node2.log", "node3.log"];

fn log_paths(incident: &str) -> Vec<String> {
    NODES.iter().map(|node| format!("samples/{incident}/{node}")).collect()
}

fn whois(query: &str, order: [usize; 3]) -> RunOutput {
    let paths = log_paths("gcache-too-small");
    let mut arguments = vec!["whois", query, "--format", "json"];
    arguments.extend(order.iter().map(|&index| paths[index].as_str()));
    Sandbox::new().run_at_root(&arguments)
}

fn whois_json(query: &str) -> Value {
    serde_json::from_slice(&whois(query, [0, 1, 2]).stdout).expect("a JSON document")
}

fn fact_values<'a>(node: &'a Value, kind: &str) -> Vec<&'a str> {
    let facts = node["facts"].as_array().expect("an array");
    facts.iter().filter(|fact| fact["what"] == kind).filter_map(|fact| fact["value"].as_str()).collect()
}

#[test]
fn a_node_is_found_by_each_of_its_identities() {
    for query in [
        "node3",
        "5d940410-e7de-11f1-bd30-8bca0c63c6f1",
        "5d940410-bd30",
        "5d940410",
        "5D940410-E7DE-11F1-BD30-8BCA0C63C6F1",
        "10.77.0.3",
        "tcp://10.77.0.3:4567",
    ] {
        let answer = whois_json(query);
        let nodes = answer["nodes"].as_array().expect("an array");
        assert_eq!(nodes.len(), 1, "{query}");
        assert_eq!(nodes[0]["name"], "node3", "{query}");
    }
}

#[test]
fn each_start_has_new_uuid_and_facts_cite_their_lines() {
    let answer = whois_json("node3");
    let node = &answer["nodes"][0];
    assert_eq!(fact_values(node, "uuid").len(), 2);
    assert_eq!(fact_values(node, "process").len(), 2);
    assert!(fact_values(node, "address").iter().all(|address| address.starts_with("10.77.0.3")));
    for fact in node["facts"].as_array().expect("an array") {
        let input = fact["input"].as_str().expect("a text");
        let line = usize::try_from(fact["line"].as_u64().expect("a number")).expect("small");
        let log = read_sample(input.strip_prefix("samples/").expect("a sample"));
        let text = String::from_utf8_lossy(&log).into_owned();
        let cited_line = text.lines().nth(line - 1).expect("the line is there");
        let quoted = fact["text"].as_str().expect("a text");
        assert!(cited_line.trim().starts_with(quoted.get(..60).unwrap_or(quoted)), "{input}:{line}: {quoted}");
    }
}

#[test]
fn unknown_name_is_reported_with_suggestions() {
    let ran = whois("nod3", [0, 1, 2]);
    assert_eq!(ran.code, 1);
    assert!(ran.stderr.contains("'nod3' does not appear in these logs; known nodes: node3"), "{}", ran.stderr);
}

#[test]
fn the_answer_does_not_depend_on_the_order_of_arguments() {
    assert_eq!(whois("node1", [0, 1, 2]).stdout, whois("node1", [2, 1, 0]).stdout);
}

#[test]
fn text_fits_eighty_columns() {
    let paths = log_paths("gcache-too-small");
    let mut arguments = vec!["whois", "10.77.0.3", "--width", "80"];
    arguments.extend(paths.iter().map(String::as_str));
    let text = Sandbox::new().run_at_root(&arguments).text();
    assert!(text.starts_with("node3\n"), "{text}");
    assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
}

#[test]
fn the_line_number_is_shown_however_long_the_path_is() {
    let sandbox = Sandbox::new();
    let directory = "a-long-folder-name/".repeat(5);
    sandbox.write(&format!("{directory}node1.log"), read_sample("gcache-too-small/node1.log"));
    let text = sandbox.run(&["whois", "node1", "--width", "80", &directory]).text();
    let name = text.split_once("\nname").expect("a name").1.split_once("\nuuid").expect("a UUID").0;
    let together: String = name.split_whitespace().collect();
    let number = together.split_once("node1.log:").expect("a place").1;
    assert!(number.starts_with(|c: char| c.is_ascii_digit()), "{text}");
    assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
}

#[test]
fn facts_of_one_kind_are_in_chronological_order() {
    let sandbox = Sandbox::new();
    let ran = sandbox.run_at_root(&["whois", "node3", "--format", "json", "samples/addr-cluster-name-mismatch"]);
    let answer: Value = serde_json::from_slice(&ran.stdout).expect("a JSON document");
    assert_eq!(fact_values(&answer["nodes"][0], "cluster"), ["prod_galera", "prod-galera"]);
}

#[test]
fn ipv6_address_is_found_in_each_notation() {
    let sandbox = Sandbox::new();
    let log = "2026-11-24  8:00:50 0 [Note] WSREP: (aaaaaaaa-9f1a, 'tcp://[::]:4567') connection established to \
               b63c1f5a-9f1a tcp://[2001:db8::2]:4567\n";
    sandbox.write("db1.log", log);
    for query in ["2001:db8::2", "[2001:db8::2]", "[2001:DB8:0:0::2]:4567", "tcp://[2001:db8::2]:4567"] {
        let ran = sandbox.run(&["whois", query, "--format", "json", "db1.log"]);
        let answer: Value = serde_json::from_slice(&ran.stdout).expect("a JSON document");
        assert_eq!(fact_values(&answer["nodes"][0], "uuid"), ["b63c1f5a-9f1a"], "{query}");
    }
}

#[test]
fn reused_address_finds_both_nodes() {
    let view = |second: u32, id: &str, name: &str| {
        format!(
            "2026-11-24  8:10:{second:02} 0 [Note] WSREP: (aaaaaaaa-1111, 'tcp://0.0.0.0:4567') connection established to {id}-9f1a tcp://10.0.0.7:4567\n\
             2026-11-24  8:10:{second:02} 0 [Note] WSREP: ================================================\nView:\n  id: ab4561a0-e7d9-11f1-b1f2-4f1a549f113b:{second}\n  status: primary\n  protocol_version: 4\n  capabilities: MULTI-MASTER\n  final: no\n  own_index: 0\n  members(2):\n\t0: aaaaaaaa-e7de-11f1-1111-9ea06b588129, db1\n\t1: {id}-e7de-11f1-9f1a-9ea06b588129, {name}\n=================================================\n"
        )
    };
    let log = format!("{}{}", view(10, "bbbbbbbb", "db2"), view(40, "cccccccc", "db3"));
    let sandbox = Sandbox::new();
    sandbox.write("db1.log", log);
    let ran = sandbox.run(&["whois", "10.0.0.7", "--format", "json", "db1.log"]);
    let answer: Value = serde_json::from_slice(&ran.stdout).expect("a JSON document");
    let nodes = answer["nodes"].as_array().expect("an array");
    let owners: Vec<(&str, &str)> = nodes
        .iter()
        .map(|node| {
            let facts = node["facts"].as_array().expect("an array");
            let address = facts.iter().find(|fact| fact["what"] == "address").expect("an address");
            (node["name"].as_str().expect("a name"), address["from"].as_str().expect("a time"))
        })
        .collect();
    assert_eq!(owners, [("db2", "2026-11-24T08:10:10"), ("db3", "2026-11-24T08:10:40")]);
}

fn diagnosis_summaries(document: &Value) -> Vec<String> {
    let diagnoses = document["diagnoses"].as_array().expect("an array");
    let mut summaries: Vec<String> = diagnoses
        .iter()
        .map(|diagnosis| {
            format!("{} {} {} {}", diagnosis["rule"], diagnosis["node"], diagnosis["confidence"], diagnosis["explains"])
        })
        .collect();
    summaries.sort();
    summaries
}

#[test]
fn two_clusters_are_diagnosed_independently() {
    let sandbox = Sandbox::new();
    let write = |incident: &str, prefix: &str| -> Vec<String> {
        let write_log = |node: &&str| {
            let text = String::from_utf8_lossy(&read_sample(&format!("{incident}/{node}"))).into_owned();
            // Two clusters of one organization do not use the same node names.
            let text = text.replace("node1", &format!("{prefix}1")).replace("node2", &format!("{prefix}2"));
            let text = text.replace("node3", &format!("{prefix}3")).replace("prod_galera", &format!("{prefix}_galera"));
            sandbox.write(&format!("{prefix}-{node}"), text).display().to_string()
        };
        NODES.iter().map(write_log).collect()
    };
    let (left, right) = (write("gcache-too-small", "left"), write("tls-untrusted-ca", "right"));
    let mut separately = diagnosis_summaries(&sandbox.analyze(&left));
    separately.extend(diagnosis_summaries(&sandbox.analyze(&right)));
    separately.sort();
    let logs = Vec::from_iter(left.iter().chain(&right).map(String::as_str));
    let reports = sandbox.run(&[&["--json"], &logs[..]].concat()).stdout;
    let reports = serde_json::Deserializer::from_slice(&reports).into_iter().map(|report| report.expect("JSON"));
    let mut in_reports = Vec::from_iter(reports.flat_map(|report| diagnosis_summaries(&report)));
    in_reports.sort();
    assert_eq!(in_reports, separately);

    // `check` analyzes all clusters together.
    let both = sandbox.run(&[&["check", "--json"], &logs[..]].concat()).json();
    assert_eq!(diagnosis_summaries(&both), separately);
    let missing = both["missing_evidence"].as_array().expect("an array");
    let notice_count = missing.iter().filter(|item| item["what"] == "logs from a single cluster").count();
    assert_eq!(notice_count, 3, "{missing:?}");
}

#[test]
fn two_nodes_of_one_name_stay_two_nodes() {
    let sandbox = Sandbox::new();
    let write_log = |node: &&str| {
        let text = String::from_utf8_lossy(&read_sample(&format!("gcache-too-small/{node}"))).into_owned();
        sandbox.write(node, text.replace("node2", "node1")).display().to_string()
    };
    let logs: Vec<String> = NODES.iter().map(write_log).collect();
    let document = sandbox.analyze(&logs);
    let nodes: Vec<&str> = document["cluster"]["nodes"]
        .as_array()
        .expect("an array")
        .iter()
        .filter_map(|node| node["name"].as_str())
        .collect();
    assert_eq!(nodes, ["node1", "node1 (node2)", "node3"]);
}
