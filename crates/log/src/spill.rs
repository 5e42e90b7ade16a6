//! Spills decoded lines to a temporary file while a newest-first log is reversed.
//!
//! The caller supplies the file. If there is none, or it cannot be written, the lines stay in memory; none is lost.

use std::fmt::Debug;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use chrono::DateTime;

use crate::format::{DecodedLines, LineOrigin};
use crate::parse::timestamp::Timestamp;

/// Creates the spill file, or returns `None` if that is not possible.
pub type SpillFileFactory = fn() -> Option<Box<dyn SpillFile>>;

/// Storage for data that should not stay in memory, typically a temporary file.
pub trait SpillFile: Read + Write + Seek + Send + Debug {}

impl<T: Read + Write + Seek + Send + Debug> SpillFile for T {}

type SharedSpillFile = Arc<Mutex<Box<dyn SpillFile>>>;

/// The serialized origin of a line: its raw line number, and its envelope timestamp as microseconds since 1970 with the
/// UTC offset.
type StoredOrigin = (u64, Option<(i64, Option<i32>)>);

/// A spill file that is created on first use. It is append-only, so that clones of a decoder can share it. The default
/// value keeps everything in memory.
#[derive(Clone, Debug, Default)]
pub struct Spill {
    create_file: Option<SpillFileFactory>,
    file: OnceLock<Option<SharedSpillFile>>,
}

/// A batch of lines handed to a [`Spill`].
#[derive(Clone, Debug)]
pub(super) enum SpillPage {
    InMemory(Arc<DecodedLines>),
    /// The text starts at byte `start` of the file and is followed by the serialized line origins.
    OnDisk {
        file: SharedSpillFile,
        start: u64,
        text_len: usize,
        origins_len: usize,
    },
}

impl Spill {
    /// Creates a spill that calls `create_file` when it first needs a file.
    pub fn new(create_file: SpillFileFactory) -> Self {
        Self { create_file: Some(create_file), file: OnceLock::new() }
    }

    /// Writes `lines` to the spill file. If that fails, for example on a full disk, the returned page keeps them in
    /// memory.
    pub(super) fn store(&self, lines: DecodedLines) -> SpillPage {
        self.write(&lines).unwrap_or_else(|| SpillPage::InMemory(Arc::new(lines)))
    }

    fn write(&self, lines: &DecodedLines) -> Option<SpillPage> {
        let shared_file = self.file.get_or_init(|| Some(Arc::new(Mutex::new(self.create_file?()?)))).as_ref()?;
        let origins = serialize_origins(&lines.origins)?;
        let mut file = shared_file.lock().ok()?;
        let start = file.seek(SeekFrom::End(0)).ok()?;
        file.write_all(&lines.text).and_then(|()| file.write_all(&origins)).ok()?;
        Some(SpillPage::OnDisk {
            file: Arc::clone(shared_file),
            start,
            text_len: lines.text.len(),
            origins_len: origins.len(),
        })
    }
}

impl SpillPage {
    /// Returns the lines of the page. Fails if the spill file cannot be read back.
    pub(super) fn load(self) -> io::Result<DecodedLines> {
        match self {
            Self::InMemory(lines) => Ok(Arc::unwrap_or_clone(lines)),
            Self::OnDisk { file: shared_file, start, text_len, origins_len } => {
                let mut bytes = vec![0; text_len + origins_len];
                let mut file = shared_file.lock().unwrap_or_else(PoisonError::into_inner);
                file.seek(SeekFrom::Start(start))?;
                file.read_exact(&mut bytes)?;
                let origins = deserialize_origins(&bytes[text_len..])?;
                bytes.truncate(text_len);
                Ok(DecodedLines { text: bytes, origins })
            }
        }
    }
}

/// Serializes the raw line numbers and envelope timestamps of `lines`. Returns `None` if serialization fails.
pub fn serialize_origins(lines: &[LineOrigin]) -> Option<Vec<u8>> {
    let time = |outer: Timestamp| (outer.time.and_utc().timestamp_micros(), outer.offset);
    let origins: Vec<StoredOrigin> = lines.iter().map(|line| (line.raw_line, line.envelope_time.map(time))).collect();
    postcard::to_vec(&origins).ok()
}

/// Restores the output of [`serialize_origins`]. Byte ranges and server indexes are not stored and come back as zero.
///
/// # Errors
/// Returns `InvalidData` if the bytes are corrupt.
pub fn deserialize_origins(bytes: &[u8]) -> io::Result<Vec<LineOrigin>> {
    let origins: Vec<StoredOrigin> = postcard::from_bytes(bytes).or(Err(io::ErrorKind::InvalidData))?;
    Ok(origins.into_iter().map(restore_origin).collect())
}

fn restore_origin((raw_line, time): StoredOrigin) -> LineOrigin {
    let timestamp =
        |(micros, offset)| Some(Timestamp { time: DateTime::from_timestamp_micros(micros)?.naive_utc(), offset });
    LineOrigin { raw_line, raw_range: 0..0, envelope_time: time.and_then(timestamp), server: 0 }
}
