//! Lists that the build script serializes and the program reads without copying, so that a run decodes only the items
//! that it needs.
//!
//! Offsets are stored as 32-bit little-endian numbers on every platform.

use std::borrow::Cow;
use std::fmt;
use std::sync::OnceLock;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The panic message for embedded data that cannot be decoded. Such data is part of the program, not user input, and
/// continuing without it could report a broken node as healthy.
pub const CORRUPT_EMBEDDED_DATA: &str = "the built-in data is corrupt; rebuild or reinstall galera-rca";

/// Converts an offset or count to `u32`. Real values are far below the limit, at which this saturates.
pub fn saturating_u32(value: usize) -> u32 {
    u32::try_from(value).unwrap_or(u32::MAX)
}

/// A list of byte strings stored in one buffer and accessed by index.
#[derive(Debug, Default, Deserialize, Serialize)]
pub(crate) struct PackedSlices {
    /// The start offset of each string, followed by the end offset of the last.
    #[serde(borrow)]
    starts: Cow<'static, [u8]>,
    #[serde(borrow)]
    bytes: Cow<'static, [u8]>,
}

impl PackedSlices {
    /// Builds `count` strings by concatenating the items that have the same index, in their given order. Every index
    /// must be below `count`.
    pub(crate) fn grouped<T: AsRef<[u8]>>(count: usize, items: &[(usize, T)]) -> Self {
        let mut starts = vec![0; count + 1];
        items.iter().for_each(|(index, item)| starts[*index] += item.as_ref().len());
        (0..count).for_each(|index| starts[index + 1] += starts[index]);
        let mut bytes = vec![0; starts[count]];
        for (index, item) in items.iter().rev() {
            let end = starts[*index];
            starts[*index] -= item.as_ref().len();
            bytes[starts[*index]..end].copy_from_slice(item.as_ref());
        }
        let starts: Vec<_> = starts.into_iter().map(|start| saturating_u32(start).to_le_bytes()).collect();
        Self { starts: starts.into_flattened().into(), bytes: bytes.into() }
    }

    /// Returns the number of strings.
    pub(crate) fn len(&self) -> usize {
        (self.starts.len() / 4).saturating_sub(1)
    }

    /// Returns the string at `index`, or an empty slice if the index is out of range.
    #[inline(always)]
    pub(crate) fn get(&self, index: usize) -> &[u8] {
        let Some([from, to, ..]) = self.starts.as_chunks().0.get(index..) else { return &[] };
        self.bytes.get(u32::from_le_bytes(*from) as usize..u32::from_le_bytes(*to) as usize).unwrap_or(&[])
    }

    /// Returns the index of the first string that equals `needle`.
    pub(crate) fn position(&self, needle: &str) -> Option<usize> {
        (0..self.len()).find(|&index| self.get(index) == needle.as_bytes())
    }
}

impl<T: AsRef<[u8]>> FromIterator<T> for PackedSlices {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let (mut starts, mut bytes) = (vec![0; 4], Vec::new());
        for item in items {
            bytes.extend_from_slice(item.as_ref());
            starts.extend(saturating_u32(bytes.len()).to_le_bytes());
        }
        Self { starts: starts.into(), bytes: bytes.into() }
    }
}

/// Like `starts_with`, but avoids a `memcmp` call for short prefixes. It compares both ends first, because similar
/// literals usually differ there.
#[inline(always)]
pub(super) fn begins_with(text: &[u8], prefix: &[u8]) -> bool {
    #[inline(always)]
    fn first_and_last<const N: usize>(bytes: &[u8]) -> Option<([u8; N], [u8; N])> {
        Some((*bytes.first_chunk()?, *bytes.last_chunk()?))
    }
    let Some(text) = text.get(..prefix.len()) else { return false };
    match prefix.len() {
        0 => true,
        length @ 1..4 => [0, length / 2, length - 1].iter().all(|&index| text[index] == prefix[index]),
        4..8 => first_and_last::<4>(text) == first_and_last(prefix),
        8..16 => first_and_last::<8>(text) == first_and_last(prefix),
        length => first_and_last::<16>(text) == first_and_last(prefix) && (length <= 32 || text == prefix),
    }
}

/// A list whose items are decoded on first access.
pub struct LazyList<T> {
    /// The serialized items. Empty if the list was built from values.
    encoded: PackedSlices,
    decoded: Vec<OnceLock<Box<T>>>,
}

impl<T: DeserializeOwned> LazyList<T> {
    /// Returns the number of items, decoded or not.
    pub fn len(&self) -> usize {
        self.decoded.len()
    }

    /// Returns true if the list has no items.
    pub fn is_empty(&self) -> bool {
        self.decoded.is_empty()
    }

    /// Returns the item at `index`, decoding it if needed, or `None` if the index is out of range.
    #[inline(always)]
    pub fn get(&self, index: usize) -> Option<&T> {
        (index < self.decoded.len()).then(|| &self[index])
    }

    /// Like [`Self::get`], but returns a mutable reference.
    pub fn get_mut(&mut self, index: usize) -> Option<&mut T> {
        self.get(index)?;
        Some(self.decoded[index].get_mut()?)
    }

    /// Iterates over the items, decoding each one that it visits.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &T> + ExactSizeIterator + Clone {
        (0..self.len()).map(|index| &self[index])
    }

    /// Appends an item.
    pub fn push(&mut self, value: T) {
        self.decoded.push(Box::new(value).into());
    }

    /// Consumes the list and yields its items, decoding them as needed.
    pub fn into_values(mut self) -> impl Iterator<Item = T> {
        (0..self.len()).map(move |index| *self.decoded[index].take().unwrap_or_else(|| self.decode(index)))
    }

    #[cold]
    fn decode(&self, index: usize) -> Box<T> {
        serde_json::from_slice(self.encoded.get(index)).expect(CORRUPT_EMBEDDED_DATA)
    }
}

impl<T: DeserializeOwned> std::ops::Index<usize> for LazyList<T> {
    type Output = T;

    #[inline(always)]
    fn index(&self, index: usize) -> &T {
        self.decoded[index].get_or_init(|| self.decode(index))
    }
}

impl<T> Default for LazyList<T> {
    fn default() -> Self {
        Self { encoded: PackedSlices::default(), decoded: Vec::new() }
    }
}

impl<T> From<Vec<T>> for LazyList<T> {
    fn from(values: Vec<T>) -> Self {
        Self { decoded: values.into_iter().map(|value| Box::new(value).into()).collect(), ..Self::default() }
    }
}

impl<T: DeserializeOwned + fmt::Debug> fmt::Debug for LazyList<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

impl<T: DeserializeOwned + Serialize> Serialize for LazyList<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // Rules omit empty fields and contain untagged enums, so the items need a self-describing format.
        let encoded: serde_json::Result<PackedSlices> = self.iter().map(serde_json::to_vec).collect();
        encoded.map_err(serde::ser::Error::custom)?.serialize(serializer)
    }
}

impl<'de: 'static, T> Deserialize<'de> for LazyList<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let encoded = PackedSlices::deserialize(deserializer)?;
        Ok(Self { decoded: (0..encoded.len()).map(|_| OnceLock::new()).collect(), encoded })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn items_of_a_slice_keep_their_order() {
        let slices = PackedSlices::grouped(4, &[(2, "c"), (0, "ab"), (2, "de")]);
        assert_eq!(
            [0, 1, 2, 3, 4, usize::MAX].map(|index| slices.get(index)),
            ["ab", "", "cde", "", "", ""].map(str::as_bytes)
        );
        assert_eq!((slices.position("cde"), slices.position("c")), (Some(2), None));
    }

    #[test]
    fn every_prefix_byte_is_compared() {
        for length in 0..40 {
            let prefix = vec![b'a'; length];
            assert!(begins_with(&prefix, &prefix) && begins_with(&[b'a'; 40], &prefix));
            for mismatch in 0..length {
                let text: Vec<u8> = (0..40).map(|index| if index == mismatch { b'b' } else { b'a' }).collect();
                assert!(!begins_with(&text, &prefix) && !begins_with(&prefix[..mismatch], &prefix));
            }
        }
    }

    #[test]
    fn only_requested_records_are_decoded() {
        let bytes = postcard::to_vec(&LazyList::from(vec![1, 2, 3_u32])).expect("numbers");
        let records: LazyList<u32> = postcard::from_bytes(bytes.leak()).expect("the same");
        assert_eq!((records.get(1), records.get(3)), (Some(&2), None));
        assert_eq!(records.decoded.iter().filter_map(OnceLock::get).count(), 1);
        assert_eq!(records.into_values().collect::<Vec<_>>(), [1, 2, 3]);
    }
}
