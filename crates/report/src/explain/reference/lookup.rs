//! Recognizes client errors, variables and provider options in a pasted line, and suggests names for near misses.

use std::sync::LazyLock;

use galera_rca_document::printable::printable;
use galera_rca_log::parse::event::Event;
use galera_rca_rules::nearest::{misspelt, nearest_few};
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tables::glossary;
use regex::Regex;

use super::{ERRORS, ErrorDescription, ReferenceEntry, ReferenceKind, Variable, variables};

/// Maximum number of names that are suggested for an unknown one.
const MAX_SUGGESTIONS: usize = 5;

/// Shorter words are similar to too many names for a suggestion to be useful.
const MIN_SUGGESTED_WORD_BYTES: usize = 5;

/// The start of an error message, such as "deadlock", identifies the error if it is at least this long.
const MIN_TITLE_PREFIX_BYTES: usize = 8;

/// What the reference has for one line.
#[derive(Default)]
pub(crate) struct LineLookup {
    pub entries: Vec<ReferenceEntry>,
    /// One sentence, with suggestions, for each name or error number that is not in the reference.
    pub not_found: Vec<String>,
    /// Whether the line could also be part of a log message, such as one that quotes a client error.
    pub is_ambiguous: bool,
}

/// Looks up the variables or the client error in a trimmed line. Returns `None` if the line has neither form.
pub(crate) fn look_up(table: &RuleTable, line: &str) -> Option<LineLookup> {
    let variable = look_up_variable(table, line);
    if variable.as_ref().is_some_and(|lookup| !lookup.entries.is_empty()) {
        return variable;
    }
    look_up_error(table, line).or(variable)
}

/// Returns whether a trimmed line only surrounds variables: a table border, a column header, a row count, a client
/// prompt, or a group header or comment of an option file.
pub(crate) fn is_decoration(line: &str) -> bool {
    static DECORATION: LazyLock<Regex> = LazyLock::new(|| {
        regex(
            r"(?i)^(?:[-+=| ]+$|\|?\s*variable_name\s|\*+ \d+\. row|\d+ rows? in set|\[[\w.-]+\]$|#|(?:mariadb \[.*\]|mysql)>)",
        )
    });
    DECORATION.is_match(line)
}

/// Returns whether `text` has a stack frame of Python, Java, Node.js, .NET, PHP or Ruby.
pub(crate) fn is_traceback(text: &[u8]) -> bool {
    static FRAME: LazyLock<Regex> =
        LazyLock::new(|| regex(r#"(?m)^\s+File ".+", line \d|^\s+at \S.*[(:]|^#\d+ .+\.php\(\d|\.rb:\d+:in "#));
    FRAME.is_match(&String::from_utf8_lossy(text))
}

/// Joins the `Variable_name:` and `Value:` lines of the client's vertical output into `name=value` lines.
pub(crate) fn join_vertical_rows(text: &[u8]) -> Vec<u8> {
    static ROW: LazyLock<regex::bytes::Regex> = LazyLock::new(|| {
        regex::bytes::Regex::new(r"(?i)variable_name: (\S+)\s+(?:variable_)?value:").expect("the pattern is valid")
    });
    ROW.replace_all(text, &b"$1="[..]).into_owned()
}

fn regex(pattern: &str) -> Regex {
    Regex::new(pattern).expect("the pattern is valid")
}

/// Looks up a name that is alone, has a value, is in a table row or is in a `SET`, `SELECT` or `SHOW` statement.
fn look_up_variable(table: &RuleTable, line: &str) -> Option<LineLookup> {
    static VARIABLE: LazyLock<Regex> = LazyLock::new(|| {
        regex(
            r#"(?ix)^
            (?: (?:mariadb\ \[.*?\]|mysql)>\s* )?
            (?: \|\s* | -- | set\s+(?:global\s+|session\s+)? | select\s+ | show\s[a-z\s]+\slike\s+ )?
            (?: @@(?:global\.|session\.)? )? ["'`]? (?:loose[-_])?
            (?<name> [a-z][a-z0-9_.-]* ) [%*]? ["'`]?
            (?: [;?] | (?<separator> \s*[=:|] | \s ) (?<value> .* ) )? $"#,
        )
    });

    let captures = VARIABLE.captures(line)?;
    let name = captures.name("name")?.as_str();
    let separator = captures.name("separator").map_or("", |separator| separator.as_str());
    let value = unquote(captures.name("value").map_or("", |value| value.as_str()));

    let is_assignment = separator.ends_with(['=', '|', '\t']);
    let has_several_words = value.contains(' ');
    // A sentence can start with a name too, as in "signal 11" or "wsrep_desync is already OFF".
    let is_sentence = !name.contains(['_', '.']) || (has_several_words && !separator.ends_with(':'));
    if !is_assignment && !separator.is_empty() && is_sentence {
        return None;
    }

    let mut lookup = LineLookup::default();
    match find_variables(name).next() {
        Some(variable) if variable.name == "wsrep_provider_options" => {
            lookup.add_variable(table, name, "");
            lookup.add_provider_options(table, value);
        }
        Some(variable) if variable.kind == ReferenceKind::ProviderOption => {
            lookup.add_provider_options(table, &format!("{name}={value}"));
        }
        Some(_) => {
            lookup.add_variable(table, name, value);
            lookup.is_ambiguous = has_several_words && separator.ends_with(['=', ':']);
        }
        None => return look_up_unknown_name(table, name, value),
    }
    Some(lookup)
}

/// Reports a name that is not a variable, with suggestions. Returns `None` if it seems to be an ordinary word.
fn look_up_unknown_name(table: &RuleTable, name: &str, value: &str) -> Option<LineLookup> {
    let suggestions = suggest_names(table, name);
    if suggestions.is_empty() && !name.contains(['_', '.', '-']) {
        return None;
    }

    let mut lookup = LineLookup::unknown(unknown_name_message(name, &suggestions));
    if name.contains('.') {
        let further_options = value.split_once(';').map_or("", |(_, rest)| rest);
        lookup.add_provider_options(table, further_options);
    }
    Some(lookup)
}

impl LineLookup {
    /// Returns the result for a line that names `error`.
    fn of_error(table: &RuleTable, error: &ErrorDescription, line: &str) -> Self {
        Self { entries: vec![error.to_entry(table, line)], ..Self::default() }
    }

    /// Returns the result for a name or number that is not in the reference, which `message` says.
    fn unknown(message: String) -> Self {
        Self { entries: Vec::new(), not_found: vec![message], is_ambiguous: true }
    }

    /// Adds the entries for `name`. There are two if it is both a status variable and a system variable.
    fn add_variable(&mut self, table: &RuleTable, name: &str, value: &str) {
        let count = self.entries.len();
        self.entries.extend(find_variables(name).map(|variable| variable.to_entry(table, value)));
        if self.entries.len() == count {
            self.not_found.push(unknown_name_message(name, &suggest_names(table, name)));
        }
    }

    /// Adds each option of a list such as `gcache.size=1G; gcs.fc_limit=64`.
    fn add_provider_options(&mut self, table: &RuleTable, list: &str) {
        for (name, value) in list.split(';').filter_map(|option| option.split_once('=')) {
            self.add_variable(table, unquote(name), unquote(value));
        }
    }
}

/// Removes the spaces, quotes, table borders, statement terminator and option file comment around a value.
fn unquote(value: &str) -> &str {
    let value = value.split_once(" #").map_or(value, |(before_comment, _)| before_comment);
    value.trim_matches(|character: char| character.is_whitespace() || "\"'`|;,".contains(character))
}

/// Converts a name to the form in which names are compared: lowercase, with underscores for dashes and dots.
fn normalize(name: &str) -> String {
    name.to_ascii_lowercase().replace(['-', '.'], "_")
}

/// Finds the variables with this name. A provider option is also found by the name of its system variable in the
/// wsrep-provider plugin, such as `wsrep_provider_gcs_fc_limit`.
fn find_variables(name: &str) -> impl Iterator<Item = Variable> {
    let name = normalize(name);
    variables().filter(move |variable| {
        let known = normalize(variable.name);
        let is_option = variable.kind == ReferenceKind::ProviderOption;
        known == name || (is_option && name.strip_prefix("wsrep_provider_") == Some(known.as_str()))
    })
}

/// Returns the known names that `name` is a misspelling or a part of. If there are none but `name` has the form of a
/// Galera setting or a rule id, returns the nearest names.
fn suggest_names<'a>(table: &'a RuleTable, name: &str) -> Vec<&'a str> {
    if name.len() < MIN_SUGGESTED_WORD_BYTES {
        return Vec::new();
    }
    let name = name.to_ascii_lowercase();
    let normalized = normalize(&name);
    let mut known: Vec<&str> = Vec::new();
    for variable in variables() {
        known.push(variable.name);
    }
    let mut suggestions = known.clone();
    suggestions.retain(|candidate| normalize(candidate).contains(&normalized));
    known.extend(table.rules.iter().map(|compiled| compiled.rule.id.as_str()));
    known.extend(Event::KINDS.iter().map(|(kind, _)| *kind));
    known.extend(glossary().iter().flat_map(|term| &term.names).map(String::as_str));

    let spelling = if normalized.starts_with("wsrep_") { &normalized } else { &name };
    if suggestions.is_empty() {
        suggestions.extend(misspelt(spelling, known.iter().copied()));
    }
    if suggestions.is_empty() && (name.starts_with("wsrep") || name.contains(['-', '.'])) {
        suggestions = nearest_few(spelling, known, 3);
    }
    suggestions.sort_by_key(|suggestion| suggestion.len());
    suggestions.dedup();
    suggestions.truncate(MAX_SUGGESTIONS);
    suggestions
}

fn unknown_name_message(name: &str, suggestions: &[&str]) -> String {
    let name = printable(super::truncate(name.as_bytes()));
    let message = format!("'{name}' is not a known wsrep variable, provider option, term, rule or event");
    if suggestions.is_empty() { message } else { format!("{message}; did you mean {}?", suggestions.join(", ")) }
}

/// Looks up a client error by its number, symbol, message text or SQLSTATE, in that order.
pub(crate) fn look_up_error(table: &RuleTable, line: &str) -> Option<LineLookup> {
    static SYMBOL: LazyLock<Regex> = LazyLock::new(|| regex(r"(?i)\b[EC]R_[A-Z0-9_]+\b"));
    static LABELED_NUMBER: LazyLock<Regex> =
        LazyLock::new(|| regex(r#"(?i)(?:error|errno|\bno|code)["']?[\s:=\[]+(\d{4})(?:$|[\s,.:;)}\]])"#));

    if let Some(lookup) = look_up_client_format(table, line) {
        return Some(lookup);
    }

    let symbol = SYMBOL.find(line);
    if let Some(symbol) = symbol
        && let Some(error) = error_with_symbol(symbol.as_str())
    {
        return Some(LineLookup { is_ambiguous: symbol.start() > 0, ..LineLookup::of_error(table, error, line) });
    }

    if let Some(lookup) = look_up_error_text(table, line) {
        return Some(lookup);
    }

    if let Some(number) = first_group(&LABELED_NUMBER, line) {
        let error = error_with_number(number)?;
        return Some(LineLookup { is_ambiguous: true, ..LineLookup::of_error(table, error, line) });
    }

    match symbol {
        Some(symbol) if symbol.start() == 0 => Some(LineLookup::unknown(unknown_symbol_message(symbol.as_str()))),
        _ => look_up_sqlstate(table, line),
    }
}

/// Looks up an error number that begins the line or is in the format of a client. Returns `None` if there is none.
fn look_up_client_format(table: &RuleTable, line: &str) -> Option<LineLookup> {
    static CLIENT_FORMAT: LazyLock<Regex> = LazyLock::new(|| {
        regex(
            r#"(?ix)
              \b(\d{4})\ \([0-9A-Z]{5}\)                     # ERROR 1213 (40001): the mariadb client, Go
            | \((\d{4}),\ ["']                               # (1213, 'Deadlock: Python
            | SQLSTATE\[\w{5}\](?::[^:\d]*:)?\ \[?(\d{4})\b  # SQLSTATE[40001]: Serialization failure: 1213: PHP
            | ^(?:(?:mariadb|mysql|sql)\ )? (?:err(?:or|no)?(?:\ ?code)?[\s:=]*)? \#? (\d{4}) (?:[.?]?$|[:,.]?\s)
            "#,
        )
    });

    let number = first_group(&CLIENT_FORMAT, line)?;
    Some(match error_with_number(number) {
        Some(error) => LineLookup::of_error(table, error, line),
        None => LineLookup::unknown(format!(
            "error {number} has no known Galera-specific meaning; run 'perror {number}' for its description"
        )),
    })
}

/// Looks up an error by a phrase of its message, or by the start of its title.
fn look_up_error_text(table: &RuleTable, line: &str) -> Option<LineLookup> {
    // The class name with which Java, Ruby and other drivers start a message.
    static EXCEPTION: LazyLock<Regex> = LazyLock::new(|| regex(r"^\(?[\w.:]+(?:Error|Exception)\b"));

    let lowercase = line.to_lowercase();
    for error in &ERRORS.error {
        if let Some(position) = error.phrases.iter().filter_map(|phrase| lowercase.find(&phrase.to_lowercase())).min() {
            let is_ambiguous = position > 0 && !EXCEPTION.is_match(line);
            return Some(LineLookup { is_ambiguous, ..LineLookup::of_error(table, error, line) });
        }
    }

    if line.len() < MIN_TITLE_PREFIX_BYTES {
        return None;
    }
    let error = ERRORS.error.iter().find(|error| error.title.to_lowercase().starts_with(&lowercase))?;
    Some(LineLookup::of_error(table, error, line))
}

/// Looks up all errors that have the SQLSTATE in a line.
fn look_up_sqlstate(table: &RuleTable, line: &str) -> Option<LineLookup> {
    static SQLSTATE: LazyLock<Regex> = LazyLock::new(|| regex(r"(?i)^(\w{5})$|sql ?state\W{1,3}(\w{5})\b"));

    let sqlstate = first_group(&SQLSTATE, line)?.to_ascii_uppercase();
    // These classes are shared by hundreds of errors that have nothing to do with Galera.
    if ["HY000", "42000", "23000"].contains(&sqlstate.as_str()) {
        let message = format!("many errors have SQLSTATE {sqlstate}; pass the error number or the whole message");
        return Some(LineLookup::unknown(message));
    }

    let errors = ERRORS.error.iter().filter(|error| error.sqlstate == sqlstate);
    let entries = Vec::from_iter(errors.map(|error| error.to_entry(table, line)));
    if entries.is_empty() {
        return None;
    }
    Some(LineLookup { entries, not_found: Vec::new(), is_ambiguous: true })
}

fn error_with_number(number: &str) -> Option<&'static ErrorDescription> {
    ERRORS.error.iter().find(|error| number.parse() == Ok(error.code))
}

fn error_with_symbol(symbol: &str) -> Option<&'static ErrorDescription> {
    let uppercase = symbol.to_ascii_uppercase();
    ERRORS.error.iter().find(|error| error.symbol.as_ref() == Some(&uppercase))
}

/// Returns the text of the first capture group that took part in the match.
fn first_group<'a>(pattern: &Regex, line: &'a str) -> Option<&'a str> {
    pattern.captures(line)?.iter().skip(1).flatten().next().map(|group| group.as_str())
}

fn unknown_symbol_message(symbol: &str) -> String {
    let symbol = printable(super::truncate(symbol.to_ascii_uppercase().as_bytes()));
    let known = || ERRORS.error.iter().filter_map(|error| error.symbol.as_deref());
    let message = format!("{symbol} has no known Galera-specific meaning");
    match misspelt(&symbol, known()).or_else(|| known().find(|known| known.starts_with(&symbol))) {
        Some(suggestion) => format!("{message}; did you mean {suggestion}?"),
        None => message,
    }
}
