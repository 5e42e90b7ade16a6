//! Rejects commands whose output could include a password, which would then appear on a screen or in a ticket.
//!
//! A command that prints configuration must select specific options or be followed by a filter. The check simulates the
//! pipeline on sample lines that contain a password, and fails if the password gets through.

use super::error::CommandError;
use super::{grammar, search};

/// Typical password lines from option files and container environments, which a pipeline must filter out.
const SAMPLE_LINES: [&str; 5] = [
    "wsrep_sst_auth=mariabackup:geheim",
    "--wsrep-sst-auth=mariabackup:geheim",
    "password = geheim",
    "--s3_secret_key=geheim",
    "- MARIADB_ROOT_PASSWORD=geheim",
];

/// The password used in [`SAMPLE_LINES`].
const SAMPLE_PASSWORD: &str = "geheim";

/// Paths under `/etc` that contain no passwords.
const PASSWORD_FREE_PATHS: [&str; 6] = [
    "/etc/apparmor.d",
    "/etc/crypto-policies",
    "/etc/hostname",
    "/etc/hosts",
    "/etc/resolv.conf",
    "/etc/ssl/openssl.cnf",
];

/// Checks that a pipeline, given as the words of each stage, does not print passwords.
///
/// # Errors
/// Returns [`CommandError::PrintsPassword`] with the setting that would be printed.
pub(crate) fn check(stages: &[Vec<String>]) -> Result<(), CommandError> {
    let Some(first) = stages.first().filter(|first| prints_configuration(first)) else { return Ok(()) };
    let filters = if first[0].ends_with("grep") { stages } else { &stages[1..] };
    for line in SAMPLE_LINES {
        if simulate_pipeline(filters, line).is_some_and(|output| output.contains(SAMPLE_PASSWORD)) {
            let setting = line.trim_start_matches(['-', ' ']).split([' ', '=']).next().unwrap_or_default();
            return Err(CommandError::PrintsPassword { setting });
        }
    }
    Ok(())
}

/// Returns what the last of `filters` prints for `line`, or `None` if a filter removes the line.
fn simulate_pipeline(filters: &[Vec<String>], line: &str) -> Option<String> {
    let mut output = line.to_owned();
    for filter in filters {
        output = simulate_stage(filter, output)?;
    }
    Some(output)
}

fn prints_configuration(words: &[String]) -> bool {
    let second = words.get(1).map_or("", String::as_str);
    match words[0].as_str() {
        "my_print_defaults" => true,
        "docker" | "podman" => second == "inspect",
        "kubectl" => second == "describe" && words.get(2).is_some_and(|kind| kind.starts_with("pod")),
        "cat" | "head" | "sort" | "tail" | "grep" | "zgrep" => words[1..].iter().any(|word| may_contain_secrets(word)),
        _ => false,
    }
}

fn may_contain_secrets(file: &str) -> bool {
    let path = std::path::Path::new(file);
    let below_etc = path.starts_with("/etc") && !PASSWORD_FREE_PATHS.iter().any(|harmless| path.starts_with(harmless));
    below_etc
        || file == "/"
        || file.contains("/../")
        || file.starts_with('/') && (file.ends_with(".cnf") || file.ends_with("/environ"))
}

/// Returns what one pipeline stage prints for `line`, or `None` if it prints no part of it.
fn simulate_stage(words: &[String], line: String) -> Option<String> {
    match words[0].as_str() {
        "wc" => None,
        "grep" | "zgrep" => simulate_grep(words, line),
        _ => Some(line),
    }
}

/// Returns what `grep` prints for `line`. If that cannot be determined, assumes that the whole line is printed.
fn simulate_grep(words: &[String], line: String) -> Option<String> {
    let Some(arguments) = grammar::parse(words) else { return Some(line) };
    let has_option = |name: &str| search::has_option(&arguments, name);
    if ["-c", "-l", "-L", "-q"].iter().any(|name| has_option(name)) {
        return None;
    }
    // Context options can print any line that is near a match.
    if ["-A", "-B", "-C"].iter().any(|name| has_option(name)) {
        return Some(line);
    }
    let Some(expression) = search::grep_regex(&arguments) else { return Some(line) };
    let hits: Vec<&str> = expression.find_iter(&line).map(|hit| hit.as_str()).collect();
    match (has_option("-v"), has_option("-o")) {
        (true, _) => hits.is_empty().then(|| line.clone()),
        (false, true) => Some(hits.concat()),
        (false, false) => (!hits.is_empty()).then(|| line.clone()),
    }
}
