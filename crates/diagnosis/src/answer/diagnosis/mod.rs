//! Writes each settled fault as a [`Diagnosis`]. All diagnoses are created here, and none changes afterward.

mod fault_text;

use galera_rca_document::check::CheckSpec;
use galera_rca_document::{
    AlternativeCause, CheckOutcome, CheckResult, ConfidenceLevel, DecidedAlternative, Diagnosis, DiagnosisCheck,
    Occurrence, UndecidedCondition,
};
use galera_rca_readiness::{MissingFact, NodeConfig};
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::schema::Role;
use galera_rca_rules::schema::Severity;
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tag::Tag;

use self::fault_text::{FaultText, unless_refuted};
use crate::answer::incidents::root::DataHazard;
use crate::description::{CauseText, InconsistencyOrigin};
use crate::diagnose::effect::ClusterEffects;
use crate::diagnose::unexplained::UNEXPLAINED_CONFIDENCE;
use crate::finding::Finding;
use crate::group::faults::Fault;
use crate::inputs::Detail;
use crate::situation::Situation;
use crate::write::commands::answers::LogSearches;
use crate::write::commands::runnable::CommandWriter;
use crate::write::highlight::highlight_matches;

/// Only this many top-ranked diagnoses get answers from the logs, because users do not read the checks of the others.
const MAX_ANSWERED_DIAGNOSES: usize = 8;

/// Only this many top-ranked diagnoses are highlighted, because users do not read the evidence of the others.
const MAX_HIGHLIGHTED_DIAGNOSES: usize = 20;

/// The parts of the text of a fault that its diagnosis has only in combination, or not at all.
pub(crate) struct FaultDetails {
    pub cause: CauseText,
    pub platform: Platform,
    pub origin: Option<InconsistencyOrigin>,
}

/// Writes the diagnoses of one analysis.
pub(crate) struct DiagnosisWriter<'a> {
    effects: &'a ClusterEffects<'a>,
    /// The log rules. Commands are adapted to the state of the nodes only in an analysis that has them.
    table: Option<&'a RuleTable>,
    commands: CommandWriter<'a>,
    searches: LogSearches<'a>,
}

/// The commands that test a fault, and the other causes that it may have.
struct Tests {
    checks: Vec<DiagnosisCheck>,
    alternatives: Vec<AlternativeCause>,
    settled: Vec<DecidedAlternative>,
}

impl<'a> DiagnosisWriter<'a> {
    /// Creates the writer. Commands take the values that the logs lack from `configurations`.
    pub(crate) fn new(
        situation: &'a Situation,
        effects: &'a ClusterEffects<'a>,
        table: Option<&'a RuleTable>,
        configurations: &'a [NodeConfig],
    ) -> Self {
        let (commands, searches) =
            (CommandWriter::new(situation, configurations), LogSearches::new(effects.model.logs()));
        Self { effects, table, commands, searches }
    }

    /// Writes the fault with this `rank`. It is listed if it has a `rank_reason`. `hazard` is the threat to the data that
    /// it explains.
    pub(crate) fn write(
        &self,
        fault: &Fault<'_>,
        rank: usize,
        rank_reason: Option<String>,
        hazard: Option<&DataHazard>,
    ) -> (Diagnosis, FaultDetails) {
        let FaultText { description: text, symptoms } = FaultText::new(fault);
        let (Finding { observed, .. }, nodes) = (&fault.root, fault.nodes());

        // A rule knows only that a node formed a primary component, whereas the model shows how, and what came of it.
        let is_past_symptom = fault.root.role == Some(Role::Symptom) && !fault.root.is_open();
        let is_about_formation =
            text.tags.contains(&Tag::SplitBrain) || (is_past_symptom && text.tags.contains(&Tag::Bootstrap));
        let formation = hazard.filter(|_| is_about_formation);
        let (title, cause) = match formation {
            Some(formation) => (formation.title.clone(), formation.cause.clone().into()),
            None => (text.title, text.cause),
        };
        let is_unproven = formation.is_some_and(|formation| formation.is_split_unproven);
        let confidence = fault.confidence().min(if is_unproven { UNEXPLAINED_CONFIDENCE } else { 1.0 });

        // The plan also needs the checks of a failure that is not listed.
        let is_searched = rank <= MAX_ANSWERED_DIAGNOSES || rank_reason.is_none();
        let tests = self.write_tests(fault, text.verify, text.alternatives, &text.platform, is_searched);

        let mut evidence = text.evidence;
        let is_highlighted = self.effects.detail == Detail::Full && rank <= MAX_HIGHLIGHTED_DIAGNOSES;
        if let Some(table) = self.table.filter(|_| is_highlighted) {
            highlight_matches(table, fault.root.rule, &mut evidence);
        }
        let remedies = text.remedy.into_iter();
        let observer = text.observer.filter(|observer| !nodes.contains(observer));

        let diagnosis = Diagnosis {
            rank,
            rank_reason: rank_reason.unwrap_or_default(),
            id: fault.id.clone(),
            rule: fault.root.rule.to_owned(),
            source: fault.root.source,
            title,
            category: text.category,
            severity: fault.root.severity,
            effect: fault.effect,
            confidence,
            confidence_level: ConfidenceLevel::from_confidence(confidence),
            maturity: text.maturity,
            remedy: remedies.map(|remedy| unless_refuted(remedy, &nodes, self.effects.configurations)).collect(),
            node: nodes,
            node_known: fault.are_nodes_known(),
            cluster: observed.cluster.clone().unwrap_or_default(),
            connection: text.connection,
            stall: text.stall,
            crash: text.crash,
            // A known defect only adds to a failure.
            release_advice: text.release_advice.filter(|_| fault.root.severity >= Severity::Error),
            observer,
            observed_by: observed.observed_by.clone(),
            first_seen: observed.first_seen,
            last_seen: observed.last_seen,
            began: observed.began.map(Into::into),
            latest: observed.latest.map(|(from, to)| Occurrence { from: from.into(), to: to.into() }),
            count: observed.count,
            cause: cause.complete(),
            why: text.why,
            impact: text.impact,
            evidence,
            explains: symptoms,
            alternatives: tests.alternatives,
            settled: tests.settled,
            verify: tests.checks,
            references: text.references,
            in_service_since: observed.resolved.map(|resolved| resolved.since),
            resolution: observed.resolved.map(|resolved| resolved.how),
            verified: fault.verified.clone(),
            role: fault.root.role,
            follows_error: observed.follows_error,
            is_corrected: fault.is_corrected,
            undecided: undecided_condition(fault),
            cause_in_files: fault.setting_behind_risk().map(|check| check.describe().cause.complete()),
            tags: text.tags,
            is_suggestion: self.effects.is_only_suggestion(fault),
        };
        (diagnosis, FaultDetails { cause, platform: text.platform, origin: text.origin })
    }

    /// Writes the `checks` and `alternatives` of a fault with the results that the facts about its nodes give them, and that
    /// the logs give them if the fault `is_searched`.
    fn write_tests(
        &self,
        fault: &Fault<'_>,
        checks: Vec<DiagnosisCheck>,
        alternatives: Vec<AlternativeCause>,
        platform: &Platform,
        is_searched: bool,
    ) -> Tests {
        let Tests { mut checks, mut alternatives, mut settled } = with_answers(fault, checks, alternatives);
        if self.table.is_none() {
            return Tests { checks, alternatives, settled };
        }

        let is_watched = matches!(self.effects.detail, Detail::Recent(_)) && fault.root.is_open();
        if is_watched {
            alternatives.clear();
        }
        self.commands.write_checks(&mut checks, &fault.root, platform);
        self.commands.write_alternatives(&mut alternatives, &fault.root);

        if is_searched && (is_watched || self.effects.detail == Detail::Full) {
            self.searches.answer_checks(&mut checks, &fault.root.observed);
            settled.extend(self.searches.settle_alternatives(&mut alternatives, &fault.root.observed));
            settled.sort_by_key(|settled| !settled.holds);
        }
        Tests { checks, alternatives, settled }
    }
}

/// Gives `checks` the results that [`Fault::answers`] has for them, and settles the `alternatives` that it decides.
fn with_answers(fault: &Fault<'_>, checks: Vec<DiagnosisCheck>, alternatives: Vec<AlternativeCause>) -> Tests {
    let find = |answers: &[(CheckSpec, CheckOutcome)], spec: &CheckSpec| {
        answers.iter().find(|(own, _)| own.is_same_check(spec)).map(|(_, answer)| answer.clone())
    };
    let answered = |check: DiagnosisCheck| DiagnosisCheck { answer: find(&fault.answers.checks, &check.spec), ..check };
    let mut tests =
        Tests { checks: checks.into_iter().map(answered).collect(), alternatives: Vec::new(), settled: Vec::new() };

    for alternative in alternatives {
        match find(&fault.answers.alternatives, &alternative.spec) {
            Some(CheckOutcome { result: CheckResult::Refuted, why, .. }) => {
                tests.settled.push(DecidedAlternative { cause: alternative.cause, holds: false, why });
            }
            // One with a repair of its own stays, so that the repair is shown.
            Some(CheckOutcome { result: CheckResult::Confirmed, why, .. }) if alternative.repair.is_empty() => {
                tests.settled.push(DecidedAlternative { cause: alternative.cause, holds: true, why });
            }
            _ => tests.alternatives.push(alternative),
        }
    }
    tests
}

/// Returns the condition of a fault that the input leaves open, if a command would decide it.
fn undecided_condition(fault: &Fault<'_>) -> Option<UndecidedCondition> {
    let command = fault.missing_fact.and_then(MissingFact::command)?;
    let failed = fault.root.scope.fails.as_ref()?;
    Some(UndecidedCondition { requirement: failed.condition().requirement.clone(), run: command.to_owned() })
}
