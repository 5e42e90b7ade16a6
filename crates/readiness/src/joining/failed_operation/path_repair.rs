//! Chooses the finding and the narrowest repair for the fault of a path.
//!
//! A log can name any path. A repair is therefore a command only for a file of the server, its options, or a program or
//! library of the system. A person decides about every other one.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use galera_rca_node::host_facts::{UnitProperty, WalkEnd};
use galera_rca_rules::schema::CaptureType;
use galera_rca_rules::tables::config_check;

use super::Service;
use super::path_fault::PathFault;
use super::subjects::RESOLVER_FILES;
use crate::CheckFinding;
use crate::access::{
    Access, Denial, HOME_DIRECTORIES, Restriction, TEMPORARY_DIRECTORIES, find_missing_part, find_restriction,
    listed_path,
};
use crate::repair::Change;
use crate::setting_line::{SettingKind, SettingLine};

/// The directories that the packages create for the server's socket and logs.
const SERVER_DIRECTORIES: [&str; 4] = ["/run/mysqld", "/run/mariadb", "/var/log/mysql", "/var/log/mariadb"];

/// The places of the option files, which can have passwords.
const OPTION_PLACES: [&str; 3] = ["/etc/mysql", "/etc/my.cnf", "/etc/my.cnf.d"];

/// The directories in which the packages install only what every user may read.
const PUBLIC_DIRECTORIES: [&str; 9] =
    ["/bin", "/lib", "/lib64", "/sbin", "/usr/bin", "/usr/lib", "/usr/lib64", "/usr/sbin", "/usr/share"];

/// Returns the finding for a fault of `path`. If the value of the `setting` that names it may be wrong, a person chooses
/// between correcting that and repairing the path.
pub(super) fn to_finding(
    service: &Service<'_>,
    path: &Path,
    fault: &PathFault<'_>,
    setting: Option<&SettingLine<'_>>,
) -> CheckFinding {
    // A full or read-only volume does not make its path wrong, and neither does a new directive.
    let is_about_path = match fault {
        PathFault::Restricted(own) => find_directive(service, own.property).is_none_or(|line| service.is_shared(line)),
        PathFault::Denied(denial) => !belongs_to_server(service, &denial.component.path),
        PathFault::Missing(_) | PathFault::WrongType(_) => true,
        PathFault::Mounted { .. } | PathFault::Immutable(_) | PathFault::Full { .. } => false,
    };
    let named = setting
        .and_then(|setting| setting.paths.iter().find(|named| path.starts_with(named)))
        .map_or(path, PathBuf::as_path);
    // Without its volume, a place for data is missing, or is an empty directory of root.
    let may_lack_volume = match fault {
        PathFault::Denied(Denial { component, .. }) => {
            component.is_directory() && component.owner != service.user && named.starts_with(&component.path)
        }
        PathFault::Missing(part) => part.link.is_none(),
        _ => false,
    };
    let is_suspect = setting.is_some_and(|setting| is_about_path && service.is_suspect(setting));
    if let Some(setting) = setting.filter(|setting| setting.locates_data() && (may_lack_volume || is_suspect)) {
        let finding = to_deeper_finding(service, "data-path-unusable", named, fault);
        return service.with_setting(CheckFinding { change: None, ..finding }, setting);
    }
    let Some(setting) = setting.filter(|_| is_suspect) else {
        let origin = setting.filter(|_| !belongs_to_server(service, path));
        let origin = origin.map(|setting| format!("The path comes from {}.", setting.describe()));
        return describe(service, path, fault, setting.is_some()).with_text("origin", origin.unwrap_or_default());
    };

    let finding = service.with_setting(to_deeper_finding(service, "configured-path-unusable", named, fault), setting);
    let of_path = finding.change.as_ref().map(Change::describe).unwrap_or_default();
    let text = format!("{} If that path is intended: {of_path}", describe_step(&finding));
    finding.with_repair(Change::Manual { text, paste: String::new() })
}

/// Returns a finding of the check `check_id`, which has the repair of `path`, and its fault as the placeholder `{fault}`.
pub(super) fn to_deeper_finding(
    service: &Service<'_>,
    check_id: &'static str,
    path: &Path,
    fault: &PathFault<'_>,
) -> CheckFinding {
    let inner = describe(service, path, fault, true);
    let cause = config_check(inner.check_id).map(|check| inner.render(&check.cause)).unwrap_or_default();
    let manual = || Change::Manual { text: describe_step(&inner), paste: String::new() };
    let change = Some(inner.change.clone().unwrap_or_else(manual));
    CheckFinding { check_id, change, ..inner }.with_text("fault", cause)
}

fn describe_step(finding: &CheckFinding) -> String {
    config_check(finding.check_id).map(|check| finding.render(&check.step).trim_end().to_owned()).unwrap_or_default()
}

/// Returns whether a path is in the data directory, or in another directory that only the server uses.
pub(super) fn belongs_to_server(service: &Service<'_>, path: &Path) -> bool {
    let datadir = Path::new(service.config().datadir());
    let walk = service.config().host.walk(datadir).ok().filter(|walk| walk.end == WalkEnd::Complete);
    let resolved = walk.and_then(|walk| walk.components.last().map(|last| last.path.clone()));
    // The data directory itself may be the mount point of a volume that is missing.
    let is_in_datadir =
        resolved.iter().map(PathBuf::as_path).chain([datadir]).any(|own| path.starts_with(own) && path != own);
    is_in_datadir || is_below(path, &SERVER_DIRECTORIES)
}

fn is_below(path: &Path, directories: &[&str]) -> bool {
    directories.iter().any(|directory| path.starts_with(directory))
}

/// Returns whether a path is that of a program or a shared library of the system.
pub(super) fn is_program_or_library(path: &Path) -> bool {
    let is_program = path.parent().is_some_and(|directory| directory.ends_with("bin") || directory.ends_with("sbin"));
    let is_library =
        path.file_name().is_some_and(|name| name.to_string_lossy().split('.').skip(1).any(|part| part == "so"));
    is_below(path, &PUBLIC_DIRECTORIES) && (is_program || is_library)
}

/// Returns the finding of the check for a fault. `is_configured` says that more than a log names `path`.
fn describe(service: &Service<'_>, path: &Path, fault: &PathFault<'_>, is_configured: bool) -> CheckFinding {
    let about = |check_id, path: &Path| {
        let finding = service.member.finding(check_id).with_text("user", service.user);
        finding.with_value("path", path.display(), CaptureType::Path)
    };
    match fault {
        PathFault::Restricted(restriction) => {
            // The name of a temporary file says nothing.
            let is_new_file =
                !restriction.hides || TEMPORARY_DIRECTORIES.iter().any(|own| path.parent() == Some(Path::new(own)));
            let is_missing = find_missing_part(&service.config().host, path).is_some_and(|part| part.is_last);
            let path = path.parent().filter(|_| is_new_file && is_missing).unwrap_or(path);
            with_restriction(about("path-closed-by-unit", path), service, path, *restriction)
        }
        PathFault::Denied(denial @ Denial { component, access }) => {
            let state = format!("{}, owner {}, group {}", component.mode, component.owner, component.group);
            let finding =
                about("path-denied", &component.path).with_text("verb", access.verb()).with_text("state", state);
            let is_trusted =
                service.config().host.walk(path).is_ok_and(|walk| walk.links.iter().all(|link| link.is_trusted));
            let change = grant_access(service, denial, is_configured || is_program_or_library(path));
            change.filter(|_| is_trusted).into_iter().fold(finding, CheckFinding::with_repair)
        }
        PathFault::Missing(part) => match &part.link {
            Some(link) => about("link-target-missing", &link.target).with_text("link", link.path.display()),
            None => about("path-missing", &part.path),
        },
        PathFault::WrongType(component) => {
            let [actual, needed] = if component.is_directory() { ["directory", "file"] } else { ["file", "directory"] };
            about("path-has-wrong-type", &component.path).with_text("actual", actual).with_text("needed", needed)
        }
        PathFault::Mounted { target, option } => {
            let needed = if *option == "ro" { "rw" } else { "exec" };
            about("volume-forbids-access", target).with_text("option", option).with_text("needed", needed)
        }
        PathFault::Immutable(path) => about("path-immutable", path),
        PathFault::Full { target, resource } => about("volume-of-path-full", target).with_text("resource", resource),
    }
}

/// Returns the change of the one file or directory that denies an access, or `None` if a person must decide.
/// A file that root owns is made readable only if the server is known to need it (`is_needed`).
fn grant_access(service: &Service<'_>, Denial { component, access }: &Denial, is_needed: bool) -> Option<Change> {
    let (path, user) = (&component.path, service.user);
    let is_searched = component.is_directory() || *access == Access::Execute;
    let letters = if is_searched { "rx" } else { "r" };
    let is_of_root = component.owner == "root" && *access != Access::Write && !component.mode.contains(['s', 'S']);
    let is_own_datadir = path == Path::new(service.config().datadir()) && component.owner == user;

    let (owner, mode) = if belongs_to_server(service, path) || is_own_datadir {
        ((component.owner != user).then(|| user.to_owned()), format!("u+w{letters}"))
    } else if TEMPORARY_DIRECTORIES.iter().any(|directory| path == Path::new(directory)) {
        (None, "1777".to_owned())
    } else if !is_of_root {
        return None;
    } else if is_below(path, &OPTION_PLACES)
        && component.mode.get(7..8) == Some("r")
        && (is_needed || !component.is_directory())
    {
        (None, "a+x".to_owned())
    } else if !is_needed {
        return None;
    } else if is_below(path, &PUBLIC_DIRECTORIES) || is_below(path, &RESOLVER_FILES) {
        (None, format!("a+{letters}"))
    } else if is_below(path, &OPTION_PLACES) && component.group == "root" {
        (Some(format!(":{}", service.config().host.groups(user).ok()?.first()?)), format!("g+{letters}"))
    } else {
        return None;
    };
    Some(Change::GrantAccess { path: path.to_str()?.to_owned(), user: user.to_owned(), access: *access, owner, mode })
}

/// Returns the directive of a drop-in that has set a property of the unit.
fn find_directive<'s, 'a>(service: &'s Service<'a>, property: &UnitProperty) -> Option<&'s SettingLine<'a>> {
    service.settings.iter().rfind(|setting| {
        let has_value = !property.name.ends_with("Paths") || setting.value.contains(listed_path(property));
        setting.kind == SettingKind::Directive && setting.name == property.name && has_value
    })
}

/// Completes the finding about a path that the unit hides or protects. Its repair admits only what the server needs.
fn with_restriction(
    finding: CheckFinding,
    service: &Service<'_>,
    path: &Path,
    restriction: Restriction<'_>,
) -> CheckFinding {
    let (host, UnitProperty { name, value }) = (&service.config().host, restriction.property);
    let directive = find_directive(service, restriction.property);
    let setting = directive.map_or_else(|| format!("`{name}={value}` of the unit"), SettingLine::describe);
    let effect = match name.as_str() {
        _ if restriction.hides => "hides",
        "NoExecPaths" => "forbids the execution of",
        _ => "forbids writing to",
    };
    let mut finding = finding.with_text("name", name).with_text("directive", &setting).with_text("effect", effect);
    if let Some(directive) = directive {
        finding = finding.with_line(directive.cited);
    }

    let is_home = name == "ProtectHome" && restriction.hides;
    let mut needed = needed_paths(service, is_home);
    needed.retain(|own| !is_home || is_below(own, &HOME_DIRECTORIES));
    needed.retain(|own| find_restriction(host, own, Access::Write).is_some_and(|other| other.property.name == *name));
    // The stricter of two directives for the same path wins, and nothing can be shown inside an inaccessible one.
    let can_admit = (is_home || !restriction.hides)
        && name != "NoExecPaths"
        && needed.iter().any(|own| path.starts_with(own))
        && !needed.contains(Path::new(listed_path(restriction.property)));
    let paths = Vec::from_iter(needed.iter().map(|own| own.to_string_lossy().into_owned()));
    let is_plain = |own: &String| own.chars().all(|letter| letter.is_ascii_alphanumeric() || "/._-".contains(letter));

    match host.unit_property("Id").filter(|_| can_admit && paths.iter().all(is_plain)) {
        Some(unit) => {
            finding.with_repair(Change::AdmitPaths { unit: unit.value.value.clone(), paths, despite: setting, is_home })
        }
        None => finding,
    }
}

/// Returns the existing paths to which the server writes, or with `includes_read` all that its options name. A file that the
/// server creates stands for its directory.
fn needed_paths(service: &Service<'_>, includes_read: bool) -> BTreeSet<PathBuf> {
    let config = service.config();
    let mut needed = BTreeSet::from(["/tmp", config.datadir()].map(PathBuf::from));
    for setting in service
        .settings
        .iter()
        .filter(|setting| setting.kind != SettingKind::Directive || setting.name == "Environment")
    {
        let is_written = setting.access() == Access::Write;
        for path in setting.paths.iter().filter(|_| is_written || includes_read) {
            let Ok(walk) = config.host.walk(path) else { continue };
            let is_directory =
                walk.end == WalkEnd::Complete && walk.components.last().is_some_and(|last| last.is_directory());
            let is_missing = matches!(&walk.end, WalkEnd::Missing(name) if !is_written || !path.ends_with(name));
            let own = if is_written && !is_directory { path.parent() } else { Some(&**path) };
            needed.extend(own.filter(|own| !is_missing && own.parent().is_some()).map(Path::to_owned));
        }
    }
    let outermost = needed.iter().filter(|path| !path.ancestors().skip(1).any(|parent| needed.contains(parent)));
    outermost.cloned().collect()
}
