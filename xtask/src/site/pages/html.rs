//! Renders a page of the documentation site as HTML that is readable without JavaScript.

use galera_rca_report::labels::risk_class_and_label;
use maud::{DOCTYPE, Markup, html};

use super::article::{Article, ArticleItem, ArticleKind, ArticleLink, INDEX_PATH, escape_hidden, slug};
use super::{ANALYZER_PAGE, SiteOptions, lists};

/// Forbids loading anything from other sites. `file:` is allowed because a site opened from disk has no origin that
/// `'self'` could match.
const CONTENT_SECURITY_POLICY: &str =
    "default-src 'none'; style-src 'self' file:; script-src 'self' file:; img-src data:; base-uri 'none'";

/// Renders the complete HTML document for an article.
pub(crate) fn render_page(article: &Article, options: SiteOptions<'_>) -> String {
    let (root, is_home) = (article.relative_root(), article.path == INDEX_PATH);
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            (render_head(article, options))
            body class=(if is_home { "home" } else { "inner" }) {
                header {
                    a.brand href={ (root) "index.html" } { "galera-rca" }
                    nav aria-label="Site" {
                        @if options.has_analyzer { a href={ (root) (ANALYZER_PAGE) "#site" } { "Analyze logs" } }
                        a href={ (root) (lists::GLOSSARY_PATH) ".html" } { "Terms" }
                    }
                    @if options.has_analyzer && !is_home { (render_search_form(root, 1)) }
                }
                main {
                    (render_title(article))
                    @if options.has_analyzer && is_home { (render_search_form(root, 3)) (render_analyzer_link(root)) }
                    @if article.sections.len() > 2 {
                        nav.contents aria-label="On this page" {
                            @for (heading, _) in &article.sections { a href={ "#" (slug(heading)) } { (heading) } }
                        }
                    }
                    @for (heading, items) in &article.sections {
                        section { h2 id=(slug(heading)) { (heading) } @for entry in items { (render_item(entry, root)) } }
                    }
                    @if options.has_analyzer && article.kind < ArticleKind::ConfigCheck { (render_analyzer_link(root)) }
                }
                footer {
                    "Generated from the rules of galera-rca " (env!("CARGO_PKG_VERSION")) " · "
                    a href={ (root) (article.path) ".md" } { "View as Markdown" } " · "
                    a href={ (root) "llms.txt" } { "llms.txt" }
                }
            }
        }
    };
    escape_hidden(&page.into_string())
}

/// Renders `sitemap.xml` for search engines. `base` must end in a slash.
pub(crate) fn render_sitemap(articles: &[&Article], base: &str) -> String {
    let set = html! {
        urlset xmlns="http://www.sitemaps.org/schemas/sitemap/0.9" { @for article in articles { url { loc { (base) (article.path) ".html" } } } }
    };
    format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{}\n", set.into_string())
}

/// Renders the `head` element. The title starts with the log message, because that is what people search for.
fn render_head(article: &Article, options: SiteOptions<'_>) -> Markup {
    let Article { path, title, message, lead, .. } = article;
    let root = article.relative_root();
    html! {
        head {
            meta charset="utf-8";
            meta http-equiv="Content-Security-Policy" content=(CONTENT_SECURITY_POLICY);
            meta name="viewport" content="width=device-width, initial-scale=1";
            title { @if !message.is_empty() { (message) " – " } (title) " – MariaDB Galera" }
            meta name="description" content=(if lead.is_empty() { title } else { lead });
            @if let Some(base) = options.base_url { link rel="canonical" href={ (base) (path) ".html" }; }
            link rel="alternate" type="text/markdown" href={ (root) (path) ".md" };
            link rel="icon" href="data:,";
            link rel="stylesheet" href={ (root) "site.css" };
            script defer src={ (root) "site.js" } {}
        }
    }
}

/// Renders the breadcrumbs, heading, kind and introduction of a page.
fn render_title(article: &Article) -> Markup {
    let area = lists::area_link(&article.area);
    html! {
        @if article.kind != ArticleKind::List {
            p.crumbs {
                a href=[area.href(article.relative_root(), "html")] { (area.title) } " / "
                code { (article.path.rsplit('/').next().unwrap_or_default()) }
            }
        }
        h1 { (article.title) }
        @if article.kind != ArticleKind::List { p.kind { (render_badge(article.badge)) (article.kind.descriptions().0) } }
        @if !article.lead.is_empty() { p.lead { (article.lead) } }
    }
}

/// Renders the search form. Its text area has no `name`, so that browsers never submit the pasted log text.
fn render_search_form(root: &str, rows: u8) -> Markup {
    html! {
        form role="search" action={ (root) (ANALYZER_PAGE) } {
            textarea rows=(rows) required spellcheck="false" aria-label="Error log message" placeholder="Paste a log message" {}
            button type="submit" { "Explain" }
        }
    }
}

fn render_analyzer_link(root: &str) -> Markup {
    html! {
        p.invitation {
            a href={ (root) (ANALYZER_PAGE) "#site" } { "Find the root cause in your logs" }
            " Drop the logs of all nodes on the analyzer page. They are processed in your browser and never uploaded."
        }
    }
}

fn render_item(item: &ArticleItem, root: &str) -> Markup {
    html! {
        @match item {
            ArticleItem::Text(text) => p { (text) },
            ArticleItem::Log(lines, caption) => figure { pre { samp { (lines.trim_end()) } } @if !caption.is_empty() { figcaption { (caption) } } },
            ArticleItem::Command(text, run, answers) => div.check {
                @if !text.is_empty() { p { (text) } }
                @if !run.is_empty() { pre.command { code { (run) } } }
                @for (lead, text) in answers { p.answer { b { (lead) } " " (text) } }
            },
            ArticleItem::Steps(steps) => ol {
                @for (step, step_risk) in steps {
                    li { (step) @if let Some((class, label)) = risk_class_and_label(*step_risk) { " " span.badge.(class) { (label) } } }
                }
            },
            ArticleItem::Links(links) => ul.links { @for entry in links { (render_link(entry, root)) } },
        }
    }
}

fn render_link(link: &ArticleLink, root: &str) -> Markup {
    html! {
        li {
            @if let Some(address) = link.href(root, "html") { a href=(address) { (link.title) } } @else { (link.title) }
            " " (render_badge(link.badge))
            @if !link.note.is_empty() { small { (link.note) } }
        }
    }
}

fn render_badge(label: &str) -> Markup {
    html! { @if !label.is_empty() { span.badge.(label) { (label) } " " } }
}
