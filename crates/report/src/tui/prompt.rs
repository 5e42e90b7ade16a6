//! Handles the viewer's prompt, where the user types a search pattern or a line number or time to go to.

use chrono::{NaiveDate, NaiveDateTime, NaiveTime};
use crossterm::event::KeyCode;
use galera_rca_document::printable::is_invisible;
use regex::bytes::{Regex, RegexBuilder};

use super::Viewer;

/// Number of blocks (about 12 MB) that are searched before the keyboard is checked again.
const BLOCKS_PER_STEP: usize = 128;

/// The input that is being typed in the bottom row.
pub(crate) struct InputPrompt {
    /// `/` for a search, or `:` to go to a line or time.
    pub prefix: char,
    pub text: String,
}

/// A search in progress through the current log. It wraps around at the end.
pub(crate) struct RunningSearch {
    pattern: Regex,
    forward: bool,
    /// The last row that was searched.
    row: usize,
    rows_searched: usize,
}

impl Viewer<'_> {
    /// Runs the next step of the current search. Returns `false` if no search was running.
    pub fn continue_search(&mut self) -> bool {
        let Some(mut search) = self.search.take() else { return false };
        let row_count = self.current_log().last_row() + 1;

        for _ in 0..BLOCKS_PER_STEP {
            let step = if search.forward { 1 } else { row_count - 1 };
            let from = (search.row + step) % row_count;
            let block = self.current_log().search_block(from, &search.pattern);
            let Some((rows, matches)) = block.filter(|_| search.rows_searched < row_count) else {
                let node = self.current_log().log.node_id();
                self.show_notice(&format!("not found in the log of {node}; press Tab for the next node"));
                return true;
            };

            let (next_match, edge) = match search.forward {
                true => (matches.into_iter().find(|row| *row >= from), rows.end - 1),
                false => (matches.into_iter().rfind(|row| *row <= from), rows.start),
            };
            if let Some(row) = next_match {
                let has_wrapped = if search.forward { row <= self.cursor.row } else { row >= self.cursor.row };
                self.show_notice(if has_wrapped { "the search wrapped around" } else { "" });
                self.jump(self.cursor.log, row);
                return true;
            }

            search.row = edge;
            search.rows_searched += edge.abs_diff(from) + 1;
        }

        let percent = search.rows_searched.min(row_count) * 100 / row_count;
        self.show_notice(&format!("searching, {percent}%; press any key to stop"));
        self.search = Some(search);
        true
    }

    pub(super) fn handle_prompt_key(&mut self, code: KeyCode) {
        let Some(mut prompt) = self.prompt.take() else { return };
        match code {
            KeyCode::Enter if prompt.prefix == ':' => return self.go_to(prompt.text.trim()),
            KeyCode::Enter => {
                self.pattern = if prompt.text.is_empty() { self.pattern.take() } else { compile_pattern(&prompt.text) };
                return self.search_again(true);
            }
            KeyCode::Esc => return,
            KeyCode::Backspace if prompt.text.pop().is_none() => return,
            KeyCode::Char(character) if !is_invisible(character) => prompt.text.push(character),
            _ => {}
        }
        self.prompt = Some(prompt);
    }

    pub(super) fn search_again(&mut self, forward: bool) {
        self.start_search(self.pattern.clone(), forward);
    }

    pub(super) fn search_error(&mut self, forward: bool) {
        self.start_search(compile_pattern(r"\[(ERROR|FATAL)\]|(ERROR|FATAL):"), forward);
    }

    fn start_search(&mut self, pattern: Option<Regex>, forward: bool) {
        let Some(pattern) = pattern else {
            return self.show_notice("no search pattern; press / to enter one");
        };
        self.search = Some(RunningSearch { pattern, forward, row: self.cursor.row, rows_searched: 0 });
        self.log_has_focus = true;
        self.continue_search();
    }

    /// Moves the cursor to a line number of the current file, or to a time.
    fn go_to(&mut self, target: &str) {
        let (log, line) = (self.current_log(), self.current_line());
        let row = match target.parse() {
            Ok(number) => log.row_of_line_number(line.file, number),
            Err(_) => parse_time(target, line.at.unwrap_or_default().date()).map(|time| log.row_at_time(time)),
        };
        let Some(row) = row else {
            return self.show_notice("enter a line number or a time, such as 07:48 or 2026-11-24 07:48:40");
        };
        self.jump(self.cursor.log, row);
        self.log_has_focus = true;
    }
}

/// Compiles `text` as a regular expression, or as a literal if it is not a valid one. Matching ignores case unless
/// `text` has an uppercase letter.
fn compile_pattern(text: &str) -> Option<Regex> {
    let is_lower = !text.contains(char::is_uppercase);
    let build = |text: &str| RegexBuilder::new(text).unicode(false).multi_line(true).case_insensitive(is_lower).build();
    build(text).or_else(|_| build(&regex::escape(text))).ok()
}

/// Parses a date and time, a date alone (as midnight) or a time alone (on `default_date`).
fn parse_time(text: &str, default_date: NaiveDate) -> Option<NaiveDateTime> {
    match text.split_once([' ', 'T']) {
        Some((day, time)) => Some(day.parse::<NaiveDate>().ok()?.and_time(time.trim().parse().ok()?)),
        None if text.contains('-') => Some(text.parse::<NaiveDate>().ok()?.and_time(NaiveTime::MIN)),
        None => Some(default_date.and_time(text.parse().ok()?)),
    }
}
