//! What is secret in the files beside logs: option files, the status of a server, certificates.

use super::kind::Kind;
use super::ordinary::is_plain;
use super::{Secrets, Whole};
use crate::document::Document;
use crate::engine::session::Reading;
use crate::engine::stall::seen::Seen;
use crate::node::certificate::read_certificates;

impl Secrets {
    /// Learns from the files that were found beside the logs.
    pub fn add_found(&mut self, reading: &Reading) {
        for found in &reading.found {
            found.name.iter().for_each(|name| self.add_host(name));
            for (path, text) in found.files() {
                self.add_path(&path);
                self.read_file(text);
            }
        }
        for status in &reading.given.statuses {
            self.add_path(&status.input);
            self.read_file(status.text.as_bytes());
        }
        reading.given.running().iter().for_each(|node| self.read_running(node));
    }

    /// Learns from the option files and state files that were given by name, and from the names of all inputs.
    pub fn add_given(&mut self, reading: &Reading, document: &Document) {
        for option in reading.given.configurations.iter().flat_map(|files| &files.configuration.options) {
            self.read_variable(&option.name, option.value.as_deref().unwrap_or_default());
        }
        let saved = reading.given.saved.iter().map(|one| (&one.path, &one.name));
        for (path, node) in document.inputs.iter().map(|one| (&one.name, &one.node)).chain(saved) {
            if !is_plain(node) {
                self.add_node(node);
            }
            self.add_path(path);
        }
    }

    /// The name of a node that no line may tell.
    pub fn add_node(&mut self, name: &str) {
        self.add(Kind::Node, name.as_bytes());
    }

    fn read_running(&mut self, node: &Seen) {
        self.add_host(&node.name);
        for session in node.sessions.iter().chain(&node.earlier) {
            let process = &session.process;
            self.add_whole(Whole::Sql, process.statement.as_bytes());
            self.add_whole(Whole::Sql, session.statement().as_bytes());
            if !process.is_system() {
                self.add(Kind::User, process.user.as_bytes());
                self.add(Kind::Host, process.host.as_bytes());
            }
        }
        let locks = node.activity.locks.iter().chain(&node.activity.tables_in_use).flatten().map(|lock| &lock.table);
        for (schema, table) in locks.chain(node.activity.row_tables.values()).filter_map(|name| name.split_once('.')) {
            self.add(Kind::Schema, schema.as_bytes());
            self.add(Kind::Table, table.as_bytes());
        }
    }

    /// The name of a host or pod that no line may tell.
    pub fn add_host(&mut self, name: &str) {
        self.add(Kind::Host, name.as_bytes());
    }

    /// Learns from a file of names and values, or of certificates.
    pub fn read_file(&mut self, text: &[u8]) {
        for certificate in read_certificates(text).unwrap_or_default() {
            let parts = [&certificate.subject, &certificate.issuer].into_iter().flat_map(|name| name.split(", "));
            parts
                .filter_map(|part| part.split_once('='))
                .for_each(|(_, value)| self.add(Kind::Subject, value.as_bytes()));
            certificate.names.dns.iter().for_each(|name| self.add(Kind::Host, name.as_bytes()));
        }
        for line in String::from_utf8_lossy(text).lines() {
            if let Some((name, value)) = line.trim_matches(['|', '#', ' ']).split_once(['=', '\t', '|']) {
                self.read_variable(
                    &name.trim().to_lowercase().replace('-', "_"),
                    value.trim().trim_matches(['"', '\'']),
                );
            }
        }
    }

    fn read_variable(&mut self, name: &str, value: &str) {
        let kind = match name {
            "wsrep_node_name" | "wsrep_sst_donor" => Kind::Node,
            "wsrep_cluster_name" => Kind::Cluster,
            "user" => Kind::User,
            "wsrep_sst_auth" | "password" if !value.contains("***") => {
                return self.add_whole(Whole::Password, value.rsplit(':').next().unwrap_or(value).as_bytes());
            }
            _ if name.ends_with("_db") => Kind::Schema,
            _ if ["address", "addresses", "host", "hostname"].iter().any(|end| name.ends_with(end)) => Kind::Host,
            _ => return,
        };
        let all = value.trim_start_matches("gcomm://").split('?').next().unwrap_or_default().split(',').map(str::trim);
        all.filter(|one| !matches!(*one, "" | "*" | "AUTO")).for_each(|one| self.add(kind, one.as_bytes()));
    }
}
