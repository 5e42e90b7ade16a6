//! Finds the objections to a restart that concern the files with which the node would start.
//!
//! The files of the peers are usually unknown. The values with which the node has last joined them then stand in for theirs.

use std::path::Path;

use galera_rca_model::facts::LogFact;
use galera_rca_node::certificate::{Certificate, presented_chain, read_certificates, validate_chain};
use galera_rca_node::host_facts::PortState;
use galera_rca_readiness::cluster::normalize;
use galera_rca_readiness::joining::obstacles_at_boot;
use galera_rca_readiness::setting_line::modification_time;
use galera_rca_readiness::tls::TlsPurpose;
use galera_rca_readiness::tls::settings::{Encryption, TlsSettings, tls_settings};
use galera_rca_readiness::{Readiness, Stage};
use galera_rca_rules::tables::{SettingEffect, config_check, settings};

use super::{Doubt, Objection, Refusal, Subject, unproven};
use crate::check::{CheckFinding, NodeConfig};

pub(super) fn objections(subject: Subject<'_>, readiness: &Readiness) -> Vec<Objection> {
    let mut objections = about_next_start(subject, readiness);
    // A start that fails leaves a stopped node as it is. The repair of its last failure is also a change without proof.
    if subject.node.live.is_not_running() {
        let is_about_join = |doubt: &Doubt| matches!(doubt, Doubt::FilesNotCollected | Doubt::NoPeerKnown);
        objections.retain(|objection| !matches!(objection, Objection::Doubt(doubt) if !is_about_join(doubt)));
    }
    objections
}

/// Returns the objections that only a restart of the host has.
pub(super) fn at_boot(subject: Subject<'_>) -> Vec<Objection> {
    let Some(files) = subject.configuration() else { return Vec::new() };
    let live = &subject.node.live;
    let unit = live.unit.filter(|_| live.supervision.is_none_or(|own| own.pacemaker.is_none())).map(|(unit, _)| unit);

    let unknown = files.host.boot_units.is_none().then(|| Doubt::UnprovenResource("boot".to_owned()).into());
    let refuse = |finding: CheckFinding| {
        let (check_id, cause) = (finding.check_id, finding.render(&config_check(finding.check_id)?.cause));
        Some(Refusal::Obstacle { check_id, cause }.into())
    };
    obstacles_at_boot(files, unit).into_iter().filter_map(refuse).chain(unknown).collect()
}

fn about_next_start(subject: Subject<'_>, readiness: &Readiness) -> Vec<Objection> {
    let Some(files) = subject.configuration() else { return vec![Doubt::FilesNotCollected.into()] };
    let live = &subject.node.live;

    let findings = readiness.restart_findings.iter();
    let mut objections = Vec::from_iter(findings.filter_map(|finding| of_finding(subject, files, finding)));
    // The command of a container overrides its option files.
    if !files.configuration.not_provided.is_empty() || files.host.addresses.is_none() || live.container.is_some() {
        objections.push(Doubt::FilesNotCollected.into());
    }
    objections.extend(live.unit.filter(|(unit, _)| unit.is_masked).map(|_| Refusal::UnitMasked.into()));
    if !files.is_galera_enabled() {
        return objections;
    }

    if !objections.iter().any(Objection::is_refusal) {
        objections.extend(changed_settings(subject, files).into_iter().map(Objection::from));
        objections.extend(check_cluster_address(subject, files));
        objections.extend(check_encryption(subject, files));
        objections.extend(unproven::objections(subject, files));
    }
    objections.extend(check_client_key(subject, files).map(Objection::from));
    for tls in tls_settings(files) {
        objections.extend(check_key(subject, files, &tls).map(Objection::from));
        objections.extend(match tls.purpose {
            TlsPurpose::Group => check_certificate(subject, files, &tls),
            TlsPurpose::Sst => check_sst_encryption(subject).map(Objection::from),
        });
    }
    objections
}

/// Returns the objection for a finding that is about the node, or about a member that may be its donor.
fn of_finding(subject: Subject<'_>, files: &NodeConfig, finding: &CheckFinding) -> Option<Objection> {
    let id = subject.node.id();
    let fails_transfer = finding.obstacle.as_ref().is_some_and(|obstacle| obstacle.blocks == Stage::Transfer);
    if !(finding.node.contains(&id) || finding.keeps_out.contains(&id) || (fails_transfer && finding.is_error())) {
        return None;
    }

    let (check_id, cause) = (finding.check_id, finding.render(&config_check(finding.check_id)?.cause));
    if finding.obstacle.is_some() || finding.is_error() {
        return Some(Refusal::Obstacle { check_id, cause }.into());
    }

    // The checks cannot tell whether the server accepts this line, but its tables or a start with it can.
    let zone = files.server.get("default_time_zone").filter(|zone| finding.is_about(&zone.position));
    if zone.is_some_and(|zone| unproven::is_known_time_zone(subject, &zone.value)) {
        return None;
    }
    let file = finding.evidence.first().map(|line| line.path_on_node());
    let times = file.and_then(|file| modification_time(file, files)).zip(subject.good_start_time());
    times
        .is_none_or(|(modified, started)| modified > started)
        .then(|| Doubt::PossibleObstacle { check_id, cause }.into())
}

/// Returns the settings that must be equal on all members, and whose value in the files is not the one in use.
fn changed_settings(subject: Subject<'_>, files: &NodeConfig) -> Vec<Refusal> {
    let mut refusals = Vec::new();
    for entry in &settings().equal {
        // A joiner takes the GTID settings of its donor, or joins with its own.
        let prevents_return = |name: &&String| match entry.effect {
            SettingEffect::Rejected => true,
            SettingEffect::Startup => !name.starts_with("wsrep"),
            _ => false,
        };

        for name in entry.names.iter().filter(prevents_return) {
            let of_log = || last_join_fact(subject, LogFact::ClusterName).filter(|_| name == "wsrep_cluster_name");
            let running = subject.setting(name).or_else(of_log);
            let configured = files.server.value(name).or(entry.default.as_deref());
            let Some((configured, running)) = configured.zip(running) else { continue };

            let is_exact = entry.effect == SettingEffect::Rejected;
            if configured != running && (is_exact || normalize(configured) != normalize(running)) {
                let (name, configured, running) = (name.clone(), configured.to_owned(), running.to_owned());
                refusals.push(Refusal::ChangedSetting { name, configured, running });
            }
        }
    }
    refusals
}

/// Returns a fact from the last start that made the node a member, if that still stands for its peers.
fn last_join_fact(subject: Subject<'_>, fact: LogFact) -> Option<&str> {
    // The peers may have changed since then. A start that has failed is the usual sign of that.
    let has_failed = subject.node.live.is_not_running() && subject.model.failed_starts(subject.node.log?) > 0;
    subject.log()?.good_start.as_ref().filter(|_| !has_failed)?.facts.get(fact)
}

/// Checks that an entry of `wsrep_cluster_address` leads to a running member.
fn check_cluster_address(subject: Subject<'_>, files: &NodeConfig) -> Option<Objection> {
    let ports = Vec::from_iter(files.host.peer_ports.iter().flat_map(|list| &list.items).map(|item| &item.value.state));
    let is_closed = |state: &&PortState| matches!(state, PortState::Refused | PortState::Unreachable(_));
    if !ports.is_empty() && ports.iter().all(is_closed) {
        return Some(Refusal::NoPeerListens.into());
    }

    // The log of a stopped node does not show whether its peers still run.
    let is_running =
        |peer: &Subject<'_>| peer.is_seen_serving() || (subject.is_seen_serving() && peer.node.is_serving());
    let is_listed =
        |peer: Subject<'_>| files.cluster.members.iter().any(|entry| peer.is_reached_at(&entry.host, files));
    let is_known = ports.contains(&&PortState::Open) || subject.peers().filter(is_running).any(is_listed);
    (!is_known && (subject.is_seen_serving() || subject.node.live.is_not_running()))
        .then_some(Doubt::NoPeerKnown.into())
}

/// Returns the encryption with which a node is or last was a member. Only a server that requires TLS logs `ssl://`.
fn encryption_in_use(member: Subject<'_>) -> Option<Encryption> {
    if let Some(options) = member.running_options() {
        return Some(Encryption::of_server(&options));
    }
    let requires_tls = last_join_fact(member, LogFact::ListenAddress)?.starts_with("ssl:");
    requires_tls.then_some(Encryption::Required)
}

/// Checks that all members accept the encryption of the next start.
fn check_encryption(subject: Subject<'_>, files: &NodeConfig) -> Option<Objection> {
    let (configured, in_use) = (Encryption::of_server(&files.provider), encryption_in_use(subject));
    let (opposite, refusal) = match configured {
        _ if in_use == Some(configured) => return None,
        Encryption::Optional => return None,
        Encryption::Off => (Encryption::Required, Refusal::OnlyPlaintext),
        Encryption::Required => (Encryption::Off, Refusal::OnlyTls),
    };

    let of_peers = Vec::from_iter(subject.peers().filter(|peer| is_possible_donor(*peer)).map(encryption_in_use));
    if !of_peers.is_empty() && !of_peers.contains(&None) {
        return of_peers.contains(&Some(opposite)).then_some(refusal.into());
    }
    match in_use {
        Some(in_use) if in_use == opposite => Some(refusal.into()),
        // The last start of this stopped node did not require TLS either.
        None if configured == Encryption::Off => None,
        _ => Some(Doubt::EncryptionOfPeers.into()),
    }
}

fn is_possible_donor(peer: Subject<'_>) -> bool {
    !peer.node.is_arbitrator && !peer.node.live.is_not_running()
}

/// Checks that the encryption of state transfers is not new, unless the checks have the files of the donors.
fn check_sst_encryption(subject: Subject<'_>) -> Option<Doubt> {
    let facts = &subject.log()?.facts;
    let was_plaintext = facts.get(LogFact::SstRole).is_some() && facts.get(LogFact::SstCert).is_none();
    let lacks_files = subject.peers().any(|peer| is_possible_donor(peer) && peer.configuration().is_none());
    (was_plaintext && lacks_files).then_some(Doubt::SstEncryptionOfPeers)
}

/// Checks that a key which the evidence lacks has already been loaded together with the certificate.
fn check_key(subject: Subject<'_>, files: &NodeConfig, tls: &TlsSettings) -> Option<Doubt> {
    let key = &tls.key.as_ref()?.path;
    let has_key = subject.evidence.host_env.tls_file(files, Path::new(key)).is_some();
    let is_proven = is_older_than_start(subject, key) && is_older_than_start(subject, &tls.certificate.path);
    (!has_key && !is_proven).then_some(Doubt::KeyPair)
}

/// Checks that a start has loaded the pair of files for SQL clients, unless the checks of the cluster's TLS cover it.
fn check_client_key(subject: Subject<'_>, files: &NodeConfig) -> Option<Doubt> {
    let pair = [files.server.value("ssl_cert")?, files.server.value("ssl_key")?];
    let is_pair =
        |tls: &TlsSettings| tls.certificate.path == pair[0] && tls.key.as_ref().is_some_and(|key| key.path == pair[1]);
    let changed = pair.into_iter().find(|path| !is_older_than_start(subject, path))?;
    (!tls_settings(files).iter().any(is_pair)).then(|| Doubt::UnprovenResource(changed.to_owned()))
}

/// Checks the certificate against the CAs that the running servers have loaded. A reload can add others, but it leaves no
/// trace. The checks of `readiness` cover the configured CA file.
fn check_certificate(subject: Subject<'_>, files: &NodeConfig, tls: &TlsSettings) -> Option<Objection> {
    let in_use = subject.running_options();
    let certificate = &tls.certificate.path;
    let has_same_path = in_use.as_ref().is_none_or(|options| options.get("socket.ssl_cert") == Some(certificate));
    let is_accepted = has_same_path && is_older_than_start(subject, certificate);
    if is_accepted || in_use.is_some_and(|options| Encryption::of_server(&options) == Encryption::Off) {
        return None;
    }

    let ca_file = &tls.ca_file.as_ref().unwrap_or(&tls.certificate).path;
    let Some(now) = subject.collection_time() else { return Some(Doubt::FilesNotCollected.into()) };
    let chain = presented_chain(&read(subject, certificate)?, &read(subject, ca_file)?, now);
    let mut is_proven = false;
    for holder in subject.peers().filter(|peer| peer.is_seen_serving()).chain([subject]) {
        let running = holder.running_options();
        let loaded = running.as_ref().and_then(|options| options.get("socket.ssl_ca")).unwrap_or(ca_file);
        let Some(authorities) = read(holder, loaded).filter(|_| is_older_than_start(holder, loaded)) else { continue };

        let is_checked = holder.node.name == files.name && loaded == ca_file;
        let mut errors = validate_chain(&chain, &authorities, now).into_iter();
        if let Some(error) = errors.find(|error| error.is_fatal() && !is_checked) {
            let (holder, ca_file, error) = (holder.node.id(), loaded.to_owned(), error.to_string());
            return Some(Refusal::UntrustedCertificate { holder, ca_file, error }.into());
        }
        is_proven = true;
    }
    (!is_proven).then_some(Doubt::LoadedCa.into())
}

fn read(member: Subject<'_>, path: &str) -> Option<Vec<Certificate>> {
    let file = member.evidence.host_env.tls_file(member.configuration()?, Path::new(path))?;
    read_certificates(&file.content.ok()?).ok()
}

/// Returns whether a TLS file is known not to have changed since the last start that made the node a member.
fn is_older_than_start(member: Subject<'_>, path: &str) -> bool {
    let host = member.evidence.files.collected_tls.iter().find(|host| host.node == member.node.name);
    let changed = host.and_then(|host| host.facts.file(path)).map(|file| file.changed);
    changed.zip(member.good_start_time()).is_some_and(|(changed, started)| changed <= started)
}
