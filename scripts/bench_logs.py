"""The logs that scripts/bench.py measures on. Each is the same on every machine."""
import datetime
import itertools
import pathlib
import random
import re
import tomllib

ROOT = pathlib.Path(__file__).resolve().parent.parent
FIRST_DAY = datetime.date(2001, 1, 1)
DAY = re.compile(rb"^(\d{4}-\d\d-\d\d)[ T]", re.M)
FIRST_GROUP = re.compile(rb"\b(?!0{8})([0-9a-f]{8})(?=-[0-9a-f]{4}\b)")

# What fills the log of a busy and healthy server, each with its share of a hundred lines.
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


class Repeatable:
    """Lines that can be told again, on another day and with other UUIDs."""

    def __init__(self, text):
        self.days = [datetime.date.fromisoformat(day.decode()) for day in set(DAY.findall(text))]
        self.parts = FIRST_GROUP.split(text)

    def on(self, day):
        parts = list(self.parts)
        other = {group: b"%08x" % (int(group, 16) ^ day.toordinal() << 12) for group in set(parts[1::2])}
        parts[1::2] = map(other.get, parts[1::2])
        text = b"".join(parts)
        for own, form in itertools.product(self.days, ("%Y-%m-%d", "(%Y%m%d ", "\n%y%m%d ", "%Y/%m/%d")):
            text = text.replace(own.strftime(form).encode(), day.strftime(form).encode())
        return text


def daily(path, texts, size):
    """Writes the texts in turn, one a day, until the log has this size.

    Where the time goes back, some builds part a file into several servers and others don't; that would be unlike work.
    And UUIDs that come again would flatter whatever remembers lines.
    """
    with open(path, "wb") as log:
        for days, one in enumerate(itertools.cycle([Repeatable(text) for text in texts])):
            if log.tell() >= size:
                return path
            log.write(one.on(FIRST_DAY + datetime.timedelta(days)))


def real(folder):
    """The logs of servers in the folders of a folder."""
    texts = [log.read_bytes() for log in sorted(folder.glob("*/*.log"))]
    if not any(map(DAY.match, texts)):
        raise SystemExit(f"{folder} has no logs: they are looked for as */*.log")
    return list(filter(DAY.match, texts))


def mostly_harmless():
    """Days of noise, and between them days with a real incident."""
    choice = random.Random(1)
    shares, forms = zip(*NOISE)

    def noise():
        for second, form in enumerate(choice.choices(forms, shares, k=20_000)):
            db, user = (choice.choice(["shop", "crm", "billing", "auth", "stats"]) + choice.choice(["", "_eu", "_ro"]) for _ in "12")
            host = f"10.{choice.randrange(4)}.{choice.randrange(256)}.{choice.randrange(256)}"
            said = form.format(n=choice.randrange(10**7), db=db, user=user, host=host)
            yield f"2026-03-01 {second // 3600:2}:{second // 60 % 60:02}:{second % 60:02} {choice.randrange(10**5)} {said}\n"

    for incident in sorted(ROOT.glob("samples/*/node3.log"))[:8]:
        yield "".join(noise()).encode()
        yield incident.read_bytes()


def examples():
    """The examples of all rules, as lines of one minute."""
    rules = (tomllib.loads(file.read_text()) for file in sorted(ROOT.glob("rules/*/*.toml")))
    lines = "".join(one["log"].rstrip("\n") + "\n" for rule in rules if "match" in rule for one in rule.get("example", []) if "log" in one)
    # The hosts that syslog names would be servers of their own.
    lines = re.sub(r"(?m)^(?:\w{3} +\d+ [\d:.]+|\d{4}-\S+T\S+) [\w.-]+ (?=\S+: )", "", lines)
    # They come from many servers. One that has another name or UUID without a start would not be judged.
    start = "2026-03-01 12:00:00 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process 1\n"
    lines = re.sub(r"(?m)^(?=\d.*(?:={48}|\) listening at |My UUID: | connected to cluster at ))", start, lines)
    stamp = r"(?m)^(?:\d{4}-\d\d-\d\d|\d{6})[ T]+\d+:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)?"
    return [re.sub(stamp, "2026-03-01 12:00:00", lines).encode()]
