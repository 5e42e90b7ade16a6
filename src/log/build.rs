//! Indexes the texts of errnos.

#![allow(clippy::disallowed_methods, reason = "the build writes a file so that the library needs none")]

#[allow(dead_code, reason = "the build uses only the writing half")]
#[path = "parse/errno/index.rs"]
mod index;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo::rerun-if-changed=parse/errno");
    let index = index::index(include_str!("parse/errno/texts.tsv"));
    Ok(std::fs::write(std::path::Path::new(&std::env::var("OUT_DIR")?).join("errno.bin"), index.as_flattened())?)
}
