//! The fact about the directives in the drop-ins of the server's unit.
//!
//! A drop-in can have a password anywhere. Every directive is therefore recorded with its name and its place, but only
//! the directives of an allowlist keep their values.

use super::declaration::{Content, Fact, Rows, row};
use super::unit::{PROPERTIES, first_loaded, property, systemctl};

/// Stands for a value that is not recorded.
const MASK: &str = "***";

/// The beginnings of the names of the directives for the sandbox, the limits and the conditions on paths
/// (`systemd.exec(5)`, `systemd.resource-control(5)`, `systemd.unit(5)`).
const KEPT_PREFIXES: &str = "AssertDirectory AssertFile AssertPath CPU ConditionDirectory ConditionFile ConditionPath \
    IPAddress Limit Memory Private Protect Restrict SocketBind SystemCall Timeout";

/// The other directives for the sandbox, the limits, the user and the paths.
const KEPT_NAMES: &str = "AmbientCapabilities BindPaths BindReadOnlyPaths CacheDirectory CapabilityBoundingSet \
    ConfigurationDirectory DevicePolicy DynamicUser EnvironmentFile ExecPaths Group InaccessiblePaths LoadCredential \
    LoadCredentialEncrypted LockPersonality LogsDirectory Nice NoExecPaths NoNewPrivileges OOMScoreAdjust PIDFile \
    ProcSubset ReadOnlyPaths ReadWritePaths RequiresMountsFor RootDirectory RuntimeDirectory StandardError \
    StandardInput StandardOutput StateDirectory SupplementaryGroups TasksMax TemporaryFileSystem UMask User \
    WorkingDirectory";

/// The directives that run a command, of which only the program is kept.
const COMMAND_NAMES: &str = "ExecCondition ExecReload ExecStart ExecStartPost ExecStartPre ExecStop ExecStopPost";

/// Further names of systemd, which redaction keeps. Any other name may have been invented by the user.
const OTHER_NAMES: &str = "After AppArmorProfile Before BindsTo Environment IOSchedulingClass KillMode KillSignal \
    NUMAPolicy NetworkNamespacePath NotifyAccess PAMName Requires Restart RestartSec SELinuxContext SetCredential Type \
    Wants";

/// The variables whose values are kept. The fact `unit-argument` has the server options in the others.
const KEPT_VARIABLES: [&str; 2] = ["PATH", "TMPDIR"];

pub(super) const FACTS: &[Fact] = &[Fact {
    name: "unit-directive",
    commands: |scope| [systemctl(scope, &["show", PROPERTIES]), systemctl(scope, &["cat"])].concat(),
    rows: |_, answers| directives(property(first_loaded(answers[0])?, "DropInPaths")?, &answers[1].output),
    store: |facts, lines| facts.unit_directives = lines.parse(parse_directive),
    contents: |cells| match cells {
        ["User" | "Group" | "SupplementaryGroups", ..] => &[Content::Fixed, Content::USER, Content::PATH],
        [name, ..] if is_known(name) => &[Content::Fixed, Content::PATH, Content::PATH],
        _ => &[Content::Private, Content::Private, Content::PATH],
    },
}];

/// One directive in a drop-in of the unit. `Environment` is one item for each variable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnitDirective {
    pub name: String,
    /// `None` if it is not recorded. A command has only its program, after a hyphen if it may fail. Most variables have only their names.
    pub value: Option<String>,
    pub file: String,
    /// The number of its first line, starting at 1.
    pub line: u64,
}

impl UnitDirective {
    /// Iterates over the absolute paths in the value, without the optional ones. Of `SOURCE:DESTINATION`, these are both.
    pub fn paths(&self) -> impl Iterator<Item = &str> {
        let words = self.value.iter().flat_map(|value| value.split([' ', ':', '=']));
        words.map(|word| word.trim_start_matches(['+', '|'])).filter(|word| word.starts_with('/'))
    }
}

fn is_listed(names: &str, name: &str) -> bool {
    names.split(' ').any(|listed| listed == name)
}

fn keeps_value(name: &str) -> bool {
    is_listed(KEPT_NAMES, name) || KEPT_PREFIXES.split(' ').any(|prefix| name.starts_with(prefix))
}

fn is_known(name: &str) -> bool {
    keeps_value(name) || is_listed(COMMAND_NAMES, name) || is_listed(OTHER_NAMES, name)
}

/// Returns the lines for the files in `drop_ins`. `files` is the output of `systemctl cat`, in which `# PATH` precedes each
/// file. Returns `None` if one of them is not in it.
fn directives(drop_ins: &str, files: &str) -> Option<Rows> {
    let drop_ins = Vec::from_iter(shlex::Shlex::new(drop_ins));
    let lines = Vec::from_iter(files.lines());
    // A file can have a comment that looks like a heading, but hardly after an empty line.
    let heading_at =
        |index: usize| lines[index].strip_prefix("# ").filter(|_| index == 0 || lines[index - 1].is_empty());
    let is_unit = |path: &str| path.starts_with('/') && path.ends_with(".service") && !path.contains(' ');

    let (mut rows, mut end) = (Rows::new(), 0);
    for (position, file) in drop_ins.iter().enumerate() {
        let start = (end..lines.len()).find(|index| heading_at(*index) == Some(file))? + 1;
        let is_next = |path: &str| drop_ins.get(position + 1).map_or_else(|| is_unit(path), |next| next == path);
        end = (start..lines.len()).find(|index| heading_at(*index).is_some_and(is_next)).unwrap_or(lines.len());
        for (number, line) in join_continued_lines(lines[start..end].iter().copied()) {
            let Some((name, value)) = line.split_once('=') else { continue };
            let name = name.trim();
            if name.starts_with(|first: char| first.is_ascii_uppercase()) && is_identifier(name) {
                let values = recorded_values(name, value.trim());
                rows.extend(values.iter().map(|value| row([name, value, file, &number.to_string()])));
            }
        }
    }
    Some(rows)
}

/// Joins each line that ends in a backslash with the next one, and drops the comments (`systemd.syntax(7)`). Returns the
/// lines with their numbers.
fn join_continued_lines<'a>(lines: impl Iterator<Item = &'a str>) -> Vec<(u64, String)> {
    let (mut joined, mut is_continued) = (Vec::<(u64, String)>::new(), false);
    for (number, line) in (1..).zip(lines.map(str::trim)).filter(|(_, line)| !line.starts_with(['#', ';'])) {
        let text = line.trim_suffix('\\').trim_end();
        match joined.last_mut().filter(|_| is_continued) {
            Some((_, earlier)) => *earlier += &format!(" {text}"),
            None => joined.push((number, text.to_owned())),
        }
        is_continued = line.ends_with('\\');
    }
    joined
}

/// Returns what is recorded of the value of a directive, with one item for each line of the fact.
fn recorded_values(name: &str, value: &str) -> Vec<String> {
    if value.is_empty() || keeps_value(name) {
        return vec![value.to_owned()];
    }

    let mut kept = Vec::new();
    if name == "Environment" {
        for assignment in shlex::Shlex::new(value) {
            let Some((variable, _)) = assignment.split_once('=').filter(|(own, _)| is_identifier(own)) else {
                continue;
            };
            kept.push(if KEPT_VARIABLES.contains(&variable) { assignment.clone() } else { variable.to_owned() });
        }
    } else if is_listed(COMMAND_NAMES, name) {
        let program = value.split_whitespace().next().map(|word| word.trim_start_matches(['@', ':', '+', '!']));
        kept.extend(program.filter(|program| !program.contains(['=', '"', '\''])).map(str::to_owned));
    }
    if kept.is_empty() { vec![MASK.to_owned()] } else { kept }
}

fn is_identifier(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_')
}

fn parse_directive(cells: &[&str]) -> Option<UnitDirective> {
    let [name, value, file, line] = *cells else { return None };
    let value = (value != MASK).then(|| value.to_owned());
    Some(UnitDirective { name: name.into(), value, file: file.into(), line: line.parse().ok()? })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_allowed_parts_of_a_drop_in_are_kept() {
        let files = "# /lib/mariadb.service\n[Service]\nUser=mysql\n\n# /etc/a.conf\n# /etc/a.conf\n# Key=MARKER\n\
                     ExecStartPre=-/bin/check --token \\\n  Limit=MARKER\nEnvironment=\"KEY=a MARKER\" TMPDIR=/x\n\
                     SetCredential=k:MARKER\nStandardInputText=MARKER\nProtectHome = tmpfs\n\n# /lib/mysql.service\nUser=a\n";
        let rows = directives("/etc/a.conf", files).expect("the file is in the output");

        let shown = Vec::from_iter(rows.iter().map(|row| format!("{}:{}={}", row[3], row[0], row[1])));
        let expected = "3:ExecStartPre=-/bin/check 5:Environment=KEY 5:Environment=TMPDIR=/x 6:SetCredential=*** \
                        7:StandardInputText=*** 8:ProtectHome=tmpfs";
        assert_eq!(shown.join(" "), expected);
        assert_eq!(directives("/etc/unreadable.conf", files), None);
    }
}
