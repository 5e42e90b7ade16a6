//! Selects the file format of a ticket and renders the ticket in it.

use std::io;
use std::path::Path;

use super::ticket::{Ticket, print as markdown};
use super::{html, json, text};

/// Width of the text format in columns, chosen so that ticket systems show it without wrapping.
const TEXT_WIDTH: usize = 100;

/// The file format of a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReportFormat {
    Html,
    Markdown,
    Json,
    Text,
}

impl ReportFormat {
    /// Returns the format that matches the extension of `path`, ignoring case.
    ///
    /// # Errors
    /// Returns an error if the extension is missing or not supported.
    pub fn from_path(path: &Path) -> io::Result<Self> {
        let extension = path.extension().map(|extension| extension.to_string_lossy().to_lowercase());
        Ok(match extension.as_deref() {
            Some("html" | "htm") => Self::Html,
            Some("md" | "markdown") => Self::Markdown,
            Some("json") => Self::Json,
            Some("txt") => Self::Text,
            _ => {
                return Err(io::Error::other(format!(
                    "{}: the report's file extension must be .html, .md, .json or .txt",
                    path.display()
                )));
            }
        })
    }

    /// Returns the complete contents of the report file.
    ///
    /// # Errors
    /// Returns an error if the ticket cannot be serialized as JSON.
    pub fn render(self, ticket: &Ticket) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        match self {
            Self::Html => html::write(&mut bytes, ticket)?,
            Self::Markdown => markdown::write(&mut bytes, ticket)?,
            Self::Json => json::write(&mut bytes, ticket)?,
            Self::Text => {
                let options = text::TextOptions { width: TEXT_WIDTH, color: false };
                text::write_ticket(&mut bytes, ticket, options)?;
            }
        }
        Ok(bytes)
    }
}
