//! Decides the conditions about the state of the servers.

use super::{Decision, ExaminedNode, OTHER_NODES, ServerState};

/// Decides whether any of the nodes is in a primary component.
pub(super) fn has_primary(nodes: &[&ExaminedNode], has_all_nodes: bool) -> Decision {
    decide_for_any(nodes, has_all_nodes, is_in_primary)
}

/// Decides whether any of the nodes has a server process.
pub(super) fn has_running_server(nodes: &[&ExaminedNode], has_all_nodes: bool) -> Decision {
    decide_for_any(nodes, has_all_nodes, |node| match &node.server {
        ServerState::Stopped | ServerState::Unknown(_) => is_in_primary(node),
        _ => Decision::Met(format!("the server on {} is running", node.name())),
    })
}

/// Decides whether all nodes are in one primary component.
pub(super) fn is_complete(nodes: &[&ExaminedNode], has_all_nodes: bool) -> Decision {
    let (mut sizes, mut unknown) = (Vec::new(), None);
    for node in nodes {
        match (&node.server, is_in_primary(node)) {
            (ServerState::Primary(size), _) => sizes.push(*size),
            (_, Decision::Unmet(observation)) => return Decision::Unmet(observation),
            (_, other) => unknown = Some(other),
        }
    }

    let (None, Some(&size)) = (&unknown, sizes.iter().min()) else {
        return unknown.unwrap_or_else(|| Decision::Unknown(OTHER_NODES.to_owned()));
    };
    Decision::new(size >= nodes.len(), format!("the primary component has {size} members"))
        .unless((!has_all_nodes).then(|| OTHER_NODES.to_owned()))
}

/// Decides whether there is no second primary component. It is met only once all nodes are together again, because a side
/// that has been stopped still has its own writes.
pub(super) fn has_single_primary(nodes: &[&ExaminedNode], has_all_nodes: bool) -> Decision {
    let mut sizes = Vec::new();
    for node in nodes {
        if let ServerState::Primary(size) = node.server {
            sizes.push((size, node.name()));
        }
    }

    match (sizes.iter().min(), is_complete(nodes, has_all_nodes)) {
        (Some(&(size, name)), _) if size < sizes.len() => Decision::Unmet(format!(
            "{} nodes are Primary, but the component of {name} has the size {size}",
            sizes.len()
        )),
        (_, Decision::Unmet(observation)) => Decision::Unknown(observation),
        (_, decision) => decision,
    }
}

/// Decides a condition that one node is enough to meet. It is unmet only if every node was examined.
fn decide_for_any(nodes: &[&ExaminedNode], has_all_nodes: bool, decide: fn(&ExaminedNode) -> Decision) -> Decision {
    let (mut observations, mut unknown) = (Vec::new(), None);
    for node in nodes {
        match decide(node) {
            Decision::Met(observation) => return Decision::Met(observation),
            Decision::Unmet(observation) => observations.push(observation),
            Decision::Unknown(reason) => unknown = Some(reason),
        }
    }
    match unknown {
        Some(reason) => Decision::Unknown(reason),
        None if has_all_nodes => Decision::Unmet(observations.join(", ")),
        None => Decision::Unknown(format!("{}, but {OTHER_NODES}", observations.join(", "))),
    }
}

/// Decides whether one node is in a primary component.
fn is_in_primary(node: &ExaminedNode) -> Decision {
    match &node.server {
        ServerState::Stopped => Decision::Unmet(format!("{} is not running", node.name())),
        ServerState::Outside(state) => Decision::Unmet(format!("{} is {state}", node.name())),
        ServerState::Running(reason) | ServerState::Unknown(reason) => Decision::Unknown(reason.clone()),
        ServerState::Primary(_) => Decision::Met(format!("{} is in a primary component", node.name())),
    }
}
