//! Asks `check --before-restart` in the states of `restart.sh`, and restarts the server under writes wherever it agrees.
//!
//! `GALERA_RCA_SCENARIOS` selects states.

use std::env;
use std::time::{Duration, Instant};

use super::lab::{Lab, Site};
use crate::support::prerequisites::require_root;
use crate::support::repo_root;

/// The times in which the gate must answer on a healthy node, and if it asks all members.
const TIME_LIMITS: [Duration; 2] = [Duration::from_secs(3), Duration::from_secs(5)];

/// A host with the options of the gate, its exit status there, and a part of its output. The exit status 0 is followed by a
/// restart. The host `all` stands for a check of db1 that asks all members, and `as` for `--as` with the new file of db1.
type Question = (&'static str, u8, &'static str);

/// Each state with its questions. The arbitrator comes last, because the cluster expects it from then on.
const STATES: &[(&str, &[Question])] = &[
    ("healthy", &[("db1", 0, "the cluster keeps its quorum"), ("all", 0, "db2 and db3 can take its clients")]),
    ("peers_read_only", &[("all", 1, "db2 has read_only=ON, and db3 has read_only=ON"), ("db2", 0, "[no-writes]")]),
    ("peer_without_network", &[("all", 1, "db2 has bind_address=127.0.0.1")]),
    ("account_locked_on_peers", &[("all", 1, "the account locked@% differs on db2")]),
    ("client_tls", &[("db1", 0, ""), ("all", 0, "")]),
    ("replaced_client_key", &[("db1", 2, "[resource-unproven:/etc/mysql/client-key.pem]")]),
    ("no_name_resolves", &[("db1", 1, "[peer-names-do-not-resolve]"), ("all", 1, "")]),
    ("binary_logs_removed", &[("db1", 1, "[last-binary-log-missing]")]),
    ("old_binary_log_removed", &[("db1", 0, "")]),
    ("extra_port_taken", &[("db1", 1, "listens on port 3307")]),
    ("full_tmp", &[("db1", 1, "/tmp has no free space")]),
    ("library_removed", &[("db1", 1, "[library-does-not-load]")]),
    ("socket_unit", &[("db1 --reboot", 1, "mariadb.socket is enabled"), ("db1", 0, "before a reboot: mariadb.socket")]),
    ("unit_disabled", &[("db1 --reboot", 1, "[unit-not-enabled]")]),
    ("saved_firewall", &[("db1 --reboot", 1, "[saved-firewall-differs]")]),
    ("ready_for_boot", &[("db1 --reboot", 0, "")]),
    ("larger_buffer_pool", &[("db1", 0, "")]),
    ("huge_buffer_pool", &[("db1", 2, "[change-unproven:innodb_buffer_pool_size]")]),
    ("time_zone", &[("db1", 0, "")]),
    ("unknown_time_zone", &[("db1", 2, "default_time_zone")]),
    ("named_time_zone", &[("db1", 0, "")]),
    ("installed_plugin", &[("db1", 0, "")]),
    ("file_with_other_cluster_name", &[("as", 1, "wsrep_cluster_name")]),
    ("file_without_tls", &[("as", 1, "turn TLS off")]),
    ("file_with_harmless_option", &[("as", 0, "OK")]),
    ("harmless_option", &[("db1", 0, "")]),
    ("renewed_certificate", &[("db1", 0, "")]),
    ("peer_stopped", &[("db1", 1, "db3 is missing"), ("db1 --without db3", 0, ""), ("db3", 0, "")]),
    ("peer_killed", &[("db1", 1, ""), ("db1 --without db2", 1, ""), ("db3", 0, "")]),
    ("peer_cut_off", &[("db1", 1, "db3 is missing"), ("db3", 1, "non-Primary")]),
    ("peer_desynced", &[("db1", 1, "db2 is desynced"), ("db2", 1, "donor or is desynced"), ("all", 0, "db3 can take")]),
    ("last_member", &[("db1 --without db2 --without db3", 1, "last member"), ("db2", 2, "db3 was missing")]),
    ("cluster_stopped", &[("db1", 1, "last member"), ("db3", 1, "any other host")]),
    ("link_down", &[("db2", 1, ""), ("db3", 1, "")]),
    ("peers_reject_queries", &[("desk db1 all.tar.gz", 1, "wsrep_reject_queries=ALL")]),
    ("no_weight", &[("db1", 1, "pc.weight")]),
    ("slow_ist", &[("db3", 1, "joining"), ("db1", 1, "db3 is still joining"), ("db1 --wait 5m", 0, "waiting")]),
    ("sst", &[("db2", 1, "db2 is a donor"), ("db1", 1, "db2 is the donor"), ("db3", 1, "joining")]),
    ("misspelled_option", &[("db1", 1, "max_conections"), ("db1 --wait 3s", 1, "waiting")]),
    ("stopped_with_misspelled_option", &[("db1", 1, "max_conections")]),
    ("misspelled_provider_option", &[("db1", 1, "gcache.sise")]),
    ("other_cluster_name", &[("db1", 1, "wsrep_cluster_name")]),
    ("other_page_size", &[("db1", 1, "innodb_page_size")]),
    ("bootstrap_address", &[("db1", 1, "[cluster-address-empty]")]),
    ("missing_directory", &[("db1", 1, "/srv/binlog")]),
    ("foreign_address", &[("db1", 1, "192.0.2.99")]),
    ("closed_outgoing_port", &[("db1", 1, "db1 cannot connect to the group port of db2")]),
    ("closed_ist_port", &[("db1", 1, "4568")]),
    ("unreadable_options", &[("db1", 1, "60-galera.cnf")]),
    ("masked_unit", &[("db1", 1, "masked")]),
    ("missing_sst_program", &[("db1", 1, "socat")]),
    ("unfinished_upgrade", &[("db1", 1, "[package-operation-unfinished]")]),
    ("missing_export_directory", &[("db1", 1, "/srv/exports")]),
    ("large_redo_log", &[("db1", 2, "innodb_log_file_size")]),
    ("new_plugin", &[("db1", 2, "[resource-unproven:ha_rocksdb.so]")]),
    ("harmless_directive", &[("db1", 0, "")]),
    ("new_directive", &[("db1", 2, "EnvironmentFile"), ("db1 --ignore change-unproven:Nice", 2, "EnvironmentFile")]),
    ("invalid_unit", &[("db1", 2, "has not loaded a unit")]),
    ("start_script_not_executable", &[("db1", 1, "debian-start")]),
    ("key_of_root", &[("db1", 1, "[certificate-file-denied]")]),
    ("mismatched_key", &[("db1", 1, "[certificate-key-mismatch]")]),
    ("expired_certificate", &[("db1", 1, "[certificate-expired]")]),
    ("foreign_certificate", &[("db1", 1, "other-ca")]),
    ("other_ca_file", &[("db1", 1, "which db1 has loaded")]),
    ("replaced_ca", &[("db1", 2, "may not have loaded that CA")]),
    ("plaintext_among_tls", &[("db1", 1, "turn TLS off")]),
    ("encrypted_sst", &[("db1", 2, "needs a donor that encrypts")]),
    ("ran_standalone", &[("db3", 1, "data that the others lack")]),
    ("rotated_log", &[("db1", 2, "[members-not-asked]"), ("all", 0, "")]),
    ("encrypted", &[("db1", 0, "")]),
    ("replaced_encryption_key", &[("db1", 2, "all former keys")]),
    ("other_key_file", &[("db1", 2, "file_key_management_filename")]),
    ("key_plugin_removed", &[("db1", 1, "no longer load the plugin")]),
    ("two_nodes", &[("db1", 0, ""), ("db2", 0, "")]),
    ("arbitrator", &[("db1", 0, ""), ("db2", 0, "")]),
    ("alone_with_arbitrator", &[("db1 --without db2", 1, "last member")]),
];

/// Returns a description of what is wrong, if anything is.
fn ask(lab: &Lab, state: &str, (arguments, status, phrase): Question) -> Option<String> {
    let started = Instant::now();
    let answer = lab.run(&format!("gate {arguments}"), &[]).expect("an answer");
    let elapsed = started.elapsed();
    println!("{state}, {arguments}, {elapsed:.1?}:\n{answer}\n");

    let host = arguments.split(' ').next().expect("a host");
    let time_limit = TIME_LIMITS[usize::from(host == "all")];
    let fault = if !answer.ends_with(&format!("exit {status}")) || !answer.contains(phrase) {
        answer
    } else if state == "healthy" && elapsed > time_limit {
        format!("the answer took {elapsed:?}")
    } else if status == 0 && host != "as" {
        lab.run(&format!("restart_under_writes {}", host.replace("all", "db1")), &[]).err()?
    } else {
        return None;
    };
    Some(format!("{state}, {arguments}: {fault}"))
}

/// Faults that `collect` must name, each with phrases of its first screen.
const DIAGNOSED_STATES: &[(&str, &[&str])] = &[
    ("booted_with_socket_unit", &["mariadb.socket takes the port", "systemctl disable --now mariadb.socket"]),
    ("stale_hosts_file", &["db1 resolves the name of", "/etc/hosts", "192.0.2.12 for db2 and 192.0.2.13 for db3"]),
    ("all_traffic_dropped", &["The firewall of db1 cuts it off from db2 and db3"]),
];

#[test]
#[ignore = "needs root and systemd-nspawn, and takes ten minutes"]
fn long_running_gate_allows_only_safe_restarts() {
    require_root();
    let prelude = format!("source {}", repo_root().join("tests/live/recovery/restart.sh").display());
    let lab = Lab::customized(Site::Hosts("bookworm"), env!("CARGO_BIN_EXE_galera-rca"), prelude).expect("a cluster");
    let run = |script: &str| lab.run(script, &[]).unwrap_or_else(|output| panic!("{script}: {output}"));
    run("save_hosts");

    let selection = env::var("GALERA_RCA_SCENARIOS").ok();
    let is_selected = |state: &str| selection.as_ref().is_none_or(|wanted| wanted.split(',').any(|own| own == state));
    let mut faults = Vec::new();
    for (state, phrases) in DIAGNOSED_STATES.iter().filter(|(state, _)| is_selected(state)) {
        let screen = run(&format!("enter_{state} >/dev/null; as_admin desk \"$collect --brief\" || true"));
        println!("{state}:\n{screen}\n");
        let words = Vec::from_iter(screen.split_whitespace()).join(" ");
        faults.extend(phrases.iter().filter(|own| !words.contains(*own)).map(|own| format!("{state} lacks {own}")));
        run(&format!("if declare -F leave_{state}; then leave_{state}; fi; reset_hosts"));
    }
    for (state, questions) in STATES.iter().filter(|(state, _)| is_selected(state)) {
        run(&format!("enter_{state}"));
        faults.extend(questions.iter().filter_map(|question| ask(&lab, state, *question)));
        run(&format!("if declare -F leave_{state}; then leave_{state}; fi; reset_hosts"));
    }

    run("check_signals; check_cluster");
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}
