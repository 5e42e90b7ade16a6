//! The diagnostic rules as data: their schema, loading and linting, and the compiled table that the scanner uses.
//!
//! A rule is a TOML file with the structure in [`schema`]. [`directory`] finds the files, [`read`] parses them and
//! expands their shared [`fragments`], and [`table`] compiles them into a [`table::RuleTable`]. [`literal`] and [`grams`]
//! build the prefilter that selects candidate lines. [`lint`] checks the text of rules, using [`command`] to ensure that
//! their verification commands are read-only. [`tables`] holds the other built-in knowledge, such as provider options.
//!
//! Loading fails with an [`error::RuleError`], which names the file and, where possible, the line and column. This crate
//! does not run rules: `galera_rca_session` tests them against their example logs.
//!
//! ```
//! use galera_rca_rules::command::{CommandError, parse_read_only};
//! use galera_rca_rules::duration::parse_seconds;
//!
//! assert_eq!(parse_seconds("5m"), Ok(300));
//! assert_eq!(parse_read_only("reboot"), Err(CommandError::UnknownProgram { program: "reboot".to_owned() }));
//! ```

pub mod command;
pub mod directory;
pub mod duration;
pub mod error;
pub mod fragments;
pub mod frequency;
pub mod grams;
pub mod lint;
pub mod literal;
pub mod nearest;
pub mod packed;
pub mod pattern;
pub mod placeholder;
pub mod read;
pub mod schema;
pub mod table;
pub mod tables;
pub mod tag;
