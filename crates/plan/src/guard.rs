//! The form in which FIX shows a safeguard: a plain command, and the output that allows the next step.

use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::fill::CommandValues;

use crate::command::Command;
use crate::question::PRIMARY_QUERY;
use crate::shell::Shell;
use crate::{Postcondition, Question};

/// A command that a person can read at a glance. It may refuse more often than the postcondition of its step, but never
/// less often.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Guard {
    pub run: Command,
    /// What the command must print, as the object of "expect". `{seqnos}` stands for the seqnos of the nodes.
    pub expected: String,
}

impl Guard {
    /// Returns the guard for `question`, whose exact `test` is used if there is no plainer command.
    pub(crate) fn of(question: &Question, test: Option<&Postcondition>, shell: &Shell) -> Option<Self> {
        let exact = || test.map(|test| test.run.clone());
        let recovery = || shell.commands(Operation::PrintRecoveredPosition).pop();

        let (run, expected) = match question {
            Question::IsSynced | Question::IsPrimary => (shell.sql(PRIMARY_QUERY), "Primary".to_owned()),
            Question::IsNotPrimary | Question::IsNoOtherPrimary { .. } => {
                (shell.sql(PRIMARY_QUERY), "non-Primary or no answer".to_owned())
            }
            Question::IsNonPrimary { seqno: None } => (shell.sql(PRIMARY_QUERY), "non-Primary".to_owned()),
            Question::IsNonPrimary { seqno: Some(_) } => (exact()?, "non-Primary, and {seqnos}".to_owned()),
            Question::IsStopped if shell.is_host() => (exact()?, "inactive or failed".to_owned()),
            Question::IsStopped => (exact()?, "a stopped server".to_owned()),
            Question::HasNotRunAlone | Question::IsOnlyChosenMarked => {
                (search_state_file(shell, "bootstrap")?, "safe_to_bootstrap: 0".to_owned())
            }
            Question::HasState(_)
            | Question::JoinsByIst
            | Question::HasPosition
            | Question::CanServersReconnect { .. }
            | Question::HasNoOtherNode { .. } => {
                return None;
            }
            Question::IsNotAheadOf(limit) => {
                (recovery()?, format!("{}… and at most {{seqnos}}", abbreviate_uuid(&limit.uuid)))
            }
            Question::IsAtRecoveredPosition(position) => {
                (recovery()?, format!("{}… and {{seqnos}}", abbreviate_uuid(&position.uuid)))
            }
            Question::IsAtSavedSeqno { may_be_reset, .. } => {
                let expected = if *may_be_reset { "{seqnos}, or -1" } else { "{seqnos}" };
                (search_state_file(shell, "seqno")?, expected.to_owned())
            }
        };
        Some(Self { run, expected })
    }
}

/// Returns the first group of a state UUID, which is enough to tell two histories apart.
pub(crate) fn abbreviate_uuid(uuid: &str) -> &str {
    uuid.split('-').next().unwrap_or(uuid)
}

fn search_state_file(shell: &Shell, pattern: &str) -> Option<Command> {
    shell.commands_with(Operation::SearchStateFile, pattern, CommandValues::new()).pop()
}
