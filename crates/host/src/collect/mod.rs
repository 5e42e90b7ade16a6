//! Collects the files of nodes from their hosts, pods or containers, using the user's own `ssh`, `kubectl`, `docker` or
//! `podman`, or from this host.
//!
//! Each of these opens a shell on the node, which is used to locate the server's files and run a fixed list of
//! read-only commands. The result is one bundle per node, in which anything unavailable is recorded as a gap. Nothing
//! is written on the node, and nothing is analyzed here.

mod bundle;
mod commands;
mod connection;
mod container_host;
pub mod containers;
mod error;
mod follow_up;
pub mod local;
mod logs;
mod metrics;
mod node;
mod output;
mod pacemaker;
mod passwords;
pub mod paths;
pub mod pods;
mod processes;
mod queries;
mod shell;
pub mod ssh;
mod stopped;
mod tls;
mod window;

pub use bundle::{CollectObserver, CollectOptions, Extent, NodeBundle, TimeLimits};
pub use error::{CollectError, ToolError};
pub use follow_up::{CollectedNode, FollowUp};
