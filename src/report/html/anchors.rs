//! Where the lines of the excerpts stand on the page.

use std::collections::{BTreeMap, BTreeSet};

use crate::document::story::LogPosition;
use crate::report::ticket::Ticket;

/// The lines that can be linked to.
#[derive(Clone, Debug, Default)]
pub struct Anchors<'a> {
    inputs: BTreeMap<&'a str, usize>,
    lines: BTreeSet<(usize, u64)>,
}

impl<'a> Anchors<'a> {
    pub fn of(ticket: &'a Ticket) -> Self {
        let mut inputs = BTreeMap::new();
        for excerpt in &ticket.excerpts {
            let next = inputs.len() + 1;
            inputs.entry(excerpt.input.as_str()).or_insert(next);
        }
        let number = |input: &str| inputs.get(input).copied().unwrap_or_default();
        let lines = ticket.excerpts.iter().flat_map(|one| one.lines.iter().map(|line| (number(&one.input), line.line)));
        let lines = lines.collect();
        Self { inputs, lines }
    }

    /// The id of a line; nothing where no excerpt has it.
    pub fn id(&self, input: &str, line: u64) -> Option<String> {
        let number = *self.inputs.get(input)?;
        self.lines.contains(&(number, line)).then(|| format!("log{number}-{line}"))
    }

    pub fn link(&self, input: &str, line: u64) -> Option<String> {
        self.id(input, line).map(|id| format!("#{id}"))
    }

    pub fn link_to(&self, place: &LogPosition) -> Option<String> {
        self.link(&place.input, place.line)
    }
}
