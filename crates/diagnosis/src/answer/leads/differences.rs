//! Finds how the nodes of a failure differ from their peers, apart from what differs by nature, such as names and addresses.

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_document::lead::{Lead, LeadKind};
use galera_rca_model::cluster::NodeHistory;
use galera_rca_model::facts::{LogFact, LogFacts};
use galera_rca_node::configuration::provider::ProviderOptionSet;
use galera_rca_node::host_facts::{FileMetadata, HostFacts};
use galera_rca_readiness::NodeConfig;
use galera_rca_readiness::cluster::normalize;
use galera_rca_readiness::setting_line::{SettingKind, SettingLine};
use galera_rca_rules::tables::provider_option_specs;
use galera_rca_text::prose::format_name_list;

use super::own_settings::OwnSetting;
use super::{Failure, new_lead};
use crate::check::setting_differences;

/// Limits the items in one lead.
pub(super) const MAX_ITEMS: usize = 4;

/// The parts of the provider options that name a host, a file or a secret.
pub(super) const SPECIFIC_OPTIONS: [&str; 9] =
    ["addr", "base_", "bind", "dir", ".name", "password", "ssl_ca", "ssl_cert", "ssl_key"];

/// The prefixes of the provider options that concern a state transfer, and of those that concern a connection.
const TRANSFER_OPTIONS: [&str; 3] = ["gcs.", "ist.", "socket."];
const CONNECTION_OPTIONS: [&str; 4] = ["evs.", "gmcast.", "pc.", "socket."];

/// The groups of an option file that only the SST scripts and the backup program read.
const SST_GROUPS: [&str; 4] = ["sst", "mariabackup", "mariadb-backup", "xtrabackup"];

/// The parts of the names of their options that can have a secret.
const SECRET_WORDS: [&str; 6] = ["auth", "key", "pass", "secret", "token", "user"];

/// The status counters that do not rise on a healthy node.
const COUNTERS: [&str; 8] = [
    "wsrep_flow_control_sent",
    "wsrep_local_cert_failures",
    "connection_errors_accept",
    "connection_errors_internal",
    "connection_errors_max_connections",
    "innodb_buffer_pool_wait_free",
    "innodb_log_waits",
    "innodb_row_lock_waits",
];

/// The value of a fact that a node lacks.
const ABSENT: &str = "absent";

/// The facts of one node by their names. `None` if the source of these facts is missing.
type Facts = Option<BTreeMap<String, String>>;

/// Returns one lead for each source of facts in which a node of the failure differs. If there is none, returns the provider
/// options that differ from their defaults and concern the failed operation.
pub(super) fn find(failure: &Failure<'_>, written: &[OwnSetting<'_>]) -> Vec<Lead> {
    let of_host =
        |read: fn(&HostFacts) -> Facts| move |node: &NodeHistory<'_>| read(&failure.configuration(node)?.host);
    let compare = |source: &str, facts: &dyn Fn(&NodeHistory<'_>) -> Facts| {
        let items = differing(failure, &facts_by_node(failure, facts));
        to_lead(failure, source, &with_places(items, written, |_| false))
    };

    let in_settings = with_places(server_settings(failure), written, |line| line.kind == SettingKind::Option);
    let units = facts_by_node(failure, &of_host(unit));
    let in_units = with_places(differing(failure, &units), written, |line| line.is_in_unit());

    let by_source = [
        compare("provider options", &|node| provider_options(failure, node)),
        to_lead(failure, "server settings", &in_settings),
        to_lead(failure, "systemd units", &in_units),
        compare("options of the SST", &|node| Some(sst_options(failure.configuration(node)?))),
        compare("file permissions", &of_host(permissions)),
        compare("status counters", &|node| rising_counters(failure, node)),
        compare("logged versions", &|node| versions(&failure.model.log_of(node)?.facts)),
        compare("process limits", &of_host(limits)),
        compare("data volumes", &of_host(data_volume)),
        compare("network interfaces", &of_host(interfaces)),
        compare("firewalls", &of_host(firewall)),
        compare("installed programs", &of_host(programs)),
    ];

    let mut leads = Vec::from_iter(by_source.into_iter().flatten());
    if leads.is_empty() && !failure.has_likely_cause {
        leads.extend(changed_defaults(failure));
    }
    leads
}

/// Returns the name and the facts of each data node for which `read` has facts.
fn facts_by_node<'a>(
    failure: &Failure<'a>,
    read: &dyn Fn(&NodeHistory<'_>) -> Facts,
) -> Vec<(&'a str, BTreeMap<String, String>)> {
    let data_nodes = failure.model.nodes().filter(|node| !node.is_arbitrator);
    data_nodes.filter_map(|node| Some((node.name, read(node)?))).collect()
}

/// Returns the descriptions of the named `items`. Those that somebody has `written` come first and have their places. A
/// written setting that is no item is added if it `belongs` to them.
fn with_places(
    mut items: Vec<(String, String)>,
    written: &[OwnSetting<'_>],
    belongs: fn(&SettingLine<'_>) -> bool,
) -> Vec<String> {
    let mut descriptions = Vec::new();
    for OwnSetting { node, line, .. } in written {
        let item = items.iter().position(|(name, _)| *name == line.name).map(|index| items.remove(index).1);
        match item.filter(|text| {
            line.kind != SettingKind::Directive
                && (line.shown_value().is_none() || !text.contains(setting_differences::HIDDEN))
        }) {
            Some(text) => descriptions.push(format!("{text} ({})", line.place())),
            None if belongs(line) => descriptions.push(format!("only {} has {}", node.name, line.describe())),
            None => {}
        }
    }
    descriptions.extend(items.into_iter().map(|(_, text)| text));
    descriptions
}

/// Describes each fact for which no peer has the value of a node of the failure. Returns the names with the descriptions.
fn differing(failure: &Failure<'_>, known: &[(&str, BTreeMap<String, String>)]) -> Vec<(String, String)> {
    let mut items = Vec::new();
    for name in BTreeSet::from_iter(known.iter().flat_map(|(_, facts)| facts.keys())) {
        let mut groups: BTreeMap<String, (&str, Vec<&str>)> = BTreeMap::new();
        for (node, facts) in known {
            let value = facts.get(name).map_or(ABSENT, String::as_str);
            groups.entry(normalize(value)).or_insert((value, Vec::new())).1.push(node);
        }

        let mut groups = Vec::from_iter(groups.into_values());
        groups.sort_by_key(|(_, nodes)| nodes.len());
        if groups.len() > 1 && groups.iter().any(|(_, nodes)| sets_apart(failure, nodes)) {
            let values = groups.iter().map(|(value, nodes)| format!("{value} on {}", nodes.join(", ")));
            items.push((name.clone(), format!("{name} is {}", Vec::from_iter(values).join(", but "))));
        }
    }
    items
}

/// Returns whether `nodes`, which share a value, are all on one side of the failure.
fn sets_apart(failure: &Failure<'_>, nodes: &[&str]) -> bool {
    [&failure.nodes, &failure.partners]
        .into_iter()
        .any(|side| nodes.iter().all(|name| side.iter().any(|node| node.name == *name)))
}

fn to_lead(failure: &Failure<'_>, source: &str, items: &[String]) -> Option<Lead> {
    let node = failure.nodes.first().filter(|_| !items.is_empty())?;
    let further = items.len().saturating_sub(MAX_ITEMS);
    let further = if further > 0 { format!("; and {further} more") } else { String::new() };
    let statement = format!("The {source} differ: {}{further}.", items[..items.len().min(MAX_ITEMS)].join("; "));
    Some(new_lead(LeadKind::Difference, node.id(), &statement, None))
}

/// Returns the provider options that the last start has logged, without the last one, which the server may have truncated.
pub(super) fn logged_options(facts: &LogFacts) -> BTreeMap<String, String> {
    let mut options = ProviderOptionSet::parse(facts.get(LogFact::ProviderOptions).unwrap_or_default()).options;
    options.pop();
    options.retain(|option| !option.key.contains("password"));
    options.into_iter().map(|option| (option.key, option.value)).collect()
}

/// Returns the provider options that do not have their default values, from the option files or else from the log.
fn provider_options(failure: &Failure<'_>, node: &NodeHistory<'_>) -> Facts {
    let mut options = match failure.configuration(node) {
        Some(files) => files.provider.options.iter().map(|option| (option.key.clone(), option.value.clone())).collect(),
        None => Some(logged_options(&failure.model.log_of(node)?.facts)).filter(|options| !options.is_empty())?,
    };

    let is_logged = failure.configuration(node).is_none();
    options.retain(|key, value| {
        let default = provider_option_specs().get(key).and_then(|spec| spec.default.as_deref());
        // The log also lists the values that the provider has derived.
        let is_default = default.map_or(is_logged, |default| normalize(default) == normalize(value));
        !is_default && !SPECIFIC_OPTIONS.iter().any(|part| key.contains(part))
    });
    Some(options)
}

fn changed_defaults(failure: &Failure<'_>) -> Option<Lead> {
    let node = failure.nodes.first()?;
    let prefixes = if failure.is_transfer { &TRANSFER_OPTIONS[..] } else { &CONNECTION_OPTIONS };
    let mut options = provider_options(failure, node)?;
    options.retain(|key, _| prefixes.iter().any(|prefix| key.starts_with(prefix)));
    let items = Vec::from_iter(options.iter().take(MAX_ITEMS).map(|(key, value)| format!("{key}={value}")));
    let items = format_name_list(&items);
    let statement = format!("These provider options of {} differ from their defaults: {items}.", node.name);
    (!options.is_empty()).then(|| new_lead(LeadKind::Difference, node.id(), &statement, None))
}

fn server_settings(failure: &Failure<'_>) -> Vec<(String, String)> {
    let catalogs = failure.evidence.files.catalogs.iter().map(|(name, catalog)| (name.as_str(), &**catalog));
    let mut differences =
        setting_differences::compare_all(&setting_differences::of_nodes(&failure.evidence.configurations, catalogs));
    differences.retain(|difference| {
        let is_on_one_side = |nodes: &Vec<&str>| sets_apart(failure, nodes);
        difference.differs() && difference.groups().iter().any(is_on_one_side)
    });
    // A line that somebody has written is more telling than a value that the server has derived from it.
    differences.sort_by_key(|difference| !difference.is_in_option_file());
    let describe = |difference: &setting_differences::Difference| difference.describe_values().replace("; ", ", but ");
    differences.iter().map(|own| (own.name.clone(), format!("{} is {}", own.name, describe(own)))).collect()
}

/// Returns the options that the SST scripts and the backup program read. A value that may be a secret is only called set.
fn sst_options(files: &NodeConfig) -> BTreeMap<String, String> {
    let mut options = BTreeMap::new();
    for option in files.configuration.options.iter().filter(|option| SST_GROUPS.contains(&option.group.as_str())) {
        let is_secret = SECRET_WORDS.iter().any(|word| option.name.contains(word));
        let is_word =
            |value: &&str| value.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_ ".contains(letter));
        let value = option.value.as_deref().filter(|value| !is_secret && is_word(value)).unwrap_or("set");
        options.insert(format!("{} in [{}]", option.name, option.group), value.to_owned());
    }
    options
}

/// Returns the owner and the mode of the option files, and of the directories that the server needs.
fn permissions(host: &HostFacts) -> Facts {
    let mut facts = BTreeMap::new();
    for entry in host.option_entries.as_ref()?.items.iter().chain(&host.paths.as_ref()?.items) {
        let Some(FileMetadata { owner, group, mode, .. }) = &entry.value.metadata else { continue };
        // The lead about the unit has the drop-ins.
        if host.directives().any(|directive| directive.value.file == entry.value.path) {
            continue;
        }
        facts.insert(entry.value.path.clone(), format!("{owner}:{group} with the mode {mode:o}"));
    }
    Some(facts)
}

fn interfaces(host: &HostFacts) -> Facts {
    let addresses = host.addresses.as_ref()?.items.iter().filter(|address| address.value.is_global);
    Some(addresses.map(|address| (address.value.interface.clone(), "configured".to_owned())).collect())
}

fn rising_counters(failure: &Failure<'_>, node: &NodeHistory<'_>) -> Facts {
    let sample = failure.evidence.samples.iter().find(|sample| sample.name == node.name && sample.has_counters())?;
    let trend = |name| if sample.counter_increase(name) > Some(0.0) { "rising" } else { "constant" };
    Some(COUNTERS.into_iter().map(|name| (name.to_owned(), trend(name).to_owned())).collect())
}

fn versions(facts: &LogFacts) -> Facts {
    let release = |fact| Some(facts.get(fact)?.split(['-', '(']).next()?.to_owned());
    let (server, provider) = (release(LogFact::ServerVersion)?, release(LogFact::ProviderVersion)?);
    Some(BTreeMap::from([("the server".to_owned(), server), ("Galera".to_owned(), provider)]))
}

fn unit(host: &HostFacts) -> Facts {
    let mut facts = BTreeMap::<String, String>::new();
    for property in &host.unit_properties.as_ref()?.items {
        let values = facts.entry(property.value.name.clone()).or_default();
        *values = format!("{values} {}", property.value.value).trim_start().to_owned();
    }

    // The directives say more than the names of their files.
    if host.unit_directives.is_some() {
        facts.remove("DropInPaths");
        return Some(facts);
    }

    // An argument can have a secret, or the name of the node.
    let arguments = host.unit_arguments.iter().flat_map(|arguments| &arguments.items);
    let names = arguments.filter_map(|argument| argument.value.argument.split('=').next());
    facts.extend(names.map(|name| (format!("the argument {name}"), "passed".to_owned())));
    Some(facts)
}

fn limits(host: &HostFacts) -> Facts {
    Some(
        host.limits.as_ref()?.items.iter().map(|limit| (limit.value.name.clone(), limit.value.value.clone())).collect(),
    )
}

fn data_volume(host: &HostFacts) -> Facts {
    let mount = &host.mounts.as_ref()?.items.last()?.value;
    let facts =
        [("the mount point", &mount.target), ("the file system", &mount.kind), ("the mount flags", &mount.flags)];
    Some(facts.into_iter().map(|(name, value)| (name.to_owned(), value.clone())).collect())
}

fn firewall(host: &HostFacts) -> Facts {
    let count = host.firewalls.iter().map(|firewall| firewall.lines.items.len()).max()?;
    Some(BTreeMap::from([("the number of lines in the rules".to_owned(), count.to_string())]))
}

fn programs(host: &HostFacts) -> Facts {
    let state = |is_installed| if is_installed { "installed" } else { "missing" }.to_owned();
    let programs = host.programs.as_ref()?.items.iter().filter(|program| !program.value.name.starts_with("wsrep_sst_"));
    Some(programs.map(|program| (program.value.name.clone(), state(program.value.is_installed))).collect())
}
