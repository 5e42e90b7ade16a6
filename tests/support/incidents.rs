//! Finds the labeled incidents and reads their truth. `tests/incidents/README.md` describes the format.

use std::collections::BTreeMap;
use std::fs;
use std::io::Read;
use std::path::Path;

use serde::Deserialize;

use super::repo_root;

const TRUTH_FILE: &str = "incident.toml";
const ARCHIVES: [&str; 2] = ["evidence.tar.gz", "evidence.tar.xz"];

/// The contents of an `incident.toml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
#[allow(dead_code, reason = "the unread keys document the incident")]
pub(crate) struct Incident {
    pub title: Option<String>,
    pub origin: Option<String>,
    pub server: Option<String>,
    pub provider: Option<String>,
    pub openssl: Option<String>,
    pub transfer: Option<String>,
    /// What happened to the cluster.
    pub injected: String,
    /// The command that diagnoses the evidence, if it is not `analyze`.
    pub command: Option<String>,
    /// The inputs and options, relative to the incident's directory. See [`evidence_in`] for the default.
    pub arguments: Option<Vec<String>>,
    /// The nodes for which the plan of `runbook --keep` is recorded as well.
    #[serde(default)]
    pub keep: Vec<String>,
    pub expected: Option<Expected>,
    #[serde(default)]
    pub must_not: Forbidden,
    #[serde(default, rename = "variant")]
    pub variants: Vec<Variant>,
}

/// The right answer, as far as it is known. `rule`, `verdict` and `data` are regular expressions for the whole value.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Expected {
    /// The rule of the first diagnosis.
    pub rule: Option<String>,
    /// The node of the first diagnosis.
    pub node: Option<String>,
    pub because: Option<String>,
    /// The faults of an incident that has several right first diagnoses.
    #[serde(default)]
    pub any_of: Vec<Fault>,
    /// Whether every diagnosis above the severity `info` is wrong.
    #[serde(default)]
    pub no_fault: bool,
    pub verdict: Option<String>,
    pub data: Option<String>,
}

/// The rules that describe a fault, as a regular expression, and the nodes that have it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Fault {
    pub rule: String,
    pub nodes: Vec<String>,
}

/// Conclusions that would be wrong.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Forbidden {
    /// Wrong conclusions in prose, for human readers.
    #[serde(default)]
    pub claim: Vec<String>,
    /// Ids of the rules that must not be diagnosed.
    #[serde(default)]
    pub rules: Vec<String>,
}

/// Another selection of the evidence, such as the log of one node alone.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Variant {
    pub arguments: Vec<String>,
    pub expected: Option<Expected>,
}

impl Incident {
    /// Reads the truth in `directory`, which is relative to the repository root. Panics if it is missing or invalid.
    pub(crate) fn load(directory: &str) -> Self {
        let file = repo_root().join(directory).join(TRUTH_FILE);
        let text = fs::read_to_string(&file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
        toml::from_str(&text).unwrap_or_else(|error| panic!("{}: {error}", file.display()))
    }
}

/// Returns the sorted subdirectories of `parent`. All paths are relative to the repository root.
pub(crate) fn subdirectories(parent: &str) -> Vec<String> {
    let mut directories = Vec::new();
    for entry in fs::read_dir(repo_root().join(parent)).unwrap_or_else(|error| panic!("{parent}: {error}")) {
        let entry = entry.expect("an entry");
        if entry.path().is_dir() {
            directories.push(format!("{parent}/{}", entry.file_name().display()));
        }
    }
    directories.sort();
    directories
}

/// Returns the directory of every incident in `samples` and `tests/incidents`, relative to the repository root.
pub(crate) fn incident_directories() -> Vec<String> {
    let mut parents = vec!["samples".to_owned(), "samples/healthy".to_owned()];
    parents.extend(subdirectories("tests/incidents"));
    let mut directories = Vec::from_iter(parents.iter().flat_map(|parent| subdirectories(parent)));
    directories.retain(|directory| !parents.contains(directory));
    directories
}

/// Returns the name of the archive in an incident's directory, or `None` if the directory itself is the evidence.
pub(crate) fn evidence_in(directory: &str) -> Option<&'static str> {
    ARCHIVES.into_iter().find(|archive| repo_root().join(directory).join(archive).exists())
}

/// Returns the path of the evidence of the incident `NAME` in `tests/incidents`, or of its file `NAME/FILE`, relative
/// to the repository root. Panics unless exactly one subject has it.
pub(crate) fn incident(name: &str) -> String {
    let mut paths = subdirectories("tests/incidents");
    paths.retain(|subject| repo_root().join(subject).join(name).exists());
    let [subject] = &paths[..] else { panic!("expected one subject with {name}, found {paths:?}") };
    let path = format!("{subject}/{name}");
    match evidence_in(&path) {
        Some(archive) => format!("{path}/{archive}"),
        None => path,
    }
}

/// Returns the text of the file `NAME/FILE` of an incident.
pub(crate) fn read_incident(file: &str) -> String {
    fs::read_to_string(repo_root().join(incident(file))).unwrap_or_else(|error| panic!("{file}: {error}"))
}

/// Returns the text of each `.log` file in a directory of the repository or in its `evidence.tar.xz`, by file name. A log
/// may be compressed with xz.
pub(crate) fn plain_logs(path: &str) -> BTreeMap<String, String> {
    let mut files = Vec::new();
    let open = |path: &Path| fs::File::open(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    if path.ends_with(".tar.xz") {
        let bytes = liblzma::decode_all(open(&repo_root().join(path))).expect("xz");
        for entry in tar::Archive::new(&bytes[..]).entries().expect("an archive") {
            let (mut entry, mut content) = (entry.expect("an entry"), Vec::new());
            entry.read_to_end(&mut content).expect("in memory");
            files.push((entry.path().expect("a path").into_owned(), content));
        }
    } else {
        for entry in fs::read_dir(repo_root().join(path)).expect("a directory") {
            let path = entry.expect("an entry").path();
            match path.to_string_lossy().rsplit_once(".log") {
                Some((_, "")) => files.push((path.clone(), fs::read(&path).expect("a log"))),
                Some((_, ".xz")) => {
                    files.push((path.with_extension(""), liblzma::decode_all(open(&path)).expect("xz")))
                }
                _ => {}
            }
        }
    }
    files.retain(|(path, _)| path.extension().is_some_and(|extension| extension == "log"));
    let name = |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    files.iter().map(|(path, bytes)| (name(path), String::from_utf8_lossy(bytes).into_owned())).collect()
}
