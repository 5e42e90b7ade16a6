//! Errors from loading rule files, and source excerpts that point to the line and column of an error.

use std::path::PathBuf;

use crate::duration::ParseDurationError;
use crate::fragments::FragmentError;
use crate::literal::{MIN_LITERAL_BYTES, PrefilterError};
use galera_rca_log::stored_format::LaterVersion;

/// An error from loading rules. The message includes the file, line and column if they are known.
#[derive(Debug, thiserror::Error)]
pub enum RuleError {
    /// A file or directory cannot be read.
    #[error("cannot read {path}: {source}\n  specify a readable directory that contains rule files (*.toml)", path = .path.display())]
    Unreadable { path: PathBuf, source: std::io::Error },
    /// The content of a file is invalid.
    #[error("{file}: {problem}", file = .path.display())]
    Invalid { path: PathBuf, problem: RuleFileError },
    /// The rules compiled into the program cannot be decoded.
    #[error("cannot read the built-in rules: {0}; rebuild galera-rca")]
    Embedded(postcard::DeserializerError<postcard::UnexpectedEnd, !>),
}

/// The reason why the content of a rule, fragment or overrides file is invalid. An `excerpt` field holds the offending
/// line as formatted by [`excerpt`].
#[derive(Debug, thiserror::Error)]
pub enum RuleFileError {
    /// The file is not valid TOML, or has an unknown, missing or mistyped key.
    #[error(transparent)]
    Toml(Box<toml::de::Error>),
    #[error("{error}{excerpt}")]
    Fragment { error: Box<FragmentError>, excerpt: String },
    /// A `[[match]]` table is invalid. `number` counts these tables from 1.
    #[error("match {number}: {error}{excerpt}")]
    Match { number: usize, error: MatchError, excerpt: String },
    /// The regex of a `where` filter is invalid.
    #[error("where: {error}{excerpt}")]
    FieldFilter { error: PrefilterError, excerpt: String },
    #[error(transparent)]
    Duration(#[from] ParseDurationError),
    #[error(transparent)]
    Version(#[from] LaterVersion),
    #[error("a condition needs rule or event")]
    ConditionWithoutTarget,
    /// Another file in the same rules directory defines a rule with this id.
    #[error("the id '{id}' is already used by {}", .other_file.display())]
    DuplicateId { id: String, other_file: PathBuf },
    /// An override refers to a rule that does not exist.
    #[error("unknown rule '{id}'{excerpt}")]
    UnknownRule { id: String, excerpt: String },
}

impl From<toml::de::Error> for RuleFileError {
    fn from(error: toml::de::Error) -> Self {
        Self::Toml(Box::new(error))
    }
}

/// The reason why a `[[match]]` table cannot be searched for.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MatchError {
    #[error("text and texts cannot be used together")]
    BothTextAndTexts,
    #[error("exactly one of text, texts, regex and event is required")]
    NotExactlyOneKind,
    #[error("the text '{text}' is shorter than {min} bytes", min = MIN_LITERAL_BYTES)]
    TextTooShort { text: String },
    #[error(transparent)]
    Regex(#[from] PrefilterError),
}

/// Formats the line of `text` that contains the first `needle`, with its line number, column and a caret. Returns an
/// empty string if `needle` is not found.
pub fn excerpt(text: &str, needle: &str) -> String {
    text.find(needle).map_or_else(String::new, |offset| excerpt_at(text, offset))
}

/// Like [`excerpt`], but for the character that starts at byte `offset`.
pub(crate) fn excerpt_at(text: &str, offset: usize) -> String {
    let line_start = text[..offset].rfind('\n').map_or(0, |newline| newline + 1);
    let line_number = text[..offset].matches('\n').count() + 1;
    let column = text[line_start..offset].chars().count() + 1;
    let line = text[line_start..].lines().next().unwrap_or_default();
    format!("\n  line {line_number}, column {column}\n  {line}\n  {caret:>column$}", caret = "^")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn column_counts_characters_not_bytes() {
        assert_eq!(excerpt("a\nü = x\n", "x"), "\n  line 2, column 5\n  ü = x\n      ^");
        assert_eq!(excerpt("a", "x"), "");
    }
}
