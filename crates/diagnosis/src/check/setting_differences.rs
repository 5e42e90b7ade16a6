//! Compares all settings of the nodes, except those that `rules/tables/settings.toml` allows to differ.
//!
//! `analyze`, `check` and `compare` all take their differences from one function. The running values decide where they
//! were collected. The option files add the nodes that were not running, and what a restart would change.

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_node::catalog::{Catalog, Fact};
use galera_rca_node::configuration::ServerSetting;
use galera_rca_readiness::repair::{Change, Repair};
use galera_rca_rules::tables::{EqualSetting, SettingClass, SettingEffect, TakesEffect, settings};
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_name_list;

use galera_rca_readiness::CitedFileLine;
use galera_rca_readiness::NodeConfig;
use galera_rca_readiness::cluster::normalize;
use galera_rca_readiness::intended_server_option;

/// Precedes the name of a plugin library, which is compared like a setting.
const PLUGIN_PREFIX: &str = "plugin ";
const LOADED: &str = "loaded";
const NOT_LOADED: &str = "not loaded";
/// Stands for the value of a node whose option files do not set it, if nothing shows that value.
const DEFAULT: &str = "the default";
/// Stands for a text that may be a secret.
pub(crate) const HIDDEN: &str = "another value";

/// The settings that each node may choose, but that are usually equal, and that can make a start or a transfer fail.
const CHOSEN_PER_NODE: [&str; 7] =
    ["datadir", "tmpdir", "user", "wsrep_notify_cmd", "wsrep_provider", "wsrep_sst_donor", "wsrep_sst_method"];

/// What is known about the settings of one node.
#[derive(Clone, Copy)]
pub(crate) struct NodeSettings<'a> {
    pub name: &'a str,
    pub files: Option<&'a NodeConfig>,
    pub running: Option<&'a Catalog>,
}

/// A setting that differs between nodes, or has a harmful value on all of them. Nothing in it is escaped.
#[derive(Clone, Debug)]
pub(crate) struct Difference {
    pub name: String,
    /// `None` if the table does not know the setting.
    pub spec: Option<&'static EqualSetting>,
    /// The nodes whose value is known.
    pub values: Vec<NodeValue>,
}

/// The value of a setting on one node.
#[derive(Clone, Debug)]
pub(crate) struct NodeValue {
    pub node: String,
    /// The value for display.
    pub text: String,
    /// The same for all spellings of one value. Empty for a safe value of a setting that has harmful ones.
    key: String,
    /// The line of an option file that sets it.
    pub file_line: Option<CitedFileLine>,
    /// Whether no other line would take its place.
    is_only_line: bool,
    /// The line of the catalog, if this is a running value.
    running_line: Option<CitedFileLine>,
}

/// Returns the differences. Those that the table knows come first, in its order.
pub(crate) fn compare(nodes: &[NodeSettings<'_>]) -> Vec<Difference> {
    compare_settings(nodes, false)
}

/// Returns the names of the nodes that keep the rows of some databases out of their write-sets.
pub(crate) fn nodes_with_row_filter(differences: &[Difference]) -> Vec<String> {
    let is_filter = |difference: &&Difference| difference.effect().is_some_and(SettingEffect::keeps_rows_local);
    let values = differences.iter().filter(is_filter).flat_map(|difference| &difference.values);
    values.filter(|value| !value.key.is_empty()).map(|value| value.node.clone()).collect()
}

/// Works like [`compare`], but includes the settings that cannot make the data differ, such as limits and the SST method.
pub(crate) fn compare_all(nodes: &[NodeSettings<'_>]) -> Vec<Difference> {
    compare_settings(nodes, true)
}

fn compare_settings(nodes: &[NodeSettings<'_>], includes_harmless: bool) -> Vec<Difference> {
    let sources = Vec::from_iter(nodes.iter().copied().map(ValueSources::new));
    let names = BTreeSet::from_iter(sources.iter().flat_map(ValueSources::names));

    let mut differences = Vec::new();
    for name in names {
        let spec = match settings().class_of(name) {
            SettingClass::Harmless if includes_harmless => None,
            SettingClass::Specific if includes_harmless && CHOSEN_PER_NODE.contains(&name.as_str()) => None,
            SettingClass::Specific | SettingClass::Harmless => continue,
            SettingClass::Equal(spec) => Some(spec),
            // A misspelled option stops the server, and changes no data.
            SettingClass::Unknown if intended_server_option(name).is_some() => continue,
            SettingClass::Unknown => None,
        };

        let (at_runtime, default) = compare_at_runtime(name, spec, &sources);
        let in_files = compare_in_files(name, spec, &sources, default.as_deref());
        differences.extend(choose_view(at_runtime, in_files, nodes));
    }

    let place = |spec: &EqualSetting| settings().equal.iter().position(|entry| std::ptr::eq(entry, spec));
    differences.sort_by_key(|difference| difference.spec.and_then(place).unwrap_or(usize::MAX));
    differences
}

/// The values of one node by the name of their setting. A map is `None` if its source is not among the inputs.
struct ValueSources<'a> {
    node: NodeSettings<'a>,
    running: Option<BTreeMap<String, Found>>,
    configured: Option<BTreeMap<String, Found>>,
}

impl<'a> ValueSources<'a> {
    fn new(node: NodeSettings<'a>) -> Self {
        Self { node, running: node.running.map(running_values), configured: node.files.map(configured_values) }
    }

    /// Returns the names of the settings in either source.
    fn names(&self) -> Vec<&String> {
        self.running.iter().chain(&self.configured).flat_map(BTreeMap::keys).collect()
    }

    /// Returns the running value of a setting. A plugin that a complete list lacks has the value [`NOT_LOADED`].
    fn running_value(&self, name: &str) -> Option<Found> {
        if let Some(value) = self.running.as_ref()?.get(name) {
            return Some(value.clone());
        }
        let has_plugins = self.node.running?.check_section("plugins").is_ok();
        (has_plugins && name.starts_with(PLUGIN_PREFIX)).then(|| Found::absent(NOT_LOADED))
    }
}

/// Returns the running values of a setting, and its default. Unless the table has the default, it is the running value
/// of the first node whose option files do not set it.
fn compare_at_runtime(
    name: &str,
    spec: Option<&'static EqualSetting>,
    sources: &[ValueSources<'_>],
) -> (Difference, Option<String>) {
    let mut difference = Difference { name: name.to_owned(), spec, values: Vec::new() };
    let mut default = spec.and_then(|spec| spec.default.clone());
    for source in sources {
        let Some(value) = source.running_value(name) else { continue };
        let in_file = source.configured.as_ref().and_then(|values| values.get(name));
        if source.configured.is_some() && in_file.is_none() && !value.is_secret {
            default.get_or_insert_with(|| value.text.clone());
        }
        difference.push(source.node.name, &value, in_file, value.line.clone());
    }
    (difference, default)
}

/// Returns the values that the option files give a setting. A node whose files do not set it has the `default`.
fn compare_in_files(
    name: &str,
    spec: Option<&'static EqualSetting>,
    sources: &[ValueSources<'_>],
    default: Option<&str>,
) -> Difference {
    let mut difference = Difference { name: name.to_owned(), spec, values: Vec::new() };
    let unset = Found::absent(if difference.is_plugin() { NOT_LOADED } else { default.unwrap_or(DEFAULT) });
    for source in sources {
        let Some(values) = &source.configured else { continue };
        let value = values.get(name).unwrap_or(&unset);
        difference.push(source.node.name, value, Some(value), None);
    }
    difference
}

/// The value that one node has for a setting that differs between nodes. Nothing in it is escaped.
#[derive(Clone, Debug)]
pub struct DifferingValue {
    pub node: String,
    pub setting: String,
    /// `None` if the setting is empty or has an unknown default. A possible secret is a numbered placeholder.
    pub value: Option<String>,
}

/// Returns the values of all settings that differ between the nodes, given their option files and named catalogs.
pub fn differing_values<'a>(
    configurations: &'a [NodeConfig],
    catalogs: impl Iterator<Item = (&'a str, &'a Catalog)>,
) -> Vec<DifferingValue> {
    let mut found = Vec::new();
    for difference in compare(&of_nodes(configurations, catalogs)).into_iter().filter(Difference::differs) {
        for own in &difference.values {
            let first_equal = difference.values.iter().position(|other| other.key == own.key).unwrap_or_default();
            let value = match difference.values[first_equal].text.as_str() {
                "" | DEFAULT => None,
                HIDDEN => Some(format!("<hidden value {}>", first_equal + 1)),
                text => Some(text.to_owned()),
            };
            found.push(DifferingValue { node: own.node.clone(), setting: difference.name.clone(), value });
        }
    }
    found
}

/// Returns whether a setting differs between the named catalogs that can make the definitions of their tables differ.
pub fn may_have_different_definitions(catalogs: &[(&str, &Catalog)]) -> bool {
    compare(&of_nodes(&[], catalogs.iter().copied())).iter().any(may_change_definitions)
}

/// Returns whether the same statement can define different tables because of this difference.
pub(crate) fn may_change_definitions(difference: &Difference) -> bool {
    matches!(difference.effect(), None | Some(SettingEffect::Definitions | SettingEffect::SkipsStatements))
}

/// Chooses between the running values and the option files, or returns `None` if neither shows a problem.
fn choose_view(at_runtime: Difference, in_files: Difference, nodes: &[NodeSettings<'_>]) -> Option<Difference> {
    let digest_keys = BTreeSet::from_iter(nodes.iter().filter_map(|node| Some(node.running?.value("digest_key"))));
    let is_comparable = digest_keys.len() <= 1 || at_runtime.values.iter().all(|value| value.text != HIDDEN);
    let has_more_nodes = in_files.values.len() > at_runtime.values.len();
    // Equal running values of a known setting can hide a line that takes effect at the next start. A plugin may have
    // been installed with SQL instead.
    let may_be_pending = in_files.spec.is_some() && !in_files.is_plugin();
    match (at_runtime.is_notable() && is_comparable, in_files.is_notable()) {
        (true, true) if has_more_nodes => Some(in_files),
        (true, _) => Some(at_runtime),
        (false, true) if has_more_nodes || may_be_pending => Some(in_files),
        (false, _) => None,
    }
}

/// A value as one source has it.
#[derive(Clone)]
struct Found {
    text: String,
    /// The text may be a secret, or is the digest of one.
    is_secret: bool,
    /// The line is the only one of an option file for this setting, and sets nothing else.
    is_only_line: bool,
    line: Option<CitedFileLine>,
}

impl Found {
    fn absent(text: &str) -> Self {
        Self { text: text.to_owned(), is_secret: false, is_only_line: false, line: None }
    }
}

fn running_values(catalog: &Catalog) -> BTreeMap<String, Found> {
    let mut values = BTreeMap::new();
    for Fact { kind, name, part, value, line, .. } in &catalog.facts {
        let name = name.to_lowercase();
        let (name, text) = match kind.as_str() {
            "setting" => (name, value.clone()),
            // Older catalogs have a few settings among the variables that identify the node.
            "variable" if matches!(settings().class_of(&name), SettingClass::Equal(_)) => (name, value.clone()),
            "plugin" => (plugin_name(&name), LOADED.to_owned()),
            _ => continue,
        };
        let is_secret = part == "digest";
        let cited = format!("{name} = {}", if is_secret { HIDDEN } else { &text });
        let line = Some(CitedFileLine { input: catalog.input.clone(), line: *line, text: cited });
        values.insert(name, Found { text, is_secret, is_only_line: false, line });
    }
    values
}

fn configured_values(node: &NodeConfig) -> BTreeMap<String, Found> {
    let mut values: BTreeMap<String, Found> = BTreeMap::new();
    for ServerSetting { name, value, position, .. } in node.server.overridden.iter().chain(node.server.iter()) {
        let mut line = CitedFileLine { input: position.file.clone(), line: position.line, text: position.text.clone() };
        if name == "plugin_load" || name == "plugin_load_add" {
            for library in
                value.split(';').filter_map(|entry| entry.rsplit('=').next()).filter(|entry| !entry.is_empty())
            {
                values.insert(plugin_name(library), Found { line: Some(line.clone()), ..Found::absent(LOADED) });
            }
            continue;
        }
        let spec = if let SettingClass::Equal(spec) = settings().class_of(name) { Some(spec) } else { None };
        // Each line of a filter adds a database.
        let earlier = values.get(name).filter(|_| spec.is_some_and(|spec| spec.effect.keeps_rows_local()));
        let text = earlier.map_or_else(|| value.clone(), |earlier| format!("{},{value}", earlier.text));
        let is_secret = spec.is_none() && !node.is_plain_value(name, value);
        if is_secret {
            line.text = format!("{name} = …");
        }
        let is_only_line = !values.contains_key(name);
        values.insert(name.clone(), Found { text, is_secret, is_only_line, line: Some(line) });
    }
    values
}

fn plugin_name(library: &str) -> String {
    format!("{PLUGIN_PREFIX}{}", library.trim().trim_end_matches(".so").to_lowercase())
}

impl NodeValue {
    /// Returns the line that shows the value, preferably that of an option file.
    pub(crate) fn line(&self) -> Option<&CitedFileLine> {
        self.file_line.as_ref().or(self.running_line.as_ref())
    }
}

impl Difference {
    fn push(&mut self, node: &str, value: &Found, in_file: Option<&Found>, running_line: Option<CitedFileLine>) {
        let key = match self.spec.and_then(|spec| spec.safe.as_ref()) {
            Some(safe) => {
                let is_harmful =
                    |item: &&str| !item.is_empty() && !safe.iter().any(|safe| safe.eq_ignore_ascii_case(item));
                Vec::from_iter(BTreeSet::from_iter(value.text.split(',').filter(is_harmful))).join(",")
            }
            None => normalize(&value.text),
        };
        let text = if value.is_secret { HIDDEN.to_owned() } else { value.text.clone() };
        let (file_line, is_only_line) = in_file.map_or((None, false), |found| (found.line.clone(), found.is_only_line));
        self.values.push(NodeValue { node: node.to_owned(), text, key, file_line, is_only_line, running_line });
    }

    fn is_plugin(&self) -> bool {
        self.name.starts_with(PLUGIN_PREFIX)
    }

    fn is_notable(&self) -> bool {
        self.differs() || self.is_harmful()
    }

    /// Returns whether the nodes have different values. Otherwise they all have a harmful one.
    pub(crate) fn differs(&self) -> bool {
        self.values.iter().any(|value| value.key != self.values[0].key)
    }

    /// Returns the names of the nodes, grouped by their value.
    pub(crate) fn groups(&self) -> Vec<Vec<&str>> {
        let mut groups = BTreeMap::<&str, Vec<&str>>::new();
        self.values.iter().for_each(|value| groups.entry(&value.key).or_default().push(&value.node));
        groups.into_values().collect()
    }

    /// Returns whether some node has a value that is harmful even if all nodes have it.
    pub(crate) fn is_harmful(&self) -> bool {
        self.spec.is_some_and(|spec| spec.safe.is_some()) && self.values.iter().any(|value| !value.key.is_empty())
    }

    pub(crate) fn effect(&self) -> Option<SettingEffect> {
        self.spec.map(|spec| spec.effect)
    }

    /// Returns whether the setting tells the nodes called `first` from those called `second`.
    pub(crate) fn separates(&self, first: &[String], second: &[String]) -> bool {
        let keys_of = |names: &[String]| {
            BTreeSet::from_iter(self.values.iter().filter(|value| names.contains(&value.node)).map(|value| &value.key))
        };
        let (first, second) = (keys_of(first), keys_of(second));
        !first.is_empty() && !second.is_empty() && first.is_disjoint(&second)
    }

    /// Returns whether a message names the setting, as a variable or as an option.
    pub(crate) fn is_named_in(&self, message: &str) -> bool {
        let name = self
            .name
            .strip_prefix(PLUGIN_PREFIX)
            .map_or(&*self.name, |library| library.rsplit('_').next().unwrap_or(library));
        let message = message.to_lowercase().replace('-', "_");
        let mut words = message.split(|character: char| !character.is_alphanumeric() && character != '_');
        // A name such as `old` is also a word.
        (self.is_plugin() || name.contains('_')) && words.any(|word| word.trim_start_matches('_') == name)
    }

    /// Returns whether this is a filter that keeps the rows of `table`, which is `schema.table`, on some node.
    pub(crate) fn filters(&self, table: &str) -> bool {
        let schema = table.split_once('.').map_or(table, |(schema, _)| schema);
        let is_excluding = self.effect() == Some(SettingEffect::ExcludesDatabases);
        let mut filters = self.values.iter().filter(|value| !value.key.is_empty());
        filters.any(|value| value.key.split(',').any(|listed| listed == schema) == is_excluding)
    }

    /// Returns the databases that a filter excludes.
    pub(crate) fn excluded_databases(&self) -> Vec<&str> {
        let filters = self.values.iter().filter(|_| self.effect() == Some(SettingEffect::ExcludesDatabases));
        let names = filters.flat_map(|value| value.key.split(',')).filter(|name| !name.is_empty());
        Vec::from_iter(BTreeSet::from_iter(names))
    }

    /// Returns a node that has the right value, or `None` if all have a harmful one. That is the value of the majority,
    /// and else one that no option file sets.
    fn right(&self) -> Option<&NodeValue> {
        if self.is_harmful() {
            return self.values.iter().find(|value| value.key.is_empty());
        }
        let required = self.spec.and_then(|spec| spec.required.as_deref());
        let default = self.spec.and_then(|spec| spec.default.as_deref()).map(normalize);
        self.values.iter().rev().max_by_key(|value| {
            let support = self.values.iter().filter(|other| other.key == value.key).count();
            (Some(&*value.text) == required, support, Some(&value.key) == default.as_ref(), value.file_line.is_none())
        })
    }

    /// Returns the values that must be changed. There is at least one.
    pub(crate) fn wrong(&self) -> Vec<&NodeValue> {
        let right = self.right().map(|right| &right.key);
        self.values.iter().filter(|value| Some(&value.key) != right).collect()
    }

    /// Returns the nodes whose values must be changed.
    pub(crate) fn wrong_nodes(&self) -> Vec<&str> {
        self.wrong().into_iter().map(|value| value.node.as_str()).collect()
    }

    /// Returns whether an option file sets one of the wrong values.
    pub(crate) fn is_in_option_file(&self) -> bool {
        self.wrong().iter().any(|value| value.file_line.is_some())
    }

    /// Returns the lines that show the values, those of the wrong ones first.
    pub(crate) fn evidence(&self) -> Vec<CitedFileLine> {
        let wrong = self.wrong_nodes();
        let mut values = Vec::from_iter(&self.values);
        values.sort_by_key(|value| !wrong.contains(&value.node.as_str()));
        values.into_iter().filter_map(NodeValue::line).cloned().collect()
    }

    /// Describes which node has which value, as in `ON on db3; OFF on db1, db2`.
    pub(crate) fn describe_values(&self) -> String {
        let mut groups: Vec<(&NodeValue, Vec<&str>)> = Vec::new();
        for value in self.wrong().into_iter().chain(&self.values) {
            match groups.iter_mut().find(|(known, _)| known.key == value.key) {
                Some((_, nodes)) if nodes.contains(&value.node.as_str()) => {}
                Some((_, nodes)) => nodes.push(&value.node),
                None => groups.push((value, vec![&value.node])),
            }
        }
        let describe = |(value, nodes): &(&NodeValue, Vec<&str>)| {
            format!("{} on {}", if value.text.is_empty() { "empty" } else { &value.text }, nodes.join(", "))
        };
        Vec::from_iter(groups.iter().map(describe)).join("; ")
    }

    /// Returns the name of the setting as the subject of a title.
    pub(crate) fn label(&self) -> String {
        match self.wrong().first().map(|value| value.text.as_str()) {
            Some(NOT_LOADED) => format!("The missing {}", self.name),
            Some(LOADED) => format!("The {}", self.name),
            _ => self.name.clone(),
        }
    }

    /// Describes the wrong value as a clause, such as `db3 has innodb_strict_mode=OFF, unlike db1 and db2`.
    pub(crate) fn describe(&self) -> String {
        let (wrong, nodes) = (self.wrong(), self.wrong_nodes());
        let others =
            Vec::from_iter(self.values.iter().map(|value| value.node.as_str()).filter(|node| !nodes.contains(node)));
        let [has, loads, does] = if nodes.len() == 1 { ["has", "loads", "does"] } else { ["have", "load", "do"] };
        let predicate = match (wrong.first().map_or("", |value| &value.text), &self.name) {
            (LOADED, name) => format!("{loads} the {name}"),
            (NOT_LOADED, name) => format!("{does} not load the {name}"),
            (text @ (DEFAULT | HIDDEN), name) => format!("{has} {text} for {name}"),
            (text, name) => format!("{has} {name}={text}"),
        };
        let contrast = (!others.is_empty()).then(|| format!(", unlike {}", format_name_list(&others)));
        format!("{} {predicate}{}", format_name_list(&nodes), contrast.unwrap_or_default())
    }

    /// Returns the library of the plugin that the nodes with a wrong value lack, if that is the difference.
    pub(crate) fn missing_plugin(&self) -> Option<&str> {
        self.name.strip_prefix(PLUGIN_PREFIX).filter(|_| self.right().is_some_and(|right| right.text == LOADED))
    }

    /// Returns the change to the nodes with a wrong value.
    pub(crate) fn repair(&self) -> Repair {
        let wrong = self.wrong();
        let nodes = wrong.iter().map(|value| NodeId::new(&value.node)).collect();
        Repair { nodes, change: self.correction(&wrong), takes_effect: TakesEffect::AtNextStart }
    }

    /// Returns the change that replaces the `wrong` values: an exact edit where possible, and otherwise an instruction.
    fn correction(&self, wrong: &[&NodeValue]) -> Change {
        let name = &self.name;
        let right = self.right();
        let default = self.spec.and_then(|spec| spec.default.as_deref()).unwrap_or(DEFAULT);
        let wanted = right.map_or(default, |right| &right.text);
        let source = right.map_or("the other nodes", |right| &right.node);

        let is_set_elsewhere = !self.is_harmful() && right.is_some_and(|right| right.file_line.is_some());
        let is_literal = !matches!(wanted, DEFAULT | HIDDEN);
        let (step, line) = match (name.strip_prefix(PLUGIN_PREFIX), describe_files(wrong)) {
            (Some(library), _) if wanted == LOADED => (
                format!("Install the {name}, and load it with this line in the [mysqld] group."),
                format!("plugin_load_add = {library}"),
            ),
            (Some(library), None) => (format!("Remove the {name} with UNINSTALL SONAME '{library}'."), String::new()),
            (_, Some(file)) if !is_set_elsewhere => (format!("Remove {name} from {file}."), String::new()),
            (_, Some(file)) if is_literal => {
                (format!("Change {name} in {file} to this line."), format!("{name} = {wanted}"))
            }
            (_, None) if is_set_elsewhere && is_literal => {
                (format!("Set {name} with this line in the [mysqld] group."), format!("{name} = {wanted}"))
            }
            (_, None) if is_literal => {
                return Change::ResetOption { option: sanitize(name), value: sanitize(wanted) };
            }
            _ => (format!("Give {name} the value that it has on {source}."), String::new()),
        };

        let new_line = if is_set_elsewhere { is_literal.then_some(line.as_str()) } else { Some("") };
        let edit = match (wrong, new_line) {
            ([NodeValue { file_line: Some(old), is_only_line: true, .. }], Some(new)) => {
                Change::replace_cited(old, new)
            }
            _ => None,
        };
        edit.unwrap_or_else(|| Change::Manual { text: sanitize(&step), paste: sanitize(&line) })
    }
}

/// Returns the path of the option file that sets all `values`, or a general term if they are set in different places.
/// Returns `None` if no file sets any of them.
fn describe_files<'a>(values: &[&'a NodeValue]) -> Option<&'a str> {
    let paths = values.iter().map(|&value| value.file_line.as_ref().map(CitedFileLine::path_on_node));
    match Vec::from_iter(BTreeSet::from_iter(paths))[..] {
        [only] => only,
        _ => Some("the option files"),
    }
}

/// Returns the settings of the nodes that have Galera enabled in their option files, or a catalog.
pub(crate) fn of_nodes<'a>(
    configurations: &'a [NodeConfig],
    catalogs: impl Iterator<Item = (&'a str, &'a Catalog)>,
) -> Vec<NodeSettings<'a>> {
    let configured = configurations.iter().filter(|node| node.is_galera_enabled());
    let mut nodes =
        Vec::from_iter(configured.map(|node| NodeSettings { name: &node.name, files: Some(node), running: None }));
    for (name, catalog) in catalogs.filter(|(_, catalog)| catalog.value("wsrep_on") != "OFF") {
        match nodes.iter_mut().find(|node| node.name == name) {
            Some(node) => node.running = Some(catalog),
            None => nodes.push(NodeSettings { name, files: None, running: Some(catalog) }),
        }
    }
    nodes.sort_by_key(|node| node.name);
    nodes
}
