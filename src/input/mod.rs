//! Bytes from outside: which files belong to which log, how each is opened, and how its bytes are
//! cut into chunks of whole lines.
//!
//! The way through the module is [`discover()`] (arguments to [`LogSource`]s), [`open()`] (one path
//! to a plain byte stream) and [`ChunkReader`] (a byte stream to [`Chunk`]s).
//! This is the only place of the program that opens log files. Logs that are still written to are
//! followed by [`tail`].
//!
//! What it does not know: it parses no line, knows no time stamp format (the caller passes in a
//! function that finds one), reads no clock, prints nothing and, but for what is followed, holds no
//! state between calls.
//! Whether a text file is a database log at all is decided by the engine.
#![forbid(unsafe_code)]

mod backwards;
mod chunk;
mod content;
mod copy;
mod decoder;
mod discover;
mod excerpt;
mod folder;
mod likeness;
mod name;
mod open;
mod problem;
#[cfg(test)]
mod scratch;
mod search;
mod sibling;
mod stem;
pub mod tail;

pub use backwards::{LineStart, last_line_with};
pub use chunk::{Chunk, ChunkReader, CutLine, Limits};
pub use content::Content;
pub use discover::discover;
pub use excerpt::{Checksum, NumberedLine, checksum, checksum_of, lines_of};
pub use name::rotation;
pub use open::{Opened, is_once_only, open, open_file};
pub use problem::{InputProblem, STDIN, SourceError};
pub use stem::LogSource;
