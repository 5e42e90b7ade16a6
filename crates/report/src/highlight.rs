//! Shortens an evidence line for display. The decisive words, which the rule matched, are the last to be removed.
//! They are enclosed in marks while the text is wrapped, and [`bold_marked_text`] replaces the marks before printing.

use std::ops::Range;

use anstyle::Style;
use galera_rca_log::parse::line_prefix::parse_line_prefix;

const OPEN_MARK: char = '»';
const CLOSE_MARK: char = '«';

/// The message of a log line, split into words.
pub(crate) struct HighlightedMessage {
    words: Vec<String>,
    /// The range of indices in `words` that is highlighted.
    decisive_words: Range<usize>,
}

impl HighlightedMessage {
    /// Extracts the message of `line` without its timestamp, thread id and level. If `decisive_text` is empty or not
    /// found, all words are decisive.
    pub(crate) fn new(line: &str, decisive_text: &str) -> Self {
        let line = strip_script_timestamp(line);
        let message = parse_line_prefix(line.as_bytes()).and_then(|prefix| str::from_utf8(prefix.message).ok());
        let message = strip_gcomm_sender(message.filter(|message| !message.is_empty()).unwrap_or(line));
        let begin = line.rfind(message).unwrap_or_default();
        let decisive_bytes = decisive_range(line, decisive_text);
        let begin = if decisive_bytes.end <= begin { decisive_bytes.start } else { begin };
        let (mut words, mut decisive_words, mut at) = (Vec::new(), 0..0, begin);
        for word in line[begin..].split(' ') {
            if !word.is_empty() {
                decisive_words.start += usize::from(at + word.len() <= decisive_bytes.start);
                decisive_words.end += usize::from(at < decisive_bytes.end);
                words.push(abbreviate_uuids(word).replace([OPEN_MARK, CLOSE_MARK], "\""));
            }
            at += word.len() + 1;
        }
        Self { words, decisive_words }
    }

    /// Returns the longest version of the message that `fits` accepts, or the shortest one if it accepts none. It first
    /// removes the words before the decisive ones, then those after them, then the middle of the decisive words.
    pub(crate) fn shorten_to_fit(&self, fits: impl Fn(&str) -> bool) -> String {
        let Range { start, end } = self.decisive_words.clone();
        let word_count = self.words.len();
        // The candidates get shorter: drop leading words, then trailing words, then words within the decisive ones.
        let mut candidates = Vec::new();
        for from in 0..start {
            candidates.push((from..word_count, 0));
        }
        for to in (end..=word_count).rev() {
            candidates.push((start..to, 0));
        }
        for gap in 1..end - start {
            candidates.push((start..end, gap));
        }
        let first_fit = candidates.partition_point(|(kept, gap)| !fits(&self.render(kept.clone(), *gap)));
        let Some((kept, gap)) = candidates.get(first_fit).or(candidates.last()) else { return String::new() };
        self.render(kept.clone(), *gap)
    }

    /// Returns only the marked decisive words.
    pub(crate) fn decisive_only(&self) -> String {
        self.render(self.decisive_words.clone(), 0)
    }

    /// Renders the words in the range `kept`, with `gap` words in the middle of the decisive ones replaced by an
    /// ellipsis.
    fn render(&self, kept: Range<usize>, gap: usize) -> String {
        let mut decisive = self.words[self.decisive_words.clone()].to_vec();
        if gap > 0 {
            let from = (decisive.len() - gap) / 2;
            decisive.splice(from..from + gap, ["…".to_owned()]);
        }
        let marked = [format!("{OPEN_MARK}{}{CLOSE_MARK}", decisive.join(" "))];
        let parts = [
            &self.words[kept.start..self.decisive_words.start],
            &marked,
            &self.words[self.decisive_words.end..kept.end],
        ];
        let dots = |is_cut| if is_cut { "…" } else { "" };
        format!("{}{}{}", dots(kept.start > 0), parts.concat().join(" "), dots(kept.end < self.words.len()))
    }
}

/// Returns the byte range of `decisive_text` in `line`. If the text is empty or not found, that is the whole line without
/// the socket statistics that follow a timeout.
pub(crate) fn decisive_range(line: &str, decisive_text: &str) -> Range<usize> {
    let line = strip_script_timestamp(line);
    find_words(line, strip_script_timestamp(decisive_text.trim()))
        .unwrap_or(0..line.find(", socket stats:").unwrap_or(line.len()))
}

/// Removes the marks, and makes the text between them bold if `color` is set. The marked text may span several of the
/// wrapped `lines`.
pub(crate) fn bold_marked_text(lines: Vec<String>, color: bool) -> Vec<String> {
    let bold = if color { Style::new().bold() } else { Style::new() };
    let (on, off) = (format!("{bold}"), format!("{bold:#}"));
    let mut is_open = false;
    let paint = |line: String| {
        let before = if is_open { on.as_str() } else { "" };
        is_open = (is_open || line.contains(OPEN_MARK)) && !line.contains(CLOSE_MARK);
        let line = line.replace(OPEN_MARK, &on).replace(CLOSE_MARK, &off);
        format!("{before}{line}{}", if is_open { off.as_str() } else { "" })
    };
    lines.into_iter().map(paint).collect()
}

/// Returns the byte range of `words` in `line`. Redaction may have replaced some of them, in which case the range spans
/// their longest surviving prefix and suffix.
fn find_words(line: &str, words: &str) -> Option<Range<usize>> {
    const MIN_MATCH_BYTES: usize = 4;
    let locate = |part: &str| {
        let start = line.find(part)?;
        (part.len() >= MIN_MATCH_BYTES).then_some(start..start + part.len())
    };
    if let Some(range) = locate(words) {
        return Some(range);
    }
    let longest_prefix = words.rmatch_indices(' ').find_map(|(space, _)| locate(&words[..space]));
    let longest_suffix = words.match_indices(' ').find_map(|(space, _)| locate(&words[space + 1..]));
    match (longest_prefix, longest_suffix) {
        (Some(prefix), Some(suffix)) => Some(prefix.start.min(suffix.start)..prefix.end.max(suffix.end)),
        (prefix, suffix) => prefix.or(suffix),
    }
}

/// Removes the timestamp that SST scripts append to their lines, such as ` (20261124 19:31:40.702)`.
fn strip_script_timestamp(line: &str) -> &str {
    let is_time =
        |rest: &str| rest.get(8..9) == Some(" ") && rest.bytes().all(|byte| b"0123456789 :.)".contains(&byte));
    line.rsplit_once(" (").filter(|(_, rest)| is_time(rest)).map_or(line, |(before, _)| before)
}

/// Removes the sender that starts group communication messages, such as `(b63c1f5a-9f1a, 'tcp://0.0.0.0:4567') `.
fn strip_gcomm_sender(message: &str) -> &str {
    let parts = message.split_once("') ").filter(|(sender, _)| sender.starts_with('(') && sender.contains("://"));
    parts.map_or(message, |(_, rest)| rest)
}

/// Shortens each UUID to its first group, which is enough to distinguish UUIDs.
fn abbreviate_uuids(word: &str) -> String {
    const UUID_PATTERN: &[u8] = b"00000000-0000-0000-0000-000000000000";
    let matches_pattern =
        |(byte, expected): (&u8, &u8)| if *expected == b'-' { *byte == b'-' } else { byte.is_ascii_hexdigit() };
    match word
        .as_bytes()
        .windows(UUID_PATTERN.len())
        .position(|part| part.iter().zip(UUID_PATTERN).all(matches_pattern))
    {
        Some(at) => format!("{}…{}", &word[..at + 8], abbreviate_uuids(&word[at + UUID_PATTERN.len()..])),
        None => word.to_owned(),
    }
}
