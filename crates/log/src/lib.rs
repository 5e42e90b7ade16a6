//! Decodes raw log input in any supported format into the server's own lines, and parses their time, level and typed
//! events.
//!
//! - [`decode`] is the entry point. It takes bytes in pieces of any size and produces [`block`]s of plain server lines.
//! - [`format`](mod@format) detects and removes what surrounds those lines: syslog and journal headers, container
//!   envelopes, log aggregator exports, and the artifacts of copying from a terminal or ticket.
//! - [`parse`] turns a line into its prefix and a message into a typed event, and locates sensitive values.
//! - [`damage`] recognizes the lines that decoding could not restore.
//! - [`context`] finds the lines before a time window that its analysis depends on.
//! - [`file_name`] splits the name of a log file into its base name and rotation suffixes.
//! - [`quotation`] finds the parts of a line that only quote other text, and [`spill`] moves buffered lines to disk.
//!
//! The crate opens no files and accepts any bytes. Input that it does not recognize is passed through as text, and a
//! parser that does not match returns `None`.
//!
//! ```
//! use galera_rca_log::decode::decode_to_text;
//! use galera_rca_log::parse::line_prefix::{Level, parse_line_prefix};
//!
//! let text = decode_to_text(b"2026-11-24  7:43:17 0 [ERROR] Aborting\n");
//! let prefix = parse_line_prefix(text.trim_ascii_end()).expect("a server line");
//! assert_eq!(prefix.level, Some(Level::Error));
//! ```

pub mod block;
mod concat;
pub mod context;
pub mod damage;
pub mod decode;
pub mod file_name;
pub mod format;
pub mod index;
mod keyword;
mod lines;
mod order;
pub mod parse;
pub mod quotation;
mod replay;
pub mod spill;
mod statement_lines;
pub mod stored_format;
