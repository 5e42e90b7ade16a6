//! The first check of a diagnosis, typed into a shell as a person would, and held against its words for yes and no.

use std::process::Command;

use chrono::{NaiveDateTime, Utc};
use regex::Regex;
use serde_json::Value;

use crate::support::cluster::tools::run;
use crate::support::cluster::{Cluster, Node};

/// What the reader sees on the screen.
#[derive(Clone, Copy)]
enum Seen {
    Has(&'static str),
    Lacks(&'static str),
    /// The date behind this name lies in the past, or does not.
    Past(&'static str, bool),
    /// The public key is that of the node's private one, or is not.
    OwnKey(bool),
    /// The command has the wrong value in it, so the mended one is typed in its place.
    With(&'static str, &'static str, &'static Seen),
}
use Seen::{Has, Lacks, OwnKey, Past, With};

/// Words of a rule, and what they promise.
type Promise = (&'static str, Seen);

/// Rule, yes, no.
#[rustfmt::skip]
const ANSWERS: [(&str, Promise, Promise); 30] = [
    ("tls-peer-certificate-expired", ("notAfter lies in the past", Past("notAfter=", true)), ("in the future", Past("notAfter=", false))),
    ("tls-peer-certificate-not-yet-valid", ("notBefore lies in the future", Past("notBefore=", false)), ("in the past", Past("notBefore=", true))),
    ("tls-peer-certificate-untrusted", ("error 20 or 21", Has("error 2[01] ")), ("OK", Has(": OK"))),
    ("tls-peer-certificate-self-signed", ("issuer are the same", Has("issuer=.*node2")), ("differ", Has("issuer=.*Galera CA"))),
    ("tls-file-unreadable", ("lacks read", Has("^---.* key.pem")), ("may read", Has("^-rw.* mysql +key.pem"))),
    ("tls-file-missing", ("No such file", Has("No such file")), ("is there", Has("^-rw"))),
    ("tls-key-certificate-mismatch", ("another public key", OwnKey(false)), ("the same", OwnKey(true))),
    ("tls-cipher-list-invalid", ("Error in cipher list", Has("Error in cipher list")), ("are listed", With("AES256-STRONG", "HIGH", &Has("Kx=")))),
    ("tls-certificate-not-pem", ("an error", Lacks("^subject")), ("a subject", Has("^subject"))),
    ("tls-ca-file-without-certificate", ("an error", Lacks("^subject")), ("a subject", Has("^subject"))),
    ("tls-key-not-pem", ("an error", Has("(?i)could not|unable")), ("Key is valid", Has("Key is valid"))),
    ("tls-options-incomplete", ("is missing", Lacks("ssl_key=")), ("both are set", Has("ssl_cert=.*ssl_key="))),
    ("tls-own-key-too-small", ("(1024 bit) or less", Has(r"\(512 bit")), ("or id-ecPublicKey", Has("id-ecPublicKey"))),
    ("peers-do-not-answer", ("times out", Has("(?i)timed? ?out")), ("connects", Has("succeeded|open|Connected"))),
    ("peers-refuse-connection", ("no process listens", Lacks("NODE1:4567")), ("mariadbd listens", Has("NODE1:4567"))),
    ("cluster-name-mismatch", ("names differ", Has("=life\n.*=live|=live\n.*=life")), ("equal", Has("=live\n.*=live"))),
    ("all-peer-names-unresolved", ("no answer", Lacks(".")), ("resolve", With("db1.galera.invalid", "localhost", &Has("localhost")))),
    ("cluster-address-without-scheme", ("not begin with gcomm://", Has("address = 127")), ("it does", Has("= gcomm://"))),
    ("provider-option-unknown", ("the key stands", Has("fc_limits")), ("nowhere", Lacks("."))),
    ("provider-option-bad-value", ("stands there", Has("=many")), ("does not", Lacks("=many"))),
    ("server-variable-unknown", ("stands in an option file", Has("wsrep_nod_name")), ("does not", Lacks("."))),
    ("sst-method-unknown", ("no path", Lacks(".")), ("a path", With("xtrabackup-v3", "rsync", &Has("^/")))),
    ("sql-port-in-use", ("holds the port", Has("NODE2:3307")), ("is free", Lacks("NODE2:3307"))),
    ("gcache-no-space", ("less free than gcache.size", Has(r"16M +\S+ +[0-3]\.\dM")), ("enough space", Has(r"16M +\S+ +1\dM"))),
    ("nobody-bootstrapped", ("no node says Primary", Lacks("\tPrimary")), ("says Primary", Has("\tPrimary"))),
    ("library-missing", ("no such file", Has("No such file")), ("is there", Has("^-rw"))),
    ("library-invalid", ("far below", Has(r" \d{1,3} [A-Z]")), ("megabytes", Has(r" \d{7,} [A-Z]"))),
    ("library-unreadable", ("closed to mysql", Has("^-rw------- root")), ("open", Has("^-rw------- mysql"))),
    ("state-file-permission-denied", ("owner is not", Has("root +grastate")), ("are right", Has("mysql +grastate"))),
    ("gcache-file-not-accessible", ("not owned by mysql", Has("root root")), ("may write", Has("^-rw.* mysql mysql"))),
];

/// The first check of a diagnosis.
pub struct Typed {
    check: Value,
    yes: Promise,
    no: Promise,
}

impl Typed {
    pub fn new(diagnosis: &Value) -> Self {
        let (_, yes, no) = *ANSWERS.iter().find(|(rule, ..)| diagnosis["rule"] == *rule).expect("a row");
        Self { check: diagnosis["verify"][0].clone(), yes, no }
    }

    pub fn says_yes(&self, cluster: &Cluster) {
        self.says("confirms", self.yes, cluster);
    }

    pub fn says_no(&self, cluster: &Cluster) {
        self.says("refutes", self.no, cluster);
    }

    fn says(&self, field: &str, (words, seen): Promise, cluster: &Cluster) {
        assert!(self.text(field).contains(words), "no '{words}' in {field} of {}", self.check);
        let (command, seen) = match seen {
            With(wrong, right, seen) => (self.text("run").replace(wrong, right), *seen),
            _ => (self.text("run").to_owned(), seen),
        };
        let is_meant = |node: &&Node| self.text("on") == "every node" || self.text("on") == node.name;
        let screens: Vec<String> = cluster.nodes.iter().filter(is_meant).map(|node| self.on(node, &command)).collect();
        assert!(!screens.is_empty(), "no node is named: {}", self.check);
        assert!(is_seen(seen, &screens.concat(), cluster), "not '{words}': {command}\n{}", screens.concat());
    }

    /// Blanks are filled with what the printed command for them tells.
    fn on(&self, node: &Node, command: &str) -> String {
        let told = shell(node, self.text("told_by"));
        let blanks = told.lines().filter_map(|line| line.strip_prefix("socket.")?.split_once('='));
        let command = blanks.fold(command.to_owned(), |run, (name, value)| run.replace(&format!("<{name}>"), value));
        assert!(!command.contains("'<"), "a blank is left: {command}\n{told}");
        shell(node, &command)
    }

    fn text(&self, field: &str) -> &str {
        self.check[field].as_str().unwrap_or_default()
    }
}

/// As on a machine whose option file is that of the node.
fn shell(node: &Node, command: &str) -> String {
    let command = command.replace(" /etc/mysql ", &format!(" {} ", node.configuration().display()));
    let mut bash = Command::new("bash");
    bash.args(["-c", &format!("exec 2>&1; {command}")]).env("MYSQL_HOME", &node.folder).env("LC_ALL", "C");
    let output = bash.output().expect("a shell");
    assert_ne!(output.status.code(), Some(127), "a program is missing: {command}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn is_seen(seen: Seen, screen: &str, cluster: &Cluster) -> bool {
    match seen {
        Has(pattern) => {
            let with_address =
                |text: String, node: &Node| text.replace(&node.name.to_uppercase(), &node.address.to_string());
            Regex::new(&cluster.nodes.iter().fold(format!("(?m){pattern}"), with_address))
                .expect("a regex")
                .is_match(screen)
        }
        Lacks(pattern) => !is_seen(Has(pattern), screen, cluster),
        Past(name, is_past) => {
            let date = screen.lines().find_map(|line| line.strip_prefix(name)).unwrap_or_default();
            NaiveDateTime::parse_from_str(date, "%b %e %T %Y GMT")
                .is_ok_and(|date| (date.and_utc() < Utc::now()) == is_past)
        }
        OwnKey(is_own) => {
            let key = cluster.nodes[1].folder.join("key.pem").display().to_string();
            screen.contains("PUBLIC KEY")
                && screen.contains(&run("openssl", ["pkey", "-pubout", "-in", &key])) == is_own
        }
        With(_, _, seen) => is_seen(*seen, screen, cluster),
    }
}
