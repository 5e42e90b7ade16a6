//! The differences between the kinds of sinks: URL path, request body, signature, and which responses are retried.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use galera_rca_report::sink::message::{AlertLabels, SinkMessage};
use galera_rca_report::sink::{alertmanager, chat, otlp};
use ring::hmac;
use serde_json::json;

use super::http::{SinkRequest, SinkResponse};

/// The wire protocol of a sink.
#[derive(Clone)]
pub(crate) enum SinkProtocol {
    Alertmanager,
    /// A Standard Webhooks receiver, with the key that signs each request.
    Webhook(Box<hmac::Key>),
    /// An incoming webhook of Slack or Mattermost.
    Chat,
    Otlp,
}

/// The result of one delivery attempt.
pub(crate) enum SendOutcome {
    Accepted,
    /// The receiver would never accept this request, so it is not retried. Holds the reason.
    Rejected(String),
    /// A temporary failure, after which the request is retried. Holds the reason.
    Retryable(String),
}

impl SinkProtocol {
    /// Returns the path to append to the sink's URL.
    pub(crate) fn path(&self) -> &'static str {
        match self {
            Self::Alertmanager => "/api/v2/alerts",
            Self::Webhook(_) | Self::Chat => "",
            Self::Otlp => "/v1/logs",
        }
    }

    /// Builds the request for one delivery attempt. Each retry needs a new request, because signatures and alerts
    /// expire. `now_ms` is Unix time in milliseconds.
    pub(crate) fn build_request(&self, message: &SinkMessage, labels: &AlertLabels, now_ms: i64) -> SinkRequest {
        match self {
            Self::Alertmanager => SinkRequest::json(&alertmanager::request_body(&[message], labels, now_ms)),
            Self::Otlp => SinkRequest::json(&otlp::request_body(message, labels)),
            Self::Chat => SinkRequest::json(&chat::request_body(message, labels)),
            Self::Webhook(key) => {
                let mut fields = message.fields();
                if let Some(fields) = fields.as_object_mut() {
                    fields.insert("labels".to_owned(), json!(labels));
                }
                signed_request(fields.to_string(), key, &message.event_id, now_ms / 1000)
            }
        }
    }

    /// Classifies a response as accepted, permanently rejected or worth retrying.
    pub(crate) fn classify_response(&self, response: &SinkResponse) -> SendOutcome {
        // The response body is left out of the message, because it may echo a token.
        let reason = format!("the receiver returned HTTP {}", response.status);
        match (self, response.status.as_u16()) {
            (Self::Otlp, 200..300) if otlp::is_rejected(&response.body) => {
                SendOutcome::Rejected("the receiver rejected the event".to_owned())
            }
            (_, 200..300) => SendOutcome::Accepted,
            // The OTLP specification forbids retrying any other error status.
            (Self::Otlp, 429 | 502..=504) => SendOutcome::Retryable(reason),
            (Self::Otlp, 400..) | (_, 400 | 413 | 422) => SendOutcome::Rejected(reason),
            _ => SendOutcome::Retryable(reason),
        }
    }
}

/// Signs a request as specified by <https://www.standardwebhooks.com>.
fn signed_request(body: String, key: &hmac::Key, id: &str, unix_seconds: i64) -> SinkRequest {
    let signature = STANDARD.encode(hmac::sign(key, format!("{id}.{unix_seconds}.{body}").as_bytes()));
    let headers = vec![
        ("webhook-id", id.to_owned()),
        ("webhook-timestamp", unix_seconds.to_string()),
        ("webhook-signature", format!("v1,{signature}")),
    ];
    SinkRequest { body, headers }
}
