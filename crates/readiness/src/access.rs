//! Decides what keeps the server from using a path, from the facts about that path and about the server's unit.
//!
//! The facts are gathered as root. The view of the service follows from them: its user and its groups, and the sandbox of
//! its unit.

use std::path::{Path, PathBuf};

use galera_rca_node::host_facts::{Component, HostFacts, Link, UnitProperty, WalkEnd};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The directories that `ProtectHome` hides from a unit (`systemd.exec(5)`).
pub(crate) const HOME_DIRECTORIES: [&str; 3] = ["/home", "/root", "/run/user"];

/// The directories in which every user may create files. `PrivateTmp` replaces them.
pub(crate) const TEMPORARY_DIRECTORIES: [&str; 2] = ["/tmp", "/var/tmp"];

/// The directories that `ProtectSystem=full` mounts read-only for a unit. `ProtectSystem=yes` leaves out the last one.
const SYSTEM_DIRECTORIES: [&str; 4] = ["/usr", "/boot", "/efi", "/etc"];

/// The indexes of the three classes of users in a mode such as `-rw-r-----`.
const OWNER: usize = 1;
const GROUP: usize = 4;
const OTHERS: usize = 7;

/// What a user does with a file or a directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Access {
    Read,
    Write,
    Execute,
    /// Looking up a name in a directory.
    Enter,
}

impl Access {
    /// Returns the verb that fits `cannot … PATH`.
    pub fn verb(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write => "write to",
            Self::Execute => "execute",
            Self::Enter => "enter",
        }
    }

    /// Returns its letter for `chmod` and `test`.
    pub fn letter(self) -> &'static str {
        match self {
            Self::Read => "r",
            Self::Write => "w",
            Self::Execute | Self::Enter => "x",
        }
    }

    /// Returns whether `mode` grants it to the class whose three letters begin at the index `class`.
    fn is_in(self, mode: &str, class: usize) -> bool {
        let letters = mode.as_bytes().get(class..class + 3).unwrap_or_default();
        matches!(
            (self, letters),
            (Self::Read, [b'r', ..])
                | (Self::Write, [_, b'w', _])
                | (Self::Execute | Self::Enter, [.., b'x' | b's' | b't'])
        )
    }
}

/// A file or directory whose owner and mode deny an access.
#[derive(Clone, Debug)]
pub(crate) struct Denial {
    pub component: Component,
    pub access: Access,
}

/// The first part of a path that does not exist.
#[derive(Clone, Debug)]
pub(crate) struct MissingPart {
    /// Its absolute path without links.
    pub path: PathBuf,
    /// Whether its directory is that of the whole path, so that only the file itself is missing.
    pub is_last: bool,
    /// The symbolic link that refers to it, or to something in it.
    pub link: Option<Link>,
    /// The file that stands where its directory should be.
    pub in_place_of_directory: Option<Component>,
}

/// A property of the unit that keeps its server from a path.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Restriction<'a> {
    pub property: &'a UnitProperty,
    /// Whether the server cannot even see the path.
    pub hides: bool,
}

/// Returns the first component of `path` that denies `user` the `access` or the way to it. To write a file that does not
/// exist, the user must write to its directory.
///
/// # Errors
/// The path or the user was not examined, or an access control list decides. The error is a clause.
pub(crate) fn find_denial(host: &HostFacts, path: &Path, user: &str, access: Access) -> Result<Option<Denial>, String> {
    let (walk, mut groups) = (host.walk(path)?, host.groups(user)?);
    let has_access_control_list = host.changes(path)?.has_access_control_list;
    groups.extend(host.unit_property("Group").map(|group| group.value.value.as_str()));
    let further_groups = host.directives().filter(|directive| directive.value.name == "SupplementaryGroups");
    groups.extend(further_groups.flat_map(|directive| &directive.value.value).flat_map(|names| names.split(' ')));

    let is_new_file = access == Access::Write && find_missing_part(host, path).is_some_and(|part| part.is_last);
    let mut steps = Vec::from_iter(walk.components.iter().map(|part| (part, Access::Enter)));
    steps.pop_if(|(last, _)| walk.end == WalkEnd::Complete || !last.is_directory());
    let target = walk.components.last().filter(|_| walk.end == WalkEnd::Complete || is_new_file);
    steps.extend(target.filter(|last| last.is_directory()).map(|last| (last, Access::Enter)));
    steps.extend(target.map(|last| (last, access)));

    for (part, needed) in steps {
        let class = if part.owner == user {
            OWNER
        } else if groups.contains(&part.group.as_str()) {
            GROUP
        } else {
            OTHERS
        };
        if user == "root" || needed.is_in(&part.mode, class) {
            continue;
        }
        // The permissions of the group are the most that an access control list can grant.
        if has_access_control_list && class != OWNER && needed.is_in(&part.mode, GROUP) {
            return Err(format!(
                "an access control list decides whether {user} can {} {}",
                access.verb(),
                path.display()
            ));
        }
        return Ok(Some(Denial { component: part.clone(), access: needed }));
    }
    Ok(None)
}

/// Returns the first part of `path` that is known not to exist.
pub(crate) fn find_missing_part(host: &HostFacts, path: &Path) -> Option<MissingPart> {
    let walk = host.walk(path).ok()?;
    let (WalkEnd::Missing(name), Some(directory)) = (&walk.end, walk.components.last()) else { return None };

    let missing = directory.path.join(name);
    let link = walk.links.into_iter().rfind(|link| link.target.starts_with(&missing));
    let in_place_of_directory = (!directory.is_directory()).then(|| directory.clone());
    let is_last = link.is_none() && in_place_of_directory.is_none() && path.ends_with(name);
    Some(MissingPart { path: missing, is_last, link, in_place_of_directory })
}

/// Returns the property with which the unit keeps its server from an `access` that other processes have.
pub(crate) fn find_restriction<'a>(host: &'a HostFacts, path: &Path, access: Access) -> Option<Restriction<'a>> {
    let links = host.walk(path).map(|walk| walk.links).unwrap_or_default();
    let places = Vec::from_iter([path].into_iter().chain(links.iter().map(|link| &*link.target)));
    let is_below =
        |directories: &[&str]| places.iter().any(|place| directories.iter().any(|own| place.starts_with(own)));
    let properties = || host.unit_properties.iter().flat_map(|list| &list.items).map(|item| &item.value);
    // `BindPaths` is shown as `SOURCE:DESTINATION:rbind`.
    let is_bound =
        properties().any(|own| own.name == "BindPaths" && is_below(&Vec::from_iter(own.value.split(':').nth(1))));
    let is_listed = |own: &UnitProperty| is_below(&[listed_path(own)]);
    let is_writable = is_bound || properties().any(|own| own.name == "ReadWritePaths" && is_listed(own));
    let needs_writing = access == Access::Write && !is_writable;

    let mut found = Vec::new();
    for property in properties() {
        let (applies, hides) = match (property.name.as_str(), property.value.as_str()) {
            ("ProtectHome", "yes") => (is_below(&HOME_DIRECTORIES), true),
            ("ProtectHome", "tmpfs") => (is_below(&HOME_DIRECTORIES) && !is_bound, true),
            ("ProtectHome", "read-only") => (is_below(&HOME_DIRECTORIES) && needs_writing, false),
            ("PrivateTmp", "yes") => (is_below(&TEMPORARY_DIRECTORIES), true),
            ("InaccessiblePaths", _) => (is_listed(property), true),
            ("ProtectSystem", "strict") => (needs_writing, false),
            ("ProtectSystem", "full") => (needs_writing && is_below(&SYSTEM_DIRECTORIES), false),
            ("ProtectSystem", "yes") => (needs_writing && is_below(&SYSTEM_DIRECTORIES[..3]), false),
            ("ReadOnlyPaths", _) => (needs_writing && is_listed(property), false),
            ("NoExecPaths", _) => (access == Access::Execute && is_listed(property), false),
            _ => (false, false),
        };
        found.extend(applies.then_some(Restriction { property, hides }));
    }
    // `PrivateTmp` shows an empty directory, in which the server may still be denied.
    found.into_iter().min_by_key(|restriction| (restriction.property.name == "PrivateTmp", !restriction.hides))
}

/// Returns the path in one value of a property such as `ReadOnlyPaths`, without its prefix.
pub(crate) fn listed_path(property: &UnitProperty) -> &str {
    property.value.trim_start_matches(['-', '+'])
}
