//! Learns and strips a custom prefix that matches no known log format. The prefix is whatever precedes the server's own
//! timestamp.
//!
//! People, consoles and scripts add all kinds of prefixes, such as `> `, `p9div `, `Sat, Jan 28 2023 3:55:27 am | ` or
//! `31 gen 10:33:36 db1 mysqld[1]: `, but the shape is the same on all lines of a file. The tools stern and kail put
//! the pod name there: `db-0 mariadb `, `shop/db-0[mariadb]: `.

use std::borrow::Cow;

use chrono::{NaiveTime, TimeDelta};

use super::envelope::Envelope;
use super::{python, syslog};
use crate::parse::line_prefix::{LinePrefix, Producer, parse_line_prefix};
use crate::parse::timestamp::{self, Timestamp};

/// How far into a line the server's timestamp is searched for.
const MAX_PREFIX_BYTES: usize = 160;

/// Limits how many variants of the prefix are remembered. An interleaved stream has one per pod.
const MAX_PATTERNS: usize = 32;

/// How many prefix shapes are tried on a sample. One is not enough, because the first candidate may be a message that
/// quotes a log line.
const MAX_CANDIDATE_SHAPES: usize = 4;

/// The custom prefix of one input.
#[derive(Clone, Debug, Default)]
pub(super) struct CustomPrefix {
    /// The variants of the prefix seen so far. All have the same shape as the first.
    patterns: Vec<PrefixPattern>,
    /// The time of day in the prefix and the server's timestamp, from the latest line that had both.
    time_anchor: Option<(NaiveTime, Timestamp)>,
}

impl CustomPrefix {
    /// Returns the prefix that at least half of the lines in `sample` share, if there is one.
    pub(super) fn detect(sample: &[u8]) -> Option<Self> {
        let lines = || sample.split(|byte| *byte == b'\n').filter(|line| !line.trim_ascii().is_empty());
        let mut candidates: Vec<PrefixPattern> = Vec::new();
        for prefix in lines().filter_map(extract_prefix) {
            if candidates.len() < MAX_CANDIDATE_SHAPES && !candidates.iter().any(|known| known.has_same_shape(prefix)) {
                candidates.push(PrefixPattern::from_prefix(prefix));
            }
        }
        let is_shared = |pattern: &PrefixPattern| {
            let matching = lines().filter(|line| pattern.match_line(line, WordMatching::AnyWord).is_some()).count();
            // Skip the first line, because a selection often misses its start.
            let bare = lines().skip(1).filter(|line| pattern.is_absent_from(line)).count();
            // A message that quotes log lines is surrounded by unprefixed records, so few of those are tolerated. Pod
            // names never introduce a quotation and need less evidence.
            let min_ratio = if kubernetes_names(&pattern.text).is_some() { 3 } else { 8 };
            matching * 2 >= lines().count() && matching >= bare * min_ratio
        };
        let pattern = candidates.into_iter().find(is_shared)?;
        Some(Self { patterns: vec![pattern], time_anchor: None })
    }

    /// Splits `line` into the prefix's metadata and the text. Returns `None` if the line does not have the prefix.
    pub(super) fn parse<'a>(&mut self, line: &'a [u8]) -> Option<Envelope<'a>> {
        if self.patterns.first().map_or_else(|| is_unprefixed(line), |first| first.is_absent_from(line)) {
            return None;
        }
        let known = self.patterns.iter().find_map(|known| known.match_line(line, known.word_matching()));
        let (prefix, program_and_pid, text) = known.or_else(|| self.learn_pattern(line))?;
        let text = python::unquote(text);
        let (program, pid) = program_and_pid.unzip();
        let (pod, container) = self.pod_and_container(prefix).unzip();
        Some(Envelope {
            timestamp: self.infer_timestamp(prefix, &text),
            pod: pod.map(Cow::Borrowed),
            container: container.map(Cow::Borrowed),
            program: program.map(Cow::Borrowed),
            pid: pid.flatten().map(Cow::Borrowed),
            text,
            ..Envelope::default()
        })
    }

    /// Matches `line` by finding a server timestamp in it, and remembers the text before that as a new variant of the
    /// prefix if it has the known shape.
    fn learn_pattern<'a>(&mut self, line: &'a [u8]) -> Option<PrefixMatch<'a>> {
        let prefix = extract_prefix(line)?;
        let pattern = PrefixPattern::from_prefix(prefix);
        let matched = pattern.match_line(line, WordMatching::SameLetters);
        let first = self.patterns.first();
        if first.is_none_or(|first| first.has_same_shape(prefix)) {
            if self.patterns.len() < MAX_PATTERNS {
                self.patterns.push(pattern);
            }
            return matched;
        }
        // When pods write at the same time, their names get interleaved: `db-0 db-1 mariadb 2026-11-24 …`.
        let is_mixed =
            kubernetes_names(prefix).is_some() && first.is_some_and(|first| kubernetes_names(&first.text).is_some());
        matched.filter(|_| is_mixed)
    }

    /// Returns the pod and container named in `prefix`. The container must be that of the first pattern, so that
    /// interleaved names do not create new pods.
    fn pod_and_container<'a>(&self, prefix: &'a [u8]) -> Option<(&'a [u8], &'a [u8])> {
        let (mut known, mut current) = (kubernetes_names(&self.patterns.first()?.text)?, kubernetes_names(prefix)?);
        let container = current.next_back().filter(|name| known.next_back() == Some(*name))?;
        let pod = current.next_back().filter(|name| *name != container)?;
        Some((pod, container))
    }

    /// Returns the server's timestamp in `text`. If there is none, returns the latest server timestamp plus the time by
    /// which the prefix's clock has advanced since. Returns `None` if the prefix has no clock.
    ///
    /// This works without knowing the date format or time zone of the prefix.
    fn infer_timestamp(&mut self, prefix: &[u8], text: &[u8]) -> Option<Timestamp> {
        let clock = find_time_of_day(prefix)?;
        if let Some(timestamp) = parse_line_prefix(text).and_then(|prefix| prefix.timestamp) {
            self.time_anchor = Some((clock, timestamp));
            return Some(timestamp);
        }
        const HALF_DAY_SECS: i64 = 12 * 3600;
        const MAX_BACKWARD_SECS: i64 = 60;
        let (anchor_clock, timestamp) = self.time_anchor?;
        // Compute modulo twelve hours, because the clock may use `am` and `pm`.
        let elapsed = (clock - anchor_clock).num_seconds().rem_euclid(HALF_DAY_SECS);
        let elapsed = if elapsed > HALF_DAY_SECS - MAX_BACKWARD_SECS { 0 } else { elapsed };
        Some(Timestamp { time: timestamp.time.checked_add_signed(TimeDelta::seconds(elapsed))?, ..timestamp })
    }
}

/// Returns the Kubernetes names that make up `prefix`, with the container last, or `None` if it contains anything else,
/// such as uppercase letters.
///
/// Accepts `db-0 mariadb `, `shop db-0 mariadb ` (with the namespace) and `shop/db-0[mariadb]: `, each optionally
/// followed by the container runtime's timestamp.
fn kubernetes_names(prefix: &[u8]) -> Option<impl DoubleEndedIterator<Item = &[u8]> + Clone> {
    let is_name = |word: &[u8]| {
        let is_allowed = |byte: &u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'.');
        word.iter().all(is_allowed) && word.iter().any(u8::is_ascii_lowercase)
    };
    let text = prefix.trim_ascii_end();
    let last = text.rsplit(|byte| *byte == b' ').next().unwrap_or_default();
    let text = if timestamp::parse_iso(last).is_ok() { text.get(..text.len() - last.len())? } else { text };
    let text = text.trim_ascii_end();
    let text = text.strip_suffix(b"]:").filter(|text| text.contains(&b'/')).unwrap_or(text);
    let words = text.split(|byte| matches!(byte, b' ' | b'/' | b'[')).filter(|word| !word.is_empty());
    (!text.is_empty() && words.clone().all(is_name)).then_some(words)
}

/// Returns whether `line` is a log line without any custom prefix. A leading `mysqld[812]: ` does not qualify, because
/// it may be the prefix.
fn is_unprefixed(line: &[u8]) -> bool {
    parse_line_prefix(line).is_some_and(|prefix| prefix.producer != Producer::Host)
}

/// Returns the text before the server's line, without the `b'` of a Python bytes literal.
fn extract_prefix(line: &[u8]) -> Option<&[u8]> {
    let prefix = line.get(..find_server_line_start(line)?)?;
    Some(prefix.strip_suffix(b"b'").or(prefix.strip_suffix(b"b\"")).unwrap_or(prefix))
}

/// Returns the byte offset at which a server log line starts after some other text. Returns `None` if there is no such
/// line or nothing precedes it.
pub(crate) fn find_server_line_start(line: &[u8]) -> Option<usize> {
    if is_unprefixed(line) {
        return None;
    }
    let window = line.get(..line.len().min(MAX_PREFIX_BYTES))?;
    let starts =
        window.windows(2).zip(1..).filter(|(pair, _)| !is_word_byte(&pair[0]) && matches!(pair[1], b'0'..=b'9' | b'W'));
    // A server line without a timestamp may just be the tail of one whose date has an unknown format.
    let is_complete = |prefix: LinePrefix<'_>| prefix.timestamp.is_some() || prefix.producer != Producer::Server;
    starts.map(|(_, at)| at).find(|at| line.get(*at..).and_then(parse_line_prefix).is_some_and(is_complete))
}

/// Returns the first time of day in `prefix`.
fn find_time_of_day(prefix: &[u8]) -> Option<NaiveTime> {
    let words = prefix.split(|byte| matches!(byte, b' ' | b'T' | b'['));
    words
        .filter(|word| word.first().is_some_and(u8::is_ascii_digit))
        .find_map(|word| Some(timestamp::parse_time_of_day(word).ok()?.1))
}

/// The parts of a matched line: the prefix, the program name with its PID, and the remaining text.
type PrefixMatch<'a> = (&'a [u8], Option<(&'a [u8], Option<&'a [u8]>)>, &'a [u8]);

/// A prefix that was seen before a server line, used as a template for other lines.
#[derive(Clone, Debug)]
struct PrefixPattern {
    text: Vec<u8>,
    /// Whether `text` is followed by a program name with an optional PID, such as `mysqld[812]: ` or `kernel: `.
    has_program: bool,
}

impl PrefixPattern {
    fn from_prefix(prefix: &[u8]) -> Self {
        let last_word_start =
            prefix.trim_ascii_end().iter().rposition(|byte| *byte == b' ').map_or(0, |space| space + 1);
        let (before, last_word) = prefix.split_at(last_word_start);
        let is_name = |name: &[u8]| name.iter().any(u8::is_ascii_alphabetic);
        let has_program =
            last_word.ends_with(b": ") && syslog::parse_program(last_word).is_ok_and(|(_, (name, _))| is_name(name));
        Self { text: if has_program { before } else { prefix }.to_vec(), has_program }
    }

    /// Returns how strictly words must match. A prefix that ends in a word, such as `p9div `, needs the same letters,
    /// because otherwise it would match the start of any sentence.
    fn word_matching(&self) -> WordMatching {
        let ends_in_word = self.text.trim_ascii_end().last().is_some_and(is_word_byte);
        if ends_in_word && !self.has_program { WordMatching::SameLetters } else { WordMatching::AnyWord }
    }

    fn match_line<'a>(&self, line: &'a [u8], matching: WordMatching) -> Option<PrefixMatch<'a>> {
        let length = context_prefix_len(&self.text, line).or_else(|| matched_len(&self.text, line, matching))?;
        let (prefix, rest) = line.split_at_checked(length)?;
        if !self.has_program {
            return Some((prefix, None, rest));
        }
        let (text, program_and_pid) = syslog::parse_program(rest).ok()?;
        Some((prefix, Some(program_and_pid), text))
    }

    /// Returns whether `line` is a log line that lacks this prefix.
    ///
    /// If the prefix is itself a timestamp, as in text copied from Docker Desktop, a leading timestamp is the server's
    /// only if a thread ID follows. In `2026-11-24 19:29:35 InnoDB: about forcing recovery.`, it is the prefix.
    fn is_absent_from(&self, line: &[u8]) -> bool {
        let Some(line_prefix) = parse_line_prefix(line).filter(|line_prefix| line_prefix.producer != Producer::Host)
        else {
            return false;
        };
        line_prefix.thread.is_some()
            || timestamp::parse_iso(&self.text).is_err()
            || self.match_line(line, WordMatching::SameLetters).is_none()
    }

    fn has_same_shape(&self, prefix: &[u8]) -> bool {
        self.match_line(prefix, WordMatching::AnyWord).is_some_and(|(.., rest)| rest.is_empty())
    }
}

/// How the words of a prefix are compared with the pattern. Digits may always differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum WordMatching {
    AnyWord,
    SameLetters,
}

impl WordMatching {
    fn matches(self, word: &[u8], other: &[u8]) -> bool {
        let letters = |byte: &&u8| !byte.is_ascii_digit();
        self == Self::AnyWord || word.iter().filter(letters).eq(other.iter().filter(letters))
    }
}

/// Returns the length of the start of `line` that has the shape of `pattern`, with a word for each word and identical
/// punctuation. Returns `None` if the shape differs.
fn matched_len(pattern: &[u8], line: &[u8], matching: WordMatching) -> Option<usize> {
    let (mut pattern, mut rest) = (pattern, line);
    while !pattern.is_empty() {
        let ((expected, more), (actual, after)) = (split_token(pattern), split_token(rest));
        let is_match = match expected {
            // Spaces within the prefix align columns and may vary in number. Trailing spaces are matched exactly,
            // because the text may be indented.
            [b' ', ..] if more.is_empty() => {
                let after = rest.strip_prefix(expected).or_else(|| rest.trim_ascii().is_empty().then_some(b""))?;
                return Some(line.len() - after.len());
            }
            [b' ', ..] => actual.starts_with(b" "),
            [first, ..] if is_word_byte(first) => {
                actual.first().is_some_and(is_word_byte) && matching.matches(expected, actual)
            }
            _ => expected == actual,
        };
        (pattern, rest) = if is_match { (more, after) } else { return None };
    }
    Some(line.len() - rest.len())
}

/// Returns the length of the prefix that `grep -C` gives a line of context, if its matching lines have `pattern`:
/// `db1.log-11-` for `db1.log:12:`.
fn context_prefix_len(pattern: &[u8], line: &[u8]) -> Option<usize> {
    let mut rest = line;
    for field in pattern.strip_suffix(b":")?.split(|byte| *byte == b':') {
        let digits = rest.iter().take_while(|byte| byte.is_ascii_digit()).count();
        let is_number = digits > 0 && field.iter().all(u8::is_ascii_digit);
        rest = if is_number { &rest[digits..] } else { rest.strip_prefix(field)? }.strip_prefix(b"-")?;
    }
    Some(line.len() - rest.len())
}

/// Splits off the first token, which is a word, a run of spaces or one punctuation character.
fn split_token(text: &[u8]) -> (&[u8], &[u8]) {
    let run = |belongs: &dyn Fn(&u8) -> bool| text.iter().position(|byte| !belongs(byte)).unwrap_or(text.len());
    text.split_at(match text.first() {
        None => 0,
        Some(b' ') => run(&|byte| *byte == b' '),
        Some(first) if is_word_byte(first) => run(&is_word_byte),
        Some(_) => 1,
    })
}

/// Returns whether `byte` is part of a word. The set is wide enough that a host, pod or program name is a single word.
const fn is_word_byte(byte: &u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(*byte, b'-' | b'_' | b'.' | b'/' | b'@' | 0x80..)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns each line without the prefix detected from the first one. Lines that lack it are marked with `bare: `.
    fn strip_prefixes(lines: &[&str]) -> Vec<String> {
        let mut prefix = CustomPrefix::detect(lines[0].as_bytes()).expect("a prefix");
        let text = |line: &&str| match prefix.parse(line.as_bytes()) {
            Some(envelope) => String::from_utf8_lossy(&envelope.text).into_owned(),
            None => format!("bare: {line}"),
        };
        lines.iter().map(text).collect()
    }

    #[test]
    fn indentation_after_prefix_is_preserved() {
        let lines = ["> 2026-11-24  7:43:17 0 [Note] x", ">         at gcomm/src/pc.cpp", ">", "> \tmember", "reply"];
        let expected = ["2026-11-24  7:43:17 0 [Note] x", "        at gcomm/src/pc.cpp", "", "\tmember", "bare: reply"];
        assert_eq!(strip_prefixes(&lines), expected);
    }

    #[test]
    fn context_lines_of_grep_lose_their_prefix_too() {
        let record = "2026-11-24  7:43:17 0 [Note] x";
        for (matching, context) in [("12:", "9-"), ("db-1.log:", "db-1.log-"), ("db-1.log:12:", "db-1.log-9-")] {
            let lines = [format!("{matching}{record}"), format!("{context}{record}"), format!("{context}sh: 1: no")];
            assert_eq!(strip_prefixes(&lines.each_ref().map(String::as_str)), [record, record, "sh: 1: no"]);
        }
    }

    #[test]
    fn sentence_is_not_taken_for_prefix() {
        let lines = [
            "db-9 mariadb 2026-11-24  7:43:17 0 [Note] view",
            "db-9 mariadb \tmember",
            "db-10 mariadb \tmember",
            "blue-x7f mariadb 2026-11-24  7:43:17 0 [Note] view",
            "blue-x7f mariadb \tmember",
            "another sentence about nothing",
        ];
        let view = "2026-11-24  7:43:17 0 [Note] view";
        assert_eq!(
            strip_prefixes(&lines),
            [view, "\tmember", "\tmember", view, "\tmember", "bare: another sentence about nothing"]
        );
    }

    /// Returns the pod of each line, or `-` if it has none.
    fn pods(lines: &[&str]) -> Vec<String> {
        let mut prefix = CustomPrefix::detect(lines.join("\n").as_bytes()).expect("a prefix");
        let pod = |line: &&str| {
            let pod = prefix.parse(line.as_bytes()).and_then(|envelope| envelope.pod);
            pod.map_or("-".to_owned(), |pod| String::from_utf8_lossy(&pod).into_owned())
        };
        lines.iter().map(pod).collect()
    }

    #[test]
    fn pod_is_parsed_from_stern_and_kail() {
        let view = "2026-11-24  7:43:17 0 [Note] view";
        for [first, other] in [
            ["db-0 mariadb ", "db-1 mariadb "],
            ["shop db-0 mariadb ", "shop db-1 mariadb "],
            ["shop/db-0[mariadb]: ", "shop/db-1[mariadb]: "],
            ["db-0 mariadb 2026-11-24T07:43:17.123456789Z ", "db-1 mariadb 2026-11-24T07:43:18.123456789Z "],
        ] {
            let lines = [format!("{first}{view}"), format!("{other}{view}"), format!("{first}\tmember")];
            assert_eq!(pods(&lines.each_ref().map(String::as_str)), ["db-0", "db-1", "db-0"], "{first}");
        }
        for prefix in ["p9div ", "mar nov 24 07:43:17 ", "mysqld[812]: ", "Read this "] {
            let line = format!("{prefix}{view}");
            assert_eq!(pods(&[&line, &line]), ["-", "-"], "{prefix}");
        }
    }

    #[test]
    fn interleaved_names_do_not_create_pods() {
        let lines = [
            "db-0 mariadb 2026-11-24  7:43:17 0 [Note] a",
            "db-1 db-0 mariadb 2026-11-24  7:43:17 0 [Note] b",
            "mariadb db-1 2026-11-24  7:43:17 0 [Note] c",
            "2026-11-24  7:43:17 0 [Note] d",
            "db-1 mariadb 2026-11-24  7:43:17 0 [Note] e",
        ];
        assert_eq!(pods(&lines), ["db-0", "db-0", "-", "-", "db-1"]);
        let texts = ["a", "b", "c", "d", "e"].map(|letter| format!("2026-11-24  7:43:17 0 [Note] {letter}"));
        assert_eq!(strip_prefixes(&lines)[..3], texts[..3]);
        assert_eq!(strip_prefixes(&lines)[4], texts[4]);
    }

    #[test]
    fn python_bytes_literals_are_unquoted() {
        let lines = [
            r"2026-03-14 08:01:22,101 - OpenStack-Helm Mariadb - INFO - b'2026-03-14  8:01:22 0 [Note] x'",
            r"2026-03-14 08:01:22,102 - OpenStack-Helm Mariadb - INFO - b'\t0: db-2'",
            r#"2026-03-14 08:01:23,101 - OpenStack-Helm Mariadb - INFO - b"2026-03-14  8:01:23 0 [ERROR] 'y'""#,
        ];
        assert_eq!(
            strip_prefixes(&lines),
            ["2026-03-14  8:01:22 0 [Note] x", "\t0: db-2", "2026-03-14  8:01:23 0 [ERROR] 'y'"]
        );
    }

    /// Docker Desktop puts the local time before each copied line, including lines that have no server timestamp.
    #[test]
    fn extra_leading_timestamp_is_a_prefix() {
        let lines = [
            "2026-02-08 19:29:33 2026-02-08T11:29:33.085047Z 1 [System] [MY-013576] [InnoDB] InnoDB initialization has started.",
            "2026-02-08 19:29:35 InnoDB: We intentionally generate a memory trap.",
            "2026-02-08 19:29:35 WSREP_SST: [INFO] done (20260208 11:29:35.123)",
            "2026-02-08  7:29:35 0 [Note] a server's own line",
        ];
        let expected = [&lines[0][20..], &lines[1][20..], &lines[2][20..], &format!("bare: {}", lines[3])];
        assert_eq!(strip_prefixes(&lines), expected);
    }

    #[test]
    fn quoted_log_line_stays_message_text() {
        let lines = [
            "    2026-11-24  7:43:17 0 [Note] x",
            "    Read: 2026-11-24  7:43:17 0 [Note] y",
            "Read: 2026-11-24  7:43:17 0 [Note] y",
            "2026-11-24  7:43:17 0 [Note] z",
        ];
        let [_, second, third, fourth] = lines;
        let expected = [lines[0].trim(), second.trim(), &format!("bare: {third}"), &format!("bare: {fourth}")];
        assert_eq!(strip_prefixes(&lines), expected);
        let record = "2026-11-24  7:43:17 0 [Note] x\n".to_owned() + &"\t2026-11-24  7:43:17 0 [Note] y\n".repeat(5);
        assert!(CustomPrefix::detect(record.repeat(3).as_bytes()).is_none());
    }

    #[test]
    fn missing_timestamp_is_inferred_from_prefix() {
        let mut prefix = CustomPrefix::default();
        let mut time = |line: &str| {
            let envelope = prefix.parse(line.as_bytes()).expect("it has the prefix");
            envelope.timestamp.map(|timestamp| timestamp.to_string())
        };
        time("Tue, Nov 24 2026 11:59:58 am | 2026-11-24T09:59:57Z 0 [Note] x");
        assert_eq!(time("Tue, Nov 24 2026 11:59:59 am | stack_bottom").as_deref(), Some("2026-11-24 09:59:58Z"));
        assert_eq!(time("Tue, Nov 24 2026 12:00:08 pm | stack_bottom").as_deref(), Some("2026-11-24 10:00:07Z"));
        assert_eq!(time("Tue, Nov 24 2026 11:59:57 am | late").as_deref(), Some("2026-11-24 09:59:57Z"));
    }
}
