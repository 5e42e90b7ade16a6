//! Adds the totals and the latest incidents, if several failures are over and none is open.

use super::layout::Priority::{Explanation, Fact};
use super::layout::{Paragraph, TextKind};
use super::{FirstScreen, REFERENCE_WIDTH};
use crate::incidents::wording;
use crate::text::LABEL_WIDTH;
use galera_rca_document::Document;
use galera_rca_document::incident::{Incident, IncidentKind};
use galera_rca_document::printable::truncate_chars;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_rules::schema::{RemedyKind, Risk};

/// Maximum number of incidents that are listed.
const MAX_INCIDENTS: usize = 8;

impl FirstScreen<'_> {
    /// Adds the state of the nodes, the totals and the latest incidents.
    pub(super) fn add_incident_list(&mut self) {
        let document = self.document;
        self.add_status();

        for (label, sentences) in wording::totals(document).into_iter().filter(|(label, _)| *label != "NODES") {
            self.layout.add_text(label, Fact, sentences.join(" "));
        }
        self.add_data();

        let number_width = document.incidents.len().to_string().len();
        for (index, incident) in latest_incidents(document).enumerate() {
            let priority = if index == 0 { Fact } else { Explanation };
            self.layout.add("LATEST", priority, list_incident(incident, number_width));
        }

        if let Some(latest) = document.diagnoses.first()
            && let Some(remedy) = latest.remedy.iter().find(|remedy| remedy.kind == RemedyKind::Investigate)
        {
            let state = if document.recovered { "The cluster needs no repair. " } else { "" };
            let text = format!("{state}About the latest failure ({}): {}", latest.node, remedy.step);
            self.layout.add_text("FIX", Fact, text);
        } else if let Some(latest) = document.diagnoses.first()
            && document.totals.iter().flat_map(|totals| &totals.recurring).any(|cause| cause.rule == latest.rule)
            && let Some(remedy) = latest.remedy.iter().find(|remedy| {
                matches!(remedy.kind, RemedyKind::Fix | RemedyKind::Prevention) && remedy.risk != Risk::DataLoss
            })
        {
            let text = format!(
                "The latest failure ({}) has occurred before. If its cause is still present: {}",
                latest.node, remedy.step
            );
            self.layout.add_text("FIX", Fact, text);
        }

        self.add_input_problem();
        self.suggest("Complete list", document.invocation.command("incidents"));
        self.layout.add_text("MORE", Fact, "Add --incident NUMBER to this run for the details of one.");
    }
}

/// Iterates over the incidents that are listed, newest first.
pub(crate) fn latest_incidents(document: &Document) -> impl Iterator<Item = &Incident> {
    document.incidents.iter().rev().filter(|incident| incident.kind != IncidentKind::Planned).take(MAX_INCIDENTS)
}

/// Returns the two rows of an incident in a list whose numbers have up to `number_width` digits.
fn list_incident(incident: &Incident, number_width: usize) -> Vec<Paragraph> {
    let start = incident.from.map(ReportTimestamp::format_date_time).unwrap_or_default();
    let summary = format!("{start}  {}  {}", wording::duration(incident), wording::impact(incident));
    let title = truncate_chars(&wording::title(incident), REFERENCE_WIDTH - LABEL_WIDTH - number_width - 3);

    vec![
        Paragraph::new(TextKind::Prose, format!("{:<number_width$}  ", incident.number), summary),
        Paragraph::new(TextKind::Prose, " ".repeat(number_width + 2), title),
    ]
}
