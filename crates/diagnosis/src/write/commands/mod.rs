//! Builds the commands of a diagnosis from the templates of its rule, and answers those that only search the logs.

pub(crate) mod answers;
pub(crate) mod checks;
pub(crate) mod provider_plugin;
pub(crate) mod remedy;
pub(crate) mod runnable;
