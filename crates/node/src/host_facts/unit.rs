//! The facts about the server's systemd unit. The environment of a unit can contain passwords, so only the options that
//! reach the server's command line are taken from it.

use super::declaration::{Answer, Content, Fact, FactCommand, Rows, Scope, row};
use super::nonempty;
use crate::container::command::{split_option, without_secrets};

/// The option that selects the arguments and the sandbox of a unit.
pub(super) const PROPERTIES: &str = "--property=Id,LoadState,NeedDaemonReload,User,Group,DropInPaths,Environment,\
    EnvironmentFiles,ExecStart,ProtectHome,ProtectSystem,PrivateNetwork,PrivateTmp,ReadWritePaths,ReadOnlyPaths,\
    InaccessiblePaths,NoExecPaths,BindPaths,LimitNOFILE,LimitFSIZE,LimitAS,MemoryMax,MemoryHigh,CPUQuotaPerSecUSec,TimeoutStartUSec,\
    IPAddressDeny,NoNewPrivileges,UMask";

/// The unit sets this variable itself before each start.
const START_POSITION_VARIABLE: &str = "_WSREP_START_POSITION";

pub(super) const FACTS: &[Fact] = &[
    Fact {
        name: "unit-property",
        commands: |scope| systemctl(scope, &["show", PROPERTIES]),
        rows: |_, answers| first_loaded(answers[0]).map(properties),
        store: |facts, lines| facts.unit_properties = lines.parse(parse_property),
        contents: |cells| match cells {
            ["User" | "Group", ..] => &[Content::Fixed, Content::USER],
            _ => &[Content::Fixed, Content::PATH],
        },
    },
    Fact {
        name: "unit-argument",
        commands: |scope| {
            let manager =
                FactCommand::new(&["systemctl", "show", "--property=Environment"]).only_if(!scope.units.is_empty());
            [systemctl(scope, &["show", PROPERTIES]), systemctl(scope, &["cat"]), manager].concat()
        },
        // `systemctl cat` fails if one of the units does not exist, but prints the others.
        rows: |_, answers| arguments(first_loaded(answers[0])?, answers[2].if_successful()?, &answers[1].output),
        store: |facts, lines| facts.unit_arguments = lines.parse(parse_argument),
        contents: |cells| match cells {
            [_, "ExecStart" | "MYSQLD_OPTS", ..] => &[Content::Argument, Content::Fixed, Content::PATH],
            _ => &[Content::Argument, Content::PATH, Content::PATH],
        },
    },
];

/// One value of a property from `systemctl show`, such as `Id`, `User`, `DropInPaths` or `ProtectHome`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnitProperty {
    pub name: String,
    pub value: String,
}

/// An option that systemd passes to the server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnitArgument {
    /// For example, `--wsrep-new-cluster`. A secret value is masked.
    pub argument: String,
    /// `ExecStart`, or the variable that it refers to, such as `MYSQLD_OPTS`. `galera_new_cluster` sets
    /// `_WSREP_NEW_CLUSTER` while it runs.
    pub setting: String,
    /// The unit file or drop-in with that setting. There is none after `systemctl set-environment`.
    pub file: Option<String>,
}

impl UnitArgument {
    /// Returns the name of the option with underscores, and its value if it has one.
    pub fn option(&self) -> (String, Option<&str>) {
        split_option(&self.argument)
    }

    /// Names the place of the argument, as in `MYSQLD_OPTS in /etc/systemd/system/mariadb.service.d/override.conf`.
    pub fn describe_place(&self) -> String {
        format!("{} in {}", self.setting, self.file.as_deref().unwrap_or("the environment of systemd"))
    }
}

pub(super) fn systemctl(scope: &Scope, words: &[&str]) -> Vec<FactCommand> {
    let units = Vec::from_iter(scope.units.iter().map(String::as_str));
    FactCommand::new(&[&["systemctl"], words, &units].concat()).only_if(!units.is_empty())
}

/// Returns the properties of the first unit that exists.
pub(super) fn first_loaded(answer: &Answer) -> Option<&str> {
    answer.if_successful()?.split("\n\n").find(|unit| property(unit, "LoadState") == Some("loaded"))
}

/// Returns one line for each value of the properties that cannot contain a secret.
fn properties(unit: &str) -> Rows {
    let mut rows = Rows::new();
    for (name, values) in unit.lines().filter_map(|line| line.split_once('=')) {
        if !matches!(name, "Environment" | "ExecStart" | "LoadState") {
            let values = shlex::Shlex::new(values).filter(|value| !value.starts_with("(ignore_errors="));
            rows.extend(values.map(|value| row([name, &value])));
        }
    }
    rows
}

/// Returns the options in `ExecStart` and in the variables that it refers to. `manager` has the environment of systemd
/// itself, and `files` is the output of `systemctl cat`.
fn arguments(unit: &str, manager: &str, files: &str) -> Option<Rows> {
    let command = property(unit, "ExecStart")?.split_once("argv[]=")?.1.split(" ; ignore_errors=").next()?;
    let environments = [unit, manager].into_iter().filter_map(|text| property(text, "Environment"));
    let variables = Vec::from_iter(environments.flat_map(shlex::Shlex::new));
    let words = Vec::from_iter(command.split_whitespace());
    // Some units start the server at the end of a shell script.
    let server = words.iter().rposition(|word| word.ends_with("bin/mariadbd") || word.ends_with("bin/mysqld"));
    let mut rows = Rows::new();
    for word in &words[server.unwrap_or(0)..] {
        let (setting, value) = match word.strip_prefix('$').map(|name| name.trim_matches(['{', '}'])) {
            Some(START_POSITION_VARIABLE) => continue,
            Some(name) => (name, variables.iter().find_map(|variable| property(variable, name)).unwrap_or_default()),
            None => ("ExecStart", *word),
        };
        for option in value.split_whitespace().filter(|word| word.starts_with("--")) {
            rows.push(row([&without_secrets(&[option]).concat(), setting, file_with(files, setting, option)]));
        }
    }
    Some(rows)
}

/// Returns the last file in the output of `systemctl cat` that gives `setting` this option, or an empty string.
fn file_with<'a>(files: &'a str, setting: &str, option: &str) -> &'a str {
    let (mut current, mut found) = ("", "");
    for paragraph in files.split("\n\n").map(str::trim_start) {
        let heading = paragraph.lines().next().and_then(|line| line.strip_prefix("# "));
        current = heading.filter(|path| path.starts_with('/') && !path.contains(' ')).unwrap_or(current);
        let has_option = |line: &str| !line.starts_with(['#', ';']) && line.contains(setting) && line.contains(option);
        if paragraph.lines().any(has_option) {
            found = current;
        }
    }
    found
}

pub(super) fn property<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('='))
}

pub(super) fn parse_property(cells: &[&str]) -> Option<UnitProperty> {
    let [name, value] = *cells else { return None };
    Some(UnitProperty { name: name.into(), value: value.into() })
}

fn parse_argument(cells: &[&str]) -> Option<UnitArgument> {
    let [argument, setting, file] = *cells else { return None };
    Some(UnitArgument { argument: argument.into(), setting: setting.into(), file: nonempty(file) })
}
