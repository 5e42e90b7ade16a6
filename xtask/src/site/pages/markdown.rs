//! Renders the pages of the documentation site as Markdown, and its `llms.txt` index.

use galera_rca_report::markdown::{code_block, escape_untrusted, risk_suffix};

use super::article::{Article, ArticleItem, ArticleKind, ArticleLink, escape_hidden};
use super::{SiteOptions, lists};

/// Renders the Markdown version of an article.
pub(crate) fn render_page(article: &Article) -> String {
    let mut blocks = vec![format!("# {}", escape_untrusted(&article.title)), escape_untrusted(&article.lead)];
    if article.kind != ArticleKind::List {
        let area = ArticleLink {
            badge: article.badge,
            note: article.kind.descriptions().0.to_owned(),
            ..lists::area_link(&article.area)
        };
        blocks.push(render_link(&area, article.relative_root()));
    }
    for (heading, items) in &article.sections {
        blocks.push(format!("## {}", escape_untrusted(heading)));
        blocks.extend(items.iter().flat_map(|entry| render_item(entry, article.relative_root())));
    }
    blocks.retain(|block| !block.is_empty());
    escape_hidden(&blocks.join("\n\n"))
}

/// Renders the index for AI assistants in the format of <https://llmstxt.org>: a name, a summary and lists of links to
/// Markdown pages.
pub(crate) fn render_llms_txt(home: &Article, options: SiteOptions<'_>) -> String {
    let lists =
        home.sections.iter().flat_map(|(_, items)| items).filter(|entry| matches!(entry, ArticleItem::Links(_)));
    let lists: String = lists.flat_map(|entry| render_item(entry, options.base_url.unwrap_or_default())).collect();
    escape_hidden(&format!(
        "# galera-rca\n\n> {}\n\nEach area lists its messages. Rules are documented in `rules/ID.md` and events \
         in `events/KIND.md`. A single line rarely proves a cause; `galera-rca LOG…` analyzes the logs of all \
         nodes.\n\n## Areas\n\n{lists}",
        home.lead
    ))
}

/// Renders an item as a list of Markdown blocks, some of which may be empty.
fn render_item(item: &ArticleItem, root: &str) -> Vec<String> {
    let join_lines = |lines: Vec<String>| lines.join("\n");
    match item {
        ArticleItem::Text(text) => vec![escape_untrusted(text)],
        ArticleItem::Log(log, caption) => vec![code_block(log.trim_end()), escape_untrusted(caption)],
        ArticleItem::Command(text, run, answers) => {
            let answers = answers.iter().map(|(lead, text)| format!("- {lead} {}", escape_untrusted(text)));
            vec![
                escape_untrusted(text),
                if run.is_empty() { String::new() } else { code_block(run) },
                join_lines(answers.collect()),
            ]
        }
        ArticleItem::Steps(steps) => {
            let steps = steps.iter().zip(1..).map(|((step, step_risk), number)| {
                format!("{number}. {}{}", escape_untrusted(step), risk_suffix(*step_risk))
            });
            vec![join_lines(steps.collect())]
        }
        ArticleItem::Links(links) => {
            vec![join_lines(links.iter().map(|entry| format!("- {}", render_link(entry, root))).collect())]
        }
    }
}

fn render_link(link: &ArticleLink, root: &str) -> String {
    let title = escape_untrusted(&link.title);
    let address = link.href(root, "md").map(|address| address.replace('(', "%28").replace(')', "%29"));
    let title = address.map_or(title.clone(), |address| format!("[{title}]({address})"));
    let badge = if link.badge.is_empty() { String::new() } else { format!(" ({})", link.badge) };
    format!("{title}{badge}{}{}", if link.note.is_empty() { "" } else { ": " }, escape_untrusted(&link.note))
}
