//! Tests that an inconsistency is traced back to the setting or the change behind it, and that the plan removes that first.

use std::fs;
use std::path::Path;
use std::process::Command;

use tempfile::TempDir;

use crate::support::incidents::incident;
use crate::support::wait::TimedCommand as _;
use crate::support::{Sandbox, assert_phrases, repo_root};

const LOCAL_OPTIONS: &str = "etc/mysql/mariadb.conf.d/90-local.cnf";
const LOG: &str = "var/log/mysql/error.log";

/// The unpacked evidence of an incident, which a test may edit.
struct Evidence(TempDir);

impl Evidence {
    fn of(name: &str) -> Self {
        let directory = TempDir::new().expect("a directory");
        let archive = repo_root().join(incident(name));
        assert!(
            Command::new("tar").arg("-xf").arg(archive).current_dir(&directory).timed_status().expect("tar").success()
        );
        Self(directory)
    }

    fn edit(self, nodes: &str, file: &str, change: impl Fn(String) -> String) -> Self {
        for number in nodes.chars() {
            let path = self.0.path().join(format!("db{number}.node/{file}"));
            fs::write(&path, change(fs::read_to_string(&path).expect("a file"))).expect("a writable file");
        }
        self
    }

    fn with_options(self, nodes: &str, lines: &str) -> Self {
        self.edit(nodes, LOCAL_OPTIONS, |_| format!("[mariadbd]\n{lines}\n"))
    }

    fn run(&self, command: &[&str]) -> String {
        self.run_on(command, &[""])
    }

    fn run_on_logs(&self, command: &[&str]) -> String {
        let logs = ["1", "2", "3"].map(|number| format!("db{number}.node/{LOG}"));
        self.run_on(command, &logs.each_ref().map(String::as_str))
    }

    /// Returns the output with single spaces instead of line breaks.
    fn run_on(&self, command: &[&str], inputs: &[&str]) -> String {
        let paths = Vec::from_iter(inputs.iter().map(|input| self.0.path().join(input)));
        let paths = Vec::from_iter(paths.iter().map(|path| Path::to_str(path).expect("UTF-8")));
        let output = Sandbox::new().run(&[command, &paths[..]].concat());
        Vec::from_iter(output.text().split_whitespace()).join(" ")
    }
}

#[test]
fn a_filter_is_reported_by_every_command_before_it_causes_a_vote() {
    let evidence = Evidence::of("binlog-filter-keeps-rows-local");
    for command in ["analyze", "check", "compare"] {
        assert_phrases(&evidence.run(&[command, "--brief"]), &["binlog_ignore_db", "db3", "compare --rows"], &[]);
    }
    let on_all_nodes = evidence.with_options("123", "binlog_ignore_db = audit").run(&["--brief"]);
    assert_phrases(&on_all_nodes, &["WARNING binlog_ignore_db keeps committed rows on db1, db2, db3"], &[]);
}

#[test]
fn tuning_and_harmless_filters_may_differ() {
    let lines = "innodb_buffer_pool_size = 8G\nreplicate_ignore_db = audit\nbinlog_ignore_db = mysql\ntmpdir = /srv/tmp\n\
                 innodb_strict_mode = 1\nmax_allowed_packet = 16M\nreport_host = db3";
    let evidence = Evidence::of("binlog-filter-keeps-rows-local").with_options("3", lines);
    for command in ["analyze", "check", "compare"] {
        assert_phrases(&evidence.run(&[command, "--full"]), &[], &["setting-", "settings-differ"]);
    }
}

#[test]
fn an_unknown_difference_is_listed_without_a_value_that_may_be_a_secret() {
    let evidence = Evidence::of("binlog-filter-keeps-rows-local").with_options("3", "loose_vault_login = hunter2");
    for command in ["analyze", "compare"] {
        assert_phrases(&evidence.run(&[command, "--full"]), &["vault_login"], &["hunter2"]);
    }
}

#[test]
fn a_vote_without_a_known_cause_has_candidates_but_never_blames_tuning() {
    let lines = "binlog_ignore_db = other\nsysdate_is_now = ON\nsort_buffer_size = 64M";
    let evidence = Evidence::of("binlog-filter-loses-a-vote").with_options("3", lines);
    let report = evidence.run(&["--full"]);
    assert_phrases(&report, &["consistency-duplicate-key", "could matter: sysdate_is_now."], &["sort_buffer_size"]);
    assert_phrases(&evidence.run(&["runbook"]), &["the fault can return", "sysdate_is_now"], &[]);
}

#[test]
fn logs_alone_name_the_settings_to_compare() {
    let screen = Evidence::of("binlog-filter-loses-a-vote").run_on_logs(&["--full"]);
    assert_phrases(&screen, &["Compare binlog_ignore_db, binlog_do_db", "my_print_defaults"], &[]);
    let screen = Evidence::of("donor-passed-on-its-gap").run_on_logs(&["--brief"]);
    assert_phrases(&screen, &["db3 skipped CREATE TABLE", "on to db2", "innodb_force_primary_key", "--keep db1"], &[]);
}

#[test]
fn the_chain_leads_from_the_setting_through_the_donor_to_the_vote() {
    let evidence = Evidence::of("donor-passed-on-its-gap");
    let document: serde_json::Value = serde_json::from_str(&evidence.run(&["--json"])).expect("JSON");
    let incident = document["incidents"].as_array().and_then(|all| all.last()).expect("an incident");
    let events = incident["events"].as_array().expect("events");
    let mut event = events.iter().find(|event| event["kind"] == "vote").expect("a vote");
    for kind in ["copy", "local-change", "setting"] {
        event = &events[event["caused_by"].as_u64().expect("a cause") as usize];
        assert_eq!(event["kind"], kind);
    }
}

#[test]
fn the_catalogs_prove_a_difference_even_without_a_setting() {
    let evidence = Evidence::of("skipped-alter-shifts-values").with_options("3", "");
    assert_phrases(
        &evidence.run(&["--brief"]),
        &["FAILURE db3 skipped a statement", "Data may differ", "--keep db1"],
        &[],
    );
}

#[test]
fn an_unknown_setting_is_the_probable_cause_of_a_skipped_statement() {
    let evidence = Evidence::of("skipped-alter-shifts-values").with_options("3", "new_mode = FIX_DISK_TMPTABLE_COSTS");
    assert_phrases(&evidence.run(&["--brief"]), &["new_mode on db3 probably", "medium confidence"], &[]);
}

#[test]
fn a_statement_that_failed_on_every_node_is_no_difference() {
    let evidence = Evidence::of("skipped-alter-shifts-values").with_options("3", "");
    let log = fs::read_to_string(evidence.0.path().join(format!("db3.node/{LOG}"))).expect("a log");
    let errors = String::from_iter(log.split_inclusive('\n').filter(|line| line.contains("on query")));
    let screen = evidence.edit("12", LOG, |text| text + &errors).run(&["--brief"]);
    // The catalogs of this recording do differ, but the statement is not the cause.
    assert_phrases(&screen, &["compare-definitions-differ"], &["skipped", "faults"]);
}

#[test]
fn a_vote_is_linked_to_an_earlier_import() {
    let import = "2026-12-28  7:58:45 18 [Note] InnoDB: Importing tablespace for table 'audit/events' that was exported from host 'db3'\n";
    let error = "2026-12-28  7:58:50 1 [ERROR] Slave SQL";
    let evidence = Evidence::of("binlog-filter-loses-a-vote").with_options("3", "");
    let screen = evidence.edit("3", LOG, |text| text.replacen(error, &format!("{import}{error}"), 1)).run(&["--brief"]);
    assert_phrases(&screen, &["FAILURE", "At 07:58:45, db3 imported a tablespace of audit.events"], &[]);
}

#[test]
fn a_missing_compression_provider_is_not_a_wrong_key() {
    let evidence = Evidence::of("compression-provider-missing");
    assert_phrases(
        &evidence.run_on_logs(&["--full"]),
        &["innodb-compression-provider-missing"],
        &["encryption key differs"],
    );
}

#[test]
fn a_report_does_not_leak_the_object_of_a_skipped_statement() {
    assert_phrases(
        &Evidence::of("skipped-alter-shifts-values").run(&["report", "-o", "-"]),
        &["ALTER TABLE"],
        &["stock"],
    );
}
