//! The analysis engine: turns the model of a cluster and the facts about its nodes into a
//! [`galera_rca_document::Document`] of ranked diagnoses. [`pipeline::analyze`] runs the stages of `ARCHITECTURE.md`:
//!
//! - [`matching`] evaluates the rules against the logs (stage 6).
//! - [`check`] examines option files, certificates, status snapshots and catalogs (stage 7).
//! - `diagnose` settles and ranks the faults, and `answer` says what they mean (stage 8). `group` has the passes that
//!   combine findings.
//! - `answer` then hands its faults to the planner (stage 9), and writes the document.
//! - [`mod@write`] has the sentences and commands.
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

mod answer;
pub mod check;
mod description;
mod diagnose;
mod finding;
pub mod follow;
mod group;
pub mod inputs;
pub mod matching;
pub mod pipeline;
pub mod restart;
mod situation;
pub mod verify;
pub mod write;

pub use answer::headline::choose as choose_headline;
