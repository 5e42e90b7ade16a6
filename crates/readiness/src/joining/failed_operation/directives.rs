//! Finds the directive of a drop-in that an error of systemd is about.

use std::path::PathBuf;

use galera_rca_model::cluster::failed_operation::FailedOperation;

use super::path_fault::PathFault;
use super::{Service, path_repair};
use crate::CheckFinding;
use crate::access::{Access, find_missing_part};
use crate::setting_line::{SettingKind, SettingLine};

/// The steps in which systemd prepares a process, each with the beginnings of the names of the directives that it applies
/// ("Process Exit Codes" in `systemd.exec(5)`). The journal has a failed step by this name.
const STEPS: [(&str, &[&str]); 26] = [
    ("APPARMOR", &["AppArmorProfile"]),
    ("CACHE_DIRECTORY", &["CacheDirectory"]),
    ("CAPABILITIES", &["AmbientCapabilities", "CapabilityBoundingSet"]),
    ("CHDIR", &["WorkingDirectory"]),
    ("CHROOT", &["RootDirectory"]),
    ("CONFIGURATION_DIRECTORY", &["ConfigurationDirectory"]),
    ("CPUAFFINITY", &["CPUAffinity"]),
    ("CREDENTIALS", &["LoadCredential", "SetCredential"]),
    ("EXEC", &["RootDirectory", "RootImage", "TemporaryFileSystem", "ExecStart", "ExecCondition"]),
    ("GROUP", &["Group", "SupplementaryGroups"]),
    ("IOPRIO", &["IOScheduling"]),
    ("LIMITS", &["Limit"]),
    ("LOGS_DIRECTORY", &["LogsDirectory"]),
    ("NAMESPACE", &["Bind", "ReadWritePaths", "ReadOnlyPaths", "InaccessiblePaths", "Root", "TemporaryFileSystem"]),
    ("NETWORK", &["NetworkNamespacePath", "PrivateNetwork"]),
    ("NICE", &["Nice"]),
    ("NUMA_POLICY", &["NUMA"]),
    ("OOM_ADJUST", &["OOMScoreAdjust"]),
    ("PAM", &["PAMName"]),
    ("RUNTIME_DIRECTORY", &["RuntimeDirectory"]),
    ("SETSCHEDULER", &["CPUScheduling"]),
    ("STATE_DIRECTORY", &["StateDirectory"]),
    ("STDERR", &["StandardError"]),
    ("STDIN", &["StandardInput"]),
    ("STDOUT", &["StandardOutput"]),
    ("USER", &["User"]),
];

/// The other messages that only some directives cause, each with those directives and its check.
const MESSAGES: [(&str, &[&str], &str); 7] = [
    ("Failed to load environment files", &["EnvironmentFile"], NOT_APPLIED),
    ("Skipped due to 'exec-condition'", &["ExecCondition"], "unit-condition-not-met"),
    ("ondition check", &["Condition"], "unit-condition-not-met"),
    ("Assertion failed for", &["Assert"], "unit-condition-not-met"),
    ("Dependency failed for", &["RequiresMountsFor"], "unit-condition-not-met"),
    ("errno: 97", &["RestrictAddressFamilies"], FORBIDS_SOCKETS),
    ("Address family not supported", &["RestrictAddressFamilies"], FORBIDS_SOCKETS),
];

const FORBIDS_SOCKETS: &str = "unit-forbids-sockets";
const NOT_APPLIED: &str = "unit-directive-not-applied";

/// Returns the finding for the directive that a line of a failed start is about. Of several, the one whose path is missing is
/// at fault, or else the only one that may be wrong.
pub(super) fn check(service: &Service<'_>, operation: &FailedOperation<'_>) -> Option<CheckFinding> {
    let messages = Vec::from_iter(operation.lines().iter().map(|line| String::from_utf8_lossy(line.message())));
    let has_step = |step: &str| {
        let is_about =
            |message: &str| message.contains(&format!(" step {step} ")) || message.ends_with(&format!("/{step}"));
        messages.iter().any(|message| is_about(message))
    };
    let of_step = STEPS.iter().find(|(step, _)| has_step(step)).map(|(_, names)| (*names, NOT_APPLIED));
    let of_message = MESSAGES.iter().find(|(text, ..)| messages.iter().any(|message| message.contains(text)));
    let (names, check_id) = of_step.or(of_message.map(|(_, names, check_id)| (*names, *check_id)))?;

    let is_candidate = |setting: &&SettingLine<'_>| {
        setting.kind == SettingKind::Directive && names.iter().any(|name| setting.name.starts_with(name))
    };
    let mut candidates = Vec::from_iter(service.settings.iter().filter(is_candidate).filter(|_| service.uses_unit()));
    for directive in candidates.iter().filter(|_| check_id == NOT_APPLIED) {
        // systemd creates the file for the output, and the destination of a mount.
        for path in directive.paths.iter().take(if directive.name.starts_with("Bind") { 1 } else { usize::MAX }) {
            let missing = find_missing_part(&service.config().host, path);
            if let Some(part) = missing.filter(|part| !part.is_last || directive.access() != Access::Write) {
                return Some(path_repair::to_finding(service, path, &PathFault::Missing(part), Some(directive)));
            }
        }
    }

    let is_in_message = |path: &PathBuf| messages.iter().any(|message| message.contains(&*path.to_string_lossy()));
    candidates.retain(|directive| match check_id {
        // A program that exists has another fault, which its path shows. A container may refuse every mount.
        NOT_APPLIED => {
            let is_mount = has_step("NAMESPACE") && !directive.paths.iter().any(is_in_message);
            directive.access() != Access::Execute && !is_mount && service.is_suspect(directive)
        }
        FORBIDS_SOCKETS => ["AF_INET", "AF_UNIX"].iter().any(|family| forbids_family(&directive.value, family)),
        _ => true,
    });
    let [directive] = candidates[..] else { return None };
    Some(service.with_setting(service.member.finding(check_id), directive))
}

/// Returns whether a value of `RestrictAddressFamilies` forbids a family. After `~`, it lists the forbidden ones.
fn forbids_family(value: &str, family: &str) -> bool {
    value.starts_with('~') == value.trim_start_matches('~').split(' ').any(|listed| listed == family)
}
