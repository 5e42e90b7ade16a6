//! Locates the error log of the server on this host: from its running process, or else from its option files. The
//! journal is the fallback.

use std::fs;
use std::path::{Path, PathBuf};

use galera_rca_node::configuration::load::OPTION_FILES;
use galera_rca_node::configuration::{Configuration, ServerSettings, load};

use super::file::LocalFiles;
use super::local_node::{default_datadir, host_name};
use super::{kolla, process};

/// The error log file of a server on this host.
pub struct LocalErrorLog {
    pub path: PathBuf,
    /// Describes for the user how the path was found.
    pub origin: String,
}

/// Returns the error logs of the running servers, or else the configured one. The result is empty if the server logs to
/// the journal.
pub fn find_error_logs() -> Vec<LocalErrorLog> {
    let mut logs = find_error_logs_to_follow();
    // Keep a path that cannot be checked, so that the permission error is reported when it is read.
    logs.retain(|log| log.path.try_exists().unwrap_or(true));
    logs
}

/// Works like [`find_error_logs`], but also returns a configured file that the server has yet to create.
pub fn find_error_logs_to_follow() -> Vec<LocalErrorLog> {
    let log_of_process = |server: process::ProcessInfo| {
        // The server redirects its standard error to its error log.
        let path = fs::read_link(format!("/proc/{}/fd/2", server.pid)).ok().filter(|path| path.is_file())?;
        // `galera_recovery` gives its server a temporary log, which it deletes a moment later.
        path.file_name().filter(|name| !name.as_encoded_bytes().starts_with(b"wsrep_recovery."))?;
        Some(LocalErrorLog { path, origin: format!("{} (process {}) logs to it", server.program, server.pid) })
    };
    let running: Vec<LocalErrorLog> = process::trusted_servers().into_iter().filter_map(log_of_process).collect();
    if !running.is_empty() {
        return running;
    }
    if let Some(path) = kolla::error_log() {
        return vec![LocalErrorLog { path: path.to_owned(), origin: "Kolla-Ansible keeps the log there".to_owned() }];
    }
    Vec::from_iter(configured_error_log(&read_option_files(), &host_name()))
}

/// Reads the default option files of this host. Files that are missing or unreadable are left out.
pub fn read_option_files() -> Configuration {
    load(&LocalFiles, &option_files())
}

/// Returns the paths of the default option files of this host's server, which need not exist. On a host of Kolla, the
/// standard files can only be those of a client.
pub fn option_files() -> Vec<&'static Path> {
    kolla::option_file().map_or_else(|| OPTION_FILES.map(Path::new).to_vec(), |file| vec![file])
}

/// Resolves `log_error` as the server does: relative to the data directory, with `.err` appended if it has no
/// extension, and named after the host if it has no value. Returns `None` if it is unset or disabled.
fn configured_error_log(configuration: &Configuration, host: &str) -> Option<LocalErrorLog> {
    let server = ServerSettings::new(configuration, None);
    let script_option = || {
        let line = configuration
            .options
            .iter()
            .rfind(|option| option.group.ends_with("safe") && option.name == "log_error")?;
        Some((line.value.as_deref()?, &line.position))
    };
    let (value, place) =
        server.get("log_error").map(|setting| (setting.value.as_str(), &setting.position)).or_else(script_option)?;
    let name = match value {
        "0" => return None,
        "" | "1" => PathBuf::from(format!("{}.err", server.value("log_basename").unwrap_or(host))),
        name if Path::new(name).extension().is_none() => Path::new(name).with_extension("err"),
        name => name.into(),
    };
    let path = Path::new(server.value("datadir").unwrap_or(default_datadir())).join(name);
    Some(LocalErrorLog { path, origin: format!("log_error in {}:{}", place.file, place.line) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log_error_is_resolved_like_the_server_does() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        for (text, path) in [
            ("[mysqld]\nlog-error=/var/log/mysql/error.log", Some("/var/log/mysql/error.log")),
            ("[mysqld]\ndatadir=/data\nlog_error=db", Some("/data/db.err")),
            ("[mysqld]\nlog_error", Some("/var/lib/mysql/db1.err")),
            ("[mysqld_safe]\nlog_error=/var/log/mysqld.log", Some("/var/log/mysqld.log")),
            ("[mysqld]\nskip_log_error", None),
            ("[mysqld]", None),
        ] {
            fs::write(file.path(), text).expect("written");
            let error_log = configured_error_log(&load(&LocalFiles, &[file.path()]), "db1");
            assert_eq!(error_log.map(|log| log.path), path.map(PathBuf::from), "{text}");
        }
    }
}
