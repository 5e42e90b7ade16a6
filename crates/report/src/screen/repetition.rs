//! Keeps CAUSE from saying again what the headline has said.

/// Shorter words carry little of the meaning of a sentence.
const MIN_WORD_CHARS: usize = 4;

/// Words that begin with this many equal letters count as forms of one word.
const STEM_CHARS: usize = 5;

/// Returns `statement` without its first sentence if that repeats `title`: it has no further value, such as a path, an
/// option or a number, and the title has at least two of every three of its words.
pub(super) fn without_repetition<'a>(statement: &'a str, title: &str) -> &'a str {
    let (first, rest) = statement.split_once(". ").unwrap_or((statement, ""));
    let title_words = Vec::from_iter(words(title));

    let (mut count, mut repeated) = (0, 0);
    for word in words(first) {
        let is_value = !word.chars().all(char::is_alphabetic);
        if is_value && !title_words.contains(&word) {
            return statement;
        }
        if word.chars().count() >= MIN_WORD_CHARS {
            count += 1;
            repeated += usize::from(title_words.iter().any(|other| stem(other) == stem(word)));
        }
    }
    if 3 * repeated >= 2 * count { rest } else { statement }
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split_whitespace().map(|word| word.trim_matches(['.', ',', ':', ';', '(', ')']))
}

fn stem(word: &str) -> String {
    word.chars().take(STEM_CHARS).flat_map(char::to_lowercase).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_sentence_without_news_is_left_out() {
        let title = "Port 4567 is already in use on db3";
        assert_eq!(
            without_repetition("On db3, port 4567 is in use. Another process has it.", title),
            "Another process has it."
        );
        for statement in ["Port 4567 is already in use on db2.", "Another database server listens on port 4567."] {
            assert_eq!(without_repetition(statement, title), statement);
        }
    }
}
