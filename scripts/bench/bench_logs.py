"""Generates the logs that the benchmarks measure. The output is deterministic."""
import datetime
import itertools
import pathlib
import random
import re
import subprocess
import tomllib

ROOT = pathlib.Path(__file__).resolve().parents[2]
FIRST_DAY = datetime.date(2001, 1, 1)
DAY = re.compile(rb"^(\d{4}-\d\d-\d\d)[ T]", re.M)
UUID_PREFIX = re.compile(rb"\b(?!0{8})([0-9a-f]{8})(?=-[0-9a-f]{4}\b)")

# Typical messages of a busy, healthy server, each with its percentage of the lines.
NOISE = [
    (28, "[Warning] Aborted connection {n} to db: '{db}' user: '{user}' host: '{host}' (Got timeout reading communication packets)"),
    (17, "[Warning] Aborted connection {n} to db: '{db}' user: '{user}' host: '{host}' (Got an error reading communication packets)"),
    (12, "[Warning] Aborted connection {n} to db: 'unconnected' user: 'unauthenticated' host: '{host}' (This connection closed normally without authentication)"),
    (6, "[Warning] Access denied for user '{user}'@'{host}' (using password: YES)"),
    (6, "[Warning] IP address '{host}' could not be resolved: Name or service not known"),
    (9, "[Note] InnoDB: log sequence number {n}; transaction id {n}"),
    (4, "[Note] InnoDB: Online DDL : Start reading clustered index of the table and create temporary files"),
    (2, "[Warning] Sort aborted: Query execution was interrupted"),
    (4, "[Note] WSREP: Flow-control interval: [28, 28]"),
    (3, "[Note] WSREP: Created page /var/lib/mysql/gcache.page.{n} of size 134217728 bytes"),
    (3, "[Note] WSREP: Deleted page /var/lib/mysql/gcache.page.{n}"),
    (3, "[Note] WSREP: ({n:08x}-9f1a, 'tcp://10.0.0.1:4567') turning message relay requesting off"),
    (3, "[Note] WSREP: Service thread queue flushed."),
]


class LogTemplate:
    """Log text that can be repeated with another date and other UUIDs."""

    def __init__(self, text):
        self.days = [datetime.date.fromisoformat(day.decode()) for day in set(DAY.findall(text))]
        self.parts = UUID_PREFIX.split(text)

    def for_day(self, day):
        parts = list(self.parts)
        replacements = {prefix: b"%08x" % (int(prefix, 16) ^ day.toordinal() << 12) for prefix in set(parts[1::2])}
        parts[1::2] = map(replacements.get, parts[1::2])
        text = b"".join(parts)
        for original_day, date_format in itertools.product(self.days, ("%Y-%m-%d", "(%Y%m%d ", "\n%y%m%d ", "%Y/%m/%d")):
            text = text.replace(original_day.strftime(date_format).encode(), day.strftime(date_format).encode())
        return text


def write_daily_log(path, texts, size):
    """Writes the texts in rotation, one per day, until the log has `size` bytes. Returns the path.

    Dates must increase: some builds split a file into several servers where time goes backward, so they would do
    different work. UUIDs must differ, because repeated lines would favor a build that caches them.
    """
    with open(path, "wb") as log:
        for days, template in enumerate(itertools.cycle([LogTemplate(text) for text in texts])):
            if log.tell() >= size:
                return path
            log.write(template.for_day(FIRST_DAY + datetime.timedelta(days)))


def write_long_history(directory, repetitions):
    """Writes the logs of a real cluster with 11 incidents, repeated on consecutive days. Returns their paths."""
    recordings = sorted(ROOT.glob("tests/incidents/random/chaos/*.log.zst"))
    texts = {recording.stem: subprocess.check_output(["zstd", "-dc", recording]) for recording in recordings}
    return write_repeated_logs(directory, texts, repetitions)


def write_repeated_logs(directory, texts, repetitions):
    """Writes one log for each file name in `texts`, with its text repeated on consecutive days. Returns their paths."""
    logs = []
    for name, text in texts.items():
        template = LogTemplate(text)
        logs.append(directory / name)
        logs[-1].write_bytes(b"".join(template.for_day(FIRST_DAY + datetime.timedelta(days)) for days in range(repetitions)))
    return logs


def real_logs(directory):
    """Returns the contents of the server logs that match */*.log in the directory."""
    texts = [log.read_bytes() for log in sorted(directory.glob("*/*.log"))]
    if not any(map(DAY.match, texts)):
        raise SystemExit(f"{directory} contains no logs that match */*.log")
    return list(filter(DAY.match, texts))


def mostly_harmless(clients=1000, samples=ROOT / "samples"):
    """Yields days of harmless messages about this many client addresses, alternating with days that have a real incident."""
    rng = random.Random(1)
    hosts = [f"10.{number >> 16}.{number >> 8 & 255}.{number & 255}" for number in rng.sample(range(1 << 18), clients)]
    weights, templates = zip(*NOISE)

    def noise():
        for second, template in enumerate(rng.choices(templates, weights, k=20_000)):
            db, user = (rng.choice(["shop", "crm", "billing", "auth", "stats"]) + rng.choice(["", "_eu", "_ro"]) for _ in "12")
            message = template.format(n=rng.randrange(10**7), db=db, user=user, host=rng.choice(hosts))
            yield f"2026-03-01 {second // 3600:2}:{second // 60 % 60:02}:{second % 60:02} {rng.randrange(10**5)} {message}\n"

    for incident in sorted(samples.glob("*/node3.log"))[:8]:
        yield "".join(noise()).encode()
        yield incident.read_bytes()


def rule_examples():
    """Returns one log with the example lines of all rules, all with the same timestamp."""
    rules = (tomllib.loads(file.read_text()) for file in sorted(ROOT.glob("rules/*/*.toml")))
    examples = (example for rule in rules if "match" in rule for example in rule.get("example", []))
    lines = "".join(example["log"].rstrip("\n") + "\n" for example in examples if "log" in example)
    # Remove syslog prefixes, because each host name would count as a separate server.
    lines = re.sub(r"(?m)^(?:\w{3} +\d+ [\d:.]+|\d{4}-\S+T\S+) [\w.-]+ (?=\S+: )", "", lines)
    # The examples come from many servers. A log whose node name or UUID changes without a restart is not analyzed, so
    # insert a startup line before each such change.
    start = "2026-03-01 12:00:00 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process 1\n"
    lines = re.sub(r"(?m)^(?=\d.*(?:={48}|\) listening at |My UUID: | connected to cluster at ))", start, lines)
    timestamp = r"(?m)^(?:\d{4}-\d\d-\d\d|\d{6})[ T]+\d+:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)?"
    return [re.sub(timestamp, "2026-03-01 12:00:00", lines).encode()]
