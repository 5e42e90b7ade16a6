//! Writes the files of a bundle as a zip or tar archive. The same files produce the same bytes.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::ops::Range;
use std::path::Path;

use anyhow::{Result, bail};
use flate2::Compression;
use flate2::write::{DeflateEncoder, GzEncoder};
use rawzip::{CompressionMethod, ZipArchiveWriter};
use tar::{Builder, Header};

use crate::progress::Progress;

/// Low levels are sufficient for small files, and whole logs would take minutes at the highest levels.
const ZSTD_LEVEL: i32 = 4;
const DEFLATE_LEVEL: u32 = 4;

/// The format of a bundle.
#[derive(Clone, Copy, Debug)]
pub(super) enum ArchiveFormat {
    Zip,
    Tar,
    TarGzip,
    TarZstd,
}

/// A file of a bundle, with its path in the archive.
pub(super) struct Entry<'a> {
    pub name: String,
    pub content: Content<'a>,
}

/// The bytes of an [`Entry`].
pub(super) enum Content<'a> {
    Bytes(Vec<u8>),
    /// A range of a temporary file, for a log of any size. Only one range of a file can be read at a time.
    FileRange(&'a File, Range<u64>),
}

impl Content<'_> {
    /// Returns the size, and a reader that starts at the beginning and reports to `progress`.
    pub(super) fn open(&self, progress: Progress) -> io::Result<(u64, impl Read)> {
        let (bytes, reader): (u64, Box<dyn Read>) = match self {
            Self::Bytes(bytes) => (bytes.len() as u64, Box::new(&bytes[..])),
            Self::FileRange(file, range) => {
                let (mut file, bytes) = (*file, range.end - range.start);
                file.seek(SeekFrom::Start(range.start))?;
                (bytes, Box::new(file.take(bytes)))
            }
        };
        Ok((bytes, progress.track(reader, Some(bytes))))
    }
}

impl ArchiveFormat {
    /// Returns the format that matches the extension of `path`, ignoring case.
    pub(super) fn from_path(path: &Path) -> Result<Self> {
        let formats = [
            (".zip", Self::Zip),
            (".tar", Self::Tar),
            (".tar.gz", Self::TarGzip),
            (".tgz", Self::TarGzip),
            (".tar.zst", Self::TarZstd),
            (".tzst", Self::TarZstd),
        ];
        let name = path.to_string_lossy().to_lowercase();
        match formats.into_iter().find(|(extension, _)| name.ends_with(extension)) {
            Some((_, format)) => Ok(format),
            None => bail!("{}: the bundle's file extension must be .zip, .tar.gz, .tar.zst or .tar", path.display()),
        }
    }

    /// Writes an archive of `entries` to `out`.
    pub(super) fn write(self, entries: &[Entry<'_>], out: &mut dyn Write) -> Result<()> {
        match self {
            Self::Zip => write_zip(entries, out)?,
            Self::Tar => drop(write_tar(entries, out)?),
            Self::TarGzip => drop(write_tar(entries, GzEncoder::new(out, Compression::new(DEFLATE_LEVEL)))?.finish()?),
            Self::TarZstd => drop(write_tar(entries, zstd::Encoder::new(out, ZSTD_LEVEL)?)?.finish()?),
        }
        Ok(())
    }
}

fn write_tar<W: Write>(entries: &[Entry<'_>], out: W) -> io::Result<W> {
    let mut archive = Builder::new(out);
    for (index, entry) in entries.iter().enumerate() {
        let (bytes, content) = entry.content.open(Progress::of_file("compressing", index, entries.len()))?;
        let mut header = Header::new_gnu();
        header.set_size(bytes);
        header.set_mode(0o644);
        header.set_mtime(0);
        archive.append_data(&mut header, &entry.name, content)?;
    }
    archive.into_inner()
}

fn write_zip(entries: &[Entry<'_>], out: &mut dyn Write) -> Result<()> {
    let mut archive = ZipArchiveWriter::new(out);
    for (index, entry) in entries.iter().enumerate() {
        let (_, mut content) = entry.content.open(Progress::of_file("compressing", index, entries.len()))?;
        let header = archive.new_file(entry.name.as_str()).compression_method(CompressionMethod::DEFLATE);
        let (mut file, config) = header.unix_permissions(0o644).start()?;
        let mut writer = config.wrap(DeflateEncoder::new(&mut file, Compression::new(DEFLATE_LEVEL)));
        io::copy(&mut content, &mut writer)?;
        let (encoder, descriptor) = writer.finish()?;
        encoder.finish()?;
        file.finish(descriptor)?;
    }
    archive.finish()?;
    Ok(())
}
