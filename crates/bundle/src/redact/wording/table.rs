//! A hash table of short lowercase texts that is built at compile time, so that loading it takes no time.
//!
//! It begins with [`SLOT_COUNT`] offsets of four bytes, of which 0 marks an empty slot. The texts follow, each with a newline.

use std::collections::BTreeSet;

/// A power of two, several times the number of texts.
const SLOT_COUNT: usize = 1 << 16;

const OFFSET_BYTES: usize = size_of::<u32>();

/// Returns the table of `texts`.
///
/// # Panics
/// Panics if they would fill half of the slots.
#[allow(dead_code, reason = "only the build script builds the table")]
pub(crate) fn build(texts: &BTreeSet<String>) -> Vec<u8> {
    assert!(texts.len() < SLOT_COUNT / 2, "double SLOT_COUNT");
    let mut table = vec![0; SLOT_COUNT * OFFSET_BYTES];
    for text in texts {
        let mut slot = first_slot(text.as_bytes());
        while offset_in(&table, slot) != 0 {
            slot = (slot + 1) % SLOT_COUNT;
        }
        let offset = (table.len() as u32).to_le_bytes();
        table[slot * OFFSET_BYTES..][..OFFSET_BYTES].copy_from_slice(&offset);
        table.extend(text.bytes().chain(*b"\n"));
    }
    table
}

/// Returns whether the table has `text`, ignoring its case.
pub(crate) fn contains(table: &[u8], text: &[u8]) -> bool {
    let mut slot = first_slot(text);
    loop {
        let offset = offset_in(table, slot);
        if offset == 0 {
            return false;
        }
        let end = offset + text.len();
        if table.get(end) == Some(&b'\n') && table[offset..end].eq_ignore_ascii_case(text) {
            return true;
        }
        slot = (slot + 1) % SLOT_COUNT;
    }
}

fn offset_in(table: &[u8], slot: usize) -> usize {
    let at = slot * OFFSET_BYTES;
    u32::from_le_bytes([table[at], table[at + 1], table[at + 2], table[at + 3]]) as usize
}

/// Hashes `text` with FNV-1a. Setting one bit makes capitals equal to small letters.
fn first_slot(text: &[u8]) -> usize {
    let mut hash = 0x811c_9dc5_u32;
    for byte in text {
        hash = (hash ^ u32::from(byte | 0x20)).wrapping_mul(0x0100_0193);
    }
    (hash ^ (hash >> 16)) as usize % SLOT_COUNT
}
