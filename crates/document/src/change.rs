//! What has changed on the hosts. The timeline, the post-mortem, the leads and the reasons for shutdowns all read this list.

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_log::keyword_enum;
use galera_rca_text::node_id::NodeId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Document;
use crate::incident::Incident;
use crate::timestamp::ReportTimestamp;

/// A change can have led to a failure if it precedes it by no more than this.
pub const SHORTLY_BEFORE: TimeDelta = TimeDelta::minutes(10);

/// One change, which may have been made on several hosts within minutes.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct HostChange {
    pub kind: ChangeKind,
    /// The packages, the path, the unit or the program. Empty for a boot, and for packages that do not concern the server.
    pub objects: Vec<String>,
    /// The user or the unit that has made the change, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub actor: Option<String>,
    /// A clause without its hosts, such as `mariadb-server was upgraded (11.8.9 to 11.8.10)`.
    pub description: String,
    /// How it has stopped servers, as a clause that lacks their names: `a package upgrade (11.8.9 to 11.8.10) stopped`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stop_description: Option<String>,
    /// Where and when it was made, in chronological order. Never empty.
    pub hosts: Vec<ChangedHost>,
}

keyword_enum! {
    /// What kind of thing has changed.
    pub enum ChangeKind {
        /// The package of the server was installed, upgraded, configured or removed.
        ServerPackage,
        /// The same for a library of the server, or for a program that it needs.
        RelatedPackage,
        /// The same for packages that do not concern the server.
        OtherPackage,
        /// The server has another release than at its previous start, and only its log shows that.
        Version,
        /// An option file, a drop-in of the unit, a certificate or a key was modified.
        File,
        Boot,
        Mount,
        /// A service other than the server was started.
        Service,
        /// A user ran a program with `sudo`.
        Command,
    }
}

/// A change on one host.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ChangedHost {
    pub node: NodeId,
    /// The cluster time of the change.
    pub at: ReportTimestamp,
    /// When the shutdown began that the change has caused. Absent unless the evidence connects the two.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stopped_at: Option<ReportTimestamp>,
    pub input: String,
    pub line: u64,
}

impl HostChange {
    /// Returns whether it is an operation on packages that concern the server.
    pub fn is_of_packages(&self) -> bool {
        matches!(self.kind, ChangeKind::ServerPackage | ChangeKind::RelatedPackage | ChangeKind::Version)
    }

    /// Returns whether it says only that somebody or something was active, which is usual on every host.
    pub fn is_activity(&self) -> bool {
        matches!(self.kind, ChangeKind::Command | ChangeKind::Service | ChangeKind::OtherPackage)
    }

    /// Returns the description after the name of one of its hosts.
    pub fn describe_on(&self, host: &ChangedHost) -> String {
        format!("On {}, {}", host.node, self.description)
    }
}

/// Returns the index of the change that has caused the shutdown of `node` which began `at` this time.
pub fn find_cause_of_stop(changes: &[HostChange], node: &NodeId, at: Option<NaiveDateTime>) -> Option<usize> {
    let stopped_at = Some(ReportTimestamp::from(at?));
    changes
        .iter()
        .position(|change| change.hosts.iter().any(|host| host.node == *node && host.stopped_at == stopped_at))
}

impl Document {
    /// Returns the changes during an incident or shortly before it that can affect a server, in chronological order. A change
    /// on several hosts has an entry for each.
    pub fn changes_around(&self, incident: &Incident) -> Vec<(&HostChange, &ChangedHost)> {
        let Some(from) = incident.from.map(|from| from.instant() - SHORTLY_BEFORE) else { return Vec::new() };
        let to = incident.to.filter(|_| !incident.is_open).map(ReportTimestamp::instant);

        let mut entries = Vec::new();
        for change in self.changes.iter().filter(|change| change.kind != ChangeKind::OtherPackage) {
            let is_around =
                |host: &&ChangedHost| from <= host.at.instant() && to.is_none_or(|to| host.at.instant() <= to);
            entries.extend(change.hosts.iter().filter(is_around).map(|host| (change, host)));
        }
        entries.sort_by_key(|(_, host)| host.at);
        entries
    }
}
