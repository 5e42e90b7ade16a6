//! Parses host metrics from captured text: pressure stall information, cgroup CPU throttling, `df` and `ss -ti`.
//! Unrecognized lines are ignored.

use super::session::InputPosition;

/// A host metric with the line it was parsed from.
#[derive(Clone, Debug)]
pub struct HostMetric {
    pub position: InputPosition,
    /// The relevant part of the line, for use as evidence.
    pub text: String,
    pub value: HostMetricValue,
}

/// The kind and value of a host metric. Counters accumulate from the creation of the cgroup or connection.
#[derive(Clone, Debug, PartialEq)]
pub enum HostMetricValue {
    /// Percentage of the last ten seconds in which tasks waited for `cpu`, `io` or `memory`, either in the server's
    /// cgroup or on the whole machine.
    Pressure { resource: &'static str, is_cgroup: bool, percent: f64 },
    /// Scheduler periods in which the cgroup exhausted its CPU quota, out of all periods.
    Throttled(CounterRatio),
    /// The mount point of a file system that is 100% full.
    DiskFull(String),
    /// The mount point of a file system that has no free inodes, from `df -i`.
    InodesFull(String),
    /// A TCP connection with its endpoints and the segments lost in each direction.
    TcpConnection { from: String, to: String, lost_outbound: CounterRatio, lost_inbound: CounterRatio },
}

/// A pair of cumulative counters: affected events, and all events.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct CounterRatio(pub f64, pub f64);

impl CounterRatio {
    /// Returns the percentage of affected events since `earlier`, or `None` if there were too few events to be
    /// meaningful.
    pub fn percent_since(self, earlier: Self) -> Option<f64> {
        const MIN_SAMPLES: f64 = 10.0;
        let total = self.1 - earlier.1;
        (total >= MIN_SAMPLES).then(|| 100.0 * (self.0 - earlier.0) / total)
    }
}

/// Returns all host metrics in `text`. `position_of` converts a 1-based line number to a position.
///
/// The resource of a pressure line is taken from a path on that line (as `grep` prints it), on an earlier line (as
/// `tail` does), or from the file `name`.
pub(super) fn parse_host_metrics(
    name: &str,
    text: &str,
    position_of: &dyn Fn(u64) -> InputPosition,
) -> Vec<HostMetric> {
    let (mut metrics, mut source, mut previous_line) = (Vec::new(), name, "");
    let mut lists_inodes = false;
    for (number, line) in (1..).zip(text.lines()) {
        if line.contains(" Mounted on") {
            lists_inodes = line.contains(" IFree ");
        }
        if line.contains("pressure") {
            source = line;
        }
        let parsed = parse_pressure(source, line)
            .or_else(|| parse_throttling(previous_line, line))
            .or_else(|| parse_tcp_connection(previous_line, line));
        metrics.extend(parsed.or_else(|| parse_full_disk(line, lists_inodes)).map(|(value, text)| HostMetric {
            position: position_of(number),
            text,
            value,
        }));
        previous_line = line;
    }
    metrics
}

/// Parses the non-negative number that follows `label`. For a pair such as `retrans:0/12`, returns the last number.
fn number_after(line: &str, label: &str) -> Option<f64> {
    let word = line.split_once(label)?.1.split_whitespace().next()?;
    word.rsplit('/').next()?.parse().ok().filter(|number| (0.0..1e19).contains(number))
}

fn parse_pressure(source: &str, line: &str) -> Option<(HostMetricValue, String)> {
    let percent = number_after(line, "some avg10=")?;
    ["cpu", "io", "memory"].into_iter().find_map(|resource| {
        let names = [(format!("{resource}.pressure"), true), (format!("pressure/{resource}"), false)];
        let (name, is_cgroup) = names.into_iter().find(|(name, _)| source.contains(name))?;
        Some((HostMetricValue::Pressure { resource, is_cgroup, percent }, format!("{name}  some avg10={percent:.2}")))
    })
}

fn parse_throttling(previous_line: &str, line: &str) -> Option<(HostMetricValue, String)> {
    let ratio = CounterRatio(number_after(line, "nr_throttled ")?, number_after(previous_line, "nr_periods ")?);
    Some((HostMetricValue::Throttled(ratio), format!("nr_throttled {}", ratio.0)))
}

fn parse_full_disk(line: &str, lists_inodes: bool) -> Option<(HostMetricValue, String)> {
    let (_, mount) = line.split_once(" 100% ").filter(|(_, mount)| mount.trim().starts_with('/'))?;
    let kind = if lists_inodes { HostMetricValue::InodesFull } else { HostMetricValue::DiskFull };
    Some((kind(mount.trim().to_owned()), line.split_whitespace().collect::<Vec<_>>().join(" ")))
}

fn parse_tcp_connection(previous_line: &str, line: &str) -> Option<(HostMetricValue, String)> {
    let sent = number_after(line, " data_segs_out:")?;
    let mut endpoints = previous_line.split_whitespace().filter(|word| word.contains(':')).map(str::to_owned);
    let (from, to) = (endpoints.next()?, endpoints.next()?);
    let count = |label| number_after(line, label).unwrap_or_default();
    // Segments that the peer acknowledged as duplicates (DSACK) were not lost: an overloaded host only answers late.
    let lost_outbound = CounterRatio(count(" retrans:") - count(" dsack_dups:"), sent);
    let lost_inbound = CounterRatio(count(" rcv_ooopack:"), count(" data_segs_in:"));
    let shows_loss = |word: &&str| word.contains("retrans:") || word.starts_with("rcv_ooopack:");
    let text = format!("to {to}  {}", line.split_whitespace().filter(shows_loss).collect::<Vec<_>>().join(" "));
    Some((HostMetricValue::TcpConnection { from, to, lost_outbound, lost_inbound }, text))
}
