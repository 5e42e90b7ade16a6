//! Redacts directories and archives. The result has one directory per node, with the files that an analysis reads.
//!
//! Certificates and keys are omitted. From process lists and the descriptions of containers and pods, only the parts
//! that the analysis uses are written.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::Result;
use galera_rca_input::{LogSource, MergeSource, NodeDir, discover_all, read_small_file};
use galera_rca_log::decode::first_timestamp_millis;
use galera_rca_node::activity::{contains_sessions, parse_maxscale_report};
use galera_rca_node::configuration::load::redact_secrets;
use galera_rca_node::container::{self, CONTAINER_FILE, Container, SavedContainer};
use galera_rca_node::layout::{FileKind, NODE_DIR_SUFFIX, snapshot_node_name};
use galera_rca_report::redact::Redactor;

use super::{RedactableLog, scan_log_lines, write_redacted_log};
use crate::options::ExportSplitArgs;
use crate::terminal;

/// A file that has been scanned for secrets and can be written in redacted form.
pub(crate) struct ScannedFile {
    /// The number of its node directory, starting at 1, and the node's name if it is known.
    node_dir: (usize, Option<String>),
    /// Its path relative to the node directory.
    relative_path: String,
    content: ScannedContent,
    /// The name of the server whose log this is, or `None` for other files.
    pub server: Option<String>,
}

enum ScannedContent {
    Log(RedactableLog),
    Text(String),
    /// A status snapshot that shows connections, transactions or locks.
    Snapshot(String),
    Container(Box<Container>),
}

impl ScannedFile {
    /// Returns whether the file shows connections, transactions or locks.
    pub(crate) fn is_snapshot(&self) -> bool {
        matches!(self.content, ScannedContent::Snapshot(_))
    }

    /// Writes the redacted file. With `is_terminal`, control characters in a log are escaped.
    pub(crate) fn write_redacted(self, redactor: &Redactor, is_terminal: bool, mut out: &mut dyn Write) -> Result<()> {
        match self.content {
            ScannedContent::Log(log) => write_redacted_log(log, u64::MAX, redactor, is_terminal, &mut out),
            ScannedContent::Snapshot(text) => Ok(out.write_all(redactor.redact_snapshot(&text).as_bytes())?),
            ScannedContent::Container(container) => {
                Ok(out.write_all(SavedContainer::new(redactor.redact_container(&container)).to_json().as_bytes())?)
            }
            ScannedContent::Text(text) => Ok(out.write_all(redactor.redact(&text).as_bytes())?),
        }
    }
}

/// Scans all relevant files in these directories and archives, and adds their secrets to `redactor`. Returns the files,
/// and messages about inputs that could not be read completely.
pub(crate) fn scan_collections(
    paths: &[PathBuf],
    split: &ExportSplitArgs,
    redactor: &mut Redactor,
) -> Result<(Vec<ScannedFile>, Vec<String>)> {
    let discovered = discover_all(paths, &[], &first_timestamp_millis, false);
    let fatal_problems = discovered.problems.iter().filter(|problem| problem.is_fatal());
    let (mut files, mut problems) = (Vec::new(), fatal_problems.map(ToString::to_string).collect::<Vec<_>>());
    for (number, node_dir) in (1..).zip(&discovered.node_dirs) {
        let new_file = |relative_path, content, server| ScannedFile {
            node_dir: (number, node_dir.name.clone()),
            relative_path,
            content,
            server,
        };
        for (path, log) in discovered.sources.iter().flat_map(|log| log.files.iter().map(move |path| (path, log))) {
            let Some((_, file_kind)) =
                node_dir.files.iter().find(|(candidate, candidate_kind)| candidate == path && candidate_kind.is_log())
            else {
                continue;
            };
            if node_dir.name.is_none() {
                redactor.add_path(&relative_output_path(node_dir, path));
            }
            let (scanned, problem) = scan_log_lines(path, split, redactor, files.len())?;
            let server = (*file_kind == FileKind::ServerLog || log.is_optional).then(|| log.short_name.clone());
            files.push(new_file(relative_output_path(node_dir, path), ScannedContent::Log(scanned), server));
            problems.extend(problem);
        }
        for (name, text, is_snapshot) in read_text_files(node_dir, &discovered.sources)? {
            if !parse_maxscale_report(&text).is_empty() {
                terminal::print_message(&format!("skipping {name}: MaxScale reports cannot be redacted"));
                continue;
            }
            if is_snapshot {
                redactor.learn_from_snapshot(&text);
                if node_dir.name.is_none() {
                    redactor.add_host(&snapshot_node_name(&name));
                }
                files.push(new_file(name, ScannedContent::Snapshot(text), None));
                continue;
            }
            redactor.learn_from_file(text.as_bytes());
            redactor.learn_from_text(&text);
            redactor.end_log();
            files.push(new_file(name, ScannedContent::Text(text), None));
        }
        if let Some(container) = read_container(node_dir)? {
            redactor.learn_from_container(&container);
            files.push(new_file(CONTAINER_FILE.to_owned(), ScannedContent::Container(Box::new(container)), None));
        }
    }
    discovered.node_dirs.iter().flat_map(|node_dir| &node_dir.name).for_each(|name| redactor.add_host(name));
    Ok((files, problems))
}

/// Reads a node's files other than logs, and turns its pod events into a journal-style log. Returns the relative path
/// and text of each, and whether it shows connections.
fn read_text_files(node_dir: &NodeDir, logs: &[LogSource]) -> Result<Vec<(String, String, bool)>> {
    let mut files = Vec::new();
    for (path, file_kind) in &node_dir.files {
        if matches!(
            file_kind,
            FileKind::OptionFile
                | FileKind::StateFile
                | FileKind::Status
                | FileKind::Sessions
                | FileKind::NotCollected
                | FileKind::Unit
                | FileKind::HostInfo
        ) {
            let text = String::from_utf8_lossy(&read_small_file(path)?).into_owned();
            let text = if *file_kind == FileKind::OptionFile { redact_secrets(&text) } else { text };
            // Discovery classified the file by its beginning only, so check the whole text.
            let is_snapshot =
                *file_kind == FileKind::Sessions || (*file_kind == FileKind::Status && contains_sessions(&text));
            files.push((relative_output_path(node_dir, path), text, is_snapshot));
        }
    }
    let sources =
        logs.iter().filter(|log| log.files.first() == node_dir.log.as_ref()).flat_map(|log| &log.merge_sources);
    let pod_events =
        sources.flat_map(|source| if let MergeSource::PodEvents(events) = source { &events[..] } else { &[] });
    let lines: BTreeSet<String> =
        pod_events.map(|event| format!("{} {} {}\n", event.time.format("%FT%T+0000"), event.pod, event.text)).collect();
    if !lines.is_empty() {
        files.push(("journal-of-pod.log".to_owned(), lines.into_iter().collect(), false));
    }
    Ok(files)
}

/// Reads the description that `collect` has saved of a node's container or pod, if there is one.
pub(crate) fn read_container(node_dir: &NodeDir) -> Result<Option<Container>> {
    let directory = node_dir.root.file_name().unwrap_or_default().to_string_lossy();
    let Some(name) = directory.strip_suffix(NODE_DIR_SUFFIX) else { return Ok(None) };
    let mut texts = Vec::new();
    for (path, _) in node_dir.files.iter().filter(|(_, file_kind)| *file_kind == FileKind::Pods) {
        texts.push(("", String::from_utf8_lossy(&read_small_file(path)?).into_owned()));
    }
    Ok(container::describe(name, &texts))
}

/// Returns `path` relative to the node directory. A compression suffix is removed, because the output is never
/// compressed.
fn relative_output_path(node_dir: &NodeDir, path: &Path) -> String {
    let name = path.strip_prefix(&node_dir.root).unwrap_or(path).to_string_lossy();
    [".gz", ".zst", ".xz"].iter().fold(&*name, |name, suffix| name.strip_suffix(suffix).unwrap_or(name)).to_owned()
}

/// Assigns each file a unique output path that contains no secret.
pub(crate) fn assign_output_paths(files: Vec<ScannedFile>, redactor: &Redactor) -> Vec<(String, ScannedFile)> {
    let node_dirs: BTreeSet<(usize, Option<String>)> = files.iter().map(|file| file.node_dir.clone()).collect();
    let mut used = BTreeSet::new();
    let assign_path = |file: ScannedFile| {
        let (number, name) = &file.node_dir;
        let is_name_unique = node_dirs.iter().filter(|(_, other)| other == name).count() == 1;
        let directory = match name.as_ref().map(|name| (redactor.redact(name), name)) {
            Some((pseudonym, name)) if is_name_unique && pseudonym != *name => format!("{pseudonym}{NODE_DIR_SUFFIX}"),
            Some(_) => format!("server-{number}{NODE_DIR_SUFFIX}"),
            None => format!("files-{number}"),
        };
        // With a leading `/`, the path gets the same pseudonym as in the option file that refers to it.
        let mut path = directory + &redactor.redact(&format!("/{}", file.relative_path));
        while !used.insert(path.clone()) {
            path.push_str(".log");
        }
        (path, file)
    };
    files.into_iter().map(assign_path).collect()
}
