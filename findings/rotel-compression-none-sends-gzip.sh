#!/usr/bin/env bash
# Rotel 0.0.1a15 (an OpenTelemetry collector, from PyPI): `--otlp-exporter-compression none` is accepted, but logs that it
# exports by OTLP/HTTP are compressed all the same.
#
# Expected: plain protobuf; its help calls the option the default for all data types.
# Seen:     "Content-Encoding: gzip", and a body that begins with 1f8b.
# Needs Python 3.11 with pip and its shared library. Exits 0 while this is so.
set -euo pipefail
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null; wait; rm -rf "$work"' EXIT
python3 -m pip install -q --no-deps --target "$work" rotel==0.0.1a15
"$work/rotel/rotel-agent" start --otlp-http-endpoint 127.0.0.78:4318 --otlp-grpc-endpoint 127.0.0.78:4317 --exporter otlp \
    --otlp-exporter-endpoint http://127.0.0.78:4319 --otlp-exporter-protocol http --otlp-exporter-compression none >/dev/null &
timeout 60 python3 - <<'END'
import http.client, http.server, socket, time

class Backend(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.seen = self.headers["Content-Encoding"], self.rfile.read(int(self.headers["Content-Length"]))[:2].hex()
        self.send_response(200)
        self.end_headers()

backend = http.server.HTTPServer(("127.0.0.78", 4319), Backend)
while socket.socket().connect_ex(("127.0.0.78", 4318)):
    time.sleep(0.1)
collector = http.client.HTTPConnection("127.0.0.78", 4318)
# One log record of severity INFO.
collector.request("POST", "/v1/logs", bytes.fromhex("0a06120412021009"), {"Content-Type": "application/x-protobuf"})
backend.handle_request()
print(backend.seen)
raise SystemExit(backend.seen != ("gzip", "1f8b"))
END
