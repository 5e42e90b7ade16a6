//! Writes the guard of every start of a joiner, and the guard that keeps a bootstrap from overwriting a waiting peer.

use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_rules::schema::{CaptureType, Risk};
use galera_rca_rules::tables::RunbookStage::Rejoin;
use galera_rca_rules::tables::platform::{Manager, Operation};
use galera_rca_text::fill::CommandValues;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::quote::shell_word;

use super::{Steps, role_of};
use crate::command::{Command, Line};
use crate::guard::abbreviate_uuid;
use crate::planner::OpenQuestion;
use crate::shell::Shell;
use crate::state::{Condition, Node, Origin, Side, UniqueData};
use crate::{Action, ExpectedState, NodeRole, Precondition, Question, StartGuard, Step};

const CACHE_QUERY: &str = "SHOW STATUS WHERE Variable_name IN \
                           ('wsrep_cluster_state_uuid','wsrep_local_cached_downto','wsrep_last_committed')";

/// Succeeds if the gcache has the write-set after `$seqno`. The oldest tenth does not count, because the gcache moves on
/// between the test and the start.
const IS_IN_CACHE: &str =
    r#"test "$first" -gt 0 && test "$seqno" -le "$last" && test $((seqno + 1)) -ge $((first + (last - first) / 10))"#;

const DEFAULT_GROUP_PORT: u16 = 4567;

impl Steps<'_> {
    /// Returns the steps that do the `start` or restart of `node` behind `guard`. `member` is a running node with the data
    /// of the cluster, if one is known. `stop` precedes a test that reads the position of the data.
    pub(crate) fn guarded_start(
        self,
        start: Step,
        node: &Node,
        guard: StartGuard,
        member: Option<&NodeId>,
        stop: Option<Step>,
    ) -> Vec<Step> {
        let shell = self.shell(&node.id);
        let is_automatic = start.run.is_empty() && shell.supports(Operation::OpenVolume);
        let start = Step { start_guard: Some(guard.clone()), ..start };

        match guard {
            _ if is_automatic => vec![Step { start_guard: Some(StartGuard::None), ..start }],
            StartGuard::None => vec![start],
            StartGuard::StateFile(expected) => Self::start_with_state(start, node, &shell, expected),
            StartGuard::OwnCheck { without, compared_state } => {
                let plain = Step { branches: Vec::new(), ..start.clone() };
                let text = format!("{} The check refuses if that could erase its data.", start.text);
                let run = Command::chain(&[&check_before_start(&shell, &without)[..], &start.run].concat());
                let checked = Step { text, run: vec![run], ..start };

                vec![match compared_state.map(StartGuard::StateFile) {
                    Some(guard) => checked.unless(
                        "If galera-rca is not installed there:",
                        self.guarded_start(plain, node, guard, member, None),
                    ),
                    None => self.offer_start_by_ist(checked, plain, node, member),
                }]
            }
            StartGuard::IstTest => {
                let mut steps = Vec::new();
                // A container that has never started has no log, and another collection would find no more.
                if !node.is_collected && !self.state.platforms.contains_key(&node.id) {
                    steps.push(self.request_evidence(OpenQuestion::Data));
                }
                let condition = if stop.is_some() { Condition::Down } else { node.condition };
                steps.extend(stop);
                steps.extend(self.test_for_ist(node, member));

                let clearing = self.clear_unproven_data(&start, &Node { condition, ..node.clone() });
                if let Some(test) = steps.pop_if(|_| !clearing.is_empty()) {
                    steps.push(test.or_else("If it does not, an SST would replace the data. Save it first:", clearing));
                }
                steps.push(start);
                steps
            }
        }
    }

    /// Returns the command with which a procedure starts the server of a host behind `guard`.
    pub(crate) fn start_for_procedure(self, node: &Node, guard: StartGuard) -> Vec<Command> {
        let steps = self.guarded_start(self.start(node, None), node, guard, None, None);
        let mut commands = Vec::new();
        for step in steps {
            commands.extend(step.postcondition.filter(|_| step.action == Action::Inspect).map(|test| test.run));
            commands.extend(step.run);
        }
        commands
    }

    /// Puts the test of `grastate.dat` into the command of `start`, or before it if one command cannot do both.
    fn start_with_state(start: Step, node: &Node, shell: &Shell, expected: ExpectedState) -> Vec<Step> {
        let is_on_volume = shell.host.platform.needs_open_volume(Operation::SearchStateFile);
        // FIX shows no script, but it refers to the runbook after a clearing anyway.
        let is_short = !start.run.iter().any(Command::is_script);
        let can_chain = !start.run.is_empty() && (is_short || expected == ExpectedState::Cleared);
        if let Some(tests) = expected.tests(shell).filter(|_| can_chain && !is_on_volume) {
            let commands = [&tests[..], &start.run[..], &[Command::complete("echo done")]].concat();
            let text = format!(
                "{} Unless the command prints 'done', the node has changed since the evidence ends, or the start has failed.",
                start.text
            );
            let run = match is_short {
                true => Command::chain(&commands),
                false => Command::script(&Vec::from_iter(commands.into_iter().map(Line::Run))),
            };
            return vec![Step { text, run: vec![run], ..start }];
        }

        let start = Step { start_guard: Some(StartGuard::None), ..start };
        // Kubernetes starts the server again and again, so a pod that `collect` has seen gains nothing from the test.
        if is_on_volume && (node.has_current_evidence() || expected == ExpectedState::Cleared) {
            return vec![start];
        }
        let test = Step::new(start.stage, Action::Inspect, "Check that grastate.dat is as expected.");
        vec![test.on_node(role_of(node), node).asking(shell, Question::HasState(expected)), start]
    }

    /// Adds to the `checked` start the ways to do the `plain` one without our program.
    fn offer_start_by_ist(self, checked: Step, plain: Step, node: &Node, member: Option<&NodeId>) -> Step {
        let plain = Step { start_guard: Some(StartGuard::IstTest), ..plain };
        let by_ist = [self.test_for_ist(node, member), vec![plain.clone()]].concat();
        let step =
            checked.unless("If galera-rca is not installed there, start the node only if it will join by IST:", by_ist);

        let clearing = self.clear_unproven_data(&plain, node);
        if clearing.is_empty() {
            return step;
        }
        let cleared = StartGuard::StateFile(ExpectedState::Cleared);
        let steps = [clearing, self.guarded_start(plain, node, cleared, member, None)].concat();
        step.unless(
            "If the check or that test refuses because of the data, and you cannot collect, save it first:",
            steps,
        )
    }

    /// Returns the stop of a server that may be running or may be started automatically.
    pub(crate) fn keep_stopped(self, node: &Node) -> Option<Step> {
        let platform = self.shell(&node.id).host.platform;
        let may_run = node.condition != Condition::Down || self.has_stateful_set() || platform.restarts_servers();
        let stop = || self.stop_or_kill(node, Rejoin, ", so that its position can be read");
        (may_run && self.state.has_evidence_of(node)).then(stop)
    }

    /// Returns the steps that read the range of the gcache on `member`, and fail unless `node` will join by IST.
    fn test_for_ist(self, node: &Node, member: Option<&NodeId>) -> Vec<Step> {
        let members = Vec::from_iter(member.cloned());
        let query = Step::new(Rejoin, Action::Inspect, "Read the values for the next command.")
            .on(NodeRole::Member, &members)
            .running([self.shell_of_first(&members).sql(CACHE_QUERY)], Risk::None);

        let text =
            "Check that the node will join by IST, which erases nothing. The result holds only for a short time.";
        let test = Step::new(Rejoin, Action::Inspect, text).on_node(role_of(node), node);
        vec![query, test.asking(&self.shell(&node.id), Question::JoinsByIst)]
    }

    /// Returns the steps that save and clear data about which nothing is proven, before `start`. There are none if the
    /// evidence is not from that node, or if no primary component could give it an SST.
    fn clear_unproven_data(self, start: &Step, node: &Node) -> Vec<Step> {
        if start.precondition != Precondition::PrimaryComponent || !self.state.has_evidence_of(node) {
            return Vec::new();
        }

        let unique = UniqueData { origin: Origin::Fault, is_contested: false, side: Side::NotKept, table: None };
        let suspect = Node { unique: Some(unique), ..node.clone() };
        let mut steps = Vec::from_iter(self.check_layout(&suspect, Rejoin));
        if node.condition != Condition::Down {
            steps.push(self.stop_or_kill(node, Rejoin, ""));
        }
        steps.extend(self.clear_data(&suspect, false));
        steps
    }

    /// Returns the guards that fail unless each of `peers` is stopped, for the bootstrap that `shell` is for. A server that
    /// waits in its start would join at once, and an SST could replace its data.
    pub(super) fn require_stopped_peers(self, shell: &Shell, peers: &[&Node], own_port: Option<u16>) -> Vec<Line> {
        let platform = &shell.host.platform;
        if shell.supports(Operation::RequireClosedPorts) {
            let addresses: Option<Vec<String>> = peers.iter().map(|peer| group_address(peer)).collect();
            return match addresses.filter(|_| !self.state.may_have_unnamed_peers) {
                Some(addresses) if addresses.is_empty() => Vec::new(),
                addresses => require_closed_ports(shell, addresses, own_port),
            };
        }

        // The earlier steps have stopped a StatefulSet as a whole, and have checked the containers on other hosts.
        let mut lines = Vec::new();
        for peer in peers.iter().filter(|_| !platform.is_remote && !self.has_stateful_set()) {
            let tests = self.shell(&peer.id).commands(Operation::RequireStopped).into_iter();
            let condition = "the other containers must be stopped";
            let known = tests.filter(Command::is_complete);
            lines.extend(known.map(|test| Line::Require { test, condition: condition.to_owned() }));
        }
        lines
    }
}

/// Returns the guards that fail unless each of the `addresses` refuses a connection, and nobody connects to the node's own
/// group port. Without addresses, a person inserts them.
pub(crate) fn require_closed_ports(shell: &Shell, addresses: Option<Vec<String>>, own_port: Option<u16>) -> Vec<Line> {
    let words = addresses.map_or("$(echo {peers})".to_owned(), |addresses| addresses.join(" "));
    let family = if words.contains('[') { "TCP6" } else { "TCP" };
    let listener = format!("{family}-LISTEN:{}", own_port.unwrap_or(DEFAULT_GROUP_PORT));

    // A firewall can refuse the connection in place of a server that waits, but that server keeps dialing this node.
    let guards = [
        (Operation::RequireClosedPorts, words, "each other node must refuse a connection to its group port"),
        (Operation::RequireNoConnection, listener, "no other node may be trying to connect to this one"),
    ];
    let mut lines = Vec::new();
    for (operation, arguments, condition) in guards {
        let tests = shell.commands_with(operation, &arguments, CommandValues::new());
        lines.extend(tests.into_iter().map(|test| Line::Require { test, condition: condition.to_owned() }));
    }
    lines
}

/// Returns the host and port at which a node listens for group communication, as a shell word.
fn group_address(node: &Node) -> Option<String> {
    let by_name = || (!node.has_placeholder_name).then_some(node.id.name());
    let host = node.address.as_deref().or_else(by_name)?.trim_matches(['[', ']']);
    let port = node.group_port.unwrap_or(DEFAULT_GROUP_PORT);
    let address = if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
    shell_word(&address, CaptureType::Host)
}

/// Returns the command of [`StartGuard::OwnCheck`].
fn check_before_start(shell: &Shell, without: &[NodeId]) -> Vec<Command> {
    let names = without.iter().filter_map(|id| shell_word(id.name(), CaptureType::Host));
    let options = String::from_iter(names.map(|name| format!(" --without {name}")));
    shell.commands_with(Operation::CheckBeforeStart, &options, CommandValues::new())
}

impl ExpectedState {
    /// Returns the commands that fail unless `grastate.dat` is readable and as expected, all tables are replicated, and
    /// the server has not run since.
    pub(crate) fn tests(&self, shell: &Shell) -> Option<Vec<Command>> {
        let run = |operation, arguments: &str| shell.commands_with(operation, arguments, CommandValues::new()).pop();
        let Self::Member { uuid, may_be_marked_safe, may_lack_state, may_have_local_rows, unused_since } = self else {
            return Some(vec![run(Operation::TestStateFile, r#"test ! -s "$0""#)?]);
        };

        let uuid = uuid.as_deref().and_then(|uuid| shell_word(abbreviate_uuid(uuid), CaptureType::Uuid));
        let flag = if *may_be_marked_safe { "" } else { ".*bootstrap: 0" };
        // With -z, the pattern spans the lines of the file.
        let state = format!("{}{flag}", uuid.as_deref().unwrap_or("0*[1-9a-f]"));
        let (operation, arguments) = if *may_lack_state {
            (Operation::TestStateFile, format!(r#"test ! -s "$0" || grep -qzE "00000000-|{state}" "$0""#))
        } else {
            (Operation::SearchStateFile, format!("-qz 'uuid: *{state}'"))
        };

        let mut lines = shell.lines(operation, &arguments, CommandValues::new());
        if lines.is_empty() {
            return None;
        }
        if *may_have_local_rows {
            let mut of_tables = shell.lines(Operation::RequireReplicatedTables, "", CommandValues::new());
            // One lookup of the data directory serves both tests.
            of_tables.retain(|line| !lines.contains(line));
            lines.extend(of_tables);
        }

        let since = unused_since.filter(|_| shell.host.platform.manager.is_none()).map(journal_time);
        let of_journal = since.and_then(|since| run(Operation::RequireNoLaterStart, &since));
        Some(Command::from_lines(&lines).into_iter().chain(of_journal).collect())
    }
}

/// Returns a time as a shell word for `journalctl`, which reads one without a zone as the local time of its host.
fn journal_time(time: Timestamp) -> String {
    let zone = if time.offset.is_some() { " UTC" } else { "" };
    format!("'{}{zone}'", time.utc_or_local().format("%F %T"))
}

/// Returns the command that prints `IST` if the stopped node will join by IST. A person inserts the values of a member.
pub(crate) fn ist_test(shell: &Shell) -> Option<Command> {
    let run = |operation, arguments| shell.commands_with(operation, arguments, CommandValues::new());
    let fill = |template| Command::fill(template, &CommandValues::new());

    let position = if starts_at_recovered_position(shell) {
        Command::joined(
            &[run(Operation::PrintRecoveredPosition, "").pop()?, fill("grep {wsrep_cluster_state_uuid}")],
            " | ",
        )
    } else {
        run(Operation::SearchStateFile, "seqno").pop()?
    };

    let mut commands = vec![fill("first={wsrep_local_cached_downto}"), fill("last={wsrep_last_committed}")];
    commands.extend(run(Operation::RequireStopped, ""));
    commands.extend(run(Operation::SearchStateFile, "-qz 'uuid: *{wsrep_cluster_state_uuid}.*bootstrap: 0'"));
    commands.push(position.between("seqno=$( ", " | sed 's/.*: *//')"));
    commands.push(Command::complete(IS_IN_CACHE));
    Some(Command::chain(&commands).between("( ", " && echo IST )"))
}

/// Returns whether the next start gets the position from a recovery. Otherwise it has only the seqno in `grastate.dat`.
fn starts_at_recovered_position(shell: &Shell) -> bool {
    let platform = &shell.host.platform;
    shell.can_pass_position() || (platform.recovers_position() && platform.manager != Some(Manager::Unknown))
}
