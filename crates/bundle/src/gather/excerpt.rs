//! Selects the log lines around the evidence, and groups them into excerpts.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use galera_rca_document::Document;
use galera_rca_report::ticket::excerpt::{Excerpt, ExcerptLine};

/// Number of lines shown before and after each evidence line.
const CONTEXT_LINES: u64 = 3;

/// Maximum number of evidence lines that get context. Those of the highest-ranked diagnoses come first.
const MAX_EVIDENCE_LINES: usize = 60;

/// Returns, for each input, the sorted and disjoint ranges of line numbers that its excerpts need.
pub(crate) fn required_line_ranges(document: &Document) -> BTreeMap<String, Vec<RangeInclusive<u64>>> {
    let mut lines: BTreeMap<&str, BTreeSet<u64>> = BTreeMap::new();
    for evidence in document.diagnoses.iter().flat_map(|diagnosis| &diagnosis.evidence).take(MAX_EVIDENCE_LINES) {
        lines.entry(&evidence.input).or_default().insert(evidence.line);
    }
    lines.into_iter().map(|(input, lines)| (input.to_owned(), context_ranges(&lines))).collect()
}

fn context_ranges(lines: &BTreeSet<u64>) -> Vec<RangeInclusive<u64>> {
    let mut ranges: Vec<RangeInclusive<u64>> = Vec::new();
    for &line in lines {
        let (start, end) = (line.saturating_sub(CONTEXT_LINES).max(1), line.saturating_add(CONTEXT_LINES));
        match ranges.last_mut().filter(|last| start <= last.end() + 1) {
            Some(last) => *last = *last.start()..=end,
            None => ranges.push(start..=end),
        }
    }
    ranges
}

/// Groups the `lines` of one input into excerpts of consecutive lines. They must be sorted by line number.
pub(crate) fn build_excerpts(document: &Document, input: &str, lines: Vec<(u64, String)>) -> Vec<Excerpt> {
    let node = document.inputs.iter().find(|log| log.name == input).map_or_else(String::new, |log| log.node.clone());
    let citing_ranks = |line: u64| -> Vec<usize> {
        let cites_line = |evidence: &[galera_rca_document::Evidence]| {
            evidence.iter().any(|cited| cited.line == line && cited.input == input)
        };
        document
            .diagnoses
            .iter()
            .filter(|diagnosis| cites_line(&diagnosis.evidence))
            .map(|diagnosis| diagnosis.rank)
            .collect()
    };
    let mut excerpts: Vec<Excerpt> = Vec::new();
    let mut previous_line = None;
    for (line, text) in lines {
        if previous_line.is_none_or(|previous| previous + 1 != line) {
            excerpts.push(Excerpt { input: input.to_owned(), node: node.clone(), lines: Vec::new() });
        }
        previous_line = Some(line);
        if let Some(excerpt) = excerpts.last_mut() {
            excerpt.lines.push(ExcerptLine { line, text, proves: citing_ranks(line) });
        }
    }
    excerpts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlapping_context_ranges_are_merged() {
        assert_eq!(context_ranges(&BTreeSet::from([1, 8, 20])), [1..=11, 17..=23]);
        assert_eq!(context_ranges(&BTreeSet::from([2, 10])), [1..=5, 7..=13]);
        assert_eq!(context_ranges(&BTreeSet::new()), []);
    }
}
