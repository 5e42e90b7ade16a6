//! Decides the state of the data in the incident of the headline, and what DATA says about it.
//!
//! The history of the data knows only positions. The plan also knows damaged files and rows that were never replicated, so
//! this step follows the planner. A loss in another incident gets one line with its time.

use galera_rca_document::assessment::Assessment;
use galera_rca_document::data::{
    DataAnswer, DataPosition, DataRemark, DataReport, DataScope, DataStatement, DataSummary, label_of,
};
use galera_rca_document::incident::{EventKind, Incident, KeyEvent};
use galera_rca_document::node_status::{Answer as Serves, NodeStatus};
use galera_rca_document::{Diagnosis, Effect};
use galera_rca_model::cluster::replaced_data::has_transactions_of_last_member;
use galera_rca_model::state::OperationalState;
use galera_rca_plan::state::Node;
use galera_rca_plan::{Action, ClusterState, FixOutline, OutlineItem};
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;

use crate::answer::Answer;
use crate::answer::planning::Recovery;

/// The most statements that DATA has.
const MAX_STATEMENTS: usize = 2;

/// The most seqnos that DATA lists.
const MAX_POSITIONS: usize = 12;

/// The most incidents with a loss that DATA names beside a list of incidents.
const MAX_LOSSES: usize = 8;

const LOSS_IN_CRASH: &str = "a crash can lose the last commits.";

/// The state of the data in the incident of the headline.
pub(crate) struct PresentData {
    pub summary: DataSummary,
    /// What contradicts positions that show no loss.
    objection: Option<DataStatement>,
    /// The number of the open incident, and the most urgent statement about it.
    of_open_incident: Option<(usize, DataStatement)>,
}

/// What the decision reads.
struct Context<'a> {
    state: Assessment<'a>,
    answer: &'a Answer<'a>,
    recovery: &'a Recovery,
    incident: Option<&'a Incident>,
    has_several_causes: bool,
}

impl PresentData {
    pub(crate) fn new<'a>(answer: &'a Answer<'a>, recovery: &'a Recovery, has_several_causes: bool) -> Self {
        let (state, incident) = (answer.facts.assessment(), answer.incident());
        let context = Context { state, answer, recovery, incident, has_several_causes };
        if state.leads_with_incidents() {
            return Self { summary: context.summarize_incidents(), objection: None, of_open_incident: None };
        }

        let mut shown = state.data.map(|report| report.about(incident)).unwrap_or_default();
        shown.truncate(MAX_STATEMENTS);
        let of_incident = incident.and_then(|incident| incident.data.as_ref());
        let worst = shown.iter().copied().chain(of_incident).min_by_key(|statement| statement.answer);
        let by_positions = worst.map(|statement| statement.answer).or(state.data.map(answer_without_losses));

        let denies_loss = by_positions == Some(DataAnswer::NoneLost);
        let objection = context.find_objection(shown.is_empty()).filter(|_| denies_loss);
        if let Some(objection) = &objection {
            shown = vec![objection];
        }
        let worst = objection.as_ref().or(worst);
        let answer = worst.map(|statement| statement.answer).or(by_positions);
        // "None lost" must not stand beside a doubt about the same incident.
        shown.retain(|statement| statement.answer != DataAnswer::NoneLost || answer == Some(DataAnswer::NoneLost));

        let remarks = context.remarks(&shown, answer, objection.is_some());
        let open = incident.filter(|incident| incident.is_open).map(|incident| incident.number);
        Self {
            summary: DataSummary { answer: answer.unwrap_or(DataAnswer::Unknown), remarks },
            of_open_incident: open.zip(worst.cloned()),
            objection,
        }
    }

    /// Returns `report` with any objection in place of its denial of a loss.
    pub(crate) fn complete_report(&self, report: DataReport) -> DataReport {
        let Some(objection) = &self.objection else { return report };
        let others = report.statements.into_iter().filter(|statement| statement.answer != DataAnswer::NoneLost);
        let statements = [objection.clone()].into_iter().chain(others).collect();
        DataReport { answer: report.answer.min(objection.answer), statements, ..report }
    }

    /// Returns `incident` with the answer of the summary, if it is the open one.
    pub(crate) fn complete_incident(&self, incident: Incident) -> Incident {
        match &self.of_open_incident {
            Some((number, worst)) if *number == incident.number => Incident { data: Some(worst.clone()), ..incident },
            _ => incident,
        }
    }
}

/// Returns the answer that `report` would have without the losses of the past.
fn answer_without_losses(report: &DataReport) -> DataAnswer {
    match report.answer {
        DataAnswer::Lost | DataAnswer::MayBeLost if report.missing_fact.is_some() => DataAnswer::Unknown,
        DataAnswer::Lost | DataAnswer::MayBeLost => DataAnswer::NoneLost,
        answer => answer,
    }
}

fn essential(text: impl Into<String>) -> DataRemark {
    DataRemark { text: text.into(), is_essential: true }
}

/// Returns whether a statement says no more than that the answer is unknown.
fn is_only_doubt(statement: &DataStatement) -> bool {
    statement.answer == DataAnswer::Unknown && statement.scope != DataScope::CachedWriteSets
}

impl Context<'_> {
    fn find_in_fix(&self, actions: &[Action]) -> Option<&OutlineItem> {
        self.recovery.fix.iter().flat_map(|fix| &fix.items).find(|item| actions.contains(&item.action))
    }

    /// Returns the most urgent statement that the positions of the nodes do not show. A mere doubt counts only if those
    /// have `no_proof` to offer.
    fn find_objection(&self, no_proof: bool) -> Option<DataStatement> {
        let statements =
            [about_damaged_files(&self.recovery.repairs.state), about_saved_rows(self.recovery.fix.as_ref())];
        let worst = statements.into_iter().flatten().min_by_key(|statement| statement.answer);

        let is_at_risk = self.state.diagnoses.iter().any(|diagnosis| diagnosis.effect == Some(Effect::DataAtRisk));
        let doubt = if self.may_sides_differ() {
            Some("the data of the nodes may differ, and an SST would discard one side.")
        } else if is_at_risk {
            Some("the seqnos show no loss, but the rows of the nodes can differ.")
        } else {
            self.state.has_unlogged_deaths().then_some(LOSS_IN_CRASH)
        };
        worst.or(doubt.filter(|_| no_proof).map(|text| current_statement(DataAnswer::Unknown, &[], text)))
    }

    fn may_sides_differ(&self) -> bool {
        self.is_urgent() && self.find_in_fix(&[Action::Decide, Action::StopWrites]).is_some()
    }

    /// Returns whether the reader must know about the data even if nothing shows a loss.
    fn is_urgent(&self) -> bool {
        let first = self.answer.first();
        let has_obstacle = first.is_some_and(Diagnosis::is_obstacle) && !self.state.now.is_empty();
        self.state.needs_repair(first) || has_obstacle || self.has_several_causes
    }

    /// Returns the paragraphs for the `shown` statements, whose most urgent answer is `answer`.
    fn remarks(&self, shown: &[&DataStatement], answer: Option<DataAnswer>, is_objection: bool) -> Vec<DataRemark> {
        let (mut remarks, summary) = (Vec::new(), &self.recovery.summary);
        if let Some(node) = &summary.in_bootstrap_loop {
            remarks.push(essential(format!("Any writes during the loop exist only on {node}.")));
        }
        for node in &summary.emptied_by_sst {
            remarks.push(essential(format!("An unfinished SST has left {node} without data.")));
        }
        for statement in shown {
            let texts = if is_objection { vec![statement.text.clone()] } else { self.describe(statement, shown) };
            remarks.extend(texts.into_iter().map(essential));
        }

        let earlier_loss = self.describe_earlier_loss();
        let is_answered = is_objection || shown.iter().any(|statement| statement.answer != DataAnswer::Unknown);
        let starts_node = self.find_in_fix(&[Action::Start]).is_some();
        let needs_answer = self.is_urgent() || self.answer.service.description.is_some() || starts_node;
        if needs_answer && !is_answered {
            if let Some(merge) = self.find_in_fix(&[Action::Merge]) {
                let names = format_name_list(&merge.nodes);
                remarks.push(essential(format!("An SST would delete any rows that are only on {names}.")));
            } else if shown.is_empty() && self.may_sides_differ() {
                remarks.push(essential("The data of the nodes may differ, and an SST would discard one side."));
            } else if shown.is_empty() && (answer.is_some() || starts_node) {
                remarks.push(self.describe_no_loss(answer, earlier_loss.is_some()));
            }
        }
        remarks.extend(earlier_loss.map(essential));
        remarks
    }

    /// Describes one of the `shown` statements. While the cluster has failed or is stopped, a mere doubt is shortened,
    /// because FIX says how to remove it, or omitted if another statement says more.
    fn describe(&self, statement: &DataStatement, shown: &[&DataStatement]) -> Vec<String> {
        let is_brief = self.state.is_open_failure() || self.state.is_cluster_stopped() || self.has_one_log();
        let (text, needs_positions) = if is_only_doubt(statement) && is_brief {
            let says_more = |other: &&DataStatement| other.answer <= DataAnswer::Unknown && !is_only_doubt(other);
            if shown.iter().any(says_more) {
                return Vec::new();
            }
            (self.describe_doubt(statement), true)
        } else {
            let is_only_possible_loss = statement.answer == DataAnswer::MayBeLost && shown.len() == 1;
            (statement.text.clone(), is_only_possible_loss && self.has_several_causes)
        };
        [text].into_iter().chain(self.describe_last_positions().filter(|_| needs_positions)).collect()
    }

    /// Says briefly why it is unknown whether data was lost.
    fn describe_doubt(&self, statement: &DataStatement) -> String {
        if self.have_all_nodes_died() || statement.scope == DataScope::LastCommits {
            return format!("{}: {LOSS_IN_CRASH}", label_of(DataAnswer::Unknown));
        }
        match self.state.data.and_then(|data| data.missing_fact.as_ref()) {
            _ if self.has_one_log() => self.describe_ignorance().to_owned(),
            Some(fact) => format!("Unknown: the evidence lacks {fact}."),
            None => statement.text.clone(),
        }
    }

    /// Says that nothing shows a loss. That is a denial only if the evidence covers the history of the data.
    fn describe_no_loss(&self, answer: Option<DataAnswer>, has_earlier_loss: bool) -> DataRemark {
        match answer {
            _ if self.state.has_unlogged_deaths() => {
                essential(format!("{}: {LOSS_IN_CRASH}", label_of(DataAnswer::Unknown)))
            }
            Some(DataAnswer::NoneLost) => {
                let text = if has_earlier_loss { "No sign of a new loss." } else { "No sign of a loss." };
                DataRemark { text: text.to_owned(), is_essential: self.is_urgent() }
            }
            _ => essential(self.describe_ignorance()),
        }
    }

    fn describe_ignorance(&self) -> &'static str {
        if self.has_one_log() { "Not known from this log." } else { "Not known from these logs." }
    }

    /// Returns one line for the latest loss in another incident, or for the latest proven one.
    fn describe_earlier_loss(&self) -> Option<String> {
        let mut dated = Vec::new();
        for loss in &self.state.data?.statements {
            let is_loss = loss.is_loss_of_transactions() || loss.scope == DataScope::CachedWriteSets;
            let at = loss.noticed_at.filter(|at| is_loss && !self.incident.is_some_and(|own| own.includes(*at)));
            dated.extend(at.map(|at| (loss.answer == DataAnswer::Lost, at)));
        }
        let (is_proven, at) = dated.into_iter().max()?;

        let which = if self.incident.is_some_and(|own| !own.lasts_until(at)) { "A later" } else { "An earlier" };
        let verb = if is_proven { "lost" } else { "may have lost" };
        Some(format!("{which} incident {verb} data on {}.", at.format_date_time()))
    }

    /// Returns the summary for a list of incidents, which names those with a loss.
    fn summarize_incidents(&self) -> DataSummary {
        let mut remarks = Vec::new();
        for (answer, clause) in [(DataAnswer::Lost, "were lost"), (DataAnswer::MayBeLost, "may be lost")] {
            let affected = self.state.incidents.iter().filter(|incident| incident.data_answer() == answer);
            let mut numbers = Vec::from_iter(affected.map(|incident| incident.number.to_string()));
            let earlier = numbers.len().saturating_sub(MAX_LOSSES);
            if earlier > 0 {
                numbers.drain(..earlier);
                numbers.push(format!("{earlier} earlier ones"));
            }
            let list = match numbers.split_last() {
                None => continue,
                Some((only, [])) => format!("incident {only}"),
                Some((last, others)) => format!("incidents {} and {last}", others.join(", ")),
            };
            remarks.push(essential(format!("Transactions {clause} in {list}.")));
        }

        let answer = self.state.data.map_or(DataAnswer::Unknown, |report| report.answer);
        if remarks.is_empty() {
            let is_denied = answer == DataAnswer::NoneLost;
            remarks.push(essential(if is_denied { "No sign of a loss." } else { self.describe_ignorance() }));
        }
        DataSummary { answer, remarks }
    }

    /// Returns whether all logs are from one node.
    fn has_one_log(&self) -> bool {
        self.state.inputs.windows(2).all(|pair| pair[0].node == pair[1].node)
    }

    /// Returns whether no node has survived the incident, and the last one did not shut down cleanly.
    fn have_all_nodes_died(&self) -> bool {
        let is_end = |event: &&KeyEvent| {
            event.kind == EventKind::Kill || (event.kind == EventKind::Stop && event.seqno.is_some())
        };
        let last_end = self.incident.and_then(|incident| incident.events.iter().rfind(is_end));

        let is_survivor = |node: &NodeStatus| {
            (node.alive.is_some() && !node.awaits_primary()) || node.state == OperationalState::NonPrimary
        };
        last_end.is_some_and(|event| event.kind == EventKind::Kill) && !self.state.now.iter().any(is_survivor)
    }

    /// Lists the seqno of each node, if the whole cluster is down.
    fn describe_last_positions(&self) -> Option<String> {
        let positions = &self.state.data?.positions;
        let is_down = self.answer.service.serves < Serves::Unknown || self.recovery.summary.last_member.is_some();
        let highest = positions.iter().max_by_key(|position| position.seqno)?;
        let mut seqnos = Vec::new();
        for DataPosition { node, seqno, is_exact, uuid, .. } in positions.iter().take(MAX_POSITIONS) {
            let bound = if *is_exact { "" } else { " or later" };
            let history = if *uuid == highest.uuid { "" } else { " (another state UUID)" };
            seqnos.extend(seqno.map(|seqno| format!("{node} {seqno}{bound}{history}")));
        }
        (is_down && !seqnos.is_empty()).then(|| format!("Last known seqnos: {}.", seqnos.join(", ")))
    }
}

/// Returns the statement about a stopped cluster whose most advanced node has damaged files.
fn about_damaged_files(state: &ClusterState) -> Option<DataStatement> {
    if state.nodes.iter().any(|node| node.condition.accepts_connections()) {
        return None;
    }

    let (damaged, last_seqno) = most_advanced_node(state, Node::is_damaged)?;
    let is_last_member = state.last_member.as_ref() == Some(damaged);
    let has_copy =
        |seqno| seqno >= last_seqno || (is_last_member && has_transactions_of_last_member(Some(seqno), last_seqno));

    match most_advanced_node(state, |node| !node.is_damaged()) {
        Some((_, seqno)) if seqno > last_seqno => None,
        Some((node, seqno)) if has_copy(seqno) => {
            Some(current_statement(DataAnswer::NoneLost, &[], &format!("{node} (seqno {seqno}) has all transactions.")))
        }
        _ => {
            let text = format!(
                "the files of {damaged} (seqno {last_seqno}) are damaged, and no other node is known to have all of its transactions."
            );
            Some(current_statement(DataAnswer::MayBeLost, std::slice::from_ref(damaged), &text))
        }
    }
}

/// Returns the statement about the rows that only one node may have, if `fix` has a person recover them.
fn about_saved_rows(fix: Option<&FixOutline>) -> Option<DataStatement> {
    let merge = fix?.items.iter().find(|item| item.action == Action::Merge)?;
    let text = format!("{} may have rows that the other nodes lack.", format_name_list(&merge.nodes));
    Some(current_statement(DataAnswer::Unknown, &merge.nodes, &text))
}

fn current_statement(answer: DataAnswer, nodes: &[NodeId], text: &str) -> DataStatement {
    DataStatement::current(answer, nodes.to_vec(), format!("{}: {text}", label_of(answer)))
}

/// Returns the id and the seqno of the first node that has the highest seqno among the candidates.
fn most_advanced_node(state: &ClusterState, is_candidate: impl Fn(&Node) -> bool) -> Option<(&NodeId, i64)> {
    let nodes = state.nodes.iter().rev().filter(|node| is_candidate(node));
    nodes.filter_map(|node| Some((&node.id, node.seqno()?))).max_by_key(|(_, seqno)| *seqno)
}
