//! Delivers the events of the incidents that page to Alertmanager, webhooks, chats and OTLP receivers.
//!
//! Delivery uses a transactional outbox: events are queued, saved in the same file as the incidents that they describe,
//! and only then sent. No event is lost if the program is killed. Only an event that was in flight is sent again, with
//! the same id.

mod http;
mod options;
mod protocol;
mod sink;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::Result;
use chrono::Utc;
use galera_rca_bundle::redact::Redactor;
use galera_rca_diagnosis::follow::event::{FollowEvent, IncidentStatus};
use galera_rca_input::tail::Waker;
use galera_rca_report::follow::SinkHealth;
use galera_rca_report::sink::message::{AlertLabels, escape_and_truncate};
use galera_rca_report::sink::queue::SinkQueue;
use galera_rca_session::ScannedInputs;
pub(crate) use options::SinkArgs;
use options::SinkRedaction;
use serde::{Deserialize, Serialize};
use sink::Sink;

/// For how long failed deliveries are retried when a run ends by itself.
const LAST_RETRY_TIME: Duration = Duration::from_secs(10);

/// The saved queues of all sinks. They are keyed by sink name, so that no URL is stored and a wrong URL can be
/// corrected without losing events.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Outbox {
    /// The redaction level with which the events were queued.
    redacted: SinkRedaction,
    queues: BTreeMap<String, SinkQueue>,
}

/// The configured sinks, of which there may be none.
pub(crate) struct Sinks {
    sinks: Vec<Sink>,
    labels: AlertLabels,
    redaction: SinkRedaction,
    /// Size limit of each sink's queue.
    max_queue_bytes: usize,
    notices: Vec<String>,
    /// Whether a queue has changed since the last call to [`Self::receive_responses`].
    has_changed: bool,
}

impl Sinks {
    /// Starts the sinks with the queues that an earlier run saved. A saved queue is dropped with a notice if its sink
    /// is no longer configured or redaction has become stricter.
    ///
    /// # Errors
    /// The sink options are invalid, or a thread cannot be started.
    pub(crate) fn new(options: &SinkArgs, mut saved: Outbox, waker: &Waker) -> Result<Self> {
        let (redaction, mut sinks) = (options.redact_sinks, Vec::new());
        let is_stricter = redaction > saved.redacted;
        for (name, protocol, endpoint) in options.targets()? {
            let queue = if is_stricter { None } else { saved.queues.remove(&name) };
            sinks.push(Sink::start(name, protocol, endpoint, queue.unwrap_or_default(), waker.clone())?);
        }
        let reason = if is_stricter {
            "--redact-sinks is stricter than when they were queued"
        } else {
            "the destination is no longer configured"
        };
        let dropped = saved.queues.iter().filter(|(_, queue)| !queue.waiting.is_empty());
        let notices = dropped.map(|(name, _)| format!("dropped the queued events for {name}: {reason}")).collect();
        let (labels, max_queue_bytes) =
            (options.labels.iter().cloned().collect(), usize::from(options.queue_size) << 10);
        Ok(Self { sinks, labels, redaction, max_queue_bytes, notices, has_changed: false })
    }

    /// Returns whether no sink is configured.
    pub(crate) fn is_empty(&self) -> bool {
        self.sinks.is_empty()
    }

    /// Returns whether some sink has not been sent this open incident, because the sink was added after it opened.
    pub(crate) fn is_any_unaware_of(&self, incident: &IncidentStatus) -> bool {
        incident.pages && self.sinks.iter().any(|sink| !sink.queue.open.contains_key(&incident.id))
    }

    /// Ends the alerts in the saved queues that belong to none of the `open` incidents. Version 0.4 sent one alert for each
    /// diagnosis, and those would otherwise be sent to Alertmanager forever.
    pub(crate) fn withdraw_all_but(&mut self, open: &[&IncidentStatus]) {
        let is_kept = |id: &str| open.iter().any(|incident| incident.id == id);
        for sink in &mut self.sinks {
            self.has_changed |= sink.queue.withdraw_unless(is_kept, Utc::now().timestamp_millis());
        }
    }

    /// Redacts the events that page and queues them for every sink. The secrets to replace are collected from `inputs`. A
    /// sink does not receive the opening of an incident twice.
    pub(crate) fn enqueue(&mut self, events: &[FollowEvent], inputs: &ScannedInputs) {
        if self.is_empty() || !events.iter().any(FollowEvent::pages) {
            return;
        }
        let mut redactor = match self.redaction {
            SinkRedaction::Off => None,
            SinkRedaction::Data => Some(Redactor::from_logs_keeping_names(&inputs.logs)),
            SinkRedaction::All => Some(Redactor::from_logs(&inputs.logs, false)),
        };
        redactor.iter_mut().for_each(|redactor| redactor.add_discovered_files(inputs));
        for event in events.iter().filter(|event| event.pages()) {
            let mut fields = serde_json::to_value(event).unwrap_or_default();
            if let Some(redactor) = &mut redactor {
                fields = redactor.redact_value(fields);
            }
            escape_and_truncate(&mut fields);
            let is_already_open = |sink: &Sink| matches!(event, FollowEvent::Opened(opened) if sink.queue.open.contains_key(&opened.status.id));
            for sink in self.sinks.iter_mut().filter(|sink| !is_already_open(sink)) {
                sink.queue.push(fields.clone(), Utc::now().timestamp_millis());
                sink.trim_queue(self.max_queue_bytes);
            }
        }
        self.has_changed = true;
    }

    /// Processes the responses that have arrived. Returns whether the outbox must be saved before more is sent.
    pub(crate) fn receive_responses(&mut self) -> bool {
        self.sinks.iter_mut().for_each(|sink| self.has_changed |= sink.receive_response());
        std::mem::take(&mut self.has_changed)
    }

    /// Starts the requests that are due.
    pub(crate) fn send_due(&mut self) {
        self.sinks.iter_mut().for_each(|sink| sink.send_next(&self.labels));
    }

    /// Keeps sending at shutdown, for a few seconds at most, and calls `save` after each change to the outbox. A
    /// request in flight is awaited, because the next run would otherwise repeat it. So is a retry, while `may_retry`
    /// holds. `is_state_saved` selects whether undelivered events are reported as kept or as lost.
    pub(crate) fn drain(&mut self, is_state_saved: bool, may_retry: impl Fn() -> bool, mut save: impl FnMut(Outbox)) {
        let started = Instant::now();
        loop {
            let send_deadline = started + if may_retry() { LAST_RETRY_TIME } else { http::REQUEST_TIMEOUT / 2 };
            if self.receive_responses() {
                save(self.outbox());
            }
            if Instant::now() < send_deadline {
                self.send_due();
            }
            let awaits_retry = may_retry() && self.sinks.iter().any(|sink| sink.is_due_before(send_deadline));
            if !(awaits_retry || self.sinks.iter().any(Sink::is_busy))
                || Instant::now() > send_deadline + http::REQUEST_TIMEOUT
            {
                break;
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        let consequence = if is_state_saved { "saved for the next run" } else { "lost; use --state FILE to keep them" };
        for sink in self.sinks.iter_mut().filter(|sink| !sink.queue.waiting.is_empty()) {
            sink.add_notice(&format!("undelivered events ({}) were {consequence}", sink.queue.waiting.len()));
        }
    }

    /// Returns a copy of the queues for the state file.
    pub(crate) fn outbox(&self) -> Outbox {
        let queues = self.sinks.iter().map(|sink| (sink.name.clone(), sink.queue.clone())).collect();
        Outbox { redacted: self.redaction, queues }
    }

    /// Returns the messages for the user that have accumulated since the last call.
    pub(crate) fn take_notices(&mut self) -> Vec<String> {
        self.notices.drain(..).chain(self.sinks.iter_mut().flat_map(|sink| sink.notices.drain(..))).collect()
    }

    /// Returns the delivery status of each sink, for the metrics.
    pub(crate) fn health(&self) -> Vec<SinkHealth<'_>> {
        self.sinks.iter().map(Sink::health).collect()
    }
}
