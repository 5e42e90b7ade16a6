//! Checks that a node has the encryption keys for the data that it will receive.
//!
//! Nodes with different keys replicate and join by IST, because write-sets are not encrypted with them. An SST copies the
//! encrypted pages, and a table with `ENCRYPTION_KEY_ID` needs that key on every node.

use galera_rca_model::cluster::ClusterModel;
use galera_rca_node::host_facts::{Cited, KeyFile};
use galera_rca_text::prose::format_name_list;

use super::member::Member;
use crate::CheckFinding;
use crate::repair::Change;
use crate::setting_line::{modification_time, unix_time};

/// The options with which InnoDB encrypts files that an SST copies.
const ENCRYPTING_OPTIONS: [&str; 2] = ["innodb_encrypt_tables", "innodb_encrypt_log"];

pub(super) fn findings(member: &Member<'_>, members: &[Member<'_>], model: &ClusterModel<'_>) -> Vec<CheckFinding> {
    let mut donors = member.peers(members).filter(|peer| peer.is_serving);
    let of_keys = donors.find_map(|donor| check_keys(member, donor, model));
    [of_keys, check_changed_keys(member, model), check_passphrase(member)].into_iter().flatten().collect()
}

fn key_file<'a>(member: &Member<'a>) -> Option<&'a Cited<KeyFile>> {
    member.config.host.key_files.as_ref()?.items.first()
}

/// Returns whether the node has no position for an IST, or has data that a plan saves and replaces.
fn will_be_rebuilt(member: &Member<'_>, model: &ClusterModel<'_>) -> bool {
    let mut diverged = model.data_histories().iter().flat_map(|(_, history)| history.unique_data());
    member.needs_sst || diverged.any(|(name, _)| name == member.name())
}

fn check_keys(member: &Member<'_>, donor: &Member<'_>, model: &ClusterModel<'_>) -> Option<CheckFinding> {
    let Some((own, other)) = key_file(member).zip(key_file(donor)) else { return check_plugin(member, donor) };
    let missing =
        Vec::from_iter(other.value.ids.difference(&own.value.ids).copied().filter(|_| !own.value.ids.is_empty()));

    let has_every_id =
        !other.value.ids.is_empty() && other.value.ids.is_subset(&own.value.ids) && own.value.ids != other.value.ids;
    let may_differ = own.value.fingerprint != other.value.fingerprint && !has_every_id;
    let (check_id, ids) = match (member.is_serving, missing.is_empty()) {
        (true, false) => ("encryption-key-not-everywhere", missing.clone()),
        // The old data needs the old keys, so the file is replaced only if that data is too.
        (false, _) if may_differ && will_be_rebuilt(member, model) => ("sst-key-missing", Vec::new()),
        (false, false) => ("sst-key-missing", missing.clone()),
        _ => return None,
    };

    let difference = match &missing[..] {
        [] => "differs from that of".to_owned(),
        ids => format!("lacks the key ID {} of", format_name_list(&Vec::from_iter(ids.iter().map(u32::to_string)))),
    };
    let (file, source, peer) = (own.value.path.clone(), other.value.path.clone(), donor.name().to_owned());
    let finding = member.finding(check_id).with_line(&own.line).with_line(&other.line).with_text("donor", &peer);
    let finding = finding.with_text("problem", format!("The key file {file} on {} {difference} {peer}", member.name()));
    Some(finding.with_repair(Change::CopyKeys { file, peer, source, ids }))
}

/// Reports a key file that was changed between the last good start and a start in which InnoDB has failed. With a wrong key,
/// InnoDB calls its files corrupt.
fn check_changed_keys(member: &Member<'_>, model: &ClusterModel<'_>) -> Option<CheckFinding> {
    let (file, node, log) = (key_file(member)?, member.history?, member.log?);
    if member.is_serving || model.failed_starts(node.log?) == 0 {
        return None;
    }

    let error = log.processes.iter().rev().find_map(|process| process.first_error.as_ref())?;
    let worked = unix_time(log.good_start.as_ref()?.line.time?, node)?;
    let failed = unix_time(log.last_start()?.time?, node)?;
    let modified = modification_time(&file.value.path, member.config)?;

    let is_of_innodb = String::from_utf8_lossy(&error.text).contains("InnoDB: ");
    let finding = member.finding("key-file-changed").with_line(&file.line).with_text("file", &file.value.path);
    (is_of_innodb && worked < modified && modified <= failed).then_some(finding)
}

/// Reports a joiner that has no option of any key management plugin, whereas its donor encrypts its files.
fn check_plugin(joiner: &Member<'_>, donor: &Member<'_>) -> Option<CheckFinding> {
    let setting = ENCRYPTING_OPTIONS
        .iter()
        .find(|name| donor.config.server.is_on(name))
        .and_then(|name| donor.config.server.get(name))?;
    let has_plugin = joiner
        .config
        .server
        .iter()
        .any(|own| own.name.contains("key_management") || own.value.contains("key_management"));
    if has_plugin || joiner.is_serving || !joiner.needs_sst || !joiner.config.has_all_options() {
        return None;
    }

    let problem = format!("{} has no key management plugin, whereas {} encrypts its data", joiner.name(), donor.name());
    Some(
        joiner
            .finding("sst-key-missing")
            .with_settings([setting])
            .with_text("problem", problem)
            .with_text("donor", donor.name()),
    )
}

/// Advises against a passphrase in the option files of this host. An archive masks the path of a passphrase file too.
fn check_passphrase(member: &Member<'_>) -> Option<CheckFinding> {
    let setting = member.config.server.get("file_key_management_filekey").filter(|_| member.config.is_local)?;
    let is_literal = !setting.value.is_empty() && !setting.value.starts_with("FILE:");
    is_literal.then(|| member.finding("key-passphrase-in-option-file").with_settings([setting]))
}
