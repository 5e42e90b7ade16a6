//! Lays out the first screen. Its content never depends on the width of the terminal.
//!
//! Facts are always shown. A remark is shown if it fits a terminal of [`REFERENCE_WIDTH`] columns, whatever the real width
//! is, so that everybody who looks at an incident reads the same sentences.

use std::io::{self, Write};

use anstyle::{AnsiColor, Style};
use galera_rca_document::printable::printable;
use galera_rca_rules::schema::Risk;
use textwrap::core::display_width;

use crate::command::wrap_command;
use crate::highlight::bold_marked_text;
use crate::sections::{self, Item, QuotedLine};
use crate::text::{LABEL_WIDTH, TextOptions, diff_style, risk_suffix, wrap};

/// The number of rows up to which remarks are added. A terminal of 24 rows also shows the command above them and the prompt
/// below them.
const MAX_ROWS: usize = 22;

/// The width in columns for which the content is chosen.
pub(crate) const REFERENCE_WIDTH: usize = 80;

const REFERENCE: TextOptions = TextOptions { width: REFERENCE_WIDTH, color: false };

/// Maximum line width in columns. Longer lines are hard to read on any terminal.
const MAX_WIDTH: usize = 120;

/// How much a reader would miss without a paragraph, from the most to the least.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Priority {
    /// Always shown.
    Fact,
    /// A check, or the output that it must have. It is always shown, and takes rows only from what follows here.
    Check,
    /// It helps to interpret a fact.
    Explanation,
    /// It is nearly the same for every incident, or repeats a fact.
    Stock,
}

/// How a text is wrapped and styled.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TextKind {
    Prose,
    /// A step of FIX, which a warning of its risk follows.
    Step(Risk),
    /// A removed or added line, which is never wrapped.
    Diff,
    /// A line of the input, whose decisive words are marked as in [`crate::highlight`].
    Quotation,
    /// A shell command, which is wrapped only where the shell allows it.
    Command,
    /// A line to copy, which may be one of an option file and is never wrapped.
    Verbatim,
    /// Words that link to the recovery steps of a page.
    PlanLink,
}

/// Unescaped text that begins on a row of its own.
pub(super) struct Paragraph {
    /// What precedes the first row, such as `2. `. The other rows are indented by its width.
    pub marker: String,
    pub text: String,
    pub kind: TextKind,
    /// For a quotation, the input that has the line, and its number there.
    pub source: Option<(String, u64)>,
}

impl Paragraph {
    pub(super) fn new(kind: TextKind, marker: impl Into<String>, text: impl Into<String>) -> Self {
        Self { marker: marker.into(), text: text.into(), kind, source: None }
    }

    pub(super) fn prose(text: impl Into<String>) -> Self {
        Self::new(TextKind::Prose, "", text)
    }

    /// Returns a command with the words that introduce it, as in `On node3: command`. They share a row if they fit one.
    pub(super) fn command(lead_in: &str, run: &str) -> Vec<Self> {
        if fits_one_row(lead_in, run) {
            return vec![Self::new(TextKind::Command, format!("{lead_in} "), run)];
        }
        vec![Self::prose(lead_in), Self::new(TextKind::Command, "", run)]
    }

    /// Returns the same content for Markdown and HTML, which do their own wrapping and escaping.
    fn into_items(self) -> Vec<Item<'static>> {
        let Self { marker, text, kind, source } = self;
        let marker = marker.trim_start();
        let number = marker.strip_suffix(". ").and_then(|digits| digits.parse().ok());
        let numbered_lead_in = marker.split_once(". ").and_then(|(digits, words)| Some((digits.parse().ok()?, words)));
        vec![match kind {
            TextKind::Step(risk) if number.is_some() => Item::Step(number, text, risk),
            TextKind::Step(risk) => Item::Step(None, format!("{marker}{text}"), risk),
            TextKind::Prose if number.is_some() => Item::Step(number, text, Risk::None),
            TextKind::Prose if marker == "- " => Item::Entry(text),
            TextKind::Prose => Item::Text(format!("{marker}{text}")),
            TextKind::Quotation => {
                Item::Quotation(vec![QuotedLine { text: bold_marked_text(vec![text], false).concat(), source }])
            }
            TextKind::Diff => Item::Quotation(vec![QuotedLine { text, source }]),
            TextKind::PlanLink => Item::PlanLink(text),
            TextKind::Command | TextKind::Verbatim if marker.is_empty() => Item::Command(text),
            TextKind::Command if let Some((number, words)) = numbered_lead_in => {
                return vec![Item::Step(Some(number), words.trim_end().to_owned(), Risk::None), Item::Command(text)];
            }
            TextKind::Command | TextKind::Verbatim => return vec![Item::Lead(marker.to_owned()), Item::Command(text)],
        }]
    }

    /// Returns the escaped and styled rows to the right of the label.
    fn rows(&self, options: TextOptions) -> Vec<String> {
        let marker = printable(self.marker.as_bytes());
        let (indent, text) = (display_width(&marker), printable(self.text.as_bytes()));
        let width = options.width.min(MAX_WIDTH).saturating_sub(LABEL_WIDTH + indent);
        // In a narrow terminal, a command would have no room beside the words that introduce it.
        if self.kind == TextKind::Command && !marker.trim().is_empty() && display_width(&text) > width {
            let (lead_in, command) = (Self::prose(self.marker.trim_end()), Self::new(self.kind, "", &*self.text));
            return [lead_in.rows(options), command.rows(options)].concat();
        }

        let as_command = |row: &String| options.paint(AnsiColor::Cyan.on_default(), row);
        let rows = match self.kind {
            TextKind::Prose | TextKind::PlanLink => wrap(&text, width),
            TextKind::Step(risk) => wrap(&(text + &risk_suffix(risk)), width),
            TextKind::Diff => vec![options.paint(diff_style(&text), &text)],
            TextKind::Quotation => bold_marked_text(wrap(&text, width), options.color),
            TextKind::Command => wrap_command(&text, width).iter().map(as_command).collect(),
            TextKind::Verbatim => vec![as_command(&text)],
        };
        let margin = " ".repeat(indent);
        let margins = std::iter::once(&marker).chain(std::iter::repeat(&margin));
        margins.zip(rows).map(|(margin, row)| format!("{margin}{row}")).collect()
    }
}

/// Returns whether a command fits on the row of the words that introduce it.
pub(super) fn fits_one_row(lead_in: &str, run: &str) -> bool {
    LABEL_WIDTH + display_width(lead_in) + 1 + display_width(run) <= REFERENCE_WIDTH
}

/// Paragraphs that are shown or left out together.
struct Block {
    label: &'static str,
    priority: Priority,
    paragraphs: Vec<Paragraph>,
}

impl Block {
    fn is_remark(&self) -> bool {
        self.priority > Priority::Check
    }

    fn height(&self) -> usize {
        let rows = self.paragraphs.iter().flat_map(|paragraph| paragraph.rows(REFERENCE));
        rows.map(|row| (LABEL_WIDTH + display_width(&row)).div_ceil(REFERENCE_WIDTH)).sum()
    }
}

/// The first screen under construction.
pub(super) struct ScreenLayout {
    label: &'static str,
    style: Style,
    headline: String,
    blocks: Vec<Block>,
}

impl ScreenLayout {
    /// Creates a screen that begins with `label` in `style`, and the unescaped `headline`.
    pub(super) fn new(label: &'static str, style: Style, headline: String) -> Self {
        Self { label, style, headline, blocks: Vec::new() }
    }

    /// Appends paragraphs without the blank ones. Consecutive paragraphs with the same label show it only once.
    pub(super) fn add(&mut self, label: &'static str, priority: Priority, mut paragraphs: Vec<Paragraph>) {
        paragraphs.retain(|paragraph| !paragraph.text.trim().is_empty());
        self.blocks.push(Block { label, priority, paragraphs });
    }

    /// Appends one paragraph of prose, unless it is blank.
    pub(super) fn add_text(&mut self, label: &'static str, priority: Priority, text: impl Into<String>) {
        self.add(label, priority, vec![Paragraph::prose(text)]);
    }

    /// Returns whether the facts and the check fit the terminal.
    pub(super) fn has_room(&self) -> bool {
        let needed = self.blocks.iter().filter(|block| !block.is_remark());
        self.headline_rows(REFERENCE).len() + needed.map(Block::height).sum::<usize>() <= MAX_ROWS + 1
    }

    /// Returns whether each remark fits, in the order of the screen.
    pub(super) fn select_remarks(&self) -> Vec<bool> {
        let (remarks, needed): (Vec<_>, Vec<_>) = self.blocks.iter().partition(|block| block.is_remark());
        let mut rows = self.headline_rows(REFERENCE).len() + needed.into_iter().map(Block::height).sum::<usize>();

        let mut by_priority = Vec::from_iter(remarks.into_iter().enumerate());
        by_priority.sort_by_key(|(_, block)| block.priority);
        let mut shown = vec![false; by_priority.len()];
        for (index, block) in by_priority {
            if rows + block.height() <= MAX_ROWS {
                rows += block.height();
                shown[index] = true;
            }
        }
        shown
    }

    /// Removes the remarks that a result of [`Self::select_remarks`] leaves out.
    pub(super) fn retain_remarks(&mut self, shown: &[bool]) {
        let mut shown = shown.iter();
        self.blocks.retain(|block| !block.is_remark() || shown.next() != Some(&false));
    }

    /// Returns one field for each label. The headline is not among them.
    pub(super) fn into_fields(self) -> Vec<sections::Block<'static>> {
        let mut fields = Vec::new();
        for block in self.blocks.into_iter().filter(|block| !block.paragraphs.is_empty()) {
            let mut items = Vec::from_iter(block.paragraphs.into_iter().flat_map(Paragraph::into_items));
            items.dedup_by(|later, earlier| match (earlier, later) {
                (Item::Quotation(lines), Item::Quotation(more)) => {
                    lines.append(more);
                    true
                }
                (Item::Command(lines), Item::Command(line)) => {
                    lines.extend(["\n", line]);
                    true
                }
                _ => false,
            });
            match fields.last_mut() {
                Some(sections::Block::Field(label, earlier)) if label == block.label => earlier.extend(items),
                _ => fields.push(sections::Block::Field(block.label.to_owned(), items)),
            }
        }
        fields
    }

    /// Prints the screen.
    pub(super) fn write(&self, out: &mut dyn Write, options: TextOptions) -> io::Result<()> {
        self.headline_rows(options).iter().try_for_each(|row| writeln!(out, "{row}"))?;
        let mut previous_label = None;
        for block in &self.blocks {
            for row in block.paragraphs.iter().flat_map(|paragraph| paragraph.rows(options)) {
                let label = if previous_label.replace(block.label) == Some(block.label) { "" } else { block.label };
                writeln!(out, "{}{row}", options.paint(Style::new().bold(), &format!("{label:LABEL_WIDTH$}")))?;
            }
        }
        Ok(())
    }

    fn headline_rows(&self, options: TextOptions) -> Vec<String> {
        let rows = Paragraph::prose(&*self.headline).rows(options);
        options.format_verdict(self.style, self.label, &rows)
    }
}
