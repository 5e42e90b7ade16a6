//! Tests directories and archives in the layouts of common collection tools. They must give the same result as the
//! plain logs, and their contents are treated as untrusted.

use std::io::Write;
use std::process::Command;

use serde_json::{Value, json};

use crate::support::pki::valid_tls_files;
use crate::support::prerequisites::require_programs;
use crate::support::wait::TimedCommand as _;
use crate::support::{Sandbox, assert_terminal_safe, read_sample};

/// The contents of an archive, as pairs of path and text.
type ArchiveFiles = Vec<(String, String)>;

const TLS_SAMPLE: &str = "tls-untrusted-ca";
const KILLED_SAMPLE: &str = "kill9-one-restart";

fn sample_log(incident: &str, node: u8) -> String {
    String::from_utf8(read_sample(&format!("{incident}/node{node}.log"))).expect("text")
}

/// Splits a log before the line of its last server start.
fn split_at_last_start(log: &str) -> (&str, &str) {
    let start = log.rfind("Starting MariaDB").expect("a start");
    log.split_at(log[..start].rfind('\n').map_or(0, |end| end + 1))
}

fn prefixed(prefix: &str, log: &str) -> String {
    log.lines().map(|line| format!("{prefix}{line}\n")).collect()
}

/// Builds the files of three nodes from their sample logs, omitting empty files. The node number replaces `#` in paths
/// and `{#}` in contents.
fn three_node_files(incident: &str, files_for_log: impl Fn(&str) -> Vec<(&'static str, String)>) -> ArchiveFiles {
    let numbered = |node: u8| {
        let (files, number) = (files_for_log(&sample_log(incident, node)), node.to_string());
        files.into_iter().map(move |(name, text)| (name.replace('#', &number), text.replace("{#}", &number)))
    };
    (1..=3).flat_map(numbered).filter(|(_, text)| !text.is_empty()).collect()
}

/// Returns the logs of a sample incident in each supported directory layout, with a name for the layout. Tests select
/// layouts by index.
fn layouts(incident: &str) -> Vec<(&'static str, ArchiveFiles)> {
    let unrelated_log = || "2026-11-24 07:48:40 ERROR cannot write: No space left on device\n".to_owned();
    let nginx = "Nov 24 07:48:40 db{#} nginx[7]: write failed: No space left on device\n";
    let sos = |log: &str| {
        let journal = nginx.to_owned() + &prefixed("Nov 24 07:48:40 db{#} mariadbd[9]: ", split_at_last_start(log).1);
        vec![
            ("sosreport-db#-2026-11-24-abc/sos_strings/mysql/var.log.mariadb.mariadb.log.tailed", log.into()),
            ("sosreport-db#-2026-11-24-abc/sos_commands/logs/journalctl_--no-pager", journal),
            ("sosreport-db#-2026-11-24-abc/var/log/nginx/error.log", unrelated_log()),
            ("sosreport-db#-2026-11-24-abc/sos.log", unrelated_log()),
        ]
    };
    let must_gather = |log: &str| {
        let timestamped = |text| prefixed("2026-11-24T07:48:40.123456789Z ", text);
        vec![
            (
                "image/namespaces/shop/pods/galera-#/galera/galera/logs/previous.log",
                timestamped(split_at_last_start(log).0),
            ),
            (
                "image/namespaces/shop/pods/galera-#/galera/galera/logs/current.log",
                timestamped(split_at_last_start(log).1),
            ),
            ("image/namespaces/shop/pods/web-#/web/web/logs/current.log", unrelated_log()),
        ]
    };
    let support_bundle = |log: &str| {
        vec![
            ("cluster-resources/pods/logs/shop/db-#/mariadb-previous.log", split_at_last_start(log).0.into()),
            ("cluster-resources/pods/logs/shop/db-#/mariadb.log", split_at_last_start(log).1.into()),
        ]
    };
    let pxc_dump = |log: &str| {
        vec![
            ("shop/db-pxc-#/logs.txt", split_at_last_start(log).1.into()),
            ("shop/db-pxc-#/var/lib/mysql/mysqld-error.log", log.into()),
        ]
    };
    // pt-stalk writes two overlapping samples per host, all into one directory.
    let pt_stalk = |log: &str| {
        let starts: Vec<usize> = log.match_indices("\n2026").map(|(offset, _)| offset + 1).collect();
        vec![
            ("2026_11_24_07_49_0#-log_error", log[..starts[starts.len() * 3 / 4]].into()),
            ("2026_11_24_07_49_0#-hostname", "db{#}\n".into()),
            ("2026_11_24_07_50_0#-log_error", log[starts[starts.len() / 4]..].into()),
            ("2026_11_24_07_50_0#-hostname", "db{#}\n".into()),
        ]
    };
    vec![
        ("sos", three_node_files(incident, sos)),
        ("gather", three_node_files(incident, must_gather)),
        ("bundle", three_node_files(incident, support_bundle)),
        ("dump", three_node_files(incident, pxc_dump)),
        ("stalk", three_node_files(incident, pt_stalk)),
        (
            "journal",
            three_node_files(incident, |log| {
                vec![("db#/var/log/messages", prefixed("Nov 24 07:48:40 db{#} mariadbd[9]: ", log))]
            }),
        ),
        ("one-machine", three_node_files(incident, |log| vec![("var/log/mysql/error-#.log", log.into())])),
        ("unnamed", three_node_files(incident, |log| vec![("case 7/a/b/c/host#/output", log.into())])),
    ]
}

fn write_files(sandbox: &Sandbox, directory: &str, files: &ArchiveFiles) {
    files.iter().for_each(|(name, text)| drop(sandbox.write(&format!("{directory}/{name}"), text)));
}

fn tar(files: &ArchiveFiles) -> Vec<u8> {
    let mut archive = tar::Builder::new(Vec::new());
    for (name, text) in files {
        archive.append_data(&mut header(b"", text.len() as u64, b'0'), name, text.as_bytes()).expect("packed");
    }
    archive.into_inner().expect("packed")
}

fn header(name: &[u8], size: u64, kind: u8) -> tar::Header {
    let mut header = tar::Header::new_gnu();
    header.as_old_mut().name[..name.len()].copy_from_slice(name);
    header.set_size(size);
    header.set_entry_type(tar::EntryType::new(kind));
    header.set_cksum();
    header
}

fn zst(bytes: &[u8]) -> Vec<u8> {
    zstd::encode_all(bytes, 1).expect("packed")
}

/// Packs the files below `directory` into the ZIP archive `name`, with an entry for each directory too.
fn zip(sandbox: &Sandbox, name: &str, directory: &str) {
    let mut bytes = Vec::new();
    let mut archive = rawzip::ZipArchiveWriter::new(&mut bytes);
    let mut pending = vec![directory.to_owned()];
    while let Some(path) = pending.pop() {
        if let Ok(children) = std::fs::read_dir(sandbox.path(&path)) {
            archive.new_dir(format!("{path}/").as_str()).create().expect("packed");
            pending.extend(children.flatten().map(|child| format!("{path}/{}", child.file_name().display())));
            continue;
        }
        let file = archive.new_file(path.as_str()).compression_method(rawzip::CompressionMethod::DEFLATE);
        let (mut entry, config) = file.start().expect("packed");
        let mut writer = config.wrap(flate2::write::DeflateEncoder::new(&mut entry, flate2::Compression::default()));
        writer.write_all(&std::fs::read(sandbox.path(&path)).expect("a file")).expect("packed");
        let (encoder, descriptor) = writer.finish().expect("packed");
        encoder.finish().expect("packed");
        entry.finish(descriptor).expect("packed");
    }
    archive.finish().expect("packed");
    sandbox.write(name, bytes);
}

/// Returns the document for `input`, and asserts that it was read without a complaint.
fn read_cleanly(sandbox: &Sandbox, input: &str) -> Value {
    let ran = sandbox.run(&["--format", "json", "--year", "2026", input]);
    assert!(ran.code < 2 && ran.stderr.is_empty(), "{input}: {}", ran.stderr);
    ran.json()
}

fn analyze_as_archive(files: &ArchiveFiles) -> Value {
    let sandbox = Sandbox::new();
    sandbox.write("all.tar.zst", zst(&tar(files)));
    read_cleanly(&sandbox, "all.tar.zst")
}

/// Reduces a JSON document to what must not depend on the layout: the first diagnosis and the numbers of diagnoses and
/// nodes.
fn summarize(document: &Value) -> Value {
    let (first, length) = (&document["diagnoses"][0], |list: &Value| list.as_array().map(Vec::len));
    let node = first["node"].as_str().map(|node| node.replace('-', ""));
    let counts = [length(&document["diagnoses"]), length(&document["cluster"]["nodes"])];
    json!([first["rule"], node, first["confidence"], first["count"], counts])
}

fn plain_logs_summary(incident: &str) -> Value {
    summarize(&Sandbox::new().run_at_root(&["--format", "json", &format!("samples/{incident}")]).json())
}

#[test]
fn each_layout_gives_same_result_as_plain_logs() {
    let (sandbox, expected) = (Sandbox::new(), plain_logs_summary(TLS_SAMPLE));
    for (name, files) in layouts(TLS_SAMPLE) {
        write_files(&sandbox, name, &files);
        sandbox.write("packed", zst(&tar(&files)));
        let redacted = format!("{name}-redacted");
        assert_eq!(sandbox.run(&["redact", "packed", "--output", &redacted]).code, 0, "{name}");
        for input in [name, "packed", &redacted] {
            assert_eq!(summarize(&read_cleanly(&sandbox, input)), expected, "{name}: {input}");
        }
    }
}

/// The other tests write ZIP archives with the library that also reads them.
#[test]
#[ignore = "needs python3"]
fn zip_archive_from_another_implementation_is_read() {
    require_programs(&["python3"]);
    let sandbox = Sandbox::new();
    write_files(&sandbox, "logs", &layouts(KILLED_SAMPLE).remove(2).1);
    let mut python = Command::new("python3");
    python.args(["-m", "zipfile", "-c", "all.zip", "logs"]).current_dir(sandbox.path(""));
    assert!(python.timed_status().expect("python3 runs").success());
    assert_eq!(summarize(&read_cleanly(&sandbox, "all.zip")), plain_logs_summary(KILLED_SAMPLE));
}

#[test]
fn each_archive_format_is_read_including_nested_archives() {
    let (sandbox, expected, files) =
        (Sandbox::new(), plain_logs_summary(KILLED_SAMPLE), layouts(KILLED_SAMPLE).remove(2).1);
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(&tar(&files)).expect("packed");
    sandbox.write("all.tgz", gzip.finish().expect("packed"));
    sandbox.write("all.tar", tar(&files));
    sandbox.write("ticket/all.tar.xz", liblzma::encode_all(&tar(&files)[..], 1).expect("packed"));
    write_files(&sandbox, "folder", &files);
    zip(&sandbox, "all.zip", "folder");
    zip(&sandbox, "ticket.zip", "ticket");
    for input in ["all.tar", "all.tgz", "all.zip", "ticket", "ticket.zip"] {
        assert_eq!(summarize(&read_cleanly(&sandbox, input)), expected, "{input}");
    }
    let stream = sandbox.run(&["redact", "all.zip"]).stdout;
    assert_eq!(summarize(&sandbox.run_with_input(&["--format", "json", "-"], &stream).json()), expected);
}

#[test]
fn archive_next_to_logs_is_read() {
    let sandbox = Sandbox::new();
    sandbox.write("case/db3.log", sample_log(TLS_SAMPLE, 3));
    sandbox.write("case/others.tar", tar(&vec![("db1.log".into(), sample_log(TLS_SAMPLE, 1))]));
    let inputs = sandbox.analyze(&["case"])["inputs"].clone();
    assert_eq!([&inputs[0]["name"], &inputs[1]["name"]], ["case/db3.log", "case/others.tar/db1.log"]);
}

#[test]
fn names_of_unread_files_are_redacted() {
    let sandbox = Sandbox::new();
    sandbox.write("error.log.acmeoslo", sample_log(TLS_SAMPLE, 3));
    sandbox.write("acmecase.tar", [&header(b"/acmeparis/error.log", 0, b'0').as_bytes()[..], &[0; 1024]].concat());
    let ran = sandbox.run(&["--redact", "--format", "json", "error.log.acmeoslo", "acmecase.tar"]);
    assert!(ran.text().contains("skipped the entry") && !ran.text().contains("acme"), "{}", ran.text());
}

#[test]
fn passwords_in_option_file_commands_are_removed() {
    use galera_rca_node::configuration::load::redact_secrets;
    for line in [
        "inno-backup-opts='--user sst --password hunter2'",
        "inno-backup-opts=\"-phunter2\"",
        "compressor=openssl enc -pass pass:hunter2",
        "wsrep_notify_cmd=/bin/tell https://bot:hunter2@chat.example",
        "pass = hunter2",
    ] {
        assert!(!redact_secrets(line).contains("hunter2"), "{line}");
    }
    assert_eq!(redact_secrets("compressor='pigz -p16'"), "compressor='pigz -p16'\n");
}

#[test]
fn the_tail_of_a_log_may_begin_anywhere() {
    let expected = plain_logs_summary(KILLED_SAMPLE);
    for skipped in [1, 20, 35, 60, 150] {
        let tail = |log: &str| log.split_inclusive('\n').skip(skipped).collect();
        let files = three_node_files(KILLED_SAMPLE, |log| {
            vec![("db#/logs.txt", tail(log)), ("db#/var/log/mysqld.log", log.into())]
        });
        assert_eq!(summarize(&analyze_as_archive(&files)), expected, "{skipped}");
    }
}

#[test]
fn overlapping_logs_are_merged_regardless_of_file_order() {
    const REFUSED: &str = "join-4567-rejected";
    let files = three_node_files(REFUSED, |log| {
        let starts: Vec<usize> = log.match_indices("\n2026").map(|(offset, _)| offset + 1).collect();
        let (late, early) = (&log[starts[1]..], &log[..starts[starts.len() * 2 / 3]]);
        vec![("node#/logs.txt", late.into()), ("node#/var/log/mysqld.log", early.into())]
    });
    assert_eq!(summarize(&analyze_as_archive(&files)), plain_logs_summary(REFUSED));
}

#[test]
fn two_clusters_in_one_archive_get_separate_documents_and_pod_commands() {
    let (sandbox, other) = (Sandbox::new(), layouts(TLS_SAMPLE).remove(2).1.into_iter());
    let files = other
        .map(|(name, text)| {
            (name.replace("shop/db", "mail/sql"), text.replace("10.77.", "10.78.").replace("group '", "group 'mail-"))
        })
        .chain(layouts(KILLED_SAMPLE).remove(2).1);
    sandbox.write("all.tar", tar(&files.collect()));
    let ran = sandbox.run(&["--format", "json", "all.tar"]);
    let documents = serde_json::Deserializer::from_slice(&ran.stdout).into_iter();
    assert_eq!(
        Vec::from_iter(documents.map(|document| summarize(&document.expect("JSON")))),
        [plain_logs_summary(KILLED_SAMPLE), plain_logs_summary(TLS_SAMPLE)]
    );
    assert!(ran.text().contains("db-3 -n shop"));
}

#[test]
fn an_export_is_read_in_an_archive() {
    let rows = |node| {
        Vec::from_iter(
            sample_log(TLS_SAMPLE, node).lines().map(|line| json!({"pod": format!("db-{node}"), "line": line})),
        )
    };
    let export = json!(Vec::from_iter((1..=3).flat_map(rows))).to_string();
    assert_eq!(
        summarize(&analyze_as_archive(&vec![("ticket/export.json".into(), export)])),
        plain_logs_summary(TLS_SAMPLE)
    );
}

#[test]
fn entries_too_large_for_memory_are_read_in_any_order() {
    let filler = format!("\t{}\n", "-".repeat(5000)).repeat(900);
    let files = three_node_files(KILLED_SAMPLE, |log| {
        let (older, newer) = log.split_at(log.match_indices("\n2026").nth(30).expect("lines").0 + 1);
        vec![("db#/error.log", newer.into()), ("db#/error.log.1", older.to_owned() + &filler)]
    });
    assert_eq!(summarize(&analyze_as_archive(&files.into_iter().rev().collect())), plain_logs_summary(KILLED_SAMPLE));
}

#[test]
fn archive_yields_cause_bootstrap_and_config_checks_without_leaking_secrets() {
    let (sandbox, tls_files) = (Sandbox::new(), valid_tls_files());
    let options = "[galera]\nwsrep_on=ON\nwsrep_provider=/usr/lib/galera/libgalera_smm.so\nbinlog_format=STATEMENT\n\
        wsrep_sst_auth=sst:hunter22\n# once hunter21\nwsrep_cluster_address=gcomm://zaphod,trillian\n\
        wsrep_provider_options='socket.ssl_cert=/etc/pki/cert.pem;socket.ssl_key=/etc/pki/key.pem'\n";
    let files = three_node_files(TLS_SAMPLE, |log| {
        let group_uuid = &log.split_once("group UUID = ").expect("a quorum").1[..36];
        vec![
            ("host#/var/log/mysql/error.log", crate::support::after_shutdown(log)),
            ("host#/var/lib/mysql/grastate.dat", format!("# GALERA saved state\nuuid: {group_uuid}\nseqno: 90{{#}}\n")),
            ("host#/etc/mysql/mariadb.cnf", "!includedir /etc/mysql/mariadb.conf.d/\n".into()),
            ("host#/etc/mysql/mariadb.conf.d/60-galera.cnf", options.into()),
            ("host#/etc/pki/cert.pem", tls_files["db1.pem"].clone()),
            ("host#/etc/pki/key.pem", tls_files["db1.key"].clone()),
        ]
    });
    // Omit node3's `grastate.dat`, because its log shows the position at which it stopped.
    let mut files: ArchiveFiles = files.into_iter().filter(|(name, _)| !name.starts_with("host3/var/lib")).collect();
    sandbox.write("all.tar", tar(&files));
    let document = read_cleanly(&sandbox, "all.tar");
    // No node has a CA file, so the files decide the cause of the refusals in the logs.
    assert_eq!(document["diagnoses"][0]["rule"], "certificate-untrusted");
    assert!(document["diagnoses"][0]["evidence"].to_string().contains("certificate verify failed"));
    assert_eq!(document["bootstrap"]["node"], "node2", "{}", document["bootstrap"]);
    assert!(document["bootstrap"].to_string().contains("all.tar/host2/var/lib/mysql/grastate.dat"));
    assert!(document["diagnoses"].to_string().contains("all.tar/host1/etc/mysql/mariadb.conf.d/60-galera.cnf"));
    assert!(document["inputs"].to_string().contains("all.tar/host1/etc/pki/cert.pem"));
    for verbosity in ["--brief", "--full"] {
        assert!(sandbox.run(&["all.tar", verbosity]).text().contains("Bootstrap node2"), "{verbosity}");
    }

    assert_eq!(sandbox.run(&["report", "all.tar", "--bundle", "out.tar.zst"]).code, 0);
    assert_eq!(sandbox.run(&["redact", "all.tar", "--output", "clean"]).code, 0);
    let bundle = zstd::decode_all(&std::fs::read(sandbox.path("out.tar.zst")).expect("a bundle")[..]).expect("whole");
    let clean =
        Command::new("grep").args(["-r", ""]).current_dir(sandbox.path("clean")).timed_output().expect("grep").stdout;
    for text in [bundle, clean].map(|bytes| String::from_utf8_lossy(&bytes).into_owned()) {
        assert!(text.contains("binlog_format=STATEMENT") && text.contains("Starting MariaDB"));
        for secret in ["hunter2", "zaphod", "node3", "BEGIN PRIVATE KEY"] {
            assert_eq!(text.lines().find(|line| line.contains(secret)), None);
        }
    }

    files.push(("host1/status".into(), "wsrep_ready\tON\nwsrep_cluster_status\tPrimary\n".into()));
    assert_eq!(analyze_as_archive(&files)["bootstrap"]["node"], Value::Null, "a server runs");
}

#[test]
fn kernel_log_and_kubernetes_status_explain_killed_server() {
    let kernel = "Nov 24 08:03:45 db3 kernel: Out of memory: Killed process 812 (mariadbd) total-vm:9kB\n";
    let last_state =
        json!({"terminated": {"exitCode": 137, "reason": "OOMKilled", "finishedAt": "2026-11-24T08:03:45Z"}});
    let pods = |victim: &str, other: &str| {
        let containers = json!([{"name": other}, {"name": victim, "lastState": last_state}]);
        let pod =
            json!({"metadata": {"name": "db-3", "namespace": "shop"}, "status": {"containerStatuses": containers}});
        format!("{:#}", json!({"items": [pod]}))
    };
    let events = "items:\n- involvedObject:\n    kind: Pod\n    name: db-3\n    namespace: shop\n  \
        lastTimestamp: \"2026-11-24T08:03:45Z\"\n  message: Container mariadb failed liveness probe,\n    will be restarted\n";
    let described = "Name:  db-3\nNamespace:  shop\nContainers:\n  mariadb:\n    Last State:  Terminated\n      \
        Reason:  OOMKilled\n      Exit Code:  137\n      Finished:  Tue, 24 Nov 2026 09:03:45 +0100\n";
    for (layout, name, text, rule) in [
        (0, "sosreport-db3-2026-11-24-abc/var/log/messages", kernel.to_owned(), "oom-killed"),
        (0, "sosreport-db3-2026-11-24-abc/var/log/messages", kernel.replace("Nov", "Mar"), "node-killed"),
        (2, "cluster-resources/pods/shop.json", pods("mariadb", "agent"), "oom-killed"),
        (2, "cluster-resources/pods/shop.json", pods("agent", "mariadb"), "node-killed"),
        (2, "cluster-resources/pods/test.json", pods("mariadb", "agent").replace("shop", "test"), "node-killed"),
        (2, "shop/events.yaml", events.to_owned(), "probe-killed-server"),
        (2, "described.txt", described.to_owned(), "oom-killed"),
    ] {
        let mut files = layouts(KILLED_SAMPLE).remove(layout).1;
        files.push((name.to_owned(), text.clone()));
        let document = analyze_as_archive(&files);
        let first = &document["diagnoses"][0];
        assert_eq!(json!([first["rule"], first["node"]]), json!([rule, "node3"]), "{text}");
        assert_eq!(first["evidence"].to_string().contains(name), rule != "node-killed", "{text}");
    }
}

#[test]
fn logs_of_the_backup_program_and_of_maxscale_are_read() {
    let mut files = layouts(TLS_SAMPLE).remove(3).1;
    let backup = "[00] 2026-11-24 07:48:33 completed OK!\n";
    files.push(("shop/db-pxc-1/var/lib/mysql/mariabackup.backup.log".into(), backup.into()));
    let document = analyze_as_archive(&files);
    let mut inputs = document["inputs"].as_array().expect("inputs").iter();
    assert_eq!(inputs.find(|input| input["name"].to_string().contains("backup")).expect("read")["node"], "node1");

    let lost =
        "2026-11-24 07:48:40   notice : Server changed state: db3[10.0.0.3:3306]: slave_down. [Running] -> [Down]\n";
    let report =
        [("report/var/log/maxscale/maxscale.log", lost), ("report/etc/maxscale.cnf", "[maxscale]\nthreads=1\n")];
    let document = analyze_as_archive(&report.map(|(name, text)| (name.into(), text.into())).into());
    assert_eq!(document["diagnoses"][0]["rule"], "proxy-lost-node");
}

#[test]
fn malicious_entries_are_rejected_without_losing_valid_ones() {
    let sandbox = Sandbox::new();
    let mut good = tar(&layouts(TLS_SAMPLE).remove(2).1);
    good.truncate(good.len() - 1024);
    for (entry, message) in [
        (header(b"../../error.log", 0, b'0'), "points outside the archive"),
        (header(b"/var/log/error.log", 0, b'0'), "points outside the archive"),
        (header(b"a\x1b[2J\n.log", 0, b'0'), "hidden characters"),
        (header(b"huge.log", 1 << 50, b'0'), "exceed the expansion limit"),
        (header(b"././@LongLink", 1 << 30, b'L'), "exceed 1 MiB"),
        (header(b"cut.log", 1 << 30, b'0'), "cannot be read"),
    ] {
        sandbox.write("bad.tar.zst", zst(&[&good, &entry.as_bytes()[..], &vec![0; 3 << 20]].concat()));
        let ran = sandbox.run(&["--format", "json", "bad.tar.zst"]);
        assert!(ran.code == 2 && ran.stderr.contains(message), "{message}: {}", ran.stderr);
        assert_terminal_safe(ran.stderr.as_bytes(), message);
        assert_eq!(ran.json()["diagnoses"][0]["node"], "node3", "{message}");
    }

    let mut links = tar::Builder::new(Vec::new());
    links
        .append_link(&mut header(b"", 0, b'2'), "error.log", sandbox.write("in/own.log", sample_log(TLS_SAMPLE, 1)))
        .expect("packed");
    sandbox.write("links.tar", links.into_inner().expect("packed"));
    assert!(sandbox.run(&["links.tar"]).stderr.contains("no log file in this archive"));

    zip(&sandbox, "bad.zip", "in");
    let mut bytes = std::fs::read(sandbox.path("bad.zip")).expect("written");
    bytes[1500] ^= 1;
    sandbox.write("bad.zip", bytes);
    assert_eq!(sandbox.run(&["bad.zip"]).code, 2);
}
