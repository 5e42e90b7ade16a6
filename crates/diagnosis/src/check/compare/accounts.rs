//! Compares accounts and grants, and recognizes nodes whose account tables a dump has emptied.

use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_node::catalog::Catalog;

use super::collection::Changes;
use super::definitions::{Definition, definition, describe_difference};
use super::observation::{Blame, Citation, Gap, Node, Observation, Reading, describe_values, objects};
use super::sql::{client_command, identifier};
use galera_rca_text::quote::single_quote;

/// The rule for the nodes that have lost their accounts.
pub(super) const EMPTIED_RULE: &str = "compare-accounts-emptied";

/// The catalog sections that contain accounts and grants.
const SECTIONS: [&str; 7] =
    ["accounts", "database grants", "table grants", "column grants", "routine grants", "roles", "proxies"];

/// Compares the accounts, their passwords and their grants.
pub(super) fn compare(reading: &mut Reading<'_>) {
    let nodes = reading.nodes_for("accounts", &SECTIONS, &[]);
    let has_one_key = nodes.iter().all(|node| node.catalog.value("digest_key") == nodes[0].catalog.value("digest_key"));
    if !has_one_key {
        reading.gaps.push(Gap::new("passwords", "they can be compared only between catalogs saved by the same run"));
    }

    let kinds: &[&str] = if has_one_key { &["account", "grant", "password"] } else { &["account", "grant"] };
    for ((user, host), facts) in objects(&nodes, kinds) {
        let versions: Vec<Definition<'_>> = facts.iter().map(definition).collect();
        let exists = |version: &Definition<'_>| version.keys().any(|(kind, _)| *kind == "account");
        let Some((blame, source)) = reading.vote(&nodes, &versions, exists) else { continue };

        let command = recreate_account(user, host, exists(&versions[source]));
        let object = if host.is_empty() { user.to_owned() } else { format!("{user}@{host}") };
        let mut observation = describe_difference(reading, &nodes, &facts, &versions, object);
        observation.names.extend([(NameKind::User, user.to_owned()), (NameKind::Host, host.to_owned())]);
        if have_same_privileges(&versions) {
            // SET PASSWORD and SET DEFAULT ROLE are replicated, but have no counter of their own.
            observation.varies_with = Some(Changes::Writes);
        }
        reading.observations.push(Observation { rule: "compare-accounts-differ", blame, command, ..observation });
    }
}

/// Returns whether the `versions` of an account differ at most in its password and its options.
fn have_same_privileges(versions: &[Definition<'_>]) -> bool {
    let is_privilege = |key: &(&str, &str)| key.0 == "grant" || *key == ("account", "privileges");
    let mut keys = versions.iter().flat_map(Definition::keys).filter(|key| is_privilege(key));
    keys.all(|key| versions.iter().all(|version| version.get(key) == versions[0].get(key)))
}

/// Returns the command that gives all nodes the local version of an account, or drops the account everywhere. Returns
/// `None` for a role, which has no host, because replacing it would revoke it from its members.
fn recreate_account(user: &str, host: &str, exists: bool) -> Option<String> {
    let account = format!("{}@{}", identifier(user)?, identifier(host)?);
    if !exists {
        return Some(client_command(&format!("DROP USER IF EXISTS {account}")));
    }
    let show = single_quote(&format!("FLUSH LOCAL PRIVILEGES; SHOW CREATE USER {account}; SHOW GRANTS FOR {account}"));
    Some(format!(
        "sql=$(sudo mariadb -NBr -e {show}) && printf '%s\\n' \"$sql\" | sed 's/^CREATE USER/CREATE OR REPLACE USER/; s/$/;/' \
         | sudo mariadb"
    ))
}

/// Adds an observation to `reading` if some nodes have lost their accounts, and a gap for what that leaves uncompared.
///
/// Returns whether it has done so. The caller must then skip the comparisons that the gap names.
pub(super) fn find_emptied_accounts(reading: &mut Reading<'_>) -> bool {
    let nodes: Vec<Node<'_>> =
        reading.nodes.iter().filter(|node| node.catalog.check_section("accounts").is_ok()).cloned().collect();
    // The server needs this account, so it is missing only if the whole table was replaced.
    let is_intact = |node: &&Node<'_>| node.catalog.of_kind("password").any(|fact| fact.schema == "mariadb.sys");
    let (intact, emptied): (Vec<&Node<'_>>, Vec<&Node<'_>>) = nodes.iter().partition(is_intact);
    let counts: Vec<String> = nodes.iter().map(|node| node.catalog.of_kind("password").count().to_string()).collect();
    let Some(source) = intact.first().filter(|_| !emptied.is_empty()) else { return false };
    let cite = |(node, count): (&Node<'_>, &String)| node.cite(None, format!("mysql.global_priv has {count} rows"));

    // A node that has read the empty tables, as it does at a restart, refuses every login and has no catalog.
    let mut blame = Blame { source: source.name.clone(), ..Blame::each(emptied) };
    blame.nodes.extend(reading.options.collection.refusals.iter().map(|refusal| refusal.node.clone()));
    blame.nodes.sort();

    reading.observations.push(Observation {
        rule: EMPTIED_RULE,
        is_difference: true,
        varies_with: Some(Changes::Ddl),
        detail: format!("accounts: {}", describe_values(&nodes, &counts)),
        evidence: nodes.iter().zip(&counts).map(cite).collect(),
        blame,
        ..Observation::default()
    });
    reading.gaps.push(Gap::new("grants, routines, triggers and events", "the account tables must be restored first"));
    true
}

/// A login that one server refuses and another accepts.
struct RefusedLogin<'a> {
    /// The name of the node that accepts the login.
    accepted_by: &'a str,
    refusal: Citation,
    /// The error or the login in a few words.
    detail: &'a str,
}

/// Finds the servers that refuse a login that another node accepts.
pub(super) fn find_refused_logins(reading: &mut Reading<'_>, catalogs: &[Catalog]) {
    let mut logins = Vec::new();
    for catalog in catalogs {
        let Some(error) = &catalog.failure else { continue };
        let Some(source) = reading.nodes.iter().find(|node| would_accept(node.catalog, error)) else { continue };
        let node = catalog.node_name().to_owned();
        let refusal = Citation { node, input: catalog.input.clone(), line: 1, text: error.clone() };
        let detail = error.split('(').next().unwrap_or_default().trim();
        logins.push(RefusedLogin { accepted_by: &source.name, refusal, detail });
    }

    // In a collection, each host has its own credentials. Only the login of root through the socket is the same on all.
    let is_explained = reading.observations.iter().any(|observation| observation.rule == EMPTIED_RULE);
    if !is_explained && let Some(source) = reading.nodes.iter().find(|node| accepts_root_by_socket(node.catalog)) {
        let detail = "root, through the socket";
        for refusal in &reading.options.collection.refusals {
            logins.push(RefusedLogin { accepted_by: &source.name, refusal: refusal.clone(), detail });
        }
    }

    let Some(first) = logins.first() else { return };
    let evidence = Vec::from_iter(logins.iter().map(|login| login.refusal.clone()));
    let nodes = evidence.iter().map(|refusal| refusal.node.clone()).collect();
    let observation = Observation {
        rule: "compare-login-refused-elsewhere",
        detail: first.detail.to_owned(),
        blame: Blame { nodes, source: first.accepted_by.to_owned(), ..Blame::default() },
        evidence,
        ..Observation::default()
    };
    reading.observations.push(observation);
}

/// Returns whether the catalog was read as root through the local socket.
fn accepts_root_by_socket(catalog: &Catalog) -> bool {
    catalog.value("login") == "root@localhost" && catalog.value("login_method") == "socket"
}

/// Returns whether the server of `catalog` would not have refused a login with `error`.
///
/// The same credentials are tried on all servers, but an account that works through the local socket need not exist for
/// remote clients. A refusal therefore counts only if it concerns the same client host.
fn would_accept(catalog: &Catalog, error: &str) -> bool {
    if error.starts_with("ERROR 1130 ") || error.contains(" 1130 - Host ") {
        // The server reports this if no account at all matches the client's host.
        return error.contains("is not allowed to connect") && catalog.of_kind("password").any(|fact| fact.name == "%");
    }
    let Some((_, client_host)) = catalog.value("login").rsplit_once('@') else { return false };
    ["ERROR 1045 ", "ERROR 1698 "].iter().any(|code| error.starts_with(code))
        && error.contains(&format!("'@'{client_host}'"))
}
