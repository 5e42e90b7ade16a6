//! Where rules come from: the embedded table, a user's folders, and a user's overrides of built-in rules.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Read as _;
use std::ops::Range;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::frequency::Frequencies;
use super::read::{Examples, LoadedRule, RuleError, excerpt, put_examples, put_prose, read, rule_files, shared_in};
use super::schema::{Rule, Severity};
use super::shared::{Pieces, SharedFile};
use super::table::{Subject, Table};

/// The rule files of `rules/`, checked and packed by `build.rs`, without their prose and examples.
static EMBEDDED: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/rules.json.zlib"));

/// The same rules compiled: what nearly every run starts with.
static TABLE: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/table.bin"));

/// The prose of the embedded rules, a line of JSON each.
pub static PROSE: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/prose.json"));

/// The examples of the embedded rules, in the same order.
static EXAMPLES: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/examples.json"));

/// The text that the built-in rules share; a user's rules may use it, too.
static SHARED: &[(&str, &str)] = &[
    ("rules/shared/checks.toml", include_str!("../../rules/shared/checks.toml")),
    ("rules/shared/consequences.toml", include_str!("../../rules/shared/consequences.toml")),
    ("rules/shared/examples.toml", include_str!("../../rules/shared/examples.toml")),
    ("rules/shared/expressions.toml", include_str!("../../rules/shared/expressions.toml")),
    ("rules/shared/families.toml", include_str!("../../rules/shared/families.toml")),
    ("rules/shared/remedies.toml", include_str!("../../rules/shared/remedies.toml")),
    ("rules/shared/sources.toml", include_str!("../../rules/shared/sources.toml")),
    ("rules/shared/texts.toml", include_str!("../../rules/shared/texts.toml")),
];

/// The files of built-in shared pieces.
pub fn shared_files() -> Vec<SharedFile> {
    SHARED.iter().map(|(path, text)| SharedFile { path: path.into(), text: (*text).into() }).collect()
}

/// A user's changes of built-in rules: the file `overrides.toml` in a rules folder.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Overrides {
    #[serde(default)]
    rule: BTreeMap<String, Override>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Override {
    enabled: Option<bool>,
    severity: Option<Severity>,
}

/// The embedded rules, then the user's folders in order: a rule with a known id replaces it,
/// `overrides.toml` disables rules or changes their severity.
///
/// # Errors
/// A folder or file that can't be read, a rule file that is wrong, or two files of one folder with the same id.
pub fn load(folders: &[PathBuf]) -> Result<Vec<LoadedRule>, RuleError> {
    extend(embedded()?, folders)
}

/// The table of these rules without examples, and without the prose of the embedded ones: what a search needs.
/// [`add_prose`] brings the prose of those that are reported.
///
/// # Errors
/// As [`load`].
pub fn table_for_search(folders: &[PathBuf]) -> Result<Table, RuleError> {
    if folders.is_empty() {
        return postcard::from_bytes(TABLE).map_err(|error| RuleError::Embedded(error.to_string()));
    }
    Table::new(extend(unpack(&unzipped(EMBEDDED)?)?, folders)?)
}

/// The built-in rules with all their prose, for who judges again and again.
///
/// # Errors
/// The build was damaged.
pub fn whole_table() -> Result<Table, RuleError> {
    let mut table = table_for_search(&[])?;
    let all = (0..table.rules.len()).collect();
    add_prose(&mut table, &all)?;
    Ok(table)
}

/// Reads the prose of these rules, where it was left out.
///
/// # Errors
/// The build was damaged.
pub fn add_prose(table: &mut Table, subjects: &BTreeSet<Subject>) -> Result<(), RuleError> {
    for subject in subjects {
        let Some(compiled) = table.rules.get_mut(*subject) else { continue };
        read_prose(&mut compiled.rule, compiled.prose_left.take())?;
    }
    Ok(())
}

/// The embedded rules come in order of their ids.
fn extend(embedded: Vec<LoadedRule>, folders: &[PathBuf]) -> Result<Vec<LoadedRule>, RuleError> {
    let mut rules: BTreeMap<String, LoadedRule> =
        embedded.into_iter().map(|rule| (rule.rule.id.clone(), rule)).collect();
    let mut shared = shared_files();
    for folder in folders {
        shared.extend(shared_in(folder)?);
        let pieces = Pieces::new(&shared)?;
        let mut overrides = Vec::new();
        let mut own: BTreeMap<String, PathBuf> = BTreeMap::new();
        for path in rule_files(folder)? {
            if path.file_name().is_some_and(|name| name == "overrides.toml") {
                overrides.push(path);
            } else {
                let rule = read(&path, &Frequencies::default(), &pieces)?;
                if let Some(other) = own.insert(rule.rule.id.clone(), path.clone()) {
                    let problem = format!("the id '{}' is that of {}, too", rule.rule.id, other.display());
                    return Err(RuleError::Wrong { path, problem });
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

/// The rules that are built in.
///
/// # Errors
/// The build was damaged.
pub fn embedded() -> Result<Vec<LoadedRule>, RuleError> {
    let mut rules: Vec<LoadedRule> = unpack(&unzipped(EMBEDDED)?)?;
    let examples: Vec<Examples> = unpack(EXAMPLES)?;
    for (rule, examples) in rules.iter_mut().zip(examples) {
        read_prose(&mut rule.rule, rule.prose_left.take())?;
        put_examples(&mut rule.rule, examples);
    }
    Ok(rules)
}

fn read_prose(rule: &mut Rule, place: Option<Range<usize>>) -> Result<(), RuleError> {
    if let Some(line) = place.and_then(|place| PROSE.get(place)) {
        put_prose(rule, unpack(line)?);
    }
    Ok(())
}

fn unzipped(packed: &[u8]) -> Result<Vec<u8>, RuleError> {
    let mut text = Vec::new();
    let unzip = flate2::read::ZlibDecoder::new(packed).read_to_end(&mut text);
    unzip.map(|_| text).map_err(|error| RuleError::Embedded(error.to_string()))
}

fn unpack<T: DeserializeOwned>(packed: &[u8]) -> Result<T, RuleError> {
    serde_json::from_slice(packed).map_err(|error| RuleError::Embedded(error.to_string()))
}

fn apply_overrides(rules: &mut BTreeMap<String, LoadedRule>, path: &Path) -> Result<(), RuleError> {
    let text = fs::read_to_string(path).map_err(|source| RuleError::Unreadable { path: path.to_path_buf(), source })?;
    let wrong = |problem| RuleError::Wrong { path: path.to_path_buf(), problem };
    let overrides: Overrides = toml::from_str(&text).map_err(|error| wrong(error.to_string()))?;
    for (id, change) in overrides.rule {
        let Some(found) = rules.get_mut(&id) else {
            return Err(wrong(format!("there is no rule '{id}'{}", excerpt(&text, &id))));
        };
        if let Some(severity) = change.severity {
            found.rule.severity = severity;
        }
        if change.enabled == Some(false) {
            rules.remove(&id);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_compiled_table_is_that_of_the_rules() {
        let none = tempfile::tempdir().expect("a folder");
        let compiled = table_for_search(&[]).expect("built in");
        let anew = table_for_search(&[none.path().to_path_buf()]).expect("built in");
        assert_eq!(format!("{compiled:?}"), format!("{anew:?}"));
    }
}
