//! Checks the links and the tables of the Markdown pages, and the names of pages in other files.

use std::fs;
use std::path::{Path, PathBuf};

use regex::Regex;

use crate::support::repo_root;

/// A longer cell is a paragraph, and belongs below its table.
const MAX_WORDS_PER_CELL: usize = 40;

/// What `packaging/build` installs as the manual.
const INSTALLED_PATHS: [&str; 5] = ["README.md", "SECURITY.md", "docs", "schemas", "contrib"];

/// The README also introduces the source tree, so it may link to these files.
const FILES_FOR_CONTRIBUTORS: [&str; 4] = ["ARCHITECTURE.md", "CHANGELOG.md", "CONTRIBUTING.md", "LICENSE"];

fn files_below(path: &Path) -> Vec<PathBuf> {
    if !path.is_dir() {
        return vec![path.to_owned()];
    }
    fs::read_dir(path).expect("a directory").flat_map(|entry| files_below(&entry.expect("an entry").path())).collect()
}

fn pages_below(names: &[&str]) -> Vec<PathBuf> {
    let files = names.iter().flat_map(|name| files_below(&repo_root().join(name)));
    files.filter(|path| path.extension().is_some_and(|extension| extension == "md")).collect()
}

/// Returns the pages for users, which are all installed ones except for `contrib` and `docs/internals`.
pub(super) fn user_pages() -> Vec<PathBuf> {
    let mut pages = pages_below(&["README.md", "SECURITY.md", "docs"]);
    pages.retain(|page| !page.starts_with(repo_root().join("docs/internals")));
    pages
}

fn all_pages() -> Vec<PathBuf> {
    [pages_below(&INSTALLED_PATHS), pages_below(&FILES_FOR_CONTRIBUTORS), pages_below(&["samples", "tests"])].concat()
}

/// Returns the text of a page without its code blocks.
fn prose_of(page: &Path) -> String {
    fs::read_to_string(page).expect("UTF-8").split("\n```").step_by(2).collect()
}

/// Returns the file and the anchor of each relative link. The anchor is empty if the link has none.
fn links_of(page: &Path) -> Vec<(PathBuf, String)> {
    let link = Regex::new(r"\]\(([\w./-]*)(?:#([^)]+))?\)").expect("a regex");
    let mut links = Vec::new();
    for captures in link.captures_iter(&prose_of(page)) {
        let target = if captures[1].is_empty() { page.to_owned() } else { page.with_file_name(&captures[1]) };
        let Ok(target) = target.canonicalize() else {
            panic!("{} links to {}, which does not exist", page.display(), &captures[1]);
        };
        links.push((target, captures.get(2).map_or("", |anchor| anchor.as_str()).to_owned()));
    }
    links
}

/// Returns the anchors that GitHub gives to the headings of a page.
fn anchors_of(page: &Path) -> Vec<String> {
    let is_punctuation = |character: char| !character.is_alphanumeric() && !"-_ ".contains(character);
    let prose = prose_of(page);
    let headings = prose.lines().filter(|line| line.starts_with('#'));
    headings.map(|heading| heading.replace(is_punctuation, "").trim().to_lowercase().replace(' ', "-")).collect()
}

#[test]
fn every_link_leads_to_a_file_and_a_heading() {
    let mut checked = 0;
    for page in all_pages() {
        for (target, anchor) in links_of(&page) {
            let exists = anchor.is_empty() || anchors_of(&target).contains(&anchor);
            assert!(exists, "{} links to #{anchor}, which {} lacks", page.display(), target.display());
            checked += 1;
        }
    }
    assert!(checked >= 100, "only {checked} links were found");
}

#[test]
fn user_pages_link_only_to_installed_files() {
    let root = repo_root().canonicalize().expect("the repository");
    for page in user_pages() {
        let mut allowed = INSTALLED_PATHS.to_vec();
        if page == repo_root().join("README.md") {
            allowed.extend(FILES_FOR_CONTRIBUTORS);
        }
        for (target, _) in links_of(&page) {
            let is_allowed = allowed.iter().any(|name| target.starts_with(root.join(name)));
            assert!(is_allowed, "{} links to {}; state the fact in place", page.display(), target.display());
        }
    }
}

#[test]
fn table_cells_are_short() {
    for page in [pages_below(&INSTALLED_PATHS), pages_below(&FILES_FOR_CONTRIBUTORS)].concat() {
        let prose = prose_of(&page).replace(r"\|", "");
        for cell in prose.lines().filter(|line| line.trim_start().starts_with('|')).flat_map(|row| row.split('|')) {
            assert!(
                cell.split_whitespace().count() <= MAX_WORDS_PER_CELL,
                "{} has a long cell: {cell}",
                page.display()
            );
        }
    }
}

#[test]
fn pages_that_other_files_name_exist() {
    let page_name = Regex::new(r"\bdocs/[a-z/-]+\.md\b").expect("a regex");
    let directories = [
        ".github",
        "contrib",
        "crates",
        "packaging",
        "rules",
        "scripts",
        "src",
        "tests/live",
        "tests/suite",
        "tests/support",
    ];
    for path in directories.iter().flat_map(|name| files_below(&repo_root().join(name))) {
        let Ok(text) = fs::read_to_string(&path) else { continue };
        // The sources of rules name the pages of other projects.
        for line in text.lines().filter(|line| line.contains("docs/") && !line.contains("github.com")) {
            for name in page_name.find_iter(line) {
                assert!(repo_root().join(name.as_str()).exists(), "{} names {}", path.display(), name.as_str());
            }
        }
    }
}
