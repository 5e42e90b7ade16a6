//! Tests the HTML report in a real browser: the first screen is complete, labels do not overlap, nothing is loaded from
//! the network, keyboard navigation and dark mode work, and log text is never interpreted as markup.

use std::fmt::Write as _;

use galera_rca_document::Diagnosis;
use galera_rca_report::{html, ticket::Ticket};
use serde_json::{Value, json};

use crate::support::browser::{DESKTOP, PHONE, PHONE_WIDTH_SCRIPT, Viewport, evaluate_in_browser};
use crate::support::{Sandbox, assert_snapshot, assert_terminal_safe, read_sample};

/// Sample incidents: a rejected certificate, a killed server, state transfers with several diagnoses, and a refused
/// bootstrap.
const SAMPLES: [&str; 4] = ["tls-untrusted-ca", "kill9-one-restart", "gcache-too-small", "bootstrap-wrong-node"];

/// Runs `report` without redaction on paths relative to the repository root, and returns the HTML.
fn html_report(logs: &[&str]) -> String {
    let sandbox = Sandbox::new();
    let file = sandbox.path("ticket.html");
    let file = file.to_str().expect("UTF-8");
    let output = sandbox.run_at_root(&[&["report", "--redact=off", "-o", file], logs].concat());
    assert!(output.code < 2, "{}", output.stderr);
    std::fs::read_to_string(file).expect("a page")
}

fn sample_report(name: &str) -> String {
    html_report(&[&format!("samples/{name}")])
}

/// Browser script that lists the timeline labels that overlap or leave the frame, and the lanes less than 30 pixels
/// apart.
const OVERLAP_SCRIPT: &str = "
    const boxes = [...document.querySelectorAll('.picture text, .names text')]
        .filter((text) => !text.closest('.marker'))
        .concat([...document.querySelectorAll('.marker rect')])
        .map((element) => [element.closest('svg').getAttribute('class') + ' ' + element.closest('svg, a, g').textContent.slice(0, 60), element.getBoundingClientRect()]);
    const overlaps = [];
    boxes.forEach(([name, first], index) => boxes.slice(index + 1).forEach(([other, second]) => {
        const wide = Math.min(first.right, second.right) - Math.max(first.left, second.left);
        const high = Math.min(first.bottom, second.bottom) - Math.max(first.top, second.top);
        // A line box is taller than its glyphs, so a small vertical overlap is allowed.
        if (wide > 0.5 && high > 3) overlaps.push([name, other, wide, high]);
    }));
    const frame = document.querySelector('.picture').getBoundingClientRect();
    const outside = boxes.filter(([name, box]) => !name.startsWith('names') && (box.right > frame.right + 0.5 || box.bottom > frame.bottom + 0.5));
    const rails = [...document.querySelectorAll('.lane .rail')].map((element) => element.getBoundingClientRect().top);
    const near = rails.filter((top, index) => index > 0 && top - rails[index - 1] < 30);
    return { texts: boxes.length, overlaps: overlaps.slice(0, 5), outside, lanes: rails.length, near };
";

#[test]
#[ignore = "needs chromium"]
fn first_screen_shows_cause_and_next_step() {
    let script = "
        const parts = ['.verdict', '.redaction', 'h1', '.field-cause', '.field-status', '.facts', '.command', '.command button'];
        const missing = parts.filter((part) => {
            const box = document.querySelector('.first ' + part)?.getBoundingClientRect();
            // A command is never cut, so on a phone a long one only begins on the first screen.
            const bottom = part == '.command' && WIDTH < 500 ? Math.min(box?.bottom, box?.top + 60) : box?.bottom;
            return !box || !box.width || box.top < 0 || bottom > innerHeight || box.right > WIDTH;
        });
        return { missing, sideways: document.body.scrollWidth > WIDTH };
    ";
    for name in SAMPLES {
        let page = sample_report(name);
        for (view, setup_script, width) in [(DESKTOP, "", "1280"), (PHONE, PHONE_WIDTH_SCRIPT, "390")] {
            let result = evaluate_in_browser(&page, view, &format!("{setup_script}{}", script.replace("WIDTH", width)));
            assert_eq!(result, json!({ "missing": [], "sideways": false }), "{name}, {width}");
        }
    }
}

#[test]
#[ignore = "needs chromium"]
fn timeline_labels_do_not_overlap() {
    for name in SAMPLES {
        let result = evaluate_in_browser(&sample_report(name), DESKTOP, OVERLAP_SCRIPT);
        assert!(result["texts"].as_u64() > Some(15), "{name}: {result}");
        assert_no_overlaps(&result, name);
    }
}

/// Asserts that a result of [`OVERLAP_SCRIPT`] lists no layout problem.
fn assert_no_overlaps(result: &Value, context: &str) {
    for kind in ["overlaps", "outside", "near"] {
        assert_eq!(result[kind], json!([]), "{context}: {kind}");
    }
}

/// Returns the log of a node that alternates between SYNCED and DONOR/DESYNCED, on four days that are a week apart.
fn flapping_log(node: usize) -> String {
    let mut log = String::new();
    for turn in 0..400 {
        let (day, minute, second) = (1 + turn / 100 * 7, turn % 100 / 2, (node + turn * 7) % 60);
        let (from, to) = if turn % 2 == 0 { ("SYNCED", "DONOR/DESYNCED") } else { ("JOINED", "SYNCED") };
        let _ = writeln!(
            log,
            "2026-11-{day:02} 10:{minute:02}:{second:02} 0 [Note] WSREP: Shifting {from} -> {to} (TO: {turn})"
        );
    }
    log
}

fn report_of_thirty_flapping_nodes() -> String {
    let sandbox = Sandbox::new();
    let logs: Vec<String> = (1..=30)
        .map(|node| sandbox.write(&format!("galera-node-{node:02}.log"), flapping_log(node)).display().to_string())
        .collect();
    html_report(&logs.iter().map(String::as_str).collect::<Vec<_>>())
}

#[test]
fn report_of_thirty_flapping_nodes_stays_small() {
    let page = report_of_thirty_flapping_nodes();
    assert!(page.len() <= 300_000, "{} bytes", page.len());
    assert_eq!(page.matches("<g class=\"lane\"").count(), 30);
}

#[test]
#[ignore = "needs chromium"]
fn timeline_of_thirty_flapping_nodes_is_readable() {
    let result = evaluate_in_browser(&report_of_thirty_flapping_nodes(), DESKTOP, OVERLAP_SCRIPT);
    assert_eq!(result["lanes"], 30);
    assert_no_overlaps(&result, "thirty nodes");
}

#[test]
fn report_of_all_samples_stays_within_the_size_limit() {
    let entries = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/samples")).expect("samples").flatten();
    let directories = Vec::from_iter(
        entries.filter(|entry| entry.path().is_dir()).map(|entry| format!("samples/{}", entry.file_name().display())),
    );
    let page = html_report(&directories.iter().map(String::as_str).collect::<Vec<_>>());
    assert!(page.len() <= 300_000 && page.contains("diagnosis-20"), "{} bytes", page.len());
}

#[test]
fn report_refers_to_no_external_resources() {
    let page = sample_report("tls-untrusted-ca");
    for link in [" href=\"", " src=\""] {
        for (offset, _) in page.match_indices(link) {
            assert!(page[offset + link.len()..].starts_with('#'), "{}", &page[offset..(offset + 80).min(page.len())]);
        }
    }
    assert!(page.contains("default-src 'none'") && !page.contains("url(") && !page.contains("@import"));
}

#[test]
#[ignore = "needs chromium"]
fn report_loads_no_external_resources() {
    let result = evaluate_in_browser(
        &sample_report("tls-untrusted-ca"),
        DESKTOP,
        "const ids = new Set([...document.querySelectorAll('[id]')].map((element) => element.id));
         const dead = [...document.querySelectorAll('a')].map((element) => element.getAttribute('href')).filter((link) => !ids.has(link.slice(1)));
         return { loaded: performance.getEntriesByType('resource').map((element) => element.name), dead, ids: ids.size === document.querySelectorAll('[id]').length };",
    );
    assert_eq!(result, json!({ "loaded": [], "dead": [], "ids": true }));
}

/// Browser script that lists the texts whose computed colors have a contrast ratio below 4.5.
const CONTRAST_SCRIPT: &str = include_str!("../../page/contrast.js");

#[test]
#[ignore = "needs chromium"]
fn light_and_dark_themes_differ_and_have_enough_contrast() {
    for name in ["tls-untrusted-ca", "gcache-too-small"] {
        let page = sample_report(name);
        let results =
            [false, true].map(|dark| evaluate_in_browser(&page, Viewport { dark, ..DESKTOP }, CONTRAST_SCRIPT));
        assert_ne!(results[0]["page"], results[1]["page"]);
        for result in results {
            assert_eq!((&result["weak"], &result["enough"]), (&json!([]), &json!(true)), "{name}");
        }
    }
}

#[test]
#[ignore = "needs chromium"]
fn controls_are_keyboard_accessible_and_headings_are_in_order() {
    let script = "
        document.querySelectorAll('details').forEach((fold) => { fold.open = true; });
        document.querySelectorAll('.write-up').forEach((section) => section.classList.add('selected'));
        const all = [...document.querySelectorAll('a, button, input, summary, .scroll')];
        const deaf = all.filter((element) => {
            element.focus();
            const style = getComputedStyle(element);
            return document.activeElement !== element || element.tabIndex !== 0 || style.outlineStyle === 'none';
        });
        const levels = [...document.querySelectorAll('h1, h2, h3, h4, h5')].map((element) => Number(element.tagName[1]));
        const jumps = levels.filter((level, index) => level > (levels[index - 1] ?? 0) + 1);
        const nameless = all.filter((element) => !(element.textContent.trim() || element.getAttribute('aria-label')));
        return { enough: all.length > 20, deaf: deaf.map((element) => element.outerHTML.slice(0, 90)), jumps, nameless: nameless.length,
            titles: levels.filter((level) => level === 1).length };
    ";
    let result = evaluate_in_browser(&sample_report("gcache-too-small"), DESKTOP, script);
    let expected = json!({ "enough": true, "deaf": [], "jumps": [], "nameless": 0, "titles": 1 });
    assert_eq!(result, expected);
}

/// Returns the report for logs that contain HTML markup and terminal escape sequences.
fn report_of_logs_with_markup() -> String {
    let payload = "</code></title></style><script>document.title='owned'</script><img src=x onerror=\"document.title='owned'\">\
                <a href=javascript:alert(1)>\u{1b}[31m\u{1b}]0;owned\u{7}\u{202e}\u{2066}'\"&lt;";
    let sandbox = Sandbox::new();
    let mut logs = Vec::new();
    for node in ["node1", "node2", "node3"] {
        let log = String::from_utf8(read_sample(&format!("tls-untrusted-ca/{node}.log"))).expect("UTF-8");
        let log = log.replace("local issuer certificate", &format!("local issuer certificate {payload}"));
        let log = log.replace("prod_galera", "<b onclick=alert(1)>prod</b>");
        let log = format!("{log}2026-11-24  7:49:20 0 [ERROR] WSREP: never heard of {payload}\n");
        logs.push(sandbox.write(&format!("{node}.log"), log).display().to_string());
    }
    html_report(&logs.iter().map(String::as_str).collect::<Vec<_>>())
}

#[test]
fn markup_in_log_text_is_escaped() {
    let page = report_of_logs_with_markup();
    assert!(page.contains("never heard of"), "the injected line is on the page");
    assert_terminal_safe(page.as_bytes(), "page");
    for markup in ["<script>document.title", "<img src=x", "<a href=javascript", "<b onclick"] {
        assert!(!page.contains(markup), "{markup}");
    }
}

#[test]
#[ignore = "needs chromium"]
fn browser_does_not_interpret_markup_in_log_text() {
    let page = report_of_logs_with_markup();
    let script = "
        const strange = [...document.querySelectorAll('img, iframe, object, embed, link, base, form, b[onclick]')];
        const events = [...document.querySelectorAll('*')].filter((element) => [...element.attributes].some((attribute) => attribute.name.startsWith('on')));
        return { strange: strange.length, events: events.length, scripts: document.scripts.length, owned: document.title.startsWith('owned') };
    ";
    let result = evaluate_in_browser(&page, DESKTOP, script);
    assert_eq!(result, json!({ "strange": 0, "events": 0, "scripts": 2, "owned": false }));
}

/// The snapshot holds the page without styles and scripts, one element per line. Update it with
/// `INSTA_UPDATE=always cargo test --test integration suite::reports::page::`.
#[test]
fn html_report_matches_snapshot() {
    let page = sample_report("bootstrap-wrong-node");
    let body = page.split_once("<body>").and_then(|(_, body)| body.split_once("<script>")).map(|(body, _)| body);
    let body = body.expect("a body").replace(env!("CARGO_PKG_VERSION"), "[version]").replace("><", ">\n<");
    let lines = body.lines().filter(|line| !line.starts_with("<footer>")).collect::<Vec<_>>();
    assert_snapshot("bootstrap-wrong-node.html", &lines.join("\n"));
}

#[test]
fn oversized_report_is_trimmed_without_dead_links() {
    let sandbox = Sandbox::new();
    let file = sandbox.path("ticket.json");
    sandbox.run_at_root(&["report", "-o", &file.to_string_lossy(), "samples/tls-untrusted-ca"]);
    let mut ticket: Ticket = serde_json::from_slice(&std::fs::read(file).expect("written")).expect("a ticket");
    let assert_fits = |ticket: &Ticket, expected: &[&str]| {
        let mut page = Vec::new();
        html::write(&mut page, ticket).expect("in memory");
        let page = String::from_utf8(page).expect("UTF-8");
        let further_incidents = ticket.document.incidents.len().saturating_sub(50);
        assert!(page.len() <= 300_000 + further_incidents * 4_000, "{} bytes", page.len());
        expected.iter().for_each(|text| assert!(page.contains(text), "{text}"));
        let values_after = |start| page.split(start).skip(1).filter_map(|rest| rest.split('"').next());
        let ids = std::collections::BTreeSet::from_iter(values_after(" id=\""));
        for id in values_after(" href=\"#") {
            assert!(ids.contains(id), "{id}");
        }
    };
    let document = &mut ticket.document;
    document.diagnoses = (1..=600).map(|rank| Diagnosis { rank, ..document.diagnoses[0].clone() }).collect();
    document.incidents = vec![document.incidents[0].clone(); 600];
    document
        .incidents
        .iter_mut()
        .rev()
        .zip(1..)
        .for_each(|(incident, rank)| (incident.root, incident.number) = (Some(rank), rank));
    document.inputs = vec![document.inputs[0].clone(); 2000];
    document.cluster.nodes = vec![document.cluster.nodes[0].clone(); 2000];
    document.now = vec![document.now[0].clone(); 2000];
    let omissions = ["of 600 diagnoses", "of 2000 nodes", "of 2000 logs", "#recovery"];
    assert_fits(&ticket, &[&omissions[..], &["id=\"incident-1\"", "id=\"incident-600\""]].concat());
    ticket.document.incidents.truncate(50);
    assert_fits(&ticket, &omissions);
    ticket.document.cluster.name = Some("<".repeat(100_000));
    assert_fits(&ticket, &["do not trust its CA", "The details are too long"]);
}
