//! Answers the confirming commands of a diagnosis from the logs that were already read.
//!
//! A check that only searches an input log is evaluated in memory, so the user does not have to run it. Alternative
//! causes that the logs confirm or rule out move from `alternatives` to `settled`. A check stays unanswered if the
//! retained part of the log does not reach back to the fault.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::BTreeSet;

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_document::check::CheckSpec;
use galera_rca_document::{AlternativeCause, CheckOutcome, CheckResult, DecidedAlternative, DiagnosisCheck};
use galera_rca_log::block::file_line_number;
use galera_rca_log::parse::line_prefix::{Level, parse_line_prefix};
use galera_rca_log::parse::sensitive::may_contain_password;
use galera_rca_model::facts::LogFact;
use galera_rca_model::ids::LogId;
use galera_rca_model::log::Log;
use galera_rca_model::recent::MAX_LOGS;
use galera_rca_model::thresholds::{RELATED_LINE_WINDOW, UNRELATED_LINE_DISTANCE};
use galera_rca_rules::command::search::LogSearch;
use galera_rca_rules::schema::SettledBy;

use crate::finding::ObservedFault;
use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_name_list;

/// Maximum number of lines quoted in one answer. It is divided among the searched logs, with at least one line each.
const MAX_ANSWER_LINES: usize = 4;
/// Lines longer than this are counted but not quoted.
const MAX_LINE_BYTES: usize = 1_000;

/// Runs the searches of checks in the logs that were read.
pub(crate) struct LogSearches<'a> {
    /// `None` if there are more than [`MAX_LOGS`], whose lines are not retained.
    logs: Option<Vec<SearchableLog<'a>>>,
}

impl<'a> LogSearches<'a> {
    pub(crate) fn new(logs: &'a [Log]) -> Self {
        let searchable = logs.iter().map(|log| SearchableLog { log, lines: OnceCell::new() });
        Self { logs: (logs.len() <= MAX_LOGS).then(|| searchable.collect()) }
    }

    /// Answers those `checks` of a fault that search the logs. The others, which the user still has to run, are sorted first.
    pub(crate) fn answer_checks(&self, checks: &mut [DiagnosisCheck], observed: &ObservedFault) {
        let Some(fault) = self.around(observed) else { return };
        for check in checks.iter_mut().filter(|check| !check.is_answered()) {
            check.answer = fault.search(&check.spec).map(|matches| fault.to_answer(&matches)).or(check.answer.take());
        }
        checks.sort_by_key(|check| check.answer.as_ref().is_some_and(|answer| answer.result == CheckResult::Found));
    }

    /// Removes and returns those `alternatives` of a fault that the logs decide, and answers the checks of the others.
    pub(crate) fn settle_alternatives(
        &self,
        alternatives: &mut Vec<AlternativeCause>,
        observed: &ObservedFault,
    ) -> Vec<DecidedAlternative> {
        let Some(fault) = self.around(observed) else { return Vec::new() };
        let mut settled = Vec::new();
        for mut alternative in std::mem::take(alternatives) {
            let matches = fault.search(&alternative.spec);
            alternative.answer = matches.as_ref().map(|matches| fault.to_answer(matches));
            match fault.decide_alternative(&alternative, matches.as_deref()) {
                Some((holds, why)) => settled.push(DecidedAlternative { cause: alternative.cause, holds, why }),
                None => alternatives.push(alternative),
            }
        }
        settled
    }

    fn around(&self, observed: &ObservedFault) -> Option<FaultLogSearch<'_, 'a>> {
        Some(FaultLogSearch { logs: self.logs.as_ref()?, period: fault_period(observed) })
    }
}

/// Returns the start and end of a fault in clock-corrected time, or `None` if it has no timestamps.
fn fault_period(observed: &ObservedFault) -> Option<(NaiveDateTime, NaiveDateTime)> {
    let (began, duration) =
        (observed.began?, observed.last_seen?.truncated_to_second() - observed.first_seen?.truncated_to_second());
    Some((began, began.checked_add_signed(duration.abs())?))
}

/// A log whose retained lines are parsed on first use.
struct SearchableLog<'a> {
    log: &'a Log,
    lines: OnceCell<Vec<SearchableLine<'a>>>,
}

/// A retained log line, with the parts of its prefix that a search needs.
struct SearchableLine<'a> {
    /// Index into the files of the log.
    file: usize,
    number: u64,
    text: Cow<'a, str>,
    /// Clock-corrected time of this line or, if it has none, of the nearest line above that has one.
    at: Option<NaiveDateTime>,
    is_error: bool,
    /// Whether the line starts with a recognized log prefix. Continuation lines do not.
    has_prefix: bool,
}

/// A searched log and its matching lines.
type LogMatches<'t, 'a> = (&'t SearchableLog<'a>, Vec<&'t SearchableLine<'a>>);

impl<'a> SearchableLog<'a> {
    fn lines(&self) -> &[SearchableLine<'a>] {
        let mut at = None;
        let parse_line = |(file, number, text): (usize, u64, &'a [u8])| {
            let prefix = parse_line_prefix(text.trim_ascii_end());
            at = self.log.cluster_time(prefix.as_ref().and_then(|prefix| prefix.timestamp)).or(at);
            let is_error = prefix.as_ref().is_some_and(|prefix| prefix.level == Some(Level::Error));
            SearchableLine {
                file,
                number,
                text: String::from_utf8_lossy(text.trim_ascii_end()),
                at,
                is_error,
                has_prefix: prefix.is_some(),
            }
        };
        self.lines.get_or_init(|| self.log.recent.lines().map(parse_line).collect())
    }

    /// Returns whether the first retained timestamp is at least `margin` before `moment`.
    fn begins_before(&self, moment: NaiveDateTime, margin: TimeDelta) -> bool {
        self.lines().iter().find_map(|line| line.at).is_some_and(|first| moment - first >= margin)
    }

    /// Formats the position of a line as `path:line`.
    fn citation(&self, line: &SearchableLine<'_>) -> String {
        let path = self.log.files.get(line.file).map_or("", |file| &file.path);
        format!("{}:{}", sanitize(path), file_line_number(line.number))
    }
}

/// Searches the logs relative to the time of one diagnosis.
struct FaultLogSearch<'t, 'a> {
    logs: &'t [SearchableLog<'a>],
    /// Start and end of the fault in clock-corrected time, if known.
    period: Option<(NaiveDateTime, NaiveDateTime)>,
}

impl<'t, 'a> FaultLogSearch<'t, 'a> {
    /// Evaluates the command of a check against each of its logs.
    ///
    /// Returns `None` if the command is not a supported search of input logs, or if the retained lines of one of the
    /// logs do not reach back to the fault.
    fn search(&self, spec: &CheckSpec) -> Option<Vec<LogMatches<'t, 'a>>> {
        if !spec.reads_log || spec.logs.is_empty() {
            return None;
        }
        let search = LogSearch::parse(&spec.run)?;
        let search_log = |log: &LogId| {
            let searchable = self.logs.get(log.index())?;
            let covers_fault =
                searchable.log.recent.has_entire_log() || searchable.begins_before(self.period?.0, RELATED_LINE_WINDOW);
            covers_fault.then(|| (searchable, search.select(searchable.lines(), |line| &line.text)))
        };
        spec.logs.iter().map(search_log).collect()
    }

    /// Returns the time between a line and the fault: zero during the fault, and `None` if either time is unknown.
    fn distance(&self, line: &SearchableLine<'_>) -> Option<TimeDelta> {
        let ((from, to), at) = (self.period?, line.at?);
        Some((from - at).max(at - to).max(TimeDelta::zero()))
    }

    /// Summarizes matches as a count per log and a few quoted lines.
    fn to_answer(&self, matches: &[LogMatches<'_, '_>]) -> CheckOutcome {
        let describe_count = |(searched, lines): &LogMatches<'_, '_>| {
            let part = if searched.log.recent.has_entire_log() { "" } else { "end of the " };
            let count = match lines.len() {
                0 => "no matching lines".to_owned(),
                1 => "1 matching line".to_owned(),
                many => format!("{many} matching lines"),
            };
            format!("{count} in the {part}log of {}", searched.log.node_id())
        };
        let lines_per_log = (MAX_ANSWER_LINES / matches.len().max(1)).max(1);
        let output = matches.iter().flat_map(|(_, lines)| self.select_lines(lines, lines_per_log)).collect();
        CheckOutcome {
            result: CheckResult::Found,
            why: matches.iter().map(describe_count).collect::<Vec<_>>().join(", "),
            output,
        }
    }

    /// Selects up to `limit` lines to quote, in file order. Errors near the fault are preferred, then the lines closest
    /// in time.
    ///
    /// Lines with passwords are skipped. So are lines without a log prefix, because they may continue an SQL statement
    /// that redaction would not recognize.
    fn select_lines(&self, lines: &[&SearchableLine<'_>], limit: usize) -> Vec<String> {
        let mut lines: Vec<_> =
            lines.iter().filter(|line| line.has_prefix && line.text.len() <= MAX_LINE_BYTES).collect();
        lines.sort_by_key(|line| {
            let distance = self.distance(line).unwrap_or(RELATED_LINE_WINDOW);
            (distance > RELATED_LINE_WINDOW || !line.is_error, distance)
        });
        let mut shown: Vec<_> =
            lines.into_iter().filter(|line| !may_contain_password(&line.text)).take(limit).collect();
        shown.sort_by_key(|line| (line.file, line.number));
        shown.iter().map(|line| sanitize(&line.text)).collect()
    }

    /// Returns whether an alternative cause holds and why, or `None` if the logs do not decide it.
    fn decide_alternative(
        &self,
        alternative: &AlternativeCause,
        matches: Option<&[LogMatches<'_, '_>]>,
    ) -> Option<(bool, String)> {
        match alternative.settled_by? {
            SettledBy::Lines => {
                self.confirm_by_line(matches?).or_else(|| self.refute_by_absence(&alternative.spec, matches?))
            }
            SettledBy::Absence => self.refute_by_absence(&alternative.spec, matches?),
            SettledBy::Providers => self.refute_by_same_provider(&alternative.spec),
        }
    }

    /// Confirms an alternative by citing the first matching line within [`RELATED_LINE_WINDOW`] of the fault.
    fn confirm_by_line(&self, matches: &[LogMatches<'_, '_>]) -> Option<(bool, String)> {
        for (log, lines) in matches {
            for line in lines {
                if self.distance(line).is_some_and(|distance| distance <= RELATED_LINE_WINDOW) {
                    return Some((true, log.citation(line)));
                }
            }
        }
        None
    }

    /// Rules out an alternative if no log has a matching line within [`UNRELATED_LINE_DISTANCE`] of the fault.
    ///
    /// The logs of all relevant nodes must be present and cover the time of the fault, because a line that is missing
    /// from an excerpt proves nothing.
    fn refute_by_absence(&self, spec: &CheckSpec, matches: &[LogMatches<'_, '_>]) -> Option<(bool, String)> {
        let (from, to) = self.period.filter(|_| spec.has_all_logs)?;
        let has_no_related_line = |(searched, lines): &LogMatches<'_, '_>| {
            let log = searched.log;
            let mut starts = log.processes.iter().filter_map(|process| log.cluster_time(process.started?.time));
            let covers_start = searched.begins_before(from, UNRELATED_LINE_DISTANCE)
                || log.recent.has_entire_log() && starts.any(|start| start <= from);
            let is_far = |line: &&SearchableLine<'_>| {
                self.distance(line).is_some_and(|distance| distance > UNRELATED_LINE_DISTANCE)
            };
            covers_start && log.end_time().is_some_and(|end| end >= to) && lines.iter().all(is_far)
        };
        let nodes = Vec::from_iter(matches.iter().map(|(searched, _)| searched.log.node_id()));
        matches.iter().all(has_no_related_line).then(|| (false, format!("not logged on {}", format_name_list(&nodes))))
    }

    /// Rules out a version mismatch if the logs of all relevant nodes show one and the same Galera version.
    fn refute_by_same_provider(&self, spec: &CheckSpec) -> Option<(bool, String)> {
        let logs = || spec.logs.iter().filter_map(|log| self.logs.get(log.index())).map(|searched| searched.log);
        let all_versions_known =
            spec.has_all_logs && logs().all(|log| log.facts.get(LogFact::ProviderVersion).is_some());
        let versions: BTreeSet<&str> =
            logs().flat_map(|log| log.processes.iter()).filter_map(|process| process.provider.as_deref()).collect();
        let version = versions.first().filter(|_| all_versions_known && versions.len() == 1)?;
        Some((false, format!("all nodes run Galera {}", sanitize(version))))
    }
}
