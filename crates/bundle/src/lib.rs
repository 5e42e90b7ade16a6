//! Decides what leaves the user's hands: it redacts logs, files and reports, and assembles tickets and support bundles.
//!
//! - [`redact`] replaces names, addresses and secrets, and checks that none is left.
//! - [`gather`] reads the checksums, excerpts, settings and crash reports of a ticket from the inputs.
//! - [`contents`] and [`index`] write the files that a bundle has besides those of the nodes.
//!
//! The crate reads inputs only through `galera_rca_input`. The program streams the logs and writes the archive.
//!
//! ```
//! use galera_rca_bundle::redact::Redactor;
//!
//! let mut redactor = Redactor::new(false);
//! redactor.learn_from_text("tcp://10.0.0.2:4567");
//! assert_eq!(redactor.redact("10.0.0.2 is down"), "ip-1 is down");
//! ```

pub mod contents;
pub mod gather;
pub mod index;
pub mod redact;
