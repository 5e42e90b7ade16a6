//! Reads the galera resource from Pacemaker's configuration and from its state.
//!
//! Neither document is saved, because both describe other resources too, and the configuration has passwords.

use galera_rca_node::supervision::{FailedOperation, Hold, PacemakerNode, PacemakerResource};
use roxmltree::{Document, Node};

/// The configuration. Unlike `cibadmin`, the file can also be read while Pacemaker is stopped.
pub(super) const CONFIGURATION_FILE: &str = "/var/lib/pacemaker/cib/cib.xml";

/// The command that prints the state of the cluster (Pacemaker 2.0.4 and later).
pub(super) const SHOW_STATE: [&str; 3] = ["crm_mon", "--output-as=xml", "--include=all"];

/// The command that prints Pacemaker's name for the host.
pub(super) const SHOW_NODE_NAME: [&str; 2] = ["crm_node", "-n"];

/// Where the agent lets the server log without the parameter `log`, on Debian and elsewhere (`mysql-common.sh`).
pub(super) const DEFAULT_LOGS: [&str; 2] = ["/var/log/mysql/error.log", "/var/log/mysqld.log"];

/// The parameters that are saved. `additional_parameters` can contain the password for an SST.
const PUBLIC_PARAMETERS: [&str; 9] =
    ["binary", "check_user", "cluster_host_map", "config", "datadir", "log", "pid", "socket", "wsrep_cluster_address"];

/// Returns the first resource of the agent `galera` in the configuration, without its state.
pub(super) fn find_resource(configuration: &str) -> Option<PacemakerResource> {
    let document = Document::parse(configuration).ok()?;
    let primitive = elements(document.root(), "primitive").find(|primitive| text(*primitive, "type") == "galera")?;
    let (name, clone) = (text(primitive, "id"), text(primitive.parent_element()?, "id"));
    let mut resource = PacemakerResource { name: name.to_owned(), clone: clone.to_owned(), ..Default::default() };
    for pair in primitive
        .children()
        .filter(|child| child.has_tag_name("instance_attributes"))
        .flat_map(|set| elements(set, "nvpair"))
    {
        if PUBLIC_PARAMETERS.contains(&text(pair, "name")) {
            resource.parameters.push(format!("{}={}", text(pair, "name"), text(pair, "value")));
        }
    }
    for operation in elements(primitive, "op").filter(|operation| operation.has_attribute("timeout")) {
        resource.timeouts.push(format!("{}={}", text(operation, "name"), text(operation, "timeout")));
    }
    resource.timeouts.dedup();
    for constraint in elements(document.root(), "constraints").flat_map(|all| all.children()) {
        if constraint.attributes().any(|attribute| [name, clone].contains(&attribute.value())) {
            let words = [constraint.tag_name().name(), text(constraint, "node"), text(constraint, "score")];
            resource.constraints.push(words.join(" ").trim_end().to_owned());
        }
    }
    Some(resource)
}

/// Adds the output of [`SHOW_STATE`] to a resource that has its node's name. Other text changes nothing.
pub(super) fn add_state(resource: &mut PacemakerResource, state: &str) {
    let Ok(document) = Document::parse(state) else { return };
    let root = document.root();
    resource.has_quorum = elements(root, "current_dc").next().map(|coordinator| is(coordinator, "with_quorum"));
    let instances = Vec::from_iter(elements(root, "resource").filter(|own| text(*own, "id") == resource.name));
    let nodes = Vec::from_iter(elements(root, "nodes").flat_map(|all| elements(all, "node")));
    resource.nodes = nodes.iter().map(|node| read_node(root, *node, &instances, &resource.name)).collect();

    let own = nodes.iter().find(|node| text(**node, "name") == resource.node);
    let is_in_maintenance = elements(root, "cluster_options").any(|options| is(options, "maintenance-mode"));
    let has_node_in_maintenance = nodes.iter().any(|node| is(*node, "maintenance"));
    let mut clones = root.descendants().filter(|clone| clone.attribute("id") == Some(&resource.clone));
    let is_own_ban = |ban: Node<'_, '_>| text(ban, "resource") == resource.clone && text(ban, "node") == resource.node;
    // Maintenance mode makes the instances unmanaged too.
    let is_unmanaged = instances.iter().any(|instance| text(*instance, "managed") == "false");
    let holds = [
        (Hold::ClusterMaintenance, is_in_maintenance),
        (Hold::NodeMaintenance, !is_in_maintenance && own.is_some_and(|node| is(*node, "maintenance"))),
        (Hold::Unmanaged, is_unmanaged && !is_in_maintenance && !has_node_in_maintenance),
        (Hold::Disabled, clones.any(|clone| is(clone, "disabled") || text(clone, "target_role") == "Stopped")),
        (Hold::Standby, own.is_some_and(|node| is(*node, "standby"))),
        (Hold::Banned, elements(root, "ban").any(is_own_ban)),
    ];
    resource.holds.extend(holds.into_iter().filter(|(_, applies)| *applies).map(|(hold, _)| hold));
}

/// Reads the state of the resource `resource`, which has these `instances`, on one `node` of the cluster.
fn read_node(root: Node<'_, '_>, node: Node<'_, '_>, instances: &[Node<'_, '_>], resource: &str) -> PacemakerNode {
    let name = text(node, "name");
    let is_named = move |other: &Node<'_, '_>| text(*other, "name") == name;
    let section = |tag| elements(root, tag).flat_map(|all| elements(all, "node")).filter(is_named);
    let instance = instances.iter().find(|instance| elements(**instance, "node").any(|other| is_named(&other)));
    let mut state = PacemakerNode {
        name: name.to_owned(),
        is_online: is(node, "online"),
        role: instance.map(|instance| text(*instance, "role").to_owned()),
        ..PacemakerNode::default()
    };
    for history in section("node_history").flat_map(|node| elements(node, "resource_history")) {
        if text(history, "id") == resource {
            state.fail_count = text(history, "fail-count").parse().unwrap_or_default();
        }
    }
    for attribute in section("node_attributes").flat_map(|node| elements(node, "attribute")) {
        let full_name = text(attribute, "name");
        let own = full_name.strip_prefix(&format!("{resource}-")).or(full_name.strip_suffix(&format!("-{resource}")));
        state.attributes.extend(own.map(|own| format!("{own}={}", text(attribute, "value"))));
    }
    for failure in elements(root, "failure").filter(|failure| text(*failure, "node") == name) {
        if text(failure, "op_key").starts_with(&format!("{resource}_{}_", text(failure, "task"))) {
            let [operation, status, reason, time] =
                ["task", "status", "exitreason", "last-rc-change"].map(|field| text(failure, field).to_owned());
            state.failures.push(FailedOperation { operation, status, reason, time });
        }
    }
    state
}

/// Iterates over the elements with the name `tag` at any depth below `parent`.
fn elements<'a, 'input>(parent: Node<'a, 'input>, tag: &'static str) -> impl Iterator<Item = Node<'a, 'input>> {
    parent.descendants().filter(move |node| node.has_tag_name(tag))
}

/// Returns the value of an attribute, or an empty string if the element lacks it.
fn text<'a>(element: Node<'a, '_>, attribute: &str) -> &'a str {
    element.attribute(attribute).unwrap_or_default()
}

fn is(element: Node<'_, '_>, attribute: &str) -> bool {
    text(element, attribute) == "true"
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Both documents are from Pacemaker 2.1.5, after a ban and a standby of db3 and a kill of the server on db2.
    #[test]
    fn resource_is_read_without_its_password() {
        let mut resource = find_resource(include_str!("pacemaker/cib.xml")).expect("a resource");
        "db3".clone_into(&mut resource.node);
        add_state(&mut resource, include_str!("pacemaker/crm_mon.xml"));
        assert_eq!((&*resource.name, &*resource.clone), ("shop", "shop-clone"));
        assert_eq!(
            (resource.parameter("log"), resource.timeout("promote")),
            (Some("/var/log/mysql/shop.log"), Some("300s"))
        );
        assert_eq!(resource.constraints, ["rsc_location db3 -INFINITY"]);
        assert_eq!(resource.holds, [Hold::Standby, Hold::Banned]);
        let db2 = &resource.nodes[1];
        assert_eq!((db2.role.as_deref(), db2.fail_count, db2.failures.len()), (Some("Promoted"), 1, 1));
        assert_eq!(db2.attributes, ["master=100"]);
        assert!(!format!("{resource:?}").contains("check-secret"));
    }

    #[test]
    fn other_text_has_no_resource() {
        assert!(["", "<cib/>", "<cib><primitive type='galera'"].into_iter().all(|text| find_resource(text).is_none()));
    }
}
