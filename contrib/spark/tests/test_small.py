"""Real Spark and the real program, on one cluster for each sample."""

import json
from dataclasses import replace
from datetime import timedelta

import fleet
import pytest
from fleet import PROGRAM, SAMPLES
from pyspark.sql import functions as F

from galera_rca_spark import Program, Retention, from_json, judge
from galera_rca_spark.history import History

CASE = {path.stem: path.read_bytes() for path in sorted((SAMPLES / "sst-user-missing").glob("*.log"))}
IDLE = ("other", "", 10**6, b"2026-11-24  9:00:00 0 [Note] InnoDB: Buffer pool(s) load completed")


def lines(*nodes):
    return [(node, "", at, line) for node in nodes or CASE for at, line in enumerate(CASE[node].splitlines())]


@pytest.fixture(scope="module")
def spark():
    # For so little work the optimising compiler of the JVM costs more than it saves.
    with fleet.session("local[1]", 2, **{"spark.driver.extraJavaOptions": "-XX:TieredStopAtLevel=1"}) as spark:
        yield spark


@pytest.fixture(scope="module")
def generated(tmp_path_factory):
    folder = tmp_path_factory.mktemp("fleet")
    return folder, fleet.generate(folder, range(len(fleet.CASES)))


def test_an_archive_is_judged_as_direct_runs_judge(spark, generated):
    folder, expected = generated
    assert len(set(expected.values())) == len(fleet.CASES) > 20
    assert fleet.archive(spark, folder) == expected


def test_a_restarted_stream_ends_as_direct_runs_and_withdraws_what_late_logs_refute(spark, generated, tmp_path):
    folder, expected = generated
    for wave in ("early", "late", "early"):
        fleet.stream(spark, (folder / wave).iterdir(), tmp_path)
    judged = spark.read.parquet(f"{tmp_path}/judged")
    assert fleet.digests(judged) == expected
    rows = sorted(judged.drop("document").collect(), key=lambda row: (row.cluster, row.judged_at))
    assert len(rows) == 2 * len(expected), "lines that are known bring no row"
    assert any(row.withdrawn for row in rows)
    for early, late in zip(rows[::2], rows[1::2]):
        standing = {one.rule for one in late.diagnoses}
        assert {one for one in early.diagnoses if one.rule not in standing} <= set(late.withdrawn)
        assert set(late.withdrawn) <= set(early.diagnoses) - set(late.diagnoses)
        assert not (early.withdrawn or late.expired or late.problems)


def test_json_as_kafka_and_object_stores_give_it(spark, tmp_path):
    # Nanoseconds, which a float can't tell apart.
    entries = [
        {"k8s": {"ns": "a", "pod": n}, "at": 2**60 + at, "log": f"{text.decode()}\n"} for n, _, at, text in lines()
    ]
    values = [*map(json.dumps, entries), "no JSON", '{"k8s": {"ns": "a", "pod": "node1"}}']
    (tmp_path / "logs.json").write_text("\n".join(reversed(values)))
    records = spark.createDataFrame(list(enumerate(map(str.encode, values))), "offset long, value binary")
    for source, position in (spark.read.text(str(tmp_path)), "at"), (records, F.col("offset")):
        logs = from_json(source, cluster="k8s.ns", node="k8s.pod", line="log", position=position)
        nobody, one = sorted(judge(logs, PROGRAM).collect())
        assert one.document == fleet.direct(CASE)
        assert one.diagnoses[0].id == json.loads(one.document)["diagnoses"][0]["id"]
        assert (nobody.cluster, nobody.verdict, len(nobody.problems), len(one.problems)) == ("", "unknown", 1, 1)


def test_wrong_columns_are_told_at_once(spark):
    with pytest.raises(ValueError, match="no column node, position"):
        judge(spark.sql("select 'a' cluster, 'b' line"))
    with pytest.raises(ValueError, match="must be an integer"):
        judge(spark.sql("select 'a' cluster, 'b' line, 'c' node, now() position"))


@pytest.mark.parametrize("retention", [Retention(timedelta(seconds=1)), Retention(lines=1)])
def test_what_is_no_longer_kept_is_expired_and_not_withdrawn(retention):
    history = History()
    told = history.add(lines(), 0, PROGRAM, Retention()).judgement.diagnoses
    assert History.restored(*history.stored()) == history
    assert len(history.stored()[0]) < sum(map(len, CASE.values())) / 3
    change = history.add([IDLE], 1000, PROGRAM, retention)
    assert told and (change.expired, change.withdrawn, list(history.arrivals)) == (told, [], [IDLE])


def test_a_run_that_fails_withdraws_nothing():
    history = History()
    told = history.add(lines(), 0, PROGRAM, Retention()).judgement.diagnoses
    for broken in Program("false"), replace(PROGRAM, timeout=0):
        change = history.add([IDLE], 1, broken, Retention())
        assert change.judgement.problems and (change.withdrawn, history.told) == ([], told)


def test_files_of_a_node_are_ordered_by_their_content():
    rotated = [(node, "z" if at < 60 else "a", at if at < 60 else at - 60, text) for node, _, at, text in lines()]
    assert PROGRAM.judge(rotated).diagnoses == PROGRAM.judge(lines()).diagnoses


def test_no_name_and_no_line_ends_the_job(tmp_path):
    names = [f"{tmp_path}/out", "../up", "--help", "a=b", "\0", "ü" * 999]
    judgement = PROGRAM.judge((name, "", 0, IDLE[3] + b" %d" % at) for at, name in enumerate(names))
    assert len(json.loads(judgement.document)["inputs"]) == len(names) and not list(tmp_path.iterdir())
    for text in b"", b"\0\xff" * 99, b"Dear support":
        assert PROGRAM.judge([("a", "", 0, text)]).verdict == "unknown"
    assert History.restored(*History().stored()) == History()


def test_what_would_strike_all_clusters_ends_the_job():
    for program, words in (Program("./absent"), "install it"), (replace(PROGRAM, options=["--nope"]), "--nope"):
        with pytest.raises(RuntimeError, match=words):
            program.judge(lines())
