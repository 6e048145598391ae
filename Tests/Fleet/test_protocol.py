# SPDX-License-Identifier: Apache-2.0
"""The six calls, as a cluster makes them."""

import json
import socket

from hub import DEADLINE, Cluster, HubTest, eventually, receive, status_body


class Registration(HubTest):
    def test_a_cluster_registers_and_reports(self):
        self.assertEqual(self.hub.call("GET", "health")[0], 200)
        oslo = self.cluster("oslo", camelCase_key="x")
        self.assertEqual(oslo.register(labels={"camelCase_key": "y"}), 200)
        self.assertEqual(oslo.heartbeat(metadata={"version": "0.4.0", "in_use": 1}), 204)
        self.assertEqual(oslo.post("status", {**status_body(), "added_later": 1}), 204)
        view = oslo.view()
        self.assertEqual((view["name"], view["status"], view["version"]), ("oslo", "connected", "0.4.0"))
        self.assertEqual((view["labels"], view["metadata"]["in_use"]), ({"camelCase_key": "y"}, 1))
        self.assertEqual(view["summary"]["tasks"], {"ready": 2, "total": 2})
        self.assertEqual(view["cluster_status"]["pods"][1]["node_name"], "n1")

    def test_null_lists_and_extreme_numbers_are_accepted(self):
        oslo = self.cluster("oslo")
        metrics = {"cpu_usage": 1e300, "memory_usage": -5, "pod_count": 2**63 - 1}
        pods = [{"name": "a", "ready": True}, {"name": "b"}]
        self.assertEqual(oslo.post("status", {"nodes": None, "pods": pods, "metrics": metrics, "truncated": True}), 204)
        summary = oslo.view()["summary"]
        self.assertEqual((summary["cpu_percent"], summary["memory_percent"]), (100, 0))
        self.assertEqual(summary["tasks"], {"ready": 2**63 - 2, "total": 2**63 - 1})

    def test_the_hub_chooses_a_missing_id_once(self):
        token = self.hub.admin("POST", "tokens", {})["token"]
        first, second = (self.hub.call("POST", "agents/register", token, {"name": "oslo"}) for _ in range(2))
        self.assertEqual((first[0], second), (201, (200, first[1])))

    def test_a_token_belongs_to_the_first_cluster(self):
        oslo, lima = self.cluster("oslo"), self.cluster("lima")
        self.assertEqual(Cluster(self.hub, "rome", oslo.token).register(), 403)
        as_lima = Cluster(self.hub, "lima", oslo.token, lima.id)
        command = lima.queue()
        statuses = [as_lima.heartbeat(), as_lima.post("status", {}), as_lima.result(command)]
        self.assertEqual([*statuses, receive(as_lima.start_poll())[0]], [403] * 4)
        self.assertEqual(oslo.result(command), 404)
        self.assertEqual(lima.view("commands", command["id"])["state"], "queued")

    def test_names_and_ids_are_unique(self):
        oslo = self.cluster("oslo")
        for name, cluster_id in ("oslo", None), (oslo.id, None), ("lima", "oslo"), ("lima", oslo.id):
            self.assertEqual(Cluster(self.hub, name, cluster_id=cluster_id).register(), 409)

    def test_an_unregistered_cluster_gets_404(self):
        self.assertEqual(Cluster(self.hub, "oslo").heartbeat(), 404)

    def test_each_route_needs_its_kind_of_token(self):
        oslo = self.cluster("oslo")
        own = f"agents/{oslo.id}"
        admin = ["GET agents", f"GET {own}", f"DELETE {own}", f"POST {own}/commands", f"GET {own}/commands/x"]
        admin += ["GET tokens", "POST tokens", "DELETE tokens/x", "GET rollouts", "POST rollouts", "GET rollouts/x"]
        admin += ["POST rollouts/x/cancel"]
        cluster = ["POST agents/register", *(f"POST {own}/{x}" for x in ("heartbeat", "status", "commands/x/result"))]
        for routes, other in (admin, oslo.token), (cluster, self.hub.admin_token):
            for route in routes:
                with self.subTest(route):
                    statuses = [self.hub.call(*route.split(), token, {})[0] for token in (None, "wrong", other)]
                    self.assertEqual(statuses, [401, 401, 403])

    def test_three_missed_heartbeats_mean_disconnected(self):
        self.hub = self.start_hub("quick", "--heartbeat-interval", "1s")
        oslo = self.cluster("oslo")
        eventually(lambda: oslo.view()["status"] == "disconnected")
        self.assertIn("oslo: it is disconnected", self.cli("logs", "web", "--cluster", "oslo", code=1).stderr)
        eventually(lambda: oslo.heartbeat(status="error") == 204 and oslo.view()["status"] == "error")


class Commands(HubTest):
    def test_a_command_ends_a_long_poll_and_is_offered_until_it_has_a_result(self):
        oslo = self.cluster("oslo")
        poll = oslo.start_poll()
        first = oslo.queue("scale", payload={"name": "web", "replicas": 2})
        [command] = receive(poll)[1]["commands"]
        self.assertEqual((command["id"], command["payload"]), (first["id"], {"name": "web", "replicas": 2}))
        self.assertEqual(set(command), {"id", "type", "payload", "created_at", "expires_at"})
        second = oslo.queue()
        self.assertEqual([one["id"] for one in oslo.commands()], [first["id"], second["id"]])
        self.assertEqual((oslo.result(first, output="done"), oslo.result(first, False)), (204, 204))
        self.assertEqual([one["id"] for one in oslo.commands(wait=1)], [second["id"]])
        view = oslo.view("commands", first["id"])
        self.assertEqual((view["state"], view["result"]["output"]), ("succeeded", "done"))

    def test_commands_expire_and_a_late_result_is_kept(self):
        oslo = self.cluster("oslo")
        command = oslo.queue(timeout_seconds=1)
        self.assertIn("did not fetch", oslo.view("commands", f"{command['id']}?wait=25")["error"])
        self.assertEqual((oslo.commands(), oslo.result(command)), ([], 204))
        view = oslo.view("commands", command["id"])
        self.assertEqual((view["state"], view["result"]["success"]), ("expired", True))

    def test_output_and_open_commands_are_limited(self):
        oslo = self.cluster("oslo")
        command = oslo.queue()
        self.assertEqual(oslo.result(command, output='\\",[' * (1 << 18) + "more"), 204)
        output = oslo.view("commands", command["id"])["result"]["output"]
        self.assertTrue(output == '\\",[' * (1 << 18) + "\n[truncated]", output[-30:])
        for _ in range(100):
            oslo.queue()
        body = {"type": "get_resources"}
        self.assertEqual(self.hub.call("POST", "agents/oslo/commands", self.hub.admin_token, body)[0], 429)

    def test_commands_that_no_cluster_could_run_are_rejected(self):
        oslo = self.cluster("oslo")
        deploy = {"name": "web", "image": "nginx"}
        for kind, payload, word in [
            ("reboot", {}, "unknown command type"),
            ("scale", {"name": "web"}, "replicas"),
            ("scale", {"name": "web", "replicas": 1001}, "1000"),
            ("delete", {"name": "../web"}, "app name"),
            ("deploy", {"name": "web"}, "`image` is missing"),
            ("deploy", {**deploy, "ports": [{"container_port": "x"}]}, "ports.0.container_port"),
            ("deploy", {**deploy, "resources": {"limits": {"memory": "9" * 400}}}, "quantity"),
            ("command", {"type": "shell", "target": {"name": "web"}}, "logs"),
            ("request", {"method": "GET", "path": "v1"}, "path"),
        ]:
            body = {"type": kind, "payload": payload}
            status, problem = self.hub.call("POST", "agents/oslo/commands", self.hub.admin_token, body)
            self.assertIn(status, (400, 422))
            self.assertIn(word, problem["detail"])
        self.assertEqual(oslo.commands(), [])


class BadInput(HubTest):
    def test_bad_bodies_change_nothing(self):
        oslo = self.cluster("oslo")
        before = oslo.view()
        for path in "heartbeat", "status":
            for body in b"", b"{", b"[]", b"\xff", b'{"timestamp": "today"}', b"[" * 9000:
                self.assertEqual(oslo.post(path, body), 400, (path, body[:20]))
        self.assertEqual(oslo.post("heartbeat", b'{"metadata": %s%s}' % (b"[" * 510, b"]" * 510)), 400)
        self.assertEqual(oslo.heartbeat(metadata=[0] * 2001), 400)
        self.assertEqual(oslo.heartbeat(agent_id="other"), 400)
        self.assertEqual(oslo.register(cluster_name="a\x1b[2J"), 400)
        self.assertEqual(oslo.register(labels={str(number): "" for number in range(33)}), 422)
        self.assertEqual(Cluster(self.hub, "lima", cluster_id="a/b").register(), 400)
        self.assertEqual(receive(oslo.start_poll("soon"))[0], 400)
        self.assertEqual(oslo.view(), before)

    def test_large_bodies_are_rejected(self):
        oslo = self.cluster("oslo")
        large = json.dumps({"metadata": "x" * 20_000}).encode()
        self.assertEqual(oslo.post("heartbeat", large), 413)
        self.assertEqual(oslo.post("heartbeat", iter([large[:9000], large[9000:]])), 413)
        self.assertEqual(oslo.post("status", b" " * ((8 << 20) + 1)), 413)
        self.assertEqual(oslo.post("status", status_body(pods=5000)), 204)

    def test_text_that_is_not_http_does_not_hurt(self):
        with socket.create_connection(("127.0.0.1", self.hub.port), DEADLINE) as connection:
            connection.sendall(b"hello\r\n\r\n")
            self.assertIn(b" 400 ", connection.recv(100))
        for path, status in ("agents/%zz", 400), ("agents%2F*", 404), ("nothing", 404), ("agents/%00", 404):
            self.assertEqual(self.hub.call("GET", path, self.hub.admin_token)[0], status, path)
