//! Tests how rules are loaded and linted, and the evidence for them.

mod rule_origins;
mod rules;
mod signatures;
mod unrecognized_messages;
