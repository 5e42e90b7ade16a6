//! Parses the arguments of one program and validates them against its entries in the `PROGRAMS` allowlist.
//!
//! Any option or operand that the allowlist does not name is an error.

use std::ops::RangeInclusive;

use super::error::CommandError;
use super::programs::{AllowedProgram, PROGRAMS};
use super::{TRANSFER_PORTS, sql};

/// Whether an allowed option takes a value.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ValueArity {
    Flag,
    /// The value is required, in the same word or the next one.
    Required,
    /// The value is optional, and must be in the same word.
    Optional,
}

/// One allowed option, parsed from the `options` string of an `AllowedProgram`.
struct OptionSpec {
    name: &'static str,
    arity: ValueArity,
    /// True if the option must be present, because the program would otherwise have side effects or never exit.
    is_mandatory: bool,
}

/// The options (with their values) and the operands of one program invocation.
#[derive(Default)]
pub(crate) struct ParsedArguments<'a> {
    pub options: Vec<(&'static str, Option<&'a str>)>,
    pub operands: Vec<&'a str>,
}

/// Parses an invocation, including the program name. Returns `None` if it matches no allowlist entry.
pub(crate) fn parse(words: &[String]) -> Option<ParsedArguments<'_>> {
    PROGRAMS.iter().find_map(|program| parse_arguments(program, strip_program(program.name, words)?).ok())
}

/// Checks that an invocation, including the program name, is read-only. Returns the reason why a person must run it, or
/// `None` if `verify` may run it.
///
/// # Errors
/// Returns the reason if the invocation is not known to be read-only.
pub(crate) fn check(words: &[String]) -> Result<Option<String>, CommandError> {
    let Some(name) = words.first() else { return Err(CommandError::Empty) };
    let entries: Vec<&AllowedProgram> =
        PROGRAMS.iter().filter(|program| program.name.split(' ').next() == Some(name)).collect();
    if entries.is_empty() {
        return Err(CommandError::UnknownProgram { program: name.clone() });
    }
    let mut problem = None;
    for program in &entries {
        let Some(arguments) = strip_program(program.name, words) else { continue };
        match parse_arguments(program, arguments) {
            Ok(parsed) => {
                check_transfer_ports(program, &parsed)?;
                check_special_values(name, &parsed)?;
                let manual_reason = (!program.manual_reason.is_empty()).then(|| program.manual_reason.to_owned());
                let sql_manual_reason =
                    if matches!(name.as_str(), "mariadb" | "mysql") { check_sql(&parsed)? } else { None };
                return Ok(manual_reason.or(sql_manual_reason));
            }
            Err(error) => problem = problem.or(Some(error)),
        }
    }
    if let Some(problem) = problem {
        return Err(problem);
    }
    let allowed = entries.iter().map(|program| program.name).collect();
    Err(CommandError::UnknownSubcommand { program: name.clone(), allowed })
}

fn forbidden_argument(program: &str, argument: &str) -> CommandError {
    CommandError::ForbiddenArgument { program: program.to_owned(), argument: argument.to_owned() }
}

/// Returns the words after `name` (a program and its subcommand), or `None` if `words` does not start with it.
fn strip_program<'a>(name: &str, words: &'a [String]) -> Option<&'a [String]> {
    let parts: Vec<&str> = name.split(' ').collect();
    let has_prefix = words.len() >= parts.len() && parts.iter().zip(words).all(|(part, word)| part == word);
    has_prefix.then(|| &words[parts.len()..])
}

/// Parses the arguments against one allowlist entry. Fails on an unknown option, a missing value or mandatory option,
/// or operands that match no allowed form.
fn parse_arguments<'a>(program: &AllowedProgram, words: &'a [String]) -> Result<ParsedArguments<'a>, CommandError> {
    let specs: Vec<OptionSpec> = program.options.split_whitespace().map(OptionSpec::parse).collect();
    let mut parsed = ParsedArguments::default();
    let mut words = words.iter().map(String::as_str);
    while let Some(word) = words.next() {
        if !word.starts_with('-') || word == "-" {
            parsed.operands.push(word);
            continue;
        }
        let options = split_options(&specs, word).ok_or_else(|| forbidden_argument(program.name, word))?;
        for (option, attached) in options {
            let value = match (attached, option.arity) {
                // If the value is optional for the real program, it treats a following option as an option. Accepting
                // that as a value would let it bypass the allowlist.
                (None, ValueArity::Required) => {
                    let value = words.next().filter(|value| !is_option(value));
                    if value.is_none() {
                        return Err(CommandError::MissingValue { program: program.name, option: word.to_owned() });
                    }
                    value
                }
                (attached, _) => attached,
            };
            parsed.options.push((option.name, value));
        }
    }
    for spec in specs.iter().filter(|spec| spec.is_mandatory) {
        if !parsed.options.iter().any(|(name, _)| *name == spec.name) {
            return Err(CommandError::MissingOption { program: program.name, option: spec.name });
        }
    }
    if !program.operands.split('|').any(|form| operands_match(form, &parsed.operands)) {
        return Err(forbidden_argument(program.name, &parsed.operands.join(" ")));
    }
    Ok(parsed)
}

/// Returns true if `word` looks like an option. A dash followed by a digit, as in `-1hour`, is a value.
fn is_option(word: &str) -> bool {
    word.strip_prefix('-').is_some_and(|rest| !rest.starts_with(|c: char| c.is_ascii_digit()))
}

impl OptionSpec {
    /// Parses one option in the notation of `AllowedProgram::options`, such as `!-in:`.
    fn parse(text: &'static str) -> Self {
        let (text, is_mandatory) = text.strip_prefix('!').map_or((text, false), |rest| (rest, true));
        let suffixes = [("[=]", ValueArity::Optional), ("=", ValueArity::Required), (":", ValueArity::Required)];
        let stripped = suffixes.iter().find_map(|(suffix, arity)| Some((text.strip_suffix(suffix)?, *arity)));
        let (name, arity) = stripped.unwrap_or((text, ValueArity::Flag));
        Self { name, arity, is_mandatory }
    }
}

/// Splits a word such as `-vzw3` or `--tail=5` into its options, with the value attached to the last one. Returns
/// `None` if an option is not allowed.
fn split_options<'k, 'w>(specs: &'k [OptionSpec], word: &'w str) -> Option<Vec<(&'k OptionSpec, Option<&'w str>)>> {
    let find = |name: &str| specs.iter().find(|spec| spec.name == name);
    if let Some(spec) = find(word) {
        return Some(vec![(spec, None)]);
    }
    if word.starts_with("--") {
        let (name, value) = word.split_once('=')?;
        let spec = find(name)?;
        return (spec.arity != ValueArity::Flag).then(|| vec![(spec, Some(value))]);
    }
    // A program with single-dash long options such as `-in` does not support combined short options.
    if specs.iter().any(|spec| spec.name.len() > 2 && !spec.name.starts_with("--")) {
        return None;
    }
    let mut options = Vec::new();
    for (offset, c) in word.char_indices().skip(1) {
        let spec = find(&format!("-{c}"))?;
        let rest = &word[offset + c.len_utf8()..];
        if spec.arity != ValueArity::Flag {
            options.push((spec, Some(rest).filter(|rest| !rest.is_empty())));
            return Some(options);
        }
        options.push((spec, None));
    }
    Some(options)
}

/// Returns true if the operands match `form`. In a form, a lowercase word matches itself, an uppercase word matches any
/// word, `+FORMAT` matches a word that starts with `+`, and a word ending in `...` matches all remaining words.
fn operands_match(form: &str, operands: &[&str]) -> bool {
    let mut remaining = operands.iter();
    for wanted in form.split_whitespace() {
        if wanted.ends_with("...") {
            return true;
        }
        let is_wildcard = wanted.starts_with(|c: char| c.is_ascii_uppercase());
        let is_match = |word: &&str| match wanted.strip_prefix('+') {
            Some(_) => word.starts_with('+'),
            None => is_wildcard || *word == wanted,
        };
        if !remaining.next().is_some_and(is_match) {
            return false;
        }
    }
    remaining.next().is_none()
}

/// Rejects commands that could connect to an SST or IST port. The listener accepts only the first connection, so
/// probing the port would abort the state transfer.
fn check_transfer_ports(program: &AllowedProgram, parsed: &ParsedArguments<'_>) -> Result<(), CommandError> {
    if !["nc", "openssl s_client"].contains(&program.name) {
        return Ok(());
    }
    let values = parsed.options.iter().filter_map(|(_, value)| *value).chain(parsed.operands.iter().copied());
    let port = |word: &str| word.rsplit(':').next().and_then(|port| port.parse::<u16>().ok());
    if program.name == "nc" && parsed.operands.last().is_some_and(|ports| ports.contains(['-', ','])) {
        return Err(CommandError::MultiplePorts);
    }
    match values.filter_map(port).find(|port| TRANSFER_PORTS.contains(port)) {
        Some(port) => Err(CommandError::StateTransferPort { port }),
        None => Ok(()),
    }
}

/// Rejects values that the program interprets as options or macros, and `ping` counts or intervals that would flood the
/// network or take too long.
fn check_special_values(program: &str, parsed: &ParsedArguments<'_>) -> Result<(), CommandError> {
    let mut operands = parsed.operands.iter().copied();
    let unsafe_value = match program {
        // `+1f` is the obsolete option syntax of `tail`.
        "tail" => operands.find(|word| word.starts_with('+')),
        // `rpm` expands `%` macros.
        "rpm" => operands.find(|word| word.contains('%')),
        // Other addresses of `socat` write files or run programs.
        "socat" => operands.find(|word| socat_port(word).is_none_or(|port| TRANSFER_PORTS.contains(&port))),
        "ping" => find_out_of_range(parsed, "-c", 1.0..=100.0).or(find_out_of_range(parsed, "-i", 0.2..=10.0)),
        _ => None,
    };
    match unsafe_value {
        Some(word) => Err(forbidden_argument(program, word)),
        None => Ok(()),
    }
}

/// Returns the port in the address of a half-open test, or `None` for any other address.
fn socat_port(address: &str) -> Option<u16> {
    const OPTIONS: &str = ",connect-timeout=3,defer-accept,linger=0,close";
    let (host, port) = address.strip_circumfix("TCP:", OPTIONS)?.rsplit_once(':')?;
    let is_name = host.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_.".contains(letter));
    let ipv6 = host.strip_circumfix('[', ']');
    let is_address = ipv6.is_some_and(|address| address.parse::<core::net::Ipv6Addr>().is_ok());
    port.parse().ok().filter(|_| is_name || is_address)
}

/// Returns the first value of `option` that is not a number within `range`.
fn find_out_of_range<'a>(parsed: &ParsedArguments<'a>, option: &str, range: RangeInclusive<f64>) -> Option<&'a str> {
    for &(name, value) in &parsed.options {
        let Some(value) = value else { continue };
        if name == option && !value.parse::<f64>().is_ok_and(|number| range.contains(&number)) {
            return Some(value);
        }
    }
    None
}

/// Checks the SQL of the single `-e` option of a client invocation. Returns the reason why a person must run it, if
/// any.
fn check_sql(parsed: &ParsedArguments<'_>) -> Result<Option<String>, CommandError> {
    let mut texts = parsed.options.iter().filter(|(name, _)| *name == "-e").filter_map(|(_, text)| *text);
    match (texts.next(), texts.next()) {
        (Some(text), None) => Ok(sql::check(text)?),
        _ => Err(CommandError::ExecuteOptionCount),
    }
}
