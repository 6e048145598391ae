# SPDX-License-Identifier: Apache-2.0
"""Only a caller with the permission `secret` reads the values of variables and project files."""

import contextlib
import copy
import http.client
import json
import re
import socket

from nodes import DEADLINE, Network, NodeTest, eventually, released
from projects import RARELY, Project
from uploads import archive, settled, upload

MARK = "Zq7marker"
VIEWER = {"Hivemind-Limits": "role=viewer"}
DEPLOYER = {"Hivemind-Limits": "role=operator; without=secret"}


def deploy(node, name):
    """A project that has the value of `.env` in every place that takes one."""
    words = ["serve", "--password=${PW}"]
    hook = {"command": words, "environment": {"HOOK": "${PW}"}}
    web = {"image": "web:1", "command": words, "environment": {"PW": "${PW}", "LEVEL": "info"}}
    web |= {"labels": {"token": "${PW}"}, "healthcheck": {"test": "check ${PW}", "interval": "100ms"}}
    web |= {"post_start": [hook], "pre_stop": [hook], "volumes": ["./tls.key:/tls.key:ro"], "configs": ["motd"]}
    web["x-hivemind"] = {
        "schedules": {"report": {"schedule": RARELY, **hook}},
        "autoscale": {"min": 1, "max": 3, "command": words, "per_replica": 5},
    }
    file = {"services": {"web": web}, "configs": {"motd": {"content": "${PW}"}}}
    files = {"compose.yaml": json.dumps(file), ".env": f"PW={MARK}\n", "tls.key": f"{MARK}\n"}
    status, reply = upload(node, name, archive(files))
    assert status == 202, reply
    settled(node, name)


def read(node, path, headers, until=None):
    """The body of a reply. An event stream is read only up to the line `until`."""
    with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.settimeout(DEADLINE)
        connection.sock.connect(str(node.socket))
        connection.request("GET", path, headers=headers)
        reply = connection.getresponse()
        if reply.getheader("Content-Type") != "text/event-stream":
            return reply.read().decode(errors="replace")
        return b"".join(iter(reply.readline, until) if until else []).decode()


def configs(node, headers):
    return {item["name"]: item["data"] for item in node.api("GET", "/v1/configs", headers=headers)["items"]}


class HiddenValues(NodeTest):
    @classmethod
    def setUpClass(cls):
        # Some routes look up names, so the node has no route out.
        network = cls.enterClassContext(Network())
        cls.one = network.node("--min-healthy", "0s", "--listen", "127.0.0.1:4483", runtime="simulated").start()
        deploy(cls.one, "shop")
        cls.job = cls.one.api("POST", "/v1/crons/shop-report/trigger")["id"]
        cls.one.api("PUT", "/v1/configs/shop.plain", {"data": "for everyone"})
        made = cls.one.json("auth", "token", "create", "--role", "operator", "--without", "secret")
        cls.deployer = {"HIVEMIND_SERVER": "127.0.0.1:4483", "HIVEMIND_TOKEN": made["token"]}
        cls.deployer |= {"HIVEMIND_CA_DIGEST": made["authority_digest"], "HIVEMIND_SOCKET": ""}

    def limited(self, *words, **options):
        return self.one.cli(*words, env=self.deployer, **options)

    def query(self, sql, headers=VIEWER):
        return self.one.api("POST", "/v1/query", {"sql": sql}, headers)["rows"]

    def test_no_route_returns_a_value(self):
        tasks = [task["id"] for task in self.one.api("GET", "/v1/tasks?app=shop")["items"]]
        names = ["shop", "web", "shop-report", self.job, *tasks, *configs(self.one, {})]
        paths = self.one.api("GET", "/v1/openapi.json")["paths"]
        targets = set()
        # A simulated container prints its command.
        for path in (path for path, methods in paths.items() if "get" in methods and "/logs" not in path):
            path = path.replace("{kind}", "app").replace("{namespace}", "default")
            query = "?specs=true" if path.endswith("/releases") else ""
            targets |= {re.sub(r"\{[^}]+\}", name, path) + query for name in names}

        def revealing(headers):
            return sorted(target for target in targets if MARK in read(self.one, target, headers))

        self.assertEqual(revealing(VIEWER), [])
        self.assertEqual(revealing(DEPLOYER), [])
        self.assertGreater(len(revealing({"Hivemind-Limits": "role=operator"})), 10)

    def test_names_and_plain_configs_stay_visible(self):
        spec = self.one.api("GET", "/v1/apps/shop", headers=VIEWER)["services"][0]["spec"]
        self.assertEqual(spec["environment"], {"PW": "<redacted>", "LEVEL": "<redacted>"})
        self.assertEqual(spec["labels"]["com.docker.compose.project"], "shop")
        self.assertEqual(configs(self.one, VIEWER)["shop.plain"], "for everyone")

    def test_events_have_no_value(self):
        for path in ("/v1/events?after=0", "/v1/events?after=0&overview=true"):
            self.assertIn(MARK, read(self.one, path, {}, b"event: live\n"))
            text = read(self.one, path, VIEWER, b"event: live\n")
            self.assertIn('"PW":"<redacted>"', text)
            self.assertNotIn(MARK, text)

    def test_sql_sees_only_placeholders(self):
        for (table,) in self.query("SELECT name FROM sqlite_master WHERE type = 'table'"):
            with self.subTest(table):
                reply = self.one.http("POST", "/v1/query", {"sql": f"SELECT * FROM {table}"}, VIEWER)
                self.assertNotIn(MARK, str(reply))
        for source in ("specs WHERE instr(spec, '{}')", "configs WHERE hex(data) = hex('{}')"):
            sql = "SELECT count(*) > 0 FROM " + source.format(MARK)
            self.assertEqual((self.query(sql, {}), self.query(sql)), ([[1]], [[0]]))
        self.assertEqual(self.query("SELECT data FROM configs WHERE name = 'shop.plain'"), [["for everyone"]])
        for table in ("main.specs", '"MAIN" /**/ . specs', "[main]\n.specs"):
            self.assertEqual(self.one.http("POST", "/v1/query", {"sql": f"SELECT * FROM {table}"}, VIEWER)[0], 403)

    def test_a_long_list_of_configs_hides_project_files(self):
        for name in ("a", "b"):
            self.addCleanup(self.one.discard, "config", "rm", name, "--yes")
            self.one.api("PUT", f"/v1/configs/{name}", {"data": "x" * 700_000})
        self.assertEqual(configs(self.one, VIEWER)["shop.motd"], "<redacted>")

    def test_placeholders_cannot_be_written_back(self):
        spec = self.one.api("GET", "/v1/apps/shop", headers=VIEWER)["services"][0]["spec"]
        job = self.one.api("GET", f"/v1/jobs/{self.job}", headers=VIEWER)["spec"]
        for request in (
            ("PUT", "/v1/apps/shop", {"services": [spec]}),
            ("POST", "/v1/jobs", {"name": "again", "spec": job}),
            ("PUT", "/v1/configs/shop.motd", {"data": self.limited("config", "get", "shop.motd").stdout}),
        ):
            self.assertIn("placeholder `<redacted>`", self.one.http(*request)[1].get("detail", ""), request)
        project = Project(self.one, "copy")
        project.path.write_text(self.limited("app", "export", "shop").stdout)
        self.assertIn("placeholder `<redacted>`", project.cli("up", "--yes", code=None).stderr)

    def test_changes_without_the_permission_keep_the_values(self):
        project = Project(self.one, "blog", environment={"PW": MARK, "OLD": "1"}, command=["serve", MARK])
        project.up()
        before = copy.deepcopy(project.get()["services"][0]["spec"])
        self.limited("app", "update", "blog", "--env", "OLD=2")
        self.assertEqual(project.get()["services"][0]["spec"], before | {"environment": {"PW": MARK, "OLD": "2"}})
        changes = json.loads(self.limited("app", "diff", "blog", "-o", "json").stdout)["changes"]
        self.assertEqual([change["field"] for change in changes], ["env OLD"])
        plan = self.one.api("POST", "/v1/apps/blog/plan", {"services": [{"name": "web", "image": "web:1"}]}, DEPLOYER)
        self.assertNotIn(MARK, str(plan))
        for words in (("rollback", "blog", "--yes"), ("restart", "blog"), ("scale", "blog", "2")):
            self.limited("app", *words)
        self.assertEqual(project.get()["services"][0]["spec"] | {"replicas": 1}, before)

    def test_files_stay_hidden_after_their_app_is_deleted(self):
        deploy(self.one, "gone")
        self.one.cli("app", "rm", "gone", "--yes")
        self.assertEqual(configs(self.one, {})["gone.motd"], MARK)
        self.assertNotIn(MARK, str(configs(self.one, VIEWER)))


class Upgrade(NodeTest):
    def test_the_files_of_an_earlier_release_are_hidden(self):
        node = self.network().node("--min-healthy", "0s", runtime="simulated")
        newest, node.programs = node.programs, released("0.5.0")
        deploy(node.start(), "shop")
        node.api("PUT", "/v1/configs/shop.plain", {"data": "for everyone"})
        node.programs = newest
        node.restart().settled()
        eventually(lambda: MARK not in str(configs(node, VIEWER)))
        self.assertEqual(configs(node, VIEWER)["shop.plain"], "for everyone")
        self.assertEqual(configs(node, {})["shop.motd"], MARK)
