#!/usr/bin/env python3
"""Measure `galera-rca follow` on Linux: how soon it tells, how fast it catches up, what it costs.

  scripts/bench_follow.py                  latency, memory and CPU, in about ten minutes
  scripts/bench_follow.py LOG [LOG ...]    also catching up with these logs, e.g. a generated one of 200 MB
  scripts/bench_follow.py --samples 50     fewer samples of each latency (default 200)

Latency is the time from the server's write of the line that proves a cause to the diagnosis on standard output. Each
sample is a new run on a real incident of samples/: the log is there up to shortly before the proof, the lines up to it
are written one by one, as a server does. Rules that wait for something that does not come are left out: they wait on
purpose. It is measured on short logs, after 20 MB of earlier incidents in one log and in those of three nodes, and
without file notifications, in a user namespace that may have none.
Catching up is one look at the whole log, against `analyze` of it, in turn. Idle are the three nodes.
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

from bench_logs import ROOT, Repeatable

HISTORY = 20_000_000
# Lines before the proof that are written while it is followed, and the longest pause between two of them.
LIVE = 20
PAUSE = 0.004
# Seconds without a diagnosis after which something is wrong.
PATIENCE = 20
IDLE = 20
WITHOUT_NOTIFICATIONS = [
    *("unshare", "--user", "--map-root-user", "sh", "-c"),
    *('echo 0 > /proc/sys/user/max_inotify_instances && exec "$@"', "sh"),
]


def built():
    """A fresh release build."""
    subprocess.run(["cargo", "build", "--release", "--locked"], cwd=ROOT, check=True)
    return ROOT / "target" / "release" / "galera-rca"


def incidents(folder, tools):
    """Real logs up to their proof: a rule, and the lines after which a whole run names it for the first time."""
    for description in sorted(ROOT.glob("samples/*/incident.toml")):
        rule = tomllib.loads(description.read_text())["expected"]["rule"]
        for log in sorted(description.parent.glob("*.log")):
            lines = log.read_bytes().splitlines(keepends=True)

            def is_named(count, tool=tools[0]):
                part = folder / log.name
                part.write_bytes(b"".join(lines[:count]))
                found = subprocess.run([tool, "--format", "json", part], capture_output=True, check=False).stdout
                return any(one["rule"] == rule for one in json.loads(found)["diagnoses"])

            if waits(tools[0], rule) or not is_named(len(lines)):
                continue
            without, named = 0, len(lines)
            while named - without > 1:
                middle = (without + named) // 2
                without, named = (without, middle) if is_named(middle) else (middle, named)
            if all(is_named(named, tool) and not is_named(without, tool) and not waits(tool, rule) for tool in tools[1:]):
                yield rule, lines[:named]


def waits(tool, rule):
    """Does the rule rest on something that has not come?"""
    conditions = tomllib.loads(subprocess.check_output([tool, "rules", "show", rule], text=True)).get("require", [])
    return any(one.get("absent") and one.get("when") != "before" for one in conditions)


def history(node):
    """The log of a node with an incident each day: a real one again and again, with its own days and UUIDs."""
    text = (ROOT / "samples" / "gcache-too-small" / f"{node}.log").read_bytes()
    day = datetime.date.fromisoformat(text[:10].decode())
    again = Repeatable(text)
    return b"".join(again.on(day - datetime.timedelta(days)) for days in range(HISTORY // len(text), 0, -1))


@contextlib.contextmanager
def following(tool, logs, wrapper=()):
    """A follower that has read what is there."""
    command = [*wrapper, tool, "follow", "--from", "start", "--format", "ndjson", *logs]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    try:
        used = -1.0
        while cpu(process) - used > 0.005:
            used = cpu(process)
            time.sleep(0.2)
        while is_readable(process):
            os.read(process.stdout.fileno(), 1 << 16)
        # It also looks by the clock, and the lines must not come in step with that.
        time.sleep(random.uniform(0, 0.2))
        yield process
    finally:
        process.kill()
        process.communicate()


def is_readable(process, seconds=0):
    return bool(select.select([process.stdout], [], [], seconds)[0])


def cpu(process):
    """CPU seconds of all its threads so far."""
    threads = pathlib.Path("/proc", str(process.pid), "task").glob("*/schedstat")
    return sum(int(thread.read_text().split()[0]) for thread in threads) / 1e9


def peak(process):
    """Most MiB that it ever had in memory."""
    return int(re.search(r"VmHWM:\s+(\d+)", pathlib.Path("/proc", str(process.pid), "status").read_text())[1]) / 1024


def sample(tool, logs, before, rule, lines, wrapper):
    """Seconds from the write of the last line to its diagnosis."""
    logs[0].write_bytes(before + b"".join(lines[:-LIVE]))
    with following(tool, logs, wrapper) as process, open(logs[0], "ab", buffering=0) as server:
        for line in lines[-LIVE:]:
            time.sleep(random.uniform(0, PAUSE))
            written = time.perf_counter()
            server.write(line)
        text = b""
        while is_readable(process, PATIENCE):
            text += os.read(process.stdout.fileno(), 1 << 16)
            now = time.perf_counter()
            *events, text = text.split(b"\n")
            if any(event.get("rule") == rule and event["type"] != "resolved" for event in map(json.loads, events)):
                return now - written
    raise SystemExit(f"{rule} was not told within {PATIENCE} s")


class Stage:
    """Three nodes with a history, and so many incidents that can happen to the first."""

    def __init__(self, folder, tools, samples):
        self.cases = list(itertools.islice(itertools.cycle(incidents(folder, tools)), samples))
        self.logs = [folder / f"{node}.log" for node in ("node1", "node2", "node3")]
        for log in self.logs:
            log.write_bytes(history(log.stem))
        self.earlier = self.logs[0].read_bytes()

    def latency(self, tool, case, nodes, wrapper=()):
        """Milliseconds, behind the history of so many nodes."""
        return 1000 * sample(tool, self.logs[: nodes or 1], self.earlier if nodes else b"", *case, wrapper)


def p99(seen):
    return statistics.quantiles(seen, n=100, method="inclusive")[98]


def idle(tool, logs):
    with following(tool, logs) as process:
        before = cpu(process)
        time.sleep(IDLE)
        used = cpu(process) - before
        print(f"idle, three nodes: {1000 * used:.0f} ms of CPU in {IDLE} s, {100 * used / IDLE:.2f} %; peak {peak(process):.1f} MiB")


def catch_up(tool, log, runs):
    def used(*words):
        before = sum(os.times()[2:4])
        subprocess.run([tool, *words, "--format", "ndjson", log], capture_output=True, check=False)
        return sum(os.times()[2:4]) - before

    pairs = [(used("follow", "--from", "start", "--timeout", "0"), used("--threads", "1")) for _ in range(runs)]
    follow, analyze = map(statistics.median, zip(*pairs))
    print(f"{log}: {follow:.2f} s of CPU to catch up, {analyze:.2f} s for analyze with one thread")


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("--samples", type=int, default=200)
    arguments.add_argument("--runs", type=int, default=5)
    arguments.add_argument("logs", nargs="*")
    options = arguments.parse_args()
    tool = built()
    for log in options.logs:
        catch_up(tool, log, options.runs)
    with tempfile.TemporaryDirectory() as name:
        stage = Stage(pathlib.Path(name), [tool], options.samples)
        idle(tool, stage.logs)
        print(f"latency, {options.samples} samples each, of {len({rule for rule, _ in stage.cases})} rules")
        for what, nodes, wrapper in (
            ("short log", 0, ()),
            ("after 20 MB of incidents", 1, ()),
            ("the same, with two more such nodes", 3, ()),
            ("short log, no notifications", 0, WITHOUT_NOTIFICATIONS),
        ):
            seen = [stage.latency(tool, case, nodes, wrapper) for case in stage.cases]
            print(f"  {what:36} median {statistics.median(seen):6.1f} ms  p99 {p99(seen):6.1f} ms  worst {max(seen):6.1f} ms")


if __name__ == "__main__":
    main()
