//! Parses the messages about the server process: startup, readiness, shutdown and crashes.
//!
//! The server prints them with or without replication, so they have no `WSREP:` label. Each parser takes a message
//! without its line prefix and returns `None` if the message does not match.

use compact_str::CompactString;
use nom::Parser;
use nom::branch::alt;
use nom::bytes::complete::{is_not, take_until};
use nom::character::complete::{i64 as seqno, space1, u32 as number32, u64 as number64};
use nom::combinator::{map, opt, value, verify};
use nom::sequence::{delimited, preceded, terminated};

use super::event::Event;
use super::fields::{
    FieldResult, lossy_text, quoted, rest_of_line, run_parser, skip_past, split_first, split_last, tag, word,
};

/// Reads `Starting MariaDB 10.11.19-MariaDB source revision … as process 377` and `/usr/sbin/mysqld (mysqld
/// 8.0.32-24.2) starting as process 1` (`sql/mysqld.cc`).
///
/// systemd's `Starting MariaDB 10.6.12 database server...` has no process id and does not match.
pub fn start(message: &[u8]) -> Option<Event> {
    run_parser(alt((start_with_product_name, start_with_program_path)), message)
}

fn start_with_product_name(input: &[u8]) -> FieldResult<'_, Event> {
    let (input, version) = preceded(tag("Starting MariaDB "), word).parse(input)?;
    let (input, pid) = preceded(skip_past(" as process "), number64).parse(input)?;
    Ok((input, Event::ServerStart { version: lossy_text(version), pid: Some(pid) }))
}

fn start_with_program_path(input: &[u8]) -> FieldResult<'_, Event> {
    let (input, _) = take_until(" (").parse(input)?;
    let opening = (tag(" ("), is_not(" )"), space1);
    let (input, version) = delimited(opening, is_not(")"), tag(") starting as process")).parse(input)?;
    let (input, pid) = opt(preceded(space1, number64)).parse(input)?;
    Ok((input, Event::ServerStart { version: lossy_text(version), pid }))
}

/// Reads `…: ready for connections.` followed by `Version: '…' socket: '…' port: 3306`, either on the next line
/// (MariaDB, MySQL 5.7) or on the same line (MySQL 8) (`sql/mysqld.cc`).
pub fn ready(message: &[u8]) -> Option<Event> {
    let (_, rest) = split_first(message, b": ready for connections.")?;
    let version = run_parser(preceded(skip_past("Version: "), quoted), rest).map(lossy_text);
    let port = run_parser(preceded(skip_past("port: "), number32), rest);
    Some(Event::ServerReady { version, port })
}

/// Reads `… (initiated by: root[root] @ localhost []): Normal shutdown`, the older `…: Normal shutdown`
/// (`sql/mysqld.cc`), `Received SHUTDOWN from user …. Shutting down mysqld (Version: …).` (MySQL 8) and `Received
/// shutdown signal. Will sleep for 10 secs before initiating shutdown. …` (Percona XtraDB Cluster).
pub(crate) fn shutdown_start(message: &[u8]) -> Option<Event> {
    // In a journal, the "Stopping" line of systemd can follow. It has no prefix of the server, so it continues the record.
    let message = run_parser(rest_of_line, message)?;
    let by = match split_last(message, b": Normal shutdown") {
        Some((before, suffix)) if suffix.trim_ascii().is_empty() => split_first(before, b"(initiated by: ")
            .map(|(_, initiator)| lossy_text(initiator.strip_suffix(b")").unwrap_or(initiator))),
        _ => Some(run_parser(alt((shutdown_by_user, shutdown_by_signal)), message)?),
    };
    Some(Event::ShutdownStart { by })
}

fn shutdown_by_user(input: &[u8]) -> FieldResult<'_, CompactString> {
    map(preceded(tag("Received SHUTDOWN from user "), take_until(". Shutting down")), lossy_text).parse(input)
}

fn shutdown_by_signal(input: &[u8]) -> FieldResult<'_, CompactString> {
    value("signal".into(), tag("Received shutdown signal. Will sleep for ")).parse(input)
}

/// Reads `/usr/sbin/mariadbd: Shutdown complete` (`sql/mysqld.cc`); MySQL 8 appends its version.
///
/// InnoDB's earlier `InnoDB: Shutdown completed; log sequence number …` does not match.
pub(crate) fn shutdown_complete(message: &[u8]) -> Option<Event> {
    let (_, rest) = split_first(message, b": Shutdown complete")?;
    (!rest.starts_with(b"d")).then_some(Event::ShutdownComplete)
}

/// Reads `Shutdown completed; log sequence number 45434; transaction id 15`, if InnoDB has never had a user's table.
///
/// `mariadb-install-db` of 10.11 and 11.8 leaves a log sequence number below 50,000, and the first idle run ends with the
/// transaction id 15. The first `CREATE TABLE` raises that id.
pub(crate) fn unused_shutdown(message: &[u8]) -> Option<Event> {
    let (_, rest) = split_first(message, b"Shutdown completed; log sequence number ")?;
    let (_, transaction) = split_first(rest, b"; transaction id ")?;
    (run_parser(number64, rest)? < 50_000 && run_parser(number64, transaction)? <= 15).then_some(Event::UnusedShutdown)
}

/// Reads `/usr/sbin/mariadbd got signal 6 ;` (`sql/signal_handler.cc`) and `10:07:43 UTC - mysqld got signal 11 ;`.
pub fn crash(message: &[u8]) -> Option<Event> {
    let (before, suffix) = split_first(message, b" got signal ")?;
    let signal = run_parser(terminated(number32, tag(" ;")), suffix)?;
    let path = before.rsplit(u8::is_ascii_whitespace).next()?;
    let program = lossy_text(path.rsplit(|&byte| byte == b'/').next()?);
    (!program.is_empty()).then_some(Event::Crash { signal, program })
}

/// Reads `Query (0x7f2a3c010c38): UPDATE t SET a = 1` in a crash report (`sql/signal_handler.cc`). Only the first line
/// of the statement is kept. Returns `None` if no statement was running.
pub(crate) fn crash_query(message: &[u8]) -> Option<Event> {
    let (_, rest) = split_first(message, b"Query (")?;
    let (_, statement) = split_first(rest, b"): ")?;
    let query = lossy_text(run_parser(rest_of_line, statement)?.trim_ascii());
    let is_missing = query.is_empty() || query.starts_with("is an invalid pointer") || query == "(null)";
    (!is_missing).then_some(Event::CrashQuery { query })
}

/// Reads `Aborting` as a whole message (`sql/mysqld.cc`), not as the last word of another one, and the provider's
/// `/usr/sbin/mariadbd: Terminated.` (`galerautils/src/gu_abort.c`). Following lines are ignored, because they may come
/// from the startup script.
pub(crate) fn aborting(message: &[u8]) -> Option<Event> {
    let message = message.trim_ascii().split(|byte| *byte == b'\n').next()?.trim_ascii_end();
    // `galera_recovery` quotes the log of a failed recovery run, so the closing quote follows its last line.
    let message = message.trim_suffix(b"'");
    (message == b"Aborting" || message.ends_with(b": Terminated.")).then_some(Event::Aborting)
}

/// Reads InnoDB's notice that it creates the system tablespace, which it does only in an empty data directory.
pub(crate) fn new_tablespace(message: &[u8]) -> Option<Event> {
    split_first(run_parser(rest_of_line, message)?, b"The first ").map(|_| Event::NewTablespace)
}

/// Reads `Loading buffer pool(s) from /var/lib/mysql/ib_buffer_pool` and `Dumping buffer pool(s) to …`
/// (`storage/innobase/buf/buf0dump.cc`).
pub(crate) fn buffer_pool_file(message: &[u8]) -> Option<Event> {
    let (_, after_marker) = split_first(run_parser(rest_of_line, message)?, b" buffer pool(s) ")?;
    let (_, path) = split_first(after_marker, b" ")?;
    let (directory, _) = split_last(path, b"/ib_buffer_pool")?;
    Some(Event::BufferPoolFile { directory: lossy_text(directory) })
}

/// Reads `Can't create test file '/var/lib/mysql/db1.lower-test'` (`sql/mysqld.cc`). Older releases print no quotes.
pub(crate) fn test_file_refused(message: &[u8]) -> Option<Event> {
    let (_, path) = split_first(run_parser(rest_of_line, message)?, b"Can't create test file ")?;
    let (path, _) = split_first(path.trim_prefix(b"'"), b".lower-test")?;
    let (directory, _) = split_last(path, b"/")?;
    directory.starts_with(b"/").then(|| Event::TestFileRefused { directory: lossy_text(directory) })
}

/// Reads `mysqld_safe Number of processes running now: 0` (`scripts/mysqld_safe.sh`).
pub(crate) fn server_gone(message: &[u8]) -> Option<Event> {
    run_parser(rest_of_line, message)?.trim_ascii_end().ends_with(b"running now: 0").then_some(Event::ServerGone)
}

/// Reads `mariadb.service: Sent signal SIGKILL to main process 43 (mariadbd) on client request`, and the lines with which
/// systemd kills a process after a timeout. The notice of the exit follows, but an excerpt can end before it.
pub(crate) fn killed_by_systemd(message: &[u8]) -> Option<Event> {
    let line = str::from_utf8(run_parser(rest_of_line, message)?).ok()?;
    let (unit, action) = line.strip_prefix("systemd[1]: ")?.split_once(".service: ")?;
    let is_kill = ["Sent signal", "Sending signal", "Killing process"].iter().any(|start| action.starts_with(start));
    let is_server = ["mariadb", "mysql"].iter().any(|name| unit.starts_with(name))
        && ["(mariadbd)", "(mysqld)"].iter().any(|name| action.contains(name));
    (is_kill && is_server).then_some(Event::ServerGone)
}

/// Reads the line with which the entrypoint of a container image announces a server that it starts without Galera, to
/// create accounts or upgrade the system tables.
pub(crate) fn temporary_server(message: &[u8]) -> Option<Event> {
    let line = run_parser(rest_of_line, message)?.trim_ascii_end();
    let is_announcement =
        line.ends_with(b"Starting temporary server") || line.ends_with(b"Starting mariadb in background");
    is_announcement.then_some(Event::TemporaryServer)
}

/// Reads `---- Starting the MySQL server used for post-processing ----` and the corresponding `---- Stopped …`.
pub(crate) fn post_processing(message: &[u8]) -> Option<Event> {
    let line = run_parser(rest_of_line, message)?;
    let (verb, _) = split_first(line, b" the MySQL server used for post-processing ----")?;
    let starting = verb.ends_with(b"Starting");
    (starting || verb.ends_with(b"Stopped")).then_some(Event::PostProcessing { starting })
}

/// Reads the messages with which a source or a replica begins or ends asynchronous replication (`sql/sql_repl.cc`,
/// `sql/slave.cc`).
pub(crate) fn async_replication(message: &[u8]) -> Option<Event> {
    const REPLICA_STEPS: [(&str, &str); 4] = [
        (" initialized, starting replication in log ", "started"),
        (" SQL thread exiting, replication stopped in log ", "stopped"),
        (": connected to ", "connected"),
        ("requested to start from GTID ", "refused"),
    ];
    if message.starts_with(b"Start binlog_dump to ") {
        let (role, step) = ("source".into(), "dump".into());
        return Some(Event::AsyncReplication { role, step, position: None, source: None });
    }
    if !message.starts_with(b"Slave ") && !message.starts_with(b"Replica ") {
        return None;
    }
    let line = String::from_utf8_lossy(run_parser(rest_of_line, message)?);
    let (_, step) = REPLICA_STEPS.into_iter().find(|(words, _)| line.contains(words))?;
    let between = |start: &str, end: char| line.split_once(start)?.1.split(end).next();
    let (position, source) = match step {
        "refused" => (between("start from GTID ", ','), None),
        "connected" => (between("GTID position '", '\''), between("@", '\'')),
        _ => (between("GTID position '", '\''), between(", master: ", ' ')),
    };
    Some(Event::AsyncReplication {
        role: "replica".into(),
        step: step.into(),
        position: position.map(Into::into),
        source: source.map(Into::into),
    })
}

/// Reads the warning about a client that disconnected before it logged in, as the health checks of some proxies do.
pub(crate) fn login_abandoned(message: &[u8]) -> Option<Event> {
    let rest = message.strip_prefix(b"Aborted connection ")?;
    let (_, rest) = split_first(rest, b" user: 'unauthenticated' host: '")?;
    let (host, _) = split_first(rest, b"'")?;
    Some(Event::LoginAbandoned { host: lossy_text(host) })
}

/// Reads journald's `Suppressed 22580 messages from mariadb.service` if the unit is that of a server or an arbitrator.
/// Older versions name the control group instead, as in `/system.slice/mariadb.service`.
pub(crate) fn lines_suppressed(message: &[u8]) -> Option<Event> {
    const UNITS: [&str; 6] = ["mariadb", "mysql", "mysqld", "garb", "garbd", "galera"];
    let line = std::str::from_utf8(message.split(|byte| *byte == b'\n').next()?).ok()?.trim();
    // systemd 219 calls the sender `systemd-journal`, and `journalctl -o cat` prints no sender.
    let notice = if line.starts_with("systemd-journal") { line.split_once(": ")?.1 } else { line };
    let (count, unit) = notice.strip_prefix("Suppressed ")?.split_once(" messages from ")?;
    let name = unit.rsplit('/').next()?.strip_suffix(".service")?.split('@').next()?;
    UNITS.contains(&name).then_some(Event::LinesSuppressed { lines: count.parse().ok()? })
}

/// Reads the line with which `journalctl` separates two boots of a host: `-- Boot ID --` or `-- Reboot --`.
pub fn host_boot(message: &[u8]) -> Option<Event> {
    let line = message.strip_prefix(b"-- ")?.split(|byte| *byte == b'\n').next()?;
    let text = line.trim_ascii_end().strip_suffix(b" --")?;
    let has_id = text.strip_prefix(b"Boot ").is_some_and(|id| !id.contains(&b' '));
    (has_id || text == b"Reboot").then_some(Event::HostBoot)
}

/// Reads `Last wsrep seqno to be recovered 357` (`sql/handler.cc`).
pub(crate) fn prepared_seqno(message: &[u8]) -> Option<Event> {
    let seqno = run_parser(preceded(tag("Last wsrep seqno to be recovered "), seqno), message)?;
    Some(Event::PreparedSeqno { seqno })
}

/// Reads `Last commit version found:  1234`, which the galera agent of Pacemaker logs with two spaces.
pub(crate) fn agent_position(message: &[u8]) -> Option<Event> {
    let seqno = run_parser(preceded((skip_past("Last commit version found: "), opt(tag(" "))), seqno), message)?;
    Some(Event::AgentPosition { seqno })
}

/// Reads the assertions of InnoDB (`Assertion failure in file F line N`, MySQL `in thread T in file F line N`,
/// MySQL 8 `Assertion failure: F:N:…`) and of the C library (``mariadbd: F:N: …: Assertion `…' failed.``).
pub fn assertion(message: &[u8]) -> Option<Event> {
    run_parser(alt((assertion_in_file, assertion_short, assertion_of_libc)), message)
}

fn assertion_in_file(input: &[u8]) -> FieldResult<'_, Event> {
    let (input, _) = (skip_past("Assertion failure in "), opt((tag("thread "), word, tag(" in ")))).parse(input)?;
    let (input, file) = preceded(tag("file "), take_until(" line ")).parse(input)?;
    let (input, line) = preceded(tag(" line "), number32).parse(input)?;
    Ok((input, Event::Assertion { file: lossy_text(file), line }))
}

fn assertion_short(input: &[u8]) -> FieldResult<'_, Event> {
    let (input, file) = preceded(skip_past("Assertion failure: "), is_not(": \n")).parse(input)?;
    let (input, line) = preceded(tag(":"), number32).parse(input)?;
    Ok((input, Event::Assertion { file: lossy_text(file), line }))
}

fn assertion_of_libc(input: &[u8]) -> FieldResult<'_, Event> {
    let (rest, first_line) =
        verify(rest_of_line, |line: &[u8]| split_first(line, b": Assertion `").is_some()).parse(input)?;
    let (_, file) = preceded(skip_past(": "), is_not(": \n")).parse(first_line)?;
    let (_, line) = preceded((skip_past(": "), is_not(": \n"), tag(":")), number32).parse(first_line)?;
    Ok((rest, Event::Assertion { file: lossy_text(file), line }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_start(line: &str) -> Option<(CompactString, Option<u64>)> {
        match start(line.as_bytes())? {
            Event::ServerStart { version, pid } => Some((version, pid)),
            _ => None,
        }
    }

    #[test]
    fn startup_of_all_server_versions_is_parsed() {
        let expected = |version: &str, pid| Some((version.into(), Some(pid)));
        assert_eq!(
            parse_start(
                "Starting MariaDB 10.11.19-MariaDB-0+deb12u1 source revision 9d3c server_uid Q= as process 377"
            ),
            expected("10.11.19-MariaDB-0+deb12u1", 377)
        );
        assert_eq!(
            parse_start("/usr/sbin/mysqld (mysqld 8.0.32-24.2) starting as process 1 ..."),
            expected("8.0.32-24.2", 1)
        );
        assert_eq!(
            parse_start("/usr/sbin/mysqld (mysqld 10.1.48-MariaDB-0ubuntu0.18.04.1) starting as process 51 ..."),
            expected("10.1.48-MariaDB-0ubuntu0.18.04.1", 51)
        );
        assert_eq!(
            parse_start("mysqld (server 10.4.13-MariaDB) starting as process 1982 ..."),
            expected("10.4.13-MariaDB", 1982)
        );
        assert_eq!(parse_start("Starting MariaDB 10.6.12 database server..."), None);
    }

    #[test]
    fn ready_takes_version_and_port_from_either_line() {
        let two_lines = b"/usr/sbin/mariadbd: ready for connections.\n\
            Version: '10.11.19-MariaDB'  socket: '/run/mysqld/mysqld.sock'  port: 3306  Debian 12";
        let single_line =
            b"/usr/sbin/mysqld: ready for connections. Version: '8.0.31-23.2'  socket: '/s'  port: 3307  Percona";
        let expected =
            |version: &str, port| Some(Event::ServerReady { version: Some(version.into()), port: Some(port) });
        assert_eq!(ready(two_lines), expected("10.11.19-MariaDB", 3306));
        assert_eq!(ready(single_line), expected("8.0.31-23.2", 3307));
        assert_eq!(ready(b"mysqld: ready for connections."), Some(Event::ServerReady { version: None, port: None }));
    }

    #[test]
    fn shutdown_initiator_is_optional() {
        let by = |initiator: Option<&str>| Some(Event::ShutdownStart { by: initiator.map(Into::into) });
        assert_eq!(shutdown_start(b"/usr/sbin/mariadbd (initiated by: unknown): Normal shutdown"), by(Some("unknown")));
        assert_eq!(
            shutdown_start(b"/usr/sbin/mariadbd (initiated by: root[root] @ localhost []): Normal shutdown"),
            by(Some("root[root] @ localhost []"))
        );
        assert_eq!(shutdown_start(b"/usr/sbin/mysqld: Normal shutdown\n"), by(None));
        assert_eq!(
            shutdown_start(
                b"Received SHUTDOWN from user <via user signal>. Shutting down mysqld (Version: 8.0.31-23.2)."
            ),
            by(Some("<via user signal>"))
        );
        assert_eq!(
            shutdown_start(
                b"Received shutdown signal. Will sleep for 10 secs before initiating shutdown. pxc_maint_mode"
            ),
            by(Some("signal"))
        );
        assert_eq!(shutdown_start(b"x: Normal shutdown was not possible"), None);
    }

    #[test]
    fn shutdown_is_read_if_a_line_of_systemd_follows() {
        let record = b"/usr/sbin/mariadbd (initiated by: unknown): Normal shutdown\n\
                       Stopping mariadb.service - MariaDB 10.11.19 database server...";
        assert_eq!(shutdown_start(record), Some(Event::ShutdownStart { by: Some("unknown".into()) }));
    }

    #[test]
    fn innodb_shutdown_is_not_server_shutdown() {
        assert_eq!(shutdown_complete(b"/usr/sbin/mariadbd: Shutdown complete"), Some(Event::ShutdownComplete));
        assert_eq!(
            shutdown_complete(
                b"/usr/sbin/mysqld: Shutdown complete (mysqld 8.0.31-23.2)  Percona XtraDB Cluster (GPL)"
            ),
            Some(Event::ShutdownComplete)
        );
        assert_eq!(shutdown_complete(b"InnoDB: Shutdown completed; log sequence number 47"), None);
    }

    #[test]
    fn crash_is_parsed_with_and_without_path() {
        let crashed = |program: &str, signal| Some(Event::Crash { signal, program: program.into() });
        assert_eq!(crash(b"/usr/sbin/mariadbd got signal 6 ;\nSorry"), crashed("mariadbd", 6));
        assert_eq!(crash(b"10:07:43 UTC - mysqld got signal 11 ;"), crashed("mysqld", 11));
        assert_eq!(crash(b"Child process got signal from parent"), None);
    }

    #[test]
    fn crash_query_is_parsed() {
        let expected = |query: &str| Some(Event::CrashQuery { query: query.into() });
        assert_eq!(
            crash_query(b"Query (0x7f2a3c010c38): UPDATE t SET a = 1\n WHERE b\n"),
            expected("UPDATE t SET a = 1")
        );
        assert_eq!(crash_query(b"Query (7f8a04000b60): is an invalid pointer"), None);
        assert_eq!(crash_query(b"Query (0x0): (null)"), None);
    }

    #[test]
    fn aborting_must_be_whole_message() {
        assert_eq!(aborting(b"Aborting\n"), Some(Event::Aborting));
        assert_eq!(aborting(b"Aborting'\n"), Some(Event::Aborting));
        assert_eq!(aborting(b"Aborting\nmkdir: can't create directory '/run/mysqld'"), Some(Event::Aborting));
        assert_eq!(aborting(b"/usr/sbin/mariadbd: Terminated."), Some(Event::Aborting));
        assert_eq!(aborting(b"Can't continue with IST. Aborting."), None);
    }

    #[test]
    fn innodb_and_libc_assertions_are_parsed() {
        let failed = |file: &str, line| Some(Event::Assertion { file: file.into(), line });
        assert_eq!(
            assertion(b"InnoDB: Assertion failure in file ./storage/innobase/trx/trx0sys.cc line 321\nInnoDB: Failing"),
            failed("./storage/innobase/trx/trx0sys.cc", 321)
        );
        assert_eq!(
            assertion(b"InnoDB: Assertion failure in thread 140210 in file buf0lru.cc line 1051"),
            failed("buf0lru.cc", 1051)
        );
        assert_eq!(
            assertion(b"Assertion failure: lock0lock.cc:2309:trx_state thread 140210"),
            failed("lock0lock.cc", 2309)
        );
        assert_eq!(
            assertion(b"mariadbd: /build/sql/wsrep_thd.cc:123: void f(THD*): Assertion `thd->wsrep_cs()' failed."),
            failed("/build/sql/wsrep_thd.cc", 123)
        );
    }
}
