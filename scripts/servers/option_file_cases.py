#!/usr/bin/env python3
"""Records what MariaDB 10.11 and 11.8 do with the option files in tests/check/agreement. Requires root.

    scripts/servers/option_file_cases.py record tests/check/agreement/*.tsv
    scripts/servers/option_file_cases.py generate SEED COUNT > tests/check/agreement/generated.tsv

Each line of these files is one case, with tab-separated fields. The first field has one letter per server: C (the node
became Synced), S (it runs standalone), R (the server exited) or ? (not recorded yet). The other fields are edits of
base.cnf: `+TEXT` appends a line, `^TEXT` inserts a first line, and `-TEXT` removes the lines that start with TEXT.

`record` drops a case that crashes or hangs a server, and prints the first error of each failed start.
"""
import pathlib
import random
import re
import subprocess
import sys
import tempfile
import tomllib

ROOT = pathlib.Path(__file__).resolve().parents[2]
SUITES = ["bookworm", "trixie"]
LETTERS = {"cluster": "C", "standalone": "S", "refused": "R"}

# Options whose valid values depend on the data directory or the host's resources, and options for debugging.
NOT_GENERATED = re.compile("debug|gdb|bootstrap|innodb_page_size|aria_block_size|port$|large_pages|numa|getopt|thread_stack|_size_max$|_mem_used")
VALID_VALUES = {
    "bool": ["ON", "OFF", "1", "0", "true", "False", None],
    "uint": ["0", "1", "2", "8", "64", "100", "1024", "16k", "8M"],
    "int": ["-1", "0", "1", "10", "100", "1k"],
    "double": ["0", "0.5", "1", "10", "75.0"],
}
ODD_VALUES = ["", None, "yes", "no", "ON", "OFF", "auto", "default", "ALL", "-1", "1.5", "3", "70", "8MB", "8 M", "1,000", "10s",
              "5;", "'1'", '"0"', "“1”", "1 # note", "1 ; note", "0x1"]
PROVIDER_VALUES = {
    "bool": ["yes", "no", "ON", "0", "maybe"],
    "duration": ["PT1S", "PT2S", "PT10S", "PT30S", "PT1M", "PT0.5S", "5", "5s"],
    "size": ["2M", "16M", "4096k", "2MB"],
    "number": ["0.5", "0.8", "1.0", "2", "half"],
    "integer": ["0", "1", "2", "16", "256", "1k", "-1", "many"],
    "digits": ["0", "1", "2", "4", "16", "256", "1k"],
}
GROUPS = ["mysqld", "galera", "Galera", "MARIADB", "server", "mariadbd", "mariadb-10.11", "mysqld-11.8", "client", "mysqld_safe"]


def apply_edits(edits):
    """Returns the text of base.cnf with the edits of one case."""
    lines = (ROOT / "tests/check/agreement/base.cnf").read_text().splitlines()
    for edit in edits:
        if edit[0] == "-":
            lines = [line for line in lines if not line.startswith(edit[1:])]
        else:
            lines.insert(0 if edit[0] == "^" else len(lines), edit[1:])
    return "".join(f"{line}\n" for line in lines)


def record(path):
    """Starts the servers with each case in the file `path`, and writes the results into it."""
    cases = [line.split("\t")[1:] for line in path.read_text().split("\n") if line]
    with tempfile.TemporaryDirectory() as directory:
        files = [pathlib.Path(directory, f"{number}.cnf") for number in range(len(cases))]
        for file, edits in zip(files, cases):
            file.write_text(apply_edits(edits))
        outputs = [open(pathlib.Path(directory, suite), "w+") for suite in SUITES]
        runs = [subprocess.Popen([ROOT / "scripts/servers/server_sandbox.py", suite, *files], stdout=output) for suite, output in zip(SUITES, outputs)]
        if any([run.wait() for run in runs]):
            raise SystemExit("a server could not be run")
        results = [pathlib.Path(output.name).read_text().split("\n") for output in outputs]
    lines = []
    for edits, *rows in zip(cases, *results):
        letters = "".join(LETTERS.get(row.split("\t")[0], "!") for row in rows)
        print(letters, " | ".join(edits), *{row.split("\t")[1]: 0 for row in rows}, sep="\t")
        if "!" not in letters:
            lines.append("\t".join([letters, *edits]) + "\n")
    path.write_text("".join(lines))


def read_options():
    """Returns the name, type and choices of the options of all series that need no plugin library and take no text."""
    options, section = [], ""
    for line in (ROOT / "crates/node/src/configuration/server_options.tsv").read_text().splitlines():
        name, _, kind, _, _, choices = (line.split("\t") + [""] * 5)[:6]
        if line.startswith("["):
            section = line
        elif re.match(r"\[(early|server|required|plugin innodb]|removed)", section) and not NOT_GENERATED.search(name):
            if section == "[removed]" or kind not in ("text", "none", "plugin"):
                options.append((name, kind, choices.split(",")))
    return options


def valid_value(kind, choices):
    """Returns a value of the right type, or None for an option without a value."""
    if kind == "enum":
        return random.choice([random.choice(choices), random.choice(choices).lower(), str(random.randrange(len(choices)))])
    if kind == "set":
        return ",".join(random.sample(choices, random.randint(1, min(2, len(choices)))))
    if kind == "flags":
        return f"{random.choice(choices[:-1])}={random.choice(['on', 'off', 'default'])}"
    return random.choice(VALID_VALUES.get(kind, ["1"]))


def mistype(word):
    """Returns `word` cut short, or with a letter dropped or doubled."""
    index = random.randrange(len(word) // 2, len(word))
    return random.choice([word[:index], word[:index] + word[index + 1:], word[:index] + word[index] + word[index:]])


def option_line(options, is_mutated):
    """Returns a line that sets a random option, in one of the spellings that people use."""
    name, kind, choices = random.choice(options)
    value = valid_value(kind, choices)
    mutation = random.choice(["name", "prefix", "value", "value", "typo"]) if is_mutated else None
    if mutation == "name":
        name = mistype(name)
    elif mutation == "prefix":
        name = random.choice(["loose_", "skip_", "enable_", "disable_", "maximum_", "autoset_", "plugin_", "loose_skip_"]) + name
        value = random.choice([value, None, random.choice(ODD_VALUES)])
    elif mutation == "value":
        value = random.choice(ODD_VALUES)
    elif mutation == "typo" and value:
        value = mistype(value)
    name = random.choice([name, name, name.replace("_", "-"), name.upper()])
    return name if value is None else f"{name}{random.choice(['=', ' = '])}{value}".rstrip()


def provider_line(specs):
    """Returns a `wsrep_provider_options` line with up to three random options."""
    keys = random.sample(sorted(specs), random.randint(1, 3))
    options = [f"{key}={random.choice(PROVIDER_VALUES[specs[key]['type']])}" for key in keys]
    return f'wsrep_provider_options = "{random.choice([";", "; "]).join(options)}"'


def generate(seed, count):
    """Prints `count` random cases. Each has a few options with valid values, and most have one mutation."""
    random.seed(seed)
    options = read_options()
    named_choices = [option for option in options if option[2] != [""] or option[0].startswith("wsrep")]
    specs = tomllib.loads((ROOT / "rules/tables/provider_options.toml").read_text())
    specs = {key: spec for key, spec in specs.items() if spec["type"] in PROVIDER_VALUES and not re.search("debug|port|isolate|evict", key)}
    base = apply_edits([]).splitlines()[1:]
    for _ in range(count):
        edits = [f"+{option_line(options, False)}" for _ in range(random.randint(1, 3))]
        change = random.random()
        if change < 0.15:
            edits.append(f"+[{random.choice(GROUPS)}]")
        if change < 0.6:
            edits.append(f"+{option_line(random.choice([options, named_choices]), True)}")
        elif change < 0.8:
            edits.append(f"+{provider_line(specs)}")
        elif change < 0.9:
            name, value = random.choice(base).split(" = ")
            edits += [f"-{name} ", *random.choice([[], [f"+{mistype(name)} = {value}"]])]
        print("??", *edits, sep="\t")


def main():
    match sys.argv[1:]:
        case ["record", *paths] if paths:
            for path in paths:
                record(pathlib.Path(path))
        case ["generate", seed, count]:
            generate(int(seed), int(count))
        case _:
            raise SystemExit(__doc__)


if __name__ == "__main__":
    main()
