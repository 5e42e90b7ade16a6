//! `galera-rca mcp`: a server of the Model Context Protocol, for assistants.
//!
//! `protocol` and `http` speak it; `server` keeps what outlives a call; each call is answered by a process of its own, the
//! `worker`, which is held to the roots, can be ended, and gives all its memory back.

#[cfg(feature = "complete")]
mod http;
#[cfg(feature = "complete")]
mod protocol;
#[cfg(feature = "complete")]
mod server;
#[cfg(feature = "complete")]
mod start;
#[cfg(feature = "complete")]
mod tools;
#[cfg(feature = "complete")]
mod worker;

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Args;

use super::options::RulesFolders;
use super::secrets::Switch;

/// The options of `mcp`.
#[derive(Debug, Args)]
#[command(
    after_help = "It only reads, and connects to nothing.\n\nExamples:\n  galera-rca mcp --root /var/log/mysql\n  \
                        galera-rca mcp --root incidents --listen 127.0.0.1:9106 --token-file token"
)]
pub struct Mcp {
    /// A folder whose files may be read (may be given several times; default: none, only pasted text is judged).
    #[arg(long = "root", value_name = "DIR")]
    roots: Vec<PathBuf>,
    /// Serve streamable HTTP at this loopback address, in place of the standard streams.
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<SocketAddr>,
    /// A file with the bearer token for --listen (default: a new one, printed at the start).
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
    /// Replace names, addresses, statements and other secrets by pseudonyms.
    #[arg(long, value_enum, value_name = "on|off", num_args = 0..=1, require_equals = true)]
    #[arg(default_value = "on", default_missing_value = "on")]
    redact: Switch,
    /// Write what each pseudonym stands for to FILE, readable only by you.
    #[arg(long, value_name = "FILE", value_parser = super::output::no_log)]
    redact_map: Option<PathBuf>,
    /// Replace UUIDs, too.
    #[arg(long)]
    redact_uuids: bool,
    /// End a call that takes longer.
    #[arg(long, value_name = "SECONDS", default_value_t = 120)]
    timeout: u64,
    #[command(flatten)]
    rules: RulesFolders,
    /// Answer the one call on standard input.
    #[arg(long, hide = true)]
    worker: bool,
}

#[cfg(feature = "complete")]
pub use start::run;

#[cfg(not(feature = "complete"))]
pub fn run(_: &Mcp) -> anyhow::Result<u8> {
    anyhow::bail!(
        "this build was made without the feature `complete`, and has no `mcp`; use: cargo run --release -- mcp"
    )
}
