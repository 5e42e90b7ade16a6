//! Makes all repairs that TLS handshakes need in one place: first every file, then every reload, and then the starts.
//!
//! A joiner that one member refuses can cost the others their quorum. A reload can reconnect a node, whose donor then reads
//! its own files from disk. So neither may come before the last file is right.

use galera_rca_readiness::Obstacle;
use galera_rca_readiness::repair::{Change, Repair};
use galera_rca_rules::tables::{RunbookStage, TakesEffect};
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;

use super::append;
use crate::state::{Condition, Node};
use crate::steps::Steps;
use crate::{Action, Outline, Repairs, Step};

/// Returns `planned` with all these repairs at the place of the first one, or before the first start.
pub(super) fn repair_together(repairs: &Repairs, planned: Vec<Step>) -> Vec<Step> {
    let obstacles = selected_obstacles(repairs);
    let mut pending = obstacles.clone();
    let mut first_member = planned.iter().find(|step| step.action == Action::Bootstrap).map(|step| step.nodes.clone());

    let mut result = Vec::new();
    for step in planned {
        let is_on_its_nodes = |obstacle: &Obstacle| step.nodes.iter().any(|node| obstacle.is_on(node));
        let is_replaced = obstacles.iter().any(|obstacle| {
            let is_reload = step.action == Action::ReloadTls && needs_reload(obstacle);
            is_on_its_nodes(obstacle) && (is_reload || step.change() == Some(&obstacle.repair.change))
        });
        if is_replaced || matches!(step.action, Action::Start | Action::Restart) {
            // A bootstrap does not wait for what only a later join needs, unless a repair spans both.
            let is_urgent = |obstacle: &Obstacle| first_member.iter().flatten().all(|node| obstacle.is_on(node));
            let spans_nodes = pending.iter().any(|obstacle| is_urgent(obstacle) && obstacle.repair.nodes.len() > 1);
            let due = Vec::from_iter(pending.extract_if(.., |obstacle| spans_nodes || is_urgent(obstacle)));
            add_repairs(repairs, &due, step.stage, &mut result);
        }

        first_member.take_if(|_| step.action == Action::Bootstrap);
        if !is_replaced {
            result.push(step);
        }
    }

    if pending.len() < obstacles.len() {
        warn_against_restarts(repairs, &mut result);
    }
    result
}

fn needs_reload(obstacle: &Obstacle) -> bool {
    obstacle.repair.takes_effect == TakesEffect::AfterTlsReload
}

/// Returns the obstacles to handshakes that a running server can lose, and whatever would make their reloads fail.
fn selected_obstacles(repairs: &Repairs) -> Vec<&Obstacle> {
    let is_in_handshake = |obstacle: &Obstacle| {
        obstacle.fails.condition().handshake.is_some() && obstacle.repair.takes_effect != TakesEffect::AtNextStart
    };
    let is_reloaded = |node: &NodeId| {
        repairs
            .obstacles
            .iter()
            .any(|obstacle| is_in_handshake(obstacle) && needs_reload(obstacle) && obstacle.is_on(node))
    };
    let is_selected = |obstacle: &&Obstacle| {
        is_in_handshake(obstacle) || (needs_reload(obstacle) && obstacle.repair.nodes.iter().any(is_reloaded))
    };
    repairs.obstacles.iter().filter(is_selected).collect()
}

fn add_repairs(repairs: &Repairs, due: &[&Obstacle], stage: RunbookStage, planned: &mut Vec<Step>) {
    let (state, steps) = (&repairs.state, Steps::new(&repairs.state));
    for obstacle in due.iter().filter(|obstacle| obstacle.repair.change != Change::ReloadTls) {
        let mut repair: Repair = obstacle.repair.clone();
        repair.nodes.retain(|node| !state.choices.without.contains(node));
        if !repair.nodes.is_empty() {
            append(planned, steps.repair(&repair, stage));
        }
    }

    let servers = state.nodes.iter().map(|node| (node, false));
    for (node, is_arbitrator) in servers.chain(state.arbitrators.iter().map(|node| (node, true))) {
        let has_new_files = due.iter().any(|obstacle| needs_reload(obstacle) && obstacle.is_on(&node.id));
        let step = match condition_after(node, planned) {
            // Its start may have timed out by now.
            Condition::Joining | Condition::Detached if is_arbitrator && !due.is_empty() => {
                steps.restart_arbitrator(node)
            }
            _ if !has_new_files => continue,
            Condition::Down | Condition::Unreachable => continue,
            _ if is_arbitrator => steps.reload_arbitrator(node),
            Condition::Joining | Condition::Detached => continue,
            _ => steps.reload_tls(node),
        };
        append(planned, Step { stage, ..step });
    }
}

fn condition_after(node: &Node, earlier: &[Step]) -> Condition {
    for step in earlier.iter().rev().filter(|step| step.nodes.contains(&node.id)) {
        match step.action {
            Action::Stop => return Condition::Down,
            Action::Start | Action::Restart | Action::Bootstrap => return Condition::Member,
            _ => {}
        }
    }
    node.condition
}

/// Begins the plan with the servers that must keep running, unless it operates or protects them itself.
fn warn_against_restarts(repairs: &Repairs, planned: &mut Vec<Step>) {
    let is_left_alone = |id: &&NodeId| {
        let is_handled = |step: &Step| matches!(step.action, Action::Stop | Action::Restart | Action::Protect);
        !planned.iter().any(|step| is_handled(step) && step.nodes.contains(id))
    };
    let ids = Vec::from_iter(repairs.unsafe_to_restart.iter().filter(is_left_alone));
    if !ids.is_empty() {
        let warning = format!("{} must not be stopped or restarted before the repair.", format_name_list(&ids));
        let text = format!("{warning} Existing connections keep working, but some new ones would be refused.");
        let step = Step::new(RunbookStage::Isolate, Action::Protect, text);
        planned.insert(0, Step { outline: Outline::Sentence(warning), ..step });
    }
}
