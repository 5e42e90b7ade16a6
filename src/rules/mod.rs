//! `galera-rca rules`: subcommands that list, show, lint, test and export the rules, for people who read or write them.

use std::collections::BTreeSet;
use std::io::{BufWriter, Write};
use std::path::PathBuf;

use anyhow::{Result, bail};
use clap::{Args, Subcommand, ValueEnum};
use galera_rca_document::printable::printable;
use galera_rca_log::parse::errno::Errno;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::tls;
use galera_rca_report::html::labels::count_with_noun;
use galera_rca_rules::lint;
use galera_rca_rules::placeholder::generic_title;
use galera_rca_rules::read::LoadedRule;
use galera_rca_rules::schema::{Role, Severity};
use galera_rca_rules::table::{RuleTable, Signature, SignatureMatcher};
use galera_rca_rules::tables::compare_rules;
use galera_rca_rules::tables::config_check;
use galera_rca_rules::tables::stall::StallRuleSet;
use galera_rca_session::rule_tests;

use super::options::{
    RuleDirArgs, all_rule_ids, load_rule_sources, load_rule_table, load_stall_rules, unknown_rule_error,
};
use super::terminal::{EXIT_FINDINGS, EXIT_OK};

const AFTER_HELP: &str = "\
Exit status:
  0  Success
  1  'lint' found a problem, or an example failed in 'test'
  2  Usage error, or a rule file is invalid

Examples:
  galera-rca rules list --area tls
  galera-rca rules show tls-peer-certificate-expired
  galera-rca rules test --rules my-rules";

/// The options of `rules`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
pub(crate) struct RulesArgs {
    #[command(subcommand)]
    pub command: RulesCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum RulesCommand {
    /// List the rules, one per line.
    List {
        /// List only the rules in this area, such as tls or sst.
        #[arg(long)]
        area: Option<String>,
        #[command(flatten)]
        rules: RuleDirArgs,
    },
    /// Print the complete definition of a rule.
    Show {
        /// The rule ID.
        #[arg(value_name = "RULE")]
        id: String,
        #[command(flatten)]
        rules: RuleDirArgs,
    },
    /// Check rule files for mistakes and missing fields.
    Lint {
        /// Also check that no root-cause rule matches the healthy logs in DIR.
        #[arg(long, value_name = "DIR")]
        healthy: Option<PathBuf>,
        #[command(flatten)]
        rules: RuleDirArgs,
    },
    /// Test rules against their example log lines.
    Test {
        /// The IDs of the rules to test (default: all rules).
        #[arg(value_name = "RULE")]
        ids: Vec<String>,
        #[command(flatten)]
        rules: RuleDirArgs,
    },
    /// Print the rules' regular expressions, for use with rg -f.
    Export {
        /// Omit the expressions for harmless messages.
        #[arg(long)]
        without_benign: bool,
        #[command(flatten)]
        rules: RuleDirArgs,
    },
    /// List the event types that rules can match, with their fields.
    Events,
    /// Print the JSON Schema of rule files or of the JSON output.
    Schema {
        /// The schema to print.
        #[arg(long, value_enum, value_name = "SCHEMA", default_value_t = SchemaKind::Rule)]
        of: SchemaKind,
    },
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum SchemaKind {
    /// Rule files.
    Rule,
    /// The JSON output of 'galera-rca analyze'.
    Diagnosis,
    /// The JSON file that 'galera-rca report' writes.
    Report,
    /// The JSON events of 'galera-rca follow'.
    Event,
}

/// Runs the selected subcommand and returns its exit status.
pub(crate) fn run(options: &RulesArgs) -> Result<u8> {
    let mut out = BufWriter::new(crate::terminal::stdout());
    let status = match &options.command {
        RulesCommand::List { rules, area } => {
            list_rules(&mut out, &load_rule_sources(rules)?, &*load_stall_rules(rules)?, area.as_deref())?
        }
        RulesCommand::Show { id, rules } => {
            show_rule(&mut out, &load_rule_sources(rules)?, &*load_stall_rules(rules)?, id)?
        }
        RulesCommand::Lint { rules, healthy } => {
            let rule_diagnostics = rule_tests::lint_with_disabled(
                load_rule_sources(rules)?,
                galera_rca_builtin::rules(&[])?,
                healthy.as_deref(),
            )?;
            let stall_diagnostics = rule_tests::run_stall_examples(&*load_stall_rules(rules)?, &[]).failed;
            print_diagnostics(
                &mut out,
                &[rule_diagnostics, stall_diagnostics, lint::lint_tables(&galera_rca_builtin::rules(&[])?)].concat(),
            )?
        }
        RulesCommand::Test { ids, rules } => {
            test_rules(&mut out, load_rule_sources(rules)?, &*load_stall_rules(rules)?, ids)?
        }
        RulesCommand::Export { rules, without_benign } => {
            export_signatures(&mut out, &load_rule_table(rules)?, *without_benign)?
        }
        RulesCommand::Events => list_events(&mut out)?,
        RulesCommand::Schema { of } => print_schema(&mut out, *of)?,
    };
    out.flush()?;
    Ok(status)
}

fn list_rules(out: &mut impl Write, rules: &[LoadedRule], stalls: &StallRuleSet, area: Option<&str>) -> Result<u8> {
    let mut areas: BTreeSet<&str> = rules.iter().map(|loaded_rule| loaded_rule.rule.area.as_str()).collect();
    areas.extend(stalls.stall.iter().map(|rule| rule.category.as_str()));
    if let Some(unknown) = area.filter(|area| !areas.contains(area)) {
        let areas: Vec<&str> = areas.into_iter().collect();
        bail!("unknown area '{unknown}'; available areas: {}", areas.join(", "));
    }
    let is_selected = |rule_area: &str| area.is_none_or(|area| rule_area == area);
    let mut rows = Vec::new();
    for LoadedRule { rule, .. } in rules {
        if is_selected(&rule.area) {
            rows.push(list_row(&rule.id, rule.severity, rule.role, &rule.title));
        }
    }
    for rule in &stalls.stall {
        if is_selected(&rule.category) {
            rows.push(list_row(&rule.id, rule.severity, rule.role, &rule.title));
        }
    }
    for line in super::table::format_rows(&rows) {
        writeln!(out, "{line}")?;
    }
    Ok(EXIT_OK)
}

/// Returns the cells of one line of `rules list`.
fn list_row(id: &str, severity: Severity, role: Role, title: &str) -> [String; 4] {
    [id.to_owned(), format!("{severity:?}").to_lowercase(), format!("{role:?}").to_lowercase(), generic_title(title)]
}

/// Prints a log rule, configuration check or stall rule as TOML. An unknown id fails with suggestions.
fn show_rule(out: &mut impl Write, rules: &[LoadedRule], stalls: &StallRuleSet, id: &str) -> Result<u8> {
    let Some(matched) = rules.iter().find(|loaded_rule| loaded_rule.rule.id == id) else {
        if let Some(config_check) = config_check(id) {
            writeln!(out, "# A configuration check of galera-rca check\n{}", toml::to_string_pretty(config_check)?)?;
            return Ok(EXIT_OK);
        }
        if let Some(rule) = compare_rules().iter().find(|rule| rule.id == id) {
            writeln!(out, "# A rule of galera-rca compare\n{}", toml::to_string_pretty(rule)?)?;
            return Ok(EXIT_OK);
        }
        if let Some(rule) = stalls.stall.iter().find(|rule| rule.id == id) {
            writeln!(out, "# A rule of galera-rca stall\n{}", printable_lines(&toml::to_string_pretty(rule)?))?;
            return Ok(EXIT_OK);
        }
        return Err(unknown_rule_error(id, all_rule_ids(rules, stalls)));
    };
    writeln!(out, "{}", printable_lines(&format!("# {}\n{}", matched.file, toml::to_string_pretty(&matched.rule)?)))?;
    Ok(EXIT_OK)
}

/// Prints lint diagnostics. Returns exit status 1 if there are any.
fn print_diagnostics(out: &mut impl Write, diagnostics: &[lint::LintDiagnostic]) -> Result<u8> {
    for diagnostic in diagnostics {
        writeln!(out, "{}", printable_lines(&format!("{}: {}", diagnostic.file, diagnostic.text)))?;
    }
    writeln!(out, "{} found", count_with_noun(diagnostics.len(), "problem"))?;
    Ok(if diagnostics.is_empty() { EXIT_OK } else { EXIT_FINDINGS })
}

/// Escapes control characters but keeps the line breaks.
fn printable_lines(text: &str) -> String {
    text.lines().map(|line| printable(line.as_bytes())).collect::<Vec<_>>().join("\n")
}

/// Runs the examples of the rules in `ids`, or of all rules if it is empty. Returns exit status 1 if any example fails.
fn test_rules(out: &mut impl Write, rules: Vec<LoadedRule>, stalls: &StallRuleSet, ids: &[String]) -> Result<u8> {
    let log_rule_ids = rules.iter().map(|loaded_rule| loaded_rule.rule.id.as_str());
    let known: Vec<&str> = log_rule_ids.chain(stalls.stall.iter().map(|rule| rule.id.as_str())).collect();
    if let Some(unknown) = ids.iter().find(|id| !known.contains(&id.as_str())) {
        return Err(unknown_rule_error(unknown, known));
    }
    let count =
        if ids.is_empty() { rules.len() + stalls.stall.len() } else { ids.iter().collect::<BTreeSet<_>>().len() };
    let (log_results, stall_results) =
        (rule_tests::run_examples(rules, ids)?, rule_tests::run_stall_examples(stalls, ids));
    let (passed, failed) =
        (log_results.passed + stall_results.passed, [log_results.failed, stall_results.failed].concat());
    for failure in &failed {
        writeln!(out, "{}", printable_lines(&format!("{}: {}", failure.file, failure.text)))?;
    }
    writeln!(
        out,
        "{}: {} passed, {} failed",
        count_with_noun(count, "rule"),
        count_with_noun(passed, "example"),
        failed.len()
    )?;
    Ok(if failed.is_empty() { EXIT_OK } else { EXIT_FINDINGS })
}

/// Prints the signatures of all rules as regular expressions, one per line, for use in other tools.
fn export_signatures(out: &mut impl Write, table: &RuleTable, without_benign: bool) -> Result<u8> {
    let is_benign =
        |signature: &Signature| table.rule(signature.match_id).is_some_and(|rule| rule.rule.role == Role::Benign);
    for signature in table.signatures.iter().filter(|signature| !(without_benign && is_benign(signature))) {
        let errno_suffix = |symbols| format!(".*(?:{})", errno_regex(|errno| errno.matches_any(symbols), r"\b"));
        let errno = signature.errno.as_deref().filter(|symbols| *symbols != "*").map(errno_suffix).unwrap_or_default();
        match &signature.matcher {
            SignatureMatcher::Text => {
                for text in &signature.literals {
                    writeln!(out, "{}{errno}", portable_regex(&regex::escape(text)))?;
                }
            }
            SignatureMatcher::Regex(regex) => writeln!(out, "{}{errno}", portable_regex(&regex.source))?,
        }
    }
    // Some rules match typed events by errno or TLS reason. Other tools have no such events and need the message text
    // instead.
    let is_used_by_rule = |errno: Errno| {
        table.event_signatures("call-failed").any(|matcher| matcher.accepts("errno", errno.as_str()) == Some(true))
    };
    if Errno::all().any(is_used_by_rule) {
        writeln!(out, "{}", errno_regex(is_used_by_rule, "(?:errno|Errcode|rror number|OS error)[:= ]+"))?;
    }
    for matcher in table.event_signatures("tls-failed").filter(|matcher| table.rule(matcher.match_id).is_some()) {
        let reasons = tls::reason_texts().filter(|(_, reason, by)| {
            matcher.accepts("reason", reason.as_str()) == Some(true)
                && matcher.accepts("by", by.as_str()) != Some(false)
        });
        let texts: Vec<String> = reasons.map(|(text, ..)| regex::escape(text).replace(r"\-", ".")).collect();
        if !texts.is_empty() {
            writeln!(out, "{}", portable_regex(&texts.join("|")))?;
        }
    }
    Ok(EXIT_OK)
}

/// Returns a regular expression for the selected errnos. It matches their English messages, and their numbers after the
/// pattern `label`.
fn errno_regex(is_selected: impl Fn(Errno) -> bool, label: &str) -> String {
    let text_and_number = |errno: Errno| (regex::escape(errno.text()), errno.number().to_string());
    let (texts, numbers): (Vec<_>, Vec<_>) =
        Errno::all().filter(|errno| is_selected(*errno)).map(text_and_number).unzip();
    format!(r"{}|{label}(?:{})\b", texts.join("|"), numbers.join("|"))
}

/// Rewrites a regular expression for other tools. Named groups become non-capturing, because those tools combine all
/// expressions into one, in which names must be unique. Escapes that only newer syntax accepts, such as `\"`, lose
/// their backslash.
fn portable_regex(regex: &str) -> String {
    let mut out = String::with_capacity(regex.len());
    let mut chars = regex.chars().peekable();
    while let Some(c) = chars.next() {
        let next = chars.peek().copied();
        if c == '\\' {
            let needed = next.is_none_or(|next| next.is_ascii_alphanumeric() || r"\.+*?()|[]{}^$#&-~".contains(next));
            out.extend(needed.then_some('\\'));
            out.extend(chars.next());
        } else if out.ends_with("(?") && c == '<' && next.is_some_and(|next| next.is_ascii_alphabetic()) {
            out.push(':');
            chars.by_ref().find(|c| *c == '>');
        } else {
            out.push(c);
        }
    }
    out
}

fn list_events(out: &mut impl Write) -> Result<u8> {
    for (kind, fields) in Event::KINDS {
        writeln!(out, "{kind}: {}", fields.join(", "))?;
    }
    Ok(EXIT_OK)
}

fn print_schema(out: &mut impl Write, kind: SchemaKind) -> Result<u8> {
    let schema = match kind {
        SchemaKind::Rule => include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/rules/schema.json")),
        SchemaKind::Diagnosis => include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/schemas/diagnosis.schema.json")),
        SchemaKind::Report => include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/schemas/report.schema.json")),
        SchemaKind::Event => include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/schemas/follow.schema.json")),
    };
    out.write_all(schema.as_bytes())?;
    Ok(EXIT_OK)
}
