//! Lists what has changed on each host, and decides which change has stopped a server.
//!
//! A change explains a shutdown only if a known mechanism connects them: a command that names the unit, the scripts of the
//! server's package, or needrestart after the upgrade of a library. To be near in time is not enough.

mod sentences;

use std::collections::BTreeSet;
use std::path::Path;

use chrono::{DateTime, NaiveDateTime, TimeDelta};
use galera_rca_document::change::{ChangeKind, ChangedHost, HostChange, SHORTLY_BEFORE};
use galera_rca_log::parse::version::Version;
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::log::Log;
use galera_rca_model::platform::detect_platform;
use galera_rca_model::process::ServerProcess;
use galera_rca_node::host_facts::{
    Cited, HostOperation, OperationKind, is_library_package, is_related_package, is_server_package,
};
use galera_rca_readiness::NodeConfig;
use galera_rca_readiness::setting_line::SettingLine;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::sanitize;

use crate::write::history::log_position;

/// The longest time from a command, or from the line of dpkg, to the shutdown that it requests.
const MAX_DELAY_OF_STOP: TimeDelta = TimeDelta::seconds(30);

/// The longest time that one run of a package manager is assumed to take.
const MAX_PACKAGE_RUN: TimeDelta = TimeDelta::minutes(3);

/// The longest time from the end of a server to its next start, if one command has asked for both.
const MAX_GAP_OF_RESTART: TimeDelta = TimeDelta::seconds(15);

/// The services that start within this time after a boot belong to that boot.
const BOOT_DURATION: TimeDelta = TimeDelta::minutes(2);

/// One change on one host. Its text is not escaped.
struct Entry {
    subject: Subject,
    actor: Option<String>,
    at: NaiveDateTime,
    stopped_at: Option<NaiveDateTime>,
    /// The input and the number of the line that shows it.
    source: (String, u64),
}

/// What has changed. Equal subjects on several hosts are the same change.
#[derive(Clone, PartialEq, Eq)]
struct Subject {
    kind: ChangeKind,
    /// `None` if no line of the host's operations shows it.
    operation: Option<OperationKind>,
    objects: Vec<String>,
    /// The versions of the first object, before and after.
    versions: [String; 2],
}

/// A shutdown that was requested of a server.
struct Shutdown {
    at: NaiveDateTime,
    /// The time from the end of the server to the next start, unless there was none or the host was booted in between.
    gap: Option<TimeDelta>,
}

/// Returns the changes on all hosts in chronological order, from shortly before the beginning of their logs.
pub(crate) fn list_changes(model: &ClusterModel<'_>, configurations: &[NodeConfig]) -> Vec<HostChange> {
    let mut entries = Vec::new();
    for node in model.nodes() {
        let Some(log) = model.log_of(node) else { continue };
        let files = configurations.iter().find(|files| files.name == node.name);
        entries.extend(changes_of_host(node, log, files).into_iter().map(|entry| (node.id(), entry)));
    }
    entries.sort_by_key(|(_, entry)| entry.at);

    let mut changes: Vec<(Subject, HostChange)> = Vec::new();
    for (node, entry) in entries {
        let is_recent = |known: &&mut (Subject, HostChange)| entry.at - known.1.hosts[0].at.instant() <= SHORTLY_BEFORE;
        let is_same = |known: &&mut (Subject, HostChange)| {
            known.0 == entry.subject
                && known.1.actor == entry.actor.as_deref().map(sanitize)
                && known.1.hosts.iter().all(|host| host.node != node)
        };
        let same = changes.iter_mut().rev().take_while(is_recent).find(is_same);
        let change = match same {
            Some((_, change)) => change,
            None => &mut changes.push_mut((entry.subject.clone(), new_change(&entry))).1,
        };
        add_host(change, node, entry);
    }
    changes.into_iter().map(|(_, change)| change).collect()
}

fn new_change(entry: &Entry) -> HostChange {
    let Subject { kind, objects, .. } = &entry.subject;
    // The names of other packages can identify a customer, and no answer needs them.
    let objects = objects.iter().filter(|object| *kind != ChangeKind::OtherPackage && !object.is_empty());
    HostChange {
        kind: *kind,
        objects: objects.map(|object| sanitize(object)).collect(),
        actor: entry.actor.as_deref().map(sanitize),
        description: sanitize(&sentences::describe(entry)),
        stop_description: None,
        hosts: Vec::new(),
    }
}

fn add_host(change: &mut HostChange, node: NodeId, entry: Entry) {
    if entry.stopped_at.is_some() {
        change.stop_description = Some(sanitize(&sentences::describe_stop(&entry)));
    }
    let (at, stopped_at, (input, line)) = (entry.at.into(), entry.stopped_at.map(Into::into), entry.source);
    change.hosts.push(ChangedHost { node, at, stopped_at, input: sanitize(&input), line });
}

fn changes_of_host(node: &NodeHistory<'_>, log: &Log, files: Option<&NodeConfig>) -> Vec<Entry> {
    let mut entries = Vec::new();
    if let Some(files) = files {
        let operations = files.host.operations.as_ref().map_or(&[][..], |list| &list.items);
        entries.extend(of_operations(operations, |time| cluster_time(time, node, log)));
        entries.extend(of_files(files, |time| cluster_time(time, node, log)));
    }
    let begins = log.cluster_time(log.files.iter().find_map(|file| file.first_time));
    entries.retain(|entry| Some(entry.at + SHORTLY_BEFORE) >= begins);

    for logged in of_log(log) {
        let is_known = |known: &Entry| {
            let is_same_kind = known.subject.kind == logged.subject.kind
                || (known.subject.kind, logged.subject.kind) == (ChangeKind::ServerPackage, ChangeKind::Version);
            is_same_kind && (logged.at - known.at).abs() <= SHORTLY_BEFORE
        };
        if !entries.iter().any(is_known) {
            entries.push(logged);
        }
    }

    let has_needrestart =
        files.is_some_and(|files| files.host.program("needrestart").is_some_and(|own| own.value.is_installed));
    for shutdown in shutdowns(log).into_iter().filter(|_| detect_platform(log).is_host()) {
        if let Some(cause) = find_cause(&mut entries, &shutdown, has_needrestart) {
            cause.stopped_at = Some(shutdown.at);
        }
    }
    entries
}

/// Converts seconds since 1970 on the host of a node to cluster time. A server that logs no time zone uses that of its host.
fn cluster_time(seconds: i64, node: &NodeHistory<'_>, log: &Log) -> Option<NaiveDateTime> {
    let offset = match log.last_time?.offset {
        Some(_) => 0,
        None => log.local_offset.or_else(|| node.live.collection?.at?.offset)?,
    };
    Some(log.clock.correct(DateTime::from_timestamp(seconds.checked_add(offset.into())?, 0)?.naive_utc()))
}

/// Returns the entries for the operations of a host, which are in chronological order. The packages of one run are combined.
fn of_operations(operations: &[Cited<HostOperation>], to_time: impl Fn(i64) -> Option<NaiveDateTime>) -> Vec<Entry> {
    let mut entries: Vec<Entry> = Vec::new();
    let (mut booted_at, mut last_manager) = (None, None);
    for Cited { value: operation, line } in operations.iter().filter(|cited| !cited.value.is_harmless()) {
        let Some(at) = to_time(operation.time) else { continue };
        let (kind, object) = (kind_of(operation), operation.object.clone());
        let mut actor = Some(operation.user.clone()).filter(|user| !user.is_empty());

        match kind {
            ChangeKind::Boot => booted_at = Some(at),
            _ if operation.is_by_package_manager() && matches!(kind, ChangeKind::Command | ChangeKind::Service) => {
                last_manager = Some((at, actor.unwrap_or(object)));
                continue;
            }
            ChangeKind::Service if booted_at.is_some_and(|booted_at| at - booted_at <= BOOT_DURATION) => continue,
            ChangeKind::ServerPackage | ChangeKind::RelatedPackage | ChangeKind::OtherPackage => {
                actor =
                    last_manager.clone().filter(|(began, _)| at - *began <= MAX_PACKAGE_RUN).map(|(_, actor)| actor);
                if let Some(run) = entries.iter_mut().rfind(|earlier| continues_run(earlier, operation, at)) {
                    run.subject.objects.extend((!run.subject.objects.contains(&object)).then_some(object));
                    continue;
                }
            }
            _ => {}
        }

        let versions = operation.versions.clone();
        let subject = Subject { kind, operation: Some(operation.kind), objects: vec![object], versions };
        entries.push(Entry { subject, actor, at, stopped_at: None, source: (line.file.clone(), line.line) });
    }
    entries
}

fn kind_of(operation: &HostOperation) -> ChangeKind {
    match operation.kind {
        OperationKind::Conffile => ChangeKind::File,
        OperationKind::Boot => ChangeKind::Boot,
        OperationKind::Mount => ChangeKind::Mount,
        OperationKind::Service => ChangeKind::Service,
        OperationKind::Command | OperationKind::StopCommand => ChangeKind::Command,
        _ if is_server_package(&operation.object) => ChangeKind::ServerPackage,
        _ if is_related_package(&operation.object) => ChangeKind::RelatedPackage,
        _ => ChangeKind::OtherPackage,
    }
}

/// Returns whether an `operation` on a package, which happened `at` this time, belongs to the `earlier` entry.
fn continues_run(earlier: &Entry, operation: &HostOperation, at: NaiveDateTime) -> bool {
    let is_same_operation = match earlier.subject.kind {
        // Each of the other operations on this package can stop the server again.
        ChangeKind::ServerPackage => operation.kind == OperationKind::Configure,
        _ => earlier.subject.operation == Some(operation.kind),
    };
    earlier.subject.kind == kind_of(operation) && is_same_operation && at - earlier.at <= MAX_PACKAGE_RUN
}

/// Returns the last modification of each option file, drop-in, certificate and key of a node.
fn of_files(files: &NodeConfig, to_time: impl Fn(i64) -> Option<NaiveDateTime>) -> Vec<Entry> {
    let host = &files.host;
    let mut paths = BTreeSet::from_iter(host.directives().map(|directive| Path::new(&directive.value.file).to_owned()));
    paths.extend(SettingLine::key_and_certificate_paths(files));

    let included =
        host.option_entries.iter().flat_map(|list| &list.items).filter(|item| item.value.path.ends_with(".cnf"));
    let mut entries = Vec::new();
    for Cited { value: file, line } in included.chain(paths.iter().filter_map(|path| host.path(path))) {
        let Some(at) = file.metadata.as_ref().and_then(|metadata| to_time(metadata.modified)) else { continue };
        entries.push(new_entry(ChangeKind::File, &file.path, at, (line.file.clone(), line.line)));
    }
    entries
}

/// Returns the boots and the new releases between two starts in a log.
fn of_log(log: &Log) -> Vec<Entry> {
    let mut entries = Vec::new();
    let (mut last_version, mut is_booted) = (None, false);
    for process in log.processes.iter() {
        let version = process.version.as_deref().and_then(Version::parse);
        if let Some((start, at)) = process.started.and_then(|start| Some((start, log.cluster_time(start.time)?))) {
            let place = log_position(log, start);
            entries.extend(is_booted.then(|| new_entry(ChangeKind::Boot, "", at, (place.input.clone(), place.line))));

            if let Some((old, new)) = last_version.zip(version).filter(|(old, new)| old != new) {
                let mut entry = new_entry(ChangeKind::Version, "", at, (place.input, place.line));
                entry.subject.versions = [old, new].map(|version: Version| version.to_string());
                entries.push(entry);
            }
        }
        (last_version, is_booted) = (version.or(last_version), process.is_followed_by_boot());
    }
    entries
}

fn new_entry(kind: ChangeKind, object: &str, at: NaiveDateTime, source: (String, u64)) -> Entry {
    let subject = Subject { kind, operation: None, objects: vec![object.to_owned()], versions: Default::default() };
    Entry { subject, actor: None, at, stopped_at: None, source }
}

fn shutdowns(log: &Log) -> Vec<Shutdown> {
    let mut shutdowns = Vec::new();
    for (index, process) in log.processes.iter().enumerate().filter(|(_, process)| !process.is_auxiliary()) {
        let Some(at) = process.shutdown_requested.and_then(|line| log.cluster_time(line.time)) else { continue };

        let has_ended = process.ending == ProcessEnding::Shutdown && !process.is_followed_by_boot();
        let ended = process.ended.and_then(|line| log.cluster_time(line.time)).filter(|_| has_ended);
        let next = log.processes.get(index + 1).and_then(|next: &ServerProcess| log.cluster_time(next.started?.time));
        shutdowns.push(Shutdown { at, gap: ended.zip(next).map(|(ended, next)| next - ended) });
    }
    shutdowns
}

/// Returns the entry that has caused a `shutdown`. The most direct mechanism takes precedence.
fn find_cause<'e>(entries: &'e mut [Entry], shutdown: &Shutdown, has_needrestart: bool) -> Option<&'e mut Entry> {
    let precedes = |entry: &Entry, limit| (TimeDelta::zero()..=limit).contains(&(shutdown.at - entry.at));
    let restarts_within = |limit| shutdown.gap.is_some_and(|gap| gap <= limit);

    let directness = |entry: &Entry| match entry.subject.kind {
        _ if entry.stopped_at.is_some() => None,
        ChangeKind::Command if entry.subject.operation == Some(OperationKind::StopCommand) => {
            precedes(entry, MAX_DELAY_OF_STOP).then_some(3)
        }
        ChangeKind::ServerPackage => precedes(entry, MAX_DELAY_OF_STOP).then_some(2),
        ChangeKind::RelatedPackage => {
            let is_library = entry.subject.objects.iter().any(|name| is_library_package(name));
            let is_restart = has_needrestart && restarts_within(MAX_GAP_OF_RESTART);
            (is_library && is_restart && precedes(entry, MAX_PACKAGE_RUN)).then_some(0)
        }
        // Its time is that of the next start.
        ChangeKind::Version => {
            let is_next_start = (TimeDelta::zero()..=MAX_PACKAGE_RUN).contains(&(entry.at - shutdown.at));
            (is_next_start && restarts_within(MAX_PACKAGE_RUN)).then_some(1)
        }
        _ => None,
    };

    let ranked = entries.iter_mut().filter_map(|entry| Some((directness(entry)?, entry)));
    ranked.max_by_key(|(directness, entry)| (*directness, entry.at)).map(|(_, entry)| entry)
}
