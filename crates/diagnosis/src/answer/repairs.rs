//! Decides which faults a plan repairs, and which of their remedies it may use.

use galera_rca_document::{ConfidenceLevel, Diagnosis, Source};
use galera_rca_plan::fault::{Basis, OpenFault, Recurrence, RemedyStep};
use galera_rca_rules::schema::{RemedyKind, ResolvedBy, Risk, Role, Severity};
use galera_rca_rules::tables::{TakesEffect, procedures_against};
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;

use super::Facts;
use crate::diagnose::kind::{independent_faults, is_cause};
use crate::group::faults::{Fault, FaultKind};

/// Returns the faults that a plan repairs, in rank order. They have no checks, and are not yet placed on a cluster.
pub(crate) fn faults_to_repair(facts: &Facts<'_>) -> Vec<OpenFault> {
    let selected = select(&facts.faults);
    let has_cause = selected.iter().any(|(_, fault)| is_cause(fault));
    let is_kept_out = |node: &NodeId| facts.obstacles.iter().any(|obstacle| obstacle.keeps_out.contains(node));
    let is_fix = |remedy: &RemedyStep| matches!(remedy.kind, RemedyKind::Fix | RemedyKind::Alternative);

    let mut planned = Vec::new();
    for (index, fault) in selected.into_iter().filter(|(_, fault)| fault.root.is_open()) {
        let (root, mut open) = (&fault.root, open_fault(fault, &facts.diagnoses[index]));
        let is_observed_effect = root.source == Source::Status && root.role.is_none() && root.scope.obstacle.is_none();
        let is_guess = index > 0 && (root.role == Some(Role::Symptom) || is_observed_effect);

        if is_effect_of_removed_cause(fault, &facts.faults) {
            open.is_corrected = true;
        } else if fault.is_consequence {
            // The data that it has changed is still restored.
            open.remedies.retain(|remedy| !is_fix(remedy) && remedy.kind != RemedyKind::Investigate);
        } else if is_guess && (has_cause || has_fix_for_same_nodes(&planned, &open)) {
            // A guess would only distract from a known cause. Without one, one guess for each node is enough.
            let is_explained_by_files = open.nodes.iter().all(is_kept_out);
            open.remedies.retain(|remedy| !is_fix(remedy) || (remedy.then.is_some() && !is_explained_by_files));
        }
        planned.push(open);
    }
    planned
}

/// Returns the independent failures or, without any, the warnings about servers. Each has its index in `ranked`.
fn select<'f, 'a>(ranked: &'f [Fault<'a>]) -> Vec<(usize, &'f Fault<'a>)> {
    let mut selected = independent_faults(ranked, Severity::Error);
    if selected.is_empty() {
        selected = independent_faults(ranked, Severity::Warning);
        selected.retain(|(_, Fault { root, .. })| {
            let is_latent_fault = root.scope.obstacle.as_ref().is_some_and(|obstacle| obstacle.is_certain);
            matches!(root.source, Source::Log | Source::Stall) || root.role == Some(Role::Cause) || is_latent_fault
        });
    }
    if selected.is_empty() {
        selected
            .extend(ranked.iter().enumerate().take(1).filter(|(_, first)| first.root.has_tag(Tag::UnfinishedChange)));
    }
    selected
}

/// Returns whether each node of a fault had a cause in its log that `verify` has found to be gone. Only a start is then
/// left to do.
fn is_effect_of_removed_cause(effect: &Fault<'_>, ranked: &[Fault<'_>]) -> bool {
    let removed = Vec::from_iter(ranked.iter().filter(|fault| fault.is_refuted() && is_cause(fault)));
    let had_removed_cause = |node: &NodeId| removed.iter().any(|cause| cause.nodes().contains(node));
    let (nodes, is_effect) = (effect.nodes(), !is_cause(effect) && effect.root.source != Source::Check);
    is_effect && nodes.iter().next().is_some() && nodes.iter().all(had_removed_cause)
}

/// Returns an open fault as the planner takes it, with all remedies of its `diagnosis`.
pub(crate) fn open_fault(fault: &Fault<'_>, diagnosis: &Diagnosis) -> OpenFault {
    let (root, has_tag) = (&fault.root, |tag| diagnosis.tags.contains(&tag));
    let basis = match root.source {
        Source::Model => Basis::Effect,
        Source::Stall => Basis::Stall,
        Source::Compare => Basis::Comparison,
        Source::Log | Source::Check | Source::Status => Basis::Finding,
    };

    // An outage without a known cause has no remedy besides the steps that the planner derives from the states.
    let mut remedies = if basis == Basis::Effect { Vec::new() } else { diagnosis.remedy.clone() };
    for remedy in &mut remedies {
        remedy.restores_link = remedy.kind == RemedyKind::Fix && has_tag(Tag::BrokenLink);
    }

    OpenFault {
        rank: diagnosis.rank,
        title: diagnosis.title.clone(),
        basis,
        is_corrected: fault.is_corrected,
        follows_error: root.observed.follows_error,
        recurrence: recurrence(fault),
        is_failure: root.severity >= Severity::Error,
        nodes: diagnosis.nodes().cloned().collect(),
        are_nodes_known: diagnosis.node_known,
        observed_by: root.observed.observed_by.clone(),
        last_seen: root.observed.latest.map(|(_, end)| end),
        last_own_line: root.scope.last_own_line,
        difference: root.scope.difference.clone(),
        prevention: prevention(diagnosis),
        is_proven: is_proven(fault, diagnosis),
        is_missing_bootstrap: has_tag(Tag::MissingBootstrap),
        is_inconsistency: has_tag(Tag::Inconsistency),
        is_shortage: has_tag(Tag::Shortage),
        is_death: has_tag(Tag::ServerDeath),
        explains_lost_contact: fault.kind == FaultKind::Cause && has_tag(Tag::Departure) && !has_tag(Tag::QuorumLost),
        changes_tls_files: changes_tls_files(&remedies, has_tag(Tag::Tls)),
        remedies,
        ..OpenFault::default()
    }
}

fn recurrence(fault: &Fault<'_>) -> Recurrence {
    let root = &fault.root;
    let lasts = root.scope.resolved_by == Some(ResolvedBy::Setting)
        || root.scope.fails.is_some()
        || root.has_tag(Tag::Shortage)
        || fault.obstacle().is_some_and(|obstacle| obstacle.is_certain);
    if root.has_tag(Tag::StartTimeout) {
        Recurrence::Timeout
    } else if lasts && !fault.is_corrected {
        Recurrence::Certain
    } else {
        Recurrence::Possible
    }
}

/// Returns whether one of the `planned` faults has a fix for exactly the nodes of `fault`.
fn has_fix_for_same_nodes(planned: &[OpenFault], fault: &OpenFault) -> bool {
    let on_same_nodes = planned.iter().filter(|earlier| earlier.nodes == fault.nodes);
    on_same_nodes.flat_map(|earlier| &earlier.remedies).any(|remedy| remedy.kind == RemedyKind::Fix)
}

/// Returns whether a diagnosis names a cause and its node with high confidence. One node sees only its own end of a
/// connection, and only its own rows, so the facts of the others must confirm a fault of either.
fn is_proven(fault: &Fault<'_>, diagnosis: &Diagnosis) -> bool {
    let is_certain = diagnosis.confidence_level == ConfidenceLevel::High && diagnosis.node_known;
    let is_cause = diagnosis.role == Some(Role::Cause) && !diagnosis.follows_error;

    let needs_network = fault.fails().is_some_and(|failed| failed.condition().needs_network);
    let is_between_nodes = needs_network || diagnosis.tags.contains(&Tag::Inconsistency);
    is_certain && is_cause && (!is_between_nodes || diagnosis.verified.is_some())
}

/// Returns whether `remedies` may replace a file that a running server must then load.
fn changes_tls_files(remedies: &[RemedyStep], is_about_tls: bool) -> bool {
    if let Some(repair) = remedies.iter().find_map(|remedy| remedy.repair.as_ref()) {
        return repair.takes_effect == TakesEffect::AfterTlsReload;
    }
    let needs_restart = remedies.iter().any(|fix| fix.kind == RemedyKind::Fix && fix.risk >= Risk::Restart);
    remedies.iter().any(|remedy| remedy.kind == RemedyKind::ReloadTls) || (is_about_tls && !needs_restart)
}

/// Returns the prevention advice of a diagnosis, and the built-in procedures that cover it.
fn prevention(diagnosis: &Diagnosis) -> Vec<String> {
    let remedies = diagnosis.remedy.iter().filter(|remedy| remedy.kind == RemedyKind::Prevention);
    let related = procedures_against(&diagnosis.rule);
    let related = related.map(|procedure| format!("{}: see `galera-rca runbook {}`.", procedure.title, procedure.id));
    remedies.map(|remedy| remedy.step.clone()).chain(related).collect()
}
