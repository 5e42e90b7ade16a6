//! Tests on real clusters, which need root and MariaDB; see CONTRIBUTING.md.
#![cfg(target_os = "linux")]

mod chaos;
mod collect;
mod commands;
mod compare;
mod faults;
mod follow;
mod merge;
mod mysql;
mod option_files;
mod own_log;
mod probes;
mod procedures;
mod recovery;
mod releases;
mod reproductions;
mod simulator;
mod stall;
mod systemd;
