//! Enums for the event fields that hold one of a fixed set of keywords.
//!
//! Rules refer to each variant by its string. Enums that are parsed from log text preserve an unknown keyword in their
//! `Other` variant.

use compact_str::CompactString;

use crate::keyword_enum;

keyword_enum! {
    /// How a server process ended, as far as the logs show.
    pub enum ProcessEnding {
        /// The process appears to be still running when the log ends.
        Running,
        /// The server shut down cleanly.
        Shutdown,
        /// The server aborted on its own.
        Abort,
        /// The server caught a fatal signal and printed a crash report.
        Crash,
        /// The next startup appears in the log without any sign that this process ended.
        Killed,
        /// The log stops while the process is running, although the logs of its peers continue.
        Silent,
        /// The process only printed its recovered position (`--wsrep-recover`).
        Recovery,
        /// The next startup appears in the log, but the outcome of this process is unknown. Either only its startup line is
        /// present because the rest went to another file, or it has lines that are later than that next startup.
        Unknown,
    }
}

keyword_enum! {
    /// The component that reported a failed system call, inferred from the message format.
    pub enum SyscallReporter {
        /// The server, a storage engine or a backup program: `(Errcode: 28 "…")`, `Operating system error number 28`.
        Server,
        /// The Galera provider: `System error: 28 (…)`, `failed: 28 (…)`.
        Provider,
        /// A file utility such as `mkdir` or `chown`.
        Tool,
        /// The shell of a start script or an SST script: `/bin/sh: 1: /usr/bin/galera_recovery: Permission denied`.
        Script,
        /// The dynamic loader: `…: cannot open shared object file: …`.
        Loader,
        /// systemd, about a unit of the server: `mariadb.service: Failed at step EXEC spawning …`.
        Systemd,
        /// An error or warning in an unknown format that no rule or event parser matched.
        Unknown,
    }
}

keyword_enum! {
    /// What a failed system call was meant to do. Each name is a verb that fits `cannot … PATH`.
    pub enum SystemOperation {
        Read,
        /// Creating, changing, renaming or deleting a file.
        Write,
        /// Reading or writing; the message does not say which.
        Open,
        Execute,
        /// Loading a shared library.
        Load,
        Mount,
        /// Creating a socket, binding it or listening on it.
        Bind,
        Resolve,
        /// The message names no operation.
        Access,
    }
}

keyword_enum! {
    /// The kind of program that exited, which determines the meaning of its exit code.
    pub enum ProgramKind {
        /// A process of a systemd unit.
        Service,
        Container,
        /// An SST script.
        Script,
        Rsync,
        /// Any other program that an SST script ran.
        Tool,
        /// A program that a shell reports as killed by a signal. The event carries the name of the shell script.
        Job,
    }
}

keyword_enum! {
    /// The category of an exit code or signal, as assigned by the exit code table.
    pub enum ExitReason {
        Failed,
        Missing,
        NotPermitted,
        /// systemd could not execute the program.
        NotExecuted,
        /// systemd could not set up the unit's sandbox.
        Sandbox,
        UserUnknown,
        Busy,
        AlreadyRunning,
        Invalid,
        Unsupported,
        /// The received data could not be used, or the port is in use.
        Unusable,
        StreamBroken,
        /// The program that transfers the data for an SST script failed.
        MoverFailed,
        TimedOut,
        Interrupted,
        Terminated,
        Killed,
        Crashed,
        Other,
    }
}

keyword_enum! {
    /// The purpose of a TLS connection.
    pub enum TlsChannel {
        Group,
        Ist,
        Sst,
        /// A client program, or the server as the client of another service.
        Client,
        /// Not a connection: an SST script checks its own certificate with `openssl verify`.
        Check,
        /// The message matches the wording of no known program.
        Unknown,
    }
}

keyword_enum! {
    /// The operation during which TLS failed.
    pub enum TlsStep {
        /// Loading the local certificate, key or CA file.
        Load,
        /// The handshake, on the listening side.
        Accept,
        /// The handshake, on the connecting side.
        Connect,
        /// The handshake, where the line does not show which side this is.
        Handshake,
        /// Reading or writing after the local half of the handshake, so this side has accepted the peer's certificate.
        Read,
    }
}

keyword_enum! {
    /// The side that rejected a TLS connection. A rejected certificate belongs to the opposite side.
    pub enum TlsSide {
        /// The program that prints the line.
        #[strum(serialize = "self")]
        #[serde(rename = "self")]
        Own,
        /// The peer, which sent a TLS alert.
        Peer,
    }
}

keyword_enum! {
    /// The category of a TLS failure. The OpenSSL reason table maps each of OpenSSL's texts to one.
    pub enum TlsReason {
        Expired,
        NotYetValid,
        UnknownIssuer,
        SelfSigned,
        /// The chain is complete but ends in an untrusted root.
        OtherCa,
        BadSignature,
        WrongPurpose,
        Revoked,
        /// A key or digest in the peer's certificate chain is too weak.
        TooWeak,
        NameMismatch,
        ChainInvalid,
        /// The TLS alert that covers several verification errors, such as not yet valid and too weak.
        BadCertificate,
        /// A certificate was rejected, and the line does not say why.
        Unverified,
        NoCertificate,
        /// A key in the local certificate chain is too small.
        KeyTooSmall,
        /// A digest in the local certificate chain is too weak.
        DigestTooWeak,
        DhTooSmall,
        NoCipher,
        NoAlgorithm,
        /// The TLS alert for having no cipher or algorithm in common.
        NoAgreement,
        /// The two sides have no TLS version in common.
        Version,
        /// The peer sent data that is not TLS.
        Plaintext,
        Http,
        Closed,
        /// A TLS record was corrupted.
        Damaged,
        Denied,
        Internal,
        FileMissing,
        FileUnreadable,
        KeyMismatch,
        WrongPassword,
        Malformed,
        Other,
    }
}

keyword_enum! {
    @open
    /// The type of a gcomm view (`gcomm/src/view.cpp`).
    pub enum ViewStatus {
        #[strum(serialize = "PRIM")]
        #[serde(rename = "PRIM")]
        Primary,
        #[strum(serialize = "NON_PRIM")]
        #[serde(rename = "NON_PRIM")]
        NonPrimary,
        #[strum(serialize = "TRANS")]
        #[serde(rename = "TRANS")]
        Transitional,
        #[strum(serialize = "REG")]
        #[serde(rename = "REG")]
        Regular,
        /// The view of a node that is leaving.
        Empty,
        /// Any other value, exactly as it appears in the log.
        #[strum(default, transparent)]
        #[serde(untagged)]
        Other(#[schemars(with = "String")] CompactString),
    }
}

keyword_enum! {
    @open
    /// The status of a view as the server prints it (`wsrep-lib/src/view.cpp`).
    pub enum ServerViewStatus {
        Primary,
        NonPrimary,
        Disconnected,
        /// Any other value, exactly as it appears in the log.
        #[strum(default, transparent)]
        #[serde(untagged)]
        Other(#[schemars(with = "String")] CompactString),
    }
}

keyword_enum! {
    @open
    /// The status of a view as the servers for Galera 25.3 print it.
    pub enum ClusterViewStatus {
        #[strum(serialize = "Primary")]
        #[serde(rename = "Primary")]
        Primary,
        #[strum(serialize = "non-Primary")]
        #[serde(rename = "non-Primary")]
        NonPrimary,
        #[strum(serialize = "Disconnected")]
        #[serde(rename = "Disconnected")]
        Disconnected,
        /// Any other value, exactly as it appears in the log.
        #[strum(default, transparent)]
        #[serde(untagged)]
        Other(#[schemars(with = "String")] CompactString),
    }
}

keyword_enum! {
    @open
    /// The status of a component in the quorum results.
    pub enum ComponentStatus {
        #[strum(serialize = "PRIMARY")]
        #[serde(rename = "PRIMARY")]
        Primary,
        #[strum(serialize = "NON-PRIMARY")]
        #[serde(rename = "NON-PRIMARY")]
        NonPrimary,
        /// Any other value, exactly as it appears in the log.
        #[strum(default, transparent)]
        #[serde(untagged)]
        Other(#[schemars(with = "String")] CompactString),
    }
}

keyword_enum! {
    @open
    /// The status that a peer reports for the component that it comes from.
    pub enum PeerState {
        Prim,
        /// The same as `Prim`, as Percona spells it.
        Primary,
        /// Any other value, exactly as it appears in the log.
        #[strum(default, transparent)]
        #[serde(untagged)]
        Other(#[schemars(with = "String")] CompactString),
    }
}

keyword_enum! {
    @open
    /// A member's state in the group (`gcs/src/gcs.cpp`).
    pub enum MemberState {
        #[strum(serialize = "CLOSED")]
        #[serde(rename = "CLOSED")]
        Closed,
        #[strum(serialize = "OPEN")]
        #[serde(rename = "OPEN")]
        Open,
        #[strum(serialize = "PRIMARY")]
        #[serde(rename = "PRIMARY")]
        Primary,
        #[strum(serialize = "JOINER")]
        #[serde(rename = "JOINER")]
        Joiner,
        #[strum(serialize = "JOINED")]
        #[serde(rename = "JOINED")]
        Joined,
        #[strum(serialize = "SYNCED")]
        #[serde(rename = "SYNCED")]
        Synced,
        #[strum(serialize = "DONOR/DESYNCED")]
        #[serde(rename = "DONOR/DESYNCED")]
        DonorOrDesynced,
        #[strum(serialize = "DONOR")]
        #[serde(rename = "DONOR")]
        Donor,
        #[strum(serialize = "DESTROYED")]
        #[serde(rename = "DESTROYED")]
        Destroyed,
        /// Any other value, exactly as it appears in the log.
        #[strum(default, transparent)]
        #[serde(untagged)]
        Other(#[schemars(with = "String")] CompactString),
    }
}

keyword_enum! {
    @open
    /// The server's own state (`wsrep-lib/src/server_state.cpp`).
    pub enum ServerStatus {
        Disconnected,
        Initializing,
        Initialized,
        Connected,
        Joiner,
        Joined,
        Donor,
        Synced,
        Disconnecting,
        /// Any other value, exactly as it appears in the log.
        #[strum(default, transparent)]
        #[serde(untagged)]
        Other(#[schemars(with = "String")] CompactString),
    }
}

keyword_enum! {
    /// A step of a state exchange.
    pub enum ExchangeStep {
        Sent,
        Got,
        Waiting,
    }
}

keyword_enum! {
    /// How a member takes part in a vote.
    pub enum VoteStep {
        Initiates,
        Responds,
    }
}

keyword_enum! {
    /// The outcome of GCache recovery at startup.
    pub enum GcacheOutcome {
        Recovered,
        Empty,
        Failed,
        Skipped,
    }
}

keyword_enum! {
    /// Whether a node's clock is ahead of or behind the clocks of most other nodes.
    pub enum ClockDirection {
        #[strum(serialize = "ahead of")]
        #[serde(rename = "ahead of")]
        Ahead,
        Behind,
    }
}

keyword_enum! {
    @open
    /// A side of a state transfer.
    pub enum TransferRole {
        Donor,
        Joiner,
        /// Any other value, exactly as it appears in the log.
        #[strum(default, transparent)]
        #[serde(untagged)]
        Other(#[schemars(with = "String")] CompactString),
    }
}

keyword_enum! {
    /// The kind of state transfer: a full snapshot (SST) or only the missing write-sets (IST).
    pub enum TransferKind {
        #[strum(serialize = "SST")]
        #[serde(rename = "SST")]
        Sst,
        #[strum(serialize = "IST")]
        #[serde(rename = "IST")]
        Ist,
        /// Neither the donor's nor the joiner's log shows the kind.
        Unknown,
    }
}

keyword_enum! {
    /// How a state transfer ended. A single line reports only `Complete` or `Failed`; the other outcomes are derived from
    /// several lines.
    pub enum TransferOutcome {
        Complete,
        Failed,
        #[strum(serialize = "no donor")]
        #[serde(rename = "no donor")]
        NoDonor,
        /// The joiner left the group before the donor finished.
        #[strum(serialize = "joiner left")]
        #[serde(rename = "joiner left")]
        JoinerLeft,
        /// The logs do not show the end of the transfer.
        Unknown,
    }
}

keyword_enum! {
    @open
    /// The value of `wsrep_sst_method`. It names a script, and users can add their own.
    pub enum SstMethod {
        Rsync,
        #[strum(serialize = "rsync_wan")]
        #[serde(rename = "rsync_wan")]
        RsyncWan,
        Mariabackup,
        Backup,
        Mysqldump,
        Skip,
        /// Any other value, exactly as it appears in the log.
        #[strum(default, transparent)]
        #[serde(untagged)]
        Other(#[schemars(with = "String")] CompactString),
    }
}

keyword_enum! {
    /// Whether an SST script reports its start or its completion.
    pub enum ScriptStep {
        Started,
        Completed,
    }
}

keyword_enum! {
    /// The phase that the joiner's SST script has reached.
    pub enum JoinerStep {
        Receiving,
        Preparing,
    }
}

impl SstMethod {
    /// Returns whether this is one of Percona's scripts: `xtrabackup`, `xtrabackup-v2`, or a copy with a longer name.
    pub fn is_xtrabackup(&self) -> bool {
        self.as_str().starts_with("xtrabackup")
    }

    /// Returns whether this is `rsync`, `rsync_wan`, or a copy with a longer name.
    pub fn is_rsync(&self) -> bool {
        self.as_str().starts_with("rsync")
    }
}
