//! Types that describe a sensitive value in a log line: its byte range and its kind.

/// The kind of thing that a sensitive name identifies. If one value names several things, the earliest variant wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum NameKind {
    Node,
    Cluster,
    /// An IP address.
    Address,
    Host,
    User,
    Schema,
    Table,
    /// The name of a column, key or constraint.
    ColumnOrKey,
    Email,
    /// One attribute of a certificate's subject, or a distinguished name in LDAP.
    CertSubject,
    /// The directory of an input file, an NFS export or a bucket.
    Directory,
    /// The name of an input file.
    File,
    Uuid,
}

/// The kind of content in a sensitive span.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SpanKind {
    /// A name that can be replaced by a pseudonym.
    Named(NameKind),
    /// A comma-separated list of hosts, as in `wsrep_cluster_address`.
    HostList,
    /// An SQL statement. If it reaches the end of the line, it may continue on the next line.
    Sql,
    /// A value from a table row.
    Value,
    /// A password, token or other secret.
    Password,
}

/// A sensitive value at the byte range `start..end` of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SensitiveSpan {
    pub start: usize,
    pub end: usize,
    pub kind: SpanKind,
}

impl SensitiveSpan {
    /// Returns whether `other` lies entirely within this span.
    pub(super) fn contains(self, other: Self) -> bool {
        self.start <= other.start && other.end <= self.end
    }
}

/// Returns the kind of name that a rule capture or event field with this name holds, or `None` if it is not known to
/// hold one.
pub fn name_kind_for_field(name: &str) -> Option<NameKind> {
    Some(match name {
        "node" | "member" | "joiner" | "donor" | "joiner_name" | "donor_name" | "name" | "wanted" => NameKind::Node,
        "group" | "mine" | "peer_group" | "own_group" => NameKind::Cluster,
        "host" | "master" => NameKind::Host,
        "user" => NameKind::User,
        "schema" => NameKind::Schema,
        "column" => NameKind::ColumnOrKey,
        _ => return None,
    })
}
