#!/usr/bin/env python3
"""Looks up the signatures that no example contains in the message strings of real packages.

Writes those that it finds to tests/signatures/packaged.tsv, and lists the others. The test suite::rule_table::signatures accepts a
signature only if an example matches it, that file lists it, or its match has a `source`.

A signature is found if one package contains all the literal parts of at least one of its alternatives. Downloads about
200 MB, unless --cache has the strings from an earlier run. Requires Python 3.11 and dpkg-deb.
"""
import argparse
import pathlib
import re
import subprocess
import tempfile
from re import _parser as regex_parser

import rule_files
from debian_packages import download_packages

SUITES = ["bookworm", "trixie", "bullseye"]
# The packages of each program whose messages can be in a server's log or journal.
PROGRAMS = {
    "mariadb": r"mariadb-((server|client)(-core)?(-10[.]5)?|backup)",
    "galera": r"galera(-arbitrator)?-4",
    "galera-3": r"galera(-arbitrator)?-3",
    "rsync": r"rsync",
    "socat": r"socat",
    "stunnel": r"stunnel4",
    "systemd": r"systemd|libsystemd-shared",
    "resource-agents": r"resource-agents",
}
OUTPUT = rule_files.ROOT / "tests/signatures/packaged.tsv"
# A printf conversion or a shell variable, either of which ends a literal part of a message.
ARGUMENT = re.compile(r"%[-#0-9.*`'lzhj]*[a-zA-Z]|\$\{?\w+\}?|\\n")
# What the logger adds to a message.
DECORATION = re.compile(r"\[(?:ERROR|Warning|WARNING|Note|INFO|WSREP|Galera|Server)\]|WSREP(?:_SST)?:|InnoDB[:\]]|\(FATAL\)|System error:|(?:Slave|Replica) SQL")
PUNCTUATION = " \t'\"`:;,.()[]\\"
# Shorter texts can occur in a binary by chance.
MIN_PART_LENGTH = 5
MIN_MESSAGE_LENGTH = 10
MAX_ALTERNATIVES = 64


def extract_strings(suite, cache):
    """Writes the literal parts of each program's strings to a file in `cache`, one per line."""
    with tempfile.TemporaryDirectory() as directory:
        directory = pathlib.Path(directory)
        packages = sorted(download_packages(suite, directory, f"^({'|'.join(PROGRAMS.values())})$"))
        for program, names in PROGRAMS.items():
            own = [package for package in packages if re.fullmatch(names, package.name.split("_")[0])]
            strings = set()
            for package in own:
                archive = subprocess.run(["dpkg-deb", "--fsys-tarfile", package], check=True, capture_output=True).stdout
                strings |= {text for text in re.findall(rb"[\t -~]{5,}", archive) if b" " in text}
            if own:
                version = re.search(r"_(?:\d%3a)?([\d.]+)", own[0].name)[1]
                parts = {part.strip(PUNCTUATION) for text in strings for part in ARGUMENT.split(text.decode())}
                (cache / suite).mkdir(parents=True, exist_ok=True)
                (cache / suite / f"{program} {version}").write_text("\n".join(sorted(parts)) + "\n")


def alternatives(pattern):
    """Returns the texts that a parsed regex can match, with a newline in place of each variable part."""
    texts = [""]
    for operator, argument in pattern:
        if operator.name == "LITERAL":
            endings = [chr(argument)]
        elif operator.name == "SUBPATTERN":
            # A named group captures an argument, which need not be in the same string.
            endings = alternatives(argument[3]) + (["\n"] if argument[0] else [])
        elif operator.name == "BRANCH":
            endings = [text for branch in argument[1] for text in alternatives(branch)]
        elif operator.name == "MAX_REPEAT" and argument[:2] == (0, 1):
            endings = ["", *alternatives(argument[2])]
        elif operator.name == "IN" and len(argument) == 2 and all(kind.name == "LITERAL" for kind, _ in argument):
            endings = [chr(character) for _, character in argument]
        else:
            endings = ["\n"]
        texts = list(dict.fromkeys(text + ending for text in texts for ending in endings))[:MAX_ALTERNATIVES]
    return texts


def contains(strings, text):
    """Returns whether the text is in one string, or is the end of one string followed by another such text."""
    text = text.strip(PUNCTUATION)
    if len(text) < MIN_PART_LENGTH or text in strings:
        return True
    for space in re.finditer(" ", text):
        head = text[:space.start()].strip(PUNCTUATION)
        if head not in strings:
            return False
        tail = text[space.end():].strip(PUNCTUATION)
        # Without a minimum length, any sentence could be assembled from single words.
        if len(head) >= MIN_MESSAGE_LENGTH and head + "\n" in strings and contains(strings, tail):
            return True
    return False


def find_package(texts, packages):
    """Returns the name of the first package that contains one of the texts, or None."""
    messages = [[part.strip(PUNCTUATION) for part in DECORATION.sub("\n", text).split("\n")] for text in texts]
    messages = [sorted(parts, key=len, reverse=True) for parts in messages if max(map(len, parts)) >= MIN_MESSAGE_LENGTH]
    for name, strings in packages.items():
        if any(all(contains(strings, part) for part in parts) for parts in messages):
            return name
    return None


def unexercised_signatures(rule):
    """Yields each text and regex that has no source and is in no example, with the texts that it can match."""
    lines = [line for example in rule["example"] for line in example["log"].splitlines()]
    for match in (match for match in rule["match"] if "source" not in match):
        for text in [match["text"]] if "text" in match else match.get("texts", []):
            if not any(text in line for line in lines):
                yield text, [text]
        if "regex" in match:
            regex = match["regex"].replace("(?<", "(?P<")
            if not any(re.search(regex.encode(), line.encode()) for line in lines):
                yield match["regex"], alternatives(regex_parser.parse(regex))


def read_packages(cache):
    for suite in SUITES:
        if not (cache / suite).exists():
            extract_strings(suite, cache)
    files = [path for program in PROGRAMS for suite in SUITES for path in (cache / suite).glob(f"{program} *")]
    return {path.name: path.read_text() for path in files}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cache", type=pathlib.Path, default=rule_files.ROOT / "target/package-strings")
    packages = read_packages(parser.parse_args().cache)
    rows, missing = [], 0
    for name, rule in sorted(rule_files.read_rules().items()):
        for signature, texts in unexercised_signatures(rule):
            if package := find_package(texts, packages):
                rows.append(f"{name}\t{signature}\t{package}\n")
            else:
                missing += 1
                print(f"{name}: {signature}")
    OUTPUT.write_text("# Generated by `scripts/rules/signatures.py`: rule, signature, and a package that contains it.\n" + "".join(rows))
    print(f"{len(rows)} signatures are in a package, and {missing} need an example or a source")
    return 1 if missing else 0


if __name__ == "__main__":
    raise SystemExit(main())
