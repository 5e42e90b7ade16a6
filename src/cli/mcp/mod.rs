//! `galera-rca mcp`: a server of the Model Context Protocol, for assistants.
//!
//! `protocol` and `http` speak it; `server` keeps what outlives a call; each call is answered by a process of its own, the
//! `worker`, which is held to the roots, can be ended, and gives all its memory back.

mod http;
mod protocol;
mod server;
mod tools;
mod worker;

use std::io::{self, IsTerminal};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::Args;

use super::options::{self, RulesFolders};
use super::secrets::Switch;
use super::terminal::{self, EXIT_QUIET};
use server::{Policy, Server};
use worker::Scope;

/// Characters of a token that can't be guessed by trying.
const SHORTEST_TOKEN: usize = 16;

/// The options of `mcp`.
#[derive(Debug, Args)]
#[command(
    after_help = "It only reads, and connects to nothing.\n\nExamples:\n  galera-rca mcp --root /var/log/mysql\n  \
                        galera-rca mcp --root incidents --listen 127.0.0.1:9106 --token-file token"
)]
pub struct Mcp {
    /// A folder whose files may be read (may be given several times; default: none, only pasted text is judged).
    #[arg(long = "root", value_name = "DIR")]
    roots: Vec<PathBuf>,
    /// Serve streamable HTTP at this loopback address, in place of the standard streams.
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<SocketAddr>,
    /// A file with the bearer token for --listen (default: a new one, printed at the start).
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
    /// Replace names, addresses, statements and other secrets by pseudonyms.
    #[arg(long, value_enum, value_name = "on|off", num_args = 0..=1, require_equals = true)]
    #[arg(default_value = "on", default_missing_value = "on")]
    redact: Switch,
    /// Write what each pseudonym stands for to FILE, readable only by you.
    #[arg(long, value_name = "FILE", value_parser = super::output::no_log)]
    redact_map: Option<PathBuf>,
    /// Replace UUIDs, too.
    #[arg(long)]
    redact_uuids: bool,
    /// End a call that takes longer.
    #[arg(long, value_name = "SECONDS", default_value_t = 120)]
    timeout: u64,
    #[command(flatten)]
    rules: RulesFolders,
    /// Answer the one call on standard input.
    #[arg(long, hide = true)]
    worker: bool,
}

/// Serves until the client leaves or the process is ended.
pub fn run(options: &Mcp) -> Result<u8> {
    if options.worker { worker::run() } else { serve(options) }.map(|()| EXIT_QUIET)
}

fn serve(options: &Mcp) -> Result<()> {
    let server = Arc::new(Server::new(policy(options)?)?);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let Some(address) = options.listen else {
        if io::stdin().is_terminal() {
            terminal::complain("this waits for an assistant, which starts it by itself: see galera-rca mcp --help");
        }
        let served = runtime.block_on(protocol::serve_stdio(server));
        // A thread may still wait for standard input.
        runtime.shutdown_timeout(Duration::from_secs(1));
        return served;
    };
    let endpoint = http::Endpoint::bind(address)?;
    let token = options.token_file.as_deref().map_or_else(server::unguessable, read_token)?;
    let shown = if options.token_file.is_some() { "(that of --token-file)" } else { &token };
    terminal::complain(&format!("listening at {} for Authorization: Bearer {shown}", endpoint.url()));
    runtime.block_on(endpoint.serve(server, &token))
}

/// What is wrong with the options is told now, to the user, and not later to the assistant.
fn policy(options: &Mcp) -> Result<Policy> {
    options::table(&options.rules)?;
    let real = |folders: &[PathBuf]| folders.iter().map(|folder| real_folder(folder)).collect::<Result<Vec<_>>>();
    let scope = Scope {
        roots: real(&options.roots)?,
        rules: real(&options.rules.folders)?,
        redact: options.redact == Switch::On,
        redact_uuids: options.redact_uuids,
    };
    if let Some(map) = &options.redact_map {
        let folder = real_folder(std::path::absolute(map)?.parent().unwrap_or(map))?;
        let is_inside = scope.roots.iter().any(|root| folder.starts_with(root));
        ensure!(!is_inside, "--redact-map lies in a folder of --root, where the assistant could ask for it");
    }
    let (map, timeout) = (options.redact_map.clone(), Duration::from_secs(options.timeout));
    Ok(Policy { scope, map, timeout, is_shared: options.listen.is_some() })
}

fn real_folder(folder: &Path) -> Result<PathBuf> {
    let real = folder.canonicalize().with_context(|| format!("cannot use the folder {}", folder.display()))?;
    ensure!(real.is_dir(), "{} is no folder; give the one that it lies in", folder.display());
    Ok(real)
}

fn read_token(path: &Path) -> Result<String> {
    let text = std::fs::read_to_string(path).with_context(|| format!("cannot read the token in {}", path.display()))?;
    let token = text.trim();
    ensure!(
        token.len() >= SHORTEST_TOKEN && token.bytes().all(|byte| byte.is_ascii_graphic()),
        "{} must hold one word of {SHORTEST_TOKEN} characters or more; make it with: openssl rand -hex 16",
        path.display()
    );
    Ok(token.to_owned())
}
