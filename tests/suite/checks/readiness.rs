//! Tests that collected files decide what is wrong now, and that one plan repairs all of it.

mod bundle;
mod changes;
mod donor;
mod incomplete_sst;
mod installation;
mod tls;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use galera_rca_document::Document;
use galera_rca_node::host_facts::format_fact;
use galera_rca_plan::{Action, Plan, Step};
use galera_rca_readiness::repair::{Change, OptionEdit};
use galera_rca_text::node_id::NodeId;
use serde_json::Value;

use crate::support::analysis::document_in;
use crate::support::incidents::{Incident, check_variations, incident, unpack, unpacked_evidence};
use crate::support::wait::TimedCommand as _;
use crate::support::{Sandbox, repo_root};

const GALERA_OPTIONS: &str = "/etc/mysql/mariadb.conf.d/60-galera.cnf";
const TYPO: &str = "table_opne_cache = 400";

/// An unpacked collection, whose files a test can change.
struct Collection(Sandbox);

impl Collection {
    fn of(name: &str) -> Self {
        Self::unpack(&repo_root().join(incident(name)))
    }

    fn unpack(archive: &Path) -> Self {
        Self(unpack(archive))
    }

    fn path(&self, node: &str, file: &str) -> PathBuf {
        self.0.path(&format!("case/{node}.node{file}"))
    }

    fn edit(&self, node: &str, file: &str, change: impl FnOnce(String) -> String) {
        let path = self.path(node, file);
        fs::write(&path, change(fs::read_to_string(&path).expect("a file"))).expect("written");
    }

    fn add_option(&self, node: &str, line: &str) {
        self.edit(node, GALERA_OPTIONS, |text| format!("{text}\n[mysqld]\n{line}\n"));
    }

    fn apply(&self, node: &str, edit: &OptionEdit) {
        self.edit(node, &edit.file, |text| {
            let (new, mut lines) = (edit.new_line(), Vec::from_iter(text.lines()));
            match edit.line {
                Some(number) => lines[number as usize - 1] = &new,
                None => lines.extend(["[mysqld]", &edit.new]),
            }
            lines.join("\n") + "\n"
        });
    }

    /// Records in the host facts that the option files of a node have changed just before the collection. Some faults
    /// count as corrected only if the files have changed since the last start.
    fn record_change(&self, node: &str) {
        let Ok(clock) = fs::read_to_string(self.path(node, "/clock.txt")) else { return };
        let time = clock.lines().nth(1).expect("the output of date");
        let path = self.path(node, "/host-facts.tsv");
        let facts = fs::read_to_string(&path).unwrap_or("# galera-rca host facts 1\n".to_owned());

        let mut rows = Vec::new();
        for directory in ["/etc/mysql", "/etc/mysql/conf.d", "/etc/mysql/mariadb.conf.d"] {
            for entry in fs::read_dir(self.path(node, directory)).into_iter().flatten().flatten() {
                rows.push(format!("path-change\t{directory}/{}\t{time}\t\n", entry.file_name().display()));
            }
        }

        let others = String::from_iter(facts.split_inclusive('\n').filter(|line| !line.starts_with("path-change\t")));
        fs::write(path, format!("{others}path-change\t{} found\n{}", rows.len(), rows.concat())).expect("written");
    }

    fn analyze(&self) -> Document {
        document_in(&self.0.path(""), &["case".to_owned()])
    }

    fn document(&self) -> Value {
        serde_json::to_value(self.analyze()).expect("JSON")
    }

    fn plan(&self) -> Option<Plan> {
        self.analyze().plan
    }

    fn steps(&self) -> Vec<Step> {
        self.plan().map(|plan| plan.steps).unwrap_or_default()
    }
}

fn runs_server(step: &Step) -> bool {
    matches!(step.action, Action::Start | Action::Restart | Action::Bootstrap | Action::RecoverPosition)
}

/// Returns the exact edits among `steps`, each with its node.
fn edits(steps: &[Step]) -> Vec<(&str, &OptionEdit)> {
    let mut edits = Vec::new();
    for step in steps {
        if let Some(Change::SetOption(edit)) = step.change() {
            edits.extend(step.nodes.iter().map(|node| (node.name(), edit)));
        }
    }
    edits
}

/// Adds a typo to each node that the plan starts, and then applies the edits of the new plan. Returns false if the plan
/// starts no node whose option files were collected.
fn check_added_fault(collection: &Collection) -> Result<bool, String> {
    let mut nodes = Vec::from_iter(collection.steps().into_iter().filter(runs_server).flat_map(|step| step.nodes));
    nodes.retain(|node| {
        fs::read_to_string(collection.path(node.name(), GALERA_OPTIONS)).is_ok_and(|text| text.contains("wsrep"))
    });
    nodes.sort();
    nodes.dedup();
    if nodes.is_empty() {
        return Ok(false);
    }
    nodes.iter().for_each(|node| collection.add_option(node.name(), TYPO));
    let plan = collection.plan().ok_or("the plan is gone")?;
    for node in &nodes {
        let start = plan.steps.iter().position(|step| runs_server(step) && step.nodes.contains(node));
        let earlier = edits(&plan.steps[..start.ok_or(format!("{node} is no longer started"))?]);
        if earlier.iter().filter(|(own, edit)| NodeId::new(own) == *node && edit.old == TYPO).count() != 1 {
            return Err(format!("the typo on {node} is not corrected once before its start"));
        }
    }
    if !plan.fix.as_ref().is_some_and(|fix| fix.contains(TYPO)) {
        return Err("FIX does not name the typo".to_owned());
    }
    for step in plan.steps.iter().filter(|step| matches!(step.change(), Some(Change::AddGroupHeader { .. }))) {
        collection.edit(step.nodes[0].name(), GALERA_OPTIONS, |text| format!("[galera]\n{text}"));
    }
    let made = edits(&plan.steps);
    for (node, edit) in &made {
        collection.apply(node, edit);
        collection.record_change(node);
    }
    let (steps, count_repairs) = (collection.steps(), |steps: &[Step]| {
        steps.iter().filter(|step| matches!(step.change(), Some(Change::Manual { .. }))).count()
    });
    // The text of a log rule must not take the place of an edit that has been made.
    if edits(&steps).iter().any(|edit| made.contains(edit)) || count_repairs(&steps) > count_repairs(&plan.steps) {
        return Err("a repair is asked for twice".to_owned());
    }
    Ok(true)
}

/// Unpacks the archive of an incident, if it has one with option files.
fn labeled_collection(incident: &Incident) -> Option<Collection> {
    let archive = incident.inputs().into_iter().next().filter(|file| file.contains(".tar."))?;
    let collection = Collection::unpack(&repo_root().join(&incident.directory).join(archive));
    let mut nodes = fs::read_dir(collection.0.path("case")).expect("a directory").flatten();
    nodes.any(|node| node.path().join("etc").exists()).then_some(collection)
}

/// Returns the verdict, the answer about the data, and the rule and the nodes of each diagnosis in order.
fn conclusions(document: &Document) -> Vec<String> {
    let mut conclusions = vec![format!("{:?} {:?}", document.verdict, document.data.as_ref().map(|data| data.answer))];
    for diagnosis in &document.diagnoses {
        conclusions.push(format!("{} {} {:?}", diagnosis.rule, diagnosis.node, diagnosis.severity));
    }
    conclusions
}

#[test]
fn the_paths_and_the_order_of_the_inputs_do_not_change_the_diagnosis() {
    check_variations(20, |incident| {
        let Some(collection) = labeled_collection(incident) else { return false };
        let before = conclusions(&collection.analyze());
        let mut nodes = Vec::from_iter(fs::read_dir(collection.0.path("case")).expect("a directory").flatten());
        nodes.retain(|node| node.path().is_dir());
        nodes.sort_by_key(fs::DirEntry::file_name);
        let mut arguments = Vec::new();
        for (node, parent) in nodes.iter().rev().zip('a'..) {
            fs::create_dir(collection.0.path(&parent.to_string())).expect("a directory");
            fs::rename(node.path(), collection.0.path(&parent.to_string()).join(node.file_name())).expect("moved");
            arguments.push(parent.to_string());
        }
        assert_eq!(conclusions(&document_in(&collection.0.path(""), &arguments)), before);
        true
    });
}

#[test]
fn the_paths_and_the_order_of_loose_logs_do_not_change_the_diagnosis() {
    check_variations(15, |incident| {
        let (sandbox, evidence) = unpacked_evidence(&incident.directory);
        let mut logs = Vec::from_iter(fs::read_dir(evidence).expect("a directory").flatten().map(|file| file.path()));
        logs.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
        if logs.len() < 2 || incident.arguments.is_some() {
            return false;
        }
        let conclusions_in = |root: &str, logs: &[PathBuf]| {
            let mut arguments = Vec::new();
            for (log, parent) in logs.iter().zip('a'..) {
                let copy = format!("{root}/{parent}/{}", log.file_name().expect("a name").display());
                sandbox.write(&copy, fs::read(log).expect("a log"));
                arguments.push(copy);
            }
            conclusions(&document_in(&sandbox.path(""), &arguments))
        };
        logs.sort();
        let before = conclusions_in("sorted", &logs);
        logs.reverse();
        assert_eq!(conclusions_in("reversed", &logs), before);
        true
    });
}

/// The incidents whose truth cannot be compared with a part of their evidence.
const INCOMPARABLE_IN_PART: [&str; 4] = [
    // Another server has copied the name of the missing node, and is reported under that name.
    "copied-name-without-galera",
    "unread-group-and-copied-file",
    // The truth is that of a time after the end of the only other log.
    "fix-stops-the-only-primary",
    // The remaining nodes have nothing in common, and are reported as separate clusters.
    "stray-cluster-beside-a-blocked-joiner",
];

#[test]
fn no_definite_state_is_false_if_the_evidence_of_one_node_is_missing() {
    check_variations(15, |incident| {
        let is_comparable = incident.arguments.is_none() && !INCOMPARABLE_IN_PART.contains(&incident.name());
        if incident.truth.serves.is_empty() || !is_comparable {
            return false;
        }
        let (_sandbox, evidence) = unpacked_evidence(&incident.directory);
        let entries = fs::read_dir(&evidence).expect("a directory").flatten();
        let mut files = Vec::from_iter(entries.map(|entry| entry.file_name().display().to_string()));
        files.retain(|file| file != "incident.toml");
        let mut is_checked = false;
        for node in incident.truth.serves.keys() {
            let (own, others): (Vec<_>, Vec<_>) =
                files.iter().cloned().partition(|file| file.split('.').next() == Some(node));
            let has_other_node = others.iter().any(|file| file.ends_with(".log") || file.ends_with(".node"));
            if !own.is_empty() && has_other_node {
                let contradictions = incident.truth.contradictions(&document_in(&evidence, &others));
                assert!(contradictions.is_empty(), "without {node}: {contradictions:?}");
                is_checked = true;
            }
        }
        is_checked
    });
}

#[test]
fn an_added_fault_is_repaired_before_the_start_and_no_repair_is_asked_for_twice() {
    check_variations(8, |incident| {
        let Some(collection) = labeled_collection(incident) else { return false };
        check_added_fault(&collection).unwrap_or_else(|problem| panic!("{problem}"))
    });
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs the GNU tools of a database host")]
fn the_printed_command_edits_the_line_in_effect_once_and_keeps_the_old_file() {
    let collection = Collection::of("later-file-overrides");
    let steps = collection.steps();
    let [("db3", edit)] = edits(&steps)[..] else { panic!("{steps:#?}") };
    assert_eq!((&*edit.file, edit.line), ("/etc/mysql/mariadb.conf.d/99-site.cnf", Some(2)));
    assert_eq!([&edit.old, &edit.new], ["wsrep_cluster_name = template", "wsrep_cluster_name = shop"]);

    let step = steps.iter().find(|step| step.repair.is_some()).expect("a repair");
    let succeeds = |node: &str, command: &str| {
        let script = format!("sudo() {{ \"$@\"; }}; {}", command.replace(" /etc/", " etc/"));
        Command::new("sh")
            .args(["-c", &script])
            .current_dir(collection.path(node, ""))
            .timed_output()
            .expect("sh")
            .status
            .success()
    };
    let (command, check) = (&step.run[0], &step.postcondition.as_ref().expect("a postcondition").run);
    assert!(!succeeds("db1", command) && !succeeds("db3", check));
    assert!(succeeds("db3", command) && succeeds("db3", check) && !succeeds("db3", command));
    assert!(
        fs::read_to_string(collection.path("db3", &format!("{}.old", edit.file)))
            .is_ok_and(|old| old.contains(&edit.old))
    );
}

#[test]
fn a_corrected_cluster_name_is_only_the_fallback_of_the_start() {
    let collection = Collection::of("corrected-name-is-put-back");
    let document = collection.document();
    let mut diagnoses = Vec::from_iter(document["diagnoses"].as_array().expect("a list"));
    diagnoses
        .retain(|diagnosis| diagnosis["rule"] == "cluster-name-mismatch" && diagnosis["in_service_since"].is_null());
    assert!(
        !diagnoses.is_empty() && diagnoses.iter().all(|diagnosis| diagnosis["is_corrected"] == true),
        "{diagnoses:#?}"
    );
    let steps = collection.steps();
    assert!(steps.iter().all(|step| !step.text.contains("wsrep_cluster_name")), "{steps:#?}");
}

#[test]
fn incomplete_files_do_not_prove_a_correction() {
    let collection = Collection::of("later-file-overrides");
    fs::remove_file(collection.path("db3", "/etc/mysql/mariadb.conf.d/99-site.cnf")).expect("removed");
    assert_eq!(collection.document()["diagnoses"][0]["is_corrected"], true);
    collection.add_option("db3", "!include /srv/not-collected.cnf");
    assert_eq!(collection.document()["diagnoses"][0]["is_corrected"], Value::Null);
}

#[test]
fn option_files_do_not_prove_a_correction_if_the_unit_passes_options() {
    let collection = Collection::of("later-file-overrides");
    fs::remove_file(collection.path("db3", "/etc/mysql/mariadb.conf.d/99-site.cnf")).expect("removed");
    let facts = "# galera-rca host facts 1\nunit-argument\t1 found\n\
                 unit-argument\t--wsrep-cluster-name=template\tMYSQLD_OPTS\t\n";
    fs::write(collection.path("db3", "/host-facts.tsv"), facts).expect("written");
    assert_eq!(collection.document()["diagnoses"][0]["is_corrected"], Value::Null);
}

#[test]
fn an_obstacle_on_a_serving_node_is_a_warning_and_no_step() {
    let collection = Collection::of("later-file-overrides");
    collection.add_option("db2", TYPO);
    let document = collection.document();
    let mut diagnoses = document["diagnoses"].as_array().expect("a list").iter();
    let typo = diagnoses.find(|diagnosis| diagnosis["rule"] == "server-variable-unknown").expect("the typo");
    assert_eq!(typo["severity"], "warning");
    assert!(
        typo["title"].as_str().is_some_and(|title| title.starts_with("db2 will not rejoin after a restart")),
        "{typo}"
    );
    assert!(edits(&collection.steps()).iter().all(|(node, _)| *node == "db3"));
}

#[test]
fn the_files_decide_whether_the_certificate_or_the_ca_file_is_wrong() {
    const CERTIFICATE: &str = "/etc/mysql/ssl/server-cert.pem";
    let collection = Collection::of("archive-paths-in-commands");
    let only_repair = || {
        let mut repairs = Vec::from_iter(collection.steps().into_iter().filter_map(|step| step.repair));
        assert!(repairs.len() == 1 && repairs[0].nodes == ["db3"], "{repairs:#?}");
        assert_eq!(collection.document()["diagnoses"][0]["node"], "db3");
        repairs.remove(0).change
    };
    assert!(matches!(only_repair(), Change::ReplaceCertificate { certificate, .. } if certificate == CERTIFICATE));

    // The logs stay the same. A donor that verifies names would refuse the borrowed certificate.
    for node in ["db1", "db2", "db3"] {
        collection.add_option(node, "[sst]\nssl-mode = VERIFY_CA");
    }
    fs::rename(collection.path("db3", CERTIFICATE), collection.path("db3", "/etc/mysql/ssl/ca.pem")).expect("moved");
    fs::copy(collection.path("db2", CERTIFICATE), collection.path("db3", CERTIFICATE)).expect("copied");
    assert!(matches!(only_repair(), Change::CopyCaFile { peer, .. } if peer == "db1"));
}

#[test]
fn a_full_root_file_system_is_an_obstacle_if_it_has_the_data() {
    let collection = Collection::of("later-file-overrides");
    let is_reported = |data_row: &str| {
        let header = "$ df -P -k /var/lib/mysql /tmp\nFilesystem 1024-blocks Used Available Capacity Mounted on";
        collection.edit("db3", "/disk.txt", |_| format!("{header}\n{data_row}\n/dev/sda1 9000000 9000000 0 100% /\n"));
        let document = collection.document();
        document["diagnoses"]
            .as_array()
            .expect("a list")
            .iter()
            .any(|diagnosis| diagnosis["rule"] == "data-volume-full")
    };
    assert!(is_reported("/dev/sda1 9000000 9000000 0 100% /"));
    assert!(!is_reported("/dev/sdb1 9000000 900000 8100000 10% /var/lib/mysql"));
}

#[test]
fn a_standalone_node_is_saved_before_galera_is_enabled() {
    let steps = Collection::of("restart-before-save").steps();
    let mut changes = Vec::from_iter(steps.iter().map(|step| step.action).filter(|action| action.is_change()));
    changes.dedup_by(|next, action| *next == Action::Merge && *action == Action::Merge);
    assert_eq!(changes, [Action::MoveDataAside, Action::Fix, Action::Start, Action::Merge]);
}

#[test]
fn views_do_not_count_as_writes_of_a_fork() {
    let collection = Collection::of("fork-with-more-writes-on-the-new-side");
    let is_recommended = || collection.document()["fix"].to_string().contains("more writes of its own");
    assert!(is_recommended());
    let counter = regex::Regex::new(r"(wsrep_cluster_conf_id\s+)\d+").expect("a pattern");
    for file in ["/status-1.txt", "/status-2.txt"] {
        collection.edit("shop-db2-1", file, |status| counter.replace_all(&status, "${1}1000").into_owned());
    }
    assert!(!is_recommended());
}

#[test]
fn guard_of_a_forced_primary_accepts_only_a_known_position_that_is_not_ahead() {
    let steps = Collection::of("killed-container-is-no-partition").steps();
    let mut commands = steps.iter().filter_map(|step| step.postcondition.as_ref()).map(|check| &check.run);
    let (_, filter) = commands.find_map(|command| command.split_once("| awk -F': ?'")).expect("the guard");
    let uuid = filter.split('"').nth(1).expect("the state UUID");
    for (uuid, seqno, is_included) in [(uuid, 1, true), (uuid, -1, false), (uuid, 9999, false), ("other", 1, false)] {
        let script = format!("echo 'Recovered position: {uuid}:{seqno}' | awk -F': ?'{filter}");
        let output = Command::new("sh").args(["-c", &script]).timed_output().expect("a shell");
        assert_eq!(String::from_utf8_lossy(&output.stdout).contains("included"), is_included, "{script}");
    }
}

/// Appends the lines of facts that the archive lacks, and returns the rules of the causes.
fn causes_with_facts(collection: &Collection, node: &str, facts: &[(&str, &[&str])]) -> Vec<String> {
    for (kind, cells) in facts {
        let row = Vec::from_iter(cells.iter().map(|cell| (*cell).to_owned()));
        collection.edit(node, "/host-facts.tsv", |text| text + &format_fact(kind, &[row]));
    }
    let document = collection.analyze();
    let diagnoses = document.causes.iter().filter_map(|cause| document.diagnosis_with_rank(cause.diagnosis?));
    diagnoses.map(|diagnosis| diagnosis.rule.clone()).collect()
}

#[test]
fn an_unmounted_volume_is_a_proven_cause_and_its_mount_point_keeps_its_owner() {
    let collection = Collection::of("empty-mount-point");
    let changes_owner = || collection.steps().iter().any(|step| matches!(step.change(), Some(Change::SetOwner { .. })));
    assert!(!changes_owner());
    let facts = [("mount", &["/", "ext4", "rw"][..]), ("fstab-entry", &["/var/lib/mysql", "xfs", "rw"])];
    assert_eq!(causes_with_facts(&collection, "db3", &facts), ["data-volume-not-mounted"]);
    assert!(!changes_owner());
}

#[test]
fn a_frozen_file_system_is_a_proven_cause() {
    let facts = [("wait-channel", &["percpu_rwsem_wait", "3"][..])];
    assert_eq!(causes_with_facts(&Collection::of("frozen-data-volume"), "db3", &facts), ["file-system-frozen"]);
}

#[test]
fn a_full_log_volume_of_the_donors_explains_the_failed_transfers() {
    let (collection, facts) =
        (Collection::of("log-volume-of-the-donors-is-full"), [("log-space", &["/var/log/mysql", "900", "0"][..])]);
    causes_with_facts(&collection, "db1", &facts);
    assert_eq!(causes_with_facts(&collection, "db2", &facts), ["log-volume-full"]);
    assert!(collection.analyze().leads.is_empty());
}

#[test]
fn a_client_port_that_all_nodes_close_is_no_fault() {
    let collection = Collection::of("firewalld-closes-the-client-port");
    let facts = fs::read_to_string(collection.path("db3", "/host-facts.tsv")).expect("a file");
    let is_of_firewall = |line: &&str| line.starts_with("nft\t") || line.starts_with("firewall-cmd\t");
    let rules = Vec::from_iter(facts.lines().filter(is_of_firewall)).join("\n");
    for node in ["db1", "db2"] {
        collection.edit(node, "/host-facts.tsv", |text| {
            format!("{}\n{rules}\n", Vec::from_iter(text.lines().filter(|line| !is_of_firewall(line))).join("\n"))
        });
    }
    assert!(collection.analyze().diagnoses.iter().all(|diagnosis| diagnosis.rule != "firewall-blocks-clients"));
}
