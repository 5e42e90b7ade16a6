//! The first half of stage 8: settles the findings as ranked faults. It decides on typed values, and writes no text.
//!
//! 1. [`crate::group`] combines the findings that describe one fault.
//! 2. [`conditions`] lets the facts about the nodes confirm or refute each fault.
//! 3. [`effect`] determines what each open fault does to the cluster, and [`unexplained`] adds the effects that nothing
//!    explains.
//! 4. [`selection`] applies the user's options, and [`verdict`] judges what remains.
//! 5. [`rank`] orders the faults, and [`doubt`] lowers the confidence in those beside an error that no rule knows.
//!
//! `answer` continues from there. Nothing here does IO or can fail.

pub(crate) mod changes;
mod conditions;
pub(crate) mod doubt;
pub(crate) mod effect;
pub(crate) mod incidents;
pub(crate) mod kind;
mod outage;
mod rank;
mod selection;
pub(crate) mod since;
pub(crate) mod unexplained;
pub(crate) mod verdict;

use effect::ClusterEffects;
use galera_rca_document::Verdict;
use galera_rca_model::unusual::UnusualLines;
use galera_rca_readiness::{Obstacle, Readiness};
use galera_rca_rules::table::RuleTable;
use selection::Selection;
use verdict::Judgment;

use self::incidents::ListedIncident;
use crate::finding::Finding;
use crate::group::faults::{self, Fault};
use crate::inputs::{AnalysisOptions, Detail};
use crate::situation::Situation;

/// The faults of an analysis, once everything about each of them is decided.
pub(crate) struct SettledFaults<'a> {
    /// The situation, restricted to the time range or the incident that the user has asked for.
    pub situation: Situation,
    /// The listed faults in rank order, followed by the failures that `--min-severity` hides. Those still keep their nodes
    /// from starting.
    pub faults: Vec<Fault<'a>>,
    /// For each listed fault, a sentence that says why it has its rank.
    pub rank_reasons: Vec<String>,
    pub incidents: Vec<ListedIncident<'a>>,
    /// The number of the only incident that the user has asked for.
    pub selected_incident: Option<usize>,
    pub judgment: Judgment,
    /// The numbers of the faults that `--min-severity` and `--ignore` have removed.
    pub hidden: usize,
    pub ignored: usize,
    pub obstacles: Vec<Obstacle>,
    /// Whether there is a failure that the other commands report too, and not only an error in the files of `check`.
    pub is_cluster_failure: bool,
    /// The lines that healthy servers do not log. Present if the cause of a present failure is sought in logs.
    pub unusual: Option<UnusualLines<'a>>,
}

/// Settles `findings`. `table` has the log rules, if the analysis uses any.
pub(crate) fn settle<'a>(
    findings: Vec<Finding<'a>>,
    readiness: &Readiness,
    situation: Situation,
    effects: &ClusterEffects<'a>,
    table: Option<&'a RuleTable>,
    options: &AnalysisOptions,
) -> SettledFaults<'a> {
    let (faults, is_cluster_failure) = find_faults(findings, readiness, &situation, effects, options);
    let mut selection = Selection::new(situation, faults, effects, options);
    let judgment = Judgment::new(&selection, effects);
    let is_past = selection.is_past();

    let mut hidden = selection.remove_below(options.min_severity);
    let hidden_count = hidden.len();
    hidden.retain(|fault| fault.root.is_open_error());
    if let Detail::Recent(since) = effects.detail {
        selection.keep_recent(since, effects);
    }

    let Selection { situation, faults, incidents, selected_incident, ignored } = selection;
    let (mut faults, rank_reasons) = rank::rank(faults, effects);

    let is_only_forecast = !situation.startup.is_empty() && !is_cluster_failure;
    let is_present_failure = judgment.verdict == Verdict::Failure && !is_past && !is_only_forecast;
    let seeks_cause = is_present_failure && effects.detail != Detail::Brief;
    let unusual = table.filter(|_| seeks_cause).map(|table| UnusualLines::new(table, effects.model.logs()));
    if let Some(unusual) = &unusual {
        doubt::doubt_failures_beside_unknown_errors(&mut faults, effects.model, unusual);
    }
    faults.extend(rank::rank(hidden, effects).0);

    let obstacles = readiness.obstacles.iter().filter(|obstacle| !options.ignores(obstacle.check_id));
    SettledFaults {
        situation,
        faults,
        rank_reasons,
        incidents,
        selected_incident,
        judgment,
        hidden: hidden_count,
        ignored,
        obstacles: obstacles.cloned().collect(),
        is_cluster_failure,
        unusual,
    }
}

/// Returns the faults with their effects, and whether the cluster has a failure.
fn find_faults<'a>(
    findings: Vec<Finding<'a>>,
    readiness: &Readiness,
    situation: &Situation,
    effects: &ClusterEffects<'a>,
    options: &AnalysisOptions,
) -> (Vec<Fault<'a>>, bool) {
    let verification = options.verification.as_ref();
    let mut faults = faults::fold(findings, readiness, effects.read.until);
    faults::assign_ids(&mut faults, &situation.cluster);
    conditions::decide(&mut faults, readiness, effects, verification);
    let is_cluster_failure = effects.assess(&mut faults);

    let has_states = situation.coverage.has_server_data || effects.read.is_outside_window;
    if has_states {
        let mut unexplained = unexplained::faults(effects, &faults, situation);
        faults::assign_ids(&mut unexplained, &situation.cluster);
        conditions::decide(&mut unexplained, readiness, effects, verification);
        faults.extend(unexplained);
    }

    for fault in &mut faults {
        fault.kind = kind::kind_of(fault, effects.model);
    }
    (faults, is_cluster_failure)
}
