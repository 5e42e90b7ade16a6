//! Decides what the origin of an inconsistency changes in its finding: the nodes at fault, the confidence, the rank, and
//! what the planner knows about the data. [`super::text`] writes the result.

use galera_rca_document::data::DataAnswer;
use galera_rca_document::{EvidenceRole, Source};
use galera_rca_model::cluster::local_changes::{LocalChange, LocalChangeKind};
use galera_rca_model::cluster::votes::Ballot;
use galera_rca_model::statement::Subject;
use galera_rca_plan::fault::DataDifference;
use galera_rca_rules::schema::Role;
use galera_rca_rules::tables::{SettingEffect, settings};
use galera_rca_text::printable::sanitize;

use super::text::{add_origin, list_names};
use super::{Proof, SETTING_CHECK, Sources, Trace, is_follow_up, to_ids};
use crate::check::setting_differences::Difference;
use crate::check::{self, CheckFinding};
use crate::description::MAX_EVIDENCE_LINES;
use crate::finding::Finding;

/// The data that is at risk although the positions of the nodes are equal.
pub(super) struct DataRisk<'t> {
    pub answer: DataAnswer,
    pub nodes: Vec<&'t str>,
    pub affected: AffectedData<'t>,
}

/// What differs on the nodes of a [`DataRisk`].
pub(super) enum AffectedData<'t> {
    /// The rows that this filter has kept from the other nodes.
    LocalRows(&'t Difference),
    Rows,
    /// Definitions or accounts.
    Catalog,
}

/// Returns `root` with the origin that `trace` has found. A setting or a proven difference replaces its text, and makes a
/// finding even without a `root`.
pub(super) fn explain<'a>(trace: &Trace<'_>, root: Option<Finding<'a>>, sources: &Sources<'_>) -> Option<Finding<'a>> {
    let check = choose_check(trace).map(|check| CheckFinding { containers: sources.platforms.clone(), ..check });
    let replaces_text = check.is_some();
    let check_finding = check.and_then(|check| check::to_finding(check, Source::Check));

    let mut finding = match (check_finding, root) {
        (Some(check), Some(root)) => reattribute(trace, root, check),
        (Some(only), None) | (None, Some(only)) => only,
        (None, None) => return None,
    };

    finding.scope.difference = trace.has_origin().then(|| data_difference(trace));
    finding.text = add_origin(finding.text, trace, replaces_text, sources);
    Some(finding)
}

/// Returns the check whose text replaces that of the rule, if the origin says more than the rule can.
fn choose_check(trace: &Trace<'_>) -> Option<CheckFinding> {
    let blamed = trace.blamed();
    let Some(first) = blamed.first() else {
        let change = trace.change.as_ref().filter(|_| trace.proof == Proof::Differs && trace.vote.is_none())?;
        return Some(CheckFinding::for_nodes("skipped-statement-left-difference", &change.affected_now));
    };
    let (check_id, names) = if trace.causes.is_empty() {
        ("setting-probably-caused-inconsistency", first.label())
    } else {
        (SETTING_CHECK, if blamed.len() == 1 { first.label() } else { list_names(blamed) })
    };
    let mut finding = check::settings::describe(check_id, first).with_text("variable", names);
    finding.evidence.extend(blamed[1..].iter().filter_map(|other| other.evidence().into_iter().next()));
    Some(finding)
}

/// Makes the finding of a rule a cause with the rule ID, the text, the nodes at fault and the confidence of `check`. It
/// gets the evidence of both, and the higher precedence.
fn reattribute<'a>(trace: &Trace<'_>, mut root: Finding<'a>, check: Finding<'a>) -> Finding<'a> {
    // A node that lacks a setting has no line for it, and that of another node says little.
    let has_own_line =
        trace.blamed().first().is_some_and(|setting| setting.wrong().iter().any(|value| value.line().is_some()));
    let mut lines = check.observed.evidence;
    for line in lines.iter_mut().skip(usize::from(has_own_line)) {
        line.role = EvidenceRole::Supports;
    }

    let observed = &mut root.observed;
    observed.evidence.splice(0..0, lines);
    observed.evidence.sort_by_key(|line| line.role);
    observed.evidence.truncate(MAX_EVIDENCE_LINES);
    if has_own_line {
        observed.count = 1;
    }

    observed.node = check.observed.node;
    observed.confidence = check.observed.confidence;
    observed.follows_error = false;
    root.scope.is_unproven = false;

    let precedence = root.precedence.max(check.precedence);
    Finding { rule: check.rule, role: Some(Role::Cause), precedence, text: check.text, ..root }
}

/// Tells the planner which nodes have every change, and which must be rebuilt although they are members.
fn data_difference(trace: &Trace<'_>) -> DataDifference {
    let (complete, lacking) = match &trace.change {
        Some(LocalChange { kind: LocalChangeKind::Imported { .. }, affected_now, .. }) => {
            (to_ids(affected_now), Vec::new())
        }
        Some(change) => (to_ids(&change.unaffected_now), to_ids(&change.affected_now)),
        None if trace.has_skipped_rows => (to_ids(&trace.succeeding), to_ids(&trace.failing)),
        None => Default::default(),
    };

    let may_have_wrong_rows = trace.may_have_wrong_rows();
    let filtered = trace.causes.iter().find_map(|cause| cause.excluded_databases().first().copied());
    let altered = trace.statement().filter(|_| may_have_wrong_rows).and_then(|statement| statement.object.as_deref());
    let table = trace.vote.as_ref().and_then(Ballot::affected_table).or(altered);

    DataDifference {
        complete,
        outdated: if may_have_wrong_rows && trace.is_failure() { lacking } else { Vec::new() },
        incomplete: Vec::new(),
        with_local_rows: trace.filter_with_local_rows().map(|filter| to_ids(&filter.wrong_nodes())).unwrap_or_default(),
        rows_to_compare: filtered.or(table).map(sanitize),
    }
}

impl Trace<'_> {
    /// Returns whether a change or a setting is known as the origin.
    pub(super) fn has_origin(&self) -> bool {
        self.change.is_some() || !self.blamed().is_empty()
    }

    /// Returns whether neither a setting nor an imported tablespace explains why the nodes differ.
    pub(super) fn is_cause_unknown(&self) -> bool {
        let is_import = matches!(self.change, Some(LocalChange { kind: LocalChangeKind::Imported { .. }, .. }));
        self.blamed().is_empty() && !is_import
    }

    /// Returns the filter among the causes that has kept rows on the nodes that have it.
    pub(super) fn filter_with_local_rows(&self) -> Option<&Difference> {
        self.causes.iter().find(|cause| cause.effect().is_some_and(SettingEffect::keeps_rows_local))
    }

    /// Returns what is at risk, if a filter has kept rows local, or if the nodes differ although all are members.
    pub(super) fn data_risk(&self) -> Option<DataRisk<'_>> {
        if let Some(filter) = self.filter_with_local_rows() {
            let affected = AffectedData::LocalRows(filter);
            return Some(DataRisk { answer: DataAnswer::AboutToBeLost, nodes: filter.wrong_nodes(), affected });
        }
        if !self.is_failure() || self.vote.is_some() {
            return None;
        }

        let nodes: Vec<&str> = match &self.change {
            Some(change) => change.affected_now.clone(),
            None => self.failing.iter().map(String::as_str).collect(),
        };
        let affected = if self.may_have_wrong_rows() { AffectedData::Rows } else { AffectedData::Catalog };
        Some(DataRisk { answer: DataAnswer::MayDiffer, nodes, affected })
    }

    /// Returns the settings that are known to cause the errors, for an input that does not show their values.
    pub(super) fn suspected_settings(&self) -> Vec<&'static str> {
        let mut names = Vec::new();
        let is_follow_up = self.change.as_ref().is_some_and(is_follow_up);
        for entry in settings().equal.iter().filter(|_| !is_follow_up) {
            let name = entry.names.first().map_or("", String::as_str);
            let is_named = |message: &str| message.to_lowercase().replace('-', "_").contains(name);
            let is_suspect = if self.has_skipped_rows {
                entry.effect == SettingEffect::SkipsRows
            } else {
                self.errors.iter().any(|(code, message)| entry.explains(*code, message) || is_named(message))
            };
            let name = if name.starts_with("plugin ") { "plugin_load_add" } else { name };
            if is_suspect && !names.contains(&name) {
                names.push(name);
            }
        }
        names
    }

    /// Returns whether the failing nodes may have stored other rows, so that repeating a statement would not repair them.
    pub(super) fn may_have_wrong_rows(&self) -> bool {
        let changes_rows = |change: &LocalChange<'_>| match &change.kind {
            LocalChangeKind::Skipped { statement, .. } => {
                matches!(statement.subject(), Subject::Columns | Subject::Rows)
            }
            LocalChangeKind::Imported { .. } => false,
        };
        self.has_skipped_rows || self.change.iter().chain(&self.further_changes).any(changes_rows)
    }
}
