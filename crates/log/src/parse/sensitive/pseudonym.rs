//! Defines the pseudonyms, such as `node-3`, that replace each kind of sensitive name.

use super::NameKind;

impl NameKind {
    /// Every kind with the prefix of its pseudonyms and its plural description for reports.
    pub const ALL: [(Self, &'static str, &'static str); 13] = [
        (Self::Node, "node", "node names"),
        (Self::Cluster, "cluster", "cluster names"),
        (Self::Address, "ip", "IP addresses"),
        (Self::Host, "host", "host names"),
        (Self::User, "user", "user names"),
        (Self::Schema, "schema", "schema names"),
        (Self::Table, "table", "table names"),
        (Self::ColumnOrKey, "name", "column, key and constraint names"),
        (Self::Email, "mail", "email addresses"),
        (Self::CertSubject, "subject", "certificate subject fields"),
        (Self::Directory, "folder", "input directory names"),
        (Self::File, "file", "input file names"),
        (Self::Uuid, "uuid", "UUIDs"),
    ];

    /// Returns the labels that mark the following word as a name of this kind, even if it is an ordinary word.
    pub fn context_labels(self) -> &'static [&'static str] {
        match self {
            Self::Node => &["node "],
            Self::Cluster => &["cluster ", "group "],
            Self::Host => &["host "],
            Self::User => &["user "],
            Self::Schema => &["database ", "schema "],
            Self::Table => &["table "],
            Self::ColumnOrKey => &["column ", "key "],
            _ => &[],
        }
    }

    /// Returns whether two names of this kind that differ only in case name different things.
    pub fn is_case_sensitive(self) -> bool {
        matches!(self, Self::Cluster | Self::User | Self::Schema | Self::Table)
    }

    /// Parses a pseudonym such as `node-3` into its kind and number, or returns `None` for any other text. A real name
    /// of this form also matches, but it reveals no more than a pseudonym.
    pub fn parse_pseudonym(text: &str) -> Option<(Self, usize)> {
        let (prefix, number) = text.rsplit_once('-')?;
        let (kind, ..) = Self::ALL.iter().find(|(_, known_prefix, _)| *known_prefix == prefix)?;
        let is_canonical =
            (number == "0" || !number.starts_with('0')) && number.bytes().all(|byte| byte.is_ascii_digit());
        is_canonical.then(|| number.parse().ok().map(|number| (*kind, number)))?
    }
}
