//! Where the texts of `texts.tsv` stand, by their first bytes. `build.rs` makes it, and the program uses it in place.

/// The [`key`] of a text (8 bytes), where in the table it begins (4), its length (1) and its errno (1).
pub type Place = [u8; 14];

/// In the order of their keys; of equal keys the longest text first.
#[allow(dead_code, reason = "the build calls it")]
pub fn index(table: &str) -> Vec<Place> {
    let place = |row: &str| {
        let mut cells = row.split('\t');
        let (errno, text) = (cells.next()?.parse().ok()?, cells.nth(1)?);
        let start = u32::try_from(text.as_ptr().addr() - table.as_ptr().addr()).ok()?;
        let end = [text.len().try_into().ok()?, errno];
        [&key(text.as_bytes())?.to_be_bytes()[..], &start.to_le_bytes(), &end].concat().try_into().ok()
    };
    let mut places: Vec<Place> = table.lines().filter_map(place).collect();
    places.sort_by_key(|place @ &[.., length, _]| (key(place), std::cmp::Reverse(length)));
    places
}

/// The first bytes, whatever their case: Go prints the texts in small letters. A place has the key of its text.
#[inline]
pub fn key(text: &[u8]) -> Option<u64> {
    Some(u64::from_be_bytes(*text.first_chunk()?) | u64::from_be_bytes([b'a' - b'A'; 8]))
}

/// The errno of the place, and what is left of a text that begins with its words.
pub fn behind<'a>(table: &str, &[.., a, b, c, d, length, errno]: &Place, text: &'a [u8]) -> Option<(u8, &'a [u8])> {
    let (words, rest) = text.split_at_checked(length.into())?;
    let own = table.as_bytes().get(u32::from_le_bytes([a, b, c, d]) as usize..)?.get(..words.len())?;
    own.eq_ignore_ascii_case(words).then_some((errno, rest))
}
