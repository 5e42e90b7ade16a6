//! What the answer of a check must be, filled in for one diagnosis: for `galera-rca verify`, never written.

use super::fill::{Lookup, value};
use crate::document::check::{Argument, Expected, FilledClaim};
use crate::rules::claim::{self, Claim};
use crate::rules::placeholder::{Piece, pieces};
use crate::rules::schema::Verify;

/// Fills in what a rule expects.
pub fn expected(verify: &Verify, nodes: Vec<String>, lookup: &Lookup<'_>) -> Expected {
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
