//! Searches a file backward for the last line that contains one of several strings. Callers that only need the current
//! state use this to start reading at the last server startup.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

/// Number of bytes read per step.
const BLOCK_BYTES: u64 = 1 << 20;

/// The position at which a line starts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LineStart {
    /// Byte offset from the start of the file.
    pub offset: u64,
    /// Line number, starting at 1.
    pub number: u64,
}

/// Returns the start of the last line of an uncompressed file that contains one of `needles`, or `None` if no line
/// does.
///
/// # Errors
/// Fails if the file cannot be read.
pub fn find_last_line_with(path: &Path, needles: &[&[u8]]) -> io::Result<Option<LineStart>> {
    let mut file = super::roots::open(path)?;
    let max_needle_len = needles.iter().map(|needle| needle.len()).max().unwrap_or(0) as u64;
    let mut end = file.metadata()?.len();
    while end > 0 {
        let from = end.saturating_sub(BLOCK_BYTES);
        // Overlap the blocks, because a match may start in this block and end in the next.
        let block = read_range(&mut file, from, end + max_needle_len)?;
        // Only the forward search uses vector instructions.
        let last_match = needles.iter().flat_map(|needle| memchr::memmem::find_iter(&block, needle)).max();
        if let Some(at) = last_match {
            return find_line_start(&mut file, from + at as u64).map(Some);
        }
        end = from;
    }
    Ok(None)
}

/// Reads `length` bytes at `offset` of an uncompressed file, or fewer if the file ends first.
///
/// # Errors
/// Fails if the file cannot be read.
pub fn read_bytes_at(path: &Path, offset: u64, length: usize) -> io::Result<Vec<u8>> {
    read_range(&mut super::roots::open(path)?, offset, offset + length as u64)
}

fn read_range(file: &mut File, from: u64, to: u64) -> io::Result<Vec<u8>> {
    let mut block = Vec::new();
    file.seek(SeekFrom::Start(from))?;
    file.by_ref().take(to - from).read_to_end(&mut block)?;
    Ok(block)
}

/// Returns the start of the line that contains byte offset `at`. Reads the file up to there to count the lines.
fn find_line_start(file: &mut File, at: u64) -> io::Result<LineStart> {
    let (mut start, mut newlines, mut from) = (LineStart { offset: 0, number: 1 }, 0, 0);
    while from < at {
        let block = read_range(file, from, at.min(from + BLOCK_BYTES))?;
        if block.is_empty() {
            break;
        }
        newlines += memchr::memchr_iter(b'\n', &block).count() as u64;
        if let Some(last) = memchr::memrchr(b'\n', &block) {
            start = LineStart { offset: from + last as u64 + 1, number: newlines + 1 };
        }
        from += block.len() as u64;
    }
    Ok(start)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn find_last_startup(text: &[u8]) -> Option<LineStart> {
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(file.path(), text).expect("written");
        find_last_line_with(file.path(), &[b"Starting MariaDB ", b") starting as process "]).expect("readable")
    }

    #[test]
    fn last_matching_line_is_returned() {
        let text = b"1 Starting MariaDB 10\nx\n2 Starting MariaDB 11\ny\n";
        assert_eq!(find_last_startup(text), Some(LineStart { offset: 24, number: 3 }));
        assert_eq!(find_last_startup(b"a\nb\n"), None);
        assert_eq!(find_last_startup(b""), None);
        assert_eq!(find_last_startup(b"Starting MariaDB 10"), Some(LineStart { offset: 0, number: 1 }));
    }

    #[test]
    fn match_across_block_boundary_is_found() {
        let line = "7 something else\n";
        for before in [0, 1, 61_680, 61_681, 61_682] {
            let text = format!("{}z Starting MariaDB 10\n{}", line.repeat(before), line.repeat(61_680));
            let expected = LineStart { offset: (line.len() * before) as u64, number: before as u64 + 1 };
            assert_eq!(find_last_startup(text.as_bytes()), Some(expected));
        }
    }
}
