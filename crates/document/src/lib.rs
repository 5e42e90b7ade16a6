//! The result of an analysis as plain data. Every report is rendered from a [`Document`].
//!
//! The serialized form is the JSON contract `galera-rca/diagnosis/1`: fields may be added, but never removed or
//! renamed. Renderers read only serialized fields, because a redacted report is rendered from a copy that has passed
//! through JSON. The exception is [`Document::invocation`], which is no result of the analysis.
//!
//! The diagnosis crate decides everything, and then writes the document once. Renderers only read it. [`assessment`] has
//! the questions that both ask, [`outcome`] derives the exit status, [`check`] describes the confirming commands, [`history`]
//! the merged cluster history, and [`node_status`] the last state of each node. Text from a log is untrusted and must
//! pass through [`printable::printable`] before it is stored. The crate does no IO, and only deserialization can fail.
//!
//! ```
//! use galera_rca_document::{Document, ToolInfo, Verdict};
//!
//! let document = Document::empty(ToolInfo::with_rules(0));
//! // Without any server data, nothing proves that the cluster is healthy.
//! assert_eq!(document.verdict, Verdict::Unknown);
//! ```

pub mod assessment;
pub mod cause;
pub mod change;
pub mod check;
pub mod command;
pub mod comparison;
pub mod crash;
pub mod data;
pub mod explanation;
pub mod headline;
pub mod history;
pub mod id;
pub mod incident;
pub mod invocation;
pub mod lead;
pub mod left_out;
pub mod node_status;
pub mod outcome;
pub mod recovery;
pub mod stall;
pub mod startup;

use std::borrow::Cow;

pub use check::{CheckOutcome, CheckResult, CommandKind, DiagnosisCheck};
use galera_rca_log::keyword_enum;
use galera_rca_log::parse::line_prefix::Level;
use galera_rca_log::parse::version::Version;
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_model::state::OperationalState;
use galera_rca_plan::bootstrap::BootstrapAdvice;
pub use galera_rca_plan::fault::RemedyStep;
use galera_rca_plan::{FixOutline, Plan, Repairs, SuccessCheck};
pub use galera_rca_readiness::corrections::OptionFilePatch;
pub use galera_rca_readiness::tls::{Acceptance, Channel, TrustTable};
use galera_rca_rules::schema::{Maturity, Role, RunOn, SettledBy, Severity};
use galera_rca_rules::tag::Tag;
pub use galera_rca_text::{node_id, printable, prose, timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::headline::Headline;
use crate::history::ClusterHistory;
use crate::node_id::{NodeId, NodeList};
use crate::node_status::NodeStatus;
use crate::timestamp::ReportTimestamp;

/// The name and version of the JSON contract, stored in the first field of every document.
pub const SCHEMA: &str = "galera-rca/diagnosis/1";

/// The format name under which status snapshots appear in the list of inputs.
pub const STATUS_FORMAT: &str = "status snapshot";

/// The format name under which certificates and keys appear in the list of inputs.
pub const PEM_FORMAT: &str = "PEM";

/// The complete result of one analysis.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Document {
    /// The name and version of the JSON contract.
    pub schema: String,
    pub tool: ToolInfo,
    pub inputs: Vec<InputSummary>,
    /// The inputs that are copies, outdated or unrelated, sorted by name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<left_out::LeftOutInput>,
    pub cluster: ClusterInfo,
    pub verdict: Verdict,
    pub headline: Headline,
    /// True if a failure occurred and is over, and all members are in service. The verdict is then `warning`.
    #[serde(default)]
    pub recovered: bool,
    /// The last state of each node that the logs prove, sorted by node name.
    #[serde(default)]
    pub now: Vec<NodeStatus>,
    /// The states at the time of `--until`. Absent without that option, or if the logs end earlier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub range_end: Option<RangeEnd>,
    /// The latest period in which no node served clients. Absent if the logs show none in the requested time range.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster_outage: Option<ClusterOutage>,
    /// Whether clients can write on any node at the end of the evidence. `now` has the answer for each node.
    pub serves: node_status::Answer,
    /// Sentences that say on which nodes clients can write, and what the next failure would cost. Present only during a
    /// failure in which `cluster_outage` does not give that answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<String>,
    /// True if `service` states the time at which the logs end.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_service_dated: bool,
    /// True if the cluster serves clients, but is so small now that the failure of one more member can end its quorum.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_no_reserve: bool,
    /// Whether transactions were lost or are at risk. Absent if the evidence shows no position.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data: Option<data::DataReport>,
    /// What the first screen says about the data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_summary: Option<data::DataSummary>,
    /// Why each member that does not serve clients is out of service.
    #[serde(default)]
    pub explanation: explanation::Explanation,
    /// The independent faults of the headline's incident: first what keeps members out, and then why they have left. If
    /// the incident is over, its trigger.
    #[serde(default)]
    pub causes: Vec<cause::Cause>,
    /// Up to five observations that may point to the cause, the most specific first. Present only if a failure has no
    /// proven cause, or if the only findings are errors that no rule knows.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub leads: Vec<lead::Lead>,
    /// What has changed on the hosts during the logs, in chronological order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<change::HostChange>,
    /// The notable events of that incident that are no causes, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_events: Vec<incident::KeyEvent>,
    /// The diagnoses by rank. The first is the cause of the worst open effect. Open warnings, resolved faults and
    /// advice on the configuration follow.
    pub diagnoses: Vec<Diagnosis>,
    /// Error and warning messages that no rule explains, grouped by message template.
    pub unexplained: Vec<UnexplainedSummary>,
    /// Whether each node will start and join with its option files, worst first. Only `check` sets it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub startup: Vec<startup::StartupForecast>,
    /// Who accepts whose certificate. Present only if some member would refuse another.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<TrustTable>,
    /// Patches that fix the analyzed option files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub corrections: Vec<OptionFilePatch>,
    /// Inputs that were not provided but would help to determine the cause.
    pub missing_evidence: Vec<MissingEvidence>,
    /// Recognized harmless messages, with their counts.
    pub benign: Vec<BenignCount>,
    /// The periods in which the cluster was not whole or logged faults, oldest first.
    pub incidents: Vec<incident::Incident>,
    /// The number of the incident that `--incident` has restricted the document to. It is then the only one listed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub selected_incident: Option<usize>,
    /// The availability and other totals over all incidents. Absent without timestamps, and with `--incident`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub totals: Option<incident::IncidentTotals>,
    /// If the logs are from several clusters, `totals` is about the first, and these are about the others.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_totals: Vec<incident::IncidentTotals>,
    /// The cluster history merged from all logs: server runs, views, state transfers and inconsistency votes.
    pub history: ClusterHistory,
    /// Which node to bootstrap the cluster from. Present only if state files were found next to the logs, in a
    /// directory or an archive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bootstrap: Option<BootstrapAdvice>,
    /// What was compared. Present only in the result of `galera-rca compare`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comparison: Option<comparison::ComparisonScope>,
    /// The number of diagnoses left out because they are below the requested severity.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub hidden: usize,
    /// The number of diagnoses discarded by `--ignore`. They do not count toward the verdict.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub ignored: usize,
    /// The highest severity that counts toward the exit status, including hidden diagnoses. Refuted diagnoses do not
    /// count, and resolved ones count as a warning at most.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub worst_severity: Option<Severity>,
    /// The inputs and options that suggested commands repeat. Not serialized, so a redacted copy names no input.
    #[serde(skip)]
    pub invocation: invocation::Invocation,
    /// What the first screen of the original has, if this is a redacted copy. Not serialized.
    #[serde(skip)]
    pub original_screen: Option<ScreenSelection>,
    /// How complete the input was.
    #[serde(default)]
    pub coverage: InputCoverage,
    /// The steps that repair the cluster. `None` if there is nothing to repair, if the document describes the past, or
    /// in a redacted copy. Not serialized.
    #[serde(skip)]
    pub plan: Option<Plan>,
    /// The next step for this cluster, which every format shows as FIX.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fix: Option<FixOutline>,
    /// The faults, obstacles and node states from which `plan` was made. Empty if the planner has not run. Not serialized.
    #[serde(skip)]
    pub repairs: Repairs,
    /// What the planner has concluded besides its steps.
    #[serde(default)]
    pub recovery: recovery::RecoverySummary,
    /// Says which container platform the commands of the headline's diagnosis assume, if only the logs suggest it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assumption: Option<String>,
    /// Whether the commands for an open failure are those for a host only because no input shows the platform.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub assumes_host: bool,
    /// The command that will show that the fix has worked. Present only if no check of the cause is left to run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub success_check: Option<SuccessCheck>,
}

/// The choices that make the first screen fit a terminal. They depend on the lengths of names, which redaction changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScreenSelection {
    /// The rows that the proof of a fault may fill.
    pub proof_rows: usize,
    /// Whether each remark is shown, in the order of the screen.
    pub shown_remarks: Vec<bool>,
}

/// The end of the requested time range, and the state of each node at that time.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RangeEnd {
    pub at: ReportTimestamp,
    /// Sorted by node name.
    pub nodes: Vec<NodeStatus>,
}

/// A period in which no node of the cluster served clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClusterOutage {
    /// When the last node stopped serving clients. After a death that nothing noticed, the last sign of life.
    pub from: ReportTimestamp,
    /// By how many seconds the outage may have begun after `from`, and so be shorter than `seconds`. Absent if its start
    /// is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uncertain_seconds: Option<i64>,
    /// When the first node served clients again. Null if the outage lasts to the end of the logs.
    pub to: Option<ReportTimestamp>,
    /// True if only the log of a peer shows that return, so that the node may have been back before `to`. Absent otherwise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_end_earlier: bool,
    /// The duration in seconds, up to `to` or to the end of the logs.
    pub seconds: i64,
    /// False if the outage is open, and a node without current evidence may have been bootstrapped since.
    pub is_certain: bool,
}

impl ClusterOutage {
    /// Returns by how many seconds the outage may be shorter than `seconds`, unless its start and its end are known.
    pub fn possible_excess(&self) -> Option<i64> {
        self.may_end_earlier.then_some(self.seconds).or(self.uncertain_seconds)
    }
}

/// Identifies the program that produced the document.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ToolInfo {
    pub name: Cow<'static, str>,
    pub version: Cow<'static, str>,
    /// The number of active rules.
    pub rules: usize,
}

impl ToolInfo {
    /// Describes this program, running with `rule_count` active rules.
    pub fn with_rules(rule_count: usize) -> Self {
        Self { name: "galera-rca".into(), version: env!("CARGO_PKG_VERSION").into(), rules: rule_count }
    }
}

/// How complete the input was.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct InputCoverage {
    /// True if at least one input contained data from a database server.
    pub has_server_data: bool,
    /// True if an input could not be read, or could be read only in part.
    pub is_incomplete: bool,
    /// True if an input that may contain evidence could not be used at all. What the others show still holds, but it
    /// does not prove that the cluster is healthy.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_unused_evidence: bool,
    /// True if no log has a line in the requested time range.
    pub is_outside_window: bool,
    /// True if too little is known about a running node to call it healthy.
    pub is_inconclusive: bool,
    /// True if a log has a line of the level `ERROR`, even a harmless one.
    pub has_error_lines: bool,
    /// True if the records of old incidents were discarded to limit memory use.
    pub has_discarded_history: bool,
}

/// The overall health of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// Database logs were read and show no problem.
    Healthy,
    /// Something needs attention, or a failure occurred and is over.
    Warning,
    /// At the end of the evidence, a member is out of service, clients are failing or data is at risk.
    Failure,
    /// No problem was found, but health is not proven: a log ends with no sign that its server is alive, could not be
    /// read, or has no line in the requested time range.
    Unknown,
}

/// Describes one input file.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct InputSummary {
    /// The file name as the user specified it.
    pub name: String,
    pub node: String,
    /// The detected log format, whose envelope was removed from each line.
    pub format: String,
    pub lines: u64,
    /// The size in bytes after decompression.
    pub bytes: u64,
    pub first_time: Option<ReportTimestamp>,
    pub last_time: Option<ReportTimestamp>,
    /// Problems that occurred while reading the file.
    pub problems: Vec<String>,
}

impl InputSummary {
    /// Returns the latest timestamp in `inputs`, or `None` if none has timestamps.
    pub fn latest_time(inputs: &[Self]) -> Option<ReportTimestamp> {
        inputs.iter().filter_map(|input| input.last_time).max_by_key(|time| time.instant())
    }

    /// Returns whether the input is read as lines of text, unlike a certificate or the description of a container.
    pub fn has_lines(&self) -> bool {
        !self.format.is_empty() && self.format != PEM_FORMAT
    }
}

/// Facts about the whole cluster, taken from the logs.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct ClusterInfo {
    pub name: Option<String>,
    /// The name of the cluster in logs exported from a log aggregator: the value of the `--cluster-by` field, or a
    /// namespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
    /// True if the nodes run different server release series or different provider versions at the end of the logs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub mixed: bool,
    /// Present if the logs use several time zones: the one to which all times are converted, as `UTC` or as in `the
    /// local time of db1`. Quoted lines are left as printed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
    pub nodes: Vec<NodeInfo>,
}

impl ClusterInfo {
    /// Returns whether `node` runs standalone and its log shows no earlier run with Galera either.
    pub fn is_without_galera(&self, node: &NodeStatus) -> bool {
        let info = self.nodes.iter().find(|info| info.name == node.node);
        node.own_log
            && [Some(node.state), node.last_state].contains(&Some(OperationalState::Standalone))
            && info.is_some_and(|info| info.provider_version.is_none() && info.uuids.is_empty())
    }

    /// Returns whether `node` does not serve clients. A server that has never had Galera is no member, and does not count.
    pub fn is_member_out_of_service(&self, node: &NodeStatus) -> bool {
        node.is_out_of_service() && !self.is_without_galera(node)
    }

    /// Returns a sentence that lists each node's server and Galera versions, or `None` if the versions are not mixed.
    pub fn mixed_versions_note(&self) -> Option<String> {
        if !self.mixed {
            return None;
        }
        let mut descriptions = Vec::new();
        for node in &self.nodes {
            let server = node.server_version.as_deref().and_then(Version::parse);
            let provider = node.provider_version.as_deref().and_then(Version::parse_provider);
            let versions = match (server, provider) {
                (Some(server), Some(provider)) => format!("{server} (Galera {provider})"),
                (Some(server), None) => server.to_string(),
                (None, Some(provider)) => format!("(Galera {provider})"),
                (None, None) => continue,
            };
            descriptions.push(format!("{} {versions}", node.name));
        }
        Some(format!("The nodes run different versions: {}.", descriptions.join(", ")))
    }
}

/// Facts about one node, taken from its log.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct NodeInfo {
    pub name: NodeId,
    pub server_version: Option<String>,
    pub provider_version: Option<String>,
    /// The protocol versions that its group last used, as gcs/repl/appl: `5/11/4`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub protocols: Option<String>,
    /// The version of its backup program, if that program's log was provided.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup_version: Option<String>,
    pub address: Option<String>,
    /// The number of server processes seen in the log.
    pub starts: usize,
    /// How the last process ended: `running`, `shutdown`, `abort`, `crash`, `killed`, `silent` (its log ends while
    /// those of its peers continue), `recovery` or `unknown`.
    pub last_ending: ProcessEnding,
    /// The host, pod or container that the journal, syslog or a log store names.
    pub host: Option<String>,
    /// True if `host` is a machine whose name is not that of the node, apart from its domain.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub differs_from_host: bool,
    /// The node's most recent UUIDs in the group, oldest first. Each start generates a new one.
    #[serde(default)]
    pub uuids: Vec<String>,
}

/// A root cause with its evidence, symptoms, checks and remedy.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Diagnosis {
    /// The position in the report, starting at 1 for the headline.
    pub rank: usize,
    /// Why the diagnosis ranks below the previous one or, for the first, above the next one.
    #[serde(default)]
    pub rank_reason: String,
    /// 16 hexadecimal digits derived from the cluster, rule, node and start of the latest incident. Analyzing the same
    /// lines always gives the same id. A redacted document has different ids.
    #[serde(default)]
    pub id: String,
    /// The id of the rule that produced the diagnosis.
    pub rule: String,
    /// The kind of evidence that the diagnosis comes from.
    #[serde(default)]
    pub source: Source,
    pub title: String,
    pub category: String,
    /// An open diagnosis is an error or critical if and only if it has an `effect`.
    pub severity: Severity,
    /// What the fault does to the cluster at the end of the evidence. Present only for an open failure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effect: Option<Effect>,
    /// The confidence in the diagnosis, from 0 to 1.
    pub confidence: f64,
    /// The confidence as reports show it: `high` (0.9 or more), `medium` (0.7 or more) or `low`.
    #[serde(default)]
    pub confidence_level: ConfidenceLevel,
    /// How well the log rule is proven. `never-seen` has already lowered `confidence`. Absent for findings that do not
    /// come from a log, and for a user's rule whose examples have no origin.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maturity: Option<Maturity>,
    /// The node at fault, or several nodes separated by commas. If the logs do not identify it, this is the node that
    /// observed the fault.
    #[schemars(with = "String")]
    pub node: NodeList,
    /// False if `node` only observed the fault of a peer that the logs do not name.
    pub node_known: bool,
    /// The label and the name of its cluster, as far as they are known. A document can cover several clusters.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub cluster: String,
    /// The connection or statement that causes a stall.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connection: Option<stall::BlockingConnection>,
    /// Details of a stall. Present only if the diagnosis comes from snapshots of running nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stall: Option<stall::StallDetails>,
    /// The crash that the fault is or has caused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crash: Option<Box<crash::CrashSummary>>,
    /// Sentences on the known defects that the failure may be, and on the age of the release. Present only for a crash or
    /// a known defect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub release_advice: Option<String>,
    /// The nodes whose logs show the fault.
    pub observed_by: Vec<NodeId>,
    /// The one of them that is the subject of `cause`, unless that node is at fault itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observer: Option<NodeId>,
    pub first_seen: Option<ReportTimestamp>,
    pub last_seen: Option<ReportTimestamp>,
    /// The time of `first_seen` in cluster time, which is adjusted for clock skew.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub began: Option<ReportTimestamp>,
    /// The most recent occurrence. Absent for a fault that no line with a time shows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latest: Option<Occurrence>,
    pub count: u64,
    pub cause: String,
    pub why: String,
    pub impact: String,
    pub evidence: Vec<Evidence>,
    /// The symptoms folded under this diagnosis.
    pub explains: Vec<FoldedSymptom>,
    /// Other causes that are still possible.
    pub alternatives: Vec<AlternativeCause>,
    /// Alternative causes that the logs prove or rule out, proven ones first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub settled: Vec<DecidedAlternative>,
    /// Commands that confirm or refute the diagnosis.
    pub verify: Vec<DiagnosisCheck>,
    pub remedy: Vec<RemedyStep>,
    pub references: Vec<String>,
    /// Present if the fault is resolved: the time since which all affected nodes have been back in service.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub in_service_since: Option<ReportTimestamp>,
    /// What shows that the fault is resolved. Present if and only if `in_service_since` is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resolution: Option<Resolution>,
    /// The combined result of the checks, set by `galera-rca verify`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verified: Option<CheckOutcome>,
    /// The role of the rule, such as cause or symptom. Absent for a check that reports only a risk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
    /// True if the message only reports that an earlier step failed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub follows_error: bool,
    /// True if current files show that the cause has been removed, although the outage continues.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_corrected: bool,
    /// The condition that the log shows to have failed, if the input does not show whether it is met now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undecided: Option<UndecidedCondition>,
    /// The setting that the files show to have put the data at risk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause_in_files: Option<String>,
    /// The kinds of fault to which the rule belongs, such as `server-death`. Later versions may add further ones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<String>")]
    pub tags: Vec<Tag>,
    /// True for advice on the configuration outside `galera-rca check`. It has the severity `info`, and sets no verdict.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_suggestion: bool,
}

/// The period of one occurrence of a fault, in cluster time.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Occurrence {
    pub from: ReportTimestamp,
    /// The time of its last line, or of its resolution.
    pub to: ReportTimestamp,
}

/// A condition that a node must meet in order to start and join, and for which the input lacks a fact.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct UndecidedCondition {
    /// The condition, as a sentence.
    pub requirement: String,
    /// The read-only command that decides it.
    pub run: String,
}

impl Diagnosis {
    /// Returns a sentence that states when and how the fault was resolved, or `None` if it is unresolved.
    pub fn recovery_note(&self) -> Option<String> {
        let time = self.in_service_since?.format_date_time();
        Some(match self.resolution {
            Some(Resolution::LaterStart) => {
                format!("This problem did not recur when the server was started at {time}.")
            }
            Some(Resolution::Reconnect) => format!("The connection was restored at {time}."),
            Some(Resolution::Replication) => format!("Asynchronous replication was started again at {time}."),
            Some(Resolution::Status) => "The node was in service again when its status was queried.".to_owned(),
            Some(Resolution::OtherDirectory) => {
                "These lines describe another data directory than the present one.".to_owned()
            }
            Some(Resolution::QuietPeriod) => format!("This problem has not recurred since {time}."),
            Some(Resolution::Rejoin | Resolution::Restart | Resolution::Sst) | None => {
                format!("Resolved at {time}.")
            }
        })
    }

    /// Returns whether the root cause is unknown: the rule describes a consequence, and no other diagnosis explains it.
    pub fn is_symptom(&self) -> bool {
        self.role == Some(Role::Symptom) && self.source == Source::Log
    }

    /// Returns whether the diagnosis comes from `galera-rca compare`.
    pub fn is_comparison(&self) -> bool {
        self.source == Source::Compare
    }
}

/// The kind of evidence that a diagnosis comes from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Source {
    /// A rule has matched lines of a log.
    #[default]
    Log,
    /// A check of option files or certificates has failed.
    Check,
    /// A check of status variables has failed, or `collect` could not reach a node.
    Status,
    /// A stall rule holds on the snapshots of running nodes.
    Stall,
    /// `galera-rca compare` has found a difference between the nodes.
    Compare,
    /// The cluster model shows an effect that no other diagnosis explains.
    Model,
}

/// What an open fault does to the cluster, from the mildest effect to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Effect {
    /// Clients or peers are getting errors or are blocked, although no member is known to be out of service.
    ClientsFailing,
    /// A member is out of service.
    MemberOut,
    /// No member is in service.
    ClusterDown,
    /// The data of the nodes differs, or is about to be lost.
    DataAtRisk,
}

/// What shows that a fault is resolved.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Resolution {
    /// The node rejoined the primary component.
    Rejoin,
    /// The node reached its peers again. It may be out of service for another reason.
    Reconnect,
    /// The node was restarted and served clients again.
    Restart,
    /// The node received an SST and served clients again.
    Sst,
    /// The fault did not recur at a later start of the server. The node may still be down for another reason.
    LaterStart,
    /// An asynchronous replica was started again.
    Replication,
    /// The server was using another data directory than its present one, such as an empty mount point.
    OtherDirectory,
    /// The fault has not recurred for some time.
    QuietPeriod,
    /// The node was in service when its status was queried. `in_service_since` is then the end of the logs.
    Status,
}

keyword_enum! {
    /// The confidence in a diagnosis, as reports show it.
    #[derive(Default)]
    pub enum ConfidenceLevel {
        /// Less than 0.7.
        #[default]
        Low,
        /// At least 0.7 and less than 0.9.
        Medium,
        /// At least 0.9.
        High,
    }
}

impl ConfidenceLevel {
    /// Returns the level of a confidence between 0 and 1.
    pub fn from_confidence(confidence: f64) -> Self {
        match confidence {
            0.9.. => Self::High,
            0.7.. => Self::Medium,
            _ => Self::Low,
        }
    }
}

/// A log line that proves, supports or contradicts a diagnosis.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Evidence {
    pub input: String,
    pub line: u64,
    // A line of a log has one node. A line of another file has all nodes of the check that cites it.
    #[schemars(with = "String")]
    pub node: NodeList,
    pub time: Option<ReportTimestamp>,
    /// The text of the line, with control characters escaped.
    pub text: String,
    pub role: EvidenceRole,
    /// What the line proves by its position rather than its content, such as `last line that the server logged`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub note: String,
    /// The decisive words of `text`, which reports highlight. Absent if the whole message is decisive.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub deciding: String,
}

/// How a log line bears on the diagnosis.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum EvidenceRole {
    Decisive,
    Supports,
    Contradicts,
}

/// A symptom that is folded under the diagnosis of its cause.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct FoldedSymptom {
    pub rule: String,
    #[serde(skip)]
    pub tags: Vec<Tag>,
    pub title: String,
    #[schemars(with = "String")]
    pub node: NodeList,
    pub count: u64,
    /// The start in cluster time and the first line of the symptom. Available only if its log was indexed; not
    /// serialized.
    #[serde(skip)]
    pub first: Option<Box<(Option<chrono::NaiveDateTime>, Evidence)>>,
}

/// Another cause that is still possible.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct AlternativeCause {
    pub cause: String,
    /// A command that distinguishes this cause from the diagnosed one. May be empty.
    pub check: String,
    /// The id of the condition that `check` tests, such as `inodes`. Absent for any other command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub condition: Option<String>,
    /// Describes the output of `check` that confirms this cause. Absent if the rule does not say.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub confirms: String,
    /// Where to run `check`.
    pub on: String,
    /// The remedy for this cause, if the rule has one for each.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub repair: String,
    /// A command that prints the values of the arguments missing from `check`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub lookup_command: String,
    /// The result of `check`, if it is a search in one of the input logs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub answer: Option<CheckOutcome>,
    /// How to run and evaluate `check`. Not serialized.
    #[serde(skip)]
    pub spec: check::CheckSpec,
    /// How the logs can prove or rule out this cause. Not serialized.
    #[serde(skip)]
    pub settled_by: Option<SettledBy>,
}

/// An alternative cause that the logs prove or rule out.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DecidedAlternative {
    pub cause: String,
    /// True if the cause is proven, false if it is ruled out.
    pub holds: bool,
    /// The position of the line that proves the cause, or the reason that rules it out.
    pub why: String,
}

impl DecidedAlternative {
    /// Formats the decision, its reason and the cause for a report.
    pub fn summary(&self) -> String {
        format!("{} ({}): {}", if self.holds { "Confirmed" } else { "Ruled out" }, self.why, self.cause)
    }
}

/// A group of similar log messages that no rule explains.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct UnexplainedSummary {
    pub level: Level,
    /// The message with its variable parts masked.
    pub template: String,
    pub count: u64,
    pub node: NodeId,
    pub input: String,
    /// The line number of the first occurrence, to which `time` and `text` also refer.
    pub line: u64,
    pub time: Option<ReportTimestamp>,
    pub text: String,
}

/// An additional input that would help the analysis, and the reason why.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct MissingEvidence {
    pub what: String,
    pub why: String,
}

impl MissingEvidence {
    /// Formats the request as a sentence, as in `Provide the error log of db2: db2 was a member of the cluster.`
    pub fn summary(&self) -> String {
        format!("Provide {}: {}.", self.what, self.why.trim_end_matches('.'))
    }
}

/// The number of occurrences of a known harmless message.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct BenignCount {
    pub rule: String,
    pub title: String,
    /// What the message means, in one or more sentences.
    #[serde(default)]
    pub meaning: String,
    pub count: u64,
}

impl Document {
    /// Creates a document with no inputs and the verdict `Unknown`.
    pub fn empty(tool: ToolInfo) -> Self {
        Self {
            schema: SCHEMA.into(),
            tool,
            inputs: Vec::new(),
            left_out: Vec::new(),
            cluster: ClusterInfo::default(),
            verdict: Verdict::Unknown,
            headline: Headline::default(),
            recovered: false,
            now: Vec::new(),
            range_end: None,
            cluster_outage: None,
            serves: node_status::Answer::Unknown,
            service: None,
            has_no_reserve: false,
            data: None,
            data_summary: None,
            is_service_dated: false,
            explanation: explanation::Explanation::default(),
            causes: Vec::new(),
            leads: Vec::new(),
            changes: Vec::new(),
            other_events: Vec::new(),
            diagnoses: Vec::new(),
            unexplained: Vec::new(),
            startup: Vec::new(),
            tls: None,
            corrections: Vec::new(),
            missing_evidence: Vec::new(),
            benign: Vec::new(),
            incidents: Vec::new(),
            selected_incident: None,
            totals: None,
            other_totals: Vec::new(),
            history: ClusterHistory::default(),
            bootstrap: None,
            comparison: None,
            hidden: 0,
            ignored: 0,
            worst_severity: None,
            coverage: InputCoverage::default(),
            invocation: invocation::Invocation::default(),
            original_screen: None,
            plan: None,
            fix: None,
            repairs: Repairs::default(),
            recovery: recovery::RecoverySummary::default(),
            assumption: None,
            assumes_host: false,
            success_check: None,
        }
    }

    /// Returns the zone of cluster times, such as ` (in UTC)`, or an empty string if that is the zone of every log.
    /// Cluster times are converted to UTC when the zone is known.
    pub fn time_zone_suffix(&self) -> String {
        let is_not_utc = |time: ReportTimestamp| time.offset().is_some_and(|offset| offset != 0);
        let has_other_zone = self.inputs.iter().any(|input| input.first_time.is_some_and(is_not_utc));
        let zone = self.cluster.time_zone.as_deref().or(has_other_zone.then_some("UTC"));
        zone.map_or_else(String::new, |zone| format!(" (in {zone})"))
    }

    /// Returns a sentence that qualifies "no problems found" if the logs are only a short excerpt.
    pub fn short_log_caveat(&self) -> Option<&'static str> {
        const MIN_LINES_FOR_HEALTH: u64 = 30;
        let lines: u64 = self.inputs.iter().map(|input| input.lines).sum();
        (!self.cluster.nodes.is_empty() && lines < MIN_LINES_FOR_HEALTH)
            .then_some("These few lines cannot show that the cluster is healthy. Pass the complete log.")
    }
}

fn is_zero(count: &usize) -> bool {
    *count == 0
}

/// Returns the words that a report uses for the target of a command when no node name is known.
pub fn run_on_label(target: RunOn) -> &'static str {
    match target {
        RunOn::This => "this node",
        RunOn::Peer => "peer",
        RunOn::Donor => "donor",
        RunOn::Joiner => "joiner",
        RunOn::Every => "every node",
        RunOn::Client => "any client",
    }
}
