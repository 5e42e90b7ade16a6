//! Describes incidents and their totals, in the same words for every format.

use galera_rca_document::Document;
use galera_rca_document::data::DataAnswer;
use galera_rca_document::incident::{Availability, Incident, IncidentKind, NodeOutage};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_text::prose::format_name_list;

use crate::html::labels::count_with_noun;
use crate::html::picture::time::format_duration;

/// The statement about the data if no log shows a seqno.
pub(crate) const NO_POSITIONS: &str = "Unknown: the logs do not show the position of any node.";

/// A longer list of nodes is replaced by their number, so that a row fits the terminal.
const MAX_NAME_LIST_CHARS: usize = 20;

/// Limits the recurring causes that are named.
const MAX_RECURRING_CAUSES: usize = 5;

/// Counts the incidents, as in `25 incidents and 2 planned restarts`.
pub(crate) fn count_incidents(document: &Document) -> String {
    let planned = document.count_incidents(IncidentKind::Planned);
    let unplanned = match document.incidents.len() - planned {
        0 => "No incidents".to_owned(),
        count => count_with_noun(count, "incident"),
    };
    if planned == 0 { unplanned } else { format!("{unplanned} and {}", count_with_noun(planned, "planned restart")) }
}

/// Returns the totals as labels with their sentences. A label has no sentences if there is nothing to say.
pub(crate) fn totals(document: &Document) -> Vec<(&'static str, Vec<String>)> {
    let Some(totals) = &document.totals else { return Vec::new() };
    let length = seconds((totals.to.instant() - totals.from.instant()).num_seconds());
    let mut period = format!("{} ({length})", totals.from.format_range(Some(totals.to)));
    if totals.ssts > 0 {
        period = format!("{period}, with {}", count_with_noun(totals.ssts, "SST"));
    }
    let cluster = totals.cluster.map_or_else(
        || "The availability is unknown, because a log is missing or a clock was set back.".to_owned(),
        availability,
    );
    let nodes = totals.nodes.iter().map(|node| format!("{}: {}", node.node, availability(node.availability)));
    let causes = totals.recurring.iter().take(MAX_RECURRING_CAUSES);
    let causes = Vec::from_iter(causes.map(|cause| format!("{} ({} times)", cause.rule, cause.incidents.len())));
    vec![
        ("PERIOD", vec![period]),
        ("CLUSTER", vec![cluster]),
        ("NODES", nodes.collect()),
        ("GAPS", totals.gaps.clone()),
        ("RECURRING", if causes.is_empty() { causes } else { vec![causes.join(", ")] }),
    ]
}

/// Formats an availability, as in `99.998% available; down for 2min 1s in 9 outages`.
pub(crate) fn availability(availability: Availability) -> String {
    let Availability { covered_seconds, down_seconds, outages } = availability;
    if outages == 0 {
        return "100% available".to_owned();
    }
    // Rounding down keeps any outage from being shown as 100%.
    let thousandths = ((covered_seconds - down_seconds) * 100_000 / covered_seconds.max(1)).clamp(0, 99_999);
    let percent = thousandths as f64 / 1000.0;
    format!("{percent}% available; down for {} in {}", seconds(down_seconds), count_with_noun(outages, "outage"))
}

/// Formats the time until the recovery, as in `19s` or `at least 2h 1min`.
pub(crate) fn duration(incident: &Incident) -> String {
    match incident.seconds {
        None => "unknown".to_owned(),
        Some(length) if incident.is_lower_bound => format!("at least {}", seconds(length.max(1))),
        Some(length) => seconds(length),
    }
}

/// Says in a few words what clients felt: a split brain, an outage of the cluster, or which nodes were out.
pub(crate) fn impact(incident: &Incident) -> String {
    let names = incident.nodes.join(", ");
    if incident.split_brain {
        "split brain".to_owned()
    } else if incident.cluster_outages.iter().any(|outage| outage.to.is_none()) {
        "cluster down".to_owned()
    } else if !incident.cluster_outages.is_empty() {
        format!("cluster down {}", seconds(incident.cluster_outages.iter().map(|outage| outage.seconds).sum()))
    } else if names.is_empty() {
        "no outage".to_owned()
    } else if names.chars().count() > MAX_NAME_LIST_CHARS {
        format!("{} out", count_with_noun(incident.nodes.len(), "node"))
    } else {
        format!("{names} out")
    }
}

/// Says in a few words whether transactions were lost.
pub(crate) fn data(incident: &Incident) -> &'static str {
    match incident.data_answer() {
        DataAnswer::AboutToBeLost => "at risk",
        DataAnswer::MayDiffer => "may differ",
        DataAnswer::Lost => "lost",
        DataAnswer::MayBeLost => "may be lost",
        DataAnswer::Unknown => "unknown",
        DataAnswer::NoneLost => "none lost",
    }
}

/// Names the incidents in which transactions were or may be lost. Returns an empty string if there is none.
pub(crate) fn describe_losses(document: &Document) -> String {
    let mut sentences = Vec::new();
    for (answer, statement) in
        [(DataAnswer::Lost, "Transactions were lost"), (DataAnswer::MayBeLost, "Transactions may be lost")]
    {
        let affected = document.incidents.iter().filter(|incident| incident.data_answer() == answer);
        let numbers = Vec::from_iter(affected.map(|incident| incident.number.to_string()));
        match numbers.split_last() {
            Some((last, [])) => sentences.push(format!("{statement} in incident {last}.")),
            Some((last, others)) => {
                sentences.push(format!("{statement} in incidents {} and {last}.", others.join(", ")))
            }
            None => {}
        }
    }
    sentences.join(" ")
}

/// Returns the title, which is marked if the incident is open or only a warning. A planned restart has a title of its own.
pub(crate) fn title(incident: &Incident) -> String {
    match incident.kind {
        IncidentKind::Failure | IncidentKind::Warning if incident.is_open => format!("[open] {}", incident.title),
        IncidentKind::Warning => format!("[warning] {}", incident.title),
        IncidentKind::Failure | IncidentKind::Planned => incident.title.clone(),
    }
}

/// Returns the row of an incident as one line. It has no number, because `follow` may have seen only the end of the logs.
pub(crate) fn row(incident: &Incident) -> String {
    let start = incident.from.map_or_else(|| "time unknown".to_owned(), ReportTimestamp::format_date_time);
    format!("{start}, {}, {}, data: {}. {}", duration(incident), impact(incident), data(incident), incident.title)
}

/// States when an incident began, how long it lasted and what caused it.
pub(crate) fn summary(document: &Document, incident: &Incident) -> String {
    // A title is a headline in the present tense, so it is quoted rather than used as a sentence about the past.
    let mut sentences = vec![format!("This report covers the incident \"{}\".", incident.title)];
    if let Some(from) = incident.from {
        sentences.push(format!("It began at {}{}.", from.format_date_time(), document.time_zone_suffix()));
    }
    let end = incident.to.zip(incident.from).map(|(to, from)| to.format_relative_to(from));
    sentences.push(match (end, incident.seconds) {
        (_, Some(_)) if incident.is_open => {
            format!("It had lasted {} when the logs ended, and was still ongoing.", duration(incident))
        }
        _ if incident.is_open => "It was still ongoing when the logs ended.".to_owned(),
        (Some(end), Some(_)) => format!("It ended at {end} and lasted {}.", duration(incident)),
        (Some(_), None) => "Its duration is unknown, because a clock was changed.".to_owned(),
        (None, _) => "Its time is unknown, because the lines have no timestamps.".to_owned(),
    });
    sentences.join(" ")
}

/// Describes what clients felt in complete sentences.
pub(crate) fn describe_impact(incident: &Incident) -> String {
    let mut sentences = Vec::new();
    if incident.split_brain {
        sentences.push("Two primary components ran at the same time (split brain).".to_owned());
    }
    for outage in &incident.cluster_outages {
        let from =
            incident.from.map_or_else(|| outage.from.format_date_time(), |start| outage.from.format_relative_to(start));
        sentences.push(match outage.to {
            Some(_) => format!("No node served clients for {}, starting at {from}.", seconds(outage.seconds)),
            None => format!("No node served clients from {from} until the logs ended."),
        });
    }
    let mut still_out = Vec::new();
    for node in &incident.nodes {
        let outages = Vec::from_iter(incident.outages.iter().filter(|outage| outage.node == *node));
        let length = |outage: &&NodeOutage| Some((outage.to?.instant() - outage.from?.instant()).num_seconds().max(0));
        let total = outages.iter().map(length).sum::<Option<i64>>().filter(|_| incident.seconds.is_some());
        sentences.push(match total {
            Some(total) => format!("{node} was out of service for {}.", seconds(total)),
            None if incident.is_open && outages.iter().any(|outage| outage.to.is_none()) => {
                still_out.push(node.as_str());
                continue;
            }
            None => format!("{node} was out of service."),
        });
    }
    if !still_out.is_empty() {
        let verb = if still_out.len() == 1 { "was" } else { "were" };
        sentences.push(format!("{} {verb} still out of service when the logs ended.", format_name_list(&still_out)));
    }
    if sentences.is_empty() { "No node left service.".to_owned() } else { sentences.join(" ") }
}

fn seconds(count: i64) -> String {
    format_duration(count.saturating_mul(1000))
}
