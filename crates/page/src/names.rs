//! Finds the UUIDs and addresses in a log line that identify nodes.

use std::ops::Range;

use galera_rca_document::printable::printable;
use galera_rca_model::cluster::correlate::resolve::{NodeResolver, name_of_host};
use galera_rca_model::identity::id::is_specific_host;
use galera_rca_model::ids::LogId;
use galera_rca_model::log::Log;
use galera_rca_report::line_reader::DisplayLine;

/// Returns the byte range of each such identifier in a line of `logs[log]`, with the name of the node that it referred
/// to at that time.
pub(crate) fn find_node_references(
    resolver: &NodeResolver<'_>,
    logs: &[Log],
    log: usize,
    line: &DisplayLine,
) -> Vec<(Range<usize>, String)> {
    let resolve = |(offset, word): (usize, &str)| {
        let word = word.trim_end_matches('.');
        let by_host = || {
            name_of_host(resolver, logs, LogId::new(log), word, line.at)
                .filter(|name| is_specific_host(word) && name != word)
        };
        let name = resolver.name_of_id(logs.get(log)?, word).map(str::to_owned).or_else(by_host)?;
        Some((offset..offset + word.len(), printable(name.as_bytes())))
    };
    // A colon is either part of an IPv6 address or precedes a port, so try the whole word first and then its parts.
    let whole_or_parts = |(offset, word)| {
        resolve((offset, word))
            .map_or_else(|| words(offset, word, ".-").filter_map(resolve).collect(), |reference| vec![reference])
    };
    words(0, &line.text, ".-:").flat_map(whole_or_parts).collect()
}

/// Splits `text` into runs of ASCII letters, digits and `punctuation`. Returns each with its byte offset in the line,
/// in which `text` starts at `offset`.
fn words<'a>(mut offset: usize, text: &'a str, punctuation: &'a str) -> impl Iterator<Item = (usize, &'a str)> {
    let is_separator = move |c: char| !c.is_ascii_alphanumeric() && !punctuation.contains(c);
    text.split_inclusive(is_separator).map(move |word| {
        offset += word.len();
        (offset - word.len(), word.trim_end_matches(is_separator))
    })
}
