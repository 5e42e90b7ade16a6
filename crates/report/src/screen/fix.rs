//! Adds FIX: the first steps of the plan with their commands, and where to go on.

use super::layout::Priority::{Explanation, Fact, Stock};
use super::layout::{Paragraph, TextKind, fits_one_row};
use super::{FirstScreen, Placement};
use crate::text::risk_suffix;
use galera_rca_document::Document;
use galera_rca_document::invocation::Inputs;
use galera_rca_document::node_status::NodeStatus;
use galera_rca_plan::{Action, FixOutline, OutlineItem, Pause, WayOut};
use galera_rca_rules::schema::Risk;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;

/// More of the steps that follow a pause are shown as a list.
const MAX_STEPS_IN_PARAGRAPH: usize = 2;

impl FirstScreen<'_> {
    /// Returns the words that precede a FIX which is only advice, and otherwise an empty string.
    pub(super) fn introduce_advice(&self) -> &'static str {
        let introduction = "All nodes are in service. Change one node at a time, and wait for Synced.";
        if self.document.has_only_advice() { introduction } else { "" }
    }

    /// Adds the outline of the recovery plan. `lead_in` precedes it.
    pub(super) fn add_fix(&mut self, lead_in: &str) {
        let Some(fix) = &self.document.fix else { return };
        self.layout.add_text("FIX", Fact, lead_in);

        for (number, items) in fix.number(fix.first_items()) {
            if items.iter().all(|item| is_postponed(fix, item)) {
                continue;
            }
            let margin = " ".repeat(number.len());
            let mut marker = number;
            for (text, risk, item) in describe_fix_step(items) {
                let marker = std::mem::replace(&mut marker, margin.clone());
                match &item.lines[..] {
                    [command] if text.ends_with(':') && fits_one_row(&format!("{marker}{text}"), command) => {
                        self.layout.add("FIX", Fact, Paragraph::command(&format!("{marker}{text}"), command));
                    }
                    _ => {
                        self.layout.add("FIX", Fact, vec![Paragraph::new(TextKind::Step(risk), marker, text)]);
                        self.add_fix_lines(item, &margin);
                    }
                }
                self.layout.add(
                    "FIX",
                    Explanation,
                    vec![Paragraph::new(TextKind::Prose, &*margin, &*item.explanation)],
                );
            }
        }
        // The runbook lists the repairs of the next plan.
        for item in fix.items.iter().filter(|item| is_postponed(fix, item)) {
            self.layout.add("FIX", Explanation, vec![Paragraph::new(TextKind::Prose, "Later: ", item.summary())]);
        }
        match &fix.pause {
            Some(pause) => self.add_outlook(pause),
            None => self.add_way_out(fix),
        }
        self.add_way_without_hosts(fix);
    }

    /// Says how to continue if the hosts that could not be reached are lost, unless a step has said that.
    fn add_way_without_hosts(&mut self, fix: &FixOutline) {
        let option =
            |node: &NodeId| format!("--without {}", crate::summary::node_in_command(self.document, node.name()));
        let options = Vec::from_iter(fix.unreached_hosts.iter().map(option)).join(" ");
        let mut shown = fix.first_items().iter().chain(fix.pause.iter().flat_map(|pause| &pause.outlook));
        if !options.is_empty() && !shown.any(|item| item.text.contains("--without")) {
            let text =
                format!("If {} stays down, get the runbook with `{options}`.", format_name_list(&fix.unreached_hosts));
            self.layout.add_text("FIX", Fact, text);
        }
    }

    /// Adds what the runbook does after a `pause`, and the command that prints it.
    fn add_outlook(&mut self, pause: &Pause) {
        let mut text = (if pause.after == 0 { "Follow the runbook." } else { "Then follow the runbook." }).to_owned();
        if !pause.outlook.is_empty() {
            text += " Among its steps:";
        }
        // A few short steps are worth no rows of their own.
        let is_list = pause.outlook.len() > MAX_STEPS_IN_PARAGRAPH;
        for item in &pause.outlook {
            let risk = if item.risk == Risk::Low { Risk::None } else { item.risk };
            let step = format!("{}{}", item.text, risk_suffix(risk));
            if is_list {
                self.layout.add_text("FIX", Fact, std::mem::take(&mut text));
                self.layout.add("FIX", Fact, vec![Paragraph::new(TextKind::Prose, "- ", step)]);
            } else {
                text = format!("{text} {step}");
            }
            if has_lines(item) {
                self.layout.add_text("FIX", Fact, std::mem::take(&mut text).trim_start());
                self.add_fix_lines(item, "  ");
            }
        }
        self.add_runbook_command(text.trim_start(), false);
    }

    /// Adds the command for the runbook after `lead_in`, with which it may share a row.
    fn add_runbook_command(&mut self, lead_in: &str, may_share_row: bool) {
        let document = self.document;
        let command = match document.comparison {
            Some(_) => "galera-rca compare --runbook".to_owned(),
            None => document.invocation.runbook(""),
        };
        let is_piped = matches!(document.invocation.inputs, Inputs::Piped(_));
        let paragraphs = match (may_share_row, is_piped) {
            _ if matches!(self.placement, Placement::AbovePlan { .. }) => {
                vec![Paragraph::prose(lead_in), Paragraph::new(TextKind::PlanLink, "", "The recovery steps")]
            }
            (true, true) => Paragraph::command(&format!("Save the input to a FILE. {lead_in}"), &command),
            (true, false) => Paragraph::command(lead_in, &command),
            (false, _) => {
                let text = format!("{lead_in}{}", if is_piped { " Save the input to a FILE, and run:" } else { "" });
                vec![Paragraph::prose(text.trim_start()), Paragraph::new(TextKind::Command, "", command)]
            }
        };
        self.layout.add("FIX", Fact, paragraphs);
        self.refers_to_runbook = true;
    }

    /// Adds the one command for a reader who cannot go on with the steps of FIX.
    fn add_way_out(&mut self, fix: &FixOutline) {
        match &fix.way_out {
            Some(way_out @ WayOut::Collect { run, .. }) => {
                self.layout.add("FIX", Fact, Paragraph::command(way_out.lead_in(), run));
            }
            Some(way_out @ WayOut::Runbook) => self.add_runbook_command(way_out.lead_in(), true),
            None => {}
        }
    }

    /// Adds the diff, the commands and the option lines of one item of FIX, each after `margin`.
    fn add_fix_lines(&mut self, item: &OutlineItem, margin: &str) {
        let has_runbook = self.has_logs();
        let (commands, options) = item.lines.split_at(item.command_count.min(item.lines.len()));

        self.layout.add("FIX", Fact, indent_lines(TextKind::Diff, margin, &item.diff));
        self.layout.add("FIX", Fact, indent_lines(TextKind::Command, margin, commands));
        self.layout.add("FIX", Fact, indent_lines(TextKind::Verbatim, margin, options));

        let Some(node) = item.recommended.as_ref().filter(|_| has_runbook) else { return };
        if self.placement == (Placement::AbovePlan { has_next_plan: true }) {
            let link = Paragraph::new(TextKind::PlanLink, margin, format!("The steps that keep the data of {node}"));
            self.layout.add("FIX", Fact, vec![link]);
        } else {
            let command = self
                .document
                .invocation
                .runbook(&format!("--keep {}", crate::summary::node_in_command(self.document, node.name())));
            self.layout.add("FIX", Fact, indent_lines(TextKind::Command, margin, &[command]));
        }
    }

    /// Adds which node to bootstrap, or why none can be chosen, if the whole cluster is down.
    pub(super) fn add_bootstrap_advice(&mut self) {
        let Some(advice) = &self.document.bootstrap else { return };
        // A node is only advised if the state files show that the servers stopped, even though a log may end earlier.
        let state = |node: &NodeStatus| if advice.node.is_some() { node.state } else { node.displayed_state() };
        let mut items = fix_items(self.document);
        // State files alone give no node a state, and the screen then has no FIX.
        let is_in_fix = !self.document.now.is_empty()
            && items.any(|item| {
                matches!(item.action, Action::Bootstrap | Action::Start | Action::Wait) || item.recommended.is_some()
            });
        if is_in_fix || self.document.now.iter().any(|node| state(node).is_available()) {
            return;
        }

        let (answer, details) = advice.sentences();
        self.layout.add_text("BOOTSTRAP", Fact, answer);
        self.layout.add_text("BOOTSTRAP", Stock, details);
    }
}

/// Splits one numbered step of FIX after each item that has lines. Returns the text and the risk of each part, with its last
/// item. A low risk is omitted, so that the others stand out.
pub(crate) fn describe_fix_step(items: &[OutlineItem]) -> Vec<(String, Risk, &OutlineItem)> {
    let mut parts = Vec::new();
    for part in items.split_inclusive(has_lines) {
        let risk = part.iter().map(|item| item.risk).max().filter(|risk| *risk != Risk::Low);
        let text = Vec::from_iter(part.iter().map(|item| item.text.as_str())).join(" ");
        parts.extend(part.last().map(|last| (text, risk.unwrap_or(Risk::None), last)));
    }
    parts
}

/// Returns whether rows to copy follow the text of an item.
fn has_lines(item: &OutlineItem) -> bool {
    !item.lines.is_empty() || !item.diff.is_empty() || item.recommended.is_some()
}

/// Returns whether `item` is a repair that must wait for the next plan.
fn is_postponed(fix: &FixOutline, item: &OutlineItem) -> bool {
    item.number == 0 && fix.items.len() > 1
}

/// Iterates over the items of FIX.
pub(super) fn fix_items(document: &Document) -> impl Iterator<Item = &OutlineItem> {
    document.fix.iter().flat_map(|fix| &fix.items)
}

/// Returns a paragraph for each line, after `margin`.
fn indent_lines(kind: TextKind, margin: &str, lines: &[String]) -> Vec<Paragraph> {
    lines.iter().map(|line| Paragraph::new(kind, margin, line)).collect()
}
