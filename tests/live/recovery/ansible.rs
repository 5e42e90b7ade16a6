//! Runs the playbooks of `contrib/ansible` with Debian's Ansible, correctly and with mistakes.

use super::lab::{Lab, Site};
use crate::support::prerequisites::require_root;
use crate::support::repo_root;

/// Scripts in the order in which they run, each with a part of its output.
const STEPS: &[(&str, &str)] = &[
    ("install_playbooks; create_ca other-ca", ""),
    // The five mistakes, in the inputs of a play.
    ("fail_three_times enable-tls.yml -e galera_provider_options=gcache.sise=16M; has_no_tls_files", "gcache.sise"),
    ("fail_three_times enable-tls.yml -e galera_user=root; has_no_tls_files", "galera_user"),
    ("fail_three_times enable-tls.yml --skip-tags first-pass", "the cluster uses plaintext"),
    ("play_under_writes enable-tls.yml; for host in $nodes; do requires_tls $host; done", ""),
    ("cp $playbooks/files/db{2,1}/key.pem; fail_three_times renew-certificates.yml", "key"),
    ("issue_files other-ca; fail_three_times renew-certificates.yml", "other-ca"),
    // A renewal restarts nothing, and neither does a play that has nothing to do.
    (
        "before=$(process_ids); issue_files; play_under_writes renew-certificates.yml; play_under_writes enable-tls.yml
         for host in $nodes; do has_new_certificate $host; done; [ \"$before\" = \"$(process_ids)\" ]",
        "",
    ),
    // The same mistakes, already on the disks of all nodes, where only the gate can find them.
    (
        "for host in $nodes; do configure $host max_conections=500; done; fail_three_times rolling-restart.yml
         for host in $nodes; do configure $host; done",
        "max_conections",
    ),
    (
        "on_all 'chown root /etc/mysql/ssl/server-key.pem'; fail_three_times rolling-restart.yml
         on_all 'chown mysql /etc/mysql/ssl/server-key.pem'",
        "certificate-file-denied",
    ),
    (
        "on_all 'cd /etc/mysql; cp -a ssl ssl.good; cat tls/key.pem >ssl/server-key.pem'; fail_three_times rolling-restart.yml",
        "certificate-key-mismatch",
    ),
    (
        "for host in $nodes; do issue $host other-ca; done
         on_all 'cd /etc/mysql; cat tls/key.pem >ssl/server-key.pem; cat tls/cert.pem >ssl/server-cert.pem'
         fail_three_times rolling-restart.yml; on_all 'cp /etc/mysql/ssl.good/server-*.pem /etc/mysql/ssl'",
        "other-ca",
    ),
    ("enter_peers_read_only; fail_three_times rolling-restart.yml; leave_peers_read_only", "read_only=ON"),
    // A play resumes with the node that is down, also if the logs have lost the last view.
    ("stop db3; for host in db1 db2; do rotate_log $host; done; play rolling-restart.yml; check_cluster", ""),
    // Only new connections show that the members accept the renewed certificates.
    ("play_under_writes rolling-restart.yml; check_signals", ""),
];

#[test]
#[ignore = "needs root and systemd-nspawn, and takes ten minutes"]
fn long_running_playbooks_keep_the_cluster_serving() {
    require_root();
    let prelude = format!("source {}", repo_root().join("tests/live/recovery/ansible.sh").display());
    let lab = Lab::customized(Site::AnsibleHosts, env!("CARGO_BIN_EXE_galera-rca"), prelude).expect("a cluster");

    for (script, phrase) in STEPS {
        let output = lab.run(script, &[]).unwrap_or_else(|output| panic!("{script}: {output}"));
        println!("{script}\n{output}\n");
        assert!(output.contains(phrase), "{script}: {output}");
    }
}
