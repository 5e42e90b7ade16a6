//! Describes what could not be read or understood of an input, and what follows from that for the verdict.

use galera_rca_document::printable::{printable, truncate_chars};
use galera_rca_input::STDIN;
use galera_rca_log::block::file_line_number;
use galera_rca_model::log::LogFileStats;

/// Limits the quotation of a line that was not understood.
const MAX_QUOTED_CHARS: usize = 40;

/// What a problem with an input means for the answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProblemKind {
    /// A remark, which changes nothing.
    Note,
    /// The input is no evidence, such as an image. It matters only if there is no other, and for the choice of a node to
    /// bootstrap.
    Unrelated,
    /// The input may be evidence, but none of it could be used. The others can show a failure, but not that there is none.
    Unusable,
    /// The input was used, but has lines that were not understood or says that it lacks some. It can show a failure, but not
    /// that there is none.
    PartlyUnderstood,
    /// Reading has failed, so that the analysis lacks something that the user expects it to have.
    Unreadable,
}

/// A problem with an input, as reported to the user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SessionProblem {
    /// The input from which lines may be missing.
    pub input: String,
    /// The message, which names the input, the problem and what to do.
    pub text: String,
    pub kind: ProblemKind,
}

impl SessionProblem {
    /// Creates a remark about an input, which does not change the verdict.
    pub fn note(input: &str, text: String) -> Self {
        Self { input: input.to_owned(), text, kind: ProblemKind::Note }
    }

    /// Creates the problem of an input that cannot be analyzed. `reason` is printed after the input's name.
    pub fn unreadable(input: &str, reason: &str) -> Self {
        Self::new(ProblemKind::Unreadable, input, reason)
    }

    /// Creates a problem of any kind. `reason` is printed after the input's name.
    pub(crate) fn new(kind: ProblemKind, input: &str, reason: &str) -> Self {
        Self { input: input.to_owned(), text: format!("{}: {}", show(input), printable(reason.as_bytes())), kind }
    }

    /// Returns the problem of a file whose unread lines could hide a failure, if it has such lines.
    pub(crate) fn of_unread_lines(file: &LogFileStats) -> Option<Self> {
        let line = file.unread.first_of_concern(file.lines)?;
        let text = format!(
            "{}:{} is not plain text: '{}'. Save the log as text, with its lines as the server wrote them.",
            show(&file.path),
            file_line_number(line.number),
            truncate_chars(&printable(&line.text), MAX_QUOTED_CHARS)
        );
        Some(Self { input: file.path.clone(), text, kind: ProblemKind::PartlyUnderstood })
    }

    /// Returns whether something that the user has passed was not analyzed.
    pub fn is_fatal(&self) -> bool {
        self.kind != ProblemKind::Note
    }

    /// Returns whether what was not analyzed could be evidence.
    pub(crate) fn may_hide_evidence(&self) -> bool {
        !matches!(self.kind, ProblemKind::Note | ProblemKind::Unrelated)
    }
}

fn show(input: &str) -> String {
    if input == STDIN { "standard input".to_owned() } else { printable(input.as_bytes()) }
}
