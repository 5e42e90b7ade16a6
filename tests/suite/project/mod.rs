//! Tests that the code follows ARCHITECTURE.md, and that the documentation quotes real output.

mod architecture;
mod guides;
