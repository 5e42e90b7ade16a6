//! A real MariaDB Galera cluster on loopback addresses.
//!
//! ```ignore
//! let Some(mut cluster) = Cluster::new(2) else { return };
//! cluster.start();
//! cluster.nodes[1].kill("KILL");
//! ```
//!
//! Each node has an address of its own with the standard ports, a folder of its own, and a `my.cnf` that is written
//! anew at each start. Clusters don't get in each other's way, and end with the test, also when it fails.

#![allow(unused_imports, reason = "each of the two test binaries uses its own part")]

pub mod certificates;
mod firewall;
mod node;
mod prepared;
mod release;
mod rotation;
pub mod tools;

use std::fs;
use std::net::{Ipv4Addr, UdpSocket};
use std::path::Path;

use tempfile::TempDir;

pub use certificates::{Authority, EXPIRED, VALID};
pub use firewall::Block;
pub use node::{GROUP_PORT, Node};
pub use release::Release;
use tools::{give_to_server, run};

/// The nodes of a cluster, none of them running at first.
pub struct Cluster {
    /// Before the folder, because they are dropped in this order.
    pub nodes: Vec<Node>,
    folder: TempDir,
    _range: UdpSocket,
}

impl Cluster {
    /// Nodes `node1`, `node2` and so on with the same data and history; nothing where the machine can't run them.
    pub fn new(size: u8) -> Option<Self> {
        Self::of(&Release::Installed, size)
    }

    /// The same with the programs of this release.
    pub fn of(release: &Release, size: u8) -> Option<Self> {
        tools::are_there().then(|| Self::with_data(release, size, &prepared::data(release)))
    }

    fn with_data(release: &Release, size: u8, data: &Path) -> Self {
        let folder = TempDir::new().expect("a folder");
        let (range, network) = free_range();
        let addresses: Vec<Ipv4Addr> = (1..=size).map(|host| Ipv4Addr::new(127, 77, network, host)).collect();
        let node = |(index, address): (usize, &Ipv4Addr)| {
            firewall::unblock(*address);
            let node = Node::new(release, folder.path(), &format!("node{}", index + 1), *address, &addresses);
            run("cp", ["-a", "--sparse=always", &data.display().to_string(), &node.data().display().to_string()]);
            node
        };
        let nodes = addresses.iter().enumerate().map(node).collect();
        give_to_server(folder.path());
        Self { nodes, folder, _range: range }
    }

    /// Starts all nodes, the first one as a new cluster, and waits until they are synced. One at a time: two joiners would
    /// ask for the same donor, and the second one's wait is a warning of its own.
    pub fn start(&mut self) {
        let (first, others) = self.nodes.split_first_mut().expect("a node");
        first.bootstrap();
        first.wait_until_synced();
        for node in others {
            node.start();
            node.wait_until_synced();
        }
    }

    /// Lets the nodes talk over TLS, each with a valid certificate of the authority that is returned.
    pub fn use_tls(&mut self) -> Authority {
        let authority = self.authority("Galera CA");
        for node in &mut self.nodes {
            node.use_tls(&authority);
        }
        authority
    }

    /// A certificate authority that no node knows yet.
    pub fn authority(&self, name: &str) -> Authority {
        let folder = self.folder.path().join(name.to_lowercase().replace(' ', "-"));
        fs::create_dir(&folder).expect("a new name");
        Authority::new(folder, name)
    }
}

/// An address range that no other test has, in this process or another: whoever holds its socket has it.
fn free_range() -> (UdpSocket, u8) {
    let bind = |network| Some((UdpSocket::bind((Ipv4Addr::new(127, 77, network, 1), GROUP_PORT)).ok()?, network));
    (0..=u8::MAX).find_map(bind).expect("a free address range")
}
