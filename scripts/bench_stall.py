#!/usr/bin/env python3
"""What `stall --watch` costs a server of this machine, which something else must keep busy meanwhile.

Usage: bench_stall.py BINARY SOCKET [ROUNDS]
"""

import pathlib
import statistics
import subprocess
import sys
import time

SECONDS = 6
binary, socket, rounds = sys.argv[1], sys.argv[2], int((sys.argv[3:] or [8])[0])


def sql(statement):
    return subprocess.check_output(["mariadb", "-S", socket, "-Ne", statement], text=True).split()[-1]


def commits_a_second():
    count = lambda: int(sql("SHOW GLOBAL STATUS LIKE 'wsrep_last_committed'"))
    first, began = count(), time.monotonic()
    time.sleep(SECONDS)
    return (count() - first) / (time.monotonic() - began)


def processor_seconds(thread):
    return int(pathlib.Path(f"/proc/{thread}/schedstat").read_text().split()[0]) / 1e9


figures = {"commits a second, alone": [], "commits a second, watched": [], "% of a processor in the server": []}
alone, watched, share = figures.values()
for _ in range(rounds):
    alone.append(commits_a_second())
    with subprocess.Popen([binary, "stall", "--watch", "--alone", socket], stdout=subprocess.PIPE) as watch:
        watch.stdout.readline()
        thread = sql("SELECT TID FROM information_schema.PROCESSLIST WHERE ID < CONNECTION_ID() ORDER BY ID")
        time.sleep(1)
        before = processor_seconds(thread)
        watched.append(commits_a_second())
        share.append(100 * (processor_seconds(thread) - before) / SECONDS)
        watch.terminate()
        watch.communicate()
for name, values in figures.items():
    print(f"{name}: {statistics.mean(values):.2f} ± {statistics.stdev(values):.2f}")
