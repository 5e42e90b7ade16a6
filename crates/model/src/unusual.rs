//! Finds the lines that healthy servers do not log, for a failure that no rule explains.
//!
//! A line is unusual if it is an error or a warning, or has a word of failure. It is not if a rule calls it harmless, or if a
//! server among the inputs has logged the same message during a start that succeeded.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use aho_corasick::AhoCorasick;
use chrono::NaiveDateTime;
use galera_rca_log::parse::line_prefix::{Level, parse_line_prefix};
use galera_rca_log::parse::stack::Frame;
use galera_rca_rules::schema::{Role, Rule, Severity};
use galera_rca_rules::table::{RuleTable, Signature};
use galera_rca_scan::block::is_shell_trace;
use memchr::memmem;

use crate::log::Log;
use crate::process::{EvidenceLine, LinePosition};
use crate::retain::matches_text;
use crate::template::template;

/// The parts of words with which programs report a failure, in lower case.
const FAILURE_WORDS: [&str; 28] = [
    "abort",
    "assert",
    "can't",
    "cannot",
    "corrupt",
    "could not",
    "couldn't",
    "denied",
    "error:",
    "exception",
    "exited, status=2",
    "failed",
    "failure",
    "fatal",
    "impossible",
    "invalid",
    "killed",
    "mismatch",
    "no such",
    "not found",
    "not permitted",
    "refused",
    "being skipped",
    "skipped because",
    "skipped due to",
    "terminate",
    "timed out",
    "unable",
];

/// The tags of the rules for the messages with which every failed start, transfer or connection ends.
const FINAL_MESSAGE_TAGS: [&str; 5] = ["non-primary", "peer-lost", "process-died", "start-failed", "transfer-failed"];

/// `galera_recovery` prints the output of a failed run of the server after this text (`scripts/galera_recovery.sh`).
const RECOVERY_OUTPUT: &[u8] = b" for wsrep recovery: '";

/// How much a line can tell about a cause, from the most to the least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LineClass {
    /// No rule says what the line means for a failure.
    Unknown,
    /// A rule knows the line as a cause, or as a symptom of several.
    Known,
    /// The line reports only that an earlier step has failed, as `Aborting` does.
    FollowsError,
    Harmless,
}

impl LineClass {
    /// Returns the class of a line that `rules` match. `has_error` is whether it is an error, or has the error of a
    /// system call or of TLS.
    pub(crate) fn of<'a>(rules: impl Iterator<Item = &'a Rule>, has_error: bool) -> Self {
        let class_of = |rule: &Rule| match rule.role {
            Role::Context if has_error => Self::Unknown,
            Role::Benign | Role::Context => Self::Harmless,
            _ if rule.severity == Severity::Info => Self::Harmless,
            Role::Symptom if rule.tags.iter().any(|tag| FINAL_MESSAGE_TAGS.contains(&tag.as_str())) => {
                Self::FollowsError
            }
            _ if rule.follows_error => Self::FollowsError,
            _ => Self::Known,
        };
        // A rule that only adds a note, such as the state of a container, does not make the line of a cause harmless.
        let rules = Vec::from_iter(rules);
        let is_cause = rules.iter().any(|rule| rule.role == Role::Cause && rule.severity > Severity::Info);
        let is_note = |rule: &&Rule| is_cause && rule.role == Role::Cause && rule.severity == Severity::Info;
        rules.into_iter().filter(|rule| !is_note(rule)).map(class_of).max().unwrap_or(Self::Unknown)
    }
}

/// The first occurrence of an unusual message.
#[derive(Clone, Debug)]
pub struct UnusualLine {
    pub line: EvidenceLine,
    pub class: LineClass,
    pub level: Option<Level>,
    /// The message with its variable parts masked.
    pub template: String,
    /// Whether the time in its position is its own, and not that of an earlier line.
    pub is_dated: bool,
}

impl UnusualLine {
    /// Returns the line without its prefix.
    pub fn message(&self) -> &[u8] {
        let text = server_output(&self.line.text).unwrap_or(&self.line.text);
        parse_line_prefix(text).map_or(text, |prefix| prefix.message)
    }
}

/// Tells the unusual lines of the inputs from those that healthy servers log.
pub struct UnusualLines<'a> {
    table: &'a RuleTable,
    /// The templates of the alarming messages that servers have logged during starts that succeeded.
    usual: BTreeSet<String>,
}

impl<'a> UnusualLines<'a> {
    /// Learns the usual messages from the successful starts in `logs`.
    pub fn new(table: &'a RuleTable, logs: &[Log]) -> Self {
        let order = |position: LinePosition| (position.file, position.line);
        let mut usual = BTreeSet::new();
        for log in logs {
            let starts = log.processes.iter().filter(|process| process.provider_loaded.is_some());
            let starts =
                Vec::from_iter(starts.filter_map(|process| Some(order(process.started?)..order(process.synced_at?))));
            let is_in_start = |position| starts.iter().rev().any(|start| start.contains(&order(position)));
            usual.extend(alarming_lines(table, log, is_in_start).map(|found| found.template));
        }
        Self { table, usual }
    }

    /// Returns the unusual lines that `log` has from the cluster time `since` on, oldest first, and each message only once.
    pub fn of(&self, log: &Log, since: Option<NaiveDateTime>) -> Vec<UnusualLine> {
        let is_in_period = |position: LinePosition| log.cluster_time(position.time).is_none_or(|at| Some(at) >= since);
        self.without_usual(alarming_lines(self.table, log, is_in_period))
    }

    /// Works like [`Self::of`], but leaves out the lines before the last attempt to start the server. That attempt may have
    /// failed before the first line of the server.
    pub fn of_last_start(&self, log: &Log, since: Option<NaiveDateTime>) -> Vec<UnusualLine> {
        let mut later_lines = BTreeSet::new();
        for (file, line, text) in log.recent.lines() {
            if begins_start(text) {
                later_lines.clear();
            }
            later_lines.insert((file, line));
        }

        let is_later = |position: LinePosition| later_lines.contains(&(position.file, position.line));
        let is_in_period = |found: &UnusualLine| {
            !found.is_dated || log.cluster_time(found.line.position.time).is_none_or(|at| Some(at) >= since)
        };
        let mut lines = Vec::from_iter(alarming_lines(self.table, log, is_later));
        // A line without a time of its own is as old as the next one that has a time, or older.
        lines.drain(..lines.iter().rposition(|found| !is_in_period(found)).map_or(0, |last_old| last_old + 1));
        self.without_usual(lines.into_iter())
    }

    fn without_usual(&self, lines: impl Iterator<Item = UnusualLine>) -> Vec<UnusualLine> {
        let mut seen = BTreeSet::new();
        lines.filter(|found| !self.usual.contains(&found.template) && seen.insert(found.template.clone())).collect()
    }
}

/// Returns whether a line is the first of a server, or the one with which systemd begins to start the server.
pub fn begins_start(line: &[u8]) -> bool {
    let Some(index) = memmem::find(line, b"tarting ") else { return false };
    let rest = String::from_utf8_lossy(&line[index..]);
    let is_of_unit = line.starts_with(b"systemd[")
        && ["tarting mariadb", "tarting mysql", "tarting MariaDB", "tarting MySQL"]
            .iter()
            .any(|own| rest.starts_with(own))
        && !rest.contains("exporter");
    is_of_unit || rest.contains(" as process ")
}

/// Returns the line of the server that a line of `galera_recovery` quotes.
fn server_output(line: &[u8]) -> Option<&[u8]> {
    Some(&line[memmem::find(line, RECOVERY_OUTPUT)? + RECOVERY_OUTPUT.len()..])
}

/// Iterates over the alarming lines among those that are kept verbatim, or else over the latest errors.
/// Only the lines that `is_wanted` accepts are parsed.
fn alarming_lines(
    table: &RuleTable,
    log: &Log,
    is_wanted: impl Fn(LinePosition) -> bool,
) -> impl Iterator<Item = UnusualLine> {
    let harmless_rules = log.count_only_hits.keys().filter_map(|id| table.rule(*id));
    let harmless = Vec::from_iter(harmless_rules.flat_map(|rule| table.signatures_of(rule)));

    let errors = log.errors.iter().filter(|_| !log.recent.is_enabled);
    let errors = errors.map(|error| (error.position, &error.text[..], Some(LineClass::Known)));
    log.recent.classified_lines().chain(errors).filter_map(move |(position, text, class)| {
        if class == Some(LineClass::Harmless) || !is_wanted(position) || !log.window.admits(position.time) {
            return None;
        }
        parse_alarming_line(position, text, class, &harmless)
    })
}

/// Describes a line if it is alarming. `class` is `None` if the scanner has not reported the line, and `harmless` has
/// the signatures of the rules whose lines it has only counted.
fn parse_alarming_line(
    position: LinePosition,
    text: &[u8],
    class: Option<LineClass>,
    harmless: &[&Signature],
) -> Option<UnusualLine> {
    let (own_text, class) = match server_output(text) {
        // The quoted line is the first of the failed run, so it does not follow an error.
        Some(quoted) => (quoted, Some(LineClass::Known)),
        None => (text, class),
    };
    let prefix = parse_line_prefix(own_text);
    let (level, message) = prefix.as_ref().map_or((None, own_text), |prefix| (prefix.level, prefix.message));

    let is_alarming = matches!(level, Some(Level::Error | Level::Warning)) || has_failure_word(message);
    let has_words = message.iter().filter(|byte| byte.is_ascii_lowercase()).count() > 3;
    if !is_alarming || !has_words || is_shell_trace(text) {
        return None;
    }

    // The scanner only counts the lines of harmless rules.
    let is_harmless = class.is_none() && harmless.iter().any(|signature| matches_text(signature, text));
    if is_harmless || Frame::parse(text.trim_ascii()).is_some() {
        return None;
    }

    Some(UnusualLine {
        line: EvidenceLine::new(position, text.trim_ascii_end()),
        class: class.unwrap_or(LineClass::Unknown),
        level,
        template: template(message.trim_ascii()),
        is_dated: class.is_some(),
    })
}

/// Returns whether a message has a word with which programs report a failure.
pub fn has_failure_word(message: &[u8]) -> bool {
    static FINDER: LazyLock<AhoCorasick> = LazyLock::new(|| {
        AhoCorasick::builder().ascii_case_insensitive(true).build(FAILURE_WORDS).expect("words are a few short texts")
    });
    FINDER.is_match(message)
}
