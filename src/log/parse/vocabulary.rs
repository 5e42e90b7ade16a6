//! The words of which a field of an event has one. Where the log gives the word, one that is not known here is kept.

use compact_str::CompactString;

use crate::words::words;

words! {
    /// How a server process ended, as far as the logs tell.
    pub enum Ending {
        /// The log ends with the process alive, as far as it tells.
        Running = "running",
        /// An orderly shutdown.
        Shutdown = "shutdown",
        /// The server gave up by itself.
        Abort = "abort",
        /// A signal was caught and printed.
        Crash = "crash",
        /// The next start stands in the log without any end of this process.
        Killed = "killed",
        /// The log ends in the middle of life while the logs of peers go on.
        Silent = "silent",
        /// The process only printed its recovered position (`--wsrep-recover`).
        Recovery = "recovery",
        /// The next start stands in the log, which does not tell what became of this process: it has nothing but its
        /// start line, since the rest went to another file, or lines that are later than that next start.
        Unknown = "unknown",
    }
}

words! {
    /// Whose call to the system has failed, as far as the form of the message tells.
    pub enum Caller {
        /// The server, an engine or a backup program: `(Errcode: 28 "…")`, `Operating system error number 28`.
        Server = "server",
        /// `System error: 28 (…)`, `failed: 28 (…)`.
        Provider = "provider",
        /// `mkdir`, `chown` and their kin.
        Tool = "tool",
        /// An error or a warning that nothing else knows.
        Unknown = "unknown",
    }
}

words! {
    /// What has ended; each kind has exit codes of its own.
    pub enum Program {
        /// A process of a unit of systemd.
        Service = "service",
        Container = "container",
        /// A transfer script.
        Script = "script",
        Rsync = "rsync",
        /// Another program that a transfer script has run.
        Tool = "tool",
        /// A program of whose signal the shell tells; the name is that of the shell's script.
        Job = "job",
    }
}

words! {
    /// Why a program has ended; `exit/codes.tsv` has the codes and signals of each.
    pub enum ExitReason {
        Failed = "failed",
        Missing = "missing",
        NotPermitted = "not-permitted",
        NotExecuted = "not-executed",
        Sandbox = "sandbox",
        UserUnknown = "user-unknown",
        Busy = "busy",
        AlreadyRunning = "already-running",
        Invalid = "invalid",
        Unsupported = "unsupported",
        Unusable = "unusable",
        StreamBroken = "stream-broken",
        MoverFailed = "mover-failed",
        TimedOut = "timed-out",
        Interrupted = "interrupted",
        Terminated = "terminated",
        Killed = "killed",
        Crashed = "crashed",
        Other = "other",
    }
}

words! {
    /// What a TLS connection was for.
    pub enum TlsChannel {
        Group = "group",
        Ist = "ist",
        Sst = "sst",
        /// A client program, or the server as the client of another service.
        Client = "client",
        /// None: `openssl verify`, by which a transfer script checks its own certificate.
        Check = "check",
        /// No known program words it so.
        Unknown = "unknown",
    }
}

words! {
    /// What was being done when TLS failed.
    pub enum TlsStep {
        /// Reading its own certificate, key or CA file.
        Load = "load",
        /// The handshake, as the side that listens.
        Accept = "accept",
        /// The handshake, as the side that calls.
        Connect = "connect",
        /// The handshake, on a side that the line does not tell.
        Handshake = "handshake",
        /// After its own half of the handshake: this side has accepted the certificate of the other.
        Read = "read",
    }
}

words! {
    /// Who refuses. A certificate that is refused is that of the other one.
    pub enum TlsSide {
        /// The program that prints the line.
        Own = "self",
        /// The other end, by an alert.
        Peer = "peer",
    }
}

words! {
    /// Why TLS failed; `tls/reasons.tsv` has OpenSSL's words for each.
    pub enum TlsReason {
        Expired = "expired",
        NotYetValid = "not-yet-valid",
        UnknownIssuer = "unknown-issuer",
        SelfSigned = "self-signed",
        /// The chain is whole and ends in a root that is not trusted.
        OtherCa = "other-ca",
        BadSignature = "bad-signature",
        WrongPurpose = "wrong-purpose",
        Revoked = "revoked",
        /// A key or digest in the chain that was received.
        TooWeak = "too-weak",
        NameMismatch = "name-mismatch",
        ChainInvalid = "chain-invalid",
        /// The alert for several verdicts, such as not yet valid and too weak.
        BadCertificate = "bad-certificate",
        /// A certificate was refused, and the line does not say why.
        Unverified = "unverified",
        NoCertificate = "no-certificate",
        /// In its own chain.
        KeyTooSmall = "key-too-small",
        /// In its own chain.
        DigestTooWeak = "digest-too-weak",
        DhTooSmall = "dh-too-small",
        NoCipher = "no-cipher",
        NoAlgorithm = "no-algorithm",
        /// The alert for no common cipher or algorithm.
        NoAgreement = "no-agreement",
        Version = "version",
        Plaintext = "plaintext",
        Http = "http",
        Closed = "closed",
        Damaged = "damaged",
        Denied = "denied",
        Internal = "internal",
        FileMissing = "file-missing",
        FileUnreadable = "file-unreadable",
        KeyMismatch = "key-mismatch",
        WrongPassword = "wrong-password",
        Malformed = "malformed",
        Other = "other",
    }
}

words! {
    /// The kind of a view of group communication (`gcomm/src/view.cpp`).
    pub enum ViewStatus {
        Primary = "PRIM",
        NonPrimary = "NON_PRIM",
        Transitional = "TRANS",
        Regular = "REG",
        /// The view of a node that leaves.
        Empty = "empty",
        _ => Other(CompactString),
    }
}

words! {
    /// The status of a view as the server prints it (`wsrep-lib/src/view.cpp`).
    pub enum ServerViewStatus {
        Primary = "primary",
        NonPrimary = "non-primary",
        Disconnected = "disconnected",
        _ => Other(CompactString),
    }
}

words! {
    /// The status of a view as the servers for Galera 25.3 print it.
    pub enum ClusterViewStatus {
        Primary = "Primary",
        NonPrimary = "non-Primary",
        Disconnected = "Disconnected",
        _ => Other(CompactString),
    }
}

words! {
    /// What a quorum makes of a component.
    pub enum ComponentStatus {
        Primary = "PRIMARY",
        NonPrimary = "NON-PRIMARY",
        _ => Other(CompactString),
    }
}

words! {
    /// What a peer says of the component that it comes from.
    pub enum PeerState {
        Prim = "prim",
        /// The same, as Percona spells it.
        Primary = "primary",
        _ => Other(CompactString),
    }
}

words! {
    /// A member's state in the group (`gcs/src/gcs.cpp`).
    pub enum MemberState {
        Closed = "CLOSED",
        Open = "OPEN",
        Primary = "PRIMARY",
        Joiner = "JOINER",
        Joined = "JOINED",
        Synced = "SYNCED",
        DonorOrDesynced = "DONOR/DESYNCED",
        Donor = "DONOR",
        Destroyed = "DESTROYED",
        _ => Other(CompactString),
    }
}

words! {
    /// The server's own state (`wsrep-lib/src/server_state.cpp`).
    pub enum ServerStatus {
        Disconnected = "disconnected",
        Initializing = "initializing",
        Initialized = "initialized",
        Connected = "connected",
        Joiner = "joiner",
        Joined = "joined",
        Donor = "donor",
        Synced = "synced",
        Disconnecting = "disconnecting",
        _ => Other(CompactString),
    }
}

words! {
    /// A step of a state exchange.
    pub enum ExchangeStep {
        Sent = "sent",
        Got = "got",
        Waiting = "waiting",
    }
}

words! {
    /// How a member takes part in a vote.
    pub enum VoteStep {
        Initiates = "initiates",
        Responds = "responds",
    }
}

words! {
    /// How the scan of the write-set cache ended.
    pub enum GcacheOutcome {
        Recovered = "recovered",
        Empty = "empty",
        Failed = "failed",
        Skipped = "skipped",
    }
}

words! {
    /// Where a node's clock stands against that of most others.
    pub enum ClockDirection {
        Ahead = "ahead of",
        Behind = "behind",
    }
}

words! {
    /// A side of a state transfer.
    pub enum TransferRole {
        Donor = "donor",
        Joiner = "joiner",
        _ => Other(CompactString),
    }
}

words! {
    /// All data, or only the write-sets that are missing.
    pub enum TransferKind {
        Sst = "SST",
        Ist = "IST",
        /// Neither side's log tells.
        Unknown = "unknown",
    }
}

words! {
    /// How a transfer ended. One line says only the first two; the others follow from several.
    pub enum TransferOutcome {
        Complete = "complete",
        Failed = "failed",
        NoDonor = "no donor",
        /// The donor was done after that.
        JoinerLeft = "joiner left",
        /// The logs tell no end.
        Unknown = "unknown",
    }
}

words! {
    /// `wsrep_sst_method`: the name of a script, which anybody may write.
    pub enum SstMethod {
        Rsync = "rsync",
        RsyncWan = "rsync_wan",
        Mariabackup = "mariabackup",
        Backup = "backup",
        Mysqldump = "mysqldump",
        Skip = "skip",
        _ => Other(CompactString),
    }
}

words! {
    /// The beginning or the end of a transfer script.
    pub enum ScriptStep {
        Started = "started",
        Completed = "completed",
    }
}

words! {
    /// What the joiner's script is at.
    pub enum JoinerStep {
        Receiving = "receiving",
        Preparing = "preparing",
    }
}

impl SstMethod {
    /// One of Percona's scripts: `xtrabackup`, `xtrabackup-v2`, or a copy under a longer name.
    pub fn is_xtrabackup(&self) -> bool {
        self.as_str().starts_with("xtrabackup")
    }

    /// `rsync`, `rsync_wan`, or a copy under a longer name.
    pub fn is_rsync(&self) -> bool {
        self.as_str().starts_with("rsync")
    }
}
