//! Loads rules from directories: the built-in `rules/` at build time, and a user's directories at run time.
//!
//! This is the only module of the crate that accesses the file system.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use galera_rca_log::stored_format::check_version;
use serde::Deserialize;

use super::error::{RuleError, RuleFileError, excerpt};
use super::fragments::{self, FragmentFile, Fragments};
use super::frequency::NgramFrequencies;
use super::read::{LoadedRule, parse_rule};
use super::schema::Severity;

/// The name of the file that contains a user's stall rules.
pub const STALLS_FILE: &str = "stalls.toml";

/// Returns the sorted paths of all rule files under `directory`, recursively. Fragment files, tables and the stall
/// rules are excluded.
///
/// # Errors
/// A directory cannot be read.
pub fn rule_files(directory: &Path) -> Result<Vec<PathBuf>, RuleError> {
    let unreadable = |source| RuleError::Unreadable { path: directory.to_path_buf(), source };
    let mut files = Vec::new();
    for entry in fs::read_dir(directory).map_err(unreadable)? {
        let path = entry.map_err(unreadable)?.path();
        if is_table_directory(&path) || path.ends_with(STALLS_FILE) {
            continue;
        } else if path.is_dir() {
            files.extend(rule_files(&path)?);
        } else if path.extension().is_some_and(|extension| extension == "toml") && !fragments::is_fragment_file(&path) {
            files.push(path);
        }
    }
    files.sort();
    Ok(files)
}

/// Returns true for the built-in `tables` and `releases` directories. A user may keep rules about SQL tables in a
/// directory named `tables`, so this also requires `tables/checks` to exist.
fn is_table_directory(directory: &Path) -> bool {
    (directory.ends_with("tables") || directory.ends_with("releases"))
        && directory.with_file_name("tables").join("checks").is_dir()
}

/// Reads the files of `rules/tables` and `rules/releases` in the source tree at `root`. Returns the path of each, relative
/// to `root`, with its text, sorted by path.
///
/// # Errors
/// A directory or a file cannot be read.
pub fn read_tables(root: &Path) -> Result<Vec<(String, String)>, RuleError> {
    let mut directories = vec!["rules/tables".to_owned(), "rules/releases".to_owned()];
    let mut files = Vec::new();
    while let Some(directory) = directories.pop() {
        let unreadable = |source| RuleError::Unreadable { path: root.join(&directory), source };
        for entry in fs::read_dir(root.join(&directory)).map_err(unreadable)? {
            let entry = entry.map_err(unreadable)?;
            let (path, name) = (entry.path(), format!("{directory}/{}", entry.file_name().display()));
            if path.is_dir() {
                directories.push(name);
            } else if path.extension().is_some_and(|extension| extension == "toml" || extension == "tsv") {
                files.push((name, read_text(&path)?));
            }
        }
    }
    files.sort();
    Ok(files)
}

/// Reads the files of shared text fragments in a rules directory, sorted by path. Returns an empty list if there is no
/// fragment subdirectory.
///
/// # Errors
/// The directory or a file cannot be read.
pub fn read_fragment_files(rules_directory: &Path) -> Result<Vec<FragmentFile>, RuleError> {
    let directory = rules_directory.join(fragments::FRAGMENT_DIRECTORY);
    if !directory.is_dir() {
        return Ok(Vec::new());
    }
    let unreadable = |source| RuleError::Unreadable { path: directory.clone(), source };
    let mut paths = Vec::new();
    for entry in fs::read_dir(&directory).map_err(unreadable)? {
        let path = entry.map_err(unreadable)?.path();
        if fragments::is_fragment_file(&path) && path.extension().is_some_and(|extension| extension == "toml") {
            paths.push(path);
        }
    }
    paths.sort();
    let mut files = Vec::new();
    for path in paths {
        files.push(FragmentFile { text: read_text(&path)?.into(), path });
    }
    Ok(files)
}

/// Reads and parses one rule file.
///
/// # Errors
/// The file cannot be read, or `parse_rule` rejects its content.
pub fn read_rule(
    path: &Path,
    frequencies: &NgramFrequencies,
    fragments: &Fragments<'_>,
) -> Result<LoadedRule, RuleError> {
    let text = read_text(path)?;
    parse_rule(&text, path, frequencies, fragments)
}

/// Reads a file as UTF-8 text.
///
/// # Errors
/// The file cannot be read. The error includes its path.
pub fn read_text(path: &Path) -> Result<String, RuleError> {
    fs::read_to_string(path).map_err(|source| RuleError::Unreadable { path: path.to_path_buf(), source })
}

/// Merges the rules in the user's `directories` into the built-in rules and returns all rules sorted by id.
///
/// A rule replaces a built-in rule, or one from an earlier directory, with the same id. Each directory can use the
/// fragments loaded before it, and its `overrides.toml` is applied after its rules.
///
/// # Errors
/// A directory or file cannot be read, a file is invalid, or two files in one directory have the same id.
pub fn merge_user_rules(
    embedded: Vec<LoadedRule>,
    mut fragment_files: Vec<FragmentFile>,
    directories: &[PathBuf],
) -> Result<Vec<LoadedRule>, RuleError> {
    let mut rules: BTreeMap<String, LoadedRule> =
        embedded.into_iter().map(|rule| (rule.rule.id.clone(), rule)).collect();
    for directory in directories {
        fragment_files.extend(read_fragment_files(directory)?);
        let fragments = Fragments::new(&fragment_files)?;
        let mut overrides = Vec::new();
        let mut paths_by_id: BTreeMap<String, PathBuf> = BTreeMap::new();
        for path in rule_files(directory)? {
            if path.file_name().is_some_and(|name| name == "overrides.toml") {
                overrides.push(path);
            } else {
                let rule = read_rule(&path, &NgramFrequencies::default(), &fragments)?;
                if let Some(other_file) = paths_by_id.insert(rule.rule.id.clone(), path.clone()) {
                    let problem = RuleFileError::DuplicateId { id: rule.rule.id, other_file };
                    return Err(RuleError::Invalid { path, problem });
                }
                rules.insert(rule.rule.id.clone(), rule);
            }
        }
        for path in overrides {
            apply_overrides(&mut rules, &path)?;
        }
    }
    Ok(rules.into_values().collect())
}

/// The content of `overrides.toml`, in which a user disables rules or changes their severity.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct OverridesFile {
    #[serde(default)]
    rule: BTreeMap<String, RuleOverride>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct RuleOverride {
    enabled: Option<bool>,
    severity: Option<Severity>,
}

/// Applies the overrides file at `path`. Fails if it names a rule that does not exist.
fn apply_overrides(rules: &mut BTreeMap<String, LoadedRule>, path: &Path) -> Result<(), RuleError> {
    let text = read_text(path)?;
    let invalid = |problem| RuleError::Invalid { path: path.to_path_buf(), problem };
    check_version(text.as_bytes()).map_err(|error| invalid(RuleFileError::from(error)))?;
    let overrides: OverridesFile = toml::from_str(&text).map_err(|error| invalid(RuleFileError::from(error)))?;
    for (id, change) in overrides.rule {
        let Some(loaded) = rules.get_mut(&id) else {
            let excerpt = excerpt(&text, &id);
            return Err(invalid(RuleFileError::UnknownRule { id, excerpt }));
        };
        if let Some(severity) = change.severity {
            loaded.rule.severity = severity;
        }
        if change.enabled == Some(false) {
            rules.remove(&id);
        }
    }
    Ok(())
}

/// Returns the sorted subdirectories of `directory`, each of which holds the logs of one cluster. Returns `directory`
/// itself if it has no subdirectories.
///
/// # Errors
/// The directory cannot be read.
pub fn case_directories(directory: &Path) -> Result<Vec<PathBuf>, RuleError> {
    let unreadable = |source| RuleError::Unreadable { path: directory.to_path_buf(), source };
    let mut cases = Vec::new();
    for entry in fs::read_dir(directory).map_err(unreadable)? {
        let path = entry.map_err(unreadable)?.path();
        if path.is_dir() {
            cases.push(path);
        }
    }
    if cases.is_empty() {
        cases.push(directory.to_path_buf());
    }
    cases.sort();
    Ok(cases)
}
