#!/usr/bin/env python3
"""Counts the instructions of typical workloads with callgrind, and compares them with benches/instructions.json.

  scripts/bench/bench_instructions.py             builds the release binary; fails if a count has risen by more than 5%
  scripts/bench/bench_instructions.py --write     replaces the committed counts; give the reason in the commit message

Unlike times, the counts do not depend on the load of the machine. They do depend on the version of Rust and on the
processor architecture, so the committed ones are for the toolchain of the nightly workflow on x86-64.
The inputs are generated from the fixed logs in benches/instruction_inputs.tar.xz. Their checksum is committed with the
counts, so that a change of the inputs is not mistaken for a change of the program.
Requires valgrind.
"""
import argparse
import concurrent.futures
import hashlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile

import bench_follow
import bench_logs
from bench_logs import ROOT

COMMITTED_COUNTS = ROOT / "benches" / "instructions.json"
FIXED_LOGS = ROOT / "benches" / "instruction_inputs.tar.xz"
MAX_RISE = 1.05


def unpack_fixed_logs(directory):
    """Writes samples/NAME/*.log, with one incident each, and history/*.log, with 11 incidents, to the directory."""
    with tarfile.open(FIXED_LOGS) as archive:
        for member in archive:
            log = directory / member.name
            log.parent.mkdir(parents=True, exist_ok=True)
            log.write_bytes(archive.extractfile(member).read())


def write_workloads(directory):
    """Writes the inputs to the directory. Returns the arguments of galera-rca for each workload, relative to it."""
    unpack_fixed_logs(directory)
    samples = directory / "samples"
    bench_logs.write_daily_log(directory / "typical.log", bench_logs.mostly_harmless(samples=samples), 10_000_000)
    bench_logs.write_daily_log(directory / "dense.log", bench_logs.real_logs(samples), 10_000_000)
    recordings = {log.name: log.read_bytes() for log in sorted(directory.glob("history/*.log"))}
    history = [log.name for log in bench_logs.write_repeated_logs(directory, recordings, repetitions=10)]
    sample_logs = sorted(samples.glob("tls-untrusted-ca/*.log"))
    sample = [shutil.copy(log, directory / f"sample-{log.name}").name for log in sample_logs]
    return {
        "start-up": ["analyze", *sample],
        "analysis of a typical log": ["analyze", "typical.log"],
        "analysis of a dense log": ["analyze", "dense.log"],
        "incidents": ["incidents", *history],
        "redact": ["redact", "typical.log"],
        "report": ["report", "-o", "report.html", "typical.log"],
        "bundle": ["report", "--bundle", "bundle.tar.zst", "typical.log"],
    }


def checksum_inputs(directory):
    """Returns one SHA-256 checksum of the names and contents of the generated logs."""
    checksum = hashlib.sha256()
    for log in sorted(directory.glob("*.log")):
        checksum.update(f"{log.name} {log.stat().st_size}\n".encode())
        checksum.update(log.read_bytes())
    return checksum.hexdigest()


def count_instructions(binary, arguments, directory):
    """Runs galera-rca on one thread, and returns the number of instructions that it has executed."""
    command = [shutil.which("valgrind"), "--tool=callgrind", "--callgrind-out-file=/dev/null", binary, *arguments, "--threads", "1"]
    # Without a settings file and the variables of the user, every machine does the same work.
    environment = {"GALERA_RCA_CONFIG": "", "TZ": "UTC"}
    result = subprocess.run(command, cwd=directory, env=environment, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
    count = re.search(r"Collected : (\d+)", result.stderr)
    if result.returncode not in (0, 1) or not count:
        raise SystemExit(f"galera-rca {' '.join(arguments)} failed with exit status {result.returncode}:\n{result.stderr}")
    return int(count[1])


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--binary", type=pathlib.Path, help="the build to measure, instead of a new release build")
    parser.add_argument("--write", action="store_true")
    options = parser.parse_args()
    if not shutil.which("valgrind"):
        parser.error("valgrind was not found: install the package 'valgrind'")

    with tempfile.TemporaryDirectory() as directory, concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        workloads = write_workloads(pathlib.Path(directory))
        checksum = checksum_inputs(pathlib.Path(directory))
        if not options.write and checksum != json.loads(COMMITTED_COUNTS.read_text())["inputs_sha256"]:
            sys.exit(f"the generated inputs have changed, so the counts in {COMMITTED_COUNTS} do not apply. "
                     "If that is intended, run this script with --write.")
        binary = pathlib.Path(options.binary or bench_follow.build_release()).resolve()
        counts = dict(zip(workloads, pool.map(lambda arguments: count_instructions(binary, arguments, directory), workloads.values())))

    if options.write:
        COMMITTED_COUNTS.write_text(json.dumps({"inputs_sha256": checksum, "counts": counts}, indent=2) + "\n")
    committed = json.loads(COMMITTED_COUNTS.read_text())["counts"]
    if committed.keys() != counts.keys():
        raise SystemExit(f"{COMMITTED_COUNTS} has other workloads than this script; run it with --write")
    for name, count in counts.items():
        print(f"{name:28}{count / 1e6:10,.1f} million, {count / committed[name]:.3f} of the committed count")
    risen = [name for name, count in counts.items() if count > MAX_RISE * committed[name]]
    if risen:
        sys.exit(f"more than {MAX_RISE - 1:.0%} above the committed count: {', '.join(risen)}. If that is intended, run this script with --write.")


if __name__ == "__main__":
    main()
