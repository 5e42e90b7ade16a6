//! What must hold for the steps and commands of every plan. `suite::diagnoses::incident_table` applies it to all labeled incidents.

use std::process::Command;
use std::sync::LazyLock;

use galera_rca_plan::{Action, FixOutline, NodeRole, Outline, OutlineItem, Plan, Step, WayOut};
use galera_rca_report::command::{is_sql, wrap_command};
use galera_rca_report::runbook;
use galera_rca_report::text::TextOptions;
use galera_rca_rules::lint::find_server_operation;
use galera_rca_rules::schema::Risk;
use galera_rca_text::node_id::NodeId;
use regex::Regex;

use super::wait::TimedCommand as _;

const MAX_COLUMNS: usize = 100;

fn compile(expression: &str) -> Regex {
    Regex::new(expression).expect("a regex")
}

static OPERATES_SERVER: LazyLock<Regex> =
    LazyLock::new(|| compile(r"(systemctl|docker|podman) (start|stop|restart|kill) |galera_new_cluster|pc.bootstrap="));
static STARTS_SERVER: LazyLock<Regex> =
    LazyLock::new(|| compile("(systemctl|docker|podman) (re)?start |pcs resource clear"));
static GUARDED_START: LazyLock<Regex> =
    LazyLock::new(|| compile(r"(check --before-restart|grastate\.dat).* && .*((re)?start |pcs resource clear)"));
static REMOVES_DATA: LazyLock<Regex> = LazyLock::new(|| compile(r"-exec (rm|mv) |-type f [^&]* -delete"));
static REQUIRES_STOP: LazyLock<Regex> = LazyLock::new(|| compile(r"pgrep|\.State\.Status|\.state\.running"));
static INSTALLS_PACKAGE: LazyLock<Regex> = LazyLock::new(|| compile(r"(apt-get|apt|dnf|yum|zypper) (-\S+ )*install"));
static KEEPS_SERVER: LazyLock<Regex> = LazyLock::new(|| compile(r"apt-get -s .*-server' \|\| refuse .* install "));
/// What a command can do that harms the wrong node, and the refusal that must precede it.
static GUARDED_CHANGES: LazyLock<[(Regex, Regex); 3]> = LazyLock::new(|| {
    [
        (r"(?i)wsrep_on ?= ?(OFF|0)", "refuse 'the server must be out of service"),
        (r"pc[._]bootstrap ?=", r"(?s)refuse 'the server must be non-Primary|grep -cwE '?non-Primary.*grep -qx \d &&"),
        (
            r#"safe_to_bootstrap: 1/|galera_new_cluster|start mysql@bootstrap|[' ]wsrep_new_cluster[' ]|"--wsrep-new-cluster"|-bootstrap -v true"#,
            r"refuse 'the server must be stopped|grep -(qxE 'inactive\|failed\|unknown'|cxE 'inactive\|failed\|unknown' \| grep -qx 2) &&|\{ pgrep -ax [^}]*test \$\? = 1; \} &&",
        ),
    ]
    .map(|(change, guard)| (compile(change), compile(guard)))
});
static STEP_NUMBER: LazyLock<Regex> = LazyLock::new(|| compile(r"\n\n {10}\d+a?\. |\nSTEPS"));
static LONG_PATH: LazyLock<Regex> = LazyLock::new(|| compile(r"/[-\w./]{60}|^TCP:\S+\.svc\.\S+$"));
static PLACEHOLDER: LazyLock<Regex> = LazyLock::new(|| compile(r"<([a-z_0-9]+)>"));
static INNER_SCRIPT: LazyLock<Regex> = LazyLock::new(|| compile("sh -c '[^']*'"));
static VARIABLE: LazyLock<Regex> = LazyLock::new(|| compile(r"\$\{?([a-z_]+)"));

/// Returns a sentence for each property that `plan` lacks.
pub(crate) fn violations(plan: &Plan) -> Vec<String> {
    let steps = || plan.steps.iter().chain(&plan.continuation);
    let branch_steps = steps().flat_map(|step| &step.branches).flat_map(|branch| &branch.steps);
    let (mut problems, mut script) = (Vec::new(), String::new());
    for step in steps().chain(branch_steps) {
        if let Some(clause) =
            find_server_operation(&step.text).filter(|_| matches!(step.action, Action::Fix | Action::Inspect))
        {
            problems.push(format!("the safety check cannot see '{clause}'"));
        }
        let commands = step.run.iter().chain(step.postcondition.iter().map(|check| &check.run));
        let examples = step.example.lines().filter(|line| !is_sql(line));
        for command in commands.clone().map(|command| command.as_str()).chain(examples) {
            script += &(wrap_command(command, 40).join("\n") + "\n");
        }
        problems.extend(unlisted_placeholders(plan, step));
        for command in commands.map(|command| command.as_str()).chain(step.paste.lines()).chain(step.example.lines()) {
            problems.extend(check_command(step, command).err().map(|problem| format!("{problem}: {command}")));
        }
    }
    let is_hidden_check =
        |step: &&Step| step.action == Action::Inspect && step.question.is_some() && step.outline == Outline::Omitted;
    let hidden = plan.steps.iter().chain(&plan.continuation).filter(is_hidden_check);
    problems.extend(hidden.map(|step| format!("FIX leaves out the check '{}'", step.text)));
    let syntax = Command::new("sh").args(["-nc", &script]).timed_output().expect("sh");
    problems.extend(String::from_utf8_lossy(&syntax.stderr).lines().map(str::to_owned));
    problems.extend(plan.obstacles.iter().filter(|obstacle| obstacle.contains("has no value for")).cloned());
    problems.extend(violations_of_text(plan));
    problems.extend(violations_after_sst(plan));
    problems.extend([&plan.steps, &plan.continuation].into_iter().flat_map(|steps| violations_of_guards(steps)));
    problems
}

/// Checks that the plan says how to find each value that the commands of `step` lack.
fn unlisted_placeholders(plan: &Plan, step: &Step) -> Vec<String> {
    let mut problems = Vec::new();
    for command in step.commands().map(|command| command.as_str()).chain([step.paste.as_str()]) {
        for found in PLACEHOLDER.captures_iter(command) {
            let is_listed = plan.placeholders.iter().any(|placeholder| placeholder.name == found[1]);
            problems.extend((!is_listed).then(|| format!("{} is not listed: {command}", &found[0])));
        }
    }
    problems
}

/// Checks that a complete plan compares the tables of each node that it has cleared, after its last start.
fn violations_after_sst(plan: &Plan) -> Vec<String> {
    let Some(verification) = plan.steps.iter().position(|step| step.action == Action::Verify) else {
        return Vec::new();
    };
    let is_compared = |node: &NodeId| {
        let mut comparisons = plan.steps[verification..].iter().filter(|step| step.role == NodeRole::Joiner);
        comparisons.any(|step| step.action == Action::Verify && step.nodes.contains(node))
    };

    let cleared = plan.steps.iter().filter(|step| step.action == Action::MoveDataAside).flat_map(|step| &step.nodes);
    cleared.filter(|node| !is_compared(node)).map(|node| format!("the tables of {node} are not compared")).collect()
}

/// Checks that the runbook has the numbers of FIX, and that only a path, the address of a pod or an option line makes a line too long.
fn violations_of_text(plan: &Plan) -> Vec<String> {
    let mut text = Vec::new();
    runbook::write_text(&mut text, Some(plan), TextOptions { width: 80, color: false }).expect("in memory");
    let (text, mut problems) = (String::from_utf8_lossy(&text), Vec::new());
    let steps = || plan.steps.iter().chain(&plan.continuation).chain(&plan.postponed);
    for line in text.lines().filter(|line| line.chars().count() > MAX_COLUMNS).map(str::trim) {
        let is_option = steps().any(|step| step.paste.contains(line) || step.diff().concat().contains(line));
        problems.extend((!is_option && !LONG_PATH.is_match(line)).then(|| format!("this line is too long: {line}")));
    }
    let printed = text.find("\nSTEPS").map_or(0, |start| STEP_NUMBER.find_iter(&text[start..]).count());
    if steps().map(|step| step.number).max().unwrap_or_default() != printed {
        problems.push(format!("the runbook has {printed} steps, and the plan has other numbers"));
    }
    problems.extend(violations_of_short_form(plan));
    let Some(fix) = FixOutline::of_plan(plan) else { return problems };
    problems.extend(violations_of_commands_in(&fix, plan));
    let mut numbers = Vec::from_iter(fix.items.iter().map(|item| item.number).filter(|number| *number > 0));
    numbers.dedup();
    if numbers != Vec::from_iter(1..=numbers.len())
        || steps_of_fix(plan).iter().any(|step| !numbers.contains(&step.number))
    {
        problems.push(format!("FIX has only the steps {numbers:?}"));
    }
    if fix.items.iter().rev().skip(1).any(|item| item.action == Action::Collect) {
        problems.push("FIX goes on after a collection".to_owned());
    }
    problems
}

/// Returns the steps up to the first collection that FIX lists, with which it ends.
fn steps_of_fix(plan: &Plan) -> &[Step] {
    let request = plan.steps.iter().position(|step| step.action == Action::Collect && step.outline != Outline::Omitted);
    request.map_or(&plan.steps, |index| &plan.steps[..=index])
}

/// Checks the printed commands: that of each start on a host or in a container has a guard or follows one,
/// and that of each bootstrap on a host tests the other nodes.
fn violations_of_guards(steps: &[Step]) -> Vec<String> {
    let mut problems = Vec::new();
    for (index, step) in steps.iter().enumerate() {
        let command = step.run.join(" ");
        let is_tested = |earlier: &Step| {
            earlier.nodes == step.nodes
                && earlier.commands().any(|test| {
                    ["<wsrep_local_cached_downto>", "echo unchanged"].iter().any(|mark| test.contains(mark))
                })
        };
        let is_guarded = match step.action {
            Action::Start | Action::Restart if STARTS_SERVER.is_match(&command) && step.start_guard.is_some() => {
                GUARDED_START.is_match(&command) || steps[..index].iter().any(is_tested)
            }
            Action::Bootstrap if command.contains("galera_new_cluster") && step.stopped_peers.is_some() => {
                command.contains("Connection refused")
            }
            _ => true,
        };
        problems.extend((!is_guarded).then(|| format!("this has no guard: {command}")));
        problems.extend(step.branches.iter().flat_map(|branch| violations_of_guards(&branch.steps)));
    }
    problems
}

/// Checks that the short runbook has every change, guard and comparison of the full one, with the same commands.
fn violations_of_short_form(plan: &Plan) -> Option<String> {
    let essentials = |plan: &Plan| {
        let is_essential = |step: &&Step| step.action != Action::Inspect || step.postcondition.is_some();
        let steps = plan.steps.iter().chain(&plan.continuation).filter(is_essential);
        Vec::from_iter(steps.map(|step| (step.number, step.action, step.run.clone(), step.postcondition.clone())))
    };
    (essentials(plan) != essentials(&plan.shortened())).then(|| "the short runbook lacks a step".to_owned())
}

/// Checks that FIX has a command that operates a server only after all earlier ones and with their guards, and that its
/// first screen has no such step without its command, and hides no risk.
fn violations_of_commands_in(fix: &FixOutline, plan: &Plan) -> Vec<String> {
    use Action::{Bootstrap, ForcePrimary, Restart, Start, Stop};
    let operates_server =
        |item: &&OutlineItem| matches!(item.action, Start | Stop | Restart | Bootstrap | ForcePrimary);
    let operations = Vec::from_iter(fix.items.iter().filter(operates_server));
    let (typed, untyped) = operations.split_at(operations.iter().take_while(|item| item.command_count > 0).count());

    let mut problems = Vec::new();
    let mut require = |holds: bool, problem: &str| problems.extend((!holds).then(|| problem.to_owned()));
    require(untyped.iter().all(|item| item.command_count == 0), "FIX has a command after a step that lacks its own");
    require(untyped.is_empty() || fix.way_out == Some(WayOut::Runbook), "FIX lacks commands, and the runbook");
    let mut first_operations = fix.first_items().iter().filter(operates_server);
    require(first_operations.all(|item| item.command_count > 0), "the first screen has a step without its command");

    let outlook = Vec::from_iter(fix.pause.iter().flat_map(|pause| &pause.outlook));
    let later = fix.items[fix.first_items().len()..].iter().filter(|item| item.number > 0);
    let mut risky = later.filter(|item| item.risk == Risk::DataLoss);
    require(risky.all(|item| outlook.iter().any(|own| own.number == item.number)), "the first screen hides a risk");

    let Some(last) = typed.last() else { return problems };
    let with_command = fix.items.iter().filter(|item| item.command_count > 0);
    let asked = Vec::from_iter(with_command.flat_map(|item| &item.questions));
    let is_last = |step: &Step| step.number == last.number && step.action == last.action;
    let steps = steps_of_fix(plan).iter().take_while(|step| fix.way_out != Some(WayOut::Runbook) || !is_last(step));
    for step in steps.filter(|step| step.action == Action::Inspect) {
        let Some(question) = &step.question else { continue };
        if !step.nodes.iter().all(|node| asked.contains(&&(node.clone(), question.clone()))) {
            problems.push(format!("FIX lacks the guard {question:?} on {}", step.on));
        }
    }
    problems
}

/// Returns a problem if `command` switches replication off, forces a primary component or marks a node as safe, without
/// checking the state of the server first.
pub(crate) fn missing_guard(command: &str) -> Option<&'static str> {
    let command = &Vec::from_iter(command.split_whitespace().filter(|word| *word != "\\")).join(" ");
    let is_unguarded = |(change, guard): &(Regex, Regex)| {
        change.find(command).is_some_and(|found| !guard.is_match(&command[..found.start()]))
    };
    GUARDED_CHANGES.iter().any(is_unguarded).then_some("this does not refuse on the wrong node")
}

fn check_command(step: &Step, command: &str) -> Result<(), &'static str> {
    use Action::{Bootstrap, ForcePrimary, MoveDataAside, Restart, Start, Stop};
    if OPERATES_SERVER.is_match(command) && !matches!(step.action, Start | Stop | Restart | Bootstrap | ForcePrimary) {
        return Err("the safety check cannot see this operation");
    }
    if let Some(removal) = REMOVES_DATA.find(command)
        && !(step.action == MoveDataAside && REQUIRES_STOP.is_match(&command[..removal.start()]))
    {
        return Err("data is removed without a guard");
    }
    if let Some(problem) = missing_guard(command) {
        return Err(problem);
    }
    if INSTALLS_PACKAGE.is_match(command) && !KEEPS_SERVER.is_match(command) && !step.example.contains(" mask ") {
        return Err("a package command can restart the server");
    }
    let is_set = |name: &str| {
        command.contains(&format!("{name}="))
            || [" in", ";"].iter().any(|end| command.contains(&format!("for {name}{end}")))
    };
    let lacks_arguments = INNER_SCRIPT.replace_all(command, "").contains("\"$@\"") && !command.contains("set -- ");
    if lacks_arguments || VARIABLE.captures_iter(command).any(|variable| !is_set(&variable[1])) {
        return Err("this needs the shell of an earlier command");
    }
    if command.contains(".node/") { Err("this has a path of the archive") } else { Ok(()) }
}
