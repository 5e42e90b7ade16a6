//! Renders the events of the `follow` command as terminal text, and its current state as Prometheus metrics.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io::{self, Write};

use anstyle::{AnsiColor, Style};
use galera_rca_diagnosis::follow::event::{
    Change, FollowEvent, FollowSummary, Impact, IncidentDetails, IncidentEvent, IncidentStatus, Repetition, Resolution,
};
use galera_rca_diagnosis::follow::state::FollowedNode;
use galera_rca_document::data::DataAnswer;
use galera_rca_document::headline::VerdictLabel;
use galera_rca_document::invocation::{Inputs, Invocation};
use galera_rca_document::node_id::NodeId;
use galera_rca_document::printable::printable;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_model::state::OperationalState;
use galera_rca_plan::{FixOutline, WayOut};
use textwrap::core::display_width;

use super::html::labels::count_with_noun;
use super::incidents::wording;
use super::labels::{describe_location, describe_unnamed_peer, severity_name};
use super::summary::format_duration_range;
use super::text::{LABEL_WIDTH, TextOptions, TextWriter, risk_suffix, severity_style, wrap};

/// The note for a failure whose end the server does not log.
const UNLOGGED_END: &str = "If its end cannot be seen in the log, the incident is closed when its lines stop.";

/// Writes one event as terminal text. An incident gets a block when it opens or gets worse.
/// Everything else is one line. It is wrapped only if `is_terminal` is set, so that it can be searched for in a file.
/// `invocation` names the followed logs in the command for the whole plan.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write(
    out: &mut dyn Write,
    event: &FollowEvent,
    invocation: &Invocation,
    options: TextOptions,
    is_terminal: bool,
) -> io::Result<()> {
    let mut page = EventWriter { text: TextWriter { out, options }, invocation, is_terminal };
    let plain = Style::new();
    let green = AnsiColor::Green.on_default().bold();

    match event {
        FollowEvent::Opened(event) => page.write_incident(event, label_of(&event.status), &event.details.impact),
        FollowEvent::Updated(event) => page.write_update(event),
        FollowEvent::Resolved(event) => page.write_resolution(event, green),
        FollowEvent::Event(notice) if notice.repetition == Repetition::All => Ok(()),
        FollowEvent::Event(notice) => {
            page.write_event_line(notice.at, plain, &format!("#{}", notice.incident.unwrap_or_default()), &notice.text)
        }
        FollowEvent::Planned(notice) => page.write_event_line(notice.at, plain, "PLANNED", &notice.text),
        FollowEvent::Waiting(notice) => {
            let number = notice.incident.map(|number| format!("  #{number}")).unwrap_or_default();
            page.write_event_line(notice.at, plain, &format!("WAITING{number}"), &notice.text)
        }
        FollowEvent::Recovered(past) => {
            let text = format!("{}{}.", summarize_end(&past.details), past.title);
            page.write_event_line(past.at, green, VerdictLabel::Recovered.as_str(), &text)
        }
        FollowEvent::Gap(notice) => {
            let style = AnsiColor::Yellow.on_default().bold();
            page.write_event_line(notice.at, style, "GAP", &format!("{}: {}", notice.input, notice.text))
        }
        FollowEvent::Note(notice) => {
            page.write_event_line(notice.at, plain, &format!("{}:", notice.input), &notice.text)
        }
        FollowEvent::Summary(summary) => page.write_follow_summary(summary),
        // The events of an incident tell the changes that matter, and a terminal shows the present states.
        FollowEvent::State(_) => Ok(()),
    }
}

struct EventWriter<'a> {
    text: TextWriter<'a>,
    invocation: &'a Invocation,
    is_terminal: bool,
}

impl EventWriter<'_> {
    fn write_event_line(&mut self, at: ReportTimestamp, style: Style, label: &str, text: &str) -> io::Result<()> {
        let (heading, text) = (format!("{}  {label}", at.format_time()), printable(text.as_bytes()));
        let width = self.text.options.width.saturating_sub(display_width(&heading) + 2);
        let rows = if self.is_terminal { wrap(&text, width) } else { vec![text] };
        let separator = format!("\n{}", " ".repeat(LABEL_WIDTH));
        writeln!(self.text.out, "{}  {}", self.text.paint(style, &heading), rows.join(&separator))
    }

    /// Writes a change of an open incident: a block if it has become worse, and otherwise one line.
    fn write_update(&mut self, event: &IncidentEvent) -> io::Result<()> {
        let status = &event.status;
        match event.change {
            _ if event.repetition == Repetition::All => Ok(()),
            Some(Change::Worse) => self.write_incident(event, label_of(status), &event.news),
            Some(Change::NextStep) => {
                let label = format!("UPDATED  #{}", status.number);
                self.write_event_line(event.at, severity_style(status.severity), &label, &event.news)
            }
            _ => self.write_event_line(event.at, Style::new(), &format!("#{}", status.number), &event.news),
        }
    }

    /// Writes the line with which an incident ends.
    fn write_resolution(&mut self, event: &IncidentEvent, style: Style) -> io::Result<()> {
        let label = resolution_label(event.resolution);
        let summary =
            if event.resolution == Some(Resolution::Over) { summarize_end(&event.details) } else { String::new() };
        let text = format!("{summary}{}. {}", event.status.title, event.news);
        self.write_event_line(event.at, style, &format!("{label}  #{}", event.status.number), text.trim_end())
    }

    fn write_follow_summary(&mut self, summary: &FollowSummary) -> io::Result<()> {
        let gaps = if summary.gaps == 0 { "no gaps".to_owned() } else { count_with_noun(summary.gaps as usize, "gap") };
        let (lines, open) =
            (count_with_noun(summary.lines as usize, "line"), count_with_noun(summary.open.len(), "incident"));
        self.write_event_line(summary.at, Style::new().bold(), "END", &format!("{lines} read, {gaps}, {open} open"))?;

        let mut nodes = summary.now.clone();
        nodes.retain(|node| node.own_log || node.state != OperationalState::Unknown);
        self.text.write_field("STATUS", &super::summary::summarize_nodes(&nodes, Some(summary.at)))?;
        for status in &summary.open {
            let text = format!("#{} {}", status.number, status.title);
            self.text.write_headline(severity_style(status.severity), label_of(status), &text)?;
        }
        Ok(())
    }

    /// Writes the block of an incident: `headline`, and then the cause, CHECK and FIX under the labels of the first screen.
    fn write_incident(&mut self, event: &IncidentEvent, label: &str, headline: &str) -> io::Result<()> {
        let IncidentEvent { status, details, .. } = event;
        // A warning has no effect of its own, so its title takes that place.
        let has_effect = status.pages && !headline.is_empty();
        let (headline, cause) = if has_effect { (headline, &status.title) } else { (&*status.title, &status.cause) };
        let label = format!("{label}  #{}", status.number);
        // It happened while `follow` was stopped, so there is nothing to check or to fix.
        if status.effect == Impact::None && status.diagnoses.is_empty() && status.nodes_missing.is_empty() {
            let start =
                status.from.map(|from| format!(" at {}", from.format_relative_to(event.at))).unwrap_or_default();
            let text = format!("Began{start}, and is already over: {}", status.title);
            return self.write_event_line(event.at, Style::new(), &label, &text);
        }
        self.write_event_line(event.at, severity_style(status.severity), &label, headline)?;

        let place = details.evidence.first().map(|line| format!(" ({}:{})", line.input, line.line));
        self.text.write_field("CAUSE", &format!("{cause}{}", place.unwrap_or_default()))?;
        for (index, lead) in details.leads.iter().enumerate() {
            self.text.write_field(if index == 0 { "LEADS" } else { "" }, &lead.summary())?;
        }
        if !status.node_known {
            self.text.write_field("NODE", &describe_unnamed_peer(&status.node.to_string()))?;
        }

        self.write_next_step(event)?;
        self.text.write_field("NOTE", if details.is_end_unlogged { UNLOGGED_END } else { "" })
    }

    /// Writes CHECK and FIX.
    fn write_next_step(&mut self, event: &IncidentEvent) -> io::Result<()> {
        let details = &event.details;
        if let Some(check) = details.check.as_ref().filter(|_| event.repetition != Repetition::Cause) {
            self.write_command("CHECK", &format!("On {}:", describe_location(&check.on)), &check.run)?;
            self.text.write_field("", &check.confirmation())?;
            self.text.write_field("", &check.missing_values_note())?;
            self.text.write_verbatim("", &check.lookup_command)?;
        } else if let Some(check) = details.success_check.as_ref() {
            self.write_command("CHECK", &super::summary::introduce_success_check(check), &check.run)?;
        }

        details.fix.as_ref().map_or(Ok(()), |fix| self.write_first_step(fix))
    }

    /// Writes the first step of FIX with its guards, and the command for the whole plan.
    fn write_first_step(&mut self, fix: &FixOutline) -> io::Result<()> {
        let mut label = "FIX";
        for (mut marker, items) in fix.number(fix.first_step()) {
            for (text, risk, item) in super::screen::describe_fix_step(items) {
                self.text.write_list_entry(std::mem::take(&mut label), &marker, &(text + &risk_suffix(risk)))?;
                self.text.write_verbatim("", &[&item.diff[..], &item.lines].concat().join("\n"))?;
                marker = " ".repeat(marker.len());
            }
        }

        match (&fix.way_out, &self.invocation.inputs) {
            (None, _) if fix.first_step().len() == fix.items.len() => Ok(()),
            (Some(WayOut::Collect { run, .. }), _) => self.write_command(label, "The whole plan:", run),
            (_, Inputs::Piped(_)) => {
                self.write_command(label, "For the whole plan, save the input to a FILE:", &self.invocation.runbook(""))
            }
            _ => self.write_command(label, "The whole plan:", &self.invocation.runbook("")),
        }
    }

    /// Writes a command after its lead-in, on the same line if both fit.
    fn write_command(&mut self, label: &str, lead_in: &str, command: &str) -> io::Result<()> {
        if LABEL_WIDTH + display_width(lead_in) + display_width(command) < self.text.options.width {
            let command = self.text.paint(AnsiColor::Cyan.on_default(), command);
            return self.text.write_labeled_line(label, &format!("{} {command}", printable(lead_in.as_bytes())));
        }
        self.text.write_field(label, lead_in)?;
        self.text.write_verbatim("", command)
    }
}

/// Returns the word with which `analyze` reports an open incident.
fn label_of(status: &IncidentStatus) -> &'static str {
    if status.pages { VerdictLabel::Failure } else { VerdictLabel::Warning }.as_str()
}

/// Returns the word with which the end of an incident is announced.
pub(crate) fn resolution_label(resolution: Option<Resolution>) -> &'static str {
    match resolution {
        Some(Resolution::Withdrawn) => "WITHDRAWN",
        Some(Resolution::Unobserved) => "CLOSED",
        Some(Resolution::Over) | None => "RESOLVED",
    }
}

/// Summarizes an incident that is over, as in `Lasted 42s, no node in service for 30s, data: none lost. `. Returns an empty
/// string if its lines are gone.
fn summarize_end(details: &IncidentDetails) -> String {
    let Some(data) = details.data else { return String::new() };
    let duration = details.seconds.map(|seconds| format_duration_range(seconds, details.uncertain_seconds));
    let downtime = details.down_seconds.map(|seconds| format_duration_range(seconds, details.uncertain_down_seconds));
    let mut parts = vec![format!("Lasted {}", duration.as_deref().unwrap_or("an unknown time"))];
    parts.extend(downtime.map(|downtime| format!("no node in service for {downtime}")));
    parts.extend(details.split_brain.then(|| "split brain".to_owned()));
    parts.extend((data != DataAnswer::Unknown).then(|| format!("data: {}", wording::data_answer(data))));
    format!("{}. ", parts.join(", "))
}

/// Formats one line with a node's state, seqno, cluster size and open incidents. The line is truncated to the terminal
/// width and colored by the node's health.
pub fn status_line(node: &NodeId, state: &FollowedNode, incidents: &[&IncidentStatus], options: TextOptions) -> String {
    let seqno = state.seqno.map_or_else(String::new, |seqno| format!("  seqno {seqno}"));
    let members = if state.own_log && state.members > 0 {
        format!("  {} members{}", state.members, if state.primary { "" } else { ", non-Primary" })
    } else {
        String::new()
    };

    let is_affected = |status: &&&IncidentStatus| status.node.contains(node) || status.nodes_out.contains(node);
    let open = Vec::from_iter(incidents.iter().filter(is_affected).map(|status| format!("#{}", status.number)));
    let open = if open.is_empty() { String::new() } else { format!("  open: {}", open.join(" ")) };

    let line = printable(format!("{node}  {}{seqno}{members}{open}", state.state).as_bytes());
    let line: String = line.chars().take(options.width).collect();
    let style = match (state.is_working(), open.is_empty()) {
        (true, true) => AnsiColor::Green.on_default(),
        (true, false) => AnsiColor::Yellow.on_default(),
        (false, _) => AnsiColor::Red.on_default(),
    };
    if options.color { format!("{style}{line}{:#}", Style::new()) } else { line }
}

/// The delivery status of one sink.
pub struct SinkHealth<'a> {
    pub name: &'a str,
    /// Whether the most recent request to the sink did not fail.
    pub is_up: bool,
    /// The number of events waiting for delivery.
    pub queued: usize,
    /// The number of events that were discarded without delivery.
    pub dropped: u64,
}

/// The counters of the `follow` process itself.
pub struct FollowerHealth<'a> {
    /// The number of log lines read.
    pub lines: u64,
    /// The number of gaps in the input, where lines may have been missed.
    pub gaps: u64,
    /// The current time in seconds since the Unix epoch.
    pub now: i64,
    pub sinks: Vec<SinkHealth<'a>>,
}

/// Formats the node states, open incidents and follower counters in the Prometheus text exposition format.
pub fn prometheus_metrics(
    states: &BTreeMap<NodeId, FollowedNode>,
    incidents: &[&IncidentStatus],
    health: &FollowerHealth<'_>,
) -> String {
    let mut metrics = MetricsWriter::default();
    metrics.write_nodes(states);
    metrics.write_incidents(incidents);
    metrics.write_follower(health);
    metrics.write_sinks(&health.sinks);
    metrics.text
}

/// One line of a metric family: its labels with their braces, if it has any, and its value.
type Sample = (String, String);

/// Collects metric families in the Prometheus text exposition format.
#[derive(Default)]
struct MetricsWriter {
    text: String,
}

impl MetricsWriter {
    /// Writes the state, the view and the seqno of each node.
    fn write_nodes(&mut self, states: &BTreeMap<NodeId, FollowedNode>) {
        let synced = node_samples(states, |node| Some(u8::from(node.is_synced())));
        self.write_gauge("galera_rca_node_synced", "1 if the node is Synced, otherwise 0.", &synced);

        let primary = node_samples(states, |node| node.own_log.then_some(u8::from(node.primary)));
        let help = "1 if the node is in the primary component, otherwise 0.";
        self.write_gauge("galera_rca_node_primary", help, &primary);

        let members = node_samples(states, |node| node.own_log.then_some(node.members));
        self.write_gauge("galera_rca_node_members", "Number of members in the node's latest view.", &members);

        let seqnos = node_samples(states, exported_seqno);
        self.write_gauge("galera_rca_node_seqno", "The node's seqno at its last state change.", &seqnos);
    }

    /// Writes the open incidents, and whether one of them has taken the cluster down.
    fn write_incidents(&mut self, incidents: &[&IncidentStatus]) {
        let identities = incident_samples(incidents, identity_labels);
        self.write_gauge("galera_rca_incident", "1 for each open incident.", &identities);

        let details = incident_samples(incidents, info_labels);
        let help = "The present effect and root cause of each open incident.";
        self.write_gauge("galera_rca_incident_info", help, &details);

        let is_down = incidents.iter().any(|status| status.effect == Impact::ClusterDown);
        let help = "1 while an open incident shows that no node serves clients, otherwise 0.";
        self.write_gauge("galera_rca_cluster_down", help, &[unlabeled(u8::from(is_down))]);
    }

    /// Writes the counters and the heartbeat of the `follow` process.
    fn write_follower(&mut self, health: &FollowerHealth<'_>) {
        self.write_counter("galera_rca_lines_total", "Number of log lines read.", &[unlabeled(health.lines)]);

        let help = "Number of gaps in the input, where lines may have been missed.";
        self.write_counter("galera_rca_gaps_total", help, &[unlabeled(health.gaps)]);

        // A metrics file outlives the process that wrote it, so it needs a heartbeat. Rounding to whole minutes keeps
        // rewrites rare.
        let heartbeat = health.now - health.now % 60;
        let help = "Unix time at which follow was last running, rounded down to the minute.";
        self.write_gauge("galera_rca_heartbeat_timestamp_seconds", help, &[unlabeled(heartbeat)]);
    }

    /// Writes the delivery status of each sink.
    fn write_sinks(&mut self, sinks: &[SinkHealth<'_>]) {
        let up = sink_samples(sinks, |sink| sink.is_up.into());
        self.write_gauge("galera_rca_sink_up", "0 while requests to the sink are failing, otherwise 1.", &up);

        let queued = sink_samples(sinks, |sink| sink.queued as u64);
        let help = "Number of events waiting for delivery to the sink.";
        self.write_gauge("galera_rca_sink_queued_events", help, &queued);

        let dropped = sink_samples(sinks, |sink| sink.dropped);
        let help = "Number of events dropped without delivery to the sink.";
        self.write_counter("galera_rca_sink_dropped_events_total", help, &dropped);
    }

    fn write_gauge(&mut self, name: &str, help: &str, samples: &[Sample]) {
        self.write_family(name, "gauge", help, samples);
    }

    fn write_counter(&mut self, name: &str, help: &str, samples: &[Sample]) {
        self.write_family(name, "counter", help, samples);
    }

    fn write_family(&mut self, name: &str, kind: &str, help: &str, samples: &[Sample]) {
        let _ = writeln!(self.text, "# HELP {name} {help}\n# TYPE {name} {kind}");
        for (labels, value) in samples {
            let _ = writeln!(self.text, "{name}{labels} {value}");
        }
    }
}

/// Returns the value of a node's seqno metric.
///
/// Alerting rules take the presence of this metric to mean that the node's own log has reported a state. It is
/// therefore also written without a known position, as -1 (Galera's undefined seqno).
fn exported_seqno(node: &FollowedNode) -> Option<i64> {
    let has_reported_state = node.own_log && node.state != OperationalState::Unknown;
    node.seqno.or(has_reported_state.then_some(-1))
}

/// Returns a sample for each node that has a value.
fn node_samples<T: ToString>(
    states: &BTreeMap<NodeId, FollowedNode>,
    value_of: impl Fn(&FollowedNode) -> Option<T>,
) -> Vec<Sample> {
    let mut samples = Vec::new();
    for (node, state) in states {
        if let Some(value) = value_of(state) {
            samples.push((format!("{{node=\"{}\"}}", escape_label(node.name())), value.to_string()));
        }
    }
    samples
}

/// Returns a sample with the value 1 for each incident.
fn incident_samples(incidents: &[&IncidentStatus], labels_of: fn(&IncidentStatus) -> String) -> Vec<Sample> {
    incidents.iter().map(|status| (labels_of(status), "1".to_owned())).collect()
}

/// Returns a sample for each sink.
fn sink_samples(sinks: &[SinkHealth<'_>], value_of: fn(&SinkHealth<'_>) -> u64) -> Vec<Sample> {
    sinks.iter().map(|sink| (format!("{{sink=\"{}\"}}", sink.name), value_of(sink).to_string())).collect()
}

/// Returns the only sample of a family without labels.
fn unlabeled(value: impl ToString) -> Sample {
    (String::new(), value.to_string())
}

/// Returns the labels that stay the same while an incident pages, so that an alerting rule fires once.
fn identity_labels(status: &IncidentStatus) -> String {
    format!("{{id=\"{}\",kind=\"{}\"}}", escape_label(&status.id), if status.pages { "failure" } else { "warning" })
}

fn info_labels(status: &IncidentStatus) -> String {
    let [id, node, rule] = [&status.id, &status.node.to_string(), &status.rule].map(|text| escape_label(text));
    let (effect, severity) = (status.effect, severity_name(status.severity));
    format!("{{id=\"{id}\",effect=\"{effect}\",node=\"{node}\",rule=\"{rule}\",severity=\"{severity}\"}}")
}

/// Escapes hidden characters, backslashes and quotes in a Prometheus label value.
fn escape_label(text: &str) -> String {
    printable(text.as_bytes()).replace('\\', "\\\\").replace('"', "\\\"")
}
