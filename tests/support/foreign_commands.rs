//! Finds the printed commands that belong to another platform or product than the one in the label of an incident.

use std::sync::LazyLock;

use galera_rca_document::Document;
use regex::Regex;
use serde::Deserialize;

use super::printed_commands::commands;

/// What runs the servers of an incident.
#[derive(Clone, Copy, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum LabeledPlatform {
    #[default]
    Systemd,
    Pacemaker,
    /// Docker or Podman.
    Docker,
    Kolla,
    Kubernetes,
}

/// The server of an incident.
#[derive(Clone, Copy, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum LabeledProduct {
    #[default]
    Mariadb,
    /// MySQL with Galera, or Percona XtraDB Cluster.
    Mysql,
}

fn compile(expression: &str) -> Regex {
    Regex::new(expression).expect("a regex")
}

/// The commands that only some platforms have, each with those platforms.
static OF_PLATFORMS: LazyLock<[(Regex, &[LabeledPlatform]); 5]> = LazyLock::new(|| {
    use LabeledPlatform::{Docker, Kolla, Kubernetes, Pacemaker, Systemd};
    [
        (
            compile(
                r"\b(systemctl [\w -]* |journalctl .*-u ')(mariadb|mysql)\b|journalctl .*-u mariadb|galera_new_cluster",
            ),
            &[Systemd][..],
        ),
        (compile(r"\b(pcs|crm_\w+) "), &[Pacemaker]),
        (compile(r"\b(docker|podman) "), &[Docker, Kolla]),
        (compile(r"kolla-ansible |kolla-\w+-container"), &[Kolla]),
        (compile(r"\b(kubectl|helm) "), &[Kubernetes]),
    ]
});

static OF_MARIADB: LazyLock<Regex> = LazyLock::new(|| {
    compile(r"(^|sudo |-- |&& )(mariadb|mariadbd|mariadb-\w+) |galera_new_cluster|systemctl [\w -]* mariadb\b")
});
static OF_MYSQL: LazyLock<Regex> =
    LazyLock::new(|| compile(r"(^|sudo |-- |&& )(mysql|mysqldump|mysqladmin|xtrabackup) |mysql@bootstrap"));

/// Returns a sentence for the first command of another platform, and for the first of another product. Commands for a host
/// are accepted if the report says that it assumes one.
pub(crate) fn violations(document: &Document, platform: LabeledPlatform, product: LabeledProduct) -> Vec<String> {
    let commands = commands(document);
    let is_accepted =
        |own: &LabeledPlatform| *own == platform || (document.assumes_host && *own == LabeledPlatform::Systemd);
    let is_of_other_platform = |command: &&String| {
        OF_PLATFORMS.iter().any(|(pattern, owners)| !owners.iter().any(is_accepted) && pattern.is_match(command))
    };
    let of_other_product = if product == LabeledProduct::Mariadb { &OF_MYSQL } else { &OF_MARIADB };

    let foreign =
        commands.iter().find(is_of_other_platform).map(|command| format!("no command for {platform:?}: {command}"));
    let other = commands.iter().find(|command| of_other_product.is_match(command));
    foreign.into_iter().chain(other.map(|command| format!("no command for {product:?}: {command}"))).collect()
}
