"""The large test, on a local-cluster of two executors: `scripts/integrations/spark large [CLUSTERS]`.

Prints the CPU time of all processes for each run. Fails if a document differs from that of a run without Spark.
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

CLUSTERS_PER_FILE = 250


@contextmanager
def in_background(action, seconds):
    """Calls `action` every `seconds` in a background thread, until it returns true or the block ends."""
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


def cpu_seconds_by_process():
    """Returns the CPU seconds so far by (category, process).

    No parent waits for Spark's workers, so they must be sampled while they run. The workers do wait for galera-rca, so
    its time is their child time.
    """
    seconds = {}
    for process in psutil.Process().children(recursive=True):
        with suppress(psutil.Error):
            name, times = process.name(), process.cpu_times()
            if name == "java":
                seconds["JVM", process] = times.user + times.system
            elif name.startswith("python"):
                seconds["Python", process] = times.user + times.system
                seconds["program", process] = times.children_user + times.children_system
    return seconds


@contextmanager
def measured(name, clusters):
    before, latest, spent = cpu_seconds_by_process(), {}, Counter()
    with in_background(lambda: latest.update(cpu_seconds_by_process()), 1):
        yield
    for key, seconds in (latest | cpu_seconds_by_process()).items():
        spent[key[0]] += seconds - before.get(key, 0)
    totals = [spent.total(), spent["program"], spent["Python"], spent["JVM"]]
    cells = [name, str(clusters), f"{spent.total():.1f}", *(f"{1000 * total / clusters:.1f}" for total in totals)]
    print(f"| {' | '.join(cells)} |", flush=True)


@contextmanager
def kill_one_executor(spark, partitions):
    """Kills one executor when half of the analysis tasks have completed."""
    tracker, killed = spark.sparkContext.statusTracker(), []

    def kill():
        stages = filter(None, map(tracker.getStageInfo, tracker.getActiveStageIds()))
        if any(stage.numTasks == partitions > stage.numCompletedTasks >= partitions // 2 for stage in stages):
            for process in psutil.Process().children(recursive=True):
                with suppress(psutil.Error):
                    if not killed and any(word.endswith("CoarseGrainedExecutorBackend") for word in process.cmdline()):
                        process.kill()
                        killed.append(process)
        return killed

    with in_background(kill, 0.2):
        yield
    assert killed, "the run finished before an executor could be killed; use more clusters"


def compare(actual, expected):
    wrong = [cluster for cluster in actual | expected if actual.get(cluster) != expected.get(cluster)]
    assert not wrong, f"{len(wrong)} of {len(expected)} differ from direct runs: {wrong[:10]}"


def run_baseline(spark, directory):
    """Groups the rows as `judge` does but only counts them, which measures the overhead of Spark and pandas."""
    logs = fleet.rows(spark, directory).groupBy("cluster")
    logs.applyInPandas(lambda rows: pd.DataFrame({"lines": [len(rows)]}), "lines long").collect()


def generate_fleet(directory, size):
    expected = {}
    for first in range(0, size, CLUSTERS_PER_FILE):
        expected |= fleet.generate(directory, range(first, min(size, first + CLUSTERS_PER_FILE)))
    return directory, expected


def main(work, size):
    sizes = [count for count in (1, 10, 100, 1000) if count < size] + [size]
    fleets = [generate_fleet(work / str(count), count) for count in sizes]
    directory, expected = fleets[-1]
    partitions = max(8, size // 400)
    # The workers of a local-cluster require these variables.
    os.environ.update(SPARK_HOME=pyspark.__path__[0], SPARK_SCALA_VERSION="2.13")
    settings = {"spark.sql.adaptive.enabled": "false", "spark.executor.memory": "2g", "spark.log.level": "OFF"}
    with fleet.session("local-cluster[2,1,2048]", partitions, **settings) as spark:
        print("| run | clusters | seconds | ms a cluster | program | Python | JVM |\n|---|--:|--:|--:|--:|--:|--:|")
        with measured("archive, cold, an executor killed", size), kill_one_executor(spark, partitions):
            compare(fleet.archive(spark, directory), expected)
        for part, part_expected in reversed(fleets):
            with measured("archive", len(part_expected)):
                compare(fleet.archive(spark, part), part_expected)
        with measured("Spark alone: the same groups, only counted", size):
            run_baseline(spark, directory)
        with measured("stream, early lines", size):
            fleet.stream(spark, (directory / "early").iterdir(), work)
        with measured("stream restarted, late lines, an executor killed", size), kill_one_executor(spark, partitions):
            fleet.stream(spark, (directory / "late").iterdir(), work)
        results = spark.read.parquet(f"{work}/judged")
        compare(fleet.digests(results), expected)
        rows = results.selectExpr("cluster", "lines", "size(withdrawn) withdrawn").collect()
    assert len(rows) == 2 * size, "each batch must report each cluster once"
    lines = sum({row.cluster: row.lines for row in sorted(rows)}.values())
    state = sum(file.stat().st_size for file in work.glob("checkpoint/state/**/2[._]*changelog"))
    print(f"\n{size} of {size} identical to direct runs, as archive and as stream: {lines} distinct lines,")
    print(f"{sum(row.withdrawn for row in rows)} diagnoses withdrawn, {state // size} bytes of state a cluster")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        main(Path(scratch), int(sys.argv[1]) if sys.argv[1:] else 5000)
