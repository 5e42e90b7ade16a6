//! Writes untrusted values into the text and commands that a user reads or pastes.
//!
//! [`printable`] alone decides how text is escaped for display, and [`quote`] alone how a value is quoted for a shell.
//! [`fill`] inserts values into the templates of rules and platforms, and [`sudo`] makes a command work for an ordinary
//! user. [`prose`] and [`timestamp`] format names and times. The crate does no IO and cannot fail.
//!
//! ```
//! use galera_rca_text::printable::sanitize;
//! use galera_rca_text::quote::node_argument;
//!
//! assert_eq!(sanitize("db\x1b1"), r"db\x1b1");
//! assert_eq!(node_argument("db 1"), "'db 1'");
//! ```

pub mod fill;
pub mod node_id;
pub mod printable;
pub mod prose;
pub mod quote;
pub mod sql;
pub mod sudo;
pub mod timestamp;
