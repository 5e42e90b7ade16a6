//! Renders a document as the one line of a monitoring plugin, for Nagios, Icinga and compatible systems.
//!
//! The format and the exit statuses follow <https://www.monitoring-plugins.org/doc/guidelines.html>.

use std::io::{self, Write};

use galera_rca_document::Document;
use galera_rca_document::headline::VerdictLabel;
use galera_rca_document::printable::{printable, truncate_chars};

/// NRPE 2 passes on only 1,024 bytes of the output.
const MAX_TEXT_CHARS: usize = 240;

/// The result of a plugin, from the least to the most urgent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PluginState {
    Ok,
    Warning,
    Unknown,
    Critical,
}

impl PluginState {
    /// Returns the state for the end of the evidence. A failure that is over is `Ok`, because it stays in the log. An
    /// unreadable input makes the state `Unknown`, unless the other inputs prove a failure.
    pub fn of(document: &Document) -> Self {
        match document.headline.label {
            VerdictLabel::Failure => Self::Critical,
            _ if !document.is_fully_read() || document.coverage.is_inconclusive => Self::Unknown,
            _ if document.is_cluster_down() => Self::Critical,
            VerdictLabel::Unknown | VerdictLabel::NoGalera => Self::Unknown,
            VerdictLabel::Warning | VerdictLabel::Stopped => Self::Warning,
            _ if !document.members_out_of_service().is_empty() => Self::Warning,
            _ => Self::Ok,
        }
    }

    /// Returns the exit status of the plugin, from 0 to 3.
    pub fn exit_status(self) -> u8 {
        match self {
            Self::Ok => 0,
            Self::Warning => 1,
            Self::Critical => 2,
            Self::Unknown => 3,
        }
    }

    /// Writes `GALERA STATE - TEXT` as one line. `text` is untrusted.
    ///
    /// # Errors
    /// Returns an error if writing to `out` fails.
    pub fn write_line(self, out: &mut dyn Write, text: &str) -> io::Result<()> {
        // A vertical bar would begin the performance data, and web interfaces may not escape HTML.
        let text = printable(text.as_bytes()).replace('|', "/").replace('<', "(").replace('>', ")");
        writeln!(out, "GALERA {} - {}", format!("{self:?}").to_uppercase(), truncate_chars(&text, MAX_TEXT_CHARS))
    }
}

/// Writes the state with the headline, or with the reason why an input could not be read.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write(out: &mut dyn Write, document: &Document) -> io::Result<()> {
    let (state, headline) = (PluginState::of(document), &document.headline);
    match document.inputs.iter().flat_map(|input| &input.problems).next() {
        Some(problem) if state == PluginState::Unknown => state.write_line(out, problem),
        _ if headline.label == VerdictLabel::Recovered => {
            state.write_line(out, &format!("Resolved: {}", headline.text))
        }
        _ => state.write_line(out, &headline.text),
    }
}
