"""Tests signatures, retries, queuing, TLS and secrets against a receiver that can fail on demand."""

import json
import ssl
import subprocess
import time
from email.utils import formatdate

import jsonschema
from bench import KILLED_LOG, PROGRAM, RECOVERY_LOG, ROOT, SECRET, SinkTestCase, kill, sample, wait_until
from standardwebhooks import Webhook, WebhookVerificationError


def event_types(receiver):
    return [body["type"] for body in receiver.bodies() if body["type"] != "updated"]


class Delivery(SinkTestCase):
    def setUp(self):
        super().setUp()
        self.append("node3.log", KILLED_LOG)

    def paging_events(self, kind=""):
        return sum(f'"type":"{kind}' in line and '"pages":true' in line and '"event_id"' in line for line in self.read("out").splitlines())

    def test_signed_events_arrive_once_and_in_order_despite_outage_and_kills(self):
        hook = self.receiver(503)
        follower = self.follow(f"--webhook {hook.url}")
        wait_until(lambda: len(hook.refused) >= 2)
        kill(follower)
        self.append("node3.log", RECOVERY_LOG)
        follower = self.follow(f"--webhook {hook.url}")
        wait_until(lambda: not self.queue("webhook")["open"])
        hook.status = 200
        wait_until(lambda: not self.queue("webhook")["waiting"])
        kill(follower)
        self.follow_once(f"--webhook {hook.url}")
        self.assertEqual(event_types(hook), ["opened", "resolved"])
        self.assertEqual(self.read("out").count('"type":"opened"'), 1)
        for _, headers, body in hook.accepted:
            event = Webhook(SECRET).verify(body, headers)
            jsonschema.validate(event, json.loads((ROOT / "schemas/follow.schema.json").read_text()))
            self.assertEqual(headers["webhook-id"], event["event_id"])
            self.assertRaises(WebhookVerificationError, Webhook(SECRET).verify, body.replace(b"node3", b"node2"), headers)

    def test_hanging_sink_does_not_block_others_and_is_retried(self):
        hanging, healthy = self.receiver(None), self.receiver()
        self.follow(f"--webhook {hanging.url} --webhook {healthy.url}")
        wait_until(lambda: hanging.refused)
        self.append("node3.log", RECOVERY_LOG)
        wait_until(lambda: "resolved" in event_types(healthy))
        hanging.status = 200
        wait_until(lambda: "resolved" in event_types(hanging))
        self.assertEqual(hanging.bodies(), healthy.bodies())
        self.assertEqual(hanging.refused[0][2], hanging.accepted[0][2])

    def test_full_queue_keeps_the_latest_event_of_the_newest_alerts(self):
        hook = self.receiver(503)
        sink = f"--webhook {hook.url} --queue-size 16"
        follower = self.follow(sink)
        for year in range(1, 9):
            wait_until(lambda: self.paging_events("opened") >= year)
            self.append("node3.log", RECOVERY_LOG.replace("2026-", f"{2025 + year}-"))
            wait_until(lambda: self.paging_events("resolved") >= year)
            self.append("node3.log", KILLED_LOG.replace("2026-", f"{2026 + year}-"))
        follower.terminate()
        follower.wait()
        self.assertLess(len(self.read("state")), 32 << 10)
        self.assertEqual(self.read("out").count("queue is full"), 1)
        hook.status = 200
        self.follow(sink)
        wait_until(lambda: not self.queue("webhook")["waiting"])
        self.assertEqual(len(hook.accepted) + self.queue("webhook")["dropped"], self.paging_events())
        self.assertEqual(event_types(hook)[-3:], ["resolved", "resolved", "opened"])

    def test_lines_replayed_on_a_pipe_cause_no_duplicate_alerts(self):
        arguments = [PROGRAM, *"follow --synced-period 0 --format ndjson --state state -".split()]
        subprocess.run(arguments, input=KILLED_LOG + RECOVERY_LOG, text=True, cwd=self.directory, capture_output=True)
        follower = subprocess.Popen(arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=self.directory)
        follower.stdin.write(KILLED_LOG)
        follower.stdin.flush()
        # Give `follow` time to emit a duplicate alert, if it is going to.
        time.sleep(4)
        output_lines = follower.communicate(RECOVERY_LOG)[0].splitlines()
        self.assertEqual([json.loads(line)["type"] for line in output_lines], ["note", "summary"])

    def test_http_status_decides_between_drop_and_retry(self):
        rejected = b'{"partialSuccess":{"rejectedLogRecords":"1"}}'
        for sink, status, dropped in [("webhook", 400, 1), ("webhook", 401, 0), ("webhook", 307, 0), ("otlp", 500, 1), ("otlp", 429, 0), ("otlp", 200, 1)]:
            with self.subTest(sink=sink, status=status):
                (self.directory / "state").unlink(missing_ok=True)
                receiver = self.receiver(status)
                receiver.response = rejected
                self.follow_once(f"--{sink} {receiver.url}")
                self.assertEqual((self.queue(sink)["dropped"], len(self.queue(sink)["waiting"])), (dropped, 1 - dropped))
                self.assertNotIn("/elsewhere", [path for path, _, _ in receiver.refused])

    def test_chat_gets_a_text_and_a_failed_alert_is_retried_at_the_end_of_a_pipe(self):
        chat = self.receiver(503)
        arguments = [PROGRAM, "follow", "--webhook", chat.url, "--webhook-format", "text", "-"]
        follower = subprocess.Popen(arguments, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True)
        follower.stdin.write(KILLED_LOG)
        follower.stdin.close()
        wait_until(lambda: len(chat.refused) >= 2)
        chat.status = 200
        follower.wait(30)
        self.assertEqual(list(chat.bodies()[0]), ["text"])
        self.assertRegex(chat.bodies()[0]["text"], r"^```\nGalera FAILURE #1 .*\nnode3 is out of service")

    def test_date_in_retry_after_delays_the_next_attempt(self):
        hook = self.receiver(429)
        retry_at = int(time.time()) + 8
        hook.retry_after = formatdate(retry_at, usegmt=True)
        self.follow(f"--webhook {hook.url}")
        wait_until(lambda: hook.refused)
        hook.status = 200
        wait_until(lambda: hook.accepted)
        self.assertGreaterEqual(time.time(), retry_at)

    def test_new_sink_receives_open_alerts(self):
        first, second = self.receiver(), self.receiver()
        self.follow_once(f"--webhook {first.url}")
        self.follow_once(f"--webhook {first.url} --webhook {second.url}")
        self.assertEqual((event_types(first), event_types(second)), (["opened"], ["opened"]))

    def test_https_is_verified_and_credentials_are_not_leaked(self):
        request = "req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256"
        self.start("openssl", f"{request} -subj /CN=ca -keyout ca.key -out ca.pem").wait()
        leaf = "-addext subjectAltName=DNS:localhost -addext basicConstraints=CA:false -CA ca.pem -CAkey ca.key"
        self.start("openssl", f"{request} -subj /CN=hook {leaf} -keyout hook.key -out hook.pem").wait()
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.directory / "hook.pem", self.directory / "hook.key")
        hook = self.receiver(tls=tls)
        self.append("url", hook.url.replace("//", "//me:hunter2@") + "/in?key=hunter2\n")
        self.append("headers", "# ours\nX-Token: hunter2\n")
        self.follow_once("--webhook @url --webhook-headers-file headers")
        self.assertEqual(hook.accepted, [])
        self.assertIn("--sink-ca", self.read("out"))
        self.follow_once("--webhook @url --webhook-headers-file headers --sink-ca ca.pem")
        ((path, headers, _),) = hook.accepted
        self.assertEqual((path, headers["x-token"], headers["authorization"]), ("/in?key=hunter2", "hunter2", "Basic bWU6aHVudGVyMg=="))
        for invalid_url in ("http://me:hunter2@host", "http://host?key=hunter2", "ftp://hunter2", "http://host:hunter2", "@headers", "@/dev/zero"):
            self.assertEqual(self.follow_once(f"--otlp {invalid_url}"), 2, invalid_url)
        self.assertNotIn("hunter2", self.read("out") + self.read("state"))


class Redaction(SinkTestCase):
    def setUp(self):
        super().setUp()
        log = sample("incons-two-node/node2.log").replace("'7777'", "'Ada Lovelace'").replace("node2", "vault7")
        self.append("node3.log", log.replace("handler error", "handler \x1b[2J\u202eerror"))
        self.hook = self.receiver()
        self.sinks = " ".join(f"--{sink} {self.hook.url}" for sink in ("webhook", "otlp", "alertmanager"))

    def sensitive_words_sent(self):
        self.assertEqual({path for path, _, _ in self.hook.accepted}, {"/", "/v1/logs", "/api/v2/alerts"})
        sent = json.dumps(self.hook.bodies())
        return [word for word in ("Lovelace", "vault7", "stock", "\\u001b", "J\\u202e") if word in sent]

    def test_default_keeps_names_and_redacts_row_data(self):
        self.follow_once(self.sinks)
        self.assertEqual(self.sensitive_words_sent(), ["vault7", "stock"])

    def test_off_sends_everything_except_control_characters(self):
        self.follow_once(f"{self.sinks} --redact-sinks off")
        self.assertEqual(self.sensitive_words_sent(), ["Lovelace", "vault7", "stock"])

    def test_all_also_redacts_queued_events_and_events_of_removed_lines(self):
        self.hook.status = 503
        self.follow_once(f"{self.sinks} --redact-sinks off")
        self.hook.status = 200
        self.follow_once(f"{self.sinks} --redact-sinks all")
        (self.directory / "node3.log").write_text(RECOVERY_LOG.replace("2026-", "2027-"))
        self.follow_once(f"{self.sinks} --redact-sinks all")
        self.assertIn('"resolution": "over"', json.dumps(self.hook.bodies()))
        self.assertEqual(self.sensitive_words_sent(), [])
