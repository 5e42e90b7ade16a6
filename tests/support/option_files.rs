//! Option files in memory, and the cases in `tests/check/agreement` with what real servers do with them.
//! `scripts/servers/option_file_cases.py` describes their format and records them.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use galera_rca_diagnosis::check::node_files::{CheckOptions, NodeFiles, NodeOptionFiles, UnknownHost};
use galera_rca_diagnosis::inputs::AnalysisOptions;
use galera_rca_diagnosis::pipeline::analyze_node_files;
use galera_rca_document::Document;
use galera_rca_node::configuration::load;
use galera_rca_node::configuration::load::{FileAccessError, OptionFileSource};

use super::repo_root;

/// The series and Debian suite of each server whose results are recorded, in the order of the letters of a case.
pub(crate) const RECORDED_SERVERS: [(&str, &str); 2] = [("10.11", "bookworm"), ("11.8", "trixie")];

/// Starts another file in the text of a case.
const FILE_SEPARATOR: &str = "#file ";

/// An option file, and what the servers did with it.
pub(crate) struct RecordedCase {
    /// The line of the fixture, which identifies the case in a failure message.
    pub line: String,
    pub text: String,
    /// For each of [`RECORDED_SERVERS`]: `C` (cluster), `S` (standalone) or `R` (refused).
    pub results: Vec<char>,
}

/// Returns the hand-written and the generated cases.
pub(crate) fn recorded_cases() -> Vec<RecordedCase> {
    let mut cases = Vec::new();
    for name in ["written.tsv", "generated.tsv"] {
        let fixture = fs::read_to_string(repo_root().join("tests/check/agreement").join(name)).expect("a fixture");
        for line in fixture.lines() {
            let fields: Vec<&str> = line.split('\t').collect();
            let results = fields[0].chars().collect();
            cases.push(RecordedCase { line: line.to_owned(), text: edited_base(&fields[1..]), results });
        }
    }
    cases
}

/// Returns the option file of a healthy node after `edits`. `+TEXT` appends a line, `^TEXT` inserts a first line, and
/// `-TEXT` removes the lines that start with TEXT.
pub(crate) fn edited_base(edits: &[&str]) -> String {
    let mut lines: Vec<&str> = include_str!("../check/agreement/base.cnf").lines().collect();
    for edit in edits {
        match edit.split_at(1) {
            ("-", start) => lines.retain(|line| !line.starts_with(start)),
            ("^", line) => lines.insert(0, line),
            (_, line) => lines.push(line),
        }
    }
    lines.join("\n") + "\n"
}

/// Checks the text of a case as `check --server-version SERIES` does, but without starting a process.
pub(crate) fn check_text(text: &str, series: Option<&str>) -> Document {
    let mut parts = text.split(FILE_SEPARATOR);
    let mut files = vec![("/etc/mysql/my.cnf", parts.next().unwrap_or_default().as_bytes())];
    files.extend(parts.filter_map(|part| part.split_once('\n')).map(|(path, text)| (path, text.as_bytes())));
    let configuration = load(&in_memory_files(&files), &[Path::new(files[0].0)]);
    let server_series = series.map(|series| series.parse().expect("a series"));
    let node_files = NodeFiles {
        configurations: vec![NodeOptionFiles { node: None, configuration, is_local: false, host: Default::default() }],
        options: CheckOptions { forecasts_startup: true, server_series, ..CheckOptions::default() },
        ..NodeFiles::default()
    };
    analyze_node_files(&node_files, &UnknownHost, &AnalysisOptions::default())
}

/// Returns `text` with the patch in `document` applied. Returns `None` if there is no patch or the case has several
/// files.
pub(crate) fn patched_text(text: &str, document: &Document) -> Option<String> {
    let patch = document.corrections.first().filter(|_| !text.contains(FILE_SEPARATOR))?;
    Some(apply_diff(text, &patch.diff.join("\n")))
}

/// Applies a unified diff of one file to `text`. Panics if a line that the diff removes or keeps is not at its position.
pub(crate) fn apply_diff(text: &str, diff: &str) -> String {
    let old_lines: Vec<&str> = text.lines().collect();
    let mut new_lines = Vec::new();
    let mut position = 0;
    for line in diff.lines().skip_while(|line| !line.starts_with("@@ ")) {
        if let Some(header) = line.strip_prefix("@@ -") {
            let range = header.split(' ').next().expect("a range");
            let (start, count) = range.split_once(',').unwrap_or((range, "1"));
            // An empty range names the line before the insertion.
            let start = start.parse::<usize>().expect("a line number") - usize::from(count != "0");
            new_lines.extend(&old_lines[position..start]);
            position = start;
        } else if let Some(added) = line.strip_prefix('+') {
            new_lines.push(added);
        } else if let Some(old) = line.strip_prefix(['-', ' ']) {
            assert_eq!(old, old_lines[position], "{diff}");
            new_lines.extend(line.strip_prefix(' '));
            position += 1;
        }
    }
    new_lines.extend(&old_lines[position..]);
    new_lines.join("\n") + "\n"
}

/// A file system in memory, as a map from path to contents.
pub(crate) struct InMemoryFiles(BTreeMap<PathBuf, Vec<u8>>);

impl OptionFileSource for InMemoryFiles {
    fn read(&self, path: &Path) -> Result<Vec<u8>, FileAccessError> {
        self.0.get(path).cloned().ok_or(FileAccessError::Missing)
    }

    fn list(&self, directory: &Path) -> Result<Vec<PathBuf>, FileAccessError> {
        let files: Vec<PathBuf> = self.0.keys().filter(|path| path.parent() == Some(directory)).cloned().collect();
        if files.is_empty() { Err(FileAccessError::Missing) } else { Ok(files) }
    }
}

pub(crate) fn in_memory_files(files: &[(&str, &[u8])]) -> InMemoryFiles {
    InMemoryFiles(files.iter().map(|(path, text)| (PathBuf::from(path), text.to_vec())).collect())
}
