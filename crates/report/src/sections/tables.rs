//! Builds the sections that are tables: unrecognized messages, nodes and inputs.

use galera_rca_document::history::LogPosition;
use galera_rca_document::node_id::NodeId;
use galera_rca_document::printable::truncate_chars;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Document, InputSummary, NodeInfo};
use galera_rca_text::prose::format_bytes;

use super::{Block, Cell, CellKind, Item, Section, SectionKind, Table, field, text_field};
use crate::html::picture::time::{ClockOffsets, format_duration};
use crate::ticket::Ticket;

/// Maximum length of a log message in a cell.
const MAX_MESSAGE_CHARS: usize = 200;

/// Maximum number of server runs that are listed per node. The latest ones are kept.
const MAX_SERVER_RUNS: usize = 20;

/// A smaller offset between the clocks of two logs is only logging delay.
const MIN_CLOCK_OFFSET_MS: i64 = 1_500;

/// Returns the errors and warnings that no rule matches.
pub(super) fn unexplained(document: &Document) -> Section<'_> {
    let mut table = new_table("messages", &["count", "level", "first at", "message"]);
    for message in &document.unexplained {
        let position =
            Cell(format!("{}:{}", message.input, message.line), CellKind::Line(&message.input, message.line));
        table.rows.push(vec![count(message.count), text(message.level), position, code(&message.template)]);
    }
    Section::new(SectionKind::Unexplained, "Unrecognized errors and warnings", [Block::Table(table)])
}

/// Returns the state, data, versions, addresses and clock of each database server.
pub(super) fn nodes(document: &Document) -> Section<'_> {
    let clocks = ClockOffsets::from_history(&document.history);
    let header = ["node", "server", "provider", "address and UUIDs", "starts", "last exit", "clock offset"];
    let mut table = new_table("nodes", &header);
    for node in document.cluster.nodes.iter().filter(|node| is_server(node)) {
        let host = node.host.as_ref().filter(|host| NodeId::new(host) != node.name);
        let identifiers: Vec<&str> = node.address.iter().chain(&node.uuids).map(String::as_str).collect();
        table.rows.push(vec![
            text(host.map_or_else(|| node.name.to_string(), |host| format!("{} on {host}", node.name))),
            text(node.server_version.as_deref().unwrap_or("-")),
            text(node.provider_version.as_deref().unwrap_or("-")),
            Cell(identifiers.join(" "), CellKind::Code),
            count(node.starts),
            text(node.last_ending),
            text(describe_clock_offset(clocks.last_offset(&node.name))),
        ]);
    }

    Section::new(SectionKind::Nodes, "Nodes", [Block::Table(table)])
}

/// Returns the inputs and the problems with reading them. A `ticket` adds their sizes and checksums.
pub(super) fn inputs<'a>(document: &'a Document, ticket: Option<&Ticket>) -> Section<'a> {
    // Option files and snapshots have no timestamps.
    let has_times = document.inputs.iter().any(|input| input.first_time.or(input.last_time).is_some());
    let mut table = if has_times {
        new_table("logs", &["node", "log", "lines", "from", "to"])
    } else {
        new_table("files", &["node", "file", "lines"])
    };
    if ticket.is_some() {
        table.header.extend(["size", "SHA-256"]);
    }

    for input in &document.inputs {
        let mut row = vec![text(&input.node), Cell(input.name.clone(), CellKind::Code), count(input.lines)];
        if has_times {
            row.extend([input.first_time, input.last_time].map(|time| text(format_time(time))));
        }
        if let Some(ticket) = ticket {
            row.extend(size_and_checksum(input, ticket));
        }
        table.rows.push(row);
    }

    let problems = document.inputs.iter().flat_map(|input| input.problems.iter().cloned());
    let notes = document.cluster.mixed_versions_note().into_iter().chain(problems);
    let notes = notes.map(|note| text_field("NOTE", Some(note)));
    let left_out = field("LEFT OUT", document.left_out.iter().map(|input| Item::Entry(input.explanation())));
    Section::new(SectionKind::Inputs, "Inputs", [Block::Table(table), left_out].into_iter().chain(notes))
}

/// Returns the cells with the size and the checksum of an input. The size on disk is added if it differs.
fn size_and_checksum<'a>(input: &InputSummary, ticket: &Ticket) -> [Cell<'a>; 2] {
    let stored = ticket.files.iter().find(|file| file.name == input.name);
    let on_disk = match stored {
        Some(file) if file.bytes != input.bytes => format!(" ({} on disk)", format_bytes(file.bytes as f64)),
        _ => String::new(),
    };

    [text(format_bytes(input.bytes as f64) + &on_disk), code(stored.map_or("-", |file| &file.sha256))]
}

/// Returns the latest server runs of each node that restarted, and the harmless messages that were recognized.
pub(super) fn appendix(document: &Document) -> [Section<'_>; 2] {
    let mut runs = new_table("server runs", &["node", "started", "synced", "stopped", "reason", "last error"]);
    for node in document.history.nodes.iter().filter(|node| node.lifetimes.len() > 1) {
        for run in &node.lifetimes[node.lifetimes.len().saturating_sub(MAX_SERVER_RUNS)..] {
            let time = |position: &Option<LogPosition>| text(format_time(position.as_ref().and_then(|line| line.at)));
            let detail = run.detail.as_ref().map(|detail| format!(", {}", truncate_chars(detail, MAX_MESSAGE_CHARS)));
            let reason = text(format!("{}{}", run.ending, detail.unwrap_or_default()));
            let error = code(run.last_error.as_ref().map_or("", |error| &error.text));
            runs.rows.push(vec![
                text(&node.node),
                time(&run.started),
                time(&run.synced),
                time(&run.ended),
                reason,
                error,
            ]);
        }
    }

    let mut benign = new_table("message types", &["count", "message"]);
    benign.rows.extend(document.benign.iter().map(|message| vec![count(message.count), text(&message.title)]));
    [("Latest server runs", runs), ("Known harmless messages", benign)]
        .map(|(title, table)| Section::new(SectionKind::Appendix, title, [Block::Table(table)]))
}

pub(super) fn new_table<'a>(noun: &'static str, header: &[&'static str]) -> Table<'a> {
    Table { noun, header: header.to_vec(), rows: Vec::new(), keeps_last_rows: false }
}

pub(super) fn text<'a>(text: impl ToString) -> Cell<'a> {
    Cell(text.to_string(), CellKind::Text)
}

pub(super) fn count<'a>(count: impl ToString) -> Cell<'a> {
    Cell(count.to_string(), CellKind::Count)
}

fn code<'a>(text: &str) -> Cell<'a> {
    Cell(truncate_chars(text, MAX_MESSAGE_CHARS), CellKind::Code)
}

pub(super) fn format_time(time: Option<ReportTimestamp>) -> String {
    time.map_or_else(|| "-".to_owned(), ReportTimestamp::format_date_time)
}

/// Returns whether the entry is a database server. Backup and SST logs get a node entry too.
fn is_server(node: &NodeInfo) -> bool {
    node.starts > 0 || node.server_version.is_some() || node.address.is_some() || !node.uuids.is_empty()
}

/// Describes how far a log's clock is from cluster time.
fn describe_clock_offset(offset_ms: Option<i64>) -> String {
    match offset_ms {
        None => "unknown".to_owned(),
        Some(offset) if offset.abs() < MIN_CLOCK_OFFSET_MS => "none".to_owned(),
        Some(offset) => format!("{} {}", format_duration(offset.abs()), if offset > 0 { "behind" } else { "ahead" }),
    }
}
