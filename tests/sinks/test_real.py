"""Against Debian's Alertmanager and Prometheus, and the OpenTelemetry collector Rotel."""

import gzip
import json
import subprocess
from importlib.resources import files
from urllib.parse import urlencode

from bench import BACK, KILLED, ROOT, Bench, free_address, get, kill, sample, until
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from opentelemetry.proto.logs.v1 import logs_pb2


class Alertmanager(Bench):
    def setUp(self):
        super().setUp()
        self.address, self.pager = free_address(), self.receiver()
        route = {"receiver": "pager", "group_by": ["id"], "group_wait": "0s", "group_interval": "1s"}
        receivers = [{"name": "pager", "webhook_configs": [{"url": self.pager.url}]}]
        self.append("am.yml", json.dumps({"route": route, "receivers": receivers}))
        self.sink = f"--alertmanager http://{self.address}/ --label env=prod"

    def serve(self):
        options = f"--config.file=am.yml --storage.path=am --cluster.listen-address= --web.listen-address={self.address}"
        server = self.start("prometheus-alertmanager", options)
        until(lambda: self.alerts() is not None)
        return server

    def alerts(self):
        return get(f"http://{self.address}/api/v2/alerts")

    def paged(self, status):
        return [alert for body in self.pager.bodies() for alert in body["alerts"] if alert["status"] == status]

    def test_an_alert_outlives_an_outage_and_a_kill_and_is_paged_until_it_is_over(self):
        self.append("node3.log", KILLED)
        follower = self.follow(self.sink)
        until(lambda: "tried again" in self.read("out"))
        kill(follower)
        self.serve()
        self.follow(self.sink)
        (alert,) = until(lambda: self.paged("firing"))
        labels = alert["labels"]
        self.assertEqual((labels["rule"], labels["node"], labels["env"]), ("node-killed", "node3", "prod"))
        self.assertIn(f'"id":"{labels["id"]}"', self.read("out"))
        self.assertLessEqual({"summary", "description", "proof", "check"}, set(alert["annotations"]))
        self.append("node3.log", BACK)
        (ended,) = until(lambda: self.paged("resolved"))
        self.assertEqual((ended["labels"], ended["annotations"]["resolution"]), (labels, "over"))
        self.assertEqual(self.alerts(), [])

    def test_one_that_has_forgotten_is_told_again_within_a_minute(self):
        self.append("node3.log", KILLED)
        server = self.serve()
        self.follow(self.sink)
        (before,) = until(lambda: self.paged("firing") and self.alerts())
        kill(server)
        self.serve()
        (after,) = until(self.alerts)
        self.assertEqual((after["labels"], after["startsAt"]), (before["labels"], before["startsAt"]))

    def test_a_revised_alert_leaves_no_other_behind(self):
        self.serve()
        self.append("node3.log", sample("sst-user-missing/node3.log"))
        self.once(self.sink)
        before = {alert["labels"]["id"]: alert["labels"]["rule"] for alert in self.alerts()}
        self.append("node1.log", sample("sst-user-missing/node1.log"))
        self.once(self.sink + " node1.log")
        (after,) = self.alerts()
        self.assertEqual(before[after["labels"]["id"]], "sst-backup-incomplete")
        self.assertEqual(after["labels"]["rule"], "sst-user-login-refused")
        self.assertIn('"resolution":"withdrawn"', self.read("out"))


class OpenTelemetry(Bench):
    def test_a_collector_hands_events_on_as_protobuf(self):
        address, backend = free_address(), self.receiver()
        self.start(
            files("rotel") / "rotel-agent",
            f"start --otlp-http-endpoint {address} --otlp-grpc-endpoint 127.0.0.1:0 --exporter otlp "
            f"--otlp-exporter-endpoint {backend.url} --otlp-exporter-protocol http --otlp-exporter-compression gzip",
        )
        self.append("node3.log", KILLED)
        self.follow(f"--otlp http://{address} --label env=prod")

        def received(name):
            for _, _, body in backend.taken:
                for logs in ExportLogsServiceRequest.FromString(gzip.decompress(body)).resource_logs:
                    for record in logs.scope_logs[0].log_records:
                        if record.event_name == name:
                            both = [*logs.resource.attributes, *record.attributes]
                            return record, {one.key: one.value.string_value or one.value.double_value for one in both}

        record, opened = until(lambda: received("galera_rca.alert.opened"))
        self.assertEqual((record.severity_text, record.severity_number), ("error", logs_pb2.SEVERITY_NUMBER_ERROR))
        self.assertEqual(len(str(record.time_unix_nano)), 19)
        self.assertIn("node3", record.body.string_value)
        self.assertEqual([opened[key] for key in ("service.name", "env", "galera_rca.rule")], ["galera-rca", "prod", "node-killed"])
        self.assertGreater(opened["galera_rca.confidence"], 0.5)
        self.append("node3.log", BACK)
        record, ended = until(lambda: received("galera_rca.alert.resolved"))
        self.assertEqual(record.severity_number, logs_pb2.SEVERITY_NUMBER_INFO)
        self.assertEqual((ended["galera_rca.id"], ended["galera_rca.resolution"]), (opened["galera_rca.id"], "over"))
        self.assertNotEqual(ended["log.record.uid"], opened["log.record.uid"])


class Prometheus(Bench):
    RULES = str(ROOT / "contrib/prometheus/galera-rca.rules.yml")

    def promtool(self, *arguments, text=""):
        ran = subprocess.run(["promtool", *arguments], input=text, text=True, capture_output=True, cwd=self.folder)
        self.assertEqual(ran.returncode, 0, ran.stdout + ran.stderr)

    def test_each_rule_fires_for_its_fault_only(self):
        self.promtool("check", "rules", self.RULES)
        self.promtool("test", "rules", ROOT / "tests/sinks/rules.test.yml")

    def test_each_panel_has_data_of_a_real_follower(self):
        panels = json.loads((ROOT / "contrib/grafana/galera-rca.json").read_text())["panels"]
        queries = [target["expr"] for panel in panels for target in panel["targets"]]
        queries = [query.replace("$instance", ".*").replace("$__rate_interval", "1m") for query in queries]
        rules = [{"record": f"panel:{number}", "expr": query} for number, query in enumerate(queries)]
        self.append("panels.yml", json.dumps({"groups": [{"name": "panels", "rules": rules}]}))
        self.promtool("check", "rules", "panels.yml")

        target = free_address()
        self.append("node3.log", KILLED)
        self.follow(f"--metrics metrics --metrics-listen {target} --webhook {self.receiver().url}")
        until((self.folder / "metrics").exists)
        self.promtool("check", "metrics", text=self.read("metrics"))
        often = {"scrape_interval": "1s", "evaluation_interval": "1s"}
        jobs = [{"job_name": "galera-rca", "static_configs": [{"targets": [target]}]}]
        self.append("p.yml", json.dumps({"global": often, "scrape_configs": jobs, "rule_files": [self.RULES]}))
        address = free_address()
        self.start("prometheus", f"--config.file=p.yml --storage.tsdb.path=data --web.listen-address={address}")
        for query in [*queries, 'ALERTS{alertname="GaleraDiagnosis",rule="node-killed",alertstate="firing"}']:
            url = f"http://{address}/api/v1/query?{urlencode({'query': query})}"
            until(lambda: (answer := get(url)) and answer["data"]["result"])
