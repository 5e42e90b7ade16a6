//! Writes the files of a bundle that come from the ticket: the reports, the excerpts and the versions.

use std::io;
use std::path::Path;

use galera_rca_node::layout::{DIAGNOSIS_FILE, FileKind, NODE_DIR_SUFFIX};
use galera_rca_report::file_format::ReportFormat;
use galera_rca_report::ticket::Ticket;
use galera_rca_report::ticket::excerpt::Excerpt;
use galera_rca_report::ticket::settings::VERSIONS;

use crate::gather::settings::VERSIONS_FILE;

/// Returns the name and contents of the report in each format, and of one file of excerpts for each input.
///
/// # Errors
/// Fails if the ticket cannot be serialized.
pub fn report_files(ticket: &Ticket) -> io::Result<Vec<(String, Vec<u8>)>> {
    let formats = [
        ("report.html", ReportFormat::Html),
        ("report.md", ReportFormat::Markdown),
        (DIAGNOSIS_FILE, ReportFormat::Json),
    ];
    let mut files = Vec::new();
    for (name, report_format) in formats {
        files.push((name.to_owned(), report_format.render(ticket)?));
    }
    let mut inputs: Vec<&str> = ticket.excerpts.iter().map(|excerpt| excerpt.input.as_str()).collect();
    inputs.dedup();
    for (input, number) in inputs.iter().zip(1..) {
        let excerpts = ticket.excerpts.iter().filter(|excerpt| excerpt.input == *input);
        files.push((excerpt_file_name(number, input), format_excerpts(excerpts).into_bytes()));
    }
    Ok(files)
}

/// Returns the name and text of a file of versions for each node directory that has none from `collect`.
pub fn missing_version_files(ticket: &Ticket, files: &[(String, FileKind)]) -> Vec<(String, String)> {
    let mut missing = Vec::new();
    for settings in &ticket.settings {
        let directory = format!("{}{NODE_DIR_SUFFIX}/", settings.node);
        let name = format!("{directory}{VERSIONS_FILE}");
        if files.iter().any(|(own, _)| own.starts_with(&directory)) && files.iter().all(|(own, _)| *own != name) {
            let line = |version| format!("{version}: {}\n", settings.value(version).unwrap_or("not in the inputs"));
            missing.push((name, VERSIONS.map(line).concat()));
        }
    }
    missing
}

/// Returns an archive path that identifies the input and is safe to extract, such as `excerpts/01-error.log.txt`.
fn excerpt_file_name(number: usize, input: &str) -> String {
    let stem = Path::new(input).file_name().map_or_else(|| "log".into(), |name| name.to_string_lossy());
    let safe: String =
        stem.chars().map(|c| if c.is_ascii_alphanumeric() || ".-_".contains(c) { c } else { '_' }).take(80).collect();
    format!("excerpts/{number:02}-{safe}.txt")
}

/// Formats excerpts with line numbers and `...` between them. A `>` marks each line of evidence.
fn format_excerpts<'a>(excerpts: impl Iterator<Item = &'a Excerpt>) -> String {
    let format_excerpt = |excerpt: &Excerpt| -> String {
        let mark = |proves: &[usize]| if proves.is_empty() { ' ' } else { '>' };
        excerpt.lines.iter().map(|line| format!("{}{:>8}  {}\n", mark(&line.proves), line.line, line.text)).collect()
    };
    excerpts.map(format_excerpt).collect::<Vec<_>>().join("   ...\n")
}
