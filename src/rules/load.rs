//! Where rules come from: the embedded table, a user's folders, and a user's overrides of built-in rules.

use std::collections::BTreeSet;
use std::io::Read as _;
use std::ops::Range;
#[cfg(feature = "program")]
use std::path::PathBuf;

use serde::de::DeserializeOwned;

use super::error::RuleError;
#[cfg(feature = "program")]
use super::folder::extend;
use super::likeness::Index;
use super::read::{Examples, LoadedRule, put_examples, put_prose};
use super::schema::Rule;
use super::shared::SharedFile;
use super::table::{Subject, Table};

/// The rule files of `rules/`, checked and packed by `build.rs`, without their prose and examples.
static EMBEDDED: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/rules.json.zlib"));

/// The same rules compiled: what nearly every run starts with.
static TABLE: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/table.bin"));

/// The prose of the embedded rules, a line of JSON each.
pub static PROSE: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/prose.json"));

/// The examples of the embedded rules, in the same order.
static EXAMPLES: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/examples.json"));

/// What the embedded rules are about, for lines that none of them knows.
static LIKENESS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/likeness.bin"));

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

/// The embedded rules, then the user's folders in order: a rule with a known id replaces it,
/// `overrides.toml` disables rules or changes their severity.
///
/// # Errors
/// A folder or file that can't be read, a rule file that is wrong, or two files of one folder with the same id.
#[cfg(feature = "program")]
pub fn load(folders: &[PathBuf]) -> Result<Vec<LoadedRule>, RuleError> {
    extend(embedded()?, shared_files(), folders)
}

/// The table of these rules without examples, and without the prose of the embedded ones: what a search needs.
/// [`add_prose`] brings the prose of those that are reported.
///
/// # Errors
/// As [`load`].
#[cfg(feature = "program")]
pub fn table_for_search(folders: &[PathBuf]) -> Result<Table, RuleError> {
    if folders.is_empty() {
        return compiled();
    }
    Table::new(extend(unpack(&unzipped(EMBEDDED)?)?, shared_files(), folders)?)
}

/// The built-in rules with all their prose, for who judges again and again.
///
/// # Errors
/// The build was damaged.
pub fn whole_table() -> Result<Table, RuleError> {
    let mut table = compiled()?;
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

/// The terms of the built-in rules; `None` where the build was damaged.
pub fn likeness() -> Option<Index<'static>> {
    postcard::from_bytes(LIKENESS).ok()
}

fn compiled() -> Result<Table, RuleError> {
    postcard::from_bytes(TABLE).map_err(|error| RuleError::Embedded(error.to_string()))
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
