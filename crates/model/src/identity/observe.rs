//! Derives facts about node names, UUIDs and addresses from parsed events.

use galera_rca_log::format::LineOrigin;
use galera_rca_log::parse::event::{Event, ViewMember};
use galera_rca_log::parse::find_short;
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_log::parse::vocabulary::{ClusterViewStatus, MemberState, ServerViewStatus, TransferRole};

use super::id::{host_of, is_known_name, is_nil_uuid, is_specific_host};
use super::past_values::MAX_EVIDENCE_BYTES;
use super::{LOCAL_NODE_KEY, LogIdentities, address_source, is_full_uuid};
use crate::process::{EvidenceLine, LinePosition};

/// Maximum number of bytes of a multi-line record that are searched for the line to cite.
const MAX_RECORD_BYTES: usize = 64 << 10;

/// The provider option that holds the address the node advertises to its peers.
const BASE_HOST: &str = "base_host";

/// The position and text of the line that an event was parsed from.
#[derive(Clone, Copy, Debug)]
pub struct EventLine<'a> {
    /// Index of the file in its log.
    pub file: usize,
    /// 1-based line number in the file.
    pub line: u64,
    pub time: Option<Timestamp>,
    /// Time of the previous matching line.
    pub previous_time: Option<Timestamp>,
    /// The decoded text from the event's line to the end of the block.
    pub text: &'a [u8],
    /// Per-line metadata from the log format's envelope, starting at the event's line. Empty for plain text.
    pub inner: &'a [LineOrigin],
}

impl EventLine<'_> {
    /// Returns a copy whose text ends after the first occurrence of `part`, or is empty if `part` does not occur.
    fn truncated_after(&self, part: &str) -> Self {
        let end = memchr::memmem::find(self.text, part.as_bytes()).map_or(0, |at| at + part.len());
        Self { text: &self.text[..end], ..*self }
    }

    fn evidence(&self) -> EvidenceLine {
        self.evidence_at(0, self.line)
    }

    /// Returns the line of the record that contains `needle`, or else the record's first line.
    fn evidence_containing(&self, needle: &str) -> EvidenceLine {
        let record = &self.text[..self.text.len().min(MAX_RECORD_BYTES)];
        let Some(at) = find_short(record, needle.as_bytes()) else { return self.evidence() };
        let start = memchr::memrchr(b'\n', &record[..at]).map_or(0, |newline| newline + 1);
        let line_offset = memchr::memchr_iter(b'\n', &record[..start]).count();
        let line = self.inner.get(line_offset).map_or(self.line + line_offset as u64, |inner| inner.raw_line);
        self.evidence_at(start, line)
    }

    fn evidence_at(&self, start: usize, line: u64) -> EvidenceLine {
        let text = self.text.get(start..).unwrap_or_default();
        let end = memchr::memchr(b'\n', text).unwrap_or(text.len()).min(MAX_EVIDENCE_BYTES);
        EvidenceLine { position: LinePosition { file: self.file, line, time: self.time }, text: text[..end].to_vec() }
    }
}

impl LogIdentities {
    /// Records the names, UUIDs and addresses that `event` contains.
    pub fn observe(&mut self, event: &Event, line: &EventLine<'_>) {
        let evidence = || line.evidence();
        match event {
            Event::ServerConnected { name, uuid, .. } => {
                self.record_own_name(name, line, evidence);
                self.record_own_id(uuid, line, evidence);
                self.record_name(uuid, name, line, evidence);
            }
            Event::ServerSynced { name } => self.record_own_name(name, line, evidence),
            Event::OwnUuid { uuid } => self.record_own_id(uuid, line, evidence),
            Event::ServerView { members, own_index, status, .. } => {
                self.observe_view(members, *own_index, *status == ServerViewStatus::Primary, line);
            }
            Event::ClusterView { status, .. } => self.was_in_primary |= *status == ClusterViewStatus::Primary,
            Event::Listening { uuid, address } => {
                self.record_own_id(uuid, line, evidence);
                self.record_own_address(address_source::GROUP_COMMUNICATION, address, line);
            }
            Event::OwnAddress { address } => self.record_own_address(address_source::SELF_CONNECTION, address, line),
            Event::IstReceiver { address, .. } => self.record_own_address(address_source::IST, address, line),
            // Cut the evidence after the address, because the rest of the line may contain the `wsrep_sst_auth`
            // password.
            Event::SstRun { role: TransferRole::Joiner, address: Some(address), .. } => {
                self.record_own_address(address_source::SST, address, &line.truncated_after(address));
            }
            Event::ProviderOptions { options } => {
                for (_, value) in options.pairs_with_prefix(BASE_HOST).filter(|(name, _)| *name == BASE_HOST) {
                    self.record_own_address(address_source::BASE_HOST, value, line);
                }
            }
            Event::Connecting { group, peers } => {
                self.cluster_names.record(LOCAL_NODE_KEY, group, line.time, evidence);
                for peer in peers.split(',') {
                    self.record_target_host(peer, line);
                }
            }
            Event::Bootstrapping { group } => self.cluster_names.record(LOCAL_NODE_KEY, group, line.time, evidence),
            Event::ChannelFailed { peers, .. } if self.cluster_names().next().is_none() => {
                peers.split(',').for_each(|peer| self.record_target_host(peer, line));
            }
            Event::TransferRequested { joiner, .. } | Event::TransferResult { joiner, error: Some(_), .. }
                if self.own_name().is_none() =>
            {
                self.record_joiner(joiner, line);
            }
            Event::Shift { to: MemberState::Joiner, .. } | Event::NeverReceives => {
                // All members log the joiner's name, but only the joiner itself reacts immediately.
                if self.joined_as.is_none() {
                    self.joined_as = self.take_joiner(line).filter(|name| is_known_name(name));
                }
            }
            Event::ServerStart { .. } => self.end_uuid_lifetime(line.previous_time),
            Event::ShutdownComplete => self.end_uuid_lifetime(line.time),
            _ => self.observe_connection(event, line),
        }
    }

    /// Remembers an announced joiner, which may turn out to be this node.
    fn record_joiner(&mut self, joiner: &str, line: &EventLine<'_>) {
        // If two joiners are announced at the same time, either could be this node, so neither name is used.
        let is_alone = self.take_joiner(line).is_none_or(|other| other == joiner);
        let name = if is_alone { joiner.to_owned() } else { String::new() };
        self.last_joiner = line.time.map(|time| (name, time));
    }

    /// Takes the last announced joiner, and returns its name if the announcement was at most one second before `line`.
    fn take_joiner(&mut self, line: &EventLine<'_>) -> Option<String> {
        let ((name, announced), now) = self.last_joiner.take().zip(line.time)?;
        (0..=1).contains(&(now.utc_or_local() - announced.utc_or_local()).num_seconds()).then_some(name)
    }

    fn observe_connection(&mut self, event: &Event, line: &EventLine<'_>) {
        match event {
            Event::ConnectionEstablished { peer, address } => self.record_peer(peer, address, line),
            Event::PeerTimeout { peer, address, .. } if is_nil_uuid(peer) => self.record_target_host(address, line),
            Event::Forgetting { peer, address }
            | Event::Reconnecting { peer, address, .. }
            | Event::PeerTimeout { peer, address, .. }
            | Event::Evicted { peer, address: Some(address) } => self.record_lost_peer(peer, address, line),
            _ => {}
        }
    }

    fn observe_view(&mut self, members: &[ViewMember], own_index: i32, is_primary: bool, line: &EventLine<'_>) {
        self.was_in_primary |= is_primary && !members.is_empty();
        for member in members {
            if let Some(name) = member.name.as_deref() {
                self.record_name(&member.uuid, name, line, || line.evidence_containing(&member.uuid));
            }
        }
        if let Some(own_member) = usize::try_from(own_index).ok().and_then(|index| members.get(index)) {
            let evidence = || line.evidence_containing(&own_member.uuid);
            self.record_own_id(&own_member.uuid, line, evidence);
            self.record_own_name(own_member.name.as_deref().unwrap_or_default(), line, evidence);
        }
        if is_primary {
            self.record_namesakes(members, line);
        }
    }

    /// Records pairs of view members that have the same name. Being in one view proves that they are different nodes.
    fn record_namesakes(&mut self, members: &[ViewMember], line: &EventLine<'_>) {
        for (index, member) in members.iter().enumerate() {
            let name = member.name.as_deref().filter(|name| is_known_name(name));
            for other in members[index + 1..].iter().filter(|other| name.is_some() && other.name.as_deref() == name) {
                for (first, second) in [(member, other), (other, member)] {
                    self.namesakes
                        .record(&first.uuid, &second.uuid, line.time, || line.evidence_containing(&first.uuid));
                }
            }
        }
    }

    fn record_name(&mut self, uuid: &str, name: &str, line: &EventLine<'_>, evidence: impl FnOnce() -> EvidenceLine) {
        if is_known_name(name) && !is_nil_uuid(uuid) {
            self.names.record(uuid, name, line.time, evidence);
        }
    }

    fn record_own_name(&mut self, name: &str, line: &EventLine<'_>, evidence: impl FnOnce() -> EvidenceLine) {
        if is_known_name(name) {
            self.own_names.record(LOCAL_NODE_KEY, name, line.time, evidence);
        }
    }

    fn record_own_id(&mut self, id: &str, line: &EventLine<'_>, evidence: impl FnOnce() -> EvidenceLine) {
        if !is_nil_uuid(id) {
            self.own_ids.record(LOCAL_NODE_KEY, id, line.time, evidence);
            self.is_uuid_active = is_full_uuid(id);
        }
    }

    fn record_own_address(&mut self, source: &str, address: &str, line: &EventLine<'_>) {
        let host = host_of(address.trim());
        if !host.is_empty() {
            self.addresses.record(source, host, line.time, || line.evidence());
        }
    }

    fn record_target_host(&mut self, address: &str, line: &EventLine<'_>) {
        let host = host_of(address.trim());
        if is_specific_host(host) {
            self.target_hosts.record(host, "", line.time, || line.evidence());
        }
    }

    fn record_peer(&mut self, peer: &str, address: &str, line: &EventLine<'_>) {
        if !address.is_empty() && !is_nil_uuid(peer) {
            self.peers.record(host_of(address), peer, line.time, || line.evidence());
        }
    }

    /// Records a peer from a line about a lost connection, unless another node has taken over the address since. Such
    /// lines can arrive late.
    fn record_lost_peer(&mut self, peer: &str, address: &str, line: &EventLine<'_>) {
        if !self.peers.is_former_value(host_of(address), peer) {
            self.record_peer(peer, address, line);
        }
    }
}

#[cfg(test)]
mod tests;
