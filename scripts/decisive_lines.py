#!/usr/bin/env python3
"""Prints tests/wordings/decisive.tsv: each rule that real clusters prove, with the line that decides it.

usage: decisive_lines.py PROGRAM CORPUS

CORPUS has a folder per incident, with node*.log and a JSON file whose `key_lines` a person has picked. A rule is proven
where it stands in the answer to all logs of an incident, or to one of them. Of its decisive lines one that the person
has picked is taken, else the first.
"""

import json
import subprocess
import sys
from pathlib import Path


def decisive(program, logs):
    answer = subprocess.run([program, "--format=json", *logs], capture_output=True, check=False).stdout
    for diagnosis in json.loads(answer)["diagnoses"]:
        for line in diagnosis["evidence"]:
            if line["role"] == "decisive":
                yield diagnosis["rule"], line["text"]


def main(program, corpus):
    first, picked = {}, {}
    for truth in sorted(Path(corpus).glob("*/*.json")):
        keys = json.loads(truth.read_text()).get("key_lines", [])
        logs = sorted(truth.parent.glob("node*.log"))
        for given in [logs] + [[log] for log in logs]:
            for rule, line in decisive(program, given):
                first.setdefault(rule, line)
                if line in keys:
                    picked.setdefault(rule, line)
    for rule, line in sorted((first | picked).items()):
        print(rule, " ".join(line.splitlines())[:400], sep="\t")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
