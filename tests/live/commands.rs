//! Runs every distinct command of the rules and configuration checks once against a real server. No shell, program or
//! server may reject a command's syntax, and no command may print a password.

use std::collections::BTreeSet;
use std::fs;
use std::process::{Command, Stdio};

use galera_rca_rules::command::dialect::Dialect;
use galera_rca_rules::command::platform::{Platform, Supervisor};
use galera_rca_rules::schema::{CaptureType, CommandClass};
use galera_rca_rules::tables::config_checks;
use galera_rca_text::fill;
use regex::Regex;

use crate::support::cluster::tools::{CHECK_PROGRAMS, PROVIDER_LIBRARY, run};
use crate::support::cluster::{TestCluster, TestNode};
use crate::support::prerequisites::require_programs;
use crate::support::wait::TimedCommand as _;

const PASSWORD: &str = "geheim4711";

/// Programs whose commands only get a shell syntax check, because they query systems that the test host lacks, or start
/// the host's own server.
const SYNTAX_ONLY_PROGRAMS: [&str; 6] = ["crm_mon", "chronyc", "docker", "galera_recovery", "kubectl", "rpm"];

/// Columns that exist only in MySQL 8. Rules for MySQL 8 log lines use them, so MariaDB may report them as unknown.
const MYSQL_ONLY_COLUMNS: [&str; 2] = ["TOTAL_ROW_VERSIONS", "account_locked"];

/// Matches the messages with which programs and the server reject their arguments or syntax.
const USAGE_ERROR_PATTERN: &str = r"(?im)usage:|syntax error|(invalid|unknown|unrecognized|illegal|extra) (option|argument|command|column)|--?help' for|use -help|unmatched|invalid (regular|range|number)|bad pattern|failed to parse|cannot parse|command not found|^ERROR 1\d{3} ";

/// Returns all distinct command templates, each paired with whether it is read-only.
fn command_templates() -> BTreeSet<(String, bool)> {
    let rules = galera_rca_builtin::rules(&[]).expect("the rules");
    let checks = rules
        .iter()
        .flat_map(|compiled| &compiled.rule.verify)
        .chain(config_checks().into_iter().flat_map(|config_check| &config_check.verify));
    let alternatives = rules
        .iter()
        .flat_map(|compiled| &compiled.rule.alternatives)
        .filter_map(|alternative| alternative.check.clone());
    let checks = checks.map(|check| (check.run.clone(), check.class == CommandClass::ReadOnly));
    checks.chain(alternatives.map(|run| (run, true))).collect()
}

/// Replaces the placeholders of a command template with values that are valid for `node`.
fn fill_template(template: &str, node: &TestNode) -> String {
    let file = |name: &str| node.directory.join(name).display().to_string();
    let value = |name: &str| match name {
        "log" => file("log/error.log"),
        "datadir" => file("data"),
        "config_file" => file("my.cnf"),
        "ssl_key" | "sst_key" => file("key.pem"),
        "path" | "ssl_cert" | "sst_cert" | "ssl_ca" | "sst_ca" => file("cert.pem"),
        "provider" | "library" => PROVIDER_LIBRARY.to_owned(),
        "peer_address" | "address" | "joiner" | "master" => format!("{}:9", node.address),
        "name" | "node_address" | "host" => node.address.to_string(),
        "table" => "mysql.db".to_owned(),
        "number" | "line" | "port" => "8".to_owned(),
        _ => "word9".to_owned(),
    };
    let template = template.replace(" /etc/mysql ", " {config_file} ");
    fill::fill_command(&template, &|name| Some((value(name), CaptureType::Text))).text
}

/// Runs `command` and describes the problem if it prints the password or a usage error. A command that is still running
/// after two seconds is assumed to have accepted its arguments.
fn find_problem(command: &str, node: &TestNode, usage_error: &Regex) -> Option<String> {
    let mut shell = Command::new("timeout");
    shell.args(["2", "bash", "-c", command]).env("MYSQL_HOME", &node.directory).env("LC_ALL", "C");
    let output = shell.current_dir(&node.directory).stdin(Stdio::null()).timed_output().expect("a shell");
    let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    if out.contains(PASSWORD) || err.contains(PASSWORD) {
        return Some(format!("{command}\n  prints the password"));
    }
    let is_excused = MYSQL_ONLY_COLUMNS.iter().any(|word| command.contains(word)) && !err.contains("ERROR 1064");
    (usage_error.is_match(&err) && !is_excused).then(|| format!("{command}\n  {}", err.trim()))
}

#[test]
#[ignore = "needs root and MariaDB"]
fn each_command_runs() {
    require_programs(&CHECK_PROGRAMS);
    let mut cluster = TestCluster::new(1);
    cluster.enable_tls();
    cluster.nodes[0].set_option("log_bin", "binary");
    cluster.nodes[0].set_option("wsrep_sst_auth", &format!("backup:{PASSWORD}"));
    cluster.nodes[0].extra_config = format!("[sst]\nencrypt-key = {PASSWORD}\n[mariabackup]\npassword = {PASSWORD}\n");
    cluster.start();
    let (node, templates) = (&cluster.nodes[0], command_templates());

    let mut script = BTreeSet::new();
    for runner in [Supervisor::Systemd, Supervisor::Docker, Supervisor::Kubernetes] {
        for platform in [Dialect::Mariadb, Dialect::Mysql84].map(|dialect| Platform {
            supervisor: runner,
            dialect,
            ..Platform::default()
        }) {
            let forms =
                templates.iter().flat_map(|(run, _)| [Some(platform.adapt(run).run), platform.search_log_stream(run)]);
            script.extend(forms.flatten().map(|run| fill_template(&run, node) + "\n"));
        }
    }
    assert!(script.iter().all(|command| shlex::split(command).is_some()), "a quote is left open");
    let file = node.directory.join("all.sh");
    fs::write(&file, script.into_iter().collect::<String>()).expect("written");
    run("bash", ["-n", &file.display().to_string()]);

    let runnable = templates
        .iter()
        .filter(|(run, is_read_only)| *is_read_only && !SYNTAX_ONLY_PROGRAMS.iter().any(|name| run.starts_with(name)));
    let commands: BTreeSet<String> = runnable.map(|(run, _)| fill_template(run, node)).collect();
    let usage_error = Regex::new(USAGE_ERROR_PATTERN).expect("a regex");
    for bad_command in ["grep -E '(' my.cnf", "ls --sideways", "mariadb -e 'SHOW NOTHING'", "cat my.cnf"] {
        assert!((0..5).any(|_| find_problem(bad_command, node, &usage_error).is_some()), "{bad_command} passes");
    }
    let problems: Vec<String> =
        commands.iter().filter_map(|command| find_problem(command, node, &usage_error)).collect();
    assert!(commands.len() > 700 && problems.is_empty(), "of {}:\n{}", commands.len(), problems.join("\n"));
}
