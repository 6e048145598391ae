# SPDX-License-Identifier: Apache-2.0
"""`hops metrics` against Prometheus and Alertmanager. `scripts/setup hops-services` installs them."""

import json
import os
import subprocess
import urllib.request

from servers import Server
from stand_in import ServiceTest
from support import wait_until

from services.slow_internal_mode import InternalTest


class Alertmanager(Server):
    def prepare(self):
        self.url = f"http://127.0.0.1:{self.port}"
        (self.directory / "config").write_text(json.dumps({"route": {"receiver": "r"}, "receivers": [{"name": "r"}]}))
        options = ["--config.file=config", "--storage.path=data", "--cluster.listen-address="]
        return ["prometheus-alertmanager", *options, f"--web.listen-address=127.0.0.1:{self.port}"]

    def ping(self):
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(self.url + "/-/ready", timeout=30).close()
        return True


class Prometheus(Alertmanager):
    def __init__(self, target, alertmanager):
        self.targets = [[{"targets": [url.removeprefix("http://")]}] for url in (target, alertmanager)]

    def prepare(self):
        self.url = f"http://127.0.0.1:{self.port}"
        rules = [
            {"alert": "Busy", "expr": "hivemind_task_cpu_percent >= 0", "annotations": {"summary": "it runs"}},
            {"alert": "Foreign", "expr": "vector(1)", "labels": {"namespace": "other"}},
            {"alert": "Later", "expr": "vector(1)", "for": "1h"},
        ]
        config = {
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "scrape_configs": [{"job_name": "hivemind", "static_configs": self.targets[0]}],
            "alerting": {"alertmanagers": [{"static_configs": self.targets[1]}]},
            "rule_files": ["rules"],
        }
        (self.directory / "rules").write_text(json.dumps({"groups": [{"name": "g", "rules": rules}]}))
        (self.directory / "config").write_text(json.dumps(config))
        options = ["--config.file=config", "--storage.tsdb.path=data", "--rules.alert.resend-delay=1s"]
        return ["prometheus", *options, f"--web.listen-address=127.0.0.1:{self.port}"]


class PrometheusTest(InternalTest, ServiceTest):
    def test_usage_queries_and_alerts(self):
        self.deploy("web", "trap exit TERM; while sleep 0.5; do :; done", "--replicas", 2)
        scrape = ["curl", "-sf", "--unix-socket", self.scope["HIVEMIND_SOCKET"], "http://localhost/metrics"]
        relay = self.stand_in({"/metrics": lambda _: subprocess.check_output(scrape)})
        alertmanager = self.enterContext(Alertmanager())
        self.env["HOPS_PROMETHEUS_URL"] = self.enterContext(Prometheus(relay.url, alertmanager.url)).url

        def usage(*words):
            return [(row["pod"], row["source"]) for row in self.json("metrics", *words)]

        both = [("web.1", "prometheus"), ("web.2", "prometheus")]
        wait_until(lambda: usage("cpu", "web") == both, "Prometheus has the pods", 120)
        self.assertEqual(usage("memory", "web.2"), both[1:])
        self.assertRegex(self.hops("metrics", "memory", "web.1", "--chart"), r"(?s)web.1 +[\d.]+ [KM]iB.*└─")
        self.assertRegex(self.hops("metrics", "query", "up"), r'up\{instance="[\d.:]+", job="hivemind"\} +1\n')
        wait_until(lambda: len(self.json("metrics", "query", "up[1m]")) > 1, "Prometheus has scraped twice")
        self.assertEqual(self.json("metrics", "query", "vector(2)", "--since", "1h")[0]["points"][-1][1], 2)
        self.assertEqual(self.json("metrics", "query", "nothing"), [])
        self.assertIn("parse error", self.fails("metrics", "query", "sum(", code=2))
        self.assertIn("string", self.fails("metrics", "query", '"a"', code=2))

        def alerts(*words):
            rows = self.json("metrics", "alerts", *words)
            return sorted({(row["name"], row["state"], row["source"]) for row in rows if row["source"] != "hivemind"})

        expected = [("Busy", "firing", "prometheus"), ("Later", "pending", "prometheus")]
        wait_until(lambda: alerts("--all") == expected, "the rules are evaluated")
        self.env["HOPS_ALERTMANAGER_URL"] = alertmanager.url
        wait_until(lambda: alerts() == [("Busy", "firing", "alertmanager")], "Alertmanager has the alert")
        self.assertRegex(self.hops("metrics", "alerts"), r"Busy +firing +- +\d+[sm] .*app=web.*it runs")
        viewer = self.context("mia", "--role", "viewer", "--namespace", self.namespace)
        for verb in ["cpu", "alerts"]:
            self.fails("metrics", verb, "--namespace", "other", env=viewer, code=5)
        self.hops("status", "--check", "--timeout", 30)


class LargeResultTest(ServiceTest):
    def test_a_million_series_stream_in_bounded_memory(self):
        def reply(_):
            yield '{"status":"success","data":{"resultType":"vector","result":['
            for _ in range(1000):
                yield '{"metric":{"a":"b"},"value":[1,"2"]},' * 1000
            yield '{"metric":{},"value":[1,"2"]}]}}'

        process = self.start("metrics", "query", "x", "--url", self.stand_in({"*": reply}).url)
        self.assertEqual(sum(1 for _ in process.stdout), 1_000_003)
        _, status, usage = os.wait4(process.pid, 0)
        self.assertEqual(status, 0)
        self.assertLess(usage.ru_maxrss, 100 << 10)
