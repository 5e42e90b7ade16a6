//! Splits a file that was made with `cat db1.log db2.log` into the logs of its servers.
//!
//! A boundary is a point where time jumps backward. A clock reset, or rotated files joined in the wrong order, also
//! cause such a jump. A new log therefore starts only if the server below the boundary reports a different name,
//! address or UUID, or if one side is an unnamed server that starts while the other side is running. The owner of such
//! a start is unknown, and it must not be attributed to the named node.

use std::collections::VecDeque;

use chrono::{NaiveDateTime, TimeDelta};

use crate::block::Block;
use crate::format::SourceServer;
use crate::parse::line_prefix::{LinePrefix, Producer, parse_line_prefix};
use crate::parse::self_identity::{IdentityHint, own_name_in_view};

/// How many bytes at the start of a segment are parsed line by line for the server's identity. After a boundary, this
/// much is buffered before the segment is assigned to a server.
const IDENTITY_WINDOW_BYTES: usize = 512 << 10;

/// Beyond the identity window, only one timestamp is sampled per this many bytes.
const PROBE_INTERVAL_BYTES: usize = 16 << 10;

/// Splitting stops at this many boundaries, because such a file is not a concatenation of logs.
const MAX_BOUNDARIES: usize = 24;

/// The last lines of a healthy node report that a peer has left, and that peer is usually started within this time.
const MAX_RESTART_DELAY: TimeDelta = TimeDelta::seconds(60);

/// Assigns the blocks of one file to servers, where no envelope names the server.
#[derive(Clone, Debug, Default)]
pub(super) struct ConcatSplitter {
    /// What is known about each server found so far, by server index.
    servers: Vec<ConcatSegment>,
    current_server: usize,
    /// The lines since the latest boundary.
    segment: ConcatSegment,
    /// The blocks of `segment` while its server is still undecided.
    unassigned: Option<Vec<Block>>,
    ready: VecDeque<Block>,
    boundaries: usize,
}

/// A run of lines with increasing timestamps, and the identity that the server reports in them.
#[derive(Clone, Debug, Default)]
struct ConcatSegment {
    bytes: usize,
    first_time: Option<NaiveDateTime>,
    last_time: Option<NaiveDateTime>,
    /// The latest node name.
    name: Option<ReportedValue>,
    /// The latest node address.
    address: Option<ReportedValue>,
    /// The first node name. It identifies the segment even if another log follows without a jump in time.
    first_name: Option<ReportedValue>,
    /// The first UUID, if no server start precedes it. Each start generates a new UUID, so only the UUIDs adjacent to a
    /// boundary can be compared.
    first_uuid: Option<ReportedValue>,
    /// The UUID at the end of the segment, if it is known.
    last_uuid: Option<ReportedValue>,
    /// The time of the first server start in the segment.
    first_start: Option<NaiveDateTime>,
}

/// A value that a server logged about itself, and the time since which it has held.
type ReportedValue = (Vec<u8>, NaiveDateTime);

impl ConcatSplitter {
    /// Adds the next block, splitting it at any boundaries. A block that already names its server passes through.
    pub(super) fn push(&mut self, mut block: Block) {
        if block.server.is_some() {
            self.assign_segment();
            return self.ready.push_back(block);
        }
        while self.boundaries < MAX_BOUNDARIES
            && let Some(boundary) = self.segment.scan_to_boundary(&block.text)
        {
            let below = block.split_off(boundary);
            self.emit(std::mem::replace(&mut block, below));
            self.assign_segment();
            self.servers.resize_with(self.servers.len().max(1), ConcatSegment::default);
            self.servers[self.current_server].merge(std::mem::take(&mut self.segment));
            self.boundaries += 1;
            self.unassigned = (self.boundaries < MAX_BOUNDARIES).then(Vec::new);
        }
        self.emit(block);
        if self.segment.bytes > IDENTITY_WINDOW_BYTES {
            self.assign_segment();
        }
    }

    /// Assigns the buffered segment to the current server, an earlier one or a new one, and releases its blocks. Must
    /// also be called at the end of the input.
    pub(super) fn assign_segment(&mut self) {
        let Some(mut unassigned) = self.unassigned.take() else { return };
        if self.segment.is_different_server(&self.servers[self.current_server]) {
            let is_same =
                |known: &ConcatSegment| known.name.is_some() && known.server_name() == self.segment.server_name();
            self.current_server = self.servers.iter().position(is_same).unwrap_or(self.servers.len());
            if self.current_server == self.servers.len() {
                self.servers.push(self.segment.clone());
                unassigned.iter_mut().take(1).for_each(Block::mark_as_log_start);
            }
        }
        unassigned.into_iter().for_each(|block| self.emit(block));
    }

    pub(super) fn next_block(&mut self) -> Option<Block> {
        self.ready.pop_front()
    }

    /// Returns whether the logs of more than one server were found.
    pub(super) fn has_several_servers(&self) -> bool {
        self.servers.len() > 1
    }

    /// Queues `block` for the current server, or buffers it while the server is undecided.
    fn emit(&mut self, block: Block) {
        let index = self.current_server;
        let server =
            || SourceServer { index, name: self.servers[index].server_name(), cluster: None, is_certain: true };
        match &mut self.unassigned {
            _ if block.text.is_empty() => {}
            Some(unassigned) => unassigned.push(block),
            None => self.ready.push_back(Block { server: (index > 0).then(server), ..block }),
        }
    }
}

impl ConcatSegment {
    /// Adds the lines of `text` up to the first boundary to this segment, and returns the byte offset of that boundary,
    /// if there is one.
    fn scan_to_boundary(&mut self, text: &[u8]) -> Option<usize> {
        if self.bytes > IDENTITY_WINDOW_BYTES && self.try_skip(text) {
            return None;
        }
        self.bytes += text.len();
        let mut boundary = None;
        for (start, prefix, time) in timestamped_lines(text) {
            // Start scripts log before the server does, but may use another time zone. Their lines can start a
            // boundary, but a server line must confirm it.
            boundary = jumps_back(self.last_time, time).then(|| boundary.unwrap_or(start));
            if is_server(&prefix) {
                if boundary.is_some() {
                    return boundary;
                }
                self.record_identity(prefix.message, time);
                if prefix.message.starts_with(b"====") {
                    self.record_name_in_view(&text[start..], time);
                }
            }
        }
        None
    }

    /// Samples a few timestamps of `text`. If none jumps back, advances the segment past `text` and returns `true`.
    fn try_skip(&mut self, text: &[u8]) -> bool {
        let probe = |chunk: &[u8]| {
            let lines = &chunk[memchr::memchr(b'\n', chunk)? + 1..];
            timestamped_lines(lines).take(4).find(|(_, prefix, _)| is_server(prefix)).map(|(.., time)| time)
        };
        let mut times =
            text.chunks(PROBE_INTERVAL_BYTES).chain(text.rchunks(PROBE_INTERVAL_BYTES / 16).take(1)).filter_map(probe);
        let last = times.try_fold(self.last_time, |last, time| (!jumps_back(last, time)).then_some(Some(time)));
        last.map(|last| (self.last_time, self.last_uuid) = (last, None)).is_some()
    }

    /// Extends the segment to `time` and records any name, address, UUID or server start that `message` reports.
    fn record_identity(&mut self, message: &[u8], time: NaiveDateTime) {
        (self.first_time, self.last_time) = (self.first_time.or(Some(time)), Some(time));
        let update = |slot: &mut Option<ReportedValue>, value: &[u8]| {
            if slot.as_ref().is_none_or(|(known, _)| known != value) {
                *slot = Some((value.to_vec(), time));
            }
        };
        match IdentityHint::parse(message) {
            Some(IdentityHint::ServerStart) => {
                (self.first_start, self.last_uuid) = (self.first_start.or(Some(time)), None)
            }
            Some(IdentityHint::Name(name)) => {
                update(&mut self.name, name);
                self.first_name.get_or_insert_with(|| (name.to_vec(), time));
            }
            Some(IdentityHint::Address(address)) => update(&mut self.address, address),
            Some(IdentityHint::Uuid(uuid)) => {
                update(&mut self.last_uuid, uuid);
                if self.first_start.is_none() && self.first_uuid.is_none() {
                    update(&mut self.first_uuid, uuid);
                }
            }
            None => {}
        }
    }

    /// Records the server's own name in the view with which `record` starts, unless the segment already has a name. The
    /// last lines of a log often have no other.
    fn record_name_in_view(&mut self, record: &[u8], time: NaiveDateTime) {
        if self.name.is_none() {
            self.name = own_name_in_view(record).map(|name| (name, time));
            self.first_name.clone_from(&self.name);
        }
    }

    /// Returns whether this segment reports another identity at a time that the segment `above` also covers. Uses the
    /// most reliable attribute that both have: name, then address, then UUID.
    fn is_different_server(&self, above: &Self) -> bool {
        let differs = |current: &Option<ReportedValue>, other: &Option<ReportedValue>| {
            let ((current, since), (other, _)) = current.as_ref().zip(other.as_ref())?;
            Some(current != other && Some(*since) <= above.last_time)
        };
        // Address and UUID only count if the segments overlap in time: in an older file, the same server has another
        // UUID, and the same pod another address.
        let by_address_or_uuid =
            || differs(&self.address, &above.address).or(differs(&self.first_uuid, &above.last_uuid));
        let is_concurrent_start = || self.is_failed_start_during(above) || above.is_failed_start_during(self);
        differs(&self.first_name, &above.name).unwrap_or_else(|| {
            let is_overlapping = self.last_time > above.first_time;
            by_address_or_uuid().map_or_else(is_concurrent_start, |differs| differs && is_overlapping)
        })
    }

    /// Returns whether this segment has a server start but no name, at about the time that the log of the named node
    /// `member` covers.
    fn is_failed_start_during(&self, member: &Self) -> bool {
        let (Some(start), Some(end)) = (self.first_start, self.last_time) else { return false };
        let (Some(member_start), Some(member_end)) = (member.first_time, member.last_time) else { return false };
        let is_concurrent = member_start - end <= MAX_RESTART_DELAY && start - member_end <= MAX_RESTART_DELAY;
        self.name.is_none() && member.name.is_some() && is_concurrent
    }

    /// Replaces this segment with `next`, a later segment of the same server, keeping any name and address that `next`
    /// lacks.
    fn merge(&mut self, next: Self) {
        *self = Self {
            first_name: self.first_name.take().or(next.first_name),
            name: next.name.or(self.name.take()),
            address: next.address.or(self.address.take()),
            ..next
        };
    }

    /// Returns the first node name, or an empty string if none was logged.
    fn server_name(&self) -> String {
        self.first_name.as_ref().map(|(name, _)| String::from_utf8_lossy(name).into_owned()).unwrap_or_default()
    }
}

/// Returns the byte offset, parsed prefix and time of each line that has a timestamp.
fn timestamped_lines(text: &[u8]) -> impl Iterator<Item = (usize, LinePrefix<'_>, NaiveDateTime)> {
    let mut next = 0;
    memchr::memchr_iter(b'\n', text).filter_map(move |end| {
        let start = std::mem::replace(&mut next, end + 1);
        let prefix = parse_line_prefix(&text[start..end])?;
        let time = prefix.timestamp?.utc_or_local();
        Some((start, prefix, time))
    })
}

fn is_server(prefix: &LinePrefix<'_>) -> bool {
    matches!(prefix.producer, Producer::Server | Producer::Garbd)
}

/// Returns whether `time` is more than a second before `last`. Smaller steps are normal, because threads log slightly
/// out of order.
fn jumps_back(last: Option<NaiveDateTime>, time: NaiveDateTime) -> bool {
    last.is_some_and(|last| time < last && (last - time).num_seconds() > 1)
}
