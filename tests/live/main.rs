//! Tests on real clusters, which need root and MariaDB; see CONTRIBUTING.md.
#![cfg(target_os = "linux")]

#[path = "../support/mod.rs"]
mod support;

mod faults;
mod follow;
mod handshake;
mod procedures;
mod releases;
