//! The facts about the limits and the threads of the running server.

use std::collections::BTreeMap;

use super::declaration::{Content, Fact, FactCommand, Privilege, Rows, Scope, row};
use super::unit::parse_property;
use super::{parse_number, parse_text};

/// The width of the column with the names in `/proc/PID/limits` (`fs/proc/base.c`).
const LIMIT_NAME_WIDTH: usize = 26;

pub(super) const FACTS: &[Fact] = &[
    Fact {
        name: "limit",
        commands: |scope| examine(scope, &["cat", "/proc/{id}/limits"], Privilege::Never),
        rows: |_, answers| answers[0].if_successful().map(limits),
        store: |facts, lines| facts.limits = lines.parse(parse_property),
        contents: |_| &[],
    },
    Fact {
        name: "open-files",
        commands: |scope| examine(scope, &["ls", "/proc/{id}/fd"], Privilege::IfDenied),
        rows: |_, answers| Some(vec![row([&answers[0].if_successful()?.lines().count().to_string()])]),
        store: |facts, lines| facts.open_files = lines.parse(parse_number),
        contents: |_| &[],
    },
    Fact {
        name: "wait-channel",
        commands: |scope| examine(scope, &["ps", "-L", "-o", "stat=,wchan:40=", "-p", "{id}"], Privilege::Preferred),
        rows: |_, answers| answers[0].if_successful().map(blocked_threads),
        store: |facts, lines| facts.wait_channels = lines.parse(parse_text),
        contents: |_| &[Content::WaitChannel],
    },
];

/// Returns the command with the ID of the server's process in place of `{id}`, if it runs.
fn examine(scope: &Scope, words: &[&str], privilege: Privilege) -> Vec<FactCommand> {
    let Some(id) = scope.process_id else { return Vec::new() };
    let argv = words.iter().map(|word| word.replace("{id}", &id.to_string())).collect();
    vec![FactCommand { argv, ..FactCommand::new(&[]).privileged(privilege) }]
}

/// Returns the soft limits in `/proc/PID/limits`, except for those that the kernel derives from the size of the memory.
fn limits(output: &str) -> Rows {
    let mut rows = Rows::new();
    for (name, values) in output.lines().skip(1).filter_map(|line| line.split_at_checked(LIMIT_NAME_WIDTH)) {
        let soft = values.split_whitespace().next().filter(|_| name.trim() != "Max pending signals");
        rows.extend(soft.map(|soft| row([name.trim(), soft])));
    }
    rows
}

/// Counts the threads in uninterruptible sleep by their wait channel, in the output of `ps -L -o stat=,wchan=`.
fn blocked_threads(output: &str) -> Rows {
    let mut counts = BTreeMap::<&str, usize>::new();
    for (state, channel) in output.lines().filter_map(|line| line.trim().split_once(' ')) {
        if state.starts_with('D') {
            *counts.entry(channel.trim()).or_default() += 1;
        }
    }
    counts.into_iter().map(|(channel, count)| row([channel, &count.to_string()])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_threads_in_uninterruptible_sleep_are_counted() {
        let output = "Ssl  do_poll\nDsl  percpu_rwsem_wait\nDsl  percpu_rwsem_wait\n";
        assert_eq!(blocked_threads(output), [row(["percpu_rwsem_wait", "2"])]);
    }
}
