//! Man pages and completions. Real shells and `man` get them in `packaging/check`.

use std::fs;

use regex::Regex;

use crate::support::{Sandbox, sample};

fn completed(sandbox: &Sandbox, line: &str) -> Vec<String> {
    let ran = sandbox.run(&["complete", "--", &format!("galera-rca {line}")]);
    assert_eq!(ran.code, 0, "{line}: {}", ran.err);
    ran.text().lines().filter_map(|line| line.split('\t').next()).map(str::to_owned).collect()
}

#[test]
fn each_option_of_each_command_is_in_its_page_and_completes() {
    let sandbox = Sandbox::new();
    assert_eq!(sandbox.run(&["manual", "man"]).code, 0);
    let [commands, options] =
        [r"(?m)^  ([a-z]+)  ", r"(?m)^  (?:-\w, |    )(--[a-z-]+)"].map(|form| Regex::new(form).expect("a form"));
    let (mut left, mut pages) = (vec![String::new()], 0);
    while let Some(command) = left.pop() {
        let help = sandbox.run(&command.split_whitespace().chain(["--help"]).collect::<Vec<_>>()).text();
        let page = fs::read_to_string(sandbox.path(&format!("man/galera-rca{}.1", command.replace(' ', "-"))));
        let (page, offered) =
            (page.expect(&command).replace(r"\-", "-"), completed(&sandbox, &format!("{command} --")));
        for option in options.captures_iter(&help).map(|found| found[1].to_owned()) {
            assert!(
                page.contains(&option) && offered.iter().any(|one| one.trim_end_matches('=') == option),
                "{command} {option}"
            );
        }
        let list = help.split("\n\n").find(|part| part.starts_with("Commands:")).unwrap_or_default();
        let inner = commands.captures_iter(list).filter(|found| &found[1] != "help");
        left.extend(inner.map(|found| format!("{command} {}", &found[1])));
        pages += 1;
    }
    assert_eq!(fs::read_dir(sandbox.path("man")).expect("a folder").count(), pages);
}

#[test]
fn logs_nodes_and_rules_complete() {
    let sandbox = Sandbox::new();
    sandbox.write("logs/my error.log", sample("tls-untrusted-ca/node1.log"));
    sandbox.write("logs/my \x1b[2J.log", "");
    for (line, word) in [
        ("timel", "timeline"),
        ("--color n", "never"),
        ("lo", "logs/"),
        (r"logs/my\ ", "logs/my error.log"),
        ("follow 'logs/my", "logs/my error.log"),
        ("--node db1=logs/", "db1=logs/my error.log"),
        ("--rules=l", "--rules=logs/"),
        ("timeline 'logs/my error.log' --only ", "node1"),
        ("rules show tls-peer-certificate-untr", "tls-peer-certificate-untrusted"),
        ("explain tls-peer-certificate-untr", "tls-peer-certificate-untrusted"),
        ("follow --exit-on stall-table-l", "stall-table-lock"),
        ("rules list --area tl", "tls"),
    ] {
        assert_eq!(completed(&sandbox, line), [word], "{line}");
    }
    for odd in ["\\", "# ", "-- -", "--since -3h -ä", "--=", "'\""] {
        completed(&sandbox, odd);
    }
}
