//! Runs the first check command of a diagnosis in a shell, as a user would, and compares the output with what the rule
//! says confirms or refutes the diagnosis.

use std::process::Command;

use chrono::{NaiveDateTime, Utc};
use regex::Regex;
use serde_json::Value;

use crate::support::cluster::tools::WITHOUT_SUDO;
use crate::support::cluster::{TestCluster, TestNode};
use crate::support::wait::TimedCommand as _;

/// A condition on the output of a check command.
#[derive(Clone, Copy)]
enum ExpectedOutput {
    /// The output matches this regex, in which `NODE1` and `NODE2` stand for the nodes' addresses.
    Matches(&'static str),
    /// The output does not match this regex.
    Lacks(&'static str),
    /// The date that follows this prefix is in the past (`true`) or is not (`false`).
    DateIsPast(&'static str, bool),
    /// The output has two lines, which are equal (`true`) or differ (`false`).
    HasEqualLines(bool),
    /// The command itself contains the faulty value (first field), so the corrected value (second field) is substituted
    /// before the output is tested against the third field.
    WithReplacement(&'static str, &'static str, &'static ExpectedOutput),
}
use ExpectedOutput::{DateIsPast, HasEqualLines, Lacks, Matches, WithReplacement};

/// A phrase from a rule's `confirms` or `refutes` text, and the output that the phrase describes.
type Expectation = (&'static str, ExpectedOutput);

/// For each rule id, the expectation while the fault exists and the expectation after the fix.
#[rustfmt::skip]
const EXPECTATIONS: [(&str, Expectation, Expectation); 30] = [
    ("tls-peer-certificate-expired", ("has expired", Matches("certificate has expired")), ("OK", Matches(": OK"))),
    ("tls-peer-certificate-not-yet-valid", ("in the future", DateIsPast("Not Before: ", false)), ("in the past", DateIsPast("Not Before: ", true))),
    ("tls-peer-certificate-untrusted", ("an error", Matches("error 2[01] ")), ("OK", Matches(": OK"))),
    ("tls-peer-certificate-self-signed", ("an error", Matches("error 18 ")), ("OK", Matches(": OK"))),
    ("tls-file-unreadable", ("lacks r", Matches("^---.* key.pem")), ("has all", Matches("^-rw.* mysql +key.pem"))),
    ("tls-file-missing", ("No such file", Matches("No such file")), ("lists the file", Matches("^-rw"))),
    ("tls-key-certificate-mismatch", ("differ", HasEqualLines(false)), ("are equal", HasEqualLines(true))),
    ("tls-cipher-list-invalid", ("Error in cipher list", Matches("Error in cipher list")), ("are listed", WithReplacement("AES256-STRONG", "HIGH", &Matches("Kx=")))),
    ("tls-certificate-not-pem", ("an error", Lacks("^subject")), ("a subject", Matches("^subject"))),
    ("tls-ca-file-without-certificate", ("an error", Lacks("^subject")), ("a subject", Matches("^subject"))),
    ("tls-key-not-pem", ("no key can be read", Matches("(?i)could not|unable")), ("Key is valid", Matches("Key is valid"))),
    ("tls-options-incomplete", ("is missing", Lacks("ssl_key=")), ("both are set", Matches("ssl_cert=.*ssl_key="))),
    ("tls-own-key-too-small", ("less than 2048 bits", Matches(r"\(512 bit")), ("no key or signature", Lacks(r"\(512 bit|sha1|md5"))),
    ("peers-do-not-answer", ("times out", Matches("(?i)timed? ?out")), ("prints nothing", Lacks("."))),
    ("no-primary-to-join", ("no node reports Primary", Lacks("\tPrimary")), ("a node reports Primary", Matches("\tPrimary"))),
    ("cluster-name-mismatch", ("names differ", Matches("=life\n.*=live|=live\n.*=life")), ("are the same", Matches("=live\n.*=live"))),
    ("all-peer-names-unresolved", ("nothing", Lacks(".")), ("an address", WithReplacement("db1.galera.invalid", "localhost", &Matches("localhost")))),
    ("cluster-address-without-scheme", ("with that value", Matches("address=127")), ("does not", Lacks("address=127"))),
    ("provider-option-unknown", ("prints gcs.fc_limits", Matches("fc_limits")), ("nothing", Lacks("."))),
    ("provider-option-bad-value", ("has the rejected value", Matches("=many")), ("does not have", Lacks("=many"))),
    ("server-variable-unknown", ("prints wsrep_nod_name", Matches("wsrep_nod_name")), ("nothing", Lacks("."))),
    ("sst-method-unknown", ("nothing", Lacks(".")), ("a path", WithReplacement("xtrabackup-v3", "rsync", &Matches("^/")))),
    ("sql-port-in-use", ("another program", Matches("NODE2:3307")), ("only its heading", Lacks("NODE2:3307"))),
    ("gcache-no-space", ("less than gcache.size", Matches(r"16M +\S+ +[0-3]\.\dM")), ("enough free space", Matches(r"16M +\S+ +1\dM"))),
    ("nobody-bootstrapped", ("no node reports Primary", Lacks("\tPrimary")), ("a node reports Primary", Matches("\tPrimary"))),
    ("library-missing", ("No such file", Matches("No such file")), ("lists the file", Matches("^-rw"))),
    ("library-invalid", ("much smaller", Matches(r" \d{1,3} [A-Z]")), ("size is normal", Matches(r" \d{7,} [A-Z]"))),
    ("library-unreadable", ("lacks r", Matches("^-rw------- root")), ("has all", Matches("^-rw------- mysql"))),
    ("state-file-permission-denied", ("w on the last entry", Matches("root +grastate")), ("has all", Matches("mysql +grastate"))),
    ("gcache-file-not-accessible", ("does not own", Matches("root root")), ("can write", Matches("^-rw.* mysql mysql"))),
];

/// The first check command of a diagnosis, with its expected outputs.
pub(crate) struct ManualCheck {
    check: Value,
    confirming: Expectation,
    refuting: Expectation,
}

impl ManualCheck {
    /// Takes the first check from a JSON diagnosis. Panics if its rule is not in [`EXPECTATIONS`].
    pub(crate) fn new(diagnosis: &Value) -> Self {
        let (_, confirming, refuting) =
            *EXPECTATIONS.iter().find(|(rule, ..)| diagnosis["rule"] == *rule).expect("a row");
        Self { check: diagnosis["verify"][0].clone(), confirming, refuting }
    }

    /// Runs the check and asserts that its output confirms the diagnosis.
    pub(crate) fn assert_confirms(&self, cluster: &TestCluster) {
        self.assert_output("confirms", self.confirming, cluster);
    }

    /// Runs the check and asserts that its output refutes the diagnosis.
    pub(crate) fn assert_refutes(&self, cluster: &TestCluster) {
        self.assert_output("refutes", self.refuting, cluster);
    }

    fn assert_output(&self, field: &str, (phrase, expected): Expectation, cluster: &TestCluster) {
        assert!(self.text(field).contains(phrase), "no '{phrase}' in {field} of {}", self.check);
        let (command, expected) = match expected {
            WithReplacement(wrong, right, expected) => (self.text("run").replace(wrong, right), *expected),
            _ => (self.text("run").to_owned(), expected),
        };
        let is_target = |node: &&TestNode| self.text("on") == "every node" || self.text("on") == node.name;
        let outputs: Vec<String> =
            cluster.nodes.iter().filter(is_target).map(|node| self.run_on(node, &command)).collect();
        assert!(!outputs.is_empty(), "no node is named: {}", self.check);
        assert!(
            output_matches(expected, &outputs.concat(), cluster),
            "not '{phrase}': {command}\n{}",
            outputs.concat()
        );
    }

    /// Runs `command` for `node`, after filling its placeholders from the output of the check's `lookup_command` command.
    fn run_on(&self, node: &TestNode, command: &str) -> String {
        let lookup_output = run_shell(node, self.text("lookup_command"));
        let placeholders = lookup_output.lines().filter_map(|line| line.strip_prefix("socket.")?.split_once('='));
        let command =
            placeholders.fold(command.to_owned(), |run, (name, value)| run.replace(&format!("<{name}>"), value));
        assert!(!command.contains("'<"), "a placeholder is left: {command}\n{lookup_output}");
        run_shell(node, &command)
    }

    fn text(&self, field: &str) -> &str {
        self.check[field].as_str().unwrap_or_default()
    }
}

/// Runs `command` in bash as if the node's option file were the host's, and returns stdout and stderr combined.
fn run_shell(node: &TestNode, command: &str) -> String {
    let command = command.replace(" /etc/mysql ", &format!(" {} ", node.config_path().display()));
    let mut bash = Command::new("bash");
    bash.args(["-c", &format!("exec 2>&1; {WITHOUT_SUDO}; {command}")])
        .env("MYSQL_HOME", &node.directory)
        .env("LC_ALL", "C");
    let output = bash.timed_output().expect("a shell");
    assert_ne!(output.status.code(), Some(127), "a program is missing: {command}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn output_matches(expected: ExpectedOutput, output: &str, cluster: &TestCluster) -> bool {
    match expected {
        Matches(pattern) => {
            let with_address =
                |text: String, node: &TestNode| text.replace(&node.name.to_uppercase(), &node.address.to_string());
            Regex::new(&cluster.nodes.iter().fold(format!("(?m){pattern}"), with_address))
                .expect("a regex")
                .is_match(output)
        }
        Lacks(pattern) => !output_matches(Matches(pattern), output, cluster),
        DateIsPast(name, is_past) => {
            let date = output.lines().find_map(|line| line.trim_start().strip_prefix(name)).unwrap_or_default();
            NaiveDateTime::parse_from_str(date, "%b %e %T %Y GMT")
                .is_ok_and(|date| (date.and_utc() < Utc::now()) == is_past)
        }
        HasEqualLines(are_equal) => {
            matches!(Vec::from_iter(output.lines())[..], [first, second] if (first == second) == are_equal)
        }
        WithReplacement(_, _, expected) => output_matches(*expected, output, cluster),
    }
}
