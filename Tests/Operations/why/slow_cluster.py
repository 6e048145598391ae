# SPDX-License-Identifier: Apache-2.0
"""`why` with dead nodes, without a leader, and for failing backups and schedules."""

import time

from nodes import NodeTest, eventually, image_archive, run
from projects import RARELY
from standbys import connect

from why.support import apply_fix, explain, findings, wait_healthy


class DeadNodes(NodeTest):
    def assert_quick(self, node, name):
        """The best of three, so that a busy machine does not fail it."""
        times = []
        for _ in range(3):
            start = time.monotonic()
            node.api("GET", f"/v1/why/{name}")
            times.append(time.monotonic() - start)
        self.assertLess(min(times), 2, name)

    def test_the_apps_behind_a_dead_node_point_to_it_within_two_seconds(self):
        cluster = self.real_cluster(3, "--min-healthy", "0s", runtime="simulated")
        first, second, third = cluster.nodes
        first.cli("cluster", "set", "--down-after", "10s")
        for name, node, flags in (
            ("store", third, ["--volume", "rows:/data"]),
            ("pinned", third, []),
            ("front", first, ["--env", "STORE_HOST=store", "--port", "8080:80"]),
            ("calm", first, []),
        ):
            first.cli("deploy", name, "--image", "web:1", "--constraint", f"node.hostname=={node.name}", *flags)

        first.cli("route", "add", "store.test", "--app", "store", "--port", "80", "--https", "off")

        def causes(name):
            return [found["object"]["name"] for found in findings(first, name) if "caused_by" not in found]

        connect(cluster, third, False)
        self.assert_quick(first, "app/front")
        eventually(lambda: "is down" in first.cli("why", third.name).stdout, "the node to be down")
        for name in ("store", "pinned", "front", "rows"):
            eventually(lambda name=name: causes(name) == [third.name], f"one cause for {name}")
        self.assertEqual([route["state"] for route in first.json("route", "ls")["items"]], ["waiting"])
        [row] = first.json("doctor", code=1)["findings"]
        self.assertEqual(row["code"], "node_down")
        self.assertRegex(" ".join(row["evidence"]), "volume restore rows")
        self.assertRegex(" ".join(row["evidence"]), "only 2 of 3 voters")
        self.assertEqual(findings(first, "calm"), [])
        self.assertIn(f"Not checked: node `{third.name}`", first.cli("why", "calm").stdout)
        self.assert_quick(first, "app/store")

        connect(cluster, second, False)
        eventually(lambda: "no leader" in first.cli("why", "calm").stdout, "the loss of the leader")
        for name in ("app/front", "volume/rows", f"node/{second.name}"):
            self.assert_quick(first, name)

        for node in (second, third):
            connect(cluster, node, True)
        for name in ("store", "pinned", "front"):
            wait_healthy(first, name)


class ScheduledWork(NodeTest):
    def test_failing_backups_and_jobs_show_for_their_objects(self):
        node = self.network().node("--min-healthy", "0s")
        (target := node.directory / "small").mkdir()
        run("mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", target)
        self.addCleanup(run, "umount", "--lazy", target, code=None)
        node.start().cli("image", "import", image_archive())
        image = ("--image", "hivemind/hello:1.0")
        fill = "head -c 4000000 /dev/urandom > /data/rows; exec sleep 9999"
        node.cli("deploy", "shop", *image, "--volume", "rows:/data", "--entrypoint", "sh", "--", "-c", fill)
        fail = ("--entrypoint", "sh", "--", "-c", "echo the report has no data; exit 3")
        node.cli("cron", "create", "report", "--schedule", RARELY, *image, *fail)
        node.cli("cron", "trigger", "report", code=None)
        node.cli("volume", "backup", "rows", "--schedule", RARELY, "--to", target, "--now", code=None)

        for name in (["shop"], ["volume", "rows"]):
            self.assertIn("space", explain(node, *name, code="backup_failed")["text"])
        self.assertIn("the report has no data", explain(node, "report")["text"])

        run("mount", "-o", "remount,size=32m", target)
        node.cli("volume", "backup", "rows", "--schedule", RARELY, "--to", target, "--now")
        wait_healthy(node, "shop")
        node.cli("stop", "shop")
        apply_fix(node, explain(node, "shop", code="app_stopped"))
        eventually(lambda: node.json("why", "shop")["findings"] == [], "the app to run")
