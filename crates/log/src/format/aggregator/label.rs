//! Collects the values of a label, which is an export field with few distinct values that may identify a server or a
//! cluster.

use super::values::parse_timestamp;

/// A field with more distinct values than this identifies entries rather than servers.
const MAX_VALUES: usize = 256;
const MAX_VALUE_BYTES: usize = 1024;

/// A hexadecimal word of at least this length is taken for a container or task ID.
const MIN_ID_DIGITS: usize = 8;

/// The index of a value in [`ExportLabel::values`].
pub(super) type LabelValueId = usize;

/// What a field's name suggests about its meaning, best server identifier first. It only decides where the log lines
/// themselves are inconclusive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum LabelHint {
    Pod,
    Host,
    Container,
    Stream,
    Cluster,
    None,
}

impl LabelHint {
    /// Derives the hint from the last word of a field path, ignoring the word or suffix `name`.
    pub(super) fn from_path(path: &str) -> Self {
        let path = path.to_lowercase();
        let words = path.rsplit(|letter: char| !letter.is_ascii_alphanumeric());
        match words.map(|word| word.trim_end_matches("name")).find(|word| !word.is_empty()).unwrap_or_default() {
            "pod" => Self::Pod,
            "host" | "computer" | "instance" | "server" | "machine" => Self::Host,
            "container" => Self::Container,
            "logstream" => Self::Stream,
            "namespace" | "podnamespace" | "cluster" | "env" | "environment" => Self::Cluster,
            _ => Self::None,
        }
    }
}

/// The distinct values of one field.
#[derive(Clone, Debug, Default)]
pub(super) struct ExportLabel {
    pub(super) values: Vec<Vec<u8>>,
    /// For each value, the first value that differs from it only in IDs. A log stream gets a new ID with each restart.
    pub(super) canonical: Vec<LabelValueId>,
    /// Whether the field turned out not to be a label. It then accepts no more values and is no longer a candidate for
    /// identifying servers.
    pub(super) is_rejected: bool,
    /// Whether some value did not occur in its log line. If all do, the log shipper probably extracted them from the
    /// lines, like a thread ID or an error code.
    pub(super) is_external: bool,
}

impl ExportLabel {
    #[inline]
    pub(super) fn value_id(&self, value: &[u8]) -> Option<LabelValueId> {
        self.values.iter().position(|known| known == value)
    }

    /// Adds a new value from an entry whose message is `text`, and returns its ID. Returns `None` and rejects the label
    /// if it has too many values, or if the value is too long, a timestamp or a program with its process id.
    pub(super) fn add(&mut self, value: &[u8], text: &[u8]) -> Option<LabelValueId> {
        self.is_rejected |=
            self.values.len() >= MAX_VALUES || value.len() > MAX_VALUE_BYTES || parse_timestamp(value).is_some();
        self.is_rejected |= is_process(value);
        if self.is_rejected {
            return None;
        }
        let canonical = self.values.iter().position(|known| words_without_ids(known).eq(words_without_ids(value)));
        self.canonical.push(canonical.unwrap_or(self.values.len()));
        self.values.push(value.to_vec());
        self.is_external |= memchr::memmem::find(text, value).is_none();
        Some(self.values.len() - 1)
    }

    pub(super) fn has_ids(&self) -> bool {
        self.values.iter().flat_map(|value| value.split(|byte| !byte.is_ascii_alphanumeric())).any(is_id)
    }

    pub(super) fn is_numeric(&self) -> bool {
        self.values.iter().flatten().all(u8::is_ascii_digit)
    }

    /// Returns whether two values differ only in digits and IDs, like `db1` and `db2`.
    pub(super) fn are_alike(&self, first: LabelValueId, second: LabelValueId) -> bool {
        let letters =
            |id: LabelValueId| words_without_ids(&self.values[id]).flatten().filter(|byte| !byte.is_ascii_digit());
        letters(first).eq(letters(second))
    }

    /// Returns a value without IDs and without the segments that all values share: `db-1` for `mariadb/db-1/0f3c`, or
    /// `db1` for `[db1.example.org]`.
    pub(super) fn display_name(&self, id: LabelValueId) -> String {
        let is_shared = |segment: &[u8]| self.values.iter().all(|value| segments(value).any(|other| other == segment));
        let value = &self.values[id];
        let distinct: Vec<&[u8]> = segments(value).filter(|segment| !is_shared(segment)).collect();
        let without_ids: Vec<&[u8]> = distinct.iter().copied().filter(|segment| !is_id(segment)).collect();
        let name = if without_ids.is_empty() { distinct } else { without_ids }.join(&b'.');
        // Keep the whole value if only a number would remain, as with an IP address or a Swarm slot.
        let name = if name.iter().any(u8::is_ascii_alphabetic) { &name } else { value };
        String::from_utf8_lossy(name).trim_matches(['[', ']', ':']).to_owned()
    }
}

/// Returns whether a value is like `mariadbd[812]:`, with or without the colon.
fn is_process(value: &[u8]) -> bool {
    let pid = value.trim_suffix(b":").strip_suffix(b"]").and_then(|start| str::from_utf8(start).ok()?.rsplit_once('['));
    pid.is_some_and(|(program, pid)| {
        !program.is_empty() && !pid.is_empty() && pid.bytes().all(|byte| byte.is_ascii_digit())
    })
}

fn segments(value: &[u8]) -> impl Iterator<Item = &[u8]> {
    value.split(|byte| b"/.,:[]{}()<>=\" ".contains(byte)).filter(|segment| !segment.is_empty())
}

fn words_without_ids(value: &[u8]) -> impl Iterator<Item = &[u8]> {
    value.split(|byte| !byte.is_ascii_alphanumeric()).filter(|word| !is_id(word))
}

fn is_id(word: &[u8]) -> bool {
    word.len() >= MIN_ID_DIGITS && word.iter().all(u8::is_ascii_hexdigit)
}
