//! Tests that the analysis of a collection reports the differences between its catalogs as `compare` does, and only those
//! that the moments and the releases of the nodes do not explain.

use galera_rca_plan::Action;

use crate::support::analysis::{Request, document_in};
use crate::support::collected::CollectedArchive;
use crate::support::incidents::{DiagnosingCommand, incident};
use crate::support::{Sandbox, assert_phrases, repo_root};

/// A replacement in each file whose path contains the first text.
type Edit<'a> = (&'a str, &'a str, &'a str);

const UNCONFIRMED: &str = "compare-difference-unconfirmed";

/// Gives db1 and db2 a table that db3 lacks.
const MISSING_TABLE: [Edit<'_>; 2] = [
    ("db1.node/catalog", "end\t\ttables", "table\tpayroll\tbonuses\t\tBASE TABLE ENGINE=InnoDB\nend\t\ttables"),
    ("db2.node/catalog", "end\t\ttables", "table\tpayroll\tbonuses\t\tBASE TABLE ENGINE=InnoDB\nend\t\ttables"),
];
const OTHER_COLLATION: Edit<'_> =
    ("db3.node/catalog", "collation\tutf8mb4_general_ci", "collation\tutf8mb4_uca1400_ai_ci");
const OTHER_PASSWORD: Edit<'_> =
    ("db3.node/catalog", "password\troot\tlocalhost\t\t", "password\troot\tlocalhost\t\t0");

const WRITES: Edit<'_> = ("status-2", "wsrep_last_committed\t48", "wsrep_last_committed\t90");
const DDL: Edit<'_> = ("db2.node/status-2", "Com_drop_table\t0", "Com_drop_table\t1");
const RUNNING_DDL: Edit<'_> = ("db2.node/processlist", "SHOW …", "ALTER TABLE …");
const LATER_READING: Edit<'_> = ("db3.node/status-", "wsrep_last_committed\t48", "wsrep_last_committed\t60");
const OTHER_RELEASE: Edit<'_> = ("db3.node/catalog", "VERSION\t\t10.11.19", "VERSION\t\t11.4.9");
const CATCHING_UP: Edit<'_> = ("db3.node/catalog", "COMMENT\t\tSynced", "COMMENT\t\tJoined");

/// Writes a collection of three equal nodes, all at seqno 48, with `edits`.
fn collection(edits: &[Edit<'_>]) -> Sandbox {
    let archive = CollectedArchive::open(&repo_root().join(incident("myisam-rows-on-one-node")));
    let (sandbox, mut unused) = (Sandbox::new(), edits.to_vec());
    for (path, text) in archive.files() {
        let mut text = text.replace("\tMyISAM\t50", "\tMyISAM\t0");
        for edit @ (_, old, new) in edits.iter().filter(|(file, ..)| path.contains(file)) {
            unused.retain(|other| other != edit || !text.contains(old));
            text = text.replace(old, new);
        }
        sandbox.write(path, text);
    }
    assert_eq!(unused, []);
    sandbox
}

/// Returns the rules of the diagnoses that `command` derives from the catalogs.
fn rules(sandbox: &Sandbox, command: DiagnosingCommand) -> String {
    let document =
        Request { command, directory: &sandbox.path(""), arguments: &[".".to_owned()], keep: None }.document();
    let found = document.diagnoses.iter().filter(|diagnosis| diagnosis.is_comparison());
    Vec::from_iter(found.map(|diagnosis| diagnosis.rule.as_str())).join(" ")
}

#[test]
fn a_difference_is_a_failure_unless_the_collection_explains_it() {
    let with_missing_table = |edits: &[Edit<'static>]| [&MISSING_TABLE, edits].concat();
    let cases = [
        (vec![WRITES, DDL], ""),
        (with_missing_table(&[]), "compare-definitions-differ"),
        (with_missing_table(&[WRITES]), "compare-definitions-differ"),
        (with_missing_table(&[OTHER_RELEASE]), "compare-definitions-differ"),
        (with_missing_table(&[WRITES, DDL]), UNCONFIRMED),
        (with_missing_table(&[WRITES, RUNNING_DDL]), UNCONFIRMED),
        (with_missing_table(&[LATER_READING]), UNCONFIRMED),
        (vec![OTHER_COLLATION], "compare-definitions-differ"),
        (vec![OTHER_COLLATION, OTHER_RELEASE], UNCONFIRMED),
        (vec![OTHER_PASSWORD], "compare-accounts-differ"),
        (vec![OTHER_PASSWORD, WRITES], UNCONFIRMED),
    ];
    for (edits, expected) in cases {
        let sandbox = collection(&edits);
        for command in [DiagnosingCommand::Analyze, DiagnosingCommand::Compare] {
            assert_eq!(rules(&sandbox, command), expected, "{edits:?}");
        }
    }
}

#[test]
fn a_node_that_is_still_receiving_its_state_is_not_compared() {
    let sandbox = collection(&[&MISSING_TABLE[..], &[CATCHING_UP]].concat());
    assert_eq!(rules(&sandbox, DiagnosingCommand::Analyze), "");
}

#[test]
fn a_difference_alone_rebuilds_no_node() {
    let document = document_in(&collection(&MISSING_TABLE).path(""), &[".".to_owned()]);
    let plan = document.plan.expect("a plan");
    assert!(plan.steps.iter().all(|step| !matches!(step.action, Action::Stop | Action::MoveDataAside)));
}

#[test]
fn the_names_in_a_difference_are_redacted() {
    let sandbox = collection(&MISSING_TABLE);
    assert_phrases(&sandbox.run(&["."]).text(), &["payroll.bonuses"], &[]);
    for command in [&["analyze", "--redact", "--json"][..], &["runbook", "--redact"], &["report", "-o", "-"]] {
        let output = sandbox.run(&[command, &["."]].concat());
        assert_phrases(&output.text(), &["differs on"], &["payroll", "bonuses"]);
    }
}

#[test]
fn a_refusal_counts_only_if_another_node_accepts_the_same_login() {
    const REFUSAL: &str = "cannot query the server's status: ERROR 1045 (28000): Access denied for user 'admin'@'localhost' \
        (using password: NO)";
    const SOCKET_LOGIN: Edit<'_> =
        ("db1.node/catalog", "variable\t\tlogin\t", "variable\t\tlogin_method\t\tsocket\nvariable\t\tlogin\t");

    for (edits, advice, expected) in [
        (&[SOCKET_LOGIN][..], "", "compare-login-refused-elsewhere"),
        // root was not tried.
        (&[SOCKET_LOGIN], "; the user needs database credentials in ~/.my.cnf", ""),
        // db1 may have accepted a password that only its host has.
        (&[], "", ""),
    ] {
        let sandbox = collection(edits);
        for node in ["db2.node", "db3.node"] {
            for file in ["catalog.tsv", "status-1.txt", "status-2.txt", "processlist.txt"] {
                std::fs::remove_file(sandbox.path(&format!("{node}/{file}"))).expect("a collected file");
            }
            sandbox.write(&format!("{node}/not-collected.txt"), format!("{REFUSAL}{advice}\n"));
        }
        for command in [DiagnosingCommand::Analyze, DiagnosingCommand::Compare] {
            assert_eq!(rules(&sandbox, command), expected, "{edits:?}{advice}");
        }
    }
}

#[test]
fn differences_of_two_kinds_are_two_faults() {
    let sandbox = collection(&[OTHER_COLLATION, OTHER_PASSWORD]);
    assert_eq!(document_in(&sandbox.path(""), &[".".to_owned()]).causes.len(), 2);
}
