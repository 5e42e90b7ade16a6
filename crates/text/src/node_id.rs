//! The identity of a node after the model has been built, and lists of nodes.
//!
//! A log or a file gives a node an untrusted name. Findings, plans and documents refer to that node by a [`NodeId`], which
//! can only be compared with another id. A name as it was read, an escaped name and a sentence can therefore not be
//! confused.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::printable::sanitize;

const SEPARATOR: &str = ", ";

/// Identifies a node. It is displayed and serialized as the escaped name of that node, and ordered like it.
///
/// ```
/// use galera_rca_text::node_id::NodeId;
///
/// let id = NodeId::new("db\x1b1");
/// assert_eq!(id.to_string(), r"db\x1b1");
/// assert_eq!(id, NodeId::new(id.name()));
/// ```
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct NodeId(String);

impl NodeId {
    /// Returns the id of the node that an input or the user calls `name`.
    pub fn new(name: &str) -> Self {
        Self(sanitize(name))
    }

    /// Returns the name for sentences and commands. It is safe to display, but not quoted for a shell.
    pub fn name(&self) -> &str {
        &self.0
    }
}

impl AsRef<str> for NodeId {
    fn as_ref(&self) -> &str {
        self.name()
    }
}

/// Compares an id with a literal. A name from an input does not live long enough, and needs [`NodeId::new`].
impl PartialEq<&'static str> for NodeId {
    fn eq(&self, literal: &&'static str) -> bool {
        self.0 == *literal
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(&self.0)
    }
}

impl fmt::Debug for NodeId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.0, formatter)
    }
}

impl JsonSchema for NodeId {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        String::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        String::json_schema(generator)
    }
}

/// An ordered list of nodes. It is displayed and serialized as one string, such as `db1, db2`.
///
/// Lists compare like that string, so a list equals its copy from JSON even if a name contains the separator.
#[derive(Clone, Debug, Default)]
pub struct NodeList(Vec<NodeId>);

impl NodeList {
    /// Iterates over the nodes in order.
    pub fn iter(&self) -> impl Iterator<Item = &NodeId> {
        self.0.iter()
    }

    /// Returns the only node, or `None` if there are several or none.
    pub fn single(&self) -> Option<&NodeId> {
        match self.0.as_slice() {
            [node] => Some(node),
            _ => None,
        }
    }

    /// Returns whether `node` is the only node in the list.
    pub fn is_only(&self, node: &NodeId) -> bool {
        self.single() == Some(node)
    }

    /// Returns whether `node` is in the list.
    pub fn contains(&self, node: &NodeId) -> bool {
        self.0.contains(node)
    }

    /// Appends a node.
    pub fn push(&mut self, node: NodeId) {
        self.0.push(node);
    }

    /// Iterates over the bytes of the displayed form without allocating it.
    fn joined_bytes(&self) -> impl Iterator<Item = u8> {
        self.iter().flat_map(|node| [SEPARATOR, node.name()]).skip(1).flat_map(str::bytes)
    }
}

impl From<NodeId> for NodeList {
    /// Creates a list with one node.
    fn from(node: NodeId) -> Self {
        Self(vec![node])
    }
}

impl FromIterator<NodeId> for NodeList {
    fn from_iter<I: IntoIterator<Item = NodeId>>(nodes: I) -> Self {
        Self(nodes.into_iter().collect())
    }
}

impl<'a> FromIterator<&'a NodeId> for NodeList {
    fn from_iter<I: IntoIterator<Item = &'a NodeId>>(nodes: I) -> Self {
        nodes.into_iter().cloned().collect()
    }
}

impl fmt::Display for NodeList {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(&Vec::from_iter(self.iter().map(NodeId::name)).join(SEPARATOR))
    }
}

impl Ord for NodeList {
    fn cmp(&self, other: &Self) -> Ordering {
        self.joined_bytes().cmp(other.joined_bytes())
    }
}

impl PartialOrd for NodeList {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Eq for NodeList {}

impl PartialEq for NodeList {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

/// Compares the displayed form with a literal.
impl PartialEq<&'static str> for NodeList {
    fn eq(&self, literal: &&'static str) -> bool {
        self.joined_bytes().eq(literal.bytes())
    }
}

impl Serialize for NodeList {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.to_string())
    }
}

impl<'de> Deserialize<'de> for NodeList {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        Ok(text.split(SEPARATOR).map(|name| NodeId(name.to_owned())).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::{NodeId, NodeList};

    fn list(names: &[&str]) -> NodeList {
        names.iter().map(|name| NodeId::new(name)).collect()
    }

    #[test]
    fn json_form_is_the_joined_string() {
        let json = serde_json::to_string(&list(&["db1", "db2"])).expect("JSON");
        assert_eq!(json, r#""db1, db2""#);

        let restored: NodeList = serde_json::from_str(&json).expect("a list");
        assert_eq!(Vec::from_iter(restored.iter().cloned()), ["db1", "db2"]);
    }

    #[test]
    fn lists_compare_like_their_joined_strings() {
        let nodes = list(&["db", "db2"]);
        assert_eq!(nodes, list(&["db, db2"]));
        assert!(list(&["db (b)"]).cmp(&nodes).is_lt());
    }
}
