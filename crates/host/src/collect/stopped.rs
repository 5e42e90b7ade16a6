//! Collects the option files, state files and error log of a container that has no shell, with the engine's `cp`.
//!
//! As with a shell, a file is kept only if its content is of the expected kind.

use std::cell::RefCell;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use galera_rca_node::configuration::load::{FileAccessError, OptionFileSource};
use galera_rca_node::container::Container;
use galera_rca_node::kind::{InputKind, detect_kind};

use super::bundle::{CollectOptions, NodeBundle, temporary_file_error};
use super::logs::detect_log_kind;
use super::node::{STATE_FILES, ServerFiles, arguments_of, redacted_option_file};
use super::shell::{self, StderrMode, read_text};
use crate::probe::container::ContainerTool;

/// Limits the symbolic links that are followed for one file. Debian's `my.cnf` has two.
const MAX_LINKS: usize = 4;

/// Copies the server's files into `bundle`. What cannot be copied is recorded as a gap.
pub(super) fn copy_files(
    engine: &ContainerTool,
    container: &Container,
    options: CollectOptions<'_>,
    bundle: &mut NodeBundle,
) -> io::Result<()> {
    let copier = Copier {
        engine,
        name: &container.name,
        options,
        option_files: RefCell::default(),
        directories: RefCell::default(),
    };
    let ServerFiles { datadir, log, .. } = ServerFiles::locate(&copier, options, &arguments_of(container));
    for (path, text) in copier.option_files.take() {
        bundle.append_text(path, &text)?;
    }
    for (directory, entries) in copier.directories.take() {
        bundle.add_option_directory(&directory, &entries)?;
    }
    for name in STATE_FILES {
        match copier.copy(&datadir.join(name)).map(|file| read_text(&file)) {
            Ok(text) if detect_kind(text.as_bytes()) == InputKind::SavedState => {
                bundle.append_text(datadir.join(name), &text)?;
            }
            // A clean shutdown deletes `gvwstate.dat`.
            Err(error) if name == STATE_FILES[0] => bundle.gaps.push(format!("cannot copy {name}: {error}")),
            _ => {}
        }
    }
    let Some(path) = log else { return Ok(()) };
    match copier.copy(&path) {
        Ok(file) if detect_log_kind(&file).is_some() => {
            bundle.has_log = true;
            bundle.add_file(&path, file);
        }
        Ok(_) => {}
        Err(error) => bundle.gaps.push(format!("cannot copy {}: {error}", path.display())),
    }
    Ok(())
}

/// Copies files out of one container.
struct Copier<'a> {
    engine: &'a ContainerTool,
    name: &'a str,
    options: CollectOptions<'a>,
    /// The option files that have been read, without their secrets.
    option_files: RefCell<Vec<(PathBuf, String)>>,
    /// The included directories, with their entries.
    directories: RefCell<Vec<(PathBuf, Vec<PathBuf>)>>,
}

impl Copier<'_> {
    fn archive(&self, path: &Path) -> io::Result<tar::Archive<File>> {
        let source = format!("{}:{}", self.name, path.display());
        let output =
            shell::run_to_file(&self.engine.argv(&["cp", &source, "-"]), StderrMode::Separate, self.options.observer);
        output.map(tar::Archive::new).map_err(io::Error::other)
    }

    /// Copies a file into a temporary file.
    fn copy(&self, path: &Path) -> io::Result<File> {
        let mut path = path.to_owned();
        for _ in 0..=MAX_LINKS {
            let mut archive = self.archive(&path)?;
            let mut entry = archive.entries()?.next().ok_or(io::ErrorKind::NotFound)??;
            let Some(target) = entry.link_name()?.map(PathBuf::from) else {
                let mut file = tempfile::tempfile().map_err(temporary_file_error)?;
                io::copy(&mut entry, &mut file)?;
                return Ok(file);
            };
            path.pop();
            path.push(target);
        }
        Err(io::Error::other("too many levels of symbolic links"))
    }
}

impl OptionFileSource for Copier<'_> {
    fn read(&self, path: &Path) -> Result<Vec<u8>, FileAccessError> {
        let path = Path::new("/").join(path);
        let text = self.copy(&path).ok().and_then(|file| redacted_option_file(&read_text(&file)));
        let text = text.ok_or(FileAccessError::NotProvided)?;
        self.option_files.borrow_mut().push((path, text.clone()));
        Ok(text.into_bytes())
    }

    fn list(&self, dir: &Path) -> Result<Vec<PathBuf>, FileAccessError> {
        let dir = Path::new("/").join(dir);
        let mut archive = self.archive(&dir).map_err(|_| FileAccessError::NotProvided)?;
        let mut files = Vec::new();
        for entry in archive.entries().map_err(|_| FileAccessError::NotProvided)?.flatten() {
            // The first component is the directory itself.
            let Ok(path) = entry.path() else { continue };
            if path.components().count() == 2 && !entry.header().entry_type().is_dir() {
                files.extend(path.file_name().map(|name| dir.join(name)));
            }
        }
        self.directories.borrow_mut().push((dir, files.clone()));
        Ok(files)
    }
}
