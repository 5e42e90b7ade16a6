//! Parses a node's inputs other than logs into typed values.
//!
//! [`kind`] classifies an input by its first bytes, and [`layout`] by its path in a directory or archive. The parsers
//! cover option files ([`configuration`]), `grastate.dat` and `gvwstate.dat` ([`state_file`]), PEM certificates and keys
//! ([`certificate`]), status variables ([`status`]), process lists, locks and host metrics ([`activity`]), the
//! descriptions ([`container`]) and events ([`pod`]) of containers and pods, what runs the server on a host
//! ([`supervision`]), its network, unit and files ([`host_facts`]), and the facts that `compare` reads ([`catalog`]).
//!
//! The crate does no I/O; the caller supplies the text. A parser returns `None` or an empty list for text that it does not
//! recognize. Problems in option files and certificates are returned as values, because they are findings to report.
//!
//! ```
//! use galera_rca_node::state_file::{self, StateFile};
//!
//! let text = "# GALERA saved state\nuuid: ab4561a0-e7d9-11f1-b1f2-4f1a549f113b\nseqno: 17\n";
//! let Some(StateFile::Saved(state)) = state_file::parse(text) else { panic!("not a grastate.dat") };
//! assert_eq!(state.seqno, 17);
//! ```

pub mod activity;
pub mod catalog;
pub mod certificate;
pub mod clock;
pub mod configuration;
pub mod container;
mod flat_object;
pub mod gaps;
pub mod host_facts;
pub mod ip;
pub mod kind;
pub mod layout;
pub mod pod;
mod rows;
pub mod sst_account;
pub mod state_file;
pub mod status;
pub mod storage;
pub mod supervision;
pub mod tls_facts;
