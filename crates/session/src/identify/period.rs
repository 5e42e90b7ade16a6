//! Chooses the evidence that is used for each server.
//!
//! Logs of all periods are used, but no line twice. The other files describe the moment at which they were saved, so only
//! the latest are used, and none at all if a log shows that the server or its cluster has changed its state since.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use chrono::{DateTime, FixedOffset, NaiveDateTime};
use galera_rca_document::left_out::LeftOutReason;
use galera_rca_input::{MergeSource, is_archive_entry};
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_node::layout::mentions_database;
use galera_rca_node::state_file;
use galera_rca_plan::bootstrap::evidence::NodeStateFile;

use super::same_server::{ServerGroup, has_other_pseudonyms};
use super::server_input::{Directory, ServerInput};
use super::shared_lines::{LineComparer, Lines};
use super::{AmbiguousInputs, Identification, shown};
use crate::problem::{ProblemKind, SessionProblem};

/// Decides for each group which of its logs and directories are used.
pub(super) fn choose_evidence(
    groups: &[ServerGroup<'_, '_>],
    comparer: &LineComparer<'_>,
    result: &mut Identification,
) {
    if groups.iter().all(|group| group.len() == 1) {
        return;
    }
    let inputs = Vec::from_iter(groups.iter().flatten().copied());
    let (replaced, outdated_collections) = Default::default();
    let mut selection =
        Selection { times: CollectionTimes::new(&inputs), comparer, result, replaced, outdated_collections };

    let groups = selection.keep_one_naming(groups);
    let present = Vec::from_iter(groups.iter().filter_map(|group| Some((selection.choose_for_server(group)?, group))));

    // A directory with the files of several servers is kept if it is the latest for any of them.
    for (input, group) in present {
        match selection.outdated_collections.get(input.collection()).copied() {
            Some(later) if input.directory.is_some_and(|directory| directory.is_collected) => {
                if group.iter().all(|input| input.log.is_none()) {
                    selection.result.problems.push(lacking_member_problem(input, later));
                }
                selection.replace_directory(input, input.name(), LeftOutReason::Earlier, later);
            }
            _ => _ = input.directory.and_then(|directory| selection.replaced.remove(directory.root())),
        }
    }
    for replacement in std::mem::take(&mut selection.replaced).into_values() {
        selection.leave_out_directory(&replacement, &inputs);
    }
}

/// A directory for which there is a later or equal input.
struct Replacement<'a> {
    directory: &'a Directory<'a>,
    /// The name of the node in the evidence that is used.
    node: &'a str,
    reason: LeftOutReason,
    by: &'a Path,
}

struct Selection<'s, 'a> {
    times: CollectionTimes<'a>,
    comparer: &'s LineComparer<'s>,
    result: &'s mut Identification,
    replaced: BTreeMap<&'a Path, Replacement<'a>>,
    /// The collections after which the cluster is known to have run, each with an input that shows it.
    outdated_collections: BTreeMap<&'a Path, &'a Path>,
}

impl<'a> Selection<'_, 'a> {
    /// Removes each collection that names its nodes differently from a later or unredacted one of the same servers. It is
    /// left out as a whole, because its other nodes would be strangers among the others.
    fn keep_one_naming<'i>(&mut self, groups: &[ServerGroup<'i, 'a>]) -> Vec<ServerGroup<'i, 'a>> {
        let mut losers: BTreeMap<&Path, (LeftOutReason, &ServerInput<'a>)> = BTreeMap::new();
        for group in groups {
            for (index, &first) in group.iter().enumerate() {
                for &second in group[index + 1..].iter().filter(|second| has_other_pseudonyms(first, second)) {
                    let order = self.times.compare_collections(first, second);
                    let by_form = preference(first).cmp(&preference(second));
                    let (loser, winner) = if order.then(by_form).is_lt() { (first, second) } else { (second, first) };
                    let reason = if order.is_eq() { LeftOutReason::Copy } else { LeftOutReason::Earlier };
                    losers.entry(loser.collection()).or_insert((reason, winner));
                }
            }
        }

        let mut kept_groups = Vec::new();
        let node_count = |input: &ServerInput<'_>| {
            let is_in_collection = |other: &&ServerInput<'_>| other.collection() == input.collection();
            groups.iter().filter(|group| group.iter().any(is_in_collection)).count()
        };
        for group in groups {
            let (lost, kept): (ServerGroup<'i, 'a>, _) =
                group.iter().partition(|input| losers.contains_key(input.collection()));
            for input in lost {
                let (reason, winner) = losers[input.collection()];
                if kept.is_empty() && node_count(input) > node_count(winner) {
                    self.result.problems.push(lacking_member_problem(input, winner.collection()));
                }
                self.result.leave_out_log(input, reason, Some(winner.collection()));
                self.replace_directory(input, kept.first().unwrap_or(&input).name(), reason, winner.collection());
            }
            kept_groups.push(kept);
        }
        kept_groups
    }

    /// Chooses the evidence of one server, and returns the input whose directory is its latest state.
    fn choose_for_server<'i>(&mut self, group: &[&'i ServerInput<'a>]) -> Option<&'i ServerInput<'a>> {
        let latest = self.latest_with_directory(group);
        let newer_log = latest.and_then(|latest| group.iter().copied().find(|log| self.shows_later_state(log, latest)));
        let present = latest.filter(|_| newer_log.is_none());
        let node = group.iter().find(|input| !input.is_anonymous()).or(group.first())?.name();

        if let Some(journal) = newer_log.filter(|log| ends_with_unlogged_start(log)) {
            self.result.problems.push(lacking_server_log_problem(journal));
        }

        let mut has_replaced_directory = false;
        for input in group.iter().filter(|input| input.directory.is_some()) {
            let is_present = present.is_some_and(|present| present.shares_directory_with(input));
            let Some(later) = newer_log.or(latest).filter(|_| !is_present) else { continue };
            let is_earlier = newer_log.is_some() || self.times.compare(input, later).is_lt();
            if !is_earlier && !self.is_copy(input, later) {
                continue;
            }

            let reason = if is_earlier { LeftOutReason::Earlier } else { LeftOutReason::Copy };
            self.replace_directory(input, node, reason, later.path());
            if is_earlier && may_have_changed_peers(input, later) {
                self.outdated_collections.insert(input.collection(), later.path());
            }
            has_replaced_directory = true;
        }

        // The directory and its log must stay together, so that log comes first.
        let mut logs = Vec::from_iter(group.iter().copied().filter(|input| input.log.is_some()));
        logs.sort_by_key(|input| present.is_none_or(|present| present.path() != input.path()));
        let separate_logs = self.use_each_line_once(&logs);

        // Logs of separate periods have no line in common, from which the model could tell that they are one node.
        let has_other_name = |input: &&ServerInput<'_>| present.is_some_and(|present| present.name() != input.name());
        let is_numbered = |input: &&ServerInput<'_>| input.summary().is_some_and(|log| log.name() != input.name());
        let needs_name = if has_replaced_directory {
            separate_logs.len() > 1 || separate_logs.iter().any(has_other_name)
        } else {
            separate_logs.len() > 1 && present.is_some() && separate_logs.iter().any(is_numbered)
        };
        if needs_name {
            let node = present.filter(|present| present.log.is_none()).map_or(node, ServerInput::name);
            let files = separate_logs.iter().filter_map(|input| input.log.filter(|log| !log.shares_files));
            self.result
                .node_names
                .extend(files.flat_map(|log| &log.source.files).map(|file| (file.clone(), node.to_owned())));
        }
        present
    }

    /// Returns the input with the latest directory.
    fn latest_with_directory<'i>(&self, group: &[&'i ServerInput<'a>]) -> Option<&'i ServerInput<'a>> {
        let candidates = group.iter().copied().filter(|input| input.directory.is_some());
        candidates.max_by(|first, second| {
            self.times.compare(first, second).then_with(|| preference(first).cmp(&preference(second)))
        })
    }

    /// Returns whether the directory of `input` adds nothing to that of `kept`, where neither is known to be later.
    ///
    /// Otherwise both are used, as for a status that somebody has saved by hand. If they contradict each other, that is
    /// recorded as an ambiguity.
    fn is_copy(&mut self, input: &ServerInput<'a>, kept: &ServerInput<'a>) -> bool {
        let Some((directory, other)) = input.directory.zip(kept.directory) else { return false };
        let has_other_state = directory.has_other_state_than(other);
        // Somebody may have edited the unpacked copy of a collection, but only its position would change the plan.
        let is_one_collection = directory.collected_at.is_some() && directory.collected_at == other.collected_at;
        if !has_other_state && (is_one_collection || directory.is_copy_of(other)) {
            return true;
        }

        if has_other_state || (directory.is_collected && other.is_collected) {
            let (first, second) = (shown(other.root()), shown(directory.root()));
            self.result.ambiguities.push(AmbiguousInputs::Period { first, second });
        }
        false
    }

    /// Returns whether the log of `input` shows a start, a stop, a view or a new state after `saved` was saved.
    fn shows_later_state(&self, input: &ServerInput<'a>, saved: &ServerInput<'a>) -> bool {
        if input.own_directory().is_some() || input.shares_directory_with(saved) {
            return false;
        }
        let collected_at = self.times.collected_at(saved);
        if let Some((line, collected_at)) = last_action_of_host(input).zip(collected_at) {
            let collected_at =
                if line.offset.is_some() { collected_at.naive_utc() } else { collected_at.naive_local() };
            if line.utc_or_local() > collected_at {
                return true;
            }
        }

        let Some(changed_at) = last_change_of_state(input) else { return false };
        match saved.log {
            Some(_) => Some(changed_at) > last_change_of_state(saved).max(saved.period.map(|(start, _)| start)),
            // The server logs in the local time of its host, unless it logs in UTC.
            None => collected_at.is_some_and(|at| changed_at > at.naive_local().max(at.naive_utc())),
        }
    }

    /// Leaves out the runs of files whose lines are in those before them, and merges the ones that overlap the first log.
    /// Returns the logs that stay separate, beginning with the first.
    fn use_each_line_once<'i>(&mut self, logs: &[&'i ServerInput<'a>]) -> Vec<&'i ServerInput<'a>> {
        let Some((&main, others)) = logs.split_first() else { return Vec::new() };
        let merge_target = main.log.filter(|log| log.has_own_files()).map(|log| log.source.files[0].clone());
        let (mut used_lines, mut separate) = (Lines::including(main), vec![main]);

        for &input in others {
            let Some(log) = input.log else { continue };
            if !log.has_own_files() {
                // Only the last lines can be compared.
                let begins_later =
                    separate.iter().any(|used| used.period.zip(input.period).is_some_and(|(a, b)| a.0 <= b.0));
                if begins_later && self.comparer.compare(&Lines::of_server(input), &used_lines).is_contained() {
                    self.result.leave_out_log(input, LeftOutReason::Copy, Some(main.path()));
                } else {
                    used_lines.extend(Lines::including(input));
                    separate.push(input);
                }
                continue;
            }

            let (mut new_runs, mut overlaps) = (Vec::new(), false);
            for (run, files) in log.source.runs().into_iter().filter(|(run, _)| run.has_log_files()) {
                let overlap = self.comparer.compare(&[Lines::Files(log, files)], &used_lines);
                overlaps |= overlap.shared > 0;
                if overlap.is_contained() {
                    self.result.leave_out_files(files, LeftOutReason::Copy, Some(main.path()));
                } else {
                    new_runs.push((run, files));
                }
            }
            used_lines.extend(new_runs.iter().map(|(_, files)| Lines::Files(log, files)));

            // Lines are missing between two periods, and in one log that gap would look like a killed server.
            let Some(target) = merge_target.as_ref().filter(|_| overlaps || input.has_only_host_lines()) else {
                separate.extend((!new_runs.is_empty()).then_some(input));
                continue;
            };
            for (run, files) in new_runs {
                let run = if input.is_system_log() { MergeSource::System { files: files.len() } } else { run };
                self.result.excluded.extend(files.iter().cloned());
                self.result.added_runs.push((target.clone(), run, files.to_vec()));
            }
        }
        separate
    }

    fn replace_directory(&mut self, input: &ServerInput<'a>, node: &'a str, reason: LeftOutReason, by: &'a Path) {
        if let Some(directory) = input.directory {
            self.replaced.entry(directory.root()).or_insert(Replacement { directory, node, reason, by });
        }
    }

    /// Leaves out the files of a directory, apart from the server logs that add lines.
    fn leave_out_directory(&mut self, replacement: &Replacement<'a>, inputs: &[&ServerInput<'a>]) {
        let Replacement { directory, node, reason, by } = *replacement;
        let is_in_directory =
            |input: &&&ServerInput<'_>| input.directory.is_some_and(|own| own.root() == directory.root());
        let server_logs = inputs.iter().filter(is_in_directory).filter_map(|input| input.log);
        let server_logs: BTreeSet<&PathBuf> = server_logs.flat_map(|log| &log.source.files).collect();
        for (path, kind) in &directory.node_dir.files {
            if !kind.is_log() || !server_logs.contains(path) {
                self.result.excluded.insert(path.clone());
            }
            if directory.node_dir.name.is_some() || self.result.excluded.contains(path) {
                self.result.reasons.insert(path.clone(), (reason, Some(by.to_path_buf())));
            }
        }

        for (path, state) in directory.state_files.iter().filter(|_| reason == LeftOutReason::Earlier) {
            let has_one_node = directory.node_dir.name.is_some();
            let node_name = if has_one_node { node.to_owned() } else { state_file::node_name_from_path(path) };
            self.result.earlier_state_files.push(NodeStateFile { node_name, path: shown(path), state: state.clone() });
        }
    }
}

/// The latest times in each collection, by which an input without a time of its own is dated.
struct CollectionTimes<'a>(BTreeMap<&'a Path, CollectionTime>);

#[derive(Clone, Copy, Default)]
struct CollectionTime {
    collected_at: Option<DateTime<FixedOffset>>,
    last_line: Option<NaiveDateTime>,
}

impl<'a> CollectionTimes<'a> {
    fn new(inputs: &[&ServerInput<'a>]) -> Self {
        let mut times: BTreeMap<&Path, CollectionTime> = BTreeMap::new();
        for input in inputs {
            let time = times.entry(gathered_in(input)).or_default();
            time.collected_at = time.collected_at.max(input.directory.and_then(|directory| directory.collected_at));
            time.last_line = time.last_line.max(input.period.map(|(_, end)| end));
        }
        Self(times)
    }

    fn collected_at(&self, input: &ServerInput<'a>) -> Option<DateTime<FixedOffset>> {
        self.0[gathered_in(input)].collected_at
    }

    /// Orders two inputs of one server by the most direct time that both have. Returns `Equal` if no time tells.
    fn compare(&self, first: &ServerInput<'a>, second: &ServerInput<'a>) -> Ordering {
        let own_clock = |input: &ServerInput<'_>| input.directory?.collected_at;
        let last_line = |input: &ServerInput<'_>| input.period.map(|(_, end)| end);
        // A directory that somebody has made by hand was not saved at the time of those next to it.
        let are_collected =
            [first, second].iter().all(|input| input.own_directory().is_none_or(|own| own.is_collected));
        compare_known(own_clock(first), own_clock(second))
            .then(compare_known(last_line(first), last_line(second)))
            .then(if are_collected { self.compare_collections(first, second) } else { Ordering::Equal })
    }

    fn compare_collections(&self, first: &ServerInput<'a>, second: &ServerInput<'a>) -> Ordering {
        let (first, second) = (self.0[gathered_in(first)], self.0[gathered_in(second)]);
        compare_known(first.collected_at, second.collected_at).then(compare_known(first.last_line, second.last_line))
    }
}

/// Returns the collection of the input, or its directory if that has the files of several servers.
fn gathered_in<'a>(input: &ServerInput<'a>) -> &'a Path {
    match (input.directory, input.own_directory()) {
        (Some(shared), None) => shared.root(),
        _ => input.collection(),
    }
}

fn compare_known<T: Ord>(first: Option<T>, second: Option<T>) -> Ordering {
    first.zip(second).map_or(Ordering::Equal, |(first, second)| first.cmp(&second))
}

/// Returns a key by which the better of two forms of the same evidence is greater. All nodes of a collection must agree
/// in it, so that the answer cites one collection.
fn preference<'a>(input: &ServerInput<'a>) -> impl Ord + use<'a> {
    let file_count = input.directory.map_or(0, |directory| directory.node_dir.files.len());
    let is_in_archive = input.directory.is_some_and(|own| own.node_files().any(|path| is_archive_entry(path)));
    let collection = gathered_in(input);
    (
        !input.is_redacted,
        input.directory.is_some_and(|own| own.is_collected),
        file_count,
        is_in_archive,
        std::cmp::Reverse((collection.as_os_str().len(), collection)),
    )
}

/// Returns the time of the last start, stop, crash, view or state change. The recovery of a position is none.
fn last_change_of_state(input: &ServerInput<'_>) -> Option<NaiveDateTime> {
    let is_change =
        |event: &Event| matches!(event, Event::ServerStart { .. } | Event::ShutdownComplete) || is_of_group(event);
    let crashed = input.summary()?.last_process().filter(|process| process.crash.is_some());
    last_event(input, is_change).max(crashed.and_then(|process| Some(process.ended?.time?.utc_or_local())))
}

/// Returns whether the server has been in a group after `earlier`, or has ceased to answer. What its peers reported at the
/// time of `earlier` is then outdated too.
fn may_have_changed_peers(earlier: &ServerInput<'_>, later: &ServerInput<'_>) -> bool {
    let seqno = |input: &ServerInput<'_>| Some(input.own_directory()?.state_files.first()?.1.seqno);
    let has_status = |input: &ServerInput<'_>| input.directory.is_some_and(Directory::has_status);
    let has_new_view = earlier.log.is_some() && last_event(later, is_of_group) > last_event(earlier, is_of_group);
    has_new_view || compare_known(seqno(earlier), seqno(later)).is_ne() || (has_status(earlier) && !has_status(later))
}

/// Returns the time of the last line in which systemd or the kernel reports that the server was started or has ended.
fn last_action_of_host(input: &ServerInput<'_>) -> Option<Timestamp> {
    let log = input.summary().filter(|_| input.is_system_log())?;
    let (.., last_line) = log.recent.lines().last()?;
    if (last_line.starts_with(b"systemd") || last_line.starts_with(b"kernel")) && mentions_database(last_line) {
        return log.files.last()?.last_time;
    }
    let is_end = |event: &Event| matches!(event, Event::Exited { .. } | Event::ServerGone | Event::HostBoot);
    log.event_log.events.iter().rev().find(|timed| is_end(&timed.event))?.time
}

fn is_of_group(event: &Event) -> bool {
    matches!(event, Event::ClusterView { .. } | Event::Shift { .. })
}

fn last_event(input: &ServerInput<'_>, is_wanted: impl Fn(&Event) -> bool) -> Option<NaiveDateTime> {
    let log = input.summary()?;
    let is_of_server = |process| log.process(process).is_none_or(|process| !process.is_auxiliary());
    let last =
        log.event_log.events.iter().rev().find(|timed| is_wanted(&timed.event) && is_of_server(timed.process))?;
    Some(last.time?.utc_or_local())
}

/// Reports a member that only outdated evidence shows, so that neither an all-clear nor a bootstrap passes over it.
fn lacking_member_problem(input: &ServerInput<'_>, later: &Path) -> SessionProblem {
    let reason = format!("this node is outdated, and {} has nothing about it; collect all nodes again", shown(later));
    SessionProblem::new(ProblemKind::Unusable, &input.path().to_string_lossy(), &reason)
}

/// Returns whether the input is a journal that ends with a start of the server, but has none of its lines.
fn ends_with_unlogged_start(input: &ServerInput<'_>) -> bool {
    let last_line = input.summary().and_then(|log| log.recent.lines().last());
    input.has_only_host_lines() && last_line.is_some_and(|(.., text)| memchr::memmem::find(text, b": Start").is_some())
}

/// Reports a journal that outdates a collection, but does not show what the server has done since.
fn lacking_server_log_problem(journal: &ServerInput<'_>) -> SessionProblem {
    let reason = "the server was started after its other files were saved; collect all nodes again";
    SessionProblem::new(ProblemKind::Unusable, &journal.path().to_string_lossy(), reason)
}
