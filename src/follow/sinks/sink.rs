//! Delivery to one sink. The queue is sent in order, one request at a time, on a dedicated thread so that a slow
//! receiver blocks nothing else. Failed requests are retried with exponential backoff.

use std::hash::{BuildHasher, RandomState};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use chrono::Utc;
use galera_rca_input::tail::Waker;
use galera_rca_report::follow::SinkHealth;
use galera_rca_report::sink::alertmanager;
use galera_rca_report::sink::message::AlertLabels;
use galera_rca_report::sink::queue::SinkQueue;

use super::http::{SinkEndpoint, SinkRequest, SinkResponse};
use super::protocol::{SendOutcome, SinkProtocol};

/// Limits the delay before a retry, so that a large `Retry-After` cannot hold back alerts for long.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(300);

/// The queue and retry state of one sink.
pub(crate) struct Sink {
    pub name: String,
    pub queue: SinkQueue,
    /// Messages that have not been shown to the user yet.
    pub notices: Vec<String>,
    address: String,
    protocol: SinkProtocol,
    requests: Sender<SinkRequest>,
    responses: Receiver<Result<SinkResponse, String>>,
    in_flight: Option<Payload>,
    /// The number of failed attempts since the last completed one.
    consecutive_failures: u32,
    /// Whether the overflow warning was given. It is reset when the queue becomes empty.
    is_overflowing: bool,
    next_attempt: Instant,
    /// When to send the open alerts to Alertmanager again, so that they do not expire there.
    next_refresh: Instant,
}

/// What the request in flight carries.
enum Payload {
    /// An event, identified by its id because the queue may drop it while the request is in flight.
    Event(String),
    /// The periodic refresh of all open alerts in Alertmanager.
    OpenAlerts,
}

impl Sink {
    /// Starts the thread that sends requests. It calls `waker` after each attempt.
    pub(crate) fn start(
        name: String,
        protocol: SinkProtocol,
        endpoint: SinkEndpoint,
        queue: SinkQueue,
        waker: Waker,
    ) -> Result<Self> {
        let ((requests, request_receiver), (response_sender, responses)) = (channel(), channel());
        let address = endpoint.host_and_port();
        let worker = move || {
            for request in request_receiver {
                let _ = response_sender.send(endpoint.post(&request));
                waker.wake();
            }
        };
        std::thread::Builder::new().spawn(worker).with_context(|| format!("cannot start a thread for {name}"))?;
        let now = Instant::now();
        Ok(Self {
            name,
            queue,
            notices: Vec::new(),
            address,
            protocol,
            requests,
            responses,
            in_flight: None,
            consecutive_failures: 0,
            is_overflowing: false,
            next_attempt: now,
            next_refresh: now,
        })
    }

    /// Records a message for the user, prefixed with the sink's name and address.
    pub(crate) fn add_notice(&mut self, text: &str) {
        self.notices.push(format!("{} at {}: {text}", self.name, self.address));
    }

    /// Drops old events until the queue fits in `max_bytes`, and warns once per overflow.
    pub(crate) fn trim_queue(&mut self, max_bytes: usize) {
        if self.queue.trim(max_bytes) && !std::mem::replace(&mut self.is_overflowing, true) {
            self.add_notice("the queue is full, so old events are being dropped; increase --queue-size");
        }
    }

    /// Returns whether a request is in flight.
    pub(crate) fn is_busy(&self) -> bool {
        self.in_flight.is_some()
    }

    /// Returns whether an event is waiting whose next attempt can begin before `deadline`.
    pub(crate) fn is_due_before(&self, deadline: Instant) -> bool {
        !self.queue.waiting.is_empty() && self.next_attempt.max(Instant::now()) < deadline
    }

    /// Starts the next request, unless one is in flight or the retry delay has not passed.
    pub(crate) fn send_next(&mut self, labels: &AlertLabels) {
        if self.is_busy() || Instant::now() < self.next_attempt {
            return;
        }
        let now_ms = Utc::now().timestamp_millis();
        let (payload, request) = match (self.queue.waiting.front(), &self.protocol) {
            (Some(first), protocol) => {
                (Payload::Event(first.event_id.clone()), protocol.build_request(first, labels, now_ms))
            }
            // Send the list even if it is empty, so that a wrong address is noticed before the first alert.
            (None, SinkProtocol::Alertmanager) if Instant::now() >= self.next_refresh => (
                Payload::OpenAlerts,
                SinkRequest::json(&alertmanager::request_body(
                    &Vec::from_iter(self.queue.open.values()),
                    labels,
                    now_ms,
                )),
            ),
            (None, _) => return,
        };
        self.in_flight = self.requests.send(request).ok().map(|()| payload);
    }

    /// Processes the response to the request in flight, if it has arrived. Returns whether the queue changed.
    pub(crate) fn receive_response(&mut self) -> bool {
        let Ok(result) = self.responses.try_recv() else { return false };
        let payload = self.in_flight.take();
        let retry_after = result.as_ref().ok().and_then(|response| response.retry_after);
        match (
            result.map_or_else(SendOutcome::Retryable, |response| self.protocol.classify_response(&response)),
            &payload,
        ) {
            (SendOutcome::Accepted, _) if self.consecutive_failures > 0 => self.add_notice("delivery has resumed"),
            (SendOutcome::Accepted, _) => {}
            (SendOutcome::Rejected(reason), Some(Payload::Event(id))) => {
                self.queue.dropped = self.queue.dropped.saturating_add(1);
                self.add_notice(&format!("dropped event {id}: {reason}"));
            }
            (SendOutcome::Retryable(reason) | SendOutcome::Rejected(reason), _) => {
                self.back_off(&reason, retry_after);
                return false;
            }
        }
        self.consecutive_failures = 0;
        let Some(Payload::Event(id)) = payload else {
            self.next_refresh = Instant::now() + Duration::from_secs(alertmanager::RESEND_INTERVAL_SECS);
            return false;
        };
        self.queue.waiting.pop_front_if(|first| first.event_id == id);
        self.is_overflowing &= !self.queue.waiting.is_empty();
        true
    }

    /// Schedules a retry. The base delay doubles from 1 to 32 seconds, and a longer `retry_after` takes precedence.
    fn back_off(&mut self, reason: &str, retry_after: Option<Duration>) {
        if self.consecutive_failures == 0 {
            self.add_notice(&format!("{reason}; events are queued and will be retried"));
        }
        // Use a random 50 to 100 percent of the delay, so that many senders do not all retry at the same moment.
        let base_ms = 500 + RandomState::new().hash_one(0) % 500;
        let delay = Duration::from_millis(base_ms << self.consecutive_failures.min(5));
        self.next_attempt = Instant::now() + delay.max(retry_after.unwrap_or_default()).min(MAX_RETRY_DELAY);
        self.consecutive_failures = self.consecutive_failures.saturating_add(1);
        // Alertmanager may have restarted and lost the open alerts.
        self.next_refresh = Instant::now();
    }

    /// Returns the delivery status, for the metrics.
    pub(crate) fn health(&self) -> SinkHealth<'_> {
        let SinkQueue { waiting, dropped, .. } = &self.queue;
        SinkHealth { name: &self.name, is_up: self.consecutive_failures == 0, queued: waiting.len(), dropped: *dropped }
    }
}
