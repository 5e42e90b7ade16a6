//! The data folder that all nodes begin with.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use tempfile::TempDir;

use super::tools::{finish, give_to_server, run};
use super::{Cluster, Release};

/// A data folder with a history. Nodes that begin with copies of it join without a transfer of the whole state.
///
/// It is made once for each server version and kept in the build folder.
pub fn data(release: &Release) -> PathBuf {
    static MAKING: Mutex<()> = Mutex::new(());
    let version = finish(release.command("mariadbd").arg("--version"));
    let version: String = version.chars().filter(char::is_ascii_alphanumeric).collect();
    let kept = Path::new(env!("CARGO_TARGET_TMPDIR")).join(version);
    let _alone = MAKING.lock();
    if !kept.exists() {
        make(release, &kept);
    }
    kept
}

fn make(release: &Release, kept: &Path) {
    let folder = TempDir::new().expect("a folder");
    give_to_server(folder.path());
    let empty = folder.path().join("data");
    finish(release.command("mariadb-install-db").args([
        "--no-defaults",
        "--user=mysql",
        "--auth-root-authentication-method=normal",
        "--skip-test-db",
        "--innodb-log-file-size=4M",
        &format!("--tmpdir={}", folder.path().display()),
        &format!("--datadir={}", empty.display()),
    ]));
    let mut cluster = Cluster::with_data(release, 1, &empty);
    cluster.start();
    // The owner of the data may log in, as packages have it.
    cluster.nodes[0].sql(
        "CREATE USER IF NOT EXISTS mysql@localhost IDENTIFIED VIA unix_socket; GRANT ALL ON *.* TO mysql@localhost WITH GRANT OPTION",
    );
    cluster.nodes[0].stop();
    let beside = tempfile::tempdir_in(kept.parent().expect("the build folder")).expect("a folder");
    let whole = beside.path().join("data");
    run("cp", [Path::new("-a"), &cluster.nodes[0].data(), &whole]);
    // Another process may have been quicker; its folder is as good.
    assert!(fs::rename(&whole, kept).is_ok() || kept.exists(), "{} can't be made", kept.display());
}
