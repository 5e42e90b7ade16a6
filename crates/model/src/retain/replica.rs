//! Follows the asynchronous replica of one server across restarts, and infers the faults that no single line shows.
//!
//! Unless `wsrep_gtid_mode` is on, Galera does not replicate `mysql.gtid_slave_pos`, so an SST replaces the replica's
//! position with the donor's. A mariabackup SST also removes `master.info`.

use compact_str::CompactString;
use galera_rca_log::parse::event::Event;

use crate::availability::SstDetector;
use crate::process::{EvidenceLine, LinePosition};

/// The state of a server's asynchronous replica, as far as its log has been read.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReplicaTracker {
    /// The latest GTID position that was logged, other than a rewound one.
    position: Option<CompactString>,
    /// The SQL thread has not run since it logged `position`. Otherwise `position` is only a lower bound.
    is_position_final: bool,
    source: Option<CompactString>,
    /// The SQL thread is running, or was running until the server exited.
    is_enabled: bool,
    /// An SST has replaced the data since the replica last started at a correct position.
    has_received_sst: bool,
    is_shutting_down: bool,
    sst_detector: SstDetector,
    refusal: Option<Refusal>,
    /// The latest line at which the SQL thread started at a correct position.
    pub resumed: Option<LinePosition>,
}

/// A source's refusal to serve a GTID position (error 1236).
#[derive(Clone, Debug)]
struct Refusal {
    gtid: CompactString,
    source: CompactString,
    line: EvidenceLine,
    /// A later connection to the same source at the same position, if that has not been refused.
    retry: Option<EvidenceLine>,
}

impl ReplicaTracker {
    /// Takes the next event with its line, and returns [`Event::ReplicaRewound`] or [`Event::ReplicaAbsent`] if the
    /// event shows that fault.
    #[inline]
    pub(crate) fn observe(&mut self, event: &Event, line: LinePosition, text: &[u8]) -> Option<Event> {
        if self.sst_detector.observe(event) {
            self.has_received_sst = self.position.is_some() || self.is_enabled;
        }
        match event {
            Event::ServerStart { .. } => self.is_shutting_down = false,
            Event::ShutdownStart { .. } => self.is_shutting_down = true,
            Event::Synchronized if self.has_received_sst && self.is_enabled => {
                self.is_enabled = false;
                return Some(Event::ReplicaAbsent { position: self.final_position(), source: self.source.clone() });
            }
            Event::AsyncReplication { step, position, source, .. } => {
                self.source = source.clone().or(self.source.take());
                return self.observe_step(step, position.as_ref(), EvidenceLine::new(line, text));
            }
            _ => {}
        }
        None
    }

    fn observe_step(&mut self, step: &str, position: Option<&CompactString>, line: EvidenceLine) -> Option<Event> {
        let is_rewound = position.is_some_and(|position| self.is_rewound(position));
        match step {
            "started" | "connected" if is_rewound => {
                self.is_enabled = false;
                return Some(Event::ReplicaRewound { position: self.final_position(), source: self.source.clone() });
            }
            "started" => {
                self.position = position.cloned();
                self.is_position_final = false;
                self.is_enabled = true;
                self.has_received_sst = false;
                self.resumed = Some(line.position);
            }
            "stopped" if !self.has_received_sst => {
                self.position = position.cloned();
                self.is_position_final = true;
                self.is_enabled &= self.is_shutting_down;
            }
            "connected" => {
                if let Some(refusal) = &mut self.refusal
                    && self.source.as_ref() == Some(&refusal.source)
                    && position.is_some_and(|position| position.split(',').any(|gtid| refusal.gtid == gtid))
                {
                    refusal.retry = Some(line);
                }
            }
            "refused" => {
                let refused = position.cloned().zip(self.source.clone());
                self.refusal = refused.map(|(gtid, source)| Refusal { gtid, source, line, retry: None });
            }
            _ => {}
        }
        None
    }

    /// Returns whether a start at `position` would apply transactions again because of an SST.
    fn is_rewound(&self, position: &str) -> bool {
        let Some(reached) = self.position.as_deref().filter(|_| self.has_received_sst) else { return false };
        is_behind(position, reached) || (position.is_empty() && !self.is_position_final)
    }

    fn final_position(&self) -> Option<CompactString> {
        self.position.clone().filter(|position| self.is_position_final && !position.is_empty())
    }

    /// Returns [`Event::RefusedGtidAccepted`] with the lines of the refusal and of the retry, if there was one. A refusal
    /// is logged after the connection, so only the end of the log shows that a retry was accepted.
    pub(crate) fn accepted_retry(&self) -> Option<(Event, [EvidenceLine; 2])> {
        let Refusal { gtid, source, line, retry } = self.refusal.clone()?;
        Some((Event::RefusedGtidAccepted { position: gtid, source }, [line, retry?]))
    }
}

/// Returns whether the GTID position `position` lacks a transaction of `reached`. Both are comma-separated lists of
/// `domain-server-sequence`.
fn is_behind(position: &str, reached: &str) -> bool {
    fn parse(gtid: &str) -> Option<(&str, u64)> {
        Some((gtid.split_once('-')?.0, gtid.rsplit_once('-')?.1.parse().ok()?))
    }
    reached.split(',').filter_map(parse).any(|(domain, sequence)| {
        !position.split(',').filter_map(parse).any(|(other, current)| other == domain && current >= sequence)
    })
}
