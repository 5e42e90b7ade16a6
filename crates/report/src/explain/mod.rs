//! Explains what people paste: log messages, client errors, wsrep variables, provider options, terms and rule ids.
//!
//! [`explain_query`] accepts any of these and returns an [`Explanation`]. This module performs no IO.

mod nearest;
pub mod print;
mod reference;
mod rule;

use std::collections::BTreeSet;

use galera_rca_document::printable::printable;
use galera_rca_log::decode::decode_to_text;
use galera_rca_log::parse::client_error::is_client_error;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::line_prefix::{Level, LinePrefix, Producer, parse_line_prefix};
use galera_rca_log::parse::record::records;
use galera_rca_model::retain::{event_captures, line_captures};
use galera_rca_rules::schema::Role;
use galera_rca_rules::table::{MatchId, RuleTable};
use galera_rca_rules::tables::{GlossaryEntry, Normality, event_description, glossary_entry};
use galera_rca_scan::block::ScannedBlock;
use galera_rca_scan::line::event_matches;
use galera_rca_scan::scanner::Scanner;
pub use nearest::SimilarMessage;
use reference::lookup;
pub use reference::{ErrorCause, ReferenceEntry, ReferenceKind, reference_entries};
pub use rule::{ExplainedCheck, ExplainedRemedy, MessageMeaning, RelatedMessage};
use serde::Serialize;

/// The identifier and version of the JSON format of [`Explanation`].
pub const SCHEMA: &str = "galera-rca/explain/1";

/// Maximum number of messages in one explanation. Whole logs belong to the `analyze` command.
const MAX_MESSAGES: usize = 40;

/// Maximum number of client errors that are explained for the output of an application.
const MAX_ERRORS: usize = 3;

/// Maximum number of distinct lines that are looked up in the reference. All wsrep variables together are about 130.
const MAX_QUERY_LINES: usize = 400;

/// Maximum length of the message text that is repeated in the explanation.
const MAX_MESSAGE_BYTES: usize = 400;

/// The result of the `explain` command.
#[derive(Clone, Debug, Serialize)]
pub struct Explanation {
    pub schema: &'static str,
    /// The glossary entry, if the user asked for a Galera term.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub concept: Option<&'static GlossaryEntry>,
    /// The client errors, variables and provider options, in the order in which they appear in the text.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub entries: Vec<ReferenceEntry>,
    /// One sentence, with suggestions, for each name or error number that is not known.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub not_found: Vec<String>,
    /// The distinct messages, in the order in which they appear in the text.
    pub messages: Vec<ExplainedMessage>,
    /// The number of distinct messages beyond [`MAX_MESSAGES`], which are not explained.
    pub left_out: usize,
}

impl Default for Explanation {
    fn default() -> Self {
        Self {
            schema: SCHEMA,
            concept: None,
            entries: Vec::new(),
            not_found: Vec::new(),
            messages: Vec::new(),
            left_out: 0,
        }
    }
}

impl Explanation {
    /// Returns whether nothing was explained. `not_found` may say why.
    pub fn is_empty(&self) -> bool {
        self.concept.is_none() && self.entries.is_empty() && self.messages.is_empty()
    }

    /// Returns whether any message, name or error number is unknown.
    pub fn has_unknown(&self) -> bool {
        !self.not_found.is_empty() || self.messages.iter().any(|message| message.normal == Normality::Unknown)
    }

    fn add_entries(&mut self, entries: Vec<ReferenceEntry>) {
        for entry in entries {
            if !self.entries.contains(&entry) {
                self.entries.push(entry);
            }
        }
    }

    fn add_lookup(&mut self, lookup: lookup::LineLookup) {
        self.add_entries(lookup.entries);
        self.not_found.extend(lookup.not_found);
    }
}

/// The explanation of one log message.
#[derive(Clone, Debug, Serialize)]
pub struct ExplainedMessage {
    /// The first line of the message, or empty if a rule or event was requested by name.
    pub text: String,
    /// The program or server component that prints the message.
    pub printed_by: String,
    pub level: Option<Level>,
    /// Whether the message is expected on a healthy cluster.
    pub normal: Normality,
    /// One entry for each matching rule, the most severe first, followed by one for each matching event.
    pub meanings: Vec<MessageMeaning>,
    /// The ids of other rules that use the message as a condition.
    pub used_by: Vec<String>,
    /// Similar known messages. Only filled if no rule or event matches.
    pub nearest: Vec<SimilarMessage>,
}

/// Explains a name, or each line of pasted text as a client error, a variable, a provider option or a log message.
pub fn explain_query(scanner: &Scanner, text: &[u8]) -> Explanation {
    let table = &scanner.table;
    let name = String::from_utf8_lossy(text.trim_ascii());
    if let Some(mut explanation) = explain_name(table, &name) {
        // Some terms, such as wsrep_desync, are also variables.
        explanation.add_entries(lookup::look_up(table, &name).unwrap_or_default().entries);
        return explanation;
    }

    // The other lines of a traceback are about the application.
    let of_errors = Some(text).filter(|text| lookup::is_traceback(text)).and_then(|text| explain_errors(table, text));
    if let Some(explanation) = of_errors {
        return explanation;
    }

    let mut explanation = Explanation::default();
    let mut remaining = Vec::new();
    for (index, pasted) in distinct_messages(&lookup::join_vertical_rows(text)).into_iter().enumerate() {
        if index >= MAX_QUERY_LINES {
            remaining.push(pasted);
            continue;
        }

        // A log record can contain a client error too: applications log them, and a line that is pasted below a log
        // line is parsed as a continuation of it.
        if !pasted.has_synthetic_prefix {
            explanation.add_entries(entries_in_record(table, &pasted.record));
        }
        match look_up_message(scanner, &pasted) {
            Some(line_lookup) => explanation.add_lookup(line_lookup),
            None => remaining.push(pasted),
        }
    }

    if !explanation.entries.is_empty() || !explanation.not_found.is_empty() {
        remaining.retain(|pasted| !(pasted.has_synthetic_prefix && lookup::is_decoration(&pasted.message)));
    }
    Explanation {
        entries: explanation.entries,
        not_found: explanation.not_found,
        ..explain_messages(scanner, &remaining)
    }
}

/// Explains only the client errors in the output of an application. Returns `None` if there is none.
pub fn explain_errors(table: &RuleTable, text: &[u8]) -> Option<Explanation> {
    let mut explanation = Explanation::default();
    let mut seen = BTreeSet::new();
    // The log of an application ends with its latest error.
    for line in String::from_utf8_lossy(text).lines().rev().map(str::trim).filter(|line| seen.insert(*line)) {
        let Some(found) = lookup::look_up_error(table, line) else { continue };
        if found.is_ambiguous && !is_client_error(line.as_bytes()) {
            continue;
        }

        for entry in found.entries {
            if explanation.entries.iter().all(|known| known.name != entry.name) {
                explanation.entries.push(entry);
            }
        }
        if explanation.not_found.is_empty() {
            explanation.not_found = found.not_found;
        }
    }

    explanation.entries.truncate(MAX_ERRORS);
    (!explanation.entries.is_empty() || !explanation.not_found.is_empty()).then_some(explanation)
}

/// Returns the reference entries that the lines of a log record name unambiguously.
fn entries_in_record(table: &RuleTable, record: &[u8]) -> Vec<ReferenceEntry> {
    let mut entries = Vec::new();
    for line in String::from_utf8_lossy(record).lines() {
        if let Some(line_lookup) = lookup::look_up(table, line.trim())
            && !line_lookup.is_ambiguous
        {
            entries.extend(line_lookup.entries);
        }
    }
    entries
}

/// Looks up a message in the reference. Returns `None` if it should be explained as a log message instead, which is
/// also the case for a known log message that merely quotes a client error or a variable.
fn look_up_message(scanner: &Scanner, pasted: &PastedMessage) -> Option<lookup::LineLookup> {
    let found = lookup::look_up(&scanner.table, pasted.message.trim())?;
    let is_log_line = !pasted.has_synthetic_prefix;
    if found.entries.is_empty() && (is_log_line || lookup::is_decoration(&pasted.message)) {
        return None;
    }
    let is_known_message = (is_log_line || found.is_ambiguous) && has_matches(&scan_message(scanner, pasted));
    (!is_known_message).then_some(found)
}

/// Explains each distinct log message in pasted text. The lines may be in any supported log format, with or without
/// their timestamp and level prefix.
pub fn explain_text(scanner: &Scanner, text: &[u8]) -> Explanation {
    explain_messages(scanner, &distinct_messages(text))
}

/// Returns pasted messages with a level before each line, so that they can be analyzed as a log. Returns `None` unless a
/// rule or an event recognizes one of them.
pub fn with_levels(scanner: &Scanner, text: &[u8]) -> Option<Vec<u8>> {
    let (mut log, mut is_recognized) = (Vec::new(), false);
    for line in text.split(|byte| *byte == b'\n') {
        if let Some(pasted) = split_messages(line, None).pop() {
            let is_note = has_matches(&scanner.scan_text(pasted.record.clone()));
            let is_warning = !is_note && has_matches(&scan_message(scanner, &pasted));
            is_recognized |= is_note || is_warning;
            log.extend(format!("[{}] {}", if is_warning { "Warning" } else { "Note" }, pasted.message).bytes());
        }
        log.push(b'\n');
    }
    is_recognized.then_some(log)
}

fn explain_messages(scanner: &Scanner, messages: &[PastedMessage]) -> Explanation {
    Explanation {
        messages: messages.iter().take(MAX_MESSAGES).map(|pasted| explain_message(scanner, pasted)).collect(),
        left_out: messages.len().saturating_sub(MAX_MESSAGES),
        ..Explanation::default()
    }
}

/// Removes the envelopes from pasted text and returns the first occurrence of each message.
fn distinct_messages(text: &[u8]) -> Vec<PastedMessage> {
    let text = decode_to_text(text);
    let mut seen = BTreeSet::new();
    let messages = records(&text).flat_map(|record| split_messages(record.raw, record.prefix.as_ref()));
    messages.filter(|pasted| seen.insert(pasted.message.clone())).collect()
}

/// Explains a glossary term, a rule id or an event kind, or returns `None` if the name is unknown. A name can be both a
/// term and a rule or event, in which case both are explained.
pub fn explain_name(table: &RuleTable, name: &str) -> Option<Explanation> {
    let messages = Vec::from_iter(explain_rule_or_event(table, name));
    let explanation = Explanation { concept: glossary_entry(name), messages, ..Explanation::default() };
    (!explanation.is_empty()).then_some(explanation)
}

fn explain_rule_or_event(table: &RuleTable, name: &str) -> Option<ExplainedMessage> {
    let subject = table.match_id(name);
    let (meaning, subjects) = match subject {
        Some(subject) => (rule::rule_meaning(table, subject, &[])?, BTreeSet::from([subject])),
        None => (
            event_meaning(name)?,
            table
                .events
                .iter()
                .filter(|signature| signature.kind == name)
                .map(|signature| signature.match_id)
                .collect(),
        ),
    };
    Some(ExplainedMessage {
        text: String::new(),
        printed_by: meaning.printed_by.join("; "),
        level: None,
        normal: meaning.normal,
        used_by: referencing_rules(table, &subjects, std::slice::from_ref(&meaning)),
        meanings: vec![meaning],
        nearest: Vec::new(),
    })
}

/// One message of the pasted text, prepared for the scanner.
struct PastedMessage {
    /// All lines of the message, starting with a log line prefix.
    record: Vec<u8>,
    /// Whether the prefix was added by us so that the scanner can parse the message.
    has_synthetic_prefix: bool,
    /// The message without its prefix.
    message: String,
}

/// Converts a record into messages. A record with a prefix is one message. Without a prefix, each nonempty line is its
/// own message and gets a synthetic prefix.
fn split_messages(raw: &[u8], prefix: Option<&LinePrefix<'_>>) -> Vec<PastedMessage> {
    if let Some(prefix) = prefix {
        let message = String::from_utf8_lossy(prefix.message).into_owned();
        return vec![PastedMessage { record: raw.to_vec(), has_synthetic_prefix: false, message }];
    }
    let lines = raw.split(|byte| *byte == b'\n').filter(|line| !line.trim_ascii().is_empty());
    lines
        .map(|line| {
            let line = line.trim_ascii();
            let level: &[u8] = if line.starts_with(b"[") { b"" } else { b"[Note] " };
            let record = [b"2000-01-01  0:00:00 0 ", level, line, b"\n"].concat();
            PastedMessage { record, has_synthetic_prefix: true, message: String::from_utf8_lossy(line).into_owned() }
        })
        .collect()
}

fn scan_message(scanner: &Scanner, pasted: &PastedMessage) -> ScannedBlock {
    let scanned = scanner.scan_text(pasted.record.clone());
    if pasted.has_synthetic_prefix && !has_matches(&scanned) {
        // The level was not pasted, and generic TLS messages only match in warnings and errors, so retry as a warning.
        return scanner.scan_text(format!("2000-01-01  0:00:00 0 [Warning] {}\n", pasted.message).into_bytes());
    }
    scanned
}

fn has_matches(scanned: &ScannedBlock) -> bool {
    !scanned.events.is_empty() || scanned.matched_signatures().next().is_some()
}

/// Matches one message against all rules and event parsers and collects their descriptions of it.
fn explain_message(scanner: &Scanner, pasted: &PastedMessage) -> ExplainedMessage {
    let table = &scanner.table;
    let scanned = scan_message(scanner, pasted);
    let prefix = parse_line_prefix(&pasted.record);

    let mut matches = matching_rules(table, &scanned);
    matches.extend(matching_events(table, &scanned, prefix.as_ref().and_then(|prefix| prefix.level)));
    let subjects: BTreeSet<MatchId> = matches.iter().map(|(subject, _)| *subject).collect();

    let mut meanings = rule_meanings(table, &scanned, &matches);
    let mut kinds: Vec<&str> = scanned.events.iter().map(Event::kind).collect();
    kinds.dedup();
    meanings.extend(kinds.into_iter().filter_map(event_meaning));

    let nearest = if meanings.is_empty() {
        nearest::find_similar(table, &String::from_utf8_lossy(first_line(&pasted.record)))
    } else {
        Vec::new()
    };

    let text = if pasted.has_synthetic_prefix { pasted.message.as_bytes() } else { first_line(&pasted.record) };
    let original_prefix = prefix.filter(|_| !pasted.has_synthetic_prefix);
    ExplainedMessage {
        text: printable(truncate(text)),
        printed_by: original_prefix.as_ref().map_or_else(|| source_from_meanings(&meanings), describe_producer),
        level: original_prefix.and_then(|prefix| prefix.level),
        normal: overall_normality(&meanings),
        used_by: referencing_rules(table, &subjects, &meanings),
        nearest,
        meanings,
    }
}

/// The subject of a signature that matches a message, with the captured names and values.
type SignatureMatch = (MatchId, Vec<(String, String)>);

/// Returns the event signatures that match the events of a message, which was logged at `level`.
fn matching_events(table: &RuleTable, scanned: &ScannedBlock, level: Option<Level>) -> Vec<SignatureMatch> {
    let mut matches = Vec::new();
    for event in &scanned.events {
        for signature in table.events.iter().filter(|signature| signature.kind == event.kind()) {
            if event_matches(signature, event, level) {
                matches.push((signature.match_id, event_captures(signature, event)));
            }
        }
    }
    matches
}

/// Returns one meaning for each rule among `matches`. Those that need no other lines come first.
fn rule_meanings(table: &RuleTable, scanned: &ScannedBlock, matches: &[SignatureMatch]) -> Vec<MessageMeaning> {
    let mut meanings: Vec<MessageMeaning> = Vec::new();
    for (subject, captured) in matches {
        let Some(compiled) = table.rule(*subject) else { continue };
        if meanings.iter().any(|meaning| meaning.rule.as_ref() == Some(&compiled.rule.id)) {
            continue;
        }
        let Some(mut meaning) = rule::rule_meaning(table, *subject, captured) else { continue };

        // If other lines can only refute a rule, the rule applies to this line by itself. The exception is a
        // symptom whose line is also an event: the event describes it without calling it a failure.
        let is_self_contained = scanned.events.is_empty() || compiled.rule.role == Role::Cause;
        meaning.needs_more = !meaning.needs.is_empty() || (meaning.needs_more && !is_self_contained);
        meanings.push(meaning);
    }

    meanings.sort_by_key(|meaning| {
        (meaning.needs_more, meaning.normal, std::cmp::Reverse(meaning.severity), meaning.rule.clone())
    });
    meanings
}

/// Decides whether the line by itself is normal. Rules that need no other lines take precedence over events. A rule
/// that needs other lines counts as `Normal::Depends`.
fn overall_normality(meanings: &[MessageMeaning]) -> Normality {
    let from_rules = meanings
        .iter()
        .filter(|meaning| !meaning.needs_more && meaning.rule.is_some())
        .map(|meaning| meaning.normal)
        .min();
    let normality = |meaning: &MessageMeaning| if meaning.needs_more { Normality::Depends } else { meaning.normal };
    from_rules.or_else(|| meanings.iter().map(normality).max()).unwrap_or(Normality::Unknown)
}

/// Returns the rules whose literal or regex signatures match the message, each with its captured names and values.
fn matching_rules(table: &RuleTable, scanned: &ScannedBlock) -> Vec<SignatureMatch> {
    let signatures = scanned.matched_signatures().filter_map(|index| table.signatures.get(index as usize));
    let lines = || scanned.block.text.split(|byte| *byte == b'\n');
    signatures
        .map(|signature| {
            (
                signature.match_id,
                lines().map(|line| line_captures(signature, line)).max_by_key(Vec::len).unwrap_or_default(),
            )
        })
        .collect()
}

/// Returns the documented meaning of an event kind, or `None` if the kind is unknown.
fn event_meaning(kind: &str) -> Option<MessageMeaning> {
    let text = event_description(kind)?;
    let related =
        |text: &str| (!text.is_empty()).then(|| RelatedMessage { rule: String::new(), title: text.to_owned() });
    Some(MessageMeaning {
        rule: None,
        event: Some(kind.to_owned()),
        title: kind.to_owned(),
        severity: None,
        normal: text.normal,
        needs_more: false,
        needs: Vec::new(),
        printed_by: vec![text.by.clone()],
        description: text.description.clone(),
        why: String::new(),
        impact: String::new(),
        before: related(&text.before).into_iter().collect(),
        more_before: 0,
        after: related(&text.after).into_iter().collect(),
        more_after: 0,
        alternatives: Vec::new(),
        verify: Vec::new(),
        remedy: Vec::new(),
    })
}

/// Returns the sorted ids of the rules that match or depend on one of `subjects`, except those already in `explained`.
fn referencing_rules(table: &RuleTable, subjects: &BTreeSet<MatchId>, explained: &[MessageMeaning]) -> Vec<String> {
    let mut rule_ids = rule::dependent_rules(table, subjects);
    rule_ids
        .extend(subjects.iter().filter_map(|subject| table.rule(*subject)).map(|compiled| compiled.rule.id.clone()));
    rule_ids.sort();
    rule_ids.dedup();
    rule_ids.retain(|id| !explained.iter().any(|meaning| meaning.rule.as_ref() == Some(id)));
    rule_ids
}

/// Returns the origin of a message that was pasted without a prefix, as far as its rules or events name one.
fn source_from_meanings(meanings: &[MessageMeaning]) -> String {
    let first = meanings.iter().find_map(|meaning| meaning.printed_by.first());
    first.cloned().unwrap_or_else(|| "unknown (the line has no prefix)".to_owned())
}

fn first_line(record: &[u8]) -> &[u8] {
    record.split(|byte| *byte == b'\n').next().unwrap_or_default()
}

fn truncate(text: &[u8]) -> &[u8] {
    &text[..text.len().min(MAX_MESSAGE_BYTES)]
}

/// Describes the program that printed a line, and its component if the prefix shows it.
fn describe_producer(prefix: &LinePrefix<'_>) -> String {
    let program = match prefix.producer {
        Producer::Server => return describe_server_component(prefix),
        Producer::Garbd => "garbd, the arbitrator",
        Producer::Safe => "mysqld_safe, the startup script",
        Producer::SstScript => "the SST script",
        Producer::Crash => "the server's crash handler",
        Producer::Innodb => "InnoDB",
        Producer::Socat => "socat, which carries the SST stream",
        Producer::Backup => "mariadb-backup or xtrabackup",
        Producer::Stunnel => "stunnel, which encrypts the SST",
        Producer::Rsync => "rsync, during an SST",
        Producer::Entrypoint => "the container's entrypoint script",
        Producer::Host => "another program on the host",
    };
    program.to_owned()
}

fn describe_server_component(prefix: &LinePrefix<'_>) -> String {
    if let Some(origin) = prefix.source_location {
        return format!("the Galera provider, {}:{}", printable(origin.file), origin.line);
    }
    match prefix.subsystem {
        Some(b"WSREP") => "the server's wsrep layer or the Galera provider".to_owned(),
        Some(b"Galera") => "the Galera provider".to_owned(),
        Some(b"InnoDB") => "InnoDB".to_owned(),
        Some(other) => format!("the server ({})", printable(other)),
        None => "the server".to_owned(),
    }
}
