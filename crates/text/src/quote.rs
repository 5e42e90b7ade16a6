//! Validates and quotes captured text for commands that a user will paste into a shell.
//!
//! Log text is untrusted: a table name, host or path can contain quotes, `$(…)` or newlines.

use galera_rca_rules::schema::CaptureType;

use super::printable::is_invisible;

/// Returns a value as one shell word, quoted if necessary.
///
/// Returns `None` if the value is empty, exceeds 4096 bytes, has control or invisible characters, looks like an option,
/// or is not valid for its type.
pub fn shell_word(value: &str, kind: CaptureType) -> Option<String> {
    if value.is_empty()
        || value.chars().any(is_invisible)
        || value.len() > 4096
        || value.starts_with('-') && !is_number(value)
    {
        return None;
    }
    let has_only = |extra: &str| value.chars().all(|c| c.is_ascii_alphanumeric() || extra.contains(c));
    let is_valid = match kind {
        CaptureType::Number | CaptureType::Seqno => is_number(value),
        CaptureType::Port => value.parse::<u16>().is_ok(),
        CaptureType::Uuid => has_only("-"),
        CaptureType::Host => has_only(".-_:[]"),
        CaptureType::Address => has_only(".-_:[]/"),
        CaptureType::Word | CaptureType::Text | CaptureType::Path | CaptureType::Node | CaptureType::Identifier => true,
    };
    is_valid.then(|| if has_only("./-_:@%+,") { value.to_owned() } else { single_quote(value) })
}

/// Returns a node name as the argument of an option that the user is told to type, such as `--keep`. A name that cannot
/// be typed becomes the placeholder `NODE`.
pub fn node_argument(name: &str) -> String {
    shell_word(name, CaptureType::Node).unwrap_or_else(|| "NODE".to_owned())
}

/// Wraps a value in single quotes, writing an embedded quote as `'\''`.
///
/// `shlex` is not used because it doubles backslashes and splits the quoting at each `^`, which makes the text from the
/// log hard to recognize.
pub fn single_quote(value: &str) -> String {
    format!("'{}'", value.replace('\'', r"'\''"))
}

fn is_number(value: &str) -> bool {
    value.parse::<i128>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn harmless_values_stay_readable() {
        assert_eq!(shell_word("/etc/mysql/ssl/key.pem", CaptureType::Path).as_deref(), Some("/etc/mysql/ssl/key.pem"));
        assert_eq!(shell_word("-1", CaptureType::Seqno).as_deref(), Some("-1"));
        assert_eq!(shell_word("tcp://10.0.0.1:4567", CaptureType::Address).as_deref(), Some("tcp://10.0.0.1:4567"));
    }

    #[test]
    fn hostile_values_are_one_word() {
        assert_eq!(shell_word("/tmp/$(reboot)", CaptureType::Path).as_deref(), Some("'/tmp/$(reboot)'"));
        assert_eq!(shell_word("a'; rm -rf /", CaptureType::Text).as_deref(), Some(r"'a'\''; rm -rf /'"));
    }

    #[test]
    fn values_invalid_for_their_type_are_rejected() {
        assert_eq!(shell_word("4567;reboot", CaptureType::Port), None);
        assert_eq!(shell_word("10.0.0.1 -e sh", CaptureType::Host), None);
        assert_eq!(shell_word("a\nb", CaptureType::Text), None);
        assert_eq!(
            shell_word("/x/a\u{202e}b", CaptureType::Path),
            None,
            "the pasted text would differ from the displayed text"
        );
        assert_eq!(shell_word("--output=/etc/passwd", CaptureType::Path), None);
    }
}
