//! Quotes names from a server for SQL statements.

use crate::printable::is_invisible;

/// Returns a name in backticks, or `None` if it is empty or the server and the client might parse it differently.
pub fn identifier(name: &str) -> Option<String> {
    script_identifier(name).filter(|_| is_plain(name))
}

/// Like [`identifier`], for statements that only the client reads. It takes a backslash between backticks literally.
pub fn script_identifier(name: &str) -> Option<String> {
    (!name.is_empty() && name.split('\\').all(is_plain)).then(|| format!("`{}`", name.replace('`', "``")))
}

/// Returns a string literal that means the same in every SQL mode, on a connection with the character set utf8mb4.
pub fn string_literal(text: &str) -> String {
    if is_plain(text) {
        return format!("'{}'", text.replace('\'', "''"));
    }
    let hex: String = text.bytes().map(|byte| format!("{byte:02X}")).collect();
    format!("_utf8mb4 X'{hex}'")
}

/// Returns `` `schema`.`name` ``, or `None` if either part cannot be quoted.
pub fn qualified(schema: &str, name: &str) -> Option<String> {
    Some(format!("{}.{}", identifier(schema)?, identifier(name)?))
}

/// Returns whether text is free of backslashes, which start client commands, and of invisible characters.
pub fn is_plain(text: &str) -> bool {
    !text.chars().any(|character| matches!(character, '\\' | char::REPLACEMENT_CHARACTER) || is_invisible(character))
}
