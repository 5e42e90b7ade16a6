//! Tests `galera-rca explain` on log lines, client errors, variables, provider options, rules and terms.

use std::sync::LazyLock;

use galera_rca_node::configuration::table::{OptionKind, option_tables};
use galera_rca_report::explain::print::write_summary;
use galera_rca_report::explain::{
    Explanation, ReferenceEntry, ReferenceKind, explain_name, explain_query, explain_text, reference_entries,
};
use galera_rca_report::html::explain::render_explanation;
use galera_rca_report::text::TextOptions;
use galera_rca_rules::command::parse_read_only;
use galera_rca_rules::tables::{glossary, provider_option_specs};
use galera_rca_scan::scanner::Scanner;

use crate::support::{Sandbox, assert_snapshot, assert_terminal_safe};

const EXPIRED_LINE: &str = "2026-11-24  7:48:40 0 [Note] WSREP: Failed to establish connection: certificate verify failed: \
                       certificate has expired";

static SCANNER: LazyLock<Scanner> = LazyLock::new(|| {
    Scanner::new(galera_rca_builtin::rule_table(&[]).expect("the built-in rules load")).expect("the rules compile")
});

fn query(text: &str) -> Explanation {
    explain_query(&SCANNER, text.as_bytes())
}

/// Returns the entries for `text` as `name` or `name=value`, and asserts that nothing else was reported.
fn entries_for(text: &str) -> Vec<String> {
    let explanation = query(text);
    assert!(explanation.messages.is_empty() && explanation.not_found.is_empty(), "{text}: {explanation:?}");
    let describe = |entry: &ReferenceEntry| format!("{}={}", entry.name, entry.value).trim_end_matches('=').to_owned();
    explanation.entries.iter().map(describe).collect()
}

#[test]
fn a_line_is_explained_by_its_rules_and_events() {
    let ran = Sandbox::new().run(&["explain", "--full", EXPIRED_LINE]);
    assert_eq!(ran.code, 0, "{}", ran.stderr);
    assert_snapshot("explain-line.txt", &ran.text());
}

#[test]
fn summary_of_one_line_or_name_fits_one_screen() {
    let rules = SCANNER.table.rules.iter().map(|compiled| &compiled.rule);
    let lines = rules.filter_map(|rule| rule.examples.first()?.log.lines().next()).step_by(5).map(str::to_owned);
    let names = reference_entries(&SCANNER.table).into_iter().map(|entry| entry.name);
    for text in lines.chain(names).chain(["1047", "1213", "SST", "tls-peer-certificate-untrusted"].map(str::to_owned)) {
        let (explanation, mut summary) = (query(&text), Vec::new());
        write_summary(&mut summary, &explanation, TextOptions { width: 80, color: false }).expect("in memory");
        let summary = String::from_utf8(summary).expect("UTF-8");
        let has_one_subject = explanation.entries.len() + explanation.messages.len() == 1;
        assert!(!has_one_subject || (2..24).contains(&summary.lines().count()), "{text}\n{summary}");
    }
}

#[test]
fn rule_that_needs_no_other_lines_comes_first() {
    let answer = Sandbox::new().run(&["explain", "--format", "json", EXPIRED_LINE]).json();
    assert_eq!(answer["schema"], "galera-rca/explain/1");
    let message = &answer["messages"][0];
    assert_eq!(message["normal"], "no");
    assert_eq!(message["meanings"][0]["rule"], "tls-peer-certificate-expired");
    assert_eq!(message["meanings"][0]["needs_more"], false);
    let has_meaning_with =
        |key: &str| message["meanings"].as_array().expect("a list").iter().any(|meaning| !meaning[key].is_null());
    assert!(has_meaning_with("rule") && has_meaning_with("event"));
}

#[test]
fn captured_values_appear_in_commands() {
    let line = "2026-11-24  8:02:11 0 [ERROR] WSREP: wsrep_load(): dlopen(): /opt/a;b/libgalera_smm.so: cannot \
                open shared object file: No such file or directory";
    let text = Sandbox::new().run(&["explain", "--full", line]).text();
    assert!(text.contains("'/opt/a;b/libgalera_smm.so'"), "{text}");
}

#[test]
fn harmless_line_is_reported_as_normal() {
    let ran = Sandbox::new().run(&[
        "explain",
        "Aborted connection 5 to db: 'x' user: 'y' host: 'z' (Got timeout reading communication packets)",
    ]);
    assert_eq!(ran.code, 0);
    assert!(ran.text().contains("yes, no action is needed"), "{}", ran.text());
}

#[test]
fn piped_lines_are_read_with_or_without_envelope() {
    let journal = format!("Nov 24 07:48:40 db1 mariadbd[812]: {EXPIRED_LINE}\n");
    for input in [
        format!("{EXPIRED_LINE}\n"),
        journal,
        EXPIRED_LINE[30..].to_owned(),
        format!("{EXPIRED_LINE}\r\n{EXPIRED_LINE}\r\n"),
    ] {
        let answer = Sandbox::new().run_with_input(&["explain", "--format", "json"], input.as_bytes()).json();
        assert_eq!(answer["messages"].as_array().map(Vec::len), Some(1), "{input}");
        assert_eq!(answer["messages"][0]["meanings"][0]["rule"], "tls-peer-certificate-expired", "{input}");
    }
}

#[test]
fn unknown_line_is_reported_with_similar_messages() {
    let ran = Sandbox::new().run(&["explain", "WSREP: no nodes comming from the prim vue"]);
    assert_eq!(ran.code, 1);
    assert!(ran.text().contains("no rule or event matches"), "{}", ran.text());
    assert!(ran.text().contains("(start-waits-for-primary)"), "{}", ran.text());
    let ran = Sandbox::new().run(&["explain", "zyx wvu"]);
    assert!(ran.text().contains("no similar messages found"), "{}", ran.text());
}

#[test]
fn rules_and_events_are_explained_by_name() {
    let sandbox = Sandbox::new();
    let rule = sandbox.run(&["explain", "--full", "tls-peer-certificate-expired"]);
    assert_eq!(rule.code, 0);
    assert!(rule.text().contains("RULE      tls-peer-certificate-expired"), "{}", rule.text());
    assert!(sandbox.run(&["explain", "quorum"]).text().contains("EVENT     quorum"));
    let wrong = sandbox.run(&["explain", "gcomm-viw"]);
    assert_eq!(wrong.code, 2);
    assert!(wrong.stderr.contains("gcomm-view"), "{}", wrong.stderr);
}

#[test]
fn empty_input_is_an_error() {
    let ran = Sandbox::new().run_with_input(&["explain"], b" \n");
    assert_eq!(ran.code, 2);
    assert!(ran.stderr.contains("nothing to explain"), "{}", ran.stderr);
}

#[test]
fn control_characters_are_escaped() {
    let line =
        b"2026-11-24  7:48:40 0 [ERROR] WSREP: Failed to open '\x1b]0;x\x07\x1b[31m\xe2\x80\xae' \xff\x00 failed\n";
    for format in ["text", "json"] {
        let ran = Sandbox::new().run_with_input(&["explain", "--format", format], line);
        assert_terminal_safe(&ran.stdout, format);
    }
}

#[test]
fn terms_are_explained_and_their_references_exist() {
    for term in [&["split brain"][..], &["Split", "Brain"], &["split-brain"], &["SST"], &["seqno"]] {
        let ran = Sandbox::new().run(&[&["explain"], term].concat());
        assert!(ran.code == 0 && ran.text().contains("MYSQL"), "{term:?}: {}{}", ran.text(), ran.stderr);
    }
    let table = galera_rca_builtin::rule_table(&[]).expect("built in");
    for name in glossary().iter().flat_map(|concept| &concept.see) {
        assert!(explain_name(&table, name).is_some(), "{name}");
    }
}

#[test]
fn rules_with_conditions_are_marked_as_needing_more_evidence() {
    let mut checked_rules = 0;
    for rule in SCANNER.table.rules.iter().map(|compiled| &compiled.rule) {
        if rule.threshold.is_none()
            && rule.releases.is_empty()
            && rule.require.iter().all(|requirement| requirement.absent)
        {
            continue;
        }
        let messages = rule.examples.iter().flat_map(|example| explain_text(&SCANNER, example.log.as_bytes()).messages);
        let meanings = Vec::from_iter(
            messages.flat_map(|message| message.meanings).filter(|meaning| meaning.rule.as_ref() == Some(&rule.id)),
        );
        assert!(meanings.iter().all(|meaning| meaning.needs_more && !meaning.needs.is_empty()), "{}", rule.id);
        checked_rules += usize::from(!meanings.is_empty());
    }
    // A rule that matches only a derived event is not the meaning of any single line.
    assert!(checked_rules >= 150, "only {checked_rules} rules with conditions were explained");
}

#[test]
fn options_may_precede_the_command_and_typos_get_a_suggestion() {
    let sandbox = Sandbox::new();
    assert!(sandbox.run(&["--color", "never", "explain", "SST"]).text().contains("full copy"));
    assert_eq!(sandbox.run(&["--format=json", "--width", "60", "explain", "SST"]).json()["concept"]["names"][0], "SST");
    let typo = sandbox.run(&["--color", "never", "expalin", "SST"]);
    assert!(typo.code == 2 && typo.stderr.contains("did you mean 'explain'"), "{}", typo.stderr);
    sandbox.write("reports", EXPIRED_LINE);
    assert_eq!(sandbox.run(&["--format", "json", "reports"]).json()["inputs"][0]["name"], "reports");
}

#[test]
fn options_may_follow_the_words() {
    let sandbox = Sandbox::new();
    for words in [&["SST"][..], &["split", "brain"], &["-- Boot 1 --"], &["seqno", "-1"]] {
        let options_last = sandbox.run(&[&["explain"], words, &["--format", "json"]].concat());
        assert_eq!(options_last.json(), sandbox.run(&["explain", "--format", "json", &words.join(" ")]).json());
    }
    assert!(sandbox.run(&["explain", "SST", "--help"]).text().contains("Usage:"));
}

#[test]
fn client_errors_are_recognized_in_the_formats_of_common_drivers() {
    for (text, code) in [
        ("1047", "1047"),
        ("error 1205", "1205"),
        ("Error Code: 2013. Lost connection to MySQL server during query", "2013"),
        ("ER_LOCK_WAIT_TIMEOUT", "1205"),
        ("er_lock_deadlock", "1213"),
        ("ERROR 1213 (40001): Deadlock found when trying to get lock; try restarting transaction", "1213"),
        ("ERROR 1180 (HY000) at line 1: wsrep_max_ws_rows exceeded", "1180"),
        ("ERROR 1062 (23000): Duplicate entry '1047' for key 'PRIMARY'", "1062"),
        ("ERROR 1047 (08S01): Unknown command", "1047"),
        ("WSREP has not yet prepared node for application use", "1047"),
        ("SQLSTATE[08S01]: Communication link failure: 1047 WSREP has not yet prepared node", "1047"),
        ("SQLSTATE[HY000] [2002] Connection refused", "2002"),
        ("SQLSTATE[40001]", "1213"),
        ("(pymysql.err.OperationalError) (1047, 'WSREP has not yet prepared node for application use')", "1047"),
        ("2026-11-24 07:48:40.123 77 ERROR nova.api (2006, \"MySQL server has gone away\")", "2006"),
        ("java.sql.SQLTransactionRollbackException: (conn=12) Deadlock found when trying to get lock", "1213"),
        ("SQL Error: 1317, SQLState: 70100", "1317"),
        ("Error: ER_LOCK_DEADLOCK: Deadlock found when trying to get lock", "1213"),
        ("Mysql2::Error: Lock wait timeout exceeded; try restarting transaction", "1205"),
        ("Galera replication not supported", "4165"),
        ("deadlock", "1213"),
    ] {
        assert_eq!(entries_for(text), [code], "{text}");
    }
    assert_eq!(entries_for("SQLSTATE[08S01]"), ["1047", "1053"]);
}

#[test]
fn streaming_fragment_error_is_explained_as_quorum_loss() {
    let error = "ERROR 1180 (HY000) at line 1: Error while appending streaming replication fragment(provider status: \
                 Not connected to Primary Component)";
    let ran = Sandbox::new().run(&["explain", "--full", error]);
    assert_eq!(ran.code, 0, "{}", ran.stderr);
    assert_snapshot("explain-client-error.txt", &ran.text());
    assert_eq!(query(error).entries[0].causes.len(), 1);
    assert!(query("1180").entries[0].causes.len() > 1);
}

#[test]
fn log_message_that_quotes_a_client_error_is_explained_by_its_rule() {
    let message = "Slave SQL: Could not execute Write_rows_v1 event on table shop.t; Duplicate entry '1' for key \
                   'PRIMARY', Error_code: 1062; handler error HA_ERR_FOUND_DUPP_KEY; the event's master log FIRST, \
                   end_log_pos 155, Internal MariaDB error code: 1062";
    for text in [message.to_owned(), format!("2026-11-24  7:48:40 2 [ERROR] {message}")] {
        let explanation = query(&text);
        assert!(explanation.entries.is_empty() && !explanation.messages[0].meanings.is_empty(), "{explanation:?}");
    }
    let mixed = query(&format!("{EXPIRED_LINE}\nERROR 1047 (08S01): Unknown command\n"));
    assert_eq!((mixed.messages.len(), mixed.entries.len()), (1, 1));
    let logged = query(
        "2026-11-24 07:48:40 [ERROR] app: Error 1047 (08S01): WSREP has not yet prepared node for application use",
    );
    assert_eq!(logged.entries[0].name, "1047");
}

#[test]
fn variables_are_recognized_as_people_paste_them() {
    let table = "MariaDB [(none)]> SHOW STATUS LIKE 'wsrep%';\n+---+---+\n| Variable_name | Value |\n+---+---+\n\
                 | wsrep_ready | OFF |\n| wsrep_evs_delayed |   |\n+---+---+\n2 rows in set (0.001 sec)\n";
    for (text, expected) in [
        ("WSREP_READY", &["wsrep_ready"][..]),
        ("wsrep_cluster_status non-Primary", &["wsrep_cluster_status=non-Primary"]),
        ("Variable_name\tValue\nwsrep_cluster_size\t2\nwsrep_ready\tON\n", &["wsrep_cluster_size=2", "wsrep_ready=ON"]),
        ("*** 1. row ***\nVariable_name: wsrep_local_state\n        Value: 2\n", &["wsrep_local_state=2"]),
        (table, &["wsrep_ready=OFF", "wsrep_evs_delayed"]),
        (
            "wsrep_local_state_comment: Joining: receiving State Transfer",
            &["wsrep_local_state_comment=Joining: receiving State Transfer"],
        ),
        ("--wsrep-slave-threads=4", &["wsrep_slave_threads=4"]),
        ("SET GLOBAL wsrep_OSU_method = 'RSU';", &["wsrep_osu_method=RSU"]),
        ("SHOW GLOBAL STATUS LIKE 'wsrep_ready';", &["wsrep_ready"]),
        ("@@global.wsrep_sync_wait", &["wsrep_sync_wait"]),
        ("[galera]\nwsrep_on = ON # required\n", &["wsrep_on=ON"]),
        ("wsrep_provider_gcs_fc_limit=64", &["gcs.fc_limit=64"]),
        ("EVS.suspect-timeout = PT5S", &["evs.suspect_timeout=PT5S"]),
        (
            "wsrep_provider_options=\"gcache.size=1G; pc.weight=2\"",
            &["wsrep_provider_options", "gcache.size=1G", "pc.weight=2"],
        ),
        ("wsrep_sst_auth=backup:secret", &["wsrep_sst_auth"]),
    ] {
        assert_eq!(entries_for(text), expected, "{text}");
    }
    let term_and_variable = query("wsrep_desync");
    assert!(term_and_variable.concept.is_some() && term_and_variable.entries.len() == 1);
}

#[test]
fn pasted_values_are_interpreted() {
    let value_meaning = |text: &str| query(text).entries[0].value_meaning.clone();
    assert!(value_meaning("| wsrep_cluster_status | non-Primary |").contains("lost quorum"));
    assert!(value_meaning("evs.suspect_timeout=5s").contains("not valid"));
    assert!(value_meaning("gcs.fc_factor=2").contains("not valid"));
    assert_eq!(value_meaning("gcache.size=2G"), "");
    assert_snapshot("explain-option.txt", &Sandbox::new().run(&["explain", "--full", "gcache.size=2GB"]).text());
}

#[test]
fn pasted_values_are_escaped() {
    let text = "wsrep_node_name=<img>\x1b[2J\u{202e}";
    for format in ["text", "json"] {
        let ran = Sandbox::new().run_with_input(&["explain", "--format", format], text.as_bytes());
        assert_terminal_safe(&ran.stdout, format);
    }
    assert!(render_explanation(&query(text)).into_string().contains("&lt;img&gt;"));
}

#[test]
fn near_misses_get_suggestions() {
    for (text, suggestion) in [
        ("wsrep_clustr_size", "wsrep_cluster_size"),
        ("wsrep_flow_control%", "wsrep_flow_control_sent"),
        ("fc_limit", "gcs.fc_limit"),
        ("gcache.sise=1G", "gcache.size"),
        ("ER_LOCK_DEDLOCK", "ER_LOCK_DEADLOCK"),
        ("1064", "perror 1064"),
        ("SQLSTATE[HY000]", "error number"),
    ] {
        let explanation = query(text);
        assert!(explanation.is_empty() && explanation.not_found[0].contains(suggestion), "{text}: {explanation:?}");
    }
    let partly_known = Sandbox::new().run(&["explain", "gcache.size=1G;gcs.fc_limt=64"]);
    assert_eq!(partly_known.code, 1);
    assert!(partly_known.text().contains("ring buffer") && partly_known.text().contains("gcs.fc_limit"));
}

#[test]
fn reference_covers_all_known_variables_and_provider_options() {
    let entries = reference_entries(&SCANNER.table);
    let find = |kind: ReferenceKind, name: &str| {
        let entry = entries.iter().find(|entry| entry.kind == kind && entry.name == name);
        entry.unwrap_or_else(|| panic!("the reference has no {} {name}", kind.label()))
    };
    let options = provider_option_specs().keys().map(|name| find(ReferenceKind::ProviderOption, name));
    let server_options = option_tables().iter().flat_map(|table| table.options());
    let variables = server_options.filter(|spec| spec.name.starts_with("wsrep_") && spec.kind != OptionKind::Plugin);
    for setting in options.chain(variables.map(|spec| find(ReferenceKind::SystemVariable, spec.name))) {
        assert!(!setting.default.is_empty() && !setting.dynamic.is_empty(), "{}", setting.name);
    }
    for name in option_tables().iter().flat_map(|table| &table.status_variables) {
        find(ReferenceKind::StatusVariable, name);
    }
}

#[test]
fn reference_entries_are_reachable_and_have_valid_rules_and_read_only_checks() {
    let mut problems = Vec::new();
    for entry in reference_entries(&SCANNER.table) {
        if !query(&entry.name).entries.contains(&entry) {
            problems.push(format!("{} is not found by its name", entry.name));
        }
        for related in entry.causes.iter().flat_map(|cause| &cause.rules).chain(&entry.rules) {
            if related.title.is_empty() {
                problems.push(format!("{}: unknown rule {}", entry.name, related.rule));
            }
        }
        let checks = entry.causes.iter().map(|cause| &cause.check).chain([&entry.check]);
        for check in checks.filter(|check| !check.is_empty()) {
            if let Err(error) = parse_read_only(check) {
                problems.push(format!("{}: {check}: {error}", entry.name));
            }
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
}
