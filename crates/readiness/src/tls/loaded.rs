//! Finds the running members that have other TLS files in memory than on disk.
//!
//! Nothing shows the loaded files, and a reload logs nothing, so older files can only be inferred from a refusal that no
//! file on disk explains. Archives of 0.8.0 and earlier also have the certificate that a member has presented.

use chrono::TimeDelta;
use galera_rca_node::certificate::{Certificate, validate_chain};
use galera_rca_rules::schema::CaptureType;
use galera_rca_text::node_id::NodeId;

use super::member::{LoggedRefusal, Member};
use super::{ParsedTlsFiles, TlsPurpose, ValidityWindow};
use crate::CheckFinding;
use crate::repair::Change;

/// The last lines of the two ends belong to the same attempts if they are at most this far apart.
const MAX_GAP_BETWEEN_ENDS: TimeDelta = TimeDelta::seconds(60);
/// A host whose clock is further off may refuse certificates for that reason.
const MAX_CLOCK_OFFSET: TimeDelta = TimeDelta::minutes(5);

/// Adds to `findings`, which has those about the files on disk. `reference` has the intended CA file. Returns the verifier
/// and the owner of each certificate that only the logs show to be refused.
pub(super) fn add_findings(
    findings: &mut Vec<CheckFinding>,
    members: &[Member<'_>],
    reference: &ParsedTlsFiles<'_>,
    window: ValidityWindow,
) -> Vec<(usize, usize)> {
    let is_at_fault = |findings: &[CheckFinding], member: &Member<'_>| {
        let is_about_group = |finding: &&CheckFinding| finding.tls_purpose == Some(TlsPurpose::Group);
        findings
            .iter()
            .filter(is_about_group)
            .any(|finding| finding.is_error() && finding.node.contains(&NodeId::new(member.name)))
    };
    // The repair of a file includes its reload, and a wrong file must not be loaded before.
    let without_fault = Vec::from_iter(members.iter().filter(|member| !is_at_fault(findings, member)));
    for member in &without_fault {
        // In the last step of a CA rotation, some right CA files still have the old CA, and others do not.
        let peers = without_fault.iter().filter(|peer| peer.name != member.name);
        let verifiers = [reference].into_iter().chain(peers.filter_map(|peer| peer.group.as_ref()));
        findings.extend(check_presented(member, verifiers, window));
    }
    let has_right_files =
        Vec::from_iter(members.iter().map(|member| member.group.is_some() && !is_at_fault(findings, member)));
    let are_clocks_right = members
        .iter()
        .filter_map(|member| member.collected_at)
        .all(|time| (time - window.now).abs() <= MAX_CLOCK_OFFSET);
    let mut refused_pairs = Vec::new();
    for (index, member) in members.iter().enumerate().filter(|_| are_clocks_right) {
        let is_unseen_arbitrator = member.is_arbitrator && member.group.is_none();
        let is_outdated = member.may_have_older_files() || member.failed_with_older_files();
        if !(is_unseen_arbitrator || (has_right_files[index] && is_outdated)) {
            continue;
        }
        let unexplained = Unexplained { members, has_right_files: &has_right_files, index };
        let refused = unexplained.peers(member.has_refused.as_ref(), |peer| peer.was_refused.as_ref());
        // A certificate that was probed is known to be acceptable.
        let own_refusal = member.was_refused.as_ref().filter(|_| member.presented.is_none());
        let refusing = unexplained.peers(own_refusal, |peer| peer.has_refused.as_ref());
        let (peer, line) = match (refused.first(), refusing.first()) {
            (Some(peer), _) => (*peer, member.has_refused.as_ref()),
            (None, Some(peer)) => (*peer, own_refusal),
            (None, None) => continue,
        };
        let mut finding = reload_finding(member, "tls-files-probably-not-loaded").unwrap_or_else(|| CheckFinding {
            tls_purpose: Some(TlsPurpose::Group),
            ..CheckFinding::new("arbitrator-tls-files-differ", member.name)
        });
        finding.evidence.extend(line.map(|refusal| refusal.line.clone()));
        let issuer = members[peer].group.as_ref().and_then(|files| files.chain.first()).map_or("", |own| &own.issuer);
        findings.push(finding.with_value("peer", members[peer].name, CaptureType::Node).with_text("issuer", issuer));
        refused_pairs
            .extend(refused.iter().map(|peer| (index, *peer)).chain(refusing.iter().map(|peer| (*peer, index))));
    }
    // A first refusal hides a second one, and a reload costs nothing next to another failed start.
    if members.iter().any(|member| is_at_fault(findings, member)) {
        for member in members.iter().filter(|member| member.may_have_older_files()) {
            if !is_at_fault(findings, member) {
                findings.extend(check_changed_files(member));
            }
        }
    }
    refused_pairs
}

/// Pairs the refusals in the log of the member `index` with those at the other end.
struct Unexplained<'a> {
    members: &'a [Member<'a>],
    has_right_files: &'a [bool],
    index: usize,
}

impl<'a> Unexplained<'a> {
    /// Returns the peers for which the refusal `own` has not ended. Returns none if the files of any peer that logged the
    /// `opposite` line are wrong or unknown, or have been changed since.
    fn peers(
        &self,
        own: Option<&LoggedRefusal>,
        opposite: fn(&'a Member<'a>) -> Option<&'a LoggedRefusal>,
    ) -> Vec<usize> {
        let member = &self.members[self.index];
        let Some(own) = own.filter(|own| own.is_open || Some(own.at) >= member.started_at) else { return Vec::new() };
        let mut peers = Vec::new();
        for (index, peer) in self.members.iter().enumerate().filter(|(index, _)| *index != self.index) {
            let Some(other) = opposite(peer).filter(|other| (other.at - own.at).abs() <= MAX_GAP_BETWEEN_ENDS) else {
                continue;
            };
            let issued_at = peer.group.as_ref().and_then(|files| files.chain.first()).map(|leaf| leaf.not_before);
            if !self.has_right_files[index] || peer.files_changed_at().max(issued_at) > Some(other.at) {
                return Vec::new();
            }
            peers.extend((other.is_open || (own.is_open && !member.is_serving())).then_some(index));
        }
        peers
    }
}

/// Reports a member that presents another certificate than the one on disk. That is an error if the CA file of one of the
/// `verifiers` refuses it.
fn check_presented<'a>(
    member: &Member<'_>,
    verifiers: impl Iterator<Item = &'a ParsedTlsFiles<'a>>,
    window: ValidityWindow,
) -> Option<CheckFinding> {
    let chain = member.outdated_chain()?;
    let leaf = chain.first()?;
    let mut errors = verifiers.flat_map(|verifier| validate_chain(chain, &verifier.ca_certificates, window.now));
    let error = errors.find(|error| error.is_fatal());
    let check_id = match error {
        Some(_) => "tls-files-not-loaded",
        None if window.is_expiring(leaf) => "loaded-certificate-ends-soon",
        None => "tls-reload-pending",
    };
    let reason = error.map_or_else(|| describe(leaf), |error| error.to_string());
    let finding = reload_finding(member, check_id)?.with_text("reason", reason);
    Some(finding.with_evidence(
        &member.collected?.input,
        1,
        &format!("presented on the group port: {}", describe(leaf)),
    ))
}

fn describe(certificate: &Certificate) -> String {
    format!("{}, issued by {}, valid until {}", certificate.subject, certificate.issuer, certificate.not_after)
}

/// Reports a member that runs with another `socket.ssl_cipher` than its option files have. A reload does not read those.
pub(super) fn check_cipher_list(member: &Member<'_>) -> Option<CheckFinding> {
    const OPTION: &str = "socket.ssl_cipher";
    /// The value that Galera 3 shows if the option is not set.
    const FORMER_DEFAULT: &str = "AES128-SHA";

    let node = member.configuration.filter(|node| node.has_tls() && node.has_all_options())?;
    let running = member.running_options.as_ref()?.get(OPTION)?;
    let configured = node.provider.get(OPTION).unwrap_or(if running == FORMER_DEFAULT { running } else { "" });

    let finding =
        CheckFinding::new("tls-cipher-not-loaded", member.name).with_settings(node.provider_options_setting());
    (running != configured).then(|| finding.with_text("running", running).with_text("configured", configured))
}

/// Reports a member whose files are known to be newer than its process.
fn check_changed_files(member: &Member<'_>) -> Option<CheckFinding> {
    let text = format!("the TLS files were changed at {}", member.files_changed_at()?);
    Some(reload_finding(member, "tls-reload-unproven")?.with_evidence(&member.collected?.input, 1, &text))
}

/// Returns a finding whose repair is a reload, or `None` if the files of the member are unknown.
fn reload_finding(member: &Member<'_>, check_id: &'static str) -> Option<CheckFinding> {
    let files = member.group.as_ref()?.files;
    // A reload reads the paths with which the server was started.
    let mut copies = Vec::new();
    let paths = [Some(&files.certificate.path), files.key_path.as_ref(), files.ca_file.as_ref().map(|file| &file.path)];
    for (option, configured) in ["socket.ssl_cert", "socket.ssl_key", "socket.ssl_ca"].into_iter().zip(paths) {
        let running = member.running_options.as_ref().and_then(|options| options.get(option));
        if let Some((new, old)) = configured.zip(running).filter(|(new, old)| new != old && !member.is_arbitrator) {
            copies.push(format!("{new} to {old}"));
        }
    }
    let change = if copies.is_empty() {
        Change::ReloadTls
    } else {
        let text = format!(
            "The running server reloads only its former paths. Save those files, and copy {}.",
            copies.join(", ")
        );
        Change::Manual { text: galera_rca_text::printable::sanitize(&text), paste: String::new() }
    };
    Some(CheckFinding { change: Some(change), ..files.finding(check_id) })
}
