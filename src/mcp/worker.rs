//! The worker process, which answers one tool call by running the command that has the tool's name.
//!
//! It reads a [`WorkerRequest`] from standard input and writes a [`WorkerReply`] to standard output. Every result and
//! error message passes through [`ToolRunner::redact`].

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::slice::from_ref;

use anyhow::{Context, Result, anyhow, bail, ensure};
use clap::{Args, Command};
use galera_rca_bundle::redact::{AmbiguousName, Redactor};
use galera_rca_input::{STDIN, roots};
use galera_rca_plan::OperatorChoices;
use galera_rca_plan::procedure::without_evidence;
use galera_rca_report::brief::budget::paginate;
use galera_rca_report::brief::{brief, is_hint, missing_inputs, remove_empty_fields};
use galera_rca_report::timeline::RowKind;
use galera_rca_rules::tables::procedures;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::super::arguments::summarize_usage_error;
use super::super::logs::{Analysis, AnalysisArgs};
use super::super::redaction::{RedactionArgs, build_redactor, verify_output};
use super::super::report::bundle::find_node_files;
use super::super::runbook::RunbookArgs;
use super::super::{bootstrap, check, explain, timeline};
use super::search::Search;
use super::tools::{self, Tool, ToolArguments};

/// Warning added to redacted results. Bootstrapping the real `node2` because the result says `node-2` could lose data.
const PSEUDONYM_WARNING: &str = "Names are pseudonyms, so node-2 may not be the user's second node. nodes_of_paths lists \
    the nodes in each path. The user can also look up the real names in the --redact-map file.";

/// What every call may read, and how its result is redacted.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct McpScope {
    /// Canonical paths of the directories whose files may be read.
    pub roots: Vec<PathBuf>,
    /// Directories with the user's own rules.
    pub rules: Vec<PathBuf>,
    pub redact: bool,
    pub redact_uuids: bool,
}

/// One tool call, as the server sends it to a worker.
#[derive(Serialize, Deserialize)]
pub(crate) struct WorkerRequest {
    pub scope: McpScope,
    /// Pairs of pseudonym and original value from earlier calls, so that pseudonyms stay the same.
    pub key: Vec<(String, String)>,
    pub tool: Tool,
    pub arguments: ToolArguments,
}

/// The result of a tool call, as a worker sends it to the server.
#[derive(Serialize, Deserialize)]
pub(crate) struct WorkerReply {
    /// The requested page, which is a JSON object, and the complete document; or an error message.
    pub answer: Result<(Value, Value), String>,
    /// Pairs of pseudonym and original value, including those assigned during this call.
    pub key: Vec<(String, String)>,
}

impl McpScope {
    /// Describes for a model which directories may be read.
    pub(crate) fn describe_roots(&self) -> String {
        match Vec::from_iter(self.roots.iter().map(|root| root.display().to_string())).join(", ") {
            empty if empty.is_empty() => {
                "the server was started without --root, so pass text instead of paths".to_owned()
            }
            roots => format!("the allowed directories are {roots}"),
        }
    }

    /// Returns a `--rules=DIR` option for each rule directory.
    pub(crate) fn rule_options(&self) -> impl Iterator<Item = String> {
        self.rules.iter().map(|directory| format!("--rules={}", directory.display()))
    }
}

impl WorkerRequest {
    /// Returns the worker's standard input: this request as one line of JSON, followed by the `text` argument, which
    /// the command reads as `-`.
    pub(crate) fn to_worker_input(&self) -> Result<Vec<u8>> {
        Ok(format!("{}\n{}", serde_json::to_string(self)?, self.argument("text").unwrap_or_default()).into_bytes())
    }

    /// Returns the value of a scalar argument, or `None` if it is absent or empty.
    fn argument(&self, name: &str) -> Option<String> {
        tools::argument_values(&self.arguments, name).pop()
    }

    fn paths(&self) -> Vec<String> {
        tools::argument_values(&self.arguments, "paths")
    }

    /// Returns the permitted input paths, plus `-` if there is a `text` argument. Fails if there are none, because a
    /// command without inputs would read the local server's files.
    fn inputs(&self) -> Result<Vec<String>> {
        let mut inputs = self.paths();
        for path in &inputs {
            // Use one message for missing and forbidden paths, so that it does not reveal which files exist outside the
            // roots.
            let is_permitted = path != STDIN && roots::check_access(Path::new(path)).is_ok();
            ensure!(
                is_permitted,
                "'{path}' does not exist or is outside the allowed directories; {}",
                self.scope.describe_roots()
            );
        }
        inputs.extend(self.argument("text").map(|_| STDIN.to_owned()));
        ensure!(!inputs.is_empty(), "no input: pass paths or text; {}", self.scope.describe_roots());
        Ok(inputs)
    }

    /// Parses the call's arguments and `inputs` into the options of the tool's command.
    fn parse_options<T: Args>(&self, inputs: Vec<String>) -> Result<T> {
        let mut args = tools::to_cli_options(&self.arguments, &self.key);
        args.extend(self.scope.rule_options().filter(|_| self.tool != Tool::Bootstrap));
        args.push("--".to_owned());
        args.extend(inputs);
        let parsed = T::augment_args(Command::default().no_binary_name(true)).try_get_matches_from(args);
        let summarize = |error: clap::Error| anyhow!("{}", summarize_usage_error(&error));
        parsed.and_then(|matches| T::from_arg_matches(&matches)).map_err(summarize)
    }
}

/// Reads a [`WorkerRequest`], confines file access to its roots, runs the tool and prints the [`WorkerReply`].
pub(crate) fn run() -> Result<()> {
    let mut line = String::new();
    io::stdin().read_line(&mut line)?;
    let call: WorkerRequest = serde_json::from_str(&line).context("--worker is for internal use only")?;
    roots::confine(&call.scope.roots);
    call.scope
        .roots
        .first()
        .map_or(Ok(()), std::env::set_current_dir)
        .context("the first --root directory no longer exists")?;
    let mut runner = ToolRunner { call: &call, redactor: None, nodes_by_path: Value::Null };
    let answer = match runner.run_tool() {
        Ok(answer) => Ok(answer),
        Err(error) => Err(runner.redact(format!("{error:#}").into())?.as_str().unwrap_or_default().to_owned()),
    };
    let reply = WorkerReply { answer, key: runner.redactor.as_ref().map(Redactor::mapping).unwrap_or_default() };
    Ok(io::stdout().write_all(&serde_json::to_vec(&reply)?)?)
}

/// Runs one tool call. The method for each tool returns all pages and the complete document.
struct ToolRunner<'a> {
    call: &'a WorkerRequest,
    /// `None` until an input has been read, and always if redaction is off.
    redactor: Option<Redactor>,
    /// For each input path, the nodes found there. `null` if redaction is off.
    nodes_by_path: Value,
}

impl ToolRunner<'_> {
    /// Runs the tool and returns the requested page and the complete document, both redacted.
    fn run_tool(&mut self) -> Result<(Value, Value)> {
        let call = self.call;
        let (mut pages, complete) = match call.tool {
            Tool::Analyze => {
                self.diagnoses(&call.parse_options::<AnalysisArgs>(call.inputs()?)?.analyze_each_cluster()?)
            }
            Tool::Check => self.diagnoses(&[check::analyze(&call.parse_options(call.inputs()?)?)?]),
            Tool::Explain => self.explain(),
            Tool::Timeline => self.timeline(),
            Tool::Bootstrap => self.bootstrap(),
            Tool::Runbook => self.runbook(),
            Tool::Search => self.search(),
        }?;
        let (number, count) = (call.argument("page").map_or(Ok(1), |page| page.parse::<usize>())?, pages.len());
        ensure!((1..=count).contains(&number), "page {number} does not exist; the last page is {count}");
        let mut page = pages.swap_remove(number - 1);
        (page["page"], page["pages"]) = (number.into(), count.into());
        if !self.nodes_by_path.is_null() {
            (page["pseudonyms"], page["nodes_of_paths"]) = (PSEUDONYM_WARNING.into(), self.nodes_by_path.take());
        }
        Ok((self.redact(page)?, self.redact(complete)?))
    }

    /// Returns one page for each diagnosis other than a configuration hint. With several clusters, the one with the most severe diagnosis comes first.
    fn diagnoses(&mut self, analyses: &[Analysis]) -> Result<(Vec<Value>, Value)> {
        let mut documents = Vec::from_iter(analyses.iter().map(|analysis| &analysis.document));
        documents.sort_by_key(|document| std::cmp::Reverse(document.worst_severity));
        let mut pages = Vec::new();
        for document in &documents {
            pages.push(brief(document, 0));
            for (index, diagnosis) in document.diagnoses.iter().enumerate().skip(1) {
                pages.extend((!is_hint(document, diagnosis)).then(|| brief(document, index)));
            }
        }
        self.collect_secrets(analyses, Some(json!((&pages, &documents))))?;

        if let [only] = documents[..] {
            return Ok((pages, json!(only)));
        }
        pages.iter_mut().for_each(|page| page["clusters"] = documents.len().into());
        Ok((pages, json!({ "clusters": documents })))
    }

    fn explain(&mut self) -> Result<(Vec<Value>, Value)> {
        let text = self.call.argument("text").context("nothing to explain: pass text")?;
        let explanation = explain::build_explanation(&self.call.parse_options(vec![text])?)?;
        // The text is often a line of an earlier result, whose pseudonyms are no real names.
        let _ = self.install_redactor(Redactor::new(self.call.scope.redact_uuids));
        let longest_list = if explanation.entries.len() > explanation.messages.len() { "entries" } else { "messages" };
        Ok(paginate_with_original(remove_empty_fields(json!(explanation)), longest_list))
    }

    fn timeline(&mut self) -> Result<(Vec<Value>, Value)> {
        let options: timeline::TimelineArgs = self.call.parse_options(self.call.inputs()?)?;
        let (analysis, mut history) = timeline::analyze(&options)?;
        // The error for an unknown node lists real names, including one that `only` resolved from an earlier call.
        self.collect_secrets(from_ref(&analysis), Some(json!((&history, missing_inputs(&analysis.document)))))?;
        self.redactor.iter_mut().for_each(|redactor| options.only.iter().for_each(|node| redactor.add_node(node)));
        timeline::select_rows(&options, &analysis, &mut history)?;
        history.retain_rows(|row| row.kind != RowKind::Link || !options.kind.is_empty());
        history.rows.iter_mut().for_each(|row| row.printed = None);
        let mut complete = json!(history);
        (complete["rows"], complete["missing"]) =
            (remove_empty_fields(complete["rows"].take()), missing_inputs(&analysis.document).into());
        Ok(paginate_with_original(complete, "rows"))
    }

    fn bootstrap(&mut self) -> Result<(Vec<Value>, Value)> {
        let options: bootstrap::BootstrapArgs = self.call.parse_options(self.call.inputs()?)?;
        let (analysis, mut advice) = bootstrap::analyze(&options)?;
        self.collect_secrets(from_ref(&analysis), Some(json!(advice)))?;
        // `without` may name a node that appeared only in an earlier call, and the result may repeat that name.
        self.redactor.iter_mut().for_each(|redactor| options.without.iter().for_each(|node| redactor.add_node(node)));
        analysis.ensure_nodes_are_distinct()?;
        // `steps` has the steps if a node is named. Otherwise the tool `runbook` has them, on pages of their own.
        advice.plan = None;
        let mut complete = remove_empty_fields(json!(advice));
        complete["bootstrap"] = json!(advice.decision.bootstrap);
        Ok(paginate_with_original(complete, if advice.steps.is_empty() { "refusals" } else { "steps" }))
    }

    fn runbook(&mut self) -> Result<(Vec<Value>, Value)> {
        let call = self.call;
        if call.paths().is_empty() && call.argument("text").is_none() {
            return planned_procedure(call.argument("procedure"));
        }
        ensure!(call.argument("procedure").is_none(), "pass either a procedure or logs, not both");
        let options: RunbookArgs = call.parse_options(call.inputs()?)?;
        let choices = options.choices();
        let analysis = match options.analysis.analyze_for_plan(&choices) {
            Ok(analysis) => analysis,
            Err(error) => {
                // The error for an unknown node lists real names, so they must be known to the redactor.
                let mut plain = options.analysis.clone();
                plain.without.clear();
                let analysis = plain.analyze_for_plan(&OperatorChoices::default())?;
                self.collect_secrets(&[analysis], Some(json!(format!("{error:#}"))))?;
                self.add_chosen_nodes(&choices);
                return Err(error);
            }
        };
        let first = analysis.document.plan.clone();
        let mut brief =
            brief(&analysis.document, first.as_ref().and_then(|plan| plan.diagnosis).map_or(0, |rank| rank - 1));
        let mut complete = first.map_or_else(|| json!({ "steps": [] }), |first| remove_empty_fields(json!(first)));
        for key in ["headline", "unproven", "missing"] {
            complete[key] = brief[key].take();
        }

        self.collect_secrets(from_ref(&analysis), Some(complete.clone()))?;
        self.add_chosen_nodes(&choices);
        Ok(paginate_with_original(complete, "steps"))
    }

    /// Makes the redactor know the nodes of a choice, which may have appeared only in an earlier call.
    fn add_chosen_nodes(&mut self, choices: &OperatorChoices) {
        let Some(redactor) = &mut self.redactor else { return };
        choices.keep.iter().chain(&choices.without).for_each(|node| redactor.add_node(node.name()));
    }

    fn search(&mut self) -> Result<(Vec<Value>, Value)> {
        let call = self.call;
        let pattern = call.argument("pattern").context("nothing to search for: pass pattern")?;
        let search = Search::new(&pattern, call.argument("context").map_or(Ok(0), |lines| lines.parse())?)?;
        let options: AnalysisArgs = call.parse_options(call.inputs()?)?;
        let analysis = options.analyze()?;
        let mut node_files = find_node_files(&options.logs, &analysis, &Default::default());
        self.collect_secrets(from_ref(&analysis), None)?;
        if let Some(redactor) = &mut self.redactor {
            node_files.scan(&options.logs.export_split, redactor)?;
            // The result is redacted once more, and its pseudonyms must not count as real names then.
            redactor.reuse_pseudonyms(&redactor.mapping())?;
        }
        let result = search.run(node_files, &call.argument("file").unwrap_or_default(), self.redactor.as_ref());
        Ok(paginate_with_original(result, "matches"))
    }

    /// Collects the secrets from all analyzed inputs, if redaction is on. `output` has all log text that the call will
    /// return, if that is known. Fails if no input could be analyzed.
    fn collect_secrets(&mut self, analyses: &[Analysis], output: Option<Value>) -> Result<()> {
        if self.call.scope.redact {
            let redaction = RedactionArgs { redact_uuids: self.call.scope.redact_uuids, ..RedactionArgs::default() };
            let mut redactor = build_redactor(analyses, &redaction, output)?.redactor;
            for Analysis { document, scanned: reading } in analyses {
                redactor.add_explicit_files(reading, document);
                let certificates = document.inputs.iter().filter(|input| input.format == "PEM");
                for input in certificates {
                    redactor.learn_from_tls_file(&input.name, &galera_rca_input::read_head(Path::new(&input.name)));
                }
            }
            self.install_redactor(redactor)?;
            self.nodes_by_path = self.call.paths().iter().map(|path| nodes_under_path(analyses, path)).collect();
        }
        if !analyses.iter().any(|analysis| analysis.document.coverage.has_server_data) {
            let mut reasons = Vec::from_iter(
                analyses.iter().flat_map(|analysis| &analysis.scanned.problems).map(|problem| &*problem.text),
            );
            reasons
                .extend(reasons.is_empty().then_some("the input has no server log lines in the selected time range"));
            bail!("nothing could be analyzed: {}", reasons.join("; "));
        }
        Ok(())
    }

    /// Adds the secrets in the `text` argument and the pseudonyms of earlier calls to `redactor`, and activates it.
    /// Does nothing if redaction is off.
    fn install_redactor(&mut self, mut redactor: Redactor) -> Result<(), AmbiguousName> {
        if self.call.scope.redact {
            let text = self.call.argument("text").unwrap_or_default();
            redactor.learn_from_text(&text);
            redactor.learn_from_file(text.as_bytes());
            self.redactor.insert(redactor).reuse_pseudonyms(&self.call.key)?;
        }
        Ok(())
    }

    /// Redacts `value` if a redactor is active. Fails if a secret remains in the result.
    fn redact(&mut self, value: Value) -> Result<Value> {
        let Some(redactor) = &mut self.redactor else { return Ok(value) };
        let value = redactor.redact_value(value);
        verify_output(value.to_string().as_bytes(), redactor)?;
        Ok(value)
    }
}

/// Splits the array under `key` into pages, and returns them with the complete document.
fn paginate_with_original(complete: Value, key: &str) -> (Vec<Value>, Value) {
    (paginate(complete.clone(), key), complete)
}

/// Returns the planned procedure with this id, or the list of all procedures for `None`.
fn planned_procedure(id: Option<String>) -> Result<(Vec<Value>, Value)> {
    let Some(id) = id else {
        let summaries =
            procedures().iter().map(|plan| json!({ "procedure": plan.id, "title": plan.title, "when": plan.when }));
        return Ok(paginate_with_original(json!({ "procedures": Value::from_iter(summaries) }), "procedures"));
    };
    let Some(procedure) = procedures().iter().find(|candidate| candidate.id == id) else {
        let known = Vec::from_iter(procedures().iter().map(|procedure| procedure.id.as_str()));
        bail!("unknown procedure '{id}'; available procedures: {}", known.join(", "));
    };

    let procedure = without_evidence(procedure, None);
    Ok(paginate_with_original(
        remove_empty_fields(json!({ "title": procedure.title, "when": procedure.when, "steps": procedure.steps })),
        "steps",
    ))
}

/// Returns the comma-separated names of the nodes that have files at or below `path`.
fn nodes_under_path(analyses: &[Analysis], path: &str) -> String {
    let mut nodes = std::collections::BTreeSet::new();
    for Analysis { document, scanned: reading } in analyses {
        let state_files = reading.node_files.state_files.iter().map(|state| (&state.path, &state.node_name));
        let files = document.inputs.iter().map(|input| (&input.name, &input.node)).chain(state_files);
        let matching = files.filter(|(file, node)| Path::new(file).starts_with(path) && !node.is_empty());
        nodes.extend(matching.map(|(_, node)| node.as_str()));
    }
    Vec::from_iter(nodes).join(", ")
}
