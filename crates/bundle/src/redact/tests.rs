use super::*;

fn redact_lines(lines: &[&str]) -> Vec<String> {
    let mut secrets = Redactor::new(false);
    lines.iter().for_each(|line| secrets.learn_from_text(line));
    lines.iter().map(|line| secrets.redact(line)).collect()
}

#[test]
fn word_is_replaced_in_a_sentence_only_where_it_is_the_node() {
    for (name, sentence, expected) in [
        ("d", "3. Start d. Do not bootstrap.", "3. Start node-1. Do not bootstrap."),
        ("galera", "galera does not start.", "node-1 does not start."),
        (
            "galera",
            "On galera, load /usr/lib/galera/libgalera_smm.so.",
            "On node-1, load /usr/lib/galera/libgalera_smm.so.",
        ),
        (
            "primary",
            "No primary component was found at startup (primary)",
            "No primary component was found at startup (node-1)",
        ),
        ("error", "error: see error.log for 'System error: 98'", "node-1: see error.log for 'System error: 98'"),
        ("prepare", "./prepare.log", "./node-1.log"),
    ] {
        let mut redactor = Redactor::new(false);
        redactor.add_node(name);
        redactor.learn_from_single_line(b"listen: bind: Address already in use: System error: 98");
        assert_eq!(redactor.redact_value(serde_json::json!({ "title": sentence }))["title"], expected);
    }
}

#[test]
fn shared_name_of_a_node_keeps_its_pseudonym_in_a_later_run() {
    let line = "Member 0.0 (primary) synced with group, key 'PRIMARY', status: primary";
    let mut later = Redactor::new(false);
    later.learn_from_text(&format!("Member 1.0 (galera) synced with group.\n{line}"));
    later.reuse_pseudonyms(&[("node-7".to_owned(), "primary".to_owned())]).expect("no ambiguity");
    assert_eq!(later.redact(line), line.replace("(primary)", "(node-7)"));
}

#[test]
fn error_text_continues_in_each_message_that_quotes_one() {
    const PREFIX: &str = "2026-11-24 19:32:00 9 [Note] ";
    for (start, end) in [
        (
            "WSREP: Member 1(db2) initiates vote on 6015bf38-0952-11f2-99f5-e3bad00abf78:7,d4c1a1b2c3d4e5f6:  ",
            ", Error_code: 1644;",
        ),
        ("Slave SQL: Could not execute Update_rows_v1 event on table app.t; ", ", Error_code: 1644;"),
        ("Slave SQL: Error '", "' on query. Default database: ''. Query: 'DO 1', Error_code: 1644"),
        ("Event Scheduler: [root@localhost][app.audit] ", ""),
    ] {
        for first_line in ["", "joiner", "joiner  ", "Unknown column `joiner"] {
            let (mut redactor, log) = (Redactor::new(false), format!("{PREFIX}{start}{first_line}\ndonor joiner{end}"));
            redactor.learn_from_text(&log);
            assert!(!redactor.redact(&log).contains("joiner"), "{}", redactor.redact(&log));
        }
    }
}

#[test]
fn password_is_replaced_even_if_it_is_a_name_of_every_server() {
    let (mut redactor, line) = (Redactor::new(false), "mariadb --password=mariadb --user=root");
    redactor.learn_from_text(line);
    assert_eq!(redactor.redact(line), "mariadb --password=<secret> --user=root");
}

#[test]
fn a_pseudonym_never_has_the_number_of_another_node() {
    for (names, expected) in [
        (&["node3", "node1", "node2"][..], &["node-3", "node-1", "node-2"][..]),
        (&["db03"], &["node-3"]),
        (&["shop-2", "shop-0", "shop-1"], &["node-2", "node-0", "node-1"]),
        (&["arbiter", "db2"], &["node-101", "node-2"]),
        (&["east1", "west1", "east2"], &["node-101", "node-102", "node-2"]),
        (&["db1-dc2", "db2-dc1"], &["node-101", "node-102"]),
        (&["atlas", "boreas"], &["node-1", "node-2"]),
    ] {
        let line = |name: &&str| format!("Member 0.0 ({name}) synced with group.");
        let lines: Vec<String> = names.iter().map(line).collect();
        let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
        assert_eq!(redact_lines(&lines), expected.iter().map(line).collect::<Vec<_>>());
    }
}

#[test]
fn known_messages_are_redacted_and_otherwise_unchanged() {
    for (line, expected) in [
        (
            "[Warning] Access denied for user 'jane'@'10.0.0.7' (using password: YES)",
            "[Warning] Access denied for user 'user-1'@'ip-1' (using password: YES)",
        ),
        (
            "[Warning] Aborted connection 5 to db: 'crm' user: 'jane' host: 'web7' (Got timeout reading)",
            "[Warning] Aborted connection 5 to db: 'schema-1' user: 'user-1' host: 'host-7' (Got timeout reading)",
        ),
        (
            "Could not execute Write_rows_v1 event on table crm.people; Duplicate entry 'Ann O'Neil' for key 'PRIMARY', \
             Error_code: 1062;",
            "Could not execute Write_rows_v1 event on table schema-1.table-1; Duplicate entry '<value, 10 characters>' \
             for key 'PRIMARY', Error_code: 1062;",
        ),
        (
            "Member 1(node-2) initiates vote on x:4,1:  Error_code: 1049;",
            "Member 1(node-2) initiates vote on x:4,1:  Error_code: 1049;",
        ),
        (
            "Ignoring error 'ALGORITHM=INSTANT is not supported. Try ALGORITHM=INPLACE' on query.",
            "Ignoring error 'ALGORITHM=INSTANT is not supported. Try ALGORITHM=INPLACE' on query.",
        ),
        ("#0117c20e9b1-8a10,0", "#0117c20e9b1-8a10,0"),
        ("Query (0x7f2a3c010c38): UPDATE t SET a = 1", "Query (xxx): update <SQL, 18 characters>"),
        ("   SQL: delete from crm.people where id=5", "   SQL: delete <SQL, 33 characters>"),
        (
            "Running: 'wsrep_sst_xtrabackup-v2 --role 'donor' --address '10.0.0.2:4444/x' --auth 'sst:hunter22'",
            "Running: 'wsrep_sst_xtrabackup-v2 --role 'donor' --address 'ip-1:4444/x' --auth 'user-1:<secret>'",
        ),
        (
            "WSREP: (b63c1f5a-9f1a, 'tcp://0.0.0.0:4567') connection established to bf24f34d-bcef tcp://10.0.0.2:4567",
            "WSREP: (b63c1f5a-9f1a, 'tcp://0.0.0.0:4567') connection established to bf24f34d-bcef tcp://ip-1:4567",
        ),
        ("output: O = Big Firm Ltd, CN = db1.firm.example", "output: O = subject-1, CN = host-1"),
        ("Member 1.0 (error) synced with group.", "Member 1.0 (node-1) synced with group."),
        ("[ERROR] WSREP: an error of the node", "[ERROR] WSREP: an error of the node"),
        ("Slave SQL: Could not read", "Slave SQL: Could not read"),
    ] {
        assert_eq!(redact_lines(&[line]), [expected]);
    }
}

#[test]
fn learned_name_is_replaced_everywhere_as_a_whole_word() {
    let lines = ["Member 0.0 (atlas) synced with group.", "atlas-relay, /srv/ATLAS.x, atlases, atlas"];
    assert_eq!(redact_lines(&lines)[1], "node-1-relay, /srv/node-1.x, xxx, node-1");
}

#[test]
fn multiline_statement_ends_where_the_crash_report_resumes() {
    let lines =
        ["Query (0x7f): SELECT secret_column", "FROM vault", "", "WHERE x = 'y'", "Connection ID (thread ID): 7"];
    let output = redact_lines(&[&lines.join("\n")]).concat();
    assert_eq!(
        output.lines().collect::<Vec<_>>(),
        [
            "Query (0x7f): select <SQL, 20 characters>",
            "<SQL, 10 characters>",
            "",
            "<SQL, 13 characters>",
            "Connection ID (thread ID): 7"
        ]
    );
}

#[test]
fn quoted_statement_continues_until_the_next_record() {
    let lines = [
        "[ERROR] Slave SQL: Error 'x' on query. Query: 'INSERT INTO vault VALUES ('Ann',",
        "",
        "'Smith'",
        ", 'Jones')', Internal MariaDB error code: 1062",
        "2026-11-24  8:00:02 11 [Note] Query: 'SELECT 'a' FROM vault', Internal MariaDB error code: 1146",
        "2026-11-24  8:00:03 11 [Note] ready",
    ];
    let output = redact_lines(&[&lines.join("\n")]).concat();
    assert_eq!(
        output.lines().collect::<Vec<_>>(),
        [
            "[ERROR] Slave SQL: Error '<value, 1 characters>' on query. Query: 'insert <SQL, 32 characters>",
            "",
            "<SQL, 7 characters>",
            "<SQL, 46 characters>",
            "2026-11-24  8:00:02 11 [Note] Query: 'select <SQL, 21 characters>', Internal MariaDB error code: 1146",
            "2026-11-24  8:00:03 11 [Note] ready",
        ]
    );
}

#[test]
fn name_that_looks_like_a_pseudonym_is_kept_and_reserved() {
    let lines = ["Member 0.0 (atlas) synced with group.", "Member 1.0 (node-1) synced with group."];
    let once = redact_lines(&lines);
    assert_eq!(once, ["Member 0.0 (node-101) synced with group.", "Member 1.0 (node-1) synced with group."]);
    let again: Vec<&str> = once.iter().map(String::as_str).collect();
    assert_eq!(redact_lines(&again), once);
}

#[test]
fn json_strings_are_unescaped_before_redaction() {
    let line =
        r#"{"log":"Access denied for user 'Jos\u00e9'@'web7'\n","stream":"stderr","time":"2026-11-24T07:43:17Z"}"#;
    let expected =
        r#"{"log":"Access denied for user 'user-1'@'host-7'\n","stream":"stderr","time":"2026-11-24T07:43:17Z"}"#;
    assert_eq!(redact_lines(&[line]), [expected]);
}

#[test]
fn leaks_are_found_in_every_escaping() {
    let mut secrets = Redactor::new(false);
    secrets.learn_from_text("Access denied for user 'a<b&\"c_d'@'web7'");
    assert_eq!(secrets.find_leaks("user-1 at host-7"), Vec::<String>::new());
    for output in [r#"{"x": "a<b&\"c_d"}"#, "<p>a&lt;b&amp;&quot;c_d</p>", r#"a\<b&"c\_d"#] {
        assert_eq!(secrets.find_leaks(output), ["user-1"], "{output}");
    }
    assert_eq!(secrets.find_leaks("<!DOCTYPE html><p title=\"web7\">x</p>"), ["host-7"]);
    assert_eq!(
        secrets.find_leaks("<!DOCTYPE html><style>.web7 {}</style><p class=\"web7\">x</p>"),
        Vec::<String>::new()
    );
}

#[test]
fn long_and_short_uuid_share_a_pseudonym() {
    let mut secrets = Redactor::new(true);
    let text = "b63c1f5a-e7de-11f1-9f1a-9ea06b588129 is b63c1f5a-9f1a, 00000000-0000-0000-0000-000000000000:-1 is none";
    secrets.learn_from_text(text);
    assert_eq!(secrets.redact(text), "uuid-1 is uuid-1, 00000000-0000-0000-0000-000000000000:-1 is none");
}

/// Variables whose values contain a password, which is `marker` in each.
const PASSWORDS: [(&str, &str); 9] = [
    ("report_password", "marker"),
    ("wsrep_sst_auth", "root:marker"),
    ("authentication_ldap_simple_bind_root_pwd", "marker"),
    ("hashicorp_key_management_token", "marker"),
    ("s3_secret_key", "marker"),
    ("file_key_management_filekey", "marker"),
    ("wsrep_notify_cmd", "/usr/local/bin/notify -u root -pmarker"),
    ("wsrep_notify_cmd", "/usr/local/bin/notify --api-key marker"),
    ("wsrep_notify_cmd", "/usr/bin/curl -u root:marker localhost"),
];

#[test]
fn variables_are_redacted_in_every_format() {
    let names = [
        ("report_user", "marker"),
        ("server_audit_excl_users", "markera,markerb"),
        ("replicate_do_db", "markera, markerb"),
        ("replicate_do_table", "markera.markerb,markerc.markerd"),
        ("replicate-wild-ignore-table", "marker%.%"),
        ("replicate_rewrite_db", "markera->markerb"),
        ("binlog_ignore_db", "marker"),
    ];
    for (name, value) in PASSWORDS.into_iter().chain(names) {
        let variable = name.replace('-', "_");
        for text in [
            format!("{name}={value}"),
            format!("# {name}\t= \"{value}\""),
            format!("{variable}\t{value}"),
            format!("| {variable}   | {value}   |"),
            format!("Variable_name: {variable}\n        Value: {value}"),
        ] {
            let output = redact_lines(&[&text]).concat();
            assert!(!output.contains("marker") && output.contains(&name[..6]), "{output}");
        }
    }
    for line in ["  Replicate_Do_DB: markera,markerb", "mariadbd --replicate_wild_do_table=markera.markerb% --x"] {
        assert!(!redact_lines(&[line]).concat().contains("marker"), "{line}");
    }
}

#[test]
fn collect_hides_the_same_passwords_as_redact() {
    use galera_rca_node::configuration::load::{redact_secrets, variables_without_secrets};
    for (name, value) in PASSWORDS {
        assert!(!redact_secrets(&format!("{name} = {value}")).contains("marker"), "{name} = {value}");
        assert!(!variables_without_secrets(&format!("{name}\t{value}\n")).contains("marker"), "{name} = {value}");
    }
}

#[test]
fn counters_and_password_policies_are_not_secrets() {
    let lines = [
        "max_password_errors\t4294967295",
        "innodb_ft_max_token_size\t84",
        "Com_create_user\t12",
        "wsrep_sst_auth\t********",
        "socket.ssl_password_file = /etc/key",
        "find . -prune -o -print | pigz -p16",
    ];
    assert_eq!(redact_lines(&lines), lines);
}

#[test]
fn known_address_is_replaced_wherever_it_is_a_whole_word() {
    let mut redactor = Redactor::new(false);
    redactor.learn_from_text("connection to 10.0.0.1 failed");
    assert_eq!(redactor.redact("10.0.0.1 7.10.0.0.1.9 _10.0.0.1."), "ip-1 7.ip-1.9 _ip-1.");
    assert_eq!(redactor.redact("110.0.0.1 10.0.0.12 v10.0.0.1 10.0.0."), "110.0.0.1 10.0.0.12 v10.0.0.1 10.0.0.");
}
