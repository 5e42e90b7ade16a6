//! The effective configuration of one node, derived from its option files.

use std::path::Path;
use std::sync::Arc;

use galera_rca_log::parse::version::Series;
use galera_rca_node::configuration::address::{ClusterAddress, HostAndPort, is_wildcard};
use galera_rca_node::configuration::server::parse_bool;
use galera_rca_node::configuration::table::{OptionKind, OptionTable, tables_for};
use galera_rca_node::configuration::{Configuration, ProviderOptionSet, ServerSetting, ServerSettings};
use galera_rca_node::host_facts::HostFacts;
use galera_rca_node::layout::{NODE_DIR_SUFFIX, is_safe_host_name};
use galera_rca_rules::tables::maintenance::Product;
use galera_rca_text::node_id::NodeId;

use crate::product::product_of_files;
use crate::tls::TlsFile;
use crate::tls::settings::Encryption;

const READABLE_BY_OTHERS: u32 = 0o004;

/// The data directory of all packages.
pub(crate) const DEFAULT_DATADIR: &str = "/var/lib/mysql";

/// The parsed settings of one node. This is the input of the configuration checks.
#[derive(Clone, Debug, Default)]
pub struct NodeConfig {
    pub name: String,
    /// All lines of the option files.
    pub configuration: Configuration,
    /// The server's release series, such as `10.11`, which determines the option groups that it reads.
    pub version: Option<String>,
    /// The server, if its version or its files show it.
    pub product: Option<Product>,
    /// The server variables that are in effect.
    pub server: ServerSettings,
    /// The parsed `wsrep_provider_options`.
    pub provider: ProviderOptionSet,
    /// The parsed `wsrep_cluster_address`.
    pub cluster: ClusterAddress,
    /// Whether the node is on the local host, so that its paths can be inspected.
    pub is_local: bool,
    /// Whether the node is about to be restarted, so that its host is judged like that of a node out of service.
    pub is_restarting: bool,
    /// What `collect` or a local `check` found on the node's host. For other inputs, every fact is unknown.
    pub host: Arc<HostFacts>,
}

/// A line of an input file that proves a finding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CitedFileLine {
    /// Name of the input file.
    pub input: String,
    /// Line number, starting at 1.
    pub line: u64,
    pub text: String,
}

impl CitedFileLine {
    /// Returns the path that the file has on its node, without the archive and the node directory of a collection.
    pub fn path_on_node(&self) -> &str {
        collected_path(&self.input).unwrap_or(&self.input)
    }
}

/// Returns the path that a file of a collection has on its node, or `None` if `input` is not in a collection.
pub fn collected_path(input: &str) -> Option<&str> {
    Some(&input[input.find(&format!("{NODE_DIR_SUFFIX}/"))? + NODE_DIR_SUFFIX.len()..])
}

impl NodeConfig {
    /// Derives the effective settings from `configuration`.
    ///
    /// The node's name is `given_name`, else `wsrep_node_name`, else "this node". `version` is the server's release
    /// series, such as `10.11`, if known.
    pub fn new(given_name: Option<&str>, configuration: Configuration, version: Option<&str>) -> Self {
        let server = ServerSettings::new(&configuration, version);
        let name = given_name.or(server.value("wsrep_node_name")).unwrap_or("this node").to_owned();
        let provider = ProviderOptionSet::parse(server.value("wsrep_provider_options").unwrap_or_default());
        let cluster = ClusterAddress::parse(server.value("wsrep_cluster_address").unwrap_or_default());
        let product = product_of_files(&configuration, &server, version.and_then(|version| version.parse().ok()));
        let version = version.map(str::to_owned);
        Self {
            name,
            configuration,
            version,
            product,
            server,
            provider,
            cluster,
            is_local: false,
            is_restarting: false,
            host: Arc::default(),
        }
    }

    /// Returns the same node with other option files.
    pub(crate) fn with_configuration(&self, configuration: Configuration) -> Self {
        let changed = Self::new(Some(&self.name), configuration, self.version.as_deref());
        Self {
            product: self.product,
            is_local: self.is_local,
            is_restarting: self.is_restarting,
            host: Arc::clone(&self.host),
            ..changed
        }
    }

    /// Returns the node as it would be if the server read the file and the group that have its cluster address.
    #[must_use]
    pub fn with_all_galera_options(&self) -> Self {
        let mut configuration = self.configuration.clone();
        let is_unread = self.server.get("wsrep_cluster_address").is_none();
        if let Some(file) = self.configuration.ignored_files.first().filter(|_| is_unread) {
            file.insert_into(&mut configuration.options, &file.path);
        }
        for option in configuration.options.iter_mut().filter(|option| is_unread && option.name.starts_with("wsrep")) {
            "galera".clone_into(&mut option.group);
        }
        self.with_configuration(configuration)
    }

    /// Returns the node with the groups that the `--defaults-group-suffix` of its unit selects, such as `[mysqld.a]`.
    #[must_use]
    pub fn with_group_suffix(self) -> Self {
        let mut arguments = self.host.unit_arguments.iter().flat_map(|list| &list.items);
        let Some(suffix) = arguments.find_map(|item| item.value.argument.strip_prefix("--defaults-group-suffix="))
        else {
            return self;
        };
        let mut configuration = self.configuration.clone();
        for option in &mut configuration.options {
            option.group = option.group.strip_suffix(&suffix.to_lowercase()).unwrap_or(&option.group).to_owned();
        }
        self.with_configuration(configuration)
    }

    /// Returns whether `collect` has fetched the option files.
    pub fn is_collected(&self) -> bool {
        self.configuration.files.iter().all(|file| collected_path(&file.path).is_some())
    }

    /// Returns whether an option that these files lack is not set: no include is missing, and the unit is not known to
    /// pass an option with a value.
    pub(crate) fn has_all_options(&self) -> bool {
        let mut arguments = self.host.unit_arguments.iter().flat_map(|list| &list.items);
        self.configuration.not_provided.is_empty() && !arguments.any(|item| item.value.argument.contains('='))
    }

    /// Returns whether only root can read an included file. `collect` reads it, whereas the server skips it.
    pub(crate) fn has_unreadable_file(&self) -> bool {
        self.host.option_entries.iter().flat_map(|list| &list.items).any(|entry| {
            let metadata = entry.value.metadata.as_ref().filter(|_| entry.value.path.ends_with(".cnf"));
            metadata
                .is_some_and(|file| file.owner == "root" && file.group == "root" && file.mode & READABLE_BY_OTHERS == 0)
        })
    }

    /// Returns the product, if it is known and is not MariaDB.
    pub fn other_product(&self) -> Option<Product> {
        self.product.filter(|product| product.is_mysql())
    }

    /// Returns whether `wsrep_on` is enabled. An invalid value counts as off, and only MariaDB has that as its default.
    /// PXC has no such option.
    pub fn is_wsrep_on(&self) -> bool {
        match self.product {
            Some(Product::Pxc) => true,
            Some(Product::MysqlWsrep) if self.server.get("wsrep_on").is_none() => true,
            _ => self.server.is_on("wsrep_on"),
        }
    }

    /// Returns the id by which findings refer to the node.
    pub fn id(&self) -> NodeId {
        NodeId::new(&self.name)
    }

    /// Returns the data directory that the files set, or else the default.
    pub fn datadir(&self) -> &str {
        self.server.value("datadir").unwrap_or(DEFAULT_DATADIR)
    }

    /// Returns whether the files set a server option or provider option to `value`, in any spelling of that value.
    pub fn has_value(&self, option: &str, value: &str) -> bool {
        let Some(present) = self.server.value(option).or_else(|| self.provider.get(option)) else { return false };
        present.eq_ignore_ascii_case(value) || parse_bool(present).is_some_and(|is_on| parse_bool(value) == Some(is_on))
    }

    /// Returns the server's release series, if known.
    pub fn series(&self) -> Option<Series> {
        self.version.as_deref()?.parse().ok()
    }

    /// Returns whether `wsrep_provider` names a library.
    pub fn has_provider(&self) -> bool {
        self.server.value("wsrep_provider").is_some_and(|path| !path.is_empty() && !path.eq_ignore_ascii_case("none"))
    }

    /// Returns whether the server will load the provider, so that the cluster checks apply.
    pub fn is_galera_enabled(&self) -> bool {
        self.is_wsrep_on() && self.has_provider()
    }

    /// Returns the user in `wsrep_sst_auth`, if the name is safe in a statement.
    pub fn sst_user(&self) -> Option<&str> {
        self.server.value("wsrep_sst_auth")?.split(':').next().filter(|user| is_safe_host_name(user))
    }

    /// Returns whether group communication is encrypted.
    pub fn has_tls(&self) -> bool {
        Encryption::of_server(&self.provider) != Encryption::Off
    }

    /// Returns the node's own address from `wsrep_node_address`, or else from a non-loopback `bind_address`. Wildcard
    /// addresses are ignored.
    pub fn address(&self) -> Option<HostAndPort> {
        let address_from =
            |name| self.server.value(name).and_then(HostAndPort::parse).filter(|member| !is_wildcard(&member.host));
        address_from("wsrep_node_address")
            .or_else(|| address_from("bind_address").filter(|member| !member.is_loopback()))
    }

    /// Returns whether all cluster addresses are loopback addresses, as in a test setup.
    pub fn is_single_host_cluster(&self) -> bool {
        !self.cluster.members.is_empty() && self.cluster.members.iter().all(HostAndPort::is_loopback)
    }

    /// Returns whether the value of an option is a number, a switch or a choice, and therefore cannot be a secret.
    pub fn is_plain_value(&self, name: &str, value: &str) -> bool {
        let mut options = tables_for(self.series()).iter().flat_map(OptionTable::options);
        let is_switch = matches!(value.to_lowercase().as_str(), "0" | "1" | "on" | "off");
        is_switch || options.any(|option| option.name == name && option.kind != OptionKind::Text)
    }

    /// Returns the effective `wsrep_provider_options` setting, if any.
    pub fn provider_options_setting(&self) -> Option<&ServerSetting> {
        self.server.get("wsrep_provider_options")
    }
}

/// Access to the host files and programs that a configuration refers to. Implementations only return bytes and facts,
/// which keeps I/O out of the analysis.
pub trait HostEnv {
    /// Reads a TLS file that the node's configuration names. Returns `None` if the file is on another host.
    fn tls_file(&self, node: &NodeConfig, path: &Path) -> Option<TlsFile>;

    /// Returns the host name of the node's host, if known.
    fn host_name(&self, _node: &NodeConfig) -> Option<String> {
        None
    }
}

/// The option files of one server.
#[derive(Clone, Debug)]
pub struct NodeOptionFiles {
    /// The node name given by the user, if any.
    pub node: Option<String>,
    pub configuration: Configuration,
    /// Whether these are the option files of the local host.
    pub is_local: bool,
    /// What is known about the server's host.
    pub host: Arc<HostFacts>,
}
