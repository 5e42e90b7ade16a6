//! Rereads an analyzed file to extract lines by number or to compute its checksum.

use std::io::{self, Read};
use std::ops::RangeInclusive;
use std::path::Path;

use sha2::{Digest, Sha256};

use super::chunk::ChunkReader;
use super::open::open;
use super::problem::{InputProblem, SourceError};

/// A line of a file with its line number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NumberedLine {
    /// The line number, starting at 1.
    pub number: u64,
    /// The line without its newline, truncated to the length that the caller requested.
    pub text: Vec<u8>,
}

/// The size and SHA-256 digest of a file as stored, without decompression.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checksum {
    pub bytes: u64,
    /// Lowercase hexadecimal, as printed by `sha256sum`.
    pub sha256: String,
}

/// Reads the lines whose numbers are in `ranges`, and truncates each to `max_line_bytes`. The ranges must be sorted.
/// Reading stops after the last range.
///
/// # Errors
/// Fails if the file can no longer be opened or read.
pub fn read_line_ranges(
    path: &Path,
    ranges: &[RangeInclusive<u64>],
    max_line_bytes: usize,
) -> Result<Vec<NumberedLine>, SourceError> {
    let mut lines = Vec::new();
    let Some(last) = ranges.last().map(|range| *range.end()) else { return Ok(lines) };
    let mut reader = ChunkReader::new(open(path)?.reader, 1);
    while let Some(chunk) = reader.next_chunk().map_err(|error| InputProblem::from_io(path, &error))? {
        let end = chunk.first_line + memchr::memchr_iter(b'\n', &chunk.bytes).count() as u64;
        if ranges.iter().any(|range| *range.start() <= end && *range.end() >= chunk.first_line) {
            let text = chunk.bytes.strip_suffix(b"\n").unwrap_or(&chunk.bytes);
            for (line, number) in text.split(|byte| *byte == b'\n').zip(chunk.first_line..) {
                if ranges.iter().any(|range| range.contains(&number)) {
                    lines.push(NumberedLine { number, text: line[..line.len().min(max_line_bytes)].to_vec() });
                }
            }
        }
        if end > last {
            break;
        }
        reader.recycle(chunk.bytes);
    }
    Ok(lines)
}

/// Computes the checksum of a file or archive entry without decompressing it.
///
/// # Errors
/// Fails if the file cannot be read.
pub fn checksum(path: &Path) -> io::Result<Checksum> {
    checksum_reader(&mut super::archive::open_raw(path)?)
}

/// Computes the checksum of the remaining bytes of `reader`.
///
/// # Errors
/// Returns the reader's error.
pub fn checksum_reader(reader: &mut impl Read) -> io::Result<Checksum> {
    let mut digest = Sha256::new();
    let mut buffer = vec![0; 256 << 10];
    let mut bytes = 0;
    loop {
        match reader.read(&mut buffer) {
            Ok(0) => break,
            Ok(read) => {
                digest.update(&buffer[..read]);
                bytes += read as u64;
            }
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(Checksum { bytes, sha256: to_hex(&digest.finalize()) })
}

fn to_hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::super::scratch::ScratchDir;
    use super::*;

    #[test]
    fn requested_lines_are_read_and_truncated() {
        let scratch = ScratchDir::new("excerpt");
        let text: String = (1..=100_000).map(|number| format!("line {number}\n")).collect();
        let file = scratch.file("long.log", text);
        let lines = read_line_ranges(&file, &[2..=3, 70_000..=70_000, 99_999..=200_000], 8).expect("readable");
        let actual: Vec<_> = lines.iter().map(|line| (line.number, String::from_utf8_lossy(&line.text))).collect();
        let expected =
            [(2, "line 2"), (3, "line 3"), (70_000, "line 700"), (99_999, "line 999"), (100_000, "line 100")];
        assert_eq!(actual, expected.map(|(number, text)| (number, text.into())));
    }

    #[test]
    fn checksum_covers_the_stored_bytes() {
        let scratch = ScratchDir::new("checksum");
        let abc = checksum(&scratch.file("abc", "abc")).expect("readable");
        assert_eq!(abc.sha256, "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
        assert_eq!(abc.bytes, 3);
        assert!(checksum(&scratch.path("missing")).is_err());
    }
}
