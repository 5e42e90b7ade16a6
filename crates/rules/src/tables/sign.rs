//! The signs by which a log shows its platform, from `rules/tables/platforms/signs.toml`.

use std::sync::LazyLock;

use aho_corasick::AhoCorasick;
use serde::Deserialize;

use super::maintenance::Product;
use super::platform::Manager;
use super::read::SIGNS;
use crate::command::platform::Supervisor;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct SignTable {
    #[serde(rename = "sign")]
    signs: Vec<PlatformSign>,
}

/// Texts of which any one shows a platform, and what follows from them.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PlatformSign {
    /// The platform that it proves. Without one, it only names the manager of a platform that something else shows.
    pub platform: Option<Supervisor>,
    /// The manager if the server runs under Docker or Podman.
    pub container_manager: Option<Manager>,
    /// The manager if the server runs in a pod.
    pub pod_manager: Option<Manager>,
    /// The only product that this manager runs.
    pub product: Option<Product>,
    /// Whether the log is that of an operator or a job, and so of no member.
    pub is_beside_cluster: bool,
    /// Parts of a line.
    pub lines: Vec<String>,
    /// Parts of the path of the provider or of the data directory.
    pub paths: Vec<String>,
    /// Parts of `wsrep_cluster_address`.
    pub peers: Vec<String>,
    /// Whether `peers` count only if one has the form `POD.SERVICE`.
    pub needs_pod_as_peer: bool,
    /// Values of `wsrep_cluster_name`.
    pub cluster_names: Vec<String>,
    /// Names of the server's container in its pod.
    pub containers: Vec<String>,
    /// Endings of the name of the StatefulSet. The rest of that name is the operator's resource.
    pub stateful_sets: Vec<String>,
}

/// Returns all signs, in the order of their precedence.
pub fn platform_signs() -> &'static [PlatformSign] {
    &SIGNS.expect_valid().signs
}

/// Iterates over the indexes in [`platform_signs`] of the signs that a line has. An index can occur more than once.
pub fn signs_in_line(line: &[u8]) -> impl Iterator<Item = usize> {
    static FINDER: LazyLock<(AhoCorasick, Vec<usize>)> = LazyLock::new(|| {
        let signs = platform_signs().iter().enumerate();
        let (indexes, texts): (Vec<usize>, Vec<&String>) =
            signs.flat_map(|(index, sign)| sign.lines.iter().map(move |text| (index, text))).unzip();
        // The automaton is built in every run, and searches only a few lines.
        let kind = Some(aho_corasick::AhoCorasickKind::NoncontiguousNFA);
        (AhoCorasick::builder().kind(kind).build(texts).expect("a few short texts"), indexes)
    });
    FINDER.0.find_overlapping_iter(line).map(|found| FINDER.1[found.pattern().as_usize()])
}
