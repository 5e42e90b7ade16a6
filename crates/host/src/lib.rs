//! Gathers facts about this host and its peers, and collects files from other nodes.
//!
//! The crate takes the subjects of conditions, or the addresses of servers and nodes, and returns what it observes. It
//! decides nothing, and changes nothing on the hosts that it inspects.
//!
//! - [`probe`] examines files, ports, TLS, disks and processes, runs read-only commands, and polls running servers.
//! - [`collect`] fetches logs, option files and state files through `ssh`, `kubectl`, `docker` or `podman`.
//! - [`host`] gives the configuration checks access to local files and programs.
//!
//! A fact that cannot be gathered stays unknown, with the reason. A file that cannot be collected becomes a gap in the
//! node's [`collect::NodeBundle`]. Operations that cannot start at all return an error, such as
//! [`probe::program::ProgramError`] or [`collect::CollectError`].
//!
//! ```
//! use std::time::Duration;
//!
//! let addresses = galera_rca_host::probe::port::resolve_host("[::1]", Duration::from_secs(1));
//! assert!(addresses.is_ok_and(|addresses| addresses[0].is_loopback()));
//! ```

pub mod collect;
pub mod host;
pub mod probe;
