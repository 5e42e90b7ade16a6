//! Where each diagnosis stands and what the whole says: the order, the verdict, what is shown, the outcome. All of it is
//! decided here, whoever adds diagnoses, answers or inputs.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::{Diagnosis, Document, Grounds, Says, Verdict};
use crate::log::parse::head::Level;
use crate::rules::schema::{Role, Severity};

impl Grounds {
    /// What to tell a caller, where what was looked for was `found` or not.
    pub fn outcome(self, found: bool) -> Outcome {
        match (self.in_part || !self.readable, found) {
            (true, _) => Outcome::Trouble,
            (false, true) => Outcome::Found,
            (false, false) => Outcome::Quiet,
        }
    }
}

/// What a caller is told by the exit status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    Quiet,
    /// Something at or above the severity asked for stands.
    Found,
    /// Not all that was given could be judged.
    Trouble,
}

/// Why no diagnosis is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Nothing {
    /// Nothing stands against the cluster.
    Found,
    /// What was read or is missing allows no judgement.
    Judged,
    /// There are errors that no rule knows.
    Known,
    /// All that was found is milder than asked for.
    Shown,
}

impl Document {
    /// Why there is no diagnosis to show, where there is none.
    pub fn nothing(&self) -> Nothing {
        match self.verdict {
            Verdict::Healthy => Nothing::Found,
            Verdict::Unknown => Nothing::Judged,
            Verdict::Warning if self.has_unknown_errors() => Nothing::Known,
            Verdict::Warning | Verdict::Failure => Nothing::Shown,
        }
    }

    /// Puts the diagnoses in order and says the whole in one word; to be called after each change of either.
    pub fn settle(&mut self) {
        self.renumber();
        self.verdict = self.judged();
    }

    /// Takes away what is milder. The verdict stays: it is about all that was found.
    pub fn hide_below(&mut self, least: Severity) {
        let all = self.diagnoses.len();
        let milder = self.diagnoses.extract_if(.., |one| one.severity < least).filter(|one| !one.is_refuted());
        self.grounds.hidden = milder.map(|one| one.severity).max().max(self.grounds.hidden);
        self.hidden += all - self.diagnoses.len();
        self.renumber();
    }

    /// What to tell a caller who asks for findings of this severity or worse, shown or not.
    pub fn outcome(&self, fail_on: Severity) -> Outcome {
        self.grounds.outcome(self.worst().is_some_and(|worst| worst >= fail_on))
    }

    /// The worst severity of what stands: what the present state refutes does not.
    pub fn worst(&self) -> Option<Severity> {
        self.diagnoses.iter().filter(|one| !one.is_refuted()).map(|one| one.severity).max().max(self.grounds.hidden)
    }

    /// Errors were read that no rule knows.
    pub fn has_unknown_errors(&self) -> bool {
        self.unexplained.iter().any(|one| one.level == Level::Error)
    }

    fn judged(&self) -> Verdict {
        let Grounds { readable, in_part, unsettled, .. } = self.grounds;
        match self.worst() {
            Some(Severity::Error | Severity::Critical) => Verdict::Failure,
            Some(Severity::Warning) => Verdict::Warning,
            // Nothing may be called healthy beside them.
            _ if self.has_unknown_errors() => Verdict::Warning,
            _ if in_part || unsettled || !readable => Verdict::Unknown,
            _ => Verdict::Healthy,
        }
    }

    /// Ranks follow the order, and incidents point only to what is there.
    fn renumber(&mut self) {
        let ranks = rank(&mut self.diagnoses, |one| one);
        let moves = |rank: &mut usize| ranks.get(rank).map(|now| *rank = *now).is_some();
        self.incidents.retain_mut(|incident| moves(&mut incident.root));
        self.incidents.iter_mut().for_each(|incident| incident.diagnoses.retain_mut(moves));
    }
}

impl Diagnosis {
    /// Does the present state speak against it?
    pub fn is_refuted(&self) -> bool {
        self.is_answered(Says::Refuted)
    }

    fn is_answered(&self, says: Says) -> bool {
        self.verified.as_ref().is_some_and(|answer| answer.says == says)
    }
}

/// Puts things in the order of their diagnoses and numbers these. Gives the new rank for each old one.
pub fn rank<T>(all: &mut Vec<T>, diagnosis: impl Fn(&mut T) -> &mut Diagnosis) -> BTreeMap<usize, usize> {
    let mut ordered: Vec<_> = all.drain(..).map(|mut one| (order(diagnosis(&mut one)), one)).collect();
    ordered.sort_by(|left, right| left.0.cmp(&right.0));
    all.extend(ordered.into_iter().map(|(_, one)| one));
    all.iter_mut().zip(1..).map(|(one, rank)| (std::mem::replace(&mut diagnosis(one).rank, rank), rank)).collect()
}

/// What holds before what is refuted, failures before warnings, causes before symptoms and both before what only may
/// happen, what is confirmed and what goes on first; then the worse, the surer, the wider, the earlier.
fn order(one: &Diagnosis) -> impl Ord + use<> {
    let failure = one.severity >= Severity::Error;
    let kind = match one.role {
        Some(Role::Cause) => 0,
        Some(_) => 1,
        None => 2,
    };
    (
        (one.is_refuted(), !failure),
        // Of what is mild, how mild it is counts more than where it comes from.
        if failure { None } else { Some(Reverse(one.severity)) },
        // Even a bare symptom of tonight matters more than a cause that was cured last month.
        one.long_over,
        kind,
        !one.is_answered(Says::Confirmed),
        one.in_service_since.is_some(),
        Reverse(one.severity),
        Reverse((one.confidence * 100.0).round() as i64),
        Reverse(one.explains.iter().filter(|explained| explained.count > 0).count()),
        one.began,
        (one.rule.clone(), one.node.clone()),
    )
}
