//! Runs the first check command of a diagnosis in a shell, as a user would, and compares the output with what the rule
//! says confirms or refutes the diagnosis.

use std::process::Command;

use chrono::{NaiveDateTime, Utc};
use regex::Regex;
use serde_json::Value;

use crate::support::cluster::tools::{WITHOUT_SUDO, run};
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
    /// The printed public key belongs to node2's private key (`true`) or does not (`false`).
    KeyMatchesNode(bool),
    /// The command itself contains the faulty value (first field), so the corrected value (second field) is substituted
    /// before the output is tested against the third field.
    WithReplacement(&'static str, &'static str, &'static ExpectedOutput),
}
use ExpectedOutput::{DateIsPast, KeyMatchesNode, Lacks, Matches, WithReplacement};

/// A phrase from a rule's `confirms` or `refutes` text, and the output that the phrase describes.
type Expectation = (&'static str, ExpectedOutput);

/// For each rule id, the expectation while the fault exists and the expectation after the fix.
#[rustfmt::skip]
const EXPECTATIONS: [(&str, Expectation, Expectation); 30] = [
    ("tls-peer-certificate-expired", ("notAfter is in the past", DateIsPast("notAfter=", true)), ("in the future", DateIsPast("notAfter=", false))),
    ("tls-peer-certificate-not-yet-valid", ("notBefore is in the future", DateIsPast("notBefore=", false)), ("in the past", DateIsPast("notBefore=", true))),
    ("tls-peer-certificate-untrusted", ("error 20 or 21", Matches("error 2[01] ")), ("OK", Matches(": OK"))),
    ("tls-peer-certificate-self-signed", ("issuer are the same", Matches("issuer=.*node2")), ("differ", Matches("issuer=.*Galera CA"))),
    ("tls-file-unreadable", ("no read permission", Matches("^---.* key.pem")), ("can read", Matches("^-rw.* mysql +key.pem"))),
    ("tls-file-missing", ("No such file", Matches("No such file")), ("exists", Matches("^-rw"))),
    ("tls-key-certificate-mismatch", ("public key differs", KeyMatchesNode(false)), ("keys match", KeyMatchesNode(true))),
    ("tls-cipher-list-invalid", ("Error in cipher list", Matches("Error in cipher list")), ("are listed", WithReplacement("AES256-STRONG", "HIGH", &Matches("Kx=")))),
    ("tls-certificate-not-pem", ("an error", Lacks("^subject")), ("a subject", Matches("^subject"))),
    ("tls-ca-file-without-certificate", ("an error", Lacks("^subject")), ("a subject", Matches("^subject"))),
    ("tls-key-not-pem", ("no key can be read", Matches("(?i)could not|unable")), ("Key is valid", Matches("Key is valid"))),
    ("tls-options-incomplete", ("is missing", Lacks("ssl_key=")), ("both are set", Matches("ssl_cert=.*ssl_key="))),
    ("tls-own-key-too-small", ("(1024 bit)' or less", Matches(r"\(512 bit")), ("or id-ecPublicKey", Matches("id-ecPublicKey"))),
    ("peers-do-not-answer", ("times out", Matches("(?i)timed? ?out")), ("connects", Matches("succeeded|open|Connected"))),
    ("no-primary-to-join", ("no node reports Primary", Lacks("\tPrimary")), ("a node reports Primary", Matches("\tPrimary"))),
    ("cluster-name-mismatch", ("names differ", Matches("=life\n.*=live|=live\n.*=life")), ("are the same", Matches("=live\n.*=live"))),
    ("all-peer-names-unresolved", ("does not resolve", Lacks(".")), ("resolve", WithReplacement("db1.galera.invalid", "localhost", &Matches("localhost")))),
    ("cluster-address-without-scheme", ("not begin with gcomm://", Matches("address = 127")), ("begins with gcomm://", Matches("= gcomm://"))),
    ("provider-option-unknown", ("contains the option", Matches("fc_limits")), ("not found", Lacks("."))),
    ("provider-option-bad-value", ("contains the rejected value", Matches("=many")), ("is not there", Lacks("=many"))),
    ("server-variable-unknown", ("an option file contains", Matches("wsrep_nod_name")), ("not found", Lacks("."))),
    ("sst-method-unknown", ("no path", Lacks(".")), ("a path", WithReplacement("xtrabackup-v3", "rsync", &Matches("^/")))),
    ("sql-port-in-use", ("is using the port", Matches("NODE2:3307")), ("is free", Lacks("NODE2:3307"))),
    ("gcache-no-space", ("less than gcache.size", Matches(r"16M +\S+ +[0-3]\.\dM")), ("enough free space", Matches(r"16M +\S+ +1\dM"))),
    ("nobody-bootstrapped", ("no node reports Primary", Lacks("\tPrimary")), ("a node reports Primary", Matches("\tPrimary"))),
    ("library-missing", ("does not exist", Matches("No such file")), ("exists", Matches("^-rw"))),
    ("library-invalid", ("much smaller", Matches(r" \d{1,3} [A-Z]")), ("size is normal", Matches(r" \d{7,} [A-Z]"))),
    ("library-unreadable", ("mysql cannot access", Matches("^-rw------- root")), ("is accessible", Matches("^-rw------- mysql"))),
    ("state-file-permission-denied", ("owner is not", Matches("root +grastate")), ("are correct", Matches("mysql +grastate"))),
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
            let date = output.lines().find_map(|line| line.strip_prefix(name)).unwrap_or_default();
            NaiveDateTime::parse_from_str(date, "%b %e %T %Y GMT")
                .is_ok_and(|date| (date.and_utc() < Utc::now()) == is_past)
        }
        KeyMatchesNode(should_match) => {
            let key = cluster.nodes[1].directory.join("key.pem").display().to_string();
            output.contains("PUBLIC KEY")
                && output.contains(&run("openssl", ["pkey", "-pubout", "-in", &key])) == should_match
        }
        WithReplacement(_, _, expected) => output_matches(*expected, output, cluster),
    }
}
