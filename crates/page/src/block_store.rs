//! Stores log blocks so that the browser page can show their lines later, without a disk to write to.
//!
//! Blocks of plain files are read from the file again. All others are kept compressed in memory, up to a limit. Loading
//! fails if the block was evicted or the file has changed.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use galera_rca_input::{CompressionFormat, open, read_bytes_at, read_line_ranges};
use galera_rca_log::block::Block;
use galera_rca_log::decode::MAX_LINE_BYTES;
use galera_rca_log::index::{BlockRef, BlockStore};
use galera_rca_log::spill::{deserialize_origins, serialize_origins};

/// Limits the memory for compressed blocks, which take about a fifth of their text size. Beyond it, the oldest blocks
/// are evicted.
const MAX_COMPRESSED_BYTES: usize = 256 << 20;

/// Number of bytes at each end of a block that are compared to verify that it was read back from the right offset.
const FINGERPRINT_EDGE_BYTES: usize = 64;

/// A block store with bounded memory use.
#[derive(Debug, Default)]
pub(crate) struct BoundedBlockStore(Arc<Mutex<BoundedStoreState>>);

#[derive(Debug, Default)]
struct BoundedStoreState {
    /// For each file, the byte offset at which its next block should begin. `None` if the file is not plain text.
    next_offsets: BTreeMap<String, Option<u64>>,
    /// The compressed blocks, oldest first. Removing one from here frees it.
    compressed: VecDeque<Arc<Box<[u8]>>>,
    compressed_bytes: usize,
}

impl BlockStore for BoundedBlockStore {
    fn store(&self, path: &str, block: &Block) -> Arc<dyn BlockRef> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let next = state.next_offsets.entry(path.to_owned()).or_insert_with(|| is_plain_file(path).then_some(0));
        let (first_line, length) = (block.first_line, block.text.len());
        let offset = std::mem::replace(next, next.map(|offset| offset + length as u64));
        match offset.filter(|_| block.origins.is_empty()) {
            Some(offset) => Arc::new(FileBlockRef {
                path: path.to_owned(),
                offset,
                length,
                first_line,
                fingerprint: edge_fingerprint(&block.text),
            }),
            None => Arc::new(CompressedBlockRef {
                bytes: state.compress(block),
                _owner: Arc::clone(&self.0),
                text_length: length,
                first_line,
            }),
        }
    }
}

impl BoundedStoreState {
    /// Compresses and stores `block`, evicting the oldest blocks if the limit is exceeded.
    fn compress(&mut self, block: &Block) -> Weak<Box<[u8]>> {
        let plain = [&block.text[..], &serialize_origins(&block.origins).unwrap_or_default()].concat();
        let compressed: Arc<Box<[u8]>> = Arc::new(lz4_flex::block::compress_prepend_size(&plain).into());
        self.compressed_bytes += compressed.len();
        while self.compressed_bytes > MAX_COMPRESSED_BYTES
            && let Some(oldest) = self.compressed.pop_front()
        {
            self.compressed_bytes -= oldest.len();
        }
        self.compressed.push_back(Arc::clone(&compressed));
        Arc::downgrade(&compressed)
    }
}

/// Returns whether `path` is a regular file that is neither compressed nor UTF-16, so that offsets in its text are file
/// offsets.
fn is_plain_file(path: &str) -> bool {
    open(Path::new(path)).is_ok_and(|file| {
        file.compression == CompressionFormat::Plain && !file.is_utf16 && file.bytes_on_disk.is_some()
    })
}

fn edge_fingerprint(text: &[u8]) -> Vec<u8> {
    [&text[..text.len().min(FINGERPRINT_EDGE_BYTES)], &text[text.len().saturating_sub(FINGERPRINT_EDGE_BYTES)..]]
        .concat()
}

/// A block that is read back from its file.
#[derive(Debug)]
struct FileBlockRef {
    path: String,
    offset: u64,
    length: usize,
    first_line: u64,
    fingerprint: Vec<u8>,
}

impl BlockRef for FileBlockRef {
    fn load(&self) -> io::Result<Block> {
        let changed = |_| io::Error::other("the file changed after it was loaded; load a copy of it");
        let path = Path::new(&self.path);
        let mut text = read_bytes_at(path, self.offset, self.length).map_err(changed)?;
        // After a truncated or sanitized line the offsets are wrong, so the block must be found by line number.
        if edge_fingerprint(&text) != self.fingerprint {
            let line_range = self.first_line..=self.first_line + self.length as u64;
            let lines = read_line_ranges(path, &[line_range], MAX_LINE_BYTES).map_err(io::Error::other)?;
            text = Vec::from_iter(lines.into_iter().map(|line| line.text)).join(&b'\n');
        }
        Ok(Block { text, first_line: self.first_line, ..Block::default() })
    }
}

/// A block that is kept compressed in memory until it is evicted.
#[derive(Debug)]
struct CompressedBlockRef {
    /// The compressed data: `text_length` bytes of text, followed by the positions of its lines in the input.
    bytes: Weak<Box<[u8]>>,
    /// Keeps the compressed blocks alive, since the store itself is dropped when reading ends.
    _owner: Arc<Mutex<BoundedStoreState>>,
    text_length: usize,
    first_line: u64,
}

impl BlockRef for CompressedBlockRef {
    fn load(&self) -> io::Result<Block> {
        let bytes = self
            .bytes
            .upgrade()
            .ok_or(io::Error::other("this log was analyzed but is too large to display; use galera-rca open"))?;
        let mut text = lz4_flex::block::decompress_size_prepended(&bytes).or(Err(io::ErrorKind::InvalidData))?;
        let inner = deserialize_origins(&text.split_off(self.text_length))?;
        Ok(Block { text, origins: inner, first_line: self.first_line, ..Block::default() })
    }
}
