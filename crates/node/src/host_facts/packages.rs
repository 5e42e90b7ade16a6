//! The facts about the packages of the server, the releases of its programs, and its encryption keys.

use std::collections::BTreeSet;

use galera_rca_log::parse::version::Version;

use super::declaration::{Answer, Content, Fact, FactCommand, Rows, Scope, Wait, row, unless_empty};

/// The programs whose releases must fit together.
const VERSIONED_PROGRAMS: [&str; 2] = ["mariadbd", "mariadb-backup"];

/// Selects the ID at the beginning of a line `ID;KEY` of a plaintext key file, and never the key.
const KEY_ID_PATTERN: &str = "^[0-9]+(?=;[0-9a-fA-F]{32})";

/// The number of hexadecimal digits that are kept of the checksum of a key file.
const FINGERPRINT_DIGITS: usize = 8;

pub(super) const FACTS: &[Fact] = &[
    Fact {
        name: "package",
        commands: |scope| {
            let format = r"${db:Status-Status} ${Package} ${Version}\n";
            FactCommand::new(&["dpkg-query", "-W", "-f", format, "mariadb*", "galera*"]).only_if(scope.needs_packages)
        },
        // The program fails if one of the patterns matches nothing, but prints the others.
        rows: |_, answers| answers[0].status.and_then(|_| unless_empty(packages(&answers[0].output))),
        store: |facts, lines| facts.packages = lines.parse(parse_package),
        contents: |_| &[Content::Fixed; 3],
    },
    Fact {
        name: "release",
        commands: |scope| {
            let programs = VERSIONED_PROGRAMS.iter().filter(|_| scope.needs_packages);
            programs.map(|program| FactCommand::new(&[program, "--version"])).collect()
        },
        rows: |_, answers| releases(answers),
        store: |facts, lines| facts.releases = lines.parse(parse_release),
        contents: |_| &[Content::Fixed; 2],
    },
    Fact {
        name: "key-file",
        commands: examine_key_file,
        rows: key_file,
        store: |facts, lines| facts.key_files = lines.parse(parse_key_file),
        contents: |_| &[Content::PATH, Content::Fixed, Content::Fixed],
    },
];

/// A Debian package of MariaDB or Galera.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Package {
    pub name: String,
    /// The word of dpkg, such as `installed`, `config-files` or `half-configured`.
    pub state: String,
    pub version: String,
}

impl Package {
    /// Returns whether the package was removed, and has left only its configuration.
    pub fn is_removed(&self) -> bool {
        self.state == "config-files"
    }

    /// Returns whether dpkg has begun to install or upgrade the package, and has not finished.
    pub fn is_unfinished(&self) -> bool {
        matches!(self.state.as_str(), "half-installed" | "unpacked" | "half-configured")
    }
}

/// Returns whether the scripts of the package with this name stop and start the server. Some distributions append the
/// release series, as in `mariadb-server-10.6`.
pub fn is_server_package(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let suffix = ["mariadb-server", "mariadb-server-galera"].iter().rev().find_map(|start| name.strip_prefix(start));
    suffix.is_some_and(|suffix| suffix.chars().all(|letter| letter.is_ascii_digit() || "-.".contains(letter)))
}

/// The release that an installed program reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Release {
    pub program: String,
    pub version: Version,
}

/// What identifies the file of `file_key_management_filename`. It has no part of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyFile {
    pub path: String,
    /// The beginning of the checksum of the whole file.
    pub fingerprint: String,
    /// The IDs of its keys. Empty if the file is encrypted itself.
    pub ids: BTreeSet<u32>,
}

fn packages(output: &str) -> Rows {
    let mut rows = Rows::new();
    for line in output.lines() {
        if let [state, name, version] = Vec::from_iter(line.split_whitespace())[..]
            && state != "not-installed"
        {
            rows.push(row([name, state, version]));
        }
    }
    rows
}

/// Returns a line for each program that has printed a version such as `11.8.9-MariaDB`. `mariadb-backup` prints it to
/// standard error.
fn releases(answers: &[&Answer]) -> Option<Rows> {
    let mut rows = Rows::new();
    for (program, answer) in VERSIONED_PROGRAMS.iter().zip(answers).filter(|(_, answer)| answer.status == Some(0)) {
        let mut words = answer.output.split_whitespace().chain(answer.error.split_whitespace());
        let version = words.find_map(|word| Version::parse(word).filter(|_| word.contains("-MariaDB")));
        rows.extend(version.map(|version| row([program, &version.to_string()])));
    }
    unless_empty(rows)
}

fn examine_key_file(scope: &Scope) -> Vec<FactCommand> {
    let Some(path) = scope.key_file.as_deref() else { return Vec::new() };
    let programs: [&[&str]; 2] = [&["sha256sum"], &["grep", "-I", "-o", "-P", KEY_ID_PATTERN]];
    programs.iter().map(|words| FactCommand::on_paths(words, [path]).waiting_for(Wait::Lookup)).collect()
}

fn key_file(scope: &Scope, answers: &[&Answer]) -> Option<Rows> {
    let fingerprint = answers[0].if_successful()?.get(..FINGERPRINT_DIGITS)?;
    let ids = Vec::from_iter(answers[1].if_successful().unwrap_or_default().lines()).join(" ");
    Some(vec![row([scope.key_file.as_ref()?.to_str()?, fingerprint, &ids])])
}

fn parse_package(cells: &[&str]) -> Option<Package> {
    let [name, state, version] = *cells else { return None };
    Some(Package { name: name.into(), state: state.into(), version: version.into() })
}

fn parse_release(cells: &[&str]) -> Option<Release> {
    let [program, version] = *cells else { return None };
    Some(Release { program: program.into(), version: Version::parse(version)? })
}

fn parse_key_file(cells: &[&str]) -> Option<KeyFile> {
    let [path, fingerprint, ids] = *cells else { return None };
    let ids = ids.split_whitespace().map(|id| id.parse().ok()).collect::<Option<_>>()?;
    Some(KeyFile { path: path.into(), fingerprint: fingerprint.into(), ids })
}

#[cfg(test)]
mod tests {
    use super::is_server_package;

    #[test]
    fn only_the_package_with_the_unit_is_the_server_package() {
        for name in ["mariadb-server", "mariadb-server-10.6", "MariaDB-server", "mariadb-server-galera"] {
            assert!(is_server_package(name), "{name}");
        }
        for name in ["mariadb-server-core", "mariadb-server-core-10.6", "mariadb-server-compat", "mariadb-backup"] {
            assert!(!is_server_package(name), "{name}");
        }
    }
}
