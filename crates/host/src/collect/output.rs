//! Stores the output of a command of any length in temporary files.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Seek as _, Write};

use super::bundle::temporary_file_error;

/// The newest bytes of a log that are always kept. Of a command's output, up to twice as many are.
pub(super) const MAX_LOG_BYTES: u64 = 512 << 20;

/// The output of a command, or its newest lines.
pub(super) struct SavedOutput {
    pub(super) file: File,
    /// The size of the beginning that did not fit.
    pub(super) omitted_bytes: u64,
}

/// A writer that keeps the last two segments of its input.
pub(super) struct NewestOutput {
    segment_bytes: u64,
    previous: Option<File>,
    current: File,
    current_bytes: u64,
    omitted_bytes: u64,
}

impl NewestOutput {
    pub(super) fn new(segment_bytes: u64) -> io::Result<Self> {
        let current = tempfile::tempfile().map_err(temporary_file_error)?;
        Ok(Self { segment_bytes, previous: None, current, current_bytes: 0, omitted_bytes: 0 })
    }

    /// Returns what was kept, in a rewound file that begins with a complete line.
    pub(super) fn finish(mut self) -> io::Result<SavedOutput> {
        self.current.rewind()?;
        let Some(mut previous) = self.previous else { return Ok(SavedOutput { file: self.current, omitted_bytes: 0 }) };
        previous.rewind()?;
        let mut kept = BufReader::new(io::Read::chain(previous, self.current));
        if self.omitted_bytes > 0 {
            self.omitted_bytes += kept.skip_until(b'\n')? as u64;
        }
        let mut file = tempfile::tempfile().map_err(temporary_file_error)?;
        io::copy(&mut kept, &mut file).map_err(temporary_file_error)?;
        file.rewind()?;
        Ok(SavedOutput { file, omitted_bytes: self.omitted_bytes })
    }
}

impl Write for NewestOutput {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.current_bytes >= self.segment_bytes {
            let full = std::mem::replace(&mut self.current, tempfile::tempfile()?);
            if let Some(oldest) = self.previous.replace(full) {
                self.omitted_bytes += oldest.metadata()?.len();
            }
            self.current_bytes = 0;
        }
        let count = self.current.write(bytes)?;
        self.current_bytes += count as u64;
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_complete_lines_are_kept() {
        for count in [0, 5, 20, 1000] {
            let text = String::from_iter((0..count).map(|number| format!("line {number}\n")));
            let mut output = NewestOutput::new(100).unwrap();
            text.as_bytes().chunks(13).for_each(|chunk| output.write_all(chunk).unwrap());
            let SavedOutput { file, omitted_bytes } = output.finish().unwrap();
            let kept = io::read_to_string(file).unwrap();
            assert_eq!((&text[omitted_bytes as usize..], omitted_bytes > 0), (&*kept, count == 1000));
            assert!(omitted_bytes == 0 || (kept.starts_with("line ") && (90..230).contains(&kept.len())), "{kept}");
        }
    }
}
