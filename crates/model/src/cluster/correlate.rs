//! Compares the logs of all nodes to find what no single log shows.
//!
//! Takes the summarizers and returns their logs, grouped into clusters, with aligned clocks and with inferred events
//! such as a clock offset, a duplicate address or a split brain.

mod alignment;
mod duplicate_bootstrap;
pub mod grouping;
pub(crate) mod lineage;
mod non_members;
pub mod resolve;
mod union_find;
mod zones;

use std::collections::BTreeSet;

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::vocabulary::ClockDirection;

use crate::clock::ClockSegment;
use crate::hash::HashMap;
use crate::identity::address_source;
use crate::ids::ClusterId;
use crate::log::Log;
use crate::process::EvidenceLine;
use crate::retain::{Summarizer, extract_captures};
use crate::thresholds::{CLOCK_SKEW, MAX_CONNECT_TIME};
use alignment::align;
use duplicate_bootstrap::{DuplicateBootstrap, find_duplicate_bootstraps};
use grouping::{disambiguate_names, group_logs};
use lineage::{DataLineage, OngoingSplit, SplitBrain, find_split_brains, ongoing_splits};
use zones::{align_by_zone, clock_errors, report_zones};

/// Finishes all logs: assigns clusters, adds inferred events to the logs they concern, and converts all times to
/// cluster time. The [`crate::cluster::ClusterModel`] only reads the result.
pub fn correlate(mut summarizers: Vec<Summarizer<'_>>) -> Vec<Log> {
    let label_of = |summarizer: &Summarizer<'_>| (summarizer.log.cluster_label.clone(), summarizer.log.known_cluster);
    let labels = BTreeSet::from_iter(summarizers.iter().map(label_of));
    if labels.iter().filter(|label| **label != (None, None)).count() < 2 {
        return compare_all(summarizers);
    }
    // Logs with different labels are separate clusters, even if their names and addresses match.
    let mut logs: Vec<Log> = Vec::new();
    for label in labels {
        let first_cluster = logs.iter().map(|log| log.cluster.index() + 1).max().unwrap_or(0);
        let labeled_logs =
            compare_all(summarizers.extract_if(.., |summarizer| label_of(summarizer) == label).collect());
        for log in labeled_logs {
            logs.push(Log { cluster: ClusterId::new(first_cluster + log.cluster.index()), ..log });
        }
    }
    disambiguate_names(&mut logs.iter_mut().collect::<Vec<_>>());
    logs
}

/// Runs all comparisons on logs that have no conflicting cluster labels.
fn compare_all(mut summarizers: Vec<Summarizer<'_>>) -> Vec<Log> {
    for summarizer in &mut summarizers {
        let last = summarizer.log.last_time;
        summarizer.log.identity.finish(last);
        summarizer.discard_clock_steps_if_reversed();
        summarizer.add_accepted_replica_retry();
    }
    align_clocks(&mut summarizers);
    group_logs(&mut summarizers.iter_mut().map(|summarizer| &mut summarizer.log).collect::<Vec<_>>());
    merge_duplicate_bootstraps(&mut summarizers);
    infer_events(&mut summarizers);
    extract_captures(&mut summarizers);
    let mut logs: Vec<Log> = summarizers.into_iter().map(|summarizer| summarizer.log).collect();
    let zones = report_zones(&logs);
    for log in &mut logs {
        log.report_zone = zones.get(&log.cluster).cloned();
        log.correct_times();
    }
    logs
}

/// Minimum number of anchors that a clock offset must be based on to be reported.
const MIN_ANCHORS: usize = 2;

/// Sets the clock correction of each log, and adds `Event::ClockOffset` where the offset is significant and is not that
/// of a time zone.
fn align_clocks(summarizers: &mut [Summarizer<'_>]) {
    let anchors: Vec<_> = summarizers.iter().map(|summarizer| summarizer.log.event_log.anchors()).collect();
    let clocks = align(&anchors);
    for (summarizer, clock) in summarizers.iter_mut().zip(clocks) {
        summarizer.log.clock = clock;
    }
    align_by_zone(&mut Vec::from_iter(summarizers.iter_mut().map(|summarizer| &mut summarizer.log)));

    let logs: Vec<&Log> = summarizers.iter().map(|summarizer| &summarizer.log).collect();
    let mut errors = Vec::new();
    for Summarizer { table, log, .. } in summarizers.iter() {
        let has_step = table.event_signatures("clock-step").any(|step| !log.bursts_of(step.match_id).is_empty());
        errors.push(clock_errors(log, &logs, has_step));
    }

    for (summarizer, segments) in summarizers.iter_mut().zip(errors) {
        if let Some(event) = significant_offset(segments)
            && let Some((file, line, text)) = summarizer.log.last_line.clone()
        {
            let time = summarizer.log.last_time;
            summarizer.add_inferred_event(&event, (file, line), time, &text);
        }
    }
}

/// Returns an `Event::ClockOffset` for the largest offset that has enough anchors, if it exceeds the tolerated skew.
fn significant_offset(segments: Vec<ClockSegment>) -> Option<Event> {
    let measured = segments.into_iter().filter(|segment| segment.anchor_count >= MIN_ANCHORS);
    let worst = measured.max_by(|left, right| left.offset_seconds.abs().total_cmp(&right.offset_seconds.abs()))?;
    let is_significant = worst.offset_seconds.abs() - worst.spread_seconds > CLOCK_SKEW.as_seconds_f64();
    if !is_significant {
        return None;
    }

    Some(Event::ClockOffset {
        seconds: worst.offset_seconds.abs().round() as i64,
        direction: if worst.offset_seconds < 0.0 { ClockDirection::Ahead } else { ClockDirection::Behind },
        spread: worst.spread_seconds.ceil() as i64,
    })
}

/// Merges nodes that each bootstrapped a cluster of the same name, and reports it. They were meant to be one cluster
/// although they share no UUID.
fn merge_duplicate_bootstraps(summarizers: &mut [Summarizer<'_>]) {
    let logs: Vec<&Log> = summarizers.iter().map(|summarizer| &summarizer.log).collect();
    for DuplicateBootstrap { log, first, event, proof: EvidenceLine { position, text } } in
        find_duplicate_bootstraps(&logs)
    {
        let (own_cluster, peer_cluster) = (summarizers[log].log.cluster, summarizers[first].log.cluster);
        for summarizer in
            summarizers.iter_mut().filter(|summarizer| summarizer.log.cluster == own_cluster.max(peer_cluster))
        {
            summarizer.log.cluster = own_cluster.min(peer_cluster);
        }
        summarizers[log].add_inferred_event(&event, (position.file, position.line), position.time, &text);
    }
}

/// Adds events for duplicate addresses and concurrent primary components.
fn infer_events(summarizers: &mut [Summarizer<'_>]) {
    for (index, peer, address, EvidenceLine { position, text }) in find_duplicate_addresses(summarizers) {
        let event = Event::DuplicateAddress { address: address.into(), peer: peer.into() };
        summarizers[index].add_inferred_event(&event, (position.file, position.line), position.time, &text);
    }
    let logs: Vec<&Log> = summarizers.iter().map(|summarizer| &summarizer.log).collect();
    let lineages: Vec<DataLineage<'_>> = logs.iter().map(|log| DataLineage::from_log(log)).collect();
    let divergences: Vec<(usize, Event, EvidenceLine)> = find_split_brains(&logs, &lineages)
        .into_iter()
        .map(|SplitBrain { log, peer, seconds, proof }| {
            (log, Event::TwoPrimaries { peer: peer.into(), seconds: Some(seconds) }, proof)
        })
        .collect();
    let ongoing = describe_ongoing_splits(&logs, &ongoing_splits(&logs, &lineages), &divergences);
    for (log, event, EvidenceLine { position, text }) in divergences {
        summarizers[log].add_inferred_event(&event, (position.file, position.line), position.time, &text);
    }
    // Such a split lasts until the log ends, so the node's becoming synced after its view must not count as a recovery.
    for (log, event, first_line) in ongoing {
        summarizers[log].add_lasting_event(&event, first_line.as_ref());
    }
}

/// Returns a [`Event::TwoPrimaries`] and the line of the view for each log of a younger component, unless `found` already
/// reports that split.
fn describe_ongoing_splits(
    logs: &[&Log],
    ongoing: &[OngoingSplit],
    found: &[(usize, Event, EvidenceLine)],
) -> Vec<(usize, Event, Option<EvidenceLine>)> {
    let mut events: Vec<(usize, _, _)> = Vec::new();
    for split in ongoing {
        let log = logs[split.younger];
        let time_of = |line: &EvidenceLine| log.cluster_time(line.position.time);
        let is_reported = found
            .iter()
            .any(|(index, _, proof)| *index == split.younger && time_of(proof) >= Some(split.since - MAX_CONNECT_TIME));
        if is_reported || events.iter().any(|(index, ..)| *index == split.younger) {
            continue;
        }
        let lines = log.last_primary_view.iter().chain(log.history_lines.iter().rev().map(|kept| &kept.line));
        let view = lines.filter(|line| time_of(line) >= Some(split.since)).min_by_key(|line| time_of(line));
        let event = Event::TwoPrimaries { peer: logs[split.older].name().into(), seconds: None };
        events.push((split.younger, event, view.cloned()));
    }
    events
}

/// Finds addresses that two nodes of one cluster advertise. The node that used the address later is assumed to have
/// copied it.
///
/// Returns that node's log index, the name of the earlier node, the address and the line that advertises it.
fn find_duplicate_addresses(summarizers: &[Summarizer<'_>]) -> Vec<(usize, String, String, EvidenceLine)> {
    type Owner<'a> = (Option<NaiveDateTime>, &'a str);
    let logs = || summarizers.iter().map(|summarizer| &summarizer.log);

    let mut owners: HashMap<(ClusterId, &str), Vec<Owner<'_>>> = HashMap::default();
    for log in logs() {
        for (address, evidence) in &log.advertised_hosts {
            owners.entry((log.cluster, address.as_str())).or_default().push((printed_time(evidence), log.name()));
        }
    }

    let mut duplicates = Vec::new();
    for (index, log) in logs().enumerate() {
        for (address, evidence) in &log.advertised_hosts {
            let since = printed_time(evidence);
            let mut others = owners.get(&(log.cluster, address.as_str())).into_iter().flatten();
            let earlier = others.find(|other| other.1 != log.name() && **other < (since, log.name()));
            let owner = match earlier {
                Some((_, peer)) => Some(*peer),
                None => logs().find(|other| owns_address_by_option(other, log, address, since)).map(Log::name),
            };
            duplicates.extend(owner.map(|peer| (index, peer.to_owned(), address.clone(), evidence.clone())));
        }
    }
    duplicates
}

/// Returns whether the node of `owner` had `address` on another host when the node of `claimant` advertised it at `at`.
///
/// A node that has never needed an IST shows its address only among its options. Servers on one host share it, but then
/// the claimant has also met a peer at that address.
fn owns_address_by_option(owner: &Log, claimant: &Log, address: &str, at: Option<NaiveDateTime>) -> bool {
    let base_host = owner.identity.addresses.facts_for(address_source::BASE_HOST).next_back();
    let has_address = base_host.is_some_and(|host| host.value == address && printed_time(&host.first_line) <= at);
    let is_peer = owner.cluster == claimant.cluster && owner.name() != claimant.name();

    has_address
        && owner.last_time.map(|time| time.utc_or_local()) >= at
        && owner.advertised_hosts.is_empty()
        && is_peer
        && claimant.identity.peers.facts_for(address).next().is_none()
}

/// Returns the time of a line without clock correction.
fn printed_time(line: &EvidenceLine) -> Option<NaiveDateTime> {
    line.position.time.map(|time| time.utc_or_local())
}
