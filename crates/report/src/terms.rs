//! Explains Galera terms on first use, for readers who only know MySQL.

const TERMS: [(&str, &str); 7] = [
    ("SST", "a full copy of the data"),
    ("IST", "a transfer of only the missing write-sets"),
    ("seqno", "the sequence number of a write-set"),
    ("donor", "the node that sends its data"),
    ("joiner", "the node that receives data"),
    ("gcache", "the file that caches recent write-sets"),
    ("quorum", "the majority that a node needs to accept queries"),
];

/// Tracks which terms have already been explained in a report.
#[derive(Default)]
pub(crate) struct TermExplainer([bool; TERMS.len()]);

impl TermExplainer {
    /// Returns a note such as `(SST: a full copy of the data)` for the terms in `text` that have not been explained
    /// yet, or an empty string if there are none.
    pub(crate) fn explain_new_terms(&mut self, text: &str) -> String {
        let words = || text.split(|character: char| !character.is_alphanumeric() && character != '_');
        let mut explanations = Vec::new();
        for ((term, meaning), is_explained) in TERMS.iter().zip(&mut self.0) {
            if !*is_explained && words().any(|word| word.trim_suffix('s') == *term) {
                *is_explained = true;
                explanations.push(format!("{term}: {meaning}"));
            }
        }
        if explanations.is_empty() { String::new() } else { format!("({})", explanations.join("; ")) }
    }
}
