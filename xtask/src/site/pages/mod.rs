//! Generates the static documentation site, with an HTML and a Markdown page for each rule and event.
//!
//! The content of each page is first built as an [`Article`] and then rendered in both formats. This module performs no
//! IO.

mod article;
mod html;
mod lists;
mod markdown;
mod reference;

use article::Article;
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tables::stall::StallRuleSet;

/// The file name of the in-browser analyzer, which is placed next to `index.html`.
pub(crate) const ANALYZER_PAGE: &str = "galera-rca.html";

/// Settings that depend on how the site is deployed.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SiteOptions<'a> {
    /// Whether [`ANALYZER_PAGE`] will be deployed. The search form needs it.
    pub has_analyzer: bool,
    /// The URL at which the site is published, ending in a slash.
    pub base_url: Option<&'a str>,
}

/// Returns the relative path and contents of each file of the site. `table` must have been loaded with its rule text
/// and examples.
pub(crate) fn generate_files(
    table: &RuleTable,
    stalls: &StallRuleSet,
    options: SiteOptions<'_>,
) -> Vec<(String, String)> {
    let reference_pages = reference::articles(table, stalls);
    let areas = lists::area_pages(&reference_pages);
    let (home, terms) = (lists::home_page(&areas), lists::glossary_page(&reference_pages));
    let articles: Vec<&Article> = [&home, &terms].into_iter().chain(&areas).chain(&reference_pages).collect();
    let mut files = vec![
        ("llms.txt".to_owned(), markdown::render_llms_txt(&home, options)),
        ("site.css".to_owned(), include_str!("site.css").to_owned()),
        ("site.js".to_owned(), include_str!("site.js").to_owned()),
    ];
    files.extend(options.base_url.map(|base| ("sitemap.xml".to_owned(), html::render_sitemap(&articles, base))));
    for article in articles {
        files.push((format!("{}.html", article.path), html::render_page(article, options)));
        files.push((format!("{}.md", article.path), markdown::render_page(article)));
    }
    files
}
