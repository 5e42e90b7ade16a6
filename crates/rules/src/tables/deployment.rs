//! The types of `platforms/deployments.toml`, which describes the tools that generate option files.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::read::DEPLOYMENTS;

/// The content of the table.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct DeploymentTable {
    kolla: KollaLayout,
    #[serde(rename = "tool")]
    tools: BTreeMap<String, DeploymentTool>,
}

/// The names and paths of a server that Kolla-Ansible has deployed.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KollaLayout {
    pub container: String,
    /// The default of `wsrep_cluster_name`.
    pub cluster_name: String,
    /// The option file on the host.
    pub option_file: String,
    /// The paths in the container to which each start may copy that file.
    pub option_file_copies: Vec<String>,
    /// The paths in the container that may have the account of the health check.
    pub login_files: Vec<String>,
    /// The possible paths of the error log on the host. The first is also its path in the container.
    pub logs: Vec<String>,
    /// The possible paths of the data directory on the host.
    pub datadirs: Vec<String>,
}

/// A tool whose next run undoes an edit of the option files.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DeploymentTool {
    pub name: String,
    /// The place where a change lasts, as a noun phrase.
    pub source: String,
    /// The files that it generates without a header, each with the place that replaces `source`.
    #[serde(default)]
    pub files: BTreeMap<String, String>,
    /// A file that it leaves on each host.
    pub marker: Option<String>,
    /// Its default for `wsrep_cluster_name`, which only suggests the tool.
    pub cluster_name: Option<String>,
    /// The statement that makes a node read-only, and makes the tool's load balancer check reject it.
    pub leave_load_balancer: Option<String>,
    /// What a person must know before changing an option, by its name.
    #[serde(default)]
    pub option_notes: BTreeMap<String, String>,
}

impl KollaLayout {
    /// Returns the file that must be edited in order to change the option file `path` of the container.
    pub fn source_of<'a>(&'a self, path: &'a str) -> &'a str {
        if self.option_file_copies.iter().any(|copy| copy == path) { &self.option_file } else { path }
    }
}

/// Returns the names and paths of Kolla-Ansible.
pub fn kolla() -> &'static KollaLayout {
    &DEPLOYMENTS.expect_valid().kolla
}

/// Returns the tools by their ids, such as `puppet`.
pub fn tools() -> &'static BTreeMap<String, DeploymentTool> {
    &DEPLOYMENTS.expect_valid().tools
}
