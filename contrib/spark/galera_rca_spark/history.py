"""What a stream remembers of one cluster, and what new lines change. Knows no Spark."""

import json
from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import timedelta

import pyarrow as pa

from .program import Diagnosis, Judgement, Line, Program

_STORED = pa.schema(
    {"node": pa.string(), "file": pa.string(), "position": pa.int64(), "line": pa.binary(), "arrived": pa.int64()}
)


@dataclass(frozen=True)
class Retention:
    """How much of each cluster a stream keeps. Every batch with new lines of it costs a run over all of that."""

    time_to_live: timedelta = timedelta(hours=24)
    """From the arrival of a line, whatever time it names."""
    lines: int = 200_000
    """Beyond so many, those that came first go."""

    def __post_init__(self) -> None:
        if self.milliseconds < 1 or self.lines < 1:
            raise ValueError("time_to_live and lines must be above zero")

    @property
    def milliseconds(self) -> int:
        return self.time_to_live // timedelta(milliseconds=1)


@dataclass(frozen=True)
class Change:
    """A judgement, and the diagnoses of the one before it that it no longer has."""

    judgement: Judgement
    withdrawn: list[Diagnosis] = field(default_factory=list)
    """New lines refute them, or show them to be symptoms."""
    expired: list[Diagnosis] = field(default_factory=list)
    """Nothing speaks against them, but their lines are no longer kept."""


@dataclass
class History:
    """The raw lines, so that a new program or new rules need no new state."""

    arrivals: dict[Line, int] = field(default_factory=dict)
    """When each line came first, in milliseconds since 1970; the oldest first."""
    told: list[Diagnosis] = field(default_factory=list)

    def add(self, lines: Iterable[Line], now: int, program: Program, retention: Retention) -> Change:
        """Takes lines in, lets old ones go, and judges anew."""
        everything = self.arrivals
        # By position, so that too large a batch costs each node its oldest lines, and not one node all.
        for line in sorted(lines, key=lambda line: (line[2], line)):
            everything.setdefault(line, now)
        oldest = now - retention.milliseconds
        self.arrivals = dict([one for one in everything.items() if one[1] > oldest][-retention.lines :])
        judgement = program.judge(self.arrivals)
        if judgement.document is None:
            return Change(judgement)
        gone = withdrawn = _without(self.told, judgement.diagnoses)
        if gone and len(self.arrivals) < len(everything):
            withdrawn = _without(gone, program.judge(everything).diagnoses)
        self.told = judgement.diagnoses
        return Change(judgement, withdrawn, _without(gone, withdrawn))

    def stored(self) -> tuple[bytes, str]:
        """The lines as an Arrow stream with zstd, and what was told as JSON."""
        out = pa.BufferOutputStream()
        options = pa.ipc.IpcWriteOptions(compression="zstd", use_threads=False)
        with pa.ipc.new_stream(out, _STORED, options=options) as writer:
            if self.arrivals:
                writer.write(pa.record_batch([*zip(*self.arrivals), list(self.arrivals.values())], schema=_STORED))
        return out.getvalue().to_pybytes(), json.dumps(self.told)

    @classmethod
    def restored(cls, lines: bytes, told: str) -> "History":
        """The reverse of `stored`."""
        table = pa.ipc.open_stream(lines, options=pa.ipc.IpcReadOptions(use_threads=False)).read_all()
        *parts, arrived = (column.to_numpy().tolist() for column in table.columns)
        return cls(dict(zip(zip(*parts), arrived)), json.loads(told))


def _without(some: list[Diagnosis], others: list[Diagnosis]) -> list[Diagnosis]:
    """Not by id: an earlier line moves the beginning of an incident, and so its id, and refutes nothing."""

    def subjects(one: Diagnosis) -> set[tuple[str, str]]:
        return {(one["rule"], node) for node in one["node"].split(", ")}

    standing = {subject for one in others for subject in subjects(one)}
    return [one for one in some if not subjects(one) <= standing]
