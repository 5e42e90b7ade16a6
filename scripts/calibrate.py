#!/usr/bin/env python3
"""Measures how often the first diagnosis is right at each confidence level, and prints a Markdown table.

Each directory is a labeled corpus in one of these forms:

    */case.json           incidents with one fault each (accept, reject, faulty_node, severity)
    */checkpoints.json    recordings of many faults, like tests/incidents/random/chaos; the logs are cut at each checkpoint
    */result.txt          the output of `scripts/upstream_suite.py run`

Every case is analyzed with all of its logs, and again with only the log of the faulty node.
Exits with 1 if a target is missed. docs/reference/confidence.md has the definitions and the latest results.
"""

import argparse
import collections
import json
import os
import re
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import scoring
import upstream_suite

LEVELS = ("high", "medium", "low")
ALL_LOGS, ONE_LOG = "all logs", "one log"
MIN_RIGHT = {"high": 0.97, "medium": 0.75}
MIN_SHARE_AT_HIGH = 0.5


@dataclass
class Answer:
    """The first diagnosis of one analysis, and whether it agrees with the label."""

    case: str
    mode: str
    diagnosis: dict
    is_right: bool


def normalize(text):
    """Makes phrases comparable regardless of case, hyphens and underscores."""
    return re.sub(r"[\s_-]+", " ", text.lower())


def matches_incident(case, faulty_nodes, diagnosis):
    """Returns whether the diagnosis has an accepted phrase and no rejected one, and does not blame another node."""
    text = normalize(" | ".join(diagnosis[field] for field in ("rule", "title", "cause")) + " ")
    accepted, rejected = ([phrase for phrase in case.get(key, []) if normalize(phrase) in text] for key in ("accept", "reject"))
    blames_other_node = faulty_nodes and diagnosis["node_known"] and not any(node in diagnosis["node"] for node in faulty_nodes)
    return bool(accepted) and not rejected and not blames_other_node


def incident_answers(binary, directory):
    """Yields the answers for a corpus of incidents."""
    for path in sorted(directory.glob("*/case.json")):
        case, logs = json.loads(path.read_text()), sorted(path.parent.glob("*.log"))
        faulty = case.get("faulty_node") or []
        faulty = [faulty] if isinstance(faulty, str) else faulty
        is_healthy = case.get("severity") in ("none", "noise") or case.get("category") == "healthy"
        inputs = {ALL_LOGS: logs}
        if len(logs) > 1:
            inputs[ONE_LOG] = [log for log in logs if is_healthy or log.stem in faulty][:1]
        for mode, files in inputs.items():
            diagnoses = scoring.analyze(binary, files)[1] if files else []
            if diagnoses and (not is_healthy or scoring.is_failure(diagnoses[0])):
                is_right = not is_healthy and matches_incident(case, faulty, diagnoses[0])
                yield Answer(path.parent.name, mode, diagnoses[0], is_right)


def recording_answers(binary, directory):
    """Yields the answers at the checkpoints of recordings. An open failure must be a fault that is still in force."""
    for path in sorted(directory.glob("*/checkpoints.json")):
        recording = json.loads(path.read_text())
        faults = [scoring.Fault(fault["kind"], frozenset(fault["nodes"])) for fault in recording["faults"]]
        for point in recording["checkpoints"]:
            if point["spoiled"]:
                continue
            in_force = [faults[index] for index in point["in_force"]]
            with tempfile.TemporaryDirectory() as work:
                logs = []
                for node, length in sorted(point["bytes"].items()):
                    log = Path(work, f"{node}.log")
                    log.write_bytes((path.parent / log.name).read_bytes()[:length])
                    os.utime(log, (point["time"], point["time"]))
                    logs.append(log)
                own_log = [log for log in logs if in_force and log.stem in in_force[-1].nodes][:1]
                for mode, files in ((ALL_LOGS, logs), (ONE_LOG, own_log)):
                    diagnoses = scoring.analyze(binary, files)[1] if files else []
                    if diagnoses and scoring.is_failure(diagnoses[0]) and not diagnoses[0].get("in_service_since"):
                        is_right = any(fault.is_described_by(diagnoses[0]) for fault in in_force)
                        yield Answer(f"{path.parent.name}/{point['number']}", mode, diagnoses[0], is_right)


def upstream_answers(binary, directory):
    """Yields the answers for the logs of MariaDB's own tests."""
    for test in upstream_suite.passed_tests(directory):
        logs = sorted((directory / test.name).glob("*.log"))
        own_log = [log for log in logs if test.faults and log.stem in test.faults[0].nodes][:1]
        for mode, files in ((ALL_LOGS, logs), (ONE_LOG, own_log if len(logs) > 1 else [])):
            diagnoses = scoring.analyze(binary, upstream_suite.log_arguments(files))[1] if files else []
            if diagnoses and (test.faults or scoring.is_failure(diagnoses[0])):
                yield Answer(test.name, mode, diagnoses[0], test.is_true(diagnoses[0]))


def count_by_level(answers):
    """Returns the number of right answers and the number of all answers, each by confidence level."""
    right = collections.Counter(answer.diagnosis["confidence_level"] for answer in answers if answer.is_right)
    return right, collections.Counter(answer.diagnosis["confidence_level"] for answer in answers)


def print_row(corpus, use, mode, answers):
    right, total = count_by_level(answers)
    cells = [scoring.share(right[level], total[level]) for level in LEVELS]
    print("|", " | ".join([corpus, use, mode, *cells, scoring.share(right["high"], right.total())]), "|")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("directories", nargs="*", type=Path, metavar="DIR", help="a corpus that the rules were written against")
    parser.add_argument("--held-out", action="append", default=[], type=Path, metavar="DIR", help="a corpus that they were not")
    parser.add_argument("--bin", default="target/release/galera-rca", help="the binary to measure")
    parser.add_argument("--misses", action="store_true", help="list the wrong answers on standard error")
    options = parser.parse_args()
    if not options.directories and not options.held_out:
        parser.error("specify at least one corpus directory")

    print("| corpus | rules written against it | input | high | medium | low | right answers at high |")
    print("|---|---|---|---|---|---|---|")
    all_answers = []
    for directory in options.directories + options.held_out:
        readers = (incident_answers, recording_answers, upstream_answers)
        answers = [answer for reader in readers for answer in reader(options.bin, directory)]
        if not answers:
            raise SystemExit(f"{directory} has no labeled cases; --help describes the supported forms")
        for mode in (ALL_LOGS, ONE_LOG):
            use = "no" if directory in options.held_out else "yes"
            print_row(directory.name, use, mode, [answer for answer in answers if answer.mode == mode])
        for answer in answers:
            if options.misses and not answer.is_right:
                print(f"{directory.name}/{answer.case}, {answer.mode}: {scoring.describe(answer.diagnosis)}", file=sys.stderr)
        all_answers += answers
    print_row("**total**", "", "", all_answers)

    right, total = count_by_level(all_answers)
    are_levels_right = all(right[level] >= minimum * total[level] for level, minimum in MIN_RIGHT.items())
    return 0 if are_levels_right and right["high"] >= MIN_SHARE_AT_HIGH * right.total() else 1


if __name__ == "__main__":
    sys.exit(main())
