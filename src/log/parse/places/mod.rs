//! Where names, statements and passwords stand in the server's lines: the one table of it. Whoever wants to hide them
//! asks here; what stands around the server's lines is known to [`crate::transport::wrapping`].
//!
//! Few strong means: forms of messages (`forms`), values behind keys such as `password` (`secrets`), statements by their
//! shape (`statement`), and values that tell by their look what they are (`looks`).

pub mod common;
mod forms;
pub mod looks;
mod part;
mod pseudonym;
mod secrets;
pub mod statement;

pub use part::{Found, Kind, Part, of_field};

/// Is one of the [`parts`] a password, or a statement, which may hold one? For a few lines: nearly all are answered
/// without what [`parts`] prepares.
pub fn has_password(line: &str) -> bool {
    let lower = line.to_ascii_lowercase();
    let may = secrets::KEYS.iter().any(|key| lower.contains(key))
        || forms::may_have_secret(line, &lower)
        || statement::has_verb(&lower) && statement::by_shape(line.as_bytes()).is_some();
    may && parts(line.as_bytes()).iter().any(|found| matches!(found.part, Part::Password | Part::Sql))
}

/// All parts of a line that have a name, in no order; they may overlap.
pub fn parts(line: &[u8]) -> Vec<Found> {
    let (mut found, of_every_server) = forms::parts(line);
    // The same name may have been taken for another one's: `mysql`.`slow_log` has two names in quotes.
    found.retain(|found| !of_every_server.iter().any(|system| system.holds(*found)));
    found.extend(secrets::parts(line));
    if let Some(sql) = statement::by_shape(line) {
        // A form knows better where its statement ends.
        let is_known = |known: &Found| known.part == Part::Sql && known.start <= sql.start && sql.start < known.end;
        if !found.iter().any(is_known) {
            found.push(sql);
        }
    }
    found
}
