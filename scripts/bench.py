#!/usr/bin/env python3
"""Measure time and memory of galera-rca on Linux, alone or in turn with another build.

  scripts/bench.py --against OTHER_BINARY            all rows, in about a quarter of an hour
  scripts/bench.py --against OTHER_BINARY --quick    logs of half the size and fewer runs, about three minutes
  scripts/bench.py --against OTHER_BINARY --write    also renews the table in docs/performance.md
  scripts/bench.py LOG [LOG ...]                     your own logs, and nothing else

A figure is the median of its runs, a ratio the median of the ratios of pairs; in brackets stand the first and the third
quartile. Times of one thread are processor time. The second thread and follow go by the clock and need an idle machine.
The aims for ratios are those against build a562f3c. Ratios carry over to other machines, seconds don't.
Needs GNU time; with rg on the PATH, the generated log is also searched by that for the same signatures.
"""
import argparse
import collections
import json
import operator
import os
import pathlib
import re
import shutil
import statistics
import subprocess
import tempfile
import time

import bench_follow
import bench_growth
import bench_logs
from bench_logs import ROOT

PAGE = ROOT / "docs" / "performance.md"
SAMPLE = ROOT / "samples" / "tls-untrusted-ca"
PARTS = ("start", "dense", "generated", "rules", "many", "follow")

# Seconds, seconds, MiB.
Run = collections.namedtuple("Run", "wall cpu peak")


def run(*commands):
    """Runs the commands at once; processor time and memory are those of the last."""
    start = time.perf_counter()
    for process in [subprocess.Popen(one, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for one in commands]:
        _, status, used = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode not in (0, 1):
            raise SystemExit(f"exit status {process.returncode}: {' '.join(map(str, process.args))}")
    return Run(time.perf_counter() - start, used.ru_utime + used.ru_stime, None)


def weighed(command):
    """A run with its peak memory. A process begins with the peak of its parent, so that must be a small one."""
    with tempfile.NamedTemporaryFile("r") as told:
        return run(["time", "-q", "-f", "%M", "-o", told.name, *command])._replace(peak=int(told.read()) / 1024)


def in_turn(ways, measure, runs):
    """For each way what was measured in each round. Who goes first changes."""
    seen = [[] for _ in ways]
    for number in range(runs):
        for way, own in list(zip(ways, seen))[:: -1 if number % 2 else 1]:
            own.append(measure(way))
    return seen


def each(seen, figure):
    return [[figure(one) for one in runs] for runs in seen]


def ratios(ones, others):
    return list(map(operator.truediv, ones, others))


def spread(values, unit=""):
    middle = statistics.median(values)
    digits = 2 if middle < 5 else 1
    low, _, high = statistics.quantiles(values, method="inclusive") if len(values) > 1 else [middle] * 3
    return f"{middle:.{digits}f}{unit}" + (f" ({low:.{digits}f}–{high:.{digits}f})" if low < high else "")


def analyze(tool, *logs, threads=1):
    return [tool, "--format", "json", "--threads", str(threads), *logs]


class Bench:
    """Measures, and prints a table in Markdown row by row."""

    def __init__(self, tools, options, folder):
        self.tools, self.options, self.folder, self.lines = tools, options, folder, []
        self.runs = options.runs or (3 if options.quick else 7)
        self.megabyte = 500_000 if options.quick else 1_000_000
        self.print("what", "this build", "the other", "ratio", "aim")
        self.print(*["---"] * 5)

    def print(self, *cells):
        self.lines.append(f"| {' | '.join(cells)} |")
        print(self.lines[-1], flush=True)

    def row(self, what, seen, unit, ratio=None, most=None, least=None):
        """The aim is a `ratio` to the other build, or the `most` or `least` for the figure itself."""
        own, other = (*seen, [])[:2]
        aim, is_met = "", True
        if ratio and other:
            aim, is_met = f"ratio ≤ {ratio}", statistics.median(ratios(own, other)) <= ratio
        elif most:
            aim, is_met = f"≤ {most}{unit}", statistics.median(own) <= most
        elif least:
            aim, is_met = f"≥ {least}{unit}", statistics.median(own) >= least
        compared = (spread(other, unit), spread(ratios(own, other))) if other else ("", "")
        self.print(what, spread(own, unit), *compared, aim + ("" if is_met else ", **missed**"))

    def start(self):
        three = self.folder / "three.log"
        lines = (SAMPLE / "node3.log").read_bytes().splitlines(True)
        three.write_bytes(b"".join([line for line in lines if b"[ERROR]" in line][:3]))
        for what, logs, aim in (
            ("three lines", [three], 0.33),
            (f"a node's log of {len(lines)} lines", [SAMPLE / "node3.log"], 0.4),
            ("three nodes", sorted(SAMPLE.glob("node?.log")), 0.4),
        ):
            seen = in_turn(self.tools, lambda tool: 1000 * run(analyze(tool, *logs)).cpu, 10 * self.runs)
            self.row(what, seen, " ms", ratio=aim)
        peaks = in_turn(self.tools, lambda tool: weighed(analyze(tool, three)).peak, self.runs)
        self.row("three lines, peak memory", peaks, " MiB", most=9)

    def made(self, texts, megabytes):
        return bench_logs.daily(self.folder / "node.log", texts, megabytes * self.megabyte)

    def dense(self):
        self.big("event-dense real log", self.made(bench_logs.real(self.options.corpus), 400), 0.36)

    def generated(self):
        log = self.options.generated or self.made(bench_logs.mostly_harmless(), 1000)
        own = self.big("generated log, mostly harmless", log, 0.5)
        exported = subprocess.check_output([self.tools[0], "rules", "export"]).splitlines(True)
        # Without Unicode rg is faster, and refuses the few expressions with other characters.
        (self.folder / "signatures").write_bytes(b"".join(filter(bytes.isascii, exported)))
        self.row("… against `wc -l`", [[cpu / run(["wc", "-l", log]).cpu for cpu in own]], " ×")
        if shutil.which("rg") and not self.options.quick:
            search = run(["rg", "-c", "--no-unicode", "-f", self.folder / "signatures", log]).cpu
            self.row("… against `rg -c --no-unicode -f` with the same signatures", [[cpu / search for cpu in own]], " ×")

    def rules(self):
        self.big("the examples of all rules", self.made(bench_logs.examples(), 20), least=None)

    def big(self, what, log, aim=None, least=1.85):
        """All rows of one long log. Gives the processor times of this build."""
        what += f", {log.stat().st_size / 1e6:.0f} MB" + ("" if self.do_like_work(log) else " (**read differently**)")
        seen = in_turn(self.tools, lambda tool: [weighed(analyze(tool, log, threads=n)) for n in (1, 2)], self.runs)
        times = each(seen, lambda pair: pair[0].cpu)
        self.row(what, times, " s", ratio=aim)
        self.row("… gain of a second thread", each(seen, lambda pair: pair[0].wall / pair[1].wall), " ×", least=least)
        both = [analyze(self.tools[0], log)] * 2
        self.row("… gain of a second process", [[2 * one.wall / run(*both).wall for one, _ in seen[0]]], " ×")
        self.row("… peak memory, one thread", each(seen, lambda pair: pair[0].peak), " MiB", most=20)
        self.row("… peak memory, two threads", each(seen, lambda pair: pair[1].peak), " MiB", most=20)
        return times[0]

    def do_like_work(self, log):
        """Do all builds find as many servers and lines in it? This also brings the log into the page cache."""
        told = (subprocess.run(analyze(tool, log, threads=2), capture_output=True, text=True).stdout for tool in self.tools)
        documents = (json.JSONDecoder().raw_decode(text)[0] for text in told)
        return len({tuple(one["lines"] for one in document["inputs"]) for document in documents}) == 1

    def many(self):
        folder = self.folder / "many"
        folder.mkdir()
        for name, lines in bench_growth.many_logs(2000).items():
            (folder / name).write_text("".join(lines))
        seen = in_turn(self.tools, lambda tool: weighed(analyze(tool, folder)), self.runs)
        self.row("2,000 small logs of different nodes", each(seen, lambda one: one.cpu), " s")
        self.row("… peak memory", each(seen, lambda one: one.peak), " MiB", most=60)

    def follow(self):
        samples = 10 if self.options.quick else 100
        stage = bench_follow.Stage(self.folder, self.tools, samples)
        for what, nodes in (("one node", 1), ("three nodes", 3)):
            seen = list(zip(*([stage.latency(tool, case, nodes) for tool in self.tools] for case in stage.cases)))
            self.row(f"`follow`, write to diagnosis after 20 MB of incidents, {what}", seen, " ms", most=5)
            self.row(f"… p99 of {samples} samples", [[bench_follow.p99(own)] for own in seen], " ms", most=20)


def renew(lines, options):
    """Puts the table between its marks in the page."""
    model = re.search(r"model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text())
    commit = subprocess.check_output(["git", "describe", "--always"], cwd=ROOT, text=True).strip()
    other = f" against {options.against_name}" if options.against else ""
    caption = f"Build {commit}{other}, on {os.cpu_count()} processors ({model[1] if model else os.uname().machine}):"
    above, _, below = PAGE.read_text().split("<!-- bench -->\n")
    PAGE.write_text("<!-- bench -->\n".join([above, "\n".join([caption, "", *lines, "", ""]), below]))


def existing(path):
    if not os.path.exists(path):
        raise argparse.ArgumentTypeError(f"{path} is not there")
    return pathlib.Path(path).resolve()


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("--against", type=existing, metavar="OTHER_BINARY")
    arguments.add_argument("--against-name", default="a562f3c", metavar="NAME", help="what the page calls it (default %(default)s)")
    arguments.add_argument("--binary", type=existing, help="measure this in place of a fresh release build")
    arguments.add_argument("--corpus", type=existing, default=ROOT / "samples", help="a folder with */*.log (default samples)")
    arguments.add_argument("--generated", type=existing, metavar="LOG", help="a mostly harmless log in place of the one made here")
    arguments.add_argument("--only", action="append", choices=PARTS, help="this part alone; may be repeated")
    arguments.add_argument("--runs", type=int, help="pairs of runs (default 7, quick 3)")
    arguments.add_argument("--quick", action="store_true")
    arguments.add_argument("--write", action="store_true")
    arguments.add_argument("logs", nargs="*", type=existing)
    options = arguments.parse_args()
    if options.write and (options.logs or options.only):
        arguments.error("--write renews the whole table: leave out logs and --only")
    if not shutil.which("time"):
        arguments.error("peak memory is measured by GNU time: install the package 'time'")
    tools = [options.binary or bench_follow.built(), *filter(None, [options.against])]
    with tempfile.TemporaryDirectory() as folder:
        bench = Bench(tools, options, pathlib.Path(folder))
        for log in options.logs:
            bench.big(log.name, log)
        for part in options.only or ([] if options.logs else PARTS):
            getattr(bench, part)()
    if options.write:
        renew(bench.lines, options)


if __name__ == "__main__":
    main()
