//! Writes findings and the answers of the cluster model as the text and the records of a document.
//!
//! This code only reads the model and the findings. It chooses wording, but no cause, state, confidence or rank.

pub(crate) mod causes;
pub(crate) mod commands;
pub(crate) mod coverage;
pub mod crash;
pub(crate) mod highlight;
pub mod history;
pub(crate) mod missing;
pub(crate) mod node_state;
pub(crate) mod quorum;
pub(crate) mod summary;
pub(crate) mod template;
pub(crate) mod title;
pub(crate) mod values;
