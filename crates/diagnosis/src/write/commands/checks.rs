//! Builds the confirming commands and alternative causes of a diagnosis from rule templates.
//!
//! Each command is adapted to the platform of its target node (systemd, Docker or Kubernetes) and filled with values
//! from that node's log. An unknown value stays as a placeholder and, where possible, comes with a command that prints
//! it.

use galera_rca_document::check::{CheckSpec, NodeCommand};
use galera_rca_document::command::PendingCommand;
use galera_rca_document::node_id::NodeId;
use galera_rca_document::{AlternativeCause, CommandKind, DiagnosisCheck};
use galera_rca_log::parse::version::Version;
use galera_rca_model::ids::LogId;
use galera_rca_readiness::conditions::{Argument, BoundCondition};
use galera_rca_rules::command::platform::is_for_containers;
use galera_rca_rules::command::platform::{AdaptedCommand, ExpectedOutput, Platform};
use galera_rca_rules::placeholder::{TemplateSegment, parse_template};
use galera_rca_rules::schema::{self, CaptureType, CommandClass, RunOn};
use galera_rca_rules::tables::parse_condition;

use galera_rca_text::fill::{self, FilledCommand, PlaceholderLookup, resolve_placeholder};

/// Commands that print a value that the logs may lack, keyed by a prefix of the placeholder name.
const LOOKUP_COMMANDS: &[(&str, &str)] = &[
    ("pod", "kubectl get pods"),
    ("container", "docker ps -a"),
    ("ssl_", "my_print_defaults --mysqld | grep -o 'socket.ssl_[ck][^;]*'"),
    ("sst_", "my_print_defaults --mysqld sst | grep -E '^--(t|ssl.)(ca|cert|key)'"),
    // The default differs between packages, and not all of them set it in an option file.
    ("datadir", "mariadbd --help --verbose | grep ^datadir"),
    ("log", "my_print_defaults --mysqld mysqld_safe | grep log.error"),
    ("peer_address", "my_print_defaults --mysqld | grep cluster.address"),
    ("node_address", "my_print_defaults --mysqld | grep node.address"),
    ("provider", "my_print_defaults --mysqld | grep provider="),
    ("method", "my_print_defaults --mysqld | grep sst.method"),
    ("cipher", "my_print_defaults --mysqld | grep -o 'ssl_cipher[^;]*'"),
    ("path", "my_print_defaults --mysqld | grep =/ | grep -viE 'auth|pass|secret'"),
];

/// Supplies the values for the placeholders in rule text and commands.
pub(crate) trait Placeholders {
    /// Returns the value and type of a placeholder: a capture, a node name, or a fact from `log`.
    /// Returns `None` if the value is unknown.
    fn get(&self, name: &str, log: Option<LogId>) -> Option<(String, CaptureType)>;

    /// Fills the placeholders of rule text and escapes the result for display.
    fn render_text(&self, text: &str) -> String;

    /// Resolves a role, such as donor or peer, to the nodes on which a command should run.
    fn command_target(&self, on: RunOn) -> CommandTarget;

    /// Returns the platform of the node at fault.
    fn platform(&self) -> Platform {
        Platform::default()
    }

    /// Returns the known server versions in the cluster, starting with that of the node at fault.
    fn server_versions(&self) -> Vec<Version> {
        Vec::new()
    }

    /// Returns `false` if the provider is known to be older than Galera 4, which introduced inconsistency voting.
    fn may_vote(&self) -> bool {
        true
    }
}

/// The nodes on which a command should run.
#[derive(Default)]
pub(crate) struct CommandTarget {
    /// The target as shown to the user: node names, or a role if the names are unknown.
    pub description: String,
    /// The node that `description` names, if it names exactly one.
    pub described_node: Option<NodeId>,
    /// The nodes, or an empty list if the logs do not identify them.
    pub nodes: Vec<NodeId>,
    /// The node for which the command is written.
    pub primary: TargetNode,
    /// Further target nodes, which may need a different form of the command.
    pub others: Vec<TargetNode>,
    /// Whether the log of every target node is among the inputs.
    pub has_all_logs: bool,
}

/// A single node on which a command should run.
#[derive(Default)]
pub(crate) struct TargetNode {
    pub id: NodeId,
    /// The node's log, if it is among the inputs.
    pub log: Option<LogId>,
    pub platform: Platform,
}

impl TargetNode {
    /// Adapts a command template to the node's platform. If the node's log is not a file that the user can search, a log
    /// search reads the platform's log stream instead, where there is one.
    fn adapt(&self, template: &str, values: &dyn Placeholders) -> AdaptedCommand {
        let input = values.get("log", self.log).map(|(path, _)| path);
        let is_journal =
            input.as_deref().is_some_and(|path| path == "(journal)" || path.ends_with(".node/journal.log"));
        let platform =
            Platform { logs_to_journal: self.platform.logs_to_journal || is_journal, ..self.platform.clone() };
        let has_no_file = input.as_deref().and_then(searchable_path).is_none();
        let in_stream = platform.search_log_stream(template).filter(|_| has_no_file);
        in_stream.map_or_else(|| platform.adapt(template), |run| AdaptedCommand { run, ..AdaptedCommand::default() })
    }

    /// Adapts a command template, and looks up this node's values for it.
    fn command(&self, template: &str, values: &dyn Placeholders) -> PendingCommand {
        let template = self.adapt(template, values);
        let values = fill::bind([&template.run], &|name| {
            let (value, kind) = values.get(name, self.log)?;
            Some((if name == "log" { searchable_path(&value)?.to_owned() } else { value }, kind))
        });
        PendingCommand { template, values }
    }

    /// Returns the templates of the commands that print the values of the `missing` placeholders.
    fn lookups(&self, missing: &[String]) -> Vec<(&'static str, AdaptedCommand)> {
        let rows = LOOKUP_COMMANDS.iter().filter(|(name, _)| missing.iter().any(|missing| missing.starts_with(name)));
        rows.map(|(name, template)| (*name, self.platform.adapt(template))).collect()
    }
}

/// Returns the command for a running server, without `sudo`.
fn fill_pending(command: &PendingCommand) -> FilledCommand {
    fill::fill_with(&command.template.run.replace('\n', "; "), &command.values)
}

/// Returns the commands that print the missing values of a check, joined by semicolons.
fn lookup_command(spec: &CheckSpec) -> String {
    let commands = spec.lookups.iter().map(|(_, template)| fill::fill_command(&template.run, &|_| None).text);
    commands.collect::<Vec<_>>().join("; ")
}

/// Returns the path under which a command can read the log that is cited as `input`. For a file that `collect` fetched,
/// this is its path on the node. Returns `None` for the journal, a pipe and any other file inside an archive.
fn searchable_path(input: &str) -> Option<&str> {
    const ARCHIVE_MARKERS: [&str; 7] = [".tar/", ".tar.gz/", ".tgz/", ".tar.xz/", ".txz/", ".tar.zst/", ".zip/"];
    if let Some(position) = input.rfind(".node/") {
        // Output of commands, such as `journal.log`, is stored directly in the node's directory.
        return Some(&input[position + ".node".len()..]).filter(|path| path.matches('/').count() > 1);
    }
    let is_stream = matches!(input, "-" | "(journal)") || input.starts_with("/dev/");
    (!is_stream && !ARCHIVE_MARKERS.iter().any(|marker| input.contains(marker))).then_some(input)
}

impl CommandTarget {
    /// Describes where to run a command. A command for the machine rather than the container names the node's host.
    fn describe_for(&self, run: &str) -> String {
        if self.primary.platform.runs_on_container_host(run) {
            format!("the host of {}", self.description)
        } else {
            self.description.clone()
        }
    }

    /// Gives the condition that `text` names the values of the target's log.
    fn bind_condition(&self, text: Option<&str>, values: &dyn Placeholders) -> Option<BoundCondition> {
        bind_condition(text?, &|name| values.get(name, self.primary.log))
    }

    /// Builds the data that is needed to evaluate a check automatically, including the command as it runs inside the
    /// container.
    fn check_spec(&self, template: &str, on: RunOn, values: &dyn Placeholders) -> CheckSpec {
        let FilledCommand { text: run, missing } =
            fill::fill_command(&self.primary.platform.adapt_to_server(template), &|name| {
                values.get(name, self.primary.log)
            });
        let source = self.primary.command(template, values);
        CheckSpec {
            lookups: self.primary.lookups(&fill_pending(&source).missing),
            source,
            reads_log: template.ends_with(" {log}") && missing.is_empty(),
            run,
            missing,
            logs: [&self.primary].into_iter().chain(&self.others).filter_map(|node| node.log).collect(),
            has_all_logs: self.has_all_logs,
            target: on,
            nodes: self.nodes.clone(),
            ..CheckSpec::default()
        }
    }
}

/// Builds an alternative cause, together with the command that distinguishes it from the diagnosed cause.
pub(crate) fn build_alternative(definition: &schema::Alternative, values: &dyn Placeholders) -> AlternativeCause {
    let (target, template) = (values.command_target(definition.on), definition.check.as_deref());
    let spec = match template {
        Some(template) => target.check_spec(template, definition.on, values),
        None => CheckSpec {
            source: PendingCommand::default(),
            lookups: Vec::new(),
            ..target.check_spec("", definition.on, values)
        },
    };
    let spec = CheckSpec { condition: target.bind_condition(definition.condition.as_deref(), values), ..spec };

    let check = fill_pending(&spec.source).text;
    let confirms = spec.source.template.expected_output.map_or(&*definition.confirms, |expected| expected.confirms);
    AlternativeCause {
        cause: values.render_text(&definition.cause),
        on: target.describe_for(&check),
        lookup_command: lookup_command(&spec),
        check,
        condition: spec.condition.as_ref().map(|condition| condition.id.to_owned()),
        confirms: values.render_text(confirms),
        repair: String::new(),
        answer: None,
        spec,
        settled_by: definition.settled_by,
    }
}

/// Builds the confirming commands of a rule or a configuration check.
pub(crate) fn build_checks(definitions: &[schema::Verify], values: &dyn Placeholders) -> Vec<DiagnosisCheck> {
    let platform = values.platform();
    // The lines of such a rule are from a container, whatever the rest of the log suggests.
    let is_about_containers = platform.is_host() && definitions.iter().all(|check| is_for_containers(&check.run));
    let checks = definitions.iter().map(|definition| build_check(definition, values));
    checks.filter(|check| is_about_containers || !platform.is_foreign(&check.run)).collect()
}

fn build_check(definition: &schema::Verify, values: &dyn Placeholders) -> DiagnosisCheck {
    let target = values.command_target(definition.on);
    let spec = target.check_spec(&definition.run, definition.on, values);
    let run = fill_pending(&spec.source);
    let condition = target.bind_condition(definition.condition.as_deref(), values);

    let schema::Verify { confirms, if_confirmed, refutes, if_refuted, .. } = definition;
    let expected =
        spec.source.template.expected_output.unwrap_or(ExpectedOutput { confirms, if_confirmed, refutes, if_refuted });

    let on_node = |node: &TargetNode| {
        let source = node.command(&definition.run, values);
        NodeCommand { on: node.id.to_string(), node: Some(node.id.clone()), run: fill_pending(&source).text, source }
    };
    let node_variants = target.others.iter().map(on_node).filter(|other| other.run != run.text).collect();
    let runs_on_host = target.primary.platform.runs_on_container_host(&run.text);

    DiagnosisCheck {
        kind: if spec.source.template.is_sql { CommandKind::Sql } else { CommandKind::Shell },
        on: target.describe_for(&run.text),
        node_variants,
        run: run.text,
        condition: condition.as_ref().map(|bound| bound.id.to_owned()),
        safe: definition.class == CommandClass::ReadOnly,
        is_for_container: !target.primary.platform.is_host(),
        confirms: values.render_text(expected.confirms),
        if_confirmed: values.render_text(expected.if_confirmed),
        refutes: values.render_text(expected.refutes),
        if_refuted: values.render_text(expected.if_refuted),
        lookup_command: lookup_command(&spec),
        missing: run.missing,
        answer: None,
        spec: CheckSpec {
            shown_on: if runs_on_host { None } else { target.described_node.clone() },
            reads: definition.reads,
            is_first_if_together: definition.first_if_together,
            condition,
            confirmed_by: definition.confirmed_by.clone(),
            refuted_by: definition.refuted_by.clone(),
            ..spec
        },
    }
}

fn bind_condition(text: &str, lookup: &PlaceholderLookup<'_>) -> Option<BoundCondition> {
    let (id, _, words) = parse_condition(text)?;
    let arguments = words.iter().map(|word| fill_argument(word, lookup)).collect();
    Some(BoundCondition { id, arguments, option: lookup("option").map(|(value, _)| value) })
}

/// Resolves one argument of a condition. A placeholder becomes its value or default, and any other word is taken literally.
fn fill_argument(word: &str, lookup: &PlaceholderLookup<'_>) -> Argument {
    match parse_template(word).as_slice() {
        [TemplateSegment::Placeholder { name, part, fallback }] => {
            let known = resolve_placeholder(name, *part, lookup).map(|(value, _)| value);
            // A default such as `--total` only keeps the command usable.
            let default = fallback.filter(|text| !text.starts_with('-'));
            Argument { name: (*name).to_owned(), value: known.or_else(|| default.map(str::to_owned)) }
        }
        _ => Argument { name: String::new(), value: Some(word.to_owned()) },
    }
}

#[cfg(test)]
mod tests {
    use galera_rca_rules::schema::CaptureType;

    use super::*;

    fn lookup(name: &str) -> Option<(String, CaptureType)> {
        (name == "ssl_cert").then(|| ("/srv/my cert.pem".to_owned(), CaptureType::Path))
    }

    #[test]
    fn value_with_spaces_is_one_argument() {
        let filled = bind_condition("trusted-by-peers {ssl_cert} {ssl_ca}", &lookup).expect("a condition");
        let argument =
            |name: &str, value: Option<&str>| Argument { name: name.into(), value: value.map(str::to_owned) };
        assert_eq!(filled.arguments, [argument("ssl_cert", Some("/srv/my cert.pem")), argument("ssl_ca", None)]);
    }
}
