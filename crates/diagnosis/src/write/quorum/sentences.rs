//! Writes the answers of the cluster model about quorum as sentences. The results are safe to display.

use std::collections::BTreeSet;

use galera_rca_model::cluster::quorum::{Disagreement, Fate, LayoutFlaw, LossKind, QuorumLoss};
use galera_rca_model::cluster::votes::Ballot;
use galera_rca_model::cluster::waiting::{Absence, DonorRestriction, DonorWait, RecoveryWait};
use galera_rca_model::layout::is_majority;
use galera_rca_model::quorum_log::MemberActivity;

use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_name_list;

/// The fate of the members from whose side a loss is described.
const REMAINING: Fate = Fate::NonPrimary(0);

/// Describes the arithmetic of a loss, as in `db2 and db3 had a weight of 2 out of 7, too little for quorum. db1, with
/// weight 5, died.`
pub(crate) fn quorum_loss(loss: &QuorumLoss<'_>) -> String {
    let mut sentences = vec![describe_remaining_members(loss)];

    let shows_weights = !are_weights_wrong(loss) && !are_weights_assumed_equal(loss);
    let fates: BTreeSet<Fate> =
        loss.members.iter().map(|member| member.fate).filter(|fate| *fate != REMAINING).collect();
    for fate in fates {
        let names = group_name(loss, fate);
        let outcome = describe_fate(fate, loss.members_with(fate).count());
        sentences.push(if shows_weights && fate != Fate::LeftGracefully {
            format!("{names}, with weight {}, {outcome}.", loss.weight_of(fate))
        } else {
            format!("{names} {outcome}.")
        });
    }

    sentences.extend(remark_on_weights(loss).map(str::to_owned));
    sentences.extend(describe_kind(loss));
    sanitize(&sentences.join(" "))
}

/// Returns whether the outcome of a loss contradicts the weights. The default weights cannot be right if they would
/// have given quorum to the other side.
fn are_weights_wrong(loss: &QuorumLoss<'_>) -> bool {
    let primary_weight = loss.weight_of(Fate::StayedPrimary);
    loss.kind == LossKind::DecisiveWeight { is_logged: false }
        || (loss.has_surviving_primary() && !is_majority(primary_weight, loss.total_weight))
}

/// Returns whether all members count with a weight of 1, and that is only the default for some data node.
fn are_weights_assumed_equal(loss: &QuorumLoss<'_>) -> bool {
    let voters = || loss.members.iter().map(|member| member.voter);
    voters().all(|voter| voter.weight() == 1)
        && voters().any(|voter| voter.known_weight.is_none() && !voter.is_arbitrator)
}

/// Returns a sentence on the share that the remaining members had.
fn describe_remaining_members(loss: &QuorumLoss<'_>) -> String {
    let names = group_name(loss, REMAINING);
    if are_weights_wrong(loss) {
        return format!("Of the {} members, {names} remained.", loss.members.len());
    }

    // The logs do not show a weight that an option file sets, but they do show the number of members.
    let counts_members = are_weights_assumed_equal(loss);
    let weight = loss.weight_of(REMAINING);
    let total = loss.total_weight;
    let share = if counts_members {
        format!("{names} {} {weight} of {total} members", by_number(weight as usize, "was", "were"))
    } else {
        format!("{names} had a weight of {weight} out of {total}")
    };

    match &loss.kind {
        LossKind::EvenSplit => format!("{share}, but quorum requires more than half."),
        LossKind::Disagreement(_) => format!("{share}, which is a majority."),
        _ if counts_members => format!("{share}, too few for quorum."),
        _ => format!("{share}, too little for quorum."),
    }
}

/// Returns a sentence on the weights that the logs do not show, if they matter.
fn remark_on_weights(loss: &QuorumLoss<'_>) -> Option<&'static str> {
    if !are_weights_wrong(loss) {
        // With a higher weight, such a member would still be Primary.
        let is_assumed = loss.members_with(Fate::Unreachable).any(|member| member.voter.known_weight.is_none());
        (is_assumed && !are_weights_assumed_equal(loss)).then_some("This assumes the default pc.weight.")
    } else if loss.has_surviving_primary() {
        Some("That is possible only with pc.ignore_sb, pc.ignore_quorum or a higher pc.weight than the logs show.")
    } else {
        Some(
            "With equal weights, quorum would not have been lost, so some node has a pc.weight that the logs do not show.",
        )
    }
}

/// Returns a sentence on why the arithmetic came out as it did, for the kinds of loss that need one.
fn describe_kind(loss: &QuorumLoss<'_>) -> Option<String> {
    Some(match &loss.kind {
        LossKind::Minority | LossKind::EvenSplit | LossKind::DecisiveWeight { .. } => return None,
        LossKind::SuccessiveLosses { first } => {
            let later: Vec<&str> =
                loss.lost_members().map(|member| member.voter.name).filter(|name| !first.contains(name)).collect();
            let (verb, later, first) =
                (by_number(later.len(), "was", "were"), format_name_list(&later), format_name_list(first));
            format!("{later} {verb} lost before a view without {first} was installed, so the losses added up.")
        }
        LossKind::Disagreement(Disagreement::MixedTimeouts { option, values }) => {
            let values = values.iter().map(|(value, names)| format!("{value} on {}", format_name_list(names)));
            format!("Their timeouts differ: {option} is {}.", values.collect::<Vec<_>>().join(", but "))
        }
        LossKind::Disagreement(Disagreement::WeightChange) => {
            "pc.weight was changed during the view change.".to_owned()
        }
        LossKind::Disagreement(Disagreement::FlappingLink(names)) => format!(
            "The network link to {} was flapping: it failed and returned during the view change, until the install \
             timer expired.",
            format_name_list(names)
        ),
        LossKind::Disagreement(Disagreement::Unexplained) => {
            "The install timer expired, as it does if evs timeouts differ at run time or packets are lost.".to_owned()
        }
    })
}

/// Lists the members with one fate, and adds their segment if they are all of it and there are others.
fn group_name(loss: &QuorumLoss<'_>, fate: Fate) -> String {
    let names = list_members(loss.members_with(fate).map(|member| (member.voter.name, member.voter.is_arbitrator)));
    let segment = loss.members_with(fate).find_map(|member| member.voter.segment);
    let is_whole_segment = loss.members.iter().all(|member| (member.fate == fate) == (member.voter.segment == segment));
    match segment {
        Some(segment) if is_whole_segment && loss.members_with(fate).count() < loss.members.len() => {
            format!("{names} in segment {segment}")
        }
        _ => names,
    }
}

/// Lists members, each given as its name and whether it is an arbitrator. Arbitrators come last.
fn list_members<'a>(members: impl Iterator<Item = (&'a str, bool)>) -> String {
    let mut members: Vec<(&str, bool)> = members.collect();
    members.sort_by_key(|(_, is_arbitrator)| *is_arbitrator);
    let label = |(name, is_arbitrator): &(&str, bool)| {
        if *is_arbitrator { format!("{name} (arbitrator)") } else { (*name).to_owned() }
    };
    let labels: Vec<String> = members.iter().map(label).collect();
    format_name_list(&labels.iter().map(String::as_str).collect::<Vec<_>>())
}

/// Returns what happened to `count` members with this fate, as a predicate in the past tense.
fn describe_fate(fate: Fate, count: usize) -> &'static str {
    match fate {
        Fate::NonPrimary(_) => "formed another component",
        Fate::StayedPrimary => "stayed Primary",
        Fate::LeftGracefully => by_number(
            count,
            "was leaving gracefully, which gives up its vote",
            "were leaving gracefully, which gives up their votes",
        ),
        Fate::LeftUncounted => "left during the view change",
        Fate::Killed => "died",
        Fate::Crashed => "crashed",
        Fate::Aborted => "aborted",
        Fate::Silent => "stopped responding",
        Fate::Unreachable => "became unreachable",
    }
}

/// Returns the advice that keeps a flaw of the layout from stopping the cluster again.
pub(super) fn prevention(flaw: &LayoutFlaw<'_>) -> String {
    sanitize(&match flaw {
        LayoutFlaw::EqualSites(first, second) => format!(
            "If segments {first} and {second} have the same weight, losing either one or the link between them stops the \
             cluster. Keep an arbitrator (garbd) running at a third site."
        ),
        LayoutFlaw::ArbitratorInSite { arbitrator, segment } => format!(
            "The arbitrator {arbitrator} is in segment {segment} together with data nodes, so it fails with that site. \
             Move it to a third site."
        ),
        LayoutFlaw::HeavySite(segment) => format!(
            "Segment {segment} has most of the weight, so losing it stops the cluster. Spread the weight over three sites."
        ),
        LayoutFlaw::HeavyMember(voter) => format!(
            "With pc.weight={}, {} has at least half of the weight, so losing it alone stops the cluster. Give all \
             members the same weight.",
            voter.weight(),
            voter.name
        ),
        LayoutFlaw::MixedTimeouts => {
            "Set the same evs.suspect_timeout and evs.inactive_timeout on all members, including \
             garbd. With different values, the loss of one node can take quorum from all."
                .to_owned()
        }
    })
}

/// Names the members of the saved view that a node waits for, and says whether they are running. `node` is the name of
/// that node, if other nodes wait for other members.
pub(super) fn recovery_wait(wait: &RecoveryWait<'_>, node: Option<&str>) -> String {
    let absences: BTreeSet<Absence> = wait.missing.iter().map(|member| member.absence).collect();
    let mut clauses = Vec::new();
    for absence in absences {
        let members = || wait.missing.iter().filter(|member| member.absence == absence);
        let names = list_members(members().map(|member| (member.name, member.is_arbitrator)));
        let count = members().count();
        let state = match absence {
            Absence::Down => by_number(count, "is down", "are down"),
            Absence::Unreachable => by_number(count, "was running during the wait", "were running during the wait"),
            Absence::Unknown if wait.timeout.is_some() && !wait.was_refused => {
                "cannot be reached: connections time out, as with a blocked port 4567, a frozen server or a host that is off"
            }
            Absence::Unknown => "may be down or unreachable",
        };
        clauses.push(format!("{names}, which {state}"));
    }
    sanitize(&format!("{} still needs {}.", node.unwrap_or("The saved view"), clauses.join(", and ")))
}

/// Says that a starting node has reached no data node. `names` are the arbitrators that it has reached.
pub(super) fn only_arbitrators(names: &[&str]) -> String {
    let names = list_members(names.iter().map(|name| (*name, true)));
    sanitize(&format!("It reached only {names}, and an arbitrator has no data to start a cluster with."))
}

/// Says why no donor is chosen. Returns `None` if the logs show nothing about the candidates.
pub(super) fn donor_wait(wait: &DonorWait<'_>, is_over: bool) -> Option<String> {
    let (is, are) = if is_over { ("was", "were") } else { ("is", "are") };
    let mut clauses = Vec::new();
    for (activity, state) in [
        (Some(MemberActivity::Desynced), "desynced"),
        (Some(MemberActivity::Donating), "in the Donor state"),
        (Some(MemberActivity::Joining), "still joining"),
        (None, "not Synced"),
    ] {
        let names = wait.candidates_with(activity);
        if !names.is_empty() {
            clauses.push(format!("{} {} {state}", format_name_list(&names), by_number(names.len(), is, are)));
        }
    }

    let (states, others) = (clauses.join(", and "), format_name_list(&wait.passed_over));
    Some(sanitize(&match wait.restriction {
        _ if clauses.is_empty() => return None,
        Some(DonorRestriction::Segment(segment)) => format!(
            "In the joiner's segment {segment}, {states}. Galera does not choose a donor from another segment ({others}) \
             while the joiner's own has a busy or desynced node."
        ),
        Some(DonorRestriction::NamedDonor) => format!("{states}, and wsrep_sst_donor does not name {others}."),
        None => format!("{states}."),
    }))
}

/// Says that a vote without a majority does not show whose data is right.
pub(super) fn tied_vote(ballot: &Ballot<'_>, has_arbitrator: bool) -> String {
    let (applied, failed) = (ballot.voters(true), ballot.voters(false));
    let arbitrator = if has_arbitrator { " (garbd does not vote)" } else { "" };
    let names = format_name_list(&ballot.votes.keys().copied().collect::<Vec<_>>());
    sanitize(&match (&applied[..], &failed[..]) {
        ([_], [_]) => format!(
            "The vote was one against one{arbitrator}, and success wins a tie, so it proves only that {names} differ."
        ),
        _ => format!(
            "Success won the vote with only {} of {} votes{arbitrator}, so it proves only that the nodes differ.",
            applied.len(),
            ballot.votes.len()
        ),
    })
}

fn by_number(count: usize, singular: &'static str, plural: &'static str) -> &'static str {
    if count == 1 { singular } else { plural }
}
