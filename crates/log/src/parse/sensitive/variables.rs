//! Finds the user, schema, table, host, node and cluster names in the values of server variables.
//!
//! Variables appear in option files (`name = value`), in the output of `SHOW VARIABLES` and `SHOW SLAVE STATUS`, and on
//! command lines. Passwords are found by the `secrets` module.

use std::ops::Range;
use std::sync::LazyLock;

use memchr::memmem::Finder;

use super::allowlist::is_system_schema;
use super::secrets::is_key_byte;
use super::span::{NameKind, SensitiveSpan, SpanKind};

/// Returns the names in the `value` of the variable `name`, as byte ranges of `value`. Most variables contain none.
fn names_in_value(name: &str, value: &[u8]) -> Vec<SensitiveSpan> {
    let Some(kind) = kind_of_variable(&name.to_ascii_lowercase().replace('-', "_")) else { return Vec::new() };
    // Status counters such as `Com_create_user` have similar names.
    if value.iter().all(u8::is_ascii_digit) {
        return Vec::new();
    }
    let mut start = if value.starts_with(b"gcomm://") { "gcomm://".len() } else { 0 };
    let list = value[start..].split(|byte| *byte == b'?').next().unwrap_or_default();
    let mut spans = Vec::new();
    let mut add = |range: Range<usize>, kind| {
        // `%` is the wildcard of replication filters, and `->` separates the schemas of `replicate_rewrite_db`.
        let Range { start, end } = trim(value, range, b" \t\r'\"`%-");
        if start < end {
            spans.push(SensitiveSpan { start, end, kind: SpanKind::Named(kind) });
        }
    };
    for item in list.split(|byte| matches!(byte, b',' | b'>')) {
        let end = start + item.len();
        match memchr::memchr(b'.', item).filter(|_| kind == NameKind::Table) {
            Some(dot) if is_system_schema(item[..dot].trim_ascii()) => {}
            Some(dot) => {
                add(start..start + dot, NameKind::Schema);
                add(start + dot + 1..end, NameKind::Table);
            }
            None => add(start..end, kind),
        }
        start = end + 1;
    }
    spans
}

fn kind_of_variable(name: &str) -> Option<NameKind> {
    match name {
        "wsrep_node_name" | "wsrep_sst_donor" => return Some(NameKind::Node),
        "character_set_database" | "collation_database" => return None,
        "wsrep_cluster_name" => return Some(NameKind::Cluster),
        "ignore_db_dir" | "ignore_db_dirs" | "databases_exclude" => return Some(NameKind::Schema),
        _ => {}
    }
    match name.rsplit('_').next()? {
        "user" | "users" | "username" => Some(NameKind::User),
        "db" | "database" | "databases" => Some(NameKind::Schema),
        "table" if name.contains("replicate_") => Some(NameKind::Table),
        "address" | "addresses" | "host" | "hostname" => Some(NameKind::Host),
        _ => None,
    }
}

/// Returns the names in a line that sets or shows a variable, and in the replication filters of a command line.
pub(super) fn parts(line: &[u8]) -> Vec<SensitiveSpan> {
    static DOUBLE_DASH: LazyLock<Finder<'_>> = LazyLock::new(|| Finder::new("--"));
    let mut variables = Vec::from_iter(table_row(line).or_else(|| assignment(line)));
    let mut checked = 0;
    for start in DOUBLE_DASH.find_iter(line) {
        let option = &line[start..];
        if start < checked || !(option.starts_with(b"--replicate") || option.starts_with(b"--binlog")) {
            continue;
        }
        checked = start + option.iter().take_while(|byte| !byte.is_ascii_whitespace()).count();
        if let Some(equals) = memchr::memchr(b'=', &line[start..checked]) {
            variables.push((start..start + equals, start + equals + 1..checked));
        }
    }
    let mut spans = Vec::new();
    for (name, value) in variables {
        for part in names_in_value(&String::from_utf8_lossy(&line[name]), &line[value.clone()]) {
            spans.push(SensitiveSpan { start: value.start + part.start, end: value.start + part.end, ..part });
        }
    }
    spans
}

/// Returns the ranges of name and value in a row of `SHOW VARIABLES`: `name<TAB>value` or `| name | value |`.
pub(super) fn table_row(line: &[u8]) -> Option<(Range<usize>, Range<usize>)> {
    let name = leading_name(line, b"| ");
    let separator = name.end + line[name.end..].iter().take_while(|byte| **byte == b' ').count();
    let padding: &[u8] = match line.get(separator)? {
        b'\t' => b" \r",
        b'|' => b" \r|",
        _ => return None,
    };
    let value = trim(line, separator + 1..line.len(), padding);
    // The header of another table, such as `user<TAB>host`, is not a variable.
    let is_variable = line[name.clone()].contains(&b'_') || &line[name.clone()] == b"hostname";
    let is_assignment = line[value.clone()].trim_ascii_start().starts_with(b"=");
    (is_variable && !is_assignment && !line[value.clone()].contains(&b'\t')).then_some((name, value))
}

/// Returns the ranges of name and value in `name = value`, even if it is commented out, and in the `Name: value` lines of
/// `SHOW SLAVE STATUS\G`.
fn assignment(line: &[u8]) -> Option<(Range<usize>, Range<usize>)> {
    let name = leading_name(line, b"#; \t");
    let separator = name.end + line[name.end..].iter().take_while(|byte| byte.is_ascii_whitespace()).count();
    let is_replica_status =
        [&b"Replicate_"[..], b"Master_", b"Binlog_"].iter().any(|prefix| line[name.clone()].starts_with(prefix));
    if !(*line.get(separator)? == b'=' || (line[separator] == b':' && is_replica_status)) {
        return None;
    }
    let length = line[separator + 1..].iter().take_while(|byte| !b"#;".contains(byte)).count();
    let value = trim(line, separator + 1..separator + 1 + length, b" \t\r'\"");
    // A line of `key=value` pairs is not a single assignment.
    let before_query = line[value.clone()].split(|byte| *byte == b'?').next()?;
    (!before_query.contains(&b'=')).then_some((name, value))
}

/// Returns the range of the name that follows `padding` at the start of a line. It may contain dots, as in
/// `connection.replicate_do_db`.
fn leading_name(line: &[u8], padding: &[u8]) -> Range<usize> {
    let start = line.iter().take_while(|byte| padding.contains(byte)).count();
    start..start + line[start..].iter().take_while(|byte| is_key_byte(byte) || **byte == b'.').count()
}

fn trim(text: &[u8], range: Range<usize>, padding: &[u8]) -> Range<usize> {
    let start = range.start + text[range.clone()].iter().take_while(|byte| padding.contains(byte)).count();
    start..range.end - text[start..range.end].iter().rev().take_while(|byte| padding.contains(byte)).count()
}
