//! The errors of the C library, by number, symbol and text. `scripts/system_reasons.py` makes the table.

use std::sync::LazyLock;

/// An error of the system, as Linux numbers it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Errno(u8);

const TABLE: &str = include_str!("texts.tsv");

/// Symbol and glibc's text, by number. These rows come first, so the others are not read for them.
static NAMES: LazyLock<Vec<Option<(&str, &str)>>> = LazyLock::new(|| {
    let mut names = Vec::new();
    for (errno, name) in rows().map_while(|row| Some((row.errno, (row.symbol?, row.text)))) {
        names.resize(usize::from(errno.0), None);
        names.push(Some(name));
    }
    names
});

/// Where each text stands in the table, in the order of their keys; of equal keys the longest first.
static TEXTS: LazyLock<Vec<Place>> = LazyLock::new(|| {
    let mut places: Vec<Place> = rows().filter_map(Place::new).collect();
    places.sort_unstable_by_key(|place| (place.key, std::cmp::Reverse(place.length)));
    places
});

/// One way to say an error in words.
#[derive(Clone, Copy, Debug)]
pub struct Row {
    pub errno: Errno,
    /// A library, or the language of one of glibc's catalogues.
    pub source: &'static str,
    pub text: &'static str,
    symbol: Option<&'static str>,
}

/// The whole table.
pub fn rows() -> impl Iterator<Item = Row> {
    TABLE.lines().filter_map(|row| {
        let mut cells = row.split('\t');
        let errno = Errno(cells.next()?.parse().ok()?);
        Some(Row { errno, source: cells.next()?, text: cells.next()?, symbol: cells.next() })
    })
}

struct Place {
    key: u64,
    start: u32,
    length: u8,
    errno: Errno,
}

impl Place {
    fn new(Row { errno, text, .. }: Row) -> Option<Self> {
        let start = (text.as_ptr().addr() - TABLE.as_ptr().addr()).try_into().ok()?;
        Some(Self { key: key(text.as_bytes())?, start, length: text.len().try_into().ok()?, errno })
    }

    /// What is left of a text that begins with this one.
    fn behind<'a>(&self, text: &'a [u8]) -> Option<&'a [u8]> {
        let (words, rest) = text.split_at_checked(self.length.into())?;
        let own = TABLE.as_bytes().get(self.start as usize..)?.get(..words.len())?;
        own.eq_ignore_ascii_case(words).then_some(rest)
    }
}

/// The first bytes, whatever their case: Go prints the texts in small letters.
fn key(text: &[u8]) -> Option<u64> {
    Some(u64::from_be_bytes(*text.first_chunk()?) | u64::from_be_bytes([b'a' - b'A'; 8]))
}

impl Errno {
    /// The closed set.
    pub fn all() -> impl Iterator<Item = Self> {
        (1..=u8::MAX).filter_map(Self::numbered)
    }

    /// The error with this number.
    pub fn numbered(number: u8) -> Option<Self> {
        Self(number).name().map(|_| Self(number))
    }

    /// The error with this symbol.
    pub fn named(symbol: &[u8]) -> Option<Self> {
        let number = NAMES.iter().position(|name| name.is_some_and(|(own, _)| own.as_bytes() == symbol))?;
        number.try_into().ok().map(Self)
    }

    /// The error with whose words the text begins, and what stands behind them.
    pub(super) fn worded(text: &[u8]) -> Option<(Self, &[u8])> {
        let key = key(text)?;
        let from = TEXTS.get(TEXTS.partition_point(|place| place.key < key)..)?;
        from.iter().take_while(|place| place.key == key).find_map(|place| Some((place.errno, place.behind(text)?)))
    }

    /// Its number.
    pub fn number(self) -> u8 {
        self.0
    }

    /// Its symbol, by which rules ask for it.
    pub fn as_str(self) -> &'static str {
        self.name().unwrap_or_default().0
    }

    /// glibc's English text.
    pub fn text(self) -> &'static str {
        self.name().unwrap_or_default().1
    }

    /// Is it one of `EACCES|EPERM`? Each is one of `*`.
    pub fn is_among(self, symbols: &str) -> bool {
        let own = self.as_str().as_bytes();
        symbols == "*" || symbols.as_bytes().split(|byte| *byte == b'|').any(|symbol| symbol == own)
    }

    fn name(self) -> Option<(&'static str, &'static str)> {
        *NAMES.get(usize::from(self.0))?
    }
}
