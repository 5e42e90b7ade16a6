//! Option groups that several commands share, each with the code that implements it. A command includes only the groups
//! that it honors.

use std::collections::BTreeSet;
use std::io::{self, BufWriter, IsTerminal, Write};
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::Result;
use chrono::Utc;
use clap::{Args, ValueEnum};
use galera_rca_diagnosis::inputs::AnalysisOptions;
use galera_rca_document::{ClusterInfo, Document};
use galera_rca_log::decode::DecodeOptions;
use galera_rca_log::format::Calendar;
use galera_rca_log::format::aggregator::GroupingFields;
use galera_rca_log::spill::Spill;
use galera_rca_report::{brief, json, markdown, nagios, screen, text};
use galera_rca_rules::nearest::nearest_few;
use galera_rca_rules::read::LoadedRule;
use galera_rca_rules::schema::Severity;
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tables::compare_rules;
use galera_rca_rules::tables::{config_checks, stall::StallRuleSet, stalls};
use galera_rca_rules::{directory, lint};

use super::settings_file::find;
use super::terminal::{self, TerminalArgs};
use super::{help, pager};

/// The output formats of a command.
pub(crate) trait Format: ValueEnum + Copy + Send + Sync + 'static {
    /// The format that `--json` selects.
    const JSON: Self;
}

/// `--format` and its shorthand `--json`. Every `F` has a value named `text`.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct FormatArgs<F: Format> {
    /// Output format.
    #[arg(long, value_enum, default_value = "text", help_heading = help::OUTPUT)]
    format: F,
    /// Print JSON instead of text.
    #[arg(long, conflicts_with = "format", help_heading = help::OUTPUT)]
    json: bool,
}

impl<F: Format> FormatArgs<F> {
    /// Returns the format that the options select.
    pub(crate) fn selected(self) -> F {
        if self.json { F::JSON } else { self.format }
    }
}

/// The options for printing a document.
#[derive(Debug, Args)]
pub(crate) struct OutputArgs {
    #[command(flatten)]
    pub format: FormatArgs<OutputFormat>,
    #[command(flatten)]
    pub terminal: TerminalArgs,
}

impl OutputArgs {
    /// Returns the heading for cluster `number` (starting at 1) of `total`. It is empty for a single cluster and for
    /// the JSON formats, whose documents simply follow each other.
    pub(crate) fn cluster_heading(&self, cluster: &ClusterInfo, number: usize, total: usize) -> String {
        let name = cluster.label.as_deref().or(cluster.name.as_deref()).unwrap_or("name unknown");
        let separator = if number > 1 { "\n" } else { "" };
        match self.format.selected() {
            OutputFormat::Text if total > 1 => format!("{separator}CLUSTER {number} of {total}: {name}\n\n"),
            OutputFormat::Markdown if total > 1 => {
                format!("{separator}# Cluster {number} of {total}: {}\n\n", markdown::escape_untrusted(name))
            }
            _ => String::new(),
        }
    }

    /// Returns the exit status of a monitoring plugin if that format is selected, and otherwise `usual`.
    pub(crate) fn exit_status(&self, document: &Document, usual: u8) -> u8 {
        if self.format.selected() == OutputFormat::Nagios {
            nagios::PluginState::of(document).exit_status()
        } else {
            usual
        }
    }

    /// Renders the document and prints it on standard output.
    pub(crate) fn print(&self, document: &Document, detail: DetailArgs) -> Result<()> {
        let mut rendered = Vec::new();
        self.write(document, detail, &mut rendered)?;
        self.print_rendered(&rendered)
    }

    /// Prints output that [`Self::write`] has rendered. Text goes through the pager if it does not fit the terminal.
    pub(crate) fn print_rendered(&self, rendered: &[u8]) -> Result<()> {
        Ok(if self.format.selected() == OutputFormat::Text {
            pager::show(rendered)
        } else {
            terminal::stdout().write_all(rendered)
        }?)
    }

    /// Renders the document to `out` in the selected format.
    pub(crate) fn write(&self, document: &Document, detail: DetailArgs, out: impl Write) -> Result<()> {
        let mut out = BufWriter::new(out);
        match self.format.selected() {
            OutputFormat::Text if detail.is_brief() => {
                screen::write(&mut out, document, terminal::text_options(&self.terminal))?
            }
            OutputFormat::Text => text::write(&mut out, document, terminal::text_options(&self.terminal))?,
            OutputFormat::Json => json::write(&mut out, document)?,
            OutputFormat::Ndjson => json::write_ndjson(&mut out, document)?,
            OutputFormat::Markdown => markdown::write(&mut out, document)?,
            OutputFormat::Nagios => nagios::write(&mut out, document)?,
            OutputFormat::Assistant => brief::write(&mut out, document)?,
        }
        Ok(out.flush()?)
    }
}

/// The options for splitting exported logs by node and cluster.
#[derive(Clone, Debug, Default, Args)]
pub struct ExportSplitArgs {
    /// Field that identifies the node in exported logs.
    ///
    /// Applies to logs exported from a log aggregator such as Loki or Splunk. FIELD is a field name or a column number.
    /// For a nested field such as kubernetes.pod, you can use just pod. By default, the field is detected
    /// automatically.
    #[arg(long, value_name = "FIELD", help_heading = help::INPUT)]
    pub by: Option<String>,
    /// Field that identifies the cluster in exported logs.
    ///
    /// Each cluster is analyzed separately.
    #[arg(long, value_name = "FIELD", help_heading = help::INPUT)]
    pub cluster_by: Option<String>,
}

impl ExportSplitArgs {
    /// Returns the options for decoding logs. `year` is that of the first syslog timestamp, which is otherwise inferred.
    pub fn decode_options(&self, year: Option<i32>) -> DecodeOptions {
        DecodeOptions {
            calendar: year.map_or_else(|| Calendar::with_clock(|| Utc::now().date_naive()), Calendar::with_year),
            grouping: GroupingFields { server: self.by.clone(), cluster: self.cluster_by.clone() },
            spill: Spill::new(|| Some(Box::new(tempfile::tempfile().ok()?))),
        }
    }
}

/// The choice between the one-screen summary and the full report.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct DetailArgs {
    /// Print the full report.
    ///
    /// This is the default when the output is a pipe or a file.
    #[arg(long, overrides_with = "brief", help_heading = help::OUTPUT)]
    full: bool,
    /// Print only the one-screen summary.
    ///
    /// This is the default when the output is a terminal.
    #[arg(long, help_heading = help::OUTPUT)]
    brief: bool,
}

impl DetailArgs {
    /// Always prints the full report. This is for lists of findings, where the first entry is not the whole answer.
    pub(crate) const FULL: Self = Self { full: true, brief: false };
    /// Always prints the one-screen summary.
    pub(crate) const BRIEF: Self = Self { full: false, brief: true };

    /// Returns whether only the one-screen summary is printed.
    pub(crate) fn is_brief(self) -> bool {
        self.brief || (!self.full && io::stdout().is_terminal())
    }
}

/// The severity that makes the exit status 1.
#[derive(Debug, Args)]
pub(crate) struct FailOnArgs {
    /// Exit with status 1 on problems at or above this severity.
    ///
    /// With 'never', the exit status indicates only whether all inputs could be read.
    #[arg(long, value_enum, value_name = "SEVERITY", default_value_t = FailOn::Error, help_heading = help::OUTPUT)]
    pub fail_on: FailOn,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum FailOn {
    Info,
    Warning,
    Error,
    Critical,
    Never,
}

impl FailOnArgs {
    /// Returns the exit status for a report, according to `--fail-on`.
    pub(crate) fn exit_status(&self, document: &Document) -> u8 {
        terminal::exit_status(match self.threshold() {
            Some(severity) => document.outcome(severity),
            None => document.coverage.outcome(false),
        })
    }

    /// Returns the lowest severity that fails, or `None` for `never`.
    pub(crate) fn threshold(&self) -> Option<Severity> {
        match self.fail_on {
            FailOn::Info => Some(Severity::Info),
            FailOn::Warning => Some(Severity::Warning),
            FailOn::Error => Some(Severity::Error),
            FailOn::Critical => Some(Severity::Critical),
            FailOn::Never => None,
        }
    }
}

/// The output formats of a command that prints a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum RowsFormat {
    Text,
    Json,
    Ndjson,
}

impl Format for RowsFormat {
    const JSON: Self = Self::Json;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum TextOrJson {
    Text,
    Json,
}

impl Format for TextOrJson {
    const JSON: Self = Self::Json;
}

/// The output formats of a document.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum OutputFormat {
    /// Plain text.
    Text,
    /// One JSON document.
    Json,
    /// One JSON object per line.
    Ndjson,
    /// Markdown, for tickets and wikis.
    Markdown,
    /// A JSON summary of at most 6,000 bytes, for AI assistants.
    Assistant,
    /// One line and an exit status from 0 to 3, as a monitoring plugin.
    Nagios,
}

impl Format for OutputFormat {
    const JSON: Self = Self::Json;
}

/// The directories with the user's own rules.
#[derive(Clone, Debug, Default, Args)]
pub struct RuleDirArgs {
    /// Load additional rules from DIR (repeatable).
    ///
    /// An overrides.toml file in DIR can disable built-in rules or change their severity. Rules in
    /// ~/.config/galera-rca/rules are always loaded first.
    #[arg(long = "rules", value_name = "DIR", help_heading = help::INPUT)]
    pub directories: Vec<PathBuf>,
}

/// The rules whose diagnoses are discarded.
#[derive(Clone, Debug, Default, Args)]
pub struct IgnoreArgs {
    /// Ignore diagnoses from RULE (repeatable).
    ///
    /// An ignored diagnosis and its symptoms are not shown and do not affect the verdict or the exit status. RULE is a
    /// rule ID as shown in the report. Separate several IDs with commas.
    #[arg(long = "ignore", value_name = "RULE", value_delimiter = ',', help_heading = help::FILTER)]
    pub ignored_rules: Vec<String>,
}

impl IgnoreArgs {
    /// Returns analysis options that only ignore these rules.
    pub fn to_options(&self) -> AnalysisOptions {
        AnalysisOptions { ignored_rules: self.ignored_rules.clone(), ..AnalysisOptions::default() }
    }

    /// Checks that each ignored rule is a log rule, a configuration check or a stall rule.
    ///
    /// # Errors
    /// A rule does not exist, or the rules cannot be loaded.
    pub(crate) fn validate(&self, rule_dirs: &RuleDirArgs) -> Result<()> {
        if self.ignored_rules.is_empty() {
            return Ok(());
        }
        let (rules, stall_rules) = (load_rule_sources(rule_dirs)?, load_stall_rules(rule_dirs)?);
        let known = all_rule_ids(&rules, &stall_rules);
        match self.ignored_rules.iter().find(|id| !known.contains(id.as_str())) {
            Some(unknown) => Err(unknown_rule_error(unknown, known).context("--ignore")),
            None => Ok(()),
        }
    }
}

/// Returns every id that a diagnosis can have: those of log rules, configuration checks, and the rules of `compare` and
/// `stall`.
pub(crate) fn all_rule_ids<'a>(rules: &'a [LoadedRule], stall_rules: &'a StallRuleSet) -> BTreeSet<&'a str> {
    let mut ids: BTreeSet<&str> = rules.iter().map(|loaded| loaded.rule.id.as_str()).collect();
    ids.extend(config_checks().into_iter().map(|check| check.id.as_str()));
    ids.extend(compare_rules().iter().map(|rule| rule.id.as_str()));
    ids.extend(stall_rules.stall.iter().map(|rule| rule.id.as_str()));
    ids
}

/// Returns the error for a rule id that does not exist. It suggests the closest of the `known` ids.
pub(crate) fn unknown_rule_error<'a>(id: &str, known: impl IntoIterator<Item = &'a str>) -> anyhow::Error {
    anyhow::anyhow!("unknown rule '{id}'; similar rules: {}", nearest_few(id, known, 3).join(", "))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum SeverityArg {
    Info,
    Warning,
    Error,
    Critical,
}

impl From<SeverityArg> for Severity {
    fn from(level: SeverityArg) -> Self {
        match level {
            SeverityArg::Info => Self::Info,
            SeverityArg::Warning => Self::Warning,
            SeverityArg::Error => Self::Error,
            SeverityArg::Critical => Self::Critical,
        }
    }
}

/// Parses `NAME=FILE`. Neither part may be empty.
pub(crate) fn parse_named_file(text: &str) -> Result<(String, PathBuf), String> {
    match text.split_once('=') {
        Some((name, file)) if !name.is_empty() && !file.is_empty() => Ok((name.to_owned(), PathBuf::from(file))),
        _ => Err("expected NAME=FILE, for example db1=/tmp/error.log".to_owned()),
    }
}

/// Loads the compiled rules: the built-in ones, those in the user's configuration directory, and those from `--rules`.
pub fn load_rule_table(rule_dirs: &RuleDirArgs) -> Result<RuleTable> {
    let table = galera_rca_builtin::rule_table(&rule_directories(rule_dirs)?)?;
    tracing::info!("loaded {} rules", table.rules.len());
    Ok(table)
}

/// Loads the built-in and user rules as they are written, without compiling them.
pub(crate) fn load_rule_sources(rule_dirs: &RuleDirArgs) -> Result<Vec<LoadedRule>> {
    let rules = galera_rca_builtin::rules(&rule_directories(rule_dirs)?)?;
    tracing::info!("loaded {} rules", rules.len());
    Ok(rules)
}

/// Returns the built-in stall rules merged with the user's, or `None` if the user has none.
///
/// # Errors
/// One of the user's files cannot be read or parsed, or has a lint diagnostic.
pub(crate) fn load_custom_stall_rules(rule_dirs: &RuleDirArgs) -> Result<Option<Arc<StallRuleSet>>> {
    let mut customized = None;
    for path in rule_directories(rule_dirs)?
        .iter()
        .map(|directory| directory.join(directory::STALLS_FILE))
        .filter(|path| path.exists())
    {
        let (name, text) = (path.display().to_string(), directory::read_text(&path)?);
        let user_rules: StallRuleSet = toml::from_str(&text).map_err(|error| anyhow::anyhow!("{name}: {error}"))?;
        let merged: &mut StallRuleSet = customized.get_or_insert_with(|| stalls().clone());
        merged.merge(user_rules.clone());
        if let Some(diagnostic) =
            lint::lint_stalls(lint::LintSource::with_text(&name, &text), &user_rules, merged).first()
        {
            anyhow::bail!("{name}: {}", diagnostic.text);
        }
    }
    Ok(customized.map(Arc::new))
}

/// Returns the stall rules in effect: the built-in ones merged with the user's.
pub(crate) fn load_stall_rules(rule_dirs: &RuleDirArgs) -> Result<Arc<StallRuleSet>> {
    Ok(load_custom_stall_rules(rule_dirs)?.unwrap_or_else(|| Arc::new(stalls().clone())))
}

/// Returns the rules directories to load: the user's default one, then those of `--rules`.
///
/// Rules contain commands that `verify` runs and that people paste into a root shell, so they are trusted like settings
/// files: an untrusted default directory is ignored with a warning, and an untrusted explicit one is an error.
fn rule_directories(rule_dirs: &RuleDirArgs) -> Result<Vec<PathBuf>> {
    // A command loads rules several times, and must warn only once.
    static WARNING: std::sync::Once = std::sync::Once::new();
    let mut all = Vec::new();
    match find::default_rules() {
        Some((directory, Ok(()))) => all.push(directory),
        Some((directory, Err(reason))) => {
            WARNING
                .call_once(|| super::terminal::print_message(&format!("ignoring {}: {reason}", directory.display())));
        }
        None => {}
    }
    for directory in &rule_dirs.directories {
        // The loader reports a directory that does not exist.
        if directory.exists()
            && let Err(reason) = find::check_rules_directory(directory)
        {
            anyhow::bail!(
                "the rules in {} are not trusted: {reason}; they must be owned by you or root and not be writable by \
                 other users (chmod go-w)",
                directory.display()
            );
        }
        all.push(directory.clone());
    }
    for directory in &all {
        tracing::info!("reading user rules from {}", directory.display());
    }
    Ok(all)
}
