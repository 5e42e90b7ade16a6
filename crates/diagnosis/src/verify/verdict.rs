//! Evaluates the results of the checks of one diagnosis.

use galera_rca_document::{CheckOutcome, CheckResult, DiagnosisCheck};

/// Returns whether a check has confirmed a claim about the present state of a host.
pub(crate) fn confirms_claim(check: &DiagnosisCheck) -> bool {
    check.spec.claim.is_some() && check.answer.as_ref().is_some_and(|answer| answer.result == CheckResult::Confirmed)
}

/// Combines the results of the checks that have an expected outcome. One confirmation is enough, but refuting requires
/// that none is unclear or was skipped. Returns `None` if no such check has a result.
pub(crate) fn combined_outcome(checks: &[DiagnosisCheck]) -> Option<CheckOutcome> {
    let mut outcomes = Vec::new();
    for check in checks {
        let spec = &check.spec;
        let is_decisive = spec.claim.is_some() || spec.confirmed_by.is_some() || spec.refuted_by.is_some();
        if is_decisive {
            outcomes.extend(check.answer.as_ref());
        }
    }
    for result in [CheckResult::Confirmed, CheckResult::Unclear, CheckResult::NotRun, CheckResult::Refuted] {
        if let Some(&outcome) = outcomes.iter().find(|outcome| outcome.result == result) {
            return Some(CheckOutcome { output: Vec::new(), ..outcome.clone() });
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use galera_rca_document::check::CheckSpec;

    use super::*;

    fn check(result: CheckResult, is_decisive: bool) -> DiagnosisCheck {
        let spec = CheckSpec { confirmed_by: is_decisive.then(|| "x".to_owned()), ..CheckSpec::default() };
        let answer = Some(CheckOutcome { result, why: String::new(), output: Vec::new() });
        DiagnosisCheck { answer, spec, ..DiagnosisCheck::default() }
    }

    fn combined(checks: &[(CheckResult, bool)]) -> Option<CheckResult> {
        let checks: Vec<DiagnosisCheck> =
            checks.iter().map(|(result, is_decisive)| check(*result, *is_decisive)).collect();
        combined_outcome(&checks).map(|answer| answer.result)
    }

    #[test]
    fn one_check_confirms_but_refuting_takes_all() {
        use CheckResult::{Confirmed, NotRun, Refuted, Unclear};
        assert_eq!(combined(&[(Refuted, true), (NotRun, true), (Confirmed, true)]), Some(Confirmed));
        assert_eq!(combined(&[(Refuted, true), (Refuted, true)]), Some(Refuted));
        assert_eq!(combined(&[(Refuted, true), (NotRun, true)]), Some(NotRun));
        assert_eq!(combined(&[(Refuted, true), (Unclear, true)]), Some(Unclear));
        assert_eq!(
            combined(&[(Refuted, true), (Unclear, false)]),
            Some(Refuted),
            "a check without an expected outcome is ignored"
        );
        assert_eq!(combined(&[(Unclear, false)]), None);
    }
}
