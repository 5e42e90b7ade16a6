//! Quotes names from a server for SQL statements.

use crate::printable::is_invisible;

/// Returns a name in backticks, or `None` if it is empty or the server and the client might parse it differently.
pub fn identifier(name: &str) -> Option<String> {
    (!name.is_empty() && is_plain(name)).then(|| format!("`{}`", name.replace('`', "``")))
}

/// Returns `` `schema`.`name` ``, or `None` if either part cannot be quoted.
pub fn qualified(schema: &str, name: &str) -> Option<String> {
    Some(format!("{}.{}", identifier(schema)?, identifier(name)?))
}

/// Returns whether text is free of backslashes, which start client commands, and of invisible characters.
pub fn is_plain(text: &str) -> bool {
    !text.chars().any(|character| matches!(character, '\\' | char::REPLACEMENT_CHARACTER) || is_invisible(character))
}
