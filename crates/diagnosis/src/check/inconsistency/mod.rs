//! Traces an inconsistency back to its origin: the change that only some nodes made, and the setting behind that.
//!
//! The rules see a skipped statement, a failed write-set and a lost vote as separate faults, often on different nodes.
//! [`trace`] combines them into one finding. A setting is named as the cause only if it tells the two sides apart, and if
//! the error names it or `rules/tables/settings.toml` links the two. Other differences are only candidates.

mod incomplete_sst;
mod origin;
mod text;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use galera_rca_document::{Effect, FoldedSymptom, Source};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::local_changes::{LocalChange, LocalChangeKind, Sst};
use galera_rca_model::cluster::votes::Ballot;
use galera_rca_model::ids::ClusterId;
use galera_rca_model::statement::{Statement, Subject};
use galera_rca_model::thresholds::SAME_EVENT_WINDOW;
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::schema::{Role, Severity};
use galera_rca_rules::tables::{SettingEffect, config_check};
use galera_rca_text::node_id::NodeId;

use crate::check::compare::{CatalogDifferences, differences_between};
use crate::check::setting_differences::{Difference, NodeSettings, may_change_definitions};
use crate::description::Description;
use crate::finding::{Finding, ObservedFault};

/// The check whose `explains` lists the rules that report an inconsistency without knowing its origin.
const SETTING_CHECK: &str = "setting-caused-inconsistency";

/// The rule for a row change that an applier skipped without a vote.
const SKIPPED_ROW_RULE: &str = "row-change-skipped";

/// The errors of a statement on objects that already differed, such as a missing table. No setting causes them.
const FOLLOW_UP_ERRORS: [u32; 15] =
    [1007, 1008, 1049, 1050, 1051, 1054, 1060, 1061, 1062, 1091, 1133, 1141, 1146, 1305, 1396];

/// Limits the candidates, so that a person can look at each.
const MAX_CANDIDATES: usize = 3;

/// The evidence besides the findings.
pub(crate) struct Sources<'a> {
    pub model: &'a ClusterModel<'a>,
    pub nodes: &'a [NodeSettings<'a>],
    /// The platform of each node, if any node is a container or pod.
    pub platforms: BTreeMap<NodeId, Platform>,
}

/// What is known about the origin of the present inconsistency. Names are not escaped.
struct Trace<'a> {
    /// The lost vote, unless all nodes are still members.
    vote: Option<Ballot<'a>>,
    /// The change that made the nodes differ, if a log shows it.
    change: Option<LocalChange<'a>>,
    /// The other changes in which the same nodes differ.
    further_changes: Vec<LocalChange<'a>>,
    /// The nodes that had the first error, and those that did not.
    failing: Vec<String>,
    succeeding: Vec<String>,
    /// That error as its code and message. A vote can have several.
    errors: Vec<(Option<u32>, String)>,
    /// An applier has skipped a row change.
    has_skipped_rows: bool,
    proof: Proof,
    /// How the catalogs differ, if they do although no statement failed.
    silent_differences: Option<CatalogDifferences>,
    /// The settings that are linked to the error.
    causes: Vec<Difference>,
    /// The other settings that tell the sides apart, most likely first.
    candidates: Vec<Difference>,
    /// Whether the settings of both sides are among the inputs.
    are_settings_known: bool,
    /// The SST with which the outvoted node was rebuilt after an earlier vote.
    earlier_rebuild: Option<Sst<'a>>,
}

/// What the catalogs say about a skipped statement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Proof {
    Equal,
    Unknown,
    Differs,
}

/// How a setting that differs relates to the inconsistency.
enum Link {
    Cause,
    /// It tells the sides apart, but nothing connects it with the error.
    Candidate,
    Unrelated,
}

/// Replaces the open findings about an inconsistency with one that has its origin. The settings that it names as the
/// cause are removed from `differences`.
pub(crate) fn trace<'a>(findings: &mut Vec<Finding<'a>>, differences: &mut Vec<Difference>, sources: &Sources<'_>) {
    incomplete_sst::trace(findings, sources);

    let has_open_fault = findings.iter().any(|finding| finding.is_open() && finding.severity >= Severity::Warning);
    if !has_open_fault && differences.is_empty() && sources.nodes.is_empty() {
        return;
    }

    let rules = config_check(SETTING_CHECK).map_or(&[][..], |check| &check.explains);
    let is_inconsistency = |finding: &Finding<'_>| finding.is_open() && rules.iter().any(|rule| rule == finding.rule);
    // With several clusters in the input, the nodes of the others keep their own findings.
    let is_open = |finding: &Finding<'_>| is_inconsistency(finding) && is_in_main_cluster(finding, sources.model);
    let open = Vec::from_iter(findings.iter().filter(|finding| is_open(finding)));

    let Some(mut trace) = Trace::find(&open, differences, sources) else { return };
    trace.link_settings(differences, sources);
    if open.is_empty() && !trace.is_failure() {
        return;
    }

    let is_harmless_now = trace.proof == Proof::Equal && trace.vote.is_none() && !trace.has_skipped_rows;
    if is_harmless_now {
        for finding in findings.iter_mut().filter(|finding| is_open(finding)) {
            finding.severity = finding.severity.min(Severity::Warning);
        }
    }

    let root = take_root(findings, &trace, |finding| is_open(finding) && trace.involves(finding));
    let Some(mut finding) = origin::explain(&trace, root, sources) else { return };
    if trace.is_failure() && trace.vote.is_none() {
        finding.severity = finding.severity.max(Severity::Error);
        finding.scope.effect = Some(Effect::DataAtRisk);
    }

    differences.retain(|difference| trace.blamed().iter().all(|blamed| blamed.name != difference.name));
    // The findings of the logs precede those of all other sources.
    let place = findings.partition_point(|other| other.source == Source::Log);
    findings.insert(place, finding);
}

/// Returns whether a finding is about a node of the main cluster.
fn is_in_main_cluster(finding: &Finding<'_>, model: &ClusterModel<'_>) -> bool {
    model.nodes_of(ClusterId::MAIN).any(|node| finding.involves(&node.id()))
}

/// Removes and returns the worst finding that `is_related` accepts. If `trace` has found an origin, the other related
/// findings are folded under it.
fn take_root<'a>(
    findings: &mut Vec<Finding<'a>>,
    trace: &Trace<'_>,
    is_related: impl Fn(&Finding<'_>) -> bool,
) -> Option<Finding<'a>> {
    let related = findings.iter().enumerate().filter(|(_, finding)| is_related(finding));
    let (index, _) = related.max_by_key(|(_, finding)| {
        let has_nodes_out = !finding.scope.nodes_out.is_empty();
        (has_nodes_out, finding.role == Some(Role::Cause), finding.severity, finding.observed.latest)
    })?;
    let mut root = findings.remove(index);

    if trace.change.is_some() || !trace.causes.is_empty() {
        for symptom in findings.extract_if(.., |finding| is_related(finding)) {
            absorb(&mut root, &symptom);
        }
    }
    Some(root)
}

/// Folds `symptom` under `root`.
fn absorb(root: &mut Finding<'_>, symptom: &Finding<'_>) {
    root.scope.nodes_out.extend_from_slice(&symptom.scope.nodes_out);
    root.severity = root.severity.max(symptom.severity);
    let ObservedFault { observed_by, explains, count, .. } = &symptom.observed;
    root.observed.observed_by.extend_from_slice(observed_by);
    root.observed.observed_by.sort();
    root.observed.observed_by.dedup();
    root.observed.explains.extend_from_slice(explains);
    let Description { title, tags, .. } = symptom.describe();
    let (rule, node) = (symptom.rule.to_owned(), symptom.observed.nodes());
    root.observed.explains.push(FoldedSymptom { rule, tags, title, node, count: *count, first: None });
}

impl<'a> Trace<'a> {
    /// Finds the vote and the change behind the `open` findings. Returns `None` if nothing suggests that the nodes differ.
    fn find(open: &[&Finding<'_>], differences: &[Difference], sources: &Sources<'a>) -> Option<Self> {
        let model = sources.model;
        let mut votes = if open.is_empty() { Vec::new() } else { model.votes() };
        let vote = votes.iter().rposition(|vote| is_during_outage(vote, open)).map(|index| votes.remove(index));

        let mut trace = Self {
            earlier_rebuild: vote.as_ref().and_then(|vote| find_earlier_rebuild(model, vote, &votes)),
            vote,
            change: None,
            further_changes: Vec::new(),
            failing: Vec::new(),
            succeeding: Vec::new(),
            errors: Vec::new(),
            has_skipped_rows: open.iter().any(|finding| finding.rule == SKIPPED_ROW_RULE),
            proof: Proof::Unknown,
            silent_differences: None,
            causes: Vec::new(),
            candidates: Vec::new(),
            are_settings_known: false,
        };

        trace.choose_change(sources);
        if let Some(change) = &trace.change {
            trace.failing = to_strings(&change.logged_by);
            trace.succeeding = to_strings(&change.unaffected);
            if let LocalChangeKind::Skipped { error, code, .. } = change.kind {
                trace.errors.push((code, error.to_owned()));
            }
        } else if open.is_empty() {
            trace.find_differing_definition(differences, sources)?;
        } else {
            trace.read_errors(open, sources);
        }
        Some(trace)
    }

    /// Chooses the first of the local changes that can have led to the vote, or else of those that the catalogs confirm.
    fn choose_change(&mut self, sources: &Sources<'a>) {
        let mut changes = sources.model.local_changes();
        if let Some(vote) = &self.vote {
            changes.retain(|change| has_same_sides(change, vote, sources.model));
        } else if self.has_skipped_rows {
            return;
        }

        let mut comparisons = BTreeMap::new();
        let mut judged =
            Vec::from_iter(changes.into_iter().map(|change| (prove(&change, sources, &mut comparisons), change)));

        let table = self.vote.as_ref().and_then(Ballot::affected_table);
        let concerns_vote = |change: &LocalChange<'_>| match (&change.kind, table) {
            (LocalChangeKind::Skipped { statement, .. }, Some(table)) => statement.concerns(table),
            (LocalChangeKind::Skipped { statement, .. }, None) => {
                self.vote.is_none() || statement.subject() != Subject::Account
            }
            // The log does not name the table that received the import, and the import alone has a rule of its own.
            (LocalChangeKind::Imported { .. }, _) => self.vote.is_some(),
        };
        let relevant = judged.iter().enumerate().filter(|(_, (_, change))| concerns_vote(change));
        let best = relevant.max_by_key(|(index, (proof, change))| (!is_follow_up(change), *proof, Reverse(*index)));
        let Some((index, _)) = best else { return };

        let (proof, change) = judged.remove(index);
        judged.retain(|(proof, other)| *proof != Proof::Equal && other.affected_now == change.affected_now);
        self.further_changes = judged.into_iter().map(|(_, other)| other).collect();
        (self.proof, self.change) = (proof, Some(change));
    }

    /// Takes the sides and the errors from the vote, or else from the lines of the `open` findings.
    fn read_errors(&mut self, open: &[&Finding<'_>], sources: &Sources<'_>) {
        let model = sources.model;
        let mut names = Vec::from_iter(model.nodes_of(ClusterId::MAIN).map(|node| node.name));
        names.extend(sources.nodes.iter().map(|node| node.name));
        names.sort_unstable();
        names.dedup();

        let has_logged_error =
            |name: &str| open.iter().any(|finding| finding.observed.observed_by.contains(&NodeId::new(name)));
        let voters = self.vote.as_ref().map(|vote| display_names(model, vote.voters(false))).unwrap_or_default();
        for name in names {
            let has_failed = if voters.is_empty() { has_logged_error(name) } else { voters.contains(&name) };
            if has_failed { &mut self.failing } else { &mut self.succeeding }.push(name.to_owned());
        }

        let lines = open.iter().flat_map(|finding| &finding.observed.evidence).map(|line| line.text.as_str());
        for line in self.vote.as_ref().and_then(|vote| vote.error).into_iter().chain(lines) {
            let code = line.split_once("Error_code: ").and_then(|(_, rest)| rest.get(..4)?.parse().ok());
            // The statement itself may mention any name.
            let message = line.split_once("' on query.").map_or(line, |(message, _)| message);
            self.errors.push((code, message.to_owned()));
        }
    }

    /// Finds the sides whose catalogs and settings both differ, although no statement failed. Returns `None` if there are none.
    fn find_differing_definition(&mut self, differences: &[Difference], sources: &Sources<'_>) -> Option<()> {
        let members =
            Vec::from_iter(sources.nodes.iter().filter(|node| node.running.is_some_and(|own| own.is_replicating())));
        for difference in differences.iter().filter(|difference| may_change_definitions(difference)) {
            let (odd, others): (Vec<&NodeSettings<'_>>, Vec<_>) =
                members.iter().partition(|node| difference.wrong_nodes().contains(&node.name));
            let Some((first, second)) = odd.first().zip(others.first()) else { continue };
            let found = differences_between(first.running?, second.running?);
            if found.objects.is_empty() && !found.has_other_accounts {
                continue;
            }
            let names = |nodes: &[&NodeSettings<'_>]| Vec::from_iter(nodes.iter().map(|node| node.name.to_owned()));
            (self.failing, self.succeeding) = (names(&odd), names(&others));
            (self.proof, self.silent_differences) = (Proof::Differs, Some(found));
            return Some(());
        }
        None
    }

    /// Divides the differences that tell the sides apart into causes and candidates.
    fn link_settings(&mut self, differences: &[Difference], sources: &Sources<'_>) {
        let is_known = |names: &[String]| sources.nodes.iter().any(|node| names.iter().any(|name| name == node.name));
        self.are_settings_known = is_known(&self.failing) && is_known(&self.succeeding);
        if matches!(self.change, Some(LocalChange { kind: LocalChangeKind::Imported { .. }, .. })) {
            return;
        }

        for difference in differences {
            match self.link_of(difference) {
                Link::Cause => self.causes.push(difference.clone()),
                Link::Candidate => self.candidates.push(difference.clone()),
                Link::Unrelated => {}
            }
        }

        self.narrow_causes();
        if self.silent_differences.is_some() {
            self.keep_candidates_for_definitions();
        }
        self.rank_candidates();
    }

    /// Decides whether a setting that differs is a cause, a candidate or neither.
    fn link_of(&self, difference: &Difference) -> Link {
        let is_listed =
            difference.spec.is_some_and(|spec| self.errors.iter().any(|(code, message)| spec.explains(*code, message)));

        match difference.effect() {
            // A filter makes the nodes differ even if all of them have it.
            Some(effect) if effect.keeps_rows_local() => {
                let table = self.vote.as_ref().and_then(Ballot::affected_table);
                let covers_table = table.is_none_or(|table| difference.filters(table));
                if is_listed && self.change.is_none() && covers_table { Link::Cause } else { Link::Unrelated }
            }
            Some(SettingEffect::SkipsRows) => {
                let is_on_failing_node =
                    difference.wrong_nodes().iter().any(|node| self.failing.iter().any(|failing| failing == node));
                if self.has_skipped_rows && is_on_failing_node { Link::Cause } else { Link::Unrelated }
            }
            Some(SettingEffect::Rejected) => Link::Unrelated,
            _ if !difference.separates(&self.failing, &self.succeeding) => Link::Unrelated,
            _ if is_listed || is_named_in_errors(difference, &self.errors) => Link::Cause,
            _ => Link::Candidate,
        }
    }

    /// Keeps the causes that an error names, if there are any, and drops those that only follow another variable.
    fn narrow_causes(&mut self) {
        // The error of one setting can also be listed for another.
        let errors = &self.errors;
        if self.causes.iter().any(|cause| is_named_in_errors(cause, errors)) && !self.has_skipped_rows {
            let others = Vec::from_iter(self.causes.extract_if(.., |cause| !is_named_in_errors(cause, errors)));
            self.candidates.splice(0..0, others);
        }

        // Some variables follow another one, as alter_algorithm follows old_alter_table. Only the one in the file can be
        // removed.
        let entry = |difference: &Difference| difference.spec.map(|spec| &spec.names);
        let in_files = Vec::from_iter(self.causes.iter().filter(|cause| cause.is_in_option_file()).map(entry));
        self.causes
            .retain(|cause| cause.is_in_option_file() || cause.spec.is_none() || !in_files.contains(&entry(cause)));
    }

    /// Keeps the candidates that can make definitions differ although no statement fails.
    fn keep_candidates_for_definitions(&mut self) {
        self.candidates.retain(may_change_definitions);
        // A setting that is known to change definitions is more likely than one about which nothing is known.
        let is_known = |candidate: &Difference| candidate.effect() == Some(SettingEffect::Definitions);
        if self.candidates.iter().any(is_known) {
            self.candidates.retain(is_known);
        }
    }

    /// Keeps the candidates whose names share the most words with the errors, the statement and the differing
    /// definitions.
    fn rank_candidates(&mut self) {
        let mut texts = Vec::from_iter(self.errors.iter().map(|(_, message)| message.to_lowercase()));
        texts.extend(self.statement().map(|statement| statement.to_string().to_lowercase()));
        if let Some(differences) = &self.silent_differences {
            texts.extend(differences.details.iter().map(|detail| detail.to_lowercase()));
        }

        self.candidates
            .sort_by_key(|candidate| (Reverse(count_shared_words(&candidate.name, &texts)), candidate.spec.is_none()));
        self.candidates.truncate(MAX_CANDIDATES);
    }

    fn statement(&self) -> Option<&Statement> {
        match &self.change.as_ref()?.kind {
            LocalChangeKind::Skipped { statement, .. } => Some(statement),
            LocalChangeKind::Imported { .. } => None,
        }
    }

    /// Returns the settings that the plan corrects: the causes, or else the candidates if the same statement had different
    /// results on nodes that were equal before.
    fn blamed(&self) -> &[Difference] {
        let points_to_setting = self.silent_differences.is_some()
            || (self.statement().is_some() && !self.change.as_ref().is_some_and(is_follow_up));
        if self.causes.is_empty() && points_to_setting { &self.candidates } else { &self.causes }
    }

    /// Returns whether the nodes are known to differ now.
    fn is_failure(&self) -> bool {
        let is_explained = !self.blamed().is_empty() && (self.change.is_some() || self.has_skipped_rows);
        self.vote.is_some() || self.proof == Proof::Differs || (self.proof == Proof::Unknown && is_explained)
    }

    /// Returns whether a finding is about a node of either side.
    fn involves(&self, finding: &Finding<'_>) -> bool {
        let copies = self.change.iter().flat_map(|change| &change.affected_now).copied();
        self.failing
            .iter()
            .chain(&self.succeeding)
            .map(String::as_str)
            .chain(copies)
            .any(|node| finding.involves(&NodeId::new(node)))
    }
}

/// Returns whether the message of one of the `errors` names the setting.
fn is_named_in_errors(difference: &Difference, errors: &[(Option<u32>, String)]) -> bool {
    errors.iter().any(|(_, message)| difference.is_named_in(message))
}

/// Counts the words of more than three letters in the name of a setting that occur in one of the `texts`.
fn count_shared_words(name: &str, texts: &[String]) -> usize {
    let words = name.split('_').filter(|word| word.len() > 3);
    words.filter(|word| texts.iter().any(|text| text.contains(word.trim_end_matches('s')))).count()
}

fn to_ids<S: AsRef<str>>(names: &[S]) -> Vec<NodeId> {
    names.iter().map(|name| NodeId::new(name.as_ref())).collect()
}

fn to_strings(names: &[&str]) -> Vec<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

fn display_names<'a>(model: &ClusterModel<'a>, names: Vec<&'a str>) -> Vec<&'a str> {
    names.into_iter().map(|name| model.display_name(ClusterId::MAIN, name)).collect()
}

fn is_follow_up(change: &LocalChange<'_>) -> bool {
    matches!(change.kind, LocalChangeKind::Skipped { code: Some(code), .. } if FOLLOW_UP_ERRORS.contains(&code))
}

/// Returns whether a vote took place around the time of an `open` finding that has taken a node out of service.
fn is_during_outage(vote: &Ballot<'_>, open: &[&Finding<'_>]) -> bool {
    let Some(at) = vote.at else { return false };
    let outages = open.iter().filter(|finding| !finding.scope.nodes_out.is_empty());
    let mut periods = outages.filter_map(|finding| finding.observed.latest);
    periods.any(|(from, to)| from - SAME_EVENT_WINDOW <= at && at <= to + SAME_EVENT_WINDOW)
}

/// Returns whether a change precedes a vote, and divides the voters as the vote did.
fn has_same_sides(change: &LocalChange<'_>, vote: &Ballot<'_>, model: &ClusterModel<'_>) -> bool {
    let outcomes = |names: &[&str]| {
        let voters = vote.votes.iter().filter(|(name, _)| names.contains(&model.display_name(ClusterId::MAIN, name)));
        Vec::from_iter(voters.map(|(_, has_applied)| *has_applied))
    };
    let (affected, unaffected) = (outcomes(&change.affected_now), outcomes(&change.unaffected_now));
    let has_voters = !affected.is_empty() || !unaffected.is_empty();
    change.line.may_precede(vote.line) && has_voters && affected.iter().all(|outcome| !unaffected.contains(outcome))
}

/// Returns what the catalogs of the two sides say about a skipped statement. `comparisons` keeps the result for each pair
/// of nodes.
fn prove<'s>(
    change: &LocalChange<'_>,
    sources: &Sources<'s>,
    comparisons: &mut BTreeMap<(&'s str, &'s str), CatalogDifferences>,
) -> Proof {
    let catalog_of = |names: &[&str]| {
        sources.nodes.iter().filter(|node| names.contains(&node.name)).find_map(|node| Some((node.name, node.running?)))
    };
    let sides = catalog_of(&change.affected_now).zip(catalog_of(&change.unaffected_now));
    let (LocalChangeKind::Skipped { statement, .. }, Some((first, second))) = (&change.kind, sides) else {
        return Proof::Unknown;
    };
    let found = comparisons.entry((first.0, second.0)).or_insert_with(|| differences_between(first.1, second.1));
    let differs = match statement.subject() {
        Subject::Account => found.has_other_accounts,
        Subject::Columns | Subject::Definition if statement.object.is_some() => {
            found.objects.iter().any(|object| statement.concerns(object))
        }
        _ => return Proof::Unknown,
    };
    // A table may have been renamed since.
    match (differs, found.is_complete && (found.objects.is_empty() || statement.subject() == Subject::Account)) {
        (true, _) => Proof::Differs,
        (false, true) => Proof::Equal,
        (false, false) => Proof::Unknown,
    }
}

/// Returns the SST that a loser of `vote` received after it had lost one of the `earlier` votes over the same table.
fn find_earlier_rebuild<'a>(model: &ClusterModel<'a>, vote: &Ballot<'a>, earlier: &[Ballot<'a>]) -> Option<Sst<'a>> {
    let is_repeated = |other: &&Ballot<'_>| {
        other.at < vote.at
            && other.affected_table() == vote.affected_table()
            && other.expelled.iter().any(|node| vote.expelled.contains(node))
    };
    let previous = earlier.iter().rfind(is_repeated)?;
    let mut ssts = model.completed_ssts().into_iter();
    ssts.rfind(|sst| vote.expelled.contains(&sst.joiner) && previous.at <= sst.line.at && sst.line.at <= vote.at)
}
