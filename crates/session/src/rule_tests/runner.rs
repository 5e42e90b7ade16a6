//! Runs example log text through the real scanner and summarizer to find out which rules match it.

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_model::burst::Hit;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::correlate::correlate;
use galera_rca_model::ids::logs_with_ids;
use galera_rca_model::log::{Log, LogFileStats};
use galera_rca_model::retain::{Summarizer, TimeWindow, event_captures, line_captures};
use galera_rca_rules::error::RuleError;
use galera_rca_rules::grams::LiteralError;
use galera_rca_rules::read::LoadedRule;
use galera_rca_rules::table::{MatchId, RuleTable};
use galera_rca_scan::line::event_matches;
use galera_rca_scan::naive::matches_line;
use galera_rca_scan::scanner::Scanner;

/// An error that prevents the rules from being tested at all.
#[derive(Debug, thiserror::Error)]
pub enum LintError {
    #[error(transparent)]
    Rule(#[from] RuleError),
    #[error("cannot compile the rules into one search: {0}")]
    Search(#[from] LiteralError),
}

/// Compiled rules, ready to be run on example text.
pub(crate) struct RuleTestRunner {
    pub scanner: Scanner,
}

/// What the rules matched in one example.
#[derive(Default)]
pub(crate) struct ExampleOutcome {
    /// The retained hits of each match ID, in the order of the logs. The list is empty if the hits are only counted.
    hits: BTreeMap<MatchId, Vec<Hit>>,
}

impl RuleTestRunner {
    /// Compiles `rules`. Fails if a rule is invalid or the literals of all rules do not fit into one search.
    pub(crate) fn new(rules: Vec<LoadedRule>) -> Result<Self, LintError> {
        Ok(Self { scanner: Scanner::new(RuleTable::new(rules)?)? })
    }

    /// Returns the compiled rule table.
    pub(crate) fn table(&self) -> &RuleTable {
        &self.scanner.table
    }

    /// Analyzes `text` as one log, or as several if it has `==> name <==` headers as printed by `tail`.
    pub(crate) fn run(&self, text: &str) -> ExampleOutcome {
        let logs = correlate(split_logs(text).into_iter().map(|(name, part)| self.collect_log(name, &part)).collect());
        let model = ClusterModel::new(self.table(), &logs, &[]);
        let mut outcome = ExampleOutcome::default();
        for (id, log) in logs_with_ids(&logs) {
            for match_id in model.match_ids(id).into_iter().chain(log.count_only_hits.keys().copied()) {
                let hits = model.bursts_with_ids(id, match_id).flat_map(|(_, burst)| burst.hits());
                outcome.hits.entry(match_id).or_default().extend(hits.cloned());
            }
        }
        outcome
    }

    fn collect_log(&self, name: &str, text: &str) -> Summarizer<'_> {
        let log = Log { stem: name.to_owned(), files: vec![LogFileStats::default()], ..Log::default() };
        let mut summarizer = Summarizer::new(self.table(), TimeWindow::default(), log);
        summarizer.add_block(0, &mut self.scanner.scan_text(text.as_bytes().to_vec()));
        summarizer
    }

    /// Returns whether a single line or event of `text` yields all `expected` captures for `rule`.
    pub(crate) fn has_captures(&self, rule: MatchId, text: &str, expected: &BTreeMap<String, String>) -> bool {
        let mut candidates: Vec<Vec<(String, String)>> = Vec::new();
        for hit in self.run(text).hits.remove(&rule).unwrap_or_default() {
            let captures = hit.captures().iter().map(|(name, value)| (name.to_string(), value.to_string()));
            candidates.push(captures.collect());
        }
        candidates.extend(self.captures_by_line(rule, text));
        let expected: Vec<(String, String)> = expected.clone().into_iter().collect();
        candidates.iter().any(|actual| expected.iter().all(|capture| actual.contains(capture)))
    }

    /// Returns the captures of each line or event of `text` that matches a signature of `rule`.
    ///
    /// The text is matched again here because the summarizer keeps only some hits of a burst, and none for rules that
    /// are only counted.
    pub(crate) fn captures_by_line(&self, rule: MatchId, text: &str) -> Vec<Vec<(String, String)>> {
        let signatures = self.table().signatures.iter().filter(|signature| signature.match_id == rule);
        let mut captures = Vec::new();
        for signature in signatures {
            let lines = text.lines().map(str::as_bytes).filter(|line| matches_line(signature, line));
            captures.extend(lines.map(|line| line_captures(signature, line)));
        }
        for event in self.scanner.scan_text(text.as_bytes().to_vec()).events {
            for signature in self.table().events.iter() {
                let is_candidate = signature.match_id == rule && signature.kind == event.kind();
                if is_candidate && event_matches(signature, &event, None) {
                    captures.push(event_captures(signature, &event));
                }
            }
        }
        captures
    }
}

impl ExampleOutcome {
    /// Returns the IDs of everything that matched: rules, and events that are tracked only for rule conditions.
    pub(crate) fn matched_ids(&self) -> BTreeSet<MatchId> {
        self.hits.keys().copied().collect()
    }

    /// Returns the first line that `rule` matched, or `None` if no line was kept.
    pub(crate) fn first_matched_line(&self, rule: MatchId) -> Option<String> {
        let hit = self.hits.get(&rule)?.first()?;
        Some(String::from_utf8_lossy(&hit.text).into_owned())
    }
}

/// Splits `text` at `==> name <==` headers into named logs. Text before the first header is named `node`, and empty
/// logs are dropped.
fn split_logs(text: &str) -> Vec<(&str, String)> {
    let mut parts = vec![("node", String::new())];
    for line in text.lines() {
        if let Some(name) = line.strip_circumfix("==> ", " <==") {
            parts.push((name, String::new()));
        } else if let Some((_, part)) = parts.last_mut() {
            part.push_str(line);
            part.push('\n');
        }
    }
    parts.retain(|(_, part)| !part.trim().is_empty());
    parts
}

#[cfg(test)]
mod tests {
    use super::split_logs;

    #[test]
    fn text_is_split_at_tail_headers() {
        assert_eq!(split_logs("a\nb"), [("node", "a\nb\n".to_owned())]);
        assert_eq!(
            split_logs("\n==> n1 <==\na\n==> n2 <==\nb\n"),
            [("n1", "a\n".to_owned()), ("n2", "b\n".to_owned())]
        );
    }
}
