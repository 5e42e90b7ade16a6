"""A stand-in of the Kubernetes API server, for a real kubectl: api_server.py FOLDER. It prints its port, and ends with
its standard input.

FOLDER has pods.json, events.json and statefulsets.json of the namespace `prod`, and for each pod a folder with
CONTAINER.log and CONTAINER-previous.log. `exec` runs its command in that folder, and is forbidden unless it has a
my.cnf. Each request is noted in FOLDER/requests.
"""
import http.server
import json
import pathlib
import struct
import subprocess
import sys
import threading
import urllib.parse
import zlib

FOLDER = pathlib.Path(sys.argv[1])
KINDS = {"pods": ("v1", "Pod"), "events": ("v1", "Event"), "statefulsets": ("apps/v1", "StatefulSet")}
APPS = {"groupVersion": "apps/v1", "version": "v1"}


def resources(version):
    listed = [
        {"name": name, "singularName": kind.lower(), "namespaced": True, "kind": kind, "verbs": ["get", "list"]}
        for name, (group, kind) in KINDS.items()
        if group == version
    ]
    return {"kind": "APIResourceList", "groupVersion": version, "resources": listed}


def objects(name):
    version, kind = KINDS[name]
    return [{"apiVersion": version, "kind": kind, **one} for one in json.loads((FOLDER / f"{name}.json").read_text())]


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        with open(FOLDER / "requests", "a") as noted:
            print(self.command, self.path, file=noted)

    def answer(self, body, code=200):
        is_text = isinstance(body, bytes)
        body = body if is_text else json.dumps(body).encode()
        self.send_response(code)
        self.send_header("Content-Type", "text/plain" if is_text else "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def refuse(self, code, reason, message):
        status = {"kind": "Status", "apiVersion": "v1", "status": "Failure"}
        self.answer({**status, "reason": reason, "message": message, "code": code}, code)

    def do_GET(self):
        url = urllib.parse.urlparse(self.path)
        query = urllib.parse.parse_qs(url.query)
        match url.path.strip("/").split("/"):
            case ["api"]:
                self.answer({"kind": "APIVersions", "versions": ["v1"]})
            case ["apis"]:
                groups = [{"name": "apps", "versions": [APPS], "preferredVersion": APPS}]
                self.answer({"kind": "APIGroupList", "apiVersion": "v1", "groups": groups})
            case ["api", "v1"]:
                self.answer(resources("v1"))
            case ["apis", "apps", "v1"]:
                self.answer(resources("apps/v1"))
            case [*_, "namespaces", space, name] if name in KINDS:
                (version, kind), items = KINDS[name], objects(name) if space == "prod" else []
                self.answer({"apiVersion": version, "kind": kind + "List", "metadata": {}, "items": items})
            case [*_, "prod", "pods", pod]:
                self.answer(next(one for one in objects("pods") if one["metadata"]["name"] == pod))
            case [*_, "prod", "pods", pod, "log"]:
                name = query["container"][0] + ("-previous.log" if "previous" in query else ".log")
                self.answer((FOLDER / pod / name).read_bytes())
            case [*_, "prod", "pods", pod, "exec"] if not (FOLDER / pod / "my.cnf").exists():
                self.refuse(403, "Forbidden", f'pods "{pod}" is forbidden: User "dba" cannot create resource "pods/exec"')
            case [*_, "prod", "pods", pod, "exec"] if self.command == "POST":
                self.execute(query["command"], FOLDER / pod)
            case _:
                # Also for WebSockets, after which a newer kubectl tries SPDY.
                self.refuse(400, "BadRequest", "not known to the stand-in")

    do_POST = do_GET

    def execute(self, command, folder):
        """SPDY/3.1, on which the client opens its streams in the order error, stdin, stdout, stderr."""
        stdin, stdout, syn_stream, syn_reply = 3, 5, 0x80030001, 0x80030002
        self.send_response(101)
        self.send_header("Connection", "Upgrade")
        self.send_header("Upgrade", "SPDY/3.1")
        self.send_header("X-Stream-Protocol-Version", "v4.channel.k8s.io")
        self.end_headers()
        self.close_connection = True
        process = subprocess.Popen(command, cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        headers = zlib.compressobj()

        def send(first, data):
            self.wfile.write(struct.pack(">II", first, len(data)) + data)

        def pass_on():
            while data := process.stdout.read(1 << 14):
                send(stdout, data)

        threading.Thread(target=pass_on, daemon=True).start()
        with process.stdin:
            while len(head := self.rfile.read(8)) == 8:
                first, length = struct.unpack(">II", head)
                data = self.rfile.read(length & 0xFFFFFF)
                if first == syn_stream:
                    send(syn_reply, data[:4] + headers.compress(bytes(4)) + headers.flush(zlib.Z_SYNC_FLUSH))
                elif first == stdin:
                    process.stdin.write(data)


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
threading.Thread(target=server.serve_forever, daemon=True).start()
print(server.server_port, flush=True)
sys.stdin.read()
