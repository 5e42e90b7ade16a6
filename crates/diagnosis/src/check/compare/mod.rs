//! Compares the catalogs and rows of nodes, and reports what differs and what could not be compared.
//!
//! A [`Comparison`] starts from one reading of each node's catalog. A schema change can reach the nodes between two
//! queries, so the caller passes further readings to [`Comparison::confirm`], which keeps only the observations that do
//! not change. [`Comparison::compare_rows`] reads through a [`RowSource`], so this module does no IO.
//!
//! The catalogs of `collect` are read only once, so [`collection`] confirms their differences instead. The analysis of
//! an archive gets its findings from [`Comparison::of_members`].

mod accounts;
mod collection;
mod definitions;
mod findings;
mod observation;
mod replication;
pub(crate) mod rows;
pub(crate) mod sql;

use std::collections::{BTreeMap, BTreeSet};

pub use collection::Collection;
use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_node::catalog::Catalog;
use galera_rca_rows::RowSource;
use galera_rca_rows::table::TableSelector;
use observation::{Gap, Node, Observation, Reading};

use galera_rca_readiness::NodeConfig;
use galera_rca_text::node_id::NodeId;

use crate::check::node_files::NodeFiles;

/// The rules for what the analysis reports by itself, from the settings and the states of the nodes.
const RULES_OF_OTHER_STAGES: [&str; 6] = [
    "compare-gtid-positions-differ",
    "compare-node-outside-cluster",
    "compare-other-settings-differ",
    "compare-setting-harmful",
    "compare-settings-differ",
    replication::NO_HISTORY_RULE,
];

/// The number of readings in which a difference between catalogs must be the same. Two are enough for a single schema
/// change; the others guard against an object that is created and dropped in a loop.
pub const CATALOG_READINGS: usize = 4;

/// How much of the nodes' data a report shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Disclosure {
    /// Only names, which the caller can replace with pseudonyms.
    Names,
    /// Definitions and the primary keys of differing rows too.
    #[default]
    Keys,
    /// The values of differing columns too.
    Values,
}

/// The user's choices for a comparison.
#[derive(Clone, Debug, Default)]
pub struct CompareOptions {
    /// The node whose version is taken to be right, instead of that of the majority.
    pub keep: Option<NodeId>,
    pub disclosure: Disclosure,
    /// The option files that were collected with a catalog, by the name of its input.
    pub option_files: BTreeMap<String, NodeConfig>,
    /// What `collect` has saved around the catalogs.
    pub collection: Collection,
    /// The number of data nodes that other evidence shows, including those that are out of service.
    pub known_nodes: usize,
}

/// The state and result of comparing a set of nodes.
pub struct Comparison {
    options: CompareOptions,
    /// The latest reading of each server, including those that did not answer.
    catalogs: Vec<Catalog>,
    observations: Vec<Observation>,
    gaps: Vec<Gap>,
    /// The topics that every reading has covered on all nodes.
    topics: Vec<&'static str>,
    reading_count: usize,
    table_count: u64,
    row_count: u64,
}

impl Comparison {
    /// Compares one reading of each server's catalog.
    pub fn new(catalogs: Vec<Catalog>, options: CompareOptions) -> Self {
        let Reading { observations, gaps, topics, .. } = compare_catalogs(&catalogs, &options);
        Self { options, catalogs, observations, gaps, topics, reading_count: 1, table_count: 0, row_count: 0 }
    }

    /// Compares the collected catalogs of the members, for the analysis of `files`. `keep` is the node whose version is
    /// taken to be right, and the cluster has `known_nodes` data nodes.
    ///
    /// The observations have names but no definitions, because the report of an analysis may be redacted later.
    pub fn of_members(files: &NodeFiles, keep: Option<&NodeId>, known_nodes: usize) -> Self {
        let collection = Collection::new(files);
        let catalogs = collection::catalogs_of_members(files, &collection);
        let (keep, disclosure) = (keep.cloned(), Disclosure::Names);
        let options = CompareOptions { keep, disclosure, collection, known_nodes, ..CompareOptions::default() };

        let mut comparison = Self::new(catalogs, options);
        comparison.observations.retain(|observation| !RULES_OF_OTHER_STAGES.contains(&observation.rule));
        comparison.gaps.clear();
        comparison
    }

    /// Returns whether another reading is needed to confirm the observations.
    pub fn needs_confirmation(&self) -> bool {
        !self.observations.is_empty() && self.reading_count < CATALOG_READINGS
    }

    /// Takes a later reading of the same servers in the same order. An observation that it does not repeat is dropped,
    /// and one that has changed is reported as not compared.
    pub fn confirm(&mut self, catalogs: Vec<Catalog>) {
        let Reading { observations: later, gaps, topics, .. } = compare_catalogs(&catalogs, &self.options);
        for observation in std::mem::take(&mut self.observations) {
            match later.iter().find(|other| (other.rule, &other.object) == (observation.rule, &observation.object)) {
                Some(other) if other.state == observation.state => self.observations.push(other.clone()),
                Some(_) => self.gaps.push(Gap {
                    names: observation.names,
                    ..Gap::new(observation.object, "it changed during the comparison; run the comparison again")
                }),
                None => {}
            }
        }

        for gap in gaps {
            if self.gaps.iter().all(|known| known.what != gap.what) {
                self.gaps.push(gap);
            }
        }

        self.topics.retain(|topic| topics.contains(topic));
        self.catalogs = catalogs;
        self.reading_count += 1;
    }

    /// Drops the observations that still need confirmation, because no further reading will follow.
    pub fn abandon_confirmation(&mut self) {
        self.observations.clear();
        self.topics.clear();
        self.gaps.push(Gap::new("definitions and accounts", rows::INTERRUPTED));
    }

    /// Compares the rows of the selected tables. `source` identifies a server by the index of its catalog.
    pub fn compare_rows(&mut self, selectors: &[TableSelector], source: &mut dyn RowSource) {
        let mut reading = Reading::new(distinct_nodes(&self.catalogs), &self.options);
        let totals = rows::compare(&mut reading, selectors, source);
        let Reading { observations, gaps, .. } = reading;
        // The rows now show whether the members differ, unless some were left out.
        if totals.unselected_tables == 0 && gaps.is_empty() {
            self.observations.retain(|observation| observation.rule != replication::NO_HISTORY_RULE);
        }
        self.observations.extend(observations);
        self.gaps.extend(gaps);
        (self.table_count, self.row_count) = (totals.tables, totals.rows);
    }

    /// Returns the names of the nodes that answered.
    pub fn node_names(&self) -> Vec<String> {
        distinct_nodes(&self.catalogs).into_iter().map(|node| node.name).collect()
    }

    /// Returns the names that the report can contain, so that they can be redacted.
    pub fn sensitive_names(&self) -> Vec<(NameKind, String)> {
        let mut names = Vec::new();
        for catalog in &self.catalogs {
            names.push((NameKind::Node, catalog.node_name().to_owned()));
            names.push((NameKind::Cluster, catalog.value("wsrep_cluster_name").to_owned()));
        }
        names.extend(self.observations.iter().flat_map(|observation| observation.names.clone()));
        names.extend(self.gaps.iter().flat_map(|gap| gap.names.clone()));
        names.retain(|(_, name)| !name.is_empty() && name != "%");
        names
    }
}

/// The objects and accounts in which the catalogs of two nodes differ.
pub(crate) struct CatalogDifferences {
    /// The names of the databases, tables and stored programs, as `schema` or `schema.name`.
    pub objects: Vec<String>,
    pub has_other_accounts: bool,
    /// The lines that describe the differences, such as `password of app@%: version 1`.
    pub details: Vec<String>,
    /// Whether everything could be compared, so that an object which is not listed is equal.
    pub is_complete: bool,
}

/// Compares the definitions and accounts in two catalogs.
pub(crate) fn differences_between(first: &Catalog, second: &Catalog) -> CatalogDifferences {
    let options = CompareOptions::default();
    let node = |(index, catalog)| Node { index, name: index.to_string(), catalog };
    let mut reading = Reading::new([first, second].into_iter().enumerate().map(node).collect(), &options);
    definitions::compare_tables(&mut reading);
    definitions::compare_programs(&mut reading);
    let objects = Vec::from_iter(reading.observations.iter().map(|observation| observation.object.clone()));
    accounts::compare(&mut reading);
    let (has_other_accounts, is_complete) = (reading.observations.len() > objects.len(), reading.gaps.is_empty());
    let details =
        reading.observations.into_iter().flat_map(|observation| observation.evidence).map(|line| line.text).collect();
    CatalogDifferences { objects, has_other_accounts, details, is_complete }
}

/// Returns the servers that answered, each once, although several addresses may lead to it.
fn distinct_nodes(catalogs: &[Catalog]) -> Vec<Node<'_>> {
    let mut servers = BTreeSet::new();
    let mut nodes: Vec<Node<'_>> = Vec::new();
    for (index, catalog) in catalogs.iter().enumerate() {
        let server = ["wsrep_node_name", "wsrep_node_address", "hostname", "datadir"].map(|name| catalog.value(name));
        if check_answer(catalog).is_ok() && servers.insert(server) {
            let name = catalog.node_name();
            let is_taken = nodes.iter().any(|node| node.name == name);
            let name = if is_taken { format!("{name} ({})", catalog.input) } else { name.to_owned() };
            nodes.push(Node { index, name, catalog });
        }
    }
    nodes.sort_by(|left, right| left.name.cmp(&right.name));
    nodes
}

/// Checks that a server has reported its state and, if it is a member, has applied all earlier write-sets.
fn check_answer(catalog: &Catalog) -> Result<(), &str> {
    catalog.check_section("variables")?;
    catalog.check_section("status")?;
    if catalog.is_replicating() { catalog.check_section("sync") } else { Ok(()) }
}

fn compare_catalogs<'a>(catalogs: &'a [Catalog], options: &'a CompareOptions) -> Reading<'a> {
    let mut reading = Reading::new(distinct_nodes(catalogs), options);
    find_missing_nodes(&mut reading, catalogs);
    replication::find_unreplicated_nodes(&mut reading);
    replication::find_members_without_history(&mut reading);

    if reading.nodes.len() > 1 {
        compare_nodes(&mut reading);
    }

    accounts::find_refused_logins(&mut reading, catalogs);
    collection::set_aside_unconfirmed(&mut reading);
    reading
}

/// Records a gap for each server that did not answer, and one for the nodes that were not asked.
fn find_missing_nodes(reading: &mut Reading<'_>, catalogs: &[Catalog]) {
    let mut silent_count = 0;
    for catalog in catalogs {
        if let Err(reason) = check_answer(catalog) {
            reading.gaps.push(Gap::new(catalog.node_name(), reason));
            silent_count += 1;
        }
    }

    let listed = reading.nodes.iter().map(|node| data_node_count(node.catalog)).max().unwrap_or_default();
    let expected = listed.max(reading.options.known_nodes).max(2);
    let covered = reading.nodes.len() + silent_count;
    if covered < expected {
        let reason = format!("the comparison covers {covered} of at least {expected} nodes; list every node");
        reading.gaps.push(Gap::new("the other nodes", reason));
    }
}

/// Returns the number of data nodes in the view of a server.
fn data_node_count(catalog: &Catalog) -> usize {
    // An arbitrator has an empty entry in this list.
    catalog.value("wsrep_incoming_addresses").split(',').filter(|address| !address.is_empty()).count()
}

/// Runs the comparisons that need at least two nodes.
fn compare_nodes(reading: &mut Reading<'_>) {
    let is_whole_cluster = reading.gaps.is_empty();
    definitions::compare_tables(reading);
    definitions::find_local_rows(reading);
    definitions::find_unsafe_sequences(reading);

    // Routines and events are stored next to the accounts, and are lost with them.
    let has_emptied_node = accounts::find_emptied_accounts(reading);
    if !has_emptied_node {
        accounts::compare(reading);
        definitions::compare_programs(reading);
        replication::check_events(reading, is_whole_cluster);
    }

    replication::check_channels(reading);
    replication::compare_gtid_positions(reading);
    replication::compare_settings(reading);
}
