//! Describes incidents and their totals, in the same words for every format.

use galera_rca_document::data::DataAnswer;
use galera_rca_document::incident::{
    Availability, EventKind, Incident, IncidentKind, IncidentTotals, KeyEvent, NodeOutage,
};
use galera_rca_document::node_id::NodeList;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{ClusterOutage, Document};
use galera_rca_log::parse::version::Version;
use galera_rca_text::prose::{as_clause, capitalized, format_name_list};

use crate::html::labels::count_with_noun;
use crate::html::picture::time::format_duration;
use crate::summary::format_duration_range;
use crate::summary::short_file_name;

/// The statement about the data if no log shows a seqno.
pub(crate) const NO_POSITIONS: &str = "Unknown: the logs do not show the position of any node.";

/// A longer list of nodes is replaced by their number, so that a row fits the terminal.
const MAX_NAME_LIST_CHARS: usize = 20;

/// Limits the recurring causes that are named.
const MAX_RECURRING_CAUSES: usize = 5;

/// A percentage is given only for a period of at least this many seconds, in which one second is at most 1%.
const MIN_SECONDS_FOR_PERCENTAGE: i64 = 100;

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
    let all = Vec::from_iter(document.totals.iter().chain(&document.other_totals));
    let mut fields = Vec::new();
    for (totals, number) in all.iter().zip(1..) {
        let heading = if all.len() > 1 { format!("Cluster {number} of {}: ", all.len()) } else { String::new() };
        fields.extend(totals_of_cluster(totals, &heading));
    }
    fields
}

/// Returns the labels and sentences for one cluster. The period follows `heading`.
fn totals_of_cluster(totals: &IncidentTotals, heading: &str) -> Vec<(&'static str, Vec<String>)> {
    let length = seconds((totals.to.instant() - totals.from.instant()).num_seconds());
    let mut period = format!("{heading}{} ({length})", totals.from.format_range(Some(totals.to)));
    if totals.ssts > 0 {
        period = format!("{period}, with {}", count_with_noun(totals.ssts, "SST"));
    }
    let cluster = totals.cluster.map_or_else(
        || "The availability is unknown, because a log is missing or a clock was set back.".to_owned(),
        |cluster| capitalized(&availability(cluster)),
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

/// Formats an availability, as in `99.998% available; down for 2min 1s in 9 outages`. The percentage has no more digits than
/// times in whole seconds support.
pub(crate) fn availability(availability: Availability) -> String {
    let Availability { covered_seconds, down_seconds, outages, down_since } = availability;
    if outages == 0 {
        return "100% available".to_owned();
    }
    let mut parts = Vec::from_iter(down_since.map(|since| format!("down since {}", since.format_time())));
    if covered_seconds >= MIN_SECONDS_FOR_PERCENTAGE {
        let decimals = (2 * covered_seconds / MIN_SECONDS_FOR_PERCENTAGE).ilog10().min(3);
        let scale = 10_i64.pow(decimals);
        // Rounding down keeps any outage from being shown as 100%.
        let scaled = ((covered_seconds - down_seconds) * 100 * scale / covered_seconds).clamp(0, 100 * scale - 1);
        parts.push(format!("{}% available", scaled as f64 / scale as f64));
    }
    if down_since.is_none() || outages > 1 {
        parts.push(format!("down for {} in {}", seconds(down_seconds), count_with_noun(outages, "outage")));
    }
    parts.join("; ")
}

/// Formats the time until the recovery, as in `19s` or `at least 2h 1min`.
pub(crate) fn duration(incident: &Incident) -> String {
    match incident.seconds {
        None => "unknown".to_owned(),
        Some(length) if incident.is_lower_bound => {
            format!("at least {}", seconds((length - incident.uncertain_seconds.unwrap_or(0)).max(1)))
        }
        Some(length) => format_duration_range(length, incident.uncertain_seconds),
    }
}

/// Formats the total duration of several periods.
fn total(periods: &[ClusterOutage]) -> String {
    let uncertain = periods.iter().filter_map(ClusterOutage::possible_excess).reduce(i64::saturating_add);
    format_duration_range(periods.iter().map(|period| period.seconds).sum(), uncertain)
}

/// Says in a few words what clients felt: a split brain, an outage of the cluster, or which nodes were out.
pub(crate) fn impact(incident: &Incident) -> String {
    let names = NodeList::from_iter(&incident.nodes).to_string();
    if incident.split_brain {
        "split brain".to_owned()
    } else if incident.cluster_outages.iter().any(|outage| outage.to.is_none()) {
        "cluster down".to_owned()
    } else if !incident.cluster_outages.is_empty() {
        format!("cluster down {}", total(&incident.cluster_outages))
    } else if !incident.blocked_commits.is_empty() {
        "commits blocked".to_owned()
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
    data_answer(incident.data_answer())
}

/// Works like [`data`] for the answer alone.
pub(crate) fn data_answer(answer: DataAnswer) -> &'static str {
    match answer {
        DataAnswer::AboutToBeLost => "at risk",
        DataAnswer::MayDiffer => "may differ",
        DataAnswer::Lost => "lost",
        DataAnswer::MayBeLost => "may be lost",
        DataAnswer::Unknown => "unknown",
        DataAnswer::NoneLost => "none lost",
    }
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

/// Summarizes an incident: its day, the effect on clients, the duration, and what ended it. The trigger, the cause and the
/// data have paragraphs of their own.
pub(crate) fn summary(incident: &Incident) -> String {
    let mut sentences = Vec::from_iter(incident.from.map(|from| format!("The incident began on {}.", from.date())));
    sentences.push(
        describe_cluster_impact(incident)
            .or_else(|| describe_node_impact(incident))
            .unwrap_or_else(|| "No node left service.".to_owned()),
    );
    let end = incident.to.zip(incident.from).map(|(to, from)| to.format_relative_to(from));
    let last = incident.events.iter().rfind(|event| event.is_recovery());
    let last = last
        .filter(|event| incident.cause.as_ref().is_none_or(|cause| !cause.contains(&event.sentence(incident.from))));
    let means = last.map(|event| format!(", when {}", as_clause(&event.description))).unwrap_or_default();
    sentences.push(match (end, incident.seconds) {
        (_, Some(_)) if incident.is_open => {
            format!("The incident had lasted {} when the logs ended, and was still ongoing.", duration(incident))
        }
        _ if incident.is_open => "The incident was still ongoing when the logs ended.".to_owned(),
        (Some(end), Some(_)) => format!("The incident lasted {} and ended at {end}{means}.", duration(incident)),
        (Some(_), None) => "Its duration is unknown, because a clock was changed.".to_owned(),
        (None, _) => "Its time is unknown, because the lines have no timestamps.".to_owned(),
    });
    sentences.join(" ")
}

/// Returns the root cause without the events that discarded data, which the statement about the data describes.
pub(crate) fn describe_cause(incident: &Incident) -> Option<String> {
    let mut cause = incident.cause.clone()?;
    if matches!(incident.data_answer(), DataAnswer::Lost | DataAnswer::MayBeLost) {
        for loss in incident.events.iter().filter(|event| event.kind == EventKind::DataLoss) {
            cause = cause.replace(&format!(" {}", loss.sentence(incident.from)), "");
        }
    }
    Some(cause)
}

/// States the name of the cluster, its versions and the time zone of the report.
pub(crate) fn describe_cluster(document: &Document) -> String {
    let cluster = &document.cluster;
    let mut sentences = Vec::from_iter(cluster.name.as_ref().map(|name| format!("The cluster is called {name}.")));
    let server = cluster.nodes.iter().find_map(|node| Version::parse(node.server_version.as_deref()?));
    let provider = cluster.nodes.iter().find_map(|node| Version::parse_provider(node.provider_version.as_deref()?));
    let provider = provider.map(|provider| format!(" with Galera {provider}")).unwrap_or_default();
    let versions = server.map(|server| format!("The servers have version {server}{provider}."));
    sentences.extend(cluster.mixed_versions_note().or(versions));
    let has_zone = document.inputs.iter().any(|input| input.first_time.is_some_and(|time| time.offset().is_some()));
    let zone = cluster.time_zone.as_deref().or(has_zone.then_some("UTC"));
    sentences.push(format!(
        "All times are in {}.",
        zone.unwrap_or("the local time of the servers, which the logs do not name")
    ));
    sentences.join(" ")
}

/// Cites the line of an event as `FILE:LINE`. A pipe has no name.
pub(crate) fn cite(document: &Document, event: &KeyEvent) -> String {
    if event.input == galera_rca_log::file_name::STDIN {
        return format!("line {} of the input", event.line);
    }
    format!("{}:{}", short_file_name(document, &event.input), event.line)
}

/// Describes the outages of the nodes, unless the [`summary`] does.
pub(crate) fn describe_impact(incident: &Incident) -> Option<String> {
    describe_cluster_impact(incident).and(describe_node_impact(incident))
}

/// Describes what the clients of all nodes felt, if anything.
fn describe_cluster_impact(incident: &Incident) -> Option<String> {
    let mut sentences = Vec::new();
    if incident.split_brain {
        sentences
            .push("Clients could write to two primary components that did not replicate to each other.".to_owned());
    }
    for outage in &incident.cluster_outages {
        let from =
            incident.from.map_or_else(|| outage.from.format_date_time(), |start| outage.from.format_relative_to(start));
        sentences.push(match outage.to {
            Some(_) if outage.uncertain_seconds.is_some() => {
                format!("No node served clients for {}, starting after {from}.", total(&[*outage]))
            }
            Some(_) => format!("No node served clients for {}, starting at {from}.", total(&[*outage])),
            None => format!("No node served clients from {from} until the logs ended."),
        });
    }
    for period in &incident.blocked_commits {
        let from = period.from.format_relative_to(incident.from.unwrap_or(period.from));
        sentences.push(format!("Commits were blocked for at least {}, starting at {from}.", seconds(period.seconds)));
    }
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

/// Says how long each node was out of service, if any was.
fn describe_node_impact(incident: &Incident) -> Option<String> {
    let (mut sentences, mut still_out) = (Vec::new(), Vec::new());
    for node in &incident.nodes {
        let outages = Vec::from_iter(incident.outages.iter().filter(|outage| outage.node == *node));
        let length = |outage: &&NodeOutage| Some((outage.to?.instant() - outage.from?.instant()).num_seconds().max(0));
        let total = outages.iter().map(length).sum::<Option<i64>>().filter(|_| incident.seconds.is_some());
        sentences.push(match total {
            Some(total) if incident.uncertain_seconds.is_some() => {
                format!("{node} was out of service for up to {}.", seconds(total))
            }
            Some(total) => format!("{node} was out of service for {}.", seconds(total)),
            None if incident.is_open && outages.iter().any(|outage| outage.to.is_none()) => {
                still_out.push(node);
                continue;
            }
            None => format!("{node} was out of service."),
        });
    }
    if !still_out.is_empty() {
        let verb = if still_out.len() == 1 { "was" } else { "were" };
        sentences.push(format!("{} {verb} still out of service when the logs ended.", format_name_list(&still_out)));
    }
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

/// Formats a number of seconds, as in `1min 2s`.
pub(crate) fn seconds(count: i64) -> String {
    format_duration(count.saturating_mul(1000))
}
