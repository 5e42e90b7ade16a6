//! Describes the remedy steps of a rule as typed values for the recovery planner.

use galera_rca_document::recovery::{FollowUpDetail, RemedyDetail, RemedyTarget};
use galera_rca_rules::schema::{Remedy, RunOn, StepTarget};

use super::checks::Placeholders;
use galera_rca_text::fill::bind;

/// Fills in the nodes and commands of a rule's remedy step.
pub(crate) fn remedy_detail(remedy: &Remedy, values: &dyn Placeholders) -> RemedyDetail {
    let roles = remedy.on.clone().unwrap_or_else(|| vec![StepTarget::Node]);
    let mut targets = Vec::new();
    for role in roles {
        let on = match role {
            StepTarget::Node | StepTarget::Every => None,
            StepTarget::Observer => Some(RunOn::This),
            StepTarget::Peer => Some(RunOn::Peer),
            StepTarget::Donor => Some(RunOn::Donor),
            StepTarget::Joiner => Some(RunOn::Joiner),
        };
        targets.push(RemedyTarget { role, nodes: on.map(|on| values.command_target(on).nodes).unwrap_or_default() });
    }
    RemedyDetail {
        kind: remedy.kind,
        then: remedy.then.map(|action| FollowUpDetail {
            action,
            fix_text: values.render_text(&remedy.step),
            joiners: values.command_target(RunOn::Joiner).nodes,
        }),
        is_online: remedy.online,
        // Without a log, only captures are filled in. The planner inserts the data directory of each node.
        values: bind(&remedy.run, &|name| values.get(name, None)),
        run: remedy.run.clone(),
        targets,
    }
}
