//! Renders the list of incidents as text, Markdown, CSV and JSON, and the draft of a post-mortem as Markdown.

pub(crate) mod wording;

use std::io::{self, Write};

use galera_rca_document::Document;
use galera_rca_document::incident::{Incident, IncidentTotals};
use galera_rca_document::node_id::NodeId;
use galera_rca_document::timestamp::ReportTimestamp;
use serde::Serialize;

use crate::markdown::{self, escape_untrusted};
use crate::sections::incidents as sections;
use crate::text::{self, TextOptions};

/// The JSON form of the list. Its fields are those of the same name in a complete document.
#[derive(Serialize)]
struct IncidentList<'a> {
    schema: &'static str,
    totals: Option<&'a IncidentTotals>,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    other_totals: &'a [IncidentTotals],
    incidents: Vec<ListedIncident<'a>>,
}

/// An incident with the words of the table and the rule of its root cause, which replace the diagnoses.
#[derive(Serialize)]
struct ListedIncident<'a> {
    #[serde(flatten)]
    incident: &'a Incident,
    impact: String,
    rule: Option<&'a str>,
}

/// Writes the totals and all incidents as terminal text.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write_text(out: &mut dyn Write, document: &Document, options: TextOptions) -> io::Result<()> {
    text::write_sections(out, &[sections::list(document)], options)
}

/// Writes the totals and all incidents as Markdown.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write_markdown(out: &mut dyn Write, document: &Document) -> io::Result<()> {
    markdown::write_section(out, &sections::list(document))
}

/// Writes the totals and all incidents as one JSON object.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write_json(out: &mut dyn Write, document: &Document) -> io::Result<()> {
    let mut incidents = Vec::new();
    for incident in &document.incidents {
        incidents.push(ListedIncident {
            incident,
            impact: wording::impact(incident),
            rule: rule_of(document, incident),
        });
    }
    crate::json::write(
        out,
        &IncidentList {
            schema: "galera-rca/incidents/1",
            totals: document.totals.as_ref(),
            other_totals: &document.other_totals,
            incidents,
        },
    )
}

/// Writes a header and one record for each incident, as in RFC 4180. Durations are in seconds.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write_csv(out: &mut dyn Write, document: &Document) -> io::Result<()> {
    writeln!(
        out,
        "number,kind,open,start,end,seconds,at_least,cluster_down_seconds,impact,nodes,data,rule,root_cause"
    )?;
    for incident in &document.incidents {
        let time = |time: Option<ReportTimestamp>| time.map(ReportTimestamp::format_date_time).unwrap_or_default();
        let record = [
            incident.number.to_string(),
            incident.kind.to_string(),
            incident.is_open.to_string(),
            time(incident.from),
            time(incident.to.filter(|_| !incident.is_open)),
            incident.seconds.map(|seconds| seconds.to_string()).unwrap_or_default(),
            incident.is_lower_bound.to_string(),
            incident.cluster_outages.iter().map(|outage| outage.seconds).sum::<i64>().to_string(),
            csv_text(&wording::impact(incident)),
            csv_text(&Vec::from_iter(incident.nodes.iter().map(NodeId::name)).join(" ")),
            wording::data(incident).to_owned(),
            csv_text(rule_of(document, incident).unwrap_or_default()),
            csv_text(&incident.title),
        ];
        writeln!(out, "{}", record.join(","))?;
    }
    Ok(())
}

/// Writes the draft of a post-mortem as a Markdown page.
pub(crate) fn write_post_mortem(out: &mut dyn Write, document: &Document, incident: &Incident) -> io::Result<()> {
    let section = sections::write_up(document, incident);
    writeln!(out, "# {}\n", escape_untrusted(&section.title))?;
    markdown::write_blocks(out, &section.blocks)
}

fn rule_of<'a>(document: &'a Document, incident: &Incident) -> Option<&'a str> {
    document.root_cause_of(incident).map(|root| root.rule.as_str())
}

/// Quotes a field that contains log text. A spreadsheet would evaluate one that begins like a formula.
fn csv_text(text: &str) -> String {
    let guard = if text.starts_with(['=', '+', '-', '@']) { "'" } else { "" };
    format!("\"{guard}{}\"", text.replace('"', "\"\""))
}
