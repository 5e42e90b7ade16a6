//! Collects files from a host using the system's `ssh`, with the user's keys, jump hosts and configuration.

use std::collections::BTreeSet;
use std::io;

use galera_rca_node::host_facts::Scope;
use galera_rca_node::layout::is_safe_host_name;
use galera_rca_readiness::conditions::{ExaminedNode, Subjects};

use super::bundle::{CollectOptions, NodeBundle};
use super::connection::Connection;
use super::containers;
use super::follow_up::CollectedNode;
use super::node::{NodeCollector, ShellLocation};
use crate::probe::host_facts::FactSelection;

/// Runs `ssh` without a terminal or prompts, and without forwarding the agent, X11 or ports to the node.
const SSH_COMMAND: &str =
    "ssh -T -C -a -x -o BatchMode=yes -o ConnectTimeout=20 -o ClearAllForwardings=yes -o RemoteCommand=none";

/// A host to log in to, with an optional user name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SshTarget {
    pub host: String,
    user: Option<String>,
}

impl SshTarget {
    /// Parses `HOST` or `USER@HOST`. Returns `None` unless both are plain names, because a `ProxyCommand` passes them
    /// to a shell.
    pub fn parse(text: &str) -> Option<Self> {
        let (user, host) = text.rsplit_once('@').map_or((None, text), |(user, host)| (Some(user), host));
        text.split('@').all(is_safe_host_name).then(|| Self { host: host.to_owned(), user: user.map(str::to_owned) })
    }

    /// Returns a target with the same user on another host. Returns `None` if `host`, which a node reported, is not a
    /// plain name.
    pub fn with_host(&self, host: &str) -> Option<Self> {
        is_safe_host_name(host).then(|| Self { host: host.to_owned(), user: self.user.clone() })
    }

    /// Collects the node's files, or those of its only server container. `ssh_config` is passed to `ssh -F`. An unreachable host yields a bundle that records
    /// the reason.
    ///
    /// # Errors
    /// Fails if a temporary file cannot be written.
    pub fn fetch<'a>(&self, ssh_config: Option<&str>, options: CollectOptions<'a>) -> io::Result<CollectedNode<'a>> {
        let collector = match self.connect(ssh_config, options) {
            Ok(connection) => {
                NodeCollector::new(connection, ShellLocation::Host, options, NodeBundle::new(&self.host)).collect(None)
            }
            Err(error) => {
                let has_timed_out = error.kind() == io::ErrorKind::TimedOut;
                return Ok(
                    NodeBundle { has_timed_out, ..NodeBundle::unreachable(&self.host, &error.to_string()) }.into()
                );
            }
        };
        if collector.bundle.may_have_container
            && !collector.bundle.has_log
            && let Some(container) = containers::only_server_on(self, ssh_config, options.observer)
        {
            return container.fetch(options);
        }
        Ok(collector.into())
    }

    /// Gathers the facts about the `subjects` of a collected `node`, and adds them to its `bundle`.
    ///
    /// # Errors
    /// The host cannot be reached. The bundle then keeps the facts that it has.
    pub fn examine(
        &self,
        ssh_config: Option<&str>,
        options: CollectOptions<'_>,
        (node, subjects): (&ExaminedNode, &Subjects),
        bundle: &mut NodeBundle,
    ) -> io::Result<()> {
        let mut facts = FactSelection::default();
        // The collection has the addresses and the listeners already.
        facts.add_subjects(&Scope { needs_addresses: false, ports: BTreeSet::new(), ..subjects.facts.clone() });
        facts.add_peers(&node.config, subjects);
        if facts.commands().is_empty() {
            return Ok(());
        }

        let connection = self.connect(ssh_config, options)?;
        let mut host = NodeCollector::new(connection, ShellLocation::Host, options, std::mem::take(bundle));
        let result = host.run_with_facts(Vec::new(), &facts);
        *bundle = host.bundle;
        result.map(drop)
    }

    fn connect<'a>(&self, ssh_config: Option<&str>, options: CollectOptions<'a>) -> io::Result<Connection<'a>> {
        let mut argv = [self.command(ssh_config), vec!["sh".to_owned()]].concat();
        // The debug log shows whether the host has answered, so the shell limits the wait itself. The keepalive messages
        // detect a host that vanishes during a slow command. `ssh` takes the first value of each option.
        let settings = [
            "LogLevel=DEBUG1".to_owned(),
            format!("ConnectTimeout={}", options.limits.slow_command.as_secs()),
            format!("ServerAliveInterval={}", options.limits.greeting.as_secs()),
        ];
        argv.splice(1..1, settings.into_iter().flat_map(|setting| ["-o".to_owned(), setting]));
        Connection::open(argv, options)
    }

    /// Returns the local command whose next argument is run by a shell on the host.
    pub(crate) fn command(&self, ssh_config: Option<&str>) -> Vec<String> {
        let mut argv: Vec<&str> = SSH_COMMAND.split(' ').collect();
        argv.extend(ssh_config.into_iter().flat_map(|file| ["-F", file]));
        argv.extend(self.user.iter().flat_map(|user| ["-l", user]));
        argv.into_iter().chain(["--", &self.host]).map(str::to_owned).collect()
    }

    /// Returns `HOST` or `USER@HOST`.
    pub(crate) fn login(&self) -> String {
        self.user.as_ref().map_or_else(|| self.host.clone(), |user| format!("{user}@{}", self.host))
    }
}
