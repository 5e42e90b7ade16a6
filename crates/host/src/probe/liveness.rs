//! Looks for local evidence that the server behind a log is still running: a matching process or a growing log file.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::slice::from_ref;
use std::time::{Duration, SystemTime};

use galera_rca_input::with_rotated_files;
use galera_rca_model::cluster::live::{LiveFact, LiveObservation, ProcessProbe};
use galera_rca_model::cluster::server_logs;
use galera_rca_model::log::Log;

use super::local_node::{NodeHints, find_local_nodes};
use super::process::{self, ProcessInfo};

/// The total time to wait, across all logs, for a log with a very recent last line to grow.
const GROWTH_WAIT: Duration = Duration::from_millis(500);
/// Number of polls into which that wait is divided.
const GROWTH_POLLS: u32 = 10;

/// Looks for a sign of life for each log that does not record the end of its server. `read_started` is when reading the
/// logs began.
pub fn probe_servers(logs: &[Log], read_started: SystemTime) -> Vec<LiveObservation> {
    let mut servers = None;
    let mut polls_left = GROWTH_POLLS;
    let mut observations = Vec::new();
    for log in server_logs(logs).filter(|log| log.last_process().is_none_or(|process| !process.has_ended())) {
        let servers = servers.get_or_insert_with(process::trusted_servers);
        let probe = if servers.iter().any(|server| is_writer_of(server, log)) {
            ProcessProbe::WritesLog
        } else if servers.iter().any(|server| is_named_in(server, log)) {
            // The log is a copy or comes from the journal, which drops lines without notice until the next one arrives.
            ProcessProbe::Running
        } else if log.is_growing || is_growing(log, read_started, &mut polls_left) {
            ProcessProbe::GrowingLog
        } else {
            continue;
        };
        observations.push(LiveObservation {
            node: log.name().to_owned(),
            fact: LiveFact::Probe(probe),
            citation: None,
        });
    }
    observations
}

/// Watches the local server processes that write the followed logs. A killed server logs nothing, so without the logs of
/// its peers only the disappearance of its process shows the failure.
#[derive(Debug, Default)]
pub struct LogWriters {
    by_node: BTreeMap<String, LogWriter>,
}

/// The local process, if any, behind one server run in a log.
#[derive(Debug)]
struct LogWriter {
    /// Number of server runs in the log when the process was looked up.
    run_count: usize,
    pid: Option<u32>,
}

impl LogWriters {
    /// Returns the nodes whose latest server process was seen on this host and has exited since, without logging why. The
    /// process list is read only once for each server start.
    pub fn exited_nodes(&mut self, logs: &[Log]) -> Vec<String> {
        let mut servers = None;
        let mut exited = Vec::new();
        for log in
            server_logs(logs).filter(|log| log.last_process().is_some_and(|last| !last.has_ended() && !last.stopping))
        {
            let (name, run_count) = (log.name().to_owned(), log.process_count());
            if self.by_node.get(&name).is_none_or(|writer| writer.run_count != run_count) {
                let servers = servers.get_or_insert_with(process::trusted_servers);
                let pid = servers.iter().find(|server| is_writer_of(server, log)).map(|server| server.pid);
                self.by_node.insert(name.clone(), LogWriter { run_count, pid });
            }
            // While lines are arriving, they may still show how the process ended.
            if !log.is_growing && self.by_node.get(&name).and_then(|writer| writer.pid).is_some_and(has_exited) {
                exited.push(name);
            }
        }
        exited
    }
}

/// Returns whether a process is gone. A zombie keeps its directory in `/proc`, but has no open files.
fn has_exited(pid: u32) -> bool {
    fs::read_link(format!("/proc/{pid}/fd/2")).is_err_and(|error| error.kind() == std::io::ErrorKind::NotFound)
}

/// Returns whether the log includes the server's standard error, and therefore has every line up to now.
fn is_writer_of(server: &ProcessInfo, log: &Log) -> bool {
    let file_id =
        |path: &str| fs::metadata(path).ok().filter(fs::Metadata::is_file).map(|file| (file.dev(), file.ino()));
    let stderr = format!("/proc/{}/fd/2", server.pid);
    let mut output = file_id(&stderr);
    // After a rotation the file may still be empty, and the last lines are in the newest rotated file.
    if output.is_some() && fs::metadata(&stderr).is_ok_and(|metadata| metadata.len() == 0) {
        let files = fs::read_link(&stderr).map(|path| with_rotated_files(&path)).unwrap_or_default();
        output = files.first().and_then(|newest| file_id(newest.to_str()?));
    }
    output.is_some() && log.files.iter().any(|file| file_id(&file.path) == output)
}

/// Returns whether the log names the server's process. The process ID alone proves nothing: in containers it is 1.
fn is_named_in(server: &ProcessInfo, log: &Log) -> bool {
    let has_logged_pid = log.processes.last().and_then(|last| last.pid) == Some(server.pid.into());
    has_logged_pid && !find_local_nodes(from_ref(log), &NodeHints::default()).is_empty()
}

/// Returns whether the log was modified after `read_started`. A merely recent file could be a fresh copy. Only plain
/// logs count, because formats such as syslog have other writers too.
fn is_growing(log: &Log, read_started: SystemTime, polls_left: &mut u32) -> bool {
    let Some(file) = log.files.last().filter(|file| file.format == "plain") else { return false };
    let modified = || fs::metadata(&file.path).ok().filter(fs::Metadata::is_file)?.modified().ok();
    let has_grown = || modified().is_some_and(|at| at > read_started && at <= SystemTime::now());
    while *polls_left > 0 && modified().is_some() && !has_grown() && is_fresh(log) {
        *polls_left -= 1;
        std::thread::sleep(GROWTH_WAIT / GROWTH_POLLS);
    }
    has_grown()
}

/// Returns whether the last line's timestamp is within two seconds of now, in either local time or UTC.
fn is_fresh(log: &Log) -> bool {
    const MAX_AGE_SECONDS: i64 = 2;
    let now = chrono::Local::now();
    let is_now = |at| {
        [now.naive_local(), now.naive_utc()]
            .iter()
            .any(|now| now.signed_duration_since(at).num_seconds().abs() <= MAX_AGE_SECONDS)
    };
    log.last_time.is_some_and(|last| is_now(last.utc_or_local()))
}
