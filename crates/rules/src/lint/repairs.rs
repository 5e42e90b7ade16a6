//! Only the planner starts, stops, restarts, bootstraps or empties a server, so no repair may do that.
//!
//! The safety check of a plan sees typed steps. It cannot see a restart inside a sentence or a command of a rule, and such
//! a restart can end in an SST that replaces the only copy of some data.

use std::sync::LazyLock;

use regex::Regex;

use super::diagnostic::FileDiagnostics;
use crate::schema::Remedy;

const DECLARE_INSTEAD: &str = "only the planner starts, stops, bootstraps or empties a server: declare the need with \
                               then = \"restart\", offline = true, or a kind such as \"rebuild\"";

fn compile(expression: &str) -> Regex {
    Regex::new(&format!("(?ix){expression}")).expect("a valid expression")
}

/// The end of a sentence, or of a part of it that has its own verb.
static CLAUSE_END: LazyLock<Regex> = LazyLock::new(|| compile(r"[.,;:]\s | \s(?:and|then|but)\s | \("));

static PROHIBITION: LazyLock<Regex> = LazyLock::new(|| compile(r"^(?:do\ not|never|before|without)\b"));

static LEAD_IN: LazyLock<Regex> = LazyLock::new(|| {
    compile(
        r"^(?:(?:and|but|or|so|then|first|now|also|just|simply|please|finally|gracefully|you\ (?:must|can|should))\ )*",
    )
});

/// Verbs that are taken to concern a server, unless [`OTHER_OBJECT`] follows.
static OPERATING_VERB: LazyLock<Regex> = LazyLock::new(|| {
    compile(r"^(?:(?:re-?)?start|stop|shut|bootstrap|reboot|rejoin|resync|bounce|wipe|scale)(?:\ |\.?$)")
});

static OTHER_OBJECT: LazyLock<Regex> = LazyLock::new(|| {
    compile(
        r"^(?:(?:the|any|all|one|other|this|that)\ )*
          (?:replica|slave|client|application|write|sending|using|backup|job|workload|transfer|program|daemon|timeout
            |process\ that\ is\ listening)",
    )
});

/// Verbs that have many harmless objects, with the objects that make them an operation on a server.
static OPERATION_ON_SERVER: LazyLock<Regex> = LazyLock::new(|| {
    compile(
        r"^(?:kill|terminate|rebuild|recreate|delete)\ (?:(?:the|this|that|each|every|all|its|other)\ )*
            (?:\{(?:node|joiner|donor|peer|member)|(?:node|server|member|joiner|donor|pod|container|mariadbd|mysqld)s?(?:\ |\.?$))
          | ^(?:do|perform|force|trigger)\ an?\ (?:\w+\ )?(?:restart|shutdown|bootstrap|SST)
          | ^let\ .*\ rejoin",
    )
});

static EMPTIES_DATA: LazyLock<Regex> = LazyLock::new(|| {
    compile(
        r"^empty\  | ^(?:delete|remove|clear|erase)\ (?:(?:the|its|all|files\ in|contents\ of|everything\ in)\ )*
            (?:data\ directory|\{?datadir|grastate)
          | ^(?:move|rename)\ (?:\S+\ ){0,3}(?:data\ directory|\{?datadir|grastate).*\ aside",
    )
});

static OPERATING_COMMAND: LazyLock<Regex> = LazyLock::new(|| {
    compile(
        r"\bsystemctl\ (?:-\S+\ )*(?:\S*start|stop|kill)\b | \bservice\ \S+\ (?:\S*start|stop|bootstrap)\b
          | (?:^|(?:sudo|run|use|&&)\ )`?galera_new_cluster | pc\.bootstrap\ ?= | admin\b.*\ shutdown\b
          | \b(?:docker|podman)(?:\ compose)?\ (?:start|restart|kill|rm|up|down|stop\ (?:-t\ \d|[^-]))
          | \bkubectl\ (?:delete|scale|rollout\ restart) | \bpcs\ resource\ (?:restart|enable|disable|ban|clear)
          | \b(?:pkill|killall)\ .*(?:mariadbd|mysqld) | \b(?:rm|mv)\ .*(?:\{datadir|/var/lib/mysql|grastate)",
    )
});

/// A command that changes packages. Their scripts restart the server if its own package is among them.
static PACKAGE_COMMAND: LazyLock<Regex> = LazyLock::new(|| {
    compile(
        r"\b(?:apt|apt-get|dnf|yum|zypper)\ (?:-\S+\ )*(?:(?:re)?install|\S*upgrade|update|downgrade|remove|purge)\b
          | \bdpkg\ (?:-[irP]|--configure)\b | \brpm\ -[iUe]",
    )
});

/// A redirection that empties a file of the node before the command has produced its new content.
static TRUNCATES_FILE: LazyLock<Regex> = LazyLock::new(|| compile(r"(?:[^>]>\ ?|\btee\ )(?:\{|/etc|/var)"));

fn without_lead_in(clause: &str) -> &str {
    &clause[LEAD_IN.find(clause).map_or(0, |lead_in| lead_in.end())..]
}

/// Returns the clauses of `text` that can be instructions, each beginning with its verb.
fn instructions(text: &str) -> Vec<&str> {
    let mut clauses = Vec::new();
    for clause in CLAUSE_END.split(text).map(without_lead_in) {
        // "Do not stop or restart it" forbids both.
        if !PROHIBITION.is_match(clause) {
            clauses.extend(clause.split(" or ").map(without_lead_in));
        }
    }
    clauses
}

/// Returns the first clause of `text` that tells a person to start, stop, restart, bootstrap or empty a server.
///
/// This recognizes imperative English and the usual commands. It guards against mistakes, and not against a rule that
/// is written to evade it.
pub fn find_server_operation(text: &str) -> Option<&str> {
    instructions(text).into_iter().find(|clause| {
        let object = OPERATING_VERB.find(clause).map(|verb| &clause[verb.end()..]);
        object.is_some_and(|object| !OTHER_OBJECT.is_match(object))
            || [&OPERATION_ON_SERVER, &EMPTIES_DATA, &OPERATING_COMMAND].iter().any(|pattern| pattern.is_match(clause))
    })
}

/// Lints the remedies in the array at `key_path`.
pub(super) fn check_remedies(output: &mut FileDiagnostics, key_path: &str, remedies: &[Remedy]) {
    for (index, remedy) in remedies.iter().enumerate() {
        check_remedy(output, &format!("{key_path}.{index}"), remedy);
    }
}

/// Lints the text and the commands of the remedy at `key_path`.
pub(super) fn check_remedy(output: &mut FileDiagnostics, key_path: &str, remedy: &Remedy) {
    // Such a step may name what the planner will do, but must not say how to discard data without it.
    let operation = match remedy.kind.is_left_to_planner(remedy.risk) {
        true => instructions(&remedy.step).into_iter().find(|clause| EMPTIES_DATA.is_match(clause)),
        false => find_server_operation(&remedy.step),
    };
    if let Some(clause) = operation {
        output.report(&format!("{key_path}.step"), clause, &format!("the step says '{clause}', but {DECLARE_INSTEAD}"));
    }
    for (key, commands) in [("run", &remedy.run), ("example", &remedy.example)] {
        for command in commands {
            check_command(output, &format!("{key_path}.{key}"), command);
        }
    }
}

/// Lints a command that carries out a repair.
pub(super) fn check_command(output: &mut FileDiagnostics, key_path: &str, command: &str) {
    if let Some(found) = OPERATING_COMMAND.find(command) {
        output.report(key_path, found.as_str(), DECLARE_INSTEAD);
    }
    if let Some(found) = PACKAGE_COMMAND.find(command) {
        let problem = "a package command can restart the server: declare the need with installs = \"NAME\"";
        output.report(key_path, found.as_str(), problem);
    }
    if let Some(found) = TRUNCATES_FILE.find(command) {
        let problem = "this empties the file before its new content exists: write a new file, and keep the old one";
        output.report(key_path, found.as_str(), problem);
    }
}

#[cfg(test)]
mod tests {
    use super::{PACKAGE_COMMAND, TRUNCATES_FILE, find_server_operation};

    #[test]
    fn operations_on_a_server_are_found() {
        for text in [
            "Add this line to the [galera] group and restart the node.",
            "Correct the path, then start it again.",
            "Correct the path and restart.",
            "Run REPAIR TABLE or stop the server.",
            "If it hangs, shut it down cleanly.",
            "Do not wait, but bootstrap {node}.",
            "After a change to the template, delete the pod.",
            "Move the incomplete data directory aside.",
            "Remove grastate.dat.",
            "Rebuild {node} from a member.",
            "Set the option, and perform a rolling restart.",
            "End the loop with sudo systemctl stop mariadb.",
        ] {
            assert!(find_server_operation(text).is_some(), "{text}");
        }
    }

    #[test]
    fn prohibitions_needs_and_other_objects_are_allowed() {
        for text in [
            "Do not stop or restart the server.",
            "Set the option. This needs a restart.",
            "Stop client writes, and rebuild the table.",
            "Fix the error and start the replica.",
            "Kill the session that holds the lock.",
        ] {
            assert_eq!(find_server_operation(text), None, "{text}");
        }
    }

    #[test]
    fn a_package_command_is_found() {
        for command in ["sudo apt-get -y install socat", "dnf upgrade galera-4", "sudo dpkg -i x.deb", "rpm -Uvh x"] {
            assert!(PACKAGE_COMMAND.is_match(command), "{command}");
        }
        assert!(!PACKAGE_COMMAND.is_match("rpm -q galera; dpkg -S /usr/bin/socat"));
    }

    #[test]
    fn a_redirection_onto_a_file_of_the_node_is_found() {
        assert!(TRUNCATES_FILE.is_match("cat node.pem intermediate.pem > {certificate}"));
        assert!(!TRUNCATES_FILE.is_match("cat intermediate.pem | sudo tee -a {certificate} > /dev/null"));
    }
}
