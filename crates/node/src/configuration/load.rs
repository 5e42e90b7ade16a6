//! Loads a server's option files and follows their includes in the same order as the server.
//!
//! Loading does not fail: unreadable files and invalid lines are recorded in the [`Configuration`]. The values of
//! secret options are masked.

use std::path::{Component, Path, PathBuf};

use galera_rca_log::parse::sensitive::{PasswordMask, SecretKind, first_password, secret_kind};

use super::header::find_generator;
use super::option_file::{
    MAX_LINE_BYTES, OPTION_WITHOUT_GROUP, OptionFileLine, normalize_option_name, parse_lines_from, without_comment,
};

/// The default option files of a server, in the order in which it reads them.
pub const OPTION_FILES: [&str; 2] = ["/etc/my.cnf", "/etc/mysql/my.cnf"];

/// Maximum nesting depth of includes. The server has the same limit.
const MAX_INCLUDE_DEPTH: usize = 10;

/// Maximum number of files read for one configuration, because files that include each other would multiply without
/// bound.
const MAX_FILES: usize = 1000;

/// Maximum number of options in one configuration. A server has fewer than a thousand different ones.
const MAX_OPTIONS: usize = 10_000;

/// The reason why a configuration that [exceeds a limit](Configuration::exceeds_limit) is not checked.
pub const TOO_LARGE: &str =
    "the configuration has more than 10,000 options or a file of 4 MiB, which is the limit, so it was not checked";

/// Maximum number of files that are read although the server ignores them.
const MAX_IGNORED_FILES: usize = 8;

/// Provides access to option files, either on this machine or in a set of copies.
pub trait OptionFileSource {
    /// Returns the contents of a file.
    ///
    /// # Errors
    /// Fails if the file does not exist, cannot be read, or was not provided.
    fn read(&self, path: &Path) -> Result<Vec<u8>, FileAccessError>;

    /// Returns the paths of the files in a directory.
    ///
    /// # Errors
    /// Fails if the directory does not exist, cannot be listed, or was not provided.
    fn list(&self, directory: &Path) -> Result<Vec<PathBuf>, FileAccessError>;
}

/// Finds the copy in `directory` of a path from another machine by trying ever shorter suffixes: `/etc/mysql/conf.d`
/// may be stored as `mysql/conf.d` or `conf.d`. Returns `None` if none exists.
pub fn find_copy(path: &Path, directory: &Path, exists: impl Fn(&Path) -> bool) -> Option<PathBuf> {
    // Every path starts with the empty path, which is the directory of a bare `my.cnf`, so absolute paths need the
    // second test.
    if path.starts_with(directory) && path.is_absolute() == directory.is_absolute() {
        return Some(path.to_path_buf());
    }
    let parts: Vec<Component<'_>> = path.components().filter(|part| matches!(part, Component::Normal(_))).collect();
    let suffixes = (0..parts.len()).map(|from| parts[from..].iter().collect::<PathBuf>());
    suffixes.map(|suffix| directory.join(suffix)).find(|path| exists(path))
}

/// The reason why a file or directory could not be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileAccessError {
    /// It does not exist, so the server does not find it either.
    Missing,
    /// The server cannot read it or refuses to, for the given reason.
    Unreadable(String),
    /// It may exist on the server, but was not among the copied files.
    NotProvided,
}

/// The contents of all option files of one server.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Configuration {
    /// The files in the order in which they were read.
    pub files: Vec<LoadedFile>,
    /// The directories that `!includedir` names and that could be listed.
    pub directories: Vec<String>,
    /// The options of all groups in the order in which they were read. Later ones override earlier ones.
    pub options: Vec<OptionLine>,
    /// Problems that make the server refuse to start, or that it silently ignores.
    pub problems: Vec<OptionFileProblem>,
    /// Referenced files and directories that were not among the copied files.
    pub not_provided: Vec<String>,
    /// The files and directories that exist, but could not be read.
    pub unreadable: Vec<String>,
    /// The included files that lack their first header, and the readable files in included directories for which
    /// [`is_misnamed_option_file`] is true.
    pub ignored_files: Vec<IgnoredFile>,
    /// Whether the files are too large to be those of a server. They were not read to their end.
    pub exceeds_limit: bool,
}

/// An option file that the server does not read because of its name, or because it lacks its first group header. The
/// options before the first header have an empty group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IgnoredFile {
    pub path: String,
    pub options: Vec<OptionLine>,
    /// The index in [`Configuration::options`] at which the server would read it.
    pub index: usize,
}

impl IgnoredFile {
    /// Inserts the options of the file into `options`, as if its path were `path`.
    pub fn insert_into(&self, options: &mut Vec<OptionLine>, path: &str) {
        let mut own = self.options.clone();
        for option in &mut own {
            path.clone_into(&mut option.position.file);
        }
        let index = self.index.min(options.len());
        options.splice(index..index, own);
    }
}

/// Returns whether a file is named like Galera's options, but lacks the suffix `.cnf`. Backups of such a file are ignored
/// on purpose.
pub fn is_misnamed_option_file(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or_default();
    let suffix = name.rsplit_once('.').map_or("", |(_, suffix)| suffix);
    ["", "conf", "cfg", "config", "ini", "txt", "CNF"].contains(&suffix)
        && ["galera", "wsrep", "cluster"].iter().any(|word| name.to_lowercase().contains(word))
}

/// The path and size of a loaded option file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoadedFile {
    pub path: String,
    pub bytes: u64,
    pub lines: u64,
    /// The id of the tool that generates the file according to its header, such as `puppet`.
    pub generator: Option<&'static str>,
}

/// One option in an option file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OptionLine {
    /// The name of the group in lowercase, because the server ignores its case.
    pub group: String,
    /// The name in lowercase, with dashes replaced by underscores.
    pub name: String,
    /// The value, masked if it is a secret. `None` for an option without `=`.
    pub value: Option<String>,
    pub position: FileLine,
    /// The original line with its indentation and line ending, for use in a diff. `None` if it contains a secret, is
    /// too long or is not UTF-8.
    pub raw_line: Option<String>,
}

/// A line of an option file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct FileLine {
    pub file: String,
    /// 1-based line number.
    pub line: u64,
    /// The text of the line. Empty if it is not a valid option, group or include.
    pub text: String,
}

/// An invalid line or a failed include.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OptionFileProblem {
    pub position: FileLine,
    pub message: String,
    /// The server does not start because of it.
    pub fatal: bool,
}

/// Loads the option files at `paths` in order, along with everything they include.
pub fn load(files: &impl OptionFileSource, paths: &[&Path]) -> Configuration {
    let mut loader = OptionFileLoader { files, configuration: Configuration::default(), is_in_ignored_file: false };
    paths.iter().for_each(|path| loader.load_file(path, 0, None));
    loader.configuration
}

struct OptionFileLoader<'a, F> {
    files: &'a F,
    configuration: Configuration,
    is_in_ignored_file: bool,
}

impl<F: OptionFileSource> OptionFileLoader<'_, F> {
    /// Loads one file. `included_at` is the line that includes it, or `None` for a top-level file.
    fn load_file(&mut self, path: &Path, depth: usize, included_at: Option<&FileLine>) {
        let text = match self.files.read(path) {
            Ok(text) => text,
            Err(error) => return self.report_access_error(error, included_at, path, false),
        };
        let name = path.to_string_lossy().into_owned();
        let line_count = text.iter().filter(|byte| **byte == b'\n').count() + usize::from(!text.ends_with(b"\n"));
        self.configuration.files.push(LoadedFile {
            path: name.clone(),
            bytes: text.len() as u64,
            lines: line_count as u64,
            generator: find_generator(&String::from_utf8_lossy(&text)).map(|(_, id)| id),
        });
        let mut group = String::new();
        let raw_lines: Vec<&[u8]> = text.split_inclusive(|byte| *byte == b'\n').collect();
        self.configuration.exceeds_limit |= text.len() >= crate::kind::MAX_SMALL_FILE_BYTES;
        for parsed in parse_lines_from(&text, self.is_in_ignored_file) {
            self.configuration.exceeds_limit |= self.configuration.options.len() > MAX_OPTIONS;
            if self.configuration.exceeds_limit {
                return;
            }
            let mut position = FileLine { file: name.clone(), line: parsed.number, text: parsed.text };
            match parsed.line {
                OptionFileLine::Group(name) => group = name.to_ascii_lowercase(),
                OptionFileLine::Setting { name, value } => {
                    let name = normalize_option_name(&name).to_lowercase();
                    let secret = secret_kind(&name);
                    let value = value.map(|value| match secret {
                        Some(kind) => mask_value(&value, kind),
                        None => mask_passwords_in_value(&name, value),
                    });
                    if secret.is_some() {
                        position.text = format!("{name} = {}", value.as_deref().unwrap_or_default());
                    } else if let Some(kept) = before_secret(&position.text) {
                        // A command line, such as that of `wsrep_notify_cmd`, can contain a password.
                        position.text = format!("{kept}***");
                    }
                    let raw_line = raw_lines.get(parsed.number as usize - 1).filter(|line| {
                        secret.is_none()
                            && line.len() < MAX_LINE_BYTES
                            && before_secret(&String::from_utf8_lossy(line)).is_none()
                    });
                    let raw_line = raw_line.and_then(|line| String::from_utf8(line.to_vec()).ok());
                    self.configuration.options.push(OptionLine {
                        group: group.clone(),
                        name,
                        value,
                        position,
                        raw_line,
                    });
                }
                OptionFileLine::Include(path) => self.include(Path::new(&path), depth, &position),
                OptionFileLine::IncludeDir(directory) => match self.files.list(Path::new(&directory)) {
                    Ok(mut entries) => {
                        self.configuration.directories.push(directory);
                        entries.sort();
                        for entry in entries {
                            if entry.as_os_str().as_encoded_bytes().ends_with(b".cnf") {
                                self.include(&entry, depth, &position);
                            } else if is_misnamed_option_file(&entry.to_string_lossy()) {
                                self.load_ignored_file(&entry);
                            }
                        }
                    }
                    Err(error) => self.report_access_error(error, Some(&position), Path::new(&directory), depth == 0),
                },
                OptionFileLine::Invalid(message) => {
                    // The server and its scripts stop reading here. The line is not quoted, because a file that is not
                    // an option file may be one that only root is allowed to read.
                    position.text.clear();
                    if message == OPTION_WITHOUT_GROUP && included_at.is_some() {
                        self.load_ignored_file(path);
                    }
                    // In an included file, the error only ends that file (`mysys/my_default.c`).
                    return self.report_problem(Some(&position), path, message, included_at.is_none());
                }
            }
        }
    }

    fn include(&mut self, path: &Path, depth: usize, included_at: &FileLine) {
        if depth >= MAX_INCLUDE_DEPTH || self.configuration.files.len() >= MAX_FILES {
            let message = "the files include each other in a loop; the server stops following includes here";
            return self.report_problem(Some(included_at), path, message, false);
        }
        self.load_file(path, depth + 1, Some(included_at));
    }

    /// Records the options of a file that the server does not read. Its includes are not followed.
    fn load_ignored_file(&mut self, path: &Path) {
        let (name, known) = (path.to_string_lossy().into_owned(), &self.configuration.ignored_files);
        if self.is_in_ignored_file || known.len() >= MAX_IGNORED_FILES || known.iter().any(|file| file.path == name) {
            return;
        }
        let mut loader = Self { files: self.files, configuration: Configuration::default(), is_in_ignored_file: true };
        loader.load_file(path, MAX_INCLUDE_DEPTH, None);
        if !loader.configuration.files.is_empty() {
            let (options, index) = (loader.configuration.options, self.configuration.options.len());
            self.configuration.ignored_files.push(IgnoredFile { path: name, options, index });
        }
    }

    /// Records a file or directory that could not be read. Only an `!includedir` directory of a top-level file is
    /// `fatal`: the server does not start without it.
    fn report_access_error(
        &mut self,
        error: FileAccessError,
        included_at: Option<&FileLine>,
        path: &Path,
        fatal: bool,
    ) {
        if matches!(error, FileAccessError::Unreadable(_)) {
            self.configuration.unreadable.push(path.to_string_lossy().into_owned());
        }
        let shown = path.display();
        match error {
            FileAccessError::Missing => {
                self.report_problem(included_at, path, &format!("{shown} does not exist"), fatal)
            }
            FileAccessError::Unreadable(reason) => {
                self.report_problem(included_at, path, &format!("{shown} was not read: {reason}"), fatal)
            }
            FileAccessError::NotProvided => self.configuration.not_provided.push(shown.to_string()),
        }
    }

    fn report_problem(&mut self, included_at: Option<&FileLine>, path: &Path, message: &str, fatal: bool) {
        let position = included_at
            .cloned()
            .unwrap_or_else(|| FileLine { file: path.to_string_lossy().into_owned(), ..FileLine::default() });
        if !self
            .configuration
            .problems
            .iter()
            .any(|existing| existing.position == position && existing.message == message)
        {
            self.configuration.problems.push(OptionFileProblem { position, message: message.to_owned(), fatal });
        }
    }
}

/// Returns the text of an option file with secrets masked and line numbers preserved. Comments are removed because they
/// often contain old passwords. The header of a generated file is reduced to the name of its tool.
pub fn redact_secrets(text: &str) -> String {
    let redact_line = |line: &str| {
        let content = without_comment(line).to_owned();
        match content.split_once('=') {
            _ if content.trim_start().starts_with(';') => String::new(),
            Some((name, value)) if secret_kind(name) == Some(SecretKind::Account) => {
                format!("{name}= {}", mask_value(value.trim().trim_matches(['"', '\'']), SecretKind::Account))
            }
            // Options of the SST scripts can contain whole command lines, including passwords.
            Some((name, value)) if is_secret_name(name) || before_secret(value).is_some() => format!("{name}= ***"),
            _ => PasswordMask::apply_to_text(&content),
        }
    };
    let mut lines = Vec::from_iter(text.lines().map(|line| redact_line(line) + "\n"));
    if let Some((index, id)) = find_generator(text) {
        lines[index] = format!("# managed by {id}\n");
    }
    lines.concat()
}

/// Removes the passwords from tab-separated `SHOW VARIABLES` output: the rows of secret variables are dropped, and other
/// values are cut before the first password.
pub fn variables_without_secrets(text: &str) -> String {
    let mut kept = String::new();
    for row in text.split_inclusive('\n') {
        let (name, value) = row.split_once('\t').unwrap_or((row, ""));
        match before_secret(value) {
            _ if is_secret_name(name) => {}
            _ if name == "wsrep_notify_cmd" => kept.push_str(&PasswordMask::apply_to_text(row)),
            Some(start) => kept.push_str(&format!("{name}\t{start}***\n")),
            None => kept.push_str(row),
        }
    }
    kept
}

/// Returns the part of `text`, which may quote a command line, before the first word that carries a password. Returns
/// `None` if there is no such word.
pub fn before_secret(text: &str) -> Option<&str> {
    let is_secret_word = |word: &str| match word.split_once('=') {
        _ if word.contains("://") && word.contains('@') => true,
        Some((name, _)) if is_secret_name(name) => true,
        _ => word.starts_with("--") && !word.contains('=') && is_secret_name(word),
    };
    let words = text.split([' ', '\t', '\n', ';', ',', '"', '\'']);
    let before_name: usize = words.take_while(|word| !is_secret_word(word)).map(|word| word.len() + 1).sum();
    text.get(..before_name.min(first_password(text).unwrap_or(usize::MAX)))
}

fn is_secret_name(text: &str) -> bool {
    secret_kind(text).is_some()
}

/// Masks the passwords within the value of an option that is no secret itself, such as a command line.
fn mask_passwords_in_value(name: &str, value: String) -> String {
    let assignment = format!("{name}=");
    PasswordMask::apply_to_text(&(assignment.clone() + &value)).strip_prefix(&assignment).map_or(value, str::to_owned)
}

/// Masks a secret value, but still shows whether it is empty and keeps the user of a `user:password` pair.
fn mask_value(value: &str, kind: SecretKind) -> String {
    match value.split_once(':').filter(|_| kind == SecretKind::Account) {
        Some((user, password)) if !password.is_empty() => format!("{user}:***"),
        Some(_) => value.to_owned(),
        None if value.is_empty() => String::new(),
        // A passphrase can be read from a file.
        None if value.starts_with("FILE:") => "FILE:***".to_owned(),
        None => "***".to_owned(),
    }
}
