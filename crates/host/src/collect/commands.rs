//! The fixed commands and queries that `collect` runs on each node, in addition to copying the server's files. Keep the
//! user documentation of these commands in sync.

use galera_rca_node::layout::{CLOCK_FILE, DISK_FILE, UNIT_FILE};

/// A file in the node directory, and a command whose output is appended to it below a heading that shows the command.
/// Failures are ignored, because a host may lack the program or file.
///
/// The command is split into arguments by shell rules. It may contain the placeholders `{datadir}`, `{parent}` (of the
/// data directory), `{binlog_dir}` and `{cgroup}`.
pub(super) type MetricCommand = (&'static str, &'static str);

/// Prints the time of the collection.
pub(super) const CLOCK: MetricCommand = (CLOCK_FILE, "date +%Y-%m-%dT%H:%M:%S%z");

/// The commands that run before the server is queried, because our queries would add to the load that they measure.
pub(super) const BEFORE_STATUS: [MetricCommand; 5] = [
    CLOCK,
    (
        UNIT_FILE,
        "systemctl show --property=Id,LoadState,ActiveState,UnitFileState mariadb.service mysql.service mysqld.service",
    ),
    ("host.txt", "head -n 60 /proc/loadavg /proc/meminfo /proc/diskstats"),
    ("host.txt", "head /proc/pressure/cpu /proc/pressure/io /proc/pressure/memory"),
    (
        "host.txt",
        "head {cgroup}/cpu.pressure {cgroup}/io.pressure {cgroup}/memory.pressure {cgroup}/cpu.stat {cgroup}/memory.events",
    ),
];

/// The commands that run between the status samples, because they can block on a file system or a service.
pub(super) const AFTER_STATUS: [MetricCommand; 8] = [
    ("host.txt", "ss -tin state established '( sport = :4567 or dport = :4567 )'"),
    ("versions.txt", "mariadbd --version"),
    ("versions.txt", "mariadb-backup --version"),
    ("versions.txt", "grep -h -e ^PRETTY_NAME -e ^[0-9] /etc/os-release /proc/sys/kernel/osrelease"),
    (CLOCK_FILE, "timedatectl show"),
    (DISK_FILE, "df -P -k {datadir} /tmp {binlog_dir}"),
    (DISK_FILE, "df -P -i {datadir} /tmp {binlog_dir}"),
    // A row of `df` would be taken for a full disk of the server, which does not write there.
    (DISK_FILE, "stat -f -c '%a blocks of %S bytes are available' {parent}"),
];

/// Measures the data. Binary logs and the pages of the gcache end in six digits. An SST transfers neither.
pub(super) const DATA_SIZE: &str =
    "du -s -k --exclude=galera.cache --exclude=*.[0-9][0-9][0-9][0-9][0-9][0-9] {datadir}/";

/// What the SST scripts keep in the data directory while they run. A joiner deletes the first along with its old data.
pub(super) const SST_MARKERS: [&str; 3] = ["wsrep_sst.pid", "sst_in_progress", ".sst"];

/// The file that receives the server's variables and first status sample.
pub(super) const STATUS_FILE: &str = "status-1.txt";

/// The file that receives the last status sample. Only the change in the counters shows current activity.
pub(super) const SECOND_STATUS_FILE: &str = "status-2.txt";

pub(super) const VARIABLES_QUERY: &str = "SHOW GLOBAL VARIABLES WHERE Variable_name LIKE 'wsrep%' \
    OR Variable_name IN ('version', 'datadir', 'max_connections', 'innodb_flush_log_at_trx_commit', 'log_bin', 'sync_binlog', \
    'bind_address', 'skip_networking', 'read_only', 'tx_read_only', 'transaction_read_only', 'offline_mode', 'pxc_maint_mode')";

pub(super) const STATUS_QUERY: &str = "SHOW GLOBAL STATUS";

/// Selects sessions, transactions and locks.
pub(super) const SESSIONS_QUERY: &str = "SHOW PROCESSLIST; SELECT CURRENT_TIMESTAMP AS now, 'INNODB_TRX' AS follows; \
    SELECT trx_id, trx_state, trx_started, trx_mysql_thread_id, trx_rows_locked, trx_rows_modified \
    FROM information_schema.INNODB_TRX; \
    SELECT MIN(requesting_trx_id) AS requesting_trx_id, blocking_trx_id FROM information_schema.INNODB_LOCK_WAITS \
    GROUP BY blocking_trx_id; SHOW OPEN TABLES WHERE In_use > 0";
