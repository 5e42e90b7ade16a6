//! The list of nodes that a diagnosis or an alert is about.

use std::cmp::Ordering;
use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::printable::printable;

const SEPARATOR: &str = ", ";

/// An ordered list of node names. It is displayed and serialized as one string, such as `db1, db2`.
///
/// Lists compare like that string, so a list equals its copy from JSON even if a name contains the separator.
#[derive(Clone, Debug, Default)]
pub struct NodeNames(Vec<String>);

impl NodeNames {
    /// Iterates over the names in order.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(String::as_str)
    }

    /// Returns the only name, or `None` if there are several or none.
    pub fn single(&self) -> Option<&str> {
        match self.0.as_slice() {
            [name] => Some(name),
            _ => None,
        }
    }

    /// Returns whether `name` is one of the names.
    pub fn contains(&self, name: &str) -> bool {
        self.iter().any(|known| known == name)
    }

    /// Appends a name.
    pub fn push(&mut self, name: &str) {
        self.0.push(name.to_owned());
    }

    /// Returns the list with each name made safe to display by [`printable`].
    #[must_use]
    pub fn escaped(&self) -> Self {
        self.iter().map(|name| printable(name.as_bytes())).collect()
    }

    /// Iterates over the bytes of the displayed form without allocating it.
    fn joined_bytes(&self) -> impl Iterator<Item = u8> {
        self.iter().flat_map(|name| [SEPARATOR, name]).skip(1).flat_map(str::bytes)
    }
}

impl From<&str> for NodeNames {
    /// Creates a list with one name.
    fn from(name: &str) -> Self {
        Self(vec![name.to_owned()])
    }
}

impl<S: Into<String>> FromIterator<S> for NodeNames {
    fn from_iter<I: IntoIterator<Item = S>>(names: I) -> Self {
        Self(names.into_iter().map(Into::into).collect())
    }
}

impl fmt::Display for NodeNames {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(&self.0.join(SEPARATOR))
    }
}

impl Ord for NodeNames {
    fn cmp(&self, other: &Self) -> Ordering {
        self.joined_bytes().cmp(other.joined_bytes())
    }
}

impl PartialOrd for NodeNames {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Eq for NodeNames {}

impl PartialEq for NodeNames {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl PartialEq<&str> for NodeNames {
    fn eq(&self, text: &&str) -> bool {
        self.joined_bytes().eq(text.bytes())
    }
}

impl Serialize for NodeNames {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.to_string())
    }
}

impl<'de> Deserialize<'de> for NodeNames {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(String::deserialize(deserializer)?.split(SEPARATOR).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::NodeNames;

    #[test]
    fn json_form_is_the_joined_string() {
        let nodes = NodeNames::from_iter(["db1", "db2"]);
        let json = serde_json::to_string(&nodes).expect("JSON");
        assert_eq!(json, r#""db1, db2""#);
        let restored: NodeNames = serde_json::from_str(&json).expect("a list");
        assert_eq!(restored.iter().collect::<Vec<_>>(), ["db1", "db2"]);
    }

    #[test]
    fn lists_compare_like_their_joined_strings() {
        let nodes = NodeNames::from_iter(["db", "db2"]);
        assert_eq!(nodes, NodeNames::from("db, db2"));
        assert!(NodeNames::from("db (b)").cmp(&nodes).is_lt());
    }
}
