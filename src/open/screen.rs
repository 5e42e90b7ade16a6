//! Draws on the terminal's alternate screen in raw mode, and restores the terminal however the process ends.
//!
//! A destructor is not enough, because signals do not unwind and a panic prints before it runs. A panic hook, a
//! signal thread and a guard process cover those cases.

use std::io::{self, Write};
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::{Mutex, mpsc};
use std::thread;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use crossterm::cursor::{Hide, Show};
use crossterm::execute;
use crossterm::style::{Print, force_color_output};
use crossterm::terminal::{
    self, Clear, ClearType, DisableLineWrap, EnableLineWrap, EnterAlternateScreen, LeaveAlternateScreen,
};
use ratatui_core::backend::Backend;
use ratatui_core::buffer::Buffer;
use ratatui_core::layout::Rect;
use ratatui_core::style::Color;
use ratatui_crossterm::CrosstermBackend;
use signal_hook::consts::{FORBIDDEN, SIGCHLD, SIGCONT, SIGPIPE, SIGTSTP, SIGTTIN, SIGTTOU, SIGURG, SIGWINCH};
use signal_hook::iterator::Signals;
use signal_hook::low_level;

/// Signals that need no handler because they do not terminate this process. Outside Linux, 29 is SIGINFO.
const NON_FATAL_SIGNALS: [i32; 7] =
    [SIGCHLD, SIGPIPE, SIGTTIN, SIGTTOU, SIGURG, SIGWINCH, if cfg!(target_os = "linux") { 0 } else { 29 }];

/// Limits the wait for the terminal to be restored after a signal, so that a blocked terminal cannot prevent the exit.
const RESTORE_TIMEOUT: Duration = Duration::from_secs(2);

/// Whether the alternate screen is active. It is read and written only under the lock of standard output, so that
/// nothing is drawn on the user's normal screen.
static IS_ACTIVE: AtomicBool = AtomicBool::new(false);

/// Whether the terminal's contents are unknown, so that the next paint must redraw every cell.
static NEEDS_FULL_REPAINT: AtomicBool = AtomicBool::new(false);

/// The process that restores the terminal if this one cannot. Safe code cannot catch SIGSEGV, SIGILL or SIGFPE.
static GUARD_PROCESS: Mutex<Option<Child>> = Mutex::new(None);

/// The script of the guard process. It waits for its input pipe to close, which happens when this process dies, and
/// then prints the restore sequence (`$1`). It restores the original `stty` modes (`$3`) only if the raw modes (`$2`)
/// are still set, because the shell may have set its own. It ignores SIGTTOU because it runs in the background.
const GUARD_SCRIPT: &str = r#"trap '' TTOU; read -r _; exec <&1; printf %s "$1"; [ "$(stty -g)" = "$2" ] && stty "$3""#;

/// Keeps the terminal on the alternate screen in raw mode until it is dropped.
pub struct AlternateScreen {
    previous_frame: Buffer,
    color: bool,
}

impl AlternateScreen {
    /// Installs the panic hook and the signal handlers, and switches to the alternate screen.
    pub fn enter(color: bool) -> io::Result<Self> {
        let previous_hook = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            restore_terminal();
            previous_hook(panic);
        }));
        spawn_signal_thread()?;
        // `color` has already been chosen with regard to `NO_COLOR`, which `--color` overrides.
        force_color_output(true);
        let screen = Self { previous_frame: Buffer::default(), color };
        enter_screen().map(|()| screen)
    }

    /// Returns whether the screen must be repainted because it was resized or invalidated. Fails if the terminal is
    /// gone.
    pub fn needs_repaint(&self) -> io::Result<bool> {
        Ok(screen_size()? != self.previous_frame.area || NEEDS_FULL_REPAINT.load(SeqCst))
    }

    /// Calls `draw` on an empty buffer and writes the cells that differ from the previous frame.
    pub fn paint(&mut self, draw: impl FnOnce(&mut Buffer)) -> io::Result<()> {
        let (mut next, mut bytes) = (Buffer::empty(screen_size()?), Vec::new());
        if NEEDS_FULL_REPAINT.swap(false, SeqCst) || next.area != self.previous_frame.area {
            self.previous_frame = next.clone();
            write!(bytes, "{}{}", anstyle::Reset, Clear(ClearType::All))?;
        }
        draw(&mut next);
        if !self.color {
            next.set_style(next.area, Color::Reset);
        }
        CrosstermBackend::new(&mut bytes).draw(self.previous_frame.diff(&next).into_iter())?;
        self.previous_frame = next;
        write_if_active(&bytes)
    }

    /// Makes the next paint redraw every cell.
    pub fn invalidate(&self) {
        NEEDS_FULL_REPAINT.store(true, SeqCst);
    }

    /// Copies `text` with the OSC 52 escape sequence, which reaches the user's local clipboard even through ssh.
    pub fn copy_to_clipboard(&self, text: &str) -> io::Result<()> {
        write_if_active(format!("\x1b]52;c;{}\x07", STANDARD.encode(text)).as_bytes())
    }

    /// Restores the terminal and stops the whole process group, as Ctrl-Z does outside raw mode.
    pub fn suspend(&self) -> io::Result<()> {
        restore_terminal();
        Ok(rustix::process::kill_current_process_group(rustix::process::Signal::TSTP)?)
    }
}

impl Drop for AlternateScreen {
    fn drop(&mut self) {
        restore_terminal();
    }
}

/// Returns the terminal size, at most 1000 by 500. A serial line reports no size and gets 80 by 24.
fn screen_size() -> io::Result<Rect> {
    let size = terminal::window_size()?;
    let (columns, rows) = if size.columns == 0 || size.rows == 0 { (80, 24) } else { (size.columns, size.rows) };
    Ok(Rect::new(0, 0, columns.min(1000), rows.min(500)))
}

/// Writes to the terminal, or discards the bytes if the alternate screen is not active.
fn write_if_active(bytes: &[u8]) -> io::Result<()> {
    let mut out = io::stdout().lock();
    if IS_ACTIVE.load(SeqCst) { out.write_all(bytes).and_then(|()| out.flush()) } else { Ok(()) }
}

fn enter_screen() -> io::Result<()> {
    let mut out = io::stdout().lock();
    let original_modes = stty_modes();
    terminal::enable_raw_mode()?;
    replace_guard(spawn_guard(original_modes).ok());
    IS_ACTIVE.store(true, SeqCst);
    NEEDS_FULL_REPAINT.store(true, SeqCst);
    execute!(out, EnterAlternateScreen, Hide, DisableLineWrap)
}

fn restore_terminal() {
    let _ = terminal::disable_raw_mode();
    let mut out = io::stdout().lock();
    if IS_ACTIVE.swap(false, SeqCst) {
        let _ = execute!(out, Print(restore_sequence()));
        replace_guard(None);
    }
}

/// Returns the escape sequences that restore the normal screen, line wrapping and the cursor.
fn restore_sequence() -> String {
    let mut bytes = Vec::new();
    let _ = execute!(bytes, Print(anstyle::Reset), EnableLineWrap, LeaveAlternateScreen, Show);
    String::from_utf8_lossy_owned(bytes)
}

/// Returns a command that runs `script` in its own process group, so that signals sent to this job do not reach it.
fn detached_shell(script: &str) -> Command {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", script, "sh"]).env_clear().env("PATH", "/usr/bin:/bin").stderr(Stdio::null()).process_group(0);
    shell
}

/// Returns the terminal modes as printed by `stty -g`, or an empty string on failure.
fn stty_modes() -> String {
    let result = detached_shell("stty -g").stdin(io::stdout()).output();
    result.map(|output| String::from_utf8_lossy(&output.stdout).trim().to_owned()).unwrap_or_default()
}

fn spawn_guard(original_modes: String) -> io::Result<Child> {
    detached_shell(GUARD_SCRIPT).args([restore_sequence(), stty_modes(), original_modes]).stdin(Stdio::piped()).spawn()
}

/// Replaces the guard process and kills the previous one.
fn replace_guard(new: Option<Child>) {
    if let Some(mut old) = GUARD_PROCESS.lock().ok().and_then(|mut guard| std::mem::replace(&mut *guard, new)) {
        let _ = old.kill().and_then(|()| old.wait());
    }
}

/// Starts a thread that restores the terminal on a signal and then performs the signal's default action.
fn spawn_signal_thread() -> io::Result<()> {
    let mut signals = Signals::new([SIGCONT])?;
    for signal in (1..=64).filter(|signal| !FORBIDDEN.contains(signal) && !NON_FATAL_SIGNALS.contains(signal)) {
        // Some numbers are not signals on this platform, or are reserved by the C library.
        let _ = signals.add_signal(signal);
    }
    thread::Builder::new().spawn(move || signals.forever().for_each(handle_signal)).map(drop)
}

/// Restores the terminal and performs the default action of `signal`. On SIGCONT, returns to the alternate screen.
fn handle_signal(signal: i32) {
    let (done, restored) = mpsc::channel();
    let _ = thread::Builder::new().spawn(move || {
        restore_terminal();
        done.send(())
    });
    if signal == SIGCONT {
        // SIGSTOP cannot be caught, and the shell has used the terminal in the meantime, so always set it up again.
        let _ = restored.recv();
        return drop(enter_screen());
    }
    let _ = restored.recv_timeout(RESTORE_TIMEOUT);
    let _ = low_level::emulate_default_handler(signal);
    if signal != SIGTSTP {
        low_level::exit(128 + signal);
    }
}
