//! Parses a catalog: the facts about one server that `compare` and `collect` read, such as its table definitions,
//! accounts and replication channels.
//!
//! A catalog is text that starts with [`HEADER`]. Each further line has five tab-separated cells, escaped as by the
//! `mariadb` client: kind, schema, name, part and value. The facts are grouped into sections, and a line of the kind
//! `end` follows each section. A section without that line, as in a truncated file, counts as not read.

use std::collections::BTreeMap;

/// The first line of a catalog. The number is the version of the format.
pub const HEADER: &str = "# galera-rca catalog 1\n";

/// Maximum size of a catalog, which is enough for about half a million columns.
pub const MAX_CATALOG_BYTES: usize = 64 << 20;

/// One line of a catalog.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fact {
    /// What the line describes, such as `column` or `grant`.
    pub kind: String,
    /// The schema of the object, or the user of an account.
    pub schema: String,
    /// The name of the object, or the host of an account.
    pub name: String,
    /// The part of the object, such as the name of a column. May be empty.
    pub part: String,
    pub value: String,
    /// 1-based line number.
    pub line: u64,
}

impl Fact {
    /// Returns the value as it is in every release. MariaDB 10.6 renamed the character set utf8.
    pub fn comparable_value(&self) -> String {
        self.value.replace("utf8mb3", "utf8")
    }
}

/// The facts about one server.
#[derive(Clone, Debug, Default)]
pub struct Catalog {
    /// The file name, or the name or address of a running server.
    pub input: String,
    pub facts: Vec<Fact>,
    /// Why the server did not answer, or stopped answering.
    pub failure: Option<String>,
    /// The name that replaces `wsrep_node_name`.
    name: Option<String>,
    /// For each section that was queried, `Ok` or the server's error message.
    sections: BTreeMap<String, Result<(), String>>,
    /// The latest value of each variable, by lowercase name, as an index into `facts`.
    variables: BTreeMap<String, usize>,
}

impl Catalog {
    /// Parses a catalog. Lines that do not have five cells are skipped.
    pub fn parse(input: &str, text: &str) -> Self {
        let mut catalog = Self { input: input.to_owned(), ..Self::default() };
        let mut error = None;
        for (row, line) in text.split('\n').zip(1..) {
            let Ok([kind, schema, name, part, value]) = <[String; 5]>::try_from(split_row(row)) else { continue };
            match kind.as_str() {
                "failure" => catalog.failure = Some(value),
                "error" => error = Some(value),
                // The value is the number of errors in the section's statement.
                "end" => {
                    let unknown = (value != "0").then(|| "the query failed".to_owned());
                    catalog.sections.insert(name, error.take().or(unknown).map_or(Ok(()), Err));
                }
                _ => {
                    if kind == "variable" {
                        catalog.variables.insert(name.to_lowercase(), catalog.facts.len());
                    }
                    catalog.facts.push(Fact { kind, schema, name, part, value, line });
                }
            }
        }
        catalog
    }

    /// Checks that a section was read completely.
    ///
    /// # Errors
    /// Returns the reason why it was not.
    pub fn check_section(&self, section: &str) -> Result<(), &str> {
        match self.sections.get(section) {
            Some(result) => result.as_ref().copied().map_err(String::as_str),
            None => Err(self.failure.as_deref().unwrap_or("the saved catalog is incomplete")),
        }
    }

    /// Checks that the sections were read, by a user with the given global privileges.
    ///
    /// # Errors
    /// Returns the reason why they were not.
    pub fn check_access(&self, sections: &[&str], privileges: &[&str]) -> Result<(), String> {
        for privilege in privileges {
            self.check_section("privileges")?;
            if !self.of_kind("privilege").any(|fact| fact.name == *privilege || fact.name == "ALL PRIVILEGES") {
                return Err(format!("the database user needs the {privilege} privilege on *.*"));
            }
        }
        Ok(sections.iter().try_for_each(|section| self.check_section(section))?)
    }

    /// Returns the facts of one kind, in the order of their lines.
    pub fn of_kind<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = &'a Fact> {
        self.facts.iter().filter(move |fact| fact.kind == kind)
    }

    /// Returns the fact of a system or status variable. `name` must be in lowercase.
    pub fn variable(&self, name: &str) -> Option<&Fact> {
        self.facts.get(*self.variables.get(name)?)
    }

    /// Returns the value of a variable, or an empty string if the server did not report it.
    pub fn value(&self, name: &str) -> &str {
        self.variable(name).map_or("", |fact| &fact.value)
    }

    /// Returns whether a variable is `ON`.
    pub fn is_on(&self, name: &str) -> bool {
        self.value(name) == "ON"
    }

    /// Gives the node another name than its `wsrep_node_name`.
    #[must_use]
    pub fn named(self, name: &str) -> Self {
        Self { name: Some(name.to_owned()), ..self }
    }

    /// Returns the node's name, or else the name of the input.
    pub fn node_name(&self) -> &str {
        let name = self.name.as_deref().unwrap_or_else(|| self.value("wsrep_node_name"));
        if name.is_empty() { &self.input } else { name }
    }

    /// Returns whether the global `wsrep_on` is enabled. PXC has none, and replicates whenever it has a provider.
    pub fn is_wsrep_on(&self) -> bool {
        self.is_on("wsrep_on") || (self.value("wsrep_on").is_empty() && !self.value("wsrep_cluster_status").is_empty())
    }

    /// Returns whether the node replicates its writes and applies those of the primary component.
    pub fn is_replicating(&self) -> bool {
        self.is_wsrep_on() && self.is_on("wsrep_ready") && self.value("wsrep_cluster_status") == "Primary"
    }

    /// Returns the seqno at which `gtid_binlog_pos` was read, or `None` if a write-set was committed meanwhile.
    pub fn gtid_seqno(&self) -> Option<&str> {
        let (before, after) = (self.value("seqno_before"), self.value("seqno_after"));
        (before == after && !before.is_empty() && self.check_section("positions").is_ok()).then_some(before)
    }
}

/// Formats one line of a catalog.
pub fn format_row(cells: [&str; 5]) -> String {
    let escape = |cell: &str| cell.replace('\\', r"\\").replace('\t', r"\t").replace('\n', r"\n").replace('\0', r"\0");
    cells.map(escape).join("\t") + "\n"
}

/// Splits a line of the client's batch output into cells, and undoes their escaping.
pub fn split_row(row: &str) -> Vec<String> {
    row.split('\t').map(unescape).collect()
}

fn unescape(cell: &str) -> String {
    if !cell.contains('\\') {
        return cell.to_owned();
    }
    let mut text = String::with_capacity(cell.len());
    let mut characters = cell.chars();
    while let Some(character) = characters.next() {
        text.push(match character {
            '\\' => match characters.next() {
                Some('t') => '\t',
                Some('n') => '\n',
                Some('0') => '\0',
                other => other.unwrap_or('\\'),
            },
            _ => character,
        });
    }
    text
}
