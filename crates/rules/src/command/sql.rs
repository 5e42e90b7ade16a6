//! Checks that SQL statements are read-only, reveal no passwords, and put little load on the server.
//!
//! Only plain `SHOW` and `SELECT` statements are accepted. The tokenizer rejects anything that the server or the client
//! might parse differently, such as comments and backslashes.

use super::error::SqlError;

/// Keywords and functions that may precede `(`. Any other function could sleep, take locks, read files, or be
/// user-defined.
const ALLOWED_BEFORE_PARENTHESIS: [&str; 20] = [
    "AND",
    "AVG",
    "COALESCE",
    "CONCAT",
    "COUNT",
    "CURRENT_USER",
    "DATABASE",
    "FROM",
    "IF",
    "IFNULL",
    "IN",
    "LOWER",
    "MAX",
    "MIN",
    "NOT",
    "OR",
    "SUM",
    "USER",
    "VERSION",
    "WHERE",
];

/// Keywords that make a `SELECT` write, take locks, advance a sequence or run a procedure.
const SIDE_EFFECT_KEYWORDS: [&str; 6] = ["INTO", "LOCK", "NEXT", "PREVIOUS", "PROCEDURE", "UPDATE"];

/// Columns, tables and `SHOW` targets that expose passwords or password hashes.
const PASSWORD_SOURCES: [&str; 7] = [
    "AUTHENTICATION_STRING",
    "CREATE USER",
    "GRANTS",
    "MYSQL.GLOBAL_PRIV",
    "MYSQL.SERVERS",
    "MYSQL.SLAVE_MASTER_INFO",
    "PASSWORD",
];

/// Prefixes of the tables that `verify` may read by itself.
const SYSTEM_SCHEMAS: [&str; 3] = ["INFORMATION_SCHEMA.", "MYSQL.", "PERFORMANCE_SCHEMA."];

/// Checks the semicolon-separated statements in `text`. Returns the reason why a person must run them, or `None` if
/// `verify` may run them.
///
/// # Errors
/// Returns the reason if there is no statement, or if one is not known to be read-only or could reveal passwords.
pub(crate) fn check(text: &str) -> Result<Option<String>, SqlError> {
    // A backslash starts a client command, and `\!` runs a shell.
    if text.contains('\\') {
        return Err(SqlError::Backslash);
    }
    let tokens = tokenize(text)?;
    let mut manual_reason = None;
    let mut has_statement = false;
    for statement in tokens.split(|token| token == ";").filter(|statement| !statement.is_empty()) {
        has_statement = true;
        manual_reason = check_statement(statement)?.or(manual_reason);
    }
    if has_statement { Ok(manual_reason) } else { Err(SqlError::Empty) }
}

/// Checks the tokens of one non-empty statement. The result has the same meaning as that of [`check`].
fn check_statement(tokens: &[String]) -> Result<Option<String>, SqlError> {
    // A node outside the primary component refuses to read tables without this setting, which ends with the session.
    if tokens.concat() == "SETSESSIONWSREP_DIRTY_READS=ON" {
        return Ok(None);
    }
    let is_show = tokens[0] == "SHOW";
    if !is_show && tokens[0] != "SELECT" || is_show && tokens.iter().any(|token| token == "SELECT") {
        return Err(SqlError::ForbiddenStatement { statement: tokens.join(" ") });
    }
    if let Some(token) = tokens.iter().find(|token| !is_show && SIDE_EFFECT_KEYWORDS.contains(&token.as_str())) {
        return Err(SqlError::SideEffect { keyword: token.clone() });
    }
    for pair in tokens.windows(2) {
        let (name, next) = (&pair[0], &pair[1]);
        let is_call = next == "(" && (is_name(name) || name == "'…'");
        if is_call && !ALLOWED_BEFORE_PARENTHESIS.contains(&name.as_str()) {
            return Err(SqlError::ForbiddenFunction { name: name.clone() });
        }
    }
    if let Some(object) = PASSWORD_SOURCES.into_iter().find(|object| mentions(tokens, object)) {
        return Err(SqlError::RevealsPasswords { object });
    }
    if mentions(tokens, "MYSQL.USER") && mentions(tokens, "*") {
        return Err(SqlError::RevealsPasswords { object: "* FROM mysql.user" });
    }
    let reads_user_table = !is_show && !reads_only_system_tables(tokens);
    Ok(reads_user_table.then(|| "it scans a whole user table".to_owned()))
}

/// Returns true if the tokens include `object`: two consecutive keywords, or a name with or without a qualifier.
fn mentions(tokens: &[String], object: &str) -> bool {
    if let Some((first, second)) = object.split_once(' ') {
        return tokens.windows(2).any(|pair| pair[0] == first && pair[1] == second);
    }
    tokens.iter().any(|token| token == object || token.trim_matches('`').rsplit('.').next() == Some(object))
}

/// Returns true if every table is in a system schema. A comma in the table list could introduce any table, so it makes
/// the result false.
fn reads_only_system_tables(tokens: &[String]) -> bool {
    let is_system = |name: &String| SYSTEM_SCHEMAS.iter().any(|schema| name.starts_with(schema));
    let mut in_table_list = false;
    tokens.iter().enumerate().all(|(index, token)| match token.as_str() {
        "FROM" | "JOIN" | "STRAIGHT_JOIN" => {
            in_table_list = true;
            tokens.get(index + 1).is_some_and(is_system)
        }
        "FOR" => false,
        "GROUP" | "LIMIT" | "ORDER" | "SELECT" | "WHERE" => {
            in_table_list = false;
            true
        }
        // Parentheses would hide where the table list continues.
        "," | "(" => !in_table_list,
        _ => true,
    })
}

fn is_name(token: &str) -> bool {
    token.starts_with(|c: char| c.is_alphabetic() || "_$@`".contains(c))
}

/// Splits SQL into tokens. Names are uppercased and keep their schema prefix, and each string literal becomes `'…'`.
/// Fails on comments, unclosed quotes and ambiguous words.
fn tokenize(text: &str) -> Result<Vec<String>, SqlError> {
    let mut tokens: Vec<String> = Vec::new();
    let mut rest = text.trim_start();
    while let Some(c) = rest.chars().next() {
        let is_comment = ["/*", "--", "#"].iter().any(|marker| rest.starts_with(marker));
        if is_comment || c.is_control() {
            return Err(SqlError::Comment);
        }
        let length = match c {
            '\'' | '"' => 2 + rest[1..].find(c).ok_or(SqlError::UnclosedString)?,
            c if is_name_char(c) => name_length(rest)?,
            c => c.len_utf8(),
        };
        let (token, after) = rest.split_at(length);
        tokens.push(if c == '\'' || c == '"' { "'…'".to_owned() } else { normalize_word(token)? });
        rest = after.trim_start();
    }
    Ok(tokens)
}

/// Uppercases a token. Fails if the server could split it into two tokens or interpret it differently, as in `1.0AS`.
fn normalize_word(token: &str) -> Result<String, SqlError> {
    let is_number = token.chars().all(|c| c.is_ascii_digit() || c == '.');
    let is_plain = |part: &str| {
        let name = part.strip_circumfix('`', '`');
        name.map_or(!part.is_empty() && !part.contains(['`', '@']), |name| !name.contains('`'))
    };
    let is_name = !token.starts_with(char::is_numeric) && token.trim_start_matches('@').split('.').all(is_plain);
    if token == "." || !(is_number || is_name || token == "@") {
        return Err(SqlError::AmbiguousToken { token: token.to_owned() });
    }
    // An unqualified name keeps its backticks so that it is not mistaken for a keyword.
    Ok(if token.contains('.') { token.replace('`', "") } else { token.to_owned() }.to_uppercase())
}

fn is_name_char(c: char) -> bool {
    c.is_alphanumeric() || "_$@.`".contains(c)
}

/// Returns the length in bytes of the name at the start of `text`. Any character may appear between backticks; an
/// unclosed backtick is an error.
fn name_length(text: &str) -> Result<usize, SqlError> {
    let mut in_quotes = false;
    let end = text.char_indices().find(|(_, c)| {
        in_quotes ^= *c == '`';
        !in_quotes && !is_name_char(*c)
    });
    if in_quotes { Err(SqlError::UnclosedName) } else { Ok(end.map_or(text.len(), |(end, _)| end)) }
}
