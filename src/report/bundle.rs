//! Builds the support bundle: an index, a manifest, the report in each format, and one directory for each node.
//!
//! The node directories have the layout that `collect` and `redact` write, so the bundle is itself an input.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Seek, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow};
use galera_rca_bundle::contents::{missing_version_files, report_files};
use galera_rca_bundle::index::{self, Index};
use galera_rca_bundle::redact::Redactor;
use galera_rca_document::Document;
use galera_rca_document::printable::printable;
use galera_rca_input::{
    FoundFiles, NodeDir, checksum_reader, is_archive_entry, is_stream, open, with_whole_directories,
};
use galera_rca_log::decode::first_timestamp_millis;
use galera_rca_node::kind::{SNIFF_BYTES, is_snapshot};
use galera_rca_node::layout::{DIAGNOSIS_FILE, FileKind};
use galera_rca_report::ticket::Ticket;
use galera_rca_text::node_id::NodeId;
use serde_json::{Value, json};

use super::archive::{ArchiveFormat, Content, Entry};
use super::{ensure_is_new, ensure_no_leaks, visibility_of};
use crate::logs::{Analysis, AnalysisArgs, InputArgs};
use crate::output::{OutputFile, is_out_of_space};
use crate::progress::Progress;
use crate::redaction::collection::{NodeFile, NodeFiles, assign_output_paths};

/// Identifier and version of the manifest format.
const MANIFEST_SCHEMA: &str = "galera-rca/bundle/1";

/// Limits how much of the saved report is read from an untrusted bundle.
const MAX_DIAGNOSIS_BYTES: u64 = 32 << 20;

/// Returns a note if the input is a bundle whose saved report has another first cause than `document`, its own analysis.
pub(crate) fn note_on_saved_cause(options: &AnalysisArgs, document: &Document) -> Option<&'static str> {
    let [bundle] = &options.logs.inputs[..] else { return None };
    let path = Some(bundle.join(DIAGNOSIS_FILE)).filter(|path| is_archive_entry(path) || path.is_file())?;
    let saved: Value =
        serde_json::from_reader(BufReader::new(open(&path).ok()?.reader.take(MAX_DIAGNOSIS_BYTES))).ok()?;
    let saved = saved.get("redaction").and(saved["diagnoses"].get(0))?;
    let is_same = document.selected_incident.is_some()
        || document.diagnoses.first().is_some_and(|own| {
            saved["rule"] == *own.rule && words(saved["title"].as_str().unwrap_or_default()) == words(&own.title)
        });
    (!is_same).then_some(
        "NOTE      diagnosis.json in this bundle has another cause. Read report.md,\n          \
         which was written from the original files. The bundle lacks their\n          \
         statements, table definitions and real names.",
    )
}

/// Returns the words of a title in any order, because pseudonyms sort differently from the names in a list.
fn words(title: &str) -> BTreeSet<&str> {
    title.split([' ', ',']).collect()
}

/// Finds the files behind an analysis, grouped by node. A file that is in no node directory goes to the node that the
/// analysis has attributed it to. `foreign_paths` are the logs and node directories of other clusters.
pub(crate) fn find_node_files(inputs: &InputArgs, analysis: &Analysis, foreign_paths: &BTreeSet<PathBuf>) -> NodeFiles {
    let log_files = analysis.scanned.logs.iter().flat_map(|log| &log.files);
    let logs = BTreeSet::from_iter(log_files.map(|file| PathBuf::from(&file.path)));
    // A pipe has been consumed, and the journal of the local host is not a file.
    let is_gone = |path: &Path| is_stream(path) || !(path.exists() || is_archive_entry(path));
    let mut paths =
        if inputs.is_empty() { Vec::from_iter(logs.iter().cloned()) } else { with_whole_directories(&inputs.inputs) };
    let cannot_be_copied = |path: &PathBuf| is_stream(path) || (logs.contains(path) && is_gone(path));
    paths.retain(|path| !cannot_be_copied(path));
    let named = Vec::from_iter(inputs.nodes.iter().filter(|(_, path)| !is_stream(path)).cloned());
    let found = FoundFiles::search(&paths, &named, &first_timestamp_millis, false);
    let own_paths = node_paths(analysis);
    let is_foreign = |path: &&Path| {
        let owner = path.ancestors().find(|part| foreign_paths.contains(*part) || own_paths.contains(*part));
        owner.is_some_and(|owner| foreign_paths.contains(owner))
    };
    let mut excluded = analysis.scanned.identified.unused_files.clone();
    excluded.extend(found.paths().filter(is_foreign).map(Path::to_path_buf));
    let mut discovered = found.group(&excluded);
    // The logs of an earlier collection join those of the later one.
    for directory in discovered.node_dirs.iter_mut().filter(|own| own.files.iter().all(|(_, kind)| kind.is_log())) {
        if found.paths().any(|path| path.starts_with(&directory.root) && excluded.contains(path)) {
            directory.name = None;
        }
    }

    let (mut explicit, mut others) = (Vec::new(), Vec::new());
    for path in discovered.sources.iter().flat_map(|source| &source.files) {
        if discovered.node_dirs.iter().flat_map(|directory| &directory.files).any(|(known, _)| known == path) {
            continue;
        }
        let root = path.parent().unwrap_or(path).to_path_buf();
        let directory =
            |kind| NodeDir { root, name: None, has_assigned_name: false, log: None, files: vec![(path.clone(), kind)] };
        if logs.contains(path) {
            explicit.push(directory(FileKind::ServerLog));
        } else if starts_like_snapshot(path) {
            explicit.push(directory(FileKind::Status));
        } else {
            others.push(path.clone());
        }
    }
    if inputs.is_local() {
        explicit.extend(crate::local_log::kolla_files());
    }
    discovered.node_dirs.extend(explicit);
    discovered.node_dirs = group_by_node(discovered.node_dirs, &analysis.document);
    let mut node_files = NodeFiles::read(&discovered);
    for path in others {
        if !node_files.add_recovering_pods(&path) {
            node_files.withheld.push((path, "it is neither a server log nor a status snapshot"));
        }
    }
    for path in logs.iter().filter(|path| is_gone(path)) {
        let name = if path == Path::new("-") { "standard input".into() } else { path.to_string_lossy() };
        node_files.problems.push(format!("{name}: cannot be read a second time; save it to a file, and pass that"));
    }
    node_files
}

/// Returns the logs and the node directories of the cluster that was analyzed.
pub(super) fn node_paths(analysis: &Analysis) -> BTreeSet<PathBuf> {
    analysis.scanned.node_paths().map(Path::to_path_buf).collect()
}

fn starts_like_snapshot(path: &Path) -> bool {
    let mut head = Vec::new();
    open(path).is_ok_and(|file| file.reader.take(SNIFF_BYTES as u64).read_to_end(&mut head).is_ok())
        && is_snapshot(&head)
}

/// Moves the files of the directories without a name to those of their nodes. A file of several nodes stays where it is.
fn group_by_node(directories: Vec<NodeDir>, document: &Document) -> Vec<NodeDir> {
    let node_of = |path: &Path| {
        let name = printable(path.to_string_lossy().as_bytes());
        let own = document.inputs.iter().filter(|input| input.name == name && !input.node.is_empty());
        let nodes = BTreeSet::from_iter(own.map(|input| &input.node));
        let is_known = |node: &&String| document.now.iter().any(|status| status.node == NodeId::new(node));
        nodes.first().copied().filter(|_| nodes.len() == 1).filter(is_known)
    };
    let (mut named, mut unnamed): (Vec<_>, Vec<_>) = directories.into_iter().partition(|own| own.name.is_some());
    for directory in &mut unnamed {
        for (path, kind) in std::mem::take(&mut directory.files) {
            let Some(node) = node_of(&path) else {
                directory.files.push((path, kind));
                continue;
            };
            let is_of_node = |own: &&mut NodeDir| {
                own.name.as_ref() == Some(node) || own.log.as_deref().and_then(node_of) == Some(node)
            };
            match named.iter_mut().find(is_of_node) {
                Some(own) => own.files.push((path, kind)),
                None => {
                    let root = directory.root.clone();
                    named.push(NodeDir {
                        root,
                        name: Some(node.clone()),
                        has_assigned_name: false,
                        log: None,
                        files: vec![(path, kind)],
                    });
                }
            }
        }
    }
    named.extend(unnamed.into_iter().filter(|directory| !directory.files.is_empty()));
    named
}

/// Writes the bundle to `path`. With a `redactor`, `node_files` must have been scanned. Returns whether all inputs could
/// be read.
pub(super) fn write(
    path: &Path,
    format: ArchiveFormat,
    ticket: &Ticket,
    mut node_files: NodeFiles,
    redactor: Option<&Redactor>,
) -> Result<bool> {
    // All logs share one temporary file, because a year of rotated logs would exceed the limit on open files.
    let temporary = tempfile::tempfile().map_err(|error| temporary_file_error(&error))?;
    let files = assign_output_paths(std::mem::take(&mut node_files.files), redactor);
    let (activity, count) = (if redactor.is_some() { "redacting" } else { "copying" }, files.len());

    let (mut copies, mut kinds, mut removed_records) = (Vec::new(), Vec::new(), Vec::new());
    for (index, (mut name, file)) in files.into_iter().enumerate() {
        // Unlike a file that the user names, one in an archive is recognized by its extension too.
        if file.kind == FileKind::ServerLog && ![".log", ".err"].iter().any(|extension| name.contains(extension)) {
            name.push_str(".log");
        }
        let kind = file.kind;
        match copy_file(file, redactor, Progress::of_file(activity, index, count), &temporary) {
            Ok((content, removed)) => {
                removed_records.extend((removed > 0).then(|| (name.clone(), removed)));
                kinds.push((name.clone(), kind));
                copies.push(Entry { name, content });
            }
            Err(error) => match error.downcast_ref::<io::Error>().filter(|error| is_out_of_space(error)) {
                Some(error) => return Err(temporary_file_error(error)),
                None => node_files.problems.push(format!("{name}: {error:#}")),
            },
        }
    }

    let mut written = report_files(ticket)?;
    for (name, text) in missing_version_files(ticket, &kinds) {
        kinds.push((name.clone(), FileKind::HostInfo));
        written.push((name, text.into_bytes()));
    }
    let index = Index {
        ticket,
        files: &kinds,
        removed_records: &removed_records,
        problems: &node_files.problems,
        withheld: &node_files.withheld,
        redactor,
    };
    written.insert(0, (index::FILE_NAME.to_owned(), index.to_markdown().into_bytes()));
    let mut entries = Vec::new();
    for (name, bytes) in written {
        ensure_no_leaks(redactor, &bytes, path)?;
        entries.push(Entry { name, content: Content::Bytes(bytes) });
    }
    entries.extend(copies);
    entries.insert(0, manifest(ticket, &entries)?);

    ensure_is_new(path)?;
    let mut out = BufWriter::new(OutputFile::new(path, visibility_of(ticket))?);
    format.write(&entries, &mut out).context("cannot create the bundle")?;
    out.into_inner().map_err(|error| error.into_error())?.finish()?;
    Ok(node_files.problems.is_empty())
}

/// Copies a file of a node, and counts the records that are left out. A log is appended to the `temporary` file, because
/// it can have any size.
fn copy_file<'a>(
    file: NodeFile,
    redactor: Option<&Redactor>,
    progress: Progress,
    temporary: &'a File,
) -> Result<(Content<'a>, u64)> {
    if !file.kind.is_log() {
        let mut bytes = Vec::new();
        let removed = file.write_shared(redactor, progress, &mut bytes)?;
        return Ok((Content::Bytes(bytes), removed));
    }

    let mut out = BufWriter::new(temporary);
    let start = out.stream_position()?;
    let removed = file.write_shared(redactor, progress, &mut out)?;
    out.flush()?;
    Ok((Content::FileRange(temporary, start..out.stream_position()?), removed))
}

fn temporary_file_error(error: &io::Error) -> anyhow::Error {
    anyhow!(
        "no bundle was written, because the logs cannot be copied to a temporary file in {}: {error}; set TMPDIR to a \
         directory with room for the uncompressed logs, or omit --bundle to get only the report",
        std::env::temp_dir().display()
    )
}

/// Returns the manifest, which has the size and SHA-256 of each entry.
fn manifest(ticket: &Ticket, entries: &[Entry<'_>]) -> Result<Entry<'static>> {
    let mut files = Vec::new();
    for (index, entry) in entries.iter().enumerate() {
        let (_, mut content) = entry.content.open(Progress::of_file("computing checksums", index, entries.len()))?;
        let checksum = checksum_reader(&mut content)?;
        files.push(json!({"name": entry.name, "bytes": checksum.bytes, "sha256": checksum.sha256}));
    }
    let manifest = json!({
        "schema": MANIFEST_SCHEMA,
        "tool": ticket.document.tool,
        "redacted": ticket.redaction.done,
        "files": files,
    });
    Ok(Entry { name: "manifest.json".to_owned(), content: Content::Bytes(format!("{manifest:#}\n").into_bytes()) })
}
