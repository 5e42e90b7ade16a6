//! Handles key presses in the interactive viewer.

use crossterm::event::KeyCode::{
    self, BackTab, Char, Down, End, Enter, Esc, Home, Left, PageDown, PageUp, Right, Tab, Up,
};
use crossterm::event::{KeyEvent, KeyModifiers};
use galera_rca_document::printable::printable;

use super::overlay::{OverlayContent, TextOverlay};
use super::prompt::InputPrompt;
use super::{CitationIndex, Viewer};
use crate::explain;

/// Number of columns that one key press scrolls horizontally.
const HORIZONTAL_SCROLL_STEP: usize = 24;

/// An action that the viewer asks its caller to perform on the terminal.
#[derive(Debug, PartialEq, Eq)]
pub enum TerminalRequest {
    Quit,
    Suspend,
    Repaint,
    /// Copy this text to the clipboard.
    Copy(String),
}

impl Viewer<'_> {
    /// Handles one key press, and cancels any running search. Returns the action that the caller must perform, if any.
    pub fn handle_key(&mut self, key: KeyEvent) -> Option<TerminalRequest> {
        let was_searching = self.search.take().is_some();
        self.has_received_key = true;
        self.notice.clear();

        // When Esc and another key arrive together, as over a slow connection, the terminal reports Alt with that key.
        if key.modifiers.contains(KeyModifiers::ALT) {
            self.handle_key(Esc.into());
        }

        let code = match (key.modifiers.contains(KeyModifiers::CONTROL), key.code) {
            (false, code) => code,
            (true, Char('c')) if was_searching => return None,
            (true, Char('c' | 'u')) if self.prompt.is_some() => Esc,
            (true, Char('c')) => return Some(TerminalRequest::Quit),
            (true, Char('z')) => return Some(TerminalRequest::Suspend),
            (true, Char('l')) => return Some(TerminalRequest::Repaint),
            (true, Char('h')) => KeyCode::Backspace,
            (true, Char('j')) => Enter,
            (true, code @ Char('f' | 'b' | 'd' | 'u')) if self.prompt.is_none() => code,
            (true, _) => return None,
        };

        match code {
            _ if self.prompt.is_some() => self.handle_prompt_key(code),
            Char('c') => return self.copy("the command", &self.selected_topic().command.clone()),
            _ if self.overlay.is_some() => self.handle_overlay_key(code),
            Char('y') => return self.copy_line(),
            Char('q') => return Some(TerminalRequest::Quit),
            Esc if was_searching => {}
            _ => self.handle_pane_key(code),
        }
        None
    }

    fn handle_overlay_key(&mut self, code: KeyCode) {
        let Some(overlay) = &mut self.overlay else { return };
        match scroll_amount(code, overlay.height) {
            Some(rows) => overlay.top = overlay.top.saturating_add_signed(rows),
            None if matches!(code, Esc | Enter | Char('q' | 'x' | 'r' | 'i' | '?')) => self.overlay = None,
            None => {}
        }
    }

    fn handle_pane_key(&mut self, code: KeyCode) {
        match code {
            Enter | Right | Char('l') if !self.log_has_focus => self.log_has_focus = true,
            Enter => self.scroll(1),
            Right | Char('l') => self.line_format.horizontal_offset += HORIZONTAL_SCROLL_STEP,
            Left | Char('h') if self.line_format.horizontal_offset > 0 => {
                self.line_format.horizontal_offset -= HORIZONTAL_SCROLL_STEP
            }
            Esc | Left | Char('h') => (self.log_has_focus, self.line_format.horizontal_offset) = (false, 0),
            Char('J') => self.select(self.selected + 1),
            Char('K') => self.select(self.selected.saturating_sub(1)),
            Char('p' | ']') => self.next_evidence(true),
            Char('P' | '[') => self.next_evidence(false),
            Char('>') => self.next_consequence(),
            Char('<') => self.go_to_cause(),
            Tab => self.switch_to_log(self.visible_peers().first().copied()),
            BackTab => self.switch_to_log(self.visible_peers().last().copied()),
            Char('0') if self.hidden_logs.is_empty() => self.hidden_logs = self.visible_peers().into_iter().collect(),
            Char('0') => self.hidden_logs.clear(),
            Char(digit @ '1'..='9') => self.toggle_log(digit as usize - '1' as usize),
            Char(lead @ ('/' | ':')) => self.prompt = Some(InputPrompt { prefix: lead, text: String::new() }),
            Char(letter @ ('n' | 'N')) => self.search_again(letter == 'n'),
            Char(letter @ ('e' | 'E')) => self.search_error(letter == 'e'),
            Char('w') => self.line_format.wraps ^= true,
            Char('t') => self.line_format.is_raw ^= true,
            Char('F') if self.is_following => self.is_following = false,
            Char('F') => {
                self.jump(self.cursor.log, usize::MAX);
                (self.is_following, self.log_has_focus) = (true, true);
            }
            Char('x') => self.explain_line(),
            Char('r') if self.selected_topic().rank.is_none() => {
                self.show_notice("select a diagnosis to see its runbook")
            }
            Char('r') => self.overlay = Some(TextOverlay::new(OverlayContent::Runbook)),
            Char('i') => self.overlay = Some(TextOverlay::new(OverlayContent::Details)),
            Char('?') | KeyCode::F(1) => self.overlay = Some(TextOverlay::new(OverlayContent::Keys)),
            _ => match scroll_amount(code, self.page_height) {
                Some(rows) if self.log_has_focus => self.scroll(rows),
                Some(rows) => self.select(self.selected.saturating_add_signed(rows)),
                None => {}
            },
        }
    }

    /// Moves the cursor by `rows`. A single step moves it within the pane. A larger step scrolls the text and keeps the
    /// cursor's screen position.
    fn scroll(&mut self, rows: isize) {
        let above =
            self.cursor.rows_above.map(|above| if rows.abs() == 1 { above.saturating_add_signed(rows) } else { above });
        self.jump(self.cursor.log, self.cursor.row.saturating_add_signed(rows));
        self.cursor.rows_above = above;
    }

    /// Moves to the next or previous evidence line of the selected topic, wrapping around.
    fn next_evidence(&mut self, forward: bool) {
        let next = match (self.citation, self.selected_topic().evidence.len()) {
            (_, 0) => return self.show_notice("this entry has no evidence lines"),
            (CitationIndex::Evidence(index), count) => (index + if forward { 1 } else { count - 1 }) % count,
            (CitationIndex::Consequence(_), _) => 0,
        };
        self.go_to_citation(CitationIndex::Evidence(next));
    }

    /// Moves to the next symptom that is folded under the diagnosis, or after the last one to the next diagnosis of the
    /// same incident.
    fn next_consequence(&mut self) {
        let next = if let CitationIndex::Consequence(index) = self.citation { index + 1 } else { 0 };
        let root = self.selected_topic().root_rank;
        if next < self.selected_topic().consequences.len() {
            self.go_to_citation(CitationIndex::Consequence(next));
        } else if root.is_some() && self.topics.get(self.selected + 1).is_some_and(|below| below.root_rank == root) {
            self.select(self.selected + 1);
        } else {
            self.show_notice("no more symptoms; press < to return to the cause");
        }
    }

    /// Moves from a symptom back to its diagnosis, or from a diagnosis to the root cause of its incident.
    fn go_to_cause(&mut self) {
        let root =
            self.topics.iter().position(|topic| topic.rank.is_some() && topic.rank == self.selected_topic().root_rank);
        self.select(root.filter(|_| matches!(self.citation, CitationIndex::Evidence(_))).unwrap_or(self.selected));
    }

    /// Moves the cursor to the same time in another log.
    fn switch_to_log(&mut self, log: Option<usize>) {
        let Some(log) = log else { return self.show_notice("no other log is visible") };
        let follows = self.is_following;
        self.jump(log, self.aligned_row(log, self.current_line().whole_second()));
        self.is_following = follows;
    }

    /// Hides or shows a log. If it has the cursor, the cursor moves to another log first.
    fn toggle_log(&mut self, log: usize) {
        let Some(node) = self.logs.get(log).map(|lines| lines.log.node_id()) else { return };
        if log == self.cursor.log {
            self.switch_to_log(self.visible_peers().first().copied());
        }
        if log != self.cursor.log && !self.hidden_logs.remove(&log) {
            self.hidden_logs.insert(log);
            self.show_notice(&format!("{node} is hidden; press {} to show it", log + 1));
        }
    }

    fn explain_line(&mut self) {
        let record = self.current_log().record_text(self.cursor.row);
        if self.external_evidence.is_some() || record.trim().is_empty() {
            return self.show_notice("there is no log line under the cursor");
        }
        let mut explanation = explain::explain_text(self.scanner, record.as_bytes());
        explanation.messages.iter_mut().for_each(|message| self.keep_diagnosed_meanings(&mut message.meanings));
        self.overlay = Some(TextOverlay::new(OverlayContent::Explanation(explanation)));
    }

    /// Keeps only the rules of the selected diagnosis and its symptoms, if it cites the current line. A line alone can
    /// match several rules, and the others would contradict the analysis.
    fn keep_diagnosed_meanings(&self, meanings: &mut Vec<explain::MessageMeaning>) {
        let (number, input) = (self.current_line().number, self.current_log().file_name(self.current_line().file));
        let is_cited =
            self.selected_topic().citations().any(|evidence| evidence.line == number && evidence.input == input);
        let selected = self
            .document
            .diagnoses
            .iter()
            .find(|diagnosis| is_cited && Some(diagnosis.rank) == self.selected_topic().rank);
        let Some(diagnosis) = selected else { return };

        let is_diagnosed =
            |rule: &String| *rule == diagnosis.rule || diagnosis.explains.iter().any(|symptom| symptom.rule == *rule);
        if meanings.iter().any(|meaning| meaning.rule.as_ref().is_some_and(is_diagnosed)) {
            meanings.retain(|meaning| meaning.rule.as_ref().is_none_or(is_diagnosed));
            meanings.iter_mut().for_each(|meaning| meaning.needs_more = false);
            let main_index = meanings.iter().position(|meaning| meaning.rule.as_ref() == Some(&diagnosis.rule));
            meanings[..=main_index.unwrap_or(0)].rotate_right(1);
        }
    }

    /// Requests that the line under the cursor be copied, or the quoted evidence if it is shown in place of the logs.
    fn copy_line(&mut self) -> Option<TerminalRequest> {
        let text = match &self.external_evidence {
            Some(quote) => quote.text.clone(),
            None => self.current_line().text,
        };
        self.copy("the line", &text)
    }

    /// Requests that `text` be copied. It has no trailing newline, so pasting it into a shell does not run it.
    fn copy(&mut self, description: &str, text: &str) -> Option<TerminalRequest> {
        if text.is_empty() {
            self.show_notice("nothing to copy; press i for details");
            return None;
        }
        self.show_notice(&format!("copied {description}, if the terminal allows it (OSC 52)"));
        Some(TerminalRequest::Copy(text.lines().map(|line| printable(line.as_bytes())).collect::<Vec<_>>().join("\n")))
    }
}

/// Returns the number of rows by which a `less` navigation key scrolls, or `None` for any other key.
fn scroll_amount(code: KeyCode, page_height: usize) -> Option<isize> {
    let page_height = page_height.max(2).cast_signed();
    Some(match code {
        Down | Char('j') => 1,
        Up | Char('k') => -1,
        PageDown | Char(' ' | 'f') => page_height - 1,
        PageUp | Char('b') => 1 - page_height,
        Char('d') => page_height / 2,
        Char('u') => -page_height / 2,
        End | Char('G') => isize::MAX,
        Home | Char('g') => -isize::MAX,
        _ => return None,
    })
}
