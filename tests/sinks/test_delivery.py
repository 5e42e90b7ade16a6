"""Signatures, retries, the queue, TLS and secrets, against a receiver that misbehaves on request."""

import json
import ssl
import subprocess
import time

import jsonschema
from bench import BACK, KILLED, PROGRAM, ROOT, SECRET, Bench, kill, sample, until
from standardwebhooks import Webhook, WebhookVerificationError


def kinds(receiver):
    return [body["type"] for body in receiver.bodies() if body["type"] != "updated"]


class Delivery(Bench):
    def setUp(self):
        super().setUp()
        self.append("node3.log", KILLED)

    def test_events_come_signed_in_order_and_once_through_an_outage_and_kills(self):
        hook = self.receiver(503)
        follower = self.follow(f"--webhook {hook.url}")
        until(lambda: len(hook.refused) >= 2)
        kill(follower)
        self.append("node3.log", BACK)
        follower = self.follow(f"--webhook {hook.url}")
        until(lambda: not self.queue("webhook")["open"])
        hook.status = 200
        until(lambda: not self.queue("webhook")["waiting"])
        kill(follower)
        self.once(f"--webhook {hook.url}")
        self.assertEqual(kinds(hook), ["opened", "resolved"])
        self.assertEqual(self.read("out").count('"type":"opened"'), 1)
        for _, headers, body in hook.taken:
            event = Webhook(SECRET).verify(body, headers)
            jsonschema.validate(event, json.loads((ROOT / "docs/follow.schema.json").read_text()))
            self.assertEqual(headers["webhook-id"], event["event_id"])
            self.assertRaises(WebhookVerificationError, Webhook(SECRET).verify, body.replace(b"node3", b"node2"), headers)

    def test_a_sink_that_hangs_holds_up_no_other_and_gets_the_same_event_again(self):
        dead, well = self.receiver(None), self.receiver()
        self.follow(f"--webhook {dead.url} --webhook {well.url}")
        until(lambda: dead.refused)
        self.append("node3.log", BACK)
        until(lambda: "resolved" in kinds(well))
        dead.status = 200
        until(lambda: "resolved" in kinds(dead))
        self.assertEqual(dead.bodies(), well.bodies())
        self.assertEqual(dead.refused[0][2], dead.taken[0][2])

    def test_a_full_queue_keeps_the_last_word_of_the_newest_alerts(self):
        hook = self.receiver(503)
        sink = f"--webhook {hook.url} --queue-size 16 --min-severity error"
        follower = self.follow(sink)
        for year in range(1, 9):
            until(lambda: self.read("out").count('"type":"opened"') >= year)
            self.append("node3.log", BACK.replace("2026-", f"{2025 + year}-"))
            until(lambda: self.read("out").count('"type":"resolved"') >= year)
            self.append("node3.log", KILLED.replace("2026-", f"{2026 + year}-"))
        follower.terminate()
        follower.wait()
        self.assertLess(len(self.read("state")), 32 << 10)
        self.assertEqual(self.read("out").count("queue is full"), 1)
        hook.status = 200
        self.follow(sink)
        until(lambda: not self.queue("webhook")["waiting"])
        self.assertEqual(len(hook.taken) + self.queue("webhook")["dropped"], self.read("out").count('"event_id"'))
        self.assertEqual(kinds(hook)[-3:], ["resolved", "resolved", "opened"])

    def test_a_pipe_that_brings_old_lines_again_tells_nothing_twice(self):
        arguments = [PROGRAM, *"follow --settled 0 --format ndjson --state state -".split()]
        subprocess.run(arguments, input=KILLED + BACK, text=True, cwd=self.folder, capture_output=True)
        follower = subprocess.Popen(arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=self.folder)
        follower.stdin.write(KILLED)
        follower.stdin.flush()
        # Time to say something wrong.
        time.sleep(4)
        told = follower.communicate(BACK)[0].splitlines()
        self.assertEqual([json.loads(line)["type"] for line in told], ["note", "summary"])

    def test_which_answers_are_final(self):
        rejected = b'{"partialSuccess":{"rejectedLogRecords":"1"}}'
        for sink, status, dropped in [("webhook", 400, 1), ("webhook", 401, 0), ("webhook", 307, 0), ("otlp", 500, 1), ("otlp", 429, 0), ("otlp", 200, 1)]:
            with self.subTest(sink=sink, status=status):
                (self.folder / "state").unlink(missing_ok=True)
                receiver = self.receiver(status)
                receiver.answer = rejected
                self.once(f"--{sink} {receiver.url}")
                self.assertEqual((self.queue(sink)["dropped"], len(self.queue(sink)["waiting"])), (dropped, 1 - dropped))
                self.assertNotIn("/elsewhere", [path for path, _, _ in receiver.refused])

    def test_a_sink_that_is_added_hears_of_what_is_open(self):
        first, second = self.receiver(), self.receiver()
        self.once(f"--webhook {first.url}")
        self.once(f"--webhook {first.url} --webhook {second.url}")
        self.assertEqual((kinds(first), kinds(second)), (["opened"], ["opened"]))

    def test_https_is_verified_and_credentials_show_nowhere(self):
        request = "req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256"
        self.start("openssl", f"{request} -subj /CN=ca -keyout ca.key -out ca.pem").wait()
        leaf = "-addext subjectAltName=DNS:localhost -addext basicConstraints=CA:false -CA ca.pem -CAkey ca.key"
        self.start("openssl", f"{request} -subj /CN=hook {leaf} -keyout hook.key -out hook.pem").wait()
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.folder / "hook.pem", self.folder / "hook.key")
        hook = self.receiver(tls=tls)
        self.append("url", hook.url.replace("//", "//me:hunter2@") + "/in?key=hunter2\n")
        self.append("headers", "# ours\nX-Token: hunter2\n")
        self.once("--webhook @url --webhook-headers-file headers")
        self.assertEqual(hook.taken, [])
        self.assertIn("--sink-ca", self.read("out"))
        self.once("--webhook @url --webhook-headers-file headers --sink-ca ca.pem")
        ((path, headers, _),) = hook.taken
        self.assertEqual((path, headers["x-token"], headers["authorization"]), ("/in?key=hunter2", "hunter2", "Basic bWU6aHVudGVyMg=="))
        for wrong in ("http://me:hunter2@host", "http://host?key=hunter2", "ftp://hunter2", "http://host:hunter2", "@headers", "@/dev/zero"):
            self.assertEqual(self.once(f"--otlp {wrong}"), 2, wrong)
        self.assertNotIn("hunter2", self.read("out") + self.read("state"))


class Redaction(Bench):
    def setUp(self):
        super().setUp()
        log = sample("incons-two-node/node2.log").replace("'7777'", "'Ada Lovelace'").replace("node2", "vault7")
        self.append("node3.log", log.replace("handler error", "handler \x1b[2J\u202eerror"))
        self.hook = self.receiver()
        self.sinks = " ".join(f"--{sink} {self.hook.url}" for sink in ("webhook", "otlp", "alertmanager"))

    def shown(self):
        self.assertEqual({path for path, _, _ in self.hook.taken}, {"/", "/v1/logs", "/api/v2/alerts"})
        sent = json.dumps(self.hook.bodies())
        return [word for word in ("Lovelace", "vault7", "stock", "\\u001b", "J\\u202e") if word in sent]

    def test_names_stay_and_data_do_not(self):
        self.once(self.sinks)
        self.assertEqual(self.shown(), ["vault7", "stock"])

    def test_off_sends_all_that_can_be_seen(self):
        self.once(f"{self.sinks} --redact-sinks off")
        self.assertEqual(self.shown(), ["Lovelace", "vault7", "stock"])

    def test_all_holds_for_what_was_queued_before_and_when_the_lines_are_gone(self):
        self.hook.status = 503
        self.once(f"{self.sinks} --redact-sinks off")
        self.hook.status = 200
        self.once(f"{self.sinks} --redact-sinks all")
        (self.folder / "node3.log").write_text(BACK.replace("2026-", "2027-"))
        self.once(f"{self.sinks} --redact-sinks all")
        self.assertIn('"resolution": "over"', json.dumps(self.hook.bodies()))
        self.assertEqual(self.shown(), [])
