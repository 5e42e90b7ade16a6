//! Renders the result of the `explain` command for a terminal.

use std::io::{self, Write};

use anstyle::{AnsiColor, Style};
use galera_rca_rules::tables::GlossaryEntry;

use crate::explain::{
    ExplainedCheck, ExplainedMessage, Explanation, MessageMeaning, Normality, ReferenceEntry, RelatedMessage,
    SimilarMessage,
};
use crate::labels::severity_label;
use crate::text::{TextOptions, TextWriter, risk_suffix, severity_style};

/// With the line that names `--full` and a prompt, a summary fills a terminal of 24 rows.
const MAX_SUMMARY_LINES: usize = 22;

/// The number of diagnoses that a summary lists for a line that proves none of them.
const MAX_POSSIBLE_DIAGNOSES: usize = 3;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Detail {
    Summary,
    Full,
}

/// Writes the glossary entry, the reference entries, the explained messages and the names that were not found.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write(out: &mut dyn Write, answer: &Explanation, options: TextOptions) -> io::Result<()> {
    write_parts(out, answer, options, Detail::Full)
}

fn write_parts(out: &mut dyn Write, answer: &Explanation, options: TextOptions, detail: Detail) -> io::Result<()> {
    let mut page = TextWriter { out, options };
    let mut is_first = true;
    let mut separate = |page: &mut TextWriter<'_>| {
        if std::mem::take(&mut is_first) { Ok(()) } else { page.write_blank_line() }
    };

    if let Some(concept) = answer.concept {
        separate(&mut page)?;
        page.write_concept(concept)?;
    }
    for entry in &answer.entries {
        separate(&mut page)?;
        page.write_entry(entry, detail)?;
    }

    for message in &answer.messages {
        separate(&mut page)?;
        match detail {
            Detail::Full => page.write_message(message)?,
            Detail::Summary => page.write_message_summary(message)?,
        }
    }

    for sentence in &answer.not_found {
        separate(&mut page)?;
        page.write_field("UNKNOWN", sentence)?;
    }
    if answer.left_out > 0 {
        let note = format!("Messages not shown: {}. Use galera-rca analyze for whole logs.", answer.left_out);
        page.write_field("NOTE", &note)?;
    }
    Ok(())
}

/// Writes the most important parts of the explanation. For one message or name, they fit on one screen.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write_summary(out: &mut dyn Write, answer: &Explanation, options: TextOptions) -> io::Result<()> {
    write_short(out, answer, options, "Add --full for details.")
}

/// Works like [`write_summary`], for the client errors that another command has found in its input.
///
/// # Errors
/// Returns an error if writing to `out` fails.
pub fn write_errors(out: &mut dyn Write, answer: &Explanation, options: TextOptions) -> io::Result<()> {
    let number = answer.entries.first().map_or("", |entry| &entry.name);
    write_short(out, answer, options, &format!("galera-rca explain --full {number}"))
}

/// Writes the summary, and then `more` if that omits something.
fn write_short(out: &mut dyn Write, answer: &Explanation, options: TextOptions, more: &str) -> io::Result<()> {
    let mut text = Vec::new();
    write_parts(&mut text, answer, options, Detail::Summary)?;
    let mut lines = Vec::from_iter(text.split_inclusive(|byte| *byte == b'\n'));

    let subjects = answer.entries.len() + answer.messages.len() + answer.not_found.len();
    if subjects <= 1 && lines.len() > MAX_SUMMARY_LINES {
        // Only whole fields are dropped. Their first lines start with a label.
        let starts_field = |line: &&[u8]| !line.first().is_some_and(u8::is_ascii_whitespace);
        lines.truncate(lines[..=MAX_SUMMARY_LINES].iter().rposition(starts_field).unwrap_or_default());
        lines.pop_if(|line| line.trim_ascii().is_empty());
    }

    let (summary, mut full) = (lines.concat(), Vec::new());
    write(&mut full, answer, options)?;
    out.write_all(&summary)?;
    if summary == full { Ok(()) } else { TextWriter { out, options }.write_field("MORE", more) }
}

impl TextWriter<'_> {
    fn write_concept(&mut self, concept: &GlossaryEntry) -> io::Result<()> {
        self.write_section_title(&concept.names.join(", "))?;
        self.write_field("MEANING", &concept.means)?;
        self.write_field("IN MYSQL", &concept.in_mysql)?;
        self.write_field("WATCH", &concept.caution)?;
        self.write_copyable_command("CHECK", &concept.check)?;
        self.write_field("SEE ALSO", &concept.see.join(", "))
    }

    fn write_entry(&mut self, entry: &ReferenceEntry, detail: Detail) -> io::Result<()> {
        self.write_headline(Style::new().bold(), &entry.kind.label().to_uppercase(), &entry.title)?;
        self.write_field("VALUE", &entry.value)?;
        self.write_field("", &entry.value_meaning)?;
        self.write_field("MEANING", &entry.meaning)?;
        self.write_field("DEFAULT", &entry.default)?;
        self.write_field("ALLOWED", &entry.allowed)?;
        self.write_field("DYNAMIC", &entry.dynamic)?;
        self.write_field("WATCH", &entry.watch)?;
        self.write_field("NOTE", &entry.notes.join(" "))?;
        self.write_copyable_command("CHECK", &entry.check)?;
        self.write_rule_ids(&entry.rules, detail)?;

        for (index, cause) in entry.causes.iter().enumerate() {
            self.write_blank_line()?;
            let label = if entry.causes.len() == 1 { "CAUSE".to_owned() } else { format!("CAUSE {}", index + 1) };
            self.write_field(&label, &cause.cause)?;
            if detail == Detail::Full || index == 0 {
                self.write_copyable_command("CHECK", &cause.check)?;
                self.write_field("", &cause.confirms)?;
                self.write_field("FIX", &cause.fix)?;
            }
            self.write_rule_ids(&cause.rules, detail)?;
        }
        Ok(())
    }

    /// Writes a command on one line, so that it can be copied. Writes nothing if `command` is empty.
    fn write_copyable_command(&mut self, label: &str, command: &str) -> io::Result<()> {
        if command.is_empty() {
            return Ok(());
        }
        self.write_labeled_line(label, &self.paint(AnsiColor::Cyan.on_default(), command))
    }

    fn write_rule_ids(&mut self, rules: &[RelatedMessage], detail: Detail) -> io::Result<()> {
        if detail == Detail::Summary {
            return Ok(());
        }
        let ids = Vec::from_iter(rules.iter().map(|related| related.rule.as_str()));
        self.write_field("RULES", &ids.join(", "))
    }

    /// Writes the best meaning of a message with its first check and fix, or else the diagnoses that it may be part of.
    fn write_message_summary(&mut self, message: &ExplainedMessage) -> io::Result<()> {
        self.write_field("LINE", &message.text)?;
        self.write_field("NORMAL", describe_normality(message.normal))?;
        if message.normal == Normality::Unknown {
            self.write_similar(&message.nearest)?;
        }

        let best = message.meanings.iter().find(|meaning| message.suffices_for(meaning));
        if let Some(meaning) = best {
            self.write_meaning_summary(meaning)?;
        }

        if best.is_none_or(|meaning| meaning.rule.is_none()) {
            let possible = message.meanings.iter().filter(|meaning| !message.suffices_for(meaning));
            for (index, meaning) in possible.take(MAX_POSSIBLE_DIAGNOSES).enumerate() {
                self.write_field(if index == 0 { "POSSIBLE" } else { "" }, &meaning.title)?;
            }
        }
        Ok(())
    }

    /// Writes a meaning with the likely causes that have their own repair, or else with its first check and fix.
    fn write_meaning_summary(&mut self, meaning: &MessageMeaning) -> io::Result<()> {
        self.write_meaning_headline(meaning)?;

        let likely =
            Vec::from_iter(meaning.alternatives.iter().filter_map(|cause| Some((cause, cause.repair.as_ref()?))));
        for ((cause, repair), number) in likely.iter().zip(1..) {
            self.write_field(&format!("CAUSE {number}"), &format!("{} Check on {}.", cause.text, cause.on))?;
            self.write_copyable_command("CHECK", &cause.run)?;
            self.write_field("FIX", repair)?;
        }

        if likely.is_empty() {
            let first_check = meaning.verify.get(..1).unwrap_or_default();
            self.write_check_commands("CHECK", "Confirmed if ", first_check)?;
            if let Some(remedy) = meaning.remedy.first() {
                self.write_field("FIX", &format!("{}{}", remedy.step, risk_suffix(remedy.risk)))?;
            }
        }

        self.write_field("RULE", meaning.rule.as_deref().unwrap_or_default())
    }

    fn write_message(&mut self, message: &ExplainedMessage) -> io::Result<()> {
        self.write_field("LINE", &message.text)?;
        let level = message.level.map_or_else(String::new, |level| format!(", level {level}"));
        self.write_field("FROM", &format!("{}{level}", message.printed_by))?;
        self.write_field("NORMAL", describe_normality(message.normal))?;
        if message.normal == Normality::Unknown {
            self.write_similar(&message.nearest)?;
        }

        let (standalone, conditional): (Vec<_>, Vec<_>) =
            message.meanings.iter().partition(|meaning| message.suffices_for(meaning));
        for meaning in &standalone {
            self.write_meaning(meaning)?;
        }

        if !conditional.is_empty() {
            self.write_blank_line()?;
            self.write_section_title("Possible diagnoses that require other log lines")?;
        }
        for meaning in &conditional {
            self.write_conditional_meaning(meaning)?;
            if standalone.is_empty() {
                self.write_field("  WHY", &meaning.why)?;
            }
        }

        if !message.used_by.is_empty() {
            self.write_blank_line()?;
            self.write_field("USED BY", &message.used_by.join(", "))?;
        }
        Ok(())
    }

    /// Writes the title of a meaning that the message alone does not prove, and what else it needs.
    fn write_conditional_meaning(&mut self, meaning: &MessageMeaning) -> io::Result<()> {
        let rule = meaning.rule.as_deref().unwrap_or_default();
        self.write_field("", &format!("{} ({rule})", meaning.title))?;

        if meaning.needs.is_empty() {
            self.write_field("  IF", "the surrounding lines show no other cause")
        } else {
            self.write_field("  NEEDS", &meaning.needs.join("; "))
        }
    }

    fn write_similar(&mut self, similar: &[SimilarMessage]) -> io::Result<()> {
        if similar.is_empty() {
            return self.write_field("SIMILAR", "no similar messages found");
        }
        for (index, message) in similar.iter().enumerate() {
            self.write_field(
                if index == 0 { "SIMILAR" } else { "" },
                &format!("{} ({})", message.title, message.rule),
            )?;
            self.write_field("", &format!("  Example: {}", message.text))?;
        }
        Ok(())
    }

    fn write_meaning_headline(&mut self, meaning: &MessageMeaning) -> io::Result<()> {
        let (style, mark) = match meaning.severity {
            Some(_) if meaning.normal == Normality::Yes => (AnsiColor::Green.on_default(), "HARMLESS".to_owned()),
            Some(severity) => (severity_style(severity), severity_label(severity)),
            None => (Style::new().bold(), "EVENT".to_owned()),
        };
        self.write_headline(style, &mark, &meaning.title)?;
        self.write_field("MEANING", &meaning.description)
    }

    fn write_meaning(&mut self, meaning: &MessageMeaning) -> io::Result<()> {
        self.write_blank_line()?;
        self.write_meaning_headline(meaning)?;
        self.write_field("WHY", &meaning.why)?;
        self.write_field("IMPACT", &meaning.impact)?;
        self.write_related("BEFORE", &meaning.before, meaning.more_before)?;
        self.write_related("AFTER", &meaning.after, meaning.more_after)?;

        self.write_check_commands("CHECK", "Confirmed if ", &meaning.verify)?;
        for (index, remedy) in meaning.remedy.iter().enumerate() {
            let text = format!("{}. {}{}", index + 1, remedy.step, risk_suffix(remedy.risk));
            self.write_field(if index == 0 { "FIX" } else { "" }, &text)?;
        }
        if !meaning.alternatives.is_empty() {
            self.write_labeled_line("OTHER CAUSES", "")?;
            self.write_check_commands("", "", &meaning.alternatives)?;
        }

        for (index, source) in meaning.printed_by.iter().enumerate() {
            self.write_field(if index == 0 { "SOURCE" } else { "" }, source)?;
        }
        meaning.rule.as_ref().map_or(Ok(()), |rule| self.write_labeled_line("RULE", rule))
    }

    /// Writes a labeled list of related messages, followed by the number of those that were omitted.
    fn write_related(&mut self, label: &str, messages: &[RelatedMessage], omitted: usize) -> io::Result<()> {
        for (index, message) in messages.iter().enumerate() {
            let rule = if message.rule.is_empty() { String::new() } else { format!(" ({})", message.rule) };
            self.write_field(if index == 0 { label } else { "" }, &format!("{}{rule}", message.title))?;
        }
        if omitted > 0 {
            self.write_field("", &format!("and {omitted} more"))?;
        }
        Ok(())
    }

    /// Writes the text of each check after `lead`, followed by its command.
    fn write_check_commands(&mut self, label: &str, lead: &str, commands: &[ExplainedCheck]) -> io::Result<()> {
        for (index, command) in commands.iter().enumerate() {
            self.write_field(if index == 0 { label } else { "" }, &format!("{lead}{}", command.text))?;
            if !command.run.is_empty() {
                let run = self.paint(AnsiColor::Cyan.on_default(), &command.run);
                self.write_labeled_line("", &format!("  {run}  (on {})", command.on))?;
            }
        }
        Ok(())
    }
}

impl ExplainedMessage {
    /// Returns whether the message alone is enough evidence for `meaning`. This is always true for a rule that was
    /// requested by name, because no line was given.
    fn suffices_for(&self, meaning: &MessageMeaning) -> bool {
        !meaning.needs_more || self.text.is_empty()
    }
}

/// Returns the answer to the question "is this message normal?".
pub(crate) fn describe_normality(normal: Normality) -> &'static str {
    match normal {
        Normality::Yes => "yes, no action is needed",
        Normality::Depends => "it depends on the surrounding messages",
        Normality::No => "no",
        Normality::Unknown => "unknown, because no rule or event matches this message",
    }
}
