//! Redacts directories and archives. The result has one directory per node, with the files that an analysis reads.
//!
//! Certificates, keys and the SST account are described. From process lists and the descriptions of containers and pods,
//! only the parts that the analysis uses are written.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::{Component, Path, PathBuf};

use anyhow::{Context, Result, bail};
use galera_rca_bundle::redact::Redactor;
use galera_rca_bundle::redact::lines::RawLineReader;
use galera_rca_bundle::redact::normalize::NormalizingReader;
use galera_rca_bundle::redact::programs::ProgramFilter;
use galera_rca_input::{DiscoveredInputs, LogSource, MergeSource, NodeDir, discover_all, open, read_small_file};
use galera_rca_log::decode::first_timestamp_millis;
use galera_rca_log::parse::sensitive::{NameKind, PasswordMask};
use galera_rca_node::activity::{contains_sessions, parse_maxscale_report};
use galera_rca_node::certificate::description::Describer;
use galera_rca_node::configuration::load::redact_secrets;
use galera_rca_node::container::resource::{describe_recovering_pods, is_recovery_status};
use galera_rca_node::container::{self, CONTAINER_FILE, Container, DescriptionLine, SavedContainer};
use galera_rca_node::gaps::POD_NOT_CREATED;
use galera_rca_node::host_facts::HOST_FACTS_FILE;
use galera_rca_node::layout::{FileKind, NODE_DIR_SUFFIX, is_safe_host_name, snapshot_node_name};
use galera_rca_node::sst_account::{SST_ACCOUNT_FILE, SstAccount};
use galera_rca_node::supervision::Supervision;
use galera_rca_node::tls_facts::{TLS_FACTS_FILE, TlsFacts};
use galera_rca_session::{read_catalog, read_option_files};

use super::{RedactableLog, SCAN_ACTIVITY, scan_log_lines, write_redacted_lines, write_redacted_log};
use crate::options::ExportSplitArgs;
use crate::progress::Progress;
use crate::terminal;

const MAXSCALE_REASON: &str = "MaxScale reports cannot be redacted";

/// The files in which `collect` saves the load and the disk usage of a host.
const MEASUREMENT_FILES: [&str; 2] = ["disk.txt", "host.txt"];

/// A file that is copied to a node directory of the output.
pub(crate) struct NodeFile {
    /// The number of its node directory, starting at 1, and the node's name if it is known.
    node_dir: (usize, Option<String>),
    /// Its path relative to the node directory.
    relative_path: String,
    pub kind: FileKind,
    content: Content,
    /// The name of the server whose log this is, or `None` for other files.
    pub server: Option<String>,
}

enum Content {
    /// A log that has not been scanned for secrets.
    LogPath(PathBuf),
    ScannedLog(RedactableLog),
    Text(String),
    /// A status snapshot that shows connections, transactions or locks.
    Snapshot(String),
    Container(Box<Container>),
    /// The description of a TLS file, or TLS facts with descriptions in place of their certificates.
    Tls(String),
    SstAccount(SstAccount),
}

impl NodeFile {
    fn of_container(node_dir: (usize, Option<String>), container: Container) -> Self {
        let content = Content::Container(container.into());
        Self { node_dir, relative_path: CONTAINER_FILE.to_owned(), kind: FileKind::Pods, content, server: None }
    }

    /// Returns whether the file shows connections, transactions or locks.
    pub(crate) fn is_snapshot(&self) -> bool {
        matches!(self.content, Content::Snapshot(_))
    }

    /// Returns the path of a log that has been scanned for secrets.
    pub(crate) fn scanned_log(&self) -> Option<&Path> {
        if let Content::ScannedLog(log) = &self.content { Some(log.path()) } else { None }
    }

    /// Adds the secrets in the file to `redactor`. Returns messages about the parts of a log that could not be read.
    fn scan(
        &mut self,
        split: &ExportSplitArgs,
        redactor: &mut Redactor,
        open_count: usize,
        progress: Progress,
    ) -> Result<Vec<String>> {
        let is_node_unknown = self.node_dir.1.is_none();
        match &self.content {
            Content::LogPath(path) => {
                if is_node_unknown {
                    redactor.add_path(&self.relative_path);
                }
                let (log, problems) = scan_log_lines(path, split, redactor, open_count, progress)?;
                self.content = Content::ScannedLog(log);
                return Ok(problems);
            }
            Content::ScannedLog(_) => {}
            Content::Tls(text) => {
                redactor.add_tls_path(&self.relative_path);
                redactor.learn_from_tls_file(&self.relative_path, text.as_bytes());
            }
            Content::SstAccount(account) => redactor.add_name(NameKind::User, &account.user),
            Content::Snapshot(text) => {
                redactor.learn_from_snapshot(text);
                if is_node_unknown {
                    redactor.add_host(&snapshot_node_name(&self.relative_path));
                }
            }
            Content::Text(text) if self.kind == FileKind::NotCollected => {
                text.lines().for_each(|line| redactor.learn_from_platform_message(line));
            }
            Content::Text(text) if self.kind == FileKind::HostFacts => redactor.learn_from_host_facts(text),
            // A statement in an option ends with its line.
            Content::Text(text) if self.kind == FileKind::OptionFile => {
                redactor.learn_from_file(text.as_bytes());
                text.lines().for_each(|line| redactor.learn_from_single_line(line.as_bytes()));
            }
            Content::Text(text) => {
                if let Some(supervision) = Supervision::parse("", text).filter(|_| self.kind == FileKind::Supervision) {
                    redactor.learn_from_supervision(&supervision);
                }
                redactor.learn_from_file(text.as_bytes());
                redactor.learn_from_text(text);
                redactor.end_log();
                redactor.learn_from_pod_events(text.as_bytes());
            }
            Content::Container(container) => {
                redactor.add_platform_names(container);
                redactor.learn_from_container(container);
            }
        }
        Ok(Vec::new())
    }

    /// Writes the redacted file. With `is_terminal`, control characters in a log are escaped.
    pub(crate) fn write_redacted(self, redactor: &Redactor, is_terminal: bool, mut out: &mut dyn Write) -> Result<()> {
        let has_measurements =
            matches!(self.kind, FileKind::Clock | FileKind::Unit) || MEASUREMENT_FILES.contains(&&*self.relative_path);
        let text = match self.content {
            Content::LogPath(path) => bail!("{} was not scanned for secrets", path.display()),
            Content::ScannedLog(log) => return write_redacted_log(log, redactor, is_terminal, &mut out),
            Content::Tls(text) => redactor.redact_tls_description(&text).context("cannot redact a TLS description")?,
            Content::SstAccount(account) => {
                SstAccount { user: redactor.redact_name(NameKind::User, &account.user), ..account }.to_json()
            }
            Content::Snapshot(text) => redactor.redact_snapshot(&text),
            Content::Container(container) => SavedContainer::new(redactor.redact_container(&container)).to_json(),
            Content::Text(text) if self.kind == FileKind::OptionFile => redactor.redact_option_file(&text),
            Content::Text(text) if self.kind == FileKind::HostFacts => redactor.redact_host_facts(&text),
            Content::Text(text) if self.kind == FileKind::HostName => {
                text.lines().map(|line| redactor.redact_machine(line) + "\n").collect()
            }
            Content::Text(text) if has_measurements => redactor.redact_measurements(&text),
            Content::Text(text) => redactor.redact(&text),
        };
        Ok(out.write_all(text.as_bytes())?)
    }

    /// Writes the file as a bundle has it, and returns the number of records of unrelated programs that are left out.
    /// Without a `redactor`, names and statements remain, and only passwords are masked.
    pub(crate) fn write_shared(
        self,
        redactor: Option<&Redactor>,
        progress: Progress,
        out: &mut dyn Write,
    ) -> Result<u64> {
        match (self.content, redactor) {
            (Content::ScannedLog(log), Some(redactor)) => {
                let path = log.path().to_path_buf();
                let mut filter = ProgramFilter::new(log.read_again(progress)?);
                write_redacted_lines(&mut filter, &path, redactor, false, out)?;
                return Ok(filter.removed_records);
            }
            (content, Some(redactor)) => Self { content, ..self }.write_redacted(redactor, false, out)?,
            (Content::LogPath(path), None) => return copy_shared_records(&path, progress, out),
            (Content::ScannedLog(log), None) => return copy_shared_records(log.path(), progress, out),
            (Content::SstAccount(account), None) => out.write_all(account.to_json().as_bytes())?,
            (Content::Snapshot(text) | Content::Text(text), None) => {
                out.write_all(PasswordMask::apply_to_text(&text).as_bytes())?
            }
            (Content::Tls(text), None) => out.write_all(text.as_bytes())?,
            (Content::Container(container), None) => {
                out.write_all(SavedContainer::new(*container).to_json().as_bytes())?
            }
        }
        Ok(0)
    }
}

/// Copies a log without its passwords and the records of unrelated programs, and returns the number of those records.
fn copy_shared_records(path: &Path, progress: Progress, out: &mut dyn Write) -> Result<u64> {
    // The words of an exported or wrapped log can be masked only in their decoded form.
    let decode_options = ExportSplitArgs::default().decode_options(None);
    let mut filter =
        ProgramFilter::new(NormalizingReader::new(progress.track(open(path)?.reader, None), &decode_options));
    let (mut lines, mut mask) = (RawLineReader::new(&mut filter), PasswordMask::default());
    while let Some(block) = lines.read_block() {
        out.write_all(&block.mask_passwords(&mut mask))?;
    }
    let mut last_lines = Vec::new();
    mask.flush(&mut last_lines);
    out.write_all(&last_lines)?;
    lines.take_error().map_or(Ok(()), Err)?;
    drop(lines);
    Ok(filter.removed_records)
}

/// The files of all node directories that can be shared, and what had to be left out.
#[derive(Default)]
pub(crate) struct NodeFiles {
    pub files: Vec<NodeFile>,
    /// Messages about inputs that could not be read completely.
    pub problems: Vec<String>,
    /// The files that are never shared, each with the reason.
    pub withheld: Vec<(PathBuf, &'static str)>,
    names: Vec<String>,
}

impl NodeFiles {
    /// Lists the files of the node directories, and reads those that are not logs.
    pub(crate) fn read(discovered: &DiscoveredInputs) -> Self {
        let fatal_problems = discovered.problems.iter().filter(|problem| problem.is_fatal());
        let mut all = Self { problems: fatal_problems.map(ToString::to_string).collect(), ..Self::default() };
        let describer = compare_certificates(&discovered.node_dirs);
        for (number, node_dir) in (1..).zip(&discovered.node_dirs) {
            all.add_node_dir(number, node_dir, &discovered.sources, &describer);
        }
        all.describe_missing_pods();
        all
    }

    /// Adds a description for each pod that does not exist and has none. The analysis would infer its StatefulSet from
    /// its name, which a pseudonym does not allow.
    fn describe_missing_pods(&mut self) {
        let mut containers = Vec::new();
        for file in &self.files {
            if let Content::Container(container) = &file.content {
                containers.push((file.node_dir.0, container));
            }
        }
        let mut added = Vec::new();
        for file in self.files.iter().filter(|file| file.kind == FileKind::NotCollected) {
            let (Content::Text(text), (number, Some(name))) = (&file.content, &file.node_dir) else { continue };
            let Some(gap) = text.lines().find(|line| line.ends_with(POD_NOT_CREATED)) else { continue };
            if containers.iter().any(|(described, _)| described == number) {
                continue;
            }
            let line = DescriptionLine { text: gap.to_owned(), ..DescriptionLine::default() };
            let Some(pod) = containers.iter().find_map(|(_, other)| other.missing_sibling(name, &line)) else {
                continue;
            };
            added.push(NodeFile::of_container(file.node_dir.clone(), pod));
        }
        self.files.extend(added);
    }

    /// Adds a description for each pod that has none, and for which the file at `path` has a position. Returns `false` if
    /// that file is not the resource of an operator in a recovery.
    pub(crate) fn add_recovering_pods(&mut self, path: &Path) -> bool {
        let Some(bytes) = read_small_file(path).ok().filter(|bytes| is_recovery_status(bytes)) else { return false };
        let pods = describe_recovering_pods(&path.to_string_lossy(), &String::from_utf8_lossy(&bytes));
        let has_pods = !pods.is_empty();

        for pod in pods {
            let own = Vec::from_iter(self.files.iter().filter(|file| file.node_dir.1.as_ref() == Some(&pod.name)));
            if own.iter().any(|file| file.kind == FileKind::Pods) {
                continue;
            }
            let unused_number = || self.files.iter().map(|file| file.node_dir.0).max().unwrap_or(0) + 1;
            let number = own.first().map_or_else(unused_number, |file| file.node_dir.0);
            self.names.push(pod.name.clone());
            self.files.push(NodeFile::of_container((number, Some(pod.name.clone())), pod));
        }
        has_pods
    }

    fn add_node_dir(&mut self, number: usize, node_dir: &NodeDir, logs: &[LogSource], describer: &Describer) {
        let new_file = |relative_path, kind, content| NodeFile {
            node_dir: (number, node_dir.name.clone()),
            relative_path,
            kind,
            content,
            server: None,
        };
        self.names.extend(node_dir.name.clone());
        for (path, log) in logs.iter().flat_map(|log| log.files.iter().map(move |path| (path, log))) {
            if let Some((_, kind)) = node_dir.files.iter().find(|(own, kind)| own == path && kind.is_log()) {
                let server = (*kind == FileKind::ServerLog || log.is_optional).then(|| log.short_name.clone());
                let file = new_file(relative_output_path(node_dir, path), *kind, Content::LogPath(path.clone()));
                self.files.push(NodeFile { server, ..file });
            }
        }
        for (path, kind) in &node_dir.files {
            if let Some(content) = self.read_text_file(path, *kind, describer) {
                self.files.push(new_file(relative_output_path(node_dir, path), *kind, content));
            }
        }
        if let Some(account) = read_sst_account(node_dir) {
            self.files.push(new_file(SST_ACCOUNT_FILE.to_owned(), FileKind::SstAccount, Content::SstAccount(account)));
        }
        if let Some(text) = format_pod_events(node_dir, logs) {
            self.files.push(new_file("journal-of-pod.log".to_owned(), FileKind::SystemLog, Content::Text(text)));
        }
        match read_container(node_dir) {
            Ok(None) => {}
            Ok(Some(container)) => self.files.push(NodeFile::of_container((number, node_dir.name.clone()), container)),
            Err(error) => self.problems.push(format!("{error:#}")),
        }
    }

    /// Reads a file that is copied as text or described. Returns `None` for any other, and records why one is left out.
    fn read_text_file(&mut self, path: &Path, kind: FileKind, describer: &Describer) -> Option<Content> {
        let mut withhold = |reason| {
            self.withheld.push((path.to_path_buf(), reason));
            None
        };
        match kind {
            FileKind::Catalog => {
                return withhold("table definitions and accounts are never shared; only the SST account is described");
            }
            FileKind::Commands => return withhold("the commands of a collection are never shared"),
            FileKind::Pods | FileKind::HostName => return None,
            _ if kind.is_log() => return None,
            _ => {}
        }
        let text = match read_small_file(path) {
            Ok(bytes) => String::from_utf8_lossy_owned(bytes),
            Err(problem) => {
                self.problems.push(problem.to_string());
                return None;
            }
        };
        match kind {
            FileKind::Pem => describe_tls_file(path, text.as_bytes(), describer)
                .map(Content::Tls)
                .or_else(|| withhold("it cannot be described, and certificates and keys are never shared")),
            FileKind::SstAccount => {
                SstAccount::parse(text.as_bytes()).map(Content::SstAccount).or_else(|| withhold("it is damaged"))
            }
            _ if !parse_maxscale_report(&text).is_empty() => {
                terminal::print_message(&format!("skipping {}: {MAXSCALE_REASON}", path.display()));
                withhold(MAXSCALE_REASON)
            }
            FileKind::OptionFile => Some(Content::Text(redact_secrets(&text))),
            FileKind::Sessions => Some(Content::Snapshot(text)),
            // Discovery classified the file by its beginning only, so check the whole text.
            FileKind::Status if contains_sessions(&text) => Some(Content::Snapshot(text)),
            _ => Some(Content::Text(text)),
        }
    }

    /// Adds the secrets in all files to `redactor`. A log that cannot be opened is removed, and becomes a problem.
    ///
    /// # Errors
    /// Fails if the files contain more secrets than the redactor can hold.
    pub(crate) fn scan(&mut self, split: &ExportSplitArgs, redactor: &mut Redactor) -> Result<()> {
        let count = self.files.len();
        for (index, mut file) in std::mem::take(&mut self.files).into_iter().enumerate() {
            match file.scan(split, redactor, self.files.len(), Progress::of_file(SCAN_ACTIVITY, index, count)) {
                Ok(problems) => {
                    self.problems.extend(problems);
                    self.files.push(file);
                }
                Err(error) => self.problems.push(format!("{error:#}")),
            }
            redactor.check_capacity()?;
        }
        self.names.iter().for_each(|name| redactor.add_machine(name));
        Ok(())
    }
}

/// Scans all relevant files in these directories and archives, and adds their secrets to `redactor`. Returns the files,
/// and messages about inputs that could not be read completely.
pub(crate) fn scan_collections(
    paths: &[PathBuf],
    split: &ExportSplitArgs,
    redactor: &mut Redactor,
) -> Result<(Vec<NodeFile>, Vec<String>)> {
    let mut all = NodeFiles::read(&discover_all(paths, &[], &first_timestamp_millis, false));
    all.scan(split, redactor)?;
    Ok((all.files, all.problems))
}

/// Reads and compares the certificates of all nodes. An unreadable file is reported when it is to be described.
fn compare_certificates(node_dirs: &[NodeDir]) -> Describer {
    let mut contents = Vec::new();
    for (path, _) in node_dirs.iter().flat_map(|node_dir| &node_dir.files).filter(|(_, kind)| *kind == FileKind::Pem) {
        let Ok(content) = read_small_file(path) else { continue };
        if !path.ends_with(TLS_FACTS_FILE) {
            contents.push(content);
        } else if let Some(mut facts) = TlsFacts::parse(&content) {
            contents.extend(facts.presented_mut().map(|chain| std::mem::take(chain).into_bytes()));
        }
    }
    Describer::new(&Vec::from_iter(contents.iter().map(Vec::as_slice)))
}

/// Returns the text of [`Content::Tls`] for a file, or `None` if it cannot be described.
fn describe_tls_file(path: &Path, content: &[u8], describer: &Describer) -> Option<String> {
    if !path.ends_with(TLS_FACTS_FILE) {
        return Some(describer.describe(content)?.to_text());
    }
    let mut facts = TlsFacts::parse(content)?;
    for chain in facts.presented_mut() {
        *chain = describer.describe(chain.as_bytes())?.to_text();
    }
    Some(facts.to_json())
}

/// Looks up the user of a node's `wsrep_sst_auth` in its catalog.
fn read_sst_account(node_dir: &NodeDir) -> Option<SstAccount> {
    SstAccount::from_catalog(&read_catalog(node_dir)?, read_option_files(node_dir)?.sst_user()?)
}

/// Returns the events of a node's pod as a log in the format of the journal, or `None` if it has none.
fn format_pod_events(node_dir: &NodeDir, logs: &[LogSource]) -> Option<String> {
    let sources =
        logs.iter().filter(|log| log.files.first() == node_dir.log.as_ref()).flat_map(|log| &log.merge_sources);
    let pod_events =
        sources.flat_map(|source| if let MergeSource::PodEvents(events) = source { &events[..] } else { &[] });
    let lines: BTreeSet<String> =
        pod_events.map(|event| format!("{} {} {}\n", event.time.format("%FT%T+0000"), event.pod, event.text)).collect();
    (!lines.is_empty()).then(|| lines.into_iter().collect())
}

/// Reads the description that `collect` has saved of a node's container or pod, if there is one.
pub(crate) fn read_container(node_dir: &NodeDir) -> Result<Option<Container>> {
    let directory = node_dir.root.file_name().unwrap_or_default().to_string_lossy();
    let Some(name) = directory.strip_suffix(NODE_DIR_SUFFIX) else { return Ok(None) };
    let mut texts = Vec::new();
    for (path, _) in node_dir.files.iter().filter(|(_, file_kind)| *file_kind == FileKind::Pods) {
        texts.push(("", String::from_utf8_lossy(&read_small_file(path)?).into_owned()));
    }
    Ok(container::describe(name, &texts))
}

/// Returns `path` relative to the node directory, or its file name if it is elsewhere. A compression suffix is removed,
/// because the output is never compressed.
fn relative_output_path(node_dir: &NodeDir, path: &Path) -> String {
    let is_inside = |relative: &&Path| relative.components().all(|part| matches!(part, Component::Normal(_)));
    let relative = path.strip_prefix(&node_dir.root).ok().filter(is_inside);
    let name = relative.map(Path::as_os_str).or(path.file_name()).unwrap_or_default().to_string_lossy();
    [".gz", ".zst", ".xz"].iter().fold(&*name, |name, suffix| name.trim_suffix(suffix)).to_owned()
}

/// Assigns each file a unique output path. With a `redactor`, the path contains no secret.
pub(crate) fn assign_output_paths(files: Vec<NodeFile>, redactor: Option<&Redactor>) -> Vec<(String, NodeFile)> {
    let redact = |text: &str| redactor.map_or_else(|| text.to_owned(), |redactor| redactor.redact(text));
    let redact_name = |name: &str| redactor.map_or_else(|| name.to_owned(), |redactor| redactor.redact_machine(name));
    let is_shareable = |name: &String| match redactor {
        Some(_) => NameKind::parse_pseudonym(name).is_some(),
        None => is_safe_host_name(name),
    };
    let name_of = |file: &NodeFile| (file.node_dir.0, file.node_dir.1.as_deref().map(redact_name));
    let node_dirs: BTreeSet<(usize, Option<String>)> = files.iter().map(name_of).collect();
    let mut used = BTreeSet::new();
    let assign_path = |file: NodeFile| {
        let (number, name) = name_of(&file);
        let is_name_unique = node_dirs.iter().filter(|(_, other)| *other == name).count() == 1;
        let is_replaced = name != file.node_dir.1;
        let directory = match name {
            Some(name) if is_name_unique && (is_shareable(&name) || (is_replaced && is_safe_host_name(&name))) => {
                format!("{name}{NODE_DIR_SUFFIX}")
            }
            Some(_) => format!("server-{number}{NODE_DIR_SUFFIX}"),
            None => format!("files-{number}"),
        };
        // With a leading `/`, the path gets the same pseudonym as in the option file that refers to it.
        let relative = format!("/{}", file.relative_path);
        // The analysis recognizes these files by their names, which are our own.
        let is_own_name = [SST_ACCOUNT_FILE, TLS_FACTS_FILE, HOST_FACTS_FILE].contains(&file.relative_path.as_str());
        let mut path = directory + &if is_own_name { relative } else { redact(&relative) };
        while !used.insert(path.clone()) {
            path.push_str(".log");
        }
        (path, file)
    };
    files.into_iter().map(assign_path).collect()
}
