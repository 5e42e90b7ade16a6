//! Decides which of the numbers without a known label are long enough to identify a person, an account or a row.

use std::ops::Range;

use galera_rca_log::parse::line_prefix::parse_line_prefix;

use super::candidates::is_hexadecimal;

/// The least number of digits that is replaced. Error numbers, ports and most counts have fewer.
const MIN_DIGITS: usize = 7;

/// The forms of UUIDs, of the IDs of nodes and of times, longest first. `h` is a hexadecimal digit, and `d` a decimal one.
const HARMLESS_FORMS: [&str; 9] = [
    "hhhhhhhh-hhhh-hhhh-hhhh-hhhhhhhhhhhh",
    "hhhhhhhh-hhhh",
    "dddd-dd-ddTdd",
    "dddd-dd-dd",
    "dddddddd dd:dd",
    "dddddddd d:dd",
    "dddddd dd:dd",
    "dddddd d:dd",
    "hhhhhhhh,d",
];

/// Returns the numbers to replace among those in the range `numbers` of `line`. Those that `is_replaced` already do not count.
pub(super) fn long_numbers(
    line: &[u8],
    numbers: Range<usize>,
    is_replaced: impl Fn(&Range<usize>) -> bool,
) -> Vec<Range<usize>> {
    let (mut found, mut digits, mut position) = (Vec::new(), 0, numbers.start);
    while numbers.len() >= MIN_DIGITS && position < numbers.end {
        if let Some(form) = HARMLESS_FORMS.iter().find(|form| has_form(&line[position..], form)) {
            position += form.len() + 1;
            continue;
        }
        let token = line[position..numbers.end].split(|byte| matches!(byte, b' ' | b'-')).next().unwrap_or_default();
        let range = position..position + token.len();
        position = range.end + 1;
        if !is_replaced(&range) && !is_harmless(&line[..range.start], token) {
            digits += if is_hexadecimal(token) {
                token.len()
            } else {
                token.iter().filter(|byte| byte.is_ascii_digit()).count()
            };
            found.push(range);
        }
    }
    if digits < MIN_DIGITS {
        return Vec::new();
    }

    // The prefix has the ID of the thread or process.
    let message = parse_line_prefix(line).and_then(|prefix| line.subslice_range(prefix.message));
    found.retain(|range| message.is_none_or(|message| range.start >= message.start));
    found
}

/// Recognizes the seqno after a UUID, a fraction of a second, and eight hexadecimal digits, which are an error of OpenSSL
/// or the ID of a node.
fn is_harmless(before: &[u8], token: &[u8]) -> bool {
    let follows =
        |form: &str| before.len().checked_sub(form.len()).is_some_and(|start| has_form(&before[start..], form));
    let is_code = token.len() == 8 && is_hexadecimal(token) && !token.iter().all(u8::is_ascii_digit);
    is_code || follows("-hhhhhhhhhhhh:") || follows("d:dd:dd.")
}

/// Returns whether `text` starts with this form, and does not continue its last number.
fn has_form(text: &[u8], form: &str) -> bool {
    let agrees = |(byte, expected): (&u8, u8)| match expected {
        b'h' => byte.is_ascii_hexdigit(),
        b'd' => byte.is_ascii_digit(),
        _ => *byte == expected,
    };
    let continues = form.ends_with(['h', 'd']) && text.get(form.len()).is_some_and(u8::is_ascii_hexdigit);
    text.len() >= form.len() && text.iter().zip(form.bytes()).all(agrees) && !continues
}
