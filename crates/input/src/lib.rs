//! Finds, opens and reads log files. This is the only crate that opens them.
//!
//! [`discover()`] resolves arguments to [`LogSource`]s, [`open()`] turns one path into a decompressed byte stream, and
//! [`ChunkReader`] splits that stream into chunks of whole lines. The `tail` module follows logs that are still being
//! written. Failures are returned as [`InputProblem`]s, so that one bad input does not affect the others.
//!
//! This crate does not parse log lines or print anything, and `galera_rca_node::layout` classifies the files found in
//! directories and archives. The only state kept between calls is that of followed logs, the allowed root directories and
//! the index of archive entries.
//!
//! ```
//! use galera_rca_input::ChunkReader;
//!
//! let log: &[u8] = b"first line\nsecond line\n";
//! let mut reader = ChunkReader::new(log, 1);
//! let mut text = Vec::new();
//! while let Some(chunk) = reader.next_chunk()? {
//!     text.extend(chunk.bytes);
//! }
//! assert_eq!(text, log);
//! # Ok::<(), std::io::Error>(())
//! ```

mod archive;
mod chunk;
mod collection;
mod content;
mod decoder;
mod directory;
mod discover;
mod excerpt;
mod name_hint;
mod node_dir;
mod open;
mod problem;
mod reverse_search;
pub mod roots;
mod rotation_group;
#[cfg(test)]
mod scratch;
mod search;
mod source;
#[cfg(not(target_family = "wasm"))]
pub mod tail;

pub use archive::{is_archive, is_archive_entry, uncached_entry_position};
pub use chunk::{Chunk, ChunkLimits, ChunkReader, TruncatedLine};
pub use content::CompressionFormat;
pub use directory::with_whole_directories;
pub use discover::{DiscoveredInputs, FoundFiles, discover, discover_all};
pub use excerpt::{Checksum, NumberedLine, checksum, checksum_reader, read_line_ranges};
pub use galera_rca_log::file_name::rotation_number;
pub use node_dir::NodeDir;
pub use open::{OpenedInput, is_stream, open, open_file, read_head, read_head_and_tail, read_small_file};
pub use problem::{InputProblem, STDIN, SourceError};
pub use reverse_search::{LineStart, find_last_line_with, read_bytes_at};
pub use rotation_group::with_rotated_files;
pub use source::{LogSource, MergeSource};
