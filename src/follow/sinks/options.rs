//! Command-line options of the sinks, and their validation. Every user of a machine can read a command line, so secrets
//! are read from files.

use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use clap::{Args, ValueEnum};
use ring::hmac;
use serde::{Deserialize, Serialize};
use ureq::http::{HeaderMap, HeaderName, HeaderValue, Uri};

use super::http::SinkEndpoint;
use super::protocol::SinkProtocol;

/// The destinations of alerts.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Alert delivery options")]
pub(crate) struct SinkArgs {
    /// Send alerts to this Alertmanager.
    #[arg(long, value_name = "URL")]
    alertmanager: Vec<String>,
    /// Post alerts to this webhook.
    #[arg(long, value_name = "URL")]
    webhook: Vec<String>,
    /// What a webhook receives.
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = WebhookFormat::Json)]
    webhook_format: WebhookFormat,
    /// Send alerts to this OpenTelemetry (OTLP/HTTP) receiver.
    #[arg(long, value_name = "URL")]
    otlp: Vec<String>,
    /// Read the webhook signing key from FILE.
    ///
    /// The key is either whsec_ followed by Base64, or plain text. It must be at least 16 bytes long.
    #[arg(long, value_name = "FILE")]
    webhook_secret_file: Option<PathBuf>,
    /// Read HTTP headers for Alertmanager from FILE, one "Name: value" per line.
    #[arg(long, value_name = "FILE")]
    alertmanager_headers_file: Option<PathBuf>,
    /// Read HTTP headers for the webhook from FILE, one "Name: value" per line.
    #[arg(long, value_name = "FILE")]
    webhook_headers_file: Option<PathBuf>,
    /// Read HTTP headers for the OTLP receiver from FILE, one "Name: value" per line.
    #[arg(long, value_name = "FILE")]
    otlp_headers_file: Option<PathBuf>,
    /// Verify HTTPS destinations with the CA certificates in this PEM file instead of the system CAs.
    #[arg(long, value_name = "FILE")]
    sink_ca: Option<PathBuf>,
    /// Add a label, such as env=prod, to every alert (repeatable).
    #[arg(long = "label", value_name = "NAME=VALUE", value_parser = parse_label)]
    pub labels: Vec<(String, String)>,
    /// What to redact in the alerts that are sent.
    #[arg(long, value_enum, value_name = "LEVEL", default_value_t = SinkRedaction::Data)]
    pub redact_sinks: SinkRedaction,
    /// Maximum size of the queue of undelivered events for each destination, in KiB.
    ///
    /// With --state, the queues are kept across restarts.
    #[arg(long, value_name = "KIB", default_value_t = 1024, value_parser = clap::value_parser!(u16).range(16..=8192))]
    pub queue_size: u16,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum WebhookFormat {
    /// The event, signed according to Standard Webhooks. Requires --webhook-secret-file.
    Json,
    /// A message for Slack or Mattermost.
    Text,
}

// The command line defaults to `Data`. `Default` is `Off` because it only describes an outbox that was never saved,
// whose contents must not be assumed to be redacted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum SinkRedaction {
    /// Do not redact anything.
    #[default]
    Off,
    /// Redact passwords, SQL statements and row values.
    Data,
    /// Also redact names and addresses.
    All,
}

impl SinkArgs {
    /// Returns the name, protocol and endpoint of each configured sink. Sinks of one kind are named `webhook`,
    /// `webhook-2` and so on.
    ///
    /// # Errors
    /// A URL, key, header file or CA file is invalid. The message never shows a URL or the contents of a file.
    pub(crate) fn targets(&self) -> Result<Vec<(String, SinkProtocol, SinkEndpoint)>> {
        let key =
            self.webhook_secret_file.as_deref().map(read_signing_key).transpose().context("--webhook-secret-file")?;
        // The lack of a signing key is an error only once a URL needs it.
        let webhook = match self.webhook_format {
            WebhookFormat::Json => key.map(|key| SinkProtocol::Webhook(Box::new(key))),
            WebhookFormat::Text => Some(SinkProtocol::Chat),
        };
        let kinds = [
            ("alertmanager", Some(SinkProtocol::Alertmanager), &self.alertmanager, &self.alertmanager_headers_file),
            ("webhook", webhook, &self.webhook, &self.webhook_headers_file),
            ("otlp", Some(SinkProtocol::Otlp), &self.otlp, &self.otlp_headers_file),
        ];
        let mut targets = Vec::new();
        for (kind, protocol, urls, file) in kinds {
            let headers =
                file.as_deref().map(read_headers).transpose().with_context(|| format!("--{kind}-headers-file"))?;
            for (argument, number) in urls.iter().zip(1..) {
                let protocol = protocol.clone().context(
                    "--webhook requires --webhook-secret-file FILE; to create one, run: echo whsec_$(openssl rand -base64 32) > FILE; \
                     for Slack or Mattermost, pass --webhook-format text instead",
                )?;
                let endpoint = parse_url(argument, protocol.path())
                    .and_then(|url| {
                        SinkEndpoint::new(url, headers.clone().unwrap_or_default(), self.sink_ca.as_deref())
                    })
                    .with_context(|| format!("--{kind}"))?;
                targets.push((
                    if number == 1 { kind.to_owned() } else { format!("{kind}-{number}") },
                    protocol,
                    endpoint,
                ));
            }
        }
        Ok(targets)
    }
}

/// Parses a URL, or reads it from a file for `@FILE`, and appends the protocol's `path` unless it is already there. A
/// URL with a user or query is accepted only from a file, because it may be secret.
fn parse_url(argument: &str, path: &str) -> Result<Uri> {
    let text = match argument.strip_prefix('@') {
        Some(file) => read_small_file(Path::new(file))?,
        None => {
            ensure!(
                !argument.contains(['@', '?']),
                "a URL with credentials or a query string would be visible to other users; put it in a file and pass @FILE"
            );
            argument.to_owned()
        }
    };
    let (base, query) = text.split_at(text.find(['?', '#']).unwrap_or(text.len()));
    let base = if path.is_empty() { base } else { base.trim_end_matches('/').trim_end_matches(path) };
    let is_valid = |url: &Uri| {
        let host = url.host().unwrap_or_default();
        // `Uri` accepts an invalid port such as `:99999` and then reports none, so check whether one was written.
        let has_no_port = url.authority().is_some_and(|authority| authority.as_str().ends_with(host));
        matches!(url.scheme_str(), Some("http" | "https")) && !host.is_empty() && (has_no_port || url.port().is_some())
    };
    format!("{base}{path}{query}")
        .parse()
        .ok()
        .filter(is_valid)
        .context("invalid URL; expected http[s]://HOST[:PORT][/PATH]")
}

/// Reads the webhook signing key: `whsec_` followed by Base64, or plain text. The key must have at least 16 bytes.
fn read_signing_key(file: &Path) -> Result<hmac::Key> {
    let text = read_small_file(file)?;
    let bytes = match text.strip_prefix("whsec_") {
        Some(encoded) => STANDARD.decode(encoded).ok().context("the text after whsec_ is not valid Base64")?,
        None => text.into_bytes(),
    };
    ensure!(bytes.len() >= 16, "the key in {} is too short; use at least 16 bytes", file.display());
    Ok(hmac::Key::new(hmac::HMAC_SHA256, &bytes))
}

/// Reads `Name: value` headers, one per line. Empty lines and `#` comments are skipped.
fn read_headers(file: &Path) -> Result<HeaderMap> {
    let parse_header = |line: &str| -> Option<(HeaderName, HeaderValue)> {
        let (name, value) = line.split_once(':')?;
        Some((name.parse().ok()?, value.trim().parse().ok()?))
    };
    let text = read_small_file(file)?;
    let lines = text.lines().map(str::trim).zip(1..).filter(|(line, _)| !line.is_empty() && !line.starts_with('#'));
    lines
        .map(|(line, number)| {
            parse_header(line).with_context(|| format!("{}:{number}: expected 'Name: value'", file.display()))
        })
        .collect()
}

/// Reads a text file of less than 32 KiB and trims trailing whitespace.
fn read_small_file(file: &Path) -> Result<String> {
    const MAX_FILE_BYTES: usize = 32 << 10;
    let mut text = String::new();
    std::fs::File::open(file)
        .and_then(|opened| opened.take(MAX_FILE_BYTES as u64).read_to_string(&mut text))
        .with_context(|| format!("cannot read {}", file.display()))?;
    ensure!(text.len() < MAX_FILE_BYTES, "{} is too large; it must be smaller than 32 KiB", file.display());
    Ok(text.trim_end().to_owned())
}

/// Parses `--label NAME=VALUE`. Rejects the label that identifies an alert. The others are allowed, because one value for
/// all alerts still keeps them distinct.
fn parse_label(text: &str) -> Result<(String, String), String> {
    let is_valid_name = |name: &str| {
        name.starts_with(|c: char| c.is_ascii_alphabetic())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    match text.split_once('=') {
        Some(("id", _)) => Err("the label 'id' is reserved; use a different name".to_owned()),
        Some((name, value)) if is_valid_name(name) && !value.is_empty() => Ok((name.to_owned(), value.to_owned())),
        _ => Err("expected NAME=VALUE, such as env=prod; the name may contain letters, digits and _".to_owned()),
    }
}
