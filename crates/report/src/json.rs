//! Writes reports as JSON (one object) or NDJSON (one object per line, each with a `type` field). Invisible characters
//! in strings are escaped.

use std::io::{self, Write};

use galera_rca_document::Document;
use galera_rca_document::printable::printable;
use serde::Serialize;
use serde_json::json;

/// Writes `document` as indented JSON, followed by a newline.
///
/// # Errors
/// Returns an error if serializing or writing fails.
pub fn write(out: &mut dyn Write, document: &impl Serialize) -> io::Result<()> {
    serde_json::to_writer_pretty(EscapingWriter(out), document)?;
    out.write_all(b"\n")
}

/// Writes each item as one line of JSON.
///
/// # Errors
/// Returns an error if serializing or writing fails.
pub fn write_json_lines<T: Serialize>(out: &mut dyn Write, items: &[T]) -> io::Result<()> {
    items.iter().try_for_each(|item| {
        serde_json::to_writer(EscapingWriter(out), item)?;
        out.write_all(b"\n")
    })
}

/// Serializes `value` as one line of JSON without a newline.
///
/// # Errors
/// Returns an error if `value` cannot be serialized.
pub fn to_json_line(value: &impl Serialize) -> serde_json::Result<String> {
    let mut text = Vec::new();
    serde_json::to_writer(EscapingWriter(&mut text), value)?;
    Ok(String::from_utf8_lossy_owned(text))
}

/// Writes the document as NDJSON. The record types are, in order, `summary`, `input`, `diagnosis`, `bootstrap`,
/// `unexplained`, `missing_evidence` and `benign`.
///
/// # Errors
/// Returns an error if serializing or writing fails.
pub fn write_ndjson(out: &mut dyn Write, document: &Document) -> io::Result<()> {
    let summary = json!({
        "schema": document.schema,
        "tool": document.tool,
        "cluster": document.cluster,
        "verdict": document.verdict,
        "headline": document.headline,
        "recovered": document.recovered,
        "now": document.now,
        "serves": document.serves,
        "cluster_outage": document.cluster_outage,
    });
    write_record(out, "summary", &summary)?;

    for input in &document.inputs {
        write_record(out, "input", input)?;
    }
    for diagnosis in &document.diagnoses {
        write_record(out, "diagnosis", diagnosis)?;
    }
    if let Some(bootstrap) = &document.bootstrap {
        write_record(out, "bootstrap", bootstrap)?;
    }

    for message in &document.unexplained {
        write_record(out, "unexplained", message)?;
    }
    for evidence in &document.missing_evidence {
        write_record(out, "missing_evidence", evidence)?;
    }
    for message in &document.benign {
        write_record(out, "benign", message)?;
    }
    Ok(())
}

/// One NDJSON line: the fields of `value` and a `type` field.
#[derive(Serialize)]
struct NdjsonRecord<'a, T> {
    r#type: &'static str,
    #[serde(flatten)]
    value: &'a T,
}

fn write_record<T: Serialize>(out: &mut dyn Write, r#type: &'static str, value: &T) -> io::Result<()> {
    serde_json::to_writer(EscapingWriter(out), &NdjsonRecord { r#type, value })?;
    out.write_all(b"\n")
}

/// A writer that escapes invisible characters in the same way as the other report formats. `serde_json` itself only
/// escapes ASCII control characters.
struct EscapingWriter<'a>(&'a mut dyn Write);

impl Write for EscapingWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if bytes.iter().all(|byte| *byte < 0x7f) {
            return self.0.write(bytes);
        }
        // `serde_json` writes each run of unescaped string content in one call, so non-ASCII text is never split or
        // mixed with JSON syntax.
        self.0.write_all(printable(bytes).replace('\\', r"\\").as_bytes())?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_hidden_characters_are_escaped() {
        let mut out = Vec::new();
        write_json_lines(&mut out, &["größer\n\u{202e}a\u{e0061}\\", "\x7f"]).expect("writing to a Vec succeeds");
        assert_eq!(String::from_utf8_lossy(&out), "\"größer\\n\\\\u{202e}a\\\\u{e0061}\\\\\"\n\"\\\\x7f\"\n");
    }
}
