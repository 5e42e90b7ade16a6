//! The layout of the help: the overview of the commands, the option headings, and the one-screen form of `-h`.
//!
//! The descriptions themselves are the doc comments of the commands and options. The first paragraph of each is its
//! short form and should fit on one line.

use clap::Command;

/// Heading of the options that select and interpret the inputs.
pub(crate) const INPUT: &str = "Input options";
/// Heading of the options that restrict what is analyzed or shown.
pub(crate) const FILTER: &str = "Filter options";
/// Heading of the options that control the output and the exit status.
pub(crate) const OUTPUT: &str = "Output options";
/// Heading of the options that replace sensitive data.
pub(crate) const REDACTION: &str = "Redaction options";
/// Heading of the options for connecting to running servers.
pub(crate) const CONNECTION: &str = "Connection options";
/// Heading of the options that select containers or pods.
pub(crate) const CONTAINERS: &str = "Container options";
/// Heading of the options that every command accepts.
pub(crate) const GLOBAL: &str = "Global options";

/// The tasks in the overview, each with the commands that it describes and those that it only names. One screen has no room
/// to describe all of them.
const TASKS: [(&str, &[&str], &str); 3] = [
    ("Handle a failure", &["collect", "follow", "runbook", "report", "explain", "analyze"], ""),
    ("Examine a cluster", &["check", "stall", "compare", "incidents"], "open timeline whois verify bootstrap"),
    ("Share and set up", &[], "redact mcp rules config completions"),
];

const EXAMPLES: &str = "  journalctl -u mariadb | galera-rca     Find out what happened on this node
  galera-rca collect db1 db2 db3         Analyze the whole cluster over SSH
  sudo galera-rca follow                 Watch a failing node";

/// The options that `-h` lists, for each command that has too many for one screen.
const COMMON_OPTIONS: [(&str, &str); 14] = [
    ("analyze", "node since until incident format json full brief fail-on redact"),
    ("collect", "since output yes compose kubernetes namespace json redact"),
    ("incidents", "node since until ignore format json redact"),
    ("timeline", "node since until incident only kind all format json redact"),
    ("whois", "node format json"),
    ("stall", "watch save user socket defaults-file interval timeout json full"),
    ("compare", "rows show-values merge-from output keep ssh user defaults-file json full redact"),
    ("check", "before-restart as node diff upgrade-to cert key ca expiry ignore json"),
    ("verify", "yes dry-run ssh on config user socket defaults-file timeout json full"),
    ("bootstrap", "size without node format json"),
    ("runbook", "node keep without list format json redact"),
    ("follow", "from exit-on timeout state on-diagnosis metrics live alertmanager webhook ignore json"),
    ("report", "output bundle node since until incident redact redact-map"),
    ("open", "node since until incident ignore color"),
];

/// The width of a standard terminal, which `-h` must fit.
const SHORT_HELP_COLUMNS: usize = 80;

/// Replaces the top-level help with one screen that has the commands by task, and three examples.
pub(crate) fn with_overview(parser: Command) -> Command {
    let (header, literal) = (*parser.get_styles().get_header(), *parser.get_styles().get_literal());
    let mut template = "{about}\n{usage-heading} {usage}\n\n".to_owned();
    for (task, described, named) in TASKS {
        template += &format!("{header}{task}:{header:#}");
        for name in described {
            let about = parser.find_subcommand(name).and_then(Command::get_about).cloned().unwrap_or_default();
            template += &format!("\n  {literal}{name:11}{literal:#}{about}");
        }
        if !named.is_empty() {
            template += if described.is_empty() { " " } else { "\n  Also: " };
            template += named;
        }
        template += "\n";
    }

    template += &format!(
        "\n{header}Examples:{header:#}\n{EXAMPLES}\n\
         'galera-rca COMMAND -h' lists common options, and 'COMMAND --help' all of them."
    );
    parser.help_template(template)
}

/// Makes the help of every command fit on one screen, for `-h`. Parsing is not affected.
pub(crate) fn shorten(parser: Command) -> Command {
    let parser = parser.mut_args(|arg| arg.hide_short_help(true));
    parser.max_term_width(SHORT_HELP_COLUMNS).mut_subcommands(shorten_subcommand)
}

fn shorten_subcommand(command: Command) -> Command {
    let common = COMMON_OPTIONS.iter().find(|(name, _)| *name == command.get_name()).map(|(_, options)| *options);
    let command = command.mut_args(|arg| {
        let is_hidden = match (common, arg.get_long()) {
            (Some(common), Some(long)) => !common.split(' ').any(|name| name == long),
            _ => false,
        };
        let has_default = !arg.get_default_values().is_empty();
        arg.hide_short_help(is_hidden).help_heading(None).hide_default_value(has_default)
    });
    command.mut_subcommands(shorten_subcommand)
}
