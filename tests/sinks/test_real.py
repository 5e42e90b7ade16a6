"""Tests the sinks against Debian's Alertmanager and Prometheus, and the OpenTelemetry collector Rotel."""

import gzip
import json
import subprocess
from importlib.resources import files
from urllib.parse import urlencode

from bench import KILLED_LOG, RECOVERY_LOG, ROOT, SinkTestCase, free_address, get_json, kill, sample, wait_until
from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest
from opentelemetry.proto.logs.v1 import logs_pb2


class Alertmanager(SinkTestCase):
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
        wait_until(lambda: self.alerts() is not None)
        return server

    def alerts(self):
        return get_json(f"http://{self.address}/api/v2/alerts")

    def paged(self, status):
        return [alert for body in self.pager.bodies() for alert in body["alerts"] if alert["status"] == status]

    def test_alert_survives_outage_and_kill_and_fires_until_resolved(self):
        self.append("node3.log", KILLED_LOG)
        follower = self.follow(self.sink)
        wait_until(lambda: "will be retried" in self.read("out"))
        kill(follower)
        self.serve()
        self.follow(self.sink)
        (alert,) = wait_until(lambda: self.paged("firing"))
        labels = alert["labels"]
        self.assertEqual((labels["alertname"], labels["severity"], labels["env"]), ("GaleraIncident", "critical", "prod"))
        self.assertEqual([alert["annotations"][name] for name in ("rule", "node", "effect")], ["node-killed", "node3", "node-out"])
        self.assertIn(f'"id":"{labels["id"]}"', self.read("out"))
        self.assertLessEqual({"summary", "description", "proof", "check"}, set(alert["annotations"]))
        self.append("node3.log", RECOVERY_LOG)
        (resolved,) = wait_until(lambda: self.paged("resolved"))
        self.assertEqual((resolved["labels"], resolved["annotations"]["resolution"]), (labels, "over"))
        self.assertEqual(self.alerts(), [])

    def test_alert_is_resent_after_alertmanager_restarts(self):
        self.append("node3.log", KILLED_LOG)
        server = self.serve()
        self.follow(self.sink)
        (before,) = wait_until(lambda: self.paged("firing") and self.alerts())
        kill(server)
        self.serve()
        (after,) = wait_until(self.alerts)
        self.assertEqual((after["labels"], after["startsAt"]), (before["labels"], before["startsAt"]))

    def test_a_better_diagnosis_updates_the_alert_without_a_second_page(self):
        self.serve()
        self.append("node3.log", sample("sst-user-missing/node3.log"))
        self.follow_once(self.sink)
        (before,) = self.alerts()
        self.append("node1.log", sample("sst-user-missing/node1.log"))
        self.follow_once(self.sink + " node1.log")
        (after,) = self.alerts()
        self.assertEqual((after["fingerprint"], after["startsAt"]), (before["fingerprint"], before["startsAt"]))
        self.assertEqual([alert["annotations"]["rule"] for alert in (before, after)], ["sst-backup-incomplete", "sst-user-login-refused"])
        self.assertEqual(len(wait_until(lambda: self.paged("firing"))), 1)


class OpenTelemetry(SinkTestCase):
    def test_collector_forwards_events_as_protobuf(self):
        address, backend = free_address(), self.receiver()
        self.start(
            files("rotel") / "rotel-agent",
            f"start --otlp-http-endpoint {address} --otlp-grpc-endpoint 127.0.0.1:0 --exporter otlp "
            f"--otlp-exporter-endpoint {backend.url} --otlp-exporter-protocol http --otlp-exporter-compression gzip",
        )
        self.append("node3.log", KILLED_LOG)
        self.follow(f"--otlp http://{address} --label env=prod")

        def received(name):
            for _, _, body in backend.accepted:
                for logs in ExportLogsServiceRequest.FromString(gzip.decompress(body)).resource_logs:
                    for record in logs.scope_logs[0].log_records:
                        if record.event_name == name:
                            attributes = [*logs.resource.attributes, *record.attributes]
                            return record, {pair.key: pair.value.string_value or pair.value.double_value for pair in attributes}

        record, opened = wait_until(lambda: received("galera_rca.alert.opened"))
        self.assertEqual((record.severity_text, record.severity_number), ("error", logs_pb2.SEVERITY_NUMBER_ERROR))
        self.assertEqual(len(str(record.time_unix_nano)), 19)
        self.assertIn("node3", record.body.string_value)
        self.assertEqual([opened[key] for key in ("service.name", "env", "galera_rca.rule")], ["galera-rca", "prod", "node-killed"])
        self.assertGreater(opened["galera_rca.confidence"], 0.5)
        self.append("node3.log", RECOVERY_LOG)
        record, resolved = wait_until(lambda: received("galera_rca.alert.resolved"))
        self.assertEqual(record.severity_number, logs_pb2.SEVERITY_NUMBER_INFO)
        self.assertEqual((resolved["galera_rca.id"], resolved["galera_rca.resolution"]), (opened["galera_rca.id"], "over"))
        self.assertNotEqual(resolved["log.record.uid"], opened["log.record.uid"])


class Prometheus(SinkTestCase):
    RULES = str(ROOT / "contrib/prometheus/galera-rca.rules.yml")

    def promtool(self, *arguments, text=""):
        result = subprocess.run(["promtool", *arguments], input=text, text=True, capture_output=True, cwd=self.directory)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)

    def test_each_rule_fires_for_its_fault_only(self):
        self.promtool("check", "rules", self.RULES)
        self.promtool("test", "rules", ROOT / "tests/sinks/rules.test.yml")

    def test_each_panel_gets_data_from_follow(self):
        panels = json.loads((ROOT / "contrib/grafana/galera-rca.json").read_text())["panels"]
        queries = [target["expr"] for panel in panels for target in panel["targets"]]
        queries = [query.replace("$instance", ".*").replace("$__rate_interval", "1m") for query in queries]
        rules = [{"record": f"panel:{number}", "expr": query} for number, query in enumerate(queries)]
        self.append("panels.yml", json.dumps({"groups": [{"name": "panels", "rules": rules}]}))
        self.promtool("check", "rules", "panels.yml")

        target = free_address()
        self.append("node3.log", KILLED_LOG)
        self.follow(f"--metrics metrics --metrics-listen {target} --webhook {self.receiver().url}")
        wait_until((self.directory / "metrics").exists)
        self.promtool("check", "metrics", text=self.read("metrics"))
        intervals = {"scrape_interval": "1s", "evaluation_interval": "1s"}
        jobs = [{"job_name": "galera-rca", "static_configs": [{"targets": [target]}]}]
        self.append("p.yml", json.dumps({"global": intervals, "scrape_configs": jobs, "rule_files": [self.RULES]}))
        address = free_address()
        self.start("prometheus", f"--config.file=p.yml --storage.tsdb.path=data --web.listen-address={address}")
        for query in [*queries, 'ALERTS{alertname="GaleraIncident",severity="critical",alertstate="firing"}']:
            url = f"http://{address}/api/v1/query?{urlencode({'query': query})}"
            wait_until(lambda: (response := get_json(url)) and response["data"]["result"])
