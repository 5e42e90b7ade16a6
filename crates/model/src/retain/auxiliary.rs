//! Recognizes the servers that a script or a person starts without Galera and stops again, so that their start and shutdown are not
//! mistaken for those of the node.

use galera_rca_log::parse::event::Event;

/// The script-run server that the current lines of a log belong to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum ScriptServer {
    /// The lines are those of the node's own server.
    #[default]
    None,
    PostProcessingAnnounced,
    /// The server that Percona's SST script runs while the joiner keeps running. It is not recorded as a process.
    PostProcessing,
    TemporaryAnnounced,
    /// The server that a container's entrypoint runs before the real one. It is recorded as an auxiliary process.
    Temporary,
    /// A position recovery beside the running server, which shares its log and finds the data locked. It is not recorded
    /// as a process.
    LockedOut,
}

/// Returns whether the line after the start line of a server says that another process has locked its data. `record` begins
/// with the start line. A server with Galera loads its provider first.
pub(super) fn is_locked_out(record: &[u8]) -> bool {
    let next_line = record.split(|byte| *byte == b'\n').nth(1).unwrap_or_default();
    memchr::memmem::find(next_line, b"Can't lock aria control file").is_some()
        && memchr::memmem::find(next_line, b"error: 11.").is_some()
}

impl ScriptServer {
    /// Updates the state from `event`, and returns whether the event says nothing about the node and must be skipped.
    ///
    /// A script that fails does not announce the end of its server, so any event that only the node's own server can
    /// cause ends the run too. The abort or crash of a script's server is not skipped, because the node's startup fails
    /// with it.
    #[inline(always)]
    pub(crate) fn skips(&mut self, event: &Event) -> bool {
        let (next, is_skipped) = match (*self, event) {
            (_, Event::PostProcessing { starting: true }) => (Self::PostProcessingAnnounced, false),
            (_, Event::TemporaryServer) => (Self::TemporaryAnnounced, false),
            (Self::None, _) => return false,
            (Self::PostProcessingAnnounced, Event::ServerStart { .. }) => (Self::PostProcessing, true),
            (Self::TemporaryAnnounced, Event::ServerStart { .. }) => (Self::Temporary, false),
            (Self::PostProcessing | Self::Temporary, Event::ServerReady { .. } | Event::ShutdownStart { .. }) => {
                (*self, true)
            }
            (Self::PostProcessing | Self::Temporary, Event::ProviderLoad { path, .. }) if path == "none" => {
                (*self, true)
            }
            (Self::PostProcessing, Event::ShutdownComplete) | (Self::LockedOut, Event::Aborting) => (Self::None, true),
            (
                _,
                Event::PostProcessing { .. }
                | Event::ServerStart { .. }
                | Event::ProviderLoaded { .. }
                | Event::SstReceived { .. }
                | Event::SstScriptFailed { .. }
                | Event::ShutdownComplete
                | Event::Aborting
                | Event::Crash { .. },
            ) => (Self::None, false),
            _ => return false,
        };
        *self = next;
        is_skipped
    }
}
