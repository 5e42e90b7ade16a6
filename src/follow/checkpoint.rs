//! The state file of `follow --state FILE`. It records read positions, incidents and undelivered events as JSON, so that a
//! restart neither repeats nor loses an event.

use std::collections::BTreeMap;
use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context, Result, bail, ensure};
use chrono::NaiveDateTime;
use galera_rca_diagnosis::follow::tracker::IncidentTracker;
use galera_rca_input::tail::Checkpoint;
use galera_rca_log::stored_format::check_version;
use galera_rca_model::state::OperationalState;
use galera_rca_text::node_id::NodeId;
use serde::{Deserialize, Deserializer, Serialize};

use super::super::output::{PeriodicFile, open_lock_file};
use super::sinks::Outbox;

/// Identifier and version of the file format.
const SCHEMA: &str = "galera-rca/follow-state/2";

/// How a state file of any version starts, ignoring whitespace.
const FILE_PREFIX: &[u8] = br#"{"schema":"galera-rca/follow-state/"#;

/// Everything that the next run needs in order to resume. A new field of any of its parts needs `#[serde(default)]`, so that
/// the files of earlier releases keep opening.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct FollowState {
    schema: String,
    /// Where reading started in each log. The next run repeats the analysis from there.
    pub logs: Vec<Checkpoint>,
    /// How far each log was read. This is the fallback when rotation has removed the start position, or when
    /// `--from end` recorded none.
    #[serde(default)]
    pub reached: Vec<Checkpoint>,
    /// The log files that did not exist yet, and therefore have no checkpoint.
    #[serde(default)]
    pub absent: Vec<PathBuf>,
    /// The Unix time at which the state file was last written; `None` on the first run.
    #[serde(skip)]
    pub saved_at: Option<Duration>,
    /// The incidents reported so far. A file of version 0.4 has none, but its positions and its queues are still of use.
    #[serde(default)]
    pub incidents: IncidentTracker,
    pub progress: FollowProgress,
    /// Events not yet delivered to the sinks.
    pub outbox: Outbox,
}

/// What has been reported apart from incidents.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct FollowProgress {
    /// The last reported state of each node, by node name.
    #[serde(deserialize_with = "known_states")]
    pub nodes: BTreeMap<NodeId, OperationalState>,
    /// The timestamp of the last analyzed line and the number of lines read. The count is needed because hundreds of
    /// lines can share one second.
    pub until: Option<(NaiveDateTime, u64)>,
    /// For each node, the time of the last reported notice that journald dropped lines.
    #[serde(default)]
    pub suppressed: BTreeMap<String, Option<NaiveDateTime>>,
}

/// Reads the node states, skipping those with the names of an earlier version. Such a node has its state reported once
/// more, whereas rejecting the file would lose the incidents and the undelivered events.
fn known_states<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<NodeId, OperationalState>, D::Error> {
    let saved = BTreeMap::<NodeId, serde_json::Value>::deserialize(deserializer)?;
    Ok(saved.into_iter().filter_map(|(node, state)| Some((node, serde_json::from_value(state).ok()?))).collect())
}

impl FollowState {
    /// Reserves the state file for this process until the returned lock is dropped.
    ///
    /// Returns `None` if no lock can be taken, as on a full disk. Following must go on in that case, and a failure to
    /// save the state is reported separately.
    ///
    /// # Errors
    /// Another follower holds the lock, or the file is not a state file.
    pub(crate) fn lock(path: &Path) -> Result<Option<File>> {
        // Do not leave a lock file beside a file that was named by mistake.
        Self::load(path)?;
        let Some(lock) = open_lock_file(path) else { return Ok(None) };
        match lock.try_lock() {
            Ok(()) => Ok(Some(lock)),
            Err(TryLockError::Error(_)) => Ok(None),
            Err(TryLockError::WouldBlock) => bail!(
                "{} is in use by another galera-rca follow process; stop that process, or give this one its own --state file",
                path.display()
            ),
        }
    }

    /// Loads the state of an earlier run. Returns an empty state if there is none, and an empty state with a warning if
    /// the file is truncated or has an earlier format.
    ///
    /// # Errors
    /// The file cannot be read, is not a state file, or is from a later version.
    pub(crate) fn load(path: &Path) -> Result<(Self, Option<String>)> {
        // A device cannot be read back, and reading a pipe would block.
        if path.metadata().is_ok_and(|metadata| !metadata.is_file() && !metadata.is_dir()) {
            return Ok(Default::default());
        }
        let text = match std::fs::read(path) {
            Ok(text) => text,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Default::default()),
            Err(error) => return Err(error).with_context(|| format!("cannot read {}", path.display())),
        };
        // Saving the state would overwrite an unrelated file.
        ensure!(
            is_state_file(&text),
            "{} is not a galera-rca state file; pass the name of a new file to --state",
            path.display()
        );
        check_version(&text).with_context(|| format!("cannot resume from {}", path.display()))?;
        let reason = match serde_json::from_slice::<Self>(&text) {
            Ok(state) if state.schema == SCHEMA => {
                let modified = path.metadata().and_then(|metadata| metadata.modified()).ok();
                let saved_at = modified.and_then(|time| time.duration_since(UNIX_EPOCH).ok());
                return Ok((Self { saved_at, ..state }, None));
            }
            // Starting over would drop the alerts that the file still holds.
            Err(error) if error.is_data() && memchr::memmem::find(&text, SCHEMA.as_bytes()).is_some() => {
                bail!(
                    "cannot resume from {}: {error}; upgrade galera-rca, or pass a new file to --state",
                    path.display()
                )
            }
            Ok(_) => "has an earlier format",
            Err(error) if error.is_data() => "has an earlier format",
            Err(_) => "is empty or truncated",
        };
        let warning = format!("{} {reason}; starting over, so open incidents may be repeated", path.display());
        Ok((Self::default(), Some(warning)))
    }

    /// Creates a state with the current schema version.
    pub(crate) fn new(
        logs: Vec<Checkpoint>,
        reached: Vec<Checkpoint>,
        incidents: IncidentTracker,
        progress: FollowProgress,
        outbox: Outbox,
    ) -> Self {
        Self { schema: SCHEMA.to_owned(), logs, reached, incidents, progress, outbox, ..Self::default() }
    }

    /// Writes the state atomically. Returns an error message, except for a write failure that was already reported.
    pub(crate) fn save(&self, file: &mut PeriodicFile) -> Option<String> {
        match serde_json::to_vec_pretty(self) {
            Ok(text) => file.write(&text),
            Err(error) => Some(format!("cannot save the state: {error}")),
        }
    }
}

/// Returns whether `text` is a state file, or what a full disk or a crash can leave of one: nothing, zero bytes or a
/// prefix.
fn is_state_file(text: &[u8]) -> bool {
    let significant = text.iter().filter(|byte| **byte != 0 && !byte.is_ascii_whitespace());
    FILE_PREFIX.iter().zip(significant).all(|(expected, actual)| expected == actual)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncated_state_is_recognized_and_other_files_are_not() {
        let complete = serde_json::to_vec_pretty(&FollowState { schema: SCHEMA.to_owned(), ..FollowState::default() })
            .expect("JSON");
        assert!((0..=complete.len()).all(|length| is_state_file(&complete[..length])));
        assert!(is_state_file(&[0; 512]));
        for other in ["2026-11-24  7:48:40 0 [Note] WSREP", "[mysqld]", "{\"debug\": true}"] {
            assert!(!is_state_file(other.as_bytes()), "{other}");
        }
    }
}
