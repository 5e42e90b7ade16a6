//! Rules as data: their shape, where they come from, the checks on them, and the table the scanner works with.
//!
//! Knows nothing of logs, except for [`lint`], which tries rules on them; with `source` it is the only part that opens
//! files.

pub mod catalogue;
pub mod claim;
pub mod command;
pub mod duration;
pub mod frequency;
#[cfg(feature = "program")]
pub mod lint;
pub mod literal;
pub mod load;
pub mod nearest;
pub mod read;
pub mod schema;
pub mod shared;
pub mod table;
