//! Gives configuration checks access to the local host: the files and programs that a configuration refers to.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, absolute};
use std::time::Duration;

use galera_rca_log::parse::version::Series;
use galera_rca_node::host_facts::Scope;
use galera_rca_readiness::conditions::{Decision, add_access_subjects, decide_readable};
use galera_rca_readiness::tls::{TlsFile, TlsFileReadError};
use galera_rca_readiness::{HostEnv, NodeConfig};

use super::probe::file::{self, CopiedFiles};
use super::probe::program::CommandSpec;
use super::probe::user::SystemUser;
use super::probe::{host_facts, local_node, program};

/// The host on which this program runs.
pub struct LocalHost;

impl HostEnv for LocalHost {
    fn tls_file(&self, node: &NodeConfig, path: &Path) -> Option<TlsFile> {
        if node.is_local {
            let access_denied = find_denial(path, node.server.value("user").unwrap_or("mysql"));
            return Some(TlsFile { access_denied, ..read_local_tls_file(path) });
        }
        // Files copied from another host are next to its option file. Their owner and mode are meaningless.
        let option_file = Path::new(&node.configuration.files.first()?.path);
        Some(read_tls_file(&CopiedFiles { dir: option_file.parent()?.to_path_buf() }.locate(path)?))
    }

    fn host_name(&self, node: &NodeConfig) -> Option<String> {
        node.is_local.then(local_node::host_name)
    }
}

/// Returns why `user` cannot read a file on this host, if that is certain.
fn find_denial(path: &Path, user: &str) -> Option<String> {
    let path = absolute(path).ok()?;
    let mut asked = Scope::default();
    add_access_subjects(&path, user, &mut asked);
    match decide_readable(&host_facts::gather_subjects(&asked), &path, user) {
        Decision::Unmet(observation) => Some(observation),
        Decision::Met(_) | Decision::Unknown(_) => None,
    }
}

/// Returns the release series of the server that is installed on this host, or `None` if it cannot be run.
pub fn installed_server_series() -> Option<Series> {
    const TIMEOUT: Duration = Duration::from_secs(10);
    ["mariadbd", "mysqld"].into_iter().find_map(|server| {
        let result = program::run(&CommandSpec::from_argv(&[server, "--version"]), TIMEOUT).ok()?;
        result.output.split_once(" Ver ")?.1.split('-').next()?.parse().ok()
    })
}

/// Reads a TLS file on this host, and records whether it is world-readable.
pub fn read_local_tls_file(path: &Path) -> TlsFile {
    const READABLE_BY_OTHERS: u32 = 0o004;
    let metadata = path.metadata().ok().filter(|metadata| metadata.mode() & READABLE_BY_OTHERS != 0);
    let world_readable = metadata.map(|metadata| {
        let (mode, owner) = (metadata.mode() & 0o7777, SystemUser::owner_of(&metadata).name);
        format!("{} (mode {mode:04o}, owner {owner})", path.display())
    });
    TlsFile { world_readable, ..read_tls_file(path) }
}

pub(crate) fn read_tls_file(path: &Path) -> TlsFile {
    TlsFile::new(path, file::read(path).map_err(TlsFileReadError::from))
}
