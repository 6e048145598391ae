# SPDX-License-Identifier: Apache-2.0
"""The fleet link with real containers in network namespaces, with leaders that die, and with a hub that stays silent."""

import itertools
import random
import signal
import time
import unittest

from hubs import ControlPlane, Hub, TLSProxy, audit, connect
from nodes import DEADLINE, NodeTest, eventually


def changes(node, app):
    return [row["what"] for row in audit(node, app) for _ in range(row["times"]) if row["actor"].startswith("fleet:")]


class Sites(NodeTest):
    def test_three_clusters_follow_a_rollout_while_their_leaders_are_killed(self):
        """Each site has a network of its own, from which it reaches only the hub's TLS proxy."""
        hub, sites = self.enterContext(Hub()), {}
        for name, size in (("a", 3), ("b", 1), ("c", 1)):
            site = sites[name] = self.real_cluster(size, "--min-healthy", "3s")
            old, new, broken = site.import_image(), site.import_image(tag="2.0"), site.import_image("crash")
            proxy = self.enterContext(TLSProxy(hub, site.network.gateway))
            token = hub.token("--label", "env=prod")
            connect(site[-1], proxy.url, token, "--role", "operator", "--ca-file", proxy.ca, name=name)
        every, app = ("--label", "env=prod"), ("web", "--replicas", "2", "--port", "8080:8080")
        hub.cli("deploy", *app, "--image", old, *every, "--parallel", "3")
        self.assertEqual(sum(task["ready"] for task in hub.json("ps")["items"]), 6)
        self.assertIn("c | ", hub.cli("logs", "web", *every).stdout)

        rollout = self.enterContext(hub.spawn("deploy", *app, "--image", new, *every))
        self.addCleanup(rollout.kill)
        for site in sites.values():
            leader = site.leader()
            eventually(lambda leader=leader: leader.api("GET", "/v1/apps/web")["release"] == 2, within=3 * DEADLINE)
            leader.kill()
            if site.running():
                site.leader()
            leader.start()
        self.assertEqual(rollout.wait(3 * DEADLINE), 0, (hub.directory / "errors").read_text())
        for site in sites.values():
            self.assertIn("hello 2.0", eventually(lambda site=site: site[0].get(f"http://{site[0].address}:8080/")))
            self.assertEqual(changes(site.leader(), "web"), ["put", "put"])

        error = hub.cli("deploy", *app, "--image", broken, *every, code=9, timeout=3 * DEADLINE).stderr
        self.assertIn("rolled back", error)
        self.assertEqual(changes(sites["b"].leader(), "web"), ["put", "put"])
        eventually(lambda: hub.api("agents/c")["cluster_status"]["metrics"]["memory_usage"] > 0, "the memory usage")

        hub.kill()
        for site in sites.values():
            eventually(lambda site=site: site[0].json("fleet", "status")["state"] == "error")
            self.assertIn("hello 2.0", site[0].get(f"http://{site[0].address}:8080/"))
        hub.start()
        hub.cli("delete", "web", *every, "--yes", "--parallel", "3", timeout=3 * DEADLINE)
        eventually(lambda: hub.json("ps")["items"] == [])


class Failover(NodeTest):
    def test_each_command_runs_once_whenever_its_leader_dies_or_stalls(self):
        hub, cluster = self.enterContext(Hub()), self.cluster(3, "--min-healthy", "0s")
        connect(cluster[0], hub.url, hub.token(), "--role", "operator")
        dice = random.Random(40)
        # Six rounds combine each kind of command with each fault.
        for number, kind in zip(range(6), itertools.cycle(["deploy", "scale", "delete"])):
            leader = cluster.leader()
            eventually(lambda leader=leader: leader.api("GET", "/v1/fleet")["connected"])
            payload = {"name": f"app{number // 3}", "image": "nginx:1", "replicas": number % 3 + 1}
            command = hub.api("agents/prod/commands", {"type": kind, "payload": payload})
            time.sleep(dice.uniform(0, 0.08))
            if number % 2:
                leader.kill()
                cluster.leader()
                leader.start()
            else:
                # A leader that wakes up after it was deposed must not repeat the change.
                leader.process.send_signal(signal.SIGSTOP)
                other = next(node for node in cluster.nodes if node is not leader)
                eventually(lambda a=other, b=leader: a.api("GET", "/v1/status").get("leader") not in (None, b.name))
                time.sleep(dice.uniform(0, 1))
                leader.process.send_signal(signal.SIGCONT)
            path = f"agents/prod/commands/{command['id']}?wait=20"
            result = eventually(lambda path=path: hub.api(path).get("result"), "the result")
            self.assertTrue(result["success"], (kind, result))
            cluster.wait_healthy()
        for number in range(2):
            self.assertEqual(changes(cluster.leader(), f"app{number}"), ["put", "scale", "delete"])

    def test_a_leader_that_stalls_before_its_change_cannot_make_it_later(self):
        plane, cluster = self.enterContext(ControlPlane()), self.cluster(3, "--min-healthy", "0s")
        connect(cluster[0], plane.url, plane.TOKEN, "--role", "operator")
        leader, (silent, other) = cluster.leader(), cluster.followers()
        # A deploy with a new port waits a second for a silent node, between its record and its change.
        service = {"image": "nginx:1", "ports": [{"container_port": 80, "host_port": 8080}]}
        deploy = plane.command("deploy", {"name": "web", **service})
        body = {"services": [{"name": "api", "image": "nginx:1", "ports": [{"container_port": 80, "host_port": 8081}]}]}
        request = plane.command("request", {"method": "PUT", "path": "/v1/apps/api", "body": body})
        silent.process.send_signal(signal.SIGSTOP)
        plane.offer(deploy, request)
        query = {"sql": "select name from feature_records where kind = 'fleet_command'"}
        while len(leader.api("POST", "/v1/query?consistency=local", query)["rows"]) < 2:
            time.sleep(0.02)
        leader.process.send_signal(signal.SIGSTOP)
        self.assertEqual(other.api("GET", "/v1/apps")["items"], [])
        silent.process.send_signal(signal.SIGCONT)
        self.assertEqual(plane.result(deploy).get("output"), "deployed release 1 of app `web`")
        self.assertIn("outcome is unknown", plane.result(request)["error"])
        self.assertEqual(other.http("GET", "/v1/apps/api")[0], 404)
        other.api("PUT", "/v1/apps/web", {"services": [{"name": "web", "image": "nginx:2"}]})
        leader.process.send_signal(signal.SIGCONT)
        cluster.wait_healthy()
        eventually(lambda: "hivemind_fleet_connected" not in leader.api("GET", "/metrics"), "the old link to end")
        self.assertEqual(leader.api("GET", "/v1/apps/web")["image"], "nginx:2")
        self.assertEqual((changes(other, "web"), len(plane.results(deploy))), (["put"], 1))


class Silence(NodeTest):
    def test_a_silent_hub_causes_backoff_and_an_alert_that_ends_when_it_is_back(self):
        plane, slow, node = self.enterContext(ControlPlane()), self.enterContext(ControlPlane()), self.node()
        connect(node, plane.url, plane.TOKEN)
        plane.faults = dict.fromkeys(["heartbeat", "status", "commands"], (503, ""))
        start, slow.faults["register"] = time.monotonic(), None
        self.assertIn("timeout", connect(node, slow.url, slow.TOKEN, code=10).stderr)

        def alerts():
            return [row["rule"] for row in node.api("GET", "/v1/alerts")["items"] if not row.get("ended_at")]

        eventually(lambda: "fleet_silent" in alerts(), "the alert", within=400)
        self.assertGreater(time.monotonic() - start, 295)
        polls = [call["at"] for call in plane.calls if call["path"].endswith("/commands") and call["at"] > start]
        self.assertIn(len(polls), range(8, 15))
        self.assertGreater(polls[-1] - polls[-2], 45)
        plane.faults = {}
        eventually(lambda: "fleet_silent" not in alerts(), "the end of the alert", within=240)


if __name__ == "__main__":
    unittest.main()
