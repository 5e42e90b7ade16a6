//! Contains no code. Its manifest enables the same features of shared dependencies in every build.
//!
//! Cargo selects features separately for the program, for build scripts and for tests. If one of them differs, it
//! compiles that dependency again, and every crate that depends on it.
