//! Renders the events of the `follow` command as terminal text, and its current state as Prometheus metrics.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io::{self, Write};

use anstyle::{AnsiColor, Style};
use galera_rca_diagnosis::follow::alerts::{Alert, Resolution};
use galera_rca_diagnosis::follow::event::{AlertEvent, FollowEvent, FollowSummary};
use galera_rca_diagnosis::follow::state::FollowedNode;
use galera_rca_document::ConfidenceLevel;
use galera_rca_document::headline::VerdictLabel;
use galera_rca_document::printable::printable;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_model::state::OperationalState;
use galera_rca_rules::schema::Severity;

use super::html::labels::count_with_noun;
use super::incidents::wording;
use super::labels::{describe_unnamed_peer, severity_name};
use super::text::{TextOptions, TextWriter, severity_style, wrap};

/// Writes one event as terminal text.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write(out: &mut dyn Write, event: &FollowEvent, options: TextOptions) -> io::Result<()> {
    let mut page = TextWriter { out, options };
    match event {
        FollowEvent::Opened(alert) => page.write_alert_opened(alert),
        FollowEvent::Updated(alert) => page.write_alert_updated(alert),
        FollowEvent::Resolved(alert) => {
            let style = AnsiColor::Green.on_default().bold();
            let prefix = if alert.resolution == Some(Resolution::Withdrawn) { "withdrawn, " } else { "" };
            page.write_headline(
                style,
                &alert_heading(alert.at, "RESOLVED", alert),
                &format!("{}: {prefix}{}", alert.title, alert.news),
            )?;
            alert.closed_incident.iter().try_for_each(|incident| page.write_field("INCIDENT", &wording::row(incident)))
        }
        FollowEvent::Gap(notice) => {
            let style = AnsiColor::Yellow.on_default().bold();
            page.write_headline(
                style,
                &format!("{}  GAP", notice.at.format_time()),
                &format!("{}: {}", notice.input, notice.text),
            )
        }
        FollowEvent::Note(notice) => page.write_timed_line(notice.at, &format!("{}: {}", notice.input, notice.text)),
        FollowEvent::Summary(summary) => page.write_follow_summary(summary),
        FollowEvent::State(change) => {
            let seqno = change.seqno.map_or_else(String::new, |seqno| format!(", seqno {seqno}"));
            let members = if change.members > 0 { format!(", {} members", change.members) } else { String::new() };
            let text = format!("{}: {} -> {}{seqno}{members}", change.node, change.from, change.to);
            page.write_timed_line(change.at, &text)
        }
    }
}

impl TextWriter<'_> {
    /// Writes wrapped text with the time of day in the left margin.
    fn write_timed_line(&mut self, at: ReportTimestamp, text: &str) -> io::Result<()> {
        const INDENT: usize = 10;
        for (index, line) in wrap(text, self.options.width.saturating_sub(INDENT)).iter().enumerate() {
            writeln!(self.out, "{:INDENT$}{line}", if index == 0 { at.format_time() } else { String::new() })?;
        }
        Ok(())
    }

    fn write_follow_summary(&mut self, summary: &FollowSummary) -> io::Result<()> {
        let gaps = if summary.gaps == 0 { "no gaps".to_owned() } else { count_with_noun(summary.gaps as usize, "gap") };
        let (lines, open) = (count_with_noun(summary.lines as usize, "line"), summary.open.len());
        let text = format!("{lines} read, {gaps}, {open} {} open", if open == 1 { "diagnosis" } else { "diagnoses" });
        self.write_headline(Style::new().bold(), &format!("{}  END", summary.at.format_time()), &text)?;
        let mut nodes = summary.now.clone();
        nodes.retain(|node| node.own_log || node.state != OperationalState::Unknown);
        self.write_field("STATUS", &super::summary::summarize_nodes(&nodes, Some(summary.at)))?;
        for alert in &summary.open {
            let text = format!("#{} {}: {}", alert.number, alert.node, alert.title);
            self.write_headline(severity_style(alert.severity), alert_label(alert.severity), &text)?;
        }
        Ok(())
    }

    fn write_alert_opened(&mut self, alert: &AlertEvent) -> io::Result<()> {
        self.write_headline(
            severity_style(alert.severity),
            &alert_heading(alert.at, alert_label(alert.severity), alert),
            &alert.title,
        )?;
        self.write_alert_details(alert)
    }

    fn write_alert_updated(&mut self, alert: &AlertEvent) -> io::Result<()> {
        self.write_headline(severity_style(alert.severity), &alert_heading(alert.at, "UPDATED", alert), &alert.title)?;
        self.write_alert_details(alert)
    }

    /// Writes the parts of the first screen that describe an alert, under the same labels.
    fn write_alert_details(&mut self, alert: &AlertEvent) -> io::Result<()> {
        self.write_field(
            "",
            &format!("{}, {} confidence", alert.rule, ConfidenceLevel::from_confidence(alert.confidence)),
        )?;
        self.write_field("CHANGE", &alert.news)?;
        self.write_field("CAUSE", &alert.cause)?;
        if !alert.node_known {
            self.write_field("NODE", &describe_unnamed_peer(&alert.node.to_string()))?;
        }
        if let Some(line) = alert.evidence.first() {
            self.write_field("EVIDENCE", &format!("{}:{}", line.input, line.line))?;
            self.write_evidence_message(line)?;
        }
        if let Some(check) = alert.verify.iter().find(|check| check.safe) {
            self.write_field("CHECK", &format!("On {}:", check.on))?;
            self.write_verbatim("", &check.run)?;
            self.write_field("", &check.missing_values_note())?;
            self.write_verbatim("", &check.lookup_command)?;
            self.write_field("", &format!("{} {}", check.confirmation(), check.refutation()))?;
        }
        if let Some(fix) = &alert.fix {
            self.write_field("FIX", &super::screen::describe_fix(fix))?;
            self.write_verbatim("", &fix.lines.join("\n"))?;
        }
        Ok(())
    }
}

/// Returns the word with which `analyze` reports an open diagnosis of this severity.
fn alert_label(severity: Severity) -> &'static str {
    let label = match severity {
        Severity::Critical | Severity::Error => VerdictLabel::Failure,
        Severity::Warning => VerdictLabel::Warning,
        Severity::Info => VerdictLabel::Info,
    };
    label.as_str()
}

fn alert_heading(at: ReportTimestamp, label: &str, alert: &AlertEvent) -> String {
    format!("{}  {label}  #{}", at.format_time(), alert.number)
}

/// Formats one line with a node's state, seqno, cluster size and open alerts. The line is truncated to the terminal
/// width and colored by the node's health.
pub fn status_line(name: &str, state: &FollowedNode, alerts: &[Alert], options: TextOptions) -> String {
    let seqno = state.seqno.map_or_else(String::new, |seqno| format!("  seqno {seqno}"));
    let members = if state.own_log && state.members > 0 {
        format!("  {} members{}", state.members, if state.primary { "" } else { ", non-Primary" })
    } else {
        String::new()
    };
    let open: Vec<String> =
        alerts.iter().filter(|alert| alert.node.contains(name)).map(|alert| format!("#{}", alert.number)).collect();
    let open = if open.is_empty() { String::new() } else { format!("  open: {}", open.join(" ")) };
    let line = printable(format!("{name}  {}{seqno}{members}{open}", state.state).as_bytes());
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

/// Formats the node states, open alerts and follower counters in the Prometheus text exposition format.
pub fn prometheus_metrics(
    states: &BTreeMap<String, FollowedNode>,
    alerts: &[Alert],
    health: &FollowerHealth<'_>,
) -> String {
    let FollowerHealth { lines, gaps, now, sinks } = health;
    let mut out = String::new();
    let mut write_family = |name: &str, kind: &str, help: &str, rows: &[(String, String)]| {
        let _ = writeln!(out, "# HELP {name} {help}\n# TYPE {name} {kind}");
        for (labels, value) in rows {
            let _ = writeln!(out, "{name}{labels} {value}");
        }
    };
    let node_rows = |value: &dyn Fn(&FollowedNode) -> Option<String>| {
        let row = |(name, state): (&String, &FollowedNode)| {
            Some((format!("{{node=\"{}\"}}", escape_label(name)), value(state)?))
        };
        states.iter().filter_map(row).collect::<Vec<_>>()
    };
    let bool_value = |flag: bool| Some(u8::from(flag).to_string());
    write_family(
        "galera_rca_node_synced",
        "gauge",
        "1 if the node is Synced, otherwise 0.",
        &node_rows(&|node| bool_value(node.is_synced())),
    );
    let primary = node_rows(&|node| node.own_log.then_some(bool_value(node.primary))?);
    write_family(
        "galera_rca_node_primary",
        "gauge",
        "1 if the node is in the primary component, otherwise 0.",
        &primary,
    );
    let members = node_rows(&|node| node.own_log.then(|| node.members.to_string()));
    write_family("galera_rca_node_members", "gauge", "Number of members in the node's latest view.", &members);
    // Alerting rules take the presence of this metric to mean that the node's own log has reported a state. It is
    // therefore also written without a known position, as -1 (Galera's undefined seqno).
    let undefined_seqno = |node: &FollowedNode| (node.own_log && node.state != OperationalState::Unknown).then_some(-1);
    let seqno = node_rows(&|node| node.seqno.or(undefined_seqno(node)).map(|seqno| seqno.to_string()));
    write_family("galera_rca_node_seqno", "gauge", "The node's seqno at its last state change.", &seqno);
    let open: Vec<_> = alerts.iter().map(|alert| (alert_labels(alert), format!("{:.2}", alert.confidence))).collect();
    write_family("galera_rca_diagnosis", "gauge", "Confidence of each open diagnosis.", &open);
    write_family(
        "galera_rca_lines_total",
        "counter",
        "Number of log lines read.",
        &[(String::new(), lines.to_string())],
    );
    write_family(
        "galera_rca_gaps_total",
        "counter",
        "Number of gaps in the input, where lines may have been missed.",
        &[(String::new(), gaps.to_string())],
    );
    // A metrics file outlives the process that wrote it, so it needs a heartbeat. Rounding to whole minutes keeps
    // rewrites rare.
    let heartbeat = [(String::new(), (now - now % 60).to_string())];
    write_family(
        "galera_rca_heartbeat_timestamp_seconds",
        "gauge",
        "Unix time at which follow was last running, rounded down to the minute.",
        &heartbeat,
    );
    let sink_rows = |value: fn(&SinkHealth<'_>) -> u64| {
        Vec::from_iter(sinks.iter().map(|sink| (format!("{{sink=\"{}\"}}", sink.name), value(sink).to_string())))
    };
    write_family(
        "galera_rca_sink_up",
        "gauge",
        "0 while requests to the sink are failing, otherwise 1.",
        &sink_rows(|sink| sink.is_up.into()),
    );
    write_family(
        "galera_rca_sink_queued_events",
        "gauge",
        "Number of events waiting for delivery to the sink.",
        &sink_rows(|sink| sink.queued as u64),
    );
    write_family(
        "galera_rca_sink_dropped_events_total",
        "counter",
        "Number of events dropped without delivery to the sink.",
        &sink_rows(|sink| sink.dropped),
    );
    out
}

fn alert_labels(alert: &Alert) -> String {
    let severity = severity_name(alert.severity);
    format!(
        "{{node=\"{}\",rule=\"{}\",severity=\"{severity}\"}}",
        escape_label(&alert.node.to_string()),
        escape_label(&alert.rule)
    )
}

/// Escapes hidden characters, backslashes and quotes in a Prometheus label value.
fn escape_label(text: &str) -> String {
    printable(text.as_bytes()).replace('\\', "\\\\").replace('"', "\\\"")
}
