//! Combines the status inputs of one running node into a [`NodeSample`]: two snapshots of its counters, and each
//! connection with its transaction and locks.

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;
use galera_rca_log::keyword_enum;
use galera_rca_model::identity::id::host_of;
use galera_rca_node::activity::Activity;
use galera_rca_node::activity::session::{HeldLock, LockWait, ProcessListEntry, Transaction};
use galera_rca_node::status::StatusSnapshot;
use galera_rca_node::status::own_address;

use crate::check::node_files::NodeFiles;
use crate::check::status::attribution::StatusByNode;
use crate::check::status::interval::{comparison_pair, seconds_between};

keyword_enum! {
    /// What a connection is waiting for.
    pub enum WaitKind {
        Row,
        Table,
        Backup,
        /// Its turn in the cluster's commit order.
        Commit,
        Nothing,
    }
}

/// The observed state of one running node.
#[derive(Debug, Default)]
pub struct NodeSample {
    pub name: String,
    /// Snapshots of variables, followed by the latest status snapshot. The last one that has a variable provides its
    /// value.
    snapshots: Vec<StatusSnapshot>,
    /// The earlier status snapshot against which counter increases are measured.
    pub baseline: Option<StatusSnapshot>,
    /// Seconds between `baseline` and the latest status snapshot.
    pub interval_secs: Option<f64>,
    /// Process lists, transactions, locks and host metrics.
    pub activity: Activity,
    /// The connections in the latest process list, by ascending ID.
    pub connections: Vec<SampledConnection>,
    /// The connections in the process list before that, without transactions and locks.
    pub earlier_connections: Vec<SampledConnection>,
    /// The longest wait for a table or backup lock; failing that for a row lock; failing that for a commit.
    pub longest_wait_secs: Option<f64>,
    /// Age of the oldest transaction of an applier thread.
    pub longest_apply_secs: Option<f64>,
    /// Number of waiting connections per user.
    pub waiting_by_user: BTreeMap<String, usize>,
    /// Whether the node's log ends while its SST script runs. A joiner accepts no connections, so it has no sample.
    pub has_logged_sst: bool,
    /// The lowercase words of all statements that wait for a table lock, used to guess the tables that they need.
    blocked_statement_words: BTreeSet<String>,
}

/// A connection from the process list, with its transaction and locks.
#[derive(Debug, Default)]
pub struct SampledConnection {
    pub process: ProcessListEntry,
    pub transaction: Option<Transaction>,
    pub locks: Vec<HeldLock>,
    /// The lock waits of other transactions that this connection causes.
    pub blocks: Vec<LockWait>,
}

impl NodeSample {
    /// Returns the sampled state of each running node, from the status inputs of `files` alone.
    pub fn from_files(files: &NodeFiles) -> Vec<Self> {
        Self::take_all(&mut files.status_by_node(&[], &[]), files.options.interval)
    }

    /// Builds a sample for each node, moving the activities out of `by_node`, which keeps only their host metrics.
    /// `interval` gives the seconds between snapshots that do not show it themselves.
    pub(crate) fn take_all(by_node: &mut StatusByNode, interval: Option<f64>) -> Vec<Self> {
        let node = |(name, left): (&String, &mut Activity)| {
            let activity = std::mem::take(left);
            left.host_metrics.clone_from(&activity.host_metrics);
            let snapshots: Vec<&StatusSnapshot> =
                by_node.snapshots.iter().filter(|snapshot| snapshot.node == *name).collect();
            (!snapshots.is_empty() || activity.has_server_data())
                .then(|| Self::new(name.clone(), &snapshots, activity, interval))
        };
        by_node.activities.iter_mut().filter_map(node).collect()
    }

    fn new(name: String, all_snapshots: &[&StatusSnapshot], mut activity: Activity, interval: Option<f64>) -> Self {
        let (first, last) = comparison_pair(all_snapshots);
        let seconds = first.zip(last).and_then(|(first, last)| seconds_between(first, last).or(interval));
        let settings = all_snapshots.iter().copied().filter(|snapshot| snapshot.has_settings());
        let snapshots = settings.chain(last).cloned().collect();

        // Each query for the process list uses a new, higher connection ID, so the highest ID orders the lists
        // regardless of file names.
        if activity.processes.windows(2).all(|pair| input_of(&pair[0]) != input_of(&pair[1])) {
            activity.processes.sort_by_key(|list| list.iter().map(|process| process.id).max());
        }
        activity.monitors.sort_by_key(|monitor| monitor.time);

        let earlier =
            activity.processes.iter().nth_back(1).into_iter().flatten().map(SampledConnection::from_process).collect();
        let (sessions, first) = (build_connections(&activity), first.cloned());
        let mut sample = Self {
            name,
            snapshots,
            baseline: first,
            interval_secs: seconds,
            activity,
            connections: sessions,
            earlier_connections: earlier,
            ..Self::default()
        };
        sample.compute_wait_summary();
        sample
    }

    fn compute_wait_summary(&mut self) {
        use WaitKind::{Backup, Commit, Nothing, Row, Table};
        self.longest_wait_secs =
            [&[Table, Backup][..], &[Row], &[Commit]].into_iter().find_map(|kinds| self.longest_wait_for(kinds));
        let appliers = self.connections.iter().filter(|connection| connection.process.is_applier());
        self.longest_apply_secs = appliers.filter_map(SampledConnection::transaction_age_secs).max_by(f64::total_cmp);
        for connection in self.connections.iter().filter(|connection| connection.waits_for() != Nothing) {
            *self.waiting_by_user.entry(connection.process.user.clone()).or_default() += 1;
            if connection.waits_for() == Table {
                let words = connection.statement().split(|c: char| !c.is_alphanumeric() && !"_$-".contains(c));
                self.blocked_statement_words.extend(words.map(str::to_lowercase));
            }
        }
    }

    /// Returns for how many seconds the appliers have been idle although write-sets are queued. Returns `None` if a client has
    /// waited about as long, which dates the lock more exactly.
    pub(crate) fn pause_secs(&self) -> Option<f64> {
        let appliers = self.connections.iter().filter(|connection| connection.process.is_applier());
        let idle = appliers.map(|applier| applier.process.time).min_by(f64::total_cmp)?;
        let is_queued = self.number("wsrep_local_recv_queue") > Some(0.0);
        (is_queued && idle > self.longest_wait_secs.unwrap_or_default() + 2.0).then_some(idle)
    }

    /// Returns the longest time, in seconds, that a connection has waited for one of `kinds`.
    pub fn longest_wait_for(&self, kinds: &[WaitKind]) -> Option<f64> {
        let waiting = self.connections.iter().filter(|connection| kinds.contains(&connection.waits_for()));
        waiting.map(|connection| connection.process.time).max_by(f64::total_cmp)
    }

    /// Returns the transactions that block others but belong to no client of this node.
    ///
    /// The fragments of a streaming transaction (`wsrep_trx_fragment_size`) hold their row locks on every node until the
    /// commit. `INNODB_TRX` shows them under a thread ID that the process list lacks (seen on MariaDB 10.11.19).
    pub(crate) fn remote_blockers(&self) -> impl Iterator<Item = &Transaction> {
        // A connection that was opened after the process list was read has a higher ID than all in the list.
        let last_id = self.connections.last().map_or(0, |connection| connection.process.id);
        let waits = self.activity.waits.last().map_or(&[][..], Vec::as_slice);
        self.activity.transactions.last().into_iter().flatten().filter(move |transaction| {
            // A recovered XA transaction has the ID 0.
            (1..last_id).contains(&transaction.connection)
                && self.connections.binary_search_by_key(&transaction.connection, |known| known.process.id).is_err()
                && !transaction.is_waiting
                && waits.iter().any(|wait| wait.blocking == transaction.id)
        })
    }

    /// Returns whether a statement that waits for a table lock mentions the table of `lock`.
    pub(crate) fn is_lock_awaited(&self, lock: &HeldLock) -> bool {
        lock.table
            .split_once('.')
            .is_some_and(|(_, table)| self.blocked_statement_words.contains(&table.to_lowercase()))
    }

    /// Returns the latest snapshot that contains the variable `name`.
    pub(crate) fn snapshot_with(&self, name: &str) -> Option<&StatusSnapshot> {
        self.snapshots.iter().rfind(|snapshot| snapshot.get(name).is_some())
    }

    /// Returns the latest value of a variable.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.snapshot_with(name)?.text(name)
    }

    /// Returns the latest value of a variable as a number.
    pub fn number(&self, name: &str) -> Option<f64> {
        self.snapshot_with(name)?.number(name)
    }

    /// Returns the increase of a counter since the baseline, or `None` if it is missing or was reset.
    pub fn counter_increase(&self, name: &str) -> Option<f64> {
        Some(self.number(name)? - self.baseline.as_ref()?.number(name)?).filter(|growth| *growth >= 0.0)
    }

    /// Returns the increase of a counter per second, or `None` if the increase or the interval is unknown.
    pub fn rate(&self, name: &str) -> Option<f64> {
        Some(self.counter_increase(name)? / self.interval_secs.filter(|seconds| *seconds > 0.0)?)
    }

    /// Returns whether the sample includes the counters of `SHOW GLOBAL STATUS`.
    pub fn has_counters(&self) -> bool {
        self.snapshots.last().is_some_and(StatusSnapshot::has_counters)
    }

    /// Returns the latest timestamp in the node's inputs, if any.
    pub fn sampled_at(&self) -> Option<NaiveDateTime> {
        self.activity.times.iter().max().copied()
    }

    /// Returns whether `address` refers to the node's host. Ports are ignored.
    pub(crate) fn has_address(&self, address: &str) -> bool {
        let incoming = self.snapshots.last().and_then(own_address);
        let addresses = [self.text("wsrep_node_address"), incoming.as_deref(), Some(&self.name)];
        addresses.into_iter().flatten().any(|candidate| host_of(candidate) == host_of(address))
    }

    /// Returns the addresses of all cluster members, from `wsrep_incoming_addresses`.
    pub fn members(&self) -> impl Iterator<Item = &str> {
        self.snapshot_with("wsrep_incoming_addresses").into_iter().flat_map(StatusSnapshot::incoming_addresses)
    }

    /// Returns the other nodes of the same cluster. A node with an unknown state UUID is assumed to belong to it.
    pub fn peers<'a>(&'a self, all_nodes: &'a [Self]) -> impl Iterator<Item = &'a Self> {
        let history = |node: &'a Self| node.text("wsrep_cluster_state_uuid");
        let has_same_history = move |other| history(self).zip(history(other)).is_none_or(|(own, other)| own == other);
        all_nodes.iter().filter(move |other| other.name != self.name && has_same_history(other))
    }
}

fn input_of(list: &[ProcessListEntry]) -> Option<&str> {
    list.first().map(|process| &*process.position.input)
}

impl SampledConnection {
    fn from_process(process: &ProcessListEntry) -> Self {
        Self { process: process.clone(), ..Self::default() }
    }

    /// Returns the age of the open transaction, if there is one. An unknown age is replaced by the process list time.
    pub fn transaction_age_secs(&self) -> Option<f64> {
        self.transaction.as_ref().map(|transaction| transaction.age.unwrap_or(self.process.time))
    }

    /// Returns the age of the transaction or of the current statement or sleep, whichever is older.
    pub(crate) fn age_secs(&self) -> f64 {
        self.process.time.max(self.transaction_age_secs().unwrap_or_default())
    }

    /// Returns the running statement. The transaction's copy is preferred if it is more complete, since a process list
    /// may truncate the text or show none between two rows.
    pub fn statement(&self) -> &str {
        let listed = &self.process.statement;
        let fuller = self.transaction.as_ref().map(|transaction| &transaction.statement);
        fuller.filter(|text| text.starts_with(listed) && !self.process.is_idle()).unwrap_or(listed)
    }

    /// Classifies what the connection waits for, based on its process list state and its transaction.
    pub(crate) fn waits_for(&self) -> WaitKind {
        let state = self.process.state.to_ascii_lowercase();
        let state_contains = |words: &[&str]| words.iter().any(|word| state.contains(word));
        match () {
            () if self.process.is_idle() => WaitKind::Nothing,
            () if state_contains(&["backup lock", "global read lock", "commit lock"]) => WaitKind::Backup,
            () if state_contains(&["metadata lock", "table level lock", "table flush"]) => WaitKind::Table,
            // An applier shows this state while it waits for a lock whose holder it may not abort.
            () if state_contains(&["to execute in isolation"]) && self.process.is_applier() => WaitKind::Table,
            () if state_contains(&[
                "certif",
                "flow control",
                "isolation",
                "toi ddl",
                "prior transaction",
                "replicating",
            ]) =>
            {
                WaitKind::Commit
            }
            () if state == "commit" || self.process.statement.eq_ignore_ascii_case("commit") => WaitKind::Commit,
            () if self.transaction.as_ref().is_some_and(|transaction| transaction.is_waiting) => WaitKind::Row,
            () => WaitKind::Nothing,
        }
    }
}

/// Joins the latest process list with the transactions, locks and lock waits. Without a process list, the InnoDB
/// monitor output supplies the connections that have a transaction.
fn build_connections(activity: &Activity) -> Vec<SampledConnection> {
    let monitored = || activity.monitors.last().into_iter().flat_map(|monitor| &monitor.transactions);
    let processes: Vec<&ProcessListEntry> = match activity.processes.last() {
        Some(list) => list.iter().collect(),
        None => monitored().map(|(_, process)| process).collect(),
    };
    let mut connections: BTreeMap<u64, SampledConnection> =
        processes.into_iter().map(|process| (process.id, SampledConnection::from_process(process))).collect();

    let listed = activity.transactions.last().into_iter().flatten();
    let mut owners = BTreeMap::new();
    for transaction in listed.chain(monitored().map(|(transaction, _)| transaction)) {
        let Some(connection) = connections.get_mut(&transaction.connection) else { continue };
        owners.insert(&transaction.id, transaction.connection);
        // Keep an applier's larger transaction: a large write-set that has just finished is still the reason why others
        // waited.
        let is_larger =
            |known: &Transaction| connection.process.is_applier() && known.rows_modified > transaction.rows_modified;
        if !connection.transaction.as_ref().is_some_and(is_larger) {
            connection.transaction = Some(transaction.clone());
        }
    }

    for lock in activity.locks.last().into_iter().flatten() {
        if let Some(holder) = lock.connection.and_then(|id| connections.get_mut(&id)) {
            holder.locks.push(lock.clone());
        }
    }

    for wait in activity.waits.last().into_iter().flatten() {
        if let Some(blocker) = owners.get(&wait.blocking).and_then(|id| connections.get_mut(id)) {
            blocker.blocks.push(wait.clone());
        }
    }
    connections.into_values().collect()
}
