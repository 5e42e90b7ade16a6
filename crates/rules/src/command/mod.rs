//! Decides whether a shell command is read-only. `rules lint` and `verify` both use this check.
//!
//! The check is an allowlist: any program, option, operand or shell syntax that is not listed is rejected.
//! `docs/reference/rules.md` documents the list.

pub mod dialect;
mod error;
mod grammar;
mod pipeline;
pub mod platform;
mod programs;
pub mod search;
mod secrets;
mod sql;

pub use error::{CommandError, ShellSyntaxError, SqlError};

/// The default ports for SST (4444) and IST (4568). Each listener accepts a single connection, and a stray one can
/// abort the transfer or the server. This tool therefore never connects to them and never suggests doing so.
pub const TRANSFER_PORTS: [u16; 2] = [4444, 4568];

/// A command that was validated as read-only.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadOnlyCommand {
    /// The words of each stage of the pipeline, in order.
    pub stages: Vec<Vec<String>>,
    /// The reason why a person must run the command, or `None` if the tool may run it.
    pub manual_reason: Option<String>,
}

/// Parses a command line as a shell would and validates that it is read-only.
///
/// # Errors
/// Returns the reason if the command is not known to be read-only, or if it could print a password.
pub fn parse_read_only(command: &str) -> Result<ReadOnlyCommand, CommandError> {
    let pipeline::Pipeline { stages, has_glob } = pipeline::parse_pipeline(command)?;
    let Some((first, filters)) = stages.split_first() else { return Err(CommandError::Empty) };
    let mut manual_reason = grammar::check(first)?;
    for filter in filters {
        match filter.first().map(String::as_str) {
            Some("grep" | "head" | "tail" | "sort" | "wc" | "sha256sum") => grammar::check(filter)?,
            Some(other) => return Err(CommandError::UnknownFilter { program: other.to_owned() }),
            None => return Err(CommandError::EmptyFilter),
        };
    }
    secrets::check(&stages)?;
    if has_glob && manual_reason.is_none() {
        manual_reason = Some("it needs a shell to expand the file names".to_owned());
    }
    Ok(ReadOnlyCommand { stages, manual_reason })
}

/// Validates that a single program invocation is read-only. It does not check for passwords in the output, so the
/// caller must not display that output unfiltered.
///
/// # Errors
/// Returns the reason if the invocation is not known to be read-only.
pub fn check_read_only(words: &[&str]) -> Result<(), CommandError> {
    let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
    grammar::check(&words)?;
    Ok(())
}

#[cfg(test)]
mod tests;
