//! Checks that each primary view that a node applies continues the one before it.
//!
//! An IST delivers the views that the node has missed. If the cluster was bootstrapped at the node's position or later, the
//! first of them still has a server of the node's last view, or is that bootstrap. Any other first view follows a bootstrap
//! that may have been behind the node, which an IST does not notice.

use galera_rca_log::parse::event::{Event, ViewMember};
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_log::parse::vocabulary::ServerViewStatus;

use crate::identity::id::first_group;

/// What the views of the server show about the continuity of its data.
#[derive(Clone, Debug, Default)]
pub(crate) struct ViewSequence {
    /// The members of the latest primary view.
    members: Vec<ViewMember>,
    /// The time of that view.
    time: Option<Timestamp>,
    pub(crate) last_break: Option<ViewBreak>,
}

/// A view that did not continue the previous one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ViewBreak {
    /// The time of the previous view.
    pub after: Option<Timestamp>,
    /// The number of the server process that applied the view.
    pub process: usize,
}

impl ViewSequence {
    /// Updates the sequence from an event of the process with this number.
    pub(crate) fn observe(&mut self, event: &Event, time: Option<Timestamp>, process: usize) {
        let Event::ServerView { status: ServerViewStatus::Primary, members, .. } = event else { return };
        if !self.members.is_empty() && !members.is_empty() && !continues(&self.members, members) {
            self.last_break = Some(ViewBreak { after: self.time, process });
        }
        self.members.clone_from(members);
        self.time = time;
    }
}

fn continues(last: &[ViewMember], next: &[ViewMember]) -> bool {
    let has_same_server = next.iter().any(|member| last.iter().any(|earlier| earlier.uuid == member.uuid));
    let is_bootstrap_of_member = matches!(next, [founder] if last.iter().any(|earlier| earlier.name == founder.name));
    // With `gvwstate.dat`, a start changes only a later part of the UUID.
    let is_restarted =
        |member: &ViewMember| last.iter().any(|earlier| first_group(&earlier.uuid) == first_group(&member.uuid));
    let is_recovery = next.len() == last.len() && next.iter().all(is_restarted);

    has_same_server || is_bootstrap_of_member || is_recovery
}
