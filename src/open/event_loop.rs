//! The event loop of `open`: reads the logs, draws the viewer and handles keys until the user quits.

use std::io::{self, IsTerminal};
use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use crossterm::event::{self, Event};
use galera_rca_input::tail::{ChangeWatcher, POLL_INTERVAL, Waker};
use galera_rca_report::tui::{TerminalRequest, Viewer};
use galera_rca_scan::scanner::Scanner;

use super::OpenArgs;
use super::live::LiveAnalysis;
use super::screen::AlternateScreen;
use crate::logs::Analysis;
use crate::options;
use crate::terminal::{self, EXIT_ERROR, TerminalArgs};

/// Runs the viewer until the user quits, and returns the exit status. Fails if standard output is not a terminal.
pub fn run(options: &OpenArgs) -> Result<u8> {
    ensure!(
        io::stdout().is_terminal() && std::env::var_os("TERM").is_none_or(|term| term != "dumb"),
        "open needs a terminal (try 'ssh -t' or 'kubectl exec -it'); to write to a pipe or file, use 'galera-rca --full'"
    );
    let scanner = Scanner::new(options::load_rule_table(&options.analysis.rules)?)?;
    let watcher = ChangeWatcher::new(Vec::new());
    let analysis_options = options.incident.restrict(&options.analysis);
    let mut live = LiveAnalysis::open(&scanner, &analysis_options, &watcher.waker())?;
    while live.is_waiting_for_pipe() {
        watcher.wait(POLL_INTERVAL);
        live.read_new_lines();
    }
    let analysis = live.analyze();
    analysis.ensure_incident_exists()?;
    let Analysis { document, scanned } = analysis;
    for problem in &scanned.problems {
        terminal::print_message(problem.message());
    }
    if live.is_drained() && document.diagnoses.is_empty() && scanned.logs.iter().all(|log| log.index.row_count() == 0) {
        terminal::print_message("the input contains no log lines");
        return Ok(EXIT_ERROR);
    }
    let problem = document.inputs.iter().flat_map(|input| &input.problems).next().cloned();
    let mut viewer = Viewer::new(&scanner, document, scanned.logs);
    viewer.show_notice(&problem.unwrap_or_default());
    let color = terminal::text_options(&TerminalArgs { color: options.color, width: None }).color;
    crate::logging::mute_on_terminal();
    run_event_loop(&mut viewer, &mut live, &watcher, color).context("cannot use the terminal")?;
    Ok(terminal::exit_status(viewer.document().coverage.outcome(false)))
}

fn run_event_loop(
    viewer: &mut Viewer<'_>,
    live: &mut LiveAnalysis<'_>,
    watcher: &ChangeWatcher,
    color: bool,
) -> io::Result<()> {
    let mut screen = AlternateScreen::enter(color)?;
    let events = spawn_event_reader(watcher.waker())?;
    loop {
        let mut has_changed = viewer.continue_search() || screen.needs_repaint()?;
        for event in events.try_iter() {
            has_changed = true;
            let Event::Key(key) = event? else {
                screen.invalidate();
                continue;
            };
            match viewer.handle_key(key) {
                Some(TerminalRequest::Quit) => return Ok(()),
                Some(TerminalRequest::Suspend) => screen.suspend()?,
                Some(TerminalRequest::Repaint) => screen.invalidate(),
                Some(TerminalRequest::Copy(text)) => screen.copy_to_clipboard(&text)?,
                None => {}
            }
        }
        if let Some(notice) = live.read_new_lines() {
            viewer.show_notice(&notice);
            has_changed = true;
        }
        if live.is_analysis_due() {
            let Analysis { document, scanned: reading } = live.analyze();
            viewer.update(document, reading.logs);
            has_changed = true;
        }
        if has_changed {
            screen.paint(|buffer| viewer.draw(buffer))?;
        }
        watcher.wait(if has_changed { Duration::ZERO } else { POLL_INTERVAL });
    }
}

/// Starts a thread that reads key and resize events and calls `waker` after each. The events come from the terminal
/// device, so standard input can still be a log.
fn spawn_event_reader(waker: Waker) -> io::Result<Receiver<io::Result<Event>>> {
    let (sender, events) = mpsc::sync_channel(256);
    std::thread::Builder::new().spawn(move || while sender.send(event::read()).is_ok() && waker.wake() {})?;
    Ok(events)
}
