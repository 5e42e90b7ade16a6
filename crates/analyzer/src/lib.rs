//! Finds the root cause of a MariaDB Galera Cluster failure, with the built-in rules of `galera-rca`.
//!
//! This is the only crate that another program needs. It returns the [`Document`] that `galera-rca --json` prints. It
//! reads nothing but the given inputs, and runs no command.
//!
//! ```
//! use galera_rca_analyzer::{Verdict, analyze_bytes};
//!
//! let log = "2026-11-24  7:57:46 0 [ERROR] mariadbd: unknown variable 'wsrep_nod_name=db1'\n";
//! let document = analyze_bytes([("db1.log", log)])?;
//!
//! assert_eq!(document.verdict, Verdict::Failure);
//! assert_eq!(document.diagnoses[0].node, "db1");
//! assert!(document.diagnoses[0].cause.contains("wsrep_nod_name"));
//! # Ok::<(), galera_rca_analyzer::Error>(())
//! ```
//!
//! An input that cannot be used is no error beside usable ones. It is listed in [`Document::inputs`] with its problem.
//! The library has no clock, so a syslog timestamp without a year gets that of the other lines, or else the year 2000.

use std::path::{Path, PathBuf};

pub use galera_rca_document as document;
pub use galera_rca_document::node_id::{NodeId, NodeList};
pub use galera_rca_document::{Diagnosis, Document, Verdict};
pub use galera_rca_rules::schema::Severity;
use galera_rca_scan::scanner::Scanner;
pub use galera_rca_session::AmbiguousInputs;
use galera_rca_session::Session;

/// The reason why the inputs have no document.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// No input has a line of a server, or a file about a node.
    #[error("there is nothing to analyze; pass the error log of at least one node{}", format_problems(.problems))]
    NoEvidence {
        /// One message for each input that could not be used. It names the input, and is safe to display.
        problems: Vec<String>,
    },

    /// The contents do not show which node or period an input belongs to.
    #[error(transparent)]
    Ambiguous(#[from] AmbiguousInputs),

    /// The inputs are from clusters that have nothing in common.
    #[error("the inputs are from {count} different clusters; analyze each of them separately")]
    SeveralClusters { count: usize },

    /// The rules that are embedded in this library could not be loaded.
    #[error("the built-in rules are damaged; build the program again")]
    BuiltInRules(#[source] Box<dyn std::error::Error + Send + Sync>),
}

/// Analyzes logs, directories and archives, such as those of `galera-rca collect`. Logs may be compressed with gzip, zstd
/// or xz, and are read as streams on the calling thread. The path `-` is standard input.
///
/// Option files, state files and status output are used if they are in a directory or archive.
///
/// # Errors
/// Fails if no input can be used, if the inputs are ambiguous, or if they are from several clusters.
pub fn analyze_paths(paths: impl IntoIterator<Item = impl AsRef<Path>>) -> Result<Document, Error> {
    let paths: Vec<PathBuf> = paths.into_iter().map(|path| path.as_ref().to_owned()).collect();
    analyze(|session| session.read(&paths, &[], 1, &|_, _| ()))
}

/// Analyzes uncompressed files that are in memory. Each input is a name, under which its lines are cited, and the content
/// of a log, an option file, a state file or status output. A log that does not name its node is named after its input.
///
/// # Errors
/// Fails if no input can be used, or if the inputs are from several clusters.
pub fn analyze_bytes(inputs: impl IntoIterator<Item = (impl AsRef<str>, impl AsRef<[u8]>)>) -> Result<Document, Error> {
    analyze(|session| {
        for (name, content) in inputs {
            session.feed(name.as_ref(), content.as_ref());
        }
        Ok(())
    })
}

fn analyze(add_inputs: impl FnOnce(&mut Session<'_>) -> Result<(), AmbiguousInputs>) -> Result<Document, Error> {
    // Loading the rules also installs the other embedded tables, so it must precede everything else.
    let table = galera_rca_builtin::rule_table(&[]).map_err(|error| Error::BuiltInRules(error.into()))?;
    let scanner = Scanner::new(table).map_err(|error| Error::BuiltInRules(error.into()))?;

    let mut session = Session::new(&scanner);
    add_inputs(&mut session)?;
    let mut scanned = session.finish();

    let other_clusters = scanned.split_off_other_clusters();
    if !other_clusters.is_empty() {
        return Err(Error::SeveralClusters { count: other_clusters.len() + 1 });
    }

    let document = scanned.document(&scanner.table, scanned.host_env());
    if !document.coverage.has_server_data && document.diagnoses.is_empty() {
        let problems = scanned.problems.into_iter().map(|problem| problem.text).collect();
        return Err(Error::NoEvidence { problems });
    }
    Ok(document)
}

fn format_problems(problems: &[String]) -> String {
    problems.iter().map(|problem| format!("\n{problem}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample(name: &str) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../samples").join(name)
    }

    #[test]
    fn an_analysis_needs_no_source_tree_and_survives_a_missing_file() {
        // The other tests of this crate use no relative path.
        let directory = tempfile::tempdir().expect("a directory");
        std::env::set_current_dir(directory.path()).expect("a working directory");

        let document = analyze_paths([sample("tls-untrusted-ca"), sample("missing.log")]).expect("a document");

        assert_eq!(document.verdict, Verdict::Failure);
        assert_eq!(document.diagnoses[0].node, "node3");
        assert!(document.plan.is_some());
        assert!(document.inputs.iter().any(|input| input.name.ends_with("missing.log") && !input.problems.is_empty()));
    }

    #[test]
    fn unusable_inputs_are_an_error_that_names_them() {
        let error = analyze_paths([sample("missing.log")]).expect_err("no evidence");
        assert!(matches!(&error, Error::NoEvidence { problems } if problems[0].contains("missing.log")), "{error}");

        for content in [&b""[..], b"\0\x01\x02", b"shopping list\n"] {
            assert!(matches!(analyze_bytes([("db1.log", content)]), Err(Error::NoEvidence { .. })), "{content:?}");
        }
    }
}
