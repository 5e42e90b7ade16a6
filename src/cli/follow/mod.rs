//! `galera-rca follow`: judges logs while they are written.

mod checkpoint;
mod hook;
mod inputs;
mod listener;
mod metrics;
mod session;
mod until;

use std::io::{self, IsTerminal};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use chrono::TimeDelta;
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

use super::arguments::Follow;
use super::output::{Kept, Readers};
use super::redact::is_once_only;
use super::{EXIT_FOUND, EXIT_QUIET, analyze, rules, terminal};
use crate::engine::follow::alerts::Patience;
use crate::engine::scan::scanner::Scanner;
use crate::input::tail::Wake;
use crate::rules::nearest::nearest_few;
use crate::rules::schema::Severity;
use checkpoint::State;
use hook::Hook;
use listener::Listener;
use metrics::Metrics;
use session::Session;
use until::Until;

/// `--timeout` passed, and what was waited for did not happen.
const EXIT_TIMEOUT: u8 = 3;

/// The state is written at least so often.
const SAVE: Duration = Duration::from_secs(30);

/// Runs until a signal, the end of all streams, `--exit-on` or `--timeout`.
pub fn run(options: &Follow) -> Result<u8> {
    let mut options = options.clone();
    if options.inputs.is_empty() && options.nodes.is_empty() {
        if io::stdin().is_terminal() {
            return analyze::usage();
        }
        options.inputs.push(PathBuf::from("-"));
    }
    let scanner = Scanner::new(rules::whole_table(&options.rules)?)?;
    let until = until(&options, &scanner)?;
    let (state, problem) = options.state.as_deref().map(State::load).transpose()?.unwrap_or_default();
    let listener = Listener::new(
        options.format,
        terminal::options(&options.terminal),
        options.on_diagnosis.clone().map(Hook::new),
        Metrics::new(options.metrics.clone(), options.metrics_listen)?,
    );
    let patience = Patience {
        settled: TimeDelta::seconds(options.settled.into()),
        quiet: TimeDelta::seconds(options.quiet.into()),
        least: Severity::from(options.min_severity),
    };
    let files = options.inputs.iter().chain(options.nodes.iter().map(|(_, path)| path));
    let wake = Wake::new(files.filter(|path| !is_once_only(path)).cloned().collect());
    let logs = inputs::followed(&scanner, &options, &state.logs, &wake.poke())?;
    let mut session = Session::new(&scanner, logs, state.alerts, patience, listener);
    session.until = until;
    if let Some(problem) = problem {
        session.note(problem)?;
    }
    watch(&mut session, &options, &wake)
}

fn watch(session: &mut Session<'_>, options: &Follow, wake: &Wake) -> Result<u8> {
    let stop = Arc::new(AtomicBool::new(false));
    // Whoever starts it by nohup wants it to outlive the terminal.
    let hangup = (!ignores_hangup()).then_some(SIGHUP);
    for signal in [SIGINT, SIGTERM].into_iter().chain(hangup) {
        signal_hook::flag::register(signal, Arc::clone(&stop)).context("cannot wait for signals")?;
    }
    let mut state = options.state.clone().map(|path| Kept::new(path, Readers::Owner));
    let deadline = options.timeout.map(|seconds| Instant::now() + Duration::from_secs(seconds));
    let mut saved: Option<Instant> = None;
    let code = loop {
        session.step()?;
        if let Some(problem) = wake.problem() {
            terminal::complain(&problem.to_string());
        }
        if session.is_met() {
            break Some(if session.until == Some(Until::Synced) { EXIT_QUIET } else { EXIT_FOUND });
        }
        if stop.load(Ordering::Relaxed) || session.has_ended() {
            break None;
        }
        if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            break session.until.is_some().then_some(EXIT_TIMEOUT);
        }
        // At once, too: where the state can't be saved, that is told while somebody looks.
        if saved.is_none_or(|saved| saved.elapsed() >= SAVE) {
            if let Some(problem) = save(session, &mut state) {
                session.note(problem)?;
            }
            saved = Some(Instant::now());
        }
        wake.wait(session.rest());
    };
    session.finish()?;
    let unsaved = save(session, &mut state);
    for problem in unsaved.into_iter().chain(session.listener.finish()) {
        terminal::complain(&problem);
    }
    // The last lines are judged only now.
    Ok(code.unwrap_or_else(|| ended(session)))
}

/// Something bad is still open, or nothing.
fn ended(session: &Session<'_>) -> u8 {
    let bad = session.alerts.open().iter().any(|alert| alert.severity >= Severity::Error);
    if bad { EXIT_FOUND } else { EXIT_QUIET }
}

fn save(session: &Session<'_>, file: &mut Option<Kept>) -> Option<String> {
    State::save(file.as_mut()?, session.logs.iter().filter_map(|log| log.begin.clone()).collect(), &session.alerts)
}

/// The first of the ignored signals, as the kernel tells them.
fn ignores_hangup() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:")).unwrap_or_default();
    u64::from_str_radix(ignored.trim(), 16).is_ok_and(|signals| signals & 1 == 1)
}

fn until(options: &Follow, scanner: &Scanner) -> Result<Option<Until>> {
    let Some(text) = &options.exit_on else { return Ok(None) };
    let ids = || scanner.table.rules.iter().map(|one| one.rule.id.as_str());
    match Until::parse(text, |id| ids().any(|known| known == id)) {
        Some(until) => Ok(Some(until)),
        None => bail!(
            "--exit-on takes synced, info, warning, error, critical or the id of a rule; the nearest to '{text}' are {}",
            nearest_few(text, ids(), 3).join(", ")
        ),
    }
}
