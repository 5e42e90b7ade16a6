//! Quotes names from a server for SQL statements and shell commands.

use galera_rca_document::printable::is_invisible;
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::schema::CaptureType;
use galera_rca_rules::tables::platform::Operation;

use galera_rca_text::quote::{shell_word, single_quote};

/// Returns a name in backticks, or `None` if it is empty or the server and the client might parse it differently.
pub fn identifier(name: &str) -> Option<String> {
    (!name.is_empty() && is_plain(name)).then(|| format!("`{}`", name.replace('`', "``")))
}

/// Returns `` `schema`.`name` ``, or `None` if either part cannot be quoted.
pub fn qualified(schema: &str, name: &str) -> Option<String> {
    Some(format!("{}.{}", identifier(schema)?, identifier(name)?))
}

/// Returns whether text is free of backslashes, which start client commands, and of invisible characters.
pub(super) fn is_plain(text: &str) -> bool {
    !text.chars().any(|character| matches!(character, '\\' | char::REPLACEMENT_CHARACTER) || is_invisible(character))
}

/// Returns a shell command that runs the statements on the local server.
pub(super) fn client_command(statements: &str) -> String {
    format!("sudo mariadb -e {}", single_quote(statements))
}

/// Returns a command that runs `script`, which calls its clients with `sudo`, in a container or pod. An image has no
/// `sudo`, so a function of that name logs in as root with the password in the environment.
pub(super) fn in_container(script: &str, platform: &Platform) -> String {
    const LOGIN: &str =
        r#"sudo() { c=$1; shift; MYSQL_PWD=${MARIADB_ROOT_PASSWORD:-$MYSQL_ROOT_PASSWORD} $c -uroot "$@"; }"#;
    let shell = platform.templates(Operation::Exec, "sh -c").concat();
    format!("{shell} {}", single_quote(&format!("{LOGIN}; {script}")))
}

/// Returns a name as one word of a shell command, or `None` if a program could take it for an option.
pub(super) fn argument(name: &str) -> Option<String> {
    shell_word(name, CaptureType::Identifier)
}
