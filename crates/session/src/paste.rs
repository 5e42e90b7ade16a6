//! Finds the state files, the status output and the option files in an input that is read as a log: a pipe, or a paste from a
//! terminal, which is split at its prompts.

use std::collections::BTreeMap;
use std::path::Path;

use galera_rca_input::STDIN;
use galera_rca_log::block::file_line_number;
use galera_rca_log::damage::has_shape_of_record;
use galera_rca_log::format::heading::Heading;
use galera_rca_node::kind::{InputKind, MAX_SMALL_FILE_BYTES, detect_kind};
use galera_rca_node::layout::{FileKind, classify_small_file, is_generic_path};
use galera_rca_node::state_file::node_name_from_path;
use galera_rca_scan::block::ScannedBlock;

/// Limits the memory for the parts of one input.
const MAX_TOTAL_BYTES: usize = 4 * MAX_SMALL_FILE_BYTES;

/// A file or the output of a command, within an input.
#[derive(Clone, Debug, Default)]
pub(crate) struct PastedFile {
    /// The path of the input.
    pub input: String,
    /// The number of its first line in the input, or `None` if no heading precedes it.
    pub first_line: Option<u64>,
    /// The node that its heading names.
    pub node: Option<String>,
    pub text: Vec<u8>,
}

impl PastedFile {
    /// Returns the name by which the file is cited.
    pub(crate) fn source(&self) -> String {
        match self.first_line {
            Some(line) if self.input == STDIN => format!("standard input (from line {line})"),
            Some(line) => format!("{} (from line {line})", self.input),
            None => self.input.clone(),
        }
    }

    pub(crate) fn is_option_file(&self) -> bool {
        detect_kind(&self.text) == InputKind::Configuration
    }
}

/// Collects the parts of the files of one log that have no line of a server.
#[derive(Clone, Debug, Default)]
pub(crate) struct PasteSplitter {
    /// The part that is being read, by the indexes of the file and of the server in it. `None` while that part is a log.
    open: BTreeMap<(usize, usize), Option<PastedFile>>,
    /// The host in the latest prompt, which also applies to the files that its command prints.
    host: Option<String>,
    pub files: Vec<PastedFile>,
    /// The total size of `files`.
    kept_bytes: usize,
}

impl PasteSplitter {
    /// Reads the next block of the file at `path`. `key` has the indexes of that file and of the block's server.
    pub(crate) fn add_block(&mut self, key: (usize, usize), path: &str, scanned: &ScannedBlock) {
        let new_part = || Some(PastedFile { input: path.to_owned(), ..PastedFile::default() });
        let mut part = self.open.remove(&key).unwrap_or_else(new_part);

        let (text, mut start) = (&scanned.block.text, 0);
        for line in &scanned.headings {
            let Some(heading) = Heading::parse(&text[line.range.clone()]) else { continue };
            self.keep(append(part, &text[start..line.range.start]));
            let (first_line, node) = (Some(file_line_number(line.number) + 1), self.node_of(&heading));
            part = new_part().map(|part| PastedFile { first_line, node, ..part });
            start = text.len().min(line.range.end + 1);
        }
        self.open.insert(key, append(part, &text[start..]));
    }

    /// Ends the file with this index.
    pub(crate) fn end_file(&mut self, file: usize) {
        for (_, part) in Vec::from_iter(self.open.extract_if((file, 0)..(file + 1, 0), |_, _| true)) {
            self.keep(part);
        }
    }

    fn keep(&mut self, part: Option<PastedFile>) {
        let is_node_file = |part: &PastedFile| {
            matches!(classify_small_file(&part.text), Some(FileKind::StateFile | FileKind::Status))
                || matches!(detect_kind(&part.text), InputKind::Configuration | InputKind::RecoveryStatus)
        };
        if let Some(part) = part.filter(|part| self.kept_bytes < MAX_TOTAL_BYTES && is_node_file(part)) {
            self.kept_bytes += part.text.len();
            self.files.push(part);
        }
    }

    /// Returns the node whose file follows a heading. A path such as `db2/grastate.dat` takes precedence over the host.
    fn node_of(&mut self, heading: &Heading<'_>) -> Option<String> {
        if let Some(host) = heading.host {
            self.host = Some(host.to_owned());
        }
        let is_copy = |path: &&str| path.ends_with(".dat") && !path.starts_with('/') && !is_generic_path(path);
        let by_path = heading.path.filter(is_copy).map(|path| node_name_from_path(Path::new(path)));
        by_path.filter(|name| !is_generic_path(name)).or_else(|| self.host.clone())
    }
}

/// Returns `part` with the further `lines`, or `None` if it has turned out to be a log or too long.
fn append(part: Option<PastedFile>, lines: &[u8]) -> Option<PastedFile> {
    let mut part = part.filter(|part| part.text.len() + lines.len() <= MAX_SMALL_FILE_BYTES)?;
    if lines.split(|byte| *byte == b'\n').any(has_shape_of_record) {
        return None;
    }
    part.text.extend_from_slice(lines);
    Some(part)
}
