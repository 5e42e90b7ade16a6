//! Reads rule files: TOML to [`LoadedRule`], with errors that point at file, line and column.

use std::path::Path;

use galera_rca_log::stored_format::check_version;
use serde::Deserialize;
use toml::de::DeTable;

use super::error::{MatchError, RuleError, RuleFileError, excerpt, excerpt_at};
use super::fragments::Fragments;
use super::frequency::NgramFrequencies;
use super::literal::{self, Prefilter};
use super::schema::{Match, Rule};
use crate::tables::ManualCheck;

/// A parsed rule with its file name and its prefilters.
#[derive(Clone, Debug)]
pub struct LoadedRule {
    pub rule: Rule,
    /// The path of the rule's file, for messages.
    pub file: String,
    /// The prefilter of each match. Its literals are empty for event matches, and for text matches, whose texts are
    /// searched for directly.
    pub prefilters: Vec<Prefilter>,
}

/// Parses the text of one rule file, expands its fragments and builds its prefilters.
///
/// # Errors
/// The text is not valid TOML, has an unknown or missing key, refers to an unknown fragment, or has an invalid match,
/// such as a regex without a required literal.
pub fn parse_rule(
    text: &str,
    path: &Path,
    frequencies: &NgramFrequencies,
    fragments: &Fragments<'_>,
) -> Result<LoadedRule, RuleError> {
    let invalid = |problem| RuleError::Invalid { path: path.to_path_buf(), problem };
    let rule = parse_and_expand(text, path, fragments).map_err(invalid)?;
    let mut prefilters = Vec::new();
    for (index, entry) in rule.matches.iter().enumerate() {
        let prefilter = match_prefilter(entry, frequencies).map_err(|error| {
            let needle = entry.regex.as_ref().or(entry.literals().next()).map_or("[[match]]", String::as_str);
            invalid(RuleFileError::Match { number: index + 1, error, excerpt: excerpt(text, needle) })
        })?;
        prefilters.push(prefilter);
    }
    let conditions = rule.require.iter().chain(&rule.evidence).map(|condition| &condition.fields);
    let filters = rule.matches.iter().map(|entry| &entry.fields).chain(conditions).flat_map(|fields| fields.values());
    for regex in filters.filter_map(|filter| filter.strip_prefix('~')) {
        if let Err(error) = literal::parse(regex) {
            return Err(invalid(RuleFileError::FieldFilter { error, excerpt: excerpt(text, regex) }));
        }
    }
    Ok(LoadedRule { rule, file: path.display().to_string(), prefilters })
}

/// Parses a rule and expands its fragments. The id defaults to the file stem, and the area to the directory name.
fn parse_and_expand(text: &str, path: &Path, fragments: &Fragments<'_>) -> Result<Rule, RuleFileError> {
    check_version(text.as_bytes())?;
    let mut document = DeTable::parse(text)?;
    if let Err(error) = fragments.expand(document.get_mut()) {
        let excerpt = excerpt_at(text, error.offset);
        return Err(RuleFileError::Fragment { error: Box::new(error), excerpt });
    }
    let mut rule = Rule::deserialize(toml::Deserializer::from(document)).map_err(|mut error| {
        error.set_input(Some(text));
        error
    })?;
    let name = |part: Option<&std::ffi::OsStr>| part.unwrap_or_default().to_string_lossy().into_owned();
    if rule.id.is_empty() {
        rule.id = name(path.file_stem());
    }
    if rule.area.is_empty() {
        rule.area = name(path.parent().and_then(Path::file_name));
    }
    insert_conditions(&mut rule);
    Ok(rule)
}

/// Gives the checks and alternatives that name a condition its command and outcomes. The lint reports any that have others.
fn insert_conditions(rule: &mut Rule) {
    for verify in rule.verify.iter_mut().filter(|verify| verify.run.is_empty() && verify.confirms.is_empty()) {
        let Some(check) = verify.condition.as_deref().and_then(ManualCheck::of_condition) else { continue };
        (verify.run, verify.confirms, verify.refutes) = (check.run, check.confirms, check.refutes);
        verify.reads = check.reads;
    }
    for alternative in rule.alternatives.iter_mut().filter(|alternative| alternative.check.is_none()) {
        let Some(check) = alternative.condition.as_deref().and_then(ManualCheck::of_condition) else { continue };
        (alternative.check, alternative.confirms) = (Some(check.run), check.confirms);
    }
}

/// Builds the prefilter for one match. Fails unless the match has exactly one of `text`, `texts`, `regex` and `event`,
/// or if its literals are too short.
fn match_prefilter(entry: &Match, frequencies: &NgramFrequencies) -> Result<Prefilter, MatchError> {
    let mut texts = entry.literals().peekable();
    if !entry.texts.is_empty() && entry.text.is_some() {
        return Err(MatchError::BothTextAndTexts);
    }
    match (texts.peek().is_none(), &entry.line_regex(), &entry.event) {
        (false, None, None) => match texts.find(|text| text.len() < literal::MIN_LITERAL_BYTES) {
            Some(short) => Err(MatchError::TextTooShort { text: short.clone() }),
            None => Ok(Prefilter { exact: true, ..Prefilter::default() }),
        },
        (true, Some(regex), None) => Ok(literal::build_prefilter(regex, frequencies)?),
        (true, None, Some(_)) => Ok(Prefilter::default()),
        _ => Err(MatchError::NotExactlyOneKind),
    }
}
