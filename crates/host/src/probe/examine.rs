//! Gathers the facts about a node on this host that the conditions of its diagnoses need.
//!
//! The commands are those that `collect` runs, and those for the [`Subjects`]. The group ports and the TLS files are probed
//! directly.

use std::collections::BTreeMap;
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use chrono::{DateTime, Utc};
use galera_rca_node::host_facts::PortState;
use galera_rca_readiness::conditions::{ExaminedNode, ServerState, Subjects, TlsProbe};

use super::client::ClientOptions;
use super::host_facts::{FactSelection, MAX_SUBJECTS};
use super::local_node::{self, LocalNode, LocalSettings};
use super::program::CommandSpec;
use super::{certificates, port, status};

/// The direct probes may take this many times the single timeout, because they query several peers or servers in turn.
const PROBE_TIMEOUT_FACTOR: u32 = 6;

/// The inputs shared by all probes of one run.
#[derive(Clone, Debug)]
pub struct ProbeContext {
    pub local_nodes: Vec<LocalNode>,
    pub now: DateTime<Utc>,
    /// The time limit for each probe step and each external program.
    pub timeout: Duration,
    /// How the `mariadb` client logs in.
    pub client: ClientOptions,
}

impl LocalNode {
    /// Returns what is known about the node before anything is run.
    pub fn before_examination(&self) -> ExaminedNode {
        ExaminedNode {
            host_name: Some(local_node::host_name()),
            options_changed: self.settings.as_ref().and_then(LocalSettings::last_change),
            ..ExaminedNode::new(self.config(), self.facts.clone(), self.datadir())
        }
    }

    /// Returns the commands that [`Self::examine`] runs for `subjects`, in addition to those that `collect` runs.
    pub fn planned_commands(&self, subjects: &Subjects, context: &ProbeContext) -> Vec<CommandSpec> {
        let mut facts = FactSelection::default();
        facts.add_subjects(&subjects.facts);
        let mut commands =
            Vec::from_iter(facts.commands().into_iter().map(|own| CommandSpec { stages: vec![own.argv], user: None }));
        if subjects.needs_status {
            commands.extend(status::status_commands(self, context));
        }
        commands
    }

    /// Gathers the facts about the node and its `subjects`, with the permissions of the caller.
    pub fn examine(&self, subjects: &Subjects, context: &ProbeContext) -> ExaminedNode {
        let mut node = self.before_examination();
        let facts = FactSelection::for_local_node(
            &node.config,
            self.has_checkable_config(),
            &subjects.facts,
            &self.failed_calls,
        );
        node.config.host = facts.gather_with_drop_ins(&node.config, context.timeout).into();
        node.config = node.config.with_group_suffix();
        node.listed_ports = facts.scope.ports;

        // The thread is abandoned on timeout, because a probe can block forever on a dead network file system.
        let (sender, receiver) = mpsc::channel();
        let (local, own_subjects, own_context) = (self.clone(), subjects.clone(), context.clone());
        thread::spawn(move || sender.send(probe_directly(&local, &own_subjects, &own_context)).is_ok());
        match receiver.recv_timeout(context.timeout * PROBE_TIMEOUT_FACTOR) {
            Ok((peers, server, tls)) => ExaminedNode { peers, server, tls: Some(tls), ..node },
            Err(_) => ExaminedNode { server: ServerState::Unknown("the probes timed out".to_owned()), ..node },
        }
    }
}

fn probe_directly(
    node: &LocalNode,
    subjects: &Subjects,
    context: &ProbeContext,
) -> (BTreeMap<(String, u16), PortState>, ServerState, TlsProbe) {
    thread::scope(|scope| {
        let mut attempts = Vec::new();
        for peer in subjects.peers.iter().take(MAX_SUBJECTS) {
            attempts.push(scope.spawn(move || (peer.clone(), port::probe_port(&peer.0, peer.1, context.timeout))));
        }
        let server = status::server_state(node, subjects.needs_status, context);
        let tls = certificates::probe_tls(node, subjects, context);
        (attempts.into_iter().filter_map(|attempt| attempt.join().ok()).collect(), server, tls)
    })
}
