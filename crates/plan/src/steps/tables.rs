//! Builds the steps that compare the tables of a joiner with those of its donor and of its save.
//!
//! A node is Synced even if its SST has left out tables. That happens if the joiner cannot move a file into place, if the
//! donor's backup options have a filter, and if rsync meets a table with a `DATA DIRECTORY`.

use std::collections::BTreeSet;

use galera_rca_rules::schema::Risk;
use galera_rca_rules::tables::RunbookStage::Verify;
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::node_id::NodeId;

use super::Steps;
use crate::layout::DataLayout;
use crate::planner::append;
use crate::state::Node;
use crate::{Action, NodeRole, Step, Subject};

/// Prints one row for each database. `row_format` is NULL for a table whose file is missing, and for a view.
const SUMMARY_QUERY: &str = "SELECT table_schema, COUNT(row_format), SUM(CRC32(table_name)) FROM information_schema.tables \
                             WHERE table_schema NOT IN ('information_schema','performance_schema') GROUP BY 1";

/// Lists the tables and partitions with a `DATA DIRECTORY`. The paths of all others are relative.
const OUTSIDE_TABLES_QUERY: &str =
    "SELECT name FROM information_schema.innodb_sys_tablespaces WHERE filename LIKE '/%.ibd'";

/// More names than this would make the statement too long to read.
const MAX_NAMED_TABLES: usize = 5;

/// A node that receives an SST in the course of a plan.
pub(crate) struct SstJoiner {
    pub node: Node,
    /// Whether the plan clears its data, after a save if there is room for one.
    pub is_cleared: bool,
    /// Whether the method may be rsync, which does not transfer the files of outside tables.
    pub may_use_rsync: bool,
    /// Whether an earlier step shows how to read its save.
    pub has_merge: bool,
}

impl Steps<'_> {
    /// Returns the steps that compare the tables of `joiners` with those of `donor`, which is any member that has kept
    /// its data, and with those of their saves.
    pub(crate) fn compare_tables(self, joiners: &[SstJoiner], donor: Option<&Node>) -> Vec<Step> {
        let text = "Count the tables, because Synced does not prove a complete SST.";
        let mut steps = vec![self.query_donor(donor, text, SUMMARY_QUERY)];
        for joiner in joiners {
            let text = "Count the tables here too, before clients return to this node. This reads no rows.";
            let outcome = "If a line differs, keep clients away from this node. `galera-rca compare` names the tables.";
            let count = self.query_joiner(joiner, donor, text, SUMMARY_QUERY);
            append(&mut steps, count.or_else(outcome, vec![self.collect()]));
        }

        let after_rsync = Vec::from_iter(joiners.iter().filter(|joiner| self.may_have_old_rows(joiner)));
        if !after_rsync.is_empty() {
            self.append_checksums(&mut steps, &after_rsync, donor);
        }

        for joiner in joiners.iter().filter(|joiner| joiner.is_cleared && !joiner.node.has_only_partial_sst()) {
            append(&mut steps, self.compare_saved_tables(joiner));
        }
        steps
    }

    /// Appends the steps that compare the checksums of the outside tables on `joiners` with those on `donor`.
    fn append_checksums(self, steps: &mut Vec<Step>, joiners: &[&SstJoiner], donor: Option<&Node>) {
        let (text, query) = match self.checksum_statement() {
            Some(query) => ("Checksum the tables with a DATA DIRECTORY, which rsync does not transfer.", query),
            None => (
                "Run CHECKSUM TABLE for each table that this lists, because rsync does not transfer those.",
                OUTSIDE_TABLES_QUERY.to_owned(),
            ),
        };
        steps.push(self.query_donor(donor, text, &query));

        let outcome = "If a checksum differs while no client writes to that table, keep clients away from this node.";
        for joiner in joiners {
            let checksum = self.query_joiner(joiner, donor, "Do the same here.", &query);
            append(steps, checksum.or_else(outcome, vec![self.collect()]));
        }
    }

    /// Runs `query` on `donor`, or on whichever node is the donor if that is unknown.
    fn query_donor(self, donor: Option<&Node>, text: &str, query: &str) -> Step {
        let nodes = Vec::from_iter(donor.map(|node| node.id.clone()));
        self.query_tables(text, query, NodeRole::Donor, &nodes)
    }

    /// Runs `query` on `joiner`, where it must print the same as on `donor`.
    fn query_joiner(self, joiner: &SstJoiner, donor: Option<&Node>, text: &str, query: &str) -> Step {
        let donor_name = donor.map_or("the donor", |node| node.id.name());
        let step = self.query_tables(text, query, NodeRole::Joiner, std::slice::from_ref(&joiner.node.id));
        Step { check: format!("it prints the same as on {donor_name}"), ..step }
    }

    fn query_tables(self, text: &str, query: &str, role: NodeRole, nodes: &[NodeId]) -> Step {
        let command = self.shell_of_first(nodes).sql(query);
        Step::new(Verify, Action::Verify, text).about(Subject::Tables).on(role, nodes).running([command], Risk::None)
    }

    /// Checks that the joiner has every table of its save.
    fn compare_saved_tables(self, joiner: &SstJoiner) -> Step {
        let (node, saver) = (&joiner.node, self.saver(&joiner.node));
        let text = "Check that the node has every table of its save. Keep the save in any case, because equal tables can \
                    have different rows.";
        let step = Step::new(Verify, Action::Verify, text).about(Subject::Tables).on_node(NodeRole::Joiner, node);
        let step =
            step.printing(&saver.shell, Operation::CompareSavedTables, "", saver.data_values("saved"), "complete");

        let outcome = "If it lists tables, only the save has them. Unless they were dropped on purpose, restore them \
                       before clients return. It prints nothing if no table was saved.";
        let read = (!joiner.has_merge).then(|| self.read_missing_tables(node));
        step.or_else(outcome, Vec::from_iter(read))
    }

    /// Returns whether the joiner may have kept the old file of an outside table, which no list of tables shows.
    fn may_have_old_rows(self, joiner: &SstJoiner) -> bool {
        let layout = self.shell(&joiner.node.id).host.layout;
        let is_unlisted = layout.outside_tables.is_none() && !joiner.is_cleared;
        // The lists of tables are from hosts, and the query is for MariaDB.
        let is_possible = is_unlisted && self.platform().is_host() && !self.platform().is_mysql();
        joiner.may_use_rsync && (is_possible || self.layouts().any(DataLayout::has_outside_tables))
    }

    /// Returns the statement that checksums the outside tables, or `None` unless there are a few with plain names.
    fn checksum_statement(self) -> Option<String> {
        let is_plain = |name: &str| name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_');
        let mut tables = BTreeSet::new();
        for name in self.layouts().flat_map(|layout| layout.outside_tables.iter().flatten()) {
            let (schema, table) = name.split_once('.')?;
            tables.insert((is_plain(schema) && is_plain(table)).then_some(name.as_str())?);
        }

        let is_readable = (1..=MAX_NAMED_TABLES).contains(&tables.len());
        is_readable.then(|| format!("CHECKSUM TABLE {}", Vec::from_iter(tables).join(", ")))
    }
}
