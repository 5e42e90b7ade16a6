//! Decides the conditions about files, programs and file systems.

use std::path::{Path, PathBuf};

use galera_rca_node::host_facts::{Component, HostFacts, Scope, Usage, WalkEnd};
use galera_rca_node::storage::is_full;
use galera_rca_rules::tables::Decider;
use galera_rca_rules::tables::value::parse_size;
use galera_rca_text::prose::format_bytes;
use galera_rca_text::timestamp::ReportTimestamp;

use super::node::is_since;
use super::{BoundCondition, Decision, ExaminedNode, Outcome};
use crate::access::{Access, Denial, find_denial, find_restriction};
use crate::configuration::sst::sst_method;

/// A server deletes a file that it could not finish, so less room than this does not rule out the error that it logged.
const MIN_FREE_BYTES: u64 = 8 << 20;
const MIN_FREE_INODES: u64 = 16;

const DEFAULT_GCACHE_SIZE: &str = "128M";

pub(super) fn add_subjects(decider: Decider, condition: &BoundCondition, node: &ExaminedNode, scope: &mut Scope) {
    if matches!(decider, Decider::ProgramInstalled | Decider::SstScriptInstalled) {
        return scope.programs.extend(program_name(decider, condition, node));
    }
    let path = if decider == Decider::GcacheFits { gcache_file(condition, node) } else { node.path_of(condition, 0) };
    let Ok(path) = path else { return };

    match decider {
        Decider::FileExists => scope.paths.extend([path]),
        Decider::FileReadable | Decider::FileWritable => add_access_subjects(&path, node.user(), scope),
        Decider::FileSystemWritable => scope.mounted_paths.extend(mount_candidates(&path)),
        Decider::GcacheFits => {
            scope.allocated_files.insert(path.clone());
            scope.measured_paths.insert(path);
        }
        _ => scope.measured_paths.extend([path]),
    }
}

/// Adds what decides whether `user` can access `path`.
pub fn add_access_subjects(path: &Path, user: &str, scope: &mut Scope) {
    scope.accessed_paths.insert(path.to_owned());
    scope.users.insert(user.to_owned());
}

pub(super) fn exists(condition: &BoundCondition, node: &ExaminedNode) -> Outcome {
    let path = node.path_of(condition, 0)?;
    let entry = node.config.host.path(&path).ok_or_else(|| format!("{} could not be examined", path.display()))?;
    Ok(match entry.value.metadata {
        Some(_) => Decision::Met(format!("{} exists", path.display())).unless(find_sandbox(
            &node.config.host,
            &path,
            Access::Read,
        )),
        None => Decision::Unmet(format!("{} does not exist", path.display())),
    })
}

pub(super) fn is_accessible(
    condition: &BoundCondition,
    node: &ExaminedNode,
    access: Access,
    last_seen: Option<ReportTimestamp>,
) -> Outcome {
    let (path, host) = (node.path_of(condition, 0)?, &node.config.host);
    let of_unit = host.unit_property("User").map(|property| property.value.value.as_str());
    if let Some(other) = of_unit.filter(|user| *user != node.user() && *user != "root") {
        return Err(format!("the unit runs the server as {other}, whose groups were not examined").into());
    }

    let decision = decide_access(host, &path, node.user(), access)?;
    // If nothing has changed since the server was denied, something other than the owner and the mode has denied it.
    let last_change = host.changes(&path)?.last_change;
    let is_unchanged = last_seen.is_some_and(|logged| !is_since(last_change, logged));
    let doubt = is_unchanged.then(|| "this has not changed since the error; check SELinux or AppArmor".to_owned());
    Ok(decision.unless(find_sandbox(host, &path, access).or(doubt)))
}

/// Decides from the facts of [`add_access_subjects`] whether `user` can read `path`.
pub fn decide_readable(host: &HostFacts, path: &Path, user: &str) -> Decision {
    decide_access(host, path, user, Access::Read).unwrap_or_else(|early| early)
}

fn decide_access(host: &HostFacts, path: &Path, user: &str, access: Access) -> Outcome {
    let (walk, shown) = (host.walk(path)?, path.display());
    let describe = |part: &Component| format!("({}, owner {}, group {})", part.mode, part.owner, part.group);

    if let Some(Denial { component, access }) = find_denial(host, path, user, access)? {
        let is_file_itself = walk.end == WalkEnd::Complete && walk.components.last() == Some(&component);
        let subject =
            if is_file_itself { shown.to_string() } else { format!("the directory {} in {shown}", component.name) };
        return Ok(Decision::Unmet(format!("{user} cannot {} {subject} {}", access.verb(), describe(&component))));
    }

    let is_new_file = matches!(&walk.end, WalkEnd::Missing(name) if access == Access::Write && path.ends_with(name));
    let last = walk.components.last().map(describe).unwrap_or_default();
    Ok(match walk.end {
        WalkEnd::Complete => Decision::Met(format!("{user} can {} {shown} {last}", access.verb())),
        WalkEnd::Missing(_) if is_new_file => Decision::Met(format!("{user} can create {shown}")),
        WalkEnd::Missing(name) if access == Access::Write => {
            Decision::Unmet(format!("the directory {name} in {shown} does not exist"))
        }
        WalkEnd::Missing(_) => Decision::Unknown(format!("{shown} does not exist")),
        WalkEnd::Unexamined(reason) => Decision::Unknown(reason),
    })
}

/// Returns the property with which the unit may keep its server from a path that other processes can access, as a clause.
fn find_sandbox(host: &HostFacts, path: &Path, access: Access) -> Option<String> {
    let property = find_restriction(host, path, access)?.property;
    Some(format!("the unit has {}={}", property.name, property.value))
}

/// Decides whether the unit lets its server see a path in a home directory.
pub(super) fn is_visible(condition: &BoundCondition, node: &ExaminedNode) -> Outcome {
    let (path, host) = (node.path_of(condition, 0)?, &node.config.host);
    host.unit_property("ProtectHome").ok_or_else(|| "the unit was not examined".to_owned())?;

    let restriction = find_restriction(host, &path, Access::Read);
    if let Some(own) = restriction.map(|own| own.property).filter(|own| own.name == "ProtectHome") {
        return Ok(Decision::Unmet(format!("the unit has ProtectHome={}, which hides {}", own.value, path.display())));
    }
    let doubt = find_sandbox(host, &path, Access::Read);
    Ok(Decision::Met(format!("ProtectHome does not hide {}", path.display())).unless(doubt))
}

/// Iterates over a path and its parent, which has its file system if the path does not exist.
fn mount_candidates(path: &Path) -> impl Iterator<Item = PathBuf> {
    path.ancestors().take(2).map(Path::to_owned)
}

pub(super) fn is_mounted_writable(condition: &BoundCondition, node: &ExaminedNode) -> Outcome {
    let (path, host) = (node.path_of(condition, 0)?, &node.config.host);
    // The mounts in a collection can show a read-only file system, but miss one that the kernel has switched.
    let data_mount = host.mounts.as_ref().filter(|_| path == node.datadir).and_then(|mounts| mounts.items.last());
    let is_writable = match host.mount_mode(&path) {
        Ok(mode) => mode.is_writable,
        Err(_) if data_mount.is_some_and(|mount| mount.value.flags.split(',').any(|flag| flag == "ro")) => false,
        Err(reason) => return Err(reason.into()),
    };

    let mode = if is_writable { "read-write" } else { "read-only" };
    let observation = format!("the file system of {} is mounted {mode}", path.display());
    Ok(Decision::new(is_writable, observation).unless(find_sandbox(host, &path, Access::Write)))
}

/// Returns the use of the file system of `path`. A collection has only that of the data directory.
fn usage_of(node: &ExaminedNode, path: &Path) -> Result<Usage, String> {
    node.config.host.usage(path).cloned().or_else(|reason| {
        let volume = node.data_volume.as_ref().filter(|_| path == node.datadir).ok_or(reason)?;
        Ok(Usage { path: path.display().to_string(), used_bytes: volume.used, free_bytes: volume.free, inodes: None })
    })
}

pub(super) fn has_space(condition: &BoundCondition, node: &ExaminedNode, is_transfer: bool) -> Outcome {
    let Usage { path, used_bytes: used, free_bytes: free, .. } = usage_of(node, &node.path_of(condition, 0)?)?;
    let [shown, total] = [free, used.saturating_add(free)].map(|bytes| format_bytes(bytes as f64));
    let observation = format!("the file system of {path} has {shown} of {total} free");
    let doubt = is_transfer.then(|| "a failed transfer may have released its space".to_owned());
    Ok(Decision::new(!is_full(used, free) && free >= MIN_FREE_BYTES, observation).unless(doubt))
}

pub(super) fn has_inodes(condition: &BoundCondition, node: &ExaminedNode) -> Outcome {
    let Usage { path, inodes, .. } = usage_of(node, &node.path_of(condition, 0)?)?;
    let (used, free) = inodes.ok_or_else(|| format!("the inodes of {path} were not counted"))?;
    let total = used.saturating_add(free);
    // A file system that allocates inodes on demand reports none.
    let has_enough = total == 0 || (free >= MIN_FREE_INODES && !is_full(used, free));
    Ok(Decision::new(has_enough, format!("the file system of {path} has {free} of {total} inodes free")))
}

fn gcache_file(condition: &BoundCondition, node: &ExaminedNode) -> Result<PathBuf, Decision> {
    match node.setting("gcache.dir") {
        Some(directory) => Ok(node.datadir.join(directory).join("galera.cache")),
        None => node.path_of(condition, 0),
    }
}

pub(super) fn has_space_for_gcache(condition: &BoundCondition, node: &ExaminedNode) -> Outcome {
    let size = match node.has_option_files() {
        true => node.setting("gcache.size").unwrap_or(DEFAULT_GCACHE_SIZE),
        false => condition.required_value(1)?,
    };
    let needed = parse_size(size).and_then(|size| u64::try_from(size).ok());
    let needed = needed.ok_or_else(|| format!("'{size}' is not a size"))?;

    let file = gcache_file(condition, node)?;
    let usage = node.config.host.usage(&file)?;
    let available = usage.free_bytes.saturating_add(node.config.host.allocated_bytes(&file)?);
    let [size, free] = [needed, available].map(|bytes| format_bytes(bytes as f64));
    let observation = format!("{size} is needed, and the file system of {} has {free} free", usage.path);
    Ok(Decision::new(available >= needed, observation))
}

fn program_name(decider: Decider, condition: &BoundCondition, node: &ExaminedNode) -> Result<String, Decision> {
    Ok(match decider {
        Decider::ProgramInstalled => condition.required_value(0)?.to_owned(),
        _ if node.has_option_files() => format!("wsrep_sst_{}", sst_method(&node.config).as_str()),
        _ => format!("wsrep_sst_{}", condition.required_value(0)?),
    })
}

pub(super) fn is_installed(decider: Decider, condition: &BoundCondition, node: &ExaminedNode) -> Outcome {
    let name = program_name(decider, condition, node)?;
    let program = node.config.host.program(&name).ok_or_else(|| format!("{name} was not looked up"))?;
    let state = if program.value.is_installed { "is installed" } else { "is not installed" };
    Ok(Decision::new(program.value.is_installed, format!("{name} {state} on {}", node.name())))
}
