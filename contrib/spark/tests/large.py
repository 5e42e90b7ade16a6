"""The large test, on a local-cluster of two executors: `scripts/spark large [CLUSTERS]`.

Prints the processor time of all processes for each run, and fails where a document is not that of a direct run.
"""

import os
import sys
import tempfile
import threading
from collections import Counter
from contextlib import contextmanager, suppress
from pathlib import Path

import fleet
import pandas as pd
import psutil
import pyspark

CLUSTERS_IN_A_FILE = 250


@contextmanager
def meanwhile(action, seconds):
    """Calls `action` again and again, until it returns true."""
    done = threading.Event()

    def repeat():
        while not done.wait(seconds) and not action():
            pass

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def seconds_so_far():
    """Nobody waits for Spark's workers, so their time must be read while they live. They do wait for the program."""
    seen = {}
    for process in psutil.Process().children(recursive=True):
        with suppress(psutil.Error):
            name, times = process.name(), process.cpu_times()
            if name == "java":
                seen["JVM", process] = times.user + times.system
            elif name.startswith("python"):
                seen["Python", process] = times.user + times.system
                seen["program", process] = times.children_user + times.children_system
    return seen


@contextmanager
def measured(name, clusters):
    before, latest, spent = seconds_so_far(), {}, Counter()
    with meanwhile(lambda: latest.update(seconds_so_far()), 1):
        yield
    for key, seconds in (latest | seconds_so_far()).items():
        spent[key[0]] += seconds - before.get(key, 0)
    each = [spent.total(), spent["program"], spent["Python"], spent["JVM"]]
    cells = [name, str(clusters), f"{spent.total():.1f}", *(f"{1000 * one / clusters:.1f}" for one in each)]
    print(f"| {' | '.join(cells)} |", flush=True)


@contextmanager
def losing_an_executor(spark, partitions):
    """Kills one when half of the tasks that judge are done."""
    tracker, killed = spark.sparkContext.statusTracker(), []

    def kill():
        stages = filter(None, map(tracker.getStageInfo, tracker.getActiveStageIds()))
        if any(one.numTasks == partitions > one.numCompletedTasks >= partitions // 2 for one in stages):
            for process in psutil.Process().children(recursive=True):
                with suppress(psutil.Error):
                    if not killed and any(word.endswith("CoarseGrainedExecutorBackend") for word in process.cmdline()):
                        process.kill()
                        killed.append(process)
        return killed

    with meanwhile(kill, 0.2):
        yield
    assert killed, "the run was over before an executor could be killed: take more clusters"


def compare(found, expected):
    wrong = [cluster for cluster in found | expected if found.get(cluster) != expected.get(cluster)]
    assert not wrong, f"{len(wrong)} of {len(expected)} differ from direct runs: {wrong[:10]}"


def idle(spark, folder):
    """The way of `judge` through Spark and pandas with nothing to do, which no function can undercut."""
    logs = fleet.rows(spark, folder).groupBy("cluster")
    logs.applyInPandas(lambda rows: pd.DataFrame({"lines": [len(rows)]}), "lines long").collect()


def generated(folder, size):
    expected = {}
    for first in range(0, size, CLUSTERS_IN_A_FILE):
        expected |= fleet.generate(folder, range(first, min(size, first + CLUSTERS_IN_A_FILE)))
    return folder, expected


def main(work, size):
    sizes = [one for one in (1, 10, 100, 1000) if one < size] + [size]
    fleets = [generated(work / str(one), one) for one in sizes]
    folder, expected = fleets[-1]
    partitions = max(8, size // 400)
    # The workers of a local-cluster ask for these.
    os.environ.update(SPARK_HOME=pyspark.__path__[0], SPARK_SCALA_VERSION="2.13")
    settings = {"spark.sql.adaptive.enabled": "false", "spark.executor.memory": "2g", "spark.log.level": "OFF"}
    with fleet.session("local-cluster[2,1,2048]", partitions, **settings) as spark:
        print("| run | clusters | seconds | ms a cluster | program | Python | JVM |\n|---|--:|--:|--:|--:|--:|--:|")
        with measured("archive, cold, an executor killed", size), losing_an_executor(spark, partitions):
            compare(fleet.archive(spark, folder), expected)
        for part, wanted in reversed(fleets):
            with measured("archive", len(wanted)):
                compare(fleet.archive(spark, part), wanted)
        with measured("Spark alone: the same groups, only counted", size):
            idle(spark, folder)
        with measured("stream, early lines", size):
            fleet.stream(spark, (folder / "early").iterdir(), work)
        with measured("stream restarted, late lines, an executor killed", size), losing_an_executor(spark, partitions):
            fleet.stream(spark, (folder / "late").iterdir(), work)
        judged = spark.read.parquet(f"{work}/judged")
        compare(fleet.digests(judged), expected)
        rows = judged.selectExpr("cluster", "lines", "size(withdrawn) withdrawn").collect()
    assert len(rows) == 2 * size, "each batch tells of each cluster once"
    lines = sum({row.cluster: row.lines for row in sorted(rows)}.values())
    state = sum(file.stat().st_size for file in work.glob("checkpoint/state/**/2[._]*changelog"))
    print(f"\n{size} of {size} identical to direct runs, as archive and as stream: {lines} distinct lines,")
    print(f"{sum(row.withdrawn for row in rows)} diagnoses withdrawn, {state // size} bytes of state a cluster")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        main(Path(scratch), int(sys.argv[1]) if sys.argv[1:] else 5000)
