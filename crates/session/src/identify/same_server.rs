//! Decides which inputs describe the same server.
//!
//! Neither a UUID nor a name is enough. A cloned host has the UUIDs of its original in its log, two nodes with a copied
//! option file have one name, and a staging cluster has the names and addresses of production. Those only suggest a
//! pair. The pair is one server if its lines agree wherever both cover the same time, and its cluster is the same.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use galera_rca_document::left_out::LeftOutReason;
use galera_rca_model::facts::LogFact;
use galera_rca_model::identity::id::is_same_id;

use super::server_input::{ServerInput, without_digits};
use super::shared_lines::{LineComparer, Lines, Overlap};
use super::{AmbiguousInputs, Identification, shown};

/// Two nodes can log the same lines in the same second, but not this many with the same first line.
const MIN_LINES_OF_MISNAMED_COPY: u64 = 80;

/// A copy that has passed through a mail program may have one damaged line for this many intact ones.
const LINES_PER_DAMAGED_LINE: usize = 20;

/// A log without a name or UUID continues another one only if they have this many lines in common.
const MIN_CONTINUED_LINES: usize = 3;

/// The inputs of one server, with the best evidence first.
pub(super) type ServerGroup<'i, 'a> = Vec<&'i ServerInput<'a>>;

/// Why two inputs are the same server, from the weakest reason to the strongest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Link {
    /// They have some lines in common.
    SharedLines,
    /// One has all lines of the other.
    AllLines,
    Name,
    Process,
}

/// Removes the logs without a name or UUID whose lines are all in the other inputs, even if those are several nodes.
pub(super) fn remove_excerpts(
    inputs: &mut Vec<ServerInput<'_>>,
    comparer: &LineComparer<'_>,
    result: &mut Identification,
) {
    for index in (0..inputs.len()).rev() {
        let input = &inputs[index];
        if !input.is_anonymous() || input.log.is_none() || stands_for_directory(input, inputs) {
            continue;
        }
        let source_of = |input: &ServerInput<'_>| input.log.map(|log| log.source_index);
        let may_contain = |other: &&ServerInput<'_>| {
            source_of(other) != source_of(input) && input.may_overlap(other) && may_be_part_of(input, other)
        };
        let others = Vec::from_iter(inputs.iter().filter(may_contain));
        if others.is_empty() || !has_only_messages_of(input, &others) {
            continue;
        }

        let other_lines = Vec::from_iter(others.iter().flat_map(|other| Lines::including(other)));
        if comparer.compare(&Lines::of_server(input), &other_lines).is_contained() {
            let only_other = if let [only] = others[..] { Some(only.path()) } else { None };
            result.leave_out_log(input, LeftOutReason::Copy, only_other);
            inputs.remove(index);
        }
    }
}

/// Returns whether the input is the only one by which its directory can be recognized as a copy.
fn stands_for_directory(input: &ServerInput<'_>, inputs: &[ServerInput<'_>]) -> bool {
    inputs.iter().filter(|other| other.shares_directory_with(input)).count() == 1
}

/// Returns whether the names in the paths allow that `input` is from the server of `other`.
fn may_be_part_of(input: &ServerInput<'_>, other: &ServerInput<'_>) -> bool {
    let has_same_start = input.period.map(|(start, _)| start) == other.period.map(|(start, _)| start);
    let is_misnamed_copy =
        has_same_start && input.lines >= MIN_LINES_OF_MISNAMED_COPY && input.own_directory().is_none();
    !is_assigned_elsewhere(input, other) && (is_misnamed_copy || !is_named_like_other_node(input, other))
}

/// Returns whether each rule that matches `input` matches one of the `others`. This spares most logs a second reading.
fn has_only_messages_of(input: &ServerInput<'_>, others: &[&ServerInput<'_>]) -> bool {
    let Some(log) = input.summary() else { return false };
    let is_in_others = |id| others.iter().filter_map(|other| other.summary()).any(|log| !log.bursts_of(id).is_empty());
    // An excerpt can suggest events that the complete log does not, so the short ones are always compared.
    log.recent.has_entire_log() || log.match_ids().into_iter().all(is_in_others)
}

/// Returns whether the user has assigned `input` to another node than that of `other`.
fn is_assigned_elsewhere(input: &ServerInput<'_>, other: &ServerInput<'_>) -> bool {
    let Some(name) = input.assigned_name() else { return false };
    match other.assigned_name() {
        Some(other_name) => name != other_name,
        None => name != other.name() && name != other.path_name,
    }
}

/// Returns whether the path or the envelopes of `input` name another node than that of `other`.
pub(super) fn is_named_like_other_node(input: &ServerInput<'_>, other: &ServerInput<'_>) -> bool {
    if let Some((own, others)) = input.envelope_host().zip(other.envelope_host()) {
        return own != others;
    }
    let name = input.path_name;
    if name == other.path_name || name == other.name() {
        return false;
    }

    let is_numbered_alike = [other.path_name, other.name()].map(without_digits).contains(&without_digits(name));
    let is_member = other.summary().is_some_and(|log| log.identity.member_names().contains(name));
    // A message about a transfer or a state has the name of the member in parentheses.
    let is_mentioned = || {
        let mention = format!("({name})");
        let mut lines = input.summary().into_iter().flat_map(|log| log.recent.lines());
        lines.any(|(.., text)| memchr::memmem::find(text, mention.as_bytes()).is_some())
    };
    // A second download keeps the name, and adds a number or a word.
    let is_variant = name.contains(other.path_name) || other.path_name.contains(name);
    // Nodes can have names without a number, but then their peers have too.
    let may_be_node_name =
        |input: &ServerInput<'_>| !input.has_generic_name() && without_digits(input.path_name) == input.path_name;
    let is_equally_long = input.lines == other.lines && may_be_node_name(input) && may_be_node_name(other);
    is_numbered_alike || is_member || (is_equally_long && !is_variant) || is_mentioned()
}

/// Groups the inputs by server. The best evidence must be first in `inputs`.
pub(super) fn group_by_server<'i, 'a>(
    inputs: &'i [ServerInput<'a>],
    comparer: &LineComparer<'_>,
    result: &mut Identification,
) -> Vec<ServerGroup<'i, 'a>> {
    let clusters = ClusterTraits::by_collection(inputs);
    let mut groups: Vec<ServerGroup<'i, 'a>> = Vec::new();
    for input in inputs {
        // Groups are never joined, because the common start of two cloned hosts fits both of them.
        let mut links = Vec::new();
        for (index, group) in groups.iter().enumerate() {
            if group.iter().any(|member| are_different_servers(input, member)) {
                continue;
            }
            let mut pairs = group.iter().map(|&other| Pair { input, other, clusters: &clusters, comparer });
            match pairs.find_map(|pair| pair.link().transpose()) {
                Some(Ok(link)) => links.push((link, index)),
                Some(Err(ambiguity)) => result.ambiguities.push(ambiguity),
                None => {}
            }
        }

        links.sort_by_key(|&(link, index)| (std::cmp::Reverse(link), index));
        match links[..] {
            [] => groups.push(vec![input]),
            [(Link::SharedLines, first), (Link::SharedLines, second), ..] => {
                let [first, second] = [first, second].map(|index| shown(groups[index][0].path()));
                result.ambiguities.push(AmbiguousInputs::Node { log: shown(input.path()), first, second });
            }
            [(_, best), ..] => groups[best].push(input),
        }
    }
    groups
}

/// Returns whether the user, the source or `collect` has told the two apart.
fn are_different_servers(first: &ServerInput<'_>, second: &ServerInput<'_>) -> bool {
    let logs = first.log.zip(second.log);
    if logs.is_some_and(|(first, second)| first.source_index == second.source_index) {
        return true;
    }
    if first.assigned_name().zip(second.assigned_name()).is_some_and(|(first, second)| first != second) {
        return true;
    }
    let Some((own, others)) = first.own_directory().zip(second.own_directory()) else { return false };
    // `collect` can be given two names of one host.
    let is_same_host = own.host_address.is_some() && own.host_address == others.host_address;
    let are_collected_together = own.is_collected && others.is_collected && first.collection() == second.collection();
    are_collected_together && !(is_same_host && first.shares_process_with(second))
}

/// What identifies the cluster of some inputs.
#[derive(Debug, Default)]
pub(super) struct ClusterTraits<'a> {
    names: BTreeSet<&'a str>,
    histories: BTreeSet<&'a str>,
    /// The UUIDs of the members of all views.
    members: BTreeSet<&'a str>,
}

impl<'a> ClusterTraits<'a> {
    pub(super) fn of(inputs: &[&ServerInput<'a>]) -> Self {
        let mut traits = Self::default();
        inputs.iter().for_each(|input| traits.add(input));
        traits
    }

    fn by_collection(inputs: &[ServerInput<'a>]) -> BTreeMap<&'a Path, Self> {
        let mut collections: BTreeMap<&Path, Self> = BTreeMap::new();
        inputs.iter().for_each(|input| collections.entry(input.collection()).or_default().add(input));
        collections
    }

    fn add(&mut self, input: &ServerInput<'a>) {
        self.histories.extend(input.histories());
        if let Some(log) = input.summary() {
            self.names.extend(log.facts.get(LogFact::ClusterName));
            self.members.extend(log.identity.names.iter().map(|(uuid, _)| uuid));
        }
    }

    /// Returns whether both have a history, and none in common.
    pub(super) fn has_other_history(&self, other: &Self) -> bool {
        are_known_and_disjoint(&self.histories, &other.histories)
    }

    /// Returns whether both have a cluster name, and none in common.
    pub(super) fn has_other_name(&self, other: &Self) -> bool {
        are_known_and_disjoint(&self.names, &other.names)
    }

    fn has_common_member(&self, other: &Self) -> bool {
        self.members.iter().any(|own| other.members.iter().any(|others| is_same_id(own, others)))
    }
}

fn are_known_and_disjoint(first: &BTreeSet<&str>, second: &BTreeSet<&str>) -> bool {
    !first.is_empty() && !second.is_empty() && first.is_disjoint(second)
}

/// Two inputs that may be the same server. `other` has at least as many lines as `input`.
struct Pair<'p, 'a> {
    input: &'p ServerInput<'a>,
    other: &'p ServerInput<'a>,
    clusters: &'p BTreeMap<&'a Path, ClusterTraits<'a>>,
    comparer: &'p LineComparer<'p>,
}

impl Pair<'_, '_> {
    /// Returns why the inputs are the same server, or `None` if they are not.
    fn link(&self) -> Result<Option<Link>, AmbiguousInputs> {
        let Self { input, other, .. } = *self;
        let (shares_process, has_same_name) = (input.shares_process_with(other), self.has_same_name());
        if has_other_pseudonyms(input, other) {
            return Ok((shares_process || self.has_same_times()).then_some(Link::Process));
        }
        let may_be_excerpt =
            input.is_anonymous() || (input.lacks_uuid() && !input.own_names.is_disjoint(&other.own_names));
        let may_be_part = may_be_excerpt && input.may_overlap(other) && may_be_part_of(input, other);
        if !(shares_process || has_same_name || may_be_part) || self.are_different_hosts() {
            return Ok(None);
        }
        if has_same_name && (shares_process || self.is_same_host_and_history()) {
            return Ok(Some(Link::Process));
        }
        if !has_same_name
            && (is_assigned_elsewhere(input, other) || are_known_and_disjoint(&input.own_names, &other.own_names))
        {
            return Ok(None);
        }

        let overlap = self.comparer.compare(&Lines::of_server(input), &Lines::including(other));
        if shares_process {
            Ok(self.do_lines_agree(overlap).then_some(Link::Process))
        } else if has_same_name {
            self.link_by_name(overlap)
        } else if overlap.is_contained() {
            Ok(Some(Link::AllLines))
        } else {
            let continues = overlap.conflicting == 0 && overlap.shared >= MIN_CONTINUED_LINES;
            let (cluster, other_cluster) = self.clusters();
            let is_other_cluster = cluster.has_other_history(other_cluster) && cluster.has_other_name(other_cluster);
            Ok((continues && !is_other_cluster && !self.has_foreign_start()).then_some(Link::SharedLines))
        }
    }

    /// Returns whether one is the directory of a node, and the other has its name or is from its host. The model decides
    /// about plain logs with one name, which claim nothing about the present.
    fn has_same_name(&self) -> bool {
        let Self { input, other, .. } = *self;
        let directories = (input.own_directory(), other.own_directory());
        if let (Some(own), Some(others)) = directories {
            let is_same_host = own.host_address.is_some() && own.host_address == others.host_address;
            let has_same_directory_name = !input.path_name.is_empty() && input.path_name == other.path_name;
            return is_same_host
                || (has_same_directory_name && !are_known_and_disjoint(&input.own_names, &other.own_names));
        }
        let (directory, log) = if directories.0.is_some() { (input, other) } else { (other, input) };
        let is_side_log = log.log.is_some_and(|log| log.source.is_optional || log.source.is_backup_log());
        let name = log.envelope_host().filter(|_| log.is_anonymous() && log.assigned_name().is_none());
        let has_name = |name| [directory.name(), directory.path_name].contains(&name);
        directory.own_directory().is_some() && !is_side_log && (has_name(log.name()) || name.is_some_and(has_name))
    }

    /// Returns whether both are directories of one host in one history, whose logs need not agree: it may have been
    /// restored from a snapshot.
    fn is_same_host_and_history(&self) -> bool {
        let Some((own, others)) = self.input.own_directory().zip(self.other.own_directory()) else { return false };
        let (cluster, other_cluster) = self.clusters();
        // Older collections, and those of containers, have no address.
        let has_same_node_name =
            !self.input.own_names.is_disjoint(&self.other.own_names) && !self.input.has_generic_name();
        own.host_address == others.host_address
            && (own.host_address.is_some() || has_same_node_name)
            && self.input.path_name == self.other.path_name
            && !cluster.histories.is_disjoint(&other_cluster.histories)
    }

    /// Returns whether both are directories that differ in their host, their namespace or their cluster.
    fn are_different_hosts(&self) -> bool {
        let Self { input, other, .. } = *self;
        let Some((own, others)) = input.own_directory().zip(other.own_directory()) else { return false };
        let differ = |first: Option<String>, second: Option<String>| first.zip(second).is_some_and(|(a, b)| a != b);
        // A host can get a new address, but then its server has logged the same name before.
        let is_readdressed = input.path_name == other.path_name && !input.own_names.is_disjoint(&other.own_names);
        let (cluster, other_cluster) = self.clusters();

        (differ(own.host_address.clone(), others.host_address.clone()) && !is_readdressed)
            || differ(own.namespace(), others.namespace())
            || (cluster.has_other_history(other_cluster) && cluster.has_other_name(other_cluster))
    }

    /// Returns whether the logs of one server process have no lines that only a clone of its host can explain.
    fn do_lines_agree(&self, overlap: Overlap) -> bool {
        let may_be_damaged = !is_named_like_other_node(self.input, self.other);
        let tolerated = if may_be_damaged { overlap.shared / LINES_PER_DAMAGED_LINE } else { 0 };
        overlap.is_contained() || (overlap.conflicting <= tolerated && !self.has_foreign_start())
    }

    /// Decides about two inputs with the same name that have no server process in common.
    fn link_by_name(&self, overlap: Overlap) -> Result<Option<Link>, AmbiguousInputs> {
        if overlap.conflicting > overlap.shared || (overlap.conflicting > 0 && self.has_foreign_start()) {
            return Ok(None);
        }
        let (cluster, other_cluster) = self.clusters();
        if !cluster.has_other_history(other_cluster) || cluster.has_common_member(other_cluster) {
            return Ok(Some(Link::Name));
        }

        // The cluster may have been created anew, or may be another one with the same names.
        let Some((own, others)) = self.input.own_directory().zip(self.other.own_directory()) else { return Ok(None) };
        if own.host_address != others.host_address || overlap.conflicting > 0 {
            return Ok(None);
        }
        Err(AmbiguousInputs::Cluster { first: shown(others.root()), second: shown(own.root()) })
    }

    /// Returns whether one log has a start of the server that the other lacks, although it covers that time.
    fn has_foreign_start(&self) -> bool {
        let lacks_start_of = |log: &ServerInput<'_>, other: &ServerInput<'_>| {
            let has_all_processes = log.summary().is_some_and(|log| log.dropped_processes() == 0);
            let Some((start, end)) = log.period.filter(|_| has_all_processes) else { return false };
            other.starts().difference(&log.starts()).any(|(time, _)| start < *time && *time < end)
        };
        lacks_start_of(self.input, self.other) || lacks_start_of(self.other, self.input)
    }

    /// Returns whether both have the times of the same evidence, which redaction does not change.
    fn has_same_times(&self) -> bool {
        let Self { input, other, .. } = *self;
        input.period.is_some() && input.period == other.period && input.starts() == other.starts()
    }

    fn clusters(&self) -> (&ClusterTraits<'_>, &ClusterTraits<'_>) {
        (&self.clusters[self.input.collection()], &self.clusters[self.other.collection()])
    }
}

/// Returns whether the same line would read differently in the two inputs, because only one is redacted or because they
/// were redacted separately.
pub(super) fn has_other_pseudonyms(first: &ServerInput<'_>, second: &ServerInput<'_>) -> bool {
    first.name() != second.name()
        && (first.is_redacted || second.is_redacted)
        && first.collection() != second.collection()
}
