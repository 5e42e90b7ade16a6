//! Finds the labeled incidents and reads their truth. `tests/incidents/README.md` describes the format.

use std::collections::BTreeMap;
use std::io::Read;
use std::num::NonZero;
use std::panic::{self, AssertUnwindSafe};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::{env, fs, thread};

use galera_rca_document::Document;
use serde::{Deserialize, Serialize};

use super::analysis::Request;
use super::foreign_commands::{LabeledPlatform, LabeledProduct};
use super::truth::{Expected, Fault, Forbidden, Truth};
use super::{Sandbox, repo_root};

const TRUTH_FILE: &str = "incident.toml";
const ARCHIVES: [&str; 2] = ["evidence.tar.gz", "evidence.tar.xz"];

/// The environment variable that selects the inputs of the slow tests:
///
/// - If it is not set, they take a fixed sample.
/// - With `all`, they take every input.
/// - Any other value has the names of incidents, separated by commas.
const SELECTION_VARIABLE: &str = "GALERA_RCA_INCIDENTS";

/// A sample has one in this many inputs.
const SAMPLING_INTERVAL: u32 = 10;

/// The contents of an `incident.toml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
#[allow(dead_code, reason = "the unread keys document the incident")]
pub(crate) struct Incident {
    /// The directory of the file, relative to the repository root.
    #[serde(skip)]
    pub directory: String,
    pub title: Option<String>,
    pub origin: Option<String>,
    pub server: Option<String>,
    pub provider: Option<String>,
    pub openssl: Option<String>,
    pub transfer: Option<String>,
    #[serde(default)]
    pub platform: LabeledPlatform,
    #[serde(default)]
    pub product: LabeledProduct,
    /// What happened to the cluster.
    pub injected: String,
    #[serde(default)]
    pub command: DiagnosingCommand,
    /// The inputs and options, relative to the incident's directory. See [`Self::inputs`] for the default.
    pub arguments: Option<Vec<String>>,
    /// The nodes for which the plan of `runbook --keep` is recorded as well.
    #[serde(default)]
    pub keep: Vec<String>,
    /// The reports that have a snapshot beside the first screen.
    #[serde(default)]
    pub snapshots: Vec<Report>,
    #[serde(default)]
    pub truth: Truth,
    #[serde(default)]
    pub expected: Expected,
    #[serde(default)]
    pub must_not: Forbidden,
    #[serde(default, rename = "variant")]
    pub variants: Vec<Variant>,
}

/// The command that diagnoses the evidence.
#[derive(Clone, Copy, Default, PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum DiagnosingCommand {
    #[default]
    Analyze,
    Stall,
    Compare,
}

/// A text report that is longer than the first screen.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Report {
    Full,
    Runbook,
}

/// Another selection of the evidence, such as the log of one node alone.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Variant {
    pub arguments: Vec<String>,
    /// The faults as this part of the evidence shows them.
    pub faults: Option<Vec<Fault>>,
    #[serde(default)]
    pub expected: Expected,
}

impl Incident {
    /// Reads the truth in `directory`, which is relative to the repository root. Panics if it is missing or invalid.
    pub(crate) fn load(directory: &str) -> Self {
        let file = repo_root().join(directory).join(TRUTH_FILE);
        let text = fs::read_to_string(&file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
        let incident = toml::from_str(&text).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
        Self { directory: directory.to_owned(), ..incident }
    }

    pub(crate) fn name(&self) -> &str {
        name_of(&self.directory)
    }

    /// Returns `arguments`. The default is the archive in the directory, or else the directory itself.
    pub(crate) fn inputs(&self) -> Vec<String> {
        self.arguments.clone().unwrap_or_else(|| vec![evidence_in(&self.directory).unwrap_or(".").to_owned()])
    }

    /// Runs the incident's command in this process. `arguments` are relative to its directory. The plan keeps the data of
    /// the node `keep`.
    pub(crate) fn analyze(&self, arguments: &[String], keep: Option<&str>) -> Document {
        self.request(arguments, keep).document()
    }

    /// Returns the run that [`Self::analyze`] makes.
    pub(crate) fn request<'a>(&'a self, arguments: &'a [String], keep: Option<&'a str>) -> Request<'a> {
        // The path stays relative, so that reports do not depend on the location of the repository.
        Request { command: self.command, directory: Path::new(&self.directory), arguments, keep }
    }
}

fn name_of(directory: &str) -> &str {
    directory.rsplit('/').next().unwrap_or_default()
}

/// Returns whether [`SELECTION_VARIABLE`] names single incidents, so that no total over all of them can be checked.
pub(crate) fn are_incidents_named() -> bool {
    env::var(SELECTION_VARIABLE).is_ok_and(|selection| selection != "all")
}

/// Returns all incidents, or those that [`SELECTION_VARIABLE`] names. Panics if one of those does not exist.
pub(crate) fn selected_incidents() -> Vec<Incident> {
    let directories = incident_directories();
    let Some(names) = env::var(SELECTION_VARIABLE).ok().filter(|_| are_incidents_named()) else {
        return directories.iter().map(|directory| Incident::load(directory)).collect();
    };
    let mut incidents = Vec::new();
    for name in names.split(',') {
        let directory = directories.iter().find(|directory| name_of(directory) == name);
        incidents.push(Incident::load(directory.unwrap_or_else(|| panic!("there is no incident '{name}'"))));
    }
    incidents
}

/// Returns whether [`SELECTION_VARIABLE`] selects every incident, as in the nightly run.
pub(crate) fn are_all_incidents_selected() -> bool {
    env::var(SELECTION_VARIABLE).is_ok_and(|selection| selection == "all")
}

/// Returns whether the slow tests take only a sample of their inputs, as in a plain `cargo test`.
pub(crate) fn are_inputs_sampled() -> bool {
    env::var_os(SELECTION_VARIABLE).is_none()
}

/// Returns whether a slow test takes the input with this name: a fixed tenth if [`are_inputs_sampled`], or else all.
pub(crate) fn is_input_selected(name: &str) -> bool {
    !are_inputs_sampled() || is_in_sample(name, SAMPLING_INTERVAL)
}

/// Scales a number of inputs or results of a slow test: returns a tenth of `count` if [`are_inputs_sampled`], or else all.
pub(crate) fn sampled_count(count: u32) -> u32 {
    if are_inputs_sampled() { count / SAMPLING_INTERVAL } else { count }
}

/// Returns whether an input is in a fixed sample of about one in `interval`. Its name decides, so that a new input does
/// not displace another.
fn is_in_sample(name: &str, interval: u32) -> bool {
    name.bytes().map(u32::from).sum::<u32>().is_multiple_of(interval)
}

/// Returns the [`selected_incidents`], or a fixed thirtieth of them if [`are_inputs_sampled`].
pub(crate) fn incidents_to_vary() -> Vec<Incident> {
    let mut incidents = selected_incidents();
    if are_inputs_sampled() {
        incidents.retain(|incident| is_in_sample(incident.name(), 3 * SAMPLING_INTERVAL));
    }
    incidents
}

/// Runs `check` on the [`incidents_to_vary`]. It returns whether the variation applies to the incident. Panics if it
/// panics, or if it applies to fewer than `min_percent`.
pub(crate) fn check_variations(min_percent: usize, check: impl Fn(&Incident) -> bool + Sync) {
    let incidents = incidents_to_vary();
    let (applies, failures) = check_each(&incidents, check);
    assert!(failures.is_empty(), "{}", describe_failures(&failures));
    let checked = applies.iter().filter(|applies| **applies).count();
    let is_enough = are_incidents_named() || 100 * checked >= min_percent * incidents.len();
    assert!(is_enough, "only {checked} of {} incidents were checked", incidents.len());
}

/// Runs `check` on each incident, on all cores. Returns the results in the order of the incidents, and a line with the name
/// and the message for each incident on which it has panicked.
pub(crate) fn check_each<T: Send>(
    incidents: &[Incident],
    check: impl Fn(&Incident) -> T + Sync,
) -> (Vec<T>, Vec<String>) {
    let (pending, outcomes) = (Mutex::new(incidents.iter().enumerate()), Mutex::new(BTreeMap::new()));
    let take_next = || pending.lock().expect("no panic").next();
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, NonZero::get) {
            scope.spawn(|| {
                while let Some((index, incident)) = take_next() {
                    let outcome = panic::catch_unwind(AssertUnwindSafe(|| check(incident)));
                    outcomes.lock().expect("no panic").insert(index, outcome);
                }
            });
        }
    });
    let (mut results, mut failures) = (Vec::new(), Vec::new());
    for (index, outcome) in outcomes.into_inner().expect("no panic") {
        match outcome {
            Ok(result) => results.push(result),
            Err(payload) => {
                let formatted = payload.downcast_ref::<String>().map(String::as_str);
                let message = formatted.or(payload.downcast_ref::<&str>().copied()).unwrap_or_default();
                failures.push(format!("{}: {message}", incidents[index].name()));
            }
        }
    }
    (results, failures)
}

/// Returns the message of a test that has failed on some incidents.
pub(crate) fn describe_failures(failures: &[String]) -> String {
    format!("{}\nTo run one incident alone, set {SELECTION_VARIABLE}=NAME.", failures.join("\n"))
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

/// Returns the directory that has the evidence of an incident. An archive is unpacked in the returned sandbox.
pub(crate) fn unpacked_evidence(directory: &str) -> (Sandbox, PathBuf) {
    let path = repo_root().join(directory);
    let Some(archive) = evidence_in(directory) else { return (Sandbox::new(), path) };

    let sandbox = unpack(&path.join(archive));
    let path = sandbox.path("case");
    (sandbox, path)
}

/// Unpacks a `.tar.gz` or `.tar.xz` into the directory `case` of a new sandbox.
pub(crate) fn unpack(archive: &Path) -> Sandbox {
    let (sandbox, file) = (Sandbox::new(), fs::File::open(archive).expect("an archive"));
    let reader: Box<dyn Read> = match archive.extension().is_some_and(|extension| extension == "xz") {
        true => Box::new(liblzma::read::XzDecoder::new(file)),
        false => Box::new(flate2::read::GzDecoder::new(file)),
    };

    tar::Archive::new(reader).unpack(sandbox.path("case")).expect("its files");
    sandbox
}
