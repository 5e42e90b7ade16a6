//! The fixed list of commands that `collect` runs on each node, in addition to copying the server's files. Keep the
//! user documentation of these commands in sync.

use galera_rca_node::layout::{CLOCK_FILE, DISK_FILE, UNIT_FILE};

/// The kind of a command's output, which determines how it is run and stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OutputKind {
    /// Journal entries, stored as a separate log file.
    Journal,
    /// The journal entries of the server. The matches that select them are appended to the command.
    ServerJournal,
    /// Host information, appended under a heading that shows the command. Failures are ignored, because a host may lack
    /// the program or file.
    HostMetrics,
    /// The size of the data, appended like host information and preceded by the time. During a state transfer, it is
    /// measured again a few seconds later.
    DataSize,
    /// Variables or status counters from the server.
    Status,
    /// A second status sample, taken a few seconds later if the server answered the first. Only the change in the
    /// counters shows current activity.
    SecondStatus,
    /// Sessions, transactions and locks, queried only if the server answered before. Statements are reduced to keywords
    /// and table names.
    Sessions,
}

/// One command to run on each node.
pub(super) struct CollectCommand {
    /// The file in the node directory that receives the output.
    pub(super) file_name: &'static str,
    pub(super) kind: OutputKind,
    /// The command line, split into arguments by shell rules. It may contain the placeholders `{since}` (Unix seconds),
    /// `{datadir}`, `{parent}` (of the data directory), `{binlog_dir}` and `{cgroup}`.
    pub(super) command: &'static str,
}

const fn row(file_name: &'static str, kind: OutputKind, command: &'static str) -> CollectCommand {
    CollectCommand { file_name, kind, command }
}

/// The file that receives the server's variables and first status sample.
pub(super) const STATUS_FILE: &str = "status-1.txt";

/// The commands in execution order. Server queries come last, because the server may hang and logs a refused login. A
/// container has no journal, and a sidecar has no server to query.
pub(super) const COLLECT_COMMANDS: [CollectCommand; 20] = [
    row("journal.log", OutputKind::ServerJournal, "journalctl --no-pager -o short-iso --since=@{since}"),
    row("kernel.log", OutputKind::Journal, "journalctl --no-pager -o short-iso --since=@{since} _TRANSPORT=kernel"),
    row("versions.txt", OutputKind::HostMetrics, "mariadbd --version"),
    row("versions.txt", OutputKind::HostMetrics, "mariadb-backup --version"),
    row(
        "versions.txt",
        OutputKind::HostMetrics,
        "grep -h -e ^PRETTY_NAME -e ^[0-9] /etc/os-release /proc/sys/kernel/osrelease",
    ),
    row(
        UNIT_FILE,
        OutputKind::HostMetrics,
        "systemctl show --property=Id,LoadState,ActiveState,UnitFileState mariadb.service mysql.service mysqld.service",
    ),
    row(CLOCK_FILE, OutputKind::HostMetrics, "date +%Y-%m-%dT%H:%M:%S%z"),
    row(CLOCK_FILE, OutputKind::HostMetrics, "timedatectl show"),
    row(DISK_FILE, OutputKind::HostMetrics, "df -P -k {datadir} /tmp {binlog_dir}"),
    row(DISK_FILE, OutputKind::HostMetrics, "df -P -i {datadir} /tmp {binlog_dir}"),
    // A row of `df` would be taken for a full disk of the server, which does not write there.
    row(DISK_FILE, OutputKind::HostMetrics, "stat -f -c '%a blocks of %S bytes are available' {parent}"),
    // Binary logs and the pages of the gcache end in six digits. An SST transfers neither.
    row(
        DISK_FILE,
        OutputKind::DataSize,
        "du -s -k --exclude=galera.cache --exclude=*.[0-9][0-9][0-9][0-9][0-9][0-9] {datadir}/",
    ),
    row("host.txt", OutputKind::HostMetrics, "head -n 60 /proc/loadavg /proc/meminfo /proc/diskstats"),
    row("host.txt", OutputKind::HostMetrics, "head /proc/pressure/cpu /proc/pressure/io /proc/pressure/memory"),
    row(
        "host.txt",
        OutputKind::HostMetrics,
        "head {cgroup}/cpu.pressure {cgroup}/io.pressure {cgroup}/memory.pressure {cgroup}/cpu.stat {cgroup}/memory.events",
    ),
    row("host.txt", OutputKind::HostMetrics, "ss -tin state established '( sport = :4567 or dport = :4567 )'"),
    row(
        STATUS_FILE,
        OutputKind::Status,
        "mariadb -B -e \"SHOW GLOBAL VARIABLES WHERE Variable_name LIKE 'wsrep%' \
         OR Variable_name IN ('version', 'datadir', 'max_connections', \
         'innodb_flush_log_at_trx_commit', 'log_bin', 'sync_binlog')\"",
    ),
    row(STATUS_FILE, OutputKind::Status, "mariadb -B -e 'SHOW GLOBAL STATUS'"),
    row("status-2.txt", OutputKind::SecondStatus, "mariadb -B -e 'SHOW GLOBAL STATUS'"),
    // `METADATA_LOCK_INFO` is queried last, because it exists only if its plugin is loaded.
    row(
        "processlist.txt",
        OutputKind::Sessions,
        "mariadb -B -e \"SHOW PROCESSLIST; SELECT CURRENT_TIMESTAMP AS now, 'INNODB_TRX' AS follows; \
         SELECT trx_id, trx_state, trx_started, trx_mysql_thread_id, trx_rows_locked, trx_rows_modified \
         FROM information_schema.INNODB_TRX; \
         SELECT MIN(requesting_trx_id) AS requesting_trx_id, blocking_trx_id FROM information_schema.INNODB_LOCK_WAITS \
         GROUP BY blocking_trx_id; SHOW OPEN TABLES WHERE In_use > 0; \
         SELECT THREAD_ID, LOCK_MODE, TABLE_SCHEMA, TABLE_NAME FROM information_schema.METADATA_LOCK_INFO\"",
    ),
];
