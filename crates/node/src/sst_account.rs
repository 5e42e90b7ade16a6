//! What the checks need to know about the account in `wsrep_sst_auth`. It comes from a catalog, or from the description that
//! a bundle has in place of the catalog.

use serde::{Deserialize, Serialize};

use crate::catalog::Catalog;

/// The file in a node directory of a bundle that has the [`SstAccount`] as JSON.
pub const SST_ACCOUNT_FILE: &str = "sst-account.json";

/// The global privileges in the order of their bits in `mysql.global_priv` (`sql/privilege.h`), separated by commas.
const PRIVILEGES: &str = "SELECT,INSERT,UPDATE,DELETE,CREATE,DROP,RELOAD,SHUTDOWN,PROCESS,FILE,GRANT OPTION,REFERENCES,\
    INDEX,ALTER,SHOW DATABASES,SUPER,CREATE TEMPORARY TABLES,LOCK TABLES,EXECUTE,REPLICATION SLAVE,BINLOG MONITOR,\
    CREATE VIEW,SHOW VIEW,CREATE ROUTINE,ALTER ROUTINE,CREATE USER,EVENT,TRIGGER,CREATE TABLESPACE,DELETE HISTORY,\
    SET USER,FEDERATED ADMIN,CONNECTION ADMIN,READ_ONLY ADMIN,REPLICATION SLAVE ADMIN,REPLICATION MASTER ADMIN,\
    BINLOG ADMIN,BINLOG REPLAY,SLAVE MONITOR,SHOW CREATE ROUTINE";

/// The account with which the backup program logs in on a donor. Nothing is known about its password.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SstAccount {
    /// The name of the user, which is untrusted.
    pub user: String,
    /// Whether the user has an account that may match a connection through the socket.
    pub exists: bool,
    /// The global privileges of `USER@localhost` and of `PUBLIC`, or `None` if there is no account for that host.
    #[serde(deserialize_with = "Option::deserialize")]
    pub privileges: Option<Vec<String>>,
    /// Whether the user has a role, which may add privileges.
    pub has_role: bool,
}

impl SstAccount {
    /// Looks up `user` in a catalog. Returns `None` if its accounts or roles were not read.
    pub fn from_catalog(catalog: &Catalog, user: &str) -> Option<Self> {
        catalog.check_section("accounts").and(catalog.check_section("roles")).ok()?;
        let accounts = || catalog.of_kind("account").filter(|fact| fact.part == "privileges");
        accounts().next()?;
        // A pattern of hosts may match the socket too.
        let may_be_local = |host: &str| host.starts_with(['%', 'l', '_']) || host == "127.0.0.1";
        let local = accounts().find(|fact| fact.schema == user && fact.name == "localhost");
        let public = accounts().find(|fact| fact.schema == "PUBLIC");
        let [local, public] = [local, public].map(|fact| fact?.value.parse::<u64>().ok());
        Some(Self {
            user: user.to_owned(),
            exists: accounts().any(|fact| fact.schema == user && may_be_local(&fact.name)),
            privileges: local.map(|bits| privilege_names(bits | public.unwrap_or(0))),
            has_role: catalog.of_kind("grant").any(|fact| fact.schema == user && fact.part.starts_with("of role")),
        })
    }

    /// Parses the content of [`SST_ACCOUNT_FILE`]. Returns `None` if it is damaged or incomplete.
    pub fn parse(text: &[u8]) -> Option<Self> {
        let account: Self = serde_json::from_slice(text).ok()?;
        let is_known = |name: &String| PRIVILEGES.split(',').any(|known| known == name);
        let are_all_known = account.privileges.iter().flatten().all(is_known);
        are_all_known.then_some(account)
    }

    /// Returns the content of [`SST_ACCOUNT_FILE`].
    pub fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }
}

fn privilege_names(bits: u64) -> Vec<String> {
    let granted = PRIVILEGES.split(',').enumerate().filter(|(bit, _)| bits & (1 << bit) != 0);
    granted.map(|(_, name)| name.to_owned()).collect()
}
