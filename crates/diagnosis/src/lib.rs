//! The analysis engine: turns collected logs and facts about nodes into a [`galera_rca_document::Document`] of ranked
//! diagnoses.
//!
//! - [`pipeline`] takes the findings of the next four modules, and folds, ranks and writes them.
//! - [`diagnose`] evaluates the rules against the logs, and fills in the text of rules.
//! - [`check`] finds mistakes in option files, certificates and status snapshots.
//! - [`stall`] finds what blocks commits, from snapshots of running nodes.
//! - [`compare`] finds differences between the definitions, accounts and rows of nodes.
//! - [`recovery`] hands the open faults to the planner, and adds its steps to the document.
//! - [`verify`] plans the confirming commands of a diagnosis and evaluates their results.
//! - [`follow`] turns successive documents into alerts.
//!
//! The caller reads the inputs and runs the commands. Incomplete input is not an error: the document lists the missing
//! evidence, and its verdict is `unknown` if health is not proven.
//!
//! ```
//! use galera_rca_diagnosis::pipeline::analyze_logs;
//! use galera_rca_document::Verdict;
//!
//! let table = galera_rca_builtin::rule_table(&[]).expect("the built-in rules");
//! let document = analyze_logs(&table, &[]);
//! assert!(document.diagnoses.is_empty());
//! assert_eq!(document.verdict, Verdict::Unknown);
//! ```

mod causes;
pub mod check;
pub mod compare;
mod data_report;
pub mod diagnose;
pub mod follow;
mod inconsistency;
pub mod pipeline;
pub mod recovery;
pub mod settings;
pub mod stall;
pub mod verify;

pub use diagnose::text::crash;
