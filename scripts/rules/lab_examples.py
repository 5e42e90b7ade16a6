#!/usr/bin/env python3
"""Adds a lab example to each rule that matches in the given logs and has none yet.

    scripts/rules/lab_examples.py target/tmp/reproductions/*

Each directory holds the unedited logs (*.log, *.err) of one real cluster from our own lab. A cause or symptom counts only
if its threshold and requirements are met. A log whose versions are unknown is skipped.
Review the diff: a rule that matches for the wrong reason needs a fix, not an example.
"""
import argparse
import json
import pathlib
import re
import subprocess

import rule_files

FINDING = re.compile(r"^\[info\] rule (\S+) at (\S+):(\d+) matched ", re.M)
SERVER_VERSION = re.compile(r"(?:Starting MariaDB |\(mysqld |\(server |Version: '|mariadbd +Ver )(\d+\.\d+\.\d+)")
PROVIDER_VERSION = re.compile(r"wsrep_load\(\): Galera (?:26\.)?(4\.\d+)")


def log_files(directory):
    return sorted(path for path in pathlib.Path(directory).rglob("*") if path.suffix in (".log", ".err"))


def read_lines(path):
    return pathlib.Path(path).read_bytes().decode(errors="replace").split("\n")


def versions_at(path, index):
    """Returns the versions of the server that logged a line, or None if they are unknown."""
    # The reproduction harness records the version, because a server that fails early does not log it.
    recorded = pathlib.Path(path).with_name("version.txt")
    lines = read_lines(path) + (read_lines(recorded) if recorded.exists() else [])
    # A process logs some lines before its version, so the nearest start may also be just below.
    ordered = lines[index:index + 5] + lines[index::-1] + lines[index:]
    server, provider = (next(filter(None, map(pattern.search, ordered)), None) for pattern in (SERVER_VERSION, PROVIDER_VERSION))
    return server and f"MariaDB {server[1]}" + (f", Galera 26.{provider[1]}" if provider else "")


def find_findings(program, directory):
    """Returns the rule, file and line index of each finding in the logs of one cluster."""
    trace = subprocess.run([program, "-v", "--format", "json", *log_files(directory)], capture_output=True, text=True).stderr
    return [(rule, path, int(line) - 1) for rule, path, line in FINDING.findall(trace)]


def find_counted(program, rules, directories):
    """Works like find_findings for benign and context rules, which `-v` does not trace."""
    places = {}
    for path in (path for directory in directories for path in log_files(directory)):
        for index, line in enumerate(read_lines(path)):
            places.setdefault(re.sub(r"[0-9a-f-]{8,}|\d+| +", "", line), (line, path, index))
    by_text = {line.strip(): (path, index) for line, path, index in places.values()}
    found, texts = [], list(by_text)
    for start in range(0, len(texts), 100):
        batch = "\n".join(texts[start:start + 100])
        output = subprocess.run([program, "explain", "--json", "-"], input=batch, capture_output=True, text=True).stdout
        for message in json.loads(output)["messages"]:
            for meaning in message["meanings"]:
                rule = rules.get(meaning["rule"])
                if rule and rule["role"] in ("benign", "context") and not meaning["needs_more"] and message["text"] in by_text:
                    found.append((meaning["rule"], *by_text[message["text"]]))
    return found


def add_example(rule, versions, log, note=None):
    """Inserts a lab example after the rule's other examples."""
    quoted = f"'''{log}'''" if "'''" not in log and log.replace("\t", "").isprintable() else json.dumps(log, ensure_ascii=False)
    example = f'[[example]]\norigin.lab = "{versions}"\n' + (f"note = {json.dumps(note)}\n" if note else "") + f"log = {quoted}\n"
    text = rule["path"].read_text()
    later = re.search(r"^\[\[counter_example\]\]", text, re.M)
    rule["path"].write_text(text[:later.start()] + example + "\n" + text[later.start():] if later else text + "\n" + example)


def add_examples(rules, findings, note=None):
    for name, path, index in findings:
        rule = rules.get(name)
        if not rule or rule_files.has_origin(rule, "lab"):
            continue
        if versions := versions_at(path, index):
            add_example(rule, versions, read_lines(path)[index].rstrip(), note)
            rule["example"].append({"origin": {"lab": versions}})
            print(f"{name}: {path}:{index + 1}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("directories", nargs="+", metavar="DIR")
    parser.add_argument("--bin", default=rule_files.ROOT / "target/debug/galera-rca")
    parser.add_argument("--note", help="the note of the new examples")
    options = parser.parse_args()
    rules = rule_files.read_rules()
    findings = [finding for directory in options.directories for finding in find_findings(options.bin, directory)]
    # A directory that is named after a rule has the best example of that rule.
    findings.sort(key=lambda finding: pathlib.Path(finding[1]).parent.name != finding[0])
    add_examples(rules, findings + find_counted(options.bin, rules, options.directories), options.note)


if __name__ == "__main__":
    main()
