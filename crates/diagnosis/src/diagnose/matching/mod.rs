//! Turns collected logs into findings.
//!
//! A burst of matching lines that meets its rule's conditions is a [`rule_match`]. Matches that are consequences of
//! others are folded under their cause ([`folding`]). The remaining matches are grouped into [`finding`]s
//! ([`assemble`]). Each of these steps asks the cluster model which outage a line belongs to.

pub(crate) mod assemble;
pub(crate) mod blame;
pub(crate) mod causality;
pub(crate) mod finding;
pub(crate) mod folding;
mod interval_index;
pub(crate) mod progress;
pub(crate) mod recovery;
pub mod rule_match;
mod simultaneous;
mod trace;
