//! Renders a ticket as Markdown for issue trackers, with a summary at the top and the details in collapsed sections.
//!
//! Trackers reject or truncate long texts. If the output is too long, excerpts and lower-ranked diagnoses are omitted,
//! and a note says so.

use std::io::{self, Write};

use crate::incidents::write_post_mortem;
use crate::markdown::{code_block, escape_untrusted, full_title, write_blocks, write_footer, write_section};
use crate::sections::{self, Detail, Section, SectionKind};
use crate::ticket::Ticket;

/// Maximum size of the output, chosen so that every issue tracker accepts it.
const MAX_TICKET_BYTES: usize = 60_000;

/// The maximum number of items of each kind to include.
#[derive(Clone, Copy)]
struct DetailLevel {
    excerpts: usize,
    diagnoses: usize,
    crashes: usize,
    has_plan: bool,
    has_appendix: bool,
}

/// The levels that are tried in order until the output fits.
const DETAIL_LEVELS: [DetailLevel; 5] = [
    DetailLevel {
        excerpts: usize::MAX,
        diagnoses: usize::MAX,
        crashes: usize::MAX,
        has_plan: true,
        has_appendix: true,
    },
    DetailLevel { excerpts: 12, diagnoses: 12, crashes: 2, has_plan: true, has_appendix: false },
    DetailLevel { excerpts: 4, diagnoses: 6, crashes: 1, has_plan: true, has_appendix: false },
    DetailLevel { excerpts: 0, diagnoses: 3, crashes: 1, has_plan: true, has_appendix: false },
    DetailLevel { excerpts: 0, diagnoses: 1, crashes: 0, has_plan: false, has_appendix: false },
];

/// Writes the ticket at the highest level of detail that fits in [`MAX_TICKET_BYTES`], or at the lowest level if none
/// does. A ticket that is restricted to one incident is written as the draft of a post-mortem.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write(out: &mut dyn Write, ticket: &Ticket) -> io::Result<()> {
    let mut rendered = Vec::new();
    if let Some(incident) = ticket.document.selected_incident() {
        write_post_mortem(&mut rendered, &ticket.document, incident)?;
        write_redaction(&mut rendered, ticket)?;
        write_footer(&mut rendered, &ticket.document)?;
        return out.write_all(&rendered);
    }

    let sections = sections::build(&ticket.document, Detail::Standalone(ticket));
    for level in DETAIL_LEVELS {
        rendered.clear();
        write_page(&mut rendered, ticket, &sections, level)?;
        if rendered.len() <= MAX_TICKET_BYTES {
            break;
        }
    }
    out.write_all(&rendered)
}

fn write_page(out: &mut Vec<u8>, ticket: &Ticket, sections: &[Section<'_>], level: DetailLevel) -> io::Result<()> {
    for section in sections {
        write_section_at_level(out, ticket, section, level)?;
    }

    if level.excerpts > 0 && !ticket.excerpts.is_empty() {
        write_collapsed(out, "Lines around the evidence", |out| write_excerpts(out, ticket, level.excerpts))?;
    }

    write_omissions(out, ticket, level)?;
    write_footer(out, &ticket.document)
}

/// Writes a section expanded or collapsed, unless `level` omits it.
fn write_section_at_level(
    out: &mut Vec<u8>,
    ticket: &Ticket,
    section: &Section<'_>,
    level: DetailLevel,
) -> io::Result<()> {
    match section.kind {
        SectionKind::Summary(_) => {
            write_section(out, section)?;
            write_redaction(out, ticket)
        }
        SectionKind::Diagnosis(diagnosis, _) if diagnosis.rank > level.diagnoses => Ok(()),
        SectionKind::Crashes if level.crashes == 0 => Ok(()),
        SectionKind::Crashes => {
            let shown = &section.blocks[..section.blocks.len().min(level.crashes)];
            write_collapsed(out, &section.title, |out| write_blocks(out, shown))
        }
        SectionKind::Recovery if !level.has_plan => Ok(()),
        SectionKind::Appendix if !level.has_appendix => Ok(()),
        SectionKind::Diagnosis(..)
        | SectionKind::Recovery
        | SectionKind::Nodes
        | SectionKind::Inputs
        | SectionKind::Appendix => write_collapsed(out, &full_title(section), |out| write_blocks(out, &section.blocks)),
        _ => write_section(out, section),
    }
}

fn write_redaction(out: &mut Vec<u8>, ticket: &Ticket) -> io::Result<()> {
    if !ticket.redaction.done {
        return writeln!(out, "*Not redacted: names, addresses and SQL statements appear exactly as logged.*\n");
    }
    let replaced: Vec<String> =
        ticket.redaction.replaced.iter().map(|count| format!("{}: {}", count.what, count.values)).collect();
    let counts = if replaced.is_empty() { "none were found".to_owned() } else { replaced.join(", ") };
    writeln!(out, "*Redacted: each sensitive value is replaced by a consistent pseudonym ({counts}).*\n")
}

/// Writes a collapsed `details` section. Trackers that do not support the element show it expanded.
fn write_collapsed(
    out: &mut Vec<u8>,
    title: &str,
    write: impl FnOnce(&mut Vec<u8>) -> io::Result<()>,
) -> io::Result<()> {
    // Markdown is not processed inside an HTML tag, so the title is escaped as HTML. URLs and mentions are also escaped
    // to prevent autolinking.
    let title = title.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('@', "&#64;");
    let title = title.replace("://", "&#58;//").replace("www.", "www&#46;");
    writeln!(out, "<details>\n<summary>{title}</summary>\n")?;
    write(out)?;
    writeln!(out, "</details>\n")
}

fn write_excerpts(out: &mut Vec<u8>, ticket: &Ticket, max_excerpts: usize) -> io::Result<()> {
    for excerpt in ticket.excerpts.iter().take(max_excerpts) {
        let lines: Vec<String> = excerpt
            .lines
            .iter()
            .map(|line| format!("{}{:>7}  {}", if line.proves.is_empty() { " " } else { ">" }, line.line, line.text))
            .collect();
        writeln!(
            out,
            "{} ({}):\n\n{}\n",
            escape_untrusted(&excerpt.input),
            escape_untrusted(&excerpt.node),
            code_block(&lines.join("\n"))
        )?;
    }
    Ok(())
}

fn write_omissions(out: &mut Vec<u8>, ticket: &Ticket, level: DetailLevel) -> io::Result<()> {
    let diagnoses = ticket.document.diagnoses.len().saturating_sub(level.diagnoses);
    let excerpts = ticket.excerpts.len().saturating_sub(level.excerpts);
    let excerpts = excerpts + ticket.crashes.len().saturating_sub(level.crashes);
    if diagnoses + excerpts == 0 {
        return Ok(());
    }
    writeln!(
        out,
        "*To keep this report short, {diagnoses} diagnoses and {excerpts} excerpts were omitted. The HTML and JSON \
         reports include them.*\n"
    )
}
