//! Tests that a ticket neither leaks nor misleads. Every private value contains `acme`.

use std::io::{self, Write};
use std::process::{Command, Stdio};

use galera_rca_bundle::redact::programs::ProgramFilter;
use serde_json::json;

use super::ticket::{assert_nothing_private, unpack};
use crate::support::analysis::scanner;
use crate::support::collected::CollectedArchive;
use crate::support::incidents::incident;
use crate::support::wait::TimedChild as _;
use crate::support::{RunOutput, Sandbox, repo_root};

const FORMATS: [&str; 5] = ["syslog", "iso", "rfc5424", "json", "export"];

/// Formats pairs of a program and a message as a system log.
fn system_log(format: &str, records: &[(&str, &str)]) -> String {
    let mut log = String::new();
    for (program, message) in records {
        let (pid, time) = (program.len().to_string(), "1795507200000000");
        log += &match format {
            "syslog" => format!("Nov 24 08:00:00 db1 {program}: {message}"),
            "iso" => format!("2026-11-24T08:00:00+0000 db1 {program}[{pid}]: {message}"),
            "rfc5424" => format!("<30>1 2026-11-24T08:00:00Z db1 {program} {pid} - - {message}"),
            "json" => {
                json!({"__REALTIME_TIMESTAMP": time, "SYSLOG_IDENTIFIER": program, "_PID": pid, "MESSAGE": message})
                    .to_string()
            }
            _ => format!("__CURSOR=s=1\n__REALTIME_TIMESTAMP={time}\nSYSLOG_IDENTIFIER={program}\nMESSAGE={message}\n"),
        };
        log.push('\n');
    }
    log
}

fn redact(sandbox: &Sandbox, text: &str) -> RunOutput {
    sandbox.run_with_input(&["redact", "--redact-map", "map"], text.as_bytes())
}

fn reverse(sandbox: &Sandbox, text: &str) -> RunOutput {
    sandbox.run_with_input(&["redact", "--reverse", "--redact-map", "map"], text.as_bytes())
}

fn denied(user: &str, host: &str) -> String {
    format!("2026-12-29 10:00:00 9 [Warning] Access denied for user '{user}'@'{host}'\n")
}

#[test]
fn bundle_counts_the_records_of_other_programs_and_has_none() {
    let records = [
        ("mariadbd", "2026-11-24  8:00:00 0 [Note] InnoDB: Buffer pool(s) load completed"),
        ("sudo", "admin : COMMAND=/usr/bin/mariadb-tool acmeword"),
        ("mariadbd", "261124  8:00:00 [ERROR] mariadbd got signal 11 ;"),
        ("billing", "sent the invoice to acmecustomer"),
        ("mariadbd", "Attempting backtrace."),
        ("systemd", "mariadb.service: Main process exited, code=killed, status=11/SEGV"),
    ];
    for format in FORMATS {
        for redaction in ["--redact=on", "--redact=off"] {
            let (sandbox, log) = (Sandbox::new(), system_log(format, &records));
            sandbox.write("journal.log", &log);
            sandbox.run(&["report", redaction, "--bundle", "t.tar", "journal.log"]);
            let files = unpack(&sandbox.path("t.tar"));
            assert_nothing_private(&files);
            assert!(files["INDEX.md"].contains("journal.log: 2 left out"), "{format}: {}", files["INDEX.md"]);
            let (_, copy) = files.iter().find(|(name, _)| name.ends_with("/journal.log")).expect("the journal");
            assert!(copy.contains("11/SEGV") && copy.lines().count() == log.lines().count(), "{copy}");
        }
    }
}

#[test]
fn no_record_that_a_rule_reads_is_left_out() {
    let mut incomplete = Vec::new();
    for compiled in scanner().table.rules.iter() {
        for example in &compiled.rule.examples {
            let mut filter = ProgramFilter::new(example.log.as_bytes());
            io::copy(&mut filter, &mut io::sink()).expect("in memory");
            incomplete.extend((filter.removed_records > 0).then_some(&example.log));
        }
    }
    assert!(incomplete.is_empty(), "add these programs to redact/programs.rs: {incomplete:#?}");
}

#[test]
fn statement_continues_only_in_the_records_of_its_process() {
    let records = [
        ("sudo", "admin : COMMAND=/usr/bin/mariadb -e 'SELECT * FROM acmetable WHERE a = \"'"),
        ("systemd", "first kept message"),
        ("mariadbd", "Query (0x7f2a3c010c38): UPDATE acmepay"),
        ("kernel", "second kept message"),
        ("mariadbd", "SET iban = acmeiban"),
        ("mariadbd", "Connection ID (thread ID): 77"),
        ("mariadbd", "third kept message"),
    ];
    for format in FORMATS {
        let text = redact(&Sandbox::new(), &system_log(format, &records)).text();
        assert!(text.matches("kept message").count() == 3 && !text.contains("acme"), "{text}");
    }
    let quoted = "Query (0x7f2a3c010c38): INSERT INTO t VALUES ('\nNov 24 08:00:00 db1 one[1]: acmeone\n\
                  Nov 24 08:00:00 db1 two[2]: acmetwo')\n";
    assert!(!redact(&Sandbox::new(), quoted).text().contains("acme"));
}

#[test]
fn secrets_and_the_names_of_storage_and_directory_services_are_removed() {
    let lines = r#"++ <nvpair id="galera-check_passwd" name="check_passwd" value="acmea"/>
+ /cib/nvpair[@id='galera-check_passwd']:  @value=acmeb
Started /usr/sbin/pcs host auth db2 -u hacluster -p acmec
Started /usr/bin/mariadb-admin password acmed
wsrep_notify_cmd = /usr/local/bin/notify --hook https://chat.example.com/services/T0/acmee
init_connect = "SET @tenant='acmef'"
acmeg:/vol/acmeh 1000 10 990 1% /var/lib/mysql
mount.nfs: access denied by server while mounting 10.0.0.9:/export/acmei
nfs: server acmej not responding, still trying
upload to s3://acmek/acmel failed
s3_bucket = acmem
xbcloud put --s3-bucket=acmen
pam_ldap: error trying to bind as "uid=acmeo,ou=acmep team,dc=acmeq,dc=com" at ldaps://acmer:636
gssapi_principal_name = acmes/acmet@ACMEU
Client acmev@ACMEW.PROD not found in Kerberos database
Started session-4.scope - Session 4 of User acmex.
"#;
    let text = redact(&Sandbox::new(), lines).text();
    assert!(!text.to_lowercase().contains("acme") && text.contains("1% /var/lib/mysql"), "{text}");
}

#[test]
fn headings_of_kernel_files_are_no_host_names() {
    let text = "$ head -n 60 /proc/loadavg /proc/meminfo\n==> /proc/loadavg <==\n==> /sys/fs/cgroup/cpu.stat <==\n";
    assert_eq!(redact(&Sandbox::new(), text).text(), text);
}

#[test]
fn map_in_the_output_directory_causes_a_warning() {
    let sandbox = Sandbox::new();
    sandbox.write("error.log", denied("acme", "10.1.1.1"));
    for (directory, map, is_inside) in [("one", "./one/map", true), ("two", "two.map", false), (".", "map", true)] {
        let ran = sandbox.run(&["redact", "-o", directory, "--redact-map", map, "error.log"]);
        assert_eq!((ran.code, ran.stderr.contains("is in the output directory")), (0, is_inside), "{}", ran.stderr);
    }
}

#[test]
fn value_that_a_shell_would_interpret_is_not_restored() {
    for user in ["a$(true)b", "two words", "a;b", "--all", "a*b", "../up"] {
        let sandbox = Sandbox::new();
        let ran = reverse(&sandbox, &redact(&sandbox, &denied(user, "10.1.1.1")).text());
        assert_eq!((ran.code, ran.text()), (2, denied("user-1", "10.1.1.1")));
        assert!(ran.stderr.contains("user-1") && !ran.stderr.contains(user), "{}", ran.stderr);
    }
}

#[test]
fn overlapping_runs_extend_one_map() {
    let sandbox = Sandbox::new();
    let mut runs = Vec::new();
    for number in 1..=6 {
        let (line, mut command) =
            (denied("root", &format!("10.1.1.{number}")), Command::new(env!("CARGO_BIN_EXE_galera-rca")));
        command.current_dir(sandbox.path("")).env("GALERA_RCA_CONFIG", "");
        command.args(["redact", "--redact-map", "map"]).stdin(Stdio::piped()).stdout(Stdio::piped());
        runs.push((line, command.spawn().expect("a process")));
    }
    for (line, child) in &mut runs {
        child.stdin.take().expect("a pipe").write_all(line.as_bytes()).expect("written");
    }
    let outputs =
        Vec::from_iter(runs.into_iter().map(|(line, child)| (line, child.timed_wait_with_output().expect("output"))));
    for (line, output) in outputs {
        assert_eq!(reverse(&sandbox, &String::from_utf8_lossy(&output.stdout)).text(), line);
    }
}

#[test]
fn real_name_that_is_already_a_pseudonym_is_refused() {
    let sandbox = Sandbox::new();
    for (name, status) in [("db2", 0), ("node-2", 2), ("node-3", 0), ("node-3", 0)] {
        let ran = redact(&sandbox, &format!("Member 0.0 ({name}) synced with group.\n"));
        assert_eq!((ran.code, ran.stdout.is_empty()), (status, status == 2), "{name}: {}", ran.stderr);
    }
}

#[test]
fn names_that_differ_in_case_are_restored_in_any_order() {
    let sandbox = Sandbox::new();
    for names in [["Orders", "orders"], ["ORDERS", "orders"], ["orders", "Orders"]] {
        let text = names.map(|name| format!("Could not execute Write_rows_v1 event on table sales.{name};\n")).concat();
        assert_eq!(reverse(&sandbox, &redact(&sandbox, &text).text()).text(), text);
    }
}

#[test]
fn report_leads_with_the_differing_setting_and_numbers_addresses_like_nodes() {
    let (sandbox, input) = (Sandbox::new(), repo_root().join(incident("binlog-filter-loses-a-vote")));
    let report = sandbox.run(&["report", "-o", "-", "--redact-map", "map", &input.to_string_lossy()]).text();
    let first_row = report.lines().skip_while(|line| !line.starts_with("| setting |")).nth(2).expect("a table");
    assert!(first_row.starts_with("| binlog") && first_row.contains("DIFFERS"), "{first_row}");
    assert!(!report.contains("\\`galera-rca"), "{report}");
    for number in ['1', '2', '3'] {
        let names = reverse(&sandbox, &format!("node-{number} ip-{number}")).text();
        assert!(names.split_whitespace().all(|name| name.ends_with(number) && !name.contains('-')), "{names}");
    }
}

#[test]
fn analysis_of_a_bundle_says_if_its_report_has_another_cause() {
    for (input, differs) in
        [(incident("donor-passed-on-its-gap"), true), ("samples/tls-untrusted-ca".to_owned(), false)]
    {
        let sandbox = Sandbox::new();
        sandbox.run(&["report", "--bundle", "t.zip", &repo_root().join(input).to_string_lossy()]);
        let screen = sandbox.run(&["--brief", "t.zip"]).text();
        assert_eq!(screen.contains("diagnosis.json in this bundle has another cause"), differs, "{screen}");
    }
}

#[test]
fn no_comment_of_an_option_file_reaches_a_redacted_output() {
    let sandbox = Sandbox::new();
    let archive = CollectedArchive::open(&repo_root().join(incident("later-file-overrides")));
    for (path, text) in archive.files() {
        let is_option = |line: &str| path.ends_with(".cnf") && line.contains('=');
        let comment = |line| if is_option(line) { "  # for Markername Ltd\n" } else { "\n" };
        sandbox.write(&format!("in/{path}"), String::from_iter(text.lines().flat_map(|line| [line, comment(line)])));
    }
    sandbox.write("db1.cnf", "[mysqld]\nwsrep_on = ON\nbinlog_formt = ROW  # for Markername Ltd\n");

    for arguments in [
        &["analyze", "--redact", "--json", "in"][..],
        &["analyze", "--redact", "--json", "in", "db1.cnf"],
        &["runbook", "--redact", "in"],
        &["report", "-o", "-", "in"],
    ] {
        let output = sandbox.run(arguments);
        assert!(output.code < 2, "{arguments:?}: {}", output.stderr);
        assert!(!output.text().contains("Markername"), "{arguments:?}");
    }
    assert!(sandbox.run(&["check", "--diff", "db1.cnf"]).text().contains("+binlog_format = ROW  # for Markername Ltd"));
}
