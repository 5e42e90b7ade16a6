//! Converts the events of the `follow` command into the formats of other systems, and queues them for delivery.

mod alert;
pub mod alertmanager;
pub mod chat;
pub mod message;
pub mod otlp;
pub mod queue;
