//! Locates names, SQL statements and passwords in the server's log lines. All redaction uses this module; values in the
//! log format around those lines are located by `format::spans`.
//!
//! There are four detectors: known message formats (`patterns`), values after keys such as `password` (`secrets`), SQL
//! syntax (`statement`), and values that are recognizable by themselves, such as IP addresses (`heuristics`). Each
//! takes a line and returns byte ranges.

pub mod allowlist;
pub mod heuristics;
mod patterns;
mod pseudonym;
mod secrets;
pub mod shape;
mod span;
pub mod statement;
mod variables;

pub use pseudonym::AddressClass;
pub use secrets::{SecretKind, first_secret_keyword, secret_kind};
pub use span::{NameKind, SensitiveSpan, SpanKind, name_kind_for_field};

/// Returns whether a line contains a password, or an SQL statement that could contain one.
///
/// Cheap checks reject almost all lines first, so checking a few lines rarely builds the matchers that
/// [`find_sensitive_spans`] needs.
pub fn may_contain_password(line: &str) -> bool {
    let lower = line.to_ascii_lowercase();
    let is_candidate = !secrets::find_spans(line.as_bytes()).is_empty()
        || patterns::may_contain_secret(line, &lower)
        || statement::has_verb(&lower) && statement::find_statement(line.as_bytes()).is_some();
    is_candidate
        && find_sensitive_spans(line.as_bytes())
            .iter()
            .any(|span| matches!(span.kind, SpanKind::Password | SpanKind::Sql))
}

/// Returns the byte offset of the first password in `text`, if it contains one.
pub fn first_password(text: &str) -> Option<usize> {
    let bytes = text.as_bytes();
    let mut spans = secrets::find_spans(bytes);
    if patterns::may_contain_secret(text, &text.to_ascii_lowercase()) {
        spans.extend(patterns::find_spans(bytes).0);
    }
    // `(using password: YES)` contains no password.
    let is_password = |span: &&SensitiveSpan| {
        span.kind == SpanKind::Password
            && !allowlist::is_allowlisted(&String::from_utf8_lossy(&bytes[span.start..span.end]))
    };
    spans.iter().filter(is_password).map(|span| text.floor_char_boundary(span.start)).min()
}

/// Returns the names, values, statements and passwords in a line. The spans are unordered and may overlap. The
/// `heuristics` detector is not included; callers run it separately.
pub fn find_sensitive_spans(line: &[u8]) -> Vec<SensitiveSpan> {
    let (mut spans, generic_spans) = patterns::find_spans(line);
    // Another pattern may have matched a generic name too, such as each backquoted part of mysql.slow_log.
    spans.retain(|span| !generic_spans.iter().any(|generic| generic.contains(*span)));
    spans.extend(secrets::find_spans(line));
    spans.extend(variables::parts(line));
    if let Some(sql) = statement::find_statement(line) {
        // Prefer a span from a known message format, which identifies the end of the statement more precisely.
        let covers_statement =
            |span: &SensitiveSpan| span.kind == SpanKind::Sql && span.start <= sql.start && sql.start < span.end;
        if !spans.iter().any(covers_statement) {
            spans.push(sql);
        }
    }
    for span in spans.iter_mut().filter(|span| span.kind == SpanKind::Sql) {
        span.end = statement::true_end(line, *span);
    }
    spans
}
