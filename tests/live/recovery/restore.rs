//! Runs the procedures `restore-node` and `restore-cluster` as printed, on hosts with more than 1 GB of data.

use galera_rca_rules::tables::Procedure;

use super::lab::Lab;

const VALUES: [(&str, &str); 4] = [
    ("<datadir>", "/var/lib/mysql"),
    ("<backup>", "/srv/spare/backup"),
    ("<binlog>", "/srv/binlog/bin"),
    ("<save>", "/srv/spare/saved"),
];

/// The node on which the backup is taken and restored.
const RESTORED: &str = "db1";

/// Restores one node, which must then rejoin without an SST, and afterward the whole cluster. No write may be lost.
pub(super) fn both_restores_lose_no_write(lab: &Lab) {
    let run = |script: &str| lab.run(script, &[]).unwrap_or_else(|output| panic!("{script}: {output}"));
    run(
        "take_backup db1; write_everywhere; stop db1; rm $lab/db1/data/ibdata1; write_everywhere; date +%s >$lab/began",
    );
    follow(lab, "restore-node");
    run("check_cluster; check_disks; clear_spare");
    let journal = run(r#"on db1 "journalctl -u mariadb --since=@$(cat $lab/began)""#);
    assert!(journal.contains("Receiving IST") && !journal.contains("Proceeding with SST"), "{journal}");

    run("take_backup db1; write_everywhere; sql db1 'FLUSH LOCAL BINARY LOGS'; write_everywhere
         for host in db3 db2 db1; do stop $host; done
         for host in $nodes; do rm $lab/$host/data/{ibdata1,undo*}; try_start $host; done");
    let plan = lab.run_as_admin(
        "desk",
        "galera-rca collect db1 db2 db3 -o cluster.tar.gz --force >/dev/null 2>&1; galera-rca runbook cluster.tar.gz",
    );
    assert!(plan.as_ref().is_ok_and(|plan| plan.contains("galera-rca runbook restore-cluster")), "{plan:?}");
    follow(lab, "restore-cluster");
    run("check_cluster; check_disks; clear_spare");
}

/// Runs the steps of a procedure as root. Each command has a shell of its own.
fn follow(lab: &Lab, id: &str) {
    let json = lab.run_as_admin("desk", &format!("galera-rca runbook --json {id}")).expect("the procedure");
    let procedure: Procedure = serde_json::from_str(&json).expect("a procedure");
    for steps in procedure.steps.chunk_by(|left, right| left.on == right.on) {
        let hosts: &[&str] = match steps[0].on.as_str() {
            "every" => &["db3", "db2", RESTORED],
            "each other node" => &["db2", "db3"],
            _ => &[RESTORED],
        };
        // The text of that step says to run this query on a member.
        let commands = steps.iter().flat_map(|step| &step.run).filter(|command| !command.contains("cached_downto"));
        // `set -e` ignores a failure before `&&`.
        let script: String = commands.map(|command| format!("( {command} ) || exit\n")).collect();
        let script = VALUES.iter().fold(script, |script, (placeholder, value)| script.replace(placeholder, value));
        for host in hosts {
            lab.run(r#"on "$1" "$2""#, &[host, &script]).unwrap_or_else(|output| panic!("{host}: {script}\n{output}"));
        }
    }
}
