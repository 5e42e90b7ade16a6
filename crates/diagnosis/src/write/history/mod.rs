//! Builds the cluster history: server processes, views, quorum losses, state transfers and inconsistency votes.
//!
//! The cluster model merges each item from all logs. Logs retain only their most recent events
//! ([`galera_rca_model::event_log`]), which bounds the memory use.

mod common;
pub(crate) mod lifetime;
pub(crate) mod transfer;
pub(crate) mod view;
pub(crate) mod vote;

pub use common::{log_position, node_name};
use galera_rca_document::history::ClusterHistory;
use galera_rca_model::cluster::ClusterModel;

/// Builds the cluster history from the model.
pub(crate) fn build_history(model: &ClusterModel<'_>) -> ClusterHistory {
    ClusterHistory {
        nodes: lifetime::node_histories(model),
        views: view::collect_views(model),
        quorum_losses: view::quorum_losses(model),
        transfers: transfer::collect_transfers(model),
        votes: vote::collect_votes(model),
        forgotten_events: model.logs().iter().map(|log| log.event_log.dropped).sum(),
    }
}
