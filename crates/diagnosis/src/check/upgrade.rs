//! Predicts what will fail, change or diverge when nodes are upgraded to a newer release series.
//!
//! Compares each node's options, version and SST method with the built-in release data. Assumptions made for lack of
//! input are returned as missing evidence.

use std::collections::BTreeMap;

use galera_rca_document::MissingEvidence;
use galera_rca_document::printable::printable;
use galera_rca_log::parse::version::{ParseSeriesError, Series};
use galera_rca_model::facts::LogFact;
use galera_rca_model::log::Log;
use galera_rca_node::configuration::table::{is_mariadb, option_tables, tables_for};
use galera_rca_node::status::StatusSnapshot;
use galera_rca_rules::pattern::FieldFilter;
use galera_rca_rules::tables::{Release, UpgradeObstacle, releases, variable_notes};

use super::{CheckFinding, NodeConfig};
use galera_rca_readiness::configuration::options;
use galera_rca_text::node_id::NodeId;

/// What the inputs show about one node before the upgrade.
#[derive(Default)]
struct UpgradeCandidate<'a> {
    config: Option<&'a NodeConfig>,
    series: Option<Series>,
    /// The SST method according to the node's log or status snapshot.
    sst_method: Option<String>,
}

/// Why the target of an upgrade check was rejected.
#[derive(Debug, thiserror::Error)]
pub enum TargetReleaseError {
    #[error(transparent)]
    InvalidSeries(#[from] ParseSeriesError),
    /// There is no upgrade data for `series`. `supported` lists the series that have it.
    #[error("upgrades to {series} cannot be checked; the supported targets are {}", options::join_series(supported.iter().copied(), "and"))]
    Unsupported { series: Series, supported: Vec<Series> },
}

/// Parses a release series, such as `11.4`, and returns its release data.
///
/// # Errors
/// Fails if `text` is not a series, or if upgrades to it cannot be checked. In that case the message lists the
/// supported series.
pub fn target_release(text: &str) -> Result<&'static Release, TargetReleaseError> {
    let series: Series = text.parse()?;
    let mut supported = Vec::new();
    for release in releases() {
        if release.newest_origin().is_none() {
            continue;
        }
        if release.series == series {
            return Ok(release);
        }
        supported.push(release.series);
    }
    Err(TargetReleaseError::Unsupported { series, supported })
}

/// Returns the obstacles to upgrading to `to`, and the inputs that would allow a more complete check. Identical
/// findings of several nodes are merged.
pub fn findings(
    to: &Release,
    nodes: &[NodeConfig],
    logs: &[Log],
    snapshots: &[StatusSnapshot],
) -> (Vec<CheckFinding>, Vec<MissingEvidence>) {
    let (mut merged, mut missing): (Vec<CheckFinding>, _) = (Vec::new(), Vec::new());
    for (name, member) in collect_candidates(nodes, logs, snapshots) {
        let Some(from) = member.series.or(to.newest_origin()) else { continue };
        missing.extend(member.missing_evidence(name, from, to));
        for finding in member.findings(name, from, to.series) {
            match merged
                .iter_mut()
                .find(|existing| (existing.check_id, &existing.values) == (finding.check_id, &finding.values))
            {
                Some(existing) => {
                    existing.node.push(NodeId::new(name));
                    existing.evidence.extend(finding.evidence);
                }
                None => merged.push(finding),
            }
        }
    }
    (merged, missing)
}

fn collect_candidates<'a>(
    nodes: &'a [NodeConfig],
    logs: &'a [Log],
    snapshots: &'a [StatusSnapshot],
) -> BTreeMap<&'a str, UpgradeCandidate<'a>> {
    let mut candidates: BTreeMap<&str, UpgradeCandidate<'_>> = BTreeMap::new();
    nodes.iter().for_each(|node| candidates.entry(&node.name).or_default().config = Some(node));
    let from_logs = logs.iter().map(|log| {
        (log.name(), log.facts.get(LogFact::ServerVersion), log.last_sst_method().map(|method| method.as_str()))
    });
    let from_snapshots =
        snapshots.iter().map(|snapshot| (&*snapshot.node, snapshot.text("version"), snapshot.text("wsrep_sst_method")));
    for (name, version, method) in from_logs.chain(from_snapshots) {
        let member = candidates.entry(name).or_default();
        member.series = version.and_then(|version| version.parse().ok()).or(member.series);
        member.sst_method = method.map(Into::into).or(member.sst_method.take());
    }
    candidates
}

/// Returns whether any series with a table has an option called `name`.
fn was_an_option(name: &str) -> bool {
    option_tables().iter().any(|table| table.options().any(|spec| spec.name == name))
}

/// The upgrade of one node.
struct Upgrade<'a> {
    node: &'a str,
    from: Series,
    to: Series,
    /// The option files as the series `from` reads them.
    old: NodeConfig,
    /// The same files as the series `to` reads them.
    new: NodeConfig,
}

impl Upgrade<'_> {
    fn finding(&self, check_id: &'static str) -> CheckFinding {
        CheckFinding::new(check_id, self.node).with_text("to", self.to)
    }

    /// Returns the findings about the options that the new series ignores or refuses.
    fn option_findings(&self) -> Vec<CheckFinding> {
        let old_problems = options::findings(&self.old);
        let mut findings = Vec::new();
        for problem in options::findings(&self.new) {
            let Some(setting) = self.new.server.iter().find(|setting| problem.is_about(&setting.position)) else {
                continue;
            };
            let about_setting =
                |check_id| self.finding(check_id).with_settings([setting]).with_text("variable", &setting.name);
            let is_old_problem = old_problems.iter().any(|old| old.is_error() && old.is_about(&setting.position));

            if problem.check_id == "server-variable-ignored" {
                findings.push(about_setting("upgrade-option-ignored"));
            } else if problem.is_about_unknown_name() && was_an_option(&setting.name) {
                let instead = variable_notes().removed.get(&setting.name).map_or("", |removed| &removed.instead);
                let refused = about_setting("upgrade-option-refused");
                findings.push(refused.with_text("value", &setting.value).with_text("instead", instead));
            } else if problem.is_error() && !is_old_problem {
                findings.push(problem);
            }
        }
        findings
    }

    /// Returns the changes between the two series, whether or not they affect the settings of this node.
    fn changes(&self) -> Vec<&'static UpgradeObstacle> {
        let (from, to) = (self.from, self.to);
        let is_passed = |series: Series| from < series && series <= to && is_mariadb(series) == is_mariadb(to);
        let is_same_product = is_mariadb(from) == is_mariadb(to);

        let mut changes = Vec::new();
        for release in releases().into_iter().filter(|release| is_passed(release.series)) {
            for obstacle in &release.changes {
                let is_from_affected = obstacle.from_before.map_or(is_same_product, |limit| from < limit);
                if is_from_affected && obstacle.to.is_none_or(|min_target| min_target <= to) {
                    changes.push(obstacle);
                }
            }
        }
        changes
    }

    /// Reports the settings that are lost because the new series does not read their option group.
    fn unread_groups(&self) -> Option<CheckFinding> {
        let lost = self.old.server.iter().filter(|setting| self.new.server.get(&setting.name).is_none());
        let unread = lost.filter(|setting| !self.removes_option(&setting.name));
        let finding = self.finding("upgrade-group-not-read").with_settings(unread);
        (!finding.evidence.is_empty()).then_some(finding)
    }

    /// Returns whether the new series lacks an option that another series has.
    fn removes_option(&self, name: &str) -> bool {
        is_mariadb(self.to)
            && !tables_for(Some(self.to)).iter().any(|table| table.options().any(|spec| spec.name == name))
            && was_an_option(name)
    }
}

impl UpgradeCandidate<'_> {
    fn findings(&self, name: &str, from: Series, to: Series) -> Vec<CheckFinding> {
        let configuration = self.config.map(|node| node.configuration.clone()).unwrap_or_default();
        let [old, new] =
            [from, to].map(|series| NodeConfig::new(Some(name), configuration.clone(), Some(&series.to_string())));
        let upgrade = Upgrade { node: name, from, to, old, new };

        let mut findings = upgrade.option_findings();
        for obstacle in upgrade.changes() {
            if self.is_affected_by(obstacle, &upgrade.old, &upgrade.new) {
                let settings = obstacle.before.keys().filter_map(|name| upgrade.old.server.get(name));
                findings.push(upgrade.finding(&obstacle.check).with_settings(settings));
            }
        }
        findings.extend(upgrade.unread_groups());
        findings
    }

    /// Returns whether all `before` conditions of `obstacle` hold in the `old` series and none of its `unless`
    /// conditions holds in the `new` one.
    fn is_affected_by(&self, obstacle: &UpgradeObstacle, old: &NodeConfig, new: &NodeConfig) -> bool {
        let holds = |node: &NodeConfig, (name, pattern): (&String, &String)| {
            let observed_method =
                self.sst_method.as_deref().filter(|_| self.config.is_none() && name == "wsrep_sst_method");
            node.server
                .value(name)
                .or(node.provider.get(name))
                .or(observed_method)
                .is_some_and(|value| FieldFilter::parse(pattern).matches(value))
        };
        obstacle.before.iter().all(|condition| holds(old, condition))
            && !obstacle.unless.iter().any(|condition| holds(new, condition))
    }

    fn missing_evidence(&self, name: &str, from: Series, to: &Release) -> impl Iterator<Item = MissingEvidence> {
        let source = if to.tried_from.is_empty() { "; its changes were read in the release notes" } else { "" };
        let caveats = [
            (
                self.config.is_none(),
                format!("the option files of {name}"),
                "defaults were assumed, so options that prevent the new server from starting cannot be detected"
                    .to_owned(),
            ),
            (
                self.series.is_none(),
                format!("the log of {name}, or its SHOW GLOBAL VARIABLES"),
                format!("its release series is unknown, so {from} was assumed; an older series may have more problems"),
            ),
            (
                from != to.series && !to.tried_from.contains(&from),
                format!("a test upgrade of a copy of {name}"),
                format!("the upgrade from {from} to {} has not been tested{source}", to.series),
            ),
        ];
        caveats
            .into_iter()
            .filter(|(applies, ..)| *applies)
            .map(|(_, what, why)| MissingEvidence { what: printable(what.as_bytes()), why })
    }
}
