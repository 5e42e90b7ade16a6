//! The analysis engine: turns the model of a cluster and the facts about its nodes into a
//! [`galera_rca_document::Document`] of ranked diagnoses. [`pipeline::analyze`] runs the stages of `ARCHITECTURE.md`:
//!
//! - [`matching`] evaluates the rules against the logs (stage 6).
//! - [`check`] examines option files, certificates, status snapshots and catalogs (stage 7).
//! - `diagnose` decides which faults are failures, and ranks them (stage 8). `group` has its passes that combine
//!   findings, and [`mod@write`] has its sentences and commands.
//! - `planning` hands the open faults to the planner (stage 9).
//!
//! [`verify`] plans the confirming commands of a diagnosis, and [`follow`] turns successive documents into alerts.
//! [`restart`] decides whether a node can be restarted.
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

pub mod check;
mod diagnose;
mod finding;
pub mod follow;
mod group;
pub mod inputs;
pub mod matching;
pub mod pipeline;
mod planning;
pub mod restart;
pub mod verify;
pub mod write;
