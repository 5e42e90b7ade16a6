//! Decides whether an unknown option name is a misspelling of a known one.
//!
//! The result is written into option files by `check --diff`, so similarity is not enough: `wsrep_cluster_size` is close
//! to `wsrep_cluster_name`, and `wsrep_node` to `wsrep_mode`, but they mean different things.

/// A longer name is no misspelling of any option, and comparing it would only take time.
const MAX_NAME_BYTES: usize = 100;

/// Maximum number of letters and separators that a misspelling leaves out.
const MAX_MISSING_BYTES: usize = 4;

/// Returns the only name in `known` that `name` is a misspelling of, or `None` if there is none or more than one.
///
/// A misspelling differs only in case and separators, or has a typo in exactly one word.
pub(crate) fn intended_name<'a>(name: &str, known: &[&'a str]) -> Option<&'a str> {
    if name.len() > MAX_NAME_BYTES {
        return None;
    }
    let name = name.to_ascii_lowercase();
    let typed = words(&name);
    let letters = typed.concat();
    // There are about a thousand server options, and most of them can be ruled out without splitting them.
    let is_similar = |candidate: &&str| {
        candidate.bytes().next() == letters.bytes().next()
            && (letters.len().saturating_sub(2)..=name.len() + MAX_MISSING_BYTES).contains(&candidate.len())
    };
    let mut candidates = known.iter().copied().filter(is_similar).filter(|candidate| {
        let expected = words(candidate);
        if letters == expected.concat() {
            return true;
        }
        let differences: Vec<_> = typed.iter().zip(&expected).filter(|(typed, expected)| typed != expected).collect();
        typed.len() == expected.len()
            && matches!(differences[..], [(typed, expected)] if is_typo(typed, expected, known))
    });
    candidates.next().filter(|_| candidates.next().is_none())
}

fn words(name: &str) -> Vec<&str> {
    name.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty()).collect()
}

fn is_typo(typed: &str, expected: &str, known: &[&str]) -> bool {
    if typed.strip_suffix('s') == Some(expected) || expected.strip_suffix('s') == Some(typed) {
        return true;
    }
    if typed.replace('z', "s") == expected.replace('z', "s") {
        return true;
    }
    // A word that other options use, or one with another initial (`height`, `weight`), was probably typed on purpose.
    let edits = strsim::osa_distance(typed, expected);
    let is_used_elsewhere = || known.iter().any(|name| name.contains(typed) && words(name).contains(&typed));
    if edits > 2 || typed.bytes().next() != expected.bytes().next() || is_used_elsewhere() {
        return false;
    }
    match expected.len() {
        // Replacing a letter of a short word makes another word, so only added, dropped and swapped letters count.
        0..=4 => edits == 1 && strsim::hamming(typed, expected) != Ok(1),
        5..=6 => edits == 1,
        _ => edits == 1 || (edits == 2 && typed.get(..2) == expected.get(..2)),
    }
}
