//! Builds a summary of each node's log from its matching lines (bursts, server processes, names and facts), and
//! correlates the logs of a cluster.
//!
//! The code does no I/O and works incrementally on blocks that arrive in order. Memory use is bounded by fixed limits,
//! not by the size of the input.
//!
//! The crate has three layers, and each imports only from those before it.
//!
//! 1. One log (stage 4). A [`retain::Summarizer`] takes the scanned blocks of one log and fills a [`log::Log`] with
//!    [`burst`]s of matching lines, server [`process`]es, timeline events and the [`identity`] of the node and its peers.
//!    The other modules at the top level are the parts of that summary.
//! 2. Logs correlated (stage 5). [`cluster::correlate`] returns the logs, which do not change afterward. It assigns them
//!    to clusters, aligns their clocks, and infers what no single log shows, such as a split brain.
//! 3. The cluster (stage 5). A [`cluster::ClusterModel`] combines the logs into the state history of each node. It is the only
//!    source of node states for all commands.
//!
//! Nothing here returns an error: a value that the logs do not show is `None`.
//!
//! ```
//! use galera_rca_model::log::Log;
//! use galera_rca_model::cluster::correlate::resolve::NodeResolver;
//!
//! // A log that does not name its node is named after its file.
//! let logs = ["db1", "db2"].map(|stem| Log { stem: stem.to_owned(), ..Log::default() }).to_vec();
//! let id = NodeResolver::new(&logs).first_log("db2").expect("the log of db2");
//! assert_eq!(logs[id].name(), "db2");
//! ```

mod availability;
pub mod burst;
mod clock;
pub mod cluster;
mod copy_on_write;
pub mod crash;
pub mod event_log;
pub mod facts;
mod hash;
mod history_line;
pub mod identity;
pub mod ids;
pub mod layout;
pub mod log;
pub mod membership;
pub mod mixed;
pub mod platform;
pub mod process;
pub mod product;
pub mod quorum_log;
pub mod recent;
mod refusals;
pub mod retain;
mod runs;
pub mod signs;
pub mod state;
pub mod statement;
pub mod template;
pub mod thresholds;
pub mod time_zone;
pub mod transfer_peers;
mod unanswered_links;
mod unexplained;
pub mod unread;
pub mod unusual;
pub mod versions;
mod view_sequence;
