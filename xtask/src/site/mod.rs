//! `cargo xtask site`: writes a static website with a page for every known message.

mod pages;

use std::fs;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use clap::Args;
use galera_rca::{RuleDirArgs, load_rule_table, load_stall_rules};
use galera_rca_document::printable::printable;
use pages::ANALYZER_PAGE;

use crate::output::{EXIT_OK, print_message, write_file};

/// Limits how much of the browser analyzer page is read. The real page is far smaller.
const MAX_ANALYZER_PAGE_BYTES: u64 = 32 << 20;

/// The options of `site`.
#[derive(Debug, Args)]
#[command(after_help = "Exit status: 0 the site is written, 2 wrong usage or a file that could not be written.\n\n\
                        Example:\n  cargo xtask site public --page galera-rca.html --base-url https://docs.example.org/galera")]
pub(crate) struct SiteArgs {
    /// Where to write: a new or empty directory, or one with an earlier site, whose pages are replaced.
    #[arg(value_name = "DIR")]
    pub directory: PathBuf,
    /// The in-browser analyzer, galera-rca.html, which the search box needs.
    #[arg(long, value_name = "FILE")]
    pub page: Option<PathBuf>,
    /// Where the site will be published: adds sitemap.xml and canonical links.
    #[arg(long, value_name = "URL", value_parser = parse_base_url)]
    pub base_url: Option<String>,
    #[command(flatten)]
    pub rules: RuleDirArgs,
}

/// Writes the site. Without `--page`, reuses the analyzer page of an earlier site in the same directory.
///
/// # Errors
/// The directory contains unrelated files, the analyzer page or the rules are invalid, or a file cannot be written.
pub(crate) fn run(options: &SiteArgs) -> Result<u8> {
    let directory = &options.directory;
    ensure!(
        is_safe_to_overwrite(directory),
        "{} has other files, which could be replaced; give a new or empty folder",
        directory.display()
    );
    let existing_page = Some(directory.join(ANALYZER_PAGE)).filter(|path| path.is_file());
    let analyzer_page = options.page.clone().or(existing_page).as_deref().map(read_analyzer_page).transpose()?;
    let (table, stalls) = (load_rule_table(&options.rules)?, load_stall_rules(&options.rules)?);
    let site_options =
        pages::SiteOptions { has_analyzer: analyzer_page.is_some(), base_url: options.base_url.as_deref() };
    let mut files = pages::generate_files(&table, &stalls, site_options);
    files.extend(analyzer_page.map(|page| (ANALYZER_PAGE.to_owned(), page)));
    for (name, text) in &files {
        let path = directory.join(name);
        write_file(&path, text.as_bytes())?;
    }
    if !site_options.has_analyzer {
        print_message(&format!(
            "the site has no search box: give --page {ANALYZER_PAGE}, of a release or made by scripts/page"
        ));
    }
    let page_count = files.iter().filter(|(name, _)| name.ends_with(".html")).count();
    let index_path = printable(directory.join("index.html").as_os_str().as_encoded_bytes());
    writeln!(io::stdout().lock(), "{page_count} pages; begin with {index_path}")?;
    Ok(EXIT_OK)
}

/// Returns whether the directory holds an earlier site, or nothing except hidden files such as `.git` and the analyzer
/// page. Any other directory could have an `index.html` that must not be overwritten.
fn is_safe_to_overwrite(directory: &Path) -> bool {
    let is_earlier_site = read_prefix(&directory.join("llms.txt"), 13).is_ok_and(|start| start == "# galera-rca\n");
    let mut names = directory.read_dir().into_iter().flatten().flatten().map(|entry| entry.file_name());
    is_earlier_site || names.all(|name| name == ANALYZER_PAGE || name.as_encoded_bytes().starts_with(b"."))
}

/// Reads the browser analyzer page and verifies that it is one, so that a log named by mistake is not published.
fn read_analyzer_page(path: &Path) -> Result<String> {
    let page = read_prefix(path, MAX_ANALYZER_PAGE_BYTES)
        .with_context(|| format!("cannot read the page {}", path.display()))?;
    let is_html = page.get(..14).is_some_and(|start| start.eq_ignore_ascii_case("<!doctype html"));
    ensure!(
        is_html && page.contains("WebAssembly"),
        "{} is not the judging page; scripts/page makes that",
        path.display()
    );
    Ok(page)
}

fn read_prefix(path: &Path, max_bytes: u64) -> io::Result<String> {
    io::read_to_string(fs::File::open(path)?.take(max_bytes))
}

/// Parses `--base-url` and makes it end with one slash. Only characters that need no escaping in HTML or XML are
/// allowed.
fn parse_base_url(text: &str) -> Result<String, &'static str> {
    let rest = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://")).unwrap_or_default();
    let is_plain =
        !rest.is_empty() && rest.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._~%:/".contains(&byte));
    is_plain
        .then(|| format!("{}/", text.trim_end_matches('/')))
        .ok_or("give an address such as https://docs.example.org/galera")
}
