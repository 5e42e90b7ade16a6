//! The ticket as one HTML page that needs nothing else: no network, and no script for reading.

mod anchors;
mod diagnosis;
mod first;
mod picture;
mod tables;
pub(super) mod words;

use std::io::{self, Write};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use maud::{DOCTYPE, Markup, PreEscaped, html};
use sha2::{Digest, Sha256};

use crate::report::ticket::Ticket;
use anchors::Anchors;

const STYLE: &str = include_str!("page.css");
const SCRIPT: &str = include_str!("page.js");

/// Writes the page.
///
/// # Errors
/// Writing fails.
pub fn write(out: &mut impl Write, ticket: &Ticket) -> io::Result<()> {
    out.write_all(page(ticket).into_string().as_bytes())
}

fn page(ticket: &Ticket) -> Markup {
    let document = &ticket.document;
    let title = document.diagnoses.first().map_or_else(|| words::nothing_found(document), |one| one.title.as_str());
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta http-equiv="Content-Security-Policy" content=(policy());
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="referrer" content="no-referrer";
                title { (title) " - Galera diagnosis" }
                style { (PreEscaped(STYLE)) }
            }
            body {
                (first::first_screen(ticket))
                main { (body(ticket)) }
                footer {
                    "Made by " (document.tool.name) " " (document.tool.version) " with " (document.tool.rules) " rules."
                    @if !ticket.redaction.replaced.is_empty() { " Replaced: " (first::replaced(&ticket.redaction)) "." }
                }
                script { (PreEscaped(SCRIPT)) }
            }
        }
    }
}

fn body(ticket: &Ticket) -> Markup {
    let document = &ticket.document;
    let anchors = Anchors::of(ticket);
    html! {
        h2 #timeline { "What happened" (document.clock()) }
        @if let Some(picture) = picture::picture(document, &anchors) {
            div.scroll tabindex="0" role="region" aria-label="Timeline" { (picture) }
            (legend())
        }
        (tables::story(document))
        @if !document.diagnoses.is_empty() {
            h2 #diagnoses { "Diagnoses" }
            @for one in &document.diagnoses { (diagnosis::diagnosis(ticket, one, &anchors)) }
        }
        @if let Some(bootstrap) = &document.bootstrap { h2 #bootstrap { "Bootstrap" } p { (bootstrap.sentence()) } }
        (tables::incidents(document))
        (tables::missing(document))
        (tables::unexplained(document))
        (tables::nodes(document))
        (tables::inputs(ticket))
    }
}

/// What colours and shapes mean.
fn legend() -> Markup {
    html! {
        ul.legend {
            @for state in ["starting", "joiner", "joined", "synced", "donor"] { li { i.(state) {} (state) } }
            li { i.lost {} "not primary" }
            li { "dot: a view, with its number of members" }
            li { "arrow: a state transfer" }
            li { "number: a diagnosis" }
        }
    }
}

/// Nothing is loaded, and only the page's own style and script count: what a log brings stays text.
fn policy() -> String {
    let hash = |text: &str| STANDARD.encode(Sha256::digest(text.as_bytes()));
    format!(
        "default-src 'none'; style-src 'sha256-{}'; script-src 'sha256-{}'; base-uri 'none'; form-action 'none'",
        hash(STYLE),
        hash(SCRIPT)
    )
}
