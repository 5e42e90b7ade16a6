//! Validates the keys and values of `wsrep_provider_options` against the table of known provider options.

use galera_rca_node::configuration::provider::ProviderOption;
use galera_rca_node::configuration::{ProviderOptionSet, ServerSetting};
use galera_rca_rules::tables::maintenance::Product;
use galera_rca_rules::tables::value::OptionValueKind;
use galera_rca_rules::tables::{OptionRestriction, ProviderOptionSpec, provider_option_specs};

use super::spelling::intended_name;
use crate::finding::CheckFinding;
use crate::node_config::{NodeConfig, collected_path};

/// Reports malformed, unknown, invalid and discouraged provider options. If a key is repeated, only its effective value
/// is checked.
pub(crate) fn findings(node: &NodeConfig) -> Vec<CheckFinding> {
    let mut findings: Vec<CheckFinding> = check_overridden_line(node).into_iter().collect();
    for part in &node.provider.malformed {
        let finding =
            new_finding(node, "provider-option-malformed").with_text("part", &part.part).with_text("what", part.reason);
        // An empty change triggers a rewritten line, which leaves out the malformed part.
        let mut finding = finding.with_change("", None);
        for option in options_between_commas(&part.part) {
            finding = finding.with_change(&option.key, Some(&option.value));
        }
        findings.push(finding);
    }
    for option in &node.provider.options {
        if node.provider.get(&option.key) != Some(&option.value) {
            continue;
        }
        let is_in_provider = |spec: &&ProviderOptionSpec| {
            let is_of_percona = spec.state == Some(OptionRestriction::Percona);
            spec.is_in_standard_provider() || (is_of_percona && node.product == Some(Product::Pxc))
        };
        let problem = match provider_option_specs().get(&option.key).filter(is_in_provider) {
            None => Some(unknown_option_finding(node, option)),
            Some(spec) => check_value(node, option, spec).or_else(|| check_restriction(node, option, spec)),
        };
        findings.extend(problem);
    }
    findings.extend(check_send_windows(node));
    findings
}

/// Returns the known options in a malformed entry that has commas where semicolons belong.
fn options_between_commas(entry: &str) -> Vec<ProviderOption> {
    let mut options = ProviderOptionSet::parse(&entry.replace(',', ";")).options;
    options.retain(|option| {
        let spec = provider_option_specs().get(&option.key).filter(|spec| spec.is_in_standard_provider());
        spec.is_some_and(|spec| spec.kind.parse(&option.value).is_ok() && spec.allows(&option.value))
    });
    options
}

/// Reports an `evs.user_send_window` above `evs.send_window`, with which the provider does not start.
fn check_send_windows(node: &NodeConfig) -> Option<CheckFinding> {
    let (user_key, total_key) = ("evs.user_send_window", "evs.send_window");
    let window = |key: &str| -> Option<u64> {
        node.provider.get(key).or(provider_option_specs().get(key)?.default.as_deref())?.parse().ok()
    };
    let (user, total) = (window(user_key)?, window(total_key)?);
    (user > total && total > 0).then(|| {
        new_finding(node, "provider-option-out-of-range")
            .with_text("option", user_key)
            .with_text("value", user)
            .with_text("expected", format!("at most {total_key} ({total})"))
            .with_change(user_key, None)
            .with_change(total_key, None)
    })
}

/// Returns the provider option behind a variable of the wsrep provider plugin, such as `gcs.fc_limit` for
/// `wsrep_provider_gcs_fc_limit`.
pub(crate) fn option_for_variable(variable: &str) -> Option<(&'static String, &'static ProviderOptionSpec)> {
    let name = variable.strip_prefix("wsrep_provider_")?;
    provider_option_specs().iter().find(|(key, spec)| spec.is_in_standard_provider() && key.replace('.', "_") == name)
}

/// Reports `wsrep_provider_*` variables, which the server accepts with any value but does not apply. The fix moves a
/// valid value into `wsrep_provider_options`.
pub(crate) fn check_plugin_variables(node: &NodeConfig) -> impl Iterator<Item = CheckFinding> {
    node.server.iter().filter_map(|setting| {
        let (key, spec) = option_for_variable(&setting.name)?;
        let finding = CheckFinding::new("provider-variable-not-applied", &node.name)
            .with_settings([setting])
            .with_text("option", key)
            .with_text("variable", &setting.name);
        let is_valid = spec.state.is_none() && spec.kind.parse(&setting.value).is_ok() && spec.allows(&setting.value);
        Some(if is_valid { finding.with_change(key, Some(&setting.value)) } else { finding })
    })
}

fn new_finding(node: &NodeConfig, check_id: &'static str) -> CheckFinding {
    CheckFinding::new(check_id, &node.name).with_settings(node.provider_options_setting())
}

fn option_finding(node: &NodeConfig, check_id: &'static str, option: &ProviderOption) -> CheckFinding {
    new_finding(node, check_id).with_text("option", &option.key).with_text("value", &option.value)
}

/// Returns the options that are lost because a later `wsrep_provider_options` line replaces an earlier one entirely.
fn lost_options(node: &NodeConfig) -> Vec<ProviderOption> {
    let mut lost: Vec<ProviderOption> = Vec::new();
    for line in overridden_lines(node) {
        for option in ProviderOptionSet::parse(&line.value).options {
            lost.retain(|earlier| earlier.key != option.key);
            lost.extend(node.provider.get(&option.key).is_none().then_some(option));
        }
    }
    lost
}

fn overridden_lines(node: &NodeConfig) -> impl Iterator<Item = &ServerSetting> {
    node.server.overridden.iter().filter(|setting| setting.name == "wsrep_provider_options")
}

/// Returns whether TLS is off only because its options are in an overridden line.
pub(crate) fn loses_tls(node: &NodeConfig) -> bool {
    let merged = ProviderOptionSet {
        options: [lost_options(node), node.provider.options.clone()].concat(),
        malformed: Vec::new(),
    };
    !node.has_tls() && NodeConfig { provider: merged, ..NodeConfig::default() }.has_tls()
}

/// Says which line has turned TLS off by overriding another, and returns the line that has the options of both.
pub(crate) fn restore_tls(node: &NodeConfig) -> Option<(String, String)> {
    let (last, earlier) =
        (node.provider_options_setting().filter(|_| loses_tls(node))?, overridden_lines(node).last()?);
    let [last, earlier] = [last, earlier].map(|ServerSetting { position, .. }| {
        format!("{}:{}", collected_path(&position.file).unwrap_or(&position.file), position.line)
    });
    let origin =
        format!("On {}, {last} overrides the wsrep_provider_options of {earlier}, which enable TLS.", node.name);

    let lost = lost_options(node);
    let changes = Vec::from_iter(lost.iter().map(|option| (option.key.as_str(), Some(option.value.as_str()))));
    Some((origin, node.provider.render_with_changes(&changes)))
}

fn check_overridden_line(node: &NodeConfig) -> Option<CheckFinding> {
    let lost = Some(lost_options(node)).filter(|lost| !lost.is_empty())?;
    let keys: Vec<&str> = lost.iter().map(|option| option.key.as_str()).collect();
    let lines = match overridden_lines(node).count() {
        1 => "an earlier line".to_owned(),
        count => format!("{count} earlier lines"),
    };
    let check_id = if loses_tls(node) { "provider-options-lose-tls" } else { "provider-options-replaced" };
    let finding = new_finding(node, check_id)
        .with_settings(overridden_lines(node))
        .with_text("option", keys.join(", "))
        .with_text("lines", lines);
    Some(lost.iter().fold(finding, |finding, option| finding.with_example_change(&option.key, &option.value)))
}

/// Builds the finding for an unknown key. Its fix removes the key, or renames it if a similar key accepts the value.
fn unknown_option_finding(node: &NodeConfig, option: &ProviderOption) -> CheckFinding {
    let availability_note = match provider_option_specs().get(&option.key).and_then(|spec| spec.state) {
        Some(OptionRestriction::Percona) => Some("Only Percona XtraDB Cluster supports it."),
        Some(OptionRestriction::DebugBuild) => Some("Only debug builds support it."),
        _ => None,
    };
    let nearest = nearest_option(&option.key);
    let hint = availability_note
        .map(str::to_owned)
        .or_else(|| nearest.map(|key| format!("The closest valid option is {key}.")));
    let finding = option_finding(node, "provider-option-unknown", option).with_text("hint", hint.unwrap_or_default());
    let finding = finding.with_change(&option.key, None);
    match nearest.filter(|key| availability_note.is_none() && node.provider.get(key).is_none()) {
        Some(key)
            if provider_option_specs()[key].allows(&option.value)
                && provider_option_specs()[key].kind.parse(&option.value).is_ok() =>
        {
            finding.with_change(key, Some(&option.value)).with_respelling(&option.key, key)
        }
        _ => finding,
    }
}

/// Reports a value of the wrong type or out of range, and a duration such as `PT500MS`, which the provider reads as
/// minutes.
fn check_value(node: &NodeConfig, option: &ProviderOption, spec: &ProviderOptionSpec) -> Option<CheckFinding> {
    let finding = |check_id, expected: &str| {
        let invalid = option_finding(node, check_id, option).with_text("expected", expected);
        Some(invalid.with_change(&option.key, spec.default.as_deref()))
    };
    if spec.kind.parse(&option.value).is_err() {
        return finding("provider-option-bad-value", spec.kind.description());
    }
    if spec.kind == OptionValueKind::Duration
        && let Some(Ok(number)) =
            option.value.strip_prefix("PT").and_then(|rest| Some(rest.strip_suffix("MS")?.parse::<u32>()))
    {
        let meant = Some(format!("PT{}S", f64::from(number) / 1000.0)).filter(|meant| spec.allows(meant));
        let mut in_minutes = option_finding(node, "provider-duration-in-minutes", option).with_text("minutes", number);
        if let Some(meant) = &meant {
            in_minutes = in_minutes.with_respelling(&option.value, meant);
        }
        return Some(in_minutes.with_change(&option.key, meant.as_deref().or(spec.default.as_deref())));
    }
    if spec.allows(&option.value) { None } else { finding("provider-option-out-of-range", &spec.describe_range()) }
}

/// Reports an option that should not be set because it is deprecated, ineffective, internal or a command.
fn check_restriction(node: &NodeConfig, option: &ProviderOption, spec: &ProviderOptionSpec) -> Option<CheckFinding> {
    let check_id = match spec.state? {
        OptionRestriction::Deprecated if option.key == "socket.ssl_compression" => "tls-compression-deprecated",
        OptionRestriction::Deprecated => "provider-option-deprecated",
        OptionRestriction::Ineffective => "provider-option-ineffective",
        OptionRestriction::Command => "provider-option-is-command",
        OptionRestriction::Internal if spec.default.as_ref() == Some(&option.value) => return None,
        OptionRestriction::Internal => "provider-option-internal",
        OptionRestriction::DebugBuild | OptionRestriction::Percona => return None,
    };
    Some(option_finding(node, check_id, option).with_text("note", &spec.note).with_change(&option.key, None))
}

/// Returns the option of the standard provider whose name is closest to `name`, if only one is close.
pub(crate) fn nearest_option(name: &str) -> Option<&'static str> {
    let keys =
        provider_option_specs().iter().filter(|(_, spec)| spec.is_in_standard_provider()).map(|(key, _)| key.as_str());
    intended_name(name, &keys.collect::<Vec<_>>()).filter(|key| provider_option_specs()[*key].state.is_none())
}
