//! The typed result that every source of diagnoses produces: log rules, configuration checks, status snapshots, stall
//! rules, comparisons and the cluster model.
//!
//! [`crate::diagnose`] folds and ranks findings by these values alone. Their text is written afterward.

use chrono::NaiveDateTime;
use galera_rca_document::check::CheckSpec;
use galera_rca_document::node_id::{NodeId, NodeList};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Effect, Evidence, FoldedSymptom, Resolution, Source};
use galera_rca_log::parse::errno::Errno;
use galera_rca_model::cluster::incidents::IncidentId;
use galera_rca_plan::fault::DataDifference;
use galera_rca_readiness::{Obstacle, Requirement};
use galera_rca_rules::schema::{ResolvedBy, Role, Severity};
use galera_rca_rules::tag::Tag;

use crate::description::Description;

/// One problem that one source has found.
pub(crate) struct Finding<'a> {
    pub source: Source,
    /// The id of the rule or check.
    pub rule: &'a str,
    /// `None` for a configuration check, which reports a risk rather than something that happened.
    pub role: Option<Role>,
    pub severity: Severity,
    /// How well the finding explains the evidence, from 0 to 1. It orders findings that are otherwise equal. Unlike the
    /// confidence, it does not depend on how well the rule is proven or on which logs are missing.
    pub precedence: f64,
    pub observed: ObservedFault,
    pub scope: Scope<'a>,
    pub text: Box<dyn FindingText + 'a>,
}

/// Writes the sentences and commands of a finding.
pub(crate) trait FindingText {
    /// Fills the text of the rule with `observed` and with the values that the source has captured.
    fn describe(&self, observed: &ObservedFault) -> Description;

    /// Returns the checks and alternatives that name a condition. Only log rules have such.
    fn conditions(&self) -> RuleConditions {
        RuleConditions::default()
    }
}

/// The conditions that a rule names, each with the nodes on which it is decided.
#[derive(Default)]
pub(crate) struct RuleConditions {
    /// Those that are unmet if the usual cause is present.
    pub checks: Vec<CheckSpec>,
    /// Those that are unmet if another cause is.
    pub alternatives: Vec<CheckSpec>,
    /// Whether the message names no usual cause, and the alternatives are the likely ones.
    pub has_no_usual_cause: bool,
}

/// The data observed for one finding. Most fields are copied to the fields of the same name in its diagnosis. Evidence
/// lines are escaped.
#[derive(Default)]
pub(crate) struct ObservedFault {
    /// Confidence from 0 to 1.
    pub confidence: f64,
    /// The nodes at fault, if known.
    pub node: Option<NodeList>,
    /// The nodes in whose logs or files the fault appears.
    pub observed_by: Vec<NodeId>,
    /// The other nodes that the lines mention, such as the donor of a failed joiner.
    pub peers: Vec<NodeId>,
    pub first_seen: Option<ReportTimestamp>,
    pub last_seen: Option<ReportTimestamp>,
    /// The time of `first_seen` after clock correction.
    pub began: Option<NaiveDateTime>,
    /// Start of the most recent occurrence, by the clock of its log.
    pub onset: Option<ReportTimestamp>,
    /// The key of the cluster in diagnosis ids.
    pub cluster: Option<String>,
    /// Start and end of the most recent occurrence in clock-corrected time.
    pub latest: Option<(NaiveDateTime, NaiveDateTime)>,
    pub follows_error: bool,
    /// The cluster time at which peers first lost contact because of the fault. A stalled node logs its stall much later.
    pub first_lost_contact: Option<NaiveDateTime>,
    /// Number of matching lines.
    pub count: u64,
    pub evidence: Vec<Evidence>,
    /// The consequences that are folded under this finding.
    pub explains: Vec<FoldedSymptom>,
    /// `None` while the fault may still be active.
    pub resolved: Option<Resolved>,
}

/// When and how a fault ended.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Resolved {
    /// The time as printed in the log.
    pub since: ReportTimestamp,
    /// The same time on the cluster's clock.
    pub at: NaiveDateTime,
    pub how: Resolution,
}

/// How a finding relates to the cluster and to other findings.
#[derive(Default)]
pub(crate) struct Scope<'a> {
    /// `None` for a finding about the present that is not tied to an outage.
    pub incident: Option<IncidentId>,
    /// The nodes whose open outage the finding belongs to.
    pub nodes_out: Vec<NodeId>,
    /// The effect that the source has observed itself, such as blocked commits.
    pub effect: Option<Effect>,
    /// What ends the fault. Only log rules declare it.
    pub resolved_by: Option<ResolvedBy>,
    /// The lines are errors that a start, transfer or backup in progress is retrying.
    pub is_retried: bool,
    /// The fault is a condition that lasts until a restart, and endangers neither data nor service.
    pub is_standing: bool,
    /// Only a rule that was never seen in a real log reports the fault, and it is not about damaged or differing data.
    pub is_unproven: bool,
    /// The cluster time up to which the log would show a repetition of the last line. Only log rules have one.
    pub observed_until: Option<NaiveDateTime>,
    /// The cluster time of the rule's own last line. Its consequences can be logged much later. Only log rules have one.
    pub last_own_line: Option<NaiveDateTime>,
    /// The fault is a loss of contact or only an absence, and its nodes have been shut down cleanly.
    pub is_on_stopped_nodes: bool,
    /// The fault is the silent end of a server, which is dated by the last line before it.
    pub is_silent_end: bool,
    /// The fault keeps a stopped cluster from forming a primary component.
    pub prevents_bootstrap: bool,
    /// The lines are about a state transfer.
    pub is_transfer: bool,
    /// The errors of system calls that the lines report.
    pub errors: Vec<Errno>,
    /// The tags of the log rule.
    pub tags: Vec<Tag>,
    /// The condition that the lines of a log rule show to have been unmet.
    pub fails: Option<Requirement>,
    /// The obstacle that a check has found in the files.
    pub obstacle: Option<Obstacle>,
    /// How the data of the nodes differs, if the fault is an inconsistency whose origin is known.
    pub difference: Option<DataDifference>,
    /// The ids of the rules from other sources whose findings this one confirms or causes.
    pub explains: &'a [String],
    /// The finding shows only that a node is out of service, which a failure of that node explains.
    pub is_state: bool,
    /// The finding is a remark on the configuration that threatens neither the service nor the next start.
    pub is_advice: bool,
    /// The rule has a repair, so the finding is worth listing even if it names no cause.
    pub has_repair: bool,
    /// The platform shows that the fault keeps the servers of its nodes from running now.
    pub prevents_start: bool,
}

impl ObservedFault {
    /// Returns the nodes at fault or, if they are unknown, the nodes that observed the fault.
    pub(crate) fn nodes(&self) -> NodeList {
        self.node.clone().unwrap_or_else(|| self.observed_by.iter().collect())
    }
}

impl Finding<'_> {
    /// Returns what its source says about it.
    pub(crate) fn describe(&self) -> Description {
        self.text.describe(&self.observed)
    }

    /// Iterates over the nodes at fault or, if they are unknown, the nodes that observed the fault.
    pub(crate) fn nodes(&self) -> impl Iterator<Item = &NodeId> {
        let observers = self.observed.observed_by.iter().filter(|_| self.observed.node.is_none());
        self.observed.node.iter().flat_map(NodeList::iter).chain(observers)
    }

    /// Returns whether `node` is at fault or has observed the fault.
    pub(crate) fn involves(&self, node: &NodeId) -> bool {
        self.nodes().any(|own| own == node) || self.observed.observed_by.contains(node)
    }

    pub(crate) fn has_tag(&self, tag: Tag) -> bool {
        self.scope.tags.contains(&tag)
    }

    /// Returns whether the fault may still be active.
    pub(crate) fn is_open(&self) -> bool {
        self.observed.resolved.is_none()
    }

    /// Returns whether the fault may still be active and is at least an error.
    pub(crate) fn is_open_error(&self) -> bool {
        self.is_open() && self.severity >= Severity::Error
    }
}
