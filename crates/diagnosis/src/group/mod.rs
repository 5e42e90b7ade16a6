//! The passes that group what belongs to one fault, in their order:
//!
//! | | pass | takes | combines |
//! |---|---|---|---|
//! | 1 | [`explained_matches`] | rule matches | each match with the one that explains it |
//! | 2 | [`log_findings`] | rule matches | the remaining matches of one rule, node and incident into a finding |
//! | 3 | [`simultaneous`] | findings of the logs | what several nodes report about themselves at the same time |
//! | 4 | [`faults`] | findings of all sources | those that describe the same fault |
//! | 5 | [`consequences`] | faults | each open fault with the one that has caused it |
//!
//! All passes decide on typed values. A new relation belongs in one of them, and not in a further pass.

mod consequences;
mod explained_matches;
pub(crate) mod faults;
mod log_findings;
mod simultaneous;

use galera_rca_model::cluster::incidents::Incidents;

use crate::finding::Finding;
use crate::matching::causality::Causality;
use crate::matching::rule_match::LogTopology;

/// Runs the first three passes, which turn the rule matches of `causality` into the findings of the logs.
pub(crate) fn group_matches<'a>(
    causality: &'a Causality<'a>,
    topology: &LogTopology,
    incidents: &mut Incidents<'_>,
) -> Vec<Finding<'a>> {
    let parents = explained_matches::fold(causality, topology);
    log_findings::log_findings(causality, &parents, incidents)
}
