//! Read-only probes of this host's current state: files, ports, name resolution, disks, configuration, and the output
//! of other programs.
//!
//! Each submodule probes one kind of thing and knows nothing about rules. The `claims` module maps the claims of rules
//! to these probes. A probe that fails returns an unknown result with the reason.

pub(crate) mod access;
pub(crate) mod activation;
mod certificates;
pub(crate) mod claims;
pub mod client;
mod clock;
pub mod container;
pub mod context;
pub mod file;
pub mod handshake;
pub mod host_facts;
pub mod journal;
pub mod kolla;
pub mod live;
pub mod liveness;
pub mod local_log;
pub mod local_node;
mod option;
pub mod peer;
pub mod port;
mod process;
pub mod program;
pub mod resolver;
pub mod run_check;
mod space;
mod status;
pub mod trust;

/// The result of testing a claim. Claims describe faults, so a claim that holds confirms the fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProbeResult {
    /// Whether the claim is true, or `None` if that could not be determined.
    pub holds: Option<bool>,
    /// A one-sentence explanation. It may contain untrusted text and must be sanitized before display.
    pub reason: String,
}

impl ProbeResult {
    fn confirmed(reason: impl Into<String>) -> Self {
        Self { holds: Some(true), reason: reason.into() }
    }

    fn refuted(reason: impl Into<String>) -> Self {
        Self { holds: Some(false), reason: reason.into() }
    }

    fn unknown(reason: impl Into<String>) -> Self {
        Self { holds: None, reason: reason.into() }
    }

    fn decided(holds: bool, reason: impl Into<String>) -> Self {
        Self { holds: Some(holds), reason: reason.into() }
    }
}
