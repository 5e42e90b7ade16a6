//! Tests `follow` and its alerts.

mod alerts;
mod follow;
mod follow_agrees;
mod follow_cli;
mod follow_incidents;
mod simulated_follow;
