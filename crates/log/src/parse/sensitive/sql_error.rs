//! Finds the texts of SQL errors in the messages that quote them.
//!
//! `SIGNAL` lets an application choose the whole text, so only a text that begins like one of the server's errors is
//! kept. What such an error quotes is a value, unless it is a name or its label shows it to be harmless.

use std::collections::HashSet;
use std::ops::Range;
use std::sync::LazyLock;

use memchr::memmem;
use regex::bytes::Regex;

use super::span::{SensitiveSpan, SpanKind};

/// The first two or three words of the server's errors, from `scripts/tables/wording.py`. `*` stands for any word.
static OPENINGS: LazyLock<HashSet<&str>> = LazyLock::new(|| include_str!("sql_errors.txt").lines().collect());

/// The words after which an error quotes a part of the server or of its configuration.
const HARMLESS_LABELS: [&str; 13] = [
    "collation",
    "set",
    "engine",
    "variable",
    "plugin",
    "library",
    "function",
    "type",
    "option",
    "file",
    "dir",
    "handler",
    "than",
];

/// Matches what precedes the text of an error. The name of the group says what ends the text.
static INTRODUCTION: LazyLock<Regex> = LazyLock::new(|| {
    let alternatives = [
        r"(?<quote>(?:(?:Slave|Replica) SQL[^:]*: (?:Worker [^;]*; )?Error|Ignoring error) ')",
        r"(?<line>Event Scheduler: \[[^\]]*\]\.?\[[^\]]*\] )",
        r"(?<code>event on table [^;]+; +|initiates vote on \S+: +|Error_code: \S+; +)",
    ];
    Regex::new(&format!("(?-u){}", alternatives.join("|"))).expect("the alternatives are valid regexes")
});

/// Returns the values in the SQL errors of a line. `known` are the spans that the other detectors have found.
pub(super) fn find_spans(line: &[u8], known: &[SensitiveSpan]) -> Vec<SensitiveSpan> {
    let values = find_errors(line).into_iter().flat_map(|error| values_in_error(line, error, known));
    let values = values.filter(|range| !range.is_empty());
    values.map(|Range { start, end }| SensitiveSpan { start, end, kind: SpanKind::Value }).collect()
}

/// Returns whether a line ends within a value of an error, or within a text that is not the server's. Either can have
/// line breaks, also at its start.
pub(super) fn is_unfinished(line: &[u8]) -> bool {
    let Some(error) = find_errors(line).pop() else { return false };
    values_in_error(line, error, &[]).iter().any(|value| value.end >= line.trim_ascii_end().len())
}

fn find_errors(line: &[u8]) -> Vec<Range<usize>> {
    let mut errors = Vec::new();
    let may_have_error = ["rror '", "Scheduler: [", "on table ", "vote on "]
        .iter()
        .any(|marker| memmem::find(line, marker.as_bytes()).is_some());
    let mut position = 0;
    while may_have_error && let Some(introduction) = INTRODUCTION.captures_at(line, position) {
        let start = introduction.get_match().end();
        let rest = line[start..].trim_ascii_end();
        let length = match (introduction.name("quote"), introduction.name("code")) {
            (Some(_), _) => memmem::find(rest, b"' on query").or_else(|| memmem::rfind(rest, b"' on ")),
            (_, Some(_)) if is_only_code(rest) => Some(0),
            (_, Some(_)) => memmem::find(rest, b", Error_code: "),
            _ => None,
        };
        position = start + length.unwrap_or(rest.len());
        errors.push(start..position);
    }
    errors
}

/// Returns whether `text` begins like `Error_code: 1050;`, as the vote on a failed statement does in newer releases.
fn is_only_code(text: &[u8]) -> bool {
    let after_code = |rest: &[u8]| rest.iter().copied().find(|byte| !byte.is_ascii_digit());
    text.strip_prefix(b"Error_code: ").and_then(after_code) == Some(b';')
}

fn values_in_error(line: &[u8], error: Range<usize>, known: &[SensitiveSpan]) -> Vec<Range<usize>> {
    let mut quotations = quoted_ranges(line, error.clone());
    if !has_known_opening(line, error.clone(), &quotations) {
        return vec![error];
    }
    quotations.retain(|range| {
        let is_known = known.iter().any(|span| span.start < range.end && range.start < span.end);
        let is_path = line[range.clone()].starts_with(b"/") || line[range.clone()].starts_with(b"./");
        let before = line[error.start..range.start - 1].trim_ascii_end().trim_suffix(b":");
        let label = before.rsplit(|byte| *byte == b' ').next().unwrap_or_default();
        let is_harmless = HARMLESS_LABELS.iter().any(|harmless| label.eq_ignore_ascii_case(harmless.as_bytes()));
        !is_known && !is_path && !is_harmless
    });
    quotations
}

/// Returns the contents of the single quotes and backquotes within `error`. An apostrophe neither opens nor closes one.
fn quoted_ranges(line: &[u8], error: Range<usize>) -> Vec<Range<usize>> {
    let is_letter = |offset: usize| error.contains(&offset) && line[offset].is_ascii_alphanumeric();
    let (mut ranges, mut opening) = (Vec::new(), None);
    for offset in error.clone().filter(|offset| matches!(line[*offset], b'\'' | b'`')) {
        match opening {
            None if !is_letter(offset.wrapping_sub(1)) => opening = Some(offset),
            Some(start) if line[start] == line[offset] && !is_letter(offset + 1) => {
                ranges.push(start + 1..offset);
                opening = None;
            }
            _ => {}
        }
    }
    ranges.extend(opening.map(|start| start + 1..error.end));
    ranges
}

fn has_known_opening(line: &[u8], error: Range<usize>, quotations: &[Range<usize>]) -> bool {
    let starts = std::iter::once(error.start).chain(quotations.iter().map(|range| range.end));
    let ends = quotations.iter().map(|range| range.start).chain([error.end]);
    let words = starts.zip(ends).flat_map(|(start, end)| line[start..end].split(|byte| !byte.is_ascii_alphabetic()));

    let mut words = words.filter(|word| !word.is_empty());
    let [first, second, third] =
        std::array::from_fn(|_| String::from_utf8_lossy(words.next().unwrap_or_default()).to_ascii_lowercase());

    let openings = [
        format!("{first} {second}"),
        format!("{first} {second} {third}"),
        format!("{first} {second} *"),
        format!("{first} * {third}"),
    ];
    openings.iter().any(|opening| OPENINGS.contains(opening.as_str()))
}
