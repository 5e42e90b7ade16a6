"""A generated fleet, what direct runs say of it, and the two ways through Spark. For the small test and the large one."""

import hashlib
import os
import random
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq
from pyspark.errors import StreamingQueryException
from pyspark.sql import SparkSession
from pyspark.sql import functions as F

from galera_rca_spark import SETTINGS, Program, judge

SAMPLES = Path(__file__).resolve().parents[3] / "samples"
CASES = sorted(path.parent for path in SAMPLES.rglob("incident.toml"))
PROGRAM = Program(os.environ["GALERA_RCA"])
SCHEMA = "cluster string, node string, position long, line binary"
WAVES = ("early", "late")


def session(master, partitions, **more):
    os.environ["PYSPARK_PYTHON"] = sys.executable
    os.environ["SPARK_LOCAL_IP"] = "127.0.0.1"
    quiet = {"spark.ui.enabled": "false", "spark.ui.showConsoleProgress": "false", "spark.log.level": "ERROR"}
    settings = {**SETTINGS, **quiet, "spark.sql.shuffle.partitions": partitions, **more}
    return SparkSession.builder.master(master).config(map=settings).getOrCreate()


def logs_of(number):
    """The real logs of a sample, with names and addresses that no other cluster has: a stray line would show."""
    logs = {}
    for path in sorted(CASES[number % len(CASES)].glob("*.log")):
        text = re.sub(rb"node(?=\d)", b"c%d-db" % number, path.read_bytes())
        text = text.replace(b"127.0.1.", b"10.%d.%d." % divmod(number, 256))
        logs[path.stem.replace("node", f"c{number}-db")] = text
    return logs


def direct(logs):
    """The document of a run over the files as they were written."""
    with tempfile.TemporaryDirectory() as folder:
        for node, text in logs.items():
            Path(folder, f"{node}.log").write_bytes(text)
        command = [PROGRAM.path, "--format=json", *(f"--node={node}={node}.log" for node in logs)]
        return subprocess.run(command, cwd=folder, capture_output=True, check=False).stdout.decode().rstrip()


def generate(folder, numbers):
    """Writes a shuffled file into each wave, and gives the digest of each cluster's document.

    Of each cluster one whole log is late, and 5 % of the other lines; 5 % of all come twice.
    """
    chance, waves, expected = random.Random(numbers[0]), ([], []), {}
    for number in numbers:
        cluster, logs = f"c{number}", logs_of(number)
        expected[cluster] = hashlib.sha256(direct(logs).encode()).hexdigest()
        late = chance.choice(list(logs))
        for node, text in logs.items():
            for position, line in enumerate(text.removesuffix(b"\n").split(b"\n")):
                row = (cluster, node, position, line)
                waves[node == late or chance.random() < 0.05].append(row)
                if chance.random() < 0.05:
                    chance.choice(waves).append(row)
    for wave, rows in zip(WAVES, waves):
        chance.shuffle(rows)
        (folder / wave).mkdir(parents=True, exist_ok=True)
        table = pa.table(list(zip(*rows)), names=["cluster", "node", "position", "line"])
        pq.write_table(table, folder / wave / f"{wave}-{numbers[0]}.parquet")
    return expected


def digests(judged):
    """Of the latest document of each cluster."""
    rows = judged.select("judged_at", "cluster", F.sha2("document", 256)).collect()
    return {cluster: digest for _, cluster, digest in sorted(rows)}


def rows(spark, folder):
    return spark.read.schema(SCHEMA).parquet(*(str(folder / wave) for wave in WAVES))


def archive(spark, folder):
    return digests(judge(rows(spark, folder), PROGRAM))


def stream(spark, files, work, retention=None):
    """Lets the files arrive, starts the query from its checkpoint, and waits for its end."""
    arrived = Path(tempfile.mkdtemp(prefix="arrived-", dir=work))
    for file in files:
        (arrived / file.name).write_bytes(file.read_bytes())
    judged = judge(spark.readStream.schema(SCHEMA).parquet(f"{work}/arrived-*"), PROGRAM, retention)
    writer = judged.writeStream.trigger(availableNow=True).option("checkpointLocation", f"{work}/checkpoint")
    # On a busy machine Python needs longer to start than Spark waits for it.
    for tries_left in reversed(range(5)):
        try:
            return writer.start(f"{work}/judged", format="parquet").awaitTermination()
        except StreamingQueryException as error:
            if not tries_left or "failed to connect back" not in str(error):
                raise
