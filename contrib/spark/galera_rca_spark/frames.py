"""Rows of lines in, a row for each cluster out."""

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
"""What a session needs for streams: `SparkSession.builder.config(map=SETTINGS)`. docs/fleets.md tells why."""

_DIAGNOSES = f"array<struct<{', '.join(f'{name}: {kind}' for name, kind in DIAGNOSIS.items())}>>"
_SUMMARY = (
    f"cluster string, verdict string, diagnoses {_DIAGNOSES}, withdrawn {_DIAGNOSES}, expired {_DIAGNOSES}, "
    "problems array<string>, lines long"
)
# Each column costs pandas time for each group, so the JVM takes the summary apart.
_PACKED = "summary string, document string"


def judge(logs: DataFrame, program: Program | None = None, retention: Retention | None = None) -> DataFrame:
    """Names the root cause for each cluster of an archive or a stream.

    `logs` has a row for each line, in any order and any number of times:

    - `cluster`, `node`: whose line it is.
    - `line`: string or binary, as the server wrote it.
    - `position`: an integer that rises from line to line, such as the byte offset.
    - `file` (optional): tells the files of a node apart, where `position` begins anew in each.

    The result has `cluster`, `verdict`, `diagnoses` (the root cause first), `withdrawn`, `expired`, `problems`, `lines`,
    `document` (the program's JSON) and `judged_at`. A stream appends a row whenever a cluster gets new lines; the latest
    holds. `retention` is for streams only. Rows with a null are counted in `problems`.

    Raises `ValueError` where a column is missing, or `position` is no integer.
    """
    runner = program or Program()
    clusters = _checked(logs).groupBy("cluster")

    def whole(key: tuple[Any, ...], rows: pd.DataFrame) -> pd.DataFrame:
        lines, unusable = _lines([rows])
        return _packed(key[0], Change(runner.judge(lines)), len(lines), unusable)

    if logs.isStreaming:
        processor = _Processor(runner, retention or Retention())
        packed = clusters.transformWithStateInPandas(processor, _PACKED, "Append", "ProcessingTime")
    else:
        packed = clusters.applyInPandas(whole, _PACKED)
    unpacked = packed.withColumn("summary", F.from_json("summary", _SUMMARY))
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
    """Rows for `judge` from a JSON object in each `value`, as the sources `kafka` and `text` give it.

    A string is the path of a field, such as `kubernetes.pod_name`; a column is one of `messages`, such as Kafka's
    `col("offset")`. What is missing or no JSON becomes null.
    """

    def taken(source: str | Column, kind: str) -> Column:
        return F.try_variant_get("value", f"$.{source}", kind) if isinstance(source, str) else source.cast(kind)

    parsed = messages.withColumn("value", F.try_parse_json(F.col("value").cast("string")))
    texts = {"cluster": cluster, "node": node, "file": file, "line": line}
    columns = [taken(source, "string").alias(name) for name, source in texts.items()]
    return parsed.select(*columns, taken(position, "long").alias("position"))


class _Processor(StatefulProcessor):
    def __init__(self, program: Program, retention: Retention) -> None:
        self.program, self.retention = program, retention

    def init(self, handle: StatefulProcessorHandle) -> None:
        # This lets a silent cluster go. One that keeps writing renews it, so `History` ages each line, too.
        self.state = handle.getValueState("history", "lines binary, told string", self.retention.milliseconds)

    def handleInputRows(self, key: Any, rows: Iterator[Any], timerValues: TimerValues) -> Iterator[pd.DataFrame]:
        lines, unusable = _lines(rows)
        stored = self.state.get()
        history = History.restored(*stored) if stored else History()
        if unusable or not lines <= history.arrivals.keys():
            change = history.add(lines, timerValues.getCurrentProcessingTimeInMs(), self.program, self.retention)
            self.state.update(history.stored())
            yield _packed(key[0], change, len(history.arrivals), unusable)


def _checked(logs: DataFrame) -> DataFrame:
    """The five columns. Only `line` may be null: one null would make pandas round all positions to floats."""
    if missing := [name for name in ("cluster", "node", "position", "line") if name not in logs.columns]:
        raise ValueError(f"the logs have no column {', '.join(missing)}; they have {', '.join(logs.columns)}")
    if not isinstance(logs.schema["position"].dataType, IntegralType):
        raise ValueError("position must be an integer that rises from line to line, such as the byte offset")
    cluster, node, position = F.col("cluster").cast("string"), F.col("node").cast("string"), F.col("position")
    file = F.col("file").cast("string") if "file" in logs.columns else F.lit("")
    is_usable = cluster.isNotNull() & (node != "") & position.isNotNull()
    return logs.select(
        *(F.coalesce(one, F.lit("")).alias(name) for name, one in dict(cluster=cluster, node=node, file=file).items()),
        F.coalesce(position, F.lit(0)).cast("long").alias("position"),
        F.when(is_usable, F.col("line").cast("binary")).alias("line"),
    )


def _lines(frames: Iterable[pd.DataFrame]) -> tuple[set[Line], int]:
    """The distinct lines, and how many rows are none."""
    rows: list[Any] = []
    for frame in frames:
        rows += zip(*(frame[name].tolist() for name in ("node", "file", "position", "line")))
    usable = [row for row in rows if row[3] is not None]
    return set(usable), len(rows) - len(usable)


def _packed(cluster: str, change: Change, lines: int, unusable: int) -> pd.DataFrame:
    judgement = change.judgement
    left_out = [f"rows without cluster, node, position or line were left out: {unusable}"] if unusable else []
    summary = {
        "cluster": cluster,
        # As in the program: what was not read whole is never healthy.
        "verdict": "unknown" if unusable and judgement.verdict == "healthy" else judgement.verdict,
        "diagnoses": judgement.diagnoses,
        "withdrawn": change.withdrawn,
        "expired": change.expired,
        "problems": judgement.problems + left_out,
        "lines": lines,
    }
    return pd.DataFrame([[json.dumps(summary), judgement.document]], columns=["summary", "document"], dtype=object)
