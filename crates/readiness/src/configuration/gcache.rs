//! Checks whether `gcache.size` is large enough for a node to rejoin by IST after the expected downtime.

use galera_rca_rules::tables::value::parse_size;
use galera_rca_text::prose::format_bytes;

use crate::finding::CheckFinding;
use crate::node_config::NodeConfig;

/// The downtime and write rate that the gcache must cover.
#[derive(Clone, Copy, Debug, Default)]
pub struct GcacheTargets {
    /// Seconds that a node may be down and still rejoin by IST instead of SST.
    pub downtime: Option<f64>,
    /// Bytes that the cluster replicates per second, if a status snapshot shows it.
    pub write_rate: Option<f64>,
}

/// The provider's default for `gcache.size`.
const DEFAULT_GCACHE_BYTES: i64 = 128 << 20;

/// Reports a gcache that is too small for `targets`.
///
/// If only the downtime is known, reports the write rate that the gcache can cover. Without a downtime, reports only a
/// gcache of the default size or smaller.
pub(crate) fn findings(node: &NodeConfig, targets: GcacheTargets) -> Vec<CheckFinding> {
    let configured = node.provider.get("gcache.size");
    let Some(bytes) = configured.map_or(Some(DEFAULT_GCACHE_BYTES), parse_size).filter(|bytes| *bytes > 0) else {
        return Vec::new();
    };
    let line = node.provider_options_setting().or(node.server.get("wsrep_provider"));
    let finding = |check_id| {
        CheckFinding::new(check_id, &node.name).with_settings(line).with_text("size", format_bytes(bytes as f64))
    };
    let result = match (targets.downtime, targets.write_rate.filter(|rate| *rate > 0.0)) {
        (Some(downtime), Some(rate)) if rate * downtime > bytes as f64 => {
            let needed = rate * downtime;
            let finding = finding("gcache-too-small")
                .with_text("downtime", format_duration(downtime))
                .with_text("rate", format_bytes(rate));
            let finding = finding
                .with_text("lasts", format_duration(bytes as f64 / rate))
                .with_text("needed", format_bytes(needed));
            Some(finding.with_change("gcache.size", Some(&size_option_value(needed))))
        }
        (Some(_), Some(_)) => None,
        (Some(downtime), None) => {
            let finding = finding("gcache-holds-rate").with_text("downtime", format_duration(downtime));
            Some(
                finding
                    .with_text("rate", format_bytes(bytes as f64 / downtime))
                    .with_example_change("gcache.size", "2G"),
            )
        }
        (None, _) if bytes <= DEFAULT_GCACHE_BYTES => {
            let rate_for_one_hour = format_bytes(bytes as f64 / 3600.0);
            Some(finding("gcache-small").with_text("rate", rate_for_one_hour).with_example_change("gcache.size", "2G"))
        }
        (None, _) => None,
    };
    result.into_iter().collect()
}

/// Rounds `bytes` up to a power of two and formats it as an option value, such as `512M` or `4G`.
fn size_option_value(bytes: f64) -> String {
    let megabytes = ((bytes / f64::from(1 << 20)).ceil() as u64).next_power_of_two();
    if megabytes >= 1024 { format!("{}G", megabytes / 1024) } else { format!("{megabytes}M") }
}

fn format_duration(seconds: f64) -> String {
    match seconds {
        s if s >= 172_800.0 => format!("{:.0} days", s / 86_400.0),
        s if s >= 7200.0 => format!("{:.0} hours", s / 3600.0),
        s if s >= 120.0 => format!("{:.0} minutes", s / 60.0),
        s => format!("{s:.0} seconds"),
    }
}

#[cfg(test)]
mod tests {
    use galera_rca_node::configuration::ProviderOptionSet;

    use super::*;

    fn findings_for(options: &str, targets: GcacheTargets) -> Vec<CheckFinding> {
        findings(&NodeConfig { provider: ProviderOptionSet::parse(options), ..NodeConfig::default() }, targets)
    }

    #[test]
    fn gcache_size_is_compared_with_downtime_and_write_rate() {
        let targets = GcacheTargets { downtime: Some(3600.0), write_rate: Some(1e6) };
        let small = findings_for("gcache.size=1G", targets);
        assert_eq!(small[0].check_id, "gcache-too-small");
        assert_eq!(small[0].changes[0].value.as_deref(), Some("4G"));
        assert_eq!(small[0].values["lasts"].0, "18 minutes");
        assert!(findings_for("gcache.size=4G", targets).is_empty());
        let unknown = findings_for("gcache.size=1G", GcacheTargets { write_rate: None, ..targets });
        assert_eq!((unknown[0].check_id, unknown[0].values["rate"].0.as_str()), ("gcache-holds-rate", "291 KiB"));
        assert_eq!(findings_for("", GcacheTargets::default())[0].check_id, "gcache-small");
        assert!(findings_for("gcache.size=1G", GcacheTargets::default()).is_empty());
    }
}
