//! Extracts the fixed parts of the sentences that the analysis writes in Rust, as a tool for translations would. Redaction
//! keeps these words even if a table or a user has the same name; see `src/redact/own_text.rs`.

use std::collections::BTreeSet;
use std::error::Error;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::{env, fs};

use regex::Regex;

/// The code that writes the text of a document. This crate depends on all of it, and so is compiled again anyway.
const SOURCES: [&str; 5] =
    ["../node/src/certificate", "../readiness/src", "../plan/src", "../document/src", "../diagnosis/src"];

fn main() -> Result<(), Box<dyn Error>> {
    // A quote in a comment or in a character literal starts no string.
    let literal = Regex::new(r#"//.*|'\\?"'|"((?:[^"\\]|\\(?s:.))*)""#)?;
    let continuation = Regex::new(r"\\\r?\n\s*")?;
    let placeholder_or_line_break = Regex::new(r"\{[^{}]*\}|\\n|\n")?;
    let mut files = Vec::new();
    for directory in SOURCES {
        writeln!(io::stdout(), "cargo::rerun-if-changed={directory}")?;
        add_rust_files(Path::new(directory), &mut files)?;
    }
    let mut phrases = BTreeSet::new();
    for file in files {
        let source = fs::read_to_string(file)?;
        let code = source.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        for text in literal.captures_iter(code).filter_map(|captures| captures.get(1)) {
            for part in placeholder_or_line_break.split(&continuation.replace_all(text.as_str(), "")) {
                let phrase = part.trim_matches(|character: char| !character.is_ascii_alphanumeric());
                phrases.extend(phrase.contains(' ').then(|| format!("{phrase}\n")));
            }
        }
    }
    Ok(fs::write(Path::new(&env::var("OUT_DIR")?).join("phrases.txt"), String::from_iter(phrases))?)
}

fn add_rust_files(directory: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.is_dir() {
            add_rust_files(&path, files)?;
        } else if path.extension().is_some_and(|extension| extension == "rs") && !path.ends_with("tests.rs") {
            files.push(path);
        }
    }
    Ok(())
}
