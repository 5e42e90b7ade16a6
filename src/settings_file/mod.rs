//! Settings files, which hold the options and nodes that a user would otherwise type repeatedly.
//!
//! Settings are inserted into the command line before it is parsed. Commands therefore need no knowledge of them, and
//! every new option is automatically available as a setting.

pub(crate) mod cluster;
pub(crate) mod command_line;
pub(crate) mod file;
pub(crate) mod find;
