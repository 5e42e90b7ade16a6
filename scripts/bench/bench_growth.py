#!/usr/bin/env python3
"""Measures how CPU time scales, using valid inputs that would expose quadratic algorithms.

  scripts/bench/bench_growth.py                 all kinds, with target/release/galera-rca
  scripts/bench/bench_growth.py votes restarts  some of them
  BIN=path/to/galera-rca scripts/bench/bench_growth.py --much    also 5,000 logs against one log of the same size

For each kind of input, the CPU time per MB is compared with that of a normal log and with that of an input of half the
size. A growth of 1.0 is linear and 2.0 is quadratic. Only the ratios matter, so any machine can be used.
"""
import argparse
import os
import pathlib
import random
import re
import subprocess
import tempfile

import bench_logs

ROOT = pathlib.Path(__file__).resolve().parents[2]
BINARY = pathlib.Path(os.environ.get("BIN", ROOT / "target" / "release" / "galera-rca")).resolve()
CLUSTER_UUID = "6c1f2e4a-c90c-11f0-a2b1-0a58a9feac02"
START_LINE = "2026-11-01  0:00:00 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process 1\n"
# Time limit for one run.
TIMEOUT_SECONDS = 120


def timestamp(second):
    return f"2026-11-{1 + second // 86400 % 28:02} {second // 3600 % 24:2}:{second // 60 % 60:02}:{second % 60:02}"


def uuid(number):
    return f"{number:08x}-e7de-11f1-a13a-9ea06b588129"


def short_uuid(number):
    return f"{number:08x}-a13a"


def group_view(second, number, members, lost=(), status="PRIM"):
    """Returns a view as the group communication layer (gcomm) logs it."""
    rows = lambda ids: "".join(f"\t{short_uuid(id)},0\n" for id in ids)
    return (
        f"{timestamp(second)} 0 [Note] WSREP: view(view_id({status},{short_uuid(members[0])},{number}) memb {{\n{rows(members)}}} joined {{\n"
        f"}} left {{\n}} partitioned {{\n{rows(lost)}}})\n"
    )


def server_view(second, seqno, members, own=0):
    """Returns a view as the server logs it, with member UUIDs and names."""
    rows = "".join(f"\t{index}: {uuid(id)}, db{id}\n" for index, id in enumerate(members))
    line = "=" * 48
    return (
        f"{timestamp(second)} 2 [Note] WSREP: {line}\nView:\n  id: {CLUSTER_UUID}:{seqno}\n  status: primary\n  protocol_version: 4\n"
        f"  capabilities: MULTI-MASTER, CERTIFICATION\n  final: no\n  own_index: {own}\n  members({len(members)}):\n{rows}{line}\n"
    )


def node_log(number, lines, second=0, others=(1, 2)):
    """Yields the log of one node: startup, a view shared with its peers, and `lines` notes and warnings."""
    members = [*others, number + 256]
    yield START_LINE.replace(timestamp(0), timestamp(second))
    yield f"{timestamp(second)} 0 [Note] WSREP: ({short_uuid(members[-1])}, 'tcp://10.1.{number // 250}.{number % 250 + 1}:4567') listening at tcp://10.1.{number // 250}.{number % 250 + 1}:4567\n"
    yield group_view(second, 2, members) + server_view(second, 100, members, len(members) - 1)
    for i in range(lines):
        if i % 3:
            yield f"{timestamp(second + i)} {i % 90} [Note] InnoDB: log sequence number {i * 7}; transaction id {i}\n"
        elif i % 10 == 0:
            yield f"{timestamp(second + i)} {i % 90} [Note] WSREP: Member 0.0 (db{number}) synced with group.\n"
        else:
            yield f"{timestamp(second + i)} {i % 90} [Warning] Aborted connection {i} to db: 'shop' user: 'app' host: '10.0.0.9' (Got an error reading communication packets)\n"


def messages():
    """Returns the distinct error and warning messages of the sample logs, without timestamps."""
    by_pattern = {}
    for log in sorted(ROOT.glob("samples/*/*.log")):
        for line in log.read_text(errors="replace").splitlines():
            match = re.search(r"\[(?:ERROR|Warning)\] (.{20,300})$", line)
            if match:
                by_pattern.setdefault(re.sub(r"[0-9a-f-]*\d[0-9a-f-]*", "#", match[1]), match[1])
    return list(by_pattern.values())


def single_log(lines):
    return {"db1.log": [START_LINE, *lines]}


def normal(size):
    return {"db1.log": node_log(1, size)}


def many_logs(size):
    """Generates nodes of one cluster that run at the same time."""
    return {f"db{i}.log": node_log(i, 100) for i in range(size)}


def many_times(size):
    """Generates nodes of one cluster that start one after another."""
    return {f"db{i}.log": node_log(i, 100, 300 * i) for i in range(size)}


def many_clusters(size):
    """Generates nodes that all belong to different clusters."""
    return {f"db{i}.log": node_log(i, 100, others=(1_000_000 + 2 * i, 1_000_001 + 2 * i)) for i in range(size)}


def many_copies(size):
    """Generates copies of one log under different names."""
    return {f"copy{i}.log": node_log(1, 100) for i in range(size)}


def many_servers(size):
    """Generates one file with the interleaved output of many containers."""
    logs = [list("".join(node_log(i, 100)).splitlines()) for i in range(size)]
    rows = (f"db-{i} | {log[row]}\n" for row in range(max(map(len, logs))) for i, log in enumerate(logs) if row < len(log))
    return {"all.log": rows}


def many_matches(size):
    """Generates lines that each contain 25 messages."""
    sample_messages, rng = messages(), random.Random(7)
    return single_log(f"{timestamp(i)} 0 [ERROR] {' '.join(rng.sample(sample_messages, 25))}\n" for i in range(size))


def many_matching_logs(size):
    """Generates nodes that each log all sample messages."""
    sample_messages = messages()
    node_lines = lambda i: (f"{timestamp(n)} 0 [ERROR] {text.replace('node1', f'db{i}')}\n" for n, text in enumerate(sample_messages * 3))
    return {f"db{i}.log": [START_LINE, *node_lines(i)] for i in range(size)}


def votes(size):
    rng = random.Random(7)
    return single_log(
        f"{timestamp(i)} 8 [Note] WSREP: Member 1(node2) initiates vote on {CLUSTER_UUID}:{i},{rng.getrandbits(60):016x}:  some error {i}, Error_code: 1062;\n"
        f"{timestamp(i)} 0 [Note] WSREP: Votes over {CLUSTER_UUID}:{i}:\n   {rng.getrandbits(60):016x}:   1/3\n   0000000000000000:   2/3\nWinner: 0000000000000000\n"
        for i in range(size)
    )


def restarts(size):
    return {"db1.log": (line for i in range(size) for line in node_log(1, 5, 60 * i))}


def views(size):
    """Generates three nodes that repeatedly partition and merge."""
    together, alone = [1, 2, 3], [1, 2]
    lines = lambda i: group_view(20 * i, 2 * i, together) + group_view(20 * i + 9, 2 * i + 1, alone, [3])
    return {f"db{node}.log": [START_LINE, *(lines(i) for i in range(size))] for node in together}


def members(size):
    """Generates fifty views of a cluster with `size` members."""
    member_ids = list(range(1, size + 1))
    return single_log(group_view(60 * i, i, member_ids) + server_view(60 * i, i, member_ids) for i in range(50))


def transfers(size):
    lines = lambda i: (
        f"{timestamp(60 * i)} 0 [Note] WSREP: Member 1.0 (db{i % 3}) requested state transfer from '*any*'. Selected 0.0 (db{(i + 1) % 3})(SYNCED) as donor.\n"
        f"{timestamp(60 * i + 9)} 0 [Note] WSREP: 0.0 (db{(i + 1) % 3}): State transfer to 1.0 (db{i % 3}) complete.\n"
    )
    return {f"db{node}.log": [START_LINE, *(lines(i) for i in range(size))] for node in range(3)}


def incidents(size):
    """Generates a different error every hour."""
    sample_messages = messages()
    return single_log(f"{timestamp(3600 * i)} 0 [ERROR] {sample_messages[i % len(sample_messages)]}\n" for i in range(size))


def unexplained(size):
    """Generates messages that match no rule, each with a different pattern."""
    word = lambda number: "".join(chr(97 + number // 26**position % 26) for position in range(5))
    return single_log(f"{timestamp(i)} 0 [ERROR] The {word(i)} of {word(i * 7 + 1)} is {word(i * 3 + 2)}\n" for i in range(size))


def long_history(size):
    """Generates the logs of a real cluster with 11 incidents on each of `size` days. Requires zstd."""
    with tempfile.TemporaryDirectory() as directory:
        return {log.name: [log.read_text()] for log in bench_logs.write_long_history(pathlib.Path(directory), size)}


def fleet(size):
    """Generates clusters of three nodes, each with state transfers."""
    request = "Member 1.0 (db{joiner}) requested state transfer from '*any*'. Selected 0.0 (db{donor})(SYNCED) as donor."
    logs = {}
    for first in range(0, 3 * size, 3):
        members = [first + 1, first + 2, first + 3]
        lines = [f"{timestamp(900 * i)} 0 [Note] WSREP: {request.format(joiner=members[1], donor=members[0])}\n" for i in range(1, 30)]
        for own, node in enumerate(members):
            views = group_view(0, 2, members) + server_view(0, 100, members, own).replace(CLUSTER_UUID, uuid(first))
            logs[f"db{node}.log"] = [START_LINE, views, *lines, f"{timestamp(30_000)} 0 [ERROR] mariadbd got signal 11 ;\n"]
    return logs


def unknown_options(size):
    return {"my.cnf": ["[mysqld]\nwsrep_on = ON\n", *(f"innodb_option_{i} = {i}\n" for i in range(size))]}


# The generator and the sizes for each kind of input. Each size is twice the previous one.
KINDS = {
    "normal": (normal, [50_000, 100_000]),
    "many-logs": (many_logs, [500, 1000, 2000]),
    "many-times": (many_times, [500, 1000, 2000]),
    "many-clusters": (many_clusters, [500, 1000, 2000]),
    "many-copies": (many_copies, [500, 1000, 2000]),
    "many-servers": (many_servers, [100, 200, 400]),
    "many-matches": (many_matches, [500, 1000]),
    "many-matching-logs": (many_matching_logs, [10, 20, 40]),
    "votes": (votes, [10_000, 20_000]),
    "restarts": (restarts, [2_000, 4_000]),
    "views": (views, [2_000, 4_000]),
    "members": (members, [500, 1000, 2000]),
    "transfers": (transfers, [5_000, 10_000]),
    "incidents": (incidents, [10_000, 20_000]),
    "unexplained": (unexplained, [20_000, 40_000]),
    "long-history": (long_history, [70, 140, 280]),
    "ticket": (long_history, [45, 90]),
    "fleet": (fleet, [50, 100, 200]),
    "fleet-timeline": (fleet, [50, 100, 200]),
    "unknown-options": (unknown_options, [2_500, 5_000]),
}
# The command for each kind that is not measured with `analyze`.
COMMANDS = {"long-history": "incidents", "ticket": "report", "fleet": "incidents", "fleet-timeline": "timeline", "unknown-options": "check"}


def run(logs, subcommand="analyze"):
    """Analyzes the logs and returns (input MB, CPU seconds, peak MiB). CPU seconds is None after a timeout."""
    with tempfile.TemporaryDirectory() as directory:
        for name, lines in logs.items():
            with open(os.path.join(directory, name), "w") as file:
                file.writelines(lines)
        megabytes = sum(entry.stat().st_size for entry in os.scandir(directory)) / 1e6
        command = ["timeout", "-s", "KILL", str(TIMEOUT_SECONDS), BINARY, subcommand, "--threads", "1", "."]
        process = subprocess.Popen(command, cwd=directory, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        seconds = None if process.returncode in (-9, 137) else usage.ru_utime + usage.ru_stime
        return megabytes, seconds, usage.ru_maxrss / 1024


def compare_many_logs_with_one():
    """Compares 5,000 logs of 0.3 MB each with one log of the same total size."""
    many = run({f"db{i}.log": node_log(i, 2_900) for i in range(5_000)})
    single = run({"db1.log": node_log(1, 2_900 * 5_000)})
    for label, (megabytes, seconds, peak) in (("5,000 logs", many), ("one log", single)):
        print(f"{label}: {megabytes:.0f} MB, {seconds or float('nan'):.1f} s, {peak:.0f} MiB")
    if many[1] and single[1]:
        print(f"{many[1] / single[1]:.1f} times the time of one log")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--much", action="store_true", help="also measure 5,000 logs against one of their size (3 GB of disk)")
    parser.add_argument("kinds", nargs="*", choices=[[], *KINDS], metavar="KIND", help=", ".join(KINDS))
    options = parser.parse_args()
    kinds = options.kinds or KINDS
    print(f"{'input':20} {'size':>7} {'MB':>6} {'ms/MB':>8} {'x normal':>9} {'growth':>7} {'peak MiB':>9}")
    baseline_cost = None
    for kind in ["normal", *(kind for kind in kinds if kind != "normal")]:
        generate, sizes = KINDS[kind]
        previous_cost = None
        for size in sizes:
            megabytes, seconds, peak = run(generate(size), COMMANDS.get(kind, "analyze"))
            if seconds is None:
                print(f"{kind:20} {size:7} {megabytes:6.1f}  timed out after {TIMEOUT_SECONDS} s")
                break
            cost = seconds * 1000 / megabytes
            baseline_cost = cost if kind == "normal" else baseline_cost
            growth = f"{cost / previous_cost:7.1f}" if previous_cost else f"{'':7}"
            print(f"{kind:20} {size:7} {megabytes:6.1f} {cost:8.1f} {cost / baseline_cost:9.1f} {growth} {peak:9.0f}", flush=True)
            previous_cost = cost
    if options.much:
        compare_many_logs_with_one()


if __name__ == "__main__":
    main()
