//! Parses TLS failures from any program into an `Event::TlsFailed`.
//!
//! The text around a failure identifies the channel (group communication, IST, SST or client), and OpenSSL's reason
//! identifies the cause and the side that rejected the connection. The two are parsed separately because they change
//! with the releases of different projects. A line may yield another event as well.

mod reasons;

use compact_str::CompactString;

use super::errno;
use super::event::Event;
use super::fields::{address, lossy_text, run_parser, split_first};
use super::line_prefix::{Level, parse_line_prefix};
use super::vocabulary::TlsChannel::{self, Check, Client, Group, Ist, Sst, Unknown};
use super::vocabulary::TlsStep::{self, Accept, Connect, Handshake, Load, Read};
use super::vocabulary::{TlsReason, TlsSide};

/// Literals that introduce a TLS failure, each with the channel and step that it implies. If a line contains several,
/// the first one in this list wins. Some omit their first letter so that they match regardless of capitalization.
pub const TLS_MARKERS: &[(&str, TlsChannel, TlsStep)] = &[
    ("' for SSL p", Group, Load),
    ("what():  Handshake failed: ", Ist, Accept),
    ("what(): Handshake failed: ", Ist, Accept),
    (": Client handshake failed: ", Ist, Connect),
    ("Failed to establish connection: ", Group, Handshake),
    ("handshake with remote endpoint ", Group, Handshake),
    ("[Galera] Handshake failed: ", Group, Handshake),
    // Matches after both `WSREP:` and `[WSREP] P:`
    ("P: Handshake failed: ", Group, Handshake),
    ("WARN: Handshake failed: ", Group, Handshake),
    ("read_handler(): ", Group, Read),
    ("write_handler(): ", Group, Read),
    ("read_completion_condition(): ", Group, Read),
    // socat
    (" E SSL_accept(", Sst, Accept),
    (" E SSL_connect(", Sst, Connect),
    (" E SSL_read(", Sst, Read),
    (" E SSL_write(", Sst, Read),
    (" E SSL_CTX_", Sst, Load),
    // stunnel
    ("]: SSL_accept: ", Sst, Accept),
    ("]: SSL_connect: ", Sst, Connect),
    ("]: SSL_read: ", Sst, Read),
    ("]: SSL_CTX_", Sst, Load),
    ("[!] SSL_CTX_", Sst, Load),
    ("CERT: Pre-verification error: ", Sst, Handshake),
    ("CERT: Verification error: ", Sst, Handshake),
    (" depth lookup:", Check, Load),
    // The client libraries of MariaDB and MySQL
    ("TLS/SSL error: ", Client, Connect),
    ("SSL connection error: ", Client, Connect),
    // Generic wordings, for forks, wrapper scripts, documentation and future releases
    ("ertificate verif", Unknown, Handshake),
    ("ertificate Verif", Unknown, Handshake),
    ("CERTIFICATE VERIF", Unknown, Handshake),
    ("CERTIFICATE_VERIF", Unknown, Handshake),
    ("andshake fail", Unknown, Handshake),
    ("andshake Fail", Unknown, Handshake),
    ("andshake_fail", Unknown, Handshake),
    ("HANDSHAKE FAIL", Unknown, Handshake),
    ("HANDSHAKE_FAIL", Unknown, Handshake),
    ("ailed to load ", Unknown, Load),
    ("ailed to Load ", Unknown, Load),
    ("ailed To Load ", Unknown, Load),
    ("FAILED TO LOAD ", Unknown, Load),
    ("ertificate has expired", Unknown, Handshake),
    ("SSL routines", Unknown, Handshake),
];

/// How far from a marker the reason is searched for.
const MAX_REASON_DISTANCE_BYTES: usize = 1 << 10;

/// Endings of group communication errors that are frequent in healthy logs and unrelated to TLS.
const ROUTINE_SUFFIXES: [&[u8]; 2] = [b"Connection refused", b"Operation aborted."];

/// Parses a complete log line that contains the entry of [`TLS_MARKERS`] at `marker_index`. Returns `None` if the line
/// is not a TLS failure.
///
/// `is_already_matched` says that a rule or another event parser matched the line. Client and generic markers are then
/// ignored, because any program may print them or quote them from an SQL statement.
pub fn parse_failure(line: &[u8], marker_index: usize, is_already_matched: bool) -> Option<Event> {
    let &(marker, channel, step) = TLS_MARKERS.get(marker_index)?;
    if (is_already_matched && matches!(channel, Client | Unknown))
        || (channel == Group && ROUTINE_SUFFIXES.iter().any(|suffix| line.ends_with(suffix)))
    {
        return None;
    }
    let (before, after) = split_first(line, marker.as_bytes())?;
    if (channel, step) == (Group, Load) {
        return parse_bad_value(before, after.get(..MAX_REASON_DISTANCE_BYTES).unwrap_or(after));
    }
    let end = before.len() + marker.len() + after.len().min(MAX_REASON_DISTANCE_BYTES);
    let context = line.get(before.len().saturating_sub(MAX_REASON_DISTANCE_BYTES)..end)?;
    let normalized =
        reasons::normalize(if matches!(channel, Unknown | Check) { context } else { line.get(before.len()..end)? });
    let reason_row = if step == Load {
        find_load_failure_reason(context, &normalized)
    } else {
        reasons::find_most_specific(&normalized, false)
    };
    let channel = match channel {
        Unknown
            if is_error_report(line, &normalized)
                && is_tls_related(&normalized, step, reason_row.map(|row| row.reason)) =>
        {
            infer_channel(&normalized)
        }
        Unknown => return None,
        // Only the donor's message includes the address. Without it, nothing shows that this is an IST.
        Ist if step == Connect && peer_address(context, Ist).is_none() && !is_already_matched => Unknown,
        // The provider uses the same wording for errors on unencrypted sockets.
        Group | Ist if reason_row.is_none_or(|row| step == Read && row.text == "End of file") => return None,
        _ => channel,
    };
    Some(Event::TlsFailed {
        channel,
        step,
        by: reason_row.map_or(TlsSide::Own, reasons::OpensslReason::side),
        reason: reason_row.map_or(TlsReason::Other, |row| row.reason),
        words: reason_row.map(|row| CompactString::const_new(row.text)),
        peer_address: peer_address(context, channel),
        file: (step == Load).then(|| file_kind(&normalized)).flatten().map(CompactString::const_new),
        path: (step == Load).then(|| tokens(after).find(|word| word.starts_with(b"/"))).flatten().map(lossy_text),
        option: None,
    })
}

/// Parses `Bad value '/ssl/ca.pem' for SSL parameter 'socket.ssl_ca': 92274824: 'error:05800088:…'`, given as the text
/// before and after the marker. The end may be missing, because pagers truncate long lines.
fn parse_bad_value(before: &[u8], after: &[u8]) -> Option<Event> {
    // After any other text, the message is a repetition by the server or the response to a reload, which changes
    // nothing.
    const DIRECT_PREFIXES: [&str; 6] = ["WSREP: ", "[Galera] ", "[WSREP] P: ", "ERROR: ", "FATAL: ", "loop: "];
    let (preceding, value) = split_first(before, b"Bad value '")?;
    DIRECT_PREFIXES.iter().find(|prefix| preceding.ends_with(prefix.as_bytes()))?;
    let (mut option, mut reason_text, mut quoted_reason) = (None, after, None);
    if let Some((_, rest)) = split_first(after, b" '")
        && let Some((name, reason)) = split_first(rest, b"': ")
    {
        option = Some(name);
        reason_text = reason;
        let mut parts = reason.split(|byte| *byte == b'\'');
        quoted_reason = parts.find(|part| part.iter().any(u8::is_ascii_alphabetic));
    }
    Some(Event::TlsFailed {
        channel: Group,
        step: Load,
        by: TlsSide::Own,
        reason: find_load_failure_reason(reason_text, &reasons::normalize(reason_text))
            .map_or(TlsReason::Other, |row| row.reason),
        words: quoted_reason.map(lossy_text),
        peer_address: None,
        file: option.and_then(|name| file_kind(&reasons::normalize(name))).map(CompactString::const_new),
        path: Some(lossy_text(value)),
        option: option.map(lossy_text),
    })
}

/// Returns the reason why a file could not be loaded. OpenSSL includes the operating system's error text, which may be
/// translated, so the English text of the errno is tried too.
fn find_load_failure_reason(raw: &[u8], normalized: &str) -> Option<&'static reasons::OpensslReason> {
    let in_english = || Some(reasons::normalize(errno::find_unambiguous(raw)?.errno.text().as_bytes()));
    reasons::find_most_specific(normalized, true).or_else(|| reasons::find_most_specific(&in_english()?, true))
}

/// Returns all known OpenSSL reason texts, each with its category and the side that rejects the connection.
pub fn reason_texts() -> impl Iterator<Item = (&'static str, TlsReason, TlsSide)> {
    reasons::REASONS.iter().map(|row| (row.text, row.reason, row.side()))
}

/// Returns whether a line with a generic marker reports an error. A line without a log level could be part of an SQL
/// statement, so it must look like error output.
fn is_error_report(line: &[u8], normalized: &str) -> bool {
    const UNAMBIGUOUS_PHRASES: [&str; 4] =
        ["certificate verify failed", "ssl handshake failed", "failed to load ssl", "ssl routines"];
    const OPENINGS: [&str; 6] = ["error", "warn", "gcs:", "wsrep:", "ssl routines", "failed to load ssl"];
    match parse_line_prefix(line).and_then(|prefix| prefix.level) {
        Some(Level::Error | Level::Warning) => true,
        // The provider logs rejected connections at level Note.
        Some(_) => {
            has_any_word(normalized, &["wsrep", "galera", "gcs"])
                && !has_any_word(normalized, &["query", "sql"])
                && UNAMBIGUOUS_PHRASES.iter().any(|phrase| normalized.contains(phrase))
        }
        None => {
            OPENINGS.iter().any(|opening| normalized.starts_with(opening))
                || ["[error]", "[warning]", ":ssl routines:"].iter().any(|marker| normalized.contains(marker))
        }
    }
}

/// Returns whether a line with a generic marker is about TLS. Galera has its own handshake, and servers also load keys
/// for other purposes.
fn is_tls_related(normalized: &str, step: TlsStep, reason: Option<TlsReason>) -> bool {
    let mentions_tls = has_any_word(normalized, &["ssl", "tls"]);
    match step {
        // The server repeats the provider's own message about its TLS files.
        _ if normalized.contains("for ssl parameter") => false,
        Load if normalized.contains("load provider") && normalized.matches("failed to load").count() == 1 => false,
        Load if has_any_word(normalized, &["library", "plugin", "table"]) && !normalized.contains("system library") => {
            false
        }
        Load => {
            mentions_tls
                || (file_kind(normalized).is_some()
                    && !has_any_word(normalized, &["encryption", "foreign", "cache", "keyring", "public", "innodb"]))
        }
        _ if normalized.contains("handshake fail") => mentions_tls || reason.is_some(),
        _ if normalized.contains("certificate verif") || normalized.contains("has expired") => reason.is_some(),
        // Any other OpenSSL error may come from the SQL port or from a port scanner.
        _ => {
            has_any_word(normalized, &["wsrep", "galera", "gcs"])
                && !matches!(reason, None | Some(TlsReason::Closed | TlsReason::Http))
        }
    }
}

/// Infers the channel from the programs and features that a line with a generic marker mentions.
fn infer_channel(normalized: &str) -> TlsChannel {
    if has_any_word(normalized, &["sst", "socat", "stunnel"]) {
        Sst
    } else if has_any_word(normalized, &["slave", "replica", "curl", "vault", "hashicorp", "ldap", "s3", "feedback"])
        && !has_any_word(normalized, &["wsrep", "galera"])
    {
        Client
    } else {
        Unknown
    }
}

/// Returns the first kind of TLS file that the text mentions. The reason that follows may mention another one.
fn file_kind(normalized: &str) -> Option<&'static str> {
    split_words(normalized).find_map(|word| match word {
        "ca" | "cafile" | "locations" => Some("CA file"),
        "key" | "keyfile" | "privatekey" => Some("private key"),
        "cert" | "certificate" | "certificates" => Some("certificate"),
        _ => None,
    })
}

fn split_words(normalized: &str) -> impl Iterator<Item = &str> {
    normalized.split(|letter: char| !letter.is_ascii_alphanumeric())
}

fn has_any_word(normalized: &str, wanted: &[&str]) -> bool {
    split_words(normalized).any(|word| wanted.contains(&word))
}

fn tokens(line: &[u8]) -> impl Iterator<Item = &[u8]> {
    line.split(|byte| b" '\"(),;=".contains(byte)).map(|word| word.trim_suffix(b":"))
}

/// Returns the address of the other end of the connection, if the line includes it.
fn peer_address(line: &[u8], channel: TlsChannel) -> Option<CompactString> {
    let is_address = |word: &&[u8]| {
        let host = word.split(|byte| *byte == b':').next().and_then(|host| std::str::from_utf8(host).ok());
        host.is_some_and(|host| {
            (matches!(host, "ssl" | "tcp") && word.contains(&b'/')) || host.parse::<core::net::Ipv4Addr>().is_ok()
        })
    };
    match channel {
        Group => run_parser(address, split_first(line, b"remote endpoint ")?.1),
        Ist => run_parser(address, split_first(line, b"ailed to connect '")?.1),
        Unknown => tokens(line).filter(is_address).last().map(lossy_text),
        Sst | Client | Check => None,
    }
}
