//! Determines which software versions were running when a line was logged: on its node, on that node's donor and on its
//! peers.
//!
//! A log that spans an upgrade contains several versions, so its latest version does not apply to earlier lines.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use crate::burst::Burst;
use crate::facts::LogFact;
use crate::log::Log;
use crate::process::ServerProcess;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::version::Version;
use galera_rca_rules::schema::{RelativeAge, ReleaseCondition, ReleaseRange};

/// Limits how many peer logs are searched. No real cluster has this many members.
const MAX_PEER_LOGS: usize = 100;

/// Looks up the versions that were running at the time of a burst.
pub struct RunningVersions<'a> {
    pub logs: &'a [Log],
    /// The log that contains the burst.
    pub log: &'a Log,
    pub burst: &'a Burst,
}

impl RunningVersions<'_> {
    /// Returns whether the server, provider, backup tool, donor and peer versions satisfy all ranges that a rule
    /// specifies.
    pub fn matches(&self, wanted: &ReleaseCondition) -> bool {
        let own_version = self.server();
        let provider = || Version::parse_provider(self.process()?.provider.as_deref()?);
        let backup = || Version::parse(self.log.facts.get(LogFact::BackupVersion)?);
        wanted.server.as_ref().is_none_or(|range| any_in_range(range, own_version, own_version))
            && wanted.provider.as_ref().is_none_or(|range| any_in_range(range, provider(), None))
            && wanted.backup.as_ref().is_none_or(|range| any_in_range(range, backup(), own_version))
            && wanted.donor.as_ref().is_none_or(|range| any_in_range(range, self.donor(), own_version))
            && wanted.peer.as_ref().is_none_or(|range| {
                any_in_range(range, self.peers().filter_map(|log| self.version_in_log(log)), own_version)
            })
    }

    /// Returns the version of the server that logged the burst, if known.
    pub fn server(&self) -> Option<Version> {
        Version::parse(self.process()?.version.as_deref()?)
    }

    /// Returns the server version of the donor most recently selected for this process, or `None` if there was no
    /// transfer or the donor's log does not show it.
    pub fn donor(&self) -> Option<Version> {
        let events = self.log.event_log.of_process(self.burst.process).rev();
        let mut before = events.filter(|timed| (timed.file, timed.line) <= self.burst.last().position());
        let donor = before.find_map(|timed| match &timed.event {
            Event::TransferRequested { joiner, donor, .. } if self.log.belongs_to(joiner) => Some(donor),
            _ => None,
        })?;
        self.peers().filter(|log| log.belongs_to(donor)).find_map(|log| self.version_in_log(log))
    }

    fn process(&self) -> Option<&ServerProcess> {
        self.log.process(self.burst.process)
    }

    fn peers(&self) -> impl Iterator<Item = &Log> {
        self.logs
            .iter()
            .filter(|log| log.cluster == self.log.cluster && log.name() != self.log.name())
            .take(MAX_PEER_LOGS)
    }

    /// Returns the version of the last server that was started in `log` before the burst.
    fn version_in_log(&self, log: &Log) -> Option<Version> {
        let burst_start = self.burst.first.instant()?;
        let start = |process: &ServerProcess| log.cluster_time(process.started?.time);
        let process = log.processes.iter().rfind(|process| start(process).is_some_and(|start| start <= burst_start))?;
        Version::parse(process.version.as_deref()?)
    }
}

/// Returns whether any `known` version is in the range. `Older` and `Newer` compare its series with that of
/// `own_version`; `Unknown` holds only if no version is known.
fn any_in_range(range: &ReleaseRange, known: impl IntoIterator<Item = Version>, own_version: Option<Version>) -> bool {
    let parse_bound = |text: &Option<String>| text.as_deref().and_then(Version::parse);
    let mut known = known.into_iter();
    let is_between = |version: Version| {
        parse_bound(&range.since).is_none_or(|since| version >= since)
            && parse_bound(&range.before).is_none_or(|before| version < before)
    };
    let wanted_order = match range.is {
        None => return known.any(is_between),
        Some(RelativeAge::Unknown) => return known.next().is_none(),
        Some(RelativeAge::Older) => Ordering::Less,
        Some(RelativeAge::Newer) => Ordering::Greater,
    };
    let Some(own_version) = own_version else { return false };
    known.any(|version| is_between(version) && version.series().cmp(&own_version.series()) == wanted_order)
}

/// Returns the last server version in a log, which is the version that will run the suggested commands.
pub fn latest_server_version(log: &Log) -> Option<Version> {
    Version::parse(log.facts.get(LogFact::ServerVersion)?)
}

/// Returns whether the logs of any one cluster end with different server series or different provider versions.
pub fn has_mixed_versions(logs: &[Log]) -> bool {
    differs_within_cluster(logs, |log| latest_server_version(log).map(Version::series))
        || differs_within_cluster(logs, |log| Version::parse_provider(log.facts.get(LogFact::ProviderVersion)?))
}

fn differs_within_cluster<T: Copy + PartialEq>(logs: &[Log], value_of: impl Fn(&Log) -> Option<T>) -> bool {
    let mut first = BTreeMap::new();
    logs.iter().any(|log| value_of(log).is_some_and(|value| *first.entry(log.cluster).or_insert(value) != value))
}
