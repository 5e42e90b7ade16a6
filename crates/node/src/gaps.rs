//! The phrases of [`NOT_COLLECTED_FILE`](crate::layout::NOT_COLLECTED_FILE), which `collect` writes and an analysis reads.

/// Prefix of the line that says that the node could not be reached at all.
pub const UNREACHABLE_PREFIX: &str = "not reached: ";

/// Prefix of the line that says that the error log could not be fetched. Lines with neither prefix describe less
/// important gaps.
pub const NO_LOG_PREFIX: &str = "no log: ";

/// The start of the reason after [`NO_LOG_PREFIX`] if everything could be read, but had no lines of a server.
pub const NO_LOG_LINES: &str = "no server log lines were found";

/// Part of the line that says that the node's host was reached, and that no server process was running on it.
pub const NO_SERVER_PROCESS: &str = "no server process is running";

/// Part of the line that says that a systemd socket unit listens in place of the server.
pub const SERVER_STOPPED: &str = "the server is stopped";

/// Prefix of the line that says that a running server did not answer the status query. The client's error follows it.
pub const NO_STATUS_PREFIX: &str = "cannot query the server's status: ";

/// Follows the message of a command that was denied, and could not be repeated with `sudo`.
pub const MISSING_PERMISSION: &str = "; the user needs ";

/// The end of the client's message if the connection was accepted, but the server's greeting timed out (`ETIMEDOUT`).
pub const GREETING_TIMEOUT: &str = "reading initial communication packet', system error: 110";

/// The reason after [`UNREACHABLE_PREFIX`] for a pod that does not exist.
pub const POD_NOT_CREATED: &str = "the StatefulSet has not created this pod";
