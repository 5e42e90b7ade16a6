//! Finds what keeps each node from starting and joining, from its files. It does no IO and cannot fail.
//!
//! Logs say what happened, and files say what is true now. The checks in [`configuration`], [`cluster`], [`joining`],
//! [`tls`] and [`volumes`] return a [`CheckFinding`] for each problem. [`Readiness`] turns those whose check names a condition
//! into an [`Obstacle`] with a typed [`repair::Repair`], and says whether a node meets a condition. [`conditions`] decides
//! the conditions that the checks of a rule name. Nothing here decides about data.
//!
//! ```
//! use galera_rca_readiness::{MissingFact, Readiness, Requirement, Status};
//! use galera_rca_text::node_id::NodeId;
//!
//! let requirement = Requirement::new("server-options", "max_conections").expect("a condition");
//! let node = NodeId::new("db1");
//! assert_eq!(Readiness::default().status(&node, &requirement), Status::Unknown(MissingFact::OwnFiles));
//! ```

mod access;
pub mod backup_filter;
pub mod cluster;
pub mod conditions;
pub mod configuration;
pub mod corrections;
mod evaluate;
pub mod finding;
mod hidden;
pub mod joining;
mod last_start;
mod node_config;
pub mod product;
pub mod repair;
pub mod setting_line;
pub mod tls;
pub mod volumes;

pub use evaluate::{MissingFact, Obstacle, Readiness, Requirement, Stage, Status, intended_server_option};
pub use finding::CheckFinding;
pub use hidden::with_hidden_obstacles;
pub use node_config::{CitedFileLine, HostEnv, NodeConfig, NodeOptionFiles, collected_path};
