//! Reduces a log message to a template by masking its variable parts, so that similar messages can be counted together.

/// Templates are truncated to this length, because later text rarely distinguishes messages.
const MAX_TEMPLATE_CHARS: usize = 240;

/// Returns `message` with numbers, IDs, addresses and single-quoted text masked: `Member 1.0 (node2) left` becomes
/// `Member # (#) left`.
pub fn template(message: &[u8]) -> String {
    let text = String::from_utf8_lossy(&message[..message.len().min(MAX_TEMPLATE_CHARS * 4)]);
    let mut out = String::with_capacity(text.len());
    for (index, part) in text.split('\'').enumerate() {
        if index % 2 == 1 {
            out.push_str("'…'");
        } else {
            mask_numbers(part, &mut out);
        }
        if out.len() >= MAX_TEMPLATE_CHARS {
            break;
        }
    }

    if out.len() <= MAX_TEMPLATE_CHARS { out } else { out.chars().take(MAX_TEMPLATE_CHARS).collect() }
}

/// Appends `text` to `out`, replacing each word that contains a digit with `#`.
fn mask_numbers(text: &str, out: &mut String) {
    for word in text.split_inclusive(is_delimiter) {
        let end = word.trim_end_matches(is_delimiter).len();
        let (token, delimiter) = word.split_at(end);
        if token.bytes().any(|byte| byte.is_ascii_digit()) {
            if !(out.ends_with("# ") && delimiter.is_empty()) {
                out.push('#');
            }
        } else {
            out.push_str(token);
        }
        out.push_str(delimiter);
    }
}

fn is_delimiter(character: char) -> bool {
    character.is_whitespace() || matches!(character, '(' | ')' | '[' | ']' | '{' | '}' | ',' | ';' | '=' | '"')
}

#[cfg(test)]
mod tests {
    use super::template;

    #[test]
    fn changing_parts_are_masked() {
        assert_eq!(template(b"Member 1.0 (node2) left at 12:30"), "Member # (#) left at #");
        assert_eq!(template(b"Bad value '/etc/x' for 'y'"), "Bad value '…' for '…'");
    }

    #[test]
    fn messages_differing_in_numbers_share_a_template() {
        assert_eq!(template(b"lock wait for trx:4711"), template(b"lock wait for trx:9"));
    }
}
