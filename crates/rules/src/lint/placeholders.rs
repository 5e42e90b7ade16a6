//! Lints the placeholders in a rule's text and commands. Each must name a capture or a fact, and its type must suit the
//! position in which it is used.

use super::diagnostic::RuleLintContext;
use super::structure::capture_names;
use crate::nearest::hint;
use crate::placeholder::{FACTS, TemplateSegment, ends_inside_quotes, parse_template};
use crate::schema::{CaptureType, Rule};

/// Lints every placeholder in the rule's title, diagnosis, alternatives, checks and remedy.
pub(crate) fn check(context: &mut RuleLintContext<'_>) {
    let scope = PlaceholderScope::new(context.rule);
    for template in templates(context.rule) {
        if let Some(typo) = find_malformed_placeholder(template.text) {
            context.report(
                &template.key_path,
                typo,
                &format!("'{typo}' is not a valid placeholder: names may contain only a-z, 0-9 and _"),
            );
        }
        let mut before = String::new();
        for segment in parse_template(template.text) {
            match segment {
                TemplateSegment::Text(plain) => before.push_str(plain),
                TemplateSegment::Placeholder { name, part, .. } => {
                    let problem = scope
                        .check_usage(name, part, template.is_command && ends_inside_quotes(&before))
                        .or_else(|| {
                            scope
                                .check_host_argument(name, part)
                                .filter(|_| template.is_command && takes_host_argument(&before))
                        });
                    if let Some(problem) = problem {
                        context.report(&template.key_path, &format!("{{{name}"), &problem);
                    }
                    before.push('x');
                }
            }
        }
    }
}

/// The placeholder names that a rule may use, with their types.
struct PlaceholderScope {
    names: Vec<(String, CaptureType)>,
}

impl PlaceholderScope {
    /// Collects the rule's captures and the built-in facts. A capture shadows a fact with the same name.
    fn new(rule: &Rule) -> Self {
        let kind = |name: &String| rule.captures.get(name).copied().unwrap_or_default();
        let mut names: Vec<(String, CaptureType)> =
            capture_names(rule).into_iter().map(|name| (name.clone(), kind(&name))).collect();
        names.extend(FACTS.iter().map(|(name, kind)| ((*name).to_owned(), *kind)));
        Self { names }
    }

    /// Returns a message if `name` is unknown, if its type has no such `part`, or if it is inside quotes although its
    /// value may need quoting.
    fn check_usage(&self, name: &str, part: Option<&str>, in_quotes: bool) -> Option<String> {
        let Some((_, kind)) = self.names.iter().find(|(candidate, _)| candidate == name) else {
            let hint = hint(name, self.names.iter().map(|(candidate, _)| candidate.as_str()));
            return Some(format!("{{{name}}} is neither a capture nor a fact{hint}"));
        };
        match part {
            Some("host" | "bracketed") if matches!(kind, CaptureType::Address | CaptureType::Host) => None,
            Some("port") if *kind == CaptureType::Address => None,
            Some("duration") => None,
            Some("folder") => {
                (*kind != CaptureType::Path).then(|| format!("{{{name}.folder}} needs {name} to be a path"))
            }
            Some(part) => Some(format!("{{{name}.{part}}} needs {name} to be an address; declare it under [captures]")),
            None if in_quotes && !is_word_like(*kind) => {
                Some(format!("{{{name}}} must not be in quotes, because values are quoted automatically"))
            }
            None => None,
        }
    }

    /// Returns a message if the placeholder is unsuitable as the host argument of a network tool.
    fn check_host_argument(&self, name: &str, part: Option<&str>) -> Option<String> {
        match self.names.iter().find(|(candidate, _)| candidate == name)?.1 {
            CaptureType::Address if part.is_none() => {
                Some(format!("{{{name}}} may include a scheme and a port; use {{{name}.host}}"))
            }
            CaptureType::Node => {
                Some(format!("{{{name}}} is a node name, which may not resolve; use {{peer_address.host}}"))
            }
            _ => None,
        }
    }
}

/// Returns true if the command starts with a program that expects a host name or IP address.
fn takes_host_argument(command_prefix: &str) -> bool {
    ["nc ", "ping ", "getent ", "ip "].iter().any(|program| command_prefix.starts_with(program))
}

/// Returns true if values of this type normally need no shell quoting.
fn is_word_like(kind: CaptureType) -> bool {
    match kind {
        CaptureType::Word
        | CaptureType::Number
        | CaptureType::Seqno
        | CaptureType::Host
        | CaptureType::Port
        | CaptureType::Uuid
        | CaptureType::Node
        | CaptureType::Identifier => true,
        CaptureType::Text | CaptureType::Path | CaptureType::Address => false,
    }
}

/// Returns the first text in braces that looks like a placeholder but would be treated as literal text.
fn find_malformed_placeholder(template: &str) -> Option<&str> {
    let is_name_char = |c: char| c.is_ascii_alphanumeric() || "_.-".contains(c);
    template.match_indices('{').find_map(|(open, _)| {
        let (inside, _) = template[open + 1..].split_once('}')?;
        let whole = template.get(open..open + inside.len() + 2)?;
        let name = inside.split('|').next().unwrap_or(inside);
        let looks_like_placeholder =
            name.starts_with(|c: char| c.is_ascii_alphabetic()) && name.chars().all(is_name_char);
        (looks_like_placeholder && !matches!(parse_template(whole).as_slice(), [TemplateSegment::Placeholder { .. }]))
            .then_some(whole)
    })
}

/// A text or command of a rule that may contain placeholders.
struct RuleTemplate<'a> {
    key_path: String,
    text: &'a str,
    is_command: bool,
}

fn templates(rule: &Rule) -> Vec<RuleTemplate<'_>> {
    let mut templates = Vec::new();
    let mut add =
        |key_path: String, text, command| templates.push(RuleTemplate { key_path, text, is_command: command });
    add("title".to_owned(), rule.title.as_str(), false);
    add("diagnosis.cause".to_owned(), &rule.diagnosis.cause, false);
    add("diagnosis.why".to_owned(), &rule.diagnosis.why, false);
    add("diagnosis.impact".to_owned(), &rule.diagnosis.impact, false);
    for (index, alternative) in rule.alternatives.iter().enumerate() {
        add(format!("alternative.{index}.cause"), &alternative.cause, false);
        add(format!("alternative.{index}.check"), alternative.check.as_deref().unwrap_or_default(), true);
        add(format!("alternative.{index}.confirms"), &alternative.confirms, false);
    }
    for (index, verify) in rule.verify.iter().enumerate() {
        add(format!("verify.{index}.run"), &verify.run, true);
        add(format!("verify.{index}.condition"), verify.condition.as_deref().unwrap_or_default(), false);
        add(format!("verify.{index}.confirms"), &verify.confirms, false);
        add(format!("verify.{index}.if_confirmed"), &verify.if_confirmed, false);
        add(format!("verify.{index}.refutes"), &verify.refutes, false);
        add(format!("verify.{index}.if_refuted"), &verify.if_refuted, false);
    }
    for (index, remedy) in rule.remedy.iter().enumerate() {
        add(format!("remedy.{index}.step"), &remedy.step, false);
    }
    templates
}

#[cfg(test)]
mod tests {
    use super::find_malformed_placeholder;

    #[test]
    fn malformed_placeholders_are_found_but_shell_braces_are_not() {
        assert_eq!(find_malformed_placeholder("of {Node} here"), Some("{Node}"));
        assert_eq!(find_malformed_placeholder("{node} and {peer.name}"), Some("{peer.name}"));
        assert_eq!(find_malformed_placeholder("awk '{print $1}' {}"), None);
        assert_eq!(find_malformed_placeholder("an open { brace"), None);
    }
}
