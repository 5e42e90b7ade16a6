//! The table of who accepts whom, for each ordered pair of members and each channel.

use std::collections::{BTreeMap, BTreeSet};

use chrono::{DateTime, NaiveDateTime, Utc};
use galera_rca_node::certificate::{CertError, Certificate, validate_chain};
use galera_rca_text::node_id::NodeId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::TlsPurpose;
use super::member::Member;
use super::settings::Encryption;
use crate::configuration::sst::SstEncryption;

/// Who would accept whom in a new connection. Existing connections outlive every change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TrustTable {
    /// One entry for each channel that some member encrypts.
    pub channels: Vec<ChannelTable>,
    /// The running members that would not join again after a restart, or without which the others would be split.
    pub unsafe_to_restart: Vec<NodeId>,
    /// The running members whose restart is known to be safe as far as TLS is concerned.
    pub safe_to_restart: Vec<NodeId>,
    /// The cluster time since which each member that is not in service has been out.
    #[serde(skip)]
    pub out_since: BTreeMap<NodeId, NaiveDateTime>,
    /// Whether some server is a member of a component and answers queries, so that the cluster needs no bootstrap.
    #[serde(skip)]
    pub has_running_server: bool,
    /// The members whose certificate file and CA file for group communication were read.
    #[serde(skip)]
    pub(crate) with_files: BTreeSet<NodeId>,
    /// Those of them that are stopped, or that present the certificate on disk.
    #[serde(skip)]
    pub(crate) using_files: BTreeSet<NodeId>,
}

/// The answers for one channel.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ChannelTable {
    pub channel: Channel,
    pub members: Vec<NodeId>,
    /// `rows[i][j]` is the answer of `members[i]` to the certificate of `members[j]`, as TLS client and as TLS server.
    pub rows: Vec<Vec<Acceptance>>,
}

/// A kind of connection between members.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Channel {
    /// Group communication, whose files are read at the start and at a reload.
    Group,
    /// IST, for which the donor reads the same files from disk each time.
    Ist,
    /// The SST script, which reads its own files each time, and also runs for an IST.
    Sst,
}

/// The answer of one member to the certificate of another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Acceptance {
    Accepted,
    /// A file is missing from the evidence or may not be loaded, or a signature could not be checked.
    Unknown,
    /// The chain does not lead to a CA in the CA file.
    Untrusted,
    /// A certificate of the chain has expired.
    Expired,
    /// A certificate of the chain is not yet valid, is too weak, or is not meant for this use.
    Unusable,
    /// One of the two requires TLS, and the other does not use it.
    Plaintext,
    /// The logs show a refusal that the files on disk do not explain.
    Refused,
}

impl Acceptance {
    /// Returns the answer of a member with `ca_certificates` to a peer that sends `chain`.
    pub(super) fn of(chain: &[Certificate], ca_certificates: &[Certificate], now: DateTime<Utc>) -> Self {
        let errors = validate_chain(chain, ca_certificates, now);
        errors.iter().find(|error| error.is_fatal()).or(errors.first()).map_or(Self::Accepted, Self::of_error)
    }

    pub(super) fn of_error(error: &CertError) -> Self {
        match error {
            CertError::NoCertificate
            | CertError::UncheckedSignature { .. }
            | CertError::UncheckedConstraints { .. } => Self::Unknown,
            CertError::Expired { .. } => Self::Expired,
            CertError::SelfSigned { .. }
            | CertError::UnknownAuthority { .. }
            | CertError::MissingIntermediate { .. }
            | CertError::MissingRoot { .. }
            | CertError::BadSignature { .. } => Self::Untrusted,
            CertError::NotYetValid { .. }
            | CertError::NotAnAuthority { .. }
            | CertError::PathTooLong { .. }
            | CertError::WrongUsage { .. }
            | CertError::WeakKey { .. }
            | CertError::WeakSignature { .. } => Self::Unusable,
        }
    }

    /// Returns whether the connection is known to fail.
    pub fn is_refusal(self) -> bool {
        !matches!(self, Self::Accepted | Self::Unknown)
    }
}

impl ChannelTable {
    /// Returns whether some member refuses another one.
    pub fn has_refusal(&self) -> bool {
        self.members.len() > 1 && self.rows.iter().flatten().any(|answer| answer.is_refusal())
    }
}

/// Computes the answers. Members are identified by their index.
pub(super) struct Handshakes<'a> {
    pub members: &'a [Member<'a>],
    pub now: DateTime<Utc>,
    /// The verifier and the owner of each certificate that only the logs show to be refused.
    pub logged: &'a [(usize, usize)],
}

impl Handshakes<'_> {
    pub(super) fn table(&self) -> TrustTable {
        let (members, mut table) = (self.members, TrustTable::default());
        for channel in [Channel::Group, Channel::Ist, Channel::Sst] {
            let indexes = Vec::from_iter((0..members.len()).filter(|index| self.takes_part(channel, *index)));
            if indexes.iter().any(|index| self.encryption(channel, *index, None) > Some(Encryption::Off)) {
                let row = |verifier| indexes.iter().map(|owner| self.answer(channel, verifier, *owner, None)).collect();
                let ids = indexes.iter().map(|index| NodeId::new(members[*index].name)).collect();
                table.channels.push(ChannelTable {
                    channel,
                    members: ids,
                    rows: indexes.iter().copied().map(row).collect(),
                });
            }
        }
        for (index, member) in members.iter().enumerate() {
            let id = NodeId::new(member.name);
            table.out_since.extend(member.out_since.map(|since| (id.clone(), since)));
            table.has_running_server |= !member.is_arbitrator && member.running_options.is_some();
            if member.is_serving() {
                let answers = self.answers_after_restart(index);
                if answers.iter().any(|answer| answer.is_refusal()) || self.pair_relayed_by(index).is_some() {
                    table.unsafe_to_restart.push(id.clone());
                } else if !answers.is_empty() && !answers.contains(&Acceptance::Unknown) {
                    table.safe_to_restart.push(id.clone());
                }
            }
            if member.group.is_some() {
                let presents_file = member.presented.is_some() && member.outdated_chain().is_none();
                if presents_file || member.state.is_some_and(|state| state.has_ended()) {
                    table.using_files.insert(id.clone());
                }
                table.with_files.insert(id);
            }
        }
        table
    }

    /// Returns two members in service that are connected only through the member `relay`.
    pub(super) fn pair_relayed_by(&self, relay: usize) -> Option<(usize, usize)> {
        let can_connect = |first, second| {
            let answers =
                [self.answer(Channel::Group, first, second, None), self.answer(Channel::Group, second, first, None)];
            !answers.into_iter().any(Acceptance::is_refusal)
        };
        let mut unreached = Vec::from_iter(self.serving_peers(relay).filter(|peer| can_connect(relay, *peer)));
        let last = unreached.pop().filter(|_| self.members[relay].is_serving())?;
        let mut pending = vec![last];
        while let Some(reached) = pending.pop() {
            pending.extend(unreached.extract_if(.., |other| can_connect(reached, *other)));
        }
        Some((*unreached.first()?, last))
    }

    fn serving_peers(&self, index: usize) -> impl Iterator<Item = usize> {
        (0..self.members.len()).filter(move |peer| *peer != index && self.members[*peer].is_serving())
    }

    /// Returns the answers in all handshakes that a member needs in order to join those in service again.
    fn answers_after_restart(&self, joiner: usize) -> Vec<Acceptance> {
        let mut answers = Vec::new();
        for channel in [Channel::Group, Channel::Ist, Channel::Sst] {
            for peer in self.serving_peers(joiner) {
                if self.takes_part(channel, joiner) && self.takes_part(channel, peer) {
                    answers.push(self.answer(channel, joiner, peer, Some(joiner)));
                    answers.push(self.answer(channel, peer, joiner, Some(joiner)));
                }
            }
        }
        answers
    }

    fn takes_part(&self, channel: Channel, index: usize) -> bool {
        channel == Channel::Group || !self.members[index].is_arbitrator
    }

    fn encryption(&self, channel: Channel, index: usize, restarted: Option<usize>) -> Option<Encryption> {
        let member = &self.members[index];
        if channel == Channel::Sst {
            let is_on = SstEncryption::for_node(member.configuration?)?.is_on;
            return Some(if is_on { Encryption::Required } else { Encryption::Off });
        }
        let encryption = if restarted == Some(index) { member.configured } else { member.encryption() };
        encryption.or(member.group.as_ref().map(|_| Encryption::Required))
    }

    /// Returns the answer of `verifier` to `owner`, as it would be after a restart of the member `restarted`.
    fn answer(&self, channel: Channel, verifier: usize, owner: usize, restarted: Option<usize>) -> Acceptance {
        if channel == Channel::Group && self.logged.contains(&(verifier, owner)) {
            return Acceptance::Refused;
        }
        let encryptions = [verifier, owner].map(|index| self.encryption(channel, index, restarted));
        let [Some(first), Some(second)] = encryptions else { return Acceptance::Unknown };
        match (first.min(second), first.max(second)) {
            (Encryption::Off, Encryption::Required) => return Acceptance::Plaintext,
            (Encryption::Off, _) => return Acceptance::Accepted,
            _ => {}
        }
        let purpose = if channel == Channel::Sst { TlsPurpose::Sst } else { TlsPurpose::Group };
        let [Some(trusting), Some(sending)] = [verifier, owner].map(|index| self.members[index].files(purpose)) else {
            return Acceptance::Unknown;
        };
        if !trusting.files.verifies_peer() {
            return Acceptance::Accepted;
        }
        let in_memory = |index: usize| {
            self.members[index].outdated_chain().filter(|_| channel == Channel::Group && restarted != Some(index))
        };
        let chain = in_memory(owner).unwrap_or(&sending.presented_chain);
        match Acceptance::of(chain, &trusting.ca_certificates, self.now) {
            // A process that has not loaded its certificate file may not have loaded its CA file either.
            Acceptance::Accepted | Acceptance::Untrusted if in_memory(verifier).is_some() => Acceptance::Unknown,
            answer => answer,
        }
    }
}
