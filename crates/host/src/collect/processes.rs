//! Reads the process table of a host: which process is the server, and what has started it.

use galera_rca_node::supervision::ServerProcess;

/// The command that prints the table. Arguments are left out, because those of any program can contain passwords.
pub(super) const LIST_PROCESSES: [&str; 4] = ["ps", "-e", "-o", "pid=,ppid=,user=,comm="];

/// Limits the ancestors that are listed, because the table is untrusted and may have a cycle.
const MAX_ANCESTORS: usize = 12;

/// The output of [`LIST_PROCESSES`].
pub(super) struct ProcessTable(Vec<Process>);

struct Process {
    id: u32,
    parent: u32,
    user: String,
    program: String,
}

impl ProcessTable {
    /// Parses the table, and skips the lines of another form.
    pub(super) fn parse(text: &str) -> Self {
        let parse_line = |line: &str| {
            let mut words = line.split_whitespace();
            let (id, parent) = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
            Some(Process { id, parent, user: words.next()?.to_owned(), program: words.next()?.to_owned() })
        };
        Self(text.lines().filter_map(parse_line).collect())
    }

    /// Returns the process IDs of the servers. The arguments of a server say which files are read with `sudo`, so a
    /// process of another user does not count. The server of a container has a user that the host does not know.
    pub(super) fn servers(&self) -> Vec<u32> {
        let is_server = |process: &&Process| {
            let has_trusted_user = matches!(&*process.user, "mysql" | "root") || self.is_in_container(process.id);
            matches!(&*process.program, "mariadbd" | "mysqld") && has_trusted_user
        };
        self.0.iter().filter(is_server).map(|process| process.id).collect()
    }

    /// Returns the program names of the ancestors of a process, beginning with its parent.
    pub(super) fn ancestors(&self, id: u32) -> Vec<String> {
        let find = |id| self.0.iter().find(|process| process.id == id);
        let ancestors = std::iter::successors(find(id), |process| find(process.parent)).skip(1);
        ancestors.take(MAX_ANCESTORS).map(|process| process.program.clone()).collect()
    }

    /// Returns whether Pacemaker is known not to be running.
    pub(super) fn lacks_pacemaker(&self) -> bool {
        !self.0.is_empty() && self.0.iter().all(|process| !process.program.starts_with("pacemaker"))
    }

    fn is_in_container(&self, id: u32) -> bool {
        ServerProcess { parents: self.ancestors(id), ..ServerProcess::default() }.is_in_container()
    }
}

/// Returns the unit or scope in the content of `/proc/PID/cgroup`, or an empty string if there is none.
pub(super) fn control_group(text: &str) -> String {
    let paths = text.lines().filter(|line| line.starts_with("0::") || line.contains("name=systemd:"));
    let mut units = paths.flat_map(|path| path.rsplit('/'));
    units.find(|part| part.ends_with(".service") || part.ends_with(".scope")).unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_servers_of_trusted_users_are_found() {
        let table = ProcessTable::parse(
            "1 0 root systemd\n14 1 root runuser\n20 14 mysql mysqld_safe\n24 20 mysql mariadbd\n30 1 guest mariadbd\n",
        );
        assert_eq!(table.servers(), [24]);
        assert_eq!(table.ancestors(24), ["mysqld_safe", "runuser", "systemd"]);
        assert!(table.lacks_pacemaker() && !ProcessTable::parse("").lacks_pacemaker());
        assert_eq!(control_group("9:name=systemd:/\n0::/system.slice/mariadb.service\n"), "mariadb.service");
    }
}
