//! `galera-rca mcp`: a server of the Model Context Protocol, for assistants.
//!
//! `protocol` and `http` speak it; `server` keeps what outlives a call; each call is answered by a process of its own, the
//! `worker`, which is held to the roots, can be ended, and gives all its memory back.

mod arguments;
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

pub use arguments::Mcp;
#[cfg(feature = "complete")]
pub use start::run;

#[cfg(not(feature = "complete"))]
pub fn run(_: &Mcp) -> anyhow::Result<u8> {
    Err(super::left_out("mcp"))
}
