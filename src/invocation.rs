//! Writes the inputs and options of this run as shell words, for the commands that a report suggests.

use std::path::{Path, PathBuf};

use clap::ValueEnum;
use galera_rca_document::invocation::{Inputs, Invocation};
use galera_rca_input::is_stream;
use galera_rca_rules::schema::CaptureType;
use galera_rca_rules::tables::procedures;
use galera_rca_text::quote::shell_word;

use crate::follow::FollowArgs;
use crate::logs::AnalysisArgs;

/// Stands for the file to which a person has saved a pipe.
const SAVED_PIPE: &str = "FILE";

impl AnalysisArgs {
    /// Returns the arguments that repeat this analysis. If one of them cannot be printed, the result names no input.
    pub fn invocation(&self) -> Invocation {
        self.printable_invocation().unwrap_or_default()
    }

    fn printable_invocation(&self) -> Option<Invocation> {
        let logs = &self.logs;
        let inputs = name_inputs(&logs.inputs, &logs.nodes, logs.local, logs.has_stream())?;
        let platform = logs.platform.and_then(|platform| platform.to_possible_value());
        let options = [
            option("by", &logs.export_split.by)?,
            option("cluster-by", &logs.export_split.cluster_by)?,
            option("platform", platform.as_ref().map(|value| value.get_name()))?,
            option("year", logs.year)?,
            option("rules", self.rules.directories.iter().map(|directory| directory.display()))?,
            option("ignore", &self.ignore.ignored_rules)?,
            option("without", &self.without)?,
        ];
        // The sign of a relative time is optional, and would make the value look like an option.
        let time = |name, time: &Option<String>| option(name, time.as_ref().map(|time| time.trim_start_matches('-')));
        let time_window = [time("since", &self.since)?, time("until", &self.until)?].concat();
        Some(Invocation { inputs, options: options.concat(), time_window, has_sudo: has_sudo() })
    }
}

impl FollowArgs {
    /// Returns the arguments that analyze the followed logs. If one of them cannot be printed, the result names no input.
    pub(crate) fn invocation(&self, has_stream: bool) -> Invocation {
        let inputs = name_inputs(&self.inputs, &self.nodes, self.local, has_stream).unwrap_or_default();
        Invocation { inputs, has_sudo: has_sudo(), ..Invocation::default() }
    }
}

fn has_sudo() -> bool {
    std::env::var_os("SUDO_USER").is_some()
}

/// Returns the arguments for `paths`, the values of `--node` and `--local`, or `None` if one cannot be printed.
fn name_inputs(paths: &[PathBuf], nodes: &[(String, PathBuf)], is_local: bool, has_stream: bool) -> Option<Inputs> {
    let mut inputs = Vec::new();
    for path in paths {
        inputs.push(path_word(path)?);
    }
    for (node, path) in nodes {
        inputs.push(format!("--node {}={}", shell_word(node, CaptureType::Node)?, path_word(path)?));
    }
    inputs.extend(is_local.then(|| "--local".to_owned()));
    // The report does not depend on the order of the inputs.
    inputs.sort_by_key(|input| (input.starts_with("--"), input.clone()));
    Some(match has_stream {
        true if inputs.is_empty() => Inputs::Piped(vec![SAVED_PIPE.to_owned()]),
        true => Inputs::Piped(inputs),
        false => Inputs::Files(inputs),
    })
}

/// Returns `--NAME VALUE` for each value, or `None` if one cannot be printed.
fn option(name: &str, values: impl IntoIterator<Item = impl ToString>) -> Option<Vec<String>> {
    let mut words = Vec::new();
    for value in values {
        words.push(format!("--{name} {}", shell_word(&value.to_string(), CaptureType::Text)?));
    }
    Some(words)
}

/// Returns a path in a form that no command takes for an option or a procedure.
fn path_word(path: &Path) -> Option<String> {
    if is_stream(path) {
        return Some(SAVED_PIPE.to_owned());
    }
    let path = path.to_str()?;
    let may_be_procedure = !path.contains(['.', '/']) && procedures().iter().any(|procedure| procedure.id == path);
    let prefix = if may_be_procedure || path.starts_with('-') { "./" } else { "" };
    shell_word(&format!("{prefix}{path}"), CaptureType::Path)
}
