//! Analyzes evidence in the test process, with the functions that the program's commands call. The rules are loaded only
//! once, and the document has the plan, which the program prints only with a further command.

use std::path::Path;
use std::sync::LazyLock;
use std::time::SystemTime;

use clap::Parser;
use galera_rca::{AnalysisArgs, compare_saved_catalogs};
use galera_rca_bundle::redact::Redactor;
use galera_rca_diagnosis::check::compare::CompareOptions;
use galera_rca_diagnosis::inputs::AnalysisOptions;
use galera_rca_diagnosis::verify::Verification;
use galera_rca_document::Document;
use galera_rca_document::invocation::Invocation;
use galera_rca_host::host::LocalHost;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::event_log::DIAGNOSIS_LIMITS;
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::ScannedInputs;
use galera_rca_text::node_id::NodeId;

use super::incidents::DiagnosingCommand;

/// Returns a scanner for the built-in rules, compiled once and shared by all tests.
pub(crate) fn scanner() -> &'static Scanner {
    static SCANNER: LazyLock<Scanner> = LazyLock::new(|| {
        Scanner::new(galera_rca_builtin::rule_table(&[]).expect("the built-in rules load")).expect("they fit")
    });
    &SCANNER
}

#[derive(Parser)]
#[command(no_binary_name = true)]
struct CommandLine {
    #[command(flatten)]
    analysis: AnalysisArgs,
}

/// One run of a command.
pub(crate) struct Request<'a> {
    pub command: DiagnosingCommand,
    /// The directory to which the paths in `arguments` are relative.
    pub directory: &'a Path,
    /// The inputs, and the options that select what is analyzed.
    pub arguments: &'a [String],
    /// The value of `runbook --keep`.
    pub keep: Option<&'a str>,
}

impl Request<'_> {
    /// Returns the result. Panics if an argument is invalid, an input cannot be read, or an input has several clusters.
    pub(crate) fn document(&self) -> Document {
        self.document_with(scanner())
    }

    /// Works like [`Self::document`], with the rules of another scanner.
    pub(crate) fn document_with(&self, scanner: &Scanner) -> Document {
        self.run(scanner, None, None, |_, _, _| ()).0
    }

    /// Returns the result with `--incident NUMBER`, from which a post-mortem is written.
    pub(crate) fn post_mortem(&self, number: usize) -> Document {
        self.run(scanner(), None, Some(number), |_, _, _| ()).0
    }

    /// Works like [`Self::document`], and also returns a redactor that knows the names of the analysis, and what `query`
    /// derives from that analysis. `compare` has no model, so there is no such result for it.
    pub(crate) fn examine<T>(
        &self,
        query: impl FnOnce(&ScannedInputs, &Document, &ClusterModel<'_>) -> T,
    ) -> (Document, Redactor, Option<T>) {
        let mut redactor = Redactor::default();
        let (document, result) = self.run(scanner(), Some(&mut redactor), None, query);
        (document, redactor, result)
    }

    fn run<T>(
        &self,
        scanner: &Scanner,
        redactor: Option<&mut Redactor>,
        selected_incident: Option<usize>,
        query: impl FnOnce(&ScannedInputs, &Document, &ClusterModel<'_>) -> T,
    ) -> (Document, Option<T>) {
        // The year of a syslog line would otherwise depend on the date of the test run.
        let arguments = self.arguments.iter().map(String::as_str).chain(["--year=2026"]);
        let mut options = CommandLine::try_parse_from(arguments).expect("valid arguments").analysis;
        options.selected_incident = selected_incident;
        // The suggested commands must not depend on where the repository is, or on who runs the tests.
        let typed = CommandLine::try_parse_from(self.arguments).expect("valid arguments").analysis;
        let invocation = Invocation { has_sudo: false, ..typed.invocation() };
        for path in options.logs.inputs.iter_mut().chain(options.logs.nodes.iter_mut().map(|(_, path)| path)) {
            *path = self.directory.join(&path).components().collect();
        }
        let keep = self.keep.map(NodeId::new);
        if self.command == DiagnosingCommand::Compare {
            let choices = CompareOptions { keep, ..CompareOptions::default() };
            let (comparison, containers) = compare_saved_catalogs(&options.logs.inputs, choices).expect("catalogs");
            if let Some(redactor) = redactor {
                comparison.sensitive_names().iter().for_each(|(kind, name)| redactor.add_name(*kind, name));
            }
            return (comparison.document_with(&AnalysisOptions::default(), &containers), None);
        }
        let started = SystemTime::now();
        let scan = options.scan(scanner, DIAGNOSIS_LIMITS, |logs, session| {
            session.node_files.options.needs_snapshots = self.command == DiagnosingCommand::Stall;
            Ok(logs)
        });
        let mut scanned = scan.expect("readable inputs");
        assert!(scanned.split_off_other_clusters().is_empty(), "an input was taken for several clusters");
        scanned.choices.keep = keep;
        if let Some(redactor) = redactor {
            *redactor = Redactor::from_logs(&scanned.logs, false);
            redactor.add_discovered_files(&scanned);
        }
        let (analysis, result) = options.evaluate_and_query(scanned, &scanner.table, started, query);
        (Document { invocation, ..analysis.document }, Some(result))
    }
}

/// Returns the document of `analyze` for `arguments`, whose paths are relative to `directory`.
pub(crate) fn document_in(directory: &Path, arguments: &[String]) -> Document {
    Request { command: DiagnosingCommand::Analyze, directory, arguments, keep: None }.document()
}

/// Returns the documents of `analyze` and of `verify --ssh` for the files that the latter has collected in `directory`.
pub(crate) fn analyzed_and_verified(directory: &Path) -> [Document; 2] {
    let (options, table) = (CommandLine::parse_from([directory]).analysis, &scanner().table);
    let scanned = options.scan(scanner(), DIAGNOSIS_LIMITS, |logs, _| Ok(logs)).expect("readable inputs");
    let (mut analysis, ()) = options.evaluate_and_query(scanned, table, SystemTime::now(), |_, _, _| ());
    analysis.scanned.options.verification = Some(Verification::default());
    [analysis.document, analysis.scanned.document(table, &LocalHost)]
}
