//! Tests `compare --merge-from` on two real clusters of one node each. The server generates the rows from a seed.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt as _;
use std::process::{Child, Command, Stdio};

use crate::support::cluster::{TestCluster, TestNode};
use crate::support::wait::{TimedChild as _, TimedCommand as _, wait_until};
use crate::support::{RunOutput, Sandbox, assert_phrases};

const SCHEMA: &str = include_str!("../compare/merge_schema.sql");
const DATABASE: &str = r#"`o'dd\"d``b`"#;

/// The tables whose rows the merge writes as statements, each with the expression for its key as the file shows it.
const TABLES: [(&str, &str); 6] = [
    ("kinds", "CONCAT('id=', id)"),
    ("parent", "CONCAT('code=''', code, ''', n=', n)"),
    ("child", "CONCAT('id=', id)"),
    ("tree", "CONCAT('id=', id)"),
    ("audited", "CONCAT('id=', id)"),
    ("detail", "CONCAT('id=', id)"),
];

/// The exact values of each row, by its table and key.
type Rows = BTreeMap<(&'static str, String), String>;

/// A cluster, and a losing side that accepts no more writes.
struct Sides {
    clusters: [TestCluster; 2],
    sandbox: Sandbox,
}

impl Sides {
    fn start() -> Self {
        let clusters = [("winner", "+05:00"), ("loser", "-08:00")].map(|(name, zone)| {
            let mut cluster = TestCluster::new(1);
            cluster.nodes[0].set_option("wsrep_node_name", name);
            cluster.nodes[0].set_option("default_time_zone", zone);
            cluster.start();
            cluster
        });
        let sides = Self { clusters, sandbox: Sandbox::new() };
        sides.loser().sql("SET GLOBAL read_only = ON");
        sides
    }

    fn winner(&self) -> &TestNode {
        &self.clusters[0].nodes[0]
    }

    fn loser(&self) -> &TestNode {
        &self.clusters[1].nodes[0]
    }

    /// Runs a script with the client, as a person runs the file, and returns its output.
    fn run_script(&self, node: &TestNode, script: &[u8]) -> String {
        let input = File::open(self.sandbox.write("script.sql", script)).expect("the script");
        let output = client(node).stdin(input).timed_output().expect("the client starts");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    fn run_sql(&self, node: &TestNode, statements: &str) -> String {
        self.run_script(
            node,
            format!("SET NAMES utf8mb4; SET sql_mode = '', time_zone = '+00:00'; {statements}").as_bytes(),
        )
    }

    /// Gives both sides the same rows, and then lets each insert, update and delete others.
    fn diverge(&self, seed: u32) {
        for (node, own) in [(self.winner(), 1), (self.loser(), 2)] {
            let own = 3 * seed + own;
            self.run_sql(
                node,
                &format!(
                    "{SCHEMA}\nCALL add_rows({}, 1); CALL change_rows({own}); CALL add_rows({own}, 61);",
                    3 * seed
                ),
            );
        }
    }

    fn rows(&self, node: &TestNode) -> Rows {
        let mut rows = Rows::new();
        for (table, key) in TABLES {
            let exact = "CONCAT('QUOTE(HEX(CAST(', IF(data_type = 'float', 'CAST(`', '(`'), REPLACE(column_name, '`', '``'), \
                         IF(data_type = 'float', '` AS DOUBLE)', '`)'), ' AS BINARY)))')";
            let statements = format!(
                "USE {DATABASE}; SELECT GROUP_CONCAT({exact}) INTO @cells FROM information_schema.columns \
                 WHERE table_schema = DATABASE() AND table_name = '{table}'; \
                 EXECUTE IMMEDIATE CONCAT(\"SELECT {key}, CONCAT_WS('|', \", @cells, ') FROM {table}');"
            );
            for line in self.run_sql(node, &statements).lines() {
                let (key, values) = line.split_once('\t').expect("two cells");
                rows.insert((table, key.to_owned()), values.to_owned());
            }
        }
        rows
    }

    fn merge_command(&self, options: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_galera-rca"));
        command.env_clear().current_dir(self.sandbox.path(""));
        command.args(["compare", "--timeout=60s", "-o", "merge.sql", &self.winner().options["socket"]]);
        command.args(["--merge-from", &self.loser().options["socket"]]).args(options);
        command
    }

    fn merge(&self, options: &[&str]) -> RunOutput {
        crate::support::run_command(&mut self.merge_command(options).into())
    }

    /// Writes the file, and returns the screen and the text of the file.
    fn write_file(&self) -> (String, String) {
        let output = self.merge(&[]);
        assert_eq!(output.code, 0, "{}", output.stderr);
        let path = self.sandbox.path("merge.sql");
        assert_eq!(path.metadata().expect("the file").permissions().mode() & 0o777, 0o600);
        (output.text(), fs::read_to_string(path).expect("text"))
    }

    #[track_caller]
    fn assert_refusal(&self, code: Option<i32>, message: &str, phrase: &str) {
        assert_eq!(code, Some(2), "{message}");
        assert_phrases(message, &[phrase, "No file was written"], &[]);
        assert!(!self.sandbox.path("merge.sql").exists());
    }

    /// Starts a merge that waits for a lock on the losing side, calls `disturb` with its process ID, and expects an error.
    fn assert_disturbance_fails(&self, disturb: impl FnOnce(u32), phrase: &str) {
        let lock = format!("LOCK TABLES {DATABASE}.tree WRITE; DO SLEEP(60)");
        let mut holder: Child =
            client(self.loser()).args(["-e", &lock]).stderr(Stdio::null()).spawn().expect("a client");
        let find = |state: &str| {
            self.loser().try_sql(&format!("SELECT id FROM information_schema.processlist WHERE state LIKE '{state}'"))
        };
        let has_session = |state| find(state).is_some_and(|id| !id.trim().is_empty());
        wait_until("the table is locked", || has_session("User sleep"));

        let messages = File::create(self.sandbox.path("messages")).expect("a file");
        let mut merge = self.merge_command(&[]).stderr(messages).spawn().expect("the program starts");
        wait_until("the merge waits", || has_session("%metadata lock"));
        disturb(merge.id());
        find("User sleep").and_then(|id| self.loser().try_sql(&format!("KILL {id}")));

        let status = merge.timed_wait().expect("the merge ends");
        holder.timed_wait().expect("the client ends");
        self.assert_refusal(status.code(), &fs::read_to_string(self.sandbox.path("messages")).expect("text"), phrase);
    }
}

fn client(node: &TestNode) -> Command {
    let mut command = Command::new("mariadb");
    command.args(["--no-defaults", "--skip-column-names", "-S", &node.options["socket"]]);
    command
}

/// Returns the lines of `file` under the headings of `table`, among the conflicts or else among the inserts.
fn section(file: &str, table: &str, is_conflict: bool) -> String {
    let (inserts, conflicts) = file.split_once("\n-- CONFLICTS\n").unwrap_or((file, ""));
    let paragraphs = if is_conflict { conflicts } else { inserts }.split("\n\n").skip(1);
    paragraphs
        .filter(|paragraph| paragraph.lines().next().is_some_and(|line| line.contains(&format!(".{table}: "))))
        .collect()
}

#[test]
#[ignore = "needs root and MariaDB"]
fn every_row_of_the_losing_side_is_inserted_or_listed() {
    let sides = Sides::start();
    sides.winner().sql("SET GLOBAL wsrep_max_ws_rows = 1000");
    for seed in 1..=4 {
        sides.diverge(seed);
        let (before, losing) = (sides.rows(sides.winner()), sides.rows(sides.loser()));
        sides.winner().sql("SET GLOBAL wsrep_max_ws_rows = 7");
        let (screen, file) = sides.write_file();
        let expected = [
            "b.altered: not merged, because its definition differs",
            "b.no_key: not merged, because the table has neither",
        ];
        assert_phrases(&screen, &expected, &["@example"]);
        for phrase in ["mariadb-dump", "the cluster has other values", "has its unique key email", "its parent in"] {
            assert_phrases(&file, &[phrase], &["IGNORE", "REPLACE"]);
        }

        assert_eq!(sides.run_script(sides.winner(), file.as_bytes()), "", "seed {seed}");
        let after = sides.rows(sides.winner());
        assert!(before.iter().all(|(key, values)| after.get(key) == Some(values)), "seed {seed}");
        assert!(
            after.iter().all(|(key, values)| [&before, &losing].iter().any(|side| side.get(key) == Some(values))),
            "seed {seed}"
        );

        for ((table, key), values) in &losing {
            let is_merged = after.get(&(*table, key.clone())) == Some(values);
            let is_conflict = section(&file, table, true).contains(&format!("\n-- {key}: "));
            // The name of the database has a backslash, so the label of the row is written in hexadecimal.
            let label_end = String::from_iter(format!(" {key}").bytes().map(|byte| format!("{byte:02X}"))) + "'";
            let is_commented = section(&file, table, false)
                .lines()
                .any(|line| line.starts_with("-- INSERT") && line.contains(&label_end));
            let follows_trigger = ["audited", "detail"].contains(table);
            assert_eq!(
                [is_merged, is_conflict, is_commented && follows_trigger].iter().filter(|holds| **holds).count(),
                1,
                "seed {seed}: {table} {key}"
            );
            // Nothing keeps a row with a new key out of this table.
            assert!(
                *table != "kinds" || is_merged || before.contains_key(&(*table, key.clone())),
                "seed {seed}: {key}"
            );
        }
        for (table, _) in TABLES {
            let count = |rows: &Rows| rows.keys().filter(|(own, _)| *own == table).count();
            assert_eq!(count(&after) > count(&before), !["audited", "detail"].contains(&table), "seed {seed}: {table}");
        }

        assert_eq!(sides.run_script(sides.winner(), file.as_bytes()), "", "seed {seed}");
        assert!(sides.rows(sides.winner()) == after, "seed {seed}: the second run has changed a row");

        // The statements of the conflicts are exact too.
        let updates = section(&file, "kinds", true)
            .lines()
            .filter_map(|line| line.strip_prefix("-- UPDATE"))
            .fold(String::new(), |all, rest| all + "UPDATE" + rest + "\n");
        sides.run_sql(
            sides.winner(),
            &format!("SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES';\n{updates}"),
        );
        let resolved = sides.rows(sides.winner());
        assert!(
            losing.iter().all(|(key, values)| key.0 != "kinds" || resolved.get(key) == Some(values)),
            "seed {seed}"
        );
        sides.winner().sql("SET GLOBAL wsrep_max_ws_rows = 1000");
    }
}

#[test]
#[ignore = "needs root and MariaDB"]
fn a_late_key_is_reported_and_a_failure_leaves_no_file() {
    let sides = Sides::start();
    for node in [sides.winner(), sides.loser()] {
        sides.run_sql(node, SCHEMA);
    }

    sides.winner().sql("CREATE USER reader@localhost; GRANT SELECT ON *.* TO reader@localhost");
    sides.loser().sql("CREATE USER reader@localhost; GRANT SELECT ON *.* TO reader@localhost");
    let unprivileged = sides.merge(&["--user", "reader"]);
    sides.assert_refusal(Some(unprivileged.code), &unprivileged.stderr, "needs the TRIGGER privilege");
    let unknown = sides.merge(&["--rows", "nothing"]);
    sides.assert_refusal(Some(unknown.code), &unknown.stderr, "neither side has");
    sides.loser().sql("SET GLOBAL read_only = OFF");
    let writable = sides.merge(&[]);
    sides.assert_refusal(Some(writable.code), &writable.stderr, "still accepts writes");
    sides.loser().sql("SET GLOBAL read_only = ON");

    // Each child has a lower key than its parent.
    let tree = "INSERT INTO tree VALUES (9, NULL, 0), (8, 9, 0), (7, 8, 0), (5, NULL, 0), (4, 5, 0)";
    sides.run_sql(sides.loser(), &format!("USE {DATABASE}; {tree}"));
    let (screen, file) = sides.write_file();
    assert_phrases(&screen, &["b.tree: 5 to insert, 0 conflicts"], &[]);
    sides.run_sql(sides.winner(), &format!("INSERT INTO {DATABASE}.tree VALUES (9, NULL, 1)"));
    assert_phrases(&sides.run_script(sides.winner(), file.as_bytes()), &["id=9", "id=8", "id=7"], &["id=5", "id=4"]);
    assert_eq!(
        sides.run_sql(sides.winner(), &format!("SELECT id, v FROM {DATABASE}.tree ORDER BY id")),
        "4\t0\n5\t0\n9\t1\n"
    );

    fs::remove_file(sides.sandbox.path("merge.sql")).expect("removed");
    let interrupt =
        |id: u32| assert!(Command::new("kill").args(["-INT", &id.to_string()]).timed_status().expect("kill").success());
    sides.assert_disturbance_fails(interrupt, "interrupted");
    sides.assert_disturbance_fails(|_| sides.loser().signal("KILL"), "cannot read");
}
