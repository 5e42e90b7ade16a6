//! Describes what could not be read or understood of an input, and what follows from that for the verdict.

use galera_rca_document::printable::{printable, truncate_chars};
use galera_rca_input::STDIN;
use galera_rca_log::block::file_line_number;
use galera_rca_log::parse::line_prefix::parse_line_prefix;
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
    /// The message with the start of the line that it is about. No report has it, because redaction does not understand that
    /// line either.
    text_with_quotation: Option<String>,
}

impl SessionProblem {
    /// Creates a remark about an input, which does not change the verdict.
    pub fn note(input: &str, text: String) -> Self {
        Self::with_text(ProblemKind::Note, input, text)
    }

    /// Creates a problem whose `text` already names the input.
    pub(crate) fn with_text(kind: ProblemKind, input: &str, text: String) -> Self {
        Self { input: input.to_owned(), text, kind, text_with_quotation: None }
    }

    /// Creates the problem of an input that cannot be analyzed. `reason` is printed after the input's name.
    pub fn unreadable(input: &str, reason: &str) -> Self {
        Self::new(ProblemKind::Unreadable, input, reason)
    }

    /// Creates a problem of any kind. `reason` is printed after the input's name.
    pub(crate) fn new(kind: ProblemKind, input: &str, reason: &str) -> Self {
        Self::with_text(kind, input, format!("{}: {}", show(input), printable(reason.as_bytes())))
    }

    /// Returns the problem of a file whose unread lines could hide a failure, if it has such lines. `later_lines` of the file
    /// are in other entries.
    pub(crate) fn of_unread_lines(file: &LogFileStats, later_lines: u64) -> Option<Self> {
        const ADVICE: &str = "Save the log as text, with its lines as the server wrote them.";
        let line = file.unread.first_of_concern(file.lines + later_lines)?;
        let fault = format!("{}:{} is not plain text", show(&file.path), file_line_number(line.number));

        // An intact prefix would fill the quotation.
        let quoted = printable(parse_line_prefix(&line.text).map_or(&line.text[..], |prefix| prefix.message));
        Some(Self {
            text_with_quotation: Some(format!("{fault}: '{}'. {ADVICE}", truncate_chars(&quoted, MAX_QUOTED_CHARS))),
            ..Self::with_text(ProblemKind::PartlyUnderstood, &file.path, format!("{fault}. {ADVICE}"))
        })
    }

    /// Returns the message for standard error.
    pub fn message(&self) -> &str {
        self.text_with_quotation.as_deref().unwrap_or(&self.text)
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
