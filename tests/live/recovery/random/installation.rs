//! Makes the mistakes of a first installation, and compares the first plan with them.

use galera_rca_plan::{Action, Step};
use galera_rca_text::node_id::NodeId;
use regex::Regex;

use super::catalog::{Catalog, Mistake};
use crate::live::recovery::lab::Lab;
use crate::live::recovery::operator::Provision;
use crate::support::seeded::SeededChoices;

const MISTAKE_COUNTS: [usize; 6] = [1, 2, 2, 3, 3, 4];

/// A mistake with the hosts on which it is made.
pub(super) struct PlacedMistake<'a> {
    mistake: &'a Mistake,
    hosts: Vec<String>,
}

impl PlacedMistake<'_> {
    pub(super) fn name(&self) -> String {
        format!("{} {}", self.mistake.name, self.hosts.join(" "))
    }

    pub(super) fn provision(&self) -> Provision {
        let Mistake { when_asked, repair, .. } = self.mistake;
        Provision { hosts: self.hosts.clone(), when_asked: when_asked.clone(), run: repair.clone() }
    }

    /// Returns its name with the hosts on which it is still in force, or `None` if there are none.
    pub(super) fn remainder(&self, lab: &Lab) -> Option<String> {
        let mut hosts = self.hosts.clone();
        hosts.retain(|host| run_for(lab, host, &self.mistake.in_force).is_ok());
        (!hosts.is_empty()).then(|| PlacedMistake { mistake: self.mistake, hosts }.name())
    }

    fn conflicts_with(&self, other: &PlacedMistake<'_>) -> bool {
        self.hosts.iter().any(|host| other.hosts.contains(host))
            && self.mistake.changes.iter().any(|thing| other.mistake.changes.contains(thing))
    }
}

fn run_for(lab: &Lab, host: &str, snippet: &str) -> Result<String, String> {
    lab.run(&format!("host=$1\n{snippet}"), &[host])
}

/// Draws the mistakes and their hosts. Fails if a forced mistake is not possible.
pub(super) fn draw_mistakes<'a>(
    lab: &Lab,
    catalog: &'a Catalog,
    joiners: &[String],
    choices: &mut SeededChoices,
) -> Result<Vec<PlacedMistake<'a>>, String> {
    let count = if catalog.are_mistakes_forced { catalog.mistake.len() } else { *choices.pick(&MISTAKE_COUNTS) };
    let mut drawn: Vec<PlacedMistake<'a>> = Vec::new();
    for mistake in choices.shuffled(&catalog.mistake) {
        let hosts = mistake.hosts.clone().unwrap_or_else(|| vec![choices.pick(joiners).clone()]);
        let placed = PlacedMistake { mistake, hosts };
        if !drawn.iter().any(|earlier| earlier.conflicts_with(&placed)) && lab.run(&mistake.requires, &[]).is_ok() {
            drawn.push(placed);
        } else if catalog.are_mistakes_forced {
            return Err(format!("{} does not fit this cluster or the other mistakes", placed.name()));
        }
        if drawn.len() == count {
            break;
        }
    }
    Ok(drawn)
}

/// Makes the mistakes, bootstraps the first node, and tries to start the others.
pub(super) fn install(lab: &Lab, mistakes: &[PlacedMistake<'_>]) -> Result<(), String> {
    for placed in mistakes {
        lab.run(r#"trace "$1""#, &[&placed.name()])?;
        for host in &placed.hosts {
            run_for(lab, host, &placed.mistake.run).map_err(|output| format!("{}: {output}", placed.name()))?;
        }
    }
    lab.run("finish_installation", &[])?;
    match mistakes.iter().find(|placed| placed.remainder(lab).is_none()) {
        Some(placed) => Err(format!("{} is not in force", placed.name())),
        None => Ok(()),
    }
}

/// Describes the fixes among `steps` that, on one of their nodes, match none of the mistakes.
pub(super) fn invented_fixes(steps: &[Step], mistakes: &[PlacedMistake<'_>]) -> Vec<String> {
    let mut invented = Vec::new();
    for step in steps.iter().filter(|step| step.action == Action::Fix) {
        let text = format!("{} {} {} {}", step.text, step.paste, step.example, step.run.join(" "));
        let mut hosts: Vec<NodeId> = Vec::new();
        for placed in mistakes {
            if Regex::new(&placed.mistake.when_asked).expect("a regex").is_match(&text) {
                hosts.extend(placed.hosts.iter().map(|host| NodeId::new(host)));
            }
        }
        if hosts.is_empty() || step.nodes.iter().any(|node| !hosts.contains(node)) {
            invented.push(format!("{}: {}", step.on, step.text));
        }
    }
    invented
}
