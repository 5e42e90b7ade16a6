//! Builds the steps that install packages on a host.
//!
//! The scripts of the server's package stop the server, and start it without a bootstrap. `apt-get` upgrades that package
//! whenever another one needs a newer version of it, as the newest `mariadb-backup` and the plugins do.

use galera_rca_rules::schema::Risk;
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::fill::CommandValues;

use super::Steps;
use crate::fault::PACKAGE_WARNING;
use crate::script::Script;
use crate::shell::{Shell, paths};
use crate::state::Node;
use crate::{Action, Command, Outline, Precondition, Step};

/// The names for which a plan has a command, each with its Debian package and the operation that installs it. Any other
/// name may come from a log, and must not choose a package.
const PACKAGES: [(&[&str], &str, Operation); 7] = [
    (&["mariadb-backup", "mariabackup", "mbstream"], "mariadb-backup", Operation::InstallServerCompanion),
    (&["mariadb-client", "mariadb-dump"], "mariadb-client", Operation::InstallServerCompanion),
    (&["galera-4"], "galera-4", Operation::InstallPackage),
    (&["socat"], "socat", Operation::InstallPackage),
    (&["rsync"], "rsync", Operation::InstallPackage),
    (&["stunnel", "stunnel4"], "stunnel4", Operation::InstallPackage),
    (&["pv"], "pv", Operation::InstallPackage),
];

/// Returns the operation that installs what `step` names without changing the server's package, and its values.
fn installation_of(step: &Step) -> Option<(Operation, CommandValues)> {
    let name = step.installs.as_deref()?;
    let (_, package, operation) = PACKAGES.iter().find(|(names, ..)| names.contains(&name))?;
    Some((*operation, paths([("package", package)])))
}

/// How the server of a node is taken out of service for a package command.
#[derive(Clone, Copy)]
pub(crate) enum Downtime<'a> {
    /// The server is not in service anyway.
    None,
    /// Other members keep the cluster running.
    OneMember(&'a Node),
    /// The node is the only member. The servers of the other nodes that are listed may be running.
    WholeCluster(&'a Node, &'a [Node]),
    /// The server may be in service, and the evidence does not show how to restart it safely.
    Unplanned,
}

impl Steps<'_> {
    /// Adds to a `step` that installs packages its command, its warning, and the branch for the case that the server's
    /// package must change too.
    pub(crate) fn installing(self, mut step: Step, downtime: Downtime<'_>) -> Step {
        let shell = self.shell_of_first(&step.nodes);
        let installation = installation_of(&step);
        if let Some((operation, values)) = installation.clone() {
            let mut script = Script::new(&shell);
            script.run(operation, values);
            let mut lines = Vec::from_iter(script.command());
            lines.extend((!step.example.is_empty()).then_some(step.example));
            step.example = Command::joined(&lines, "\n");
        }

        let condition = match (&installation, downtime) {
            (None, Downtime::None) => return step,
            (None, _) => "If a simulation (apt-get -s, dnf --assumeno) lists a package of the server",
            (Some(_), _) => "If the command refuses, because apt is missing or the mirror lacks the server's version",
        };
        let (outcome, steps) = self.install_with_downtime(&step, &shell, downtime);
        if !matches!(downtime, Downtime::None) {
            step.text = format!("{} {PACKAGE_WARNING}", step.text);
            if step.outline == Outline::Text && step.paste.is_empty() {
                step.outline = Outline::Sentence(format!("{}, so follow the runbook.", step.text));
            }
            step.text.push('.');
        }

        let text = format!("{condition}, {outcome}");
        if installation.is_some() { step.or_else(text, steps) } else { step.unless(text, steps) }
    }

    /// Returns the steps that replace `step` if the server's package must change, after the end of the sentence that
    /// introduces them.
    fn install_with_downtime(self, step: &Step, shell: &Shell, downtime: Downtime<'_>) -> (&'static str, Vec<Step>) {
        let (stage, install) = (step.stage, install_any_version(step, shell));
        let (outcome, mut steps) = match downtime {
            Downtime::None => return ("do this instead:", vec![install]),
            Downtime::Unplanned => {
                let outcome = "the installation is a restart. Do it only while another node is Synced, and on one node \
                               at a time. The last member would not start again without a bootstrap.";
                return (outcome, Vec::new());
            }
            Downtime::OneMember(node) => {
                let steps = vec![self.stop_member(node, stage), install, self.start(node, None)];
                ("the installation needs a restart:", steps)
            }
            Downtime::WholeCluster(node, others) => {
                let mut steps = Vec::from_iter(others.iter().map(|other| self.stop_or_kill(other, stage, "")));
                let stop = self.stop(node, stage, ". The cluster is down until the bootstrap");
                steps.extend([stop.requiring(Precondition::OnlyMember), install, self.bootstrap(node)]);
                steps.push(self.collect());
                ("the installation needs an outage, because no other node is in service. Take a backup first:", steps)
            }
        };
        steps.iter_mut().for_each(|step| step.stage = stage);
        (outcome, steps)
    }
}

/// Does what `step` asks for with whichever version is available, and keeps the packages from starting the server.
fn install_any_version(step: &Step, shell: &Shell) -> Step {
    let mut lines = shell.commands(Operation::ForbidStarts);
    match installation_of(step) {
        Some((_, values)) => lines.extend(shell.commands_with(Operation::InstallNewestVersion, "", values)),
        None => lines.push(Command::complete("# Run the package command here.")),
    }
    lines.extend(shell.commands(Operation::AllowStarts));

    let text = "Install the available version, which may upgrade the server. While its unit is masked, the packages \
                cannot start it.";
    let install = Step::new(step.stage, Action::Fix, text).on(step.role, &step.nodes);
    Step { example: Command::joined(&lines, "\n"), risk: Risk::Low, ..install }
}
