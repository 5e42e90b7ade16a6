//! `galera-rca mcp`: a Model Context Protocol (MCP) server for AI assistants.
//!
//! `protocol` and `http` implement the protocol, and `server` holds the state that outlives a call. Each call runs in
//! its own `worker` process, which is confined to the root directories, can be killed on a timeout, and releases all
//! its memory on exit.

mod http;
mod protocol;
mod search;
mod server;
mod tools;
mod worker;

use std::io::{self, IsTerminal};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use galera_rca_host::probe::trust;

use self::server::{McpPolicy, McpServer};
use self::worker::McpScope;
use crate::options::{self, RuleDirArgs};
use crate::redaction::RedactionArgs;
use crate::terminal::{self, EXIT_OK};

/// Minimum length of a bearer token, so that it cannot be guessed by brute force.
const MIN_TOKEN_CHARS: usize = 16;

const AFTER_HELP: &str = "\
Examples:
  galera-rca mcp --root /var/log/mysql
  galera-rca mcp --root incidents --listen 127.0.0.1:9106 --token-file token";

/// The options of `mcp`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
pub(crate) struct McpArgs {
    /// Allow reading files in DIR (repeatable).
    ///
    /// Without this option, only text that the assistant passes in can be analyzed.
    #[arg(long = "root", value_name = "DIR")]
    pub roots: Vec<PathBuf>,
    /// Listen for HTTP requests on this loopback address.
    ///
    /// Uses the Streamable HTTP transport. By default, the server uses standard input and output.
    #[arg(long, value_name = "ADDRESS:PORT")]
    pub listen: Option<SocketAddr>,
    /// Read the bearer token for --listen from FILE.
    ///
    /// By default, a new token is generated and printed at startup.
    #[arg(long, value_name = "FILE")]
    pub token_file: Option<PathBuf>,
    /// Time limit for each tool call.
    #[arg(long, value_name = "DURATION", default_value = "2m", value_parser = crate::time_spec::parse_duration)]
    pub timeout: Duration,
    #[command(flatten)]
    pub rules: RuleDirArgs,
    #[command(flatten)]
    pub redaction: RedactionArgs,
    /// Handle a single call from standard input.
    #[arg(long, hide = true)]
    pub worker: bool,
}

/// Serves until the client disconnects or the process is terminated. With `--worker`, answers a single call instead.
pub(crate) fn run(args: &McpArgs) -> Result<u8> {
    if args.worker {
        worker::run()?;
    } else {
        serve(args)?;
    }
    Ok(EXIT_OK)
}

fn serve(args: &McpArgs) -> Result<()> {
    let server = Arc::new(McpServer::new(build_policy(args)?)?);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let Some(address) = args.listen else {
        if io::stdin().is_terminal() {
            terminal::print_message(
                "waiting for an MCP client on standard input; this command is normally started by an AI assistant",
            );
        }
        let result = runtime.block_on(protocol::serve_stdio(server));
        // A thread may still be blocked on standard input, so do not wait for it indefinitely.
        runtime.shutdown_timeout(Duration::from_secs(1));
        return result;
    };
    let listener = http::McpHttpListener::bind(address)?;
    let token = args.token_file.as_deref().map_or_else(server::random_token, read_token)?;
    let displayed_token = if args.token_file.is_some() { "<token from --token-file>" } else { &token };
    terminal::print_message(&format!(
        "listening at {}; clients must send Authorization: Bearer {displayed_token}",
        listener.url()
    ));
    runtime.block_on(listener.serve(server, &token))
}

/// Builds the policy from the options. Everything is validated now, so that errors reach the user at startup and not
/// the assistant later.
fn build_policy(args: &McpArgs) -> Result<McpPolicy> {
    // Only validates the rules. Each worker loads them again.
    options::load_rule_table(&args.rules)?;
    let canonicalize_all = |directories: &[PathBuf]| {
        directories.iter().map(|directory| canonical_directory(directory)).collect::<Result<Vec<_>>>()
    };
    let scope = McpScope {
        roots: canonicalize_all(&args.roots)?,
        rules: canonicalize_all(&args.rules.directories)?,
        redact: !args.redaction.is_disabled(),
        redact_uuids: args.redaction.redact_uuids,
    };
    if let Some(map) = &args.redaction.redact_map {
        let directory = canonical_directory(std::path::absolute(map)?.parent().unwrap_or(map))?;
        let is_inside_root = scope.roots.iter().any(|root| directory.starts_with(root));
        ensure!(!is_inside_root, "--redact-map must be outside the --root directories, or the assistant could read it");
    }
    Ok(McpPolicy {
        scope,
        pseudonym_map_path: args.redaction.redact_map.clone(),
        timeout: args.timeout,
        // Several clients can connect over HTTP, but only one over the standard streams.
        is_shared: args.listen.is_some(),
    })
}

fn canonical_directory(directory: &Path) -> Result<PathBuf> {
    let canonical =
        directory.canonicalize().with_context(|| format!("cannot use directory {}", directory.display()))?;
    ensure!(canonical.is_dir(), "{} is not a directory; pass its parent directory", directory.display());
    Ok(canonical)
}

fn read_token(path: &Path) -> Result<String> {
    // Whoever can replace the token can read the logs through the server.
    if let Err(reason) = trust::ensure_trusted(&std::path::absolute(path)?) {
        bail!(
            "cannot use the token file {}: {reason}; it must be owned by you or root and not be writable by other users",
            path.display()
        );
    }
    let text = std::fs::read_to_string(path).with_context(|| format!("cannot read the token in {}", path.display()))?;
    let token = text.trim();
    ensure!(
        token.len() >= MIN_TOKEN_CHARS && token.bytes().all(|byte| byte.is_ascii_graphic()),
        "{} must contain a single token of at least {MIN_TOKEN_CHARS} characters; to generate one, run: openssl rand -hex 16",
        path.display()
    );
    Ok(token.to_owned())
}
