//! Finds the option that the first error of a failed start is about.

use galera_rca_model::cluster::failed_operation::FailedOperation;
use galera_rca_rules::tables::{SettingClass, settings};

use super::path_fault::FailedUse;
use super::{Service, path_repair};
use crate::CheckFinding;
use crate::setting_line::{SettingKind, SettingLine};

/// The errors that name neither their option nor its value, each with the options that it can be about (`sql/mysqld.cc`,
/// `vio/viosslfactories.c`).
const IMPLIED_OPTIONS: [(&str, &[&str]); 4] = [
    ("Bind on TCP/IP port. Got error: 13", &["port", "extra_port"]),
    ("Bind on TCP/IP port. Got error: 99", &["bind_address"]),
    ("Failed to set ciphers", &["ssl_cipher"]),
    ("Failed to setup SSL", &["ssl_ca", "ssl_capath", "ssl_cert", "ssl_crl", "ssl_key"]),
];

/// A message that has one of these words before the name of an option gives advice, and does not report that option.
const ADVICE_WORDS: [&str; 7] = ["increase", "increasing", "set", "setting", "try", "use", "with"];

/// A shorter value can be in a message by chance.
const MIN_VALUE_LENGTH: usize = 4;

/// Returns the finding for an option that the error names, and that may be wrong. One that names a path is at fault only if
/// the facts show that the server cannot use that path.
pub(super) fn check(service: &Service<'_>, operation: &FailedOperation<'_>) -> Option<CheckFinding> {
    let message = String::from_utf8_lossy(operation.first_error().message());
    let words = Vec::from_iter(words_of(&message));
    let has_text =
        |text: &str| operation.lines().iter().any(|line| String::from_utf8_lossy(line.message()).contains(text));
    let implied =
        Vec::from_iter(IMPLIED_OPTIONS.iter().filter(|(text, _)| has_text(text)).flat_map(|(_, names)| *names));

    let mut options = Vec::from_iter(service.settings.iter().filter(|setting| setting.kind != SettingKind::Directive));
    options.retain(|option| {
        is_named(option, &words) || has_quoted_value(option, &message) || implied.contains(&&&*option.name)
    });
    for option in &options {
        for path in &option.paths {
            let failed = FailedUse { path, access: option.access(), errno: None, is_file: false };
            if let Some(fault) = failed.find_fault(service) {
                return Some(path_repair::to_finding(service, path, &fault, Some(option)));
            }
        }
    }

    let option = options.into_iter().find(|option| option.paths.is_empty() && service.is_suspect(option))?;
    Some(service.with_setting(service.member.finding("option-prevents-start"), option))
}

/// Iterates over the words of a message in lower case, with underscores for the hyphens of an option.
fn words_of(message: &str) -> impl Iterator<Item = String> {
    let words = message.split(|letter: char| !letter.is_alphanumeric() && !"-_.".contains(letter));
    words.map(|word| word.trim_matches(['-', '.']).to_lowercase().replace('-', "_")).filter(|word| !word.is_empty())
}

/// Returns whether a message reports an option by its name. A name such as `port` is also a word.
fn is_named(option: &SettingLine<'_>, words: &[String]) -> bool {
    let is_advice = |index: usize| index > 0 && ADVICE_WORDS.contains(&words[index - 1].as_str());
    option.name.contains(['_', '.']) && (0..words.len()).any(|index| words[index] == option.name && !is_advice(index))
}

/// Returns whether a message quotes the value of an option, or ends with it. Each node logs its own names and addresses in
/// any error.
fn has_quoted_value(option: &SettingLine<'_>, message: &str) -> bool {
    let is_identity = option.kind == SettingKind::ProviderOption
        || option.name.starts_with("wsrep")
        || (matches!(settings().class_of(&option.name), SettingClass::Specific) && option.name != "bind_address");
    let (value, message) = (option.value.to_lowercase(), message.to_lowercase());
    // InnoDB is also the unknown engine after it has failed to start.
    let is_distinctive = value.len() >= MIN_VALUE_LENGTH && value.starts_with(char::is_alphabetic) && value != "innodb";

    let is_quoted = message.contains(&format!("'{value}'"))
        || message.trim_end_matches(['.', '\'']).ends_with(&format!(": {value}"));
    !is_identity && is_distinctive && is_quoted
}
