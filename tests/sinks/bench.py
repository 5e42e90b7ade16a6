"""What the tests of sinks share: a folder, followers, servers, and a receiver that can misbehave."""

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


def cut(text, words):
    """Before the last line with these words, and from it on."""
    at = text.rfind("\n", 0, text.rindex(words)) + 1
    return text[:at], text[at:]


# A node that was killed and starts again; then the lines that bring it back.
KILLED, BACK = cut(cut(sample("kill9-one-restart/node3.log"), "Normal shutdown")[0], "JOINED -> SYNCED")


def until(condition):
    end = time.monotonic() + 120
    while not (found := condition()):
        assert time.monotonic() < end, "waited in vain"
        time.sleep(0.1)
    return found


def free_address():
    # Outgoing connections take their ports on 127.0.0.1.
    with socket.create_server(("127.0.0.77", 0)) as server:
        return "%s:%d" % server.getsockname()


def get(url):
    """JSON, or None while nobody answers."""
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=60) as answer:
            return json.load(answer)
    except OSError:
        return None


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        request = (self.path, dict(self.headers), self.rfile.read(int(self.headers["Content-Length"])))
        status, answer = self.server.status, self.server.answer
        (self.server.taken if status == 200 else self.server.refused).append(request)
        if status is None:
            self.rfile.read()
            return
        self.send_response(status)
        self.send_header("Location", "/elsewhere")
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    def log_message(self, *_):
        pass


class Receiver(ThreadingHTTPServer):
    """Answers with `status`, or never where that is None."""

    def __init__(self, status, tls):
        super().__init__(("127.0.0.1", 0), Handler)
        self.status, self.answer, self.taken, self.refused = status, b"", [], []
        self.url = f"{'https://localhost' if tls else 'http://127.0.0.1'}:{self.server_port}"
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, args=(0.1,), daemon=True).start()

    def bodies(self):
        return [json.loads(body) for _, _, body in self.taken]


def kill(process):
    process.kill()
    process.wait()


class Bench(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.append("secret", SECRET + "\n")

    def append(self, name, text):
        with open(self.folder / name, "a") as file:
            file.write(text)

    def read(self, name):
        return (self.folder / name).read_text()

    def receiver(self, status=200, tls=None):
        receiver = self.enterContext(Receiver(status, tls))
        self.addCleanup(receiver.shutdown)
        return receiver

    def start(self, program, arguments, out="servers.txt"):
        with open(self.folder / out, "a") as file:
            process = subprocess.Popen(
                [program, *arguments.split()], cwd=self.folder, stdout=file, stderr=file, env={"PATH": os.environ["PATH"]}
            )
        self.addCleanup(kill, process)
        return process

    def follow(self, arguments):
        """Follows node3.log; all that it prints is added to the file `out`."""
        usual = "--from start --settled 0 --format ndjson --state state --webhook-secret-file secret"
        return self.start(PROGRAM, f"follow {usual} {arguments} node3.log", "out")

    def once(self, arguments):
        return self.follow(f"--timeout 0 {arguments}").wait(120)

    def queue(self, sink):
        return json.loads(self.read("state"))["outbox"]["queues"][sink]
