//! Renders the live status of a cluster's nodes as a table that fits in 80 columns.

use anstyle::{AnsiColor, Style};
use comfy_table::{CellAlignment, ColumnConstraint, Table, Width, presets};
use galera_rca_diagnosis::check::stall::metric::{flow_control_paused_percent, replication_latency_ms};
use galera_rca_diagnosis::check::stall::sample::{NodeSample, SampledConnection, WaitKind};
use galera_rca_document::printable::printable;
use galera_rca_rules::duration::format_seconds;

use super::text::TextOptions;

/// The heading and width of each column.
static COLUMNS: [(&str, u16); 9] = [
    ("NODE", 12),
    ("STATE", 9),
    ("FLOW", 10),
    ("PAUSED", 6),
    ("COMMIT/S", 8),
    ("QUEUE", 6),
    ("LATENCY", 8),
    ("TRX", 6),
    ("LOCK", 6),
];

/// How many leading columns hold text and are left-aligned. The others hold numbers.
const TEXT_COLUMNS: usize = 3;

/// The label of a node that requests flow control and so pauses the whole cluster.
const REQUESTS_FLOW_CONTROL: &str = "pauses all";

/// Returns a header line and one line per node. Nodes that request flow control or report no counters are red.
pub fn status_table(nodes: &[NodeSample], options: TextOptions) -> Vec<String> {
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    let columns = fitting_columns(options.width);
    table.set_header(columns.iter().map(|(heading, _)| *heading));
    for node in nodes {
        let mut row = Vec::new();
        for (cell, (_, width)) in node_cells(node).iter().zip(columns) {
            let text = printable(cell.as_deref().unwrap_or("-").as_bytes());
            row.push(truncate_middle(&text, usize::from(*width)));
        }
        table.add_row(row);
    }
    for (index, (column, (_, width))) in table.column_iter_mut().zip(columns).enumerate() {
        // A minimum width keeps the columns in place while the values change.
        column.set_padding((0, 1)).set_constraint(ColumnConstraint::LowerBoundary(Width::Fixed(width + 1)));
        if index >= TEXT_COLUMNS {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    let mut lines = table.lines().map(|line| line.trim_end().to_owned());
    let mut painted = vec![options.paint(Style::new().bold(), &lines.next().unwrap_or_default())];
    for (node, line) in nodes.iter().zip(lines) {
        let is_notable = flow_control_label(node) == Some(REQUESTS_FLOW_CONTROL) || !node.has_counters();
        painted.push(if is_notable { options.paint(AnsiColor::Red.on_default(), &line) } else { line });
    }
    painted
}

/// Returns the leading columns that fit into a terminal of this width, with one space between them.
fn fitting_columns(terminal_width: usize) -> &'static [(&'static str, u16)] {
    let mut used_width = 0;
    for (index, (_, width)) in COLUMNS.iter().enumerate() {
        if used_width + usize::from(*width) > terminal_width {
            return &COLUMNS[..index];
        }
        used_width += usize::from(*width) + 1;
    }
    &COLUMNS
}

fn node_cells(node: &NodeSample) -> [Option<String>; 9] {
    let format_duration = |seconds: f64| format_seconds(seconds as i64).replace(' ', "");
    [
        Some(node.name.clone()),
        Some(state_label(node).to_owned()),
        flow_control_label(node).map(str::to_owned),
        flow_control_paused_percent(node).map(|share| format!("{share:.0}%")),
        node.rate("wsrep_last_committed").map(|rate| format!("{rate:.0}")),
        node.text("wsrep_local_recv_queue").map(str::to_owned),
        replication_latency_ms(node).map(|(mean, _)| format!("{mean:.1}ms")),
        node.connections
            .iter()
            .filter_map(SampledConnection::transaction_age_secs)
            .max_by(f64::total_cmp)
            .map(format_duration),
        node.longest_wait_for(&[WaitKind::Row, WaitKind::Table, WaitKind::Backup]).map(format_duration),
    ]
}

fn state_label(node: &NodeSample) -> &str {
    match (node.text("wsrep_cluster_status"), node.text("wsrep_local_state_comment")) {
        (None, _) => "no reply",
        (Some("Primary"), Some("Donor/Desynced")) => "Desynced",
        (Some("Primary"), Some(state)) => state.split(':').next().unwrap_or(state),
        (Some(_), _) => "no quorum",
    }
}

/// Returns whether the node requests flow control or is paused by it, as a label, or `None` if neither applies.
fn flow_control_label(node: &NodeSample) -> Option<&'static str> {
    let is_active = |flag, counter| node.text(flag) == Some("true") || node.counter_increase(counter) > Some(0.0);
    let requests_pause =
        is_active("wsrep_flow_control_requested", "wsrep_flow_control_sent").then_some(REQUESTS_FLOW_CONTROL);
    requests_pause.or(is_active("wsrep_flow_control_active", "wsrep_flow_control_recv").then_some("paused"))
}

/// Shortens a name by removing its middle, because host names tend to differ at the start and pod names at the end.
fn truncate_middle(text: &str, width: usize) -> String {
    let chars: Vec<char> = text.chars().collect();
    if chars.len() <= width {
        return text.to_owned();
    }
    chars[..width / 2].iter().chain(&['…']).chain(&chars[chars.len() - (width - 1) / 2..]).collect()
}
