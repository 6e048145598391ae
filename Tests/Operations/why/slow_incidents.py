# SPDX-License-Identifier: Apache-2.0
"""A dead node is one incident in `doctor`, alerts and notifications, and no command waits for it."""

import http.server
import json
import shlex
import threading

from assembled_images import busybox_image
from nodes import NodeTest, eventually
from standbys import connect

IMAGE = ("--image", "web:1")
# Far below the five minutes that a command waits by default, and enough for a busy machine.
PROMPT = 45


class Webhook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.messages.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class DeadNode(NodeTest):
    def setUp(self):
        self.nodes = self.real_cluster(3, "--min-healthy", "0s", runtime="simulated")
        self.first, _, self.dead = self.nodes.nodes
        self.node_down = f"node_down/{self.dead.name}"
        self.first.cli("node", "label", self.dead.name, "place=here")

    def deploy_on_dead(self, name, *flags):
        self.first.cli("deploy", name, *IMAGE, "--constraint", "node.labels.place==here", *flags)

    def cut_off(self):
        connect(self.nodes, self.dead, False)
        eventually(lambda: self.node_down in self.alerts(), "the node's alert", 120)

    def alerts(self, *flags):
        return {alert["id"]: alert for alert in self.first.json("alert", "ls", *flags)["items"]}

    def webhook(self):
        server = self.enterContext(http.server.ThreadingHTTPServer((self.nodes.network.gateway, 0), Webhook))
        server.messages = []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        url = f"http://{self.nodes.network.gateway}:{server.server_port}/"
        self.first.cli("notify", "add", "webhook", url, "--name", "ops")
        return server.messages

    def test_it_is_one_incident_whose_fixes_can_be_run(self):
        first, dead = self.first, self.dead
        self.deploy_on_dead("store", "--volume", "rows:/data", "-n", "team")
        self.deploy_on_dead("pinned")
        first.cli("deploy", "odd", *IMAGE, "--constraint", "node.labels.disk==none", "--no-wait")
        messages = self.webhook()
        self.cut_off()
        consequences = {"volume_lost/team/rows", "app_short/team/store", "app_short/default/pinned"}
        consequences.add("quorum_at_risk/cluster")
        eventually(lambda: consequences <= set(self.alerts()), "the consequences", 120)

        alerts = self.alerts()
        self.assertEqual(next(iter(alerts)), self.node_down)
        self.assertEqual({name for name in alerts if alerts[name].get("caused_by") == self.node_down}, consequences)
        self.assertIn("store", [part["name"] for part in alerts[self.node_down]["affects"]])
        self.assertNotIn("ask an admin", json.dumps(alerts))
        [empty] = [action for action in alerts["volume_lost/team/rows"]["actions"] if "needs_input" not in action]
        self.assertEqual(
            (empty["action"], empty["arguments"], empty["options"], empty["namespace"]),
            ("volume.restore", ["rows"], {"empty": ""}, "team"),
        )

        lines = first.cli("doctor", code=1).stdout.splitlines()
        self.assertIn(f"node {dead.name} is down", lines[0])
        self.assertIn("app `store`", lines[1])
        commands = [line.strip() for line in lines]
        self.assertIn(f"hivemind node rm {dead.name}", commands[:5])
        self.assertIn(empty["command"], commands)
        found = first.json("doctor", code=1)["findings"]
        self.assertEqual([row["object"]["name"] for row in found], [dead.name, "odd"])
        self.assertEqual([action["action"] for action in found[0]["actions"]], ["node.rm"])
        self.assertEqual([action["action"] for action in found[1]["actions"]], ["node.add"], "removing does not help")

        def began():
            return [message["alert"] for message in messages if message["event"] == "alert.began"]

        eventually(lambda: self.node_down in [alert["id"] for alert in began()], "the notification")
        self.assertEqual({alert["id"] for alert in began()} & consequences, set())
        [sent] = [alert for alert in began() if alert["id"] == self.node_down]
        self.assertIn("volume_lost/team/rows", [alert["id"] for alert in sent["consequences"]])

        # The volume outlasts its cause, and is then an incident of its own.
        first.cli("node", "rm", dead.name, "--yes")
        eventually(lambda: "volume_lost/team/rows" in [alert["id"] for alert in began()], "the volume's message", 120)
        alerts = self.alerts()
        self.assertEqual(alerts["app_short/team/store"]["caused_by"], "volume_lost/team/rows")
        self.assertNotIn("ask an admin", json.dumps(alerts))
        first.cli("node", "label", first.name, "place=here")
        first.cli(*shlex.split(empty["command"])[1:], "--yes", timeout=120)
        eventually(lambda: "volume_lost/team/rows" not in self.alerts(), "the alert's end")

    def test_no_command_waits_for_it(self):
        first, dead = self.first, self.dead
        for name in ("gone", "kept"):
            self.deploy_on_dead(name, "--volume", f"{name}:/data")
        self.deploy_on_dead("pinned")
        self.deploy_on_dead("shard", "--volume", "shard-{replica}:/data")
        first.cli("deploy", "web", *IMAGE, "--replicas", "3")
        self.cut_off()

        first.cli("doctor", code=1, timeout=PROMPT)
        for command in ("logs kept", "system df", "cluster risks", "stats --no-stream", "image ls", "restart web"):
            first.cli(*command.split(), timeout=PROMPT)
        for command in ("restart kept", "restart pinned", "restart shard"):
            self.assertIn(f"needs node `{dead.name}`", first.cli(*command.split(), code=10, timeout=PROMPT).stderr)
        first.cli("down", "gone", timeout=PROMPT)
        first.cli("app", "rm", "web", "pinned", "shard", "--yes", timeout=PROMPT)
        self.assertEqual(first.cli("app", "ls", "-o", "name").stdout.split(), ["kept"])
        _, problem = first.http("DELETE", "/v1/volumes/kept")
        self.assertEqual([action["action"] for action in problem["actions"]], ["volume.restore"] * 2)

        connect(self.nodes, dead, True)
        eventually(lambda: [task["ready"] for task in first.json("ps")["items"]] == [True], "the restarted app", 120)
        self.deploy_on_dead("gone", "--volume", "gone:/data")


class DeadNodeWithBackup(NodeTest):
    def test_doctor_restores_its_volume_before_it_removes_the_node(self):
        nodes = self.real_cluster(3, "--min-healthy", "0s")
        first, _, dead = nodes.nodes
        first.cli("image", "import", busybox_image(first.directory / "box.tar", "box:1"))
        flags = ("--volume", "kept:/data", "--constraint", f"node.hostname=={dead.name}", "--stop-signal", "SIGKILL")
        first.cli("deploy", "kept", "--image", "box:1", *flags, "--", "sleep", "600")
        (backups := first.directory / "backups").mkdir()
        first.cli("volume", "backup", "kept", "--to", backups, "--schedule", "@daily", "--now")
        connect(nodes, dead, False)

        def steps():
            return [line.strip() for line in first.cli("doctor", code=1, timeout=PROMPT).stdout.splitlines()[3:5]]

        expected = ["hivemind volume restore kept --from latest --namespace default", f"hivemind node rm {dead.name}"]
        eventually(lambda: self.assertEqual(steps(), expected) or True, "the steps of the recovery")
