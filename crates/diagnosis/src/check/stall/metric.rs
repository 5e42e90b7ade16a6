//! Computes the metrics that stall conditions test, each with the input line that supports it.
//!
//! Metrics come from status variables, process lists, locks and host statistics. A metric whose inputs are missing has
//! no value, which is not an error.

use std::collections::BTreeMap;
use std::path::Path;

use galera_rca_model::identity::id::host_of;
use galera_rca_node::activity::host::{CounterRatio, HostMetric, HostMetricValue};
use galera_rca_node::activity::session::{HeldLock, InputPosition, Transaction};
use galera_rca_node::configuration::ProviderOptionSet;
use galera_rca_node::status::StatusSnapshot;
use galera_rca_rules::tables::stall_condition::{ConnectionColumn, Metric, NodeMeasure};

use super::sample::{NodeSample, SampledConnection};

/// An input line that is cited as evidence of a stall.
#[derive(Clone, Debug, Default)]
pub(crate) struct StallCitation {
    pub node: String,
    pub position: InputPosition,
    pub text: String,
    /// A value computed from the line, such as a rate. May be empty.
    pub note: String,
    /// The database table that the line refers to. May be empty.
    pub table: String,
}

/// One value of a metric, as text, and the line that it comes from.
#[derive(Clone, Debug)]
pub(crate) struct MetricValue {
    pub text: String,
    pub citation: Option<StallCitation>,
}

impl MetricValue {
    fn new(value: impl ToString, citation: Option<StallCitation>) -> Self {
        Self { text: value.to_string(), citation }
    }

    /// Creates a value and notes it in the citation, rounded and followed by `unit`.
    fn with_note(value: f64, citation: Option<StallCitation>, unit: &str) -> Self {
        let separator = if unit.starts_with('%') { "" } else { " " };
        Self::new(value, citation.map(|cited| StallCitation { note: format!("{value:.0}{separator}{unit}"), ..cited }))
    }
}

impl StallCitation {
    fn new(node: &NodeSample, position: &InputPosition, text: String) -> Self {
        Self { node: node.name.clone(), position: position.clone(), text, ..Self::default() }
    }

    /// Cites the process list row of a connection: its ID, user, time, state and statement.
    pub(crate) fn for_connection(node: &NodeSample, connection: &SampledConnection) -> Self {
        let process = &connection.process;
        let state = if process.state.is_empty() { &process.command } else { &process.state };
        let text =
            format!("{} | {} | {} s | {state} | {}", process.id, process.user, process.time.floor(), process.statement);
        Self::new(node, &process.position, text.trim_end_matches([' ', '|']).to_owned())
    }

    /// Cites the row of a lock: its connection, mode and table.
    pub(crate) fn for_lock(node: &NodeSample, lock: &HeldLock) -> Self {
        let text = format!(
            "{} | {} | {}",
            lock.connection.map(|id| id.to_string()).unwrap_or_default(),
            lock.mode,
            lock.table
        );
        Self { table: lock.table.clone(), ..Self::new(node, &lock.position, text.trim_matches([' ', '|']).to_owned()) }
    }

    /// Cites the line of a variable in the latest snapshot that has it.
    pub(crate) fn for_variable(node: &NodeSample, name: &str) -> Option<Self> {
        variable_value(node, node.snapshot_with(name)?, name)?.citation
    }

    fn for_host_metric(node: &NodeSample, metric: &HostMetric) -> Option<Self> {
        Some(Self::new(node, &metric.position, metric.text.clone()))
    }
}

/// Returns the values of `metric` for a node, or for one of its connections. Empty if the metric is unknown. Only lock
/// metrics can have several values.
pub(crate) fn metric_values(
    metric: &Metric,
    node: &NodeSample,
    connection: Option<&SampledConnection>,
    all_nodes: &[NodeSample],
) -> Vec<MetricValue> {
    Vec::from_iter(match metric {
        Metric::Status(name) => node.snapshot_with(name).and_then(|last| variable_value(node, last, name)),
        Metric::Previous(name) => node.baseline.as_ref().and_then(|first| variable_value(node, first, name)),
        Metric::Rate(name) => node
            .rate(name)
            .map(|rate| MetricValue::with_note(rate, StallCitation::for_variable(node, name), "more per second")),
        Metric::Measure(kind) => node_metric(*kind, node, all_nodes),
        Metric::Column(kind) => {
            return connection
                .map(|connection| connection_metric(*kind, connection, node, all_nodes))
                .unwrap_or_default();
        }
    })
}

fn variable_value(node: &NodeSample, snapshot: &StatusSnapshot, name: &str) -> Option<MetricValue> {
    let variable = snapshot.get(name)?;
    let place = InputPosition { input: snapshot.input.as_str().into(), line: variable.line };
    Some(MetricValue::new(&variable.value, Some(StallCitation::new(node, &place, variable.text.clone()))))
}

fn connection_metric(
    kind: ConnectionColumn,
    connection: &SampledConnection,
    node: &NodeSample,
    all_nodes: &[NodeSample],
) -> Vec<MetricValue> {
    let (process, transaction) = (&connection.process, connection.transaction.as_ref());
    let text_value = |text: &str| Some(MetricValue::new(text, None));
    let number = |number: f64| MetricValue::new(number, None);
    let of_transaction = |value: Option<f64>| transaction_value(node, connection, value?);

    Vec::from_iter(match kind {
        ConnectionColumn::Kind if process.is_applier() => text_value("applier"),
        ConnectionColumn::Kind if process.is_sampler() => text_value("sampler"),
        ConnectionColumn::Kind => text_value(if process.is_system() { "system" } else { "client" }),
        ConnectionColumn::User => text_value(&process.user),
        ConnectionColumn::Command => text_value(&process.command),
        ConnectionColumn::State => text_value(&process.state),
        ConnectionColumn::Statement => text_value(connection.statement()),
        ConnectionColumn::WaitsFor => text_value(connection.waits_for().as_str()),
        ConnectionColumn::Time => Some(number(process.time)),
        ConnectionColumn::Age => of_transaction(connection.transaction_age_secs()),
        ConnectionColumn::RowsLocked => of_transaction(transaction.map(|transaction| transaction.rows_locked)),
        ConnectionColumn::RowsModified => of_transaction(transaction.map(|transaction| transaction.rows_modified)),
        ConnectionColumn::LockedPerModified => {
            of_transaction(transaction.map(|transaction| transaction.rows_locked / transaction.rows_modified.max(1.0)))
        }
        ConnectionColumn::Lead => node.longest_wait_secs.map(|wait| number(connection.age_secs() - wait)),
        ConnectionColumn::WaitingKin => {
            Some(MetricValue::new(node.waiting_by_user.get(&process.user).unwrap_or(&0), None))
        }
        ConnectionColumn::Apart => {
            let applied = node.peers(all_nodes).filter_map(|peer| peer.longest_apply_secs).max_by(f64::total_cmp);
            applied.map(|age| number((process.time - age).abs()))
        }
        ConnectionColumn::FromPause => node.pause_secs().map(|pause| number((process.time - pause).abs())),
        ConnectionColumn::UnstreamedRows => {
            of_transaction(transaction.and_then(|transaction| unstreamed_rows(transaction, node, all_nodes)))
        }
        ConnectionColumn::Blocks => blocked_transactions(node, connection),
        ConnectionColumn::Lock | ConnectionColumn::WantedLock => {
            let locks =
                connection.locks.iter().filter(|lock| kind == ConnectionColumn::Lock || node.is_lock_awaited(lock));
            return locks.map(|lock| MetricValue::new(&lock.mode, Some(StallCitation::for_lock(node, lock)))).collect();
        }
    })
}

/// Returns `value` with a citation of the connection's transaction, or `None` if it has no transaction.
fn transaction_value(node: &NodeSample, connection: &SampledConnection, value: f64) -> Option<MetricValue> {
    let Transaction { rows_locked, rows_modified, position, .. } = connection.transaction.as_ref()?;
    let text = format!("{} | {rows_locked} rows locked | {rows_modified} modified", connection.process.id);
    Some(MetricValue::new(value, Some(StallCitation::new(node, position, text))))
}

/// Counts the lock waits that a connection causes, and cites the first. Returns `None` if there is none.
fn blocked_transactions(node: &NodeSample, connection: &SampledConnection) -> Option<MetricValue> {
    let wait = connection.blocks.first()?;
    let id = connection.process.id;
    let text = format!("transaction {} waits for {} of connection {id}", wait.waiting, wait.blocking);
    let table = node.activity.row_tables.get(&wait.blocking).cloned().unwrap_or_default();
    let citation = StallCitation { table, ..StallCitation::new(node, &wait.position, text) };
    Some(MetricValue::new(connection.blocks.len(), Some(citation)))
}

/// Computes a derived metric of `node`. Returns `None` if its inputs are missing.
pub(crate) fn node_metric(kind: NodeMeasure, node: &NodeSample, all_nodes: &[NodeSample]) -> Option<MetricValue> {
    match kind {
        NodeMeasure::Paused => {
            let paused = flow_control_paused_percent(node)?;
            Some(derived_value(node, paused, "wsrep_flow_control_paused_ns", "% of the time"))
        }
        NodeMeasure::OwnPauses => own_pauses_percent(node),
        NodeMeasure::Delay => replication_delay_ms(node),
        NodeMeasure::Conflicts => conflicts_percent(node),
        NodeMeasure::ScannedPerChange => rows_scanned_per_change(node),
        NodeMeasure::Connected => share_of(node, "threads_connected", "max_connections", "% of max_connections"),
        NodeMeasure::Running => share_of(node, "threads_running", "threads_connected", "% of the connections"),
        NodeMeasure::FcLimit => fc_limit(node),
        NodeMeasure::Unseen => Some(MetricValue::new(unsampled_member_count(node, all_nodes)?, None)),
        NodeMeasure::LoggedSst => Some(MetricValue::new(u8::from(node.has_logged_sst), None)),
        NodeMeasure::Silence => {
            let (place, why) = node.activity.connection_failure.as_ref()?;
            Some(MetricValue::new(why, Some(StallCitation::new(node, place, why.clone()))))
        }
        NodeMeasure::CpuPressure => pressure(node, "cpu"),
        NodeMeasure::IoPressure => pressure(node, "io"),
        NodeMeasure::MemoryPressure => pressure(node, "memory"),
        NodeMeasure::Throttled => cpu_throttled_percent(node),
        NodeMeasure::FullDisk => full_disk(node),
        NodeMeasure::RemoteBlockers => remote_blockers(node),
        NodeMeasure::MostLoss => packet_loss_by_peer(node, all_nodes).pop(),
        NodeMeasure::LeastLoss => {
            let links = packet_loss_by_peer(node, all_nodes);
            if links.len() > 1 { links.into_iter().next() } else { None }
        }
    }
}

/// Returns a value that was computed from `variable`, and cites that variable with the value as a note.
fn derived_value(node: &NodeSample, value: f64, variable: &str, unit: &str) -> MetricValue {
    MetricValue::with_note(value, StallCitation::for_variable(node, variable), unit)
}

/// Returns `part` as a percentage of `whole`, up to 100, or `None` unless `whole` is positive.
fn percent_of(part: f64, whole: f64) -> Option<f64> {
    (whole > 0.0).then(|| (100.0 * part / whole).min(100.0))
}

/// Returns the variable `part` as a percentage of the variable `whole`.
fn share_of(node: &NodeSample, part: &str, whole: &str, unit: &str) -> Option<MetricValue> {
    let percent = percent_of(node.number(part)?, node.number(whole)?)?;
    Some(derived_value(node, percent, part, unit))
}

/// Adds up the increases of those `counters` that are known.
fn total_increase(node: &NodeSample, counters: &[&str]) -> f64 {
    counters.iter().filter_map(|name| node.counter_increase(name)).sum()
}

/// Returns the percentage of the flow control pauses that `node` has requested itself.
fn own_pauses_percent(node: &NodeSample) -> Option<MetricValue> {
    const SENT: &str = "wsrep_flow_control_sent";
    let percent = percent_of(node.counter_increase(SENT)?, node.counter_increase("wsrep_flow_control_recv")?)?;
    Some(derived_value(node, percent, SENT, "% of the pauses"))
}

/// Returns by how much the mean latency of group messages exceeds what the distance between the nodes explains, which is
/// twice the minimum. The citation notes the mean.
fn replication_delay_ms(node: &NodeSample) -> Option<MetricValue> {
    /// Two round trips between the most distant sites, which take about 350 ms each.
    const MAX_DISTANCE_MS: f64 = 700.0;

    let (mean, min) = replication_latency_ms(node)?;
    let citation = derived_value(node, mean, "wsrep_evs_repl_latency", "ms per message").citation;
    Some(MetricValue::new(mean - (2.0 * min).min(MAX_DISTANCE_MS), citation))
}

/// Returns the percentage of local transactions that failed certification or were aborted by an applier.
fn conflicts_percent(node: &NodeSample) -> Option<MetricValue> {
    let lost = total_increase(node, &["wsrep_local_cert_failures", "wsrep_local_bf_aborts"]);
    let percent = percent_of(lost, lost + node.counter_increase("wsrep_replicated")?)?;
    Some(derived_value(node, percent, "wsrep_local_bf_aborts", "% lost"))
}

/// Returns how many rows table scans have read for each row that was updated or deleted.
fn rows_scanned_per_change(node: &NodeSample) -> Option<MetricValue> {
    const SCANNED: &str = "handler_read_rnd_next";
    let scanned = node.counter_increase(SCANNED)?;
    let changed = total_increase(node, &["handler_delete", "handler_update"]);
    (changed > 0.0).then(|| derived_value(node, scanned / changed, SCANNED, "rows read per changed row"))
}

/// Returns the percentage of the time between the two snapshots during which flow control paused replication.
pub fn flow_control_paused_percent(node: &NodeSample) -> Option<f64> {
    node.rate("wsrep_flow_control_paused_ns").map(|nanos| (nanos / 1e7).min(100.0))
}

/// Returns how many members of the node's cluster are missing from `all_nodes`, or `None` if the cluster size is
/// unknown. Arbitrators, which have an empty address and no tables, are not counted.
pub(crate) fn unsampled_member_count(node: &NodeSample, all_nodes: &[NodeSample]) -> Option<f64> {
    let reporter = std::iter::once(node)
        .chain(node.peers(all_nodes))
        .find(|sample| sample.snapshot_with("wsrep_cluster_size").is_some())?;
    let listed = reporter.text("wsrep_incoming_addresses").filter(|_| reporter.members().next().is_some());
    let arbitrators = listed.map_or(0, |list| list.split(',').filter(|address| address.is_empty()).count());
    Some(reporter.number("wsrep_cluster_size")? - (arbitrators + 1 + node.peers(all_nodes).count()) as f64)
}

/// Returns the mean latency of group messages between the two snapshots, and the minimum of the current reporting
/// period, in milliseconds. Returns `None` if there were too few messages.
///
/// Slow commits leave only a few messages between two snapshots. Their mean then counts only as far as the earlier
/// messages confirm it, without the slowest one: each join delays one message by a second.
pub fn replication_latency_ms(node: &NodeSample) -> Option<(f64, f64)> {
    const NAME: &str = "wsrep_evs_repl_latency";
    /// With fewer messages, a single late one would dominate the mean.
    const MIN_MESSAGES: f64 = 10.0;
    let parse = |text: &str| {
        <[f64; 5]>::try_from(text.split('/').filter_map(|field| field.parse().ok()).collect::<Vec<_>>()).ok()
    };
    let [min, mean, max, _, count] = parse(node.text(NAME)?)?;
    let [old_min, old_mean, old_max, _, old_count] = parse(node.baseline.as_ref()?.text(NAME)?)?;
    // The provider resets these statistics every minute.
    let is_same_period = count >= old_count && min <= old_min && max >= old_max;
    let (old_sum, sum) = (old_mean * old_count, mean * count);
    let (new_sum, new_count) = if is_same_period { (sum - old_sum, count - old_count) } else { (sum, count) };
    if new_count >= MIN_MESSAGES {
        return Some((1e3 * new_sum / new_count, 1e3 * min));
    }

    let total_count = old_count + new_count;
    let usual_mean = (old_sum + new_sum - max.max(old_max)) / (total_count - 1.0);
    (new_count >= 2.0 && total_count >= MIN_MESSAGES).then(|| (1e3 * usual_mean.min(new_sum / new_count), 1e3 * min))
}

/// Counts the blocking transactions that belong to no client of `node`, and cites the first. Returns `None` if there is none.
fn remote_blockers(node: &NodeSample) -> Option<MetricValue> {
    let first = node.remote_blockers().next()?;
    let Transaction { id, connection, rows_modified, .. } = first;
    let text = format!("transaction {id} | thread {connection}, not in the process list | {rows_modified} modified");
    let table = node.activity.row_tables.get(id).cloned().unwrap_or_default();
    let citation = StallCitation { table, ..StallCitation::new(node, &first.position, text) };
    Some(MetricValue::new(node.remote_blockers().count(), Some(citation)))
}

/// Returns how many more rows `origin` has modified than the most similar blocking transaction on a peer of `node`.
/// Returns `None` if each of those is larger or older than `origin`, and so cannot be a part of it.
fn unstreamed_rows(origin: &Transaction, node: &NodeSample, all_nodes: &[NodeSample]) -> Option<f64> {
    /// The nodes are sampled one after another, so their ages of one transaction differ by up to this many seconds.
    const MAX_SAMPLING_GAP_SECS: f64 = 5.0;
    let is_older = |part: &Transaction| match (part.age, origin.age) {
        (Some(part_age), Some(origin_age)) => part_age > origin_age + MAX_SAMPLING_GAP_SECS,
        _ => false,
    };
    let parts = node.peers(all_nodes).flat_map(NodeSample::remote_blockers).filter(|part| !is_older(part));
    parts.map(|part| origin.rows_modified - part.rows_modified).filter(|rows| *rows >= 0.0).min_by(f64::total_cmp)
}

fn fc_limit(node: &NodeSample) -> Option<MetricValue> {
    const OPTIONS: &str = "wsrep_provider_options";
    let limit = ProviderOptionSet::parse(node.text(OPTIONS)?).get("gcs.fc_limit")?.to_owned();
    Some(MetricValue::new(
        &limit,
        Some(StallCitation { text: format!("gcs.fc_limit = {limit}"), ..StallCitation::for_variable(node, OPTIONS)? }),
    ))
}

/// Returns the pressure stall percentage of `resource`. The server's own cgroup is preferred, since other processes on
/// the host may wait while the server does not.
fn pressure(node: &NodeSample, resource: &str) -> Option<MetricValue> {
    let readings = node.activity.host_metrics.iter().filter_map(|metric| match metric.value {
        HostMetricValue::Pressure { resource: of, is_cgroup: is_own, percent } if of == resource => {
            Some((is_own, percent, metric))
        }
        _ => None,
    });
    readings
        .max_by_key(|(is_own, ..)| *is_own)
        .map(|(_, percent, metric)| MetricValue::new(percent, StallCitation::for_host_metric(node, metric)))
}

/// Returns the percentage of CPU periods in which the cgroup was throttled between the last two readings.
fn cpu_throttled_percent(node: &NodeSample) -> Option<MetricValue> {
    let mut readings = node.activity.host_metrics.iter().rev().filter_map(|metric| match metric.value {
        HostMetricValue::Throttled(share) => Some((share, metric)),
        _ => None,
    });
    let ((last, metric), (before, _)) = (readings.next()?, readings.next()?);
    Some(MetricValue::with_note(
        last.percent_since(before)?,
        StallCitation::for_host_metric(node, metric),
        "% of the periods",
    ))
}

/// Returns a full file system that holds the data, binlog or temporary directory. Others are ignored, since mounted
/// images are always full.
fn full_disk(node: &NodeSample) -> Option<MetricValue> {
    let paths = || ["datadir", "log_bin_basename", "tmpdir"].into_iter().filter_map(|name| node.text(name));
    node.activity.host_metrics.iter().find_map(|metric| match &metric.value {
        HostMetricValue::DiskFull(mount) | HostMetricValue::InodesFull(mount)
            if paths().any(|path| Path::new(path).starts_with(mount)) =>
        {
            Some(MetricValue::new(mount, StallCitation::for_host_metric(node, metric)))
        }
        _ => None,
    })
}

/// Returns the packet loss in percent between `node` and each other member, lowest first. If both ends report a link,
/// the higher loss is used.
fn packet_loss_by_peer(node: &NodeSample, all_nodes: &[NodeSample]) -> Vec<MetricValue> {
    let mut worst: BTreeMap<&str, (f64, Option<StallCitation>)> = BTreeMap::new();
    let member = |to| {
        let listed = || node.members().map(host_of).find(|host| *host == host_of(to) && !node.has_address(to));
        node.peers(all_nodes).find(|peer| peer.has_address(to)).map(|peer| peer.name.as_str()).or_else(listed)
    };
    for endpoint in std::iter::once(node).chain(node.peers(all_nodes)) {
        for (to, loss, metric) in tcp_packet_loss(endpoint) {
            let other = if endpoint.name == node.name {
                member(to)
            } else {
                node.has_address(to).then_some(endpoint.name.as_str())
            };
            let Some(other) = other else { continue };
            let worst_so_far = worst.entry(other).or_default();
            if loss >= worst_so_far.0 {
                *worst_so_far = (loss, StallCitation::for_host_metric(endpoint, metric));
            }
        }
    }
    let mut links: Vec<_> = worst.into_values().collect();
    links.sort_by(|left, right| left.0.total_cmp(&right.0));
    links.into_iter().map(|(loss, cited)| MetricValue::with_note(loss, cited, "% lost")).collect()
}

/// Returns the remote address and the packet loss in percent of each TCP connection. The loss is measured between the
/// last two readings, or over the connection's lifetime if there is only one.
fn tcp_packet_loss(node: &NodeSample) -> impl Iterator<Item = (&str, f64, &HostMetric)> {
    let (mut before, mut latest) = (BTreeMap::new(), BTreeMap::new());
    for metric in &node.activity.host_metrics {
        let HostMetricValue::TcpConnection { from, to, lost_outbound: out, lost_inbound: inward } = &metric.value
        else {
            continue;
        };
        let (old_out, old_inward): (CounterRatio, CounterRatio) =
            before.insert((from, to), (*out, *inward)).unwrap_or_default();
        let loss =
            out.percent_since(old_out).into_iter().chain(inward.percent_since(old_inward)).max_by(f64::total_cmp);
        latest.insert((from, to), loss.map(|loss| (to.as_str(), loss, metric)));
    }
    latest.into_values().flatten()
}
