//! Typed events: one [`Event`] variant for each kind of log message that the analysis uses.
//!
//! This module only defines types. The sibling parser modules decide which text becomes which event, and the cluster
//! model and the rules decide what an event implies. Rules refer to events by name through [`Event::kind`] and
//! [`Event::field`], so the kind and field names below are part of the rule file format.

use std::borrow::Cow;
use std::fmt;
use std::ops::Deref;

use arrayvec::ArrayString;
use compact_str::CompactString;

use super::errno::Errno;
use super::vocabulary::{
    ClockDirection, ClusterViewStatus, ComponentStatus, ExchangeStep, ExitReason, GcacheOutcome, JoinerStep,
    MemberState, PeerState, ProcessEnding, ProgramKind, ScriptStep, ServerStatus, ServerViewStatus, SstMethod,
    SyscallReporter, SystemOperation, TlsChannel, TlsReason, TlsSide, TlsStep, TransferKind, TransferOutcome,
    TransferRole, ViewStatus, VoteStep,
};

/// A Galera identifier as printed: a full UUID, or the shortened form that group communication (gcomm) prints.
///
/// It is stored inline because logs contain many identifiers, and allocating them would make the scanner threads
/// contend for the allocator.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct GaleraId(ArrayString<36>);

impl From<&str> for GaleraId {
    /// Converts text to an identifier, truncating it to the 36 bytes of a UUID.
    fn from(text: &str) -> Self {
        Self(ArrayString::from(&text[..text.floor_char_boundary(36)]).unwrap_or_default())
    }
}

impl Deref for GaleraId {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl PartialEq<str> for GaleraId {
    fn eq(&self, other: &str) -> bool {
        **self == *other
    }
}

impl fmt::Display for GaleraId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self)
    }
}

/// A position in a replication history, printed as `<state UUID>:<seqno>`.
///
/// `00000000-0000-0000-0000-000000000000:-1` is printed by a node that has no state at all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gtid {
    /// The state UUID, which identifies the replication history.
    pub uuid: GaleraId,
    /// Position in that history; -1 when it is not known.
    pub seqno: i64,
}

impl fmt::Display for Gtid {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}:{}", self.uuid, self.seqno)
    }
}

/// One member in a cluster view.
///
/// Group communication prints `b63c1f5a-9f1a,0` (short id, segment); the server prints
/// `0: 78650423-e7de-11f1-bf73-9ea06b588129, node1` (index, full UUID, name).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ViewMember {
    /// The member's index, which is valid only within this view.
    pub index: Option<u32>,
    /// Full UUID or short id, as printed.
    pub uuid: GaleraId,
    /// The member's `wsrep_node_name`, if printed.
    pub name: Option<CompactString>,
    /// The member's `gmcast.segment`, if printed.
    pub segment: Option<u32>,
}

/// The length to which a [`Event::ServerView`] cuts the names of its members (`WSREP_MEMBER_NAME_LEN` in `wsrep_api.h`; seen
/// on MariaDB 10.11.19).
pub const VIEW_NAME_BYTES: usize = 31;

/// Provider options as printed in a log line: `evs.keepalive_period = PT1S; pc.weight = 1;`.
///
/// The list is kept as one string and parsed on demand, because it has about sixty options and few are ever read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OptionList(pub CompactString);

impl OptionList {
    /// Returns all options as key-value pairs, in printed order.
    pub fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.split(';').filter_map(parse_option)
    }

    /// Returns the options whose key starts with `key_prefix`, without parsing the others.
    pub fn pairs_with_prefix<'a>(&'a self, key_prefix: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
        let list = self.0.as_str();
        let begins_pair = |offset: &usize| matches!(list[..*offset].trim_end().as_bytes(), [] | [.., b';']);
        memchr::memmem::find_iter(list.as_bytes(), key_prefix)
            .filter(begins_pair)
            .filter_map(|offset| parse_option(list[offset..].split(';').next()?))
    }
}

/// Splits `key = value` into its trimmed parts. Returns `None` if the key or the equals sign is missing.
fn parse_option(text: &str) -> Option<(&str, &str)> {
    text.split_once('=').map(|(key, value)| (key.trim(), value.trim())).filter(|(key, _)| !key.is_empty())
}

/// Converts an event field to the text that rules compare against.
trait EventFieldValue {
    /// Returns the value as text, or `None` if the log line did not print it.
    fn to_text(&self) -> Option<Cow<'_, str>>;
}

impl EventFieldValue for GaleraId {
    fn to_text(&self) -> Option<Cow<'_, str>> {
        Some(Cow::Borrowed(self))
    }
}

impl EventFieldValue for bool {
    fn to_text(&self) -> Option<Cow<'_, str>> {
        Some(Cow::Borrowed(if *self { "yes" } else { "no" }))
    }
}

impl<T: EventFieldValue> EventFieldValue for Option<T> {
    fn to_text(&self) -> Option<Cow<'_, str>> {
        self.as_ref().and_then(EventFieldValue::to_text)
    }
}

impl EventFieldValue for OptionList {
    fn to_text(&self) -> Option<Cow<'_, str>> {
        Some(Cow::Owned(self.pairs().count().to_string()))
    }
}

/// A list is rendered as its length, because rules test how many members a view has, not which ones.
impl<T> EventFieldValue for Vec<T> {
    fn to_text(&self) -> Option<Cow<'_, str>> {
        Some(format_count(self.len()))
    }
}

impl EventFieldValue for u32 {
    fn to_text(&self) -> Option<Cow<'_, str>> {
        Some(format_count(*self as usize))
    }
}

/// Formats a count without allocating for single digits. Member counts are small and are formatted for every view.
fn format_count(number: usize) -> Cow<'static, str> {
    "0123456789".get(number..=number).map_or_else(|| number.to_string().into(), Cow::Borrowed)
}

/// Implements `EventFieldValue` for types that are rendered through `Display`.
macro_rules! value_by_display {
    ($($ty:ty),*) => {$(
        impl EventFieldValue for $ty {
            fn to_text(&self) -> Option<Cow<'_, str>> {
                Some(Cow::Owned(self.to_string()))
            }
        }
    )*};
}
value_by_display!(u8, u64, i32, i64, f64, Gtid);

/// Implements `EventFieldValue` for types that have an `as_str` method.
macro_rules! value_by_word {
    ($($ty:ty),*) => {$(
        impl EventFieldValue for $ty {
            fn to_text(&self) -> Option<Cow<'_, str>> {
                Some(Cow::Borrowed(self.as_str()))
            }
        }
    )*};
}

value_by_word!(
    CompactString,
    SyscallReporter,
    SystemOperation,
    ClockDirection,
    ClusterViewStatus,
    ComponentStatus,
    ProcessEnding,
    Errno,
    ExchangeStep,
    ExitReason,
    GcacheOutcome,
    JoinerStep,
    MemberState,
    PeerState,
    ProgramKind,
    ScriptStep,
    ServerStatus,
    ServerViewStatus,
    SstMethod,
    TlsChannel,
    TlsReason,
    TlsSide,
    TlsStep,
    TransferKind,
    TransferOutcome,
    TransferRole,
    ViewStatus,
    VoteStep
);

/// Expands to the name of a field in rules: its explicit alias if it has one, otherwise its identifier.
macro_rules! field_name {
    ($field:ident) => {
        stringify!($field)
    };
    ($field:ident $name:literal) => {
        $name
    };
}

/// Declares the `Event` enum and its by-name accessors from a list of `"kind" => Variant { fields }` entries.
macro_rules! events {
    ($(
        $(#[$doc:meta])*
        $kind:literal => $variant:ident $({ $( $(#[$field_doc:meta])* $field:ident $(as $name:literal)? : $ty:ty ),* $(,)? })?
    ),* $(,)?) => {
        /// The parsed meaning of one log record. The example on each variant shows the message without its line prefix.
        ///
        /// Variants marked as derived are not printed by any server; they are inferred from several lines or logs.
        #[derive(Clone, Debug, PartialEq)]
        #[allow(missing_docs, reason = "fields that are named as in the log message need no documentation")]
        pub enum Event {
            $( $(#[$doc])* $variant $({ $( $(#[$field_doc])* $field: $ty ),* })? ),*
        }

        impl Event {
            /// Every event kind with the names of its fields, used to validate rule files.
            pub const KINDS: &'static [(&'static str, &'static [&'static str])] =
                &[ $( ($kind, &[ $( $( field_name!($field $($name)?) ),* )? ]) ),* ];

            /// Returns the name of this event in rules, such as `gcomm-view`.
            #[must_use]
            pub fn kind(&self) -> &'static str {
                match self {
                    $( Self::$variant { .. } => $kind ),*
                }
            }

            /// Returns the index of this event's kind in [`Self::KINDS`].
            #[must_use]
            pub fn number(&self) -> usize {
                enum Number { $( $variant ),* }
                match self {
                    $( Self::$variant { .. } => Number::$variant as usize ),*
                }
            }

            /// Returns the names by which rules refer to this event's fields.
            #[must_use]
            pub fn field_names(&self) -> &'static [&'static str] {
                match self {
                    $( Self::$variant { .. } => &[ $( $( field_name!($field $($name)?) ),* )? ] ),*
                }
            }

            /// Returns the value of the named field as text. A list is rendered as its length, and a boolean as `yes`
            /// or `no`.
            ///
            /// Returns `None` if this kind has no such field or the log line did not print it.
            #[must_use]
            pub fn field(&self, name: &str) -> Option<Cow<'_, str>> {
                self.field_at(self.field_names().iter().position(|own| *own == name)?)
            }

            /// Returns the value of the field at this index in [`Self::field_names`], rendered as by [`Self::field`].
            #[must_use]
            pub fn field_at(&self, place: usize) -> Option<Cow<'_, str>> {
                match self {
                    $( Self::$variant $({ $( $field ),* })? => {
                        let values: &[&dyn EventFieldValue] = &[ $( $( $field ),* )? ];
                        let value: &dyn EventFieldValue = *values.get(place)?;
                        value.to_text()
                    } ),*
                }
            }
        }
    };
}

events! {
    // Server process

    /// `Starting MariaDB 10.11.19-MariaDB source revision 9d… server_uid Qpv…= as process 377` (`sql/mysqld.cc`),
    /// `/usr/sbin/mysqld (mysqld 8.0.32-24.2) starting as process 1` (MySQL and MariaDB before 10.6).
    "server-start" => ServerStart { version: CompactString, pid: Option<u64> },
    /// `/usr/sbin/mariadbd: ready for connections.` and its line `Version: '10.11.19-MariaDB'  socket: '…'  port: 3306`
    /// (`sql/mysqld.cc`).
    "server-ready" => ServerReady { version: Option<CompactString>, port: Option<u32> },
    /// `/usr/sbin/mariadbd (initiated by: unknown): Normal shutdown` (`sql/mysqld.cc`),
    /// `Received SHUTDOWN from user <via user signal>. Shutting down mysqld (Version: 8.0.31-23.2).`,
    /// `Received shutdown signal. Will sleep for 10 secs before initiating shutdown. …` (Percona XtraDB Cluster).
    "shutdown-start" => ShutdownStart {
        /// Who initiated the shutdown, or `None` if the server does not say. The values `unknown`, `signal` and
        /// `<via user signal>` mean a signal, such as the one systemd sends.
        by: Option<CompactString>,
    },
    /// `Shutdown completed; log sequence number 45434; transaction id 15` (`storage/innobase/srv/srv0start.cc`), if both
    /// numbers are still those of a fresh installation.
    "unused-shutdown" => UnusedShutdown,
    /// `/usr/sbin/mariadbd: Shutdown complete` (`sql/mysqld.cc`).
    "shutdown-complete" => ShutdownComplete,
    /// `/usr/sbin/mariadbd got signal 6 ;` (`sql/signal_handler.cc`), `10:07:43 UTC - mysqld got signal 11 ;` (MySQL).
    "crash" => Crash {
        signal: u32,
        /// The name of the executable, without its directory.
        program: CompactString,
    },
    /// `Query (0x7f2a3c010c38): UPDATE t SET a = 1` in the crash report (`sql/signal_handler.cc`). There is no such
    /// event if no statement was running.
    "crash-query" => CrashQuery { query: CompactString },
    /// `Aborting` (`sql/mysqld.cc`, `unireg_abort`), `/usr/sbin/mariadbd: Terminated.` (`galerautils/src/gu_abort.c`).
    "aborting" => Aborting,
    /// `InnoDB: Assertion failure in file trx0sys.cc line 321` (`storage/innobase/ut/ut0dbg.cc`),
    /// ``mariadbd: sql/lock.cc:123: void f(): Assertion `x' failed.`` (C library).
    "assertion" => Assertion { file: CompactString, line: u32 },
    /// `InnoDB: The first data file './ibdata1' did not exist. A new tablespace will be created!`
    /// (`storage/innobase/fsp/fsp0sysspace.cc`).
    "new-tablespace" => NewTablespace,
    /// `InnoDB: Loading buffer pool(s) from /var/lib/mysql/ib_buffer_pool` (`storage/innobase/buf/buf0dump.cc`). The
    /// file is in the data directory, unless `innodb_data_home_dir` is set.
    "buffer-pool-file" => BufferPoolFile { directory: CompactString },
    /// `Can't create test file '/var/lib/mysql/db1.lower-test'` (`sql/mysqld.cc`). A server that cannot write to its data
    /// directory logs no other line with that path.
    "test-file-refused" => TestFileRefused { directory: CompactString },
    /// `mysqld_safe Number of processes running now: 0` (`scripts/mysqld_safe.sh`), as soon as the server has died.
    /// Also systemd's `Sent signal SIGKILL to main process 43 (mariadbd)`.
    "server-gone" => ServerGone,
    /// `[Entrypoint]: Starting temporary server` (`docker-entrypoint.sh`), `Starting mariadb in background` (Bitnami).
    "temporary-server" => TemporaryServer,
    /// `---- Starting the MySQL server used for post-processing ----` and `---- Stopped …` (the SST script of Percona
    /// XtraDB Cluster).
    "post-processing" => PostProcessing { starting: bool },
    /// `Start binlog_dump to slave_server(1), …` (`sql/sql_repl.cc`),
    /// `Slave SQL thread initialized, starting replication in log …` (`sql/slave.cc`).
    "async-replication" => AsyncReplication {
        /// `source` or `replica`.
        role: CompactString,
        /// `dump` on a source. On a replica, `started` or `stopped` for its SQL thread, and `connected` or `refused`
        /// (the source lacks the requested GTID) for its I/O thread.
        step: CompactString,
        /// The replica's GTID position, which may be empty. None if it does not replicate by GTID.
        position: Option<CompactString>,
        /// The replica's source as `host:port`, if the line contains it.
        source: Option<CompactString>,
    },
    /// `Aborted connection 14 to db: 'unconnected' user: 'unauthenticated' host: 'lb2' (This connection closed normally
    /// without authentication)` (`sql/sql_class.h`).
    "login-abandoned" => LoginAbandoned { host: CompactString },
    /// Derived: a server process ended. The kind of exit is inferred from the lines around the end of the process.
    "process-ended" => ProcessEnded {
        how: ProcessEnding,
        /// The journal continues with a new boot of the host.
        is_host_down as "host_down": bool,
        /// What can have killed the server, if its supervisor has logged the exit and so rules out a failure of the host.
        suspects: Option<CompactString>,
    },

    // Derived from several lines

    /// Derived: two members of one primary view share this `wsrep_node_name`.
    "duplicate-name" => DuplicateName { name: CompactString },
    /// Derived: another node's log advertises the same address for state transfers.
    "duplicate-address" => DuplicateAddress { address: CompactString, peer: CompactString },
    /// Derived (split brain): this node and a peer were in separate primary components of the same cluster at the same
    /// time.
    "two-primaries" => TwoPrimaries {
        peer: CompactString,
        /// For how long both are known to have been primary; none if the logs end before they show an overlap.
        seconds: Option<i64>,
    },
    /// Derived: this node started a primary component at an earlier position than a peer had reached, and some node
    /// still has write-sets from only one of the two histories.
    "history-forked" => HistoryForked {
        peer: CompactString,
        /// All such peers, separated by commas.
        peers: CompactString,
        /// The last seqno that both histories share, if this node had a position.
        seqno: Option<i64>,
        /// The highest seqno that the peers are known to have reached.
        reached: Option<i64>,
        /// The option that started the component, such as `pc.bootstrap`.
        how: CompactString,
    },
    /// Derived: this node was made primary with `pc.bootstrap`, and no evidence is from the members that it had lost.
    "forced-without-peers" => ForcedWithoutPeers {
        peer: CompactString,
        /// All such peers, separated by commas.
        peers: CompactString,
    },
    /// Derived: a server that has not joined was started with the cluster name `group`, and the last primary component
    /// had the name `expected`.
    "other-cluster-name" => OtherClusterName { group: CompactString, expected: CompactString },
    /// Derived: a server that has not joined advertises a loopback address, although a member runs on another host.
    "loopback-advertised" => LoopbackAdvertised { address: CompactString },
    /// Derived: the cluster address of a server that has not joined has no address of any node. Both lists are separated
    /// by commas.
    "no-member-listed" => NoMemberListed {
        /// The hosts in the cluster address.
        listed: CompactString,
        /// The addresses that the nodes advertise.
        addresses: CompactString,
    },
    /// Derived: the node `peer`, which has no log, has joined from `host` under the `name` of another member.
    "name-copied" => NameCopied { peer: CompactString, name: CompactString, host: CompactString },
    /// Derived: the server accepts plaintext, while the member `peer` accepts only TLS.
    "peer-requires-tls" => PeerRequiresTls { peer: CompactString },
    /// Derived: a node outside the running cluster has data with a state UUID that the cluster never had.
    "other-history" => OtherHistory { member: CompactString, own: Gtid, group: Gtid },
    /// Derived: this node became a member under the all-zero state UUID, and the nodes have not received an SST from one
    /// node since.
    "joined-without-position" => JoinedWithoutPosition,
    /// Derived: this server accepted clients without Galera, and its node has then joined the cluster with the same data.
    "standalone-data-kept" => StandaloneDataKept,
    /// Derived: an SST replaced data of this node that had diverged from that of the cluster.
    "data-overwritten" => DataOverwritten {
        /// The node on which the histories diverged: the one that was bootstrapped, or else this one.
        origin: CompactString,
        /// The name of this node.
        member: CompactString,
        donor: Option<CompactString>,
        /// The seqno that this node had reached.
        reached: Option<i64>,
        /// The last seqno that both histories share.
        shared: Option<i64>,
        /// The option that started the other history, such as `pc.recovery`.
        how: Option<CompactString>,
        /// Whether the logs prove that this node had write-sets after `shared`.
        proven: bool,
    },
    /// Derived: this node and a peer each bootstrapped a cluster with the same name and remained its only member.
    "founded-twice" => FoundedTwice { peer: CompactString, group: CompactString, history: GaleraId, peer_history: GaleraId },
    /// Derived: this node's component lost quorum.
    "quorum-lost" => QuorumLost {
        /// `minority`, `even-split`, `decisive-weight`, `successive-losses` or `disagreement`.
        kind: CompactString,
        /// The number of members in the last primary view.
        members: u32,
        /// The number of members in the component that were not in that view.
        newcomers: u32,
        /// Whether all members outside the component are known to have stopped working.
        are_others_down as "others_down": bool,
    },
    /// Derived: this node waits for a member of its saved view that is running, and its connections time out.
    "saved-member-unreachable" => SavedMemberUnreachable { peer: CompactString },
    /// Derived: all members of this node's saved view are connected, but `pc.recovery` does not complete.
    "saved-views-differ" => SavedViewsDiffer {
        /// A connected node that is not in that view, if the evidence shows one.
        peer: Option<CompactString>,
    },
    /// Derived: this donor cannot serve an IST from `seqno`, because its gcache did not survive an unclean stop.
    "gcache-lost" => GcacheLost { seqno: i64 },
    /// Derived: a joiner was refused a donor because `peer`, which it would be given, is desynced.
    "donor-desynced" => DonorDesynced {
        joiner: CompactString,
        peer: CompactString,
        /// For how long the joiner was refused.
        seconds: i64,
    },
    /// Derived: this arbitrator's log ends in a primary component of which it is the only member.
    "arbitrator-alone" => ArbitratorAlone {
        /// `stopped`, `failed`, or `serving` if the data nodes have formed another primary component.
        data_nodes: CompactString,
    },
    /// Derived: after an SST, an asynchronous replica started at an earlier GTID position than it had reached.
    "replica-rewound" => ReplicaRewound {
        /// The position that it had reached. None if the server ended without logging it.
        position: Option<CompactString>,
        source: Option<CompactString>,
    },
    /// Derived: a node whose asynchronous replica ran until its last exit became Synced after an SST, without it.
    "replica-absent" => ReplicaAbsent { position: Option<CompactString>, source: Option<CompactString> },
    /// Derived: a source accepted a GTID position that it had refused before.
    "refused-gtid-accepted" => RefusedGtidAccepted { position: CompactString, source: CompactString },
    /// Derived: the abandoned logins of a host are logged with its address instead of its name, as for a blocked host.
    "host-blocked" => HostBlocked { host: CompactString },
    /// Derived: this node's clock is off. Events that all nodes log simultaneously have a different timestamp in this
    /// log.
    "clock-offset" => ClockOffset {
        /// Seconds between this node's clock and that of most others.
        seconds: i64,
        direction: ClockDirection,
        /// How much the offsets measured at the individual events differ from each other, in seconds.
        spread: i64,
    },
    /// Derived: the timestamps of one server process jump backward.
    "clock-step" => ClockStep {
        /// The size of the jump.
        seconds: i64,
    },

    // Provider

    /// `wsrep_load(): loading provider library '/usr/lib/galera/libgalera_smm.so'` (`wsrep-API/v26/wsrep_loader.c`),
    /// `Loading provider /usr/lib/galera/libgalera_smm.so initial position: <gtid>` (`wsrep-lib/src/server_state.cpp`).
    "provider-load" => ProviderLoad { path: CompactString, position: Option<Gtid> },
    /// `wsrep_load(): Galera 4.23(rXXXX) by Codership Oy <info@codership.com> loaded successfully.`
    /// (`wsrep-API/v26/wsrep_loader.c`).
    "provider-loaded" => ProviderLoaded {
        /// With its revision, as printed: `4.23(rXXXX)`, `25.3.37(r3901)`.
        version: CompactString,
    },
    /// `Passing config to GCS: base_dir = /var/lib/mysql/; base_port = 4567; …` (`galera/src/galera_gcs.hpp`),
    /// `Failed to create a new provider '…' with options 'gcache.size=8M;…': …` (`wsrep-lib/src/provider.cpp`).
    "provider-options" => ProviderOptions {
        /// The options. The list is incomplete if the server truncated the message.
        options: OptionList,
    },
    /// `Read config:` and its rows (`garb/garb_main.cpp`), the first message of an arbitrator.
    "arbitrator-start" => ArbitratorStart {
        /// The provider options that garbd was given. All others have their default values.
        options: OptionList,
    },
    /// `restore pc from disk successfully` (`gcomm/src/pc.cpp`): `pc.recovery` has read the view in `gvwstate.dat`.
    "view-restored" => ViewRestored,
    /// `(b63c1f5a-9f1a, 'tcp://0.0.0.0:4567') listening at tcp://0.0.0.0:4567` (`gcomm/src/gmcast.cpp`).
    "listening" => Listening { uuid: GaleraId, address: CompactString },
    /// `####### My UUID: 78650423-e7de-11f1-bf73-9ea06b588129` (`galera/src/replicator_smm.cpp`).
    "own-uuid" => OwnUuid { uuid: GaleraId },
    /// `gcomm: connecting to group 'prod', peer '10.0.0.1:,10.0.0.2:'` (`gcs/src/gcs_gcomm.cpp`).
    "connecting" => Connecting {
        group: CompactString,
        /// The host list of `wsrep_cluster_address`, as configured.
        peers: CompactString,
    },
    /// `gcomm: bootstrapping new group 'prod'` (`gcs/src/gcs_gcomm.cpp`).
    "bootstrapping" => Bootstrapping { group: CompactString },
    /// `gcomm: connected` (`gcs/src/gcs_gcomm.cpp`).
    "connected" => Connected,
    /// `Failed to open channel 'prod' at 'gcomm://10.0.0.1,10.0.0.2': …` (`gcs/src/gcs.cpp`).
    "channel-failed" => ChannelFailed { group: CompactString, peers: CompactString },
    /// `Found saved state: <uuid>:-1, safe_to_bootstrap: 0` (`galera/src/saved_state.cpp`).
    "saved-state" => SavedState {
        uuid: GaleraId,
        seqno: i64,
        /// The `safe_to_bootstrap` flag, 0 or 1. The oldest providers do not print it.
        safe: Option<u8>,
    },
    /// `Recovered position: <uuid>:1234` (`sql/wsrep_mysqld.cc`), `Recovered position <uuid>:1234`
    /// (`scripts/mysqld_safe.sh`, `scripts/galera_recovery.sh`).
    "recovered-position" => RecoveredPosition { uuid: GaleraId, seqno: i64 },
    /// `Last commit version found:  1234` (`heartbeat/galera.in`): the seqno that Pacemaker's agent has read or recovered.
    "agent-position" => AgentPosition { seqno: i64 },
    /// `Last wsrep seqno to be recovered 357` (`sql/handler.cc`): the last transaction that a crash recovery found prepared.
    "prepared-seqno" => PreparedSeqno { seqno: i64 },
    /// `Recovering GCache ring buffer: found gapless sequence 1-14` (`gcache/src/gcache_rb_store.cpp`).
    "gcache-recovery" => GcacheRecovery {
        outcome: GcacheOutcome,
        first: Option<i64>,
        last: Option<i64>,
    },

    // Connections between nodes

    /// `(b63c1f5a-9f1a, 'tcp://0.0.0.0:4567') connection established to bf24f34d-bcef tcp://10.0.0.2:4567`
    /// (`gcomm/src/gmcast.cpp`).
    "connection-established" => ConnectionEstablished { peer: GaleraId, address: CompactString },
    /// `(8c84d2c7, 'tcp://0.0.0.0:4567') address 'tcp://10.0.0.1:4567' points to own listening address,
    /// blacklisting`, `(…) Found matching local endpoint for a connection, blacklisting address
    /// tcp://10.0.0.1:4567` (`gcomm/src/gmcast.cpp`, `gcomm/src/gmcast_proto.cpp`): the node found its own address in
    /// its list of peers.
    "own-address" => OwnAddress { address: CompactString },
    /// `Failed to establish connection: Connection refused` (`gcomm/src/asio_tcp.cpp`). TLS failures are printed as
    /// `Handshake failed: …` before 26.4.18, and as `handshake with remote endpoint … failed: …` before 26.4.7.
    "connect-failed" => ConnectFailed { reason: CompactString, errno: Option<Errno> },
    /// Any TLS failure, such as `read_handler(): tlsv1 alert unknown ca (…)` or
    /// `socat[7] E SSL_accept(): error:0A00010B:…`.
    "tls-failed" => TlsFailed {
        channel: TlsChannel,
        step: TlsStep,
        by: TlsSide,
        reason: TlsReason,
        /// OpenSSL's text for the reason, even if the line only prints a number or a symbol.
        words: Option<CompactString>,
        peer_address: Option<CompactString>,
        /// What could not be loaded: `certificate`, `private key` or `CA file`.
        file: Option<CompactString>,
        path: Option<CompactString>,
        /// The provider option that is set to `path`.
        option: Option<CompactString>,
    },
    /// `(…) connection to peer bf24f34d-bcef with addr tcp://10.0.0.2:4567 timed out, no messages seen in PT3S, …`
    /// (`gcomm/src/gmcast.cpp`).
    "peer-timeout" => PeerTimeout {
        /// `00000000-0000` when the peer never answered the first handshake.
        peer: GaleraId,
        address: CompactString,
        period: CompactString,
        /// The socket statistics have a round-trip time and no lost packet, so the peer's host has accepted the connection.
        is_connected: bool,
    },
    /// `(…) reconnecting to bf24f34d-bcef (tcp://10.0.0.2:4567), attempt 30` (`gcomm/src/gmcast.cpp`).
    "reconnecting" => Reconnecting { peer: GaleraId, address: CompactString, attempt: u32 },
    /// `(…) turning message relay requesting on, nonlive peers: tcp://10.0.0.2:4567` (`gcomm/src/gmcast.cpp`).
    "relay-on" => RelayOn {
        /// Space-separated addresses. An empty list is normal while a node joins.
        peers: CompactString,
    },
    /// `(…) turning message relay requesting off` (`gcomm/src/gmcast.cpp`).
    "relay-off" => RelayOff,
    /// `evs::proto(…) suspecting node: bf24f34d-bcef` (`gcomm/src/evs_proto.cpp`).
    "suspect" => Suspect { peer: GaleraId },
    /// `evs::proto(…) detected inactive node: bf24f34d-bcef`, `declaring suspected bf24f34d-bcef as inactive`
    /// (`gcomm/src/evs_proto.cpp`).
    "inactive" => Inactive { peer: GaleraId },
    /// `evicting member bf24f34d-bcef at tcp://10.0.0.2:4567 permanently from group` (`gcomm/src/evs_proto.cpp`),
    /// `peer bf24f34d-bcef from tcp://10.0.0.2:4567 has been evicted out, rejecting connection`
    /// (`gcomm/src/gmcast_proto.cpp`).
    "evicted" => Evicted { peer: GaleraId, address: Option<CompactString> },
    /// `forgetting bf24f34d-bcef (tcp://10.0.0.2:4567)` (`gcomm/src/gmcast.cpp`).
    "forgetting" => Forgetting { peer: GaleraId, address: CompactString },
    /// `remote endpoint tcp://10.0.0.2:4567 changed identity 7a984844-e7de-11f1-aaaa-8f3aad2f0277 ->
    /// 78937376-…` (`gcomm/src/gmcast.cpp`): the node at this address was restarted.
    "identity-changed" => IdentityChanged {
        address: CompactString,
        old: GaleraId,
        /// The new identity.
        peer: GaleraId,
    },
    /// `handshake failed, my group: 'prod', peer group: 'test'` (`gcomm/src/gmcast_proto.cpp`).
    "group-mismatch" => GroupMismatch { mine: CompactString, peer_group: CompactString },
    /// `last inactive check more than PT1.5S ago (PT10.1S), skipping check` (`gcomm/src/evs_proto.cpp`).
    "inactive-check" => InactiveCheck {
        /// How long the group communication thread of this node did not run.
        seconds: f64,
    },

    // Membership

    /// `view(view_id(PRIM,b63c1f5a-9f1a,4) memb {` and its rows, `view((empty))` (`gcomm/src/view.cpp`).
    "gcomm-view" => GcommView {
        status: ViewStatus,
        /// Short id of the view's representative.
        id: Option<GaleraId>,
        seq: Option<u64>,
        members: Vec<ViewMember>,
        joined: Vec<ViewMember>,
        /// Members that left gracefully.
        left: Vec<ViewMember>,
        /// Members that became unreachable.
        partitioned: Vec<ViewMember>,
    },
    /// `View:` between lines of equals signs, with `id:`, `status:` and `members(2):`
    /// (`wsrep-lib/src/server_state.cpp`).
    "server-view" => ServerView {
        gtid: Gtid,
        status: ServerViewStatus,
        /// Whether this is the last view of a node that is leaving.
        is_final as "final": bool,
        /// -1 when the node is not part of the view.
        own_index: i32,
        members: Vec<ViewMember>,
    },
    /// `New cluster view: global state: <gtid>, view# 18: Primary, number of nodes: 3, my index: 0, protocol version 2`
    /// (`sql/wsrep_mysqld.cc` of the servers for Galera 25.3).
    "cluster-view" => ClusterView {
        gtid: Gtid,
        /// The view number; -1 when the view is not primary.
        number: i64,
        status: ClusterViewStatus,
        members: u32,
        own_index: i32,
        protocol: Option<i32>,
    },
    /// `New COMPONENT: primary = yes, bootstrap = no, my_idx = 0, memb_num = 3` (`gcs/src/gcs_group.cpp`).
    "component" => Component { primary: bool, bootstrap: bool, index: i32, members: u32 },
    /// `New SELF-LEAVE.`, before 26.4 `Received self-leave message.` (`gcs/src/gcs_group.cpp`).
    "self-leave" => SelfLeave,
    /// `STATE EXCHANGE: got state msg: <uuid> from 0 (node1)` (`gcs/src/gcs_group.cpp`, `gcs/src/gcs_core.cpp`).
    "state-exchange" => StateExchange {
        step: ExchangeStep,
        /// The UUID of this state exchange, which is the same on all participating nodes.
        uuid: Option<GaleraId>,
        index: Option<i32>,
        name: Option<CompactString>,
    },
    /// `Quorum results:` and its rows (`gcs/src/gcs_group.cpp`).
    "quorum" => Quorum {
        component: ComponentStatus,
        /// -1 when not primary.
        conf_id: i64,
        /// The number of members that need no state transfer.
        joined: u32,
        total: u32,
        act_id: Option<i64>,
        /// The negotiated protocol versions in the order gcs/repl/appl, such as `5/11/4`.
        protocols: Option<CompactString>,
        group_uuid: GaleraId,
    },
    /// `evs::proto(…) install timer expired` (`gcomm/src/evs_proto.cpp`): the members did not agree on the next view.
    "install-timed-out" => InstallTimedOut,
    /// `b63c1f5a-9f1a changing node bf24f34d-bcef weight (reg) 1 -> 5` (`gcomm/src/pc_proto.cpp`).
    "weight-changed" => WeightChanged {
        peer: GaleraId,
        /// The new `pc.weight`.
        weight: u32,
        /// Whether the change was delivered during a view change, which is printed as `(trans)`.
        is_transitional as "transitional": bool,
    },
    /// `Weight changing trans install leads to non-prim` (`gcomm/src/pc_proto.cpp`).
    "weight-change-ends-primary" => WeightChangeEndsPrimary,
    /// `Received NON-PRIMARY.` (`gcs/src/gcs.cpp`).
    "non-primary" => NonPrimary,
    /// `Reversing history: 3494 -> 18, this member has applied 3476 more events than the primary
    /// component.` (`gcs/src/gcs_group.cpp`), `Local state seqno (3494) is greater than group seqno (18): states
    /// diverged. …` (`galera/src/replicator_smm.cpp` in 25.3): the node or the group continued without the other.
    "history-reversed" => HistoryReversed {
        /// This node's seqno. All three numbers are `None` for old providers, which print meaningless values.
        own_seqno: Option<i64>,
        group_seqno: Option<i64>,
        events: Option<i64>,
    },
    /// `… conflicting prims: my prim: view_id(PRIM,…) other prim: view_id(PRIM,…)` (`gcomm/src/pc_proto.cpp`): two
    /// primary components have connected to each other.
    "primaries-met" => PrimariesMet,
    /// `Ignoring possible split-brain (allowed by configuration) from view:` (`gcomm/src/pc_proto.cpp`): `pc.ignore_sb`
    /// keeps a component primary that has lost half of the votes.
    "split-brain-allowed" => SplitBrainAllowed,
    /// `Node bf24f34d-bcef state prim` (`gcomm/src/pc_proto.cpp`), `… state primary` (Percona).
    "node-state" => NodeState { peer: GaleraId, state: PeerState },
    /// `No nodes coming from primary view, primary view is not possible` (`gcomm/src/pc_proto.cpp`), before 26.4.23
    /// `no nodes coming from prim view, prim not possible`.
    "no-primary-peers" => NoPrimaryPeers,

    /// `failed to open gcomm backend connection: 110: failed to reach primary view: 110 (Connection timed
    /// out)` (`gcomm/src/pc.cpp`). Every startup that finds no primary component ends with this message, whatever the
    /// cause.
    "primary-not-reached" => PrimaryNotReached,

    // States

    /// `Shifting JOINED -> SYNCED (TO: 15)` (`gcs/src/gcs.cpp`).
    "shift" => Shift { from: MemberState, to: MemberState, seqno: i64 },
    /// `Restored state OPEN -> SYNCED (15)` (`gcs/src/gcs.cpp`).
    "restored" => Restored { from: MemberState, to: MemberState, seqno: i64 },
    /// `Server status change joined -> synced` (`sql/wsrep_server_service.cc`).
    "status-change" => StatusChange { from: ServerStatus, to: ServerStatus },
    /// `Server node1 connected to cluster at position <gtid> with ID <uuid>` (`wsrep-lib/src/server_state.cpp`).
    "server-connected" => ServerConnected { name: CompactString, position: Gtid, uuid: GaleraId },
    /// `Server node1 synced with group` (`wsrep-lib/src/server_state.cpp`). A server logs this only about itself.
    "server-synced" => ServerSynced { name: CompactString },
    /// `Synchronized with group, ready for connections` (`sql/wsrep_server_service.cc`).
    "synchronized" => Synchronized,
    /// `Member 0.0 (node1) synced with group.` (`gcs/src/gcs_group.cpp`).
    "member-synced" => MemberSynced { index: i32, name: CompactString },
    /// `Member 0.0 (node1) desyncs itself from group` (`gcs/src/gcs_group.cpp`).
    "desync" => Desync { index: i32, name: CompactString },
    /// `Member 0.0 (node1) resyncs itself to group.` (`gcs/src/gcs_group.cpp`).
    "resync" => Resync { index: i32, name: CompactString },

    // Transfers

    /// `State transfer required:` with rows `Group state: <gtid>` and `Local state: <gtid>`
    /// (`galera/src/replicator_smm.cpp`).
    "transfer-required" => TransferRequired { group: Gtid, local: Gtid },
    /// Derived: the node's data has a different state UUID than the group's, so a state transfer will replace it.
    "history-differs" => HistoryDiffers {
        /// Position of the node in its own history.
        own: Gtid,
        group: Gtid,
    },
    /// `Member 1.0 (node2) requested state transfer from '*any*'. Selected 0.0 (node1)(SYNCED) as donor.`
    /// (`gcs/src/gcs_group.cpp`).
    "transfer-requested" => TransferRequested {
        joiner_index: i32,
        joiner: CompactString,
        /// `*any*` or the value of `wsrep_sst_donor`.
        wanted: CompactString,
        donor_index: i32,
        donor: CompactString,
        donor_state: MemberState,
    },
    /// `Member 1.0 (node2) requested state transfer from 'node9', but it is impossible to select State Transfer donor: …`
    /// (`gcs/src/gcs_group.cpp`).
    "no-donor" => NoDonor { joiner_index: i32, joiner: CompactString, wanted: CompactString, reason: CompactString },
    /// `0.0 (node1): State transfer to 1.0 (node2) failed: Broken pipe`,
    /// `1.0 (node2): State transfer from 0.0 (node1) complete.` (`gcs/src/gcs_group.cpp`).
    "transfer-result" => TransferResult {
        /// -1 when that member has left the group.
        donor_index: i32,
        donor: CompactString,
        /// -1 when that member has left the group.
        joiner_index: i32,
        joiner: CompactString,
        outcome: TransferOutcome,
        /// The error text, which is the SST script's exit code interpreted as an errno.
        error: Option<CompactString>,
        /// The side that reports the result.
        by: TransferRole,
    },
    /// `WSREP_SST: [INFO] rsync IST started on joiner (20261124 08:03:10.944)` (`scripts/wsrep_sst_*.sh`). The script
    /// calls the transfer an IST when the donor only sends the position from which the joiner continues.
    "sst-stage" => SstStage {
        method: SstMethod,
        transfer: TransferKind,
        step: ScriptStep,
        role: TransferRole,
    },
    /// `mariadb-backup based on MariaDB server 11.8.9-MariaDB …` (`extra/mariabackup/xtrabackup.cc`).
    "backup-program" => BackupProgram { version: CompactString },
    /// `Encrypting with cert='/etc/mysql/cert.pem', key='/etc/mysql/key.pem',
    /// ca='/etc/mysql/ca.pem'` (`scripts/wsrep_sst_*.sh`).
    "sst-tls-files" => SstTlsFiles { cert: CompactString, key: Option<CompactString>, ca: Option<CompactString> },
    /// `Running: 'wsrep_sst_rsync --role 'joiner' --address '10.0.0.2' --datadir '/var/lib/mysql/' …'`
    /// (`sql/wsrep_sst.cc`).
    "sst-run" => SstRun {
        role: TransferRole,
        method: SstMethod,
        address: Option<CompactString>,
        datadir: Option<CompactString>,
        /// The whole command. Servers before 10.2 print the password of `wsrep_sst_auth` in it.
        command: CompactString,
    },
    /// `Process completed with error: wsrep_sst_rsync --role 'donor' …: 255 (Unknown error 255)` (`sql/wsrep_utils.cc`).
    "sst-script-failed" => SstScriptFailed {
        method: SstMethod,
        role: TransferRole,
        /// The script's exit code, or `None` if the server truncated the line.
        code: Option<i32>,
        /// The meaning of the exit code for an SST script.
        reason: Option<ExitReason>,
        /// The exit code interpreted as an errno, which rarely describes the actual failure.
        error: Option<CompactString>,
    },
    /// `SST received: <gtid>` (`galera/src/replicator_str.cpp`). The server's plain `SST received` does not produce
    /// this event, because it is also printed when the script has failed.
    "sst-received" => SstReceived { position: Gtid },
    /// `SST sent: <gtid>`, `SST sending failed: -32` (`wsrep-lib/src/server_state.cpp`).
    "sst-sent" => SstSent {
        outcome: TransferOutcome,
        code: Option<i32>,
    },
    /// `IST receiver addr using tcp://10.0.0.2:4568`, `Prepared IST receiver for 14-16, listening at: tcp://10.0.0.2:4568`
    /// (`galera/src/ist.cpp`).
    "ist-receiver" => IstReceiver { address: CompactString, first: Option<i64>, last: Option<i64> },
    /// `Receiving IST: 3 writesets, seqnos 14-16` (`galera/src/replicator_str.cpp`).
    "ist-receiving" => IstReceiving { count: u64, first: i64, last: i64 },
    /// `Receiving IST failed, node restart required: …` (joiner, `galera/src/replicator_str.cpp`),
    /// `async IST sender failed to serve tcp://10.0.0.2:4568: …` (donor, `galera/src/ist.cpp`).
    "ist-failed" => IstFailed { error: CompactString },
    /// `async IST sender starting to serve tcp://10.0.0.2:4568 sending 14-16, preload starts from 16`
    /// (`galera/src/ist.cpp`). After an SST it sends only what the certification index needs.
    "ist-sending" => IstSending { address: CompactString, first: i64, last: i64 },
    /// `IST received: <gtid>` (`galera/src/replicator_str.cpp`).
    "ist-received" => IstReceived { position: Gtid },
    /// `Will never receive state. Need to abort.` (`gcs/src/gcs_group.cpp`).
    "never-receives" => NeverReceives,
    /// `STR v0: assuming backup request, skipping cert. index preload.` (`galera/src/replicator_str.cpp`). The donor
    /// logs it if the requester is not a server, such as `garbd --sst`.
    "backup-request" => BackupRequest,
    /// `WSREP_SST: [INFO] Proceeding with SST`, `WSREP_SST: [INFO] Preparing the backup at /var/lib/mysql/.sst`
    /// (`scripts/wsrep_sst_mariabackup.sh`), both on the joiner.
    "sst-step" => SstStep {
        step: JoinerStep,
    },
    /// `Skipping ./shop/sessions.ibd.`, `Skipping db: ./crm` (`extra/mariabackup`), on a donor whose backup has a filter.
    "backup-skipped" => BackupSkipped {
        /// The table as `schema.table`, or the schema, spelled as in the file name.
        object: CompactString,
        message: CompactString,
    },
    /// `Error: Move file ./shop/a.ibd to /srv/shop/a.ibd failed: Destination file exists`, `Can not create directory
    /// /srv/shop: Permission denied` (`extra/mariabackup/backup_copy.cc`), on a joiner that moves its backup into place.
    "move-failed" => MoveFailed {
        /// The file that is in the way, if that is the reason.
        existing_file: Option<CompactString>,
        message: CompactString,
    },
    /// `IST first seqno 14 not found from cache, falling back to SST` (`galera/src/replicator_str.cpp`).
    "ist-first-missing" => IstFirstMissing { seqno: i64 },

    // Consistency

    /// `Member 0(node1) initiates vote on <gtid>,f9eaa09e9a5301c2:  Duplicate entry '7' for key 'PRIMARY', Error_code: 1062;`
    /// (`gcs/src/gcs_group.cpp`).
    "vote" => Vote {
        index: i32,
        name: CompactString,
        gtid: Gtid,
        /// The hash of the voter's error; `0000000000000000` means success.
        hash: CompactString,
        error: Option<CompactString>,
        /// The operating system error in the voter's error text, if any.
        errno: Option<Errno>,
        step: VoteStep,
    },
    /// Derived: two members voted on the same write-set with the same error code but different error texts.
    "vote-over-words" => VoteOverWords { seqno: i64, code: u32 },
    /// Derived: two members failed to apply the same write-set and voted differently.
    "vote-split" => VoteSplit { seqno: i64 },
    /// Derived from the lines of a vote: an error got the majority, so every member that applied the write-set must leave.
    "error-won-vote" => ErrorWonVote {
        seqno: i64,
        /// The text of the winning error.
        error: CompactString,
        /// The name of a member that voted for success.
        member: Option<CompactString>,
        /// The UUID of a member that left the primary component right after the vote.
        peer: Option<CompactString>,
    },
    /// Derived from the lines of a vote: this node applied the write-set, and lost the vote to the members that failed.
    "outvoted" => Outvoted {
        seqno: i64,
        /// The text of the winning error.
        error: CompactString,
    },
    /// `Votes over <gtid>:` with its rows and `Winner: 0000000000000000` (`gcs/src/gcs_group.cpp`).
    "vote-result" => VoteResult { gtid: Gtid, winner: CompactString },
    /// `Inconsistency detected: Inconsistent by consensus on <gtid>`, `Vote 0 (success) on <gtid> is inconsistent with
    /// group. Leaving cluster.`, `Node consistency compromized, leaving cluster...` (`galera/src/replicator_smm.cpp`).
    "inconsistent" => Inconsistent { gtid: Option<Gtid> },
    /// `Slave SQL: Could not execute Write_rows_v1 event on table shop.stock; Duplicate entry '7' for key 'PRIMARY',
    /// Error_code: 1062; handler error HA_ERR_FOUND_DUPP_KEY; the event's master log FIRST, end_log_pos 306`
    /// (`sql/log_event_server.cc`).
    "applier-error" => ApplierError {
        operation: CompactString,
        table: CompactString,
        error: Option<CompactString>,
        code: Option<u32>,
        handler: Option<CompactString>,
    },
    /// `Ignoring error 'Unknown table 'shop.a'' on query. Default database: 'shop'. Query: 'DROP TABLE a', Error_code: 1051`
    /// (`sql/wsrep_mysqld.cc`).
    "statement-skipped" => StatementSkipped {
        error: CompactString,
        /// The default database of the statement. May be empty.
        database: CompactString,
        /// The beginning of the statement.
        query: CompactString,
        /// `None` if the line was truncated.
        code: Option<u32>,
    },
    /// `InnoDB: Importing tablespace for table 'shop/stock' that was exported from host 'db1'`
    /// (`storage/innobase/row/row0import.cc`).
    "tablespace-imported" => TablespaceImported {
        /// The table that was exported, as `schema.table`. The table that receives it is not logged.
        table: CompactString,
    },

    // Operating system

    /// A failed system call, recognized by an errno in any message: `Can't create/write to file '/tmp/x' (Errcode: 28
    /// "No space left on device")`.
    "call-failed" => CallFailed {
        by: SyscallReporter,
        operation: SystemOperation,
        errno: Errno,
        /// glibc's English text for the errno, regardless of how the line prints it.
        reason: CompactString,
        path: Option<CompactString>,
        /// The address or host name of a socket, with its port if the line has one.
        address: Option<CompactString>,
    },
    /// A program exited with an error: `mariadb.service: Main process exited, code=exited, status=203/EXEC`, `rsync
    /// returned code 137`.
    "exited" => Exited {
        program: ProgramKind,
        name: CompactString,
        /// The exit code. For a signal, this is 128 plus the signal number.
        code: i32,
        reason: ExitReason,
        /// The English text of the code or signal.
        how: Option<CompactString>,
    },

    // Flow control

    /// `Flow-control interval: [16, 16]` (`gcs/src/gcs.cpp`). These are the queue limits, printed at every membership
    /// change; the message does not indicate a pause.
    "flow-interval" => FlowInterval { low: u32, high: u32 },
    /// `Provider paused at <gtid> (22)` (`galera/src/replicator_smm.cpp`).
    "provider-paused" => ProviderPaused { position: Gtid },
    /// `Provider resumed.` (`galera/src/replicator_smm.cpp`).
    "provider-resumed" => ProviderResumed,

    // Journal

    /// `Suppressed 22580 messages from mariadb.service` (systemd-journald): the rate limit dropped lines of the server.
    /// journald writes this notice only with the unit's next line, which may come much later or never.
    "lines-suppressed" => LinesSuppressed { lines: u64 },
    /// `-- Boot 96b535ed… --`, or `-- Reboot --` in older versions (`journalctl`). It has the time of the next entry.
    "host-boot" => HostBoot,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_render_as_length_and_booleans_as_yes_or_no() {
        let row = ViewMember { index: None, uuid: "b63c1f5a-9f1a".into(), name: None, segment: Some(0) };
        let view = Event::ServerView {
            gtid: Gtid { uuid: "ce7b9535-e7da-11f1-a359-aace47ddf325".into(), seqno: 15 },
            status: "primary".into(),
            is_final: true,
            own_index: -1,
            members: vec![row.clone(), row],
        };
        assert_eq!(view.kind(), "server-view");
        assert_eq!(view.field("members").as_deref(), Some("2"));
        assert_eq!(view.field("final").as_deref(), Some("yes"));
        assert_eq!(view.field("gtid").as_deref(), Some("ce7b9535-e7da-11f1-a359-aace47ddf325:15"));
        assert_eq!(view.field("is_final"), None);
    }

    #[test]
    fn kinds_are_unique() {
        let mut kinds: Vec<_> = Event::KINDS.iter().map(|(kind, _)| kind).collect();
        kinds.sort_unstable();
        kinds.dedup();
        assert_eq!(kinds.len(), Event::KINDS.len());
    }

    #[test]
    fn unknown_field_returns_none() {
        assert_eq!(Event::Connected.kind(), "connected");
        assert_eq!(Event::Connected.field("peer"), None);
    }
}
