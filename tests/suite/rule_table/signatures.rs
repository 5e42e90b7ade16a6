//! Tests that no built-in rule waits for a message that no program prints. Event matches have no wording of their own,
//! and are covered by the tests of the parser.

use std::collections::BTreeSet;
use std::fs;

use galera_rca_rules::schema::{Match, Rule};
use regex::bytes::RegexBuilder;

use crate::support::repo_root;

/// Returns the texts and the regex of `entry` that no example of `rule` contains.
fn unexercised_texts<'a>(rule: &Rule, entry: &'a Match) -> Vec<&'a String> {
    let lines: Vec<&str> = rule.examples.iter().flat_map(|example| example.log.lines()).collect();
    let mut unexercised: Vec<&String> =
        entry.literals().filter(|text| !lines.iter().any(|line| line.contains(*text))).collect();
    // The examples match their rule, so a rule's only regex needs no second test.
    if let Some(source) = entry.regex.as_ref().filter(|_| rule.matches.len() > 1) {
        let regex = RegexBuilder::new(source).unicode(false).build().expect("a valid regex");
        if !lines.iter().any(|line| regex.is_match(line.as_bytes())) {
            unexercised.push(source);
        }
    }
    unexercised
}

#[test]
fn every_signature_is_in_an_example_a_package_or_a_cited_source() {
    let list = fs::read_to_string(repo_root().join("tests/signatures/packaged.tsv")).expect("a readable file");
    let packaged: BTreeSet<&str> = list.lines().filter_map(|row| Some(row.rsplit_once('\t')?.0)).collect();
    let mut unproven = Vec::new();
    for loaded in galera_rca_builtin::rules(&[]).expect("the built-in rules load") {
        let rule = &loaded.rule;
        for entry in rule.matches.iter().filter(|entry| entry.source.is_none()) {
            let rows = unexercised_texts(rule, entry).into_iter().map(|text| format!("{}\t{text}", rule.id));
            unproven.extend(rows.filter(|row| !packaged.contains(row.as_str())));
        }
    }
    assert!(
        unproven.is_empty(),
        "add an example, run `scripts/rules/signatures.py`, or give the match a `source`:\n{}",
        unproven.join("\n")
    );
}
