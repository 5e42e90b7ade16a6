#!/usr/bin/env python3
"""Measures `galera-rca follow` on Linux: latency, catch-up speed, and CPU and memory use.

  scripts/bench/bench_follow.py                  latency, memory and CPU, in about ten minutes
  scripts/bench/bench_follow.py LOG [LOG ...]    also catching up with these logs, e.g. a generated one of 200 MB
  scripts/bench/bench_follow.py --samples 50     fewer samples of each latency (default 200)
  scripts/bench/bench_follow.py --against OLD    only the CPU time of one new line, alternately with another binary;
                                           needs an idle machine, because `follow` throttles itself by elapsed time

Latency is the time from the server writing the decisive line to the diagnosis appearing on standard output. Each sample
is a new run on a real incident from samples/. The log initially ends shortly before the decisive line, and the
remaining lines are appended one by one, as a server would. Rules that require the absence of a later line are excluded,
because they wait by design.

Latency is measured on short logs, after 20 MB of earlier incidents on one node and on three nodes, and without inotify
(disabled in a user namespace). Catch-up compares one poll of the whole log with `analyze`. Idle cost is measured on
three nodes.
"""
import argparse
import contextlib
import datetime
import itertools
import json
import os
import pathlib
import random
import re
import select
import statistics
import subprocess
import tempfile
import time
import tomllib

from bench_logs import ROOT, LogTemplate

HISTORY_BYTES = 20_000_000
# Number of lines that are appended while `follow` runs, and the longest pause between two of them.
LIVE_LINES = 20
MAX_PAUSE_SECONDS = 0.004
# The benchmark fails if no diagnosis appears within this time.
TIMEOUT_SECONDS = 20
IDLE_SECONDS = 20
# `follow` repeats its analysis once more when a log has been quiet for five seconds.
IDLE_AFTER_SECONDS = 6
# The message, the number of lines and the seconds between them. The pauses are too long for `follow` to be throttled.
UPDATES = {
    "a harmless line": ("9 [Warning] Aborted connection 9 to db: 'shop' user: 'app' host: 'web1' (Got an error reading communication packets)", 20, 2),
    "any other line": ("0 [Note] WSREP: Member 1.0 (node2) desyncs itself from group", 3, 10),
}
WITHOUT_NOTIFICATIONS = [
    *("unshare", "--user", "--map-root-user", "sh", "-c"),
    *('echo 0 > /proc/sys/user/max_inotify_instances && exec "$@"', "sh"),
]


def build_release():
    """Builds the release binary and returns its path."""
    subprocess.run(["cargo", "build", "--release", "--locked"], cwd=ROOT, check=True)
    return ROOT / "target" / "release" / "galera-rca"


def incidents(directory, binaries):
    """Yields (rule, lines) for each sample log, where `lines` is the shortest prefix that produces the expected rule.
    """
    for description in sorted(ROOT.glob("samples/*/incident.toml")):
        rule = tomllib.loads(description.read_text())["truth"]["faults"][0]["rule"]
        for log in sorted(description.parent.glob("*.log")):
            lines = log.read_bytes().splitlines(keepends=True)

            def is_diagnosed(count, binary=binaries[0]):
                prefix = directory / log.name
                prefix.write_bytes(b"".join(lines[:count]))
                output = subprocess.run([binary, "--format", "json", prefix], capture_output=True, check=False).stdout
                document = json.loads(output)
                # `follow` reports a warning only after it has lasted for some time.
                return document["verdict"] == "failure" and document["diagnoses"][0]["rule"] == rule

            if waits_for_absence(binaries[0], rule) or not is_diagnosed(len(lines)):
                continue
            too_few, enough = 0, len(lines)
            while enough - too_few > 1:
                middle = (too_few + enough) // 2
                too_few, enough = (too_few, middle) if is_diagnosed(middle) else (middle, enough)
            if all(is_diagnosed(enough, binary) and not is_diagnosed(too_few, binary) and not waits_for_absence(binary, rule) for binary in binaries[1:]):
                yield rule, lines[:enough]


def waits_for_absence(binary, rule):
    """Returns whether the rule must wait to confirm that some line does not appear."""
    conditions = tomllib.loads(subprocess.check_output([binary, "rules", "show", rule], text=True)).get("require", [])
    return any(condition.get("absent") and condition.get("when") != "before" for condition in conditions)


def history(node):
    """Returns a log with one incident per day: a real log repeated with different dates and UUIDs."""
    text = (ROOT / "samples" / "gcache-too-small" / f"{node}.log").read_bytes()
    day = datetime.date.fromisoformat(text[:10].decode())
    template = LogTemplate(text)
    return b"".join(template.for_day(day - datetime.timedelta(days)) for days in range(HISTORY_BYTES // len(text), 0, -1))


@contextlib.contextmanager
def running_follower(binary, logs, wrapper=(), expects_output=False):
    """Starts `follow`, and yields the process once it has read the existing lines."""
    command = [*wrapper, binary, "follow", "--from", "start", "--format", "ndjson", *logs]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    try:
        # On a busy machine, a pause in its CPU time does not show that the first analysis is done.
        is_readable(process, TIMEOUT_SECONDS * 3 if expects_output else 0)
        used = -1.0
        while cpu_seconds(process) - used > 0.005:
            used = cpu_seconds(process)
            time.sleep(0.2)
        while is_readable(process):
            os.read(process.stdout.fileno(), 1 << 16)
        # `follow` also polls on a timer. The random delay keeps the writes from synchronizing with that timer.
        time.sleep(random.uniform(0, 0.2))
        yield process
    finally:
        process.kill()
        process.communicate()


def is_readable(process, seconds=0):
    return bool(select.select([process.stdout], [], [], seconds)[0])


def cpu_seconds(process):
    """Returns the CPU seconds that all threads of the process have used so far."""
    threads = pathlib.Path("/proc", str(process.pid), "task").glob("*/schedstat")
    return sum(int(thread.read_text().split()[0]) for thread in threads) / 1e9


def peak_mib(process):
    """Returns the peak resident memory of the process in MiB."""
    return int(re.search(r"VmHWM:\s+(\d+)", pathlib.Path("/proc", str(process.pid), "status").read_text())[1]) / 1024


def reported_rules(event):
    """Returns the rules that an event reports as open."""
    if event["type"] not in ("opened", "updated"):
        return []
    return [event["rule"], *(diagnosis["rule"] for diagnosis in event.get("diagnoses", []))]


def measure_latency(binary, logs, before, rule, lines, wrapper):
    """Returns the seconds from writing the last line until its diagnosis is printed."""
    logs[0].write_bytes(before + b"".join(lines[:-LIVE_LINES]))
    with running_follower(binary, logs, wrapper) as process, open(logs[0], "ab", buffering=0) as server:
        for line in lines[-LIVE_LINES:]:
            time.sleep(random.uniform(0, MAX_PAUSE_SECONDS))
            written = time.perf_counter()
            server.write(line)
        text = b""
        while is_readable(process, TIMEOUT_SECONDS):
            text += os.read(process.stdout.fileno(), 1 << 16)
            now = time.perf_counter()
            *events, text = text.split(b"\n")
            if any(rule in reported_rules(event) for event in map(json.loads, events)):
                return now - written
    raise SystemExit(f"{rule} was not reported within {TIMEOUT_SECONDS} s")


class LatencyFixture:
    """The logs of three nodes with earlier incidents, and `samples` incidents that can be appended to the first log."""

    def __init__(self, directory, binaries, samples):
        cases = list(incidents(directory, binaries))
        self.logs = [directory / f"{node}.log" for node in ("node1", "node2", "node3")]
        for log in self.logs:
            log.write_bytes(history(log.stem))
        self.first_node_history = self.logs[0].read_bytes()
        # The earlier incidents are from another cluster, whose logs can contradict a diagnosis.
        cases = [case for case in cases if all(self.is_diagnosed(binary, *case) for binary in binaries)]
        self.cases = list(itertools.islice(itertools.cycle(cases), samples))

    def is_diagnosed(self, binary, rule, lines):
        """Returns whether `analyze` reports the rule after the earlier incidents, on one and on three nodes."""
        self.logs[0].write_bytes(self.first_node_history + b"".join(lines))
        for logs in (self.logs[:1], self.logs):
            output = subprocess.run([binary, "--format", "json", *logs], capture_output=True, check=False).stdout
            if not any(diagnosis["rule"] == rule for diagnosis in json.loads(output)["diagnoses"]):
                return False
        return True

    def latency(self, binary, case, nodes, wrapper=()):
        """Returns the latency in milliseconds when `nodes` nodes have earlier incidents (0 means one short log)."""
        return 1000 * measure_latency(binary, self.logs[: nodes or 1], self.first_node_history if nodes else b"", *case, wrapper)


def p99(latencies):
    return statistics.quantiles(latencies, n=100, method="inclusive")[98]


def measure_idle(binary, logs):
    with running_follower(binary, logs) as process:
        before = cpu_seconds(process)
        time.sleep(IDLE_SECONDS)
        used = cpu_seconds(process) - before
        print(f"idle, three nodes: {1000 * used:.0f} ms of CPU in {IDLE_SECONDS} s, {100 * used / IDLE_SECONDS:.2f} %; peak {peak_mib(process):.1f} MiB")


def cpu_per_line(binary, directory, message, count, pause):
    """Returns the CPU seconds for one of several equal lines, which are appended after a long history."""
    logs = [directory / f"{node}.log" for node in ("node1", "node2", "node3")]
    for log in logs:
        log.write_bytes(history(log.stem))
    end = datetime.datetime.fromisoformat(logs[0].read_text().splitlines()[-1][:19].replace("  ", " 0"))
    with running_follower(binary, logs, expects_output=True) as process, open(logs[0], "a", buffering=1) as server:
        time.sleep(IDLE_AFTER_SECONDS)
        before = cpu_seconds(process)
        for number in range(1, count + 1):
            print(end + datetime.timedelta(seconds=number * pause), message, file=server)
            time.sleep(pause)
        time.sleep(IDLE_AFTER_SECONDS)
        return (cpu_seconds(process) - before) / count


def compare_updates(binary, against, runs):
    for label, update in UPDATES.items():
        with tempfile.TemporaryDirectory() as name:
            pairs = [[cpu_per_line(program, pathlib.Path(name), *update) for program in (binary, against)] for _ in range(runs)]
        new, old = map(statistics.median, zip(*pairs))
        print(f"{label}: {1000 * new:.1f} ms of CPU against {1000 * old:.1f} ms, ratio {new / old:.2f}", flush=True)


def measure_catch_up(binary, log, runs):
    def cpu_seconds_for(*arguments):
        before = sum(os.times()[2:4])
        subprocess.run([binary, *arguments, "--format", "ndjson", log], capture_output=True, check=False)
        return sum(os.times()[2:4]) - before

    pairs = [(cpu_seconds_for("follow", "--from", "start", "--timeout", "0"), cpu_seconds_for("--threads", "1")) for _ in range(runs)]
    follow, analyze = map(statistics.median, zip(*pairs))
    print(f"{log}: {follow:.2f} s of CPU to catch up, {analyze:.2f} s for analyze with one thread")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--samples", type=int, default=200)
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("logs", nargs="*")
    parser.add_argument("--binary", help="measure this binary instead of a new release build")
    parser.add_argument("--against", help="a binary of the same profile to compare with")
    options = parser.parse_args()
    binary = options.binary or build_release()
    if options.against:
        return compare_updates(binary, options.against, options.runs)
    for log in options.logs:
        measure_catch_up(binary, log, options.runs)
    with tempfile.TemporaryDirectory() as name:
        fixture = LatencyFixture(pathlib.Path(name), [binary], options.samples)
        measure_idle(binary, fixture.logs)
        print(f"latency, {options.samples} samples each, of {len({rule for rule, _ in fixture.cases})} rules")
        for label, nodes, wrapper in (
            ("short log", 0, ()),
            ("after 20 MB of incidents", 1, ()),
            ("the same, with two more such nodes", 3, ()),
            ("short log, no notifications", 0, WITHOUT_NOTIFICATIONS),
        ):
            latencies = [fixture.latency(binary, case, nodes, wrapper) for case in fixture.cases]
            print(f"  {label:36} median {statistics.median(latencies):6.1f} ms  p99 {p99(latencies):6.1f} ms  worst {max(latencies):6.1f} ms")


if __name__ == "__main__":
    main()
