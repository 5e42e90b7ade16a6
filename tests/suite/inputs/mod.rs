//! Tests how logs and other files are found, decoded, scanned and summarized.

mod altered_files;
mod arbitrary_input;
mod archives;
mod automation;
mod exports;
mod limits;
mod mixed_input;
mod quotations;
mod quoted_statements;
mod retention_limits;
mod saved_files;
mod scanner;
mod tail;
mod transports;
mod untidy_inputs;
mod years;
