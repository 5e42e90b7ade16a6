//! Contains no code. Its manifest enables the same features of shared dependencies in every build.
//!
//! Cargo selects features separately for the program, for build scripts and for tests. If one of them differs, it
//! compiles that dependency again, and every crate that depends on it.

// Cargo would otherwise report these dependencies as unused.
use {
    anstream as _, chrono as _, memchr as _, num_traits as _, once_cell as _, regex_automata as _, regex_syntax as _,
    serde as _,
};
