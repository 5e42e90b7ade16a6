//! What a recovery plan needs to know about an inconsistency. None of it is in the JSON form of a document.

use galera_rca_plan::fault::DataDifference;

use crate::data::DataStatement;
use crate::incident::KeyEvent;

/// What made the nodes differ, for the chain, the answer about the data and the plan.
#[derive(Clone, Debug, Default)]
pub struct InconsistencyOrigin {
    /// The events with which the chain begins. Each is the cause of the next, and the last one that of a vote.
    pub events: Vec<KeyEvent>,
    /// What is at risk, if the positions of the nodes cannot show that.
    pub data: Option<DataStatement>,
    pub difference: DataDifference,
}
