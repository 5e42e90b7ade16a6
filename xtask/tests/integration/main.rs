//! The integration tests of `xtask`, in one binary so that the workspace crates are linked only once.

mod manual;
mod rules;
mod support;
