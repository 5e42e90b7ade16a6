//! Selects the files from which [`LiveTls`] decides a condition about TLS.

use std::path::Path;

use galera_rca_rules::tables::TlsAspect;
use galera_rca_text::timestamp::ReportTimestamp;

use super::node::is_since;
use super::{BoundCondition, ExaminedNode, Outcome, Subjects};
use crate::tls::live::LiveTls;
use crate::tls::{TlsFile, TlsFileSet};

/// Returns whether a handshake shows the aspect, so that the files of the other members matter too.
fn is_about_handshake(aspect: TlsAspect) -> bool {
    !matches!(aspect, TlsAspect::CertificateFormat | TlsAspect::KeyFormat | TlsAspect::KeyPassword | TlsAspect::KeyPair)
}

pub(super) fn add_subjects(
    aspect: TlsAspect,
    condition: &BoundCondition,
    node: &ExaminedNode,
    subjects: &mut Subjects,
) {
    subjects.tls_files.extend((0..condition.arguments.len()).flat_map(|index| node.path_of(condition, index)));
    subjects.needs_group_files |= is_about_handshake(aspect);
}

/// Decides an aspect of the file in the first argument. The second argument is its CA file or its key.
pub(super) fn decide(
    aspect: TlsAspect,
    condition: &BoundCondition,
    node: &ExaminedNode,
    last_seen: Option<ReportTimestamp>,
) -> Outcome {
    let probe = node.tls.as_ref();
    let probe = probe.ok_or_else(|| format!("only 'galera-rca verify' on {} itself reads its key", node.name()))?;
    let mut named = Vec::new();
    for index in 0..condition.arguments.len() {
        let path = node.path_of(condition, index)?;
        named.push(probe.files.get(&path).cloned().ok_or_else(|| format!("{} was not read", path.display()))?);
    }

    let is_named = |file: &TlsFile| named.first().is_none_or(|first| Path::new(&first.path) == Path::new(&file.path));
    let group = probe.group.as_ref().filter(|own| is_named(&own.certificate) || own.ca_file.iter().any(is_named));
    if let Some(files) = group.filter(|_| is_about_handshake(aspect)) {
        let may_have_older_ca_file =
            probe.ca_file_changed.zip(last_seen).is_some_and(|(time, logged)| !is_since(time, logged));
        let facts = LiveTls {
            files: files.clone(),
            neighbors: probe.neighbors.clone(),
            remote_member: probe.remote_member.clone(),
            may_have_older_files: may_have_older_ca_file || probe.certificate_changed.is_some(),
        };
        return Ok(facts.decide(aspect, probe.at));
    }

    let mut named = named.into_iter();
    let file = named.next().ok_or_else(|| format!("the certificate of {} is unknown", node.name()))?;
    let (ca_file, key) = if is_about_handshake(aspect) { (named.next(), None) } else { (None, named.next()) };
    let has_password = node.setting("socket.ssl_password_file").is_some();
    let files = TlsFileSet { key, has_password, ..TlsFileSet::new(node.name(), file, ca_file) };
    let facts = LiveTls { files, neighbors: Vec::new(), remote_member: None, may_have_older_files: false };
    Ok(facts.decide(aspect, probe.at))
}
