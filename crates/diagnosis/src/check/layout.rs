//! Predicts from the option files whether the loss of one node or one segment would stop the cluster.

use std::collections::BTreeSet;

use galera_rca_model::layout::{DEFAULT_WEIGHT, Layout, Voter};

use super::{CheckFinding, NodeConfig};
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;

/// Returns a finding for each node with a decisive weight, and for the segments that the others cannot do without.
///
/// Members that `wsrep_cluster_address` lists but whose files were not given count with the default weight, outside
/// every segment. So do the `arbitrators` that the logs show.
pub(crate) fn findings(nodes: &[NodeConfig], arbitrators: usize) -> Vec<CheckFinding> {
    let nodes: Vec<&NodeConfig> = nodes.iter().filter(|node| node.is_galera_enabled()).collect();
    let listed_count = nodes.iter().map(|node| listed_member_count(node)).max().unwrap_or(0);
    let unknown_count = listed_count.saturating_sub(nodes.len()).max(arbitrators);

    let unknown = Voter { name: "", known_weight: None, segment: None, is_arbitrator: false };
    let voters = nodes.iter().map(|node| voter(node)).chain(std::iter::repeat_n(unknown, unknown_count));
    let layout = Layout { voters: voters.collect() };

    let mut findings = Vec::new();
    for finding in node_findings(&layout).into_iter().chain(segment_finding(&layout)) {
        let decisive = nodes.iter().filter(|node| finding.node.contains(&NodeId::new(&node.name)));
        let settings: Vec<_> = decisive.filter_map(|node| node.provider_options_setting()).collect();
        let finding = finding.with_settings(settings).with_text("total", layout.total_weight());
        findings.push(finding.with_text("unknown", describe_unknown(unknown_count)));
    }
    findings
}

/// Returns a finding for each node whose weight decides the quorum.
fn node_findings(layout: &Layout<'_>) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    for voter in layout.decisive_members().filter(|voter| voter.known_weight.is_some()) {
        // Two nodes of equal weight are reported as a two-node cluster.
        if layout.voters.iter().any(|other| other.weight() < voter.weight()) {
            findings.push(CheckFinding::new("node-decides-quorum", voter.name).with_text("weight", voter.weight()));
        }
    }
    findings
}

/// Returns one finding about all segments that decide the quorum, or `None` if there are none.
fn segment_finding(layout: &Layout<'_>) -> Option<CheckFinding> {
    let mut names = Vec::new();
    let mut descriptions = Vec::new();
    for segment in layout.decisive_segments() {
        let members: Vec<&str> = layout.segment(segment).map(|voter| voter.name).collect();
        let weight = layout.segment_weight(segment);
        descriptions.push(format!("segment {segment} ({}, weight {weight})", format_name_list(&members)));
        names.extend(members);
    }

    if descriptions.is_empty() {
        return None;
    }
    Some(CheckFinding::for_nodes("segment-decides-quorum", &names).with_text("segments", descriptions.join(" or ")))
}

/// Describes a node. An invalid value counts as the default here, because another check reports it.
fn voter(node: &NodeConfig) -> Voter<'_> {
    let number = |key: &str| node.provider.get(key)?.parse::<u8>().ok().map(u32::from);
    Voter {
        name: &node.name,
        known_weight: Some(number("pc.weight").unwrap_or(DEFAULT_WEIGHT)),
        segment: Some(number("gmcast.segment").unwrap_or(0)),
        is_arbitrator: false,
    }
}

fn listed_member_count(node: &NodeConfig) -> usize {
    node.cluster.members.iter().map(|member| (&member.host, member.port)).collect::<BTreeSet<_>>().len()
}

/// Says what the option files leave open, given the number of listed members without files.
fn describe_unknown(count: usize) -> String {
    const ARBITRATOR: &str = "Option files do not show whether an arbitrator (garbd) adds weight.";
    match count {
        0 => ARBITRATOR.to_owned(),
        1 => format!("The weight of 1 listed member is unknown and counts as 1. {ARBITRATOR}"),
        _ => format!("The weights of {count} listed members are unknown and count as 1 each. {ARBITRATOR}"),
    }
}
