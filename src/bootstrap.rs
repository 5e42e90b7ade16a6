//! `galera-rca bootstrap`: reads state files and logs, and reports which node is safe to bootstrap or what information
//! is missing to decide that.

use std::collections::BTreeSet;
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::MetadataExt;

use anyhow::{Result, bail};
use clap::Args;
use galera_rca_host::probe::file;
use galera_rca_model::event_log;
use galera_rca_node::kind::{InputKind, detect_kind};
use galera_rca_node::state_file::{self, StateFile};
use galera_rca_plan::bootstrap::answer::BootstrapAnswer;
use galera_rca_plan::bootstrap::decision::BootstrapDecision;
use galera_rca_plan::bootstrap::evidence::{FileId, NodeStateFile};
use galera_rca_report::{bootstrap, json};
use galera_rca_session::{Session, SessionProblem};

use super::logs::{Analysis, InputArgs};
use super::options::{FormatArgs, TextOrJson};
use super::terminal::{self, TerminalArgs};

/// Name of the file in the data directory in which Galera saves the cluster UUID and the last seqno.
const GRASTATE_FILE_NAME: &str = "grastate.dat";

const INPUTS_HELP: &str = "State files (grastate.dat) and logs of all nodes";

const INPUTS_LONG_HELP: &str = "State files (grastate.dat) and logs of all nodes.\n\n\
    You can also pass data directories and archives. Use - to read standard input.";

const AFTER_HELP: &str = "\
Exit status:
  0  A node is safe to bootstrap
  1  No node can be recommended from these inputs
  2  Usage error, or an input could not be read

Examples:
  galera-rca bootstrap --size 3 db1/grastate.dat db2/grastate.dat \\
      db3/grastate.dat
  galera-rca bootstrap --node db1=db1.dat --node db2=db2.dat db1.log db2.log";

/// The options of `bootstrap`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
#[command(mut_arg("inputs", |arg| arg.help(INPUTS_HELP).long_help(INPUTS_LONG_HELP)))]
#[command(mut_arg("nodes", |arg| arg.help("Read FILE as the state file or log of node NAME (repeatable)")))]
pub(crate) struct BootstrapArgs {
    /// Number of nodes in the cluster.
    ///
    /// Required if the logs do not show the cluster size.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..))]
    pub size: Option<u8>,
    /// Exclude NODE from the decision (repeatable).
    ///
    /// Use this option for an arbitrator, a node that is permanently lost, or a node whose data you have decided to
    /// discard after a split brain. Transactions that exist only on NODE will be lost.
    #[arg(long, value_name = "NODE")]
    pub without: Vec<String>,
    #[command(flatten)]
    pub logs: InputArgs,
    #[command(flatten)]
    pub format: FormatArgs<TextOrJson>,
    #[command(flatten)]
    pub terminal: TerminalArgs,
}

/// Runs the command. Returns exit status 0 if a node can be bootstrapped, 1 if none can be recommended, and 2 if an
/// input could not be read.
pub(crate) fn run(options: &BootstrapArgs) -> Result<u8> {
    let (analysis, decision) = analyze(options)?;
    let advice = advise(&analysis, decision)?;
    let mut out = BufWriter::new(io::stdout().lock());
    match options.format.selected() {
        TextOrJson::Json => json::write(&mut out, &advice)?,
        TextOrJson::Text => bootstrap::write(&mut out, &advice, terminal::text_options(&options.terminal))?,
    }
    out.flush()?;
    Ok(analysis.exit_status(advice.decision.bootstrap.is_none()))
}

/// Reads and analyzes the state files and the logs, and decides which node can be bootstrapped.
pub(crate) fn analyze(options: &BootstrapArgs) -> Result<(Analysis, BootstrapDecision)> {
    let (mut analysis, decision) = options.logs.clone().into_analysis_args().analyze_and_query(
        event_log::DIAGNOSIS_LIMITS,
        feed_state_files,
        |scanned, document, model| {
            let mut decision = scanned.bootstrap(model, options.size.map(usize::from), &options.without, file_id);
            decision.refuse_damaged_node(&document.repairs.damaged_nodes());
            decision
        },
    )?;
    // State files say nothing about cluster health, but they are sufficient input for choosing a node.
    analysis.document.coverage.has_server_data |= !analysis.scanned.node_files.state_files.is_empty();
    // An unreadable input may be that of the most advanced node, so it is an error even next to usable logs.
    analysis.document.coverage.is_incomplete |= analysis.scanned.problems.iter().any(|problem| problem.is_fatal);
    Ok((analysis, decision))
}

/// Adds the steps to the decision.
///
/// # Errors
/// Two state files belong to the same node.
pub(crate) fn advise(analysis: &Analysis, decision: BootstrapDecision) -> Result<BootstrapAnswer> {
    let mut nodes = BTreeSet::new();
    if let Some(duplicate) =
        analysis.scanned.node_files.state_files.iter().find(|saved| !nodes.insert(&saved.node_name))
    {
        bail!(
            "found two state files for node {}; assign each file to its node with --node NAME=FILE",
            duplicate.node_name
        );
    }
    let in_service = analysis.document.now.iter().filter(|status| status.displayed_state().is_available());
    Ok(BootstrapAnswer::new(decision).with_states(&Vec::from_iter(in_service.map(|status| status.node.as_str()))))
}

/// Feeds the state files among `inputs` to the session and returns the remaining inputs. A data directory stands for
/// the `grastate.dat` in it.
fn feed_state_files(inputs: InputArgs, session: &mut Session<'_>) -> Result<InputArgs> {
    let mut logs = inputs.or_local_log(session)?;
    let mut fed_paths = BTreeSet::new();
    for (node, path) in logs.take_inputs() {
        let path = if path.join(GRASTATE_FILE_NAME).is_file() { path.join(GRASTATE_FILE_NAME) } else { path };
        let (source, head) = (path.display().to_string(), file::read_head(&path));
        if detect_kind(&head) == InputKind::SavedState {
            if fed_paths.insert(path.clone()) {
                node.iter().for_each(|node| session.set_node_name(&source, node));
                session.feed(&source, &head);
            } else if let Some(StateFile::Saved(state)) = state_file::parse(&String::from_utf8_lossy(&head)) {
                // The same file was given for two nodes, which the advice reports. Feeding it again would be treated as
                // a continuation of the file, so add the state directly.
                let name = node.unwrap_or_else(|| state_file::node_name_from_path(&path));
                session.node_files.state_files.push(NodeStateFile { node_name: name, path: source, state });
            }
        } else if path.ends_with(GRASTATE_FILE_NAME) {
            session.add_problem(SessionProblem::unreadable(
                &source,
                "the file is damaged or unreadable; copy it again from the node",
            ));
        } else {
            logs.add(node.as_deref(), path);
        }
    }
    Ok(logs)
}

/// Returns the device and inode of a file, to detect two paths that refer to the same file.
fn file_id(path: &str) -> Option<FileId> {
    let metadata = std::fs::metadata(path).ok()?;
    Some((metadata.dev(), metadata.ino()))
}
