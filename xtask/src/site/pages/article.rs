//! Defines the content of one page of the documentation site, independent of its output format. All strings are plain,
//! unescaped text.

use galera_rca_document::printable::printable;
use galera_rca_rules::schema::Risk;

/// The path of the home page, without extension.
pub(crate) const INDEX_PATH: &str = "index";

/// One page of the documentation site.
#[derive(Default)]
pub(crate) struct Article {
    /// The path from the site root, without extension.
    pub path: String,
    pub title: String,
    /// The area whose index lists this page. Empty for an index page.
    pub area: String,
    pub kind: ArticleKind,
    /// A severity name, `harmless`, or empty for no badge.
    pub badge: &'static str,
    /// The introductory paragraph.
    pub lead: String,
    /// The log message that the page is about, which is what people search for.
    pub message: String,
    /// The heading and content of each section.
    pub sections: Vec<(String, Vec<ArticleItem>)>,
}

/// The subject of a page. Index pages list the kinds in this order.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ArticleKind {
    Cause,
    Symptom,
    Context,
    Harmless,
    ConfigCheck,
    Stall,
    Event,
    #[default]
    List,
}

/// One block of content in a section.
pub(crate) enum ArticleItem {
    Text(String),
    /// Log lines and a caption that says where they come from.
    Log(String, String),
    /// An introduction, a command, and labeled notes on what its output means. Each may be empty.
    Command(String, String, Vec<(&'static str, String)>),
    /// Numbered remedy steps with their risks.
    Steps(Vec<(String, Risk)>),
    Links(Vec<ArticleLink>),
}

/// An entry in a list of links.
#[derive(Clone, Default)]
pub(crate) struct ArticleLink {
    /// The path of an article, an `https://` URL, or empty if the entry is not linked.
    pub target: String,
    pub title: String,
    pub badge: &'static str,
    pub note: String,
}

impl ArticleKind {
    /// Returns the description shown on a page of this kind, and the heading above a list of such pages.
    pub(crate) fn descriptions(self) -> (&'static str, &'static str) {
        match self {
            Self::Cause => ("A root cause", "Causes"),
            Self::Symptom => ("A symptom whose cause appears in other lines", "Symptoms"),
            Self::Context => ("Context for interpreting other lines", "Context"),
            Self::Harmless => ("No action needed", "Harmless"),
            Self::ConfigCheck => {
                ("Detected by galera-rca check in files and status output", "In option files, certificates and status")
            }
            Self::Stall => ("Detected by galera-rca stall on running nodes", "Stalls that do not appear in the logs"),
            Self::Event => ("A node lifecycle event", "Events"),
            Self::List => ("", ""),
        }
    }
}

impl Article {
    /// Appends a section without its empty items. Does nothing if all items are empty.
    pub(crate) fn add_section(&mut self, heading: &str, mut items: Vec<ArticleItem>) {
        items.retain(|item| match item {
            ArticleItem::Text(text) | ArticleItem::Log(text, _) => !text.is_empty(),
            ArticleItem::Command(text, run, _) => !text.is_empty() || !run.is_empty(),
            ArticleItem::Steps(steps) => !steps.is_empty(),
            ArticleItem::Links(links) => !links.is_empty(),
        });
        if !items.is_empty() {
            self.sections.push((heading.to_owned(), items));
        }
    }

    /// Returns a link to this page.
    pub(crate) fn link(&self) -> ArticleLink {
        ArticleLink {
            target: self.path.clone(),
            title: self.title.clone(),
            badge: self.badge,
            note: self.message.clone(),
        }
    }

    /// Returns the relative path from this page to the site root.
    pub(crate) fn relative_root(&self) -> &'static str {
        if self.path.contains('/') { "../" } else { "" }
    }
}

impl ArticleLink {
    /// Returns the URL of the link, or `None` if it has no target. An internal target is prefixed with `root` and gets
    /// `extension`.
    pub(crate) fn href(&self, root: &str, extension: &str) -> Option<String> {
        let is_external = self.target.starts_with("https://");
        (!self.target.is_empty())
            .then(|| if is_external { self.target.clone() } else { format!("{root}{}.{extension}", self.target) })
    }
}

/// Converts a name into a safe path component or anchor. The ids of user-defined rules may contain any character.
pub(crate) fn slug(name: &str) -> String {
    name.to_ascii_lowercase().replace(|character: char| !character.is_ascii_alphanumeric() && character != '_', "-")
}

/// Escapes the hidden characters in a rendered page, which may contain them because the examples are real log lines.
pub(crate) fn escape_hidden(page: &str) -> String {
    page.lines().map(|line| printable(line.as_bytes()) + "\n").collect()
}
