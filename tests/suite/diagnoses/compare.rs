//! Tests the logic of `compare` without a server: on copies of a recorded catalog with one change each, and on rows in
//! memory.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use galera_rca_diagnosis::check::compare::{CompareOptions, Comparison};
use galera_rca_document::{Document, Verdict};
use galera_rca_node::catalog::Catalog;
use galera_rca_rows::{Checksum, RowDigest, RowError, RowSource};
use galera_rca_rows::{Column, Key, KeyRange, Table};
use galera_rca_rules::tables::compare_rules;
use galera_rca_text::node_id::NodeId;

use crate::support::{Sandbox, assert_terminal_safe, repo_root};

/// A replacement in the catalogs of the nodes whose numbers are listed, such as `"23"`.
type Edit<'a> = (&'a str, &'a str, &'a str);

const PRICE: &str = "column\tshop\torders\tprice\tfloat NULL DEFAULT NULL\n";
const CHANNELS_END: &str = "end\t\tchannels";
const WITHOUT_HISTORY: Edit<'_> = (
    "123",
    "end\t\tstatus",
    "variable\t\tWSREP_CLUSTER_STATE_UUID\t\t00000000-0000-0000-0000-000000000000\nend\t\tstatus",
);
const STOPPED: &str =
    "channel\t\t\tsource:3306\tSlave_IO_Running=Yes, Slave_SQL_Running=No, Using_Gtid=Slave_Pos\nend\t\tchannels";
const RUNNING: &str =
    "channel\t\t\tsource:3306\tSlave_IO_Running=Yes, Slave_SQL_Running=Yes, Using_Gtid=Slave_Pos\nend\t\tchannels";

/// Returns the catalogs of three equal nodes, with the edits applied. They are made from one that MariaDB 10.11 returned
/// for `schema.sql`.
fn texts(edits: &[Edit<'_>]) -> Vec<String> {
    let recorded = std::fs::read_to_string(repo_root().join("tests/compare/node1.tsv")).expect("a recording");
    let mut texts = Vec::new();
    for number in ["1", "2", "3"] {
        let mut text = recorded.replace("node1", &format!("node{number}"));
        if number != "1" {
            text = text.replace("\tENABLED 1", "\tSLAVESIDE_DISABLED 1");
        }
        for (_, old, new) in edits.iter().filter(|(nodes, ..)| nodes.contains(number)) {
            assert!(text.contains(old), "{old}");
            text = text.replace(old, new);
        }
        texts.push(text);
    }
    texts
}

pub(crate) fn catalogs_without_a_column_on_node3() -> Vec<String> {
    texts(&[("3", PRICE, "")])
}

fn catalogs(edits: &[Edit<'_>]) -> Vec<Catalog> {
    texts(edits).iter().zip(1..).map(|(text, number)| Catalog::parse(&format!("node{number}"), text)).collect()
}

fn comparison(edits: &[Edit<'_>]) -> Comparison {
    Comparison::new(catalogs(edits), CompareOptions::default())
}

fn summary(document: &Document) -> String {
    let diagnoses = document.diagnoses.iter().map(|diagnosis| format!("{} {}", diagnosis.rule, diagnosis.node));
    diagnoses.collect::<Vec<_>>().join("; ").replace("compare-", "")
}

fn not_compared(document: &Document) -> String {
    document.comparison.as_ref().expect("a comparison").not_compared.join("; ")
}

/// Returns the commands of all diagnoses.
fn commands(edits: &[Edit<'_>]) -> String {
    let document = comparison(edits).document();
    assert!(!document.diagnoses.is_empty());
    document.diagnoses.iter().flat_map(|diagnosis| &diagnosis.remedy).map(|step| step.paste.as_str()).collect()
}

#[test]
fn view_is_not_reported_for_a_column_that_its_table_lacks() {
    let view_column = "column\tshop\tcheap\tid\tint(11) NOT NULL DEFAULT 0\n";
    let document = comparison(&[("3", PRICE, ""), ("3", view_column, "")]).document();
    assert_eq!(document.diagnoses[0].title, "The definition of shop.orders differs on node3");
}

#[test]
fn counters_and_the_status_of_events_may_differ() {
    let document = comparison(&[("2", "orders\tInnoDB\t0", "orders\tInnoDB\t7")]).document();
    assert_eq!(
        (document.verdict, summary(&document), not_compared(&document)),
        (Verdict::Healthy, "".into(), "".into())
    );
}

#[test]
fn each_fault_is_blamed_on_its_node() {
    let has_binlog = ("123", "LOG_BIN\t\tOFF", "LOG_BIN\t\tON");
    let denied =
        "# galera-rca catalog 1\nfailure\t\t\t\tERROR 1045 (28000): Access denied for user 'root'@'localhost'\n";
    let third = texts(&[]).remove(2);
    let cases: &[(&[Edit<'_>], &str)] = &[
        (&[("3", PRICE, "")], "definitions-differ node3"),
        (&[("23", PRICE, "")], "definitions-differ node1"),
        (&[("2", "tax\tFUNCTION\t", "tax\tFUNCTION\t0")], "programs-differ node2"),
        (&[("2", "Select,Insert,Update", "Select")], "accounts-differ node2"),
        (&[("3", "password\tapp\t%\t\t", "password\tapp\t%\t\t0")], "accounts-differ node3"),
        (&[("23", "password\t", "lost\t")], "accounts-emptied node2, node3"),
        (&[("3", &third, denied)], "login-refused-elsewhere node3"),
        (&[("1", "WSREP_ON\t\tON", "WSREP_ON\t\tOFF")], "replication-off node1"),
        (&[("2", "\tPrimary", "\tDisconnected")], "node-outside-cluster node2"),
        (&[("1", "\tENABLED", "\tSLAVESIDE_DISABLED")], "event-runs-nowhere node1, node2, node3"),
        (&[("2", "SCHEDULER\t\tOFF", "SCHEDULER\t\tON")], "event-runs-nowhere node1, node2, node3"),
        (&[("1", "\tENABLED", "\tDISABLED")], ""),
        (&[("3", "SLAVESIDE_DISABLED", "ENABLED")], "event-runs-twice node1, node3"),
        (&[("123", "invoice\t\t0", "invoice\t\t1")], "sequence-unsafe node1, node2, node3"),
        (&[("2", "Aria\t0", "Aria\t2")], "local-rows-differ node2"),
        (&[("123", "Aria\t0", "Aria\t2")], "local-rows node1, node2, node3"),
        (&[("12", "Aria\t0", "CSV\t2"), ("3", "Aria\t0", "CSV\t5")], "local-rows node1, node2, node3"),
        (&[("123", "Aria\t0", "Aria\t2"), ("123", "WSREP_MODE\t\t", "WSREP_MODE\t\tREPLICATE_ARIA")], ""),
        (&[("2", CHANNELS_END, STOPPED)], "replica-without-position node2"),
        (&[("2", CHANNELS_END, STOPPED), ("2", "slave_pos\t\t", "slave_pos\t\t9-1-5")], "replica-stopped node2"),
        (&[("2", CHANNELS_END, STOPPED), ("3", CHANNELS_END, RUNNING)], "replica-position-at-risk node3"),
        (&[("23", CHANNELS_END, RUNNING)], "replica-duplicated node2, node3"),
        (
            &[has_binlog, ("123", "binlog_pos\t\t", "binlog_pos\t\t0-1-31"), ("1", "0-1-31", "0-1-34")],
            "gtid-positions-differ node1",
        ),
        (&[("3", "METHOD\t\tTOI", "METHOD\t\tRSU")], "settings-differ node3"),
        (
            &[("123", "end\t\tstatus", "setting\t\tslave_skip_errors\t\t1062\nend\t\tstatus")],
            "setting-harmful node1, node2, node3",
        ),
        (
            &[
                ("123", "end\t\tstatus", "setting\t\tsome_new_limit\t\t1\nend\t\tstatus"),
                ("2", "limit\t\t1", "limit\t\t2"),
            ],
            "other-settings-differ node2",
        ),
        (&[WITHOUT_HISTORY], "cluster-without-history node1, node2, node3"),
    ];
    let mut untested: BTreeSet<&str> = compare_rules().iter().map(|rule| rule.id.as_str()).collect();
    for (edits, expected) in cases {
        let document = comparison(edits).document();
        assert_eq!(summary(&document), *expected);
        untested.retain(|id| document.diagnoses.iter().all(|diagnosis| diagnosis.rule != *id));
    }
    // These need rows or a collection, and have tests of their own.
    let elsewhere = ["compare-computed-values-differ", "compare-difference-unconfirmed", "compare-rows-differ"];
    assert_eq!(Vec::from_iter(untested), elsewhere);
}

#[test]
fn the_repair_adds_a_column_even_if_the_majority_lacks_it() {
    let plan = comparison(&[("23", PRICE, "")]).document().plan.expect("a plan");
    let step = plan.steps.iter().find(|step| !step.paste.is_empty()).expect("a command");
    assert_eq!(step.nodes, ["node2", "node3"]);
    assert!(
        step.paste.ends_with("`shop`.`orders` ADD COLUMN `price` float NULL DEFAULT NULL AFTER `note`'"),
        "{step:?}"
    );
}

#[test]
fn the_copy_of_a_local_table_keeps_all_its_data() {
    let has_rows = ("2", "Aria\t0", "Aria\t2");
    let columns = "column\tshop\tsessions\thidden\tint(11) NULL DEFAULT NULL INVISIBLE\n\
                   column\tshop\tsessions\tnext\tSTORED int(11) NULL DEFAULT NULL STORED GENERATED `id` + 1\n\
                   end\t\tcolumns";
    let command = commands(&[has_rows, ("123", "end\t\tcolumns", columns)]);
    assert!(command.contains("`_copy` (`id`, `hidden`) SELECT `id`, `hidden` FROM"), "{command}");
    assert!(command.contains("NO_AUTO_VALUE_ON_ZERO"), "{command}");
    assert_eq!(commands(&[has_rows, ("123", "BASE TABLE ENGINE=Aria", "SYSTEM VERSIONED ENGINE=Aria")]), "");
}

#[test]
fn the_repair_replaces_only_the_program_that_differs() {
    let cases = [
        (("2", "tax\tFUNCTION\t", "tax\tFUNCTION\t0"), "SHOW CREATE FUNCTION `shop`.`tax`"),
        (("2", "event\tshop\tnightly\t\t", "event\tshop\tnightly\t\t0"), "SHOW CREATE EVENT `shop`.`nightly`"),
    ];
    for (edit, expected) in cases {
        let command = commands(&[edit]);
        assert!(command.contains(expected) && command.contains("CREATE OR REPLACE"), "{command}");
    }
}

#[test]
fn a_generated_alter_table_is_valid_and_loses_nothing() {
    let invisible = "column\tshop\torders\tseen\ttimestamp NULL on update current_timestamp(), INVISIBLE\n";
    let command = commands(&[("12", PRICE, &format!("{PRICE}{invisible}"))]);
    assert!(command.contains("current_timestamp() INVISIBLE AFTER `price`"), "{command}");
    let spatial = "index\tshop\torders\tplace\tSPATIAL KEY (`place`(32))\nend\t\tindexes";
    let command = commands(&[("12", "end\t\tindexes", spatial)]);
    assert!(command.ends_with("ADD SPATIAL KEY `place` (`place`)'"), "{command}");
    assert_eq!(commands(&[("12", "price\tfloat", "price\tenum('a','?')")]), "");
    assert_eq!(commands(&[("12", "qty\tint(11)", "qty\tbigint(20)")]), "");
}

#[test]
fn a_column_with_a_comment_is_not_modified() {
    let comment = ("3", "end\t\tcolumns", "comment\tshop\torders\tprice\t\nend\t\tcolumns");
    assert_eq!(summary(&comparison(&[comment]).document()), "");
    assert_eq!(commands(&[comment, ("3", "price\tfloat", "price\tdouble")]), "");
    let command = commands(&[comment, ("3", "note\tvarchar(20)", "note\tvarchar(10)")]);
    assert!(command.contains("MODIFY `note` varchar(20)"), "{command}");
}

#[test]
fn an_ignored_index_is_a_difference_without_a_command() {
    for nodes in ["3", "12"] {
        let ignored = (nodes, "KEY (`note`(10))", "KEY (`note`(10)) IGNORED");
        assert_eq!(summary(&comparison(&[ignored]).document()), "definitions-differ node3");
        assert_eq!(commands(&[ignored]), "");
    }
}

#[test]
fn without_a_majority_no_node_is_blamed() {
    let document = comparison(&[("2", "\tfloat ", "\tdouble "), ("3", PRICE, "")]).document();
    assert!(!document.diagnoses[0].node_known && document.diagnoses[0].cause.contains("cannot determine"));
}

#[test]
fn without_a_majority_the_versions_are_shown_and_the_user_chooses() {
    let third = texts(&[]).remove(2);
    let edits = [("1", "orders\t\tBASE TABLE ENGINE=InnoDB", "orders\t\tBASE TABLE ENGINE=MyISAM"), ("3", &*third, "")];
    let document = comparison(&edits).document();
    let diagnosis =
        document.diagnoses.iter().find(|own| own.rule == "compare-definitions-differ").expect("a diagnosis");
    assert!(diagnosis.cause.contains("ENGINE=MyISAM on node1; ENGINE=InnoDB on node2"), "{}", diagnosis.cause);
    assert!(diagnosis.remedy.iter().all(|step| step.paste.is_empty() && step.step.contains("--keep")));
}

#[test]
fn only_the_times_of_an_event_that_a_user_has_set_are_compared() {
    // Each value has the time, and the seconds since the creation and since the last change.
    for (odd, expected) in [("2027-01-01 03:00:02,0,0", ""), ("2027-01-01 04:00:00,3600,3600", "programs-differ node3")]
    {
        let [usual, odd] = ["2027-01-01 03:00:00,0,0", odd]
            .map(|value| format!("event time\tshop\tnightly\tSTARTS\t{value}\nevent status\t"));
        let document = comparison(&[("12", "event status\t", &usual), ("3", "event status\t", &odd)]).document();
        assert_eq!(summary(&document), expected);
    }
}

#[test]
fn what_was_not_read_is_never_reported_as_equal() {
    let cases: [(Edit<'_>, &str); 4] = [
        (("2", "end\t\tviews\t\t0\n", ""), "table definitions on node2"),
        (("3", "accounts\t\t0", "accounts\t\t1"), "accounts on node3"),
        (("1", "end\t\tsync\t\t0", "end\t\tsync\t\t1"), "node1"),
        (("1", "ALL PRIVILEGES", "SELECT"), "table definitions on node1; triggers on node1"),
    ];
    for (edit, expected) in cases {
        let document = comparison(&[edit]).document();
        assert_eq!((document.verdict, not_compared(&document)), (Verdict::Unknown, expected.to_owned()));
    }
    let one_node_twice = [0, 0, 1].map(|index| catalogs(&[]).remove(index));
    let document = Comparison::new(one_node_twice.into(), CompareOptions::default()).document();
    assert_eq!(not_compared(&document), "the other nodes");
}

#[test]
fn a_schema_change_in_progress_is_not_a_difference() {
    let mut finished = comparison(&[("3", PRICE, "")]);
    assert!(finished.needs_confirmation());
    finished.confirm(catalogs(&[]));
    assert_eq!(finished.document().verdict, Verdict::Healthy);

    let mut ongoing = comparison(&[("3", PRICE, "")]);
    ongoing.confirm(catalogs(&[("2", PRICE, "")]));
    assert_eq!(
        (ongoing.document().verdict, not_compared(&ongoing.document())),
        (Verdict::Unknown, "shop.orders".into())
    );
}

#[test]
fn the_plan_for_catalogs_of_containers_has_their_commands() {
    let sandbox = Sandbox::new();
    for (text, number) in texts(&[("3", PRICE, "")]).iter().zip(1..) {
        let state = r#"{"Status": "running", "Running": true, "OOMKilled": false}"#;
        let container = format!(r#"{{"Name": "acme-{number}", "State": {state}}}"#);
        sandbox.write(&format!("acme-{number}.node/catalog.tsv"), text);
        sandbox.write(&format!("acme-{number}.node/container.json"), container);
    }
    let plan = sandbox.run(&["compare", "--runbook", "--keep", "node1", "."]).text();
    assert!(plan.contains("docker exec acme-3 sh -c ") && !plan.contains("  sudo "), "{plan}");
    let redacted = sandbox.run(&["compare", "--runbook", "--redact", "--keep", "node1", "."]);
    assert!(redacted.code == 1 && !redacted.text().contains("acme"), "{}{}", redacted.text(), redacted.stderr);
}

#[test]
fn saved_catalogs_are_compared_escaped_and_redacted() {
    let sandbox = Sandbox::new();
    let hostile = "table\tshop\tx'; \u{1b}[2J`$(id)\t\tBASE TABLE ENGINE=InnoDB\nend\t\ttables";
    for (text, number) in texts(&[("3", PRICE, ""), ("2", "end\t\ttables", hostile)]).iter().zip(1..) {
        sandbox.write(&format!("db{number}.tsv"), text);
    }
    let output = sandbox.run(&["compare", "--full", "."]);
    assert_eq!(output.code, 1, "{}", output.stderr);
    assert!(output.text().contains("ADD COLUMN `price`") && output.text().contains("RUNBOOK"), "{}", output.text());
    assert_terminal_safe(&output.stdout, "compare");
    let redacted = sandbox.run(&["compare", "--full", "--redact", "db1.tsv", "db2.tsv", "db3.tsv"]);
    assert_eq!(redacted.code, 1, "{}", redacted.stderr);
    assert!(["shop", "orders", "price"].iter().all(|name| !redacted.text().contains(name)), "{}", redacted.text());
    assert!(redacted.text().contains("`--keep '<node-1>'`"), "{}", redacted.text());
    let document = sandbox.run(&["compare", "--json", "--redact", "db1.tsv", "db2.tsv", "db3.tsv"]).text();
    assert!(document.contains("SST from node-1."), "{document}");
    assert_eq!(sandbox.run(&["compare", "--rows=shop", "."]).code, 2);
}

#[test]
fn the_names_of_partitions_and_copied_columns_are_redacted() {
    let edits = [("2", "\tp1\t", "\tp_acme\t"), ("2", "Aria\t0", "Aria\t2"), ("123", "sessions\tid", "sessions\tpin")];
    let names = comparison(&edits).sensitive_names();
    assert!(["p_acme", "pin"].iter().all(|wanted| names.iter().any(|(_, name)| name == wanted)));
}

/// The rows of `shop.orders` on three nodes, as the digest of `note` by id.
struct MemoryRows {
    nodes: [BTreeMap<u64, u64>; 3],
    /// Changes the rows before each query, which it receives the number of.
    write: fn(&mut [BTreeMap<u64, u64>; 3], u64),
    query_count: u64,
    /// The rows whose digests the first node has returned.
    fetched_rows: usize,
    /// Whether a query by key finds its rows.
    finds_keys: bool,
}

impl MemoryRows {
    fn new(write: fn(&mut [BTreeMap<u64, u64>; 3], u64)) -> Self {
        Self {
            nodes: [(); 3].map(|()| (1..=20_000).map(|id| (id, 0)).collect()),
            write,
            query_count: 0,
            fetched_rows: 0,
            finds_keys: true,
        }
    }

    fn fetch(&mut self, rows: Vec<Vec<(u64, u64)>>) -> Vec<Vec<RowDigest>> {
        self.fetched_rows += rows[0].len();
        let digest =
            |(id, note): (u64, u64)| (vec![id.to_string()], vec![id.to_string(), note.to_string(), "N".into()]);
        rows.into_iter().map(|rows| rows.into_iter().map(digest).collect()).collect()
    }

    fn read(&mut self, servers: &[usize], range: &KeyRange) -> Vec<Vec<(u64, u64)>> {
        self.query_count += 1;
        (self.write)(&mut self.nodes, self.query_count);
        let id = |key: &Option<Key>| key.as_ref().map(|key| key[0].parse::<u64>().expect("an id"));
        let ids = id(&range.after).map_or(0, |id| id + 1)..=id(&range.up_to).unwrap_or(u64::MAX);
        let rows = |server: &usize| self.nodes[*server].range(ids.clone()).map(|(id, note)| (*id, *note)).collect();
        servers.iter().map(rows).collect()
    }
}

impl RowSource for MemoryRows {
    fn boundary(&mut self, server: usize, _: &Table, range: &KeyRange, count: u64) -> Result<Option<Key>, RowError> {
        let is_empty = range.after.is_some() && range.after == range.up_to;
        let rows = if is_empty { Vec::new() } else { self.read(&[server], range).remove(0) };
        Ok(rows.get(count as usize - 1).map(|(id, _)| vec![id.to_string()]))
    }

    fn checksums(
        &mut self,
        servers: &[usize],
        _: &Table,
        range: &KeyRange,
    ) -> Result<(Vec<Checksum>, Duration), RowError> {
        let checksum = |rows: Vec<(u64, u64)>| Checksum { rows: rows.len() as u64, hash: format!("{rows:?}") };
        Ok((self.read(servers, range).into_iter().map(checksum).collect(), Duration::from_millis(100)))
    }

    fn digests(&mut self, servers: &[usize], _: &Table, range: &KeyRange) -> Result<Vec<Vec<RowDigest>>, RowError> {
        let rows = self.read(servers, range);
        Ok(self.fetch(rows))
    }

    fn digests_by_key(&mut self, servers: &[usize], _: &Table, keys: &[&Key]) -> Result<Vec<Vec<RowDigest>>, RowError> {
        self.read(&[], &KeyRange::default());
        let ids = Vec::from_iter(keys.iter().filter(|_| self.finds_keys).map(|key| key[0].parse().expect("an id")));
        let rows = |server: &usize| ids.iter().filter_map(|id| Some((*id, *self.nodes[*server].get(id)?))).collect();
        Ok(self.fetch(servers.iter().map(rows).collect()))
    }

    fn table_checksums(
        &mut self,
        servers: &[usize],
        tables: &[&Table],
        limit: u64,
    ) -> Result<(Vec<Vec<Checksum>>, Duration), RowError> {
        let checksums = |mut rows: Vec<(u64, u64)>| {
            rows.truncate(limit as usize);
            vec![Checksum { rows: rows.len() as u64, hash: format!("{rows:?}") }; tables.len()]
        };
        Ok((self.read(servers, &KeyRange::default()).into_iter().map(checksums).collect(), Duration::from_millis(100)))
    }

    fn values(&mut self, _: &[usize], _: &Table, _: &Key, _: &[&Column]) -> Result<Vec<Vec<String>>, RowError> {
        panic!("values were not requested")
    }

    fn pause(&mut self, _: Duration) {}

    fn report_progress(&mut self, _: u64, _: u64) {}
}

fn compare_rows(edits: &[Edit<'_>], selector: &str, write: fn(&mut [BTreeMap<u64, u64>; 3], u64)) -> Document {
    let mut comparison = comparison(edits);
    comparison.compare_rows(&[selector.parse().expect("a selector")], &mut MemoryRows::new(write));
    comparison.document()
}

#[test]
fn changed_missing_and_extra_rows_are_narrowed_down_to_their_keys() {
    let write = |nodes: &mut [BTreeMap<u64, u64>; 3], _| {
        nodes[2].insert(12_345, 1);
        nodes[2].remove(&1);
        nodes[2].insert(99_999, 0);
    };
    let document = compare_rows(&[], "shop.orders", write);
    assert_eq!(summary(&document), "rows-differ node3");
    let evidence = document.diagnoses[0].evidence.iter().filter(|line| line.node == "node3");
    let expected = ["row id=1: missing", "row id=12345, column note: version 2", "row id=99999: present"];
    assert_eq!(Vec::from_iter(evidence.map(|line| line.text.replace("shop.orders, ", ""))), expected);
    let plan = document.plan.clone().expect("a plan");
    let choice = plan.steps.last().expect("a step");
    assert!(choice.branches.iter().any(|branch| branch.text.contains("--keep node1")), "{plan:#?}");
    let options = CompareOptions { keep: Some(NodeId::new("node1")), ..CompareOptions::default() };
    let mut decided = Comparison::new(catalogs(&[]), options);
    decided.compare_rows(&["shop.orders".parse().expect("a selector")], &mut MemoryRows::new(write));
    let plan = decided.document().plan.expect("a plan");
    assert!(plan.steps.iter().any(|step| step.nodes == ["node3"] && step.text.contains("SST")), "{plan:#?}");
    let start = plan.steps.iter().find(|step| step.action == galera_rca_plan::Action::Start).expect("a start");
    assert!(start.text.contains("wsrep_sst_donor to node1"), "{}", start.text);

    let volatile =
        ("123", "NULL DEFAULT NULL\ncolumn\tshop\torders\tprice", "NULL DEFAULT uuid()\ncolumn\tshop\torders\tprice");
    let document = compare_rows(&[volatile], "shop.orders", |nodes, _| nodes[0].extend([(5, 1)]));
    assert_eq!(summary(&document), "computed-values-differ node1");
}

#[test]
fn only_equal_rows_in_all_tables_clear_the_all_zero_uuid() {
    assert_eq!(comparison(&[WITHOUT_HISTORY]).document().verdict, Verdict::Failure);
    assert_eq!(compare_rows(&[WITHOUT_HISTORY], "shop.orders", |_, _| {}).verdict, Verdict::Failure);
    // `MemoryRows` has no composite keys, so the table that needs one is left out.
    let without_items = ("123", "items\t\tBASE TABLE", "items\t\tVIEW");
    assert_eq!(summary(&compare_rows(&[WITHOUT_HISTORY, without_items], "shop", |_, _| {})), "");
}

#[test]
fn every_differing_row_is_listed() {
    let document = compare_rows(&[], "shop.orders", |nodes, _| nodes[2].extend((1..=60).map(|id| (id, 1))));
    let differences = &document.comparison.as_ref().expect("a comparison").differences;
    assert_eq!((differences.len(), &*differences[0].object, differences[0].count), (1, "shop.orders", 60));
    let keys = differences[0].items.iter().map(|item| item.key.clone().expect("a key"));
    assert!(keys.eq((1..=60).map(|id| format!("id={id}"))));

    let mut report = Vec::new();
    let options = galera_rca_report::text::TextOptions { width: 120, color: false };
    galera_rca_report::text::write(&mut report, &document, options).expect("in memory");
    let report = String::from_utf8_lossy(&report);
    assert!(report.contains("shop.orders: 60 found") && report.contains("row id=60, column note"), "{report}");
}

#[test]
fn a_unique_key_of_not_null_columns_replaces_the_primary_key() {
    let unique = ("123", "orders\tPRIMARY\tPRIMARY KEY", "orders\tby_id\tUNIQUE KEY");
    let document = compare_rows(&[unique], "shop.orders", |nodes, _| nodes[0].extend([(5, 1)]));
    assert_eq!((summary(&document), not_compared(&document)), ("rows-differ node1".into(), "".into()));

    let nullable = ("123", "orders\tPRIMARY\tPRIMARY KEY (`id`)", "orders\tby_price\tUNIQUE KEY (`price`)");
    assert_eq!(not_compared(&compare_rows(&[nullable], "shop.orders", |_, _| {})), "rows of shop.orders");
}

#[test]
fn sequence_limits_view_algorithms_and_srids_are_compared() {
    const END: &str = "end\t\tviews";
    for (fact, usual, other) in [
        ("options\tshop\tinvoice\t", "MAXVALUE 1000000 NOCYCLE", "MAXVALUE 50 CYCLE"),
        ("algorithm\tshop\tcheap\t", "UNDEFINED", "TEMPTABLE"),
        ("srid\tshop\torders\tnote", "4326", "3857"),
    ] {
        let [usual_row, other_row] = [usual, other].map(|value| format!("{fact}\t{value}\n{END}"));
        let document = comparison(&[("13", END, &usual_row), ("2", END, &other_row)]).document();
        assert_eq!(summary(&document), "definitions-differ node2");
        assert!(document.diagnoses[0].evidence[0].text.ends_with(other), "{fact}");
        assert_eq!(summary(&comparison(&[("123", END, &usual_row)]).document()), "");
    }
}

#[test]
fn the_start_time_of_a_row_version_may_differ() {
    // `MemoryRows` changes the second of the columns that are compared.
    let note = "column\tshop\torders\tnote\t";
    let start = format!("column\tshop\torders\ts\tSTORED timestamp(6) NOT NULL STORED GENERATED ROW START\n{note}");
    let document = compare_rows(&[("123", note, &start)], "shop.orders", |nodes, _| nodes[0].extend([(5, 1)]));
    assert!(document.diagnoses[0].cause.contains("column note"), "{}", document.diagnoses[0].cause);
}

#[test]
fn writes_in_progress_are_not_differences() {
    // node2 is one write behind, except at every tenth query.
    let lagging = compare_rows(&[], "shop.orders", |nodes, time| {
        for (node, lag) in nodes.iter_mut().zip([0, u64::from(time % 10 != 0), 0]) {
            node.insert(7, time - lag);
        }
    });
    assert_eq!(lagging.verdict, Verdict::Healthy);
    assert_eq!(lagging.comparison.map(|scope| (scope.tables, scope.rows)), Some((1, 20_000)));

    let restless = compare_rows(&[], "shop.orders", |nodes, time| nodes[0].extend([(7, time)]));
    assert_eq!(restless.verdict, Verdict::Unknown);
    assert_eq!(not_compared(&restless), "rows of shop.orders (1, starting at id=7)");
}

#[test]
fn a_table_without_a_primary_key_and_a_wrong_name_are_not_compared() {
    let no_key = ("123", "orders\tPRIMARY\t", "orders\tother\t");
    assert_eq!(not_compared(&compare_rows(&[no_key], "shop.orders", |_, _| {})), "rows of shop.orders");
    assert_eq!(not_compared(&compare_rows(&[], "shop.order", |_, _| {})), "rows of shop.order");
}

/// Returns a source whose nodes have the same `count` rows.
fn equal_rows(count: u64) -> MemoryRows {
    MemoryRows { nodes: [(); 3].map(|()| (1..=count).map(|id| (id, 0)).collect()), ..MemoryRows::new(|_, _| {}) }
}

/// Returns the number of rows of `shop.orders` that differ.
fn count_differences(source: &mut MemoryRows) -> usize {
    let mut comparison = comparison(&[]);
    comparison.compare_rows(&["shop.orders".parse().expect("a selector")], source);
    comparison.document().comparison.expect("a comparison").differences.iter().map(|table| table.count as usize).sum()
}

#[test]
fn small_tables_are_hashed_in_batches() {
    let orders =
        String::from_iter(texts(&[])[0].split_inclusive('\n').filter(|line| line.contains("\tshop\torders\t")));
    let copies = (0..2_000).map(|number| orders.replace("\tshop\torders\t", &format!("\tmany\tt{number}\t")));
    let mut comparison = comparison(&[("123", "end\t\tviews", &(String::from_iter(copies) + "end\t\tviews"))]);
    let mut source = equal_rows(20);
    comparison.compare_rows(&["many".parse().expect("a selector")], &mut source);
    assert_eq!(comparison.document().comparison.map(|scope| (scope.tables, scope.rows)), Some((2_000, 40_000)));
    assert_eq!(source.query_count, 41);

    source.nodes[1].insert(20, 1);
    assert_eq!(count_differences(&mut source), 1);
}

#[test]
fn the_range_around_a_differing_row_is_fetched_once() {
    let mut source = equal_rows(500_000);
    source.nodes[2].extend((1..=100).map(|number| (number * 4_999, 1)));
    assert_eq!(count_differences(&mut source), 100);
    assert!(source.fetched_rows <= 250_000, "{}", source.fetched_rows);
}

#[test]
fn a_row_that_its_key_does_not_find_still_differs() {
    let mut source = MemoryRows { finds_keys: false, ..equal_rows(20) };
    source.nodes[2].insert(7, 1);
    assert_eq!(count_differences(&mut source), 1);
}
