//! Locates and loads the settings files. They can name programs and hosts, so a file is used only if no other user can
//! modify it, as with client option files.

use std::collections::BTreeSet;
use std::env;
use std::path::{Path, PathBuf, absolute};

use anyhow::{Result, anyhow, bail};
use clap::Command;
use galera_rca_host::probe::{file, trust};

use super::file::{SettingsFile, UserSettings};

const SYSTEM_SETTINGS_PATH: &str = "/etc/galera-rca.toml";

/// The environment variable that names a single file to read instead of the default files. An empty value disables all
/// settings.
const CONFIG_ENV_VAR: &str = "GALERA_RCA_CONFIG";

/// The result of looking for one settings file.
pub(crate) enum SettingsFileStatus {
    Read,
    Absent,
    /// The file exists but is untrusted or unreadable. Holds the reason.
    Ignored(String),
}

/// Returns the merged settings and the status of every file that was considered.
///
/// # Errors
/// A file is invalid, or the file named by `GALERA_RCA_CONFIG` cannot be used. Continuing without it could reveal data
/// that it says to redact.
pub(crate) fn load(parser: &Command) -> Result<(UserSettings, Vec<(PathBuf, SettingsFileStatus)>)> {
    let override_path = env::var_os(CONFIG_ENV_VAR);
    let paths: Vec<PathBuf> = match &override_path {
        Some(path) => absolute(path).into_iter().collect(),
        None => [SYSTEM_SETTINGS_PATH.into()].into_iter().chain(config_path("config.toml")).collect(),
    };
    let (mut settings, mut files, home) = (UserSettings::default(), Vec::new(), directory_from_env("HOME"));
    for path in paths {
        let status = match read_trusted(&path) {
            Ok(text) => {
                let parsed = SettingsFile { path: &path, text: &text, home: home.as_deref() }.parse(parser);
                settings.merge(parsed.map_err(|error| {
                    anyhow!("{error}\nto run without settings, set {CONFIG_ENV_VAR} to an empty string")
                })?);
                SettingsFileStatus::Read
            }
            Err(reason) if override_path.is_some() => {
                bail!("the settings file in {CONFIG_ENV_VAR} is not readable or not trusted: {reason}")
            }
            Err(_) if path.symlink_metadata().is_err() => SettingsFileStatus::Absent,
            Err(reason) => SettingsFileStatus::Ignored(reason),
        };
        files.push((path, status));
    }
    settings.extend_redaction_to_sinks();
    Ok((settings, files))
}

/// Reads a file after checking that only root and the current user can modify it.
fn read_trusted(path: &Path) -> Result<String, String> {
    trust::ensure_trusted(path).map_err(|error| error.to_string())?;
    file::read(path).map(String::from_utf8_lossy_owned).map_err(|error| error.to_string())
}

/// Returns the user's default rules directory, if it exists, with the result of [`check_rules_directory`].
pub(crate) fn default_rules() -> Option<(PathBuf, Result<(), String>)> {
    let directory = config_path("rules").filter(|directory| directory.is_dir())?;
    let trusted = check_rules_directory(&directory);
    Some((directory, trusted))
}

/// Applies the ownership and permission checks of a settings file to a rules directory, its subdirectories and its
/// TOML files.
///
/// # Errors
/// Someone other than root and the caller can change the rules; the message names the path.
pub(crate) fn check_rules_directory(directory: &Path) -> Result<(), String> {
    let describe = |error| format!("{}: {error}", directory.display());
    let mut pending = vec![absolute(directory).map_err(describe)?];
    let mut visited = BTreeSet::new();
    while let Some(path) = pending.pop() {
        trust::ensure_trusted(&path).map_err(|error| error.to_string())?;
        // Symbolic links can form a cycle.
        if !path.is_dir() || !visited.insert(path.canonicalize().map_err(describe)?) {
            continue;
        }
        for entry in path.read_dir().map_err(describe)? {
            let entry = entry.map_err(describe)?.path();
            if entry.is_dir() || entry.extension().is_some_and(|extension| extension == "toml") {
                pending.push(entry);
            }
        }
    }
    Ok(())
}

/// Returns the path of `name` in `$XDG_CONFIG_HOME/galera-rca`, or else in `~/.config/galera-rca`.
pub(crate) fn config_path(name: &str) -> Option<PathBuf> {
    Some(xdg_directory("XDG_CONFIG_HOME", ".config")?.join(name))
}

/// Returns the path of `name` in `$XDG_CACHE_HOME/galera-rca`, or else in `~/.cache/galera-rca`.
pub(crate) fn cache_path(name: &str) -> Option<PathBuf> {
    Some(xdg_directory("XDG_CACHE_HOME", ".cache")?.join(name))
}

fn xdg_directory(variable: &str, home_fallback: &str) -> Option<PathBuf> {
    Some(
        directory_from_env(variable)
            .or_else(|| Some(directory_from_env("HOME")?.join(home_fallback)))?
            .join("galera-rca"),
    )
}

/// Returns the directory in an environment variable. A relative path is ignored, because it would depend on the
/// untrusted current directory.
fn directory_from_env(variable: &str) -> Option<PathBuf> {
    env::var_os(variable).map(PathBuf::from).filter(|path| path.is_absolute())
}
