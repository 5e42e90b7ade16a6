//! Tests the answers for collections of real hosts on which one path, option or directive was changed; see
//! `tests/sweep/README.md`.

use std::fmt::Write as _;
use std::fs::{self, File};

use galera_rca_document::{ConfidenceLevel, Document, Verdict};
use galera_rca_readiness::repair::Change;
use liblzma::read::XzDecoder;

use crate::support::analysis::document_in;
use crate::support::incidents::{are_inputs_sampled, incident, is_input_selected};
use crate::support::{Sandbox, assert_snapshot, repo_root};

const OPTION_FILE: &str = "db2.node/etc/mysql/mariadb.conf.d/70-local.cnf";

/// The wrong answers that remain. This server starts, and leaves the cluster when it first needs the table.
const KNOWN_MISSES: [&str; 2] = [
    "start-root-owned-var-lib-mysql-shop-orders-ibd: the cause does not name the change",
    "start-root-owned-var-lib-mysql-shop-orders-ibd: FIX does not name the change",
];

/// One line of `changes.tsv`.
struct Episode<'a> {
    name: &'a str,
    node: &'a str,
    /// `down`, `outside`, `no-clients` or `harmless`.
    outcome: &'a str,
    /// The ways to name the changed thing, separated by `|`.
    names: &'a str,
}

/// Unpacks the episodes whose names `is_needed` accepts.
fn unpack(is_needed: impl Fn(&str) -> bool) -> Sandbox {
    unpack_from("tests/sweep/episodes.tar.xz", is_needed)
}

/// Unpacks the top-level directories of an archive in the repository whose names `is_needed` accepts.
fn unpack_from(archive: &str, is_needed: impl Fn(&str) -> bool) -> Sandbox {
    let sandbox = Sandbox::new();
    let file = File::open(repo_root().join(archive)).expect("the archive");
    let mut archive = tar::Archive::new(XzDecoder::new(file));
    for entry in archive.entries().expect("an archive") {
        let mut entry = entry.expect("an entry");
        let path = entry.path().expect("a path").to_string_lossy().into_owned();
        if path.split('/').next().is_some_and(&is_needed) {
            entry.unpack_in(sandbox.path("")).expect("unpacked");
        }
    }
    sandbox
}

/// Replaces text in the journal and the host facts of db2.
fn replace_in_evidence(sandbox: &Sandbox, episode: &str, old: &str, new: &str) {
    for file in ["journal.log", "host-facts.tsv"].map(|file| format!("{episode}/db2.node/{file}")) {
        let text = fs::read_to_string(sandbox.path(&file)).expect("a collected file");
        sandbox.write(&file, text.replace(old, new));
    }
}

fn analyze(sandbox: &Sandbox, directory: &str) -> Document {
    document_in(&sandbox.path(""), &[directory.to_owned()])
}

fn changes(document: &Document) -> Vec<&Change> {
    document.fix.iter().flat_map(|fix| &fix.items).flat_map(|item| &item.changes).collect()
}

fn fix_text(document: &Document) -> String {
    Vec::from_iter(document.fix.iter().flat_map(|fix| &fix.items).map(|item| item.summary())).join(" ")
}

/// Returns what is wrong with the answer for an episode.
fn find_problems(episode: &Episode<'_>, document: &Document) -> Vec<&'static str> {
    if episode.outcome == "harmless" {
        return Vec::from_iter((document.verdict == Verdict::Failure).then_some("a failure is reported"));
    }

    let Some(first) = document.diagnoses.first() else { return vec!["nothing is reported"] };
    let is_named = |text: &str| episode.names.split('|').any(|name| text.contains(name));
    let quoted = first.evidence.iter().map(|line| line.text.as_str());
    let causes = document.causes.iter().map(|cause| cause.statement.as_str());
    let said = Vec::from_iter([first.title.as_str(), &first.cause].into_iter().chain(causes).chain(quoted)).join(" ");
    let checks = [
        (episode.outcome == "no-clients" || document.verdict == Verdict::Failure, "no failure is reported"),
        (first.title.contains(episode.node) || first.cause.contains(episode.node), "another node is blamed"),
        (is_named(&said), "the cause does not name the change"),
        (episode.outcome == "no-clients" || is_named(&fix_text(document)), "FIX does not name the change"),
        (document.diagnoses.iter().all(|own| !own.is_corrected), "the fault is said to be gone"),
        (changes(document).iter().all(|own| !matches!(own, Change::SetOwner { .. })), "a whole tree is changed"),
    ];
    checks.into_iter().filter(|(holds, _)| !holds).map(|(_, problem)| problem).collect()
}

#[test]
fn the_changed_thing_is_named_and_repaired() {
    let (sandbox, list) = (unpack(is_input_selected), fs::read_to_string(repo_root().join("tests/sweep/changes.tsv")));
    let (mut table, mut problems) = (String::new(), Vec::new());
    for line in list.expect("the list of changes").lines().skip(1) {
        let [name, node, outcome, names] = Vec::from_iter(line.split('\t'))[..] else { panic!("{line}") };
        if !is_input_selected(name) {
            continue;
        }

        let (episode, document) = (Episode { name, node, outcome, names }, analyze(&sandbox, name));
        problems.extend(find_problems(&episode, &document).iter().map(|problem| format!("{name}: {problem}")));

        if let Some(first) = document.diagnoses.first().filter(|_| outcome != "harmless") {
            let repairs = Vec::from_iter(changes(&document).into_iter().map(Change::describe)).join(" ");
            writeln!(table, "{}\n  {}: {}\n  {repairs}", episode.name, first.rule, first.cause).expect("a string");
        }
    }

    let mut known_misses = KNOWN_MISSES.to_vec();
    known_misses.retain(|miss| miss.split(':').next().is_some_and(is_input_selected));
    assert_eq!(problems, known_misses);
    if !are_inputs_sampled() {
        assert_snapshot("sweep", &table);
    }
}

#[test]
fn an_unrelated_difference_is_no_cause() {
    let names = ["start-not-executable-usr-bin-galera-recovery", "start-mariadbd-aria-block-size-16384"];
    let sandbox = unpack(|name| names.contains(&name));
    for name in names {
        let before = analyze(&sandbox, name);
        let options = fs::read_to_string(sandbox.path(&format!("{name}/{OPTION_FILE}"))).expect("an option file");
        let further = "slow_query_log_file = /mnt/logs/slow.log\nsort_buffer_size = 4M\nlc_time_names = de_DE\n";
        sandbox.write(&format!("{name}/{OPTION_FILE}"), options + further);

        let after = analyze(&sandbox, name);
        assert_eq!(before.diagnoses[0].cause, after.diagnoses[0].cause, "{name}");
        assert_eq!(fix_text(&before), fix_text(&after), "{name}");
    }
}

#[test]
fn a_path_that_only_the_log_names_gets_no_command() {
    let name = "start-unreadable-usr-bin-galera-recovery";
    let sandbox = unpack(|own| own == name);
    replace_in_evidence(&sandbox, name, "/usr/bin/galera_recovery", "/opt/bin/galera_recovery");
    replace_in_evidence(&sandbox, name, "\tusr\t", "\topt\t");

    let document = analyze(&sandbox, name);
    assert_eq!(document.diagnoses[0].rule, "path-denied");
    assert!(changes(&document).iter().all(|change| matches!(change, Change::Manual { .. })));
}

#[test]
fn an_error_that_the_server_tolerates_hides_no_cause() {
    let name = "start-mariadbd-tmpdir-srv-backup";
    let sandbox = unpack(|own| own == name);
    let file = format!("{name}/db2.node/journal.log");
    let mut journal = String::new();
    for line in fs::read_to_string(sandbox.path(&file)).expect("a journal").lines() {
        match line.split_once("InnoDB: Unable to create temporary file") {
            Some((prefix, _)) => writeln!(
                journal,
                "{prefix}Could not use /srv/backup/slow.log for logging (error 13). Turning logging off"
            )
            .and_then(|()| writeln!(journal, "{prefix}InnoDB: Missing FILE_CHECKPOINT(45000) at 45000")),
            None => writeln!(journal, "{line}"),
        }
        .expect("a string");
    }
    sandbox.write(&file, journal);

    let document = analyze(&sandbox, name);
    assert!(document.diagnoses.iter().any(|own| own.rule == "innodb-redo-log-corrupt" && own.effect.is_some()));
}

#[test]
fn logs_alone_do_not_prove_the_usual_cause() {
    let names = ["start-unit-protectsystem-strict", "start-unreadable-usr-lib-x86-64-linux-gnu-libnuma-so-1"];
    let sandbox = unpack(|name| names.contains(&name));
    for name in names {
        let first = &analyze(&sandbox, &format!("{name}/db2.node/journal.log")).diagnoses[0];
        assert_eq!(first.confidence_level, ConfidenceLevel::Low, "{name}");
        assert!(first.cause.contains("usually"), "{}", first.cause);
        assert_eq!(analyze(&sandbox, name).diagnoses[0].confidence_level, ConfidenceLevel::High, "{name}");
    }
}

#[test]
fn a_redacted_collection_has_the_same_cause_and_no_path_of_the_user() {
    let cases = [
        ("start-unit-execstartpre-usr-local-bin-check-volume", "acmecorp"),
        ("start-root-owned-var-lib-mysql-shop-orders-ibd", "orders"),
        ("start-mariadbd-ssl-ca-etc-ssl-company-pem", "company"),
        ("start-unreadable-etc-mysql-mariadb-cnf", "db2"),
    ];
    let sandbox = unpack(|name| cases.iter().any(|(own, _)| *own == name));
    // Generic words, such as those of the recorded name, are not redacted.
    replace_in_evidence(&sandbox, cases[0].0, "check-volume", "check-acmecorp");
    for (name, private) in cases {
        let redacted = format!("{name}.redacted");
        assert_eq!(sandbox.run(&["redact", "-o", &redacted, name]).code, 0, "{name}");

        let nodes = fs::read_dir(sandbox.path(&redacted)).expect("the redacted files").flatten();
        let facts = String::from_iter(nodes.flat_map(|node| fs::read_to_string(node.path().join("host-facts.tsv"))));
        assert!(facts.contains("\npath-component\t") && !facts.contains(private), "{name}: {facts}");
        let [original, copy] = [name, &redacted].map(|directory| analyze(&sandbox, directory));
        assert_eq!(changes(&original).len(), changes(&copy).len(), "{name}");
        assert_eq!(original.diagnoses[0].rule, copy.diagnoses[0].rule, "{name}");
    }
}

#[test]
fn a_full_disk_is_repaired_even_if_the_plan_needs_the_logs_of_the_other_nodes() {
    let sandbox = unpack_from(&incident("no-inodes-then-a-vote"), |directory| directory == "db3.node");
    sandbox.write("db3.log", fs::read(sandbox.path("db3.node/journal.log")).expect("a journal"));
    let document = analyze(&sandbox, "db3.log");

    assert_eq!(document.diagnoses[0].rule, "disk-full");
    // FIX ends with the collection. The runbook has the repair for a reader who cannot collect.
    assert!(fix_text(&document).starts_with("Collect all nodes"), "{}", fix_text(&document));
    let steps = document.plan.expect("a plan").steps;
    assert!(steps.iter().any(|step| step.text.contains("Free disk space or inodes")), "{steps:?}");
}
