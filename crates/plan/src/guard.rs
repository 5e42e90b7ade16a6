//! The form in which FIX shows a safeguard: a plain command, and the output that allows the next step.

use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::fill::CommandValues;

use crate::command::Command;
use crate::question::PRIMARY_QUERY;
use crate::shell::Shell;
use crate::{Postcondition, Question};

/// The number of characters of a state UUID that are enough to compare it by eye.
const SHOWN_UUID_CHARS: usize = 8;

/// A command that a person can read at a glance. It may refuse more often than the postcondition of its step, but never
/// less often.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Guard {
    pub run: Command,
    /// What the command must print, as the object of "expect". `{seqnos}` stands for the seqnos of the nodes.
    pub expected: String,
    /// Whether the command exits with an error on any other output, so that `&&` can join it to its action.
    pub is_self_checking: bool,
}

impl Guard {
    /// Returns the guard for `question`, whose exact `test` is used if there is no plainer command.
    pub(crate) fn of(question: &Question, test: Option<&Postcondition>, shell: &Shell) -> Option<Self> {
        let exact = || test.map(|test| test.run.clone());
        let recovery = || shell.commands(Operation::PrintRecoveredPosition).pop();
        let short = |uuid: &str| String::from_iter(uuid.chars().take(SHOWN_UUID_CHARS));

        let (run, expected) = match question {
            Question::IsSynced | Question::IsPrimary => (shell.sql(PRIMARY_QUERY), "Primary".to_owned()),
            Question::IsNotPrimary => (shell.sql(PRIMARY_QUERY), "non-Primary or no answer".to_owned()),
            Question::IsNonPrimary { seqno: None } => (shell.sql(PRIMARY_QUERY), "non-Primary".to_owned()),
            Question::IsNonPrimary { seqno: Some(_) } => (exact()?, "non-Primary, and {seqnos}".to_owned()),
            Question::IsStopped if shell.is_host() => (exact()?, "inactive or failed".to_owned()),
            Question::IsStopped => (exact()?, "a stopped server".to_owned()),
            Question::HasNotRunAlone => return Self::not_alone(shell, true),
            Question::HasPosition => return None,
            Question::IsNotAheadOf(limit) => (recovery()?, format!("{}… and at most {{seqnos}}", short(&limit.uuid))),
            Question::IsAtRecoveredPosition(position) => {
                (recovery()?, format!("{}… and {{seqnos}}", short(&position.uuid)))
            }
            Question::IsAtSavedSeqno { may_be_reset, .. } => {
                let expected = if *may_be_reset { "{seqnos}, or -1" } else { "{seqnos}" };
                (search_state_file(shell, "seqno")?, expected.to_owned())
            }
        };
        Some(Self { run, expected, is_self_checking: false })
    }

    /// Returns the guard for [`Question::HasNotRunAlone`]. It also refuses if `grastate.dat` is missing or empty. A node
    /// that `may_be_new` is marked as safe, but has the all-zero UUID.
    pub(crate) fn not_alone(shell: &Shell, may_be_new: bool) -> Option<Self> {
        let (pattern, expected) = match may_be_new {
            true => ("-E 'bootstrap: 0|00000000'", "a line of output"),
            false => ("'safe_to_bootstrap: 0'", "safe_to_bootstrap: 0"),
        };
        Some(Self { run: search_state_file(shell, pattern)?, expected: expected.to_owned(), is_self_checking: true })
    }
}

fn search_state_file(shell: &Shell, pattern: &str) -> Option<Command> {
    shell.commands_with(Operation::SearchStateFile, pattern, CommandValues::new()).pop()
}
