//! A temporary directory for one test, removed when it is dropped.

use std::fs;
use std::path::{Path, PathBuf};

pub(super) struct ScratchDir {
    pub(super) root: PathBuf,
}

impl ScratchDir {
    /// Creates an empty directory. `test` must be unique among the tests of the crate.
    pub(super) fn new(test: &str) -> Self {
        let name = format!("source-{test}-{}", std::process::id());
        let root = std::env::temp_dir().join(name);
        let _ = fs::remove_dir_all(&root);
        fs::create_dir_all(&root).unwrap();
        Self { root }
    }

    /// Writes a file, creating its parent directories, and returns its path.
    pub(super) fn file(&self, name: &str, content: impl AsRef<[u8]>) -> PathBuf {
        let path = self.path(name);
        if let Some(parent) = path.parent() {
            fs::create_dir_all(parent).unwrap();
        }
        fs::write(&path, content).unwrap();
        path
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.root.join(name)
    }

    /// Returns `path` relative to the root, to keep assertions short.
    pub(super) fn relative(&self, path: &Path) -> String {
        path.trim_prefix(&self.root).to_string_lossy().into_owned()
    }
}

impl Drop for ScratchDir {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.root);
    }
}
