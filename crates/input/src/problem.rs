//! Problems with inputs. Each message names the input, says what is wrong, and suggests a fix.
//!
//! A problem does not stop the analysis: it is collected, and the other inputs are still read.

use std::fmt::Write as _;
use std::io;
use std::path::{Path, PathBuf};

use galera_rca_log::stored_format::LaterVersion;
use thiserror::Error;

use super::content;
use super::decoder::{DecompressionError, DecompressionErrorKind};

pub use galera_rca_log::file_name::STDIN;

/// The error returned when opening an input. The same type serves as an error and as a collected problem.
pub type SourceError = InputProblem;

/// An input that could not be used, or only in part.
///
/// Problems are listed in their derived order: by variant, then by path.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Error)]
pub enum InputProblem {
    /// The path does not exist, or is a dangling symbolic link.
    #[error("{}: no such file or directory", display_path(path))]
    NotFound { path: PathBuf },

    /// The current user is not allowed to read the input.
    #[error(
        "{}: permission denied; run as a user who can read it (root, or a member of mysql or adm), or copy it first",
        display_path(path)
    )]
    PermissionDenied { path: PathBuf },

    /// The path is not a readable kind of file. `kind` includes its article, as in "a socket".
    #[error("{}: the input is {kind}, not a log file; specify the log file itself", display_path(path))]
    SpecialFile { path: PathBuf, kind: &'static str },

    /// The input is empty, which is common right after a log rotation.
    #[error("{}: the input is empty; {}", display_path(path), advice_on_empty_input(path))]
    Empty { path: PathBuf },

    /// The input is not text. `what` includes its article, as in "a tar archive"; `advice` says what to do.
    #[error("{}: the input is {what}, not a text log; {advice}", display_path(path))]
    Binary { path: PathBuf, what: &'static str, advice: &'static str },

    /// The text uses two or four bytes per character, as written by some Windows tools.
    #[error(
        "{}: the input is {encoding} text; convert it first: iconv -f {encoding} -t UTF-8 FILE > node.log",
        display_path(path)
    )]
    WideText { path: PathBuf, encoding: &'static str },

    /// Reading failed at the start or partway through. `cause` is the operating system's message.
    #[error("{}: cannot be read: {cause}; only the lines before the error were analyzed", display_path(path))]
    Unreadable { path: PathBuf, cause: String },

    /// The compressed file is truncated. `after` is the number of bytes that were decompressed.
    #[error(
        "{}: compressed data is truncated after {after} bytes; the readable part was analyzed; copy the file \
         again to get the rest",
        display_path(path)
    )]
    TruncatedCompressed { path: PathBuf, after: u64 },

    /// The compressed file is corrupt. `after` is the number of bytes decompressed before the decoder noticed. Decoders
    /// detect damage late, so the last of those bytes may be wrong.
    #[error(
        "{}: compressed data is corrupt after {after} bytes ({cause}); the readable part was analyzed, but its \
         last lines may be wrong; copy the file again",
        display_path(path)
    )]
    DamagedCompressed { path: PathBuf, after: u64, cause: String },

    /// Decompression exceeded a memory or size limit, typically because of a very large dictionary or window. `after`
    /// is the number of bytes that were decompressed.
    #[error(
        "{}: exceeds a limit of decompression ({cause}); only the first {after} bytes were analyzed; \
         decompress it first with xz -dk FILE or zstd -d --long=31 FILE",
        display_path(path)
    )]
    DecompressionLimit { path: PathBuf, after: u64, cause: String },

    /// A directory, an archive or the list of arguments has more of `what` than the `limit`. None of them is read.
    #[error(
        "{}: more than {limit} {what}, which is the limit, so none was read; pass only those of one incident",
        display_path(path)
    )]
    TooManyFiles { path: PathBuf, what: &'static str, limit: usize },

    /// An archive entry was rejected; `why` gives the reason.
    #[error("{}: skipped the entry {entry}: {why}; the other entries were analyzed", display_path(path))]
    RefusedEntry { path: PathBuf, entry: String, why: String },

    /// A directory or archive contains no log. `skipped` is the number of other files in it.
    #[error("{}: no log file in this {} ({skipped} other files skipped); specify the log file itself", display_path(path), if path.is_file() { "archive" } else { "directory" })]
    NoLogInDirectory { path: PathBuf, skipped: u64 },

    /// A file is named `grastate.dat`, but does not begin like one.
    #[error("{}: the file is damaged or unreadable; copy it again from the node", display_path(path))]
    DamagedStateFile { path: PathBuf },

    /// A later release has stored the file in a format that this one cannot read.
    #[error("{}: {}", display_path(path), LaterVersion)]
    LaterVersion { path: PathBuf },

    /// A note that counts the files and directories skipped in a directory. It is shown only in detailed output.
    #[error("{}: skipped {files} non-log files and {folders} directories", display_path(path))]
    Skipped { path: PathBuf, files: u64, folders: u64 },

    /// A note that a compressed file was skipped because it starts like the uncompressed file of the same name.
    #[error("{}: the input is a copy of {} and was skipped", display_path(path), display_path(of))]
    CompressedCopy { path: PathBuf, of: PathBuf },

    /// One file was assigned to two nodes. It is read as the log of `used`.
    #[error(
        "{}: was specified for both {used} and {ignored}, and was read as {used}; pass each file only once",
        display_path(path)
    )]
    NamedTwice { path: PathBuf, used: String, ignored: String },

    /// Overlong lines were truncated. `first` is the line number of the first one; `dropped` is the total in bytes.
    #[error(
        "{}: {lines} line{} over 1 MiB (first at line {first}); only the beginning was analyzed, and {dropped} \
         bytes were skipped",
        display_path(path),
        if *lines == 1 { "" } else { "s" }
    )]
    LongLines { path: PathBuf, lines: u64, first: u64, dropped: u64 },
}

impl InputProblem {
    /// Returns whether the program must exit with status 2, because an input that the user relies on was not analyzed
    /// completely or may have been misattributed.
    ///
    /// A caller that has no source left must exit with status 2 even if no problem is fatal, as with a single empty
    /// file.
    #[must_use]
    pub fn is_fatal(&self) -> bool {
        !matches!(
            self,
            Self::Empty { .. } | Self::Skipped { .. } | Self::CompressedCopy { .. } | Self::LongLines { .. }
        )
    }

    /// Returns whether the input exists but no line could be read from it. Next to usable logs, such an input does not
    /// hide what they show.
    #[must_use]
    pub fn is_unusable_input(&self) -> bool {
        matches!(
            self,
            Self::PermissionDenied { .. }
                | Self::SpecialFile { .. }
                | Self::Binary { .. }
                | Self::WideText { .. }
                | Self::NoLogInDirectory { .. }
                | Self::TooManyFiles { .. }
                | Self::DamagedStateFile { .. }
                | Self::LaterVersion { .. }
                | Self::TruncatedCompressed { after: 0, .. }
                | Self::DamagedCompressed { after: 0, .. }
        )
    }

    /// Returns whether this is an informational note that requires no action.
    #[must_use]
    pub fn is_note(&self) -> bool {
        matches!(self, Self::Skipped { .. } | Self::CompressedCopy { .. })
    }

    /// Returns whether the part that was not read may be evidence, unlike an image or a directory without logs.
    #[must_use]
    pub fn may_hide_evidence(&self) -> bool {
        match self {
            Self::Binary { advice, .. } => content::may_contain_log(advice),
            Self::SpecialFile { .. } | Self::NoLogInDirectory { .. } => false,
            other => other.is_fatal(),
        }
    }

    /// Returns the path of the affected input, as the user gave it.
    #[must_use]
    pub fn path(&self) -> &Path {
        match self {
            Self::NotFound { path }
            | Self::PermissionDenied { path }
            | Self::SpecialFile { path, .. }
            | Self::Empty { path }
            | Self::Binary { path, .. }
            | Self::WideText { path, .. }
            | Self::Unreadable { path, .. }
            | Self::TruncatedCompressed { path, .. }
            | Self::DamagedCompressed { path, .. }
            | Self::DecompressionLimit { path, .. }
            | Self::TooManyFiles { path, .. }
            | Self::RefusedEntry { path, .. }
            | Self::NoLogInDirectory { path, .. }
            | Self::DamagedStateFile { path }
            | Self::LaterVersion { path }
            | Self::Skipped { path, .. }
            | Self::CompressedCopy { path, .. }
            | Self::NamedTwice { path, .. }
            | Self::LongLines { path, .. } => path,
        }
    }

    /// Converts an I/O error from opening or reading `path` into a problem. Decompression errors get their own
    /// variants.
    #[must_use]
    pub fn from_io(path: &Path, error: &io::Error) -> Self {
        /// "No such device or address", which Linux returns when a socket is opened as a file.
        const ENXIO: i32 = 6;
        let path = path.to_path_buf();
        if let Some(failure) = error.get_ref().and_then(|inner| inner.downcast_ref::<DecompressionError>()) {
            let (after, cause) = (failure.bytes_decoded, failure.cause.clone());
            return match failure.failure_kind {
                DecompressionErrorKind::Truncated => Self::TruncatedCompressed { path, after },
                DecompressionErrorKind::Damaged => Self::DamagedCompressed { path, after, cause },
                DecompressionErrorKind::TooLarge => Self::DecompressionLimit { path, after, cause },
            };
        }
        match error.kind() {
            io::ErrorKind::NotFound => Self::NotFound { path },
            io::ErrorKind::PermissionDenied => Self::PermissionDenied { path },
            io::ErrorKind::IsADirectory => Self::SpecialFile { path, kind: "a directory" },
            _ if cfg!(unix) && error.raw_os_error() == Some(ENXIO) => {
                Self::SpecialFile { path, kind: "a socket or a missing device" }
            }
            _ => Self::Unreadable { path, cause: error.to_string() },
        }
    }
}

fn advice_on_empty_input(path: &Path) -> &'static str {
    if path == Path::new(STDIN) {
        "check the command that writes to it, or use --local to read the log of this host"
    } else {
        "if the log was just rotated, also pass the older files (such as error.log.1)"
    }
}

/// Formats a path for a one-line message, with control characters escaped. The code that prints the message is
/// responsible for any further sanitizing.
pub(super) fn display_path(path: &Path) -> String {
    if path == Path::new(STDIN) {
        return "standard input".to_owned();
    }
    if path.as_os_str().is_empty() {
        return ".".to_owned();
    }
    let mut text = String::new();
    for character in path.to_string_lossy().chars() {
        if character.is_control() {
            // Writing to a String cannot fail.
            let _ = write!(text, "{}", character.escape_default());
        } else {
            text.push(character);
        }
    }
    text
}

#[cfg(test)]
mod tests;
