//! Configuration checks: runs those of `galera_rca_readiness`, and finds problems in status snapshots, containers and
//! planned upgrades without needing a log.
//!
//! The checks take parsed inputs, perform no I/O, and return `CheckFinding` values. They become findings of the
//! pipeline, so that they have the same output formats as the results of `analyze`.

mod container;
mod divergence;
pub(crate) mod durability;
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
pub mod upgrade;

pub(crate) use galera_rca_readiness::{CheckFinding, NodeConfig};
pub(crate) use text::to_finding;
