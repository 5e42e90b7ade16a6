//! Tests that repeating an event, or waiting, does not change what is said about an earlier event whose consequence still
//! holds.

use chrono::{NaiveDate, NaiveDateTime, TimeDelta};
use serde_json::Value;

use crate::support::Sandbox;

const HISTORY: &str = "9de7d73f-0387-11f2-96b2-0e727704d428";

/// Writes the logs of a cluster, with the lines of MariaDB 10.11 that show membership and positions. The nodes are
/// numbered from 1.
#[derive(Default)]
struct Cluster {
    logs: [String; 5],
    starts: [usize; 5],
    positions: [i64; 5],
    members: Vec<usize>,
    address: &'static str,
    now: NaiveDateTime,
    seqno: i64,
    view: i64,
}

impl Cluster {
    fn of_three() -> Self {
        let now = NaiveDate::from_ymd_opt(2026, 3, 1).expect("a date").into();
        let mut cluster = Self { now, address: "db1:,db2:,db3:", ..Self::default() };
        cluster.bootstrap(1);
        cluster.join(2);
        cluster.join(3);
        cluster
    }

    /// db1 was bootstrapped 40 transactions behind db3, which is stopped. db2 has joined db1.
    fn after_stale_bootstrap() -> Self {
        let mut cluster = Self::of_three();
        cluster.stop(2);
        cluster.stop(1);
        cluster.seqno += 40;
        cluster.stop(3);
        cluster.bootstrap(1);
        cluster.join(2);
        cluster
    }

    fn log(&mut self, node: usize, message: &str) {
        self.logs[node] += &format!("{} 0 [Note] {message}\n", self.now);
    }

    fn log_on_members(&mut self, message: &str) {
        for node in self.members.clone() {
            self.log(node, message);
        }
    }

    fn wait(&mut self, seconds: i64) {
        self.now += TimeDelta::seconds(seconds);
    }

    fn id(&self, node: usize) -> String {
        format!("a{node}{:06x}", self.starts[node])
    }

    fn shift(&mut self, node: usize, change: &str) {
        self.log(node, &format!("WSREP: Shifting {change} (TO: {})", self.seqno));
    }

    fn start(&mut self, node: usize) {
        self.wait(20);
        self.starts[node] += 1;
        self.log(node, "Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process 812");
        self.log(node, &format!("WSREP: Found saved state: {HISTORY}:{}, safe_to_bootstrap: 1", self.positions[node]));
        self.log(
            node,
            &format!("WSREP: ({}-9a9a, 'tcp://0.0.0.0:4567') listening at tcp://0.0.0.0:4567", self.id(node)),
        );
        self.members.push(node);
    }

    fn view_line(&self, status: &str, members: &[usize], gone: &[usize]) -> String {
        let list = |nodes: &[usize]| {
            Vec::from_iter(nodes.iter().map(|node| format!("\t{}-9a9a,0\n", self.id(*node)))).concat()
        };
        let (first, number, members, gone) = (self.id(members[0]), self.view + 1, list(members), list(gone));
        format!(
            "WSREP: view(view_id({status},{first}-9a9a,{number}) memb {{\n{members}}} joined {{\n}} left {{\n}} partitioned {{\n{gone}}})"
        )
    }

    fn install_view(&mut self, joiners: usize, gone: &[usize]) {
        let size = self.members.len();
        if size == 0 {
            return;
        }
        self.log_on_members(&self.view_line("PRIM", &self.members, gone));
        let exchange = format!("{:08x}-0000-11f1-9a9a-0242ac110009", self.now.and_utc().timestamp());
        for (index, node) in self.members.clone().into_iter().enumerate() {
            self.log(
                node,
                &format!("WSREP: New COMPONENT: primary = yes, bootstrap = no, my_idx = {index}, memb_num = {size}"),
            );
            self.log_on_members(&format!("WSREP: STATE EXCHANGE: got state msg: {exchange} from {index} (db{node})"));
        }
        self.log_on_members(&format!(
            "WSREP: Quorum results:\n\tversion    = 6,\n\tcomponent  = PRIMARY,\n\tconf_id    = {},\n\
             \tmembers    = {}/{size} (joined/total),\n\tact_id     = {},\n\tlast_appl. = 0,\n\
             \tprotocols  = 2/10/4 (gcs/repl/appl),\n\tvote policy= 0,\n\tgroup UUID = {HISTORY}",
            self.view,
            size - joiners,
            self.seqno
        ));
        (self.view, self.seqno) = (self.view + 1, self.seqno + 1);
    }

    fn become_synced(&mut self, node: usize) {
        self.log_on_members(&format!("WSREP: Member 0.0 (db{node}) synced with group."));
        self.shift(node, "JOINED -> SYNCED");
        self.log(node, &format!("WSREP: Server db{node} synced with group"));
    }

    fn bootstrap(&mut self, node: usize) {
        self.start(node);
        self.log(node, "WSREP: gcomm: bootstrapping new group 'shop'");
        (self.view, self.seqno) = (0, self.positions[node]);
        self.install_view(0, &[]);
        self.become_synced(node);
    }

    fn request_transfer(&mut self, node: usize) {
        self.start(node);
        self.log(node, &format!("WSREP: gcomm: connecting to group 'shop', peer '{}'", self.address));
        self.install_view(1, &[]);
        self.shift(node, "OPEN -> PRIMARY");
        self.log_on_members(&format!(
            "WSREP: Member 1.0 (db{node}) requested state transfer from '*any*'. Selected 0.0 (db1)(SYNCED) as donor."
        ));
        self.shift(node, "PRIMARY -> JOINER");
        self.wait(5);
    }

    fn join(&mut self, node: usize) {
        self.request_transfer(node);
        self.log_on_members(&format!("WSREP: 0.0 (db1): State transfer to 1.0 (db{node}) complete."));
        self.shift(node, "JOINER -> JOINED");
        self.become_synced(node);
    }

    fn fail_to_join(&mut self, node: usize) {
        self.request_transfer(node);
        self.log_on_members(&format!("WSREP: 0.0 (db1): State transfer to 1.0 (db{node}) failed: Invalid argument"));
        self.logs[node] += &format!("{} 0 [ERROR] Aborting\n", self.now);
        self.members.pop();
        self.install_view(0, &[node]);
    }

    fn stop(&mut self, node: usize) {
        self.wait(60);
        self.log(node, "/usr/sbin/mariadbd (initiated by: unknown): Normal shutdown");
        self.shift(node, "SYNCED -> OPEN");
        self.log(node, "/usr/sbin/mariadbd: Shutdown complete");
        self.positions[node] = self.seqno;
        self.members.retain(|member| *member != node);
        self.install_view(0, &[node]);
    }

    fn kill(&mut self, node: usize) {
        self.wait(60);
        self.members.retain(|member| *member != node);
        let (own, lost) = (self.id(1), self.id(node));
        self.log_on_members(&format!(
            "WSREP: evs::proto({own}-9a9a, OPERATIONAL, view_id(REG,{own}-9a9a,3)) suspecting node: {lost}-9a9a"
        ));
        self.install_view(0, &[node]);
    }

    fn restart(&mut self, node: usize) {
        self.seqno += 7;
        self.stop(node);
        self.join(node);
    }

    /// All members lose quorum, and reconnect.
    fn flap(&mut self) {
        self.wait(60);
        self.seqno += 7;
        for node in self.members.clone() {
            let others = Vec::from_iter(self.members.iter().copied().filter(|other| *other != node));
            self.log(node, &self.view_line("NON_PRIM", &[node], &others));
            self.shift(node, "SYNCED -> OPEN");
        }
        self.wait(10);
        self.install_view(0, &[]);
        self.log_on_members(&format!("WSREP: Restored state OPEN -> SYNCED ({})", self.seqno));
    }

    /// Runs a command on the logs of `nodes`.
    fn run(&self, command: &[&str], nodes: &[usize]) -> Value {
        let (sandbox, files) = (Sandbox::new(), Vec::from_iter(nodes.iter().map(|node| format!("db{node}.log"))));
        let mut arguments = [command, &["--format", "json"]].concat();
        for (file, node) in files.iter().zip(nodes) {
            sandbox.write(file, &self.logs[*node]);
            arguments.push(file);
        }
        sandbox.run(&arguments).json()
    }

    fn saves_data_of(&self, name: &str, nodes: &[usize]) -> bool {
        items(&self.run(&["runbook"], nodes)[0]["steps"]).iter().any(|step| {
            matches!(step["action"].as_str(), Some("dump" | "copy-data" | "move-data-aside"))
                && items(&step["nodes"]).contains(&name.into())
        })
    }
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

const CYCLES: [fn(&mut Cluster); 3] = [|cluster| cluster.fail_to_join(4), |cluster| cluster.restart(2), Cluster::flap];

/// Returns what `start` creates, after 600 cycles of each kind, and after an irregular mix of them.
fn after_cycles(start: fn() -> Cluster) -> impl Iterator<Item = Cluster> {
    (0..=CYCLES.len()).map(move |kind| {
        let mut cluster = start();
        cluster.fail_to_join(4);
        for round in 0..600 {
            CYCLES.get(kind).unwrap_or(&CYCLES[round * round % 101 % 3])(&mut cluster);
        }
        cluster
    })
}

#[test]
fn no_cycle_displaces_a_stale_bootstrap() {
    let before = Cluster::after_stale_bootstrap().run(&["analyze"], &[1, 2, 3]);
    assert_eq!(before["data"]["answer"], "about-to-be-lost");
    for (kind, cluster) in after_cycles(Cluster::after_stale_bootstrap).enumerate() {
        let after = cluster.run(&["analyze"], &[1, 2, 3, 4]);
        assert_eq!(after["data"]["statements"], before["data"]["statements"], "{kind}");
        assert_eq!(after["diagnoses"][0]["rule"], before["diagnoses"][0]["rule"], "{kind}");
        assert!(cluster.saves_data_of("db3", &[1, 2, 3, 4]), "{kind}");
    }
}

#[test]
fn omitted_cycles_invent_no_loss_and_no_long_outage() {
    for (kind, mut cluster) in after_cycles(Cluster::of_three).enumerate() {
        cluster.join(4);
        let document = cluster.run(&["analyze"], &[1, 2, 3, 4]);
        assert_eq!(document["data"]["answer"], "none-lost", "{kind}: {}", document["data"]);
        assert_ne!(document["verdict"], "failure", "{kind}");
        for outage in items(&document["incidents"]).iter().flat_map(|incident| items(&incident["outages"])) {
            let time = |key: &str| outage[key].as_str().and_then(|text| text.parse::<NaiveDateTime>().ok());
            let length = time("to").zip(time("from")).map(|(to, from)| (to - from).num_seconds());
            assert!(outage["node"] == "db4" || length.is_some_and(|seconds| seconds < 60), "{kind}: {outage}");
        }
    }
}

#[test]
fn failed_attempts_are_counted_once_whichever_logs_keep_them() {
    let mut cluster = Cluster::of_three();
    (0..700).for_each(|_| cluster.fail_to_join(4));
    for nodes in [&[1][..], &[1, 2, 3, 4]] {
        let document = cluster.run(&["analyze"], nodes);
        let events = items(&document["incidents"]).iter().flat_map(|incident| items(&incident["events"]));
        // A chain lists the last departure of a node separately.
        let counts = Vec::from_iter(events.filter_map(|event| event["count"].as_u64()).filter(|count| *count > 1));
        assert!(counts.iter().all(|count| *count >= 699) && counts.iter().max() == Some(&700), "{nodes:?}: {counts:?}");
    }
}

#[test]
fn a_discarded_history_is_a_gap_and_its_data_is_saved() {
    let mut cluster = Cluster::after_stale_bootstrap();
    for _ in 0..300 {
        cluster.stop(2);
        cluster.stop(1);
        cluster.bootstrap(1);
        cluster.join(2);
    }
    let document = cluster.run(&["analyze"], &[1, 2, 3]);
    assert!(document["missing_evidence"].to_string().contains("the history of the data before"));
    assert_ne!(document["data"]["answer"], "none-lost");
    assert!(cluster.saves_data_of("db3", &[1, 2, 3]));
}

#[test]
fn a_failed_member_is_a_failure_until_it_is_removed() {
    for nodes in [&[1, 2][..], &[1, 2, 3]] {
        let is_failure = |command: &[&str], action: fn(&mut Cluster)| {
            let mut cluster = Cluster::of_three();
            cluster.kill(3);
            cluster.wait(30 * 86_400);
            action(&mut cluster);
            cluster.run(command, nodes)["verdict"] == "failure"
        };
        assert!(is_failure(&["analyze"], |cluster| (0..400).for_each(|_| cluster.restart(2))), "{nodes:?}");
        assert!(!is_failure(&["analyze", "--without", "db3"], |cluster| cluster.restart(2)), "{nodes:?}");
        assert!(!is_failure(&["analyze"], |cluster| cluster.join(4)), "{nodes:?}");
        let unlist = |cluster: &mut Cluster| {
            cluster.address = "db1:,db2:";
            cluster.restart(2);
        };
        assert!(!is_failure(&["analyze"], unlist), "{nodes:?}");
    }
}

#[test]
fn the_data_of_a_replaced_member_remains_at_risk() {
    let mut cluster = Cluster::after_stale_bootstrap();
    cluster.join(4);
    let document = cluster.run(&["analyze"], &[1, 2, 3, 4]);
    assert_eq!([&document["verdict"], &document["data"]["answer"]], ["failure", "about-to-be-lost"]);
    assert!(cluster.saves_data_of("db3", &[1, 2, 3, 4]));
}
