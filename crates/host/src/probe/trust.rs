//! Checks that only root and the current user can modify a path. Programs and option files that fail this check are
//! never run or passed to a client.

use std::collections::VecDeque;
use std::ffi::OsString;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf};

use rustix::process::geteuid;

/// Limits the symbolic links followed, so that a loop ends.
const MAX_SYMLINKS: usize = 40;

const GROUP_OR_OTHER_WRITE: u32 = 0o022;
const STICKY: u32 = 0o1000;

/// Why a path is not trusted. Except for the first two variants, `path` is the offending component.
#[derive(Debug, thiserror::Error)]
pub enum TrustError {
    #[error("{} is not an absolute path", path.display())]
    RelativePath { path: PathBuf },
    #[error("{} is a symbolic link loop", path.display())]
    SymlinkLoop { path: PathBuf },
    #[error("{}: {error}", path.display())]
    Inaccessible { path: PathBuf, error: io::Error },
    #[error("{} is owned by user {uid}", path.display())]
    ForeignOwner { path: PathBuf, uid: u32 },
    #[error("other users can write to {}", path.display())]
    WritableByOthers { path: PathBuf },
}

/// Verifies that only root and the caller can control the content of `path`.
///
/// The file, every parent directory, every symbolic link on the way and the parents of its target must be owned by one
/// of them and must not be writable by others. Group write permission is rejected whoever is in the group. This also
/// covers ACLs that grant write access, because they show up in the group bits.
///
/// # Errors
/// Names the first component that another user could modify. Also fails if the path is relative or cannot be resolved.
pub fn ensure_trusted(path: &Path) -> Result<(), TrustError> {
    ensure_trusted_for(path, geteuid().as_raw())
}

fn ensure_trusted_for(path: &Path, caller_uid: u32) -> Result<(), TrustError> {
    if !path.is_absolute() {
        return Err(TrustError::RelativePath { path: path.to_owned() });
    }
    let mut current = PathBuf::from("/");
    let mut links = 0;
    let mut remaining = path_components(path);
    check_component(&current, caller_uid)?;
    while let Some(part) = remaining.pop_front() {
        if part == ".." {
            current.pop();
            continue;
        }
        current.push(part);
        if check_component(&current, caller_uid)? {
            links += 1;
            if links > MAX_SYMLINKS {
                return Err(TrustError::SymlinkLoop { path: path.to_owned() });
            }
            let target =
                current.read_link().map_err(|error| TrustError::Inaccessible { path: current.clone(), error })?;
            if target.is_absolute() {
                current = PathBuf::from("/")
            } else {
                current.pop();
            }
            remaining = path_components(&target).into_iter().chain(remaining).collect();
        }
    }
    Ok(())
}

fn path_components(path: &Path) -> VecDeque<OsString> {
    let name = |part| match part {
        Component::Normal(name) => Some(name.to_owned()),
        Component::ParentDir => Some("..".into()),
        _ => None,
    };
    path.components().filter_map(name).collect()
}

/// Checks the owner and mode of one path component, and returns whether it is a symbolic link. Fails if another user
/// owns it or can write to it.
fn check_component(path: &Path, caller_uid: u32) -> Result<bool, TrustError> {
    let metadata =
        path.symlink_metadata().map_err(|error| TrustError::Inaccessible { path: path.to_owned(), error })?;
    if metadata.uid() != 0 && metadata.uid() != caller_uid {
        return Err(TrustError::ForeignOwner { path: path.to_owned(), uid: metadata.uid() });
    }
    // A sticky directory is safe, because users cannot rename or remove each other's entries, and every later component
    // is checked too.
    let is_safe = metadata.is_symlink()
        || metadata.mode() & GROUP_OR_OTHER_WRITE == 0
        || metadata.is_dir() && metadata.mode() & STICKY != 0;
    if is_safe { Ok(metadata.is_symlink()) } else { Err(TrustError::WritableByOthers { path: path.to_owned() }) }
}

/// Applies the rules of [`ensure_trusted`] for root to paths on another host. `listing` is the output of `namei -l` for
/// them, which has a line such as `drwxr-xr-x root root etc` for each component and link. Any other line is a refusal.
pub(crate) fn is_listing_trusted(listing: &str) -> bool {
    let mut components = listing.lines().filter(|line| !line.starts_with("f: ")).peekable();
    components.peek().is_some() && components.all(is_component_trusted)
}

fn is_component_trusted(line: &str) -> bool {
    let mut words = line.split_whitespace();
    let (Some(mode), Some("root")) = (words.next(), words.next()) else { return false };

    match mode.as_bytes() {
        [b'l', ..] | [b'd', .., b't' | b'T'] => mode.len() == 10,
        [_, _, _, _, _, group_write, _, _, other_write, _] => [*group_write, *other_write] == [b'-'; 2],
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::fs::{self, Permissions};
    use std::os::unix::fs::{PermissionsExt, symlink};

    use super::*;

    /// Creates a trusted directory with `in/my.cnf` below the sticky temporary directory.
    fn trusted_dir() -> tempfile::TempDir {
        let dir = tempfile::TempDir::new().expect("a temporary directory");
        fs::create_dir(dir.path().join("in")).expect("the test owns the directory");
        fs::write(dir.path().join("in/my.cnf"), "").expect("the test owns the directory");
        set_mode(&dir.path().join("in/my.cnf"), 0o644);
        set_mode(&dir.path().join("in"), 0o755);
        dir
    }

    fn set_mode(path: &Path, mode: u32) {
        fs::set_permissions(path, Permissions::from_mode(mode)).expect("the test owns the directory");
    }

    #[test]
    fn path_writable_by_others_is_untrusted() {
        let dir = trusted_dir();
        let file = dir.path().join("in/my.cnf");
        ensure_trusted(&file).expect("the path is trusted");
        for (path, mode, original_mode) in
            [("in/my.cnf", 0o664, 0o644), ("in/my.cnf", 0o646, 0o644), ("in", 0o775, 0o755)]
        {
            set_mode(&dir.path().join(path), mode);
            assert!(
                ensure_trusted(&file).is_err_and(|error| error.to_string().contains("other users can write")),
                "{path} {mode:o}"
            );
            set_mode(&dir.path().join(path), original_mode);
        }
        assert!(ensure_trusted(&dir.path().join("in/none")).is_err());
        assert!(ensure_trusted(Path::new("my.cnf")).is_err());
    }

    #[test]
    fn path_owned_by_another_user_is_untrusted() {
        let dir = trusted_dir();
        let file = dir.path().join("in/my.cnf");
        let owner = file.metadata().expect("the file exists").uid();
        ensure_trusted_for(&file, owner).expect("the path is trusted");
        if owner != 0 {
            assert!(ensure_trusted_for(&file, owner + 1).is_err_and(|error| error.to_string().contains("is owned by")));
        } else if std::os::unix::fs::chown(&file, Some(65534), None).is_ok() {
            assert!(ensure_trusted(&file).is_err_and(|error| error.to_string().contains("is owned by")));
            ensure_trusted_for(&file, 65534).expect("the path is trusted");
        }
    }

    #[test]
    fn a_listing_from_another_host_follows_the_same_rules() {
        let parents = "f: /root/.my.cnf\ndrwxr-xr-x root root /\ndrwx------ root root root\n";
        for (last_lines, is_trusted) in [
            ("-rw------- root root .my.cnf", true),
            ("lrwxrwxrwx root root .my.cnf -> /tmp/a\ndrwxrwxrwt root root   tmp\n-rw-r----- root adm   a", true),
            ("-rw-rw---- root root .my.cnf", false),
            ("-rw------- deploy root .my.cnf", false),
            ("                     .my.cnf - No such file or directory", false),
        ] {
            assert_eq!(is_listing_trusted(&format!("{parents}{last_lines}\n")), is_trusted, "{last_lines}");
        }
        assert!(!is_listing_trusted(""));
    }

    #[test]
    fn links_are_followed_step_by_step() {
        let dir = trusted_dir();
        let path_of = |name: &str| dir.path().join(name);
        fs::create_dir(path_of("open")).expect("the test owns the directory");
        symlink("../in/my.cnf", path_of("open/link")).expect("the test owns the directory");
        symlink("open/link", path_of("way")).expect("the test owns the directory");
        symlink("round", path_of("round")).expect("the test owns the directory");
        set_mode(&path_of("open"), 0o755);
        ensure_trusted(&path_of("way")).expect("the path is trusted");
        set_mode(&path_of("open"), 0o777);
        assert!(ensure_trusted(&path_of("way")).is_err(), "another user could redirect the intermediate link");
        assert!(ensure_trusted(&path_of("round")).is_err());
    }
}
