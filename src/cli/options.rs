//! Options that several commands have, each with what obeys it. A command takes only those that it obeys.

use std::io::{BufWriter, Write};
use std::path::PathBuf;

use anyhow::Result;
use clap::{Args, ValueEnum};

use super::terminal::{self, Terminal};
use crate::document::Document;
use crate::report::{json, markdown, text};
use crate::rules::load;
use crate::rules::read::LoadedRule;
use crate::rules::schema::Severity;
use crate::rules::table::Table;

/// How a document is printed.
#[derive(Debug, Args)]
pub struct Printing {
    /// How to print.
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub format: Format,
    #[command(flatten)]
    pub terminal: Terminal,
}

impl Printing {
    /// Writes the document in the form asked for.
    pub fn print(&self, document: &Document, out: impl Write) -> Result<()> {
        let mut out = BufWriter::new(out);
        match self.format {
            Format::Text => text::write(&mut out, document, terminal::options(&self.terminal))?,
            Format::Json => json::write(&mut out, document)?,
            Format::Ndjson => json::write_lines(&mut out, document)?,
            Format::Markdown => markdown::write(&mut out, document)?,
        }
        Ok(out.flush()?)
    }
}

/// What a script takes for a failure.
#[derive(Debug, Args)]
pub struct Failing {
    /// Exit with status 1 from this severity on.
    #[arg(long, value_enum, default_value_t = Level::Error)]
    pub fail_on: Level,
}

impl Failing {
    /// The exit status of a judgement.
    pub fn status(&self, document: &Document) -> u8 {
        terminal::status(document.outcome(self.fail_on.into()))
    }
}

/// The forms of an answer that is a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum RowsFormat {
    Text,
    Json,
    Ndjson,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum TextOrJson {
    Text,
    Json,
}

/// Where user rules are.
#[derive(Clone, Debug, Default, Args)]
pub struct RulesFolders {
    /// A folder with your own rules; they extend the built-in ones, overrides.toml in it disables or re-levels them.
    /// The folder galera-rca/rules in your configuration folder is read first.
    #[arg(long = "rules", value_name = "DIR")]
    pub folders: Vec<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Format {
    Text,
    Json,
    Ndjson,
    Markdown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Level {
    Info,
    Warning,
    Error,
    Critical,
}

impl From<Level> for Severity {
    fn from(level: Level) -> Self {
        match level {
            Level::Info => Self::Info,
            Level::Warning => Self::Warning,
            Level::Error => Self::Error,
            Level::Critical => Self::Critical,
        }
    }
}

/// Reads `NAME=FILE`.
pub fn named_file(text: &str) -> Result<(String, PathBuf), String> {
    match text.split_once('=') {
        Some((name, file)) if !name.is_empty() && !file.is_empty() => Ok((name.to_owned(), PathBuf::from(file))),
        _ => Err("write NAME=FILE, for example --node db1=/tmp/error.log".to_owned()),
    }
}

/// The compiled rules: built in, the user's own from the configuration folder, those of `--rules`.
pub fn table(folders: &RulesFolders) -> Result<Table> {
    Ok(load::table_for_search(&all_folders(folders))?)
}

/// The same with the prose of all rules, for who judges again and again.
pub fn whole_table(folders: &RulesFolders) -> Result<Table> {
    let mut table = table(folders)?;
    let all = (0..table.rules.len()).collect();
    load::add_prose(&mut table, &all)?;
    Ok(table)
}

/// The same with the examples, which only people want.
pub fn table_with_examples(folders: &RulesFolders) -> Result<Table> {
    Ok(Table::new(loaded(folders)?)?)
}

/// The rules as they are written.
pub fn loaded(folders: &RulesFolders) -> Result<Vec<LoadedRule>> {
    Ok(load::load(&all_folders(folders))?)
}

fn all_folders(folders: &RulesFolders) -> Vec<PathBuf> {
    let configured = configuration_folder().into_iter().filter(|folder| folder.is_dir());
    configured.chain(folders.folders.iter().cloned()).collect()
}

/// `$XDG_CONFIG_HOME/galera-rca/rules`, else `~/.config/galera-rca/rules`.
fn configuration_folder() -> Option<PathBuf> {
    let set = |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let base = set("XDG_CONFIG_HOME").or_else(|| Some(set("HOME")?.join(".config")))?;
    Some(base.join("galera-rca").join("rules"))
}
