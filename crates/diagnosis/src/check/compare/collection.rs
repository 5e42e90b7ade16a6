//! Decides which differences between collected catalogs are real.
//!
//! `collect` reads each node once, without waiting for the others. A difference is therefore confirmed only if nothing
//! that the cluster has replicated in the meantime can have caused it, and if the nodes do not differ by their releases.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::path::Path;

use galera_rca_log::parse::version::Version;
use galera_rca_node::activity::Activity;
use galera_rca_node::catalog::Catalog;
use galera_rca_node::status::{StatusSnapshot, parse_snapshots};

use super::observation::{Blame, Citation, Node, Observation, Reading};
use crate::check::node_files::NodeFiles;

/// The rule for a difference that may only be due to the moments or the releases at which the nodes were read.
pub(super) const UNCONFIRMED_RULE: &str = "compare-difference-unconfirmed";

/// The first words of the statements that change definitions or accounts, or empty a table. Each has `Com_` status
/// variables that begin with it, which an applier increments too (`mysql_execute_command` in `sql/sql_parse.cc`).
const DDL_VERBS: [&str; 7] = ["alter", "create", "drop", "grant", "rename", "revoke", "truncate"];

/// What `collect` has saved around the catalogs.
#[derive(Clone, Debug, Default)]
pub struct Collection {
    /// When each catalog was read, by the name of its input. A catalog of `compare --save` has no entry.
    periods: BTreeMap<String, ReadingPeriod>,
    /// One refusal for each node that has no catalog because its server has refused every login, sorted by node.
    pub(super) refusals: Vec<Citation>,
}

/// The period in which the catalog of one node was read.
#[derive(Clone, Debug)]
struct ReadingPeriod {
    /// The values of `wsrep_last_committed` before and after the reading.
    seqnos: RangeInclusive<i64>,
    /// False if the node has neither started nor run a DDL statement in that period.
    may_have_run_ddl: bool,
}

impl Collection {
    /// Finds the status samples and the process list that were saved next to each catalog in `files`.
    pub fn new(files: &NodeFiles) -> Self {
        let mut periods = BTreeMap::new();
        for (_, catalog) in &files.catalogs {
            let directory = Path::new(&catalog.input).parent();
            let (mut snapshots, mut activity) = (Vec::new(), Activity::default());
            for status in files.statuses.iter().filter(|status| Path::new(&status.input).parent() == directory) {
                snapshots.extend(parse_snapshots(&status.text));
                activity.add_text(&status.input, &status.text);
            }

            if !snapshots.is_empty() {
                periods.insert(catalog.input.clone(), ReadingPeriod::new(catalog, &snapshots, &activity));
            }
        }

        let mut refusals = BTreeMap::new();
        for gap in files.gaps.iter().filter(|gap| gap.has_refused_root()) {
            let (node, input, text) = (gap.node.clone(), gap.input.clone(), gap.text.clone());
            refusals.insert(&gap.node, Citation { node, input, line: gap.line, text });
        }
        Self { periods, refusals: refusals.into_values().collect() }
    }

    /// Returns whether `collect` has saved `catalog`.
    pub(super) fn has(&self, catalog: &Catalog) -> bool {
        self.periods.contains_key(&catalog.input)
    }
}

impl ReadingPeriod {
    /// Derives the period from the status samples that precede and follow the reading of `catalog`.
    fn new(catalog: &Catalog, snapshots: &[StatusSnapshot], activity: &Activity) -> Self {
        let mut samples = Vec::new();
        for snapshot in snapshots {
            samples.extend(snapshot.seqno("wsrep_last_committed").map(|seqno| (seqno, count_ddl(snapshot))));
        }
        samples.sort_unstable();

        let [(first_seqno, first_count), .., (last_seqno, last_count)] = samples[..] else {
            // Without a second sample, anything may have been committed during the reading.
            let start = catalog.value("seqno_before").parse().unwrap_or_default();
            return Self { seqnos: start..=i64::MAX, may_have_run_ddl: true };
        };

        // A statement is counted when it starts, so only the process list shows one that began before the first sample.
        let is_running_ddl = activity.all_processes().any(|process| is_ddl(&process.statement));
        let has_started_ddl = first_count.is_none() || first_count != last_count;
        let may_have_run_ddl = has_started_ddl || is_running_ddl || activity.processes.is_empty();
        Self { seqnos: first_seqno..=last_seqno, may_have_run_ddl }
    }
}

/// Returns the number of DDL statements that a server has started, or `None` if the snapshot has no such counters.
fn count_ddl(snapshot: &StatusSnapshot) -> Option<u64> {
    let mut total = None;
    for (name, value) in snapshot.in_printed_order() {
        let Some(statement) = name.strip_prefix("com_") else { continue };
        if DDL_VERBS.iter().any(|verb| statement.starts_with(verb)) && !statement.contains("temporary") {
            total = Some(total.unwrap_or(0_u64).wrapping_add(value.parse().ok()?));
        }
    }
    total
}

fn is_ddl(statement: &str) -> bool {
    statement.split_whitespace().any(|word| DDL_VERBS.iter().any(|verb| word.eq_ignore_ascii_case(verb)))
}

/// What the cluster may have replicated between the readings of its nodes. Each variant includes the earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Changes {
    Writes,
    Ddl,
}

/// Returns what may have been replicated between the readings, or `None` if all nodes were read at one seqno.
fn changes_between(periods: &[&ReadingPeriod]) -> Option<Changes> {
    let starts = || periods.iter().map(|period| *period.seqnos.start());
    let ends = || periods.iter().map(|period| *period.seqnos.end());
    if starts().min() == ends().max() {
        return None;
    }

    // No counter covers the write-sets between two periods that do not overlap.
    let have_common_seqno = starts().max() <= ends().min();
    let may_have_ddl = !have_common_seqno || periods.iter().any(|period| period.may_have_run_ddl);
    Some(if may_have_ddl { Changes::Ddl } else { Changes::Writes })
}

/// Gives the rule [`UNCONFIRMED_RULE`] to each observation of `reading` that has a harmless explanation.
pub(super) fn set_aside_unconfirmed(reading: &mut Reading<'_>) {
    let Reading { nodes, options, observations, .. } = reading;
    let periods = Vec::from_iter(nodes.iter().filter_map(|node| options.collection.periods.get(&node.catalog.input)));
    if periods.is_empty() {
        return;
    }

    let changes = changes_between(&periods);
    for observation in observations {
        let detail = if observation.varies_with.is_some() && observation.varies_with <= changes {
            "the cluster may have replicated a change between the moments at which they were read"
        } else if observation.varies_with_release && differ_by_release(nodes, observation) {
            "they run different releases, which may describe the same object differently"
        } else {
            continue;
        };
        if observation.object.is_empty() {
            "mysql.global_priv".clone_into(&mut observation.object);
        }
        (observation.rule, observation.detail) = (UNCONFIRMED_RULE, detail.to_owned());
        (observation.blame, observation.command) = (Blame::default(), None);
    }
}

/// Returns whether no release occurs on both sides of a difference.
fn differ_by_release(nodes: &[Node<'_>], observation: &Observation) -> bool {
    let release = |node: &Node<'_>| Version::parse(node.catalog.value("version"));
    let (differing, others): (Vec<_>, Vec<_>) =
        nodes.iter().partition(|node| observation.blame.others.contains(&node.name));
    differing.iter().all(|node| others.iter().all(|other| release(node) != release(other)))
}

/// Returns the catalogs of the largest primary component, under the names that the analysis gives their nodes. The data of
/// any other node, and of one that is still receiving a state transfer, differs for a reason that its state shows.
pub(super) fn catalogs_of_members(files: &NodeFiles, collection: &Collection) -> Vec<Catalog> {
    let mut components: BTreeMap<_, Vec<(&String, &Catalog)>> = BTreeMap::new();
    for (name, catalog) in &files.catalogs {
        let has_state = matches!(catalog.value("wsrep_local_state_comment"), "Synced" | "Donor/Desynced");
        // A member whose replication is switched off still applies the write-sets of the others.
        let is_member = catalog.value("wsrep_cluster_status") == "Primary";
        if has_state && is_member && collection.has(catalog) {
            let component = (catalog.value("wsrep_cluster_state_uuid"), catalog.value("wsrep_incoming_addresses"));
            components.entry(component).or_default().push((name, catalog));
        }
    }

    let largest = components.into_values().max_by_key(Vec::len).unwrap_or_default();
    largest.into_iter().map(|(name, catalog)| catalog.clone().named(name)).collect()
}
