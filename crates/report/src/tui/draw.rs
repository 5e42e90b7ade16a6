//! Lays out and draws the screen of the interactive viewer.

use galera_rca_document::Evidence;
use galera_rca_document::headline::VerdictLabel;
use ratatui_core::buffer::Buffer;
use ratatui_core::layout::Rect;

use super::Viewer;
use super::paint::{
    ACCENT, BOLD, DIM, ERROR, HEALTHY, PLAIN, StyledRow, WARNING, draw_rows, take_left, take_top, title_bar,
};
use super::pane::{LogPane, highlight_message};
use crate::summary;

/// On a narrower terminal, the list is hidden while a log has the focus.
const MIN_WIDTH_FOR_LIST_AND_LOG: u16 = 120;

/// If the log area is at least this wide, the peers' logs are shown to the right of the main log instead of below it.
const MIN_WIDTH_FOR_SIDE_BY_SIDE: u16 = 150;

/// Minimum height of a peer's log pane, including its title.
const MIN_PEER_HEIGHT: u16 = 3;

/// The hints in the bottom bar, as comma-separated pairs of key and action.
const LIST_KEY_HINTS: &str =
    "Enter log,p evidence,> symptom,x explain,c copy,r runbook,i details,/ search,Tab node,F follow";
const LOG_KEY_HINTS: &str =
    "Esc list,p evidence,Tab node,/ search,x explain,c copy,r runbook,< cause,> symptom,F follow";
const OVERLAY_KEY_HINTS: &str = "Esc back,j down,k up,Space page";

impl Viewer<'_> {
    /// Draws the whole screen into an empty buffer of any size.
    pub fn draw(&mut self, buffer: &mut Buffer) {
        let mut rest = buffer.area;
        let Rect { width, height, .. } = rest;
        if width < 40 || height < 12 {
            let warning = StyledRow::new("The terminal must be at least 40x12. Press q to quit.", PLAIN);
            let rows = warning.wrap_with_prefix(StyledRow::default(), width.into(), height.into());
            return draw_rows(buffer, rest, &rows);
        }

        self.draw_status(buffer, &mut rest);
        let body_height = rest.height - 1;
        let mut body = take_top(&mut rest, body_height);
        draw_rows(buffer, rest, &[self.bottom_bar(width.into())]);

        if let Some(overlay) = &mut self.overlay {
            let rows = overlay.visible_rows(&self.document, self.topics[self.selected].rank, body);
            return draw_rows(buffer, body, &rows);
        }

        let has_list = !self.log_has_focus || width >= MIN_WIDTH_FOR_LIST_AND_LOG;
        let rows = usize::from(height / 8);
        let advice = self.advice_rows(width, if has_list { rows } else { 0 }, rows);
        let mut panes = take_top(&mut body, body_height - advice.len() as u16);
        draw_rows(buffer, body, &advice);

        if has_list {
            let list_area = take_left(buffer, &mut panes, (width / 4 + 7).min(46));
            self.draw_topic_list(buffer, list_area);
        }
        match &self.external_evidence {
            Some(quote) => draw_rows(buffer, panes, &self.quoted_evidence_rows(quote, panes)),
            None => self.draw_logs(buffer, panes),
        }
    }

    /// Draws the status bar and any outage of the cluster at the top of `area`, and removes their rows from it.
    fn draw_status(&self, buffer: &mut Buffer, area: &mut Rect) {
        let width = usize::from(area.width);
        draw_rows(buffer, take_top(area, 1), &[self.status_bar().truncated(width)]);

        if let Some(outage) = summary::describe_outage(&self.document)
            && !summary::is_cluster_shut_down(&self.document)
        {
            draw_rows(buffer, take_top(area, 1), &[StyledRow::new(&outage, BOLD).truncated(width)]);
        }
    }

    /// Draws the list of topics under its title.
    fn draw_topic_list(&self, buffer: &mut Buffer, mut area: Rect) {
        let title = StyledRow::new("Diagnoses", if self.log_has_focus { BOLD } else { ACCENT.bold() });
        let position = format!("{}/{}", self.selected + 1, self.topics.len());
        let title = title_bar(title, &position, area.width);

        draw_rows(buffer, take_top(&mut area, 1), &[title]);
        draw_rows(buffer, area, &self.list_rows(area.width.into(), area.height.into()));
    }

    fn status_bar(&self) -> StyledRow {
        let document = &self.document;
        let color = match document.headline.label {
            VerdictLabel::Failure => ERROR,
            VerdictLabel::Warning | VerdictLabel::Recovered => WARNING,
            VerdictLabel::Healthy | VerdictLabel::Ok => HEALTHY,
            _ => PLAIN,
        };
        StyledRow::new(&format!(" {} ", document.headline.label.as_str()), color.bold().reversed())
            .with_text(if document.is_fully_read() { " " } else { " incomplete input: " }, WARNING.bold())
            .with_text(&summary::describe_present_groups(document).join("; "), PLAIN)
    }

    /// Returns the bottom row: the prompt if one is open, else the current notice, else as many key hints as fit.
    fn bottom_bar(&self, width: usize) -> StyledRow {
        if let Some(prompt) = &self.prompt {
            let mut row = StyledRow::new(&prompt.prefix.to_string(), ACCENT.bold())
                .with_text(&prompt.text, PLAIN)
                .with_text(" ", PLAIN.reversed());
            row.0.drain(..row.0.len().saturating_sub(width));
            return row;
        }
        if !self.notice.is_empty() {
            return StyledRow::new(&format!(" {} ", self.notice), PLAIN.reversed()).truncated(width);
        }
        if self.overlay.is_some() {
            return key_hints(OVERLAY_KEY_HINTS, width);
        }

        let always = key_hints("? keys,q quit", width);
        let hints = if self.log_has_focus { LOG_KEY_HINTS } else { LIST_KEY_HINTS };
        key_hints(hints, width - always.width() + 1).followed_by(always)
    }

    /// Draws the log with the cursor, and as many peer logs as fit, aligned to the same time.
    fn draw_logs(&mut self, buffer: &mut Buffer, mut area: Rect) {
        let Rect { width, height, .. } = area;
        let (mut peers, is_side_by_side) = (self.visible_peers(), width >= MIN_WIDTH_FOR_SIDE_BY_SIDE);
        let peer_area_height = if is_side_by_side { height } else { height / 2 };
        let hidden_peers = peers.split_off(peers.len().min((peer_area_height / MIN_PEER_HEIGHT).into())).len();
        peers.sort();

        let peer_height = peer_area_height.checked_div(peers.len() as u16).unwrap_or(0);
        let main = match peers.len() as u16 {
            1.. if is_side_by_side => take_left(buffer, &mut area, width / 2 + 5),
            count => take_top(&mut area, height - count * peer_height),
        };

        let (above, page) = self.draw_log(buffer, main, self.cursor.log, hidden_peers);
        (self.cursor.rows_above, self.page_height) = (self.log_has_focus.then_some(above), page);
        for log in peers {
            self.draw_log(buffer, take_top(&mut area, peer_height), log, 0);
        }
    }

    /// Draws one log pane. Returns the number of screen rows above its current line, and the number of log lines shown.
    fn draw_log(&self, buffer: &mut Buffer, mut area: Rect, log: usize, hidden_peers: usize) -> (usize, usize) {
        let (lines, is_main, second) = (&self.logs[log], log == self.cursor.log, self.current_line().whole_second());
        let row = if is_main { self.cursor.row } else { self.aligned_row(log, second) };
        let top = take_top(&mut area, 1);
        let (topic, pattern, form) = (self.selected_topic(), self.pattern.as_ref(), self.line_format);
        let (width, height) = (area.width.into(), area.height.into());
        let pane = LogPane { lines, row, is_main, second, topic, pattern, line_format: form, width, height };
        let line = lines.get(row).unwrap_or_default();
        let position =
            format!(" {}:{}", summary::short_file_name(&self.document, &lines.file_name(line.file)), line.number);
        let style = if is_main && self.log_has_focus { ACCENT.bold() } else { BOLD };
        let title = StyledRow::new(&format!("{} ", log + 1), ACCENT)
            .with_text(lines.log.node_id().name(), style)
            .with_text(&position, DIM);
        draw_rows(buffer, top, &[title_bar(title, &self.pane_status(&pane, hidden_peers), top.width)]);
        let filled = pane.render(self.cursor.rows_above.filter(|_| is_main));
        draw_rows(buffer, area, &filled.rows);
        (filled.rows_above, filled.line_count)
    }

    /// Returns the right part of a pane's title: the time of its line relative to the main pane, its clock offset and
    /// the number of logs not shown.
    fn pane_status(&self, pane: &LogPane<'_>, hidden_peers: usize) -> String {
        let line = pane.lines.get(pane.row).unwrap_or_default();
        let distance_secs =
            line.whole_second().zip(pane.second).map(|(pane_time, main)| (pane_time - main).num_seconds());
        let when = match distance_secs {
            _ if pane.is_main && self.is_following => "following".to_owned(),
            None => "no time".to_owned(),
            _ if pane.is_main => format!("{}{}", line.at.unwrap_or_default().date(), self.document.time_zone_suffix()),
            Some(0) => "same second".to_owned(),
            Some(seconds) => format!("{} {}", format_seconds(seconds), if seconds < 0 { "earlier" } else { "later" }),
        };

        let offset_secs = line.clock_offset_secs;
        let clock = (offset_secs != 0)
            .then(|| format!("time {}{}", if offset_secs < 0 { '-' } else { '+' }, format_seconds(offset_secs)));
        let off = (pane.is_main && !self.hidden_logs.is_empty()).then(|| format!("{} hidden", self.hidden_logs.len()));
        let more = (hidden_peers > 0).then(|| format!("{hidden_peers} more (Tab)"));
        [off, more, clock, Some(when)].into_iter().flatten().collect::<Vec<_>>().join(" · ")
    }

    /// Renders evidence from a file that is not a log. Only the cited line is shown, because the lines around it may
    /// contain passwords.
    fn quoted_evidence_rows(&self, quote: &Evidence, area: Rect) -> Vec<StyledRow> {
        let position = format!(" {}:{}", summary::short_file_name(&self.document, &quote.input), quote.line);
        let mut rows = vec![title_bar(
            StyledRow::new(&quote.node.to_string(), BOLD).with_text(&position, DIM),
            "cited line only",
            area.width,
        )];
        let text = highlight_message(&quote.text, 0, PLAIN, Some(quote), None);
        rows.extend(text.wrap_with_prefix(StyledRow::new("> ", ACCENT.bold()), area.width.into(), area.height.into()));
        rows
    }
}

/// Returns a row with those of the comma-separated `hints` that fit `width`.
fn key_hints(hints: &str, width: usize) -> StyledRow {
    let mut row = StyledRow::default();
    for (key, action) in hints.split(',').filter_map(|hint| hint.split_once(' ')) {
        let hint = StyledRow::new(&format!(" {key}"), ACCENT.bold()).with_text(&format!(" {action} "), DIM);
        if row.width() + hint.width() <= width {
            row = row.followed_by(hint);
        }
    }
    row
}

/// Formats the magnitude of a duration, rounded to one unit.
fn format_seconds(seconds: i64) -> String {
    let units = [(86_400, "d"), (3600, "h"), (60, "min")];
    let (size, unit) = units.into_iter().find(|(size, _)| seconds.abs() >= 2 * size).unwrap_or((1, "s"));
    format!("{} {unit}", (seconds.abs() + size / 2) / size)
}
