//! Writes the answer to the question whether transactions were lost, from the model's history of the data.

mod crashes;
pub(crate) mod present;

use galera_rca_document::data::{DataPosition, DataReport, DataScope, DataStatement, label_of};
use galera_rca_document::history::LogPosition;
use galera_rca_document::incident::Incident;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_model::cluster::data_history::crashes::TotalCrash;
use galera_rca_model::cluster::data_history::{
    BootstrapPoint, DataAnswer, DataHistory, Divergence, Doubt, Formation, Loss, LossCause, NodeData, Reason, Writes,
};
use galera_rca_model::cluster::{ClusterModel, Moment};
use galera_rca_model::facts::LogFact;
use galera_rca_model::ids::ClusterId;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::CLOCK_SKEW;

use crate::answer::diagnosis::FaultDetails;
use crate::write::history::log_position;
use galera_rca_model::platform::detect_platform;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_name_list;

/// Limits the losses that are listed. A long log can contain many SSTs, and the latest ones matter most.
const MAX_LOSSES: usize = 10;

/// The proof that an incident lost nothing.
const NONE_LOST_IN_INCIDENT: &str =
    "the positions of the nodes show that no transaction was discarded in this incident.";

/// Returns the report for the cluster with the most urgent answer, or `None` if the evidence shows no position at all.
/// Also gives each of `incidents` its own answer. `details` are those of the diagnoses, in rank order.
pub(super) fn report(
    model: &ClusterModel<'_>,
    incidents: &mut [Incident],
    details: &[FaultDetails],
) -> Option<DataReport> {
    let histories = model.data_histories();
    for (cluster, history) in histories {
        let of_cluster = incidents.iter_mut().filter(|incident| incident.cluster == *cluster);
        ReportWriter { model, cluster: *cluster, history }.answer_incidents(of_cluster);
    }

    // Another cluster's "unknown" must not displace the answer for the main one.
    let most_urgent = histories.iter().min_by_key(|(_, history)| history.answer().min(DataAnswer::Unknown));
    let mut report =
        most_urgent.and_then(|(cluster, history)| ReportWriter { model, cluster: *cluster, history }.report(incidents));

    // The positions of the nodes are equal even if their rows differ, which only the origin of an inconsistency shows.
    for (details, rank) in details.iter().zip(1..) {
        let Some(statement) = details.origin.as_ref().and_then(|origin| origin.data.as_ref()) else { continue };
        for incident in incidents.iter_mut().filter(|incident| incident.diagnoses.contains(&rank)) {
            if incident.data.as_ref().is_none_or(|known| statement.answer < known.answer) {
                incident.data = Some(statement.clone());
            }
        }
        if let Some(report) = report.as_mut().filter(|report| statement.answer < report.answer) {
            report.statements.retain(|known| known.answer < DataAnswer::Unknown);
            report.answer = statement.answer;
            report.statements.insert(0, statement.clone());
        }
    }
    report
}

struct ReportWriter<'r> {
    model: &'r ClusterModel<'r>,
    cluster: ClusterId,
    history: &'r DataHistory,
}

impl ReportWriter<'_> {
    /// Returns the report for the cluster, or `None` if there is no position, risk or loss to report.
    fn report(&self, incidents: &[Incident]) -> Option<DataReport> {
        let history = self.history;
        let positions: Vec<DataPosition> = history.nodes.iter().filter_map(|node| self.position(node)).collect();
        let mut statements = self.risks();
        statements.extend(self.losses().into_iter().take(MAX_LOSSES));
        if statements.is_empty() && positions.is_empty() {
            return None;
        }

        let crashes = || history.crashes.iter().rev();
        let unsettled = crashes().find(|crash| crash.answer() == DataAnswer::Unknown);
        let mut harmful = Vec::from_iter(crashes().filter_map(|crash| self.loss_in_crash(crash)).take(MAX_LOSSES));
        harmful.extend(self.restore_of_last_member());

        let is_in_open_incident = |at: ReportTimestamp| incidents.iter().any(|own| own.is_open && own.includes(at));
        let is_present =
            |statement: &DataStatement| statement.is_current && statement.noticed_at.is_none_or(is_in_open_incident);
        let has_current_statement = statements.iter().any(is_present);
        if !has_current_statement && !history.doubts.is_empty() {
            let is_relevant = |crash: &&TotalCrash| {
                statements.is_empty() || crash.noticed.at.map(Into::into).is_none_or(is_in_open_incident)
            };
            let crash = unsettled.filter(is_relevant);
            statements.push(self.unknown(&Vec::from_iter(&history.doubts), crash));
        } else if !has_current_statement && let Some(crash) = unsettled {
            statements.push(self.unknown_durability(crash));
        } else if statements.is_empty() && harmful.is_empty() {
            statements.push(self.none_lost());
        }

        statements.extend(harmful);
        statements.sort_by_key(|statement| (!statement.is_current, statement.answer));
        Some(DataReport {
            answer: statements.iter().map(|statement| statement.answer).fold(history.answer(), Ord::min),
            statements,
            positions,
            missing_fact: name_missing_fact(&history.doubts),
        })
    }

    /// Gives each incident the most urgent statement that applies to it. A loss
    /// belongs to the incident in which the data was discarded, and a risk to every incident since the data diverged.
    fn answer_incidents<'i>(&self, incidents: impl Iterator<Item = &'i mut Incident>) {
        let risks = self.risks();
        let losses = self.losses();
        if self.history.nodes.iter().all(|node| node.position.is_none()) && risks.is_empty() && losses.is_empty() {
            return;
        }

        for incident in incidents {
            let statement = self.answer_incident(incident, &risks, &losses);
            incident.split_brain |= incident.is_open && !self.history.sides.is_empty();
            incident.data = Some(statement);
        }
    }

    /// Returns the statement for one incident. `risks` and `losses` are those of the whole history.
    fn answer_incident(&self, incident: &Incident, risks: &[DataStatement], losses: &[DataStatement]) -> DataStatement {
        // Without timestamps, there is only one incident.
        let is_within = |at: Option<ReportTimestamp>| at.map_or(incident.from.is_none(), |at| incident.includes(at));

        let crashes = self.history.crashes.iter().filter(|crash| is_within(crash.noticed.at.map(Into::into)));
        let crash = crashes.min_by_key(|crash| crash.answer());
        let unsettled = crash.filter(|crash| crash.answer() == DataAnswer::Unknown);
        let harmful = crash.filter(|_| unsettled.is_none()).and_then(|crash| self.loss_in_crash(crash));

        let has_begun = |risk: &&DataStatement| {
            risk.evidence.first().and_then(|line| line.at).is_none_or(|at| incident.lasts_until(at))
        };
        let (risks, losses) = (risks.iter().filter(has_begun), losses.iter().filter(|loss| is_within(loss.noticed_at)));
        if let Some(statement) = risks.chain(losses).chain(&harmful).min_by_key(|statement| statement.answer) {
            return statement.clone();
        }

        let doubts = Vec::from_iter(self.history.doubts.iter().filter(|doubt| self.applies_to(doubt, incident)));
        if !doubts.is_empty() {
            return self.unknown(&doubts, unsettled);
        }
        if let Some(crash) = unsettled {
            return self.unknown_durability(crash);
        }

        let text = format!("{NONE_LOST_IN_INCIDENT}{}", crash.map_or("", crashes::describe_survival));
        self.statement(DataAnswer::NoneLost, &[], &text, std::iter::empty(), false)
    }

    /// Returns one statement for each group of nodes whose data is at risk for the same reason.
    fn risks(&self) -> Vec<DataStatement> {
        let mut groups: Vec<(DataAnswer, &Divergence, Vec<&NodeData>)> = Vec::new();
        for node in &self.history.nodes {
            let Some((answer, divergence)) = self.history.risk(node).zip(node.divergence()) else { continue };
            match groups.iter_mut().find(|(known, first, _)| *known == answer && have_same_cause(first, divergence)) {
                Some((_, _, nodes)) => nodes.push(node),
                None => groups.push((answer, divergence, vec![node])),
            }
        }

        let mut statements = Vec::new();
        for (answer, divergence, nodes) in groups {
            let names: Vec<&str> = nodes.iter().map(|node| node.name.as_str()).collect();
            let advice = self.advice_for_risk(answer, divergence.reason, &nodes);
            let text = format!("{} {advice}", self.describe_risk(&nodes, divergence));
            let lines =
                divergence.point.iter().map(|point| point.line).chain(nodes.iter().filter_map(|node| node.line));
            statements.push(self.statement(answer, &names, &text, lines, true));
        }
        if statements.is_empty() {
            statements.extend(self.risk_of_unseen_fork());
        }
        statements
    }

    /// Returns the statement about the members that may have continued another history with their own data.
    fn risk_of_unseen_fork(&self) -> Option<DataStatement> {
        let members = self.model.nodes_of(self.cluster).filter(|node| node.is_serving());
        let names = Vec::from_iter(members.filter(|node| self.model.may_have_joined_fork(node)).map(|node| node.name));
        let text = format!(
            "{} joined by IST after a bootstrap that no log shows, and that may have lacked later transactions. Run \
             `galera-rca compare --rows DB`.",
            format_name_list(&names)
        );
        (!names.is_empty()).then(|| self.statement(DataAnswer::MayDiffer, &names, &text, std::iter::empty(), true))
    }

    /// Says what to do about `nodes`, whose data is at risk for this `reason`.
    fn advice_for_risk(&self, answer: DataAnswer, reason: Reason, nodes: &[&NodeData]) -> String {
        let [its, it] = if nodes.len() == 1 { ["its", "it"] } else { ["their", "them"] };
        match (answer, reason) {
            (DataAnswer::AboutToBeLost, Reason::AheadOfBootstrap) if self.are_empty(nodes) => {
                format!(
                    "No database is in {its} data directory now, so look for a backup, a save or an unmounted volume."
                )
            }
            (DataAnswer::AboutToBeLost, _) => format!("Save {its} data before any start or reconnect."),
            (_, Reason::OtherComponent) if self.have_closed_providers(nodes) => {
                format!("Save {its} data before you restart {it}.")
            }
            (_, Reason::OtherComponent) if self.are_empty(nodes) => format!("Keep clients away from {it}."),
            (_, Reason::OtherComponent) if !self.history.sides.is_empty() => {
                "Stop writes on one side, and back up both sides before they reconnect.".to_owned()
            }
            _ => "Run `galera-rca compare --rows DB`, or rebuild the other nodes from one with an SST.".to_owned(),
        }
    }

    /// Returns whether the logs of all `nodes` show that they have left their component, as one does that meets an older one.
    fn have_closed_providers(&self, nodes: &[&NodeData]) -> bool {
        nodes.iter().all(|data| {
            let node = self.model.node(self.cluster, &data.name).filter(|node| node.log.is_some());
            node.is_some_and(|node| node.present_state() == Some(OperationalState::Disconnected))
        })
    }

    /// Returns whether none of `nodes` has a database of a user, according to the listings of their data directories.
    fn are_empty(&self, nodes: &[&NodeData]) -> bool {
        let has_databases = |data: &NodeData| self.model.node(self.cluster, &data.name)?.has_user_databases();
        nodes.iter().all(|data| has_databases(data) == Some(false))
    }

    /// Describes why the data of `nodes` differs. `divergence` is that of the first node.
    fn describe_risk(&self, nodes: &[&NodeData], divergence: &Divergence) -> String {
        let names = format_name_list(&Vec::from_iter(nodes.iter().map(|node| node.name.as_str())));
        let with_seqnos: Vec<String> = nodes.iter().map(|node| name_with_seqno(node)).collect();
        let with_seqnos = format_name_list(&with_seqnos);
        let [is, has] = if nodes.len() == 1 { ["is", "has"] } else { ["are", "have"] };

        let largest = largest_writes(nodes);
        let has_proven_writes = matches!(largest, Some(Writes::Proven { .. }));
        let writes = describe_writes(largest.unwrap_or(divergence.writes));

        match (divergence.reason, &divergence.point) {
            (Reason::OtherComponent | Reason::OtherUuid, _) if self.are_empty(nodes) => {
                format!("{names} {has} another cluster history, but no database of a user so far.")
            }
            (Reason::NoPosition, _) => format!(
                "{names} joined without a position, so the cluster got the all-zero state UUID and no state was \
                 transferred."
            ),
            (Reason::OtherUuid, _) => {
                format!("{with_seqnos} {has} the data of another cluster history, which an SST would overwrite.")
            }
            (Reason::LostVote { .. }, _) => format!("{names} applied a write-set that failed on the other nodes."),
            (Reason::AheadOfBootstrap, Some(point)) if divergence.writes == Writes::None => format!(
                "{}. {names} had used the next seqnos for membership changes, so an IST skips the transactions that \
                 now have those seqnos.",
                describe_point(point)
            ),
            (Reason::AheadOfBootstrap, Some(point)) if nodes.iter().all(|node| node.is_member) => {
                format!("{}. {names} had passed that position, and joined by IST with {writes}.", describe_point(point))
            }
            (Reason::AheadOfBootstrap, Some(point)) if nodes.iter().any(|node| is_known_ahead(node)) => {
                format!("{}. {with_seqnos} {is} ahead of that position, with {writes}.", describe_point(point))
            }
            (Reason::AheadOfBootstrap, Some(point)) => {
                format!("{}. The position of {names} is unknown, but is probably further ahead.", describe_point(point))
            }
            (Reason::OtherComponent, _) if !self.history.sides.is_empty() && !self.have_closed_providers(nodes) => {
                format!("{names} {is} in a second primary component, with {writes}.")
            }
            (Reason::OtherComponent, _) if !has_proven_writes => {
                format!(
                    "{with_seqnos} ran in another primary component. The logs show no write there, but any \
                     would be missing from the cluster."
                )
            }
            (Reason::OtherComponent, _) => {
                format!("{with_seqnos} ran in another primary component, and {has} {writes}.")
            }
            _ => format!("{with_seqnos} {is} ahead of the cluster, with {writes}."),
        }
    }

    /// Returns the statements about the losses, newest first. Losses that are only possible are grouped by cause.
    fn losses(&self) -> Vec<DataStatement> {
        let mut groups: Vec<Vec<&Loss>> = Vec::new();
        for loss in &self.history.losses {
            match groups.iter_mut().find(|group| belongs_to_group(loss, group)) {
                Some(group) => group.push(loss),
                None => groups.push(vec![loss]),
            }
        }

        let mut statements = Vec::new();
        for group in groups.iter().rev() {
            let mut names: Vec<&str> = group.iter().map(|loss| loss.node.as_str()).collect();
            names.sort_unstable();

            let (first, last) = (group[0], group[group.len() - 1]);
            let text = format!("{} {}", describe_loss(&names, first), self.describe_copies(&names, last));
            let lines = first.divergence.point.iter().map(|point| point.line).chain(group.iter().map(|loss| loss.line));

            let mut statement = self.statement(first.answer(), &names, &text, lines, self.is_recent(last.line));
            statement.noticed_at = last.line.at.map(Into::into);
            if first.divergence.reason == (Reason::LostVote { is_disputed: false }) {
                statement.scope = DataScope::LocalChanges;
            }
            statements.push(statement);
        }
        statements
    }

    /// Returns the statement about a stopped cluster whose last member has got an older copy of its data.
    fn restore_of_last_member(&self) -> Option<DataStatement> {
        let (name, shutdown) = self.history.replaced_last_member.as_ref()?;
        let text = format!(
            "{name} was the last member, and had reached seqno {} before its files were replaced. Look for those files, \
             because a bootstrap from a lower seqno loses any transactions in between.",
            shutdown.gtid.seqno
        );
        Some(self.statement(DataAnswer::MayBeLost, &[name], &text, [shutdown.line].into_iter(), true))
    }

    /// Says where the lost transactions of the nodes called `names` may survive. `loss` is the latest of their losses.
    fn describe_copies(&self, names: &[&str], loss: &Loss) -> String {
        if loss.divergence.reason == (Reason::LostVote { is_disputed: false }) {
            return "That concerns only changes that were never replicated; the cluster has all others.".to_owned();
        }
        if !loss.copies.is_empty() {
            let names = format_name_list(&loss.copies);
            return format!("A copy may still exist on {names}.");
        }
        let log = self.model.node(self.cluster, &loss.node).and_then(|node| self.model.log_of(node));
        if log.is_some_and(|log| !detect_platform(log).is_host()) {
            return "Look for a copy in a backup, or in NODE-saved-TIME.tar from a recovery plan.".to_owned();
        }
        let datadir = log.and_then(|log| log.facts.get(LogFact::Datadir)).unwrap_or("DATADIR").trim_end_matches('/');
        format!("Look for a copy in a backup, or in {datadir}.saved-* on {}.", format_name_list(names))
    }

    fn none_lost(&self) -> DataStatement {
        let history = self.history;
        let point = history.bootstraps.last().filter(|_| history.is_running);
        let last_seqno = history.position.as_ref().map_or(-1, |position| position.seqno);
        let has_own_files = |data: &&NodeData| {
            self.model.node(self.cluster, &data.name).is_none_or(|node| self.model.older_data(node).is_none())
        };
        let most_advanced = history.nodes.iter().rev().filter(has_own_files).max_by_key(|node| node.exact_seqno());

        let text = match point {
            _ if !history.is_running => {
                let holder = most_advanced.map(name_with_seqno).unwrap_or_default();
                format!("{holder} has all transactions.")
            }
            // That bootstrap has created the cluster.
            Some(point) if point.seqno == Some(0) => format!("all nodes share one history up to seqno {last_seqno}."),
            Some(point) => format!("{}, and no node had a later transaction.", describe_point(point)),
            None => format!(
                "the primary component ran without interruption from the start of the logs to seqno {last_seqno}."
            ),
        };
        let text = text + history.crashes.last().map_or("", crashes::describe_survival);

        let is_current = !history.is_running || self.is_after_outage();
        self.statement(DataAnswer::NoneLost, &[], &text, point.map(|point| point.line).into_iter(), is_current)
    }

    /// Returns the statement that names the evidence that is missing, most important first. `crash` is a crash of all
    /// members whose settings are unknown.
    fn unknown(&self, doubts: &[&Doubt], crash: Option<&TotalCrash>) -> DataStatement {
        let mut groups: Vec<(&Doubt, Vec<&str>)> = Vec::new();
        for &doubt in doubts {
            match groups.last_mut() {
                Some((first, names)) if std::mem::discriminant(*first) == std::mem::discriminant(doubt) => {
                    names.extend(doubt.node());
                }
                _ => groups.push((doubt, Vec::from_iter(doubt.node()))),
            }
        }
        let request = describe_needs(groups.iter().map(|(doubt, names)| self.need_for(doubt, names)));

        let mut names: Vec<&str> = doubts.iter().filter_map(|doubt| doubt.node()).collect();
        names.sort_unstable();
        names.dedup();
        let may_be_ahead =
            doubts.iter().any(|doubt| matches!(doubt, Doubt::UnknownPosition(_) | Doubt::UncomparedData(_)));

        let text = format!(
            "the logs show no loss, but cannot rule one out. {request}{}",
            crash.map_or("", |_| crashes::LAST_SECOND)
        );
        let is_current = may_be_ahead || self.is_after_outage();
        let scope = if crash.is_some() { DataScope::LastCommits } else { DataScope::Transactions };
        DataStatement { scope, ..self.statement(DataAnswer::Unknown, &names, &text, std::iter::empty(), is_current) }
    }

    /// Returns what would remove a doubt about the nodes called `names`. Earlier logs cannot explain a position that a
    /// node got after its log had shown another.
    fn need_for(&self, doubt: &Doubt, names: &[&str]) -> Need {
        let has_history = |name: &&str| {
            let first_entry = self.history.node(name).and_then(|node| node.components.first());
            let mut lines = self.history.doubt_lines.iter().filter(|(doubt, _)| doubt.node() == Some(name));
            first_entry.is_some_and(|(entry, _)| lines.any(|(_, line)| entry.is_above(*line)))
        };
        if matches!(doubt, Doubt::UnexplainedPosition(_)) && names.iter().all(has_history) {
            let names = format_name_list(names);
            return Need::Action(format!("ask whether the data directory or grastate.dat of {names} was replaced"));
        }
        need_for(doubt, names)
    }

    /// Returns whether a doubt leaves the answer for an incident unknown. A node's data is discarded only while the node is
    /// out of service, but without its log that can have been at any time.
    fn applies_to(&self, doubt: &Doubt, incident: &Incident) -> bool {
        let outages = |node: &str| {
            let id = NodeId::new(node);
            incident.outages.iter().filter(move |outage| outage.node == id)
        };
        match doubt {
            Doubt::DiscardedHistory => {
                let from = incident.from.map(ReportTimestamp::instant);
                self.history.doubt_lines.iter().any(|(known, end)| known == doubt && from <= end.at)
            }
            Doubt::UnknownPosition(node) => incident.is_open && outages(node).next().is_some(),
            // The data that is in doubt now says nothing about an incident before the last outage of its node.
            Doubt::UncomparedData(node) => {
                let last = self.model.node(self.cluster, node).and_then(|node| node.outages.last()?.start.at);
                incident.is_open || last <= incident.to.map(ReportTimestamp::instant)
            }
            Doubt::UnexplainedPosition(node) => {
                let lines = Vec::from_iter(self.history.doubt_lines.iter().filter(|(known, _)| known == doubt));
                outages(node).any(|outage| {
                    let (from, to) =
                        (outage.from.map(ReportTimestamp::instant), outage.to.map(ReportTimestamp::instant));
                    let is_during =
                        |line: &Moment| from <= line.at && to.is_none_or(|to| line.at <= Some(to + CLOCK_SKEW));
                    to.is_none() || lines.is_empty() || lines.iter().any(|(_, line)| is_during(line))
                })
            }
            _ => true,
        }
    }

    /// Returns whether the latest outage of any node is one of the whole cluster.
    fn is_after_outage(&self) -> bool {
        self.model
            .last_cluster_outage(self.cluster)
            .is_some_and(|outage| outage.end.is_none_or(|end| self.is_recent(end)))
    }

    /// Returns whether a line belongs to the latest incident: no node has failed since the outages at that line ended.
    fn is_recent(&self, line: Moment) -> bool {
        let outages = || self.model.nodes_of(self.cluster).flat_map(|node| &node.outages);
        let ends = outages().filter(|outage| outage.start.at <= line.at).filter_map(|outage| outage.end?.at);
        let end = ends.max().max(line.at);
        // The deaths of members can be recorded after their last lines, so no incident is over until a node has returned.
        let has_no_return = outages().filter_map(|outage| outage.end).all(|end| end.at < line.at);
        has_no_return || outages().all(|outage| !outage.has_failure || outage.start.at <= end)
    }

    fn statement(
        &self,
        answer: DataAnswer,
        nodes: &[&str],
        text: &str,
        lines: impl Iterator<Item = Moment>,
        is_current: bool,
    ) -> DataStatement {
        DataStatement {
            answer,
            nodes: nodes.iter().copied().map(NodeId::new).collect(),
            text: sanitize(&format!("{}: {text}", label_of(answer))),
            evidence: lines.map(|line| self.locate(line)).collect(),
            is_current,
            noticed_at: None,
            scope: DataScope::Transactions,
        }
    }

    fn position(&self, node: &NodeData) -> Option<DataPosition> {
        let position = node.position.as_ref()?;
        // A peer's line says nothing about a later run that a power failure has removed from the logs.
        let history = self.model.nodes_of(self.cluster).find(|known| known.name == node.name);
        let has_died = history.is_some_and(|known| {
            matches!(known.present_state(), Some(OperationalState::Killed | OperationalState::Down))
                && node.line.map(|line| line.log) != known.log
        });
        let older = history.and_then(|known| self.model.older_data(known));
        Some(DataPosition {
            node: NodeId::new(&node.name),
            uuid: sanitize(&position.uuid),
            seqno: older.map_or((position.seqno >= 0).then_some(position.seqno), |older| older.seqno),
            is_exact: node.is_exact && !has_died,
            proof: node.line.map(|line| self.locate(line)),
        })
    }

    fn locate(&self, line: Moment) -> LogPosition {
        log_position(&self.model.logs()[line.log], line.position)
    }
}

fn have_same_cause(left: &Divergence, right: &Divergence) -> bool {
    let is_same_point = left.point == right.point || left.reason == Reason::NoPosition;
    left.reason == right.reason && is_same_point && (left.writes == Writes::None) == (right.writes == Writes::None)
}

/// Returns whether `loss` and the losses in `group` are only possible, share a cause, and concern different nodes.
fn belongs_to_group(loss: &Loss, group: &[&Loss]) -> bool {
    let Some(&first) = group.first() else { return false };
    let is_unplaced = |loss: &Loss| loss.position.is_none() && loss.answer() == DataAnswer::MayBeLost;

    is_unplaced(loss)
        && is_unplaced(first)
        && loss.divergence.point.is_some()
        && have_same_cause(&first.divergence, &loss.divergence)
        && group.iter().all(|other| other.node != loss.node)
}

/// Returns the diverged writes of that one of `nodes` which has the most proven ones.
fn largest_writes(nodes: &[&NodeData]) -> Option<Writes> {
    let writes = nodes.iter().filter_map(|node| node.divergence()).map(|divergence| divergence.writes);
    writes.max_by_key(|writes| match *writes {
        Writes::Proven { count, .. } => Some(count),
        Writes::None | Writes::Possible => None,
    })
}

fn is_known_ahead(node: &NodeData) -> bool {
    node.is_exact || node.divergence().is_some_and(|divergence| matches!(divergence.writes, Writes::Proven { .. }))
}

/// Formats a node as `db2 (seqno 53)`, or by its name alone if its position is unknown.
fn name_with_seqno(node: &NodeData) -> String {
    match (node.exact_seqno(), node.divergence().map(|divergence| divergence.writes)) {
        (Some(seqno), _) => format!("{} (seqno {seqno})", node.name),
        (None, Some(Writes::Proven { last, .. })) => format!("{} (seqno {last} or later)", node.name),
        _ => node.name.clone(),
    }
}

/// Describes write-sets as a noun phrase, such as `28 transactions (seqnos 24 to 53) that the cluster lacks`.
fn describe_writes(writes: Writes) -> String {
    match writes {
        Writes::Proven { count: 1, first, .. } => {
            format!("1 transaction (seqno {first}) that the cluster lacks")
        }
        Writes::Proven { count, first, last } => {
            format!("{count} transactions (seqnos {first} to {last}) that the cluster lacks")
        }
        Writes::None | Writes::Possible => "data that the cluster may lack".to_owned(),
    }
}

/// Describes the start of a primary component as a clause, such as `db1 was bootstrapped at seqno 22`.
fn describe_point(point: &BootstrapPoint) -> String {
    let node = &point.node;
    let position = point.seqno.map_or_else(|| "without a position".to_owned(), |seqno| format!("at seqno {seqno}"));
    let paused = if point.was_paused { ", where it had been paused" } else { "" };
    match point.formation {
        Formation::Bootstrap => format!("{node} was bootstrapped {position}{paused}"),
        Formation::Forced => format!("{node} was made primary with pc.bootstrap {position}{paused}"),
        Formation::Recovery => format!("pc.recovery restored the cluster from {node} {position}{paused}"),
        Formation::Merge => format!("the primary component was re-established on {node} {position}{paused}"),
        Formation::Split => format!("the cluster split {position}"),
    }
}

/// Describes how the nodes called `names` lost their data. `loss` is that of one of them.
fn describe_loss(names: &[&str], loss: &Loss) -> String {
    let Divergence { reason, writes, point, .. } = &loss.divergence;
    let state = describe_state_before_loss(loss);
    let event = describe_cause_of_loss(names, loss);

    let origin = match point {
        Some(point) if *reason == Reason::AheadOfBootstrap => format!(" Before that, {}.", describe_point(point)),
        _ => String::new(),
    };
    let extent = match writes {
        Writes::Proven { .. } => format!(" That included {}.", describe_writes(*writes)),
        Writes::None | Writes::Possible => String::new(),
    };

    format!("{} {state} when {event}.{extent}{origin}", format_name_list(names))
}

/// Describes the state of the lost data as a predicate, such as `had reached seqno 53`.
fn describe_state_before_loss(loss: &Loss) -> String {
    let Divergence { reason, writes, .. } = &loss.divergence;
    let seqno = match writes {
        Writes::Proven { last, .. } => loss.position.or(Some(*last)),
        Writes::None | Writes::Possible => loss.position,
    };

    match (reason, seqno) {
        (Reason::Standalone, _) => "had run without Galera".to_owned(),
        (Reason::LostVote { .. }, _) => "had lost an inconsistency vote".to_owned(),
        (Reason::OtherUuid, _) => "had another state UUID than the cluster".to_owned(),
        (Reason::NoPosition, _) => "had joined without a position".to_owned(),
        (Reason::OtherComponent, Some(seqno)) => format!("had reached seqno {seqno} in another primary component"),
        (_, Some(seqno)) => format!("had reached seqno {seqno}"),
        (_, None) => "had an unknown position".to_owned(),
    }
}

/// Describes what discarded the data of the nodes called `names` as a clause, such as `an SST overwrote it`.
fn describe_cause_of_loss(names: &[&str], loss: &Loss) -> String {
    let it = if names.len() == 1 { "it" } else { "them" };
    match &loss.cause {
        LossCause::Sst { donor: Some(donor) }
            if *donor != loss.node
                && (names.len() == 1 || loss.divergence.point.as_ref().is_some_and(|point| point.node == *donor)) =>
        {
            format!("an SST from {donor} overwrote {it}")
        }
        LossCause::Sst { .. } => format!("an SST overwrote {it}"),
        LossCause::Removal => "its data directory was initialized again".to_owned(),
        LossCause::Rollback => {
            "it restarted at a lower seqno, as after a restore or a crash without durable commits".to_owned()
        }
    }
}

/// What would remove a doubt.
enum Need {
    /// An instruction, such as `run galera_recovery on db1`.
    Action(String),
    /// A noun phrase, such as `the earlier logs of db1`.
    Logs(String),
}

/// Asks for each action in a sentence of its own, and then for all logs in one sentence.
fn describe_needs(needs: impl Iterator<Item = Need>) -> String {
    let (mut instructions, mut logs) = (Vec::new(), Vec::new());
    for need in needs {
        match need {
            Need::Action(instruction) => instructions.push(instruction),
            Need::Logs(phrase) => logs.push(phrase),
        }
    }
    match logs.split_last() {
        Some((only, [])) => instructions.push(format!("provide {only}")),
        Some((last, leading)) => instructions.push(format!("provide {}, as well as {last}", leading.join(", "))),
        None => {}
    }
    format!("To find out, {}.", instructions.join(". Also "))
}

/// Returns what would remove a doubt about the nodes called `names`.
fn need_for(doubt: &Doubt, names: &[&str]) -> Need {
    let (logs, names) = (if names.len() == 1 { "log" } else { "logs" }, format_name_list(names));
    match doubt {
        Doubt::UnknownPosition(_) => Need::Action(format!("run galera_recovery on {names} before starting any node")),
        Doubt::UncomparedData(_) => {
            Need::Action(format!("compare the rows on {names} with those of the cluster before an SST replaces them"))
        }
        Doubt::RanStandalone(_) => {
            Need::Action(format!("run `galera-rca compare --rows DB`, because {names} ran without Galera"))
        }
        Doubt::UnexplainedPosition(_) => Need::Logs(format!("the earlier logs of {names}")),
        Doubt::MissingLog(_) => Need::Logs(format!("the complete {logs} of {names}")),
        Doubt::DiscardedHistory => Need::Action("analyze the older part of the logs with --until".to_owned()),
        Doubt::UnreadInput => Need::Logs("the input that could not be read".to_owned()),
        Doubt::UnknownMembers => Need::Logs("the logs of the other members".to_owned()),
        Doubt::UnloggedPeriod => Need::Logs("logs that cover the whole period".to_owned()),
    }
}

/// Returns a noun phrase for what would remove the first of `doubts`, and those like it about other nodes.
fn name_missing_fact(doubts: &[Doubt]) -> Option<String> {
    let first = doubts.first()?;
    let alike = doubts.iter().take_while(|other| std::mem::discriminant(*other) == std::mem::discriminant(first));
    let names = Vec::from_iter(alike.filter_map(Doubt::node));
    let (plural, names) = (if names.len() > 1 { "s" } else { "" }, sanitize(&format_name_list(&names)));

    Some(match first {
        Doubt::UnknownPosition(_) => format!("the last seqno{plural} of {names}"),
        Doubt::UncomparedData(_) | Doubt::RanStandalone(_) => format!("a comparison of the rows of {names}"),
        Doubt::UnexplainedPosition(_) => format!("the origin of the data on {names}"),
        Doubt::MissingLog(_) => format!("the complete log{plural} of {names}"),
        Doubt::UnreadInput => "the input that could not be read".to_owned(),
        Doubt::UnknownMembers => "the logs of the other members".to_owned(),
        Doubt::UnloggedPeriod => "logs of the whole period".to_owned(),
        Doubt::DiscardedHistory => "the older events (see --until)".to_owned(),
    })
}
