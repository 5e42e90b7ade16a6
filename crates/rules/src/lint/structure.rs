//! Lints the structure of a rule: its id, area and tags, its `match` entries, and its captures.

use std::path::Path;
use std::sync::LazyLock;

use galera_rca_log::parse::errno::Errno;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::line_prefix::Level;
use galera_rca_log::parse::vocabulary::{
    ExitReason, ProgramKind, SyscallReporter, SystemOperation, TlsChannel, TlsReason, TlsSide, TlsStep,
};
use strum::VariantNames;

use super::diagnostic::RuleLintContext;
use crate::nearest::hint;
use crate::pattern::{FieldFilter, compile};
use crate::schema::{Match, Rule};

/// The log levels that a match may require.
const LEVELS: [Level; 5] = [Level::Error, Level::Warning, Level::Note, Level::System, Level::Debug];

static ERRNO_SYMBOLS: LazyLock<Vec<&str>> = LazyLock::new(|| Errno::all().map(Errno::as_str).collect());

/// Lints the id, area, tags, matches and captures of a rule.
pub(crate) fn check(context: &mut RuleLintContext<'_>) {
    check_id_and_area(context);
    let rule = context.rule;
    if rule.matches.is_empty() {
        context.report("id", "", "there is no [[match]], so the rule can never fire");
    }
    for (index, entry) in rule.matches.iter().enumerate() {
        check_match(context, index, entry);
        check_levels(context, index, entry);
        check_errno(context, index, entry);
    }
    check_captures(context);
}

/// Checks that the id and area equal the names of the file and its directory, and that they and the tags are
/// kebab-case.
fn check_id_and_area(context: &mut RuleLintContext<'_>) {
    let rule = context.rule;
    let file = context.output.source.path().to_owned();
    let name = |part: Option<&std::ffi::OsStr>| part.and_then(|part| part.to_str()).unwrap_or_default().to_owned();
    let stem = name(Path::new(&file).file_stem());
    let directory = name(Path::new(&file).parent().and_then(Path::file_name));
    if stem != rule.id {
        context.report("id", "", &format!("the id '{}' does not match the file name '{stem}'", rule.id));
    }
    if directory != rule.area {
        context.report(
            "area",
            "",
            &format!("the area '{}' does not match the file's directory '{directory}'", rule.area),
        );
    }
    for (key, word) in [("id", &rule.id), ("area", &rule.area)] {
        if !is_kebab_case(word) {
            context.report(key, "", &format!("'{word}' is not lower-case words joined by hyphens"));
        }
    }
    for tag in rule.tags.iter().filter(|tag| !is_kebab_case(tag)) {
        context.report("tags", tag, &format!("the tag '{tag}' is not lower-case words joined by hyphens"));
    }
}

fn is_kebab_case(word: &str) -> bool {
    word.split('-').all(|part| !part.is_empty() && part.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit()))
}

/// Lints the event or regex of one match. The loader has already rejected matches without exactly one pattern, and
/// regexes without a required literal.
fn check_match(context: &mut RuleLintContext<'_>, index: usize, entry: &Match) {
    if entry.prefix.is_some() && entry.regex.is_none() {
        context.report(&format!("match.{index}.prefix"), "", "only a regex can have a 'prefix'");
    }
    if let Some(kind) = &entry.event {
        check_event(context, &format!("match.{index}"), kind, entry.fields.iter());
        return;
    }
    if !entry.fields.is_empty() {
        context.report(&format!("match.{index}.where"), "", "only an event has fields to filter on with 'where'");
    }
    let Some(regex) = &entry.regex else { return };
    let key_path = format!("match.{index}.regex");
    if regex.contains("WSREP_SST") {
        context.report(&key_path, "WSREP_SST", "a line in syslog lacks this text; use the key 'prefix' instead");
    }
    if let Err(error) = compile(regex) {
        context.report(&key_path, "", &format!("invalid regex: {error}"));
    }
    if regex.trim_start_matches('^').starts_with(".*") {
        context.report(&key_path, ".*", "a match is found anywhere in the line, so a leading .* only costs time");
    }
    let body = regex.trim_suffix('$');
    if body.ends_with(".*") && !body.ends_with("\\.*") {
        context.report(&key_path, "", "a match may end anywhere in the line, so a trailing .* only costs time");
    }
}

/// Returns all possible values of an enumerated event field, or `None` for any other field. These values do not appear
/// in logs, so a misspelled one would otherwise go unnoticed.
fn allowed_values(kind: &str, field: &str) -> Option<&'static [&'static str]> {
    match (kind, field) {
        ("tls-failed", "channel") => Some(TlsChannel::VARIANTS),
        ("tls-failed", "step") => Some(TlsStep::VARIANTS),
        ("tls-failed", "by") => Some(TlsSide::VARIANTS),
        ("tls-failed", "reason") => Some(TlsReason::VARIANTS),
        ("call-failed", "by") => Some(SyscallReporter::VARIANTS),
        ("call-failed", "operation") => Some(SystemOperation::VARIANTS),
        ("exited", "program") => Some(ProgramKind::VARIANTS),
        ("exited" | "sst-script-failed", "reason") => Some(ExitReason::VARIANTS),
        (_, "errno") => Some(&ERRNO_SYMBOLS),
        _ => None,
    }
}

/// Checks that the event `kind` of a match or condition exists, and that its `where` filters name existing fields and
/// can match.
pub(crate) fn check_event<'a>(
    context: &mut RuleLintContext<'_>,
    key_path: &str,
    kind: &str,
    fields: impl Iterator<Item = (&'a String, &'a String)>,
) {
    let Some((_, known_fields)) = Event::KINDS.iter().find(|(name, _)| *name == kind) else {
        let hint = hint(kind, Event::KINDS.iter().map(|(kind, _)| *kind));
        context.report(&format!("{key_path}.event"), "", &format!("unknown event '{kind}'{hint}"));
        return;
    };
    for (field, filter) in fields {
        let field_path = format!("{key_path}.where.{field}");
        if !known_fields.contains(&field.as_str()) {
            let hint = hint(field, known_fields.iter().copied());
            context.report(&field_path, "", &format!("the event '{kind}' has no field '{field}'{hint}"));
        }
        if let (Some(set), FieldFilter::OneOf(words)) = (allowed_values(kind, field), FieldFilter::parse(filter)) {
            for word in words.iter().filter(|word| !set.iter().any(|known| known.eq_ignore_ascii_case(word))) {
                context.report(
                    &field_path,
                    "",
                    &format!("'{field}' is never '{word}'{}", hint(word, set.iter().copied())),
                );
            }
        }
        match FieldFilter::parse(filter) {
            FieldFilter::AtLeast(None) | FieldFilter::Below(None) => {
                context.report(&field_path, "", &format!("'{filter}' does not compare with a number"));
            }
            FieldFilter::Regex(regex) => {
                if let Err(error) = compile(&regex.source) {
                    context.report(&field_path, "", &format!("invalid regex: {error}"));
                }
            }
            _ if filter.contains("(?") => {
                context.report(&field_path, "", "this value is compared literally; a regex must begin with ~")
            }
            _ => {}
        }
    }
}

fn check_errno(context: &mut RuleLintContext<'_>, index: usize, entry: &Match) {
    let Some(symbols) = entry.errno.as_deref() else { return };
    let key_path = format!("match.{index}.errno");
    if entry.event.is_some() {
        context.report(&key_path, "", "use 'where.errno' to filter an event by errno");
    }
    for word in symbols.split('|').filter(|word| symbols != "*" && !ERRNO_SYMBOLS.contains(word)) {
        context.report(
            &key_path,
            word,
            &format!("unknown errno '{word}'{}", hint(word, ERRNO_SYMBOLS.iter().copied())),
        );
    }
}

fn check_levels(context: &mut RuleLintContext<'_>, index: usize, entry: &Match) {
    for word in &entry.level {
        if !LEVELS.iter().any(|level| level.as_str().eq_ignore_ascii_case(word)) {
            let hint = hint(word, LEVELS.iter().map(|level| level.as_str()));
            context.report(&format!("match.{index}.level"), word, &format!("unknown level '{word}'{hint}"));
        }
    }
}

/// Reports entries of the `captures` table that no match captures.
fn check_captures(context: &mut RuleLintContext<'_>) {
    let names = capture_names(context.rule);
    for name in context.rule.captures.keys() {
        if !names.contains(name) {
            let hint = hint(name, names.iter().map(String::as_str));
            context.report(&format!("captures.{name}"), "", &format!("no match captures '{name}'{hint}"));
        }
    }
}

/// Returns the sorted names that the matches of a rule capture. A match captures its named regex groups or, if it has
/// none, the fields of its event. A match with `errno` also captures `reason`.
pub(crate) fn capture_names(rule: &Rule) -> Vec<String> {
    let mut names = Vec::new();
    for entry in &rule.matches {
        let field_regexes = entry.fields.values().filter_map(|filter| filter.strip_prefix('~'));
        names.extend(entry.errno.iter().map(|_| "reason".to_owned()));
        let count_before = names.len();
        for regex in field_regexes.chain(entry.regex.as_deref()).filter_map(|regex| compile(regex).ok()) {
            names.extend(regex.capture_names().flatten().map(str::to_owned));
        }
        if names.len() > count_before {
            continue;
        }
        let fields = Event::KINDS.iter().find(|(kind, _)| Some(*kind) == entry.event.as_deref());
        names.extend(fields.iter().flat_map(|(_, fields)| fields.iter()).map(|field| (*field).to_owned()));
    }
    names.sort();
    names.dedup();
    names
}

#[cfg(test)]
mod tests {
    use super::is_kebab_case;

    #[test]
    fn only_kebab_case_is_accepted() {
        assert!(is_kebab_case("port-4567-busy"));
        assert!(!is_kebab_case("port_busy"));
        assert!(!is_kebab_case("Port-busy"));
        assert!(!is_kebab_case("port--busy"));
        assert!(!is_kebab_case(""));
    }
}
