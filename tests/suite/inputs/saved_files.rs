//! Tests files as people save and paste them: journals in other languages, terminal sessions, and the files of Windows tools.

use serde_json::Value;

use crate::support::incidents::read_incident;
use crate::support::{Sandbox, assert_phrases, read_sample};

const STATUS: [(&str, &str); 6] = [
    ("Variable_name", "Value"),
    ("wsrep_cluster_size", "1"),
    ("wsrep_cluster_status", "non-Primary"),
    ("wsrep_incoming_addresses", "10.0.0.1:3306,10.0.0.2:3306"),
    ("wsrep_local_state_comment", "Initialized"),
    ("wsrep_ready", "OFF"),
];

const OPTIONS: &str = "[mysqld]\nbinlog_format = ROW\nwsrep_on = ON\nwsrep_provider = /usr/lib/galera/libgalera_smm.so\n\
                       wsrep_cluster_address = gcomm://10.0.0.1,10.0.0.2,10.0.0.3\n";

fn state_file(seqno: u32, flag: u8) -> String {
    format!(
        "# GALERA saved state\nversion: 2.1\nuuid:    5a1c7e20-b7d1-11f1-9a40-0b05aa4fd001\nseqno:   {seqno}\nsafe_to_bootstrap: {flag}\n"
    )
}

fn utf_16(text: &str) -> Vec<u8> {
    format!("\u{feff}{}", text.replace('\n', "\r\n")).encode_utf16().flat_map(u16::to_le_bytes).collect()
}

fn rules(document: &Value) -> Vec<&Value> {
    document["diagnoses"].as_array().into_iter().flatten().map(|diagnosis| &diagnosis["rule"]).collect()
}

#[test]
fn journal_in_any_locale_gets_the_answer_of_the_english_one() {
    let english = read_incident("one-log-after-a-maintenance-run/db3.log");
    let answer = |journal: &[u8]| {
        let sandbox = Sandbox::new();
        sandbox.write("db3.log", journal);
        sandbox.run(&["--full", "db3.log"]).text()
    };
    let expected = answer(english.as_bytes());
    assert_phrases(&expected, &["db3"], &["mariadbd."]);

    // `Yan` is also February, and the last name is Austrian in Latin-1.
    let names = ["janv.", "J\u{e4}n", "\u{44f}\u{43d}\u{432}", " 1\u{6708}", "de gen.", "Thg 1", "tammi\u{a0}", "Yan"];
    for name in names.map(str::as_bytes).into_iter().chain([&b"J\xe4n"[..]]) {
        let localize = |line: &str| match line.strip_prefix("Jan") {
            Some(rest) => [name, rest.as_bytes()].concat(),
            None => line.into(),
        };
        let journal = Vec::from_iter(english.split_inclusive('\n').flat_map(localize));
        assert_eq!(answer(&journal), expected, "{}", name.escape_ascii());
    }
}

#[test]
fn program_with_its_process_id_is_no_node() {
    let journal = read_incident("one-log-after-a-maintenance-run/db3.log").replace("Jan 04 ", "4/1 (Mon) ");
    let document = Sandbox::new().run_with_input(&["--json"], journal.as_bytes()).json();
    let nodes = Vec::from_iter(document["now"].as_array().expect("a list").iter().map(|node| &node["node"]));
    assert_eq!(nodes, ["db1", "db2", "db3"]);
}

#[test]
fn state_files_in_a_paste_belong_to_the_nodes_of_their_prompts_or_paths() {
    for heading in [
        "root@NODE:~# cat /var/lib/mysql/grastate.dat",
        "[dba@NODE ~]$ sudo cat grastate.dat",
        "dba@laptop:~$ ssh NODE sudo cat /var/lib/mysql/grastate.dat",
        "dba@laptop:~/ticket$ cat NODE/grastate.dat",
        "$ kubectl exec -n prod NODE -- cat /var/lib/mysql/grastate.dat",
        "NODE | CHANGED | rc=0 >>",
        "==> NODE/grastate.dat <==",
    ] {
        let files = [("db1", 8120, 0), ("db2", 8131, 1), ("db3", 8102, 0)];
        let parts =
            files.map(|(node, seqno, flag)| format!("{}\n{}", heading.replace("NODE", node), state_file(seqno, flag)));
        let run = Sandbox::new().run_with_input(&["bootstrap", "--size=3", "--json"], parts.concat().as_bytes());
        assert_eq!((run.code, &run.json()["bootstrap"]), (0, &Value::from("db2")), "{heading}: {}", run.stderr);
    }
}

#[test]
fn pasted_state_files_name_the_newest_node_and_ask_for_the_size() {
    let files = [("db1", 8120, 0), ("db2", 8131, 1)];
    let parts =
        files.map(|(node, seqno, flag)| format!("root@{node}:~# cat grastate.dat\n{}", state_file(seqno, flag)));
    for command in ["analyze", "bootstrap"] {
        let text = Sandbox::new().run_with_input(&[command], parts.concat().as_bytes()).text();
        assert_phrases(
            &text,
            &["the cluster size is not proven. If it has only these 2 nodes, db2 has the newest data"],
            &[],
        );
    }
}

#[test]
fn state_files_that_nothing_separates_are_refused() {
    let run =
        Sandbox::new().run_with_input(&["bootstrap", "--size=2"], (state_file(5, 0) + &state_file(9, 1)).as_bytes());
    assert_eq!(run.code, 2);
    assert_phrases(&run.stderr, &["standard input", "more than one state file"], &[]);
}

#[test]
fn paste_can_have_a_log_and_a_state_file() {
    let log = String::from_utf8_lossy(&read_sample("opt-unknown-key/node3.log")).into_owned();
    let paste = format!(
        "root@node3:~# cat error.log\n{log}root@node3:~# cat /var/lib/mysql/grastate.dat\n{}",
        state_file(7, 0)
    );
    let document = Sandbox::new().run_with_input(&["--json"], paste.as_bytes()).json();

    let inputs = document["inputs"].as_array().expect("a list").iter();
    let kinds = Vec::from_iter(inputs.map(|input| format!("{} {}", input["node"], input["format"])));
    assert_eq!(kinds, [r#""node3" "plain""#, r#""node3" "state file""#]);
}

#[test]
fn status_is_read_as_tools_save_it() {
    let table = |row: fn(&str, &str) -> String| String::from_iter(STATUS.map(|(name, value)| row(name, value) + "\n"));
    let plain = table(|name, value| format!("{name}\t{value}"));
    let comma = table(
        |name, value| if value.contains(',') { format!("{name},\"{value}\"") } else { format!("{name},{value}") },
    );
    let forms = [
        utf_16(&plain),
        utf_16(&comma),
        format!("\u{feff}{comma}").into(),
        table(|name, value| format!("\"{name}\",\"{value}\"")).into(),
        table(|name, value| format!("{name};{value}")).into(),
        format!("root@db1:~# mariadb -e 'SHOW STATUS'\n{plain}root@db1:~# \n").into(),
    ];

    let sandbox = Sandbox::new();
    sandbox.write("status.txt", &plain);
    let expected = sandbox.run(&["--json", "--node=db1=status.txt"]).json();
    assert_eq!(expected["verdict"], "failure");
    for (number, form) in forms.iter().enumerate() {
        sandbox.write("status.txt", form);
        let (named, piped) =
            (sandbox.run(&["--json", "--node=db1=status.txt"]), sandbox.run_with_input(&["--json"], form));
        for run in [named, piped] {
            assert_eq!((run.code, rules(&run.json())), (1, rules(&expected)), "{number}: {}", run.stderr);
        }
    }
}

#[test]
fn option_file_with_a_byte_order_mark_prevents_the_start() {
    for marked in
        [format!("\u{feff}{OPTIONS}").into_bytes(), format!("\u{feff}# Galera\n{OPTIONS}").into(), utf_16(OPTIONS)]
    {
        let sandbox = Sandbox::new();
        sandbox.write("db1.cnf", OPTIONS);
        for name in ["db3.cnf", "db3.txt"] {
            sandbox.write(name, &marked);
            let run = sandbox.run(&["check", "db1.cnf", name]);
            assert_eq!(run.code, 1, "{}{}", run.text(), run.stderr);
            assert_phrases(&run.text(), &["db3", "begins with a byte order mark"], &[]);
        }
    }
}

#[test]
fn option_file_among_logs_is_mentioned() {
    let sandbox = Sandbox::new();
    sandbox.write("logs/node1.log", read_sample("healthy/ctl-rolling-restart/node1.log"));
    sandbox.write("settings.txt", OPTIONS);
    let run = sandbox.run(&["logs/node1.log", "settings.txt"]);
    assert_eq!(run.code, 0);
    assert_phrases(&run.stderr, &["settings.txt: this is an option file", "galera-rca check"], &[]);
}
