//! Reads the command of a container or probe, and removes its secrets.
//!
//! A password can be anywhere in a shell script or a positional argument. Only options and known words are therefore
//! kept, and of a script only the words that the checks search for.

use crate::configuration::load::before_secret;

/// Stands for text that was removed.
const MASK: &str = "***";

const BOOTSTRAP_FLAG: &str = "--wsrep-new-cluster";

/// With this variable, the entrypoint of Bitnami's image bootstraps a cluster.
const BITNAMI_BOOTSTRAP: &str = "MARIADB_GALERA_CLUSTER_BOOTSTRAP";

/// The variable with which `mariadb-recovery` of Kolla-Ansible creates its container.
const KOLLA_BOOTSTRAP: &str = "BOOTSTRAP_ARGS=--wsrep-new-cluster";

/// Words that show that a script recovers the position before it starts the server.
const RECOVERY_WORDS: [&str; 3] = ["galera-recovery", "wsrep-recover", "wsrep-start-position"];

/// Words that show that a script only opens a TCP connection.
const PORT_TEST_WORDS: [&str; 2] = ["nc -z", "/dev/tcp/"];

/// Positional arguments that are not secret.
const PLAIN_WORDS: [&str; 9] =
    ["mariadbd", "mysqld", "mysqld_safe", "mariadbd-safe", "sh", "bash", "ping", "nc", "status"];

/// Returns a command without passwords. Each word keeps its position.
pub fn without_secrets(words: &[&str]) -> Vec<String> {
    let mut kept = Vec::new();
    for (index, word) in words.iter().enumerate() {
        let previous = index.checked_sub(1).map(|previous| words[previous]);
        let is_secret_value = previous.is_some_and(|option| {
            option == "-p" || (option.starts_with("--") && !option.contains('=') && before_secret(option).is_some())
        });
        let is_program = previous.is_none_or(|previous| previous == "CMD") && !word.contains('=');
        kept.push(match word.split_once('=') {
            _ if is_secret_value => MASK.to_owned(),
            Some((name, _)) if word.starts_with("--") && before_secret(word).is_some() => format!("{name}={MASK}"),
            _ if word.starts_with("--") => (*word).to_owned(),
            _ if word.contains(char::is_whitespace) => summarize_script(word),
            // The value of a short option, as in `-pPASSWORD`, follows its letter.
            _ if word.starts_with('-') && word.len() > 2 => word.chars().take(2).chain(MASK.chars()).collect(),
            _ if word.starts_with('-') || is_program || word.ends_with(".sh") || PLAIN_WORDS.contains(word) => {
                (*word).to_owned()
            }
            _ => MASK.to_owned(),
        });
    }
    kept
}

/// Reduces a shell script to the words that the checks search for. A script that decides whether to bootstrap does not
/// count as having the flag. Bitnami's chart sets its variable only if the release forces a bootstrap of one of the pods.
fn summarize_script(script: &str) -> String {
    let variable = script.split_whitespace().any(is_bitnami_bootstrap).then(|| format!("{BITNAMI_BOOTSTRAP}=yes"));
    let script = script.replace('_', "-");
    let is_conditional = script.split_whitespace().any(|word| ["if", "case", "&&", "||"].contains(&word));
    let flag = (!is_conditional).then_some(BOOTSTRAP_FLAG);
    let found = RECOVERY_WORDS.into_iter().chain(PORT_TEST_WORDS).chain(flag).filter(|word| script.contains(word));
    Vec::from_iter([MASK].into_iter().chain(found).chain(variable.as_deref())).join(" ")
}

/// Splits an argument such as `--log-bin=db` into the name of the option, with underscores, and its value if it has one.
pub(crate) fn split_option(word: &str) -> (String, Option<&str>) {
    let option = word.trim_start_matches('-');
    let (name, value) = option.split_once('=').map_or((option, None), |(name, value)| (name, Some(value)));
    (name.replace('-', "_"), value)
}

/// Returns the value if `word` sets the server option `name`, which is written with underscores.
pub fn option_value<'a>(word: &'a str, name: &str) -> Option<&'a str> {
    let (option, value) = split_option(word);
    value.filter(|_| word.starts_with("--") && option == name)
}

/// Returns whether a word of a command makes the server bootstrap a new cluster.
pub fn is_bootstrap_flag(word: &str) -> bool {
    word.split(' ').any(is_bootstrap_variable)
        || word.replace('_', "-").split(' ').any(|part| {
            let value = part.strip_prefix(BOOTSTRAP_FLAG).map(str::to_ascii_lowercase);
            matches!(value.as_deref(), Some("" | "=1" | "=on" | "=true"))
        })
}

/// Returns whether `assignment`, which is `NAME=VALUE`, makes an entrypoint bootstrap a new cluster.
pub(super) fn is_bootstrap_variable(assignment: &str) -> bool {
    assignment == KOLLA_BOOTSTRAP || is_bitnami_bootstrap(assignment)
}

fn is_bitnami_bootstrap(assignment: &str) -> bool {
    let Some((BITNAMI_BOOTSTRAP, value)) = assignment.split_once('=') else { return false };
    is_switched_on(value)
}

/// Returns whether `word` can be the name or the value of a pod's variable that forces a bootstrap.
pub(crate) fn is_part_of_bootstrap_variable(word: &str) -> bool {
    word == BITNAMI_BOOTSTRAP || is_switched_on(word)
}

fn is_switched_on(value: &str) -> bool {
    ["yes", "true", "1"].iter().any(|on| value.trim_matches(['"', '\'']).eq_ignore_ascii_case(on))
}

/// Returns whether a word of a command recovers the position or passes one to the server.
pub fn recovers_position(word: &str) -> bool {
    let word = word.replace('_', "-");
    RECOVERY_WORDS.iter().any(|known| word.contains(known))
}

/// Returns whether the command of a probe only opens a TCP connection.
pub(super) fn only_opens_port(words: &[String]) -> bool {
    let command = words.join(" ");
    PORT_TEST_WORDS.iter().any(|known| command.contains(known))
}
