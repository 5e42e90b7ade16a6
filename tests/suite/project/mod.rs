//! Tests that the code follows ARCHITECTURE.md, and that the documentation quotes real output and has working links.

mod architecture;
mod guides;
mod manual;
