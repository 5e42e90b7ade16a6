//! Builds the sections that support asks for first: the versions and settings of the nodes, and the crash reports.

use std::collections::BTreeSet;

use galera_rca_diagnosis::crash::describe_maintenance;
use galera_rca_rules::tables::maintenance::ProductRelease;

use super::{Block, Cell, CellKind, Item, Section, SectionKind, Table, field};
use crate::ticket::{Ticket, settings};

/// Returns one row for each value of a setting, with the nodes that have it. The settings that differ come first.
pub(crate) fn settings(ticket: &Ticket) -> Section<'_> {
    let mut names = Vec::from_iter(settings::names());
    for (name, _) in ticket.settings.iter().flat_map(|node| &node.text).filter_map(|line| line.split_once(" = ")) {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    let (mut rows, mut equal_rows) = (Vec::new(), Vec::new());
    for name in names {
        let mut values: Vec<(&str, Vec<&str>)> = Vec::new();
        for node in &ticket.settings {
            let not_set = node.not_set.iter().any(|unset| unset == name).then_some("not set");
            let Some(value) = node.value(name).or(not_set) else { continue };
            match values.iter_mut().find(|(known, _)| *known == value) {
                Some((_, nodes)) => nodes.push(&node.node),
                None => values.push((value, vec![&node.node])),
            }
        }
        let (label, rows) = if values.len() > 1 {
            (format!("{name} (DIFFERS)"), &mut rows)
        } else {
            (name.to_owned(), &mut equal_rows)
        };
        for (value, nodes) in values {
            let nodes = Cell(nodes.join(", "), CellKind::Text);
            rows.push(vec![Cell(label.clone(), CellKind::Text), Cell(value.to_owned(), CellKind::Code), nodes]);
        }
    }
    let differing_rows = rows.len();
    rows.append(&mut equal_rows);
    let table = Table { noun: "settings", header: vec!["setting", "value", "nodes"], rows, keeps_last_rows: false };
    let today = ticket.document.end_time().map(|end| end.instant().date());
    let releases =
        ticket.settings.iter().filter_map(|node| ProductRelease::of_server(node.value(settings::SERVER_VERSION)?));
    let notes = BTreeSet::from_iter(releases.filter_map(|release| describe_maintenance(release, today)));
    let mut blocks = vec![Block::Table(table)];
    blocks.extend(notes.into_iter().map(|note| field("RELEASE", [Item::Lead(note)])));
    Section::new(SectionKind::Settings { differing_rows }, "Versions and settings", blocks)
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
