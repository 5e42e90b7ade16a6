//! Locates names, SQL statements and passwords in the server's log lines. All redaction uses this module; values in the
//! log format around those lines are located by `format::spans`.
//!
//! There are five detectors: known message formats (`patterns`), values after keys such as `password` (`secrets`), SQL
//! syntax (`statement`), the texts of SQL errors (`sql_error`), and values that are recognizable by themselves, such as IP
//! addresses (`heuristics`). Each takes a line and returns byte ranges. For all of them, `secret_end` decides where a
//! password ends. Redaction also replaces all other text that is not known to be the server's wording.

pub mod allowlist;
mod credentials;
pub mod heuristics;
mod mask;
mod mask_hints;
mod patterns;
mod pseudonym;
mod secret_end;
mod secrets;
pub mod shape;
mod span;
mod sql_error;
pub mod statement;
mod variables;

pub use mask::{MASK, PasswordMask};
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
    password_spans(text.as_bytes()).iter().map(|span| text.floor_char_boundary(span.start)).min()
}

/// Returns the passwords in a line. The spans are unordered and may overlap.
fn password_spans(line: &[u8]) -> Vec<SensitiveSpan> {
    let (mut spans, text) = (secrets::find_spans(line), String::from_utf8_lossy(line));
    if patterns::may_contain_secret(&text, &text.to_ascii_lowercase()) {
        spans.extend(patterns::find_spans(line).0);
    }

    // `(using password: YES)` contains no password.
    spans.retain(|span| {
        span.kind == SpanKind::Password
            && !allowlist::is_placeholder(&String::from_utf8_lossy(&line[span.start..span.end]))
    });
    spans
}

/// Returns the names, values, statements and passwords in a line. The spans are unordered and may overlap. The
/// `heuristics` detector is not included; callers run it separately.
pub fn find_sensitive_spans(line: &[u8]) -> Vec<SensitiveSpan> {
    let (mut spans, generic_spans) = patterns::find_spans(line);
    // Another pattern may have matched a generic name too, such as each backquoted part of mysql.slow_log.
    spans.retain(|span| !generic_spans.iter().any(|generic| generic.contains(*span)));
    for span in secrets::find_spans(line) {
        spans.push(span);
        spans.extend(first_word_of_unquoted(line, span));
    }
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
    spans.extend(sql_error::find_spans(line, &[&spans[..], &generic_spans].concat()));
    spans
}

/// Returns the first word of a password without quotes. That may be all of it, and must then be found in other lines too.
fn first_word_of_unquoted(line: &[u8], span: SensitiveSpan) -> Option<SensitiveSpan> {
    let is_quoted = line.get(span.end).is_some_and(|byte| b"'\"`\\".contains(byte));
    let word = line[span.start..span.end].split(u8::is_ascii_whitespace).next()?;
    let end = span.start + word.len() - word.iter().rev().take_while(|byte| b"),.".contains(byte)).count();
    (span.kind == SpanKind::Password && !is_quoted && span.start < end && end < span.end)
        .then_some(SensitiveSpan { end, ..span })
}
