//! Combines the descriptions of the findings of one fault. Its [`CauseSource`] decides whose words state the cause.

use galera_rca_document::check::CheckSpec;
use galera_rca_document::{Evidence, EvidenceRole, FoldedSymptom, RemedyStep, Source};
use galera_rca_readiness::repair::Change;
use galera_rca_readiness::{NodeConfig, Requirement};
use galera_rca_rules::schema::{RemedyKind, Risk, Severity};
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::{NodeId, NodeList};
use galera_rca_text::prose::format_name_list;

use crate::description::{CauseText, Description};
use crate::finding::Finding;
use crate::group::faults::{CauseSource, Fault};

/// The text of a fault, with the evidence and the repairs of all its findings.
pub(super) struct FaultText {
    pub description: Description,
    pub symptoms: Vec<FoldedSymptom>,
}

impl FaultText {
    /// Describes `fault`. The fix of a confirming check is more specific than that of a log rule, so it comes first.
    pub(super) fn new(fault: &Fault<'_>) -> Self {
        let mut checks = Vec::from_iter(&fault.confirmations);
        if fault.is_overruled {
            checks.sort_by_key(|check| check.severity < Severity::Error);
        }
        let checks = Vec::from_iter(checks.into_iter().map(Finding::describe));

        let own = fault.root.describe();
        let mut description = match fault.cause_source() {
            CauseSource::Rule => with_remarks(own, fault),
            CauseSource::Obstacles => Description { cause: causes_of(&checks), ..with_remarks(own, fault) },
            CauseSource::Check(check) => of_overruling_check(own, check, &fault.nodes()),
            CauseSource::Alternative(spec) => of_alternative(own, spec, &fault.nodes()),
        };

        for check in checks {
            description.tags.extend(check.tags.iter().filter(|tag| **tag == Tag::CopiedIdentity));
            add_supporting_lines(&mut description.evidence, check.evidence);
            for fix in check.remedy {
                prefer_fix(&mut description.remedy, fix);
            }
        }

        let mut symptoms = fault.root.observed.explains.clone();
        for symptom in &fault.symptoms {
            let Self { description: Description { title, tags, evidence, .. }, symptoms: further } = Self::new(symptom);
            add_supporting_lines(&mut description.evidence, evidence);
            let (rule, node, count) = (symptom.root.rule.to_owned(), symptom.nodes(), symptom.root.observed.count);
            symptoms.push(FoldedSymptom { rule, tags, title, node, count, first: None });
            symptoms.extend(further);
        }
        Self { description, symptoms }
    }
}

/// Returns the rule's `own` description, with what the current files add to it.
fn with_remarks(mut own: Description, fault: &Fault<'_>) -> Description {
    let root = &fault.root;
    let intended = root.scope.fails.as_ref().and_then(Requirement::intended_option);
    if let Some(name) = intended.filter(|_| root.source == Source::Log) {
        own.cause.remarks.push(format!("It is probably a misspelling of {name}."));
    }

    // An obstacle has no effect only while its nodes are in service.
    let is_latent = fault.effect.is_none() && root.scope.obstacle.as_ref().is_some_and(|obstacle| obstacle.is_certain);
    if is_latent && root.severity == Severity::Warning {
        own.title = format!("{} will not rejoin after a restart: {}", fault.nodes(), own.title);
    }

    if fault.is_corrected {
        let (nodes, statement) = (fault.nodes(), &own.cause.statement);
        own.cause.statement =
            format!("The current files of {nodes} no longer have the fault that the log reports: {statement}");
        own.verify.clear();
    }
    own
}

/// Returns the causes of `checks`, each once.
fn causes_of(checks: &[Description]) -> CauseText {
    let mut causes = Vec::from_iter(checks.iter().map(|check| check.cause.complete()));
    causes.dedup();
    causes.join(" ").into()
}

/// Returns the description of a `check` that all `nodes` fail, with the evidence of the rule's `own` one.
fn of_overruling_check(own: Description, check: &Finding<'_>, nodes: &NodeList) -> Description {
    let Description { title, cause, why, impact, verify, maturity, .. } = check.describe();
    let others = Vec::from_iter(nodes.iter().filter(|node| check.nodes().all(|own| own != *node)));
    let listed = NodeList::from_iter(others.iter().copied());
    let title = if others.is_empty() { title } else { format!("{title} (also on {listed})") };

    let mut cause = CauseText::from(cause.complete());
    if others.iter().any(|node| !cause.statement.contains(node.name())) {
        cause.remarks.push(format!("The same fault is on {}.", format_name_list(&others)));
    }
    Description { title, cause, why, impact, verify, maturity, alternatives: Vec::new(), remedy: Vec::new(), ..own }
}

/// Returns the description of the alternative with the check `spec`, whose condition `nodes` fail. Its repair replaces that
/// of the usual cause.
fn of_alternative(mut own: Description, spec: &CheckSpec, nodes: &NodeList) -> Description {
    let index = own.alternatives.iter().position(|alternative| spec.is_same_check(&alternative.spec));
    let Some((index, condition)) = index.zip(spec.condition.as_ref()) else { return own };
    let (alternative, definition) = (own.alternatives.remove(index), condition.definition());
    let fill = |text: &Option<String>| text.as_deref().unwrap_or_default().replace("{node}", &nodes.to_string());

    let of_rule = own.remedy.iter().find(|remedy| remedy.step == alternative.repair).cloned();
    let repair = of_rule.unwrap_or_else(|| RemedyStep::new(RemedyKind::Fix, Risk::Low, fill(&definition.repair)));
    own.remedy.retain(|remedy| remedy.kind == RemedyKind::Rebuild);
    own.remedy.insert(0, RemedyStep { kind: RemedyKind::Fix, ..repair });

    let why = format!("The same message is logged if this is not true: {}", definition.requirement);
    Description { title: fill(&definition.title), cause: alternative.cause.into(), why, ..own }
}

fn add_supporting_lines(evidence: &mut Vec<Evidence>, mut lines: Vec<Evidence>) {
    lines.retain(|line| !evidence.contains(line));
    evidence.extend(lines.into_iter().map(|line| Evidence { role: EvidenceRole::Supports, ..line }));
}

/// Returns `remedy`, or the fact that refutes it if it would set an option of `nodes` to its present value. A restart that
/// it needs remains, because the running server may not have read the file.
pub(super) fn unless_refuted(mut remedy: RemedyStep, nodes: &NodeList, configurations: &[NodeConfig]) -> RemedyStep {
    let Some((option, value)) = remedy.sets.as_ref().filter(|_| remedy.repair.is_none()) else { return remedy };
    let has_value = |node: &NodeId| {
        configurations.iter().any(|files| NodeId::new(&files.name) == *node && files.has_value(option, value))
    };
    if !nodes.iter().all(has_value) {
        return remedy;
    }

    let fact = format!(
        "The option files of {nodes} already have {option}={value}, so the known repair applies only if the running \
         server has another value."
    );
    let Some(then) = &mut remedy.then else { return RemedyStep::new(RemedyKind::Investigate, Risk::None, fact) };
    (remedy.step, then.fix_text) = (format!("{fact} {}", then.action.describe()), fact);
    remedy
}

/// Puts the `fix` of a check before the `remedies` of a log rule. The repair of an obstacle replaces the rule's fix, which
/// was written without the files.
fn prefer_fix(remedies: &mut Vec<RemedyStep>, mut fix: RemedyStep) {
    let is_guess = |remedy: &RemedyStep| {
        remedy.repair.is_none() && matches!(remedy.kind, RemedyKind::Fix | RemedyKind::Alternative)
    };
    // The rule knows whether the server has run in a way that makes this change a risk to its data.
    if fix.repair.is_some()
        && remedies.iter().find(|remedy| is_guess(remedy)).is_some_and(|guess| guess.risk == Risk::DataLoss)
    {
        fix.risk = Risk::DataLoss;
    }

    let has_repair = remedies.iter().any(|remedy| remedy.repair.is_some());
    match (fix.repair.as_ref().map(|repair| &repair.change), remedies.iter().position(is_guess)) {
        (None | Some(Change::Manual { .. }), Some(index))
            if !has_repair && (fix.repair.is_some() || fix.paste.is_empty()) =>
        {
            let RemedyStep { run, example, values, .. } = remedies.remove(index);
            (fix.run, fix.example, fix.values) = (run, example, values);
        }
        (Some(Change::Manual { .. }), _) | (None, None) => {}
        (Some(_), _) => remedies.retain(|remedy| !is_guess(remedy)),
        (None, Some(_)) if fix.paste.is_empty() => {}
        (None, Some(index)) => remedies[index].kind = RemedyKind::Alternative,
    }

    if fix.repair.is_none() || remedies.iter().all(|other| other.repair != fix.repair) {
        remedies.insert(remedies.iter().take_while(|other| other.repair.is_some()).count(), fix);
    }
}
