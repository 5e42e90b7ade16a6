//! Finds the log of the local database server when a command is run without inputs.

use std::io::{self, IsTerminal};
use std::os::fd::AsFd;
use std::os::unix::fs::FileTypeExt;
use std::path::PathBuf;

use anyhow::{Result, ensure};
use galera_rca_diagnosis::check::live::container_observation;
use galera_rca_diagnosis::check::node_files::NodeOptionFiles;
use galera_rca_host::probe::host_facts::gather_local;
use galera_rca_host::probe::{journal, kolla, local_log};
use galera_rca_input::{NodeDir, with_rotated_files};
use galera_rca_model::log::Log;
use galera_rca_model::platform::{detect_platform, platform_of_container};
use galera_rca_node::layout::FileKind;
use galera_rca_readiness::NodeConfig;
use galera_rca_session::{JOURNAL, ScannedInputs, Session, SessionProblem};
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::terminal::print_message;

const OTHER_NODES_HINT: &str =
    "the cause often appears only in another node's log; run 'galera-rca collect' to fetch all logs";

/// The time after which a silent standard input is reported.
const STDIN_PATIENCE: Timespec = Timespec { tv_sec: 2, tv_nsec: 0 };

/// Returns whether standard input is a character device: a terminal, or `/dev/null` as under cron and `ssh -n`.
pub(crate) fn is_nothing_piped() -> bool {
    let input = io::stdin().as_fd().try_clone_to_owned().and_then(|input| std::fs::File::from(input).metadata());
    input.is_ok_and(|metadata| metadata.file_type().is_char_device())
}

/// Waits up to two seconds for standard input, and then says on a terminal what the program is waiting for.
pub(crate) fn report_silent_stdin() {
    let stdin = io::stdin();
    if io::stderr().is_terminal() && poll(&mut [PollFd::new(&stdin, PollFlags::IN)], Some(&STDIN_PATIENCE)) == Ok(0) {
        print_message("waiting for log lines on standard input; to read the log of this host, use --local");
    }
}

/// Finds the local server's log and prints where it is. Returns its files, or an empty list after feeding the journal
/// to `session`. Returns `None` if there is no log in either place.
pub(crate) fn find(session: &mut Session<'_>) -> Option<Vec<PathBuf>> {
    let logs = announce(local_log::find_error_logs());
    // Even with `log_error` set, systemd and `galera_recovery` report a failed start only in the journal. With several
    // servers on the host, it is not known to which of them the journal belongs.
    let since = session.window().since;
    if logs.len() <= 1 {
        session.journal = journal::read(since).ok().filter(|journal| !journal.is_empty());
    }
    if let Some(entries) = &session.journal {
        print_message("reading the server and SST messages in the journal");
        if since.is_none() && journal::is_at_limit(entries) {
            let text = format!(
                "only the latest {} entries of the journal were read; to read older ones, use --since",
                journal::MAX_ENTRIES
            );
            session.add_problem(SessionProblem::note(JOURNAL, text));
        }
    } else if logs.is_empty() {
        print_message("no server log found on this host; pass the log files, or try sudo if this is a database host");
        return None;
    }
    let mut files = Vec::new();
    for log in logs {
        let with_rotated = with_rotated_files(&log);
        // A log that has just been rotated is empty, which is an error only if there is nothing else to read.
        let is_empty = log.metadata().is_ok_and(|metadata| metadata.len() == 0);
        let has_other_lines = !with_rotated.is_empty() || session.journal.is_some();
        if !(with_rotated.contains(&log) || (is_empty && has_other_lines)) {
            files.push(log);
        }
        files.extend(with_rotated);
    }
    print_message(OTHER_NODES_HINT);
    Some(files)
}

/// Returns the configuration of this host under the name of its node, unless its `logs` are those of several servers.
pub(crate) fn configuration(logs: &[Log]) -> Option<NodeConfig> {
    let mut names = logs.iter().filter(|log| log.is_member()).map(Log::name);
    let name = names.next()?;
    names.all(|other| other == name).then(|| NodeConfig::new(Some(name), local_log::read_option_files(), None))
}

/// Adds the option file and the container of a Kolla host to the log that was found there. Only the container shows the
/// engine, and whether it has a unit.
pub(crate) fn add_kolla_host(scanned: &mut ScannedInputs) {
    let Some(log) = scanned.logs.iter_mut().find(|log| detect_platform(log).is_kolla()) else { return };
    let files = &mut scanned.node_files;
    if let Some((container, _)) = kolla::container() {
        log.platform = Some(platform_of_container(&container, [&container].into_iter(), &detect_platform(log)));
        files.observations.push(container_observation(log.name(), container));
    }
    if let Some(node) = scanned.local_configuration.take_if(|node| node.is_galera_enabled()) {
        let host = gather_local(&node).into();
        files.configurations.push(NodeOptionFiles {
            node: Some(node.name),
            configuration: node.configuration,
            is_local: true,
            host,
        });
        files.options.only_obstacles = true;
    }
}

/// Returns the name of the node on a Kolla host, whose log has the same name on every host.
pub(crate) fn kolla_node_name() -> Option<String> {
    kolla::option_file()?;
    NodeConfig::new(None, local_log::read_option_files(), None).server.value("wsrep_node_name").map(str::to_owned)
}

/// Returns the option file and the state file of a Kolla host, for a bundle.
pub(crate) fn kolla_files() -> Option<NodeDir> {
    let mut files = vec![(kolla::option_file()?.to_owned(), FileKind::OptionFile)];
    let state_file = kolla::datadir().map(|datadir| datadir.join("grastate.dat")).filter(|path| path.is_file());
    files.extend(state_file.map(|path| (path, FileKind::StateFile)));
    Some(NodeDir { root: "/".into(), name: kolla_node_name(), has_assigned_name: false, log: None, files })
}

/// Returns the local server's log files for `follow`. The list is empty if the server logs to the journal. Fails if there is
/// no log in either place.
pub(crate) fn files_to_follow() -> Result<Vec<PathBuf>> {
    let files = announce(local_log::find_error_logs_to_follow());
    ensure!(
        !files.is_empty() || journal::may_have_server_entries(),
        "no server error log found on this host; pass the log file or add it to the settings (see 'galera-rca config --help')\n\
         if the server logs to the journal, run: journalctl -fu mariadb -o json | galera-rca follow -"
    );
    Ok(files)
}

/// Returns the one of `files` that is the error log of this host's only server, if that server has a journal too.
pub(crate) fn log_with_journal<'a>(mut files: impl Iterator<Item = &'a PathBuf>) -> Option<&'a PathBuf> {
    let [log] = &local_log::find_error_logs_to_follow()[..] else { return None };
    let resolve = |path: &PathBuf| path.canonicalize().unwrap_or_else(|_| path.clone());
    files.find(|file| resolve(file) == resolve(&log.path)).filter(|_| journal::may_have_server_entries())
}

/// Prints how each log was found, and returns their paths.
fn announce(logs: Vec<local_log::LocalErrorLog>) -> Vec<PathBuf> {
    let print =
        |file: &local_log::LocalErrorLog| print_message(&format!("reading {}: {}", file.path.display(), file.origin));
    logs.into_iter().inspect(print).map(|file| file.path).collect()
}
