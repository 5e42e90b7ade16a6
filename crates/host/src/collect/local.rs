//! Collects the files of a node on this host, with the commands that run over SSH for other hosts.
//!
//! The shell has the permissions of the caller and never uses `sudo`. It finds only programs that no other user can change.

use std::io;

use rustix::process::geteuid;

use super::bundle::{CollectOptions, NodeBundle};
use super::connection::{Connection, SudoState};
use super::follow_up::CollectedNode;
use super::node::{NodeCollector, ShellLocation};
use crate::probe::client::ClientOptions;
use crate::probe::program::trusted_shell;

/// Collects the files of the server on this host into a bundle called `name`. `client` replaces the detected login. A
/// missing log is no gap, because the caller has one already.
///
/// # Errors
/// No shell can be started, or a temporary file cannot be written.
pub fn fetch<'a>(name: &str, client: &ClientOptions, options: CollectOptions<'a>) -> io::Result<CollectedNode<'a>> {
    let mut connection = Connection::open(trusted_shell().map_err(io::Error::other)?, options)?;
    connection.is_root = geteuid().is_root();
    connection.sudo = if connection.is_root { SudoState::Works } else { SudoState::Refused(", or sudo".to_owned()) };

    let mut collector = NodeCollector::new(connection, ShellLocation::Host, options, NodeBundle::new(name));
    collector.server.named_login = client.clone();
    let mut collector = collector.collect(None);
    collector.bundle.has_log = true;
    Ok(collector.into())
}
