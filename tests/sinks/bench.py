"""Fixtures for the sink tests: a temporary directory, child processes, and an HTTP receiver that can fail on demand."""

import base64
import json
import os
import socket
import subprocess
import tempfile
import threading
import time
import unittest
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

ROOT = Path(__file__).parents[2]
PROGRAM = os.environ["GALERA_RCA"]
SECRET = "whsec_" + base64.b64encode(os.urandom(32)).decode()


def sample(name):
    return (ROOT / "samples" / name).read_text()


def split_at_last_line(text, marker):
    """Splits the text at the start of the last line that contains `marker`."""
    offset = text.rfind("\n", 0, text.rindex(marker)) + 1
    return text[:offset], text[offset:]


# The log of a node that was killed and is restarting, and the subsequent lines in which it becomes SYNCED.
KILLED_LOG, RECOVERY_LOG = split_at_last_line(sample("kill9-one-restart/node3.log"), "JOINED -> SYNCED")


def wait_until(condition):
    deadline = time.monotonic() + 120
    while not (result := condition()):
        assert time.monotonic() < deadline, "timed out waiting for the condition"
        time.sleep(0.1)
    return result


def free_address():
    # Use another loopback address, because outgoing connections could take the port on 127.0.0.1.
    with socket.create_server(("127.0.0.77", 0)) as server:
        return "%s:%d" % server.getsockname()


def get_json(url):
    """Returns the parsed JSON response, or None if the request fails."""
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=60) as response:
            return json.load(response)
    except OSError:
        return None


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        request = (self.path, dict(self.headers), self.rfile.read(int(self.headers["Content-Length"])))
        status, response = self.server.status, self.server.response
        (self.server.accepted if status == 200 else self.server.refused).append(request)
        if status is None:
            self.rfile.read()
            return
        self.send_response(status)
        self.send_header("Location", "/elsewhere")
        if self.server.retry_after:
            self.send_header("Retry-After", self.server.retry_after)
        self.send_header("Content-Length", str(len(response)))
        self.end_headers()
        self.wfile.write(response)

    def log_message(self, *_):
        pass


class Receiver(ThreadingHTTPServer):
    """An HTTP server that records requests and responds with `status`. If `status` is None, it never responds."""

    def __init__(self, status, tls):
        super().__init__(("127.0.0.1", 0), Handler)
        self.status, self.response, self.accepted, self.refused = status, b"", [], []
        self.retry_after = None
        self.url = f"{'https://localhost' if tls else 'http://127.0.0.1'}:{self.server_port}"
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, args=(0.1,), daemon=True).start()

    def bodies(self):
        return [json.loads(body) for _, _, body in self.accepted]


def kill(process):
    process.kill()
    process.wait()


class SinkTestCase(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.append("secret", SECRET + "\n")

    def append(self, name, text):
        with open(self.directory / name, "a") as file:
            file.write(text)

    def read(self, name):
        return (self.directory / name).read_text()

    def receiver(self, status=200, tls=None):
        receiver = self.enterContext(Receiver(status, tls))
        self.addCleanup(receiver.shutdown)
        return receiver

    def start(self, program, arguments, out="servers.txt"):
        with open(self.directory / out, "a") as file:
            process = subprocess.Popen(
                [program, *arguments.split()], cwd=self.directory, stdout=file, stderr=file, env={"PATH": os.environ["PATH"]}
            )
        self.addCleanup(kill, process)
        return process

    def follow(self, arguments):
        """Starts `follow` on node3.log, appending its output to the file `out`."""
        defaults = "--from start --synced-period 0 --format ndjson --state state --webhook-secret-file secret"
        return self.start(PROGRAM, f"follow {defaults} {arguments} node3.log", "out")

    def follow_once(self, arguments):
        return self.follow(f"--timeout 0 {arguments}").wait(120)

    def queue(self, sink):
        return json.loads(self.read("state"))["outbox"]["queues"][sink]
