//! The fact about what was done on a host: package operations, boots, mounts, starts of services and commands of `sudo`.
//!
//! No command line leaves the host. The history of apt, and the descriptions of units, can contain one and are not read.
//! A source that is missing only gives fewer lines, so the absence of an operation proves nothing.

use std::collections::{BTreeMap, BTreeSet};

use chrono::{FixedOffset, NaiveDateTime};
use galera_rca_log::parse::sensitive::NameKind;
use serde::Deserialize;

use super::declaration::{Answer, Content, Fact, FactCommand, Privilege, Rows, Scope, row};
use super::packages::is_server_package;

/// Limits the lines of each kind. The newest are kept.
const MAX_ROWS_PER_KIND: usize = 60;

/// Selects the operations in the log of dpkg, as in `2027-01-04 15:44:24 upgrade mariadb-server:amd64 OLD NEW`.
const DPKG_PATTERN: &str = "^[0-9: -]+ (install|upgrade|remove|purge|configure|conffile) ";

/// A script for `sed -nE` that reduces an entry of `sudo` to `TIME USER TTY|PWD PROGRAM`. The variables and the arguments
/// of a command can contain passwords. Of the arguments, it keeps only whether they stop the server, as a final `:stop`.
const CUT_SUDO_ENTRY: &str = concat!(
    r"s,( COMMAND=/[^ ]*/(systemctl|service)) ((stop|restart) (mariadb|mysqld?)([.]service)?|(mariadb|mysqld?) (stop|restart))$,\1:stop,;",
    r"s,( COMMAND=/[^ ]*).*,\1,;",
    r"s,^([0-9]+)[.][0-9]+ [^ ]+ sudo[^ ]* +([^ ]+) : (TTY|PWD)=.* COMMAND=[^ ]*/([^ ]+)$,\1 \2 \3 \4,p"
);

/// The programs that `collect` and `verify` run with `sudo`. They never have a terminal there.
const OWN_PROGRAMS: &str = "cat crm_mon crm_node date df docker du find findmnt firewall-cmd grep head ip ip6tables-legacy-save \
    ip6tables-save iptables-legacy-save iptables-save journalctl ls lsattr mariadb mysql namei nft openssl pgrep podman ps \
    sha256sum ss stat tail timeout ufw wc";

/// The programs that only read, with which people look at a fault.
const READING_PROGRAMS: &str = "cat cmp date df diff dmesg du find findmnt galera-rca getent grep head id journalctl less ls \
    lsattr lsof more my_print_defaults namei pgrep ps sha256sum ss stat tail test top true wc which";

/// The beginnings of the names of the units that the timers of a distribution start, and that leave the server alone.
const HOUSEKEEPING_UNITS: &str = "dpkg-db-backup e2scrub exim4 man-db motd-news packagekit plocate polkit sysstat";

/// The programs of every system that change something. Their names need no redaction.
const COMMON_PROGRAMS: &str = "bash chmod chown cp galera_new_cluster galera_recovery ip iptables kill killall ln mariadb \
    mkdir mount mv mysql nano nft openssl pkill poweroff reboot rm sed service sh shutdown su systemctl tee touch ufw \
    umount vi vim";

/// The programs and the units that install packages.
const PACKAGE_MANAGERS: &str = "apt apt-daily-upgrade.service apt-get aptitude dnf dnf-automatic-install.service \
    dnf-automatic.service dpkg rpm unattended-upgrade unattended-upgrades yum zypper";

/// The beginnings of the names of the packages with the libraries that the server loads.
const LIBRARY_PACKAGES: &str = "galera glibc libaio libc6 libcrypt1 libgcc libnuma libpcre2 libssl libstdc++ libsystemd \
    liburing openssl-libs zlib";

/// The beginnings of the names of the other packages on which a node depends.
const RELATED_PACKAGES: &str = "firewalld iptables mariadb needrestart nftables openssl rsync socat stunnel ufw";

/// The beginnings of the names of the units that a login, a boot or a container starts, and of the server's own.
const ROUTINE_UNITS: &str = "apt-daily. dev- maria modprobe@ mysql proc- run- session- ssh sys- systemd- user- user@ \
    var-lib-containers var-lib-docker var-lib-kubelet";

pub(super) const FACTS: &[Fact] = &[Fact {
    name: "operation",
    commands,
    rows: |_, answers| operations(answers),
    store: |facts, lines| facts.operations = lines.parse(parse_operation),
    contents,
}];

/// What was done on a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::Display, strum::EnumString)]
#[strum(serialize_all = "kebab-case")]
pub enum OperationKind {
    /// A package was installed. rpm reports an upgrade in the same way.
    Install,
    Upgrade,
    Remove,
    /// The scripts of the server's package completed an installation or an upgrade.
    Configure,
    /// A package replaced a file of the server's configuration by the maintainer's version.
    Conffile,
    Boot,
    /// systemd mounted a file system.
    Mount,
    /// systemd started a service other than the server.
    Service,
    /// A user ran a program with `sudo`.
    Command,
    /// A user stopped or restarted the server with `sudo`.
    StopCommand,
}

/// One thing that was done on a host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostOperation {
    /// Seconds since 1970 on the host's clock.
    pub time: i64,
    pub kind: OperationKind,
    /// The package, the path, the unit or the program. Empty for a boot.
    pub object: String,
    /// The version of a package before and after the operation. Each may be empty.
    pub versions: [String; 2],
    /// The user who ran a command, or empty.
    pub user: String,
}

impl HostOperation {
    /// Returns whether it is a command or a service that is known to have no effect on a server.
    pub fn is_harmless(&self) -> bool {
        match self.kind {
            OperationKind::Command => is_listed(READING_PROGRAMS, &self.object),
            OperationKind::Service => has_listed_prefix(HOUSEKEEPING_UNITS, &self.object),
            _ => false,
        }
    }

    /// Returns whether the object is a program or a unit that installs packages.
    pub fn is_by_package_manager(&self) -> bool {
        is_listed(PACKAGE_MANAGERS, &self.object)
    }
}

/// Returns whether a running server has loaded a library of the package with this name.
pub fn is_library_package(name: &str) -> bool {
    has_listed_prefix(LIBRARY_PACKAGES, name)
}

/// Returns whether the package with this name can affect a start, a connection or a state transfer.
pub fn is_related_package(name: &str) -> bool {
    is_library_package(name) || has_listed_prefix(RELATED_PACKAGES, &name.to_ascii_lowercase())
}

fn is_listed(list: &str, name: &str) -> bool {
    list.split(' ').any(|listed| listed == name)
}

fn has_listed_prefix(list: &str, name: &str) -> bool {
    list.split(' ').any(|start| name.starts_with(start))
}

fn commands(scope: &Scope) -> Vec<FactCommand> {
    if !scope.needs_operations {
        return Vec::new();
    }

    let journal = |words: &[&str]| {
        FactCommand::new(&[&["journalctl", "--no-pager", "--lines=3000"], words].concat())
            .privileged(Privilege::IfDenied)
    };
    vec![
        FactCommand::new(&["date", "+%z"]),
        FactCommand::new(&["grep", "-h", "-s", "-E", DPKG_PATTERN, "/var/log/dpkg.log.1", "/var/log/dpkg.log"]),
        FactCommand::new(&["rpm", "-qa", "--queryformat", r"%{INSTALLTIME} %{NAME} %{VERSION}-%{RELEASE}\n"]),
        journal(&["-o", "json", "--output-fields=UNIT,JOB_RESULT", "_PID=1", "JOB_TYPE=start"]),
        FactCommand { filter: Some(CUT_SUDO_ENTRY), ..journal(&["-o", "short-unix", "_COMM=sudo"]) },
    ]
}

fn operations(answers: &[&Answer]) -> Option<Rows> {
    let [zone, dpkg, rpm, units, sudo] = answers else { return None };
    let offset: FixedOffset = zone.if_successful()?.trim().parse().ok()?;

    // `grep` fails if the rotated log does not exist, but prints the other one.
    let mut all = Vec::from_iter(dpkg.output.lines().filter_map(|line| of_dpkg(line, offset)));
    all.extend(rpm.if_successful().unwrap_or_default().lines().filter_map(of_rpm));
    all.extend(of_units(units.if_successful().unwrap_or_default()));
    all.extend(sudo.if_successful().unwrap_or_default().lines().filter_map(of_sudo));
    all.sort_by_key(|operation| operation.time);

    // A large update must not displace the few packages that matter.
    let (mut counts, mut rows) = (BTreeMap::<_, usize>::new(), Rows::new());
    for HostOperation { time, kind, object, versions: [old, new], user } in all.iter().rev() {
        let count = counts.entry((kind, is_related_package(object))).or_default();
        *count += 1;
        if *count <= MAX_ROWS_PER_KIND {
            rows.push(row([&time.to_string(), &kind.to_string(), object, old, new, user]));
        }
    }
    rows.reverse();
    Some(rows)
}

fn new_operation(time: i64, kind: OperationKind, object: &str) -> HostOperation {
    HostOperation { time, kind, object: object.to_owned(), versions: Default::default(), user: String::new() }
}

/// Reads a line of `dpkg.log`, which has the local time without a zone.
fn of_dpkg(line: &str, offset: FixedOffset) -> Option<HostOperation> {
    let (time, rest) = NaiveDateTime::parse_and_remainder(line, "%F %T").ok()?;
    let time = time.and_local_timezone(offset).single()?.timestamp();

    let (action, package, old, new) = match Vec::from_iter(rest.split_whitespace())[..] {
        ["conffile", path, "install"] if path.starts_with("/etc/mysql/") => {
            return Some(new_operation(time, OperationKind::Conffile, path));
        }
        [action, package, old, new] => (action, package.split(':').next()?, old, new),
        _ => return None,
    };
    let kind = match action {
        "install" => OperationKind::Install,
        "upgrade" => OperationKind::Upgrade,
        "remove" | "purge" => OperationKind::Remove,
        "configure" if is_server_package(package) => OperationKind::Configure,
        _ => return None,
    };
    let versions = [old, new].map(|version| version.replace("<none>", ""));
    Some(HostOperation { versions, ..new_operation(time, kind, package) })
}

fn of_rpm(line: &str) -> Option<HostOperation> {
    let [time, package, version] = Vec::from_iter(line.split(' '))[..] else { return None };
    let versions = [String::new(), version.to_owned()];
    Some(HostOperation { versions, ..new_operation(time.parse().ok()?, OperationKind::Install, package) })
}

/// An entry of systemd about the start of a unit. The journal adds the first two fields to every entry.
#[derive(Deserialize)]
struct JobEntry {
    #[serde(rename = "__REALTIME_TIMESTAMP")]
    microseconds: String,
    #[serde(rename = "_BOOT_ID")]
    boot: String,
    #[serde(rename = "UNIT")]
    unit: String,
    /// Absent while the unit is being started.
    #[serde(rename = "JOB_RESULT")]
    result: Option<String>,
}

/// Returns the boots, the completed mounts, and the beginning of each start of a service.
fn of_units(output: &str) -> Vec<HostOperation> {
    let (mut operations, mut starting, mut last_boot) = (Vec::new(), BTreeSet::new(), None);
    for entry in output.lines().filter_map(|line| serde_json::from_str::<JobEntry>(line).ok()) {
        let Ok(time) = entry.microseconds.parse::<i64>().map(|microseconds| microseconds / 1_000_000) else { continue };
        if last_boot.replace(entry.boot.clone()).is_some_and(|last| last != entry.boot) {
            operations.push(new_operation(time, OperationKind::Boot, ""));
        }
        if has_listed_prefix(ROUTINE_UNITS, &entry.unit) {
            continue;
        }

        let is_new = match entry.result {
            None => starting.insert(entry.unit.clone()),
            Some(_) => !starting.remove(&entry.unit),
        };
        match entry.unit.rsplit_once('.') {
            Some((name, "mount")) if entry.result.as_deref() == Some("done") => {
                // This reverses `systemd-escape --path` for the usual characters.
                let path = format!("/{}", name.replace('-', "/").replace(r"\x2d", "-"));
                operations.push(new_operation(time, OperationKind::Mount, &path));
            }
            Some((_, "service")) if is_new => operations.push(new_operation(time, OperationKind::Service, &entry.unit)),
            _ => {}
        }
    }
    operations
}

/// Reads a line of [`CUT_SUDO_ENTRY`]. Returns `None` for a command that changes nothing or may be our own.
fn of_sudo(line: &str) -> Option<HostOperation> {
    let [time, user, first_field, program] = Vec::from_iter(line.split(' '))[..] else { return None };
    if is_listed(READING_PROGRAMS, program) || (first_field != "TTY" && is_listed(OWN_PROGRAMS, program)) {
        return None;
    }

    let (kind, program) = match program.strip_suffix(":stop") {
        Some(program) => (OperationKind::StopCommand, program),
        None => (OperationKind::Command, program),
    };
    Some(HostOperation { user: user.to_owned(), ..new_operation(time.parse().ok()?, kind, program) })
}

fn contents(cells: &[&str]) -> &'static [Content] {
    use Content::{Fixed, Private};
    let object = cells.get(2).copied().unwrap_or_default();
    match cells.get(1).copied().unwrap_or_default() {
        "conffile" | "mount" => &[Fixed, Fixed, Content::PATH],
        "install" | "upgrade" | "remove" | "configure" if is_related_package(object) => &[Fixed; 5],
        "install" | "upgrade" | "remove" | "configure" => &[Fixed, Fixed, Private, Private, Private],
        _ if is_listed(COMMON_PROGRAMS, object) || is_listed(PACKAGE_MANAGERS, object) => {
            &[Fixed, Fixed, Fixed, Fixed, Fixed, Content::USER]
        }
        _ => &[Fixed, Fixed, Content::Text(NameKind::File), Fixed, Fixed, Content::USER],
    }
}

fn parse_operation(cells: &[&str]) -> Option<HostOperation> {
    let [time, kind, object, old, new, user] = *cells else { return None };
    let operation = new_operation(time.parse().ok()?, kind.parse().ok()?, object);
    Some(HostOperation { versions: [old.into(), new.into()], user: user.into(), ..operation })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_times_of_dpkg_are_local() {
        let line = "2027-01-04 17:00:00 upgrade mariadb-server:amd64 1:11.8.9-0 1:11.8.10-0";
        let upgrade = of_dpkg(line, "+0100".parse().expect("an offset")).expect("an operation");
        assert_eq!(
            (upgrade.time, upgrade.kind, &*upgrade.object),
            (1_799_078_400, OperationKind::Upgrade, "mariadb-server")
        );
    }

    #[test]
    fn a_program_of_collect_counts_only_with_a_terminal() {
        assert_eq!(of_sudo("1 admin PWD nft"), None);
        assert_eq!(of_sudo("1 admin TTY nft").map(|command| command.kind), Some(OperationKind::Command));
    }
}
