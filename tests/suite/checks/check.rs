//! End-to-end tests of `galera-rca check` on healthy configurations and on configuration faults taken from real
//! clusters.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Output;

use assert_cmd::Command;
use assert_cmd::assert::OutputAssertExt as _;
use galera_rca_document::{Diagnosis, Document, EvidenceRole, Verdict};
use galera_rca_node::configuration::load;
use galera_rca_readiness::NodeConfig;
use galera_rca_readiness::configuration::{GcacheTargets, findings};
use galera_rca_rules::schema::Severity;
use proptest::prelude::*;
use tempfile::TempDir;

use crate::support::option_files::{apply_diff, in_memory_files};
use crate::support::prerequisites::require_programs;
use crate::support::wait::TimedCommand as _;
use crate::support::{Sandbox, assert_phrases};

/// The option file of one node of a healthy cluster.
const HEALTHY_CONFIG: &str = include_str!("../../check/node3.cnf");

fn check(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_galera-rca"))
        .arg("check")
        .args(arguments)
        .env("NO_COLOR", "1")
        .timed_output()
        .expect("the program starts")
}

fn check_document(arguments: &[&str]) -> Document {
    let output = check(&[arguments, &["--format", "json"]].concat());
    serde_json::from_slice(&output.stdout).unwrap_or_else(|error| panic!("{error}: {output:?}"))
}

fn fixture_path(name: &str) -> String {
    format!("{}/tests/check/{name}", env!("CARGO_MANIFEST_DIR"))
}

fn find_diagnosis<'a>(document: &'a Document, id: &str) -> &'a Diagnosis {
    let rule_ids: Vec<&str> = document.diagnoses.iter().map(|diagnosis| diagnosis.rule.as_str()).collect();
    document
        .diagnoses
        .iter()
        .find(|diagnosis| diagnosis.rule == id)
        .unwrap_or_else(|| panic!("{id} is not among {rule_ids:?}"))
}

/// Returns the rule ids of all diagnoses with severity warning or higher.
fn serious_rules(document: &Document) -> Vec<&str> {
    let serious = document.diagnoses.iter().filter(|diagnosis| diagnosis.severity >= Severity::Warning);
    serious.map(|diagnosis| diagnosis.rule.as_str()).collect()
}

/// Returns the healthy configuration with one change, in one of three forms.
///
/// - `name = value` replaces that option in the server's group, or adds it.
/// - `key=value` with a dot in the key sets a provider option; an empty value removes it.
/// - `[sst] option` appends the option to the `[sst]` group.
fn config_with_change(change: &str) -> String {
    if let Some(option) = change.strip_prefix("[sst]") {
        return format!("{HEALTHY_CONFIG}{option}\n");
    }
    let name = change.split(['=', ' ']).next().expect("a name");
    if name.contains('.') {
        let change_provider_options = |line: &str| {
            let parts: Vec<&str> = line.split(';').filter(|part| !part.contains(&format!("{name}="))).collect();
            let line = parts.join(";");
            let line = if line.ends_with('"') { line } else { format!("{line}\"") };
            if change.ends_with('=') { line } else { line.replace("evs.version=1", &format!("evs.version=1;{change}")) }
        };
        let lines = HEALTHY_CONFIG
            .lines()
            .map(|line| if line.contains("evs.version") { change_provider_options(line) } else { line.to_owned() });
        return lines.collect::<Vec<_>>().join("\n");
    }
    let other_lines: Vec<&str> =
        HEALTHY_CONFIG.lines().filter(|line| line.split([' ', '=']).next() != Some(name)).collect();
    other_lines.join("\n").replace("[mariadbd]", &format!("[mariadbd]\n{change}"))
}

fn write_file(directory: &TempDir, name: &str, text: &str) -> String {
    let path: PathBuf = directory.path().join(name);
    fs::create_dir_all(path.parent().expect("a folder")).expect("made");
    fs::write(&path, text).expect("written");
    path.to_string_lossy().into_owned()
}

/// Faults from a test cluster that show in the configuration of a single node: the change (see [`config_with_change`]),
/// the expected rule and its severity.
const FAULTS: [(&str, &str, Severity); 38] = [
    ("evs.no_such_option=1", "provider-option-unknown", Severity::Critical),
    ("evs.suspect_timeout=5 seconds", "provider-option-bad-value", Severity::Critical),
    ("gcache.size=lots", "provider-option-bad-value", Severity::Critical),
    ("repl.max_ws_size=1G", "provider-option-bad-value", Severity::Critical),
    ("gcs.fc_limit=08", "provider-option-bad-value", Severity::Critical),
    ("evs.inactive_timeout=PT1.5M", "provider-option-bad-value", Severity::Critical),
    ("evs.inactive_timeout=PT15000MS", "provider-duration-in-minutes", Severity::Warning),
    ("wsrep_on = TRUE", "wsrep-on-skips-recovery", Severity::Warning),
    ("evs.inactive_timeout=PT2S", "evs-timeouts-contradict", Severity::Warning),
    ("evs.keepalive_period=PT3S", "evs-timeouts-refused", Severity::Critical),
    ("pc.weight=300", "provider-option-out-of-range", Severity::Critical),
    ("socket.ssl_cipher=AES-256-STRONG", "tls-cipher-list-invalid", Severity::Critical),
    ("socket.ssl_cipher=TLS_AES_256_GCM_SHA384", "tls-cipher-tls13-name", Severity::Critical),
    ("socket.ssl_compression=YES", "tls-compression-deprecated", Severity::Info),
    ("socket.ssl_key=", "tls-options-incomplete", Severity::Critical),
    ("socket.ssl_ca=", "tls-ca-not-named", Severity::Warning),
    ("gmcast.listen_addr=tcp://192.0.2.33:4567", "addresses-differ", Severity::Warning),
    ("ist.recv_addr=192.0.2.33:4568", "addresses-differ", Severity::Warning),
    ("gcache.size=1M", "gcache-small", Severity::Info),
    ("pc.ignore_sb=true", "split-brain-allowed", Severity::Warning),
    ("wsrep_sst_receive_address = 10.77.0.33:4444", "addresses-differ", Severity::Warning),
    ("wsrep_cluster_adress = gcomm://10.77.0.1", "server-variable-unknown", Severity::Critical),
    ("wsrep_cluster_address = 10.77.0.1,10.77.0.2", "cluster-address-without-scheme", Severity::Critical),
    ("wsrep_cluster_address = gcomm://10.77.0.3", "cluster-address-only-self", Severity::Error),
    ("wsrep_cluster_address = gcomm://", "cluster-address-empty", Severity::Error),
    ("wsrep_node_address = 0.0.0.0", "node-address-unusable", Severity::Critical),
    ("wsrep_sst_method = xtrabackup-v2", "sst-method-unknown", Severity::Critical),
    ("wsrep_max_ws_rows = 1000", "row-limit-set", Severity::Info),
    ("wsrep_on = OFF", "wsrep-off", Severity::Error),
    ("wsrep_on = yes", "wsrep-on-not-understood", Severity::Error),
    ("wsrep_provider = none", "provider-not-named", Severity::Error),
    ("binlog_format = STATEMENT", "binlog-format-not-row", Severity::Critical),
    ("innodb_autoinc_lock_mode = 1", "autoinc-lock-mode", Severity::Warning),
    ("innodb_force_recovery = 6", "force-recovery-left", Severity::Error),
    ("port = 4568", "ports-clash", Severity::Critical),
    ("[sst] ssl-mode=VERIFYCA", "sst-tls-bad-mode", Severity::Critical),
    ("[sst] sst-initial-timeout=10", "sst-timeout-short", Severity::Warning),
    ("[sst] ssl-mode=DISABLED", "sst-plaintext", Severity::Warning),
];

#[test]
fn single_node_faults_are_detected() {
    let directory = TempDir::new().expect("a folder");
    let mut failures = Vec::new();
    for (change, id, severity) in FAULTS {
        let path = write_file(&directory, "my.cnf", &config_with_change(change));
        let document = check_document(&[&path]);
        let Some(diagnosis) = document.diagnoses.iter().find(|candidate| candidate.rule == id) else {
            failures.push(format!("{change}: {id} is not among {:?}", serious_rules(&document)));
            continue;
        };
        if diagnosis.severity != severity || diagnosis.node != "node3" {
            failures.push(format!("{change}: {:?} on {}", diagnosis.severity, diagnosis.node));
        }
        let cites = diagnosis.evidence.first().is_some_and(|line| line.line > 0 && line.input == path);
        let has_fix = diagnosis.remedy.iter().any(|remedy| !remedy.paste.is_empty());
        if !cites || !has_fix || diagnosis.references.is_empty() {
            failures.push(format!("{change}: cites {cites}, mends {has_fix}: {diagnosis:?}"));
        }
        // There must be no false positives besides the expected rule.
        let others: Vec<&str> = serious_rules(&document).into_iter().filter(|rule| *rule != id).collect();
        if !others.is_empty() {
            failures.push(format!("{change}: also {others:?}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Pasting the suggested line fixes the fault and introduces no new one.
#[test]
fn suggested_line_fixes_the_fault() {
    let directory = TempDir::new().expect("a folder");
    for (change, id, _) in FAULTS {
        // These suggestions hold example addresses or files that the user must replace. All others work as printed.
        if ["cluster-address-empty", "node-address-unusable", "ports-clash", "cluster-address-only-self"].contains(&id)
        {
            continue;
        }
        let text = config_with_change(change);
        let before = check_document(&[&write_file(&directory, "my.cnf", &text)]);
        let paste = &find_diagnosis(&before, id).remedy[0].paste;
        let fixed = if change.starts_with("[sst]") {
            format!("{text}\n{paste}\n")
        } else {
            // The suggested line replaces the faulty one.
            let name = |line: &str| line.split([' ', '=']).next().map(str::to_owned);
            let replaced_names = [name(paste), Some("wsrep_cluster_adress".to_owned())];
            let other_lines: Vec<&str> = text.lines().filter(|line| !replaced_names.contains(&name(line))).collect();
            format!("{}\n[galera]\n{paste}\n", other_lines.join("\n"))
        };
        let after = check_document(&[&write_file(&directory, "my.cnf", &fixed)]);
        let remaining: Vec<&str> =
            after.diagnoses.iter().map(|diagnosis| diagnosis.rule.as_str()).filter(|rule| *rule == id).collect();
        assert!(
            remaining.is_empty() && serious_rules(&after).is_empty(),
            "{change}: {:?} after\n{paste}",
            serious_rules(&after)
        );
    }
}

/// Returns the results of `check` before and after the output of `check --diff` is applied.
fn check_before_and_after_patch(text: &str) -> (Document, Document) {
    let directory = TempDir::new().expect("a folder");
    let path = write_file(&directory, "a copy/my.cnf", text);
    let before = check_document(&[&path]);
    let diff = String::from_utf8(check(&["--diff", &path]).stdout).expect("UTF-8");
    fs::write(&path, apply_diff(text, &diff)).expect("written");
    (before, check_document(&[&path]))
}

#[test]
#[ignore = "needs patch"]
fn patch_program_accepts_the_diff() {
    require_programs(&["patch"]);
    let single_faults = FAULTS.into_iter().map(|(change, _, _)| config_with_change(change));
    for text in single_faults.chain([FAULTS_THAT_HIDE_EACH_OTHER.to_owned()]) {
        let directory = TempDir::new().expect("a folder");
        let path = write_file(&directory, "a copy/my.cnf", &text);
        let diff = String::from_utf8(check(&["--diff", &path]).stdout).expect("UTF-8");
        Command::new("patch")
            .args(["-d/", "-p0"])
            .write_stdin(diff.as_str())
            .timed_output()
            .expect("it runs")
            .assert()
            .success();
        let patched = fs::read_to_string(&path).expect("the patched file");
        assert_eq!(patched.trim_end(), apply_diff(&text, &diff).trim_end(), "{diff}");
    }
}

#[test]
fn diff_fixes_only_the_faults_that_need_no_decision() {
    let certain = [
        "provider-duration-in-minutes",
        "wsrep-on-skips-recovery",
        "cluster-address-without-scheme",
        "binlog-format-not-row",
        "autoinc-lock-mode",
    ];
    for (change, id, _) in FAULTS {
        let (before, after) = check_before_and_after_patch(&config_with_change(change));
        if certain.contains(&id) {
            assert_eq!(serious_rules(&after), [""; 0], "{id}: {:?}", before.corrections);
        } else {
            assert!(before.corrections.is_empty(), "{id}: {:?}", before.corrections);
        }
    }
}

/// The real server refused the patched file when the patch named certificate files that nobody had created.
#[test]
fn diff_does_not_invent_the_path_of_a_key() {
    let (before, after) = check_before_and_after_patch(&config_with_change("socket.ssl_key="));
    assert!(before.corrections.iter().all(|correction| correction.diff.is_empty()), "{:?}", before.corrections);
    assert_eq!(serious_rules(&after), ["tls-options-incomplete"]);
    // The correction of another provider option must not bring the path into the patch either.
    let (_, after) = check_before_and_after_patch(&config_with_change("socket.ssl_key=; repl.commit_order=4"));
    assert!(serious_rules(&after).contains(&"tls-options-incomplete"), "{:?}", serious_rules(&after));
}

/// An option file in which some faults appear only after others are fixed. It has no final line feed.
const FAULTS_THAT_HIDE_EACH_OTHER: &str = "[mysqld]\n\twsrep_on\t= TRUE\nwsrep_provider=/usr/lib/galera/libgalera_smm.so\nwsrep_sst_auth=sst:hunter2\n  \
    binlog_format=STATEMENT # old\nwsrep_provider_options='gcache.size=4G'\n\
    wsrep_cluster_adress=10.0.0.1,10.0.0.2,10.0.0.3\n[galera]\nwsrep_provider_options='gcs.fc_limitt=100'";

#[test]
fn diff_fixes_faults_that_hide_each_other_and_lists_the_rest() {
    let (before, after) = check_before_and_after_patch(FAULTS_THAT_HIDE_EACH_OTHER);
    let corrections = &before.corrections[0];
    let mut remaining = serious_rules(&after);
    remaining.sort_unstable();
    assert_eq!(remaining, corrections.undecided, "{corrections:#?}");
    assert_eq!(corrections.undecided, ["group-traffic-plaintext", "provider-options-replaced"]);
    let diff = corrections.diff.join("\n");
    let line = corrections.diff.iter().find(|line| line.starts_with("+wsrep_provider_options")).expect("a line");
    assert!(
        line.contains("'gcs.fc_limit=100'") && !diff.contains("gcache.size") && !diff.contains("hunter2"),
        "{diff}"
    );
    assert!(after.corrections.is_empty());
}

/// Returns the lines that `check --diff` adds to a healthy node with `change`, and asserts that the fault is gone.
fn added_lines(change: &str) -> Vec<String> {
    let (before, after) = check_before_and_after_patch(&config_with_change(change));
    assert_eq!(serious_rules(&after), [""; 0], "{change}");
    let added = before.corrections[0].diff.iter().filter(|line| !line.starts_with("+++"));
    added.filter_map(|line| line.strip_prefix('+')).map(str::to_owned).collect()
}

#[test]
fn the_diff_leaves_an_unknown_name_instead_of_guessing() {
    let has_patch = |change| !check_before_and_after_patch(&config_with_change(change)).0.corrections.is_empty();
    for line in [
        "wsrep_cluster_size = 3",
        "wsrep_ready = ON",
        "wsrep_node = db1",
        "wsrep_resync = 1",
        "wsrep_recovery = ON",
        "wsrep_new_clustr = 1",
        "wsrep_debugg = ON",
        "wsrep_slave_k_checks = OFF",
        "wsrep_min_ws_rows = 5",
    ] {
        assert!(!has_patch(line), "{line}");
    }
    for option in ["gcache.min_size=777M", "gcs.fc_size=777", "evs.recv_window=777", "pc.height=177"] {
        assert!(!has_patch(option), "{option}");
    }
    let (before, _) = check_before_and_after_patch(&config_with_change("wsrep_cluster_size = 3"));
    let report = serde_json::to_string(find_diagnosis(&before, "server-variable-unknown")).expect("JSON");
    assert!(report.contains("status variable") && !report.contains("wsrep_cluster_name"), "{report}");
}

#[test]
fn the_diff_corrects_a_misspelling_and_keeps_the_value() {
    assert_eq!(added_lines("wsrep_retry_autocomit = 3"), ["wsrep_retry_autocommit = 3"]);
    assert_eq!(added_lines("wsrep_status_flie = \"/srv/a #1\""), ["wsrep_status_file = \"/srv/a #1\""]);
    assert!(added_lines("gcs.fc_limt=77").concat().contains("gcs.fc_limit=77"));
}

#[test]
fn a_healthy_node_is_clean() {
    let document = check_document(&[&fixture_path("node3.cnf")]);
    assert_eq!(serious_rules(&document), Vec::<&str>::new());
    assert_eq!(document.verdict, Verdict::Healthy);
    assert_eq!(document.cluster.name, None);
}

/// Checks the option files of the Debian package, both unchanged and with `wsrep_on` enabled.
#[test]
fn the_default_of_debian_is_clean() {
    let directory = TempDir::new().expect("a folder");
    for wsrep_on in [false, true] {
        for path in ["my.cnf", "conf.d/mysql.cnf", "mariadb.conf.d/50-server.cnf", "mariadb.conf.d/60-galera.cnf"] {
            let text = fs::read_to_string(fixture_path(&format!("debian12/{path}"))).expect("a file");
            let text = if wsrep_on { text.replace("#wsrep_on ", "wsrep_on ") } else { text };
            write_file(&directory, path, &text);
        }
        let output = check(&[&directory.path().to_string_lossy(), "--fail-on", "warning"]);
        let text = String::from_utf8_lossy(&output.stdout);
        assert_eq!(output.status.code(), Some(0), "{text}");
        assert_eq!(text.contains("Galera is enabled, but no cluster is configured"), wsrep_on, "{text}");
        assert!(text.contains("this is not a Galera configuration") && !text.contains("HEALTHY"), "{text}");
    }
}

#[test]
fn guide_example_has_findings_until_corrected() {
    assert_eq!(serious_rules(&check_document(&[&fixture_path("guide-corrected.cnf")])), Vec::<&str>::new());
    let printed = check_document(&[&fixture_path("guide-printed.cnf")]);
    for id in [
        "tls-cipher-without-effect",
        "tls-cipher-without-forward-secrecy",
        "tls-compression-deprecated",
        "sst-plaintext",
    ] {
        find_diagnosis(&printed, id);
    }
}

/// Checks three copies of the healthy configuration, each with its own node name and address, with `change` applied to
/// node3.
fn check_cluster(directory: &TempDir, change: &str) -> Document {
    let mut arguments = Vec::new();
    for number in 1..=3 {
        let text = if number == 3 { config_with_change(change) } else { HEALTHY_CONFIG.to_owned() };
        let text = text.replace("node3", &format!("node{number}"));
        let with_node_address = |line: &str| {
            if line.starts_with("wsrep_cluster_address") {
                line.to_owned()
            } else {
                line.replace("10.77.0.3", &format!("10.77.0.{number}"))
            }
        };
        let text = text.lines().map(with_node_address).collect::<Vec<_>>().join("\n");
        arguments.push("--node".to_owned());
        arguments.push(format!("node{number}={}", write_file(directory, &format!("{number}/my.cnf"), &text)));
    }
    check_document(&arguments.iter().map(String::as_str).collect::<Vec<_>>())
}

/// Faults that only a comparison of nodes reveals: the change on node3, the expected rule and the blamed nodes.
const DIFFERENCES: [(&str, &str, &str); 10] = [
    ("wsrep_cluster_name = prod-galera", "cluster-name-mismatch", "node3"),
    ("wsrep_node_name = node2", "duplicate-node-name", "node3"),
    ("wsrep_node_address = 10.77.0.2", "duplicate-node-address", "node2, node3"),
    ("innodb_page_size = 8K", "server-setting-differs", "node3"),
    ("socket.ssl=no", "tls-on-some-nodes", "node3"),
    ("[sst] ssl-mode=DISABLED", "sst-encrypted-on-some-nodes", "node3"),
    ("wsrep_sst_method = mariabackup", "sst-method-differs", "node3"),
    ("cert.max_length=1000", "provider-option-must-be-same", "node3"),
    ("evs.suspect_timeout=PT10S", "provider-option-differs", "node3"),
    ("lower_case_table_names = 1", "server-setting-differs", "node3"),
];

#[test]
fn nodes_are_compared() {
    let directory = TempDir::new().expect("a folder");
    for same in ["wsrep_slave_threads = 2", "innodb_page_size = 016384", "lower_case_table_names = 00"] {
        assert_eq!(serious_rules(&check_cluster(&directory, same)), Vec::<&str>::new(), "{same}");
    }
    for (change, id, node) in DIFFERENCES {
        let document = check_cluster(&directory, change);
        let diagnosis = find_diagnosis(&document, id);
        assert_eq!(diagnosis.node, node, "{change}");
        assert!(diagnosis.evidence.iter().any(|line| line.input.contains("/3/")), "{change}: {:?}", diagnosis.evidence);
    }
}

/// A fault found in both a log and an option file gives one diagnosis, which cites the option's line as supporting
/// evidence.
#[test]
fn a_configuration_explains_a_log() {
    let directory = TempDir::new().expect("a folder");
    let option_file = write_file(&directory, "my.cnf", &config_with_change("evs.no_such_option=1"));
    let log = format!("{}/samples/opt-unknown-key/node3.log", env!("CARGO_MANIFEST_DIR"));
    assert!(Path::new(&log).is_file());
    let document = check_document(&[&option_file, &log]);
    let diagnosis = find_diagnosis(&document, "provider-option-unknown");
    assert_eq!(
        (diagnosis.rank, document.diagnoses.iter().filter(|other| other.rule == diagnosis.rule).count()),
        (1, 1)
    );
    let line = diagnosis.evidence.iter().find(|line| line.input == option_file).expect("the line of the file");
    assert_eq!(line.role, EvidenceRole::Supports);
    assert!(diagnosis.remedy[0].paste.starts_with("wsrep_provider_options = "));
    let roots = document.incidents.iter().filter_map(|incident| Some(document.root_cause_of(incident)?.title.as_str()));
    assert!(document.incidents.iter().map(|incident| incident.title.as_str()).eq(roots), "ranks are right");
}

#[test]
fn exit_status_and_formats_match_analyze() {
    let directory = TempDir::new().expect("a folder");
    let bad = write_file(&directory, "bad.cnf", &config_with_change("gcache.size=lots"));
    assert_eq!(check(&[&bad]).status.code(), Some(1));
    assert_eq!(check(&[&bad, "--format", "markdown"]).status.code(), Some(1));
    assert_eq!(check(&[&fixture_path("node3.cnf"), "--format", "ndjson"]).status.code(), Some(0));
    assert_eq!(check(&["/nowhere/my.cnf"]).status.code(), Some(2));
    let shown = Command::new(env!("CARGO_BIN_EXE_galera-rca")).args(["rules", "show", "ports-clash"]).timed_output();
    assert!(shown.expect("it starts").status.success());
}

#[test]
fn downtime_option_reports_write_rate_that_gcache_supports() {
    let document = check_document(&[&fixture_path("node3.cnf"), "--downtime", "4h"]);
    assert!(find_diagnosis(&document, "gcache-holds-rate").cause.contains("less than 73 KiB per second"));
}

/// An include that is missing next to a copied option file is reported. This host's own files are not read in its
/// place.
#[test]
fn includes_are_resolved_next_to_a_copied_file() {
    let directory = TempDir::new().expect("a folder");
    let start =
        write_file(&directory, "my.cnf", "[mysqld]\n!includedir /etc/mysql/conf.d/\n!include /etc/mysql/extra.cnf\n");
    write_file(&directory, "conf.d/b.cnf", "[mysqld]\nwsrep_on=yes\n");
    let document = check_document(&[&start]);
    assert!(find_diagnosis(&document, "wsrep-on-not-understood").evidence[0].input.ends_with("conf.d/b.cnf"));
    assert!(document.missing_evidence.iter().any(|missing| missing.what.contains("/etc/mysql/extra.cnf")));
}

#[test]
fn an_archive_or_directory_of_option_files_is_checked() {
    let folder = TempDir::new().expect("a folder");
    write_file(&folder, "nodes/db3/etc/mysql/my.cnf", "!includedir /etc/mysql/conf.d/\n");
    write_file(&folder, "nodes/db3/etc/mysql/conf.d/galera.cnf", &config_with_change("evs.no_such_option=1"));
    let file = fs::File::create(folder.path().join("etc.tar.gz")).expect("created");
    let mut archive = tar::Builder::new(flate2::write::GzEncoder::new(file, flate2::Compression::fast()));
    archive.append_dir_all("etc", folder.path().join("nodes/db3/etc")).expect("packed");
    archive.into_inner().expect("packed").finish().expect("packed");
    for input in ["etc.tar.gz", "nodes"] {
        let path = folder.path().join(input).display().to_string();
        assert_eq!(serious_rules(&check_document(&[&path])), ["provider-option-unknown"], "{input}");
        // Option files do not show that a cluster is healthy.
        Command::new(env!("CARGO_BIN_EXE_galera-rca")).arg(&path).timed_output().expect("it runs").assert().code(2);
    }
}

#[test]
fn passwords_are_not_shown() {
    let directory = TempDir::new().expect("a folder");
    let path = write_file(&directory, "my.cnf", &config_with_change("wsrep_sst_auht = sst:S3cret"));
    let output = check(&[&path, "--format", "json"]);
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("wsrep_sst_auth") && !text.contains("S3cret"), "{text}");
}

/// The programs and files of this host matter only when its own configuration is checked.
#[test]
fn missing_local_files_are_reported_only_with_here() {
    let directory = TempDir::new().expect("a folder");
    let path =
        write_file(&directory, "my.cnf", &config_with_change("wsrep_provider = /usr/lib64/nowhere/libgalera_smm.so"));
    assert!(!serious_rules(&check_document(&[&path])).contains(&"library-missing"));
    find_diagnosis(&check_document(&["--here", &path]), "library-missing");
}

#[test]
fn recursive_includes_terminate() {
    let text = b"[mysqld]\na=1\n!include /a.cnf\n!includedir /d\n";
    let files = in_memory_files(&[("/a.cnf", text), ("/d/a.cnf", text), ("/d/b.cnf", text), ("/d/c.cnf", text)]);
    let config = load(&files, &[Path::new("/a.cnf")]);
    assert!(config.files.len() <= 1000 && config.problems.iter().any(|fault| fault.message.contains("in a loop")));
}

/// Generates option files mostly from tokens that the parser recognizes, so that they are more than noise.
fn option_files() -> impl Strategy<Value = Vec<u8>> {
    let tokens = [
        "[mysqld]\n",
        "[mariadb-10.11]",
        "[client]\n",
        "[",
        "]",
        "wsrep_on",
        "wsrep_provider_options",
        "=",
        " = ",
        "\n",
        "\n",
        "\n",
        "\"",
        "'",
        "\\",
        "#",
        ";",
        " ",
        "\t",
        "a",
        "b-c_d",
        "loose-",
        "skip-",
        "\\n",
        "\\s",
        "\\q",
        "10.0.0.1",
        ",",
        "gcache.size",
        "evs.suspect_timeout",
        "PT5S",
        "1G",
        "ON",
        "gcomm://",
        "wsrep_cluster_address",
        "[sst]\n",
        "é",
        "\r",
        "wsrep_provider=x\n",
        "wsrep_on=ON\n",
        "socket.ssl_cipher",
        ":",
        "-",
        "$(reboot)",
        "\u{202e}",
    ];
    let known = prop::sample::select(tokens.to_vec()).prop_map(|token| token.as_bytes().to_vec());
    let token = prop_oneof![20 => known, 1 => prop::collection::vec(any::<u8>(), 1..4)];
    prop::collection::vec(token, 0..80).prop_map(|tokens| tokens.concat())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2000, ..ProptestConfig::default() })]

    /// Any file contents are parsed and checked without a panic.
    #[test]
    fn any_bytes_give_a_configuration(text in option_files()) {
        let config = load(&in_memory_files(&[("/my.cnf", &text)]), &[Path::new("/my.cnf")]);
        let lines = config.files[0].lines;
        prop_assert!(config.options.iter().all(|option| (1..=lines).contains(&option.position.line)));
        let targets = GcacheTargets { downtime: Some(3600.0), write_rate: Some(1e5) };
        let nodes = [NodeConfig::new(Some("a"), config.clone(), None), NodeConfig::new(Some("b"), config, Some("10.11"))];
        for finding in nodes.iter().flat_map(|node| findings(node, targets)) {
            let known = galera_rca_rules::tables::config_check(finding.check_id);
            prop_assert!(known.is_some(), "{} is a configuration check", finding.check_id);
        }
        galera_rca_readiness::cluster::findings(&nodes, &[], None);
    }
}

/// `my_print_defaults`, which uses the server's parser, finds the same options in random files.
#[test]
#[ignore = "needs my_print_defaults from MariaDB"]
fn option_files_are_read_as_the_server_does() {
    require_programs(&["my_print_defaults"]);
    let directory = TempDir::new().expect("a folder");
    let path = directory.path().join("my.cnf");
    let mut runner = proptest::test_runner::TestRunner::new(ProptestConfig { cases: 300, ..ProptestConfig::default() });
    let print_defaults = |path: &Path| {
        let option = format!("--defaults-file={}", path.display());
        std::process::Command::new("my_print_defaults")
            .args([&option, "mysqld"])
            .timed_output()
            .expect("my_print_defaults runs")
    };
    let assert_same_options = |text: Vec<u8>| {
        // Remove invalid UTF-8 and NUL bytes, which the two parsers display differently. The generated files hold no
        // passwords, which our parser would drop.
        let text = String::from_utf8_lossy(&text).replace('\u{fffd}', "?").replace('\0', "");
        // For an option without a name, the server's parser uses leftover memory as the name, so give it one.
        let with_name =
            |line: &str| if line.trim_start().starts_with('=') { format!("x{line}") } else { line.to_owned() };
        let text = text.split('\n').map(with_name).collect::<Vec<_>>().join("\n");
        fs::write(&path, &text).expect("written");
        let output = print_defaults(&path);
        let config = load(&in_memory_files(&[("/my.cnf", text.as_bytes())]), &[Path::new("/my.cnf")]);
        prop_assert_eq!(output.status.success(), !config.problems.iter().any(|fault| fault.fatal), "{}", text);
        if output.status.success() {
            let mut actual = String::new();
            for option in config.options.iter().filter(|option| option.group == "mysqld") {
                actual += &format!("--{}", option.name);
                actual += &option.value.as_ref().map_or_else(String::new, |value| format!("={value}"));
                actual += "\n";
            }
            let normalize = |line: &str| {
                let (name, value) = line.split_once('=').map_or((line, None), |(name, value)| (name, Some(value)));
                let value = value.map_or_else(String::new, |value| format!("={value}"));
                format!("{}{value}", name.trim_prefix("--").replace('-', "_").to_lowercase())
            };
            let expected: Vec<String> = String::from_utf8_lossy(&output.stdout).lines().map(normalize).collect();
            prop_assert_eq!(actual.lines().map(normalize).collect::<Vec<_>>(), expected, "{}", text);
        }
        Ok(())
    };
    runner.run(&option_files(), assert_same_options).expect("no difference");
}

#[test]
fn included_non_option_file_is_not_quoted() {
    let directory = TempDir::new().expect("a folder");
    let accounts = directory.path().join("accounts");
    fs::write(&accounts, "somebody:zqhash:19000:0:99999:7:::\n").expect("a file");
    let options = directory.path().join("my.cnf");
    fs::write(&options, format!("[mysqld]\nwsrep_on=ON\n!include {}\n", accounts.display())).expect("a file");
    for format in ["text", "json", "ndjson", "markdown"] {
        let output = check(&[&options.to_string_lossy(), "--format", format]);
        let (text, errors) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        assert!(!text.contains("zqhash") && !errors.contains("zqhash"), "{text}{errors}");
        assert!(text.contains("accounts"), "the file is named: {text}");
    }
}

#[test]
fn provider_options_between_commas_are_kept_by_the_repair() {
    let sandbox = Sandbox::new();
    let options = "[galera]\nwsrep_on = ON\nwsrep_provider = /usr/lib/galera/libgalera_smm.so\n\
                   wsrep_cluster_address = gcomm://db1,db2,db3\n\
                   wsrep_provider_options = \"gcache.size=16M, gcache.recover=yes\"\n";
    sandbox.write("galera.cnf", options);
    let text = sandbox.run(&["check", "galera.cnf"]).text();
    assert!(text.contains("gcache.size=16M; gcache.recover=yes"), "{text}");
}

#[test]
fn check_lists_files_and_has_a_first_screen() {
    assert_phrases(&Sandbox::new().run_at_root(&["check", "tests/check/node3.cnf"]).text(), &["node file lines"], &[]);
    assert_phrases(
        &Sandbox::new().run_at_root(&["check", "--brief", "tests/check/node3.cnf"]).text(),
        &["MORE The full report"],
        &[],
    );
}
