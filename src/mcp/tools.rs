//! The MCP tools and their parameters, with the descriptions that a model reads. A single table generates the JSON
//! Schemas, validates calls, and converts arguments to options of the CLI command that has the tool's name.

use anyhow::{Result, bail, ensure};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use strum::{Display, EnumString, IntoStaticStr, VariantNames};

/// A tool that an assistant can call.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Display,
    EnumString,
    IntoStaticStr,
    VariantNames,
    Serialize,
    Deserialize,
)]
#[strum(serialize_all = "kebab-case")]
#[serde(rename_all = "kebab-case")]
pub enum Tool {
    Analyze,
    Explain,
    Timeline,
    Bootstrap,
    Check,
    Runbook,
    Search,
}

impl Tool {
    /// Returns the name that rules and reports use for this value.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}
use Tool::{Analyze, Bootstrap, Check, Explain, Runbook, Search, Timeline};

/// The arguments of a tool call, by parameter name.
pub(crate) type ToolArguments = Map<String, Value>;

/// The JSON type of a parameter.
#[derive(Clone, Copy)]
enum ParameterType {
    Text,
    TextList,
    PositiveInteger,
}
use ParameterType::{PositiveInteger, Text, TextList};

/// The tools that read files.
const FILE_TOOLS: &[Tool] = &[Analyze, Timeline, Bootstrap, Check, Runbook, Search];

/// Each parameter's name, its type, the tools that accept it, and its description.
#[rustfmt::skip]
const PARAMETERS: &[(&str, ParameterType, &[Tool], &str)] = &[
    ("paths", TextList, FILE_TOOLS, "Files, directories or archives from ALL nodes. They must be inside the allowed directories. Relative paths start at the first allowed directory, which is \".\"."),
    ("text", Text, &[Analyze, Timeline, Bootstrap, Runbook], "Complete, unfiltered log text, as an alternative to paths."),
    ("text", Text, &[Check], "An option file or the output of SHOW GLOBAL STATUS, as an alternative to paths."),
    ("text", Text, &[Explain], "Log lines, a client error such as 1047, a wsrep variable, a provider option, a term such as SST, or a rule ID."),
    ("pattern", Text, &[Search], "A regular expression, matched against each line without regard to case. It is matched after redaction, so search for the pseudonyms that other results show."),
    ("file", Text, &[Search], "Search only the files whose name in the results contains this text."),
    ("context", PositiveInteger, &[Search], "The number of lines to return after each match, at most 5."),
    ("procedure", Text, &[Runbook], "The name of a maintenance procedure, such as rotate-ca, as an alternative to logs."),
    ("since", Text, &[Analyze, Timeline, Runbook], "Start of the time range, such as 2026-11-24T07:48 or 3h (three hours ago)."),
    ("until", Text, &[Analyze, Timeline, Runbook], "End of the time range, in the same format as since."),
    ("kind", TextList, &[Timeline], "Return only these kinds of events: process, state, view, transfer, vote, link, flow, diagnosis."),
    ("only", TextList, &[Timeline], "Return only the events of these nodes."),
    ("size", PositiveInteger, &[Bootstrap, Runbook], "The number of nodes in the cluster, if the logs do not show it. Ask the user; never guess."),
    ("keep", Text, &[Runbook], "The node whose data the user has chosen to keep, after a plan has offered that choice. The data of diverged nodes is then saved and overwritten. Never guess."),
    ("without", TextList, &[Bootstrap, Runbook], "Nodes whose data the user has agreed to discard permanently. Never guess."),
    ("upgrade_to", Text, &[Check], "Also check a rolling upgrade to this release series, such as 11.8."),
    ("page", PositiveInteger, &[Analyze, Explain, Timeline, Bootstrap, Check, Runbook, Search], "The page of the result to return. The default is 1."),
];

/// Parameters that the worker handles itself and does not pass on as command-line options.
const NON_OPTION_PARAMETERS: [&str; 7] = ["paths", "text", "procedure", "page", "pattern", "file", "context"];

impl Tool {
    /// Returns the description from which a model decides when to call the tool.
    pub fn description(self) -> &'static str {
        match self {
            Analyze => {
                "Finds the root cause in the error logs of a MariaDB, MySQL or Percona Galera cluster. Returns the \
                 evidence, checks, the fix, what is unproven and which logs are missing. Call it before reading any \
                 log yourself. The first page has the root cause, the story, each node's position and the next \
                 step. Each further page has another diagnosis."
            }
            Explain => {
                "Explains a log message, client error, variable, term or rule, and whether it is normal. A single \
                 message does not prove a cause."
            }
            Timeline => "Lists the events of all nodes, oldest first, with clock skew corrected.",
            Bootstrap => {
                "Determines which node is safe to bootstrap when all nodes are down, from each node's grastate.dat and \
                 log. Bootstrapping the wrong node loses data. If `bootstrap` is null, do not recommend a node, and \
                 show the user the `refusals`."
            }
            Check => {
                "Checks option files, the certificates they refer to, and status snapshots. Each page has one finding."
            }
            Runbook => {
                "Returns the recovery steps for the top diagnosis in the logs, or the steps of a maintenance \
                 procedure. Without arguments, lists the procedures. It does not run anything. Read all pages before \
                 recommending the first step."
            }
            Search => {
                "Returns the lines of the logs, option files, status snapshots and container descriptions that match a \
                 pattern, at most 100 of them. Use it after analyze, to see what no rule matches."
            }
        }
    }

    fn parameters(self) -> impl Iterator<Item = (&'static str, ParameterType, &'static str)> {
        PARAMETERS
            .iter()
            .filter(move |row| row.2.contains(&self))
            .map(|&(name, kind, _, description)| (name, kind, description))
    }

    /// Returns the JSON Schema of the tool's arguments.
    pub fn schema(self) -> ToolArguments {
        let mut schema = json!({ "type": "object", "additionalProperties": false });
        for (name, kind, description) in self.parameters() {
            schema["properties"][name] = kind.schema();
            schema["properties"][name]["description"] = description.into();
        }
        if self == Explain {
            schema["required"] = json!(["text"]);
        } else if self == Search {
            schema["required"] = json!(["paths", "pattern"]);
        }
        schema.as_object().cloned().unwrap_or_default()
    }

    /// Fails if an argument is unknown or has the wrong type. `null` is accepted, because models send it for omitted
    /// parameters.
    pub fn validate(self, arguments: &ToolArguments) -> Result<()> {
        for (name, value) in arguments {
            let Some((_, kind, _)) = self.parameters().find(|(known, ..)| known == name) else {
                let known = Vec::from_iter(self.parameters().map(|(name, ..)| name));
                bail!("{self} has no parameter '{name}'; its parameters are {}", known.join(", "));
            };
            ensure!(value.is_null() || kind.accepts(value), "'{name}' must be {}", kind.schema());
        }
        Ok(())
    }
}

impl ParameterType {
    fn schema(self) -> Value {
        match self {
            Text => json!({ "type": "string" }),
            TextList => json!({ "type": "array", "items": { "type": "string" } }),
            PositiveInteger => json!({ "type": "integer", "minimum": 1 }),
        }
    }

    fn accepts(self, value: &Value) -> bool {
        match self {
            Text => value.is_string(),
            TextList => value.as_array().is_some_and(|items| items.iter().all(Value::is_string)),
            PositiveInteger => value.as_u64() > Some(0),
        }
    }
}

/// Returns the values of a scalar or array argument as strings. `null` and empty strings are omitted.
pub(crate) fn argument_values(arguments: &ToolArguments, name: &str) -> Vec<String> {
    let Some(argument) = arguments.get(name) else { return Vec::new() };
    let items = argument.as_array().map_or(std::slice::from_ref(argument), Vec::as_slice);
    let mut values = Vec::new();
    for item in items {
        match item {
            Value::Null => {}
            Value::String(text) if text.is_empty() => {}
            Value::String(text) => values.push(text.clone()),
            other => values.push(other.to_string()),
        }
    }
    values
}

/// Converts validated arguments to command-line options, and replaces node pseudonyms with the real names. Each option
/// is a single `--name=value` word, so a value cannot inject another option.
pub(crate) fn to_cli_options(arguments: &ToolArguments, pseudonyms: &[(String, String)]) -> Vec<String> {
    let mut options = Vec::new();
    for name in arguments.keys().filter(|name| !NON_OPTION_PARAMETERS.contains(&name.as_str())) {
        // Resolve pseudonyms only for node parameters. An error about any other invalid value would quote the real
        // name.
        let resolvable = if ["only", "without", "keep"].contains(&name.as_str()) { pseudonyms } else { &[] };
        for value in argument_values(arguments, name) {
            let resolved =
                resolvable.iter().find(|(pseudonym, _)| *pseudonym == value).map_or(&value, |(_, original)| original);
            options.push(format!("--{}={resolved}", name.replace('_', "-")));
        }
    }
    options
}
