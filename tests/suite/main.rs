//! All tests that run anywhere: each file is a module, so that the whole is compiled and linked once.

#[path = "../support/mod.rs"]
mod support;

mod architecture;
mod bootstrap;
mod certificate;
mod check;
mod check_status;
mod check_tls;
mod cli;
mod cluster;
mod engine;
mod explain;
mod field;
mod follow;
mod follow_cli;
mod handshake;
mod hidden;
mod identity;
mod matrix;
mod page;
mod properties;
mod redact;
mod report;
mod rules;
mod samples;
mod story;
mod tail;
mod timeline;
mod tls;
mod transports;
mod upgrade;
mod verify;
mod versions;
