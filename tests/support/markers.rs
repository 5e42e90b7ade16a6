//! Plants markers in inputs, and finds them in outputs.

use std::sync::LazyLock;

use regex::Regex;

use super::seeded::SeededChoices;

/// The form of a marker.
#[derive(Clone, Copy, Debug)]
pub(crate) enum MarkerForm {
    /// `zq` and random letters.
    Word,
    /// Sixteen digits that begin with 90817.
    Number,
    /// Such a word in hexadecimal.
    Hexadecimal,
    /// A word and a number on separate lines.
    Lines,
    /// Words that the server's messages use too, so that only their position shows them to be private.
    ServerWords,
}

/// Replaces each `§` in `template` with a new marker in one of these `forms`.
pub(crate) fn plant(template: &str, forms: &[MarkerForm], choices: &mut SeededChoices) -> String {
    let mut parts = template.split('§');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        text += &marker(*choices.pick(forms), choices);
        text += part;
    }
    text
}

fn marker(form: MarkerForm, choices: &mut SeededChoices) -> String {
    let mut random =
        |alphabet: &[u8], length| String::from_iter((0..length).map(|_| char::from(*choices.pick(alphabet))));
    let (word, number) =
        (format!("zq{}", random(b"ghijklmnoprstuvw", 5)), format!("90817{}", random(b"0123456789", 11)));
    match form {
        MarkerForm::Word => word,
        MarkerForm::Number => number,
        MarkerForm::Hexadecimal => word.bytes().map(|byte| format!("{byte:02x}")).collect(),
        MarkerForm::Lines => format!("{word}\n{number}"),
        MarkerForm::ServerWords => "joiner donor joiner".to_owned(),
    }
}

/// Returns each marker in `output` with the text before it.
pub(crate) fn find_markers(output: &str) -> Vec<String> {
    static MARKER: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"(?i-u)zq[g-w]{5}|90817[0-9]{11}|7a71(?:[67][0-9a-f]){5}|joiner donor joiner").expect("valid")
    });
    let with_context = |found: regex::Match<'_>| {
        output[output.floor_char_boundary(found.start().saturating_sub(70))..found.end()].to_owned()
    };
    MARKER.find_iter(output).map(with_context).collect()
}
