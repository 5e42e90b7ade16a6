#!/usr/bin/env python3
"""Writes the tables of the wording that redaction keeps.

- crates/bundle/src/redact/wording/words.txt: the words in the messages of the server and of the programs around it.
- crates/bundle/src/redact/wording/number_labels.txt: the two words that precede a number in those messages.
- crates/log/src/parse/sensitive/sql_errors.txt: the first three words of each SQL error.

The sources are the programs that are installed below each ROOT, the examples of the rules, and the recorded incidents.
`.ci/run live` installs the programs on this host, and further releases below /var/cache/galera-rca. Requires Python 3.11.
"""
import argparse
import collections
import pathlib
import re
import sys
import tarfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts/rules"))
import rule_files

SERVER_PROGRAMS = ["usr/sbin/mariadbd", "usr/bin/mariadb-backup", "usr/lib/galera/libgalera_smm.so", "usr/bin/garbd"]
OTHER_PROGRAMS = [
    "usr/bin/wsrep_sst_*", "usr/bin/mariadbd-safe", "usr/bin/galera_*", "usr/bin/mbstream", "usr/bin/mariadb-upgrade",
    "usr/bin/socat", "usr/bin/rsync", "usr/bin/stunnel4", "usr/lib/*/libssl.so.*", "usr/lib/*/libcrypto.so.*",
    "usr/lib/*/libc.so.6", "usr/lib/*/systemd/libsystemd-core-*.so", "usr/lib/ocf/resource.d/heartbeat/galera",
]
# The names that the tests and the examples give to their own nodes, accounts, schemas and tables.
INVENTED = {
    "acme", "alice", "alpha", "billing", "bob", "corp", "crm", "customer", "customers", "example", "invoices", "jane",
    "marker", "orders", "payroll", "people", "person", "prod", "shop", "stock", "zq",
}
ACCOUNT_VERBS = ["alter", "create", "drop", "rename"]
# The server's own notes about an event, and the errors that are not in its file of messages.
OTHER_OPENINGS = [
    "algorithm * is", "at line", "event execution failed", "handler error", "lock * is",
    *(f"operation {verb}" for verb in ACCOUNT_VERBS),
]
# A word of the recordings counts if this many have it, which a random identifier does not reach.
MIN_RECORDINGS = 3
# These precede the first word of any message, and so say nothing about a number.
PREFIX_WORDS = {"^", "note", "warning", "error", "info", "wsrep", "innodb", "sst", "mariadbd", "mysqld", "galera"}
# These precede a number in any sentence, and so count only after a known word.
FUNCTION_WORDS = {
    "a", "and", "as", "at", "by", "for", "from", "id", "in", "is", "no", "number", "of", "on", "or", "than", "the", "to",
    "value", "was", "with",
}

CONVERSION = re.compile(r"%[-#0-9.*`'lzhj]*[a-zA-Z]")
NUMERIC_CONVERSION = re.compile(r"%[-#0-9.*'lzhj]*([diu]|[xXp])")
QUOTED_ERROR = re.compile(r"(?:SQL[^:]*: Error '|Ignoring error '|Scheduler: \[\S*\] |on table [^;]+; )(.*?)(?:' on |, Error_code|$)")
TOKEN = re.compile(r"[A-Za-z0-9]+")
HEXADECIMAL = re.compile(r"(0x)?[0-9a-fA-F]+")
IDENTIFIER = re.compile(r"[0-9a-f]{8}-[0-9a-f]{4}(-[0-9a-f-]{22})?")
# The ID of a node in old releases can also consist of digits only.
SHORT_ID_LENGTH = 8
MIN_HEXADECIMAL_LENGTH = SHORT_ID_LENGTH + 1


def program_strings(roots, patterns):
    """Returns the strings of the programs that can be a message or a part of one."""
    strings = set()
    for path in {path.resolve() for root in roots for pattern in patterns for path in root.glob(pattern)}:
        for text in re.findall(rb"(?<=[\0\n])[\t -~]{4,}(?=[\0\n])", path.read_bytes()):
            # Machine code has many short runs of printable bytes.
            if re.search(rb"[a-z]{3}.* |[ /].*[a-z]{3}|^[A-Za-z]{2,}(_[A-Za-z0-9]+)+$", text) and not text.startswith(b"#"):
                strings.add(text.decode())
    return strings


def recordings():
    """Yields the lines of each recorded incident, without the files that have table definitions or certificates."""
    def is_read(name):
        return not name.endswith((".pem", ".toml", ".md", ".gz", ".zst", ".xz", "catalog.tsv", "commands.txt", "tls.json"))

    for directory in sorted(path.parent for base in ("tests", "samples") for path in (ROOT / base).rglob("incident.toml")):
        contents = []
        for path in filter(pathlib.Path.is_file, directory.rglob("*")):
            if ".tar." in path.name:
                with tarfile.open(path) as archive:
                    members = (member for member in archive if member.isfile() and is_read(member.name))
                    contents += [file.read() for member in members if (file := archive.extractfile(member))]
            elif is_read(path.name):
                contents.append(path.read_bytes())
        text = IDENTIFIER.sub("0", b"\n".join(contents).decode(errors="replace"))
        yield set(re.sub(r"\b[0-9]+\b", "0", text).splitlines())


def words_in(text):
    """Returns the runs of letters in the tokens that are no numbers, in lower case."""
    tokens = (token for token in set(TOKEN.findall(text)) if token.isalpha() or not HEXADECIMAL.fullmatch(token))
    return {run.lower() for token in tokens for run in re.findall("[A-Za-z]{2,}", token)}


def number_labels(line, words):
    """Yields the label of each number, as `wording/candidates.rs` computes it."""
    label = ["^", "^"]
    for token in TOKEN.findall(line):
        if token.isalpha():
            if token.lower() in words or len(token) == 1:
                label = [label[1], token.lower()]
            elif not HEXADECIMAL.fullmatch(token):
                label = [label[1], "?"]
        elif is_specific(*label):
            is_hexadecimal = HEXADECIMAL.fullmatch(token) and not token.isdigit()
            if is_hexadecimal and len(token) >= MIN_HEXADECIMAL_LENGTH:
                yield f"{label[0]} {label[1]} x"
            elif token[0].isdigit() or len(token) == SHORT_ID_LENGTH:
                yield f"{label[0]} {label[1]} 0"


def is_specific(first, second):
    """Returns whether two words say what kind of number follows."""
    if first in PREFIX_WORDS or first == "?":
        return second not in PREFIX_WORDS and second not in FUNCTION_WORDS and second != "?"
    return second != "?"


def error_openings(roots, examples):
    """Returns the first three words of each error, with `*` for an argument that has a word of its own."""
    openings = set(OTHER_OPENINGS)
    texts = [found[1] for line in examples for found in QUOTED_ERROR.finditer(line)]
    for path in (path for root in roots for path in root.glob("usr/share/m*/errmsg-utf8.txt")):
        texts += re.findall(r'^\s*eng +"(.*)"', path.read_text(errors="replace"), re.MULTILINE)
    for text in texts:
        text = re.sub(r"(?<![A-Za-z0-9])'[^']*'|`[^`]*`|%`[-.0-9]*s|%[-.0-9]*sQ", " ", text)
        words = re.findall("[a-z]+|[*]", CONVERSION.sub(" * ", NUMERIC_CONVERSION.sub("0", text)).lower())[:3]
        if len(words) - words.count("*") >= 2 and words[0] != "*":
            openings.add(" ".join(words))
    return openings


def write(path, lines):
    (ROOT / path).write_text("".join(f"{line}\n" for line in sorted(lines)))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("roots", metavar="ROOT", nargs="+", type=pathlib.Path)
    roots = parser.parse_args().roots
    lines = {line for rule in rule_files.read_rules().values() for example in rule["example"]
             for line in IDENTIFIER.sub("0", example.get("log", "")).splitlines()}
    write("crates/log/src/parse/sensitive/sql_errors.txt", error_openings(roots, lines))

    messages = program_strings(roots, SERVER_PROGRAMS)
    words = words_in(CONVERSION.sub(" ", "\n".join(messages | program_strings(roots, OTHER_PROGRAMS)).replace("\\n", " ")))
    words |= words_in("\n".join(lines))
    counts: collections.Counter[str] = collections.Counter()
    for recording in recordings():
        counts.update(words_in("\n".join(recording)))
        lines |= recording
    words |= {word for word, count in counts.items() if count >= MIN_RECORDINGS and not HEXADECIMAL.fullmatch(word)}
    words -= INVENTED
    write("crates/bundle/src/redact/wording/words.txt", words)

    for message in messages:
        filled = NUMERIC_CONVERSION.sub(lambda found: " 0 " if found[1] in "diu" else " 0x0a0a0a0a0a ", message)
        if filled != message:
            lines.add("wsrep " + CONVERSION.sub(" zq ", filled))
    options = (ROOT / "crates/node/src/configuration/server_options.tsv").read_text().splitlines()
    lines |= {row.split("\t")[0] + " 0" for row in options if re.search(r"\t(u?int|double)\t", row)}
    write("crates/bundle/src/redact/wording/number_labels.txt", {label for line in lines for label in number_labels(line, words)})


if __name__ == "__main__":
    main()
