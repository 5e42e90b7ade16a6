//! Tests redaction: plants known secrets in logs, then searches every output for them, also in escaped or wrapped form.

use std::fs;
use std::io::Read as _;
use std::path::PathBuf;

use galera_rca_bundle::redact::{OpenStatement, Redactor};
use proptest::prelude::*;
use serde_json::Value;

use crate::support::incidents::are_inputs_sampled;
use crate::support::{Sandbox, read_sample, run_command};

/// Secrets of every kind that must not appear in any output. They are compared without case and whitespace.
const SECRETS: &[&str] = &[
    // nodes, cluster
    "zephyrion",
    "boreas7",
    "notus-west",
    "hesperia_live",
    // addresses
    "10.66.7.1",
    "10.66.7.2",
    "10.66.7.3",
    "192.168.77.13",
    "fd66::77:1",
    // hosts, pods
    "alnitak.rigel.example.com",
    "alnitak",
    "mimosa-0",
    "betelgeuse",
    "saiph-gw",
    "bellatrix",
    // users
    "quinnfarley",
    "orlaburke",
    "svc_ledger",
    "fergusdane",
    "tamsinroe",
    // schemas, tables, columns, keys
    "payroll_emea",
    "salaries_q3",
    "bonusplan",
    "iban_code",
    "uq_person_iban",
    "fk_bonus_salary",
    "archive_2019x",
    // values in rows and statements
    "DE8937040044",
    "918273645",
    "Ottilie",
    "grossamount",
    "Krumm",
    "severance_reason",
    "walkedout",
    // passwords
    "Tr0ub4dor",
    "xK9-vault",
    "pa55phrase",
    "s3same0pen",
    // mail, certificates, paths
    "hr-desk@rigel-bank.example",
    "RigelBankAG",
    "rigel-issuing-ca",
    "mintaka-corp",
];

/// Lines with secrets, as the server and its helper programs print them, in forms that the sample logs lack.
const SECRET_LINES: &str = r#"2026-11-24 19:31:58 41 [Warning] Access denied for user 'quinnfarley'@'saiph-gw' (using password: YES)
2026-11-24 19:31:58 42 [Warning] Aborted connection 42 to db: 'payroll_emea' user: 'orlaburke' host: '192.168.77.13' (Got an error reading communication packets)
2026-11-24 19:31:58 2 [ERROR] Slave SQL: Could not execute Write_rows_v1 event on table payroll_emea.salaries_q3; Duplicate entry 'DE8937040044-Ottilie' for key 'uq_person_iban', Error_code: 1062; handler error HA_ERR_FOUND_DUPP_KEY; the event's master log FIRST, end_log_pos 306, Internal MariaDB error code: 1062
2026-11-24 19:31:58 2 [ERROR] Slave SQL: Could not execute Write_rows_v1 event on table payroll_emea.bonusplan; Cannot add or update a child row: a foreign key constraint fails (`payroll_emea`.`bonusplan`, CONSTRAINT `fk_bonus_salary` FOREIGN KEY (`iban_code`) REFERENCES `salaries_q3` (`iban_code`)), Error_code: 1452; handler error HA_ERR_NO_REFERENCED_ROW; the event's master log FIRST, end_log_pos 307, Internal MariaDB error code: 1452
2026-11-24 19:31:58 8 [Note] WSREP: cluster conflict due to high priority abort for threads:
2026-11-24 19:31:58 8 [Note] WSREP: Winning thread: 
   THD: 8, mode: high priority, state: exec, conflict: executing, seqno: 71
   SQL: update payroll_emea.salaries_q3 set grossamount=918273645 where person='Krumm'
2026-11-24 19:31:58 9 [ERROR] WSREP: trx_replay failed for: 4, schema: payroll_emea, query: delete from bonusplan where person='Ottilie Krumm'
2026-11-24 19:31:58 0 [Note] WSREP: Running: 'wsrep_sst_xtrabackup-v2 --role 'donor' --address '10.66.7.3:4444/xtrabackup_sst//1' --auth 'svc_ledger:Tr0ub4dor' --socket '/run/mysqld/mysqld.sock'
2026-11-24 19:31:58 0 [Warning] option --wsrep_sst_auth=svc_ledger:xK9-vault is seen by all users
mariabackup: recognized client arguments: --user=svc_ledger --password=pa55phrase --host=bellatrix
2026-11-24 19:31:58 0 [ERROR] Cannot connect with mysql://tamsinroe:s3same0pen@bellatrix:3306/payroll_emea
2026-11-24 19:31:58 0 [Warning] IP address '192.168.77.13' could not be resolved: Name or service not known
2026-11-24 19:31:58 0 [Note] WSREP: (b63c1f5a-9f1a, 'tcp://0.0.0.0:4567') connection established to bf24f34d-bcef tcp://[fd66::77:1]:4567
2026-11-24 19:31:58 0 [ERROR] WSREP: failed to resolve alnitak.rigel.example.com: Name or service not known
WSREP_SST: [INFO] output: O = Rigel Bank AG, CN = rigel-issuing-ca
2026-11-24 19:31:58 0 [ERROR] Cannot read /home/fergusdane/certs/server.pem, ask hr-desk@rigel-bank.example
2026-11-24 19:31:58 0 [ERROR] InnoDB: Cannot open datafile for read-only: './payroll_emea/archive_2019x.ibd' OS error: 71
2026-11-24 19:31:58 0 [ERROR] mimosa-0 said of betelgeuse what no rule knows
2026-11-24 19:31:58 0 [Note] Hostname: mimosa-0, host: 'betelgeuse'
261124 19:31:58 [ERROR] mysqld got signal 11 ;
Query (0x7f2a3c010c38): UPDATE salaries_q3
SET severance_reason = 'walkedout'
WHERE person = 'Ottilie'

Connection ID (thread ID): 77
Status: NOT_KILLED
"#;

/// Writes the logs of a three-node cluster with [`SECRETS`] planted in them, and returns their paths. The directory
/// name is also a secret.
fn write_seeded_logs(sandbox: &Sandbox) -> Vec<PathBuf> {
    let names = [("node1", "zephyrion"), ("node2", "boreas7"), ("node3", "notus-west")];
    let logs = names.iter().map(|(old, new)| {
        let text = String::from_utf8_lossy(&read_sample(&format!("sst-user-missing/{old}.log"))).into_owned();
        let text = names.iter().fold(text, |text, (old, new)| text.replace(old, new));
        let text = CLUSTER_REPLACEMENTS.iter().fold(text, |text, (old, new)| text.replace(old, new));
        sandbox.write(&format!("mintaka-corp/{new}.log"), text + SECRET_LINES)
    });
    logs.collect()
}

/// The address prefix and cluster name of the sample, each with the secret that replaces it.
const CLUSTER_REPLACEMENTS: &[(&str, &str)] = &[("10.77.0.", "10.66.7."), ("prod_galera", "hesperia_live")];

/// Panics if `output` contains one of [`SECRETS`], even if it is wrapped across lines or escaped for JSON, HTML or
/// Markdown.
fn assert_no_secret(output: &str, context: &str) {
    let entities = [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&#39;", "'"), ("&amp;", "&")];
    let plain = entities.iter().fold(output.to_owned(), |text, (entity, character)| text.replace(entity, character));
    for variant in [output, &plain, &plain.replace('\\', "")] {
        let compact: String = variant.to_lowercase().split_whitespace().collect();
        for secret in SECRETS {
            if let Some(offset) = compact.find(&secret.to_lowercase()) {
                let (from, to) =
                    (compact.floor_char_boundary(offset.saturating_sub(120)), compact.ceil_char_boundary(offset + 60));
                panic!("{context} leaks {secret}: …{}…", &compact[from..to]);
            }
        }
    }
}

/// Returns the rule id and count of each diagnosis in a JSON document.
fn rule_counts(document: &Value) -> Vec<(String, u64)> {
    let diagnoses = document["diagnoses"].as_array().expect("a list");
    let rule_and_count = |diagnosis: &Value| {
        (diagnosis["rule"].as_str().unwrap_or_default().to_owned(), diagnosis["count"].as_u64().unwrap_or(0))
    };
    diagnoses.iter().map(rule_and_count).collect()
}

/// Returns `arguments` followed by the paths of `logs`.
fn with_paths<'a>(arguments: &[&'a str], logs: &'a [PathBuf]) -> Vec<&'a str> {
    arguments.iter().copied().chain(logs.iter().map(|log| log.to_str().expect("UTF-8"))).collect()
}

#[test]
fn seeded_logs_contain_every_secret() {
    let sandbox = Sandbox::new();
    let mut text: String =
        write_seeded_logs(&sandbox).iter().map(|log| std::fs::read_to_string(log).expect("a log")).collect();
    text.push_str("mintaka-corp");
    let compact: String = text.to_lowercase().split_whitespace().collect();
    let missing: Vec<_> = SECRETS.iter().filter(|secret| !compact.contains(&secret.to_lowercase())).collect();
    assert_eq!(missing, Vec::<&&str>::new());
    assert!(SECRETS.len() >= 40, "{}", SECRETS.len());
}

#[test]
fn analyze_leaks_no_secret_in_any_format() {
    let sandbox = Sandbox::new();
    let logs = write_seeded_logs(&sandbox);
    for format in ["text", "json", "ndjson", "markdown"] {
        let output = sandbox.run(&with_paths(&["--redact", "--format", format], &logs));
        assert!(output.stdout.len() > 1000, "{format}: {}", output.stderr);
        assert_no_secret(&output.text(), format);
    }
    let unredacted = sandbox.run(&with_paths(&["--format", "json"], &logs)).json();
    let redacted = sandbox.run(&with_paths(&["--redact", "--format", "json"], &logs)).json();
    assert_eq!(rule_counts(&unredacted), rule_counts(&redacted));
    assert!(rule_counts(&unredacted).len() > 5);
}

#[test]
fn report_leaks_no_secret_and_the_map_file_is_private() {
    let sandbox = Sandbox::new();
    let logs = write_seeded_logs(&sandbox);
    for name in ["ticket.html", "ticket.md", "ticket.json", "ticket.txt"] {
        let output = sandbox.run(&with_paths(&["report", "-o", name, "--redact-map", "key"], &logs));
        let page = std::fs::read_to_string(sandbox.path(name)).unwrap_or_else(|_| panic!("{name}: {}", output.stderr));
        assert_no_secret(&page, name);
    }
    let map = std::fs::read_to_string(sandbox.path("key")).expect("the key");
    assert!(map.contains("node-7\tboreas7\n"), "{map}");
    for password in ["Tr0ub4dor", "xK9-vault", "pa55phrase", "s3same0pen"] {
        assert!(!map.contains(password), "passwords are in no file");
    }
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt as _;
        let mode = sandbox.path("key").metadata().expect("a file").permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
    }
}

#[test]
fn bundle_leaks_no_secret() {
    let sandbox = Sandbox::new();
    let logs = write_seeded_logs(&sandbox);
    let output = sandbox.run(&with_paths(&["report", "--bundle", "ticket.tar.zst"], &logs));
    let packed = std::fs::File::open(sandbox.path("ticket.tar.zst")).unwrap_or_else(|_| panic!("{}", output.stderr));
    let mut archive = tar::Archive::new(zstd::Decoder::new(packed).expect("zstd"));
    let mut entry_count = 0;
    for entry in archive.entries().expect("a tar archive") {
        let mut entry = entry.expect("an entry");
        let name = String::from_utf8_lossy(&entry.path_bytes()).into_owned();
        let mut bytes = Vec::new();
        entry.read_to_end(&mut bytes).expect("its bytes");
        assert_no_secret(&name, "a name in the bundle");
        assert_no_secret(&String::from_utf8_lossy(&bytes), &name);
        entry_count += 1;
    }
    assert!(entry_count > 4);
}

#[test]
fn redact_command_leaks_no_secret_and_preserves_diagnoses() {
    let sandbox = Sandbox::new();
    let logs = write_seeded_logs(&sandbox);
    let output = sandbox.run(&with_paths(&["redact"], &logs));
    assert_eq!(output.code, 0, "{}", output.stderr);
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert_no_secret(&text, "redact");
    let count_lines = |bytes: &[u8]| bytes.iter().filter(|byte| **byte == b'\n').count();
    let before: usize = logs.iter().map(|log| count_lines(&std::fs::read(log).expect("a log"))).sum();
    assert_eq!(count_lines(&output.stdout), before);
    let second_pass = sandbox.run_with_input(&["redact", "-"], &output.stdout);
    assert!(second_pass.stdout == output.stdout, "redaction is idempotent");

    let diagnose = |log: &[u8]| rule_counts(&sandbox.run_with_input(&["--format", "json"], log).json());
    let log = std::fs::read(&logs[0]).expect("a log");
    assert_eq!(diagnose(&log), diagnose(&sandbox.run_with_input(&["redact"], &log).stdout));
}

#[test]
fn redact_into_writes_one_file_per_log() {
    let sandbox = Sandbox::new();
    let logs = write_seeded_logs(&sandbox);
    let output = sandbox.run(&with_paths(&["redact", "--output", "shareable"], &logs));
    assert_eq!((output.code, output.stdout.len()), (0, 0), "{}", output.stderr);
    let files =
        std::fs::read_dir(sandbox.path("shareable")).expect("a folder").map(|entry| entry.expect("a file").path());
    let mut files: Vec<PathBuf> = files.collect();
    files.sort();
    for file in &files {
        assert_no_secret(&file.file_name().expect("a name").to_string_lossy(), "a name");
        assert_no_secret(&String::from_utf8_lossy(&std::fs::read(file).expect("a log")), "a log");
    }
    let unredacted = sandbox.run(&with_paths(&["--format", "json"], &logs)).json();
    let redacted = sandbox.run(&with_paths(&["--format", "json"], &files)).json();
    assert_eq!(rule_counts(&unredacted), rule_counts(&redacted), "redaction preserves the diagnoses");
}

#[test]
fn docker_and_syslog_lines_are_redacted_and_keep_their_format() {
    let sandbox = Sandbox::new();
    let logs = write_seeded_logs(&sandbox);
    let log = std::fs::read_to_string(&logs[0]).expect("a log");
    let docker: String = log
        .lines()
        .map(|line| {
            let inner = serde_json::to_string(&format!("{line}\n")).expect("a text");
            format!("{{\"log\":{inner},\"stream\":\"stderr\",\"time\":\"2026-11-24T19:31:58.1Z\"}}\n")
        })
        .collect();
    let out = sandbox.run_with_input(&["redact"], docker.as_bytes()).text();
    assert_no_secret(&out, "docker");
    for line in out.lines() {
        let object: Value = serde_json::from_str(line).unwrap_or_else(|error| panic!("{error}: {line}"));
        assert!(object["log"].as_str().is_some_and(|log| log.ends_with('\n')), "{line}");
    }
    let syslog: String =
        log.lines().map(|line| format!("Nov 24 19:31:58 betelgeuse mariadbd[812]: {line}\n")).collect();
    assert_no_secret(&sandbox.run_with_input(&["redact"], syslog.as_bytes()).text(), "syslog");
}

#[test]
fn node_named_like_an_output_keyword_keeps_its_diagnoses() {
    let sandbox = Sandbox::new();
    for name in ["error", "node", "rule", "critical"] {
        let text = String::from_utf8_lossy(&read_sample("sst-user-missing/node1.log")).replace("node1", name);
        let log = sandbox.write("error.log", text);
        let logs = [log];
        let unredacted = sandbox.run(&with_paths(&["--format", "json"], &logs)).json();
        let redacted = sandbox.run(&with_paths(&["--redact", "--format", "json"], &logs));
        assert_eq!(rule_counts(&unredacted), rule_counts(&redacted.json()), "{name}: {}", redacted.stderr);
    }
}

#[test]
fn compressed_logs_are_decompressed_and_missing_logs_are_reported() {
    let sandbox = Sandbox::new();
    let log = b"Member 0.0 (zephyrion) synced with group.\r\nlast line without an end: zephyrion".to_vec();
    let packed = zstd::bulk::compress(&log, 1).expect("packed");
    sandbox.write("error.log.zst", packed);
    let output = sandbox.run(&["redact", "error.log.zst", "gone.log"]);
    assert_eq!(output.text(), "Member 0.0 (node-1) synced with group.\r\nlast line without an end: node-1");
    assert_eq!(output.code, 2);
    assert!(output.stderr.contains("gone.log"), "{}", output.stderr);
}

#[test]
fn command_without_redaction_rejects_the_option() {
    let sandbox = Sandbox::new();
    let output = run_command(sandbox.command().args(["bootstrap", "--redact", "x.log"]));
    assert_eq!(output.code, 2);
    assert!(output.stderr.contains("galera-rca redact"), "{}", output.stderr);
}

/// Redacts `text` through the library: learns the secrets from all lines, then replaces them line by line.
fn redact_text(text: &[u8]) -> Vec<u8> {
    let mut secrets = Redactor::new(false);
    secrets.learn_from_lines(text);
    let mut statement = OpenStatement::default();
    let lines: Vec<_> =
        text.split(|byte| *byte == b'\n').map(|line| secrets.redact_line(line, &mut statement)).collect();
    lines.join(&b'\n')
}

proptest! {
    #[test]
    fn known_wording_is_unchanged(words in prop::collection::vec("(failed|donor|buffer|Shifting|gcache|[g-z])( [0-9]{1,6},)?|[0-9]{1,3}\\.[0-9]{1,3};|…|\\[Note\\] WSREP:|\n|\t|;", 0..40)) {
        let text = words.join(" ");
        prop_assert_eq!(String::from_utf8(redact_text(text.as_bytes())).expect("UTF-8"), text);
    }

    #[test]
    fn redaction_preserves_the_line_count(text in prop::collection::vec(any::<u8>(), 0..300)) {
        let lines = |text: &[u8]| text.iter().filter(|byte| **byte == b'\n').count();
        prop_assert_eq!(lines(&redact_text(&text)), lines(&text));
    }

    #[test]
    fn name_learned_from_a_known_field_is_redacted_everywhere(name in "[a-z]{3}[0-9][a-z0-9]{2,9}", separator in "[ ,;:/_-]") {
        let text = format!("Member 0.0 ({name}) synced with group.\nx{separator}{name}{separator}x and {name}");
        let once = redact_text(text.as_bytes());
        let out = String::from_utf8(once.clone()).expect("UTF-8");
        prop_assert!(!out.contains(&name), "{}", out);
        prop_assert_eq!(redact_text(&once), once);
    }
}

/// Line templates of the server, its helper programs and its plugins. Each `§` marks a name, value or password that
/// must be redacted.
const LINE_TEMPLATES: &[&str] = &[
    // Accounts, hosts and schemas of connections
    "[Warning] Access denied for user '§'@'§' (using password: YES)",
    "[Warning] Aborted connection 42 to db: '§' user: '§' host: '§' (Got an error reading communication packets)",
    "[Warning] Access denied for user '§'@'§' to database '§'",
    "[Warning] 'user' entry '§@§' ignored in --skip-name-resolve mode.",
    "[Warning] Host name '§' could not be resolved: Name or service not known",
    "[Note] Event Scheduler: [§@§][§.§] event execution failed.",
    "[Note] Start binlog_dump to slave_server(2), host: §, user: §, thread 5",
    // Passwords
    "[Note] [MY-010454] [Server] A temporary password is generated for root@localhost: §",
    "[Note] [Entrypoint]: GENERATED ROOT PASSWORD: §",
    "[Note] config {\"password\":\"§ §\",\"x\":1}",
    "[Note] mariadb-backup --encrypt-key=§ --user=§ --password=§ --host=§",
    "[Note] wsrep_sst_auth = \"§:§ §\"",
    "[Note] connection string user=§;password=§;§",
    "[Note] mariadb --password='§'\\''§'",
    "[Note] WSREP: Running: 'wsrep_sst_mariabackup --role 'donor' --address '§:4444/x' --auth '§:§' --socket '/x'",
    "[Note] backup to mysql://§:§@§:3306/§",
    "[Note] token=§ secret: §",
    "[Note] Evaluating mbstream -c x | openssl enc -aes-256-cbc -pbkdf2 -k '§ §' | socat -u stdio TCP:§:4444",
    "[Note] Evaluating openssl enc -pass pass:§ | socat -u stdio openssl-connect:§:4444,commonname='§'",
    "[Note] WSREP: Prepared SST request: mariabackup|§:§@§:4444/xtrabackup_sst//1",
    "[Note] mariadb-admin -u§ -h § -p'§ §' ping; sshpass -p § true; WSREP_SST_OPT_PSWD=§",
    "[Note] curl -u §:§ -H 'Authorization: Bearer §'; dsn §:§@tcp(§:3306)/§",
    "[Note] file_key_management_filekey=§ wsrep_cluster_name = '§ §'",
    // Statements
    "[Warning] Unsafe statement written to the binary log using statement format since BINLOG_FORMAT = STATEMENT. Statement: UPDATE § SET §='§' LIMIT 1",
    "[ERROR] Slave SQL: Error 'Table '§.§' doesn't exist' on query. Default database: '§'. Query: 'insert into § values ('§')', Error_code: 1146",
    "[Note] CHANGE MASTER TO MASTER_USER='§', MASTER_PASSWORD='§'",
    "[Note] ran delete from § where § = '§'",
    "[ERROR] WSREP: trx_replay failed for: 4, schema: §, query: delete from § where x='§'",
    // Rows, tables and keys
    "[ERROR] Slave SQL: Could not execute Write_rows_v1 event on table §.§; Duplicate entry '§-§' for key '§', Error_code: 1062; handler error HA_ERR_FOUND_DUPP_KEY; the event's master log FIRST, end_log_pos 306, Internal MariaDB error code: 1062",
    "[ERROR] InnoDB: Cannot open datafile for read-only: './§/§.ibd' OS error: 71",
    "[Warning] InnoDB: Table `§`.`§` has a foreign key constraint `§`",
    "[ERROR] InnoDB: Record was not found on update: TUPLE (info_bits=0, 2 fields): {[5]§(0x00),[4]    (0x80000001)}",
    "[Warning] Checking table:   './§/§'",
    "[Note] [Entrypoint]: Giving user § access to schema §",
    // Certificates
    "[ERROR] subject=CN=§,O=§\\, §,C=US",
    "[ERROR] WSREP: certificate /C=DE/ST=§/L=§/O=§/OU=§/CN=§ is not trusted",
    "[ERROR] WSREP: subject=C = DE, O = \"§, §\", CN = §",
    "[Note] certificate of CN=§+UID=§,OU=§,DC=§ with DNS:§, DNS:§",
    // Programs around the server
    "[Note] rsync error: §@§: Permission denied (publickey).",
    "[Note] /home/§/certs/server.pem, ask §@§.example.com",
    "[Note] socat[123] E getaddrinfo(\"§\", \"NULL\", {1,0,1,6}, {}): Name or service not known",
    // Nodes and clusters
    "[Note] WSREP: Member 1.0 (§) requested state transfer from '§'. Selected 0.0 (§)(SYNCED) as donor.",
    "[Note] WSREP: wsrep_cluster_name=§ wsrep_node_name=§",
    "[Note] WSREP: gcomm: connecting to group '§', peer '§:4567,§:4567'",
];

/// Templates like [`LINE_TEMPLATES`] that include their timestamp and may span several lines.
const MULTILINE_TEMPLATES: &[&str] = &[
    "2026-11-24 19:32:01 9 [Note] InnoDB: *** (1) TRANSACTION:\nTRANSACTION 421, ACTIVE 0 sec inserting\nMariaDB thread id 9, OS thread handle 1403, query id 55 10.0.0.9 § Updating\nupdate § set x='§'\nwhere y='§'\n*** WAITING FOR THIS LOCK TO BE GRANTED:\n",
    "20261124 19:32:01,§,§,10.0.0.9,9,55,QUERY,§,'INSERT INTO § VALUES (7,\\'§\\')',0\n",
    "2026-11-24 19:32:01 9 [Note] Query: 'select '§'\nfrom § where x='§''\n",
];

/// Replaces each `§` with a unique sentinel (`zq` and three letters) that no real log contains, and increments
/// `counter` for each.
fn fill_sentinels(text: &str, counter: &mut usize) -> String {
    let mut parts = text.split('§');
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |text, part| {
        const LETTERS: &[u8] = b"abcdefghijklmnopqrstuvwxyz";
        let letters = [*counter / 676, *counter / 26 % 26, *counter % 26].map(|index| char::from(LETTERS[index]));
        *counter += 1;
        text + "zq" + &String::from_iter(letters) + part
    })
}

/// Inserts all templates, filled with sentinels, between the records of `log`. Returns the new log and the number of
/// sentinels.
fn with_sentinels(log: &str) -> (String, usize) {
    let mut counter = 0;
    let lines = LINE_TEMPLATES.iter().map(|template| format!("2026-11-24 19:32:00 9 {template}\n"));
    let mut templates =
        lines.chain(MULTILINE_TEMPLATES.iter().map(|block| (*block).to_owned())).collect::<Vec<_>>().into_iter();
    let mut out = String::new();
    for line in log.split_inclusive('\n') {
        // Insert only before the start of a record, so that no multi-line record is split.
        let starts_record = line.starts_with("2026-") && line.contains('[');
        if starts_record && let Some(text) = templates.next() {
            out += &fill_sentinels(&text, &mut counter);
        }
        out += line;
    }
    templates.for_each(|text| out += &fill_sentinels(&text, &mut counter));
    (out, counter)
}

/// Wraps each line as the named log format (syslog, the journal, a container runtime or a log shipper) would, with a
/// sentinel as the host name.
pub(crate) fn wrap_log(log: &str, log_format: &str) -> String {
    const HOST: &str = "zqhost";
    let wrap_lines = |wrap: &dyn Fn(&str) -> String| log.lines().map(|line| wrap(line) + "\n").collect::<String>();
    let json_string = |line: &str| serde_json::to_string(line).expect("a text");
    match log_format {
        "plain" => log.to_owned(),
        "syslog" => wrap_lines(&|line| format!("Nov 24 19:31:58 {HOST} mariadbd[812]: {line}")),
        "localized syslog" => wrap_lines(&|line| format!("gen 24 19:31:58 {HOST} mariadbd[812]: {line}")),
        "rfc5424" => wrap_lines(&|line| format!("<30>1 2026-11-24T19:31:58Z {HOST} mariadbd 812 - - {line}")),
        "journal iso" => wrap_lines(&|line| format!("2026-11-24T19:31:58+0000 {HOST} mariadbd[812]: {line}")),
        "journal json" => wrap_lines(&|line| {
            format!(
                "{{\"__REALTIME_TIMESTAMP\":\"1795548718000000\",\"MESSAGE\":{},\"_HOSTNAME\":\"{HOST}\"}}",
                json_string(line)
            )
        }),
        "journal export" => wrap_lines(&|line| {
            format!("__CURSOR=s=1\n__REALTIME_TIMESTAMP=1795548718000000\n_HOSTNAME={HOST}\nMESSAGE={line}\n")
        }),
        "docker" => wrap_lines(&|line| {
            format!(
                "{{\"log\":{},\"stream\":\"stderr\",\"time\":\"2026-11-24T19:31:58.1Z\"}}",
                json_string(&format!("{line}\n"))
            )
        }),
        "cri" => wrap_lines(&|line| format!("2026-11-24T19:31:58.1Z stderr F {line}")),
        "compose" => wrap_lines(&|line| format!("{HOST}-1  | {line}")),
        "kubectl" => wrap_lines(&|line| format!("[pod/{HOST}-0/pxc] {line}")),
        "pdsh" => wrap_lines(&|line| format!("{HOST}: {line}")),
        "stern" => wrap_lines(&|line| format!("{HOST}-0 mariadb {line}")),
        "elastic" => wrap_lines(&|line| {
            format!(
                "{{\"@timestamp\":\"2026-11-24T19:31:58Z\",\"message\":{},\"host\":{{\"name\":\"{HOST}\"}}}}",
                json_string(line)
            )
        }),
        "azure" => wrap_lines(&|line| format!("{{\"LogMessage\":{},\"Computer\":\"{HOST}\"}}", json_string(line))),
        "fluent-bit" => wrap_lines(&|line| {
            format!("[1] {HOST}-0.mysqld-error.log: [1795548718.259356066, {{\"log\"=>\"{line}\"}}]")
        }),
        other => panic!("{other}"),
    }
}

const LOG_FORMATS: &[&str] = &[
    "plain",
    "syslog",
    "localized syslog",
    "rfc5424",
    "journal iso",
    "journal json",
    "journal export",
    "docker",
    "cri",
    "compose",
    "kubectl",
    "pdsh",
    "stern",
    "elastic",
    "azure",
    "fluent-bit",
];

/// Returns each sentinel that appears in `output`, with the surrounding text.
fn leaked_sentinels(output: &[u8]) -> Vec<String> {
    let text = String::from_utf8_lossy(output).to_lowercase();
    let context = |offset: usize| {
        text[text.floor_char_boundary(offset.saturating_sub(70))
            ..text.ceil_char_boundary((offset + 30).min(text.len()))]
            .to_owned()
    };
    text.match_indices("zq").map(|(offset, _)| context(offset)).collect()
}

#[test]
fn redact_command_removes_all_sentinels_in_every_log_format() {
    let sandbox = Sandbox::new();
    let (log, sentinels) = with_sentinels(&String::from_utf8_lossy(&read_sample("tls-untrusted-ca/node1.log")));
    assert!(sentinels >= 100, "{sentinels}");
    let mut leaks = Vec::new();
    for log_format in LOG_FORMATS {
        let wrapped = wrap_log(&log, log_format);
        let output = sandbox.run_with_input(&["redact"], wrapped.as_bytes());
        assert!(output.code == 0 && output.stdout.len() > log.len() / 2, "{log_format}: {}", output.stderr);
        leaks.extend(leaked_sentinels(&output.stdout).into_iter().map(|leak| format!("{log_format}: {leak}")));
        let diagnose = |log: &[u8]| rule_counts(&sandbox.run_with_input(&["--format", "json"], log).json());
        assert_eq!(
            diagnose(wrapped.as_bytes()),
            diagnose(&output.stdout),
            "{log_format}: redaction preserves the diagnoses"
        );
    }
    assert!(leaks.is_empty(), "{}", leaks.join("\n"));
}

#[test]
fn no_output_format_leaks_a_sentinel() {
    let sandbox = Sandbox::new();
    let (log, _) = with_sentinels(&String::from_utf8_lossy(&read_sample("tls-untrusted-ca/node1.log")));
    // Outputs quote the lines around evidence, and errors that no rule matches, so sentinels are placed next to
    // evidence too.
    let mut counter = 1000;
    let evidence_line = "2026-11-24 19:32:00 0 [ERROR] WSREP: Will never receive state. Need to abort.\n";
    let log =
        MULTILINE_TEMPLATES.iter().fold(log, |log, block| log + &fill_sentinels(block, &mut counter) + evidence_line);
    let log_formats = if are_inputs_sampled() { &["plain", "journal json"][..] } else { LOG_FORMATS };
    let mut leaks = Vec::new();
    for log_format in log_formats {
        sandbox.write("error.log", wrap_log(&log, log_format));
        leaks.extend(leaks_in_all_outputs(&sandbox).into_iter().map(|leak| format!("{log_format}: {leak}")));
    }
    assert!(leaks.is_empty(), "{}", leaks.join("\n"));
}

/// Runs `analyze`, `runbook` and `report` with redaction on `error.log` in every output format, and returns the leaked
/// sentinels.
fn leaks_in_all_outputs(sandbox: &Sandbox) -> Vec<String> {
    let mut leaks = Vec::new();
    for format in ["text", "json", "ndjson", "markdown"] {
        for command in [&["analyze"][..], &["runbook"]] {
            let output = sandbox.run(&[command, &["--redact", "--format", format, "error.log"]].concat());
            let labeled =
                leaked_sentinels(&output.stdout).into_iter().map(|leak| format!("{command:?} as {format}: {leak}"));
            leaks.extend(labeled);
        }
    }
    for name in ["r.html", "r.md", "r.json", "r.txt"] {
        let output = sandbox.run(&["report", "-o", name, "error.log"]);
        let page = std::fs::read(sandbox.path(name)).unwrap_or_else(|_| panic!("{name}: {}", output.stderr));
        std::fs::remove_file(sandbox.path(name)).expect("the sandbox is writable");
        leaks.extend(leaked_sentinels(&page).into_iter().map(|leak| format!("{name}: {leak}")));
    }
    leaks
}

/// A command that is given `--redact` must either redact its output, or fail with an explanation and print nothing.
#[test]
fn every_command_honors_or_rejects_redact() {
    let sandbox = Sandbox::new();
    let log = String::from_utf8_lossy(&read_sample("tls-untrusted-ca/node1.log")).replace("node1", "zqnode");
    sandbox.write("zqfile.log", log);
    let parser = galera_rca::command();
    let commands = parser.get_subcommands().filter(|command| !command.is_hide_set()).map(clap::Command::get_name);
    let mut tested = 0;
    for command in commands {
        // These commands read no logs, or always redact.
        if ["explain", "rules", "redact", "mcp", "compare"].contains(&command) {
            continue;
        }
        tested += 1;
        let extra_arguments: &[&str] = match command {
            "whois" => &["zqnode"],
            "report" => &["-o", "page.md"],
            "verify" => &["--dry-run"],
            _ => &[],
        };
        let output = sandbox.run(&[&[command, "--redact"], extra_arguments, &["zqfile.log"]].concat());
        assert_eq!(leaked_sentinels(&output.stdout), Vec::<String>::new(), "{command}");
        let refuses = output.code == 2 && output.stdout.is_empty() && output.stderr.contains("galera-rca redact");
        let page = if command == "report" { fs::read(sandbox.path("page.md")).unwrap_or_default() } else { Vec::new() };
        assert_eq!(leaked_sentinels(&page), Vec::<String>::new());
        assert!(refuses || output.stdout.len() > 100 || page.len() > 100, "{command}: {}", output.stderr);
    }
    assert!(tested >= 6, "{tested}");
}

#[test]
fn option_files_keep_values_that_are_not_secret() {
    let sandbox = Sandbox::new();
    let text = "[mysqld]\nwsrep_cluster_address = gcomm://\nwsrep_cluster_address=gcomm://\nbind-address = 0.0.0.0\n";
    assert_eq!(sandbox.run_with_input(&["redact"], text.as_bytes()).text(), text);
    let text = "wsrep_cluster_address = \"gcomm://zqone,zqtwo:4567\"\nwsrep_sst_auth = zquser:zq one;zqtwo\nreport_host=zqthree\n";
    let out = sandbox.run_with_input(&["redact"], text.as_bytes());
    assert_eq!(leaked_sentinels(&out.stdout), Vec::<String>::new());
    assert!(out.text().starts_with("wsrep_cluster_address = \"gcomm://host-1,host-2:4567\"\n"), "{}", out.text());
}

#[test]
fn user_names_that_occur_in_report_markup_do_not_block_the_report() {
    let sandbox = Sandbox::new();
    let mut log = String::from_utf8_lossy(&read_sample("tls-untrusted-ca/node1.log")).into_owned();
    for name in ["details", "proof", "arrow", "utf-8", "first_seen", "viewport", "ip-1:4567"] {
        log += &format!(
            "2026-11-24 19:31:58 41 [Warning] Access denied for user '{name}'@'localhost' (using password: YES)\n"
        );
    }
    sandbox.write("error.log", log);
    for name in ["r.html", "r.md", "r.json", "r.txt"] {
        let output = sandbox.run(&["report", "-o", name, "error.log"]);
        assert!(sandbox.path(name).exists(), "{name}: {}", output.stderr);
    }
}
