//! Marks the pseudonyms in commands and settings as placeholders. A real node may have the name that is the pseudonym of
//! another, so a command must not run as it is.

use super::TextOrigin;
use super::finder::Replacement;

/// Turns each of `spans` that is in a command or setting of `text` into a placeholder, such as `<ip-1>`.
pub(super) fn mark_placeholders(text: &[u8], origin: TextOrigin, spans: &mut [Replacement<'_>]) {
    for span in spans.iter_mut().filter(|span| !span.text.contains('<')) {
        let command_start = match origin {
            TextOrigin::Command => Some(0),
            TextOrigin::Report => command_start(text, span.start),
            TextOrigin::Setting | TextOrigin::Log => None,
        };
        span.text = match command_start {
            // An unquoted `<` would redirect input from a file.
            Some(start) if !ends_in_quotes(&text[start..span.start]) => format!("'<{}>'", span.text).into(),
            None if origin != TextOrigin::Setting => continue,
            _ => format!("<{}>", span.text).into(),
        };
    }
}

/// Returns the start of the command in a sentence that has an argument at `offset`. Such a command is in backquotes, or
/// shows itself by an option.
fn command_start(sentence: &[u8], offset: usize) -> Option<usize> {
    let (before, after) = sentence.split_at(offset);
    if let Some(quote) = memchr::memrchr(b'`', before)
        && matches!(before[..quote].last(), None | Some(b' ' | b'('))
        && let Some(length) = memchr::memchr(b'`', after)
    {
        // A single word is the name of a table or a path.
        return sentence[quote + 1..offset + length].contains(&b' ').then_some(quote + 1);
    }

    let mut words = before.rsplit(|byte| *byte == b' ');
    let (own, previous) = (words.next()?, words.next().unwrap_or_default());
    let takes_name = [&b"--ssh"[..], b"--keep", b"--without", b"--node", b"--rows", b"--save-to"].contains(&previous);
    takes_name.then_some(offset - own.len())
}

fn ends_in_quotes(command: &[u8]) -> bool {
    let mut quote = None;
    for &byte in command {
        quote = match quote {
            None if matches!(byte, b'\'' | b'"') => Some(byte),
            Some(open) if open == byte => None,
            other => other,
        };
    }
    quote.is_some()
}
