//! Tests the recovery plans and the commands that a report suggests.

mod bootstrap;
mod container_plans;
mod next_commands;
mod openstack;
mod plan;
mod plan_partial_evidence;
mod plan_safety;
mod plan_saving;
mod printed_commands;
mod runbook_steps;
pub(crate) mod simulated_plans;
mod simulated_restarts;
mod start_guards;
mod suggested_commands;
