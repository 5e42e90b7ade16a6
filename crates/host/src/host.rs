//! Gives configuration checks access to the local host: the files and programs that a configuration refers to.

use std::path::Path;
use std::time::Duration;

use galera_rca_diagnosis::check::node_files::HostEnv;
use galera_rca_log::parse::version::Series;
use galera_rca_readiness::NodeConfig;
use galera_rca_readiness::tls::{TlsFile, TlsFileReadError};

use super::probe::access::{self, SystemUser};
use super::probe::file::{self, CopiedFiles};
use super::probe::program::CommandSpec;
use super::probe::{local_node, program};

/// The host on which this program runs.
pub struct LocalHost;

impl HostEnv for LocalHost {
    fn tls_file(&self, node: &NodeConfig, path: &Path) -> Option<TlsFile> {
        if node.is_local {
            let user = SystemUser::find(node.server.value("user").unwrap_or("mysql"));
            let denied =
                user.map(|user| access::check_unreadable(&user, path)).filter(|result| result.holds == Some(true));
            return Some(TlsFile { access_denied: denied.map(|result| result.reason), ..read_local_tls_file(path) });
        }
        // Files copied from another host are next to its option file. Their owner and mode are meaningless.
        let option_file = Path::new(&node.configuration.files.first()?.path);
        Some(read_tls_file(&CopiedFiles { dir: option_file.parent()?.to_path_buf() }.locate(path)?))
    }

    fn host_name(&self, node: &NodeConfig) -> Option<String> {
        node.is_local.then(local_node::host_name)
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
    let world_readable = access::check_world_readable(path);
    TlsFile {
        world_readable: (world_readable.holds == Some(true)).then_some(world_readable.reason),
        ..read_tls_file(path)
    }
}

pub(crate) fn read_tls_file(path: &Path) -> TlsFile {
    TlsFile::new(path, file::read(path).map_err(TlsFileReadError::from))
}
