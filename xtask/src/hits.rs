//! `cargo xtask rules hits`: reports which rules have matched a real log or have an example with a documented source.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::PathBuf;

use anyhow::Result;
use clap::Args;
use galera_rca::{RuleDirArgs, load_rule_table};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::ids::logs_with_ids;
use galera_rca_rules::directory;
use galera_rca_rules::schema::Rule;
use galera_rca_rules::table::{MatchId, RuleTable};
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::Session;

use crate::output::{EXIT_ERROR, EXIT_FINDINGS, EXIT_OK, print_message};

/// The options of `rules hits`.
#[derive(Debug, Args)]
pub(crate) struct RulesHitsArgs {
    /// Logs, or directories with one subdirectory of logs per cluster.
    #[arg(value_name = "FILE|DIR")]
    pub inputs: Vec<PathBuf>,
    /// Also list the rules that only an example matches, with the example's source.
    #[arg(long)]
    pub all: bool,
    #[command(flatten)]
    pub rules: RuleDirArgs,
}

/// Lists the rules that match none of the logs and have no sourced example. Returns exit status 1 if there are any, and
/// 2 if an input could not be read.
pub(crate) fn run(out: &mut impl Write, options: &RulesHitsArgs) -> Result<u8> {
    let scanner = Scanner::new(load_rule_table(&options.rules)?)?;
    let mut matched = BTreeSet::new();
    let mut all_read = true;
    for input in &options.inputs {
        let cases = if input.is_dir() { directory::case_directories(input)? } else { vec![input.clone()] };
        for case in cases {
            all_read &= collect_matches(&scanner, case, &mut matched);
        }
    }
    let unproven = print_unmatched(out, &scanner.table, &matched, options)?;
    Ok(match (all_read, unproven) {
        (false, _) => EXIT_ERROR,
        (true, 0) => EXIT_OK,
        (true, _) => EXIT_FINDINGS,
    })
}

/// Scans the logs of one cluster and adds what they match to `matched`. Returns `false` if an input could not be read.
fn collect_matches(scanner: &Scanner, case: PathBuf, matched: &mut BTreeSet<MatchId>) -> bool {
    let mut session = Session::new(scanner);
    if let Err(ambiguity) = session.read(&[case], &[], 1, &|_, _| {}) {
        print_message(&ambiguity.to_string());
        return false;
    }
    let scanned = session.finish();
    let saved_positions = scanned.saved_positions();
    let model = ClusterModel::new(&scanner.table, &scanned.logs, &saved_positions);
    for (id, log) in logs_with_ids(&scanned.logs) {
        matched.extend(model.match_ids(id));
        matched.extend(log.count_only_hits.keys());
    }
    for problem in &scanned.problems {
        print_message(&problem.text);
    }
    !scanned.problems.iter().any(|problem| problem.is_fatal())
}

/// Prints the unmatched rules and a summary. Returns how many of those rules also lack a sourced example.
fn print_unmatched(
    out: &mut impl Write,
    table: &RuleTable,
    matched: &BTreeSet<MatchId>,
    options: &RulesHitsArgs,
) -> Result<usize> {
    let unmatched: Vec<&Rule> =
        table.rules_with_ids().filter(|(id, _)| !matched.contains(id)).map(|(_, compiled)| &compiled.rule).collect();
    let (proven, unproven): (Vec<&Rule>, Vec<&Rule>) = unmatched.iter().partition(|rule| has_sourced_example(rule));
    if options.all {
        for rule in &proven {
            let origins = rule.examples.iter().filter_map(|example| example.origin.as_ref());
            if let Some(origin) = origins.max_by_key(|origin| origin.maturity()) {
                writeln!(out, "{:44} by example: {origin}", rule.id)?;
            }
        }
    }
    for rule in &unproven {
        writeln!(out, "{:44} by nothing", rule.id)?;
    }
    let matched_count = table.rules.len() - unmatched.len();
    writeln!(
        out,
        "{} rules: {matched_count} hit by these logs, {} only by examples with a named source, {} by nothing",
        table.rules.len(),
        proven.len(),
        unproven.len()
    )?;
    Ok(unproven.len())
}

/// Returns whether the rule has an example that names its source. `rules test` verifies that the examples match their
/// rule.
fn has_sourced_example(rule: &Rule) -> bool {
    rule.maturity().is_some()
}
