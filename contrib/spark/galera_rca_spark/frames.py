"""The DataFrame API: takes one row per log line and returns one row per cluster."""

import json
from collections.abc import Iterable, Iterator
from typing import Any

import pandas as pd
from pyspark.sql import Column, DataFrame
from pyspark.sql import functions as F
from pyspark.sql.streaming.stateful_processor import StatefulProcessor, StatefulProcessorHandle, TimerValues
from pyspark.sql.types import IntegralType

from .history import Change, History, Retention
from .program import DIAGNOSIS, Line, Program

SETTINGS = {
    "spark.sql.streaming.stateStore.providerClass": (
        "org.apache.spark.sql.execution.streaming.state.RocksDBStateStoreProvider"
    ),
    "spark.sql.streaming.stateStore.rocksdb.changelogCheckpointing.enabled": "true",
    "spark.sql.streaming.noDataMicroBatches.enabled": "false",
}
"""Session settings required for streaming: `SparkSession.builder.config(map=SETTINGS)`. See docs/fleets.md."""

_DIAGNOSES = f"array<struct<{', '.join(f'{name}: {kind}' for name, kind in DIAGNOSIS.items())}>>"
_SUMMARY_SCHEMA = (
    f"cluster string, verdict string, diagnoses {_DIAGNOSES}, withdrawn {_DIAGNOSES}, expired {_DIAGNOSES}, "
    "problems array<string>, lines long"
)
# pandas has a cost per column and group, so the summary is returned as one JSON column and parsed in the JVM.
_PACKED_SCHEMA = "summary string, document string"


def judge(logs: DataFrame, program: Program | None = None, retention: Retention | None = None) -> DataFrame:
    """Diagnoses the root cause for each cluster in a batch or streaming DataFrame.

    `logs` has one row per log line. Rows may be in any order and may be duplicated. The columns are:

    - `cluster`, `node`: the origin of the line.
    - `line`: string or binary, as the server wrote it.
    - `position`: an integer that increases from line to line, such as the byte offset.
    - `file` (optional): distinguishes the files of a node if `position` restarts in each file.

    The result has `cluster`, `verdict`, `diagnoses` (the root cause first), `withdrawn`, `expired`, `problems`,
    `lines`, `document` (galera-rca's JSON output) and `judged_at`. A stream appends a row whenever a cluster gets new
    lines, and the latest row supersedes earlier ones. `retention` applies only to streams. Rows with a null value are
    counted in `problems`.

    Raises `ValueError` if a column is missing or `position` is not an integer.
    """
    runner = program or Program()
    clusters = _normalize_columns(logs).groupBy("cluster")

    def analyze_group(key: tuple[Any, ...], rows: pd.DataFrame) -> pd.DataFrame:
        lines, unusable = _distinct_lines([rows])
        return _packed_row(key[0], Change(runner.judge(lines)), len(lines), unusable)

    if logs.isStreaming:
        processor = _Processor(runner, retention or Retention())
        packed = clusters.transformWithStateInPandas(processor, _PACKED_SCHEMA, "Append", "ProcessingTime")
    else:
        packed = clusters.applyInPandas(analyze_group, _PACKED_SCHEMA)
    unpacked = packed.withColumn("summary", F.from_json("summary", _SUMMARY_SCHEMA))
    return unpacked.select("summary.*", "document", F.current_timestamp().alias("judged_at"))


def from_json(
    messages: DataFrame,
    *,
    cluster: str | Column = "cluster",
    node: str | Column = "node",
    line: str | Column = "line",
    position: str | Column = "position",
    file: str | Column = "file",
) -> DataFrame:
    """Builds the input of `judge` from a JSON object in each `value`, as the `kafka` and `text` sources provide it.

    A string argument is the path of a JSON field, such as `kubernetes.pod_name`. A Column argument refers to
    `messages`, such as Kafka's `col("offset")`. Missing fields and invalid JSON become null.
    """

    def extract(source: str | Column, kind: str) -> Column:
        return F.try_variant_get("value", f"$.{source}", kind) if isinstance(source, str) else source.cast(kind)

    parsed = messages.withColumn("value", F.try_parse_json(F.col("value").cast("string")))
    texts = {"cluster": cluster, "node": node, "file": file, "line": line}
    columns = [extract(source, "string").alias(name) for name, source in texts.items()]
    return parsed.select(*columns, extract(position, "long").alias("position"))


class _Processor(StatefulProcessor):
    def __init__(self, program: Program, retention: Retention) -> None:
        self.program, self.retention = program, retention

    def init(self, handle: StatefulProcessorHandle) -> None:
        # The state TTL removes clusters that stop logging. Every update resets it, so `History` also expires each line.
        self.state = handle.getValueState("history", "lines binary, told string", self.retention.milliseconds)

    def handleInputRows(self, key: Any, rows: Iterator[Any], timerValues: TimerValues) -> Iterator[pd.DataFrame]:
        lines, unusable = _distinct_lines(rows)
        stored = self.state.get()
        history = History.deserialize(*stored) if stored else History()
        if unusable or not lines <= history.arrivals.keys():
            change = history.add(lines, timerValues.getCurrentProcessingTimeInMs(), self.program, self.retention)
            self.state.update(history.serialize())
            yield _packed_row(key[0], change, len(history.arrivals), unusable)


def _normalize_columns(logs: DataFrame) -> DataFrame:
    """Validates and selects the five input columns. Only `line` may be null, because a single null position would make
    pandas convert all positions to floats.
    """
    if missing := [name for name in ("cluster", "node", "position", "line") if name not in logs.columns]:
        raise ValueError(f"the logs have no column {', '.join(missing)}; they have {', '.join(logs.columns)}")
    if not isinstance(logs.schema["position"].dataType, IntegralType):
        raise ValueError("position must be an integer that increases from line to line, such as the byte offset")
    cluster, node, position = F.col("cluster").cast("string"), F.col("node").cast("string"), F.col("position")
    file = F.col("file").cast("string") if "file" in logs.columns else F.lit("")
    is_usable = cluster.isNotNull() & (node != "") & position.isNotNull()
    return logs.select(
        *(F.coalesce(column, F.lit("")).alias(name) for name, column in dict(cluster=cluster, node=node, file=file).items()),
        F.coalesce(position, F.lit(0)).cast("long").alias("position"),
        F.when(is_usable, F.col("line").cast("binary")).alias("line"),
    )


def _distinct_lines(frames: Iterable[pd.DataFrame]) -> tuple[set[Line], int]:
    """Returns the distinct lines and the number of unusable rows."""
    rows: list[Any] = []
    for frame in frames:
        rows += zip(*(frame[name].tolist() for name in ("node", "file", "position", "line")))
    usable = [row for row in rows if row[3] is not None]
    return set(usable), len(rows) - len(usable)


def _packed_row(cluster: str, change: Change, lines: int, unusable: int) -> pd.DataFrame:
    result = change.result
    skipped = [f"rows without cluster, node, position or line were left out: {unusable}"] if unusable else []
    summary = {
        "cluster": cluster,
        # As in the CLI, incomplete input never gets the verdict "healthy".
        "verdict": "unknown" if unusable and result.verdict == "healthy" else result.verdict,
        "diagnoses": result.diagnoses,
        "withdrawn": change.withdrawn,
        "expired": change.expired,
        "problems": result.problems + skipped,
        "lines": lines,
    }
    return pd.DataFrame([[json.dumps(summary), result.document]], columns=["summary", "document"], dtype=object)
