//! Checks claims about the free space, free inodes and mount mode of a file system.

use std::path::Path;

use galera_rca_node::storage::is_full;
use galera_rca_text::prose::format_bytes;
use rustix::fs::{StatVfs, StatVfsMountFlags, statvfs};

use super::ProbeResult;

/// A server deletes a file that it could not finish, so less room than this does not rule out the error that it logged.
const MIN_FREE_BYTES: u64 = 8 << 20;
const MIN_FREE_INODES: u64 = 16;

/// Checks the claim that the file system is full for users other than root.
pub(crate) fn check_disk_full(path: &Path) -> ProbeResult {
    with_file_system(path, |stats, description| {
        let (free, total) = (stats.f_bavail * stats.f_frsize, stats.f_blocks * stats.f_frsize);
        ProbeResult::decided(
            is_full(stats.f_blocks.saturating_sub(stats.f_bfree), stats.f_bavail)
                || stats.f_bavail.saturating_mul(stats.f_frsize) < MIN_FREE_BYTES,
            format!("{description} has {} of {} free", format_bytes(free as f64), format_bytes(total as f64)),
        )
    })
}

/// Checks the claim that the file system is out of inodes.
pub(crate) fn check_inodes_full(path: &Path) -> ProbeResult {
    with_file_system(path, |stats, description| {
        let why = format!("{description} has {} of {} inodes free", stats.f_favail, stats.f_files);
        let has_too_few = stats.f_files > 0 && stats.f_favail < MIN_FREE_INODES;
        ProbeResult::decided(has_too_few || is_full(stats.f_files.saturating_sub(stats.f_ffree), stats.f_favail), why)
    })
}

/// Checks the claim that the file system is mounted read-only.
pub(crate) fn check_read_only(path: &Path) -> ProbeResult {
    with_file_system(path, |stats, description| {
        let is_read_only = stats.f_flag.contains(StatVfsMountFlags::RDONLY);
        ProbeResult::decided(
            is_read_only,
            format!("{description} is mounted {}", if is_read_only { "read-only" } else { "read-write" }),
        )
    })
}

/// Checks the claim that the file at `path` cannot grow to `bytes`. Space already allocated to it counts as available.
pub(crate) fn check_insufficient_space(path: &Path, bytes: u64) -> ProbeResult {
    let allocated = path.metadata().map_or(0, |metadata| std::os::unix::fs::MetadataExt::blocks(&metadata) * 512);
    with_file_system(path, |stats, description| {
        let free = stats.f_bavail * stats.f_frsize + allocated;
        ProbeResult::decided(
            free < bytes,
            format!(
                "{} is needed, and {description} has {} free",
                format_bytes(bytes as f64),
                format_bytes(free as f64)
            ),
        )
    })
}

/// Passes the statistics and a description of the file system to `evaluate`. For a path that does not exist yet, uses
/// its nearest existing ancestor.
fn with_file_system(path: &Path, evaluate: impl Fn(&StatVfs, &str) -> ProbeResult) -> ProbeResult {
    let Some(existing) = path.ancestors().find(|path| path.exists()) else {
        return ProbeResult::unknown(format!("{} does not exist", path.display()));
    };
    match statvfs(existing) {
        Ok(stats) => evaluate(&stats, &format!("the file system of {}", existing.display())),
        Err(error) => ProbeResult::unknown(format!("{}: {error}", existing.display())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_path_uses_nearest_existing_ancestor() {
        let dir = tempfile::TempDir::new().expect("a folder");
        let path = dir.path().join("new/galera.cache");
        assert_eq!(check_insufficient_space(&path, 1).holds, Some(false));
        assert_eq!(check_insufficient_space(&path, u64::MAX).holds, Some(true));
    }
}
