//! Builds the documentation pages for rules, configuration checks, stall causes and events.

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_document::run_on_label;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::line_prefix::parse_line_prefix;
use galera_rca_report::explain::rule::{self, RelatedMessage};
use galera_rca_report::labels::severity_name;
use galera_rca_rules::placeholder::{TemplateSegment, generic_title, parse_template, push_fallback};
use galera_rca_rules::schema::{Alternative, Blame, CommandClass, Remedy, Role, Rule, RunOn, Source, Verify};
use galera_rca_rules::table::{MatchId, RuleTable};
use galera_rca_rules::tables::stall::{StallRule, StallRuleSet};
use galera_rca_rules::tables::{ConfigCheck, Normality, config_checks, event_description};
use galera_rca_text::fill;

use super::article::{Article, ArticleItem, ArticleKind, ArticleLink, slug};
use super::lists::EVENTS_AREA;

/// Maximum length of a log message in a page title or list.
const MAX_MESSAGE_CHARS: usize = 110;

/// Returns all reference pages, sorted by path. A configuration check with the same id as a rule detects the same
/// cause, so only the rule gets a page.
pub(crate) fn articles(table: &RuleTable, stalls: &StallRuleSet) -> Vec<Article> {
    let mut articles: Vec<Article> = config_checks().into_iter().map(config_check_article).collect();
    articles.extend(stalls.stall.iter().map(stall_article));
    articles.extend((0..table.rules.len()).map(MatchId::new).filter_map(|subject| rule_article(table, subject)));
    articles.extend(Event::KINDS.iter().filter_map(|(kind, _)| event_article(table, kind)));
    let mut by_path = BTreeMap::new();
    by_path.extend(articles.into_iter().map(|article| (article.path.clone(), article)));
    by_path.into_values().collect()
}

fn rule_article(table: &RuleTable, subject: MatchId) -> Option<Article> {
    let (rule, meaning) = (&table.rule(subject)?.rule, rule::rule_meaning(table, subject, &[])?);
    let render = |text: &str| render_rule_text(text, rule.blame);
    let kind = match rule.role {
        Role::Cause => ArticleKind::Cause,
        Role::Symptom => ArticleKind::Symptom,
        Role::Context => ArticleKind::Context,
        Role::Benign => ArticleKind::Harmless,
    };
    let badge = if kind == ArticleKind::Harmless { "harmless" } else { severity_name(rule.severity) };
    let mut page =
        Article { kind, badge, ..base_article(&rule.id, meaning.title, &rule.area, render(&rule.diagnosis.cause)) };
    page.message = rule.examples.first().map(|example| first_message(&example.log)).unwrap_or_default();
    let (mut first, mut others) = (message_variants(rule), Vec::new());
    others.extend(first.drain(first.len().min(2)..));
    if !meaning.needs.is_empty() {
        first.push(ArticleItem::Text(format!(
            "This line alone does not confirm the diagnosis. It also requires: {}.",
            meaning.needs.join("; ")
        )));
    }
    page.add_section("The message", first);
    page.add_section(
        "What it means",
        vec![ArticleItem::Text(render(&rule.diagnosis.why)), ArticleItem::Text(render(&rule.diagnosis.impact))],
    );
    add_resolution_sections(&mut page, (&rule.verify, &rule.remedy, &rule.alternatives), rule.blame);
    page.add_section("Causes and earlier messages", related_items(&meaning.before, meaning.more_before));
    page.add_section("Consequences", related_items(&meaning.after, meaning.more_after));
    page.add_section("Message variants", others);
    let events: BTreeSet<&String> = rule.matches.iter().filter_map(|pattern| pattern.event.as_ref()).collect();
    let event = |kind: &String| ArticleLink {
        target: format!("{EVENTS_AREA}/{kind}"),
        title: format!("Event: {kind}"),
        ..ArticleLink::default()
    };
    let applies =
        rule.applies.iter().flat_map(|applies| [("Server", &applies.server), ("Provider", &applies.provider)]);
    let applies =
        applies.filter_map(|(part, releases)| Some(ArticleItem::Text(format!("{part}: {}", releases.as_ref()?))));
    let links = rule.sources.iter().map(source_link).chain(events.into_iter().map(event)).collect();
    page.add_section("Versions and sources", applies.chain([ArticleItem::Links(links)]).collect());
    Some(page)
}

fn config_check_article(check: &ConfigCheck) -> Article {
    let render = |text: &str| render_rule_text(text, Blame::Own);
    let base = base_article(&check.id, render(&check.title), &check.category, render(&check.cause));
    let mut page = Article { kind: ArticleKind::ConfigCheck, badge: severity_name(check.severity), ..base };
    page.add_section(
        "What it means",
        vec![ArticleItem::Text(render(&check.why)), ArticleItem::Text(render(&check.impact))],
    );
    add_resolution_sections(&mut page, (&check.verify, &[], &[]), Blame::Own);
    let paste = |text: &str| ArticleItem::Command(String::new(), render_command(text), Vec::new());
    let step = ArticleItem::Steps(vec![(render(&check.step), check.risk)]);
    page.add_section("How to fix it", vec![step, paste(&check.fix), paste(&check.command)]);
    page.add_section("Sources", vec![ArticleItem::Links(check.sources.iter().map(source_link).collect())]);
    page
}

fn stall_article(stall: &StallRule) -> Article {
    let render = |text: &str| render_rule_text(text, Blame::Own);
    let base = base_article(&stall.id, generic_title(&stall.title), &stall.category, render(&stall.cause));
    let mut page = Article { kind: ArticleKind::Stall, badge: severity_name(stall.severity), ..base };
    page.add_section("What it means", vec![ArticleItem::Text(render(&stall.why))]);
    page.add_section(
        "Example output from the nodes",
        stall.example.iter().map(|(node, rows)| ArticleItem::Log(rows.clone(), node.clone())).collect(),
    );
    add_resolution_sections(&mut page, (&stall.verify, &stall.remedy, &stall.alternative), Blame::Own);
    page.add_section("What to avoid", vec![ArticleItem::Text(render(&stall.avoid))]);
    page.add_section("Sources", vec![ArticleItem::Links(stall.source.iter().map(source_link).collect())]);
    page
}

fn event_article(table: &RuleTable, kind: &str) -> Option<Article> {
    let text = event_description(kind)?;
    let mut page = Article {
        path: format!("{EVENTS_AREA}/{kind}"),
        kind: ArticleKind::Event,
        badge: if text.normal == Normality::Yes { "harmless" } else { "" },
        message: first_message(&text.example),
        ..base_article(kind, format!("Event: {kind}"), EVENTS_AREA, text.description.clone())
    };
    page.add_section("The message", vec![ArticleItem::Log(text.example.clone(), String::new())]);
    let normal = galera_rca_report::explain::print::describe_normality(text.normal);
    page.add_section(
        "Is it normal?",
        vec![ArticleItem::Text(format!("{}{}.", normal[..1].to_uppercase(), &normal[1..]))],
    );
    page.add_section("Logged by", vec![ArticleItem::Text(text.by.clone())]);
    page.add_section("What to check before this line", vec![ArticleItem::Text(text.before.clone())]);
    page.add_section("What to check after this line", vec![ArticleItem::Text(text.after.clone())]);
    let subjects: BTreeSet<MatchId> =
        table.events.iter().filter(|signature| signature.kind == kind).map(|signature| signature.match_id).collect();
    let link = |rule: &Rule| rule_link(&rule.id, generic_title(&rule.title));
    let matching_rules =
        subjects.iter().filter_map(|subject| table.rule(*subject)).map(|compiled| link(&compiled.rule));
    page.add_section("Causes, with checks and fixes", vec![ArticleItem::Links(matching_rules.collect())]);
    let dependent_ids = rule::dependent_rules(table, &subjects);
    let dependent_links = table
        .rules
        .iter()
        .filter(|compiled| dependent_ids.contains(&compiled.rule.id))
        .map(|compiled| link(&compiled.rule));
    page.add_section("Rules that use it as evidence", vec![ArticleItem::Links(dependent_links.collect())]);
    Some(page)
}

/// Returns a page without sections at the path for the rule `id`. A rule without an area is listed under `own`.
fn base_article(id: &str, title: String, area: &str, lead: String) -> Article {
    let ArticleLink { target: path, title, .. } = rule_link(id, title);
    Article { path, title, area: if area.is_empty() { "own" } else { area }.to_owned(), lead, ..Article::default() }
}

fn rule_link(id: &str, title: String) -> ArticleLink {
    ArticleLink { target: format!("rules/{}", slug(id)), title, ..ArticleLink::default() }
}

/// Adds the sections on how to confirm the cause, how to fix it and what else it could be.
fn add_resolution_sections(
    page: &mut Article,
    (checks, remedies, alternatives): (&[Verify], &[Remedy], &[Alternative]),
    blame: Blame,
) {
    let render = |text: &str| render_rule_text(text, blame);
    let check = |verify: &Verify| {
        let effect = if verify.class == CommandClass::ReadOnly { "read-only" } else { "not read-only" };
        let answers =
            ["Confirmed if", "Ruled out if"].into_iter().zip(verify.outcomes()).filter(|outcome| !outcome.1.is_empty());
        let answers = answers.map(|(lead, text)| (lead, render(&format!(" {text}")).trim().to_owned())).collect();
        ArticleItem::Command(
            format!("On {} ({effect}):", describe_location(verify.on)),
            render_command(&verify.run),
            answers,
        )
    };
    let alternative_item = |alternative: &Alternative| match &alternative.check {
        Some(run) => ArticleItem::Command(
            format!("{} On {}:", render(&alternative.cause), describe_location(alternative.on)),
            render_command(run),
            Vec::new(),
        ),
        None => ArticleItem::Text(render(&alternative.cause)),
    };
    page.add_section("How to check it", checks.iter().map(check).collect());
    page.add_section(
        "How to fix it",
        vec![ArticleItem::Steps(remedies.iter().map(|remedy| (render(&remedy.text()), remedy.risk)).collect())],
    );
    page.add_section("Other possible causes", alternatives.iter().map(alternative_item).collect());
}

/// Returns a rule's example logs, followed by the literals that it matches and that no example contains.
fn message_variants(rule: &Rule) -> Vec<ArticleItem> {
    let is_new = |text: &&String| !rule.examples.iter().any(|example| example.log.contains(*text));
    let texts: Vec<String> =
        rule.matches.iter().flat_map(|pattern| pattern.literals()).filter(is_new).cloned().collect();
    let examples = rule.examples.iter().map(|example| {
        ArticleItem::Log(example.log.clone(), example.origin.as_ref().map(ToString::to_string).unwrap_or_default())
    });
    examples
        .chain([ArticleItem::Log(texts.join("\n"), "fragments of other messages with the same meaning".to_owned())])
        .collect()
}

fn related_items(messages: &[RelatedMessage], more: usize) -> Vec<ArticleItem> {
    let links =
        ArticleItem::Links(messages.iter().map(|message| rule_link(&message.rule, message.title.clone())).collect());
    let more = (more > 0).then(|| {
        ArticleItem::Text(format!("There are {more} more. Analyze the complete logs to find out which one applies."))
    });
    std::iter::once(links).chain(more).collect()
}

/// Returns the link for a source reference. Source files are named but not linked, because they move between releases.
fn source_link(source: &Source) -> ArticleLink {
    let location =
        [source.repo.as_deref(), source.path.as_deref()].into_iter().flatten().collect::<Vec<_>>().join(": ");
    let page = source.page.as_deref().unwrap_or_default();
    let is_url_safe = |byte: u8| byte.is_ascii_graphic() && !b"<>\"\\`".contains(&byte);
    ArticleLink {
        target: if page.starts_with("https://") && page.bytes().all(is_url_safe) { page } else { "" }.to_owned(),
        title: if location.is_empty() { page.trim_start_matches("https://").to_owned() } else { location },
        note: source.text.clone().unwrap_or_default(),
        badge: "",
    }
}

/// Returns the message of the first line of `log` without its prefix, truncated at a word boundary.
fn first_message(log: &str) -> String {
    let line = log.trim_start().lines().next().unwrap_or_default();
    let message =
        parse_line_prefix(line.as_bytes()).map_or(line.into(), |prefix| String::from_utf8_lossy(prefix.message));
    let truncated = message.char_indices().nth(MAX_MESSAGE_CHARS).map(|(at, _)| &message[..at]);
    truncated
        .map_or(message.to_string(), |start| format!("{} …", start.rsplit_once(' ').map_or(start, |(words, _)| words)))
}

/// Renders rule text without values from a log. A placeholder becomes its fallback text, a generic node name, or
/// `<name>`.
fn render_rule_text(template: &str, blame: Blame) -> String {
    let mut out = String::new();
    for piece in parse_template(template) {
        match piece {
            TemplateSegment::Text(text) => out.push_str(text),
            TemplateSegment::Placeholder { fallback: Some(words), .. } => push_fallback(&mut out, words),
            TemplateSegment::Placeholder { name: "observers", .. } => push_fallback(&mut out, "this node"),
            TemplateSegment::Placeholder { name, .. } => {
                push_fallback(&mut out, &rule::generic_node_name(name, blame).unwrap_or(format!("<{name}>")))
            }
        }
    }
    out
}

fn render_command(template: &str) -> String {
    fill::fill_command(template, &|_| None).text
}

fn describe_location(on: RunOn) -> String {
    let article = if matches!(on, RunOn::Peer | RunOn::Donor | RunOn::Joiner) { "the " } else { "" };
    format!("{article}{}", run_on_label(on))
}
