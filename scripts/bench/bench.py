#!/usr/bin/env python3
"""Measures the time and memory use of galera-rca on Linux, alone or alternating with another build.

  scripts/bench/bench.py --against OTHER_BINARY            all rows, in about a quarter of an hour
  scripts/bench/bench.py --against OTHER_BINARY --quick    logs of half the size and fewer runs, about three minutes
  scripts/bench/bench.py --against OTHER_BINARY --write    also updates the table in docs/performance.md
  scripts/bench/bench.py LOG [LOG ...]                     only the given logs

Each value is the median of its runs, and each ratio is the median of the ratios of paired runs. The first and third
quartiles are in parentheses. Single-threaded times are CPU time. The two-thread and `follow` rows use wall-clock time
and need an idle machine; --busy omits them. Ratios carry over to other machines, but absolute times do not.
Requires GNU time and zstd. If rg is on the PATH, it searches the generated log for the same signatures as a comparison.
If pt-galera-log-explainer is on the PATH (Debian sid has it in percona-toolkit), it reads the event-dense log.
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

PERFORMANCE_DOC = ROOT / "docs" / "performance.md"
SAMPLE = ROOT / "samples" / "tls-untrusted-ca"
PARTS = ("start", "dense", "generated", "redact", "threads", "incidents", "explainer", "rules", "many", "servers", "follow")
WALL_CLOCK_PARTS = ("threads", "follow")

# Wall-clock seconds, CPU seconds and peak memory in MiB.
Run = collections.namedtuple("Run", "wall cpu peak")


def run(*commands):
    """Runs the commands concurrently. Returns the total wall-clock time and the CPU time of the last command."""
    start = time.perf_counter()
    for process in [subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for command in commands]:
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode not in (0, 1):
            raise SystemExit(f"exit status {process.returncode}: {' '.join(map(str, process.args))}")
    return Run(time.perf_counter() - start, usage.ru_utime + usage.ru_stime, None)


def run_with_peak_memory(command):
    """Runs the command under GNU time. A child inherits its parent's peak memory, so the parent must be small."""
    with tempfile.NamedTemporaryFile("r") as time_output:
        return run(["time", "-q", "-f", "%M", "-o", time_output.name, *command])._replace(peak=int(time_output.read()) / 1024)


def measure_alternately(variants, measure, runs):
    """Measures each variant `runs` times, reversing the order each round. Returns one list of results per variant."""
    results = [[] for _ in variants]
    for number in range(runs):
        for variant, variant_results in list(zip(variants, results))[:: -1 if number % 2 else 1]:
            variant_results.append(measure(variant))
    return results


def extract(results, metric):
    """Applies `metric` to each result, keeping one list per variant."""
    return [[metric(result) for result in runs] for runs in results]


def ratios(numerators, denominators):
    return list(map(operator.truediv, numerators, denominators))


def format_quartiles(values, unit=""):
    """Formats the median, followed by the first and third quartiles in parentheses."""
    median = statistics.median(values)
    digits = 2 if median < 5 else 1
    low, _, high = statistics.quantiles(values, method="inclusive") if len(values) > 1 else [median] * 3
    return f"{median:.{digits}f}{unit}" + (f" ({low:.{digits}f}–{high:.{digits}f})" if low < high else "")


def analyze(binary, *logs, threads=1):
    """Returns the command line that analyzes the logs."""
    return [binary, "--format", "json", "--threads", str(threads), *logs]


def with_input(file, *command):
    """Returns a command line that runs the command with the file as its standard input."""
    return ["sh", "-c", 'exec "$@" <"$0"', file, *command]


def size_of(log):
    return f"{log.stat().st_size / 1e6:.0f} MB"


class Bench:
    """Runs the benchmarks and prints a Markdown table row by row. Each name in PARTS is a method of this class."""

    def __init__(self, binaries, options, directory):
        self.binaries, self.options, self.directory, self.lines = binaries, options, directory, []
        self.runs = options.runs or (3 if options.quick else 7)
        self.megabyte = 500_000 if options.quick else 1_000_000
        self.print("what", "this build", "the other", "ratio")
        self.print(*["---"] * 4)

    def print(self, *cells):
        self.lines.append(f"| {' | '.join(cells)} |")
        print(self.lines[-1], flush=True)

    def row(self, label, results, unit):
        """Prints one row with the results of this build, those of the other build, and their ratio."""
        current, other = (*results, [])[:2]
        compared = (format_quartiles(other, unit), format_quartiles(ratios(current, other))) if other else ("", "")
        self.print(label, format_quartiles(current, unit), *compared)

    def start(self):
        """Measures the startup cost on very small logs."""
        three_line_log = self.directory / "three.log"
        lines = (SAMPLE / "node3.log").read_bytes().splitlines(True)
        three_line_log.write_bytes(b"".join([line for line in lines if b"[ERROR]" in line][:3]))
        for label, logs in (
            ("three lines", [three_line_log]),
            (f"a node's log of {len(lines)} lines", [SAMPLE / "node3.log"]),
            ("three nodes", sorted(SAMPLE.glob("node?.log"))),
        ):
            results = measure_alternately(self.binaries, lambda binary: 1000 * run(analyze(binary, *logs)).cpu, 10 * self.runs)
            self.row(label, results, " ms")
        peaks = measure_alternately(self.binaries, lambda binary: run_with_peak_memory(analyze(binary, three_line_log)).peak, self.runs)
        self.row("three lines, peak memory", peaks, " MiB")

    def write_log(self, texts, megabytes):
        return bench_logs.write_daily_log(self.directory / "node.log", texts, megabytes * self.megabyte)

    def write_harmless_log(self, megabytes):
        """Writes a mostly harmless log, which is the start of the --generated log if there is one."""
        if not self.options.generated:
            return self.write_log(bench_logs.mostly_harmless(), megabytes)
        log = self.directory / "node.log"
        with open(self.options.generated, "rb") as generated:
            log.write_bytes(b"".join(generated.readlines(megabytes * self.megabyte)))
        return log

    def dense(self):
        """Measures a log made of real incidents only."""
        self.measure_large_log("event-dense real log", self.write_log(bench_logs.real_logs(self.options.corpus), 400))

    def generated(self):
        """Measures a log of mostly harmless lines, and compares with `wc` and `rg`."""
        log = self.options.generated or self.write_log(bench_logs.mostly_harmless(), 1000)
        cpu_times = self.measure_large_log("generated log, mostly harmless", log)
        exported = subprocess.check_output([self.binaries[0], "rules", "export"]).splitlines(True)
        # rg is faster without Unicode support, but then rejects the few expressions that are not ASCII.
        (self.directory / "signatures").write_bytes(b"".join(filter(bytes.isascii, exported)))
        self.row("… against `wc -l`", [[cpu / run(["wc", "-l", log]).cpu for cpu in cpu_times]], " ×")
        if shutil.which("rg") and not self.options.quick:
            rg_seconds = run(["rg", "-c", "--no-unicode", "-f", self.directory / "signatures", log]).cpu
            self.row("… against `rg -c --no-unicode -f` with the same signatures", [[cpu / rg_seconds for cpu in cpu_times]], " ×")

    def compare(self, label, command):
        """Prints the CPU time and peak memory of the command line that `command` returns for a binary."""
        results = measure_alternately(self.binaries, lambda binary: run_with_peak_memory(command(binary)), self.runs)
        self.row(label, extract(results, lambda result: result.cpu), " s")
        self.row("… peak memory", extract(results, lambda result: result.peak), " MiB")
        return results

    def redact(self):
        """Measures `redact` on both kinds of log, and a report and a support bundle with the whole log."""
        dense = self.write_log(bench_logs.real_logs(self.options.corpus), 50)
        self.compare(f"`redact`, event-dense log, {size_of(dense)}", lambda binary: [binary, "redact", dense])
        log = self.write_harmless_log(50)
        self.compare(f"`redact`, generated log, {size_of(log)}", lambda binary: [binary, "redact", log])
        # An existing file is not overwritten, so each run writes through a link to the null device.
        page, bundle = self.directory / "report.html", self.directory / "bundle.tar.zst"
        for link in (page, bundle):
            link.unlink(missing_ok=True)
            link.symlink_to("/dev/null")
        self.compare("`report`, the same log", lambda binary: [binary, "report", "-o", page, log])
        self.compare("`report --bundle`, the same log", lambda binary: [binary, "report", "--bundle", bundle, log])
        log = self.write_log(bench_logs.mostly_harmless(clients=200_000), 40)
        addresses = len(set(re.findall(rb"'10\.[\d.]+'", log.read_bytes())))
        self.compare(f"`redact`, {addresses:,} different addresses, {size_of(log)}", lambda binary: [binary, "redact", log])

    def threads(self):
        """Measures how much a second thread shortens `redact`."""
        log = self.write_harmless_log(50)
        one, two = measure_alternately("12", lambda threads: run([self.binaries[0], "redact", "--threads", threads, log]).wall, self.runs)
        self.row(f"`redact`, wall time of two threads against one, {size_of(log)}", [ratios(two, one)], " ×")

    def incidents(self):
        """Measures `incidents` on a long history, and how its time grows."""
        times = []
        for repetitions in (10, 40):
            logs = bench_logs.write_long_history(self.directory, repetitions)
            results = self.compare(f"`incidents`, {11 * repetitions} incidents", lambda binary: [binary, "incidents", *logs])
            times.append(extract(results, lambda result: result.cpu))
        self.row("… time for four times as many", list(map(ratios, times[1], times[0])), " ×")

    def explainer(self):
        """Compares the analysis of a dense log with Percona's tool, if it is installed."""
        if not shutil.which("pt-galera-log-explainer"):
            return
        log = self.write_log(bench_logs.real_logs(self.options.corpus), 50)
        explainer = ["pt-galera-log-explainer", "list", "--all", log]
        commands = [explainer, *(analyze(binary, log) for binary in self.binaries)]
        theirs, *ours = measure_alternately(commands, lambda command: run(command).cpu, self.runs)
        self.row(f"speed against pt-galera-log-explainer, event-dense log, {size_of(log)}", [ratios(theirs, times) for times in ours], " ×")

    def rules(self):
        """Measures a log in which nearly every line matches a rule."""
        self.measure_large_log("the examples of all rules", self.write_log(bench_logs.rule_examples(), 20))

    def measure_large_log(self, label, log):
        """Prints all rows for one large log. Returns the single-threaded CPU times of this build."""
        label += f", {size_of(log)}" + ("" if self.builds_read_same_lines(log) else " (**read differently**)")
        results = measure_alternately(self.binaries, lambda binary: [run_with_peak_memory(analyze(binary, log, threads=n)) for n in (1, 2)], self.runs)
        times = extract(results, lambda pair: pair[0].cpu)
        self.row(label, times, " s")
        if not self.options.busy:
            self.row("… gain of a second thread", extract(results, lambda pair: pair[0].wall / pair[1].wall), " ×")
            both = [analyze(self.binaries[0], log)] * 2
            self.row("… gain of a second process", [[2 * single.wall / run(*both).wall for single, _ in results[0]]], " ×")
        self.row("… peak memory, one thread", extract(results, lambda pair: pair[0].peak), " MiB")
        self.row("… peak memory, two threads", extract(results, lambda pair: pair[1].peak), " MiB")
        return times[0]

    def builds_read_same_lines(self, log):
        """Returns whether all builds find the same inputs and line counts in the log. Also warms the page cache."""
        outputs = (subprocess.run(analyze(binary, log, threads=2), capture_output=True, text=True).stdout for binary in self.binaries)
        documents = (json.JSONDecoder().raw_decode(text)[0] for text in outputs)
        return len({tuple(entry["lines"] for entry in document["inputs"]) for document in documents}) == 1

    def many(self):
        """Measures a directory of many small logs."""
        directory = self.directory / "many"
        directory.mkdir()
        for name, lines in bench_growth.many_logs(2000).items():
            (directory / name).write_text("".join(lines))
        results = measure_alternately(self.binaries, lambda binary: run_with_peak_memory(analyze(binary, directory)), self.runs)
        self.row("2,000 small logs of different nodes", extract(results, lambda result: result.cpu), " s")
        self.row("… peak memory", extract(results, lambda result: result.peak), " MiB")

    def servers(self):
        """Measures `mcp` and `follow`, from their start to the end of their input, on a small and a large log."""
        client = {"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": {"name": "bench", "version": "1"}}
        requests = self.directory / "requests.jsonl"
        for label, log in (("a node's log", SAMPLE / "node3.log"), ("event-dense log", self.write_log(bench_logs.real_logs(self.options.corpus), 50))):
            calls = (("initialize", client), ("tools/call", {"name": "analyze", "arguments": {"paths": [log.name]}}))
            messages = ({"jsonrpc": "2.0", "id": method, "method": method, "params": params} for method, params in calls)
            requests.write_text("".join(json.dumps(message) + "\n" for message in messages))
            label += f", {size_of(log)}" if log.parent != SAMPLE else ""
            self.compare(f"`analyze` through `mcp`, {label}", lambda binary: with_input(requests, binary, "mcp", "--root", log.parent))
            self.compare(f"`follow` on a pipe, {label}", lambda binary: with_input(log, binary, "follow", "-"))

    def follow(self):
        """Measures the latency of `follow`."""
        samples = 10 if self.options.quick else 100
        fixture = bench_follow.LatencyFixture(self.directory, self.binaries, samples)
        for label, nodes in (("one node", 1), ("three nodes", 3)):
            results = list(zip(*([fixture.latency(binary, case, nodes) for binary in self.binaries] for case in fixture.cases)))
            self.row(f"`follow`, write to diagnosis after 20 MB of incidents, {label}", results, " ms")
            self.row(f"… p99 of {samples} samples", [[bench_follow.p99(latencies)] for latencies in results], " ms")


def update_performance_doc(lines, options):
    """Replaces the table between the `<!-- bench -->` markers in docs/performance.md."""
    model = re.search(r"model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text())
    commit = subprocess.check_output(["git", "describe", "--always"], cwd=ROOT, text=True).strip()
    other = f" against {options.against_name}" if options.against else ""
    caption = f"Build {commit}{other}, on {os.cpu_count()} processors ({model[1] if model else os.uname().machine}):"
    above, _, below = PERFORMANCE_DOC.read_text().split("<!-- bench -->\n")
    PERFORMANCE_DOC.write_text("<!-- bench -->\n".join([above, "\n".join([caption, "", *lines, "", ""]), below]))


def existing_path(path):
    if not os.path.exists(path):
        raise argparse.ArgumentTypeError(f"{path} does not exist")
    return pathlib.Path(path).resolve()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--against", type=existing_path, metavar="OTHER_BINARY")
    parser.add_argument("--against-name", default="the other build", metavar="NAME", help="name of the other build in docs/performance.md (default %(default)s)")
    parser.add_argument("--binary", type=existing_path, help="measure this binary instead of a fresh release build")
    parser.add_argument("--corpus", type=existing_path, default=ROOT / "samples", help="a directory with */*.log (default samples)")
    parser.add_argument("--generated", type=existing_path, metavar="LOG", help="a mostly harmless log to use instead of the generated one")
    parser.add_argument("--only", action="append", choices=PARTS, help="run only this part; may be repeated")
    parser.add_argument("--runs", type=int, help="pairs of runs (default 7, quick 3)")
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--busy", action="store_true", help="omit the wall-clock rows, because the machine runs other work")
    parser.add_argument("--write", action="store_true")
    parser.add_argument("logs", nargs="*", type=existing_path)
    options = parser.parse_args()
    if options.write and (options.logs or options.only):
        parser.error("--write replaces the whole table, so it cannot be combined with logs or --only")
    if not shutil.which("time"):
        parser.error("peak memory is measured by GNU time: install the package 'time'")
    binaries = [options.binary or bench_follow.build_release(), *filter(None, [options.against])]
    with tempfile.TemporaryDirectory() as directory:
        bench = Bench(binaries, options, pathlib.Path(directory))
        for log in options.logs:
            bench.measure_large_log(log.name, log)
        all_parts = [part for part in PARTS if not (options.busy and part in WALL_CLOCK_PARTS)]
        for part in options.only or ([] if options.logs else all_parts):
            getattr(bench, part)()
    if options.write:
        update_performance_doc(bench.lines, options)


if __name__ == "__main__":
    main()
