//! Finds the gaps in the evidence: the periods about which a log says nothing although its server may have been running.

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_rules::schema::{Role, Severity};
use galera_rca_rules::table::RuleTable;

use super::ClusterModel;
use crate::ids::logs_with_ids;
use crate::log::Log;
use crate::process::ServerProcess;

/// Limits the missing rotation numbers per log, because a file name can contain any number.
const MAX_MISSING_ROTATIONS: usize = 8;

/// What is missing from one log.
#[derive(Debug)]
pub struct LogGaps<'a> {
    pub log: &'a Log,
    /// The cluster time at which the log begins, if its server may already have been running.
    pub late_start: Option<NaiveDateTime>,
    /// The cluster time at which the log stops without a shutdown, if the logs of its peers continue.
    pub early_end: Option<NaiveDateTime>,
    /// The first rotation numbers that are missing between the lowest and the highest file given.
    pub missing_rotations: Vec<u32>,
    /// Number of lines that journald's rate limit dropped.
    pub suppressed_lines: u64,
    /// The time of journald's last notice of dropped lines, as printed.
    pub last_suppression: Option<Timestamp>,
}

impl<'a> ClusterModel<'a> {
    /// Returns the gaps of each log, in the order of the logs.
    pub fn gaps(&self) -> Vec<LogGaps<'a>> {
        logs_with_ids(self.logs).map(|(id, log)| LogGaps::new(log, self.silent_end(id).is_some())).collect()
    }

    /// Returns the cluster time before which server processes or the lines of errors were discarded to limit memory use,
    /// or `None` if all are retained.
    pub fn forgotten_until(&self, table: &RuleTable) -> Option<NaiveDateTime> {
        let mut until = None;
        for (log_id, log) in logs_with_ids(self.logs) {
            let oldest_process = log.processes.first().filter(|_| log.dropped_processes > 0);
            until = until.max(log.cluster_time(oldest_process.and_then(|process| process.started?.time)));
            for id in self.match_ids(log_id) {
                let Some(bursts) = self.bursts(log_id, id).filter(|bursts| bursts.dropped_hits > 0) else { continue };
                let rule = table.rule(id).map(|compiled| &compiled.rule);
                // The first burst is always kept, so the gap ends at the second.
                if rule.is_some_and(|rule| rule.role == Role::Cause && rule.severity >= Severity::Error) {
                    until = until.max(bursts.list.get(1).and_then(|burst| burst.first.instant()));
                }
            }
        }
        until
    }
}

impl<'a> LogGaps<'a> {
    fn new(log: &'a Log, is_silent: bool) -> Self {
        let is_first_silent = is_silent && log.processes.len() == 1;
        let was_running = |process: &ServerProcess| process.synced || process.ending != ProcessEnding::Running;
        let starts_mid_run =
            log.dropped_processes == 0 && (is_first_silent || log.processes.first().is_some_and(was_running));
        let rotations: Vec<u32> = log.files.iter().map(|file| file.rotation).collect();
        let span = rotations.iter().copied().min().unwrap_or(0)..rotations.iter().copied().max().unwrap_or(0);
        let (mut suppressed_lines, mut last_suppression) = (0_u64, None);
        for (_, timed) in log.event_log.of_kinds(&["lines-suppressed"]) {
            if let Event::LinesSuppressed { lines } = timed.event {
                (suppressed_lines, last_suppression) = (suppressed_lines.saturating_add(lines), timed.time);
            }
        }
        Self {
            log,
            late_start: log.cluster_time(log.files.iter().find_map(|file| file.first_time)).filter(|_| starts_mid_run),
            early_end: log.end_time().filter(|_| is_silent),
            missing_rotations: span.filter(|number| !rotations.contains(number)).take(MAX_MISSING_ROTATIONS).collect(),
            suppressed_lines,
            last_suppression,
        }
    }
}
