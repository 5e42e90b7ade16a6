//! Describes the parts of the inputs that belong to one server each, as far as their paths show.

use core::net::IpAddr;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use chrono::{DateTime, FixedOffset, NaiveDateTime};
use galera_rca_input::{LogSource, NodeDir, is_archive_entry, is_stream, read_small_file};
use galera_rca_log::file_name::is_generic;
use galera_rca_log::format::LogFormat;
use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_model::facts::LogFact;
use galera_rca_model::identity::id::{first_group, is_same_id};
use galera_rca_model::log::Log;
use galera_rca_node::clock::parse_collection_time;
use galera_rca_node::host_facts::{HOST_FACTS_FILE, HostFacts};
use galera_rca_node::layout::{self, FileKind, Grouping};
use galera_rca_node::state_file::{self, NIL_STATE_UUID, SavedState, StateFile};

/// A directory with files that describe the present of a node, such as its status, options and state file.
#[derive(Debug)]
pub(super) struct Directory<'a> {
    pub node_dir: &'a NodeDir,
    /// Whether `collect` or `redact` has written it, so that the directories next to it are of other servers.
    pub is_collected: bool,
    pub collected_at: Option<DateTime<FixedOffset>>,
    /// The first global address of the host. Further ones can be virtual addresses that move between hosts. Containers
    /// and pods have none, because theirs change and are reused.
    pub host_address: Option<String>,
    /// The path and contents of its `grastate.dat` files.
    pub state_files: Vec<(&'a Path, SavedState)>,
}

impl<'a> Directory<'a> {
    /// Reads the files that identify the directory. Returns `None` if it has only logs. A file that cannot be read
    /// counts as missing here, and is reported when the node files are read.
    pub(super) fn read(node_dir: &'a NodeDir) -> Option<Self> {
        let any_file = node_dir.root.join("file").to_string_lossy().into_owned();
        let is_collected = layout::node_dir(&any_file).1 == Grouping::Server;
        if !is_collected && node_dir.auxiliary_files().next().is_none() {
            return None;
        }

        let is_host = layout::container_from_path(&any_file).is_none() && layout::pod_from_path(&any_file).is_none();
        let mut directory =
            Self { node_dir, is_collected, collected_at: None, host_address: None, state_files: Vec::new() };
        for (path, kind) in &node_dir.files {
            let text = || String::from_utf8_lossy(&read_small_file(path).unwrap_or_default()).into_owned();
            match kind {
                FileKind::Clock => directory.collected_at = parse_collection_time(&text()),
                FileKind::HostFacts if is_host => directory.host_address = first_global_address(&text()),
                FileKind::StateFile => {
                    if let Some(StateFile::Saved(state)) = state_file::parse(&text()) {
                        directory.state_files.push((path, state));
                    }
                }
                _ => {}
            }
        }
        Some(directory)
    }

    pub(super) fn root(&self) -> &'a Path {
        &self.node_dir.root
    }

    /// Returns the namespace, if this is the directory of a pod.
    pub(super) fn namespace(&self) -> Option<String> {
        layout::pod_from_path(&self.root().join("file").to_string_lossy()).map(|(namespace, _)| namespace.to_owned())
    }

    /// Returns whether it has the status of a running server.
    pub(super) fn has_status(&self) -> bool {
        let is_status = |path: &Path| path.file_name().is_some_and(|name| name.to_string_lossy().contains("status"));
        self.node_dir.files.iter().any(|(path, kind)| *kind == FileKind::Status && is_status(path))
    }

    /// Returns whether `other` has each of its node files with the same contents, under any name. The last file of an
    /// interrupted download may be shorter, or unreadable.
    pub(super) fn is_copy_of(&self, other: &Self) -> bool {
        let read_all = |directory: &Self| {
            Vec::from_iter(directory.node_dir.auxiliary_files().filter_map(|path| read_small_file(path).ok()))
        };
        let others = read_all(other);
        read_all(self).iter().all(|own| others.iter().any(|other| other.starts_with(own)))
    }

    /// Returns whether both have a `grastate.dat`, and they differ.
    pub(super) fn has_other_state_than(&self, other: &Self) -> bool {
        let is_in_other = |state: &SavedState| other.state_files.iter().any(|(_, known)| known == state);
        !other.state_files.is_empty() && self.state_files.iter().any(|(_, state)| !is_in_other(state))
    }

    /// Returns the files that are not logs.
    pub(super) fn node_files(&self) -> impl Iterator<Item = &'a PathBuf> + use<'a> {
        self.node_dir.files.iter().filter(|(_, kind)| !kind.is_log()).map(|(path, _)| path)
    }
}

fn first_global_address(host_facts: &str) -> Option<String> {
    let addresses = HostFacts::parse(HOST_FACTS_FILE, host_facts).addresses?;
    addresses.items.into_iter().find(|address| address.value.is_global).map(|address| address.value.address)
}

/// Returns what the names `db1` and `db2` have in common.
pub(super) fn without_digits(name: &str) -> String {
    name.replace(|letter: char| letter.is_ascii_digit(), "")
}

/// The scanned lines of one server in one source.
#[derive(Clone, Copy, Debug)]
pub(super) struct InputLog<'a> {
    pub source: &'a LogSource,
    pub source_index: usize,
    pub summary: &'a Log,
    /// The index of the server among those of the source.
    pub server_index: usize,
    /// Whether the source has the lines of further servers.
    pub shares_files: bool,
}

impl InputLog<'_> {
    /// Returns whether the files can be read again, and then yield only the lines of this server.
    pub(super) fn has_own_files(&self) -> bool {
        !self.shares_files && !self.source.files.iter().any(|path| is_stream(path))
    }
}

/// A log, a directory of node files, or both.
#[derive(Debug, Default)]
pub(super) struct ServerInput<'a> {
    pub log: Option<InputLog<'a>>,
    /// The directory may be shared with other inputs, if it has no node name.
    pub directory: Option<&'a Directory<'a>>,
    /// The name that the path or the envelopes suggest.
    pub path_name: &'a str,
    /// The names that the server has logged for itself.
    pub own_names: BTreeSet<&'a str>,
    /// The first group of each UUID that the server has logged for itself.
    id_prefixes: BTreeSet<&'a str>,
    /// The times of the first and the last line.
    pub period: Option<(NaiveDateTime, NaiveDateTime)>,
    pub lines: u64,
    /// Whether the names and addresses are pseudonyms.
    pub is_redacted: bool,
}

impl<'a> ServerInput<'a> {
    /// Returns an input for each server in each source, and for each directory without a log. The best evidence is first.
    pub(super) fn list(sources: &'a [LogSource], logs: &[Vec<&'a Log>], directories: &'a [Directory<'a>]) -> Vec<Self> {
        let mut inputs = Vec::new();
        let mut with_log = BTreeSet::new();
        for (source_index, (source, servers)) in sources.iter().zip(logs).enumerate() {
            let has_file = |directory: &&Directory<'_>| match &directory.node_dir {
                NodeDir { name: Some(_), log, .. } => log.as_ref() == source.files.first(),
                NodeDir { files, .. } => files.iter().any(|(path, _)| Some(path) == source.files.first()),
            };
            let directory = directories.iter().find(has_file);
            with_log.extend(directory.map(Directory::root));
            for (server_index, summary) in servers.iter().enumerate() {
                let log = InputLog { source, source_index, summary, server_index, shares_files: servers.len() > 1 };
                inputs.push(Self::of_log(log, directory));
            }
        }

        for directory in directories.iter().filter(|directory| !with_log.contains(directory.root())) {
            let path_name = directory.node_dir.name.as_deref().unwrap_or_default();
            inputs.push(Self { directory: Some(directory), path_name, ..Self::default() });
        }

        inputs.iter_mut().for_each(|input| input.is_redacted = input.has_only_pseudonyms());
        let mut names_by_pattern: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
        for input in &inputs {
            names_by_pattern.entry(without_digits(input.path_name)).or_default().insert(input.path_name);
        }
        inputs.sort_by_cached_key(|input| input.rank(names_by_pattern[&without_digits(input.path_name)].len()));
        inputs
    }

    fn of_log(log: InputLog<'a>, directory: Option<&'a Directory<'a>>) -> Self {
        let (identity, files) = (&log.summary.identity, &log.summary.files);
        let start = files.iter().filter_map(|file| Some(file.first_time?.utc_or_local())).min();
        let end = files.iter().filter_map(|file| Some(file.last_time?.utc_or_local())).max();
        let has_own_stem = log.summary.stem != log.source.short_name;
        Self {
            log: Some(log),
            directory,
            path_name: if has_own_stem { &log.summary.stem } else { &log.source.name_in_path },
            own_names: identity.own_names().map(|fact| fact.value.as_str()).collect(),
            id_prefixes: identity.own_ids().map(|fact| first_group(&fact.value)).collect(),
            period: start.zip(end),
            lines: files.iter().map(|file| file.lines).sum(),
            is_redacted: false,
        }
    }

    /// Returns a key that sorts the longest log first. Of equal ones, the plainest form is first, and then the name
    /// that is most likely that of a node. `similar_names` counts the names that differ from its own only in digits.
    fn rank(&self, similar_names: usize) -> impl Ord + use<> {
        let is_indirect = self.log.is_some_and(|log| !log.has_own_files());
        let mut formats = self.summary().into_iter().flat_map(|log| &log.files).map(|file| file.format);
        let has_envelopes = formats.any(|format| format != LogFormat::Plain.name());
        let is_in_archive = self.log.is_some_and(|log| is_archive_entry(&log.source.files[0]));
        let path = self.path().to_path_buf();
        let is_numbered = similar_names > 1;
        (Reverse(self.lines), is_indirect, has_envelopes, is_in_archive, !is_numbered, path.as_os_str().len(), path)
    }

    pub(super) fn summary(&self) -> Option<&'a Log> {
        self.log.map(|log| log.summary)
    }

    /// Returns the directory if all of its files are of this server.
    pub(super) fn own_directory(&self) -> Option<&'a Directory<'a>> {
        self.directory.filter(|directory| directory.node_dir.name.is_some() || self.log.is_none())
    }

    pub(super) fn shares_directory_with(&self, other: &Self) -> bool {
        self.directory.zip(other.directory).is_some_and(|(own, others)| own.root() == others.root())
    }

    /// Returns the path under which the user knows the input.
    pub(super) fn path(&self) -> &'a Path {
        let newest_file = self.log.and_then(|log| log.source.newest_files().first().copied());
        self.own_directory().map(Directory::root).or(newest_file.map(PathBuf::as_path)).unwrap_or(Path::new(""))
    }

    /// Returns the directory that has the inputs which were gathered together with this one.
    pub(super) fn collection(&self) -> &'a Path {
        match self.own_directory() {
            Some(directory) => directory.root().parent().unwrap_or(directory.root()),
            None => self.path(),
        }
    }

    /// Returns the node name that the user has given with `--node`. For a backup log, it is the name of its server's log.
    pub(super) fn assigned_name(&self) -> Option<&'a str> {
        let of_directory = self.own_directory().map(|directory| directory.node_dir).filter(|own| own.has_assigned_name);
        self.log.and_then(|log| log.source.node.as_deref()).or(of_directory.and_then(|own| own.name.as_deref()))
    }

    /// Returns the best name of the node.
    pub(super) fn name(&self) -> &'a str {
        let logged = self.summary().and_then(|log| log.identity.own_name());
        self.assigned_name().or(logged).unwrap_or(self.path_name)
    }

    /// Returns the host or pod that the envelopes name.
    pub(super) fn envelope_host(&self) -> Option<&'a str> {
        self.summary()?.files.iter().find_map(|file| file.host.as_deref())
    }

    /// Returns whether this is a journal or syslog of the user, which has the lines of other programs too.
    pub(super) fn is_system_log(&self) -> bool {
        use LogFormat::{JournaldExport, JournaldIso, JournaldJson, JournaldShort, Syslog};
        let formats = [Syslog, JournaldShort, JournaldIso, JournaldJson, JournaldExport].map(LogFormat::name);
        let Some(log) = self.log.filter(|log| !log.source.needs_merge()) else { return false };
        log.summary.files.iter().all(|file| formats.contains(&file.format))
    }

    /// Returns whether this is a journal or syslog without the lines of the server itself.
    pub(super) fn has_only_host_lines(&self) -> bool {
        self.is_system_log() && self.summary().is_some_and(|log| log.files.iter().all(|file| file.prefixed_lines == 0))
    }

    /// Returns whether the lines contain neither the name nor a UUID of their server.
    pub(super) fn is_anonymous(&self) -> bool {
        self.own_names.is_empty() && self.lacks_uuid()
    }

    pub(super) fn lacks_uuid(&self) -> bool {
        self.id_prefixes.is_empty()
    }

    /// Returns whether the name in the path says nothing about the node, as `error` or `stdin` does.
    pub(super) fn has_generic_name(&self) -> bool {
        is_generic(self.path_name) || self.log.is_some_and(|log| log.source.has_generic_name && !log.shares_files)
    }

    /// Returns whether both have lines of the same server process. A cloned host has those of its original too.
    pub(super) fn shares_process_with(&self, other: &Self) -> bool {
        let Some((own, others)) = self.summary().zip(other.summary()) else { return false };
        let is_shared = |id: &str| others.identity.own_ids().any(|fact| is_same_id(&fact.value, id));
        !self.id_prefixes.is_disjoint(&other.id_prefixes) && own.identity.own_ids().any(|fact| is_shared(&fact.value))
    }

    /// Returns whether the periods of both logs have a second in common. A log without times may be from any period.
    pub(super) fn may_overlap(&self, other: &Self) -> bool {
        let Some((own, others)) = self.period.zip(other.period) else { return self.log.and(other.log).is_some() };
        own.0.and_utc().timestamp() <= others.1.and_utc().timestamp()
            && others.0.and_utc().timestamp() <= own.1.and_utc().timestamp()
    }

    /// Returns the time and the process id of each start of the server.
    pub(super) fn starts(&self) -> BTreeSet<(NaiveDateTime, Option<u64>)> {
        let processes = self.summary().into_iter().flat_map(|log| log.processes.iter());
        let started = processes.filter(|process| process.start_seen && !process.is_auxiliary());
        started.filter_map(|process| Some((process.started?.time?.utc_or_local(), process.pid))).collect()
    }

    /// Returns the UUIDs of the histories that the node had at the end of this input.
    pub(super) fn histories(&self) -> impl Iterator<Item = &'a str> + use<'a> {
        let logged = self.summary().and_then(|log| log.facts.get(LogFact::StateUuid));
        let saved = self.own_directory().into_iter().flat_map(|directory| &directory.state_files);
        saved.map(|(_, state)| state.uuid.as_str()).chain(logged).filter(|uuid| *uuid != NIL_STATE_UUID)
    }

    /// Returns whether the names and addresses are pseudonyms. A real node can be called `node-1`, but has an address.
    fn has_only_pseudonyms(&self) -> bool {
        let is_real_address = |address: &str| {
            address.parse().is_ok_and(|address: IpAddr| !address.is_loopback() && !address.is_unspecified())
        };
        let logged = self.summary().into_iter().flat_map(|log| log.identity.addresses.iter());
        let of_host = self.directory.and_then(|directory| directory.host_address.as_deref());
        let mut addresses = logged.map(|(_, fact)| fact.value.as_str()).chain(of_host);
        matches!(NameKind::parse_pseudonym(self.name()), Some((NameKind::Node | NameKind::Host, _)))
            && !addresses.any(is_real_address)
    }
}
