//! Builds the index pages of the documentation site: the home page, one page per area and the glossary.

use std::collections::BTreeSet;

use galera_rca_rules::tables::glossary;

use super::article::{Article, ArticleItem, ArticleKind, ArticleLink, INDEX_PATH, slug};

/// The name of the area, and of the directory, that holds the event pages.
pub(crate) const EVENTS_AREA: &str = "events";

/// The path of the glossary page, without extension.
pub(crate) const GLOSSARY_PATH: &str = "terms";

/// The name, title and introduction of each built-in area. Any other area uses its directory name as the title.
const AREAS: [(&str, &str, &str); 22] = [
    ("bootstrap", "Bootstrap", "Starting a cluster when all nodes are down."),
    ("certification", "Certification", "Transactions that conflict or are too large."),
    ("client", "Clients", "Rejected logins, connections and statements."),
    ("config", "Configuration", "Unknown, invalid or conflicting options."),
    ("connectivity", "Network", "Addresses, ports, firewalls and slow links."),
    ("consistency", "Consistency", "Inconsistent data and inconsistency voting."),
    ("container", "Containers", "Images, pods, probes and operators."),
    ("crash", "Crashes", "Signals, assertions and kills."),
    ("ddl", "Schema changes", "DDL that fails or blocks the cluster."),
    (EVENTS_AREA, "Events", "Startups, views, state changes and state transfers, as found in every log."),
    ("flow-control", "Flow control", "A slow node that blocks commits in the whole cluster."),
    ("gcache", "GCache", "The write-set cache, which lets a node rejoin without an SST."),
    ("ist", "IST", "Catching up with an incremental state transfer."),
    ("membership", "Membership", "Quorum, partitions and evictions."),
    ("permissions", "Permissions", "File ownership, file modes, SELinux and AppArmor."),
    ("provider", "Provider", "Loading and running the Galera library."),
    ("resource", "Resources", "Memory, open files and threads."),
    ("sst", "SST", "State snapshot transfers with mariadb-backup, rsync or mysqldump."),
    ("startup", "Startup and shutdown", "A server that fails to start or to shut down."),
    ("storage", "Storage", "Disks, InnoDB, Aria and binary logs."),
    ("tls", "TLS", "Certificates, keys, ciphers and handshakes."),
    ("version", "Versions", "Upgrades, downgrades and mixed releases."),
];

/// Returns the link to the index page of an area.
pub(crate) fn area_link(name: &str) -> ArticleLink {
    let (_, title, lead) = AREAS.into_iter().find(|(known, ..)| *known == name).unwrap_or((name, name, ""));
    ArticleLink { target: format!("areas/{}", slug(name)), title: title.to_owned(), note: lead.to_owned(), badge: "" }
}

/// Returns an index page for each area that has articles, sorted by title.
pub(crate) fn area_pages(articles: &[Article]) -> Vec<Article> {
    let list = |(title, name): (String, &str)| {
        let ArticleLink { target: path, note: lead, .. } = area_link(name);
        let mut page = Article { path, title, lead, ..Article::default() };
        let in_area = || articles.iter().filter(|article| article.area == name);
        for kind in in_area().map(|article| article.kind).collect::<BTreeSet<ArticleKind>>() {
            page.add_section(
                kind.descriptions().1,
                vec![ArticleItem::Links(in_area().filter(|article| article.kind == kind).map(Article::link).collect())],
            );
        }
        page
    };
    articles
        .iter()
        .map(|article| (area_link(&article.area).title, &*article.area))
        .collect::<BTreeSet<_>>()
        .into_iter()
        .map(list)
        .collect()
}

/// Returns the home page, which links to the area pages and the glossary.
pub(crate) fn home_page(areas: &[Article]) -> Article {
    let lead = "A reference for MariaDB Galera error log messages: which component logs each message, what causes it, \
         and how to confirm and fix the problem.";
    let mut page = empty_page(INDEX_PATH, "What does this Galera message mean?", lead);
    let links = |articles: &[Article]| {
        articles.iter().map(|article| ArticleLink { note: article.lead.clone(), ..article.link() }).collect::<Vec<_>>()
    };
    page.add_section(
        "Messages by area",
        vec![ArticleItem::Links([links(areas), links(&[glossary_page(&[])])].concat())],
    );
    let introduction = "A single line rarely shows the root cause, which is often in another node's log. galera-rca analyzes the \
         logs of all nodes together:";
    page.add_section(
        "On the command line",
        vec![ArticleItem::Command(introduction.into(), "galera-rca node1.log node2.log node3.log".into(), Vec::new())],
    );
    page
}

/// Returns the glossary page, with links to those of `articles` that each term refers to.
pub(crate) fn glossary_page(articles: &[Article]) -> Article {
    let mut page = empty_page(GLOSSARY_PATH, "Terms", "Galera terms for people who know MySQL.");
    for concept in glossary() {
        let is_named =
            |article: &&Article| concept.see.iter().any(|name| article.path.strip_prefix("rules/") == Some(name));
        let more = vec![("In MySQL:", concept.in_mysql.clone()), ("Caution:", concept.caution.clone())];
        let see = ArticleItem::Links(articles.iter().filter(is_named).map(Article::link).collect());
        let name = concept.names.first().map_or("", String::as_str);
        page.add_section(name, vec![ArticleItem::Command(concept.means.clone(), concept.check.clone(), more), see]);
    }
    page
}

fn empty_page(path: &str, title: &str, lead: &str) -> Article {
    Article { path: path.to_owned(), title: title.to_owned(), lead: lead.to_owned(), ..Article::default() }
}
