# SPDX-License-Identifier: Apache-2.0
"""The routes for monitors on two nodes with real containers."""

import json

from nodes import NodeTest, eventually

from fleet.test_agent import deploy, stream


class TwoNodes(NodeTest):
    def test_logs_latency_and_a_dead_node(self):
        cluster = self.real_cluster(2, "--log-format", "json")
        first, second = cluster.nodes
        image = cluster.import_image()
        deploy(first, "web", replicas=2, image=image, tier="front")
        deploy(first, "db", replicas=2, image=image, tier="back")
        pods = first.api("GET", "/api/k8s/pods?labelSelector=tier=front")["items"]
        self.assertEqual({pod["spec"]["nodeName"] for pod in pods}, {"node1", "node2"})
        for pod in pods:
            path = f"/api/k8s/logs/default/{pod['metadata']['name']}"
            eventually(lambda path=path: first.api("GET", path) == "hello 1.0 listens on 8080\n")
            self.assertEqual(first.api("GET", path + "?tailLines=0"), "")
            log = f"/api/v1/namespaces/default/pods/{pod['metadata']['name']}/log?timestamps=true&container=web"
            self.assertRegex(first.api("POST", "/api/k8s/proxy", {"method": "GET", "path": log}), "^20.*Z hello")

        with stream(first, "/api/realtime/logs?label=tier=front") as lines:
            apps = (json.loads(line[6:])["app"] for line in lines if line.startswith("data: "))
            self.assertEqual([next(apps), next(apps)], ["web", "web"])
            deploy(first, "other", replicas=2, image=image)
            deploy(first, "late", replicas=2, image=image, tier="front")
            self.assertEqual([next(apps), next(apps)], ["late", "late"])

        tests = first.api("GET", "/api/status/connectivity")["tests"]
        self.assertGreater(tests["node/node2"]["latency_ms"], 0)
        self.assertTrue(tests["dns"]["status"] and tests["leader"]["status"] and "control_plane" not in tests)

        second.kill()
        remote = next(pod["metadata"]["name"] for pod in pods if pod["spec"]["nodeName"] == "node2")
        eventually(lambda: "connection refused" in first.cli("exec", remote, "--", "true", code=None).stderr)
        eventually(lambda: not first.api("GET", "/api/status/connectivity")["tests"]["node/node2"]["status"])
        self.assertNotIn("SingleConnectionFailure", first.log)
        for line in (first.log + second.log).splitlines():
            self.assertIn("level", json.loads(line))
