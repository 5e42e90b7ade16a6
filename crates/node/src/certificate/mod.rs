//! Parses certificates and keys from PEM files, and predicts whether OpenSSL accepts them in a Galera connection.
//!
//! The Galera provider passes `socket.ssl_cert`, `socket.ssl_key` and `socket.ssl_ca` to OpenSSL and requires a
//! certificate from both sides. Only the chain, validity dates, key usage and strength are checked: host names are not
//! compared, and revocation lists are not read.
//!
//! Every reader also accepts the [`description`] that a bundle has in place of a file.
//!
//! Strings from a certificate are untrusted input. Pass them through `document::printable` before displaying them.

mod chain;
#[cfg(not(target_family = "wasm"))]
mod computed;
pub mod description;
mod error;
mod fields;
mod key;
mod key_type;
mod names;
mod pem;
mod signature;
#[cfg(target_family = "wasm")]
mod uncomputed;
mod validate;

pub use chain::{CertPath, build_path, presented_chain};
pub use error::{CertError, TlsRole};
pub use fields::{Certificate, read_certificate, read_certificates};
pub use key::{KeyFormat, PrivateKey, key_matches_certificate, read_key};
pub use key_type::{KeyKind, KeyType};
pub use names::CertNames;
pub use pem::{PemError, certificate_lines};
pub use signature::SignatureAlgorithm;
#[cfg(target_family = "wasm")]
use uncomputed as computed;
pub use validate::validate_chain;
