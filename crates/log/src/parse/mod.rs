//! Parses the bytes of log lines into prefixes, timestamps and typed events, and locates sensitive values in them.
//!
//! The parsers do no IO and accept any input: text that does not match yields `None` or an error, never a panic.

pub mod address;
pub mod client_error;
pub mod errno;
pub mod event;
pub mod exit;
pub(crate) mod fields;
pub mod gcomm;
pub(crate) mod gcs;
pub mod line_prefix;
pub mod provider;
pub mod record;
pub(crate) mod self_identity;
pub mod sensitive;
pub mod server;
pub mod stack;
pub mod syscall;
pub mod timestamp;
pub mod tls;
pub mod trigger;
pub mod version;
pub mod vocabulary;
pub mod wsrep;

pub use fields::find_short;
pub(crate) use fields::rfind_short;
