//! The facts that decide whether a user can access a path.
//!
//! A log can name any path, so only metadata is read. All paths share one command, and so one time limit.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use chrono::{DateTime, FixedOffset};
use galera_rca_log::parse::sensitive::NameKind;

use super::HostFacts;
use super::declaration::{Answer, Content, Examined, Fact, FactCommand, Privilege, Rows, Scope, row, subject_row};
use super::files::MISSING;

/// The cell that ends the components of a path that exists.
const COMPLETE: &str = "complete";

/// The cell of a symbolic link. Its name and its target follow.
const LINK: &str = "link";

/// Linux follows no more links than this in one path (`path_resolution(7)`).
const MAX_LINKS: usize = 40;

/// The cell of a path that has an access control list, or has one on a parent.
const WITH_ACL: &str = "acl";

const TIME_FORMAT: &str = "%FT%T%z";

pub(super) const FACTS: &[Fact] = &[
    Fact {
        name: "path-component",
        commands: |scope| {
            // `namei` prints a refusal on its standard output, where it is not recognized.
            let walk = FactCommand::on_paths(&["namei", "-l"], scope.accessed_paths.iter().map(PathBuf::as_path));
            walk.privileged(Privilege::Preferred).only_if(!scope.accessed_paths.is_empty())
        },
        rows: |scope, answers| {
            Some(scope.accessed_paths.iter().flat_map(|path| components(path, answers[0])).collect())
        },
        store: |facts, lines| facts.path_steps = lines.parse(|cells| Examined::parse(cells, parse_step)),
        contents: |cells| match cells {
            [_, LINK, ..] => &[Content::PATH, Content::Fixed, Content::PATH, Content::PATH],
            _ => &[Content::PATH, Content::Fixed, Content::PATH, Content::USER, Content::USER],
        },
    },
    Fact {
        name: "path-change",
        commands: |scope| {
            let words = ["ls", "-ldLc", &format!("--time-style=+{TIME_FORMAT}")];
            let paths = BTreeSet::from_iter(scope.accessed_paths.iter().flat_map(|path| path.ancestors()));
            FactCommand::on_paths(&words, paths).only_if(!scope.accessed_paths.is_empty())
        },
        rows: |scope, answers| {
            let to_row = |path: &PathBuf| subject_row(path, changes(path, answers[0]), answers[0]);
            Some(scope.accessed_paths.iter().map(to_row).collect())
        },
        store: |facts, lines| facts.path_changes = lines.parse(|cells| Examined::parse(cells, parse_changes)),
        contents: |_| &[Content::PATH, Content::Fixed, Content::Fixed],
    },
    Fact {
        name: "immutable-path",
        commands: |scope| {
            let paths = scope.protected_paths.iter().map(PathBuf::as_path);
            FactCommand::on_paths(&["lsattr", "-d"], paths).only_if(!scope.protected_paths.is_empty())
        },
        rows: |_, answers| answers[0].status.map(|_| immutable_paths(&answers[0].output)),
        store: |facts, lines| facts.immutable_paths = lines.parse(super::parse_text),
        contents: |_| &[Content::PATH],
    },
    Fact {
        name: "user-groups",
        commands: |scope| scope.users.iter().map(|user| FactCommand::new(&["id", "-G", "-n", user])).collect(),
        rows: groups,
        store: |facts, lines| facts.user_groups = lines.parse(|cells| Examined::parse(cells, super::parse_text)),
        contents: |_| &[Content::Text(NameKind::User); 2],
    },
];

/// A directory on the way to a file, or that file. Symbolic links are replaced by the components of their targets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Component {
    pub name: String,
    /// Its absolute path without links.
    pub path: PathBuf,
    /// The type and the permissions, as in `-rw-r-----`.
    pub mode: String,
    pub owner: String,
    pub group: String,
}

impl Component {
    /// Returns whether it is a directory.
    pub fn is_directory(&self) -> bool {
        self.mode.starts_with('d')
    }
}

/// A symbolic link on the way to a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    pub path: PathBuf,
    /// The absolute path to which it refers.
    pub target: PathBuf,
    /// Whether root owns its directory. Otherwise another user has chosen the target, which can imitate further lines of `namei`.
    pub is_trusted: bool,
}

/// The components of a path, as far as they could be examined.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PathWalk {
    pub components: Vec<Component>,
    pub links: Vec<Link>,
    pub end: WalkEnd,
}

/// What follows the last component of a [`PathWalk`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WalkEnd {
    /// Nothing, because it is the file itself.
    Complete,
    /// A component with this name, which does not exist.
    Missing(String),
    /// A component that could not be examined, for this reason.
    Unexamined(String),
}

/// One line of a [`PathWalk`].
#[derive(Clone, Debug)]
pub enum PathStep {
    Component(Component),
    /// The name of a link, and its target as it is written.
    Link(String, String),
    End(WalkEnd),
}

/// What may decide the access to a path, or may have changed it, besides the present modes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PathChanges {
    /// The latest ctime of the path and its parents, in the time zone of the host.
    pub last_change: DateTime<FixedOffset>,
    pub has_access_control_list: bool,
}

impl HostFacts {
    /// Returns the owner and mode of each component of a path.
    ///
    /// # Errors
    /// Not even the root directory was examined.
    pub fn walk(&self, path: &Path) -> Result<PathWalk, String> {
        Examined::find(&self.path_steps, path)?;
        let mut walk = PathWalk { components: Vec::new(), links: Vec::new(), end: WalkEnd::Unexamined(String::new()) };
        for step in Examined::all(&self.path_steps, path) {
            let directory = walk.components.last().map_or(Path::new("/"), |last| &last.path);
            match step {
                Ok(PathStep::Component(component)) => {
                    let path = join_lexically(directory, &component.name);
                    walk.components.push(Component { path, ..component.clone() });
                }
                Ok(PathStep::Link(name, target)) => {
                    let (path, target) = (directory.join(name), join_lexically(directory, target));
                    let is_trusted = walk
                        .components
                        .last()
                        .is_some_and(|own| own.owner == "root" && !own.mode.ends_with(['t', 'T']));
                    walk.links.push(Link { path, target, is_trusted });
                }
                // Further steps are those of another spelling of the same path, such as one with `./`.
                Ok(PathStep::End(end)) => return Ok(PathWalk { end: end.clone(), ..walk }),
                Err(reason) => walk.end = WalkEnd::Unexamined(reason.clone()),
            }
        }
        Ok(walk)
    }

    /// Returns the last change and the access control lists of a path and of its parents.
    ///
    /// # Errors
    /// No part of the path was examined.
    pub fn changes(&self, path: &Path) -> Result<PathChanges, String> {
        Examined::find(&self.path_changes, path).copied()
    }

    /// Returns the groups of a user.
    ///
    /// # Errors
    /// The user does not exist, or was not looked up.
    pub fn groups(&self, user: &str) -> Result<Vec<&str>, String> {
        Ok(Examined::find(&self.user_groups, Path::new(user))?.split(' ').collect())
    }
}

/// Appends `path` to `directory`, and removes `.` and `..` without regard to links. An absolute `path` replaces `directory`.
pub fn join_lexically(directory: &Path, path: &str) -> PathBuf {
    let mut joined = PathBuf::new();
    for part in directory.join(path).components() {
        match part {
            std::path::Component::ParentDir => _ = joined.pop(),
            part => joined.push(part),
        }
    }
    joined
}

/// Reads the lines of `namei -l` for one path, such as `drwxr-xr-x root root etc`. The last row says how the walk has ended.
fn components(path: &Path, answer: &Answer) -> Rows {
    let heading = format!("f: {}", path.display());
    let mut lines = answer.output.lines().filter(|_| answer.status.is_some()).skip_while(|line| *line != heading);
    let mut end = lines.next().map(|_| row([COMPLETE]));

    let (mut rows, mut link_count) = (Rows::new(), 0);
    for line in lines.take_while(|line| !line.starts_with("f: ")) {
        let words = Vec::from_iter(line.split_whitespace());
        let cells = match &words[..] {
            [mode, owner, group, name @ ..] if is_mode(mode) && !line.starts_with(' ') => {
                row([mode, &name.join(" "), owner, group])
            }
            [_, _, _, link @ ..] if line.starts_with("lrwx") && link_count < MAX_LINKS => {
                link_count += 1;
                let link = link.join(" ");
                let (name, target) = link.split_once(" -> ").unwrap_or_default();
                row([LINK, name, target])
            }
            _ => {
                let missing = line.trim_start().strip_suffix(" - No such file or directory");
                let below_file = line.trim_start().strip_suffix(" - Not a directory");
                end = missing.or(below_file).map(|name| row([MISSING, name]));
                break;
            }
        };
        rows.push(subject_row(path, Some(cells), answer));
    }
    rows.push(subject_row(path, end, answer));
    rows
}

fn is_mode(word: &str) -> bool {
    word.len() == 10
        && word.starts_with(['-', 'd', 'b', 'c', 'p', 's'])
        && word.bytes().skip(1).all(|byte| b"rwxsStT-".contains(&byte))
}

/// Reads the lines of `ls -l` that are about a path or its parents.
fn changes(path: &Path, answer: &Answer) -> Option<Vec<String>> {
    let (mut last_change, mut has_list) = (None, false);
    for line in answer.output.lines() {
        let Some((details, listed)) = line.find(" /").map(|index| line.split_at(index)) else { continue };
        let time = details.rsplit(' ').next().and_then(|word| DateTime::parse_from_str(word, TIME_FORMAT).ok());
        if time.is_some() && path.starts_with(&listed[1..]) {
            last_change = last_change.max(time);
            has_list |= line.get(10..11) == Some("+");
        }
    }
    Some(row([&last_change?.format(TIME_FORMAT).to_string(), if has_list { WITH_ACL } else { "" }]))
}

/// Returns the paths that have the attribute `i` or `a` in lines of `lsattr`, such as `----i---------e------- /etc/hosts`.
fn immutable_paths(output: &str) -> Rows {
    let lines = output.lines().filter_map(|line| line.split_once(' '));
    let is_immutable = |flags: &str| flags.contains('-') && flags.contains(['i', 'a']);
    lines.filter(|(flags, _)| is_immutable(flags)).map(|(_, path)| row([path])).collect()
}

fn groups(scope: &Scope, answers: &[&Answer]) -> Option<Rows> {
    let mut rows = Rows::new();
    for (user, answer) in scope.users.iter().zip(answers) {
        rows.push(subject_row(Path::new(user), answer.if_successful().map(|names| row([names.trim()])), answer));
    }
    Some(rows)
}

fn parse_step(cells: &[&str]) -> Option<PathStep> {
    Some(match *cells {
        [COMPLETE] => PathStep::End(WalkEnd::Complete),
        [MISSING, name] => PathStep::End(WalkEnd::Missing(name.into())),
        [LINK, name, target] => PathStep::Link(name.into(), target.into()),
        [mode, name, owner, group] if is_mode(mode) => PathStep::Component(Component {
            name: name.into(),
            path: PathBuf::new(),
            mode: mode.into(),
            owner: owner.into(),
            group: group.into(),
        }),
        _ => return None,
    })
}

fn parse_changes(cells: &[&str]) -> Option<PathChanges> {
    let [time, list] = *cells else { return None };
    let last_change = DateTime::parse_from_str(time, TIME_FORMAT).ok()?;
    Some(PathChanges { last_change, has_access_control_list: list == WITH_ACL })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_is_replaced_by_its_target() {
        let path = Path::new("/var/run/a b");
        let output = "f: /var/run/a b\ndrwxr-xr-x root root /\nlrwxrwxrwx root root run -> ../run\n\
                      drwx------ root root   run\n                     a b - No such file or directory\n";
        let scope = Scope { accessed_paths: [path.into()].into(), ..Scope::default() };
        let answer = Answer { status: Some(1), output: output.into(), error: String::new() };
        let facts = HostFacts::parse("", &scope.to_text(&[(scope.commands().remove(0), answer)].into()));

        let walk = facts.walk(path).expect("a walk");
        assert_eq!(Vec::from_iter(walk.components.iter().map(|part| &*part.mode)), ["drwxr-xr-x", "drwx------"]);
        assert_eq!(walk.end, WalkEnd::Missing("a b".into()));
        assert_eq!(walk.links, [Link { path: "/run".into(), target: "/run".into(), is_trusted: true }]);
        assert!(facts.changes(path).is_err(), "a command that did not run proves nothing");
    }
}
