//! Sends text that does not fit the terminal through a pager, as git does.

use std::io::{self, IsTerminal, Write};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use textwrap::core::display_width;

/// The exit codes with which a shell reports that a command is not executable or was not found.
const SHELL_START_FAILURE_CODES: [i32; 2] = [126, 127];

/// Set by [`disable`].
static IS_DISABLED: AtomicBool = AtomicBool::new(false);

/// Makes [`show`] print directly for the rest of the process (`--no-pager`).
pub(crate) fn disable() {
    IS_DISABLED.store(true, Ordering::Relaxed);
}

/// Writes `text` to standard output, through a pager if the output is a terminal that is too small for it. The pager is
/// `$GALERA_RCA_PAGER`, `$PAGER` or `less`. If it cannot be started, the text is printed directly.
pub(crate) fn show(text: &[u8]) -> io::Result<()> {
    let pager = ["GALERA_RCA_PAGER", "PAGER"].iter().find_map(|name| std::env::var(name).ok());
    let pager = pager.as_deref().unwrap_or("less").trim();
    let is_enabled = !IS_DISABLED.load(Ordering::Relaxed) && !matches!(pager, "" | "cat");
    if is_enabled && exceeds_terminal_height(text) && run_pager(pager, text).unwrap_or(false) {
        return Ok(());
    }
    crate::terminal::stdout().write_all(text)
}

fn exceeds_terminal_height(text: &[u8]) -> bool {
    let can_page = io::stdout().is_terminal() && std::env::var_os("TERM").is_some_and(|term| term != "dumb");
    let Some((width, height)) = terminal_size::terminal_size().filter(|_| can_page) else { return false };
    let rows = |line: &str| display_width(line).div_ceil(usize::from(width.0).max(1)).max(1);
    String::from_utf8_lossy(text).lines().map(rows).sum::<usize>() >= usize::from(height.0)
}

/// Pipes `text` to the pager and waits for it. Returns `false` if the shell could not start the pager.
fn run_pager(pager: &str, text: &[u8]) -> io::Result<bool> {
    // Leave Ctrl-C to the pager. If this process exited first, the shell and the pager would compete for the terminal.
    signal_hook::flag::register(signal_hook::consts::SIGINT, Arc::default())?;
    let mut command = Command::new("/bin/sh");
    command.args(["-c", &format!("trap : INT; {pager}")]).stdin(Stdio::piped());
    // Options of `less`: quit if the text fits (F), pass colors through (R), and keep the text on the screen after exit
    // (X).
    command.env("LESS", std::env::var_os("LESS").unwrap_or_else(|| "FRX".into()));
    let mut child = command.spawn()?;
    if let Some(mut input) = child.stdin.take() {
        // The user may quit the pager before it has read everything.
        let _ = input.write_all(text);
    }
    Ok(!child.wait()?.code().is_some_and(|code| SHELL_START_FAILURE_CODES.contains(&code)))
}
