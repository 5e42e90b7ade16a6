//! The questions that a plan asks about a server, and the commands that answer them.

use galera_rca_log::parse::event::Gtid;
use galera_rca_rules::schema::CaptureType;
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::fill::CommandValues;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;
use galera_rca_text::quote::shell_word;

use crate::command::Command;
use crate::guard::Guard;
use crate::shell::Shell;
use crate::steps::ist_test;
use crate::{Action, ExpectedState, Outline, Postcondition, Step};

const STATUS_QUERY: &str =
    "SHOW STATUS WHERE Variable_name IN ('wsrep_cluster_status','wsrep_local_state_comment','wsrep_cluster_size')";

pub(crate) const PRIMARY_QUERY: &str = "SHOW STATUS LIKE 'wsrep_cluster_status'";

const POSITION_QUERY: &str = "SHOW STATUS WHERE Variable_name IN ('wsrep_cluster_status','wsrep_last_committed')";

const ACTIVE_UNIT: [&str; 3] = ["active", "activating", "deactivating"];

const ACTIVE_CONTAINER: [&str; 3] = ["running", "restarting", "paused"];

/// A statement about one server that a step tests. The safety check and FIX read it instead of the command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Question {
    /// The server is Synced in a primary component.
    IsSynced,
    /// The server is in a primary component. It may be a donor.
    IsPrimary,
    /// The server is in no primary component. It need not be running.
    IsNotPrimary,
    /// No server is in a primary component, apart from those on the `named` nodes.
    IsNoOtherPrimary {
        named: Vec<NodeId>,
    },
    /// The running servers of all nodes can reconnect without a conflict. Most nodes are in the only primary component,
    /// or else all running servers are: Primary together, non-Primary at one seqno, or still starting.
    CanServersReconnect {
        /// The only nodes on which a server may run without quorum. Another one may have reached their seqno with other writes.
        last_members: Vec<NodeId>,
    },
    /// `wsrep_cluster_address` has no data node besides the `named` ones.
    HasNoOtherNode {
        named: Vec<NodeId>,
    },
    /// No node but the one that a person has chosen for a bootstrap has `safe_to_bootstrap: 1`.
    IsOnlyChosenMarked,
    /// The server runs without quorum.
    IsNonPrimary {
        /// The value that `wsrep_last_committed` must have, if it is known.
        seqno: Option<i64>,
    },
    IsStopped,
    /// The last primary view of the node had other members, or it has no state. The provider sets `safe_to_bootstrap` in
    /// a view with one member, and clears it in any other (`process_prim_conf_change` in `galera/src/replicator_smm.cpp`).
    HasNotRunAlone,
    /// `grastate.dat` is as the evidence or the plan left it.
    HasState(ExpectedState),
    /// The stopped server has the state UUID of the cluster, has not run alone, and its seqno is in the gcache of a member.
    JoinsByIst,
    /// A recovery prints the position of the stopped server, which a person then compares with the others.
    HasPosition,
    /// The data of the stopped server has this state UUID, and ends at this seqno or before.
    IsNotAheadOf(Gtid),
    /// A recovery of the stopped server prints this position.
    IsAtRecoveredPosition(Gtid),
    /// `grastate.dat` has this seqno.
    IsAtSavedSeqno {
        seqno: i64,
        /// Whether -1 passes too, because a start that fails resets the seqno without changing the data.
        may_be_reset: bool,
    },
}

impl Question {
    /// Returns whether the question is put to every host of the cluster, whether or not the evidence names it.
    pub fn is_about_all_nodes(&self) -> bool {
        matches!(
            self,
            Self::IsNoOtherPrimary { .. }
                | Self::CanServersReconnect { .. }
                | Self::HasNoOtherNode { .. }
                | Self::IsOnlyChosenMarked
        )
    }

    /// Returns the operation that reads the files of the node, if the answer is in them.
    fn operation(&self) -> Option<Operation> {
        match self {
            Self::IsSynced
            | Self::IsPrimary
            | Self::IsNotPrimary
            | Self::IsNoOtherPrimary { .. }
            | Self::CanServersReconnect { .. }
            | Self::HasNoOtherNode { .. }
            | Self::IsNonPrimary { .. }
            | Self::IsStopped => None,
            Self::HasNotRunAlone | Self::IsOnlyChosenMarked => Some(Operation::RequireNotAlone),
            Self::HasState(_) | Self::JoinsByIst => Some(Operation::SearchStateFile),
            Self::IsAtSavedSeqno { .. } => Some(Operation::PrintSavedSeqno),
            Self::HasPosition | Self::IsNotAheadOf(_) | Self::IsAtRecoveredPosition(_) => {
                Some(Operation::PrintRecoveredPosition)
            }
        }
    }

    /// Returns the clause with which FIX requires the answer yes; see [`Outline::Safeguard`].
    fn clause(&self) -> &'static str {
        match self {
            Self::IsSynced | Self::IsPrimary => "{nodes} {is} Primary",
            Self::IsNotPrimary | Self::IsNoOtherPrimary { .. } => "{nodes} {is} not Primary",
            Self::IsNonPrimary { .. } => "the status is still non-Primary on {nodes}",
            Self::CanServersReconnect { .. } => "the running servers can reconnect without a conflict",
            Self::HasNoOtherNode { .. } => "wsrep_cluster_address lists no further data node",
            Self::IsStopped => "{nodes} {is} stopped",
            Self::HasNotRunAlone | Self::IsOnlyChosenMarked => "{nodes} {has} not run alone (safe_to_bootstrap: 0)",
            Self::HasState(_) => "grastate.dat is as expected on {nodes}",
            Self::JoinsByIst => "{nodes} will join by IST",
            Self::HasPosition => "a recovery prints the position of {nodes}",
            Self::IsNotAheadOf(_) => "a recovery finds no later writes on {nodes}",
            Self::IsAtRecoveredPosition(_) | Self::IsAtSavedSeqno { .. } => "the data is unchanged on {nodes}",
        }
    }

    /// Returns the seqno that FIX shows after the name of the node, if the question has one.
    pub(crate) fn seqno(&self) -> Option<i64> {
        match self {
            Self::IsNotAheadOf(position) | Self::IsAtRecoveredPosition(position) => Some(position.seqno),
            Self::IsAtSavedSeqno { seqno, .. } => Some(*seqno),
            Self::IsNonPrimary { seqno } => *seqno,
            _ => None,
        }
    }

    /// Returns the output that means yes, as a clause.
    fn describe_answer(&self) -> String {
        match self {
            Self::IsSynced => "the status is Primary and Synced".to_owned(),
            Self::IsPrimary => "the status is Primary".to_owned(),
            Self::IsNotPrimary | Self::IsNoOtherPrimary { .. } => {
                "the status is not Primary, or the server does not answer".to_owned()
            }
            Self::IsNonPrimary { seqno: None } => "the status is non-Primary".to_owned(),
            Self::IsNonPrimary { seqno: Some(seqno) } => {
                format!("the status is non-Primary, and wsrep_last_committed is {seqno}")
            }
            Self::IsStopped => "the server is not running".to_owned(),
            Self::CanServersReconnect { last_members } => format!(
                "most nodes are in the only primary component, or all running servers are alike: Primary together, \
                 still starting, or non-Primary at one seqno on no other node than {}",
                format_name_list(last_members)
            ),
            Self::HasNoOtherNode { named } => format!("it lists no data node other than {}", format_name_list(named)),
            Self::HasNotRunAlone | Self::IsOnlyChosenMarked => "this prints 'unmarked'".to_owned(),
            Self::HasState(_) => "this prints 'unchanged'".to_owned(),
            Self::JoinsByIst => "this prints 'IST'".to_owned(),
            Self::HasPosition => String::new(),
            Self::IsNotAheadOf(_) => "this prints 'included'".to_owned(),
            Self::IsAtRecoveredPosition(position) => format!("it prints {position}"),
            Self::IsAtSavedSeqno { seqno, may_be_reset: false } => format!("it prints the seqno {seqno}"),
            Self::IsAtSavedSeqno { seqno, may_be_reset: true } => format!("it prints the seqno {seqno} or -1"),
        }
    }

    /// Returns the command that answers the question on a node, or `None` if a person must find the answer.
    pub(crate) fn test(&self, shell: &Shell) -> Option<Postcondition> {
        let read = |arguments: &str| shell.commands_with(self.operation()?, arguments, CommandValues::new()).pop();

        let (run, expected_words, forbidden_words) = match self {
            Self::IsSynced => (shell.sql(STATUS_QUERY), words(&["Primary", "Synced"]), Vec::new()),
            Self::IsPrimary => (shell.sql(PRIMARY_QUERY), words(&["Primary"]), Vec::new()),
            Self::IsNotPrimary | Self::IsNoOtherPrimary { .. } => {
                (shell.sql(STATUS_QUERY), Vec::new(), words(&["Primary"]))
            }
            Self::IsNonPrimary { seqno } => {
                let mut expected = words(&["non-Primary"]);
                expected.extend(seqno.map(|seqno| seqno.to_string()));
                (shell.sql(POSITION_QUERY), expected, Vec::new())
            }
            Self::IsStopped => (shell.commands(Operation::IsActive).pop()?, Vec::new(), running_states(shell)),
            Self::HasNotRunAlone | Self::IsOnlyChosenMarked => {
                (read("")?.between("", " && echo unmarked"), words(&["unmarked"]), Vec::new())
            }
            Self::HasState(expected) => (
                Command::chain(&expected.tests(shell)?).between("", " && echo unchanged"),
                words(&["unchanged"]),
                Vec::new(),
            ),
            Self::JoinsByIst => (ist_test(shell)?, words(&["IST"]), Vec::new()),
            Self::HasPosition | Self::CanServersReconnect { .. } | Self::HasNoOtherNode { .. } => return None,
            Self::IsNotAheadOf(limit) => (compare_with_limit(&read("")?, limit), words(&["included"]), Vec::new()),
            Self::IsAtRecoveredPosition(position) => (read("")?, vec![position.to_string()], Vec::new()),
            Self::IsAtSavedSeqno { seqno, may_be_reset } => {
                (read(&seqno_pattern(*seqno, *may_be_reset))?, words(&["seqno:"]), Vec::new())
            }
        };
        Some(Postcondition { run, expected_words, forbidden_words })
    }
}

/// Returns the regular expression for the values that answer [`Question::IsAtSavedSeqno`] with yes.
pub(crate) fn seqno_pattern(seqno: i64, may_be_reset: bool) -> String {
    if may_be_reset { format!("({seqno}|-1)") } else { seqno.to_string() }
}

fn words(words: &[&str]) -> Vec<String> {
    words.iter().map(|word| (*word).to_owned()).collect()
}

/// Returns the states of the node's unit or container in which its server may be running.
fn running_states(shell: &Shell) -> Vec<String> {
    if shell.is_host() {
        words(&ACTIVE_UNIT)
    } else if shell.host.platform.is_kolla() {
        words(&[ACTIVE_UNIT, ACTIVE_CONTAINER].concat())
    } else {
        words(&ACTIVE_CONTAINER)
    }
}

/// Returns a pipeline that prints `included` if the command `print_position` prints the state UUID of `limit`, with
/// its seqno or a lower one.
fn compare_with_limit(print_position: &Command, limit: &Gtid) -> Command {
    let Gtid { uuid, seqno } = limit;
    let uuid = shell_word(uuid, CaptureType::Uuid).unwrap_or_default();

    let select_seqno = format!(r#"awk -F': ?' '$2 == "{uuid}" {{ print $3 }}'"#);
    let compare = format!(r#"awk '{{ print }} /^[0-9]+$/ && $1 <= {seqno} {{ print "included" }}'"#);
    print_position.between("", &format!(" | {select_seqno} | {compare}"))
}

impl Step {
    /// Makes the step succeed only if the answer to `question` is yes, on the node that `shell` is for. An inspection
    /// of that kind protects a later step, so FIX shows it.
    pub(crate) fn asking(mut self, shell: &Shell, question: Question) -> Self {
        if self.action == Action::Inspect && self.outline == Outline::Omitted {
            self.outline = Outline::Safeguard(question.clause());
        }
        if let Some(operation) = question.operation() {
            self.needs_open_volume |= shell.host.platform.needs_open_volume(operation);
            self.runs_recovery |= operation == Operation::PrintRecoveredPosition;
        }

        let postcondition = question.test(shell);
        Self {
            check: question.describe_answer(),
            guard: Guard::of(&question, postcondition.as_ref(), shell).filter(|_| self.action == Action::Inspect),
            postcondition,
            question: Some(question),
            ..self
        }
    }
}
