# SPDX-License-Identifier: Apache-2.0
"""Recommendations and vertical autoscaling from the recorded metrics of real containers on two nodes."""

import os
import shlex
import shutil
import tempfile
from pathlib import Path

from nodes import Cluster, NodeTest, eventually
from page.support import Page
from sizing import MIB, cgroup_limits, resources, running, task_of, timeline

PATIENCE = 300
# A file in a tmpfs counts as memory that the kernel cannot reclaim.
HOLD = "dd if=/dev/zero of=/hold/data bs=1M count={} && exec sleep 100000"
MANIFEST = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers:
      - {name: main, image: shop:1, resources: {requests: {memory: 32Mi}, limits: {memory: 64Mi}}}
---
apiVersion: autoscaling.k8s.io/v1
kind: VerticalPodAutoscaler
metadata: {name: shop}
spec:
  targetRef: {apiVersion: apps/v1, kind: Deployment, name: shop}
  updatePolicy: {updateMode: "MODE"}
  resourcePolicy:
    containerPolicies:
    - {containerName: "*", mode: "Off"}
    - {containerName: main, controlledResources: [memory], minAllowed: {memory: 50Mi}, maxAllowed: {memory: 1Gi}}
"""


class Metrics(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(2, real=True))
        cls.first, cls.image = cls.nodes[0], cls.nodes.import_image()
        cls.deploy("idle", HOLD.format(40), "--cpu", "1", "--memory", "512m")
        cls.deploy("held", HOLD.format(40), "--memory", "128m")
        cls.deploy("advised", HOLD.format(40), "--memory", "512m", "--reserve-memory", "256m")
        cls.first.cli("app", "autosize", "idle", "--max-cpu", "2", "--max-memory", "1g", "--window", "1m")
        cls.first.cli("app", "autosize", "held", "--max-memory", "16m", "--window", "1m")

    @classmethod
    def deploy(cls, name, script, *flags):
        """On node2, so that node1 has to ask for the metrics."""
        flags = [*flags, "--tmpfs", "/hold", "--constraint", "node.hostname == node2", "--stop-timeout", "1s"]
        cls.first.cli("deploy", name, "--image", cls.image, *flags, "--entrypoint", "/bin/sh", "--", "-c", script)

    def test_an_idle_container_shrinks_in_place_but_not_below_its_usage(self):
        pid = task_of(self.first, "idle")["pid"]
        eventually(lambda: cgroup_limits(pid)[1] < 512 * MIB, "a lower limit", PATIENCE)
        self.assertLess(40 * MIB, cgroup_limits(pid)[1])
        self.assertLess(cgroup_limits(pid)[1], 64 * MIB)
        eventually(lambda: cgroup_limits(pid)[0] == 50, "the lowest CPU limit", PATIENCE)
        eventually(lambda: "too much memory" in self.first.cli("why", "held").stdout, "the obstacle", PATIENCE)
        self.assertEqual(resources(self.first, "held")["memory_bytes"], 128 * MIB)

        before = cgroup_limits(pid)
        self.nodes[1].kill()
        self.nodes[1].start()
        self.nodes.wait_healthy()
        self.assertEqual((task_of(self.first, "idle")["pid"], cgroup_limits(pid)), (pid, before))
        self.first.cli("app", "autosize", "idle", "--min-memory", "200m")
        eventually(lambda: cgroup_limits(pid)[1] == 200 * MIB, "a resize of the adopted container")

    def test_throttling_raises_cpu_unless_horizontal_autoscaling_targets_it(self):
        for name in ["busy", "scaled"]:
            self.deploy(name, "while :; do :; done", "--cpu", "0.02", "--memory", "32m")
            self.addCleanup(self.first.discard, "rm", name, "--yes")
        self.first.cli("app", "autoscale", "scaled", "--max", "2", "--cpu", "70")
        self.assertIn("horizontal", self.first.cli("app", "autosize", "scaled", "--max-cpu", "0.06").stderr)
        self.first.cli("app", "autosize", "busy", "--max-cpu", "0.06")
        pid = task_of(self.first, "busy")["pid"]
        eventually(lambda: cgroup_limits(pid)[0] == 60, "the highest CPU limit", PATIENCE)
        self.assertIn("throttled for", timeline(self.first, "busy"))
        eventually(lambda: "its maximum" in self.first.cli("why", "busy").stdout, "the obstacle", PATIENCE)
        eventually(lambda: len(running(self.first, "scaled")) == 2, "a second replica")
        self.assertEqual(resources(self.first, "scaled")["cpu_millis"], 20)

    def test_oom_kills_raise_memory_until_the_container_runs(self):
        self.deploy("hungry", "until [ -e /go ]; do sleep 1; done; " + HOLD.format(40), "--memory", "24m")
        self.first.cli("exec", "hungry", "--", "touch", "/go")

        def advice():
            return self.first.json("app", "recommend", "hungry")["services"][0]["memory"]

        eventually(lambda: "OOM kill" in advice()["reason"], "the OOM kill")
        self.assertEqual((advice()["action"], advice()["recommended"]), ("raise", 36 * MIB))
        self.first.cli("app", "autosize", "hungry", "--max-memory", "256m")
        eventually(lambda: cgroup_limits(task_of(self.first, "hungry")["pid"])[1] >= 54 * MIB, "room", PATIENCE)

    def test_the_recommendation_is_shown_and_its_command_applies_it(self):
        def look():
            found = self.first.json("app", "recommend", "advised")["services"][0]
            return found["cpu"]["action"] != "unknown" and found

        found = eventually(look, "enough metrics", PATIENCE)
        self.assertEqual((found["cpu"]["action"], found["memory"]["action"]), ("set", "lower"))
        self.assertLess(abs(found["memory"]["usage"]["max"] - 41 * MIB), 4 * MIB)
        text = self.first.cli("app", "recommend", "advised").stdout
        for part in ["P95", "████", "30 % headroom", "to apply: hivemind app update advised --cpu"]:
            self.assertIn(part, text)
        self.first.cli(*shlex.split(found["command"])[1:])
        eventually(lambda: len(running(self.first, "advised")) == 1, "the end of the old task")
        expected = found["cpu"]["recommended"], found["memory"]["recommended"]
        self.assertEqual(cgroup_limits(task_of(self.first, "advised")["pid"]), expected)


class Rejected(NodeTest):
    def test_why_shows_a_resize_that_the_runtime_rejects(self):
        tools = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (tools / "reject").touch()
        (tools / "crun").write_text(
            f'#!/bin/sh\ncase " $* " in *" update "*) [ ! -e {tools}/reject ] || exit 1;; esac\n'
            f'exec {shutil.which("crun")} "$@"\n'
        )
        (tools / "crun").chmod(0o755)
        cluster = self.real_cluster(1, env={"PATH": f"{tools}:{os.environ['PATH']}", "HIVEMIND_TEST_SPEEDUP": "5"})
        node = cluster[0]
        node.cli("deploy", "web", "--image", cluster.import_image(), "--cpu", "1", "--memory", "32m")
        pid = task_of(node, "web")["pid"]
        node.cli("app", "autosize", "web", "--min-memory", "96m")
        eventually(lambda: "still has its old limits" in node.cli("why", "web").stdout, "the failure")
        self.assertEqual(cgroup_limits(pid)[1], 32 * MIB)
        (tools / "reject").unlink()
        eventually(lambda: cgroup_limits(pid)[1] == 96 * MIB, "the next attempt")
        eventually(lambda: "old limits" not in node.cli("why", "web").stdout, "the end of the failure")


class Simulated(NodeTest):
    def test_quotas_deploys_and_the_importer(self):
        node = self.node()
        node.cli("quota", "set", "default", "--memory", "200m")
        deploy = ["deploy", "web", "--image", "web:1", "--replicas", "2", "--memory"]
        node.cli(*deploy, "64m")
        index = node.api("GET", "/v1/apps")["index"]
        node.cli("app", "autosize", "web", "--min-memory", "128m")
        eventually(lambda: "memory quota" in node.cli("why", "web").stdout, "the quota in `why`")
        self.assertEqual(resources(node, "web")["memory_bytes"], 100 * MIB)
        self.assertIn("resize limited: web: the memory quota", timeline(node, "web"))
        events = ["timeout", "2", node.programs / "hivemind", "events", "--after", index]
        eventually(lambda: "limited  service  web/web  the memory quota" in node.run(*events, code=None).stdout)

        # A new release keeps the automatic size, until the user names a size.
        node.cli("app", "autosize", "web", "--min-memory", "8m")
        node.cli(*deploy, "64m", "--env", "A=1")
        self.assertEqual(resources(node, "web")["memory_bytes"], 100 * MIB)
        node.cli("app", "update", "web", "--memory", "64m")
        self.assertEqual(resources(node, "web")["memory_bytes"], 64 * MIB)
        node.cli("app", "autosize", "web", "--off")
        self.assertEqual(node.json("app", "autosize", "web")["items"], [])
        self.assertNotIn("quota", node.cli("why", "web").stdout)

        compose = node.directory / "compose.yaml"
        compose.write_text("{name: db, services: {db: {image: 'db:1', mem_limit: 4m}}}")
        node.cli("up", "-d")
        node.cli("app", "autosize", "db", "--min-memory", "8m")
        eventually(lambda: resources(node, "db")["memory_bytes"] == 8 * MIB, "the minimum")
        self.assertIn("nothing would change", node.cli("up", "--dry-run").stdout)
        compose.write_text(compose.read_text().replace("4m", "6m"))
        self.assertIn("resources.memory_bytes", node.cli("up", "--dry-run").stdout)

        node.cli("import", "kube", "-", stdin=MANIFEST.replace("MODE", "Off"))
        self.assertEqual(node.json("app", "autosize", "shop")["items"], [])
        node.cli("import", "kube", "-", stdin=MANIFEST.replace("MODE", "InPlaceOrRecreate"))
        rule = node.json("app", "autosize", "shop")["items"][0]["rule"]
        self.assertEqual(rule, {"min_memory_bytes": 100 * MIB, "max_memory_bytes": 2048 * MIB})
        eventually(lambda: resources(node, "shop")["reserved_memory_bytes"] == 50 * MIB, "the lowest request")

    def test_a_rollout_moves_tasks_only_when_their_node_is_too_full(self):
        cluster = self.cluster(2, env={"HIVEMIND_TEST_SPEEDUP": "5"})
        node = cluster[0]
        tenth = node.api("GET", "/v1/nodes")["items"][0]["capacity"]["memory_bytes"] // 10 // MIB

        def deploy(name, tenths):
            node.cli("deploy", name, "--image", "web:1", "--reserve-memory", f"{tenths * tenth}m")

        node.cli("node", "cordon", "node2")
        deploy("web", 2)
        deploy("neighbour", 6)
        first = task_of(node, "web")
        node.cli("app", "autosize", "web", "--min-memory", f"{5 * tenth}m")
        eventually(lambda: "has no capacity" in node.cli("why", "web").stdout, "the obstacle")
        self.assertEqual(task_of(node, "web")["id"], first["id"])

        node.cli("admission", "apply", "-f", "-", stdin="name: pinned\nrequire_digest: true\n")
        node.cli("node", "uncordon", "node2")
        eventually(lambda: "policy `pinned`" in node.cli("why", "web").stdout, "the policy", PATIENCE)
        self.assertEqual(task_of(node, "web")["id"], first["id"])

        node.api("DELETE", "/v1/admission-policies/pinned")
        eventually(lambda: [task["node"] for task in running(node, "web")] == ["node2"], "the move")
        self.assertIn("resized by a rollout", timeline(node, "web"))
        self.assertEqual(resources(node, "web")["reserved_memory_bytes"], 5 * tenth * MIB)
        # Before the resize, node2 would have had capacity for this app.
        node.cli("deploy", "late", "--image", "web:1", "--reserve-memory", f"{7 * tenth}m", "--no-wait")
        eventually(lambda: "memory" in node.cli("why", "late").stdout, "the scheduler's reason")
        self.assertEqual(running(node, "late"), [])

    def test_the_web_ui_shows_the_recommendation_and_sets_bounds(self):
        node = self.node()
        node.cli("deploy", "web", "--image", "web:1", "--memory", "64m")

        def is_measured():
            found = node.api("GET", "/v1/apps/web/recommendation")["services"][0]
            return "unknown" not in [found["cpu"]["action"], found["memory"]["action"]]

        eventually(is_measured, "enough metrics", PATIENCE)
        page = self.enterContext(Page(node.directory))
        page.log_in(node)
        page.go("apps/default/web/scaling")
        page.shows("sizing", "Recommended size", "64.0 MiB", "disabled")
        page.shows("apply-size", "hivemind app update web --cpu 0.05 --memory")
        eventually(lambda: page.has("css [data-test=sizing] figure.chart"), "the chart")
        page.on("sizing", "e.scrollIntoView()")
        page.inspect("sizing")
        page.press("begin-autosize")
        page.fill("max_memory_bytes", "512Mi")
        page.inspect("autosize-form")
        page.press("css dialog button[type=submit]")
        page.shows("sizing", "Sized automatically: Memory up to 512 MiB")
        self.assertEqual(node.json("app", "autosize", "web")["items"][0]["rule"], {"max_memory_bytes": 512 * MIB})
