//! Writes the files of a bundle as a zip or tar archive. The same files produce the same bytes.

use std::fs::File;
use std::io::{self, Read, Seek, Write};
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
pub(super) struct Entry {
    pub name: String,
    pub content: Content,
}

/// The bytes of an [`Entry`].
pub(super) enum Content {
    Bytes(Vec<u8>),
    /// A temporary file, for a log of any size.
    File(File),
}

impl Content {
    /// Returns the size, and a reader that starts at the beginning.
    pub(super) fn open(&self) -> io::Result<(u64, Box<dyn Read + '_>)> {
        match self {
            Self::Bytes(bytes) => Ok((bytes.len() as u64, Box::new(&bytes[..]))),
            Self::File(file) => {
                let mut file: &File = file;
                file.rewind()?;
                Ok((file.metadata()?.len(), Box::new(file)))
            }
        }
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
    pub(super) fn write(self, entries: &[Entry], out: &mut dyn Write) -> Result<()> {
        match self {
            Self::Zip => write_zip(entries, out)?,
            Self::Tar => drop(write_tar(entries, out)?),
            Self::TarGzip => drop(write_tar(entries, GzEncoder::new(out, Compression::new(DEFLATE_LEVEL)))?.finish()?),
            Self::TarZstd => drop(write_tar(entries, zstd::Encoder::new(out, ZSTD_LEVEL)?)?.finish()?),
        }
        Ok(())
    }
}

fn write_tar<W: Write>(entries: &[Entry], out: W) -> io::Result<W> {
    let mut archive = Builder::new(out);
    for entry in entries {
        let (bytes, content) = entry.content.open()?;
        let mut header = Header::new_gnu();
        header.set_size(bytes);
        header.set_mode(0o644);
        header.set_mtime(0);
        archive.append_data(&mut header, &entry.name, Progress::new("compressing").track(content, Some(bytes)))?;
    }
    archive.into_inner()
}

fn write_zip(entries: &[Entry], out: &mut dyn Write) -> Result<()> {
    let mut archive = ZipArchiveWriter::new(out);
    for entry in entries {
        let (bytes, content) = entry.content.open()?;
        let header = archive.new_file(entry.name.as_str()).compression_method(CompressionMethod::DEFLATE);
        let (mut file, config) = header.unix_permissions(0o644).start()?;
        let mut writer = config.wrap(DeflateEncoder::new(&mut file, Compression::new(DEFLATE_LEVEL)));
        io::copy(&mut Progress::new("compressing").track(content, Some(bytes)), &mut writer)?;
        let (encoder, descriptor) = writer.finish()?;
        encoder.finish()?;
        file.finish(descriptor)?;
    }
    archive.finish()?;
    Ok(())
}
