//! Infers that the server has blocked a proxy because its health checks do not log in (`max_connect_errors`).
//!
//! The server does not log the block. However, it rejects a blocked host before it looks up the host's name
//! (`ip_to_hostname` in `sql/hostname.cc`), so the warnings about that host change from its name to its address.

use chrono::{NaiveDateTime, TimeDelta};
use compact_str::CompactString;
use galera_rca_log::parse::event::Event;

use crate::hash::HashMap;
use crate::identity::id::looks_like_ip_address;

/// Maximum number of names, and of addresses, that are tracked. The one that was logged longest ago gives way.
const MAX_HOSTS: usize = 32;

/// Minimum number of abandoned logins that show a periodic check.
const MIN_CHECKS: i32 = 3;

/// The hosts that have abandoned logins since the server started.
#[derive(Clone, Debug, Default)]
pub(crate) struct BlockedHostDetector {
    /// The hosts that are logged by name.
    names: Vec<CheckingHost>,
    /// For each host that is logged by address, the value of `line_count` at its last login.
    addresses: HashMap<CompactString, u64>,
    /// Number of abandoned logins so far. It orders the lines within one second.
    line_count: u64,
}

/// A series of abandoned logins under one name.
#[derive(Clone, Debug)]
struct CheckingHost {
    host: CompactString,
    count: i32,
    first_at: NaiveDateTime,
    last_at: NaiveDateTime,
    /// The values of `line_count` at the last login and at the one before it.
    last_line: u64,
    previous_line: u64,
    /// The address that first appeared when the name's next check was due.
    successor: Option<CompactString>,
}

impl CheckingHost {
    /// Returns the time after which the next check is overdue. Timestamps have whole seconds.
    fn overdue_at(&self) -> NaiveDateTime {
        let interval = (self.last_at - self.first_at) / (self.count - 1).max(1);
        self.last_at + interval * 2 + TimeDelta::seconds(1)
    }
}

impl BlockedHostDetector {
    /// Takes the next event and its time, and returns [`Event::HostBlocked`] for an abandoned login from an address
    /// that has replaced a name.
    #[inline]
    pub(crate) fn observe(&mut self, event: &Event, at: Option<NaiveDateTime>) -> Option<Event> {
        match event {
            Event::LoginAbandoned { host } => self.record(host, at?).then(|| Event::HostBlocked { host: host.clone() }),
            Event::ServerStart { .. } => {
                self.names.clear();
                self.addresses.clear();
                None
            }
            _ => None,
        }
    }

    /// Records an abandoned login, and returns whether its host is blocked.
    fn record(&mut self, host: &CompactString, at: NaiveDateTime) -> bool {
        self.line_count += 1;
        if !looks_like_ip_address(host) {
            self.record_name(host, at);
            return false;
        }

        let previous_line = self.addresses.insert(host.clone(), self.line_count).unwrap_or(0);
        if self.addresses.len() > MAX_HOSTS {
            let oldest_line = self.addresses.values().min().copied();
            self.addresses.retain(|_, line| Some(*line) != oldest_line);
        }

        let mut is_blocked = false;
        for name in self.names.iter_mut().filter(|known| known.count >= MIN_CHECKS) {
            // An address that was logged in turns with the name belongs to another host.
            if name.successor.is_none() && previous_line < name.previous_line && at <= name.overdue_at() {
                name.successor = Some(host.clone());
            }
            is_blocked |= name.successor.as_ref() == Some(host) && at > name.overdue_at();
        }
        is_blocked
    }

    /// Records an abandoned login under a host name.
    fn record_name(&mut self, host: &CompactString, at: NaiveDateTime) {
        if let Some(known) = self.names.iter_mut().find(|known| known.host == *host) {
            (known.previous_line, known.last_line) = (known.last_line, self.line_count);
            (known.count, known.last_at, known.successor) = (known.count.saturating_add(1), at, None);
        } else {
            if self.names.len() == MAX_HOSTS {
                // A proxy that is blocked no longer appears under its name, so it must outlast the occasional clients.
                self.names.sort_by_key(|known| (known.count >= MIN_CHECKS, known.last_line));
                self.names.remove(0);
            }
            self.names.push(CheckingHost {
                host: host.clone(),
                count: 1,
                first_at: at,
                last_at: at,
                last_line: self.line_count,
                previous_line: 0,
                successor: None,
            });
        }
    }
}
