//! Recognizes the errors that database clients and drivers print, as opposed to the messages of a server.

use std::sync::LazyLock;

use regex::bytes::Regex;

/// Returns whether a line has an error in the format of a client or a driver. The caller must know that the line has no
/// prefix of a server, which quotes such errors too.
///
/// ```
/// use galera_rca_log::parse::client_error::is_client_error;
///
/// assert!(is_client_error(b"ERROR 1047 (08S01) at line 1: Unknown command"));
/// assert!(is_client_error(b"MySQLdb.OperationalError: (1213, 'Deadlock found when trying to get lock')"));
/// assert!(!is_client_error(b"Slave SQL: Error 'Duplicate entry' on query. Internal MariaDB error code: 1062"));
/// ```
pub fn is_client_error(line: &[u8]) -> bool {
    static CLIENT_ERROR: LazyLock<Option<Regex>> = LazyLock::new(|| {
        let forms = [
            // The mariadb client and Go, Python, PHP, and Node.js.
            r"(?:ERROR|Error) \d{4} \([0-9A-Z]{5}\)",
            r#"\(\d{4}, \\?["']"#,
            r"SQLSTATE\[\w{5}\]",
            r"Error: [EC]R_[A-Z_]+:",
            // The exceptions of Java, .NET and Ruby.
            r"(?i:sql)[\w.:]*(?:Error|Exception)\b",
            // The server never logs this text on its own.
            r"^(?:\w*Error: )?WSREP has not yet prepared node",
        ];
        Regex::new(&format!("(?-u){}", forms.join("|"))).ok()
    });
    CLIENT_ERROR.as_ref().is_some_and(|pattern| pattern.is_match(line))
}
