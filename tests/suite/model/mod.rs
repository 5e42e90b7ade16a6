//! Tests the model of the cluster: its nodes, their states, its quorum and its data.

mod data_history;
mod history;
mod identity;
mod long_incidents;
mod membership_and_names;
mod merged_logs;
mod partial_evidence;
mod power_loss;
mod present_state;
mod quorum;
mod split_brain;
mod votes;
