//! What must hold for the explanation of every labeled incident: each member that does not serve has one, and all outputs
//! give its reasons.

use galera_rca_document::explanation::{Absence, Reason};
use galera_rca_document::headline::VerdictLabel;
use galera_rca_document::incident::{EventKind, Incident};
use galera_rca_document::node_status::Answer;
use galera_rca_document::{Document, Source};
use galera_rca_report::markdown;

use super::screen_properties::{render, without_whitespace};

/// Phrases that would tell the reader that nothing is left to do.
const ALL_CLEAR: [&str; 2] = ["needs no repair", "Nothing is left to repair"];

/// Returns a phrase for each property that `document` lacks.
pub(crate) fn violations(document: &Document) -> Vec<String> {
    let mut problems = Vec::new();
    for status in &document.now {
        let count = document.explanation.absences.iter().filter(|absence| absence.node == status.node).count();
        let is_out = status.serves == Answer::No && !status.excluded && !status.displayed_state().is_available();
        if count > 1 || (is_out && count == 0) {
            problems.push(format!("{} has {count} explanations", status.node));
        }
    }

    if !document.members_out_of_service().is_empty() {
        let screen = without_whitespace(&render(document, 80, false));
        let has_all_clear = ALL_CLEAR.iter().any(|phrase| screen.contains(&without_whitespace(phrase)));
        if has_all_clear || document.recovered || document.headline.label == VerdictLabel::Recovered {
            problems.push("the screen gives the all-clear while a member is out of service".to_owned());
        }
    }

    if document.is_open_failure() && document.headline_diagnosis().is_some() {
        problems.extend(disagreement_of_ticket(document));
        for absence in &document.explanation.absences {
            problems
                .extend(disagreements(document, absence).iter().map(|problem| format!("{}: {problem}", absence.node)));
        }
    }
    problems
}

/// Returns a cause of the first screen that the Markdown report, with which a ticket begins, does not give.
fn disagreement_of_ticket(document: &Document) -> Option<String> {
    let mut report = Vec::new();
    markdown::write(&mut report, document).expect("in memory");
    let letters = |text: &str| String::from_iter(text.chars().filter(char::is_ascii_alphanumeric));
    let report = letters(&String::from_utf8_lossy(&report));

    let ranks = document.explanation.absences.iter().flat_map(Absence::faults);
    let mut faults = ranks.filter_map(|rank| document.diagnosis_with_rank(rank));
    faults.find(|fault| !report.contains(&letters(&fault.rule))).map(|fault| format!("the ticket lacks {}", fault.rule))
}

/// Returns how CAUSE, the headline, the incidents and the plan differ from the reasons for one absence.
fn disagreements(document: &Document, absence: &Absence) -> Vec<&'static str> {
    let mut problems = Vec::new();
    let has_outage = |incident: &&Incident| {
        incident.is_open && incident.outages.iter().any(|outage| outage.node == absence.node && outage.to.is_none())
    };
    let incident = document.incidents.iter().find(has_outage);

    for rank in absence.faults() {
        let mut causes = document.causes.iter();
        if !causes.any(|cause| cause.diagnosis == Some(rank) || cause.further_diagnoses.contains(&rank)) {
            problems.push("CAUSE lacks its fault");
        }
        // The planner takes what only the model shows from the state of the nodes.
        let is_from_model = document.diagnosis_with_rank(rank).is_some_and(|fault| fault.source == Source::Model);
        if !is_from_model && document.repairs.faults.iter().all(|fault| fault.rank != rank) {
            problems.push("the plan does not have its fault");
        }
        if incident.is_some_and(|incident| incident.cause.is_none()) {
            problems.push("its incident has no cause");
        }
    }

    if absence.kept_out_by.contains(&Reason::NoBootstrap) {
        if document.causes.iter().all(|cause| !cause.lacks_bootstrap) {
            problems.push("CAUSE lacks the missing bootstrap");
        }

        let mut events = incident.into_iter().flat_map(|incident| &incident.events);
        let last_start =
            events.rfind(|event| event.kind == EventKind::FailedStart && event.nodes.contains(&absence.node));
        let fault = last_start.and_then(|start| document.diagnosis_with_rank(start.diagnosis?));
        if fault.is_some_and(|fault| fault.node_known && !fault.node.contains(&absence.node)) {
            problems.push("its incident blames another node for its failed start");
        }
    }

    let says_unknown = ["is not known", "no cause is known", "may be the cause", "gone or unknown"];
    if absence.kept_out_by.contains(&Reason::Unknown)
        && !says_unknown.iter().any(|it| document.headline.text.contains(it))
    {
        problems.push("the headline does not say that its cause is unknown");
    }
    problems
}
