//! `galera-rca runbook`: prints the recovery plan for the cluster in the logs, or the steps of a planned procedure.

use std::io::{self, Write};
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use clap::{Args, ValueEnum};
use galera_rca_document::Verdict;
use galera_rca_plan::OperatorChoices;
use galera_rca_plan::host::usable_directory;
use galera_rca_plan::procedure::{with_evidence, without_evidence};
use galera_rca_report::{json, runbook};
use galera_rca_rules::tables::{Procedure, procedures};
use galera_rca_text::node_id::NodeId;

use super::logs::{AnalysisArgs, NoInputError};
use super::options::{Format, FormatArgs};
use super::redaction::{Redaction, RedactionArgs, build_redactor};
use super::terminal::{self, EXIT_OK, TerminalArgs};

const INPUTS_HELP: &str = "Logs and state files to analyze, or the name of a procedure";

const AFTER_HELP: &str = "\
Exit status:
  0  Success
  2  Usage error, or an input could not be read

Examples:
  galera-rca runbook node1.log node2.log node3.log
  galera-rca runbook --keep node1 cluster.tar.gz
  galera-rca runbook --size 3 db1/grastate.dat db2/grastate.dat db3/grastate.dat
  galera-rca runbook --list
  galera-rca runbook rotate-ca
  galera-rca runbook restore-cluster cluster.tar.gz";

/// The options of `runbook`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
#[command(mut_arg("inputs", |arg| arg.value_name("FILE|DIR|PROCEDURE").help(INPUTS_HELP).long_help(None)))]
pub(crate) struct RunbookArgs {
    #[command(flatten)]
    pub analysis: AnalysisArgs,
    /// List the procedures for planned work, such as a rolling upgrade.
    #[arg(long, conflicts_with_all = ["inputs", "nodes"])]
    pub list: bool,
    /// Also print explanations, what to do after each failure, and how to read a save.
    ///
    /// Markdown and JSON always have these.
    #[arg(long)]
    pub full: bool,
    /// Treat NODE as authoritative and rebuild any node that has diverged.
    #[arg(long, value_name = "NODE")]
    pub keep: Option<String>,
    /// Number of nodes in the cluster, if the logs do not show it.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..))]
    pub size: Option<u8>,
    /// Directory in which the steps save data, if there is no room next to the data directory.
    ///
    /// The path is on each node, or for containers and pods on the machine that runs the commands. It is ignored on a
    /// node whose SST would delete it.
    #[arg(long, value_name = "DIR", value_parser = parse_save_directory)]
    pub save_to: Option<String>,
    #[command(flatten)]
    pub format: FormatArgs<RunbookFormat>,
    #[command(flatten)]
    pub redaction: RedactionArgs,
    #[command(flatten)]
    pub terminal: TerminalArgs,
}

impl RunbookArgs {
    /// Returns the decisions that the options express.
    pub(crate) fn choices(&self) -> OperatorChoices {
        OperatorChoices {
            keep: self.keep.as_deref().map(NodeId::new),
            without: self.analysis.excluded_nodes(),
            size: self.size.map(usize::from),
            save_to: self.save_to.clone(),
        }
    }
}

fn parse_save_directory(path: &str) -> Result<String, &'static str> {
    usable_directory(path).ok_or("use an absolute path other than /, without hidden directories or '..'")
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum RunbookFormat {
    /// Plain text.
    Text,
    /// Markdown, for tickets. Not available for procedures.
    Markdown,
    /// One JSON document.
    Json,
}

impl Format for RunbookFormat {
    const JSON: Self = Self::Json;
}

/// Prints the named procedure, the list of procedures, or the recovery plan for the logs. Returns the exit status.
pub(crate) fn run(options: &RunbookArgs) -> Result<u8> {
    let (logs, text_options) = (&options.analysis.logs, terminal::text_options(&options.terminal));
    // A procedure takes precedence over a file with the same name, which can be given as `./name`.
    let is_named =
        |procedure: &&Procedure| logs.inputs.first().is_some_and(|first| first.as_os_str() == &*procedure.id);
    let selected = procedures().iter().find(is_named).map(|procedure| complete(procedure, options)).transpose()?;
    let mut output = Vec::new();
    match (&selected, options.format.selected()) {
        (None, _) if !options.list => return run_on_logs(options),
        (_, RunbookFormat::Markdown) => bail!("procedures are not available as Markdown; use --format text or json"),
        (Some(procedure), RunbookFormat::Json) => json::write(&mut output, procedure)?,
        (None, RunbookFormat::Json) => {
            let all = procedures().iter().map(|procedure| without_evidence(procedure, None));
            json::write(&mut output, &Vec::from_iter(all))?;
        }
        (Some(procedure), RunbookFormat::Text) => runbook::write_procedure(&mut output, procedure, text_options)?,
        (None, RunbookFormat::Text) => runbook::write_procedure_list(&mut output, procedures(), text_options)?,
    }
    print(&output, options.format.selected())?;
    Ok(EXIT_OK)
}

/// Returns `procedure` with the commands for the nodes in the inputs that follow its name, if there are any.
fn complete(procedure: &Procedure, options: &RunbookArgs) -> Result<Procedure> {
    let mut evidence = options.analysis.clone();
    evidence.logs.inputs.remove(0);
    if evidence.logs.inputs.is_empty() && evidence.logs.nodes.is_empty() {
        return Ok(without_evidence(procedure, options.save_to.clone()));
    }

    ensure!(!options.redaction.is_requested(), "a procedure cannot be redacted; pass only its name");
    let state = evidence.cluster_state(&options.choices())?;
    with_evidence(procedure, &state).with_context(|| format!("cannot print {}", procedure.id))
}

/// Prints `output`, through the pager if it is text that does not fit the terminal.
fn print(output: &[u8], format: RunbookFormat) -> io::Result<()> {
    if matches!(format, RunbookFormat::Text) {
        crate::pager::show(output)
    } else {
        terminal::stdout().write_all(output)
    }
}

/// Analyzes the logs and prints the plan. The JSON output is a list, which is empty if there is nothing to repair.
fn run_on_logs(options: &RunbookArgs) -> Result<u8> {
    if let Some(missing) =
        options.analysis.logs.inputs.iter().find(|path| looks_like_procedure_id(path) && !path.exists())
    {
        let known: Vec<&str> = procedures().iter().map(|procedure| procedure.id.as_str()).collect();
        bail!("unknown procedure or file '{}'; available procedures: {}", missing.display(), known.join(", "));
    }
    if options.analysis.has_time_window()? {
        terminal::print_message("--since and --until do not apply to a recovery plan; reading the whole logs");
    }
    let analysis = match options.analysis.analyze_for_plan(&options.choices()) {
        Err(error) if error.is::<NoInputError>() => {
            bail!("no logs to plan from; pass them as arguments, or use --list for the planned procedures")
        }
        result => result?,
    };
    analysis.ensure_nodes_are_distinct()?;
    let mut plans = Vec::from_iter(analysis.document.plan.clone());
    let mut redaction = options
        .redaction
        .is_requested()
        .then(|| build_redactor(std::slice::from_ref(&analysis), &options.redaction, Some(serde_json::json!(plans))))
        .transpose()?;
    if let Some(Redaction { redactor, .. }) = &mut redaction {
        plans = redactor.redact_serializable(&plans).context("cannot redact the runbook")?;
    }
    let mut output = Vec::new();
    let document = &analysis.document;
    let is_conclusive = !plans.is_empty() || (document.hidden == 0 && document.verdict != Verdict::Unknown);
    match options.format.selected() {
        RunbookFormat::Json => json::write(&mut output, &plans)?,
        _ if plans.is_empty() && document.has_unknown_errors() => terminal::print_message(
            "there is no recovery plan, because no rule recognizes the errors in these logs; run galera-rca on the same \
             logs to see them",
        ),
        _ if !is_conclusive => terminal::print_message(
            "no recovery steps follow from these logs, but they do not prove that the cluster is healthy; if clients \
             fail, run galera-rca collect on all nodes before any bootstrap, and pass its archive to galera-rca runbook",
        ),
        RunbookFormat::Markdown => runbook::write_markdown(&mut output, plans.first())?,
        RunbookFormat::Text => {
            let plan = plans.pop().map(|plan| if options.full { plan } else { plan.shortened() });
            runbook::write_text(&mut output, plan.as_ref(), terminal::text_options(&options.terminal))?;
        }
    }
    if let Some(redaction) = redaction {
        redaction.finish(&output)?;
    }
    print(&output, options.format.selected())?;
    Ok(analysis.exit_status(false))
}

/// Returns whether an argument could be a mistyped procedure id: only lowercase letters and hyphens.
fn looks_like_procedure_id(path: &Path) -> bool {
    let name = path.to_string_lossy();
    name != galera_rca_input::STDIN && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-')
}
