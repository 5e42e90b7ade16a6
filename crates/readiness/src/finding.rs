//! The result of a failed configuration check, with builder methods for its evidence, placeholder values and fix.

use std::collections::BTreeMap;

use chrono::NaiveDateTime;
use galera_rca_node::configuration::ServerSetting;
use galera_rca_node::configuration::load::FileLine;
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::placeholder::{TemplateSegment, parse_template};
use galera_rca_rules::schema::{CaptureType, Severity};
use galera_rca_rules::tables::{ConfigCheck, StartupOutcome, config_check};
use galera_rca_text::fill::{self, PlaceholderLookup};
use galera_rca_text::node_id::{NodeId, NodeList};
use galera_rca_text::printable::sanitize;

use crate::repair::{Change, Repair};
use crate::tls::TlsPurpose;
use crate::{CitedFileLine, Obstacle};

/// One violation of a configuration check. The message texts belong to the check, and their `{name}` placeholders are
/// filled from `values`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CheckFinding {
    /// ID of the violated check in the table of configuration checks.
    pub check_id: &'static str,
    /// The nodes at fault.
    pub node: NodeList,
    /// The lines that prove the finding. Empty only if the finding is about something that all files lack.
    pub evidence: Vec<CitedFileLine>,
    /// The value and type of each placeholder, keyed by placeholder name.
    pub values: BTreeMap<&'static str, (String, CaptureType)>,
    /// Option file lines that fix the problem. If empty, the check's own fix is used.
    pub fix: Vec<String>,
    /// A command that fixes the problem once a person has chosen a value. It may have the placeholders of the platform.
    pub example: Option<&'static str>,
    /// Changes to `wsrep_provider_options` that fix the problem. They are later combined into one line in `fix`.
    pub changes: Vec<ProviderOptionChange>,
    /// The misspelled part of the cited line and its correction, if the intended text is certain.
    pub respelling: Option<(String, String)>,
    /// The effect on the node's startup, if it differs from that of the check.
    pub startup: Option<StartupOutcome>,
    /// Whether the check itself shows that data is at risk.
    pub endangers_data: bool,
    /// The typed change that repairs the problem, if the check knows it.
    pub change: Option<Change>,
    /// The changes that must precede the fix, in order, if the repair has several stages.
    pub preparations: Vec<Repair>,
    /// The other nodes that cannot join because of the problem.
    pub keeps_out: Vec<NodeId>,
    /// What the TLS files are used for, if the finding is about such files.
    pub tls_purpose: Option<TlsPurpose>,
    /// The problem as an obstacle to a condition. [`crate::Readiness::evaluate`] sets it.
    pub obstacle: Option<Obstacle>,
    /// Where the commands of the check run, unless there are `containers`. The default is a host with systemd.
    pub platform: Platform,
    /// The platform of each node of the cluster, if any node is a container or pod.
    pub containers: BTreeMap<NodeId, Platform>,
    /// Whether the problem is left out of the patch although its check is usually fixed there.
    pub needs_decision: bool,
    /// Whether the problem keeps the server from running at all, so that it explains what the peers log about the node.
    pub prevents_start: bool,
    /// Whether a running server does not notice the problem, although its repair needs no restart.
    pub awaits_start: bool,
    /// The first error of a failed operation, if the problem has caused it, and the cluster time at which that operation began.
    pub first_error: Option<(CitedFileLine, NaiveDateTime)>,
}

/// A change to one key of `wsrep_provider_options`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProviderOptionChange {
    pub key: String,
    /// The new value, or `None` to remove the key.
    pub value: Option<String>,
    /// Whether the change can be applied as is. If not, it is an example whose path or size the user must choose.
    pub is_exact: bool,
}

impl CheckFinding {
    /// Creates a finding of the check `check_id` about `node`, without evidence or values.
    pub fn new(check_id: &'static str, node: &str) -> Self {
        Self { check_id, node: NodeId::new(node).into(), ..Self::default() }
    }

    /// Creates one finding about several nodes, without evidence or values.
    pub fn for_nodes(check_id: &'static str, nodes: &[&str]) -> Self {
        Self { check_id, node: nodes.iter().copied().map(NodeId::new).collect(), ..Self::default() }
    }

    /// Returns whether the finding has the severity error or critical.
    pub fn is_error(&self) -> bool {
        config_check(self.check_id).is_some_and(|check| check.severity >= Severity::Error)
    }

    /// Returns what the finding means for the node's startup, or `None` if it is only advice.
    pub fn startup_outcome(&self) -> Option<StartupOutcome> {
        let of_check = self.startup.or(config_check(self.check_id)?.startup);
        of_check.or(self.is_error().then_some(StartupOutcome::MayNotJoin))
    }

    /// Returns whether the server may not start with Galera because of the problem.
    pub(crate) fn prevents_galera_start(&self) -> bool {
        use StartupOutcome::{DoesNotStart, MayNotStart, Standalone};
        matches!(self.startup_outcome(), Some(DoesNotStart | MayNotStart | Standalone))
    }

    /// Returns whether the problem may keep a node from starting or joining. A mere state, such as a lost quorum, does not.
    pub(crate) fn may_prevent_return(&self) -> bool {
        let Some(check) = config_check(self.check_id) else { return false };
        match self.startup.or(check.startup) {
            Some(outcome) => outcome != StartupOutcome::Joins || !self.keeps_out.is_empty(),
            None => check.fails.is_some() && check.severity > Severity::Info,
        }
    }

    /// Returns the id of the condition that its check fails.
    pub(crate) fn condition(&self) -> Option<&'static str> {
        config_check(self.check_id)?.fails.as_deref()
    }

    /// Returns whether this finding says more about the same node than `other`, whose check it `replaces`.
    pub(crate) fn supersedes(&self, other: &Self) -> bool {
        let is_replaced =
            config_check(self.check_id).is_some_and(|check| check.replaces.iter().any(|id| id == other.check_id));
        is_replaced && self.node.iter().any(|node| other.node.contains(node))
    }

    /// Sets the typed change that repairs the problem, unless one of its values could not be printed as it is.
    #[must_use]
    pub fn with_repair(self, change: Change) -> Self {
        let text = change.describe();
        Self { change: (sanitize(&text) == text).then_some(change), ..self }
    }

    /// Returns whether the first evidence of the finding is this line.
    pub fn is_about(&self, position: &FileLine) -> bool {
        self.evidence.first().is_some_and(|cited| {
            cited.line == position.line && cited.input == position.file && cited.text == position.text
        })
    }

    /// Returns whether the finding is that the server has no option of some name.
    pub fn is_about_unknown_name(&self) -> bool {
        matches!(self.check_id, "server-variable-unknown" | "server-variable-removed" | "server-variable-foreign")
    }

    /// Adds line number `line` of the file `input` as evidence.
    #[must_use]
    pub fn with_evidence(mut self, input: &str, line: u64, text: &str) -> Self {
        self.evidence.push(CitedFileLine { input: input.to_owned(), line, text: text.to_owned() });
        self
    }

    /// Adds a line of an option file as evidence.
    #[must_use]
    pub fn with_line(self, location: &FileLine) -> Self {
        self.with_evidence(&location.file, location.line, &location.text)
    }

    /// Adds the lines of `settings` as evidence. Also accepts an `Option`.
    #[must_use]
    pub fn with_settings<'a>(self, settings: impl IntoIterator<Item = &'a ServerSetting>) -> Self {
        settings.into_iter().fold(self, |finding, setting| finding.with_line(&setting.position))
    }

    /// Sets a placeholder to plain text.
    #[must_use]
    pub fn with_text(self, name: &'static str, text: impl ToString) -> Self {
        self.with_value(name, text, CaptureType::Text)
    }

    /// Sets a placeholder to a typed value. The type determines how the value is validated and quoted in commands.
    #[must_use]
    pub fn with_value(mut self, name: &'static str, value: impl ToString, kind: CaptureType) -> Self {
        self.values.insert(name, (value.to_string(), kind));
        self
    }

    /// Adds a provider option change that can be applied as is. A `value` of `None` removes the key.
    #[must_use]
    pub fn with_change(self, key: &str, value: Option<&str>) -> Self {
        self.push_change(key, value, true)
    }

    /// Adds a provider option change whose value is only an example.
    #[must_use]
    pub fn with_example_change(self, key: &str, value: &str) -> Self {
        self.push_change(key, Some(value), false)
    }

    fn push_change(mut self, key: &str, value: Option<&str>, is_exact: bool) -> Self {
        self.changes.push(ProviderOptionChange { key: key.to_owned(), value: value.map(str::to_owned), is_exact });
        self
    }

    /// Records that `wrong` in the cited line was certainly meant to be `right`.
    #[must_use]
    pub fn with_respelling(self, wrong: &str, right: &str) -> Self {
        Self { respelling: Some((wrong.to_owned(), right.to_owned())), ..self }
    }

    /// Appends a line to the fix, which then replaces the check's own fix.
    #[must_use]
    pub fn with_fix(mut self, line: impl ToString) -> Self {
        self.fix.push(line.to_string());
        self
    }
}

impl CheckFinding {
    /// Returns the untrusted value and the type of a placeholder.
    pub fn value(&self, name: &str) -> Option<(String, CaptureType)> {
        let node = || (name == "node").then(|| (self.node.to_string(), CaptureType::Node));
        let cited = self.evidence.first().filter(|_| name == "option_file");
        let file = || cited.map(|line| (line.path_on_node().to_owned(), CaptureType::Path));
        self.values.get(name).cloned().or_else(node).or_else(file)
    }

    /// Fills the placeholders in a text of the check, and escapes the result.
    pub fn render(&self, text: &str) -> String {
        let sentence = sanitize(&fill::fill_text(text, &|name| self.value(name)));
        // An unnamed node is called "this node", which needs a capital letter at the start of a sentence.
        match sentence.strip_prefix("this ").filter(|_| text.starts_with('{')) {
            Some(rest) => format!("This {rest}"),
            None => sentence,
        }
    }

    /// Returns the platform of a node. One of which nothing is known is assumed to run like the others.
    pub fn platform_of(&self, node: &NodeId) -> Platform {
        match (self.containers.get(node), self.containers.values().next()) {
            (Some(own), _) => own.clone(),
            (None, Some(other)) => other.without_target(),
            (None, None) => self.platform.clone(),
        }
    }
}

/// Returns the shell command or the option file lines that fix `finding`. Each line is escaped, so that a newline in a
/// value cannot start another option.
pub fn fix_text(check: &ConfigCheck, finding: &CheckFinding) -> String {
    let lookup: &PlaceholderLookup<'_> = &|name| finding.value(name);
    if !check.command.is_empty() {
        return sanitize(&fill::fill_command(&check.command, lookup).text);
    }
    let default_lines = || check.fix.lines().map(|line| fill_option_line(line, lookup)).collect();
    let lines: Vec<String> = if finding.fix.is_empty() { default_lines() } else { finding.fix.clone() };
    lines.iter().map(|line| sanitize(line)).collect::<Vec<_>>().join("\n")
}

/// Fills the placeholders of an option file line. Values are inserted verbatim, without quoting or truncation.
fn fill_option_line(template: &str, lookup: &PlaceholderLookup<'_>) -> String {
    let filled = parse_template(template).into_iter().map(|segment| match segment {
        TemplateSegment::Text(text) => text.to_owned(),
        TemplateSegment::Placeholder { name, fallback: otherwise, .. } => match lookup(name) {
            Some((value, _)) => value,
            None => otherwise.map_or_else(|| format!("<{name}>"), str::to_owned),
        },
    });
    filled.collect()
}
