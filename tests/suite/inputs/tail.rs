//! Tests following a log through every kind of rotation: no line may be lost, split or duplicated.
//!
//! The tests poll explicitly between file operations, so the results do not depend on timing. Only the soak and pipe
//! tests use threads.

mod checkpoints;
mod fixture;
mod random;
mod rotations;
mod soak;
mod streams;
mod text;
