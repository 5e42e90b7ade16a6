//! Recognizes the lines of a server that another program has altered beyond what the decoder can undo, as a word processor,
//! a mail program or a spreadsheet does.
//!
//! Nothing here knows those programs. A line counts as unread if it has remains of a server's line without its prefix, if
//! it is not text, if it is cut or the rest of a wrapped line, or if it has a message of a
//! [fixed form](crate::parse::trigger::FixedForm) that cannot be parsed.

use std::sync::LazyLock;

use arrayvec::ArrayVec;
use regex::bytes::Regex;

use crate::parse::line_prefix::parse_line_prefix;

/// Encoded data has lines of at least this length.
const MIN_ENCODED_BYTES: usize = 40;

/// No line that a server or a script prints in one piece is this long and also has no space.
const MIN_LONE_ENCODED_BYTES: usize = 512;

/// The number of bytes at the end of a line by which two messages are told apart.
const ENDING_BYTES: usize = 12;

/// The number of bytes at the start of a message by which two messages are told apart.
const OPENING_BYTES: usize = 20;

/// The length of a record's time, level and subsystem. A record that is cut within it has no message left.
const MAX_PREFIX_BYTES: usize = 40;

/// The [weight](WidestRecords::weight) from which records of one length are no coincidence.
const MIN_WEIGHT_OF_CUT: usize = 8;

/// The number of shorter records in a row that end the search for further records of one length.
const MAX_SHORTER_RECORDS: usize = 4;

/// A time followed by a level in brackets of any spelling, or the end of a state change or of a membership message.
static REMAINS: LazyLock<Regex> = LazyLock::new(|| {
    let level = r#"\d\d.{1,6}\d\d.{1,6}\d\d.{0,48}[^\s"'=](?:Note|Warning|ERROR)[^\s"':,a-zA-Z]"#;
    Regex::new(&format!(r"(?-u){level}|\(TO: -?\d+\)|my_idx = \d|memb_num = \d")).expect("a valid regex")
});

/// Returns whether a line has the date, the time and the level of the server where it prints them. This runs for most lines,
/// so it looks at a few bytes and parses nothing.
#[inline(always)]
pub fn has_shape_of_record(line: &[u8]) -> bool {
    /// Enough for a fraction of a second, a time zone and a thread id.
    const MAX_BYTES_BEFORE_LEVEL: usize = 36;
    let Some((time, rest)) = line.split_first_chunk::<19>() else { return false };
    let has_time = matches!((time[0], time[4], time[10], time[13]), (b'0'..=b'9', b'-', b' ' | b'T', b':'));
    let mut levels = rest.array_windows().take(MAX_BYTES_BEFORE_LEVEL).filter(|[a, b, _, _]| [*a, *b] == *b" [");
    has_time && time[11].is_ascii() && levels.next().is_some_and(|start| !matches!(start, b" [NO" | b" [no"))
}

/// Examines the lines of a block in their order.
#[derive(Debug, Default)]
pub struct DamageDetector {
    /// The index of the last line that may be encoded data.
    last_encoded: Option<usize>,
    /// Whether the lines belong to a certificate or a key, which are encoded on purpose.
    is_in_pem: bool,
    /// The latest record that a line without an indent has continued.
    last_break: LineBreak,
    /// The number of consecutive such records before it that had the same length but a different text.
    equal_breaks: usize,
    widest: WidestRecords,
}

/// The longest of the recent records.
#[derive(Debug, Default)]
struct WidestRecords {
    column: usize,
    /// How many shorter records have followed the last of them.
    shorter_since: usize,
    /// The first letters of their different messages.
    openings: Vec<ArrayVec<u8, OPENING_BYTES>>,
    /// One for each different message, and two if it has a mark of omission.
    weight: usize,
}

/// The length and the last letters of a line.
#[derive(Debug, Default)]
struct LineBreak {
    column: usize,
    letters: ArrayVec<u8, ENDING_BYTES>,
}

impl DamageDetector {
    /// Returns whether a line without the [shape of a record](has_shape_of_record) is an altered line of the server.
    /// `index` is its position in the block, and `previous` the line before it.
    pub fn is_unread(&mut self, index: usize, previous: &[u8], line: &[u8]) -> bool {
        // The server indents the further lines of a message with a tab. After the brace that ends a dump of its state, it
        // prints the next record without a line break.
        if matches!(line.trim_ascii_start(), [] | [b'}', ..]) || matches!(line, [b'\t', b'a'..=b'z', ..]) {
            return false;
        }
        if line.starts_with(b"-----") {
            self.is_in_pem = line.starts_with(b"-----BEGIN ");
        }
        if may_be_encoded(line) && !self.is_in_pem {
            // One such line is the id of a container or a checksum.
            let follows_another = self.last_encoded.replace(index) == index.checked_sub(1) && index > 0;
            return follows_another || line.len() >= MIN_LONE_ENCODED_BYTES;
        }
        // A script indents the output of the server that it quotes.
        let is_quoted = line.starts_with(b" ") || line.starts_with(b"\t");
        let has_remains = || REMAINS.is_match(line) && !(is_quoted && has_shape_of_record(line.trim_ascii_start()));
        let may_be_rest = !line.starts_with(b"\t") && has_shape_of_record(previous);
        if parse_line_prefix(line).is_some() {
            return has_changed_case(line);
        }
        (may_be_rest && self.is_wrapped_after(previous)) || is_not_text(line) || has_remains()
    }

    /// Returns whether many different records end in the column of this one, and none beyond it, as on the screen of a pager.
    #[inline]
    pub fn is_cut(&mut self, record: &[u8]) -> bool {
        let widest = &mut self.widest;
        if record.len() < widest.column && widest.shorter_since < MAX_SHORTER_RECORDS {
            widest.shorter_since += 1;
            return false;
        }
        widest.shorter_since = 0;
        if record.len() != widest.column {
            (widest.column, widest.weight) = (record.len(), 0);
            widest.openings.clear();
        } else if widest.weight < MIN_WEIGHT_OF_CUT {
            widest.add(record);
        }
        widest.weight >= MIN_WEIGHT_OF_CUT
    }

    /// Returns whether `record`, which a further line follows, is the third different one in a row to end in its column.
    fn is_wrapped_after(&mut self, record: &[u8]) -> bool {
        let letters =
            ArrayVec::from_iter(record.iter().rev().take(ENDING_BYTES).copied().filter(u8::is_ascii_alphabetic));
        // The server's own messages of several lines begin with a rule of equals signs, open a list, or differ only in numbers.
        if letters.is_empty() || record.ends_with(b"{") {
            return false;
        }
        let earlier = std::mem::replace(&mut self.last_break, LineBreak { column: record.len(), letters });
        if earlier.column != record.len() {
            self.equal_breaks = 0;
        } else if earlier.letters != self.last_break.letters {
            self.equal_breaks += 1;
        }
        self.equal_breaks >= 2
    }
}

impl WidestRecords {
    fn add(&mut self, record: &[u8]) {
        let message = record.iter().skip_while(|byte| **byte != b']').take(OPENING_BYTES);
        // One message can begin with different ids.
        let opening = message.copied().filter(|byte| byte.is_ascii_alphabetic() && !byte.is_ascii_hexdigit()).collect();
        if record.len() <= MAX_PREFIX_BYTES || !self.openings.contains(&opening) {
            let ending = &record[record.len().saturating_sub(ENDING_BYTES)..];
            let has_mark = ending.ends_with(b">") || memchr::memmem::find(ending, "…".as_bytes()).is_some();
            self.weight += if has_mark { 2 } else { 1 };
            self.openings.push(opening);
        }
    }
}

/// Returns whether a record of the provider is in capital or small letters only, so that no message is recognized.
fn has_changed_case(record: &[u8]) -> bool {
    [b"[NOTE] WSREP:", b"[note] wsrep:"].iter().any(|start| memchr::memmem::find(record, *start).is_some())
}

/// Returns whether a line has nothing but the digits and letters of Base64 or hexadecimal data.
fn may_be_encoded(line: &[u8]) -> bool {
    line.len() >= MIN_ENCODED_BYTES
        && line.iter().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/' | b'='))
        && line.iter().any(u8::is_ascii_digit)
}

/// Returns whether a line does not begin with a character, or has two bytes for each. A statement within a line can have any
/// bytes, and a power loss leaves one run of zeros.
fn is_not_text(line: &[u8]) -> bool {
    const MAX_CHARACTER_BYTES: usize = 4;
    let start = &line[..line.len().min(MAX_CHARACTER_BYTES)];
    let lacks_character = start.utf8_chunks().next().is_some_and(|chunk| chunk.valid().is_empty());
    lacks_character || matches!(line, [1..=255, 0, 1..=255, 0, ..])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unread_lines(lines: &[&[u8]]) -> Vec<usize> {
        let mut detector = DamageDetector::default();
        let mut is_unread = |index: usize| {
            !has_shape_of_record(lines[index])
                && detector.is_unread(index, lines[index.saturating_sub(1)], lines[index])
        };
        (0..lines.len()).filter(|index| is_unread(*index)).collect()
    }

    #[test]
    fn altered_lines_of_a_server_are_unread() {
        for line in [
            &b"\"2026-11-24 19:26:44 2 [Note] WSREP: Requesting state transfer: success, donor: 0\""[..],
            b"2026-11-24%2019%3A26%3A44%200%20%5BERROR%5D%20Aborting",
            b"2026-11-24 19:26:44 0 \\[ERROR\\] Aborting",
            b"2026-11-24\xa0 7:26:44 0 [Note] WSREP: gcomm: connected",
            b"2026-11-24 19:26:44 0 [note] wsrep: shifting synced -> open (to: 19)",
            b"ting SYNCED -> OPEN (TO: 19)",
            b"\xa0\xa0\xa0 version\xa0 = 6,",
            b"2\x000\x002\x006\x00",
        ] {
            assert_eq!(unread_lines(&[line]), [0], "{}", line.escape_ascii());
        }
    }

    #[test]
    fn ordinary_lines_are_not() {
        let lines: [&[u8]; _] = [
            b"2026-11-24 19:26:44 0 [Note] WSREP: A message that no release has printed",
            b"2026-11-24T19:26:44.123456+01:00 12 [Warning] [MY-000000] [Galera] text",
            b"/usr/sbin/mariadbd(my_print_stacktrace+0x2e)[0x55d0c0ffee00]",
            b"root@db1:~# tail -n 50 /var/log/mysql/error.log",
            b"{\"time\":\"2026-11-24T19:26:44Z\",\"level\":\"ERROR\",\"msg\":\"probe failed\"}",
            b"[2026-11-24 19:26:44] production.ERROR: gone away",
            b"sh[812]: WSREP: Failed to start mysqld for wsrep recovery: '2026-11-24 19:26:44 0 [Note] Starting",
            "\u{25cf} mariadb.service - MariaDB 10.11.19 database server".as_bytes(),
            b"\t2026-11-24 19:26:44 0 [Warning] Could not increase number of max_open_files",
            b"=================================================",
            b" }2026-11-24 19:26:44 0 [ERROR] WSREP: exception from gcomm, backend must be restarted",
        ];
        assert_eq!(unread_lines(&lines), [0; 0]);
    }

    #[test]
    fn different_records_that_end_in_one_column_are_wrapped() {
        let unread_after = |messages: [&str; 3]| {
            let records = messages.map(|message| format!("2026-11-24 19:26:44 0 [Note] {message}"));
            unread_lines(&Vec::from_iter(records.iter().flat_map(|record| [record.as_bytes(), b"rest"])))
        };
        assert_eq!(unread_after(["Starting Mar", "WSREP: Loadi", "InnoDB: Comp"]), [5]);
        assert_eq!(unread_after(["Conflict 101", "Conflict 102", "Conflict 103"]), [0; 0]);
        assert_eq!(unread_after(["9a03,3) memb {", "9b03,4) memb {", "9c03,5) memb {"]), [0; 0]);
    }

    #[test]
    fn many_different_records_of_one_length_are_cut() {
        let cut_among = |messages: &[&str]| {
            let mut detector = DamageDetector::default();
            let records = messages.iter().map(|message| format!("2026-11-24 19:26:44 0 [Note] WSREP: {message}"));
            records.filter(|record| detector.is_cut(record.as_bytes())).count()
        };
        assert_eq!(cut_among(&["Shiftin>", "Non-pri>", "ok", "Server >", "wsrep_n>", "Failed >", "Failed >"]), 2);
        assert_eq!(cut_among(&["Shifting", "Non-prim", "Server s", "wsrep_no", "Failed t"]), 0);
        assert_eq!(cut_among(&["(1a2b) x", "(3c4d) x", "Failed t"].repeat(9)), 0);
        assert_eq!(cut_among(&["S"; 10]), 2);
    }

    #[test]
    fn encoded_data_is_unread_unless_it_is_an_id_or_a_certificate() {
        let data = &b"MjAyNi0xMS0yNCAxOToyNjo0NCAwIFtFUlJPUl0gQWJvcnRpbmcK"[..];
        assert_eq!(unread_lines(&[data, b"text", data, data]), [3]);
        assert_eq!(unread_lines(&[b"-----BEGIN CERTIFICATE-----", data, data, b"-----END CERTIFICATE-----"]), [0; 0]);
    }
}
