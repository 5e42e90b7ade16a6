//! Tests that the steps of a plan do what they say at any size of data, and that a person can read them. The commands
//! that save data are run on files in a temporary directory. `live::recovery` runs them on real servers.

use std::borrow::Borrow;
use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};

use galera_rca_model::cluster::runs::ServerRuns;
use galera_rca_model::cluster::sizes::TransferSizes;
use galera_rca_node::state_file::NIL_STATE_UUID;
use galera_rca_plan::fault::OpenFault;
use galera_rca_plan::host::{BootstrapSetting, BootstrapSettingKind, Host};
use galera_rca_plan::procedure::without_evidence;
use galera_rca_plan::state::{Condition, Node, Origin, Side, UniqueData};
use galera_rca_plan::{Action, Branch, ClusterState, Plan, Precondition, Repairs, Step, plan, safety};
use galera_rca_rules::tables::{Procedure, procedures};
use galera_rca_text::node_id::NodeId;
use regex::Regex;

use super::plan_safety::{is_table_comparison, nodes_of, outline, parse, runbook};
use crate::support::incidents::incident;
use crate::support::tmux::collapse_whitespace;
use crate::support::wait::{TimedChild as _, TimedCommand as _};
use crate::support::{Sandbox, assert_phrases, repo_root};

/// Limits each part of a command that is printed on a line of its own to about two rows of a terminal.
const MAX_COMMAND_CHARS: usize = 260;

const GALERA_OPTIONS: &str = "etc/mysql/mariadb.conf.d/60-galera.cnf";

/// The unpacked evidence of an incident, which a test can change.
struct Case(Sandbox);

impl Case {
    fn of(name: &str) -> Self {
        let sandbox = Sandbox::new();
        let file = File::open(repo_root().join(incident(name))).expect("an archive");
        tar::Archive::new(liblzma::read::XzDecoder::new(file)).unpack(sandbox.path("case")).expect("its files");
        let case = Self(sandbox);
        fs::create_dir(case.0.path("bin")).expect("a directory");
        case.stop_server();
        case
    }

    /// Replaces a program of the host by a shell script.
    fn stand_in(&self, program: &str, script: &str) {
        let path = self.0.path("bin").join(program);
        // A file that this process has written can be busy while another thread starts a program.
        let write = Command::new("sh")
            .args(["-c", r#"printf '#!/bin/sh\n%s\n' "$0" > "$1"; chmod +x "$1""#, script])
            .arg(path)
            .timed_status();
        assert!(write.expect("sh").success());
    }

    /// Makes the host look as if no server were running.
    fn stop_server(&self) {
        self.stand_in("systemctl", "echo inactive; exit 3");
        self.stand_in("pgrep", "exit 1");
    }

    fn edit(self, file: &str, change: impl Fn(&str) -> String) -> Self {
        let path = self.0.path("case").join(file);
        fs::write(&path, change(&fs::read_to_string(&path).expect("a file"))).expect("written");
        self
    }

    fn append(self, file: &str, lines: &str) -> Self {
        self.edit(file, |text| format!("{text}\n{lines}\n"))
    }

    fn steps(&self, options: &[&str]) -> Vec<Step> {
        parse(&self.0.run(&[&["runbook", "--json", "case"], options].concat()).stdout)
    }

    fn text(&self, options: &[&str]) -> String {
        collapse_whitespace(&self.0.run(&[&["runbook", "case"], options].concat()).text())
    }

    /// Runs commands in the sandbox, and returns whether all succeeded and what they printed.
    fn shell(&self, commands: &[impl Borrow<str>]) -> (bool, String) {
        let script = format!("PATH=$PWD/bin:$PATH; sudo() {{ \"$@\"; }}\n{}", commands.join("\n"));
        let output = Command::new("sh").args(["-ec", &script]).current_dir(self.0.path("")).timed_output().expect("sh");
        (output.status.success(), String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Runs a step, and returns whether its commands succeeded and its postcondition holds.
    fn follow(&self, step: &Step) -> bool {
        let has_run = self.shell(&step.run).0;
        let Some(check) = step.postcondition.as_ref().filter(|_| has_run) else { return has_run };
        let output = self.shell(std::slice::from_ref(&check.run)).1;
        check.expected_words.iter().all(|word| output.contains(word))
    }
}

/// Returns what `collect` records for `kib` of data at a time in seconds.
fn measurement(seconds: u32, kib: u64) -> String {
    format!("$ date +%s.%N\n{seconds}.0\n\n$ du -s -k /var/lib/mysql/\n{kib}\t/var/lib/mysql/\n")
}

fn step_of(steps: &[Step], action: Action) -> &Step {
    steps.iter().find(|step| step.action == action).unwrap_or_else(|| panic!("no {action:?} in {:#?}", outline(steps)))
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs the GNU tools of a database host")]
fn a_save_has_every_file_and_is_private_verified_and_never_replaced() {
    let case = Case::of("stale-node-was-bootstrapped");
    // Commands reject a path with a hidden directory, such as that of the sandbox.
    let directory = tempfile::Builder::new().prefix("disk").tempdir().expect("a directory");
    let disk = directory.path().display().to_string();
    let write = |file: &str, text: &str| {
        let path = directory.path().join(file);
        fs::create_dir_all(path.parent().expect("a parent")).and_then(|()| fs::write(path, text)).expect("written");
    };
    let options = format!(
        "datadir = {disk}/data\ninnodb_data_home_dir = {disk}/innodb\ninnodb_log_group_home_dir = {disk}/innodb\n\
         log_bin = {disk}/logs/bin"
    );
    let case = case.append(&format!("db2.node/{GALERA_OPTIONS}"), &options);
    let own = ["data/mysql/db.MAD", "innodb/ibdata1", "innodb/ib_logfile0", "logs/bin.000001", "logs/bin.index"];
    let kept = ["data/key.pem", "logs/bin.log", "remote/other.ibd", "linked/t.ibd"];
    let files = [&own[..], &kept, &["remote/far.ibd"]].concat();
    for file in &files {
        write(file, file);
    }
    std::os::unix::fs::symlink(directory.path().join("linked"), directory.path().join("data/archive")).expect("a link");
    write("data/shop/far.isl", &format!("{disk}/remote/far.ibd"));
    let mut steps = case.steps(&["--keep", "db1"]);
    steps.retain(|step| step.nodes == ["db2"]);
    let space = steps.iter().position(|step| step.text.contains("has room")).expect("a space check");
    let delete = steps.iter().position(|step| step.action == Action::MoveDataAside).expect("a deletion");
    assert!(!case.follow(&steps[delete]), "there is no copy, as on another host");
    assert!(steps[space..delete].iter().all(|step| case.follow(step)), "{steps:#?}");

    let copy = step_of(&steps, Action::CopyData);
    assert!(!case.follow(copy), "a repeated step fails");
    write("data/mysql/db.MAD", "written after the copy");
    assert!(!steps[space + 2..delete].iter().all(|step| case.follow(step)), "a changed original is noticed");
    assert!(!case.follow(&steps[delete]), "the copy is outdated");
    write("data/mysql/db.MAD", "data/mysql/db.MAD");
    let mut server =
        Command::new("cat").current_dir(directory.path().join("data")).stdin(Stdio::piped()).spawn().expect("cat");
    let started_by_hand = format!("echo {}", server.id());
    for (program, script) in [
        ("systemctl", "echo active"),
        ("systemctl", "echo activating; exit 3"),
        ("systemctl", "exit 127"),
        ("pgrep", &started_by_hand),
        ("pgrep", "exit 127"),
    ] {
        case.stand_in(program, script);
        assert!(!case.follow(&steps[delete]), "{program}: {script}");
        case.stop_server();
    }
    server.timed_wait().expect("cat ends with its input");
    assert!(files.iter().all(|file| directory.path().join(file).exists()), "a refusal deletes nothing");
    // Another instance on the same host has another working directory.
    case.stand_in("pgrep", &format!("echo {}", std::process::id()));
    assert!(case.follow(&steps[delete]));

    let save = fs::read_dir(&disk).expect("a directory").flatten().map(|entry| entry.path());
    let save = save.into_iter().find(|path| path.to_string_lossy().contains("data.saved-")).expect("a save");
    assert_eq!(fs::metadata(&save).expect("a directory").permissions().mode() & 0o777, 0o700);
    let saved =
        ["data/mysql/db.MAD", "data/archive/t.ibd", "innodb/ibdata1", "redo/ib_logfile0", "tables/shop/far.ibd"];
    for file in saved.into_iter().chain(["binlog/bin.000001", "binlog/bin.index"]) {
        assert!(save.join(file).exists(), "{file}");
    }
    assert!(!save.join("data/archive").is_symlink());
    assert_eq!(Vec::from_iter(files.into_iter().filter(|file| directory.path().join(file).exists())), kept);
}

/// Returns the first step that runs a command, or has a check, with these `words`.
fn step_with<'a>(steps: &'a [Step], words: &str) -> &'a Step {
    let has_words = |step: &&Step| {
        step.run.iter().chain(step.postcondition.iter().map(|check| &check.run)).any(|command| command.contains(words))
    };
    steps.iter().find(has_words).unwrap_or_else(|| panic!("no {words} in {steps:#?}"))
}

/// Returns `step` with the sandbox in place of `/var/lib` and `/srv`, and with the stand-in for the server.
fn in_sandbox(case: &Case, step: &Step) -> Step {
    let root = case.0.path("").display().to_string();
    let json = serde_json::to_string(step).expect("JSON").replace("/usr/sbin/", "");
    let json = json.replace("/var/lib", root.trim_end_matches('/')).replace("/srv/", &root);
    serde_json::from_str(&json).expect("a step")
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs the GNU tools of a database host")]
fn a_plan_from_a_log_refuses_another_layout_before_any_change() {
    let (case, steps) = (Case::of("stale-node-was-bootstrapped"), runbook("log-alone-hides-redo-and-undo", &[]));
    assert_eq!(outline(&steps[..1]), ["Collect"]);
    let check = in_sandbox(&case, step_with(&steps[1..2], "--help"));
    assert!(check.branches.iter().all(|branch| outline(&branch.steps) == ["Collect"]), "{check:#?}");

    let datadir =
        case.0.write("mysql/shop/orders.ibd", "rows").ancestors().nth(2).expect("a path").display().to_string();
    let passes = |line: &str| {
        let defaults =
            format!("datadir {datadir}/\naria-log-dir-path {datadir}/\ninnodb-data-home-dir (No default value)");
        case.stand_in("mariadbd", &format!("echo '{defaults}\n{}'", line.replace("DATA", &datadir)));
        case.follow(&check)
    };
    for line in ["innodb-undo-directory ./", "log-bin DATA/bin", "log-bin bin", "innodb-data-file-path ibdata1:12M"] {
        assert!(passes(line), "{line}");
    }
    for line in [
        "datadir /srv/mysql/",
        "innodb-data-home-dir DATA2",
        "innodb-log-group-home-dir ../redo",
        "innodb-undo-directory undo",
        "aria-log-dir-path DATA/aria",
        "log-bin /var/log/mysql/bin",
        "log-bin-index /srv/bin.index",
        "innodb-data-file-path /srv/ibdata1:12M",
    ] {
        assert!(!passes(line), "{line}");
    }

    case.stand_in("mariadbd", "exit 127");
    assert!(!case.follow(&check), "the server cannot be asked");
    case.0.write("mysql/shop/payments.isl", "/srv/fast/shop/payments.ibd");
    assert!(!passes(""), "a table has a DATA DIRECTORY");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs the GNU tools of a database host")]
fn outside_tables_are_moved_before_the_sst_and_all_tables_are_compared_after_it() {
    let stray = "outside-file\t1 found\noutside-file\t/srv/fast/shop/stray.ibd";
    let case = Case::of("rebuild-leaves-the-outside-file").append("db1.node/host-facts.tsv", stray);
    let steps = case.steps(&[]);
    let outside = case.0.write("fast/shop/payments.ibd", "own rows");
    case.0.write("mysql/shop/payments.isl", outside.display().to_string());
    for file in ["mysql/shop/payments.frm", "mysql/shop/orders.frm", "fast/shop/stray.ibd"] {
        case.0.write(file, "old rows");
    }

    let rename = in_sandbox(&case, step_of(&steps, Action::MoveDataAside));
    case.stand_in("mv", "exit 1");
    assert!(!case.follow(&rename) && !case.follow(&Step { run: Vec::new(), ..rename.clone() }), "the move has failed");
    case.shell(&["rm -r bin/mv mysql.saved-*".to_owned()]);
    assert!(case.follow(&rename));
    let saved = "cat mysql.saved-*/tables/shop/payments.ibd fast/shop/stray.ibd.saved-*; ls fast/shop | grep -c ibd$";
    assert_eq!(case.shell(&[saved.to_owned()]).1, "own rowsold rows0\n");

    case.0.write("mysql/shop/orders.frm", "new rows");
    assert!(!case.follow(&rename), "a second plan from the same evidence");
    assert_eq!(case.shell(&["cat mysql.saved-*/data/shop/orders.frm".to_owned()]).1, "old rows");

    let [.., on_donor, on_joiner, with_save] = &steps[..] else { panic!("{steps:#?}") };
    assert!(on_donor.nodes == ["db1"] && on_joiner.nodes == ["db3"] && on_donor.run == on_joiner.run, "{steps:#?}");
    assert!(!case.follow(&in_sandbox(&case, with_save)), "the SST has left out a table");
    case.0.write("mysql/shop/payments.frm", "new rows");
    assert!(case.follow(&in_sandbox(&case, with_save)));
}

#[test]
fn rows_are_read_only_of_outside_tables_after_rsync() {
    let queries = |case: &Case| {
        let comparisons = case.steps(&[]).into_iter().filter(is_table_comparison);
        comparisons.flat_map(|step| step.run).filter(|query| query.contains("CHECKSUM TABLE shop.payments")).count()
    };
    let case = Case::of("rebuild-leaves-the-outside-file");
    assert_eq!(queries(&case), 0);

    let case = case.append(&format!("db3.node/{GALERA_OPTIONS}"), "wsrep_sst_method = rsync");
    assert_eq!(queries(&case), 0, "the plan replaces the method");

    // Without socat, the plan has only advice, and no edit that is certain to replace the method.
    let case = case.edit("db3.node/host-facts.tsv", |facts| facts.replace("socat\tinstalled", "socat\tmissing"));
    case.shell(&["rm case/db[12].node/host-facts.tsv".to_owned()]);
    assert_eq!(queries(&case), 2);
}

#[test]
fn foreign_files_are_named_before_an_sst() {
    let facts = "foreign-file\t1 found\nforeign-file\tdumps/shop.sql";
    for name in ["rebuild-leaves-the-outside-file", "before-the-first-restart"] {
        let case = Case::of(name);
        let path = case.0.path("case/db3.node/host-facts.tsv");
        let old = fs::read_to_string(&path).unwrap_or_else(|_| galera_rca_node::host_facts::HEADER.to_owned());
        fs::write(path, format!("{old}{facts}\n")).expect("written");

        let steps = case.steps(&[]);
        let mut before_start = steps.iter().take_while(|step| step.action != Action::Start);
        assert!(before_start.any(|step| step.text.contains("dumps/shop.sql")), "{steps:#?}");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs the GNU tools of a database host")]
fn a_failed_dump_ends_the_plan_and_leaves_no_file_to_compare() {
    let case = Case::of("stale-node-was-bootstrapped");
    let steps = case.steps(&[]);
    for step in steps.iter().filter(|step| matches!(step.action, Action::Dump | Action::CopyData)) {
        let ends_plan = |branch: &Branch| outline(&branch.steps) == ["Collect"];
        let forces_recovery = |branch: &Branch| branch.steps[0].run.concat().contains("--innodb-force-recovery");
        assert!(step.branches.iter().all(|branch| ends_plan(branch) || forces_recovery(branch)), "{step:#?}");
        assert!(step.branches.iter().any(ends_plan), "{step:#?}");
    }

    let dump = in_sandbox(&case, step_of(&steps, Action::Dump));
    let dumps = |program: &str| {
        case.stand_in("mariadb-dump", program);
        (case.follow(&dump), case.shell(&["rm -f ./*.part; cat ./*.sql".to_owned()]).1)
    };
    assert_eq!(dumps("echo some; exit 2"), (false, String::new()));
    assert_eq!(dumps("echo all"), (true, "all\n".to_owned()));
    assert_eq!(dumps("echo later"), (false, "all\n".to_owned()));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs the GNU tools of a database host")]
fn a_deletion_without_a_copy_checks_the_host_and_its_reason_and_works_once() {
    let case = Case::of("volume-smaller-than-the-data");
    let steps = case.steps(&[]);
    let command = step_of(&steps, Action::MoveDataAside).run.concat().replace("/var/lib/", "./").replace("/srv/", "./");
    case.0.write("binlog/bin.000001", "events");
    let deletes = |host: &str, uuid: &str| {
        case.stand_in("hostname", &format!("echo {host}"));
        case.shell(&[format!(
            "mkdir -p mysql; echo rows > mysql/ibdata1; echo 'uuid:    {uuid}' > mysql/grastate.dat"
        )]);
        case.shell(std::slice::from_ref(&command));
        !case.0.path("mysql/ibdata1").exists()
    };
    assert!(!deletes("db1", NIL_STATE_UUID), "another host");
    assert!(!deletes("db2", "f200513d-0297-11f2-a075-3675c7f2a786"), "an SST has succeeded since");
    case.stand_in("awk", "exit 2");
    case.0.write("mysql/shop/payments.isl", "./payments.ibd");
    case.0.write("payments.ibd", "old rows");
    assert!(!deletes("db2", NIL_STATE_UUID), "the files of the outside tables cannot be listed");
    case.shell(&["rm bin/awk"]);
    assert!(deletes("db2", NIL_STATE_UUID));
    assert_eq!(case.shell(&["cat payments.ibd.saved-*"]).1, "old rows");
    assert!(!deletes("db2", NIL_STATE_UUID), "the command is recalled");
    assert_eq!(case.shell(&["cat binlog/saved-*/bin.000001".to_owned()]).1, "events");
}

#[test]
fn the_printed_line_that_deletes_is_no_command_without_its_guards() {
    let text = Sandbox::new().run_at_root(&["runbook", &incident("volume-smaller-than-the-data")]).text();
    let line = text.lines().find(|line| line.contains("-exec rm")).expect("a deletion");
    assert!(!Command::new("sh").args(["-nc", line]).timed_output().expect("sh").status.success(), "{line}");
}

/// The server logs the directory of its buffer pool dump, which is that of the system tablespace.
#[test]
fn the_directory_of_the_system_tablespace_is_not_taken_for_the_data_directory() {
    let case = Case::of("stale-node-was-bootstrapped")
        .append(&format!("db2.node/{GALERA_OPTIONS}"), "innodb_data_home_dir = /srv/innodb")
        .edit("db2.node/journal.log", |log| {
            log.replace("/var/lib/mysql/ib_buffer_pool", "/srv/innodb/ib_buffer_pool").replace("--datadir", "--other")
        });
    let steps = case.steps(&["--keep", "db1"]);
    let save = step_with(&steps, "find /srv/innodb/ ").run.concat();
    assert!(save.contains("find /var/lib/mysql/ -mindepth 1") && !save.contains("/srv/innodb/ -mindepth"), "{save}");
}

#[test]
fn the_server_on_a_copy_reads_no_option_file() {
    let steps = runbook("stale-node-was-bootstrapped", &[]);
    let mut servers = steps.iter().flat_map(|step| &step.run).filter(|command| command.contains("--datadir"));
    assert!(servers.next().is_some_and(|command| command.contains(" mariadbd --no-defaults ")), "{steps:#?}");
}

#[test]
fn data_on_the_file_system_of_its_parent_is_renamed() {
    let steps = runbook("stale-node-was-bootstrapped", &["--keep", "db1"]);
    assert!(nodes_of(&steps, Action::CopyData).is_empty(), "{:#?}", outline(&steps));
    assert!(step_of(&steps, Action::MoveDataAside).run.concat().contains("-exec mv "), "{steps:#?}");
}

#[test]
fn a_plan_asks_for_another_target_if_the_data_does_not_fit() {
    let free = "$ stat -f /var/lib\n102400 blocks of 4096 bytes are available";
    let case = Case::of("cluster-restored-without-one-node").append("db3.node/disk.txt", free);
    assert_eq!(outline(&case.steps(&["--keep", "db1"])), ["Decide db3"]);
    let text = case.text(&["--keep", "db1"]);
    assert!(text.contains("about 1 GiB, and 400 MiB were free") && text.contains("--save-to"), "{text}");

    let steps = case.steps(&["--keep", "db1", "--save-to", "/srv/spare"]);
    assert_eq!(outline(&steps)[..3], ["CopyData db3", "MoveDataAside db3", "Start db3"]);
    assert!(step_of(&steps, Action::CopyData).run[0].contains(" /srv/spare/db3-saved-"), "{steps:#?}");
    // An SST would delete this save.
    assert_eq!(outline(&case.steps(&["--keep", "db1", "--save-to", "/var/lib/mysql/old"])), ["Decide db3"]);
    assert_eq!(case.0.run(&["runbook", "--save-to", "spare", "case"]).code, 2);
}

#[test]
fn binary_logs_are_compared_instead_of_dumps() {
    let steps = runbook("cluster-restored-without-one-node", &[]);
    assert_eq!(outline(&steps), ["Decide"]);
    assert!(step_of(&steps, Action::Compare).run[0].contains("mariadb-binlog"), "{steps:#?}");
}

#[test]
fn a_terabyte_is_not_dumped() {
    let case = Case::of("stale-node-was-bootstrapped").append("db1.node/disk.txt", &measurement(0, 1 << 30));
    assert_eq!(outline(&case.steps(&[])), ["StopWrites db1", "Decide"]);
}

#[test]
fn a_small_volume_is_enlarged_and_emptied() {
    let name = "volume-smaller-than-the-data";
    let steps = runbook(name, &[]);
    assert_eq!(outline(&steps), ["Fix db2", "MoveDataAside db2", "Start db2", "Verify db1, db2, db3"]);
    let fix = &step_of(&steps, Action::Fix).text;
    assert!(fix.contains("700 MiB") && fix.contains("1.2 GiB"), "{fix}");
}

#[test]
fn a_running_transfer_has_an_estimate_after_two_measurements() {
    let samples = format!("{}\n{}", measurement(100, 100 << 10), measurement(104, 200 << 10));
    let case = Case::of("second-transfer-is-running").append("db3.node/disk.txt", &samples);
    let text = case.append("db2.node/disk.txt", &measurement(100, 1200 << 10)).text(&[]);
    assert!(text.contains("200 MiB of about 1.2 GiB. At the measured 25 MiB/s, the rest needs about 40 s."), "{text}");
}

#[test]
fn a_transfer_that_makes_progress_is_stopped_only_if_it_cannot_fit() {
    let is_stopped = |rate, insufficient_capacity| {
        let transfer = Some(TransferSizes { received: Some(1), total: Some(9), rate, insufficient_capacity });
        let runs = ServerRuns { failed_starts: 5, ..ServerRuns::default() };
        let joiner = Node { transfer, runs, ..node("db2", Condition::Joining) };
        let state = ClusterState { nodes: vec![node("db1", Condition::Member), joiner], ..ClusterState::default() };
        let fault = OpenFault { is_failure: true, nodes: vec![NodeId::new("db2")], ..OpenFault::default() };
        let steps = plan(&state, &Repairs::new(&state, vec![fault])).expect("a plan").steps;
        !nodes_of(&steps, Action::Stop).is_empty()
    };
    assert_eq!(
        [is_stopped(None, None), is_stopped(Some(1.0), None), is_stopped(Some(1.0), Some(5))],
        [true, false, true]
    );
}

#[test]
fn a_cluster_without_usable_data_is_restored_from_a_backup() {
    let case = Case::of("no-usable-data-directory");
    assert_eq!(step_of(&case.steps(&[]), Action::Decide).paste, "galera-rca runbook restore-cluster");
    assert!(!case.0.run(&["--brief", "case"]).text().contains("Bootstrap db1"));
    let answer = case.0.run(&["bootstrap", "case"]);
    assert!(answer.code == 1 && answer.text().contains("restore-cluster"), "{}", answer.text());
}

#[test]
fn a_node_with_a_valid_state_file_is_bootstrapped_among_equals() {
    let name = "one-of-equal-nodes-has-a-zero-uuid";
    assert_eq!(nodes_of(&runbook(name, &[]), Action::Bootstrap), ["db3"]);
    let alone = runbook(name, &["--without=db3", "--without=db4", "--without=db5"]);
    let restores_uuid = |step: &Step| step.run.concat().contains("uuid:    f200513d-0297-11f2-a075-3675c7f2a786/");
    assert!(nodes_of(&alone, Action::Bootstrap) == ["db2"] && alone.iter().any(restores_uuid), "{alone:#?}");
}

#[test]
fn a_repair_that_the_bootstrap_does_not_need_comes_after_it() {
    let steps = parse(
        &Sandbox::new().run_at_root(&["runbook", "--json", &Sandbox::new().stopped_sample("opt-unknown-key")]).stdout,
    );
    assert_eq!(outline(&steps)[..3], ["MarkSafe node1", "Bootstrap node1", "Fix node3"]);
}

#[test]
fn a_bootstrap_setting_in_an_option_file_is_removed_before_the_start() {
    for setting in ["wsrep_new_cluster", "wsrep_cluster_address = gcomm://"] {
        let case = Case::of("stale-node-was-bootstrapped").append(&format!("db2.node/{GALERA_OPTIONS}"), setting);
        let steps = case.steps(&["--keep", "db1"]);
        let is_removal = |step: &Step| step.text.contains(GALERA_OPTIONS) && step.postcondition.is_some();
        let start =
            steps.iter().position(|step| step.action == Action::Start && step.nodes == ["db2"]).expect("a start");
        assert!(steps[..start].iter().any(is_removal), "{setting}: {steps:#?}");
        let check = steps[start].postcondition.as_ref().expect("a check");
        assert!(check.forbidden_words.contains(&"1".to_owned()), "a cluster of one passes: {check:?}");
    }
}

fn node(name: &str, condition: Condition) -> Node {
    Node { id: NodeId::new(name), condition, ..Node::default() }
}

#[test]
fn the_safety_check_requires_a_verified_copy_and_no_bootstrap_setting() {
    let unique = UniqueData { origin: Origin::Fault, is_contested: false, side: Side::Group(0), table: None };
    let bootstrap_settings = vec![BootstrapSetting { kind: BootstrapSettingKind::NewCluster, file: None }];
    let host = Some(Host { bootstrap_settings, ..Host::default() });
    let nodes =
        vec![node("db1", Condition::Member), Node { unique: Some(unique), host, ..node("db2", Condition::Down) }];
    let state = ClusterState { nodes, ..ClusterState::default() };
    let steps = plan(&state, &Repairs::none(&state)).expect("a plan").steps;
    assert_eq!(step_of(&steps, Action::MoveDataAside).precondition, Precondition::DataExpendable);
    for action in [Action::Fix, Action::CopyData, Action::VerifyCopy] {
        let others = Vec::from_iter(steps.iter().filter(|step| step.action != action).cloned());
        assert!(safety::check(&state, &others).is_err(), "without {action:?}");
    }
    let mut skippable = steps.clone();
    let copy = steps.iter().position(|step| step.action == Action::CopyData).expect("a copy");
    skippable[copy - 1].branches[0].skips = 2;
    assert!(safety::check(&state, &steps).is_ok() && safety::check(&state, &skippable).is_err());
}

#[test]
fn an_excluded_pod_is_emptied_before_scaling_creates_it() {
    let files = [0, 1, 2]
        .map(|pod| format!("--node=mariadb-{pod}=tests/incidents/containers/only-pod-0-exists/recovered-{pod}.txt"));
    let options = [&["--size=3", "--without=mariadb-1"], &files.each_ref().map(String::as_str)[..]].concat();
    let changes = outline(&runbook("only-pod-0-exists", &options));
    let position = |start: &str| changes.iter().position(|step| step.starts_with(start)).expect(start);
    assert!(position("CopyData mariadb-1") < position("MoveDataAside mariadb-1"), "{changes:#?}");
    assert!(position("MoveDataAside mariadb-1") < position("Start "), "{changes:#?}");
}

/// Checks what makes a plan readable. The tests of the planner apply this to the plans of all samples and incidents.
pub(super) fn check_readability(plan: &Plan) -> Result<(), String> {
    let branch_steps =
        Vec::from_iter(plan.steps.iter().flat_map(|step| &step.branches).flat_map(|branch| &branch.steps));
    if let Some(step) = branch_steps.iter().find(|step| !step.branches.is_empty()) {
        return Err(format!("a step in a branch has branches: {}", step.text));
    }
    for step in plan.steps.iter().chain(branch_steps) {
        let repeats_command = ["run galera-rca runbook", "run galera-rca bootstrap"]
            .map(|words| step.text.to_lowercase().contains(words));
        if matches!(step.action, Action::Fix | Action::Inspect) && repeats_command.contains(&true) {
            return Err(format!("a step asks for the plan itself: {}", step.text));
        }
        for command in step.run.iter().chain(step.postcondition.iter().map(|check| &check.run)) {
            let names = command.split('<').skip(1).filter_map(|rest| Some(rest.split_once('>')?.0));
            let mut names =
                names.filter(|name| name.chars().all(|letter| letter.is_ascii_lowercase() || letter == '_'));
            if let Some(name) = names.find(|name| plan.placeholders.iter().all(|known| known.name != *name)) {
                return Err(format!("nothing says how to find <{name}>: {command}"));
            }
            // Every format breaks a long chain after its operators.
            let mut lines = command.split(" && ").flat_map(|part| part.split(" ) || "));
            if let Some(line) = lines.find(|line| line.len() > MAX_COMMAND_CHARS) {
                return Err(format!("a line of a command has {} characters: {line}", line.len()));
            }
        }
    }
    Ok(())
}

#[test]
fn plans_for_containers_and_pods_are_readable() {
    for case in
        ["standalone-node-chosen-as-donor", "dump-step-does-not-dump", "all-containers-killed", "only-pod-0-exists"]
    {
        let plans = Sandbox::new().run_at_root(&["runbook", "--json", &incident(case)]).json();
        let plan: Plan = serde_json::from_value(plans[0].clone()).expect("a plan");
        assert_eq!(check_readability(&plan), Ok(()), "{case}");
    }
}

#[test]
fn a_runbook_has_an_outline_and_prints_a_repeated_query_once() {
    let text = Sandbox::new()
        .run_at_root(&["runbook", "--full", "--width=80", &Sandbox::new().stopped_sample("opt-unknown-key")])
        .text();
    let outline = text.lines().skip_while(|line| !line.starts_with("OUTLINE")).take_while(|line| !line.is_empty());
    let steps = parse(
        &Sandbox::new().run_at_root(&["runbook", "--json", &Sandbox::new().stopped_sample("opt-unknown-key")]).stdout,
    );
    // A long title continues on the next row.
    let titles = Vec::from_iter(outline.filter(|line| !line[10..].starts_with(' ')));
    assert_eq!(titles.len(), steps[steps.len() - 1].number, "{text}");
    assert!(titles.iter().all(|title| !title.ends_with('…')), "{text}");
    assert_eq!([text.matches("SHOW STATUS").count(), text.matches("galera-rca collect").count()], [1, 1], "{text}");
}

#[test]
fn every_placeholder_of_a_procedure_has_a_command_that_finds_it() {
    let marker = Regex::new("<([a-z_]+)>").expect("a regex");
    for procedure in procedures().iter().map(|procedure| without_evidence(procedure, None)) {
        for command in procedure.steps.iter().flat_map(|step| &step.run) {
            for name in marker.captures_iter(command) {
                assert!(
                    procedure.placeholders.iter().any(|known| known.name == name[1]),
                    "{}: {command}",
                    procedure.id
                );
            }
        }
    }
}

#[test]
fn saved_binary_logs_are_read_from_the_split_and_not_from_the_last_stop() {
    let evidence = incident("split-side-was-stopped-later");
    let text =
        Sandbox::new().run_at_root(&["runbook", "--full", "--keep=db1", "--save-to=/srv/spare", &evidence]).text();
    let time = Regex::new("--start-datetime='2026-12-29 ([0-9:]+)'").expect("a regex");
    assert!(time.captures(&text).is_some_and(|time| &time[1] <= "03:57:14"), "{text}");
}

/// Returns the commands of a procedure for the evidence of a case.
fn procedure_commands(case: &Case, arguments: &[&str]) -> String {
    let json = case.0.run(&[&["runbook", "--json"], arguments].concat()).stdout;
    let procedure: Procedure = serde_json::from_slice(&json).expect("a procedure");
    procedure.steps.iter().map(|step| format!("On {}:\n{}\n", step.on, step.run.join("\n"))).collect()
}

#[test]
fn a_restore_without_evidence_checks_the_layout_before_any_change() {
    let case = Case::of("stale-node-was-bootstrapped");
    for id in ["restore-node", "restore-cluster"] {
        let commands = procedure_commands(&case, &[id, "--save-to=/srv/spare"]);
        let order = ["'*.isl'", "--prepare", "systemctl stop", "/srv/spare/saved", "-exec rm", "--copy-back", "chown"];
        assert_phrases(&commands, &order, &[]);
    }
}

#[test]
fn a_restore_saves_and_reads_each_node_by_its_layout() {
    let options = "innodb_log_group_home_dir = /srv/redo\nlog_bin = /srv/logs/bin";
    let case = Case::of("stale-node-was-bootstrapped").append(&format!("db2.node/{GALERA_OPTIONS}"), options);
    let own = ["find /srv/redo/", "find /srv/logs/", "--copy-back", "find /srv/redo/", "chown mysql:", "/redo "];
    assert_phrases(&procedure_commands(&case, &["restore-node", "case/db2.node"]), &own, &["<datadir>", "--help"]);

    let commands = procedure_commands(&case, &["restore-cluster", "case"]);
    assert_phrases(&commands, &["On db1", "/var/lib/mysql.saved-", "On db2", "find /srv/redo/", "<saved_binlog>"], &[]);

    for (id, evidence) in [("restore-node", "case"), ("rotate-ca", "case"), ("restore-cluster", "missing")] {
        assert_eq!(case.0.run(&["runbook", id, evidence]).code, 2, "{id} {evidence}");
    }
    let containers = incident("all-containers-killed");
    assert_eq!(Sandbox::new().run_at_root(&["runbook", "restore-cluster", &containers]).code, 2);
}
