//! The origin of an inconsistency. None of it is in the JSON form of a document.

use crate::data::DataStatement;
use crate::incident::KeyEvent;

/// What made the nodes differ, for the chain and the answer about the data.
#[derive(Clone, Debug, Default)]
pub struct InconsistencyOrigin {
    /// The events with which the chain begins. Each is the cause of the next, and the last one that of a vote.
    pub events: Vec<KeyEvent>,
    /// What is at risk, if the positions of the nodes cannot show that.
    pub data: Option<DataStatement>,
}
