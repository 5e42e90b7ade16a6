//! Adds the nodes from the `[nodes]` table of the settings to a command line that names no input.

use std::ffi::OsString;
use std::path::PathBuf;

use anyhow::{Context, Result};
use clap::{Command, FromArgMatches};

use super::command_line::{self, PartialCommandLine};
use super::file::{ConfiguredNode, NodeLogSource, UserSettings, find_option};
use super::find;
use crate::collect::CollectArgs;
use crate::containers::SELECTING_OPTIONS;
use crate::local_log::is_nothing_piped;
use crate::output::create_directory;
use crate::terminal::print_message;

/// Commands that have their own default when no input is given: the local configuration and the local server.
const COMMANDS_WITH_OWN_DEFAULT: [&str; 2] = ["check", "stall"];

/// Adds the configured nodes to `args` if the command needs logs and none were given. Nodes with an ssh target are
/// first fetched into an archive, except for `follow`, which skips them. `collect` gets the ssh targets as its hosts.
///
/// # Errors
/// The archive of the fetched nodes cannot be written.
pub(crate) fn add_configured_nodes(settings: &UserSettings, parser: &Command, args: &mut Vec<OsString>) -> Result<()> {
    let Some(first) = settings.nodes.first() else { return Ok(()) };
    let Some(command_line) = PartialCommandLine::parse(parser, args) else { return Ok(()) };
    let remote: Vec<(&str, &str)> = settings.nodes.iter().filter_map(ssh_target).collect();
    if command_line.name == "collect"
        && !SELECTING_OPTIONS.iter().chain(&["names"]).any(|id| command_line.has_argument(id))
    {
        args.extend(remote.iter().map(|(_, login)| login.into()));
    }
    let takes_logs = find_option(&command_line.command, "node").is_some()
        && !COMMANDS_WITH_OWN_DEFAULT.contains(&&*command_line.name)
        && !(command_line.name == "runbook" && command_line.has_argument("list"));
    let lacks_logs = takes_logs
        && !["inputs", "nodes", "hosts", "local"].iter().any(|id| command_line.has_argument(id))
        && is_nothing_piped();
    // Do not fetch anything for a command line that will fail to parse.
    if !lacks_logs || parser.clone().try_get_matches_from(&*args).is_err() {
        return Ok(());
    }
    let names: Vec<&str> = settings.nodes.iter().map(|node| node.name.as_str()).collect();
    print_message(&format!("using the nodes defined at {}: {}", first.location, names.join(", ")));
    for ConfiguredNode { name, source, .. } in &settings.nodes {
        match source {
            NodeLogSource::Log(path) => {
                let end_of_options = args.iter().position(|word| word == "--").unwrap_or(args.len());
                args.insert(end_of_options, format!("--node={name}={}", path.display()).into());
            }
            NodeLogSource::Ssh(_) if command_line.name == "follow" => {
                print_message(&format!("skipping {name}: follow cannot read logs over SSH; run it on {name}"))
            }
            NodeLogSource::Ssh(_) => {}
        }
    }
    if !remote.is_empty() && command_line.name != "follow" {
        args.push(fetch_remote_nodes(settings, parser, &remote)?.into());
    }
    Ok(())
}

/// Returns the name and `[USER@]HOST` of a node that is reached over ssh.
fn ssh_target(node: &ConfiguredNode) -> Option<(&str, &str)> {
    match &node.source {
        NodeLogSource::Ssh(login) => Some((&node.name, login)),
        NodeLogSource::Log(_) => None,
    }
}

/// Fetches nodes as `collect` does, with that command's settings, and returns the path of the archive. It stays in the
/// cache directory until the next fetch, because the report cites it.
fn fetch_remote_nodes(settings: &UserSettings, parser: &Command, nodes: &[(&str, &str)]) -> Result<PathBuf> {
    let collect_words = [parser.get_name(), "collect"].into_iter().chain(nodes.iter().map(|(_, login)| *login));
    let mut collect_args = collect_words.map(OsString::from).collect();
    command_line::add_configured_options(settings, parser, &mut collect_args)?;
    let (_, matches) = parser
        .clone()
        .try_get_matches_from(collect_args)?
        .remove_subcommand()
        .context("cannot parse the settings for collect")?;
    let path = find::cache_path("cluster.tar.gz")
        .context("cannot determine the cache directory for the collected logs; set HOME")?;
    path.parent().map(create_directory).transpose()?;
    CollectArgs::from_arg_matches(&matches)?.archive_named_nodes(nodes, &path)?;
    Ok(path)
}
