//! The WASI command embedded in `galera-rca.html`. It reads one JSON request from standard input and writes the
//! response to standard output.
//!
//! The web worker calls `main` once per request, so the analysis results are kept in a thread-local between calls.

use std::cell::RefCell;
use std::io::{self, Write};

use galera_rca_page::PageBackend;

thread_local!(static PAGE: RefCell<PageBackend> = RefCell::default());

fn main() -> io::Result<()> {
    galera_rca_builtin::install_tables();
    let request = io::read_to_string(io::stdin())?;
    if request.is_empty() {
        return Ok(());
    }
    writeln!(io::stdout(), "{}", PAGE.with_borrow_mut(|page| page.handle_request(&request)))
}
