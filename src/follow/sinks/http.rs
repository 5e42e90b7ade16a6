//! The HTTP client of the sinks: sends one JSON POST request with a timeout, and never follows redirects.

use std::io::{self, Read};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use chrono::{DateTime, Utc};
use galera_rca_host::probe::port::resolve_host;
use ureq::config::Config;
use ureq::http::{HeaderMap, StatusCode, Uri};
use ureq::tls::{Certificate, PemItem, RootCerts, TlsConfig, parse_pem};
use ureq::unversioned::resolver::{ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::{DefaultConnector, NextTimeout};
use ureq::{Agent, Proxy};

/// Limits a whole request, from name resolution to the last byte of the response.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// The JSON body of a POST request, and the headers specific to it.
pub(crate) struct SinkRequest {
    pub body: String,
    pub headers: Vec<(&'static str, String)>,
}

impl SinkRequest {
    /// Creates a request with this JSON body and no extra headers.
    pub(crate) fn json(body: &serde_json::Value) -> Self {
        Self { body: body.to_string(), headers: Vec::new() }
    }
}

/// The parts of an HTTP response that decide whether and when to retry.
pub(crate) struct SinkResponse {
    pub status: StatusCode,
    /// The delay that the `Retry-After` header asks for.
    pub retry_after: Option<Duration>,
    /// At most the first 16 KiB of the body.
    pub body: Vec<u8>,
}

/// The URL of a sink, with its HTTP client and the headers for every request.
pub(crate) struct SinkEndpoint {
    agent: Agent,
    url: Uri,
    headers: HeaderMap,
}

impl SinkEndpoint {
    /// Configures the client without connecting. `ca_file` replaces the system's CA bundle.
    ///
    /// # Errors
    /// The URL uses HTTPS and no CA certificate can be loaded.
    pub(crate) fn new(url: Uri, headers: HeaderMap, ca_file: Option<&Path>) -> Result<Self> {
        let is_tls = url.scheme_str() == Some("https");
        #[allow(deprecated, reason = "ring only lacks post-quantum key exchange, which needs a second library")]
        let tls = TlsConfig::builder()
            .unversioned_rustls_crypto_provider(Arc::new(rustls::crypto::ring::default_provider()))
            .root_certs(if is_tls { load_root_certs(ca_file)? } else { RootCerts::new_with_certs(&[]) });
        let config = Config::builder()
            .tls_config(tls.build())
            .proxy(Proxy::try_from_env().filter(|_| is_tls))
            .timeout_global(Some(REQUEST_TIMEOUT))
            .http_status_as_error(false)
            // A redirect would send credentials and log lines to an address that the user did not choose.
            .max_redirects(0)
            .max_idle_connections(0)
            .user_agent(concat!("galera-rca/", env!("CARGO_PKG_VERSION")));
        Ok(Self {
            agent: Agent::with_parts(config.build(), DefaultConnector::default(), SinkHostResolver),
            url,
            headers,
        })
    }

    /// Returns `HOST:PORT` for use in messages. The rest of the URL may contain secrets.
    pub(crate) fn host_and_port(&self) -> String {
        format!("{}:{}", self.url.host().unwrap_or_default(), port_or_default(&self.url))
    }

    /// Sends the request and returns the response, whatever its status.
    ///
    /// # Errors
    /// No response arrived. The message is suitable for the user.
    pub(crate) fn post(&self, post: &SinkRequest) -> Result<SinkResponse, String> {
        let request = self.agent.post(&self.url).content_type("application/json");
        let request = self.headers.iter().fold(request, |request, (name, value)| request.header(name, value));
        let request = post.headers.iter().fold(request, |request, (name, value)| request.header(*name, value));
        let mut response = request.send(&post.body).map_err(describe_error)?;
        let retry_after =
            response.headers().get("retry-after").and_then(|value| parse_retry_after(value.to_str().ok()?));
        let mut body = Vec::new();
        // The status already shows whether the event was accepted, so a failure to read the body is ignored.
        let _ = response.body_mut().as_reader().take(16 << 10).read_to_end(&mut body);
        Ok(SinkResponse { status: response.status(), retry_after, body })
    }
}

/// Parses a number of seconds or a date. Returns `None` for any other text, and for a date in the past.
fn parse_retry_after(value: &str) -> Option<Duration> {
    if let Ok(seconds) = value.parse() {
        return Some(Duration::from_secs(seconds));
    }
    DateTime::parse_from_rfc2822(value).ok()?.signed_duration_since(Utc::now()).to_std().ok()
}

/// Describes a transport error without revealing the URL.
fn describe_error(error: ureq::Error) -> String {
    let text = match error {
        ureq::Error::Io(error) => error.to_string(),
        ureq::Error::Timeout(_) => format!("no response within {} s", REQUEST_TIMEOUT.as_secs()),
        ureq::Error::BadUri(_) => "invalid URL".to_owned(),
        error => error.to_string(),
    };
    text.replace("UnknownIssuer", "unknown CA (pass the CA certificate with --sink-ca FILE)")
}

fn port_or_default(url: &Uri) -> u16 {
    url.port_u16().unwrap_or(if url.scheme_str() == Some("https") { 443 } else { 80 })
}

/// Loads the CA certificates to trust: those in `ca_file` if it is set, otherwise those of the operating system.
///
/// The system's store honors `SSL_CERT_FILE` and `SSL_CERT_DIR`. Fails if no certificate is found.
fn load_root_certs(ca_file: Option<&Path>) -> Result<RootCerts> {
    let Some(file) = ca_file else {
        let system = rustls_native_certs::load_native_certs().certs;
        ensure!(!system.is_empty(), "no system CA certificates found; install ca-certificates, or use --sink-ca FILE");
        return Ok(system.iter().map(|der| Certificate::from_der(der).to_owned()).into());
    };
    let pem = std::fs::read(file).with_context(|| format!("cannot read {}", file.display()))?;
    let mut certificates = Vec::new();
    for item in parse_pem(&pem).map_while(Result::ok) {
        if let PemItem::Certificate(certificate) = item {
            certificates.push(certificate);
        }
    }
    ensure!(!certificates.is_empty(), "{} contains no certificate in PEM format", file.display());
    Ok(RootCerts::new_with_certs(&certificates))
}

/// Resolves host names like the rest of this program, which also works in a statically linked build.
#[derive(Debug)]
struct SinkHostResolver;

impl Resolver for SinkHostResolver {
    fn resolve(&self, url: &Uri, _: &Config, _: NextTimeout) -> Result<ResolvedSocketAddrs, ureq::Error> {
        let ips = resolve_host(url.host().unwrap_or_default(), REQUEST_TIMEOUT).map_err(io::Error::other)?;
        let mut resolved = self.empty();
        // `ResolvedSocketAddrs` has a fixed capacity of 16.
        ips.into_iter().take(8).for_each(|address| resolved.push(SocketAddr::new(address, port_or_default(url))));
        if resolved.is_empty() { Err(ureq::Error::HostNotFound) } else { Ok(resolved) }
    }
}
