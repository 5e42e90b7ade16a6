//! Completes argument values. The value name shown in the help, such as `FILE|DIR`, `RULE` or `NODE`, selects the
//! candidates.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::path::PathBuf;
use std::sync::Arc;

use clap::{Arg, Command};
use clap_complete::engine::{ArgValueCompleter, CompletionCandidate, PathCompleter, ValueCompleter};
use galera_rca_node::layout::is_safe_host_name;
use galera_rca_rules::tables::procedures;

use crate::logs::InputArgs;
use crate::options::{RuleDirArgs, load_rule_sources, load_stall_rules};
use crate::settings_file::file::{NodeLogSource, UserSettings};
use crate::settings_file::find;

/// Limits the total size of the logs on the command line that are analyzed for node names, so that completion stays
/// fast.
const MAX_LOG_BYTES: u64 = 16 << 20;

/// The values of `follow --exit-on` other than rule ids.
const EXIT_KEYWORDS: [&str; 5] = ["synced", "info", "warning", "error", "critical"];

/// The sources of completion candidates: the settings and the command line typed so far.
struct CompletionContext {
    settings: UserSettings,
    /// The words before the one being completed.
    preceding_words: Vec<String>,
}

/// Adds a value completer to every argument that has no fixed list of possible values.
pub(crate) fn attach_completers(parser: Command, preceding_words: &[String]) -> Command {
    let settings = find::load(&parser).unwrap_or_default().0;
    attach_recursively(parser, &Arc::new(CompletionContext { settings, preceding_words: preceding_words.to_vec() }))
}

fn attach_recursively(command: Command, context: &Arc<CompletionContext>) -> Command {
    let attach = |argument: Arg| {
        let name =
            argument.get_value_names().and_then(<[_]>::first).filter(|_| argument.get_possible_values().is_empty());
        let (Some(name), context) = (name.cloned(), Arc::clone(context)) else { return argument };
        argument.add(ArgValueCompleter::new(move |typed: &OsStr| {
            let typed = typed.to_string_lossy();
            let candidates = name.split('|').flat_map(|value_name| context.candidates(value_name, &typed));
            let matching: BTreeSet<String> = candidates.filter(|value| value.starts_with(&*typed)).collect();
            matching.into_iter().map(CompletionCandidate::new).collect::<Vec<_>>()
        }))
    };
    command.mut_args(attach).mut_subcommands(|subcommand| attach_recursively(subcommand, context))
}

impl CompletionContext {
    /// Returns the candidates for one value name, such as `FILE`. The caller filters them by the `typed` prefix.
    fn candidates(&self, value_name: &str, typed: &str) -> Vec<String> {
        match (value_name, typed.split_once('=')) {
            ("NAME=FILE" | "[NAME=]FILE", Some((node, file))) => {
                self.candidates("FILE", file).iter().map(|file| format!("{node}={file}")).collect()
            }
            ("NAME=FILE", None) => self.node_names().into_iter().map(|node| node + "=").collect(),
            ("FILE" | "[NAME=]FILE" | "PROGRAM", _) => complete_paths(&PathCompleter::any(), typed),
            ("DIR", _) => complete_paths(&PathCompleter::dir(), typed),
            ("NODE", _) => self.node_names(),
            ("[USER@]HOST", _) => self.ssh_targets(),
            ("RULE", _) => self.rules().into_iter().map(|(id, _)| id).collect(),
            ("PROCEDURE", _) => procedures().iter().map(|procedure| procedure.id.clone()).collect(),
            ("AREA", _) => self.rules().into_iter().filter_map(|(_, area)| area).collect(),
            ("CONDITION", _) => [self.candidates("RULE", typed), EXIT_KEYWORDS.map(str::to_owned).into()].concat(),
            _ => Vec::new(),
        }
    }

    /// Returns the node names from the settings and from the logs on the command line. A name from a log is untrusted,
    /// so it must be a valid host name.
    fn node_names(&self) -> Vec<String> {
        let mut total_bytes = 0;
        let fits_limit = |path: &PathBuf| {
            path.metadata().is_ok_and(|metadata| {
                total_bytes += metadata.len().min(MAX_LOG_BYTES);
                metadata.is_file() && total_bytes < MAX_LOG_BYTES
            })
        };
        let inputs = self.preceding_words.iter().skip(1).map(PathBuf::from).filter(fits_limit).collect();
        let logs = InputArgs { inputs, ..InputArgs::default() };
        let mut names: Vec<String> = self.settings.nodes.iter().map(|node| node.name.clone()).collect();
        if !logs.is_empty()
            && let Ok(analysis) = logs.into_analysis_args().analyze()
        {
            for node in analysis.document.cluster.nodes {
                if is_safe_host_name(node.name.name()) {
                    names.push(node.name.to_string());
                }
            }
        }
        names
    }

    fn ssh_targets(&self) -> Vec<String> {
        let mut targets = Vec::new();
        for node in &self.settings.nodes {
            if let NodeLogSource::Ssh(login) = &node.source {
                targets.push(login.clone());
            }
        }
        targets
    }

    /// Returns the id and area of every rule. Stall rules have no area.
    fn rules(&self) -> Vec<(String, Option<String>)> {
        let words = self.settings.options.iter().flat_map(|setting| &setting.args);
        let directories = words.filter_map(|word| word.strip_prefix("--rules=")).map(PathBuf::from).collect();
        let rule_dirs = RuleDirArgs { directories };
        let mut rules = Vec::new();
        for loaded in load_rule_sources(&rule_dirs).unwrap_or_default() {
            rules.push((loaded.rule.id, Some(loaded.rule.area)));
        }
        for rule in &load_stall_rules(&rule_dirs).unwrap_or_default().stall {
            rules.push((rule.id.clone(), None));
        }
        rules
    }
}

/// Completes a path. Hidden files are offered only if the typed file name starts with a dot.
fn complete_paths(completer: &PathCompleter, typed: &str) -> Vec<String> {
    let wants_hidden = typed.rsplit('/').next().is_some_and(|name| name.starts_with('.'));
    let candidates = completer.complete(typed.as_ref()).into_iter().filter(|path| wants_hidden || !path.is_hide_set());
    candidates.filter_map(|path| path.get_value().to_str().map(str::to_owned)).collect()
}
