//! What must hold for the first screen at 80 columns. `suite::incident_table` applies it to all labeled incidents.

use std::fs;
use std::io::Read;
use std::path::Path;
use std::sync::LazyLock;

use galera_rca_document::{Document, EvidenceRole};
use regex::Regex;
use serde_json::Value;
use textwrap::core::display_width;

use super::repo_root;

const COLUMNS: usize = 80;

/// The rows of a terminal of 24 without the prompt.
const ROWS: usize = 23;

/// The length of the end of a quotation that is searched for. Its beginning may have lost an envelope.
const COMPARED_CHARS: usize = 16;

static SAYS_WHETHER_CLIENTS_WRITE: LazyLock<Regex> =
    LazyLock::new(|| Regex::new("^STATUS +(Clients |The whole cluster|The input does not show)").expect("a regex"));

/// Returns a phrase for each property that `screen` lacks. `json` is the document for the same evidence in `directory`.
pub(crate) fn violations(directory: &str, json: &Value, screen: &str) -> Vec<String> {
    let document: Document = serde_json::from_value(json.clone()).expect("a document");
    let mut problems = Vec::new();
    let (status, cause) = (section(screen, "STATUS"), section(screen, "CAUSE"));
    if document.is_open_failure() {
        if !SAYS_WHETHER_CLIENTS_WRITE.is_match(&status) {
            problems.push("STATUS does not say whether clients can write".to_owned());
        }
        let rows_of = |name: &str| {
            let names = status.lines().filter_map(|row| row.get(10..)?.split_once(": "));
            names.filter(|(names, _)| names.split(", ").any(|other| other == name)).count()
        };
        if document.now.len() <= 5 && document.now.iter().any(|node| rows_of(&node.node) != 1) {
            problems.push("a node does not have exactly one row".to_owned());
        }
        let also = letters(section(screen, "ALSO").as_bytes());
        let mut advice =
            document.diagnoses.iter().filter(|other| other.remedy.iter().all(|step| step.repair.is_none()));
        if advice.any(|other| {
            other.effect.is_none() && also.contains(&format!("warning{}", letters(other.title.as_bytes())))
        }) {
            problems.push("it has standing advice".to_owned());
        }
    }
    if let Some(first) = document.headline_diagnosis().filter(|_| !document.leads_with_incidents()) {
        if first.node_known && !first.nodes().any(|node| cause.contains(node)) {
            problems.push("CAUSE lacks the node".to_owned());
        }
        let line = first.evidence.iter().find(|line| line.role == EvidenceRole::Decisive);
        if line.is_some_and(|line| !cause.contains(&format!(":{}", line.line))) {
            problems.push("CAUSE lacks the line".to_owned());
        }
        if let Some(line) = line.filter(|line| document.is_quotation(first, line)) {
            let text = letters(line.text.as_bytes());
            if !input_text(&repo_root().join(directory)).contains(&text[text.len().saturating_sub(COMPARED_CHARS)..]) {
                problems.push("the quotation is not in the input".to_owned());
            }
        }
    }
    let rows: usize = screen.lines().map(|line| display_width(line).div_ceil(COLUMNS)).sum();
    let is_single_fault = !cause.starts_with("CAUSE     1. ") && document.now.len() <= 3;
    if rows > ROWS && is_single_fault {
        problems.push(format!("{rows} rows"));
    }
    problems
}

/// Returns the rows of the section that begins with `label`.
fn section(screen: &str, label: &str) -> String {
    let rows = screen.lines().skip_while(|row| !row.starts_with(label));
    Vec::from_iter(rows.take_while(|row| row.starts_with(label) || row.starts_with(' '))).join("\n")
}

fn letters(bytes: &[u8]) -> String {
    bytes.iter().filter(|byte| byte.is_ascii_alphanumeric()).map(|byte| char::from(*byte)).collect()
}

/// Returns the letters and digits of all files under `path`, after decompression.
fn input_text(path: &Path) -> String {
    if path.is_dir() {
        return fs::read_dir(path).expect("a directory").flatten().map(|entry| input_text(&entry.path())).collect();
    }
    letters(&unpack(&path.to_string_lossy(), fs::read(path).expect("a file")))
}

fn unpack(name: &str, bytes: Vec<u8>) -> Vec<u8> {
    let mut unpacked = Vec::new();
    match name.rsplit_once('.') {
        Some((stem, "xz")) => unpack(stem, liblzma::decode_all(&bytes[..]).expect("xz")),
        Some((stem, "zst")) => unpack(stem, zstd::decode_all(&bytes[..]).expect("zstd")),
        Some((stem, "gz")) => {
            flate2::read::MultiGzDecoder::new(&bytes[..]).read_to_end(&mut unpacked).expect("gzip");
            unpack(stem, unpacked)
        }
        Some((_, "tar")) => {
            for mut entry in tar::Archive::new(&bytes[..]).entries().expect("an archive").flatten() {
                let mut content = Vec::new();
                entry.read_to_end(&mut content).expect("in memory");
                unpacked.extend(unpack(&entry.path().expect("a path").to_string_lossy(), content));
            }
            unpacked
        }
        _ => bytes,
    }
}
