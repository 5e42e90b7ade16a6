//! Masks the passwords in a collected log, because even an archive that is not redacted is passed on.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, BufWriter, Read as _, Seek as _, Write};
use std::path::Path;

use galera_rca_input::open_file;
use galera_rca_log::parse::sensitive::PasswordMask;

use super::output::MAX_LOG_BYTES;

/// Limits what is read of a compressed log.
const MAX_MASKED_BYTES: u64 = 4 * MAX_LOG_BYTES;

/// An uncompressed copy of a log without its passwords.
pub(super) struct MaskedLog {
    pub(super) file: File,
    /// False if the log is damaged or too long, so that its end is missing.
    pub(super) is_complete: bool,
}

/// Returns `None` if the log has no password, and can be kept as it is.
pub(super) fn mask_passwords(log: &File) -> io::Result<Option<MaskedLog>> {
    let mut mask = PasswordMask::default();
    if copy_masked(log, &mut mask, &mut io::sink())? && !mask.has_masked() {
        return Ok(None);
    }

    let mut out = BufWriter::new(tempfile::tempfile()?);
    let is_complete = copy_masked(log, &mut PasswordMask::default(), &mut out)?;
    Ok(Some(MaskedLog { file: out.into_inner()?, is_complete }))
}

/// Writes the log without its passwords to `out`. Returns whether it was read to its end.
fn copy_masked(log: &File, mask: &mut PasswordMask, out: &mut impl Write) -> io::Result<bool> {
    let mut masked = Vec::new();
    let is_complete = for_each_line(log, |line| {
        mask.push(line, &mut masked);
        out.write_all(&masked)?;
        masked.clear();
        Ok(())
    })?;
    mask.flush(&mut masked);
    out.write_all(&masked)?;
    Ok(is_complete)
}

/// Passes each line with its ending to `visit`. Returns whether the log was read to its end.
fn for_each_line(mut log: &File, mut visit: impl FnMut(&[u8]) -> io::Result<()>) -> io::Result<bool> {
    log.rewind()?;
    let Ok(input) = open_file(log.try_clone()?, Path::new("")) else { return Ok(false) };
    let (mut reader, mut line) = (BufReader::new(input.reader).take(MAX_MASKED_BYTES), Vec::new());
    loop {
        line.clear();
        match reader.read_until(b'\n', &mut line) {
            Ok(0) => return Ok(reader.limit() > 0),
            Ok(_) => visit(&line)?,
            Err(_) => return Ok(false),
        }
    }
}
