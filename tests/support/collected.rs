//! Reads the archive that `galera-rca collect` writes, so that tests can inspect it.

use std::collections::BTreeMap;
use std::io::Read;
use std::path::Path;

/// The text of each file in a `collect` archive, by path.
pub(crate) struct CollectedArchive(BTreeMap<String, String>);

impl CollectedArchive {
    /// Reads a `.tar.gz` or `.tar.xz` archive into memory. Panics if it is unreadable.
    pub(crate) fn open(path: &Path) -> Self {
        let file = std::fs::File::open(path).expect("written");
        let decoder: Box<dyn Read> = match path.extension().is_some_and(|extension| extension == "xz") {
            true => Box::new(liblzma::read::XzDecoder::new(file)),
            false => Box::new(flate2::read::GzDecoder::new(file)),
        };
        let mut archive = tar::Archive::new(decoder);
        let files = archive.entries().expect("an archive").map(|entry| {
            let (mut entry, mut bytes) = (entry.expect("an entry"), Vec::new());
            entry.read_to_end(&mut bytes).expect("whole");
            (entry.path().expect("a name").display().to_string(), String::from_utf8_lossy(&bytes).into_owned())
        });
        Self(files.collect())
    }

    /// Returns the text of the first file of `node` whose path ends with `suffix`, or an empty string if there is none.
    pub(crate) fn file(&self, node: &str, suffix: &str) -> &str {
        let is_match = |name: &str| name.contains(&format!("{node}.node/")) && name.ends_with(suffix);
        self.0.iter().find(|(name, _)| is_match(name)).map_or("", |(_, text)| text)
    }

    /// Iterates over the path and the text of each file.
    pub(crate) fn files(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, text)| (name.as_str(), text.as_str()))
    }

    /// Panics if any path or line in the archive contains one of `secrets`.
    pub(crate) fn assert_no_secrets(&self, secrets: &[&str]) {
        for (name, text) in &self.0 {
            let mut lines = text.lines().chain([name.as_str()]);
            assert_eq!(lines.find(|line| secrets.iter().any(|secret| contains_secret(line, secret))), None, "{name}");
        }
    }
}

/// Returns whether `line` contains `secret` other than as some of the digits of a hexadecimal number.
///
/// A host name such as `db1` consists of hexadecimal digits, so the random UUIDs of a real server contain it by chance.
fn contains_secret(line: &str, secret: &str) -> bool {
    let is_hexadecimal = |text: &str| text.chars().all(|character| character.is_ascii_hexdigit());
    if !is_hexadecimal(secret) {
        return line.contains(secret);
    }
    let mut words = line.split(|character: char| !character.is_ascii_alphanumeric());
    words.any(|word| word == secret || (word.contains(secret) && !is_hexadecimal(word)))
}

#[test]
fn host_name_is_found_except_in_the_digits_of_a_uuid() {
    for line in ["on db1", "db1.example.org", "shop-db1", "shopdb1", "/var/log/db1_error.log"] {
        assert!(contains_secret(line, "db1"), "{line}");
    }
    assert!(!contains_secret("state UUID: ca5dc7a3-05b9-11f2-8e65-bb5064e87db1", "db1"));
    assert!(contains_secret("state UUID: ca5dc7a3-05b9-11f2-8e65-bb5064e87db1", "-11f2-"));
}
