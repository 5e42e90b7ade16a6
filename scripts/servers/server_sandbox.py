#!/usr/bin/env python3
"""Starts the MariaDB server of a Debian suite with each option file, and prints what happened.

    scripts/servers/server_sandbox.py bookworm a.cnf b.cnf

Prints one line per file: `cluster` (the node became Synced), `standalone` (it serves clients without Galera), `refused`
(it exited) or `abnormal` (it crashed or did not finish starting), then a tab and the first error. The node bootstraps a
cluster of its own, so joining another node is not tested.

The server runs in private mount, network and PID namespaces, on a copy of a small data directory in memory. Results are
cached in target/server-sandbox by server version and file contents. Requires root and scripts/servers/debian-root.
"""
import hashlib
import os
import pathlib
import re
import select
import shutil
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
CACHE = ROOT / "target/server-sandbox"
SUITES = ["bullseye", "bookworm", "trixie"]
START_TIMEOUT_SECONDS = 40
DATA = pathlib.Path("/var/lib/mysql")
TEMPLATE = pathlib.Path("/run/template")
# A line of this form in an option file starts another file, which the first one can include.
FILE_SEPARATOR = re.compile(r"^#file (/etc/mysql/\S+)\n", re.M)

# The server reads this file first, so the tested file can override every line.
BASE_OPTIONS = """[mysqld]
user = mysql
datadir = /var/lib/mysql
innodb_log_file_size = 4M
innodb_buffer_pool_size = 16M
innodb_temp_data_file_path = ibtmp1:3M:autoextend
innodb_data_file_path = ibdata1:6M:autoextend
innodb_undo_tablespaces = 0
key_buffer_size = 1M
aria_pagecache_buffer_size = 1M
loose_innodb_buffer_pool_size_max = 16G
wsrep_provider_options = gcache.size=1M
skip_ssl
"""

# Mounts the release over /usr, and empty directories over everything else that a server reads or writes.
SETUP = """
ip link set lo up
ip address add 10.0.0.1/24 dev lo
for directory in /run /etc/mysql /var/lib/mysql /var/log; do
    mkdir -p $directory
    mount -t tmpfs tmpfs $directory
done
install -d -o mysql /run/mysqld /var/log/mysql /var/lib/mysql
mount --bind "$1/usr" /usr
"""


def suite_root(suite):
    """Returns the directory with the unpacked packages of a suite."""
    return subprocess.run([ROOT / "scripts/servers/debian-root", suite], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def enter(suite):
    """Restarts this script in new namespaces, in which /usr is that of `suite`. Returns only in the restarted script."""
    if os.getpid() != 1:
        namespaces = ["--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
        os.execvp("unshare", ["unshare", *namespaces, sys.executable, *sys.argv])
    subprocess.run(["sh", "-ec", SETUP, "sh", suite_root(suite)], check=True)
    # Servers in different sandboxes have the same process IDs, and so the same names for temporary files.
    os.environ["TMPDIR"] = "/run/mysqld"


def server_version():
    """Returns the version of the server in the sandbox, such as 10.11.18."""
    return re.search(r"Ver ([\d.]+)", subprocess.check_output(["/usr/sbin/mariadbd", "--version"], text=True, stderr=subprocess.DEVNULL))[1]


def create_template(base_options):
    """Initializes the data directory that each start gets a copy of."""
    pathlib.Path("/run/base.cnf").write_text(base_options)
    install = ["mariadb-install-db", "--defaults-file=/run/base.cnf", "--skip-test-db", "--force", "--skip-name-resolve"]
    subprocess.run(install, check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    shutil.rmtree(DATA / "sys", ignore_errors=True)
    subprocess.run(["cp", "-a", "--sparse=always", DATA, TEMPLATE], check=True)


def launch(text, base_options=BASE_OPTIONS):
    """Starts a server with the option file `text` and a fresh data directory, and returns its process."""
    if not TEMPLATE.exists():
        create_template(base_options)
    reset = f"find {DATA} /etc/mysql /var/log/mysql /run/mysqld -mindepth 1 -delete; cp -a {TEMPLATE}/. {DATA}"
    subprocess.run(["sh", "-ec", reset], check=True)
    parts = ["/etc/mysql/my.cnf", *FILE_SEPARATOR.split(text)]
    for path, contents in zip(parts[::2], parts[1::2]):
        pathlib.Path(path).parent.mkdir(exist_ok=True)
        pathlib.Path(path).write_bytes(contents.encode())
    pathlib.Path("/run/base.cnf").write_text(base_options + "!include /etc/mysql/my.cnf\n")
    # The server ignores syntax errors in an included file, so those are tested on the file alone.
    parsed = subprocess.run(["my_print_defaults", "--defaults-file=/etc/mysql/my.cnf", "none"], capture_output=True)
    defaults = "/etc/mysql/my.cnf" if parsed.returncode else "/run/base.cnf"
    command = ["/usr/sbin/mariadbd", f"--defaults-file={defaults}", "--wsrep-new-cluster", "--skip-log-error"]
    return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, cwd="/run")


def wait_for_start(server):
    """Reads the server's log until the start has succeeded or failed. Returns the result and the log."""
    log, deadline = "", time.monotonic() + START_TIMEOUT_SECONDS
    while select.select([server.stdout], [], [], max(0, deadline - time.monotonic()))[0]:
        chunk = os.read(server.stdout.fileno(), 1 << 16)
        log += chunk.decode(errors="replace")
        # The server has decided not to start. How the provider then ends the process does not matter.
        if "[ERROR] Aborting" in log:
            return "refused", log
        if "got signal" in log:
            break
        if not chunk:
            return "refused" if server.wait() >= 0 else "abnormal", log
        # The message about connections is translated, but the line with the socket is not.
        if re.search(r"^Version: .*(socket|port)", log, re.M | re.I):
            if "WSREP: Start replication" not in log:
                return "standalone", log
            if "Synchronized with group" in log:
                return "cluster", log
    return "abnormal", log


def start(text, base_options=BASE_OPTIONS):
    """Starts and kills a server. Returns the result and the log."""
    server = launch(text, base_options)
    try:
        return wait_for_start(server)
    finally:
        server.kill()
        server.communicate()


def first_error(log):
    """Returns the first error message of a log, without its timestamp."""
    found = re.search(r"\[ERROR\] (?!Aborting)(.*)", log) or re.search(r"^(\D.*(?:rror|Unknown|not ).*)", log, re.M)
    return found[1].replace("/usr/sbin/mariadbd: ", "") if found else ""


def main():
    if len(sys.argv) < 3:
        raise SystemExit(__doc__)
    enter(sys.argv[1])
    version = server_version()
    CACHE.mkdir(parents=True, exist_ok=True)
    for path in sys.argv[2:]:
        text = pathlib.Path(path).read_bytes().decode()
        cached = CACHE / hashlib.sha256(f"{version}\n{BASE_OPTIONS}\n{text}".encode()).hexdigest()
        if not cached.exists():
            result, log = start(text)
            cached.write_text(f"{result}\t{first_error(log)}")
        print(cached.read_text(), flush=True)


if __name__ == "__main__":
    main()
