//! `stall --watch`: repeatedly shows a table of the nodes, with the diagnosis below it while commits are blocked.
//!
//! No terminal mode is changed, so nothing has to be restored, however the program or its connection ends.

use std::io::{self, IsTerminal, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result};
use galera_rca_diagnosis::check::node_files::NodeFiles;
use galera_rca_diagnosis::check::stall::sample::NodeSample;
use galera_rca_diagnosis::pipeline::analyze_node_files;
use galera_rca_document::Document;
use galera_rca_document::printable::printable;
use galera_rca_host::host::LocalHost;
use galera_rca_host::probe::live::LivePoller;
use galera_rca_node::container::Container;
use galera_rca_report::{screen, text, watch};
use galera_rca_rules::schema::Severity;
use signal_hook::consts::{SIGINT, SIGTERM};

use super::options::{StallArgs, stall_exit_status};
use crate::polling::{BackgroundPoller, save_timestamped_snapshots};
use crate::{options, terminal};

const DEFAULT_POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Polls and redraws until SIGINT or SIGTERM. Returns the exit status for the last poll, or 2 if none completed.
pub(crate) fn run(options: &StallArgs, poller: LivePoller, queried_containers: Vec<Option<Container>>) -> Result<u8> {
    let stop = Arc::new(AtomicBool::new(false));
    for signal in [SIGINT, SIGTERM] {
        signal_hook::flag::register(signal, Arc::clone(&stop)).context("cannot install signal handlers")?;
    }
    let stalls = options::load_custom_stall_rules(&options.rules)?;
    let mut node_files = NodeFiles { stalls, queried_containers, ..NodeFiles::default() };
    let background = BackgroundPoller::start(poller, options.polling.interval.unwrap_or(DEFAULT_POLL_INTERVAL));
    let (mut view, mut exit_status) = (StallWatchView::default(), terminal::EXIT_ERROR);
    while !stop.load(Ordering::Relaxed) {
        let Some(snapshots) = background.recv_timeout(Duration::from_millis(100))? else { continue };
        node_files.statuses = snapshots;
        let document = analyze_node_files(&node_files, &LocalHost, &options.ignore.to_options());
        if let Some(directory) = view.update(&document).then_some(options.save.as_ref()).flatten() {
            let saved = save_timestamped_snapshots(directory, &node_files.statuses);
            view.save_status =
                saved.map_or_else(|error| format!("{error:#}"), |saved_to| format!("saved in {}", saved_to.display()));
        }
        let lines = view.render(&node_files, &document, terminal::text_options(&options.output.terminal))?;
        view.draw(&lines)?;
        exit_status = stall_exit_status(options, &document);
    }
    writeln!(io::stdout())?;
    Ok(exit_status)
}

/// The display state that persists between polls.
#[derive(Default)]
struct StallWatchView {
    /// The rule id and node of the current problem, if there is one.
    current_problem: Option<(String, String)>,
    /// A line about the most recent failure, for a user who was not watching at the time.
    last_failure: String,
    /// Where the latest snapshots were saved, or why saving failed.
    save_status: String,
    is_drawn: bool,
}

impl StallWatchView {
    /// Records the first diagnosis of a report. Returns whether it is a problem that differs from that of the previous
    /// poll.
    fn update(&mut self, document: &Document) -> bool {
        let first = document.diagnoses.first().filter(|first| first.severity > Severity::Info);
        if let Some(failure) = first.filter(|first| first.severity >= Severity::Error) {
            self.last_failure = format!("Last problem, seen at {}: {}", current_time(), failure.title);
        }
        let previous = std::mem::replace(
            &mut self.current_problem,
            first.map(|first| (first.rule.clone(), first.node.to_string())),
        );
        self.current_problem.is_some() && self.current_problem != previous
    }

    fn render(&self, node_files: &NodeFiles, document: &Document, options: text::TextOptions) -> Result<Vec<String>> {
        let wrapped = |text: &str| {
            text::wrap(&printable(text.as_bytes()), options.width).into_iter().filter(|line| !line.is_empty())
        };
        let mut lines: Vec<String> =
            wrapped(&format!("{}  Ctrl-C to quit  {}", current_time(), self.save_status)).collect();
        lines.extend(
            watch::status_table(&NodeSample::from_files(node_files), options).into_iter().chain([String::new()]),
        );
        if self.current_problem.is_some() {
            let mut diagnosis = Vec::new();
            screen::write(&mut diagnosis, document, options)?;
            lines.extend(String::from_utf8_lossy(&diagnosis).lines().map(str::to_owned));
        } else {
            lines.extend(wrapped("No blocked commits detected.").chain(wrapped(&self.last_failure)));
        }
        Ok(lines)
    }

    /// Redraws in place on a terminal. Other outputs get one frame after another.
    fn draw(&mut self, lines: &[String]) -> io::Result<()> {
        let can_move_cursor = io::stdout().is_terminal() && std::env::var_os("TERM").is_some_and(|term| term != "dumb");
        let frame = match terminal_size::terminal_size().filter(|_| can_move_cursor) {
            Some((_, height)) => {
                let rows = usize::from(height.0).saturating_sub(1);
                // Before the first frame, scroll the existing screen contents into the scrollback so that they are not
                // overwritten.
                let scroll = "\n".repeat(if std::mem::replace(&mut self.is_drawn, true) { 0 } else { rows });
                let visible: String = lines.iter().take(rows).flat_map(|line| ["\x1b[K", line, "\n"]).collect();
                format!("{scroll}\x1b[H{visible}\x1b[J")
            }
            None => lines.join("\n") + "\n\n",
        };
        let mut out = io::stdout().lock();
        out.write_all(frame.as_bytes()).and_then(|()| out.flush())
    }
}

fn current_time() -> String {
    chrono::Local::now().format("%H:%M:%S").to_string()
}
