//! Extracts the fixed parts of the sentences that the analysis writes in Rust, as a tool for translations would. Redaction
//! keeps these words even if a table or a user has the same name; see `src/redact/own_text.rs`.
//!
//! Also builds the hash table of all known words, which are those of the server and those of this program.

#[path = "src/redact/wording/table.rs"]
#[expect(dead_code, reason = "only the library reads the table")]
mod table;

use std::collections::BTreeSet;
use std::error::Error;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::{env, fs};

use regex::Regex;

/// The code that writes the text of a document. This crate depends on all of it, and so is compiled again anyway.
const SOURCES: [&str; 5] =
    ["../node/src/certificate", "../readiness/src", "../plan/src", "../document/src", "../diagnosis/src"];

/// The other files whose words can be in a report, or are searched for in an input.
const WORD_SOURCES: [&str; 11] = [
    "../../rules",
    "../../src",
    "../host/src",
    "../input/src",
    "../log/src",
    "../model/src",
    "../node/src",
    "../report/src",
    "../rules/src",
    "../session/src",
    "src",
];

fn main() -> Result<(), Box<dyn Error>> {
    write_phrases()?;
    write_wording()
}

fn write_wording() -> Result<(), Box<dyn Error>> {
    let mut files = Vec::new();
    for directory in SOURCES.into_iter().chain(WORD_SOURCES) {
        writeln!(io::stdout(), "cargo::rerun-if-changed={directory}")?;
        add_files(Path::new(directory), &["rs", "toml", "tsv", "txt"], &mut files)?;
    }
    let mut entries = BTreeSet::new();
    for file in files {
        add_words(&file.file_name().unwrap_or_default().to_string_lossy(), &mut entries);
        let (source, mut is_example) = (fs::read_to_string(&file)?, false);
        // Comments, tests and examples have invented names.
        for line in source.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default().lines() {
            if file.extension().is_some_and(|extension| extension == "toml") && line.starts_with("[[") {
                is_example = line.ends_with("example]]");
            }
            if !is_example && !line.trim_start().starts_with("//") && !file.ends_with("examples.toml") {
                add_words(line, &mut entries);
            }
        }
    }
    entries.extend(fs::read_to_string("src/redact/wording/number_labels.txt")?.lines().map(str::to_owned));
    Ok(fs::write(Path::new(&env::var("OUT_DIR")?).join("wording.bin"), table::build(&entries))?)
}

/// Adds each run of letters in lower case, also without the letter of an escape sequence and split at its capitals.
fn add_words(line: &str, words: &mut BTreeSet<String>) {
    for run in line.split(|character: char| !character.is_alphabetic() && character != '\\') {
        for (index, word) in run.split('\\').enumerate().filter(|(_, word)| word.len() > 1) {
            words.insert(word.to_ascii_lowercase());
            words.extend(word.get(1..).filter(|_| index > 0).map(str::to_ascii_lowercase));
            if word.is_ascii() && word.bytes().skip(1).any(|byte| byte.is_ascii_uppercase()) {
                let parts = word.as_bytes().chunk_by(|_, next| next.is_ascii_lowercase());
                words.extend(parts.map(|part| String::from_utf8_lossy(part).to_ascii_lowercase()));
            }
        }
    }
}

fn write_phrases() -> Result<(), Box<dyn Error>> {
    // A quote in a comment or in a character literal starts no string.
    let literal = Regex::new(r#"//.*|'\\?"'|"((?:[^"\\]|\\(?s:.))*)""#)?;
    let continuation = Regex::new(r"\\\r?\n\s*")?;
    let placeholder_or_line_break = Regex::new(r"\{[^{}]*\}|\\n|\n")?;
    let mut files = Vec::new();
    for directory in SOURCES {
        add_files(Path::new(directory), &["rs"], &mut files)?;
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

fn add_files(directory: &Path, extensions: &[&str], files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.is_dir() {
            add_files(&path, extensions, files)?;
        } else if path.extension().is_some_and(|own| extensions.iter().any(|extension| own == *extension))
            && !path.ends_with("tests.rs")
        {
            files.push(path);
        }
    }
    Ok(())
}
