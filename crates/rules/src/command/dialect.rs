//! The families of servers whose programs and statements differ.

use galera_rca_log::parse::version::Version;
use serde::Deserialize;

use crate::tables::maintenance::ProductRelease;
use crate::tables::read::PROGRAMS;

/// The programs and statements that a server has. PXC has those of MySQL. The variants of MySQL are in the order of their
/// releases.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub enum Dialect {
    #[default]
    #[serde(rename = "mariadb")]
    Mariadb,
    /// MySQL before 8.0.
    #[serde(rename = "mysql-5.7")]
    Mysql57,
    /// MySQL 8.0 to 8.3, and MySQL of an unknown release.
    #[serde(rename = "mysql-8.0")]
    Mysql80,
    /// MySQL 8.4 and later.
    #[serde(rename = "mysql-8.4")]
    Mysql84,
}

impl Dialect {
    /// Returns the dialect of a server with a version such as `8.0.36-28.1`, or `None` if that is no version.
    pub fn of_version(text: &str) -> Option<Self> {
        let release = ProductRelease::of_server(text)?;
        Some(match release.version {
            _ if !release.product.is_mysql() => Self::Mariadb,
            Version(..8, ..) => Self::Mysql57,
            Version(8, ..4, _) => Self::Mysql80,
            Version(..) => Self::Mysql84,
        })
    }

    /// Returns the dialect of the server whose tab-separated `SHOW VARIABLES` is in `output`.
    pub fn of_variables(output: &str) -> Option<Self> {
        output.lines().find_map(|line| Self::of_version(line.strip_prefix("version\t")?))
    }

    pub fn is_mysql(self) -> bool {
        self != Self::Mariadb
    }

    /// Converts the template of a command or statement for MariaDB to this dialect, by the forms in `programs.toml`.
    pub fn translate(self, template: &str) -> String {
        let mut text = template.to_owned();
        if self.is_mysql() {
            for form in PROGRAMS.expect_valid().forms.iter().filter(|form| form.since <= self) {
                text = text.replace(&form.from, &form.to);
            }
        }
        text
    }
}
