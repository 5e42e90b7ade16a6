//! Renders a recovery plan as HTML.

use galera_rca_diagnosis::plan::{Plan, Step, default_branch};
use maud::{Markup, html};

use super::blocks::{command_block, risk_badge};
use super::labels::stage_heading;

/// Renders the numbered steps of a plan, grouped by stage.
pub(super) fn render_plan(plan: &Plan) -> Markup {
    let numbered: Vec<(usize, &Step)> = (1..).zip(&plan.steps).collect();
    html! {
        p.hint { (plan.situation) }
        @for obstacle in &plan.obstacles { p { (obstacle) } }
        @for steps in numbered.chunk_by(|(_, left), (_, right)| left.stage == right.stage) {
            @if let Some((number, first)) = steps.first() {
                section.stage {
                    h3 { (stage_heading(first.stage)) }
                    ol.steps start=(number) { @for (_, step) in steps { li { (render_step(step)) } } }
                }
            }
        }
        @if let Some(branch) = default_branch(&plan.steps) {
            p { (branch.text) }
            ul { @for step in &branch.steps { li { (render_step(step)) } } }
        }
        @if !plan.prevention.is_empty() {
            h3 { "Prevention" }
            ul { @for advice in &plan.prevention { li { (advice) } } }
        }
    }
}

fn render_step(step: &Step) -> Markup {
    html! {
        @if !step.on.is_empty() { "On " b { (step.on) } ": " }
        (step.text) (risk_badge(step.risk))
        @for run in &step.run { (command_block(run)) }
        @if !step.paste.is_empty() { (command_block(&step.paste)) }
        @if !step.check.is_empty() { p.check { b { (step.check_lead_in()) " " } (step.check) "." } }
        @if let Some(postcondition) = &step.postcondition { (command_block(&postcondition.run)) }
        @for branch in step.own_branches() {
            p { (branch.text) }
            @if !branch.steps.is_empty() { ul { @for step in &branch.steps { li { (render_step(step)) } } } }
        }
    }
}
