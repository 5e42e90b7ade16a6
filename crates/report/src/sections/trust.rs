//! Shows the table of who accepts whom as one matrix for each channel on which a pair fails.

use galera_rca_document::node_id::{NodeId, NodeList};
use galera_rca_document::{Acceptance, Channel, TrustTable};

use super::{Block, Cell, CellKind, Section, SectionKind, Table, text_field};

pub(super) fn section(trust: &TrustTable) -> Section<'_> {
    let legend = "Each row shows whether that member would accept the others in a new connection.";
    let mut blocks = vec![text_field("", Some(legend))];
    let failing = Vec::from_iter(trust.channels.iter().filter(|table| table.has_refusal()));
    for equal in failing.chunk_by(|left, right| left.members == right.members && left.rows == right.rows) {
        let corner = match Vec::from_iter(equal.iter().map(|table| table.channel))[..] {
            [Channel::Group] => "group",
            [Channel::Ist] => "IST",
            [Channel::Sst] => "SST",
            [Channel::Group, Channel::Ist] => "group, IST",
            [Channel::Group, Channel::Sst] => "group, SST",
            [Channel::Ist, Channel::Sst] => "IST, SST",
            _ => "group, IST, SST",
        };
        let (table, mut rows) = (equal[0], Vec::new());
        for (member, answers) in table.members.iter().zip(&table.rows) {
            let cells = [member.name()].into_iter().chain(answers.iter().map(|answer| describe(*answer)));
            rows.push(cells.map(|text| Cell(text.to_owned(), CellKind::Text)).collect());
        }
        let header = [corner].into_iter().chain(table.members.iter().map(NodeId::name)).collect();
        blocks.push(Block::Table(Table { noun: "members", header, rows, keeps_last_rows: false }));
    }
    let sentence = |lead_in: &str, nodes: &[NodeId]| {
        (!nodes.is_empty()).then(|| format!("{lead_in} {}.", NodeList::from_iter(nodes)))
    };
    blocks.push(text_field("AVOID", sentence("Before the repair, do not stop or restart", &trust.unsafe_to_restart)));
    blocks.push(text_field("NOTE", sentence("The TLS files allow a restart of", &trust.safe_to_restart)));
    Section::new(SectionKind::Trust, "Who accepts whom", blocks)
}

fn describe(answer: Acceptance) -> &'static str {
    match answer {
        Acceptance::Accepted => "yes",
        Acceptance::Unknown => "unknown",
        Acceptance::Untrusted => "untrusted",
        Acceptance::Expired => "expired",
        Acceptance::Unusable => "unusable",
        Acceptance::Plaintext => "no TLS",
        Acceptance::Refused => "refused",
    }
}
