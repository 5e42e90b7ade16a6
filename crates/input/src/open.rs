//! Opens a path as a stream of decompressed text, or returns the reason why it cannot be read as a log.
//!
//! The format is detected from the first 8 KiB and never from the name, because rotation adds and removes extensions.
//! UTF-16 is converted to UTF-8.

use std::fs::{File, Metadata};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use galera_rca_node::kind::{self, BYTE_ORDER_MARK, MAX_SMALL_FILE_BYTES};

use encoding_rs::{UTF_16BE, UTF_16LE};
use encoding_rs_io::DecodeReaderBytesBuilder;

use super::content::{self, CompressionFormat, NonTextContent};
use super::problem::{InputProblem, STDIN, SourceError};
use super::reverse_search::read_bytes_at;
use super::{archive, decoder};

/// Number of bytes inspected to distinguish text from other content.
const SNIFF_BYTES: usize = 8 * 1024;

/// An open input, positioned at its start.
pub struct OpenedInput {
    /// The decompressed bytes. A truncated or damaged compressed stream yields its readable part and then one error,
    /// which `InputProblem::from_io` can interpret.
    pub reader: Box<dyn Read + Send>,
    /// The compression format of the stored bytes.
    pub compression: CompressionFormat,
    /// Whether the input is stored as UTF-16. `reader` then yields UTF-8.
    pub is_utf16: bool,
    /// The stored size, for progress reporting. `None` for pipes, standard input and archive entries.
    pub bytes_on_disk: Option<u64>,
}

impl OpenedInput {
    /// Returns the text, after a byte order mark if it is stored as UTF-16. The server refuses an option file with either.
    fn with_mark(self) -> impl Read {
        (if self.is_utf16 { BYTE_ORDER_MARK } else { "" }).as_bytes().chain(self.reader)
    }
}

/// Opens a file, an archive entry, a named pipe, or standard input for `-`, and decompresses it if necessary.
///
/// # Errors
/// Fails if the input is missing, unreadable, a special file, empty, binary or UTF-32, or if it is compressed and not
/// even one byte can be decoded.
pub fn open(path: &Path) -> Result<OpenedInput, SourceError> {
    if path == Path::new(STDIN) {
        return open_stream(Box::new(io::stdin()), path, None);
    }
    if let Some(max_bytes) = archive::decompression_limit(path) {
        let raw = archive::open_raw(path).map_err(|error| InputProblem::from_io(path, &error))?;
        let mut opened = open_stream(raw, path, None)?;
        if opened.compression != CompressionFormat::Plain {
            opened.reader = decoder::limit_output(opened.reader, max_bytes);
        }
        return Ok(opened);
    }
    open_file(super::roots::open(path).map_err(|error| InputProblem::from_io(path, &error))?, path)
}

/// Reads a file that is not a log into memory, decompressed. At most `MAX_SMALL_FILE_BYTES` + 1 bytes are
/// returned, so the caller can detect an oversized file.
///
/// # Errors
/// Fails like [`open`], or if reading fails.
pub fn read_small_file(path: &Path) -> Result<Vec<u8>, SourceError> {
    read_without_padding(open(path)?.with_mark()).map_err(|error| InputProblem::from_io(path, &error))
}

/// Returns enough of an uncompressed regular file to detect its kind. Returns no bytes for any other input.
pub fn read_head(path: &Path) -> Vec<u8> {
    match path.is_file().then(|| open(path)) {
        Some(Ok(opened)) if opened.compression == CompressionFormat::Plain => {
            read_up_to(&mut opened.with_mark(), kind::SNIFF_BYTES).0
        }
        _ => Vec::new(),
    }
}

/// Returns the first `length` bytes of a file and at most the last `length` bytes of the rest, decompressed. A
/// compressed file or an archive entry has to be read completely. A damaged file ends where it can no longer be read.
///
/// # Errors
/// Fails like [`open`].
pub fn read_head_and_tail(path: &Path, length: usize) -> Result<(Vec<u8>, Vec<u8>), SourceError> {
    let mut opened = open(path)?;
    let (head, mut tail) = (read_up_to(&mut opened.reader, length).0, Vec::new());
    if let Some(size) = opened.bytes_on_disk
        && opened.compression == CompressionFormat::Plain
        && !opened.is_utf16
    {
        let offset = size.saturating_sub(length as u64).max(head.len() as u64);
        return Ok((head, read_bytes_at(path, offset, length).unwrap_or_default()));
    }
    loop {
        let (chunk, _) = read_up_to(&mut opened.reader, length);
        tail.drain(..(tail.len() + chunk.len()).saturating_sub(length));
        tail.extend_from_slice(&chunk);
        if chunk.len() < length.max(1) {
            return Ok((head, tail));
        }
    }
}

/// Reads at most `MAX_SMALL_FILE_BYTES` + 1 bytes. In the boxed table output of the SQL client, runs of spaces are
/// collapsed and do not count toward the limit: half a minute of pt-stalk output has 4 MB of padding.
fn read_without_padding(reader: impl Read) -> std::io::Result<Vec<u8>> {
    let (mut reader, mut bytes) = (reader.take(16 * MAX_SMALL_FILE_BYTES as u64), Vec::new());
    loop {
        let remaining = (MAX_SMALL_FILE_BYTES + 1 - bytes.len()) as u64;
        let mut chunk = Vec::new();
        if reader.by_ref().take(remaining).read_to_end(&mut chunk)? == 0 {
            return Ok(bytes);
        }
        // The padding shows where a row with a multi-line statement ends, so it is kept if the whole file fits.
        let fits = bytes.is_empty() && chunk.len() <= MAX_SMALL_FILE_BYTES;
        if !fits && [&bytes, &chunk].iter().any(|start| start.starts_with(b"+---")) {
            chunk.dedup_by(|next, last| (*next, *last) == (b' ', b' '));
        }
        bytes.extend(chunk);
    }
}

/// Like [`open`], but reads an already open file from its current position. `path` is used only in error messages.
///
/// # Errors
/// Fails like [`open`].
pub fn open_file(file: File, path: &Path) -> Result<OpenedInput, SourceError> {
    let metadata = file.metadata().map_err(|error| InputProblem::from_io(path, &error))?;
    if let Some(kind) = unsupported_file_type(&metadata) {
        return Err(InputProblem::SpecialFile { path: path.to_path_buf(), kind });
    }
    let size = metadata.is_file().then_some(metadata.len());
    open_stream(Box::new(file), path, size)
}

/// Like [`open`], but reads an already open stream. `path` is used only in error messages.
pub(super) fn open_stream(
    mut raw: Box<dyn Read + Send>,
    path: &Path,
    bytes_on_disk: Option<u64>,
) -> Result<OpenedInput, SourceError> {
    let head = StreamHead::read(&mut raw);
    let compression = CompressionFormat::detect(&head.bytes);
    let (head, rest) = if compression == CompressionFormat::Plain {
        (head, raw)
    } else {
        let joined = Box::new(HeadReplayReader { head, head_offset: 0, rest: raw });
        let mut plain =
            decoder::decode_text(compression, joined).map_err(|error| InputProblem::from_io(path, &error))?;
        (StreamHead::read(&mut plain), plain)
    };
    let utf16_order = content::utf16_is_little_endian(&head.bytes);
    let (head, rest) = match utf16_order {
        None => (head, rest),
        Some(is_little_endian) => {
            let mut utf8: Box<dyn Read + Send> =
                Box::new(decode_utf16(HeadReplayReader { head, head_offset: 0, rest }, is_little_endian));
            (StreamHead::read(&mut utf8), utf8)
        }
    };
    if head.bytes.is_empty() {
        return Err(match &head.error {
            Some(error) => InputProblem::from_io(path, error),
            None => InputProblem::Empty { path: path.to_path_buf() },
        });
    }
    if let Some(non_text) = content::detect_non_text(&head.bytes) {
        return Err(non_text_problem(path.to_path_buf(), non_text));
    }
    Ok(OpenedInput {
        reader: Box::new(HeadReplayReader { head, head_offset: 0, rest }),
        compression,
        is_utf16: utf16_order.is_some(),
        bytes_on_disk,
    })
}

/// Decompresses or transcodes a stream that is still being written. The format is detected from a single read, because
/// waiting for more data could block indefinitely.
#[cfg(not(target_family = "wasm"))]
pub(super) fn open_live_stream(mut raw: Box<dyn Read + Send>) -> io::Result<Box<dyn Read + Send>> {
    let mut first = vec![0; SNIFF_BYTES];
    let count = raw.read(&mut first)?;
    first.truncate(count);
    let (compression, utf16_order) = (CompressionFormat::detect(&first), content::utf16_is_little_endian(&first));
    let stream = Box::new(io::Cursor::new(first).chain(raw));
    match (compression, utf16_order) {
        (CompressionFormat::Plain, None) => Ok(stream),
        (CompressionFormat::Plain, Some(is_little_endian)) => Ok(Box::new(decode_utf16(stream, is_little_endian))),
        _ => decoder::decode(compression, stream),
    }
}

fn non_text_problem(path: PathBuf, non_text: NonTextContent) -> InputProblem {
    match non_text {
        NonTextContent::Binary { description: what, advice } => InputProblem::Binary { path, what, advice },
        NonTextContent::WideText { encoding } => InputProblem::WideText { path, encoding },
    }
}

/// Describes a file type that can never be read as a log, such as "a socket". Returns `None` for regular files, pipes
/// and terminals.
pub(super) fn unsupported_file_type(metadata: &Metadata) -> Option<&'static str> {
    if metadata.is_dir() {
        return Some("a directory");
    }
    #[cfg(unix)]
    {
        use std::os::unix::fs::FileTypeExt as _;
        if metadata.file_type().is_block_device() {
            return Some("a block device");
        }
        if metadata.file_type().is_socket() {
            return Some("a socket");
        }
    }
    None
}

/// The first bytes of a stream, and the error that occurred while reading them, if any.
struct StreamHead {
    bytes: Vec<u8>,
    error: Option<io::Error>,
}

impl StreamHead {
    fn read(reader: &mut dyn Read) -> Self {
        let (bytes, failure) = read_up_to(reader, SNIFF_BYTES);
        Self { bytes, error: failure }
    }
}

/// Reads until `limit` bytes, end of file or an error. Returns the bytes read so far even if there was an error.
pub(super) fn read_up_to(reader: &mut dyn Read, limit: usize) -> (Vec<u8>, Option<io::Error>) {
    let mut bytes = Vec::with_capacity(limit);
    let failure = reader.take(limit as u64).read_to_end(&mut bytes).err();
    (bytes, failure)
}

/// Replays the already inspected head of a stream, including its error, and then continues with the rest.
struct HeadReplayReader {
    head: StreamHead,
    head_offset: usize,
    rest: Box<dyn Read + Send>,
}

impl Read for HeadReplayReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let unread = &self.head.bytes[self.head_offset..];
        if !unread.is_empty() {
            let count = unread.len().min(buffer.len());
            buffer[..count].copy_from_slice(&unread[..count]);
            self.head_offset += count;
            return Ok(count);
        }
        match self.head.error.take() {
            Some(error) => Err(error),
            None => self.rest.read(buffer),
        }
    }
}

/// Returns whether `path` can be read only once, like standard input or a named pipe.
pub fn is_stream(path: &Path) -> bool {
    path == Path::new(STDIN) || path.metadata().is_ok_and(|metadata| !metadata.is_file() && !metadata.is_dir())
}

/// Converts UTF-16, as PowerShell's `>` writes it, to UTF-8 without its byte order mark. Invalid code units become U+FFFD.
fn decode_utf16<R: Read>(stream: R, is_little_endian: bool) -> impl Read + use<R> {
    let encoding = if is_little_endian { UTF_16LE } else { UTF_16BE };
    DecodeReaderBytesBuilder::new().encoding(Some(encoding)).strip_bom(true).build(stream)
}

#[cfg(test)]
mod tests;
