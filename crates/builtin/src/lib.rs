//! The built-in rule table, optionally extended with a user's own rules, and the text of the other tables in `rules/`.
//!
//! The build script validates the files in `rules/` and compiles them into a table that is embedded here. A rule is
//! decoded only when a log matches it, so loading the table takes almost no time.
//!
//! ```
//! let table = galera_rca_builtin::rule_table(&[])?;
//! let expired = table.rule_by_id("tls-peer-certificate-expired").expect("a built-in rule");
//! assert_eq!(expired.rule.area, "tls");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

use std::path::{Path, PathBuf};

use galera_rca_rules::directory;
use galera_rca_rules::error::RuleError;
use galera_rca_rules::fragments::FragmentFile;
use galera_rca_rules::packed::CORRUPT_EMBEDDED_DATA;
use galera_rca_rules::read::LoadedRule;
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tables::{self, TableTexts};

static TABLE: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/table.bin"));
static SHARED_FILES: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/shared.bin"));
static TABLE_TEXTS: TableTexts = include!(concat!(env!("OUT_DIR"), "/tables.rs"));

/// The value of [`RuleTable::gram_counts`].
static GRAM_COUNTS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/grams.bin"));

/// Makes `rules/tables` and `rules/releases` available to [`galera_rca_rules::tables`]. A program calls this first, unless
/// it begins by loading the rules, which does the same.
pub fn install_tables() {
    tables::install(TABLE_TEXTS);
}

/// Returns the compiled table of the built-in rules and the rules in `directories`. See [`rules`] for their precedence.
///
/// # Errors
/// Fails if a directory or file cannot be read, or if a rule is invalid.
pub fn rule_table(directories: &[PathBuf]) -> Result<RuleTable, RuleError> {
    if directories.is_empty() {
        return embedded_table();
    }
    let rules = rules(directories)?;
    let mut custom_wording = String::new();
    for LoadedRule { rule, file, .. } in &rules {
        if directories.iter().any(|directory| Path::new(file).starts_with(directory)) {
            let texts = (&rule.id, &rule.title, &rule.matches, &rule.diagnosis, &rule.alternatives, &rule.verify);
            custom_wording += &format!("{texts:?} {:?}\n", rule.remedy);
        }
    }
    let mut table = compile(rules)?;
    table.custom_wording = custom_wording;
    Ok(table)
}

/// Compiles any rules into a table that has the gram counts of healthy logs, which make scanning faster.
///
/// # Errors
/// Fails if a rule is invalid.
pub fn compile(rules: Vec<LoadedRule>) -> Result<RuleTable, RuleError> {
    let mut table = RuleTable::new(rules)?;
    table.gram_counts = GRAM_COUNTS;
    Ok(table)
}

/// Returns the built-in rules and the rules in `directories`, sorted by id.
///
/// A rule in a later directory replaces an earlier rule with the same id. A directory's `overrides.toml` can disable
/// rules or change their severity.
///
/// # Errors
/// Fails if a directory or file cannot be read, a rule is invalid, or two files in one directory have the same id.
pub fn rules(directories: &[PathBuf]) -> Result<Vec<LoadedRule>, RuleError> {
    directory::merge_user_rules(embedded_table()?.into_rules(), shared_files(), directories)
}

/// Returns the files of `rules/shared`. They define the fragments that built-in and user rules include with `use`.
pub fn shared_files() -> Vec<FragmentFile> {
    let files: Vec<(&str, &str)> = postcard::from_bytes(SHARED_FILES).expect(CORRUPT_EMBEDDED_DATA);
    files.into_iter().map(|(path, text)| FragmentFile { path: path.into(), text: text.into() }).collect()
}

fn embedded_table() -> Result<RuleTable, RuleError> {
    install_tables();
    let mut table: RuleTable = postcard::from_bytes(TABLE).map_err(RuleError::Embedded)?;
    table.gram_counts = GRAM_COUNTS;
    Ok(table)
}

#[cfg(test)]
mod tests {
    use galera_rca_rules::fragments::Fragments;

    use super::*;

    #[test]
    fn embedded_table_equals_a_table_compiled_at_run_time() {
        let empty_directory = tempfile::tempdir().expect("a temporary directory");
        let embedded = rule_table(&[]).expect("the built-in rules load");
        let mut recompiled = rule_table(&[empty_directory.path().to_path_buf()]).expect("the built-in rules compile");
        recompiled.literals = recompiled.index_literals(GRAM_COUNTS).ok();
        assert_eq!(format!("{embedded:?}"), format!("{recompiled:?}"));
    }

    #[test]
    fn embedded_tables_equal_their_files() {
        let files = directory::read_tables(&PathBuf::from("../..")).expect("the tables are readable");
        assert!(files.iter().map(|(path, text)| (path.as_str(), text.as_str())).eq(TABLE_TEXTS.iter().copied()));
    }

    #[test]
    fn embedded_rules_equal_their_files() {
        let shared = shared_files();
        let fragments = Fragments::new(&shared).expect("the shared fragments parse");
        for embedded in rules(&[]).expect("the built-in rules load") {
            let path = PathBuf::from("../..").join(&embedded.file);
            let parsed = directory::read_rule(&path, &Default::default(), &fragments).expect("the rule file parses");
            assert_eq!(format!("{:?}", embedded.rule), format!("{:?}", parsed.rule));
        }
    }
}
