//! Tests that untrusted text stays harmless, and that redaction leaks nothing.

mod injection;
mod invisible_characters;
mod markers;
mod node_names;
mod quoted_text;
pub(crate) mod redact;
mod redact_large;
mod redact_limits;
pub(crate) mod ticket;
mod ticket_safety;
