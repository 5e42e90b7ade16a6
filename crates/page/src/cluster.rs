//! One analyzed cluster in the browser page: renders its report for display or download, and gives access to its log
//! lines.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::path::Path;

use galera_rca_bundle::gather;
use galera_rca_bundle::redact::{self, Redactor, normalize::NormalizingReader};
use galera_rca_document::node_id::NodeId;
use galera_rca_document::printable::printable;
use galera_rca_document::{Document, Evidence, EvidenceRole};
use galera_rca_input::open;
use galera_rca_log::decode::DecodeOptions;
use galera_rca_report::file_format::ReportFormat;
use galera_rca_report::html;
use galera_rca_report::line_reader::IndexedLineReader;
use galera_rca_report::ticket::Ticket;
use galera_rca_report::ticket::excerpt::Excerpt;
use galera_rca_rules::table::RuleTable;
use galera_rca_session::ScannedInputs;
use serde_json::{Value, json};

use super::Result;
use super::error::PageError;

/// The inputs, diagnoses and indexed logs of one cluster.
pub(crate) struct AnalyzedCluster {
    pub inputs: ScannedInputs,
    pub document: Document,
    /// Line readers, in the same order as the logs in `inputs`.
    logs: Vec<IndexedLineReader>,
    decode_options: DecodeOptions,
    /// Redaction reads all logs again, so the downloads share its result.
    redacted: OnceCell<(Ticket, Redactor)>,
}

impl AnalyzedCluster {
    /// Analyzes `inputs` with the rules in `table`.
    pub(crate) fn new(inputs: ScannedInputs, table: &RuleTable, decode_options: DecodeOptions) -> Self {
        let logs = inputs.logs.iter().cloned().map(IndexedLineReader::new).collect();
        Self {
            document: inputs.document(table, inputs.host_env()),
            logs,
            inputs,
            decode_options,
            redacted: OnceCell::new(),
        }
    }

    /// Returns the lines of the log at `index`. Fails if there is no such log.
    pub(crate) fn log(&self, index: usize) -> Result<&IndexedLineReader> {
        self.logs.get(index).ok_or(PageError::NoSuchLog)
    }

    /// Returns the evidence of all diagnoses, each with the rank of its diagnosis.
    pub(crate) fn ranked_evidence(&self) -> impl Iterator<Item = (usize, &Evidence)> {
        self.document
            .diagnoses
            .iter()
            .flat_map(|diagnosis| diagnosis.evidence.iter().map(|evidence| (diagnosis.rank, evidence)))
    }

    /// Returns the on-screen report and the list of logs as JSON. To respond quickly, it omits checksums, and omits
    /// excerpts of large logs, which would have to be read again.
    pub(crate) fn view(&self) -> Value {
        let Self { document, inputs, .. } = self;
        let excerpts = if gather::is_small_enough_to_reread(document) { self.excerpts() } else { Vec::new() };
        let log_summary = |lines: &IndexedLineReader| {
            let file_names = Vec::from_iter((0..lines.log.files.len()).map(|file| lines.file_name(file)));
            let node = lines.log.node_id();
            let is_server = !lines.log.event_log.events.is_empty();
            json!({ "node": node, "inputs": file_names, "isCorrected": !lines.log.clock.is_zero(), "isServer": is_server })
        };
        let mut citations =
            Vec::from_iter(self.ranked_evidence().filter(|(_, evidence)| inputs.is_log(&evidence.input)));
        citations.sort_by_key(|(rank, evidence)| (*rank, evidence.role));
        let mut seen = BTreeSet::new();
        citations.retain(|(_, evidence)| seen.insert((&evidence.input, evidence.line, &evidence.node)));
        json!({
            "name": document.cluster.label.as_deref().or(document.cluster.name.as_deref()).unwrap_or("unnamed"),
            "title": document.headline.text,
            "html": html::render_content(&Ticket::new(document.clone(), Vec::new(), excerpts), 1).into_string(),
            "problems": Vec::from_iter(inputs.problems.iter().map(|problem| printable(problem.text.as_bytes()))),
            "logs": Vec::from_iter(self.logs.iter().map(log_summary)),
            "proofs": Vec::from_iter(citations.iter().map(|(_, evidence)| evidence)),
        })
    }

    /// Renders the report in the format that the extension of `name` selects. Fails if the format is unknown, or if a
    /// redacted report would still contain a secret.
    pub(crate) fn report(&self, name: &Path, redact: bool) -> Result<String> {
        let format = ReportFormat::from_path(name)?;
        if !redact {
            return Ok(String::from_utf8(format.render(&self.ticket())?)?);
        }

        let (ticket, redactor) = self.redacted_ticket()?;
        let text = String::from_utf8(format.render(ticket)?)?;
        let leaks = redactor.find_leaks(&text).join(", ");
        if leaks.is_empty() { Ok(text) } else { Err(PageError::RedactionLeak { leaks }) }
    }

    fn ticket(&self) -> Ticket {
        let files = gather::file_names(&self.document).into_iter().filter_map(gather::describe_file).collect();
        gather::ticket(self.document.clone(), &self.inputs, files, self.excerpts())
    }

    fn redacted_ticket(&self) -> Result<&(Ticket, Redactor)> {
        if let Some(redacted) = self.redacted.get() {
            return Ok(redacted);
        }
        let ticket = self.ticket();
        let mut redactor = self.build_redactor(&ticket);
        redactor.check_capacity()?;
        let ticket = gather::redact_ticket(ticket, &mut redactor)?;
        Ok(self.redacted.get_or_init(|| (ticket, redactor)))
    }

    /// Returns the log index and row of line number `line` of the file `input`, as JSON. Several servers may share a
    /// file, so the log of `node` is searched first. Fails if no log has that line.
    pub(crate) fn find_line(&self, input: String, line: u64, node: Option<String>) -> Result<Value> {
        let node = NodeId::new(&node.unwrap_or_default()).into();
        let (time, text, note, deciding) = Default::default();
        let fallback = Evidence { input, line, node, time, text, role: EvidenceRole::Supports, note, deciding };
        let is_requested = |evidence: &&Evidence| {
            (&evidence.input, evidence.line, &evidence.node) == (&fallback.input, line, &fallback.node)
        };
        let citation = self.ranked_evidence().map(|(_, evidence)| evidence).find(is_requested).unwrap_or(&fallback);
        let mut logs = Vec::from_iter(self.logs.iter().enumerate());
        logs.sort_by_key(|(_, lines)| !citation.node.is_only(&lines.log.node_id()));
        let location =
            logs.iter().find_map(|(log, lines)| Some(json!({ "log": log, "row": lines.row_of_evidence(citation)? })));
        let input = printable(citation.input.as_bytes());
        location.ok_or(PageError::NoSuchLine { input, line })
    }

    fn excerpts(&self) -> Vec<Excerpt> {
        let names = gather::file_names(&self.document).into_iter();
        names.flat_map(|name| gather::read_excerpts(&self.document, &self.inputs, name)).collect()
    }

    /// Builds a redactor that knows the sensitive values in all inputs, as far as `ticket` can show them.
    fn build_redactor(&self, ticket: &Ticket) -> Redactor {
        let mut redactor = Redactor::from_logs(&self.inputs.logs, false);
        redactor.restrict_to(json!(ticket));
        redactor.add_discovered_files(&self.inputs);
        for path in gather::files_to_learn_from(&mut redactor, &self.document) {
            redactor.add_path(&path.to_string_lossy());
            // The analysis has already reported unreadable files, and the report shows nothing from them.
            let Ok(log) = open(&path) else { continue };
            let _ = redact::lines::RawLineReader::new(NormalizingReader::new(log.reader, &self.decode_options))
                .learn_secrets(&mut redactor);
        }
        redactor
    }
}
