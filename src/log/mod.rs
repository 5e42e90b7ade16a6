//! Raw lines of any wrapping to the server's own lines: node, time, level, typed events. Pure, and total: any bytes give
//! records.

pub mod parse;
pub mod transport;
pub mod unwrap;
pub(crate) mod words;
