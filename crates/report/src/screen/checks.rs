//! Adds CHECK and RESULT. CHECK only ever shows a read-only command.

use super::layout::Priority::{Check, Explanation, Fact, Stock};
use super::layout::{Paragraph, TextKind};
use super::{FirstScreen, MAX_LISTED};
use crate::labels::describe_location;
use crate::summary;
use galera_rca_document::{CheckResult, CommandKind, Diagnosis, DiagnosisCheck, run_on_label};
use galera_rca_plan::FixOutline;
use galera_rca_rules::schema::RunOn;

impl FirstScreen<'_> {
    /// Adds what the checks of a diagnosis have shown, if any have been answered.
    pub(super) fn add_check_result(&mut self, diagnosis: &Diagnosis) {
        if let Some(answer) = &diagnosis.verified {
            let repeats_cause = answer.result == CheckResult::Confirmed && diagnosis.cause.starts_with(&answer.why);
            let result =
                if repeats_cause { "Confirmed: the present facts show this cause".into() } else { answer.summary() };
            self.layout.add_text("RESULT", Fact, result);
        } else if let Some(observation) = find_observation(diagnosis) {
            self.layout.add_text("RESULT", Fact, format!("Ruled out now: {observation}"));
        }
    }

    /// Adds the check that confirms the cause, or else the one that shows that the fix has worked.
    pub(super) fn add_next_check(&mut self, diagnosis: &Diagnosis) {
        let document = self.document;
        // The check of a fault that is over cannot change FIX.
        if let Some(check) = document.next_check()
            && (!diagnosis.is_resolved() || document.has_only_logs())
        {
            self.add_check(check);
        } else if let Some(check) = &document.success_check {
            let command = Paragraph::command(&summary::introduce_success_check(check), &check.run);
            self.layout.add("CHECK", Explanation, command);
        }
    }

    /// Adds the causes of the open failure that `verify` has ruled out.
    pub(super) fn add_refuted_causes(&mut self) {
        let refuted = self.document.diagnoses.iter().filter(|other| other.is_refuted() && other.effect.is_some());
        for other in refuted.take(MAX_LISTED) {
            let Some(answer) = &other.verified else { continue };
            self.layout.add_text("RESULT", Fact, format!("{}. {}", other.title, answer.summary()));
        }
    }

    /// Adds the likely causes in order with their checks, and then their repairs under the same numbers.
    pub(super) fn add_likely_causes(&mut self, diagnosis: &Diagnosis) {
        let mut repairs = Vec::new();
        for (likely, number) in diagnosis.alternatives.iter().zip(1..) {
            let lead_in = format!("{number}. {} On {}:", likely.cause, describe_location(&likely.on));
            self.layout.add("CHECK", Check, Paragraph::command(&lead_in, &likely.check));
            if !likely.confirms.is_empty() {
                self.layout.add_text("CHECK", Check, format!("Confirmed if {}.", likely.confirms));
            }
            repairs.push(Paragraph::new(TextKind::Prose, format!("{number}. "), &likely.repair));
        }
        if let Some(likely) = diagnosis.alternatives.iter().find(|likely| !likely.lookup_command.is_empty()) {
            let lookup = Paragraph::command("To find the missing values, run:", &likely.lookup_command);
            self.layout.add("CHECK", Check, lookup);
        }

        if let Some(request) = self.document.fix.as_ref().and_then(FixOutline::request_for_evidence) {
            self.layout.add("FIX", Fact, Paragraph::command(&request.text, &request.lines.concat()));
            self.layout.add_text("FIX", Fact, "If you cannot, repair the cause that CHECK confirms:");
        }
        self.layout.add("FIX", Fact, repairs);
    }

    /// Adds a read-only command with the output that confirms the cause, and how to fill in its missing values.
    fn add_check(&mut self, check: &DiagnosisCheck) {
        if let Some((place, command)) = summary::verify_in_place_of(self.document, check) {
            self.layout.add("CHECK", Check, Paragraph::command(&place, &command));
            return self.layout.add_text("CHECK", Check, "Confirmed if its RESULT says so.");
        }

        let markers = Vec::from_iter(check.missing.iter().map(|name| format!("<{name}>")));
        let hint = match markers[..] {
            [] if check.node_variants.is_empty() => String::new(),
            [] => " (adapt the names)".to_owned(),
            _ => format!(" (replace {})", markers.join(", ")),
        };

        // With socket activation, a client would start a stopped server.
        let has_stopped_node = self.document.now.iter().any(|node| node.state.has_ended());
        let avoids_stopped =
            check.kind == CommandKind::Sql && check.on == run_on_label(RunOn::Every) && has_stopped_node;
        let place = if avoids_stopped { "every running node".into() } else { describe_location(&check.on) };
        let lead_in = format!("On {place}{hint}:");

        self.layout.add("CHECK", Check, Paragraph::command(&lead_in, &check.run));
        self.layout.add_text("CHECK", Check, check.confirmation());
        self.layout.add_text("CHECK", Stock, check.refutation());
        if !check.lookup_command.is_empty() {
            let lead_in = if markers.len() == 1 { "To find the value, run:" } else { "To find the values, run:" };
            self.layout.add("CHECK", Check, Paragraph::command(lead_in, &check.lookup_command));
        }
    }
}

/// Returns what a collection shows about a fault whose conditions are all met now.
fn find_observation(diagnosis: &Diagnosis) -> Option<&str> {
    let mut answers = diagnosis.verify.iter().filter_map(|check| check.answer.as_ref());
    let observation = answers.find(|answer| answer.result == CheckResult::Refuted)?;
    let is_complete = diagnosis.verify.iter().all(|check| check.answer.is_some() || check.condition.is_none());
    is_complete.then_some(&observation.why)
}
