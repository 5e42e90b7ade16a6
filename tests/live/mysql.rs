//! Runs the statements and client options for MySQL 8 on a real server. It has no Galera, so a wrapper around its client
//! turns the assignments to wsrep variables into assignments to user variables.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::PathBuf;
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

use galera_rca_rules::command::dialect::Dialect;
use galera_rca_rules::schema::CaptureType;
use galera_rca_rules::tables::advice_sources;
use galera_rca_text::fill::fill_command;
use regex::Regex;
use tempfile::TempDir;

use crate::support::prerequisites::require_root;
use crate::support::repo_root;
use crate::support::wait::{TimedChild as _, TimedCommand as _, wait_until};

const CLIENT_WRAPPER: &str = r#"#!/bin/bash
rewrite='s/(SESSION|GLOBAL|,) (wsrep_[a-z_]+ ?= ?)(ON|OFF)?/\1 @\2\3/g; s/(SESSION|GLOBAL) @/@/g; s/(@wsrep_[a-z_]+ ?= ?)(ON|OFF)/\11/g'
arguments=()
for argument; do arguments+=("$(sed -E "$rewrite" <<<"$argument")"); done
exec "$0.real" "${arguments[@]}" < <(sed -uE "$rewrite")
"#;

const SCHEMA: &str = "CREATE DATABASE shop; USE shop; CREATE ROLE reader; CREATE USER app; GRANT reader TO app; \
    GRANT SELECT ON shop.* TO app; CREATE TABLE customers (id INT PRIMARY KEY, place POINT SRID 4326, CHECK (id > 0)); \
    CREATE TABLE orders (id INT PRIMARY KEY, customer INT, twice INT AS (id * 2), FOREIGN KEY (customer) REFERENCES customers (id)); \
    CREATE VIEW recent AS SELECT id FROM orders; CREATE PROCEDURE nothing() SELECT 1; \
    CREATE EVENT hourly ON SCHEDULE EVERY 1 HOUR DO SELECT 1; \
    CREATE TRIGGER numbered BEFORE INSERT ON orders FOR EACH ROW SET NEW.id = NEW.id; \
    CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'source.invalid'";

/// A MySQL server without networking, and a directory with its programs.
struct MysqlServer {
    directory: TempDir,
    process: Child,
}

impl MysqlServer {
    fn start() -> Self {
        require_root();
        let installed =
            Command::new(repo_root().join("scripts/servers/mysql-root")).output_within(Duration::from_secs(900));
        let installed = installed.expect("the script starts");
        assert!(installed.status.success(), "{}", String::from_utf8_lossy(&installed.stderr));
        let programs = PathBuf::from(String::from_utf8_lossy(&installed.stdout).trim()).join("bin");

        let directory = TempDir::new_in("/var/lib").expect("a directory that only root can change");
        let path = |name: &str| directory.path().join(name);
        fs::create_dir(path("bin")).expect("a directory");
        symlink(programs.join("mysql"), path("bin/mysql.real")).expect("a link");
        fs::write(path("bin/mysql"), CLIENT_WRAPPER).expect("written");
        fs::set_permissions(path("bin/mysql"), fs::Permissions::from_mode(0o755)).expect("executable");
        let (data, socket) = (path("data"), path("mysql.sock"));
        let (data, socket) = (data.display(), socket.display());
        let options = format!(
            "[mysqld]\nuser=root\ndatadir={data}\nsocket={socket}\nskip_networking\nmysqlx=0\n\
             performance_schema_consumer_events_statements_history_long=ON\n[client]\nsocket={socket}\n"
        );
        fs::write(path("my.cnf"), options).expect("written");

        let server = || {
            let mut command = Command::new(programs.join("mysqld"));
            command.arg(format!("--defaults-file={}", path("my.cnf").display())).stderr(Stdio::null());
            command
        };
        assert!(server().arg("--initialize-insecure").timed_status().expect("mysqld starts").success());
        let process = server().spawn().expect("mysqld starts");
        let started = Self { directory, process };
        wait_until("MySQL accepts connections", || started.shell("mysql -e 'SELECT 1'").status.success());
        assert!(started.shell(&format!("mysql -e \"{SCHEMA}\"")).status.success());
        started
    }

    /// Runs a command in the server's directory, on a host that seems to have only the client of MySQL.
    fn shell(&self, command: &str) -> Output {
        let directory = self.directory.path();
        let hide = r#"for client in /usr/bin/mariadb /usr/bin/mysql; do
            test -L $client || ! test -e $client || mount --bind /dev/null $client; done"#;
        let mut shell = Command::new("unshare");
        shell
            .args(["--mount", "bash", "-c", &format!("{hide}; {command}")])
            .current_dir(directory)
            .stdin(Stdio::null());
        shell.env("PATH", format!("{}/bin:/usr/sbin:/usr/bin", directory.display())).env("MYSQL_HOME", directory);
        shell.env("HOME", directory).env("PROGRAM", env!("CARGO_BIN_EXE_galera-rca")).timed_output().expect("a shell")
    }

    fn output(&self, command: &str) -> String {
        let output = self.shell(command);
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
    }

    /// Returns the statements that have failed since the last call, apart from `select $$`, which the client sends to test
    /// the server's syntax.
    fn take_errors(&self) -> String {
        const TABLE: &str = "performance_schema.events_statements_history_long";
        let query =
            format!(r#"SELECT SQL_TEXT, MESSAGE_TEXT FROM {TABLE} WHERE ERRORS > 0 AND SQL_TEXT NOT LIKE "select __""#);
        self.output(&format!("mysql -Ne '{query}; TRUNCATE {TABLE}'"))
    }
}

impl Drop for MysqlServer {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.timed_wait();
    }
}

/// Returns every client command in the rules and tables.
fn client_commands() -> BTreeSet<String> {
    fn add(value: &toml::Value, commands: &mut BTreeSet<String>) {
        match value {
            toml::Value::String(text) => {
                commands.extend(text.lines().filter(|line| line.starts_with("mariadb -e ")).map(str::to_owned));
            }
            toml::Value::Array(items) => items.iter().for_each(|item| add(item, commands)),
            toml::Value::Table(table) => table.values().for_each(|item| add(item, commands)),
            _ => {}
        }
    }

    let mut commands = BTreeSet::new();
    for compiled in galera_rca_builtin::rules(&[]).expect("the rules") {
        add(&toml::Value::try_from(&compiled.rule).expect("a table"), &mut commands);
    }
    for source in advice_sources() {
        add(&toml::from_str(source).expect("a table"), &mut commands);
    }
    commands
}

#[test]
#[ignore = "needs root, and installs MySQL"]
fn printed_statements_run_on_mysql() {
    let server = MysqlServer::start();
    let value = |name: &str| match name {
        "table" => "shop.orders",
        "user" | "account" => "app",
        _ => "4711",
    };
    // These errors concern the variables and tables of wsrep, or the values that this test has made up.
    let excused =
        Regex::new(r"variable 'wsrep_|'mysql.wsrep_|ERROR (1094|1141|1146) .*(4711|app)|ERROR (1200|1872|3081)")
            .expect("a regex");

    let commands = client_commands();
    let mut problems = Vec::new();
    for template in commands.iter().filter(|template| !template.contains("SHUTDOWN")) {
        let template = Dialect::Mysql84.translate(template);
        let command = fill_command(&template, &|name| Some((value(name).to_owned(), CaptureType::Text))).text;
        let output = server.shell(&command);
        let errors = String::from_utf8_lossy(&output.stderr);
        if !errors.is_empty() && !excused.is_match(&errors) {
            problems.push(format!("{command}\n  {errors}"));
        }
    }
    assert!(commands.len() > 150 && problems.is_empty(), "of {}:\n{}", commands.len(), problems.join("\n"));
}

#[test]
#[ignore = "needs root, and installs MySQL"]
fn queries_of_collect_stall_and_compare_run_on_mysql() {
    let server = MysqlServer::start();
    server.shell("mysql -e 'SELECT absent'");
    assert!(server.take_errors().contains("SELECT absent"), "a failed statement is recorded");

    // The stand-in for ssh runs the shell of the collection on this host.
    let ssh = server.directory.path().join("bin/ssh");
    fs::write(&ssh, "#!/bin/sh\nexec sh\n").expect("written");
    fs::set_permissions(&ssh, fs::Permissions::from_mode(0o755)).expect("executable");
    let report = server.output("$PROGRAM collect --config $PWD/my.cnf -o node.tar.gz db1");
    let collected = server.output("tar -xOf node.tar.gz --wildcards '*/catalog.tsv' '*/processlist.txt'");
    let compared = server.output("$PROGRAM compare --save saved $PWD/mysql.sock > /dev/null; cat saved/*");
    for catalog in [&collected, &compared] {
        for fact in [
            "column\tshop\torders\ttwice\tVIRTUAL",
            "check\tshop",
            "srid\tshop",
            "channel\t",
            "event\tshop",
            "of role reader",
        ] {
            assert!(catalog.contains(fact) && !catalog.contains("\nerror\t"), "{fact}:\n{catalog}\n{report}");
        }
    }
    assert!(collected.contains("event_scheduler\tlocalhost\tDaemon"), "{collected}\n{report}");

    let snapshot =
        server.output("$PROGRAM stall --alone --interval 1s --save stall $PWD/mysql.sock > /dev/null; cat stall/*");
    assert!(snapshot.contains("INNODB_TRX") && !snapshot.contains("ERROR "), "{snapshot}");
    assert_eq!(server.take_errors(), "");
}
