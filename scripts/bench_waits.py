#!/usr/bin/env python3
"""Measures the waits of `collect`, `compare` and `report` with two builds, run alternately.

Starts a three-node cluster in namespaces of its own. Needs root, MariaDB, Galera and strace. The cases are:

  archive    report on an archive with 20 MB of log for each node, half of it rotated
  tables     collect with 2,000 tables
  small      compare --rows on these tables of 20 rows, at a round trip of 20 ms
  differing  compare --rows, where 100 of 500,000 rows differ
  blocked    collect, where df blocks on one node
"""
import argparse
import json
import os
import pathlib
import queue
import re
import socket
import statistics
import subprocess
import sys
import tarfile
import tempfile
import threading
import time

import bench_logs

NODES = ["db1", "db2", "db3"]
ONE_WAY_SECONDS = 0.01
COLLECT = ["collect", *NODES, "--config", "/proc/self/cwd/my.cnf", "-o", "collected.tar.gz"]

OPTIONS = """[mariadbd]
user = mysql
datadir = {directory}/data
socket = {directory}/socket
pid_file = {directory}/pid
log_error = {directory}/error.log
skip_networking
binlog_format = ROW
innodb_file_per_table = OFF
innodb_flush_log_at_trx_commit = 0
wsrep_on = ON
wsrep_provider = /usr/lib/galera/libgalera_smm.so
wsrep_cluster_address = gcomm://127.0.0.1,127.0.0.2,127.0.0.3
wsrep_node_name = db{number}
wsrep_node_address = 127.0.0.{number}
wsrep_provider_options = "gmcast.listen_addr=tcp://127.0.0.{number}:4567;gcache.size=16M"
"""


def sql(node, statements, check=True):
    command = ["mariadb", "--no-defaults", "-N", "-S", f"{node}/socket"]
    return subprocess.run(command, input=statements, text=True, capture_output=True, check=check).stdout


def counter(name):
    return int(sql("db1", f"SHOW GLOBAL STATUS LIKE '{name}'").split()[1])


def start_server(node, *arguments):
    command = ["mariadbd", f"--defaults-file={os.path.abspath(node)}/my.cnf", *arguments]
    server = subprocess.Popen(command, stderr=subprocess.DEVNULL)
    while "Synced" not in sql(node, "SHOW STATUS LIKE 'wsrep_local_state_comment'", check=False):
        if server.poll() is not None:
            sys.exit(pathlib.Path(node, "error.log").read_text()[-2000:])
        time.sleep(0.5)
    return server


def start_cluster():
    """Loads the data into one server and copies its directory, so that no node needs an SST."""
    for number, node in enumerate(NODES, 1):
        os.mkdir(node)
        pathlib.Path(node, "my.cnf").write_text(OPTIONS.format(directory=os.path.abspath(node), number=number))
    install = ["mariadb-install-db", "--no-defaults", "--user=root", f"--datadir={os.path.abspath('db1/data')}"]
    subprocess.run(install, check=True, capture_output=True)
    os.chmod(".", 0o755)
    subprocess.run(["chown", "-R", "mysql:", *NODES], check=True)
    server = start_server("db1", "--wsrep-new-cluster")
    table = "CREATE TABLE {0} (id INT PRIMARY KEY, k INT, c VARCHAR(60));"
    table += "INSERT INTO {0} SELECT seq, seq, MD5(seq) FROM mysql.seq_1_to_{1};"
    tables = table.format("big.t", 500_000) + "".join(table.format(f"many.t{number}", 20) for number in range(2000))
    sql("db1", f"CREATE DATABASE big; CREATE DATABASE many; SET wsrep_on=OFF; {tables}")
    server.terminate()
    server.wait()
    for node in NODES[1:]:
        subprocess.run(["cp", "-a", "db1/data", f"{node}/data"], check=True)
    start_server("db1", "--wsrep-new-cluster")
    for node in NODES[1:]:
        start_server(node)
    sql("db3", "SET wsrep_on=OFF; UPDATE big.t SET k = 0 WHERE id % 4999 = 0")
    for node in NODES:
        in_background(serve_delayed, node)


def in_background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def serve_delayed(node):
    """Forwards the socket NODE/far to the server, with a delay in each direction and no limit on the throughput."""

    def receive(source, packets):
        data = True
        while data:
            data = source.recv(1 << 18)
            packets.put((time.monotonic() + ONE_WAY_SECONDS, data))

    def send(target, packets):
        while True:
            due, data = packets.get()
            time.sleep(max(0, due - time.monotonic()))
            if not data:
                return target.shutdown(socket.SHUT_WR)
            target.sendall(data)

    listener = socket.create_server(f"{node}/far", family=socket.AF_UNIX)
    while True:
        client, server = listener.accept()[0], socket.socket(socket.AF_UNIX)
        server.connect(f"{node}/socket")
        for source, target in [(client, server), (server, client)]:
            packets = queue.Queue()
            in_background(receive, source, packets)
            in_background(send, target, packets)


def write_program(name, script):
    path = pathlib.Path("bin", name)
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)


def timed(*command):
    """Returns the wall time in seconds and the output of a command."""
    start = time.monotonic()
    result = subprocess.run(command, stdin=subprocess.DEVNULL, text=True, capture_output=True)
    if result.returncode not in (0, 1):
        sys.exit(f"{command} failed: {result.stderr[-2000:]}{result.stdout[-2000:]}")
    return time.monotonic() - start, result.stdout


def archive(binary):
    if not os.path.exists("logs.tar.gz"):
        bench_logs.write_daily_log(pathlib.Path("log"), bench_logs.mostly_harmless(), 20_000_000)
        noise = pathlib.Path("log").read_bytes().splitlines(keepends=True)
        with tarfile.open("logs.tar.gz", "w:gz", compresslevel=6) as logs:
            for number, node in enumerate(NODES, 1):
                incident = (bench_logs.ROOT / f"samples/tls-untrusted-ca/node{number}.log").read_bytes()
                older, newer = noise[number:len(noise) // 2], noise[len(noise) // 2 + number:]
                for name, lines in [("error.log", [*newer, incident]), ("error.log.1", older)]:
                    pathlib.Path("log").write_bytes(b"".join(lines))
                    logs.add("log", f"{node}.node/{name}")
    command = [binary, "report", "logs.tar.gz"]
    timed("strace", "-f", "-s0", "-e", "trace=read", "-P", os.path.abspath("logs.tar.gz"), "-o", "trace", *command)
    read_bytes = sum(map(int, re.findall(r"= (\d+)$", pathlib.Path("trace").read_text(), re.M)))
    return timed(*command)[0], f"archive read {read_bytes / os.path.getsize('logs.tar.gz'):.1f} times"


def tables(binary):
    sql("db1", "FLUSH LOCAL TABLES")
    before = counter("Opened_tables")
    return timed(binary, *COLLECT)[0], f"{counter('Opened_tables') - before} tables opened"


def compare(binary, schema, socket_name):
    statements, rows = counter("Questions"), counter("Rows_sent")
    sockets = [os.path.abspath(f"{node}/{socket_name}") for node in NODES]
    seconds, output = timed(binary, "compare", "--json", "--timeout=60s", "--rows", schema, *sockets)
    comparison = json.loads(output)["comparison"]
    differences = sum(table["count"] for table in comparison.get("differences", []))
    counts = f"{counter('Questions') - statements} statements, {counter('Rows_sent') - rows} rows sent"
    return seconds, f"{counts}, {differences} of {comparison['rows']} rows differ"


def blocked(binary):
    sql("db1", "DROP DATABASE IF EXISTS many")
    write_program("df", 'case $PWD in */db3) sleep 200; esac; exec /bin/df "$@"')
    seconds = timed(binary, *COLLECT)[0]
    with tarfile.open("collected.tar.gz") as collected:
        return seconds, "status kept" if "db3.node/status-2.txt" in collected.getnames() else "status lost"


CASES = {
    "archive": archive,
    "tables": tables,
    "small": lambda binary: compare(binary, "many", "far"),
    "differing": lambda binary: compare(binary, "big", "socket"),
    "blocked": blocked,
}


def measure(arguments):
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    os.mkdir("bin")
    os.environ["PATH"] = f"{os.path.abspath('bin')}:{os.environ['PATH']}"
    write_program("ssh", 'while [ "$1" != -- ]; do shift; done; cd "$2" && exec sh')
    if arguments.cases != ["archive"]:
        start_cluster()
    summary = []
    for name in filter(arguments.cases.__contains__, CASES):
        ratios = []
        for run in range(arguments.runs):
            seconds = {}
            for build in ["old", "new"] if run % 2 else ["new", "old"]:
                seconds[build], counts = CASES[name](getattr(arguments, build))
                print(f"{name}: {build} {seconds[build]:.1f} s, {counts} (load {os.getloadavg()[0]:.1f})", flush=True)
            ratios.append(seconds["new"] / seconds["old"])
        summary.append(f"{name}={statistics.median(ratios):.2f}")
    print(*summary)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("new", type=os.path.abspath)
    parser.add_argument("old", type=os.path.abspath)
    parser.add_argument("--cases", nargs="+", choices=CASES, default=list(CASES))
    parser.add_argument("--runs", type=int, default=3, help="the number of pairs (default: 3)")
    parser.add_argument("--directory", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.directory:
        os.chdir(arguments.directory)
        return measure(arguments)
    # All servers end with the first process of the PID namespace.
    with tempfile.TemporaryDirectory() as directory:
        unshare = ["unshare", "--net", "--pid", "--kill-child", "--mount-proc"]
        return subprocess.run([*unshare, sys.executable, *sys.argv, "--directory", directory]).returncode


if __name__ == "__main__":
    sys.exit(main())
