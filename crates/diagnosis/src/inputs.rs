//! What an analysis takes besides the model and the rules.

use chrono::NaiveDateTime;
use galera_rca_document::InputSummary;
use galera_rca_document::left_out::LeftOutInput;
use galera_rca_rules::schema::Severity;
use galera_rca_text::node_id::NodeId;

use crate::check::{NodeConfig, NodeEvidence};
use crate::verify::Verification;

/// The user's choices that affect which faults count and which are shown.
#[derive(Clone, Debug, Default)]
pub struct AnalysisOptions {
    /// The ids of the rules whose faults are discarded, and do not count toward the verdict.
    pub ignored_rules: Vec<String>,
    /// Faults below this severity are not listed, but still count toward the verdict.
    pub min_severity: Option<Severity>,
    /// The members that were removed on purpose, so that their absence is no failure.
    pub without: Vec<NodeId>,
    /// The number of the only incident to report. If there is no such incident, all are reported.
    pub incident: Option<usize>,
    /// What `galera-rca verify` has gathered, if that is the command.
    pub verification: Option<Verification>,
}

impl AnalysisOptions {
    /// Returns whether the faults of `rule` are discarded.
    pub(crate) fn ignores(&self, rule: &str) -> bool {
        self.ignored_rules.iter().any(|ignored| ignored == rule)
    }
}

/// What reading the inputs has shown about their completeness.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReadSummary {
    /// An input could not be read, or could be read only in part.
    pub is_incomplete: bool,
    /// An input that may contain evidence could not be used at all.
    pub has_unused_evidence: bool,
    /// No log has a line in the requested time range.
    pub is_outside_window: bool,
    /// The start of the requested time range, by the clock of the report. It hides only what was over by then.
    pub since: Option<NaiveDateTime>,
    /// The end of that range. Later changes of a node's state are reported, but do not affect the verdict.
    pub until: Option<NaiveDateTime>,
}

/// How much of the document to write.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Detail {
    /// Everything.
    #[default]
    Full,
    /// No history, chains, answers to checks, highlights or report on the data. These take most of the time, and affect
    /// neither the verdict nor the ranking.
    Brief,
    /// As `Brief`, but the recent incidents are complete, and the others are left out with their diagnoses. An incident is
    /// recent if it is open, or has a line after this cluster time or in the last eleven minutes of the logs.
    Recent(NaiveDateTime),
}

/// What an analysis takes besides the model and the rules.
pub struct AnalysisInputs<'a> {
    pub nodes: &'a NodeEvidence<'a>,
    pub read: ReadSummary,
    /// The inputs that no other step describes, and the problems of any input. Entries are merged by name.
    pub other_inputs: Vec<InputSummary>,
    /// The inputs that are copies, outdated or unrelated.
    pub left_out: &'a [LeftOutInput],
    /// Whether the option files are collected copies. They get no patch, because they may lack comments and passwords.
    pub has_collected_files: bool,
    /// The option files from which commands take the values that the logs lack.
    pub configurations: &'a [NodeConfig],
    pub options: &'a AnalysisOptions,
    /// The node whose data the user has chosen to keep.
    pub keep: Option<&'a NodeId>,
    pub detail: Detail,
}

impl<'a> AnalysisInputs<'a> {
    /// Returns the inputs of a full analysis in which everything could be read.
    pub(crate) fn new(nodes: &'a NodeEvidence<'a>, options: &'a AnalysisOptions) -> Self {
        let (read, other_inputs, left_out, has_collected_files, keep, detail) = Default::default();
        let configurations = &nodes.configurations;
        Self { nodes, read, other_inputs, left_out, has_collected_files, configurations, options, keep, detail }
    }
}
