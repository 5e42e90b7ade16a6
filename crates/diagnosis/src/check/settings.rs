//! Reports the settings that differ between nodes or are harmful on any node, and have not caused a fault yet.

use galera_rca_rules::tables::SettingEffect;
use galera_rca_text::prose::format_name_list;

use super::CheckFinding;
use crate::check::setting_differences::Difference;

/// Returns one finding for each setting that the table knows, and one note for all others.
pub(crate) fn findings(differences: &[Difference]) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    for difference in differences {
        let check_id = match difference.effect() {
            // `super::cluster` reports these, because it also knows which nodes are in service.
            None | Some(SettingEffect::Rejected | SettingEffect::Startup) => continue,
            Some(SettingEffect::SkipsRows) => "setting-skips-rows",
            Some(effect) if effect.keeps_rows_local() => "setting-keeps-rows-local",
            Some(_) => "setting-can-cause-inconsistency",
        };
        let mut finding = describe(check_id, difference);
        // The same filter on all nodes may be meant for a database that no node needs from another.
        let is_at_risk = difference.effect().is_some_and(SettingEffect::keeps_rows_local) && difference.differs();
        finding.endangers_data = is_at_risk;
        findings.push(finding);
    }
    let unknown = Vec::from_iter(differences.iter().filter(|difference| difference.spec.is_none()));
    if !unknown.is_empty() {
        let mut nodes = Vec::from_iter(unknown.iter().flat_map(|difference| difference.wrong_nodes()));
        nodes.sort_unstable();
        nodes.dedup();
        let names = Vec::from_iter(unknown.iter().map(|difference| difference.name.as_str()));
        let mut finding = CheckFinding::for_nodes("other-settings-differ", &nodes)
            .with_text("variable", format_name_list(&names))
            .with_text("values", names.join(", "));
        finding.evidence.extend(unknown.iter().filter_map(|difference| difference.evidence().into_iter().next()));
        findings.push(finding);
    }
    findings
}

/// Returns a finding of the check `check_id` with the lines, the values and the correction of `difference`.
pub(crate) fn describe(check_id: &'static str, difference: &Difference) -> CheckFinding {
    let change = difference.repair().change;
    let mut finding = CheckFinding::for_nodes(check_id, &difference.wrong_nodes())
        .with_text("variable", difference.label())
        .with_text("difference", difference.describe())
        .with_text("consequence", difference.spec.map_or("", |spec| &spec.consequence))
        .with_text("correction", change.describe())
        .with_text("database", difference.excluded_databases().first().copied().unwrap_or("DATABASE"));
    finding.evidence = difference.evidence();
    finding.fix.extend(Some(change.paste().to_owned()).filter(|line| !line.is_empty()));
    finding
}
