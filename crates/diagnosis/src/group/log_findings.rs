//! Groups the rule matches that nothing else explains into findings: one for each rule, node at fault and incident.

use std::collections::BTreeMap;
use std::rc::Rc;

use chrono::NaiveDateTime;
use galera_rca_document::history::LogPosition;
use galera_rca_document::id::cluster_key;
use galera_rca_document::node_id::NodeId;
use galera_rca_document::printable::printable;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Evidence, EvidenceRole, FoldedSymptom};
use galera_rca_log::block::file_line_number;
use galera_rca_log::parse::errno;
use galera_rca_model::burst::Hit;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::incidents::{IncidentId, Incidents};
use galera_rca_model::cluster::{NodeHistory, Span};
use galera_rca_model::facts::LogFact;
use galera_rca_model::ids::{ClusterId, LogId};
use galera_rca_model::log::Log;
use galera_rca_model::process::ServerProcess;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::{INCIDENT_GAP, QUIET_PERIOD};
use galera_rca_readiness::Requirement;
use galera_rca_rules::placeholder::generic_title;
use galera_rca_rules::schema::{Blame, Maturity, NodeRelation, Remedy, RemedyKind, ResolvedBy, Role, Rule, Severity};
use galera_rca_rules::table::{CompiledRule, MatchId, RuleTable};
use galera_rca_rules::tag::Tag;

use super::simultaneous::{self, LastOccurrence, NodeFinding};
use crate::description::MAX_EVIDENCE_LINES;
use crate::finding::{Finding, ObservedFault, Resolved, Scope};
use crate::matching::blame::BlamedNode;
use crate::matching::causality::Causality;
use crate::matching::progress::{self, Progress};
use crate::matching::resolution::{self, FaultScope};
use crate::matching::rule_match::{RuleMatch, RuleMatchId};
use crate::matching::series::Series;
use crate::write::commands::checks::Placeholders;
use crate::write::highlight;
use crate::write::history::log_position;
use crate::write::missing;
use crate::write::quorum::{QuorumAnswers, RuleLines};
use crate::write::values::MatchPlaceholders;
use galera_rca_text::printable::sanitize;

/// Multiplies the confidence of a diagnosis that a missing peer log could have confirmed or refuted.
const MISSING_PEER_CONFIDENCE_FACTOR: f64 = 0.95;

/// Limits the evidence lines per node and role, so that one node cannot crowd out the others.
const MAX_EVIDENCE_LINES_PER_NODE: usize = 4;

/// The confidence in a crash that the server has logged itself, however well the rule for its signal is proven.
const LOGGED_CRASH_CONFIDENCE: f64 = 0.95;

/// The highest confidence in the usual one of several causes, which is reported as low.
const USUAL_CAUSE_CONFIDENCE: f64 = 0.65;

/// Returns the findings of the logs. `parents` holds, for each rule match, the id of the root match that explains
/// it, if there is one. A fault that belongs to no outage is added to `incidents`.
pub(crate) fn log_findings<'a>(
    causality: &'a Causality<'a>,
    parents: &[Option<RuleMatchId>],
    incidents: &mut Incidents<'_>,
) -> Vec<Finding<'a>> {
    let Causality { table, model, rule_matches, .. } = *causality;
    let logs = model.logs();

    let mut roots: BTreeMap<(MatchId, &BlamedNode), Vec<RuleMatchId>> = BTreeMap::new();
    let mut folded = vec![Vec::new(); rule_matches.len()];
    for (id, rule_match) in RuleMatchId::all(rule_matches).zip(rule_matches) {
        match parents[id] {
            Some(parent) => folded[parent].push(id),
            None => roots.entry((rule_match.rule, &causality.blamed[id])).or_default().push(id),
        }
    }
    let builder =
        FindingBuilder { causality, table, model, logs, rule_matches, folded, cluster_keys: cluster_keys(logs) };

    let mut groups = Vec::new();
    let mut scopes = Vec::new();
    for group in builder.group_by_incident(roots.into_values(), incidents) {
        if let Some(scope) = builder.scope(&group.recent)
            && !scope.is_false_death(model)
        {
            groups.push(group);
            scopes.push(scope);
        }
    }

    let resolutions = resolution::resolve_all(model, &scopes);
    let has_error = scopes.iter().any(|scope| scope.rule.severity >= Severity::Error);
    let lacks_member_log = has_error && !missing::absent_members(logs).is_empty();

    let mut findings = Vec::new();
    for ((group, scope), resolved) in groups.iter().zip(&scopes).zip(resolutions) {
        findings.extend(builder.build(group, scope, resolved, lacks_member_log));
    }
    simultaneous::merge(findings, model, &Rc::new(QuorumAnswers::new(model)))
}

/// The root matches of one rule and node at fault that become one finding. Both lists are in time order.
struct MatchGroup {
    /// The matches of earlier occurrences.
    older: Vec<RuleMatchId>,
    /// The matches of the latest occurrence. Never empty.
    recent: Vec<RuleMatchId>,
    incident: Option<IncidentId>,
    /// When the node failed in each occurrence of the rule, in time order. Only the last group of a rule and node has them.
    failures: Vec<NaiveDateTime>,
}

impl MatchGroup {
    /// Returns the matches of all occurrences, in time order.
    fn members(&self) -> Vec<RuleMatchId> {
        [self.older.as_slice(), &self.recent].concat()
    }
}

/// The inputs shared by all findings of one analysis.
struct FindingBuilder<'a> {
    causality: &'a Causality<'a>,
    table: &'a RuleTable,
    model: &'a ClusterModel<'a>,
    logs: &'a [Log],
    rule_matches: &'a [RuleMatch],
    /// For each rule match, the ids of the matches that are folded under it.
    folded: Vec<Vec<RuleMatchId>>,
    /// For each cluster, the key that identifies the cluster in diagnosis ids.
    cluster_keys: BTreeMap<ClusterId, String>,
}

impl<'a> FindingBuilder<'a> {
    /// Divides the root matches of each rule and node by incident.
    ///
    /// A new group begins only where the fault has been resolved, because otherwise it is still the same fault. A
    /// warning that takes no node out of service stays one finding, which belongs to the incident of its last lines.
    fn group_by_incident(
        &self,
        roots: impl Iterator<Item = Vec<RuleMatchId>>,
        incidents: &mut Incidents<'_>,
    ) -> Vec<MatchGroup> {
        let mut groups = Vec::new();
        for members in roots {
            groups.extend(self.group_occurrences(members, incidents));
        }

        self.add_faults_without_outage(&mut groups, incidents);
        groups
    }

    /// Returns the groups of the root matches of one rule and node, in time order.
    fn group_occurrences(&self, members: Vec<RuleMatchId>, incidents: &Incidents<'_>) -> Vec<MatchGroup> {
        let mut groups: Vec<MatchGroup> = Vec::new();
        let mut failures = Vec::new();
        for recent in self.split_into_occurrences(members) {
            let Some(scope) = self.scope(&recent) else { continue };
            let incident = scope.incident(self.model, incidents);
            failures.extend(scope.start_of_past_failure(self.model));

            match groups.last_mut() {
                Some(group) if !self.ends_group(group, scope.rule, incident) => {
                    group.older.append(&mut group.recent);
                    group.recent = recent;
                    group.incident = incident;
                }
                _ => groups.push(MatchGroup { older: Vec::new(), recent, incident, failures: Vec::new() }),
            }
        }

        if let Some(last) = groups.last_mut() {
            failures.dedup();
            last.failures = failures;
        }
        groups
    }

    /// Returns whether an occurrence of `rule` in `incident` is another fault than that of the `earlier` group.
    fn ends_group(&self, earlier: &MatchGroup, rule: &Rule, incident: Option<IncidentId>) -> bool {
        let is_other_incident = earlier.incident.is_none() || earlier.incident != incident;
        let is_failure = rule.severity >= Severity::Error || earlier.incident.is_some();

        is_other_incident
            && is_failure
            && self.scope(&earlier.recent).is_some_and(|scope| scope.resolve(self.model, &[]).is_some())
    }

    /// Adds to `incidents`, in time order, each group that belongs to no outage and is at least a warning.
    fn add_faults_without_outage(&self, groups: &mut [MatchGroup], incidents: &mut Incidents<'_>) {
        let mut without_outage = Vec::from_iter(groups.iter_mut().filter(|group| group.incident.is_none()));
        without_outage.sort_by_key(|group| self.match_period(group.recent[0]));

        for group in without_outage {
            let first = &self.rule_matches[group.recent[0]];
            let rule = self.table.rule(first.rule).map(|compiled| &compiled.rule);
            if let Some(rule) = rule.filter(|rule| rule.severity >= Severity::Warning) {
                let period = self.period_with_consequences(&group.recent, rule);
                group.incident = Some(incidents.add_fault(self.logs[first.log].cluster, period));
            }
        }
    }

    /// Builds the finding of one group. The most confident match of the latest occurrence supplies the values for the
    /// rule text. `lacks_member_log` means that the log of a member is not among the inputs.
    fn build(
        &self,
        group: &MatchGroup,
        fault: &FaultScope<'_>,
        mut resolved: Option<Resolved>,
        lacks_member_log: bool,
    ) -> Option<NodeFinding<'a>> {
        let rule_matches = self.rule_matches;
        let recent = Vec::from_iter(group.recent.iter().map(|&id| &rule_matches[id]));
        let best = *recent.iter().max_by(|left, right| left.confidence.total_cmp(&right.confidence))?;
        let newest = *recent.last()?;
        let blamed = &self.causality.blamed[group.recent[0]];
        let compiled = self.table.rule(best.rule)?;
        let rule = &compiled.rule;

        let mut severity = rule.severity;
        let consequences = group.recent.iter().flat_map(|&id| &self.folded[id]).map(|&id| &rule_matches[id]);
        let progress = progress::progress(self.model, self.table, fault, &recent, consequences);
        if let Progress::Succeeded(end) = progress {
            severity = Severity::Info;
            resolved = resolved.or(end);
        }
        // A pause that is over, and has neither caused an error nor delayed a joiner, is the normal course of a backup.
        if rule.resolved_by == Some(ResolvedBy::Resume) && resolved.is_some() && !self.has_done_harm(&group.recent) {
            severity = Severity::Info;
        }

        if fault.is_part_of_join(self.model) {
            severity = Severity::Info;
        }

        // The node is in service, so a series is no failure, but it needs a repair.
        let quiet = self.model.observed_until(fault.last).zip(resolved).map(|(end, resolved)| end - resolved.at);
        let series =
            quiet.filter(|_| severity >= Severity::Error).and_then(|quiet| Series::find(&group.failures, quiet));
        if series.is_some() {
            (severity, resolved) = (Severity::Warning, None);
        }

        let (confidence, maturity) = self.confidence(compiled, best, lacks_member_log);
        let observed = ObservedFault {
            confidence,
            node: blamed.nodes.clone(),
            cluster: self.cluster_keys.get(&self.logs[best.log].cluster).cloned(),
            ..self.observations(group, rule, resolved)
        };
        let values = MatchPlaceholders::new(self.model, compiled, best, blamed, &observed.observed_by);

        let has_consequences = group.recent.iter().any(|&id| !self.folded[id].is_empty());
        let is_silent_end = self.silently_ended_process(newest).is_some();
        let scope = Scope {
            is_unproven: maturity == Some(Maturity::NeverSeen) && !has_consequences && !reports_bad_data(rule),
            is_silent_end,
            is_retried: matches!(progress, Progress::Retrying),
            fails: rule.fails.as_ref().and_then(|id| Requirement::new(id, &values.render_text(&rule.subject))),
            ..self.relation_to_cluster(group, fault)
        };

        Some(NodeFinding {
            rule,
            severity,
            precedence: best.confidence,
            maturity,
            observed,
            scope,
            values,
            series,
            last_occurrence: LastOccurrence::from_match(self.model, newest, is_silent_end),
            lines: self.rule_lines(&group.recent),
        })
    }

    /// Returns whether an error or a fault of a state transfer is among the consequences of these root matches.
    fn has_done_harm(&self, members: &[RuleMatchId]) -> bool {
        let consequences = members.iter().flat_map(|&member| &self.folded[member]);
        let mut rules = consequences.filter_map(|&id| self.table.rule(self.rule_matches[id].rule));
        rules.any(|compiled| compiled.rule.severity >= Severity::Error || compiled.rule.transfer)
    }

    /// Returns what the lines of a group show. The caller sets the confidence, the node at fault and the cluster.
    fn observations(&self, group: &MatchGroup, rule: &Rule, resolved: Option<Resolved>) -> ObservedFault {
        let members = group.members();
        let recent = || group.recent.iter().map(|&id| &self.rule_matches[id]);
        let bursts = members.iter().filter_map(|&id| self.rule_matches[id].burst(self.model));

        // A node that logged only an earlier occurrence may have been repaired since.
        let mut observed_by = Vec::from_iter(recent().map(|rule_match| self.logs[rule_match.log].node_id()));
        observed_by.sort();
        observed_by.dedup();

        let spans = || members.iter().filter_map(|&id| self.rule_matches[id].span(self.model));
        let lines = || spans().flat_map(|span| [span.first, span.last]).filter(|line| line.position.time.is_some());
        let first = lines().min_by_key(|line| line.at);
        let last = lines().max_by_key(|line| line.at);
        let onset = recent().filter_map(|rule_match| rule_match.span(self.model)?.first.report_time(self.logs)).min();

        let mut latest = self.period_with_consequences(&group.recent, rule);
        if let Some(((_, end), resolved)) = latest.as_mut().zip(resolved) {
            *end = resolved.at.max(*end);
        }

        ObservedFault {
            observed_by,
            peers: self.causality.parties(group.recent[0]).into_iter().flatten().map(NodeId::new).collect(),
            first_seen: first.and_then(|line| line.report_time(self.logs)).map(ReportTimestamp::from),
            last_seen: last.and_then(|line| line.report_time(self.logs)).map(ReportTimestamp::from),
            began: first.and_then(|line| line.at),
            onset: onset.map(ReportTimestamp::from),
            latest,
            first_lost_contact: self.first_lost_contact(&group.recent),
            follows_error: rule.follows_error || recent().all(|rule_match| self.was_killed_outside_cluster(rule_match)),
            count: bursts.map(|burst| burst.count + burst.dropped_before).sum(),
            evidence: self.collect_evidence(&group.recent, &group.older),
            explains: self.summarize_consequences(&members),
            resolved,
            ..ObservedFault::default()
        }
    }

    /// Returns the part of a finding's scope that follows from its rule, its lines and the outages of its nodes.
    fn relation_to_cluster(&self, group: &MatchGroup, fault: &FaultScope<'_>) -> Scope<'a> {
        let rule = fault.rule;

        let mut nodes_out = fault.nodes_out(self.model);
        nodes_out.extend(self.waiting_joiners(&group.recent, fault.cluster));

        let is_stopped = |node: &&NodeHistory<'_>| node.present_state() == Some(OperationalState::Stopped);
        let is_on_stopped_nodes = rule.resolved_by == Some(ResolvedBy::Reconnect)
            && !fault.at_fault.is_empty()
            && fault.at_fault.iter().all(is_stopped);

        let bursts = group.members().into_iter().filter_map(|id| self.rule_matches[id].burst(self.model));
        let errors = bursts.flat_map(|burst| errno::find_all(&burst.first.text)).map(|error| error.errno).collect();

        Scope {
            is_standing: rule.resolved_by == Some(ResolvedBy::Restart) && !rule.threatens_service,
            observed_until: self.model.observed_until(fault.last),
            last_own_line: fault.last.at,
            is_on_stopped_nodes,
            incident: group.incident,
            nodes_out: nodes_out.into_iter().map(NodeHistory::id).collect(),
            resolved_by: Some(rule.resolved_by.unwrap_or_default()),
            prevents_bootstrap: rule.prevents_bootstrap,
            is_transfer: rule.transfer,
            has_repair: rule.remedy.iter().any(|remedy| remedy.kind == RemedyKind::Fix),
            errors,
            tags: rule.known_tags().collect(),
            ..Scope::default()
        }
    }

    /// Returns the rules and lines of these root matches and their consequences.
    fn rule_lines(&self, members: &[RuleMatchId]) -> Vec<RuleLines<'a>> {
        let mut lines = Vec::new();
        for &id in members.iter().chain(members.iter().flat_map(|&member| &self.folded[member])) {
            let rule_match = &self.rule_matches[id];
            if let Some((compiled, span)) = self.table.rule(rule_match.rule).zip(rule_match.span(self.model)) {
                let process = rule_match.burst(self.model).map_or(0, |burst| burst.process);
                lines.push(RuleLines { rule: &compiled.rule, span, process });
            }
        }
        lines
    }

    /// Returns the joiners that make no progress, if these root matches or their consequences are about state transfers.
    /// The donor and the other members do not always name the joiner that waits for them.
    fn waiting_joiners(&self, members: &[RuleMatchId], cluster: ClusterId) -> Vec<&'a NodeHistory<'a>> {
        let model = self.causality.model;
        let mut all = members.iter().chain(members.iter().flat_map(|&member| &self.folded[member]));
        let is_transfer =
            all.any(|&id| self.table.rule(self.rule_matches[id].rule).is_some_and(|rule| rule.rule.transfer));
        let is_waiting =
            |node: &&NodeHistory<'_>| node.present_state() == Some(OperationalState::Joining) && model.is_failing(node);
        model.nodes_of(cluster).filter(|_| is_transfer).filter(is_waiting).collect()
    }

    /// Returns the confidence to report for a match, and the maturity of the rule if it has been taken into account.
    fn confidence(&self, compiled: &CompiledRule, best: &RuleMatch, lacks_member_log: bool) -> (f64, Option<Maturity>) {
        let reports_only_the_crash = compiled.rule.role == Role::Cause && best.supports.is_empty();
        if reports_only_the_crash && best.signaled_crash(self.model).is_some() {
            return (best.confidence.max(LOGGED_CRASH_CONFIDENCE), None);
        }
        let maturity = compiled.rule.maturity();
        let limit = if compiled.rule.has_tag(Tag::SeveralCauses) { USUAL_CAUSE_CONFIDENCE } else { 1.0 };
        let confidence = (best.confidence - maturity.map_or(0.0, Maturity::confidence_penalty)).clamp(0.0, limit);
        (if lacks_member_log { without_peer_log(compiled, confidence) } else { confidence }, maturity)
    }

    /// Splits matches into occurrences, in time order. An occurrence ends with its outage, or after a gap of more than
    /// [`INCIDENT_GAP`].
    fn split_into_occurrences(&self, mut members: Vec<RuleMatchId>) -> Vec<Vec<RuleMatchId>> {
        members.sort_by_key(|&member| self.match_period(member).map(|(from, _)| from));

        let (mut occurrences, mut latest) = (Vec::<Vec<RuleMatchId>>::new(), None::<Span>);
        for member in members {
            let span = self.rule_matches[member].span(self.model);
            let is_repetition = self.rule_matches[member].burst(self.model).is_some_and(|burst| burst.is_repetition);
            let is_separate = latest.zip(span).is_some_and(|(latest, span)| {
                let has_gap =
                    span.first.at.zip(latest.last.at).is_some_and(|(from, until)| from - until > INCIDENT_GAP);
                (has_gap && !is_repetition)
                    || self.causality.model.are_separated(latest, span)
                    || self.has_blamed_peer_left_between(member, latest, span)
            });

            match occurrences.last_mut().filter(|_| !is_separate) {
                Some(occurrence) => occurrence.push(member),
                None => occurrences.push(vec![member]),
            }

            if latest.zip(span).is_none_or(|(latest, span)| span.last.at >= latest.last.at) {
                latest = span.or(latest);
            }
        }
        occurrences
    }

    /// Returns whether a match blames the settings of a peer that was in service at the `earlier` lines, and was restarted
    /// before the `later` ones. The nodes that complained about its previous run may have been repaired since.
    fn has_blamed_peer_left_between(&self, id: RuleMatchId, earlier: Span, later: Span) -> bool {
        let rule = self.table.rule(self.rule_matches[id].rule).map(|compiled| &compiled.rule);
        let blames_settings =
            rule.is_some_and(|rule| rule.blame == Blame::Peer && rule.resolved_by == Some(ResolvedBy::Setting));
        let name = self.causality.blamed[id].single_name().filter(|_| blames_settings);
        let peer = name.and_then(|name| self.model.node(self.logs[later.first.log].cluster, name));
        let outage = peer.and_then(|peer| peer.outages_from(later.first).next());
        outage.is_some_and(|outage| {
            outage.is_planned && earlier.last.at < outage.start.at && outage.start.at <= later.first.at
        })
    }

    /// Returns the times of the first and last line of the match with this id, if both are known.
    fn match_period(&self, rule_match: RuleMatchId) -> Option<(NaiveDateTime, NaiveDateTime)> {
        self.rule_matches[rule_match].burst(self.model)?.period()
    }

    /// Returns the period in which these matches and their consequences were logged.
    ///
    /// For a symptom, the period starts with the outage that its node was already in, so that a failed restart does not
    /// outrank the original cause as a newer event.
    fn period_with_consequences(&self, members: &[RuleMatchId], rule: &Rule) -> Option<(NaiveDateTime, NaiveDateTime)> {
        let (first, (from, _)) =
            members.iter().find_map(|&member| Some((&self.rule_matches[member], self.match_period(member)?)))?;
        let all = members.iter().chain(members.iter().flat_map(|&member| &self.folded[member]));
        let to = all.filter_map(|&id| self.match_period(id)).map(|(_, to)| to).max()?;

        let model = self.causality.model;
        let node = model.node_of_log(first.log).filter(|_| rule.role != Role::Cause);
        let outage = node.and_then(|node| model.outage_of(node, first.span(self.model)?.first));
        let earliest = from - QUIET_PERIOD;
        Some((outage.map_or(from, |outage| outage.not_before.unwrap_or(earliest).clamp(earliest, from)), to))
    }

    /// Returns the time of the first loss of contact among the consequences of these matches.
    fn first_lost_contact(&self, members: &[RuleMatchId]) -> Option<NaiveDateTime> {
        let is_lost_contact = |id: &&RuleMatchId| {
            let compiled = self.table.rule(self.rule_matches[**id].rule);
            compiled.is_some_and(|compiled| compiled.rule.resolved_by == Some(ResolvedBy::Reconnect))
        };
        let consequences = members.iter().flat_map(|&member| &self.folded[member]);
        consequences.filter(is_lost_contact).filter_map(|&id| Some(self.match_period(id)?.0)).min()
    }

    /// Describes the fault that these root matches and their consequences show.
    fn scope(&self, members: &[RuleMatchId]) -> Option<FaultScope<'a>> {
        let consequences: Vec<RuleMatchId> = members.iter().flat_map(|&member| &self.folded[member]).copied().collect();
        self.causality.fault(members, &consequences)
    }

    /// Returns the server process that a match reports as having ended without a shutdown, or `None` for any other
    /// match.
    fn silently_ended_process(&self, rule_match: &RuleMatch) -> Option<&ServerProcess> {
        let signals = self.table.events_by_kind.get("process-ended")?;
        signals.iter().find(|&&signal| self.table.events[signal].match_id == rule_match.rule)?;
        let burst = rule_match.burst(self.model)?;
        let log = &self.logs[rule_match.log];
        let (_, end) = self.model.process_end(rule_match.log, log.process_index(burst.process)?);
        let ends_here = end.is_some_and(|end| (end.file, end.line) == burst.last().position());
        if ends_here { log.process(burst.process) } else { None }
    }

    /// Returns whether a match reports the end of a server that had already left the cluster, as after a lost vote, or
    /// that was waiting in vain for a primary component. Such a kill is usually the first step of the repair, and it did
    /// not cause the outage.
    fn was_killed_outside_cluster(&self, rule_match: &RuleMatch) -> bool {
        let Some(process) = self.silently_ended_process(rule_match) else { return false };
        let has_left = process.availability.last().is_some_and(|change| change.state == OperationalState::Disconnected);
        has_left || (process.provider_loaded.is_some() && process.availability.awaits_first_primary)
    }

    /// Returns the last line of a process that ended silently. A killed server cannot log its own end, so the evidence
    /// is that nothing follows this line.
    fn last_line_evidence(&self, rule_match: &RuleMatch) -> Option<Evidence> {
        let (log, last_line) = (&self.logs[rule_match.log], self.silently_ended_process(rule_match)?.last_output()?);
        let LogPosition { input, time, .. } = log_position(log, last_line.position);
        let (node, text, note) =
            (log.node_id(), printable(&last_line.text), "last line that the server logged".to_owned());
        Some(Evidence {
            input,
            line: last_line.position.line,
            node: node.into(),
            time,
            text,
            role: EvidenceRole::Decisive,
            note,
            deciding: String::new(),
        })
    }

    /// Collects the evidence lines of a diagnosis, sorted by role. Within a role, lines of the most recent occurrence
    /// come first.
    fn collect_evidence(&self, recent: &[RuleMatchId], older: &[RuleMatchId]) -> Vec<Evidence> {
        let mut lines =
            Vec::from_iter(recent.last().and_then(|&last| self.last_line_evidence(&self.rule_matches[last])));
        for members in [recent, older] {
            self.cite_matches(&mut lines, &members.iter().map(|&id| &self.rule_matches[id]).collect::<Vec<_>>());
        }
        lines.sort_by_key(|line| line.role);
        lines.iter_mut().for_each(|line| line.line = file_line_number(line.line));
        lines
    }

    /// Appends the decisive, supporting and contradicting lines of the matches, sorted by role and position.
    fn cite_matches(&self, lines: &mut Vec<Evidence>, group: &[&RuleMatch]) {
        let existing_count = lines.len();
        for rule_match in group {
            let conditions = self.table.rule(rule_match.rule).into_iter().flat_map(|compiled| &compiled.rule.require);
            let proof = conditions
                .filter(|condition| condition.decisive)
                .find_map(|condition| self.table.match_id(condition.rule.as_ref()?));
            let required =
                rule_match.supports.iter().find(|burst| Some(burst.match_id) == proof && burst.log == rule_match.log);
            let burst = required.map_or(rule_match.burst(self.model), |burst| self.model.burst(*burst));
            let decisive = burst.into_iter().flat_map(galera_rca_model::burst::Burst::hits);
            self.add_lines(lines, rule_match.log, decisive, EvidenceRole::Decisive);
        }

        for rule_match in group {
            for (list, role) in
                [(&rule_match.supports, EvidenceRole::Supports), (&rule_match.contradicts, EvidenceRole::Contradicts)]
            {
                for burst_ref in list {
                    let first_hit = self.model.burst(*burst_ref).map(|burst| &burst.first);
                    self.add_lines(lines, burst_ref.log, first_hit.into_iter(), role);
                }
            }
        }

        lines[existing_count..]
            .sort_by(|left, right| (left.role, &left.input, left.line).cmp(&(right.role, &right.input, right.line)));
    }

    /// Appends hits as evidence, skipping duplicates and respecting the total and per-node limits.
    fn add_lines<'h>(
        &self,
        lines: &mut Vec<Evidence>,
        log: LogId,
        hits: impl Iterator<Item = &'h Hit>,
        role: EvidenceRole,
    ) {
        let log = &self.logs[log];
        let node = log.node_id();

        for hit in hits {
            if lines.len() >= MAX_EVIDENCE_LINES {
                return;
            }

            let same_node = lines.iter().filter(|line| line.node.is_only(&node) && line.role == role).count();
            let input = log.files.get(hit.file).map_or_else(String::new, |file| sanitize(&file.path));
            let is_duplicate = lines.iter().any(|line| line.input == input && line.line == hit.line);
            if is_duplicate || same_node >= MAX_EVIDENCE_LINES_PER_NODE {
                continue;
            }

            let text = printable(&hit.text);
            lines.push(Evidence {
                input,
                line: hit.line,
                node: node.clone().into(),
                time: hit.time.map(|time| log.report_time(time).into()),
                deciding: highlight::event_reason(hit, &text),
                note: String::new(),
                text,
                role,
            });
        }
    }

    /// Counts the hits that are folded under these matches, per rule and node.
    fn summarize_consequences(&self, members: &[RuleMatchId]) -> Vec<FoldedSymptom> {
        let mut counts: BTreeMap<(MatchId, &str), (u64, RuleMatchId)> = BTreeMap::new();
        for &id in members.iter().flat_map(|&member| &self.folded[member]) {
            let rule_match = &self.rule_matches[id];
            let count = rule_match.burst(self.model).map_or(0, |burst| burst.count + burst.dropped_before);
            counts.entry((rule_match.rule, self.logs[rule_match.log].name())).or_insert((0, id)).0 += count;
        }

        counts
            .into_iter()
            .filter_map(|((rule, node), (count, id))| {
                let rule = &self.table.rule(rule)?.rule;
                let title = generic_title(&rule.title);
                Some(FoldedSymptom {
                    tags: rule.known_tags().collect(),
                    rule: rule.id.clone(),
                    title,
                    node: NodeId::new(node).into(),
                    count,
                    first: self.first_line_evidence(id),
                })
            })
            .collect()
    }

    /// Returns the corrected time and the first line of a match, or `None` if its log has no line index to navigate
    /// with.
    fn first_line_evidence(&self, rule_match: RuleMatchId) -> Option<Box<(Option<NaiveDateTime>, Evidence)>> {
        let (rule_match, mut lines) = (&self.rule_matches[rule_match], Vec::new());
        let log = Some(&self.logs[rule_match.log]).filter(|log| log.index.row_count() > 0)?;
        let hit = &rule_match.burst(self.model)?.first;
        self.add_lines(&mut lines, rule_match.log, std::iter::once(hit), EvidenceRole::Supports);
        Some(Box::new((log.cluster_time(hit.time), lines.pop()?)))
    }
}

/// Returns whether a rule reports damaged or differing data, which a node can have while it serves clients.
fn reports_bad_data(rule: &Rule) -> bool {
    let replaces_data = |remedy: &Remedy| matches!(remedy.kind, RemedyKind::Rebuild | RemedyKind::Discard);
    rule.has_tag(Tag::Inconsistency) || rule.remedy.iter().any(replaces_data)
}

/// Returns the key of each cluster for use in diagnosis ids. A key does not depend on which other clusters are
/// analyzed.
fn cluster_keys(logs: &[Log]) -> BTreeMap<ClusterId, String> {
    let mut names_by_cluster: BTreeMap<ClusterId, (Option<&str>, Option<&str>)> = BTreeMap::new();
    for log in logs {
        let (label, name) = names_by_cluster.entry(log.cluster).or_default();
        *label = log.cluster_label.as_deref().max(*label);
        *name = log.facts.get(LogFact::ClusterName).max(*name);
    }
    names_by_cluster
        .into_iter()
        .map(|(cluster, (label, name))| (cluster, sanitize(&cluster_key(label, name))))
        .collect()
}

/// Returns the confidence in a finding of `rule` if the log of a peer is missing. It is lower if that log could have
/// changed the finding. The ranking is not affected.
fn without_peer_log(rule: &CompiledRule, confidence: f64) -> f64 {
    let mut conditions = rule.require.iter().chain(&rule.evidence);
    if rule.rule.blame != Blame::Peer && conditions.all(|condition| condition.node == NodeRelation::Same) {
        return confidence;
    }
    let lowered = (confidence * 100.0).round() / 100.0 * MISSING_PEER_CONFIDENCE_FACTOR;
    tracing::debug!("rule {}: a missing peer log lowered the confidence to {lowered:.2}", rule.rule.id);
    lowered
}
