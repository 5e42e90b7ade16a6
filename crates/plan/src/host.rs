//! Describes where a node's server runs and keeps its files, which its commands depend on.

use galera_rca_log::parse::version::Version;
use galera_rca_model::facts::LogFact;
use galera_rca_model::log::Log;
use galera_rca_model::platform::detect_platform;
use galera_rca_node::configuration::ServerSettings;
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::schema::CaptureType;
use galera_rca_text::quote::shell_word;

/// The options that put InnoDB or Aria files outside the data directory. An SST deletes those files too.
const ENGINE_DIRECTORY_OPTIONS: [&str; 4] =
    ["aria_log_dir_path", "innodb_data_home_dir", "innodb_log_group_home_dir", "innodb_undo_directory"];

/// The platform and the paths of one node.
#[derive(Clone, Debug, Default)]
pub struct Host {
    pub platform: Platform,
    /// The absolute path of the data directory, from the option files or the log.
    pub datadir: Option<String>,
    /// The absolute path of the directory with `grastate.dat`, which `wsrep_data_home_dir` can move elsewhere.
    pub state_dir: Option<String>,
    /// The directories outside the data directory that contain InnoDB or Aria files.
    pub other_directories: Vec<String>,
    /// The path of the provider library.
    pub provider: Option<String>,
    /// Whether the server is new enough to have the wsrep provider plugin, or its version is unknown.
    pub may_have_provider_plugin: bool,
}

impl Host {
    /// Reads the paths from a node's log and from the settings in its option files, which take precedence.
    pub(crate) fn from_log(log: &Log, settings: Option<&ServerSettings>) -> Self {
        let option = |name: &str| settings?.value(name);
        let datadir = option("datadir").or(log.facts.get(LogFact::TableDir)).and_then(usable_directory);
        let mut other_directories = Vec::new();
        for path in ENGINE_DIRECTORY_OPTIONS.into_iter().filter_map(option) {
            other_directories.extend(directory_outside(datadir.as_deref(), path));
        }
        other_directories.dedup();
        let version = log.facts.get(LogFact::ServerVersion).and_then(Version::parse);
        Self {
            platform: detect_platform(log),
            datadir,
            state_dir: log.facts.get(LogFact::StateDir).and_then(usable_directory),
            other_directories,
            provider: log.facts.get(LogFact::Provider).and_then(usable_directory),
            may_have_provider_plugin: version.is_none_or(|version| version >= Version(11, 0, 0)),
        }
    }
}

/// Returns `path` without a trailing slash if commands can use it as a directory: it must be absolute, printable, not
/// `/`, and free of `.` and `..`.
pub fn usable_directory(path: &str) -> Option<String> {
    let path = path.trim_end_matches('/');
    let is_usable = path.starts_with('/') && !path.contains("/.") && shell_word(path, CaptureType::Path).is_some();
    is_usable.then(|| path.to_owned())
}

/// Returns the absolute form of the directory `path`, unless it is in the data directory, to which it may be relative.
fn directory_outside(datadir: Option<&str>, path: &str) -> Option<String> {
    let Some(datadir) = datadir else { return usable_directory(path) };
    if path.starts_with("../") {
        // The parent is left to the kernel to resolve, because the data directory may be a symbolic link.
        usable_directory(&format!("/{}", path.trim_start_matches("../")))?;
        return Some(format!("{datadir}/{}", path.trim_end_matches('/')));
    }
    usable_directory(path).filter(|other| !format!("{other}/").starts_with(&format!("{datadir}/")))
}

#[cfg(test)]
mod tests {
    use super::directory_outside;

    #[test]
    fn relative_directories_can_be_outside_the_data_directory() {
        let outside = |path| directory_outside(Some("/srv/mysql"), path);
        assert_eq!(outside("../innodb").as_deref(), Some("/srv/mysql/../innodb"));
        assert_eq!(outside("/srv/mysql-logs/").as_deref(), Some("/srv/mysql-logs"));
        assert_eq!([outside("./"), outside("/srv/mysql/undo")], [None, None]);
    }
}
