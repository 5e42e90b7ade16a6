//! Writes the results of random incidents as Markdown: the totals, and a row for each episode.

use std::fmt::Write as _;

use super::oracle::{CHECKS, Judgment, Outcome};
use super::{Episode, Installation};

/// Returns the tables for `results`. Spoiled episodes are listed, but are not in the totals.
pub(crate) fn format_results(results: &[(Episode, Judgment)]) -> String {
    let counted: Vec<&Judgment> =
        results.iter().filter(|(episode, _)| episode.spoiled_by.is_none()).map(|(_, judgment)| judgment).collect();
    let spoiled = results.len() - counted.len();
    let crashes = results.iter().filter(|(episode, _)| episode.has_server_crashed).count();
    let unknown_states: usize = counted.iter().map(|judgment| judgment.unknown_states).sum();
    let mut text = format!(
        "Episodes: {}. Spoiled: {spoiled}. With a server crash: {crashes}. Unknown node states: {unknown_states}.\n\n\
         | check | passed | failed | not shown | nothing to check |\n|---|---|---|---|---|\n",
        results.len()
    );
    for (index, check) in CHECKS.iter().enumerate() {
        text += &format_totals(check, counted.iter().map(|judgment| judgment.outcomes()[index]));
    }
    let confident = counted.iter().filter(|judgment| judgment.is_confident);
    text += &format_totals("cause, at high confidence", confident.map(|judgment| &judgment.cause));

    let _ = writeln!(
        text,
        "\n| seed | cluster | actions | {} | spoiled by |\n{}|",
        CHECKS.join(" | "),
        "|---".repeat(CHECKS.len() + 4)
    );
    for (episode, judgment) in results {
        let cluster: Vec<String> = episode.cluster.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let (seed, cluster, actions) = (episode.seed, cluster.join(" "), episode.actions.join(", "));
        let outcomes = judgment.outcomes().map(Outcome::to_string).join(" | ");
        let spoiled_by = episode.spoiled_by.as_deref().unwrap_or("-").replace(['\n', '|'], " ");
        let _ = writeln!(text, "| {seed} | {cluster} | {actions} | {outcomes} | {spoiled_by} |");
    }
    text + &format_installations(results)
}

/// Returns the table of the unspoiled episodes that began with an installation, or nothing if there are none.
fn format_installations(results: &[(Episode, Judgment)]) -> String {
    let mut rows = String::new();
    let mut totals = [0_usize; 5];
    let cells = |counts: [usize; 5]| counts.map(|count| count.to_string()).join(" | ");
    for (episode, _) in results.iter().filter(|(episode, _)| episode.spoiled_by.is_none()) {
        let Some(Installation { unrepaired, invented }) = &episode.installation else { continue };
        let mistakes = episode.actions.len();
        let is_whole = episode.rounds.get(1).is_some_and(|round| round.truth.is_whole() && !round.truth.rows_differ);
        let counts = [
            mistakes,
            mistakes - unrepaired.len(),
            invented.len(),
            usize::from(is_whole),
            episode.writes_lost_by_plans,
        ];
        for (total, count) in totals.iter_mut().zip(counts) {
            *total += count;
        }
        let (unrepaired, invented) = (unrepaired.join(", "), invented.join(" ").replace(['\n', '|'], " "));
        let _ = writeln!(rows, "| {} | {} | {unrepaired} | {invented} |", episode.seed, cells(counts));
    }
    if rows.is_empty() {
        return rows;
    }
    format!(
        "\n| installation | mistakes | repaired by the first plan | invented fixes | whole after one plan | lost writes \
         | unrepaired | invented |\n|---|---|---|---|---|---|---|---|\n{rows}| all {} | {} | | |\n",
        rows.lines().count(),
        cells(totals)
    )
}

fn format_totals<'a>(check: &str, outcomes: impl Iterator<Item = &'a Outcome>) -> String {
    let [mut passed, mut failed, mut not_shown, mut not_applicable] = [0; 4];
    for outcome in outcomes {
        match outcome {
            Outcome::Passed => passed += 1,
            Outcome::Failed(_) => failed += 1,
            Outcome::NotShown => not_shown += 1,
            Outcome::NotApplicable => not_applicable += 1,
        }
    }
    format!("| {check} | {passed} | {failed} | {not_shown} | {not_applicable} |\n")
}
