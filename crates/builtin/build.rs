//! Validates the rule files in `rules/` and compiles them into the tables that this crate embeds.
//!
//! A rule that cannot be parsed, or whose regex has no required literal, fails the build with its file and line.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

// Only its manifest matters, which selects the features of the dependencies that this script shares with the program.
use galera_rca_features as _;
use galera_rca_rules::directory;
use galera_rca_rules::fragments::Fragments;
use galera_rca_rules::frequency::{self, NgramFrequencies};
use galera_rca_rules::read::LoadedRule;
use galera_rca_rules::schema::Role;
use galera_rca_rules::table::RuleTable;

/// How many times each example of a benign rule counts when literal frequencies are estimated. Harmless messages are
/// far more common in production logs than in the healthy samples, which come from a lab.
const BENIGN_EXAMPLE_WEIGHT: usize = 40;

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=../../rules");
    println!("cargo::rerun-if-changed=../../samples/healthy");
    // Error messages and `rules show` cite a rule by its path relative to the workspace root.
    env::set_current_dir("../..")?;
    let shared_files = directory::read_fragment_files(Path::new("rules"))?;
    let fragments = Fragments::new(&shared_files)?;

    let ordinary_text = ordinary_log_text(&fragments)?;
    let mut frequencies = NgramFrequencies::default();
    for text in &ordinary_text {
        frequencies.add(text);
    }
    let gram_counts = frequency::slot_counts(&ordinary_text);
    let rules = read_rules(&frequencies, &fragments)?;
    let mut table = RuleTable::new(rules)?;
    table.literals = Some(table.index_literals(&gram_counts)?);
    let shared_texts: Vec<_> = shared_files.iter().map(|file| (&file.path, &file.text)).collect();

    let out_dir = PathBuf::from(env::var("OUT_DIR")?);
    fs::write(out_dir.join("table.bin"), postcard::to_vec(&table)?)?;
    fs::write(out_dir.join("shared.bin"), postcard::to_vec(&shared_texts)?)?;
    fs::write(out_dir.join("grams.bin"), gram_counts)?;
    // The debug format of pairs of strings is a Rust expression.
    fs::write(out_dir.join("tables.rs"), format!("&{:?}", directory::read_tables(Path::new("."))?))?;
    Ok(())
}

/// Reads all rule files, sorted by rule id. Every invalid file is reported to Cargo before the build fails.
fn read_rules(frequencies: &NgramFrequencies, fragments: &Fragments<'_>) -> Result<Vec<LoadedRule>, Box<dyn Error>> {
    let mut rules = Vec::new();
    let mut invalid_files = 0;
    for path in directory::rule_files(Path::new("rules"))? {
        match directory::read_rule(&path, frequencies, fragments) {
            Ok(rule) => rules.push(rule),
            Err(error) => {
                invalid_files += 1;
                for line in error.to_string().lines() {
                    println!("cargo::error={line}");
                }
            }
        }
    }
    if invalid_files > 0 {
        return Err(format!("{invalid_files} rule files are invalid").into());
    }
    rules.sort_by(|left, right| left.rule.id.cmp(&right.rule.id));
    Ok(rules)
}

/// Returns text that is typical of a healthy server: the healthy sample logs and the examples of benign rules.
///
/// The prefilter searches for the literals that are rarest in this text.
fn ordinary_log_text(fragments: &Fragments<'_>) -> Result<Vec<Vec<u8>>, Box<dyn Error>> {
    let mut texts = Vec::new();
    for path in log_files(Path::new("samples/healthy"))? {
        texts.push(fs::read(path)?);
    }
    for loaded in read_rules(&NgramFrequencies::default(), fragments)? {
        if loaded.rule.role != Role::Benign {
            continue;
        }
        for example in &loaded.rule.examples {
            texts.push(format!("{}\n", example.log).repeat(BENIGN_EXAMPLE_WEIGHT).into_bytes());
        }
    }
    Ok(texts)
}

/// Lists the `*.log` files below a directory, sorted by path.
fn log_files(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.is_dir() {
            files.extend(log_files(&path)?);
        } else if path.extension().is_some_and(|extension| extension == "log") {
            files.push(path);
        }
    }
    files.sort();
    Ok(files)
}
