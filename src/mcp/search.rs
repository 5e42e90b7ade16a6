//! The `search` tool, which returns a bounded number of the input's lines.
//!
//! It searches the files as a support bundle would contain them. Matching the redacted text keeps an assistant from
//! finding out a secret by testing guesses, and files that are never shared, such as keys, are never searched.

use std::io::{self, Write};

use anyhow::{Context, Result};
use galera_rca_bundle::redact::Redactor;
use galera_rca_document::printable::{printable, truncate_chars};
use regex::bytes::{Regex, RegexBuilder};
use serde_json::{Value, json};

use crate::progress::Progress;
use crate::redaction::collection::{NodeFiles, assign_output_paths};

/// The most lines that one search returns, including those of the context.
const MAX_LINES: usize = 100;

/// The most lines that follow each match.
const MAX_CONTEXT_LINES: usize = 5;

/// A longer line is cut in the result.
const MAX_LINE_CHARS: usize = 300;

/// The rest of a longer line is not searched.
const MAX_SEARCHED_BYTES: usize = 16 << 10;

/// Limits the memory of a compiled pattern.
const MAX_PATTERN_BYTES: usize = 1 << 20;

/// A search in progress, which receives the text of one file after another.
pub(super) struct Search {
    pattern: Regex,
    context_lines: usize,
    file: String,
    /// The number of the line in `pending`, which is not complete yet.
    line_number: u64,
    pending: Vec<u8>,
    /// The number of further lines that belong to the context of the last match.
    remaining_context: usize,
    lines: Vec<Value>,
    match_count: u64,
    omitted_count: u64,
}

impl Search {
    /// Prepares a search for `pattern`.
    ///
    /// # Errors
    /// The pattern is not a regular expression, or is too large.
    pub(super) fn new(pattern: &str, context_lines: usize) -> Result<Self> {
        let mut builder = RegexBuilder::new(pattern);
        let pattern = builder.unicode(false).case_insensitive(true).size_limit(MAX_PATTERN_BYTES).build();
        let pattern = pattern.context("'pattern' is not a valid regular expression")?;
        let (file, line_number, pending, remaining_context, lines, match_count, omitted_count) = Default::default();
        let context_lines = context_lines.min(MAX_CONTEXT_LINES);
        Ok(Self {
            pattern,
            context_lines,
            file,
            line_number,
            pending,
            remaining_context,
            lines,
            match_count,
            omitted_count,
        })
    }

    /// Searches the files whose name contains `name_part`, and returns the result. With a `redactor`, the files must have
    /// been scanned. A file that cannot be read is reported, and does not end the search.
    pub(super) fn run(mut self, node_files: NodeFiles, name_part: &str, redactor: Option<&Redactor>) -> Value {
        let (mut searched, mut problems) = (Vec::new(), node_files.problems);
        let mut removed_records = 0_u64;
        for (name, file) in assign_output_paths(node_files.files, redactor) {
            if !name.contains(name_part) {
                continue;
            }
            (self.file, self.line_number, self.remaining_context) = (name.clone(), 0, 0);
            let result = file.write_shared(redactor, Progress::new("searching"), &mut self);
            removed_records += result.as_ref().unwrap_or(&0);
            if !self.pending.is_empty() {
                self.end_line();
            }
            problems.extend(result.err().map(|error| format!("{name}: {error:#}")));
            searched.push(name);
        }
        json!({
            "match_count": self.match_count,
            "matches": self.lines,
            "matches_not_returned": self.omitted_count,
            "searched": searched,
            "records_of_other_programs_not_searched": removed_records,
            "missing": problems,
        })
    }

    fn end_line(&mut self) {
        self.line_number += 1;
        let is_match = self.pattern.is_match(&self.pending);
        let is_wanted = is_match || self.remaining_context > 0;
        self.remaining_context = if is_match { self.context_lines } else { self.remaining_context.saturating_sub(1) };
        self.match_count += u64::from(is_match);
        if is_wanted && self.lines.len() < MAX_LINES {
            let text = truncate_chars(&printable(self.pending.trim_ascii()), MAX_LINE_CHARS);
            self.lines.push(json!({ "input": self.file, "line": self.line_number, "text": text }));
        } else {
            self.omitted_count += u64::from(is_match);
        }
        self.pending.clear();
    }
}

impl Write for Search {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            let text = piece.strip_suffix(b"\n");
            let room = MAX_SEARCHED_BYTES.saturating_sub(self.pending.len());
            self.pending.extend(text.unwrap_or(piece).iter().take(room));
            if text.is_some() {
                self.end_line();
            }
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
