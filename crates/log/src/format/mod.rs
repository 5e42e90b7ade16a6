//! Detects log formats and removes the envelope that syslog, the journal, container runtimes and operators put around
//! each line of the server.
//!
//! [`detect()`] determines the format of a sample. The decoder turns raw lines into the server's own lines and records
//! where each came from. Nothing here interprets messages, opens files or fails: a line that does not match the format
//! passes through unchanged, because real files mix formats.
//!
//! For any input, the raw byte ranges of the decoded lines cover the input in order, without gaps or overlaps.

pub mod aggregator;
mod ansible;
mod calendar;
mod chat_markup;
mod color;
mod container;
mod decoder;
mod detect;
mod embedded;
mod envelope;
mod fluent_bit;
mod frame;
mod hard_wrap;
pub mod heading;
mod journal_export;
mod journald;
mod json;
mod json_escapes;
pub mod json_strings;
mod line_numbers;
mod margin;
mod markdown;
mod month;
mod no_break_space;
mod origin;
mod paste;
mod prefix;
mod python;
pub mod sender;
mod servers;
pub mod spans;
pub(crate) mod syslog;
mod table;
mod typeset;
mod word_wrap;

#[cfg(test)]
mod tests;

pub use calendar::{Calendar, lacks_year};
pub use decoder::EnvelopeDecoder;
pub(crate) use decoder::{latest_timestamp, needs_decoding};
pub use detect::detect;
pub use hard_wrap::HardWrap;
pub use origin::{DecodedLines, LineOrigin};
pub(crate) use prefix::find_server_line_start;
pub use servers::{SourceName, SourceNames, SourceServer};
pub use table::LogFormat;
