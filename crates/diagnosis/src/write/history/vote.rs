//! Describes the inconsistency votes of the cluster model for the document.

use galera_rca_document::history::{Vote, VoteWinner};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::votes::Ballot;

use super::common::sanitize_all;
use galera_rca_text::printable::sanitize;

/// Number of most recent votes that are reported.
const MAX_VOTES: usize = 200;

/// Returns the most recent votes in time order.
pub(crate) fn collect_votes(model: &ClusterModel<'_>) -> Vec<Vote> {
    let ballots = model.votes();
    ballots[ballots.len().saturating_sub(MAX_VOTES)..].iter().map(build_vote).collect()
}

fn build_vote(ballot: &Ballot<'_>) -> Vote {
    let winner = ballot.has_success_won.map(|success| if success { VoteWinner::Success } else { VoteWinner::Error });
    let seqno = ballot.gtid.seqno;
    Vote {
        write_set_file: format!("GRA_*_{seqno}*.log in the data directory"),
        majority_may_be_wrong: (winner == Some(VoteWinner::Error) || ballot.is_tied()) && !ballot.expelled.is_empty(),
        seqno,
        history: sanitize(&ballot.gtid.uuid),
        at: ballot.at.map(ReportTimestamp::from),
        table: ballot.table.map(sanitize),
        error: ballot.error.map(sanitize),
        failed: sanitize_all(&ballot.voters(false)),
        succeeded: sanitize_all(&ballot.voters(true)),
        winner,
        expelled: sanitize_all(&ballot.expelled),
    }
}
