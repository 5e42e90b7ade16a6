//! Reads and writes the file of `--redact-map`, and applies it in reverse.
//!
//! Each line has a pseudonym, a tab and the original value. A node with several names has them in further columns.

use std::collections::{BTreeSet, HashMap};
use std::sync::LazyLock;

use galera_rca_log::parse::sensitive::NameKind;
use regex::bytes::{Captures, Regex};

use super::container::without_label;

/// Matches what may be a pseudonym, with the angle brackets that it has in a command.
static PSEUDONYM: LazyLock<Regex> =
    LazyLock::new(|| Regex::new("(<?)([A-Za-z0-9]+-[0-9][A-Za-z0-9]*)(>?)").expect("a valid expression"));

/// The first fault in a map. The message does not quote the line, because it may hold a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line} {reason}")]
pub struct DamagedMap {
    line: usize,
    reason: &'static str,
}

/// Parses a map into pairs of a pseudonym and an original value.
///
/// # Errors
/// Fails if a line is malformed or incomplete, or repeats a pseudonym.
pub fn parse(bytes: &[u8]) -> Result<Vec<(String, String)>, DamagedMap> {
    let (mut pairs, mut seen) = (Vec::new(), BTreeSet::new());
    for (line, bytes) in (1..).zip(bytes.split_inclusive(|byte| *byte == b'\n')) {
        let damaged = |reason| DamagedMap { line, reason };
        let text = std::str::from_utf8(bytes).map_err(|_| damaged("is not text"))?;
        if text.trim().is_empty() {
            continue;
        }
        let columns = Vec::from_iter(text.trim_end_matches(['\r', '\n']).split('\t'));
        let is_value = |value: &&str| !value.is_empty() && !value.contains(char::is_control);
        let (pseudonym, values) = (columns[0], &columns[1..]);
        if NameKind::parse_pseudonym(pseudonym).is_none() || values.is_empty() || !values.iter().all(is_value) {
            return Err(damaged("is not a pseudonym followed by a tab and a value"));
        }
        if !text.ends_with('\n') {
            return Err(damaged("has no line ending, so it may be incomplete"));
        }
        if !seen.insert(pseudonym) {
            return Err(damaged("repeats the pseudonym of an earlier line"));
        }
        pairs.extend(values.iter().map(|value| (pseudonym.to_owned(), (*value).to_owned())));
    }
    Ok(pairs)
}

/// Returns the text of the map with these pairs of a pseudonym and an original value.
pub fn format(pairs: &[(String, String)]) -> String {
    let (mut lines, mut positions) = (Vec::<Vec<&str>>::new(), HashMap::new());
    for (pseudonym, value) in pairs {
        let position = *positions.entry(pseudonym).or_insert(lines.len());
        if position == lines.len() {
            lines.push(vec![pseudonym]);
        }
        if !lines[position][1..].contains(&value.as_str()) {
            lines[position].push(value);
        }
    }
    // A tab in a value would start another column.
    let format_line = |columns: &Vec<&str>| {
        Vec::from_iter(columns.iter().map(|column| column.replace(char::is_control, " "))).join("\t") + "\n"
    };
    lines.iter().map(format_line).collect()
}

/// Replaces pseudonyms with their original values.
pub struct Restorer<'a> {
    values: HashMap<&'a str, &'a str>,
    /// The pseudonyms that were met, but are not in the map.
    pub unknown: BTreeSet<String>,
    /// The pseudonyms that were left unchanged, because their values are not safe in a command.
    pub withheld: BTreeSet<String>,
}

impl<'a> Restorer<'a> {
    /// Creates a restorer from the result of [`parse`]. A node with several names gets the first.
    pub fn new(pairs: &'a [(String, String)]) -> Self {
        let values = pairs.iter().rev().map(|(pseudonym, value)| (pseudonym.as_str(), without_label(value))).collect();
        Self { values, unknown: BTreeSet::new(), withheld: BTreeSet::new() }
    }

    /// Returns `text` with the original values. The case of a pseudonym is ignored, since it may start a sentence.
    pub fn restore(&mut self, text: &[u8]) -> Vec<u8> {
        let restored = PSEUDONYM.replace_all(text, |found: &Captures<'_>| {
            let word = String::from_utf8_lossy(&found[2]).to_ascii_lowercase();
            let Some(value) = self.values.get(word.as_str()) else {
                self.unknown.extend(NameKind::parse_pseudonym(&word).map(|_| word.clone()));
                return found[0].to_vec();
            };
            if !is_plain(value) {
                self.withheld.insert(word);
                return found[0].to_vec();
            }
            let is_placeholder = !found[1].is_empty() && !found[3].is_empty();
            if is_placeholder { value.as_bytes().to_vec() } else { [&found[1], value.as_bytes(), &found[3]].concat() }
        });
        restored.into_owned()
    }
}

/// Returns whether a shell takes `value` literally wherever it is, and a program takes it for neither an option nor a
/// parent directory. A client can choose the value, and any line of a reply may be a command.
fn is_plain(value: &str) -> bool {
    let has_only_plain_characters = value.chars().all(|c| c.is_alphanumeric() || "-_.:/@%+".contains(c));
    has_only_plain_characters && !value.starts_with('-') && !value.split('/').any(|part| matches!(part, "." | ".."))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_pseudonyms_are_restored() {
        let text = "node-1\tatlas\tdb1\nnode-10\tip-1\nip-1\t10.0.0.7\nuser-1\ta'; id\nfolder-1\tvolume=data\n";
        let pairs = parse(text.as_bytes()).expect("a valid map");
        assert_eq!(format(&pairs), text);
        let mut restorer = Restorer::new(&pairs);
        let reply = "Node-1, node-10, anode-1, node-1x, node-2: ping '<ip-1>' '<user-1>' folder-1-node-1-0";
        let expected = "atlas, ip-1, anode-1, node-1x, node-2: ping '10.0.0.7' '<user-1>' data-atlas-0";
        assert_eq!(String::from_utf8_lossy(&restorer.restore(reply.as_bytes())), expected);
        assert_eq!(Vec::from_iter(restorer.unknown), ["node-2"]);
    }
}
