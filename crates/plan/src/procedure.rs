//! Completes the procedures. Their steps that start a joiner, and that save, clear and read the data of a node, are those of
//! a recovery plan. They come from the node's [`crate::layout::DataLayout`], and have the same guards.

use std::collections::BTreeSet;

use galera_rca_rules::schema::CaptureType;
use galera_rca_rules::tables::{DataTask, Procedure, RunbookStage, RunbookStep};
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;
use galera_rca_text::quote::shell_word;

use crate::sizes::UNKNOWN_DATADIR;
use crate::state::{ClusterState, Node};
use crate::steps::{Steps, require_closed_ports};
use crate::{Command, ExpectedState, Line, StartGuard, Step, placeholders};

/// Why a procedure cannot use the evidence that it was given.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProcedureError {
    #[error("this procedure does not depend on the nodes; pass only its name")]
    TakesNoEvidence,
    #[error("this procedure is only for servers that run directly on hosts")]
    NotOnHosts,
    #[error("the evidence has no log of a database server; pass an archive from galera-rca collect")]
    NoNode,
    /// Has the names of the nodes that the evidence covers.
    #[error("the evidence is of {0}; pass only that of the node to restore, from galera-rca collect HOST")]
    SeveralNodes(String),
}

/// Returns `procedure` with all commands, for nodes about which nothing is known. It then begins by checking that a node
/// has no data elsewhere. `save_to` is the directory for the saves, if that is not the parent of the data directory.
pub fn without_evidence(procedure: &Procedure, save_to: Option<String>) -> Procedure {
    let mut state = ClusterState::default();
    state.choices.save_to = save_to;
    complete(procedure, Steps::new(&state), &[Node::default()])
}

/// Returns `procedure` with the commands for the layouts of the nodes in `state`.
///
/// # Errors
/// No step depends on a layout, or the evidence is not that of the hosts whose data the procedure replaces.
pub fn with_evidence(procedure: &Procedure, state: &ClusterState) -> Result<Procedure, ProcedureError> {
    let steps = Steps::new(state);
    let mut nodes = Vec::from_iter(state.nodes.iter().filter(|node| node.host.is_some()).cloned());
    if procedure.steps.iter().all(|step| step.task != Some(DataTask::Save)) {
        return Err(ProcedureError::TakesNoEvidence);
    } else if nodes.is_empty() {
        return Err(ProcedureError::NoNode);
    } else if nodes.iter().any(|node| !steps.shell(&node.id).is_host()) {
        return Err(ProcedureError::NotOnHosts);
    } else if procedure.is_for_one_node && nodes.len() > 1 {
        return Err(ProcedureError::SeveralNodes(format_name_list(&Vec::from_iter(nodes.iter().map(|node| &node.id)))));
    }

    if !procedure.is_for_one_node {
        nodes.clone_from(&state.nodes);
        // An SST would replace the data of a node that no step has saved.
        nodes.extend((state.may_lack_nodes || state.has_unseen_members || nodes.len() == 1).then(Node::default));
    }
    Ok(complete(procedure, steps, &nodes))
}

/// A step of a procedure whose commands still know which values they lack.
#[derive(Clone, PartialEq)]
struct DraftStep {
    /// The step without its commands.
    wording: RunbookStep,
    run: Vec<Command>,
}

impl DraftStep {
    /// Reads a step of the table, and inserts the `known` values into its commands.
    fn new(template: &RunbookStep, known: &[(&str, String)]) -> Self {
        let run = template.run.iter().map(|command| Command::from_procedure(command, known)).collect();
        Self { wording: RunbookStep { run: Vec::new(), task: None, ..template.clone() }, run }
    }

    fn running(&self, run: Vec<Command>) -> Self {
        Self { wording: self.wording.clone(), run }
    }

    /// Converts a step of a plan into one at the stage and the place of this one, with `text`. Its postcondition becomes a
    /// last command.
    fn replaced_by(&self, step: Step, text: String) -> Self {
        let (mut run, mut check) = (step.run, "no command has failed".to_owned());
        if let Some(postcondition) = step.postcondition {
            check = format!("the last command prints '{}'", postcondition.expected_words.join(" "));
            run.push(postcondition.run);
        }
        Self { wording: RunbookStep { text, check, risk: step.risk, ..self.wording.clone() }, run }
    }

    fn finish(self) -> RunbookStep {
        RunbookStep { run: self.run.iter().map(Command::to_string).collect(), ..self.wording }
    }
}

/// Supplies the commands for `nodes`, in which a node without a name stands for all that the evidence does not show.
fn complete(procedure: &Procedure, steps: Steps<'_>, nodes: &[Node]) -> Procedure {
    let values = common_values(steps, nodes);
    let mut drafts = Vec::new();
    if let Some(save) = procedure.steps.iter().find(|step| step.task == Some(DataTask::Save)) {
        let save = DraftStep::new(save, &values);
        drafts = for_each_node(&save, nodes, |node| Vec::from_iter(check_layout(procedure, &save, steps, node)));
    }
    for step in &procedure.steps {
        let draft = DraftStep::new(step, &values);
        match step.task {
            Some(task) => drafts.extend(for_each_node(&draft, nodes, |node| carry_out(task, &draft, steps, node))),
            None => drafts.push(draft),
        }
    }

    let open = BTreeSet::from_iter(drafts.iter().flat_map(|draft| &draft.run).flat_map(Command::open_values));
    let mut placeholders = procedure.placeholders.clone();
    placeholders.extend(placeholders::describe("peers", &steps.cluster_shell()));
    placeholders.retain(|own| open.contains(own.name.as_str()));
    Procedure { steps: drafts.into_iter().map(DraftStep::finish).collect(), placeholders, ..procedure.clone() }
}

/// Returns the values of [`placeholder_values`] that all `nodes` have, as shell words.
fn common_values(steps: Steps<'_>, nodes: &[Node]) -> Vec<(&'static str, String)> {
    let values = Vec::from_iter(nodes.iter().map(|node| placeholder_values(steps, node)));
    let mut common = Vec::new();
    for value @ (placeholder, path) in values.first().into_iter().flatten() {
        if values.iter().all(|others| others.contains(value)) {
            common.extend(shell_word(path, CaptureType::Path).map(|word| (*placeholder, word)));
        }
    }
    common
}

/// Returns the placeholders of the table that depend on the layout, each with its value on `node`.
fn placeholder_values(steps: Steps<'_>, node: &Node) -> [(&'static str, String); 3] {
    let saver = steps.saver(node);
    let datadir = saver.layout().datadir.clone().unwrap_or_else(|| UNKNOWN_DATADIR.to_owned());
    let state_directory = saver.layout().state_dir.clone().unwrap_or_else(|| datadir.clone());
    [("datadir", datadir), ("state_directory", state_directory), ("saved_binlog", saver.saved_binary_logs())]
}

/// Returns the steps that `build` makes from `template` for each node. Nodes with the same steps share them.
fn for_each_node(template: &DraftStep, nodes: &[Node], build: impl Fn(&Node) -> Vec<DraftStep>) -> Vec<DraftStep> {
    let mut groups: Vec<(Vec<&str>, Vec<DraftStep>)> = Vec::new();
    for node in nodes {
        let (name, own) = (if node.id == NodeId::default() { "any other node" } else { node.id.name() }, build(node));
        match groups.iter_mut().find(|(_, steps)| *steps == own) {
            Some((names, _)) => names.push(name),
            None => groups.push((vec![name], own)),
        }
    }

    let mut steps = Vec::new();
    for (names, own) in &groups {
        let on = match template.wording.on.as_str() {
            _ if groups.len() == 1 => template.wording.on.clone(),
            "every" => format_name_list(names),
            role => format!("{role}, if that is {}", names.join(" or ")),
        };
        for mut step in own.iter().cloned() {
            step.wording.on.clone_from(&on);
            steps.push(step);
        }
    }
    steps
}

/// Returns the first step of `procedure` for a node whose layout the evidence does not show.
fn check_layout(procedure: &Procedure, save: &DraftStep, steps: Steps<'_>, node: &Node) -> Option<DraftStep> {
    let check = steps.saver(node).check_layout(RunbookStage::Isolate)?;
    let hosts = if procedure.is_for_one_node { "HOST" } else { "HOST1 HOST2 HOST3" };
    let text = format!(
        "Check that all data is in the data directory. If this lists anything, do not continue, because these steps would \
         not save it. Run `galera-rca collect {hosts}`, and then `galera-rca runbook {} ARCHIVE` with its archive, \
         which prints the steps for that layout.",
        procedure.id
    );
    Some(save.replaced_by(check, text))
}

/// Returns the steps that do the `task` of `template` on `node`.
fn carry_out(task: DataTask, template: &DraftStep, steps: Steps<'_>, node: &Node) -> Vec<DraftStep> {
    let running = |run: Vec<Command>| vec![template.running(run)];
    let start = |guard: StartGuard| {
        let own = template.run.iter().cloned();
        running(steps.start_for_procedure(node, guard).into_iter().chain(own).collect())
    };
    match task {
        DataTask::Start => start(StartGuard::OwnCheck { without: Vec::new(), compared_state: None }),
        DataTask::StartWithState => start(StartGuard::StateFile(ExpectedState::of_any_member())),
        DataTask::StartCleared => start(StartGuard::StateFile(ExpectedState::Cleared)),
        DataTask::Bootstrap => vec![with_stopped_peers(template.clone(), steps)],
        DataTask::SetOwner => running(steps.saver(node).set_owner()),
        DataTask::Read => running(steps.saver(node).read_saved_data()),
        DataTask::Save => {
            let mut saving = Vec::new();
            for step in steps.clear_for_backup(node) {
                let lead_in = if saving.is_empty() { template.wording.text.as_str() } else { "" };
                let failure = step.branches.first().map_or("", |branch| &branch.text);
                let text = format!("{lead_in} {} {failure}", step.text).trim().to_owned();
                saving.push(template.replaced_by(step, text));
            }
            saving
        }
    }
}

/// Makes the first command of `step` refuse unless the other nodes refuse connections.
fn with_stopped_peers(mut step: DraftStep, steps: Steps<'_>) -> DraftStep {
    if let Some(bootstrap) = step.run.first_mut() {
        let mut lines = require_closed_ports(&steps.cluster_shell(), None, None);
        lines.push(Line::Run(bootstrap.clone()));
        *bootstrap = Command::script(&lines);
    }
    step
}
