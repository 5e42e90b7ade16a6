//! Turns collected logs into findings, and writes the text of all findings. It does no IO and cannot fail.
//!
//! A burst of matching lines that meets its rule's conditions is a [`rule_match`]. Matches that are consequences of
//! others are folded under their cause ([`folding`]). The remaining matches are grouped into [`finding`]s
//! ([`assemble`]). Each of these steps asks the cluster model which outage a line belongs to.

pub(crate) mod answers;
pub(crate) mod assemble;
pub(crate) mod blame;
pub(crate) mod causality;
pub mod commands;
pub(crate) mod coverage;
pub(crate) mod diagnosis;
pub mod fill;
pub(crate) mod finding;
pub(crate) mod folding;
pub(crate) mod highlight;
pub mod history;
mod interval_index;
pub(crate) mod missing;
pub(crate) mod node_state;
pub(crate) mod operations;
pub mod platform_detection;
mod progress;
mod provider_plugin;
pub(crate) mod quorum;
pub mod quote;
mod recovery;
mod releases;
mod remedy;
pub mod rule_match;
pub(crate) mod runnable;
mod simultaneous;
pub(crate) mod summary;
pub mod title;
mod trace;
mod transfer_peers;
mod values;
