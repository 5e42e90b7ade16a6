//! Tests a support ticket from end to end: the contents of the bundle, the pseudonym map, and the reply.

use std::collections::BTreeMap;
use std::fs;
use std::io::Read;
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::thread;

use serde_json::{Value, json};

use super::node_names::search_for_nodes;
use crate::support::incidents::{are_incidents_named, is_input_selected, selected_incidents};
use crate::support::{Sandbox, read_sample, repo_root, run_command};

/// The incidents whose bundle has another diagnosis, by name, each with the reason.
const EXCEPTIONS: &[(&str, &str)] = &[
    ("certificate-name-in-request", "The rule matches the secret in the SST request, which is redacted."),
    ("donor-passed-on-its-gap", NO_STATEMENTS),
    ("statement-fails-again-on-another-node", NO_STATEMENTS),
    ("definitions-differ-without-an-error", NO_CATALOGS),
    ("myisam-rows-on-one-node", NO_CATALOGS),
    ("dump-emptied-the-accounts", NO_CATALOGS),
    ("root-password-on-one-node", NO_CATALOGS),
    ("recreated-container-is-bootstrapped", NO_PROJECT),
    ("recreated-container-with-backup-logs", NO_PROJECT),
    ("pacemaker-waits-for-a-lost-host", HOST_JOURNAL),
];

const _: () = assert!(EXCEPTIONS.len() <= 10, "describe the missing facts in the bundle instead");

const NO_CATALOGS: &str = "Only the catalogs show the difference, and they are never shared.";

const NO_STATEMENTS: &str = "The text of the skipped statement is redacted, so its table cannot be linked to the vote.";

const HOST_JOURNAL: &str =
    "In a node directory, the journal is merged with the error log, which then shows the power loss that came first.";

const NO_PROJECT: &str = "Only the name of its project links the container, and it is redacted.";

const CRASH: &str = "\
2026-11-24 23:00:00 0x7f1a2b3c4700  InnoDB: Assertion failure in file ./storage/innobase/btr/btr0cur.cc line 836
InnoDB: Failing assertion: page_is_leaf(block->page.frame)
261124 23:00:00 [ERROR] /usr/sbin/mariadbd got signal 6 ;
Attempting backtrace. Include this in the bug report.
/usr/sbin/mariadbd(my_print_stacktrace+0x2e)[0x5626aaaab87e]
2026-11-24 23:00:00 0 [Note] WSREP: Flow-control interval: [28, 28]
/usr/sbin/mariadbd(_Z11mysqld_mainiPPc+0x1108)[0x5626aa2edd98]
Query (0x7f2a3c010c38): UPDATE acmepay
SET iban = 'acmeiban'

Connection ID (thread ID): 77
Status: NOT_KILLED
2026-11-24 23:00:09 0 [Note] Starting MariaDB 10.11.19-MariaDB-0+deb12u1 source revision 5843d847 as process 9
";

/// Writes the directory `in` as `collect` would. Every private value contains `acme`.
fn collected_cluster() -> Sandbox {
    let sandbox = Sandbox::new();
    for (number, method) in [(1, "rsync"), (2, "rsync"), (3, "mariabackup")] {
        let write = |name: &str, text: &str| drop(sandbox.write(&format!("in/acmedb{number}.node/{name}"), text));
        let log = String::from_utf8(read_sample(&format!("tls-untrusted-ca/node{number}.log"))).expect("text");
        let log = (1..=3).fold(log, |log, peer| log.replace(&format!("node{peer}"), &format!("acmedb{peer}")));
        write("error.log", &(log + if number == 3 { CRASH } else { "" }));
        let options = format!("wsrep_sst_method={method}\nwsrep_sst_auth=acmesst:acmepass\nwsrep_sst_donor=acmedb1\n");
        write("etc/my.cnf", &format!("[mariadbd]\nwsrep_on=ON\nwsrep_provider=/usr/lib/libgalera_smm.so\n{options}"));
        write("grastate.dat", "# GALERA saved state\nuuid: ab4561a0-e7d9-11f1-b1f2-4f1a549f113b\nseqno: -1\n");
        write("versions.txt", "$ grep\nPRETTY_NAME=\"Debian GNU/Linux 12 (bookworm)\"\n6.1.0-40-amd64\n");
        write("acmekey.pem", "-----BEGIN PRIVATE KEY-----\nacmeAAAA\n-----END PRIVATE KEY-----\n");
    }
    sandbox.write("in/acmedb1.node/status-1.txt", "Variable_name\tValue\nwsrep_node_name\tacmedb1\nwsrep_on\tON\n");
    sandbox
}

pub(crate) fn unpack(path: &Path) -> BTreeMap<String, String> {
    let mut archive = tar::Archive::new(fs::File::open(path).expect("a bundle"));
    let mut files = BTreeMap::new();
    for entry in archive.entries().expect("a tar archive") {
        let (mut entry, mut text) = (entry.expect("an entry"), String::new());
        entry.read_to_string(&mut text).expect("text");
        files.insert(entry.path().expect("a name").display().to_string(), text);
    }
    files
}

pub(super) fn assert_nothing_private(files: &BTreeMap<String, String>) {
    for (name, text) in files {
        assert_eq!(text.lines().chain([name.as_str()]).find(|line| line.contains("acme")), None, "{name}");
    }
}

#[test]
fn bundle_has_the_files_of_each_node_and_says_what_it_lacks() {
    let sandbox = collected_cluster();
    let ran = sandbox.run(&["report", "--bundle", "t.tar", "in", "acmegone/acmelost.log"]);
    assert!(ran.code == 2 && ran.stderr.contains("missing from the bundle"), "{}", ran.stderr);
    let files = unpack(&sandbox.path("t.tar"));
    assert_nothing_private(&files);
    for name in ["error.log", "etc/my.cnf", "grastate.dat", "versions.txt", "status-1.txt"] {
        let name = format!("node-1.node/{name}");
        assert!(files.contains_key(&name) && files["INDEX.md"].contains(&name), "{name}: {}", files["INDEX.md"]);
    }
    for text in ["## Unreadable inputs", "keys are never shared", "node-2.node: status"] {
        assert!(files["INDEX.md"].contains(text), "{text}: {}", files["INDEX.md"]);
    }
}

#[test]
fn report_has_the_settings_and_the_whole_crash() {
    let sandbox = collected_cluster();
    for name in ["t.md", "t.html", "t.txt"] {
        sandbox.run(&["report", "-o", name, "in"]);
        let report = fs::read_to_string(sandbox.path(name)).expect("a report").replace('\\', "");
        for text in ["wsrep_sst_method (DIFFERS)", "(bookworm)", "page_is_leaf", "_Z11mysqld_main", "NOT_KILLED"] {
            assert!(report.contains(text), "{name} lacks {text}: {report}");
        }
        assert!(!report.contains("acme") && !report.contains("server version (DIFFERS)"), "{report}");
    }
}

#[test]
fn extension_selects_the_format_and_no_file_is_overwritten() {
    let sandbox = collected_cluster();
    let rule = sandbox.run(&["--json", "in"]).first_rule();
    for (name, magic) in [("t.zip", &b"PK"[..]), ("t.tar.gz", b"\x1f\x8b"), ("t.tar.zst", b"\x28\xb5")] {
        assert_eq!(sandbox.run(&["report", "--bundle", name, "in"]).code, 0);
        assert!(fs::read(sandbox.path(name)).expect("a bundle").starts_with(magic), "{name}");
        assert_eq!(sandbox.run(&["--json", name]).first_rule(), rule, "{name}");
    }
    sandbox.write("t.md", "mine");
    for (option, name, error) in
        [("-o", "t.md", "already exists"), ("--bundle", "t.zip", "already exists"), ("--bundle", "t.rar", ".zip")]
    {
        let ran = sandbox.run(&["report", option, name, "in"]);
        assert!(ran.code == 2 && ran.stderr.contains(error), "{}", ran.stderr);
    }
    assert_eq!(fs::read_to_string(sandbox.path("t.md")).expect("the file"), "mine");
    assert!(sandbox.run(&["report", "-o", "-", "in"]).text().starts_with("# "));
}

#[test]
fn extending_and_reversing_the_map_restores_the_names() {
    let sandbox = collected_cluster();
    let map = || fs::read_to_string(sandbox.path("map")).expect("the map");
    let log = "in/acmedb2.node/error.log";
    let first = sandbox.run(&["redact", "--redact-map", "map", log]).text();
    let first_map = map();
    assert_eq!(sandbox.run(&["report", "--bundle", "t.tar", "--redact-map", "map", "in"]).code, 0);
    assert_eq!(unpack(&sandbox.path("t.tar"))["node-2.node/error.log"], first);

    let later = "2026-12-01  8:00:00 0 [Note] acmedb3 met 10.9.9.9, Member 0.0 (acmedb4) and 127.0.1.2\n";
    let follow_up = sandbox.run_with_input(&["redact", "--redact-map", "map"], later.as_bytes()).text();
    assert!(follow_up.contains("node-3 met ip-") && map().starts_with(&first_map), "{follow_up}");
    let restored =
        sandbox.run_with_input(&["redact", "--reverse", "--redact-map", "map"], (first + &follow_up).as_bytes());
    assert_eq!(restored.text(), fs::read_to_string(sandbox.path(log)).expect("the log") + later);
}

#[test]
fn damaged_map_is_an_error_and_is_kept() {
    let sandbox = collected_cluster();
    for damaged in [&b"notes\n"[..], b"ip-1\t10.0.0.1\nip-1\t10.0.0.2\n", b"ip-1\t10.0", b"\xff\n"] {
        sandbox.write("map", damaged);
        for command in ["report -o t.md", "redact -o out", "redact --reverse", "analyze", "timeline"] {
            let line = format!("{command} --redact-map map in");
            let ran = sandbox.run(&Vec::from_iter(line.split(' ')));
            assert!(ran.code == 2 && ran.stdout.is_empty() && ran.stderr.contains("map: line"), "{}", ran.stderr);
            assert_eq!(fs::read(sandbox.path("map")).expect("the map"), damaged);
        }
    }
}

#[test]
fn words_of_the_server_are_kept() {
    let sandbox = Sandbox::new();
    let own = "\
2026-11-24  8:00:01 0 [Note] InnoDB: Loading buffer pool(s), innodb_buffer_pool_size=32m, wsrep_slave_threads=1
WSREP_SST: [INFO] encrypt='0' members(1) --role 'donor'
";
    let names = "2026-11-24  8:00:00 0 [Warning] Access denied for user '0'@'pool', user 'donor'@'threads'\n";
    let status = "Variable_name\tValue\nCom_create_user\t1\nwsrep_on\tON\nX\tQuux load completed at 261226 16:40:54\n";
    sandbox.write("in/db1.node/error.log", format!("{names}{own}"));
    sandbox.write("in/db1.node/status-1.txt", status);
    sandbox.run(&["redact", "-o", "out", "in"]);
    let directory = fs::read_dir(sandbox.path("out")).expect("the output").flatten().next().expect("a node").path();
    let read = |name: &str| fs::read_to_string(directory.join(name)).expect("a file");
    let log = read("error.log");
    assert!(log.ends_with(own) && !log.contains("'pool'") && !log.contains("user '0'"), "{log}");
    assert_eq!(read("status-1.txt"), status.replace("Quux", "xxx"));
}

#[test]
fn nothing_private_of_a_container_is_in_a_ticket() {
    let sandbox = Sandbox::new();
    let mount = json!({"Type": "bind", "Source": "/srv/acmeshare/data", "Destination": "/var/lib/mysql"});
    for name in ["db1", "db2"] {
        let config = json!({"Image": "acmereg.test:5000/acmeteam/mariadb:11.8", "Entrypoint": ["/opt/acmestart.sh"]});
        let state = json!({"Status": "created", "OOMKilled": false, "Error": "no key acmekey in the store"});
        let container = json!({"Name": name, "State": state, "Config": config, "Mounts": [mount]});
        sandbox.write(&format!("in/{name}.node/container.json"), container.to_string());
        sandbox.write(
            &format!("in/{name}.node/error.log"),
            read_sample(&format!("tls-untrusted-ca/node{}.log", &name[2..])),
        );
    }
    let refusal = "pods \"db1\" is forbidden: User \"acmeperson\" cannot get it in the namespace \"acmeprod\"\n";
    sandbox.write("in/db1.node/not-collected.txt", refusal);
    let plain = sandbox.run(&["report", "--redact=off", "-o", "-", "in"]).text();
    assert!(["acmeshare", "acmekey", "acmeperson"].iter().all(|value| plain.contains(value)), "{plain}");
    let ran = sandbox.run(&["report", "--bundle", "t.tar", "in"]);
    assert_eq!(ran.code, 0, "{}", ran.stderr);
    assert_nothing_private(&unpack(&sandbox.path("t.tar")));
    assert!(!sandbox.run(&["report", "-o", "-", "in"]).text().contains("acme"));
}

#[test]
fn time_window_limits_only_the_report() {
    let sandbox = collected_cluster();
    sandbox.run(&["report", "--bundle", "t.tar", "--since=2026-11-24T22:00", "in"]);
    let files = unpack(&sandbox.path("t.tar"));
    let original = fs::read_to_string(sandbox.path("in/acmedb1.node/error.log")).expect("the log");
    assert_eq!(files["node-1.node/error.log"].lines().count(), original.lines().count());
    assert!(files["INDEX.md"].contains("Each log is copied in full"), "{}", files["INDEX.md"]);
}

#[test]
fn default_name_of_the_arbitrator_is_kept() {
    let line = "2026-11-24  8:00:01 0 [Note] WSREP: Member 0.0 (garb) synced with group.\n";
    assert_eq!(Sandbox::new().run_with_input(&["redact"], line.as_bytes()).text(), line);
}

/// A recorded incident, and how to pass it to the program.
struct Recording {
    name: String,
    directory: PathBuf,
    /// The inputs and options, relative to `directory`.
    arguments: Vec<String>,
}

impl Recording {
    /// Reads the incident in a directory that has an `incident.toml`.
    fn from_directory(name: String, directory: PathBuf) -> Self {
        let truth = fs::read_to_string(directory.join("incident.toml")).expect("the truth");
        let truth: toml::Table = toml::from_str(&truth).expect("TOML");
        let archive = ["evidence.tar.gz", "evidence.tar.xz"].into_iter().find(|name| directory.join(name).exists());
        let arguments = match truth.get("arguments") {
            Some(arguments) => arguments.clone().try_into().expect("a list of strings"),
            None => vec![archive.unwrap_or(".").to_owned()],
        };
        Self { name, directory, arguments }
    }

    /// Returns the outlines of the original and of its bundle, and a place at which the bundle has the name of a node.
    fn examine(&self) -> ([Value; 2], Option<String>) {
        let sandbox = Sandbox::new();
        let bundle = sandbox.path("t.tar").display().to_string();
        let run = |command: &[&str], inputs: &[String]| {
            // Without --year, the year of a syslog line would depend on the date of the test run.
            run_command(sandbox.command().current_dir(&self.directory).args(command).arg("--year=2026").args(inputs))
        };
        let ran = run(&["report", "--bundle", &bundle], &self.arguments);
        assert!(Path::new(&bundle).exists(), "{}: {}", self.name, ran.stderr);
        let files = unpack(Path::new(&bundle));
        let documents = [&self.arguments[..], &[bundle]].map(|inputs| {
            // Each cluster has a document of its own.
            let output = run(&["analyze", "--json"], inputs);
            let documents = serde_json::Deserializer::from_slice(&output.stdout).into_iter::<Value>();
            let documents = Vec::from_iter(documents.map(|document| document.expect("a JSON document")));
            assert!(!documents.is_empty(), "{}: {}", self.name, output.stderr);
            documents
        });
        let name = documents[0].iter().find_map(|document| search_for_nodes(document, &files).err());
        (documents.map(|documents| documents.iter().map(outline).collect()), name)
    }
}

/// The archives that hold the collections of many unrelated clusters with the same node names, and so are not one incident.
const ARCHIVES_OF_MANY_CLUSTERS: [&str; 3] =
    ["tests/conditions/facts.tar.xz", "tests/live/recovery/random/misses.tar.xz", "tests/sweep/episodes.tar.xz"];

/// Adds the directories with an `incident.toml`, and the archives outside them.
fn find_recordings(directory: &Path, recordings: &mut Vec<Recording>) {
    for entry in fs::read_dir(directory).expect("a directory").flatten() {
        let (path, name) = (entry.path(), entry.file_name().display().to_string());
        if ARCHIVES_OF_MANY_CLUSTERS.iter().any(|archive| path.ends_with(archive)) {
            continue;
        }

        if path.join("incident.toml").exists() {
            recordings.push(Recording::from_directory(name, path));
        } else if let Some((stem, _)) = name.split_once(".tar.") {
            recordings.push(Recording {
                name: stem.to_owned(),
                directory: directory.to_owned(),
                arguments: vec![name],
            });
        } else if path.is_dir() {
            find_recordings(&path, recordings);
        }
    }
}

/// Returns the verdict, the first cause and the answer about the data, none of which has a name.
fn outline(document: &Value) -> Value {
    let statements = document["data"]["statements"].as_array().into_iter().flatten();
    let answers = Vec::from_iter(statements.map(|statement| &statement["answer"]));
    json!([document["verdict"], document["diagnoses"][0]["rule"], document["data"]["answer"], answers])
}

#[test]
fn bundle_of_each_sample_has_the_same_diagnosis() {
    assert_same_diagnoses("samples", is_input_selected);
}

#[test]
fn bundle_of_each_tls_incident_has_the_same_diagnosis() {
    assert_same_diagnoses("tests/incidents/tls", is_input_selected);
}

#[test]
fn bundle_of_each_installation_incident_has_the_same_diagnosis() {
    assert_same_diagnoses("tests/incidents/installation", is_input_selected);
}

#[test]
#[ignore = "takes minutes in a debug build"]
fn long_running_bundle_of_each_test_incident_has_the_same_diagnosis() {
    assert_same_diagnoses("tests", |_| true);
}

/// Compares the recordings below `directory` whose names `is_selected` accepts with their bundles, and
/// searches those for the names of the nodes.
fn assert_same_diagnoses(directory: &str, is_selected: impl Fn(&str) -> bool) {
    let mut recordings = Vec::new();
    find_recordings(&repo_root().join(directory), &mut recordings);
    assert!(recordings.len() >= 25, "{}", recordings.len());
    recordings.retain(|recording| is_selected(&recording.name));
    if are_incidents_named() {
        let selected = selected_incidents();
        recordings.retain(|recording| selected.iter().any(|incident| incident.name() == recording.name));
    }
    let (pending, wrong) = (Mutex::new(recordings), Mutex::new(Vec::new()));
    let take_next = || pending.lock().expect("no panic").pop();
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, NonZero::get) {
            scope.spawn(|| {
                while let Some(recording) = take_next() {
                    let (([original, bundle], leak), name) = (recording.examine(), &recording.name);
                    wrong.lock().expect("no panic").extend(leak.map(|place| format!("{name} keeps a name: {place}")));
                    let is_exception = EXCEPTIONS.iter().any(|(exception, _)| exception == name);
                    let message = match (original == bundle, is_exception) {
                        (false, false) => format!("{name}: {original}, but the bundle has {bundle}"),
                        (true, true) => format!("{name}: the diagnoses agree; remove it from EXCEPTIONS"),
                        _ => continue,
                    };
                    wrong.lock().expect("no panic").push(message);
                }
            });
        }
    });
    let wrong = wrong.into_inner().expect("no panic");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
