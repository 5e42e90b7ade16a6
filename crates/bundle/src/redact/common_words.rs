//! Recognizes words that are too common to be redacted wherever they occur.

use std::collections::HashSet;
use std::ops::Range;
use std::sync::LazyLock;

use galera_rca_log::file_name;
use galera_rca_log::parse::sensitive::allowlist::{is_allowlisted, is_server_word, lowercase};
use galera_rca_node::configuration::table::option_tables;

/// Common English words, the words of the server's routine messages, and those of the report templates, in lower case.
///
/// The list is maintained by hand, so that editing rule text never changes what is redacted. Do not add words that
/// people use as names of schemas or machines.
static COMMON_WORDS: LazyLock<HashSet<&str>> = LazyLock::new(|| include_str!("words.txt").split_whitespace().collect());

/// The names of the server's options in all known releases, in lower case and with underscores.
static OPTION_NAMES: LazyLock<HashSet<&str>> =
    LazyLock::new(|| option_tables().iter().flat_map(|table| table.options()).map(|option| option.name).collect());

/// Returns whether the server or one of its plugins has this option, whose name is in lower case and has underscores.
pub(crate) fn is_server_option(name: &str) -> bool {
    OPTION_NAMES.contains(name)
}

/// Extends `range` over the characters around it that the name of a server option can have.
pub(crate) fn enclosing_word(text: &[u8], Range { start, end }: Range<usize>) -> Range<usize> {
    /// No option has a longer name.
    const MAX_BYTES: usize = 80;
    let is_name_byte = |byte: &&u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-');
    let from = start - text[..start].iter().rev().take(MAX_BYTES).take_while(is_name_byte).count();
    from..end + text[end..].iter().take(MAX_BYTES).take_while(is_name_byte).count()
}

/// Returns whether the bytes from `start` to `end` are within the name of a server option, like `spider` in
/// `spider_bulk_size`.
pub(crate) fn is_within_option_name(text: &[u8], start: usize, end: usize) -> bool {
    // Most names have a digit, and most stand alone. Either saves loading the tables.
    if text[start..end].iter().any(u8::is_ascii_digit) {
        return false;
    }
    let word = &text[enclosing_word(text, start..end)];
    let name = String::from_utf8_lossy(word).trim_start_matches('-').to_ascii_lowercase().replace('-', "_");
    name.contains('_') && is_server_option(&name)
}

/// Returns the words of `text`, counting `_` and `-` as letters, followed by the parts of those compound words. Words
/// that contain digits are skipped.
pub(crate) fn split_words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| !c.is_alphanumeric() && c != '_' && c != '-');
    let parts = words.clone().filter(|word| word.contains(['_', '-'])).flat_map(|word| word.split(['_', '-']));
    words.chain(parts).filter(|word| !word.is_empty() && !word.bytes().any(|byte| byte.is_ascii_digit()))
}

/// Returns whether `value` is a common word, a very short string or a short number, such as `error`, `id` or `7`. Such
/// a value is only redacted where it is certainly used as a name.
pub(crate) fn is_common_word(value: &str) -> bool {
    value.chars().count() < 3
        || value.bytes().all(|byte| byte.is_ascii_digit() || matches!(byte, b'.' | b'-' | b':' | b' '))
            && value.len() < 7
        || COMMON_WORDS.contains(value.to_lowercase().as_str())
}

/// Returns whether `name` consists only of common words and numbers, and so identifies nobody. Examples are
/// `mariadb-error`, `node1` and `2026-11-24`.
pub(crate) fn is_generic_name(name: &str) -> bool {
    let letters: String = name.chars().map(|c| if c.is_ascii_digit() { '-' } else { c }).collect();
    split_words(&letters).filter(|word| !word.contains(['_', '-'])).all(is_common_word)
}

/// Returns whether `word` says what a log is, as in `error.log`, and not whose it is.
pub(crate) fn is_kind_of_log(word: &str) -> bool {
    file_name::is_generic(word) || ["daemon", "general", "journal", "kern", "log", "server"].contains(&word)
}

/// Returns whether a node with this name shares it with something of every server, as `primary` and `error` do. Such a
/// name is replaced only where it stands for the node.
pub(crate) fn is_shared_node_name(name: &str) -> bool {
    let lower = lowercase(name);
    (is_server_word(&lower) && !is_server_option(&lower)) || (is_kind_of_log(&lower) && !is_allowlisted(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn word_list_is_lower_case_and_sorted() {
        let words: Vec<&str> = include_str!("words.txt").split_whitespace().collect();
        assert!(words.is_sorted() && words.iter().all(|word| word.bytes().all(|byte| byte.is_ascii_lowercase())));
        assert!(is_common_word("Details") && !is_common_word("orders"));
    }
}
