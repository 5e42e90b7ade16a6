//! What `collect` records about TLS on a host, besides the certificate files themselves. All text is untrusted.

use serde::{Deserialize, Serialize};

use crate::certificate::description::{Origin, origin};

/// The file in a node directory that has the [`TlsFacts`] as JSON.
pub const TLS_FACTS_FILE: &str = "tls.json";

/// The TLS facts of one host or container.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TlsFacts {
    /// The certificate, key and CA files that could be examined.
    pub files: Vec<FileStatus>,
    /// The certificates that the server presented on its group port, as PEM or as a description. Only
    /// archives of 0.8.0 and earlier have them.
    pub presented: String,
    pub arbitrator: Option<ArbitratorTls>,
}

/// The result of `stat` for a file, after following symbolic links.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileStatus {
    /// The path as it is configured.
    pub path: String,
    /// The permission bits in octal.
    pub mode: String,
    pub owner_id: u32,
    /// The time of the last modification in Unix seconds. A copy may keep that of its original.
    pub modified: i64,
    /// The time of the last change to the inode of the file or of its symbolic link, in Unix seconds.
    pub changed: i64,
}

/// The TLS settings of `garbd`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ArbitratorTls {
    /// The file that sets `GALERA_OPTIONS`, or empty if only the command line is known.
    pub file: String,
    /// The `socket.*` provider options of its next start, separated by semicolons.
    pub options: String,
    /// The same options of the running process, if they are known.
    pub running_options: Option<String>,
    /// The certificates that it presented on its group port, as PEM or as a description. Only
    /// archives of 0.8.0 and earlier have them.
    pub presented: String,
}

impl TlsFacts {
    /// Parses the content of [`TLS_FACTS_FILE`]. Returns `None` if it is damaged.
    pub fn parse(text: &[u8]) -> Option<Self> {
        let mut facts: Self = serde_json::from_slice(text).ok()?;
        let is_intact = facts.presented_mut().all(|chain| origin(chain.as_bytes()) != Origin::DamagedDescription);
        is_intact.then_some(facts)
    }

    /// Iterates over the chains that the server and the arbitrator have presented.
    pub fn presented_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let of_arbitrator = self.arbitrator.iter_mut().map(|arbitrator| &mut arbitrator.presented);
        [&mut self.presented].into_iter().chain(of_arbitrator).filter(|chain| !chain.is_empty())
    }

    /// Returns the content of [`TLS_FACTS_FILE`].
    pub fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }

    /// Returns the status of the file with this configured path.
    pub fn file(&self, path: &str) -> Option<&FileStatus> {
        self.files.iter().find(|file| file.path == path)
    }
}

impl FileStatus {
    /// Returns whether nobody but root can read the file. An ACL that allows reading shows in the bits of the group.
    pub fn is_only_for_root(&self) -> bool {
        self.owner_id == 0 && u32::from_str_radix(&self.mode, 8).is_ok_and(|mode| mode & 0o044 == 0)
    }
}
