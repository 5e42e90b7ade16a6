//! A command whose values have not been inserted yet.

use std::collections::BTreeMap;

use galera_rca_rules::command::platform::AdaptedCommand;
use galera_rca_rules::schema::CaptureType;

/// The untrusted values for the placeholders of a command template, with their types, by placeholder name.
///
/// Templates and values stay apart until the command is printed. The values are then quoted once, and the result is
/// never edited.
pub type CommandValues = BTreeMap<String, (String, CaptureType)>;

/// A check that is adapted to the platform of one node, with that node's values.
#[derive(Clone, Debug, Default)]
pub struct PendingCommand {
    pub template: AdaptedCommand,
    pub values: CommandValues,
}
