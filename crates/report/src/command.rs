//! Wraps a shell command or an SQL statement over several lines so that it can be read, and still does the same when it is pasted.

use std::ops::Range;

use textwrap::core::display_width;

/// The width in columns of a command in Markdown and HTML. With its indentation, it fits 100 columns.
pub(crate) const DOCUMENT_WIDTH: usize = 88;

/// Wraps `command` to `width` columns, and puts each part of a chain in parentheses on a line of its own.
///
/// A line is broken only where that changes nothing for the shell, or for the reader of a quoted SQL statement, script or
/// JSON value, so it can still be too long. A command that already has several lines is returned as it is. A statement for
/// the SQL client gets no backslashes.
///
/// ```
/// let lines = galera_rca_report::command::wrap_command("( test -d /data && ls -l /data )", 80);
/// assert_eq!(lines, ["( test -d /data &&", "  ls -l /data )"]);
/// ```
pub fn wrap_command(command: &str, width: usize) -> Vec<String> {
    if command.contains('\n') {
        return command.lines().map(str::to_owned).collect();
    }

    let syntax = scan(command);
    if let Some(start) = syntax.comment.filter(|_| display_width(command) > width) {
        let marker = if is_sql(command) { "-- " } else { "# " };
        let options = textwrap::Options::new(width).subsequent_indent(marker).break_words(false);
        let comment = textwrap::wrap(&command[start..], options.word_splitter(textwrap::WordSplitter::NoHyphenation));
        let code = wrap_command(command[..start].trim_end(), width).into_iter().filter(|line| !line.is_empty());
        return comment.into_iter().map(String::from).chain(code).collect();
    }

    if let Some(end) = syntax.first_command_end.filter(|_| display_width(command) > width) {
        return [wrap_command(&command[..end], width), wrap_command(&command[end + "; ".len()..], width)].concat();
    }

    let mut command = command.to_owned();
    for range in syntax.literals.into_iter().rev().filter(|range| range.len() > width) {
        // The shell cannot continue a quotation on an indented line, so `printf` joins a list of provider options.
        let options = Vec::from_iter(command[range.start + 1..range.end - 1].split_inclusive(';'));
        if options.len() > 1 {
            let joined = format!("\"$(printf %s '{}')\"", options.join("' '"));
            command.replace_range(range, &joined);
        }
    }
    fill_lines(&command, &scan(&command).breaks, width)
}

/// Returns whether `text` begins like an SQL statement. No program has such a name.
pub fn is_sql(text: &str) -> bool {
    const VERBS: [&str; 15] = [
        "ALTER", "CHECK", "CHECKSUM", "CREATE", "DELETE", "DROP", "FLUSH", "GRANT", "INSERT", "KILL", "SELECT", "SET",
        "SHOW", "START", "STOP",
    ];
    text.split_once(' ').is_some_and(|(verb, _)| VERBS.contains(&verb))
}

/// Ends each line at the last of the `breaks` that fits, or at an operator if that leaves the line a quarter full.
fn fill_lines(command: &str, breaks: &[Break], width: usize) -> Vec<String> {
    let hanging_indent = if command.starts_with("( ") { "    " } else { "  " };
    let mut lines = Vec::new();
    let (mut remaining, mut start, mut indent) = (breaks, 0, "");

    while !remaining.is_empty() {
        let line_until = |end: &Break| format!("{indent}{}{}", &command[start..end.at], end.continuation);
        let mut chosen = 0;
        let mut has_good_break = false;
        for (index, candidate) in remaining.iter().enumerate() {
            let columns = display_width(&line_until(candidate));
            if columns > width {
                break;
            }
            let is_good = candidate.kind == BreakKind::AfterOperator && 4 * columns > width;
            if is_good || !has_good_break || candidate.kind == BreakKind::Required {
                (chosen, has_good_break) = (index, is_good);
            }
            if candidate.kind == BreakKind::Required {
                break;
            }
        }

        let end = &remaining[chosen];
        lines.push(line_until(end));
        indent = if end.kind == BreakKind::Required { "  " } else { hanging_indent };
        start = end.at + usize::from(command[end.at..].starts_with(' '));
        remaining = &remaining[chosen + 1..];
    }
    lines
}

/// A place at which a line may end.
struct Break {
    /// The byte offset of the end of the line. A space at this offset is dropped.
    at: usize,
    kind: BreakKind,
    /// What tells the shell that the command continues.
    continuation: &'static str,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum BreakKind {
    /// The end of the command, or of one part of a chain.
    Required,
    AfterOperator,
    BetweenWords,
}

/// The language of the text between two delimiters.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Language {
    Shell,
    /// SQL or JSON, in which white space between tokens has no meaning.
    FreeForm,
    /// Every character counts.
    Literal,
}

/// The parts of a command that matter for wrapping it. All positions are byte offsets in ascending order.
struct Syntax {
    /// The last one is the end of the command.
    breaks: Vec<Break>,
    /// The literal texts in single quotes, with those quotes.
    literals: Vec<Range<usize>>,
    comment: Option<usize>,
    /// The first semicolon that a separate command with `sudo` follows.
    first_command_end: Option<usize>,
}

/// Finds the places at which a one-line `command` may be broken, its literal texts and its comment.
fn scan(command: &str) -> Syntax {
    let mut breaks = Vec::new();
    let mut literals = Vec::new();
    let mut comment = None;
    let mut first_command_end = None;
    // Each open quotation or parenthesis, with the character that closes it.
    let mut open: Vec<(char, Language)> = Vec::new();
    let mut is_escaped = false;
    let outermost = if is_sql(command) { Language::FreeForm } else { Language::Shell };

    for (at, character) in command.char_indices() {
        let (before, after) = (&command[..at], &command[at + character.len_utf8()..]);
        let (closer, language) = open.last().copied().unwrap_or((' ', outermost));
        let single_quote = open.iter().position(|(closer, _)| *closer == '\'');

        match (character, language) {
            _ if std::mem::take(&mut is_escaped) => {}
            // Nothing hides the end of single quotes, whatever has been opened in them.
            ('\'', _) if let Some(depth) = single_quote => {
                let is_shell_word = open[..depth].last().map_or(outermost, |(_, outer)| *outer) == Language::Shell;
                if is_shell_word && open[depth].1 == Language::Literal {
                    literals.extend(before.rfind('\'').map(|start| start..at + 1));
                }
                open.truncate(depth);
            }
            ('\\', _) => is_escaped = single_quote.is_none() || !after.starts_with('\''),
            ('"' | '`' | ')', _) if character == closer => _ = open.pop(),
            ('\'' | '"', Language::Shell) => open.push((character, quoted_language(before, character, after))),
            ('\'' | '"' | '`', Language::FreeForm) => open.push((character, Language::Literal)),
            ('(', Language::Shell) => open.push((')', Language::Shell)),
            ('(', Language::Literal) if single_quote.is_none() && before.ends_with('$') && !before.ends_with("\\$") => {
                open.push((')', Language::Shell));
            }
            ('#', Language::Shell) if before.is_empty() || before.ends_with(' ') => {
                comment = open.is_empty().then_some(at);
                break;
            }
            ('-', Language::FreeForm) if open.is_empty() && after.starts_with("- ") => {
                comment = Some(at);
                break;
            }
            (';', Language::Shell) if open.is_empty() && after.starts_with(" sudo ") => {
                first_command_end.get_or_insert(at);
            }
            (' ', Language::Shell) if !after.starts_with([' ', '#', ')']) && before != "(" => {
                let is_in_chain = open.len() == 1 && command.starts_with("( ");
                breaks.push(shell_break_after(before, is_in_chain));
            }
            (_, Language::FreeForm) if character == ' ' || (character == ',' && !after.starts_with(' ')) => {
                let at = at + usize::from(character == ',');
                breaks.push(Break { at, kind: BreakKind::BetweenWords, continuation: "" });
            }
            _ => {}
        }
    }

    breaks.push(Break { at: command.len(), kind: BreakKind::Required, continuation: "" });
    Syntax { breaks, literals, comment, first_command_end }
}

/// Returns the break at the space that follows the shell text `before`. `is_in_chain` tells whether that space is
/// directly inside the parentheses with which the command begins.
fn shell_break_after(before: &str, is_in_chain: bool) -> Break {
    let follows_operator = [" &&", " ||", " |"].iter().any(|operator| before.ends_with(operator));
    let kind = if is_in_chain && before.ends_with(" &&") {
        BreakKind::Required
    } else if follows_operator || before.ends_with(';') {
        BreakKind::AfterOperator
    } else {
        BreakKind::BetweenWords
    };

    Break { at: before.len(), kind, continuation: if follows_operator { "" } else { " \\" } }
}

/// Returns the language of the quotation that `quote` opens between the texts `before` and `after`.
fn quoted_language(before: &str, quote: char, after: &str) -> Language {
    const STATEMENTS: [&str; 5] = ["SHOW ", "SELECT ", "SET ", "GRANT ", "CREATE "];
    let is_statement = before.ends_with("e ") && STATEMENTS.iter().any(|verb| after.starts_with(verb));
    let is_json = (before.ends_with(" -p ") || before.ends_with('=')) && after.starts_with("{\"");
    match quote {
        _ if is_statement || is_json => Language::FreeForm,
        '\'' if before.ends_with("sh -c ") => Language::Shell,
        _ => Language::Literal,
    }
}
