//! All tests that run anywhere: each file is a module, so that the whole is compiled and linked once.

#[path = "../support/mod.rs"]
mod support;

mod architecture;
mod archives;
mod bootstrap;
mod brief;
mod certificate;
mod check;
mod check_status;
mod check_tls;
mod cli;
mod cluster;
mod collect;
mod commands;
mod engine;
mod explain;
mod exports;
mod field;
mod follow;
mod follow_cli;
mod handshake;
mod hidden;
mod identity;
mod matrix;
mod now;
mod page;
mod properties;
mod reasons;
mod redact;
mod report;
mod rules;
mod samples;
mod screen;
mod stall;
mod story;
mod tail;
mod timeline;
mod tls;
mod transports;
mod upgrade;
mod verify;
mod versions;
mod wordings;
