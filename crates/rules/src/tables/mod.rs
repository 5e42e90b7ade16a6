//! The built-in knowledge other than log rules, read from `rules/tables`: configuration checks, stall rules,
//! procedures, prevention, event descriptions, the glossary, provider options, server variables and settings, releases,
//! upgrade obstacles and the commands for each platform.

pub mod deployment;
mod descriptions;
pub mod maintenance;
mod node_condition;
mod option;
pub mod platform;
mod prevention;
pub(super) mod read;
mod release;
mod setting;
pub mod sign;
pub mod stall;
pub mod stall_condition;
mod step;
pub mod value;
mod variable;

pub use descriptions::{
    CompareRule, ConfigCheck, EventDescription, FixPlacement, GlossaryEntry, Normality, StartupOutcome,
};
pub use node_condition::{
    Decider, Handshake, LoggedOption, ManualCheck, NodeCondition, Proof, TakesEffect, TlsAspect, parse_condition,
};
pub use option::{OptionRestriction, ProviderOptionSpec, Uniformity};
pub use prevention::{PreventedEffect, PreventionTable};
pub use read::{
    TableTexts, advice_sources, compare_rules, config_check, config_checks, event_description, glossary,
    glossary_entry, install, node_conditions, prevention, procedures, procedures_against, products_of_check,
    provider_option_specs, releases, settings, stalls, variable_notes,
};
pub use release::{Release, UpgradeObstacle};
pub use setting::{EqualSetting, SettingClass, SettingEffect, SettingTable};
pub use step::{DataTask, Placeholder, Procedure, RunbookStage, RunbookStep};
pub use variable::{RemovedVariable, VariableNotes};
