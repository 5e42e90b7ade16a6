//! `galera-rca check FILE --as PATH`: checks a file as if it were at its destination, and prints the faults that it would
//! add.

use std::io::Write;
use std::path::{Component, Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use galera_rca_diagnosis::check::candidate::{Assessment, Candidate, FileUse, severity_of_added as severity};
use galera_rca_diagnosis::check::node_files::NodeOptionFiles;
use galera_rca_diagnosis::restart::{Objection, Refusal};
use galera_rca_host::host::LocalHost;
use galera_rca_host::probe::file::{self, CheckedFiles};
use galera_rca_host::probe::host_facts::gather_local;
use galera_rca_host::probe::local_log;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::event_log;
use galera_rca_node::configuration::load::{FileAccessError, OptionFileSource, load};
use galera_rca_readiness::finding::fix_text;
use galera_rca_readiness::tls::TlsFile;
use galera_rca_readiness::{CheckFinding, NodeConfig, collected_path};
use galera_rca_rules::schema::Severity;
use galera_rca_rules::tables::config_check;
use galera_rca_session::ScannedInputs;
use galera_rca_text::printable::sanitize;

use super::restart::{local_refusals_with, refusals_with};
use super::{CheckArgs, feed_non_log_inputs, is_local_option_file, read_given_tls_file};
use crate::logs::Analysis;
use crate::terminal::{EXIT_FINDINGS, EXIT_OK, print_message};

/// The value of `--as`.
#[derive(Clone, Debug)]
pub(crate) struct Destination {
    /// The node in an archive, or `None` for this host.
    node: Option<String>,
    path: PathBuf,
}

/// Parses `[NODE:]PATH`. The path must be absolute.
pub(super) fn parse(text: &str) -> Result<Destination, String> {
    let (node, path) = match text.find(":/").filter(|_| !text.starts_with('/')) {
        Some(colon) => (Some(text[..colon].to_owned()), Path::new(&text[colon + 1..])),
        None => (None, Path::new(text)),
    };
    if !path.is_absolute() || path.components().any(|part| part == Component::ParentDir) {
        return Err("expected an absolute path without '..', for example /etc/mysql/conf.d/galera.cnf".to_owned());
    }
    Ok(Destination { node, path: path.components().collect() })
}

/// Checks the first input as if it were at `destination`, prints the result and returns the exit status.
///
/// # Errors
/// An input cannot be read, the node is unknown, or its server would not use the file.
pub(super) fn run(options: &CheckArgs, destination: &Destination) -> Result<u8> {
    let Some((source, others)) = options.analysis.logs.inputs.split_first() else {
        bail!("--as needs the file to check, as in: galera-rca check new.cnf --as /etc/mysql/conf.d/galera.cnf");
    };
    let is_local = others.is_empty() && options.analysis.logs.nodes.is_empty();
    ensure!(
        is_local == destination.node.is_none(),
        "for this host, use 'check FILE --as PATH'; for a node in an archive, use 'check FILE ARCHIVE --as NODE:PATH'"
    );
    ensure!(options.tls.keys.len().max(options.tls.authorities.len()) < 2, "--as takes one --key and one --ca");

    // The owner and the mode of a temporary file say nothing about those at the destination.
    let content = file::read(source).with_context(|| format!("cannot read {}", source.display()))?;
    let file = TlsFile { input: source.display().to_string(), ..TlsFile::new(&destination.path, Ok(content)) };
    let read = |path: &PathBuf| read_given_tls_file(path).map(|file| TlsFile { world_readable: None, ..file });
    let key = options.tls.keys.first().map(read).transpose()?;
    let ca_file = options.tls.authorities.first().map(read).transpose()?;

    let (analysis, assessment) = options.analysis.analyze_and_query(
        event_log::DIAGNOSIS_LIMITS,
        |mut logs, session| {
            logs.inputs.remove(0);
            feed_non_log_inputs(options, logs, session)
        },
        |scanned, _, model| assess(scanned, model, destination, file, [key, ca_file]),
    )?;
    ensure!(analysis.scanned.problems.iter().all(|problem| !problem.is_fatal()), "an input could not be read");

    let (mut assessment, (node_index, option_files)) = assessment?;
    let is_option_file = assessment.file_use == FileUse::Read && assessment.is_option_file;
    let refusals = match destination.node {
        _ if !is_option_file => Some(Vec::new()),
        Some(_) => Some(refusals_with(&options.analysis, analysis.scanned, node_index, option_files)?),
        None => local_refusals_with(&options.analysis, option_files)?,
    };
    assessment.added.retain(|finding| !options.analysis.ignore.ignored_rules.iter().any(|id| id == finding.check_id));
    print(&assessment, refusals.as_deref(), options, destination)
}

/// Puts `file` among the other files of its node, and compares the findings. Also returns the index of that node, with those
/// files.
fn assess(
    scanned: &ScannedInputs,
    model: &ClusterModel<'_>,
    destination: &Destination,
    file: TlsFile,
    [key, ca_file]: [Option<TlsFile>; 2],
) -> Result<(Assessment, (usize, NodeOptionFiles))> {
    let content = file.content.clone()?;
    let local = WithFile { path: resolve(&destination.path), content: &content };
    let configurations = &scanned.node_files.configurations;

    let is_destination = |path: &Path| match destination.node {
        Some(_) => path == destination.path,
        None => resolve(path) == local.path,
    };
    let (node_index, option_files) = match &destination.node {
        None => (0, local.option_files()),
        Some(node) => scanned.option_files_with(node, &destination.path, &content).with_context(|| {
            let known = Vec::from_iter(configurations.iter().filter_map(|files| files.node.as_deref()));
            let known = if known.is_empty() { "no node".to_owned() } else { known.join(", ") };
            format!("--as: the archive lacks the option files of '{node}'; it has those of {known}")
        })?,
    };

    let candidate = Candidate { file, is_destination: &is_destination, node_index, option_files, key, ca_file };
    let assessment = scanned.assess(&candidate, model, &LocalHost);
    Ok((assessment.context("the option files of the node were not found")?, (node_index, candidate.option_files)))
}

/// Follows the symbolic links in a path on this host, whose last part need not exist.
fn resolve(path: &Path) -> PathBuf {
    let in_directory = || Some(path.parent()?.canonicalize().ok()?.join(path.file_name()?));
    path.canonicalize().ok().or_else(in_directory).unwrap_or_else(|| path.to_owned())
}

/// The files of this host, with `content` at the resolved `path`.
struct WithFile<'a> {
    path: PathBuf,
    content: &'a [u8],
}

impl WithFile<'_> {
    /// Loads the option files, and gathers the facts about what they refer to.
    fn option_files(&self) -> NodeOptionFiles {
        let mut top_level = local_log::option_files();
        top_level.retain(|path| path.is_file() || resolve(path) == self.path);

        let configuration = load(self, &top_level);
        let host = gather_local(&NodeConfig::new(None, configuration.clone(), None)).into();
        NodeOptionFiles { node: None, configuration, is_local: true, host }
    }
}

impl OptionFileSource for WithFile<'_> {
    fn read(&self, path: &Path) -> Result<Vec<u8>, FileAccessError> {
        if resolve(path) == self.path { Ok(self.content.to_vec()) } else { CheckedFiles.read(path) }
    }

    fn list(&self, directory: &Path) -> Result<Vec<PathBuf>, FileAccessError> {
        let mut paths = CheckedFiles.list(directory)?;
        if !self.path.exists() && self.path.parent() == Some(&resolve(directory)) {
            paths.extend(self.path.file_name().map(|name| directory.join(name)));
        }
        Ok(paths)
    }
}

/// Prints the verdict, the added faults and what was not checked. `refusals` are those that the check before a restart would
/// add, or `None` if it cannot be run. Returns the exit status.
fn print(
    assessment: &Assessment,
    refusals: Option<&[Objection]>,
    options: &CheckArgs,
    destination: &Destination,
) -> Result<u8> {
    let Assessment { node, file_use, added, existing, unchecked, .. } = assessment;
    let fails = |severity| options.exit_policy.threshold().is_some_and(|threshold| severity >= threshold);
    let disables_galera = *file_use == FileUse::DisablesGalera;
    let is_reported = |refusal: &&Objection| match refusal {
        Objection::Refusal(Refusal::Obstacle { check_id, .. }) => {
            added.iter().any(|finding| finding.check_id == *check_id && fails(severity(finding)))
        }
        _ => false,
    };
    let further = Vec::from_iter(refusals.into_iter().flatten().filter(|refusal| !is_reported(refusal)));
    let is_critical = disables_galera || !further.is_empty();
    let is_rejected = added.iter().map(severity).any(fails) || (is_critical && fails(Severity::Critical));

    let path = destination.path.display();
    if *file_use == FileUse::Unused && !is_rejected {
        let gaps = String::from_iter(unchecked.iter().map(|gap| format!("\n{}", gap.summary())));
        bail!(
            "not checked: no option file of {node} includes or names {path}, and the file is not a valid certificate \
             or key; check the path, and that an option file ends in .cnf{gaps}"
        );
    }

    let mut lines = vec![if is_rejected {
        format!("REJECTED  {path} would add a fault on {node}")
    } else {
        format!("OK        {path} would add no error on {node}")
    }];
    if disables_galera {
        lines.push(format!("CRITICAL  With this file, {node} would start without Galera."));
    }
    lines.extend(further.iter().map(|refusal| format!("CRITICAL  A restart would be {}", refusal.describe(node))));

    let mut shown = Vec::from_iter(added.iter().filter(|own| severity(own) > Severity::Info || fails(Severity::Info)));
    shown.sort_by_key(|finding| (!finding.node.contains(node), std::cmp::Reverse(severity(finding))));
    for finding in shown {
        add_finding(&mut lines, finding, fails(severity(finding)));
    }
    for finding in existing {
        let title = config_check(finding.check_id).map(|check| finding.render(&check.title)).unwrap_or_default();
        lines.push(format!("EXISTING  {title} ({}); this file does not cause it.", finding.check_id));
    }

    if *file_use == FileUse::NotYetConfigured {
        lines.push(format!("NOTE      No option of {node} names this file yet, so it was checked on its own."));
    }
    for gap in unchecked {
        lines.push(format!("MISSING   {}", gap.summary()));
    }
    if refusals.is_none() {
        lines.push("MISSING   Run this as root, to compare the file with the running server.".to_owned());
    }
    let others = if destination.node.is_none() { ", and the other nodes" } else { "" };
    lines.push(format!("NOTE      Not checked: the owner and the mode of the file{others}."));

    let mut out = crate::terminal::stdout();
    for line in lines {
        writeln!(out, "{}", sanitize(&line))?;
    }
    Ok(if is_rejected { EXIT_FINDINGS } else { EXIT_OK })
}

/// Adds the cause of a finding. If it `rejects` the file, its first line of evidence and its repair follow.
fn add_finding(lines: &mut Vec<String>, finding: &CheckFinding, rejects: bool) {
    let Some(check) = config_check(finding.check_id) else { return };
    let label = format!("{:?}", severity(finding)).to_uppercase();
    lines.push(format!("{label:<9} {} ({})", finding.render(&check.cause), check.id));

    // The repair of a TLS file would change the files on the node, which are still right.
    if !rejects || finding.tls_purpose.is_some() {
        return;
    }
    if let Some(cited) = finding.evidence.first() {
        lines.push(format!("          | {}:{}  {}", cited.path_on_node(), cited.line, cited.text));
    }
    lines.push(format!("          {}", finding.render(&check.remedy().instruction())));
    lines.extend(fix_text(check, finding).lines().map(|line| format!("            {line}")));
}

/// Refers to `--as` if the inputs of an ordinary check look like an attempt to check a file before its deployment.
///
/// # Errors
/// An option file was assigned to a node whose files are also in an archive.
pub(super) fn suggest(analysis: &Analysis) -> Result<()> {
    let is_collected = |files: &&NodeOptionFiles| {
        files.configuration.files.first().is_some_and(|file| collected_path(&file.path).is_some())
    };
    let (collected, given): (Vec<_>, Vec<_>) =
        analysis.scanned.node_files.configurations.iter().partition(is_collected);
    for node in given.iter().filter_map(|files| files.node.as_ref()) {
        ensure!(
            collected.iter().all(|files| files.node.as_ref() != Some(node)),
            "the archive already has the option files of {node}; to check a new file together with them, run: \
             galera-rca check FILE ARCHIVE --as {node}:PATH"
        );
    }

    let is_fragment = |files: &&NodeOptionFiles| {
        let is_lone = matches!(&files.configuration.files[..], [file] if !is_local_option_file(Path::new(&file.path)));
        is_lone && NodeConfig::new(None, files.configuration.clone(), None).server.get("wsrep_provider").is_none()
    };
    if given.len() == 1 && given.iter().any(is_fragment) {
        print_message("to check a file together with the other option files of this host, add --as PATH");
    }
    Ok(())
}
