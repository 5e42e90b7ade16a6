//! `--exit-on`: the condition that a script waits for.

use std::collections::BTreeMap;

use galera_rca_diagnosis::follow::event::IncidentStatus;
use galera_rca_diagnosis::follow::state::FollowedNode;
use galera_rca_rules::schema::Severity;
use galera_rca_text::node_id::NodeId;

/// A condition that ends `follow`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ExitCondition {
    /// An open incident has a diagnosis from this rule.
    Rule(String),
    /// An open incident has at least this severity.
    Severity(Severity),
    /// All followed nodes are synced.
    Synced,
}

impl ExitCondition {
    /// Parses `synced`, a severity, or a rule id that `is_rule` accepts. Returns `None` for anything else.
    pub(crate) fn parse(text: &str, is_rule: impl Fn(&str) -> bool) -> Option<Self> {
        match text {
            "synced" => Some(Self::Synced),
            "warning" => Some(Self::Severity(Severity::Warning)),
            "error" => Some(Self::Severity(Severity::Error)),
            "critical" => Some(Self::Severity(Severity::Critical)),
            rule => is_rule(rule).then(|| Self::Rule(rule.to_owned())),
        }
    }

    /// Returns whether an open incident satisfies a rule or severity condition.
    pub(crate) fn is_met_by_incident(&self, incident: &IncidentStatus) -> bool {
        match self {
            Self::Rule(rule) => incident.rule == *rule || incident.diagnoses.iter().any(|open| open.rule == *rule),
            Self::Severity(minimum) => incident.severity >= *minimum,
            Self::Synced => false,
        }
    }

    /// Returns whether the condition is `Synced` and every node whose own log is followed is synced. There must be at
    /// least one such node.
    pub(crate) fn is_met_by_states(&self, states: &BTreeMap<NodeId, FollowedNode>) -> bool {
        let mut followed = states.values().filter(|state| state.own_log).peekable();
        *self == Self::Synced && followed.peek().is_some() && followed.all(FollowedNode::is_synced)
    }
}

#[cfg(test)]
mod tests {
    use galera_rca_model::state::OperationalState::{Joining, Synced};

    use super::*;

    #[test]
    fn parse_accepts_synced_severities_and_known_rules() {
        let parse = |text| ExitCondition::parse(text, |id| id == "node-killed");
        assert_eq!(parse("synced"), Some(ExitCondition::Synced));
        assert_eq!(parse("critical"), Some(ExitCondition::Severity(Severity::Critical)));
        assert_eq!(parse("node-killed"), Some(ExitCondition::Rule("node-killed".into())));
        assert_eq!(parse("node-kiled"), None);
    }

    #[test]
    fn all_followed_nodes_must_be_synced() {
        let state = |state| FollowedNode::new(state, true);
        let mut states =
            BTreeMap::from([(NodeId::new("node1"), state(Synced)), (NodeId::new("node2"), state(Joining))]);
        assert!(!ExitCondition::Synced.is_met_by_states(&states));
        states.insert(NodeId::new("node2"), state(Synced));
        assert!(ExitCondition::Synced.is_met_by_states(&states));
        assert!(!ExitCondition::Synced.is_met_by_states(&BTreeMap::new()));
    }
}
