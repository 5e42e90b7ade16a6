//! Decides which of the numbers without a known label are long enough to identify a person, an account or a row.

use std::ops::Range;

use galera_rca_log::parse::line_prefix::parse_line_prefix;

use super::candidates::is_hexadecimal;

/// The least number of digits that is replaced. Error numbers, ports and most counts have fewer.
pub(super) const MIN_DIGITS: usize = 7;

/// The forms of UUIDs, of times, and of the rows that list nodes and votes. `h` is a hexadecimal digit, and `d` a decimal one.
const HARMLESS_FORMS: [&str; 10] = [
    "hhhhhhhh-hhhh-hhhh-hhhh-hhhhhhhhhhhh",
    "hhhhhhhh-hhhh",
    "dddd-dd-ddTdd",
    "dddd-dd-dd",
    "dddddddd dd:dd",
    "dddddddd d:dd",
    "dddddd dd:dd",
    "dddddd d:dd",
    "hhhhhhhh,d",
    "hhhhhhhhhhhhhhhh: ",
];

/// Returns the numbers to replace among those in the range `numbers` of `line`. Those that `is_replaced` already do not
/// count.
pub(super) fn long_numbers(
    line: &[u8],
    numbers: Range<usize>,
    is_replaced: impl Fn(&Range<usize>) -> bool,
) -> Vec<Range<usize>> {
    let (mut found, mut position) = (Vec::new(), numbers.start);
    // rsyslog writes a tab as `#011`, directly before the id of a member.
    if line[..position].ends_with(b"#") && line[position..].starts_with(b"011") {
        position += 3;
    }
    while position < numbers.end {
        if let Some(end) = end_of_harmless_form(line, position) {
            position = end + 1;
            continue;
        }
        let length = memchr::memchr2(b' ', b'-', &line[position..numbers.end]).unwrap_or(numbers.end - position);
        let range = position..position + length;
        position = range.end + 1;
        if !is_replaced(&range) && !is_harmless(line, &range) {
            found.push(range);
        }
    }
    if !is_grouped_number(line, &found) {
        found.retain(|range| count_digits(&line[range.clone()]) >= MIN_DIGITS);
    }
    if found.is_empty() {
        return found;
    }

    // The prefix has the ID of the thread or process.
    let message = parse_line_prefix(line).and_then(|prefix| line.subslice_range(prefix.message));
    found.retain(|range| message.is_none_or(|message| range.start >= message.start));
    found
}

fn count_digits(token: &[u8]) -> usize {
    if is_hexadecimal(token) { token.len() } else { token.iter().filter(|byte| byte.is_ascii_digit()).count() }
}

/// Returns whether `groups` are the parts of one long number, as on a card or in a list of bytes, and no row of a table.
fn is_grouped_number(line: &[u8], groups: &[Range<usize>]) -> bool {
    const MIN_GROUPED_DIGITS: usize = 9;
    let are_bytes = groups.iter().all(|group| group.len() == 2);
    let is_part = |group: &&Range<usize>| are_bytes || group.len() > 2 || line.get(group.end) == Some(&b'-');
    groups.iter().filter(is_part).map(|group| count_digits(&line[group.clone()])).sum::<usize>() >= MIN_GROUPED_DIGITS
}

/// Returns the end of the one of [`HARMLESS_FORMS`] that contains the number at `offset`, if there is one.
fn end_of_harmless_form(line: &[u8], offset: usize) -> Option<usize> {
    // The number may be any group of a UUID, or the month or the day of a date.
    const GROUP_OFFSETS: [usize; 7] = [0, 9, 14, 19, 24, 5, 8];
    for group_offset in GROUP_OFFSETS {
        let start = offset.checked_sub(group_offset).filter(|_| group_offset == 0 || line[offset - 1] == b'-');
        let Some(start) = start else { continue };
        for form in HARMLESS_FORMS {
            if group_offset < form.len() && has_form(&line[start..], form) {
                return Some(start + form.len());
            }
        }
    }
    None
}

/// Recognizes the seqno after a UUID, a fraction of a second, a size, an error of OpenSSL and the ID of a node.
fn is_harmless(line: &[u8], range: &Range<usize>) -> bool {
    let (before, token, after) = (&line[..range.start], &line[range.clone()], &line[range.end..]);
    let follows = |form: &str| before.len() >= form.len() && has_form(&before[before.len() - form.len()..], form);
    let is_decimal = token.iter().all(u8::is_ascii_digit);
    let is_code = token.len() == 8 && is_hexadecimal(token) && (!is_decimal || before.ends_with(b"error:"));
    is_code || (is_decimal && after.starts_with(b" bytes")) || follows("-hhhhhhhhhhhh:") || follows("d:dd:dd.")
}

/// Returns whether `text` starts with this form, and does not continue its last number.
fn has_form(text: &[u8], form: &str) -> bool {
    let (mut text, mut form) = (text, form.as_bytes());
    loop {
        (text, form) = match (text, form) {
            ([b'0'..=b'9' | b'a'..=b'f' | b'A'..=b'F', ..], []) => return false,
            (_, []) => return true,
            ([b'0'..=b'9', text @ ..], [b'd' | b'h', form @ ..])
            | ([b'a'..=b'f' | b'A'..=b'F', text @ ..], [b'h', form @ ..]) => (text, form),
            ([byte, text @ ..], [expected, form @ ..]) if byte == expected && !matches!(byte, b'd' | b'h') => {
                (text, form)
            }
            _ => return false,
        };
    }
}
