//! No arguments on a database host: the log of its own server is meant.

use std::io::{self, Read};
use std::os::fd::AsFd;
use std::os::unix::fs::FileTypeExt;
use std::path::PathBuf;

use anyhow::{Result, ensure};

use super::terminal::complain;
use crate::engine::session::Session;
use crate::input::STDIN;
use crate::machine::probe::own_log;
use crate::node::kind::HEAD;

/// The name by which lines of the journal are cited.
const JOURNAL: &str = "(journal)";

const OTHERS: &str = "half of all causes stand only in the logs of the other nodes: galera-rca collect fetches them";

/// Standard input is a terminal, or `/dev/null` as under cron and `ssh -n`.
pub fn nothing_is_piped() -> bool {
    let input = io::stdin().as_fd().try_clone_to_owned().and_then(|input| std::fs::File::from(input).metadata());
    input.is_ok_and(|about| about.file_type().is_char_device())
}

/// Finds the log of this machine's server and says which it is. The journal goes into the session, files are returned.
pub fn find(session: &mut Session<'_>) -> Option<Vec<PathBuf>> {
    let files = files();
    if files.is_empty() {
        if feed_journal(session).unwrap_or(0) == 0 {
            complain("no log of a server was found on this machine; on a database host try sudo, else name the logs");
            return None;
        }
        complain(&format!("reading the journal: journalctl {}", own_log::JOURNAL));
    }
    complain(OTHERS);
    Some(files)
}

/// What `follow` means without an input: a pipe, else the file that this machine's server logs to.
pub fn to_follow() -> Result<Vec<PathBuf>> {
    let files = if nothing_is_piped() { files() } else { vec![STDIN.into()] };
    ensure!(
        !files.is_empty(),
        "no error log of a server was found on this machine; name it, here or in the settings (galera-rca config --help)\n\
         for a server that logs to the journal: journalctl -fu mariadb -o json | galera-rca follow -"
    );
    Ok(files)
}

fn files() -> Vec<PathBuf> {
    let tell = |file: &own_log::OwnLog| complain(&format!("reading {}: {}", file.path.display(), file.told_by));
    own_log::files().into_iter().inspect(tell).map(|file| file.path).collect()
}

/// Gives the number of bytes.
fn feed_journal(session: &mut Session<'_>) -> io::Result<usize> {
    let mut journal = own_log::journal()?;
    let (mut piece, mut all) = (vec![0; HEAD], 0);
    while let Some(length @ 1..) = journal.stdout.as_mut().map(|out| out.read(&mut piece)).transpose()? {
        session.feed(JOURNAL, &piece[..length]);
        all += length;
    }
    journal.wait().map(|_| all)
}
