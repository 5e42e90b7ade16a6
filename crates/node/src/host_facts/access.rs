//! The facts that decide whether a user can access a path.

use std::path::Path;

use chrono::{DateTime, FixedOffset};
use galera_rca_log::parse::sensitive::NameKind;

use super::HostFacts;
use super::declaration::{Answer, Content, Examined, Fact, FactCommand, Rows, Scope, row, rows_by_path, subject_row};
use super::files::MISSING;

/// The cell that ends the components of a path that exists.
const COMPLETE: &str = "complete";

/// The cell of a path that has an access control list, or has one on a parent.
const WITH_ACL: &str = "acl";

const TIME_FORMAT: &str = "%FT%T%z";

pub(super) const FACTS: &[Fact] = &[
    Fact {
        name: "path-component",
        commands: |scope| {
            scope.accessed_paths.iter().map(|path| FactCommand::on_paths(&["namei", "-l"], [&**path])).collect()
        },
        rows: components,
        store: |facts, lines| facts.path_steps = lines.parse(|cells| Examined::parse(cells, parse_step)),
        contents: |_| &[Content::PATH, Content::Fixed, Content::PATH, Content::USER, Content::USER],
    },
    Fact {
        name: "path-change",
        commands: |scope| {
            let words = ["ls", "-ldLc", &format!("--time-style=+{TIME_FORMAT}")];
            scope.accessed_paths.iter().map(|path| FactCommand::on_paths(&words, path.ancestors())).collect()
        },
        rows: |scope, answers| rows_by_path(&scope.accessed_paths, answers, changes),
        store: |facts, lines| facts.path_changes = lines.parse(|cells| Examined::parse(cells, parse_changes)),
        contents: |_| &[Content::PATH, Content::Fixed, Content::Fixed],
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
    /// The type and the permissions, as in `-rw-r-----`.
    pub mode: String,
    pub owner: String,
    pub group: String,
}

/// The components of a path, as far as they could be examined.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PathWalk {
    pub components: Vec<Component>,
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
        let mut walk = PathWalk { components: Vec::new(), end: WalkEnd::Unexamined(String::new()) };
        for step in Examined::all(&self.path_steps, path) {
            match step {
                Ok(PathStep::Component(component)) => walk.components.push(component.clone()),
                Ok(PathStep::End(end)) => walk.end = end.clone(),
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

/// Reads lines of `namei -l`, such as `drwxr-xr-x root root etc`. The last line of each path says how its walk has ended.
fn components(scope: &Scope, answers: &[&Answer]) -> Option<Rows> {
    let mut rows = Rows::new();
    for (path, answer) in scope.accessed_paths.iter().zip(answers) {
        let mut end = (answer.status == Some(0)).then(|| row([COMPLETE]));
        for line in answer.output.lines().filter(|_| answer.status.is_some()) {
            let words = Vec::from_iter(line.split_whitespace());
            if let Some(name) = line.trim_start().strip_suffix(" - No such file or directory") {
                end = end.or(Some(row([MISSING, name])));
            } else if let [mode, owner, group, name @ ..] = &words[..]
                && is_mode(mode)
                && !line.starts_with([' ', 'l'])
            {
                rows.push(subject_row(path, Some(row([mode, &name.join(" "), owner, group])), answer));
            }
        }
        rows.push(subject_row(path, end, answer));
    }
    Some(rows)
}

fn is_mode(word: &str) -> bool {
    word.len() == 10
        && word.starts_with(['-', 'd', 'b', 'c', 'p', 's'])
        && word.bytes().skip(1).all(|byte| b"rwxsStT-".contains(&byte))
}

/// Reads the lines of `ls -l` for a path and its parents.
fn changes(_: &Path, answer: &Answer) -> Option<Vec<String>> {
    let time_of = |line: &str| line.split(' ').find_map(|word| DateTime::parse_from_str(word, TIME_FORMAT).ok());
    let last_change = answer.output.lines().filter_map(time_of).max()?;
    let has_list = answer.output.lines().any(|line| line.get(10..11) == Some("+"));
    Some(row([&last_change.format(TIME_FORMAT).to_string(), if has_list { WITH_ACL } else { "" }]))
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
        [mode, name, owner, group] if is_mode(mode) => PathStep::Component(Component {
            name: name.into(),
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
        let output = "f: /var/run/a b\ndrwxr-xr-x root root /\nlrwxrwxrwx root root run -> /run\n\
                      drwx------ root root   run\n                     a b - No such file or directory\n";
        let scope = Scope { accessed_paths: [path.into()].into(), ..Scope::default() };
        let answer = Answer { status: Some(1), output: output.into(), error: String::new() };
        let facts = HostFacts::parse("", &scope.to_text(&[(scope.commands().remove(0), answer)].into()));

        let walk = facts.walk(path).expect("a walk");
        assert_eq!(Vec::from_iter(walk.components.iter().map(|part| &*part.mode)), ["drwxr-xr-x", "drwx------"]);
        assert_eq!(walk.end, WalkEnd::Missing("a b".into()));
        assert!(facts.changes(path).is_err(), "a command that did not run proves nothing");
    }
}
