//! Finds running database servers and the listeners on a TCP port by reading `/proc`. Processes that the current user
//! cannot inspect are skipped.

use std::collections::BTreeSet;
use std::fs;
use std::io::Read as _;
use std::net::IpAddr;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::file;

/// Executable names of the database server.
const SERVER_PROGRAMS: [&str; 2] = ["mariadbd", "mysqld"];

/// An argument of the separate server with which a plan reads a copy of saved data. That server is not the node.
pub(crate) const SAVE_READER_ARGUMENT: &str = "--socket=copy.sock";

/// A running process, as far as the current user can inspect it.
#[derive(Clone, Debug)]
pub(crate) struct ProcessInfo {
    pub pid: u32,
    pub program: String,
    pub arguments: Vec<String>,
    /// The working directory, which for a server is its data directory. `None` if it cannot be read.
    pub working_dir: Option<PathBuf>,
}

/// Returns the database servers on this host that run as root or as the owner of their data directory.
pub(crate) fn trusted_servers() -> Vec<ProcessInfo> {
    server_named_processes().filter(is_trusted).collect()
}

/// Returns the PID of the process with a server's name, if there is exactly one. The process is not verified, so use it
/// only to read metrics.
pub(crate) fn sole_server_pid() -> Option<u32> {
    let mut candidates = server_named_processes();
    candidates.next().filter(|_| candidates.next().is_none()).map(|process| process.pid)
}

/// Returns whether the process runs as root or as the owner of its working directory, since anyone can start a program
/// named `mariadbd` in a data directory. All its user IDs are checked, because its `/proc` directory can be owned by
/// root even if another user started it.
fn is_trusted(process: &ProcessInfo) -> bool {
    let proc_dir = PathBuf::from(format!("/proc/{}", process.pid));
    let Ok(datadir_metadata) = proc_dir.join("cwd").metadata() else { return false };
    let status = file::read(&proc_dir.join("status")).unwrap_or_default();
    runs_as_root_or(&String::from_utf8_lossy(&status), datadir_metadata.uid())
}

/// Returns whether every user ID in the text of `/proc/PID/status` is 0 or `owner`.
fn runs_as_root_or(status: &str, owner: u32) -> bool {
    let Some(line) = status.lines().find_map(|line| line.strip_prefix("Uid:")) else { return false };
    line.split_whitespace().all(|id| id.parse::<u32>().is_ok_and(|id| id == 0 || id == owner))
}

fn all_pids() -> impl Iterator<Item = u32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

/// Returns the processes that have a server's name, except those that read a save. For all others only the name is read,
/// in one call, because a host has hundreds of processes and most analyses run this scan.
pub(crate) fn server_named_processes() -> impl Iterator<Item = ProcessInfo> {
    let has_server_name = |pid: &u32| {
        let mut name = [0; 16];
        let length = fs::File::open(format!("/proc/{pid}/comm")).and_then(|mut file| file.read(&mut name));
        length.is_ok_and(|length| {
            SERVER_PROGRAMS.iter().any(|server| server.as_bytes() == name[..length].trim_ascii_end())
        })
    };
    let kernel_pids = kernel_threads();
    let named = all_pids().filter(move |id| !kernel_pids.contains(id)).filter(has_server_name).filter_map(read_process);
    named.filter(|process| !process.arguments.iter().any(|argument| argument == SAVE_READER_ARGUMENT))
}

/// Returns the PIDs of kernel threads, which are most of a server host's processes. The set is empty in a container,
/// where PID 2 is an ordinary process.
fn kernel_threads() -> BTreeSet<u32> {
    let text = |name| fs::read_to_string(format!("/proc/2/{name}")).unwrap_or_default();
    if text("comm") != "kthreadd\n" {
        return BTreeSet::new();
    }
    text("task/2/children").split(' ').filter_map(|id| id.parse().ok()).collect()
}

fn read_process(pid: u32) -> Option<ProcessInfo> {
    let proc_dir = PathBuf::from(format!("/proc/{pid}"));
    let text = |name: &str| Some(String::from_utf8_lossy(&file::read(&proc_dir.join(name)).ok()?).into_owned());
    Some(ProcessInfo {
        pid,
        program: text("comm")?.trim_end().to_owned(),
        arguments: text("cmdline")?.split('\0').filter(|word| !word.is_empty()).map(str::to_owned).collect(),
        working_dir: fs::read_link(proc_dir.join("cwd")).ok(),
    })
}

/// A socket that listens on a TCP port.
#[derive(Clone, Debug)]
pub(crate) struct PortListener {
    /// The owning process, or `None` if the current user cannot identify it.
    pub process: Option<ProcessInfo>,
}

/// Returns the local listeners on `port` that would prevent a server from binding to `address`. `None` means all
/// addresses.
pub(crate) fn find_listeners(port: u16, address: Option<IpAddr>) -> Vec<PortListener> {
    let mut inodes = BTreeSet::new();
    for path in ["/proc/net/tcp", "/proc/net/tcp6"] {
        let Ok(table) = file::read(Path::new(path)) else { continue };
        inodes.extend(listening_inodes(&String::from_utf8_lossy(&table), port, address));
    }
    let mut listeners = Vec::new();
    for inode in inodes {
        let link_target = format!("socket:[{inode}]");
        let process = all_pids().filter(|&pid| has_open_file(pid, &link_target)).find_map(read_process);
        listeners.push(PortListener { process });
    }
    listeners
}

/// Returns the inodes of the conflicting sockets in state LISTEN, given the text of `/proc/net/tcp` or
/// `/proc/net/tcp6`.
fn listening_inodes(table: &str, port: u16, bind_address: Option<IpAddr>) -> Vec<String> {
    const LISTEN: &str = "0A";
    let mut inodes = Vec::new();
    for line in table.lines().skip(1) {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let [_, local_address, _, state, _, _, _, _, _, inode, ..] = fields[..] else { continue };
        let Some((local_hex, local_port)) = local_address.split_once(':') else { continue };
        let conflicts = match (parse_hex_address(local_hex), bind_address) {
            (Some(local), Some(requested)) => {
                local.is_unspecified() || requested.is_unspecified() || local == requested
            }
            _ => true,
        };
        if state == LISTEN && u16::from_str_radix(local_port, 16) == Ok(port) && conflicts {
            inodes.push(inode.to_owned());
        }
    }
    inodes
}

/// Parses an address from `/proc/net/tcp`, which the kernel prints as hexadecimal 32-bit words in host byte order.
fn parse_hex_address(text: &str) -> Option<IpAddr> {
    let numbers = text.as_bytes().chunks(8).map(|part| u32::from_str_radix(std::str::from_utf8(part).ok()?, 16).ok());
    let bytes: Vec<u8> = numbers.collect::<Option<Vec<u32>>>()?.into_iter().flat_map(u32::to_ne_bytes).collect();
    let as_ipv4 = || <[u8; 4]>::try_from(bytes.as_slice()).ok().map(IpAddr::from);
    as_ipv4().or_else(|| <[u8; 16]>::try_from(bytes.as_slice()).ok().map(IpAddr::from))
}

fn has_open_file(pid: u32, name: &str) -> bool {
    let open = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    open.filter_map(|entry| fs::read_link(entry.path()).ok()).any(|target| target == Path::new(name))
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_server_belongs_to_root_or_the_owner_of_the_data() {
        let status = |ids: &str| format!("Name:\tmariadbd\nUid:\t{ids}\nGid:\t0\t0\t0\t0\n");
        assert!(runs_as_root_or(&status("0\t0\t0\t0"), 105) && runs_as_root_or(&status("105\t105\t105\t105"), 105));
        assert!(!runs_as_root_or(&status("33\t33\t33\t33"), 105));
        assert!(!runs_as_root_or(&status("33\t0\t0\t0"), 105), "another user started a setuid-root program");
        assert!(!runs_as_root_or("", 105));
    }

    #[test]
    fn the_owner_of_a_port_is_found() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = listener.local_addr().expect("an address");
        let port_listeners = find_listeners(address.port(), Some(address.ip()));
        assert_eq!(port_listeners[0].process.as_ref().map(|process| process.pid), Some(std::process::id()));
        assert!(
            find_listeners(address.port(), Some(IpAddr::from([127, 0, 0, 9]))).is_empty(),
            "a listener on another address does not conflict"
        );
        drop(listener);
        // A child process that another test is spawning can hold the socket a moment longer.
        let is_free = || find_listeners(address.port(), None).is_empty();
        assert!((0..500).any(|_| {
            std::thread::sleep(std::time::Duration::from_millis(10));
            is_free()
        }));
    }
}
