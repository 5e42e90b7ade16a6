//! Relates findings to the cluster model: which nodes each one is about, and which can be the cause of another.

use galera_rca_model::cluster::thresholds::CLOCK_SKEW;
use galera_rca_model::cluster::{ClusterModel, Moment, Span};
use galera_rca_rules::schema::{ResolvedBy, Role, Rule, Severity};
use galera_rca_rules::table::RuleTable;

use super::blame::{self, BlamedNode};
use super::finding::Finding;
use super::recovery::{Fault, Involvement};
use super::transfer_peers::TransferPeers;

/// The findings of one analysis with the nodes that they are about. Findings are identified by their index.
pub(crate) struct Causality<'a> {
    pub table: &'a RuleTable,
    pub model: &'a ClusterModel<'a>,
    pub findings: &'a [Finding],
    /// The node at fault for each finding.
    pub blamed: Vec<BlamedNode>,
    /// The donor and joiner for each finding of a rule about state transfers.
    transfers: Vec<TransferPeers<'a>>,
    /// For each finding, the other node that its line mentions by name, UUID or address.
    mentioned: Vec<Option<String>>,
}

impl<'a> Causality<'a> {
    /// Determines the nodes that each finding is about.
    pub(crate) fn new(table: &'a RuleTable, model: &'a ClusterModel<'a>, findings: &'a [Finding]) -> Self {
        let logs = model.logs();
        let (mut blamed, mut transfers) = (Vec::new(), Vec::new());
        for finding in findings {
            blamed.push(blame::node_at_fault(model, table, finding));
            let is_transfer = table.rule(finding.rule).is_some_and(|compiled| compiled.rule.transfer);
            let burst = finding.burst(logs).filter(|_| is_transfer);
            transfers.push(burst.map(|burst| TransferPeers::at_burst(&logs[finding.log], burst)).unwrap_or_default());
        }
        let mentioned = findings.iter().map(|finding| blame::captured_peer(model, table, finding)).collect();
        Self { table, model, findings, blamed, transfers, mentioned }
    }

    /// Returns whether the model allows `cause` to explain `effect`: both belong to one outage, and the effect is not
    /// about an unrelated node.
    pub(crate) fn can_explain(&self, cause: usize, effect: usize) -> bool {
        self.is_active_at(cause, effect)
            && (self.concerns_same_nodes(cause, effect) || self.concerns_same_write_set(cause, effect))
            && !self.is_earlier_fault(cause, effect)
    }

    /// Returns whether `effect` is a fault that another log shows, or that another node has, and that began before the
    /// server process of `cause` was started.
    fn is_earlier_fault(&self, cause: usize, effect: usize) -> bool {
        let (logs, finding) = (self.model.logs(), &self.findings[cause]);
        let is_elsewhere = self.observer(effect) != self.observer(cause) || self.blamed[effect] != self.blamed[cause];
        let log = &logs[finding.log];
        let started = finding.burst(logs).and_then(|burst| log.cluster_time(log.process(burst.process)?.started?.time));
        let began = self.span(effect).and_then(|span| span.first.at);
        let is_earlier = began.zip(started).is_some_and(|(began, started)| started - began > CLOCK_SKEW);
        is_earlier && is_elsewhere && self.rule(effect).is_some_and(|rule| rule.role == Role::Cause)
    }

    /// Returns whether the fault of `cause` still existed at the time of `effect`.
    fn is_active_at(&self, cause: usize, effect: usize) -> bool {
        let Some((cause_span, effect_span)) = self.span(cause).zip(self.span(effect)) else { return true };
        if !self.model.are_separated(cause_span, effect_span) {
            return true;
        }
        match self.rule(cause).and_then(|rule| rule.resolved_by) {
            // A node with diverged data is Synced in its own cluster, so only an SST ends that fault.
            Some(ResolvedBy::Sst | ResolvedBy::SharedHistory | ResolvedBy::Resync) => {
                let (from, to) =
                    (cause_span.first.at.min(effect_span.last.at), cause_span.first.at.max(effect_span.first.at));
                let ssts = self.model.node_of_log(cause_span.first.log).map_or(&[][..], |node| &node.ssts);
                !ssts.iter().any(|sst| from < sst.at && sst.at < to)
            }
            Some(ResolvedBy::History) => cause_span.first.may_precede(effect_span.last),
            Some(ResolvedBy::Restart) => {
                let burst = |index: usize| self.findings[index].burst(self.model.logs());
                let is_same_process =
                    burst(cause).zip(burst(effect)).is_some_and(|(own, other)| own.shares_process(other));
                self.findings[cause].log == self.findings[effect].log && is_same_process
            }
            _ => false,
        }
    }

    /// Returns false if `effect` is known to be about a node that has no part in `cause`.
    fn concerns_same_nodes(&self, cause: usize, effect: usize) -> bool {
        let Some(at_fault) = &self.blamed[cause].names else { return true };
        let TransferPeers { donor, joiner } = self.transfers[cause];
        let parties = [donor, joiner, self.mentioned[cause].as_deref()];
        let takes_part = |name: &str| at_fault.contains(name) || parties.contains(&Some(name));
        let observer = self.observer(effect);
        if takes_part(observer) {
            return true;
        }
        let mut subjects: Vec<&str> = self.blamed[effect].names.iter().flat_map(|names| names.iter()).collect();
        subjects.extend(self.mentioned[effect].as_deref());
        // Every member logs the result of a transfer.
        subjects.extend(self.transfers[effect].joiner);
        subjects.retain(|name| *name != observer);
        if !subjects.is_empty() {
            return subjects.into_iter().any(takes_part);
        }
        // A failed transfer can cost a third node its quorum, but it cannot make that node's server fail.
        let is_server_failure =
            |rule: &Rule| rule.severity >= Severity::Error && rule.resolved_by != Some(ResolvedBy::Reconnect);
        // If donor and joiner have the same wsrep_node_name, any node may be one of them.
        donor.is_none() || joiner.is_none() || donor == joiner || !self.rule(effect).is_some_and(is_server_failure)
    }

    /// Returns whether both findings name the same seqno. All members log the votes of all others on a write-set.
    fn concerns_same_write_set(&self, cause: usize, effect: usize) -> bool {
        let seqno = |finding: usize| {
            let captures = self.findings[finding].burst(self.model.logs())?.first.captures();
            captures.iter().find(|(name, _)| name == "seqno").map(|(_, value)| value)
        };
        seqno(cause).is_some_and(|own| seqno(effect) == Some(own))
    }

    /// Describes one fault for [`super::recovery`]. `members` are its findings, which share a rule and a node at fault,
    /// and `consequences` are the findings that are folded under them. Returns `None` if there are no members.
    pub(crate) fn fault(&self, members: &[usize], consequences: &[usize]) -> Option<Fault<'_>> {
        let logs = self.model.logs();
        // The order of lines within one second is known only for the log of the node at fault.
        let is_own = |index: usize| self.blamed[index].log == Some(self.findings[index].log);
        let last =
            *members.iter().max_by_key(|&&index| (self.last_line(index).and_then(|line| line.at), is_own(index)))?;
        let burst = self.findings[last].burst(logs)?;
        let cluster = logs[self.findings[last].log].cluster;
        let node = |name| self.model.node(cluster, name);

        let mut involved = Vec::new();
        let is_failure = |index: &&usize| self.rule(**index).is_some_and(|rule| rule.severity >= Severity::Error);
        for &index in members.iter().chain(consequences.iter().filter(is_failure)) {
            let Some(line) = self.last_line(index) else { continue };
            let blamed = self.blamed[index].names.iter().flat_map(|names| names.iter());
            for name in blamed.chain([self.observer(index)]).chain(self.transfers[index].joiner) {
                involved.extend(node(name).map(|node| Involvement { node, line }));
            }
        }
        let peer = burst.first.captures().iter().find(|(name, _)| name == "peer");
        Some(Fault {
            rule: self.rule(last)?,
            cluster,
            at_fault: self.blamed[last].names.iter().flat_map(|names| names.iter()).filter_map(node).collect(),
            named_peer: peer.and_then(|(_, name)| node(name)),
            last: self.last_line(last)?,
            process: burst.process + usize::from(burst.precedes_next_start),
            involved,
        })
    }

    fn rule(&self, finding: usize) -> Option<&'a Rule> {
        self.table.rule(self.findings[finding].rule).map(|compiled| &compiled.rule)
    }

    fn span(&self, finding: usize) -> Option<Span> {
        self.findings[finding].span(self.model.logs())
    }

    fn last_line(&self, finding: usize) -> Option<Moment> {
        self.span(finding).map(|span| span.last)
    }

    /// Returns the name of the node that logged a finding.
    fn observer(&self, finding: usize) -> &'a str {
        self.model.logs()[self.findings[finding].log].name()
    }
}
