//! Separates the program's own words from the values that were filled into its sentences and commands.
//!
//! A user called `mariabackup` must be replaced where a sentence names that user, but not in the advice
//! `wsrep_sst_method = mariabackup`. A word is our own if the built-in rules or the sentences in our code contain it
//! with the same neighbors. Leaving it reveals nothing, because both are public.

use std::cell::RefCell;
use std::collections::HashMap;
use std::ops::Range;
use std::sync::LazyLock;

use galera_rca_rules::tables::advice_sources;
use galera_rca_rules::tables::compare_rules;
use memchr::memmem;

use super::dictionary::is_inside_word;
use super::finder::starts_with_extension;

/// The number of neighboring words that must also agree.
const CONTEXT_WORDS: usize = 2;

/// Limits the memory for the results of earlier searches.
const MAX_REMEMBERED_PHRASES: usize = 20_000;

/// The parts between the placeholders of the sentences in our code, one on each line; see `build.rs`.
const PHRASES: &str = concat!("\n", include_str!(concat!(env!("OUT_DIR"), "/phrases.txt")));

/// The [`PHRASES`], and the sentences and commands of all built-in rules without their examples, in lower case.
static OWN_TEXT: LazyLock<String> = LazyLock::new(|| {
    let mut text: String = advice_sources().chain([PHRASES]).collect();
    text.extend(serde_json::to_string(compare_rules()));

    // The rules are decoded one at a time, because all of them together need about 10 MB.
    let rules = galera_rca_builtin::rule_table(&[]).map(|table| table.rules).unwrap_or_default();
    for compiled in rules.into_values() {
        let rule = compiled.rule;
        text.extend(serde_json::to_string(&(rule.title, rule.diagnosis, rule.alternatives, rule.verify, rule.remedy)));
    }

    text.make_ascii_lowercase();
    text.replace("\\\"", "\"")
});

/// Returns whether the bytes `range` of `text`, which this program wrote, are its own and not from an input.
pub(super) fn is_own_wording(text: &[u8], range: Range<usize>) -> bool {
    has_own_context(text, range, |_| true)
}

/// Like [`is_own_wording`], for the name of a node. Neighbors prove nothing if a sentence also has a node between them.
pub(super) fn is_own_wording_and_no_node(text: &[u8], range: Range<usize>) -> bool {
    has_own_context(text, range.clone(), |context| {
        let with_node = [&text[context.start..range.start], b"{node}", &text[range.end..context.end]].concat();
        !is_in_own_text(with_node.to_ascii_lowercase())
    })
}

/// Returns whether our own text has the bytes `range` with their neighbors, in a context that `is_distinctive` accepts.
fn has_own_context(text: &[u8], range: Range<usize>, is_distinctive: impl Fn(Range<usize>) -> bool) -> bool {
    let is_own = |range: Range<usize>| is_in_own_text(text[range].to_ascii_lowercase());
    // A text that is only the path of a file comes from the input, even if a rule mentions a file of that name.
    if starts_with_extension(&text[range.end..]) && !text.contains(&b' ') {
        return false;
    }
    // Nearly all names contain a digit, which saves loading the rules.
    if text[range.clone()].iter().any(u8::is_ascii_digit) || !is_own(range.clone()) {
        return false;
    }
    let before = word_distances(text[..range.start].iter().rev());
    let after = word_distances(text[range.end..].iter());
    // A phrase of two words, such as `rejoined by`, has only one neighbor to compare.
    let with_previous = before.get(1).map(|distance| range.start - distance..range.end);
    let with_next = after.get(1).map(|distance| range.start..range.end + distance);
    for pair in with_previous.into_iter().chain(with_next) {
        if memmem::find(PHRASES.as_bytes(), &[b"\n", &text[pair], b"\n"].concat()).is_some() {
            return true;
        }
    }
    // A neighbor on one side may be a value, so each way of dividing the context between the sides is tried.
    let context_words = CONTEXT_WORDS.min(before.len() + after.len() - 2);
    context_words > 0
        && (0..=context_words).any(|words_before| {
            match (before.get(words_before), after.get(context_words - words_before)) {
                (Some(before), Some(after)) => {
                    let context = range.start - before..range.end + after;
                    is_own(context.clone()) && is_distinctive(context)
                }
                _ => false,
            }
        })
}

/// Returns whether [`OWN_TEXT`] contains `phrase` as whole words. It must be in lower case.
fn is_in_own_text(phrase: Vec<u8>) -> bool {
    thread_local! {
        // A report has the same name thousands of times, and each search reads the text of all rules.
        static RESULTS: RefCell<HashMap<Vec<u8>, bool>> = RefCell::default();
    }

    RESULTS.with_borrow_mut(|results| {
        if results.len() >= MAX_REMEMBERED_PHRASES {
            results.clear();
        }
        *results.entry(phrase).or_insert_with_key(|phrase| {
            let text = OWN_TEXT.as_bytes();
            memmem::find_iter(text, phrase).any(|start| {
                (!is_inside_word(text, start) || text[..start].ends_with(br"\n"))
                    && !is_inside_word(text, start + phrase.len())
            })
        })
    })
}

/// Returns how many of `bytes` it takes to include no word, one word, and so on up to [`CONTEXT_WORDS`].
fn word_distances<'a>(bytes: impl Iterator<Item = &'a u8>) -> Vec<usize> {
    let mut distances = vec![0];
    let mut is_in_word = false;
    for (distance, byte) in bytes.copied().chain(*b" ").enumerate() {
        if is_in_word && !byte.is_ascii_alphanumeric() {
            distances.push(distance);
            if distances.len() > CONTEXT_WORDS {
                break;
            }
        }
        is_in_word = byte.is_ascii_alphanumeric();
    }
    distances
}
