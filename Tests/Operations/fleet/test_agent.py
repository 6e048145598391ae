# SPDX-License-Identifier: Apache-2.0
"""The routes for monitors: health, build data, /api/k8s, messages on /ws, and JSON logs."""

import asyncio
import contextlib
import http.client
import json
import os
import shutil
import socket
import ssl
import sys
from pathlib import Path
from unittest import mock
from urllib.parse import quote

from hubs import ControlPlane, connect
from nodes import CHECKOUT, DEADLINE, PROGRAMS, Node, NodeTest, eventually, run

# Debian's package is pure Python, so it also serves an interpreter that is not Debian's.
sys.path += ["/usr/lib/python3/dist-packages", str(CHECKOUT / "scripts/lib")]
import websockets  # noqa: E402

import build_stamp  # noqa: E402


def deploy(node, name, namespace="default", replicas=1, image="nginx", **labels):
    service = {"name": name, "image": image, "replicas": replicas, "labels": labels}
    node.api("PUT", f"/v1/apps/{name}?namespace={namespace}", {"services": [service]})
    eventually(lambda: node.api("GET", f"/v1/apps/{name}?namespace={namespace}")["replicas"]["ready"] == replicas)


def names(listing):
    return [item["metadata"]["name"] for item in listing["items"]]


@contextlib.contextmanager
def stream(node, path):
    """The lines of an endless response."""
    with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.settimeout(DEADLINE)
        connection.sock.connect(str(node.socket))
        connection.request("GET", path)
        with connection.getresponse() as reply:
            assert reply.status == 200, reply.read()
            yield (line.decode().rstrip("\n") for line in reply)


class Socket:
    """A blocking wrapper of the client of the `websockets` package."""

    def __init__(self, open_socket):
        async def start():
            return await open_socket()

        self.loop = asyncio.new_event_loop()
        try:
            self.socket = self.wait(start())
        except Exception:
            self.loop.close()
            raise

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.wait(self.socket.close())
        self.loop.close()

    def wait(self, work):
        return self.loop.run_until_complete(asyncio.wait_for(work, DEADLINE))

    def send(self, message):
        self.wait(self.socket.send(json.dumps(message) if isinstance(message, dict) else message))

    def receive(self, key="type"):
        while key not in (message := json.loads(self.wait(self.socket.recv()))):
            pass
        return message

    def ask(self, kind, payload=None, **more):
        self.send({"type": kind, "payload": payload, **more})
        return self.receive()

    def close_code(self):
        with contextlib.suppress(websockets.ConnectionClosed):
            self.receive("no such key")
        return self.socket.close_code


class OneNode(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.one = cls.enterClassContext(
            Node("--log-format", "json", "--log-level", "trace", "--min-healthy", "0s", tls=True)
        )
        cls.tls = ssl.create_default_context(cadata="".join(cls.one.api("GET", "/v1/authority")["authorities"]))
        cls.tls.check_hostname = False
        deploy(cls.one, "web", replicas=2, tier="front")
        deploy(cls.one, "db", "team", tier="back")

    def token(self, role, *flags, name="test"):
        name += f"-{os.urandom(3).hex()}"
        return self.one.json("auth", "token", "create", "--name", name, "--role", role, *flags) | {"name": name}

    def remote(self, token, method, path, body=None):
        connection = http.client.HTTPSConnection("127.0.0.1", self.one.api_port, context=self.tls, timeout=DEADLINE)
        with contextlib.closing(connection):
            headers = {"Authorization": f"Bearer {token['token']}"} if token else {}
            connection.request(method, path, body and json.dumps(body), headers)
            reply = connection.getresponse()
            text = reply.read().decode()
        return reply.status, json.loads(text) if text.startswith("{") else text

    def proxy(self, method, path, body=None, token=None):
        request = ("POST", "/api/k8s/proxy", {"method": method, "path": path, "body": body})
        return self.remote(token, *request) if token else self.one.http(*request)

    def socket(self, token=None, **options):
        if token is None:
            return Socket(lambda: websockets.unix_connect(str(self.one.socket), "ws://localhost/ws", **options))
        url = f"wss://127.0.0.1:{self.one.api_port}/ws?token={token['token']}"
        return Socket(lambda: websockets.connect(url, ssl=self.tls, **options))

    def audited(self, *words):
        def look():
            return any(
                all(word in json.dumps(row) for word in words) for row in self.one.api("GET", "/v1/audit")["items"]
            )

        eventually(look, f"an audit record with {words}")

    def test_health_and_version_need_no_token(self):
        for path, status in ("/health", "ok"), ("/healthz", "ok"), ("/ready", "ready"):
            self.assertEqual(self.remote(None, "GET", path), (200, {"status": status}))
        version = self.remote(None, "GET", "/version")[1]
        self.assertEqual(set(version), {"version", "api", "commit", "build_time", "compiler", "platform"})
        self.assertRegex(self.one.cli("version").stdout, f"commit: +{version['commit']}")

    def test_detailed_health_counts_what_is_open(self):
        with self.socket():
            health = self.one.api("GET", "/api/health/detailed")
        self.assertEqual(health["control_plane"], {"configured": False, "connected": False})
        self.assertGreaterEqual(health["connections"]["websockets"], 1)
        self.assertGreaterEqual(health["connections"]["sockets"], 4)
        threads = len(os.listdir(f"/proc/{self.one.process.pid}/task"))
        self.assertAlmostEqual(health["process"]["threads"], threads, delta=8)
        self.assertGreater(health["process"]["memory_bytes"], 10 << 20)
        eventually(lambda: self.one.api("GET", "/api/health/detailed")["connections"]["websockets"] == 0)

    def test_event_stream_has_metrics_for_those_who_may_read_them(self):
        with stream(self.one, "/api/realtime/events") as lines:
            self.assertIn("event: metrics", lines)
            self.assertGreater(json.loads(next(lines).removeprefix("data: "))["metrics"]["process_threads"], 1)
        bound = self.token("viewer", "--namespace", "team")
        self.assertEqual(self.remote(bound, "GET", "/api/realtime/events?metrics=true")[0], 403)

    def test_lists_have_the_format_of_kubernetes(self):
        nodes = self.one.api("GET", "/api/k8s/nodes")
        self.assertEqual((nodes["kind"], nodes["apiVersion"], names(nodes)), ("NodeList", "v1", ["node1"]))
        self.assertEqual(nodes["items"][0]["status"]["conditions"][0]["status"], "True")
        self.one.api("PUT", "/v1/configs/a?namespace=only-config", {"data": "x"})
        self.assertEqual(names(self.one.api("GET", "/api/k8s/namespaces")), ["default", "only-config", "team"])
        for query, count in (
            ("labelSelector=tier", 3),
            ("labelSelector=app=web", 2),
            ("labelSelector=" + quote("tier in (front, back),app!=web"), 1),
            ("labelSelector=tier&namespace=team", 1),
            ("labelSelector=tier&fieldSelector=status.phase!=Running", 0),
        ):
            self.assertEqual(len(self.one.api("GET", f"/api/k8s/pods?{query}")["items"]), count, query)
        for query in "labelSelector==x", "labelSelector=a,,b", "fieldSelector=spec.other=1", "watch=true":
            self.assertEqual(self.one.http("GET", f"/api/k8s/pods?{query}")[0], 400, query)
        (pod,) = self.proxy("GET", "/api/v1/namespaces/team/pods")[1]["items"]
        (task,) = self.one.api("GET", "/v1/tasks?namespace=team")["items"]
        self.assertEqual((pod["metadata"]["name"], pod["status"]["podIP"]), (task["id"], task["address"]))
        self.assertEqual(self.proxy("GET", f"/api/v1/namespaces/team/pods/{task['id']}"), (200, pod))
        self.assertEqual(self.proxy("GET", f"/api/v1/namespaces/default/pods/{task['id']}")[0], 404)
        self.assertEqual(self.proxy("GET", "/api/v1/namespaces/team/services/db")[1]["kind"], "Service")
        self.assertEqual(self.proxy("GET", "/api/v1/namespaces/team")[1]["kind"], "Namespace")

    def test_proxy_rejects_by_name_what_it_does_not_translate(self):
        web = "/apis/apps/v1/namespaces/default/deployments/web"
        for method, path, body, status, word in (
            ("GET", "/api/v1/namespaces/default/secrets", None, 404, "secrets"),
            ("GET", "/api/v1/namespaces/default/pods/x/exec", None, 404, "exec"),
            ("GET", "/v1/tokens", None, 404, "/v1/tokens"),
            ("GET", "", None, 404, "not supported"),
            ("DELETE", "/api/v1/nodes/node1", None, 405, "DELETE"),
            ("DELETE", web + "?dryRun=All", None, 400, "query"),
            ("DELETE", web, {"dryRun": ["All"]}, 400, "dryRun"),
            ("PATCH", web, {"spec": {"replicas": 1, "paused": True}}, 400, "paused"),
            ("PATCH", web, {"spec": {"replicas": -1}}, 422, "replicas"),
            ("DELETE", web + "x", None, 404, "webx"),
        ):
            reply = self.proxy(method, path, body)
            self.assertEqual(reply[0], status, reply)
            self.assertIn(word, reply[1]["detail"])
        self.assertEqual(self.one.http("POST", "/api/k8s/proxy", "{")[0], 400)
        self.assertEqual(self.proxy("GET", web)[1]["spec"]["replicas"], 2)

    def test_proxy_changes_apps_with_the_rights_of_its_caller(self):
        deploy(self.one, "spare")
        path, scale = "/apis/apps/v1/namespaces/default/deployments/spare", {"spec": {"replicas": 3}}
        for token in self.token("viewer"), self.token("operator", "--namespace", "team"):
            self.assertEqual(self.proxy("PUT", path + "/scale", scale, token)[0], 403)
            self.assertEqual(self.proxy("DELETE", path, None, token)[0], 403)
        operator = self.token("operator")
        self.assertEqual(self.proxy("PUT", path + "/scale", scale, operator)[1]["spec"], {"replicas": 3})
        self.assertEqual(self.proxy("DELETE", path, None, operator)[1]["status"], "Success")
        eventually(lambda: self.one.http("GET", "/v1/apps/spare")[0] == 404)
        self.audited(operator["name"], "scale", "spare")

    def test_a_namespace_token_sees_only_its_namespace(self):
        bound = self.token("viewer", "--namespace", "team")
        self.assertEqual(names(self.remote(bound, "GET", "/api/k8s/namespaces")[1]), ["team"])
        self.assertEqual(names(self.proxy("GET", "/apis/apps/v1/deployments", None, bound)[1]), ["db"])
        other = self.one.api("GET", "/v1/tasks?app=web")["items"][0]["id"]
        self.assertEqual(self.remote(bound, "GET", f"/api/k8s/logs/default/{other}")[0], 403)
        self.assertEqual(self.remote(bound, "GET", f"/api/k8s/logs/team/{other}")[0], 404)
        self.assertEqual(self.proxy("GET", "/api/v1/namespaces/default/pods?namespace=team", None, bound)[0], 403)
        self.assertEqual(self.remote(bound, "GET", "/api/metrics/runtime")[0], 403)
        health = self.remote(bound, "GET", "/api/health/detailed")[1]
        self.assertEqual({"status", "process", "connections"} & set(health), {"status"})
        with self.socket(bound) as client:
            self.assertEqual(client.ask("log", {"namespace": "default"})["status"], 403)

    def test_socket_answers_messages_between_its_events(self):
        operator = self.token("operator")
        with self.socket(operator) as client:
            self.assertEqual(client.ask("status", id=7)["id"], 7)
            self.assertIn("items", client.ask("event", {"limit": 1})["payload"])
            lines = client.ask("log", {"target": "web"})["payload"]["items"]
            self.assertEqual([line["app"] for line in lines], ["web", "web"])
            for message in (
                "hello",
                "[]",
                b"\xff",
                '{"type":"dance"}',
                '{"type":"command"}',
                '{"type":"log","payload":1}',
            ):
                client.send(message)
                reply = client.receive()
                self.assertEqual((reply["type"], reply["status"]), ("error", 400), message)
            self.assertEqual(client.ask("command", {"method": "GET", "path": "/v1/events"})["status"], 400)
            self.assertEqual(client.ask("command", {"method": "GET", "path": "/v1/tokens"})["status"], 403)
            client.send(['{"type":', '"status"}'])
            self.assertEqual(client.receive()["payload"]["agent"]["agent_id"], "node1")
            put = {"method": "PUT", "path": "/v1/configs/by-socket", "body": {"data": "x"}}
            with self.socket(self.token("viewer")) as viewer:
                self.assertEqual(viewer.ask("command", put)["payload"]["code"], "forbidden")
                self.assertEqual(client.ask("command", put)["payload"]["data"], "x")
                while viewer.receive("data")["data"]["name"] != "by-socket":
                    pass
        self.audited(operator["name"], "by-socket")
        self.assertNotIn(operator["token"], self.one.log + json.dumps(self.one.api("GET", "/v1/audit")))

    def test_socket_runs_the_commands_of_the_fleet_protocol(self):
        def run_command(client, kind, **payload):
            return client.ask("command", {"type": kind, "payload": payload})["payload"]

        operator = self.token("operator")
        with self.socket(operator) as client, self.socket(self.token("viewer", "--namespace", "team")) as viewer:
            self.assertFalse(run_command(viewer, "delete", name="db")["success"])
            status = json.loads(run_command(viewer, "get_resources")["output"])
            self.assertEqual([app["name"] for app in status["deployments"]], ["db"])
            self.assertIn("unknown command type", run_command(client, "dance")["error"])
            self.assertTrue(run_command(client, "deploy", name="sent", image="nginx", replicas=2)["success"])
            self.assertEqual(self.one.api("GET", "/v1/apps/sent")["replicas"]["ready"], 2)
            self.assertTrue(run_command(client, "delete", name="sent")["success"])
        self.audited(operator["name"], "sent")

    def test_a_dead_hub_shows_in_health_but_the_node_stays_ready(self):
        def ready():
            status, reply = self.remote(None, "GET", "/ready")
            self.assertEqual(status, 200)
            return reply.get("control_plane")

        with ControlPlane() as plane:
            connect(self.one, plane.url, plane.TOKEN)
            self.addCleanup(eventually, lambda: ready() is None)
            self.addCleanup(self.one.api, "DELETE", "/v1/fleet")
            eventually(lambda: ready() == "connected")
            view = self.one.api("GET", "/api/status/connectivity")
            self.assertEqual((view["overall_status"], view["control_plane"]["url"]), ("healthy", plane.url))
            self.assertTrue(all("latency_ms" in view["tests"][name] for name in ("control_plane", "dns")), view)
        eventually(lambda: ready() == "error")
        viewer = self.token("viewer")
        health, view = (
            self.remote(viewer, "GET", path)[1] for path in ("/api/health/detailed", "/api/status/connectivity")
        )
        self.assertIn("the cluster is not connected to its fleet hub", health["problems"])
        self.assertEqual((view["overall_status"], view["tests"]["control_plane"]["status"]), ("degraded", False))
        self.assertNotIn(plane.url.removeprefix("http://"), json.dumps([health, view]))

    def test_socket_limits_size_and_rate(self):
        # The node reads all of these bytes. Unread ones would reset the connection before the client has the status.
        long_header = b"\x81\xff" + (70_000).to_bytes(8) + bytes(4)
        fragments = b"".join(start + b"\xfe" + (40_000).to_bytes(2) + bytes(40_004) for start in (b"\x01", b"\x80"))
        for data in long_header, fragments:
            with self.socket() as client:
                client.socket.transport.write(data)
                self.assertEqual(client.close_code(), 1009)
        with self.socket() as client:

            async def flood():
                for number in range(120):
                    await client.socket.send(json.dumps({"type": "none", "id": number}))

            client.wait(flood())
            replies = [client.receive() for _ in range(120)]
            self.assertEqual([reply["id"] for reply in replies], list(range(120)))
            self.assertEqual({reply["status"] for reply in replies[:50]}, {400})
            self.assertIn(429, [reply["status"] for reply in replies])
            eventually(lambda: client.ask("status")["status"] == 200)

    def test_socket_ends_when_its_token_is_revoked(self):
        token = self.token("operator")
        with self.socket(token) as idle, self.socket(token) as busy:
            self.one.api("DELETE", f"/v1/tokens/{token['id']}")
            with contextlib.suppress(websockets.ConnectionClosed):
                busy.send({"type": "command", "payload": {"method": "DELETE", "path": "/v1/apps/web"}})
            self.assertEqual((busy.close_code(), idle.close_code()), (1008, 1008))
        self.assertNotEqual(self.one.api("GET", "/v1/apps/web")["status"], "deleting")
        with self.assertRaisesRegex(websockets.InvalidHandshake, "401"):
            self.socket(token)
        self.assertNotIn(token["token"], self.one.log)
        self.assertEqual(self.remote(None, "GET", f"/v1/apps?token={self.token('viewer')['token']}")[0], 401)

    def test_a_page_of_another_origin_needs_a_token(self):
        for token, origin, status in (
            (None, "http://other.example", 403),
            (None, "http://localhost", 200),
            (self.token("viewer"), "http://other.example", 200),
        ):
            with self.socket(token, origin=origin) as client:
                self.assertEqual(client.ask("status")["status"], status)

    def test_every_log_line_is_json(self):
        self.remote(None, "GET", '/v1/apps/"\\')
        lines = [json.loads(line) for line in self.one.log.split("\n")[:-1]]
        self.assertTrue(all({"time", "level", "message"} <= set(line) for line in lines))
        self.assertIn("request denied", [line["message"] for line in lines])

    def test_a_failed_start_is_json_too(self):
        self.one.config.with_name("json.yaml").write_text("log-format: json\n")
        # The running daemon holds this directory.
        words = ["daemon", "--runtime", "simulated", "--data-dir", self.one.data, "--socket", "other.sock"]
        for flags, env in (["--config", "json.yaml"], {}), (["--log-level", "loud"], {"HIVEMIND_LOG_FORMAT": "json"}):
            done = self.one.cli(*words, *flags, env={"HIVEMIND_CONFIG": str(self.one.config), **env}, code=None)
            self.assertNotEqual(done.returncode, 0)
            self.assertEqual([json.loads(line)["level"] for line in done.stderr.splitlines()], ["error"])
        self.assertIn("use text or json", self.one.cli(*words, "--log-format", "xml", code=2).stderr)

    def test_the_build_stamp_depends_only_on_the_commit(self):
        folder = self.one.directory / "stamped"
        folder.mkdir()
        program, compiler = Path(shutil.copy2(PROGRAMS / "hivemind", folder)), "Swift version 6.3.1 (release)"

        def version(**environment):
            with mock.patch.dict(os.environ, {"SOURCE_DATE_EPOCH": "", **environment}):
                stamp = build_stamp.make_stamp(folder, compiler)
            build_stamp.write_stamp(program, stamp)
            self.assertTrue(build_stamp.has_stamp(program, stamp))
            return self.one.run(program, "version", env={"HIVEMIND_SOCKET": str(folder / "none")}).stdout

        self.assertRegex(version(), "commit: +unknown\nbuilt: +unknown\ncompiler: +Swift 6.3.1\n")
        git = ["git", "-C", folder, "-c", "user.name=a", "-c", "user.email=a@example.com"]
        run(*git, "init")
        run(
            *git,
            "commit",
            "--allow-empty",
            "-m",
            "a",
            env=self.one.env | {"GIT_COMMITTER_DATE": "2026-01-02T03:04:05Z"},
        )
        self.assertRegex(version(), f"commit: +{run(*git, 'rev-parse', 'HEAD').stdout}built: +2026-01-02T03:04:05Z")
        self.assertIn("1970-01-01T00:01:00Z", version(SOURCE_DATE_EPOCH="60"))
