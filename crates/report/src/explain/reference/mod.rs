//! The reference of client errors, wsrep variables and provider options.
//!
//! The descriptions are in the TOML files next to this module, which are parsed on first use. [`lookup`] recognizes the
//! forms in which people paste these names.

pub(super) mod lookup;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use galera_rca_document::printable::printable;
use galera_rca_rules::placeholder::generic_title;
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tables::{OptionRestriction, ProviderOptionSpec, Uniformity, provider_option_specs};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{RelatedMessage, truncate};

/// The explanation of a client error, a variable or a provider option. Text that does not apply is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct ReferenceEntry {
    pub kind: ReferenceKind,
    /// The name of the variable or option, or the error number.
    pub name: String,
    /// The heading, which for an error includes its SQLSTATE, symbol and usual message.
    pub title: String,
    /// The pasted value, escaped. The value of `wsrep_sst_auth` is never repeated.
    pub value: String,
    /// What the pasted value means, or why it is invalid.
    pub value_meaning: String,
    pub meaning: String,
    pub default: String,
    /// Whether and how the setting can be changed at runtime.
    pub dynamic: String,
    /// The type and range of a provider option.
    pub allowed: String,
    /// What a bad value indicates or causes.
    pub watch: String,
    /// Restrictions and differences between versions.
    pub notes: Vec<String>,
    /// A read-only command that shows the current value.
    pub check: String,
    pub rules: Vec<RelatedMessage>,
    /// The possible causes of a client error, most common first.
    pub causes: Vec<ErrorCause>,
}

/// What a [`ReferenceEntry`] describes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReferenceKind {
    #[default]
    ClientError,
    StatusVariable,
    SystemVariable,
    ProviderOption,
}

impl ReferenceKind {
    /// Returns the name of the kind in lowercase words.
    pub fn label(self) -> &'static str {
        match self {
            Self::ClientError => "client error",
            Self::StatusVariable => "status variable",
            Self::SystemVariable => "system variable",
            Self::ProviderOption => "provider option",
        }
    }
}

/// One possible cause of a client error.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ErrorCause {
    pub cause: String,
    /// A read-only command to run on the node that returned the error, or empty if there is none.
    pub check: String,
    /// How to read the output of `check`.
    pub confirms: String,
    pub fix: String,
    pub rules: Vec<RelatedMessage>,
}

/// Returns every entry of the reference. A related rule that is not in `table` has an empty title.
pub fn reference_entries(table: &RuleTable) -> Vec<ReferenceEntry> {
    let errors = ERRORS.error.iter().map(|error| error.to_entry(table, ""));
    errors.chain(variables().map(|variable| variable.to_entry(table, ""))).collect()
}

type VariablesFile = BTreeMap<String, VariableDescription>;

static ERRORS: LazyLock<ErrorsFile> = LazyLock::new(|| parse(include_str!("errors.toml")));
static STATUS_VARIABLES: LazyLock<VariablesFile> = LazyLock::new(|| parse(include_str!("status_variables.toml")));
static SYSTEM_VARIABLES: LazyLock<VariablesFile> = LazyLock::new(|| parse(include_str!("system_variables.toml")));
static PROVIDER_OPTIONS: LazyLock<VariablesFile> = LazyLock::new(|| parse(include_str!("provider_options.toml")));

fn parse<T: DeserializeOwned>(text: &str) -> T {
    toml::from_str(text).expect("the embedded reference is valid")
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ErrorsFile {
    error: Vec<ErrorDescription>,
}

/// A client error. The header of `errors.toml` documents the fields.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ErrorDescription {
    code: u16,
    symbol: Option<String>,
    sqlstate: String,
    title: String,
    #[serde(default)]
    phrases: Vec<String>,
    meaning: String,
    cause: Vec<CauseDescription>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CauseDescription {
    when: Option<String>,
    cause: String,
    #[serde(default)]
    check: String,
    #[serde(default)]
    confirms: String,
    fix: String,
    #[serde(default)]
    rules: Vec<String>,
}

impl ErrorDescription {
    /// Builds the entry, with only the causes that the pasted `message` selects, or all causes if it selects none.
    fn to_entry(&self, table: &RuleTable, message: &str) -> ReferenceEntry {
        let message = message.to_lowercase();
        let mut selectors = self.cause.iter().filter_map(|cause| cause.when.as_ref());
        let selected = selectors.find(|text| message.contains(&text.to_lowercase()));
        let mut causes = Vec::new();
        for cause in self.cause.iter().filter(|cause| selected.is_none() || cause.when.as_ref() == selected) {
            causes.push(ErrorCause {
                cause: cause.cause.clone(),
                check: cause.check.clone(),
                confirms: cause.confirms.clone(),
                fix: cause.fix.clone(),
                rules: related_rules(table, &cause.rules),
            });
        }
        let symbol = self.symbol.as_ref().map_or_else(String::new, |symbol| format!(" {symbol}"));
        ReferenceEntry {
            kind: ReferenceKind::ClientError,
            name: self.code.to_string(),
            title: format!("{} ({}){symbol}: {}", self.code, self.sqlstate, self.title),
            meaning: self.meaning.clone(),
            causes,
            ..ReferenceEntry::default()
        }
    }
}

/// A status variable, system variable or provider option.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct VariableDescription {
    meaning: String,
    /// What a bad value indicates or causes.
    watch: String,
    default: Option<String>,
    /// Set for system variables only.
    dynamic: Option<DynamicScope>,
    /// Differences between versions.
    note: Option<String>,
    /// A read-only command to use instead of the one that shows the value.
    check: Option<String>,
    /// The meaning of specific values, which are written in lowercase.
    #[serde(default)]
    values: BTreeMap<String, String>,
    /// The ids of related log rules.
    #[serde(default)]
    rules: Vec<String>,
}

/// The scopes in which `SET` can change a system variable.
#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum DynamicScope {
    No,
    Global,
    Session,
    GlobalAndSession,
}

const REQUIRES_RESTART: &str = "No. A change requires a restart.";

impl DynamicScope {
    fn description(self) -> &'static str {
        match self {
            Self::No => REQUIRES_RESTART,
            Self::Global => "Yes, with SET GLOBAL on each node.",
            Self::Session => "Yes, with SET SESSION only.",
            Self::GlobalAndSession => "Yes, with SET SESSION, or with SET GLOBAL on each node.",
        }
    }
}

/// A description together with its name and kind.
#[derive(Clone, Copy)]
struct Variable {
    kind: ReferenceKind,
    name: &'static str,
    description: &'static VariableDescription,
}

/// Returns all status variables, system variables and provider options.
fn variables() -> impl Iterator<Item = Variable> {
    let files: [(ReferenceKind, &'static VariablesFile); 3] = [
        (ReferenceKind::StatusVariable, &*STATUS_VARIABLES),
        (ReferenceKind::SystemVariable, &*SYSTEM_VARIABLES),
        (ReferenceKind::ProviderOption, &*PROVIDER_OPTIONS),
    ];
    files
        .into_iter()
        .flat_map(|(kind, file)| file.iter().map(move |(name, description)| Variable { kind, name, description }))
}

impl Variable {
    /// Builds the entry. `value` is the pasted value, or empty if there is none.
    fn to_entry(self, table: &RuleTable, value: &str) -> ReferenceEntry {
        let Self { kind, name, description } = self;
        let value = if name == "wsrep_sst_auth" { "" } else { value };
        let mut entry = ReferenceEntry {
            kind,
            name: name.to_owned(),
            title: name.to_owned(),
            value: printable(truncate(value.as_bytes())),
            value_meaning: description.values.get(&value.to_lowercase()).cloned().unwrap_or_default(),
            meaning: description.meaning.clone(),
            default: description.default.clone().unwrap_or_default(),
            dynamic: description.dynamic.map_or("", DynamicScope::description).to_owned(),
            watch: description.watch.clone(),
            notes: Vec::from_iter(description.note.clone()),
            check: description.check.clone().unwrap_or_else(|| self.show_command()),
            rules: related_rules(table, &description.rules),
            ..ReferenceEntry::default()
        };
        if let Some(spec) = provider_option_specs().get(name) {
            add_option_spec(&mut entry, spec, value);
        }
        entry
    }

    /// Returns the command that shows the current value.
    fn show_command(self) -> String {
        let show = |what: &str, name: &str| format!("mariadb -e \"SHOW GLOBAL {what} LIKE '{name}'\"");
        match self.kind {
            ReferenceKind::StatusVariable => show("STATUS", self.name),
            ReferenceKind::ProviderOption => {
                format!("{} | grep -ow '{} = [^;]*'", show("VARIABLES", "wsrep_provider_options"), self.name)
            }
            ReferenceKind::SystemVariable | ReferenceKind::ClientError => show("VARIABLES", self.name),
        }
    }
}

/// Adds the facts that the configuration check also uses, and validates `value` against them unless it is empty.
fn add_option_spec(entry: &mut ReferenceEntry, spec: &ProviderOptionSpec, value: &str) {
    if let Some(default) = &spec.default {
        entry.default.clone_from(default);
    }
    entry.dynamic = describe_runtime_change(&entry.name, spec);

    let range = spec.describe_range();
    entry.allowed = if range.is_empty() {
        spec.kind.description().to_owned()
    } else {
        format!("{} ({range})", spec.kind.description())
    };
    if !value.is_empty() && (spec.kind.parse(value).is_err() || !spec.allows(value)) {
        entry.value_meaning = format!("This value is not valid. Expected {}.", entry.allowed);
    }

    entry.notes.extend(spec.state.map(|restriction| describe_restriction(restriction).to_owned()));
    entry.notes.extend(spec.same.map(|uniformity| match uniformity {
        Uniformity::Must => "The value must be the same on all nodes.".to_owned(),
        Uniformity::Should => "The value should be the same on all nodes.".to_owned(),
    }));
}

/// Says whether and how the provider option `name` can be changed at runtime.
fn describe_runtime_change(name: &str, spec: &ProviderOptionSpec) -> String {
    if !spec.dynamic {
        REQUIRES_RESTART.to_owned()
    } else if spec.is_in_standard_provider() && spec.state != Some(OptionRestriction::Internal) {
        format!(
            "Yes, with SET GLOBAL wsrep_provider_options='{name}=VALUE'. If the wsrep-provider plugin is loaded, set \
             wsrep_provider_{} instead.",
            name.replace('.', "_")
        )
    } else {
        "Yes.".to_owned()
    }
}

fn describe_restriction(restriction: OptionRestriction) -> &'static str {
    match restriction {
        OptionRestriction::Deprecated => "This option is deprecated.",
        OptionRestriction::Ineffective => "This option has no effect.",
        OptionRestriction::Internal => "This option is internal and should not be set manually.",
        OptionRestriction::Command => {
            "This option triggers an action on a running node. Do not put it in an option file."
        }
        OptionRestriction::DebugBuild => "Only debug builds have this option. Other builds do not start with it.",
        OptionRestriction::Percona => "Only Percona XtraDB Cluster has this option. MariaDB does not start with it.",
    }
}

fn related_rules(table: &RuleTable, ids: &[String]) -> Vec<RelatedMessage> {
    let title = |id: &str| Some(generic_title(&table.rule(table.match_id(id)?)?.rule.title));
    ids.iter().map(|id| RelatedMessage { rule: id.clone(), title: title(id).unwrap_or_default() }).collect()
}
