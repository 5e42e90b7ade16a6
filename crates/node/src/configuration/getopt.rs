//! Matches an option with a variable and validates its value, in the same way as the server (`mysys/my_getopt.c`).

use std::num::IntErrorKind;

use galera_rca_log::parse::version::Version;

use super::table::{Argument, OptionKind, OptionOwner, OptionPass, OptionSpec, OptionTable};

/// The prefixes that modify an option. Each is followed by a dash or an underscore.
const PREFIXES: [&str; 6] = ["skip", "disable", "enable", "maximum", "loose", "autoset"];

/// The oldest release with a table that rejects a negative value for an unsigned option. 10.5 adjusts the value.
const REJECTS_NEGATIVE_VALUES: Version = Version(10, 11, 0);

/// The result of parsing one line of an option file.
#[derive(Clone, Debug)]
pub enum ParsedOption {
    /// The name, or an unambiguous abbreviation, belongs to an option.
    Known(KnownOption),
    /// The name is an abbreviation of these options. The server does not start.
    Ambiguous(Vec<&'static str>),
    /// No option has this name. The server does not start, unless the name has the `loose_` prefix.
    Unknown { is_loose: bool },
}

/// An option that the server recognizes.
#[derive(Clone, Debug)]
pub struct KnownOption {
    pub spec: &'static OptionSpec,
    pub owner: OptionOwner,
    pub is_loose: bool,
    /// Whether the option is turned off with a `skip_` or `disable_` prefix.
    pub is_negated: bool,
    /// The value that the variable gets, or `None` if the line does not change it. An enumeration has the name of its
    /// choice, and an option without a value has `1`.
    pub value: Option<String>,
    /// Why the parser reports an error.
    pub error: Option<OptionError>,
}

/// Why the parser rejects an option that it recognizes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OptionError {
    MissingValue,
    UnexpectedValue,
    /// The option does not support the `maximum_` or `autoset_` prefix.
    UnsupportedPrefix,
    InvalidValue,
}

impl OptionTable {
    /// Parses an option. `name` is in lowercase with underscores, and `value` is `None` if the line has no `=`.
    ///
    /// The options of all plugins are recognized, whether or not the server loads their library.
    pub fn parse(&'static self, name: &str, value: Option<&str>) -> ParsedOption {
        // The part before a dot is the name of a key cache, as in `hot.key_buffer_size`.
        let mut name = match name.split_once('.') {
            Some((cache, rest)) if !cache.is_empty() && !rest.is_empty() => rest,
            _ => name,
        };
        let mut spellings = vec![Spelling { name, prefix: "", is_loose: false }];
        let mut is_loose = false;
        while let Some((prefix, rest)) = name.split_once('_').filter(|(prefix, _)| PREFIXES.contains(prefix)) {
            is_loose |= prefix == "loose";
            name = rest;
            spellings.push(Spelling { name, prefix, is_loose });
        }
        // A library that is not loaded must not claim an abbreviation of another option.
        let is_library = |pass: &&OptionPass| matches!(pass.owner, OptionOwner::Plugin { library: Some(_), .. });
        for pass in self.passes.iter().filter(|pass| !is_library(pass)).chain(self.passes.iter().filter(is_library)) {
            for spelling in &spellings {
                match pass.find(spelling.name) {
                    [] => {}
                    [spec] => return ParsedOption::Known(self.apply(spec, pass.owner, spelling, value)),
                    several => return ParsedOption::Ambiguous(several.iter().map(|spec| spec.name).collect()),
                }
            }
        }
        ParsedOption::Unknown { is_loose }
    }

    fn apply(
        &self,
        spec: &'static OptionSpec,
        owner: OptionOwner,
        spelling: &Spelling<'_>,
        value: Option<&str>,
    ) -> KnownOption {
        let Spelling { prefix, is_loose, .. } = *spelling;
        // A value of 0 reverses these prefixes, and any other value is ignored.
        let switch = match prefix {
            "skip" | "disable" => Some(value == Some("0")),
            "enable" => Some(value != Some("0")),
            _ => None,
        };
        let value = switch.map(|is_on| if is_on { "1" } else { "0" }).or(value);
        let text = value.unwrap_or("1");
        // The `loose_` prefix also tolerates these errors.
        let unless_loose = |error| (!is_loose).then_some(error);
        let (value, error) = match (spec.argument, prefix) {
            // This kind of Boolean option ignores a value that it does not understand.
            (Argument::None, _) if spec.kind == OptionKind::Bool => match text.as_bytes().first() {
                Some(b'0') => (Some("0"), None),
                Some(b'1') => (Some("1"), None),
                _ => (super::server::parse_bool(text).map(|_| text), None),
            },
            (Argument::None, _) => (Some(text), value.map(|_| OptionError::UnexpectedValue)),
            (_, "autoset") if value.is_some() => (None, Some(OptionError::UnexpectedValue)),
            (_, "autoset") if spec.allows_autoset() => (None, None),
            (_, "autoset") => (None, unless_loose(OptionError::UnsupportedPrefix)),
            (Argument::Required, _) if value.is_none() => (None, Some(OptionError::MissingValue)),
            _ if !spec.is_stored() => (Some(text), None),
            (_, "maximum") if !spec.allows_maximum() => (None, unless_loose(OptionError::UnsupportedPrefix)),
            _ => match self.parse_value(spec, text) {
                Some(parsed) => ((prefix != "maximum").then_some(parsed), None),
                None if !is_loose => (Some(text), Some(OptionError::InvalidValue)),
                // The parser stores 0 before it notices that a number is invalid.
                None => (matches!(spec.kind, OptionKind::Signed | OptionKind::Unsigned).then_some("0"), None),
            },
        };
        KnownOption { spec, owner, is_loose, is_negated: switch == Some(false), value: value.map(str::to_owned), error }
    }

    /// Returns the name of the choice for an enumeration and `text` for other types, or `None` if the server rejects
    /// the value. A number outside the option's range is valid, because the server only adjusts it.
    pub fn parse_value<'a>(&self, spec: &OptionSpec, text: &'a str) -> Option<&'a str> {
        let choices = spec.choices();
        let is_valid = match spec.kind {
            OptionKind::Bool | OptionKind::Text => true,
            OptionKind::Unsigned if text.starts_with('-') && self.version >= REJECTS_NEGATIVE_VALUES => false,
            OptionKind::Unsigned => parse_number(text).is_some(),
            OptionKind::Signed => split_number(text).is_some_and(|(number, _)| i64::try_from(number).is_ok()),
            OptionKind::Double => is_double(text),
            OptionKind::Enum | OptionKind::Plugin => {
                let by_number = || choices.get(usize::try_from(parse_index(text)?).ok()?).copied();
                return find_choice(&choices, text).or_else(by_number);
            }
            OptionKind::Set => is_set(&choices, text),
            OptionKind::Flags => is_flag_list(&choices, text),
        };
        is_valid.then_some(text)
    }
}

/// An option name after some of its prefixes were removed.
#[derive(Clone, Copy)]
struct Spelling<'a> {
    name: &'a str,
    /// The prefix that was removed last. Of the earlier ones, only `loose` has an effect.
    prefix: &'a str,
    is_loose: bool,
}

impl OptionPass {
    /// Returns the option called `name`, or else all options that start with it.
    fn find(&self, name: &str) -> &[OptionSpec] {
        let is_plugin = matches!(self.owner, OptionOwner::Plugin { .. } | OptionOwner::RequiredPlugin);
        let name = name.strip_prefix("plugin_").filter(|_| is_plugin).unwrap_or(name);
        let from = &self.options[self.options.partition_point(|spec| spec.name < name)..];
        match from.first() {
            Some(first) if first.name == name => &from[..1],
            _ => &from[..from.partition_point(|spec| spec.name.starts_with(name))],
        }
    }
}

impl KnownOption {
    /// Returns the name under which the setting is stored. The option that enables a plugin gets the prefix `plugin_`,
    /// because a variable can have the same name.
    pub fn variable(&self) -> String {
        let prefix = if self.spec.kind == OptionKind::Plugin { "plugin_" } else { "" };
        format!("{prefix}{}", self.spec.name)
    }

    /// Returns whether the server accepts the option only for compatibility.
    pub fn has_no_effect(&self) -> bool {
        self.owner == OptionOwner::Removed || self.spec.is_unused()
    }
}

/// Parses an integer with an optional suffix K, M, G, T, P or E. Returns `None` if the server rejects the text.
pub fn parse_number(text: &str) -> Option<i128> {
    let (number, shift) = split_number(text)?;
    (number.unsigned_abs() <= u128::from(u64::MAX)).then(|| number << shift)
}

/// Returns the digits at the start of `text` as a number, and the power of two for its suffix. Like the server, this
/// treats missing digits as 0, and ignores everything after the first letter of the suffix.
fn split_number(text: &str) -> Option<(i128, u32)> {
    let signed = text.trim_ascii_start();
    let digits = signed.trim_prefix(['+', '-']);
    let rest = digits.trim_start_matches(|c: char| c.is_ascii_digit());
    let (number, rest) = match signed[..signed.len() - rest.len()].parse::<i128>() {
        Ok(number) => (number, rest),
        Err(error) if matches!(error.kind(), IntErrorKind::PosOverflow | IntErrorKind::NegOverflow) => return None,
        Err(_) => (0, text),
    };
    let Some(suffix) = rest.chars().next() else { return Some((number, 0)) };
    let position = "kmgtpe".find(suffix.to_ascii_lowercase())?;
    Some((number, 10 * (position as u32 + 1)))
}

fn is_double(text: &str) -> bool {
    text.is_empty() || text.trim_ascii_start().parse().is_ok_and(f64::is_finite)
}

/// Parses the number of a choice or the bits of a set. An empty value is 0.
fn parse_index(text: &str) -> Option<u64> {
    if text.is_empty() { Some(0) } else { text.trim_ascii_start().parse().ok() }
}

/// Returns the choice that equals `text`, ignoring case and trailing spaces.
fn find_exact_choice(choices: &[&'static str], text: &str) -> Option<&'static str> {
    choices.iter().copied().find(|choice| choice.eq_ignore_ascii_case(text.trim_end_matches(' ')))
}

/// Returns the choice that equals `text`, or else the only one that starts with it.
fn find_choice(choices: &[&'static str], text: &str) -> Option<&'static str> {
    let is_abbreviation =
        |choice: &&str| choice.get(..text.len()).is_some_and(|start| start.eq_ignore_ascii_case(text));
    let mut abbreviated = choices.iter().copied().filter(is_abbreviation);
    let only = abbreviated.next().filter(|_| !text.is_empty() && abbreviated.next().is_none());
    find_exact_choice(choices, text).or(only)
}

fn is_set(choices: &[&'static str], text: &str) -> bool {
    let mut names = text.rsplit(',');
    // Only the last name may be abbreviated.
    let is_list = names.next().is_some_and(|last| find_choice(choices, last).is_some())
        && names.all(|name| find_exact_choice(choices, name).is_some());
    is_list
        || text.eq_ignore_ascii_case("all")
        || parse_index(text).is_some_and(|bits| u128::from(bits) >> choices.len() == 0)
}

fn is_flag_list(choices: &[&'static str], text: &str) -> bool {
    if text.is_empty() {
        return true;
    }
    let mut seen = Vec::new();
    for item in text.split(',') {
        let (name, state) = item.split_once('=').map_or((item, None), |(name, state)| (name, Some(state)));
        let Some(flag) = find_exact_choice(choices, name) else { return false };
        let is_valid = match state {
            None => flag == "default",
            Some(state) => flag != "default" && find_exact_choice(&["on", "off", "default"], state).is_some(),
        };
        if !is_valid || seen.contains(&flag) {
            return false;
        }
        seen.push(flag);
    }
    true
}
