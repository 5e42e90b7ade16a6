//! The errors of a page request. The page shows their messages to the user.

use std::io;
use std::string::FromUtf8Error;

use galera_rca_input::SourceError;
use galera_rca_rules::error::RuleError;
use galera_rca_rules::grams::LiteralError;

/// Why a request from the page failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PageError {
    #[error(transparent)]
    AmbiguousInputs(#[from] galera_rca_session::AmbiguousInputs),
    #[error("no such cluster in these logs")]
    NoSuchCluster,
    #[error("no such log in this cluster")]
    NoSuchLog,
    /// No analyzed log contains the cited line. `input` is the file name, already made printable.
    #[error("{input}:{line} was not found in these logs. Load the file under that name.")]
    NoSuchLine { input: String, line: u64 },
    /// The redacted report still contains sensitive values. `leaks` lists their pseudonyms.
    #[error("No report was written, because it would still reveal the value behind {leaks}. Please report this bug.")]
    RedactionLeak { leaks: String },
    #[error(transparent)]
    Json(#[from] serde_json::Error),
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Source(#[from] SourceError),
    #[error(transparent)]
    Utf8(#[from] FromUtf8Error),
    #[error(transparent)]
    Rules(#[from] RuleError),
    #[error(transparent)]
    Literals(#[from] LiteralError),
}
