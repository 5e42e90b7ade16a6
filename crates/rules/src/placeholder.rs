//! Parses the placeholders in the text and commands of rules.
//!
//! `{name}` inserts a capture or a fact, and `{name|words}` adds fallback text for an unknown value. `{name.host}`,
//! `{name.port}` and `{name.folder}` insert part of an address or path. `{name.duration}` rewrites an ISO 8601
//! duration for use in a sentence.

use super::schema::CaptureType;

/// The facts (values that the engine derives from the logs) that any rule may use as placeholders, with their types.
/// The linter validates placeholders against this list.
pub const FACTS: &[(&str, CaptureType)] = &[
    ("node", CaptureType::Node),
    ("observer", CaptureType::Node),
    ("observers", CaptureType::Text),
    ("peer", CaptureType::Node),
    ("peer_address", CaptureType::Address),
    ("peer_addresses", CaptureType::Text),
    ("required_addresses", CaptureType::Text),
    ("no_handshake", CaptureType::Text),
    ("cluster_name_option", CaptureType::Text),
    ("log", CaptureType::Path),
    ("datadir", CaptureType::Path),
    ("write_directory", CaptureType::Path),
    ("cluster_name", CaptureType::Word),
    ("cluster_address", CaptureType::Text),
    ("member_addresses", CaptureType::Text),
    ("member_cluster_name", CaptureType::Text),
    ("plaintext_members", CaptureType::Text),
    ("lost_member", CaptureType::Node),
    ("other_variables", CaptureType::Text),
    ("repeated_joins", CaptureType::Text),
    ("member_provider", CaptureType::Path),
    ("seen_address", CaptureType::Host),
    ("address_owner", CaptureType::Text),
    ("ended_tense", CaptureType::Text),
    ("unproven_death", CaptureType::Text),
    ("exception_text", CaptureType::Text),
    ("intended", CaptureType::Identifier),
    ("listen_address", CaptureType::Address),
    ("node_address", CaptureType::Host),
    ("ist_address", CaptureType::Address),
    ("ssl_cert", CaptureType::Path),
    ("ssl_key", CaptureType::Path),
    ("ssl_ca", CaptureType::Path),
    ("sst_cert", CaptureType::Path),
    ("sst_key", CaptureType::Path),
    ("sst_ca", CaptureType::Path),
    ("ssl_cipher", CaptureType::Text),
    ("config_file", CaptureType::Path),
    ("provider", CaptureType::Path),
    ("server_version", CaptureType::Word),
    ("provider_version", CaptureType::Word),
    ("backup_version", CaptureType::Word),
    ("release", CaptureType::Word),
    ("donor_release", CaptureType::Word),
    ("node_uuid", CaptureType::Uuid),
    ("state_uuid", CaptureType::Uuid),
    ("seqno", CaptureType::Seqno),
    ("joiner", CaptureType::Node),
    ("donor", CaptureType::Node),
];

/// A segment of a parsed template.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TemplateSegment<'a> {
    /// Literal text.
    Text(&'a str),
    /// A placeholder of the form `{name.part|fallback}`, in which the part and the fallback are optional.
    Placeholder { name: &'a str, part: Option<&'a str>, fallback: Option<&'a str> },
}

/// Splits a template into literal text and placeholders. Braces that do not enclose a valid placeholder are literal
/// text.
pub fn parse_template(template: &str) -> Vec<TemplateSegment<'_>> {
    let mut segments = Vec::new();
    let mut rest = template;
    while let Some(open) = rest.find('{') {
        let (before, after) = rest.split_at(open);
        match after[1..].split_once('}').and_then(|(inside, tail)| Some((parse_placeholder(inside)?, tail))) {
            Some((placeholder, tail)) => {
                segments.push(TemplateSegment::Text(before));
                segments.push(placeholder);
                rest = tail;
            }
            None => {
                segments.push(TemplateSegment::Text(&rest[..=open]));
                rest = &after[1..];
            }
        }
    }
    segments.push(TemplateSegment::Text(rest));
    segments.retain(|segment| *segment != TemplateSegment::Text(""));
    segments
}

/// Parses the text between braces. Returns `None` unless the name consists of `a-z`, `0-9` and `_`, and any part is a
/// known one.
fn parse_placeholder(inside: &str) -> Option<TemplateSegment<'_>> {
    let (name, fallback) = match inside.split_once('|') {
        Some((name, words)) => (name, Some(words)),
        None => (inside, None),
    };
    let (name, part) = match name.split_once('.') {
        Some((name, part)) if matches!(part, "host" | "bracketed" | "port" | "folder" | "duration") => {
            (name, Some(part))
        }
        Some(_) => return None,
        None => (name, None),
    };
    let is_name = !name.is_empty() && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_');
    is_name.then_some(TemplateSegment::Placeholder { name, part, fallback })
}

/// Renders a rule title without concrete values, for example in a list of rules.
///
/// ```
/// use galera_rca_rules::placeholder::generic_title;
/// assert_eq!(generic_title("{node} refuses the donor {donor|}"), "The node refuses the donor");
/// assert_eq!(generic_title("The donor {node} refuses the login"), "The donor refuses the login");
/// ```
pub fn generic_title(title: &str) -> String {
    let mut out = String::new();
    for segment in parse_template(title) {
        match segment {
            TemplateSegment::Text(text) => out.push_str(text),
            TemplateSegment::Placeholder { fallback: Some(words), .. } => push_fallback(&mut out, words),
            TemplateSegment::Placeholder { name: "observer" | "observers", .. } => push_fallback(&mut out, "the node"),
            TemplateSegment::Placeholder { name, .. } => push_fallback(&mut out, &format!("the {name}")),
        }
    }
    out
}

/// Appends the fallback text for an unknown value. Empty text also removes the preceding space, and an article at the
/// start of the sentence is capitalized.
pub fn push_fallback(sentence: &mut String, words: &str) {
    const ARTICLES: [&str; 5] = ["a ", "an ", "another ", "one ", "the "];
    // In "The donor {node}", the role already identifies the node, so a generic fallback is dropped.
    let follows_role = ["donor ", "joiner ", "arbitrator ", " node "].iter().any(|role| sentence.ends_with(role));
    let words = if follows_role && ["this node", "the node", "the peer"].contains(&words) { "" } else { words };
    if words.is_empty() {
        sentence.truncate(sentence.trim_end().len());
    }
    let starts_sentence = sentence.is_empty() && ARTICLES.iter().any(|article| words.starts_with(article));
    sentence.push_str(words);
    if starts_sentence {
        sentence[..1].make_ascii_uppercase();
    }
}

/// Returns true if this command prefix ends inside an open shell quote.
pub fn ends_inside_quotes(text: &str) -> bool {
    shlex::split(text).is_none()
}
