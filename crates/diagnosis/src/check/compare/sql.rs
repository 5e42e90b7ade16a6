//! Quotes names from a server for SQL statements and shell commands.

use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::schema::CaptureType;
use galera_rca_rules::tables::platform::Operation;

use galera_rca_text::quote::{shell_word, single_quote};
pub(super) use galera_rca_text::sql::{identifier, is_plain, qualified};

/// Returns a shell command that runs the statements on the local server.
pub(super) fn client_command(statements: &str) -> String {
    format!("sudo mariadb -e {}", single_quote(statements))
}

/// Returns a command that runs `script`, which calls its clients with `sudo`, in a container or pod. An image has no
/// `sudo`, so a function of that name logs in as root with the password in the environment.
pub(super) fn in_container(script: &str, platform: &Platform) -> String {
    const LOGIN: &str =
        r#"sudo() { c=$1; shift; MYSQL_PWD=${MARIADB_ROOT_PASSWORD:-$MYSQL_ROOT_PASSWORD} $c -uroot "$@"; }"#;
    let shell = platform.template(Operation::Exec, "sh -c").unwrap_or_default();
    format!("{shell} {}", single_quote(&format!("{LOGIN}; {script}")))
}

/// Returns a name as one word of a shell command, or `None` if a program could take it for an option.
pub(super) fn argument(name: &str) -> Option<String> {
    shell_word(name, CaptureType::Identifier)
}
