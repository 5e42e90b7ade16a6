//! Maps literals in a log line to the parsers for the messages that contain them.
//!
//! The scanner searches for all literals at once, so each line costs one pass regardless of the number of event kinds.
//! A literal only selects a parser to try; the parser decides whether the message matches.

use super::event::Event;
use super::{gcomm, gcs, provider, server, wsrep};

/// A literal to search for, and the event parser to run where it occurs.
#[derive(Clone, Copy, Debug)]
pub struct Trigger {
    /// At least eight bytes that occur in every printed form of the message and rarely anywhere else.
    pub literal: &'static str,
    /// Whether the literal also counts in continuation lines.
    ///
    /// If `false`, it counts only in the first line of a record, and the parser receives the record's message. If
    /// `true`, it counts in any line, and the parser receives that line (without its prefix, if any) and the following
    /// lines. This is for messages that may have no prefix, such as stack traces and C library assertions.
    pub matches_any_line: bool,
    /// The parser, which returns `None` for a different message that happens to contain the literal. A line may contain
    /// several literals, even two for the same parser; only the first event found is used.
    pub parse: fn(&[u8]) -> Option<Event>,
    /// Set for frequent events that neither the timeline nor the state of a node depends on. The literal is then searched
    /// for only if a rule refers to this kind of event, and not long before the time window.
    pub on_demand_kind: Option<&'static str>,
    /// Set for the frequent messages that all releases print alike, so that any other form shows an altered log.
    pub form: Option<FixedForm>,
}

/// What every release prints for a message.
#[derive(Clone, Copy, Debug)]
pub enum FixedForm {
    /// One line, whose last byte passes this test.
    Line(fn(&u8) -> bool),
    /// Several lines, of which the last has this text. A filter or an excerpt may have left out that line.
    Lines(&'static str),
}

impl FixedForm {
    /// Returns whether the message in `record` has been altered. `line` is the first line of that record, and `is_parsed`
    /// says whether the parser has accepted it.
    pub fn is_violated_by<'a>(self, line: &[u8], record: impl FnOnce() -> &'a [u8], is_parsed: bool) -> bool {
        let contains = |text: &[u8], part: &str| memchr::memmem::find(text, part.as_bytes()).is_some();
        let is_altered = match self {
            Self::Line(can_end) => !is_parsed || !line.trim_ascii_end().last().is_some_and(can_end),
            Self::Lines(last_words) => !is_parsed && contains(record(), last_words),
        };
        // Another program can use the same words.
        is_altered && (contains(line, "WSREP") || contains(line, "Galera"))
    }
}

impl Trigger {
    const fn in_form(self, form: FixedForm) -> Self {
        Self { form: Some(form), ..self }
    }
}

/// Creates a trigger that applies only to the first line of a record.
const fn first_line(literal: &'static str, parse: fn(&[u8]) -> Option<Event>) -> Trigger {
    Trigger { literal, matches_any_line: false, parse, on_demand_kind: None, form: None }
}

/// Creates a trigger that applies to any line of a record.
const fn any_line(literal: &'static str, parse: fn(&[u8]) -> Option<Event>) -> Trigger {
    Trigger { literal, matches_any_line: true, parse, on_demand_kind: None, form: None }
}

/// Creates a first-line trigger that is active only if a rule refers to the event `kind`.
const fn on_demand(literal: &'static str, parse: fn(&[u8]) -> Option<Event>, kind: &'static str) -> Trigger {
    Trigger { literal, matches_any_line: false, parse, on_demand_kind: Some(kind), form: None }
}

/// All triggers, grouped by the component that prints the message.
pub const TRIGGERS: &[Trigger] = &[
    first_line("Starting MariaDB ", server::start),
    first_line(") starting as process ", server::start),
    first_line(": ready for connections.", server::ready),
    first_line(": Normal shutdown", server::shutdown_start),
    first_line("Received SHUTDOWN from user ", server::shutdown_start),
    first_line("Received shutdown signal. Will sleep for ", server::shutdown_start),
    first_line("Shutdown completed; log sequence number ", server::unused_shutdown),
    first_line(": Shutdown complete", server::shutdown_complete),
    any_line(" got signal ", server::crash),
    any_line("Query (0x", server::crash_query),
    any_line("Query (7f", server::crash_query),
    first_line("Aborting", server::aborting),
    first_line(": Terminated.", server::aborting),
    any_line("Assertion failure", server::assertion),
    any_line(": Assertion `", server::assertion),
    first_line("did not exist. A new tablespace will be created", server::new_tablespace),
    first_line("did not exist: a new database to be created", server::new_tablespace),
    first_line("Loading buffer pool(s) from ", server::buffer_pool_file),
    first_line("Dumping buffer pool(s) to ", server::buffer_pool_file),
    first_line("Can't create test file ", server::test_file_refused),
    first_line("Number of processes running now: 0", server::server_gone),
    any_line(" signal SIGKILL", server::killed_by_systemd),
    any_line("Starting temporary server", server::temporary_server),
    any_line("Starting mariadb in background", server::temporary_server),
    any_line(" the MySQL server used for post-processing ----", server::post_processing),
    first_line("Start binlog_dump to ", server::async_replication),
    first_line(" initialized, starting replication in log ", server::async_replication),
    first_line(": connected to master '", server::async_replication),
    first_line(": connected to source '", server::async_replication),
    first_line(" SQL thread exiting, replication stopped in log ", server::async_replication),
    first_line("connecting slave requested to start from GTID ", server::async_replication),
    on_demand("closed normally without authentication)", server::login_abandoned, "host-blocked"),
    first_line("loading provider library '", provider::load),
    first_line("Loading provider ", provider::load),
    first_line("wsrep_load(): Galera ", provider::loaded),
    first_line("Passing config to GCS: ", provider::options),
    first_line("Failed to create a new provider '", provider::options),
    first_line("My UUID: ", provider::own_uuid),
    first_line("Found saved state: ", provider::saved_state),
    any_line("Recovered position", provider::recovered_position),
    any_line(" to wsrep_start_position", provider::assigned_position),
    any_line("Last commit version found: ", server::agent_position),
    first_line("Last wsrep seqno to be recovered ", server::prepared_seqno),
    first_line("found gapless sequence ", provider::gcache_recovery),
    first_line("didn't recover any events", provider::gcache_recovery),
    first_line("Recovery failed, need to do full reset", provider::gcache_recovery),
    first_line("Failed to recover GCache ring buffer", provider::gcache_recovery),
    first_line("Skipped GCache ring buffer recovery", provider::gcache_recovery),
    first_line("') listening at ", gcomm::listening),
    first_line("gcomm: connecting to group '", gcomm::connecting),
    first_line("Failed to open channel '", gcomm::channel_failed),
    first_line("gcomm: bootstrapping new group '", gcomm::bootstrapping),
    first_line("gcomm: connected", gcomm::connected),
    first_line("') connection established to ", gcomm::connection_established),
    first_line("' points to own listening address", gcomm::own_address),
    first_line("Found matching local endpoint ", gcomm::own_address),
    first_line("Failed to establish connection: ", gcomm::connect_failed),
    first_line("Handshake failed: ", gcomm::connect_failed),
    first_line("handshake with remote endpoint ", gcomm::connect_failed),
    first_line("timed out, no messages seen in ", gcomm::peer_timeout),
    first_line("') reconnecting to ", gcomm::reconnecting),
    first_line("turning message relay requesting ", gcomm::relay),
    first_line(" suspecting node: ", gcomm::suspect),
    first_line("detected inactive node: ", gcomm::inactive),
    first_line("declaring suspected ", gcomm::inactive),
    first_line(" failed to commit for install message", gcomm::inactive),
    first_line(" as inactive due to expired install timer", gcomm::inactive),
    first_line(" as inactive (mutual exclusion)", gcomm::inactive),
    first_line(" inactive (other nodes under suspicion)", gcomm::inactive),
    first_line(" inactive in asymmetry elimination", gcomm::inactive),
    first_line("marked with nil view id and suspected", gcomm::inactive),
    first_line("evicting member ", gcomm::evicted),
    first_line("Evicting node ", gcomm::evicted),
    first_line("Closing connection to evicted node ", gcomm::evicted),
    first_line(" has been evicted out, rejecting connection", gcomm::evicted),
    first_line("forgetting ", gcomm::forgetting),
    first_line(" changed identity ", gcomm::identity_changed),
    first_line("handshake failed, my group: '", gcomm::group_mismatch),
    first_line("last inactive check more than ", gcomm::inactive_check),
    first_line("view(view_id(", gcomm::view).in_form(FixedForm::Lines("})")),
    first_line("view((empty))", gcomm::view),
    first_line("Current view of cluster as seen by this node", gcomm::view),
    first_line("Read config:", provider::arbitrator_start),
    first_line(" from disk successful", gcomm::view_restored),
    first_line(") install timer expired", gcomm::install_timed_out),
    first_line(" changing node ", gcomm::weight_changed),
    first_line("Weight changing trans install ", gcomm::weight_change_ends_primary),
    first_line(" state prim", gcomm::node_state),
    first_line("o nodes coming from prim", gcomm::no_primary_peers),
    first_line("failed to reach primary view", gcomm::primary_not_reached),
    any_line("conflicting prims: ", gcomm::primaries_met),
    any_line("discarding other prim view: ", gcomm::primaries_met),
    first_line("Ignoring possible split-brain", gcomm::split_brain_allowed),
    first_line("New COMPONENT: ", gcs::component).in_form(FixedForm::Line(u8::is_ascii_digit)),
    first_line("New SELF-LEAVE", gcs::self_leave),
    first_line("Received self-leave message", gcs::self_leave),
    first_line("STATE EXCHANGE: ", gcs::state_exchange),
    first_line("STATE_EXCHANGE: ", gcs::state_exchange),
    first_line("Quorum results:", gcs::quorum).in_form(FixedForm::Lines("group UUID")),
    first_line("Received NON-PRIMARY", gcs::non_primary),
    any_line("Reversing history: ", gcs::history_reversed),
    any_line("): states diverged", gcs::history_reversed),
    first_line("Shifting ", gcs::shift).in_form(FixedForm::Line(|last| *last == b')')),
    first_line("Restored state ", gcs::restored),
    first_line(") synced with group", gcs::member_state),
    first_line(") desyncs itself from group", gcs::member_state),
    first_line(") resyncs itself to group", gcs::member_state),
    first_line(") requested state transfer from '", gcs::transfer_request),
    first_line("): State transfer ", gcs::transfer_result),
    any_line("initiates vote on ", gcs::vote),
    any_line("responds to vote on ", gcs::vote),
    first_line("Votes over ", gcs::vote_result),
    on_demand("Flow-control interval: [", gcs::flow_interval, "flow-interval"),
    // A view starts with a line of 48 equals signs. Its first word, `View:`, is too short to search for.
    first_line("================================================", wsrep::server_view),
    first_line("New cluster view: global state: ", wsrep::cluster_view),
    first_line("Server status change ", wsrep::status_change).in_form(FixedForm::Line(u8::is_ascii_lowercase)),
    first_line(" connected to cluster at position ", wsrep::server_connected),
    first_line(" synced with group", wsrep::server_synced),
    first_line("Synchronized with group", wsrep::synchronized),
    first_line("State transfer required", wsrep::transfer_required),
    first_line("Running: 'wsrep_sst_", wsrep::sst_run),
    first_line(" on DONOR side (wsrep_sst_", wsrep::sst_run),
    any_line(" based on MariaDB server ", wsrep::backup_program),
    first_line("crypting with cert=", wsrep::sst_tls_files),
    first_line("SSL configuration: CA=", wsrep::sst_tls_files),
    first_line(" verify -verbose -CAfile ", wsrep::sst_tls_files),
    first_line("Process completed with error: wsrep_sst_", wsrep::sst_script_failed),
    first_line("ST started on ", wsrep::sst_stage),
    first_line("ST completed on ", wsrep::sst_stage),
    first_line("SST received: ", wsrep::sst_received),
    first_line("SST sent: ", wsrep::sst_sent),
    first_line("SST sending failed: ", wsrep::sst_sent),
    first_line("IST receiver addr using ", wsrep::ist_receiver),
    first_line("Prepared IST receiver", wsrep::ist_receiver),
    first_line("Receiving IST: ", wsrep::ist_receiving),
    first_line("eceiving IST failed, node restart required", wsrep::ist_receive_failed),
    first_line("IST receiver reported failure", wsrep::ist_receiver_reported_failure),
    first_line("IST sender failed to serve ", wsrep::ist_serve_failed),
    first_line("IST sender, failed to connect ", wsrep::ist_connect_failed),
    first_line("IST failed: ", wsrep::ist_donate_failed),
    first_line("async IST sender starting to serve ", wsrep::ist_sending),
    first_line("IST received: ", wsrep::ist_received),
    first_line("Will never receive state", wsrep::never_receives),
    first_line("assuming backup request", wsrep::backup_request),
    first_line("Proceeding with SST", wsrep::sst_step),
    first_line("Preparing the backup at ", wsrep::sst_step),
    first_line("Skipping ./", wsrep::backup_skipped),
    first_line("Skipping db: ", wsrep::backup_skipped),
    first_line("Error: Move file ", wsrep::move_failed),
    first_line("Can not move file ", wsrep::move_failed),
    first_line("Can not create directory ", wsrep::move_failed),
    first_line("Error: copy_file() failed", wsrep::move_failed),
    first_line("IST first seqno ", wsrep::ist_first_missing),
    first_line("Inconsistency detected: ", wsrep::inconsistent),
    first_line("is inconsistent with group", wsrep::inconsistent),
    first_line("ode consistency compromi", wsrep::inconsistent),
    first_line(" event on table ", wsrep::applier_error),
    first_line("Ignoring error '", wsrep::statement_skipped),
    first_line("Importing tablespace for table '", wsrep::tablespace_imported),
    first_line("Provider paused at ", wsrep::provider_paused),
    first_line("Provider resumed", wsrep::provider_resumed),
    any_line("Suppressed ", server::lines_suppressed),
    any_line("-- Boot ", server::host_boot),
    any_line("-- Reboot --", server::host_boot),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn literals_are_long_and_unique() {
        let mut literals: Vec<_> = TRIGGERS.iter().map(|trigger| trigger.literal).collect();
        assert!(literals.iter().all(|literal| literal.len() >= 8), "{literals:?}");
        literals.sort_unstable();
        let total = literals.len();
        literals.dedup();
        assert_eq!(literals.len(), total);
    }

    #[test]
    fn parsers_do_not_panic_on_whole_or_truncated_literals() {
        for trigger in TRIGGERS {
            for cut in 0..trigger.literal.len() {
                if let Some(text) = trigger.literal.as_bytes().get(cut..) {
                    let _ = (trigger.parse)(text);
                }
            }
        }
    }
}
