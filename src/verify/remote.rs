//! `galera-rca verify --ssh`: collects from the named hosts, adds the facts that the diagnoses need to the archive,
//! and analyzes that archive.

use std::collections::BTreeSet;

use anyhow::Result;
use galera_rca_diagnosis::verify::Verification;
use galera_rca_diagnosis::verify::{NodeLocations, plan};
use galera_rca_host::collect::ssh::SshTarget;
use galera_rca_model::event_log::DIAGNOSIS_LIMITS;
use galera_rca_node::layout::NODE_DIR_SUFFIX;
use galera_rca_readiness::conditions::ExaminedNode;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::sanitize;

use super::{ARCHIVE_NAME, VerifyArgs, archive_path, ask_for_consent, print_report, subjects_of};
use crate::collect::{CollectArgs, Examination, parse_target};
use crate::logs::{AnalysisArgs, InputArgs};
use crate::output::create_directory;
use crate::terminal::EXIT_ERROR;

/// Works like [`super::run`]. Commands that name no condition are left to the user, because they run only on this host.
pub(super) fn run(options: &VerifyArgs) -> Result<u8> {
    let targets = options.hosts.iter().map(|login| parse_target(login)).collect::<Result<Vec<_>>>()?;
    let archive = archive_path()?;
    let port_tests = if options.no_port_probes {
        ""
    } else {
        "          Test the group ports of the peers with socat, and ping the peers if\n          there is a sign of a network fault.\n"
    };
    let plan_text = format!(
        "PLAN      Over SSH, on {}:\n\
         \x20         Run the read-only commands of 'galera-rca collect', and save the\n\
         \x20         result as {}.\n\
         \x20         Examine the paths, programs and names that the diagnoses name with\n\
         \x20         namei, ls, id, stat, findmnt, getent and 'command -v'.\n{port_tests}",
        options.hosts.join(", "),
        sanitize(&archive.to_string_lossy())
    );
    if !ask_for_consent(options, plan_text.as_bytes(), true)? {
        return Ok(if options.dry_run { 0 } else { EXIT_ERROR });
    }

    archive.parent().map(create_directory).transpose()?;
    let logins = Vec::from_iter(targets.iter().zip(&options.hosts).map(|(target, login)| (&*target.host, &**login)));
    let collect = CollectArgs::for_hosts(&options.hosts, options.ssh_config.clone())?;
    let collect = CollectArgs { no_port_probes: options.no_port_probes, ..collect };
    let bundles = collect.archive_named_nodes(&logins, &archive)?;
    let logs = InputArgs { inputs: vec![archive.clone()], ..options.analysis.logs.clone() };
    let of_archive = AnalysisArgs { logs, ..options.analysis.clone() };
    let (analysis, nodes) =
        of_archive.analyze_and_query(DIAGNOSIS_LIMITS, InputArgs::or_local_log, |scanned, _, model| {
            let configurations = scanned.node_files.configured_nodes(&scanned.logs);
            Vec::from_iter(configurations.iter().filter_map(|node| ExaminedNode::of_collected(node, model)))
        })?;

    let examined = nodes.iter().map(|node| NodeId::new(node.name())).collect();
    let checks = plan(&analysis.document, &analysis.scanned.logs, &NodeLocations { local: BTreeSet::new(), examined });
    let mut hosts = Vec::new();
    for (target, bundle) in targets.iter().zip(bundles) {
        let node = nodes.iter().find(|node| is_host_of(target, node));
        let question = node.map(|node| (node, subjects_of(options, node, &analysis.document, &checks)));
        hosts.push(Examination { target, bundle, question });
    }
    collect.examine_hosts(hosts, options.timeout, &archive)?;

    print_report(options, of_archive.analyze()?, Verification::default())
}

/// Returns whether the option files of `node` were collected from `target`.
fn is_host_of(target: &SshTarget, node: &ExaminedNode) -> bool {
    let directory = format!("/{ARCHIVE_NAME}/{}{NODE_DIR_SUFFIX}/", target.host);
    node.config.configuration.files.first().is_some_and(|file| file.path.contains(&directory))
}
