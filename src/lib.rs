//! Reads MariaDB Galera error logs and names the root cause.
//!
//! Eleven rooms, from the ground up; each uses only those before it. `ARCHITECTURE.md` says what happens in which.
//! [`engine::Session`] is the front door.
//!
//! Without the feature `program` only what judges is left: no file, thread, clock or C library.

#![forbid(unsafe_code)]

#[cfg(feature = "program")]
pub mod cli;
pub mod document;
pub mod engine;
#[cfg(feature = "files")]
pub mod input;
#[cfg(feature = "program")]
pub mod machine;
pub mod node;
#[cfg(feature = "page")]
pub mod page;
pub mod report;

pub use {galera_rca_digest as digest, galera_rca_log as log, galera_rca_rules as rules};
