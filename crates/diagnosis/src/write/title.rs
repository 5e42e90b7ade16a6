//! Renders the title and cause of a diagnosis so that both name the affected nodes, even if the rule text does not.

use galera_rca_document::node_id::{NodeId, NodeList};
use galera_rca_model::log::UNNAMED_NODE;
use galera_rca_rules::placeholder::{TemplateSegment, parse_template};
use galera_rca_text::prose::format_name_list;

/// Singular and plural of the verbs whose plural is not formed by dropping a final `s`.
const IRREGULAR_PLURALS: [(&str, &str); 5] =
    [("reaches", "reach"), ("is", "are"), ("was", "were"), ("has", "have"), ("does", "do")];

/// The nodes that a diagnosis is about.
pub(crate) struct DiagnosisNodes<'a> {
    /// The nodes at fault, or an empty list if the logs do not identify them.
    pub nodes: Vec<&'a NodeId>,
    /// The nodes that logged the evidence.
    pub observers: Vec<&'a NodeId>,
    /// The further nodes on which the same event happened at the same time.
    pub also_on: Vec<&'a NodeId>,
}

impl DiagnosisNodes<'_> {
    /// Renders a title, adding the node names if it mentions none. `render` fills the placeholders.
    pub(crate) fn title(&self, template: &str, render: impl Fn(&str) -> String) -> String {
        let with_node_verb = pluralize_verb(template, "node", &self.nodes);
        let title = self.join_names(render(&pluralize_verb(&with_node_verb, "observers", &self.observers)));
        if self.mentions_node(template, &title) {
            if self.also_on.is_empty() {
                title
            } else {
                format!("{title} (also on {})", format_name_list(&self.also_on))
            }
        } else if self.nodes.is_empty() {
            format!("{title} (reported by {})", format_name_list(&self.observers))
        } else if let Some((event, reason)) = template.split_once(": ") {
            format!("{} on {}: {}", render(event), self.all_names(), render(reason))
        } else {
            format!("{}: {title}", self.all_names())
        }
    }

    /// Renders the cause, appending a sentence with the node names if it mentions none. `render` fills the
    /// placeholders.
    pub(crate) fn cause(&self, template: &str, render: impl Fn(&str) -> String) -> String {
        let cause = self.join_names(render(template));
        if !self.mentions_node(template, &cause) && self.nodes.is_empty() {
            format!("{cause} This was reported by {}.", format_name_list(&self.observers))
        } else if !self.mentions_node(template, &cause) {
            let verb = if self.observers == self.nodes { "was logged on" } else { "affects" };
            format!("{cause} This {verb} {}.", self.all_names())
        } else if self.also_on.is_empty() {
            cause
        } else if !template.contains("{node") {
            format!("{cause} This was also logged on {}.", format_name_list(&self.also_on))
        } else {
            format!("{cause} This also happened on {}.", format_name_list(&self.also_on))
        }
    }

    /// Lists the nodes at fault together with the further nodes of the event.
    fn all_names(&self) -> String {
        let mut names = [self.nodes.as_slice(), &self.also_on].concat();
        names.sort_unstable();
        format_name_list(&names)
    }

    /// Rewrites the comma-separated node names from a placeholder as prose, such as `node1 and node2`.
    fn join_names(&self, mut text: String) -> String {
        let mut lists = [&self.nodes, &self.observers];
        lists.sort_by_key(|names| std::cmp::Reverse(names.len()));
        let [longer, shorter] =
            lists.map(|nodes| (NodeList::from_iter(nodes.iter().copied()).to_string(), format_name_list(nodes)));
        text = text.replace(&longer.0, &longer.1);
        // The shorter list may be part of the longer one, which is already rewritten.
        if longer.1.contains(&shorter.0) { text } else { text.replace(&shorter.0, &shorter.1) }
    }

    /// Returns the nodes at fault or, if they are unknown, the observers.
    fn subject_nodes(&self) -> &[&NodeId] {
        if self.nodes.is_empty() { &self.observers } else { &self.nodes }
    }

    /// Returns whether the filled text names one of the nodes, or `true` if none has a name. A node name can equal a
    /// word of the rule text, so occurrences in the template do not count.
    fn mentions_node(&self, template: &str, filled: &str) -> bool {
        let count_in_template = |name: &str| -> usize {
            let count = |piece| if let TemplateSegment::Text(text) = piece { text.matches(name).count() } else { 0 };
            parse_template(template).into_iter().map(count).sum()
        };
        let nodes = self.subject_nodes();
        nodes.is_empty()
            || matches!(nodes, [only] if **only == UNNAMED_NODE)
            || nodes.iter().any(|node| filled.matches(node.name()).count() > count_in_template(node.name()))
    }
}

/// Makes the verb after a placeholder plural if the placeholder starts a clause and stands for several names.
fn pluralize_verb(template: &str, placeholder: &str, nodes: &[&NodeId]) -> String {
    let plural = || {
        let start = template.find(&format!("{{{placeholder}"))?;
        let (subject, rest) = template.split_at(start + template[start..].find("} ")? + 2);
        let (verb, rest) = rest.split_once(' ')?;
        let verb = match IRREGULAR_PLURALS.iter().find(|(singular, _)| *singular == verb) {
            Some((_, plural)) => *plural,
            None => verb.strip_suffix('s')?,
        };
        (start == 0 || template[..start].ends_with(": ")).then(|| format!("{subject}{verb} {rest}"))
    };
    plural().filter(|_| nodes.len() > 1).unwrap_or_else(|| template.to_owned())
}
