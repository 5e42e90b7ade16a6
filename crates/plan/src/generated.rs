//! Determines which option files of a node a deployment tool generates, so that an edit of them does not last.

use galera_rca_model::facts::LogFact;
use galera_rca_model::log::Log;
use galera_rca_readiness::{NodeConfig, collected_path};
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::tables::deployment::{DeploymentTool, kolla, tools};
use galera_rca_text::printable::sanitize;

/// The generated option files of one node. All paths are escaped, and are those on its host.
#[derive(Clone, Debug, Default)]
pub struct GeneratedOptions {
    /// The tool that has deployed the server, according to the layout of the host.
    pub(crate) tool: Option<&'static DeploymentTool>,
    /// Whether only the name of the cluster suggests that tool.
    pub(crate) is_assumed: bool,
    files: Vec<(String, &'static DeploymentTool)>,
    /// The file in effect for each option that is set.
    file_by_option: Vec<(String, String)>,
}

impl GeneratedOptions {
    /// Reads the layout and the headers of a node, whose option files are `config`.
    pub(crate) fn new(platform: &Platform, log: &Log, config: Option<&NodeConfig>) -> Self {
        if platform.is_kolla() {
            let tool = tools().get("kolla");
            let files = Vec::from_iter(tool.map(|tool| (kolla().option_file.clone(), tool)));
            return Self { tool, files, ..Self::default() };
        }
        let mut generated = Self::default();
        let configured_name = config.and_then(|config| config.server.value("wsrep_cluster_name"));
        let cluster_name = configured_name.or(log.facts.get(LogFact::ClusterName));
        for tool in tools().values().filter(|_| platform.is_host()) {
            let marker = config.zip(tool.marker.as_ref()).and_then(|(config, path)| config.host.path(path.as_ref()));
            if marker.is_some() || (cluster_name.is_some() && cluster_name == tool.cluster_name.as_deref()) {
                (generated.tool, generated.is_assumed) = (Some(tool), marker.is_none());
                generated.files.extend(tool.files.keys().map(|path| (path.clone(), tool)));
            }
        }
        let Some(config) = config else { return generated };
        let on_host = |input: &str| sanitize(collected_path(input).unwrap_or(input));
        for file in &config.configuration.files {
            let tool = file.generator.and_then(|id| tools().get(id));
            generated.files.extend(tool.map(|tool| (on_host(&file.path), tool)));
        }
        for option in config.configuration.options.iter().filter(|_| !generated.files.is_empty()) {
            let setting = config.server.get(&option.name);
            generated.file_by_option.extend(setting.map(|own| (own.name.clone(), on_host(&own.position.file))));
        }
        generated
    }

    /// Returns the file in which a person changes `option`: the one that sets it, or else the one with the Galera options.
    pub(crate) fn file_for(&self, option: Option<&str>) -> Option<&str> {
        // A tool with a single file generates all options.
        if let (Some(_), [(file, _)]) = (self.tool, &self.files[..]) {
            return Some(file);
        }
        let option = option?;
        let option = if option.contains('.') { "wsrep_provider_options" } else { option };
        let find = |name: &str| self.file_by_option.iter().find(|(own, _)| own == name);
        find(option).or(find("wsrep_cluster_address")).map(|(_, file)| file.as_str())
    }

    /// Returns the sentence that says where a change to `file` lasts, or `None` if the file is not generated. An unknown
    /// file is taken to be generated if any file is.
    pub(crate) fn describe_lasting_change(&self, file: Option<&str>) -> Option<String> {
        let tool = match file {
            Some(file) => self.files.iter().find(|(path, _)| path == file)?.1,
            None => self.files.first()?.1,
        };
        let source = file.and_then(|file| tool.files.get(file)).unwrap_or(&tool.source);
        Some(format!("Make the edit also in {source}, or {} undoes it.", tool.name))
    }
}
