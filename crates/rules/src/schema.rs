//! The serde types for a rule file, `rules/<area>/<id>.toml`.
//!
//! The build script (built-in rules), the loader (user rules) and the published JSON Schema all use these types, so
//! they cannot diverge. `docs/reference/rules.md` explains each key with examples.
//!
//! A *hit* is a log line or event that matches a rule. A *finding* is a run of hits that meets the rule's threshold and
//! requirements.

use std::collections::BTreeMap;
use std::fmt;

use crate::fragments::INTERNAL_ERRORS;
use crate::tag::Tag;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A rule: which log lines it matches, what they mean, how to confirm the diagnosis and how to fix the problem.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Rule {
    /// The file name without its extension. It is unique among all rules and never reused. May be omitted.
    #[serde(default)]
    pub id: String,
    /// The one-line heading of a diagnosis, with placeholders for the nodes.
    pub title: String,
    /// The name of the file's directory, which becomes `category` in the JSON output. May be omitted.
    #[serde(default)]
    pub area: String,
    pub severity: Severity,
    pub role: Role,
    #[serde(default)]
    pub blame: Blame,
    /// The base confidence, from 0 to 1, before `evidence` adjusts it.
    #[serde(default = "default_confidence")]
    pub confidence: f64,
    /// Set if the line proves what terminated the server or who requested its shutdown.
    #[serde(default)]
    pub ends: Option<ExitCause>,
    /// True if the line only reports that an earlier step failed. It then ranks below every other failure of its
    /// incident.
    #[serde(default)]
    pub follows_error: bool,
    /// What shows that the fault is over. Every built-in cause and symptom declares it; the default is `rejoin`.
    #[serde(default)]
    pub resolved_by: Option<ResolvedBy>,
    /// The id of the rule for the message with which the server reports the end of this state. A later line of that rule in
    /// the same log resolves the fault too.
    #[serde(default)]
    pub undone_by: Option<String>,
    /// The id of the condition that the line shows to have been unmet. Collected files then decide which node is at
    /// fault, and whether it still is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fails: Option<String>,
    /// What fails that condition, if several things can at once, such as `{variable|}`. Empty text means unknown.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub subject: String,
    /// True if the line is about an SST or IST, so that "the peer" is the other end of that transfer.
    #[serde(default)]
    pub transfer: bool,
    /// True if the line counts only once its server process has been in a primary component. Every server starts
    /// outside one.
    #[serde(default)]
    pub members_only: bool,
    /// If true, the line counts only while another node may be serving clients, and so not after a full outage. If false,
    /// it does not count while another node is proven to be a running member, with or without quorum.
    #[serde(default)]
    pub cluster_running: Option<bool>,
    /// If true, the line counts only if the logs of all other nodes show that their servers have been down since this
    /// server was started. If false, it counts only if they do not.
    #[serde(default)]
    pub peers_down: Option<bool>,
    /// If true, the line counts only if the server of its node had been waiting for a primary component or a donor for
    /// at least 30 seconds. If false, it counts only if the logs do not show that.
    #[serde(default)]
    pub waiting: Option<bool>,
    /// True if the fault keeps a stopped cluster from forming a primary component. While no node is in service, it then
    /// ranks as a cause of the cluster outage, and not as the fault of one node.
    #[serde(default)]
    pub prevents_bootstrap: bool,
    /// True if the fault can block commits on a server that stays in the cluster. It is then over when status snapshots
    /// show that the server commits again, which the server does not log.
    #[serde(default)]
    pub blocks_commits: bool,
    /// True if a warning that lasts until a restart endangers data or service. Other such warnings rank below outages
    /// that are over.
    #[serde(default)]
    pub threatens_service: bool,
    /// Group names that `explains` and conditions can refer to as `"@tag"`. The analysis also reads some of them.
    #[serde(default)]
    pub tags: Vec<String>,
    /// The symptoms to fold under this rule's findings.
    #[serde(default)]
    pub explains: Vec<Explains>,
    /// The lines or events that the rule matches. Any one of them counts as a hit.
    #[serde(rename = "match")]
    pub matches: Vec<Match>,
    /// The type of each capture that is not plain text.
    #[serde(default)]
    pub captures: BTreeMap<String, CaptureType>,
    /// The minimum rate of hits for a finding. Without it, one hit is enough.
    #[serde(default)]
    pub threshold: Option<Threshold>,
    /// The releases that must have been running when the line was logged. Any one entry suffices, and an empty list
    /// allows all releases.
    #[serde(default)]
    pub releases: Vec<ReleaseCondition>,
    /// Conditions that must all hold.
    #[serde(default)]
    pub require: Vec<Condition>,
    /// Conditions that raise or lower the confidence.
    #[serde(default)]
    pub evidence: Vec<Condition>,
    #[serde(default)]
    pub diagnosis: DiagnosisTexts,
    #[serde(default, rename = "alternative")]
    pub alternatives: Vec<Alternative>,
    #[serde(default)]
    pub verify: Vec<Verify>,
    #[serde(default)]
    pub remedy: Vec<Remedy>,
    #[serde(default)]
    pub applies: Option<ApplicableVersions>,
    #[serde(default, rename = "source")]
    pub sources: Vec<Source>,
    #[serde(default, rename = "example")]
    pub examples: Vec<Example>,
    #[serde(default, rename = "counter_example")]
    pub counter_examples: Vec<CounterExample>,
    /// Ids of rules whose examples must not match this rule.
    #[serde(default)]
    pub unlike: Vec<String>,
}

impl Rule {
    /// Iterates over the tags on which the analysis decides: its own, and those of its area.
    pub fn known_tags(&self) -> impl Iterator<Item = Tag> {
        Tag::of_area(&self.area).chain(self.tags.iter().filter_map(|name| Tag::parse(name)))
    }

    /// Returns whether `tag` is among [`Self::known_tags`].
    pub fn has_tag(&self, tag: Tag) -> bool {
        self.known_tags().any(|own| own == tag)
    }

    /// Returns the maturity that the best origin of the examples gives the rule, or `None` if no example has an origin,
    /// which is allowed in a user's own rules.
    pub fn maturity(&self) -> Option<Maturity> {
        self.examples.iter().filter_map(|example| example.origin.as_ref()).map(Origin::maturity).max()
    }
}

/// Returns the JSON Schema for rule files before fragment expansion. A table with a `use` key may omit any required
/// key, and so may a rule with the key `internal_errors`.
pub fn rule_file_schema() -> schemars::Schema {
    let mut schema = schemars::schema_for!(Rule);
    allow_use_key(&mut schema);
    allow_internal_errors_key(&mut schema);
    for name in TABLES_WITH_USE {
        let table = schema.get_mut("$defs").and_then(|tables| tables.get_mut(name));
        if let Some(table) = table.and_then(|table| <&mut schemars::Schema>::try_from(table).ok()) {
            allow_use_key(table);
        }
    }
    schema
}

/// The schema definitions of the tables that may have a `use` key.
const TABLES_WITH_USE: [&str; 9] = [
    "Match",
    "ExplainsDetail",
    "DiagnosisTexts",
    "Alternative",
    "Verify",
    "Remedy",
    "Source",
    "Example",
    "CounterExample",
];

/// Adds the `use` property to a table's schema, and waives the required keys when it is present.
fn allow_use_key(table: &mut schemars::Schema) {
    let description = "The name of a fragment in rules/shared that provides the keys omitted here.";
    if let Some(properties) = table.get_mut("properties").and_then(|properties| properties.as_object_mut()) {
        properties.insert("use".to_owned(), serde_json::json!({ "description": description, "type": "string" }));
    }
    if let Some(required) = table.remove("required") {
        table.insert("anyOf".to_owned(), serde_json::json!([{ "required": required }, { "required": ["use"] }]));
    }
}

/// Adds the `internal_errors` property to the schema of a rule, as a further alternative to the required keys.
fn allow_internal_errors_key(rule: &mut schemars::Schema) {
    let description = "A component in rules/shared/internal_errors.toml. Its rows with the rule's severity are added \
                       to the matches and examples.";
    if let Some(properties) = rule.get_mut("properties").and_then(|properties| properties.as_object_mut()) {
        let property = serde_json::json!({ "description": description, "type": "string" });
        properties.insert(INTERNAL_ERRORS.to_owned(), property);
    }
    if let Some(alternatives) = rule.get_mut("anyOf").and_then(|alternatives| alternatives.as_array_mut()) {
        alternatives.push(serde_json::json!({ "required": [INTERNAL_ERRORS] }));
    }
}

fn default_confidence() -> f64 {
    0.8
}

/// The severity of a finding, ordered from least to most severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Severity {
    Info,
    /// The cluster works, but is degraded or at risk.
    Warning,
    /// Something failed and needs action.
    Error,
    /// A node cannot start or has left, the cluster has no primary component, or data is at risk.
    Critical,
}

/// How well a rule is proven, from least to most. It is computed from the origins of the rule's examples.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Maturity {
    /// The rule was written from source code, and its authors have never seen it match a real log.
    NeverSeen,
    /// The rule matches a log in a public report.
    Reported,
    /// The rule matches a log that a real server wrote in the project's lab.
    Reproduced,
}

impl Maturity {
    /// Returns how much is subtracted from the confidence of the rule's diagnoses. A confidence from logs is at most
    /// 0.99, so a rule that was never seen in a real log cannot reach high confidence, which starts at 0.9.
    pub fn confidence_penalty(self) -> f64 {
        match self {
            Self::NeverSeen => 0.1,
            Self::Reported | Self::Reproduced => 0.0,
        }
    }
}

/// The position of a rule's findings in the chain of cause and effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// The failure that started the problem.
    Cause,
    /// A consequence that has several possible causes.
    Symptom,
    /// A fact that helps to evaluate other rules.
    Context,
    /// A message that looks alarming but is harmless.
    Benign,
}

/// What resolves a fault. Whatever the value, a fault is not resolved while its line keeps recurring.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ResolvedBy {
    /// The nodes that the fault took out of service are Synced again. If it took none out, a restart or a day without
    /// the line resolves it.
    #[default]
    Rejoin,
    /// As `rejoin`, but it is enough that the node is in a primary component again, as after a network partition.
    Reconnect,
    /// The fault makes every start fail until a setting or file is corrected. As `rejoin`, but it is enough that a later
    /// start does not log the line and either gets further or fails for another cause.
    Setting,
    /// The fault lasts as long as the server process. A later process must become Synced.
    Restart,
    /// The node's data has diverged. The node must receive a full SST, or run for a day after a restart.
    Sst,
    /// The node has started a new history. As `sst`, but it is enough that all other nodes have received a full SST.
    SharedHistory,
    /// The node differs from the others while it stays in service. Only a full SST shows that they agree again.
    Resync,
    /// The cluster model derives the event only while data is at risk, so the fault is open whenever it is reported.
    History,
    /// Asynchronous replication is stopped or misplaced. A replica in the cluster must start at a correct position.
    Replication,
    /// The line reports an event on a running node. It is over after a day, or when the node next becomes Synced.
    Time,
    /// The server has paused the provider, which it logs only once. The provider must resume, or the node must be Synced.
    Resume,
}

/// Which node is at fault when the line is logged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Blame {
    /// The node that logged the line.
    #[default]
    #[serde(rename = "self")]
    Own,
    /// A node other than the one that logged the line.
    Peer,
    /// The joiner of the state transfer, whichever member logged the line.
    Joiner,
}

/// One way to recognize a hit. Exactly one of `text`, `texts`, `regex` and `event` must be set.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Match {
    /// A literal that may occur anywhere in the line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// Literals for equivalent messages, any of which may occur anywhere in the line.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub texts: Vec<String>,
    /// A regular expression that may match anywhere in the line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub regex: Option<String>,
    /// The line prefix that `regex` must directly follow, in any of the forms in which it is logged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prefix: Option<MessagePrefix>,
    /// The kind of a typed event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<String>,
    /// Filters on the event's fields: `value`, `a|b`, `!value`, `*` (present), `>=5`, `<5` or `~regex`. The named
    /// groups of these regexes are the captures. If there are none, the event's fields are the captures.
    #[serde(default, rename = "where", skip_serializing_if = "BTreeMap::is_empty")]
    pub fields: BTreeMap<String, String>,
    /// For a text or regex match, errno symbols such as `EACCES|EPERM`, or `*` for any. The line must report one of
    /// them, in any spelling. The errno's English description becomes the capture `reason`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub errno: Option<String>,
    /// The log levels that the line may have. An empty list allows any level.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub level: Vec<String>,
    /// The program or source file that prints this wording. Built-in rules give it for a wording that no example
    /// contains and that is in none of the packages that `scripts/rules/signatures.py` searches.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
}

impl Match {
    /// Returns the literals in `text` and `texts`.
    pub fn literals(&self) -> impl Iterator<Item = &String> {
        self.text.iter().chain(&self.texts)
    }

    /// Returns the regular expression that is run on a line: `regex`, preceded by the forms of `prefix`.
    pub fn line_regex(&self) -> Option<String> {
        let regex = self.regex.as_ref()?;
        let level = match self.prefix {
            None => return Some(regex.clone()),
            Some(MessagePrefix::Sst) => r"\w+",
            Some(MessagePrefix::SstError) => "ERROR",
        };

        let in_error_log = format!(r"WSREP_SST: \[{level}\]|\[{level}\] \[MY-\d+\] \[WSREP-SST\]");
        let in_syslog = r"wsrep-sst-(?:joiner|donor)(?:\[\d+\])?:";
        Some(format!("(?:{in_error_log}|{in_syslog}) +(?:{regex})"))
    }
}

/// The beginning of a message of an SST script. In the error log, it is `WSREP_SST: [LEVEL]`. With Debian's option files,
/// the mariabackup script logs to syslog instead, where a line has only a tag such as `-wsrep-sst-joiner`, and no level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum MessagePrefix {
    /// A message of any level.
    Sst,
    /// An error, or any message in syslog.
    SstError,
}

/// The type of a captured value, which determines how it may be inserted into a command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum CaptureType {
    #[default]
    Text,
    Word,
    Number,
    Seqno,
    Path,
    Host,
    Address,
    Port,
    Uuid,
    Node,
    Identifier,
}

/// Requires at least `count` hits within the duration `within` for a finding.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Threshold {
    pub count: u32,
    /// A duration such as `60s`, `5m`, `1h`.
    pub within: String,
    /// The minimum duration for which the hits must continue. Some messages are routine for a few seconds and a fault
    /// only if they persist.
    #[serde(default)]
    pub lasting: Option<String>,
}

/// A combination of releases. Every component that is specified must be in its range.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReleaseCondition {
    /// The server that logged the line.
    pub server: Option<ReleaseRange>,
    /// That server's Galera provider, given with all three numbers: `26.4.27`.
    pub provider: Option<ReleaseRange>,
    /// The backup program named in the same log.
    pub backup: Option<ReleaseRange>,
    /// The server on the node's donor.
    pub donor: Option<ReleaseRange>,
    /// The server on at least one other node.
    pub peer: Option<ReleaseRange>,
}

/// A range of releases. A release that no log reveals matches only `is = "unknown"`.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReleaseRange {
    /// The inclusive lower bound, such as `10.8`.
    pub since: Option<String>,
    /// The exclusive upper bound.
    pub before: Option<String>,
    /// How the release series compares with that of the server that logged the line.
    pub is: Option<RelativeAge>,
}

/// How one release series compares with another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RelativeAge {
    Older,
    Newer,
    /// No log reveals the release.
    Unknown,
}

/// Something that must, or must not, appear in the logs near a finding.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Condition {
    /// A rule id, or `"@tag"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule: Option<String>,
    /// The kind of a typed event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<String>,
    /// Filters on the event's fields, with the same syntax as in a match.
    #[serde(default, rename = "where", skip_serializing_if = "BTreeMap::is_empty")]
    pub fields: BTreeMap<String, String>,
    #[serde(default)]
    pub node: NodeRelation,
    #[serde(default)]
    pub when: TimeRelation,
    /// The maximum time from the finding. The default is the same server process on the same node, and 120 seconds on
    /// other nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub within: Option<String>,
    /// True if the hits may belong to another outage. By default, hits in another log or within a time span count only
    /// if no node returned to service between them and the finding.
    #[serde(default)]
    pub across_outages: bool,
    /// The minimum number of hits.
    #[serde(default = "default_count")]
    pub count: u32,
    /// The minimum number of nodes with such hits.
    #[serde(default = "default_count")]
    pub nodes: u32,
    /// For a required `rule`: its lines show the fault better than the matches do, so reports quote them as the proof.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub decisive: bool,
    /// Inverts the condition, so that it holds if the hits are not present.
    #[serde(default)]
    pub absent: bool,
    /// With `absent` and `node = "peer"`: the hits need only be missing from the log of one peer that was in service.
    #[serde(default)]
    pub on_some_peer: bool,
    /// The name of a capture that must have the same value in the other rule's hit as in the finding.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub same: Option<String>,
    /// True if the node on which the condition was observed is the node at fault.
    #[serde(default)]
    pub names: bool,
    /// For evidence only: how much the condition changes the confidence, from -1 to 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub weight: Option<f64>,
}

fn default_count() -> u32 {
    1
}

/// Which nodes to consider, relative to the node of the finding.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum NodeRelation {
    #[default]
    Same,
    Peer,
    Any,
}

/// Which period to consider, relative to the time of the finding.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum TimeRelation {
    Before,
    After,
    #[default]
    Around,
    /// In the previous server process of the same log.
    Previous,
    /// From the start of the server process that has logged the finding until the finding, also in other logs.
    SinceStart,
}

/// A rule id or `"@tag"` whose findings are consequences of this rule.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(untagged)]
pub enum Explains {
    /// The short form, which covers the same server process on the same node.
    Plain(String),
    /// The long form, which can cover other nodes and a time span.
    Detailed(ExplainsDetail),
}

/// The long form of an `explains` entry.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExplainsDetail {
    pub rule: String,
    #[serde(default)]
    pub node: NodeRelation,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub within: Option<String>,
}

/// The text of a diagnosis. `{name}` and `{name|words}` are filled in from captures and facts.
#[derive(Clone, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DiagnosisTexts {
    #[serde(default)]
    pub cause: String,
    #[serde(default)]
    pub why: String,
    #[serde(default)]
    pub impact: String,
    /// Replacement text for a fault that several nodes have at the same time.
    #[serde(default)]
    pub together: Option<Box<MultiNodeTexts>>,
}

/// The text of a diagnosis that covers several nodes. `{node}` lists them all, and no other placeholder is filled in.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MultiNodeTexts {
    pub title: String,
    pub cause: String,
    pub impact: String,
}

/// What terminated a server process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ExitCause {
    Kill,
    Crash,
    /// The server aborted by itself.
    Abort,
    /// The server shut down cleanly.
    Stop,
    /// The service manager requested the shutdown.
    Systemd,
    /// The platform requested the shutdown because a health check failed.
    Probe,
    /// The server still exists, but has stopped responding.
    Hang,
}

/// Another possible cause of the same lines, with a command that distinguishes it.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Alternative {
    pub cause: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check: Option<String>,
    /// The output of `check` that confirms this cause, as a clause.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub confirms: String,
    /// The condition that is unmet if this is the cause, as in a check. It supplies `check` and `confirms`. If the facts
    /// refute the usual cause and confirm this one, it becomes the diagnosis.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub condition: Option<String>,
    #[serde(default)]
    pub on: RunOn,
    /// The number of the remedy for this cause, starting at 1. If all alternatives have one, they are the likely causes
    /// in order, and reports show each with its check and its remedy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remedy: Option<std::num::NonZeroUsize>,
    /// How the input logs can prove or rule out this cause. Without it, the cause remains possible.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settled_by: Option<SettledBy>,
}

impl Alternative {
    /// Returns the remedy for this cause among the `remedies` of its rule.
    pub fn remedy_in<'a>(&self, remedies: &'a [Remedy]) -> Option<&'a Remedy> {
        remedies.get(self.remedy?.get() - 1)
    }
}

/// How the logs prove or rule out an alternative cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum SettledBy {
    /// Proven if its check finds a line from the time of the finding, and ruled out otherwise.
    Lines,
    /// Ruled out if its check finds no line from the time of the finding. A matching line proves nothing.
    Absence,
    /// Ruled out if all nodes run the same provider release.
    Providers,
}

/// A command that tests the diagnosis, and how to interpret its output.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Verify {
    /// An id from the catalog of conditions and its arguments, such as `space {datadir}`. The condition is unmet while
    /// the fault is present. It supplies `run`, `reads`, `confirms` and `refutes`, and the facts about a node can decide it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub condition: Option<String>,
    #[serde(default)]
    pub run: String,
    /// What the command reads, if that decides whether it can run or is still needed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reads: Option<CheckSubject>,
    #[serde(default)]
    pub on: RunOn,
    #[serde(default)]
    pub class: CommandClass,
    /// The output that confirms the diagnosis, as a clause.
    #[serde(default)]
    pub confirms: String,
    /// What follows from that output, as a clause.
    #[serde(default)]
    pub if_confirmed: String,
    /// The output that rules out the diagnosis, as a clause.
    #[serde(default)]
    pub refutes: String,
    /// What follows from that output, as a clause.
    #[serde(default)]
    pub if_refuted: String,
    /// True if the check is listed first when the diagnosis has the text of `diagnosis.together`.
    #[serde(default)]
    pub first_if_together: bool,
    /// A regular expression that matches the command's output if the diagnosis is correct.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub confirmed_by: Option<String>,
    /// A regular expression that matches the command's output if the diagnosis is wrong.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refuted_by: Option<String>,
}

impl Verify {
    /// Returns `confirms` and `refutes`, each followed by its conclusion if it has one.
    pub fn outcomes(&self) -> [String; 2] {
        [(&self.confirms, &self.if_confirmed), (&self.refutes, &self.if_refuted)].map(|(output, conclusion)| {
            if conclusion.is_empty() { output.clone() } else { format!("{output}; {conclusion}") }
        })
    }
}

/// What a check reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum CheckSubject {
    /// The result of a `SELECT`, which a server outside a primary component refuses.
    Tables,
    /// The state of a node and of its component, which every status snapshot has.
    Membership,
    /// The position in `grastate.dat`.
    SavedState,
    /// Something else that `collect` saves, such as the options, the TLS files, the free space or the state of the unit.
    Host,
}

/// Where to run a command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RunOn {
    /// The node at fault.
    #[default]
    This,
    /// The node on the other side of the connection.
    Peer,
    Donor,
    Joiner,
    Every,
    Client,
}

/// Whether a command can modify the machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum CommandClass {
    #[default]
    ReadOnly,
    /// The command has side effects. The tool prints it but never runs it.
    Changing,
}

/// One step of the fix.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Remedy {
    pub step: String,
    /// The server option or provider option that the step edits. A plan shows how to find the files that set it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub option: Option<String>,
    /// Whether the step edits an option file, although it has no `option`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub edits_options: bool,
    /// The value to which the step sets `option`. The step is left out if the option files already have this value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// The nodes on which the step is done, in the order of its text. The default is the node at fault. An empty list
    /// means that the text itself says where, as in "bootstrap the most advanced node".
    #[serde(default)]
    pub on: Option<Vec<StepTarget>>,
    pub risk: Risk,
    /// The purpose of the step, which determines its place in a recovery plan.
    #[serde(default)]
    pub kind: RemedyKind,
    /// The start or restart that the step needs in order to take effect. Only a recovery plan starts a server, after it
    /// has saved any data that the start could replace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub then: Option<FollowUp>,
    /// Whether the step is SQL that needs a primary component. A recovery plan restores one first.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub online: bool,
    /// Whether the step changes files that a running server uses. A recovery plan stops that server first.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub offline: bool,
    /// The program or package that the step installs with the package manager, which can restart the server. A recovery
    /// plan protects the members, and has the command for a name that it knows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub installs: Option<String>,
    /// Commands that carry out the step as root on a systemd host. They are printed in a recovery plan, and never run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub run: Vec<String>,
    /// Commands that show how the step is done on a host, and that a person reviews and adapts. A recovery plan prints
    /// them below the step.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub example: Vec<String>,
    /// Limits the step to some servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<ServerKind>,
}

/// The servers to which a remedy step can be limited.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ServerKind {
    /// The server runs directly on a host.
    Host,
    /// The server runs in a container or pod.
    Container,
    /// The provider votes on inconsistencies, as Galera does since version 4, or its version is unknown.
    Voting,
}

impl Remedy {
    /// Creates a fix for the node at fault.
    pub fn fix(step: String, risk: Risk) -> Self {
        let (option, value, on, then, run, example, online, offline) = Default::default();
        Self {
            step,
            option,
            value,
            edits_options: false,
            on,
            risk,
            kind: RemedyKind::Fix,
            then,
            online,
            offline,
            installs: None,
            run,
            example,
            only: None,
        }
    }

    /// Returns the text of the step, with the sentence for `offline`. Placeholders are not filled in.
    pub fn instruction(&self) -> String {
        let condition = if self.offline { " The server must not be running." } else { "" };
        format!("{}{condition}", self.step)
    }

    /// Returns the [instruction](Self::instruction), followed by the sentence for `then`.
    pub fn text(&self) -> String {
        match self.then {
            Some(then) => format!("{} {}", self.instruction(), then.describe()),
            None => self.instruction(),
        }
    }
}

impl FollowUp {
    /// Returns a sentence that states the need. It is no instruction, because a start can replace the node's data.
    pub fn describe(self) -> &'static str {
        match self {
            Self::Start => "This takes effect at the next start.",
            Self::Restart => "This needs a restart.",
            Self::StartJoiner => "This takes effect at the joiner's next start.",
            Self::RollingRestart => "This needs a rolling restart.",
        }
    }
}

impl RemedyKind {
    /// Returns whether a step of this kind and `risk` only describes a start, stop, bootstrap or rebuild. The planner
    /// decides whether that is safe, and generates the steps.
    pub fn is_left_to_planner(self, risk: Risk) -> bool {
        match self {
            Self::Start | Self::Restart | Self::Stop | Self::StopArbitrator | Self::Bootstrap | Self::Rebuild => true,
            // The harmless steps say how to protect and compare the data.
            Self::Discard => risk >= Risk::Restart,
            Self::Fix | Self::Alternative | Self::Protect | Self::Investigate | Self::Prevention => false,
            Self::ReloadTls | Self::ResetDesync => false,
        }
    }
}

/// The start or restart that makes a remedy step take effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum FollowUp {
    /// Start the node, whose startup has failed.
    Start,
    /// Restart the node, even if it is a member.
    Restart,
    /// Start the joiner of the failed state transfer.
    StartJoiner,
    /// Restart all nodes, one at a time.
    RollingRestart,
}

/// The purpose of a remedy step. A recovery plan prints the text of the first five kinds. For the other kinds it
/// generates its own steps from the state of the cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RemedyKind {
    /// Removes the cause.
    #[default]
    Fix,
    /// Replaces the preceding fix in some cases.
    Alternative,
    /// Prevents further damage while servers are running.
    Protect,
    /// Narrows down the cause, and changes nothing.
    Investigate,
    /// Keeps the fault from recurring. Recovery does not depend on it.
    Prevention,
    /// Makes a running server load its TLS files again.
    ReloadTls,
    /// Sets `wsrep_desync=OFF` on the members that are desynced.
    ResetDesync,
    /// Starts the members that are down.
    Start,
    /// Starts the step's node, or restarts it if it is still running.
    Restart,
    /// Stops the step's member if the preceding fix does not help, so that the other members can continue.
    Stop,
    /// Stops garbd until the data nodes have joined.
    StopArbitrator,
    /// Restores the primary component, by a bootstrap or with `pc.bootstrap`.
    Bootstrap,
    /// Replaces the damaged data of the step's node by an SST. After a fix or a restart, this is only the fallback.
    Rebuild,
    /// Saves and then discards the data of a node that may have transactions that the cluster lacks.
    Discard,
}

/// A node on which a remedy step is done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum StepTarget {
    /// The node at fault.
    Node,
    /// The node that logged the line.
    Observer,
    /// The node on the other side of the connection.
    Peer,
    /// The donor of the state transfer.
    Donor,
    /// The joiner of the state transfer.
    Joiner,
    /// Every node of the cluster.
    Every,
}

/// The risk of a remedy step, ordered from lowest to highest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Risk {
    /// The step is read-only.
    None,
    /// The step is reversible and causes no outage.
    Low,
    /// A server restarts or leaves the cluster for a while.
    Restart,
    /// The step can lose data.
    DataLoss,
}

/// The versions that a rule applies to, as free text such as `"26.4.4 and later"`.
#[derive(Clone, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ApplicableVersions {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub server: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provider: Option<String>,
}

/// The origin of a rule: the source code that prints the line (`repo`, `path`, `text`), or a manual page (`page`).
#[derive(Clone, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Source {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repo: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub page: Option<String>,
}

/// A log excerpt that the rule must match, with the captures that it must produce.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Example {
    pub log: String,
    /// Where the excerpt comes from. Every example of a built-in rule has an origin.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// A remark for readers, such as how the fault was injected. `from` is its name in older rule files.
    #[serde(default, alias = "from", skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub captures: BTreeMap<String, String>,
}

/// Where an example comes from.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Origin {
    /// Real software wrote the lines in the project's lab. The value gives its versions, such as
    /// `MariaDB 10.11.19, Galera 26.4.23`.
    Lab(String),
    /// The lines are quoted from a public report. The value contains its URL or a reference such as `owner/repo#12`.
    Report(String),
    /// The lines have the wording of a format string, but are not from a log that can be cited. The value names the
    /// program or source file.
    Source(String),
}

impl Origin {
    /// Returns the maturity of a rule whose best example has this origin.
    pub fn maturity(&self) -> Maturity {
        match self {
            Self::Lab(_) => Maturity::Reproduced,
            Self::Report(_) => Maturity::Reported,
            Self::Source(_) => Maturity::NeverSeen,
        }
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Lab(versions) => write!(formatter, "reproduced with {versions}"),
            Self::Report(reference) => write!(formatter, "reported in {reference}"),
            Self::Source(source) => write!(formatter, "derived from {source}"),
        }
    }
}

/// A log excerpt that the rule must not match.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CounterExample {
    pub log: String,
    /// Where the excerpt comes from. It does not affect the rule's maturity.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// A remark for readers. `from` is its name in older rule files.
    #[serde(default, alias = "from", skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}
