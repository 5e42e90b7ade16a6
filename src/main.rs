//! The `galera-rca` executable. All of its logic is in the `galera_rca` library.

#![forbid(unsafe_code)]

use std::process::ExitCode;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    galera_rca::main()
}
