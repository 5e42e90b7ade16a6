//! Lists what was left out in the terms of the user: a whole archive or directory, if that applies to all of its files.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use galera_rca_document::left_out::{LeftOutInput, LeftOutReason};
use galera_rca_input::FoundFiles;

use super::{Identification, shown};

impl Identification {
    /// Returns the inputs that are not used in full, sorted by name.
    pub(crate) fn left_out(&self, found: &FoundFiles) -> Vec<LeftOutInput> {
        if self.reasons.is_empty() {
            return Vec::new();
        }
        let unused_files = self.unused_files();
        let used_files =
            found.paths().filter(|path| !self.reasons.contains_key(*path) && !unused_files.contains(*path));
        let replacements = self.reasons.values().filter_map(|(_, other)| other.as_deref());
        let used_paths = BTreeSet::from_iter(used_files.chain(replacements).flat_map(Path::ancestors));

        let mut inputs: BTreeMap<&Path, (LeftOutReason, Option<PathBuf>)> = BTreeMap::new();
        for (file, (reason, other)) in &self.reasons {
            let is_unused = |path: &&Path| !used_paths.contains(path) && path.file_name().is_some();
            let outermost = file.ancestors().take_while(is_unused).last();
            // Only copies and earlier evidence are one input for the user. Other files have a reason of their own.
            let input = outermost.filter(|_| other.is_some()).unwrap_or(file);

            let entry = inputs.entry(input).or_insert_with(|| (*reason, other.clone()));
            entry.0 = entry.0.max(*reason);
            entry.1 = entry.1.as_deref().zip(other.as_deref()).and_then(|(known, other)| common_path(known, other));
        }

        let describe = |(input, (reason, other)): (&Path, (LeftOutReason, Option<PathBuf>))| {
            let other = other.filter(|other| !input.starts_with(other));
            LeftOutInput { name: shown(input), reason, other: other.as_deref().map(shown) }
        };
        inputs.into_iter().map(describe).collect()
    }
}

/// Returns the innermost file, directory or archive that contains both paths.
fn common_path(first: &Path, second: &Path) -> Option<PathBuf> {
    first.ancestors().find(|ancestor| second.starts_with(ancestor)).map(Path::to_path_buf)
}
