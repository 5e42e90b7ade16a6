//! The one place where a diagnosis is made: the texts of a rule or a practice, filled in for what was found.

use chrono::NaiveDateTime;

use super::dialect::fitted;
use super::fill::{self, Lookup, value};
use crate::document::check::{Argument, Expected, FilledClaim};
use crate::document::moment::Moment;
use crate::document::{Alternative, CommandKind, Diagnosis, Evidence, Explained, Remedy, Verify};
use crate::log::parse::version::Version;
use crate::rules::claim::{self, Claim};
use crate::rules::placeholder::{Piece, pieces};
use crate::rules::schema::{self, CaptureType, CommandClass, Role, RunOn, Severity, Source};

/// Lines of evidence in one diagnosis.
pub const MOST_EVIDENCE: usize = 16;

/// What a rule or a practice says, with its placeholders.
pub struct Template<'a> {
    pub id: &'a str,
    pub title: &'a str,
    pub category: &'a str,
    pub severity: Severity,
    /// None for what only may happen.
    pub role: Option<Role>,
    pub cause: &'a str,
    pub why: &'a str,
    pub impact: &'a str,
    pub alternatives: &'a [schema::Alternative],
    pub verify: &'a [schema::Verify],
    pub remedy: &'a [schema::Remedy],
    pub sources: &'a [Source],
}

/// What was found; the fields are those of [`Diagnosis`].
#[derive(Default)]
pub struct Observed {
    pub confidence: f64,
    /// The node at fault, where it is known.
    pub node: Option<String>,
    pub by: Vec<String>,
    pub first_seen: Option<Moment>,
    pub last_seen: Option<Moment>,
    pub began: Option<NaiveDateTime>,
    pub in_service_since: Option<Moment>,
    pub long_over: bool,
    pub count: u64,
    pub evidence: Vec<Evidence>,
    pub explains: Vec<Explained>,
    /// What to paste for the first step of the remedy.
    pub paste: String,
}

/// What the placeholders of a template stand for.
pub trait Placeholders {
    /// A capture, a name, or a fact of the node on which the text is about to be used.
    fn get(&self, name: &str, on: RunOn) -> Option<(String, CaptureType)>;

    /// A sentence with its values, fit to be shown.
    fn say(&self, text: &str) -> String;

    /// Where a command runs, for people.
    fn place(&self, on: RunOn) -> String;

    /// The nodes on which it runs, where they are known.
    fn nodes(&self, on: RunOn) -> Vec<String>;

    /// The servers of the cluster as far as they are known, that of the node at fault first.
    fn servers(&self) -> Vec<Version> {
        Vec::new()
    }
}

/// A diagnosis without its rank, which [`crate::document::standing`] gives.
pub fn diagnosis(template: &Template<'_>, mut observed: Observed, values: &dyn Placeholders) -> Diagnosis {
    let step = |one: &schema::Remedy| Remedy {
        step: values.say(&one.step),
        risk: one.risk,
        paste: std::mem::take(&mut observed.paste),
    };
    Diagnosis {
        rank: 0,
        rule: template.id.to_owned(),
        title: values.say(template.title),
        category: template.category.to_owned(),
        severity: template.severity,
        role: template.role,
        cause: values.say(template.cause),
        why: values.say(template.why),
        impact: values.say(template.impact),
        alternatives: template.alternatives.iter().map(|one| alternative(one, values)).collect(),
        verify: template.verify.iter().map(|one| check(one, values)).collect(),
        remedy: template.remedy.iter().map(step).map(|step| fitted(step, || values.servers())).collect(),
        references: template.sources.iter().map(reference).collect(),
        confidence: (observed.confidence * 100.0).round() / 100.0,
        node_known: observed.node.is_some(),
        node: observed.node.unwrap_or_else(|| observed.by.join(", ")),
        observed_by: observed.by,
        first_seen: observed.first_seen,
        last_seen: observed.last_seen,
        began: observed.began,
        long_over: observed.long_over,
        in_service_since: observed.in_service_since,
        count: observed.count,
        evidence: observed.evidence,
        explains: observed.explains,
        verified: None,
    }
}

fn alternative(one: &schema::Alternative, values: &dyn Placeholders) -> Alternative {
    let check = one.check.as_deref().map(|check| fill::command(check, &|name| values.get(name, one.on)).text);
    Alternative { cause: values.say(&one.cause), check: check.unwrap_or_default(), on: values.place(one.on) }
}

fn check(one: &schema::Verify, values: &dyn Placeholders) -> Verify {
    let lookup: &Lookup<'_> = &|name| values.get(name, one.on);
    let run = fill::command(&one.run, lookup);
    Verify {
        kind: CommandKind::of(&one.run),
        run: run.text,
        on: values.place(one.on),
        safe: one.class == CommandClass::ReadOnly,
        confirms: values.say(&one.confirms),
        refutes: values.say(&one.refutes),
        told_by: fill::told_by(&run.missing).to_owned(),
        missing: run.missing,
        answer: None,
        expected: expected(one, values.nodes(one.on), lookup),
    }
}

/// A source as the documents write it.
fn reference(source: &Source) -> String {
    let place = [source.repo.as_deref(), source.path.as_deref()].into_iter().flatten().collect::<Vec<_>>().join(" ");
    let words = source.text.as_deref().map(|text| format!("\"{text}\""));
    [Some(place), words, source.page.clone()]
        .into_iter()
        .flatten()
        .filter(|part| !part.is_empty())
        .collect::<Vec<_>>()
        .join(": ")
}

/// What the answer of a check must be: for `galera-rca verify`, never written.
fn expected(verify: &schema::Verify, nodes: Vec<String>, lookup: &Lookup<'_>) -> Expected {
    let filled = |template: &String| claim::parts(template).map(|(claim, words)| filled(claim, &words, lookup));
    Expected {
        place: verify.on,
        nodes,
        claim: verify.claim.as_ref().and_then(filled),
        confirmed_by: verify.confirmed_by.clone(),
        refuted_by: verify.refuted_by.clone(),
    }
}

fn filled(claim: &'static Claim, words: &[&str], lookup: &Lookup<'_>) -> FilledClaim {
    let arguments = words.iter().map(|word| argument(word, lookup)).collect();
    FilledClaim { claim, arguments, option: lookup("option").map(|(value, _)| value) }
}

fn argument(word: &str, lookup: &Lookup<'_>) -> Argument {
    match pieces(word).as_slice() {
        [Piece::Hole { name, part, otherwise }] => {
            let known = value(name, *part, lookup).map(|(value, _)| value);
            Argument { name: (*name).to_owned(), value: known.or_else(|| otherwise.map(str::to_owned)) }
        }
        _ => Argument { name: String::new(), value: Some(word.to_owned()) },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::schema::CaptureType;

    fn lookup(name: &str) -> Option<(String, CaptureType)> {
        (name == "ssl_cert").then(|| ("/srv/my cert.pem".to_owned(), CaptureType::Path))
    }

    #[test]
    fn values_are_whole_arguments() {
        let (claim, words) = claim::parts("certificate-untrusted {ssl_cert} {ssl_ca}").expect("a claim");
        let filled = filled(claim, &words, &lookup);
        let argument =
            |name: &str, value: Option<&str>| Argument { name: name.into(), value: value.map(str::to_owned) };
        assert_eq!(filled.arguments, [argument("ssl_cert", Some("/srv/my cert.pem")), argument("ssl_ca", None)]);
    }
}
