//! Renders analysis results for people and programs.
//!
//! Most modules take a [`Document`](galera_rca_document::Document) and write to a `dyn Write` or return a string. Log
//! text is untrusted, so each renderer escapes it for its own format.
//!
//! - [`screen`], [`text`], [`markdown`], [`html`] and [`json`] render the diagnoses; [`brief`] condenses them for an
//!   assistant.
//! - `sections` lists the content of the full report once. Text, Markdown, the ticket and HTML only lay it out.
//! - [`ticket`] has the file checksums and log excerpts of a report file, and [`file_format`] selects its format.
//! - [`timeline`], [`whois`], [`explain`], [`bootstrap`], [`runbook`], [`follow`] and [`watch`] render the output of
//!   individual commands. The `tui` and `verify` modules do too, but are not available in WebAssembly.
//! - [`sink`] builds alert payloads.
//!
//! Renderers fail only if writing or serializing fails, and return that error unchanged.
//!
//! ```
//! use std::path::Path;
//!
//! use galera_rca_report::file_format::ReportFormat;
//! use galera_rca_report::json;
//!
//! assert_eq!(ReportFormat::from_path(Path::new("incident.md"))?, ReportFormat::Markdown);
//!
//! let mut out = Vec::new();
//! json::write_json_lines(&mut out, &["db1", "db2"])?;
//! assert_eq!(out, b"\"db1\"\n\"db2\"\n");
//! # Ok::<(), std::io::Error>(())
//! ```

#![cfg_attr(target_family = "wasm", allow(dead_code, reason = "the terminal viewer is not built for the browser"))]

pub mod bootstrap;
pub mod brief;
pub mod command;
pub mod explain;
pub mod file_format;
pub mod follow;
mod highlight;
pub mod html;
pub mod incidents;
pub mod json;
mod labels;
pub mod line_reader;
pub mod markdown;
pub mod nagios;
pub mod runbook;
pub mod screen;
mod sections;
pub mod sink;
mod summary;
mod terms;
pub mod text;
pub mod ticket;
pub mod timeline;
#[cfg(not(target_family = "wasm"))]
pub mod tui;
#[cfg(not(target_family = "wasm"))]
pub mod verify;
pub mod watch;
pub mod whois;
