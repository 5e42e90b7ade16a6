//! Reads tar and zip archives as if they were directories. An entry gets a path such as `support.tar.gz/db1/error.log`
//! and is opened like any other file.
//!
//! No named file is created. `walk` scans an archive once and records the positions of the relevant entries in a
//! process-wide index, because reports and redaction reopen those entries by path later.

mod index;
mod spill;
mod walk;

pub(super) use index::{decompression_limit, open_raw};
pub use index::{is_archive_entry, uncached_entry_position};
pub use walk::is_archive;
pub(super) use walk::{has_archive_name, walk};
