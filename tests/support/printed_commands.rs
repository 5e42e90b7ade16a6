//! What must hold for the commands in a report as they are printed, at any width. `suite::diagnoses::incident_table`
//! applies it to all labeled incidents.

use std::collections::BTreeSet;
use std::process::Command;
use std::sync::{LazyLock, Mutex};

use clap::error::{ContextKind, ContextValue, ErrorKind};
use galera_rca_document::Document;
use galera_rca_report::command::is_sql;
use galera_rca_report::text::{self, TextOptions};
use galera_rca_report::{runbook, screen};
use regex::Regex;

use super::plan_properties::missing_guard;
use super::wait::TimedCommand as _;

/// The widths in columns. The statements of the others must be those of the first, which has the fewest line breaks.
const WIDTHS: [usize; 4] = [400, 80, 57, 30];

fn compile(expression: &str) -> Regex {
    Regex::new(expression).expect("a regex")
}

/// The color of what a user copies.
const CYAN: &str = "\x1b[36m";

/// One of our commands in a sentence, with or without backticks.
static IN_SENTENCE: LazyLock<Regex> =
    LazyLock::new(|| compile(r"`(galera-rca\s[^`]*)`|(?:^|[^`])(galera-rca\s+[a-z]+\s+--\S+)"));
/// A quoted value of SQL, or the text between two of them that has no white space.
static SQL_TOKEN: LazyLock<Regex> = LazyLock::new(|| compile(r#"'[^']*'|"[^"]*"|`[^`]*`|-- .*|[^\s'"`,]+|,"#));
static SUBSTITUTION: LazyLock<Regex> = LazyLock::new(|| compile(r#""?\$\([^)]*\)"?"#));
/// A value that the reader replaces, such as `NODE` or `<nodes>`.
static STAND_IN: LazyLock<Regex> = LazyLock::new(|| compile(r"^(?:[A-Z]+|<\w+>|…)$"));

/// Most commands are the same in many incidents, and each is checked only once.
static CHECKED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

fn is_new(command: &str) -> bool {
    CHECKED.lock().expect("the set").insert(command.to_owned())
}

/// Returns a sentence for each command of the first screen, the full report and the runbook that fails as it is printed.
pub(crate) fn violations(document: &Document) -> Vec<String> {
    let (mut problems, mut scripts) = (Vec::new(), Vec::new());
    let mut widest_statements = None;
    for width in WIDTHS {
        let (commands, prose) = split(&render(document, width));
        let statements = Vec::from_iter(commands.iter().flat_map(|command| statements_of(command)));
        let widest = widest_statements.get_or_insert_with(|| statements.clone());
        if let Some(changed) = statements.iter().find(|statement| !widest.contains(statement)) {
            problems.push(format!("at {width} columns, this statement is changed: {changed}"));
        }

        problems.extend(violations_in_sentences(&prose));
        for command in commands.into_iter().filter(|command| !is_sql(command) && is_new(command)) {
            problems.extend(command.starts_with("galera-rca ").then(|| check_arguments(&command)).flatten());
            problems.extend(missing_guard(&unwrapped(&command)).map(|problem| format!("{problem}: {command}")));
            scripts.push(command);
        }
    }

    problems.extend(syntax_errors(&scripts));
    problems
}

/// Returns the commands of the first screen, the full report and the runbook.
pub(crate) fn commands(document: &Document) -> Vec<String> {
    split(&render(document, WIDTHS[0])).0
}

fn render(document: &Document, width: usize) -> String {
    let (mut out, options) = (Vec::new(), TextOptions { width, color: true });
    screen::write(&mut out, document, options).expect("in memory");
    text::write(&mut out, document, options).expect("in memory");
    runbook::write_text(&mut out, document.plan.as_ref(), options).expect("in memory");
    String::from_utf8(out).expect("text")
}

/// Returns the commands of a colored report, each with its continuation lines, and the remaining text.
fn split(report: &str) -> (Vec<String>, String) {
    let (mut commands, mut prose) = (Vec::<String>::new(), String::new());
    let mut is_in_command = false;
    for line in report.lines() {
        let Some((_, colored)) = line.split_once(CYAN) else {
            prose += line;
            prose.push('\n');
            is_in_command = false;
            continue;
        };

        let code = colored.split('\x1b').next().unwrap_or_default();
        match commands.last_mut() {
            Some(command) if is_in_command && code.starts_with(' ') => *command += &format!("\n{code}"),
            _ => commands.push(code.to_owned()),
        }
        is_in_command = true;
    }

    // The frames of a stack trace have the same color.
    commands.retain(|command| !command.starts_with("-- ") && !is_stack_frame(command));
    (commands, prose)
}

/// Removes the line continuations of a shell command.
fn unwrapped(command: &str) -> String {
    command.replace("\\\n", "")
}

fn is_stack_frame(line: &str) -> bool {
    line.split(' ').next().is_some_and(|word| word.contains("::") || (word.contains('(') && !word.starts_with('(')))
}

/// Returns the statements that the server receives from `command`, with one space between their tokens.
fn statements_of(command: &str) -> Vec<String> {
    let words =
        if is_sql(command) { vec![command.to_owned()] } else { shlex::split(&unwrapped(command)).unwrap_or_default() };
    let mut statements = Vec::new();
    for word in words.iter().filter(|word| is_sql(&word.replace('\n', " "))) {
        let tokens = SQL_TOKEN.find_iter(word).map(|token| token.as_str()).filter(|token| !token.starts_with("-- "));
        statements.push(Vec::from_iter(tokens).join(" "));
    }
    statements
}

/// Checks that each of our commands in `prose` is set off by backticks, is on one line, and has valid arguments.
pub(crate) fn violations_in_sentences(prose: &str) -> Vec<String> {
    let mut problems = Vec::new();
    for found in IN_SENTENCE.captures_iter(prose) {
        match found.get(1).map(|command| command.as_str()) {
            None => problems.push(format!("nothing shows where this command ends: {}", &found[2])),
            Some(command) if command.contains('\n') => problems.push(format!("this command is wrapped: {command}")),
            Some(command) if is_new(command) => problems.extend(check_arguments(command)),
            Some(_) => {}
        }
    }
    problems
}

/// Returns the error of our argument parser for the first command of a pipeline, if it has one.
pub(crate) fn check_arguments(command: &str) -> Option<String> {
    static PARSER: LazyLock<Mutex<clap::Command>> = LazyLock::new(|| Mutex::new(galera_rca::command()));
    let Some(words) = shlex::split(&SUBSTITUTION.replace_all(&unwrapped(command), "word")) else {
        return Some(format!("this has an open quotation: {command}"));
    };

    let arguments = words.iter().take_while(|word| !["|", ">", "&&"].contains(&word.as_str()));
    let error = PARSER.lock().expect("the parser").try_get_matches_from_mut(arguments).err()?;
    let is_stand_in =
        matches!(error.get(ContextKind::InvalidValue), Some(ContextValue::String(value)) if STAND_IN.is_match(value));
    let is_accepted = is_stand_in || error.kind() == ErrorKind::DisplayHelp;
    (!is_accepted).then(|| format!("`{command}` fails: {}", error.to_string().lines().next().unwrap_or_default()))
}

/// Returns the messages of a shell for those of the `commands` that it cannot parse.
pub(crate) fn syntax_errors(commands: &[String]) -> Vec<String> {
    if commands.is_empty() {
        return Vec::new();
    }

    // With -n, the subshell only parses. It is cheaper than a new process for each command.
    let script = r#"for command; do (eval "set -n
$command") 2> /dev/null || printf '%s\0' "$command"; done"#;
    let output = Command::new("sh").args(["-c", script, "sh"]).args(commands).timed_output().expect("sh");
    let failed = String::from_utf8_lossy(&output.stdout);
    failed.split_terminator('\0').map(|command| format!("a shell cannot parse this: {command}")).collect()
}
