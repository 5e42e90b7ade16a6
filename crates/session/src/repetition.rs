//! Recognizes the new lines for which `follow` need not repeat its analysis at once.
//!
//! [`Session::repeatable_messages`] examines the lines, and [`SettledRules`] says whether another hit of their rules could
//! change the latest analysis. The caller remembers which messages it has just read.

use std::collections::BTreeSet;

use galera_rca_diagnosis::follow::event::IncidentStatus;
use galera_rca_diagnosis::follow::state::FollowedNode;
use galera_rca_document::Diagnosis;
use galera_rca_log::decode::{BLOCK_BYTES, decode_to_text};
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::line_prefix::{Level, parse_line_prefix};
use galera_rca_model::log::Log;
use galera_rca_model::retain::{event_captures, line_captures};
use galera_rca_model::state::OperationalState;
use galera_rca_rules::schema::{CaptureType, Role, Rule, Severity};
use galera_rca_rules::table::{CompiledCondition, MatchId, RuleTable};
use galera_rca_scan::block::{HitLine, ScannedBlock};

use super::{FollowAnalysis, Session};

/// What the repetitions of a message have in common.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct MessageKind {
    /// The rule that the message matches.
    pub rule: MatchId,
    /// The captured values that can identify a node.
    pub named_nodes: Vec<String>,
}

/// The result of [`Session::repeatable_messages`].
#[derive(Debug, Default)]
pub struct RepeatableMessages {
    /// Empty if the lines are harmless, which means that they show only that time has passed. Those are unknown notes and
    /// warnings, benign messages, and the failed or abandoned logins of clients.
    pub kinds: BTreeSet<MessageKind>,
    /// Whether the lines are plain text that ends in a note of InnoDB, which writes such a record in several parts.
    pub ends_in_innodb_note: bool,
}

impl Session<'_> {
    /// Returns the messages in whole lines of a log, or `None` if even a repetition of the lines must be analyzed at once.
    /// That applies to a view, a state change, the end of a server process, and an error that no rule explains.
    ///
    /// `follows_innodb_note` is [`RepeatableMessages::ends_in_innodb_note`] of the preceding lines.
    pub fn repeatable_messages(&self, lines: &[u8], follows_innodb_note: bool) -> Option<RepeatableMessages> {
        if lines.len() > BLOCK_BYTES {
            return None;
        }
        let text = decode_to_text(lines);
        if text.is_empty() {
            return None;
        }

        let is_plain = text == lines;
        let mut is_in_note = follows_innodb_note && is_plain;
        let mut ends_in_innodb_note = is_in_note;
        for line in text.split_inclusive(|byte| *byte == b'\n') {
            match parse_line_prefix(line) {
                Some(prefix) => {
                    is_in_note = prefix.level == Some(Level::Note);
                    // A message that begins on the next line leaves only the name of the subsystem on this one.
                    let is_innodb = matches!(prefix.subsystem, Some(b"InnoDB")) || prefix.message == b"InnoDB:";
                    ends_in_innodb_note = is_plain && is_in_note && is_innodb;
                }
                None if is_in_note => {}
                // The line may continue a record that matters, or belong to an export that cannot be read in part.
                None => return None,
            }
        }

        let scanned = self.scanner.scan_text(text);
        let mut kinds = BTreeSet::new();
        for hit in &scanned.hits {
            kinds.extend(kinds_of_hit(&self.scanner.table, &scanned, hit)?);
        }
        Some(RepeatableMessages { kinds, ends_in_innodb_note })
    }
}

/// Returns a kind for each rule that a line matches, unless the match is harmless. Returns `None` if the line must always
/// be analyzed at once.
fn kinds_of_hit(table: &RuleTable, scanned: &ScannedBlock, hit: &HitLine) -> Option<Vec<MessageKind>> {
    let line = scanned.block.text.get(hit.range.clone())?;
    let is_error = hit.level == Some(Level::Error);
    let is_continuation = parse_line_prefix(line).is_none();

    let mut kinds = Vec::new();
    for index in &hit.signatures {
        let signature = &table.signatures[*index as usize];
        let rule = repeatable_rule(table, signature.match_id)?;
        let is_harmless = rule.severity == Severity::Info && rule.role == Role::Cause && !is_error && !is_continuation;
        if !is_harmless {
            let named_nodes = named_nodes(rule, line_captures(signature, line));
            kinds.push(MessageKind { rule: signature.match_id, named_nodes });
        }
    }

    for index in hit.events.clone() {
        let event = scanned.events.get(index)?;
        match event {
            Event::LoginAbandoned { .. } => {}
            // Unlike other events, a failed system call matters only as a hit of the rules that match it.
            Event::CallFailed { .. } => {
                for matched in scanned.event_matches.for_event(index) {
                    let rule = repeatable_rule(table, matched.match_id)?;
                    let captures = event_captures(&table.events[matched.index as usize], event);
                    kinds.push(MessageKind { rule: matched.match_id, named_nodes: named_nodes(rule, captures) });
                }
            }
            _ => return None,
        }
    }

    // Any error can announce an abort with its last word, whichever rule it matches.
    let announces_abort = memchr::memmem::find(line, b"Aborting").is_some();
    if is_error && (kinds.is_empty() || announces_abort) { None } else { Some(kinds) }
}

/// Returns the rule with this id, unless its hits end a server process or serve only as evidence for other rules.
fn repeatable_rule(table: &RuleTable, id: MatchId) -> Option<&Rule> {
    let rule = &table.rule(id)?.rule;
    (matches!(rule.role, Role::Cause | Role::Symptom) && rule.ends.is_none()).then_some(rule)
}

/// Returns the values of those `captures` from which the node at fault can be determined.
fn named_nodes(rule: &Rule, captures: Vec<(String, String)>) -> Vec<String> {
    let names_node = |name: &str| match rule.captures.get(name) {
        Some(CaptureType::Node | CaptureType::Uuid | CaptureType::Address | CaptureType::Host) => true,
        _ => matches!(name, "peer" | "peer_id" | "address"),
    };
    captures.into_iter().filter(|(name, _)| names_node(name)).map(|(_, value)| value).collect()
}

/// The rules of which a further hit would lead to no alert, according to the latest analysis.
pub struct SettledRules<'a> {
    pub table: &'a RuleTable,
    pub analysis: &'a FollowAnalysis,
    /// The logs that were analyzed.
    pub logs: &'a [Log],
    /// The incidents that have been reported and are not resolved.
    pub open_incidents: Vec<&'a IncidentStatus>,
}

impl SettledRules<'_> {
    /// Returns whether the rule with this id is settled for the lines of the file or stream `input`.
    pub fn contains(&self, input: &str, id: MatchId) -> bool {
        let Some(compiled) = self.table.rule(id) else { return false };

        // Any line can show that a start or a state transfer has taken too long.
        let is_joining = |node: &FollowedNode| node.own_log && node.state == OperationalState::Joining;
        if self.analysis.states.values().any(is_joining) || self.table.counted_by_conditions.contains(&id) {
            return false;
        }
        if compiled.rule.severity == Severity::Info || compiled.require.iter().any(|needed| self.lacks_hits(needed)) {
            return true;
        }

        // If several servers write to the input, a line may be from any of them.
        let mut logs = self.logs.iter().filter(|log| log.files.iter().any(|file| file.path == input)).peekable();
        logs.peek().is_some() && logs.all(|log| self.is_reported_for(log, &compiled.rule.id))
    }

    /// Returns whether a condition needs a line that no log has, and whose first occurrence will be analyzed at once. For
    /// example, the locks in a deadlock dump show a fault only next to a conflict of two appliers.
    fn lacks_hits(&self, condition: &CompiledCondition) -> bool {
        let is_missing = |id: &MatchId| {
            let Some(compiled) = self.table.rule(*id) else { return false };
            // The cluster model can derive an event without a new line.
            let matches_only_lines = compiled.rule.matches.iter().all(|pattern| pattern.event.is_none());
            compiled.rule.severity > Severity::Info
                && matches_only_lines
                && self.logs.iter().all(|log| !log.bursts.contains_key(id))
        };
        !condition.absent && self.table.group(condition.group).iter().all(is_missing)
    }

    /// Returns whether the hits of a rule in `log` are a reported diagnosis, or a consequence of one.
    fn is_reported_for(&self, log: &Log, rule: &str) -> bool {
        let node = log.node_id();
        self.analysis.document.diagnoses.iter().any(|diagnosis| {
            let is_own = diagnosis.rule == rule && diagnosis.observed_by.contains(&node);
            let is_folded = diagnosis.explains.iter().any(|folded| folded.rule == rule && folded.node.is_only(&node));
            (is_own || is_folded) && self.is_fully_reported(diagnosis)
        })
    }

    /// Returns whether a diagnosis is open and has been reported with the severity of its rule. An error that an operation
    /// is still retrying has a lower severity, and becomes a failure by recurring.
    fn is_fully_reported(&self, diagnosis: &Diagnosis) -> bool {
        let severity = self.table.rule_by_id(&diagnosis.rule).map_or(diagnosis.severity, |known| known.rule.severity);
        let mut reported = self.open_incidents.iter().flat_map(|incident| &incident.diagnoses);
        !diagnosis.is_resolved()
            && reported.any(|open| {
                open.rule == diagnosis.rule
                    && open.node == diagnosis.node
                    && open.severity >= severity.min(Severity::Error)
            })
    }
}
