//! Converts what a host shows about the volumes, the limits and the threads of its server to the lines of host facts.
//!
//! None of these commands opens a file on the data volume, so they do not block if that is frozen.

use std::collections::BTreeMap;
use std::path::Path;

use super::{Rows, row};

/// The columns of `findmnt`. The source and the options of a file system are left out, because they can have credentials.
pub(super) const MOUNT_COLUMNS: &str = "TARGET,FSTYPE,VFS-OPTIONS";

/// The width of the column with the names in `/proc/PID/limits` (`fs/proc/base.c`).
const LIMIT_NAME_WIDTH: usize = 26;

/// Returns the file systems that are mounted at `datadir` or above it, from the outermost one.
pub(super) fn mounts(output: &str, datadir: &Path) -> Rows {
    let mut rows = Rows::new();
    for line in output.lines() {
        let mut cells = line.split_whitespace();
        let (Some(target), Some(kind)) = (cells.next(), cells.next()) else { continue };
        if target.starts_with('/') && datadir.starts_with(target) {
            rows.push(row([target, kind, cells.next().unwrap_or_default()]));
        }
    }
    rows.sort_by_key(|row| row[0].len());
    rows
}

/// Returns the line for the output of `df -P -k` on the directory of the error log.
pub(super) fn log_space(directory: &str, output: &str) -> Option<Rows> {
    let (columns, _) = output.lines().nth(1)?.split_once("% ")?;
    let mut numbers = columns.split_whitespace().rev().skip(1);
    let (free, used) = (numbers.next()?, numbers.next()?);
    Some(vec![row([directory, used, free])])
}

/// Returns the soft limits in `/proc/PID/limits`, except for those that the kernel derives from the size of the memory.
pub(super) fn limits(output: &str) -> Rows {
    let mut rows = Rows::new();
    for (name, values) in output.lines().skip(1).filter_map(|line| line.split_at_checked(LIMIT_NAME_WIDTH)) {
        let soft = values.split_whitespace().next().filter(|_| name.trim() != "Max pending signals");
        rows.extend(soft.map(|soft| row([name.trim(), soft])));
    }
    rows
}

/// Counts the threads in uninterruptible sleep by their wait channel, in the output of `ps -L -o stat=,wchan=`.
pub(super) fn blocked_threads(output: &str) -> Rows {
    let mut counts = BTreeMap::<&str, usize>::new();
    for (state, channel) in output.lines().filter_map(|line| line.trim().split_once(' ')) {
        if state.starts_with('D') {
            *counts.entry(channel.trim()).or_default() += 1;
        }
    }
    counts.into_iter().map(|(channel, count)| row([channel, &count.to_string()])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_mounts_above_the_data_directory_are_kept() {
        let output = "/var/lib/mysql xfs rw,noatime\n/ ext4 rw\n/var/lib/mysql2 xfs rw\nnone swap\n/home nfs4 rw\n";
        let expected = [row(["/", "ext4", "rw"]), row(["/var/lib/mysql", "xfs", "rw,noatime"])];
        assert_eq!(mounts(output, Path::new("/var/lib/mysql/")), expected);
    }

    #[test]
    fn only_threads_in_uninterruptible_sleep_are_counted() {
        let output = "Ssl  do_poll\nDsl  percpu_rwsem_wait\nDsl  percpu_rwsem_wait\n";
        assert_eq!(blocked_threads(output), [row(["percpu_rwsem_wait", "2"])]);
    }
}
