//! Summarizes a replicated SQL statement by its first words, without any of its values.

use std::fmt;

/// The first words of the statements that change what a node stores.
const VERBS: &str =
    "ALTER CREATE DELETE DROP GRANT INSERT INSTALL LOAD RENAME REPLACE REVOKE SET TRUNCATE UNINSTALL UPDATE";

/// The first words of the replicated statements that change nothing that matters.
const MAINTENANCE_VERBS: &str = "ANALYZE CHECK FLUSH OPTIMIZE REPAIR";

/// Stands for the verb of a statement that cannot be read, as in a redacted log.
const UNKNOWN_VERB: &str = "a statement";

/// The words that name the kind of object.
const NOUNS: &str =
    "DATABASE EVENT FUNCTION INDEX PASSWORD PLUGIN PROCEDURE ROLE SCHEMA SEQUENCE SONAME TABLE TRIGGER USER VIEW";

/// The words that can stand between the kind and the name of an object.
const FILLERS: &str = "EXISTS FROM IF IGNORE INTO NOT";

/// What a statement does, and to which object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Statement {
    verb: &'static str,
    noun: Option<&'static str>,
    /// The object as `schema.name`, or the name of a database. An index counts as its table. `None` for an account or a
    /// plugin, and if the name could not be read.
    pub object: Option<String>,
}

/// What a statement changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// The columns of an existing table, so that later rows may be stored in another way.
    Columns,
    /// The definition of any other object in a database.
    Definition,
    Account,
    Rows,
    Plugin,
}

impl Statement {
    /// Summarizes `query`, whose default database is `database`. Returns `None` for a statement that changes no data,
    /// such as `FLUSH`.
    pub fn parse(query: &str, database: &str) -> Option<Self> {
        let words = split_words(query);
        let first = words.first().filter(|first| find_word(MAINTENANCE_VERBS, first).is_none())?;
        let Some(verb) = find_word(VERBS, first) else {
            return Some(Self { verb: UNKNOWN_VERB, noun: None, object: None });
        };

        let has_noun = !matches!(verb, "DELETE" | "GRANT" | "INSERT" | "LOAD" | "REPLACE" | "REVOKE" | "UPDATE");
        let noun = if has_noun { find_noun(&words) } else { None };
        let mut statement = Self { verb, noun: noun.map(|(_, noun)| noun), object: None };

        let before_name = match statement.noun {
            _ if matches!(statement.subject(), Subject::Account | Subject::Plugin) || verb == "LOAD" => None,
            Some("INDEX") => words.iter().position(|word| word.eq_ignore_ascii_case("ON")),
            _ => Some(noun.map_or(0, |(index, _)| index)),
        };
        if let Some(name) = before_name.and_then(|index| name_after(&words, index)) {
            let is_complete =
                name.contains('.') || database.is_empty() || matches!(statement.noun, Some("DATABASE" | "SCHEMA"));
            statement.object = Some(if is_complete { name } else { format!("{database}.{name}") });
        }
        Some(statement)
    }

    /// Takes the table from the statement's `error` if the statement does not show it, as in a redacted log.
    pub fn with_table_of_error(mut self, error: &str) -> Self {
        let name = error.strip_prefix("Can't create table `").and_then(|rest| rest.split_once("` (errno: "));
        if self.object.is_none() {
            self.object = name.map(|(name, _)| name.replace('`', ""));
        }
        self
    }

    /// Returns what the statement changes.
    pub fn subject(&self) -> Subject {
        match (self.verb, self.noun) {
            ("GRANT" | "REVOKE" | "SET", _) | (_, Some("USER" | "ROLE")) => Subject::Account,
            ("INSTALL" | "UNINSTALL", _) => Subject::Plugin,
            ("ALTER", Some("TABLE")) => Subject::Columns,
            ("ALTER" | "CREATE" | "DROP" | "RENAME", _) => Subject::Definition,
            _ => Subject::Rows,
        }
    }

    /// Returns whether the statement is about `object`, which is `schema.name`, or about its database. One that cannot be
    /// read may be about any object.
    pub fn concerns(&self, object: &str) -> bool {
        let schema = object.split_once('.').map_or(object, |(schema, _)| schema);
        self.verb == UNKNOWN_VERB
            || self.object.as_ref().is_some_and(|own| own.eq_ignore_ascii_case(object) || own == schema)
    }
}

impl fmt::Display for Statement {
    /// Writes the statement as `CREATE TABLE shop.stock`.
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let on = (self.noun == Some("INDEX") && self.object.is_some()).then_some("ON");
        let words = [Some(self.verb), self.noun, on, self.object.as_deref()];
        out.write_str(&Vec::from_iter(words.into_iter().flatten()).join(" "))
    }
}

/// Splits a query into words, without its leading comments and the markers of executable comments.
fn split_words(query: &str) -> Vec<&str> {
    let mut query = query.trim_start();
    while let Some(comment) = query.strip_prefix("/*")
        && !comment.starts_with('!')
        && let Some((_, rest)) = comment.split_once("*/")
    {
        query = rest.trim_start();
    }

    let is_separator = |character: char| character.is_whitespace() || "(),;".contains(character);
    query.split(is_separator).filter(|word| !word.is_empty() && !word.starts_with("/*!")).collect()
}

/// Returns the first word that names a kind of object, with its index.
fn find_noun(words: &[&str]) -> Option<(usize, &'static str)> {
    words.iter().enumerate().find_map(|(index, word)| Some((index, find_word(NOUNS, word)?)))
}

/// Returns the unquoted name that follows the word with this index, unless it has unusual characters.
fn name_after(words: &[&str], index: usize) -> Option<String> {
    let quoted = words.iter().skip(index + 1).find(|word| find_word(FILLERS, word).is_none())?;
    let name = quoted.replace('`', "");
    let is_plain = name.chars().all(|character| character.is_alphanumeric() || "_$.-".contains(character));
    is_plain.then_some(name)
}

fn find_word(list: &'static str, word: &str) -> Option<&'static str> {
    list.split(' ').find(|listed| listed.eq_ignore_ascii_case(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_summary_has_the_object_and_no_values() {
        for (query, expected) in [
            ("create table if not exists `a`(id INT)", Some("CREATE TABLE shop.a")),
            ("/* migration 7 */ ALTER ONLINE TABLE crm.b ADD c INT DEFAULT 5", Some("ALTER TABLE crm.b")),
            ("CREATE UNIQUE INDEX i ON a (id)", Some("CREATE INDEX ON shop.a")),
            ("CREATE DEFINER=`root`@`localhost` FUNCTION f(n INT) RETURNS INT", Some("CREATE FUNCTION shop.f")),
            ("DROP DATABASE crm", Some("DROP DATABASE crm")),
            ("CREATE USER kim IDENTIFIED BY 'secret'", Some("CREATE USER")),
            ("GRANT CREATE VIEW ON a.* TO kim", Some("GRANT")),
            ("INSERT INTO visits VALUES ('a table')", Some("INSERT shop.visits")),
            ("sql-1", Some("a statement")),
            ("FLUSH PRIVILEGES", None),
            ("", None),
        ] {
            let summary = Statement::parse(query, "shop").map(|statement| statement.to_string());
            assert_eq!(summary.as_deref(), expected, "{query}");
        }
    }
}
