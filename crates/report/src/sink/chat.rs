//! Writes an event as a message for the incoming webhooks of Slack and Mattermost.
//!
//! A message has no commands, because the two chats show an escaped `&` or `<` differently.

use galera_rca_diagnosis::follow::event::Change;
use serde_json::{Value, json};

use super::alert::{AlertEvent, AlertKind};
use super::message::{AlertLabels, SinkMessage};
use crate::follow::resolution_label;

/// Returns the body of the request for one event. Its text is a code block, in which neither chat formats anything.
pub fn request_body(message: &SinkMessage, labels: &AlertLabels) -> Value {
    let event = AlertEvent::of(message);
    let (label, text) = match (event.kind, event.change, event.resolution) {
        (AlertKind::Opened, ..) | (_, Some(Change::Worse), _) => ("FAILURE", event.summary()),
        // The next step is not safe without its commands, which have its guards.
        (_, Some(Change::NextStep), _) => ("UPDATED", "The plan has another next step.".to_owned()),
        (AlertKind::Updated, ..) => ("UPDATED", event.news),
        (AlertKind::Resolved, _, resolution) => {
            (resolution_label(resolution), format!("{}. {}", event.title, event.news))
        }
    };

    let mut heading = vec![format!("Galera {label} #{}", event.number)];
    heading.extend(event.cluster);
    heading.extend(labels.iter().map(|(name, value)| format!("{name}={value}")));
    json!({ "text": format!("```\n{}\n{}\n```", escape(&heading.join("  ")), escape(text.trim_end())) })
}

/// Replaces the characters with which a text could mention somebody, add a link or end the code block.
fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('@', "\u{ff20}").replace('`', "'")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log_text_mentions_nobody_and_stays_in_its_block() {
        let event =
            json!({"type": "opened", "number": 2, "cluster": "shop", "title": "``` <!channel> <@U1> @all & co"});
        let (alert, event_id, labels) = Default::default();
        let message = SinkMessage { alert, event_id, event: event.to_string(), at: 0, since: 0, labels };
        let body = request_body(&message, &AlertLabels::from([("env".to_owned(), "prod".to_owned())]));
        let text = "```\nGalera FAILURE #2  shop  env=prod\n''' &lt;!channel&gt; &lt;＠U1&gt; ＠all &amp; co\n```";
        assert_eq!(body, json!({ "text": text }));
    }
}
