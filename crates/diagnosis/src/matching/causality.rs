//! Relates rule matches to the cluster model: which nodes each one is about, and which can be the cause of another.

use galera_rca_model::cluster::{ClusterModel, Moment, Span};
use galera_rca_model::ids::ClusterId;
use galera_rca_model::thresholds::{CLOCK_SKEW, EARLY_SYMPTOM};
use galera_rca_rules::schema::{Blame, ResolvedBy, Role, Rule, Severity};
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tag::Tag;

use super::blame::{self, BlamedNode};
use super::resolution::{FaultScope, Involvement};
use super::rule_match::{RuleMatch, RuleMatchId};
use galera_rca_model::transfer_peers::TransferPeers;

/// The rule matches of one analysis with the nodes that they are about.
pub(crate) struct Causality<'a> {
    pub table: &'a RuleTable,
    pub model: &'a ClusterModel<'a>,
    pub rule_matches: &'a [RuleMatch],
    /// The node at fault for each rule match.
    pub blamed: Vec<BlamedNode>,
    /// The donor and joiner for each rule match of a rule about state transfers.
    transfers: Vec<TransferPeers<'a>>,
    /// For each rule match, the other node that its line mentions by name, UUID or address.
    mentioned: Vec<Option<String>>,
}

impl<'a> Causality<'a> {
    /// Determines the nodes that each rule match is about.
    pub(crate) fn new(table: &'a RuleTable, model: &'a ClusterModel<'a>, rule_matches: &'a [RuleMatch]) -> Self {
        let logs = model.logs();
        let (mut blamed, mut transfers) = (Vec::new(), Vec::new());
        for rule_match in rule_matches {
            blamed.push(blame::node_at_fault(model, table, rule_match));
            let is_transfer = table.rule(rule_match.rule).is_some_and(|compiled| compiled.rule.transfer);
            let burst = rule_match.burst(model).filter(|_| is_transfer);
            transfers
                .push(burst.map(|burst| TransferPeers::at_burst(&logs[rule_match.log], burst)).unwrap_or_default());
        }
        let mentioned = rule_matches.iter().map(|rule_match| blame::captured_peer(model, table, rule_match)).collect();
        Self { table, model, rule_matches, blamed, transfers, mentioned }
    }

    /// Returns whether the model allows `cause` to explain `effect`: both belong to one outage, and the effect is not
    /// about an unrelated node.
    pub(crate) fn can_explain(&self, cause: RuleMatchId, effect: RuleMatchId) -> bool {
        self.is_active_at(cause, effect)
            && (self.concerns_same_nodes(cause, effect) || self.concerns_same_write_set(cause, effect))
            && !self.is_earlier_fault(cause, effect)
            && !self.is_earlier_loss_of_member(cause, effect)
            && !self.has_ended_before_death(cause, effect)
            && !self.is_transfer_after_death(cause, effect)
            && !self.was_cut_off_before(cause, effect)
    }

    /// Returns whether `effect` is the loss of contact with a node that left service while the node at fault for
    /// `cause` was still serving, and before `cause` was logged.
    fn was_cut_off_before(&self, cause: RuleMatchId, effect: RuleMatchId) -> bool {
        let is_lost_contact = |rule: &Rule| rule.role == Role::Cause && rule.resolved_by == Some(ResolvedBy::Reconnect);
        let is_setting = |rule: &Rule| rule.resolved_by == Some(ResolvedBy::Setting);
        if !self.rule(effect).is_some_and(is_lost_contact) || !self.rule(cause).is_some_and(is_setting) {
            return false;
        }

        let left_at = |id: RuleMatchId| {
            let (line, name) = (self.span(id)?.first, self.blamed[id].names().next()?);
            let node = self.model.node(self.model.logs()[line.log].cluster, name)?;
            self.model.outage_of(node, line)?.start.at
        };
        let cause_began = left_at(cause).min(self.span(cause).and_then(|span| span.first.at));
        cause_began.zip(left_at(effect)).is_some_and(|(cause_began, cut_off)| cause_began - cut_off > CLOCK_SKEW)
    }

    fn is_silent_death(&self, id: RuleMatchId) -> bool {
        self.table.event_signatures("process-ended").any(|signature| signature.match_id == self.rule_matches[id].rule)
    }

    /// Returns whether `cause` is a server's silent death, and `effect` is the failed transfer of a later start. That is what
    /// keeps the node out, and has a cause of its own.
    fn is_transfer_after_death(&self, cause: RuleMatchId, effect: RuleMatchId) -> bool {
        let process = |id: RuleMatchId| self.rule_matches[id].burst(self.model).map(|burst| burst.process);
        let is_same_log = self.rule_matches[cause].log == self.rule_matches[effect].log;
        let is_later = is_same_log && process(cause).zip(process(effect)).is_some_and(|(died, later)| died < later);
        let is_failed_transfer =
            self.rule(effect).is_some_and(|rule| rule.transfer && rule.severity >= Severity::Error);
        is_later && is_failed_transfer && self.is_silent_death(cause)
    }

    /// Returns whether `cause` is a server's silent death, and `effect` is a failure of other nodes whose last line was
    /// logged while that server was still running.
    fn has_ended_before_death(&self, cause: RuleMatchId, effect: RuleMatchId) -> bool {
        let (logs, rule_match) = (self.model.logs(), &self.rule_matches[cause]);
        if !self.is_silent_death(cause) {
            return false;
        }

        let log = &logs[rule_match.log];
        let last_output = rule_match.burst(self.model).and_then(|burst| log.process(burst.process)?.last_output());
        let alive_at = last_output.and_then(|line| log.cluster_time(line.position.time));
        let ended = self.last_line(effect).and_then(|line| line.at);

        let is_earlier = alive_at.zip(ended).is_some_and(|(alive_at, ended)| alive_at - ended > CLOCK_SKEW);
        let is_about_others = self.blamed[effect].is_known() && !self.blamed[effect].has_name(log.name());
        is_earlier && is_about_others && self.rule(effect).is_some_and(|rule| rule.severity >= Severity::Error)
    }

    /// Returns whether `cause` is a loss of contact, and `effect` is the failure of a member that was already out of
    /// service. That member stays away when the contact returns.
    fn is_earlier_loss_of_member(&self, cause: RuleMatchId, effect: RuleMatchId) -> bool {
        let is_lost_contact = self.rule(cause).is_some_and(|rule| rule.resolved_by == Some(ResolvedBy::Reconnect));
        let is_peer_failure =
            self.rule(effect).is_some_and(|rule| rule.role == Role::Cause && rule.blame == Blame::Peer);
        let (at_fault, lost) = (&self.blamed[cause], &self.blamed[effect]);
        let Some(span) = self.span(cause).filter(|_| lost.is_known()) else { return false };
        let (cluster, Some(began)) = (self.model.logs()[span.first.log].cluster, span.first.at) else { return false };
        let was_out = |name: &str| {
            let outage = self.model.node(cluster, name).and_then(|node| node.outages_from(span.first).next());
            outage.and_then(|outage| outage.start.at).is_some_and(|start| began - start > EARLY_SYMPTOM)
        };
        let is_other = |name: &str| at_fault.is_known() && !at_fault.has_name(name);
        is_lost_contact && is_peer_failure && lost.names().all(|name| is_other(name) && was_out(name))
    }

    /// Returns whether `effect` is a fault that another log shows, or that another node has, and that began before the
    /// server process of `cause` was started.
    fn is_earlier_fault(&self, cause: RuleMatchId, effect: RuleMatchId) -> bool {
        let (logs, rule_match) = (self.model.logs(), &self.rule_matches[cause]);
        let is_elsewhere = self.observer(effect) != self.observer(cause) || self.blamed[effect] != self.blamed[cause];
        let log = &logs[rule_match.log];
        let started =
            rule_match.burst(self.model).and_then(|burst| log.cluster_time(log.process(burst.process)?.started?.time));
        let began = self.span(effect).and_then(|span| span.first.at);
        let (Some(began), Some(started)) = (began, started) else {
            return false; // Without timestamps, the effect cannot be shown to be older.
        };
        let is_earlier = started - began > CLOCK_SKEW;
        is_earlier && is_elsewhere && self.rule(effect).is_some_and(|rule| rule.role == Role::Cause)
    }

    /// Returns whether the fault of `cause` still existed at the time of `effect`.
    fn is_active_at(&self, cause: RuleMatchId, effect: RuleMatchId) -> bool {
        let Some((cause_span, effect_span)) = self.span(cause).zip(self.span(effect)) else { return true };
        if !self.model.are_separated(cause_span, effect_span) || self.is_part_of_restart(cause_span, effect) {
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
                let burst = |id: RuleMatchId| self.rule_matches[id].burst(self.model);
                let is_same_process =
                    burst(cause).zip(burst(effect)).is_some_and(|(own, other)| own.shares_process(other));
                self.rule_matches[cause].log == self.rule_matches[effect].log && is_same_process
            }
            _ => false,
        }
    }

    /// Returns whether `effect` is a side effect of a restart, and the node that logged `cause` had not yet returned. Its
    /// donor has, which would otherwise separate the two.
    fn is_part_of_restart(&self, cause: Span, effect: RuleMatchId) -> bool {
        if !self.rule(effect).is_some_and(|rule| rule.has_tag(Tag::RestartEffect)) {
            return false;
        }
        let outage = self.model.node_of_log(cause.last.log).and_then(|node| self.model.outage_of(node, cause.last));
        let Some((outage, span)) = outage.zip(self.span(effect)) else { return false };
        cause.last.at <= span.first.at && outage.end.is_none_or(|end| span.first.may_precede(end))
    }

    /// Returns the donor and the joiner of a rule match, and the other node that its line mentions.
    pub(crate) fn parties(&self, rule_match: RuleMatchId) -> [Option<&str>; 3] {
        let TransferPeers { donor, joiner } = self.transfers[rule_match];
        [donor, joiner, self.mentioned[rule_match].as_deref()]
    }

    /// Returns false if `effect` is known to be about a node that has no part in `cause`.
    fn concerns_same_nodes(&self, cause: RuleMatchId, effect: RuleMatchId) -> bool {
        let at_fault = &self.blamed[cause];
        if !at_fault.is_known() {
            return true;
        }
        let parties @ [donor, joiner, _] = self.parties(cause);

        // The peers know a joiner by its present wsrep_node_name, which may have been copied from another node.
        let log = &self.model.logs()[self.rule_matches[cause].log];
        let is_own_transfer = at_fault.has_name(log.name()) && self.rule(cause).is_some_and(|rule| rule.transfer);
        let is_alias = |name: &str| {
            (is_own_transfer && log.identity.own_names().any(|own| own.value == name))
                || self.model.node_that_copied_name(log, name).is_some_and(|node| at_fault.has_name(node))
        };
        let takes_part = |name: &str| at_fault.has_name(name) || parties.contains(&Some(name)) || is_alias(name);

        let observer = self.observer(effect);
        if takes_part(observer) {
            return true;
        }

        let mut subjects: Vec<&str> = self.blamed[effect].names().collect();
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

    /// Returns whether both rule matches name the same seqno. All members log the votes of all others on a write-set.
    fn concerns_same_write_set(&self, cause: RuleMatchId, effect: RuleMatchId) -> bool {
        let seqno = |rule_match: RuleMatchId| {
            let captures = self.rule_matches[rule_match].burst(self.model)?.first.captures();
            captures.iter().find(|(name, _)| name == "seqno").map(|(_, value)| value)
        };
        seqno(cause).is_some_and(|own| seqno(effect) == Some(own))
    }

    /// Describes one fault for [`super::resolution`]. `members` are its rule matches, which share a rule and a node at fault,
    /// and `consequences` are the rule matches that are folded under them. Returns `None` if there are no members.
    pub(crate) fn fault(&'a self, members: &[RuleMatchId], consequences: &[RuleMatchId]) -> Option<FaultScope<'a>> {
        let logs = self.model.logs();
        // The order of lines within one second is known only for the log of the node at fault.
        let is_own = |id: RuleMatchId| self.blamed[id].log == Some(self.rule_matches[id].log);
        let last = *members.iter().max_by_key(|&&id| (self.last_line(id).and_then(|line| line.at), is_own(id)))?;
        let burst = self.rule_matches[last].burst(self.model)?;
        let cluster = logs[self.rule_matches[last].log].cluster;
        let node = |name| self.model.node(cluster, name);

        let is_backup_client = |name: &str| self.model.is_backup_client(cluster, name);
        let is_failed_backup = members.iter().all(|&id| self.transfers[id].joiner.is_some_and(is_backup_client));
        let involved = if is_failed_backup { Vec::new() } else { self.involvements(cluster, members, consequences) };

        let peer = burst.first.captures().iter().find(|(name, _)| name == "peer");
        Some(FaultScope {
            rule: self.rule(last)?,
            table: self.table,
            cluster,
            at_fault: self.blamed[last].names().filter_map(node).collect(),
            named_peer: peer.and_then(|(_, name)| node(name)),
            last: self.last_line(last)?,
            process: burst.process + usize::from(burst.precedes_next_start),
            involved,
            is_failed_backup,
        })
    }

    /// Returns the nodes that logged the `members` of a fault or an error among its `consequences`, and the nodes that
    /// those lines are about.
    fn involvements(
        &'a self,
        cluster: ClusterId,
        members: &[RuleMatchId],
        consequences: &[RuleMatchId],
    ) -> Vec<Involvement<'a>> {
        let is_failure = |id: &&RuleMatchId| self.rule(**id).is_some_and(|rule| rule.severity >= Severity::Error);

        let mut involved = Vec::new();
        for &id in members.iter().chain(consequences.iter().filter(is_failure)) {
            let Some(line) = self.last_line(id) else { continue };
            let blamed = self.blamed[id].names();
            for name in blamed.chain([self.observer(id)]).chain(self.transfers[id].joiner) {
                involved.extend(self.model.node(cluster, name).map(|node| Involvement { node, line }));
            }
        }
        involved
    }

    fn rule(&self, rule_match: RuleMatchId) -> Option<&'a Rule> {
        self.table.rule(self.rule_matches[rule_match].rule).map(|compiled| &compiled.rule)
    }

    fn span(&self, rule_match: RuleMatchId) -> Option<Span> {
        self.rule_matches[rule_match].span(self.model)
    }

    fn last_line(&self, rule_match: RuleMatchId) -> Option<Moment> {
        self.span(rule_match).map(|span| span.last)
    }

    /// Returns the name of the node that logged a rule match.
    fn observer(&self, rule_match: RuleMatchId) -> &'a str {
        self.model.logs()[self.rule_matches[rule_match].log].name()
    }
}
