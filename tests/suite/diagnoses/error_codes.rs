//! Tests that rules recognize an errno or exit code regardless of which component prints it and how it is spelled.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use galera_rca_log::parse::errno::{self, Errno, ErrnoNotation};
use galera_rca_scan::line::event_matches;
use galera_rca_scan::scanner::Scanner;

static SCANNER: LazyLock<Scanner> = LazyLock::new(|| {
    Scanner::new(galera_rca_builtin::rule_table(&[]).expect("the built-in rules load")).expect("built in")
});

/// Returns the ids of the rules that `text` matches, by a pattern or by an event condition.
fn matching_rules(text: &str) -> BTreeSet<&'static str> {
    let (table, scanned) = (&SCANNER.table, SCANNER.scan_text(format!("{text}\n").into_bytes()));
    let mut subjects: Vec<_> =
        scanned.matched_signatures().map(|signal| table.signatures[signal as usize].match_id).collect();
    for line in &scanned.hits {
        for event in &scanned.events[line.events.clone()] {
            let conditions =
                table.event_signatures(event.kind()).filter(|condition| event_matches(condition, event, line.level));
            subjects.extend(conditions.map(|condition| condition.match_id));
        }
    }
    subjects.into_iter().filter_map(|subject| Some(table.rule(subject)?.rule.id.as_str())).collect()
}

fn error_line(message: &str) -> String {
    format!("2026-11-24  7:48:40 0 [ERROR] {message}")
}

/// Returns variants of `line` in which `errno` is spelled differently: each other known message text, the symbol
/// (`ENOSPC`), and the number alone where a label such as `errno:` identifies it.
fn errno_variants(line: &str, errno: Errno) -> Vec<String> {
    let (text, number) = (errno.text(), errno.number());
    let spellings = errno::rows().filter(|row| row.errno == errno).map(|row| row.text).chain([errno.as_str()]);
    let labeled = [
        format!("Errcode: {number} \"{text}\""),
        format!("errno: {number} \"{text}\""),
        format!("{number} - {text}"),
        format!("error: {number} ({text})"),
    ];
    let number_only = labeled.iter().map(|number_and_text| {
        line.replace(number_and_text, number_and_text.trim_end_matches(|c: char| !c.is_ascii_digit()))
    });
    spellings
        .map(|spelling| line.replace(text, spelling))
        .chain(number_only)
        .filter(|variant| variant != line)
        .collect()
}

#[test]
fn examples_match_their_rule_in_every_errno_spelling() {
    let (mut tried, mut failures) = (0, Vec::new());
    for rule in SCANNER.table.rules.iter().map(|compiled| &compiled.rule) {
        for line in rule.examples.iter().flat_map(|example| example.log.lines()) {
            let mentions = errno::find_all(line.as_bytes())
                .into_iter()
                .filter(|mention| mention.notation != ErrnoNotation::BareNumber);
            let errnos: BTreeSet<_> =
                mentions.map(|mention| mention.errno).filter(|errno| line.contains(errno.text())).collect();
            // This is a message of the Galera provider that happens to equal the text of `EPROTO`.
            let is_provider_message = line.contains("Protocol error: local: ");
            if is_provider_message || errnos.is_empty() || !matching_rules(line).contains(rule.id.as_str()) {
                continue;
            }
            let variants: Vec<_> = errnos.into_iter().flat_map(|errno| errno_variants(line, errno)).collect();
            tried += variants.len();
            let missed: Vec<_> =
                variants.iter().filter(|variant| !matching_rules(variant).contains(rule.id.as_str())).collect();
            failures.extend(missed.first().map(|first| format!("{} ({}): {first}", rule.id, missed.len())));
        }
    }
    assert!(failures.is_empty() && tried > 5_000, "of {tried}:\n{}", failures.join("\n"));
}

#[test]
fn each_errno_is_recognized_by_text_symbol_and_number() {
    // Skip `.lib section in a.out corrupted`: a clause never begins with a dot, so this text is not recognized.
    for row in errno::rows().filter(|row| !row.text.starts_with('.')) {
        for form in [row.text.to_owned(), row.errno.as_str().to_owned(), format!("errno={}", row.errno.number())] {
            let mention = errno::find_unambiguous(format!("write failed: {form}").as_bytes());
            assert_eq!(mention.map(|mention| mention.errno), Some(row.errno), "{form} ({})", row.source);
        }
    }
}

#[test]
fn errno_or_exit_code_selects_the_rule_in_any_wording() {
    for (line, rule) in [
        (error_line("Frob: flush of /data/x went wrong: No space left on device"), "disk-full"),
        (error_line("Frob: flush went wrong with ENOSPC"), "disk-full"),
        (error_line("Frob: flush went wrong (os error 28)"), "disk-full"),
        (error_line("Frob: no socket: No file descriptors available"), "too-many-open-files"),
        (error_line("Frob: no lock on /data/x: Keine Berechtigung"), "server-file-permission-denied"),
        (
            error_line("WSREP: Failed to open IST listener at tcp://db1:4568', asio.system:98"),
            "ist-listener-port-taken",
        ),
        (
            error_line("WSREP: Bad value '/k' for SSL parameter 'socket.ssl_key': Permission non accordée"),
            "tls-file-unreadable",
        ),
        ("error 10 at 1 depth lookup:".into(), "sst-tls-cert-expired"),
        (
            "mkdir: das Verzeichnis „/var/lib/mysql/x“ kann nicht angelegt werden: Keine Berechtigung".into(),
            "start-script-not-permitted",
        ),
        ("mariadb.service: Main process exited, code=exited, status=EXEC".into(), "service-program-not-executed"),
        ("mariadb@a.service: control process exited, code=exited status=217".into(), "service-user-unknown"),
        ("galera-1 exited with code SIGKILL".into(), "container-killed"),
        ("/usr/bin/wsrep_sst_rsync: ligne 924 : 16230 Processus arrêté      rsync".into(), "sst-program-killed"),
        ("/usr/bin/wsrep_sst_rsync: Zeile 9: 16 Speicherzugriffsfehler  rsync".into(), "sst-program-killed"),
    ] {
        assert!(matching_rules(&line).contains(rule), "{line}: {:?}", matching_rules(&line));
    }
}

#[test]
fn values_statements_and_exit_codes_are_not_parsed_as_errno() {
    for message in [
        "Frob: bad entry 'No space left on device'",
        "Frob: refused. Query: INSERT INTO t VALUES (\"errno: 28\")",
        "Frob: rows: 28",
        "Frob: cannot use /data/ENOSPC",
        "WSREP: Process completed with error: wsrep_sst_rsync --role 'donor': 12 (Cannot allocate memory)",
        "WSREP: 0.0 (a): State transfer to 1.0 (b) failed: -30 (Read-only file system)",
        "WSREP: SST failed: 24 (Too many open files)",
    ] {
        let events = SCANNER.scan_text(error_line(message).into_bytes()).events;
        assert!(events.iter().all(|event| event.kind() != "call-failed"), "{message}");
    }
}
