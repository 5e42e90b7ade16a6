//! Compares the logs of all nodes to find what no single log shows.
//!
//! Takes the collectors and returns their logs, grouped into clusters, with aligned clocks and with inferred events
//! such as a clock offset, a node that went silent, a duplicate address or a split brain.

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::line_prefix::{Level, parse_line_prefix};
use galera_rca_log::parse::vocabulary::{ClockDirection, ProcessEnding};
use galera_rca_rules::table::RuleTable;

use super::burst::Burst;
use super::clock::align;
use super::cluster::ClusterModel;
use super::cluster::lineage::{DataLineage, OngoingSplit, SplitBrain, find_split_brains, ongoing_splits};
use super::cluster::thresholds::{CLOCK_SKEW, EvsTimeouts, MAX_CONNECT_TIME};
use super::collect::{Collector, extract_captures};
use super::data_events::add_data_events;
use super::duplicate_bootstrap::{DuplicateBootstrap, find_duplicate_bootstraps};
use super::grouping::{disambiguate_names, group_logs};
use super::hash::HashMap;
use super::log::Log;
use super::process::{EvidenceLine, LinePosition};
use super::quorum_events;
use super::state::OperationalState;
use super::time_zone::{align_by_zone, clock_errors, report_zones};
use crate::ids::ClusterId;

/// Finishes all logs: assigns clusters, adds inferred events to the logs they concern, and converts all times to
/// cluster time.
pub fn compare(mut collectors: Vec<Collector<'_>>) -> Vec<Log> {
    let labels: BTreeSet<Option<String>> =
        collectors.iter().map(|collector| collector.log.cluster_label.clone()).collect();
    if labels.iter().flatten().count() < 2 {
        return compare_all(collectors);
    }
    // Logs with different cluster labels in an export are separate clusters, even if their names and addresses match.
    let mut logs: Vec<Log> = Vec::new();
    for label in labels {
        let first_cluster = logs.iter().map(|log| log.cluster.index() + 1).max().unwrap_or(0);
        let labeled_logs =
            compare_all(collectors.extract_if(.., |collector| collector.log.cluster_label == label).collect());
        for log in labeled_logs {
            logs.push(Log { cluster: ClusterId::new(first_cluster + log.cluster.index()), ..log });
        }
    }
    disambiguate_names(&mut logs.iter_mut().collect::<Vec<_>>());
    logs
}

/// Runs all comparisons on logs that have no conflicting cluster labels.
fn compare_all(mut collectors: Vec<Collector<'_>>) -> Vec<Log> {
    for collector in &mut collectors {
        let last = collector.log.last_time;
        collector.log.identity.finish(last);
        collector.discard_clock_steps_if_reversed();
        collector.add_accepted_replica_retry();
    }
    align_clocks(&mut collectors);
    group_logs(&mut collectors.iter_mut().map(|collector| &mut collector.log).collect::<Vec<_>>());
    merge_duplicate_bootstraps(&mut collectors);
    // The model needs the logs in one slice, so they are lent to it.
    let logs: Vec<Log> = collectors.iter_mut().map(|collector| std::mem::take(&mut collector.log)).collect();
    let is_needed = logs.len() > 1 || logs.iter().any(quorum_events::has_records);
    let model = ClusterModel::new(if is_needed { &logs } else { &[] });
    let (silent_logs, deaths) = (find_silent_logs(&model), find_silent_deaths(&model));
    let derived = quorum_events::derive_events(&model);
    let zones = report_zones(&logs);
    for (collector, log) in collectors.iter_mut().zip(logs) {
        collector.log = Log { report_zone: zones.get(&log.cluster).cloned(), ..log };
    }
    for event in &derived {
        collectors[event.log.index()].add_derived_event(event);
    }
    infer_events(&mut collectors, silent_logs);
    extract_captures(&mut collectors);
    let table = collectors.first().map(|collector| collector.table);
    let mut logs: Vec<Log> = collectors.into_iter().map(|collector| collector.log).collect();
    logs.iter_mut().for_each(Log::correct_times);
    if let Some(table) = table {
        date_silent_deaths(table, &mut logs, &deaths);
        add_data_events(table, &mut logs, &[]);
    }
    logs
}

/// A server that ended without logging it, long after its last line.
struct SilentDeath {
    /// Index of the server's log.
    log: usize,
    /// The cluster time of its last line.
    last_line: NaiveDateTime,
    /// The cluster time at which a peer lost it.
    noticed: NaiveDateTime,
}

/// Finds the servers that had been idle for some time when their peers lost them.
fn find_silent_deaths(model: &ClusterModel<'_>) -> Vec<SilentDeath> {
    let mut deaths = Vec::new();
    for node in model.nodes() {
        let Some((id, log)) = node.log.zip(model.log_of(node)) else { continue };
        for interval in node.intervals.iter().filter(|interval| interval.state.has_ended()) {
            if let Some((last_line, noticed)) = interval.not_before.zip(interval.start.at)
                && noticed - last_line > EvsTimeouts::of(log).impact_window()
            {
                deaths.push(SilentDeath { log: id.index(), last_line, noticed });
            }
        }
    }
    deaths
}

/// Moves each inferred end of a process to the time at which peers noticed it, so that rules find the peers' lines near
/// it. The printed time of the evidence stays that of the server's last line.
fn date_silent_deaths(table: &RuleTable, logs: &mut [Log], deaths: &[SilentDeath]) {
    for death in deaths {
        for signature in table.event_signatures("process-ended") {
            let Some(bursts) = logs[death.log].bursts.get_mut(&signature.match_id) else { continue };
            for at in bursts.list.iter_mut().flat_map(Burst::times_mut).filter(|at| **at == Some(death.last_line)) {
                *at = Some(death.noticed);
            }
        }
    }
}

/// Minimum number of anchors that a clock offset must be based on to be reported.
const MIN_ANCHORS: usize = 2;

/// Sets the clock correction of each log, and adds `Event::ClockOffset` where the offset is significant and is not that
/// of a time zone.
fn align_clocks(collectors: &mut [Collector<'_>]) {
    let anchors: Vec<_> = collectors.iter().map(|collector| collector.log.event_log.anchors()).collect();
    let clocks = align(&anchors);
    for (collector, clock) in collectors.iter_mut().zip(clocks) {
        collector.log.clock = clock;
    }
    align_by_zone(&mut Vec::from_iter(collectors.iter_mut().map(|collector| &mut collector.log)));
    let logs: Vec<&Log> = collectors.iter().map(|collector| &collector.log).collect();
    let mut errors = Vec::new();
    for Collector { table, log, .. } in collectors.iter() {
        let has_step = table.event_signatures("clock-step").any(|step| !log.bursts_of(step.match_id).is_empty());
        errors.push(clock_errors(log, &logs, has_step));
    }
    for (collector, segments) in collectors.iter_mut().zip(errors) {
        let worst = segments.into_iter().filter(|segment| segment.anchor_count >= MIN_ANCHORS);
        let worst = worst.max_by(|left, right| left.offset_seconds.abs().total_cmp(&right.offset_seconds.abs()));
        if let Some(segment) =
            worst.filter(|segment| segment.offset_seconds.abs() - segment.spread_seconds > CLOCK_SKEW.as_seconds_f64())
        {
            let direction = if segment.offset_seconds < 0.0 { ClockDirection::Ahead } else { ClockDirection::Behind };
            let event = Event::ClockOffset {
                seconds: segment.offset_seconds.abs().round() as i64,
                direction,
                spread: segment.spread_seconds.ceil() as i64,
            };
            if let Some((file, line, text)) = collector.log.last_line.clone() {
                let time = collector.log.last_time;
                collector.add_inferred_event(&event, (file, line), time, &text);
            }
        }
    }
}

/// Merges nodes that each bootstrapped a cluster of the same name, and reports it. They were meant to be one cluster
/// although they share no UUID.
fn merge_duplicate_bootstraps(collectors: &mut [Collector<'_>]) {
    let logs: Vec<&Log> = collectors.iter().map(|collector| &collector.log).collect();
    for DuplicateBootstrap { log, first, event, proof: EvidenceLine { position, text } } in
        find_duplicate_bootstraps(&logs)
    {
        let (own_cluster, peer_cluster) = (collectors[log].log.cluster, collectors[first].log.cluster);
        for collector in
            collectors.iter_mut().filter(|collector| collector.log.cluster == own_cluster.max(peer_cluster))
        {
            collector.log.cluster = own_cluster.min(peer_cluster);
        }
        collectors[log].add_inferred_event(&event, (position.file, position.line), position.time, &text);
    }
}

/// Adds events for silent nodes, duplicate addresses and concurrent primary components.
/// `silent_logs` is the result of [`find_silent_logs`].
fn infer_events(collectors: &mut [Collector<'_>], silent_logs: Vec<(usize, bool)>) {
    let ongoing = ongoing_splits(&collectors.iter().map(|collector| &collector.log).collect::<Vec<_>>());
    for (index, died) in silent_logs {
        // A forced bootstrap lists the other component as lost, which does not show that its servers died.
        let died = died && !ongoing.iter().any(|split| split.older == index);
        let log = &collectors[index].log;
        if let Some((file, line, text)) = log.last_line.clone() {
            let event = Event::ProcessEnded { how: ProcessEnding::Silent };
            let time = log.last_time;
            if let Some(process) = collectors[index].log.processes.last_mut() {
                (process.ending, process.ended) = (ProcessEnding::Silent, Some(LinePosition { file, line, time }));
                process.lost_by_peers = died;
            }
            if died {
                collectors[index].add_inferred_event(&event, (file, line), time, &text);
            }
        }
    }
    for (index, peer, address, EvidenceLine { position, text }) in find_duplicate_addresses(collectors) {
        let event = Event::DuplicateAddress { address: address.into(), peer: peer.into() };
        collectors[index].add_inferred_event(&event, (position.file, position.line), position.time, &text);
    }
    let logs: Vec<&Log> = collectors.iter().map(|collector| &collector.log).collect();
    let lineages: Vec<DataLineage<'_>> = logs.iter().map(|log| DataLineage::from_log(log)).collect();
    let mut divergences: Vec<(usize, Event, EvidenceLine)> = find_split_brains(&logs, &lineages)
        .into_iter()
        .map(|SplitBrain { log, peer, seconds, proof }| {
            (log, Event::TwoPrimaries { peer: peer.into(), seconds: Some(seconds) }, proof)
        })
        .collect();
    add_ongoing_splits(&logs, &ongoing, &mut divergences);
    for (log, event, EvidenceLine { position, text }) in divergences {
        collectors[log].add_inferred_event(&event, (position.file, position.line), position.time, &text);
    }
}

/// Adds a [`Event::TwoPrimaries`] for each log of a younger component, unless `found` already reports that split.
fn add_ongoing_splits(logs: &[&Log], ongoing: &[OngoingSplit], found: &mut Vec<(usize, Event, EvidenceLine)>) {
    for split in ongoing {
        let log = logs[split.younger];
        let is_reported = found.iter().any(|(index, _, proof)| {
            *index == split.younger && log.cluster_time(proof.position.time) >= Some(split.since - MAX_CONNECT_TIME)
        });
        if is_reported {
            continue;
        }
        let event = Event::TwoPrimaries { peer: logs[split.older].name().into(), seconds: None };
        if let Some(view) = &log.last_primary_view {
            found.push((split.younger, event.clone(), view.clone()));
        }
        // The split lasts until the log ends, so the node's becoming synced after that view must not count as a recovery.
        if let Some((file, line, text)) = &log.last_line {
            let position = LinePosition { file: *file, line: *line, time: log.last_time };
            found.push((split.younger, event, EvidenceLine::new(position, text)));
        }
    }
}

/// Finds logs whose last process has no recorded end while the logs of its peers continue. Returns each log's index and
/// whether peers lost the node after its last line.
///
/// A log that ends with an error is not counted as silent: that server aborted, even if it did not log so.
fn find_silent_logs(model: &ClusterModel<'_>) -> Vec<(usize, bool)> {
    let mut cluster_ends: BTreeMap<ClusterId, Option<NaiveDateTime>> = BTreeMap::new();
    // The log of a host or of Pacemaker continues while a server is idle, so only server logs are compared.
    let is_server_log =
        |log: &&Log| log.last_process().is_some() || log.files.iter().any(|file| file.prefixed_lines > 0);
    for log in model.nodes().filter_map(|node| model.log_of(node)).filter(is_server_log) {
        let end = cluster_ends.entry(log.cluster).or_default();
        *end = log.end_time().max(*end);
    }
    let mut silent = Vec::new();
    for node in model.nodes() {
        let Some((id, log)) = node.log.zip(model.log_of(node)) else { continue };
        let Some((process, log_end)) = log.processes.last().zip(log.end_time()) else { continue };
        let is_running = process.is_running() && process.availability.last().is_some();
        let last_level = log.last_line.as_ref().and_then(|(_, _, text)| parse_line_prefix(text)?.level);
        if !is_running || log.is_growing || last_level == Some(Level::Error) {
            continue;
        }
        let mut later =
            node.intervals.iter().rev().take_while(|interval| interval.start.at > Some(log_end + CLOCK_SKEW));
        let is_lost =
            later.any(|interval| interval.state.has_ended() || interval.state == OperationalState::Disconnected);
        let cluster_end = cluster_ends.get(&log.cluster).copied().flatten();
        let peers_continue = cluster_end >= Some(log_end + EvsTimeouts::of(log).suspect * 2);
        if is_lost || peers_continue {
            silent.push((id.index(), is_lost));
        }
    }
    silent
}

/// Finds addresses that two nodes of one cluster advertise. The node that used the address later is assumed to have
/// copied it.
///
/// Returns that node's log index, the name of the earlier node, the address and the line that advertises it.
fn find_duplicate_addresses(collectors: &[Collector<'_>]) -> Vec<(usize, String, String, EvidenceLine)> {
    let since = |evidence: &EvidenceLine| evidence.position.time.map(|time| time.utc_or_local());
    let logs = || collectors.iter().map(|collector| &collector.log).enumerate();
    type Owner<'a> = (Option<NaiveDateTime>, &'a str);
    let mut owners: HashMap<(ClusterId, &str), Vec<Owner<'_>>> = HashMap::default();
    for (_, log) in logs() {
        for (address, evidence) in &log.advertised_hosts {
            owners.entry((log.cluster, address.as_str())).or_default().push((since(evidence), log.name()));
        }
    }
    let mut duplicates = Vec::new();
    for (index, log) in logs() {
        for (address, evidence) in &log.advertised_hosts {
            let claimant = (since(evidence), log.name());
            let mut others = owners.get(&(log.cluster, address.as_str())).into_iter().flatten();
            let owner = others.find(|other| other.1 != claimant.1 && **other < claimant);
            duplicates.extend(owner.map(|(_, peer)| (index, (*peer).to_owned(), address.clone(), evidence.clone())));
        }
    }
    duplicates
}
