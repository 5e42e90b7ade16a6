//! Determines which server wrote a log: MariaDB, Percona XtraDB Cluster or MySQL with Galera.

use galera_rca_rules::command::dialect::Dialect;
use galera_rca_rules::tables::maintenance::{Product, ProductRelease};

use crate::facts::LogFact;
use crate::log::Log;
use crate::signs::signs_of;

/// Parts of the provider's path that only Percona's packages and images have.
const PERCONA_PROVIDER_PATHS: [&str; 3] = ["/galera3/", "/galera4/", "percona"];

/// Returns the product that has this version, such as `10.11.19-MariaDB-log`.
pub fn product_of_version(version: &str) -> Option<Product> {
    Some(ProductRelease::of_server(version)?.product)
}

/// Returns the product that wrote a log, judging by its version, or else by its provider, its operator or the format of its lines.
pub fn product_of_log(log: &Log) -> Option<Product> {
    if let Some(version) = log.facts.get(LogFact::ServerVersion) {
        return product_of_version(version);
    }
    if log.facts.get(LogFact::Provider).is_some_and(is_percona_provider) {
        return Some(Product::Pxc);
    }
    signs_of(log).find_map(|sign| sign.product).or(log.facts.get(LogFact::MysqlLines).map(|_| Product::MysqlWsrep))
}

/// Returns the programs and statements for the server of a log.
pub(crate) fn dialect_of_log(log: &Log) -> Dialect {
    let by_product = || product_of_log(log).is_some_and(Product::is_mysql).then_some(Dialect::Mysql80);
    log.facts.get(LogFact::ServerVersion).and_then(Dialect::of_version).or_else(by_product).unwrap_or_default()
}

/// Returns whether `path` is where Percona installs its provider.
pub fn is_percona_provider(path: &str) -> bool {
    PERCONA_PROVIDER_PATHS.iter().any(|part| path.contains(part))
}
