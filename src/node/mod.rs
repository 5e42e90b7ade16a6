//! What a node tells beside its log, from bytes to typed facts. Pure.

pub mod certificate;
pub mod configuration;
pub mod kind;
pub mod state_file;
pub mod status;
