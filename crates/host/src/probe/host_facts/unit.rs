//! Converts the output of `systemctl show` to the lines of host facts. The environment of a unit can contain passwords, so
//! only the options that reach the server's command line are taken from it.

use galera_rca_node::container::command::without_secrets;

use super::{Rows, row};

/// The units under which packages run the server.
pub(super) const NAMES: [&str; 3] = ["mariadb.service", "mysql.service", "mysqld.service"];

/// The option that selects the arguments and the sandbox of a unit.
pub(super) const PROPERTIES: &str = "--property=Id,LoadState,NeedDaemonReload,User,Group,DropInPaths,Environment,\
    EnvironmentFiles,ExecStart,ProtectHome,ProtectSystem,PrivateNetwork,PrivateTmp,ReadWritePaths,ReadOnlyPaths,\
    InaccessiblePaths,BindPaths,LimitNOFILE,LimitFSIZE,LimitAS,MemoryMax,MemoryHigh,CPUQuotaPerSecUSec,TimeoutStartUSec,\
    IPAddressDeny,NoNewPrivileges,UMask";

/// The unit sets this variable itself before each start.
const START_POSITION_VARIABLE: &str = "_WSREP_START_POSITION";

/// Returns the properties of the first unit that exists.
pub(super) fn first_loaded(output: &str) -> Option<&str> {
    output.split("\n\n").find(|unit| property(unit, "LoadState") == Some("loaded"))
}

/// Returns one line for each value of the properties that cannot contain a secret.
pub(super) fn properties(unit: &str) -> Rows {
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
pub(super) fn arguments(unit: &str, manager: &str, files: &str) -> Option<Rows> {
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

fn property<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('='))
}
