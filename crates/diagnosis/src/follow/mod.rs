//! Turns successive analyses of growing logs into the events of `follow`.
//!
//! The incidents, their chains and their fixes are those of `analyze`. [`observed`] says what each incident does to the
//! cluster at present, and [`tracker`] decides what the user has not been told yet. Nothing here does IO or reads a
//! clock.

pub mod event;
pub mod observed;
pub mod state;
pub mod tracker;
pub mod wait;
