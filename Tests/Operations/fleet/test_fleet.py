# SPDX-License-Identifier: Apache-2.0
"""The link from a cluster to its hub, with simulated containers."""

import json
import os
import re
import time
import unittest

from hubs import ControlPlane, Hub, TLSProxy, audit, connect, stamp
from nodes import Cluster, Node, NodeTest, eventually, free_port

QUICK = ("--min-healthy", "0s")


class SharedNode(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.one = cls.enterClassContext(Node(*QUICK))

    def setUp(self):
        self.plane = self.enterContext(ControlPlane())
        self.addCleanup(self.one.api, "DELETE", "/v1/fleet")

    def connect(self, *flags, **options):
        return connect(self.one, self.plane.url, self.plane.TOKEN, *flags, **options)

    def link(self):
        return self.one.api("GET", "/v1/fleet")

    def succeeds(self, *command, **fields):
        result = self.plane.run(*command, **fields)
        self.assertTrue(result["success"], result)
        return result.get("output")

    def fails(self, reason, *command, **fields):
        result = self.plane.run(*command, **fields)
        self.assertFalse(result["success"], result)
        self.assertIn(reason, result["error"])


class Connecting(SharedNode):
    def test_the_calls_have_the_fields_of_the_protocol_and_no_secrets(self):
        self.one.cli("deploy", "shown", "--image", "nginx:1", "--env", "PASSWORD=hunter2", "--", "serve", "--key=k3y")
        self.plane.registration_reply = {"id": "given/1"}
        self.assertIn("connected", self.connect("--label", "env=prod").stdout)
        (registration,) = self.plane.bodies("register")
        expected = {"name": "prod", "cluster_name": "prod", "labels": {"env": "prod"}, "status": "registering"}
        self.assertEqual(registration, registration | expected | {"control_plane_url": self.plane.url})
        self.assertLessEqual({"id", "version", "last_seen"}, registration.keys())
        heartbeat = eventually(lambda: self.plane.bodies("given%2F1/heartbeat"))[0]
        expected = {"agent_id": "given/1", "cluster_name": "prod", "status": "connected", "proxy_status": "direct"}
        self.assertEqual(heartbeat, heartbeat | expected)
        self.assertLessEqual({"version", "health", "cpu_usage", "memory_usage"}, heartbeat["metadata"].keys())
        status = eventually(lambda: self.plane.bodies("status"))[0]
        self.assertEqual(status["nodes"][0]["resources"]["capacity"].keys(), {"cpu", "memory"})
        self.assertEqual(status["metrics"].keys(), {"cpu_usage", "memory_usage", "pod_count", "node_count"})
        for kind in ("deployments", "services", "pods"):
            (item,) = (item for item in status[kind] if item["labels"]["app"] == "shown")
            self.assertEqual((item["namespace"], item["ready"]), ("default", True))
        self.assertEqual((item["phase"], item["node_name"], item["restarts"]), ("Running", "node1", 0))
        sent = json.dumps([call["body"] for call in self.plane.calls])
        self.assertFalse([secret for secret in ("hunter2", "k3y", self.plane.TOKEN) if secret in sent])
        stored = self.one.cli("query", "select * from feature_records", "-o", "json").stdout
        self.assertIn("given/1", stored)
        self.assertNotIn(self.plane.TOKEN, stored + self.one.log + json.dumps(self.link()))
        self.assertEqual((self.link()["role"], self.link()["node"]), ("viewer", "node1"))
        self.assertIn("hivemind_fleet_connected 1\n", self.one.api("GET", "/metrics"))

        self.one.cli("fleet", "disconnect")
        self.assertEqual(self.plane.bodies("heartbeat")[-1]["status"], "disconnected")
        self.assertEqual(self.one.json("fleet", "status"), {"state": "disconnected", "connected": False})
        self.assertIn("not connected", self.one.cli("fleet", "disconnect").stdout)
        self.assertEqual([row["what"] for row in audit(self.one, "prod")][-2:], ["connect", "disconnect"])

    def test_a_bad_hub_or_bad_input_leaves_the_link_as_it_was(self):
        self.connect()
        before, bad = self.link(), self.enterContext(ControlPlane())
        for url, token, flags, fault, code, text in [
            (f"http://127.0.0.1:{free_port()}", "t", [], (), 3, "cannot reach the hub"),
            (bad.url, "wrong-token", [], (), 4, "rejected the token"),
            (bad.url, "t", [], (200, "<html>"), 7, "is not JSON"),
            (bad.url, "t", [], (500, "<html>"), 7, "status 500"),
            (bad.url, "t", [], (307, ""), 7, "redirects are not followed"),
            ("http://hub.invalid", "t", [], (), 2, "only to a loopback address"),
            ("hub", "t", [], (), 2, "URL is invalid"),
            (bad.url, "", [], (), 2, "the token is empty"),
            (bad.url, "t", ["--role", "admin"], (), 2, "admin"),
            (bad.url, "t", ["--label", "x"], (), 2, "KEY=VALUE"),
        ]:
            with self.subTest(text):
                bad.faults["register"] = fault
                error = connect(self.one, url, token, *flags, name="other", code=code).stderr
                self.assertIn(text, error)
                self.assertNotRegex(error, "wrong-token|\x1b")
        self.assertEqual({call["path"] for call in bad.calls}, {"/api/v1/agents/register"})
        body = {"url": bad.url, "name": "x", "token": "t", "role": "admin"}
        self.assertEqual(self.one.http("PUT", "/v1/fleet", body)[0], 400)
        self.assertEqual((self.link()["connected_at"], self.link()["state"]), (before["connected_at"], "connected"))

    def test_plain_http_to_another_address_needs_a_flag(self):
        # This is the mock's loopback address, in a form that does not count as one.
        url = self.plane.url.replace("127.0.0.1", "127.1")
        self.assertIn("--allow-http", connect(self.one, url, self.plane.TOKEN, code=2).stderr)
        self.assertEqual(self.one.http("PUT", "/v1/fleet", {"url": url, "name": "x", "token": "t"})[0], 400)
        self.assertEqual(self.plane.calls, [])
        self.assertIn("warning", connect(self.one, url, self.plane.TOKEN, "--allow-http").stderr)
        self.succeeds("get_resources")

    def test_a_failing_hub_is_reported_and_the_link_recovers(self):
        self.connect()
        self.plane.faults["commands"] = (200, "<html>")
        eventually(lambda: "is not JSON" in self.link().get("error", ""))
        self.assertIn("is not JSON", self.one.cli("doctor", code=1).stdout)
        self.assertEqual(self.one.http("GET", "/ready")[0], 200)
        self.plane.faults["commands"] = (503, "")
        eventually(lambda: "hub is running" in self.link().get("hint", ""))
        self.plane.faults["commands"] = (404, "")
        eventually(lambda: len(self.plane.bodies("register")) > 1, "a new registration")
        self.plane.faults.clear()
        eventually(lambda: self.link()["connected"])
        self.plane.faults["commands"] = (401, "")
        eventually(lambda: "rejected the token" in self.link().get("error", ""))
        self.plane.faults.clear()
        self.connect()
        self.assertTrue(self.link()["connected"])


class Commands(SharedNode):
    def test_a_viewer_reads_but_changes_nothing(self):
        self.one.cli("deploy", "kept", "--image", "nginx:1")
        self.plane.holds = 0
        self.connect()
        changes = [
            self.plane.command("deploy", {"name": "denied", "image": "nginx:1"}),
            self.plane.command("scale", {"name": "kept", "replicas": 0}),
            self.plane.command("delete", {"name": "kept"}),
            self.plane.command("request", {"method": "POST", "path": "/v1/apps/kept/stop"}),
        ]
        self.plane.offer(*changes, read := self.plane.command("get_resources"))
        for command in changes:
            self.assertIn("--role operator", self.plane.result(command)["error"])
        hint = self.plane.result(changes[0])["error"].split("`hivemind ")[1].split("`")[0]
        apps = json.loads(self.plane.result(read)["output"])["deployments"]
        self.assertIn(("kept", True), [(app["name"], app["ready"]) for app in apps])
        self.assertEqual(self.one.http("GET", "/v1/apps/denied")[0], 404)
        (denial,) = eventually(lambda: audit(self.one, "denied"))
        self.assertEqual(denial["actor"], "fleet:prod")
        self.one.cli(*hint.split(), stdin=self.plane.TOKEN)
        self.assertEqual(self.link()["role"], "operator")

    def test_commands_pause_when_the_admin_who_connected_loses_access(self):
        # Tokens need a node that serves the API over TCP.
        self.one = self.enterContext(Cluster(1))[0]
        made = self.one.json("auth", "token", "create", "--role", "admin")
        server = f"https://127.0.0.1:{self.one.api_port}"
        token = ["--server", server, "--token", made["token"], "--ca-digest", made["authority_digest"]]
        self.connect("--role", "operator", *token)
        self.succeeds("request", {"method": "GET", "path": "/v1/secrets"})
        self.one.cli("auth", "token", "revoke", made["id"])
        self.fails("is paused", "deploy", {"name": "late", "image": "nginx:1"})
        self.one.cli("auth", "grant", "take", "fleet/prod")
        self.succeeds("request", {"method": "GET", "path": "/v1/secrets"})

    def test_connecting_again_warns_about_a_lower_role_and_needs_the_namespace(self):
        self.assertNotIn("warning", self.connect("--role", "operator", "--namespace", "shop").stderr)
        self.connect(code=7)
        self.assertIn("now a viewer", self.connect("--namespace", "shop").stderr)

    def test_a_deploy_keeps_what_it_cannot_describe_and_names_what_it_removes(self):
        self.connect("--role", "operator")
        self.one.cli("deploy", "many", "--image", "nginx:1", "--replicas", "2")
        self.succeeds("deploy", {"name": "many", "image": "nginx:2"})
        self.assertEqual(self.one.api("GET", "/v1/apps/many")["replicas"]["desired"], 2)
        self.one.cli("secret", "set", "key", stdin="value")
        main = {"name": "main", "image": "nginx:1", "user": "1234", "environment": {"OLD": "hunter2"}}
        self.one.cli("deploy", "db", "--image", "nginx:1", "--volume", "data:/data", "--secret", "key")
        stored = self.one.api("GET", "/v1/apps/db")["services"][0]["spec"]
        main |= {key: stored[key] for key in ("mounts", "secrets")}
        self.one.api("PUT", "/v1/apps/db", {"services": [main]})

        def spec():
            (service,) = eventually(lambda: (all := self.one.api("GET", "/v1/apps/db")["services"])[1:] == [] and all)
            return service["spec"]

        before, app = spec(), {"name": "db", "image": "nginx:2", "environment": {"NEW": "1"}}
        plan = self.succeeds("plan", app | {"of": "deploy", "replace": True})
        self.assertRegex(plan, r"(?s)^loss: .*/data.*\nservice `main` is changed")
        self.assertEqual(spec(), before)
        output = self.succeeds("deploy", app)
        self.assertRegex(output, "^loss: .*OLD")
        self.assertNotIn("hunter2", plan + output)
        kept = {key: before[key] for key in ("name", "user", "mounts", "secrets")}
        self.assertEqual(spec(), spec() | kept | {"image": "nginx:2", "environment": {"NEW": "1"}})
        self.assertRegex(self.succeeds("deploy", app | {"replace": True}), r"(?s)^loss: .*/data.*user")
        self.assertEqual((spec()["name"], spec().get("user")), ("main", None))

    def test_a_command_that_is_delivered_again_runs_once(self):
        self.connect("--role", "operator")
        deploy = self.plane.command("deploy", {"name": "once", "namespace": "", "image": "nginx:1"}, id="a/b ü")
        scale = self.plane.command("scale", {"name": "once", "replicas": 3})
        self.plane.offer(deploy, deploy, scale)
        first = self.plane.result(scale)
        self.assertEqual(self.one.api("GET", "/v1/apps/once")["replicas"]["ready"], 3)
        self.one.cli("app", "scale", "once", "--replicas", "2")
        self.one.restart()
        self.plane.offer(deploy, scale)
        self.assertEqual(self.plane.result(scale, 2), first)
        self.assertTrue(self.plane.result(deploy, 2)["success"])
        self.assertEqual(self.one.api("GET", "/v1/apps/once")["replicas"]["desired"], 2)
        records = [(row["what"], row["times"]) for row in audit(self.one, "once") if row["actor"] == "fleet:prod"]
        self.assertEqual(records, [("put", 1), ("scale", 1)])

    def test_a_command_that_is_delivered_again_in_the_same_long_poll_gets_its_result_again(self):
        self.plane.holds = 20
        self.connect()
        self.plane.offer(command := self.plane.command("get_resources"))
        first = self.plane.result(command)
        time.sleep(0.5)
        self.plane.offer(command)
        self.assertEqual(self.plane.result(command, 2), first)

    def test_expired_and_invalid_commands_get_a_reason(self):
        self.connect("--role", "operator")
        app = {"name": "never", "image": "nginx:1"}
        self.plane.offer(7, {"type": "deploy", "payload": app})
        self.fails("expired", "deploy", app, expires_at=stamp(-5))
        self.fails("expired", "deploy", app, created_at=stamp(-601))
        self.fails("RFC 3339", "deploy", app, expires_at="soon")
        self.fails("unknown command type", "reboot")
        self.fails("`image` is required", "deploy", {"name": "never"})
        self.fails("`replicas` has the wrong type", "scale", {"name": "never", "replicas": "2"})
        self.fails("app name", "delete", {"name": "../nodes/node1"})
        self.fails("no app", "scale", {"name": "never", "replicas": 1})
        self.fails("only `logs`", "command", {"type": "exec", "target": {"name": "never"}})
        self.fails("never an admin", "request", {"method": "DELETE", "path": "/v1/fleet"})
        self.fails("without an end", "request", {"method": "GET", "path": "/v1/events"})
        self.fails("missing", "deploy", {"name": "never", "image": "missing"})
        self.assertEqual(self.one.http("GET", "/v1/apps/never")[0], 404)
        self.succeeds("delete", {"name": "never"})

    def test_a_command_expires_by_the_clock_of_the_hub(self):
        # Before the first call: the daemon believes the reply that it reads last, and replies overtake each other.
        self.plane.clock_ahead = -3600
        self.connect()
        self.succeeds("get_resources", created_at=stamp(-3600), expires_at=stamp(-3000))
        self.fails("expired", "get_resources", created_at=stamp(-3700), expires_at=stamp(-3605))

    def test_a_hub_that_is_limited_to_a_namespace_sees_no_other(self):
        self.one.cli("deploy", "private", "--image", "nginx:1")
        self.connect("--role", "operator", "--namespace", "shop")
        ports = [{"container_port": 80, "protocol": ""}]
        self.succeeds("deploy", {"name": "cart", "image": "nginx:1", "ports": ports})
        status = json.loads(self.succeeds("get_resources"))
        self.assertEqual((status["namespaces"], len(status["pods"])), (["shop"], 1))
        apps = json.loads(self.succeeds("request", {"method": "GET", "path": "/v1/apps"}))["items"]
        self.assertEqual([app["name"] for app in apps], ["cart"])
        pod = status["pods"][0]["name"]
        self.succeeds("command", {"type": "logs", "target": {"type": "pod", "name": pod}})
        self.fails("no app", "command", {"type": "logs", "target": {"type": "pod", "name": f"api-{pod[5]}"}})
        self.fails("limited to namespace", "delete", {"name": "private", "namespace": "default"})
        target = {"name": "private", "namespace": "default"}
        self.fails("limited to namespace", "command", {"type": "logs", "target": target})
        self.assertNotIn("private", json.dumps(self.plane.bodies("status")))


class RealHub(NodeTest):
    def test_the_hub_steers_two_clusters(self):
        hub, nodes = self.enterContext(Hub()), {name: self.node(*QUICK) for name in "ab"}
        proxy, token = self.enterContext(TLSProxy(hub)), hub.token()
        flags = ("--role", "operator", "--label", "env=prod")
        self.assertIn("--ca-file FILE", connect(nodes["a"], proxy.url, token, name="a", code=3).stderr)
        connect(nodes["a"], proxy.url, token, *flags, "--ca-file", proxy.ca, name="a")
        self.assertIn("another cluster", connect(nodes["b"], hub.url, token := hub.token(), name="a", code=7).stderr)
        connect(nodes["b"], hub.url, token, *flags, name="b")
        self.assertEqual(hub.states(), {"a": "connected", "b": "connected"})
        for flag in ("--ca-file", "--ca"):
            self.assertIn("connected", hub.cli("inspect", "a", "--hub", proxy.url, flag, proxy.ca).stdout)

        every = ("--label", "env=prod")
        hub.cli("deploy", "web", "--image", "nginx:1", "--replicas", "2", *every, "--parallel", "2")
        hub.cli("scale", "web", "3", "--cluster", "b")
        eventually(lambda: [task["cluster"] for task in hub.json("ps")["items"]] == list("aabbb"))
        eventually(lambda: re.search(r"(?s)Role\W+operator.*web +yes +2/2 +\S+ +nginx:1", hub.cli("info", "a").stdout))
        self.assertIn("nginx:1", hub.cli("ps").stdout)
        hub.cli("logs", "web", *every)
        nodes["a"].cli("deploy", "web", "--image", "nginx:1", "--volume", "data:/data")
        again = ("deploy", "web", "--image", "nginx:1", "--cluster", "a")
        self.assertNotIn("loss:", hub.cli(*again).stderr)
        self.assertRegex(hub.cli(*again, "--replace").stderr, "a: loss: .*/data")
        hub.cli("deploy", "web", "--image", "nginx:2", *every, "--", "missing", code=9)
        self.assertEqual(nodes["b"].api("GET", "/v1/apps/web")["image"], "nginx:1")
        self.assertEqual([row["what"] for row in audit(nodes["b"], "web")], ["put", "scale"])

        hub.kill()
        eventually(lambda: "cannot reach the hub" in nodes["b"].cli("fleet", "status").stdout)
        nodes["b"].cli("app", "scale", "web", "--replicas", "1")
        hub.start()
        hub.cli("delete", "web", *every, "--yes")
        self.assertEqual([node.http("GET", "/v1/apps/web")[0] for node in nodes.values()], [404, 404])
        nodes["a"].cli("fleet", "disconnect")
        self.assertEqual(hub.states(), {"a": "disconnected", "b": "connected"})

    def test_a_project_is_planned_deployed_and_rolled_back_and_leaves_no_secret_on_the_hub(self):
        hub, node = self.enterContext(Hub()), self.node(*QUICK)
        connect(node, hub.url, hub.token(), "--role", "operator", name="a")
        (folder := node.directory / "shop").mkdir()
        (folder / "key").write_text("a file")
        web = {"image": "nginx:1", "restart": "always", "secrets": ["key"], "environment": {"A": "${WORD}"}}
        project = {"services": {"web": web, "cache": {"image": "redis:7"}}, "secrets": {"key": {"file": "key"}}}
        deploy = ("deploy", "shop", "--file", folder, "--env", "WORD=hunter2", "--cluster", "a")

        def services():
            return {service["name"]: service["spec"] for service in node.api("GET", "/v1/apps/shop")["services"]}

        (folder / "compose.yaml").write_text(json.dumps(project))
        hub.cli(*deploy)
        self.assertEqual(services()["web"]["environment"], {"A": "hunter2"})
        del project["services"]["cache"]
        (folder / "compose.yaml").write_text(json.dumps(project))
        self.assertRegex(hub.cli(*deploy, "--dry-run").stdout, "^a: loss: .*`cache`")
        self.assertEqual(services().keys(), {"cache", "web"})
        self.assertRegex(hub.cli(*deploy).stderr, "a: loss: .*`cache`")
        eventually(lambda: services().keys() == {"web"})
        hub.cli("rollback", "shop", "--cluster", "a")
        self.assertEqual(services().keys(), {"cache", "web"})
        self.assertRegex(hub.cli("rollback", "shop", "--cluster", "a", "--dry-run").stdout, "^a: loss: .*`cache`")
        self.assertEqual(services().keys(), {"cache", "web"})
        stored = b"".join(file.read_bytes() for file in (hub.directory / "hub").glob("fleet.db*"))
        self.assertIn(b"default/shop", stored)
        self.assertNotRegex(stored, rb'hunter2|"archive"')

        (folder / "key").unlink()
        self.assertIn("the cluster's secret `shop.key`", hub.cli(*deploy, "--dry-run").stdout)
        web["env_file"] = "key"
        (folder / "compose.yaml").write_text(json.dumps(project))
        self.assertIn("key", hub.cli(*deploy, "--dry-run", code=9).stderr)
        (folder / "large").write_bytes(os.urandom(800 << 10))
        self.assertIn("700 KiB", hub.cli(*deploy, code=2).stderr)

    def test_a_new_leader_finishes_the_deploy_of_one_that_was_killed(self):
        plane, cluster = self.enterContext(ControlPlane()), self.cluster(3, "--min-healthy", "2s")
        leader, follower = cluster.leader(), cluster.followers()[0]
        follower.cli("deploy", "web", "--image", "nginx:1")
        connect(follower, plane.url, plane.TOKEN, "--role", "operator")
        self.assertEqual(follower.json("fleet", "status")["node"], leader.name)
        leader.cli("node", "drain", leader.name)
        plane.offer(deploy := plane.command("deploy", {"name": "web", "image": "nginx:2"}))
        while follower.api("GET", "/v1/apps/web")["release"] == 1:
            time.sleep(0.02)
        leader.kill()
        self.assertEqual(plane.results(deploy), [])
        self.assertEqual(plane.result(deploy)["output"], "deployed release 2 of app `web`")
        self.assertEqual(len(plane.bodies("register")), 2)
        self.assertEqual([row["times"] for row in audit(follower, "web") if row["actor"] == "fleet:prod"], [1])
        self.assertEqual(follower.json("fleet", "status")["node"], cluster.leader().name)


if __name__ == "__main__":
    unittest.main()
