//! What must hold for the first screen at 80 columns. `suite::diagnoses::incident_table` applies it to all labeled incidents.

use std::fs;
use std::io::Read;
use std::path::Path;
use std::sync::LazyLock;

use galera_rca_document::node_status::NodeStatus;
use galera_rca_document::{Diagnosis, Document, EvidenceRole};
use galera_rca_log::parse::sensitive::PasswordMask;
use galera_rca_plan::{OutlineItem, WayOut};
use galera_rca_report::screen;
use galera_rca_report::text::TextOptions;
use galera_rca_rules::schema::Severity;
use galera_rca_text::node_id::NodeId;
use regex::Regex;
use textwrap::core::display_width;

use super::{assert_terminal_safe, repo_root};

const COLUMNS: usize = 80;

/// The rows of a terminal of 24 without the prompt.
const ROWS: usize = 23;

/// The length of the end of a quotation that is searched for. Its beginning may have lost an envelope.
const COMPARED_CHARS: usize = 16;

static SAYS_WHETHER_CLIENTS_WRITE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new("^STATUS +(Clients |When (its|their) log|The whole cluster|The input does not show)").expect("a regex")
});

static DATE: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"\d{4}-\d\d-\d\d \d\d:\d\d").expect("a regex"));

/// Returns a phrase for each property that `screen` lacks. It shows `document`, whose evidence is in `directory`.
pub(crate) fn violations(directory: &str, document: &Document, screen: &str) -> Vec<String> {
    let mut problems = Vec::from_iter(incomplete_screen(document).map(|_| "the screen is incomplete".to_owned()));
    if anstream::adapter::strip_str(&render(document, COLUMNS, true)).to_string() != screen {
        problems.push("color changes the text".to_owned());
    }
    let (status, cause) = (section(screen, "STATUS"), section(screen, "CAUSE"));
    if document.is_open_failure() {
        if !SAYS_WHETHER_CLIENTS_WRITE.is_match(&status) {
            problems.push("STATUS does not say whether clients can write".to_owned());
        }
        let rows_of = |name: &str| {
            let names = status.lines().filter_map(|row| row.get(10..)?.split_once(": "));
            names.filter(|(names, _)| names.split(", ").any(|other| other == name)).count()
        };
        let is_shown_once = |node: &NodeStatus| match rows_of(node.node.name()) {
            0 => {
                node.is_plainly_serving()
                    && document.service.as_ref().is_some_and(|text| text.contains(node.node.name()))
            }
            rows => rows == 1,
        };
        if document.now.len() <= 5 && !document.now.iter().all(is_shown_once) {
            problems.push("a node does not have exactly one row".to_owned());
        }
        let also = letters(section(screen, "ALSO").as_bytes());
        let mut advice =
            document.diagnoses.iter().filter(|other| other.remedy.iter().all(|step| step.repair.is_none()));
        if advice.any(|other| {
            other.effect.is_none() && also.contains(&format!("warning{}", letters(other.title.as_bytes())))
        }) {
            problems.push("it has standing advice".to_owned());
        }
    }
    if let Some(first) = first_cause(document).filter(|_| !document.leads_with_incidents()) {
        let is_named = |node: &NodeId| cause.contains(node.name()) || first.title.contains(node.name());
        if first.node_known && !first.nodes().any(is_named) {
            problems.push("CAUSE lacks the node".to_owned());
        }
        let line = first.evidence.iter().find(|line| line.role == EvidenceRole::Decisive);
        if line.is_some_and(|line| !cause.contains(&format!(":{}", line.line))) {
            problems.push("CAUSE lacks the line".to_owned());
        }
        if let Some(line) = line.filter(|line| document.is_quotation(first, line)) {
            let text = letters(line.text.as_bytes());
            let end = Vec::from_iter(text[text.len().saturating_sub(COMPARED_CHARS)..].chars().map(String::from));
            let quotation = regex::bytes::Regex::new(&end.join("(?-u:[^[:alnum:]])*")).expect("a regex");
            let input = input_bytes(&repo_root().join(directory));
            let is_masked_input =
                || quotation.is_match(PasswordMask::apply_to_text(&String::from_utf8_lossy(&input)).as_bytes());
            if !quotation.is_match(&input) && !is_masked_input() {
                problems.push("the quotation is not in the input".to_owned());
            }
        }
    }
    if document.end_time().is_some()
        && !status.is_empty()
        && !DATE.is_match(&status.split_whitespace().collect::<Vec<_>>().join(" "))
    {
        problems.push("STATUS has no date".to_owned());
    }
    let is_single_fault = !cause.starts_with("CAUSE     1. ") && document.now.len() <= 3;
    if count_limited_rows(document) > ROWS && is_single_fault {
        problems.push(format!("the screen has more than {ROWS} rows"));
    }
    problems
}

/// Returns the rows that `screen` takes in a terminal of 80 columns.
pub(crate) fn count_rows(screen: &str) -> usize {
    screen.lines().map(|line| display_width(line).div_ceil(COLUMNS)).sum()
}

/// Returns the height and the label of the longest section of `screen`.
pub(crate) fn longest_section(screen: &str) -> (usize, &'static str) {
    let heights =
        ["STATUS", "CAUSE", "EVENTS", "DATA", "CHECK", "FIX"].map(|label| (count_rows(&section(screen, label)), label));
    heights.into_iter().max().unwrap_or_default()
}

/// Returns the rows of a screen apart from CHECK and the commands of FIX, which take precedence over the limit on rows.
pub(crate) fn count_limited_rows(document: &Document) -> usize {
    const COMMAND_STYLE: &str = "\x1b[36m";
    let (plain, colored) = (render(document, COLUMNS, false), render(document, COLUMNS, true));
    let fix = section(&plain, "FIX");
    let is_command =
        |(row, styled): &(&str, &str)| styled.contains(COMMAND_STYLE) && fix.lines().any(|own| own == *row);

    let command_rows: usize =
        plain.lines().zip(colored.lines()).filter(is_command).map(|(row, _)| count_rows(row)).sum();
    count_rows(&plain) - count_rows(&section(&plain, "CHECK")) - command_rows
}

/// Returns the diagnosis with the highest rank among the entries of CAUSE. It is that of the headline, unless the headline
/// only reports the outage that other faults have caused.
fn first_cause(document: &Document) -> Option<&Diagnosis> {
    document.diagnosis_with_rank(document.causes.iter().filter_map(|cause| cause.diagnosis).min()?)
}

/// Returns the first screen.
pub(crate) fn render(document: &Document, width: usize, color: bool) -> String {
    let mut out = Vec::new();
    screen::write(&mut out, document, TextOptions { width, color }).expect("in memory");
    String::from_utf8(out).expect("text")
}

/// Removes all whitespace and shell line continuations, so that text can be compared regardless of wrapping.
pub(crate) fn without_whitespace(text: &str) -> String {
    text.replace(" \\\n", "").split_whitespace().collect()
}

/// Returns the first screen if its content depends on the width, or if it lacks a section, the decisive evidence, the check
/// or the fix.
pub(crate) fn incomplete_screen(document: &Document) -> Option<String> {
    let text = render(document, 80, false);
    assert_terminal_safe(text.as_bytes(), "the screen");
    // Two commands that do not fit one row lose the semicolon between them.
    let content = |text: &str| without_whitespace(text).replace(";sudo", "sudo");
    let is_same = |width: usize| content(&render(document, width, false)) == content(&text);
    let has_section = |label: &str| text.lines().any(|line| line.starts_with(label));
    // A screen that lists past incidents shows no single diagnosis, and a member that has left since takes its place.
    let is_superseded = |first: &Diagnosis| first.is_resolved() && document.headline_node().is_some();
    let first = document.headline_diagnosis().filter(|root| root.is_resolved()).or(document.diagnoses.first());
    let first = first.filter(|first| first.severity > Severity::Info && !is_superseded(first));
    let first = first.filter(|_| !document.leads_with_incidents());
    let is_complete = first.is_none_or(|first| {
        let shows = |part: &str| without_whitespace(&text).contains(&without_whitespace(part));
        let shows_commands = |run: &str| run.split("; ").all(shows);
        let cause = first_cause(document).unwrap_or(first);
        let last_word = cause
            .evidence
            .first()
            .filter(|line| document.is_quotation(cause, line))
            .and_then(|line| line.deciding.split_whitespace().last());
        let last_word = last_word.filter(|word| word.chars().all(char::is_alphabetic)).unwrap_or_default();
        // If the present state is known, the check of a fault that is over cannot change FIX.
        let check = document.next_check().filter(|_| !first.is_resolved() || document.has_only_logs());
        // `verify` takes the place of a command that lacks the paths of the TLS files.
        let names_verify = without_whitespace(&section(&text, "CHECK")).contains("galera-rcaverify");
        let check = check.filter(|check| !names_verify || check.missing.is_empty());
        let has_confirmation = check.is_none_or(|check| shows(&check.confirmation()));
        let check = check.map(|check| &check.run);
        let success_check = document.success_check.as_ref().map(|check| &check.run);
        // A message that names no cause has a check and a repair for each likely one.
        let has_check_and_fix = if first.alternatives.iter().any(|likely| !likely.repair.is_empty())
            && !first.is_resolved()
        {
            first.alternatives.iter().all(|likely| shows_commands(&likely.check) && shows(&likely.repair))
        } else {
            let command = check.or(success_check.filter(|_| has_section("CHECK") && !names_verify));
            command.map_or(names_verify || !has_section("CHECK"), |run| shows_commands(run))
                && has_confirmation
                && document.fix.as_ref().is_none_or(|fix| {
                    let shown = without_whitespace(&section(&text, "FIX"));
                    let is_later = |item: &OutlineItem| item.number == 0 && fix.items.len() > 1;
                    let outlook = fix.pause.iter().flat_map(|pause| &pause.outlook);
                    let mut items = fix.first_items().iter().chain(outlook).filter(|item| !is_later(item));
                    items.all(|item| {
                        let commands = item.lines.iter().take(item.command_count).filter(|line| !line.contains('#'));
                        let mut parts = commands.flat_map(|line| line.split("; ")).chain([item.text.as_str()]);
                        parts.all(|part| shown.contains(&without_whitespace(part)))
                    })
                })
        };
        has_section("CAUSE")
            && has_section("STATUS") != document.is_message_without_context()
            && shows(&format!("{}, {} confidence", first.rule, first.confidence_level))
            && without_whitespace(&(section(&text, "CAUSE") + &section(&text, "FIX"))).contains(last_word)
            && has_check_and_fix
            && !text.contains(['»', '«'])
    });
    let ends_with_runbook =
        document.fix.as_ref().is_some_and(|fix| fix.pause.is_some() || fix.way_out == Some(WayOut::Runbook));
    let has_next_command = has_section("MORE") || ends_with_runbook;
    (!is_same(60) || !is_same(120) || !has_next_command || !is_complete).then_some(text)
}

/// Returns the rows of the section that begins with `label`.
fn section(screen: &str, label: &str) -> String {
    let rows = screen.lines().skip_while(|row| !row.starts_with(label));
    Vec::from_iter(rows.take_while(|row| row.starts_with(label) || row.starts_with(' '))).join("\n")
}

fn letters(bytes: &[u8]) -> String {
    bytes.iter().filter(|byte| byte.is_ascii_alphanumeric()).map(|byte| char::from(*byte)).collect()
}

/// Returns the contents of all files under `path`, after decompression.
fn input_bytes(path: &Path) -> Vec<u8> {
    if path.is_dir() {
        let entries = fs::read_dir(path).expect("a directory").flatten();
        return Vec::from_iter(entries.map(|entry| input_bytes(&entry.path()))).concat();
    }
    unpack(&path.to_string_lossy(), fs::read(path).expect("a file"))
}

fn unpack(name: &str, bytes: Vec<u8>) -> Vec<u8> {
    let mut unpacked = Vec::new();
    match name.rsplit_once('.') {
        Some((stem, "xz")) => unpack(stem, liblzma::decode_all(&bytes[..]).expect("xz")),
        Some((stem, "zst")) => unpack(stem, zstd::decode_all(&bytes[..]).expect("zstd")),
        Some((stem, "gz")) => {
            flate2::read::MultiGzDecoder::new(&bytes[..]).read_to_end(&mut unpacked).expect("gzip");
            unpack(stem, unpacked)
        }
        Some((_, "tar")) => {
            for mut entry in tar::Archive::new(&bytes[..]).entries().expect("an archive").flatten() {
                let mut content = Vec::new();
                entry.read_to_end(&mut content).expect("in memory");
                unpacked.extend(unpack(&entry.path().expect("a path").to_string_lossy(), content));
            }
            unpacked
        }
        _ => bytes,
    }
}
