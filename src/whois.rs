//! `galera-rca whois`: prints everything that the logs reveal about the node with a given name, UUID or address.

use std::io::{BufWriter, Write};
use std::net::Ipv6Addr;

use anyhow::Result;
use clap::Args;
use galera_rca_model::event_log;
use galera_rca_model::identity::id::host_of;
use galera_rca_report::json;
use galera_rca_report::whois::print as whois;
use galera_rca_report::whois::{WhoisResult, whois as build};
use galera_rca_rules::nearest::nearest_few;

use super::logs::InputArgs;
use super::options::{FormatArgs, RowsFormat};
use super::terminal::{self, TerminalArgs};

const AFTER_HELP: &str = "\
Exit status:
  0  The node was found
  1  The node does not appear in the logs
  2  Usage error, or an input could not be read

Examples:
  galera-rca whois b63c1f5a-9f1a node1.log node2.log
  galera-rca whois 10.0.0.3 *.log";

/// The options of `whois`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
pub(crate) struct WhoisArgs {
    /// The node to look up.
    ///
    /// A UUID can be complete or shortened, as in b63c1f5a-9f1a. An address can include a scheme and a port.
    #[arg(value_name = "NODE|UUID|ADDRESS")]
    pub who: String,
    #[command(flatten)]
    pub logs: InputArgs,
    #[command(flatten)]
    pub format: FormatArgs<RowsFormat>,
    #[command(flatten)]
    pub terminal: TerminalArgs,
}

/// Limits how many similar names are suggested for an unknown query.
const MAX_SUGGESTIONS: usize = 5;

/// Runs the command. Returns exit status 0 if the node is known, 1 if it is not, and 2 if an input could not be read.
pub(crate) fn run(options: &WhoisArgs) -> Result<u8> {
    let (analysis, result) = options.logs.clone().into_analysis_args().analyze_and_query(
        event_log::DIAGNOSIS_LIMITS,
        InputArgs::or_local_log,
        |_, _, model| build(model, &normalize_query(&options.who)),
    )?;
    let mut out = BufWriter::new(terminal::stdout());
    match options.format.selected() {
        RowsFormat::Text => whois::write_text(&mut out, &result, terminal::text_options(&options.terminal))?,
        RowsFormat::Json => json::write(&mut out, &result)?,
        RowsFormat::Ndjson => json::write_json_lines(&mut out, &result.nodes)?,
    }
    out.flush()?;
    if result.nodes.is_empty() {
        terminal::print_message(&unknown_node_message(&result));
    }
    Ok(analysis.exit_status(result.nodes.is_empty()))
}

/// Rewrites an IPv6 address as the server logs it: in lowercase, with zeros compressed. Any other query is returned
/// unchanged.
fn normalize_query(query: &str) -> String {
    let address = host_of(query.trim()).parse::<Ipv6Addr>();
    address.map_or_else(|_| query.to_owned(), |address| address.to_string())
}

fn unknown_node_message(result: &WhoisResult) -> String {
    let suggestions = nearest_few(&result.asked, result.known_names.iter().map(String::as_str), MAX_SUGGESTIONS);
    let names = if suggestions.is_empty() {
        "the logs contain no node names".to_owned()
    } else {
        format!("known nodes: {}", suggestions.join(", "))
    };
    format!("'{}' does not appear in these logs; {names}", result.asked)
}
