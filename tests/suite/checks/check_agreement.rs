//! Tests that `check` agrees with what real servers do with an option file, and how it words the answer.

use galera_rca_document::{Document, Verdict};
use galera_rca_node::configuration::table::{OptionTable, tables_for};
use galera_rca_rules::schema::Severity;
use galera_rca_rules::tables::StartupOutcome;

use crate::support::option_files::{RECORDED_SERVERS, check_text, edited_base, patched_text, recorded_cases};
use crate::support::{Sandbox, assert_phrases};

/// The errors that a file may get although its server became Synced. The recorded servers bootstrap a cluster of their
/// own, and these settings keep a node from joining another one.
const JOIN_ERRORS: [&str; 6] = [
    "cluster-address-empty",
    "cluster-address-malformed",
    "new-cluster-in-option-file",
    "node-address-unusable",
    "receive-address-unusable",
    "sst-method-unknown",
];

fn has_rule(document: &Document, rule: &str) -> bool {
    document.diagnoses.iter().any(|diagnosis| diagnosis.rule == rule)
}

/// Returns whether the answer of `check` for a known series fits the server's `result`.
fn agrees(result: char, document: &Document) -> bool {
    let mut errors = document.diagnoses.iter().filter(|diagnosis| diagnosis.severity >= Severity::Error);
    let outcome = document.startup[0].outcome;
    match result {
        // The recorded servers have no installed plugins or time zones, which another data directory may have.
        'R' => outcome == StartupOutcome::DoesNotStart || has_rule(document, "server-option-needs-installation"),
        'S' => matches!(outcome, StartupOutcome::Standalone | StartupOutcome::NotGalera),
        _ => {
            matches!(outcome, StartupOutcome::Joins | StartupOutcome::MayNotJoin | StartupOutcome::DoesNotJoin)
                && errors.all(|error| JOIN_ERRORS.contains(&error.rule.as_str()))
        }
    }
}

fn assert_agreement(server: usize) {
    let (series, _) = RECORDED_SERVERS[server];
    let cases = recorded_cases();
    assert!(cases.len() >= 500);
    let mut failures = Vec::new();
    for case in &cases {
        let document = check_text(&case.text, Some(series));
        if !agrees(case.results[server], &document) {
            failures.push(format!("{}\n    {}", case.line, document.startup[0].summary));
        }
        let Some(patched) = patched_text(&case.text, &document) else { continue };
        let after = check_text(&patched, Some(series)).startup.remove(0);
        let has_lost_a_line = patched.lines().count() < case.text.lines().count();
        if has_lost_a_line || (case.results[server] == 'S' && after.outcome < StartupOutcome::NotGalera) {
            failures.push(format!("{}\n    the patch removes a line or enables Galera", case.line));
        }
        let is_listed = after.rule.as_ref().is_some_and(|rule| document.corrections[0].undecided.contains(rule));
        if after.outcome == StartupOutcome::DoesNotStart && !(case.results[server] == 'R' && is_listed) {
            failures.push(format!("{}\n    after the patch, {}", case.line, after.summary));
        }
    }
    assert!(failures.is_empty(), "{} of {} cases:\n{}", failures.len(), cases.len(), failures.join("\n"));
}

#[test]
fn check_agrees_with_mariadb_10_11() {
    assert_agreement(0);
}

#[test]
fn check_agrees_with_mariadb_11_8() {
    assert_agreement(1);
}

#[test]
fn without_a_version_every_refusal_is_at_least_a_warning_and_no_start_is_denied() {
    let mut failures = Vec::new();
    for case in recorded_cases() {
        let document = check_text(&case.text, None);
        let forecast = &document.startup[0];
        let is_missed = case.results.contains(&'R') && forecast.outcome < StartupOutcome::MayNotStart;
        let is_denied = !case.results.contains(&'R') && forecast.outcome == StartupOutcome::DoesNotStart;
        if is_missed || is_denied {
            failures.push(format!("{}\n    {}", case.line, forecast.summary));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn a_series_without_a_table_uses_its_neighbors() {
    for (series, expected) in [
        ("10.4", "10.5"),
        ("10.6", "10.5 10.11"),
        ("10.11", "10.11"),
        ("11.4", "10.11 11.8"),
        ("12.1", "11.8"),
        ("8.0", ""),
    ] {
        let tables = tables_for(series.parse().ok()).iter().map(OptionTable::series);
        assert_eq!(tables.map(|series| series.to_string()).collect::<Vec<_>>().join(" "), expected);
    }
    for (line, series, outcome) in [
        ("+wsrep_replicate_myisam = OFF", "10.6", Some(StartupOutcome::MayNotStart)),
        ("+wsrep_replicate_myisam = OFF", "11.4", Some(StartupOutcome::DoesNotStart)),
        ("+a_future_variable = 1", "12.1", Some(StartupOutcome::MayNotStart)),
        ("+pxc_strict_mode = ENFORCING", "8.0", Some(StartupOutcome::Joins)),
    ] {
        let document = check_text(&edited_base(&[line]), Some(series));
        assert_eq!(document.startup.first().map(|forecast| forecast.outcome), outcome, "{line} on {series}");
    }
}

/// Runs `check` on the base file with `edits`, and returns the report with each paragraph on one line.
fn report(edits: &[&str], arguments: &[&str]) -> String {
    let sandbox = Sandbox::new();
    sandbox.write("my.cnf", edited_base(edits));
    sandbox.run(&[&["check", "--width=1000", "my.cnf"], arguments].concat()).text()
}

/// Asserts that the first line of `report` contains `headline`, and that the report has `required` in order, and none
/// of `forbidden`.
#[track_caller]
fn assert_report(report: &str, headline: &str, required: &[&str], forbidden: &[&str]) {
    let first_paragraph = Vec::from_iter(report.lines().take(2).map(str::trim)).join(" ");
    assert!(first_paragraph.contains(headline), "{report}");
    assert_phrases(report, required, forbidden);
}

/// Returns the lines that the patch removes and adds.
fn changed_lines(edits: &[&str]) -> Vec<String> {
    let diff = report(edits, &["--diff"]);
    diff.lines().skip(2).filter(|line| !line.starts_with('@')).map(str::to_owned).collect()
}

#[test]
fn first_line_answers_whether_the_node_starts_and_advice_follows() {
    let starts = "db1 will start and can join the cluster";
    assert_report(&report(&[], &[]), starts, &["ADVICE Cluster traffic is not encrypted"], &["two-node cluster"]);
    let two = "+wsrep_cluster_address = gcomm://10.0.0.1,10.0.0.2";
    assert_report(&report(&[two], &[]), starts, &["makes the other non-Primary", "garbd"], &[]);
    assert_report(&report(&[two, "+wsrep_provider_options = pc.weight=2"], &[]), starts, &[], &["two-node cluster"]);
    assert_report(&report(&[two, "+wsrep_node_address = 10.0.0.3"], &[]), starts, &[], &["two-node cluster"]);
}

#[test]
fn group_names_are_case_insensitive() {
    let empty = "+wsrep_cluster_address = gcomm://";
    assert_eq!(report(&["-[mysqld]", "^[MYSQLD]"], &[]), report(&[], &[]));
    assert_report(&report(&["-[mysqld]", "^[Galera]", empty], &[]), "An empty gcomm://", &[], &[]);
}

#[test]
fn a_file_without_galera_is_not_healthy() {
    assert_report(&report(&["-wsrep_"], &[]), "not a Galera configuration", &[], &["HEALTHY"]);
    assert_eq!(check_text(&edited_base(&["-wsrep_"]), None).verdict, Verdict::Unknown);
    for (removed, rule) in [("-wsrep_on", "wsrep-off"), ("-wsrep_provider", "provider-not-named")] {
        let text = report(&[removed, "+wsrep_cluster_address = gcomm://"], &[]);
        assert_report(&text, "will start standalone", &[rule], &["HEALTHY"]);
    }
}

#[test]
fn a_status_variable_is_not_renamed() {
    for line in ["wsrep_ready = ON", "wsrep_cluster_size = 3"] {
        let edit = format!("+{line}");
        assert_report(&report(&[&edit], &[]), "db1 will not start", &["read-only status"], &["misspelling of"]);
        assert_eq!(changed_lines(&[&edit]), [""; 0]);
    }
}

#[test]
fn tls_in_an_overridden_line_is_reported_first_and_left_to_the_user() {
    let tls = "socket.ssl_cert=/srv/c.pem;socket.ssl_key=/srv/k.pem;socket.ssl_ca=/srv/a.pem";
    let lines = [tls, "evs.send_window=64", "gcs.fc_limit=100", "gcache.size=1G"]
        .map(|options| format!("+wsrep_provider_options = \"{options}\""));
    let edits = lines.each_ref().map(String::as_str);
    let merged = format!("\"gcache.size=1G; {}; evs.send_window=64; gcs.fc_limit=100\"", tls.replace(';', "; "));
    let headline = "TLS is disabled because the last wsrep_provider_options line overrides 3 earlier lines";
    assert_report(&report(&edits, &[]), headline, &[&merged], &["/etc/mysql/ssl"]);
    assert_eq!(changed_lines(&edits), [""; 0]);
}

#[test]
fn a_removed_variable_is_reported_with_its_series() {
    let myisam = ["+wsrep_replicate_myisam = OFF"];
    assert_report(
        &report(&myisam, &[]),
        "may not start: This wsrep_replicate_myisam setting prevents startup on MariaDB 10.11 or 11.8",
        &["removed in 10.7", "wsrep_mode"],
        &[],
    );
    assert_report(
        &report(&myisam, &["--server-version=10.11.19"]),
        "will not start",
        &["CRITICAL", "removed in 10.7"],
        &[],
    );
    assert_report(&report(&myisam, &["--server-version=10.5"]), "will start and can join", &[], &[]);
    assert_report(
        &report(&["+innodb_additional_mem_pool_size = 16M"], &[]),
        "will not start",
        &["removed in 10.2"],
        &[],
    );

    let sandbox = Sandbox::new();
    sandbox.write("my.cnf", edited_base(&myisam));
    sandbox.write(
        "error.log",
        "2026-11-24  7:48:29 0 [Note] Starting MariaDB 10.11.9-MariaDB source revision 58 as process 7\n",
    );
    let document = sandbox.run(&["check", "--json", "my.cnf", "error.log"]).json();
    assert_eq!(document["startup"][0]["outcome"], "does-not-start");
}

#[test]
fn variables_of_other_products_and_misspellings_are_explained() {
    for (line, explanation) in [
        ("+pxc_strict_mode = ENFORCING", "was probably written for Percona XtraDB Cluster"),
        ("+gtid_mode = ON", "was probably written for MySQL"),
        ("+log_timestamps = SYSTEM", "was probably written for MySQL"),
        ("+innodb_bufer_pool_size = 1G", "misspelling of innodb_buffer_pool_size"),
    ] {
        assert_report(&report(&[line], &[]), "db1 will not start", &["CRITICAL", explanation], &[]);
    }
}

#[test]
fn an_invalid_value_is_reported_with_the_valid_ones() {
    for (line, choices) in [
        ("+wsrep_debug = ON", "NONE, SERVER, TRANSACTION, STREAMING, CLIENT"),
        ("+wsrep_mode = REPLICATE_MYSAM", "REPLICATE_MYISAM, REPLICATE_ARIA"),
        ("+wsrep_OSU_method = NBO", "TOI, RSU"),
    ] {
        assert_report(&report(&[line], &[]), "db1 will not start: Invalid value", &["CRITICAL", choices], &[]);
    }
}

#[test]
fn the_diff_keeps_what_a_line_was_meant_to_set() {
    for (line, corrected) in [
        ("innodb_buffer_pool_size = 1.5G", "innodb_buffer_pool_size = 1536M"),
        ("max_connections = 100 ; per node", "max_connections = 100"),
        ("max_connections: 100", "max_connections = 100"),
        ("transaction-isolation = READ_COMMITTED", "transaction-isolation = READ-COMMITTED"),
    ] {
        assert_eq!(changed_lines(&[&format!("+{line}")]), [format!("-{line}"), format!("+{corrected}")]);
    }
    // Without these lines, the server would store plaintext or listen on all addresses.
    for line in ["+innodb_encrypt_tables = ON", "+bind-address = <address>"] {
        assert_eq!(changed_lines(&[line]), [""; 0]);
    }
}

#[test]
fn sst_method_in_typographic_quotes_is_kept() {
    let changed = changed_lines(&["+wsrep_sst_method = “rsync”"]);
    assert!(changed.contains(&"+wsrep_sst_method = \"rsync\"".to_owned()), "{changed:?}");
}

#[test]
fn typographic_quotes_are_named_and_both_removed() {
    let edits = ["-wsrep_cluster_address", "+wsrep_cluster_address = ”gcomm://10.0.0.1,10.0.0.2,10.0.0.3”"];
    assert_report(&report(&edits, &[]), "has invalid quotes", &["typographic"], &["does not begin with gcomm"]);
    assert_eq!(changed_lines(&edits)[1], "+wsrep_cluster_address = \"gcomm://10.0.0.1,10.0.0.2,10.0.0.3\"");
}

#[test]
fn the_diff_leaves_every_uncertain_change_to_the_user() {
    let cases: [&[&str]; 18] = [
        // Encryption
        &["+wsrep_provider_options = \"socket.ssl_certfile=/c.pem;socket.ssl_keyfile=/k.pem\""],
        &["+wsrep_provider_options = \"socket.ssl_cret=/c.pem\""],
        &["+require_secure_transprot = ON"],
        &["+innodb_encrypt_tables = yes"],
        // Replication
        &["-wsrep_on", "+wsrep_cluster_address = gcomm://"],
        &["+wsrep_on = OFF"],
        &["-wsrep_on", "+wsrep_onn = ON"],
        &["-wsrep_provider", "+wsrep_providr = /usr/lib/galera/libgalera_smm.so"],
        &["-wsrep_cluster_address", "+wsrep_cluster_adress = gcomm://"],
        &["+wsrep_replicate_myisam = ON"],
        // Continuation lines
        &["+wsrep_provider_options = \"gcache.size=1G;", "+gcs.fc_limit=64;", "+pc.weight=2\""],
        &["+sql_mode = STRICT_TRANS_TABLES, NO_ZERO_DATE,", "+NO_ZERO_IN_DATE"],
        // Changes that would drop a setting or replace its value
        &["+max_connections = 100; wait_timeout = 5"],
        &["+wsrep_cluster_nmae = other"],
        &["+wsrep_provider_options = \"gcache.size=lots\""],
        &["+innodb_force_recovery = 3"],
        // Passwords
        &["+report_pasword = MARKER"],
        &["+wsrep_sst_atuh = sst:MARKER"],
    ];
    for edits in cases {
        let sandbox = Sandbox::new();
        sandbox.write("my.cnf", edited_base(edits));
        let output = sandbox.run(&["check", "--server-version=10.11", "--diff", "my.cnf"]);
        assert_eq!(output.text(), "", "{edits:?}");
        assert!(output.stderr.contains("your decision is required"), "{edits:?}: {}", output.stderr);
        assert!(!(report(edits, &[]) + &output.stderr).contains("MARKER"), "{edits:?}");
    }
}

#[test]
fn the_diff_corrects_one_provider_option_and_keeps_the_others() {
    let line = "wsrep_provider_options = 'socket.ssl_keyfile=/k.pem; gcs.fc_limt=64;no value'";
    let expected = [format!("-{line}"), format!("+{}", line.replace("limt", "limit"))];
    assert_eq!(changed_lines(&[&format!("+{line}")]), expected);
}
