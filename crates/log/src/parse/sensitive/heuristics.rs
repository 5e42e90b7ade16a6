//! Finds sensitive values by their syntax alone: IP addresses, host names, email addresses, user names in home
//! directories, and UUIDs.

use core::net::Ipv6Addr;
use std::cell::RefCell;
use std::collections::HashMap;
use std::ops::Range;
use std::sync::LazyLock;

use foldhash::fast::RandomState;
use regex::bytes::Regex;

use super::allowlist::is_vendor_domain;
use super::span::{NameKind, SensitiveSpan, SpanKind};

/// Suffixes that make even a two-label name a host name. `info` is not among them, because `shop.info` is more likely a
/// table.
const TOP_LEVEL_DOMAINS: &[&str] = &[
    "com",
    "net",
    "org",
    "edu",
    "gov",
    "local",
    "localdomain",
    "internal",
    "intranet",
    "lan",
    "corp",
    "arpa",
    "example",
    "invalid",
];

/// Suffixes that indicate a host name only if it has at least three labels. Two-letter suffixes are handled separately,
/// as country codes or file extensions.
const AMBIGUOUS_TOP_LEVEL_DOMAINS: &[&str] =
    &["info", "biz", "cloud", "app", "dev", "tech", "online", "site", "home", "test", "private", "mil", "int", "svc"];

/// Two-letter suffixes that are file extensions rather than country codes.
const FILE_EXTENSIONS: &[&str] = &["cc", "so", "pl", "sh", "py", "rs", "md", "gz", "xz", "hh", "ic", "js"];

/// The maximum length of a host name or email address. A longer match is not searched for the names in it, which keeps
/// the running time linear in the line length. It is reported as one value instead.
const MAX_MATCH_BYTES: usize = 320;

static CANDIDATE_REGEX: LazyLock<Regex> = LazyLock::new(|| {
    let alternatives = [
        r"(?P<ip4>[0-9]{1,3}(?:\.[0-9]{1,3}){3})",
        r"(?P<uuid>[0-9a-fA-F]{8}-[0-9a-fA-F]{4}(?:-[0-9a-fA-F]{4}-[0-9a-fA-F]{4}-[0-9a-fA-F]{12})?)",
        r"(?P<ip6>[0-9a-fA-F]{0,4}(?::[0-9a-fA-F]{0,4}){2,7}(?:\.[0-9]{1,3}){0,3})",
        r"/(?:home|Users)/(?P<home>[^\s/'`;:,]+)",
        r"(?P<mail>[A-Za-z0-9_.+%-]+@[A-Za-z0-9-]+(?:\.[A-Za-z0-9-]+)+)",
        r"(?P<dotted>[A-Za-z0-9_][A-Za-z0-9_-]*(?:\.[A-Za-z0-9_-]+)+)",
        r"(?P<cloud>ip(?:-[0-9]{1,3}){4})",
    ];
    Regex::new(&format!("(?-u){}", alternatives.join("|"))).expect("looks are an expression")
});

/// Every sensitive value other than a UUID contains a match of this expression. Few words of a log do, whereas every
/// time of day is a match of [`CANDIDATE_REGEX`].
const HINT: &str = r"(?-u)\.[A-Za-z0-9_-]|::|(?::[0-9a-fA-F]+){3}|ip-|/(?:home|Users)/";

static HINT_REGEX: LazyLock<Regex> = LazyLock::new(|| Regex::new(HINT).expect("the hint is a valid regex"));

static HINT_OR_UUID_REGEX: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(&format!("{HINT}|[0-9a-fA-F]{{8}}-")).expect("the hint is a valid regex"));

/// Longer words are not cached.
const MAX_CACHED_WORD_BYTES: usize = 64;

/// The cache of a thread is emptied when it has this many words.
const MAX_CACHED_WORDS: usize = 16 << 10;

thread_local! {
    /// The spans in recent words, as offsets in the word and without UUIDs. A log repeats the same few addresses.
    static SPANS_BY_WORD: RefCell<HashMap<Box<[u8]>, Vec<SensitiveSpan>, RandomState>> = RefCell::default();
}

/// Returns the spans of `text` that look like sensitive values, in order. UUIDs are reported only if `include_uuids` is
/// set.
pub fn find_spans(text: &[u8], include_uuids: bool) -> Vec<SensitiveSpan> {
    let mut spans = Vec::new();
    find_spans_in_words(text, hinted_words(text, include_uuids), include_uuids, &mut spans);
    spans
}

/// Returns the ranges of the words in which [`find_spans`] may find something. Without `include_uuids`, they do not
/// depend on the values or the lengths of the numbers in `text`.
pub fn hinted_words(text: &[u8], include_uuids: bool) -> impl Iterator<Item = Range<usize>> {
    let hints = if include_uuids { &HINT_OR_UUID_REGEX } else { &HINT_REGEX };
    let mut end = 0;
    std::iter::from_fn(move || {
        let hint_end = (end < text.len()).then(|| hints.shortest_match_at(text, end))??;
        // No value contains a space.
        let start = memchr::memrchr(b' ', &text[..hint_end]).map_or(0, |space| space + 1);
        end = memchr::memchr(b' ', &text[hint_end..]).map_or(text.len(), |space| hint_end + space);
        Some(start..end)
    })
}

/// Appends the result of [`find_spans`] to `spans`, given the [`hinted_words`] of `text`.
pub fn find_spans_in_words(
    text: &[u8],
    words: impl Iterator<Item = Range<usize>>,
    include_uuids: bool,
    spans: &mut Vec<SensitiveSpan>,
) {
    for word in words {
        // What follows `version` is no address. Otherwise, the spans in a word do not depend on its neighbors.
        if include_uuids || word.len() > MAX_CACHED_WORD_BYTES || is_preceded_by(text, word.start, b"version") {
            find_spans_in_word(text, word, include_uuids, spans);
        } else {
            append_cached_spans(&text[word.clone()], word.start, spans);
        }
    }
}

/// Appends the spans in `word`, which begins at `offset` of its line.
fn append_cached_spans(word: &[u8], offset: usize, spans: &mut Vec<SensitiveSpan>) {
    let in_line = |span: &SensitiveSpan| SensitiveSpan { start: offset + span.start, end: offset + span.end, ..*span };
    SPANS_BY_WORD.with_borrow_mut(|cache| {
        if let Some(known) = cache.get(word) {
            return spans.extend(known.iter().map(in_line));
        }
        if cache.len() >= MAX_CACHED_WORDS {
            cache.clear();
        }
        let mut found = Vec::new();
        find_spans_in_word(word, 0..word.len(), false, &mut found);
        spans.extend(found.iter().map(in_line));
        cache.insert(word.into(), found);
    });
}

/// Appends the spans within the range `word` of `text`.
fn find_spans_in_word(text: &[u8], word: Range<usize>, include_uuids: bool, spans: &mut Vec<SensitiveSpan>) {
    let mut search_start = word.start;
    while let Some(hit) = CANDIDATE_REGEX.find_at(&text[..word.end], search_start) {
        let (start, end) = (hit.start(), hit.end());
        search_start = end;
        if end - start > MAX_MATCH_BYTES {
            spans.push(SensitiveSpan { start, end, kind: SpanKind::Value });
            continue;
        }
        let (start, bytes) = match hit.as_bytes() {
            // Take the user name after `/home/`. No other alternative of the regex starts with a slash.
            [b'/', rest @ ..] => {
                let name_offset = rest.iter().position(|byte| *byte == b'/').map_or(0, |slash| slash + 2);
                (start + name_offset, &text[start + name_offset..end])
            }
            bytes => (start, bytes),
        };
        let kind = if hit.as_bytes().starts_with(b"/") {
            Some(NameKind::User)
        } else {
            classify(text, start, bytes, include_uuids)
        };
        match kind {
            Some(kind) => {
                let trimmed = if kind == NameKind::Address { bytes.trim_ascii_end() } else { bytes };
                spans.push(SensitiveSpan { start, end: start + trimmed.len(), kind: SpanKind::Named(kind) });
            }
            // A rejected candidate, such as `1.2.3.4567` or `07:48:40`, may overlap a real value, so resume after its
            // first word.
            None => search_start = word_end(text, start).max(start + 1).min(end.max(start + 1)),
        }
    }
}

/// Returns the offset of the first non-alphanumeric byte at or after `from`, or the length of the text.
fn word_end(text: &[u8], from: usize) -> usize {
    let rest = &text[from..];
    rest.iter().position(|byte| !byte.is_ascii_alphanumeric()).map_or(text.len(), |end| from + end)
}

/// Classifies the candidate `bytes`, found at offset `start` of `text`. Returns `None` if it is not sensitive or is
/// only part of a longer word.
fn classify(text: &[u8], start: usize, bytes: &[u8], include_uuids: bool) -> Option<NameKind> {
    let word = std::str::from_utf8(bytes).ok()?;
    let before = start.checked_sub(1).map(|offset| text[offset]);
    let after = text.get(start + bytes.len()).copied();
    let is_alphanumeric = |byte: Option<u8>| byte.is_some_and(|byte| byte.is_ascii_alphanumeric());
    if is_alphanumeric(before) {
        return None;
    }
    if word.contains('@') {
        return is_email_address(word).then_some(NameKind::Email);
    }
    if is_ip_address(word) {
        let continues = is_alphanumeric(after)
            || after == Some(b'.') && is_alphanumeric(text.get(start + bytes.len() + 1).copied());
        let is_version = is_preceded_by(text, start, b"version");
        return (!continues && !is_version && before != Some(b'.')).then_some(NameKind::Address);
    }
    if is_uuid(word) {
        return (include_uuids && !is_alphanumeric(after) && !word.bytes().all(|byte| matches!(byte, b'0' | b'-')))
            .then_some(NameKind::Uuid);
    }
    if word.starts_with("ip-") && word.matches('-').count() == 4 {
        return Some(NameKind::Host);
    }
    (is_domain(word) && !is_vendor_domain(word)).then_some(NameKind::Host)
}

/// Returns whether `word` comes directly before `offset`, ignoring case and whitespace.
fn is_preceded_by(text: &[u8], offset: usize, word: &[u8]) -> bool {
    let before = text[..offset].trim_ascii_end();
    before.len().checked_sub(word.len()).is_some_and(|from| before[from..].eq_ignore_ascii_case(word))
}

/// Returns whether a word is an IPv4 or IPv6 address. An IPv6 address must contain a decimal digit.
pub fn is_ip_address(word: &str) -> bool {
    let is_ipv4 = || {
        let is_octet = |part: &str| part.len() < 4 && part.parse::<u8>().is_ok();
        word.bytes().filter(|byte| *byte == b'.').count() == 3 && word.split(['.']).all(is_octet)
    };
    let is_ipv6 = || word.contains(|c: char| c.is_ascii_digit()) && word.parse::<Ipv6Addr>().is_ok();
    if word.contains(':') { is_ipv6() } else { is_ipv4() }
}

/// Returns whether a word is a full UUID or the shortened form that the provider prints.
pub fn is_uuid(word: &str) -> bool {
    let is_valid = |(offset, byte): (usize, u8)| match offset {
        8 | 13 | 18 | 23 => byte == b'-',
        _ => byte.is_ascii_hexdigit(),
    };
    matches!(word.len(), 13 | 36) && word.bytes().enumerate().all(is_valid)
}

/// Returns whether a word looks like a fully qualified host name.
fn is_domain(word: &str) -> bool {
    let Some((rest, last)) = word.rsplit_once('.') else { return false };
    let last = last.to_lowercase();
    let has_suffix_in = |suffixes: &[&str]| suffixes.contains(&last.as_str());
    has_suffix_in(TOP_LEVEL_DOMAINS)
        || rest.contains('.')
            && !rest.contains('_')
            && (has_suffix_in(AMBIGUOUS_TOP_LEVEL_DOMAINS) || is_country_code(&last))
}

fn is_country_code(suffix: &str) -> bool {
    suffix.len() == 2 && suffix.bytes().all(|byte| byte.is_ascii_lowercase()) && !FILE_EXTENSIONS.contains(&suffix)
}

/// Returns whether a word with `@` is an email address outside the vendor domains. The suffix check rejects file names
/// with encoded characters, such as `x@0024session.frm`.
fn is_email_address(word: &str) -> bool {
    let suffix = word.rsplit('.').next().unwrap_or_default().to_lowercase();
    let is_known_suffix =
        [TOP_LEVEL_DOMAINS, AMBIGUOUS_TOP_LEVEL_DOMAINS].iter().any(|suffixes| suffixes.contains(&suffix.as_str()));
    (is_known_suffix || is_country_code(&suffix)) && !is_vendor_domain(word)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn detect(text: &str) -> Vec<(NameKind, &str)> {
        let kind = |part| match part {
            SpanKind::Named(kind) => kind,
            other => panic!("{other:?}"),
        };
        find_spans(text.as_bytes(), true).iter().map(|span| (kind(span.kind), &text[span.start..span.end])).collect()
    }

    #[test]
    fn addresses_are_distinguished_from_versions_and_times() {
        assert_eq!(
            detect("tcp://10.0.0.2:4567,10.0.0.3"),
            [(NameKind::Address, "10.0.0.2"), (NameKind::Address, "10.0.0.3")]
        );
        assert_eq!(detect("ssl://[fd00::2]:4567 at 07:48:40"), [(NameKind::Address, "fd00::2")]);
        assert_eq!(
            detect("fe80::1ff:fe23:4567:890a and ::ffff:10.0.0.9."),
            [(NameKind::Address, "fe80::1ff:fe23:4567:890a"), (NameKind::Address, "::ffff:10.0.0.9")]
        );
        for harmless in [
            "10.11.19-MariaDB",
            "26.4.23(r1234)",
            "2026-11-24  7:48:40 0 [Note]",
            "25.3.37.3839",
            "1.2.3.4.5",
            "wsrep::server_state::connect",
            "std::ade",
            "version 5.7.44.1",
            "seqno 1:2:3",
            "error:0A000418:SSL routines::x",
        ] {
            assert_eq!(detect(harmless), [], "{harmless}");
        }
    }

    #[test]
    fn a_cached_word_keeps_its_position_and_context() {
        let starts = |text: &str| Vec::from_iter(find_spans(text.as_bytes(), false).iter().map(|span| span.start));
        assert_eq!(starts("'5.7.44.1' and '5.7.44.1'"), [1, 16]);
        assert_eq!(starts("5.7.44.1, version 5.7.44.1, host 5.7.44.1,"), [0, 33]);
    }

    #[test]
    fn domains_are_distinguished_from_files_and_options() {
        assert_eq!(detect("at db1.prod.example.com:3306"), [(NameKind::Host, "db1.prod.example.com")]);
        assert_eq!(detect("ip-10-0-3-4 joins"), [(NameKind::Host, "ip-10-0-3-4")]);
        assert_eq!(
            detect("jane@firm.de wrote /home/jane/x.log"),
            [(NameKind::Email, "jane@firm.de"), (NameKind::User, "jane")]
        );
        for harmless in
            ["galera.cache", "socket.ssl_ca", "sql/log.cc:12", "libgalera_smm.so", "https://jira.mariadb.org/x", "a.b"]
        {
            assert_eq!(detect(harmless), [], "{harmless}");
        }
    }

    #[test]
    fn full_and_short_uuids_are_detected() {
        let full = "b63c1f5a-e7de-11f1-9f1a-9ea06b588129";
        assert_eq!(
            detect(&format!("{full}:15 b63c1f5a-9f1a")),
            [(NameKind::Uuid, full), (NameKind::Uuid, "b63c1f5a-9f1a")]
        );
        assert_eq!(find_spans(full.as_bytes(), false), []);
    }
}
