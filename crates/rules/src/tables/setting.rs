//! The types for `rules/tables/settings.toml`, which says what it means if a server setting differs between nodes.

use serde::Deserialize;

/// The class of every known setting. In all names, `*` matches any text.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SettingTable {
    specific: Vec<String>,
    harmless: Vec<String>,
    /// The settings that must be equal, in the order in which reports name them.
    pub equal: Vec<EqualSetting>,
}

/// What a difference in one setting means.
#[derive(Clone, Copy, Debug)]
pub enum SettingClass<'a> {
    /// Each node has a value of its own.
    Specific,
    /// The value does not affect what the node stores.
    Harmless,
    Equal(&'a EqualSetting),
    /// The table does not list the setting.
    Unknown,
}

/// Settings that must have the same value on all nodes.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EqualSetting {
    /// Names in lowercase with underscores. A plugin library is written as `plugin NAME`.
    pub names: Vec<String>,
    /// The value if no option sets one, or `None` if that depends on the release or the build.
    pub default: Option<String>,
    pub effect: SettingEffect,
    /// The effect as one sentence.
    pub consequence: String,
    /// The error codes of the server that a difference explains.
    #[serde(default)]
    pub codes: Vec<u32>,
    /// Parts of the error messages that a difference explains.
    #[serde(default)]
    pub errors: Vec<String>,
    /// If present, every other value is harmful, even if all nodes have it. Each item of a list counts separately.
    pub safe: Option<Vec<String>>,
    /// The value that all nodes need as soon as one has it.
    pub required: Option<String>,
    /// How the effect is known: `lab`, a source file or a page.
    pub source: String,
}

/// What happens if a setting differs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SettingEffect {
    /// The other members reject the node.
    Rejected,
    /// The value belongs to the data, so it cannot be changed on one node at a time.
    Startup,
    /// A replicated statement fails on some nodes, which continue without it.
    SkipsStatements,
    /// A replicated statement succeeds everywhere, and creates different objects.
    Definitions,
    /// Rows that clients write to the listed databases stay on their node.
    ExcludesDatabases,
    /// Rows that clients write to any but the listed databases stay on their node.
    IncludesDatabases,
    /// Appliers skip the row changes that fail, without a vote.
    SkipsRows,
    /// The node cannot read some of the tables that an SST copies.
    UnreadableTables,
    /// The nodes compute or return other values.
    Values,
}

impl SettingEffect {
    /// Returns whether a node with the setting has committed rows that it did not replicate.
    pub fn keeps_rows_local(self) -> bool {
        matches!(self, Self::ExcludesDatabases | Self::IncludesDatabases)
    }
}

impl SettingTable {
    /// Returns the class of a setting. `name` must be in lowercase with underscores.
    pub fn class_of(&self, name: &str) -> SettingClass<'_> {
        let is_listed = |patterns: &[String]| patterns.iter().any(|pattern| matches_pattern(pattern, name));
        match self.equal.iter().find(|entry| is_listed(&entry.names)) {
            Some(entry) => SettingClass::Equal(entry),
            None if is_listed(&self.specific) => SettingClass::Specific,
            None if is_listed(&self.harmless) => SettingClass::Harmless,
            None => SettingClass::Unknown,
        }
    }
}

impl EqualSetting {
    /// Returns whether a difference in these settings is known to cause an error with this code or message.
    pub fn explains(&self, code: Option<u32>, message: &str) -> bool {
        code.is_some_and(|code| self.codes.contains(&code)) || self.errors.iter().any(|part| message.contains(part))
    }
}

fn matches_pattern(pattern: &str, name: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == name };
    let Some(name) = name.strip_prefix(start) else { return false };
    match rest.strip_suffix('*') {
        Some(middle) => name.contains(middle),
        None => name.ends_with(rest),
    }
}

#[cfg(test)]
mod tests {
    use super::super::settings;
    use super::*;

    #[test]
    fn an_equal_entry_takes_precedence_over_the_lists() {
        let class = |name| settings().class_of(name);
        assert!(matches!(class("log_bin_trust_function_creators"), SettingClass::Equal(_)));
        assert!(matches!(class("plugin simple_password_check"), SettingClass::Equal(_)));
        assert!(matches!(class("log_bin"), SettingClass::Harmless));
        assert!(matches!(class("table_open_cache_instances"), SettingClass::Harmless));
        assert!(matches!(class("wsrep_node_address"), SettingClass::Specific));
        assert!(matches!(class("no_such_setting"), SettingClass::Unknown));
    }
}
