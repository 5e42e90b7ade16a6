//! Determines which server wrote a log: MariaDB, Percona XtraDB Cluster or MySQL with Galera.

use galera_rca_rules::tables::maintenance::{Product, ProductRelease};

use crate::facts::LogFact;
use crate::log::Log;

/// Parts of the provider's path that only Percona's packages and images have.
const PERCONA_PROVIDER_PATHS: [&str; 3] = ["/galera3/", "/galera4/", "percona"];

/// Returns the product that has this version, such as `10.11.19-MariaDB-log`.
pub fn product_of_version(version: &str) -> Option<Product> {
    Some(ProductRelease::of_server(version)?.product)
}

/// Returns the product that wrote a log, judging by its version, or else by the provider and the format of its lines.
pub fn product_of_log(log: &Log) -> Option<Product> {
    if let Some(version) = log.facts.get(LogFact::ServerVersion) {
        return product_of_version(version);
    }
    if log.facts.get(LogFact::Provider).is_some_and(is_percona_provider) {
        return Some(Product::Pxc);
    }
    log.facts.get(LogFact::MysqlLines).map(|_| Product::MysqlWsrep)
}

/// Returns whether `path` is where Percona installs its provider.
pub fn is_percona_provider(path: &str) -> bool {
    PERCONA_PROVIDER_PATHS.iter().any(|part| path.contains(part))
}
