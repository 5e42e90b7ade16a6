"""The lines of one cluster to files, and one run of the program over them. Knows no Spark."""

import hashlib
import json
import os
import subprocess
import tempfile
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from itertools import groupby
from operator import itemgetter
from typing import Any
from urllib.parse import quote

Line = tuple[str, str, int, bytes]
"""Node, file, position and text: lines sort as they were written, and one that came twice is equal to itself."""

Diagnosis = dict[str, Any]

DIAGNOSIS = {
    "id": "string",
    "rule": "string",
    "severity": "string",
    "confidence": "double",
    "node": "string",
    "title": "string",
    "first_seen": "string",
    "in_service_since": "string",
}
"""The fields of a diagnosis that become columns."""


@dataclass(frozen=True)
class Judgement:
    """What one run said. Without a `document` it said nothing, and `problems` tell why."""

    document: str | None = None
    verdict: str = "unknown"
    diagnoses: list[Diagnosis] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class Program:
    """How galera-rca is run on the executors."""

    path: str = "galera-rca"
    """A name on the executors' PATH, or a path from their working folder, where `--files` puts it."""
    options: Sequence[str] = ()
    """More options of `analyze`, such as `--redact`; paths in them must be absolute."""
    timeout: float = 300
    """Seconds for one cluster."""

    def judge(self, lines: Iterable[Line]) -> Judgement:
        """Judges distinct lines in any order.

        Trouble with one cluster is told in the result, since it must not cost the others. A missing program or a wrong
        option would strike all, and raises `RuntimeError`.
        """
        path = os.path.abspath(self.path) if os.sep in self.path else self.path
        with tempfile.TemporaryDirectory(prefix="galera-rca-") as folder:
            inputs = _write(lines, folder)
            if not inputs:
                return Judgement()
            command = [path, "analyze", "--format=json", "--threads=1", *self.options, *inputs]
            # No settings file: the answer must not depend on the executor.
            env = {**os.environ, "GALERA_RCA_CONFIG": ""}
            try:
                ran = subprocess.run(command, cwd=folder, env=env, capture_output=True, timeout=self.timeout)
            except subprocess.TimeoutExpired:
                return Judgement(problems=[f"the program was ended after {self.timeout} seconds"])
            except (FileNotFoundError, PermissionError) as error:
                raise RuntimeError(f"cannot run {path} on this executor: install it, or set Program.path") from error
        return _read(ran)


def _write(lines: Iterable[Line], folder: str) -> list[str]:
    """Gives the options that name the files. Those of one node are named as rotations, which the program orders."""
    options = []
    for node, own in groupby(sorted(lines), itemgetter(0)):
        name = _harmless(node)
        for number, (_, part) in enumerate(groupby(own, itemgetter(1))):
            file = f"{name}.log.{number}" if number else f"{name}.log"
            with open(os.path.join(folder, file), "wb") as out:
                out.write(b"\n".join([line[3].removesuffix(b"\n") for line in part]) + b"\n")
            options.append(f"--node={name}={file}")
    return options


def _harmless(node: str) -> str:
    """A name from outside that leads to no other folder, and is short enough for a file."""
    name = quote(node, safe=":@")
    return name if len(name) <= 200 else f"{name[:180]}-{hashlib.sha256(name.encode()).hexdigest()[:16]}"


def _read(ran: "subprocess.CompletedProcess[bytes]") -> Judgement:
    said = ran.stderr.decode(errors="replace")
    if said.startswith("error:"):
        raise RuntimeError(f"galera-rca refuses its options: {said}")
    if ran.returncode not in (0, 1, 2) or not ran.stdout:
        return Judgement(problems=[f"the program ended with status {ran.returncode}: {said[-1000:].strip()}"])
    text = ran.stdout.decode()
    document, end = json.JSONDecoder().raw_decode(text)
    # Unlike standard error, these obey --redact.
    problems = [problem for one in document["inputs"] for problem in one["problems"]]
    if text[end:].strip():
        problems.append("the lines are of several clusters, and only the first is told")
    diagnoses = [{name: one.get(name) for name in DIAGNOSIS} for one in document["diagnoses"]]
    return Judgement(text[:end], document["verdict"], diagnoses, problems)
