//! Recognizes the product of a node from its option files, and keeps the checks of one product from judging another.

use galera_rca_log::parse::version::Series;
use galera_rca_model::product::is_percona_provider;
use galera_rca_node::configuration::table::is_mariadb;
use galera_rca_node::configuration::{Configuration, ServerSettings};
use galera_rca_rules::tables::maintenance::Product;
use galera_rca_rules::tables::products_of_check;

use crate::{CheckFinding, NodeConfig};

/// Returns the product that the release `series` or else the option files show.
///
/// Without a series, one sign of MariaDB outweighs those of Percona: they are then left from a migration.
pub(crate) fn product_of_files(
    configuration: &Configuration,
    server: &ServerSettings,
    series: Option<Series>,
) -> Option<Product> {
    let has_percona_sign = server.iter().any(|setting| setting.name.starts_with("pxc_"))
        || server.value("wsrep_provider").is_some_and(is_percona_provider);
    let has_mariadb_group = |group: &str| group.starts_with("mariadb") || group == "galera";
    let has_mariadb_sign = configuration.options.iter().any(|option| has_mariadb_group(&option.group))
        || server.value("wsrep_sst_method") == Some("mariabackup")
        || server.value("wsrep_provider").is_some_and(|path| path.contains("/galera/") || path.contains("/galera-4/"));

    match series {
        Some(series) if is_mariadb(series) => Some(Product::Mariadb),
        None if has_mariadb_sign => Some(Product::Mariadb),
        _ if has_percona_sign => Some(Product::Pxc),
        Some(_) => Some(Product::MysqlWsrep),
        None => None,
    }
}

/// Removes each finding whose check does not know the product of one of its `nodes`.
pub fn retain_applicable(findings: &mut Vec<CheckFinding>, nodes: &[NodeConfig]) {
    for node in nodes {
        let Some(product) = node.other_product() else { continue };
        findings.retain(|finding| {
            !finding.node.contains(&node.id()) || products_of_check(finding.check_id).contains(&product)
        });
    }
}
