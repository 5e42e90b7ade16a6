//! Detects and undoes the changes that copying a log through a ticket, an email or a terminal makes to all of its
//! lines, in any log format.

use std::borrow::Cow;

use super::chat_markup::ChatMarkup;
use super::frame::TerminalFrame;
use super::margin::QuoteMargin;
use super::origin::trim_trailing_cr;
use super::typeset::TypesetArtifacts;
use super::{color, json_escapes, line_numbers, no_break_space};

/// The artifacts found in one input, in the order in which they are removed: a terminal frame, the markup of a chat,
/// substituted characters, line numbers, a quote margin and JSON escapes.
#[derive(Clone, Debug, Default)]
pub(super) struct PasteArtifacts {
    pub(super) frame: Option<TerminalFrame>,
    chat: ChatMarkup,
    typeset: TypesetArtifacts,
    has_line_numbers: bool,
    margin: QuoteMargin,
    pub(super) has_escapes: bool,
}

impl PasteArtifacts {
    /// Detects the artifacts from the first lines of the input.
    pub(super) fn detect(sample: &[u8]) -> Self {
        let sample = no_break_space::replace(color::strip(sample));
        let mut paste = Self { frame: TerminalFrame::detect(&sample), ..Self::default() };
        let sample = paste.strip_frame(&sample);
        paste.chat = ChatMarkup::detect(&sample);
        let sample = paste.chat.strip(&sample);
        paste.typeset = TypesetArtifacts::detect(&sample, paste.chat.may_be_from_slack());
        let sample = paste.typeset.undo(&sample);
        paste.has_line_numbers = line_numbers::are_present(&sample);
        paste.margin = QuoteMargin::detect(&paste.strip_line_numbers(&sample));
        paste.has_escapes = json_escapes::has_escapes(&sample);
        paste
    }

    /// Returns whether no artifacts were found.
    pub(super) fn is_empty(&self) -> bool {
        self.frame.is_none()
            && self.chat == ChatMarkup::default()
            && self.typeset.is_plain()
            && !self.has_line_numbers
            && self.margin.is_empty()
            && !self.has_escapes
    }

    /// Returns `lines` without the artifacts and without color codes.
    pub(super) fn strip(&self, lines: &[u8]) -> Vec<u8> {
        let text = no_break_space::replace(color::strip(lines));
        let text = self.strip_frame(&text);
        let text = self.margin.strip(&self.strip_line_numbers(&self.typeset.undo(&self.chat.strip(&text))));
        if !self.has_escapes {
            return text;
        }
        text.split(|byte| *byte == b'\n')
            .map(trim_trailing_cr)
            .map(json_escapes::unescape)
            .collect::<Vec<_>>()
            .join(&b'\n')
    }

    /// Removes the artifacts from one line. The caller must already have removed the frame, because that can join
    /// several raw lines.
    pub(super) fn strip_line<'a>(&self, line: &'a [u8]) -> Cow<'a, [u8]> {
        let line = match self.chat.strip(line) {
            Cow::Borrowed(line) => self.strip_decoration(line),
            Cow::Owned(line) => Cow::Owned(self.strip_decoration(&line).into_owned()),
        };
        if self.has_escapes { Cow::Owned(json_escapes::unescape(&line).into_owned()) } else { line }
    }

    /// Restores substituted characters, and strips the line number and the margin.
    fn strip_decoration<'a>(&self, line: &'a [u8]) -> Cow<'a, [u8]> {
        let prefix_len = |line: &[u8]| {
            let rest =
                self.margin.strip_line(if self.has_line_numbers { line_numbers::strip_line(line) } else { line });
            line.len() - rest.len()
        };
        match self.typeset.undo(trim_trailing_cr(line)) {
            Cow::Borrowed(line) => Cow::Borrowed(line.get(prefix_len(line)..).unwrap_or_default()),
            Cow::Owned(mut line) => {
                line.drain(..prefix_len(&line));
                Cow::Owned(line)
            }
        }
    }

    fn strip_frame<'a>(&self, text: &'a [u8]) -> Cow<'a, [u8]> {
        self.frame.map_or(Cow::Borrowed(text), |frame| Cow::Owned(frame.strip(text)))
    }

    fn strip_line_numbers<'a>(&self, lines: &'a [u8]) -> Cow<'a, [u8]> {
        if !self.has_line_numbers {
            return Cow::Borrowed(lines);
        }
        let lines: Vec<&[u8]> = lines.split(|byte| *byte == b'\n').map(line_numbers::strip_line).collect();
        Cow::Owned(lines.join(&b'\n'))
    }
}
