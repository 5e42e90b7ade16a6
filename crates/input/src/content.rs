//! Detects compression, wide encodings and binary formats from the first bytes of an input.
//!
//! This module does no I/O, ignores file names, and does not distinguish a database log from other text.

/// The compression format of an input.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CompressionFormat {
    /// Not compressed.
    Plain,
    /// gzip, one or more members.
    Gzip,
    /// Zstandard, one or more frames.
    Zstd,
    /// xz, one or more streams.
    Xz,
}

impl CompressionFormat {
    /// Detects the format from the magic bytes at the start of `head`.
    #[must_use]
    pub(super) fn detect(head: &[u8]) -> Self {
        match head {
            [0x1f, 0x8b, 8, ..] => Self::Gzip,
            // The second pattern is a skippable frame, which parallel compressors write first.
            [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Self::Zstd,
            [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => Self::Xz,
            _ => Self::Plain,
        }
    }
}

/// Content that cannot be read directly as the text of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NonTextContent {
    /// A binary format. `description` includes its article ("a tar archive"); `advice` says what the user can do.
    Binary { description: &'static str, advice: &'static str },
    /// UTF-16 or UTF-32 text. `encoding` is the name that `iconv` uses.
    WideText { encoding: &'static str },
}

const ADVICE_ERROR_LOG: &str = "pass the error log instead (SHOW VARIABLES LIKE 'log_error')";
const ADVICE_TEXT: &str = "pass the log as text";
const ADVICE_UNPACK: &str = "extract it first";
const ADVICE_ARCHIVE: &str = "pass the archive as a separate argument: galera-rca FILE";
const ADVICE_ZERO_BYTES: &str = "use an intact copy, or remove the zero bytes: tr -d '\\000' < FILE > node.log";

/// Offset, magic bytes, description and advice for binary formats that are found next to logs or mistaken for them.
const BINARY_SIGNATURES: &[(usize, &[u8], &str, &str)] = &[
    (0, b"\x1f\x8b", "gzip data inside compressed data", ADVICE_UNPACK),
    (0, b"\x28\xb5\x2f\xfd", "zstd data inside compressed data", ADVICE_UNPACK),
    (0, b"\xfd7zXZ\0", "xz data inside compressed data", ADVICE_UNPACK),
    (4, b"1AY&SY", "bzip2 data, which is not supported", "decompress it first: bunzip2 -k FILE"),
    (0, b"PK\x03\x04", "a zip archive", ADVICE_ARCHIVE),
    (257, b"ustar", "a tar archive", ADVICE_ARCHIVE),
    (0, b"7z\xbc\xaf\x27\x1c", "a 7-Zip archive", ADVICE_UNPACK),
    (0, b"Rar!\x1a\x07", "a RAR archive", ADVICE_UNPACK),
    (0, b"\x04\x22\x4d\x18", "lz4 data, which is not supported", "decompress it first: lz4 -d FILE"),
    (0, b"LZIP\x01", "lzip data, which is not supported", "decompress it first: lzip -dk FILE"),
    (0, b"\x1f\x9d", "compress (.Z) data, which is not supported", "decompress it first: uncompress FILE"),
    (0, b"LPKSHHRH", "a binary journal", "export it first: journalctl --file FILE -o short-iso-precise > node.log"),
    (0, b"\xfebin", "a binary log (binlog)", ADVICE_ERROR_LOG),
    (0, b"\xfdbin", "an encrypted binary log (binlog)", ADVICE_ERROR_LOG),
    (0, b"\xfe\xfe", "a MyISAM or Aria file", ADVICE_ERROR_LOG),
    (0, b"\xfe\x01", "a table definition (.frm)", ADVICE_ERROR_LOG),
    (0, b"XBSTCK01", "a backup stream (xbstream, mbstream)", ADVICE_ERROR_LOG),
    (0, b"\x7fELF", "a program, library or core dump (ELF)", ADVICE_ERROR_LOG),
    (0, b"ElfFile\0", "a Windows event log", "export it as text first"),
    (0, b"SQLite format 3\0", "an SQLite database", ADVICE_ERROR_LOG),
    (0, b"%PDF-", "a PDF document", ADVICE_TEXT),
    (0, b"\x89PNG", "an image", ADVICE_TEXT),
    (0, b"\xff\xd8\xff", "an image", ADVICE_TEXT),
    (0, b"\xd4\xc3\xb2\xa1", "a network capture", ADVICE_ERROR_LOG),
];

/// Returns why `head`, the start of a decompressed stream, cannot be read as a log, or `None` if it can.
///
/// Zero bytes within text are accepted, because a host crash leaves such holes in valid logs.
pub(super) fn detect_non_text(head: &[u8]) -> Option<NonTextContent> {
    if let Some(encoding) = encoding_from_bom(head) {
        return Some(NonTextContent::WideText { encoding });
    }
    let signature = BINARY_SIGNATURES
        .iter()
        .find(|(at, magic, ..)| head.get(*at..).is_some_and(|from_there| from_there.starts_with(magic)));
    if let Some((_, _, description, advice)) = signature {
        return Some(NonTextContent::Binary { description, advice });
    }
    memchr::memchr(0, head)?;
    if let Some(encoding) = guess_utf16(head) {
        return Some(NonTextContent::WideText { encoding });
    }
    if is_text_with_zero_bytes(head) { None } else { Some(classify_binary(head)) }
}

/// Returns whether binary content with this advice is a log in a form that cannot be read, or may have one in it.
pub(super) fn may_contain_log(advice: &str) -> bool {
    ![ADVICE_ERROR_LOG, ADVICE_TEXT].contains(&advice)
}

/// Returns whether the advice is for a format that holds other files, such as that of 7-Zip.
pub(super) fn is_container_format(advice: &str) -> bool {
    may_contain_log(advice) && advice != ADVICE_ZERO_BYTES
}

/// Returns `Some(true)` for UTF-16LE, `Some(false)` for UTF-16BE, and `None` for any other content.
pub(super) fn utf16_is_little_endian(head: &[u8]) -> Option<bool> {
    match detect_non_text(head)? {
        NonTextContent::WideText { encoding } => Some(encoding.strip_prefix("UTF-16")? == "LE"),
        NonTextContent::Binary { .. } => None,
    }
}

fn encoding_from_bom(head: &[u8]) -> Option<&'static str> {
    match head {
        [0xff, 0xfe, 0, 0, ..] => Some("UTF-32LE"),
        [0xff, 0xfe, ..] => Some("UTF-16LE"),
        // A MyISAM index starts with FE FE, so both bytes must be checked.
        [0xfe, 0xff, ..] => Some("UTF-16BE"),
        _ => None,
    }
}

/// Detects UTF-16 without a byte order mark. In Latin text, nearly every byte pair has a zero, always on the same side.
fn guess_utf16(head: &[u8]) -> Option<&'static str> {
    let pairs = head.len() / 2;
    let zeros = |side: usize| head.as_chunks::<2>().0.iter().filter(|pair| pair[side] == 0).count();
    let (even_zeros, odd_zeros) = (zeros(0), zeros(1));
    if pairs < 4 {
        None
    } else if odd_zeros * 10 >= pairs * 8 && even_zeros * 50 <= pairs {
        Some("UTF-16LE")
    } else if even_zeros * 10 >= pairs * 8 && odd_zeros * 50 <= pairs {
        Some("UTF-16BE")
    } else {
        None
    }
}

/// Returns whether the nonzero bytes look like lines of text. The text header of `galera.cache` does not count.
fn is_text_with_zero_bytes(head: &[u8]) -> bool {
    let (mut printable, mut other, mut newlines) = (0_usize, 0_usize, 0_usize);
    for byte in head {
        match byte {
            0 => {}
            b'\n' => newlines += 1,
            b'\t' | b'\r' | 0x1b | b' '..=b'~' => printable += 1,
            _ => other += 1,
        }
    }
    let is_gcache = head.starts_with(b"Version: ") && memchr::memmem::find(head, b"\nGID: ").is_some();
    // Non-ASCII letters count as `other`. Tolerate 10% of them, so that a localized log is still accepted.
    newlines > 0 && printable >= 20 && other * 10 <= printable && !is_gcache
}

/// Describes binary data that contains zero bytes and matches no known signature.
fn classify_binary(head: &[u8]) -> NonTextContent {
    if head.iter().all(|byte| *byte == 0) {
        return NonTextContent::Binary { description: "filled with zero bytes", advice: ADVICE_ZERO_BYTES };
    }
    // An InnoDB page has its page number at byte 4 and its type at byte 24. Type 8 is the tablespace header.
    let is_innodb = head.get(4..8) == Some(&[0; 4]) && head.get(24..26) == Some(&[0, 8]);
    let description = if is_innodb {
        "an InnoDB data file"
    } else if head.starts_with(b"Version: ") {
        "a Galera write-set cache (galera.cache)"
    } else {
        "binary data"
    };
    NonTextContent::Binary { description, advice: ADVICE_ERROR_LOG }
}

#[cfg(test)]
mod tests;
