# SPDX-License-Identifier: Apache-2.0
"""Service discovery, status, config, metrics and the gap report, without a cluster."""

import base64
import json
import socket
import time

from stand_in import HANG, HTML, ServiceTest


def result(kind, items):
    return {"status": "success", "data": {"resultType": kind, "result": items}}


class DiscoveryTest(ServiceTest):
    def test_status_reports_each_service_while_others_hang(self):
        self.env |= {
            "HOPS_PROMETHEUS_URL": self.stand_in({"/-/ready": "ready"}).url,
            "HOPS_GRAFANA_URL": self.stand_in({"*": HANG}).url,
            "HOPS_MINIO_URL": self.stand_in({"*": HTML}).url,
            "HOPS_ALERTMANAGER_URL": self.stand_in({"*": (401, "bad password hunter2")}).url,
            "HOPS_ALERTMANAGER_USER": "ann",
            "HOPS_ALERTMANAGER_PASSWORD": "hunter2",
            "HOPS_METASTORE_URL": f"127.0.0.1:{self.closed_port()}",
            "HOPS_RDRS_URL": "ftp://ann:hunter2@127.0.0.1",
        }
        run = self.run_hops("status", "--json", "--check", "--timeout", 5)
        report = json.loads(run.stdout)
        self.assertEqual((run.returncode, report["internalMode"], report["healthy"]), (1, False, False))
        self.assertEqual(
            {row["service"]: row["status"] for row in report["services"]},
            {"store": "healthy", "prometheus": "healthy", "grafana": "timeout", "minio": "unhealthy"}
            | {"alertmanager": "unauthorized", "metastore": "unreachable", "rdrs": "unhealthy"},
        )
        self.assertNotIn("hunter2", run.stdout)

    def test_an_identity_counts_only_if_hivemind_confirms_it(self):
        self.assertRegex(self.hops("status"), r"Internal mode: inactive\n.*no Hivemind cluster")
        self.enterContext(socket.create_server(self.env["HIVEMIND_SOCKET"], family=socket.AF_UNIX))
        self.env["HIVEMIND_TOKEN_FILE"] = str(self.write("token", "abc"))
        text = self.hops("status", "--timeout", 0.3)
        self.assertRegex(text, r"(?s)Internal mode: inactive\n.*not confirmed.*hivemind +timeout")
        # A daemon that hangs may have a Prometheus, so nothing falls back.
        self.assertNotIn("note:", self.fails("metrics", "cpu", "--timeout", 0.2, code=10))

    def test_a_flag_wins_over_a_variable_and_that_over_the_config(self):
        servers = [self.stand_in({"/prefix/api/v1/query": result("scalar", [1, str(n)])}) for n in range(3)]
        urls = [server.url + "/prefix/" for server in servers]
        (self.directory / ".hops").mkdir()
        self.write(".hops/config", f"prometheus_url: {urls[0]}\n")
        self.write("prometheus-user", "ann\n")
        self.write("prometheus-password", "p@ss word\n")
        self.env |= {"SECRETS_DIR": str(self.directory), "HOPS_KAFKA_TOKEN": "other", "HOPS_API_KEY": "other"}
        self.assertEqual(self.json("metrics", "query", "1")[0]["value"], 0)
        self.env["PROMETHEUS_URL"] = urls[1]
        self.assertEqual(self.json("metrics", "query", "1")[0]["value"], 1)
        self.assertEqual(self.json("metrics", "query", "1", "--url", urls[2])[0]["value"], 2)
        headers = servers[2].requests[0].headers
        self.assertEqual(headers["Authorization"], "Basic " + base64.b64encode(b"ann:p@ss word").decode())
        self.assertNotIn("other", str(headers))

    def test_config_masks_secrets_unless_asked(self):
        (self.directory / ".hops").mkdir()
        self.write(".hops/config", "api_key: hunter1\nonline_store: valkey://:hunter2@127.0.0.1\n")
        self.env |= {
            "HOPS_KAFKA_URL": "ann:hunter3 x@127.0.0.1:1,127.0.0.2",
            "HOPS_RONDB_URL": "jdbc:mysql://127.0.0.1/db?user=ann&password=hunter4",
            "CONSUL_HTTP_ADDR": "127.0.0.1",
            "CONSUL_HTTP_TOKEN": "hunter5",
        }
        for words in [("dump",), ("dump", "--json"), ("services",), ("services", "--all", "--json")]:
            self.assertNotIn("hunter", self.hops("config", *words))
        shown = self.hops("config", "dump", "--show-secrets")
        self.assertEqual([n for n in range(1, 6) if f"hunter{n}" not in shown], [])
        self.assertEqual(
            [(row["address"], row["foundBy"]) for row in self.json("config", "services")],
            [
                ("mysql://127.0.0.1:3306/db", "HOPS_RONDB_URL"),
                ("kafka://127.0.0.1:1,127.0.0.2:9092", "HOPS_KAFKA_URL"),
                ("http://127.0.0.1:8500", "CONSUL_HTTP_ADDR"),
            ],
        )

    def test_verbs_that_need_a_cluster_say_so(self):
        for verb in ["cluster pods", "cluster logs x", "cluster describe x", "certs status", "terminal"]:
            self.assertIn("no Hivemind cluster", self.fails(*verb.split(), code=3))
        self.assertIn("HOPS_PROMETHEUS_URL", self.fails("metrics", "cpu", code=3))
        for words in ["status --timeout nan", "metrics cpu --since 0", "cluster logs x --tail=-1", "terminal --env =1"]:
            self.fails(*words.split(), code=2)

    def test_help_marks_the_internal_verbs(self):
        commands = json.loads(self.hops("--experimental-dump-help"))["command"]["subcommands"]
        nouns = "status terminal cluster metrics certs config hdfs rondb kafka search airflow consul registry"
        for noun in f"{nouns} flight metastore minio grafana".split():
            command = next(command for command in commands if command["commandName"] == noun)
            for verb in [command, *command.get("subcommands", [])]:
                self.assertRegex(verb["abstract"], r"^\[internal\] ")

    def test_the_gap_report_follows_what_is_offered(self):
        self.env.pop("HOPS_STORE", None)
        self.env["HOPS_HOST"] = self.serve().url
        self.assertEqual(self.json("update", "--check")["gaps"], [])
        self.assertRegex(self.hops("update", "--check"), r"\AResult: compatible")
        self.assertIn("no Hivemind cluster was found", self.run_hops("update", "--check").stderr)
        paths = {"/v1/groups/{other}": {"get": {}}, "/v1/charts": {"get": {"summary": "List charts"}}}
        self.env["HOPS_HOST"] = self.stand_in({"*": {"paths": paths}}).url
        self.env |= {"HOPS_HOPSWORKS_URL": "127.0.0.1", "HOPS_PROMETHEUS_URL": "127.0.0.1"}
        gaps = {gap["name"]: gap["gap"] for gap in self.json("update", "--check")["gaps"]}
        self.assertEqual([name for name in gaps if gaps[name] == "no verb"], ["GET /v1/charts", "hopsworks"])
        self.assertEqual((gaps["GET /v1/groups"], gaps.get("GET /v1/groups/{name}")), ("missing", None))
        self.assertRegex(self.hops("update", "--check"), r"\AResult: incompatible")


class MetricsTest(ServiceTest):
    def test_bad_services_give_one_clear_line(self):
        self.check_bad_services("metrics", "query", "up")
        url = self.stand_in({"*": {"alerts": 1}}).url
        for verb in [("alerts",), ("cpu",), ("query", "up")]:
            self.assertIn("unexpected form", self.fails("metrics", *verb, "--url", url, code=1))

    def test_a_reply_is_read_in_any_pieces_and_a_cut_one_fails(self):
        labels = {"__name__": "up", "job": '}]"\\\x1b[2J'}
        items = [{"metric": labels, "value": [5, text]} for text in ["1.5", "NaN", "+Inf"]]
        reply = json.dumps(result("vector", items), indent=1)
        server = self.stand_in({"*": lambda _: iter(reply)})
        rows = self.json("metrics", "query", "up", "--url", server.url)
        self.assertEqual(
            [(row["metric"], row["value"]) for row in rows], [(labels, v) for v in [1.5, "NaN", "Infinity"]]
        )
        self.assertNotIn("\x1b", self.hops("metrics", "query", "up", "--url", server.url))
        server.routes["*"] = reply[:-40]
        self.assertIn("not JSON", self.fails("metrics", "query", "up", "--url", server.url))

    def test_alerts_mask_secrets_and_need_no_daemon(self):
        texts = {
            '{"url":"db://a:p/w@h","api_key": "a\\"b","to":"c@d"}': '{"url":"db://a:*@h","api_key": "*","to":"c@d"}',
            "run --password pw --max-tokens 5 --token": "run --password * --max-tokens 5 --token",
            "Bearer abc PGPASSWORD='a b' h?token=t&n=1 secret=": "Bearer * PGPASSWORD='*' h?token=*&n=1 secret=",
            'pwd="\\': 'pwd="*',
            r"{\"password\": \"a\\\"b\", \"n\": \"1\"}": r"{\"password\": \"*\", \"n\": \"1\"}",
            r'"a pwd=\"b c\" token=d"; pwd=e"f pwd=\"': r'"a pwd=\"*\" token=*"; pwd=* pwd=\"',
            "requires-key=true": "requires-key=true",
        }
        alerts = [{"labels": {}, "state": "firing", "annotations": {"summary": text}} for text in texts]
        self.write("no-daemon.sock", "")
        rows = self.json("metrics", "alerts", "--source", "alertmanager", "--url", self.stand_in({"*": alerts}).url)
        self.assertEqual([row["summary"].replace("*" * 8, "*") for row in rows], list(texts.values()))

    def test_charts_take_any_numbers(self):
        now = time.time()
        for values in [["0", "0"], ["-1.7e308", "1.7e308"], ["NaN"], ["1", "2", "4"], ["5e-324"]]:
            points = [[now - 300 + 100 * index, value] for index, value in enumerate(values)]
            url = self.stand_in({"*": result("matrix", [{"metric": {"pod": "web"}, "values": points}])}).url
            self.assertIn("└──", self.hops("metrics", "query", "x", "--since", "5m", "--chart", "--url", url))
            self.hops("metrics", "memory", "--chart", "--url", url)
        self.assertNotIn("└", self.hops("metrics", "query", "x", "--since", "5m", "--url", url))

    def test_usage_is_also_read_from_the_metrics_of_kubernetes(self):
        series = [{"metric": {"pod": "a.b-1"}, "values": [[time.time() - 60, "10"], [time.time(), "30"]]}]
        server = self.stand_in({"*": lambda r: result("matrix", series if "container_" in r.query["query"] else [])})
        (row,) = self.json("metrics", "cpu", "deployment/a.b", "-n", "shop", "--url", server.url)
        self.assertEqual(row, row | {"pod": "a.b-1", "average": 20, "max": 30, "source": "prometheus"})
        self.assertRegex(server.requests[1].query["query"], r'namespace="shop".*pod=~"a\\\\\.b\(')

    def test_ingestion_counts_the_commits_of_one_group(self):
        for name in ["g", "g_1"]:
            self.hops("fg", "create", name, "--primary-key", "id")
        self.assertIn("Last commit: never", self.hops("metrics", "fg", "g", "--chart"))
        for name, count in [("g", 2), ("g", 3), ("g_1", 1)]:
            self.insert(name, [{"id": str(n)} for n in range(count)])
        report = self.json("metrics", "fg", "g")
        self.assertEqual((report["rowsWritten"], report["lastCommit"]["rows"], len(report["jobs"])), (5, 3, 1))
        self.assertRegex(self.hops("metrics", "fg", "g", "--chart"), r"(?s)5 rows.*2 commits.*█.*SUCCEEDED")
        self.fails("metrics", "fg", "missing", code=6)

    def test_a_later_insert_does_not_hide_the_failed_ones(self):
        self.hops("fg", "create", "g", "--primary-key", "id", "--features", "id:int")
        for text in ["one", "two"]:
            self.fails("fg", "insert", "g", stdin=json.dumps([{"id": text}]))
        self.insert("g", [{"id": 1}])
        self.assertRegex(self.hops("metrics", "fg", "g"), r"Failed runs: 2 in the last 24h\nLast failure: .*two")


THEN = "2026-01-01T00:00:00.000Z"
CRASH = {"code": "exited", "message": "exited with code 1", "hint": "see: hivemind app logs web --task abcdef"}


def items(*values):
    return {"items": values, "index": 1}


class ClusterStandInTest(ServiceTest):
    """A viewer of a namespace whose app is between two crashes."""

    def setUp(self):
        super().setUp()
        runtime = {"kind": "runc", "version": "1", "address": "", "is_ready": True, "conditions": []}
        room = {"cpu_millis": 1, "memory_bytes": 1, "tasks": 1}
        node = {"address": "", "state": "ready", "role": "voter", "leader": False, "subnet": "10.0.0.0/24"}
        node |= {"labels": {}, "capacity": room, "allocated": room, "applied_index": 1, "version": "1"}
        self.nodes = [node | {"id": name, "name": name} for name in ["n1", "n2"]]
        status = {"node": "n1", "role": "voter", "term": 1, "applied_index": 1, "commit_index": 1, "leader": "n1"}
        status |= {"version": "1", "runtime": runtime, "apps": 1, "tasks_running": 1, "uptime_seconds": 1}
        spec = {"name": "web", "image": "i", "command": ["mysql", "-pS3cret"]}
        spec |= {"environment": {"DB_PASS": "S3cret", "DEBUG": "true"}}
        spec |= {"resources": {"cpu_millis": 50, "memory_bytes": 1 << 30, "pids_max": 9}}
        web = {"name": "web", "namespace": "shop", "version": 1, "image": "i", "ports": [], "release": 2}
        web |= {"replicas": {"desired": 1, "running": 1, "ready": 1}, "created_at": THEN, "updated_at": THEN}
        service = web | {"app": "web", "image_digest": "", "endpoint_mode": "vip", "endpoints": [], "spec": spec}
        app = web | {"status": "running", "services": [service], "reason": CRASH}
        pod = {"app": "web", "service": "web", "namespace": "shop", "replica": 1, "node": "n1", "task": "abcdef"}
        task = web | pod | {"id": "abcdef", "state": "running", "ready": True, "restarts": 5}
        counters = "network_received_bytes network_sent_bytes disk_read_bytes disk_written_bytes processes threads"
        usage = pod | dict.fromkeys([*counters.split(), "memory_bytes", "memory_limit_bytes"], 1) | {"cpu_percent": 5}
        alert = {"id": "a", "rule": "crash_loop", "kind": "app", "namespace": "shop", "name": "web"}
        line = pod | {"at": THEN, "stream": "stdout", "text": "mysql -pS3cret"}
        self.daemon = self.hivemind_stand_in({
            "/v1/whoami": {"kind": "token", "name": "vera", "role": "viewer", "namespace": "shop"},
            "/v1/status": status | {"conditions": []},
            "/v1/nodes": items(*self.nodes),
            "/v1/apps": items(app),
            "/v1/apps/web": app,
            "/v1/why/app/web": {"answer": "it crashes"},
            "/v1/services": items(service),
            "/v1/tasks": items(task | {"incidents": [{"at": THEN, "reason": CRASH}]}),
            "/v1/stats": items(usage),
            "/v1/alerts": items(alert | {"message": "it crashes", "since": THEN}),
            "/v1/logs": json.dumps(line) + "\n",
            "/v1/metrics/range": {"name": "x", "from": 0, "to": 1, "step": 10, "series": []},
            "*": items(),
        })  # fmt: skip

    def test_alerts_are_merged_and_a_failed_source_is_an_error(self):
        prometheus = self.stand_in({"*": {"data": {"alerts": [{"labels": {"alertname": "Slow"}, "state": "firing"}]}}})
        self.env["HOPS_PROMETHEUS_URL"] = prometheus.url
        self.nodes[1]["state"] = "down"
        rows = [(row["name"], row["source"]) for row in self.json("metrics", "alerts")]
        self.assertEqual(rows, [("Slow", "prometheus"), ("crash_loop", "hivemind"), ("node_down", "hivemind")])
        prometheus.routes["*"] = HTML
        run = self.run_hops("metrics", "alerts")
        self.assertEqual(run.returncode, 1)
        self.assertRegex(run.stdout + run.stderr, r"(?s)SOURCE.*crash_loop.*hivemind.*error: .*--source hivemind")
        self.assertEqual(len(self.json("metrics", "alerts", "--source", "hivemind")), 2)
        prometheus.routes["*"] = {"data": {"alerts": []}}
        self.daemon.routes["/v1/alerts"] = (500, "broken")
        run = self.run_hops("metrics", "alerts")
        self.assertEqual((run.returncode > 0, run.stdout), (True, ""))

    def test_status_reports_nodes_apps_and_alerts(self):
        run = self.run_hops("status", "--check", "--timeout", 60)
        self.assertEqual(run.returncode, 1)
        self.assertRegex(run.stdout, r"Apps: 1 of 1 not healthy: web \(crash_loop\).*\nAlerts: 1 open")
        self.daemon.routes["/v1/alerts"] = items()
        self.assertIn("Apps: 1, none is failing", self.hops("status", "--check", "--timeout", 60))
        self.nodes[1]["state"] = "down"
        self.assertRegex(self.hops("status", "--timeout", 60), r"hivemind +unhealthy.*node n2 is down; 1 of 2")
        self.daemon.routes["/v1/alerts"] = HANG
        self.assertIn("Alerts: unknown", self.hops("status", "--timeout", 0.5))

    def test_usage_shows_limits_and_can_avoid_prometheus(self):
        self.env["HOPS_PROMETHEUS_URL"] = self.stand_in({"*": HTML}).url
        for verb in [("cpu",), ("query", "x")]:
            self.assertIn("--source hivemind", self.fails("metrics", *verb, code=1))
        self.assertEqual(self.json("metrics", "query", "x", "--source", "hivemind"), [])
        self.assertIn("5.0% (at its limit)", self.hops("metrics", "cpu", "--source", "hivemind"))
        (row,) = self.json("metrics", "memory", "--source", "hivemind")
        self.assertEqual((row["limit"], row["atLimit"]), (1 << 30, False))
        self.fails("metrics", "cpu", "--source", "hivemind", "--url", self.env["HOPS_PROMETHEUS_URL"], code=2)

    def test_the_values_of_secret_variables_are_masked_everywhere(self):
        self.assertEqual(self.hops("cluster", "logs", "web.1"), "mysql -p********\n")
        text = self.hops("cluster", "describe", "web")
        self.assertNotIn("S3cret", text)
        self.assertIn("DEBUG: true", text)
        self.assertIn("see: hops cluster logs abcdef\n", text)

    def test_pods_show_their_release_and_why_they_restart(self):
        self.assertRegex(self.hops("cluster", "pods"), r"(?s)RELEASE.*running +5 +2 .*ago: exited with code 1")
        self.assertIn("is an app, not a namespace", self.fails("cluster", "pods", "web", code=2))
