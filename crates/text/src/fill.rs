//! Fills the placeholders in rule text and commands: `{name}`, `{name|default}`, `{name.host}`, `{name.port}`,
//! `{name.folder}` and `{name.duration}`.
//!
//! Values come from untrusted logs, so in commands they are validated by type and quoted for the shell. A missing or
//! rejected value is not an error: it is replaced by the default or by the placeholder's name.

use std::collections::BTreeMap;

use galera_rca_log::parse::address::host_of;
use galera_rca_rules::duration::format_seconds;
use galera_rca_rules::placeholder::{TemplateSegment, ends_inside_quotes, parse_template, push_fallback};
use galera_rca_rules::schema::CaptureType;
use galera_rca_rules::tables::value::parse_duration_seconds;

use super::printable::truncate_chars;
use super::quote::{shell_word, single_quote};

/// Values in rule text are truncated to this length, so that a long capture does not swamp the sentence.
/// Redaction recognizes the remaining part by its ellipsis.
const MAX_VALUE_CHARS: usize = 200;

/// The untrusted values for the placeholders of a command template, with their types, by placeholder name.
///
/// Templates and values stay apart until the command is printed. The values are then quoted once, and the result is
/// never edited.
pub type CommandValues = BTreeMap<String, (String, CaptureType)>;

/// A command whose placeholders have been filled.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FilledCommand {
    pub text: String,
    /// Names of the placeholders that had neither a usable value nor a default.
    pub missing: Vec<String>,
}

/// Returns the value and type of the placeholder with the given name, or `None` if it is unknown.
pub type PlaceholderLookup<'a> = dyn Fn(&str) -> Option<(String, CaptureType)> + 'a;

/// Fills the placeholders in rule text. An unknown value becomes its default or else its name. A value after a
/// command-line option is quoted, because the user will copy it into a shell. The result is not escaped for display.
pub fn fill_text(template: &str, lookup: &PlaceholderLookup<'_>) -> String {
    let mut out = String::new();
    for piece in parse_template(template) {
        match piece {
            TemplateSegment::Text(text) => out.push_str(text),
            TemplateSegment::Placeholder { name, part, fallback } => match resolve_placeholder(name, part, lookup) {
                Some((value, _)) if ends_with_option(&out) => {
                    let word = shell_word(&value, CaptureType::Text).filter(|word| word.len() <= MAX_VALUE_CHARS);
                    out.push_str(word.as_deref().or(fallback).unwrap_or(name));
                }
                Some((value, _)) => out.push_str(&truncate_chars(value.trim(), MAX_VALUE_CHARS)),
                None => push_fallback(&mut out, fallback.unwrap_or(name)),
            },
        }
    }
    out
}

/// Returns whether text ends like `--rows ` or `--datadir=`, so that an argument follows.
fn ends_with_option(text: &str) -> bool {
    let Some(rest) = text.strip_suffix([' ', '=']) else { return false };
    let word = rest.rsplit([' ', '`']).next().unwrap_or_default();
    word.strip_prefix("--").is_some_and(|name| name.ends_with(|last: char| last.is_ascii_lowercase()))
}

/// Returns the values that `lookup` has for the placeholders of command templates, for a later [`fill_with`].
pub fn bind<'t>(templates: impl IntoIterator<Item = &'t String>, lookup: &PlaceholderLookup<'_>) -> CommandValues {
    let mut values = CommandValues::new();
    for segment in templates.into_iter().flat_map(|template| parse_template(template)) {
        if let TemplateSegment::Placeholder { name, .. } = segment {
            values.extend(lookup(name).map(|value| (name.to_owned(), value)));
        }
    }
    // A relative path is completed with the data directory.
    if values.values().any(|(value, kind)| *kind == CaptureType::Path && !value.starts_with('/')) {
        values.extend(lookup("datadir").map(|value| ("datadir".to_owned(), value)));
    }
    values
}

/// Fills the placeholders in a command like [`fill_command`], from stored values.
pub fn fill_with(template: &str, values: &CommandValues) -> FilledCommand {
    fill_command(template, &|name| values.get(name).cloned())
}

/// Prefixes of the paths that the server logs relative to its working directory, which is the data directory.
const DATADIR_FILE_PREFIXES: [&str; 5] = ["./", "ibdata", "ib_logfile", "undo0", "aria_log"];

/// Makes a path in the data directory absolute if that directory is known, because the user runs commands from
/// elsewhere.
fn resolve_in_datadir(value: String, lookup: &PlaceholderLookup<'_>) -> String {
    let datadir = || Some(lookup("datadir")?.0).filter(|path| path.starts_with('/'));
    match datadir().filter(|_| DATADIR_FILE_PREFIXES.iter().any(|start| value.starts_with(start))) {
        Some(datadir) => format!("{}/{}", datadir.trim_end_matches('/'), value.trim_start_matches("./")),
        None => value,
    }
}

/// Fills the placeholders in a command, inserting each value as one shell word.
///
/// A value that is unknown or invalid for its type becomes its default. Without a default it becomes `'<name>'` and is
/// listed in [`FilledCommand::missing`].
pub fn fill_command(template: &str, lookup: &PlaceholderLookup<'_>) -> FilledCommand {
    let mut filled = FilledCommand::default();
    for piece in parse_template(template) {
        match piece {
            TemplateSegment::Text(text) => filled.text.push_str(text),
            TemplateSegment::Placeholder { name, part, fallback } => {
                let inside_quotes = ends_inside_quotes(&filled.text);
                let value = resolve_placeholder(name, part, lookup).map(|(value, kind)| match kind {
                    CaptureType::Path => (resolve_in_datadir(value, lookup), kind),
                    _ => (value, kind),
                });
                match value.and_then(|(value, kind)| to_shell_argument(&value, kind, inside_quotes)) {
                    Some(word) => filled.text.push_str(&word),
                    None => push_unresolved(&mut filled, name, fallback, inside_quotes),
                }
            }
        }
    }
    filled
}

/// Appends the default of a placeholder without a value, or else a `<name>` marker, which is recorded as missing.
fn push_unresolved(filled: &mut FilledCommand, name: &str, default: Option<&str>, inside_quotes: bool) {
    if let Some(text) = default {
        filled.text.push_str(text);
        return;
    }
    let marker = format!("<{name}>");
    filled.text.push_str(&if inside_quotes { marker } else { single_quote(&marker) });
    if !filled.missing.iter().any(|known| known == name) {
        filled.missing.push(name.to_owned());
    }
}

/// Converts a value to a shell word, without the scheme of an address or the trailing slash of a path.
///
/// Returns `None` if the value is invalid for its type, or needs quoting in a position that is already inside quotes.
fn to_shell_argument(value: &str, kind: CaptureType, inside_quotes: bool) -> Option<String> {
    let value = match kind {
        CaptureType::Address => value.split_once("://").map_or(value, |(_, rest)| rest),
        CaptureType::Path if value.len() > 1 => value.trim_end_matches('/'),
        _ => value,
    };
    let word = shell_word(value, kind)?;
    (!inside_quotes || word == value).then_some(word)
}

/// Looks up a placeholder and extracts the requested `part` (`host`, `bracketed`, `folder`, `duration` or `port`). Returns
/// `None` if the result is unknown or blank.
pub fn resolve_placeholder(
    name: &str,
    part: Option<&str>,
    lookup: &PlaceholderLookup<'_>,
) -> Option<(String, CaptureType)> {
    let (value, kind) = lookup(name)?;
    // The path of a log identifies an input, so it must stay as the user gave it.
    let value = if kind == CaptureType::Path && name != "log" { collapse_slashes(value) } else { value };
    match part {
        Some("bracketed") if host_of(&value).contains(':') => {
            Some((format!("[{}]", host_of(&value)), CaptureType::Address))
        }
        Some("host" | "bracketed") => Some((host_of(&value).to_owned(), CaptureType::Host)),
        Some("folder") => Some((value[..=value.rfind('/')?].to_owned(), kind)),
        Some("duration") => Some((readable_duration(&value).unwrap_or(value), CaptureType::Text)),
        Some(_) => {
            let rest = value.split_once("://").map_or(value.as_str(), |(_, rest)| rest);
            let port = rest.rsplit_once(':')?.1.split('/').next()?;
            Some((port.to_owned(), CaptureType::Port))
        }
        None => Some((value, kind)),
    }
    .filter(|(value, _)| !value.trim().is_empty())
}

/// Removes repeated slashes from a path. Galera logs paths such as `/var/lib/mysql//grastate.dat`, because it appends a
/// slash to a data directory that already ends with one. A URL is left unchanged.
fn collapse_slashes(path: String) -> String {
    if path.contains("://") {
        return path;
    }
    let mut characters: Vec<char> = path.chars().collect();
    characters.dedup_by(|next, previous| *next == '/' && *previous == '/');
    characters.into_iter().collect()
}

/// Rewrites an ISO 8601 duration such as `PT10.1169S` as `10 s`. Returns `None` if the text is not a duration, or if
/// rounding would turn it into `0 s`.
fn readable_duration(text: &str) -> Option<String> {
    let seconds = parse_duration_seconds(text).filter(|seconds| *seconds >= 1.0)?;
    Some(format_seconds(seconds as i64))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lookup(name: &str) -> Option<(String, CaptureType)> {
        match name {
            "path" => Some(("/srv/my data/key.pem".to_owned(), CaptureType::Path)),
            "file" => Some(("./ibdata1".to_owned(), CaptureType::Path)),
            "datadir" => Some(("/var/lib/mysql/".to_owned(), CaptureType::Path)),
            "table" => Some(("shop.stock".to_owned(), CaptureType::Identifier)),
            "copy" => Some(("ibdata_copy".to_owned(), CaptureType::Identifier)),
            "evil" => Some(("x'; reboot; '".to_owned(), CaptureType::Identifier)),
            "address" => Some(("ssl://[fd00::3]:4567".to_owned(), CaptureType::Address)),
            _ => None,
        }
    }

    #[test]
    fn text_uses_value_then_default_then_name() {
        assert_eq!(fill_text("{path} of {node|the node}, {who}", &lookup), "/srv/my data/key.pem of the node, who");
    }

    #[test]
    fn iso_duration_is_made_readable_only_on_request() {
        let fill = |template: &str, value: &str| fill_text(template, &|_| Some((value.to_owned(), CaptureType::Word)));
        assert_eq!(fill("{stall.duration}", "PT10.1169S"), "10 s");
        assert_eq!(fill("{stall.duration}", "PT1M12.3S"), "72 s");
        assert_eq!(fill("{stall.duration}", "PT0.5S"), "PT0.5S");
        assert_eq!(fill("{stall.duration}", "PTxS"), "PTxS");
        assert_eq!(fill("{timeout}", "PT5S"), "PT5S");
    }

    #[test]
    fn repeated_slashes_are_removed_from_logged_paths() {
        let path = |_: &str| Some(("/var/lib/mysql//grastate.dat".to_owned(), CaptureType::Path));
        assert_eq!(fill_text("{path} in {path.folder}", &path), "/var/lib/mysql/grastate.dat in /var/lib/mysql/");
        assert_eq!(fill_command("namei -l {path}", &path).text, "namei -l /var/lib/mysql/grastate.dat");
        assert_eq!(fill_text("{log}", &path), "/var/lib/mysql//grastate.dat");
        assert_eq!(collapse_slashes("file:///srv/key.pem".to_owned()), "file:///srv/key.pem");
    }

    #[test]
    fn commands_quote_by_type() {
        assert_eq!(fill_command("ls -l {path}", &lookup).text, "ls -l '/srv/my data/key.pem'");
        assert_eq!(fill_command("nc -vz {address.host} {address.port}", &lookup).text, "nc -vz fd00::3 4567");
        assert_eq!(fill_command("TCP:{address.bracketed}:1", &lookup).text, "TCP:'[fd00::3]':1");
        assert_eq!(
            fill_command("openssl s_client -connect {address}", &lookup).text,
            "openssl s_client -connect '[fd00::3]:4567'"
        );
    }

    #[test]
    fn data_directory_file_gets_absolute_path_in_commands() {
        assert_eq!(fill_command("ls -l {file} {datadir}", &lookup).text, "ls -l /var/lib/mysql/ibdata1 /var/lib/mysql");
        assert_eq!(fill_text("{file}", &lookup), "./ibdata1");
        assert_eq!(
            fill_command("mariadb -e 'CHECK TABLE {copy}'", &lookup).text,
            "mariadb -e 'CHECK TABLE ibdata_copy'"
        );
    }

    #[test]
    fn only_plain_values_are_inserted_inside_quotes() {
        assert_eq!(
            fill_command("mariadb -e 'CHECK TABLE {table}'", &lookup).text,
            "mariadb -e 'CHECK TABLE shop.stock'"
        );
        let filled = fill_command("mariadb -e 'CHECK TABLE {evil}'", &lookup);
        assert_eq!(filled.text, "mariadb -e 'CHECK TABLE <evil>'");
        assert_eq!(filled.missing, ["evil"]);
    }

    #[test]
    fn quote_in_value_does_not_break_quoting_of_later_values() {
        let filled = fill_command("grep {evil} {odd} -e 'x {evil}'", &|name| match name {
            "odd" => Some(("it's".to_owned(), CaptureType::Text)),
            _ => lookup(name),
        });
        assert_eq!(shlex::split(&filled.text).expect("words"), ["grep", "x'; reboot; '", "it's", "-e", "x <evil>"]);
    }

    #[test]
    fn unknown_placeholder_is_reported_as_missing() {
        let filled = fill_command("ls -l {ssl_key}", &lookup);
        assert_eq!(filled.text, "ls -l '<ssl_key>'");
        assert_eq!(filled.missing, ["ssl_key"]);
    }

    #[test]
    fn non_placeholder_braces_are_kept() {
        assert_eq!(fill_text("awk '{print $1}' {}", &lookup), "awk '{print $1}' {}");
    }
}
