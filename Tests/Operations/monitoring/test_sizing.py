# SPDX-License-Identifier: Apache-2.0
"""Vertical autoscaling with a real container. The longer tests are in slow_sizing.py."""

import os
import signal

from nodes import NodeTest, eventually
from sizing import MIB, cgroup_limits, task_of, timeline


class Sizing(NodeTest):
    def test_a_container_is_resized_in_place_and_keeps_its_size(self):
        cluster = self.real_cluster(1, "--min-healthy", "100ms")
        node = cluster[0]
        deploy = ["deploy", "web", "--image", cluster.import_image(), "--cpu", "0.2", "--memory", "32m"]
        deploy += ["--reserve-memory", "16m"]
        node.cli(*deploy)
        task = task_of(node, "web")
        self.assertEqual(cgroup_limits(task["pid"]), (200, 32 * MIB))

        node.cli("app", "autosize", "web", "--min-cpu", "0.5", "--min-memory", "96m", "--max-memory", "1g")
        eventually(lambda: cgroup_limits(task["pid"]) == (500, 96 * MIB), "the new limits of the same process")
        self.assertIn("resized in place: web: CPU from 0.2 cores to 0.5 cores", timeline(node, "web"))
        self.assertEqual(node.api("GET", "/v1/nodes")["items"][0]["allocated"]["memory_bytes"], 48 * MIB)

        # The same deploy again changes nothing.
        node.cli(*deploy)
        self.assertEqual(task_of(node, "web")["container_id"], task["container_id"])
        self.assertEqual(node.api("GET", "/v1/apps/web")["release"], 1)

        os.kill(task["pid"], signal.SIGKILL)
        eventually(lambda: task_of(node, "web")["pid"] != task["pid"], "a new container")
        self.assertEqual(cgroup_limits(task_of(node, "web")["pid"]), (500, 96 * MIB))

    def test_bounds_are_checked(self):
        node = self.node()
        node.cli("deploy", "web", "--image", "web:1", "--memory", "64m", "--no-wait")
        found = node.json("app", "recommend", "web")["services"][0]
        if found["measured_seconds"] < 60:
            self.assertEqual((found["memory"]["action"], found.get("command")), ("unknown", None))
            self.assertIn("not enough data", found["memory"]["reason"])

        for flags, code, text in [
            (["web", "--min-memory", "2g", "--max-memory", "1g"], 2, "above the maximum"),
            (["web", "--max-memory", "1k"], 2, "must be between"),
            (["web", "--window", "1h"], 2, "at least one bound"),
            (["web", "--max-cpu", "1", "--window", "5s"], 2, "between 1 minute"),
            (["web", "--max-cpu", "1", "--service", "db"], 6, "no service"),
            (["nothing", "--max-cpu", "1"], 6, "nothing"),
        ]:
            self.assertIn(text, node.cli("app", "autosize", *flags, code=code).stderr)
        self.assertEqual(node.http("PUT", "/v1/apps/web/autosize", {"max_memory_bytes": 2**63 - 1})[0], 422)
        self.assertIn("would create", node.cli("app", "autosize", "web", "--max-cpu", "1", "--dry-run").stdout)
        self.assertEqual(node.json("app", "autosize", "web")["items"], [])

        # The bounds of one service are not copied to another.
        services = [{"name": name, "image": "web:1"} for name in ["shop", "db"]]
        node.api("PUT", "/v1/apps/shop", {"services": services})
        self.assertIn("`shop/db`", node.cli("app", "autosize", "shop", "--service", "db", "--max-memory", "4g").stdout)
        self.assertEqual(node.json("app", "autosize", "shop", "--max-cpu", "1")["rule"], {"max_cpu_millis": 1000})
