#!/usr/bin/env python3
"""Measure what an export costs against its plain text: time, processor time and peak memory.

  scripts/bench_exports.py                    three logs made of the samples, 20 MB each, with target/release/galera-rca
  scripts/bench_exports.py db1.log db2.log    your own logs, one for each node
  BIN=path/to/galera-rca scripts/bench_exports.py --size 100 --threads 1

The exit status is 1 where a shape takes more than three times the time of the plain logs, or gives another answer.
"""
import argparse
import csv
import datetime
import heapq
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent
TOOL = pathlib.Path(os.environ.get("BIN", ROOT / "target" / "release" / "galera-rca")).resolve()
AIM = 3
RUNS = 5
HEAD = re.compile(r"(\d{4}-\d\d-\d\d)[ T]([ \d]\d:\d\d:\d\d)")


def made_logs(folder, megabytes):
    """The same incident, day after day."""
    samples = sorted((ROOT / "samples" / "kill9-one-restart").glob("*.log"))
    days = [datetime.date(2000, 1, 1) + datetime.timedelta(day) for day in range(megabytes * 10**6 // samples[0].stat().st_size)]
    for sample in samples:
        text = sample.read_text()
        with open(folder / sample.name, "w") as out:
            for day in days:
                out.write(text.replace("2026-11-24", f"{day}").replace("20261124", f"{day:%Y%m%d}"))
    return [folder / sample.name for sample in samples]


def entries(log):
    when, host = "2000-01-01T00:00:00.000Z", log.stem
    with open(log, errors="replace") as lines:
        for line in lines:
            if head := HEAD.match(line):
                when = f"{head[1]}T{head[2].replace(' ', '0')}.000Z"
            yield when, host, line.rstrip("\n")


def mixed(logs):
    return heapq.merge(*map(entries, logs), key=lambda entry: entry[0])


def json_lines(out, logs, order=iter):
    for when, host, line in order(mixed(logs)):
        out.write(f'{{"labels":{{"namespace":"prod","pod":"{host}"}},"line":{json.dumps(line)},"timestamp":"{when}"}}\n')


def newest_first(out, logs):
    json_lines(out, logs, lambda all: reversed(list(all)))


def one_document(out, logs):
    for number, log in enumerate(logs):
        out.write(("," if number else '{"result":[') + f'{{"stream":{{"pod":"{log.stem}"}},"values":[')
        out.writelines(f'{"," if at else ""}["{when}",{json.dumps(line)}]' for at, (when, _, line) in enumerate(entries(log)))
        out.write("]}")
    out.write("]}")


def quoted_csv(out, logs):
    out.write("_time,host,_raw\n")
    csv.writer(out, quoting=csv.QUOTE_ALL).writerows(mixed(logs))


def text_columns(out, logs):
    out.writelines(f"{when} mariadb/{host} {line}\n" for when, host, line in mixed(logs))


def write(shape, path, logs):
    """In a process of its own: the memory of this one would count as that of the tool."""
    if os.fork() == 0:
        with open(path, "w") as out:
            shape(out, logs)
        os._exit(0)
    os.wait()


def run(arguments):
    began = time.perf_counter()
    child = subprocess.Popen([TOOL, "--format", "ndjson", *arguments], stdout=subprocess.PIPE)
    told = child.stdout.readlines()
    usage = os.wait4(child.pid, 0)[2]
    took = time.perf_counter() - began
    first = [(one["rule"], one["node"], one["confidence"]) for one in map(json.loads, told) if one["type"] == "diagnosis"][:1]
    return took, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024, first


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("logs", nargs="*", type=pathlib.Path)
    parser.add_argument("--size", type=int, default=20, help="MB of each log that is made")
    parser.add_argument("--threads")
    options = parser.parse_args()
    more = ["--threads", options.threads] if options.threads else []
    missed = False
    with tempfile.TemporaryDirectory() as folder:
        logs = options.logs or made_logs(pathlib.Path(folder), options.size)
        export = pathlib.Path(folder) / "export"
        print(f"{'against plain':14} {'size':>5} {'time':>5} {'cpu':>5} {'MiB':>4} {'plain':>5}  answer")
        for shape in (json_lines, newest_first, one_document, quoted_csv, text_columns):
            write(shape, export, logs)
            pairs = [(run([*logs, *more]), run([export, *more])) for _ in range(RUNS)]
            plain, own = ([min(values) for values in zip(*runs)] for runs in zip(*pairs))
            size = export.stat().st_size / sum(log.stat().st_size for log in logs)
            answer = "same" if own[3] == plain[3] else f"{own[3]} for {plain[3]}"
            print(f"{shape.__name__:14} {size:5.1f} {own[0] / plain[0]:5.1f} {own[1] / plain[1]:5.1f} {own[2]:4.0f} {plain[2]:5.0f}  {answer}")
            missed |= own[0] > AIM * plain[0] or answer != "same"
    return int(missed)


if __name__ == "__main__":
    sys.exit(main())
