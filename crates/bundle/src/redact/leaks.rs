//! Checks a finished report for known secrets that survived redaction, in plain or escaped form.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use galera_rca_log::parse::sensitive::NameKind;
use regex::Regex;

use super::common_words::is_common_word;
use super::own_text::is_own_wording;
use super::{Redactor, TextOrigin};

/// Matches the parts of an HTML page that cannot hold log text: styles, scripts, element and attribute names, and the
/// attributes whose values we define.
static MARKUP: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r#"(?is)<style\b.*?</style>|<script\b.*?</script>|</?[a-z][a-z0-9-]*|\s(?:class|style|for|role|type|rel|lang|name|content|d|viewbox|transform|aria-hidden)="[^"]*"|\s[a-z:-]+="#;
    Regex::new(pattern).expect("markup is an expression")
});

impl Redactor {
    /// Returns the pseudonyms of the known secrets that still appear in `output`, including those escaped for JSON,
    /// HTML or Markdown.
    pub fn find_leaks(&self, output: &str) -> Vec<String> {
        let is_html = output.trim_start().get(..5).is_some_and(|start| start.eq_ignore_ascii_case("<!doc"));
        let text = if is_html { MARKUP.replace_all(output, "\n").into_owned() } else { output.to_owned() };
        let decodings = [
            decode_html_entities(&text),
            text.replace("\\\\", "\\").replace("\\\"", "\""),
            strip_markdown_escapes(&text),
            text,
        ];
        let leaks: BTreeSet<String> =
            decodings.iter().flat_map(|decoded| self.secrets_in(decoded, TextOrigin::Log)).collect();
        leaks.into_iter().collect()
    }

    /// Returns the pseudonyms of the known secrets that appear in `text`. Common words are ignored, and so are values
    /// that contain a pseudonym, such as `ip-1:4567`, because redaction itself may have produced them.
    pub(super) fn secrets_in(&self, text: &str, origin: TextOrigin) -> BTreeSet<String> {
        let hits = self.finder().find(text.as_bytes(), &self.texts).into_iter();
        let leaks = hits.filter(|span| {
            let value = text.get(span.start..span.end).unwrap_or_default();
            let has_pseudonym = || {
                let mut words = value.split(|c: char| !c.is_ascii_alphanumeric() && c != '-');
                words.any(|word| NameKind::parse_pseudonym(word).is_some())
            };
            let is_template_text = self.remaining.as_ref().is_some_and(|remaining| !remaining.contains(&*span.text));
            !is_template_text
                && !is_common_word(value)
                && !has_pseudonym()
                && (origin == TextOrigin::Log || !is_own_wording(text.as_bytes(), span.start..span.end))
        });
        leaks.map(|span| span.text.into_owned()).collect()
    }
}

fn decode_html_entities(text: &str) -> String {
    let pairs = [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&#39;", "'"), ("&#x27;", "'"), ("&amp;", "&")];
    pairs.iter().fold(text.to_owned(), |text, (entity, character)| text.replace(entity, character))
}

/// Removes the backslashes that escape punctuation in Markdown.
fn strip_markdown_escapes(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut chars = text.chars().peekable();
    while let Some(character) = chars.next() {
        let is_escape = character == '\\' && chars.peek().is_some_and(char::is_ascii_punctuation);
        if !is_escape {
            out.push(character);
        }
    }
    out
}
