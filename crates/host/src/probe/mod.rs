//! Read-only probes of this host's current state: files, ports, name resolution, disks, configuration, and the output
//! of other programs.
//!
//! Each submodule gathers one kind of fact, and decides nothing. [`examine`] gathers those that the conditions of a
//! diagnosis need. A probe that fails records the reason, so that its condition stays unknown.

pub(crate) mod activation;
mod certificates;
pub mod client;
pub(crate) mod container;
pub mod examine;
pub mod file;
pub mod host_facts;
pub mod journal;
pub mod kolla;
pub mod live;
pub mod liveness;
pub mod local_log;
pub mod local_node;
pub mod peer_ids;
pub mod port;
mod process;
pub mod program;
pub(crate) mod resolver;
mod status;
pub mod trust;
pub(crate) mod user;
