//! `galera-rca check`: configurations, TLS files, status snapshots and logs in, findings out, in the form of a diagnosis.

mod inputs;
mod status;
mod tls;

use std::io::{self, Write as _};
use std::path::Path;

use anyhow::Result;

use super::analyze::{self, Analysis};
use super::arguments::{Analyze, Check};
use super::{EXIT_QUIET, redact};
use crate::document::printable::printable;
use crate::document::{Document, Input, MissingEvidence, Tool};
use crate::engine::check::configuration::Wishes;
use crate::engine::check::status::Circumstances;
use crate::engine::check::{self, Finding, Node};
use crate::engine::cluster::log::Log;
use crate::engine::cluster::track;
use crate::machine::probe::program;
use crate::rules::tables::practices;
use inputs::{Given, Inputs};

/// Runs the checks and gives the exit status.
pub fn run(options: &Check) -> Result<u8> {
    redact::refuse(&options.analyze.redaction, "check")?;
    let inputs = sorted(options)?;
    let logs = if inputs.logs.is_empty() { None } else { analyzed(&options.analyze, &inputs)? };
    let known = logs.as_ref().map_or(&[][..], |analysis| &analysis.logs);
    let stopped = status::stopped(&inputs, known);
    let nodes = named_apart(inputs.configurations.into_iter().map(|given| node(given, known)).collect());
    if options.tls.request {
        io::stdout().write_all(tls::requests(&options.tls, &nodes)?.as_bytes())?;
        return Ok(EXIT_QUIET);
    }
    let nothing = || Document::empty(Tool::with_rules(practices().len()));
    let mut document = logs.map_or_else(nothing, |analysis| analysis.document);
    let snapshots = status::read(&inputs.statuses, &document.cluster.nodes, &nodes);
    let interval = options.interval.map(|seconds| seconds as f64);
    let write_rate = check::status::write_rate(&snapshots, interval);
    let wishes = Wishes { downtime: options.downtime.map(|seconds| seconds as f64), write_rate };
    let mut findings: Vec<Finding> =
        nodes.iter().flat_map(|node| check::configuration::findings(node, wishes)).collect();
    findings.extend(check::cluster::findings(&nodes));
    findings.extend(check::status::findings(&snapshots, &Circumstances { interval, stopped }));
    let tls = tls::look(&options.tls, &nodes)?;
    findings.extend(tls.findings);
    let added = nodes.iter().flat_map(Node::inputs).chain(tls.inputs);
    let added: Vec<Input> = added.chain(status::inputs(&inputs.statuses, &snapshots)).collect();
    document.grounds.readable |= added.iter().any(|input| input.lines > 0 && input.problems.is_empty());
    document.grounds.in_part |= added.iter().any(|input| !input.problems.is_empty());
    document.inputs.extend(added);
    document.inputs.sort_by(|left, right| left.name.cmp(&right.name));
    document.missing_evidence.extend(nodes.iter().flat_map(not_given).chain(tls.missing));
    document.missing_evidence.dedup();
    check::add(&mut document, &findings);
    let status = analyze::exit_status(&options.analyze, &document);
    document.hide_below(options.analyze.min_severity.into());
    analyze::print(&options.analyze, &document, io::stdout().lock())?;
    Ok(status)
}

/// What was given, or this machine's own configuration.
fn sorted(options: &Check) -> Result<Inputs> {
    let given = &options.analyze;
    let by_hand = !options.tls.certificates.is_empty() || (options.tls.request && !options.tls.hosts.is_empty());
    if given.inputs.is_empty() && given.nodes.is_empty() {
        return if by_hand { Ok(Inputs::default()) } else { Inputs::own() };
    }
    let mut inputs = Inputs { here: options.here, ..Inputs::default() };
    for path in &given.inputs {
        inputs.add(None, path)?;
    }
    for (name, path) in &given.nodes {
        inputs.add(Some(name), path)?;
    }
    Ok(inputs)
}

/// The logs among the inputs, as `analyze` sees them.
fn analyzed(options: &Analyze, inputs: &Inputs) -> Result<Option<Analysis>> {
    let mut logs = Analyze { inputs: Vec::new(), nodes: Vec::new(), ..options.clone() };
    for (name, path) in &inputs.logs {
        match name {
            Some(name) => logs.nodes.push((name.clone(), path.clone())),
            None => logs.inputs.push(path.clone()),
        }
    }
    analyze::analysis(&logs, track::FOR_DIAGNOSIS)
}

fn node(given: Given, logs: &[Log]) -> Node {
    let mut node = Node::new(given.name.as_deref(), given.configuration.clone(), None);
    // The log of the node tells which groups its server reads.
    let log = logs.iter().find(|log| log.name() == node.name);
    if let Some(version) = log.and_then(|log| log.facts.get("server_version")) {
        let series: Vec<&str> = version.split('.').take(2).collect();
        node = Node::new(given.name.as_deref(), given.configuration, Some(&series.join(".")));
    }
    node.is_here = given.is_here;
    if node.is_here {
        let is_there =
            |need: &str| if need.contains('/') { Path::new(need).is_file() } else { program::find(need).is_some() };
        node.lacks = node.needs().filter(|need| !is_there(need)).map(str::to_owned).collect();
    }
    node
}

/// Two nodes that call themselves the same are told apart by their files.
fn named_apart(mut nodes: Vec<Node>) -> Vec<Node> {
    let names: Vec<String> = nodes.iter().map(|node| node.name.clone()).collect();
    for node in &mut nodes {
        let is_doubled = names.iter().filter(|name| **name == node.name).count() > 1;
        if let Some(file) = node.configuration.files.first().filter(|_| is_doubled) {
            node.name = format!("{} ({})", node.name, file.path);
        }
    }
    nodes
}

/// Includes that were not copied with the file: what they say is not known.
fn not_given(node: &Node) -> impl Iterator<Item = MissingEvidence> {
    node.configuration.not_given.iter().map(|path| MissingEvidence {
        what: printable(format!("{path} of {}", node.name).as_bytes()),
        why: "an option file includes it, and its settings may replace those that were seen; copy the whole folder"
            .to_owned(),
    })
}
