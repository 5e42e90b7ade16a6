//! Adds what the cluster model knows about quorum to a diagnosis, whichever rule turned out to be its root cause.
//!
//! A killed node explains why its peers became non-Primary, but not why that one node was enough. The model's answer is
//! therefore appended to the cause: the arithmetic of the loss, what a waiting node waits for, or that a vote was tied.
//! The tags of a diagnosis's rule and symptoms select the answer.

pub(crate) mod sentences;

use std::collections::BTreeSet;

use chrono::NaiveDateTime;
use galera_rca_document::RemedyStep;
use galera_rca_document::node_id::NodeId;
use galera_rca_model::cluster::quorum::QuorumLoss;
use galera_rca_model::cluster::votes::Ballot;
use galera_rca_model::cluster::waiting::{DonorWait, RecoveryWait};
use galera_rca_model::cluster::{ClusterModel, Moment, NodeHistory, Span};
use galera_rca_model::thresholds::{CLOCK_SKEW, EvsTimeouts, VOTE_TRIGGER_WINDOW};
use galera_rca_rules::schema::{RemedyKind, Risk, Rule, Severity};
use galera_rca_rules::tag::Tag;
use galera_rca_text::prose::format_name_list;

use super::coverage::describe_lost_tail;
use crate::description::Description;
use crate::finding::{Finding, FindingText, ObservedFault};

/// The lines on which one rule fired.
#[derive(Clone, Copy)]
pub(crate) struct RuleLines<'a> {
    pub rule: &'a Rule,
    pub span: Span,
    /// The number of the server process that logged the lines.
    pub process: usize,
}

/// Returns the spans of those `lines` whose rule has one of the `tags`, and that do not end before `start`.
fn tagged_spans(lines: &[RuleLines<'_>], tags: &[Tag], start: Option<NaiveDateTime>) -> Vec<Span> {
    let has_tag = |lines: &&RuleLines<'_>| lines.rule.known_tags().any(|tag| tags.contains(&tag));
    lines.iter().filter(has_tag).map(|lines| lines.span).filter(|span| span.last.at >= start).collect()
}

/// The answers of the cluster model about quorum, for all diagnoses of one analysis.
pub(crate) struct QuorumAnswers<'a> {
    model: &'a ClusterModel<'a>,
    losses: Vec<QuorumLoss<'a>>,
    recovery_waits: Vec<RecoveryWait<'a>>,
    donor_waits: Vec<DonorWait<'a>>,
    tied_votes: Vec<Ballot<'a>>,
}

impl<'a> QuorumAnswers<'a> {
    /// Runs the queries.
    pub(crate) fn new(model: &'a ClusterModel<'a>) -> Self {
        Self {
            model,
            losses: model.quorum_losses(),
            recovery_waits: model.recovery_waits(),
            donor_waits: model.donor_waits(),
            tied_votes: model.votes().into_iter().filter(Ballot::is_tied).collect(),
        }
    }

    /// Appends the answers that concern a fault to the cause in its `text`, and advice on the layout to its remedies. `rule`
    /// is its root cause, and `lines` holds the matches of its latest occurrence with their consequences.
    pub(crate) fn explain(
        &self,
        text: &mut Description,
        observed: &ObservedFault,
        rule: &Rule,
        lines: &[RuleLines<'_>],
    ) {
        let start = observed.latest.map(|(start, _)| start - EvsTimeouts::DEFAULT.inactive);
        let tagged = |tags: &[Tag]| tagged_spans(lines, tags, start);

        let remarks = &mut text.cause.remarks;
        if observed.resolved.is_none() {
            remarks.extend(self.describe_lost_tails(&tagged(&[Tag::SilentDeath])));
        }
        remarks.extend(self.describe_unlogged_deaths(observed, rule, lines));
        remarks.extend(self.describe_tied_vote(&tagged(&[Tag::ApplyError, Tag::VoteError])));

        let non_primary = tagged(&[Tag::NonPrimary, Tag::QuorumLost]);
        if let Some(loss) = self.related_loss(observed, rule, lines, &non_primary) {
            append_loss(text, loss);
        }

        let remarks = &mut text.cause.remarks;
        remarks.extend(self.describe_recovery_wait(&tagged(&[Tag::WaitsForSavedView])));
        remarks.extend(self.describe_donor_wait(observed, &tagged(&[Tag::NoDonor])));
        remarks.extend(self.describe_reached_arbitrators(&tagged(&[Tag::WaitsForPrimary])));
    }

    /// Returns a sentence for each log with one of the silent `deaths` that has lost its last lines.
    fn describe_lost_tails(&self, deaths: &[Span]) -> Vec<String> {
        let logs: BTreeSet<_> = deaths.iter().map(|span| span.last.log).collect();
        logs.into_iter().filter_map(|log| describe_lost_tail(self.model, self.model.node_of_log(log)?)).collect()
    }

    /// Describes the latest tied vote that is about one of the `errors`.
    fn describe_tied_vote(&self, errors: &[Span]) -> Option<String> {
        let ballot = self.tied_votes.iter().rfind(|ballot| errors.iter().any(|span| is_about(*span, ballot)))?;
        let cluster = self.model.logs()[errors.first()?.first.log].cluster;
        let has_arbitrator = self.model.nodes_of(cluster).any(|node| node.is_arbitrator);
        Some(sentences::tied_vote(ballot, has_arbitrator))
    }

    /// Returns the latest loss of quorum that the `non_primary` lines of a fault show, or that its fault caused.
    fn related_loss(
        &self,
        observed: &ObservedFault,
        rule: &Rule,
        lines: &[RuleLines<'_>],
        non_primary: &[Span],
    ) -> Option<&QuorumLoss<'a>> {
        let is_related = |loss: &&QuorumLoss<'_>| {
            let mut moments = loss.observations.iter().map(|observation| observation.moment);
            moments.any(|moment| non_primary.iter().any(|span| contains(*span, moment)))
                || (rule.severity >= Severity::Error && self.has_removed_member(observed, lines, loss))
        };

        // A member that had died before the last primary view has no part in the arithmetic.
        let is_death = observed.node.is_some() && rule.has_tag(Tag::ServerDeath);
        let counts_node = |loss: &&QuorumLoss<'_>| {
            !is_death || loss.members.iter().any(|member| observed.nodes().contains(&NodeId::new(member.voter.name)))
        };

        self.losses_near(observed, non_primary).iter().filter(is_related).rfind(counts_node)
    }

    /// Names the members of the saved view that a node with `waiting` lines still needs. Among several such nodes, it
    /// prefers a running one, and then the one that lacks the fewest members.
    fn describe_recovery_wait(&self, waiting: &[Span]) -> Option<String> {
        let is_waiting = |wait: &&RecoveryWait<'_>| {
            let start = Moment::new(self.model.logs(), wait.log, wait.start.line.position);
            !wait.missing.is_empty() && waiting.iter().any(|span| start.is_above(span.last))
        };
        let waits = Vec::from_iter(self.recovery_waits.iter().filter(is_waiting));

        let has_ended = |wait: &RecoveryWait<'_>| {
            self.model.node_of_log(wait.log).and_then(NodeHistory::present_state).is_some_and(|state| state.has_ended())
        };
        let wait = waits.iter().min_by_key(|wait| (has_ended(wait), wait.missing.len()))?;

        let missing_names = || wait.missing.iter().map(|member| member.name);
        let is_shared = waits.iter().all(|other| other.missing.iter().map(|member| member.name).eq(missing_names()));
        let node = (!is_shared).then(|| self.model.logs()[wait.log].name());
        Some(sentences::recovery_wait(wait, node))
    }

    /// Says why no donor was chosen in the latest wait that overlaps one of the `refusals`.
    fn describe_donor_wait(&self, observed: &ObservedFault, refusals: &[Span]) -> Option<String> {
        let is_refused = |wait: &&DonorWait<'_>| refusals.iter().any(|span| overlaps(*span, wait.span));
        let wait = self.donor_waits.iter().rfind(is_refused)?;
        sentences::donor_wait(wait, observed.resolved.is_some())
    }

    /// Says that the node had reached only arbitrators at the last of its `waiting` lines, if that is so.
    fn describe_reached_arbitrators(&self, waiting: &[Span]) -> Option<String> {
        let names = self.model.only_arbitrators_reached(waiting.last()?.last);
        (!names.is_empty()).then(|| sentences::only_arbitrators(&names))
    }

    /// Names the members that have died along with the nodes of a fault, although no log of theirs shows it.
    fn describe_unlogged_deaths(
        &self,
        observed: &ObservedFault,
        rule: &Rule,
        lines: &[RuleLines<'_>],
    ) -> Option<String> {
        let death = lines.iter().find(|lines| lines.rule.id == rule.id)?;
        if !rule.has_tag(Tag::ServerDeath) {
            return None;
        }
        let log = &self.model.logs()[death.span.first.log];
        let mut names = self.model.members_restarted_with(log, death.process);
        names.retain(|name| !observed.nodes().contains(&NodeId::new(name)));
        names.sort_unstable();
        (!names.is_empty())
            .then(|| format!("The views show that {} died too, then or later.", format_name_list(&names)))
    }

    /// Returns the losses of quorum that are close enough in time to be related to a fault, whose lines about a
    /// non-primary view are `non_primary`.
    fn losses_near(&self, observed: &ObservedFault, non_primary: &[Span]) -> &[QuorumLoss<'a>] {
        let Some((start, end)) = observed.latest else { return &self.losses };
        let last_line = non_primary.iter().filter_map(|span| span.last.at).fold(end, Ord::max);
        let deadline = last_line + EvsTimeouts::DEFAULT.impact_window() + CLOCK_SKEW;
        let earlier = &self.losses[..self.losses.partition_point(|loss| loss.at <= Some(deadline))];
        // A frozen member can log its view at any time after the loss.
        let earliest = non_primary.is_empty().then(|| start - CLOCK_SKEW);
        &earlier[earlier.partition_point(|loss| loss.at < earliest)..]
    }

    /// Returns whether a fault is about what took one of the lost members down just before `loss`.
    fn has_removed_member(&self, observed: &ObservedFault, lines: &[RuleLines<'_>], loss: &QuorumLoss<'_>) -> bool {
        let Some(((start, end), at)) = observed.latest.zip(loss.at) else { return false };
        let slack = if observed.resolved.is_some() { CLOCK_SKEW } else { EvsTimeouts::DEFAULT.impact_window() };
        start <= at + CLOCK_SKEW
            && at <= end + slack
            && lines.iter().any(|lines| self.model.logs()[lines.span.first.log].cluster == loss.cluster)
            && loss
                .lost_members()
                .any(|member| member.fate.is_down() && observed.nodes().contains(&NodeId::new(member.voter.name)))
    }
}

/// The text of a finding, followed by the arithmetic of a loss.
struct TextWithLoss<'a> {
    text: Box<dyn FindingText + 'a>,
    loss: QuorumLoss<'a>,
}

impl FindingText for TextWithLoss<'_> {
    fn describe(&self, observed: &ObservedFault) -> Description {
        let mut text = self.text.describe(observed);
        append_loss(&mut text, &self.loss);
        text
    }
}

/// Adds the arithmetic to a finding that no rule has produced, if `node` left service in a loss of quorum.
pub(crate) fn with_loss_of<'a>(finding: Finding<'a>, model: &ClusterModel<'a>, node: &NodeHistory<'_>) -> Finding<'a> {
    let Some(start) = node.open_outage().and_then(|outage| outage.start.at) else { return finding };
    let is_related = |loss: &QuorumLoss<'_>| {
        loss.cluster == node.cluster
            && loss.members.iter().any(|member| member.voter.name == node.name)
            && loss.at.is_some_and(|at| (at - start).abs() <= EvsTimeouts::DEFAULT.impact_window())
    };
    match model.quorum_losses().into_iter().rfind(is_related) {
        Some(loss) => Finding { text: Box::new(TextWithLoss { text: finding.text, loss }), ..finding },
        None => finding,
    }
}

/// Appends the arithmetic of a loss to the cause, and advice on the layout to the remedies.
fn append_loss(text: &mut Description, loss: &QuorumLoss<'_>) {
    text.cause.add_quorum_reason(sentences::quorum_loss(loss));

    for flaw in loss.layout_flaws() {
        text.remedy.push(RemedyStep::new(RemedyKind::Prevention, Risk::Low, sentences::prevention(&flaw)));
    }
}

/// Returns whether a line is in the log of `span`, and at most [`CLOCK_SKEW`] outside it.
fn contains(span: Span, line: Moment) -> bool {
    span.first.log == line.log && overlaps(span, Span { first: line, last: line })
}

fn overlaps(left: Span, right: Span) -> bool {
    let starts_by_end_of = |early: Span, late: Span| early.first.at <= late.last.at.map(|at| at + CLOCK_SKEW);
    starts_by_end_of(left, right) && starts_by_end_of(right, left)
}

/// Returns whether the vote was taken during or just after the lines of `span`.
fn is_about(span: Span, ballot: &Ballot<'_>) -> bool {
    span.first.at <= ballot.at.map(|at| at + VOTE_TRIGGER_WINDOW)
        && ballot.at <= span.last.at.map(|at| at + VOTE_TRIGGER_WINDOW)
}
