//! `galera-rca compare`: finds differences between the definitions, accounts and rows of running nodes, or between the
//! catalogs that `collect` has saved.

mod merge;

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use galera_rca_bundle::redact::Redactor;
use galera_rca_diagnosis::check::compare::{Collection, CompareOptions, Comparison, Disclosure};
use galera_rca_document::Document;
use galera_rca_host::probe::client::is_access_denied;
use galera_rca_host::probe::live::{CatalogText, ClusterReader, ServerAddress};
use galera_rca_input::{DiscoveredInputs, FoundFiles, is_archive, open};
use galera_rca_log::decode::first_timestamp_millis;
use galera_rca_log::stored_format::check_version;
use galera_rca_node::catalog::{Catalog, HEADER, MAX_CATALOG_BYTES};
use galera_rca_node::container::Container;
use galera_rca_node::layout::FileKind;
use galera_rca_plan::Plan;
use galera_rca_readiness::NodeConfig;
use galera_rca_report::{json, runbook};
use galera_rca_rows::table::TableSelector;
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::Session;
use galera_rca_session::{read_node_files, read_option_files};
use galera_rca_text::node_id::NodeId;

use super::containers::ContainerArgs;
use super::help;
use super::options::{DetailArgs, FailOnArgs, IgnoreArgs, OutputArgs, OutputFormat, RuleDirArgs, load_rule_table};
use super::output::{FileVisibility, create_directory, parse_output_path, write_atomically};
use super::polling::{self, ClientArgs, DEFAULT_QUERY_TIMEOUT, SshArgs};
use super::progress::{Progress, Unit};
use super::redaction::collection::read_container;
use super::redaction::{RedactionArgs, redact_document};
use super::terminal::{self, EXIT_ERROR, EXIT_OK};
use super::time_spec::parse_wait;

const AFTER_HELP: &str = "\
Exit status:
  0  No differences at or above the --fail-on severity
  1  Differences at or above the --fail-on severity
  2  Usage error, or something could not be compared
  With --merge-from, it is 0 if the file was written, and otherwise 2.

Examples:
  galera-rca compare
  galera-rca compare --defaults-file admin.cnf db1 db2 db3
  galera-rca compare --ssh db1 --ssh db2 --ssh db3
  galera-rca compare --rows shop --rows crm.customers
  galera-rca compare --ssh db1 --merge-from db3 -o merge.sql
  galera-rca compare --compose --rows shop
  galera-rca compare cluster.tar.gz";

/// The options of `compare`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
pub(crate) struct CompareArgs {
    /// Servers to compare, or saved catalogs.
    ///
    /// Specify a server as HOST, HOST:PORT or a socket path. If you pass a single server, the other nodes of its
    /// cluster are compared too. The default is the local server. Saved catalogs are files, directories or archives
    /// from --save or 'galera-rca collect'. With --compose, --containers or --kubernetes, pass services, containers
    /// or a StatefulSet instead.
    #[arg(value_name = "NODE|FILE|DIR")]
    inputs: Vec<PathBuf>,
    /// Also compare the rows of a database or table (repeatable).
    ///
    /// Each table is read once on every node. You do not need to stop writes to the cluster.
    #[arg(long, value_name = "DB[.TABLE]")]
    rows: Vec<TableSelector>,
    /// Print the values of differing rows.
    ///
    /// By default, only primary keys and column names are printed.
    #[arg(long, requires = "rows")]
    show_values: bool,
    /// Write SQL that adds the rows of SIDE to the cluster.
    ///
    /// SIDE is a server that accepts no more writes, named like the others. Write HOST:SOCKET for a server on an SSH
    /// host or in a container, such as one on a save. Without --rows, all user tables are merged. The file changes no
    /// existing row, and lists the conflicts. Review it before you run it.
    #[arg(long, value_name = "SIDE", requires = "merge_file", conflicts_with_all = ["keep", "runbook", "save", "show_values"])]
    merge_from: Option<String>,
    /// Write the SQL of --merge-from to FILE.
    #[arg(short = 'o', long = "output", value_name = "FILE", requires = "merge_from", value_parser = parse_output_path)]
    merge_file: Option<PathBuf>,
    /// Treat NODE as authoritative instead of the majority.
    #[arg(long, value_name = "NODE")]
    keep: Option<String>,
    /// Print only the recovery plan.
    ///
    /// By default, the plan is printed at the end of the full text report.
    #[arg(long)]
    runbook: bool,
    /// Save the catalogs in DIR.
    ///
    /// They contain definitions and account names, but no password hashes and no rows.
    #[arg(long, value_name = "DIR")]
    save: Option<PathBuf>,
    #[command(flatten)]
    platform: ContainerArgs,
    #[command(flatten)]
    ssh: SshArgs,
    #[command(flatten)]
    client: ClientArgs,
    /// Time limit for each query.
    #[arg(long, value_name = "DURATION", value_parser = parse_wait)]
    #[arg(default_value = DEFAULT_QUERY_TIMEOUT, help_heading = help::CONNECTION)]
    timeout: Duration,
    #[command(flatten)]
    ignore: IgnoreArgs,
    #[command(flatten)]
    exit_policy: FailOnArgs,
    #[command(flatten)]
    output: OutputArgs,
    #[command(flatten)]
    detail: DetailArgs,
    #[command(flatten)]
    redaction: RedactionArgs,
}

impl CompareArgs {
    /// Connects to the servers, and to the other members if there is only one. `on_progress` receives the number of compared
    /// rows and their estimated total.
    fn connect<'a>(
        &self,
        addresses: Vec<ServerAddress>,
        is_interrupted: &'a AtomicBool,
        on_progress: &'a dyn Fn(u64, u64),
    ) -> Result<ClusterReader<'a>> {
        let reader = self.client.poller(addresses, self.timeout, None, false).into_reader(is_interrupted, on_progress);
        reader.map_err(|reason| polling::client_error(&reason, "install the mariadb client"))
    }
}

/// Compares the nodes, prints the report and returns the exit status.
pub(crate) fn run(options: &CompareArgs) -> Result<u8> {
    ensure!(
        !options.ssh.is_used() || !options.platform.is_used(),
        "--ssh names hosts; for a container there, use --containers HOST:NAME"
    );
    if let Some((side, file)) = options.merge_from.as_ref().zip(options.merge_file.as_ref()) {
        return merge::run(options, side, file);
    }
    options.ignore.validate(&RuleDirArgs::default())?;
    let disclosure = match (options.redaction.is_requested(), options.show_values) {
        (true, _) => Disclosure::Names,
        (false, true) => Disclosure::Values,
        (false, false) => Disclosure::Keys,
    };
    let keep = options.keep.as_deref().map(NodeId::new);
    let choices = CompareOptions { keep, disclosure, ..CompareOptions::default() };
    let mut addresses: Vec<_> = options.inputs.iter().filter_map(|input| polling::server_address(input)).collect();
    let has_files = addresses.len() < options.inputs.len();
    addresses.extend(options.ssh.addresses()?);
    let mut containers = BTreeMap::new();
    let comparison = if let Some(servers) = options.platform.servers(&options.inputs, options.ssh.config())? {
        let addresses = servers.iter().map(|server| server.address.clone()).collect();
        let (comparison, names) = compare_servers(options, addresses, choices)?;
        for (name, server) in names.iter().zip(servers) {
            containers.extend(server.container.map(|container| (NodeId::new(name), container)));
        }
        comparison
    } else if !has_files {
        compare_servers(options, addresses, choices)?.0
    } else {
        ensure!(addresses.is_empty(), "cannot compare running servers with saved catalogs; pass only one kind");
        ensure!(options.rows.is_empty(), "--rows requires running servers, because saved catalogs contain no rows");
        ensure!(options.save.is_none(), "--save requires running servers, but only files were passed");
        let comparison;
        (comparison, containers) = compare_saved_catalogs(&options.inputs, choices)?;
        check_kept_node(options, &comparison)?;
        comparison
    };
    let document = comparison.document_with(&options.ignore.to_options(), &containers);
    print(options, &comparison, &document, &containers)?;
    let status = match options.exit_policy.exit_status(&document) {
        EXIT_OK if document.coverage.is_inconclusive => EXIT_ERROR,
        status => status,
    };
    Ok(options.output.exit_status(&document, status))
}

/// Reads and compares running servers. After Ctrl-C, the rest is reported as not compared. Also returns the node
/// names, which begin with those of `addresses` in their order.
fn compare_servers(
    options: &CompareArgs,
    addresses: Vec<ServerAddress>,
    choices: CompareOptions,
) -> Result<(Comparison, Vec<String>)> {
    let is_interrupted = terminal::catch_first_interrupt()?;
    let progress = Progress::counting(Unit::Rows, "comparing");
    let on_progress = |rows, total| progress.update(rows, || Some(total));
    let mut reader = options.connect(addresses, &is_interrupted, &on_progress)?;
    let parse = |texts: &[CatalogText]| texts.iter().map(|saved| Catalog::parse(&saved.name, &saved.text)).collect();
    let texts = reader.read_catalogs();
    let catalogs: Vec<Catalog> = parse(&texts);
    let is_refused = catalogs.iter().any(|catalog| catalog.failure.as_deref().is_some_and(is_access_denied));
    if is_refused && !options.ssh.is_used() && !options.platform.is_used() {
        terminal::print_message("a server refused the login; to log in on each node itself, add --ssh HOST for each");
    }
    let mut comparison = Comparison::new(catalogs, choices);
    check_kept_node(options, &comparison)?;
    if let Some(Err(error)) = options.save.as_ref().map(|directory| save_catalogs(directory, &texts)) {
        terminal::print_message(&format!("{error:#}"));
    }
    while comparison.needs_confirmation() {
        if is_interrupted.load(Ordering::Relaxed) {
            comparison.abandon_confirmation();
        } else {
            comparison.confirm(parse(&reader.read_catalogs()));
        }
    }
    if !options.rows.is_empty() {
        comparison.compare_rows(&options.rows, &mut reader);
    }
    Ok((comparison, texts.into_iter().map(|catalog| catalog.name).collect()))
}

/// Rejects a misspelled `--keep`, which would silently keep the data of the majority.
fn check_kept_node(options: &CompareArgs, comparison: &Comparison) -> Result<()> {
    let names = comparison.node_names();
    match &options.keep {
        Some(name) if !names.contains(name) => {
            bail!("--keep: unknown node '{name}'; the nodes that responded are: {}", names.join(", "))
        }
        _ => Ok(()),
    }
}

/// Writes each catalog to a file that only the owner can read. The number keeps nodes with the same name apart.
fn save_catalogs(directory: &Path, catalogs: &[CatalogText]) -> Result<()> {
    create_directory(directory)?;
    for (catalog, number) in catalogs.iter().zip(1..) {
        let name = catalog.name.replace(|character: char| !character.is_alphanumeric() && character != '-', "_");
        write_atomically(
            &directory.join(format!("{number}-{name}.tsv")),
            catalog.text.as_bytes(),
            FileVisibility::Owner,
        )?;
    }
    Ok(())
}

/// Compares the catalogs in files, directories and archives. Also returns the collected container of each node, by its name.
///
/// # Errors
/// The inputs have no catalog, or the description of a container cannot be read.
pub fn compare_saved_catalogs(
    inputs: &[PathBuf],
    mut choices: CompareOptions,
) -> Result<(Comparison, BTreeMap<NodeId, Container>)> {
    let (mut catalogs, mut containers) = (Vec::new(), BTreeMap::new());
    let (nodes, collection) = read_saved_catalogs(inputs)?;
    choices.collection = collection;
    for SavedNode { catalog, container, option_files } in nodes {
        containers.extend(container.map(|container| (NodeId::new(catalog.node_name()), container)));
        choices.option_files.extend(option_files.map(|files| (catalog.input.clone(), files)));
        catalogs.push(catalog);
    }
    Ok((Comparison::new(catalogs, choices), containers))
}

/// A saved catalog, with what was collected next to it.
struct SavedNode {
    catalog: Catalog,
    container: Option<Container>,
    option_files: Option<NodeConfig>,
}

/// Finds the node directories in `paths`, without copies and earlier collections.
fn find_latest_collections(paths: &[PathBuf]) -> Result<DiscoveredInputs> {
    let found = FoundFiles::search(paths, &[], &first_timestamp_millis, true);
    let all = found.group(&BTreeSet::new());
    // Only the logs can identify a node, and a comparison of one collection does not otherwise need them.
    if BTreeSet::from_iter(all.node_dirs.iter().map(|directory| directory.root.parent())).len() <= 1 {
        return Ok(all);
    }

    let scanner = Scanner::new(load_rule_table(&RuleDirArgs::default())?)?;
    let mut session = Session::new(&scanner);
    session.read(paths, &[], 1, &|_, _| {})?;
    Ok(found.group(&session.finish().identified.unused_files))
}

/// Reads the catalogs in files, directories and archives. One that cannot be read stands for a node that did not answer.
fn read_saved_catalogs(inputs: &[PathBuf]) -> Result<(Vec<SavedNode>, Collection)> {
    let (collections, mut paths): (Vec<PathBuf>, Vec<PathBuf>) =
        inputs.iter().cloned().partition(|path| path.is_dir() || is_archive(path));
    let discovered = find_latest_collections(&collections)?;
    for problem in discovered.problems.iter().filter(|problem| problem.is_fatal()) {
        terminal::print_message(&problem.to_string());
    }
    let (mut containers, mut option_files) = (BTreeMap::new(), BTreeMap::new());
    for directory in &discovered.node_dirs {
        for (path, _) in directory.files.iter().filter(|(_, kind)| *kind == FileKind::Catalog) {
            containers.extend(read_container(directory)?.map(|container| (path.clone(), container)));
            option_files.extend(read_option_files(directory).map(|files| (path.clone(), files)));
            paths.push(path.clone());
        }
    }
    ensure!(!paths.is_empty(), "no saved catalogs found; create them with 'galera-rca collect' or --save");
    let read = |path: &Path| -> Result<String> {
        let mut bytes = Vec::new();
        open(path)?.reader.take(MAX_CATALOG_BYTES as u64).read_to_end(&mut bytes)?;
        check_version(&bytes)?;
        ensure!(bytes.starts_with(HEADER.as_bytes()), "it is not a catalog from 'galera-rca collect' or --save");
        Ok(String::from_utf8_lossy_owned(bytes))
    };
    if paths.iter().all(|path| path.is_file() && read(path).is_err()) {
        bail!(
            "these files are no saved catalogs; pass hosts or an archive of 'galera-rca collect', or use 'galera-rca analyze' for logs"
        );
    }
    let mut catalogs = Vec::new();
    for path in paths {
        let text = read(&path);
        let mut catalog = Catalog::parse(&path.display().to_string(), text.as_deref().unwrap_or_default());
        catalog.failure = text.err().map(|error| format!("{error:#}")).or(catalog.failure);
        catalogs.push(SavedNode {
            catalog,
            container: containers.remove(&path),
            option_files: option_files.remove(&path),
        });
    }
    Ok((catalogs, Collection::new(&read_node_files(&discovered.node_dirs))))
}

/// Prints the report, the plan or both, redacted if the user asked for that.
fn print(
    options: &CompareArgs,
    comparison: &Comparison,
    original: &Document,
    containers: &BTreeMap<NodeId, Container>,
) -> Result<()> {
    let (mut document, mut plans) = (original.clone(), Vec::from_iter(original.plan.clone()));
    let mut redaction = None;
    if options.redaction.is_requested() {
        let mut redactor = Redactor::new(options.redaction.redact_uuids);
        comparison.sensitive_names().iter().for_each(|(kind, name)| redactor.add_name(*kind, name));
        original
            .inputs
            .iter()
            .filter(|input| input.name != input.node)
            .for_each(|input| redactor.add_path(&input.name));
        // Option files are cited too.
        let cited = original.diagnoses.iter().flat_map(|diagnosis| &diagnosis.evidence);
        cited.filter(|line| line.input.contains('/')).for_each(|line| redactor.add_path(&line.input));
        for container in containers.values() {
            redactor.add_platform_names(container);
        }
        // These quote the servers' error messages.
        original.missing_evidence.iter().for_each(|missing| redactor.learn_from_platform_message(&missing.why));
        let redactor = &mut redaction.insert(options.redaction.continue_map(redactor)?).redactor;
        document = redact_document(redactor, original)?;
        plans = redactor.redact_serializable(&plans).context("cannot redact the report")?;
    }
    let mut output = Vec::new();
    if !options.runbook {
        options.output.write(&document, options.detail, &mut output)?;
    }
    let format = options.output.format.selected();
    if options.runbook || (format == OutputFormat::Text && !options.detail.is_brief() && !plans.is_empty()) {
        output.extend((!options.runbook).then_some(b'\n'));
        write_plan(options, &plans, &mut output)?;
    }
    if let Some(redaction) = redaction {
        redaction.finish(&output)?;
    }
    options.output.print_rendered(&output)
}

/// Writes the plan as `galera-rca runbook` does. `plans` is empty if there is nothing to repair.
fn write_plan(options: &CompareArgs, plans: &[Plan], output: &mut Vec<u8>) -> Result<()> {
    match options.output.format.selected() {
        OutputFormat::Text => {
            runbook::write_text(output, plans.first(), terminal::text_options(&options.output.terminal))?;
        }
        OutputFormat::Nagios => bail!("--runbook is not available with --format nagios"),
        OutputFormat::Markdown => runbook::write_markdown(output, plans.first())?,
        OutputFormat::Json | OutputFormat::Ndjson | OutputFormat::Assistant => json::write(output, &plans)?,
    }
    Ok(())
}
