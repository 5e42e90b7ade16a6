//! The back end of `galera-rca.html`: handles JSON requests from the page's JavaScript and returns JSON responses,
//! including for errors.
//!
//! The web worker presents the dropped files as a WASI directory, so they are discovered, named and read by the same
//! code as on the command line.
//!
//! [`PageBackend`] keeps the analyzed clusters between requests. The `cluster` module renders their reports, `pane`
//! renders ranges of log lines, and `block_store` keeps those lines compressed in memory. A request that fails is
//! answered with `{"Err": "message for the user"}`, and the back end remains usable.
//!
//! ```
//! use galera_rca_page::PageBackend;
//!
//! let mut backend = PageBackend::default();
//! let response = backend.handle_request(r#"{"explain": {"text": "IST"}}"#);
//! assert!(response["Ok"].is_string());
//! assert!(backend.handle_request("not JSON")["Err"].is_string());
//! ```

mod block_store;
mod cluster;
mod error;
mod names;
mod pane;

use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use chrono::NaiveDate;
use cluster::AnalyzedCluster;
use error::PageError;
use galera_rca_document::Diagnosis;
use galera_rca_input::{open, read_small_file};
use galera_rca_log::decode::DecodeOptions;
use galera_rca_log::format::Calendar;
use galera_rca_model::event_log::INCIDENT_LIMITS;
use galera_rca_node::kind::{SNIFF_BYTES, is_snapshot};
use galera_rca_report::{explain, html};
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::{Session, SessionSettings};
use serde::Deserialize;
use serde_json::{Value, json};

type Result<T> = std::result::Result<T, PageError>;

/// A request from the page's JavaScript. Clusters, logs and rows are zero-based indexes; clusters and logs are in the
/// order of the response to `Analyze`.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum PageRequest {
    /// Analyzes the files at `paths` and returns one report per cluster. `today` is the date in UTC, from which
    /// the year of a syslog timestamp may have to be inferred.
    #[serde(rename = "judge")]
    Analyze { paths: Vec<PathBuf>, today: NaiveDate },
    /// Returns the file content that `galera-rca report -o NAME` would write.
    Report { cluster: usize, name: PathBuf, redact: bool },
    /// Returns the log and row of a cited line.
    Find { cluster: usize, input: String, line: u64, node: Option<String> },
    /// Returns a range of lines for a log pane.
    Lines(pane::PaneRequest),
    /// Explains a log message, a client error, a variable, a term or a rule ID, as HTML.
    Explain { text: String },
    /// Explains the log record at `row`, as HTML.
    ExplainLine { cluster: usize, log: usize, row: usize },
}

/// The state that persists between requests: the compiled rules and the analyzed clusters.
#[derive(Default)]
pub struct PageBackend {
    scanner: Option<Scanner>,
    clusters: Vec<AnalyzedCluster>,
}

impl PageBackend {
    /// Handles one JSON request. Returns `{"Ok": result}`, or `{"Err": "message for the user"}`.
    pub fn handle_request(&mut self, request: &str) -> Value {
        self.try_handle_request(request)
            .map_or_else(|error| json!({ "Err": error.to_string() }), |ok| json!({ "Ok": ok }))
    }

    fn try_handle_request(&mut self, request: &str) -> Result<Value> {
        let scanner = match &mut self.scanner {
            Some(scanner) => scanner,
            none => none.insert(Scanner::new(galera_rca_builtin::rule_table(&[])?)?),
        };
        let cluster_at = |cluster: usize| self.clusters.get(cluster).ok_or(PageError::NoSuchCluster);
        Ok(match serde_json::from_str(request)? {
            PageRequest::Analyze { paths, today } => {
                self.clusters = analyze_clusters(scanner, paths, today)?;
                self.clusters.iter().map(AnalyzedCluster::view).collect()
            }
            PageRequest::Report { cluster, name, redact } => cluster_at(cluster)?.report(&name, redact)?.into(),
            PageRequest::Find { cluster, input, line, node } => cluster_at(cluster)?.find_line(input, line, node)?,
            PageRequest::Lines(pane_request) => pane::render_lines(cluster_at(pane_request.cluster)?, &pane_request)?,
            PageRequest::Explain { text } => {
                let explanation = explain::explain_query(scanner, text.as_bytes());
                html::explain::render_explanation(&explanation).into_string().into()
            }
            PageRequest::ExplainLine { cluster, log, row } => {
                let cluster = cluster_at(cluster)?;
                explanation_html(scanner, &cluster.log(log)?.record_text(row), &cluster.document.diagnoses)
            }
        })
    }
}

fn analyze_clusters(scanner: &Scanner, paths: Vec<PathBuf>, today: NaiveDate) -> Result<Vec<AnalyzedCluster>> {
    let decode_options = DecodeOptions::new(Calendar::with_clock(move || today));
    let mut session = Session::with_settings(
        scanner,
        SessionSettings {
            decode_options: decode_options.clone(),
            limits: INCIDENT_LIMITS,
            ..SessionSettings::default()
        },
    );
    session.enable_index(Arc::new(block_store::BoundedBlockStore::default()));
    let (snapshots, logs): (Vec<_>, Vec<_>) = paths.into_iter().partition(|path| is_snapshot_file(path));
    for path in snapshots {
        session.feed(&path.to_string_lossy(), &read_small_file(&path)?);
    }
    session.read(&logs, &[], 1, &|_, _| {})?;
    let mut first = session.finish();
    let others = first.split_off_other_clusters();
    Ok([first]
        .into_iter()
        .chain(others)
        .map(|inputs| AnalyzedCluster::new(inputs, &scanner.table, decode_options.clone()))
        .collect())
}

fn is_snapshot_file(path: &Path) -> bool {
    let mut head = Vec::new();
    open(path).is_ok_and(|opened| opened.reader.take(SNIFF_BYTES as u64).read_to_end(&mut head).is_ok())
        && is_snapshot(&head)
}

/// Explains a log record as HTML. A line on its own may match several rules. If one of them appears in `diagnoses`, the
/// others are marked as needing more evidence.
fn explanation_html(scanner: &Scanner, text: &str, diagnoses: &[Diagnosis]) -> Value {
    let mut explanation = explain::explain_text(scanner, text.as_bytes());
    let mut diagnosed_rules = Vec::new();
    for diagnosis in diagnoses {
        diagnosed_rules.push(&diagnosis.rule);
        diagnosed_rules.extend(diagnosis.explains.iter().map(|symptom| &symptom.rule));
    }
    let is_diagnosed =
        |meaning: &explain::MessageMeaning| meaning.rule.as_ref().is_some_and(|rule| diagnosed_rules.contains(&rule));
    for message in &mut explanation.messages {
        if message.meanings.iter().any(is_diagnosed) {
            for meaning in &mut message.meanings {
                meaning.needs_more = meaning.rule.is_some() && !is_diagnosed(meaning);
            }
        }
    }
    html::explain::render_explanation(&explanation).into_string().into()
}
