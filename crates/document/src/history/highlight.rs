//! Selects the notable events of the cluster history and formats each as one line: quorum losses, unsuccessful state
//! transfers, inconsistency votes, abnormal exits and restart loops.

use galera_rca_log::parse::vocabulary::{ProcessEnding, TransferKind, TransferOutcome};

use super::{ClusterHistory, NodeHistory, QuorumLoss, ServerRun, Transfer, Vote};
use crate::timestamp::ReportTimestamp;

/// A notable event in the cluster history, as one line of text.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Highlight {
    /// When it happened, in cluster time (adjusted for clock skew).
    pub at: Option<ReportTimestamp>,
    pub text: String,
}

impl ClusterHistory {
    /// Returns the notable events in chronological order, with consecutive repeats collapsed.
    pub fn highlights(&self) -> Vec<Highlight> {
        let mut highlights: Vec<Highlight> = self.quorum_losses.iter().map(describe_quorum_loss).collect();
        highlights.extend(
            self.transfers
                .iter()
                .filter(|state_transfer| state_transfer.outcome != TransferOutcome::Complete)
                .map(describe_transfer),
        );
        highlights.extend(self.votes.iter().map(describe_vote));
        for node in &self.nodes {
            highlights.extend(node.lifetimes.iter().filter_map(|run| describe_abnormal_exit(node, run)));
            highlights.extend(describe_restart_loop(node));
        }
        highlights.sort();
        highlights.dedup();
        collapse_repeats(highlights)
    }
}

/// Collapses each run of identical lines into one, which keeps the first time and states the count and the last time.
fn collapse_repeats(highlights: Vec<Highlight>) -> Vec<Highlight> {
    let collapse = |repeats: &[Highlight]| {
        let (first, last) = (repeats.first()?, repeats.last()?);
        let until = last.at.map_or_else(|| "the end".to_owned(), ReportTimestamp::format_date_time);
        let text = match repeats.len() {
            1 => first.text.clone(),
            count => format!("{} ({count} times, until {until})", first.text),
        };
        Some(Highlight { at: first.at, text })
    };
    highlights.chunk_by(|left, right| left.text == right.text).filter_map(collapse).collect()
}

fn describe_quorum_loss(loss: &QuorumLoss) -> Highlight {
    let nodes: Vec<&str> = loss.nodes.iter().map(|confirmation| confirmation.node.as_str()).collect();
    Highlight { at: loss.at, text: format!("{}: lost quorum; {}", nodes.join(", "), loss.reason) }
}

fn describe_transfer(transfer: &Transfer) -> Highlight {
    let method = transfer.method.as_ref().map_or_else(String::new, |method| format!(" using {method}"));
    let from = transfer.donor.as_deref().map_or_else(String::new, |donor| format!(" from {donor}"));
    let kind = if transfer.kind == TransferKind::Unknown { "state transfer" } else { transfer.kind.as_str() };
    let mut text = format!("{}: {kind}{from}{method}", transfer.joiner);
    text.push_str(match transfer.outcome {
        TransferOutcome::Failed => " failed",
        TransferOutcome::NoDonor => " did not start because no donor was available",
        TransferOutcome::JoinerLeft => " finished after the joiner had left the cluster",
        TransferOutcome::Complete | TransferOutcome::Unknown => " started, but the logs do not show the result",
    });
    if let Some(failure) = &transfer.first_failure {
        let line = &failure.line;
        text.push_str(&format!(", first on the {} ({}:{})", failure.side, line.place.input, line.place.line));
    }
    if let Some(code) = &transfer.exit_code {
        text.push_str(&format!("; exit code {code}"));
    }
    Highlight { at: transfer.requested, text }
}

fn describe_vote(vote: &Vote) -> Highlight {
    let table = vote.table.as_deref().map_or_else(String::new, |table| format!(" for {table}"));
    let mut text = format!("vote on write-set {}{table}: failed on {}", vote.seqno, join_names(&vote.failed));
    if !vote.succeeded.is_empty() {
        text.push_str(&format!(", applied on {}", join_names(&vote.succeeded)));
    }
    if !vote.expelled.is_empty() {
        text.push_str(&format!("; {} left the cluster", join_names(&vote.expelled)));
    }
    if vote.majority_may_be_wrong {
        text.push_str("; the nodes that stayed may have the wrong data");
    }
    Highlight { at: vote.at, text }
}

fn join_names(names: &[String]) -> String {
    if names.is_empty() { "an unidentified node".to_owned() } else { names.join(", ") }
}

/// Describes how a server process died. Returns `None` if it did not end abnormally.
fn describe_abnormal_exit(node: &NodeHistory, run: &ServerRun) -> Option<Highlight> {
    let ending = match run.ending {
        ProcessEnding::Crash => "crashed",
        ProcessEnding::Abort => "aborted",
        ProcessEnding::Killed => "died without logging an error (killed or host failure)",
        // A healthy node can log nothing for days, so silence counts only if its peers lost it.
        ProcessEnding::Silent if run.detail.is_some() => "stopped responding",
        _ => return None,
    };
    let detail = run.detail.as_deref().map_or_else(String::new, |detail| format!(" ({detail})"));
    let at = run.ended.as_ref().or(run.started.as_ref()).and_then(|place| place.at);
    Some(Highlight { at, text: format!("{}: {ending}{detail}", node.node) })
}

/// Describes a restart loop. Returns `None` unless at least the last two starts failed to reach SYNCED.
fn describe_restart_loop(node: &NodeHistory) -> Option<Highlight> {
    let last = node.lifetimes.last()?.started.as_ref().and_then(|place| place.at);
    let text = format!("{}: {} consecutive starts did not reach Synced", node.node, node.failed_starts);
    (node.failed_starts > 1).then_some(Highlight { at: last, text })
}
