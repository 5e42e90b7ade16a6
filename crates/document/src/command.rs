//! A command whose values have not been inserted yet.

use galera_rca_rules::command::platform::AdaptedCommand;
use galera_rca_text::fill::CommandValues;

/// A check that is adapted to the platform of one node, with that node's values.
#[derive(Clone, Debug, Default)]
pub struct PendingCommand {
    pub template: AdaptedCommand,
    pub values: CommandValues,
}
