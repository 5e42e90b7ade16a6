//! Tests the parts of the one answer on the incidents in which they once disagreed.

use galera_rca_document::Document;
use galera_rca_document::data::DataAnswer;
use galera_rca_readiness::repair::Change;
use galera_rca_report::text::{self, TextOptions};

use crate::support::analysis::document_in;
use crate::support::incidents::incident;
use crate::support::{Sandbox, repo_root};

fn document_of(name: &str) -> Document {
    document_in(repo_root(), &[incident(name)])
}

fn changes_of(document: &Document) -> Vec<&Change> {
    document.fix.iter().flat_map(|fix| &fix.items).flat_map(|item| &item.changes).collect()
}

#[test]
fn a_loss_in_a_closed_incident_is_no_part_of_the_open_one() {
    let document = document_of("standalone-after-an-earlier-loss");
    let answers = Vec::from_iter(document.incidents.iter().map(|own| (own.is_open, own.data_answer())));
    assert_eq!(answers, [(false, DataAnswer::Lost), (true, DataAnswer::Unknown)]);
    assert_eq!(document.data_summary.as_ref().map(|summary| summary.answer), Some(DataAnswer::Unknown));
    assert_eq!(document.headline_diagnosis().map(|first| &first.title), Some(&document.headline.text));
}

#[test]
fn the_root_is_the_bootstrap_and_not_its_refusal() {
    let document = document_of("wrong-bootstrap-after-a-refusal");
    let root = document.incidents.last().and_then(|incident| document.root_cause_of(incident));
    assert_eq!(root.map(|root| root.rule.as_str()), Some("bootstrapped-after-refusal"));
    assert_eq!(document.headline.diagnosis, root.map(|root| root.rank));
}

#[test]
fn a_proven_firewall_is_one_fault_whose_repair_admits_the_replies() {
    let document = document_of("stateless-firewall");
    assert_eq!((document.causes.len(), document.leads.len()), (1, 0));

    let admits_replies =
        |change: &&Change| matches!(change, Change::OpenPorts { reply_filters, .. } if reply_filters.len() == 1);
    assert_eq!(changes_of(&document).into_iter().filter(admits_replies).count(), 2);
}

#[test]
fn a_repair_has_the_line_of_its_evidence() {
    let misspelled = document_of("misspelling-beside-the-valid-option");
    let changes = changes_of(&misspelled);
    assert!(matches!(changes[..], [Change::ChooseValue { line: 6, .. }]), "{changes:?}");

    let overridden = document_of("second-line-of-provider-options");
    let changes = changes_of(&overridden);
    let [Change::SetOption(edit)] = changes[..] else { panic!("{changes:?}") };
    assert!(edit.file.ends_with("/99-tuning.cnf") && edit.new.contains("socket.ssl_key="), "{edit:?}");
}

#[test]
fn the_full_report_has_the_check_and_the_repair_once_and_no_unguarded_start() {
    let document = document_in(repo_root(), &["samples/tls-key-cert-mismatch".to_owned()]);
    let mut report = Vec::new();
    text::write(&mut report, &document, TextOptions { width: 1000, color: false }).expect("in memory");
    let report = Vec::from_iter(std::str::from_utf8(&report).expect("text").split_whitespace()).join(" ");

    let first = document.headline_diagnosis().expect("a diagnosis");
    let [repair, start] = &first.remedy[..] else { panic!("{:?}", first.remedy) };
    let counts = [&first.verify[0].confirmation(), &repair.step, &start.step].map(|text| report.matches(text).count());
    assert_eq!(counts, [1, 1, 0], "{report}");
    assert_eq!(["No sign of a loss", "None lost"].map(|words| report.matches(words).count()), [1, 0], "{report}");
}

#[test]
fn check_accepts_the_option_that_its_summary_suggests() {
    let sandbox = Sandbox::new();
    sandbox.write("my.cnf", "[galera]\nwsrep_on=ON\nwsrep_provder=/usr/lib/galera/libgalera_smm.so\n");
    let [brief, full, default] = [&["--brief"][..], &["--brief", "--full"], &[]]
        .map(|options| sandbox.run(&[&["check", "my.cnf"], options].concat()).text());
    assert!(brief.contains("--full") && !full.contains("--full"), "{brief}\n{full}");
    assert_eq!(full, default);
}
