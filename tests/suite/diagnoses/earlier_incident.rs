//! An incident that is over must not change the answer for one that is open.

use std::fs::{self, File};
use std::io::Read;

use chrono::{Days, NaiveDateTime};
use flate2::read::GzDecoder;
use galera_rca_document::Document;
use liblzma::read::XzDecoder;

use crate::support::analysis::document_in;
use crate::support::incidents::{
    Incident, check_each, describe_failures, evidence_in, incident_directories, is_input_selected, sampled_count,
};
use crate::support::truth::{keyword, outline_of};
use crate::support::{Sandbox, repo_root};

const MIN_OPEN_INCIDENTS: u32 = 50;

const EARLIER_RULE: &str = "server-variable-unknown";

#[test]
fn resolved_incident_before_the_logs_changes_neither_verdict_nor_fault_nor_plan() {
    let mut incidents = Vec::new();
    for directory in incident_directories() {
        let incident = Incident::load(&directory);
        let is_failure = incident.expected.verdict.as_deref() == Some("failure");
        if (is_failure || incident.expected.verdict.is_none())
            && incident.arguments.is_none()
            && is_input_selected(incident.name())
            && has_suitable_log(&incident)
        {
            incidents.push(incident);
        }
    }

    let (are_open, failures) = check_each(&incidents, |incident| {
        let (original, extended) = (Sandbox::new(), Sandbox::new());
        for (name, bytes) in files_of(incident) {
            let longer = with_earlier_incident(&name, &bytes);
            extended.write(&name, longer.as_ref().map_or(&bytes[..], String::as_bytes));
            original.write(&name, bytes);
        }

        let [original, extended] =
            [original, extended].map(|sandbox| document_in(&sandbox.path(""), &[".".to_owned()]));
        if !original.is_open_failure() {
            return false;
        }

        let has_earlier = extended.diagnoses.iter().any(|found| found.rule == EARLIER_RULE && found.is_resolved());
        assert!(has_earlier, "the earlier incident is not diagnosed as resolved");
        assert_eq!(answer_of(&extended), answer_of(&original));
        true
    });
    assert!(failures.is_empty(), "{}", describe_failures(&failures));

    let count = are_open.iter().filter(|is_open| **is_open).count();
    assert!(count >= sampled_count(MIN_OPEN_INCIDENTS) as usize, "only {count} open incidents were checked");
}

fn has_suitable_log(incident: &Incident) -> bool {
    files_of(incident).iter().any(|(name, bytes)| with_earlier_incident(name, bytes).is_some())
}

/// Returns the relative path and the contents of each file in the archive of an incident, or else of each of its logs.
fn files_of(incident: &Incident) -> Vec<(String, Vec<u8>)> {
    let directory = repo_root().join(&incident.directory);
    let mut files = Vec::new();

    let Some(archive) = evidence_in(&incident.directory) else {
        for path in fs::read_dir(directory).expect("a directory").flatten().map(|entry| entry.path()) {
            if path.extension().is_some_and(|extension| extension == "log") {
                files.push((path.file_name().expect("a file").display().to_string(), fs::read(&path).expect("a log")));
            }
        }
        return files;
    };

    let file = File::open(directory.join(archive)).expect("an archive");
    let stream: Box<dyn Read> =
        if archive.ends_with(".xz") { Box::new(XzDecoder::new(file)) } else { Box::new(GzDecoder::new(file)) };
    for mut entry in tar::Archive::new(stream).entries().expect("entries").flatten() {
        let mut bytes = Vec::new();
        entry.read_to_end(&mut bytes).expect("an entry");
        if entry.header().entry_type().is_file() {
            files.push((entry.path().expect("a path").display().to_string(), bytes));
        }
    }
    files
}

/// Puts a start that has failed on a misspelled option three days before `log`. Returns `None` unless the log is a plain
/// error log that begins with a start, and shows its server Synced.
fn with_earlier_incident(name: &str, log: &[u8]) -> Option<String> {
    // A recreated container has lost its earlier runs, and older lines would pretend that its log covers them.
    let log = str::from_utf8(log).ok().filter(|_| !name.ends_with("current.log"))?;
    let (first, _) = NaiveDateTime::parse_and_remainder(log, "%Y-%m-%d %k:%M:%S").ok()?;
    let earlier = first.checked_sub_days(Days::new(3))?;

    let (before_start, rest) = log.split_once("[Note] Starting MariaDB")?;
    let start = rest.lines().next().filter(|_| !before_start.contains("WSREP"))?;
    let incident = format!(
        "{earlier} 0 [Note] Starting MariaDB{start}\n\
         {earlier} 0 [ERROR] /usr/sbin/mariadbd: unknown variable 'tmp_tabel_size=64M'\n\
         {earlier} 0 [ERROR] Aborting\n"
    );
    log.contains("-> SYNCED").then(|| incident + log)
}

/// Returns the verdict, the fault of the headline, and the actions of the plan.
fn answer_of(document: &Document) -> (String, Option<String>, Vec<String>) {
    let fault = document.headline_diagnosis().map(|first| format!("{} on {}", first.rule, first.node));
    let steps = document.plan.iter().flat_map(|plan| &plan.steps).map(outline_of).collect();
    (keyword(document.headline.label), fault, steps)
}
