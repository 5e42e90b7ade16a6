//! Checks that the volume of the data is mounted, and that the server has space for its log and file descriptors left.

use galera_rca_model::cluster::NodeHistory;
use galera_rca_node::storage::is_full;
use galera_rca_rules::schema::CaptureType;

use super::member::Member;
use crate::{CheckFinding, NodeConfig};

/// A server that has fewer free file descriptors than this cannot open what one client or one donor needs.
const MIN_FREE_DESCRIPTORS: u64 = 4;

pub(super) fn findings(member: &Member<'_>) -> impl Iterator<Item = CheckFinding> {
    [check_mount(member), check_log_space(member), check_descriptors(member)].into_iter().flatten()
}

/// Returns whether the data directory of a former member has none of the server's data, although no SST has emptied it.
pub fn has_lost_its_data(config: &NodeConfig, node: &NodeHistory<'_>) -> bool {
    let is_empty = config
        .host
        .data_entries
        .as_ref()
        .is_some_and(|listing| listing.items.iter().all(|entry| entry.value.path == "lost+found"));
    is_empty && node.live.is_not_running() && node.intervals.iter().any(|interval| interval.state.is_available())
}

fn check_mount(member: &Member<'_>) -> Option<CheckFinding> {
    let host = &member.config.host;
    let (mounts, entries) = (&host.mounts.as_ref()?.items, &host.fstab_entries.as_ref()?.items);
    let is_mounted = |target: &str| mounts.iter().any(|mount| mount.value.target == target);
    let entry = entries.iter().find(|entry| !is_mounted(&entry.value.target)).filter(|_| !member.is_serving)?;
    let finding = member.finding("data-volume-not-mounted").with_line(&entry.line);
    Some(finding.with_value("path", &entry.value.target, CaptureType::Path))
}

fn check_log_space(member: &Member<'_>) -> Option<CheckFinding> {
    let space = member.config.host.log_space.as_ref()?.items.first()?;
    // A data directory on the same file system has a finding of its own.
    let is_data_volume_full =
        member.history.and_then(NodeHistory::storage).is_some_and(|storage| storage.is_volume_full());
    let finding = member.finding("log-volume-full").with_line(&space.line);
    let finding = finding.with_value("path", &space.value.directory, CaptureType::Path);
    (is_full(space.value.used, space.value.free) && !is_data_volume_full).then_some(finding)
}

fn check_descriptors(member: &Member<'_>) -> Option<CheckFinding> {
    let host = &member.config.host;
    let open = host.open_files.as_ref()?.items.first()?;
    let limit = host.limits.as_ref()?.items.iter().find(|limit| limit.value.name == "Max open files")?;
    let free = limit.value.value.parse::<u64>().ok()?.saturating_sub(open.value);
    let finding = member.finding("descriptors-exhausted").with_line(&open.line).with_line(&limit.line);
    (free < MIN_FREE_DESCRIPTORS).then(|| finding.with_text("open", open.value).with_text("limit", &limit.value.value))
}
