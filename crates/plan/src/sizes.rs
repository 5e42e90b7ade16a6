//! Decides where the data of a node is saved, from the sizes that `collect` has measured, and describes those sizes.

use std::path::Path;

use galera_rca_model::cluster::sizes::TransferSizes;
use galera_rca_rules::duration::format_seconds;
use galera_rca_text::prose::format_bytes;

use crate::shell::Shell;
use crate::state::ClusterState;

/// Stands for a data directory that the evidence does not show. A command that saves or deletes data never guesses it.
pub(crate) const UNKNOWN_DATADIR: &str = "<datadir>";

/// A plan dumps all databases only up to this size. A dump runs at about 40 MB/s, and `diff` reads it into memory.
const MAX_DUMP_BYTES: u64 = 4 << 30;

/// From this size on, an SST takes long enough that restoring a local backup may be faster.
const LARGE_DATA_BYTES: u64 = 100 << 30;

/// The place to which a plan saves the data of one node. It is never inside a directory that an SST empties.
pub(crate) struct SaveTarget {
    /// The data directory, or [`UNKNOWN_DATADIR`].
    pub datadir: String,
    /// The directory in which saves are created.
    pub directory: String,
    /// The beginning of the path of each save.
    prefix: String,
    /// Distinguishes the saves of this plan from those of plans for earlier evidence.
    stamp: String,
    /// The size of the data in bytes.
    pub size: Option<u64>,
    /// The free space in `directory` in bytes, when the evidence was collected.
    pub free: Option<u64>,
    /// Whether the data directory is known to be on another file system than its parent.
    pub is_on_own_volume: bool,
    /// Whether the data directory has no symbolic link and no entry that must stay there, and `directory` is known to be
    /// on the same file system.
    pub can_rename: bool,
}

impl SaveTarget {
    /// Chooses the directory of `--save-to`, or else the parent of the data directory on a host and the current
    /// directory for a container.
    pub(crate) fn new(shell: &Shell, state: &ClusterState) -> Self {
        let layout = &shell.host.layout;
        let datadir = layout.datadir.clone().unwrap_or_else(|| UNKNOWN_DATADIR.to_owned());
        let name = shell.unique_file_name("");
        let stamp = state.evidence_end.map(|end| end.truncated_to_second().format("-%Y%m%d-%H%M%S").to_string());

        let is_emptied_by_sst = |directory: &str| shell.is_host() && layout.is_emptied_by_sst(directory);
        let chosen = state.choices.save_to.as_ref().filter(|directory| !is_emptied_by_sst(directory.as_str()));
        let is_beside_data = chosen.is_none() && shell.is_host();
        let (directory, prefix) = match chosen {
            Some(directory) => (directory.clone(), format!("{directory}/{name}")),
            None if is_beside_data => (parent_of(&datadir), format!("{datadir}.")),
            None => (".".to_owned(), name),
        };

        let storage = &shell.storage;
        let has_own_volume = if shell.is_host() { storage.has_own_volume() } else { None };
        let shares_volume = has_own_volume == Some(false);
        let free_on_shared_volume = storage.volume.as_ref().filter(|_| shares_volume).map(|volume| volume.free);
        let free = if is_beside_data { storage.free_in_parent.or(free_on_shared_volume) } else { None };
        let can_rename = is_beside_data && shares_volume && layout.links.is_empty() && layout.kept_entries().is_empty();

        Self {
            size: storage.data_bytes(),
            free,
            is_on_own_volume: has_own_volume == Some(true),
            can_rename,
            stamp: stamp.unwrap_or_default(),
            datadir,
            directory,
            prefix,
        }
    }

    /// Returns the path of a save with this label, such as `/var/lib/mysql.saved-20261228-083434`.
    pub(crate) fn path(&self, label: &str) -> String {
        format!("{}{label}{}", self.prefix, self.stamp)
    }

    /// Returns the name of a save that stays next to the original, such as `saved-20261228-083434`.
    pub(crate) fn suffix(&self) -> String {
        format!("saved{}", self.stamp)
    }

    /// Returns whether the measurements show that the data does not fit. The checks leave a tenth of the space free.
    pub(crate) fn is_too_small(&self) -> bool {
        self.size.zip(self.free).is_some_and(|(size, free)| size >= free / 10 * 9)
    }

    /// Returns whether the measurements speak against a dump of all databases.
    pub(crate) fn rules_out_dump(&self) -> bool {
        self.is_too_small() || self.size > Some(MAX_DUMP_BYTES)
    }

    pub(crate) fn has_large_data(&self) -> bool {
        self.size >= Some(LARGE_DATA_BYTES)
    }

    /// Names `directory` in a sentence.
    pub(crate) fn place(&self) -> &str {
        match self.directory.as_str() {
            "." => "the current directory",
            _ if self.directory.starts_with(UNKNOWN_DATADIR) => "the parent of the data directory",
            directory => directory,
        }
    }

    /// Returns a sentence with the known sizes after a space, or nothing.
    pub(crate) fn describe_sizes(&self) -> String {
        let [size, free] = [self.size, self.free].map(|bytes| bytes.map(|bytes| format_bytes(bytes as f64)));
        match (size, free) {
            (Some(size), Some(free)) => {
                format!(" Without the gcache, the data has about {size}, and {free} were free.")
            }
            (Some(size), None) => format!(" Without the gcache, the data has about {size}."),
            (None, Some(free)) => format!(" When the evidence was collected, {free} were free."),
            (None, None) => String::new(),
        }
    }
}

fn parent_of(directory: &str) -> String {
    let parent = Path::new(directory).parent().filter(|parent| parent.is_absolute());
    parent.map_or_else(|| format!("{directory}/.."), |parent| parent.to_string_lossy().into_owned())
}

/// Says how much of an SST has arrived and, after two measurements, how long the rest will take. Returns `None` if the
/// joiner was not measured.
pub fn describe_progress(sizes: &TransferSizes) -> Option<String> {
    let bytes = |count: u64| format_bytes(count as f64);
    let total = sizes.total.map(|total| format!(" of about {}", bytes(total))).unwrap_or_default();
    // Without growth, the files may be those from before the transfer.
    let lead_in =
        if sizes.rate.is_some() { "So far, it has" } else { "Its data directory, including any old files, has" };
    let mut text = format!("{lead_in} {}{total}.", bytes(sizes.received?));
    if let Some((rate, seconds)) = sizes.rate.zip(sizes.remaining_seconds()) {
        let time = format_seconds(seconds.ceil() as i64);
        text = format!("{text} At the measured {}/s, the rest needs about {time}.", format_bytes(rate));
    }
    Some(text)
}
