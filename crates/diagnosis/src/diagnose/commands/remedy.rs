//! Describes the remedy steps of a rule as typed values for the recovery planner.

use galera_rca_document::recovery::{FollowUpDetail, RemedyDetail, RemedyTarget};
use galera_rca_rules::schema::{Remedy, RemedyKind, RunOn, StepTarget};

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
    let example =
        if remedy.example.is_empty() { Vec::from_iter(search_for_option(remedy)) } else { remedy.example.clone() };
    RemedyDetail {
        kind: remedy.kind,
        repair: None,
        then: remedy.then.map(|action| FollowUpDetail {
            action,
            fix_text: values.render_text(&remedy.instruction()),
            joiners: values.command_target(RunOn::Joiner).nodes,
        }),
        is_online: remedy.online,
        is_offline: remedy.offline,
        // Without a log, only captures are filled in. The planner inserts the data directory of each node.
        values: bind(&[remedy.run.as_slice(), &example].concat(), &|name| values.get(name, None)),
        example,
        run: remedy.run.clone(),
        targets,
    }
}

/// Returns the command that lists the option files with the first option that a fix without commands names. It prints no
/// values, because they can be passwords.
fn search_for_option(remedy: &Remedy) -> Option<String> {
    const OPTION_PREFIXES: [&str; 8] = ["wsrep_", "innodb_", "socket.", "gcache.", "gmcast.", "evs.", "ist.", "pc."];
    let mut words = remedy.step.split(|letter: char| !letter.is_ascii_alphanumeric() && !"_.".contains(letter));
    let option = words.find(|word| OPTION_PREFIXES.iter().any(|prefix| word.starts_with(prefix)))?;
    // An option file may write the name with hyphens.
    let pattern = option.trim_end_matches('.').replace('_', ".");
    let is_edit = remedy.kind == RemedyKind::Fix && remedy.run.is_empty() && !remedy.step.contains("SET SESSION");
    is_edit.then(|| {
        format!(
            "sudo grep -rlsE '^[^#]*({pattern}|wsrep.provider *=)' /etc/mysql /etc/my.cnf*  # lists the files to edit"
        )
    })
}
