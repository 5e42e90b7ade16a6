//! Files of a report: second looks at the logs, and the forms in which it is written.

use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::{Result, bail};

use crate::cli::secrets::is_recast;
use crate::document::Document;
use crate::document::printable::printable;
use crate::input::{checksum, lines_of, open};
use crate::log::transport::Folded;
use crate::report::ticket::excerpt::{Excerpt, excerpts, wanted};
use crate::report::ticket::{StoredFile, Ticket, print as markdown};
use crate::report::{html, json, text};

/// A longer line is cut in an excerpt: a statement can have megabytes.
const LONGEST_LINE: usize = 2_000;

/// Files that are read at once.
const THREADS: usize = 4;

/// Checksums of the logs and the lines around the evidence. A file that has gone or a pipe has neither.
pub fn look_again(document: &Document) -> (Vec<StoredFile>, Vec<Excerpt>) {
    let wanted = wanted(document);
    let look = |name: &String| {
        let path = PathBuf::from(name);
        let stored =
            checksum(&path).ok().map(|sum| StoredFile { name: name.clone(), bytes: sum.bytes, sha256: sum.sha256 });
        // The raw lines around an entry are not those that the server wrote around it.
        let wanted = wanted.get(name).filter(|_| !is_recast(&path));
        let lines = wanted.and_then(|ranges| lines_of(&path, ranges, LONGEST_LINE).ok()).unwrap_or_default();
        let lines = lines.into_iter().map(|line| (line.number, printable(&line.text))).collect();
        (stored, excerpts(document, name, lines))
    };
    let mut names: Vec<&String> = document.inputs.iter().map(|input| &input.name).collect();
    // Servers that share a file are an input each.
    names.dedup();
    // Checksums take most of the time, so the files are read side by side.
    let looked: Vec<_> = std::thread::scope(|scope| {
        let running: Vec<_> = names
            .chunks(names.len().div_ceil(THREADS).max(1))
            .map(|share| scope.spawn(move || share.iter().copied().map(look).collect::<Vec<_>>()))
            .collect();
        running.into_iter().filter_map(|thread| thread.join().ok()).flatten().collect()
    });
    let (stored, excerpts): (Vec<_>, Vec<_>) = looked.into_iter().unzip();
    (stored.into_iter().flatten().collect(), excerpts.into_iter().flatten().collect())
}

/// Columns of the text form: what a ticket system shows without wrapping.
const TEXT_WIDTH: usize = 100;

/// How a report is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    Html,
    Markdown,
    Json,
    Text,
}

impl Form {
    pub fn of(path: &Path) -> Result<Self> {
        let ending = path.extension().map(|ending| ending.to_string_lossy().to_lowercase());
        Ok(match ending.as_deref() {
            Some("html" | "htm") => Self::Html,
            Some("md" | "markdown") => Self::Markdown,
            Some("json") => Self::Json,
            Some("txt") => Self::Text,
            _ => bail!("{}: the ending of a report must be .html, .md, .json or .txt", path.display()),
        })
    }

    pub fn write(self, ticket: &Ticket) -> Result<Vec<u8>> {
        let mut page = Vec::new();
        match self {
            Self::Html => html::write(&mut page, ticket)?,
            Self::Markdown => markdown::write(&mut page, ticket)?,
            Self::Json => json::write(&mut page, ticket)?,
            Self::Text => {
                let options = text::Options { width: TEXT_WIDTH, color: false };
                text::write(&mut page, &ticket.document, options)?;
            }
        }
        Ok(page)
    }
}

/// Were the lines of this file broken at the width of a terminal?
pub fn is_folded(input: &str) -> bool {
    let mut first = Vec::new();
    let read = open(Path::new(input)).map(|opened| opened.reader.take(Folded::SAMPLE as u64).read_to_end(&mut first));
    read.is_ok() && Folded::of(&first).is_some()
}
