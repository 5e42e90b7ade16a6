//! Selects the diagnoses and log excerpts that appear on the HTML page, and builds the ids and links that point to
//! them.

use std::collections::{BTreeMap, BTreeSet};

use super::limits::{MAX_DIAGNOSES, MAX_LIST_ITEMS, effective_limit};
use crate::ticket::Ticket;
use crate::ticket::excerpt::Excerpt;

/// The link targets of one HTML page.
#[derive(Clone, Debug, Default)]
pub(crate) struct Anchors<'a> {
    /// The one-based number of each input, as used in element ids.
    input_numbers: BTreeMap<&'a str, usize>,
    /// The input number and line number of each log line on the page.
    lines: BTreeSet<(usize, u64)>,
    /// The excerpts on the page, each with the rank of the first diagnosis that cites it.
    excerpts: Vec<(usize, &'a Excerpt)>,
    /// The rank of the last diagnosis that fits on the page.
    last_rank: usize,
}

impl<'a> Anchors<'a> {
    /// Selects the link targets for a page whose size limits are divided by `shrink`.
    pub(crate) fn new(ticket: &'a Ticket, shrink: usize) -> Self {
        let last_rank = effective_limit(MAX_DIAGNOSES, shrink);
        let with_rank =
            |excerpt: &'a Excerpt| Some((*excerpt.lines.iter().flat_map(|line| &line.proves).min()?, excerpt));
        let mut excerpts =
            Vec::from_iter(ticket.excerpts.iter().filter_map(with_rank).filter(|(rank, _)| *rank <= last_rank));
        excerpts.sort_by_key(|(rank, _)| *rank);
        excerpts.truncate(effective_limit(MAX_LIST_ITEMS, shrink));
        let mut input_numbers = BTreeMap::new();
        for excerpt in &ticket.excerpts {
            let next = input_numbers.len() + 1;
            input_numbers.entry(excerpt.input.as_str()).or_insert(next);
        }
        let number = |input: &str| input_numbers.get(input).copied().unwrap_or_default();
        let lines = excerpts
            .iter()
            .flat_map(|(_, excerpt)| excerpt.lines.iter().map(|line| (number(&excerpt.input), line.line)));
        let lines = lines.collect();
        Self { input_numbers, lines, excerpts, last_rank }
    }

    /// Returns the excerpts that are shown under the diagnosis with this rank.
    pub(crate) fn excerpts_for(&self, rank: usize) -> Vec<&'a Excerpt> {
        self.excerpts.iter().filter(|(excerpt_rank, _)| *excerpt_rank == rank).map(|(_, excerpt)| *excerpt).collect()
    }

    /// Returns the link to a diagnosis, or to the note about omitted diagnoses if it is not on the page.
    pub(crate) fn diagnosis_link(&self, rank: usize) -> String {
        if rank <= self.last_rank { format!("#diagnosis-{rank}") } else { "#more-diagnoses".to_owned() }
    }

    /// Returns the element id of a log line, or `None` if no excerpt on the page contains it.
    pub(crate) fn line_id(&self, input: &str, line: u64) -> Option<String> {
        let number = *self.input_numbers.get(input)?;
        self.lines.contains(&(number, line)).then(|| format!("log{number}-{line}"))
    }

    /// Returns the link to a log line, or `None` if no excerpt on the page contains it.
    pub(crate) fn line_link(&self, input: &str, line: u64) -> Option<String> {
        self.line_id(input, line).map(|id| format!("#{id}"))
    }
}
