#!/usr/bin/env python3
"""Run MariaDB's own Galera tests, and check what galera-rca reports about their error logs.

    upstream_suite.py run DIR      writes DIR/SUITE.TEST/node1.log, node2.log and so on, in about half an hour
    upstream_suite.py score DIR    compares the diagnoses with the labels, and exits with 1 if a target is missed

`run` needs root and Debian's packages mariadb-test, galera-4, mariadb-backup, rsync, socat, lsof and iproute2. Each test
runs as the mysql user in a network namespace of its own. Tests that already have a directory in DIR are not run again.
The tests and their labels are listed in upstream_suite.tsv.
"""

import argparse
import collections
import csv
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import scoring

TEST_DIRECTORIES = [Path("/usr/share/mysql/mysql-test"), Path("/usr/share/mariadb/mariadb-test")]
PROVIDER = "/usr/lib/galera/libgalera_smm.so"
LABELS = Path(__file__).with_suffix(".tsv")

MIN_FAULT_FIRST = 0.90
MIN_EXIT_ZERO = 0.98


@dataclass
class Test:
    """One row of the label file."""

    name: str
    set: str
    faults: list
    side_effects: list

    def is_true(self, diagnosis):
        """Returns whether the diagnosis describes something that the test does, and blames no other node."""
        described = [fault for fault in self.faults + self.side_effects if fault.is_described_by(diagnosis)]
        return scoring.nodes_of(diagnosis) <= {node for fault in described for node in fault.nodes}

    def is_injected_fault(self, diagnosis):
        """Returns whether the diagnosis is true and describes one of the faults that the test is about."""
        return self.is_true(diagnosis) and any(fault.is_described_by(diagnosis) for fault in self.faults)


def parse_faults(text):
    """Parses `kill:1,2 vote:3`, or `-` for no fault."""
    faults = []
    for word in text.removeprefix("-").split():
        kind, numbers = word.split(":")
        if kind not in scoring.RULES_BY_KIND:
            raise SystemExit(f"{LABELS}: unknown kind of fault '{kind}'; add it to RULES_BY_KIND in scoring.py")
        faults.append(scoring.Fault(kind, frozenset(f"node{number}" for number in numbers.split(","))))
    return faults


def read_tests():
    """Returns all labeled tests."""
    lines = [line for line in LABELS.read_text().splitlines() if not line.startswith("#")]
    rows = csv.DictReader(lines, delimiter="\t")
    return [Test(row["test"], row["set"], parse_faults(row["faults"]), parse_faults(row["side_effects"])) for row in rows]


def passed_tests(directory):
    """Returns the tests that passed. The labels do not apply to a test that failed or was skipped."""
    results = ((test, directory / test.name / "result.txt") for test in read_tests())
    return [test for test, result in results if result.exists() and result.read_text().startswith("pass")]


def log_arguments(logs):
    """Names each node after its file, because all servers of a test have the same host name."""
    return [f"--node={log.stem}={log}" for log in sorted(logs)]


def run_test(name, output):
    """Runs one test. Saves its error logs, and its outcome (pass, fail or skipped) in result.txt."""
    suite = next(directory for directory in TEST_DIRECTORIES if directory.is_dir())
    with tempfile.TemporaryDirectory(dir="/dev/shm", prefix="mtr-") as work:
        shutil.chown(work, "mysql", "mysql")
        # The PID namespace ends every server that a failed test leaves behind.
        command = ["unshare", "--net", "--pid", "--fork", "--mount-proc", "sh", "-c", 'ip link set lo up && "$@"', "sh",
                   "setpriv", "--reuid=mysql", "--regid=mysql", "--init-groups",
                   "env", f"HOME={work}", f"WSREP_PROVIDER={PROVIDER}",
                   "perl", "mariadb-test-run.pl", f"--vardir={work}/var", "--big-test", "--retry=0", "--nowarnings",
                   "--nocheck-testcases", "--testcase-timeout=6", name]
        result = subprocess.run(command, cwd=suite, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
        outcome = "fail" if result.returncode else "pass" if "[ pass ]" in result.stdout else "skipped"
        directory = output / name
        directory.mkdir(parents=True)
        for log in Path(work).glob("var/log/mysqld.*.err"):
            shutil.copyfile(log, directory / f"node{log.name.split('.')[1]}.log")
        (directory / "result.txt").write_text(f"{outcome}\n{result.stdout}")
    print(outcome, name, flush=True)


def run(options):
    """Runs the tests that have no results yet."""
    if not any(directory.is_dir() for directory in TEST_DIRECTORIES):
        raise SystemExit("MariaDB's tests are not installed; run apt-get install mariadb-test")
    names = [test.name for test in read_tests() if not (options.directory / test.name).exists()]
    with ThreadPoolExecutor(options.jobs) as pool:
        list(pool.map(lambda name: run_test(name, options.directory), names))
    return 0


def score(options):
    """Prints each miss and the totals of each set. Returns 1 if the tests as a whole miss a target."""
    totals = collections.defaultdict(collections.Counter)
    for test in passed_tests(options.directory):
        if options.set not in (None, test.set):
            continue
        status, diagnoses = scoring.analyze(options.bin, log_arguments((options.directory / test.name).glob("*.log")))
        confident = [found for found in diagnoses if scoring.is_failure(found) and found["confidence_level"] == "high"]
        wrong = [found for found in confident if not test.is_true(found)]
        is_first = bool(diagnoses) and test.is_injected_fault(diagnoses[0])
        for name in (test.set, "all"):
            totals[name].update(tests=1, faults=bool(test.faults), first=is_first, exit_zero=status == 0, wrong=len(wrong))
        if status or wrong or (test.faults and not is_first):
            print(f"MISS {test.name}: exit {status}, fault first: {is_first}, wrong at high confidence: {len(wrong)}")
            for diagnosis in diagnoses:
                print("    ", scoring.describe(diagnosis))
    if not totals:
        raise SystemExit(f"{options.directory} has no results of tests that passed; use the command `run` first")
    for name, count in sorted(totals.items()):
        print(f"{name}: fault first {scoring.share(count['first'], count['faults'])}, "
              f"exit 0 {scoring.share(count['exit_zero'], count['tests'])}, wrong at high confidence {count['wrong']}")
    count = totals["all"]
    is_met = count["first"] >= MIN_FAULT_FIRST * count["faults"] and count["exit_zero"] >= MIN_EXIT_ZERO * count["tests"]
    return 0 if is_met and not count["wrong"] else 1


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("command", choices=["run", "score"])
    parser.add_argument("directory", type=Path)
    parser.add_argument("--bin", default="target/release/galera-rca", help="the binary to score")
    parser.add_argument("--set", choices=["development", "held-out"], help="score only these tests")
    parser.add_argument("--jobs", type=int, default=4, help="number of tests to run at once")
    options = parser.parse_args()
    return run(options) if options.command == "run" else score(options)


if __name__ == "__main__":
    sys.exit(main())
