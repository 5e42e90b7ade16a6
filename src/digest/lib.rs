//! Blocks of lines to the little that is kept of each log: [`scan`] finds the lines, [`cluster`] keeps and compares them.
//!
//! All that runs for each line of a log is here or in `log`.

#![forbid(unsafe_code)]

use {galera_rca_log as log, galera_rca_rules as rules};

pub mod cluster;
pub mod scan;
