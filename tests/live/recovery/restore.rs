//! Runs the procedures `restore-node` and `restore-cluster` as printed.

use galera_rca_rules::schema::Risk;
use galera_rca_rules::tables::{Procedure, RunbookStage, RunbookStep};

use super::lab::Lab;

const VALUES: [(&str, &str); 2] = [("<datadir>", "/var/lib/mysql"), ("<backup>", "/srv/spare/backup")];

/// The node on which the backup is taken and restored.
const RESTORED: &str = "db1";

const HOSTS: [&str; 3] = ["db3", "db2", RESTORED];

/// Restores one node with more than 1 GB of data, and afterward the whole cluster. No write may be lost.
pub(super) fn both_restores_lose_no_write(lab: &Lab) {
    run(lab, "take_backup db1; write_everywhere; stop db1; rm $lab/db1/data/ibdata1; write_everywhere");
    let mut steps = steps_for_hosts(lab, "restore-node --save-to /srv/spare", RESTORED);
    // These saves lack a file, and there is no room for a copy of them.
    steps.retain(|step| !reads_save(step));
    restore_without_sst(lab, &steps);
    run(lab, "check_disks; clear_spare");

    run(
        lab,
        "take_backup db1; write_everywhere; sql db1 'FLUSH LOCAL BINARY LOGS'; write_everywhere
         for host in db3 db2 db1; do stop $host; done
         for host in $nodes; do rm $lab/$host/data/{ibdata1,undo*}; try_start $host; done",
    );
    let mut steps = steps_for_hosts(lab, "restore-cluster --save-to /srv/spare", "db1 db2 db3");
    let plan = lab.run_as_admin("desk", "galera-rca runbook old.tar.gz");
    assert!(plan.as_ref().is_ok_and(|plan| plan.contains("galera-rca runbook restore-cluster")), "{plan:?}");
    steps.retain(|step| !reads_save(step));
    follow(lab, &steps, "/srv/spare/db1-saved-*/binlog").expect("the cluster is restored");
    run(lab, "check_cluster; check_disks; clear_spare");
}

/// Restores a node with the default layout without evidence. Once that node keeps data elsewhere, those steps must refuse,
/// and the steps for its archive must restore first the node and then the cluster. No write may be lost.
pub(super) fn restores_follow_the_layout(lab: &Lab) {
    let without_evidence = steps_of(lab, "restore-node");
    run(lab, "take_backup db1; write_everywhere");
    restore_without_sst(lab, &without_evidence);

    run(
        lab,
        "clear_spare; create_outside_table; sql db1 'INSERT INTO shop.payments VALUES (1, 1)'; stop db1
         relocate db1 innodb_log_group_home_dir /srv/redo 'ib_logfile*'; relocate db1 aria_log_dir_path /srv/aria 'aria_log*'
         add_binary_logs db1 /srv/logs; configure db1 'log_slave_updates = ON'
         rejoin db1; take_backup db1; write_everywhere",
    );
    let refusal = follow(lab, &without_evidence[..1], "").expect_err("the layout is refused");
    assert!(refusal.contains("/srv/redo"), "{refusal}");
    restore_without_sst(lab, &steps_for_hosts(lab, "restore-node", RESTORED));
    run(lab, "check_equal_rows; check_binary_logs db1 /srv/logs; clear_spare");

    run(lab, "take_backup db1; write_everywhere; sql db1 'FLUSH LOCAL BINARY LOGS'; write_everywhere");
    let steps = steps_for_hosts(lab, "restore-cluster", "db1 db2 db3");
    follow(lab, &steps, "/var/lib/mysql.saved-*/binlog").expect("the cluster is restored");
    run(lab, "check_cluster; check_equal_rows; sql db3 'SELECT id FROM shop.payments' | grep -x 1");
}

fn run(lab: &Lab, script: &str) -> String {
    lab.run(script, &[]).unwrap_or_else(|output| panic!("{script}: {output}"))
}

fn steps_of(lab: &Lab, arguments: &str) -> Vec<RunbookStep> {
    let json = lab.run_as_admin("desk", &format!("galera-rca runbook --json {arguments}")).expect("the procedure");
    serde_json::from_str::<Procedure>(&json).unwrap_or_else(|error| panic!("{error}: {json}")).steps
}

/// Collects the evidence of `hosts`, and returns the steps of the procedure for it.
fn steps_for_hosts(lab: &Lab, procedure: &str, hosts: &str) -> Vec<RunbookStep> {
    // The exit status says whether the cluster has a failure.
    let _ = lab.run_as_admin("desk", &format!("galera-rca collect {hosts} -o old.tar.gz --force"));
    steps_of(lab, &format!("{procedure} old.tar.gz"))
}

fn reads_save(step: &RunbookStep) -> bool {
    (step.stage, step.risk) == (RunbookStage::Verify, Risk::Low)
}

/// Follows the steps of `restore-node`, after which the node must rejoin by IST.
fn restore_without_sst(lab: &Lab, steps: &[RunbookStep]) {
    run(lab, "date +%s >$lab/began");
    follow(lab, steps, "").expect("the node is restored");
    run(lab, "check_cluster");

    let journal = run(lab, r#"on db1 "journalctl -u mariadb --since=@$(cat $lab/began)""#);
    assert!(journal.contains("Receiving IST") && !journal.contains("Proceeding with SST"), "{journal}");
}

/// Runs the steps of a procedure as root. Each command has a shell of its own. The last match of the pattern
/// `saved_binlog` is the value of that placeholder.
fn follow(lab: &Lab, steps: &[RunbookStep], saved_binlog: &str) -> Result<(), String> {
    for steps in steps.chunk_by(|left, right| left.on == right.on) {
        let is_named = |host: &&str| match steps[0].on.as_str() {
            "every" => true,
            "each other node" => *host != RESTORED,
            "the first node" | "the damaged node" => *host == RESTORED,
            on => on.contains(*host) && (*host == RESTORED || !on.starts_with("the first node")),
        };

        // The text of its step says to run the query for `cached_downto` on a member.
        let is_run = |command: &&String| !command.contains("cached_downto") && !command.starts_with('#');
        let commands = steps.iter().flat_map(|step| &step.run).filter(is_run);
        // `set -e` ignores a failure before `&&`.
        let script: String = commands.map(|command| format!("( {command} ) || exit\n")).collect();
        let script = VALUES.iter().fold(script, |script, (placeholder, value)| script.replace(placeholder, value));
        let script = script.replace("'<saved_binlog>'", &format!("$(ls -d {saved_binlog} | tail -n 1)"));

        for host in HOSTS.into_iter().filter(is_named) {
            lab.run(r#"on "$1" "$2""#, &[host, &script]).map_err(|output| format!("{host}: {script}\n{output}"))?;
        }
    }
    Ok(())
}
