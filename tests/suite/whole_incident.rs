//! Tests first screens of incidents with several faults or missing evidence, in which a reader of the same files had
//! found more than the program.

use crate::support::Sandbox;
use crate::support::incidents::incident;

/// Asserts that the first screen of an incident has each text of `expected` and none of `wrong`, whatever its line breaks.
#[track_caller]
fn assert_screen(name: &str, expected: &[&str], wrong: &[&str]) {
    let text = Sandbox::new().run_at_root(&["--brief", &incident(name)]).text();
    let screen = Vec::from_iter(text.split_whitespace()).join(" ");
    for part in expected {
        assert!(screen.contains(part), "no `{part}` in\n{text}");
    }
    for part in wrong {
        assert!(!screen.contains(part), "`{part}` in\n{text}");
    }
}

#[test]
fn fault_outranks_the_reaction_of_pacemaker() {
    let expected = ["FAILURE The disk is full on db3", "Bootstrap db1 (seqno 22)"];
    assert_screen("full-disk-under-pacemaker", &expected, &["is waiting for", "is unknown"]);
}

#[test]
fn firewall_that_keeps_two_sides_apart_is_a_fault() {
    let expected = ["Firewall rules on db4 drop", "The usual choice is db1"];
    assert_screen("bootstrap-behind-a-firewall", &expected, &["db3 became unreachable"]);
}

#[test]
fn cluster_name_of_the_last_primary_component_is_the_intended_one() {
    let expected = ["gcache.sise", "to `wsrep_cluster_name = shop`"];
    assert_screen("two-option-faults-in-containers", &expected, &["Decide which"]);
}

#[test]
fn journal_and_service_log_in_the_directory_of_a_host_are_one_node() {
    assert_screen("service-log-beside-the-journal", &["db1, db3: shut down cleanly"], &["aborted"]);
}

#[test]
fn server_that_lost_power_is_no_side_of_a_split_brain() {
    assert_screen("power-cut-is-no-split-brain", &["The host of db2 went down"], &["Split brain"]);
}

#[test]
fn recovered_position_of_a_waiting_server_counts() {
    let expected = ["Data may have been lost", "db1 has the highest known seqno, 92"];
    assert_screen("loss-behind-a-waiting-server", &expected, &[]);
}

#[test]
fn peers_and_supervisor_show_what_a_node_without_a_log_does() {
    assert_screen("promoted-node-without-a-log", &["Clients can write only on db3"], &["does not show"]);
    assert_screen(
        "last-member-without-a-log",
        &["db1 may have the newest data", "misspelling of max_connections"],
        &["does not show"],
    );
}

#[test]
fn copied_address_names_the_donor() {
    assert_screen(
        "donor-has-the-same-address",
        &["db1 has the same address"],
        &[
            "On db3, wsrep_node_address is not set, so the server takes the address of its first interface. db2",
            "db3 has the same",
        ],
    );
}

#[test]
fn refusal_by_a_server_without_galera_is_no_firewall() {
    assert_screen(
        "wrong-name-beside-a-standalone-server",
        &["staging on db2", "wsrep_on = ON"],
        &["irewall", "port 4567"],
    );
}

#[test]
fn later_joiner_does_not_replace_a_node_that_has_never_joined() {
    assert_screen("recreated-data-directory", &["FAILURE", "Make mysql the owner of /var/lib/mysql"], &[]);
}

#[test]
fn option_of_another_product_is_removed() {
    assert_screen("three-mistakes", &["On db3: Remove `pxc_strict_mode = PERMISSIVE`"], &["If the server is MariaDB"]);
}

#[test]
fn split_ends_when_all_other_nodes_have_joined_one_side() {
    assert_screen("three-bootstraps-repaired", &["RECOVERED"], &["--keep"]);
}

#[test]
fn server_without_galera_is_one_node_whatever_name_it_has_copied() {
    assert_screen("copied-name-without-galera", &["db3: running without Galera"], &["db1 (db3)"]);
}

#[test]
fn options_without_a_header_are_checked_as_if_they_had_one() {
    let expected = ["Insert `[galera]` as the first line", "Add `wsrep_cluster_address", "wsrep_cluster_name = shop`"];
    assert_screen("group-header-missing", &expected, &["Correct the reported line", "wsrep_on = ON` to"]);
}

#[test]
fn unread_group_is_found_without_a_cluster_address() {
    assert_screen("unread-group-without-address", &["`[wsrep]` to `[galera]`", "Add `wsrep_cluster_address"], &[]);
}

#[test]
fn port_is_opened_for_a_peer_that_was_not_collected() {
    assert_screen("firewall-and-a-donor-without-a-log", &["Allow TCP port 4444 from 192.0.2.11, 192.0.2.13"], &[]);
}

#[test]
fn start_just_before_the_end_of_the_logs_does_not_end_a_loop_of_pacemaker() {
    assert_screen("health-check-loop-in-logs", &["FAILURE"], &["RECOVERED"]);
}

#[test]
fn refused_handshake_shows_that_the_port_is_open() {
    assert_screen("timeouts-to-a-former-address", &["shop-prod on db3"], &["Open ports"]);
}

#[test]
fn diagnoses_are_on_the_common_clock_of_the_timeline() {
    let text = Sandbox::new().run_at_root(&["timeline", &incident("kill-in-another-time-zone")]).text();
    let times = Vec::from_iter(text.lines().filter_map(|line| line.get(..3)).filter(|start| start.ends_with(':')));
    assert!(!times.is_empty() && times.iter().all(|hour| *hour == "23:"), "{text}");
}

#[test]
fn joiner_that_has_ended_for_another_reason_shows_no_blocked_port() {
    assert_screen("two-joiners-refuse-their-donor", &["127.0.1.1", "no local account"], &["Open TCP port"]);
}

#[test]
fn each_node_with_the_same_symptom_has_its_own_cause() {
    assert_screen("two-servers-without-galera", &["does not end in .cnf"], &["wsrep_on or wsrep_provider is not set"]);
}

#[test]
fn lock_of_an_rsync_donor_is_not_that_of_a_client() {
    assert_screen(
        "rsync-donor-behind-a-dropped-port",
        &["Allow TCP port 4444"],
        &["kill the connection", "BACKUP STAGE"],
    );
}

#[test]
fn warning_of_an_earlier_incident_does_not_hide_a_split_brain() {
    let expected = ["The latest failure: Split brain: node1 was made primary with pc.bootstrap"];
    assert_screen("split-brain-after-a-fallback-to-sst", &expected, &["gcache.size"]);
}

#[test]
fn cluster_address_of_other_hosts_is_no_blocked_port() {
    let expected = ["leads to 192.0.2.101,", "to gcomm://192.0.2.11,192.0.2.12,192.0.2.13"];
    assert_screen("cluster-address-of-other-hosts", &expected, &["firewall", "4567"]);
}

#[test]
fn wrong_cluster_address_of_a_member_outranks_a_wait_that_is_over() {
    let expected = ["WARNING db2 will not rejoin after a restart", "90-tutorial.cnf"];
    assert_screen("joined-despite-a-wrong-address", &expected, &["Nothing is left to repair"]);
}

#[test]
fn data_directory_is_that_of_the_failed_start() {
    assert_screen("unwritable-directory-in-logs", &["chown -R mysql:mysql /srv/data/mysql"], &["/var/lib/mysql"]);
}

#[test]
fn joiners_that_reach_only_each_other_need_no_bootstrap() {
    assert_screen("joiners-meet-behind-a-firewall", &["FAILURE The firewall of db1"], &["was not bootstrapped"]);
}

#[test]
fn refusal_that_continues_after_a_rejoin_is_not_resolved() {
    assert_screen("refused-link-behind-a-relay", &["WARNING", "Restart garbd on garb"], &["RECOVERED"]);
}

#[test]
fn wait_for_the_saved_view_is_a_symptom_of_a_refused_connection() {
    let expected = ["shop-prod on db2", "gcache.sise", "db2: down since 06:58:30 or earlier"];
    assert_screen("saved-view-behind-a-wrong-name", &expected, &["pc.recovery"]);
}

#[test]
fn view_of_a_peer_shows_the_lost_quorum_of_a_node_with_a_rotated_log() {
    let expected = ["cluster down 8s", "Find out what killed the server"];
    assert_screen("quorum-loss-before-a-rotated-log", &expected, &["100% available"]);
}

#[test]
fn exit_that_a_supervisor_has_logged_is_no_power_loss() {
    assert_screen("all-killed-under-pacemaker", &["kill -9 or the OOM killer", "06:19:20"], &["power loss"]);
}

#[test]
fn rotated_log_belongs_to_the_member_after_which_its_container_is_named() {
    assert_screen("rotated-log-of-a-container", &["configuration on db3"], &["on shop-db3-1"]);
}

#[test]
fn repeated_outages_and_shutdowns_have_their_own_times() {
    let expected = ["unavailable at least 19 times", "bootstrapped at seqno 29 (the first of 18+ times)"];
    assert_screen("health-check-loop-in-logs", &expected, &["It began at"]);
    assert_screen("power-cut-is-no-split-brain", &["were shut down, the last at 22:56:07"], &[]);
}

#[test]
fn member_is_not_confused_with_a_server_that_has_its_name() {
    let expected = ["FAILURE The wsrep_node_address of db4", "db3: shut down cleanly", "db4: down since 05:24:42"];
    assert_screen("seed-102", &expected, &["db3 died"]);
}

#[test]
fn memory_limit_of_a_stateful_set_has_a_command() {
    let runbook = Sandbox::new().run_at_root(&["runbook", &incident("memory-limit-in-the-template")]).text();
    assert!(runbook.contains("kubectl set resources statefulset mariadb -n shop -c mariadb"), "{runbook}");
}

#[test]
fn old_certificate_is_at_fault_once_one_right_ca_file_has_dropped_its_ca() {
    let expected =
        ["FAILURE The TLS files were renewed, but not reloaded on db3", "Reload the TLS files on db1 and db3"];
    assert_screen("old-certificate-at-the-end-of-a-rotation", &expected, &["Copy the CA file"]);
}

#[test]
fn refusal_of_an_earlier_run_is_not_blamed_and_the_wait_is_no_cause() {
    let wrong = ["trusted by db2", "connected only to members"];
    assert_screen("refusals-of-two-rotations", &["The CA used by db1 is not trusted by db3"], &wrong);
}

#[test]
fn start_beside_a_running_member_needs_no_bootstrap() {
    let wrong = ["was not bootstrapped", "garb lost quorum", "send_queue_length"];
    assert_screen("tls-on-half-of-a-running-cluster", &["They are in the nftables chain ip split input"], &wrong);
}

#[test]
fn node_that_missed_the_death_of_its_peers_is_not_said_to_serve() {
    let expected = ["Clients probably cannot write: db2 never logged", "db3: waiting for quorum"];
    assert_screen("log-ends-before-the-deaths-of-its-peers", &expected, &["could still write"]);
}

#[test]
fn joiner_that_became_ready_was_not_down() {
    assert_screen("joiner-outlives-the-killed-members", &["db1: down since 07:11:42"], &[]);
}

#[test]
fn address_of_the_donor_in_a_refused_ist_is_no_firewall() {
    let expected = ["another node has the same address", "On db2: Set wsrep_node_address"];
    assert_screen("shared-address-in-logs", &expected, &["Open TCP port"]);
}

#[test]
fn only_the_node_that_announced_a_wrong_cluster_name_is_blamed() {
    let wrong = ["db2 and db3 cannot join", "DNS still gave"];
    assert_screen("wrong-name-during-a-full-restart", &["FAILURE db2 cannot join"], &wrong);
}

#[test]
fn component_that_has_closed_its_provider_takes_no_writes() {
    assert_screen("second-component-has-closed", &["Clients could still write on db1"], &["separate sides"]);
}

#[test]
fn node_that_left_gracefully_after_its_log_ends_has_not_died() {
    assert_screen("graceful-leave-after-the-end-of-a-log", &["db3 left the cluster"], &["db3 died"]);
}

#[test]
fn kill_of_all_servers_keeps_the_commits_that_their_hosts_have() {
    let expected = ["None lost", "their hosts kept the last commits"];
    assert_screen("all-killed-under-pacemaker", &expected, &["may be missing", "Pacemaker is waiting"]);
}

#[test]
fn position_of_a_node_in_a_bootstrap_loop_is_not_expected_to_stay() {
    let runbook = Sandbox::new().run_at_root(&["runbook", &incident("bootstrap-loop-under-pacemaker")]).text();
    assert!(runbook.contains("seqno: +125") && !runbook.contains("seqno: +177"), "{runbook}");
}

#[test]
fn plan_from_logs_says_how_to_start_pacemaker() {
    let runbook = Sandbox::new().run_at_root(&["runbook", &incident("stopped-pacemaker-in-logs")]).text();
    assert!(runbook.contains("If pcs cannot connect"), "{runbook}");
}

#[test]
fn provider_options_between_commas_are_kept_by_the_repair() {
    let sandbox = Sandbox::new();
    let options = "[galera]\nwsrep_on = ON\nwsrep_provider = /usr/lib/galera/libgalera_smm.so\n\
                   wsrep_cluster_address = gcomm://db1,db2,db3\n\
                   wsrep_provider_options = \"gcache.size=16M, gcache.recover=yes\"\n";
    sandbox.write("galera.cnf", options);
    let text = sandbox.run(&["check", "galera.cnf"]).text();
    assert!(text.contains("gcache.size=16M; gcache.recover=yes"), "{text}");
}

#[test]
fn rotated_log_does_not_undo_the_loss_that_the_peers_have_logged() {
    let wrong = ["db1: Synced", "Save and clear", "the cluster is running"];
    assert_screen("starting-container-with-a-rotated-log", &["The whole cluster"], &wrong);
}

#[test]
fn stopped_members_lead_the_screen_after_several_past_failures() {
    let wrong = ["no failure is open", "The cluster needs no repair"];
    assert_screen(
        "members-stopped-after-several-failures",
        &["FAILURE Pacemaker was stopped on db3", "Start db2 and db3"],
        &wrong,
    );
}

#[test]
fn refusals_beside_timeouts_are_no_fault_of_their_own() {
    let wrong = ["All connections from db3", "may be unable to write"];
    assert_screen("one-peer-down-and-one-filtered", &["no TCP response"], &wrong);
}

#[test]
fn data_that_is_older_than_the_last_shutdown_is_a_fault() {
    let expected = ["db3 was shut down at seqno 20, but its files are now from before", "Bootstrap db2 (seqno 28)"];
    assert_screen("older-copy-on-a-stopped-node", &expected, &[]);
}

#[test]
fn missing_redo_log_is_found_before_a_start_fails() {
    let expected = ["has ibdata1 but no ib_logfile0"];
    assert_screen("redo-log-deleted-on-a-stopped-node", &expected, &["Bootstrap db3"]);
}

#[test]
fn kill_is_not_hidden_by_a_start_that_the_entrypoint_refuses() {
    let expected = ["db2 died without a shutdown", "max_conections"];
    assert_screen("kill-before-a-refused-start", &expected, &["aborted"]);
}

#[test]
fn member_that_does_not_answer_the_joiners_is_named() {
    let expected = ["no TCP response from db1"];
    assert_screen("joiners-reach-only-each-other", &expected, &["not bootstrapped"]);
}

#[test]
fn loopback_address_is_found_before_the_transfer() {
    let expected = ["db2 uses 127.0.0.1 as its own address", "Set wsrep_node_address"];
    assert_screen("loopback-address-behind-a-firewall", &expected, &[]);
}

#[test]
fn start_that_dials_no_peer_does_not_resolve_a_refusal() {
    let expected = ["shop-prod", "set wsrep_cluster_name to 'shop'"];
    assert_screen("cluster-name-before-a-refused-bootstrap", &expected, &[]);
}

#[test]
fn firewall_rules_replace_the_guess_of_a_common_network_failure() {
    let expected = ["Firewall rules on db3", "kill -CONT"];
    assert_screen("firewall-beside-a-suspended-server", &expected, &["single network", "Restore the network path"]);
}

#[test]
fn arbitrator_that_a_waiting_node_misses_is_not_synced() {
    let expected = ["garb: unreachable"];
    assert_screen("arbitrator-missing-from-the-saved-view", &expected, &["garb: Synced"]);
}

#[test]
fn plan_says_how_to_continue_without_a_node_that_left_early() {
    let expected = ["--without db2", "db4 was the last member", "db2 is not Primary"];
    assert_screen("first-to-leave-has-no-log", &expected, &[]);
}

#[test]
fn node_that_accepts_one_peer_has_a_working_ca_file() {
    let expected = ["db1"];
    assert_screen("one-certificate-of-the-old-ca", &expected, &["does not contain its peers' CA", "option is not set"]);
}

#[test]
fn obstacle_explains_why_the_agent_finds_no_position() {
    let expected = ["belongs to root"];
    assert_screen("position-unknown-because-of-the-owner", &expected, &["could not determine the position"]);
}

#[test]
fn outage_does_not_begin_with_a_start() {
    let expected = ["unavailable since 15:59:37 or earlier", "db2: waiting for quorum"];
    assert_screen("rotated-log-begins-with-a-start", &expected, &[]);
}

#[test]
fn waiting_server_is_restarted_for_its_new_certificate() {
    let expected = ["Bootstrap db1 (seqno 136)", "Start db2 and db3"];
    assert_screen("new-certificate-for-a-waiting-server", &expected, &["Wait for db2 and db3"]);
}

#[test]
fn state_of_a_container_overrules_a_network_partition() {
    let expected = ["db3 died without a shutdown"];
    assert_screen("killed-container-is-no-partition", &expected, &["network", "split in half"]);
}

#[test]
fn recreated_container_remains_a_node_of_its_cluster() {
    let expected = ["Split brain: db1 was bootstrapped"];
    assert_screen("recreated-container-is-bootstrapped", &expected, &["db1, db1"]);
}

#[test]
fn silent_peer_is_no_sign_of_tls_if_another_one_answers() {
    let expected = ["shop-prod", "kill -CONT"];
    assert_screen("suspended-peer-is-no-sign-of-tls", &expected, &["TLS"]);
}

#[test]
fn flag_that_was_set_by_hand_does_not_make_data_unique() {
    let expected = ["Check that db2 is Primary"];
    assert_screen("safe-flag-set-by-hand", &expected, &["Save and clear"]);
}

#[test]
fn unreachable_host_that_left_first_is_neither_banned_nor_called_the_newest() {
    let expected = ["Restore access to db3", "--without db3"];
    assert_screen("unreachable-host-left-first", &expected, &["may have the newest data", "Ban the servers"]);
}

#[test]
fn firewall_between_a_joiner_and_one_member_is_listed_and_repaired() {
    let expected = ["The firewall of db1 blocks", "On db1: Allow TCP ports"];
    assert_screen("firewall-admits-one-peer", &expected, &[]);
}

#[test]
fn position_that_rises_between_two_starts_is_no_stale_bootstrap() {
    let expected = ["Save and clear the data of db1"];
    assert_screen(
        "backup-restored-between-two-starts",
        &expected,
        &["outdated node", "--keep db1", "Keep clients away"],
    );
}

#[test]
fn name_that_resolves_to_another_address_is_shown() {
    let expected = ["resolves db2 to 192.0.2.22 instead of 192.0.2.12"];
    assert_screen("names-resolve-to-old-addresses", &expected, &[]);
}

#[test]
fn standalone_server_is_saved_unless_it_is_known_to_be_empty() {
    assert_screen("standalone-server-without-a-listing", &["Save and clear the data of db3"], &["Restart db3"]);
}

#[test]
fn nodes_are_checked_before_pacemaker_bans_them() {
    let runbook = Sandbox::new().run_at_root(&["runbook", &incident("older-copy-on-a-stopped-node")]).text();
    let [check, ban] =
        ["SHOW STATUS", "pcs resource ban shop-clone db1"].map(|command| runbook.find(command).expect(command));
    assert!(check < ban, "{runbook}");
}

#[test]
fn last_member_is_bootstrapped_although_its_log_was_rotated() {
    let expected = ["Bootstrap db3 (seqno 25)"];
    assert_screen("last-member-with-a-rotated-log", &expected, &["--keep db1"]);
}

#[test]
fn firewall_explains_the_wait_of_the_other_side() {
    let expected = ["FAILURE The firewall of db1"];
    assert_screen("firewall-blocks-the-saved-view", &expected, &["Restore the network path"]);
}

#[test]
fn earlier_run_of_the_arbitrator_does_not_hide_its_tls_mismatch() {
    let expected = ["socket.dynamic=true"];
    assert_screen("arbitrator-with-tls-among-plaintext-nodes", &expected, &["Correct the reported setting"]);
}

#[test]
fn node_that_rejoins_under_a_copied_name_is_not_rebuilt() {
    let expected = ["wsrep_node_name"];
    assert_screen("unseen-node-with-a-copied-name", &expected, &["Save and clear"]);
}

#[test]
fn damaged_node_is_not_asked_for_its_position() {
    let expected = ["ib_logfile0"];
    assert_screen("redo-log-missing-after-a-crash-of-all", &expected, &["Recover the last committed position"]);
}

#[test]
fn server_does_not_outlive_a_boot_of_its_host() {
    let expected = ["db2: down", "clear the data of db3 for an SST"];
    assert_screen("boot-after-the-last-line", &expected, &["could still write"]);
}

#[test]
fn arbitrator_is_started_after_a_boot_of_its_host() {
    let expected = ["Start garbd on garb"];
    assert_screen("arbitrator-not-started-after-a-boot", &expected, &["garb: Synced"]);
}

#[test]
fn node_in_a_non_primary_view_is_not_presumed_to_be_primary() {
    let expected = ["last seen without quorum", "Check that db2 is not Primary"];
    assert_screen("unseen-node-without-quorum", &expected, &["db2 lost quorum"]);
}

#[test]
fn repair_precedes_a_check_that_will_probably_fail() {
    let expected = ["FIX 1. On db2: In", "2. Check that db1 is Primary"];
    assert_screen("unseen-survivor-of-two", &expected, &[]);
}

#[test]
fn peer_that_no_line_names_is_still_lost() {
    let expected = ["db3: unreachable"];
    assert_screen("quorum-lost-before-the-peer-is-named", &expected, &["could still write", "Start db1 to restore"]);
}

#[test]
fn recovery_does_not_hide_a_stopped_member() {
    let expected = ["still out of service: db1", "FIX Start db1"];
    assert_screen("member-stopped-beside-a-recovery", &expected, &["needs no repair"]);
}

#[test]
fn refused_handshake_is_not_that_of_a_connected_member() {
    let expected = ["db2's certificate"];
    assert_screen("death-after-a-refused-handshake", &expected, &["db1's certificate"]);
}

#[test]
fn monitor_timeout_shows_a_frozen_server() {
    let expected = ["The server on db1 hung", "kill -CONT"];
    assert_screen("frozen-server-under-pacemaker", &expected, &["OOM killer", "network partition"]);
}

#[test]
fn partition_is_a_symptom_of_the_firewall() {
    let expected = ["nft delete rule ip split input"];
    assert_screen("even-split-by-a-firewall", &expected, &["Restore the network link"]);
}

#[test]
fn views_show_a_death_that_a_log_has_lost() {
    let expected = ["db1 died too"];
    assert_screen("death-in-a-rotated-log", &expected, &[]);
}

#[test]
fn dead_peers_are_no_running_cluster() {
    let expected = ["write on db2 only", "db1: state unknown", "as a new history"];
    assert_screen("bootstrap-after-all-containers-died", &expected, &["second cluster"]);
}

#[test]
fn restart_of_the_last_member_is_told() {
    let expected = ["as the last member, and started without a bootstrap"];
    assert_screen("last-member-restarted-beside-two-faults", &expected, &[]);
}

#[test]
fn missing_state_file_of_a_stopped_container_is_noticed() {
    let expected = ["its grastate.dat is missing"];
    assert_screen("stopped-container-without-a-state-file", &expected, &[]);
}

#[test]
fn restored_backup_is_no_fork() {
    let expected = ["Keep db3 running", "Save and clear the data of db1"];
    assert_screen("backup-restored-behind-a-firewall", &expected, &["outdated node"]);
}

#[test]
fn empty_arbitrator_makes_no_data_contested() {
    let expected = ["bootstrap the highest seqno", "db5 was the last member"];
    assert_screen("arbitrator-outlives-an-outvoted-node", &expected, &["--keep db4", "crashed"]);
}

#[test]
fn isolated_node_is_not_said_to_have_had_no_peers() {
    let expected = ["its own address"];
    assert_screen("own-address-times-out", &expected, &["no other node was in service"]);
}

#[test]
fn server_outside_its_unit_is_a_fault_of_its_own() {
    let expected = ["started by hand"];
    assert_screen("server-started-by-hand-beside-two-faults", &expected, &[]);
}

#[test]
fn node_that_the_new_component_lacks_is_not_synced() {
    let expected = ["Check that db3 is Primary", "db2, which is not in the running cluster"];
    assert_screen("unseen-node-left-behind-by-a-bootstrap", &expected, &["db2: Synced"]);
}

#[test]
fn history_without_writes_does_not_prevent_a_recommendation() {
    let expected = ["--keep db4"];
    assert_screen("empty-history-beside-a-stopped-cluster", &expected, &[]);
}

#[test]
fn loopback_address_explains_the_refused_ist() {
    let expected = ["loopback address"];
    assert_screen("loopback-address-beside-a-missing-header", &expected, &["Open TCP port"]);
}

#[test]
fn unseen_majority_is_not_said_to_be_down() {
    let expected = ["may have kept quorum"];
    assert_screen("log-of-the-minority-side", &expected, &["was bootstrapped after leaving"]);
}

#[test]
fn unseen_nodes_are_checked_before_a_branch_stops_them() {
    for name in ["log-of-the-minority-side", "unseen-survivor-of-two"] {
        let text = Sandbox::new().run_at_root(&["runbook", &incident(name)]).text();
        let runbook = Vec::from_iter(text.split_whitespace()).join(" ");
        let check = runbook.find("Check that the server is not Primary").expect("a check");
        assert!(check < runbook.find("Stop the server").expect("a stop"), "{text}");
    }
}

#[test]
fn node_that_only_an_arbitrator_outlived_may_have_the_newest_data() {
    let expected = ["may have the newest data"];
    assert_screen("unseen-node-left-only-an-arbitrator", &expected, &["need not wait"]);
}

#[test]
fn closed_second_component_causes_no_outage() {
    let expected = ["ran in another primary component"];
    assert_screen("second-component-closed-beside-half", &expected, &["Keep clients away"]);
}

#[test]
fn bootstrap_flag_of_a_rejected_command_is_removed() {
    let expected = ["--wsrep-new-cluster"];
    assert_screen("bootstrap-flag-in-a-rejected-command", &expected, &[]);
}

#[test]
fn node_that_has_joined_the_new_history_is_no_other_side() {
    let expected = ["RECOVERED"];
    assert_screen("sst-lost-in-a-rotation", &expected, &["--keep", "not all in the same cluster"]);
}

#[test]
fn starting_server_with_a_stale_log_has_no_quorum_to_wait_for() {
    let expected = ["db3: joining", "bootstrap the highest seqno"];
    assert_screen("stale-log-of-a-starting-server", &expected, &["to restore the quorum"]);
}

#[test]
fn quorum_is_forced_if_members_have_lost_their_uuids() {
    let expected = ["no newer data is on db2 and db3", "Make db1 primary with pc.bootstrap"];
    assert_screen("members-have-lost-their-uuids", &expected, &["to restore the quorum"]);
}

#[test]
fn both_sides_of_a_partition_are_one_fault() {
    let expected = ["db1 is getting no response", "Make db3 primary"];
    assert_screen("partition-and-an-unanswered-start", &expected, &["db3 lost network", "to restore the quorum"]);
}

#[test]
fn records_of_pacemaker_show_an_uncollected_node() {
    let expected = ["db1: down", "Unable to detect last known write sequence number", "bootstrap the highest seqno"];
    assert_screen("failed-start-in-the-records-of-pacemaker", &expected, &["state unknown"]);
}

#[test]
fn short_promote_timeout_explains_a_collision_of_transfers() {
    let expected = ["Raise the promote timeout"];
    assert_screen("promote-timeout-in-a-rotated-log", &expected, &["cpat"]);
}

#[test]
fn kill_outranks_an_earlier_suspicion() {
    let expected = ["was killed", "db3 has not run alone", "Start the other nodes"];
    assert_screen("containers-killed-after-a-peer", &expected, &["Fix the network path"]);
}

#[test]
fn plan_continues_with_the_winner_of_a_tied_vote() {
    let expected = [
        "Continue only if you have decided to keep the data of db2",
        "Bootstrap db2",
        "Save and clear the data of db1",
    ];
    assert_screen("tied-vote-in-a-stopped-cluster", &expected, &["Bootstrap db1"]);
}

#[test]
fn stale_log_of_a_member_does_not_hold_up_a_repair() {
    let expected = ["Start db1"];
    assert_screen("stale-log-of-an-uninvolved-member", &expected, &["Next plan"]);
}

#[test]
fn member_that_has_missed_a_death_is_not_called_synced() {
    let expected = ["garb: probably down", "db1: state unknown", "Start garbd"];
    assert_screen("arbitrator-misses-a-power-cut", &expected, &["seen by a peer"]);
}

#[test]
fn second_cluster_is_traced_to_the_unit() {
    let expected = ["separate sides (db1 and db2; db3)", "systemd passes --wsrep-new-cluster"];
    assert_screen("unit-bootstraps-an-empty-node", &expected, &["decide which history"]);
}

#[test]
fn member_that_a_rotation_has_skipped_is_repaired() {
    let expected = ["Reload the TLS files on db2"];
    assert_screen("running-member-skipped-by-a-rotation", &expected, &[]);
}

#[test]
fn failed_start_does_not_clear_a_lost_vote() {
    let expected = ["Save and clear the data of db3"];
    assert_screen("lost-vote-before-a-refused-bootstrap", &expected, &[]);
}

#[test]
fn server_that_hangs_is_no_sign_of_tls() {
    let expected = ["db3: unreachable", "kill -CONT"];
    assert_screen("last-member-hangs-under-pacemaker", &expected, &["peers use TLS", "db1: Synced"]);
}

#[test]
fn saved_view_shows_a_restored_copy() {
    let expected = ["gvwstate.dat of db1 has an earlier view"];
    assert_screen("saved-view-of-an-older-copy", &expected, &["db1 was the last member"]);
}

#[test]
fn partition_does_not_hide_another_firewall_rule() {
    let expected = ["Allow TCP port 4444", "Remove the firewall rules"];
    assert_screen("sst-port-behind-a-partition", &expected, &[]);
}

#[test]
fn earlier_failure_of_a_start_does_not_clear_a_later_one() {
    let expected = ["gcache.sise", "permission denied"];
    assert_screen("provider-option-behind-a-wrong-owner", &expected, &[]);
}

#[test]
fn second_server_that_aborts_does_not_end_the_member() {
    let expected = ["db2: Synced", "promote timeout"];
    assert_screen("second-server-beside-a-member", &expected, &["aborted)", "only for seconds", "Stop and repair"]);
}

#[test]
fn same_mistake_on_members_is_named_before_it_is_repaired() {
    let expected = ["The option files of db3 set wsrep_node_address", "The option files of db4 call it db2"];
    assert_screen("option-file-pushed-to-all-members", &expected, &[]);
}

#[test]
fn refused_handshake_is_not_blamed_on_a_member_that_dies_later() {
    let expected = ["db3 tried to join"];
    assert_screen("wrong-cluster-name-before-two-kills", &expected, &["db1 tried to join", "On db1, set"]);
}

#[test]
fn ban_is_read_from_the_records_of_another_host() {
    let expected = ["The server on db1 is not running", "CN=other-ca"];
    assert_screen("ban-of-a-host-that-was-not-collected", &expected, &["Check the host, firewall"]);
}

#[test]
fn journal_shows_the_time_zone_of_a_rotated_log() {
    let expected = ["health check cannot log in"];
    assert_screen("rotated-log-in-another-time-zone", &expected, &["while db2 was Primary"]);
}

#[test]
fn frozen_member_of_a_saved_view_is_not_called_down() {
    let expected = ["journal.log:334"];
    assert_screen("frozen-member-of-a-saved-view", &expected, &["db3, which are down"]);
}

#[test]
fn bootstrap_loop_is_a_state_of_its_own() {
    let expected =
        ["db3: started and stopped by Pacemaker in a loop", "exist only on db3", "bootstrap the highest seqno"];
    assert_screen("bootstrap-loop-beside-a-missing-log", &expected, &["shut down cleanly"]);
}

#[test]
fn records_of_pacemaker_show_a_bootstrap_loop() {
    let expected = ["db3: started and stopped by Pacemaker in a loop", "check_passwd", "by 22:45:53"];
    assert_screen("bootstrap-loop-of-an-uncollected-node", &expected, &["Check that db3 is not Primary"]);
}

#[test]
fn flag_of_one_node_does_not_rebuild_another() {
    let expected = ["Save and clear the data of db2"];
    assert_screen("safe-flag-beside-an-unseen-member", &expected, &["data of db1"]);
}

#[test]
fn failed_collection_is_no_cause_of_a_departure() {
    let expected = ["orderly departure", "Start db1"];
    assert_screen("orderly-departure-of-an-unreachable-host", &expected, &["No data could be collected"]);
}

#[test]
fn accepted_connections_tell_a_freeze_from_a_death() {
    let expected = ["db2 appears to be frozen"];
    assert_screen("frozen-peer-accepts-connections", &expected, &["OOM killer"]);
}

#[test]
fn old_gcache_is_repaired_beside_the_loss() {
    let expected = ["Move galera.cache on db3 aside"];
    assert_screen("old-gcache-after-a-fork", &expected, &["Restart db3"]);
}

#[test]
fn listing_shows_a_missing_redo_log() {
    let expected = ["db1 has ibdata1 but no ib_logfile0"];
    assert_screen("redo-log-missing-with-a-rotated-log", &expected, &[]);
}

#[test]
fn logs_show_the_second_cluster_of_a_listed_node() {
    let expected = ["separate sides (db1 and db2; db3)", "decided to keep the data of db1"];
    assert_screen("listed-node-founds-a-second-cluster", &expected, &["No problems found"]);
}

#[test]
fn shared_address_is_found_behind_another_fault() {
    let expected = ["10.0.2.15, but db1 has that address"];
    assert_screen("same-first-interface-before-any-transfer", &expected, &[]);
}

#[test]
fn members_of_the_old_component_are_checked_and_rejoined() {
    let expected = ["no server on db1 and db2 is Primary", "Save and clear the data of db1 and db2"];
    assert_screen("bootstrap-without-two-dead-members", &expected, &[]);
}

#[test]
fn refused_handshakes_are_no_partition() {
    let expected = ["not trusted by db2"];
    assert_screen("refused-arbitrator-costs-the-quorum", &expected, &["The network is partitioned"]);
}

#[test]
fn rotation_is_finished_in_stages() {
    let expected =
        ["1. On db2 and db3: Append 'CN=ca-91400'", "3. On db1, db2 and db3: Replace /etc/mysql/tls/cert.pem"];
    assert_screen("rotation-in-its-first-stage", &expected, &[]);
}

#[test]
fn option_files_supply_the_weights() {
    let expected = ["2 out of 5", "db1, with weight 3"];
    assert_screen("heaviest-member-killed", &expected, &[]);
}

#[test]
fn former_member_does_not_call_for_a_forced_bootstrap() {
    let expected = ["Wait until db2 is Primary"];
    assert_screen("partition-beside-a-damaged-former-member", &expected, &["Make db2 primary"]);
}

#[test]
fn saved_view_disproves_the_safe_flag() {
    let expected = ["Save and clear the data of db5"];
    assert_screen("safe-flag-beside-a-saved-view", &expected, &["data of db1"]);
}

#[test]
fn unseen_member_may_have_a_higher_weight() {
    let expected = ["higher pc.weight"];
    assert_screen("unseen-member-keeps-quorum-by-weight", &expected, &["Clients cannot write, unless"]);
}

#[test]
fn younger_cluster_is_not_recommended() {
    let expected = ["`--keep db2` or `--keep db3`"];
    assert_screen("second-cluster-beside-an-unseen-original", &expected, &["Stop db1"]);
}

#[test]
fn unseen_members_are_saved_after_a_bootstrap_loop() {
    let expected = ["1. Check that no node stays Primary", "Save and clear the data of db1 and db2"];
    assert_screen("bootstrap-loop-with-one-log", &expected, &[]);
}

#[test]
fn damaged_node_that_is_ahead_is_named() {
    let expected = ["Unless you can put back the files of db4"];
    assert_screen("newest-node-without-its-redo-log", &expected, &[]);
}

#[test]
fn refused_connection_is_no_partition() {
    let expected = ["a peer saw it non-Primary", "db3 died."];
    assert_screen("killed-peer-without-a-reconnect-line", &expected, &["The network is partitioned"]);
}

#[test]
fn side_with_more_writes_is_recommended() {
    let expected = ["Keep the data of db2, whose side has more writes", "behind db4, db5"];
    assert_screen("fork-with-more-writes-on-the-new-side", &expected, &[]);
}

#[test]
fn maintenance_mode_explains_an_uncollected_node() {
    let expected = ["db1: the cluster is in maintenance mode"];
    assert_screen("maintenance-mode-and-an-unreachable-host", &expected, &[]);
}

#[test]
fn repeated_request_of_garbd_needs_only_a_start() {
    let expected = ["Start garbd on garb"];
    assert_screen("arbitrator-joins-during-a-restart", &expected, &["--donor"]);
}

#[test]
fn firewalls_of_all_members_keep_joiners_out() {
    let expected = ["On db1 and db2: Remove the firewall rules"];
    assert_screen("two-members-block-two-joiners", &expected, &[]);
}

#[test]
fn frozen_server_is_resumed_before_pacemaker_acts() {
    let expected = ["1. On db1: If the state of the process is T"];
    assert_screen("freeze-beside-a-kill-in-maintenance-mode", &expected, &["died simultaneously"]);
}

#[test]
fn failed_start_does_not_clear_a_blocked_sst_port() {
    let expected = ["On db2: Open TCP port 4444"];
    assert_screen("blocked-sst-port-before-a-full-stop", &expected, &[]);
}

#[test]
fn start_does_not_supersede_its_own_error() {
    let expected = ["permission denied", "Set wsrep_node_address to 192.0.2.12"];
    assert_screen("error-just-before-the-start-line", &expected, &[]);
}

#[test]
fn restored_last_member_is_not_suggested() {
    let expected = ["older copy was probably restored", "Data may have been lost: db3 was the last member"];
    assert_screen("last-member-restored-from-a-copy", &expected, &["probably the one to bootstrap"]);
}

#[test]
fn reported_exit_dates_a_death() {
    let expected = ["by 02:08:52 db1 died", "and has restarted it"];
    assert_screen("promoted-node-without-files", &expected, &[]);
}

#[test]
fn connection_to_itself_shows_the_cluster_address() {
    let expected = ["On db2: List the addresses of all nodes"];
    assert_screen("only-own-address-listed", &expected, &[]);
}

#[test]
fn one_stopped_container_is_no_dns_fault() {
    let expected = ["shop-prod on db2"];
    assert_screen("other-cluster-name-beside-a-stopped-container", &expected, &["do not resolve"]);
}

#[test]
fn last_primary_component_decides_the_cluster_name() {
    let expected = ["db1 and db3 cannot join"];
    assert_screen("majority-has-the-new-cluster-name", &expected, &["A firewall probably"]);
}

#[test]
fn restored_copy_is_no_crash() {
    let expected = ["was probably restored"];
    assert_screen("old-copy-that-has-rejoined", &expected, &["killed or crashed"]);
}

#[test]
fn node_without_databases_is_not_offered_as_the_source() {
    let expected = ["Raise the promote timeout"];
    assert_screen("emptied-node-of-another-history", &expected, &["--keep db2", "Keep clients away from db1"]);
}

#[test]
fn skipped_recovery_shows_a_missing_provider() {
    let expected = ["On db2: Set wsrep_provider to /usr/lib/galera/libgalera_smm.so"];
    assert_screen("provider-missing-behind-an-unknown-option", &expected, &[]);
}

#[test]
fn options_are_checked_if_no_start_has_loaded_galera() {
    let expected = ["wsrep_on=ON and the other wsrep options are set on db2."];
    assert_screen("galera-disabled-behind-a-protected-home", &expected, &[]);
}

#[test]
fn quiet_server_that_waits_is_not_stopped() {
    let expected = ["1. Start db1 to restore the quorum."];
    assert_screen("restarted-container-waits", &expected, &["Stop db3"]);
}

#[test]
fn closed_connection_shows_the_death_of_a_container() {
    let expected = ["db2 closed its connections without a shutdown"];
    assert_screen("dead-container-without-a-log", &expected, &["do not resolve", "network link"]);
}

#[test]
fn cluster_names_are_not_swapped() {
    let expected = ["set wsrep_cluster_name to 'shop'."];
    assert_screen("two-of-three-nodes-renamed", &expected, &["wsrep_cluster_name to 'shop-prod'"]);
}

#[test]
fn own_log_shows_a_wrong_cluster_name() {
    let expected = ["db2 was started with the cluster name 'staging'"];
    assert_screen("other-cluster-name-behind-a-firewall", &expected, &[]);
}

#[test]
fn node_whose_log_begins_later_is_named() {
    let expected = ["Stop db4", "On db4, set wsrep_cluster_name"];
    assert_screen("other-cluster-name-with-a-rotated-log", &expected, &["A peer"]);
}

#[test]
fn reported_exit_ends_the_service_of_a_node() {
    let expected = ["db1: down since 02:08:52 (killed)"];
    assert_screen("exit-reported-only-by-the-start-script", &expected, &["could still write"]);
}

#[test]
fn lower_recovered_position_shows_an_old_copy() {
    let expected = ["db4 had recovered seqno 17, but a later start found seqno 13", "had reached only the gcache"];
    assert_screen("old-copy-after-a-crash", &expected, &[]);
}

#[test]
fn any_peer_can_show_a_freeze() {
    let expected = ["db3 appears to be frozen"];
    assert_screen("freeze-seen-by-one-peer", &expected, &[]);
}

#[test]
fn first_of_two_single_nodes_is_recommended() {
    let expected = ["keep the data of db1, whose side was in service first", "Save and clear the data of db2"];
    assert_screen("two-single-node-clusters", &expected, &[]);
}

#[test]
fn busy_pacemaker_is_not_called_idle() {
    let expected = ["may be waiting for the attempts on db1"];
    assert_screen("start-waits-for-another-promotion", &expected, &[]);
}

#[test]
fn journal_in_utc_aligns_a_rotated_log() {
    let expected = ["FAILURE Unknown variable", "Logged at 14:09:33"];
    assert_screen("rotated-log-in-utc-beside-another-zone", &expected, &[]);
}

#[test]
fn loss_of_the_same_day_is_not_denied() {
    let expected = ["11 transactions (seqnos 93 to 103)"];
    assert_screen("loss-just-before-another-incident", &expected, &["No sign of a loss"]);
}

#[test]
fn start_without_a_start_line_shows_a_missed_death() {
    let expected = ["Clients probably cannot write", "db1 and db2 stopped logging without a shutdown"];
    assert_screen("all-killed-before-a-refused-start", &expected, &[]);
}

#[test]
fn loopback_address_is_found_before_a_transfer() {
    let expected = ["db2 was started with the loopback address 127.0.0.1"];
    assert_screen("loopback-address-behind-a-wrong-cluster-address", &expected, &[]);
}

#[test]
fn all_unknown_variables_of_a_start_are_named() {
    let expected = ["wsrep_node_address", "removed: pxc_strict_mode"];
    assert_screen("two-unknown-variables", &expected, &[]);
}

#[test]
fn killed_waiting_server_is_no_recovery() {
    let expected = ["The hosts of db1, db2, db3 and db4 went down"];
    assert_screen("waiting-servers-killed-after-a-power-cut", &expected, &["The host of db1"]);
}

#[test]
fn restarted_peer_is_no_further_member() {
    let expected = ["bootstrap the highest seqno"];
    assert_screen("restarted-peer-without-a-log", &expected, &[]);
}

#[test]
fn closed_component_is_not_the_cluster() {
    let expected = ["Keep the data of db3"];
    assert_screen("closed-side-beside-a-single-member", &expected, &["Keep clients away from db3"]);
}

#[test]
fn frozen_peer_is_neither_tls_nor_a_partition() {
    let expected = ["probably frozen"];
    assert_screen("start-against-a-frozen-peer", &expected, &["TLS", "partitioned"]);
}

#[test]
fn rejected_node_is_no_longer_frozen() {
    let expected = ["shop-prod on db1"];
    assert_screen("freeze-before-a-wrong-cluster-name", &expected, &["kill -CONT"]);
}

#[test]
fn side_with_the_lower_seqno_is_not_recommended() {
    let expected = ["`--keep db1` or `--keep db2`"];
    assert_screen("later-cluster-has-the-writes", &expected, &["Save and clear"]);
}

#[test]
fn loss_by_a_restore_needs_a_decision() {
    let expected = ["had reached seqno 972", "Decide how to continue"];
    assert_screen("restored-last-member-in-logs", &expected, &[]);
}

#[test]
fn name_of_a_serving_node_is_not_corrected() {
    let expected = ["Split brain"];
    assert_screen("stray-cluster-beside-a-blocked-joiner", &expected, &["wsrep_cluster_name to 'staging'"]);
}

#[test]
fn refused_sst_account_is_found_beside_another_error() {
    let expected = ["db1 logged 'Access denied' for sst"];
    assert_screen("sst-account-behind-a-wrong-address", &expected, &[]);
}

#[test]
fn later_weights_do_not_explain_a_loss_of_quorum() {
    let expected = ["was not bootstrapped"];
    assert_screen("weights-pushed-after-a-restart", &expected, &["pc.weight", "partitioned"]);
}

#[test]
fn failed_peer_is_no_outdated_address() {
    let expected = ["gcache.sise"];
    assert_screen("peer-aborts-during-a-start", &expected, &["old addresses"]);
}

#[test]
fn rounding_is_no_clock_offset() {
    let expected = ["06:14:39 db2 left the cluster"];
    assert_screen("view-at-the-change-of-a-second", &expected, &[]);
}

#[test]
fn stale_log_does_not_hide_a_copied_name() {
    let expected = ["which was db2 before", "db4 was 1 of 6 members", "from db1 to db2 failed"];
    assert_screen("copied-name-after-a-stale-log", &expected, &["from db1 to db3 failed", "the request from db3"]);
}

#[test]
fn single_setting_does_not_hide_an_unread_group() {
    let expected = ["[wsrep]", "staging"];
    assert_screen("unread-group-beside-a-cluster-name", &expected, &[]);
}

#[test]
fn ban_lets_a_plan_end_maintenance_mode() {
    let expected = ["end maintenance mode"];
    assert_screen("forced-primary-in-maintenance-mode", &expected, &["on current logs of all nodes"]);
}

#[test]
fn arbitrator_loads_its_repair_before_the_quorum_returns() {
    let expected = ["3. Restart garbd on garb."];
    assert_screen("arbitrator-rejects-a-member", &expected, &[]);
}

#[test]
fn later_tls_failure_does_not_correct_a_cluster_name() {
    let expected = ["set wsrep_cluster_name to 'shop'"];
    assert_screen("cluster-name-before-an-expired-certificate", &expected, &["a peer's certificate"]);
}

#[test]
fn journal_shows_that_pacemaker_was_stopped() {
    let expected = ["Pacemaker was stopped on db3", "pcs cluster start"];
    assert_screen("stopped-pacemaker-beside-a-failing-node", &expected, &["may be waiting for the attempts"]);
}

#[test]
fn lines_of_the_agent_are_merged_at_their_own_time() {
    let expected = ["by 06:02:07 db1 died"];
    assert_screen("agent-logs-long-after-the-controller", &expected, &["some time after its last line"]);
}

#[test]
fn option_file_of_a_container_has_its_path_on_the_host() {
    let expected = ["mounted from /run/lab/desk/db2/zz-typo.cnf"];
    assert_screen("typos-in-bind-mounts", &expected, &[]);
}

#[test]
fn loss_of_quorum_is_not_attributed_to_an_earlier_death() {
    let expected = ["db2 was made primary"];
    assert_screen("quorum-lost-after-an-earlier-death", &expected, &["lost contact with it. db2 was 1 of 2"]);
}

#[test]
fn unlogged_deaths_outrank_the_advice_of_a_warning() {
    let expected = ["Clients probably cannot write", "bootstrap the one with the highest seqno"];
    assert_screen("all-killed-during-a-start", &expected, &["db3 is up"]);
}

#[test]
fn bootstrap_by_pacemaker_is_not_interrupted() {
    let expected = ["FIX 1. Wait two minutes"];
    assert_screen("pacemaker-recovers-after-a-power-cut", &expected, &["Pacemaker may be stopped"]);
}

#[test]
fn death_of_all_servers_outranks_an_earlier_freeze() {
    let expected = ["container-killed", "db3 at tcp"];
    assert_screen("all-killed-after-a-freeze", &expected, &[]);
}

#[test]
fn power_cut_of_a_failing_node_is_told() {
    let expected = ["The host of db3 went down", "New writes exist only on db1"];
    assert_screen("power-cut-of-a-failing-node", &expected, &[]);
}

#[test]
fn firewall_is_no_symptom_of_a_refused_handshake() {
    let expected = ["Firewall rules on db2"];
    assert_screen("firewall-beside-an-untrusted-certificate", &expected, &[]);
}

#[test]
fn stop_of_pacemaker_ends_with_its_next_start() {
    let stop = "2027-01-01T05:39:51+0000 db3 galera(shop)[2392]: INFO: attempting to detect last commit version\n\
                2027-01-01T05:39:51+0000 db3 pacemaker-controld[908]:  notice: Disconnected from Corosync\n";
    let start = "2027-01-01T05:42:10+0000 db3 pacemaker-controld[2690]:  notice: Starting Pacemaker controller\n";
    for (journal, rule) in [(stop.to_owned(), Some("pacemaker-was-stopped")), (format!("{stop}{start}"), None)] {
        let sandbox = Sandbox::new();
        let path = sandbox.write("journal.log", journal).display().to_string();
        assert_eq!(sandbox.run_at_root(&["--json", &path]).first_rule().as_deref(), rule);
    }
}

#[test]
fn manual_bootstrap_under_pacemaker_ends_maintenance_mode_first() {
    let runbook = Sandbox::new().run_at_root(&["runbook", &incident("pacemaker-recovers-after-a-power-cut")]).text();
    let release = runbook.find("Let Pacemaker manage the resource again").expect("a step that ends maintenance mode");
    assert!(Some(release) < runbook.find("Start a new primary component"), "{runbook}");
}

#[test]
fn rotated_log_of_a_joiner_shows_no_second_primary() {
    let expected = ["db3 was bootstrapped at seqno 124"];
    assert_screen("rotated-joiner-after-power-cut", &expected, &["was Primary"]);
}

#[test]
fn backup_logs_do_not_make_a_recreated_container_a_cluster() {
    let expected = ["Save and clear the data of db1, db2 and db3", "Remove --wsrep-new-cluster"];
    assert_screen("recreated-container-with-backup-logs", &expected, &["CLUSTER 1 of 2"]);
}

#[test]
fn only_node_without_a_log_has_the_refused_certificate() {
    let expected = ["db3's certificate", "Reload the TLS files on db3"];
    assert_screen("expired-certificate-of-unseen-member", &expected, &["Another node"]);
}

#[test]
fn log_that_begins_during_a_start_shows_no_lost_quorum() {
    let expected = ["db1 tried to join the cluster"];
    assert_screen("rotated-during-failed-start", &expected, &["lost quorum", "db1 crashed"]);
}

#[test]
fn peer_with_a_rotated_log_is_not_known_to_be_down() {
    let expected = ["shop-prod on db2"];
    assert_screen("rotated-peer-may-have-served", &expected, &["db2 tried to join the cluster, but no other node"]);
}

#[test]
fn unseen_node_is_the_other_side_of_conflicting_primaries() {
    let expected = ["Save and clear the data of db1"];
    assert_screen("unseen-node-in-second-primary", &expected, &["rebuilds db3"]);
}

#[test]
fn records_of_pacemaker_show_a_loop_that_a_rotated_log_lacks() {
    let expected = ["fails the health check", "only for seconds"];
    assert_screen("rotated-log-in-restart-loop", &expected, &["has not reported its position"]);
}

#[test]
fn closed_socket_of_a_running_server_shows_a_new_start() {
    let expected = ["was started again", "bootstrap the highest seqno"];
    assert_screen("restart-missing-from-rotated-log", &expected, &["db2: unreachable", "kill -CONT"]);
}

#[test]
fn refused_cluster_name_rules_out_a_missing_route() {
    let expected = ["shop-prod on db2"];
    assert_screen("cluster-name-beside-stopped-container", &expected, &["no route to host"]);
}

#[test]
fn shutdown_by_the_package_does_not_hide_unresolved_names() {
    let expected = ["do not resolve on db2"];
    assert_screen("unresolved-names-at-installation", &expected, &["The reason is in the first error"]);
}

#[test]
fn unknown_uuid_without_quorum_is_the_only_unseen_member() {
    let expected = ["last seen without quorum", "An unfinished SST has left db1 without data"];
    assert_screen("unseen-node-restarted-without-quorum", &expected, &["Check that db2 is Primary"]);
}

#[test]
fn wait_without_its_timeout_shows_a_death() {
    let expected = ["db5: probably down (the log ends during a start)"];
    assert_screen("killed-during-a-start", &expected, &["db3, db5: waiting"]);
}

#[test]
fn restart_of_the_last_member_is_told_after_other_shutdowns() {
    let expected = ["as the last member, and started without a bootstrap"];
    assert_screen("last-member-restarted-after-vote", &expected, &[]);
}

#[test]
fn advice_does_not_hide_the_last_outage() {
    let expected = ["The cluster needs no repair", "were shut down, the last at"];
    assert_screen("advice-after-a-full-restart", &expected, &[]);
}

#[test]
fn rotated_log_with_a_wrong_cluster_name_blames_no_member() {
    let expected = ["On db3, set wsrep_cluster_name to 'shop'"];
    assert_screen("cluster-name-only-in-handshakes", &expected, &["set wsrep_cluster_name to 'shop-prod'"]);
}

#[test]
fn member_that_served_during_the_wait_was_cut_off() {
    let expected = ["db2, which was running during the wait", "Restore the network path"];
    assert_screen("cut-off-member-stopped-later", &expected, &["db3 is waiting"]);
}

#[test]
fn logs_of_a_collection_get_a_check_and_one_cause_for_the_own_address() {
    let expected = ["including 192.0.2.11", "CHECK"];
    assert_screen("cluster-address-is-own-ip-address", &expected, &["single name"]);
}

#[test]
fn cluster_address_names_the_hosts_that_no_log_shows() {
    let expected = ["lists db1 and db2"];
    assert_screen("only-a-recreated-container", &expected, &[]);
}

#[test]
fn certificate_of_a_stopped_peer_does_not_explain_a_failed_start() {
    let expected = ["a start without a bootstrap creates none"];
    assert_screen("restart-of-all-beside-other-ca", &expected, &["failed to start: db1 cannot join"]);
}

#[test]
fn joiner_with_old_options_is_started_again() {
    let expected = ["Stop db2 and db3"];
    assert_screen("misspelled-option-during-blocked-sst", &expected, &["33 MiB"]);
}

#[test]
fn waits_between_failed_promotions_are_no_cause() {
    let expected = ["keeps failing to promote"];
    assert_screen("promotions-of-unseen-node-fail", &expected, &["has not reported its position"]);
}

#[test]
fn two_repairs_of_the_provider_options_paste_the_same_line() {
    let expected = ["\"gcache.size=16M; socket.ssl=yes"];
    assert_screen(
        "tls-and-typo-in-one-line",
        &expected,
        &["\"gcache.sise=16M; gcache.size=16M; socket", "= \"gcache.size=16M\" "],
    );
}

#[test]
fn stop_of_an_aborting_joiner_is_followed_by_a_check_of_the_quorum() {
    let expected = ["db2 can lose quorum with each exit of db1", "set pc.bootstrap on it"];
    assert_screen("heavy-joiner-keeps-aborting", &expected, &[]);
}

#[test]
fn joiner_that_outlives_its_promotion_was_started_by_pacemaker() {
    let expected = ["Raise the promote timeout"];
    assert_screen("joiner-outlives-its-promotion", &expected, &["was not started by Pacemaker"]);
}

#[test]
fn copied_name_does_not_relate_two_clusters() {
    let expected = ["Keep clients away from db3.", "Start db3"];
    assert_screen("copied-name-in-second-cluster", &expected, &["10.0.1.10", "Next plan"]);
}

#[test]
fn recovered_position_counts_without_a_state_file() {
    let expected = ["bootstrap the highest seqno"];
    assert_screen("newest-node-has-lost-its-state-file", &expected, &["db2 has the highest known seqno"]);
}

#[test]
fn shutdown_of_a_joiner_is_no_failed_transfer() {
    let expected = ["shop-prod on db1"];
    assert_screen("joiner-shut-down-after-its-transfer", &expected, &["was interrupted", "then db2 were"]);
}

#[test]
fn joiner_without_a_state_is_not_the_last_member() {
    let expected = ["db1 has the highest known seqno, 51"];
    assert_screen("joiner-left-alone-by-its-donor", &expected, &[]);
}

#[test]
fn outdated_hosts_file_is_found_while_its_node_is_joining() {
    let expected = ["resolves db1 to 192.0.2.21"];
    assert_screen("joiner-with-outdated-hosts-file", &expected, &[]);
}

#[test]
fn empty_cluster_address_is_named_as_the_cause_of_a_bootstrap() {
    let expected = ["does not list any nodes"];
    assert_screen("empty-address-after-components-met", &expected, &[]);
}

#[test]
fn skipped_statements_are_repeated_if_no_member_has_them() {
    let expected = ["All members now lack the skipped statements", "such as TRUNCATE"];
    assert_screen("only-complete-node-is-down", &expected, &[]);
}

#[test]
fn plan_continues_with_the_newer_data_after_a_stale_bootstrap() {
    let expected = ["db3 (seqno 16 or later)", "decided to keep the data of db2", "Bootstrap db2"];
    assert_screen("stale-bootstrap-beside-survivor", &expected, &[]);
}

#[test]
fn shutdown_of_a_donor_is_over_when_its_joiner_has_synced() {
    let expected = ["promote operation timed out on db2"];
    assert_screen("donor-put-in-standby", &expected, &["cannot be completed", "Set the socket option"]);
}

#[test]
fn status_shows_a_split_brain_that_no_log_has() {
    let expected = ["separate sides (db1; db3)", "--keep db1"];
    assert_screen("split-brain-only-in-status", &expected, &["the cluster is running"]);
}

#[test]
fn a_side_is_not_suggested_if_another_serves_newer_data() {
    let expected = ["`--keep db1` or `--keep db2`"];
    assert_screen("second-bootstrap-has-newer-data", &expected, &["usual choice"]);
}

#[test]
fn a_joiner_without_data_does_not_represent_its_cluster() {
    let expected = ["`--keep db1` or `--keep db3`"];
    assert_screen("empty-joiner-of-a-second-cluster", &expected, &["--keep db2"]);
}

#[test]
fn an_uncollected_member_beside_the_arbitrator_is_not_stopped() {
    let expected = ["Clients can probably write on db3", "Check that db3 is Primary"];
    assert_screen("only-the-arbitrator-sees-the-last-member", &expected, &["Stop db3", "Bring back db3"]);
}
