//! Decides which faults a plan repairs, before their diagnoses are written, and hands them to the planner.

use std::collections::BTreeMap;

use galera_rca_document::explanation::FaultKind;
use galera_rca_document::{ConfidenceLevel, Diagnosis, Source};
use galera_rca_plan::fault::{Basis, OpenFault, Recurrence, RemedyStep};
use galera_rca_readiness::Obstacle;
use galera_rca_rules::schema::{RemedyKind, ResolvedBy, Risk, Role, Severity};
use galera_rca_rules::tables::{TakesEffect, procedures_against};
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;

use super::explanation::{independent_faults, is_cause};
use crate::group::faults::Fault;

/// What an analysis has found to be in need of repair. The faults have no checks, and are not yet placed on a cluster.
#[derive(Debug, Default)]
pub(crate) struct OpenFaults {
    /// Every open fault with all of its remedies, in rank order.
    pub all: Vec<OpenFault>,
    /// The faults that the plan repairs, with the remedies that it may use.
    pub planned: Vec<OpenFault>,
    /// The failures that `--min-severity` hides. They are ranked after the last diagnosis of the document.
    pub unlisted: Vec<Diagnosis>,
    pub obstacles: Vec<Obstacle>,
    /// The members that must keep running until the TLS files are repaired.
    pub unsafe_to_restart: Vec<NodeId>,
    /// The read-only steps that belong to no fault, such as those for the leads.
    pub inspections: Vec<RemedyStep>,
    /// The nodes that the uncorrected failures in the logs keep out of service, by the rank of the failure.
    pub nodes_kept_out: BTreeMap<usize, Vec<NodeId>>,
    /// Whether there is a failure that the other commands report too, and not only an error in the files of `check`.
    pub is_cluster_failure: bool,
}

/// The part that a fault has in the plan.
#[derive(Clone, Copy)]
pub(super) enum Part {
    /// It is over, refuted, explained by another fault or too mild.
    None,
    /// All of its remedies apply.
    Repaired,
    /// Another fault has caused it, so only its remedies for the data and the servers apply.
    Consequence,
    /// It is the effect of a cause that `verify` has found to be gone, so only a start is left to do.
    Corrected,
    /// It is a symptom, whose fixes only guess at the cause.
    Guess {
        /// Another fault of the plan is a cause.
        has_cause: bool,
        /// Obstacles in the files keep all of its nodes out.
        is_explained_by_files: bool,
    },
}

/// Returns the part of each of the `ranked` faults. A plan repairs the failures or, without any, the warnings about
/// servers.
pub(super) fn choose_parts(ranked: &[Fault<'_>], obstacles: &[Obstacle]) -> Vec<Part> {
    let mut selected = independent_faults(ranked, Severity::Error);
    if selected.is_empty() {
        selected = independent_faults(ranked, Severity::Warning);
        selected.retain(|(_, Fault { root, .. })| {
            let is_latent_fault = root.scope.obstacle.as_ref().is_some_and(|obstacle| obstacle.is_certain);
            matches!(root.source, Source::Log | Source::Stall) || root.role == Some(Role::Cause) || is_latent_fault
        });
    }
    if selected.is_empty() {
        let is_unfinished = |(_, first): &(usize, &Fault<'_>)| first.root.scope.tags.contains(&Tag::UnfinishedChange);
        selected.extend(ranked.iter().enumerate().take(1).filter(is_unfinished));
    }

    let has_cause = selected.iter().any(|(_, fault)| is_cause(fault));
    let is_kept_out = |node: &NodeId| obstacles.iter().flat_map(|obstacle| &obstacle.keeps_out).any(|own| own == node);
    let mut parts = vec![Part::None; ranked.len()];
    for (index, fault) in selected {
        let root = &fault.root;
        let is_observed_effect = root.source == Source::Status && root.role.is_none() && root.scope.obstacle.is_none();
        parts[index] = if !is_cause(fault) && root.source != Source::Check && has_removed_cause(fault, ranked) {
            Part::Corrected
        } else if fault.is_consequence {
            Part::Consequence
        } else if index > 0 && (root.role == Some(Role::Symptom) || is_observed_effect) {
            Part::Guess { has_cause, is_explained_by_files: fault.nodes().iter().all(is_kept_out) }
        } else {
            Part::Repaired
        };
    }
    parts
}

/// Returns whether each node of `effect` had a cause in its log whose condition is met now.
fn has_removed_cause(effect: &Fault<'_>, ranked: &[Fault<'_>]) -> bool {
    let removed = Vec::from_iter(ranked.iter().filter(|fault| fault.is_refuted() && is_cause(fault)));
    let nodes = effect.nodes();
    nodes.iter().next().is_some() && nodes.iter().all(|node| removed.iter().any(|cause| cause.nodes().contains(node)))
}

/// Returns what the planner decides on, or `None` if the fault is over. [`add`] supplies the sentences.
pub(super) fn describe(fault: &Fault<'_>, rank: usize) -> Option<OpenFault> {
    let root = &fault.root;
    root.is_open().then(|| OpenFault {
        rank,
        basis: match root.source {
            Source::Model => Basis::Effect,
            Source::Stall => Basis::Stall,
            Source::Compare => Basis::Comparison,
            Source::Log | Source::Check | Source::Status => Basis::Finding,
        },
        is_corrected: fault.is_corrected,
        follows_error: root.observed.follows_error,
        recurrence: recurrence(fault),
        is_failure: root.severity >= Severity::Error,
        nodes: fault.nodes().iter().cloned().collect(),
        are_nodes_known: root.observed.node.is_some() || fault.adopted_cause().is_some(),
        observed_by: root.observed.observed_by.clone(),
        last_seen: root.observed.latest.map(|(_, end)| end),
        last_own_line: root.scope.last_own_line,
        difference: root.scope.difference.clone(),
        ..OpenFault::default()
    })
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

/// Adds a fault to `open`, with the title and the remedies that were `written` for it. Faults must be added in rank order.
pub(super) fn add(open: &mut OpenFaults, mut fault: OpenFault, part: Part, written: &Diagnosis) {
    complete_from_diagnosis(&mut fault, written);
    open.all.push(fault.clone());

    match part {
        Part::None => return,
        Part::Repaired => {}
        Part::Corrected => fault.is_corrected = true,
        Part::Consequence => {
            use RemedyKind::{Alternative, Fix, Investigate};
            fault.remedies.retain(|remedy| !matches!(remedy.kind, Fix | Alternative | Investigate));
        }
        Part::Guess { has_cause, is_explained_by_files } => {
            // A guess would only distract from a known cause. Without one, one guess for each node is enough.
            if has_cause || has_fix_for_same_nodes(&open.planned, &fault) {
                fault.remedies.retain(|remedy| {
                    !matches!(remedy.kind, RemedyKind::Fix | RemedyKind::Alternative)
                        || (remedy.then.is_some() && !is_explained_by_files)
                });
            }
        }
    }
    open.planned.push(fault);
}

/// Gives a fault the title, the remedies and the properties of the diagnosis that was `written` for it.
fn complete_from_diagnosis(fault: &mut OpenFault, written: &Diagnosis) {
    fault.title.clone_from(&written.title);
    // An outage without a known cause has no remedy besides the steps that the planner derives from the states.
    if fault.basis != Basis::Effect {
        fault.remedies.clone_from(&written.remedy);
    }
    for remedy in &mut fault.remedies {
        remedy.restores_link = remedy.kind == RemedyKind::Fix && written.tags.contains(&Tag::BrokenLink);
    }
    fault.prevention = prevention(written);

    fault.is_proven = is_proven(written);
    fault.is_missing_bootstrap = written.tags.contains(&Tag::MissingBootstrap);
    fault.is_inconsistency = written.tags.contains(&Tag::Inconsistency);
    fault.is_shortage = written.tags.contains(&Tag::Shortage);
    fault.is_death = written.tags.contains(&Tag::ServerDeath);
    fault.explains_lost_contact = written.kind == FaultKind::Cause
        && written.tags.contains(&Tag::Departure)
        && !written.tags.contains(&Tag::QuorumLost);
    fault.changes_tls_files = changes_tls_files(&fault.remedies, written.tags.contains(&Tag::Tls));
}

/// Returns whether one of the `planned` faults has a fix for exactly the nodes of `fault`.
fn has_fix_for_same_nodes(planned: &[OpenFault], fault: &OpenFault) -> bool {
    let on_same_nodes = planned.iter().filter(|earlier| earlier.nodes == fault.nodes);
    on_same_nodes.flat_map(|earlier| &earlier.remedies).any(|remedy| remedy.kind == RemedyKind::Fix)
}

/// Returns whether a diagnosis names a cause and its node with high confidence. One node sees only its own end of a
/// connection, and only its own rows, so the facts of the others must confirm a fault of either.
fn is_proven(diagnosis: &Diagnosis) -> bool {
    let is_certain = diagnosis.confidence_level == ConfidenceLevel::High && diagnosis.node_known;
    let is_cause = diagnosis.role == Some(Role::Cause) && !diagnosis.follows_error;

    let needs_network = diagnosis.fails.as_ref().is_some_and(|failed| failed.condition().needs_network);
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
