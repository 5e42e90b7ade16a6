//! Writes the statements about the last commits before a crash of all members.

use galera_rca_document::data::{DataScope, DataStatement};
use galera_rca_model::cluster::data_history::DataAnswer;
use galera_rca_model::cluster::data_history::crashes::{Durability, LostCommits, TotalCrash, Trace};
use galera_rca_text::prose::format_name_list;

use super::{ReportWriter, name_with_seqno};
use crate::check::durability;

/// Returns the sentence that follows "None lost" after a crash, and says why the last commits have survived it.
pub(super) fn describe_survival(crash: &TotalCrash) -> &'static str {
    match crash.durability() {
        Durability::KeptByHost => " Only the servers died, so their hosts kept the last commits.",
        _ => " The settings make commits durable, if the storage honors syncs.",
    }
}

/// The sentence that follows what is known about a crash with unknown settings.
pub(super) const LAST_SECOND: &str = " Commits of about the last second may be missing, depending on \
                                      innodb_flush_log_at_trx_commit and sync_binlog.";

/// The nodes have equal rows after such a loss, so `compare` cannot find it.
const CHECK_RECORDS: &str = "Check the last commits against the application's records.";

impl ReportWriter<'_> {
    /// Returns the statement about a crash that has lost commits or may have, and otherwise `None`.
    pub(super) fn loss_in_crash(&self, crash: &TotalCrash) -> Option<DataStatement> {
        let text = format!("{} {CHECK_RECORDS}", describe_crash_loss(crash)?);
        let restart = crash.restart.as_ref().map(|point| point.line);
        let line = crash.lost.map(|lost| lost.line).or(restart).unwrap_or(crash.view);

        let statement =
            self.statement(crash.answer(), &[], &text, std::iter::once(line), self.is_recent(crash.noticed));
        let scope = if statement.answer == DataAnswer::Unknown { DataScope::CachedWriteSets } else { statement.scope };
        Some(DataStatement { scope, noticed_at: crash.noticed.at.map(Into::into), ..statement })
    }

    /// Returns what is known about a crash without the settings of its members.
    pub(super) fn unknown_durability(&self, crash: &TotalCrash) -> DataStatement {
        let history = self.history;
        let overwritten = history.losses.iter().map(|loss| &loss.divergence);
        let mut divergences = history.nodes.iter().filter_map(|node| node.divergence()).chain(overwritten);
        let is_proven = history.doubts.is_empty()
            && !divergences.any(|divergence| divergence.point.is_some() && divergence.point == crash.restart);

        let most_advanced = history.nodes.iter().rev().max_by_key(|node| node.exact_seqno());
        let known = match (&crash.restart, most_advanced) {
            (Some(point), _) if is_proven => {
                let position = point.seqno.map(|seqno| format!(" (seqno {seqno})")).unwrap_or_default();
                format!("the cluster continued from its most advanced node, {}{position}.", point.node)
            }
            (None, Some(node)) if is_proven => {
                format!("no member survived, and {} is the most advanced node.", name_with_seqno(node))
            }
            _ => "no member survived the crash.".to_owned(),
        };

        let line = crash.restart.iter().map(|point| point.line);
        DataStatement {
            scope: DataScope::LastCommits,
            ..self.statement(DataAnswer::Unknown, &[], &(known + LAST_SECOND), line, self.is_recent(crash.noticed))
        }
    }
}

/// Says which commits a crash has lost or may have lost, and under which settings. Returns `None` if nothing suggests a
/// loss.
fn describe_crash_loss(crash: &TotalCrash) -> Option<String> {
    let settings = durability::describe(crash.members.iter().map(|(name, setting)| (name.as_str(), *setting)));
    let who = match &crash.members[..] {
        [(name, _)] if crash.view_size <= 1 => format!("the last member, {name},"),
        members if crash.has_other_members => {
            format_name_list(&Vec::from_iter(members.iter().map(|(name, _)| name.as_str())))
        }
        _ => "all members".to_owned(),
    };

    let text = match crash.lost {
        Some(lost) if crash.answer() == DataAnswer::Unknown => format!(
            "{} when {who} crashed, and are not in the data. Without innodb_flush_log_at_trx_commit=1, they were \
             probably acknowledged.",
            describe_lost(lost)
        ),
        Some(lost) => {
            let it = if lost.count == 1 { "It" } else { "They" };
            let (cause, certainty) = match crash.durability() {
                Durability::Durable => (" with durable settings".to_owned(), "may never have been"),
                Durability::Unknown | Durability::KeptByHost => (String::new(), "may have been"),
                _ => (format!(" with {settings}"), "may have been"),
            };
            format!("{} when {who} crashed{cause}. {it} {certainty} acknowledged.", describe_lost(lost))
        }
        None if crash.durability().is_relaxed() => {
            format!("{who} crashed with {settings}, so commits of about the last second may be missing.")
        }
        None => return None,
    };
    Some(text)
}

/// Describes lost write-sets as a clause, such as `transaction 357 was rolled back`.
fn describe_lost(LostCommits { count, first, last, trace, .. }: LostCommits) -> String {
    let (subject, was) = match count {
        1 => (format!("transaction {first}"), "was"),
        _ => (format!("{count} transactions (seqnos {first} to {last})"), "were"),
    };
    match trace {
        Trace::Gcache => format!("{subject} had reached only the gcache"),
        Trace::Prepared => format!("{subject} {was} rolled back"),
    }
}
