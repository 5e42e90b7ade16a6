//! Parses the sizes that `collect` saves in [`DISK_FILE`](crate::layout::DISK_FILE): the file systems of a node, and
//! the size of its data.
//!
//! The file has the output of several commands, each below a line `$ COMMAND`. Archives of older releases have only
//! that of `df`. Anything that is missing or malformed is left unknown.

use std::path::Path;

/// The sizes on one node, in bytes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Storage {
    /// The data directory that was measured. It is untrusted text.
    pub datadir: Option<String>,
    /// The file system of the data directory.
    pub volume: Option<FileSystem>,
    /// The free space in the parent of the data directory, where a plan saves data.
    pub free_in_parent: Option<u64>,
    /// The measurements of the data, oldest first. There are two during a state transfer.
    pub samples: Vec<SizeSample>,
}

/// One row of `df -P -k`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FileSystem {
    pub mount_point: String,
    pub capacity: u64,
    pub used: u64,
    pub free: u64,
}

/// The size of the data directory without the gcache and the binary logs, which an SST does not transfer.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct SizeSample {
    pub bytes: u64,
    /// Seconds since 1970 on the node's clock.
    pub at: Option<f64>,
}

impl Storage {
    /// Parses the text of the file.
    pub fn parse(text: &str) -> Self {
        let (mut storage, mut time) = (Self::default(), None);
        for section in format!("\n{text}").split("\n$ ") {
            let (command, output) = section.split_once('\n').unwrap_or((section, ""));
            let numbers = || output.split_whitespace().filter_map(|word| word.parse::<u64>().ok());
            if let Some(paths) = command.strip_prefix("df -P -k ") {
                storage.read_file_systems(paths, output);
            } else if command.starts_with("stat -f ") {
                storage.free_in_parent =
                    numbers().next().zip(numbers().nth(1)).and_then(|(count, size)| count.checked_mul(size));
            } else if command.starts_with("date ") {
                time = output.trim().parse().ok();
            } else if command.starts_with("du ") {
                storage
                    .samples
                    .extend(numbers().next().map(|kib| SizeSample { bytes: from_kib(kib), at: time.take() }));
            }
        }
        storage
    }

    /// Reads the row of the data directory, which is the first of `paths` and is followed by `/tmp`.
    fn read_file_systems(&mut self, paths: &str, output: &str) {
        let Some((datadir, other_paths)) = paths.rsplit_once(" /tmp") else { return };
        let rows = Vec::from_iter(output.lines().filter_map(parse_file_system));
        // `df` prints no row for a path that it cannot read, and the first row may then be that of another path.
        if rows.len() == 2 + usize::from(!other_paths.is_empty()) {
            self.datadir = Some(datadir.trim_end_matches('/').to_owned());
            self.volume = rows.into_iter().next();
        }
    }

    /// Returns whether the data directory is on another file system than its parent, or `None` if that is unknown.
    pub fn has_own_volume(&self) -> Option<bool> {
        let parent = Path::new(self.datadir.as_ref()?).parent()?;
        Some(!parent.starts_with(&self.volume.as_ref()?.mount_point))
    }

    /// Returns the size of the data: as it was measured, or else the space in use on a volume of its own.
    pub fn data_bytes(&self) -> Option<u64> {
        let own_volume = self.volume.as_ref().filter(|_| self.has_own_volume() == Some(true));
        self.samples.last().map(|sample| sample.bytes).or(own_volume.map(|volume| volume.used))
    }

    /// Forgets the file system if the data was not measured. The volume of a container looks like one of its own, but is
    /// often a directory on a larger file system.
    #[must_use]
    pub fn of_container(mut self) -> Self {
        self.volume.take_if(|_| self.samples.is_empty());
        self
    }

    /// Returns by how many bytes per second the data grew between two measurements, or `None` if it did not grow.
    pub fn growth_rate(&self) -> Option<f64> {
        let [first, .., last] = self.samples[..] else { return None };
        let (bytes, seconds) = (last.bytes.checked_sub(first.bytes)?, last.at? - first.at?);
        // The logs in the directory also grow while nothing arrives.
        (bytes >= MIN_GROWTH_BYTES && seconds >= 1.0).then(|| bytes as f64 / seconds)
    }

    /// Returns whether the file system of the data directory [`is_full`].
    pub fn is_volume_full(&self) -> bool {
        self.volume.as_ref().is_some_and(|volume| is_full(volume.used, volume.free))
    }
}

/// Returns whether a file system with so many bytes or inodes in use and available is full. That is when `df`, which
/// rounds up, prints 100%. One that allocates inodes on demand reports none at all, and is not full.
pub fn is_full(used: u64, available: u64) -> bool {
    available.saturating_mul(99) < used
}

/// The least growth between two measurements that counts as received data.
const MIN_GROWTH_BYTES: u64 = 256 << 10;

fn from_kib(kib: u64) -> u64 {
    kib.saturating_mul(1024)
}

/// Parses a row such as `/dev/sda1 2097152 1265020 832132 61% /var/lib/mysql`.
fn parse_file_system(row: &str) -> Option<FileSystem> {
    let (columns, mount_point) = row.split_once("% ")?;
    let mut numbers = columns.split_whitespace().rev().skip(1).map(|word| word.parse().ok().map(from_kib));
    let (free, used, capacity) = (numbers.next()??, numbers.next()??, numbers.next()??);
    Some(FileSystem { mount_point: mount_point.trim().to_owned(), capacity, used, free })
}

#[cfg(test)]
mod tests {
    use super::Storage;

    const DF: &str = "$ df -P -k /var/lib/mysql /tmp\nFilesystem 1024-blocks Used Available Capacity Mounted on\n\
                      data 4096 3072 1024 75% /var/lib/mysql\ntmpfs 100 0 100 0% /tmp\n\n";

    #[test]
    fn the_space_in_use_is_the_size_only_on_a_volume_of_its_own() {
        assert_eq!(Storage::parse(DF).data_bytes(), Some(3 << 20));
        let shared = Storage::parse(&DF.replace("% /var/lib/mysql", "% /"));
        assert_eq!((shared.has_own_volume(), shared.data_bytes()), (Some(false), None));
    }

    #[test]
    fn the_row_of_another_path_is_not_taken_for_the_data_directory() {
        assert_eq!(Storage::parse(&DF.replace("data 4096 3072 1024 75% /var/lib/mysql\n", "")), Storage::default());
    }

    #[test]
    fn two_measurements_give_a_rate() {
        let sample = |time: &str, kib: u64| format!("$ date +%s.%N\n{time}\n\n$ du -sk /d/\n{kib}\t/d/\n\n");
        let parse = |second| {
            Storage::parse(&[DF, "$ stat -f /d\n10 of 4096\n\n", &sample("10.5", 0), &sample("12.5", second)].concat())
        };
        assert_eq!((parse(2048).growth_rate(), parse(2048).free_in_parent), (Some(1_048_576.0), Some(40_960)));
        assert_eq!((parse(4).growth_rate(), parse(4).data_bytes()), (None, Some(4096)));
    }
}
