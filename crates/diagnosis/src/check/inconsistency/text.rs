//! Writes the origin of an inconsistency into its diagnosis: the cause, the events of the chain, and the corrections.

use crate::description::{Description, InconsistencyOrigin};
use galera_rca_document::data::DataStatement;
use galera_rca_document::incident::{EventKind, KeyEvent};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{DiagnosisCheck, RemedyStep};
use galera_rca_model::cluster::local_changes::LocalChangeKind;
use galera_rca_model::cluster::votes::Ballot;
use galera_rca_model::cluster::{ClusterModel, Moment};
use galera_rca_plan::fault::Start;
use galera_rca_rules::schema::{CommandClass, FollowUp, RemedyKind, Risk, RunOn, StepTarget, Verify};
use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_name_list;

use super::origin::{AffectedData, DataRisk};
use super::{Proof, Sources, Trace, to_ids};
use crate::check::CheckFinding;
use crate::check::compare::CatalogDifferences;
use crate::check::setting_differences::Difference;
use crate::finding::{FindingText, ObservedFault};
use crate::write::commands::checks::build_checks;
use crate::write::history::log_position;

/// The text of a rule or check, and what the origin adds to it. Everything is escaped.
struct TracedText<'a> {
    base: Box<dyn FindingText + 'a>,
    /// The sentences that follow the cause of `base`.
    sentences: Vec<String>,
    /// The checks that precede those of `base`.
    checks: Vec<DiagnosisCheck>,
    /// The remedies that replace those of `base` if a setting is blamed, and else precede them.
    remedies: Vec<RemedyStep>,
    is_setting_blamed: bool,
    origin: Option<InconsistencyOrigin>,
}

impl FindingText for TracedText<'_> {
    fn describe(&self, observed: &ObservedFault) -> Description {
        let mut text = self.base.describe(observed);
        text.cause.remarks.extend_from_slice(&self.sentences);
        text.verify.splice(0..0, self.checks.iter().cloned());
        if self.is_setting_blamed {
            text.remedy.clear();
        }
        text.remedy.splice(0..0, self.remedies.iter().cloned());
        Description { origin: self.origin.clone(), ..text }
    }
}

/// Returns `base` with the origin that `trace` has found. `replaces_text` is whether `base` is the text of a check that
/// has replaced that of the rule.
pub(super) fn add_origin<'a>(
    base: Box<dyn FindingText + 'a>,
    trace: &Trace<'_>,
    replaces_text: bool,
    sources: &Sources<'_>,
) -> Box<dyn FindingText + 'a> {
    let events = events(trace, sources.model);
    let mut sentences = describe_origin(trace, &events, replaces_text, sources.model);
    let mut checks = Vec::new();
    let mut remedies = Vec::from_iter(trace.blamed().iter().map(correction));

    if trace.is_cause_unknown() {
        let suspects = if trace.are_settings_known { Vec::new() } else { trace.suspected_settings() };
        sentences.extend(describe_candidates(trace, &suspects));
        checks = compare_command(&suspects, sources);
        remedies.extend(warn_of_return(trace, &suspects));
    }

    if let Some(filter) = trace.filter_with_local_rows() {
        let names = format_name_list(&filter.wrong_nodes());
        let step = format!("Keep the saved data of {names}: no other node has the {}.", describe_local_rows(filter));
        remedies.push(remedy(RemedyKind::Prevention, step));
    }

    Box::new(TracedText {
        base,
        sentences: sentences.iter().map(|sentence| sanitize(sentence)).collect(),
        checks,
        remedies,
        is_setting_blamed: !trace.blamed().is_empty(),
        origin: trace.has_origin().then(|| InconsistencyOrigin { events, data: trace.data_risk().map(data_statement) }),
    })
}

/// Returns the events from the setting to the last SST that has passed the difference on.
fn events(trace: &Trace<'_>, model: &ClusterModel<'_>) -> Vec<KeyEvent> {
    let mut events = Vec::from_iter(trace.causes.first().and_then(setting_event));
    let Some(change) = &trace.change else { return events };

    let names = format_name_list(&change.logged_by);
    let (description, result) = match (&change.kind, trace.further_changes.len()) {
        (LocalChangeKind::Imported { table }, _) => {
            (format!("{names} imported a tablespace of {table}, which is not replicated"), "the imported rows")
        }
        (LocalChangeKind::Skipped { statement, .. }, 0) => (format!("{names} skipped {statement}"), "that gap"),
        (LocalChangeKind::Skipped { statement, .. }, more) => {
            (format!("{names} skipped {statement} and {more} more"), "that gap")
        }
    };
    events.push(logged_event(EventKind::LocalChange, &change.logged_by, &description, change.line, model));

    for sst in &change.copies {
        let description = format!("An SST from {} passed {result} on to {}", sst.donor, sst.joiner);
        events.push(logged_event(EventKind::Copy, &[sst.joiner], &description, sst.line, model));
    }
    events
}

/// Returns the event for the setting that is the cause, or `None` if no line shows its value.
fn setting_event(cause: &Difference) -> Option<KeyEvent> {
    let line = cause.evidence().into_iter().next()?;
    let event =
        new_event(EventKind::Setting, &cause.wrong_nodes(), &cause.describe(), sanitize(&line.input), line.line);
    Some(KeyEvent { quote: Some(sanitize(&line.text)), ..event })
}

/// Creates an event with the time and the position of a log line.
fn logged_event(
    kind: EventKind,
    nodes: &[&str],
    description: &str,
    line: Moment,
    model: &ClusterModel<'_>,
) -> KeyEvent {
    let place = log_position(&model.logs()[line.log], line.position);
    KeyEvent { at: line.at.map(Into::into), ..new_event(kind, nodes, description, place.input, place.line) }
}

/// Creates an event without a time. `input` must already be escaped.
fn new_event(kind: EventKind, nodes: &[&str], description: &str, input: String, line: u64) -> KeyEvent {
    KeyEvent {
        kind,
        at: None,
        until: None,
        nodes: to_ids(nodes),
        seqno: None,
        lost_seqnos: None,
        count: 1,
        description: sanitize(description),
        caused_by: None,
        diagnosis: None,
        change: None,
        reason: None,
        endangers_data: false,
        is_noticed_death: false,
        is_host_failure: false,
        input,
        line,
        quote: None,
    }
}

/// Returns the sentences that lead from the setting to the present state.
fn describe_origin(
    trace: &Trace<'_>,
    events: &[KeyEvent],
    replaces_text: bool,
    model: &ClusterModel<'_>,
) -> Vec<String> {
    let end = model.end_time().map(ReportTimestamp::from);
    let mut sentences = Vec::new();
    // Without a vote, the text of the rule is about the skipped statement itself.
    let is_new = |event: &&KeyEvent| {
        event.at.is_some() && (replaces_text || trace.vote.is_some() || event.kind == EventKind::Copy)
    };
    sentences.extend(events.iter().filter(is_new).map(|event| event.sentence(end)));
    sentences.extend(trace.silent_differences.as_ref().map(describe_silent_differences));

    if replaces_text {
        if let Some(table) = trace.vote.as_ref().and_then(Ballot::affected_table) {
            sentences.push(format!("A write to {table} then caused a vote."));
        } else if trace.has_skipped_rows {
            sentences.push("An applier has skipped such a change.".to_owned());
        }
    }

    if trace.proof == Proof::Equal && trace.vote.is_none() {
        sentences.push("The collected definitions and accounts are equal now.".to_owned());
    }

    if let [_, others @ ..] = trace.blamed()
        && trace.causes.is_empty()
        && !others.is_empty()
    {
        sentences.push(format!("The cause could also be {}.", list_names(others)));
    }
    if let Some(sst) = trace.earlier_rebuild.filter(|_| trace.blamed().is_empty()) {
        sentences.push(format!("{} was rebuilt after a similar vote, and the fault has returned.", sst.joiner));
    }
    sentences
}

/// Returns the sentence about catalogs that differ although no statement failed.
fn describe_silent_differences(differences: &CatalogDifferences) -> String {
    match &differences.objects[..] {
        [] => "The collected accounts differ.".to_owned(),
        [only] => format!("The definition of {only} differs."),
        [first, others @ ..] => format!("The definitions of {first} and {} more differ.", others.len()),
    }
}

pub(super) fn list_names(differences: &[Difference]) -> String {
    format_name_list(&Vec::from_iter(differences.iter().map(|difference| difference.name.as_str())))
}

/// Names the differences that could matter, or else the `suspects`.
fn describe_candidates(trace: &Trace<'_>, suspects: &[&str]) -> Option<String> {
    if !trace.candidates.is_empty() {
        return Some(format!("These settings differ and could matter: {}.", list_names(&trace.candidates)));
    }
    (!suspects.is_empty()).then(|| format!("Compare {} between the nodes.", format_name_list(suspects)))
}

/// Returns the check that shows the `suspects` on every node. It works whether or not the server runs.
fn compare_command(suspects: &[&str], sources: &Sources<'_>) -> Vec<DiagnosisCheck> {
    if suspects.is_empty() {
        return Vec::new();
    }
    let verify = Verify {
        // An option can be spelled with hyphens. With dots instead, redaction would take the pattern for a host name.
        run: format!("my_print_defaults --mysqld | grep -iE '{}'", suspects.join("|").replace('_', "[-_]")),
        on: RunOn::Every,
        class: CommandClass::default(),
        confirms: "a node prints a line that the others do not".to_owned(),
        if_confirmed: "that setting is the likely origin".to_owned(),
        refutes: "all print the same".to_owned(),
        if_refuted: "the data has diverged for another reason".to_owned(),
        first_if_together: false,
        reads: None,
        condition: None,
        confirmed_by: None,
        refuted_by: None,
    };
    build_checks(&[verify], &CheckFinding { containers: sources.platforms.clone(), ..CheckFinding::default() })
}

/// Returns the step that says that a rebuild may not last, and how to find out.
fn warn_of_return(trace: &Trace<'_>, suspects: &[&str]) -> Option<RemedyStep> {
    trace.vote.as_ref()?;
    // A full volume (ENOSPC) or quota (EDQUOT) is the cause, and has a diagnosis of its own.
    if trace.errors.iter().any(|(_, text)| ["(Errcode: 28 ", "(Errcode: 122 "].iter().any(|code| text.contains(code))) {
        return None;
    }
    let advice = match (&trace.candidates[..], suspects) {
        ([], []) if trace.are_settings_known => "No setting explains it. Find out who writes with wsrep_on=OFF or \
                                                  changes tables with RSU, and run `galera-rca compare --rows DB` afterward."
            .to_owned(),
        ([], []) => "Run galera-rca collect, which also compares the settings of all nodes.".to_owned(),
        ([], suspects) => format!("Make {} equal on all nodes first.", format_name_list(suspects)),
        (candidates, _) => {
            let values =
                candidates.iter().map(|candidate| format!("{} ({})", candidate.name, candidate.describe_values()));
            format!("Unless they are intended, remove these differences first: {}.", Vec::from_iter(values).join(", "))
        }
    };
    let step = format!("The cause of the difference is not known, so the fault can return after a rebuild. {advice}");
    Some(remedy(RemedyKind::Investigate, step))
}

fn remedy(kind: RemedyKind, step: String) -> RemedyStep {
    RemedyStep::new(kind, Risk::None, sanitize(&step))
}

/// Returns the step that corrects a setting. Appliers keep the values with which they were started, so it needs a restart.
fn correction(difference: &Difference) -> RemedyStep {
    let mut step = RemedyStep {
        then: Some(Start { action: FollowUp::Restart, fix_text: String::new(), joiners: Vec::new() }),
        targets: vec![StepTarget::Observer],
        installs: difference.missing_plugin().map(str::to_owned),
        ..RemedyStep::new(RemedyKind::Fix, Risk::Restart, String::new())
    };
    step.set_repair(difference.repair());
    step
}

/// Returns a noun phrase for the rows that a filter has kept on its nodes.
fn describe_local_rows(filter: &Difference) -> String {
    let databases = match &filter.excluded_databases()[..] {
        [] => format!("a database that {} omits", filter.name),
        names => format_name_list(names),
    };
    format!("rows that its clients wrote to any table of {databases}")
}

/// Writes a risk as a statement about the data.
fn data_statement(risk: DataRisk<'_>) -> DataStatement {
    let names = format_name_list(&risk.nodes);
    let text = match risk.affected {
        AffectedData::LocalRows(filter) => {
            let rows = describe_local_rows(filter);
            format!("Data is about to be lost: only {names} has the {rows}. Save them before an SST.")
        }
        AffectedData::Rows => {
            format!("Data may differ: the rows on {names} may be missing or wrong, even on a Synced node.")
        }
        AffectedData::Catalog => {
            format!("Data may differ: the definitions or accounts on {names} differ, even on a Synced node.")
        }
    };

    DataStatement::current(risk.answer, to_ids(&risk.nodes), sanitize(&text))
}
