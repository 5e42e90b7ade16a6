//! Gathers what is known about TLS on each member: its files, what its process has loaded, and what it has logged.

use chrono::{DateTime, NaiveDateTime, TimeDelta, Utc};
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::process::EvidenceLine;
use galera_rca_model::state::OperationalState;
use galera_rca_node::certificate::{Certificate, read_certificates};
use galera_rca_node::configuration::ProviderOptionSet;
use galera_rca_node::status::StatusSnapshot;
use galera_rca_node::tls_facts::TlsFacts;

use super::settings::Encryption;
use super::{ParsedTlsFiles, TlsFileSet, TlsPurpose};
use crate::{CitedFileLine, NodeConfig};

/// Running members repeat a refused connection every few seconds, so a longer silence means that it has succeeded.
const MAX_RETRY_GAP: TimeDelta = TimeDelta::seconds(15);
/// A refused joiner gives up after `pc.wait_prim_timeout`, which is 30 seconds by default.
const MAX_REFUSED_START: TimeDelta = TimeDelta::seconds(45);

/// The TLS facts in one node directory of a collection.
#[derive(Clone, Debug)]
pub struct CollectedTls {
    pub node: String,
    /// The file from which the facts were read.
    pub input: String,
    pub facts: TlsFacts,
    /// The files of `garbd` on that host.
    pub arbitrator_files: Option<TlsFileSet>,
}

/// Everything that the TLS checks read.
#[derive(Clone, Copy)]
pub struct TlsEvidence<'a> {
    /// The file sets of all servers.
    pub files: &'a [TlsFileSet],
    pub configurations: &'a [NodeConfig],
    pub collected: &'a [CollectedTls],
    pub snapshots: &'a [StatusSnapshot],
    pub model: &'a ClusterModel<'a>,
}

/// A server or an arbitrator.
#[derive(Default)]
pub(super) struct Member<'a> {
    pub name: &'a str,
    pub is_arbitrator: bool,
    pub state: Option<OperationalState>,
    pub configuration: Option<&'a NodeConfig>,
    pub collected: Option<&'a CollectedTls>,
    pub group: Option<ParsedTlsFiles<'a>>,
    pub sst: Option<ParsedTlsFiles<'a>>,
    /// The encryption of its next start.
    pub configured: Option<Encryption>,
    /// The provider options of its running process.
    pub running_options: Option<ProviderOptionSet>,
    /// The certificates that its running process presents.
    pub presented: Option<Vec<Certificate>>,
    pub started_at: Option<DateTime<Utc>>,
    /// The cluster time since which it has been out of service.
    pub out_since: Option<NaiveDateTime>,
    /// The time on its host during the collection.
    pub collected_at: Option<DateTime<Utc>>,
    /// Its latest refusal of a peer.
    pub has_refused: Option<LoggedRefusal>,
    /// In that refusal, it had a CA with the name of the issuer, but with another key.
    pub has_refused_signature: bool,
    /// The latest refusal of its own certificate.
    pub was_refused: Option<LoggedRefusal>,
}

/// A log line about a refused certificate.
pub(super) struct LoggedRefusal {
    pub at: DateTime<Utc>,
    pub line: CitedFileLine,
    /// The node has not been in service since, or was still logging such lines when its log was collected.
    pub is_open: bool,
}

impl<'a> TlsEvidence<'a> {
    /// Returns the files of the arbitrators, under their names as members. Without such a member, they are left over.
    pub(super) fn arbitrator_files(&self) -> Vec<TlsFileSet> {
        let named = |node: &NodeHistory<'_>| {
            Some(TlsFileSet { node: node.name.to_owned(), ..self.host_of_arbitrator(node)?.arbitrator_files.clone()? })
        };
        self.model.nodes().filter(|node| node.is_arbitrator).filter_map(named).collect()
    }

    /// Returns the facts of the host of an arbitrator. That host has another name if it also has a server.
    fn host_of_arbitrator(&self, node: &NodeHistory<'_>) -> Option<&'a CollectedTls> {
        let hosts = Vec::from_iter(self.collected.iter().filter(|host| host.facts.arbitrator.is_some()));
        let is_only_one = hosts.len() == 1 && self.model.nodes().filter(|other| other.is_arbitrator).count() == 1;
        hosts.into_iter().find(|host| host.node == node.name || is_only_one)
    }

    /// Returns the members in the order of their names. `files` are those of all servers and arbitrators.
    pub(super) fn members(&self, files: &'a [TlsFileSet], now: DateTime<Utc>) -> Vec<Member<'a>> {
        let mut members = Vec::new();
        for set in files.iter().filter(|set| set.purpose == TlsPurpose::Group) {
            members.push(Member { name: &set.node, group: set.parse(now), ..Member::default() });
        }
        let servers = || self.configurations.iter().filter(|node| node.is_galera_enabled());
        let logged = self.model.nodes().filter(|node| node.log.is_some() || node.is_arbitrator);
        let logged = logged.filter(|node| !self.model.was_removed(node)).map(|node| node.name);
        for name in servers().map(|node| node.name.as_str()).chain(logged) {
            if members.iter().all(|member| member.name != name) {
                members.push(Member { name, ..Member::default() });
            }
        }
        for member in &mut members {
            let name = member.name;
            let sst = files.iter().find(|set| set.node == name && set.purpose == TlsPurpose::Sst);
            member.sst = sst.and_then(|set| set.parse(now));
            let history = self.model.nodes().find(|node| node.name == name);
            if let Some(history) = history {
                self.add_history(member, history);
            }
            if let Some(arbitrator) = history.filter(|node| node.is_arbitrator) {
                member.collected = self.host_of_arbitrator(arbitrator);
                let Some(facts) = member.collected.and_then(|host| host.facts.arbitrator.as_ref()) else { continue };
                member.configured = Some(Encryption::of_arbitrator(&ProviderOptionSet::parse(&facts.options)));
                member.running_options = facts.running_options.as_deref().map(ProviderOptionSet::parse);
                member.presented = read_certificates(facts.presented.as_bytes()).ok();
                continue;
            }
            member.configuration = servers().find(|node| node.name == name);
            member.configured = member.configuration.map(|node| Encryption::of_server(&node.provider));
            member.collected = self.collected.iter().find(|host| host.node == name);
            member.presented =
                member.collected.and_then(|host| read_certificates(host.facts.presented.as_bytes()).ok());
            let mut snapshots = self.snapshots.iter().rev().filter(|snapshot| snapshot.node == name);
            let options = snapshots.find_map(|snapshot| snapshot.text("wsrep_provider_options"));
            member.running_options = options.filter(|_| member.is_running()).map(ProviderOptionSet::parse);
        }
        members.sort_by_key(|member| member.name);
        members
    }

    fn add_history(&self, member: &mut Member<'_>, node: &NodeHistory<'_>) {
        (member.is_arbitrator, member.state) = (node.is_arbitrator, node.present_state());
        member.out_since = node.open_outage().and_then(|outage| outage.start.at);
        // Only a collection has files that are known to be as recent as the log.
        let (Some(log), Some(clock)) = (self.model.log_of(node), node.live.collection.and_then(|own| own.at)) else {
            return;
        };
        let to_utc =
            |time: Timestamp| Timestamp { offset: time.offset.or(clock.offset), ..time }.utc_or_local().and_utc();
        let refusal = |line: &EvidenceLine| {
            let (position, at) = (line.position, to_utc(line.position.time?));
            let cluster_time = log.cluster_time(position.time);
            let is_open = match node.outages.last().map(|outage| (outage.start, outage.end)) {
                Some((start, None)) => start.at <= cluster_time,
                Some((_, Some(end))) if end.at >= cluster_time => false,
                _ => to_utc(clock) - at <= MAX_RETRY_GAP,
            };
            let (input, text) = (log.files.get(position.file)?.path.clone(), String::from_utf8_lossy(&line.text));
            Some(LoggedRefusal {
                at,
                is_open,
                line: CitedFileLine { input, line: position.line, text: text.into_owned() },
            })
        };
        member.has_refused = log.refusals.by_node.as_ref().and_then(refusal);
        member.has_refused_signature = member.has_refused.is_some() && log.refusals.is_bad_signature;
        member.was_refused = log.refusals.by_peer.as_ref().and_then(refusal);
        member.started_at = log.last_start().and_then(|line| line.time).map(to_utc);
        member.collected_at = Some(to_utc(clock));
    }
}

impl<'a> Member<'a> {
    pub(super) fn files(&self, purpose: TlsPurpose) -> Option<&ParsedTlsFiles<'a>> {
        if purpose == TlsPurpose::Group { self.group.as_ref() } else { self.sst.as_ref() }
    }

    pub(super) fn is_serving(&self) -> bool {
        self.state.is_some_and(OperationalState::is_available)
    }

    /// Returns whether it has a process that is past its start, and so keeps what it has loaded.
    pub(super) fn is_running(&self) -> bool {
        self.is_serving() || self.state == Some(OperationalState::NonPrimary)
    }

    /// Returns the encryption of its running process, or else that of its next start.
    pub(super) fn encryption(&self) -> Option<Encryption> {
        let of_options = if self.is_arbitrator { Encryption::of_arbitrator } else { Encryption::of_server };
        self.running_options.as_ref().map(of_options).or(self.configured)
    }

    /// Returns the certificates that its process presents, if they are not those of its certificate file.
    pub(super) fn outdated_chain(&self) -> Option<&[Certificate]> {
        let on_disk = &self.group.as_ref()?.chain;
        self.presented.as_deref().filter(|presented| !presented.starts_with(on_disk))
    }

    /// Returns when its certificate file or CA file for group communication was last changed, if that was recorded.
    pub(super) fn files_changed_at(&self) -> Option<DateTime<Utc>> {
        let (files, facts) = (self.group.as_ref()?.files, &self.collected?.facts);
        let (certificate, ca_file) =
            (facts.file(&files.certificate.path)?, facts.file(&files.effective_ca_file().path)?);
        DateTime::from_timestamp(certificate.changed.max(ca_file.changed), 0)
    }

    /// Returns whether its CA file is known to have been changed since its start.
    pub(super) fn has_newer_ca_file(&self) -> bool {
        let status = || self.collected?.facts.file(&self.group.as_ref()?.files.effective_ca_file().path);
        status().zip(self.started_at).is_some_and(|(status, start)| status.changed > start.timestamp())
    }

    /// Returns whether its files were changed during a start that went on to log refusals and did not succeed.
    pub(super) fn failed_with_older_files(&self) -> bool {
        let Some((changed, start)) = self.files_changed_at().zip(self.started_at) else { return false };
        let mut refusals = self.has_refused.iter().chain(&self.was_refused);
        let is_later_in_start = |at| changed < at && at - start <= MAX_REFUSED_START;
        !self.is_running() && start < changed && refusals.any(|own| own.is_open && is_later_in_start(own.at))
    }

    /// Returns whether its process may have loaded other files than those on disk. A reload leaves no trace.
    pub(super) fn may_have_older_files(&self) -> bool {
        let is_unchanged =
            self.files_changed_at().zip(self.started_at).is_some_and(|(changed, start)| changed <= start);
        let uses_files = self.is_running() && self.group.is_some() && self.encryption() != Some(Encryption::Off);
        uses_files && (!is_unchanged || self.outdated_chain().is_some())
    }
}
