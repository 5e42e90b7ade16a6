//! Compares the answers of `bootstrap`, `follow`, `incidents`, the post-mortem, the ticket and the other formats with the
//! first screen and the runbook of a labeled incident.

use std::io;

use galera_rca_diagnosis::follow::observed::Level;
use galera_rca_diagnosis::follow::tracker::IncidentTracker;
use galera_rca_document::data::DataAnswer;
use galera_rca_document::incident::IncidentKind;
use galera_rca_document::{Diagnosis, Document, Verdict};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::log::Log;
use galera_rca_plan::Action;
use galera_rca_plan::bootstrap::answer::BootstrapAnswer;
use galera_rca_report::text::TextOptions;
use galera_rca_report::ticket::{self, Ticket};
use galera_rca_report::{bootstrap, brief, incidents, json, nagios, runbook, screen};
use galera_rca_session::ScannedInputs;
use galera_rca_text::node_id::NodeId;
use serde_json::Value;

use super::analysis::scanner;
use super::replay::tracker_input;

const WIDE: TextOptions = TextOptions { width: 1000, color: false };

/// Some formats shorten a long headline.
const COMPARED_LETTERS: usize = 100;

/// Returns a line for each answer that differs from `document`, which is the analysis of `scanned` with `model`.
pub(crate) fn violations(scanned: &ScannedInputs, document: &Document, model: &ClusterModel<'_>) -> Vec<String> {
    [
        of_bootstrap(document, &scanned.bootstrap(document, model)),
        of_follow(document, scanned),
        of_assistant_format(document),
        of_totals(document),
        of_data_and_fix(document),
    ]
    .concat()
}

/// Checks that the screen, JSON, `incidents`, the Nagios line, the ticket and the post-mortem have one verdict, one first cause
/// and one state of the data. `select` analyzes the evidence again for the incident with a number.
pub(crate) fn of_formats(document: &Document, select: impl FnOnce(usize) -> Document) -> Vec<String> {
    let mut problems = Vec::new();
    let mut require = |holds: bool, problem: &str| problems.extend((!holds).then(|| problem.to_owned()));
    let as_json = |text: String| serde_json::from_str::<Value>(&text).expect("JSON");
    let as_ticket =
        |own: &Document| render(|out| ticket::print::write(out, &Ticket::new(own.clone(), Vec::new(), Vec::new())));
    let (screen, ticket) = (render(|out| screen::write(out, document, WIDE)), letters(&as_ticket(document)));
    let (json, nagios) =
        (as_json(render(|out| json::write(out, document))), render(|out| nagios::write(out, document)));

    let (label, is_failure) = (document.headline.label.as_str(), json["verdict"] == "failure");
    let beginning = String::from_iter(letters(&document.headline.text).chars().take(COMPARED_LETTERS));
    let headline = letters(label) + &beginning;
    require(
        letters(&screen).starts_with(&headline) && ticket.starts_with(&headline),
        "the ticket has another headline",
    );
    require(screen.starts_with("FAILURE") == is_failure, "JSON has another verdict");
    require(
        nagios.starts_with("GALERA CRITICAL") == is_failure || document.is_cluster_down(),
        "Nagios has another state",
    );
    require(letters(&nagios).contains(&beginning) || !document.is_fully_read(), "Nagios has another headline");

    let (data, answer) = (section(&screen, "DATA"), &json["data_summary"]["answer"]);
    require(ticket.contains(&letters(&data)), "the ticket has another DATA");
    let denies_loss = data.contains("No sign of a") || data.contains("None lost");
    require(!denies_loss || answer == "none-lost", "only the screen denies a loss");

    // An open warning can follow an incident that is over, and is then no part of its story.
    let is_about_incident = |first: &&Diagnosis| first.effect.is_some() || first.is_resolved();
    let first = document.headline_diagnosis().filter(is_about_incident).filter(|_| !document.leads_with_incidents());
    let Some((first, incident)) = first.zip(document.headline_incident()) else { return problems };
    let listed = &as_json(render(|out| incidents::write_json(out, document)))["incidents"][incident.number - 1];
    let names_action = incident.root.is_none() && document.headline.text.starts_with(&incident.title);
    require(listed["rule"] == *first.rule || names_action, &format!("incidents has the root {}", listed["rule"]));
    require(listed["is_open"] == is_failure || !is_failure, "incidents does not list the failure as open");

    // The summary of a closed incident also covers the present.
    let listed_answer = listed["data"]["answer"].as_str().unwrap_or("unknown");
    let has_later_doubt = !incident.is_open && answer == "unknown" && listed_answer == "none-lost";
    require(answer == listed_answer || has_later_doubt, &format!("incidents has the data answer {listed_answer}"));

    let selected = select(incident.number);
    let own = selected.selected_incident();
    let rule = own.and_then(|own| selected.root_cause_of(own)).map(|root| root.rule.as_str());
    require(rule == listed["rule"].as_str(), &format!("the post-mortem has the root {rule:?}"));
    let own_answer = own.map(|own| own.data_answer());
    require(own_answer == Some(incident.data_answer()), &format!("the post-mortem has the data answer {own_answer:?}"));
    require(letters(&as_ticket(&selected)).contains(&letters(&incident.title)), "the post-mortem has another title");
    problems
}

fn render(write: impl FnOnce(&mut Vec<u8>) -> io::Result<()>) -> String {
    let mut out = Vec::new();
    write(&mut out).expect("in memory");
    String::from_utf8(out).expect("text")
}

/// Reduces text to its letters and digits, so that line breaks and punctuation do not matter.
fn letters(text: &str) -> String {
    text.chars().filter(|character| character.is_alphanumeric()).collect()
}

/// Checks that `bootstrap` omits no step of the runbook, and names only the node that the runbook bootstraps at once.
fn of_bootstrap(document: &Document, answer: &BootstrapAnswer) -> Vec<String> {
    let mut problems = Vec::new();
    let planned = document.plan.as_ref().map_or(&[][..], |plan| &plan.steps);

    let printed = render(|out| bootstrap::write(out, answer, WIDE));
    let runbook = render(|out| runbook::write_text(out, document.plan.as_ref(), WIDE));
    if runbook.split_once("\nSTEPS").is_some_and(|(_, steps)| !printed.contains(steps)) {
        problems.push("bootstrap does not print all steps of the runbook".to_owned());
    }
    if answer.plan != document.plan {
        problems.push("the JSON of bootstrap has another plan".to_owned());
    }

    let advised = document.bootstrap.as_ref().and_then(|advice| advice.node.as_ref());
    let decided = answer.decision.bootstrap.clone();
    if advised.is_some() && advised != decided.as_ref() {
        problems.push(format!("only the report advises a bootstrap of {advised:?}"));
    }

    let Some(node) = &decided else { return problems };
    let first = planned.iter().find(|step| matches!(step.action, Action::Bootstrap | Action::Decide));
    if !first.is_some_and(|step| step.action == Action::Bootstrap && step.nodes == std::slice::from_ref(node)) {
        problems.push(format!("bootstrap names {node}, but the runbook does not bootstrap it without a decision"));
    }
    if answer.steps != planned {
        problems.push("the steps of bootstrap are not those of the runbook".to_owned());
    }
    problems
}

/// Compares the verdict, the states, the first cause and FIX of `follow` at the end of the logs. It cannot read archives.
fn of_follow(document: &Document, scanned: &ScannedInputs) -> Vec<String> {
    let mut problems = Vec::new();
    if !scanned.discovered.is_empty() {
        return problems;
    }

    let mut tracker = IncidentTracker::default();
    let analysis = scanned.follow_analysis(&scanner().table, tracker.horizon());
    let log_end = scanned.logs.iter().filter_map(Log::end_time).max();
    let mut input = tracker_input(&analysis, log_end, log_end.unwrap_or_default());
    input.is_final = true;
    tracker.update(&input);

    if tracker.has_failure() != (document.verdict == Verdict::Failure) {
        problems.push(format!("follow does not have the verdict {:?}", document.verdict));
    }
    for status in &document.now {
        let printed = analysis.document.now.iter().find(|own| own.node == status.node);
        if printed.map(|own| own.describe(None)) != Some(status.describe(None)) {
            problems.push(format!("follow prints another state of {}", status.node));
        }
    }

    let Some(first) = document.headline_diagnosis().filter(|_| document.is_open_failure()) else { return problems };
    let failures = Vec::from_iter(analysis.incidents.iter().filter(|incident| incident.level == Level::Failure));
    let Some(own) = failures.iter().find(|incident| incident.status.diagnosis_id == first.id) else {
        let rules = Vec::from_iter(failures.iter().map(|incident| &incident.status.rule));
        problems.push(format!("follow has the causes {rules:?} instead of {}", first.rule));
        return problems;
    };
    if own.status.title != first.title {
        problems.push(format!("follow has the title '{}' instead of '{}'", own.status.title, first.title));
    }
    let causes = |document: &Document| Vec::from_iter(document.causes.iter().map(|cause| cause.statement.clone()));
    if causes(&analysis.document) != causes(document) {
        problems.push(format!(
            "follow has the causes {:?} instead of {:?}",
            causes(&analysis.document),
            causes(document)
        ));
    }
    let (followed, fix) = (own.details.fix.as_ref().map(|fix| &fix.text), document.fix.as_ref().map(|fix| &fix.text));
    if followed != fix {
        problems.push(format!("follow has the FIX {followed:?} instead of {fix:?}"));
    }
    problems
}

/// Compares the verdict, the states, the causes, DATA and FIX of the assistant format after it has been truncated.
fn of_assistant_format(document: &Document) -> Vec<String> {
    let mut problems = Vec::new();
    let answer: Value = serde_json::from_str(&render(|out| brief::write(out, document))).expect("JSON");
    let screen = render(|out| screen::write(out, document, WIDE));
    let text_of = |value: &Value| letters(value.as_str().unwrap_or_default());
    let joined = |key: &str| String::from_iter(answer[key].as_array().into_iter().flatten().map(text_of));

    let headline = letters(&format!("{} {}", document.headline.label.as_str(), document.headline.text));
    if answer["verdict"] != serde_json::json!(document.verdict) || text_of(&answer["headline"]) != headline {
        problems.push(format!("the assistant has the headline {}", answer["headline"]));
    }
    let (status, now) = (letters(&section(&screen, "STATUS")), answer["now"].as_str().unwrap_or_default());
    // The screen may name the serving nodes only in its sentence about the service.
    let is_serving = |group: &str| {
        let mut names = group.split(": ").next().unwrap_or_default().split(", ");
        names.all(|name| document.now.iter().any(|node| node.node.name() == name && node.is_plainly_serving()))
    };
    if !status.is_empty() && !now.split("; ").all(|group| status.contains(&letters(group)) || is_serving(group)) {
        problems.push(format!("the assistant has the states '{now}'"));
    }

    // The first sentence of the only cause may be left to the headline.
    let is_listed = |statement: &str| {
        let rest = statement.split_once(". ").map_or("", |(_, rest)| rest);
        joined("causes").contains(&letters(if document.causes.len() == 1 { rest } else { statement }))
    };
    if !document.leads_with_incidents() && !document.causes.iter().all(|cause| is_listed(&cause.statement)) {
        problems.push(format!("the assistant has the causes {}", answer["causes"]));
    }
    if !joined("data").starts_with(&letters(&section(&screen, "DATA"))) {
        problems.push(format!("the assistant has the data {}", answer["data"]));
    }

    let (given, shown) = (text_of(&answer["fix"]["text"]), letters(&section(&screen, "FIX")));
    let items = Vec::from_iter(document.fix.iter().flat_map(|fix| &fix.items).map(|item| letters(&item.text)));
    let has_pause = document.fix.as_ref().is_some_and(|fix| fix.pause.is_some()) && shown.contains("therunbook");
    let is_on_screen = has_pause || items.first().is_some_and(|first| shown.contains(first));
    let is_complete = if is_on_screen { items.iter().all(|item| given.contains(item)) } else { given == shown };
    if !is_complete {
        problems.push(format!(
            "the assistant has the FIX {}, and the screen '{}'",
            answer["fix"]["text"],
            section(&screen, "FIX").trim()
        ));
    }
    problems
}

/// Returns the rows of the first screen under `label`, without that label.
fn section(screen: &str, label: &str) -> String {
    let mut rows = screen.lines().skip_while(|row| !row.starts_with(&format!("{label} ")));
    let Some(first) = rows.next() else { return String::new() };

    first[label.len()..].to_owned() + &String::from_iter(rows.take_while(|row| row.starts_with(' ')))
}

/// Checks that the totals are the sums of the listed incidents, and that an open failure is among them.
fn of_totals(document: &Document) -> Vec<String> {
    let mut problems = Vec::new();
    let Some(totals) = &document.totals else { return problems };

    let has_open_failure = document.incidents.iter().any(|own| own.is_open && own.kind == IncidentKind::Failure);
    if document.verdict == Verdict::Failure && !has_open_failure {
        problems.push("incidents does not list the open failure".to_owned());
    }

    // The totals say so if they leave out a period.
    let is_partial = totals.gaps.iter().any(|gap| gap.contains("exclude that period") || gap.contains("discarded"));
    if is_partial {
        return problems;
    }

    let periods = document.incidents.iter().flat_map(|own| own.cluster_outages.iter().chain(&own.blocked_commits));
    let seconds: i64 = periods.map(|period| period.seconds).sum();
    if let Some(cluster) = totals.cluster.filter(|cluster| cluster.down_seconds != seconds) {
        problems.push(format!(
            "the cluster was down for {}s in the totals, and {seconds}s in the rows",
            cluster.down_seconds
        ));
    }
    for total in &totals.nodes {
        let outages = document.incidents.iter().flat_map(|own| &own.outages).filter(|outage| outage.node == total.node);
        let (listed, counted) = (outages.count(), total.availability.outages);
        if listed != counted {
            problems.push(format!("{} has {counted} outages in the totals, and {listed} in the rows", total.node));
        }
    }
    problems
}

/// Checks that FIX gives up no data if DATA says that none is lost, and that no step names its place twice.
fn of_data_and_fix(document: &Document) -> Vec<String> {
    let mut problems = Vec::new();
    let statements = Vec::from_iter(document.data.iter().flat_map(|data| data.current()));
    let none_lost = statements.iter().find(|statement| statement.answer == DataAnswer::NoneLost);

    for item in document.fix.iter().flat_map(|fix| &fix.items) {
        if let Some(statement) = none_lost.filter(|_| matches!(item.action, Action::Decide | Action::Merge)) {
            // FIX offers no `--keep` for a bootstrap by an operator, so only the step has that node.
            let step = document.plan.iter().flat_map(|plan| &plan.steps).find(|step| step.text == item.text);
            let kept = item.recommended.as_ref().or_else(|| step?.recommended.as_ref());
            let keeps_all = kept.is_some_and(|node| statement.text.contains(node.name()));
            if !keeps_all || item.text.contains("continue without") {
                problems.push(format!("DATA says '{}', and FIX '{}'", statement.text, item.text));
            }
        }

        let Some((_, instruction)) = item.text.strip_prefix("On ").and_then(|text| text.split_once(": ")) else {
            continue;
        };
        let first_sentence = instruction.split(". ").next().unwrap_or_default();
        let is_place = |node: &NodeId| {
            first_sentence.starts_with(&format!("On {node}")) || first_sentence.contains(&format!(" on {node} "))
        };
        if item.nodes.iter().any(is_place) {
            problems.push(format!("a step names its place twice: {}", item.text));
        }
    }
    problems
}
