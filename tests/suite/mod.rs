//! The integration tests that need no database server, by subject. Each file is a module of this one test binary, so
//! that they are compiled and linked once.

mod checks;
mod commands;
mod diagnoses;
mod following;
mod inputs;
mod model;
mod plans;
mod project;
mod reports;
mod rule_table;
mod security;
