//! All judging: from lines and facts to a document.

pub mod bootstrap;
pub mod check;
pub mod cluster;
pub mod diagnose;
pub mod follow;
pub mod scan;
pub mod session;
pub mod verify;

pub use session::Session;
