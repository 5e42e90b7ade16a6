//! The document for people and programs. Writes to `impl Write`, never to the terminal itself.

pub mod bootstrap;
pub mod coverage;
pub mod explain;
pub mod follow;
pub mod html;
pub mod json;
pub mod markdown;
pub mod redact;
pub mod runbook;
pub mod text;
pub mod ticket;
pub mod timeline;
pub mod verify;
pub mod whois;
