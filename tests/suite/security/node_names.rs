//! Searches the redacted outputs for the names of the nodes. The tests in `ticket` search the bundles that they write.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_model::log::UNNAMED_NODE;
use galera_rca_page::PageBackend;
use regex::Regex;
use serde_json::{Value, json};

use super::ticket::unpack;
use crate::support::incidents::{check_each, describe_failures, is_input_selected, selected_incidents};
use crate::support::{Sandbox, assert_phrases, read_sample, repo_root};

/// The endings of the files that the browser page offers.
const DOWNLOADS: [&str; 3] = ["html", "md", "json"];

/// The names that `docs/redaction.md` says are kept: those of the hosts and programs that every server has.
const KEPT_NAMES: [&str; 7] = [UNNAMED_NODE, "garb", "garbd", "localhost", "mariadb", "mysql", "rsync"];

/// The names that are also words of the server's messages or of a report.
const ORDINARY_WORDS: [&str; 12] =
    ["backup", "crash", "donor", "joiner", "new", "old", "paste", "prepare", "primary", "refused", "replica", "source"];

/// The names that are ordinary words, and that the logs of any node can have.
const KINDS_OF_LOGS: [&str; 5] = ["current", "error", "galera", "journal", "syslog"];

/// Returns a regex for a name. An ordinary word counts where it names a node or its files.
fn pattern_for(name: &str) -> String {
    let as_node = format!(r#""(?:node|name)": "{name}"|\b{name}\.node|(?:On|Stop|Start|--keep|--ssh) {name}\b"#);
    if KINDS_OF_LOGS.contains(&name) {
        as_node
    } else if ORDINARY_WORDS.contains(&name) {
        format!(r"{as_node}|(?:^|[^.\w]){name}\.log")
    } else {
        format!(r"\b{}\b", regex::escape(name))
    }
}

/// Searches the names and texts of `outputs` for the nodes of the unredacted `document`. Returns the number of those nodes,
/// or the first place that has one.
pub(super) fn search_for_nodes<'a>(
    document: &Value,
    outputs: impl IntoIterator<Item = (&'a String, &'a String)>,
) -> Result<usize, String> {
    let names_in = |list: &'_ Value, key: &str| {
        Vec::from_iter(list.as_array().into_iter().flatten().map(|node| node[key].as_str().expect("a name").to_owned()))
    };
    let mut names = BTreeSet::from_iter(names_in(&document["now"], "node"));
    names.extend(names_in(&document["cluster"]["nodes"], "name"));
    names.retain(|name| !KEPT_NAMES.contains(&name.as_str()) && NameKind::parse_pseudonym(name).is_none());
    if names.is_empty() {
        return Ok(0);
    }

    let patterns = Vec::from_iter(names.iter().map(|name| pattern_for(name))).join("|");
    let any_name = Regex::new(&patterns.replace(r"\b", r"(?-u:\b)").replace(r"\w", "[:word:]")).expect("valid");
    for (file, text) in outputs {
        if let Some((text, name)) = [file, text].into_iter().find_map(|text| Some((text, any_name.find(text)?))) {
            return Err(format!(
                "{file}: {}",
                &text[text.floor_char_boundary(name.start().saturating_sub(80))..name.end()]
            ));
        }
    }
    Ok(names.len())
}

/// Sends a request to the browser page of this thread, which loads the rules only once.
fn ask_page(request: &Value) -> Value {
    thread_local!(static PAGE: RefCell<PageBackend> = RefCell::default());
    let mut response = PAGE.with_borrow_mut(|page| page.handle_request(&request.to_string()));
    assert!(response.get("Ok").is_some(), "{response}");
    response["Ok"].take()
}

/// Drops these files on the page, and returns the number of their clusters.
fn open_in_page(paths: &[PathBuf]) -> usize {
    ask_page(&json!({ "judge": { "paths": paths, "today": "2026-12-31" } })).as_array().expect("the clusters").len()
}

fn download(cluster: usize, ending: &str, redact: bool) -> String {
    let request = json!({ "report": { "cluster": cluster, "name": format!("page.{ending}"), "redact": redact } });
    ask_page(&request).as_str().expect("a text").to_owned()
}

#[test]
fn no_redacted_output_of_an_incident_has_the_name_of_a_node() {
    let mut incidents = selected_incidents();
    incidents.retain(|incident| is_input_selected(incident.name()));
    let (counts, failures) = check_each(&incidents, |incident| {
        // The page takes no options.
        let directory = repo_root().join(&incident.directory);
        let inputs =
            incident.inputs().into_iter().map(|input| directory.join(input.rsplit('=').next().unwrap_or_default()));
        let mut count = 0;
        for cluster in 0..open_in_page(&Vec::from_iter(inputs.filter(|path| path.exists()))) {
            let document = serde_json::from_str(&download(cluster, "json", false)).expect("JSON");
            let outputs = DOWNLOADS.map(|ending| (ending.to_owned(), download(cluster, ending, true)));
            let outputs = outputs.iter().map(|(ending, text)| (ending, text));
            count += search_for_nodes(&document, outputs).unwrap_or_else(|place| panic!("{place}"));
        }
        count
    });
    assert!(failures.is_empty(), "{}", describe_failures(&failures));
    assert!(counts.iter().sum::<usize>() >= incidents.len(), "too few names were searched for");
}

#[test]
fn each_download_of_the_page_is_searched() {
    let page = fs::read_to_string(repo_root().join("crates/page/web/index.html")).expect("the page");
    let endings = page.split("data-ending=\"").skip(1).filter_map(|rest| rest.split('"').next());
    assert_eq!(Vec::from_iter(endings), DOWNLOADS);
}

const FAILED_START: &str = "\
2026-11-24  8:20:01 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process 7
2026-11-24  8:20:01 0 [ERROR] WSREP: Failed to load provider
2026-11-24  8:20:01 0 [ERROR] Aborting
";

#[test]
fn name_from_a_file_is_replaced_whatever_its_words_are() {
    let names = [("galera03", 3), ("galera-2", 2), ("node2", 2), ("backup-server", 1), ("standby", 1), ("archive", 1)];
    for (name, number) in names {
        let sandbox = Sandbox::new();
        sandbox.write(&format!("{name}.log"), FAILED_START);
        let report = sandbox.run(&["report", "--format", "text", &format!("{name}.log")]).text();
        assert_phrases(&report, &[&format!("node-{number}")], &[name]);
    }
}

/// Returns the rows of the redacted Markdown report on these files, without directories, sizes and checksums.
fn redacted_rows(sandbox: &Sandbox, files: impl Iterator<Item = (String, String)>) -> Vec<String> {
    open_in_page(&Vec::from_iter(files.map(|(name, text)| sandbox.write(&name, text))));
    let directory = Regex::new(r"find -L \S+|/[^\s`]*/|\b[0-9a-f]{12,64}\b|[0-9,.]+ (?:bytes|[kK]i?B)").expect("valid");
    Vec::from_iter(download(0, "md", true).lines().map(|row| directory.replace_all(row, "").into_owned()))
}

/// A name with `zq` is no word, and so is replaced wherever it occurs. The report must not differ from that on such a name.
#[test]
fn node_with_a_word_of_the_server_as_its_name_is_redacted_like_any_other() {
    let sandbox = Sandbox::new();
    for sample in ["tls-untrusted-ca", "sst-user-missing"] {
        let rows_for = |name: &str| {
            redacted_rows(
                &sandbox,
                (1..=3).map(|number| {
                    let log = String::from_utf8(read_sample(&format!("{sample}/node{number}.log"))).expect("text");
                    (format!("{number}.log"), log.replace("node3", name))
                }),
            )
        };
        // The length of a name decides what fits the first screen, and its first letter the order of the nodes.
        for (name, other) in [("galera", "galezq"), ("primary", "primazq"), ("error", "errzq")] {
            let differing = rows_for(name).into_iter().zip(rows_for(other)).filter(|(own, other)| own != other);
            assert_eq!(Vec::from_iter(differing), [], "{sample} with {name}");
        }
    }
}

#[test]
fn bundle_has_no_node_that_is_named_like_a_log_or_a_word_of_the_server() {
    for path in
        ["error.log", "syslog", "galera.log", "primary.log", "in/primary.node/error.log", "in/galera.node/error.log"]
    {
        let sandbox = Sandbox::new();
        sandbox.write(path, FAILED_START);
        let arguments = |command: &[&'static str]| [command, &[path.split('/').next().unwrap_or(path)]].concat();
        let document = sandbox.run(&arguments(&["--json"])).json();
        sandbox.run(&arguments(&["report", "--bundle", "t.tar"]));
        let bundle = unpack(&sandbox.path("t.tar"));
        assert_phrases(&bundle["diagnosis.json"], &[r#""node": "node-1""#], &[]);
        assert_eq!(search_for_nodes(&document, &bundle), Ok(1), "{path}");
    }
}
