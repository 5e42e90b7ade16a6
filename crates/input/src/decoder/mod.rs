//! Decompresses gzip, zstd and xz streams, the formats that log rotation produces.
//!
//! A truncated or damaged stream yields its readable part, followed by one error that says how many bytes were decoded.

#[cfg(not(target_family = "wasm"))]
mod native;
#[cfg(target_family = "wasm")]
mod portable;

use std::fmt;
use std::io::{self, BufRead as _, BufReader, Read};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

#[cfg(not(target_family = "wasm"))]
use self::native as library;
#[cfg(target_family = "wasm")]
use self::portable as library;
use super::content::CompressionFormat;

/// Number of compressed bytes read from the file at once.
const INPUT_BUFFER_BYTES: usize = 128 * 1024;

/// The size to which any compressed file of text may expand.
const BASE_TEXT_BYTES: u64 = 64 << 20;

/// Beyond that, limits the bytes of text for each compressed byte. Logs have about 20, and gzip gives a flood of one message 300.
const MAX_TEXT_RATIO: u64 = 1000;

/// Limits one read from a decoder. A decoder that fails cannot say how much of the buffer it filled, so up to this many
/// good bytes are lost before the damage.
const MAX_READ_BYTES: usize = 16 * 1024;

/// Limits the memory of a decoder; `xz -9` needs 65 MiB. If a stream requests more, its output is limited to this size
/// instead, since a decoder uses no more of its dictionary than it has output.
const MAX_DECODER_MEMORY_BYTES: u64 = 256 * 1024 * 1024;

pub(super) type ByteStream = Box<dyn Read + Send>;

/// Describes why decompression stopped before the end-of-stream marker. It is wrapped in an [`io::Error`].
#[derive(Debug)]
pub(super) struct DecompressionError {
    /// Number of decompressed bytes returned before the error.
    pub(super) bytes_decoded: u64,
    pub(super) failure_kind: DecompressionErrorKind,
    /// The decoder's error message.
    pub(super) cause: String,
}

/// The reason why a stream could not be decompressed completely.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DecompressionErrorKind {
    /// The data ends unexpectedly.
    Truncated,
    /// The data is corrupt.
    Damaged,
    /// The data may be valid, but decoding it exceeds the available memory or a size limit.
    TooLarge,
}

impl fmt::Display for DecompressionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let description = match self.failure_kind {
            DecompressionErrorKind::Truncated => "is truncated",
            DecompressionErrorKind::Damaged => "is corrupt",
            DecompressionErrorKind::TooLarge => "exceeds a limit",
        };
        write!(f, "compressed data {description} after {} bytes ({})", self.bytes_decoded, self.cause)
    }
}

impl std::error::Error for DecompressionError {}

/// Wraps `raw` in the decoder for `format`.
///
/// # Errors
/// Fails if the decoder cannot be created, which means that memory is exhausted.
pub(super) fn decode(format: CompressionFormat, raw: ByteStream) -> io::Result<ByteStream> {
    let mut input = BufReader::with_capacity(INPUT_BUFFER_BYTES, raw);
    // A read error can be ignored here, because it recurs when the decoder reads.
    let needs_extra_memory = input.fill_buf().is_ok_and(|head| library::exceeds_memory_limit(format, head));
    let decoder: ByteStream = match format {
        CompressionFormat::Plain => return Ok(Box::new(input)),
        CompressionFormat::Gzip => Box::new(flate2::bufread::MultiGzDecoder::new(input)),
        CompressionFormat::Zstd => library::zstd(input, needs_extra_memory)?,
        CompressionFormat::Xz => library::xz(input, needs_extra_memory)?,
    };
    Ok(limit_output(decoder, if needs_extra_memory { MAX_DECODER_MEMORY_BYTES } else { u64::MAX }))
}

/// Like [`decode`], for one file of text. It fails if the text exceeds both [`BASE_TEXT_BYTES`] and [`MAX_TEXT_RATIO`] times
/// the compressed bytes that have been read, so that a small file cannot occupy the program for long.
///
/// # Errors
/// Fails like [`decode`].
pub(super) fn decode_text(format: CompressionFormat, raw: ByteStream) -> io::Result<ByteStream> {
    let compressed_bytes = Arc::new(AtomicU64::new(0));
    let decoder = decode(format, Box::new(CountingReader { inner: raw, count: Arc::clone(&compressed_bytes) }))?;
    Ok(Box::new(RatioLimitedDecoder { decoder, compressed_bytes, bytes_decoded: 0 }))
}

struct CountingReader {
    inner: ByteStream,
    count: Arc<AtomicU64>,
}

impl Read for CountingReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        self.count.fetch_add(count as u64, Ordering::Relaxed);
        Ok(count)
    }
}

struct RatioLimitedDecoder {
    decoder: ByteStream,
    compressed_bytes: Arc<AtomicU64>,
    bytes_decoded: u64,
}

impl Read for RatioLimitedDecoder {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        // The decoder has not used all of its input yet.
        let used = self.compressed_bytes.load(Ordering::Relaxed).saturating_sub(INPUT_BUFFER_BYTES as u64);
        if self.bytes_decoded > BASE_TEXT_BYTES.max(used.saturating_mul(MAX_TEXT_RATIO)) {
            self.decoder = Box::new(io::empty());
            let cause = format!("it expands to over {} MiB and {MAX_TEXT_RATIO} times its size", BASE_TEXT_BYTES >> 20);
            let (bytes_decoded, failure_kind) =
                (std::mem::take(&mut self.bytes_decoded), DecompressionErrorKind::TooLarge);
            return Err(io::Error::other(DecompressionError { bytes_decoded, failure_kind, cause }));
        }
        let count = self.decoder.read(buffer)?;
        self.bytes_decoded += count as u64;
        Ok(count)
    }
}

/// Wraps a decoder so that it fails with a [`DecompressionError`] after `max_bytes` of output.
pub(super) fn limit_output(decoder: ByteStream, max_bytes: u64) -> ByteStream {
    Box::new(LimitedDecoder { decoder, bytes_decoded: 0, max_bytes, has_failed: false })
}

/// Detects memory errors by their message. All decoders use the word "memory" for them and for no other error.
fn is_out_of_memory(error: &io::Error) -> bool {
    error.to_string().contains("memory")
}

/// Counts and limits a decoder's output, and converts its errors to [`DecompressionError`]. After that error it reports
/// end of file.
struct LimitedDecoder {
    decoder: ByteStream,
    bytes_decoded: u64,
    max_bytes: u64,
    has_failed: bool,
}

impl LimitedDecoder {
    fn fail(&mut self, failure_kind: DecompressionErrorKind, kind: io::ErrorKind, cause: String) -> io::Error {
        self.has_failed = true;
        io::Error::new(kind, DecompressionError { bytes_decoded: self.bytes_decoded, failure_kind, cause })
    }
}

impl Read for LimitedDecoder {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.has_failed {
            return Ok(0);
        }
        if self.bytes_decoded >= self.max_bytes {
            let cause = format!("the decompressed text exceeds {} bytes", self.max_bytes);
            return Err(self.fail(DecompressionErrorKind::TooLarge, io::ErrorKind::OutOfMemory, cause));
        }
        let step = buffer
            .len()
            .min(MAX_READ_BYTES)
            .min(usize::try_from(self.max_bytes - self.bytes_decoded).unwrap_or(MAX_READ_BYTES));
        match self.decoder.read(&mut buffer[..step]) {
            Ok(count) => {
                self.bytes_decoded += count as u64;
                Ok(count)
            }
            // Operating system errors do not indicate bad compressed data, so pass them on unchanged.
            Err(error) if error.kind() == io::ErrorKind::Interrupted || error.raw_os_error().is_some() => Err(error),
            Err(error) => {
                let failure_kind = match error.kind() {
                    io::ErrorKind::UnexpectedEof => DecompressionErrorKind::Truncated,
                    _ if is_out_of_memory(&error) => DecompressionErrorKind::TooLarge,
                    _ => DecompressionErrorKind::Damaged,
                };
                Err(self.fail(failure_kind, error.kind(), error.to_string()))
            }
        }
    }
}
