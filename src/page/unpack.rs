//! xz on standard input to standard output: it unpacks the engine of `galera-rca.html`. Browsers know only gzip, with
//! which the page would be two fifths larger.

use std::io::{self, Read as _, Write as _};

fn main() -> io::Result<()> {
    let mut plain = Vec::new();
    lzma_rust2::XzReader::new(io::stdin().lock(), false).read_to_end(&mut plain)?;
    io::stdout().write_all(&plain)
}
