//! Fits a line of the input to a few rows of the first screen.

use super::REFERENCE_WIDTH;
use super::layout::{Paragraph, TextKind};
use crate::highlight::HighlightedMessage;
use crate::text::{LABEL_WIDTH, wrap};
use galera_rca_document::printable::truncate_chars;

/// Limits the file name and the line number of a quotation.
const MAX_PLACE_CHARS: usize = 48;

/// Quotes the message at an input and a line number after its citation, `place`. `label` precedes the message. The message
/// is shortened to `min_rows`, or to the rows that its decisive words need.
pub(super) fn quote(
    marker: &str,
    (input, line): (&str, u64),
    place: &str,
    label: &str,
    message: &HighlightedMessage,
    min_rows: usize,
) -> Paragraph {
    const MAX_ROWS: usize = 5;
    const MARGIN: usize = LABEL_WIDTH + "1. | ".len();
    let start = place.char_indices().nth_back(MAX_PLACE_CHARS);
    let place = start.map_or(place.to_owned(), |(at, _)| format!("…{}", &place[at..]));
    let full_text = |text: &str| format!("{place}  {label}{text}");
    let height = |text: &str| wrap(&full_text(text), REFERENCE_WIDTH - MARGIN).len();
    let rows = height(&message.decisive_only()).clamp(min_rows, MAX_ROWS);
    let text = full_text(&message.shorten_to_fit(|text| height(text) <= rows));
    let paragraph = Paragraph::new(TextKind::Quotation, marker, truncate_chars(&text, MAX_ROWS * REFERENCE_WIDTH));
    Paragraph { source: Some((input.to_owned(), line)), ..paragraph }
}
