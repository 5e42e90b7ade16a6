//! Tests how logs and other files are found, decoded, scanned and summarized.

mod arbitrary_input;
mod archives;
mod automation;
mod exports;
mod mixed_input;
mod quotations;
mod quoted_statements;
mod retention_limits;
mod scanner;
mod tail;
mod transports;
mod untidy_inputs;
mod years;
