//! Finds the members that cannot connect because only some use TLS. No repair turns encryption off.

use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_name_list;

use super::member::Member;
use super::settings::Encryption;
use crate::configuration::provider_options::restore_tls;
use crate::configuration::sst::{SstEncryption, script_option};
use crate::node_config::collected_path;
use crate::repair::Change;
use crate::{CheckFinding, NodeConfig};

/// The options of the SST scripts that concern TLS.
const SST_TLS_OPTIONS: [&str; 8] = ["encrypt", "ssl_mode", "tcert", "tkey", "tca", "ssl_cert", "ssl_key", "ssl_ca"];

/// Returns the findings about the encryption of group communication.
pub(super) fn group_findings(members: &[Member<'_>]) -> Vec<CheckFinding> {
    let select =
        |is_wanted: &dyn Fn(&Member<'_>) -> bool| Vec::from_iter(members.iter().filter(|member| is_wanted(member)));
    let plain = select(&|member| [member.configured, member.encryption()].contains(&Some(Encryption::Off)));
    let strict = select(&|member| member.configured == Some(Encryption::Required));
    let dynamic = select(&|member| member.configured == Some(Encryption::Optional));
    let encrypting = select(&|member| member.configured > Some(Encryption::Off));
    let names = |members: &[&Member<'_>]| Vec::from_iter(members.iter().map(|member| member.name)).join(", ");
    let values = match plain[..] {
        [] => format!("TLS on {}", names(&encrypting)),
        _ if plain.iter().any(|member| member.configured > Some(Encryption::Off)) => {
            format!("TLS configured on {}; plaintext in use on {}", names(&encrypting), names(&plain))
        }
        _ => format!("TLS on {}; plaintext on {}", names(&encrypting), names(&plain)),
    };
    let finding = |check_id, member: &Member<'_>| {
        let configurations = member
            .configuration
            .into_iter()
            .chain(members.iter().filter(|other| other.name != member.name).filter_map(|other| other.configuration));
        let lines = configurations.filter_map(|node| node.provider_options_setting().or(node.server.get("wsrep_on")));
        CheckFinding::new(check_id, member.name).with_settings(lines).with_text("values", &values)
    };
    if members.len() < 2 {
        return Vec::new();
    }
    if plain.is_empty() || strict.is_empty() {
        let next = match plain[..] {
            [] => format!("Remove socket.dynamic on {}, with a rolling restart.", names(&dynamic)),
            _ => format!(
                "Install the TLS files on {}, and add the socket options of {} to their own, including socket.dynamic=true, with a \
                 rolling restart. Only then remove socket.dynamic, with a second one.",
                names(&plain),
                names(&dynamic)
            ),
        };
        let model = dynamic.iter().find_map(|member| member.configuration);
        let with_options = |member: &&Member<'_>| {
            let options = [tls_options(member, model), vec![("socket.dynamic", Some("true"))]].concat();
            if member.configuration.is_none() && member.configured == Some(Encryption::Off) {
                let next = format!(
                    "Install the CA file, a certificate and its key on {}, add these options to GALERA_OPTIONS \
                     (/etc/default/garb), and restart garbd. Only then remove socket.dynamic, with a rolling restart.",
                    member.name
                );
                return finding("tls-half-way", member).with_text("next", &next).with_fix(join_options(&options));
            }
            let finding = finding("tls-half-way", member).with_text("next", &next);
            let Some(node) = member.configuration.filter(|_| member.configured == Some(Encryption::Off)) else {
                return finding;
            };
            // The complete line of one node would give the others its weight and its segment.
            finding.with_fix(if plain.len() > 1 {
                join_options(&options)
            } else {
                node.provider.render_with_changes(&options)
            })
        };
        let unfinished = if plain.is_empty() || dynamic.is_empty() { &dynamic } else { &plain };
        return unfinished.iter().map(with_options).collect();
    }
    // Enabling TLS takes a restart, so the running members keep what they have until the others have joined them.
    let is_in_use = |wanted| members.iter().any(|member| member.is_running() && member.encryption() == Some(wanted));
    let (runs_plaintext, runs_tls) = (is_in_use(Encryption::Off), is_in_use(Encryption::Required));
    let keeps_plaintext = runs_plaintext || (!runs_tls && plain.len() > encrypting.len());
    let mut findings = Vec::new();
    if keeps_plaintext {
        let peers = sanitize(&format_name_list(&Vec::from_iter(plain.iter().map(|member| member.name))));
        for member in strict.iter().filter(|member| !(runs_tls && member.is_running())) {
            let change = member.configuration.and_then(|node| accept_plaintext(node, &peers));
            findings.push(CheckFinding { change, ..finding("tls-on-some-nodes", member) });
        }
    }
    // Members of both kinds can be in service, as long as one with `socket.dynamic` relays their messages.
    let model = strict.iter().find_map(|other| other.configuration);
    for member in plain.into_iter().filter(|_| runs_tls || !keeps_plaintext) {
        let check_id = if member.is_running() { "tls-missing-on-member" } else { "tls-on-some-nodes" };
        if let Some(node) = member.configuration
            && let Some((origin, line)) = restore_tls(node)
        {
            let text = "Replace the last line that sets wsrep_provider_options with this one.".to_owned();
            let edit = Change::set_option(node, "wsrep_provider_options", &line);
            let change = Some(edit.unwrap_or_else(|| Change::Manual { text, paste: sanitize(&line) }));
            findings
                .push(CheckFinding { change, ..finding(check_id, member).with_text("origin", origin).with_fix(line) });
            continue;
        }
        let enabling = CheckFinding { change: Some(enable_tls(member, model)), ..finding(check_id, member) };
        findings.push(
            tls_options(member, model)
                .into_iter()
                .fold(enabling, |finding, (key, value)| finding.with_change(key, value)),
        );
    }
    findings
}

fn accept_plaintext(node: &NodeConfig, peers: &str) -> Option<Change> {
    let line = node.provider.render_with_changes(&[("socket.dynamic", Some("true"))]);
    let Change::SetOption(edit) = Change::set_option(node, "wsrep_provider_options", &line)? else { return None };
    Some(Change::AcceptPlaintext { edit, peers: peers.to_owned() })
}

/// Returns the provider options that enable TLS on a member, with its own paths or else those of `model`.
fn tls_options<'a>(member: &Member<'a>, model: Option<&'a NodeConfig>) -> Vec<(&'static str, Option<&'a str>)> {
    let mut options = vec![("socket.ssl", Some("yes"))];
    for key in ["socket.ssl_cert", "socket.ssl_key", "socket.ssl_ca"] {
        let own = member.configuration.and_then(|node| node.provider.get(key));
        options.push((key, own.or(model.and_then(|node| node.provider.get(key)))));
    }
    options
}

/// Returns the options that have a value, in the syntax of garbd.
fn join_options(options: &[(&str, Option<&str>)]) -> String {
    let pairs = options.iter().filter_map(|(key, value)| Some(format!("{key}={}", (*value)?)));
    Vec::from_iter(pairs).join(";")
}

/// Returns the instruction to give a member TLS files of its own, at the paths that `model` uses.
fn enable_tls(member: &Member<'_>, model: Option<&NodeConfig>) -> Change {
    let options = tls_options(member, model);
    let (place, paste) = match member.configuration {
        Some(node) => ("replace wsrep_provider_options with this line", node.provider.render_with_changes(&options)),
        None => ("add these options to GALERA_OPTIONS", join_options(&options)),
    };
    let position = member.configuration.and_then(NodeConfig::provider_options_setting).map(|line| &line.position);
    let in_effect = position.and_then(|line| Some(format!(" It is in {}:{}.", collected_path(&line.file)?, line.line)));
    let text = format!(
        "Enable TLS. Install the cluster's CA file and the node's own certificate and key, and {place}.{}",
        sanitize(&in_effect.unwrap_or_default())
    );
    Change::Manual { text, paste: sanitize(&paste) }
}

/// Reports the nodes that do not encrypt an SST although others with the same method do.
pub(super) fn check_sst(members: &[Member<'_>]) -> Option<CheckFinding> {
    let nodes = members
        .iter()
        .filter_map(|member| Some((member.configuration?, SstEncryption::for_node(member.configuration?)?)));
    let (encrypting, mut plain): (Vec<_>, Vec<_>) = nodes.partition(|(_, encryption)| encryption.is_on);
    let (model, method) = encrypting.first()?;
    plain.retain(|(_, encryption)| encryption.is_rsync == method.is_rsync);
    let [encrypting_names, plain_names] =
        [&encrypting, &plain].map(|nodes| Vec::from_iter(nodes.iter().map(|(node, _)| node.name.as_str())));
    let mut finding = CheckFinding::for_nodes("sst-encrypted-on-some-nodes", &plain_names)
        .with_text(
            "values",
            format!("encrypted on {}; plaintext on {}", encrypting_names.join(", "), plain_names.join(", ")),
        )
        .with_fix("[sst]");
    for name in SST_TLS_OPTIONS {
        if let Some(option) = script_option(model, name) {
            finding =
                finding.with_line(option.location).with_fix(format!("{} = {}", name.replace('_', "-"), option.value));
        }
    }
    for (node, _) in plain.iter().chain(encrypting.iter().skip(1)) {
        finding = finding.with_settings(node.server.get("wsrep_sst_method").or(node.server.get("wsrep_on")));
    }
    (!plain.is_empty()).then_some(finding)
}
