//! The stateless streamable HTTP transport of the MCP server. A bearer token keeps out other users of this machine, and
//! the `Host` and `Origin` checks keep out web pages in their browsers.

use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use hyper::body::Incoming;
use hyper::header::{AUTHORIZATION, CONNECTION, HeaderValue, WWW_AUTHENTICATE};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use rmcp::transport::streamable_http_server::session::never::NeverSessionManager;
use rmcp::transport::{StreamableHttpServerConfig, StreamableHttpService};
use sha2::{Digest, Sha256};

use super::protocol::McpHandler;
use super::server::McpServer;

const ENDPOINT_PATH: &str = "/mcp";

/// Limits the size of a request body, to the same size as over standard input.
const MAX_REQUEST_BYTES: usize = 16 << 20;

/// A bound port that does not serve requests yet.
pub(crate) struct McpHttpListener {
    listener: TcpListener,
    address: SocketAddr,
}

impl McpHttpListener {
    /// Binds the address.
    ///
    /// # Errors
    /// The address is in use, or it is not a loopback address.
    pub(crate) fn bind(address: SocketAddr) -> Result<Self> {
        ensure!(address.ip().is_loopback(), "--listen requires a loopback address, such as 127.0.0.1:9106");
        let listener = TcpListener::bind(address).with_context(|| format!("cannot listen on {address}"))?;
        listener.set_nonblocking(true)?;
        Ok(Self { address: listener.local_addr()?, listener })
    }

    /// Returns the URL at which clients reach the server.
    pub(crate) fn url(&self) -> String {
        format!("http://{}{ENDPOINT_PATH}", self.address)
    }

    /// Serves requests that carry `token` until the process is terminated.
    pub(crate) async fn serve(self, server: Arc<McpServer>, token: &str) -> Result<()> {
        let handler = move || Ok(McpHandler(Arc::clone(&server)));
        let service =
            StreamableHttpService::new(handler, Arc::new(NeverSessionManager::default()), self.server_config());
        let (listener, token_hash) = (tokio::net::TcpListener::from_std(self.listener)?, hash_token(token));
        loop {
            let Ok((stream, _)) = listener.accept().await else {
                // The process has run out of file descriptors. Idle connections release theirs after 30 seconds.
                tokio::time::sleep(Duration::from_millis(100)).await;
                continue;
            };
            let service = service.clone();
            let authenticated = service_fn(move |request| {
                let service = service.clone();
                async move {
                    let mut response = match rejection(&request, &token_hash) {
                        Some(response) => response,
                        None => service.handle(request).await,
                    };
                    // The body of a refused request may be unread, so the client must not use the connection again.
                    if response.status().is_client_error() {
                        response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
                    }
                    Ok::<_, !>(response)
                }
            });
            tokio::spawn(
                http1::Builder::new().timer(TokioTimer::new()).serve_connection(TokioIo::new(stream), authenticated),
            );
        }
    }

    fn server_config(&self) -> StreamableHttpServerConfig {
        let address = self.address;
        StreamableHttpServerConfig::default()
            .with_legacy_session_mode(false)
            .with_json_response(true)
            .with_max_request_body_bytes(MAX_REQUEST_BYTES)
            // Hosts are allowed with any port, because the port differs at the other end of a tunnel.
            .with_allowed_hosts([&address.ip().to_string(), "localhost", "127.0.0.1", "::1"])
            .with_allowed_origins([format!("http://{address}"), format!("http://localhost:{}", address.port())])
    }
}

/// Hashes a token. Comparing hashes prevents the duration of the comparison from revealing the token.
fn hash_token(token: &str) -> [u8; 32] {
    Sha256::digest(token).into()
}

/// Returns a 401 response for a missing or wrong token, a 404 response for a wrong path, and `None` for an acceptable
/// request.
fn rejection<B: Default>(request: &Request<Incoming>, token_hash: &[u8; 32]) -> Option<Response<B>> {
    let authorization = request.headers().get(AUTHORIZATION).and_then(|value| value.to_str().ok()?.split_once(' '));
    let mut response = Response::default();
    if !authorization.is_some_and(|(scheme, presented)| {
        scheme.eq_ignore_ascii_case("bearer") && hash_token(presented.trim()) == *token_hash
    }) {
        *response.status_mut() = StatusCode::UNAUTHORIZED;
        response.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        return Some(response);
    }
    *response.status_mut() = StatusCode::NOT_FOUND;
    (request.uri().path().trim_end_matches('/') != ENDPOINT_PATH).then_some(response)
}
