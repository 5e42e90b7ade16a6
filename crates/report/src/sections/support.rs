//! Builds the sections that support asks for first: the versions and settings of the nodes, and the crash reports.

use std::collections::BTreeSet;

use galera_rca_diagnosis::write::crash::describe_maintenance;
use galera_rca_rules::tables::maintenance::ProductRelease;

use super::{Block, Cell, CellKind, Item, Section, SectionKind, Table, field};
use crate::ticket::settings::NodeSettings;
use crate::ticket::{Ticket, settings};

/// Returns one row for each value of a setting, with the nodes that have it. The settings that differ come first.
pub(crate) fn settings(ticket: &Ticket) -> Section<'_> {
    let mut rows = Vec::new();
    let mut equal_rows = Vec::new();
    for name in setting_names(&ticket.settings) {
        let values = nodes_by_value(&ticket.settings, name);
        if values.len() > 1 {
            rows.extend(setting_rows(&format!("{name} (DIFFERS)"), &values));
        } else {
            equal_rows.extend(setting_rows(name, &values));
        }
    }

    let differing_rows = rows.len();
    rows.append(&mut equal_rows);
    let table = Table { noun: "settings", header: vec!["setting", "value", "nodes"], rows, keeps_last_rows: false };

    let mut blocks = vec![Block::Table(table)];
    blocks.extend(maintenance_notes(ticket).into_iter().map(|note| field("RELEASE", [Item::Lead(note)])));
    Section::new(SectionKind::Settings { differing_rows }, "Versions and settings", blocks)
}

/// Returns the names of the versions and main settings, followed by any others that a node has.
fn setting_names(nodes: &[NodeSettings]) -> Vec<&str> {
    let mut names = Vec::from_iter(settings::names());
    for (name, _) in nodes.iter().flat_map(|node| &node.text).filter_map(|line| line.split_once(" = ")) {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names
}

/// Returns each value of the setting `name` with the nodes that have it.
fn nodes_by_value<'a>(nodes: &'a [NodeSettings], name: &str) -> Vec<(&'a str, Vec<&'a str>)> {
    let mut values: Vec<(&str, Vec<&str>)> = Vec::new();
    for node in nodes {
        let not_set = node.not_set.iter().any(|unset| unset == name).then_some("not set");
        let Some(value) = node.value(name).or(not_set) else { continue };

        match values.iter_mut().find(|(listed, _)| *listed == value) {
            Some((_, names)) => names.push(&node.node),
            None => values.push((value, vec![&node.node])),
        }
    }
    values
}

/// Returns a row for each value of one setting.
fn setting_rows<'a>(label: &str, values: &[(&str, Vec<&str>)]) -> Vec<Vec<Cell<'a>>> {
    let mut rows = Vec::new();
    for (value, nodes) in values {
        rows.push(vec![
            Cell(label.to_owned(), CellKind::Text),
            Cell((*value).to_owned(), CellKind::Code),
            Cell(nodes.join(", "), CellKind::Text),
        ]);
    }
    rows
}

/// Returns the distinct notes on the maintenance of the nodes' releases, as of the end of the logs.
fn maintenance_notes(ticket: &Ticket) -> BTreeSet<String> {
    let today = ticket.document.end_time().map(|end| end.instant().date());
    let versions = ticket.settings.iter().filter_map(|node| node.value(settings::SERVER_VERSION));
    let releases = versions.filter_map(ProductRelease::of_server);
    releases.filter_map(|release| describe_maintenance(release, today)).collect()
}

/// Returns one block for each crash report.
pub(crate) fn crashes(ticket: &Ticket) -> Section<'_> {
    let mut blocks = Vec::new();
    for crash in &ticket.crashes {
        let source =
            format!("{} {} logged this in {}, from line {}:", crash.description, crash.node, crash.input, crash.line);
        blocks.push(field("CRASH", [Item::Lead(source), Item::Command(crash.text.clone())]));
    }
    Section::new(SectionKind::Crashes, "Crash reports", blocks)
}
