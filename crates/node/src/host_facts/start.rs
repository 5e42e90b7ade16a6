//! The facts about what only the next start or the next boot needs. A running server proves none of them.

use std::path::Path;

use galera_rca_log::parse::sensitive::NameKind;

use super::declaration::{
    Answer, Content, Examined, Fact, FactCommand, Privilege, Rows, Scope, Wait, row, rows_by_path,
};
use super::unit::{parse_property, property};
use super::{HostFacts, join_lexically, nonempty, parse_number, parse_text};

/// The units that listen in place of the server.
pub const SOCKET_UNITS: [&str; 3] = ["mariadb.socket", "mariadb-extra.socket", "mysql.socket"];

/// The units that load a saved firewall.
const FIREWALL_UNITS: [&str; 4] =
    ["nftables.service", "netfilter-persistent.service", "iptables.service", "firewalld.service"];

/// Matches a line of the index of the binary logs, so that nothing of another file is read.
const INDEX_LINE: &str = "^[^ :]+[.][0-9]{6,}$";

pub(super) const FACTS: &[Fact] = &[
    Fact {
        name: "last-binary-log",
        commands: read_index,
        rows: |scope, answers| last_binary_log(scope.datadir.as_ref()?, answers[0]),
        store: |facts, lines| facts.last_binary_log = lines.parse(parse_text),
        contents: |_| &[Content::PATH],
    },
    Fact {
        name: "library",
        commands: |scope| {
            let list = |path| FactCommand::on_paths(&["ldd"], [path]).privileged(Privilege::Never);
            scope.libraries.iter().map(|path| list(path.as_path())).collect()
        },
        rows: |scope, answers| rows_by_path(&scope.libraries, answers, library),
        store: |facts, lines| facts.libraries = lines.parse(|cells| Examined::parse(cells, parse_library)),
        contents: |_| &[Content::PATH, Content::Fixed, Content::Text(NameKind::File)],
    },
    Fact {
        name: "available-memory",
        commands: |scope| FactCommand::new(&["grep", "^MemAvailable:", "/proc/meminfo"]).only_if(scope.needs_boot),
        rows: |_, answers| Some(vec![row([answers[0].if_successful()?.split_whitespace().nth(1)?])]),
        store: |facts, lines| facts.available_memory = lines.parse(parse_number),
        contents: |_| &[Content::Fixed],
    },
    Fact {
        name: "boot-unit",
        commands: |scope| {
            let words = [&["systemctl", "show", "--property=Id,UnitFileState"][..], &SOCKET_UNITS, &FIREWALL_UNITS];
            FactCommand::new(&words.concat()).only_if(scope.needs_boot)
        },
        rows: |_, answers| answers[0].if_successful().map(unit_states),
        store: |facts, lines| facts.boot_units = lines.parse(parse_property),
        contents: |_| &[Content::Fixed; 2],
    },
];

/// Whether the dynamic loader can load a program or a library.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Library {
    Loads,
    Missing,
    /// It is damaged, or needs this library in a version that the host lacks.
    Fails(Option<String>),
}

impl HostFacts {
    /// Returns whether the file at `path` can be loaded, or `None` if that is unknown.
    pub fn library(&self, path: &Path) -> Option<&Library> {
        Examined::find(&self.libraries, path).ok()
    }
}

fn read_index(scope: &Scope) -> Vec<FactCommand> {
    let Some((directory, name)) = &scope.binary_log_index else { return Vec::new() };
    let include = format!("--include={name}");
    let words = ["grep", "-r", "-h", "-E", &include, "--exclude=*relay*", INDEX_LINE];
    vec![FactCommand::on_paths(&words, [&*directory.join("")]).waiting_for(Wait::DirectoryScan)]
}

fn last_binary_log(datadir: &Path, answer: &Answer) -> Option<Rows> {
    // `grep` exits with 1 if there is no index yet.
    let last = answer.output.lines().last().map(|name| row([&join_lexically(datadir, name).to_string_lossy()]));
    matches!(answer.status, Some(0 | 1)).then(|| Vec::from_iter(last))
}

/// Reads the output of `ldd`.
fn library(path: &Path, answer: &Answer) -> Option<Vec<String>> {
    let lines = || answer.output.lines().chain(answer.error.lines());
    let has = |text: &str| lines().any(|line| line.contains(text));
    if let Some(line) = lines().find(|line| line.contains("=> not found") || line.contains("' not found")) {
        let words = line.split([' ', '\t', ':']).filter(|word| Path::new(word) != path);
        let mut names = words.filter_map(|word| word.rsplit('/').next());
        return Some(row(["fails", names.find(|name| name.contains(".so")).unwrap_or_default()]));
    }
    match answer.status? {
        0 => Some(row(["loads", ""])),
        1 if has("No such file") => Some(row(["missing", ""])),
        1 if has("not a dynamic executable") && !has("permission") => Some(row(["fails", ""])),
        _ => None,
    }
}

/// Returns the name and the state of each unit that is installed.
fn unit_states(output: &str) -> Rows {
    let state =
        |unit| Some(row([property(unit, "Id")?, property(unit, "UnitFileState").filter(|own| !own.is_empty())?]));
    let is_asked = |cells: &Vec<String>| SOCKET_UNITS.iter().chain(&FIREWALL_UNITS).any(|name| *name == cells[0]);
    output.split("\n\n").filter_map(state).filter(is_asked).collect()
}

fn parse_library(cells: &[&str]) -> Option<Library> {
    match *cells {
        ["loads", _] => Some(Library::Loads),
        ["missing", _] => Some(Library::Missing),
        ["fails", needed] => Some(Library::Fails(nonempty(needed))),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_library_that_is_lacking_is_named() {
        let cases = [
            (0, "\tlibssl.so.3 => /lib/libssl.so.3 (0x7f)\n", ["loads", ""]),
            (0, "\tlibssl.so.1.1 => not found\n", ["fails", "libssl.so.1.1"]),
            (0, "/usr/lib/a.so: /lib/libc.so.6: version `GLIBC_2.38' not found", ["fails", "libc.so.6"]),
            (1, "\tnot a dynamic executable\n", ["fails", ""]),
            (1, "ldd: /usr/lib/a.so: No such file or directory", ["missing", ""]),
        ];
        for (status, output, expected) in cases {
            let answer = Answer { status: Some(status), output: output.to_owned(), error: String::new() };
            assert_eq!(library(Path::new("/usr/lib/a.so"), &answer), Some(row(expected)), "{output}");
        }
    }
}
