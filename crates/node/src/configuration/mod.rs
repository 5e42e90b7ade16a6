//! Reads a server's configuration as the server does: option files with their includes and groups, and the provider
//! options in them.
//!
//! The module does no I/O itself; files are read through `load::OptionFileSource`. Each setting records its file and
//! line.

pub mod address;
pub mod getopt;
mod header;
pub mod load;
pub mod option_file;
pub mod provider;
pub mod server;
pub mod table;

pub use load::{Configuration, load};
pub use provider::ProviderOptionSet;
pub use server::{ServerSetting, ServerSettings};
