//! The facts about file systems. No command that `collect` runs opens a file on the data volume, so none blocks if that
//! is frozen.

use std::path::Path;

use super::HostFacts;
use super::declaration::{
    Answer, Content, Examined, Fact, FactCommand, Privilege, Rows, Scope, row, rows_by_path, unless_empty,
};

/// The columns of `findmnt`. The source and the options of a file system are left out, because they can have credentials.
const MOUNT_COLUMNS: &str = "TARGET,FSTYPE,VFS-OPTIONS";

/// Makes `stat -f` print the block size, the total, unused and available blocks, the total and free inodes, and the path.
const USAGE_FORMAT: &str = "%S:%b:%f:%a:%c:%d:%n";

pub(super) const FACTS: &[Fact] = &[
    Fact {
        name: "mount",
        commands: |scope| FactCommand::new(&["findmnt", "-l", "-n", "-o", MOUNT_COLUMNS]).only_if(scope.needs_mounts),
        rows: |scope, answers| unless_empty(mounts(answers[0].if_successful()?, scope.datadir.as_ref()?)),
        store: |facts, lines| facts.mounts = lines.parse(parse_mount),
        contents: |_| &[Content::PATH],
    },
    Fact {
        name: "fstab-entry",
        commands: |scope| {
            FactCommand::new(&["findmnt", "-s", "-l", "-n", "-o", MOUNT_COLUMNS]).only_if(scope.needs_mounts)
        },
        rows: fstab_entries,
        store: |facts, lines| facts.fstab_entries = lines.parse(parse_mount),
        contents: |_| &[Content::PATH],
    },
    Fact {
        name: "log-space",
        commands: |scope| {
            let measure = |directory| FactCommand::new(&["df", "-P", "-k", directory]).privileged(Privilege::IfDenied);
            Vec::from_iter(scope.log_directory.as_deref().map(measure))
        },
        rows: |scope, answers| log_space(scope.log_directory.as_ref()?, answers[0].status.map(|_| &answers[0].output)?),
        store: |facts, lines| facts.log_space = lines.parse(parse_space),
        contents: |_| &[Content::PATH],
    },
    Fact {
        name: "usage",
        commands: |scope| {
            let paths = scope.measured_paths.iter();
            paths.map(|path| FactCommand::on_paths(&["stat", "-f", "-c", USAGE_FORMAT], path.ancestors())).collect()
        },
        rows: |scope, answers| rows_by_path(&scope.measured_paths, answers, usage),
        store: |facts, lines| facts.usages = lines.parse(|cells| Examined::parse(cells, parse_usage)),
        contents: |_| &[Content::PATH; 2],
    },
    Fact {
        name: "mount-mode",
        commands: |scope| {
            let paths = scope.mounted_paths.iter();
            paths
                .map(|path| FactCommand::on_paths(&["findmnt", "-n", "-o", "OPTIONS,TARGET", "-T"], [&**path]))
                .collect()
        },
        rows: |scope, answers| rows_by_path(&scope.mounted_paths, answers, mount_mode),
        store: |facts, lines| facts.mount_modes = lines.parse(|cells| Examined::parse(cells, parse_mount_mode)),
        contents: |_| &[Content::PATH, Content::Keyword, Content::Keyword, Content::PATH],
    },
    Fact {
        name: "allocation",
        commands: |scope| {
            scope
                .allocated_files
                .iter()
                .map(|path| FactCommand::on_paths(&["stat", "-L", "-c", "%b:%B"], [&**path]))
                .collect()
        },
        rows: |scope, answers| rows_by_path(&scope.allocated_files, answers, allocation),
        store: |facts, lines| facts.allocations = lines.parse(|cells| Examined::parse(cells, super::parse_number)),
        contents: |_| &[Content::PATH],
    },
];

/// A file system, without its source and its own options, which can contain credentials.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mount {
    pub target: String,
    /// The type, such as `xfs`.
    pub kind: String,
    /// The flags that every file system has, such as `rw,noatime`.
    pub flags: String,
}

/// What a file system allows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MountMode {
    pub is_writable: bool,
    pub allows_execution: bool,
    /// The mount point. An older collection lacks it.
    pub target: Option<String>,
}

/// The space on the file system of a directory, in KiB.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Space {
    pub directory: String,
    pub used: u64,
    pub free: u64,
}

/// The use of a file system. The free amounts are those that users other than root can have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Usage {
    /// The path itself, or its nearest ancestor that exists.
    pub path: String,
    pub used_bytes: u64,
    pub free_bytes: u64,
    /// The used and the free inodes, unless they are unknown.
    pub inodes: Option<(u64, u64)>,
}

impl HostFacts {
    /// Returns the use of the file system of a path.
    ///
    /// # Errors
    /// The path was not examined, or could not be reached. Its parent may then be on another file system.
    pub fn usage(&self, path: &Path) -> Result<&Usage, String> {
        Examined::find(&self.usages, path)
    }

    /// Returns how the file system of a path is mounted. That of its directory counts if the path does not exist.
    ///
    /// # Errors
    /// Neither of them exists, or they were not examined.
    pub fn mount_mode(&self, path: &Path) -> Result<&MountMode, String> {
        let of_directory = || Examined::find(&self.mount_modes, path.parent()?).ok();
        Examined::find(&self.mount_modes, path).or_else(|reason| of_directory().ok_or(reason))
    }

    /// Returns the bytes that a file occupies, which is zero if it does not exist.
    ///
    /// # Errors
    /// The file was not examined.
    pub fn allocated_bytes(&self, path: &Path) -> Result<u64, String> {
        Examined::find(&self.allocations, path).copied()
    }
}

/// Returns the file systems that are mounted at `datadir` or above it, from the outermost one.
fn mounts(output: &str, datadir: &Path) -> Rows {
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

fn fstab_entries(scope: &Scope, answers: &[&Answer]) -> Option<Rows> {
    // `findmnt` exits with 1 if the table is empty.
    let is_complete = matches!(answers[0].status, Some(0 | 1)) && answers[0].error.is_empty();
    Some(mounts(&answers[0].output, scope.datadir.as_ref().filter(|_| is_complete)?))
}

/// Returns the line for the output of `df -P -k` on the directory of the error log.
fn log_space(directory: &str, output: &str) -> Option<Rows> {
    let (columns, _) = output.lines().nth(1)?.split_once("% ")?;
    let mut numbers = columns.split_whitespace().rev().skip(1);
    let (free, used) = (numbers.next()?, numbers.next()?);
    Some(vec![row([directory, used, free])])
}

/// Reads the first line in [`USAGE_FORMAT`], which is that of the path or of its nearest ancestor that exists.
fn usage(path: &Path, answer: &Answer) -> Option<Vec<String>> {
    let is_missing = answer.error.contains("No such file") && !answer.error.contains("Permission denied");
    for line in answer.output.lines() {
        let cells = Vec::from_iter(line.splitn(7, ':'));
        let numbers = Vec::from_iter(cells.iter().map_while(|cell| cell.parse::<u64>().ok()));
        let (&[block_size, blocks, unused, available, inodes, free_inodes], Some(measured)) =
            (&numbers[..], cells.get(6))
        else {
            continue;
        };
        let used = blocks.saturating_sub(unused).saturating_mul(block_size);
        let amounts = [used, available.saturating_mul(block_size), inodes.saturating_sub(free_inodes), free_inodes];
        let cells = [row([measured]), amounts.map(|amount| amount.to_string()).to_vec()].concat();
        return (Path::new(measured) == path || is_missing).then_some(cells);
    }
    None
}

/// Keeps only `rw` or `ro`, and `noexec`, because other options can have credentials. Unlike the flags of the mount, they also
/// show a file system that the kernel has made read-only after an error.
fn mount_mode(_: &Path, answer: &Answer) -> Option<Vec<String>> {
    // The last of several file systems at one mount point hides the others.
    let line = answer.if_successful()?.lines().last()?.trim();
    let (options, target) = line.rfind(" /").map_or((line, ""), |index| line.split_at(index));
    let mut options = options.trim().split(',');
    Some(row([options.next()?, options.find(|option| *option == "noexec").unwrap_or_default(), target.trim()]))
}

fn allocation(_: &Path, answer: &Answer) -> Option<Vec<String>> {
    let Some(output) = answer.if_successful() else { return answer.error.contains("No such file").then(|| row(["0"])) };
    let (blocks, size) = output.trim().split_once(':')?;
    Some(vec![blocks.parse::<u64>().ok()?.checked_mul(size.parse().ok()?)?.to_string()])
}

fn parse_mount(cells: &[&str]) -> Option<Mount> {
    let [target, kind, flags] = *cells else { return None };
    Some(Mount { target: target.into(), kind: kind.into(), flags: flags.into() })
}

fn parse_space(cells: &[&str]) -> Option<Space> {
    let [directory, used, free] = *cells else { return None };
    Some(Space { directory: directory.into(), used: used.parse().ok()?, free: free.parse().ok()? })
}

fn parse_mount_mode(cells: &[&str]) -> Option<MountMode> {
    let [mode @ ("rw" | "ro"), ref rest @ ..] = *cells else { return None };
    let target = rest.get(1).and_then(|target| super::nonempty(target));
    Some(MountMode { is_writable: mode == "rw", allows_execution: rest.first() != Some(&"noexec"), target })
}

fn parse_usage(cells: &[&str]) -> Option<Usage> {
    let [path, used, free, used_inodes, free_inodes] = *cells else { return None };
    let inodes = Some((used_inodes.parse().ok()?, free_inodes.parse().ok()?));
    Some(Usage { path: path.into(), used_bytes: used.parse().ok()?, free_bytes: free.parse().ok()?, inodes })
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
    fn only_a_missing_path_has_the_file_system_of_its_parent() {
        let scope = Scope { measured_paths: ["/srv/data".into()].into(), ..Scope::default() };
        let free_bytes = |error: &str| {
            let answer = Answer { status: Some(1), output: "4096:10:4:2:8:3:/srv\n".into(), error: error.into() };
            let facts = HostFacts::parse("", &scope.to_text(&[(scope.commands().remove(0), answer)].into()));
            facts.usage(Path::new("/srv/data")).map(|usage| usage.free_bytes)
        };
        assert_eq!(free_bytes("stat: No such file or directory"), Ok(8192));
        assert_eq!(free_bytes("stat: Permission denied"), Err("stat: Permission denied".to_owned()));
    }
}
