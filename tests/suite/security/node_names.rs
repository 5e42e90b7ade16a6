//! Searches the redacted outputs for the names of the nodes.

use std::collections::BTreeSet;

use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_page::PageBackend;
use regex::Regex;
use serde_json::json;

use super::ticket::unpack;
use crate::support::incidents::{Incident, check_each, describe_failures, is_input_selected, selected_incidents};
use crate::support::{Sandbox, assert_phrases, repo_root, run_command};

/// These are no names: they stand for an input without one, or are the same on every installation.
const NO_NAMES: [&str; 9] =
    ["current", "error", "garb", "journal", "localhost", "mariadb", "mysql", "mysqld", "syslog"];

/// The names that are also words of the server's messages or of a report.
const ORDINARY_WORDS: [&str; 5] = ["crash", "donor", "joiner", "replica", "source"];

/// Returns a regex for a name. An ordinary word counts where it names a node or a file.
fn pattern_for(name: &str) -> String {
    let escaped = regex::escape(name);
    match ORDINARY_WORDS.contains(&name) {
        true => format!(r#""(?:node|name)": "{name}"|(?-u:\b){name}\.(?:log|node)|(?:On|Stop|Start) {name}(?-u:\b)"#),
        false => format!(r"(?-u:\b){escaped}(?-u:\b)"),
    }
}

/// Returns the files of the bundle of an incident, and the downloads of the browser page.
fn redacted_outputs(incident: &Incident) -> Vec<(String, String)> {
    let (sandbox, directory, inputs) = (Sandbox::new(), repo_root().join(&incident.directory), incident.inputs());
    let bundle = sandbox.path("t.tar");
    let mut command = sandbox.command();
    run_command(command.current_dir(&directory).args(["report", "--year=2026", "--bundle"]).arg(&bundle).args(&inputs));
    let mut outputs = Vec::from_iter(unpack(&bundle));

    // The page takes no options.
    let paths = Vec::from_iter(inputs.iter().map(|input| directory.join(input)).filter(|path| path.exists()));
    let mut page = PageBackend::default();
    let clusters = page.handle_request(&json!({ "judge": { "paths": paths, "today": "2026-12-31" } }).to_string());
    for cluster in 0..clusters["Ok"].as_array().expect("the clusters").len() {
        for name in ["page.html", "page.md"] {
            let request = json!({ "report": { "cluster": cluster, "name": name, "redact": true } });
            let response = page.handle_request(&request.to_string());
            outputs.push((name.to_owned(), response["Ok"].as_str().unwrap_or_else(|| panic!("{response}")).to_owned()));
        }
    }
    outputs
}

#[test]
fn no_redacted_output_of_an_incident_has_the_name_of_a_node() {
    let mut incidents = selected_incidents();
    incidents.retain(|incident| is_input_selected(incident.name()));
    let (counts, failures) = check_each(&incidents, |incident| {
        let document = incident.analyze(&incident.inputs(), None);
        let in_cluster = document.cluster.nodes.iter().map(|node| node.name.name());
        let mut names = BTreeSet::from_iter(document.now.iter().map(|status| status.node.name()).chain(in_cluster));
        names.retain(|name| !NO_NAMES.contains(name) && NameKind::parse_pseudonym(name).is_none());
        if names.is_empty() {
            return 0;
        }

        let any_name =
            Regex::new(&Vec::from_iter(names.iter().map(|name| pattern_for(name))).join("|")).expect("valid");
        for (file, text) in redacted_outputs(incident) {
            let line = text.lines().chain([file.as_str()]).find_map(|line| Some((line, any_name.find(line)?)));
            if let Some((line, name)) = line {
                panic!("{file}: {}", &line[line.floor_char_boundary(name.start().saturating_sub(80))..name.end()]);
            }
        }
        names.len()
    });
    assert!(failures.is_empty(), "{}", describe_failures(&failures));
    assert!(counts.iter().sum::<usize>() >= incidents.len(), "too few names were searched for");
}

#[test]
fn name_from_a_file_is_replaced_whatever_its_words_are() {
    let log = "2026-11-24  8:20:01 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process 7\n\
               2026-11-24  8:20:01 0 [ERROR] WSREP: Failed to load provider\n2026-11-24  8:20:01 0 [ERROR] Aborting\n";
    for (name, number) in [("galera03", 3), ("node2", 2), ("backup-server", 1), ("standby", 1), ("archive", 1)] {
        let sandbox = Sandbox::new();
        sandbox.write(&format!("{name}.log"), log);
        let report = sandbox.run(&["report", "--format", "text", &format!("{name}.log")]).text();
        assert_phrases(&report, &[&format!("node-{number}")], &[name]);
    }
}
