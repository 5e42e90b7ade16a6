//! Tests that every kind of secret is removed whole from every archive and redacted output, also with spaces and quotes.

use std::fs;
use std::io::Write as _;

use flate2::Compression;
use flate2::write::GzEncoder;

use super::{fake_hosts, open_archive, run_collect};
use crate::support::collected::CollectedArchive;
use crate::support::{Sandbox, read_sample};

/// Each word of a secret contains this.
const MARKER: &str = "zq";

const SECRETS: [&str; 7] = [
    "zqa zqb zqc",
    "zqa'zqb zqc",
    "zqa' zqb zqc",
    "zqa 'zqb' zqc",
    "zqa \"zqb\" zqc",
    "zqa' zqb\" zqc' zqd",
    "zqa, zqb; zqc (zqd) - #zqe",
];

/// The messages that contain a secret. It is written as it is at `{raw}`, and in quotes at `{shell}`, `{sql}` and `{json}`.
const MESSAGES: [&str; 29] = [
    "Encryption plugin parameter :  '--file_key_management_filekey={raw}'",
    "mariadbd: unknown variable 'wsrep_sst_auht=sst:{raw}'",
    "mariadb-backup --password={raw} --backup",
    "mariadb-backup --password {raw} --backup",
    "mariadb-backup --password={shell} --backup",
    "mariadb-backup --encrypt-key='{raw}' --backup",
    "mariadbd --s3-secret-key={raw}",
    "Process completed with error: wsrep_sst_rsync --mysqld-args --wsrep_sst_auth=sst:{raw}: 32 (Broken pipe)",
    "with wsrep_sst_auth = \"sst:{raw}\"",
    "with MYSQL_PWD={raw} HOME=/",
    "with hashicorp_key_management_token={raw}",
    "GENERATED ROOT PASSWORD: {raw}",
    "config {\"api_key\":{json},\"retries\":1}",
    "mariadb -p{shell} shop",
    "mariadb '-p{raw}' shop",
    "mariadb-admin password {shell}",
    "openssl enc -aes-256-cbc -k '{raw}' | socat -u stdio TCP:10.0.0.2:4444",
    "openssl enc -pass pass:{shell} -in file",
    "openssl enc -pass 'pass:{raw}' -in file",
    "sshpass -p {shell} ssh backup",
    "ipmitool -P {shell} power off",
    "curl -u 'app:{raw}' localhost",
    "exporter uses app:{raw}@tcp(localhost:3306)/",
    "<nvpair name=\"check_passwd\" value=\"{raw}\"/>",
    "CREATE USER app IDENTIFIED BY {sql}",
    "CREATE USER app IDENTIFIED VIA ed25519 USING PASSWORD({sql})",
    "SET PASSWORD FOR app = PASSWORD({sql})",
    "CHANGE MASTER TO MASTER_PASSWORD={sql}, MASTER_PORT=3306",
    "GRANT USAGE ON *.* TO app IDENTIFIED BY {json}",
];

const OPTIONS: [&str; 5] = [
    "file_key_management_filekey = {raw}",
    "file_key_management_filekey = {json}",
    "wsrep_sst_auth = \"sst:{raw}\"",
    "wsrep_notify_cmd = /usr/local/bin/notify --password={shell}",
    "report_password={shell}",
];

/// Returns a line for each pair of a template and a secret. No two lines have the same words in their secrets, so that a
/// secret that is learned from one line cannot hide a miss in another.
fn lines(prefix: &str, templates: &[&str]) -> String {
    let mut text = String::new();
    for (index, template) in templates.iter().enumerate() {
        for (number, secret) in SECRETS.iter().enumerate() {
            let secret = secret.replace(MARKER, &format!("{MARKER}{index}x{number}"));
            let line = template
                .replace("{raw}", &secret)
                .replace("{shell}", &format!("'{}'", secret.replace('\'', r"'\''")))
                .replace("{sql}", &format!("'{}'", secret.replace('\'', "''")))
                .replace("{json}", &serde_json::json!(secret).to_string());
            text += &format!("{prefix}{line}\n");
        }
    }
    text
}

/// Returns hosts on which db1 has the secrets in its log, a compressed log, its journal and its option file.
fn hosts_with_secrets() -> Sandbox {
    let sandbox = fake_hosts("tls-untrusted-ca");
    let messages = lines("2026-11-24  7:48:50 0 [Warning] ", &MESSAGES);
    let log = [read_sample("tls-untrusted-ca/node1.log"), messages.into_bytes()].concat();
    sandbox.write("db1/it's $(touch pwned)/error.log", &log);
    sandbox.write("secrets.log", &log);

    let mut rotated = GzEncoder::new(Vec::new(), Compression::fast());
    rotated.write_all(lines("2026-11-23  7:00:00 0 [Note] InnoDB: ", &MESSAGES).as_bytes()).expect("a buffer");
    sandbox.write("db1/it's $(touch pwned)/error.log.1.gz", rotated.finish().expect("a buffer"));
    sandbox.write("db1/journal", lines("2026-11-24T07:48:50+0000 db1 -innobackupex-apply[9]: ", &MESSAGES));

    let options = fs::read_to_string(sandbox.path("db1/my.cnf")).expect("an option file");
    sandbox.write("db1/my.cnf", options + "[mariadb-backup]\n" + &lines("", &OPTIONS));
    sandbox
}

fn assert_no_secret(source: &str, text: &str) {
    let word = regex::Regex::new(&format!("{MARKER}[0-9]+x[0-9][a-e]")).expect("an expression");
    let leaks = Vec::from_iter(text.lines().filter(|line| word.is_match(line)));
    assert!(leaks.is_empty(), "{source}:\n{}", leaks.join("\n"));
}

#[test]
fn no_archive_of_collect_has_a_part_of_a_secret() {
    let sandbox = hosts_with_secrets();
    for option in ["--redact", "--redact=off"] {
        let ran = run_collect(&sandbox, &format!("db1 db2 db3 --since 2026-11-01 {option}"));
        assert_eq!(ran.first_rule().as_deref(), Some("tls-peer-certificate-untrusted"), "{}", ran.stderr);
        open_archive(&sandbox).files().for_each(|(name, text)| assert_no_secret(&format!("{option}: {name}"), text));
    }

    // The plain archive keeps every line, and what follows a secret.
    let archive = open_archive(&sandbox);
    for file in ["error.log", "error.log.1", "journal.log"] {
        for kept in ["--file_key_management_filekey=***'\n", "sst:***: 32 (Broken pipe)\n", "-k '***' | socat"] {
            assert!(archive.file("db1", file).contains(kept), "{file}: {kept}");
        }
    }
    assert_eq!(archive.file("db2", "error.log").as_bytes(), read_sample("tls-untrusted-ca/node2.log"));
}

#[test]
fn no_redacted_output_has_a_part_of_a_secret() {
    let sandbox = hosts_with_secrets();
    for command in
        ["redact secrets.log", "redact db1/journal", "--redact --full secrets.log", "timeline --redact secrets.log"]
    {
        let ran = sandbox.run(&Vec::from_iter(command.split(' ')));
        assert!(ran.code < 2, "{command}: {}", ran.stderr);
        assert_no_secret(command, &ran.text());
    }

    let ran = sandbox.run(&["report", "--bundle", "ticket.tar.gz", "secrets.log"]);
    assert!(ran.code < 2, "{}", ran.stderr);
    CollectedArchive::open(&sandbox.path("ticket.tar.gz"))
        .files()
        .for_each(|(name, text)| assert_no_secret(name, text));
}
