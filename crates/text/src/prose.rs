//! Turns clauses into sentences, and names into lists.

/// A longer list of nodes is abbreviated to two names and a count.
const MAX_LISTED_NAMES: usize = 5;

/// The words with which our own clauses begin. Any other first word may be a path or a name, whose case must not change.
const FIRST_WORDS: [&str; 10] = ["a", "all", "an", "logs", "more", "no", "snapshots", "the", "there", "two"];

/// Returns `clause` with a capital first letter, unless it begins with a name.
pub fn capitalized(clause: &str) -> String {
    let is_prose = clause.split_once(' ').is_some_and(|(word, _)| FIRST_WORDS.contains(&word));
    let (first, rest) = clause.split_at(usize::from(is_prose));
    format!("{}{rest}", first.to_ascii_uppercase())
}

/// Formats names as `node1, node2 and node3`, or as `node1, node2 and 3 others` if there are more than four.
pub fn format_name_list<S: AsRef<str>>(names: &[S]) -> String {
    let names = Vec::from_iter(names.iter().map(AsRef::as_ref));
    match &names[..] {
        [first, second, rest @ ..] if names.len() > MAX_LISTED_NAMES => {
            format!("{first}, {second} and {} others", rest.len())
        }
        [leading @ .., last] if !leading.is_empty() => format!("{} and {last}", leading.join(", ")),
        _ => names.concat(),
    }
}

/// Formats a size in binary units, such as `1.5 KiB` or `28 MiB`.
pub fn format_bytes(bytes: f64) -> String {
    let units = [(1_u64 << 40, "TiB"), (1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB")];
    let unit = units.into_iter().find(|(unit, _)| bytes >= *unit as f64);
    let (number, name) = unit.map_or((bytes, "bytes"), |(unit, name)| (bytes / unit as f64, name));
    if number >= 10.0 || number.fract() < 0.05 { format!("{number:.0} {name}") } else { format!("{number:.1} {name}") }
}

/// Returns a sentence as a clause that can follow a comma. Only an article loses its capital, because the first word may
/// be a name.
pub fn as_clause(sentence: &str) -> String {
    match sentence.split_once(' ') {
        Some((article @ ("A" | "An" | "The"), rest)) => format!("{} {rest}", article.to_ascii_lowercase()),
        _ => sentence.to_owned(),
    }
}
