//! Evaluates the rules against the logs ([`matching`]), and writes the [`commands`] and the [`text`] of all findings. It
//! does no IO and cannot fail.

pub mod commands;
pub mod matching;
pub mod text;
