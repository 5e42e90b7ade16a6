//! Configuration checks: finds problems in option files, certificates and status snapshots without needing a log.
//!
//! The checks take parsed inputs, perform no I/O, and return `CheckFinding` values. They become findings of the
//! pipeline, so that they have the same output formats as the results of `analyze`.

pub mod cluster;
pub mod configuration;
mod container;
mod corrections;
mod divergence;
pub(crate) mod durability;
pub mod finding;
pub mod gaps;
mod layout;
pub mod live;

pub mod node_files;
mod pacemaker;
mod release;
pub(crate) mod settings;
mod startup;
pub mod status;
mod text;
pub mod tls;
pub mod upgrade;
mod volumes;

pub use finding::CheckFinding;

pub use crate::node_config::NodeConfig;
